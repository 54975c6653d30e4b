// Sends rumors to neighbors with flow control and retransmission. See "Sending under load" in
// docs/reference/protocol.md, and peers/session.ts for the state.
//
// An offered rumor is sent immediately if the peer's send window has space. Otherwise its origin is queued. A Status
// acknowledges all IDs below its next ID and reveals what the peer is still missing. If no Status arrives while several
// rumors are outstanding, the first rumor in flight is retransmitted after a timeout that is based on the round-trip
// time. After `ackTimeout`, the rumor is abandoned, and the strategy decides whether to send it to another peer.
//
// A Peerster neighbor's window is `INITIAL_WINDOW_BYTES`. Rumors that exceed this window are not queued here, but
// are handed to a `Stream`, which has congestion control.
//
// Invariant: a rumor in flight is not resent to the same peer before its retransmission is due. The exceptions use
// `sendImmediately`: rumors from custom strategies and messages that replace route rumors.
//
// Sessions are short-lived. Without load, a session is closed as soon as nothing is outstanding.

import { append } from '../collections.js';
import { INITIAL_WINDOW_BYTES } from '../peers/congestion.js';
import { LoadMeter, Pacer } from '../peers/meters.js';
import { Session, type Transfer } from '../peers/session.js';
import { STANDARD_BUNDLE_BYTES } from '../protocol/limits.js';
import { Capability, type Rumor, routeRumor } from '../protocol/packet.js';
import type { Peer } from '../protocol/peer.js';
import { lastOf, type RumorRun } from '../protocol/rumor-run.js';
import type { Timer } from '../protocol/timers.js';
import type { Origin } from '../rumors/origin.js';
import type { NodeComponents } from './components.js';
import { probeUnvalidatedPeer, sendableRange } from './statuses.js';
import { Stream, type StreamCause, type StreamListener } from './stream.js';

/** The callbacks through which the delivery layer consults the dissemination strategy. */
export interface DeliveryListener {
  /** Called when a peer has not acknowledged a rumor within `ackTimeout`. */
  onTimeout?(rumor: Rumor, peer: Peer): void;
  /** Called when a peer has received the rumors of a stream, which ended with `rumor`. */
  onStreamed?(rumor: Rumor, peer: Peer): void;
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
export class Sender implements Timer, StreamListener {
  /** Number of open sessions. */
  sessionCount = 0;
  /** The sessions in the order of opening. Closed sessions are removed in bulk, because a hub has thousands. */
  private opened: Session[] = NO_SESSIONS;
  /** Number of times that a rumor was resent to a peer that had not acknowledged it yet. */
  retransmissionCount = 0;
  readonly load = new LoadMeter();
  /** The streams by peer, or undefined if this node has never opened a stream. */
  streams: Map<Peer, Stream> | undefined;
  private catchUpPacer: Pacer | undefined;
  private redundantPacer: Pacer | undefined;

  constructor(
    private readonly parts: NodeComponents,
    private readonly listener: DeliveryListener,
  ) {}

  /** Whether this node is currently accepting rumors at a high rate. */
  get isLoaded(): boolean {
    return this.load.isHigh(this.parts.context.now);
  }

  // Opening and closing sessions.

  /** A snapshot of the open sessions, which can be iterated while sessions open and close. */
  get sessions(): readonly Session[] {
    return this.sessionCount === 0 ? NO_SESSIONS : this.opened.filter(isOpen);
  }

  /** Returns the session with a peer, opening it if necessary. Returns undefined if the peer has been removed. */
  open(peer: Peer): Session | undefined {
    const neighbor = this.parts.peers.open(peer);
    if (neighbor === undefined) return undefined;
    if (neighbor.session === undefined) {
      neighbor.session = new Session(peer);
      this.opened = append(this.opened, neighbor.session);
      this.sessionCount++;
    }
    neighbor.session.usedAt = this.parts.context.now;
    return neighbor.session;
  }

