// Acknowledgment of received rumors (G5, L5 and X5 in docs/reference/protocol.md).
//
// A node acknowledges rumors by sending a Status. All rumors that arrive from one peer in one event-loop iteration
// share one Status. Under load, the Status may be delayed to cover more rumors, like a delayed ACK in TCP. For peers
// that support bundles, the Status may list only the affected origins instead of the full version vector.

import type { Session } from '../peers/session.js';
import { Capability, DECLINED_ID, type Rumor, type Want, want } from '../protocol/packet.js';
import type { Timer } from '../protocol/timers.js';
import type { Origin } from '../rumors/origin.js';
import { MAX_STATUS_ENTRIES } from '../rumors/version-vector.js';
import type { NodeComponents } from './components.js';
import type { Sender } from './sender.js';
import { fullStatusFor, MAX_CHEAP_STATUS_BYTES, maxStatusBytesFor } from './statuses.js';

/** Sends the acknowledgments of one node when they are due. */
export class Acknowledgments implements Timer {
  /** The sessions that have unacknowledged rumors, or undefined if there are none. */
  private pending: Session[] | undefined;

  constructor(
    private readonly parts: NodeComponents,
    private readonly sender: Sender,
  ) {}

  /** Records that a run of `count` rumors from the peer, which ends with `rumor`, needs an acknowledgment. */
  add(session: Session, rumor: Rumor, isNew: boolean, count: number): void {
    session.unacknowledgedCount += count;
    if (session.unacknowledged.push(rumor) === 1) (this.pending ??= []).push(session);
    if (isNew) session.hasNewRumor = true;
  }

  /** Sends the acknowledgments that are due and arms the timer for the delayed ones. */
  endIteration(): void {
    const { pending } = this;
    if (pending === undefined) return;
    this.pending = undefined;
    for (const session of pending) {
      if (session.unacknowledged.length === 0) continue; // The peer has been removed.
      if (this.tryDelay(session)) (this.pending ??= []).push(session);
      else this.acknowledge(session);
    }
    if (this.pending === undefined) this.parts.context.timers.disarm(this);
  }

  fire(): void {
    this.endIteration();
  }

  private tryDelay(session: Session): boolean {
    const { now, timers } = this.parts.context;
    const { ackDelay } = this.parts.settings;
    if (ackDelay === 0 || session.unacknowledgedCount >= MAX_DELAYED_RUMORS || !this.isDelayAllowed(session))
      return false;
    session.ackDueAt ??= now + ackDelay;
    if (session.ackDueAt <= now) return false;
    timers.armBy(this, session.ackDueAt);
    return true;
  }

  /**
   * Returns whether the acknowledgment may be delayed.
   *
   * Acknowledgments are delayed only under load. A sender waits for the acknowledgment before it forwards the rumor to
   * another peer, so on an idle network a delay would only slow down dissemination.
   *
   * Peers that support bundles expect the delay. For other peers, only the acknowledgments of duplicates are delayed.
   * This throttles a sender whose rumors are already arriving by another path.
   */
  private isDelayAllowed({ peer, hasNewRumor }: Session): boolean {
    return this.sender.isLoaded && (!hasNewRumor || this.parts.peers.hasCapability(peer, Capability.bundles));
  }

  private acknowledge(session: Session): void {
    const { context, peers, rumors } = this.parts;
    const { peer, unacknowledged } = session;
    const origins = new Set<Origin>();
    const unknown: Rumor[] = [];
    for (const rumor of unacknowledged) {
      const origin = rumors.find(rumor.origin);
      if (origin === undefined) unknown.push(rumor);
      else origins.add(origin);
    }
    if (peers.hasCapability(peer, Capability.bundles)) this.acknowledgeExtended(session, origins, unknown);
    else {
      const rejected = unknown.filter((rumor) => this.nextIdFor(rumor) !== 1);
      if (this.mayAcknowledge(session, rejected.length === unacknowledged.length))
        context.outbox.send(fullStatusFor(this.parts, peer, [...origins]), peer);
    }
    session.unacknowledged = [];
    session.unacknowledgedCount = 0;
    session.hasNewRumor = false;
    session.ackDueAt = undefined;
    this.sender.closeIfIdle(session);
  }

