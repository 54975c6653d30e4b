// Per-peer delivery state, flow control and retransmission. See "Sending under load" in docs/reference/protocol.md.
//
// The state has three levels:
//
// - `Progress` (per peer and origin) stores the first ID that the peer may be missing and the IDs in flight, which have
//   been sent but not acknowledged.
// - `PeerSession` (per peer) stores the progress for all origins, the queue of origins on which the peer is behind, and
//   the session state.
// - `PeerSessions` (per node) owns all sessions, enforces the send window and the rate limits, and runs a single timer.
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
// A dissemination strategy offers a rumor to a peer. The rumor is sent immediately if the window has space. Otherwise
// its origin is queued. A Status acknowledges all IDs below its next ID and reveals what the peer is still missing. If
// no Status arrives while several rumors are outstanding, the timer retransmits the first rumor in flight after a
// timeout that is based on the round-trip time. After `ackTimeout`, the session abandons the rumor, and the strategy
// decides whether to send the rumor to another peer.
//
// Invariant: a rumor in flight is not resent to the same peer before its retransmission is due. The exceptions use
// `sendImmediately`: rumors from custom strategies and messages that replace route rumors.
//
// Sessions are short-lived. Without load, an idle session is closed after each Status, so that few nodes of a large
// network have an open session at any time.

import { appendItem, LinkedMap, lowerBound } from '../collections.js';
import { Capability, type Rumor } from '../protocol/packet.js';
import type { Peer } from '../protocol/peer.js';
import type { Timer } from '../protocol/timers.js';
import type { Origin } from '../rumors/origin.js';
import { endOfSendableRange, type NodeComponents, probeUnvalidatedPeer } from './dissemination.js';
import { LoadMeter, Pacer, RttEstimator } from './session-meters.js';

type SessionState = 'replicate' | 'catch-up' | 'silent';

/** The state of rumor delivery to one peer. The methods whose names start with `on` are the state transitions. */
export class PeerSession {
  previous: PeerSession | undefined = undefined;
  next: PeerSession | undefined = undefined;
  /** The progress for each origin whose rumors have been exchanged with the peer. */
  readonly progress = new LinkedMap<Origin, Progress>();
  readonly rtt = new RttEstimator();
  /**
   * Queue of the origins whose rumors the peer is missing. The peer may have caught up on some of them since they were
   * queued.
   */
  behind: Progress[] = [];
  /** Number of rumors in flight, summed over all origins. */
  inFlightCount = 0;
  /** Time at which `inFlightCount` last rose from zero, in milliseconds. */
  inFlightSince = 0;
  state: SessionState = 'replicate';
  /** Whether sending to the peer is paused only because of the `catchUpRate` limit. */
  isWaitingForPacer = false;
  /** Number of times that sending has paused because of `catchUpRate`. */
  pauseCount = 0;
  /** Whether this session is in the list that the retransmission timer checks. */
  isTracked = false;
  /** Highest value that `inFlightCount` has reached. */
  maxInFlight = 0;
  /** Time of the peer's last Status with a version vector, in milliseconds, or -1 if there was none. */
  heardAt = -1;
  /**
   * Time at which this node first sent a rumor after the peer's last Status, in milliseconds, or -1 if no response is
   * pending. Retransmissions do not change this time.
   */
  unansweredSince = -1;
  /** Number of times since the peer's last Status that the retransmission timer has tried to get a response. */
  probeCount = 0;
  /**
   * Time at which this node last requested missing rumors from the peer, in milliseconds, or -1 if the next request is
   * not rate-limited.
   */
  requestedAt = -1;
  /** Time of the last activity in either direction, in milliseconds. */
  lastUsedAt = 0;
  /**
   * Head of a linked list of the origins that have rumors in flight, so that the timer does not have to scan all
   * origins. An origin is removed lazily after its last rumor is acknowledged.
   */
  private inFlightHead: Progress | undefined = undefined;

  constructor(readonly peer: Peer) {}

  get key(): Peer {
    return this.peer;
  }

  /** Records that a Status has arrived from the peer. */
  onHeard(now: number): void {
    this.heardAt = this.lastUsedAt = now;
    this.probeCount = 0;
    this.unansweredSince = -1;
  }

  /** Marks the session as silent because no Status arrived within `ackTimeout`. */
  onUnanswered(): void {
    this.state = 'silent';
    this.clearBehind();
    this.unansweredSince = -1;
  }

  /** Handles the peer's first Status after an absence. Rumors in flight to a silent peer are considered lost. */
  onReturned(needsCatchUp: boolean): void {
    if (this.state === 'silent') for (const progress of this.progress) this.inFlightCount -= progress.clearInFlight();
    this.state = needsCatchUp ? 'catch-up' : 'replicate';
  }

  /** Handles a Status from a peer that has been responsive all along. */
  onAnswered(): void {
    if (this.state === 'silent') this.state = 'replicate';
  }

