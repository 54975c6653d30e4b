import { LinkedMap, lowerBound, withAnother } from '../collections.js';
import { Capability, type Rumor } from '../protocol/packet.js';
import type { Peer } from '../protocol/peer.js';
import type { Timer } from '../protocol/timers.js';
import type { Origin } from '../rumors/origin.js';
import { askStranger, endFor, type Parts } from './dissemination.js';
import { LoadMeter, Pacer, RttEstimator } from './session-meters.js';

/**
 * What a node sends to each of its peers, and when: one state machine in three layers.
 *
 * - `Progress`, for a peer and an origin: the first id that the peer may lack, and the ids in flight to it (sent, and not yet acknowledged).
 * - `PeerSession`, for a peer: its progress on all origins, in which order the missing rumors go, and one of three states.
 * - `PeerSessions`, for a node: all sessions, the window and the rates that they keep to, and one timer.
 *
 * The state of a session, as raft's Progress has it for a follower:
 *
 * - `replicate`: the peer answers. New rumors go to it at once while the window has room, and what it lacks after them.
 * - `catch-up`: the peer was away and lacks much. What it lacks goes to it at `catchUpRate`, until it is behind on nothing.
 * - `silent`: the peer left rumors unanswered for `ackTimeout`. What it lacks is not queued: its next Status will show that.
 *
 * A dissemination strategy offers a rumor to a peer. It leaves at once if the window has room; if not, the peer is behind on its origin from then on. A Status
 * acknowledges all ids below its own, and shows what the peer still lacks. Where none comes, the timer sends the first rumor in flight again on the scale
 * of the round trip, and after `ackTimeout` gives up on it: the coin decides whether it goes to somebody else.
 *
 * Must hold: a rumor in flight is not sent to the same peer again before its retransmission is due, but for those that
 * a user's own strategy sends, and for texts that replace route rumors.
 *
 * May surprise: an idle session is closed after every Status. Of a million nodes, few then have a session.
 */
type SessionState = 'replicate' | 'catch-up' | 'silent';

/** The exchange between a node and one peer: the progress by origin, and what concerns all origins. Transitions are the methods that begin with `on`. */
export class PeerSession {
  previous: PeerSession | undefined = undefined;
  next: PeerSession | undefined = undefined;
  /** On the origins of which something has gone either way. */
  readonly progress = new LinkedMap<Origin, Progress>();
  readonly rtt = new RttEstimator();
  /** Progress on the origins on which the peer is behind, in the order in which it goes; some may have caught up meanwhile. */
  behind: Progress[] = [];
  /** Rumors in flight over all origins. */
  inFlightCount = 0;
  /** When the first of them was sent after there were none: ms. */
  inFlightSince = 0;
  state: SessionState = 'replicate';
  /** Only `catchUpRate` keeps the next rumor back. */
  isWaitingForPacer = false;
  /** How often that was so. */
  pauseCount = 0;
  /** The timer checks this session. */
  isTracked = false;
  /** The most rumors that were in flight at once. */
  maxInFlight = 0;
  /** When the last Status with a vector came: ms; −1 for none yet. */
  heardAt = -1;
  /** When the first thing was sent that nothing has been heard after: ms; −1 for none. Sending it again does not move it. */
  unansweredSince = -1;
  /** Retransmissions since the last Status. */
  probeCount = 0;
  /** When the peer was last asked for what this node lacks: ms; −1 for never. */
  requestedAt = -1;
  /** When something was last sent or heard: ms. */
  lastUsedAt = 0;
  /** A list of all progress with rumors in flight: the timer looks at few of many origins. Some may have none any more, and leave it then. */
  private firstFlying: Progress | undefined = undefined;

  constructor(readonly peer: Peer) {}

  get key(): Peer {
    return this.peer;
  }

  /** A Status came. */
  onHeard(now: number): void {
    this.heardAt = this.lastUsedAt = now;
    this.probeCount = 0;
    this.unansweredSince = -1;
  }

  /** No Status came within `ackTimeout`. */
  onUnanswered(): void {
    this.state = 'silent';
    this.clearBehind();
    this.unansweredSince = -1;
  }

  /** A first Status came after an absence. What was in flight to a silent peer is lost. */
  onReturned(lacksMuch: boolean): void {
    if (this.state === 'silent') for (const progress of this.progress) this.inFlightCount -= progress.clearInFlight();
    this.state = lacksMuch ? 'catch-up' : 'replicate';
  }

