// A rumor that is sent over UDP can be lost, and a burst of rumors can overflow the path. A sender therefore remembers
// which rumors are in flight to its neighbor, and limits their amount to a window. This file is the base class of both
// kinds of sender. "The sender" in docs/reference/glossary.md defines the words, and docs/design/sender.md gives an order
// of reading for the directory.
//
// A rumor that finds room in the window is sent at once (`trySend`). It stays in its origin's `Flight` until a Status,
// a tree entry or a report acknowledges it (`onStatus`), or until `ackTimeout` has passed (`expire`). The dissemination
// strategy learns of either outcome, and mongering then flips its coin. `CourseSender` and `PeersterSender` decide how
// large the window is, where the other rumors wait, and how losses are repaired.
//
// A peer becomes *silent* if neither a Status nor a report arrives within `ackTimeout` of a rumor. The sender then
// abandons all rumors in flight, and stops queuing the rumors that find the window full. The next Status
// (`Delivery.repair`) or report for a checkpoint (`PeersterSender.onReport`) ends the silence.
//
// State per origin is kept in arrays that are indexed by `Origin.slot`, a small number that the node assigns to each
// origin that it stores.
//
// Invariant: an origin has a `Flight` exactly while that flight has rumors or is in the queue of a `CourseSender`.

import { append, lowerBound } from '../../collections.js';
import type { Pacer } from '../../peers/meters.js';
import { type QueuedPacket, sendUnqueued } from '../../protocol/context.js';
import { invariant } from '../../protocol/invariant.js';
import type { BulkPacket, Checkpoint, MessageRange, Rumor, Status, Want } from '../../protocol/packet.js';
import { type Peer } from '../../protocol/peer.js';
import { lastOf, type RumorBatch } from '../../protocol/rumor-batch.js';
import { type Origin } from '../../rumors/origin.js';
import { type NodeComponents } from '../components.js';
import { pingUnvalidatedPeer } from '../statuses.js';
import { type VectorComparison } from '../vector-comparison.js';
import type { SequencePool } from './packet-sequence.js';

/** Time of an event that has not happened. It is earlier than any other time. */
const NEVER = Number.NEGATIVE_INFINITY;

/** Number of unacknowledged rumors at which a sender counts as busy. */
const BUSY_THRESHOLD = 4;

/**
 * Time for which a node under load withholds an origin's rumors from a peer that has just received some from other
 * nodes. A longer delay would prevent more duplicates, but slow the repair if the other nodes stop sending.
 */
const SUPPRESSION_DELAY_MS = 5;

/**
 * Fraction of a peer's progress that this node's rumors must account for. Below this fraction, the peer counts as
 * receiving the origin from other nodes.
 */
const MIN_OWN_FRACTION = 2 / 3;

/** Number of origin slots above which `prune` discards what is known about idle origins. */
const MAX_RETAINED_ORIGINS = 64;

/** A rumor that has been sent but not acknowledged. */
interface InFlight {
  readonly rumor: Rumor;
  /** The part of the window that the rumor takes, in bytes, or 0 once a checkpoint has moved it to the stream. */
  bytes: number;
  /** Time of the last transmission. */
  sentAt: number;
}

/** One origin's unacknowledged rumors that were sent at once. */
export class Flight {
  /** The rumors in flight, in ascending order of ID. */
  inFlight: InFlight[] = [];

  // The following fields are for a `CourseSender`, whose send queue consists of flights.

