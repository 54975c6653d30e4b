// The search that reduces a failing scenario.
//
// `removeUnneededItems` uses delta debugging to remove the nodes, links, faults, timeline entries and settings that the
// failure does not need. `simplify` then makes the remainder easier to read, for example by rounding times and making
// faults permanent. Both propose candidates to a `ShrinkSearch`, which keeps a candidate only if it fails in the same
// way as the original.

import { isStrategyName } from '../../../core/dissemination/built-in-strategies.js';
import { PeersterError } from '../../../core/protocol/errors.js';
import { COURSE_MODE } from '../../../core/protocol/node-mode.js';
import type { Settings } from '../../../core/protocol/settings.js';
import { type Assertion, assertionTimes } from '../../scenario/assertion.js';
import { checkScenario, initialStateOf } from '../../scenario/checks/scenario.js';
import { type Fault, faultDefinition, type LinkFault } from '../../scenario/faults/fault.js';
import { getLinkSelectorDefinition, type LinkSelector } from '../../scenario/faults/link-selector.js';
import type { NodePatterns } from '../../scenario/node-patterns.js';
import { addedNodes, hasExternalNodes, latestEndTimeMs, type Scenario } from '../../scenario/scenario.js';
import { strategyOf } from '../../scenario/strategy.js';
import { removeConflictingEntries } from '../../scenario/timeline/plan-timeline.js';
import type { TimelineAction, TimelineEntry } from '../../scenario/timeline/timeline-entry.js';
import { runToCompletion } from '../../scenario/topology/incremental.js';
import { linksOf } from '../../scenario/topology/resolve-links.js';
import {
  BASELINE_SETTINGS,
  isSameFailure,
  recordPacketLosses,
  runTrial,
  type TrialFailure,
  type TrialOptions,
} from './trial.js';

/** A reduction pass, which removes one kind of unnecessary item from the smallest failing scenario found so far. */
type Pass = (search: ShrinkSearch) => Promise<unknown>;

/**
 * Creates a reduction pass.
 *
 * @param itemsOf Returns the removable items of a scenario.
 * @param keep Returns the scenario with only the given items, or undefined if that is impossible.
 */
function createPass<T>(
  itemsOf: (scenario: Scenario) => readonly T[],
  keep: (scenario: Scenario, retained: readonly T[]) => Scenario | undefined,
): Pass {
  return async (search) => {
    const scenario = search.best;
    await shrinkList(itemsOf(scenario), (retained) => search.tryCandidate(keep(scenario, retained)));
  };
}

/** Creates a pass that removes elements from one list field of a scenario. */
function createListPass(list: 'timeline' | 'workload' | 'links' | 'overrides'): Pass {
  return createPass<unknown>(
    (scenario) => scenario[list],
    (scenario, retained) => ({ ...scenario, [list]: retained }),
  );
}

/** The reduction passes, in order. Passes that make later trials cheaper come first. */
const PASSES: readonly Pass[] = [
  createPass(nodeNames, (scenario, retained) => {
    const names = new Set(retained);
    return withoutNodes(scenario, new Set(nodeNames(scenario).filter((name) => !names.has(name))));
  }),
  createPass(
    ({ timeline }) => [...new Set(timeline.map(({ action }) => action.do))],
    (scenario, retained) => ({
      ...scenario,
      timeline: scenario.timeline.filter(({ action }) => retained.includes(action.do)),
    }),
  ),
  createListPass('timeline'),
  createListPass('workload'),
  createPass(
    ({ topology }) => (typeof topology === 'string' ? [] : topology),
    (scenario, topology) => ({ ...scenario, topology }),
  ),
  createListPass('links'),
  createListPass('overrides'),
  createPass(
    ({ settings }) => Object.entries(settings),
    (scenario, retained) => {
      const settings = Object.fromEntries(retained) as Partial<Settings>;
      // Without this setting, a trial of a custom strategy would run anti-entropy, but `network run` would not.
      const isNeeded = !isStrategyName(strategyOf(scenario)) && settings.antiEntropy !== scenario.settings.antiEntropy;
      return isNeeded ? undefined : { ...scenario, settings };
    },
  ),
];

