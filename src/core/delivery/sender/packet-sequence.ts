// The numbered packets of a sender, with one bounded queue per kind. See "The sender" in docs/reference/glossary.md.
//
// A packet gets its number when it first enters the sender's congestion window. Every checkpoint asks about all numbers
// in flight, and its report lists the received ones (peers/received-packets.ts). A lost packet is sent again under the
// same number if it `isRepeatable`, until it has been lost `MAX_LOSSES` times. The neighbor processes packets as they
// arrive, without waiting for lost ones.
//
// A best-effort message is numbered only for congestion control, like a QUIC datagram (RFC 9221, section 5.2). It is
// never sent again, and is dropped if the window has no room for it within `MAX_BEST_EFFORT_WAIT_MS`.
//
// Member records are frequent and urgent, so the neighbor reports them without waiting for a checkpoint.
//
// A sequence starts at a random number, so that the neighbor does not confuse it with a sequence from before a restart.
//
// Invariant: the numbers in `numbered` differ by less than `SEQUENCE_WINDOW`.

import { bytesEqual } from '../../hashing/hash.js';
import { ReceivedPackets, SEQUENCE_WINDOW } from '../../peers/received-packets.js';
import type { Peer, QueuedPacket } from '../../protocol/context.js';
import { invariant } from '../../protocol/invariant.js';
import { LIMITS, type LimitName } from '../../protocol/limits.js';
import {
  type BulkPacket,
  type Checkpoint,
  type DataBlock,
  type DataReply,
  detachBlocks,
  type IdRange,
  isBestEffort,
  type PrivateMessage,
  sequenceOf,
  withSequence,
} from '../../protocol/packet.js';
import { NO_PEER } from '../../protocol/peer.js';
import type { SecureRandom } from '../../protocol/random.js';
import type { NodeComponents } from '../components.js';
import { type SendWindow, TURN_BYTES } from './send-window.js';

/** Minimum size that a packet counts as in the limits of the queues, which thus also bound the number of packets. */
const MIN_QUEUED_BYTES = 1_024;
/** Minimum part of the window that a best-effort message takes, in bytes. The initial window has room for 60. */
const MIN_BEST_EFFORT_BYTES = 200;
/** Limits on the best-effort messages that wait for the window. They absorb a burst, but do not outlast an outage. */
const MAX_BEST_EFFORT_WAIT_MS = 250;
const MAX_WAITING_BEST_EFFORT = 256;
/** Number of losses after which the sender gives up on a packet, because the path does not seem to carry it. */
const MAX_LOSSES = 10;
/** Number of earlier packets that the report for member records also covers, in case their reports were lost. */
const REPORTED_PREDECESSORS = 8;
/** Upper bound of a sequence's first number. The other half of the 32-bit range is left for the following numbers. */
const MAX_FIRST_NUMBER = 2 ** 31;
const MAX_NUMBER = 2 ** 32 - 2;

/** The state that the sequences of all senders of a node share. */
export interface SequencePool {
  readonly random: SecureRandom;
  queuedBytes: number;
}

/** The kinds of packets that have separate queues. */
type QueueKind = BulkPacket['kind'] | 'bestEffort';

export function queueKindOf(packet: BulkPacket): QueueKind {
  return isBestEffort(packet) ? 'bestEffort' : packet.kind;
}

interface Queue {
  /** The packets to send, starting with the lost ones. */
  readonly unsent: Entry[];
  /** Size of the packets that are unsent or in flight. */
  bytes: number;
}

class Entry implements QueuedPacket {
  /** The sequence number, or 0 before the first transmission. */
  number = 0;
  /** Time of the transmission that is in flight, if any. */
  sentAt: number | undefined;
  /** Value of `transmissionCount` after the last transmission. */
  transmission = 0;
  /** Whether a report has listed the last transmission as missing. If the packet still arrives, it was overtaken. */
  wasMissing = false;
  losses = 0;
  /** Whether a report could answer more than one transmission. */
  isRepeated = false;
  /** The final value of `activeAt`, which is set when the packet leaves the sender. */
  endedAt: number | undefined;
  private isDelivered = false;

  constructor(
    private readonly sequence: PacketSequence,
    readonly queue: Queue,
    public packet: BulkPacket,
    readonly bytes: number,
    readonly queuedAt: number,
  ) {}

