// Next-hop routing based on Perkins and Bhagwat 1994, "Highly Dynamic Destination-Sequenced Distance-Vector Routing
// (DSDV) for Mobile Computers", with rumor IDs as the sequence numbers.
//
// The next hop to a node is the neighbor that delivered the node's newest rumor. If no rumor has established a route,
// the table falls back to a return route, which is learned from the node's other packets. Return routes let replies
// reach nodes that have never published. A route that route repair has discovered takes precedence over both, until a
// newer rumor arrives or the route fails.
//
// With membership, the route to a member is a shortest path in the member graph, and rumors and return routes serve
// only the other nodes. A discovered route to a member bridges the time until the graph reflects a change.
//
// Invariants:
// 1. A route that was learned from a rumor is replaced only by a newer rumor, or after it has failed.
// 2. The table has no route to the node itself.
//
// Routes learned from rumors form no loops as long as every node keeps its state. A node forwards a rumor only after
// accepting it, so each next hop has a route that is either newer, or equally new and established earlier. A node that
// has lost its state can relearn a rumor from a neighbor that routes through it. route-repair.ts detects such loops.

import { setBounded } from '../collections.js';
import type { Context, Peer } from '../protocol/context.js';
import { nodeNameOf } from '../protocol/epoch.js';
import { invariant } from '../protocol/invariant.js';
import { LIMITS } from '../protocol/limits.js';
import type { Member, MemberState } from '../protocol/member.js';
import { findEquivalentName } from '../protocol/names.js';
import type { Rumor } from '../protocol/packet.js';
import type { Settings } from '../protocol/settings.js';
import type { Timer } from '../protocol/timers.js';

/** Idle time after which a return route may move to another neighbor. Forged packets cannot divert a route in use. */
export const RETURN_ROUTE_TIMEOUT_MS = 10_000;

/** The route to one destination. `Origin` implements this interface, so routes need no separate objects. */
interface RoutingEntry {
  readonly name: string;
  readonly nextId: number;
  /** The neighbor that delivered the newest rumor, or undefined if there is no route. */
  nextHop: Peer | undefined;
  /**
   * The route's sequence number, or 0 if there is no route. It is normally twice the ID of the rumor that established
   * the route. For a route rumor in the reference dialect, it is 1 less, so that the next message, which reuses the ID,
   * counts as newer.
   */
  freshness: number;
}

interface RoutingEntries {
  find(origin: string): RoutingEntry | undefined;
  /** Returns the entry of a node's latest epoch, which determines the route to the node. */
  findLatest(name: string): RoutingEntry | undefined;
  readonly origins: readonly RoutingEntry[];
}

interface NeighborSet {
  has(peer: Peer): boolean;
  /** Returns the neighbor's new address if it has moved, and `peer` otherwise. */
  currentAddress(peer: Peer): Peer;
}

/** The part of `Membership` that routing uses. */
export interface MemberGraph {
  list(): readonly Member[];
  find(name: string): Member | undefined;
  nextHopTo(name: string): Peer | undefined;
}

interface DiscoveredRoute {
  readonly nextHop: Peer;
  readonly path: number;
  /** Time of the discovery, in monotonic milliseconds. */
  readonly foundAt: number;
}

export interface Route {
  readonly destination: string;
  readonly nextHop: Peer;
  /** ID of the rumor that established the route, or 0 if the route has another source. */
  readonly id: number;
}

/** The components of a node that its routing table reads. */
interface RoutingTableComponents {
  readonly context: Context;
  readonly settings: Settings;
  readonly rumors: RoutingEntries;
  readonly peers: NeighborSet;
}

/** Maps node names to the neighbor through which each node is reached. */
export class RoutingTable {
  private returnRoutes: ReturnRoutes | undefined;
  /** The routes that route repair has discovered, by destination. */
  private discovered: Map<string, DiscoveredRoute> | undefined;

  constructor(
    private readonly parts: RoutingTableComponents,
    private readonly node: { readonly membership: MemberGraph | undefined },
  ) {}

  /** Returns the state of a member, or undefined if the destination is not a member or membership is disabled. */
  memberStateOf(destination: string): MemberState | undefined {
    return this.node.membership?.find(destination)?.state;
  }

  /** Returns a text that identifies the newest rumor of a node. */
  newestRumorOf(name: string): string {
    const entry = this.parts.rumors.findLatest(name);
    return `${entry?.name}:${entry?.nextId}`;
  }

  /** Returns whether the destination is a member that has failed or left. */
  hasFailedOrLeft(destination: string): boolean {
    return (this.memberStateOf(destination) ?? 'alive') !== 'alive';
  }