  /**
   * Closes a session if nothing is outstanding. The session stays open if it has carried heavy traffic, if the node is
   * under load, or if the session records that the peer is silent or is subject to a rate limit.
   */
  closeIfIdle(session: Session): void {
    if (!session.isIdle || session.unacknowledged.length > 0) return;
    if (session.isBusy || session.state === 'silent' || this.isLoaded) return;
    const { context, settings } = this.parts;
    const { requestedAt, acknowledgedAt } = session;
    if (requestedAt !== undefined && context.now - requestedAt < settings.minStatusReplyInterval) return;
    if (acknowledgedAt !== undefined && context.now - acknowledgedAt < settings.ackTimeout) return;
    this.close(session);
  }

  /** Closes sessions that have been idle for a long time and prunes the others. */
  prune(): void {
    const { now } = this.parts.context;
    for (const session of this.sessions) {
      const limit = session.state === 'silent' ? SILENT_IDLE_TIMEOUT_MS : IDLE_TIMEOUT_MS;
      if (session.usedAt < now - limit && session.isIdle) this.close(session);
      else session.prune();
    }
  }

  close(session: Session): void {
    if (session.isClosed) return;
    const neighbor = this.parts.peers.find(session.peer);
    if (neighbor?.session === session) neighbor.session = undefined;
    session.isClosed = true;
    if (--this.sessionCount === 0) {
      this.opened = NO_SESSIONS;
      this.parts.context.timers.disarm(this);
    } else if (this.sessionCount * 2 <= this.opened.length) this.opened = this.opened.filter(isOpen);
  }

  // Streams.

  /** Returns whether a peer can receive rumors in a stream. */
  canStream(peer: Peer): boolean {
    return this.parts.peers.hasCapability(peer, Capability.streams) && !this.parts.peers.isUnvalidated(peer);
  }

  /** Hands an origin's rumors from `from` up to `to` to the peer's stream, which is opened if necessary. */
  stream(session: Session, origin: Origin, from: number, to: number, cause: StreamCause): void {
    const { peer } = session;
    let stream = this.streams?.get(peer);
    if (stream === undefined) {
      const firstNumber = Math.floor(this.parts.context.now) % MAX_FIRST_CHECKPOINT;
      (this.streams ??= new Map()).set(peer, (stream = new Stream(this.parts, peer, this, firstNumber)));
    }
    session.dequeue(origin);
    stream.add(origin, from, to, cause);
  }

  /**
   * Hands the origins with a rumor in flight since `sentBefore` to the stream, which asks the peer before it resends
   * anything. The rumors may only be waiting in the queue of a slow link, where more copies would delay the keepalives.
   */
  private streamOverdue(session: Session, sentBefore: number): void {
    if (session.inFlightBytes <= MAX_BLINDLY_RESENT_BYTES || !this.canStream(session.peer)) return;
    for (const { origin, inFlight } of session.transfers.values())
      if (inFlight.some(({ sentAt }) => sentAt <= sentBefore))
        this.stream(session, origin, session.nextIdOf(origin), origin.nextId, 'push');
  }

  flushStreams(): void {
    for (const [peer, stream] of this.streams ?? []) if (!stream.flush()) this.closeStream(peer);
  }

  closeStream(peer: Peer): void {
    const stream = this.streams?.get(peer);
    if (stream !== undefined) this.parts.context.timers.disarm(stream);
    this.streams?.delete(peer);
  }

  onCompleted(rumor: Rumor, peer: Peer): void {
    this.listener.onStreamed?.(rumor, peer);
  }

  onRetransmitted(): void {
    this.retransmissionCount++;
  }

  // Sending rumors.