  /**
   * Whether the packet is sent again after a loss. A reply with several blocks is too large for a lossy path,
   * and an answer about history would be out of date. Their requesters ask again.
   */
  get isRepeatable(): boolean {
    if (this.isDelivered || isBestEffort(this.packet)) return false;
    return this.packet.kind === 'dataReply' ? this.packet.more.length === 0 : this.packet.kind !== 'history';
  }

  onDelivered(): void {
    this.isDelivered = true;
  }

  /** Copies the blocks of a reply that may be sent later, because the caller reuses their memory. */
  retain(): void {
    if (this.packet.kind === 'dataReply' && (this.number === 0 || this.isRepeatable))
      this.packet = detachBlocks(this.packet);
  }

  get isPending(): boolean {
    return this.endedAt === undefined;
  }

  get activeAt(): number {
    return this.endedAt ?? this.sequence.reportedAt;
  }
}

/** The numbered packets of one sender, which decides when to call `sendTurn`. Times are monotonic milliseconds. */
export class PacketSequence {
  /** Time of the neighbor's last report. */
  reportedAt = Number.NEGATIVE_INFINITY;
  /** Number of transmissions so far. It orders the packets and checkpoints that are sent at the same time. */
  transmissionCount = 0;
  private readonly queues = new Map<QueueKind, Queue>();
  /** The packets that are in flight or lost, in ascending order of their numbers. */
  private readonly numbered = new Set<Entry>();
  private nextNumber: number;

  constructor(
    private readonly parts: NodeComponents,
    private readonly peer: Peer,
    private readonly window: SendWindow,
    private readonly pool: SequencePool,
  ) {
    this.nextNumber = 1 + pool.random.below(MAX_FIRST_NUMBER);
  }

  get isIdle(): boolean {
    return this.queues.size === 0;
  }

  /** Returns whether packets of a kind are waiting for the window or for a report. */
  has(kind: QueueKind): boolean {
    return this.queues.has(kind);
  }

  /** Returns whether packets of a kind are waiting for the window. */
  hasUnsent(kind: QueueKind): boolean {
    return (this.queues.get(kind)?.unsent.length ?? 0) > 0;
  }

  /** The numbers that a checkpoint must ask about, if any. */
  get unresolved(): IdRange | undefined {
    const [oldest] = this.numbered;
    return oldest && { from: oldest.number, to: this.nextNumber };
  }

  /** The packets of member records that are in flight, oldest first. */
  get recordsInFlight(): readonly Entry[] {
    if (!this.queues.has('members')) return [];
    return [...this.numbered].filter(({ packet, sentAt }) => packet.kind === 'members' && sentAt !== undefined);
  }

  /**
   * Repeats two packets of records on a probe timeout (RFC 9002, section 6.2.4), without the round trip that proves a
   * loss.
   */
  repeatRecords(): void {
    for (const entry of this.recordsInFlight.slice(0, 2)) {
      entry.isRepeated = true;
      this.parts.sendDirectly(withSequence(entry.packet, entry.number), this.peer);
    }
  }

  /** Applies the report with which the neighbor has answered a packet of member records. */
  onRecordReport(received: readonly IdRange[]): void {
    const { now, timers } = this.parts.context;
    const last = (received.at(-1)?.to ?? 0) - 1;
    for (const { number, sentAt, isRepeated } of this.numbered)
      if (number === last && sentAt !== undefined && sentAt >= timers.resumedAt && !isRepeated)
        this.window.rtt.addSample(now - sentAt);
    this.onReport(received, Number.NEGATIVE_INFINITY, 0);
  }

  /** Queues a packet of `bytes` bytes, or returns undefined if there is no room. */
  add(packet: BulkPacket, bytes: number): Entry | undefined {
    const { outbox, now } = this.parts.context;
    const kind = queueKindOf(packet);
    if (kind === 'bestEffort') this.dropExpiredBestEffort();
    const queue = this.queues.get(kind) ?? { unsent: [], bytes: 0 };
    if (kind === 'bestEffort' && queue.unsent.length >= MAX_WAITING_BEST_EFFORT) return undefined;
    const earlier = packet.kind === 'dataReply' && this.findReply(packet, queue);
    if (earlier) return earlier;
    const limit = this.findExceededLimit(queue, bytes);
    // Member records are exempt, because `RecordSender` limits them itself. File blocks for other neighbors could
    // otherwise fill the shared pool and keep further records from being queued.
    if (limit !== undefined && packet.kind !== 'members') {
      outbox.onLimit?.(limit);
      return undefined;
    }
    // Each private message costs a datagram and an acknowledgment. At their real size, hundreds of small messages would
    // fit in the initial window and fill the queue of a slow receiver, which would then lose its member links.
    const minBytes = kind === 'private' ? MIN_QUEUED_BYTES : kind === 'bestEffort' ? MIN_BEST_EFFORT_BYTES : 0;
    const entry = new Entry(this, queue, packet, Math.max(bytes, minBytes), now);
    this.queues.set(kind, queue);
    queue.unsent.push(entry);
    this.countQueued(entry, 1);
    return entry;
  }

