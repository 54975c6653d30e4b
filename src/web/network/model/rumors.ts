// Tracks the rumors of a network and when each rumor arrived at each node. The data comes from events. For rumors whose
// events the UI did not see, the data comes from ListRumors and GetRumor.

import { fromDuration } from '../../../../clients/typescript/src/durations.js';
import type { GetRumorResponse, NetworkRumor } from '../../../gen/web/peerster/v1alpha/network_pb.js';
import { OriginFormatter, originOf } from '../../../text/origin.js';
import { formatPayload } from '../../../text/payload.js';
import type { NodeLifecycleState, NodeTable } from './changes.js';

/** An interval during which a node had a rumor, ending when the node lost its state. */
interface PastInterval {
  readonly arrival: number;
  readonly sender: number;
  readonly until: number;
}

/**
 * A rumor and its arrival time at each node. Times are in milliseconds of network time, and NaN means that the rumor
 * has not arrived.
 */
export class TrackedRumor {
  text = '';
  /** Index of the node that published the rumor. */
  source: number | undefined;
  publishedAt = Number.NaN;
  /** Position of the publication in the network's event log, or 0 if that event was not received. */
  offset = 0;
  /** Whether all arrivals are known, including those from before the UI connected. */
  isComplete = false;
  /** Number of running nodes that have the rumor, as last reported by the server. */
  reportedReplicas = 0;
  arrivals = new Float64Array(0);
  /** For each node, the index of the neighbor that delivered the rumor, or -1 if there is none. */
  private senders = new Int32Array(0);
  /**
   * Lower bound on the arrival time at each node. Infinity for an unreachable node, and NaN for a node that the server
   * did not list. Undefined until fetched from the server.
   */
  earliest: Float64Array | undefined;
  /** Incremented whenever a node receives or loses the rumor. */
  revision = 0;
  /** For each node, the earlier periods during which it had the rumor before losing its state, oldest first. */
  private readonly pastIntervals = new Map<number, PastInterval[]>();

  constructor(
    readonly origin: string,
    readonly id: number,
    private readonly origins = new OriginFormatter(),
  ) {}

  get key(): string {
    return rumorKey(this.origin, this.id);
  }

  /** The message ID as the terminal displays it, for example `n1:3`. */
  get label(): string {
    return this.origins.label(this.origin, this.id);
  }

  /** Whether a node has received the rumor before its lower bound, over a link that is newer than `earliest`. */
  get hasBeatenBound(): boolean {
    return this.earliest?.some((bound, node) => this.firstArrival(node) < bound) === true;
  }

  /** Records that a node received the rumor. `from` is the sender, or -1 if the node published the rumor. */
  recordArrival(node: number, at: number, from: number): void {
    this.reserve(node + 1);
    if (!Number.isNaN(this.arrivals[node])) return;
    this.arrivals[node] = at;
    this.senders[node] = from;
    this.revision++;
    // A node that reloads a rumor from its disk reports no sender either.
    if (from >= 0 || this.pastIntervals.has(node) || at > this.publishedAt) return;
    this.source = node;
    this.publishedAt = at;
    this.isComplete = true;
  }

  /** Records that a node no longer has the rumor because it lost its state in a restart. */
  recordStateLoss(node: number, at: number): void {
    const arrival = this.arrivals[node] ?? Number.NaN;
    if (Number.isNaN(arrival)) return;
    this.arrivals[node] = Number.NaN;
    this.revision++;
    const interval = { arrival, sender: this.senders[node] as number, until: at };
    this.pastIntervals.set(node, [...(this.pastIntervals.get(node) ?? []), interval]);
  }

  /**
   * Returns the time at which a node received the rumor, or NaN if it has not. A node that lost its state may have
   * received the rumor more than once. In that case, `at` selects the arrival that was current at that time, and
   * defaults to the latest arrival.
   */
  arrivalAt(node: number, at = Number.POSITIVE_INFINITY): number {
    return this.pastIntervalAt(node, at)?.arrival ?? this.arrivals[node] ?? Number.NaN;
  }

  /** Returns the neighbor that caused the arrival that `arrivalAt` selects, or -1 if there is none. */
  senderAt(node: number, at: number): number {
    return this.pastIntervalAt(node, at)?.sender ?? this.senders[node] ?? -1;
  }

  /** Returns the time at which a node first received the rumor, which is the delivery time in reports. */
  firstArrival(node: number): number {
    return this.arrivalAt(node, Number.NEGATIVE_INFINITY);
  }

  private pastIntervalAt(node: number, at: number): PastInterval | undefined {
    return this.pastIntervals.size === 0 ? undefined : this.pastIntervals.get(node)?.find(({ until }) => at < until);
  }

  /** Reports whether a node had the rumor at the given time, which defaults to the present. */
  isStoredAt(node: number, at = Number.POSITIVE_INFINITY): boolean {
    return this.arrivalAt(node, at) <= at;
  }

  /**
   * Counts the running nodes that had the rumor at the given time, which defaults to the present. Returns the server's
   * latest count if the arrivals are incomplete.
   */
  countReplicas(states: readonly NodeLifecycleState[], at = Number.POSITIVE_INFINITY): number {
    if (!this.isComplete) return this.reportedReplicas;
    return states.reduce((count, state, node) => (state === 'up' && this.isStoredAt(node, at) ? count + 1 : count), 0);
  }

