// The client of a network. It wraps the generated NetworkService client and caches the list of nodes, so that `nodes`
// and the nodes' names and addresses are available without a call.

import { Status } from 'nice-grpc-common';
import type { NodeMessage } from '../../../src/gen/peerster/v1/node.js';
import {
  type CreateNetworkRequest,
  type DeepPartial,
  type ExplainResponse,
  type Fault,
  type GetNetworkResponse,
  type GetReportResponse,
  type NetworkEventFilter,
  type NetworkNode,
  type NetworkServiceClient,
  type Network as NetworkSummary,
  type RunResult as RunResultMessage,
  type WatchNetworkResponse,
} from '../../../src/gen/peerster/v1alpha/network.js';
import type { ServerConnection } from './connect.js';
import type { Credentials } from './credentials.js';
import { fromDuration } from './durations.js';
import { invalidRequestError, invalidStateError, PeersterError } from './errors.js';
import { type PartitionOptions, partition } from './faults.js';
import { handlerContext } from './handler-calls.js';
import { formatObject, INSPECT } from './inspect.js';
import { connectLazily } from './lazy-connection.js';
import { type NodeIdentity, restartNodes } from './lifecycle.js';
import { type NetworkOptions, toCreateRequest } from './network-options.js';
import { Node } from './node.js';
import { warnAbout } from './notes.js';
import {
  type CallOptions,
  MAX_RUMOR_ID,
  type RestartOptions,
  rejectUnknownOptions,
  requireArray,
  requireInteger,
  requireName,
  requireNumber,
  toFiniteDuration,
  toTimeout,
  type WaitOptions,
} from './options.js';
import { RunResult } from './run-result.js';
import {
  type NodeArguments,
  type NodeOrName,
  type NodeSelector,
  nameOf,
  requireNodes,
  splitArguments,
} from './selection.js';
import type { StartingWatch } from './subscription.js';
import { readAll, toVersionVector, type VersionVector } from './values.js';
import type { WatchOptions } from './watch.js';

const DEFAULT_TIMEOUT_MS = 60_000;
const MAX_PAGE_SIZE = 10_000;

/** Selects what {@link Network.explain} investigates. Set at most one field. */
export interface ExplainQuery {
  /** A rumor, and the node that it has not reached. */
  readonly rumor?: { readonly origin: string; readonly id: number; readonly node: string };
  /** Recent private messages, selected by sender, destination and payload. `{}` selects all of them. */
  readonly privateMessage?: { readonly origin?: string; readonly destination?: string; readonly text?: string };
  /** The downloads of a node, or only its download of the file with the given metahash. */
  readonly download?: { readonly node: string; readonly metahash?: string };
}

/** A kind of fault that {@link Network.injectRandomFaults} can draw. */
export type FaultKindName = 'partition' | 'crash' | 'pause' | 'loss' | 'duplication' | 'delay';

/** Options for {@link Network.injectRandomFaults}. */
export interface RandomFaultOptions extends CallOptions {
  /** Allowed kinds of faults. Default: all kinds. */
  readonly kinds?: FaultKindName | readonly FaultKindName[];
  /**
   * The nodes that can crash or pause, and whose links are disturbed. Other nodes can be on either side of a partition.
   * Default: all nodes.
   */
  readonly nodes?: NodeSelector;
}

/** Options for {@link Network.move}. */
export interface MoveOptions extends CallOptions {
  /** Distance per second at which the node travels in a straight line. Default: 0, which places the node at once. */
  readonly speed?: number | undefined;
}

/** A cache entry. The `Node` is created on first use, because a network may have 100,000 nodes. */
interface NodeEntry extends NodeIdentity {
  node?: Node;
}

