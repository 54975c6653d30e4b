import { fromDuration } from '../../../../clients/typescript/src/durations.js';
import type { GetRumorResponse, NetworkRumor } from '../../../gen/web/peerster/v1alpha/network_pb.js';
import type { NodeState, NodeTable } from './changes.js';

/** A time for which a node held a rumor, until it lost its memory. */
interface PastHolding {
  readonly arrival: number;
  readonly until: number;
}

/** A rumor and its arrival at each node. Times are ms of the network's time; NaN: never so far. */
export class RumorRecord {
  text = '';
  /** The node that published it. */
  source: number | undefined;
  publishedAt = Number.NaN;
  /** Whether all arrivals are known, also those from before the page was opened. */
  isComplete = false;
  /** Nodes that are up and hold it, as the server counted them last. */
  reportedHolders = 0;
  arrivals = new Float64Array(0);
  /** The node that delivered it; −1: none. */
  deliverers = new Int32Array(0);
  /** Lower bounds of the arrivals, once they were asked for. */
  earliest: Float64Array | undefined;
  /** Grows with each arrival and each loss. */
  revision = 0;
  /** By node, oldest first. */
  private readonly pastHoldings = new Map<number, PastHolding[]>();

  constructor(
    readonly origin: string,
    readonly id: number,
  ) {}

  get key(): string {
    return rumorKey(this.origin, this.id);
  }

  /** `from`: −1 at the node that publishes it. */
  arrive(node: number, at: number, from: number): void {
    this.reserve(node + 1);
    if (!Number.isNaN(this.arrivals[node])) return;
    this.arrivals[node] = at;
    this.deliverers[node] = from;
    this.revision++;
    if (from >= 0) return;
    this.source = node;
    this.publishedAt = at;
    this.isComplete = true;
  }

  /** A node lost its memory. */
  forget(node: number, at: number): void {
    const arrival = this.arrivals[node] ?? Number.NaN;
    if (Number.isNaN(arrival)) return;
    this.arrivals[node] = Number.NaN;
    this.revision++;
    this.pastHoldings.set(node, [...(this.pastHoldings.get(node) ?? []), { arrival, until: at }]);
  }

  /** When a node got it. A node that has lost it since may have got it twice: `at` says which arrival is meant, by default the last. */
  arrivalAt(node: number, at = Number.POSITIVE_INFINITY): number {
    const past =
      this.pastHoldings.size === 0 ? undefined : this.pastHoldings.get(node)?.find(({ until }) => at < until);
    return past?.arrival ?? this.arrivals[node] ?? Number.NaN;
  }

  /** Whether a node had it at a time; by default now. */
  isHeldBy(node: number, at = Number.POSITIVE_INFINITY): boolean {
    return this.arrivalAt(node, at) <= at;
  }

  /** How many of the nodes that are up hold it at a time; by default now. */
  countHolders(states: readonly NodeState[], at = Number.POSITIVE_INFINITY): number {
    if (!this.isComplete) return this.reportedHolders;
    return states.reduce((count, state, node) => (state === 'up' && this.isHeldBy(node, at) ? count + 1 : count), 0);
  }

  /** Makes room for so many nodes. */
  private reserve(nodes: number): void {
    if (nodes <= this.arrivals.length) return;
    const size = Math.max(nodes, Math.ceil(this.arrivals.length * 1.5), 16);
    const [arrivals, deliverers] = [new Float64Array(size).fill(Number.NaN), new Int32Array(size).fill(-1)];
    arrivals.set(this.arrivals);
    deliverers.set(this.deliverers);
    [this.arrivals, this.deliverers] = [arrivals, deliverers];
  }
}

export function rumorKey(origin: string, id: number): string {
  return `${origin}\n${id}`;
}

/** Rumors that are kept: the newest so many. */
export const MOST_RUMORS = 500;

/** The rumors of a network, in the order in which the page heard of them. Private messages are none. */
export class RumorRecords {
  /** Whether the server knows more of some rumors than the page. */
  hasUnread = false;
  /** The key of a rumor that is kept however old it is. */
  kept: string | undefined;
  private readonly byKey = new Map<string, RumorRecord>();
  private sorted: readonly RumorRecord[] | undefined;

  /** Newest first. */
  get newest(): readonly RumorRecord[] {
    this.sorted ??= [...this.byKey.values()].toSorted((a, b) => (b.publishedAt || 0) - (a.publishedAt || 0));
    return this.sorted;
  }

  find(key: string): RumorRecord | undefined {
    return this.byKey.get(key);
  }

  /** The last rumor published until a time. */
  newestAt(time: number): RumorRecord | undefined {
    return this.newest.find(({ publishedAt }) => publishedAt <= time);
  }

  /** A node got a rumor. `from`: −1 at the node that publishes it. */
  accept(rumor: Pick<RumorRecord, 'origin' | 'id'>, node: number, at: number, from: number): void {
    const record = from < 0 ? this.intern(rumor.origin, rumor.id) : this.find(rumorKey(rumor.origin, rumor.id));
    record?.arrive(node, at, from);
    if (from < 0) this.sorted = undefined;
    // One that is not known is older than those that are kept, or its publication was missed.
    if (record?.isComplete !== true) this.hasUnread = true;
  }

  /** Takes what the server says of a rumor. Where its arrivals are not known, its number of holders is all that there is. */
  setSummary({ origin, id, text, node, publishTime, replicaCount }: NetworkRumor, nodes: NodeTable): RumorRecord {
    const record = this.intern(origin, id);
    record.text = text || record.text;
    record.source = nodes.find(node);
    record.publishedAt = publishTime === undefined ? Number.NaN : fromDuration(publishTime);
    record.reportedHolders = replicaCount;
    this.sorted = undefined;
    return record;
  }

  /** Takes all arrivals of a rumor, with their lower bounds. */
  setArrivals({ rumor, arrivals }: GetRumorResponse, nodes: NodeTable): void {
    if (rumor === undefined) return;
    const record = this.setSummary(rumor, nodes);
    record.earliest = new Float64Array(nodes.size + arrivals.length).fill(Number.NaN);
    for (const { node: name, sender, time, earliestTime } of arrivals) {
      const node = nodes.intern(name);
      record.earliest[node] = earliestTime === undefined ? Number.NaN : fromDuration(earliestTime);
      if (time !== undefined) record.arrive(node, fromDuration(time), sender === '' ? -1 : nodes.intern(sender));
    }
    record.isComplete = true;
  }

  /** A node came or went: what the server counted is out of date. */
  onNodeChange(): void {
    this.hasUnread ||= this.newest.some(({ isComplete }) => !isComplete);
  }

  /** A node lost its memory. */
  forget(node: number, at: number): void {
    for (const record of this.byKey.values()) record.forget(node, at);
  }

  /** Events were missed: the server must be asked again how far each rumor has come. */
  onMissed(): void {
    for (const record of this.byKey.values()) record.isComplete = false;
  }

  /** The record of a rumor, which is new if need be. */
  private intern(origin: string, id: number): RumorRecord {
    const key = rumorKey(origin, id);
    const known = this.byKey.get(key);
    if (known !== undefined) return known;
    if (this.byKey.size >= MOST_RUMORS) this.evict();
    const record = new RumorRecord(origin, id);
    this.hasUnread = true;
    this.sorted = undefined;
    this.byKey.set(key, record);
    return record;
  }

  private evict(): void {
    for (const key of this.byKey.keys())
      if (key !== this.kept) {
        this.byKey.delete(key);
        return;
      }
  }
}
