// The engine `emulated`: what callers do to a network in virtual time, and what they see of it. The simulator below plays it.
import { NOTHING, withAnother } from '../../../core/collections.js';
import { Node, type NodeOptions } from '../../../core/node.js';
import type { Connections, Peer } from '../../../core/protocol/context.js';
import { PeersterError } from '../../../core/protocol/errors.js';
import type { Want } from '../../../core/protocol/packet.js';
import { Random } from '../../../core/protocol/random.js';
import type { NodeInfo } from '../../../node/control/node-control.js';
import { PacketCounters } from '../../../wire/packet-counters.js';
import { type ExternalProgram, programFor } from '../../scenario/programs/external-program.js';
import type { NodeState, RestartMemory, ScenarioNode } from '../../scenario/scenario-node.js';
import { type Incremental, runToCompletion } from '../../scenario/topology/incremental.js';
import { connectionsIn } from '../connections.js';
import { type Engine, lostMemory, type Neighbors, type NetworkCounts } from '../engine.js';
import type { ExternalNode } from '../external-node.js';
import type {
  DatagramObserver,
  NetworkObserver,
  NodeChange,
  ObservedNodes,
  PacketObserver,
} from '../network-observer.js';
import { forkForNode, strategyOfNode } from '../options.js';
import { EVENT_LOOP } from '../time-slicing.js';
import { MemoryDisk } from './disks.js';
import type { Step } from './emulated-node.js';
import { NodeAddresses } from './node-addresses.js';
import { EmulatedSignatures, peersOf } from './node-options.js';
import type { EmulatedPrograms, ProgramNetwork } from './program-nodes.js';
import { type EmulatedOptions, Simulator } from './simulator.js';
import { VirtualNode, type VirtualNodeHost } from './virtual-node.js';
import { VirtualTime } from './virtual-time.js';

/** Nodes that are created in one piece of the work. */
const NODES_PER_PIECE = 64;
/** Largest network that counts the packets of each node from the beginning: this takes a KiB per node. */
const MOST_COUNTED = 4_096;

/**
 * Commands are done when they return.
 *
 * The address of a node is `virtual:NUMBER` or its name. A peer added over a node's API gets a link, and a link ends when neither node has
 * the other as a peer.
 */
export class EmulatedNetwork extends Simulator implements Engine, VirtualNodeHost, ProgramNetwork {
  readonly kind = 'emulated';
  readonly seed: number;
  readonly time: VirtualTime;
  readonly addresses = new NodeAddresses();
  private readonly seeds: Random;
  private readonly signatures: EmulatedSignatures;
  private readonly programs: EmulatedPrograms | undefined;

  static open(options: EmulatedOptions): EmulatedNetwork {
    return runToCompletion(EmulatedNetwork.openIncrementally(options));
  }

  /** Throws NAME_IN_USE, INVALID_NAME, INVALID_SETTING. */
  static *openIncrementally(options: EmulatedOptions): Incremental<EmulatedNetwork> {
    const network = new EmulatedNetwork(options);
    for (const node of options.nodes)
      if (network.nodes.add(node, 0) % NODES_PER_PIECE === 0) yield { made: 'nodes', count: 0 };
    for (let index = 0; index < options.nodes.length; index++) {
      yield* network.create(index);
      network.programs?.finishStart();
      if (index % NODES_PER_PIECE === 0) yield { made: 'nodes', count: index };
    }
    return network;
  }

  private constructor(options: EmulatedOptions) {
    super(options);
    const { seed, loop = EVENT_LOOP, createProgramNodes } = options;
    this.seed = seed;
    this.time = new VirtualTime(this, loop, () => this.nodes.endControls());
    this.seeds = new Random(seed).fork('nodes');
    this.signatures = new EmulatedSignatures(seed);
    const packetObservers = this.observeTraffic();
    this.programs = createProgramNodes?.(this, packetObservers);
  }

  find(name: string): number | undefined {
    return this.nodes.find(name);
  }

  state(index: number): NodeState {
    return this.nodes.at(index).state;
  }

  async add(scenarioNode: ScenarioNode): Promise<number> {
    if (scenarioNode.program !== undefined) await this.prepareProgram(scenarioNode.program);
    const index = this.nodes.add(scenarioNode, this.now);
    this.links.addNode();
    this.note(`add ${index}`);
    runToCompletion(this.create(index));
    this.reportChange(index, 'added');
    this.programs?.finishStart();
    return index;
  }

  async remove(index: number): Promise<void> {
    this.halt(index, ['up', 'paused', 'down'], 'removed');
    for (const other of [...this.links.of(index)]) this.disconnect(index, other);
    this.reportChange(index, 'removed');
  }

