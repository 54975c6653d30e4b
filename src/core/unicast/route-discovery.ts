// Route discovery (read route-repair.ts first). A node that has no working route to a destination floods a RouteRequest
// (../flooding.ts), and uses the path on which the RouteReply returns.
//
// A flood is expensive and can be lost, so a discovery proceeds in rounds, each with its own flood. Round 0 reaches
// only nearby nodes. The later rounds use the full hop limit, and wait longer and longer. A node runs at most one
// discovery per destination, which all packets and clients share. A reply to any round ends the discovery.
//
// If clients send to many new destinations at once, their rounds wait in a queue (`ROUND_BURST`).
//
// Read `discover`, `scheduleRound`, `endRound` and `onReply` first.

import { NEARBY_HOPS, NEARBY_TIMEOUTS } from '../flooding.js';
import { RateLimiter } from '../peers/rate-limiter.js';
import type { Peer } from '../protocol/context.js';
import { LIMITS } from '../protocol/limits.js';
import { routeRequest } from '../protocol/packet.js';
import { NO_PEER } from '../protocol/peer.js';
import type { Timer } from '../protocol/timers.js';
import { isValidName } from '../protocol/validation.js';
import type { RepairContext, RouteFailure } from './repair-context.js';

/** Time to wait for a reply in each round, as a multiple of `ackTimeout`. Further rounds use the last value. */
const ROUND_TIMEOUTS = [NEARBY_TIMEOUTS, 1, 1.25, 2, 3, 4];

/**
 * Number of rounds after which a discovery fails, unless `endRound` finds a reason to continue. With the default
 * settings, these rounds end before the course's client stops waiting for the node's response (C6).
 */
const MIN_ROUNDS = 3;

/**
 * The first round that avoids one-way links, over which no reply can return. That costs a round trip per hop, and is
 * possible only in the default mode.
 */
const FIRST_TWO_WAY_ROUND = 2;

/**
 * Number of rounds that a node starts at once. Further rounds of clients wait, at the rate that a neighbor accepts
 * (`LIMITS.routeRequestRate`). The neighbors would otherwise refuse most requests, and retries would add to the load.
 */
const ROUND_BURST = 100;

/** Maximum number of neighbors that get a request for another node although they seem to be absent themselves. */
const MAX_SOUGHT_RELAYS = 4;

/** Interval at which queued rounds are started, in milliseconds. */
const QUEUE_POLL_MS = 25;

/**
 * The party that needs a route, which determines the limits that apply.
 *
 * - `client`: a client of this node, for a private message that is not best-effort.
 * - `node`: this node, for any other packet that it creates.
 * - `neighbor`: another node, whose packet this node holds.
 */
export type Initiator = 'client' | 'node' | 'neighbor';

export type DiscoveryResult = 'found' | 'not-found';

interface Discovery {
  round: number;
  /** ID of the flood of the latest round that has started. */
  floodId: number;
  /** Time at which the round ends or, for a queued round, at which the queue is polled, in milliseconds. */
  deadline: number;
  /** The callbacks of the clients that are waiting for the route. */
  readonly waitingClients: Set<() => void>;
}

/** The part of `Holder` that discoveries use. */
interface HeldPackets {
  readonly destinations: ReadonlySet<string>;
  seemsAbsent(neighbor: Peer, name: string): boolean;
  onDiscoveryEnd(destination: string, result: DiscoveryResult): void;
}

export class RouteDiscoveries {
  /** The discoveries in progress, by destination. */
  private readonly discoveries = new Map<string, Discovery>();
  /** The destinations of the discoveries whose initiator is a client. */
  private readonly clientDestinations = new Set<string>();
  /** The discoveries of clients whose next round is waiting for the pacer, oldest first. */
  private readonly queuedRounds = new Map<string, Discovery>();
  private readonly pacer = new RateLimiter(LIMITS.routeRequestRate, ROUND_BURST);

  constructor(
    private readonly node: RepairContext,
    /** The timer that calls `onTimer`. The holder uses it too. */
    private readonly timer: Timer,
    private readonly holder: () => HeldPackets,
  ) {}