  /** Any other Status came. */
  onAnswered(): void {
    if (this.state === 'silent') this.state = 'replicate';
  }

  /** The peer is behind on nothing. */
  onUpToDate(): void {
    this.state = 'replicate';
  }

  /** `isNew`: it goes before all that is old, or a peer that catches up on thousands of origins hears news last. */
  addBehind(progress: Progress, isNew: boolean): void {
    progress.isBehind = true;
    if (progress.isQueued) return;
    progress.isQueued = true;
    if (isNew) this.behind.unshift(progress);
    else this.behind.push(progress);
  }

  /** Leaves what the peer lacks of one origin to its next Status. */
  dropBehind(at: number): void {
    const [progress] = this.behind.splice(at, 1) as [Progress];
    progress.isBehind = progress.isQueued = false;
    if (progress.inFlightCount === 0) this.progress.delete(progress);
  }

  /** The same of all origins. */
  clearBehind(): void {
    for (const progress of this.behind) progress.isBehind = progress.isQueued = false;
    this.behind = [];
  }

  /** Takes the lowest id of an origin out of flight, and returns its rumor if that is still held. There must be one. */
  land(progress: Progress): Rumor | undefined {
    this.inFlightCount--;
    return progress.origin.get(progress.shift());
  }

  /** Whether several rumors were in flight at once: a loss among them is repaired on the scale of the round trip. */
  get isBusy(): boolean {
    return this.maxInFlight >= BUSY_FROM;
  }

  /** Nothing is in flight, and nothing waits to be sent. */
  get isIdle(): boolean {
    return this.inFlightCount === 0 && this.behind.length === 0;
  }

  /**
   * Returns the earliest time at which the first rumor in flight of an origin was last sent: ms; Infinity when nothing is in flight. On the way, what has
   * nothing in flight any more leaves the list.
   */
  findOldestSentAt(): number {
    let oldest = Number.POSITIVE_INFINITY;
    let progress = this.firstFlying;
    this.firstFlying = undefined;
    while (progress !== undefined) {
      const { nextFlying } = progress;
      oldest = Math.min(oldest, progress.firstSentAt);
      progress.isFlying = false;
      progress.nextFlying = undefined;
      if (progress.inFlightCount > 0) this.addFlying(progress);
      progress = nextFlying;
    }
    return oldest;
  }

  /** A rumor was sent that was not in flight. */
  onFirstSent(progress: Progress): void {
    this.maxInFlight = Math.max(this.maxInFlight, ++this.inFlightCount);
    if (!progress.isFlying) this.addFlying(progress);
  }

  private addFlying(progress: Progress): void {
    progress.isFlying = true;
    progress.nextFlying = this.firstFlying;
    this.firstFlying = progress;
  }

  /** On an origin; undefined where nothing of it has gone either way. */
  find(origin: Origin | undefined): Progress | undefined {
    return origin && this.progress.get(origin);
  }

  /** Whether a rumor of an origin was sent, or is to be, that the peer has not acknowledged. */
  isOwed(origin: Origin | undefined): boolean {
    const progress = this.find(origin);
    return progress !== undefined && (progress.inFlightCount > 0 || progress.isBehind);
  }

  /** `nextId`: for an origin of which nothing has gone either way yet. */
  progressOf(origin: Origin, nextId: number): Progress {
    return this.progress.get(origin) ?? this.progress.add(new Progress(origin, nextId));
  }

  /** Forgets where the peer is up to date, if origins are many: all that is kept takes memory. */
  tidy(): void {
    if (this.progress.size <= KEPT_PROGRESS) return;
    for (const progress of this.progress)
      if (progress.inFlightCount === 0 && !progress.isQueued) this.progress.delete(progress);
  }
}

/** Rumors in flight to one peer that make the session a busy one. */
const BUSY_FROM = 4;

/** Origins on which a peer is behind that are looked at though nothing may be sent to it now; of thousands the others wait until something may. */
const FIRST_BEHIND = 64;

/** Pauses of the pacer, each after one to eight rumors, after which it is another origin's turn. */
const PAUSES_OF_TURN = 128;

/** Origins up to which their progress stays. */
const KEPT_PROGRESS = 64;

/** What sessions ask of their dissemination strategy. */
export interface SessionStrategy {
  /** Decides whether a rumor goes on to another peer. */
  flip(rumor: Rumor, after: Peer): void;
  /** Ms for which a peer gathers acknowledgments: nothing is sent again before that (`max_ack_delay` in RFC 9002). */
  ackDelayOf?(peer: Peer): number;
}

