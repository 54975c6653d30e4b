// Counts the traffic that the nodes send, by packet kind and by sender. See "Traffic and cost" in
// docs/reference/figures.md.
//
// The kinds are those of a node's packet counters, with two exceptions that separate the cost of a broadcast from other
// traffic. Rumors without messages have the kind `route_rumor`, and fragments have the kind of the packet that they carry.

import { IP_UDP_HEADER_BYTES } from '../../core/protocol/limits.js';
import { decode } from '../../wire/codec.js';
import type { NodeStateChange, SentPacket } from '../engines/network-observer.js';
import { DROP } from '../scenario/links/link-rule.js';
import { datagramKind } from '../scenario/programs/courses/peerster.js';

/** The number and total size of the datagrams of one kind. The size excludes IP and UDP headers. */
export interface Traffic {
  readonly kind: string;
  readonly packets: number;
  readonly bytes: number;
}

type Tally = { -readonly [Field in keyof Traffic]: Traffic[Field] };

/** `datagram` and `json` are the only kinds of a custom protocol and of Maelstrom, which do nothing but broadcast. */
const STRATEGY_KINDS = new Set(['rumor', 'bundle', 'simple', 'tree', 'strategy_message', 'datagram', 'json']);

/** Returns whether this kind of traffic carries messages or the control packets of the dissemination strategy. */
export function isStrategyTraffic({ kind }: Traffic): boolean {
  return STRATEGY_KINDS.has(kind);
}

/** Returns whether encryption hides the real kind of this traffic, which happens only on real sockets. */
export function isEncryptedTraffic({ kind }: Traffic): boolean {
  return kind === 'encrypted';
}

/** Counts sent datagrams by packet kind and by sender. Times are in milliseconds on the network's clock. */
export class TrafficLoad {
  /** Number of copies of messages sent. */
  copies = 0;
  /** Number of datagrams lost on links. */
  lost = 0;
  /**
   * Totals by packet kind. There are only a few kinds and the common ones come first, so a linear search is faster than
   * a `Map`.
   */
  private readonly kinds: Tally[] = [];
  /** Number of datagrams sent, by node index. */
  private readonly packets: number[];
  private readonly bytes: number[];
  /** The fragments so far of the packet that is being sent on each directed link. */
  private readonly fragments = new Map<string, Tally & { readonly id: number }>();
  /** Total length of each node's finished outages, including the time before the node was added. */
  private readonly downtimes = new Map<number, number>();
  /** Start of the current outage of each node that is not running. */
  private readonly stopTimes = new Map<number, number>();

  constructor(
    nodes: number,
    private readonly startedAt: number,
  ) {
    this.packets = new Array<number>(nodes).fill(0);
    this.bytes = new Array<number>(nodes).fill(0);
  }

  /** Counts one sent datagram. See `NetworkObserver.onPacket` for the parameters. */
  add(from: number, to: number, kind: string, bytes: number, delay: number, messages: number, sent?: SentPacket): void {
    this.count(messages === 0 && (kind === 'rumor' || kind === 'bundle') ? 'route_rumor' : kind, 1, bytes);
    if (kind === 'fragment') this.attributeFragment(`${from} ${to}`, bytes, sent);
    this.packets[from] = (this.packets[from] ?? 0) + 1;
    this.bytes[from] = (this.bytes[from] ?? 0) + bytes + IP_UDP_HEADER_BYTES;
    if (delay === DROP) this.lost++;
    this.copies += messages;
  }

  /** Counts the loss of a datagram in flight, unless the datagram was sent before the recording started. */
  addCut(sentAt: number): void {
    if (sentAt >= this.startedAt) this.lost++;
  }

  onNodeChange(at: number, node: number, change: NodeStateChange): void {
    const stoppedAt = this.stopTimes.get(node);
    if (change === 'crashed' || change === 'paused' || change === 'removed') {
      this.stopTimes.set(node, stoppedAt ?? at);
      return;
    }
    this.downtimes.set(node, (this.downtimes.get(node) ?? 0) + at - (stoppedAt ?? this.startedAt));
    this.stopTimes.delete(node);
  }

  /** Returns the totals for each packet kind, sorted by descending packet count. */
  traffic(): Traffic[] {
    return this.kinds.flatMap((tally) => (tally.packets > 0 ? { ...tally } : [])).sort((a, b) => b.packets - a.packets);
  }

  /** Returns the number of datagrams that a node sent and their total size, including headers. */
  sentBy(node: number): { readonly packets: number; readonly bytes: number } {
    return { packets: this.packets[node] ?? 0, bytes: this.bytes[node] ?? 0 };
  }

  /**
   * Returns the bytes, including headers, that some running nodes sent per second for which they ran, or NaN if they
   * have not run for any time.
   */
  bytesPerSecond(upNodes: readonly number[], durationMs: number): number {
    const bytes = upNodes.reduce((sum, node) => sum + (this.bytes[node] ?? 0), 0);
    const runningMs = upNodes.reduce((sum, node) => sum + durationMs - (this.downtimes.get(node) ?? 0), 0);
    return runningMs > 0 ? Math.round((1_000 * bytes) / runningMs) : Number.NaN;
  }

  private count(kind: string, packets: number, bytes: number): void {
    let tally = this.kinds.find((each) => each.kind === kind);
    if (tally === undefined) this.kinds.push((tally = { kind, packets: 0, bytes: 0 }));
    tally.packets += packets;
    tally.bytes += bytes;
  }

  /**
   * Moves the fragments of a packet to that packet's kind once all of them have been sent. Only fragment 0 shows the
   * kind. A node sends the fragments of a packet back to back, but can start with any of them.
   */
  private attributeFragment(link: string, bytes: number, sent: SentPacket | undefined): void {
    const fragment = sent instanceof Uint8Array ? decode(sent, 'course') : sent;
    if (typeof fragment !== 'object' || fragment.kind !== 'fragment') return;
    let whole = this.fragments.get(link);
    if (whole?.id !== fragment.id)
      this.fragments.set(link, (whole = { id: fragment.id, kind: 'fragment', packets: 0, bytes: 0 }));
    if (fragment.index === 0) whole.kind = datagramKind(fragment.data);
    whole.bytes += bytes;
    if (++whole.packets < fragment.count) return;
    this.fragments.delete(link);
    this.count('fragment', -whole.packets, -whole.bytes);
    this.count(whole.kind, whole.packets, whole.bytes);
  }
}
