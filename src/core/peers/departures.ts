// Detects which discovered peers have departed, and finds them again if they return. See P10 to P13 in
// docs/reference/extensions.md. Only the default mode runs this component.
//
// A discovered peer is in one of three states:
//
//   active     The node sends it rumors, searches and Statuses.
//   suspected  Like active, but the node also polls the peer until any packet arrives.
//   departed   The peer has finished its stop, or has ignored `MAX_POLLS` polls. `Peers` leaves it out of the list from
//              which the protocols choose, until its next packet. All departed peers share one Status ping per period.
//              The ping names the peer (`Peers.withName`), because its address may have passed to another node.
//
// Silence alone only raises a suspicion, because an idle peer may have nothing to send for hours.
//
// Invariants:
// 1. A validated peer is forgotten only if it has departed and has announced its stop. A silent peer may be behind a
//    partition.
// 2. The timer is armed while a peer is due for a poll, for a Status or for being forgotten.

import type { Context, Peer } from '../protocol/context.js';
import { invariant } from '../protocol/invariant.js';
import { Capability, isRumor, isStatusPacket, type Packet, statusOf } from '../protocol/packet.js';
import type { Settings } from '../protocol/settings.js';
import type { Timer } from '../protocol/timers.js';
import type { Neighbor } from './neighbor.js';

/** The actions that `Departures` needs from the broadcast protocol. */
export interface DepartureHost {
  /** Sends a small Status that the peer must answer. Returns false if the amplification limit blocks the packet. */
  poll(peer: Peer): boolean;
  /** Called when a peer has finished its stop, so that nothing that is outstanding with it can complete. */
  onPeerStopped(peer: Peer): void;
  /** Called shortly after a departed peer has returned. The peer may have missed rumors. */
  onPeerReturned(peer: Peer): void;
}

/** The parts of `Peers` that `Departures` uses. */
interface DepartureTable {
  isDeparted(peer: Peer): boolean;
  isUnvalidated(peer: Peer): boolean;
  setDeparted(peer: Peer, isDeparted: boolean): void;
  remove(peer: Peer): boolean;
}

/** The state of one discovered peer. Times are monotonic milliseconds, and Infinity means that nothing is due. */
interface Watch {
  readonly neighbor: Neighbor;
  /** Time of the next poll, unless a packet arrives first. */
  pollAt: number;
  /** Number of polls since the peer's last packet. */
  pollCount: number;
  /** Factor by which the peer may exceed `peerIdlePeriods`. It grows each time that the peer turns out to be idle. */
  idleFactor: number;
  /** Time at which to call `onPeerReturned`. */
  syncAt: number;
  /** Time from which the peer may be forgotten. Finite if its last Status announced a stop, or if it departed unvalidated. */
  forgetAt: number;
}

/** The failure detector for a node's discovered peers. Created with the first such peer. */
export class Departures implements Timer {
  private readonly watches = new Map<Peer, Watch>();
  /** The departed peers, in the order of their next Status pings. */
  private readonly queue = new Set<Peer>();
  /** The peer that has departed last, and the number of the ping that it gets next. */
  private latest: { readonly peer: Peer; duePing: number; interval: number } | undefined;
  private pingCount = 0;
  /** Number of pings that `onMissed` has requested and that have not been sent yet. */
  private requestedPings = 0;
  /** Earliest time for the next requested ping. */
  private pingAt = 0;

  constructor(
    private readonly context: Context,
    private readonly settings: Settings,
    private readonly table: DepartureTable,
    private readonly host: DepartureHost,
  ) {}

  add(neighbor: Neighbor): void {
    const watch = { neighbor, pollAt: NEVER, pollCount: 0, idleFactor: 1, syncAt: NEVER, forgetAt: NEVER };
    this.watches.set(neighbor.peer, watch);
    this.pollBy(watch, this.context.now + this.idleTimeoutOf(watch));
  }

  /**
   * Sets aside a peer that had stopped during this node's previous epoch. The delay until it is forgotten starts again.
   */
  restoreStopped(peer: Peer): void {
    const watch = this.watches.get(peer) as Watch;
    watch.forgetAt = this.context.now + RESTART_WINDOW_MS;
    this.depart(watch);
  }

  /** Stops watching a peer that has been removed or configured, or that now has a member link. */
  delete(peer: Peer): void {
    this.watches.delete(peer);
    this.queue.delete(peer);
  }