/**
 * The open sessions of a node, by peer, with flow control (protocol.md, "Sending under load") and the retransmission timer: a bounded window for each
 * peer, and rate limits for peers that are catching up and for what a peer holds already.
 */
export class PeerSessions implements Timer {
  private readonly sessions = new LinkedMap<Peer, PeerSession>();
  deadline = 0;
  isArmed = false;
  next: Timer | undefined = undefined;
  /** Rumors that were sent to a peer again before it had acknowledged them. */
  retransmissionCount = 0;
  /** The sessions that the timer checks: those with something in flight or to be sent. */
  private tracked: PeerSession[] = [];
  private readonly load = new LoadMeter();
  private catchUpPacer: Pacer | undefined = undefined;
  private redundantPacer: Pacer | undefined = undefined;

  constructor(
    private readonly parts: Parts,
    private readonly strategy: SessionStrategy,
  ) {}

  /** How many are open. */
  get count(): number {
    return this.sessions.size;
  }

  get(peer: Peer): PeerSession | undefined {
    return this.sessions.get(peer);
  }

  /** Whether this node accepts many rumors at the moment. */
  get isLoaded(): boolean {
    return this.load.isHigh(this.parts.context.now);
  }

  /** This node has accepted a rumor. */
  onAccepted(): void {
    this.load.record(this.parts.context.now);
  }

  // Opening and closing.

  /** The session with a peer, opened if there is none. */
  getOrOpen(peer: Peer): PeerSession {
    const session = this.sessions.get(peer) ?? this.sessions.add(new PeerSession(peer));
    session.lastUsedAt = this.parts.context.now;
    return session;
  }

  /** The peer has gone. */
  remove(peer: Peer): void {
    const session = this.get(peer);
    if (session !== undefined) this.close(session);
  }

  /** Closes a session with nothing in flight, unless load is high. */
  closeIfIdle(peer: Peer): void {
    const session = this.get(peer);
    if (session === undefined || !session.isIdle || session.isBusy || this.isLoaded) return;
    const hasRequested =
      session.requestedAt >= 0 &&
      this.parts.context.now - session.requestedAt < this.parts.settings.minStatusReplyInterval;
    if (!hasRequested) this.close(session);
  }

  /** Closes sessions that have not been used for long, and shortens the others. */
  tidy(): void {
    const { now } = this.parts.context;
    for (let session = this.sessions.first; session !== undefined; session = session.next) {
      const limit = session.state === 'silent' ? SILENT_IDLE_MS : IDLE_MS;
      if (session.lastUsedAt < now - limit && session.isIdle) this.close(session);
      else session.tidy();
    }
  }

  /** A configured peer that is silent. */
  findMissed(): Peer | undefined {
    for (let session = this.sessions.first; session !== undefined; session = session.next)
      if (session.state === 'silent' && this.parts.peers.isConfigured(session.peer)) return session.peer;
    return undefined;
  }

  private close(session: PeerSession): void {
    this.untrack(session);
    this.sessions.delete(session);
  }

  // Sending.

  /**
   * Sends a rumor to a peer, or queues it when the window is full. Of those that its vector shows it to hold only a few a second go. Returns whether it was sent.
   * `announce`: the peer is to get it whoever brought it here.
   */
  offer(rumor: Rumor, to: Peer, announce: boolean): boolean {
    const { context, rumors, settings } = this.parts;
    const origin = rumors.find(rumor.origin);
    if (origin === undefined) return false;
    const session = this.getOrOpen(to);
    if (origin.vouched !== undefined && rumor.id >= endFor(this.parts, origin, session.find(origin)?.nextId ?? 1, to))
      return false;
    const progress = session.progressOf(origin, rumor.id);
    if (progress.sentAt(rumor.id) > context.now - settings.ackTimeout) return false;
    if ((progress.nextId > rumor.id || (!announce && this.isKnownToHold(to, rumor))) && !this.allowsRedundant())
      return false;
    this.track(session);
    if (!(announce ? this.hasRoom(session) : this.mayRepeat(session))) {
      // A silent peer's next Status will show what it lacks; a queue for it would fill its window again after each timeout.
      if (progress.nextId <= rumor.id && session.state !== 'silent') session.addBehind(progress, true);
      return false;
    }
    const isSent = announce ? this.monger(session, progress, rumor) : this.send(session, progress, rumor);
    if (isSent) this.schedule(session);
    else if (announce) askStranger(this.parts, to, rumor, origin);
    return isSent;
  }

