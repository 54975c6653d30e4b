// Looks for the smallest network that still fails in the same way: first things are taken away, then values are made simple.

import { PeersterError } from '../../../core/protocol/errors.js';
import { Random } from '../../../core/protocol/random.js';
import { timeoutSignal } from '../../../node/udp/system-clock.js';
import { formatSeconds } from '../../checker/format.js';
import type { ProgramEvent } from '../../engines/stdio-protocol.js';
import { TurnLog } from '../../external/stdio/turn-log.js';
import type { RumorRecord } from '../../recording/recorder.js';
import { ActiveFaults } from '../../scenario/faults/active-faults.js';
import { describeFault, faultDefinition, type LinkFault } from '../../scenario/faults/fault.js';
import { formatNames, matchesPatterns } from '../../scenario/node-patterns.js';
import { courseOfNetwork } from '../../scenario/programs/external-program.js';
import { hasExternalNodes, latestEnd, type Scenario } from '../../scenario/scenario.js';
import type { RestartMemory } from '../../scenario/scenario-node.js';
import { pairKey, planTimeline } from '../../scenario/timeline/plan-timeline.js';
import { describeAction, type TimelineAction, type TimelineEntry } from '../../scenario/timeline/timeline-entry.js';
import type { Links } from '../../scenario/topology/links.js';
import { linksOf } from '../../scenario/topology/resolve-links.js';
import { publicationTimes, type Workload } from '../../scenario/workload.js';
import type { Network } from '../network.js';
import { withProgramPool } from '../open-network.js';
import { currentState } from '../timeline-player.js';
import {
  type Failure,
  isLikeFailure,
  isSameFailure,
  type PlayOptions,
  playForLosses,
  playScenario,
  UNSHRINKABLE,
} from './play.js';
import {
  type FailingScenario,
  removeAll,
  ShrinkSearch,
  type ShrinkSearchOptions,
  simplify,
  withPlayableTimeline,
} from './search.js';
import { type Story, tellStory } from './story.js';

interface ShrinkOptions extends ShrinkSearchOptions {
  /** ms after which the search ends with the best so far. */
  readonly within: number;
}

export interface ShrinkResult {
  /** That with which the search began: as the one given, with everything by name. */
  readonly original: FailingScenario;
  readonly smallest: FailingScenario;
  /** Scenarios that were played. */
  readonly played: number;
  /** Whether nothing more could be taken away; false: the search was ended. */
  readonly isDone: boolean;
  /** When the smallest one was lost; undefined where that was not found, because the user has ended the search or there was no time left. */
  readonly moment: LostMoment | undefined;
  /** Of external nodes that speak Peerster's protocol, the first wrong answer of one. */
  readonly story: Story | undefined;
}

/**
 * Finds the smallest scenario that fails in the same way as this one: the fewest nodes, links, messages and steps, with the same seed. Undefined: this one does
 * not fail. Throws PeersterError for a failure of which no smaller case shows anything, and for an external program that does not do the same again.
 */
export async function shrink(scenario: Scenario, options: ShrinkOptions): Promise<ShrinkResult | undefined> {
  return withProgramPool([scenario], (programStarter) => shrinkWith(scenario, { ...options, programStarter }));
}

