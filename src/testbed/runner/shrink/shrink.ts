// Reduces a failing scenario to a minimal reproduction, for `peerster network shrink`.
//
// 1. `expandGeneratedEvents` expands generated topologies, workloads, churn and mobility into individually removable
//    items.
// 2. The search in search.ts alternates between removing items and simplifying values until nothing changes.
// 3. The failure is explained, by a counterexample if an external node misbehaved, or otherwise by the point at which
//    the failure became inevitable.

import { nodeNameOf } from '../../../core/protocol/epoch.js';
import { PeersterError } from '../../../core/protocol/errors.js';
import { Random } from '../../../core/protocol/random.js';
import { timeoutSignal } from '../../../system/system-clock.js';
import { formatSeconds } from '../../checker/format.js';
import { StepLog } from '../../launchers/stdio/step-log.js';
import type { RumorRecord } from '../../recording/recorder.js';
import { ActiveFaults } from '../../scenario/faults/active-faults.js';
import { describeFault, faultDefinition, type LinkFault } from '../../scenario/faults/fault.js';
import { vehiclesOf } from '../../scenario/mobility/presence.js';
import { formatNames } from '../../scenario/node-patterns.js';
import { courseOfNetwork } from '../../scenario/programs/external-program.js';
import { hasExternalNodes, latestEndTimeMs, type Scenario } from '../../scenario/scenario.js';
import type { RestartMemory } from '../../scenario/scenario-node.js';
import { pairKey, planTimeline } from '../../scenario/timeline/plan-timeline.js';
import { describeAction, type TimelineAction, type TimelineEntry } from '../../scenario/timeline/timeline-entry.js';
import type { Links } from '../../scenario/topology/links.js';
import { linksOf } from '../../scenario/topology/resolve-links.js';
import { countSenders, publicationTimes, type Workload } from '../../scenario/workload.js';
import { withProgramPool } from '../open-network.js';
import type { ScenarioRunner } from '../scenario-runner.js';
import { currentNetworkState } from '../timeline-executor.js';
import { buildCounterexample, type Counterexample } from './counterexample.js';
import {
  type FailingScenario,
  removeUnneededItems,
  ShrinkSearch,
  type ShrinkSearchOptions,
  simplify,
  withoutTimelineConflicts,
} from './search.js';
import {
  isSameFailure,
  isSimilarFailure,
  recordPacketLosses,
  runTrial,
  type TrialFailure,
  type TrialOptions,
  UNSHRINKABLE_REASONS,
} from './trial.js';

interface ShrinkOptions extends ShrinkSearchOptions {
  /** Time limit of the search, in milliseconds. Explaining the result has a separate limit of the same length. */
  readonly timeoutMs: number;
}

export interface ShrinkResult {
  /**
   * The scenario from which the search started. This is the result of `expandGeneratedEvents` if that result fails in
   * the same way, and the input scenario otherwise.
   */
  readonly original: FailingScenario;
  readonly smallest: FailingScenario;
  /** Number of candidate scenarios that were run. */
  readonly trialCount: number;
  /** Whether the search ran to completion. False if it was interrupted or timed out. */
  readonly isDone: boolean;
  /**
   * The point at which the smallest scenario's failure became inevitable. Undefined if there is a counterexample, or if
   * the analysis was interrupted or timed out.
   */
  readonly failurePoint: FailurePoint | undefined;
  /** The first incorrect response of an external node, if the external nodes use Peerster's protocol. */
  readonly counterexample: Counterexample | undefined;
}

/**
 * Finds a scenario with as few nodes, links, messages and timeline entries as possible that fails in the same way with
 * the same seed.
 *
 * @returns The result, or undefined if the scenario does not fail.
 * @throws PeersterError if the failure cannot be shrunk usefully, or if an external program is not deterministic.
 */
export async function shrink(scenario: Scenario, options: ShrinkOptions): Promise<ShrinkResult | undefined> {
  return withProgramPool([scenario], (programStarter) => shrinkWith(scenario, { ...options, programStarter }));
}

