// Compares each member's view of the cluster with the injected faults, to measure detection time and false failures.
//
// Two nodes are *connected* if both are up and a path of nodes that are up leads from one to the other, on which no
// fault drops every packet in either direction. A path follows the topology. In a self-organizing cluster, it may use
// any pair of nodes. Partial packet loss, delays and bandwidth limits never disconnect nodes.
//
// - An *outage* lasts while a node that is up lists a member as alive to which it is not connected. It is *detected* if
//   it ends because the node reports that the member has failed or left.
// - A *false failure* is a report that a member has failed, although the two nodes were connected during all of the
//   preceding 2 × (`linkTimeout` + `failureDelay`). This margin excuses late reports of outages that have just ended.

import type { EventKind, NodeEvent } from '../../core/protocol/events.js';
import type { MemberChangeReason } from '../../core/protocol/member.js';
import { settings } from '../../core/protocol/settings.js';
import type { Engine } from '../engines/engine.js';
import type { NetworkObserver } from '../engines/network-observer.js';
import type { ActiveFaults } from '../scenario/faults/active-faults.js';
import { lossRateOf } from '../scenario/faults/fault.js';
import { roundToMicroseconds } from '../scenario/links/link-rule.js';
import { isSelfOrganizing } from '../scenario/membership.js';
import { addedNodes, type Scenario } from '../scenario/scenario.js';
import { EXCLUDED, labelComponents } from '../scenario/topology/components.js';

/** The names of an observing node and of the member that it reports on. */
interface MemberPair {
  readonly node: string;
  readonly member: string;
}

/** The accuracy of the members' views. Times are in milliseconds. Counts are of (node, member) pairs. */
export interface MembershipReport {
  /** Duration of the longest outage, whether or not it was detected. Undefined if there was no outage. */
  readonly detectionTime: number | undefined;
  /** The observing node and the unreachable member in the longest outage. */
  readonly slowest: MemberPair | undefined;
  /** Mean duration of the detected outages. Undefined if there were none. */
  readonly meanDetectionTime: number | undefined;
  readonly detections: number;
  /** Number of outages that are still undetected at the end of the run. */
  readonly undetected: number;
  readonly falseFailures: number;
  /** The first false failures, with times since the end of the warm-up. */
  readonly falseFailureExamples: readonly (MemberPair & { readonly at: number })[];
  /** Number of connected members that a node does not list as alive at the end of the run. */
  readonly missing: number;
  /** Number of member changes that the nodes reported about other members, by reason. */
  readonly changes: Readonly<Partial<Record<MemberChangeReason, number>>>;
}

const MAX_EXAMPLES = 20;

/** For each node, the lowest index among the nodes that it is connected to, or `NOT_UP`. */
type Components = Int32Array;
const NOT_UP = EXCLUDED;

/** The measurements since the end of the warm-up. */
class Totals {
  detections = 0;
  detectionMs = 0;
  longest: { readonly ms: number; readonly node: number; readonly member: number } | undefined;
  falseFailures = 0;
  readonly examples: MembershipReport['falseFailureExamples'][number][] = [];
  readonly changes: Partial<Record<MemberChangeReason, number>> = {};

  constructor(readonly startedAt: number) {}
}

/** Tracks the member list of every node in a network with membership. */
export class MembershipMonitor implements NetworkObserver {
  /** Number of current outages. */
  outageCount = 0;
  /** Called whenever `outageCount` changes. */
  onOutageCount: ((at: number, count: number) => void) | undefined;
  /** For each node, the other members that it lists as alive. */
  private readonly views: Set<number>[] = [];
  /** For each node, the start time of its current outages, by member. */
  private readonly outages: Map<number, number>[] = [];
  private components: Components = new Int32Array();
  /** The earlier values of `components` that were current within the last `marginMs`. */
  private componentTrace: { readonly until: number; readonly components: Components }[] = [];
  private readonly marginMs: number;
  /** Time of the last change to a member list, a node, a fixed link or a fault, in milliseconds. */
  private changedAt = 0;
  private totals = new Totals(0);

