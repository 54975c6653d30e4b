// The client of a network. It wraps the generated NetworkService client and caches the list of nodes, so that `nodes`,
// `size` and the nodes' names and addresses are available without a call.

import { MessageKind, type NodeMessage } from '../../../src/gen/peerster/v1/node.js';
import {
  type DeepPartial,
  type ExplainResponse,
  type Fault,
  type GetNetworkResponse,
  type GetReportResponse,
  type NetworkEventFilter,
  type NetworkNode,
  type NetworkServiceClient,
  NodeState,
  type RunResult as RunResultMessage,
  type WatchNetworkResponse,
} from '../../../src/gen/peerster/v1alpha/network.js';
import type { ServerConnection } from './connect.js';
import type { Credentials } from './credentials.js';
import { fromDuration, toDuration } from './durations.js';
import { invalidStateError } from './errors.js';
import { partition } from './faults.js';
import { formatObject, INSPECT } from './inspect.js';
import { connectLazily } from './lazy-connection.js';
import { type NodeIdentity, restartNodes } from './lifecycle.js';
import { type NetworkOptions, type StrategyNameOrPath, toCreateRequest } from './network-options.js';
import { Node } from './node.js';
import type { CallOptions, RestartOptions, WaitOptions } from './options.js';
import { RunResult } from './run-result.js';
import { type NodeOrName, type NodeSelector, nameOf, selectNodes } from './selection.js';
import { fromVersionVector, readAll, toVersionVector, type VersionVector } from './values.js';
import type { StartingWatch, WatchOptions } from './watch.js';

const DEFAULT_TIMEOUT_MS = 60_000;
const MAX_PAGE_SIZE = 10_000;

/** Any number of node selectors, optionally followed by an options object. */
type NodeArguments<Options = CallOptions> = NodeSelector[] | [...nodes: NodeSelector[], options: Options];

/** A cache entry. The `Node` is created on first use, because a network may have 100,000 nodes. */
interface NodeEntry extends NodeIdentity {
  node?: Node;
}

/**
 * A client for controlling a network whose nodes run in virtual time, on real sockets or as separate processes.
 *
 * Get a `Network` from {@link Network.create}, from `startNetwork` in `peerster/testing`, or from
 * `createEmbeddedNetwork` in `peerster`. Methods reject with `PeersterError`; methods that take nodes fail with
 * `UNKNOWN_NODE` for an unknown name. Times are in milliseconds of network time. In an emulated network, time advances
 * while a call waits.
 *
 * @example
 * ```ts
 * await using network = await Network.create('127.0.0.1:10100', { topology: 'ring', nodes: 5 });
 * await network.partition(['n1', 'n2'], ['n3']);
 * await network.node('n1').send('hello');
 * await network.heal();
 * await network.awaitConverged();
 * ```
 */
export class Network implements AsyncDisposable, Iterable<Node> {
  /** The generated NetworkService client, for RPCs and fields that this class does not wrap. */
  readonly rpc: NetworkServiceClient;
  private readonly entries = new Map<string, NodeEntry>();
  /** Names of the nodes in the order in which they were added. Undefined until the list has been fetched. */
  private names: Set<string> | undefined;

  /** @internal Use {@link Network.create} or {@link Network.connect}. */
  constructor(
    private readonly connection: ServerConnection,
    /** The network's name, which is unique on its server. */
    readonly name: string,
    /** Whether {@link Network.open} found an existing network instead of creating one. */
    readonly existed = false,
    /**
     * Notes from the server about any input that it ignored and any defaults that it applied when creating the network.
     */
    readonly notes: readonly string[] = [],
  ) {
    this.rpc = connection.networks;
  }

  /**
   * Returns a client for an existing network. The connection opens on the first call. Call {@link Network.refresh}
   * before you use `nodes` or `size`, or use {@link Network.open} instead.
   *
   * @param address - `host:port` of the network server.
   * @param name - Name of the network. Optional if the server has exactly one network.
   */
  static connect(address: string, name = '', credentials: Credentials = {}): Network {
    return new Network(connectLazily(address, credentials), name);
  }

