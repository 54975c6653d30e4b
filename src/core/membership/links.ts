// The established links of a member, and the keepalives that monitor them (J5 to J7 in docs/reference/extensions.md).
//
// A link is confirmed by every new keepalive that echoes a recent stamp of this node, so a replayed keepalive does not
// keep a link alive. If a link works in only one direction, the end that receives nothing closes it. If a neighbor is
// silent, the node sends many keepalive pings in quick succession, so that packet loss alone is very unlikely to break
// the link.
//
// Keepalives also wait in the receive queues of overloaded nodes, where pings would add to the load. A neighbor whose
// gossip still arrives therefore does not count as silent. The stamps also show how long keepalives are queued, and a
// node whose queue is long stretches its timeouts, like the local health multiplier of Lifeguard (arXiv:1707.00788).
//
// Invariant: there is at most one link per peer and one link per epoch.

import { LONG_ROUND_TRIP_MS } from '../peers/neighbor.js';
import type { Peers } from '../peers/peers.js';
import type { Peer } from '../protocol/context.js';
import { invariant } from '../protocol/invariant.js';
import { type Keepalive, KeepaliveType, keepalive, SHORT_STAMP_RANGE } from '../protocol/member-link-packet.js';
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
  /** The tick at which `stamp` arrived. */
  receivedTick: number;
  /** The tick of the latest stamp that the neighbor has echoed. */
  echoedTick: number;
  /** Time of the last confirmation, in milliseconds. */
  confirmedAt: number;
  /** Time by which this node's stalls have advanced `confirmedAt` since the last confirmation, in milliseconds. */
  lostTime: number;
  /** Time of the last keepalive ping, in milliseconds. */
  pingedAt: number;
  /** Time for which the last confirmation was queued, in milliseconds. */
  queuingDelay: number;
}

/** Interval at which a keepalive includes the wall clock, in milliseconds. The other keepalives stay small. */
const CLOCK_INTERVAL_MS = 15_000;
/** Maximum difference between the clocks of two neighbors that causes no warning, in milliseconds. */
const MAX_SKEW_MS = 10_000;

/** Queuing delay above which the timeouts are stretched in proportion, in milliseconds, and the largest factor. */
const TOLERATED_DELAY_MS = 250;
const MAX_STRETCH = 4;
/** Amount by which a measured delay shrinks in each millisecond, because a lasting delay is a property of the path. */
const DELAY_DECAY = 0.05;
/** Maximum age of an echo, and maximum time for which gossip can replace a confirmation, in units of `linkTimeout`. */
const MAX_UNCONFIRMED_TIMEOUTS = 8;

/** Why a link ended. */
export type LinkEnd = 'timeout' | 'closed';