  /** Leaves the rate-limited `catch-up` state, because the peer is no longer missing any rumors. */
  onUpToDate(): void {
    this.state = 'replicate';
  }

  /**
   * Adds an origin to the queue of origins whose rumors the peer is missing. If `isNew` is true, the origin goes to the
   * front, so that a new rumor does not have to wait while the peer catches up on thousands of other origins.
   */
  addBehind(progress: Progress, isNew: boolean): void {
    progress.isBehind = true;
    if (progress.isQueued) return;
    progress.isQueued = true;
    if (isNew) this.behind.unshift(progress);
    else this.behind.push(progress);
  }

  /** Removes one origin from the send queue. The peer's next Status will reveal the gap again. */
  dropBehind(at: number): void {
    const [progress] = this.behind.splice(at, 1) as [Progress];
    progress.isBehind = progress.isQueued = false;
    if (progress.inFlightCount === 0) this.progress.delete(progress);
  }

  /** Empties the send queue. The peer's next Status will reveal the gaps again. */
  clearBehind(): void {
    for (const progress of this.behind) progress.isBehind = progress.isQueued = false;
    this.behind = [];
  }

  /**
   * Removes the origin's lowest in-flight ID and returns its rumor, or undefined if the rumor is no longer stored. The
   * origin must have a rumor in flight.
   */
  shiftInFlight(progress: Progress): Rumor | undefined {
    this.inFlightCount--;
    return progress.origin.get(progress.shift());
  }

  /**
   * Whether this session has ever had `BUSY_THRESHOLD` rumors in flight at once. Such a session retransmits after a
   * timeout that is based on the round-trip time, instead of waiting for `ackTimeout`.
   */
  get isBusy(): boolean {
    return this.maxInFlight >= BUSY_THRESHOLD;
  }

  /** Whether no rumors are in flight or queued. */
  get isIdle(): boolean {
    return this.inFlightCount === 0 && this.behind.length === 0;
  }

  /**
   * Returns the send time of the oldest unacknowledged rumor, in milliseconds, or Infinity if nothing is in flight.
   * Only the first in-flight rumor of each origin is considered. As a side effect, origins without rumors in flight are
   * removed from the in-flight list.
   */
  findOldestSentAt(): number {
    let oldest = Number.POSITIVE_INFINITY;
    let progress = this.inFlightHead;
    this.inFlightHead = undefined;
    while (progress !== undefined) {
      const { nextInFlight } = progress;
      oldest = Math.min(oldest, progress.firstSentAt);
      progress.isInFlightListed = false;
      progress.nextInFlight = undefined;
      if (progress.inFlightCount > 0) this.linkInFlight(progress);
      progress = nextInFlight;
    }
    return oldest;
  }

  /** Records the first transmission of a rumor, as opposed to a retransmission. */
  onFirstSent(progress: Progress): void {
    this.maxInFlight = Math.max(this.maxInFlight, ++this.inFlightCount);
    if (!progress.isInFlightListed) this.linkInFlight(progress);
  }

  private linkInFlight(progress: Progress): void {
    progress.isInFlightListed = true;
    progress.nextInFlight = this.inFlightHead;
    this.inFlightHead = progress;
  }

  /** Returns the progress for an origin, or undefined if this session does not track the origin. */
  find(origin: Origin | undefined): Progress | undefined {
    return origin && this.progress.get(origin);
  }

  /** Returns whether any rumor of the origin is in flight to the peer or queued for it. */
  hasOutstanding(origin: Origin | undefined): boolean {
    const progress = this.find(origin);
    return progress !== undefined && (progress.inFlightCount > 0 || progress.isBehind);
  }

  /** Returns the progress for an origin. If there is none, creates it with the given `nextId`. */
  progressOf(origin: Origin, nextId: number): Progress {
    return this.progress.get(origin) ?? this.progress.add(new Progress(origin, nextId));
  }

  /**
   * Discards the `Progress` of the origins on which the peer is up to date, if the session tracks more than
   * `MAX_RETAINED_ORIGINS` origins.
   */
  prune(): void {
    if (this.progress.size <= MAX_RETAINED_ORIGINS) return;
    for (const progress of this.progress)
      if (progress.inFlightCount === 0 && !progress.isQueued) this.progress.delete(progress);
  }
}

/** Number of unacknowledged rumors at which a session counts as busy. A busy session retransmits lost rumors sooner. */
const BUSY_THRESHOLD = 4;

/**
 * Number of origins at the front of a peer's send queue that `sendBehind` always examines. The queue can contain
 * thousands of origins, so later ones are skipped while the send window or the rate limit blocks sending.
 */
const MIN_SCANNED_ORIGINS = 64;

/**
 * Number of times that the `catchUpRate` limit pauses sending before the next origin in the queue gets a turn. One to
 * eight rumors are sent between two pauses.
 */
const PAUSES_PER_ORIGIN = 128;

