// Records a run for reports and assertions: the actions on the network, the traffic, violations of delivery order, and
// two separate facts about each rumor and node (see docs/reference/figures.md):
//
// - The delivery: when the node first accepted the rumor, from which neighbor, and after how many hops. It is written
//   once, and no later event changes it. Latencies and costs derive from deliveries.
// - Possession: the periods in which the node had the rumor. A period ends only if the node restarts without the rumor.
//   The residue and the assertions derive from possession.

import { fingerprint } from '../../core/hashing/fingerprint.js';
import { type Content, contentKey } from '../../core/protocol/content.js';
import type { Peer } from '../../core/protocol/context.js';
import { hasEpoch } from '../../core/protocol/epoch.js';
import { invalidRequest } from '../../core/protocol/errors.js';
import type { EventKind, NodeEvent } from '../../core/protocol/events.js';
import { OriginFormatter } from '../../text/origin.js';
import type { NetworkObserver, NodeStateChange, SentPacket } from '../engines/network-observer.js';
import { roundToMicroseconds } from '../scenario/links/link-rule.js';
import { CustomMetricCollector } from './custom-metrics.js';
import { RecordLimit } from './record-limit.js';
import { TrafficLoad } from './traffic-load.js';

/** A timestamped, human-readable description of an action on the network. */
export interface RecordedAction {
  readonly at: number;
  readonly description: string;
}

/** Maximum number of actions to record. Churn in a large network produces more actions than anyone would read. */
const MAX_ACTIONS = 10_000;

/**
 * A network observer that collects the data for reports, assertions and charts. Times are in
 * milliseconds on the network's clock.
 */
export class Recorder implements NetworkObserver {
  readonly deliveryTable: DeliveryTable;
  load: TrafficLoad;
  /** During a warm-up in which clients can publish, the traffic that `endWarmUp` keeps. */
  private loadAfterWarmUp: TrafficLoad | undefined;
  readonly customMetrics: CustomMetricCollector;
  readonly order = new OrderChecker();
  /** Number of deliveries. A node that reloads a rumor or fetches it again does not add a delivery. */
  deliveries = 0;
  /** Whether a node has stopped, started or joined during the recording. */
  hasNodeChanges = false;
  /** Formats origins, with the epoch if the node has published messages in several epochs. */
  readonly origins = new OriginFormatter();
  readonly actions: RecordedAction[] = [];
  private omittedActionCount = 0;
  /** Time at which each node was added. The initial nodes have no entry. */
  private readonly joinTimes = new Map<number, number>();
  /** Time of each node's last restart. */
  private readonly restartTimes = new Map<number, number>();

  /**
   * @param arrivals Set if the strategy delivers rumors in any order. Rumors then count as delivered on arrival instead
   *   of in ID order.
   * @param startedAt Time at which the recording starts.
   */
  constructor(
    nodes: number,
    customMetrics = new CustomMetricCollector(),
    private readonly arrivals?: { nodeOf(peer: Peer): number | undefined },
    startedAt = 0,
  ) {
    this.customMetrics = customMetrics;
    this.deliveryTable = new DeliveryTable(nodes, this.origins);
    this.load = new TrafficLoad(nodes, startedAt);
  }

  onPacket(
    _at: number,
    from: number,
    to: number,
    kind: string,
    bytes: number,
    delay: number,
    messages: number,
    sent?: SentPacket,
  ): void {
    this.load.add(from, to, kind, bytes, delay, messages, sent);
    if (messages > 0) this.loadAfterWarmUp?.add(from, to, kind, bytes, delay, messages, sent);
  }

  /** Prepares for a call of `endWarmUp` at the time `endsAt`. */
  beginWarmUp(endsAt: number): void {
    this.loadAfterWarmUp = new TrafficLoad(this.deliveryTable.nodeCount, endsAt);
  }

  /**
   * Discards the actions and the traffic so far, but keeps the messages, which the assertions must judge. The packets
   * that carried those messages are also kept, because the cost per delivery would otherwise be too low.
   */
  endWarmUp(): void {
    this.load = this.loadAfterWarmUp ?? this.load;
    this.loadAfterWarmUp = undefined;
    this.actions.length = this.omittedActionCount = 0;
  }

  onPacketCut(sentAt: number): void {
    this.load.addCut(sentAt);
  }

