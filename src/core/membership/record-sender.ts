// The member records that one neighbor has yet to receive. The neighbor's link delivers them reliably.
//
// Records wait in a set, so a record that changes while it waits is sent once, in its latest version.

import type { QueuedPacket } from '../protocol/context.js';
import { SAFE_PACKET_BYTES } from '../protocol/limits.js';
import { type MemberRecord, type MemberUpdate, memberUpdate } from '../protocol/member.js';
import type { LinkedMember, MembershipContext } from './link-state.js';
import type { MemberEntry } from './record-store.js';
import { infoOf } from './records.js';

/** Space for records in one packet, in bytes. The rest is for the packet's framing and sequence number. */
const MAX_RECORDS_BYTES = SAFE_PACKET_BYTES - 16;
/** Number of packets in the send queue at which further records stay in the set, where they can still be replaced. */
const MAX_PENDING_PACKETS = 8;

/** The state of flooding and repair on one link. */
export class RecordSender {
  /** The entries whose records the neighbor may be missing. */
  readonly queue = new Set<MemberEntry>();
  /** Whether this node's summary is to be sent with the next batch. */
  isSummaryDue = true;
  /** The neighbor's latest summary, until it has been compared. */
  receivedSummary: readonly number[] | undefined = undefined;
  /** Monotonic time since which the neighbor's keepalives have had a different hash, in milliseconds. */
  differsSince: number | undefined = undefined;
  private pending: QueuedPacket[] = [];
  /** Whether the last batch left records in the set. */
  private isBlocked = false;

  constructor(
    private readonly context: MembershipContext,
    readonly neighbor: LinkedMember,
  ) {}

  /** Whether the link has nothing left to deliver. */
  get isIdle(): boolean {
    return this.queue.size === 0 && this.countPending() === 0;
  }

  /** Passes queued records to the neighbor's `Sender`. */
  sendQueued(): void {
    for (let room = MAX_PENDING_PACKETS - this.countPending(); room > 0 && this.queue.size > 0; room--)
      this.send(memberUpdate(this.takeRecords(), []));
    this.isBlocked = this.queue.size > 0;
  }

  sendSummary(rangeHashes: Uint32Array): void {
    if (this.countPending() > MAX_PENDING_PACKETS) return;
    this.isSummaryDue = false;
    this.send(memberUpdate([], Array.from(rangeHashes)));
  }

  /** Continues the last batch if the link has room again. */
  resume(): void {
    if (this.countPending() < MAX_PENDING_PACKETS && this.isBlocked) this.sendQueued();
  }

  private countPending(): number {
    if (this.pending.length > 0) this.pending = this.pending.filter(({ isPending }) => isPending);
    return this.pending.length;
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

  private send(packet: MemberUpdate): void {
    const queued = this.context.queues.enqueue(packet, this.neighbor.peer);
    if (queued !== undefined) this.pending.push(queued);
  }
}
