import { MessageKind, type NodeMessage } from '../../../src/gen/peerster/v1/node.js';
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
  NodeMemory,
  NodeState,
  type RunResult,
  type WatchNetworkResponse,
} from '../../../src/gen/peerster/v1alpha/network.js';
import type { ServerConnection } from './connect.js';
import type { Credentials } from './credentials.js';
import { fromDuration, toDuration } from './durations.js';
import { named, partition } from './faults.js';
import { connectLate } from './late-connection.js';
import { Node, type Until } from './node.js';
import { fromVector, pagesOf, readAll, toVector, type Vector } from './values.js';
import type { WatchOptions } from './watch.js';

/** How long something may take in the network's time, ms. */
export interface Within extends Until {
  readonly timeout?: number;
}

const A_MINUTE = 60_000;

/**
 * A network of nodes: in virtual time, on real sockets, or as processes. Its methods fail with CallError. Times are ms of the network's
 * own time; virtual time passes while a call waits. Nodes are selected by name, as `faults.named` tells.
 */
export class Network implements AsyncDisposable {
  /** The generated client, for whatever has no method here. */
  readonly rpc: NetworkServiceClient;

  /** `name`: its own on its server. */
  constructor(
    private readonly connection: ServerConnection,
    readonly name: string,
    /** Whether `open` has found it. An emulated network ends with its server, and is a new one then. */
    readonly existed = false,
    /** What its server left out or took for granted when the network was made here: a line each. */
    readonly notes: readonly string[] = [],
  ) {
    this.rpc = connection.networks;
  }

  /**
   * A network of the server at an address. The name may be left out while there is exactly one. Nothing is sent before the first call. Credentials
   * that are not given are as $PEERSTER_TLS and $PEERSTER_TOKEN_FILE say.
   */
  static connect(address: string, name = '', credentials: Credentials = {}): Network {
    return new Network(connectLate(address, credentials), name);
  }

  /** Makes a network on the server at an address, or at the other end of a connection, which is closed if there can be no such network. */
  static async create(
    server: string | ServerConnection,
    request: DeepPartial<CreateNetworkRequest>,
    { tls, token, ...until }: Until & Credentials = {},
  ): Promise<Network> {
    const connection = typeof server === 'string' ? connectLate(server, { tls, token }) : server;
    try {
      const { network, existed, notes } = await connection.networks.createNetwork(request, until);
      return new Network(connection, network?.name ?? '', existed, notes);
    } catch (error) {
      await connection.close();
      throw error;
    }
  }

  /**
   * The network of this name on a server: made, or found again as it stands; `existed` says which. What is given must be as it was when it was made; what is
   * left out may be anything. Networks of `peerster network serve --data DIR` with real sockets come back with their server.
   */
  static open(
    server: string | ServerConnection,
    name: string,
    request: DeepPartial<CreateNetworkRequest> = {},
    until: Until & Credentials = {},
  ): Promise<Network> {
    return Network.create(server, { ...request, name, openExisting: true }, until);
  }

  get address(): string {
    return this.connection.address;
  }