/** Number of origins above which a session discards its state for the origins that have nothing in flight or queued. */
const MAX_RETAINED_ORIGINS = 64;

/** The callbacks that sessions need from the dissemination strategy. */
export interface SessionStrategy {
  /** Decides whether to send a rumor to another peer after its acknowledgment has timed out. */
  flipCoin(rumor: Rumor, after: Peer): void;
  /**
   * Returns how long the peer may delay acknowledgments, in milliseconds. The delay is added to the minimum
   * retransmission timeout, like `max_ack_delay` in RFC 9002.
   */
  ackDelayOf?(peer: Peer): number;
}

/**
 * The open sessions of one node, with flow control and the retransmission timer.
 *
 * Each peer has a bounded send window. Separate rate limits apply to catch-up traffic and to rumors that a peer is
 * known to have already.
 */
export class PeerSessions implements Timer {
  private readonly sessions = new LinkedMap<Peer, PeerSession>();
  deadline = 0;
  isArmed = false;
  next: Timer | undefined = undefined;
  /** Number of times that a rumor was resent to a peer that had not acknowledged it yet. */
  retransmissionCount = 0;
  /** The sessions that the timer checks because they have rumors in flight or queued. */
  private tracked: PeerSession[] = [];
  private readonly load = new LoadMeter();
  private catchUpPacer: Pacer | undefined = undefined;
  private redundantPacer: Pacer | undefined = undefined;

  constructor(
    private readonly parts: NodeComponents,
    private readonly strategy: SessionStrategy,
  ) {}

  /** Number of open sessions. */
  get count(): number {
    return this.sessions.size;
  }

  get(peer: Peer): PeerSession | undefined {
    return this.sessions.get(peer);
  }

  /** Whether this node is currently accepting rumors at a high rate. */
  get isLoaded(): boolean {
    return this.load.isHigh(this.parts.context.now);
  }

  /** Counts an accepted rumor toward the node's load. */
  onAccepted(): void {
    this.load.record(this.parts.context.now);
  }

  // Opening and closing sessions.

  /** Returns the session with a peer, opening a new session if necessary. */
  getOrOpen(peer: Peer): PeerSession {
    const session = this.sessions.get(peer) ?? this.sessions.add(new PeerSession(peer));
    session.lastUsedAt = this.parts.context.now;
    return session;
  }

  /** Closes the session of a removed peer. */
  remove(peer: Peer): void {
    const session = this.get(peer);
    if (session !== undefined) this.close(session);
  }

  /**
   * Closes the peer's session if no rumors are in flight or queued. The session stays open if it has carried heavy
   * traffic (`isBusy`), if the node is under load, or if it is still needed to rate-limit requests.
   */
  closeIfIdle(peer: Peer): void {
    const session = this.get(peer);
    if (session === undefined || !session.isIdle || session.isBusy || this.isLoaded) return;
    const hasRequested =
      session.requestedAt >= 0 &&
      this.parts.context.now - session.requestedAt < this.parts.settings.minStatusReplyInterval;
    if (!hasRequested) this.close(session);
  }

  /** Closes sessions that have been idle for a long time and prunes the others. */
  prune(): void {
    const { now } = this.parts.context;
    for (let session = this.sessions.first; session !== undefined; session = session.next) {
      const limit = session.state === 'silent' ? SILENT_IDLE_TIMEOUT_MS : IDLE_TIMEOUT_MS;
      if (session.lastUsedAt < now - limit && session.isIdle) this.close(session);
      else session.prune();
    }
  }

  /** Returns a configured peer that has not responded for `ackTimeout`, if any. */
  findSilentPeer(): Peer | undefined {
    for (let session = this.sessions.first; session !== undefined; session = session.next)
      if (session.state === 'silent' && this.parts.peers.isConfigured(session.peer)) return session.peer;
    return undefined;
  }

  private close(session: PeerSession): void {
    this.untrack(session);
    this.sessions.delete(session);
  }

  // Sending rumors.

  /**
   * Sends a rumor to a peer, or queues the rumor if the send window is full. Rumors that the peer is known to have
   * already are sent at no more than `redundantRate`.
   *
   * @param announce True if the rumor is new, and false if it is being forwarded again after a coin flip. In the second
   *   case, the rumor has a lower priority, and it counts as redundant if it came from this peer or if the peer has
   *   sent gossip since it arrived.
   * @returns Whether the rumor was sent now.
   */
  offer(rumor: Rumor, to: Peer, announce: boolean): boolean {
    const { context, rumors, settings } = this.parts;
    const origin = rumors.find(rumor.origin);
    if (origin === undefined) return false;
    const session = this.getOrOpen(to);
    if (
      origin.impliedRange !== undefined &&
      rumor.id >= endOfSendableRange(this.parts, origin, session.find(origin)?.nextId ?? 1, to)
    )
      return false;
    const progress = session.progressOf(origin, rumor.id);
    if (progress.sentAt(rumor.id) > context.now - settings.ackTimeout) return false;
    if ((progress.nextId > rumor.id || (!announce && this.isKnownToHave(to, rumor))) && !this.allowsRedundant())
      return false;
    this.track(session);
    if (!(announce ? this.hasWindowSpace(session) : this.mayRepeat(session))) {
      // Do not queue rumors for an unresponsive peer, because the queue would refill the send window after every
      // timeout. The peer's next Status will reveal what it is missing.
      if (progress.nextId <= rumor.id && session.state !== 'silent') session.addBehind(progress, true);
      return false;
    }
    const isSent = announce ? this.monger(session, progress, rumor) : this.send(session, progress, rumor);
    if (isSent) this.schedule(session);
    else if (announce) probeUnvalidatedPeer(this.parts, to, rumor, origin);
    return isSent;
  }

