// The sender for a node of the EPFL course (CS-438), or for a neighbor that has not announced its capabilities yet.
// Read sender.ts first.
//
// Such a neighbor gives only one kind of feedback: it answers each rumor with a Status. This sender therefore has a
// fixed window of `sendWindow` rumors. It queues origins instead of rumors, and each Status moves the window on
// (`repair`). If no Status arrives while origins are queued or the sender is busy, it sends the first rumor in flight
// again to provoke one (`solicitAck`).
//
// In two cases, the window alone does not decide what is sent:
//
// - A rumor is *blocking* if the peer needs it next, or before it can accept a later rumor in flight. If rumors 2..9
//   fill the window and the peer turns out to be missing rumor 1, no acknowledgment would free the window. A blocking
//   rumor may therefore exceed the window.
// - A peer is *catching up* if it is far behind when it appears or returns. Course nodes have no congestion control, so
//   all such peers share the rate limit `catchUpRate`.
//
// Read `repair`, `sendQueued` and `sendMissingOf` first.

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
  private isCatchingUp = false;
  /** Number of retransmission timeouts since the peer's last Status. */
  private retransmitTimeoutCount = 0;
  /** Whether sending has stopped for `catchUpRate` or for a disk read. */
  private isPaused = false;
  /** Number of times that sending has paused. */
  private pauseCount = 0;
  /** Time of the last rate-limited acknowledgment, if any. */
  private acknowledgedAt: number | undefined;

  /** Closing the sender too early would reset the rate limit of its acknowledgments. */
  override get isDisposable(): boolean {
    const { context, settings } = this.parts;
    return (
      super.isDisposable &&
      (this.acknowledgedAt === undefined || context.now - this.acknowledgedAt >= settings.ackTimeout)
    );
  }

  // The queue.

  /** The origin goes first, so that a new rumor does not wait while the peer catches up on thousands of others. */
  protected queueRumors(origin: Origin): void {
    this.enqueueOrigin(origin, 'front');
  }

  sendFrom(origin: Origin, firstId: number): void {
    this.nextIds[origin.slot] = firstId;
    this.enqueueOrigin(origin, 'back');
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
      if (filter?.onBehind(origin, this.peer)) return;
      if (this.queue.length >= capacity && !this.flights.get(origin)?.isQueued)
        this.evict(context.random.below(this.queue.length));
      this.nextIds[origin.slot] = from;
      this.enqueueOrigin(origin, 'back');
    };
    // `behind` has the origins that the Status lists, followed by those that it omits.
    for (let at = 0; at < unlistedFrom; at++) enqueue(behind[at] as MissingRange);
    const omittedCount = behind.length - unlistedFrom;
    // A long Status may have been truncated to fit a datagram, so the peer may already have some omitted origins. With
    // a fixed starting point, the same such origins would fill the queue after every Status.
    const mayBeTruncated = listed.length >= MIN_TRUNCATED_ENTRIES;
    const first = mayBeTruncated && omittedCount > 0 ? context.random.below(omittedCount) : 0;
    for (let step = 0; step < omittedCount && this.queue.length < capacity; step++)
      enqueue(behind[unlistedFrom + ((first + step) % omittedCount)] as MissingRange);
  }

  /** Adds an origin to the send queue. An origin that is already queued keeps its place. */
  private enqueueOrigin(origin: Origin, end: 'front' | 'back'): void {
    const flight = this.openFlight(origin);
    if (flight.isQueued) return;
    flight.isQueued = true;
    if (end === 'front') this.queue.unshift(flight);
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

  /** Empties the send queue. The peer's next Status fills it again. */
  private clearQueue(): void {
    this.filterQueue(() => false);
  }

  /** Removes the origin at a position from a full send queue. */
  private evict(position: number): void {
    const [flight] = this.queue.splice(position, 1) as [Flight];
    flight.isQueued = false;
    // The queue's limit is meant to bound memory, so the origin's entry in `nextIds` goes too.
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

  /** Sends missing rumors origin by origin, and removes the origins from the queue that have nothing left to send. */
  private sendQueued(): void {
    this.isPaused = false;
    this.filterQueue((flight, position) => {
      const nextId = this.nextIdOf(flight.origin);
      if (nextId >= flight.origin.nextId) return false;
      // The queue can have thousands of origins, and each Status gets here. While nothing more can be sent, the origins
      // at the back are skipped unless they have rumors in flight, which may need a retransmission.
      const maySkip = position >= MIN_SCANNED_ORIGINS && flight.inFlight.length === 0;
      if (maySkip && (this.isPaused || !this.hasSpaceForBlockingRumor(nextId))) return true;
      return this.sendMissingOf(flight, nextId) === 'keep';
    });
    // Under the rate limit, the first origin would take all turns until its last rumor, so the queue rotates.
    if (this.isPaused && ++this.pauseCount % PAUSES_PER_ORIGIN === 0) this.queue.push(this.queue.shift() as Flight);
  }

  /** Sends an origin's rumors from `nextId` on, and returns whether the origin stays in the queue. */
  private sendMissingOf(flight: Flight, nextId: number): 'keep' | 'drop' {
    const { now } = this.parts.context;
    const { origin } = flight;
    // During a catch-up, this node does not wait for other nodes, and `catchUpRate` bounds the duplicates.
    if (!this.isCatchingUp && this.isReceivingFromOthers(origin)) return 'keep';
    if (now < flight.suspendedUntil) return 'keep';
    if (this.needsSuspension(flight)) {
      this.suspend(flight);
      return 'keep';
    }
    const { from, to } = sendableRange(this.parts, origin, nextId, this.peer);
    // This node cannot send the rumor that the peer needs next, and the peer would not accept later ones.
    if (nextId < from || nextId >= to) return 'drop';
    this.sendRange(flight, nextId, to);
    return 'keep';
  }

  /** Sends the rumors from `from` up to `to` that are not in transit, until the window or the rate limit stops it. */
  private sendRange(flight: Flight, from: number, to: number): void {
    const { now } = this.parts.context;
    const { origin } = flight;
    const lostBefore = now - this.retransmitTimeout;
    for (let id = from; id < to; id++) {
      const sentAt = flight.sentAt(id);
      if (sentAt > lostBefore) continue;
      // A retransmission needs no space, because it replaces the earlier copy in the window.
      const isRetransmission = sentAt !== Number.NEGATIVE_INFINITY;
      if (!isRetransmission && !this.hasWindowSpace && !this.mayExceedWindow(flight, id)) return;
      const isRateLimited = this.isCatchingUp && !this.host.catchUp.isReady(now);
      const rumor = isRateLimited ? undefined : readRumorOrPlaceholder(origin, id);
      if (rumor === undefined) {
        // No Status announces the end of the rate limit or of a disk read, so the timer has to continue.
        this.isPaused = true;
        return;
      }
      const isSent = this.sendAndEmit(origin, rumor);
      if (!isSent) return;
      if (this.isCatchingUp) this.host.catchUp.spend(now, 1);
    }
  }

  /** Returns whether a rumor may be sent although the window is full, because later rumors depend on it. */
  private mayExceedWindow({ origin, inFlight }: Flight, id: number): boolean {
    const nextId = this.nextIdOf(origin);
    const isBlocking = id === nextId || id < (inFlight.at(-1)?.rumor.id ?? 0);
    return isBlocking && this.hasSpaceForBlockingRumor(nextId);
  }

  /**
   * Returns whether the larger window for blocking rumors has space. Its last part is reserved for origins that the
   * peer already has. A peer with a full origin table rejects new origins, whose rumors would otherwise take all the
   * space.
   */
  private hasSpaceForBlockingRumor(nextId: number): boolean {
    const peerHasOrigin = nextId > 1;
    return this.inFlightCount < this.parts.settings.sendWindow * (peerHasOrigin ? 2 : 1.5);
  }

  /**
   * Returns whether the peer responds, but is still missing a rumor after repeated retransmissions. The datagram may be
   * too large for the path, or the peer may have no room for the origin.
   */
  private needsSuspension({ retries, retriedSince }: Flight): boolean {
    const { context, settings } = this.parts;
    return retries >= MIN_RETRIES_BEFORE_SUSPENSION && context.now - retriedSince >= settings.ackTimeout;
  }

  /** Takes an origin out of the window for a while, because one rumor must not block other origins (L9). */
  private suspend(flight: Flight): void {
    const { context, settings } = this.parts;
    this.takeInFlight(flight);
    flight.retries = 0;
    flight.suspendedUntil = context.now + SUSPENSION_FACTOR * settings.ackTimeout;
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
    // A Status ping lists one origin, so the shortest name makes the cheapest ping.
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
    // Otherwise an outage, or the loss of an earlier rumor, would look like a peer that rejects this rumor, and the
    // sender would suspend the origin.
    const flight = this.flights.get(origin) as Flight;
    if (this.heardAt >= sentBefore && rumor.id === this.nextIdOf(origin)) {
      if (flight.retries === 0) flight.retriedSince = now;
      flight.retries++;
    }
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
    // The rumors in flight may be waiting behind a lost one. A sample would then measure the repair, so none is taken.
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
    // Each Status restarts the timeout, and each timeout without a Status doubles it.
    const since = Math.max(this.heardAt, this.inFlightCount > 0 ? sentAt : this.usedAt);
    const retransmitAt = since + this.retransmitTimeout * 2 ** this.retransmitTimeoutCount;
    return this.isPaused ? Math.min(retransmitAt, this.host.catchUp.readyAt) : retransmitAt;
  }

  /**
   * Continues after a pause, or else retransmits one rumor in flight to provoke a Status. With nothing in flight, tries
   * the queue again, whose origins may have been suspended or left to other nodes.
   */
  protected solicitAck(now: number): void {
    if (this.isPaused && this.host.catchUp.isReady(now)) return this.sendQueued();
    this.retransmitTimeoutCount++;
    for (const { origin, inFlight } of this.flights.values()) {
      const [first] = inFlight;
      if (first === undefined) continue;
      // Another origin's rumor may have caused the timeout. A rumor that has just been sent needs no second copy.
      if (first.sentAt < now) this.sendAndEmit(origin, first.rumor);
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
    // Successive queries take turns among the origins.
    const origin = origins[number % origins.length];
    const rumor = origin?.get(origin.nextId - 1);
    if (origin !== undefined && rumor !== undefined) this.trySend([rumor], origin);
  }

  // Statuses for the peer.

  /**
   * A request can normally wait until the peer has its missing rumors, because each acknowledgment from the peer lists
   * all origins again. A catch-up is rate-limited, and would delay the request for too long.
   */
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
    const { now, outbox } = this.parts.context;
    const minInterval = this.findMinAckInterval(origins, unknown);
    if (minInterval !== undefined) {
      const isTooSoon = this.acknowledgedAt !== undefined && now - this.acknowledgedAt < minInterval;
      if (isTooSoon && !hasNewRumor) return;
      this.acknowledgedAt = now;
    }
    outbox.send(fullStatusFor(this.parts, this.peer, [...origins]), this.peer);
  }

  /**
   * Returns the minimum time before an acknowledgment without a new rumor, or undefined if there is no limit. A course
   * node answers a Status that shows a missing range with a rumor, and this node answers that rumor with a Status. The
   * limit slows down the exchanges that would repeat without progress.
   */
  private findMinAckInterval(origins: Set<Origin>, unknown: readonly Want[]): number | undefined {
    const { settings, vector } = this.parts;
    const maxBytes = maxStatusBytesFor(this.parts, this.peer);
    // This node has rejected the rumors, for example because its origin table is full, so the peer keeps resending
    // them. `Acknowledgments.nextIdFor` gives such a rumor a next ID other than 1, whereas 1 asks for the first rumor.
    if (origins.size === 0 && unknown.every(({ nextId }) => nextId !== 1)) return settings.ackTimeout;
    if (vector.fits(Math.min(MAX_CHEAP_STATUS_BYTES, maxBytes))) return undefined;
    // The peer mistakes a truncated version vector for a complete one, and keeps resending the omitted origins.
    if (!vector.fits(maxBytes)) return settings.ackTimeout;
    // If two exchanges with one peer overlap, each rumor keeps arriving twice, and each copy costs a large Status.
    // Skipping the acknowledgment of a duplicate ends one of the two exchanges.
    return settings.minRetransmitTimeout;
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
 * Returns the rumor to send for an ID in a `sendableRange`, or undefined while the rumor is being read from disk.
 *
 * The range can include IDs of this node's own origin whose messages it will not get back (see `HoleKind`). A peer that
 * cannot skip IDs would never accept the later rumors, so it gets an empty route rumor in place of each such message.
 */
function readRumorOrPlaceholder(origin: Origin, id: number): Rumor | undefined {
  const hole = origin.holes?.find(id)?.kind;
  return hole === 'abandoned' || hole === 'unknown' ? routeRumor(origin.name, id) : origin.get(id);
}

/** Number of origins at the front of a peer's send queue that `sendQueued` examines even if the window is full. */
const MIN_SCANNED_ORIGINS = 64;

/** Number of times that sending pauses before the next origin in the queue gets a turn. */
const PAUSES_PER_ORIGIN = 128;

/** Minimum number of retransmissions before sending is suspended for an origin. */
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
/** Number of open senders above which the reduced size limit applies to all peers. */
const MAX_UNRESTRICTED_SENDERS = 128;

/** Number of entries at which a Status may have been truncated to fit a datagram. */
const MIN_TRUNCATED_ENTRIES = 128;