  /** Starts collecting the views. Create the monitor before the nodes start, and call `start` afterward. */
  constructor(
    private readonly engine: Engine,
    private readonly faults: ActiveFaults,
    scenario: Scenario,
  ) {
    const all = [{ settings: {} }, ...scenario.overrides, ...scenario.nodes, ...addedNodes(scenario)];
    this.marginMs = all.reduce((max, { settings: own }) => {
      if (own === undefined) return max;
      const { linkTimeout, failureDelay } = settings({ ...scenario.settings, ...own });
      return Math.max(max, 2 * (linkTimeout + failureDelay));
    }, 0);
    engine.observe(this);
  }

  /** Starts following the node states, links and faults. `faults` must learn of each new node before the monitor does. */
  start(): void {
    const { engine } = this;
    const update = (): void => this.updateComponents(engine.time.now);
    engine.observe({
      onNodeChange: (_at, node, change) => {
        if (change === 'restarted-without-state') this.viewOf(node).clear();
        update();
      },
      ...(!isSelfOrganizing(engine) && { onLinkChange: update }),
    });
    this.faults.onChange(update);
    update();
  }

  /** Discards the measurements so far. Current outages keep their start times. */
  restart(): void {
    this.totals = new Totals(this.engine.time.now);
  }

  wants(kind: EventKind): boolean {
    return kind === 'member';
  }

  onEvent(at: number, node: number, event: NodeEvent): void {
    if (event.kind !== 'member') return;
    const member = this.engine.find(event.member.name);
    if (member === undefined || member === node) return;
    this.changedAt = at;
    const { totals } = this;
    totals.changes[event.reason] = (totals.changes[event.reason] ?? 0) + 1;
    const view = this.viewOf(node);
    if (event.member.state === 'alive') view.add(member);
    else if (view.delete(member)) this.classifyReport(at, node, member, event.member.state === 'failed');
    this.updateOutage(at, node, member);
  }

  /** Whether every node that is up lists as alive exactly the members that it is connected to. */
  get isAccurate(): boolean {
    return this.outageCount === 0 && this.countMissing() === 0;
  }

  /** Whether a member list, a node, a fixed link or a fault has changed within the last two detection times. */
  get hasChangedRecently(): boolean {
    return this.engine.time.now - this.changedAt < this.marginMs;
  }

  /** Returns a number that is equal for connected nodes, and -1 for a node that is not up. */
  componentOf(node: number): number {
    return this.components[node] ?? NOT_UP;
  }

  /** Describes the first view that is wrong, or returns undefined if all views are accurate. */
  describeInaccuracy(): string | undefined {
    const { components, engine } = this;
    for (const [node, component] of components.entries()) {
      if (component === NOT_UP) continue;
      const [stale] = this.outagesOf(node).keys();
      if (stale !== undefined) return `${engine.names[node]} still lists ${engine.names[stale]} as alive`;
      const view = this.viewOf(node);
      const missing = components.findIndex((each, other) => each === component && other !== node && !view.has(other));
      if (missing >= 0) return `${engine.names[node]} does not list ${engine.names[missing]} as alive`;
    }
    return undefined;
  }

  report(): MembershipReport {
    const { totals } = this;
    const { now } = this.engine.time;
    let { longest } = totals;
    this.outages.forEach((outages, node) => {
      for (const [member, since] of outages)
        if (now - since > (longest?.ms ?? -1)) longest = { ms: now - since, node, member };
    });
    return {
      detectionTime: longest && roundToMicroseconds(longest.ms),
      slowest: longest && this.namesOf(longest.node, longest.member),
      meanDetectionTime:
        totals.detections === 0 ? undefined : roundToMicroseconds(totals.detectionMs / totals.detections),
      detections: totals.detections,
      undetected: this.outageCount,
      falseFailures: totals.falseFailures,
      falseFailureExamples: [...totals.examples],
      missing: this.countMissing(),
      changes: { ...totals.changes },
    };
  }

  /** Counts a node's report that a member is no longer alive as a detection, a false failure or neither. */
  private classifyReport(at: number, node: number, member: number, hasFailed: boolean): void {
    const { totals } = this;
    const since = this.outagesOf(node).get(member);
    if (since !== undefined) {
      totals.detections++;
      totals.detectionMs += at - since;
      return;
    }
    if (!hasFailed || areApart(this.components, node, member)) return;
    if (
      this.componentTrace.some(
        ({ until, components }) => at - until <= this.marginMs && areApart(components, node, member),
      )
    )
      return;
    if (++totals.falseFailures <= MAX_EXAMPLES)
      totals.examples.push({ at: roundToMicroseconds(at - totals.startedAt), ...this.namesOf(node, member) });
  }

