// Traffic statistics of a node: packets and bytes by packet kind, and dropped packets by reason.

import { DROP_REASONS, type DropReason } from '../core/protocol/events.js';
import { type MessageKind, messageKindOf, type WirePacket } from './codec.js';

/** The counter label for each packet kind. */
export const COUNTER_LABELS = {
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
  checkpoint: 'checkpoint',
  checkpointReport: 'checkpoint_report',
  strategyMessage: 'strategy_message',
  routeRequest: 'route_request',
  routeReply: 'route_reply',
  members: 'members',
  routeAck: 'route_ack',
  floodStatus: 'flood_status',
  handshake: 'handshake',
  keepalive: 'keepalive',
  fragment: 'fragment',
  pathProbe: 'path_probe',
  /** The datagrams of an encrypted cluster that carry no packet: handshakes and acknowledgments. */
  encryption: 'encryption',
} as const satisfies Record<MessageKind | 'encryption', string>;

/**
 * Returns the counter label for a packet. The two most frequent kinds bypass the table, because a property lookup with
 * a varying key is slow.
 */
export function counterLabelOf(packet: WirePacket): CounterLabel {
  const { kind } = packet;
  return kind === 'status' || kind === 'rumor' ? kind : COUNTER_LABELS[messageKindOf(packet)];
}

export type CounterLabel = (typeof COUNTER_LABELS)[keyof typeof COUNTER_LABELS];
export const ALL_COUNTER_LABELS: readonly CounterLabel[] = [...new Set(Object.values(COUNTER_LABELS))];

interface KindCounters {
  packetsIn: number;
  bytesIn: number;
  packetsOut: number;
  bytesOut: number;
}

const ZERO_COUNTERS: Readonly<KindCounters> = { packetsIn: 0, bytesIn: 0, packetsOut: 0, bytesOut: 0 };
const NO_PACKETS = Object.fromEntries(ALL_COUNTER_LABELS.map((kind) => [kind, ZERO_COUNTERS])) as Readonly<
  Record<CounterLabel, KindCounters>
>;
const NO_DROPS = Object.fromEntries(DROP_REASONS.map((reason) => [reason, 0])) as Readonly<Record<DropReason, number>>;

/**
 * Counts the packets that a node has received, sent and dropped. A network can have thousands of instances, so packet
 * kinds that have not occurred share a single zeroed counter to save memory.
 */
export class PacketCounters {
  readonly byKind: Readonly<Record<CounterLabel, KindCounters>> = { ...NO_PACKETS };
  readonly drops: Readonly<Record<DropReason, number>> = { ...NO_DROPS };

  countIn(kind: CounterLabel, bytes: number): void {
    const counters = this.countersOf(kind);
    counters.packetsIn++;
    counters.bytesIn += bytes;
  }

  countOut(kind: CounterLabel, bytes: number): void {
    const counters = this.countersOf(kind);
    counters.packetsOut++;
    counters.bytesOut += bytes;
  }

  countDrop(reason: DropReason): void {
    (this.drops as Record<DropReason, number>)[reason]++;
  }

  private countersOf(kind: CounterLabel): KindCounters {
    const known = this.byKind[kind];
    return known === ZERO_COUNTERS
      ? ((this.byKind as Record<CounterLabel, KindCounters>)[kind] = { ...ZERO_COUNTERS })
      : known;
  }
}
