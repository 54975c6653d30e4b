// Records a run for reports and assertions: the actions on the network, the traffic, violations of delivery order, and
// the path of each rumor. A path consists of the time at which each node accepted the rumor, the neighbor that
// delivered it, and the hop count.

import type { Peer } from '../../core/protocol/context.js';
import { invalidRequest } from '../../core/protocol/errors.js';
import type { EventKind, NodeEvent } from '../../core/protocol/events.js';
import { OriginFormatter } from '../../text/origin.js';
import type { NetworkObserver, NodeStateChange } from '../engines/network-observer.js';
import { roundToMicroseconds } from '../scenario/links/link-rule.js';
import { CustomMetricCollector } from './custom-metrics.js';
import { TrafficLoad } from './link-history.js';

/** A timestamped, human-readable description of an action on the network. */
export interface RecordedAction {
  readonly at: number;
  readonly description: string;
}

/** Maximum number of actions to record. Churn in a large network produces more actions than anyone would read. */
const MAX_ACTIONS = 10_000;

/**
 * A network observer that collects the data for reports, assertions and charts in bounded memory. Times are in
 * milliseconds on the network's clock.
 */
export class Recorder implements NetworkObserver {
  readonly deliveryTable: DeliveryTable;
  readonly load: TrafficLoad;
  readonly customMetrics: CustomMetricCollector;
  readonly order = new OrderChecker();
  /** Number of times that a node accepted a rumor from another node. */
  deliveries = 0;
  /** Number of datagrams that delivered at least one new rumor. */
  usefulDatagrams = 0;
  /** Formats origins, with the epoch if the node has published messages in several runs. */
  readonly origins = new OriginFormatter();
  readonly actions: RecordedAction[] = [];
  /**
   * Time at which each node was added or last restarted. If a rumor was published before this time, its delivery
   * latency at the node is measured from this time instead.
   */
  private readonly startTimes: number[] = [];
  private last = { at: -1, node: NO_NODE, from: NO_NODE };

  /**
   * @param arrivals Set if the strategy delivers rumors in any order. Rumors then count as delivered on arrival instead
   *   of in ID order.
   * @param tracksFormerReplicas Whether to remember which rumors a node had before it lost its state.
   */
  constructor(
    nodes: number,
    customMetrics = new CustomMetricCollector(),
    private readonly arrivals?: { nodeOf(peer: Peer): number | undefined },
    private readonly tracksFormerReplicas = false,
  ) {
    this.customMetrics = customMetrics;
    this.deliveryTable = new DeliveryTable(nodes, this.origins);
    this.load = new TrafficLoad(nodes);
  }

  onPacket(_at: number, from: number, _to: number, kind: string, bytes: number, delay: number, rumors: number): void {
    this.load.add(from, kind, bytes, delay, rumors);
  }

  onAccepted(at: number, node: number, origin: string, id: number, from: number): void {
    this.order.accept(at, node, origin, id);
    if (this.countsArrivals && this.hasRumor(node, origin, id)) return;
    this.deliveryTable.accept(at, node, origin, id, from);
    if (from !== NO_NODE) this.countDelivery(at, node, from);
  }

  onSkipped(at: number, node: number, origin: string, firstId: number, lastId: number): void {
    this.order.skip(at, node, origin, firstId, lastId);
    this.deliveryTable.skip(at, node, origin, lastId);
  }

  get countsArrivals(): boolean {
    return this.arrivals !== undefined;
  }

  wants(kind: EventKind): boolean {
    return kind === 'rumor' && this.countsArrivals;
  }

  onEvent(at: number, node: number, event: NodeEvent): void {
    if (event.kind !== 'rumor' || !event.isNew || event.rumor.kind === 'routeRumor') return;
    const { origin, id } = event.rumor;
    const from = this.arrivals?.nodeOf(event.from);
    if (from === undefined || this.hasRumor(node, origin, id)) return;
    if (this.deliveryTable.accept(at, node, origin, id, from)) this.countDelivery(at, node, from);
  }

  /** Returns whether the node is recorded as having the rumor. */
  hasRumor(node: number, origin: string, id: number): boolean {
    return this.deliveryTable.find(origin, id)?.isStoredAt(node) === true;
  }

