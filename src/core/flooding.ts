// Floods requests through the network, for route discovery (unicast/route-repair.ts) and for searches without a budget
// (search/searches.ts). See R14 to R16 and "Confirmed floods" in docs/reference/protocol.md.
//
// Each node records the neighbor that delivered a request (upstream), and forwards the request to its other neighbors.
// The destination of a RouteRequest sends a RouteReply, which travels upstream, and each node records the neighbor that
// delivered the reply (downstream). The result is a path that is identified by the ID of the request.
//
// Unlike AODV (RFC 3561), discovery leaves the routing tables of relays unchanged. Only packets that name a path follow
// it. A request therefore cannot redirect the traffic of other nodes, and no sequence numbers have to survive restarts.
//
// In the default mode, a flood is confirmed by the echo algorithm (Chang 1982, "Echo Algorithms: Depth Parallel
// Operations on General Graphs"). A node reports `done` upstream once each of its other neighbors has reported `done`,
// has sent its own copy of the request, or has stopped responding. The origin thus learns when the flood has reached
// every node. A node queries the neighbors that it is still waiting for, which repairs lost requests and lost responses.
//
// A request that arrives over a one-way link gives a node an upstream neighbor that it cannot answer. A request with
// `requiresTwoWayLinks` is therefore sent only to neighbors that have answered a query, at the cost of a round trip per
// hop.
//
// Invariants:
// 1. A path has no loops, because a node sets its downstream neighbor once, after that neighbor has set its own.
// 2. A path is no longer than the hop limit of its request.
// 3. Nodes do not wait for each other in a cycle, because `pending` is reported only to a node with a higher hop limit.
// 4. A flood that waits for a neighbor has a timer.

import { setBounded } from './collections.js';
import type { Mode } from './mode.js';
import type { Peers } from './peers/peers.js';
import { RateLimiter } from './peers/rate-limiter.js';
import type { Context, Peer } from './protocol/context.js';
import type { DropReason } from './protocol/events.js';
import { invariant } from './protocol/invariant.js';
import { LIMITS } from './protocol/limits.js';
import {
  Capability,
  type FloodRequest,
  FloodState,
  type FloodStatus,
  floodStatus,
  type RouteReply,
  routeReply,
} from './protocol/packet.js';
import { NO_PEER } from './protocol/peer.js';
import type { Settings } from './protocol/settings.js';
import { backOff, type Timer } from './protocol/timers.js';
import type { LocalVersionVector } from './rumors/version-vector.js';

/** Hop limit of a first flood, which finds nearby nodes without loading the whole network (RFC 3561, section 6.4). */
export const NEARBY_HOPS = 2;

/** Time after which the flood to nearby nodes is followed by a flood to all nodes, as a multiple of `ackTimeout`. */
export const NEARBY_TIMEOUTS = 0.25;

/**
 * Bounds of the interval between queries to a neighbor, as multiples of `ackTimeout`. The interval grows while the
 * neighbor is silent. A neighbor that has reported `pending` gets the longest interval.
 */
const QUERY_TIMEOUTS = { min: 0.1, max: 0.5 };

/**
 * Maximum number of floods that have an unanswered query to the same neighbor. The responses thus pace the queries.
 * Without this limit, the queries of many concurrent floods overload a slow neighbor, which then causes more queries.
 */
const MAX_QUERIED_FLOODS = 2;

/** Maximum number of a flood's queries to a neighbor within the neighbor's usual response time (`Neighbor.lag`). */
const QUERIES_PER_LAG = 4;

/**
 * Time after which a flood stops waiting for a neighbor that does not respond, as a multiple of `ackTimeout`. The short
 * time covers about 14 queries. The long time applies if other packets of the neighbor arrive, because its link may be slow.
 */
const SILENCE_TIMEOUTS = { short: 4, long: 11 };

/** Age at which a flood stops waiting for any neighbor, as a multiple of `ackTimeout`. */
const LIFETIME_TIMEOUTS = 120;

/** Resolution of the timer, as a multiple of `ackTimeout`. It bounds how often the node scans its open floods. */
const TICK_TIMEOUTS = 0.025;

/**
 * Hop limit below which a later copy of a request replaces the first copy if it can travel farther. With more hops left,
 * the first copy reaches every node of almost any network, and forwarding further copies would only multiply the traffic.
 */