/** The links of one member. */
export class MemberLinks {
  private readonly byPeer = new Map<Peer, MemberLink>();
  private readonly byEpoch = new Map<string, MemberLink>();
  /** Time of the next round of keepalives, in milliseconds. */
  private keepaliveAt: number;
  /** Time without a confirmation after which a link is pinged, in milliseconds. */
  private readonly pingDelay: number;
  private readonly pingInterval: number;
  /** The longest recent queuing delay on any link, in milliseconds. */
  private peakDelay = 0;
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
    this.pingDelay = Math.ceil(Math.min(1.25 * keepaliveInterval, 0.75 * linkTimeout));
    this.pingInterval = Math.ceil((linkTimeout - this.pingDelay) / PINGS_PER_TIMEOUT);
    this.keepaliveAt = context.now + context.random.fork('keepalives').below(keepaliveInterval);
  }

  get count(): number {
    return this.byPeer.size;
  }

  /** Number of links that have not already left a third of their pings unanswered. */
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
      (this.context.now - this.silentSince(link)) / this.stretch <
      this.pingDelay + (this.pingInterval * PINGS_PER_TIMEOUT) / 3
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
  receive(link: MemberLink, { stamp, echo, echoDelay, hash, type, time }: Keepalive): boolean {
    const { now, settings } = this.context;
    const { tick } = this.stamps;
    const age = ticksBetween(echo, link.offset + tick);
    if (tick - age < link.echoedTick) return false;
    if (type === KeepaliveType.close) {
      this.onEnd(link, 'closed');
      return true;
    }
    if (ticksBetween(link.stamp, stamp) >= SHORT_STAMP_RANGE / 2) return false;
    // A keepalive that echoes an old stamp does not confirm the link, but its own stamp is still recorded and a ping is
    // still answered. After both nodes were paused, each has only an old stamp to echo. If they dropped these
    // keepalives, neither would ever learn a recent stamp.
    const isRecent = age * STAMP_TICK_MS <= MAX_UNCONFIRMED_TIMEOUTS * settings.linkTimeout;
    if (isRecent && stamp !== link.stamp) {
      this.measureDelay(link, ticksBetween(link.stamp, stamp) * STAMP_TICK_MS);
      link.confirmedAt = now;
      link.lostTime = 0;
      this.sampleRoundTrip(link, age - echoDelay);
      if (time > 0) this.checkClock(link, time, age * STAMP_TICK_MS);
    }
    link.echoedTick = tick - age;
    if (stamp !== link.stamp) link.receivedTick = tick;
    link.stamp = stamp;
    if (type === KeepaliveType.ping) this.send(link, KeepaliveType.plain);
    this.table.onNeighborHash(link.peer, hash);
    return true;
  }

  /** Compares the time between two confirmations with the time between their stamps. */
  private measureDelay(link: MemberLink, sendIntervalMs: number): void {
    const growth = (1 - DELAY_DECAY) * (this.context.now - link.confirmedAt) - sendIntervalMs;
    link.queuingDelay = Math.min(Math.max(0, link.queuingDelay + growth), (MAX_STRETCH + 1) * TOLERATED_DELAY_MS);
    this.peakDelay = Math.max(this.peakDelay, link.queuingDelay);
  }

  /** Keeps a long round-trip estimate current while no data is sent. Stamps are too coarse for a short one. */
  private sampleRoundTrip({ peer }: MemberLink, ticks: number): void {
    const rtt = this.peers.find(peer)?.rtt;
    const ms = (Math.max(0, ticks) + 1) * STAMP_TICK_MS;
    if (rtt === undefined || this.context.now - ms < this.context.timers.resumedAt) return;
    if (Math.max(ms, rtt.latest, rtt.smoothed) > LONG_ROUND_TRIP_MS) rtt.addSample(ms);
  }

  /** The factor by which all timeouts are currently stretched. */
  private get stretch(): number {
    return Math.min(MAX_STRETCH, 1 + Math.floor(this.peakDelay / TOLERATED_DELAY_MS));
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
    const echoDelay = this.stamps.tick - link.receivedTick;
    this.context.outbox.send(keepalive(stamp, link.stamp, this.table.hash, type, time, echoDelay), link.peer);
  }

  /** Allows for the round trip that the first keepalive needs if the handshake has been very slow. */
  onEstablished(link: MemberLink, roundTrip: number): void {
    if (roundTrip <= this.pingDelay) return;
    link.confirmedAt += roundTrip;
    this.sampleRoundTrip(link, roundTrip / STAMP_TICK_MS);
  }

  /**
   * Called when the acceptance of a link has reached this node. The neighbor's timeout has been running since it sent
   * the acceptance, so on a slow network the first keepalive cannot wait for the next round.
   */
  onAccepted(link: MemberLink, roundTrip: number): void {
    if (roundTrip + this.context.settings.keepaliveInterval > this.pingDelay) this.send(link, KeepaliveType.plain);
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
      const lost = Math.min(ms, Math.max(0, now - link.confirmedAt));
      link.confirmedAt += lost;
      link.lostTime += lost;
    }
  }

  /** Sends the keepalives and pings that are due, and ends expired links. Returns the time of the next call. */
  runDueWork(): number {
    const { now, settings } = this.context;
    const isKeepaliveDue = now >= this.keepaliveAt;
    if (isKeepaliveDue) {
      this.keepaliveAt = now + settings.keepaliveInterval;
      this.peakDelay = Math.max(0, this.peakDelay - DELAY_DECAY * settings.keepaliveInterval);
    }
    let next = this.keepaliveAt;
    for (const link of this.all) {
      const expiresAt = this.silentSince(link) + this.stretch * settings.linkTimeout;
      if (now >= expiresAt) {
        this.onEnd(link, 'timeout');
        continue;
      }
      if (now >= this.pingTimeOf(link)) {
        link.pingedAt = now;
        this.send(link, KeepaliveType.ping);
      } else if (isKeepaliveDue) this.send(link, KeepaliveType.plain, this.takeTime(link));
      next = Math.min(next, expiresAt, this.pingTimeOf(link));
    }
    return next;
  }

  /** Returns the time of the last confirmation, or of the last gossip that has arrived since the next one was due. */
  private silentSince({ peer, confirmedAt }: MemberLink): number {
    const { keepaliveInterval, linkTimeout } = this.context.settings;
    const heardAt = this.peers.find(peer)?.heardAt ?? 0;
    if (heardAt <= confirmedAt + keepaliveInterval) return confirmedAt;
    return Math.min(heardAt, confirmedAt + MAX_UNCONFIRMED_TIMEOUTS * linkTimeout);
  }

  private pingTimeOf(link: MemberLink): number {
    const { stretch } = this;
    return Math.max(this.silentSince(link) + stretch * this.pingDelay, link.pingedAt + stretch * this.pingInterval);
  }

  checkInvariants(): void {
    for (const link of this.all) {
      const { peer, epoch } = link;
      const isUnique = this.byEpoch.get(epoch) === link && this.byEpoch.size === this.byPeer.size;
      invariant(isUnique, 'a member has one link per peer and per epoch', { peer, epoch });
    }
  }
}

/** Returns the number of ticks from one stamp to a later one, modulo `SHORT_STAMP_RANGE`. */
function ticksBetween(earlier: number, later: number): number {
  return (((later - earlier) % SHORT_STAMP_RANGE) + SHORT_STAMP_RANGE) % SHORT_STAMP_RANGE;
}

/**
 * Number of keepalive pings before a link times out. At 30% packet loss, a round trip fails with probability 0.51, and
 * 24 in a row fail with probability 10⁻⁷.
 */
const PINGS_PER_TIMEOUT = 24;
