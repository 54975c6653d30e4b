// The sender for a node of the EPFL course (CS-438), or for a neighbor that has not announced its capabilities yet.
//
// At most `sendWindow` rumors are in flight, or twice as many to fill a missing range. The origins of further rumors
// wait in a queue. A Status is the only feedback. If none arrives while rumors are queued or the sender is busy, the
// first rumor
// in flight is sent again. See "Terms" in docs/design/sender.md.

import { RttEstimator } from '../../peers/meters.js';
import { invariant } from '../../protocol/invariant.js';
import { type Rumor, routeRumor, type Status, type Want } from '../../protocol/packet.js';
import { type Origin } from '../../rumors/origin.js';
import {
  fullStatusFor,
  MAX_CHEAP_STATUS_BYTES,
  type MissingRange,
  maxStatusBytesFor,
  pingUnvalidatedPeer,
  sendableRange,
} from '../statuses.js';
import { type VectorComparison } from '../vector-comparison.js';
import { type Flight, type MissingRangeFilter, type ProgressQuery, Sender } from './sender.js';

/** Sends rumors with a fixed window, using only the packets of the course. */
export class CourseSender extends Sender {
  /** The origins whose rumors the peer is missing. */
  private queue: Flight[] = [];
  private readonly rtt = new RttEstimator();
  /** Whether the peer was absent and is far behind, so that its missing rumors are sent at `catchUpRate`. */
  private isCatchingUp = false;
  /** Number of retransmission timeouts since the peer's last Status. */
  private retransmitTimeoutCount = 0;
  /** Whether sending is paused only because of the `catchUpRate` limit. */
  private isWaitingForPacer = false;
  /** Number of times that sending has paused because of `catchUpRate`. */
  private pauseCount = 0;
  /** Time of the last rate-limited acknowledgment, if any. */
  private acknowledgedAt: number | undefined;

  override get isDisposable(): boolean {
    const { context, settings } = this.parts;
    return (
      super.isDisposable &&
      (this.acknowledgedAt === undefined || context.now - this.acknowledgedAt >= settings.ackTimeout)
    );
  }

  // The queue.

  protected queueRumors(origin: Origin): void {
    this.enqueueOrigin(origin, true);
  }

  sendFrom(origin: Origin, firstId: number): void {
    this.nextIds[origin.slot] = firstId;
    this.enqueueOrigin(origin, false);
    this.sendMissing();
  }

  repair(comparison: VectorComparison, filter: MissingRangeFilter | undefined): boolean {
    this.enqueueMissingRanges(comparison, filter);
    if (this.queue.length > 0) this.sendMissing();
    this.isCatchingUp &&= this.queue.length > 0;
    return this.queue.length > 0;
  }

  /**
   * Queues the origins whose rumors the peer is missing.
   *
   * If the queue is full, an origin that appears in the peer's Status evicts a random origin. Listed origins have
   * priority because the peer already tracks them, whereas it may have no room for new origins.
   */
  private enqueueMissingRanges(comparison: VectorComparison, filter: MissingRangeFilter | undefined): void {
    const { listed, behind, unlistedFrom } = comparison;
    const { peers, context } = this.parts;
    const isRestricted = this.host.size > MAX_UNRESTRICTED_SENDERS || peers.isUnvalidated(this.peer);
    const capacity = isRestricted ? MAX_BEHIND_ORIGINS_RESTRICTED : MAX_BEHIND_ORIGINS;
    const enqueue = ({ origin, from }: MissingRange): void => {
      if (filter?.isServed(origin, this.peer)) return;
      if (this.queue.length >= capacity && !this.flights.get(origin)?.isQueued)
        this.evict(context.random.below(this.queue.length));
      this.nextIds[origin.slot] = from;
      this.enqueueOrigin(origin, false);
    };
    for (let at = 0; at < unlistedFrom; at++) enqueue(behind[at] as MissingRange);
    const count = behind.length - unlistedFrom;
    const first = listed.length >= MIN_TRUNCATED_ENTRIES && count > 0 ? context.random.below(count) : 0;
    for (let step = 0; step < count && this.queue.length < capacity; step++)
      enqueue(behind[unlistedFrom + ((first + step) % count)] as MissingRange);
  }

  /**
   * Adds an origin to the send queue. If `isUrgent` is true, the origin goes to the front, so that a new rumor does not
   * have to wait while the peer catches up on thousands of other origins.
   */
  private enqueueOrigin(origin: Origin, isUrgent: boolean): void {
    const flight = this.openFlight(origin);
    if (flight.isQueued) return;
    flight.isQueued = true;
    if (isUrgent) this.queue.unshift(flight);
    else this.queue.push(flight);
  }

