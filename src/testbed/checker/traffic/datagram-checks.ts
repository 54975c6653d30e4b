// Traffic checks for the wire format, for the hop limit of routed packets, and for the budget of search requests.
// Identifiers such as W2 refer to the requirements in docs/reference/protocol.md.
import { setBounded } from '../../../core/collections.js';
import { nodeNameOf } from '../../../core/protocol/epoch.js';
import type { DropReason } from '../../../core/protocol/events.js';
import { isRumor, type Packet, type SearchRequest, type UnicastPacket } from '../../../core/protocol/packet.js';
import { validatePacket } from '../../../core/protocol/validation.js';
import { PACKET_FIELD_NUMBERS } from '../../../wire/codec.js';
import { withoutEnvelope } from '../../../wire/envelope.js';
import { explain } from '../../../wire/explain.js';
import type { ObservedDatagram } from '../../engines/network-observer.js';
import type { TrafficRequirement } from '../../scenario/traffic-requirements.js';
import {
  BaseTrafficCheck,
  CheckStateTable,
  KEEP_RECORD,
  type ObservedPacket,
  type TrafficCheck,
} from './checker-state.js';
import { findOutOfOrderField } from './field-order.js';

/**
 * Maps each decoding error to the requirement that it violates. An unknown message type is not a violation, because a
 * later edition of the course may define that type.
 */
const VIOLATIONS: Partial<Record<DropReason, readonly [TrafficRequirement, what: string]>> = {
  malformed: ['W12', 'sent a truncated or malformed datagram'],
  'bad-message-count': ['W2', 'sent a datagram that does not contain exactly one message'],
  oversize: ['W17', 'sent a datagram that exceeds the maximum UDP size'],
  'bad-status': ['X9', 'sent a Status that contains both a list and a range'],
};

/**
 * Maximum number of datagrams per node and packet kind whose field order is checked. A node's encoder does not change,
 * so a sample is sufficient. If an assertion names the requirement, every datagram is checked.
 */
const MAX_FIELD_ORDER_CHECKS = 20;

/**
 * Checks that each datagram contains exactly one message (W2), has its fields in ascending order (W5), can be decoded
 * (W12), fits in a UDP payload (W17), has no Status with conflicting fields (X9), and uses valid node names (I1). Also
 * applies to nodes in simple mode.
 */
export class DatagramCheck extends BaseTrafficCheck {
  /** Number of datagrams whose field order has been checked, keyed by packet kind and node. */
  private readonly checked = new Map<string, number>();

  sent(seen: ObservedPacket): void {
    const { violations } = this.state;
    violations.countPassed('W2');
    if (validatePacket(seen.packet) === 'bad-name')
      violations.add('I1', seen.from, seen.at, 'sent a packet with an invalid node name', [seen]);
    this.checkFieldOrder(seen);
  }

  unreadableSent(reason: DropReason, datagram: ObservedDatagram): void {
    const [requirement, what] = VIOLATIONS[reason] ?? [];
    if (requirement !== undefined)
      this.state.violations.add(requirement, datagram.from, datagram.at, what ?? '', [datagram]);
  }

  /**
   * Checks that fields are in ascending order (W5). The Go codec silently drops a field that follows a higher-numbered
   * one.
   */
  private checkFieldOrder(seen: ObservedPacket): void {
    const { packet, from, at, bytes } = seen;
    // Forwarded rumors keep their original bytes, so the sender is not responsible for their encoding.
    if (isRumor(packet) && nodeNameOf(packet.origin) !== this.state.node(from).name) return;
    const key = `${isRumor(packet) ? 'rumor' : packet.kind} ${from}`;
    const checked = this.checked.get(key) ?? 0;
    if (checked >= MAX_FIELD_ORDER_CHECKS && !this.state.isStrict('W5')) return;
    this.checked.set(key, checked + 1);
    const { fields } = explain(withoutEnvelope(bytes), 'course');
    // Skip bundles, because they can contain rumors that other nodes encoded.
    if (fields[0]?.number === PACKET_FIELD_NUMBERS.bundle) return;
    if (findOutOfOrderField(fields) === undefined) return this.state.violations.countPassed('W5');
    this.state.violations.add('W5', from, at, 'encoded fields out of field-number order', [seen]);
  }
}

/**
 * Maximum number of distinct received packets tracked per node. The oldest packet is evicted first, and does not count
 * as checked if the node forwards it later.
 */
const MAX_TRACKED_PACKETS = 4_096;
/** Maximum number of other hop limits tracked per packet. Relays cap the hop limit at this value. */
const MAX_TRACKED_HOP_LIMITS = 255;

/**
 * Checks that a node decrements the hop limit of a unicast packet (M2), drops a packet for another node if its hop
 * limit is 0 (M3), and does not forward a packet that is addressed to the node itself (M6).
 */