  /**
   * Returns whether an acknowledgment may be sent now to a peer that does not support bundles. The rate limit prevents
   * endless exchanges of rumors and Statuses.
   *
   * When a Go implementation receives a Status that shows a gap, it sends the missing rumor, and this node acknowledges
   * that rumor with another Status. If two such exchanges with one peer overlap, every rumor keeps arriving twice,
   * which is expensive with a large version vector. Skipping the acknowledgment of a duplicate ends one of the two
   * exchanges.
   *
   * The longer interval `ackTimeout` applies in two cases in which the peer would never stop resending. In the first
   * case, the peer mistakes a truncated version vector for a complete one and resends the omitted origins. In the
   * second case, this node keeps rejecting the peer's rumors because its origin table is full.
   */
  private mayAcknowledge(session: Session, areAllRejected: boolean): boolean {
    const { context, settings, vector } = this.parts;
    const bytes = maxStatusBytesFor(this.parts, session.peer);
    if (!areAllRejected && vector.fits(Math.min(MAX_CHEAP_STATUS_BYTES, bytes))) return true;
    const minInterval = areAllRejected || !vector.fits(bytes) ? settings.ackTimeout : settings.minRetransmitTimeout;
    const { acknowledgedAt, hasNewRumor } = session;
    if (!hasNewRumor && acknowledgedAt !== undefined && context.now - acknowledgedAt < minInterval) return false;
    session.acknowledgedAt = context.now;
    return true;
  }

  /**
   * Sends an acknowledgment to a peer that supports bundles.
   *
   * The acknowledgment normally contains the full version vector, which needs no extra datagram and also serves as
   * anti-entropy. Under load, it lists only the origins of the acknowledged rumors, because gaps in other origins are
   * mostly rumors that are still in transit. If the version vector is large, the origins of the acknowledged rumors and
   * the recently changed origins are listed.
   */
  private acknowledgeExtended({ peer }: Session, origins: Set<Origin>, unknown: readonly Rumor[]): void {
    const { context, rumors, vector } = this.parts;
    if (!this.sender.isLoaded && unknown.length === 0) {
      if (vector.fits(MAX_CHEAP_STATUS_BYTES)) return void context.outbox.send(vector.all(), peer);
      for (const origin of rumors.recentOrigins(context.now - RECENT_CHANGE_WINDOW_MS)) origins.add(origin);
    }
    const wants: Want[] = Array.from(origins, (origin) => origin.want);
    for (const rumor of unknown) wants.push(want(rumor.origin, this.nextIdFor(rumor)));
    for (let from = 0; from < wants.length; from += MAX_STATUS_ENTRIES)
      context.outbox.send(vector.withEntries(wants.slice(from, from + MAX_STATUS_ENTRIES)), peer);
  }

  /**
   * Returns the next ID with which to acknowledge a rumor of an unknown origin. If the origin is still unknown after
   * its first rumor, the origin table was full. That rumor is reported as received, so that the peer does not
   * retransmit it.
   */
  private nextIdFor({ origin, id }: Rumor): number {
    if (this.parts.rumors.declines(origin, id + 1)) return DECLINED_ID;
    return id === 1 ? 2 : 1;
  }
}

/**
 * How long an origin is included in acknowledgments after a new message from it arrives, in milliseconds. This applies
 * only if the version vector is too large to send in full.
 */
const RECENT_CHANGE_WINDOW_MS = 1_000;

/** Number of rumors at which an acknowledgment is no longer delayed. */
const MAX_DELAYED_RUMORS = 48;
