import { LinkedMap } from '../collections.js';
import { LIMITS } from '../protocol/limits.js';
import { Capability, type Rumor, type Want, want } from '../protocol/packet.js';
import type { Peer } from '../protocol/peer.js';
import type { Timer } from '../protocol/timers.js';
import type { Origin } from '../rumors/origin.js';
import { MAX_WANTS } from '../rumors/vector.js';
import { CHEAP_STATUS_BYTES, type Parts, statusBytesFor, wholeVector } from './dissemination.js';
import type { PeerSessions } from './session.js';

/**
 * The Statuses that answer rumors: one per peer and turn. A peer that reads bundles sends many at a time and reads differences,
 * so its Status may wait a little for more and names only the origins concerned.
 */
export class Acknowledgments implements Timer {
  private readonly pending = new LinkedMap<Peer, PendingAck>();
  deadline = 0;
  isArmed = false;
  next: Timer | undefined = undefined;
  /** When peers that read no differences last got a Status; only where the vector is large. */
  private acknowledgedAt: Map<Peer, number> | undefined = undefined;

  constructor(
    private readonly parts: Parts,
    private readonly sessions: PeerSessions,
  ) {}

  /** A rumor came from the peer. */
  add(peer: Peer, rumor: Rumor, isNew: boolean): void {
    const pending = this.pending.get(peer) ?? this.pending.add(new PendingAck(peer));
    pending.rumorCount++;
    if (isNew) pending.hasNewRumor = true;
    const origin = this.parts.rumors.find(rumor.origin);
    if (origin !== undefined) pending.addOrigin(origin);
    else this.addUnknownOrigin(pending, rumor);
  }

  /** Sends the Statuses that are due; the others wait for the timer. */
  endTurn(): void {
    if (this.pending.size === 0) return;
    const { now } = this.parts.context;
    for (let pending = this.pending.first; pending !== undefined; pending = pending.next) {
      if (this.tryDefer(pending, now)) continue;
      this.pending.delete(pending);
      this.acknowledge(pending, now);
    }
    if (this.pending.size === 0) this.parts.context.timers.disarm(this);
  }

  fire(): void {
    this.endTurn();
  }

  /** The peer has gone: nothing is pending for it. */
  forget(peer: Peer): void {
    const pending = this.pending.get(peer);
    if (pending !== undefined) this.pending.delete(pending);
    this.acknowledgedAt?.delete(peer);
  }

  /** An origin that is still unknown after its first rumor was refused: there is no room for it. */
  private addUnknownOrigin(pending: PendingAck, { origin, id }: Rumor): void {
    if (id === 1) pending.refusedCount++;
    pending.unknownWants ??= [];
    pending.unknownWants.push(want(origin, id === 1 ? 2 : 1));
  }

  private tryDefer(pending: PendingAck, now: number): boolean {
    const { ackDelay, bundleWindow } = this.parts.settings;
    if (ackDelay === 0 || pending.rumorCount * 4 >= bundleWindow || !this.isDelayAllowed(pending)) return false;
    if (pending.dueAt < 0) pending.dueAt = now + ackDelay;
    if (pending.dueAt <= now) return false;
    if (!this.isArmed || pending.dueAt < this.deadline) this.parts.context.timers.arm(this, pending.dueAt);
    return true;
  }

  /**
   * Under load a peer that reads bundles expects the delay. Others wait only for rumors that were known here: another peer brings these anyway, and the delay
   * makes the sender send fewer of them. With few rumors it would only hold them up, for the sender flips its coin when it is answered.
   */
  private isDelayAllowed(pending: PendingAck): boolean {
    return this.sessions.isLoaded && (!pending.hasNewRumor || this.parts.peers.can(pending.peer, Capability.bundles));
  }

  private acknowledge(pending: PendingAck, now: number): void {
    const { peer } = pending;
    if (this.parts.peers.can(peer, Capability.bundles)) return this.acknowledgeExtended(pending);
    if (this.mayAcknowledge(pending, now))
      this.parts.context.outbox.send(wholeVector(this.parts, peer, pending.origins), peer);
  }