  /** Removes the origins for which `keep` returns false from the send queue. */
  private filterQueue(keep: (flight: Flight, position: number) => boolean): void {
    this.queue = this.queue.filter((flight, position) => {
      flight.isQueued = keep(flight, position);
      this.removeIfEmpty(flight);
      return flight.isQueued;
    });
  }

  /** Empties the send queue. The peer's next Status will reveal the missing ranges again. */
  private clearQueue(): void {
    this.filterQueue(() => false);
  }

  /**
   * Removes the origin at a position from the send queue. The peer's next Status will reveal its missing range again.
   */
  private evict(position: number): void {
    const [flight] = this.queue.splice(position, 1) as [Flight];
    flight.isQueued = false;
    if (flight.inFlight.length === 0) this.removeOrigin(flight.origin);
  }

  override removeOrigin(origin: Origin): void {
    const flight = this.flights.get(origin);
    if (flight?.isQueued) this.queue.splice(this.queue.indexOf(flight), 1);
    this.rtt.removeOrigin(origin);
    super.removeOrigin(origin);
  }

  // Sending.

  /** Sends as many of the peer's missing rumors as the window and rate limit allow, and schedules the rest. */
  private sendMissing(): void {
    this.sendQueued();
    if (!this.isIdle) this.armTimer();
  }

  /**
   * Sends missing rumors origin by origin. During catch-up, the queue is rotated periodically so that an origin with
   * many rumors does not starve the others.
   */
  private sendQueued(): void {
    this.isWaitingForPacer = false;
    this.filterQueue((flight, position) => {
      const nextId = this.nextIdOf(flight.origin);
      if (nextId >= flight.origin.nextId) return false;
      const mayWait = position >= MIN_SCANNED_ORIGINS && flight.inFlight.length === 0;
      if (mayWait && (this.isWaitingForPacer || !this.hasUrgentSpace(nextId))) return true;
      return this.sendMissingOf(flight, nextId);
    });
    if (this.isWaitingForPacer && ++this.pauseCount % PAUSES_PER_ORIGIN === 0)
      this.queue.push(this.queue.shift() as Flight);
  }

  /** Sends an origin's rumors from `nextId` on. Returns false if this node has nothing that the peer can use. */
  private sendMissingOf(flight: Flight, nextId: number): boolean {
    const { now } = this.parts.context;
    const { origin } = flight;
    if ((!this.isCatchingUp && this.isReceivingFromOthers(origin)) || this.isSuspended(flight)) return true;
    const { from, to: end } = sendableRange(this.parts, origin, nextId, this.peer);
    if (nextId >= end || nextId < from) return false;
    const lostBefore = now - this.retransmitTimeout;
    for (let id = nextId; id < end; id++) {
      const sentAt = flight.sentAt(id);
      if (sentAt > lostBefore) continue;
      if (sentAt === Number.NEGATIVE_INFINITY && !this.hasWindowSpace && !this.fillsMissingRange(flight, id)) break;
      if (this.isCatchingUp && !this.host.catchUp.isReady(now)) {
        this.isWaitingForPacer = true;
        break;
      }
      // The range includes these kinds of holes only if the peer needs a placeholder.
      const hole = origin.holes?.find(id)?.kind;
      const rumor = hole === 'abandoned' || hole === 'unknown' ? routeRumor(origin.name, id) : origin.get(id);
      // The rumor is being read from disk. Try again shortly, in the same way as after a pause for the rate limit.
      if (rumor === undefined) this.isWaitingForPacer = true;
      if (rumor === undefined || !this.monger(origin, rumor)) break;
      if (this.isCatchingUp) this.host.catchUp.spend(now, 1);
    }
    return true;
  }

  /**
   * Returns whether a missing rumor may be sent even though the send window is full. This is allowed if the rumor fills
   * a missing range, because the peer may be unable to accept any of the rumors in flight until that range is filled.
   */
  private fillsMissingRange({ origin, inFlight }: Flight, id: number): boolean {
    const nextId = this.nextIdOf(origin);
    const blocksLaterRumors = id === nextId || id < (inFlight.at(-1)?.rumor.id ?? 0);
    return blocksLaterRumors && this.hasUrgentSpace(nextId);
  }

  /**
   * Returns whether the larger window for rumors that fill a missing range has space. A quarter of this window is
   * reserved for origins that the peer already has, because the peer may reject new origins if its origin table is
   * full.
   */
  private hasUrgentSpace(nextId: number): boolean {
    return this.inFlightCount < this.parts.settings.sendWindow * (nextId > 1 ? 2 : 1.5);
  }

