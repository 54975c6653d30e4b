// Acknowledgment of received rumors (G5, L5 and X5 in docs/reference/protocol.md).
//
// A node acknowledges rumors by sending a Status. All rumors that arrive from one peer in one event-loop iteration
// share one Status. Under load, the Status may be delayed to cover more rumors, like a delayed ACK in TCP. For peers
// that support bundles, the Status may list only the affected origins instead of the full version vector.

import { LinkedMap } from '../collections.js';
import { LIMITS } from '../protocol/limits.js';
import { Capability, type Rumor, type Want, want } from '../protocol/packet.js';
import type { Peer } from '../protocol/peer.js';
import type { Timer } from '../protocol/timers.js';
import type { Origin } from '../rumors/origin.js';
import { MAX_STATUS_ENTRIES } from '../rumors/version-vector.js';
import { fullStatusFor, MAX_CHEAP_STATUS_BYTES, maxStatusBytesFor, type NodeComponents } from './dissemination.js';
import type { PeerSessions } from './session.js';

/** Collects the pending acknowledgments of one node and sends them when they are due. */
export class Acknowledgments implements Timer {
  private readonly pending = new LinkedMap<Peer, PendingAck>();
  deadline = 0;
  isArmed = false;
  next: Timer | undefined = undefined;
  /**
   * Time of the last acknowledgment to each peer that does not support bundles (several rumors per datagram), in
   * milliseconds. `mayAcknowledge` uses these times for rate limiting, and records them only while the limit applies.
   */
  private acknowledgedAt: Map<Peer, number> | undefined = undefined;

  constructor(
    private readonly parts: NodeComponents,
    private readonly sessions: PeerSessions,
  ) {}

  /** Records that a rumor from the peer needs an acknowledgment. */
  add(peer: Peer, rumor: Rumor, isNew: boolean): void {
    const pending = this.pending.get(peer) ?? this.pending.add(new PendingAck(peer));
    pending.rumorCount++;
    if (isNew) pending.hasNewRumor = true;
    const origin = this.parts.rumors.find(rumor.origin);
    if (origin !== undefined) pending.addOrigin(origin);
    else this.addUnknownOrigin(pending, rumor);
  }

  /** Sends the acknowledgments that are due and arms the timer for the delayed ones. */
  endIteration(): void {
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
    this.endIteration();
  }

  /** Discards the pending acknowledgment and the rate limit state of a removed peer. */
  removePeer(peer: Peer): void {
    const pending = this.pending.get(peer);
    if (pending !== undefined) this.pending.delete(pending);
    this.acknowledgedAt?.delete(peer);
  }