  /** Grows the per-node arrays to fit at least the given number of nodes. */
  private reserve(nodes: number): void {
    if (nodes <= this.arrivals.length) return;
    const size = Math.max(nodes, Math.ceil(this.arrivals.length * 1.5), 16);
    const [arrivals, deliverers] = [new Float64Array(size).fill(Number.NaN), new Int32Array(size).fill(-1)];
    arrivals.set(this.arrivals);
    deliverers.set(this.senders);
    [this.arrivals, this.senders] = [arrivals, deliverers];
  }
}

export function rumorKey(origin: string, id: number): string {
  return `${origin}\n${id}`;
}

/** Maximum number of rumors to retain. */
export const MAX_RETAINED_RUMORS = 500;

/** The most recent rumors of a network. Private messages are not included. */
export class RumorTracker {
  /** Whether the server has rumor details that have not been fetched yet. */
  needsFetch = false;
  /** Key of a rumor that is exempt from eviction because the user has selected it. */
  pinnedKey: string | undefined;
  private readonly byKey = new Map<string, TrackedRumor>();
  private readonly origins = new OriginFormatter();
  private sorted: readonly TrackedRumor[] | undefined;

  /** All retained rumors, sorted by publication time with the newest first. */
  get newest(): readonly TrackedRumor[] {
    // Rumors that were published while the clock was stopped have the same time. If their events are unknown, reversing
    // the insertion order puts the newest of them in front, because the sort is stable.
    this.sorted ??= [...this.byKey.values()]
      .reverse()
      .sort((a, b) => (b.publishedAt || 0) - (a.publishedAt || 0) || b.offset - a.offset);
    return this.sorted;
  }

  find(key: string): TrackedRumor | undefined {
    return this.byKey.get(key);
  }

  /** Returns the newest rumor that was published at or before the given time. */
  newestAt(time: number): TrackedRumor | undefined {
    return this.newest.find(({ publishedAt }) => publishedAt <= time);
  }

  /** Records that a node accepted a rumor. `from` is the sender, or -1 if the node published the rumor. */
  accept(rumor: Pick<TrackedRumor, 'origin' | 'id'>, node: number, at: number, from: number, offset = 0): void {
    const record = from < 0 ? this.intern(rumor.origin, rumor.id) : this.find(rumorKey(rumor.origin, rumor.id));
    record?.recordArrival(node, at, from);
    if (from < 0 && record?.publishedAt === at) {
      record.offset ||= offset;
      this.sorted = undefined;
    }
    // If the rumor is unknown or incomplete, it was evicted or its publication event was missed. Fetch its details
    // again.
    if (record?.isComplete !== true) this.needsFetch = true;
  }

  /** Stores the server's summary of a rumor. The summary includes a replica count but no arrival times. */
  setSummary(
    { origin, epoch, id, text, data, node, publishTime, replicaCount }: NetworkRumor,
    nodes: NodeTable,
  ): TrackedRumor {
    const record = this.intern(originOf({ origin, epoch }), id);
    // A later response may quote another node's copy, which a faulty link can have altered.
    record.text ||= formatPayload(data ?? text);
    record.source = nodes.find(node);
    record.publishedAt = publishTime === undefined ? Number.NaN : fromDuration(publishTime);
    record.reportedReplicas = replicaCount;
    this.sorted = undefined;
    return record;
  }

  /** Stores a rumor's complete arrival times and their lower bounds. */
  setArrivals({ rumor, arrivals }: GetRumorResponse, nodes: NodeTable): void {
    if (rumor === undefined) return;
    const record = this.setSummary(rumor, nodes);
    const wasComplete = record.isComplete;
    record.earliest = new Float64Array(nodes.size + arrivals.length).fill(Number.NaN);
    for (const { node: name, sender, time, earliestTime } of arrivals) {
      const node = nodes.intern(name);
      record.earliest[node] = earliestTime === undefined ? Number.POSITIVE_INFINITY : fromDuration(earliestTime);
      // The response has only first arrivals, and may predate a loss of state. The events describe both correctly.
      if (time !== undefined && !wasComplete)
        record.recordArrival(node, fromDuration(time), sender === '' ? -1 : nodes.intern(sender));
    }
    record.isComplete = true;
  }

  /** Handles a node state change, which invalidates the replica counts reported by the server. */
  onNodeChange(): void {
    this.needsFetch ||= this.newest.some(({ isComplete }) => !isComplete);
  }

  /** Records that a node no longer has any rumors because it lost its state in a restart. */
  recordStateLoss(node: number, at: number): void {
    for (const record of this.byKey.values()) record.recordStateLoss(node, at);
  }

  /** Marks all arrival data as incomplete after events were missed. */
  onMissed(): void {
    for (const record of this.byKey.values()) record.isComplete = false;
  }

  /** Returns the `TrackedRumor` with the given origin and ID, creating it if necessary. */
  private intern(origin: string, id: number): TrackedRumor {
    const key = rumorKey(origin, id);
    const known = this.byKey.get(key);
    if (known !== undefined) return known;
    if (this.byKey.size >= MAX_RETAINED_RUMORS) this.evict();
    this.origins.add(origin);
    const record = new TrackedRumor(origin, id, this.origins);
    this.needsFetch = true;
    this.sorted = undefined;
    this.byKey.set(key, record);
    return record;
  }

  /** Evicts by publication time, because older rumors can be fetched after the events of newer rumors. */
  private evict(): void {
    const pinned = this.byKey.get(this.pinnedKey ?? '');
    let oldest: TrackedRumor | undefined;
    for (const rumor of this.byKey.values())
      if (rumor !== pinned && (oldest === undefined || rumor.publishedAt < oldest.publishedAt)) oldest = rumor;
    if (oldest !== undefined) this.byKey.delete(oldest.key);
  }
}