async function shrinkWith(
  scenario: Scenario,
  { within, ...options }: ShrinkOptions,
): Promise<ShrinkResult | undefined> {
  const turns = new TurnLog();
  const failure = await playScenario(scenario, { ...options, turns, toFirstViolation: true });
  if (hasExternalNodes(scenario)) await checkRepeated(scenario, turns, options);
  if (failure === undefined) return undefined;
  const obstacle = UNSHRINKABLE[failure.manner];
  if (obstacle !== undefined)
    throw new PeersterError('UNSUPPORTED', `cannot shrink "${failure.description}": ${obstacle}`);
  const original = await explicitOrSame(
    { scenario: onlyFor(failure, { ...scenario, seed: options.seed }), failure },
    options,
  );
  const signal = AbortSignal.any([options.signal, timeoutSignal(within)]);
  const search = new ShrinkSearch(original, { ...options, signal });
  for (let before: Scenario | undefined; before !== search.best; ) {
    before = search.best;
    await removeAll(search);
    await simplify(search);
  }
  const isDone = !signal.aborted;
  const afterward = { ...options, signal: AbortSignal.any([options.signal, timeoutSignal(within)]) };
  const { best } = search;
  // The search ends runs before late rumors come.
  const shown = await unlessAborted(afterward.signal, () => playScenario(best, { ...afterward, toEnd: true }));
  const smallest = { scenario: best, failure: shown ?? search.failure };
  const { programStarter } = options;
  const isComparable = courseOfNetwork(scenario.programs).usesPeersterProtocol; // the correct node beside it is one of this program
  const tell = async () =>
    programStarter && isComparable ? tellStory(best, { ...afterward, programStarter }) : undefined;
  const story = await unlessAborted(afterward.signal, tell);
  const moment = story === undefined ? await findMoment(smallest, afterward) : undefined;
  return { original, smallest, played: search.played, isDone, moment, story };
}

/** Undefined: the signal was aborted before. That is no reason to lose the smallest scenario, too. */
async function unlessAborted<T>(signal: AbortSignal, act: () => Promise<T>): Promise<T | undefined> {
  try {
    signal.throwIfAborted();
    return await act();
  } catch (error) {
    if (signal.aborted) return undefined;
    throw error;
  }
}

/** The scenario with only the assertion that a run broke. What a node owes may be due when all texts are everywhere, so that run does not end with that. */
function onlyFor({ assertion, endedAt }: Failure, scenario: Scenario): Scenario {
  const assertions = assertion === undefined ? [] : [assertion];
  const end =
    assertion?.kind === 'conforms' ? ({ kind: 'at', ms: Math.max(0, Math.ceil(endedAt)) } as const) : scenario.end;
  return { ...scenario, assertions, end };
}

/** Plays a scenario again. Throws PROGRAM_FAILED with the first turn in which an external program does something else than in `turns`. */
async function checkRepeated(scenario: Scenario, turns: TurnLog, options: PlayOptions): Promise<void> {
  const again = new TurnLog(turns);
  await playScenario(scenario, { ...options, turns: again, toFirstViolation: true });
  if (again.difference !== undefined) throw again.difference;
}

/** When a scenario was lost. */
function findMoment(
  { scenario, failure }: FailingScenario,
  options: ShrinkSearchOptions,
): Promise<LostMoment | undefined> {
  const fails = async (changed: Scenario): Promise<boolean> => {
    const found = await playScenario(changed, options);
    return found !== undefined && isLikeFailure(found, failure);
  };
  return unlessAborted(options.signal, () => findLostMoment(scenario, options, fails));
}

/** The explicit form of a scenario, if it fails in the same way; else the scenario as it is, of which less can be taken away. */
async function explicitOrSame(original: FailingScenario, options: PlayOptions): Promise<FailingScenario> {
  const scenario = await makeExplicit(original.scenario, options);
  const failure = await playScenario(scenario, options);
  return failure !== undefined && isSameFailure(failure, original.failure) ? { scenario, failure } : original;
}

/** How much there is in a scenario. */
export interface ScenarioSize {
  /** Also those that join later. */
  readonly nodes: number;
  readonly links: number;
  /** Entries of the timeline that are no messages. */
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
  const { from, end = latestEnd(scenario) } = workload;
  const senders = from === 'any' ? 1 : scenario.nodes.filter(({ name }) => matchesPatterns(from, name)).length;
  return senders * Array.from(publicationTimes({ ...workload, end }, new Random(scenario.seed ?? 1))).length;
}

/** The moment that decided a failure. */
export interface LostMoment {
  /** ms since the end of the warm-up. */
  readonly at: number;
  /** What happened then, as "the cut began before n4 had told anybody". */
  readonly reason: string;
}