  /**
   * Records a received rumor whose origin is unknown to this node. A rumor with ID 1 would normally add its origin, so
   * in that case the rumor was rejected because the origin table is full.
   */
  private addUnknownOrigin(pending: PendingAck, { origin, id }: Rumor): void {
    if (id === 1) pending.rejectedCount++;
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
   * Returns whether the acknowledgment may be delayed.
   *
   * Acknowledgments are delayed only under load. A sender waits for the acknowledgment before it forwards the rumor to
   * another peer, so on an idle network a delay would only slow down dissemination.
   *
   * Peers that support bundles expect the delay. For other peers, only the acknowledgments of duplicates are delayed.
   * This throttles a sender whose rumors are already arriving by another path.
   */
  private isDelayAllowed(pending: PendingAck): boolean {
    return (
      this.sessions.isLoaded &&
      (!pending.hasNewRumor || this.parts.peers.hasCapability(pending.peer, Capability.bundles))
    );
  }

  private acknowledge(pending: PendingAck, now: number): void {
    const { peer } = pending;
    if (this.parts.peers.hasCapability(peer, Capability.bundles)) return this.acknowledgeExtended(pending);
    if (this.mayAcknowledge(pending, now))
      this.parts.context.outbox.send(fullStatusFor(this.parts, peer, pending.origins), peer);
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
  private mayAcknowledge({ peer, rejectedCount, rumorCount, hasNewRumor }: PendingAck, now: number): boolean {
    const bytes = maxStatusBytesFor(this.parts, peer);
    if (rejectedCount < rumorCount && this.parts.vector.fits(Math.min(MAX_CHEAP_STATUS_BYTES, bytes))) return true;
    const isUnproductive = rejectedCount === rumorCount || !this.parts.vector.fits(bytes);
    const minInterval = hasNewRumor
      ? 0
      : isUnproductive
        ? this.parts.settings.ackTimeout
        : this.parts.settings.minRetransmitTimeout;
    if (this.acknowledgedAt === undefined || this.acknowledgedAt.size > LIMITS.discoveredPeers)
      this.acknowledgedAt = new Map();
    if (now - (this.acknowledgedAt.get(peer) ?? Number.NEGATIVE_INFINITY) < minInterval) return false;
    this.acknowledgedAt.set(peer, now);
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
  private acknowledgeExtended(pending: PendingAck): void {
    const { vector, context } = this.parts;
    if (this.sessions.isLoaded || pending.unknownWants !== undefined) return this.sendPartialStatus(pending);
    if (vector.fits(MAX_CHEAP_STATUS_BYTES)) return void context.outbox.send(vector.all(), pending.peer);
    for (const origin of this.parts.rumors.recentOrigins(context.now - RECENT_CHANGE_WINDOW_MS))
      pending.addOrigin(origin);
    this.sendPartialStatus(pending);
  }

  private sendPartialStatus(pending: PendingAck): void {
    const { peer, unknownWants, onlyOrigin } = pending;
    if (onlyOrigin !== undefined)
      return void this.parts.context.outbox.send(this.parts.vector.withEntry(onlyOrigin.want), peer);
    const wants = pending.origins.map((origin) => origin.want);
    if (unknownWants !== undefined) wants.push(...unknownWants);
    for (let from = 0; from < wants.length; from += MAX_STATUS_ENTRIES)
      this.parts.context.outbox.send(
        this.parts.vector.withEntries(
          wants.length <= MAX_STATUS_ENTRIES ? wants : wants.slice(from, from + MAX_STATUS_ENTRIES),
        ),
        peer,
      );
  }
}

/**
 * How long an origin is included in acknowledgments after a new message from it arrives, in milliseconds. This applies
 * only if the version vector is too large to send in full.
 */
const RECENT_CHANGE_WINDOW_MS = 1_000;

/** An acknowledgment that has not been sent yet. It covers one or more rumors from a single peer. */
class PendingAck {
  previous: PendingAck | undefined = undefined;
  next: PendingAck | undefined = undefined;
  /**
   * Version vector entries to send for origins that this node does not track. Only peers that support partial Statuses
   * receive them. A rejected rumor is reported as received, so that the peer does not retransmit it.
   */
  unknownWants: Want[] | undefined = undefined;
  rumorCount = 0;
  /** Number of rumors that were rejected because the origin table is full. */
  rejectedCount = 0;
  /** Whether at least one of the rumors was new to this node. */
  hasNewRumor = false;
  /** Deadline for sending the Status, in milliseconds, or -1 if the Status has not been delayed. */
  dueAt = -1;
  /**
   * Origin of the first rumor. It is stored separately because there is usually only one origin, and allocating a Set
   * would dominate the cost of this object.
   */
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

  /**
   * The origin of the rumors to acknowledge, if they all have the same origin and this node tracks it. Undefined
   * otherwise.
   */
  get onlyOrigin(): Origin | undefined {
    return this.otherOrigins === undefined && this.unknownWants === undefined ? this.firstOrigin : undefined;
  }

  /**
   * The origins of the rumors to acknowledge, in order of arrival. Origins that this node does not track are omitted.
   */
  get origins(): readonly Origin[] {
    if (this.firstOrigin === undefined) return [];
    return this.otherOrigins === undefined ? [this.firstOrigin] : [this.firstOrigin, ...this.otherOrigins];
  }
}
