// A test observer that sends private messages and searches through a simulated network and checks their outcomes.

import type { Node } from '../../../../src/core/node.js';
import { nodeNameOf } from '../../../../src/core/protocol/epoch.js';
import { PeersterError } from '../../../../src/core/protocol/errors.js';
import type { EventKind, NodeEvent } from '../../../../src/core/protocol/events.js';
import type { Search } from '../../../../src/core/search/searches.js';
import type { RoutingTable } from '../../../../src/core/unicast/routing-table.js';
import type { Datagram } from '../../../../src/testbed/engines/emulated/node-table.js';
import type { NetworkObserver } from '../../../../src/testbed/engines/network-observer.js';
import type { Simulator } from '../../../support/simulator.js';

const KINDS: ReadonlySet<EventKind> = new Set<EventKind>(['route', 'private', 'found', 'dropped']);

interface PrivateMessage {
  readonly to: number;
  /** The instances of the destination that have delivered the message. A restart without state creates an instance. */
  readonly recipients: Set<Node>;
  /** Whether a relay has removed the message's ID. Relays do so if the next hop may be a course node. */
  hasLostId: boolean;
}

interface TrackedSearch {
  search: Search | undefined;
  readonly from: number;
  /** Maximum number of requests that the search's budgets allow. */
  readonly maxRequests: number;
  /** For each provider, the instance of the searching node that last reported it. A reply can outlast a restart. */
  readonly reporters: Map<string, Node>;
  requests: number;
}

/** Maximum number of requests for an expanding search in the course mode, summed over its five rounds. */
const MAX_REQUESTS = 1 + 3 + 7 + 15 + 31;

/**
 * Sends private messages and searches, and checks the results. Routes must have no loops. Each message must be
 * delivered only to its destination, and at most once unless the destination loses its state. Searches must stay within
 * their budgets and find only existing files.
 */
export class UnicastChecker implements NetworkObserver {
  readonly failures: string[] = [];
  /**
   * Whether a routing loop counts as a failure. Nodes that lost their state can cause loops until newer rumors arrive.
   */
  forbidsLoops = true;
  /**
   * Whether a message may arrive twice if it has lost its ID. A node that lost its state treats its neighbors as course
   * nodes until they announce their capabilities again.
   */
  allowsLostIds = false;
  /** Number of packets dropped because the hop limit was reached or no route existed. */
  dropped = 0;
  private simulator: Simulator | undefined;
  private readonly messages = new Map<string, PrivateMessage>();
  /** Searches by keyword. Each search uses a unique keyword. */
  private readonly searches = new Map<string, TrackedSearch>();
  private readonly sharers = new Map<string, Set<number>>();

  /** @param hopLimit The `hopLimit` setting of the nodes. */
  constructor(readonly hopLimit: number) {}

  watch(simulator: Simulator): void {
    this.simulator = simulator;
  }

  wants(kind: EventKind): boolean {
    return KINDS.has(kind);
  }

  onEvent(_at: number, node: number, event: NodeEvent): void {
    if (event.kind === 'route' && this.forbidsLoops) this.checkRoute(node, nodeNameOf(event.rumor.origin));
    else if (event.kind === 'private') this.onPrivate(node, event.message.text, event.message.hopLimit);
    else if (event.kind === 'found') this.onFound(node, event.match.fileName, event.match.node);
    else if (event.kind === 'dropped' && (event.reason === 'hop-limit' || event.reason === 'no-route')) this.dropped++;
  }

  onDeparture(datagram: Datagram): void {
    if (datagram instanceof Uint8Array) return;
    const hopLimit = 'hopLimit' in datagram ? (datagram.hopLimit ?? 0) : 0;
    if (!(hopLimit >= 0 && hopLimit < this.hopLimit))
      this.failures.push(`a packet was sent with invalid hop limit ${hopLimit}`);
    const message = datagram.kind === 'private' && datagram.id === 0 ? this.messages.get(datagram.text) : undefined;
    if (message !== undefined) message.hasLostId = true;
    if (datagram.kind !== 'searchRequest' || datagram.hopLimit !== undefined) return;
    const tracked = this.searches.get(datagram.keywords[0] as string);
    if (tracked !== undefined) tracked.requests++;
  }