  /** Starts or ends the outage of a pair after a change of the node's view or of the components. */
  private updateOutage(at: number, node: number, member: number): void {
    const { components, totals } = this;
    const outages = this.outagesOf(node);
    const since = outages.get(member);
    if (components[node] !== NOT_UP && areApart(components, node, member) && this.viewOf(node).has(member)) {
      if (since !== undefined) return;
      outages.set(member, at);
      this.outageCount++;
      this.onOutageCount?.(at, this.outageCount);
    } else if (since !== undefined) {
      outages.delete(member);
      this.outageCount--;
      this.onOutageCount?.(at, this.outageCount);
      if (at - since > (totals.longest?.ms ?? 0)) totals.longest = { ms: at - since, node, member };
    }
  }

  private updateComponents(at: number): void {
    this.changedAt = at;
    const [before, after] = [this.components, findComponents(this.engine, this.faults)];
    // The nodes of one group were in the same component before the change, and still are. Comparing groups instead of
    // nodes avoids visiting all pairs of nodes for every crash.
    const byChange = Map.groupBy(after.keys(), (node) => `${before[node]} ${after[node]}`);
    const groups = [...byChange.values()] as [number, ...number[]][];
    const changed = groups.filter(([first]) => before[first] !== after[first]);
    if (changed.length === 0) return;
    this.componentTrace = this.componentTrace.filter(({ until }) => at - until <= this.marginMs);
    this.componentTrace.push({ until: at, components: before });
    this.components = after;
    for (const nodes of changed)
      for (const others of groups) {
        const [a, b] = [nodes[0], others[0]];
        const isUnchanged = !areApart(before, a, b) && !areApart(after, a, b);
        if (!isUnchanged) this.updateOutages(at, nodes, others);
      }
  }

  private updateOutages(at: number, nodes: readonly number[], others: readonly number[]): void {
    for (const node of nodes)
      for (const other of others) {
        this.updateOutage(at, node, other);
        this.updateOutage(at, other, node);
      }
  }

  private countMissing(): number {
    const sizes = new Int32Array(this.components.length);
    for (const component of this.components) if (component !== NOT_UP) sizes[component]!++;
    return this.components.reduce((missing, component, node) => {
      if (component === NOT_UP) return missing;
      const listed = this.viewOf(node).size - this.outagesOf(node).size;
      return missing + Math.max(0, (sizes[component] as number) - 1 - listed);
    }, 0);
  }

  private viewOf(node: number): Set<number> {
    return (this.views[node] ??= new Set());
  }

  private outagesOf(node: number): Map<number, number> {
    return (this.outages[node] ??= new Map());
  }

  private namesOf(node: number, member: number): MemberPair {
    const { names } = this.engine;
    return { node: names[node] as string, member: names[member] as string };
  }
}

/** Reports whether both nodes existed and were not connected. */
function areApart(components: Components, a: number, b: number): boolean {
  return Math.max(a, b) < components.length && (components[a] === NOT_UP || components[a] !== components[b]);
}

/** Groups the nodes that are up into connected components. */
function findComponents(engine: Engine, faults: ActiveFaults): Components {
  const hasFailures = faults.list().some(({ fault }) => lossRateOf(fault) >= 1);
  const isCut = (from: number, to: number): boolean =>
    hasFailures && faults.affecting(from, to).some(({ fault }) => lossRateOf(fault) >= 1);
  const isUp = (node: number): boolean => engine.state(node) === 'up';
  // The members of a self-organizing cluster can reach any node. Trying only the unvisited nodes keeps the search linear.
  const unvisited = new Set([...engine.names.keys()].filter(isUp));
  const forEachNeighbor = (node: number, visit: (neighbor: number) => void): void => {
    unvisited.delete(node);
    for (const other of isSelfOrganizing(engine) ? unvisited : engine.neighbors(node)) {
      if (!unvisited.has(other) || isCut(node, other) || isCut(other, node)) continue;
      unvisited.delete(other);
      visit(other);
    }
  };
  return labelComponents(engine.names.length, forEachNeighbor, isUp);
}
