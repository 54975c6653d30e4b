// The established links of a member, and the keepalives that monitor them (J5 to J7 in docs/reference/protocol.md).
//
// A link is confirmed by every new keepalive that echoes a recent stamp of this node. Merely receiving packets is not
// enough, so a link that works in only one direction fails at both ends, and neither a replayed nor a delayed
// keepalive keeps a link alive. If a confirmation is overdue, the node sends many probes in quick succession, so that
// packet loss alone is very unlikely to break the link.
//
// Keepalives also wait in the receive queues of overloaded nodes, where probes add to the load. There are two signs of
// that: many probes are answered after all, or the neighbor's gossip arrives while its keepalives do not. The link then
// counts as congested for a while, which stretches its timeouts.
//
// Invariant: there is at most one link per peer and one link per epoch.

import type { Peers } from '../peers/peers.js';
import type { Peer } from '../protocol/context.js';
import { type Keepalive, KeepaliveType, keepalive, SHORT_STAMP_RANGE } from '../protocol/link-packet.js';
import type { LinkedMember, LinkState, MembershipContext } from './link-state.js';
import { STAMP_TICK_MS, type Stamps } from './stamps.js';

/** A link to one neighbor. `peer` is the address from which the neighbor's packets arrive. */
export interface MemberLink extends LinkedMember {
  /** The offset of this node's stamps for the neighbor. */
  readonly offset: number;
  /** Whether the handshake showed that one end has configured the other as a peer. */
  isFixed: boolean;
  /** The neighbor's latest stamp, modulo `SHORT_STAMP_RANGE`. */
  stamp: number;
  /** The tick of the latest stamp that the neighbor has echoed. */
  echoedTick: number;
  /** Time of the last confirmation, in milliseconds. */
  confirmedAt: number;
  /** Time by which this node's stalls have advanced `confirmedAt` since the last confirmation, in milliseconds. */
  lostTime: number;
  /** Time of the last probe, in milliseconds. */
  probedAt: number;
  /** Time of the neighbor's last keepalive, even if it confirmed nothing, in milliseconds. */
  receivedAt: number;
  /** Number of keepalives other than probes that have confirmed the link in the current round. */
  replyCount: number;
  /** Time until which a confirmation gets stretched timeouts, in milliseconds. */
  congestedUntil: number;
}

/** Interval at which a keepalive includes the wall clock, in milliseconds. The other keepalives stay small. */
const CLOCK_INTERVAL_MS = 15_000;
/** Maximum difference between the clocks of two neighbors that causes no warning, in milliseconds. */
const MAX_SKEW_MS = 10_000;

/** Number of replies in one round of keepalives that marks a link as congested, and the duration of the mark. */
const CONGESTED_REPLIES = 10;
const CONGESTED_MS = 30_000;
/** Factor by which the timeouts of a congested link are stretched. */
const CONGESTED_FACTOR = 2;

/** Why a link ended. */
export type LinkEnd = 'timeout' | 'closed';

/** The links of one member. */
export class MemberLinks {
  private readonly byPeer = new Map<Peer, MemberLink>();
  private readonly byEpoch = new Map<string, MemberLink>();
  /** Time of the next round of keepalives, in milliseconds. */
  private keepaliveAt: number;
  /** Time without a confirmation after which a link is probed, in milliseconds. */
  private readonly probeDelay: number;
  private readonly probeInterval: number;
  /** Time from which the next keepalive on each link includes the wall clock. A new link has no entry. */
  private readonly clockDueAt = new WeakMap<MemberLink, number>();

  /** @param onEnd Called when a link has timed out or the neighbor has closed it. Must delete the link. */
  constructor(
    private readonly context: MembershipContext,
    private readonly table: LinkState,
    private readonly stamps: Stamps,
    private readonly peers: Pick<Peers, 'find'>,
    private readonly onEnd: (link: MemberLink, end: LinkEnd) => void,
  ) {
    const { keepaliveInterval, linkTimeout } = context.settings;
    this.probeDelay = Math.ceil(Math.min(1.25 * keepaliveInterval, 0.75 * linkTimeout));
    this.probeInterval = Math.ceil((linkTimeout - this.probeDelay) / PROBES_PER_TIMEOUT);
    this.keepaliveAt = context.now + context.random.fork('keepalives').below(keepaliveInterval);
  }

  get count(): number {
    return this.byPeer.size;
  }

  /** Number of links that have not already left a third of their probes unanswered. */
  get healthyCount(): number {
    let count = 0;
    for (const link of this.all) if (this.isHealthy(link)) count++;
    return count;
  }

  get all(): Iterable<MemberLink> {
    return this.byPeer.values();
  }

  isHealthy(link: MemberLink): boolean {
    return (
      (this.context.now - link.confirmedAt) / stretchOf(link) <
      this.probeDelay + (this.probeInterval * PROBES_PER_TIMEOUT) / 3
    );
  }

  find(peer: Peer): MemberLink | undefined {
    return this.byPeer.get(peer);
  }

  findByEpoch(epoch: string): MemberLink | undefined {
    return this.byEpoch.get(epoch);
  }

  add(link: MemberLink): void {
    this.byPeer.set(link.peer, link);
    this.byEpoch.set(link.epoch, link);
  }

  delete(link: MemberLink): void {
    this.byPeer.delete(link.peer);
    this.byEpoch.delete(link.epoch);
  }