  /** Returns the discovery for a destination, which is started if necessary, or undefined if none can be started. */
  discover(destination: string, failure: RouteFailure, initiator: Initiator): Discovery | undefined {
    const running = this.discoveries.get(destination);
    if (running !== undefined) return running;
    const { name, outbox } = this.node.parts.context;
    if (destination === name || !isValidName(destination) || !this.isAvailableTo(initiator)) return undefined;
    // Clients have their own limit, so that a burst of their messages blocks no other discovery. Neighbors can use half
    // of the other limit, so that they cannot block this node's downloads.
    const clientCount = this.clientDestinations.size;
    const count = initiator === 'client' ? clientCount : this.discoveries.size - clientCount;
    const limit = initiator === 'client' ? 'awaitedRouteDiscoveries' : 'routeDiscoveries';
    if (count >= (initiator === 'neighbor' ? 0.5 : 1) * LIMITS[limit]) {
      if (initiator !== 'neighbor') outbox.onLimit?.(limit);
      return undefined;
    }
    const discovery = { round: 0, floodId: 0, deadline: 0, waitingClients: new Set<() => void>() };
    this.discoveries.set(destination, discovery);
    if (initiator === 'client') this.clientDestinations.add(destination);
    this.node.emit(destination, failure);
    this.scheduleRound(destination, discovery);
    return discovery;
  }

  /** Returns whether a discovery is worth starting, because a neighbor may take part in it. */
  isAvailableTo(initiator: Initiator): boolean {
    // A client waits even if the node has no peers. A seed node has none right after its start, although other nodes
    // are about to contact it.
    if (initiator === 'client' && this.node.isDefaultMode) return true;
    // For this node's own packets, departed peers and peers with unknown capabilities count too.
    const isOwnPacket = initiator !== 'neighbor';
    return this.node.flooding.isAvailable(isOwnPacket);
  }

  /** Returns a discovery that is in progress to its first round, because its floods may have come too early. */
  restart(destination: string): void {
    const discovery = this.discoveries.get(destination) as Discovery;
    discovery.round = 0;
    this.scheduleRound(destination, discovery);
  }

  /** Starts or queues a round. Only the rounds of clients wait, so that a burst of them delays no other discovery. */
  private scheduleRound(destination: string, discovery: Discovery): void {
    const { now, timers } = this.node.parts.context;
    const mayWait = this.clientDestinations.has(destination);
    const isBehindOthers = mayWait && this.queuedRounds.size > 0;
    // A round that does not wait still takes a token if there is one, because it counts toward the neighbors' limit.
    const hasToken = !isBehindOthers && this.pacer.tryAcquire(NO_PEER, now);
    if (hasToken || !mayWait) return this.startRound(destination, discovery);
    // Skip the nearby round, because a distant destination would otherwise wait in the queue twice.
    discovery.round = Math.max(discovery.round, 1);
    discovery.deadline = now + QUEUE_POLL_MS;
    this.queuedRounds.set(destination, discovery);
    timers.armBy(this.timer, discovery.deadline);
  }

  private startRound(destination: string, discovery: Discovery): void {
    const { flooding, parts } = this.node;
    const { now } = parts.context;
    const { round } = discovery;
    const id = this.node.newId();
    discovery.floodId = id;
    this.queuedRounds.delete(destination);
    this.awaitReply(discovery, ROUND_TIMEOUTS[Math.min(round, ROUND_TIMEOUTS.length - 1)] as number);
    const hopLimit = round === 0 ? Math.min(NEARBY_HOPS, parts.settings.hopLimit) : parts.settings.hopLimit;
    const requiresTwoWayLinks = this.node.isDefaultMode && round >= FIRST_TWO_WAY_ROUND;
    flooding.start(
      { ...routeRequest(id, destination, hopLimit), ...(requiresTwoWayLinks && { requiresTwoWayLinks }) },
      {
        onFound: (nextHop) => this.onReply(destination, nextHop, id, now),
        omitted: this.selectOmitted(destination),
      },
    );
  }

  /**
   * Returns the neighbors that a round leaves out. Suppose that a hub is cut off, and searches for each of its neighbors.
   * If each request went to all of them, the cost would grow with the square of their number. If more than a few
   * other neighbors are being sought, the request therefore skips them. Each takes part again once it has been found.
   */
  private selectOmitted(destination: string): ReadonlySet<Peer> | undefined {
    if (!this.node.isDefaultMode) return undefined;
    const { peers } = this.node.parts;
    const holder = this.holder();
    const sought = [...peers.all].filter((peer) => {
      const name = peers.lastNameOf(peer) ?? destination;
      return name !== destination && (this.discoveries.has(name) || holder.seemsAbsent(peer, name));
    });
    return sought.length > MAX_SOUGHT_RELAYS ? new Set(sought) : undefined;
  }