  onAccepted(at: number, node: number, origin: string, id: number, from: number, content?: Content): void {
    // Nodes on real sockets also report simple messages, which cannot be distinguished because they all have ID 0.
    if (id === 0) return;
    this.order.accept(at, node, origin, id);
    // A message that first appears after its publisher's restart was not acknowledged before the crash, so its time
    // starts at the restart.
    const isNew = from === NO_NODE && this.deliveryTable.find(origin, id) === undefined;
    const acceptedAt = isNew ? Math.max(at, this.restartTimes.get(node) ?? at) : at;
    if (from === NO_NODE && content !== undefined && !hasEpoch(origin))
      this.deliveryTable.checkReuse(node, origin, id, fingerprint(contentKey(content)));
    if (this.deliveryTable.accept(acceptedAt, node, origin, id, from)) this.deliveries++;
  }

  onSkipped(at: number, node: number, origin: string, firstId: number, lastId: number, isDeleted = false): void {
    this.order.skip(at, node, origin, firstId, lastId);
    this.deliveryTable.skip(at, node, origin, lastId);
    if (isDeleted) this.deliveryTable.keepDeleted(at, node, origin, lastId);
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
    if (from === undefined) return;
    if (this.deliveryTable.accept(at, node, origin, id, from)) this.deliveries++;
  }

  /** Returns whether the node is recorded as having the rumor. */
  hasRumor(node: number, origin: string, id: number): boolean {
    return this.deliveryTable.find(origin, id)?.isStoredAt(node) === true;
  }

  onNodeChange(at: number, node: number, change: NodeStateChange): void {
    this.load.onNodeChange(at, node, change);
    this.hasNodeChanges = true;
    if (change === 'added') this.joinTimes.set(node, at);
    if (change !== 'restarted' && change !== 'restarted-without-state') return;
    this.restartTimes.set(node, at);
    if (change === 'restarted') return;
    this.deliveryTable.resetNode(node, at);
    this.order.resetNode(node);
  }

  /** Returns the time at which the node was added, or 0 if the node has existed since the start. */
  joinedAt(node: number): number {
    return this.joinTimes.get(node) ?? 0;
  }

  /** Returns the time of the node's last restart, or else `joinedAt`. */
  startedAt(node: number): number {
    return this.restartTimes.get(node) ?? this.joinedAt(node);
  }

  /**
   * Returns the time to the delivery of a rumor from its publication or from the node's join, whichever is later.
   * Returns Infinity if the rumor was never delivered to the node, and undefined if the node is the publisher.
   */
  latencyOf(rumor: RumorRecord, node: number): number | undefined {
    if (node === rumor.source) return undefined;
    const at = rumor.firstAcceptedAt(node);
    if (at === Infinity) return Infinity;
    return roundToMicroseconds(Math.max(0, at - Math.max(rumor.publishedAt, this.joinedAt(node))));
  }

  /** Records an action. Beyond `MAX_ACTIONS`, one last entry counts the actions and has the time of the latest. */
  recordAction(at: number, description: string): void {
    if (this.actions.length < MAX_ACTIONS) this.actions.push({ at, description });
    else this.actions[MAX_ACTIONS] = { at, description: `and ${++this.omittedActionCount} more` };
  }
}

/** The gaps that one node has reported, by origin and in ascending order. */
type Gaps = Map<string, { readonly lastId: number; readonly at: number }[]>;
const NO_GAPS: Gaps = new Map();

/** The records of all rumors of a run, and the gaps that the nodes have reported. */
class DeliveryTable {
  readonly rumors: RumorRecord[] = [];
  /**
   * Describes the memory limit once the table has exceeded it. The table then ignores new rumors, so the run is not
   * evidence for any assertion.
   */
  overflow: string | undefined;
  private readonly limit = new RecordLimit();
  /** The sum of `RumorRecord.copyCount` at the time of the last restart without memory. */
  private copyCount = 0;
  /** Called after a node has accepted, reloaded or fetched again a rumor that it did not have. */
  onStored: ((at: number, rumor: RumorRecord, node: number, isDelivery: boolean) => void) | undefined;
  private readonly byOrigin = new Map<string, Map<number, RumorRecord>>();

  private readonly gaps = new Map<number, Gaps>();
  /** The gaps that each node had until it restarted without its memory, in chronological order. */
  private readonly formerGaps = new Map<number, { readonly gaps: Gaps; readonly until: number }[]>();