async function shrinkWith(
  scenario: Scenario,
  { timeoutMs, ...options }: ShrinkOptions,
): Promise<ShrinkResult | undefined> {
  const steps = new StepLog();
  const failure = await runTrial(scenario, { ...options, stepObserver: steps, stopAtFirstViolation: true });
  if (hasExternalNodes(scenario)) await checkDeterministic(scenario, steps, options);
  if (failure === undefined) return undefined;
  const obstacle = UNSHRINKABLE_REASONS[failure.category];
  if (obstacle !== undefined)
    throw new PeersterError('UNSUPPORTED', `cannot shrink "${failure.description}": ${obstacle}`);
  const original = await tryMakeExplicit(
    { scenario: keepFailedAssertion(failure, { ...scenario, seed: options.seed }), failure },
    options,
  );
  const signal = AbortSignal.any([options.signal, timeoutSignal(timeoutMs)]);
  const search = new ShrinkSearch(original, { ...options, signal });
  for (let before: Scenario | undefined; before !== search.best;) {
    before = search.best;
    await removeUnneededItems(search);
    await simplify(search);
  }
  const isDone = !signal.aborted;
  const afterward = { ...options, signal: AbortSignal.any([options.signal, timeoutSignal(timeoutMs)]) };
  const { best } = search;
  // A trial stops as soon as its failure is certain, which may be before late rumors arrive. Run the scenario to the
  // end so that the description of the failure is accurate.
  const shown = await unlessAborted(afterward.signal, () => runTrial(best, { ...afterward, runToEnd: true }));
  const smallest = { scenario: best, failure: shown ?? search.failure };
  const { programStarter } = options;
  // Counterexamples compare external nodes with a built-in node, so they must use the same protocol.
  const isComparable = courseOfNetwork(scenario.programs).usesPeersterProtocol;
  const explain = async () =>
    programStarter && isComparable ? buildCounterexample(best, { ...afterward, programStarter }) : undefined;
  const counterexample = await unlessAborted(afterward.signal, explain);
  const failurePoint = counterexample === undefined ? await tryFindFailurePoint(smallest, afterward) : undefined;
  return { original, smallest, trialCount: search.trialCount, isDone, failurePoint, counterexample };
}

/**
 * Returns the result of `act`, or undefined if the signal is aborted. An abort must not discard the shrunk scenario.
 */
async function unlessAborted<T>(signal: AbortSignal, act: () => Promise<T>): Promise<T | undefined> {
  try {
    signal.throwIfAborted();
    return await act();
  } catch (error) {
    if (signal.aborted) return undefined;
    throw error;
  }
}

/**
 * Removes all assertions except the one that failed. A protocol violation can occur after convergence, so a run with a
 * failed `conforms` assertion gets a fixed end time.
 */
function keepFailedAssertion({ assertion, endedAt }: TrialFailure, scenario: Scenario): Scenario {
  const assertions = assertion === undefined ? [] : [assertion];
  const end =
    assertion?.kind === 'conforms' ? ({ kind: 'at', ms: Math.max(0, Math.ceil(endedAt)) } as const) : scenario.end;
  return { ...scenario, assertions, end };
}

/** Reruns a scenario. Throws PROGRAM_FAILED at the first step in which an external program deviates from `steps`. */
async function checkDeterministic(scenario: Scenario, steps: StepLog, options: TrialOptions): Promise<void> {
  const again = new StepLog(steps);
  await runTrial(scenario, { ...options, stepObserver: again, stopAtFirstViolation: true });
  if (again.difference !== undefined) throw again.difference;
}

/** Finds the point at which a scenario's failure became inevitable. Returns undefined if the search is aborted. */
function tryFindFailurePoint(
  { scenario, failure }: FailingScenario,
  options: ShrinkSearchOptions,
): Promise<FailurePoint | undefined> {
  const fails = async (changed: Scenario): Promise<boolean> => {
    const found = await runTrial(changed, options);
    return found !== undefined && isSimilarFailure(found, failure);
  };
  return unlessAborted(options.signal, () => findFailurePoint(scenario, options, fails));
}

/**
 * Applies `expandGeneratedEvents` to a scenario and returns the result if it fails in the same way. Otherwise, returns
 * the original scenario, which cannot be shrunk as far.
 */
