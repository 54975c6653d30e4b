// Floods a request to the nodes within its hop limit, so that a node can find a destination to which it has no route
// (unicast/route-repair.ts) or a file (search/searches.ts).
// See R14 to R16 and R23 to R26 in docs/reference/extensions.md.
//
// Each node records the neighbor that delivered a request (its upstream neighbor), and forwards the request to its
// other neighbors. The destination of a RouteRequest sends a RouteReply, which travels upstream, and each node records
// the neighbor that delivered the reply (its downstream neighbor). The result is a path, which the request's ID
// identifies. Unlike in AODV (RFC 3561), relays leave their routing tables unchanged, and only packets that name a path
// follow it. A request therefore cannot redirect the traffic of other nodes, and no sequence numbers have to survive
// restarts.
//
// In the course mode, that is all. In the default mode, the echo algorithm (Chang 1982, "Echo Algorithms: Depth
// Parallel Operations on General Graphs") confirms the flood: a node waits for its other neighbors, and then reports
// `done` upstream. Meanwhile, it queries them, which repairs lost packets. Queries and responses are FloodStatus
// packets. In this example from flooding.test.ts, the node has the neighbors A, B and C:
//
//   A -> node     search request
//   node -> B, C  search request    The copy for C is lost.
//   B -> node     done, 2 results   The results themselves travel to the origin as unicast packets.
//   node -> C     query
//   C -> node     missing
//   node -> C     search request
//   A -> node     query
//   node -> A     pending
//   C -> node     done, 1 result
//   node -> A     done, 3 results
//
// At each node, a flood is in one of four states, which the upstream neighbor learns by a query:
//
//   State     Condition                            Response    Next state
//   unknown   No `Flood` has this ID.              `missing`   Any other state, when the request arrives
//   open      `waits` is set.                      `pending`   Done after the last wait; answered by a reply
//   answered  `downstream` is set, or the request  RouteReply  None
//             is for this node.
//   done      None of the above.                   `done`      Open after a better copy; answered by a reply
//
// A request that arrives over a one-way link gives a node an upstream neighbor that it cannot answer. A request with
// `requiresTwoWayLinks` is therefore forwarded to a neighbor once it has answered a query, at the cost of a round trip
// per hop.
//
// Read `onRequest`, `forward` and `respond` first. flooding/flood.ts defines the state, flooding/echo.ts waits for the
// neighbors, and flooding/flood-outbox.ts limits the rate of requests and queries.
//
// Invariants:
// 1. A path has no loops, because a node sets its downstream neighbor once, after that neighbor has set its own.
// 2. A path is no longer than the hop limit of its request.
// 3. Nodes do not wait for each other in a cycle, because `pending` is reported only to a node with a higher hop limit.
// 4. An open flood has a timer.

import { setBounded } from './collections.js';
import { Echo } from './flooding/echo.js';
import { type Flood, type FloodListener, isRequestFor, type RoutingComponents, type Wait } from './flooding/flood.js';
import { FloodOutbox } from './flooding/flood-outbox.js';
import { RateLimiter } from './peers/rate-limiter.js';
import type { Peer } from './protocol/context.js';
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

/** Hop limit of a first flood, which finds nearby nodes without loading the whole network (RFC 3561, section 6.4). */
export const NEARBY_HOPS = 2;

/** Time after which the flood to nearby nodes is followed by a flood to all nodes, as a multiple of `ackTimeout`. */
export const NEARBY_TIMEOUTS = 0.25;

/**
 * In a confirmed flood, a later copy of a request can replace the first copy only if the first copy has fewer hops left
 * than this. With more hops, it reaches every node of almost any network, and further copies would only add traffic.
 */
const LOW_HOP_LIMIT = 16;

/** Sends, forwards and confirms the floods of one node, and stores the resulting paths. Created on first use. */
export class Flooding {
  /**
   * The floods by request ID, oldest first. An ended flood remains until it is evicted, to detect copies and to provide
   * its path.
   */
  private readonly floods = new Map<number, Flood>();
  private readonly outbox: FloodOutbox;
  private readonly echo: Echo;
  /** Limits the requests from each validated peer. */
  private readonly requestLimiter = new RateLimiter(LIMITS.routeRequestRate, 2 * LIMITS.routeRequestRate);
  /** Limits the requests from all unvalidated peers together, because their addresses may be spoofed. */
  private unvalidatedLimiter: RateLimiter | undefined;

