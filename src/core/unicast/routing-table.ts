import type { Context, Peer } from '../protocol/context.js';
import { LIMITS } from '../protocol/limits.js';
import { findSpelling } from '../protocol/names.js';
import type { Rumor } from '../protocol/packet.js';
import type { Timer } from '../protocol/timers.js';

/** The route to one destination. It is part of the `Origin`, so a route takes no entry of its own. */
interface RoutingEntry {
  readonly name: string;
  readonly nextId: number;
  /** The neighbor that delivered the newest rumor; undefined while none did. */
  nextHop: Peer | undefined;
  /** How new that rumor is: twice its id, or one less where it does not use its id up. 0: there is no route. */
  freshness: number;
}

interface RoutingEntries {
  find(name: string): RoutingEntry | undefined;
  readonly origins: readonly RoutingEntry[];
}

interface NeighborSet {
  has(peer: Peer): boolean;
}

export interface Route {
  readonly destination: string;
  readonly nextHop: Peer;
  /** Of the rumor that set it; 0 where only other packets have shown the way. */
  readonly id: number;
}

/**
 * Where packets for a node go next: to the neighbor that delivered its newest rumor (after Perkins and Bhagwat 1994,
 * "Destination-Sequenced Distance-Vector routing", with rumor ids as sequence numbers). While there is none, to the neighbor that delivered
 * other packets of it, so that answers find their way back in a network where nobody has published anything.
 *
 * Invariant 1: an entry is replaced only by that of a newer rumor.
 * Invariant 2: there is none for one's own name.
 *
 * So entries make no loops: a node passes a rumor on only after it has accepted it, and its entry is then at least as new. Along a
 * chain of next hops entries thus get newer, or equally new ones were made earlier; neither leads back to the beginning.
 */
export class RoutingTable {
  private returnRoutes: ReturnRoutes | undefined = undefined;

  /** `returnSilence`: see `ReturnRoutes`. */
  constructor(
    private readonly context: Context,
    private readonly entries: RoutingEntries,
    private readonly neighbors: NeighborSet,
    private readonly returnSilence: number,
  ) {}

  /** A rumor was accepted. One that is only buffered shows nothing: an id far ahead costs nothing to claim, and would keep the true route out. */
  learn(rumor: Rumor, from: Peer): void {
    const entry = this.entries.find(rumor.origin);
    if (entry !== undefined) this.put(entry, rumor, from, 2 * rumor.id);
  }

  /**
   * A reference node's route rumor came, which leaves its id to a text: it is newer than what has the id before, older than that text.
   * Whoever has not got that far does not believe it, as with other rumors.
   */
  learnAnnounced(entry: RoutingEntry, rumor: Rumor, from: Peer): void {
    if (rumor.id <= entry.nextId) this.put(entry, rumor, from, 2 * rumor.id - 1);
  }

  /** A packet of `origin` came that is no rumor. */
  learnReturn(origin: string, from: Peer): void {
    if (origin === this.context.name || this.nextHopByRumor(origin) !== undefined) return;
    this.returnRoutes ??= new ReturnRoutes(this.neighbors, this.returnSilence);
    this.returnRoutes.learn(origin, from, this.context.now);
  }

  /** Undefined when there is no route: nothing of the destination has come yet, or the neighbor is one no longer. */
  nextHop(destination: string): Peer | undefined {
    return this.nextHopByRumor(destination) ?? this.returnRoutes?.nextHop(destination);
  }

  /** The destinations that a user means by these names: those that are called so, or else the only one of the same letters in another spelling. */
  destinationsCalled(names: readonly string[]): string[] {
    const known = () => this.list().map(({ destination }) => destination);
    return names.map((name) => (this.nextHop(name) === undefined ? (findSpelling(name, known()) ?? name) : name));
  }

  /** In order of first appearance, those by rumors first. */
  list(): readonly Route[] {
    const routes: Route[] = [];
    for (const { name, nextHop, freshness } of this.entries.origins)
      if (nextHop !== undefined && this.neighbors.has(nextHop))
        routes.push({ destination: name, nextHop, id: Math.ceil(freshness / 2) });
    for (const destination of this.returnRoutes?.destinations ?? []) {
      const nextHop = this.returnRoutes?.nextHop(destination);
      if (nextHop !== undefined && this.nextHopByRumor(destination) === undefined)
        routes.push({ destination, nextHop, id: 0 });
    }
    return routes;
  }

  private nextHopByRumor(destination: string): Peer | undefined {
    const nextHop = this.entries.find(destination)?.nextHop;
    return nextHop !== undefined && this.neighbors.has(nextHop) ? nextHop : undefined;
  }

  private put(entry: RoutingEntry, rumor: Rumor, from: Peer, freshness: number): void {
    if (freshness <= entry.freshness || entry.name === this.context.name) return;
    entry.nextHop = from;
    entry.freshness = freshness;
    if (this.context.outbox.wants('route')) this.context.outbox.emit({ kind: 'route', rumor, nextHop: from });
  }
}

interface ReturnRoute {
  nextHop: Peer;
  /** Ms at which this neighbor last delivered something of the destination. */
  heardAt: number;
}

/** The ways back to nodes that have published nothing: the neighbor that delivered their packets (docs/protocol.md, R10). */
class ReturnRoutes {
  private readonly routes = new Map<string, ReturnRoute>();

  /** `silence`: ms without a packet after which a route gives way to another neighbor. */
  constructor(
    private readonly neighbors: NeighborSet,
    private readonly silence: number,
  ) {}

  get destinations(): Iterable<string> {
    return this.routes.keys();
  }

  /** A packet of `origin` came. It does not divert a route that is in use: anybody can write a name into a packet. */
  learn(origin: string, from: Peer, now: number): void {
    const route = this.routes.get(origin);
    if (route === undefined) return this.add(origin, { nextHop: from, heardAt: now });
    const isInUse = now - route.heardAt <= this.silence && this.neighbors.has(route.nextHop);
    if (route.nextHop !== from && isInUse) return;
    route.nextHop = from;
    route.heardAt = now;
  }

  nextHop(destination: string): Peer | undefined {
    const nextHop = this.routes.get(destination)?.nextHop;
    return nextHop !== undefined && this.neighbors.has(nextHop) ? nextHop : undefined;
  }

  private add(origin: string, route: ReturnRoute): void {
    this.routes.set(origin, route);
    if (this.routes.size > LIMITS.returnRoutes) this.routes.delete(this.routes.keys().next().value as string);
  }
}

/** Issues a rumor without a text under the next own id. */
interface Issuer {
  issueRoute(): void;
}

/**
 * Route rumors: they have no text and only show other nodes the way here (docs/protocol.md, R2). One is issued at the start, the next a
 * period after a peer was first heard from, then one every period.
 */
export class RouteRumors implements Timer {
  deadline = 0;
  isArmed = false;
  next: Timer | undefined = undefined;
  private isAlone = true;

  /** `period`: ms, above 0. */
  constructor(
    private readonly context: Context,
    private readonly period: number,
    private readonly issuer: Issuer,
  ) {}

  onHeard(): void {
    if (!this.isAlone) return;
    this.isAlone = false;
    this.context.timers.arm(this, this.context.now + this.period);
  }

  fire(now: number): void {
    this.context.timers.arm(this, now + this.period);
    this.issuer.issueRoute();
  }
}