  /** Whether the origin is in the send queue. */
  isQueued = false;
  /** Number of times that the peer's first missing rumor has been retransmitted since `retriedSince`. */
  retries = 0;
  retriedSince = 0;
  /** Time until which the origin's missing rumors are not sent, because the retransmissions had no effect. */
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

/** The callbacks through which the delivery layer consults the dissemination strategy. */
export interface DeliveryListener {
  /** Called when a peer has not acknowledged a rumor within `ackTimeout`. */
  onTimeout?(rumor: Rumor, peer: Peer): void;
  /** Called when a report acknowledges a rumor that was sent at once, or the last of the queued rumors. */
  onAcknowledgedByReport?(rumor: Rumor, peer: Peer): void;
  /**
   * Returns how long the peer may delay acknowledgments, in milliseconds. The delay is added to the minimum
   * retransmission timeout, like `max_ack_delay` in RFC 9002.
   */
  ackDelayOf?(peer: Peer): number;
}

/** The state and services that all senders of a node share. */
export interface SenderHost {
  readonly listener: DeliveryListener;
  /** Number of the current event-loop iteration. */
  readonly iteration: number;
  /** Number of open senders. */
  readonly size: number;
  /** Whether this node is currently accepting rumors at a high rate. */
  readonly isLoaded: boolean;
  /** The rate limiter for all course neighbors that are catching up. */
  readonly catchUp: Pacer;
  /** The state that the numbered packets of all senders share. */
  readonly pool: SequencePool;
  /** Number of times that a rumor was resent to a peer that had not acknowledged it yet. */
  retransmissionCount: number;
  /** Returns whether the rate limit allows sending a rumor that the peer already has, and consumes one unit if so. */
  trySpendRedundantCopy(): boolean;
  /** Calls `Sender.onTimer` no later than `time`. */
  armBy(time: number): void;
  /** Flushes a sender at the end of this event-loop iteration. */
  wake(sender: { flush(): void }): void;
}

/** A question about what the neighbor has received of `origins`, and which of the `ranges` it has saved. */
export interface ProgressQuery {
  readonly number: number;
  readonly origins: readonly Origin[];
  readonly ranges: readonly MessageRange[];
}

/** Selects the missing ranges that a sender repairs. */
export interface MissingRangeFilter {
  /**
   * Called if a Status shows that the peer is missing rumors of `origin`. Returns true to suppress the repair, for
   * example because the strategy has queued a tree entry for the peer instead.
   *
   * @param mayAwaitIds Whether the Status is empty and the peer may be in ID recovery after a restart.
   */
  onBehind(origin: Origin, peer: Peer, mayAwaitIds?: boolean): boolean;
}

/** The rumors from a peer that this node has not acknowledged yet. */
export interface PendingAck {
  /** The last rumor of each rumor batch. */
  rumors: Rumor[];
  /** Number of rumors in those batches. */
  count: number;
  /** Whether at least one of the rumors was new to this node. */
  hasNewRumor: boolean;
  /** Deadline of the acknowledgment, or undefined if it has not been delayed. */
  dueAt: number | undefined;
}

/** The rumors and acknowledgments that are outstanding with one neighbor. Times are monotonic milliseconds. */
export abstract class Sender {
  /** Time of the last activity in either direction. */
  usedAt = 0;
  isSilent = false;
  /** The acknowledgment that this node owes the peer. ../acknowledgments.ts decides when to send it. */
  pendingAck: PendingAck | undefined;
  /** Time of the last request for missing rumors, or undefined if the next request is not rate-limited. */
  requestedAt: number | undefined;
  /**
   * For each origin slot, the first ID that the peer may be missing. Undefined for origins that are not tracked. The
   * array starts with one element to save memory, because an empty array grows by many elements at once.
   */
  protected nextIds: (number | undefined)[] = [undefined];
  /** For each origin slot, the last time at which the peer got most of that origin's rumors from other nodes. */
  protected receivedFromOthersAt: (number | undefined)[] = [];
  readonly flights = new Map<Origin, Flight>();
  /** Number of rumors in all flights. */
  protected inFlightCount = 0;
  /** Size of the rumors in all flights, except for the rumors that a checkpoint has moved to the stream. */
  flightBytes = 0;
  /** Time at which `inFlightCount` last rose from zero. */
  protected inFlightSince = 0;
  /**
   * Whether the sender has ever had `BUSY_THRESHOLD` rumors in flight. A busy sender solicits an acknowledgment after
   * a timeout that is based on the round-trip time, instead of waiting for `ackTimeout`.
   */
  protected isBusy = false;
  /** Whether the sender has ever abandoned a rumor after `ackTimeout`. Unlike `isSilent`, it is not reset. */
  protected hasEverTimedOut = false;
  /** Time of the peer's last version vector or checkpoint report, or -1 if there was none. */
  protected heardAt = -1;
  /** Time of the first rumor that was sent after `heardAt`, or undefined if no response is pending. */
  protected unansweredSince: number | undefined;