/** Repeats all reduction passes until no single remaining item can be removed. */
export async function removeUnneededItems(search: ShrinkSearch): Promise<void> {
  for (let before: Scenario | undefined; before !== search.best;) {
    before = search.best;
    for (const remove of PASSES) await remove(search);
  }
}

/** Returns the names of all nodes, including nodes that join later. */
export function nodeNames(scenario: Scenario): readonly string[] {
  return [...scenario.nodes, ...addedNodes(scenario)].map(({ name }) => name);
}

type Names = ReadonlySet<string>;

/**
 * Returns the scenario without the given nodes and everything that refers only to them. Nodes that were connected only
 * through removed nodes are linked directly. Returns undefined if an assertion would lose all of its target nodes, if a
 * seed would be removed, or if the topology is not a list of links.
 */
export function withoutNodes(scenario: Scenario, removed: Names): Scenario | undefined {
  const assertions = scenario.assertions.map((each) => assertionWithout(each, removed));
  if (assertions.includes(undefined) || typeof scenario.topology === 'string') return undefined;
  if (scenario.membership?.seedNodes.some((seedNode) => removed.has(seedNode))) return undefined;
  return {
    ...scenario,
    nodes: scenario.nodes.filter(({ name }) => !removed.has(name)),
    topology: reconnectAroundRemovedNodes(scenario.topology, removed),
    describedLinks: scenario.describedLinks.filter(({ ends }) => !ends.some((end) => removed.has(end))),
    overrides: scenario.overrides.flatMap((each) => withRemaining(each, removed)),
    programs: scenario.programs.flatMap((each) => withRemaining(each, removed)),
    links: scenario.links.flatMap((each) => faultWithout(each, removed)),
    workload: scenario.workload.flatMap((each) =>
      each.from === 'any' ? [each] : withSenders(each, each.from, removed),
    ),
    timeline: scenario.timeline.flatMap(({ at, action }) =>
      actionWithout(action, removed).map((each) => ({ at, action: each })),
    ),
    assertions: assertions as readonly Assertion[],
  };
}

function remaining(patterns: NodePatterns, removed: Names): NodePatterns {
  return patterns.filter((name) => !removed.has(name));
}

/** Drops the removed nodes from an item's node list. Returns an empty array if none of its nodes remain. */
function withRemaining<T extends { readonly nodes: NodePatterns }>(part: T, removed: Names): T[] {
  const nodes = remaining(part.nodes, removed);
  return nodes.length === 0 ? [] : [{ ...part, nodes }];
}

function withSenders<T extends object>(workload: T, from: NodePatterns, removed: Names): T[] {
  const senders = remaining(from, removed);
  return senders.length === 0 ? [] : [{ ...workload, from: senders }];
}

function assertionWithout(assertion: Assertion, removed: Names): Assertion | undefined {
  if (!('to' in assertion)) return assertion;
  const to = remaining(assertion.to, removed);
  return to.length === 0 ? undefined : { ...assertion, to };
}

function faultWithout(fault: LinkFault, removed: Names): LinkFault[] {
  const on = selectorWithout(fault.on, removed);
  return on === undefined ? [] : [{ ...fault, on }];
}

/** Drops the removed nodes from a link selector. Returns undefined if the selector no longer matches any link. */
function selectorWithout(selector: LinkSelector, removed: Names): LinkSelector | undefined {
  if (selector.links === 'all') return selector;
  const groups = selector.groups.map((group) => remaining(group, removed)).filter(({ length }) => length > 0);
  return groups.length < (getLinkSelectorDefinition(selector).groups ?? 2) ? undefined : { ...selector, groups };
}

function actionWithout(action: TimelineAction, removed: Names): TimelineAction[] {
  if (action.do === 'fault') return faultWithout(action.fault, removed).map((fault) => ({ ...action, fault }));
  if ('nodes' in action) return withRemaining(action, removed);
  if (action.do === 'heal') return [action];
  if (action.do === 'add')
    return removed.has(action.name) ? [] : [{ ...action, neighbors: remaining(action.neighbors, removed) }];
  const names = 'ends' in action ? action.ends : [action.from];
  return names.some((name) => removed.has(name)) ? [] : [action];
}