  /** Ends the connection, and a network that was started with it, but no other. */
  async close(): Promise<void> {
    await this.connection.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** Ends the network and everything in it. */
  async delete(until: Until = {}): Promise<void> {
    await this.rpc.deleteNetwork({ network: this.name }, until);
  }

  /** A node by its name. It is not looked for until it is called. */
  node(name: string): Node {
    const { address, connection } = this;
    const options = { node: name, ...(this.name !== '' && { network: this.name }) };
    return new Node({ address, node: connection.node(options), close: () => {} });
  }

  /**
   * What every node accepts, in one stream, as `Node.watch`: each message has its `node`, and comes once from each. `resumeToken: message.resumeToken` goes on after a
   * message, at every node: so a program survives its own restart, and that of the server.
   */
  watch(options: WatchOptions = {}): AsyncGenerator<NodeMessage, void> {
    return this.node('*').watch(options);
  }

  /** What happens at every node and on every link. */
  events(filter?: DeepPartial<NetworkEventFilter>, until: Until = {}): AsyncIterable<WatchNetworkResponse> {
    return this.rpc.watchNetwork({ network: this.name, filter }, until);
  }

  /** Every node that is not gone, with what it does and where it is reached. */
  async *states(until: Until = {}): AsyncGenerator<NetworkNode, void> {
    for await (const { nodes } of pagesOf((page) => this.rpc.listNodes({ network: this.name, ...page }, until)))
      yield* nodes;
  }

  /** The network as a whole: of a large one the first 1,000 nodes and 10,000 links. */
  describe(until: Until = {}): Promise<GetNetworkResponse> {
    return this.rpc.getNetwork({ network: this.name }, until);
  }

  /** Adds a node, linked with its neighbors. Without a name the server chooses one. */
  async addNode(name = '', neighbors: readonly string[] = [], until: Until = {}): Promise<Node> {
    const { nodes } = await this.rpc.addNodes(
      { network: this.name, nodes: [{ name, neighbors: [...neighbors] }] },
      until,
    );
    return this.node(nodes[0]?.name ?? name);
  }

  /** Ends nodes for good. */
  async remove(names: readonly string[], until: Until = {}): Promise<readonly string[]> {
    return (await this.rpc.removeNodes({ network: this.name, nodes: named(names) }, until)).names;
  }

  /** Nodes stop in the middle of whatever they do. */
  async crash(names: readonly string[], until: Until = {}): Promise<readonly string[]> {
    return (await this.rpc.crashNodes({ network: this.name, nodes: named(names) }, until)).names;
  }

  /** Crashed nodes come back, with all that they held or (`memory: 'lost'`) as new nodes under their old names. */
  async restart(
    names: readonly string[],
    { memory, ...until }: Until & { memory: 'kept' | 'lost' },
  ): Promise<readonly NetworkNode[]> {
    const kept = memory === 'kept' ? NodeMemory.NODE_MEMORY_KEPT : NodeMemory.NODE_MEMORY_LOST;
    return (await this.rpc.restartNodes({ network: this.name, nodes: named(names), memory: kept }, until)).nodes;
  }

  /** Nodes do nothing until they are resumed. */
  async pause(names: readonly string[], until: Until = {}): Promise<readonly string[]> {
    return (await this.rpc.pauseNodes({ network: this.name, nodes: named(names) }, until)).names;
  }

  async resume(names: readonly string[], until: Until = {}): Promise<readonly string[]> {
    return (await this.rpc.resumeNodes({ network: this.name, nodes: named(names) }, until)).names;
  }

  /** Makes two nodes neighbors of one another. */
  async link(a: string, b: string, until: Until = {}): Promise<void> {
    await this.rpc.addLinks({ network: this.name, links: [{ a, b }] }, until);
  }

  /** Cuts a link. */
  async unlink(a: string, b: string, until: Until = {}): Promise<void> {
    await this.rpc.removeLinks({ network: this.name, links: [{ a, b }] }, until);
  }

  /** Every node that is up publishes a text of its own. Returns these texts. */
  async sendFromAll(until: Until = {}): Promise<readonly string[]> {
    const names = await this.up(until);
    for (const name of names) await this.node(name).send(`from ${name}`, until);
    return names.map((name) => `from ${name}`);
  }

  /** What is wrong where every node that is up should have each of these rumors once and no others, a line each. */
  async undelivered(texts: readonly string[], until: Until = {}): Promise<readonly string[]> {
    const wrong: string[] = [];
    for (const name of await this.up(until)) {
      const had: string[] = [];
      for await (const { text } of this.node(name).messages({ kind: MessageKind.MESSAGE_KIND_RUMOR }, until))
        had.push(text);
      const [lacks, more] = [without(texts, had), without(had, texts)];
      if (lacks.length > 0) wrong.push(`${name} lacks ${lacks.join(', ')}`);
      if (more.length > 0) wrong.push(`${name} has too much: ${more.join(', ')}`);
    }
    return wrong;
  }

  /** Puts faults in force; `faults` makes them. Returns their ids. */
  async addFaults(faults: readonly DeepPartial<Fault>[], until: Until = {}): Promise<readonly string[]> {
    return (await this.rpc.addFaults({ network: this.name, faults: [...faults] }, until)).ids;
  }

  /** Cuts some nodes off from all others. Returns the fault's id. */
  async partition(side: readonly string[], until: Until = {}): Promise<string> {
    return (await this.addFaults([partition(...side)], until))[0] as string;
  }

  /** Ends these faults, or all. */
  async heal(ids: readonly string[] = [], until: Until = {}): Promise<readonly string[]> {
    return (await this.rpc.healFaults({ network: this.name, ids: [...ids] }, until)).ids;
  }

  /** The faults in force. */
  faults(until: Until = {}): Promise<readonly Fault[]> {
    return readAll((page) => this.rpc.listFaults({ network: this.name, ...page }, until), 'faults');
  }

  /** Lets so much time pass: at once on an emulated network. Returns the network's time. */
  async advance(ms: number, until: Until = {}): Promise<number> {
    return fromDuration((await this.rpc.advance({ network: this.name, duration: toDuration(ms) }, until)).time);
  }

  /** ms of an emulated network that pass in a real one; 0: as fast as it can, and only while a call waits. */
  async setSpeed(speed: number, until: Until = {}): Promise<void> {
    await this.rpc.setSpeed({ network: this.name, speed }, until);
  }

  /** Resolves once every node that is up holds every rumor that any of them holds. The reason TIMED_OUT comes with who lacks what, and why. */
  async awaitConverged({ timeout = A_MINUTE, ...until }: Within = {}): Promise<Vector> {
    return toVector(
      (await this.rpc.awaitConverged({ network: this.name, timeout: toDuration(timeout) }, until)).versionVector,
    );
  }

  /** Lets time pass until these nodes hold at least a vector. Whether they did within the time. */
  async runUntilHeld(
    vector: Vector,
    names: readonly string[] = ['*'],
    { timeout = A_MINUTE, ...until }: Within = {},
  ): Promise<boolean> {
    const value = { nodes: named(names), versionVector: fromVector(vector) };
    const request = {
      network: this.name,
      condition: { $case: 'delivered', value },
      timeout: toDuration(timeout),
    } as const;
    return (await this.rpc.runUntil(request, until)).conditionMet;
  }

  /** Why the network has not converged, or why a rumor has not reached a node: in words, and as data. */
  explain(
    rumor?: { readonly origin: string; readonly id: number; readonly node: string },
    until: Until = {},
  ): Promise<ExplainResponse> {
    return this.rpc.explain({ network: this.name, rumor }, until);
  }

  /**
   * The last lines that a node has printed, or would print as a process. `limit`: so many of them. `notable`: only rumors, messages, files and
   * errors. INVALID_STATE: created without `maxOutputLines`.
   */
  async lines(
    node: string,
    limit = 0,
    { notable = false, ...until }: Until & { notable?: boolean } = {},
  ): Promise<readonly string[]> {
    return (await this.rpc.listOutputLines({ network: this.name, node, limit, notable }, until)).lines;
  }

  /** What the network has done since its creation. */
  report(until: Until = {}): Promise<GetReportResponse> {
    return this.rpc.getReport({ network: this.name }, until);
  }

  /**
   * PASS, FAIL or INVALID, with the requirements of the protocol that the nodes broke; docs/outcomes.md has the rules. `failures`: those that
   * the caller has found, a line each. `GradeResult` adds an exit status.
   */
  async result({
    failures = [],
    ...until
  }: Until & { readonly failures?: readonly string[] } = {}): Promise<RunResult> {
    const { result } = await this.rpc.getReport({ network: this.name, failures: [...failures] }, until);
    return result as RunResult;
  }

  private async up(until: Until): Promise<readonly string[]> {
    const names: string[] = [];
    for await (const { name, state } of this.states(until)) if (state === NodeState.NODE_STATE_UP) names.push(name);
    return names;
  }
}

/** What is left of texts, in order, once each of the others has taken away one that is the same. */
function without(texts: readonly string[], others: readonly string[]): readonly string[] {
  const left = texts.toSorted();
  for (const other of others) if (left.includes(other)) left.splice(left.indexOf(other), 1);
  return left;
}