  /**
   * Returns whether sending is suspended for this origin, and starts a suspension if necessary (L9).
   *
   * If a peer is still missing a rumor after repeated retransmissions, the datagram may be too large for the path. The
   * origin is then suspended for a while, so that it does not block other origins.
   */
  private isSuspended(flight: Flight): boolean {
    const { now } = this.parts.context;
    const { ackTimeout } = this.parts.settings;
    if (now < flight.suspendedUntil) return true;
    if (flight.retries < MIN_RETRIES_BEFORE_SUSPENSION || now - flight.retriedSince < ackTimeout) return false;
    this.takeInFlight(flight);
    flight.retries = 0;
    flight.suspendedUntil = now + SUSPENSION_FACTOR * ackTimeout;
    return true;
  }

  protected get hasWindowSpace(): boolean {
    return this.inFlightCount < this.parts.settings.sendWindow;
  }

  /**
   * Handles an unvalidated peer to which the amplification limit allows no rumor to be sent yet. Clears the send queue
   * and sends small Statuses, because each reply from the peer raises the limit.
   */
  override onReplied(): void {
    if (this.queue.length === 0 || this.inFlightCount > 0 || !this.parts.peers.isUnvalidated(this.peer)) return;
    const shorter = (a: Flight, b: Flight): Flight => (b.origin.name.length < a.origin.name.length ? b : a);
    const { origin } = this.queue.reduce(shorter);
    const missing = origin.get(this.nextIdOf(origin));
    this.clearQueue();
    if (missing !== undefined) pingUnvalidatedPeer(this.parts, this.peer, missing, origin);
  }

  protected override onSent(origin: Origin, rumor: Rumor, now: number): number {
    const sentBefore = super.onSent(origin, rumor, now);
    const isFirst = sentBefore === Number.NEGATIVE_INFINITY;
    this.rtt.onSent(origin, rumor.id, now, isFirst, this.parts.settings.ackTimeout);
    if (isFirst) return sentBefore;
    // Count a retry only if the peer has responded since the previous copy and is still missing exactly this rumor.
    const flight = this.flights.get(origin) as Flight;
    if (this.heardAt >= sentBefore && rumor.id === this.nextIdOf(origin) && flight.retries++ === 0)
      flight.retriedSince = now;
    return sentBefore;
  }

  // Feedback and retransmission.

  protected override onHeard(now: number): void {
    super.onHeard(now);
    this.retransmitTimeoutCount = 0;
  }

  protected override onAcknowledged(origin: Origin, nextId: number): readonly Rumor[] {
    const { now } = this.parts.context;
    const gained = nextId - this.nextIdOf(origin);
    const flight = this.flights.get(origin);
    if (gained > 0) this.rtt.onAcknowledged(origin, nextId, now, this.parts.settings.ackTimeout);
    else if (flight !== undefined && flight.inFlight.length > 0) this.rtt.onStuck();
    if (gained > 0 && flight !== undefined) flight.retries = flight.suspendedUntil = 0;
    return super.onAcknowledged(origin, nextId);
  }

  override onReturned(isFarBehind: boolean): void {
    super.onReturned(isFarBehind);
    this.isCatchingUp = isFarBehind;
  }

  protected override onSilent(): void {
    super.onSilent();
    this.isCatchingUp = false;
    this.clearQueue();
  }

  /** Retransmitting before `ackTimeout` is worthwhile only if one lost datagram could delay several rumors. */
  protected solicitAckAt(sentAt: number): number {
    const isWaiting = this.queue.length > 0 || (this.isBusy && this.inFlightCount > 0);
    if (!isWaiting || this.parts.peers.isUnvalidated(this.peer)) return Number.POSITIVE_INFINITY;
    const since = Math.max(this.heardAt, this.inFlightCount > 0 ? sentAt : this.usedAt);
    const retransmitAt = since + this.retransmitTimeout * 2 ** this.retransmitTimeoutCount;
    return this.isWaitingForPacer ? Math.min(retransmitAt, this.host.catchUp.readyAt) : retransmitAt;
  }

  /** Continues with the queue, or retransmits the first rumor in flight to trigger a Status. */
  protected solicitAck(now: number): void {
    if (this.isWaitingForPacer && this.host.catchUp.isReady(now)) return this.sendQueued();
    this.retransmitTimeoutCount++;
    for (const { origin, inFlight } of this.flights.values()) {
      const [first] = inFlight;
      if (first === undefined) continue;
      if (first.sentAt < now) this.monger(origin, first.rumor);
      return;
    }
    this.sendQueued();
  }

  private get retransmitTimeout(): number {
    const { initialRetransmitTimeout, ackTimeout } = this.parts.settings;
    return Math.min(ackTimeout, this.rtt.timeout(this.minTimeout, initialRetransmitTimeout));
  }

