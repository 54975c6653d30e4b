// The state of reliable delivery between this node and one neighbor. The rules that act on this state are in delivery/.
//
// A session is in one of three states, similar to `Progress` in etcd's Raft library:
//
// - `replicate`: The peer is responsive. New rumors are sent immediately if the window has space, followed by the
//   rumors that the peer is missing.
// - `catch-up`: The peer was absent and is far behind. Missing rumors are sent at `catchUpRate` until the peer is up to
//   date.
// - `silent`: The peer has not responded for `ackTimeout`. Missing rumors are not queued, because the peer's next
//   Status will reveal them.
//
// Invariant: an origin has a `Transfer` exactly while it has rumors in flight or is in the send queue.

import { append, lowerBound } from '../collections.js';
import type { Rumor } from '../protocol/packet.js';
import type { Peer } from '../protocol/peer.js';
import type { Origin } from '../rumors/origin.js';
import { RttEstimator } from './meters.js';

/** Time of an event that has not happened. It is earlier than any other time. */
const NEVER = Number.NEGATIVE_INFINITY;

/** Number of unacknowledged rumors at which a session counts as busy. */
const BUSY_THRESHOLD = 4;

/** Number of origin slots above which `prune` discards what is known about idle origins. */
const MAX_RETAINED_ORIGINS = 64;

/** A rumor that has been sent but not acknowledged. */
interface InFlight {
  readonly rumor: Rumor;
  /** Encoded size of the rumor. */
  readonly bytes: number;
  /** Time of the last transmission. */
  sentAt: number;
}

/** The outstanding rumors of one origin to one peer. */
export class Transfer {
  /** The rumors in flight, in ascending order of ID. */
  inFlight: InFlight[] = [];
  /** Whether the origin is in the session's send queue. */
  isQueued = false;
  /** Number of times that the peer's first missing rumor has been retransmitted since `retriedSince`. */
  retries = 0;
  retriedSince = 0;
  /** Time until which the origin's missing rumors are not sent (L9). */
  suspendedUntil = 0;

  constructor(readonly origin: Origin) {}

  /** Returns the time at which a rumor was last sent, or -Infinity if the rumor is not in flight. */
  sentAt(id: number): number {
    const found = this.inFlight[this.indexOf(id)];
    return found?.rumor.id === id ? found.sentAt : NEVER;
  }

  /** Returns the index of the first rumor in flight whose ID is at least `id`. */
  indexOf(id: number): number {
    const { inFlight } = this;
    return lowerBound(0, inFlight.length, (index) => (inFlight[index] as InFlight).rumor.id < id);
  }
}

/** The rumors and acknowledgments that are outstanding with one peer. Times are monotonic milliseconds. */
export class Session {
  state: 'replicate' | 'catch-up' | 'silent' = 'replicate';
  /** Time of the last activity in either direction. */
  usedAt = 0;
  isClosed = false;

  // Sending rumors.

  /**
   * For each origin slot, the first ID that the peer may be missing. Undefined for origins that are not tracked. The
   * array starts with one slot (see `append`).
   */
  nextIds: (number | undefined)[] = [undefined];
  /** For each origin slot, the last time at which the peer got most of that origin's rumors from other nodes. */
  servedByOthersAt: (number | undefined)[] = [];
  readonly transfers = new Map<Origin, Transfer>();
  /** The send queue, which lists the origins whose rumors the peer is missing. */
  queue: Transfer[] = [];
  /** Number and size of the rumors in flight, summed over all origins. */
  inFlightCount = 0;
  inFlightBytes = 0;
  /** Time at which `inFlightCount` last rose from zero. */
  inFlightSince = 0;
  /**
   * Whether the session has ever had `BUSY_THRESHOLD` rumors in flight. A busy session retransmits after a timeout that
   * is based on the round-trip time, instead of waiting for `ackTimeout`.
   */
  isBusy = false;
  readonly rtt = new RttEstimator();
  /** Time of the peer's last Status with a version vector, or -1 if there was none. */
  heardAt = -1;
  /** Time of the first rumor that was sent after the peer's last Status, or undefined if no response is pending. */
  unansweredSince: number | undefined;
  /** Number of retransmission timeouts since the peer's last Status. */
  probeCount = 0;
  /** Whether sending is paused only because of the `catchUpRate` limit. */
  isWaitingForPacer = false;
  /** Number of times that sending has paused because of `catchUpRate`. */
  pauseCount = 0;

  // Receiving rumors.

  /** The last rumor of each run from the peer that this node has not acknowledged yet. */
  unacknowledged: Rumor[] = [];
  /** Number of rumors in those runs. */
  unacknowledgedCount = 0;
  /** Whether at least one of the unacknowledged rumors was new to this node. */
  hasNewRumor = false;
  /** Deadline of a delayed acknowledgment, or undefined if no acknowledgment has been delayed. */
  ackDueAt: number | undefined;
  /** Time of the last rate-limited acknowledgment, if any. */
  acknowledgedAt: number | undefined;
  /** Time of the last request for missing rumors, or undefined if the next request is not rate-limited. */
  requestedAt: number | undefined;

  constructor(readonly peer: Peer) {}

  /** Whether no rumors are in flight or queued. */
  get isIdle(): boolean {
    return this.transfers.size === 0;
  }

  /** Returns the first ID of an origin that the peer may be missing. */
  nextIdOf(origin: Origin): number {
    return this.nextIds[origin.slot] ?? 1;
  }