/**
 * A client for controlling a network whose nodes run in virtual time, on real sockets or as separate processes.
 *
 * Get a `Network` from {@link Network.open}, from `startNetwork` in `peerster/testing`, or from
 * `createEmbeddedNetwork` in `peerster`. Methods reject with `PeersterError`; methods that take nodes fail with
 * `UNKNOWN_NODE` for an unknown name. Times are in milliseconds of network time. In an emulated network, time advances
 * while a call waits.
 *
 * @example
 * ```ts
 * await using network = await Network.open('127.0.0.1:10100', 'demo', { topology: 'ring', nodes: 5 });
 * await network.partition(['n1', 'n2'], ['n3']);
 * await network.node('n1').send('hello');
 * await network.heal();
 * await network.awaitConverged();
 * ```
 */
export class Network implements AsyncDisposable, Iterable<Node> {
  /** The generated NetworkService client, for RPCs and fields that this class does not wrap. */
  readonly rpc: NetworkServiceClient;
  /** @internal The open event loops of this client that have applications in virtual time. */
  readonly loopsWithApplications = new Set<object>();
  private readonly entries = new Map<string, NodeEntry>();
  /** Names of the nodes in the order in which they were added. */
  private readonly names = new Set<string>();

  private constructor(
    private readonly connection: ServerConnection,
    /** The network's name, which is unique on its server. */
    readonly name: string,
    /** The seed of all random choices. The same seed reproduces an emulated run. */
    readonly seed: number,
  ) {
    this.rpc = connection.networks;
  }

  /**
   * Opens a network on a running server (`peerster network serve`). With creation options, the call creates the network
   * if it does not exist. The network exists until it is deleted or the server stops.
   *
   * @param address - `host:port` of the server.
   * @param name - Name of the network. Default: the server's only network, or a generated name with creation options.
   * @param options - Credentials and creation options, for example `{ topology: 'ring', nodes: 5 }`.
   * @throws {PeersterError} `UNKNOWN_NETWORK` if the network is missing and there are no creation options, or
   *   `NAME_IN_USE` if it was created with different options. Creation fails with `INVALID_REQUEST`, `INVALID_SETTING`,
   *   `UNSUPPORTED` or `PROGRAM_FAILED`.
   */
  static async open(
    address: string,
    name = '',
    { tls, token, signal, ...creation }: NetworkOptions & Credentials & CallOptions = {},
  ): Promise<Network> {
    const connection = connectLazily(address, { tls, token });
    const options = signal === undefined ? {} : { signal };
    const find = () => connection.networks.getNetwork({ network: name }, options);
    if (Object.values(creation).every((value) => value === undefined)) return Network.load(connection, find(), options);
    const request = { ...toCreateRequest(creation), name, openExisting: name !== '' };
    // An existing network need not have the default topology. If the lookup fails, the creation reports the error.
    const hasShape = (creation.topology ?? creation.nodes ?? creation.file) !== undefined;
    if (name !== '' && !hasShape && (await find().catch(() => false))) request.shape = undefined;
    return Network.create(connection, request, options);
  }

  /** @internal Creates a network. The result owns the connection, which is also closed if the call fails. */
  static create(
    connection: ServerConnection,
    request: DeepPartial<CreateNetworkRequest>,
    options: CallOptions = {},
  ): Promise<Network> {
    return Network.load(connection, connection.networks.createNetwork(request, options), options);
  }

  private static async load(
    connection: ServerConnection,
    response: Promise<{ network?: NetworkSummary | undefined; notes?: readonly string[] }>,
    options: CallOptions,
  ): Promise<Network> {
    try {
      const { network: summary, notes = [] } = await response;
      warnAbout(notes);
      const { name, seed } = summary as NetworkSummary;
      const network = new Network(connection, name, Number(seed));
      await network.nodeStatuses(options);
      return network;
    } catch (error) {
      await connection.close();
      throw error;
    }
  }

  /** Address of the network server, as `host:port`. Empty for a network in this process. */
  get address(): string {
    return this.connection.address;
  }

  /**
   * URL of this network in the server's live web UI. It works for as long as the network exists, and is empty for a
   * network in this process.
   *
   * The URL contains the client's token, if there is one, so treat it as a secret. With TLS and no token, the browser
   * needs a client certificate (docs/guides/secure-api.md).
   */
  get webUrl(): string {
    if (this.address === '') return '';
    const { tls, token } = this.connection.credentials?.() ?? {};
    const login = token ? `?token=${encodeURIComponent(token)}` : '';
    return `${tls ? 'https' : 'http'}://${this.address}/${login}#/${encodeURIComponent(this.name)}`;
  }