  private countDelivery(at: number, node: number, from: number): void {
    this.deliveries++;
    const { last } = this;
    if (last.at === at && last.node === node && last.from === from) return;
    this.last = { at, node, from };
    this.usefulDatagrams++;
  }

  onNodeChange(at: number, node: number, change: NodeStateChange): void {
    if (change === 'added' || change === 'restarted-without-state' || change === 'restarted')
      this.startTimes[node] = at;
    if (change !== 'restarted-without-state') return;
    this.deliveryTable.resetNode(node, this.tracksFormerReplicas ? at : undefined);
    this.order.resetNode(node);
  }

  /** Returns the time at which the node was added or last restarted, or 0 if the node has run since the start. */
  startedAt(node: number): number {
    return this.startTimes[node] ?? 0;
  }

  /**
   * Returns the delivery latency of a rumor at a node, or Infinity if the node is missing the rumor. The latency is
   * measured from the publication or from the node's start, whichever is later.
   */
  ageOf(rumor: RumorRecord, node: number): number {
    const start = Math.max(rumor.publishedAt, this.startedAt(node));
    return rumor.isStoredAt(node)
      ? roundToMicroseconds(Math.max(0, rumor.acceptedAt(node) - start))
      : Number.POSITIVE_INFINITY;
  }

  recordAction(at: number, description: string): void {
    if (this.actions.length < MAX_ACTIONS) this.actions.push({ at, description });
  }
}

/** Maximum number of (rumor, node) pairs to record. Each pair uses 24 bytes. */
const MAX_PAIRS = 16_000_000;

/**
 * Records when each node accepted each rumor, and from which neighbor. Coverage, hop counts and dissemination trees are
 * derived from this table. Rumors beyond the limit of `MAX_PAIRS` are not recorded.
 */
class DeliveryTable {
  readonly rumors: RumorRecord[] = [];
  /** Called after a node has accepted a rumor that it did not have. */
  onStored: ((at: number, rumor: RumorRecord, node: number) => void) | undefined;
  private readonly byOrigin = new Map<string, Map<number, RumorRecord>>();

  /** The gaps of each node and origin, in ascending order. */
  private readonly gaps = new Map<number, Map<string, { readonly lastId: number; readonly at: number }[]>>();

  /** @param nodes Initial number of nodes. The number grows as nodes join. */
  constructor(
    private nodes: number,
    private readonly origins: OriginFormatter,
  ) {}

  /** Records that a node accepted a rumor. Returns false if the table has no capacity left for the rumor. */
  accept(at: number, node: number, origin: string, id: number, from: number): boolean {
    this.nodes = Math.max(this.nodes, node + 1);
    const rumor = this.find(origin, id) ?? this.add(origin, id);
    if (rumor === undefined) return false;
    if (rumor.accept(node, roundToMicroseconds(Math.max(0, at)), from)) this.onStored?.(at, rumor, node);
    return true;
  }

  /** Records that a node has skipped the rumors of an origin that it was missing, up to `lastId`. */
  skip(at: number, node: number, origin: string, lastId: number): void {
    let byOrigin = this.gaps.get(node);
    if (byOrigin === undefined) this.gaps.set(node, (byOrigin = new Map()));
    if (byOrigin.get(origin)?.push({ lastId, at }) === undefined) byOrigin.set(origin, [{ lastId, at }]);
  }

  /** Returns the time at which a node skipped a rumor that it does not have, or undefined if it has not. */
  skippedAt({ origin, id }: RumorRecord, node: number): number | undefined {
    return this.gaps
      .get(node)
      ?.get(origin)
      ?.find(({ lastId }) => lastId >= id)?.at;
  }

  find(origin: string, id: number): RumorRecord | undefined {
    return this.byOrigin.get(origin)?.get(id);
  }

  /** Returns the record of a rumor. Throws INVALID_REQUEST if the rumor is unknown. */
  get(origin: string, id: number): RumorRecord {
    const rumor = this.find(origin, id);
    if (rumor === undefined)
      throw invalidRequest(`rumor ${id} from "${this.origins.format(origin)}" was not seen in this network`);
    return rumor;
  }

  /** Returns whether all of the given nodes have received or skipped the same set of rumors. */
  isEqualAt(nodes: readonly number[]): boolean {
    const isPast = (rumor: RumorRecord, node: number): boolean =>
      rumor.isStoredAt(node) || this.skippedAt(rumor, node) !== undefined;
    return this.rumors.every((rumor) =>
      nodes.every((node) => isPast(rumor, node) === isPast(rumor, nodes[0] as number)),
    );
  }