  /** See `Delivery.offer`. `wasStreamed` means that a stream has delivered the run to this node. */
  offer(run: RumorRun, to: Peer, isNew: boolean, wasStreamed: boolean): boolean {
    const { context, rumors, settings } = this.parts;
    const origin = rumors.find(run[0].origin);
    const session = origin && this.open(to);
    if (origin === undefined || session === undefined) return false;
    const nextId = (session.nextIds[origin.slot] ??= run[0].id);
    const transfer = session.transfers.get(origin);
    const stream = this.streams?.get(to);
    const streamEnd = stream?.endOf(origin) ?? 0;
    const mustFollowStream = wasStreamed ? this.canStream(to) : stream?.hasUnsent(origin) === true;
    let isSent = false;
    for (const rumor of run) {
      const isMissing = rumor.id >= nextId;
      if (transfer !== undefined && transfer.sentAt(rumor.id) > context.now - settings.ackTimeout) continue;
      if ((!isMissing || (!isNew && this.isKnownToHave(to, rumor))) && !this.allowsRedundant()) continue;
      if (isMissing && rumor.id < streamEnd) continue;
      const hasSpace = isNew ? this.hasWindowSpace(session) : this.mayRepeat(session);
      if (isMissing && (mustFollowStream || !hasSpace)) {
        // Do not queue rumors for an unresponsive peer, because the queue would refill the send window after every
        // timeout. The peer's next Status will reveal what it is missing.
        if (session.state === 'silent' && !mustFollowStream) break;
        if (!this.canStream(to)) session.enqueue(origin, true);
        else if (isNew) this.stream(session, origin, nextId, lastOf(run).id + 1, wasStreamed ? 'relay' : 'push');
        break;
      }
      if (!hasSpace) continue;
      if (isNew ? this.monger(session, origin, rumor) : this.send(session, origin, rumor)) isSent = true;
      else if (isNew) probeUnvalidatedPeer(this.parts, to, rumor, origin);
    }
    if (isSent) this.schedule(session);
    return isSent;
  }

  /** See `Delivery.sendImmediately`. */
  sendImmediately(rumor: Rumor, to: Peer): boolean {
    const origin = this.parts.rumors.find(rumor.origin);
    const session = origin && this.open(to);
    if (origin === undefined || session === undefined) return false;
    session.nextIds[origin.slot] ??= rumor.id;
    const isSent = this.send(session, origin, rumor);
    if (isSent) this.schedule(session);
    return isSent;
  }

  /** Sends as many of the peer's missing rumors as the window and rate limit allow, and schedules the rest. */
  sendMissing(session: Session): void {
    this.sendQueued(session);
    if (!session.isIdle) this.schedule(session);
  }

  /** Sends a rumor and emits a `mongering` event. Returns false if the amplification limit blocks the packet. */
  private monger(session: Session, origin: Origin, rumor: Rumor): boolean {
    const { outbox } = this.parts.context;
    if (!this.send(session, origin, rumor)) return false;
    if (outbox.wants('mongering')) outbox.emit({ kind: 'mongering', rumor, to: session.peer });
    return true;
  }

  /** Sends a rumor and records it as in flight. Returns false if the amplification limit blocks the packet. */
  private send(session: Session, origin: Origin, rumor: Rumor): boolean {
    const { now, outbox } = this.parts.context;
    if (!outbox.send(rumor, session.peer)) return false;
    const sentBefore = session.onSent(origin, rumor, this.sizeOf(rumor), now);
    const isFirst = sentBefore === Number.NEGATIVE_INFINITY;
    session.rtt.onSent(origin, rumor.id, now, isFirst, this.parts.settings.ackTimeout);
    if (isFirst) return true;
    this.retransmissionCount++;
    // Count a retry only if the peer has responded since the previous copy and is still missing exactly this rumor.
    const transfer = session.transfers.get(origin) as Transfer;
    if (session.heardAt >= sentBefore && rumor.id === session.nextIdOf(origin) && transfer.retries++ === 0)
      transfer.retriedSince = now;
    return true;
  }

