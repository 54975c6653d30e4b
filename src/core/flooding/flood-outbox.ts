// Sends the requests and queries of floods within the node's rate limits (R26 in docs/reference/extensions.md). A node
// turns one received request into a packet for each neighbor, so without a limit, a few floods could overload a hub.
// Responses and route replies go to a single neighbor, and ../flooding.ts sends them directly.

import { setBounded } from '../collections.js';
import { RateLimiter } from '../peers/rate-limiter.js';
import type { Peer } from '../protocol/context.js';
import { LIMITS } from '../protocol/limits.js';
import { type FloodRequest, FloodState, type FloodStatus, floodStatus } from '../protocol/packet.js';
import { NO_PEER } from '../protocol/peer.js';
import { type Flood, isRequestFor, type RoutingComponents } from './flood.js';

/** The rate-limited output of a node's floods. Each limiter has one bucket for all peers, under the key `NO_PEER`. */
export class FloodOutbox {
  private readonly limiter = new RateLimiter(LIMITS.routeFloodRate, LIMITS.routeFloodRate);
  /** Unvalidated peers have their own limit, so that spoofed addresses cannot keep requests from real neighbors. */
  private unvalidatedLimiter: RateLimiter | undefined;
  /** Time of the last unanswered capability query to each peer, in milliseconds. */
  private capabilityQueries: Map<Peer, number> | undefined;

  constructor(private readonly parts: RoutingComponents) {}

  /** Forwards a flood's request to a neighbor. Returns false if a limit has kept the packet from being sent. */
  sendRequest({ request }: Flood, to: Peer): boolean {
    return this.sendLimited({ ...request, hopLimit: request.hopLimit - 1 }, request, to);
  }

  /** Asks a neighbor for the state of a flood. Returns false if a limit has kept the packet from being sent. */
  sendQuery({ request }: Flood, to: Peer): boolean {
    return this.sendLimited(floodStatus(request.id, FloodState.query, request.hopLimit - 1), request, to);
  }

  private sendLimited(packet: FloodRequest | FloodStatus, request: FloodRequest, to: Peer): boolean {
    const { context, peers } = this.parts;
    // If a leaf of a large star looks for many other leaves, the hub's rate limit drops most copies of each request.
    // The copy for the destination is exempt, because the leaf would otherwise miss many of the routes.
    const isDestination = isRequestFor(request, peers.find(to)?.name) && peers.isValidated(to);
    const isAllowed = isDestination || this.limiterFor(to).tryAcquire(NO_PEER, context.now);
    return isAllowed && context.outbox.send(packet, to);
  }

  private limiterFor(peer: Peer): RateLimiter {
    if (!this.parts.peers.isUnvalidated(peer)) return this.limiter;
    const rate = LIMITS.unvalidatedRouteFloodRate;
    return (this.unvalidatedLimiter ??= new RateLimiter(rate, rate));
  }

  /** Returns whether a peer has yet to reveal its capabilities. An address that may be spoofed is not asked. */
  needsCapabilityQuery(peer: Peer): boolean {
    return !this.parts.peers.areCapabilitiesKnown(peer) && !this.parts.peers.isUnvalidated(peer);
  }

  /**
   * Asks a peer for its capabilities if they are unknown, at most once per `ackTimeout`. Right after a start, a flood
   * would otherwise skip the peer until anti-entropy happens to pick it. Other implementations see an ordinary Status.
   */
  queryCapabilities(peer: Peer): void {
    const { context, settings } = this.parts;
    if (!this.needsCapabilityQuery(peer)) return;
    this.capabilityQueries ??= new Map();
    const queriedAt = this.capabilityQueries.get(peer) ?? Number.NEGATIVE_INFINITY;
    if (context.now - queriedAt < settings.ackTimeout || !this.limiter.tryAcquire(NO_PEER, context.now)) return;
    // The map has room for one full burst of the rate limiter.
    setBounded(this.capabilityQueries, peer, context.now, LIMITS.routeFloodRate);
    const status = this.parts.vector.toSingleStatus([], settings.maxStatusBytes);
    context.outbox.send({ kind: 'capabilityQuery', status }, peer);
  }

  /** Records that a peer has sent a Status. Returns whether a capability query to the peer was unanswered. */
  endCapabilityQuery(peer: Peer): boolean {
    return this.capabilityQueries?.delete(peer) === true;
  }
}