  constructor(
    protected readonly parts: NodeComponents,
    protected readonly host: SenderHost,
    readonly peer: Peer,
  ) {}

  // What each kind of sender decides about rumors for the peer.

  /** Whether a rumor may be sent at once. */
  protected abstract get hasWindowSpace(): boolean;
  /** Queues an origin's rumors below `end`, which have not fit in the window. `isNew` is false after a coin flip. */
  protected abstract queueRumors(origin: Origin, end: number, isNew: boolean): void;
  /** Sends or queues the rumors that a Status shows to be missing. Returns whether the peer still needs any. */
  abstract repair(comparison: VectorComparison, filter: MissingRangeFilter | undefined): boolean;
  /** Sends an origin's rumors from `firstId` on, whatever the peer's next ID is. */
  abstract sendFrom(origin: Origin, firstId: number): void;
  /** Returns when to call `solicitAck` if the oldest rumor in flight was sent at `sentAt`, or Infinity. */
  protected abstract solicitAckAt(sentAt: number): number;
  /** Prompts the peer for an acknowledgment, normally because one is overdue. */
  protected abstract solicitAck(now: number): void;
  /** Asks the peer what it has received, for a caller that waits for replicas or for a drain. */
  abstract query(query: ProgressQuery): void;
  /** Applies the answer to a checkpoint. */
  onReport?(report: Checkpoint): void;
  /** Schedules a checkpoint if data is in flight, because that data may have gone to the peer before it restarted. */
  onPossibleRestart?(checkpointAt: number): void;
  /** Called after this node has sent its whole reply to a Status. */
  onReplied?(): void;

  // What each kind of sender decides about Statuses for the peer: requests for rumors, and acknowledgments.

  /** Returns the Status that asks for the rumors that this node is missing. */
  abstract buildRequest(comparison: VectorComparison): Status;
  /** Whether a request may be sent while the peer is still missing rumors itself. */
  abstract get requestsEagerly(): boolean;
  /** Whether the peer expects acknowledgments to be delayed under load. */
  abstract get expectsAckDelay(): boolean;
  /** Acknowledges rumors. `unknown` has the entries for the rumors whose origins this node does not store. */
  abstract sendAck(origins: Set<Origin>, unknown: readonly Want[], hasNewRumor: boolean): void;

  // Life cycle.

  /** Time after which a rumor that was sent at once counts as unacknowledged, in milliseconds. */
  get ackTimeout(): number {
    return this.parts.settings.ackTimeout;
  }

  /** Whether no rumors are in flight or queued. */
  get isIdle(): boolean {
    return this.flights.size === 0;
  }

  /**
   * Whether the sender may be closed at once. Closing forgets that the sender is busy, that the peer is silent and when
   * the last request was sent. Under load, the sender would also be needed again soon.
   */
  get isDisposable(): boolean {
    if (!this.isIdle || this.pendingAck !== undefined || this.isBusy || this.isSilent || this.host.isLoaded)
      return false;
    const { context, settings } = this.parts;
    return context.now - (this.requestedAt ?? NEVER) >= settings.minStatusReplyInterval;
  }