  /**
   * Sends a rumor to a peer, ignoring the send window. Returns false if the origin is unknown or the amplification
   * limit blocks the packet.
   */
  sendImmediately(rumor: Rumor, to: Peer): boolean {
    const origin = this.parts.rumors.find(rumor.origin);
    if (origin === undefined) return false;
    const session = this.getOrOpen(to);
    this.track(session);
    const isSent = this.send(session, session.progressOf(origin, rumor.id), rumor);
    if (isSent) this.schedule(session);
    return isSent;
  }

  /** Sends as many of the peer's missing rumors as the window and rate limit allow, and schedules the rest. */
  sendMissing(session: PeerSession): void {
    this.track(session);
    this.sendBehind(session);
    this.schedule(session);
  }

  /** Sends a rumor and emits a `mongering` event. Returns false if the amplification limit blocks the packet. */
  private monger(session: PeerSession, progress: Progress, rumor: Rumor): boolean {
    const { outbox } = this.parts.context;
    if (!this.send(session, progress, rumor)) return false;
    if (outbox.wants('mongering')) outbox.emit({ kind: 'mongering', rumor, to: session.peer });
    return true;
  }

  /** Sends a rumor and records it as in flight. Returns false if the amplification limit blocks the packet. */
  private send(session: PeerSession, progress: Progress, rumor: Rumor): boolean {
    const { now, outbox } = this.parts.context;
    if (!outbox.send(rumor, session.peer)) return false;
    const sentBefore = progress.markSent(rumor.id, now);
    const isFirst = sentBefore === Number.NEGATIVE_INFINITY;
    if (session.inFlightCount === 0) session.inFlightSince = now;
    if (isFirst) session.onFirstSent(progress);
    else this.retransmissionCount++;
    if (!isFirst && session.heardAt >= sentBefore && rumor.id === progress.nextId) progress.onRepeated(now);
    session.rtt.onSent(progress.origin, rumor.id, now, isFirst, this.parts.settings.ackTimeout);
    session.lastUsedAt = now;
    if (session.unansweredSince < 0) session.unansweredSince = now;
    return true;
  }

  /**
   * Sends missing rumors origin by origin, starting at the first missing ID. During catch-up, the queue is rotated
   * periodically so that an origin with many rumors does not starve the others.
   */
  private sendBehind(session: PeerSession): void {
    let retained = 0;
    session.isWaitingForPacer = false;
    const { behind } = session;
    for (let at = 0; at < behind.length; at++) {
      const progress = behind[at] as Progress;
      const mayWait = at >= MIN_SCANNED_ORIGINS && progress.inFlightCount === 0;
      const waits =
        mayWait && (session.isWaitingForPacer || session.inFlightCount >= this.urgentWindowOf(session, progress));
      if (progress.isBehind && !waits) this.sendMissingOf(session, progress);
      if (progress.isBehind) behind[retained++] = progress;
      else progress.isQueued = false;
    }
    if (retained < behind.length) behind.length = retained;
    if (session.isWaitingForPacer && ++session.pauseCount % PAUSES_PER_ORIGIN === 0)
      behind.push(behind.shift() as Progress);
  }

  private sendMissingOf(session: PeerSession, progress: Progress): void {
    const { now } = this.parts.context;
    const end = endOfSendableRange(this.parts, progress.origin, progress.nextId, session.peer);
    const lostBefore = now - this.retransmitTimeout(session);
    if (this.isServedByOthers(session, progress) || this.isSuspended(session, progress)) return;
    if (progress.nextId >= end || progress.nextId < progress.origin.firstRetainedId) progress.isBehind = false;
    for (
      let id = progress.origin.skipImplied(progress.nextId);
      id < end && progress.isBehind;
      id = progress.origin.skipImplied(id + 1)
    ) {
      const sentAt = progress.sentAt(id);
      if (sentAt > lostBefore) continue;
      if (sentAt === Number.NEGATIVE_INFINITY && !this.hasWindowSpace(session) && !this.isUrgent(session, progress, id))
        return;
      if (session.state === 'catch-up' && !this.catchUp.isReady(now)) {
        session.isWaitingForPacer = true;
        return;
      }
      if (!this.sendMissingRumor(session, progress, progress.origin.get(id) as Rumor)) return;
    }
  }