async function tryMakeExplicit(original: FailingScenario, options: TrialOptions): Promise<FailingScenario> {
  // A timeline cannot express that a vehicle is absent, so the search could end at a delivery that was never expected.
  if (vehiclesOf(original.scenario.mobility).length > 0) return original;
  const scenario = await expandGeneratedEvents(original.scenario, options);
  const failure = await runTrial(scenario, options);
  return failure !== undefined && isSameFailure(failure, original.failure) ? { scenario, failure } : original;
}

/** The size of a scenario, as reported before and after shrinking. */
export interface ScenarioSize {
  /** Number of nodes, including nodes that join later. */
  readonly nodes: number;
  readonly links: number;
  /** Number of timeline entries other than `publish` actions. */
  readonly steps: number;
  readonly messages: number;
}

export function sizeOf(scenario: Scenario): ScenarioSize {
  const { nodes, timeline, workload } = scenario;
  const links = linksOf(scenario);
  const count = (kind: TimelineAction['do']): number => timeline.filter(({ action }) => action.do === kind).length;
  return {
    nodes: nodes.length + count('add'),
    links: nodes.reduce((ends, _, node) => ends + links.degree(node), 0) / 2,
    steps: timeline.length - count('publish'),
    messages: workload.reduce((sum, each) => sum + countMessages(each, scenario), count('publish')),
  };
}

function countMessages(workload: Workload, scenario: Scenario): number {
  const { end = latestEndTimeMs(scenario) } = workload;
  const senders = countSenders(workload, scenario.nodes);
  return senders * Array.from(publicationTimes({ ...workload, end }, new Random(scenario.seed ?? 1))).length;
}

/** The point in a run at which its failure became inevitable. */
export interface FailurePoint {
  /** Time since the end of the warm-up, in milliseconds. */
  readonly at: number;
  /** Description of what happened, for example "n1 left before it had sent the message to any peer". */
  readonly reason: string;
}

/**
 * Uses binary search to find the millisecond after which a run fails even if all faults are healed (see `healFrom`). If
 * the run also fails without faults, the search instead finds the first message that causes the failure.
 *
 * @param fails Runs a scenario with the same seed and reports whether it fails in the same way. It is called a
 *   logarithmic number of times.
 * @returns The point of failure, or undefined if the run does not fail.
 * @throws AbortError if the signal in `options` is aborted.
 */
export async function findFailurePoint(
  scenario: Scenario,
  options: TrialOptions,
  fails: (scenario: Scenario) => Promise<boolean>,
): Promise<FailurePoint | undefined> {
  if (!(await fails(scenario))) return undefined;
  const end = latestEndTimeMs(scenario) + 1;
  const failsIfHealedAt = (at: number): Promise<boolean> => fails(healFrom(scenario, at));
  const failsIfSilentFrom = (at: number): Promise<boolean> => fails(stopPublishingFrom(healFrom(scenario, 0), at));
  const needsFault = !(await failsIfHealedAt(0));
  if (!needsFault && (await failsIfSilentFrom(0)))
    return { at: 0, reason: 'the run fails even without messages or faults' };
  const at = (await bisect(0, end, needsFault ? failsIfHealedAt : failsIfSilentFrom)) - 1;
  return { at, reason: await describeFailurePoint(scenario, options, at) };
}

/** Finds an integer at which `holds` changes from false to true. `holds` must be false at `low` and true at `high`. */
async function bisect(low: number, high: number, holds: (at: number) => Promise<boolean>): Promise<number> {
  let [without, withIt] = [low, high];
  while (withIt - without > 1) {
    const middle = Math.floor((without + withIt) / 2);
    if (await holds(middle)) withIt = middle;
    else without = middle;
  }
  return withIt;
}

/** Reruns a scenario and describes what happened `at` milliseconds after the end of the warm-up. */
async function describeFailurePoint(scenario: Scenario, options: TrialOptions, at: number): Promise<string> {
  const { network, losses } = await recordPacketLosses(scenario, { ...options, runToEnd: true });
  const [event, isNow] = formatEvents(scenario, at);
  const lost = isNow ? undefined : losses.find((loss) => loss.at === at);
  const loss = lost && `a packet from ${lost.from} to ${lost.to} was lost`;
  const happened = [loss, event].filter((part) => part !== undefined).join(', ') || 'the network had started';
  const spread = formatSpread(network, scenario.warmUp + at, happened);
  return [happened, spread].filter((part) => part !== '').join(isNow || event === undefined ? ' ' : ', ');
}