  /** Continues the work of the other kind of sender, after the peer's capabilities have changed. */
  takeOver(previous: Sender): void {
    const { isSilent, pendingAck, requestedAt, nextIds, heardAt, unansweredSince } = previous;
    for (const { origin, inFlight } of previous.flights.values())
      for (const { rumor, sentAt } of inFlight) this.onSent(origin, rumor, sentAt);
    // This comes after `onSent`, which has set `unansweredSince` as if the rumors were new.
    Object.assign(this, { isSilent, pendingAck, requestedAt, nextIds, heardAt, unansweredSince });
    for (const { origin, isQueued } of previous.flights.values())
      if (isQueued) this.queueRumors(origin, origin.nextId, true);
    previous.close();
  }

  /** Stops all activity of the sender. */
  close(): void {
    this.pendingAck = undefined;
  }

  // Sending.

  /**
   * Sends the rumors of a batch that fit in the window, and queues the rest. Returns whether any rumor was sent.
   *
   * @param isNew False if mongering forwards the rumors again after a coin flip.
   * @param _wasStreamed Whether this node has received the rumors in a stream.
   */
  trySend(batch: RumorBatch, origin: Origin, isNew = true, _wasStreamed = false): boolean {
    // Without a Status for this origin, assume that the peer has the earlier rumors. Its acknowledgment corrects that.
    const nextId = (this.nextIds[origin.slot] ??= batch[0].id);
    const flight = this.flights.get(origin);
    let isAnySent = false;
    for (const rumor of batch) {
      // A copy is already in flight, and its acknowledgment is not overdue yet.
      if (flight !== undefined && flight.sentAt(rumor.id) > this.parts.context.now - this.ackTimeout) continue;
      const isMissing = rumor.id >= nextId;
      // Mongering also picks peers that have the rumor. A rate limit bounds the cost of those copies.
      const isRedundant = !isMissing || (!isNew && this.probablyHas(rumor));
      if (isRedundant && !this.host.trySpendRedundantCopy()) continue;
      const hasSpace = isNew ? this.hasWindowSpace : this.hasSpaceAfterCoinFlip;
      if (isMissing && !hasSpace) {
        // Do not queue rumors for a silent peer, because the queue would refill the window after every timeout. The
        // peer's next Status will reveal what it is missing.
        if (!this.isSilent) this.queueRumors(origin, lastOf(batch).id + 1, isNew);
        break;
      }
      // A rumor that the peer already has is not worth queuing, but the peer may be missing the rest of the batch.
      if (!hasSpace) continue;
      // After a coin flip, the strategy emits its own event.
      const isSent = isNew ? this.sendAndEmit(origin, rumor) : this.send(origin, rumor);
      if (isSent) isAnySent = true;
      // The amplification limit has blocked the rumor. The peer's replies to Status pings raise that limit.
      else if (isNew) pingUnvalidatedPeer(this.parts, this.peer, rumor, origin);
    }
    if (isAnySent) this.armTimer();
    return isAnySent;
  }

  /** Sends a packet that is not a rumor (see `PacketQueues.enqueue`). By default, it leaves at once and unnumbered. */
  enqueue(packet: BulkPacket): QueuedPacket | undefined {
    return sendUnqueued(this.parts.context, packet, this.peer);
  }

  /** Whether private messages are waiting for the window. */
  get hasUnsentMessages(): boolean {
    return false;
  }

  /** Whether the sender may still send or resend a private message. */
  get hasUnconfirmedMessages(): boolean {
    return false;
  }

  /** Sends a rumor even if the window is full. Returns false if the amplification limit blocks the packet. */
  sendImmediately(origin: Origin, rumor: Rumor): boolean {
    this.nextIds[origin.slot] ??= rumor.id;
    const isSent = this.send(origin, rumor);
    if (isSent) this.armTimer();
    return isSent;
  }

  /** Sends a rumor and emits a `mongering` event. Returns false if the amplification limit blocks the packet. */
  protected sendAndEmit(origin: Origin, rumor: Rumor): boolean {
    const { outbox } = this.parts.context;
    if (!this.send(origin, rumor)) return false;
    if (outbox.wants('mongering')) outbox.emit({ kind: 'mongering', rumor, to: this.peer });
    return true;
  }