  /** @param nodes Initial number of nodes. The number grows as nodes join. */
  constructor(
    private nodes: number,
    private readonly origins: OriginFormatter,
  ) {}

  /** Records that a node accepted a rumor. Returns whether that was a delivery. */
  accept(at: number, node: number, origin: string, id: number, from: number): boolean {
    this.nodes = Math.max(this.nodes, node + 1);
    const rumor = this.find(origin, id) ?? this.add(origin, id);
    if (rumor === undefined) return false;
    const isFirst = rumor.firstAcceptedAt(node) === Infinity;
    if (!rumor.accept(node, roundToMicroseconds(Math.max(0, at)), from)) return false;
    const isDelivery = isFirst && node !== rumor.source;
    this.onStored?.(at, rumor, node, isDelivery);
    return isDelivery;
  }

  /**
   * Starts a new record if a publisher without an epoch has reused the ID of a rumor that no node has anymore.
   * Otherwise, the new rumor would hide the loss. `ReusedIdDetector` covers the rumors that a node still has.
   *
   * @param hash Hash of the payload that the node has published or reloaded.
   */
  checkReuse(node: number, origin: string, id: number, hash: number): void {
    const known = this.find(origin, id);
    const isReused = known?.source === node && (known.hash ?? hash) !== hash && known.isLost;
    const rumor = known === undefined || isReused ? this.add(origin, id) : known;
    if (rumor !== undefined) rumor.hash ??= hash;
  }

  /** Records that a node has skipped the rumors of an origin that it was missing, up to `lastId`. */
  skip(at: number, node: number, origin: string, lastId: number): void {
    let byOrigin = this.gaps.get(node);
    if (byOrigin === undefined) this.gaps.set(node, (byOrigin = new Map()));
    if (byOrigin.get(origin)?.push({ lastId, at }) === undefined) byOrigin.set(origin, [{ lastId, at }]);
  }

  /**
   * Continues a node's possession of the rumors up to `lastId` that it had until its restart at the time `at`. The node
   * does not report these rumors again, because its retention has deleted them.
   */
  keepDeleted(at: number, node: number, origin: string, lastId: number): void {
    for (const rumor of this.byOrigin.get(origin)?.values() ?? [])
      if (rumor.id <= lastId && rumor.lostAt(node) === roundToMicroseconds(at))
        this.accept(at, node, origin, rumor.id, NO_NODE);
  }

  /**
   * Returns the time at which a node skipped a rumor, or undefined if it has not. A restart without memory ends the
   * node's gaps, so `at` selects the gaps that the node had then, or reported before its next restart.
   */
  skippedAt({ origin, id }: RumorRecord, node: number, at = Infinity): number | undefined {
    const gaps = this.formerGaps.get(node)?.find(({ until }) => until > at)?.gaps ?? this.gaps.get(node);
    return gaps?.get(origin)?.find(({ lastId }) => lastId >= id)?.at;
  }

  find(origin: string, id: number): RumorRecord | undefined {
    return this.byOrigin.get(origin)?.get(id);
  }

  /** Returns the record of a rumor. Throws INVALID_REQUEST if the rumor is unknown. */
  get(origin: string, id: number): RumorRecord {
    const rumor = this.find(origin, id);
    if (rumor !== undefined) return rumor;
    const reason = this.overflow === undefined ? 'seen in this network' : `recorded, because ${this.overflow}`;
    throw invalidRequest(`rumor ${id} from "${this.origins.format(origin)}" was not ${reason}`);
  }

  /** Returns whether all of the given nodes have received or skipped the same set of rumors. */
  isEqualAt(nodes: readonly number[]): boolean {
    const isPast = (rumor: RumorRecord, node: number): boolean =>
      rumor.isStoredAt(node) || this.skippedAt(rumor, node) !== undefined;
    return this.rumors.every((rumor) =>
      nodes.every((node) => isPast(rumor, node) === isPast(rumor, nodes[0] as number)),
    );
  }

  /** Number of nodes that the table covers. */
  get nodeCount(): number {
    return this.nodes;
  }

  /** The rumors whose publication was recorded. */
  get published(): RumorRecord[] {
    return this.rumors.filter(({ source }) => source !== NO_NODE);
  }

