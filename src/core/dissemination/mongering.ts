import { NOTHING, withAnother } from '../collections.js';
import type { Peer } from '../protocol/context.js';
import { Capability, type Rumor, type Status } from '../protocol/packet.js';
import type { Random } from '../protocol/random.js';
import type { Timer } from '../protocol/timers.js';
import type { Entry } from '../rumors/log.js';
import { CHEAP_STATUS_BYTES, type Dissemination, type Parts, wholeVector } from './dissemination.js';
import { Replicator, type StatusPolicy } from './replicator.js';

/**
 * Rumor mongering (Demers et al. 1987, "Epidemic algorithms for replicated database maintenance", blind coin) by the course's
 * rules: protocol.md, "Gossip".
 *
 * A new rumor goes to a random peer. Once that has acknowledged it, or has not in time, this node flips a coin: with heads the rumor goes to another
 * peer, and with tails its mongering ends here. Then a few neighbors that may have been left out get an early Status (`EarlyStatuses`). What is still
 * missing somewhere is found by anti-entropy. How a rumor gets to a single peer is told in `session.ts`.
 *
 * Invariant: for each rumor in flight one coin is flipped: when a Status covers it, or when the time for that is over.
 *
 * It extends the replicator because a large network has one of each for every node that spreads something: apart they take a tenth more time.
 */
export class Mongering extends Replicator implements Dissemination {
  private coin: Random | undefined = undefined;
  private earlyStatuses: EarlyStatuses | undefined = undefined;
  /** When the whole vector was last sent early: ms; −1 for never. */
  private vectorSentAt = -1;

  constructor(
    parts: Parts,
    private readonly only?: MongeringPeers,
    /** A rumor that was not acknowledged goes on to another peer without a coin, until somebody acknowledges it: the rule of the course since 2021. */
    private readonly isPersistent = false,
  ) {
    super(parts);
  }

  onOwn(rumor: Rumor): void {
    this.sessions.onAccepted();
    this.spread(rumor, undefined);
  }

  onNew(rumor: Rumor, from: Peer): void {
    this.sessions.onAccepted();
    this.onReceived(rumor, from, true);
    this.spread(rumor, from);
  }

  onReplaced(rumor: Rumor, from: Peer): void {
    this.sessions.onAccepted();
    this.onReceived(rumor, from, true);
    this.sendToAll(rumor, from);
  }

  onKnown(rumor: Rumor, from: Peer): void {
    this.onReceived(rumor, from, false);
  }

  onStatus(status: Status, from: Peer, policy?: StatusPolicy): void {
    for (const rumor of this.answer(status, from, policy)) this.flip(rumor, from, true);
    this.sessions.closeIfIdle(from);
  }

  /** Sends a new rumor to its first peers. */
  spread(rumor: Rumor, except: Peer | undefined): void {
    const first = this.pick(except);
    if (first === undefined) return;
    this.sessions.offer(rumor, first, true);
    if (this.parts.settings.fanOut > 1) this.spreadToMore(rumor, except, first);
  }

  /** Sends to further peers, each a different one. A draw of the same peer is repeated, up to a limit: there may be too few peers. */
  private spreadToMore(rumor: Rumor, except: Peer | undefined, first: Peer): void {
    const { fanOut } = this.parts.settings;
    const reached = new Set<Peer | undefined>([first]);
    for (let draws = 8 * fanOut; draws > 0 && reached.size < fanOut; draws--) {
      const to = this.pick(except);
      if (to === undefined || reached.has(to)) continue;
      reached.add(to);
      this.sessions.offer(rumor, to, true);
    }
  }

  private pick(except: Peer | undefined): Peer | undefined {
    return this.only === undefined ? this.parts.peers.pick(except) : this.only.pick(except);
  }

  /** Flips the coin after an acknowledgment or a timeout. Heads: the rumor goes to another peer. Tails: this node stops spreading it. */
  flip(rumor: Rumor, after: Peer, isAcknowledged = false): void {
    if (this.only?.hasUnmet === false && !this.only.includes(after)) return;
    this.coin ??= this.parts.context.random.fork('coin');
    const heads = (this.isPersistent && !isAcknowledged) || this.coin.chance(this.parts.settings.coin);
    const to = heads ? this.pick(after) : undefined;
    const isSent = to !== undefined && this.sessions.offer(rumor, to, false);
    if (!isSent) this.onEnded(rumor);
    const { outbox } = this.parts.context;
    if (outbox.wants('coin')) outbox.emit({ kind: 'coin', heads, rumor, to: isSent ? to : undefined });
  }

  ackDelayOf(peer: Peer): number {
    return this.only?.ackDelayOf(peer) ?? 0;
  }

  hasSentVectorSince(since: number): boolean {
    return this.vectorSentAt >= 0 && this.vectorSentAt >= since;
  }

  /** Many rumors come at the moment, and neighbors lack what is on its way to them. */
  get isLoaded(): boolean {
    return this.sessions.isLoaded;
  }

  mayGetStatus(peer: Peer): boolean {
    return (
      this.only?.includes(peer) !== false &&
      !this.parts.peers.isStranger(peer) &&
      this.sessions.get(peer)?.state !== 'silent'
    );
  }

  /** A peer was sent the whole vector early. */
  onVectorSent(): void {
    this.vectorSentAt = this.parts.context.now;
  }

  /** The round of early Statuses is over. */
  onRoundEnd(): void {
    this.earlyStatuses = undefined;
  }