  /**
   * All nodes, including killed and paused nodes, in the order in which they were added. The list reflects this
   * client's changes. Call {@link Network.nodeStatuses} to see changes made by other clients or by a timeline.
   */
  get nodes(): readonly Node[] {
    return Array.from(this.names, (name) => this.node(name));
  }

  /** @internal Whether a watch has been read in the background, or a node has been passed to another process. */
  get usesRealTime(): boolean {
    return this.connection.realTime?.isUsed === true;
  }

  /** Iterates over {@link Network.nodes}. */
  [Symbol.iterator](): Iterator<Node> {
    return this.nodes[Symbol.iterator]();
  }

  /**
   * Closes the connection. Also stops the network if it came from `startNetwork` or `createEmbeddedNetwork`. Any other
   * network keeps running until {@link Network.delete} is called.
   */
  async close(): Promise<void> {
    await this.connection.close();
  }

  /** Calls {@link Network.close} at the end of an `await using` block. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** Returns the network's name, size and server address. */
  toString(): string {
    return formatObject('Network', { name: this.name, size: this.names.size, address: this.address });
  }

  [INSPECT](): string {
    return this.toString();
  }

  /** Stops all nodes and deletes the network from its server. */
  async delete(options: CallOptions = {}): Promise<void> {
    await this.rpc.deleteNetwork({ network: this.name }, options);
  }

  /** Returns the node with the given name. If there is no such node, calls on the result fail with `UNKNOWN_NODE`. */
  node(name: string): Node {
    const entry = this.entryOf(name);
    const target = { node: name, network: this.name };
    return (entry.node ??= Node.fromConnection({ ...this.connection, close: () => {} }, target, entry));
  }

  /** Fetches the state and addresses of every node, and updates {@link Network.nodes}. */
  async nodeStatuses(options: CallOptions = {}): Promise<readonly NetworkNode[]> {
    const request = { network: this.name, pageSize: MAX_PAGE_SIZE };
    const nodes = await readAll((page) => this.rpc.listNodes({ ...request, ...page }, options), 'nodes');
    this.names.clear();
    this.cacheNodes(nodes);
    return nodes;
  }

  /**
   * Watches all nodes in one stream. Each message is yielded once for each node that accepts it, with `message.node`
   * set. Pass a message's `resumeToken` to a new watch to continue the combined stream after it. See `Node.watch`.
   */
  watch(options: WatchOptions = {}): StartingWatch<NodeMessage> {
    return this.node('*').watch(options);
  }

  /**
   * Streams the events of all nodes, links and faults.
   *
   * @param filter - Selects the events. See NetworkEventFilter in docs/reference/api.md.
   */
  async *events(
    filter?: DeepPartial<NetworkEventFilter>,
    options: CallOptions = {},
  ): AsyncIterable<WatchNetworkResponse> {
    for await (const response of this.rpc.watchNetwork({ network: this.name, filter }, options))
      if (response.event !== undefined && response.event.$case !== 'heartbeat') yield response;
  }

  /** Fetches the network's summary, settings and active faults, and its first 1,000 nodes and 10,000 links. */
  info(options: CallOptions = {}): Promise<GetNetworkResponse> {
    return this.rpc.getNetwork({ network: this.name }, options);
  }

  /**
   * Adds a node and links it to its neighbors.
   *
   * @param name - Name of the new node. Default: a name chosen by the server, such as `n6`.
   * @throws {PeersterError} `NAME_IN_USE` if a current or removed node has the name, or `INVALID_NAME`.
   */
  async addNode(name = '', neighbors: readonly NodeOrName[] = [], options: CallOptions = {}): Promise<Node> {
    const request = {
      network: this.name,
      nodes: [{ name: requireName(name), neighbors: requireArray('neighbors', neighbors).map(nameOf) }],
    };
    const { nodes } = await this.rpc.addNodes(request, options);
    this.cacheNodes(nodes);
    return this.node(nodes[0]?.name ?? name);
  }

