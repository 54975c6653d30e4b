// Route discovery: the flooding half of route repair (see route-repair.ts, and R14 to R16 in
// docs/reference/protocol.md).
//
// A node floods a RouteRequest. Each node records the neighbor that delivered the request (upstream). The destination
// sends a RouteReply, which travels upstream, and each node records the neighbor that delivered the reply (downstream).
// The result is a path that is identified by the ID of the request.
//
// Unlike AODV (RFC 3561), discovery leaves the routing tables of relays unchanged. Only packets that name a path follow
// it. A request therefore cannot redirect the traffic of other nodes, and no sequence numbers have to survive restarts.
//
// Invariants:
// 1. A path has no loops, because a node sets its downstream neighbor once, after that neighbor has set its own.
// 2. A path is no longer than the hop limit of its request.

import { setBounded } from '../collections.js';
import type { Peers } from '../peers/peers.js';
import { RateLimiter } from '../peers/rate-limiter.js';
import type { Context, Peer } from '../protocol/context.js';
import type { DropReason } from '../protocol/events.js';
import { invariant } from '../protocol/invariant.js';
import { LIMITS } from '../protocol/limits.js';
import { Capability, type RouteReply, type RouteRequest, routeReply, routeRequest } from '../protocol/packet.js';
import { NO_PEER } from '../protocol/peer.js';
import type { Settings } from '../protocol/settings.js';
import type { LocalVersionVector } from '../rumors/version-vector.js';

/** The components of a node that route discovery and route repair depend on. */
export interface RoutingComponents {
  readonly context: Context;
  readonly settings: Settings;
  readonly peers: Peers;
  readonly vector: LocalVersionVector;
}

/** This node's part in one route request. */
interface Path {
  readonly id: number;
  readonly destination: string;
  /** Time at which the request first arrived, in milliseconds. */
  readonly requestedAt: number;
  /** Number of hops that the request may travel from this node. */
  hopLimit: number;
  /** The neighbor that delivered the request, or the function that receives the result of this node's own request. */
  upstream: Peer | ((nextHop: Peer) => void);
  /** The next hop to the destination, or undefined until the reply arrives. */
  downstream: Peer | undefined;
}

/** Sends, forwards and answers the route requests of one node, and stores the resulting paths. Created on first use. */
export class RouteDiscovery {
  private readonly paths = new Map<number, Path>();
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

  /**
   * Returns whether any neighbor supports route discovery. For a packet that this node created, a neighbor that has not
   * revealed its capabilities also counts. For a forwarded packet it does not, so that traffic between course nodes
   * causes no capability queries.
   */
  isAvailable(isOwn: boolean): boolean {
    const { peers, settings } = this.parts;
    if (!settings.extensions) return false;
    for (const peer of peers.all)
      if (peers.hasCapability(peer, Capability.routes) || (isOwn && this.isUnknown(peer))) return true;
    return false;
  }

  /** Floods a request. `onFound` is called at most once, when a reply arrives. */
  request(id: number, destination: string, hopLimit: number, onFound: (nextHop: Peer) => void): void {
    this.flood(this.addPath(id, destination, hopLimit, onFound));
  }

  /** Returns the next hop on a path, or undefined if the path is unknown, broken or leads to another destination. */
  nextHop(id: number, destination: string): Peer | undefined {
    const path = this.paths.get(id);
    const nextHop = path?.destination === destination ? path.downstream : undefined;
    return nextHop !== undefined && this.parts.peers.has(nextHop) ? nextHop : undefined;
  }

  /** Answers or forwards a request. Returns the drop reason if the request exceeds a rate limit. */
  onRequest({ id, destination, hopLimit: received }: RouteRequest, from: Peer): DropReason | undefined {
    const { context, settings } = this.parts;
    const isForThisNode = destination === context.name;
    const hopLimit = isForThisNode ? 0 : Math.min(received, Math.max(settings.hopLimit, LIMITS.hops));
    if (!isForThisNode && hopLimit === 0) return undefined;
    const known = this.paths.get(id);
    if (known !== undefined && !isImprovedBy(known, destination, hopLimit)) return undefined;
    if (!this.admit(from)) return 'busy';
    const path = known ?? this.addPath(id, destination, hopLimit, from);
    path.hopLimit = hopLimit;
    path.upstream = from;
    if (isForThisNode) context.outbox.send(routeReply(id), from);
    else this.flood(path);
    return undefined;
  }

