// The state and helpers that the roles of route repair share. Read route-repair.ts first.

import { setBounded } from '../collections.js';
import type { RoutingComponents } from '../flooding/flood.js';
import type { Flooding } from '../flooding.js';
import { MAX_ROUND_TRIP_MS } from '../peers/round-trip-time.js';
import { type PacketQueues, type Peer, sendUnqueued } from '../protocol/context.js';
import type { RouteRepairStep } from '../protocol/events.js';
import { LIMITS } from '../protocol/limits.js';
import { Capability, RouteOutcome, routeAck, type UnicastPacket } from '../protocol/packet.js';
import { drawUint53, type SecureRandom } from '../protocol/random.js';
import { Router } from './router.js';
import type { RoutingTable } from './routing-table.js';

/** The reason why a route needs a repair. */
export type RouteFailure = Extract<RouteRepairStep, 'no-route' | 'loop' | 'hop-limit' | 'no-ack'>;

/** One node, as the roles of route repair see it. */
export class RepairContext {
  readonly router: Router;
  /** Like `router`, but sends each packet once and at once, instead of passing it to the next hop's sender. */
  readonly unqueuedRouter: Router;
  /** The last measured round-trip time to each destination, in milliseconds. */
  private readonly roundTrips = new Map<string, number>();
  private random: SecureRandom | undefined;

  constructor(
    readonly parts: RoutingComponents,
    readonly routes: RoutingTable,
    readonly flooding: Flooding,
    readonly queues: PacketQueues,
  ) {
    const { context, peers, settings } = parts;
    // The routers lower any higher hop limit to this cap, which must not shorten the reach of this node's own packets.
    const maxHops = Math.max(settings.hopLimit, LIMITS.hops);
    this.router = new Router(queues, peers, maxHops);
    this.unqueuedRouter = new Router({ enqueue: (packet, to) => sendUnqueued(context, packet, to) }, peers, maxHops);
  }

  /** Whether the node runs in the default mode with its extensions enabled, which is when floods are confirmed. */
  get isDefaultMode(): boolean {
    return this.flooding.isConfirmed;
  }

  hasRoute(destination: string): boolean {
    return this.routes.nextHop(destination) !== undefined;
  }

  supportsRepair(peer: Peer): boolean {
    return this.parts.peers.hasCapability(peer, Capability.routes);
  }

  /**
   * Returns whether there is a next hop that can be relied on. With extensions, it must have sent a packet since this
   * node started, because a route from the data directory may lead to a neighbor that has since stopped or moved.
   */
  isUsable(nextHop: Peer | undefined): nextHop is Peer {
    const { peers, settings } = this.parts;
    return nextHop !== undefined && (!settings.extensions || peers.lastHeard(nextHop) !== undefined);
  }

  /**
   * Returns whether a holder should look for another route first. Suppose that, in the course mode, a neighbor crashes
   * after this node has received a rumor from it, but no Status. The neighbor then counts as a course node, which never
   * acknowledges a packet, so no timeout would ever reveal that the route is broken.
   */
  isDoubtful(nextHop: Peer): boolean {
    const { context, peers, settings } = this.parts;
    if (this.supportsRepair(nextHop) || peers.areCapabilitiesKnown(nextHop)) return false;
    return context.now - (peers.lastHeard(nextHop) ?? 0) >= settings.ackTimeout && this.flooding.isAvailable(false);
  }

  /** Returns the time to wait for an acknowledgment from a destination, in milliseconds. */
  ackTimeoutFor(destination: string): number {
    return Math.max(this.hopTimeoutFor(this.routes.nextHop(destination)), 2 * (this.roundTrips.get(destination) ?? 0));
  }

  /**
   * Returns the time within which a working neighbor sends a report for the packets in flight, in milliseconds. A slow
   * neighbor gets two more round trips: `lagOf` is its round-trip time, and 0 for other neighbors.
   */
  hopTimeoutFor(nextHop: Peer | undefined): number {
    const { peers, settings } = this.parts;
    return settings.ackTimeout + (nextHop === undefined ? 0 : 2 * peers.lagOf(nextHop));
  }

  /**
   * Records a round-trip time, with a cap, because a sample includes any pause of a node on the route. Suppose that a
   * reply waits 28 s for a paused node, and that a relay fails later. Without the cap, a search reply would wait 56 s
   * for its repair, which is longer than its search waits.
   */
  recordRoundTrip(destination: string, elapsedMs: number): void {
    setBounded(this.roundTrips, destination, Math.min(elapsedMs, MAX_ROUND_TRIP_MS), LIMITS.returnRoutes);
  }

  /** Returns a random nonzero ID for an acknowledgment, a flood or a private message. */
  newId(): number {
    this.random ??= this.parts.context.secureRandom('routes');
    return 1 + this.random.below(2 ** 32 - 1);
  }

  /** Returns a random ID and its extension for a private message. */
  newMessageId(): { readonly id: number; readonly idExtension: number } {
    return { id: this.newId(), idExtension: drawUint53(this.random as SecureRandom) };
  }

  /** Sends a RouteAck once, without retransmission. */
  sendAck(ackId: number, outcome: number, to: Peer, idExtension?: number): void {
    this.parts.context.outbox.send(routeAck(ackId, outcome, idExtension), to);
  }

  emit(destination: string, step: RouteRepairStep, nextHop?: Peer): void {
    const { outbox } = this.parts.context;
    if (outbox.wants('route-repair')) outbox.emit({ kind: 'route-repair', destination, step, nextHop });
  }
}

export function isData({ kind }: UnicastPacket): boolean {
  return kind === 'dataRequest' || kind === 'dataReply';
}

/** Returns the failure that a negative `RouteOutcome` stands for. An unknown outcome counts as `no-route`. */
export function failureOf(outcome: number): Exclude<RouteFailure, 'no-ack'> {
  if (outcome === RouteOutcome.loop) return 'loop';
  return outcome === RouteOutcome.hopLimit ? 'hop-limit' : 'no-route';
}