  /** Sends a rumor to a peer, whatever is in flight. Returns false where a stranger may not get it. */
  sendAtOnce(rumor: Rumor, to: Peer): boolean {
    const origin = this.parts.rumors.find(rumor.origin);
    if (origin === undefined) return false;
    const session = this.getOrOpen(to);
    this.track(session);
    const isSent = this.send(session, session.progressOf(origin, rumor.id), rumor);
    if (isSent) this.schedule(session);
    return isSent;
  }

  /** Sends what a peer lacks, as far as window and rate allow, and the rest later. */
  sendMissing(session: PeerSession): void {
    this.track(session);
    this.sendBehind(session);
    this.schedule(session);
  }

  /** Sends a rumor and emits the event. Returns false where a stranger may not get it. */
  private monger(session: PeerSession, progress: Progress, rumor: Rumor): boolean {
    const { outbox } = this.parts.context;
    if (!this.send(session, progress, rumor)) return false;
    if (outbox.wants('mongering')) outbox.emit({ kind: 'mongering', rumor, to: session.peer });
    return true;
  }

  /** The same without the event. */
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

  /** From the first id that the peer lacks on, origin by origin. At `catchUpRate` one with very many rumors would hold up the others: they take turns. */
  private sendBehind(session: PeerSession): void {
    let kept = 0;
    session.isWaitingForPacer = false;
    const { behind } = session;
    for (let at = 0; at < behind.length; at++) {
      const progress = behind[at] as Progress;
      const mayWait = at >= FIRST_BEHIND && progress.inFlightCount === 0;
      const waits =
        mayWait && (session.isWaitingForPacer || session.inFlightCount >= this.urgentWindowOf(session, progress));
      if (progress.isBehind && !waits) this.sendMissingOf(session, progress);
      if (progress.isBehind) behind[kept++] = progress;
      else progress.isQueued = false;
    }
    if (kept < behind.length) behind.length = kept;
    if (session.isWaitingForPacer && ++session.pauseCount % PAUSES_OF_TURN === 0)
      behind.push(behind.shift() as Progress);
  }

  private sendMissingOf(session: PeerSession, progress: Progress): void {
    const { now } = this.parts.context;
    const end = endFor(this.parts, progress.origin, progress.nextId, session.peer);
    const lostBefore = now - this.retransmitTimeout(session);
    if (this.isFedByOthers(session, progress) || this.isRefused(session, progress)) return;
    if (progress.nextId >= end || progress.nextId < progress.origin.keptFrom) progress.isBehind = false;
    for (
      let id = progress.origin.skipVouched(progress.nextId);
      id < end && progress.isBehind;
      id = progress.origin.skipVouched(id + 1)
    ) {
      const sentAt = progress.sentAt(id);
      if (sentAt > lostBefore) continue;
      if (sentAt === Number.NEGATIVE_INFINITY && !this.hasRoom(session) && !this.isUrgent(session, progress, id))
        return;
      if (session.state === 'catch-up' && !this.catchUp.isReady(now)) {
        session.isWaitingForPacer = true;
        return;
      }
      if (!this.sendMissingRumor(session, progress, progress.origin.get(id) as Rumor)) return;
    }
  }

  /** A signed rumor goes before the route rumors that it vouches for, which are not kept with signatures: a peer that checks these takes no others. */
  private sendMissingRumor(session: PeerSession, progress: Progress, rumor: Rumor): boolean {
    const voucher = progress.origin.voucherOf(rumor);
    const lostBefore = this.parts.context.now - this.retransmitTimeout(session);
    if (voucher !== undefined && progress.sentAt(voucher.id) <= lostBefore) this.monger(session, progress, voucher);
    if (!this.monger(session, progress, rumor)) return false;
    if (session.state === 'catch-up') this.catchUp.spend(this.parts.context.now, this.costOf(rumor, session));
    return true;
  }

  // What may be sent now.

  private hasRoom(session: PeerSession): boolean {
    return session.inFlightCount < this.windowOf(session);
  }

  /** The same for a rumor that the coin passes on: under load it waits for a Status that shows that the peer lacks it. */
  private mayRepeat(session: PeerSession): boolean {
    return session.inFlightCount === 0 || (this.hasRoom(session) && !this.isLoaded);
  }