  private send(origin: Origin, rumor: Rumor): boolean {
    const { now, outbox } = this.parts.context;
    if (!outbox.send(rumor, this.peer)) return false;
    if (this.onSent(origin, rumor, now) !== NEVER) this.host.retransmissionCount++;
    return true;
  }

  /** Returns the number of bytes of the window that a rumor takes. Call this method once per transmission. */
  charge(rumor: Rumor): number {
    return rumorSize(this.parts, rumor);
  }

  /** Records that a rumor is in flight. Returns its previous send time, or -Infinity for a first transmission. */
  protected onSent(origin: Origin, rumor: Rumor, now: number): number {
    const flight = this.openFlight(origin);
    const index = flight.indexOf(rumor.id);
    const existing = flight.inFlight[index];
    const bytes = this.charge(rumor);
    const sent = { rumor, bytes, sentAt: now };
    this.usedAt = now;
    this.unansweredSince ??= now;
    // A retransmission replaces the earlier copy, so that the rumor takes its part of the window only once.
    if (existing?.rumor.id === rumor.id) {
      this.flightBytes += bytes - existing.bytes;
      flight.inFlight[index] = sent;
      return existing.sentAt;
    }
    if (existing === undefined) flight.inFlight = append(flight.inFlight, sent);
    else flight.inFlight.splice(index, 0, sent);
    this.flightBytes += bytes;
    if (this.inFlightCount++ === 0) this.inFlightSince = now;
    if (this.inFlightCount >= BUSY_THRESHOLD) this.isBusy = true;
    return NEVER;
  }

  /** A copy after a coin flip is often a duplicate, so under load it may use only a window that is empty. */
  private get hasSpaceAfterCoinFlip(): boolean {
    return this.hasWindowSpace && (this.inFlightCount === 0 || !this.host.isLoaded);
  }

  /**
   * Guesses whether the peer has a recent rumor. It does if the rumor came from it. It probably does if its last packet
   * was a rumor, a Status or a tree packet that arrived after the rumor, because such an exchange tends to reveal and
   * repair a missing rumor. A copy after a coin flip then counts as redundant. Under load, the result is false, and
   * `hasSpaceAfterCoinFlip` limits the copies instead.
   */
  private probablyHas(rumor: Rumor): boolean {
    if (this.host.isLoaded) return false;
    const entry = this.parts.rumors.recentEntry(rumor);
    return (
      entry !== undefined && (entry.receivedFrom === this.peer || !this.parts.peers.mayBeBehind(this.peer, entry.at))
    );
  }

  /**
   * Returns whether other neighbors are already sending this origin's rumors to the peer. Under load, several nodes see
   * the same missing range at once, so this node waits until the peer stops making progress.
   */
  protected isReceivingFromOthers(origin: Origin): boolean {
    const servedAt = this.receivedFromOthersAt[origin.slot];
    if (servedAt === undefined) return false;
    return this.parts.context.now - servedAt < SUPPRESSION_DELAY_MS && this.host.isLoaded;
  }

  // Acknowledgments.

  /** Returns the first ID of an origin that the peer may be missing. */
  nextIdOf(origin: Origin): number {
    return this.nextIds[origin.slot] ?? 1;
  }

  /** Records that the peer has an origin's rumors below `nextId`, without acknowledging any. */
  recordHas(origin: Origin, nextId: number): void {
    this.nextIds[origin.slot] = Math.max(this.nextIdOf(origin), nextId);
  }

  /** Returns whether an origin has a flight, so that the sender is waiting for a Status that lists the origin. */
  awaits(origin: Origin): boolean {
    return this.flights.has(origin);
  }