/**
 * Describes the most recent scheduled events up to time `at`, and reports whether they occurred exactly at that time.
 */
function formatEvents(scenario: Scenario, at: number): [text: string | undefined, isNow: boolean] {
  const past = pastEventsOf(scenario).filter((event) => event.at <= at);
  const last = past.at(-1);
  if (last === undefined) return [undefined, false];
  const texts = past.filter((event) => event.at === last.at).map((event) => event.text);
  const text = [...new Set(texts)].join(', and ');
  return last.at === at ? [text, true] : [`${formatSeconds(at - last.at)} after ${text}`, false];
}

/**
 * Describes how far the slowest rumor had spread at a given time. Returns an empty string if all nodes or no nodes had
 * the rumor. `happened` is the preceding part of the sentence.
 */
function formatSpread(network: ScenarioRunner, at: number, happened: string): string {
  const { names } = network.engine;
  const rumor = findSlowestRumor(network);
  const replicas = names.filter((_, node) => rumor !== undefined && Number.isFinite(rumor.storedSince(node, at)));
  if (rumor === undefined || replicas.length === 0 || replicas.length === names.length) return '';
  if (replicas.length === 1 && replicas[0] === nodeNameOf(rumor.origin))
    return `before ${mentionsNode(happened, nodeNameOf(rumor.origin)) ? 'it' : nodeNameOf(rumor.origin)} had sent the message to any peer`;
  return `when only ${formatNames(replicas)} had message ${rumor.id} from ${network.recorder.origins.format(rumor.origin)}`;
}

/** Reports whether the node is the subject of a clause such as `n3 left` or `0.2 s after n3 published a message`. */
function mentionsNode(happened: string, node: string): boolean {
  return happened.startsWith(`${node} `) || happened.includes(` s after ${node} `);
}

function findSlowestRumor({ recorder, engine }: ScenarioRunner): RumorRecord | undefined {
  const upNodes = [...engine.names.keys()].filter((node) => engine.state(node) === 'up');
  const completion = (rumor: RumorRecord): number =>
    upNodes.reduce((latest, node) => Math.max(latest, rumor.storedSince(node)), 0);
  return recorder.deliveryTable.published.reduce<RumorRecord | undefined>(
    (latest, rumor) => (latest === undefined || completion(rumor) > completion(latest) ? rumor : latest),
    undefined,
  );
}

/** A scheduled event, described by a clause in the past tense. */
interface PastEvent {
  /** Time since the end of the warm-up, in milliseconds. */
  readonly at: number;
  readonly text: string;
}

/** Returns the timeline entries, fault ends and first message of each workload, in chronological order. */
function pastEventsOf(scenario: Scenario): readonly PastEvent[] {
  const { timeline, workload, storage } = scenario;
  const mayKeepData = storage !== undefined || hasExternalNodes(scenario);
  const describe = (action: TimelineAction): string =>
    action.do === 'restart' && mayKeepData ? `${formatNames(action.nodes)} restarted` : describeAction(action);
  const steps = timeline.flatMap((entry) => [{ at: entry.at, text: describe(entry.action) }, ...endOf(entry)]);
  const messages = workload.map(({ from, start }) => ({
    at: start,
    text: `${from === 'any' ? 'a random node' : formatNames(from)} published a message`,
  }));
  return [...steps, ...messages].toSorted((a, b) => a.at - b.at);
}

function endOf({ at, action }: TimelineEntry): readonly PastEvent[] {
  if (action.do !== 'fault' || action.duration === undefined) return [];
  return [{ at: at + action.duration, text: `the ${describeFault(action.fault.fault)} ended` }];
}

/** Removes all messages that are published `at` or more milliseconds after the end of the warm-up. */
function stopPublishingFrom(scenario: Scenario, at: number): Scenario {
  return {
    ...scenario,
    workload: scenario.workload
      .filter(({ start }) => start < at)
      .map((workload) => ({ ...workload, end: Math.min(workload.end ?? Number.POSITIVE_INFINITY, at - 1) })),
    timeline: scenario.timeline.filter((entry) => entry.at < at || entry.action.do !== 'publish'),
  };
}