  private windowOf(session: PeerSession): number {
    const { settings, peers } = this.parts;
    if (!peers.can(session.peer, Capability.bundles)) return settings.sendWindow;
    return settings.signatures === 0 ? settings.bundleWindow : Math.ceil(settings.bundleWindow * SIGNED_SHARE);
  }

  /** What is missing before a rumor in flight goes even when the window is full: everything in flight may be waiting for it. */
  private isUrgent(session: PeerSession, progress: Progress, id: number): boolean {
    return (
      (id === progress.nextId || id < progress.lastInFlightId) &&
      session.inFlightCount < this.urgentWindowOf(session, progress)
    );
  }

  /** The last quarter is for origins of which the peer holds something: it may refuse the others, as its table of origins is full. */
  private urgentWindowOf(session: PeerSession, { nextId }: Progress): number {
    return (nextId > 1 ? 2 : 1.5) * this.windowOf(session);
  }

  /**
   * Whether a peer has been sent the same rumor again and again and still lacks it: it may be too large for the way there. Then that origin
   * rests for a while, and the peer gets the others.
   */
  private isRefused(session: PeerSession, progress: Progress): boolean {
    const { now } = this.parts.context;
    const { ackTimeout } = this.parts.settings;
    if (now < progress.restsUntil) return true;
    if (progress.repetitions < MOST_REPETITIONS || now - progress.repeatedSince < ackTimeout) return false;
    session.inFlightCount -= progress.clearInFlight();
    progress.repetitions = 0;
    progress.restsUntil = now + REST * ackTimeout;
    return true;
  }

  /**
   * Whether other neighbors are bringing the peer up to date. Under load several see the same lack at the same time; this node then waits
   * until the peer's progress stops.
   */
  private isFedByOthers(session: PeerSession, progress: Progress): boolean {
    const { now } = this.parts.context;
    return (
      session.state !== 'catch-up' &&
      progress.fedByOthersAt >= 0 &&
      now - progress.fedByOthersAt < this.parts.settings.suppressionDelay &&
      this.isLoaded
    );
  }

  private isKnownToHold(peer: Peer, rumor: Rumor): boolean {
    if (this.isLoaded) return false;
    const entry = this.parts.rumors.recentEntry(rumor);
    return entry !== undefined && (entry.receivedFrom === peer || !this.parts.peers.mayLack(peer, entry.at));
  }

  /** Whether a copy for a peer that holds the rumor already may be sent now. Under load these are left out first. */
  private allowsRedundant(): boolean {
    const { now } = this.parts.context;
    this.redundantPacer ??= new Pacer(this.parts.settings.redundantRate, 250);
    if (!this.redundantPacer.isReady(now)) return false;
    this.redundantPacer.spend(now, 1);
    return true;
  }

  /** The rate limit for peers that are catching up. */
  private get catchUp(): Pacer {
    this.catchUpPacer ??= new Pacer(this.parts.settings.catchUpRate, 20);
    return this.catchUpPacer;
  }

  /** Datagrams that a rumor takes: a part of one where several share it. */
  private costOf(rumor: Rumor, session: PeerSession): number {
    if (!this.parts.peers.can(session.peer, Capability.bundles)) return 1;
    return Math.min(1, (rumor.text.length + rumor.origin.length + 16) / this.parts.settings.maxBundleBytes);
  }

  // What peers hold.

  /** A Status shows that a peer holds all rumors of an origin below `nextId`. Returns `earlier` with what was in flight of them. */
  acknowledge(session: PeerSession, progress: Progress, nextId: number, earlier: readonly Rumor[]): readonly Rumor[] {
    const { origin } = progress;
    const { now } = this.parts.context;
    const gained = nextId - progress.nextId;
    if (gained > 0) progress.onGained();
    if (gained > 0) session.rtt.onAcknowledged(origin, nextId, now, this.parts.settings.ackTimeout);
    else if (progress.inFlightCount > 0) session.rtt.onStuck();
    const before = earlier.length;
    let acknowledged = earlier;
    while (progress.firstInFlightId < nextId) {
      const rumor = session.land(progress);
      if (rumor !== undefined) acknowledged = withAnother(acknowledged, rumor);
    }
    if (gained > 0 && (acknowledged.length - before) * 3 < gained * 2) progress.fedByOthersAt = now;
    progress.nextId = nextId;
    if (nextId >= origin.nextId) progress.isBehind = false;
    return acknowledged;
  }