const LOW_HOP_LIMIT = 16;

/** The components of a node that flooding and route repair depend on. */
export interface RoutingComponents {
  readonly context: Context;
  readonly settings: Settings;
  readonly peers: Peers;
  readonly vector: LocalVersionVector;
  readonly mode: Pick<Mode, 'confirmsFloods'>;
}

/** Receives the outcome of this node's own flood. */
interface FloodListener {
  /** Called at most once, when a RouteReply arrives. */
  onFound?(nextHop: Peer): void;
  /** Called when a confirmed flood has ended. `resultCount` is the number of search results that nodes have sent. */
  onDone?(resultCount: number): void;
}

/** This node's part in one flood. Times are monotonic milliseconds. */
interface Flood {
  /** The request, with the number of hops that it may travel from this node. */
  request: FloodRequest;
  readonly startedAt: number;
  /** The neighbor that delivered the request, or undefined if this node is the origin. */
  upstream: Peer | undefined;
  readonly listener: FloodListener | undefined;
  /** The next hop to the destination, or undefined until the reply arrives. */
  downstream: Peer | undefined;
  /** Number of search results that this node and the neighbors that are done have sent. */
  resultCount: number;
  /** The neighbors that are not done yet, or undefined if the flood has ended at this node or is not confirmed. */
  waits: Map<Peer, Wait> | undefined;
}

/** The state of the wait for one neighbor. */
interface Wait {
  /** Time of the first packet to the neighbor that it has not answered, if any. */
  askedAt: number | undefined;
  /** Time of the next query. */
  queryAt: number;
  /** Whether the timer has sent a query that the neighbor has not answered. */
  isQueried: boolean;
  /** Whether the neighbor has reported that it is waiting for further nodes. */
  isPending: boolean;
}

/** Sends, forwards and confirms the floods of one node, and stores the resulting paths. Created on first use. */
export class Flooding implements Timer {
  private readonly floods = new Map<number, Flood>();
  /** The floods that are waiting for neighbors. */
  private readonly open = new Set<Flood>();
  private waitCount = 0;
  /** Limits the requests from each validated peer. */
  private readonly requestLimiter = new RateLimiter(LIMITS.routeRequestRate, 2 * LIMITS.routeRequestRate);
  /** Limits the requests from all unvalidated peers together, because their addresses may be spoofed. */
  private unvalidatedLimiter: RateLimiter | undefined;
  private readonly floodLimiter = new RateLimiter(LIMITS.routeFloodRate, LIMITS.routeFloodRate);
  /** Unvalidated peers have their own limit, so that spoofed addresses cannot keep requests from real neighbors. */
  private unvalidatedFloodLimiter: RateLimiter | undefined;
  /** Time of the last unanswered capability query to each peer, in milliseconds. */
  private queriedAt: Map<Peer, number> | undefined;

  constructor(private readonly parts: RoutingComponents) {}

  /** Whether this node repairs the losses of a flood and detects its end. */
  get isConfirmed(): boolean {
    return this.parts.mode.confirmsFloods && this.parts.settings.extensions;
  }

  /**
   * Returns whether any neighbor supports route discovery. For a packet that this node created, a neighbor that has not
   * revealed its capabilities also counts. For a forwarded packet it does not, so that traffic between course nodes
   * causes no capability queries.
   */
  isAvailable(isOwn: boolean): boolean {
    const { peers, settings } = this.parts;
    if (!settings.extensions) return false;
    // A departed peer may return before a client's timeout.
    for (const peer of isOwn ? peers.known : peers.all)
      if (peers.hasCapability(peer, Capability.routes) || (isOwn && this.isUnknown(peer))) return true;
    return false;
  }

  /** Floods a request of this node. If there is no neighbor to wait for, `onDone` is called at once. */
  start(request: FloodRequest, listener: FloodListener): void {
    this.forward(this.add(request, undefined, listener));
  }

  has(id: number): boolean {
    return this.floods.has(id);
  }

  /** Returns whether a neighbor has reported that a flood is still on its way to further nodes. */
  isSpreading(id: number): boolean {
    return [...(this.floods.get(id)?.waits?.values() ?? [])].some(({ isPending }) => isPending);
  }