  /**
   * Sends one rumor that the peer is missing. Route rumors are stored without their signatures, so a peer that verifies
   * signatures would reject them. A route rumor is therefore preceded by the later signed rumor that authenticates it
   * (K10 in docs/reference/protocol.md).
   */
  private sendMissingRumor(session: PeerSession, progress: Progress, rumor: Rumor): boolean {
    const voucher = progress.origin.findCoveringRumor(rumor);
    const lostBefore = this.parts.context.now - this.retransmitTimeout(session);
    if (voucher !== undefined && progress.sentAt(voucher.id) <= lostBefore) this.monger(session, progress, voucher);
    if (!this.monger(session, progress, rumor)) return false;
    if (session.state === 'catch-up') this.catchUp.spend(this.parts.context.now, this.costOf(rumor, session));
    return true;
  }

  // Flow control.

  private hasWindowSpace(session: PeerSession): boolean {
    return session.inFlightCount < this.windowOf(session);
  }

  /**
   * Returns whether mongering may forward a rumor to this peer after a coin flip. The send window must have space.
   * Under load, nothing else may be in flight to the peer.
   */
  private mayRepeat(session: PeerSession): boolean {
    return session.inFlightCount === 0 || (this.hasWindowSpace(session) && !this.isLoaded);
  }

  private windowOf(session: PeerSession): number {
    const { settings, peers } = this.parts;
    if (!peers.hasCapability(session.peer, Capability.bundles)) return settings.sendWindow;
    return settings.signatures === 0
      ? settings.bundleWindow
      : Math.ceil(settings.bundleWindow * SIGNED_WINDOW_FRACTION);
  }

  /**
   * Returns whether a missing rumor may be sent even though the send window is full. This is allowed if the rumor fills
   * a gap, because the peer may be unable to accept any of the rumors in flight until the gap is filled.
   */
  private isUrgent(session: PeerSession, progress: Progress, id: number): boolean {
    return (
      (id === progress.nextId || id < progress.lastInFlightId) &&
      session.inFlightCount < this.urgentWindowOf(session, progress)
    );
  }

  /**
   * Returns the larger send window that applies to rumors that fill a gap. A quarter of this window is reserved for
   * origins that the peer already has, because the peer may reject new origins if its origin table is full.
   */
  private urgentWindowOf(session: PeerSession, { nextId }: Progress): number {
    return (nextId > 1 ? 2 : 1.5) * this.windowOf(session);
  }

  /**
   * Returns whether sending is suspended for this origin, and starts a suspension if necessary (L9).
   *
   * If a peer is still missing a rumor after repeated retransmissions, the datagram may be too large for the path. The
   * origin is then suspended for a while, so that it does not block other origins.
   */
  private isSuspended(session: PeerSession, progress: Progress): boolean {
    const { now } = this.parts.context;
    const { ackTimeout } = this.parts.settings;
    if (now < progress.suspendedUntil) return true;
    if (progress.repetitions < MIN_RETRIES_BEFORE_SUSPENSION || now - progress.repeatedSince < ackTimeout) return false;
    session.inFlightCount -= progress.clearInFlight();
    progress.repetitions = 0;
    progress.suspendedUntil = now + SUSPENSION_FACTOR * ackTimeout;
    return true;
  }

  /**
   * Returns whether other neighbors are already sending this origin's rumors to the peer. Under load, several nodes see
   * the same gap at once, so this node waits until the peer stops making progress.
   */
  private isServedByOthers(session: PeerSession, progress: Progress): boolean {
    const { now } = this.parts.context;
    return (
      session.state !== 'catch-up' &&
      progress.servedByOthersAt >= 0 &&
      now - progress.servedByOthersAt < this.parts.settings.suppressionDelay &&
      this.isLoaded
    );
  }

  private isKnownToHave(peer: Peer, rumor: Rumor): boolean {
    if (this.isLoaded) return false;
    const entry = this.parts.rumors.recentEntry(rumor);
    return entry !== undefined && (entry.receivedFrom === peer || !this.parts.peers.mayBeBehind(peer, entry.at));
  }

  /** Returns whether the rate limit allows sending a rumor that the peer already has, and consumes one unit if so. */
  private allowsRedundant(): boolean {
    const { now } = this.parts.context;
    this.redundantPacer ??= new Pacer(this.parts.settings.redundantRate, 250);
    if (!this.redundantPacer.isReady(now)) return false;
    this.redundantPacer.spend(now, 1);
    return true;
  }

  /** The rate limiter that all peers in the `catch-up` state share. */
  private get catchUp(): Pacer {
    this.catchUpPacer ??= new Pacer(this.parts.settings.catchUpRate, 20);
    return this.catchUpPacer;
  }