/**
 * Finds the moment from which on a run was lost: what happened in that ms made it fail, even if nothing bad had happened afterward
 * (`harmlessFrom`). A run that fails without anything bad is lost with a message: without it and all later ones it keeps everything. `fails` plays a scenario with the same seed, and
 * returns whether it fails in the same way; it is called some 30 times. Undefined: the run does not fail. Throws an AbortError when its signal is aborted.
 */
export async function findLostMoment(
  scenario: Scenario,
  options: PlayOptions,
  fails: (scenario: Scenario) => Promise<boolean>,
): Promise<LostMoment | undefined> {
  if (!(await fails(scenario))) return undefined;
  const end = latestEnd(scenario) + 1;
  const isLostBy = (at: number): Promise<boolean> => fails(harmlessFrom(scenario, at));
  const isLostWithout = (at: number): Promise<boolean> => fails(silentFrom(harmlessFrom(scenario, 0), at));
  const needsHarm = !(await isLostBy(0));
  if (!needsHarm && (await isLostWithout(0))) return { at: 0, reason: 'the run fails even without messages or faults' };
  const at = (await bisect(0, end, needsHarm ? isLostBy : isLostWithout)) - 1;
  return { at, reason: await describeMoment(scenario, options, at) };
}

/** A number above `low` for which something holds that does not for the one before. It must not hold for `low`; for `high` it does. */
async function bisect(low: number, high: number, holds: (at: number) => Promise<boolean>): Promise<number> {
  let [without, withIt] = [low, high];
  while (withIt - without > 1) {
    const middle = Math.floor((without + withIt) / 2);
    if (await holds(middle)) withIt = middle;
    else without = middle;
  }
  return withIt;
}

/** What happened at a moment of a run (ms since the end of the warm-up), in words. It plays the run once more. */
async function describeMoment(scenario: Scenario, options: PlayOptions, at: number): Promise<string> {
  const { network, losses } = await playForLosses(scenario, { ...options, toEnd: true });
  const [event, isNow] = formatEvents(scenario, at);
  const lost = isNow ? undefined : losses.find((loss) => loss.at === at);
  const loss = lost && `a packet from ${lost.from} to ${lost.to} was lost`;
  const happened = [loss, event].filter((part) => part !== undefined).join(', ') || 'the network had started';
  const spread = formatSpread(network, scenario.warmUp + at, happened);
  return [happened, spread].filter((part) => part !== '').join(isNow || event === undefined ? ' ' : ', ');
}

/** The last events until then, and whether they happened in that very ms. */
function formatEvents(scenario: Scenario, at: number): [text: string | undefined, isNow: boolean] {
  const past = pastEventsOf(scenario).filter((event) => event.at <= at);
  const last = past.at(-1);
  if (last === undefined) return [undefined, false];
  const texts = past.filter((event) => event.at === last.at).map((event) => event.text);
  const text = [...new Set(texts)].join(', and ');
  return last.at === at ? [text, true] : [`${formatSeconds(at - last.at)} after ${text}`, false];
}

/** How far the rumor was by a moment that came last, or never. `happened`: the words before it. Empty where all nodes had it. */
function formatSpread(network: Network, moment: number, happened: string): string {
  const { names } = network.engine;
  const rumor = latestRumor(network);
  const holders = names.filter((_, node) => rumor !== undefined && Number.isFinite(rumor.storedSince(node, moment)));
  if (rumor === undefined || holders.length === 0 || holders.length === names.length) return '';
  if (holders.length === 1 && holders[0] === rumor.origin)
    return `before ${isAbout(happened, rumor.origin) ? 'it' : rumor.origin} had sent the message to any peer`;
  return `when only ${formatNames(holders)} had message ${rumor.id} from ${rumor.origin}`;
}

/** Whether a node is the subject of the last event, as in `n3 left` and `0.2 s after n3 published a message`. */
function isAbout(happened: string, node: string): boolean {
  return happened.startsWith(`${node} `) || happened.includes(` s after ${node} `);
}