  /**
   * Removes nodes permanently. Their names cannot be reused.
   *
   * @returns The names of the removed nodes.
   * @throws {PeersterError} `HANDOVER_FAILED` if a member of a cluster could not hand over its messages, as in
   *   {@link Node.shutdown}, or `TIMED_OUT` if its process hung. The nodes are removed nevertheless.
   */
  async remove(...nodes: NodeArguments<CallOptions>): Promise<readonly string[]> {
    const { names } = await this.rpc.removeNodes(...this.toNodesCall(nodes)).catch(async (error: unknown) => {
      // The server attaches the node's name only if it has removed the nodes.
      if (error instanceof PeersterError && 'removedNode' in error.metadata) await this.nodeStatuses();
      throw error;
    });
    for (const name of names) this.names.delete(name);
    return names;
  }

  /**
   * Stops nodes abruptly, as in a crash.
   *
   * @param nodes - Nodes, names, ranges or patterns, for example `kill('n1', 'n3..n5')`, then optional call options.
   * @returns The names of the affected nodes.
   * @throws {PeersterError} `INVALID_STATE` if a named node is already down, or if all selected nodes are down.
   */
  async kill(...nodes: NodeArguments<CallOptions>): Promise<readonly string[]> {
    return (await this.rpc.crashNodes(...this.toNodesCall(nodes))).names;
  }

  /**
   * Restarts nodes, killing them first if they are running. Like real processes, the nodes keep their persistent storage
   * but lose their in-memory state, unless `keepMemory` is set.
   *
   * @param nodes - Nodes or names, optionally followed by options, for example `restart('n3', { keepMemory: true })`.
   * @returns The names of the affected nodes.
   * @throws {PeersterError} `UNSUPPORTED` if a node does not support `keepMemory`.
   */
  async restart(...nodes: NodeArguments<RestartOptions>): Promise<readonly string[]> {
    const restarted = await restartNodes(this.rpc, ...this.toNodesCall(nodes));
    this.cacheNodes(restarted);
    for (const listener of this.connection.restartListeners ?? []) listener();
    return restarted.map(({ name }) => name);
  }

  /**
   * Suspends nodes until {@link Network.resume} is called.
   *
   * @returns The names of the affected nodes.
   * @throws {PeersterError} `INVALID_STATE` if a named node is not running, or if no selected node is running.
   */
  async pause(...nodes: NodeArguments<CallOptions>): Promise<readonly string[]> {
    return (await this.rpc.pauseNodes(...this.toNodesCall(nodes))).names;
  }

  /**
   * Resumes paused nodes.
   *
   * @returns The names of the affected nodes.
   * @throws {PeersterError} `INVALID_STATE` if a named node is not paused. `resume('*')` always succeeds.
   */
  async resume(...nodes: NodeArguments<CallOptions>): Promise<readonly string[]> {
    return (await this.rpc.resumeNodes(...this.toNodesCall(nodes))).names;
  }

  /** Links two nodes, so that each is a peer of the other. */
  async link(a: NodeOrName, b: NodeOrName, options: CallOptions = {}): Promise<void> {
    await this.rpc.addLinks({ network: this.name, links: [{ a: nameOf(a), b: nameOf(b) }] }, options);
  }

  /**
   * Removes the link between two nodes, and removes each node from the other's peers.
   *
   * @throws {PeersterError} `INVALID_STATE` if the nodes are not linked.
   */
  async unlink(a: NodeOrName, b: NodeOrName, options: CallOptions = {}): Promise<void> {
    await this.rpc.removeLinks({ network: this.name, links: [{ a: nameOf(a), b: nameOf(b) }] }, options);
  }