  /** Lets the current round end after `timeouts` times `ackTimeout`. */
  private awaitReply(discovery: Discovery, timeouts: number): void {
    const { context, settings } = this.node.parts;
    discovery.deadline = context.now + Math.ceil(timeouts * settings.ackTimeout);
    context.timers.armBy(this.timer, discovery.deadline);
  }

  onTimer(now: number): void {
    for (const [destination, discovery] of [...this.discoveries])
      if (discovery.deadline <= now && !this.queuedRounds.has(destination)) this.endRound(destination, discovery);
    if (this.queuedRounds.size > 0) this.startQueuedRounds(now);
  }

  armTimer(): void {
    for (const { deadline } of this.discoveries.values()) this.node.parts.context.timers.armBy(this.timer, deadline);
  }

  /** Handles a round that has received no reply in time. */
  private endRound(destination: string, discovery: Discovery): void {
    if (++discovery.round < MIN_ROUNDS) return this.scheduleRound(destination, discovery);
    // In the default mode, the rounds continue until the clients stop waiting, so that they outlast a short outage.
    const isAwaited = discovery.waitingClients.size > 0 && !this.node.hasRoute(destination);
    if (isAwaited && this.node.isDefaultMode && !this.node.routes.hasFailedOrLeft(destination))
      return this.scheduleRound(destination, discovery);
    // On a long or lossy route, a flood takes longer than its round. Check again shortly instead of giving up on it.
    if (this.node.flooding.isSpreading(discovery.floodId)) return this.awaitReply(discovery, NEARBY_TIMEOUTS);
    this.fail(destination);
  }

  /**
   * Starts as many queued rounds as the pacer allows. Ends the queued discoveries that no client and no held packet
   * waits for, because they would use up the turns of the discoveries behind them.
   */
  private startQueuedRounds(now: number): void {
    const heldFor = this.holder().destinations;
    for (const [destination, discovery] of this.queuedRounds)
      if (discovery.waitingClients.size === 0 && !heldFor.has(destination)) this.fail(destination);
      else if (this.pacer.tryAcquire(NO_PEER, now)) this.startRound(destination, discovery);
      else discovery.deadline = now + QUEUE_POLL_MS;
  }

  /** Installs a discovered path. A reply that arrives after its discovery has ended still serves later packets. */
  private onReply(destination: string, nextHop: Peer, path: number, requestedAt: number): void {
    const { routes, parts } = this.node;
    // If two rounds are answered, the first reply has ended the discovery. The slower reply must not replace its path.
    if (!this.discoveries.has(destination) && routes.hasPathSince(destination, requestedAt)) return;
    // The high hop limit of the default mode allows very long paths. Without an estimate, the first packet on such a
    // path would time out and cause another discovery.
    if (this.node.isDefaultMode) this.node.recordRoundTrip(destination, parts.context.now - requestedAt);
    routes.learnDiscovered(destination, nextHop, path);
    this.node.emit(destination, 'found', nextHop);
    this.end(destination, 'found');
  }

  private fail(destination: string): void {
    // Drop an earlier path in favor of the member graph or a learned route, if any. Held packets then try that route.
    this.node.routes.fallBack(destination);
    this.node.emit(destination, 'not-found');
    this.end(destination, 'not-found');
  }

  private end(destination: string, result: DiscoveryResult): void {
    const discovery = this.discoveries.get(destination);
    this.discoveries.delete(destination);
    this.clientDestinations.delete(destination);
    this.queuedRounds.delete(destination);
    this.holder().onDiscoveryEnd(destination, result);
    for (const onEnd of discovery?.waitingClients ?? []) onEnd();
  }

  get count(): number {
    return this.discoveries.size;
  }

  has(destination: string): boolean {
    return this.discoveries.has(destination);
  }

  deadlineOf(destination: string): number | undefined {
    return this.discoveries.get(destination)?.deadline;
  }
}