function latestRumor({ recorder, engine }: Network): RumorRecord | undefined {
  const living = [...engine.names.keys()].filter((node) => engine.state(node) === 'up');
  const completion = (rumor: RumorRecord): number =>
    living.reduce(
      (latest, node) => Math.max(latest, rumor.isStoredAt(node) ? rumor.acceptedAt(node) : Number.POSITIVE_INFINITY),
      0,
    );
  return recorder.deliveryTable.published.reduce<RumorRecord | undefined>(
    (latest, rumor) => (latest === undefined || completion(rumor) > completion(latest) ? rumor : latest),
    undefined,
  );
}

/** A planned event of a run, as a clause in the past tense. */
interface PastEvent {
  /** ms since the end of the warm-up. */
  readonly at: number;
  readonly text: string;
}

/** The steps of the timeline and the first messages of each sender, by time. */
function pastEventsOf({ timeline, workload }: Scenario): readonly PastEvent[] {
  const steps = timeline.flatMap((entry) => [{ at: entry.at, text: describeAction(entry.action) }, ...endOf(entry)]);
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

/** The same scenario in which nobody publishes anything from a time on (ms since the end of the warm-up). */
function silentFrom(scenario: Scenario, at: number): Scenario {
  return {
    ...scenario,
    workload: scenario.workload
      .filter(({ start }) => start < at)
      .map((workload) => ({ ...workload, end: Math.min(workload.end ?? Number.POSITIVE_INFINITY, at - 1) })),
    timeline: scenario.timeline.filter((entry) => entry.at < at || entry.action.do !== 'publish'),
  };
}

/**
 * The same scenario in which nothing bad happens any more from a time on (ms since the end of the warm-up): all faults are healed, also what links lose from
 * the beginning on; whoever is down, paused or unlinked is back, and nothing of that kind follows. Messages and new nodes come as planned. Until then
 * the run is the same. The timeline has to name its nodes, without patterns.
 */
function harmlessFrom(scenario: Scenario, at: number): Scenario {
  const links = identifyFaults(scenario);
  const harmful = links.filter(({ fault }) => !faultDefinition(fault).isHarmless);
  const timeline = scenario.timeline.toSorted((a, b) => a.at - b.at);
  const before = timeline.filter((entry) => entry.at < at);
  const memory = hasExternalNodes(scenario) ? 'lost' : 'kept'; // external nodes have no other
  const repairs: TimelineAction[] = [
    ...harmful.map(({ id }) => ({ do: 'heal' as const, ids: [id] })),
    ...repairsOf(before, memory),
  ];
  return withPlayableTimeline({
    ...scenario,
    links,
    timeline: [
      ...before.map((entry) => endBy(entry, at)),
      ...repairs.map((action) => ({ at, action })),
      ...timeline.filter((entry) => entry.at >= at && isHarmless(entry.action)),
    ],
  });
}

/** What links do from the beginning on, each with the id that it would be given, and its draws as they are. */
function identifyFaults({ nodes, links }: Scenario): readonly (LinkFault & { readonly id: string })[] {
  const names = nodes.map(({ name }) => name);
  return new ActiveFaults(new Random(0), names, links)
    .list()
    .map(({ id, sequence, on, fault }) => ({ id, sequence, on, fault }));
}

/** Steps that bring back nodes and links which others have taken away. */
function repairsOf(steps: readonly TimelineEntry[], memory: RestartMemory): Iterable<TimelineAction> {
  /** By node or link. */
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

/** A text that a node published, ms after the end of the warm-up. */
interface Message {
  readonly at: number;
  readonly sender: string;
  readonly text: string;
}

/**
 * A scenario that goes the same way as another one with its seed, and says everything by name: each link, each message with its sender and its time,
 * each step of churn and movement. So each can be taken away alone.
 */
export async function makeExplicit(scenario: Scenario, options: PlayOptions): Promise<Scenario> {
  /** What clients publish. */
  const published: { readonly at: number; readonly node: number; readonly text: string }[] = [];
  let explicit = scenario;
  let network: Network | undefined;
  /** A program may fail in answer to its very text. */
  const note = (name: string, event: ProgramEvent): unknown =>
    event.event === 'send' &&
    published.push({ at: event.now, node: network?.engine.find(name) as number, text: event.text });
  await playScenario(scenario, {
    ...options,
    turns: { add: note, fail: note },
    onOpen: (opened) => {
      network = opened;
      opened.engine.observe({
        wants: (kind) => kind === 'client',
        onEvent: (at, node, event) =>
          event.kind === 'client' &&
          opened.engine.externalNode?.(node) === undefined &&
          published.push({ at, node, text: event.text }),
      });
      explicit = describe(scenario, opened, options.seed);
    },
  });
  const { names, began } = (network as Network).recordedRun();
  const messages = published.map(({ at, node, text }) => ({
    at: Math.max(0, at - began),
    sender: names[node] as string,
    text,
  }));
  const isThere = ({ sender }: Message): boolean => scenario.nodes.some(({ name }) => name === sender);
  return {
    ...explicit,
    workload: messages.filter(isThere).map(toWorkload),
    // A workload begins before others join.
    timeline: [...explicit.timeline, ...messages.filter((message) => !isThere(message)).map(toStep)].toSorted(
      (a, b) => a.at - b.at,
    ),
  };
}

/** Everything but the messages. */
function describe(
  scenario: Scenario,
  { engine, faults, scenario: planned, initialLinks }: Network,
  seed: number,
): Scenario {
  return {
    ...scenario,
    seed,
    engine: 'emulated',
    attached: [],
    topology: toLinkList(initialLinks, engine.names),
    links: faults.list().map(withOwnId),
    timeline: toSteps(planTimeline(planned.timeline, currentState(engine, faults))),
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
 * The links of a network as a list from which each node gets its neighbors in the same order: a node that draws one of them draws the same
 * again.
 */
function toLinkList(links: Links, names: readonly string[]): [string, string][] {
  /** By node, how many of its neighbors are in the list already. */
  const listed = new Uint32Array(links.nodes);
  const list: [string, string][] = [];
  const nextOf = (node: number): number | undefined =>
    (listed[node] as number) < links.degree(node) ? links.neighbor(node, listed[node] as number) : undefined;
  const waiting = [...listed.keys()].toReversed();
  for (let node = waiting.pop(); node !== undefined; node = waiting.pop()) {
    const other = nextOf(node);
    if (other === undefined || nextOf(other) !== node) continue; // it comes again behind the other's earlier neighbors
    list.push([names[node] as string, names[other] as string]);
    for (const end of [node, other]) listed[end]!++;
    waiting.push(other, node);
  }
  return list;
}

/**
 * A planned timeline with one step for each thing that happens: to one node, or to links. A fault lasts for a time in place of a step that heals it. Messages
 * are left out.
 */
function toSteps(planned: readonly TimelineEntry[]): TimelineEntry[] {
  const faults = new Set<string>();
  for (const { action } of planned) if (action.do === 'fault') faults.add(action.fault.id as string);
  return planned.flatMap(({ at, action }, place) =>
    toActions(action, at, planned.slice(place), faults).map((each) => ({ at, action: each })),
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
    return [{ do: 'fault', fault: withOwnId(fault), ...(healedAt !== undefined && { duration: healedAt - at }) }];
  }
  if (action.do === 'heal') {
    const ids = action.ids.filter((id) => !faults.has(id));
    return ids.length === 0 ? [] : [{ do: 'heal', ids }];
  }
  return 'nodes' in action ? action.nodes.map((name) => ({ ...action, nodes: [name] })) : [action];
}

/** A fault with the name of its random sequence as its id: it draws the same whatever becomes of the links that it is about. */
function withOwnId({ sequence, on, fault }: LinkFault): LinkFault {
  return { id: sequence as string, on, fault };
}