  /** Processes a neighbor's keepalive. Returns false if the keepalive is forged or older than a previous one. */
  receive(link: MemberLink, { stamp, echo, hash, type, time }: Keepalive): boolean {
    const { now, settings } = this.context;
    const { tick } = this.stamps;
    const age = ticksBetween(echo, link.offset + tick);
    if (tick - age < link.echoedTick) return false;
    if (type === KeepaliveType.close) {
      this.onEnd(link, 'closed');
      return true;
    }
    if (ticksBetween(link.stamp, stamp) >= SHORT_STAMP_RANGE / 2) return false;
    // An old echo confirms nothing, but its keepalive is still answered. Two nodes that were both paused have no other.
    const isRecent = age * STAMP_TICK_MS <= stretchOf(link) * (settings.linkTimeout + settings.keepaliveInterval);
    if (isRecent && stamp !== link.stamp) {
      link.confirmedAt = now;
      link.lostTime = 0;
      if (type === KeepaliveType.plain && ++link.replyCount >= CONGESTED_REPLIES)
        link.congestedUntil = now + CONGESTED_MS;
      if (time > 0) this.checkClock(link, time, age * STAMP_TICK_MS);
    }
    link.echoedTick = tick - age;
    link.stamp = stamp;
    link.receivedAt = now;
    if (type === KeepaliveType.probe) this.send(link, KeepaliveType.plain);
    this.table.onNeighborHash(link.peer, hash);
    return true;
  }

  /** Warns if a neighbor's clock differs from this node's. The keepalive was in transit for at most `maxDelayMs`. */
  private checkClock({ name }: MemberLink, time: number, maxDelayMs: number): void {
    const offsetMs = time - this.context.wallTime;
    if (offsetMs > MAX_SKEW_MS || offsetMs < -MAX_SKEW_MS - maxDelayMs)
      this.context.outbox.onClockWarning?.({ neighbor: name, offsetMs });
  }

  /** Returns the time for a periodic keepalive, or 0 if the link has carried the time recently. */
  private takeTime(link: MemberLink): number {
    const { now, wallTime } = this.context;
    if (now < (this.clockDueAt.get(link) ?? now)) return 0;
    this.clockDueAt.set(link, now + CLOCK_INTERVAL_MS);
    return Math.max(1, wallTime);
  }

  send(link: MemberLink, type: number, time = 0): void {
    const stamp = (link.offset + this.stamps.tick) % SHORT_STAMP_RANGE;
    this.context.outbox.send(keepalive(stamp, link.stamp, this.table.hash, type, time), link.peer);
  }

  /**
   * Called when the acceptance of a link has reached this node. The neighbor's timeout has been running since it sent
   * the acceptance, so on a slow network the first keepalive cannot wait for the next round.
   */
  onAccepted(link: MemberLink, roundTrip: number): void {
    if (roundTrip + this.context.settings.keepaliveInterval > this.probeDelay) this.send(link, KeepaliveType.plain);
  }

  /**
   * Extends the timeouts by the time for which this node did not run, and so could not receive keepalives. A link that
   * has already gained `linkTimeout` gains no more. A starved node would otherwise keep its link to a crashed member,
   * and so keep that member alive in every view.
   */
  excusePause(ms: number): void {
    const { now, settings } = this.context;
    for (const link of this.all) {
      if (link.lostTime >= settings.linkTimeout) continue;
      const lost = Math.min(ms, now - link.confirmedAt);
      link.confirmedAt += lost;
      link.lostTime += lost;
    }
  }

  /** Sends the keepalives and probes that are due, and ends expired links. Returns the time of the next call. */
  poll(): number {
    const { now, settings } = this.context;
    const isKeepaliveDue = now >= this.keepaliveAt;
    if (isKeepaliveDue) this.keepaliveAt = now + settings.keepaliveInterval;
    let next = this.keepaliveAt;
    for (const link of this.all) {
      if (isKeepaliveDue) link.replyCount = 0;
      if (this.isHeardUnconfirmed(link)) link.congestedUntil = now + CONGESTED_MS;
      const expiresAt = link.confirmedAt + stretchOf(link) * settings.linkTimeout;
      if (now >= expiresAt) {
        this.onEnd(link, 'timeout');
        continue;
      }
      if (now >= this.probeTimeOf(link)) {
        link.probedAt = now;
        this.send(link, KeepaliveType.probe);
      } else if (isKeepaliveDue) this.send(link, KeepaliveType.plain, this.takeTime(link));
      next = Math.min(next, expiresAt, this.probeTimeOf(link));
    }
    return next;
  }

  /** Returns whether the neighbor's gossip has arrived while a confirmation was long overdue. */
  private isHeardUnconfirmed(link: MemberLink): boolean {
    const overdueAt = link.confirmedAt + (stretchOf(link) * (this.probeDelay + this.context.settings.linkTimeout)) / 2;
    return (
      this.context.now > overdueAt && (this.peers.find(link.peer)?.heardAt ?? 0) > Math.max(overdueAt, link.receivedAt)
    );
  }

  private probeTimeOf(link: MemberLink): number {
    const stretch = stretchOf(link);
    return Math.max(link.confirmedAt + stretch * this.probeDelay, link.probedAt + stretch * this.probeInterval);
  }
}

function stretchOf({ confirmedAt, congestedUntil }: MemberLink): number {
  return confirmedAt < congestedUntil ? CONGESTED_FACTOR : 1;
}

/** Returns the number of ticks from one stamp to a later one, modulo `SHORT_STAMP_RANGE`. */
function ticksBetween(earlier: number, later: number): number {
  return (((later - earlier) % SHORT_STAMP_RANGE) + SHORT_STAMP_RANGE) % SHORT_STAMP_RANGE;
}

/**
 * Number of probes before a link times out. At 30% packet loss, a round trip fails with probability 0.51, and 24 in a
 * row fail with probability 10⁻⁷.
 */
const PROBES_PER_TIMEOUT = 24;
