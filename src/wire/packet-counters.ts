// Traffic statistics of a node: packets and bytes by packet kind, and dropped packets by reason.

import { DROP_REASONS, type DropReason } from '../core/protocol/events.js';
import type { Packet } from '../core/protocol/packet.js';

/** The counter label for each packet kind. */
export const COUNTED_AS = {
  simple: 'simple',
  rumor: 'rumor',
  status: 'status',
  private: 'private',
  dataRequest: 'data_request',
  dataReply: 'data_reply',
  searchRequest: 'search_request',
  searchReply: 'search_reply',
  bundle: 'bundle',
  tree: 'tree',
  strategyMessage: 'strategy_message',
} as const satisfies Record<Packet['kind'] | 'bundle', string>;

/**
 * Returns the counter label for a packet. The two most frequent kinds bypass the table, because a property lookup with
 * a varying key is slow.
 */
export function countedKind({ kind }: { readonly kind: keyof typeof COUNTED_AS }): CountedKind {
  return kind === 'status' || kind === 'rumor' ? kind : COUNTED_AS[kind];
}

export type CountedKind = (typeof COUNTED_AS)[keyof typeof COUNTED_AS];
export const COUNTED_KINDS: readonly CountedKind[] = Object.values(COUNTED_AS);

interface KindCounters {
  packetsIn: number;
  bytesIn: number;
  packetsOut: number;
  bytesOut: number;
}

const NONE: Readonly<KindCounters> = { packetsIn: 0, bytesIn: 0, packetsOut: 0, bytesOut: 0 };
const NO_PACKETS = Object.fromEntries(COUNTED_KINDS.map((kind) => [kind, NONE])) as Readonly<
  Record<CountedKind, KindCounters>
>;
const NO_DROPS = Object.fromEntries(DROP_REASONS.map((reason) => [reason, 0])) as Readonly<Record<DropReason, number>>;

/**
 * Counts the packets that a node has received, sent and dropped. Unused packet kinds share one zeroed object, because a
 * network may have thousands of these counters.
 */
export class PacketCounters {
  readonly byKind: Readonly<Record<CountedKind, KindCounters>> = { ...NO_PACKETS };
  readonly drops: Readonly<Record<DropReason, number>> = { ...NO_DROPS };

  countIn(kind: CountedKind, bytes: number): void {
    const counters = this.countersOf(kind);
    counters.packetsIn++;
    counters.bytesIn += bytes;
  }

  countOut(kind: CountedKind, bytes: number): void {
    const counters = this.countersOf(kind);
    counters.packetsOut++;
    counters.bytesOut += bytes;
  }

  countDrop(reason: DropReason): void {
    (this.drops as Record<DropReason, number>)[reason]++;
  }

  private countersOf(kind: CountedKind): KindCounters {
    const known = this.byKind[kind];
    return known === NONE ? ((this.byKind as Record<CountedKind, KindCounters>)[kind] = { ...NONE }) : known;
  }
}