  /** A peer has brought a rumor, and so holds it and all before it of that origin, unless its strategy takes rumors in any order. */
  noteHeld({ origin: name, id }: Rumor, by: Peer): void {
    const origin = this.parts.rumors.find(name);
    if (origin === undefined || this.parts.rumors.areSpreadInAnyOrder) return;
    const progress = this.getOrOpen(by).progressOf(origin, 1);
    if (progress.nextId <= id) progress.nextId = id + 1;
  }

  /** A peer has brought what this node lacked, so that it may be asked for more at once. */
  onBrought(peer: Peer): void {
    const session = this.get(peer);
    if (session !== undefined) session.requestedAt = -1;
  }

  // The timer: what was lost.

  /** Adds a session to those that the timer checks. */
  private track(session: PeerSession): void {
    if (session.isTracked) return;
    session.isTracked = true;
    this.tracked = withAnother(this.tracked, session);
  }

  private untrack(session: PeerSession): void {
    if (!session.isTracked) return;
    session.isTracked = false;
    const { tracked } = this;
    const last = tracked.pop() as PeerSession;
    if (last !== session) tracked[tracked.indexOf(session)] = last;
    if (tracked.length === 0) this.parts.context.timers.disarm(this);
  }

  /** Arms the timer for a session, unless it fires soon enough anyway. */
  private schedule(session: PeerSession): void {
    const { now } = this.parts.context;
    if (this.isArmed && this.deadline <= this.earliestDueAt(session)) return;
    const due = Math.min(now + this.parts.settings.ackTimeout, this.resumeAt(session));
    if (!this.isArmed || due < this.deadline) this.parts.context.timers.arm(this, Math.max(due, now));
  }

  /** Not later than the session is due, and found without a look at all that is in flight: this is asked for every rumor. */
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

  /** Flips the coin for rumors sent too long ago. A peer that sent nothing since is silent. */
  private expire(session: PeerSession, now: number): void {
    const longAgo = now - this.parts.settings.ackTimeout;
    const isUnanswered = session.unansweredSince >= 0 && session.unansweredSince <= longAgo;
    if (isUnanswered) session.onUnanswered();
    if (!isUnanswered && session.findOldestSentAt() > longAgo) return;
    for (const progress of session.progress) this.expireProgress(session, progress, isUnanswered ? now : longAgo);
  }

  private expireProgress(session: PeerSession, progress: Progress, sentBefore: number): void {
    while (progress.firstSentAt <= sentBefore) {
      const rumor = session.land(progress);
      if (rumor !== undefined) this.strategy.flip(rumor, session.peer);
    }
  }

  private resume(session: PeerSession, now: number): void {
    if (session.isWaitingForPacer && this.catchUp.isReady(now)) this.sendBehind(session);
    else if (this.probeAt(session) <= now) this.probe(session, now);
  }

  /** Sends the first rumor in flight again: the Status that answers it shows what the peer holds. */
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

  /** Ms after which a rumor in flight is sent again. */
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

  /** Ms at which the next probe is due: the wait doubles with each. */
  private probeAt(session: PeerSession): number {
    const since = Math.max(
      session.heardAt,
      session.inFlightCount > 0 ? session.findOldestSentAt() : session.lastUsedAt,
    );
    return since + this.retransmitTimeout(session) * 2 ** session.probeCount;
  }

  /** Ms at which `resume` has something to do; Infinity for never. */
  private resumeAt(session: PeerSession): number {
    if (!this.mayStall(session)) return Number.POSITIVE_INFINITY;
    return session.isWaitingForPacer ? Math.min(this.probeAt(session), this.catchUp.readyAt) : this.probeAt(session);
  }

  /**
   * Whether a lost datagram would delay more than a single rumor. For one rumor the coin's timeout is soon enough; and a stranger is sent nothing
   * twice.
   */
  private mayStall(session: PeerSession): boolean {
    if (this.parts.peers.isStranger(session.peer)) return false;
    return session.behind.length > 0 || (session.isBusy && session.inFlightCount > 0);
  }

  private dueAt(session: PeerSession): number {
    const oldest = session.findOldestSentAt();
    const waitsSince = session.unansweredSince < 0 ? oldest : Math.min(session.unansweredSince, oldest);
    return Math.min(waitsSince + this.parts.settings.ackTimeout, this.resumeAt(session));
  }
}