type Link = readonly [string, string];

/** Removes the links of the removed nodes and adds direct links where needed to preserve connectivity. */
export function reconnectAroundRemovedNodes(links: readonly Link[], removed: ReadonlySet<string>): readonly Link[] {
  const retained = links.filter(([a, b]) => !removed.has(a) && !removed.has(b));
  const parts = new DisjointSets();
  for (const [a, b] of retained) parts.union(a, b);
  const bridged = new DisjointSets();
  for (const [a, b] of links) if (removed.has(a) && removed.has(b)) bridged.union(a, b);
  /** For each connected group of removed nodes, the last surviving neighbor of that group that was encountered. */
  const lastNeighbor = new Map<string, string>();
  const bridges: Link[] = [];
  for (const [a, b] of links) {
    if (removed.has(a) === removed.has(b)) continue;
    const [outside, inside] = removed.has(a) ? [b, a] : [a, b];
    const part = bridged.find(inside);
    const last = lastNeighbor.get(part);
    if (last !== undefined && parts.find(last) !== parts.find(outside)) {
      bridges.push([last, outside]);
      parts.union(last, outside);
    }
    lastNeighbor.set(part, outside);
  }
  return [...retained, ...bridges];
}

/** A union-find structure over node names. */
class DisjointSets {
  private readonly parents = new Map<string, string>();

  find(node: string): string {
    const path: string[] = [];
    let root = node;
    for (; this.parents.has(root); root = this.parents.get(root) as string) path.push(root);
    for (const each of path) this.parents.set(each, root); // Path compression keeps later lookups short.
    return root;
  }

  union(a: string, b: string): void {
    const [one, other] = [this.find(a), this.find(b)];
    if (one !== other) this.parents.set(one, other);
  }
}

/** Time granularities for rounding and spacing events, coarsest first. The first that preserves the failure is used. */
const GRANULARITIES_MS = [1_000, 500, 100, 50, 10];
/** Durations to try, shortest first, for the time between a scenario's last event and the end of the run. */
const END_DELAYS_MS = [0, 100, 200, 500, 1_000, 2_000, 3_000, 5_000, 10_000, 20_000, 30_000];

/**
 * Makes the smallest failing scenario easier to read by simplifying values and rounding times, as long as it still
 * fails in the same way.
 */
export async function simplify(search: ShrinkSearch): Promise<void> {
  await search.tryCandidate(withExplicitLosses(search));
  await search.tryCandidate(withShortPayloads(search.best));
  await simplifyFaults(search);
  await search.tryCandidate(withoutIds(search.best));
  await tryInOrder(GRANULARITIES_MS, (granularity) => search.tryCandidate(spaceEvenly(search.best, granularity)));
  const [start = 0] = listEventTimes(search.best);
  await search.tryCandidate(withTimes(search.best, (ms) => Math.max(0, ms - start)));
  await roundTimes(search);
  await tryInOrder(END_DELAYS_MS, (ms) => search.tryCandidate(endAfter(search.best, ms)));
}

/**
 * When a lost datagram is replaced with a brief link failure, the failure starts this much earlier and ends this much
 * later. The margin is needed because timeline entries run after all other events in the same millisecond.
 */
const LINK_FAILURE_MARGIN_MS = 1;

/**
 * Replaces random packet loss with a brief link failure for each datagram that was lost, so that the search can
 * determine which losses matter. Returns undefined if the scenario has no random loss.
 */