  /** Processes a packet before its receive time is recorded. */
  onReceived(packet: Packet, from: Peer): void {
    const watch = this.watches.get(from);
    if (watch === undefined) return;
    const { now } = this.context;
    if (isStatusPacket(packet)) {
      const { capabilities } = statusOf(packet);
      const isStopping = (capabilities & Capability.draining) !== 0;
      watch.forgetAt = isStopping ? Math.min(watch.forgetAt, now + RESTART_WINDOW_MS) : NEVER;
      if (isStopping && (capabilities & Capability.stopped) !== 0) {
        this.depart(watch);
        return this.host.onPeerStopped(from);
      }
    }
    if (this.queue.delete(from)) this.readmit(watch);
    else if (watch.pollCount > 0 && now - (watch.neighbor.heardAt ?? now) >= this.idleTimeoutOf(watch))
      watch.idleFactor = Math.min(2 * watch.idleFactor, MAX_IDLE_FACTOR);
    const previous = watch.pollAt;
    watch.pollCount = 0;
    watch.pollAt = now + this.idleTimeoutOf(watch);
    if (watch.pollAt < previous) this.context.timers.armBy(this, watch.pollAt);
  }

  /**
   * Suspects a peer that stays silent after this node has relied on it. Statuses and replies do not count, because
   * polling after each of them would multiply the traffic of an idle network.
   */
  onSent(packet: Packet, to: Peer): void {
    const watch = isStatusPacket(packet) ? undefined : this.watches.get(to);
    if (watch === undefined || watch.pollCount > 0 || this.queue.has(to)) return;
    const { now } = this.context;
    const { heardAt = Number.NEGATIVE_INFINITY } = watch.neighbor;
    const interval = this.pollIntervalOf(watch);
    if (isRumor(packet) || now - heardAt >= interval) this.pollBy(watch, now + 2 * interval);
  }

  /**
   * Called when the departed peers miss a rumor or a flood. If anti-entropy is too rare to find the peers that are
   * reachable again, each departed peer gets one Status ping. An idle node still sends nothing.
   */
  onMissed(): void {
    const { antiEntropy } = this.settings;
    if (this.queue.size === 0 || (antiEntropy > 0 && antiEntropy <= MAX_SUFFICIENT_PERIOD_MS)) return;
    this.requestedPings = this.queue.size;
    this.context.timers.armBy(this, Math.max(this.pingAt, this.context.now));
  }

  /** Sends the Status ping of one anti-entropy period. */
  ping(): void {
    const { latest } = this;
    this.pingCount++;
    if (latest === undefined || latest.duePing > this.pingCount || !this.queue.has(latest.peer)) return this.pingNext();
    // A node that restarts usually does so soon, so the peer that departed last is pinged out of turn. The interval
    // doubles each time, which leaves at least every second ping to the other departed peers.
    latest.interval *= 2;
    latest.duePing = this.pingCount + latest.interval;
    if (!this.host.poll(latest.peer)) this.pingNext();
  }

  /** Pings the peer that has waited the longest. Spoofed addresses soon have no budget left, and are skipped. */
  private pingNext(): void {
    for (let left = this.queue.size; left > 0; left--) {
      const peer = this.queue.values().next().value as Peer;
      this.queue.delete(peer);
      this.queue.add(peer);
      if (this.host.poll(peer)) return;
    }
  }

  /** Returns the departed peer that will be forgotten first, or undefined if none has announced its stop. */
  findStopped(): Peer | undefined {
    let [first, earliest]: [Peer | undefined, number] = [undefined, NEVER];
    for (const peer of this.queue) {
      const { forgetAt } = this.watches.get(peer) as Watch;
      if (forgetAt < earliest) [first, earliest] = [peer, forgetAt];
    }
    return first;
  }

  fire(now: number): void {
    let sentCount = 0;
    let next = NEVER;
    for (const watch of this.watches.values()) {
      const { peer } = watch.neighbor;
      if (watch.syncAt <= now) {
        watch.syncAt = NEVER;
        if (watch.forgetAt === NEVER) this.host.onPeerReturned(peer);
      }
      if (watch.pollAt <= now && sentCount < MAX_POLL_BURST && this.pollOrDepart(watch)) sentCount++;
      if (watch.forgetAt <= now && this.queue.has(peer)) this.table.remove(peer);
      else next = Math.min(next, this.dueAtOf(watch));
    }
    this.requestedPings = Math.min(this.requestedPings, this.queue.size);
    if (this.requestedPings > 0 && this.pingAt <= now) {
      this.requestedPings--;
      this.pingAt = now + MIN_POLL_INTERVAL_MS;
      this.pingNext();
    }
    if (this.requestedPings > 0) next = Math.min(next, this.pingAt);
    this.context.timers.arm(this, Math.max(next, now + MIN_SCAN_INTERVAL_MS));
  }