  /** Returns the next hop on a path, or undefined if the path is unknown, broken or leads to another destination. */
  nextHop(id: number, destination: string): Peer | undefined {
    const flood = this.floods.get(id);
    const nextHop = flood !== undefined && isRequestFor(flood.request, destination) ? flood.downstream : undefined;
    return nextHop !== undefined && this.parts.peers.has(nextHop) ? nextHop : undefined;
  }

  /**
   * Answers or forwards a request. Returns the drop reason if the request exceeds a limit.
   *
   * @param answer Called for the first copy of a search request. Returns the number of results that it has sent.
   */
  onRequest(received: FloodRequest, from: Peer, answer?: () => number): DropReason | void {
    const isForThisNode = isRequestFor(received, this.parts.context.name);
    const request = { ...received, hopLimit: isForThisNode ? 0 : this.capHops(received.hopLimit) };
    if (!this.isConfirmed && !isForThisNode && request.hopLimit === 0) return undefined;
    const known = this.floods.get(request.id);
    if (known !== undefined && !this.isImprovedBy(known, request)) return this.onCopy(known, request, from);
    if (!this.admit(from)) return 'busy';
    const flood = known ?? this.add(request, from, undefined);
    if (known === undefined) flood.resultCount = answer?.() ?? 0;
    else this.replaceUpstream(flood, request, from);
    if (isForThisNode) this.sendReply(routeReply(request.id), from);
    else this.forward(flood);
    return undefined;
  }

  /** Handles a further copy of a request. Its sender has the request, and waits for a response like any other sender. */
  private onCopy(flood: Flood, { hopLimit }: FloodRequest, from: Peer): void {
    if (!this.isConfirmed) return;
    // If two copies cross on a link, each one serves as the response to the other.
    const hasCrossed = flood.waits?.has(from) === true && !flood.request.requiresTwoWayLinks;
    if (!hasCrossed) this.respond(flood, hopLimit, from);
    this.endWait(flood, from);
  }

  /**
   * Returns whether another copy of a request can travel farther than the earlier copies. The first copy takes the
   * fastest path, which may have too many hops to reach the destination.
   */
  private isImprovedBy({ request: known, upstream, downstream }: Flood, copy: FloodRequest): boolean {
    if (downstream !== undefined || upstream === undefined) return false;
    const isSame = known.kind === 'routeRequest' ? isRequestFor(copy, known.destination) : copy.kind === known.kind;
    if (!isSame || isRequestFor(known, this.parts.context.name)) return false;
    return copy.hopLimit > known.hopLimit && (!this.isConfirmed || known.hopLimit < LOW_HOP_LIMIT);
  }

  private replaceUpstream(flood: Flood, request: FloodRequest, upstream: Peer): void {
    // The previous upstream neighbor gets the results so far, so that no result is counted twice.
    if (flood.waits !== undefined) this.finish(flood);
    flood.resultCount = 0;
    flood.request = request;
    flood.upstream = upstream;
  }

  /** Completes a path and passes the reply upstream. Returns the drop reason if the reply matches no open request. */
  onReply(reply: RouteReply, from: Peer): DropReason | undefined {
    const flood = this.floods.get(reply.id);
    if (this.isConfirmed && flood?.downstream === from) return undefined;
    if (flood?.request.kind !== 'routeRequest' || flood.downstream !== undefined) return 'unsolicited';
    if (flood.upstream === from || flood.request.hopLimit === 0) return 'unsolicited';
    flood.downstream = from;
    this.close(flood);
    if (flood.upstream === undefined) flood.listener?.onFound?.(from);
    else this.sendReply(reply, flood.upstream);
    return undefined;
  }

  /** A confirmed flood sends a reply twice, because on a long path the queries would take seconds to repair each loss. */
  private sendReply(reply: RouteReply, to: Peer): void {
    this.parts.context.outbox.send(reply, to);
    if (this.isConfirmed) this.parts.context.outbox.send(reply, to);
  }