  /**
   * Each Status that shows a lack draws a rumor from a Go node, which draws a Status: two such rounds with one peer bring the same rumors
   * twice, for ever, and a large vector makes that dear. So what is old is not acknowledged again at once: one of the rounds ends. A
   * vector that does not fit is taken for the whole and draws what is left out of it, and one without room draws what it refuses:
   * these would go round without end, and old rumors are acknowledged once in a while.
   */
  private mayAcknowledge({ peer, refusedCount, rumorCount, hasNewRumor }: PendingAck, now: number): boolean {
    const bytes = statusBytesFor(this.parts, peer);
    if (refusedCount < rumorCount && this.parts.vector.fits(Math.min(CHEAP_STATUS_BYTES, bytes))) return true;
    const isFruitless = refusedCount === rumorCount || !this.parts.vector.fits(bytes);
    const pause = hasNewRumor
      ? 0
      : isFruitless
        ? this.parts.settings.ackTimeout
        : this.parts.settings.minRetransmitTimeout;
    if (this.acknowledgedAt === undefined || this.acknowledgedAt.size > LIMITS.discoveredPeers)
      this.acknowledgedAt = new Map();
    if (now - (this.acknowledgedAt.get(peer) ?? Number.NEGATIVE_INFINITY) < pause) return false;
    this.acknowledgedAt.set(peer, now);
    return true;
  }

  /**
   * A whole vector is anti-entropy as well: it shows each of the two what it lacks, and takes one datagram, too. Under load everybody lacks
   * something that is on its way, and the entries concerned are enough. Of a large vector those go with them that have changed last.
   */
  private acknowledgeExtended(pending: PendingAck): void {
    const { vector, context } = this.parts;
    if (this.sessions.isLoaded || pending.unknownWants !== undefined) return this.sendDifference(pending);
    if (vector.fits(CHEAP_STATUS_BYTES)) return void context.outbox.send(vector.all(), pending.peer);
    for (const origin of this.parts.rumors.recentOrigins(context.now - RECENT_MS)) pending.addOrigin(origin);
    this.sendDifference(pending);
  }

  private sendDifference(pending: PendingAck): void {
    const { peer, unknownWants, onlyOrigin } = pending;
    if (onlyOrigin !== undefined)
      return void this.parts.context.outbox.send(this.parts.vector.alone(onlyOrigin.want), peer);
    const wants = pending.origins.map((origin) => origin.want);
    if (unknownWants !== undefined) wants.push(...unknownWants);
    for (let from = 0; from < wants.length; from += MAX_WANTS)
      this.parts.context.outbox.send(
        this.parts.vector.only(wants.length <= MAX_WANTS ? wants : wants.slice(from, from + MAX_WANTS)),
        peer,
      );
  }
}

/** Ms for which a change of a large vector goes with each acknowledgment. */
const RECENT_MS = 1_000;

/** A Status that is still to be sent for rumors of one peer. */
class PendingAck {
  previous: PendingAck | undefined = undefined;
  next: PendingAck | undefined = undefined;
  /** Entries for origins not known here, for a peer that reads differences. A refused rumor is listed as held, or it would come again. */
  unknownWants: Want[] | undefined = undefined;
  rumorCount = 0;
  /** How many of them found no room. */
  refusedCount = 0;
  /** One of them was new. */
  hasNewRumor = false;
  /** When the Status is due at the latest: ms; −1 while that is not decided. */
  dueAt = -1;
  /** Origins of these rumors: mostly one, and a Set costs more than all the rest. */
  private firstOrigin: Origin | undefined = undefined;
  private otherOrigins: Set<Origin> | undefined = undefined;

  constructor(readonly peer: Peer) {}

  get key(): Peer {
    return this.peer;
  }

  addOrigin(origin: Origin): void {
    if (this.firstOrigin === undefined) this.firstOrigin = origin;
    else if (this.firstOrigin !== origin) {
      this.otherOrigins ??= new Set();
      this.otherOrigins.add(origin);
    }
  }

  /** The only origin, if there is just one and it is known. */
  get onlyOrigin(): Origin | undefined {
    return this.otherOrigins === undefined && this.unknownWants === undefined ? this.firstOrigin : undefined;
  }

  /** In the order in which they were first touched. */
  get origins(): readonly Origin[] {
    if (this.firstOrigin === undefined) return [];
    return this.otherOrigins === undefined ? [this.firstOrigin] : [this.firstOrigin, ...this.otherOrigins];
  }
}