  /** A course node reports its state only to acknowledge a rumor, so the query is an origin's latest rumor. */
  query({ number, origins }: ProgressQuery): void {
    const origin = origins[number % origins.length];
    const rumor = origin?.get(origin.nextId - 1);
    if (origin !== undefined && rumor !== undefined) this.trySend([rumor], origin, true, false);
  }

  // Statuses for the peer.

  /** A request can normally wait, because each acknowledgment from the peer lists all origins again. */
  get requestsEagerly(): boolean {
    return this.isCatchingUp;
  }

  get expectsAckDelay(): boolean {
    return false;
  }

  buildRequest({ listed }: VectorComparison): Status {
    return fullStatusFor(this.parts, this.peer, listed);
  }

  sendAck(origins: Set<Origin>, unknown: readonly Want[], hasNewRumor: boolean): void {
    const areAllRejected = origins.size === 0 && unknown.every(({ nextId }) => nextId !== 1);
    if (this.mayAcknowledge(areAllRejected, hasNewRumor))
      this.parts.context.outbox.send(fullStatusFor(this.parts, this.peer, [...origins]), this.peer);
  }

  /**
   * Returns whether an acknowledgment may be sent now. The rate limit prevents endless
   * exchanges of rumors and Statuses.
   *
   * When a Go implementation receives a Status that shows a missing range, it sends the first missing rumor, and this
   * node acknowledges that rumor with another Status. If two such exchanges with one peer overlap, every rumor keeps
   * arriving twice, which is expensive with a large version vector. Skipping the acknowledgment of a duplicate ends one
   * of the two exchanges.
   *
   * The longer interval `ackTimeout` applies in two cases in which the peer would never stop resending. In the first
   * case, the peer mistakes a truncated version vector for a complete one and resends the omitted origins. In the
   * second case, this node keeps rejecting the peer's rumors because its origin table is full.
   */
  private mayAcknowledge(areAllRejected: boolean, hasNewRumor: boolean): boolean {
    const { context, settings, vector } = this.parts;
    const bytes = maxStatusBytesFor(this.parts, this.peer);
    if (!areAllRejected && vector.fits(Math.min(MAX_CHEAP_STATUS_BYTES, bytes))) return true;
    const minInterval = areAllRejected || !vector.fits(bytes) ? settings.ackTimeout : settings.minRetransmitTimeout;
    const { acknowledgedAt } = this;
    if (!hasNewRumor && acknowledgedAt !== undefined && context.now - acknowledgedAt < minInterval) return false;
    this.acknowledgedAt = context.now;
    return true;
  }

  override checkInvariants(): void {
    super.checkInvariants();
    const { peer, queue, flights } = this;
    let count = 0;
    for (const { isQueued } of flights.values()) if (isQueued) count++;
    invariant(
      count === queue.length && queue.every((flight) => flight.isQueued && flights.get(flight.origin) === flight),
      'the queue of a course sender has exactly the queued flights',
      { peer, count, length: queue.length },
    );
  }
}

/**
 * Number of origins at the front of a peer's send queue that `sendQueued` always examines. The queue can contain
 * thousands of origins, so later ones are skipped while the send window or the rate limit blocks sending.
 */
const MIN_SCANNED_ORIGINS = 64;

/**
 * Number of times that the `catchUpRate` limit pauses sending before the next origin in the queue gets a turn. One to
 * eight rumors are sent between two pauses.
 */
const PAUSES_PER_ORIGIN = 128;

/**
 * Minimum number of retransmissions before sending is suspended for an origin. At least `ackTimeout` must also have
 * passed since the first retransmission.
 */
const MIN_RETRIES_BEFORE_SUSPENSION = 3;
/**
 * How long sending stays suspended for an origin, as a multiple of `ackTimeout`. The time is short because the network
 * path may work again.
 */
const SUSPENSION_FACTOR = 3;

/**
 * Maximum number of origins in the send queue of a peer that is behind. Further origins are queued after the peer's
 * next Status.
 */
const MAX_BEHIND_ORIGINS = 4_096;

/**
 * Reduced size limit of the send queue, which applies to unvalidated peers and when the node has many senders. Without
 * it, an attacker could exhaust memory by requesting all origins from many addresses.
 */
const MAX_BEHIND_ORIGINS_RESTRICTED = 64;
const MAX_UNRESTRICTED_SENDERS = 128;

/**
 * Number of entries at which a Status may have been truncated to fit a datagram. The neighbor may then already have
 * some of the omitted origins. This node therefore starts at a random origin when it sends their rumors.
 */
const MIN_TRUNCATED_ENTRIES = 128;