  /** Completes a path and passes the reply upstream. Returns the drop reason if the reply matches no open request. */
  onReply(reply: RouteReply, from: Peer): DropReason | undefined {
    const path = this.paths.get(reply.id);
    if (path === undefined || path.downstream !== undefined || path.upstream === from || path.hopLimit === 0)
      return 'unsolicited';
    path.downstream = from;
    if (typeof path.upstream === 'function') path.upstream(from);
    else this.parts.context.outbox.send(reply, path.upstream);
    return undefined;
  }

  /** Sends the open requests to a peer that has just answered a capability query. */
  onStatus(from: Peer): void {
    const { context, peers, settings } = this.parts;
    if (this.queriedAt?.delete(from) !== true || !peers.hasCapability(from, Capability.routes)) return;
    for (const path of this.paths.values())
      if (path.downstream === undefined && path.hopLimit > 0 && context.now - path.requestedAt <= settings.ackTimeout)
        this.sendRequest(path, from);
  }

  private admit(from: Peer): boolean {
    const { context, peers } = this.parts;
    if (!peers.isUnvalidated(from)) return this.requestLimiter.tryAcquire(from, context.now);
    this.unvalidatedLimiter ??= new RateLimiter(LIMITS.unvalidatedRouteRequestRate, LIMITS.unvalidatedRouteRequestRate);
    return this.unvalidatedLimiter.tryAcquire(NO_PEER, context.now);
  }

  private addPath(id: number, destination: string, hopLimit: number, upstream: Path['upstream']): Path {
    const path = { id, destination, requestedAt: this.parts.context.now, hopLimit, upstream, downstream: undefined };
    setBounded(this.paths, id, path, LIMITS.routePaths);
    return path;
  }

  private flood(path: Path): void {
    const { peers } = this.parts;
    for (let at = 0; at < Math.min(peers.count, LIMITS.routeFloodRate); at++) {
      const peer = peers.at(at);
      if (peers.hasCapability(peer, Capability.routes)) this.sendRequest(path, peer);
      else if (this.isUnknown(peer)) this.queryCapabilities(peer);
    }
  }

  private sendRequest({ id, destination, hopLimit, upstream }: Path, to: Peer): void {
    const { outbox, now } = this.parts.context;
    if (to !== upstream && this.floodLimiterFor(to).tryAcquire(NO_PEER, now))
      outbox.send(routeRequest(id, destination, hopLimit - 1), to);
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
   * Asks a peer for its capabilities, which anti-entropy might not reveal for many periods. Other implementations see
   * an ordinary Status.
   */
  private queryCapabilities(peer: Peer): void {
    const { context, settings } = this.parts;
    this.queriedAt ??= new Map();
    const queriedAt = this.queriedAt.get(peer) ?? Number.NEGATIVE_INFINITY;
    if (context.now - queriedAt < settings.ackTimeout || !this.floodLimiter.tryAcquire(NO_PEER, context.now)) return;
    setBounded(this.queriedAt, peer, context.now, LIMITS.routeFloodRate);
    const status = this.parts.vector.toSingleStatus([], settings.maxStatusBytes);
    context.outbox.send({ kind: 'capabilityQuery', status }, peer);
  }

  checkInvariants(): void {
    for (const { destination, upstream, downstream, hopLimit } of this.paths.values()) {
      if (downstream === undefined) continue;
      const values = { destination, downstream, hopLimit };
      invariant(downstream !== upstream, 'a path does not return to its previous hop', values);
      invariant(hopLimit > 0, 'a path ends at its hop limit', values);
    }
  }
}

/**
 * Returns whether another copy of a request can travel farther than the earlier copies. The first copy takes the
 * fastest path, which may have too many hops to reach the destination.
 */
function isImprovedBy(path: Path, destination: string, hopLimit: number): boolean {
  const isOpen = path.downstream === undefined && typeof path.upstream !== 'function';
  return isOpen && path.destination === destination && hopLimit > path.hopLimit;
}