async function withExplicitLosses(search: ShrinkSearch): Promise<Scenario | undefined> {
  const { best } = search;
  const isRandomLoss = ({ fault }: LinkFault): boolean =>
    simplerKinds(fault).some(({ kind }) => kind === 'linkFailure');
  const timeline = best.timeline.filter(({ action }) => action.do !== 'fault' || !isRandomLoss(action.fault));
  const links = best.links.filter((fault) => !isRandomLoss(fault));
  if (timeline.length === best.timeline.length && links.length === best.links.length) return undefined;
  const { losses } = await recordPacketLosses(best, search.options);
  const cuts = losses.map(({ at, from, to }): TimelineEntry => {
    const fault: LinkFault = { on: { links: 'oneWay', groups: [[from], [to]] }, fault: { kind: 'linkFailure' } };
    return {
      at: Math.max(0, at - LINK_FAILURE_MARGIN_MS),
      action: { do: 'fault', fault, duration: 2 * LINK_FAILURE_MARGIN_MS },
    };
  });
  return { ...best, links, timeline: [...timeline, ...cuts].toSorted((a, b) => a.at - b.at) };
}

async function simplifyFaults(search: ShrinkSearch): Promise<void> {
  for (const [index, fault] of search.best.links.entries())
    await tryInOrder(simplerFaults(fault), (simpler) =>
      search.tryCandidate({ ...search.best, links: search.best.links.with(index, simpler) }),
    );
  for (const entry of search.best.timeline)
    await tryInOrder(simplerActions(entry.action), (action) => {
      const timeline = search.best.timeline.map((each) => (each === entry ? { ...entry, action } : each));
      return search.tryCandidate({ ...search.best, timeline });
    });
}

/** Tries to round all times together, and then each time individually. */
async function roundTimes(search: ShrinkSearch): Promise<void> {
  const tryAll = (toTime: (granularity: number) => (ms: number) => number): Promise<boolean> =>
    tryInOrder(GRANULARITIES_MS, (granularity) => search.tryCandidate(withTimes(search.best, toTime(granularity))));
  await tryAll((granularity) => (ms) => round(ms, granularity));
  for (const time of listEventTimes(search.best))
    await tryAll((granularity) => (ms) => (ms === time ? round(ms, granularity) : ms));
}

function round(ms: number, granularity: number): number {
  return Math.round(ms / granularity) * granularity;
}

/** Tries the items in order until one is accepted. Returns whether any item was accepted. */
async function tryInOrder<T>(items: readonly T[], accepts: (item: T) => Promise<boolean>): Promise<boolean> {
  for (const item of items) if (await accepts(item)) return true;
  return false;
}

/** Applies `toTime` to the times of a scenario. The function must preserve the order of times. */
function withTimes(scenario: Scenario, toTime: (ms: number) => number): Scenario {
  const { end } = scenario;
  return {
    ...scenario,
    timeline: scenario.timeline.map((entry) => entryAt(entry, toTime)),
    workload: scenario.workload.map((workload) => ({ ...workload, start: toTime(workload.start) })),
    assertions: scenario.assertions.map((assertion) => assertionAt(assertion, toTime)),
    end: end.kind === 'at' ? { kind: 'at', ms: toTime(end.ms) } : { kind: 'converged', timeout: toTime(end.timeout) },
  };
}

function entryAt({ at, action }: TimelineEntry, toTime: (ms: number) => number): TimelineEntry {
  if (action.do !== 'fault' || action.duration === undefined) return { at: toTime(at), action };
  // Rounding may produce a duration of 0, which is invalid in a network file.
  const duration = Math.max(1, toTime(at + action.duration) - toTime(at));
  return { at: toTime(at), action: { ...action, duration } };
}

function assertionAt(assertion: Assertion, toTime: (ms: number) => number): Assertion {
  const times = assertionTimes(assertion).map(([name, time]) => [name, toTime(time)]);
  return { ...assertion, ...Object.fromEntries(times) } as Assertion;
}

/** Returns the distinct times of timeline entries, fault ends and workload starts, in ascending order. */
function listEventTimes({ timeline, workload }: Scenario): readonly number[] {
  const steps = timeline.flatMap(({ at, action }) => [at, at + (action.do === 'fault' ? (action.duration ?? 0) : 0)]);
  return [...new Set([...steps, ...workload.map(({ start }) => start)])].toSorted((a, b) => a - b);
}