/** Times that a rumor is sent again at least, over `ackTimeout` or longer, before its origin rests. */
const MOST_REPETITIONS = 3;
/** How long, in periods of `ackTimeout`: not longer, since the way there may work again. */
const REST = 3;

/** Ms without use after which a session is closed. */
const IDLE_MS = 5_000;

/** The same for a silent peer: for so long anti-entropy sends to it. */
const SILENT_IDLE_MS = 60_000;

/** Of the window, where rumors are signed: they take more than twice as many datagrams, and those in flight must fit the peer's receive buffer. */
const SIGNED_SHARE = 0.4;

/**
 * The progress of one peer on one origin: what it is known to hold, and what is in flight to it.
 *
 * Invariant: `later` from `head` on are ids above `firstId`, ascending, each followed by the time at which it was last sent.
 */
class Progress {
  previous: Progress | undefined = undefined;
  next: Progress | undefined = undefined;
  /** The first id that the peer may lack, by its Statuses and rumors. */
  nextId: number;
  /** The peer lacks something that has not been sent yet. */
  isBehind = false;
  /** It is in the list `behind` of its session; the peer may have caught up since. */
  isQueued = false;
  /** When the peer was last seen to get this origin's rumors mostly from others: ms; −1 for never. */
  fedByOthersAt = -1;
  /** How often the first rumor that the peer lacks was sent again. */
  repetitions = 0;
  /** Ms: since when that has been so. */
  repeatedSince = 0;
  /** Ms: until when nothing of this origin is sent. See `isRefused`. */
  restsUntil = 0;
  /** It is in the list `firstFlying` of its session, and the next one there. */
  isFlying = false;
  nextFlying: Progress | undefined = undefined;
  inFlightCount = 0;
  /** The lowest id in flight, which is mostly the only one and then needs no array; 0 for none. And when it was last sent. */
  private firstId = 0;
  private firstAt = 0;
  /** The others; undefined for none. */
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

  /** The peer has got something. */
  onGained(): void {
    this.repetitions = this.restsUntil = 0;
  }

  /** The first rumor that the peer lacks was sent again. */
  onRepeated(now: number): void {
    if (this.repetitions++ === 0) this.repeatedSince = now;
  }

  /** The highest id in flight; 0 when there is none. */
  get lastInFlightId(): number {
    return this.later === undefined ? this.firstId : (this.later[this.later.length - 2] as number);
  }

  /** The lowest id in flight; Infinity when there is none. */
  get firstInFlightId(): number {
    return this.inFlightCount === 0 ? Number.POSITIVE_INFINITY : this.firstId;
  }

  /** When the lowest id in flight was last sent; Infinity when there is none. */
  get firstSentAt(): number {
    return this.inFlightCount === 0 ? Number.POSITIVE_INFINITY : this.firstAt;
  }

  /** When an id in flight was last sent; −Infinity if it is not in flight. */
  sentAt(id: number): number {
    const { later } = this;
    if (id === this.firstId) return this.firstAt;
    if (later === undefined) return Number.NEGATIVE_INFINITY;
    const at = this.lowerBound(later, id);
    return at < later.length && later[at] === id ? (later[at + 1] as number) : Number.NEGATIVE_INFINITY;
  }

  /** Notes that an id is sent now. Returns when it was last sent; −Infinity if it was not in flight. */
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

  /** Takes the lowest id out of flight. There must be one. */
  shift(): number {
    const { firstId, later } = this;
    this.inFlightCount--;
    this.firstId = later === undefined ? 0 : (later[this.head++] as number);
    if (later === undefined) return firstId;
    this.firstAt = later[this.head++] as number;
    if (this.head === later.length || (this.head >= COMPACT_FROM && this.head * 2 > later.length)) {
      this.later = this.head === later.length ? undefined : later.slice(this.head);
      this.head = 0;
    }
    return firstId;
  }

  /** Takes everything out of flight. Returns how many that were. */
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

  /** Place of the first id in `later` that is at least `id`. */
  private lowerBound(later: readonly number[], id: number): number {
    return this.lastInFlightId < id ? later.length : this.search(later, id);
  }

  private search(later: readonly number[], id: number): number {
    return 2 * lowerBound(this.head / 2, later.length / 2, (index) => (later[2 * index] as number) < id);
  }
}

/** Numbers at the front of the list of ids in flight that are cut off. */
const COMPACT_FROM = 128;