  /** Drops the unsent best-effort messages that were queued before a time. By default, these have waited too long. */
  dropExpiredBestEffort(queuedBefore = this.parts.context.now - MAX_BEST_EFFORT_WAIT_MS): void {
    const unsent = this.queues.get('bestEffort')?.unsent;
    while (unsent?.[0] !== undefined && unsent[0].queuedAt < queuedBefore) {
      const entry = unsent.shift() as Entry;
      const message = entry.packet as PrivateMessage;
      this.end(entry);
      this.parts.context.outbox.emit({ kind: 'dropped', reason: 'busy', from: NO_PEER, bytes: 0, message });
    }
  }

  private findExceededLimit(queue: Queue, bytes: number): LimitName | undefined {
    if (queue.bytes + bytes > LIMITS.linkQueueBytes) return 'linkQueueBytes';
    const isPoolFull = this.pool.queuedBytes + bytes > LIMITS.totalLinkQueueBytes;
    return isPoolFull && queue.bytes > 0 ? 'totalLinkQueueBytes' : undefined;
  }

  /**
   * Returns a pending reply that contains the block of `reply`. A download also repeats requests that are only slow.
   */
  private findReply({ destination, hashValue, more, route }: DataReply, { unsent }: Queue): Entry | undefined {
    if (more.length > 0 || route?.ackId) return undefined;
    const isSame = (block: DataBlock): boolean => bytesEqual(block.hashValue, hashValue);
    return [...this.numbered, ...unsent].find(
      ({ packet }) =>
        packet.kind === 'dataReply' &&
        packet.destination === destination &&
        (isSame(packet) || packet.more.some(isSame)),
    );
  }

  /** Gives one turn to the packets of a kind. Returns whether any were sent. */
  sendTurn(kind: QueueKind): boolean {
    const { window } = this;
    let total = 0;
    while (window.isOpen && total < TURN_BYTES) {
      const entry = this.queues.get(kind)?.unsent[0];
      if (entry === undefined || (entry.number === 0 && !this.assignNumber(entry))) break;
      entry.queue.unsent.shift();
      if (entry.packet.kind === 'dataReply' && entry.losses === 0) moveFlowToEnd(entry.packet, entry.queue);
      entry.sentAt = this.parts.context.now;
      entry.transmission = ++this.transmissionCount;
      entry.wasMissing = false;
      total += entry.bytes;
      this.parts.sendDirectly(withSequence(entry.packet, entry.number), this.peer);
      // `window.onSent` would request a checkpoint, but the neighbor reports member records without one.
      if (kind === 'members') window.congestion.onSent(entry.bytes, entry.sentAt);
      else window.onSent(entry.bytes);
    }
    return total > 0;
  }

  private assignNumber(entry: Entry): boolean {
    const [oldest] = this.numbered;
    if (oldest === undefined && this.nextNumber > MAX_NUMBER) this.nextNumber = 1;
    if (oldest !== undefined && this.nextNumber > Math.min(MAX_NUMBER, oldest.number + SEQUENCE_WINDOW - 1))
      return false;
    entry.number = this.nextNumber++;
    this.numbered.add(entry);
    return true;
  }

  /** Applies the report for a checkpoint that was sent at `askedAt`, after `transmissionCount` packets. */
  onReport(received: readonly IdRange[], askedAt: number, transmissionCount: number): void {
    let index = 0;
    this.reportedAt = this.parts.context.now;
    for (const entry of this.numbered) {
      const { number, sentAt, transmission } = entry;
      while (index < received.length && (received[index] as IdRange).to <= number) index++;
      if (index < received.length && (received[index] as IdRange).from <= number) this.onReceived(entry);
      else if (sentAt !== undefined && transmission <= transmissionCount) this.onMissing(entry, sentAt, askedAt);
    }
  }