  /** Updates the sender from a Status and returns the rumors that the Status acknowledges. */
  onStatus({ listed, nextIds }: VectorComparison): readonly Rumor[] {
    this.onHeard(this.parts.context.now);
    const acknowledged: Rumor[] = [];
    for (const origin of listed) {
      // An origin that the sender does not track has nothing in flight, and an entry for it would only cost memory.
      if (this.nextIds[origin.slot] === undefined) continue;
      for (const rumor of this.onAcknowledged(origin, nextIds[origin.slot] as number)) acknowledged.push(rumor);
    }
    return acknowledged;
  }

  /**
   * Handles an acknowledgment that names an origin but no ID, with which the reference dialect answers a route rumor.
   * Returns the route rumors that precede the first message in flight, which now count as acknowledged.
   */
  onRouteRumorAck(origin: Origin): readonly Rumor[] {
    const flight = this.flights.get(origin);
    if (flight === undefined) return [];
    const firstMessage = flight.inFlight.findIndex(({ rumor }) => rumor.kind === 'rumor');
    return this.takeInFlight(flight, firstMessage < 0 ? undefined : firstMessage);
  }

  /**
   * Handles the first Status of a new peer, or of a peer that had sent no packet for `Peers.absenceThreshold`. Rumors
   * that were sent while the peer was silent are considered lost, so that the reply to this Status can send them again.
   */
  onReturned(_isFarBehind: boolean): void {
    if (this.isSilent) for (const flight of this.flights.values()) this.takeInFlight(flight);
  }

  /** Records that a Status or a report has arrived. It leaves `isSilent` set, because `onReturned` may follow. */
  protected onHeard(now: number): void {
    this.heardAt = this.usedAt = now;
    this.unansweredSince = undefined;
  }

  /** Records that the peer has all rumors of an origin below `nextId`. Returns the newly acknowledged rumors. */
  protected onAcknowledged(origin: Origin, nextId: number): readonly Rumor[] {
    const { now } = this.parts.context;
    const gained = nextId - this.nextIdOf(origin);
    const flight = this.flights.get(origin);
    this.nextIds[origin.slot] = nextId;
    const acknowledged = flight === undefined ? [] : this.takeInFlight(flight, flight.indexOf(nextId));
    // If the peer has advanced by 30 IDs and only 2 of them were in flight here, other nodes are sending it the rest.
    if (acknowledged.length < gained * MIN_OWN_FRACTION && this.host.isLoaded)
      this.receivedFromOthersAt[origin.slot] = now;
    return acknowledged;
  }

  /** Removes and returns the first `count` rumors in flight of an origin, because they were acknowledged or lost. */
  protected takeInFlight(flight: Flight, count = flight.inFlight.length): Rumor[] {
    const taken = flight.inFlight.splice(0, count);
    this.inFlightCount -= taken.length;
    for (const { bytes } of taken) this.flightBytes -= bytes;
    this.removeIfEmpty(flight);
    return taken.map(({ rumor }) => rumor);
  }

  // Timeouts.

  /** Time at which `onTimer` has work to do, or Infinity. */
  get dueAt(): number {
    const oldest = this.findOldestSentAt();
    const expiresAt = Math.min(this.unansweredSince ?? oldest, oldest) + this.ackTimeout;
    return Math.min(expiresAt, this.solicitAckAt(oldest));
  }

  /** Called by the timer that all senders of the node share, so also when this sender has nothing to do. */
  onTimer(now: number): void {
    this.expire(now);
    if (this.solicitAckAt(this.findOldestSentAt()) <= now) this.solicitAck(now);
  }

  /** Arms the timer for a lower bound of `dueAt`, which avoids a scan of the rumors in flight. */
  protected armTimer(): void {
    const { now } = this.parts.context;
    this.host.armBy(Math.max(now, Math.min(now + this.ackTimeout, this.solicitAckAt(this.inFlightSince))));
  }

  /** Lower limit of the retransmission timeout, which includes the time for which the peer delays acknowledgments. */
  protected get minTimeout(): number {
    return this.parts.settings.minRetransmitTimeout + this.ackDelay;
  }