  /**
   * Places a node, or starts to move it. Placed nodes are linked while they are within the network's `radioRange`. The
   * call does not wait for the arrival, and replaces the node's earlier journey. The node can be down or paused.
   *
   * @returns The travel time, in milliseconds of network time.
   * @throws {PeersterError} `INVALID_STATE` if the network has no radio range, or if a node without a position has a
   *   speed.
   * @example
   * ```ts
   * await network.move('n1', 0, 0);
   * await network.advance(await network.move('n1', 300, 400, { speed: 50 })); // Takes 10 s.
   * ```
   */
  async move(node: NodeOrName, x: number, y: number, options: MoveOptions = {}): Promise<number> {
    rejectUnknownOptions(options, ['speed', 'signal']);
    const { speed = 0, ...callOptions } = options;
    for (const [name, value] of Object.entries({ x, y, speed })) requireNumber(name, value);
    const { duration } = await this.rpc.moveNode({ network: this.name, node: nameOf(node), x, y, speed }, callOptions);
    return fromDuration(duration);
  }

  /**
   * Injects faults. A fault that cannot affect any packet causes a warning on the console.
   *
   * @param args - Faults such as `faults.loss(0.2)`, or arrays of faults, optionally followed by options.
   * @returns The fault IDs, for {@link Network.heal}.
   * @throws {PeersterError} `INVALID_REQUEST`, or `NAME_IN_USE` if an active fault has the same ID.
   */
  async addFaults(...args: FaultArguments): Promise<readonly string[]> {
    const [faults, options] = splitFaultArguments(args);
    if (faults.length === 0)
      throw invalidRequestError('the list of faults is empty; pass a fault such as faults.loss(0.2)');
    const { ids, notes } = await this.rpc.addFaults({ network: this.name, faults }, options);
    warnAbout(notes);
    return ids;
  }

  /**
   * Partitions the network, so that no packets pass between groups. Nodes that are in no group form one additional
   * group.
   *
   * @param groups - One argument per group, optionally followed by options such as `{ oneWay: true }`.
   * @returns The fault ID, for {@link Network.heal}.
   * @example
   * ```ts
   * await network.partition(['n1', 'n2'], ['n3']); // Three groups: n1 and n2, n3, and all other nodes.
   * ```
   */
  async partition(...groups: NodeArguments<PartitionOptions & CallOptions>): Promise<string> {
    const [selectors, { signal, ...options }] = splitArguments(groups);
    return (await this.addFaults(partition(...selectors, options), signal ? { signal } : {}))[0] as string;
  }

  /**
   * Schedules random faults for the next `ms` milliseconds of network time, and returns immediately.
   *
   * The seed determines the faults. Each call uses a random subset of the kinds. The faults can overlap, and each
   * lasts from a millisecond to 8 seconds or half of the duration, whichever is longer.
   * A crashed node restarts as with {@link Network.restart}. At the end, these faults
   * are healed and their nodes run again. Your own faults remain, and nodes that you kill or pause stay that way.
   *
   * In virtual time with an open event loop, a third of the seeds aim at races instead, if delays and crashes are
   * allowed. These seeds delay every packet, and often restart a node just after its application has sent a reply.
   *
   * Without storage, these faults can interleave the messages that a node publishes before and after a crash. If their
   * order matters, create the network with `storage: true`, or put a version in the payload.
   *
   * @throws {PeersterError} `INVALID_REQUEST` if a kind is unknown, a list is empty or the duration is not positive.
   * @example
   * ```ts
   * await network.injectRandomFaults(10_000, { kinds: ['partition', 'crash'], nodes: 'n1..n3' });
   * await network.advance(10_000);
   * ```
   */
  async injectRandomFaults(ms: number, options: RandomFaultOptions = {}): Promise<void> {
    rejectUnknownOptions(options, ['kinds', 'nodes', 'signal']);
    const { kinds, nodes, ...callOptions } = options;
    if (kinds?.length === 0)
      throw invalidRequestError("the list of kinds is empty; pass a kind such as 'partition', or omit it to allow all");
    const randomFaults = {
      duration: toFiniteDuration('duration', ms),
      kinds: [kinds ?? []].flat(),
      nodes: nodes === undefined ? undefined : requireNodes(nodes),
    };
    await this.rpc.runTimeline({ network: this.name, randomFaults }, callOptions);
  }