export class HopLimitCheck extends BaseTrafficCheck implements TrafficCheck {
  /** The unicast packets that each node has received, keyed by their content. */
  readonly records = new CheckStateTable<Map<string, readonly ObservedPacket<UnicastPacket>[]>>(KEEP_RECORD);

  arrived(seen: ObservedPacket): void {
    const { packet } = seen;
    if (!isUnicast(packet)) return;
    const received = this.records.ensure(() => new Map(), seen.to);
    const key = packetKeyOf(packet);
    // Any copy can be the one that the node forwards, so keep the latest copy with each hop limit.
    const others = (received.get(key) ?? []).filter((other) => other.packet.hopLimit !== packet.hopLimit);
    setBounded(received, key, [...others.slice(-MAX_TRACKED_HOP_LIMITS), { ...seen, packet }], MAX_TRACKED_PACKETS);
  }

  sent(seen: ObservedPacket): void {
    const { packet, from, at } = seen;
    if (!isUnicast(packet)) return;
    const { name, settings, trace } = this.state.node(from);
    const received = this.records.find(from)?.get(packetKeyOf(packet));
    // If a routing loop returns a packet to its source, the source forwards the packet like any other node. The
    // source may also retransmit the packet, which resets the hop limit.
    if (nodeNameOf(packet.origin) === name && (received === undefined || packet.hopLimit >= settings.hopLimit - 1))
      return this.checkSource(seen, packet.hopLimit, settings.hopLimit);
    if (received === undefined || trace.isIncomplete) return;
    const evidence = [...received, seen];
    if (packet.destination === name)
      return this.state.violations.add('M6', from, at, 'forwarded a packet that was addressed to itself', evidence);
    const hops = received.map((one) => one.packet.hopLimit);
    if (hops.includes(packet.hopLimit + 1)) return this.state.violations.countPassed('M2');
    const what = `forwarded a packet with hop limit ${packet.hopLimit} after receiving it with hop limit ${hops.join(', ')}`;
    this.state.violations.add(hops.every((hop) => hop === 0) ? 'M3' : 'M2', from, at, what, evidence);
  }

  /**
   * Checks the hop limit of a newly originated packet against the configured `hopLimit`. Decrementing the limit at the
   * source is optional, because the 2018 edition of the course did not do it.
   */
  private checkSource(seen: ObservedPacket, sent: number, hopLimit: number): void {
    if (sent === hopLimit - 1 || sent === hopLimit) return this.state.violations.countPassed('M2');
    const what = `originated a packet with hop limit ${sent}; expected ${hopLimit - 1} or ${hopLimit}`;
    this.state.violations.add('M2', seen.from, seen.at, what, [seen]);
  }
}

function isUnicast(packet: Packet): packet is UnicastPacket {
  return ['private', 'dataRequest', 'dataReply', 'searchReply'].includes(packet.kind);
}

/** Returns a key built from the fields that do not change when the packet is forwarded. */
function packetKeyOf(packet: UnicastPacket): string {
  const content =
    packet.kind === 'private' ? packet.text : packet.kind === 'searchReply' ? '' : packet.hashValue.join();
  return `${packet.kind} ${packet.origin} ${packet.destination} ${content}`;
}

/** Maximum number of searches tracked per node. The oldest search is evicted first. */
const MAX_TRACKED_SEARCHES = 1_024;

/** Checks that a search request is forwarded with a smaller budget than it arrived with (Q3). */
export class SearchBudgetCheck extends BaseTrafficCheck implements TrafficCheck {
  /** For each node and search, the received request with the largest budget. */
  readonly records = new CheckStateTable<Map<string, ObservedPacket<SearchRequest>>>(KEEP_RECORD);

  arrived(seen: ObservedPacket): void {
    const { packet } = seen;
    if (packet.kind !== 'searchRequest') return;
    const received = this.records.ensure(() => new Map(), seen.to);
    const key = searchKeyOf(packet);
    if ((received.get(key)?.packet.budget ?? 0) < packet.budget)
      setBounded(received, key, { ...seen, packet }, MAX_TRACKED_SEARCHES);
  }

  sent(seen: ObservedPacket): void {
    const { packet, from, at } = seen;
    if (packet.kind !== 'searchRequest') return;
    const { name, trace } = this.state.node(from);
    const received = this.records.find(from)?.get(searchKeyOf(packet));
    if (nodeNameOf(packet.origin) === name || received === undefined || trace.isIncomplete) return;
    if (packet.budget < received.packet.budget) return this.state.violations.countPassed('Q3');
    const what = `forwarded a search request with budget ${packet.budget} after receiving it with budget ${received.packet.budget}`;
    this.state.violations.add('Q3', from, at, what, [received, seen]);
  }
}

function searchKeyOf({ origin, keywords }: SearchRequest): string {
  return `${origin} ${keywords.join()}`;
}