  /** Answers a neighbor's query, or applies the neighbor's response. */
  onFloodStatus({ id, state, hopLimit, resultCount }: FloodStatus, from: Peer): DropReason | void {
    if (!this.isConfirmed) return 'wrong-mode';
    const flood = this.floods.get(id);
    if (state === FloodState.query) {
      if (flood === undefined) return void this.parts.context.outbox.send(floodStatus(id, FloodState.missing), from);
      this.respond(flood, this.capHops(hopLimit), from);
      // A node never queries its upstream neighbor, so the sender has received the request on another path.
      return this.endWait(flood, from);
    }
    const wait = flood?.waits?.get(from);
    if (flood === undefined || wait === undefined) return;
    if (state !== FloodState.missing && state !== FloodState.pending) {
      flood.resultCount = Math.min(flood.resultCount + resultCount, LIMITS.searchMatches);
      return this.endWait(flood, from);
    }
    // A neighbor gets at most one request per query, however many responses it sends.
    const isRequested = state === FloodState.missing && wait.askedAt !== undefined;
    const { context, settings } = this.parts;
    // On a slow link, the responses to the earlier queries are still on their way, and must not repeat the request.
    const delay = Math.min(context.now - (wait.askedAt ?? context.now), QUERY_TIMEOUTS.max * settings.ackTimeout);
    wait.askedAt = undefined;
    wait.isQueried = false;
    wait.isPending = state === FloodState.pending;
    if (wait.isPending) this.schedule(from, wait, QUERY_TIMEOUTS.max * settings.ackTimeout);
    else if (isRequested && this.sendRequest(flood, from))
      this.schedule(from, wait, Math.max(delay, QUERY_TIMEOUTS.min * settings.ackTimeout));
  }

  /** Reports the state of a flood to a neighbor that has sent its request with the given hop limit. */
  private respond(flood: Flood, hopLimit: number, to: Peer): void {
    const { outbox, name } = this.parts.context;
    const { request, upstream, downstream, waits, resultCount } = flood;
    const { id } = request;
    const isDestination = isRequestFor(request, name);
    // A neighbor that has restarted may have received the request again, from a node that is downstream of this node.
    if (to !== upstream || hopLimit < request.hopLimit) outbox.send(floodStatus(id, FloodState.done), to);
    else if (isDestination || downstream !== undefined) outbox.send(routeReply(id), to);
    else if (waits !== undefined) outbox.send(floodStatus(id, FloodState.pending), to);
    else outbox.send(floodStatus(id, FloodState.done, 0, resultCount), to);
  }

  /** Sends the open requests to a peer that has just answered a capability query. */
  onStatus(from: Peer): void {
    const { context, peers, settings } = this.parts;
    if (this.queriedAt?.delete(from) !== true || !peers.hasCapability(from, Capability.routes)) return;
    for (const flood of this.floods.values()) {
      const isOpen = flood.downstream === undefined && context.now - flood.startedAt <= settings.ackTimeout;
      if (isOpen && flood.request.hopLimit > 0 && from !== flood.upstream) this.sendRequest(flood, from);
    }
  }

  /** Queries the neighbors that are not done, and stops waiting for the silent ones. */
  fire(now: number): void {
    const queryCounts = new Map<Peer, number>();
    /** For each neighbor, the flood that has been due the longest among those without an unanswered query. */
    const candidates = new Map<Peer, { readonly flood: Flood; readonly wait: Wait }>();
    let next = Number.POSITIVE_INFINITY;
    for (const flood of [...this.open])
      for (const [peer, wait] of flood.waits ?? []) {
        if (wait.isQueried) queryCounts.set(peer, (queryCounts.get(peer) ?? 0) + 1);
        if (wait.queryAt > now) next = Math.min(next, wait.queryAt);
        else if (this.isOverdue(flood, peer, wait)) this.endWait(flood, peer);
        else if (wait.isQueried) this.query(flood, peer, wait);
        else {
          const rival = candidates.get(peer);
          if (rival === undefined || wait.queryAt < rival.wait.queryAt) candidates.set(peer, { flood, wait });
          // The timeout runs while a flood waits for its turn. A silent neighbor would otherwise delay the floods in turn.
          if (wait.isPending) wait.askedAt ??= now;
          next = Math.min(next, now + this.tickMs);
        }
      }
    for (const [peer, { flood, wait }] of candidates)
      if ((queryCounts.get(peer) ?? 0) < MAX_QUERIED_FLOODS) this.query(flood, peer, wait);
    if (this.open.size > 0) this.parts.context.timers.armBy(this, next);
  }