  /**
   * Heals faults, including partitions.
   *
   * @param ids - One or more fault IDs. Default: all active faults.
   * @returns The IDs of the healed faults.
   * @throws {PeersterError} `UNKNOWN_FAULT`.
   */
  async heal(ids?: string | readonly string[], options: CallOptions = {}): Promise<readonly string[]> {
    if (ids?.length === 0)
      throw invalidRequestError('no fault ID was given; to heal all faults, call heal() without arguments');
    return (await this.rpc.healFaults({ network: this.name, ids: [ids ?? []].flat() }, options)).ids;
  }

  /**
   * Advances network time by `ms` milliseconds. An emulated network simulates the interval; other engines wait.
   *
   * @returns The time since the network was created, in milliseconds.
   * @throws {PeersterError} `INVALID_STATE` if an `EventLoop` has applications in virtual time, which this call would
   *   skip. Use `EventLoop.runFor` instead. The loop's handlers can still call this method.
   */
  async advance(ms: number, options: CallOptions = {}): Promise<number> {
    const duration = toFiniteDuration('duration', ms);
    this.checkWait('advance');
    return fromDuration((await this.rpc.advance({ network: this.name, duration }, options)).time);
  }

  /**
   * Sets the speed of virtual time.
   *
   * @param speed - Multiple of real time. At 0, time advances as fast as possible, but only while a call waits.
   * @throws {PeersterError} `UNSUPPORTED` if the network is not emulated.
   */
  async setSpeed(speed: number, options: CallOptions = {}): Promise<void> {
    await this.rpc.setSpeed({ network: this.name, speed }, options);
  }

  /**
   * Waits until the network has settled. Every running or paused node then has every rumor that any of those nodes has,
   * watches can deliver those rumors, and no private message is in flight. With membership, member states and tags are
   * up to date, and the nodes have found their neighbors. To wait for a condition of your application, use an event loop.
   *
   * @returns The common version vector.
   * @throws {PeersterError} `TIMED_OUT` after `timeout` (default: 60,000 ms). The message describes what has not
   *   settled. `PROGRAM_FAILED` while a node is down because its program exited by itself.
   *   `INVALID_STATE` if nodes of a network in the course mode have different messages under one ID, or if
   *   the call would skip the applications of an event loop, as described for {@link Network.advance}.
   */
  async awaitConverged({ timeout = DEFAULT_TIMEOUT_MS, ...options }: WaitOptions = {}): Promise<VersionVector> {
    this.checkWait('awaitConverged');
    const request = { network: this.name, timeout: toTimeout(timeout) };
    return toVersionVector((await this.rpc.awaitConverged(request, options)).versionVector, true);
  }

  /**
   * Runs the network until matching events have occurred. Only events after the start of the call count.
   *
   * @param filter - Selects the events, as in {@link Network.events}.
   * @param options - `count` is the number of events to wait for. Default: 1.
   * @throws {PeersterError} `TIMED_OUT` after `timeout` (default: 60,000 ms). `INVALID_STATE` if the call would skip
   *   the applications of an event loop, as described for {@link Network.advance}.
   */
  async runUntil(
    filter: DeepPartial<NetworkEventFilter>,
    { count = 1, timeout = DEFAULT_TIMEOUT_MS, ...options }: WaitOptions & { readonly count?: number } = {},
  ): Promise<void> {
    if (typeof filter !== 'object')
      throw invalidRequestError('runUntil requires an event filter; to wait for a function, use EventLoop.runUntil');
    if (requireInteger('count', count) < 1) throw invalidRequestError(`invalid count ${count}: must be at least 1`);
    this.checkWait('runUntil');
    const condition = { $case: 'event', value: { filter, count } } as const;
    const request = { network: this.name, condition, timeout: toTimeout(timeout) };
    if ((await this.rpc.runUntil(request, options)).conditionMet) return;
    const events = count === 1 ? 'no matching event' : `fewer than ${count} matching events`;
    throw new PeersterError(Status.DEADLINE_EXCEEDED, 'TIMED_OUT', `${events} occurred within ${timeout} ms`);
  }