  /**
   * Creates a network on a server (`peerster network serve`) and starts its nodes.
   *
   * @param server - `host:port` of the server, or a connection, which is closed if the call fails.
   * @param network - The network to create, for example `{ topology: 'ring', nodes: 5 }`, or a CreateNetworkRequest.
   *   The type check rejects a misspelled literal `strategy`. The server validates any other string.
   * @throws {PeersterError} `INVALID_REQUEST`, `INVALID_SETTING`, `NAME_IN_USE`, `UNSUPPORTED` or `PROGRAM_FAILED`.
   */
  static async create<Strategy extends string = StrategyNameOrPath>(
    server: string | ServerConnection,
    network: NetworkOptions<string extends Strategy ? Strategy : StrategyNameOrPath>,
    { tls, token, ...options }: CallOptions & Credentials = {},
  ): Promise<Network> {
    const connection = typeof server === 'string' ? connectLazily(server, { tls, token }) : server;
    try {
      const response = await connection.networks.createNetwork(toCreateRequest(network), options);
      const created = new Network(connection, response.network?.name ?? '', response.existed, response.notes);
      warnAbout(response.notes);
      await created.refresh(options);
      return created;
    } catch (error) {
      await connection.close();
      throw error;
    }
  }

  /**
   * Opens the network with the given name, creating it if it does not exist. `existed` reports which case applied.
   * The network exists until it is deleted or the server stops.
   *
   * @param network - The network to create. If the network exists, the fields that are set must match it.
   * @throws {PeersterError} `NAME_IN_USE` if the existing network does not match, or the errors of `create`.
   */
  static open(
    server: string | ServerConnection,
    name: string,
    network: NetworkOptions = {},
    options: CallOptions & Credentials = {},
  ): Promise<Network> {
    return Network.create(server, { ...network, name, openExisting: true }, options);
  }

  /** Address of the network server, as `host:port`. Empty for a network in this process. */
  get address(): string {
    return this.connection.address;
  }

  /**
   * All nodes, including killed and paused nodes, in the order in which they were added. The list reflects this
   * client's changes. Call {@link Network.refresh} to see changes made by other clients or by a timeline.
   *
   * @throws {PeersterError} `INVALID_STATE` after {@link Network.connect}, until `refresh` has been called.
   */
  get nodes(): readonly Node[] {
    return Array.from(this.requireNames(), (name) => this.node(name));
  }

  /** The number of {@link Network.nodes}. */
  get size(): number {
    return this.requireNames().size;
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
    return formatObject('Network', { name: this.name, size: this.names?.size, address: this.address });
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
    const target = { node: name, ...(this.name !== '' && { network: this.name }) };
    return (entry.node ??= Node.fromConnection({ ...this.connection, close: () => {} }, target, entry));
  }

  /** Fetches the nodes that are currently running, which excludes killed and paused nodes. */
  async runningNodes(options: CallOptions = {}): Promise<readonly Node[]> {
    const statuses = await this.nodeStatuses(options);
    return statuses.filter(({ state }) => state === NodeState.NODE_STATE_UP).map(({ name }) => this.node(name));
  }

  /** Fetches the state and addresses of every node, and updates {@link Network.nodes}. */
  async nodeStatuses(options: CallOptions = {}): Promise<readonly NetworkNode[]> {
    const request = { network: this.name, pageSize: MAX_PAGE_SIZE };
    const nodes = await readAll((page) => this.rpc.listNodes({ ...request, ...page }, options), 'nodes');
    this.names = new Set();
    this.cacheNodes(nodes);
    return nodes;
  }

