// Counts the traffic that the nodes send, by packet kind and by sender.

import { IP_UDP_HEADER_BYTES } from '../../core/protocol/limits.js';
import type { CounterLabel } from '../../wire/packet-counters.js';
import { DROP } from '../scenario/links/link-rule.js';

/** The number and total size of the datagrams of one kind. The size excludes IP and UDP headers. */
export interface Traffic {
  readonly kind: string;
  readonly packets: number;
  readonly bytes: number;
}

const NON_STRATEGY_KINDS: ReadonlySet<string> = new Set<CounterLabel>([
  'status',
  'private',
  'data_request',
  'data_reply',
  'search_request',
  'search_reply',
  'members',
  'route_request',
  'route_reply',
  'route_ack',
  'flood_status',
  'handshake',
  'keepalive',
  'path_probe',
  'encryption',
]);

/**
 * Returns whether this kind of traffic counts toward the cost of the dissemination strategy. Status packets, private
 * messages, and file and search packets do not count, because nodes send them regardless of the strategy.
 */
export function isStrategyTraffic({ kind }: Traffic): boolean {
  return !NON_STRATEGY_KINDS.has(kind);
}

/** Counts sent datagrams by packet kind and by sender. */
export class TrafficLoad {
  /** Number of rumors sent, counting every transmission. */
  rumors = 0;
  /** Number of datagrams that contained rumors and were not lost. */
  payloadsArrived = 0;
  /** Number of datagrams lost on links. */
  lost = 0;
  /**
   * Totals by packet kind. There are only a few kinds and the common ones come first, so a linear search is faster than
   * a `Map`.
   */
  private readonly kinds: { readonly kind: string; packets: number; bytes: number }[] = [];
  /** Number of datagrams sent, by node index. */
  private readonly packets: number[];
  private readonly bytes: number[];

  constructor(nodes: number) {
    this.packets = new Array<number>(nodes).fill(0);
    this.bytes = new Array<number>(nodes).fill(0);
  }

  /**
   * Counts one sent datagram.
   *
   * @param bytes Size of the datagram, excluding headers.
   * @param delay Link delay in milliseconds, or DROP if the datagram was lost.
   * @param rumors Number of rumors in the datagram.
   */
  add(from: number, kind: string, bytes: number, delay: number, rumors: number): void {
    let tally = this.kinds.find((each) => each.kind === kind);
    if (tally === undefined) this.kinds.push((tally = { kind, packets: 0, bytes: 0 }));
    tally.packets++;
    tally.bytes += bytes;
    this.packets[from] = (this.packets[from] ?? 0) + 1;
    this.bytes[from] = (this.bytes[from] ?? 0) + bytes + IP_UDP_HEADER_BYTES;
    if (delay === DROP) this.lost++;
    this.rumors += rumors;
    if (rumors > 0 && delay !== DROP) this.payloadsArrived++;
  }

  /** Returns the totals for each packet kind, sorted by descending packet count. */
  traffic(): Traffic[] {
    return this.kinds.map((tally) => ({ ...tally })).sort((a, b) => b.packets - a.packets);
  }

  /** Returns the number of datagrams that a node sent and their total size, including headers. */
  sentBy(node: number): { readonly packets: number; readonly bytes: number } {
    return { packets: this.packets[node] ?? 0, bytes: this.bytes[node] ?? 0 };
  }
}