  private query(flood: Flood, peer: Peer, wait: Wait): void {
    const { context, peers, settings } = this.parts;
    const { now } = context;
    wait.isQueried = true;
    // The amplification limit may block every further query to an unvalidated peer, which then counts as silent.
    if (this.sendQuery(flood, peer) || peers.isUnvalidated(peer)) wait.askedAt ??= now;
    const silence = now - (wait.askedAt ?? now);
    const { ackTimeout } = settings;
    this.schedule(peer, wait, backOff(silence, QUERY_TIMEOUTS.min * ackTimeout, QUERY_TIMEOUTS.max * ackTimeout));
  }

  private isOverdue({ startedAt }: Flood, peer: Peer, { askedAt }: Wait): boolean {
    const { context, peers, settings } = this.parts;
    if (!peers.has(peer) || context.now - startedAt >= LIFETIME_TIMEOUTS * settings.ackTimeout) return true;
    if (askedAt === undefined) return false;
    const isAlive = (peers.lastHeard(peer) ?? askedAt) > askedAt;
    const timeouts = isAlive ? SILENCE_TIMEOUTS.long : SILENCE_TIMEOUTS.short;
    return context.now - askedAt >= timeouts * settings.ackTimeout + 2 * peers.lagOf(peer);
  }

  /** Schedules a wait's next query. On a long path, earlier queries would only duplicate those that are in transit. */
  private schedule(peer: Peer, wait: Wait, minDelayMs: number): void {
    const { context, peers } = this.parts;
    const delayMs = Math.max(minDelayMs, peers.lagOf(peer) / QUERIES_PER_LAG);
    wait.queryAt = this.tickMs * Math.ceil((context.now + delayMs) / this.tickMs);
    context.timers.armBy(this, wait.queryAt);
  }

  private get tickMs(): number {
    return Math.ceil(TICK_TIMEOUTS * this.parts.settings.ackTimeout);
  }

  private admit(from: Peer): boolean {
    const { context, peers } = this.parts;
    if (this.waitCount >= LIMITS.floodWaits) return false;
    if (!peers.isUnvalidated(from)) return this.requestLimiter.tryAcquire(from, context.now);
    this.unvalidatedLimiter ??= new RateLimiter(LIMITS.unvalidatedRouteRequestRate, LIMITS.unvalidatedRouteRequestRate);
    return this.unvalidatedLimiter.tryAcquire(NO_PEER, context.now);
  }

  private capHops(hopLimit: number): number {
    return Math.min(hopLimit, Math.max(this.parts.settings.hopLimit, LIMITS.hops));
  }

  private add(request: FloodRequest, upstream: Peer | undefined, listener: FloodListener | undefined): Flood {
    const { now } = this.parts.context;
    const flood = {
      request,
      startedAt: now,
      upstream,
      listener,
      downstream: undefined,
      resultCount: 0,
      waits: undefined,
    };
    const oldest = this.floods.size < LIMITS.routePaths ? undefined : this.floods.values().next().value;
    setBounded(this.floods, request.id, flood, LIMITS.routePaths);
    if (oldest?.waits !== undefined) this.finish(oldest);
    return flood;
  }

  /** Sends a request to all neighbors except the upstream neighbor, and starts to wait for them. */
  private forward(flood: Flood): void {
    const { context, peers, settings } = this.parts;
    const { hopLimit, requiresTwoWayLinks } = flood.request;
    peers.departures?.onMissed();
    const waits = new Map<Peer, Wait>();
    let count = 0;
    for (const peer of peers.all) {
      if (hopLimit === 0 || ++count > LIMITS.routeFloodRate) break;
      if (!peers.hasCapability(peer, Capability.routes)) this.queryCapabilities(peer);
      else if (peer !== flood.upstream) {
        const isSent =
          this.isConfirmed && requiresTwoWayLinks ? this.sendQuery(flood, peer) : this.sendRequest(flood, peer);
        // A later query makes up for a packet that exceeded the rate limit, except to an address that may be spoofed.
        if (isSent || !peers.isUnvalidated(peer))
          waits.set(peer, {
            askedAt: isSent ? context.now : undefined,
            queryAt: 0,
            isQueried: false,
            isPending: false,
          });
      }
    }
    if (!this.isConfirmed) return;
    if (waits.size === 0) return this.finish(flood);
    flood.waits = waits;
    this.waitCount += waits.size;
    this.open.add(flood);
    for (const [peer, wait] of waits) this.schedule(peer, wait, QUERY_TIMEOUTS.min * settings.ackTimeout);
  }