  /** Updates {@link Network.nodes} and the nodes' gossip addresses from the server. */
  async refresh(options: CallOptions = {}): Promise<void> {
    await this.nodeStatuses(options);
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
  events(filter?: DeepPartial<NetworkEventFilter>, options: CallOptions = {}): AsyncIterable<WatchNetworkResponse> {
    return this.rpc.watchNetwork({ network: this.name, filter }, options);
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
    const request = { network: this.name, nodes: [{ name, neighbors: neighbors.map(nameOf) }] };
    const { nodes } = await this.rpc.addNodes(request, options);
    this.cacheNodes(nodes);
    return this.node(nodes[0]?.name ?? name);
  }

  /**
   * Removes nodes permanently. Their names cannot be reused.
   *
   * @returns The names of the removed nodes.
   */
  async remove(...nodes: NodeArguments): Promise<readonly string[]> {
    const { names } = await this.rpc.removeNodes(...this.toNodesCall(nodes));
    for (const name of names) this.names?.delete(name);
    return names;
  }

  /**
   * Stops nodes abruptly, as in a crash. Nodes that are already down are unaffected.
   *
   * @param nodes - Nodes, names, ranges or patterns, for example `kill('n1', 'n3..n5')`, then optional call options.
   * @returns The names of the selected nodes.
   */
  async kill(...nodes: NodeArguments): Promise<readonly string[]> {
    return (await this.rpc.crashNodes(...this.toNodesCall(nodes))).names;
  }

  /**
   * Restarts killed nodes. Like real processes, the nodes keep their persistent storage but lose their in-memory state,
   * unless `keepMemory` is set. Running nodes are unaffected, so `restart('*')` restarts exactly the nodes that are
   * down. To restart a running node, use `Node.restart`.
   *
   * @param nodes - Nodes or names, optionally followed by options, for example `restart('n3', { keepMemory: true })`.
   * @returns The names of the selected nodes.
   * @throws {PeersterError} `INVALID_STATE` if a named node is paused, or `UNSUPPORTED` if a node does not support
   *   `keepMemory`.
   */
  async restart(...nodes: NodeArguments<RestartOptions>): Promise<readonly string[]> {
    const restarted = await restartNodes(this.rpc, ...this.toNodesCall(nodes));
    this.cacheNodes(restarted);
    return restarted.map(({ name }) => name);
  }

  /**
   * Suspends nodes until {@link Network.resume} is called.
   *
   * @returns The names of the selected nodes.
   * @throws {PeersterError} `INVALID_STATE` if a named node is down.
   */
  async pause(...nodes: NodeArguments): Promise<readonly string[]> {
    return (await this.rpc.pauseNodes(...this.toNodesCall(nodes))).names;
  }

  /**
   * Resumes paused nodes.
   *
   * @returns The names of the selected nodes.
   * @throws {PeersterError} `INVALID_STATE` if a named node is down.
   */
  async resume(...nodes: NodeArguments): Promise<readonly string[]> {
    return (await this.rpc.resumeNodes(...this.toNodesCall(nodes))).names;
  }

  /** Links two nodes, so that each is a peer of the other. */
  async link(a: NodeOrName, b: NodeOrName, options: CallOptions = {}): Promise<void> {
    await this.rpc.addLinks({ network: this.name, links: [{ a: nameOf(a), b: nameOf(b) }] }, options);
  }

  /** Removes the link between two nodes, and removes each node from the other's peers. */
  async unlink(a: NodeOrName, b: NodeOrName, options: CallOptions = {}): Promise<void> {
    await this.rpc.removeLinks({ network: this.name, links: [{ a: nameOf(a), b: nameOf(b) }] }, options);
  }

  /**
   * Publishes the rumor `from NAME` at every running node.
   *
   * @returns The published texts, for {@link Network.checkDelivery}.
   */
  async sendFromAll(options: CallOptions = {}): Promise<readonly string[]> {
    const nodes = await this.runningNodes(options);
    for (const node of nodes) await node.send(`from ${node.name}`, options);
    return nodes.map(({ name }) => `from ${name}`);
  }

  /**
   * Checks that the rumors of every running node are exactly `texts`, in any order.
   *
   * @returns One line for each node with missing rumors and one for each node with unexpected or duplicate rumors.
   */
  async checkDelivery(texts: readonly string[], options: CallOptions = {}): Promise<readonly string[]> {
    const failures: string[] = [];
    for (const node of await this.runningNodes(options)) {
      const actual: string[] = [];
      for await (const { text, gap } of node.messages({ kind: MessageKind.MESSAGE_KIND_RUMOR }, options))
        if (gap === undefined) actual.push(text);
      const [missing, unexpected] = [subtract(texts, actual), subtract(actual, texts)];
      if (missing.length > 0) failures.push(`${node.name} is missing: ${missing.join(', ')}`);
      if (unexpected.length > 0) failures.push(`${node.name} has unexpected messages: ${unexpected.join(', ')}`);
    }
    return failures;
  }

  /**
   * Injects faults. A fault that cannot affect any packet causes a warning on the console.
   *
   * @param faults - Faults from the `faults` namespace, for example `[faults.loss(0.2)]`.
   * @returns The fault IDs, for {@link Network.heal}.
   * @throws {PeersterError} `INVALID_REQUEST`, or `NAME_IN_USE` if an active fault has the same ID.
   */
  async addFaults(faults: readonly DeepPartial<Fault>[], options: CallOptions = {}): Promise<readonly string[]> {
    const { ids, notes } = await this.rpc.addFaults({ network: this.name, faults: [...faults] }, options);
    warnAbout(notes);
    return ids;
  }

  /**
   * Partitions the network, so that no packets pass between groups. Nodes that are in no group form one additional
   * group.
   *
   * @param groups - One argument per group, then optional call options.
   * @returns The fault ID, for {@link Network.heal}.
   * @example
   * ```ts
   * await network.partition(['n1', 'n2'], ['n3']); // Three groups: n1 and n2, n3, and all other nodes.
   * ```
   */
  async partition(...groups: NodeArguments): Promise<string> {
    const [selectors, options] = splitArguments(groups);
    return (await this.addFaults([partition(...selectors)], options))[0] as string;
  }

  /**
   * Heals faults, including partitions.
   *
   * @param ids - One or more fault IDs. Default: all active faults.
   * @returns The IDs of the healed faults.
   * @throws {PeersterError} `UNKNOWN_FAULT`.
   */
  async heal(ids: string | readonly string[] = [], options: CallOptions = {}): Promise<readonly string[]> {
    return (await this.rpc.healFaults({ network: this.name, ids: [ids].flat() }, options)).ids;
  }

  /** Returns the active faults. */
  faults(options: CallOptions = {}): Promise<readonly Fault[]> {
    return readAll((page) => this.rpc.listFaults({ network: this.name, ...page }, options), 'faults');
  }

  /**
   * Advances network time by `ms` milliseconds. An emulated network simulates the interval; other engines wait.
   *
   * @returns The time since the network was created, in milliseconds.
   */
  async advance(ms: number, options: CallOptions = {}): Promise<number> {
    return fromDuration((await this.rpc.advance({ network: this.name, duration: toDuration(ms) }, options)).time);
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
   *   settled.
   */
  async awaitConverged({ timeout = DEFAULT_TIMEOUT_MS, ...options }: WaitOptions = {}): Promise<VersionVector> {
    const request = { network: this.name, timeout: toDuration(timeout) };
    return toVersionVector((await this.rpc.awaitConverged(request, options)).versionVector);
  }

  /**
   * Advances time until the selected nodes have every rumor that a version vector covers.
   *
   * @param vector - The last required ID of each origin, for example `{ n1: 3 }`.
   * @param nodes - The nodes that must receive the rumors. Default: all nodes.
   * @returns False if `timeout` (default: 60,000 ms) expired first.
   */
  async runUntilDelivered(
    vector: VersionVector,
    nodes: NodeSelector = '*',
    { timeout = DEFAULT_TIMEOUT_MS, ...options }: WaitOptions = {},
  ): Promise<boolean> {
    const value = { nodes: selectNodes(nodes), versionVector: fromVersionVector(vector) };
    const request = {
      network: this.name,
      condition: { $case: 'delivered', value },
      timeout: toDuration(timeout),
    } as const;
    return (await this.rpc.runUntil(request, options)).conditionMet;
  }

  /**
   * Explains why the network has not converged, both as text (`description`) and as structured data (`missing`).
   * The result also lists the private messages and downloads that have not arrived (`deliveries`).
   *
   * @param rumor - If set, explains only why this rumor has not reached this node.
   */
  explain(
    rumor?: { readonly origin: string; readonly id: number; readonly node: string },
    options: CallOptions = {},
  ): Promise<ExplainResponse> {
    return this.rpc.explain({ network: this.name, rumor }, options);
  }

  /**
   * Explains what happened to recent private messages. Each entry of `deliveries` has a message's path and outcome.
   *
   * @param privateMessage - Selects the messages by sender, destination and payload. Default: all private messages.
   */
  explainPrivate(
    privateMessage: { readonly origin?: string; readonly destination?: string; readonly text?: string } = {},
    options: CallOptions = {},
  ): Promise<ExplainResponse> {
    return this.rpc.explain({ network: this.name, privateMessage }, options);
  }

  /**
   * Explains why a node's downloads have stalled or failed. `deliveries` has one entry per download and source.
   *
   * @param download - The downloading node and, to select a single download, the file's metahash.
   */
  explainDownload(
    download: { readonly node: string; readonly metahash?: string },
    options: CallOptions = {},
  ): Promise<ExplainResponse> {
    return this.rpc.explain({ network: this.name, download }, options);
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
    const { result } = await this.rpc.getReport({ network: this.name, failures: [...failures] }, options);
    return new RunResult(result as RunResultMessage);
  }

  private requireNames(): ReadonlySet<string> {
    if (this.names !== undefined) return this.names;
    throw invalidStateError(`the network's nodes are not known yet; call "await network.refresh()" first`);
  }

  private entryOf(name: string): NodeEntry {
    const entry = this.entries.get(name) ?? { name };
    this.entries.set(name, entry);
    return entry;
  }

  private cacheNodes(nodes: readonly NetworkNode[]): void {
    for (const { name, gossipAddress } of nodes) {
      this.names?.add(name);
      if (gossipAddress !== '') this.entryOf(name).gossipAddress = gossipAddress;
    }
  }

  /** Returns the request and the options for an RPC that acts on a selection of nodes. */
  private toNodesCall<Options extends CallOptions>(args: NodeArguments<Options>) {
    const [selectors, options] = splitArguments(args);
    return [{ network: this.name, nodes: selectNodes(...selectors) }, options] as const;
  }
}

/** Separates node selectors from a trailing options object. */
function splitArguments<Options extends CallOptions>(args: NodeArguments<Options>): [NodeSelector[], Options] {
  const last = args.at(-1);
  const hasOptions = typeof last === 'object' && !Array.isArray(last) && !('name' in last);
  return [(hasOptions ? args.slice(0, -1) : args) as NodeSelector[], (hasOptions ? last : {}) as Options];
}

/** Returns the multiset difference `texts - others`, sorted. */
function subtract(texts: readonly string[], others: readonly string[]): readonly string[] {
  const left = texts.toSorted();
  for (const other of others) if (left.includes(other)) left.splice(left.indexOf(other), 1);
  return left;
}

/** Shows the server's notes, which report input that has no effect. */
function warnAbout(notes: readonly string[]): void {
  for (const note of notes) console.warn(`peerster: ${note}`);
}
