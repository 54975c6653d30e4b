// Finds link faults that are valid but cannot affect any packet. They produce notes instead of errors, because a client
// may add the missing links or nodes later.

import { Random } from '../../../core/protocol/random.js';
import { catchError } from '../catch-error.js';
import { describeFault, faultDefinition, type LinkFault } from '../faults/fault.js';
import {
  createMatcher,
  describeLinks,
  type LinkMatcher,
  type LinkSelector,
  resolveSelectorPercentages,
} from '../faults/link-selector.js';
import { hasPercentages, matchesPatterns } from '../node-patterns.js';
import type { TimelineEntry } from '../timeline/timeline-entry.js';
import type { Incremental } from '../topology/incremental.js';

/** The nodes and links of a network before a timeline starts. */
export interface FaultTargets {
  readonly names: readonly string[];
  /** Returns the neighbors of a node, by index in `names`. Undefined if any two nodes may exchange packets. */
  readonly neighborsOf?: ((node: number) => Iterable<number>) | undefined;
}

/**
 * Returns a note for each fault without effect, among the initial link faults and the faults of the timeline. An initial
 * value of 0, such as `loss: 0`, gets no note, because it describes an ideal link, for example in a sweep's baseline.
 */
export function* noteIneffectiveFaults(
  initial: readonly LinkFault[],
  timeline: readonly TimelineEntry[],
  targets: FaultTargets,
): Incremental<string[]> {
  const all = [...initial, ...timeline.flatMap(({ action }) => (action.do === 'fault' ? [action.fault] : []))];
  if (all.length === 0) return [];
  const healedAtOnce = findHealedAtOnce(timeline);
  const links = new PossibleLinks(targets, timeline);
  const notes = new Set<string>();
  for (const [at, each] of all.entries()) {
    const { fault, on } = each;
    const note = (reason: string) => notes.add(`the ${describeFault(fault)} has no effect because ${reason}`);
    const isNeutral = at >= initial.length && faultDefinition(fault).isNeutral?.(fault) === true;
    if (isNeutral) note('its parameters leave every packet unchanged');
    else if (healedAtOnce.has(each)) note('it is healed at the time at which it starts');
    else if (!links.includeAny(on)) note(`there are no links ${describeLinks(on)}`);
    yield { unit: 'commands', count: at + 1 };
  }
  return [...notes];
}

/** Returns the faults that are healed at their start time, before any other action could send a packet. */
function findHealedAtOnce(timeline: readonly TimelineEntry[]): ReadonlySet<LinkFault> {
  const healed = new Set<LinkFault>();
  const startedByTime = new Map<number, LinkFault[]>();
  for (const { at, action } of timeline) {
    const started = startedByTime.get(at) ?? [];
    if (action.do === 'fault') {
      started.push(action.fault);
      startedByTime.set(at, started);
    } else if (action.do !== 'heal') startedByTime.delete(at);
    else
      for (const fault of started)
        if (action.ids.length === 0 || action.ids.includes(fault.id ?? '')) healed.add(fault);
  }
  return healed;
}

/** The links that exist initially or at some point of a timeline. */
class PossibleLinks {
  private readonly names: readonly string[];
  private readonly additions: readonly TimelineEntry['action'][];

  constructor(
    private readonly targets: FaultTargets,
    timeline: readonly TimelineEntry[],
  ) {
    this.additions = timeline.map(({ action }) => action).filter((each) => each.do === 'add' || each.do === 'link');
    this.names = [...targets.names, ...this.additions.flatMap((each) => (each.do === 'add' ? [each.name] : []))];
  }

  /** Reports whether the selector may select a link. */
  includeAny(selector: LinkSelector): boolean {
    if (selector.links === 'all') return true;
    const { names } = this;
    let resolved: LinkSelector = selector;
    // An invalid selector is reported as an error when its fault starts.
    if (catchError(() => (resolved = resolveSelectorPercentages(selector, names, new Random(0)))) !== undefined)
      return true;
    const matcher = createMatcher(resolved) as LinkMatcher;
    for (const [node, name] of names.entries()) matcher.addNode(node, name);
    if (!matcher.matchesAnyPair()) return false;
    // The nodes that a percentage selects depend on the seed.
    return hasPercentages(selector.groups) || this.hasMatchingLink(matcher);
  }

  private hasMatchingLink(matcher: LinkMatcher): boolean {
    const { names, neighborsOf } = this.targets;
    if (neighborsOf === undefined) return true;
    const matches = (a: number, b: number): boolean => matcher.matches(a, b) || matcher.matches(b, a);
    for (let node = 0; node < names.length; node++)
      if (matcher.includesNode(node)) for (const other of neighborsOf(node)) if (matches(node, other)) return true;
    for (const [a, b] of this.addedLinks()) if (matches(a, b)) return true;
    return false;
  }

  private *addedLinks(): Generator<readonly [number, number]> {
    const { names, additions } = this;
    if (additions.length === 0) return;
    const indexes = new Map(names.map((name, node) => [name, node]));
    const indexOf = (name: string): number => indexes.get(name) ?? -1;
    for (const action of additions) {
      if (action.do === 'link') yield [indexOf(action.ends[0]), indexOf(action.ends[1])];
      if (action.do !== 'add') continue;
      const isRandom = hasPercentages([action.neighbors]);
      for (const [node, name] of names.entries())
        if (isRandom || matchesPatterns(action.neighbors, name)) yield [indexOf(action.name), node];
    }
  }
}