  /**
   * Updates the route from an accepted rumor. Do not call this method for buffered rumors, because a forged ID far in
   * the future would block the genuine route.
   */
  learn(rumor: Rumor, from: Peer): void {
    const entry = this.parts.rumors.find(rumor.origin);
    if (entry !== undefined) this.put(entry, rumor, from, 2 * rumor.id);
  }

  /**
   * Updates the route from a route rumor in the reference dialect, in which the next message reuses the rumor's ID. The
   * route counts as newer than the previous ID but older than that message. Rumors beyond the next expected ID are
   * ignored.
   */
  learnAnnounced(entry: RoutingEntry, rumor: Rumor, from: Peer): void {
    if (rumor.id <= entry.nextId) this.put(entry, rumor, from, 2 * rumor.id - 1);
  }

  /**
   * Records that `origin` can be reached through the peer that delivered its packet, so that replies can be routed
   * back. Does nothing if a rumor has already established a route.
   */
  learnReturnRoute(origin: string, from: Peer): void {
    if (origin === this.parts.context.name || this.nextHopByRumor(origin) !== undefined) return;
    this.returnRoutes ??= new ReturnRoutes(this.parts.peers);
    this.returnRoutes.learn(origin, from, this.parts.context.now);
  }

  /** Records the first hop and the ID of a path that route repair has discovered. */
  learnDiscovered(destination: string, nextHop: Peer, path: number): void {
    this.discovered ??= new Map();
    setBounded(this.discovered, destination, { nextHop, path, foundAt: this.parts.context.now }, LIMITS.routePaths);
  }

  /**
   * Gives up a failed path if the member graph or another route can replace it. Otherwise, the path remains, because
   * without a route each message to a crashed node would block its client for a whole discovery.
   */
  fallBack(destination: string): void {
    const isMember = this.memberStateOf(destination) !== undefined;
    if (isMember || this.learnedNextHop(destination) !== undefined) this.discovered?.delete(destination);
  }

  /** Returns whether a usable path was discovered at the monotonic time `since` or later. */
  hasPathSince(destination: string, since: number): boolean {
    return this.pathTo(destination) !== 0 && (this.discovered?.get(destination)?.foundAt ?? 0) >= since;
  }

  /** Returns the ID of the discovered path that starts at `nextHop(destination)`, or 0 if there is none. */
  pathTo(destination: string): number {
    const route = this.discovered?.get(destination);
    if (route === undefined || !this.parts.peers.has(route.nextHop)) return 0;
    const member = this.node.membership?.find(destination);
    if (member === undefined) return route.path;
    // A path to a member only bridges the time until the member graph reflects a failure, which is the detection time.
    // After that, or after the member has changed its state, the path could hide a better route in the graph.
    const isRecent =
      this.parts.context.now - route.foundAt <= this.parts.settings.linkTimeout + this.parts.settings.failureDelay;
    return isRecent && route.foundAt >= member.changedAt ? route.path : 0;
  }

  /** Returns the next hop, or undefined if no route is known or the next hop is no longer a neighbor. */
  nextHop(destination: string): Peer | undefined {
    if (this.pathTo(destination) !== 0) return this.discovered?.get(destination)?.nextHop;
    // Routes from rumors go stale whenever members change neighbors, and could form loops with the graph's routes.
    if (this.memberStateOf(destination) !== undefined) return this.node.membership?.nextHopTo(destination);
    return this.learnedNextHop(destination);
  }

  private learnedNextHop(destination: string): Peer | undefined {
    const learned = this.nextHopByRumor(destination) ?? this.returnRoutes?.nextHop(destination);
    return learned && this.parts.peers.currentAddress(learned);
  }

  /**
   * Resolves names that a user typed. A name without a route is replaced by the known destination that is equal after
   * Unicode normalization, if there is exactly one.
   */
  resolveDestinations(names: readonly string[]): string[] {
    let all: ReadonlySet<string> | undefined;
    const known = () => (all ??= new Set([...this.list().map(({ destination }) => destination), ...this.memberNames]));
    return names.map((name) => (this.nextHop(name) === undefined ? (findEquivalentName(name, known()) ?? name) : name));
  }

  /**
   * Returns the routes learned from rumors, then the routes to members, and then those learned from other packets.
   * Members are in order of name, and the other groups in order of first appearance.
   */
  list(): readonly Route[] {
    const routes: Route[] = [];
    const isByRumor = (name: string) =>
      this.memberStateOf(name) === undefined && this.pathTo(name) === 0 && this.nextHopByRumor(name) !== undefined;
    for (const entry of this.parts.rumors.origins) {
      const name = nodeNameOf(entry.name);
      if (this.parts.rumors.findLatest(name) === entry && isByRumor(name))
        routes.push({ destination: name, nextHop: this.nextHop(name) as Peer, id: Math.ceil(entry.freshness / 2) });
    }
    for (const destination of new Set([
      ...this.memberNames,
      ...(this.returnRoutes?.destinations ?? []),
      ...(this.discovered?.keys() ?? []),
    ])) {
      const nextHop = this.nextHop(destination);
      if (nextHop !== undefined && !isByRumor(destination)) routes.push({ destination, nextHop, id: 0 });
    }
    return routes;
  }