  /**
   * Sends missing rumors origin by origin. During catch-up, the queue is rotated periodically so that an origin with
   * many rumors does not starve the others.
   */
  private sendQueued(session: Session): void {
    session.isWaitingForPacer = false;
    this.streamOverdue(session, this.parts.context.now - this.retransmitTimeout(session));
    session.filterQueue((transfer, position) => {
      const nextId = session.nextIdOf(transfer.origin);
      if (nextId >= transfer.origin.nextId) return false;
      const mayWait = position >= MIN_SCANNED_ORIGINS && transfer.inFlight.length === 0;
      if (mayWait && (session.isWaitingForPacer || !this.hasUrgentSpace(session, nextId))) return true;
      return this.sendMissingOf(session, transfer, nextId);
    });
    if (session.isWaitingForPacer && ++session.pauseCount % PAUSES_PER_ORIGIN === 0)
      session.queue.push(session.queue.shift() as Transfer);
  }

  /** Sends an origin's rumors from `nextId` on. Returns false if this node has nothing that the peer can use. */
  private sendMissingOf(session: Session, transfer: Transfer, nextId: number): boolean {
    const { now } = this.parts.context;
    const { origin } = transfer;
    if (this.isServedByOthers(session, origin) || this.isSuspended(session, transfer)) return true;
    const { from, to: end } = sendableRange(this.parts, origin, nextId, session.peer);
    if (nextId >= end || nextId < from) return false;
    const lostBefore = now - this.retransmitTimeout(session);
    for (let id = nextId; id < end; id++) {
      const sentAt = transfer.sentAt(id);
      if (sentAt > lostBefore) continue;
      if (sentAt === Number.NEGATIVE_INFINITY && !this.hasWindowSpace(session) && !this.fillsGap(session, transfer, id))
        break;
      if (session.state === 'catch-up' && !this.catchUp.isReady(now)) {
        session.isWaitingForPacer = true;
        break;
      }
      // The range includes an abandoned message only if the peer needs a placeholder.
      const rumor = origin.holes?.find(id)?.kind === 'abandoned' ? routeRumor(origin.name, id) : origin.get(id);
      // The rumor is being read from disk. Try again shortly, in the same way as after a pause for the rate limit.
      if (rumor === undefined) session.isWaitingForPacer = true;
      if (rumor === undefined || !this.monger(session, origin, rumor)) break;
      if (session.state === 'catch-up') this.catchUp.spend(now, this.costOf(rumor, session));
    }
    return true;
  }

  // Flow control.

  sizeOf(rumor: Rumor): number {
    const { outbox } = this.parts.context;
    return outbox.sizeOf(rumor) - (outbox.overheadBytes ?? 0);
  }

  private hasWindowSpace(session: Session): boolean {
    return this.windowUsage(session) < 1;
  }

  /**
   * Returns whether mongering may forward a rumor to this peer after a coin flip. The send window must have space.
   * Under load, nothing else may be in flight to the peer.
   */
  private mayRepeat(session: Session): boolean {
    return session.inFlightCount === 0 || (this.hasWindowSpace(session) && !this.isLoaded);
  }

  /** Returns the fraction of the send window that is in use. Peers without bundles have a window in rumors. */
  private windowUsage({ peer, inFlightBytes, inFlightCount }: Session): number {
    const { settings, peers } = this.parts;
    return peers.hasCapability(peer, Capability.bundles)
      ? inFlightBytes / INITIAL_WINDOW_BYTES
      : inFlightCount / settings.sendWindow;
  }

  /**
   * Returns whether a missing rumor may be sent even though the send window is full. This is allowed if the rumor fills
   * a gap, because the peer may be unable to accept any of the rumors in flight until the gap is filled.
   */
  private fillsGap(session: Session, { origin, inFlight }: Transfer, id: number): boolean {
    const nextId = session.nextIdOf(origin);
    const isGap = id === nextId || id < (inFlight.at(-1)?.rumor.id ?? 0);
    return isGap && this.hasUrgentSpace(session, nextId);
  }

  /**
   * Returns whether the larger window for rumors that fill a gap has space. A quarter of this window is reserved for
   * origins that the peer already has, because the peer may reject new origins if its origin table is full.
   */
  private hasUrgentSpace(session: Session, nextId: number): boolean {
    return this.windowUsage(session) < (nextId > 1 ? 2 : 1.5);
  }