  /**
   * Returns how many datagrams a rumor counts as for rate limiting. The result is a fraction if the peer accepts
   * several rumors in one datagram.
   */
  private costOf(rumor: Rumor, session: PeerSession): number {
    if (!this.parts.peers.hasCapability(session.peer, Capability.bundles)) return 1;
    return Math.min(1, (rumor.text.length + rumor.origin.length + 16) / this.parts.settings.maxBundleBytes);
  }

  // Tracking the rumors that peers have.

  /**
   * Records that the peer has all rumors of an origin below `nextId`. Appends the newly acknowledged rumors to the list
   * `earlier` and returns the result.
   */
  acknowledge(session: PeerSession, progress: Progress, nextId: number, earlier: readonly Rumor[]): readonly Rumor[] {
    const { origin } = progress;
    const { now } = this.parts.context;
    const gained = nextId - progress.nextId;
    if (gained > 0) progress.onProgress();
    if (gained > 0) session.rtt.onAcknowledged(origin, nextId, now, this.parts.settings.ackTimeout);
    else if (progress.inFlightCount > 0) session.rtt.onStuck();
    const before = earlier.length;
    let acknowledged = earlier;
    while (progress.firstInFlightId < nextId) {
      const rumor = session.shiftInFlight(progress);
      if (rumor !== undefined) acknowledged = appendItem(acknowledged, rumor);
    }
    if (gained > 0 && (acknowledged.length - before) * 3 < gained * 2) progress.servedByOthersAt = now;
    progress.nextId = nextId;
    if (nextId >= origin.nextId) progress.isBehind = false;
    return acknowledged;
  }

  /**
   * Records that the sender of a rumor also has all earlier rumors of that origin. Does nothing if the strategy
   * forwards rumors out of order.
   */
  recordPeerHas({ origin: name, id }: Rumor, by: Peer): void {
    const origin = this.parts.rumors.find(name);
    if (origin === undefined || this.parts.rumors.spreadsOutOfOrder) return;
    const progress = this.getOrOpen(by).progressOf(origin, 1);
    if (progress.nextId <= id) progress.nextId = id + 1;
  }

  /** Resets the request rate limit for a peer that has just delivered a new rumor (G15). */
  onDelivered(peer: Peer): void {
    const session = this.get(peer);
    if (session !== undefined) session.requestedAt = -1;
  }

  // Timeouts and retransmission.

  /** Adds a session to the list that the timer checks. */
  private track(session: PeerSession): void {
    if (session.isTracked) return;
    session.isTracked = true;
    this.tracked = appendItem(this.tracked, session);
  }

  private untrack(session: PeerSession): void {
    if (!session.isTracked) return;
    session.isTracked = false;
    const { tracked } = this;
    const last = tracked.pop() as PeerSession;
    if (last !== session) tracked[tracked.indexOf(session)] = last;
    if (tracked.length === 0) this.parts.context.timers.disarm(this);
  }

  /** Arms the timer for a session's next deadline, unless the timer already fires early enough. */
  private schedule(session: PeerSession): void {
    const { now } = this.parts.context;
    if (this.isArmed && this.deadline <= this.earliestDueAt(session)) return;
    const due = Math.min(now + this.parts.settings.ackTimeout, this.resumeAt(session));
    if (!this.isArmed || due < this.deadline) this.parts.context.timers.arm(this, Math.max(due, now));
  }

  /**
   * Returns a lower bound for the session's next deadline. The exact deadline would require a scan of the rumors in
   * flight, which is too slow for a method that runs for every rumor.
   */
  private earliestDueAt(session: PeerSession): number {
    if (session.isWaitingForPacer) return this.parts.context.now;
    return Math.min(
      this.parts.context.now + this.parts.settings.ackTimeout,
      Math.max(session.heardAt, session.inFlightSince) + this.retransmitTimeout(session),
    );
  }

  fire(now: number): void {
    const { tracked } = this;
    this.tracked = [];
    for (const session of tracked) session.isTracked = false;
    for (const session of tracked) this.check(session, now);
    let next = Number.POSITIVE_INFINITY;
    for (const session of this.tracked) next = Math.min(next, this.dueAt(session));
    if (!this.isArmed || next < this.deadline) this.parts.context.timers.arm(this, Math.max(next, now + 1));
  }

  private check(session: PeerSession, now: number): void {
    this.expire(session, now);
    if (this.mayStall(session)) this.resume(session, now);
    if (!session.isIdle) this.track(session);
  }

  /**
   * Abandons rumors that have been in flight for `ackTimeout` and flips the coin for each. If the peer has not
   * responded in that time, marks the session as silent and abandons all rumors in flight.
   */
  private expire(session: PeerSession, now: number): void {
    const cutoff = now - this.parts.settings.ackTimeout;
    const isUnanswered = session.unansweredSince >= 0 && session.unansweredSince <= cutoff;
    if (isUnanswered) session.onUnanswered();
    if (!isUnanswered && session.findOldestSentAt() > cutoff) return;
    for (const progress of session.progress) this.expireProgress(session, progress, isUnanswered ? now : cutoff);
  }