/**
 * Returns a scenario that is identical until `at` milliseconds after the warm-up and fault-free from then on. At that
 * time, all faults are healed, including the initial packet loss, and crashed or paused nodes and removed links are
 * restored. Later messages, joins and new links are kept.
 *
 * The timeline must name its nodes explicitly instead of using patterns.
 */
function healFrom(scenario: Scenario, at: number): Scenario {
  const links = identifyFaults(scenario);
  const harmful = links.filter(({ fault }) => !faultDefinition(fault).isHarmless);
  const timeline = scenario.timeline.toSorted((a, b) => a.at - b.at);
  const before = timeline.filter((entry) => entry.at < at);
  const memory = hasExternalNodes(scenario) ? 'lost' : 'kept'; // External nodes can only restart without their state.
  const repairs: TimelineAction[] = [
    ...harmful.map(({ id }) => ({ do: 'heal' as const, ids: [id] })),
    ...repairsOf(before, memory),
  ];
  return withoutTimelineConflicts({
    ...scenario,
    links,
    timeline: [
      ...before.map((entry) => endBy(entry, at)),
      ...repairs.map((action) => ({ at, action })),
      ...timeline.filter((entry) => entry.at >= at && isHarmless(entry.action)),
    ],
  });
}

/**
 * Returns the initial link faults with the IDs that the runner would assign to them. Adding the IDs does not change the
 * random numbers that the faults use.
 */
function identifyFaults({ nodes, links }: Scenario): readonly (LinkFault & { readonly id: string })[] {
  const names = nodes.map(({ name }) => name);
  return new ActiveFaults(new Random(0), names, links)
    .list()
    .map(({ id, sequence, on, fault }) => ({ id, sequence, on, fault }));
}

/** Returns the actions that undo the crashes, pauses and link removals that are still in effect after `steps`. */
function repairsOf(steps: readonly TimelineEntry[], memory: RestartMemory): Iterable<TimelineAction> {
  /** Keyed by node name or link. */
  const repairs = new Map<string, TimelineAction>();
  for (const { action } of steps) {
    if (action.do === 'unlink') repairs.set(pairKey(...action.ends), { ...action, do: 'link' });
    else if (action.do === 'link') repairs.delete(pairKey(...action.ends));
    else if (action.do === 'crash')
      for (const name of action.nodes) repairs.set(name, { do: 'restart', nodes: [name], memory });
    else if (action.do === 'pause') for (const name of action.nodes) repairs.set(name, { do: 'resume', nodes: [name] });
    else if ('nodes' in action) for (const name of action.nodes) repairs.delete(name);
  }
  return repairs.values();
}

function endBy({ at, action }: TimelineEntry, end: number): TimelineEntry {
  if (action.do !== 'fault') return { at, action };
  return { at, action: { ...action, duration: Math.min(action.duration ?? Number.POSITIVE_INFINITY, end - at) } };
}

function isHarmless({ do: kind }: TimelineAction): boolean {
  return kind === 'publish' || kind === 'add' || kind === 'link';
}

/** A message that a node published. `at` is the time since the end of the warm-up, in milliseconds. */
interface Message {
  readonly at: number;
  readonly sender: string;
  readonly text: string;
}

/**
 * Returns a scenario that produces the same run for the given seed but lists every link, message, churn event and
 * mobility event explicitly. The shrinker can then remove each item individually. The run can differ if a message shares
 * its millisecond with other events, because the new scenario does not preserve their order.
 */
export async function expandGeneratedEvents(scenario: Scenario, options: TrialOptions): Promise<Scenario> {
  /** The messages that clients submitted during the run. */
  const published: { readonly at: number; readonly node: number; readonly text: string }[] = [];
  let explicit = scenario;
  let network: ScenarioRunner | undefined;
  await runTrial(scenario, {
    ...options,
    onOpen: (opened) => {
      network = opened;
      opened.onSubmit = (node, text) => void published.push({ at: opened.engine.time.now, node, text });
      explicit = withExplicitStructure(scenario, opened, options.seed);
    },
  });
  const { names, warmUpEnd: began } = (network as ScenarioRunner).recordedRun();
  const messages = published.map(({ at, node, text }) => ({
    at: Math.max(0, at - began),
    sender: names[node] as string,
    text,
  }));
  const isInitialSender = ({ sender }: Message): boolean => scenario.nodes.some(({ name }) => name === sender);
  return {
    ...explicit,
    workload: messages.filter(isInitialSender).map(toWorkload),
    // A workload cannot refer to a node that has not joined yet, so messages from such nodes become timeline entries.
    timeline: [...explicit.timeline, ...messages.filter((message) => !isInitialSender(message)).map(toStep)].toSorted(
      (a, b) => a.at - b.at,
    ),
  };
}