  /** The rumors whose publication was recorded. */
  get published(): RumorRecord[] {
    return this.rumors.filter(({ source }) => source !== NO_NODE);
  }

  /**
   * Clears the rumors of a node that lost its state. If `at` is set, the table remembers that the node had those rumors
   * until that time.
   */
  resetNode(node: number, at: number | undefined): void {
    this.gaps.delete(node);
    for (const rumor of this.rumors) rumor.resetNode(node, at);
  }

  private add(origin: string, id: number): RumorRecord | undefined {
    this.origins.add(origin);
    if ((this.rumors.length + 1) * this.nodes > MAX_PAIRS) return undefined;
    const rumor = new RumorRecord(origin, id, this.nodes);
    this.rumors.push(rumor);
    const ofOrigin = this.byOrigin.get(origin);
    if (ofOrigin === undefined) this.byOrigin.set(origin, new Map([[id, rumor]]));
    else ofOrigin.set(id, rumor);
    return rumor;
  }
}

/** Describes a rumor that a node accepted twice, or before an earlier rumor from the same origin. */
export interface OrderViolation {
  readonly at: number;
  readonly node: number;
  readonly origin: string;
  readonly id: number;
  readonly expected: number;
}

const MAX_EXAMPLES = 20;

/**
 * Checks that each node accepts each origin's rumors exactly once and in order, apart from the gaps that it reports.
 *
 * Route rumors use IDs but are not reported to this checker, so a skipped ID is a violation only if the ID belongs to a
 * rumor with a payload. That is decided at the end of the run, because reports from different processes can arrive out
 * of order.
 */
class OrderChecker {
  /**
   * Rumors that were accepted when a different ID was expected, keyed by expected ID, actual ID and origin. Each entry
   * stores the first occurrence and a count.
   */
  private readonly mismatches = new Map<string, { readonly first: OrderViolation; count: number }>();
  /**
   * For each origin, the IDs of all accepted rumors and the next ID that each node expects. Origins are the outer key
   * because a separate map for each node would cost 200 bytes per node.
   */
  private readonly origins = new Map<
    string,
    { readonly messageIds: Set<number>; readonly nextIds: Map<number, number> }
  >();

  accept(at: number, node: number, origin: string, id: number): void {
    this.skip(at, node, origin, id, id);
    this.origins.get(origin)?.messageIds.add(id);
  }

  /** Moves a node past the IDs from `id` through `lastId`, and checks that `id` was the expected ID. */
  skip(at: number, node: number, origin: string, id: number, lastId: number): void {
    let known = this.origins.get(origin);
    if (known === undefined) this.origins.set(origin, (known = { messageIds: new Set(), nextIds: new Map() }));
    const expected = known.nextIds.get(node) ?? 1;
    known.nextIds.set(node, lastId + 1);
    if (id === expected) return;
    const key = `${expected} ${id} ${origin}`;
    const mismatch = this.mismatches.get(key);
    if (mismatch === undefined) this.mismatches.set(key, { first: { at, node, origin, id, expected }, count: 1 });
    else mismatch.count++;
  }

  /** Resets the expected IDs of a node that lost its state. */
  resetNode(node: number): void {
    for (const { nextIds } of this.origins.values()) nextIds.delete(node);
  }

  /** Returns the number of order violations and the earliest examples. */
  report(): { readonly count: number; readonly examples: readonly OrderViolation[] } {
    const violations = [...this.mismatches.values()].filter(
      ({ first }) => first.id < first.expected || this.skipsMessage(first),
    );
    const examples = violations.map(({ first }) => first).sort((a, b) => a.at - b.at);
    return { count: violations.reduce((sum, { count }) => sum + count, 0), examples: examples.slice(0, MAX_EXAMPLES) };
  }

  private skipsMessage({ origin, expected, id }: OrderViolation): boolean {
    for (const messageId of this.origins.get(origin)?.messageIds ?? [])
      if (messageId >= expected && messageId < id) return true;
    return false;
  }
}

/**
 * Placeholder for the node that delivered a rumor when there is no such node. Used for the rumor's publisher and for
 * nodes that never received the rumor.
 */