  private expireProgress(session: PeerSession, progress: Progress, sentBefore: number): void {
    while (progress.firstSentAt <= sentBefore) {
      const rumor = session.shiftInFlight(progress);
      if (rumor !== undefined) this.strategy.flipCoin(rumor, session.peer);
    }
  }

  private resume(session: PeerSession, now: number): void {
    if (session.isWaitingForPacer && this.catchUp.isReady(now)) this.sendBehind(session);
    else if (this.probeAt(session) <= now) this.probe(session, now);
  }

  /**
   * Retransmits the first rumor in flight to trigger a Status from the peer. If nothing is in flight, sends queued
   * rumors instead.
   */
  private probe(session: PeerSession, now: number): void {
    session.probeCount++;
    for (const progress of session.progress) {
      if (progress.inFlightCount === 0) continue;
      const rumor = progress.origin.get(progress.firstInFlightId);
      if (rumor !== undefined && progress.firstSentAt < now) this.monger(session, progress, rumor);
      return;
    }
    this.sendBehind(session);
  }

  /** Returns the time after which a rumor in flight is retransmitted, in milliseconds. */
  private retransmitTimeout(session: PeerSession): number {
    const { minRetransmitTimeout, initialRetransmitTimeout, ackTimeout } = this.parts.settings;
    return Math.min(
      ackTimeout,
      session.rtt.timeout(
        minRetransmitTimeout + (this.strategy.ackDelayOf?.(session.peer) ?? 0),
        initialRetransmitTimeout,
      ),
    );
  }

  /**
   * Returns the time at which to retransmit if the peer still has not responded, in milliseconds. The interval doubles
   * with each unanswered attempt.
   */
  private probeAt(session: PeerSession): number {
    const since = Math.max(
      session.heardAt,
      session.inFlightCount > 0 ? session.findOldestSentAt() : session.lastUsedAt,
    );
    return since + this.retransmitTimeout(session) * 2 ** session.probeCount;
  }

  /**
   * Returns the time at which a stalled session must next retransmit or continue sending, in milliseconds, or Infinity
   * if there is no need.
   */
  private resumeAt(session: PeerSession): number {
    if (!this.mayStall(session)) return Number.POSITIVE_INFINITY;
    return session.isWaitingForPacer ? Math.min(this.probeAt(session), this.catchUp.readyAt) : this.probeAt(session);
  }

  /**
   * Returns whether the session should retransmit before `ackTimeout` expires. Early retransmission is worthwhile only
   * if one lost datagram could delay several rumors. It is never used for unvalidated peers.
   */
  private mayStall(session: PeerSession): boolean {
    if (this.parts.peers.isUnvalidated(session.peer)) return false;
    return session.behind.length > 0 || (session.isBusy && session.inFlightCount > 0);
  }

  private dueAt(session: PeerSession): number {
    const oldest = session.findOldestSentAt();
    const waitsSince = session.unansweredSince < 0 ? oldest : Math.min(session.unansweredSince, oldest);
    return Math.min(waitsSince + this.parts.settings.ackTimeout, this.resumeAt(session));
  }
}

/**
 * Minimum number of retransmissions before sending is suspended for an origin. At least `ackTimeout` must also have
 * passed since the first retransmission.
 */
const MIN_RETRIES_BEFORE_SUSPENSION = 3;
/**
 * How long sending stays suspended for an origin, as a multiple of `ackTimeout`. The time is short because the network
 * path may recover.
 */
const SUSPENSION_FACTOR = 3;

/** Idle time after which a session is closed, in milliseconds. */
const IDLE_TIMEOUT_MS = 5_000;

/**
 * Idle time after which the session with an unresponsive peer is closed, in milliseconds. While the session is open,
 * anti-entropy may send additional Statuses to the peer.
 */
const SILENT_IDLE_TIMEOUT_MS = 60_000;

/**
 * Fraction of `bundleWindow` that is used when rumors are signed. Signed rumors need more than twice as many datagrams,
 * and all datagrams in flight must fit in the peer's receive buffer.
 */
const SIGNED_WINDOW_FRACTION = 0.4;

/**
 * The delivery progress of one origin to one peer: the IDs that the peer has and the IDs in flight.
 *
 * Invariant: from index `head` on, `later` contains pairs of an ID and its last send time. The IDs are ascending and
 * greater than `firstId`.
 */