/** Returns the scenario with exactly `interval` milliseconds between consecutive event times. */
function spaceEvenly(scenario: Scenario, interval: number): Scenario {
  const times = listEventTimes(scenario);
  const last = times.at(-1);
  if (last === undefined) return scenario;
  const end = interval * (times.length - 1);
  return withTimes(scenario, (ms) => (ms > last ? ms - last + end : interval * times.findIndex((time) => time >= ms)));
}

/**
 * Returns a copy of the scenario that ends `ms` milliseconds after its last event, or undefined if the scenario already
 * ends by then.
 */
function endAfter(scenario: Scenario, ms: number): Scenario | undefined {
  const end = (listEventTimes(scenario).at(-1) ?? 0) + ms;
  if (end >= latestEndTimeMs(scenario)) return undefined;
  return {
    ...scenario,
    end: scenario.end.kind === 'at' ? { kind: 'at', ms: end } : { kind: 'converged', timeout: end },
  };
}

/** Returns simpler alternatives to a timeline action, simplest first. */
function simplerActions(action: TimelineAction): readonly TimelineAction[] {
  if (action.do === 'restart') return action.memory === 'lost' ? [{ ...action, memory: 'kept' }] : [];
  if (action.do !== 'fault') return [];
  const { duration: _, ...lasting } = action;
  return [
    ...(action.duration === undefined ? [] : [lasting]),
    ...simplerFaults(action.fault).map((fault) => ({ ...action, fault })),
  ];
}

/** Returns simpler alternatives to a link fault. */
function simplerFaults(linkFault: LinkFault): readonly LinkFault[] {
  const wider = linkFault.on.links === 'all' ? [] : [{ ...linkFault, on: { links: 'all' as const } }];
  return [...simplerKinds(linkFault.fault).map((fault) => ({ ...linkFault, fault })), ...wider];
}

function simplerKinds(fault: Fault): readonly Fault[] {
  const simpler = faultDefinition(fault).simpler?.(fault) ?? [];
  return simpler.map((value) =>
    value === 'linkFailure' ? { kind: 'linkFailure' } : ({ kind: fault.kind, ...value } as Fault),
  );
}

/** Replaces the workload's payloads with single letters: a, b, c, and so on. */
function withShortPayloads(scenario: Scenario): Scenario {
  const textOf = (index: number) => (index < 26 ? String.fromCodePoint(97 + index) : `text ${index + 1}`);
  return { ...scenario, workload: scenario.workload.map((workload, at) => ({ ...workload, text: textOf(at) })) };
}

/** Removes the IDs from all faults in a scenario. */
function withoutIds(scenario: Scenario): Scenario {
  const anonymous = ({ on, fault }: LinkFault): LinkFault => ({ on, fault });
  return {
    ...scenario,
    links: scenario.links.map(anonymous),
    timeline: scenario.timeline.map(({ at, action }) => ({
      at,
      action: action.do === 'fault' ? { ...action, fault: anonymous(action.fault) } : action,
    })),
  };
}

export interface ShrinkSearchOptions extends TrialOptions {
  /** Stops the search, which then keeps the best scenario found so far. */
  readonly signal: AbortSignal;
  /** Called after each trial. */
  readonly onTrial: (search: ShrinkSearch) => void;
}

/** A scenario together with its failure. */
export interface FailingScenario {
  readonly scenario: Scenario;
  readonly failure: TrialFailure;
}

/** Tracks the smallest scenario found so far that fails in the same way as the original. */
export class ShrinkSearch {
  /** Number of candidate scenarios that have been run. */
  trialCount = 0;
  best: Scenario;
  failure: TrialFailure;
  /** The seeds for which the original scenario passes when built-in nodes replace the external nodes. */
  private baselineSeeds: readonly number[] | undefined;
  /** JSON encodings of the candidates that have already been tried. */
  private readonly tried = new Set<string>();

  constructor(
    private readonly original: FailingScenario,
    readonly options: ShrinkSearchOptions,
  ) {
    ({ scenario: this.best, failure: this.failure } = original);
  }