/**
 * Returns a copy of the scenario that lists every link, fault and timeline entry individually. The caller does the same
 * for messages.
 */
function withExplicitStructure(
  scenario: Scenario,
  { engine, faults, scenario: planned, initialLinks }: ScenarioRunner,
  seed: number,
): Scenario {
  return {
    ...scenario,
    seed,
    engine: 'emulated',
    attached: [],
    topology: toLinkList(initialLinks, engine.names),
    links: faults.list().map(withSequenceAsId),
    timeline: toSteps(planTimeline(planned.timeline, currentNetworkState(engine, faults))),
    churn: [],
    mobility: undefined,
    pcap: undefined,
    notes: [],
  };
}

function toWorkload({ at, sender, text }: Message): Workload {
  return {
    from: [sender],
    process: { kind: 'constant', every: 1 },
    start: at,
    end: undefined,
    messages: 1,
    size: undefined,
    text,
  };
}

function toStep({ at, sender, text }: Message): TimelineEntry {
  return { at, action: { do: 'publish', from: sender, text } };
}

/**
 * Lists the links in an order that preserves the order of each node's neighbors, so that random peer selection is
 * unchanged.
 */
function toLinkList(links: Links, names: readonly string[]): [string, string][] {
  /** For each node, the number of its neighbors that are already in the list. */
  const listed = new Uint32Array(links.nodes);
  const list: [string, string][] = [];
  const nextOf = (node: number): number | undefined =>
    (listed[node] as number) < links.degree(node) ? links.neighbor(node, listed[node] as number) : undefined;
  const waiting = [...listed.keys()].toReversed();
  for (let node = waiting.pop(); node !== undefined; node = waiting.pop()) {
    const other = nextOf(node);
    // A link can be listed only when each of its two nodes is the other's next unlisted neighbor. If `other` has
    // earlier neighbors left, skip the link. The link is retried after the links to those neighbors are listed.
    if (other === undefined || nextOf(other) !== node) continue;
    list.push([names[node] as string, names[other] as string]);
    for (const end of [node, other]) listed[end]!++;
    waiting.push(other, node);
  }
  return list;
}

/**
 * Splits a planned timeline into entries that each affect one node or one set of links. A fault and its `heal` action
 * become one entry with a duration. Messages are omitted.
 */
function toSteps(planned: readonly TimelineEntry[]): TimelineEntry[] {
  const faults = new Set<string>();
  for (const { action } of planned) if (action.do === 'fault') faults.add(action.fault.id as string);
  return planned.flatMap(({ at, action }, index) =>
    toActions(action, at, planned.slice(index), faults).map((each) => ({ at, action: each })),
  );
}

function toActions(
  action: TimelineAction,
  at: number,
  later: readonly TimelineEntry[],
  faults: ReadonlySet<string>,
): readonly TimelineAction[] {
  if (action.do === 'publish') return [];
  if (action.do === 'fault') {
    const { fault } = action;
    const healedAt = later.find(
      (entry) => entry.action.do === 'heal' && entry.action.ids.includes(fault.id as string),
    )?.at;
    if (healedAt === at) return [];
    return [
      { do: 'fault', fault: withSequenceAsId(fault), ...(healedAt !== undefined && { duration: healedAt - at }) },
    ];
  }
  if (action.do === 'heal') {
    const ids = action.ids.filter((id) => !faults.has(id));
    return ids.length === 0 ? [] : [{ do: 'heal', ids }];
  }
  return 'nodes' in action ? action.nodes.map((name) => ({ ...action, nodes: [name] })) : [action];
}

/**
 * Uses the name of a fault's random sequence as its ID, so that removing nodes from the fault's selector does not
 * change its random numbers.
 */
function withSequenceAsId({ sequence, on, fault }: LinkFault): LinkFault {
  return { id: sequence as string, on, fault };
}