class Progress {
  previous: Progress | undefined = undefined;
  next: Progress | undefined = undefined;
  /** The first ID that the peer may be missing, based on the Statuses and rumors that the peer has sent. */
  nextId: number;
  /** Whether the peer is known to be missing rumors of this origin. */
  isBehind = false;
  /**
   * Whether this origin is in the session's send queue (`PeerSession.behind`). The peer may have caught up since it was
   * queued.
   */
  isQueued = false;
  /**
   * Last time at which a Status showed that the peer gets most of this origin's rumors from other nodes, in
   * milliseconds, or -1 if none has.
   */
  servedByOthersAt = -1;
  /** Number of times that the peer's first missing rumor has been retransmitted without progress. */
  repetitions = 0;
  /** Time of the first retransmission that `repetitions` counts, in milliseconds. */
  repeatedSince = 0;
  /** Time until which this origin's missing rumors are not sent, in milliseconds. See `isSuspended`. */
  suspendedUntil = 0;
  /** Whether this object is in the session's linked list of origins with rumors in flight (see `nextInFlight`). */
  isInFlightListed = false;
  nextInFlight: Progress | undefined = undefined;
  inFlightCount = 0;
  /**
   * The lowest ID in flight, or 0 if there is none. It is stored outside `later` because usually only one ID is in
   * flight.
   */
  private firstId = 0;
  /** Last send time of `firstId`, in milliseconds. */
  private firstAt = 0;
  /** The other IDs in flight, each followed by its last send time. Undefined if there are none. */
  private later: number[] | undefined = undefined;
  private head = 0;

  constructor(
    readonly origin: Origin,
    nextId: number,
  ) {
    this.nextId = nextId;
  }

  get key(): Origin {
    return this.origin;
  }

  /** Resets the retransmission count and ends any suspension because the peer has made progress. */
  onProgress(): void {
    this.repetitions = this.suspendedUntil = 0;
  }

  /** Counts a retransmission of the first rumor that the peer is missing. */
  onRepeated(now: number): void {
    if (this.repetitions++ === 0) this.repeatedSince = now;
  }

  /** The highest ID in flight, or 0 if there is none. */
  get lastInFlightId(): number {
    return this.later === undefined ? this.firstId : (this.later[this.later.length - 2] as number);
  }

  /** The lowest ID in flight, or Infinity if there is none. */
  get firstInFlightId(): number {
    return this.inFlightCount === 0 ? Number.POSITIVE_INFINITY : this.firstId;
  }

  /** Last send time of the lowest ID in flight, in milliseconds, or Infinity if nothing is in flight. */
  get firstSentAt(): number {
    return this.inFlightCount === 0 ? Number.POSITIVE_INFINITY : this.firstAt;
  }

  /** Returns the last send time of an ID, in milliseconds, or -Infinity if the ID is not in flight. */
  sentAt(id: number): number {
    const { later } = this;
    if (id === this.firstId) return this.firstAt;
    if (later === undefined) return Number.NEGATIVE_INFINITY;
    const at = this.lowerBound(later, id);
    return at < later.length && later[at] === id ? (later[at + 1] as number) : Number.NEGATIVE_INFINITY;
  }

  /** Records that an ID was just sent. Returns its previous send time, or -Infinity if the ID was not in flight. */
  markSent(id: number, now: number): number {
    const sentBefore = this.sentAt(id);
    if (id > this.firstInFlightId) this.putLater(id, now);
    else {
      if (id < this.firstId) this.putLater(this.firstId, this.firstAt);
      this.firstId = id;
      this.firstAt = now;
    }
    if (sentBefore === Number.NEGATIVE_INFINITY) this.inFlightCount++;
    return sentBefore;
  }

  /** Removes and returns the lowest ID in flight. At least one ID must be in flight. */
  shift(): number {
    const { firstId, later } = this;
    this.inFlightCount--;
    this.firstId = later === undefined ? 0 : (later[this.head++] as number);
    if (later === undefined) return firstId;
    this.firstAt = later[this.head++] as number;
    if (this.head === later.length || (this.head >= COMPACTION_THRESHOLD && this.head * 2 > later.length)) {
      this.later = this.head === later.length ? undefined : later.slice(this.head);
      this.head = 0;
    }
    return firstId;
  }

  /** Removes all IDs in flight and returns how many there were. */
  clearInFlight(): number {
    const { inFlightCount } = this;
    this.inFlightCount = this.firstId = this.head = 0;
    this.later = undefined;
    return inFlightCount;
  }

  private putLater(id: number, sentAt: number): void {
    const { later } = this;
    if (later === undefined) return void (this.later = [id, sentAt]);
    const at = this.lowerBound(later, id);
    if (at === later.length) later.push(id, sentAt);
    else if (later[at] === id) later[at + 1] = sentAt;
    else later.splice(at, 0, id, sentAt);
  }

  /** Returns the index in `later` of the first ID that is at least `id`. */
  private lowerBound(later: readonly number[], id: number): number {
    return this.lastInFlightId < id ? later.length : this.search(later, id);
  }

  private search(later: readonly number[], id: number): number {
    return 2 * lowerBound(this.head / 2, later.length / 2, (index) => (later[2 * index] as number) < id);
  }
}

/** Minimum number of consumed elements at the front of `later` before the array is compacted. */
const COMPACTION_THRESHOLD = 128;