  private endWait(flood: Flood, peer: Peer): void {
    if (flood.waits?.delete(peer) !== true) return;
    this.waitCount--;
    if (flood.waits.size === 0) this.finish(flood);
  }

  /** Ends a flood at this node, and reports that to the upstream neighbor or to the listener. */
  private finish(flood: Flood): void {
    this.close(flood);
    if (flood.upstream === undefined) flood.listener?.onDone?.(flood.resultCount);
    else this.respond(flood, flood.request.hopLimit, flood.upstream);
  }

  private close(flood: Flood): void {
    this.waitCount -= flood.waits?.size ?? 0;
    flood.waits = undefined;
    if (this.open.delete(flood) && this.open.size === 0) this.parts.context.timers.disarm(this);
  }

  private sendRequest({ request }: Flood, to: Peer): boolean {
    return this.sendLimited({ ...request, hopLimit: request.hopLimit - 1 }, request, to);
  }

  private sendQuery({ request }: Flood, to: Peer): boolean {
    return this.sendLimited(floodStatus(request.id, FloodState.query, request.hopLimit - 1), request, to);
  }

  private sendLimited(packet: FloodRequest | FloodStatus, request: FloodRequest, to: Peer): boolean {
    const { context, peers } = this.parts;
    // At a hub with 300 neighbors, a dozen floods use up the rate limit. The destination is exempt, because its reply
    // ends the flood.
    const isDestination = isRequestFor(request, peers.find(to)?.name) && peers.isValidated(to);
    return (
      (isDestination || this.floodLimiterFor(to).tryAcquire(NO_PEER, context.now)) && context.outbox.send(packet, to)
    );
  }

  private floodLimiterFor(peer: Peer): RateLimiter {
    if (!this.parts.peers.isUnvalidated(peer)) return this.floodLimiter;
    const rate = LIMITS.unvalidatedRouteFloodRate;
    return (this.unvalidatedFloodLimiter ??= new RateLimiter(rate, rate));
  }

  private isUnknown(peer: Peer): boolean {
    return !this.parts.peers.areCapabilitiesKnown(peer) && !this.parts.peers.isUnvalidated(peer);
  }

  /**
   * Asks a peer for its capabilities if they are unknown, because anti-entropy might not reveal them for many periods.
   * Other implementations see an ordinary Status.
   */
  private queryCapabilities(peer: Peer): void {
    const { context, settings } = this.parts;
    if (!this.isUnknown(peer)) return;
    this.queriedAt ??= new Map();
    const queriedAt = this.queriedAt.get(peer) ?? Number.NEGATIVE_INFINITY;
    if (context.now - queriedAt < settings.ackTimeout || !this.floodLimiter.tryAcquire(NO_PEER, context.now)) return;
    setBounded(this.queriedAt, peer, context.now, LIMITS.routeFloodRate);
    const status = this.parts.vector.toSingleStatus([], settings.maxStatusBytes);
    context.outbox.send({ kind: 'capabilityQuery', status }, peer);
  }

  checkInvariants(): void {
    const timerAt = this.parts.context.timers.deadlineOf(this);
    let count = 0;
    for (const { request, upstream, downstream, waits } of this.floods.values()) {
      const values = { id: request.id, downstream, hopLimit: request.hopLimit, timerAt };
      count += waits?.size ?? 0;
      invariant(waits === undefined || Number.isFinite(timerAt), 'a flood that waits has a timer', values);
      if (downstream === undefined) continue;
      invariant(downstream !== upstream, 'a path does not return to its previous hop', values);
      invariant(request.hopLimit > 0, 'a path ends at its hop limit', values);
    }
    const { waitCount } = this;
    invariant(waitCount === count, 'flooding counts exactly the awaited neighbors', { waitCount, count });
  }
}

function isRequestFor(request: FloodRequest, destination: string | undefined): boolean {
  return request.kind === 'routeRequest' && request.destination === destination;
}