  /** Sends a private message. Returns false if the sender has no route to the destination. */
  send(from: number, to: number): boolean {
    const text = `letter ${this.messages.size} from ${from} to ${to}`;
    this.messages.set(text, { to, recipients: new Set(), hasLostId: false });
    try {
      this.current.act(from, ({ services }) => services.sendPrivate(text, this.nameOf(to)));
      return true;
    } catch (error) {
      if (!(error instanceof PeersterError) || error.code !== 'NO_ROUTE') throw error;
      return false;
    }
  }

  /** Shares a new file on the `providers` nodes and starts a search for the file. */
  search(from: number, budget: number, providers: readonly number[]): Search {
    const keyword = `treasure ${this.searches.size};`;
    const metahash = this.searches.size.toString(16).padStart(64, '0');
    this.sharers.set(keyword, new Set(providers));
    for (const provider of this.sharers.get(keyword) as Set<number>)
      this.current.act(provider, ({ files }) =>
        files.share({ name: `the ${keyword}`, metahash, chunkCount: 2, size: 9_000 }),
      );
    // Register the search first, because starting it sends the first requests.
    const tracked: TrackedSearch = {
      from,
      maxRequests: budget === 0 ? MAX_REQUESTS : budget - 1,
      reporters: new Map(),
      requests: 0,
      search: undefined,
    };
    this.searches.set(keyword, tracked);
    tracked.search = this.current.act(from, ({ services }) => services.searches.start([keyword], budget));
    return tracked.search;
  }

  /** Number of private messages that the checker has tried to send. */
  get sentCount(): number {
    return this.messages.size;
  }

  get arrivedCount(): number {
    return [...this.messages.values()].filter(({ recipients }) => recipients.size > 0).length;
  }

  /**
   * Returns the number of hops between two nodes according to the routing tables, or undefined if the route is
   * incomplete or loops.
   */
  hops(from: number, to: number): number | undefined {
    const seen = new Set<number>();
    let at = from;
    for (; at !== to; at = this.current.node(at).routes.nextHop(this.nameOf(to))?.port ?? -1) {
      if (at < 0 || seen.has(at)) return undefined;
      seen.add(at);
    }
    return seen.size;
  }

  /** Checks the request and match counts of all searches. Call this method at the end of the run. */
  checkSearches(): void {
    for (const [keyword, { search, requests, maxRequests }] of this.searches) {
      if (requests > maxRequests)
        this.failures.push(`${keyword} made ${requests} requests; its budget allows ${maxRequests}`);
      if ((search?.fullMatchCount ?? 0) > (this.sharers.get(keyword) as Set<number>).size)
        this.failures.push(`${keyword} has too many full matches`);
    }
  }

  private checkRoute(from: number, destination: string): void {
    const seen = new Set<number>();
    for (let at: number | undefined = from; at !== undefined && this.nameOf(at) !== destination;) {
      if (seen.has(at))
        return void this.failures.push(
          `at ${this.current.now} ms the route from ${from} to ${destination} loops at ${at}`,
        );
      seen.add(at);
      const routes: RoutingTable = this.current.node(at).routes;
      // From here on, a packet follows the discovered path instead of the routing tables (R16).
      if (routes.pathTo(destination) !== 0) return;
      at = routes.nextHop(destination)?.port;
    }
  }

  private onPrivate(node: number, text: string, hopLimit: number): void {
    const message = this.messages.get(text);
    if (message === undefined || message.to !== node)
      return void this.failures.push(`${text} was misdelivered to ${node}`);
    const recipient = this.current.node(node);
    const mayRepeat = this.allowsLostIds && message.hasLostId;
    if (message.recipients.has(recipient) && !mayRepeat) this.failures.push(`${text} arrived twice`);
    message.recipients.add(recipient);
    if (hopLimit < 0 || hopLimit >= this.hopLimit) this.failures.push(`${text} arrived with hop limit ${hopLimit}`);
  }

  private onFound(node: number, fileName: string, provider: string): void {
    const keyword = fileName.slice('the '.length);
    const tracked = this.searches.get(keyword);
    const has = [...(this.sharers.get(keyword) ?? [])].some((sharer) => this.nameOf(sharer) === provider);
    if (tracked === undefined || tracked.from !== node || !has || provider === this.nameOf(node))
      return void this.failures.push(`${node} found ${fileName} at ${provider}`);
    const reporter = this.current.node(node);
    if (tracked.reporters.get(provider) === reporter)
      this.failures.push(`${node} reported ${fileName} at ${provider} twice`);
    tracked.reporters.set(provider, reporter);
  }

  private nameOf(node: number): string {
    return this.current.node(node).name;
  }

  private get current(): Simulator {
    return this.simulator as Simulator;
  }
}