  /** The mongering of a rumor has ended here. */
  private onEnded(rumor: Rumor): void {
    const { antiEntropy, earlyStatusDelay } = this.parts.settings;
    if (antiEntropy === 0 || earlyStatusDelay === 0) return;
    if (this.isLoaded && this.earlyStatuses !== undefined) return; // it waits for the end of the load
    const entry = this.parts.rumors.recentEntry(rumor);
    if (entry === undefined) return;
    this.earlyStatuses ??= new EarlyStatuses(this.parts, this);
    this.earlyStatuses.add(entry);
  }
}

/** The peers that a node mongers to, where those are not all. */
export interface MongeringPeers {
  includes(peer: Peer): boolean;
  /** Whether nothing was heard yet of some. With its first acknowledgment a peer may cease to be one of these, and mongering must go on to the others. */
  readonly hasUnmet: boolean;
  /** A random one other than `except`; undefined where there is none. */
  pick(except: Peer | undefined): Peer | undefined;
  /** See `SessionStrategy`; of any peer. */
  ackDelayOf(peer: Peer): number;
}

/**
 * A round of early Statuses. Mongering leaves some neighbors out, and the next Status of anti-entropy may be a second away. So once the
 * mongering of a rumor has ended here, a few neighbors that have sent nothing since the rumor came get a Status: one after the other, so that a
 * rumor or a Status of theirs saves some of them.
 */
class EarlyStatuses implements Timer {
  deadline = 0;
  isArmed = false;
  next: Timer | undefined = undefined;
  /** Neighbors heard after that time know what ended here: ms. */
  private since = -1;
  /** Who brought the last rumor that ended here, at that very time. */
  private bringer: Peer | undefined = undefined;
  /** Who had a turn since no new rumor came. */
  private done: readonly Peer[] = NOTHING;
  /** When the first of them got a Status: ms; −1 for none yet. */
  private startedAt = -1;
  /** The longest wait between two Statuses: ms. */
  private pause = 0;
  /** The place of the next neighbor, and how many are still to be looked at. */
  private at: number;
  private left = 0;
  /** How many may still get a Status. */
  private allowance = 0;

  constructor(
    private readonly parts: Parts,
    private readonly host: Mongering,
  ) {
    this.at = parts.context.random.below(Math.max(1, parts.peers.count));
  }

  /** The mongering of a rumor has ended here. */
  add({ at, receivedFrom }: Entry): void {
    const { context, peers, settings } = this.parts;
    if (this.startedAt >= 0 && at > this.startedAt) {
      this.done = NOTHING; // their Statuses do not show this rumor
      this.startedAt = -1;
    }
    if (at > this.since) {
      this.since = at;
      this.bringer = receivedFrom;
    }
    this.left = Math.min(peers.count, MOST_LOOKED_AT);
    this.allowance = MOST_STATUSES;
    // Others need as long as this node did, and may reach a neighbor in that time.
    this.pause = Math.max(settings.earlyStatusDelay, Math.min(context.now - at, LONGEST_PAUSE));
    if (!this.isArmed) this.wait();
  }

  fire(now: number): void {
    if (this.host.isLoaded) return this.postpone(now);
    const peer = this.allowance > 0 ? this.nextPeer() : undefined;
    if (peer === undefined) return this.host.onRoundEnd();
    this.allowance--;
    this.left--;
    this.at++;
    this.done = withAnother(this.done, peer);
    if (this.send(peer) && this.startedAt < 0) this.startedAt = now;
    this.wait();
  }

  /** Under load all lack what is on its way to them. Who was heard says little then: afterward everybody may lack something. */
  private postpone(now: number): void {
    this.since = now + LOAD_PAUSE;
    this.bringer = undefined;
    this.parts.context.timers.arm(this, this.since);
  }

  private wait(): void {
    const { timers, now, random } = this.parts.context;
    timers.arm(this, now + Math.ceil(random.fraction() * this.pause));
  }

  /** The next neighbor that may lack something. */
  private nextPeer(): Peer | undefined {
    const { peers } = this.parts;
    for (; this.left > 0 && peers.count > 0; this.left--, this.at++) {
      const peer = peers.at(this.at % peers.count);
      if (
        peer !== this.bringer &&
        peers.mayLack(peer, this.since) &&
        !this.done.includes(peer) &&
        this.host.mayGetStatus(peer)
      )
        return peer;
    }
    return undefined;
  }

  /** Sends the vector, or what has changed of a large one. A peer that reads no parts is left to anti-entropy then. */
  private send(peer: Peer): boolean {
    const { context, peers, rumors, vector } = this.parts;
    if (vector.fits(CHEAP_STATUS_BYTES)) {
      const isSent = context.outbox.send(wholeVector(this.parts, peer), peer);
      if (isSent) this.host.onVectorSent();
      return isSent;
    }
    if (!peers.can(peer, Capability.bundles)) return false;
    const recent = Array.from(rumors.recentOrigins(this.since), ({ want }) => want);
    return recent.length > 0 && context.outbox.send(vector.only(recent), peer);
  }
}

/** Neighbors that get a Status for one rumor. More of them where one of these asks for it. */
const MOST_STATUSES = 2;

/** Neighbors that are looked at for one rumor. */
const MOST_LOOKED_AT = 64;

/** Ms. */
const LONGEST_PAUSE = 100;

/** Ms after which it is looked again whether the load is over. */
const LOAD_PAUSE = 100;