  /** Drops all packets, because the sender is discarding its window. */
  close(): void {
    this.dropExpiredBestEffort(Number.POSITIVE_INFINITY);
    const unsent = [...this.queues.values()].flatMap((queue) => queue.unsent);
    for (const entry of new Set([...this.numbered, ...unsent])) this.end(entry);
  }

  private onReceived(entry: Entry): void {
    const { queue, sentAt, bytes } = entry;
    this.window.rtt.hasSeenReordering ||= entry.wasMissing;
    if (sentAt === undefined) queue.unsent.splice(queue.unsent.indexOf(entry), 1);
    else this.window.congestion.onAcknowledged(bytes, sentAt);
    this.end(entry);
  }

  private onMissing(entry: Entry, sentAt: number, askedAt: number): void {
    entry.wasMissing = true;
    if (!this.window.confirmLoss(sentAt, askedAt)) return;
    this.window.congestion.onLost(entry.bytes, sentAt, this.reportedAt);
    entry.sentAt = undefined;
    entry.isRepeated = true;
    if (++entry.losses < MAX_LOSSES && entry.isRepeatable) entry.queue.unsent.unshift(entry);
    else this.end(entry);
  }

  private end(entry: Entry): void {
    entry.endedAt = this.reportedAt;
    this.numbered.delete(entry);
    this.countQueued(entry, -1);
    if (entry.queue.bytes === 0) this.queues.delete(queueKindOf(entry.packet));
  }

  private countQueued({ queue, bytes }: Entry, sign: 1 | -1): void {
    const change = sign * Math.max(bytes, MIN_QUEUED_BYTES);
    queue.bytes += change;
    this.pool.queuedBytes += change;
  }

  // Invariants.

  get queuedBytes(): number {
    let sum = 0;
    for (const { bytes } of this.queues.values()) sum += bytes;
    return sum;
  }

  get bytesInFlight(): number {
    let sum = 0;
    for (const { bytes, sentAt } of this.numbered) if (sentAt !== undefined) sum += bytes;
    return sum;
  }

  checkInvariants(): void {
    const { peer, queuedBytes, nextNumber } = this;
    let bytes = 0;
    for (const { number, sentAt, bytes: size } of this.numbered) {
      const values = { peer, number, nextNumber };
      invariant(nextNumber - number <= SEQUENCE_WINDOW, 'the numbers in flight fit in the sequence window', values);
      if (sentAt !== undefined) bytes += Math.max(size, MIN_QUEUED_BYTES);
    }
    for (const { unsent } of this.queues.values())
      for (const entry of unsent) bytes += Math.max(entry.bytes, MIN_QUEUED_BYTES);
    invariant(queuedBytes === bytes, 'a queued packet is either unsent or in flight', { peer, queuedBytes, bytes });
  }
}

/**
 * Moves the unsent replies with the origin and destination of a reply behind all others, so that such flows take turns.
 * On a slow link, one node's download would otherwise time out behind the blocks that another node has requested.
 */
function moveFlowToEnd({ origin, destination }: DataReply, { unsent }: Queue): void {
  const isInFlow = ({ packet }: Entry): boolean =>
    packet.kind === 'dataReply' && packet.origin === origin && packet.destination === destination;
  unsent.sort((a, b) => Number(isInFlow(a)) - Number(isInFlow(b)));
}

/** Records a received packet's number for the next report. Returns false if the packet has arrived before. */
export function acceptNumbered(parts: NodeComponents, packet: BulkPacket, from: Peer): boolean {
  const sequence = sequenceOf(packet);
  const neighbor = sequence === 0 ? undefined : parts.peers.find(from);
  return neighbor === undefined || (neighbor.received ??= new ReceivedPackets()).add(sequence);
}

/** Accepts a packet of member records like `acceptNumbered`, and reports it at once. */
export function acceptRecords(parts: NodeComponents, packet: BulkPacket, from: Peer): boolean {
  const isNew = acceptNumbered(parts, packet, from);
  const sequence = sequenceOf(packet);
  const packets = parts.peers.find(from)?.received?.list({ from: sequence - REPORTED_PREDECESSORS, to: sequence + 1 });
  if (sequence !== 0) parts.context.outbox.send({ kind: 'checkpointReport', number: 0, entries: [], packets }, from);
  return isNew;
}

/** Returns whether a report answers a packet of member records instead of a checkpoint. */
export function isRecordReport({ number, packets }: Checkpoint): boolean {
  return number === 0 && packets !== undefined;
}
