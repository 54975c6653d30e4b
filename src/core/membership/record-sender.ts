// Reliable delivery of member records over one link.
//
// Records wait in a set, so a record that changes while it waits is sent once, in its latest version. Each packet has
// an ID and is retransmitted until the neighbor acknowledges it or the link goes down. A lost record could otherwise
// make a member appear unreachable until the next repair, which takes longer than `failureDelay`.

import { setBounded } from '../collections.js';
import { SAFE_PACKET_BYTES } from '../protocol/limits.js';
import { type MemberRecord, type MemberUpdate, memberUpdate } from '../protocol/member.js';
import type { LinkedMember, MembershipContext } from './link-state.js';
import type { MemberEntry } from './record-store.js';
import { infoOf } from './records.js';

/** Maximum number of unacknowledged packets of records per link. Seven full windows fit in a default socket buffer. */
const WINDOW_PACKETS = 8;
/** Space for records in one packet, in bytes. The rest is for the packet's framing and ID. */
const MAX_RECORDS_BYTES = SAFE_PACKET_BYTES - 16;
/** Number of unanswered retransmissions on a link after which the timeout starts to double. Random loss rarely takes more. */
const FAST_RETRIES = 5;

interface UnacknowledgedPacket {
  readonly packet: MemberUpdate;
  readonly firstSentAt: number;
  attempts: number;
  retryAt: number;
}

/** The state of flooding and repair on one link. */
export class RecordSender {
  /** The entries whose records the neighbor may be missing. */
  readonly queue = new Set<MemberEntry>();
  /** Whether this node's summary is to be sent with the next batch. */
  isSummaryDue = true;
  /** The neighbor's latest summary, until it has been compared. */
  receivedSummary: readonly number[] | undefined = undefined;
  /** ID of the packet that carried the neighbor's latest summary. A retransmitted summary is out of date. */
  receivedSummaryId = 0;
  /** Monotonic time since which the neighbor's keepalives have had a different hash, in milliseconds. */
  differsSince: number | undefined = undefined;
  private readonly inFlight = new Map<number, UnacknowledgedPacket>();
  /** Estimated round-trip time in milliseconds, or undefined before the first acknowledgment. */
  private roundTrip: number | undefined = undefined;
  /** The last retransmitted packets by ID, with the time from their first transmission to their first acknowledgment. */
  private samples: Map<number, number> | undefined = undefined;
  /** Number of retransmissions since the last acknowledgment. */
  private retries = 0;
  /** Whether the last batch stopped because the window was full. */
  private isBlocked = false;

  /** @param nextId Returns a packet ID. IDs are unique per node, so that an earlier link's acknowledgment fits none. */
  constructor(
    private readonly context: MembershipContext,
    readonly neighbor: LinkedMember,
    private readonly nextId: () => number,
  ) {}

  /** Whether the neighbor has acknowledged everything. */
  get isIdle(): boolean {
    return this.queue.size === 0 && this.inFlight.size === 0;
  }

  /** Sends the queued records, as far as the window allows. */
  sendQueued(): void {
    while (this.queue.size > 0 && this.inFlight.size < WINDOW_PACKETS) this.send(this.takeRecords(), []);
    this.isBlocked = this.queue.size > 0;
  }

  sendSummary(rangeHashes: Uint32Array): void {
    if (this.inFlight.size > WINDOW_PACKETS) return;
    this.isSummaryDue = false;
    this.send([], Array.from(rangeHashes));
  }

  onAcknowledged(id: number): void {
    const sent = this.inFlight.get(id);
    if (sent === undefined) return this.onAcknowledgedAgain(id);
    this.inFlight.delete(id);
    this.retries = 0;
    // The sample is too high if an earlier transmission was lost, so the estimate rises only slowly.
    const sample = this.context.now - sent.firstSentAt;
    this.roundTrip = Math.min(sample, (this.roundTrip ?? sample) * 1.125 + 1);
    if (sent.attempts > 2) setBounded((this.samples ??= new Map<number, number>()), id, sample, WINDOW_PACKETS);
    if (this.isBlocked) this.sendQueued();
  }

  /** A second acknowledgment shows that the neighbor is slow, and that retransmissions only add to its load (RFC 3708). */
  private onAcknowledgedAgain(id: number): void {
    this.roundTrip = this.samples?.get(id) ?? this.roundTrip;
  }

  /** Retransmits the overdue packets. */
  retransmit(): void {
    for (const sent of this.inFlight.values()) if (sent.retryAt <= this.context.now) this.transmit(sent);
  }

  /** Monotonic time of the next retransmission, in milliseconds, or Infinity if nothing is in flight. */
  get nextRetry(): number {
    let next = Number.POSITIVE_INFINITY;
    for (const { retryAt } of this.inFlight.values()) next = Math.min(next, retryAt);
    return next;
  }

  /** Takes as many records as fit in one packet. A larger record travels alone, and the wire layer fragments it. */
  private takeRecords(): MemberRecord[] {
    const records: MemberRecord[] = [];
    let bytes = 0;
    for (const entry of this.queue) {
      bytes += infoOf(entry.record).bytes;
      if (bytes > MAX_RECORDS_BYTES && records.length > 0) break;
      records.push(entry.record);
      this.queue.delete(entry);
    }
    return records;
  }

  private send(records: readonly MemberRecord[], summary: readonly number[]): void {
    const packet = memberUpdate(this.nextId(), records, summary);
    const sent = { packet, firstSentAt: this.context.now, attempts: 0, retryAt: 0 };
    this.inFlight.set(packet.id, sent);
    this.transmit(sent);
  }

  private transmit(sent: UnacknowledgedPacket): void {
    const { now, outbox, settings } = this.context;
    const timeout =
      this.roundTrip === undefined
        ? settings.initialRetransmitTimeout
        : 2 * this.roundTrip + settings.minRetransmitTimeout;
    if (sent.attempts++ > 0) this.retries++;
    const backoff = 2 ** Math.max(0, this.retries - FAST_RETRIES);
    sent.retryAt = now + Math.min(timeout * backoff, settings.keepaliveInterval);
    outbox.send(sent.packet, this.neighbor.peer);
  }
}