  /** Time for which the peer delays acknowledgments, in milliseconds. It is 0 unless the peer is a tree neighbor. */
  protected get ackDelay(): number {
    return this.host.listener.ackDelayOf?.(this.peer) ?? 0;
  }

  /**
   * Abandons rumors that have been in flight for `ackTimeout`. If the peer has not responded in that time, marks the
   * sender as silent and abandons all rumors in flight.
   */
  private expire(now: number): void {
    const cutoff = now - this.ackTimeout;
    const isUnanswered = this.unansweredSince !== undefined && this.unansweredSince <= cutoff;
    if (isUnanswered) this.onSilent();
    for (const flight of this.flights.values()) {
      const firstRecent = flight.inFlight.findIndex(({ sentAt }) => sentAt > cutoff);
      const count = isUnanswered || firstRecent < 0 ? flight.inFlight.length : firstRecent;
      if (count === 0) continue;
      this.hasEverTimedOut = true;
      for (const rumor of this.takeInFlight(flight, count)) this.host.listener.onTimeout?.(rumor, this.peer);
    }
  }

  protected onSilent(): void {
    this.isSilent = true;
    this.unansweredSince = undefined;
  }

  /** Returns the earliest send time among the first rumors in flight of all origins, or Infinity if there are none. */
  private findOldestSentAt(): number {
    let oldest = Number.POSITIVE_INFINITY;
    for (const { inFlight } of this.flights.values()) oldest = Math.min(oldest, inFlight[0]?.sentAt ?? oldest);
    return oldest;
  }

  // State per origin.

  /** Discards all state of an origin. */
  removeOrigin(origin: Origin): void {
    const flight = this.flights.get(origin);
    if (flight !== undefined) this.takeInFlight(flight);
    this.flights.delete(origin);
    // Deleting instead of assigning keeps a sparse array small.
    Reflect.deleteProperty(this.nextIds, origin.slot);
    Reflect.deleteProperty(this.receivedFromOthersAt, origin.slot);
  }

  /** Frees the memory of the origins without a flight if the arrays have grown beyond `MAX_RETAINED_ORIGINS` slots. */
  prune(): void {
    const { nextIds } = this;
    if (nextIds.length <= MAX_RETAINED_ORIGINS) return;
    this.nextIds = [];
    this.receivedFromOthersAt = [];
    for (const { slot } of this.flights.keys()) this.nextIds[slot] = nextIds[slot];
  }

  protected openFlight(origin: Origin): Flight {
    let flight = this.flights.get(origin);
    if (flight === undefined) this.flights.set(origin, (flight = new Flight(origin)));
    return flight;
  }

  protected removeIfEmpty(flight: Flight): void {
    if (!flight.isQueued && flight.inFlight.length === 0) this.flights.delete(flight.origin);
  }

  checkInvariants(): void {
    const { peer, inFlightCount, flightBytes } = this;
    let count = 0;
    let bytes = 0;
    for (const { origin, inFlight, isQueued } of this.flights.values()) {
      const values = { peer, origin: origin.name };
      invariant(inFlight.length > 0 || isQueued, 'a flight has rumors or is queued', values);
      invariant(this.parts.rumors.find(origin.name) === origin, 'a flight belongs to a stored origin', values);
      count += inFlight.length;
      for (const sent of inFlight) bytes += sent.bytes;
    }
    const values = { peer, inFlightCount, count, flightBytes, bytes };
    invariant(inFlightCount === count && flightBytes === bytes, 'a sender counts exactly its rumors in flight', values);
  }
}

/** Returns the size of a rumor without the headers, which it shares with the other rumors of its bundle. */
export function rumorSize({ context: { outbox } }: NodeComponents, rumor: Rumor): number {
  return outbox.sizeOf(rumor) - (outbox.overheadBytes ?? 0);
}