  private get memberNames(): readonly string[] {
    return this.node.membership?.list().map(({ name }) => name) ?? [];
  }

  private nextHopByRumor(destination: string): Peer | undefined {
    const nextHop = this.parts.rumors.findLatest(destination)?.nextHop;
    return nextHop !== undefined && this.parts.peers.has(nextHop) ? nextHop : undefined;
  }

  private put(entry: RoutingEntry, rumor: Rumor, from: Peer, freshness: number): void {
    if (freshness <= entry.freshness) return;
    const destination = nodeNameOf(entry.name);
    if (destination === this.parts.context.name) return;
    entry.nextHop = from;
    entry.freshness = freshness;
    if (this.parts.rumors.findLatest(destination) !== entry) return;
    this.discovered?.delete(destination);
    if (this.parts.context.outbox.wants('route'))
      this.parts.context.outbox.emit({ kind: 'route', rumor, nextHop: from });
  }

  checkInvariants(): void {
    const { name, origin } = this.parts.context;
    const nextHop =
      this.parts.rumors.find(origin)?.nextHop ??
      this.returnRoutes?.nextHop(name) ??
      this.discovered?.get(name)?.nextHop;
    invariant(nextHop === undefined, 'a node has no route to itself', { nextHop });
  }
}

interface ReturnRoute {
  nextHop: Peer;
  /** Time at which `nextHop` last delivered a packet from the destination, in monotonic milliseconds. */
  lastSeenAt: number;
}

/**
 * Routes to nodes that have published no rumors, learned from the reverse path of their packets
 * (docs/reference/protocol.md, R10).
 */
class ReturnRoutes {
  private readonly routes = new Map<string, ReturnRoute>();

  constructor(private readonly neighbors: NeighborSet) {}

  get destinations(): Iterable<string> {
    return this.routes.keys();
  }

  /**
   * Learns or refreshes the route to `origin`. An active route is never redirected, because origin names can be forged.
   */
  learn(origin: string, from: Peer, now: number): void {
    const route = this.routes.get(origin);
    if (route === undefined) return this.add(origin, { nextHop: from, lastSeenAt: now });
    const isInUse = now - route.lastSeenAt <= RETURN_ROUTE_TIMEOUT_MS && this.neighbors.has(route.nextHop);
    if (route.nextHop !== from && isInUse) return;
    route.nextHop = from;
    route.lastSeenAt = now;
  }

  nextHop(destination: string): Peer | undefined {
    const nextHop = this.routes.get(destination)?.nextHop;
    return nextHop !== undefined && this.neighbors.has(nextHop) ? nextHop : undefined;
  }

  private add(origin: string, route: ReturnRoute): void {
    setBounded(this.routes, origin, route, LIMITS.returnRoutes);
  }
}

/** Publishes a route rumor under this node's next ID. */
interface Issuer {
  issueRoute(): void;
}

/**
 * Publishes periodic route rumors, from which other nodes learn a route to this node (docs/reference/protocol.md, R2).
 * The node publishes the first route rumor at startup, unless the mode delays it. The periodic timer starts when the
 * first packet arrives from a peer.
 */
export class RouteRumorTimer implements Timer {
  private isAwaitingFirstPacket = true;

  /** @param intervalMs Interval between route rumors, in milliseconds. Must be positive. */
  constructor(
    private readonly context: Context,
    private readonly intervalMs: number,
    private readonly issuer: Issuer,
    /** See `Mode.routeRumorsResumeAt`. */
    private readonly mode: { readonly routeRumorsResumeAt?: number | undefined },
  ) {}

  onPacketReceived(): void {
    if (!this.isAwaitingFirstPacket) return;
    this.isAwaitingFirstPacket = false;
    this.context.timers.arm(this, this.context.now + this.intervalMs);
  }

  fire(now: number): void {
    this.context.timers.arm(this, now + this.intervalMs);
    this.announce();
  }

  /** Publishes a route rumor, or moves the timer to the time at which the mode allows one. */
  announce(): void {
    const { now, timers } = this.context;
    const { routeRumorsResumeAt = now } = this.mode;
    if (now < routeRumorsResumeAt) timers.arm(this, routeRumorsResumeAt);
    else this.issuer.issueRoute();
  }
}