  /** Records that a node has restarted without its memory. The node then reports the rumors on its disk again. */
  resetNode(node: number, at: number): void {
    const former = { gaps: this.gaps.get(node) ?? NO_GAPS, until: at };
    if (this.formerGaps.get(node)?.push(former) === undefined) this.formerGaps.set(node, [former]);
    this.gaps.delete(node);
    for (const rumor of this.rumors) rumor.lose(node, roundToMicroseconds(at));
    this.copyCount = this.rumors.reduce((sum, rumor) => sum + rumor.copyCount, 0);
    this.checkLimit(this.rumors.length);
  }

  private checkLimit(rumors: number): void {
    this.overflow ??= this.limit.describeExcess(rumors, this.nodes, this.copyCount);
  }

  private add(origin: string, id: number): RumorRecord | undefined {
    this.origins.add(origin);
    this.checkLimit(this.rumors.length + 1);
    if (this.overflow !== undefined) return undefined;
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

/** A period in which a node had a rumor, in milliseconds. `until` is Infinity if the node still has the rumor. */
export interface Possession {
  readonly since: number;
  readonly until: number;
}

/**
 * The successive copies of one rumor at the nodes that have restarted without their memory. A copy is an index into
 * parallel arrays, because an object per copy would take three times the space, and churn produces millions of copies.
 */
class CopyTrace {
  /** The latest copy at each node. */
  private readonly latest = new Map<number, number>();
  /** The fields of `Possession` for each copy. */
  private readonly since: number[] = [];
  private readonly until: number[] = [];
  /** Number of links that each copy has crossed, or NaN if it is unknown. */
  private readonly hops: number[] = [];
  /** For each copy, the copy that the node had lost before. */
  private readonly earlier: (number | undefined)[] = [];

  add(node: number, since: number, until: number, hops: number): void {
    this.earlier.push(this.latest.get(node));
    this.latest.set(node, this.since.length);
    this.since.push(since);
    this.until.push(until);
    this.hops.push(hops);
  }

  /** Returns a field of the latest copy at a node, or undefined if the node has no copy in this trace. */
  get(node: number, field: 'since' | 'until' | 'hops'): number | undefined {
    const copy = this.latest.get(node);
    return copy === undefined ? undefined : this[field][copy];
  }

  /** Sets the end of the latest copy at a node. Returns false if the node has no copy in this trace. */
  setUntil(node: number, until: number): boolean {
    const copy = this.latest.get(node);
    if (copy !== undefined) this.until[copy] = until;
    return copy !== undefined;
  }

  /** Returns the periods of a node's copies in chronological order. */
  list(node: number): Possession[] {
    const periods: Possession[] = [];
    for (let copy = this.latest.get(node); copy !== undefined; copy = this.earlier[copy])
      periods.push({ since: this.since[copy] as number, until: this.until[copy] as number });
    return periods.reverse();
  }

  get size(): number {
    return this.since.length;
  }
}

/** The deliveries and the possession of one rumor at all nodes. Times are in milliseconds. */
export class RumorRecord {
  /** Index of the node that published the rumor, or NO_NODE until the publication is reported. */
  source = NO_NODE;
  publishedAt = NEVER;
  /** Hash of the payload. It is recorded only if the origin has no epoch, and can therefore reuse the ID. */
  hash: number | undefined = undefined;
  /** The first acceptance at each node. These three arrays are written once per node. */
  private readonly firstTimes: number[];
  private readonly senders: number[];
  /** NaN if a node on the path had not reported the rumor yet. */
  private readonly hopCounts: number[];
  /** A node without an entry has had the rumor since its first acceptance, if there was one. */
  private copies: CopyTrace | undefined = undefined;

  constructor(
    readonly origin: string,
    readonly id: number,
    nodes: number,
  ) {
    this.firstTimes = new Array<number>(nodes).fill(Infinity);
    this.senders = new Array<number>(nodes).fill(NO_NODE);
    this.hopCounts = new Array<number>(nodes).fill(Number.NaN);
  }

  /** Records that a node accepted the rumor. Does nothing and returns false if the node already has the rumor. */
  accept(node: number, at: number, from: number): boolean {
    if (this.isStoredAt(node)) return false;
    if (this.firstAcceptedAt(node) === Infinity) this.acceptFirst(node, at, from);
    // A restarted node reports a rumor from its disk with the original time, which precedes the restart. The node never
    // lost that copy, so reopen the period in which it had the rumor instead of adding a new period.
    else if (at <= this.lostAt(node)) this.copies?.setUntil(node, Infinity);
    else this.copies?.add(node, at, Infinity, this.hopsVia(from));
    return true;
  }

  private acceptFirst(node: number, at: number, from: number): void {
    // The publisher has no `from`, but on real sockets neither has a node that received the rumor from an unknown
    // address. Only the first node without `from` therefore counts as the source.
    if (from === NO_NODE && this.source === NO_NODE) [this.source, this.publishedAt] = [node, at];
    this.firstTimes[node] = at;
    this.senders[node] = from;
    this.hopCounts[node] = node === this.source ? 0 : this.hopsVia(from);
  }

  /**
   * Returns the hop count of a copy that `sender` has sent. On real sockets, the receiver's report can arrive before
   * the sender reports that it has fetched the rumor again. The hop count of the sender's earlier copy is then used.
   */
  private hopsVia(sender: number): number {
    return (this.copies?.get(sender, 'hops') ?? this.hopCounts[sender] ?? Number.NaN) + 1;
  }

  /** Ends a node's possession of the rumor, if the node has it. */
  lose(node: number, at: number): void {
    if (!this.isStoredAt(node)) return;
    const copies = (this.copies ??= new CopyTrace());
    if (!copies.setUntil(node, at)) copies.add(node, this.firstAcceptedAt(node), at, this.hopCounts[node] as number);
  }

  /** Number of entries in the trace of copies. */
  get copyCount(): number {
    return this.copies?.size ?? 0;
  }

  /** Returns the time of the delivery to a node, the publication time for the source, or Infinity if there is none. */
  firstAcceptedAt(node: number): number {
    return this.firstTimes[node] ?? Infinity;
  }

  /** Returns the sender of the delivery to a node. The result is negative if there is none, or if it is unknown. */
  deliveredBy(node: number): number {
    return this.senders[node] ?? NO_NODE;
  }

  /** Returns the hop count of the delivery to each node. It is 0 if there is no delivery, and NaN if it is unknown. */
  hops(): readonly number[] {
    return Array.from(this.hopCounts, (_, node) => (this.firstAcceptedAt(node) < Infinity ? this.countHops(node) : 0));
  }

  /**
   * Computes a hop count by tracing the rumor back from sender to sender. This is needed on real sockets, where a
   * node's report can arrive before the report of the node that sent it the rumor.
   */
  private countHops(node: number): number {
    // Limit the hops, because the chain can form a cycle. A node that is killed before it reports its first copy can
    // later receive the rumor back from a node to which it had forwarded the rumor.
    for (let at = node, hops = 0; at >= 0 && hops < this.senders.length; at = this.deliveredBy(at), hops++) {
      const known = this.hopCounts[at] ?? Number.NaN;
      if (!Number.isNaN(known)) return hops + known;
    }
    return Number.NaN;
  }

  /** Returns whether the node has the rumor now. */
  isStoredAt(node: number): boolean {
    return this.firstAcceptedAt(node) < Infinity && this.lostAt(node) === Infinity;
  }

  /** Returns whether the node had lost the rumor in a restart, and had not recovered it, just before the time `at`. */
  wasLostAt(node: number, at: number): boolean {
    return this.firstAcceptedAt(node) < at && this.storedSince(node, at) === Infinity;
  }

  /** Whether no node has the rumor now. */
  get isLost(): boolean {
    return !this.firstTimes.some((_, node) => this.isStoredAt(node));
  }

  /** Returns the time of the restart at which the node lost its latest copy, or Infinity if there is no such restart. */
  lostAt(node: number): number {
    return this.copies?.get(node, 'until') ?? Infinity;
  }

  /**
   * Returns the periods in which the node had the rumor, in chronological order. A period ends when the node restarts
   * without the rumor, so it continues while the node is down, and across a restart from disk.
   */
  possessions(node: number): Possession[] {
    const periods = this.copies?.list(node) ?? [];
    if (periods.length === 0 && this.isStoredAt(node)) return [{ since: this.firstAcceptedAt(node), until: Infinity }];
    return periods;
  }

  /**
   * Returns the start of the period in which the node had the rumor just before the time `before`, or Infinity if there
   * is no such period. The default is the current period.
   */
  storedSince(node: number, before = Infinity): number {
    return this.possessions(node).find(({ since, until }) => since < before && before <= until)?.since ?? Infinity;
  }
}