  /**
   * Explains why the network has not converged, both as text (`description`) and as structured data (`missing`).
   * The result also lists the private messages and downloads that have not arrived (`deliveries`).
   *
   * @param query - Restricts the explanation to a rumor, to private messages or to downloads.
   */
  async explain(query: ExplainQuery = {}, options: CallOptions = {}): Promise<ExplainResponse> {
    rejectUnknownOptions(query, ['rumor', 'privateMessage', 'download']);
    if (query.rumor !== undefined && !query.rumor.node)
      throw invalidRequestError('explaining a rumor requires the node that is missing it; set rumor.node');
    requireInteger('rumor.id', query.rumor?.id ?? 0, MAX_RUMOR_ID);
    return this.rpc.explain({ network: this.name, ...query }, options);
  }

  /**
   * Returns the most recent lines that a node printed, or would have printed if it were a process.
   *
   * @param limit - Maximum number of lines. Default: all retained lines.
   * @param options - If `notable` is set, only lines about rumors, messages, files and errors are returned.
   * @throws {PeersterError} `INVALID_STATE` if the network was created without `maxOutputLines` and its nodes are not
   *   processes.
   */
  async output(
    node: NodeOrName,
    limit = 0,
    { notable = false, ...options }: CallOptions & { notable?: boolean } = {},
  ): Promise<readonly string[]> {
    requireInteger('limit', limit);
    return (await this.rpc.listOutputLines({ network: this.name, node: nameOf(node), limit, notable }, options)).lines;
  }

  /** Returns the network's statistics since its creation. */
  report(options: CallOptions = {}): Promise<GetReportResponse> {
    return this.rpc.getReport({ network: this.name }, options);
  }

  /**
   * Returns the outcome of the run so far (docs/concepts/outcomes.md) and the nodes' protocol violations.
   *
   * @param options - `failures` lists additional failures that the caller found, one line each.
   */
  async result({
    failures = [],
    ...options
  }: CallOptions & { readonly failures?: readonly string[] } = {}): Promise<RunResult> {
    const { result } = await this.rpc.getReport(
      { network: this.name, failures: requireArray('failures', failures) },
      options,
    );
    return new RunResult(result as RunResultMessage);
  }

  /** Throws if the named method would skip the applications of a loop. Handlers may always wait. */
  private checkWait(method: string): void {
    if (this.loopsWithApplications.size > 0 && handlerContext.getStore() === undefined)
      throw invalidStateError(
        `network.${method} would skip the applications, which run only while their event loop runs: ` +
          'use loop.runFor(ms) or loop.runUntil(condition), or close the loop first',
      );
  }

  private entryOf(name: string): NodeEntry {
    const entry = this.entries.get(name) ?? { name };
    this.entries.set(name, entry);
    return entry;
  }

  private cacheNodes(nodes: readonly NetworkNode[]): void {
    for (const { name, gossipAddress } of nodes) {
      this.names.add(name);
      if (gossipAddress !== '') this.entryOf(name).gossipAddress = gossipAddress;
    }
  }

  /** Returns the request and the options for an RPC that acts on a selection of nodes. */
  private toNodesCall<Options extends CallOptions>(args: NodeArguments<Options>) {
    const [selectors, options] = splitArguments(args);
    return [{ network: this.name, nodes: requireNodes(...selectors) }, options] as const;
  }
}

/** Any number of faults or arrays of faults, optionally followed by an options object. */
export type FaultArguments =
  | (DeepPartial<Fault> | readonly DeepPartial<Fault>[])[]
  | [...faults: (DeepPartial<Fault> | readonly DeepPartial<Fault>[])[], options: CallOptions];

/** Separates faults from a trailing options object. */
function splitFaultArguments(args: FaultArguments): [DeepPartial<Fault>[], CallOptions] {
  const last = args.at(-1) ?? {};
  const hasOptions = !Array.isArray(last) && Object.keys(last).every((key) => key === 'signal');
  return [
    (hasOptions ? args.slice(0, -1) : args).flat() as DeepPartial<Fault>[],
    (hasOptions ? last : {}) as CallOptions,
  ];
}