  constructor(private readonly parts: RoutingComponents) {
    this.outbox = new FloodOutbox(parts);
    this.echo = new Echo(parts, this.outbox, this);
  }

  /** Whether this node confirms floods, which means that it repairs their losses and detects their end. */
  get isConfirmed(): boolean {
    return this.parts.mode.confirmsFloods && this.parts.settings.extensions;
  }

  /**
   * Returns whether a route discovery is worth starting, because a neighbor supports it or may support it.
   *
   * @param isOwn Whether this node created the packet that needs the route. If so, a departed peer also counts, because
   *   it may return before the client's timeout, and so does a peer with unknown capabilities. For a forwarded packet
   *   they do not count, so that traffic between course nodes causes no capability queries.
   */
  isAvailable(isOwn: boolean): boolean {
    const { peers, settings } = this.parts;
    if (!settings.extensions) return false;
    for (const peer of isOwn ? peers.known : peers.all)
      if (peers.hasCapability(peer, Capability.routes) || (isOwn && this.outbox.needsCapabilityQuery(peer)))
        return true;
    return false;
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

  /** Floods a request of this node. If a confirmed flood has no neighbor to wait for, `onDone` is called at once. */
  start(request: FloodRequest, listener: FloodListener): void {
    this.forward(this.add(request, undefined, listener));
  }

  /**
   * Answers or forwards a request. Returns the drop reason if the request exceeds a limit.
   *
   * @param answer Called for the first copy of a search request. Returns the number of results that it has sent.
   */
  onRequest(received: FloodRequest, from: Peer, answer?: () => number): DropReason | void {
    const isForThisNode = isRequestFor(received, this.parts.context.name);
    const request = { ...received, hopLimit: isForThisNode ? 0 : this.capHops(received.hopLimit) };
    // The request can go no farther, and without confirmation, its sender expects no response either.
    if (!this.isConfirmed && !isForThisNode && request.hopLimit === 0) return undefined;
    const known = this.floods.get(request.id);
    if (known !== undefined && !this.isBetterCopy(known, request)) return this.onRedundantCopy(known, request, from);
    if (this.echo.waitCount >= LIMITS.floodWaits || !this.tryAcquireRequestToken(from)) return 'busy';
    const flood = known ?? this.add(request, from, undefined);
    if (known === undefined) flood.resultCount = answer?.() ?? 0;
    else this.replaceUpstream(flood, request, from);
    if (isForThisNode) this.sendReply(routeReply(request.id), from);
    else this.forward(flood);
    return undefined;
  }

  /** Caps a received hop limit at `LIMITS.hops`. The `hopLimit` setting can raise this cap, but cannot lower it. */
  private capHops(hopLimit: number): number {
    return Math.min(hopLimit, Math.max(this.parts.settings.hopLimit, LIMITS.hops));
  }

  private tryAcquireRequestToken(from: Peer): boolean {
    const { context, peers } = this.parts;
    if (!peers.isUnvalidated(from)) return this.requestLimiter.tryAcquire(from, context.now);
    this.unvalidatedLimiter ??= new RateLimiter(LIMITS.unvalidatedRouteRequestRate, LIMITS.unvalidatedRouteRequestRate);
    return this.unvalidatedLimiter.tryAcquire(NO_PEER, context.now);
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
    const evicted = this.floods.size < LIMITS.routePaths ? undefined : this.floods.values().next().value;
    setBounded(this.floods, request.id, flood, LIMITS.routePaths);
    // Responses can no longer be matched to the evicted flood, so it would keep querying until its waits expired.
    if (evicted?.waits !== undefined) this.finish(evicted);
    return flood;
  }

  /** Sends a request to all neighbors except the upstream neighbor. A confirmed flood then waits for them. */
  private forward(flood: Flood): void {
    const { context, peers } = this.parts;
    const startsWithQuery = this.isConfirmed && flood.request.requiresTwoWayLinks;
    // Departed peers miss this flood. If anti-entropy is off or rare, this call schedules a Status ping to each of
    // them, so that later floods reach those that have returned.
    peers.departures?.onMissed();
    const waits = new Map<Peer, Wait>();
    let peerCount = 0;
    for (const peer of peers.all) {
      if (flood.listener?.omitted?.has(peer)) continue;
      // The rate limit allows a burst of `routeFloodRate` packets. A flood leaves out any peers beyond that number,
      // which bounds its work and its waits.
      if (flood.request.hopLimit === 0 || ++peerCount > LIMITS.routeFloodRate) break;
      if (!peers.hasCapability(peer, Capability.routes)) this.outbox.queryCapabilities(peer);
      else if (peer !== flood.upstream) {
        const isSent = startsWithQuery ? this.outbox.sendQuery(flood, peer) : this.outbox.sendRequest(flood, peer);
        // If a limit has blocked the packet, the wait's queries reach the neighbor later. An unvalidated peer gets no
        // such wait, because spoofed addresses would otherwise delay the end of the flood.
        if (!isSent && peers.isUnvalidated(peer)) continue;
        const silentSince = isSent ? context.now : undefined;
        waits.set(peer, { silentSince, queryAt: 0, hasQuerySlot: false, isPending: false });
      }
    }
    if (!this.isConfirmed) return;
    if (waits.size === 0) this.finish(flood);
    else this.echo.open(flood, waits);
  }

  /**
   * Sends the recent requests to a peer that `forward` has skipped, once its Status shows that it supports floods.
   * These copies are not confirmed. They are sent without a query, even with `requiresTwoWayLinks`, and open no wait,
   * so a flood ends without this peer's result count.
   */
  onStatus(from: Peer): void {
    const { context, peers, settings } = this.parts;
    const wasQueried = this.outbox.endCapabilityQuery(from);
    if (!wasQueried || !peers.hasCapability(from, Capability.routes)) return;
    for (const flood of this.floods.values()) {
      const isUseful = flood.downstream === undefined && context.now - flood.startedAt <= settings.ackTimeout;
      if (isUseful && flood.request.hopLimit > 0 && from !== flood.upstream) this.outbox.sendRequest(flood, from);
    }
  }

  /**
   * Returns whether a later copy of a request should replace the stored copy because it can travel farther. The first
   * copy takes the fastest path, which may have used up too many hops to reach the destination.
   */
  private isBetterCopy({ request: known, upstream, downstream }: Flood, copy: FloodRequest): boolean {
    const isOrigin = upstream === undefined;
    const isAnswered = downstream !== undefined || isRequestFor(known, this.parts.context.name);
    if (isOrigin || isAnswered) return false;
    // A request that reuses the ID for another destination is not a copy, and must not take over the flood.
    const isSame = known.kind === 'routeRequest' ? isRequestFor(copy, known.destination) : copy.kind === known.kind;
    return isSame && copy.hopLimit > known.hopLimit && (!this.isConfirmed || known.hopLimit < LOW_HOP_LIMIT);
  }

  private replaceUpstream(flood: Flood, request: FloodRequest, upstream: Peer): void {
    // The previous upstream neighbor is still waiting if the flood is open. It gets the number of results so far, and
    // the count restarts, because the origin would otherwise count those results twice and wait for the surplus in
    // vain.
    if (flood.waits !== undefined) this.finish(flood);
    flood.resultCount = 0;
    flood.request = request;
    flood.upstream = upstream;
  }

  /** Handles a copy that is not forwarded. Its sender has the request, so this node need not wait for the sender. */
  private onRedundantCopy(flood: Flood, { hopLimit }: FloodRequest, from: Peer): void {
    if (!this.isConfirmed) return;
    // If two neighbors forward the request to each other at the same time, each copy ends the other node's wait and
    // saves a response. With `requiresTwoWayLinks`, this node may have sent only a query, so it responds in any case.
    const haveCopiesCrossed = flood.waits?.has(from) === true && !flood.request.requiresTwoWayLinks;
    if (!haveCopiesCrossed) this.respond(flood, hopLimit, from);
    this.echo.endWait(flood, from);
  }

  /** Completes a path and passes the reply upstream. Returns the drop reason if no request is waiting for the reply. */
  onReply(reply: RouteReply, from: Peer): DropReason | undefined {
    const flood = this.floods.get(reply.id);
    // A confirmed flood sends each reply twice, so a repetition is not reported as a dropped packet.
    if (this.isConfirmed && flood?.downstream === from) return undefined;
    if (flood?.request.kind !== 'routeRequest' || flood.downstream !== undefined) return 'unsolicited';
    // Such a reply would create a path that turns back to its previous hop or exceeds the hop limit.
    if (flood.upstream === from || flood.request.hopLimit === 0) return 'unsolicited';
    flood.downstream = from;
    this.echo.close(flood);
    if (flood.upstream === undefined) flood.listener?.onFound?.(from);
    else this.sendReply(reply, flood.upstream);
    return undefined;
  }

  private sendReply(reply: RouteReply, to: Peer): void {
    this.parts.context.outbox.send(reply, to);
    // The next query would also repair a lost reply, but on a long and lossy path, those delays add up to seconds.
    if (this.isConfirmed) this.parts.context.outbox.send(reply, to);
  }

  /** Answers a neighbor's query, or applies the neighbor's response. */
  onFloodStatus(status: FloodStatus, from: Peer): DropReason | void {
    if (!this.isConfirmed) return 'wrong-mode';
    const flood = this.floods.get(status.id);
    if (status.state === FloodState.query) this.onQuery(flood, status, from);
    else if (flood !== undefined) this.echo.onResponse(flood, status, from);
  }

  private onQuery(flood: Flood | undefined, { id, hopLimit }: FloodStatus, from: Peer): void {
    if (flood === undefined) return void this.parts.context.outbox.send(floodStatus(id, FloodState.missing), from);
    this.respond(flood, this.capHops(hopLimit), from);
    // A node does not query its upstream neighbor. The sender therefore has the request but reports no results to this
    // node, so this node need not wait for the sender.
    this.echo.endWait(flood, from);
  }

  /** Ends a flood at this node, and reports that to the upstream neighbor or to the listener. `Echo` calls this too. */
  finish(flood: Flood): void {
    this.echo.close(flood);
    if (flood.upstream === undefined) flood.listener?.onDone?.(flood.resultCount);
    else this.respond(flood, flood.request.hopLimit, flood.upstream);
  }

  /**
   * Reports the state of a flood to the upstream neighbor. Any other neighbor gets `done` without results, so that each
   * result is counted once.
   *
   * @param hopLimit The hop limit in the neighbor's request or query.
   */
  private respond(flood: Flood, hopLimit: number, to: Peer): void {
    const { outbox, name } = this.parts.context;
    const { request, upstream, downstream, waits, resultCount } = flood;
    const { id } = request;
    // Suppose that the request travels from A over this node to C, which is also a neighbor of A. A restarts, gets the
    // request from C, and queries this node with a lower hop limit than before. With `pending`, the three would wait
    // for each other.
    const isUpstream = to === upstream && hopLimit >= request.hopLimit;
    if (!isUpstream) outbox.send(floodStatus(id, FloodState.done), to);
    else if (isRequestFor(request, name) || downstream !== undefined) outbox.send(routeReply(id), to);
    else if (waits !== undefined) outbox.send(floodStatus(id, FloodState.pending), to);
    else outbox.send(floodStatus(id, FloodState.done, 0, resultCount), to);
  }

  checkInvariants(): void {
    const timerAt = this.parts.context.timers.deadlineOf(this.echo);
    let count = 0;
    for (const { request, upstream, downstream, waits } of this.floods.values()) {
      const values = { id: request.id, downstream, hopLimit: request.hopLimit, timerAt };
      count += waits?.size ?? 0;
      invariant(waits === undefined || Number.isFinite(timerAt), 'a flood that waits has a timer', values);
      if (downstream === undefined) continue;
      invariant(downstream !== upstream, 'a path does not return to its previous hop', values);
      invariant(request.hopLimit > 0, 'a path ends at its hop limit', values);
    }
    const { waitCount } = this.echo;
    invariant(waitCount === count, 'flooding counts exactly the awaited neighbors', { waitCount, count });
  }
}