  /** Returns the earliest send time among the first rumors in flight of all origins, or Infinity if there are none. */
  findOldestSentAt(): number {
    let oldest = Number.POSITIVE_INFINITY;
    for (const { inFlight } of this.transfers.values()) oldest = Math.min(oldest, inFlight[0]?.sentAt ?? oldest);
    return oldest;
  }

  /** Records that a Status has arrived from the peer. */
  onHeard(now: number): void {
    this.heardAt = this.usedAt = now;
    this.probeCount = 0;
    this.unansweredSince = undefined;
  }

  /** Marks the session as silent because no Status arrived within `ackTimeout`. */
  onUnanswered(): void {
    this.state = 'silent';
    this.unansweredSince = undefined;
    this.clearQueue();
  }

  /** Handles the peer's first Status after an absence. Rumors in flight to a silent peer are considered lost. */
  onReturned(needsCatchUp: boolean): void {
    if (this.state === 'silent') for (const transfer of this.transfers.values()) this.takeInFlight(transfer);
    this.state = needsCatchUp ? 'catch-up' : 'replicate';
  }

  /** Records that a rumor is in flight. Returns its previous send time, or -Infinity for a first transmission. */
  onSent(origin: Origin, rumor: Rumor, bytes: number, now: number): number {
    const transfer = this.transferOf(origin);
    const at = transfer.indexOf(rumor.id);
    const next = transfer.inFlight[at];
    const sent = { rumor, bytes, sentAt: now };
    this.usedAt = now;
    this.unansweredSince ??= now;
    if (next?.rumor.id === rumor.id) {
      this.inFlightBytes += bytes - next.bytes;
      transfer.inFlight[at] = sent;
      return next.sentAt;
    }
    if (next === undefined) transfer.inFlight = append(transfer.inFlight, sent);
    else transfer.inFlight.splice(at, 0, sent);
    this.inFlightBytes += bytes;
    if (this.inFlightCount++ === 0) this.inFlightSince = now;
    if (this.inFlightCount >= BUSY_THRESHOLD) this.isBusy = true;
    return NEVER;
  }

  /** Removes and returns the first `count` rumors in flight of an origin, because they were acknowledged or lost. */
  takeInFlight(transfer: Transfer, count = transfer.inFlight.length): Rumor[] {
    const taken = transfer.inFlight.splice(0, count);
    this.inFlightCount -= taken.length;
    for (const { bytes } of taken) this.inFlightBytes -= bytes;
    this.endIfDone(transfer);
    return taken.map(({ rumor }) => rumor);
  }

  /**
   * Adds an origin to the send queue. If `isUrgent` is true, the origin goes to the front, so that a new rumor does not
   * have to wait while the peer catches up on thousands of other origins.
   */
  enqueue(origin: Origin, isUrgent: boolean): void {
    const transfer = this.transferOf(origin);
    if (transfer.isQueued) return;
    transfer.isQueued = true;
    if (isUrgent) this.queue.unshift(transfer);
    else this.queue.push(transfer);
  }

  /** Removes the origins for which `keep` returns false from the send queue. */
  filterQueue(keep: (transfer: Transfer, position: number) => boolean): void {
    this.queue = this.queue.filter((transfer, position) => {
      transfer.isQueued = keep(transfer, position);
      this.endIfDone(transfer);
      return transfer.isQueued;
    });
  }

  /** Empties the send queue. The peer's next Status will reveal the gaps again. */
  clearQueue(): void {
    this.filterQueue(() => false);
  }

  /** Removes an origin from the send queue, because a stream has taken over its rumors. */
  dequeue(origin: Origin): void {
    if (this.transfers.get(origin)?.isQueued) this.filterQueue((transfer) => transfer.origin !== origin);
  }

  /** Removes the origin at a position from the send queue. The peer's next Status will reveal the gap again. */
  evict(position: number): void {
    const [transfer] = this.queue.splice(position, 1) as [Transfer];
    transfer.isQueued = false;
    if (transfer.inFlight.length === 0) this.removeOrigin(transfer.origin);
  }

  /** Discards all state of an origin. */
  removeOrigin(origin: Origin): void {
    const transfer = this.transfers.get(origin);
    if (transfer?.isQueued) this.queue.splice(this.queue.indexOf(transfer), 1);
    if (transfer !== undefined) this.takeInFlight(transfer);
    this.transfers.delete(origin);
    this.rtt.removeOrigin(origin);
    // Deleting instead of assigning keeps a sparse array small.
    Reflect.deleteProperty(this.nextIds, origin.slot);
    Reflect.deleteProperty(this.servedByOthersAt, origin.slot);
  }

  /** Forgets the origins with nothing outstanding if the arrays have grown beyond `MAX_RETAINED_ORIGINS` slots. */
  prune(): void {
    const { nextIds } = this;
    if (nextIds.length <= MAX_RETAINED_ORIGINS) return;
    this.nextIds = [];
    this.servedByOthersAt = [];
    for (const { slot } of this.transfers.keys()) this.nextIds[slot] = nextIds[slot];
  }

  private transferOf(origin: Origin): Transfer {
    let transfer = this.transfers.get(origin);
    if (transfer === undefined) this.transfers.set(origin, (transfer = new Transfer(origin)));
    return transfer;
  }

  private endIfDone(transfer: Transfer): void {
    if (!transfer.isQueued && transfer.inFlight.length === 0) this.transfers.delete(transfer.origin);
  }
}