export const NO_NODE = -1;
const NEVER = -1;

/** The delivery record of one rumor at all nodes. Times are in milliseconds. */
export class RumorRecord {
  /** Index of the node that published the rumor, or NO_NODE until the publication is reported. */
  source = NO_NODE;
  publishedAt = NEVER;
  /** Time at which each node accepted the rumor, or -1 if the node is missing the rumor. */
  private readonly acceptedTimes: number[];
  private readonly deliverers: number[];
  /**
   * Hop count at each node, which is kept even if the node loses its state. NaN if a node on the path has not reported
   * the rumor yet.
   */
  private readonly hopCounts: number[];
  /**
   * Nodes that had the rumor until they lost their state. This list grows with every restart, so it is filled only if
   * `tracksFormerReplicas` is set.
   */
  private readonly formerReplicas: { readonly node: number; readonly since: number; readonly until: number }[] = [];

  constructor(
    readonly origin: string,
    readonly id: number,
    nodes: number,
  ) {
    this.acceptedTimes = new Array<number>(nodes).fill(NEVER);
    this.deliverers = new Array<number>(nodes).fill(NO_NODE);
    this.hopCounts = new Array<number>(nodes).fill(Number.NaN);
  }

  /** Records that a node accepted the rumor. Does nothing and returns false if the node already has the rumor. */
  accept(node: number, at: number, from: number): boolean {
    if (this.isStoredAt(node)) return false;
    this.acceptedTimes[node] = at;
    this.deliverers[node] = from;
    // Use the sender's stored hop count, even if the sender has since lost its state. Following the chain of senders
    // instead could loop, because the sender may later get the rumor back from this node.
    //
    // On real sockets, this node's report can arrive before the sender reports that it received the rumor again by a
    // new path. The sender's old hop count is then used, and the result may be too low.
    this.hopCounts[node] = from === NO_NODE ? 0 : (this.hopCounts[from] ?? Number.NaN) + 1;
    if (from !== NO_NODE) return true;
    this.source = node;
    this.publishedAt = at;
    return true;
  }

  resetNode(node: number, at: number | undefined): void {
    if (at !== undefined && this.isStoredAt(node))
      this.formerReplicas.push({ node, since: this.acceptedAt(node), until: at });
    this.acceptedTimes[node] = NEVER;
  }

  isStoredAt(node: number): boolean {
    return (this.acceptedTimes[node] ?? NEVER) !== NEVER;
  }

  /**
   * Returns the time at which a node accepted the rumor, provided that it still had the rumor just before the time
   * `before`. Otherwise, returns Infinity. Copies that the node later lost in a restart count only if
   * `tracksFormerReplicas` is set.
   */
  storedSince(node: number, before: number): number {
    if (this.isStoredAt(node) && this.acceptedAt(node) < before) return this.acceptedAt(node);
    return (
      this.formerReplicas.find((each) => each.node === node && each.since < before && before <= each.until)?.since ??
      Number.POSITIVE_INFINITY
    );
  }

  /** Returns the time at which the node accepted the rumor, or -1 if the node is missing the rumor. */
  acceptedAt(node: number): number {
    return this.acceptedTimes[node] ?? NEVER;
  }

  /** Returns the node that delivered the rumor to `node`, or NO_NODE if `node` is the source. */
  deliveredBy(node: number): number {
    return this.deliverers[node] ?? NO_NODE;
  }

  /**
   * Returns the length of the delivery path to each node. The length is 0 if the node is missing the rumor, and NaN if
   * the path is unknown.
   */
  hops(): readonly number[] {
    return this.hopCounts.map((_, node) => (this.isStoredAt(node) ? this.countHops(node) : 0));
  }

  /**
   * Computes a hop count by tracing the rumor back from sender to sender. This is needed on real sockets, where a
   * node's report can arrive before the report of the node that sent it the rumor.
   */
  private countHops(node: number): number {
    // Stop after as many hops as there are nodes, because the path can contain a cycle. This happens if a node loses
    // its state and gets the rumor back from a node further down the path.
    for (let at = node, hops = 0; hops < this.acceptedTimes.length; at = this.deliveredBy(at), hops++) {
      const known = this.hopCounts[at] ?? Number.NaN;
      if (!Number.isNaN(known)) return hops + known;
    }
    return Number.NaN;
  }
}