  async crash(index: number): Promise<void> {
    this.shutDown(index);
  }

  shutDown(index: number): void {
    this.halt(index, ['up', 'paused'], 'down');
    this.reportChange(index, 'crashed');
  }

  async restart(index: number, requested: RestartMemory): Promise<void> {
    const memory = this.logDisks?.hasFailed(index) === true ? 'lost' : requested; // it has ended by itself
    if (memory === 'kept' && this.externalNode(index) !== undefined) throw lostMemory(this.names[index] as string);
    const node = this.nodes.change(index, ['down'], 'up');
    node.control = undefined;
    if (memory === 'kept') this.goOn(index, 'restarted');
    else {
      node.beginAnew(this.now);
      this.note(`up ${index} lost`);
      runToCompletion(this.create(index));
      this.reportChange(index, 'restarted-without-state');
      if (this.logDisks?.of(index) !== undefined) this.reportAccepted(index); // what its disk has kept
    }
    this.programs?.finishStart();
  }

  async pause(index: number): Promise<void> {
    this.nodes.change(index, ['up'], 'paused');
    this.note(`down ${index}`);
    this.reportChange(index, 'paused');
  }

  async resume(index: number): Promise<void> {
    const { datagrams } = this.nodes.change(index, ['paused'], 'up');
    this.goOn(index, 'resumed');
    for (const datagram of datagrams) this.arrive(datagram);
  }

  /** A node is up again with its memory: first it gets what has waited for it. */
  private goOn(index: number, change: NodeChange): void {
    const node = this.nodes.at(index);
    const { answers, changes } = node;
    [node.answers, node.changes, node.datagrams] = [NOTHING, NOTHING, NOTHING];
    this.note(`up ${index} kept`);
    for (const answer of answers) this.schedule(index, 0, answer);
    this.wake(index);
    for (const each of changes) this.turn(index, each);
    this.reportChange(index, change);
  }

  private halt(index: number, from: readonly NodeState[], to: NodeState): void {
    const node = this.nodes.change(index, from, to);
    node.datagrams = NOTHING;
    this.note(`down ${index}`);
    node.control?.end();
    this.programs?.onDown(index);
  }

  private reportChange(index: number, change: NodeChange): void {
    this.note(`${change} ${index}`);
    this.observers.onNodeChange(this.now, index, change);
    this.time.go();
  }

  /** Begins an instance of a node. */
  private *create(index: number): Incremental<void> {
    const node = this.nodes.at(index);
    const { scenarioNode, settings, instance } = node;
    const { name } = scenarioNode;
    const strategy = strategyOfNode(scenarioNode, this.options);
    const storage = this.programOf(index) === undefined ? this.logDisks?.start(index, name) : undefined;
    const options: NodeOptions = {
      name,
      settings,
      strategy,
      storage,
      simple: strategy.isSimple === true,
      address: `virtual:${index}`,
      now: this.now,
      random: forkForNode(this.seeds, name, instance),
      peers: peersOf(index, this.links, this.nodes.peers),
      isSelf: this.isCurrent,
      outbox: this,
      fileHost: this.openFileDisk,
      signing: instance === 0 && storage !== undefined ? this.signatures.openNew : this.signatures.open,
      capabilitiesOf: strategy.isMadeAtStart === true ? this.capabilitiesOf : undefined,
      connections: strategy.isMadeAtStart === true ? this.connectionsOf(index) : undefined,
    };
    this.current = index;
    if (this.options.hasCallers !== false && this.options.nodes.length <= MOST_COUNTED)
      node.counters ??= new PacketCounters();
    this.invariants?.allowHops(settings.hopLimit);
    node.program = this.programs?.create(index, options);
    node.core = (node.program as Node | undefined) ?? new Node(options);
    while (node.program?.at(this.now).start() === false) yield { made: 'nodes', count: index };
    this.flush(node);
    this.logDisks?.attach(index);
  }

  /** Throws UNSUPPORTED for a network that began without programs: its datagrams may take no time at all. */
  private async prepareProgram(program: ExternalProgram): Promise<void> {
    const { prepareProgram } = this.options;
    if (prepareProgram !== undefined) return prepareProgram(program);
    const reason =
      'cannot add an external program to an emulated network that was created without any; create the network with at least one external program';
    throw new PeersterError('UNSUPPORTED', reason);
  }

  /** Creates the disk of a node that has to do with files. One function serves all nodes, so that one without files costs nothing. */
  private readonly openFileDisk = (name: string): MemoryDisk => {
    const index = this.find(name) as number;
    const node = this.nodes.at(index);
    const disk = new MemoryDisk((answer) => {
      if (node.fileDisk === disk) this.schedule(index, 0, ({ files }) => answer(files));
    });
    node.fileDisk = disk;
    return disk;
  };