  /**
   * Runs a candidate scenario and keeps it as the best so far if it fails in the same way as the original. Returns
   * whether the candidate is now the best scenario.
   */
  async tryCandidate(proposed: Scenario | undefined | Promise<Scenario | undefined>): Promise<boolean> {
    const { signal } = this.options;
    try {
      const scenario = await proposed;
      if (scenario === undefined || signal.aborted) return false;
      return await this.compare(withoutTimelineConflicts(scenario));
    } catch (error) {
      // The candidate is invalid, or the search has been stopped.
      if (error instanceof PeersterError || signal.aborted) return false;
      throw error;
    }
  }

  private async compare(scenario: Scenario): Promise<boolean> {
    const text = JSON.stringify(scenario);
    if (text === JSON.stringify(this.best)) return true;
    if (this.tried.has(text)) return false;
    this.tried.add(text);
    const failure = await runTrial(scenario, this.options);
    // The result must be a valid network file. For example, every message needs a sender.
    const isValid = (): boolean =>
      runToCompletion(checkScenario(scenario, undefined, { toRun: () => ({ engine: 'emulated' }) })).length === 0;
    const isAlike = failure !== undefined && isSameFailure(failure, this.original.failure) && isValid();
    const isSame = isAlike && (await this.isCausedByNodes(scenario, failure));
    if (isSame) [this.best, this.failure] = [scenario, failure];
    this.trialCount++;
    this.options.onTrial(this);
    return isSame;
  }

  /**
   * Reports whether the candidate's failure is still caused by the external nodes and not by the network. To check
   * this, the candidate is run with built-in nodes. It must pass for every seed for which the original scenario passes
   * with built-in nodes.
   */
  private async isCausedByNodes(scenario: Scenario, { assertion }: TrialFailure): Promise<boolean> {
    // Skip the check unless there are external nodes and network faults alone could make this assertion fail.
    if (!hasExternalNodes(scenario) || assertion === undefined || assertion.kind === 'conforms') return true;
    // Use several seeds, because one run could pass by chance.
    const seeds = [0, 1, 2, 3, 4].map((more) => this.options.seed + more);
    this.baselineSeeds ??= await this.findPassingSeeds(this.original.scenario, seeds);
    return (await this.findPassingSeeds(scenario, this.baselineSeeds)).length === this.baselineSeeds.length;
  }

  /** Returns the seeds with which a scenario passes if built-in nodes replace the external nodes. */
  private async findPassingSeeds(scenario: Scenario, seeds: readonly number[]): Promise<readonly number[]> {
    const own = {
      ...scenario,
      programs: [],
      mode: COURSE_MODE,
      settings: { ...scenario.settings, ...BASELINE_SETTINGS },
    };
    const failures = await Promise.all(seeds.map((seed) => runTrial(own, { ...this.options, seed }).catch(String)));
    this.options.signal.throwIfAborted(); // The results of aborted runs are meaningless.
    return seeds.filter((_, at) => failures[at] === undefined);
  }
}

/**
 * Minimizes a list by removing halves, then quarters, and so on down to single items. This is delta debugging (Zeller
 * and Hildebrandt 2002, "Simplifying and isolating failure-inducing input").
 *
 * @param isEnough Reports whether a sublist still has the property of interest.
 */
export async function shrinkList<T>(
  items: readonly T[],
  isEnough: (retained: readonly T[]) => Promise<boolean>,
): Promise<readonly T[]> {
  let retained = items;
  for (
    let size = Math.ceil(retained.length / 2);
    size >= 1 && retained.length > 0;
    size = size === 1 ? 0 : Math.ceil(size / 2)
  ) {
    for (let start = 0; start < retained.length;) {
      const fewer = [...retained.slice(0, start), ...retained.slice(start + size)];
      if (await isEnough(fewer)) retained = fewer;
      else start += size;
    }
  }
  return retained;
}

/** Removes timeline entries that conflict with the rest, for example the restart of a node whose crash was removed. */
export function withoutTimelineConflicts(scenario: Scenario): Scenario {
  return {
    ...scenario,
    timeline: removeConflictingEntries(scenario.timeline, initialStateOf(scenario, linksOf(scenario))),
  };
}