  /**
   * Returns whether sending is suspended for this origin, and starts a suspension if necessary (L9).
   *
   * If a peer is still missing a rumor after repeated retransmissions, the datagram may be too large for the path. The
   * origin is then suspended for a while, so that it does not block other origins.
   */
  private isSuspended(session: Session, transfer: Transfer): boolean {
    const { now } = this.parts.context;
    const { ackTimeout } = this.parts.settings;
    if (now < transfer.suspendedUntil) return true;
    if (transfer.retries < MIN_RETRIES_BEFORE_SUSPENSION || now - transfer.retriedSince < ackTimeout) return false;
    session.takeInFlight(transfer);
    transfer.retries = 0;
    transfer.suspendedUntil = now + SUSPENSION_FACTOR * ackTimeout;
    return true;
  }

  /**
   * Returns whether other neighbors are already sending this origin's rumors to the peer. Under load, several nodes see
   * the same gap at once, so this node waits until the peer stops making progress.
   */
  private isServedByOthers(session: Session, origin: Origin): boolean {
    const servedAt = session.servedByOthersAt[origin.slot];
    if (servedAt === undefined || session.state === 'catch-up') return false;
    return this.parts.context.now - servedAt < this.parts.settings.suppressionDelay && this.isLoaded;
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
  private costOf(rumor: Rumor, session: Session): number {
    if (!this.parts.peers.hasCapability(session.peer, Capability.bundles)) return 1;
    const bundleBytes = Math.min(this.parts.settings.maxBundleBytes, STANDARD_BUNDLE_BYTES);
    return Math.min(1, this.parts.context.outbox.sizeOf(rumor) / bundleBytes);
  }

  // Acknowledgments, timeouts and retransmission.

  /** Records that the peer has all rumors of an origin below `nextId`. Returns the newly acknowledged rumors. */
  onAcknowledged(session: Session, origin: Origin, nextId: number): readonly Rumor[] {
    const { now } = this.parts.context;
    const gained = nextId - session.nextIdOf(origin);
    const transfer = session.transfers.get(origin);
    session.nextIds[origin.slot] = nextId;
    if (gained > 0) session.rtt.onAcknowledged(origin, nextId, now, this.parts.settings.ackTimeout);
    else if (transfer !== undefined && transfer.inFlight.length > 0) session.rtt.onStuck();
    if (gained > 0 && transfer !== undefined) transfer.retries = transfer.suspendedUntil = 0;
    const acknowledged = transfer === undefined ? [] : session.takeInFlight(transfer, transfer.indexOf(nextId));
    if (acknowledged.length < gained * MIN_OWN_FRACTION && this.isLoaded) session.servedByOthersAt[origin.slot] = now;
    return acknowledged;
  }

  /**
   * Arms the timer for a lower bound of the session's next deadline. The exact deadline requires a scan of the rumors
   * in flight, which `fire` performs.
   */
  private schedule(session: Session): void {
    const { now, timers } = this.parts.context;
    let dueAt = now + this.parts.settings.ackTimeout;
    if (this.mayStall(session)) {
      const probeAt = Math.max(session.heardAt, session.inFlightSince) + this.retransmitTimeout(session);
      dueAt = Math.min(dueAt, probeAt, session.isWaitingForPacer ? this.catchUp.readyAt : probeAt);
    }
    timers.armBy(this, Math.max(dueAt, now));
  }

  fire(now: number): void {
    for (const session of this.sessions) {
      this.expire(session, now);
      if (!this.mayStall(session)) continue;
      if (session.isWaitingForPacer && this.catchUp.isReady(now)) this.sendQueued(session);
      else if (this.probeAt(session) <= now) this.probe(session, now);
    }
    let next = Number.POSITIVE_INFINITY;
    for (const session of this.sessions) if (!session.isIdle) next = Math.min(next, this.dueAt(session));
    this.parts.context.timers.armBy(this, Math.max(next, now + 1));
  }

  /**
   * Abandons rumors that have been in flight for `ackTimeout`. If the peer has not responded in that time, marks the
   * session as silent and abandons all rumors in flight.
   */
  private expire(session: Session, now: number): void {
    const cutoff = now - this.parts.settings.ackTimeout;
    const isUnanswered = session.unansweredSince !== undefined && session.unansweredSince <= cutoff;
    if (isUnanswered) session.onUnanswered();
    for (const transfer of session.transfers.values()) {
      const firstRecent = isUnanswered ? -1 : transfer.inFlight.findIndex(({ sentAt }) => sentAt > cutoff);
      const count = firstRecent < 0 ? transfer.inFlight.length : firstRecent;
      if (count === 0) continue;
      for (const rumor of session.takeInFlight(transfer, count)) this.listener.onTimeout?.(rumor, session.peer);
    }
  }

  /**
   * Retransmits the first rumor in flight to trigger a Status from the peer. If nothing is in flight, sends queued
   * rumors instead.
   */
  private probe(session: Session, now: number): void {
    this.streamOverdue(session, now);
    session.probeCount++;
    for (const { origin, inFlight } of session.transfers.values()) {
      const [first] = inFlight;
      // A stream finds out by itself whether the rumors before its first rumor have arrived.
      if (first === undefined || this.streams?.get(session.peer)?.endOf(origin)) continue;
      if (first.sentAt < now) this.monger(session, origin, first.rumor);
      return;
    }
    this.sendQueued(session);
  }

  /** Returns the time after which a rumor in flight is retransmitted, in milliseconds. */
  private retransmitTimeout(session: Session): number {
    const { minRetransmitTimeout, initialRetransmitTimeout, ackTimeout } = this.parts.settings;
    const min = minRetransmitTimeout + (this.listener.ackDelayOf?.(session.peer) ?? 0);
    return Math.min(ackTimeout, session.rtt.timeout(min, initialRetransmitTimeout));
  }

  /**
   * Returns the time at which to retransmit if the peer still has not responded, in milliseconds. The interval doubles
   * with each unanswered attempt.
   */
  private probeAt(session: Session): number {
    const sentAt = session.inFlightCount > 0 ? session.findOldestSentAt() : session.usedAt;
    return Math.max(session.heardAt, sentAt) + this.retransmitTimeout(session) * 2 ** session.probeCount;
  }

  /**
   * Returns whether the session should retransmit before `ackTimeout` expires. Early retransmission is worthwhile only
   * if one lost datagram could delay several rumors. It is never used for unvalidated peers.
   */
  private mayStall(session: Session): boolean {
    const isWaiting = session.queue.length > 0 || (session.isBusy && session.inFlightCount > 0);
    return isWaiting && !this.parts.peers.isUnvalidated(session.peer);
  }

  /** Returns the time at which a session must next abandon, retransmit or continue sending, in milliseconds. */
  private dueAt(session: Session): number {
    const oldest = session.findOldestSentAt();
    const expiresAt = Math.min(session.unansweredSince ?? oldest, oldest) + this.parts.settings.ackTimeout;
    if (!this.mayStall(session)) return expiresAt;
    return Math.min(expiresAt, this.probeAt(session), session.isWaitingForPacer ? this.catchUp.readyAt : expiresAt);
  }
}

/** Bound on the number of a stream's first checkpoint, which keeps the numbers short on the wire. */
const MAX_FIRST_CHECKPOINT = 2 ** 20;

/** Maximum number of bytes in flight for which a timeout alone justifies a retransmission: four full datagrams. */
const MAX_BLINDLY_RESENT_BYTES = 4_800;

function isOpen(session: Session): boolean {
  return !session.isClosed;
}

/** Shared empty array, which `append` never modifies. */
const NO_SESSIONS: Session[] = [];

/**
 * Fraction of a peer's progress that this node's rumors must account for. Below this fraction, the peer counts as being
 * served by other nodes.
 */
const MIN_OWN_FRACTION = 2 / 3;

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