  async link(a: number, b: number): Promise<void> {
    this.checkLink(a, b, false);
    this.addLink(a, b);
    this.changeNode(a, (node) => void node.addPeer(this.peer(b)));
    this.changeNode(b, (node) => void node.addPeer(this.peer(a)));
    this.time.go();
  }

  async unlink(a: number, b: number): Promise<void> {
    this.checkLink(a, b, true);
    this.disconnect(a, b);
  }

  areLinked(a: number, b: number): boolean {
    return this.links.has(a, b);
  }

  neighbors(index: number): Neighbors {
    return this.links.of(index);
  }

  private checkLink(a: number, b: number, isLinked: boolean): void {
    for (const node of [a, b]) this.nodes.check(node, ['up', 'paused', 'down']);
    if (a !== b && this.areLinked(a, b) === isLinked) return;
    throw new PeersterError(
      'INVALID_STATE',
      `${this.names[a]} and ${this.names[b]} are ${isLinked ? 'not linked' : 'already linked'}`,
    );
  }

  private disconnect(a: number, b: number): void {
    this.removeLink(a, b);
    this.changeNode(a, (node) => void node.removePeer(this.peer(b)));
    this.changeNode(b, (node) => void node.removePeer(this.peer(a)));
  }

  /** Now, or when the node is up again. */
  private changeNode(index: number, change: Step): void {
    const node = this.nodes.at(index);
    if (node.state === 'up') this.turn(index, change);
    else if (node.state !== 'removed') node.changes = withAnother(node.changes, change);
  }

  private addLink(a: number, b: number): void {
    this.links.add(a, b);
    this.note(`link ${a} ${b}`);
    this.observers.onLinkChange(this.now, a, b, true);
  }

  private removeLink(a: number, b: number, isCut = true): void {
    this.links.remove(a, b, isCut);
    this.note(`unlink ${a} ${b}`);
    this.observers.onLinkChange(this.now, a, b, false);
  }

  /** The peers of a node were changed over its API: links follow. */
  private followPeers(index: number): void {
    const known = new Set(Array.from(this.node(index).neighbors, ({ port }) => port));
    for (const other of [...this.links.of(index)]) if (!known.delete(other)) this.removeIfUnknown(index, other, true);
    for (const other of known) this.addLink(index, other);
  }

  /** Removes the link of a node with a peer that it has let go, unless that one still knows the node. */
  private removeIfUnknown(index: number, other: number, isCut: boolean): void {
    const core: Node | undefined = this.node(other); // one that is not made yet will know it
    const isKnown = core === undefined || core.neighbors.indexOf(this.peer(index)) >= 0;
    if (this.areLinked(index, other) && !isKnown) this.removeLink(index, other, isCut);
  }

  /** Where the strategies of two nodes had let one another go, they have no link any more. */
  protected onPeerDiscovered(index: number, peer: Peer): void {
    const other = this.nodeOf(peer);
    if (other !== undefined && !this.areLinked(index, other)) this.addLink(index, other);
  }

  /** A link for each neighbor that a strategy has chosen, as for a peer that is added over the API. */
  private connectionsOf(index: number): Connections {
    return connectionsIn(this, index, {
      link: (other) => {
        if (this.state(other) === 'removed') return undefined;
        if (!this.areLinked(index, other)) this.addLink(index, other);
        return this.peer(other);
      },
      unlink: (other) => this.removeIfUnknown(index, other, false), // its last messages to that one are still to leave
    });
  }

  /** One function for all nodes: only the one whose turn it is asks. */
  private readonly isCurrent = ({ port }: Peer): boolean => port === this.current;

  /** Known here, so that a strategy of the user begins without a greeting: its round trips would be in the strategy's own figures. */
  private readonly capabilitiesOf = ({ port }: Peer): number | undefined => {
    if (this.programOf(port) !== undefined) return undefined;
    const { scenarioNode, settings } = this.nodes.at(port);
    return settings.extensions === 0 ? 0 : (strategyOfNode(scenarioNode, this.options).capabilities ?? 0);
  };

  get counts(): NetworkCounts {
    const { nodes, links } = this;
    return { nodes: nodes.names.length - nodes.count('removed'), up: nodes.count('up'), links: links.count };
  }