  /** Returns whether a poll was sent. Polls are counted instead of time, because this node may have been paused. */
  private pollOrDepart(watch: Watch): boolean {
    if (watch.pollCount >= MAX_POLLS) {
      // Forget a silent peer at once if it has never proved its address. The address may be spoofed, or come from a
      // late packet of a member that was linked to this node's previous epoch. If the peer stayed listed, waits for
      // replicas and for missing history would count on it and run into their timeouts.
      if (this.table.isUnvalidated(watch.neighbor.peer)) watch.forgetAt = this.context.now;
      this.depart(watch);
      return false;
    }
    watch.pollCount++;
    watch.pollAt = this.context.now + this.pollIntervalOf(watch);
    return this.host.poll(watch.neighbor.peer);
  }

  private depart(watch: Watch): void {
    const { peer } = watch.neighbor;
    watch.pollAt = watch.syncAt = NEVER;
    this.context.timers.armBy(this, watch.forgetAt);
    if (this.queue.has(peer)) return;
    this.queue.add(peer);
    this.latest = { peer, duePing: this.pingCount + 2, interval: 1 };
    this.table.setDeparted(peer, true);
  }

  private readmit(watch: Watch): void {
    watch.idleFactor = 1;
    // Wait before sending the version vector to the returned peer (`onPeerReturned`). The vector may go out as a
    // fingerprint, which a restarted peer ignores until it has validated this node's address a round trip later.
    watch.syncAt = this.context.now + this.pollIntervalOf(watch);
    this.context.timers.armBy(this, watch.syncAt);
    this.table.setDeparted(watch.neighbor.peer, false);
  }

  private pollBy(watch: Watch, time: number): void {
    if (time >= watch.pollAt) return;
    watch.pollAt = time;
    this.context.timers.armBy(this, time);
  }

  private dueAtOf({ neighbor, pollAt, syncAt, forgetAt }: Watch): number {
    return this.queue.has(neighbor.peer) ? forgetAt : Math.min(pollAt, syncAt);
  }

  /** Returns the silence after which a peer is suspected, in milliseconds. A stopping peer's last Status may be lost. */
  private idleTimeoutOf(watch: Watch): number {
    const { antiEntropy, peerIdlePeriods } = this.settings;
    const minTimeout = 2 * this.pollIntervalOf(watch);
    if (watch.forgetAt !== NEVER) return minTimeout;
    return antiEntropy === 0 ? NEVER : watch.idleFactor * Math.max(minTimeout, peerIdlePeriods * antiEntropy);
  }

  private pollIntervalOf({ neighbor }: Watch): number {
    return Math.max(MIN_POLL_INTERVAL_MS, this.settings.ackTimeout) + neighbor.lag;
  }

  checkInvariants(discoveredCount: number): void {
    const timerAt = this.context.timers.deadlineOf(this);
    const { size } = this.watches;
    invariant(size === discoveredCount, 'exactly the discovered peers are watched', { size, discoveredCount });
    for (const [peer, watch] of this.watches) {
      const dueAt = this.dueAtOf(watch);
      invariant(this.queue.has(peer) === this.table.isDeparted(peer), 'exactly the departed peers are pinged', {
        peer,
      });
      invariant(timerAt < NEVER || dueAt === NEVER, 'a peer that is due has a timer', { peer, dueAt });
    }
  }
}

const NEVER = Number.POSITIVE_INFINITY;

/** Time for which a node keeps looking for a peer that has announced its stop, in milliseconds. */
export const RESTART_WINDOW_MS = 600_000;

/**
 * Number of unanswered polls after which a peer has departed. If 10% of the datagrams are lost in each direction, a live
 * peer misses that many polls with a probability of 2 in a million.
 */
const MAX_POLLS = 8;

/** Minimum interval between two polls of one peer, and between two requested pings, in milliseconds. */
const MIN_POLL_INTERVAL_MS = 1_000;

/** Maximum number of polls in one scan, so that the replies fit in the socket's receive buffer. */
const MAX_POLL_BURST = 64;

/** Minimum interval between two scans of all discovered peers, in milliseconds. */
const MIN_SCAN_INTERVAL_MS = 100;

/** Limit of `Watch.idleFactor`. By default, an idle peer is polled at least every 11 minutes. */
const MAX_IDLE_FACTOR = 64;

/** Longest anti-entropy period that needs no additional pings, in milliseconds. It is the period of the course. */
const MAX_SUFFICIENT_PERIOD_MS = 10_000;