  async publish(index: number, text: string, isPlanned = false): Promise<number> {
    const wait = <T>(begin: () => T): T => (isPlanned ? this.time.forPlan(begin) : begin());
    this.nodes.check(index, ['up']);
    const external = this.externalNode(index);
    if (external !== undefined) return wait(() => external.publish(text));
    if (!this.node(index).isSettled) await wait(() => this.control(index)?.ready());
    const { id } = this.act(index, (node) => node.publish(text)).entry;
    if (this.logDisks !== undefined) await wait(() => this.control(index)?.storage?.saved());
    return id;
  }

  /** Runs a command as a turn of a node. Throws INVALID_STATE for one that is not up, and what the command throws. */
  act<T>(index: number, command: (node: Node) => T): T {
    const { core } = this.nodes.check(index, ['up']);
    const { length } = core.neighbors;
    try {
      return this.turn(index, command);
    } finally {
      if (core.neighbors.length !== length) this.followPeers(index);
      this.time.go();
    }
  }

  vector(index: number): readonly Want[] {
    return this.externalNode(index)?.inferredState.vector() ?? this.node(index).vector();
  }

  nextId(index: number, origin: string): number {
    return this.externalNode(index)?.inferredState.nextId(origin) ?? this.node(index).nextId(origin);
  }

  /** That of a node that is down or gone is closing, but can still read the last state. */
  control(index: number): VirtualNode | undefined {
    if (this.externalNode(index) !== undefined) return undefined;
    const node = this.nodes.at(index);
    if (node.control !== undefined) return node.control;
    node.counters ??= new PacketCounters();
    node.control = new VirtualNode(index, this.infoOf(index), node.counters, this);
    if (node.state === 'down' || node.state === 'removed') node.control.end();
    return node.control;
  }

  private infoOf(index: number): NodeInfo {
    const { instance, since } = this.nodes.at(index);
    const { seed, logDisks } = this;
    return {
      name: this.names[index] as string,
      get incarnation(): string {
        return logDisks?.incarnationOf(index) ?? `${seed}-${index}-${instance}`;
      },
      gossipAddress: `virtual:${index}`,
      uiAddress: '',
      startTime: this.time.wall(since),
    };
  }

  fileDisk(index: number): MemoryDisk | undefined {
    return this.nodes.at(index).fileDisk;
  }

  externalNode(index: number): ExternalNode | undefined {
    return this.programs?.at(index);
  }

  failureOf(index: number): string | undefined {
    return this.externalNode(index)?.failure;
  }

  printed(index: number): ReturnType<Engine['printed']> {
    const instance = this.programs?.at(index);
    return instance === undefined ? undefined : Promise.resolve(instance.printed);
  }

  uiAddress(): undefined {
    return undefined;
  }

  gossipAddress(index: number): string {
    return this.externalNode(index)?.gossipAddress ?? `virtual:${index}`;
  }

  nodeOf(peer: Peer): number | undefined {
    return this.nodes.peers[peer.port] === peer ? peer.port : this.programs?.nodeOf(peer);
  }

  /** Throws INVALID_ADDRESS for what is neither a node's name nor `virtual:NUMBER`. */
  resolve(address: string): Peer {
    const peer = this.nodes.peers[this.find(address) ?? Number(/^virtual:(\d+)$/.exec(address)?.[1] ?? -1)];
    if (peer !== undefined) return peer;
    throw new PeersterError(
      'INVALID_ADDRESS',
      `unknown address "${address}": must be the name of a node in this network or virtual:NUMBER`,
    );
  }

  programOf(index: number): ExternalProgram | undefined {
    return programFor(this.nodes.at(index).scenarioNode, this.options.programs);
  }

  observe(observer: NetworkObserver): () => void {
    return this.observers.add(observer);
  }

  observeDatagrams(observer: DatagramObserver): void {
    this.datagramObservers.push(observer);
  }

  /** Creates the observers, before the first datagram. Returns those of packets, which only a network with programs has. */
  private observeTraffic(): readonly PacketObserver[] {
    const nodes: ObservedNodes = {
      nameOf: (node) => this.names[node] ?? '',
      settingsOf: (node) => this.nodes.at(node).settings,
      isSimple: (node) => strategyOfNode(this.nodes.at(node).scenarioNode, this.options).isSimple === true,
      wall: (at) => this.time.wall(at),
      addressOf: (node) => this.addresses.of(node),
    };
    const { packetObservers = [], datagramObservers = [] } = this.options.createObservers?.(nodes) ?? {};
    this.datagramObservers.push(...datagramObservers);
    return packetObservers;
  }

  async close(): Promise<void> {
    this.time.stop(new PeersterError('CLOSED', 'the network is closed'));
    this.nodes.endControls();
    this.programs?.close();
    await this.options.closePrograms?.();
  }
}
