// The `emulated` engine, which runs a network deterministically in virtual time.
//
// This file implements the `Engine` commands and queries: node lifecycle and publishing. Its base classes process
// the events (simulator.ts) and change the links (linked-simulator.ts), and virtual-time.ts decides when time advances.

import { Node, type NodeOptions } from '../../../core/node.js';
import type { Connections, Peer } from '../../../core/protocol/context.js';
import { PeersterError } from '../../../core/protocol/errors.js';
import { LIMITS } from '../../../core/protocol/limits.js';
import type { Want } from '../../../core/protocol/packet.js';
import { Random } from '../../../core/protocol/random.js';
import { summarize } from '../../../core/rumors/log-entry.js';
import { withBackpressure } from '../../../node/control/backpressure.js';
import { checkDrainReport } from '../../../node/control/drain-report.js';
import type { MessageRequest, NodeInfo } from '../../../node/control/node-control.js';
import { MemorySegments } from '../../../node/storage/log/memory-segments.js';
import { PacketCounters } from '../../../wire/packet-counters.js';
import { type ExternalProgram, programForNode } from '../../scenario/programs/external-program.js';
import type { NodeState, RestartMemory, ScenarioNode } from '../../scenario/scenario-node.js';
import { type Incremental, runToCompletion } from '../../scenario/topology/incremental.js';
import { createConnections } from '../connections.js';
import {
  cannotKeepStateError,
  type Engine,
  type Instance,
  type NetworkCounts,
  unknownAddressError,
} from '../engine.js';
import { NodeAddresses } from '../foreign-nodes/node-addresses.js';
import type { StdioNodeHost, StdioNodeLifecycle } from '../foreign-nodes/stdio-manager.js';
import type {
  DatagramObserver,
  NetworkObserver,
  NodeStateChange,
  ObservedNodeInfo,
  PacketObserver,
} from '../network-observer.js';
import {
  checkClusterNode,
  deriveNodeRandom,
  resolveInstanceSettings,
  resolveNodeMembership,
  resolveNodeStrategy,
} from '../options.js';
import { EVENT_LOOP } from '../time-slicing.js';
import { type EmulatedControlHost, EmulatedNodeControl } from './emulated-control.js';
import { LinkedSimulator } from './linked-simulator.js';
import { MemoryDisk } from './memory-disk.js';
import { DeferredInputs } from './node-table.js';
import { createPeerList } from './peer-lists.js';
import { type EmulatedOptions } from './simulator.js';
import { VirtualTime } from './virtual-time.js';

/** Number of nodes to create between yields while the network is being built. */
const NODES_PER_YIELD = 64;
/**
 * Largest network for which per-node packet counters are allocated at startup, in nodes. The counters take 1 KiB per
 * node.
 */
const MAX_NODES_WITH_COUNTERS = 4_096;
/**
 * Largest network whose nodes keep their logs in indexed segments, as real nodes without a disk do. The nodes of a larger
 * network share their entries as objects, which saves memory and does not change a run.
 */
const MAX_NODES_WITH_SEGMENTS = 16;

/**
 * An engine that simulates a network deterministically in virtual time. Commands take effect synchronously, unless they
 * have to wait for a build, a disk or the node's ID recovery.
 *
 * A node's address is its name or `virtual:NUMBER`. Adding a peer through a node's API creates a link, and the link is
 * removed when neither node has the other as a peer.
 */
export class EmulatedEngine extends LinkedSimulator implements Engine, EmulatedControlHost, StdioNodeHost {
  readonly kind = 'emulated';
  readonly seed: number;
  readonly time: VirtualTime;
  readonly membership = this.options.membership;
  readonly addresses = new NodeAddresses();
  /** Present only if the network has stdio nodes. */
  readonly awaitPendingExits?: () => Promise<void>;
  private readonly seeds: Random;
  private readonly stdioNodes: StdioNodeLifecycle | undefined;

  static open(options: EmulatedOptions): EmulatedEngine {
    return runToCompletion(EmulatedEngine.openIncrementally(options));
  }

  /**
   * Builds the network in small increments, yielding progress. Throws NAME_IN_USE, INVALID_NAME or INVALID_SETTING for
   * an invalid node.
   */
  static *openIncrementally(options: EmulatedOptions): Incremental<EmulatedEngine> {
    const network = new EmulatedEngine(options);
    for (const node of options.nodes)
      if (network.nodes.add(node, 0) % NODES_PER_YIELD === 0) yield { unit: 'nodes', count: 0 };
    for (let index = 0; index < options.nodes.length; index++) {
      yield* network.create(index);
      network.stdioNodes?.finishStart();
      if (index % NODES_PER_YIELD === 0) yield { unit: 'nodes', count: index };
    }
    return network;
  }

  private constructor(options: EmulatedOptions) {
    super(options);
    const { seed, loop = EVENT_LOOP, createStdioNodes } = options;
    this.seed = seed;
    this.time = new VirtualTime(this, loop, () => this.nodes.endControls());
    this.seeds = new Random(seed).fork('nodes');
    const packetObservers = this.observeTraffic();
    const stdioNodes = (this.stdioNodes = createStdioNodes?.(this, packetObservers));
    if (stdioNodes !== undefined) this.awaitPendingExits = () => stdioNodes.awaitPendingExits();
  }

  find(name: string): number | undefined {
    return this.nodes.find(name);
  }

  state(index: number): NodeState {
    return this.nodes.at(index).state;
  }

  checkNewNode(scenarioNode: ScenarioNode): void {
    checkClusterNode(scenarioNode, this.options);
  }

  async add(scenarioNode: ScenarioNode): Promise<number> {
    this.checkNewNode(scenarioNode);
    if (scenarioNode.program !== undefined) await this.prepareProgram(scenarioNode.program);
    const index = this.nodes.add(scenarioNode, this.now);
    this.links.addNode();
    this.options.linkFaults?.faults.addNode(scenarioNode.name);
    this.note(`add ${index}`);
    runToCompletion(this.create(index));
    this.reportChange(index, 'added');
    this.stdioNodes?.finishStart();
    return index;
  }

  async remove(index: number): Promise<void> {
    const { state, core } = this.nodes.at(index);
    this.halt(index, ['up', 'paused', 'down'], 'removed');
    const isGraceful = state === 'up' && this.options.membership !== undefined;
    if (!isGraceful) this.disconnectAll(index);
    this.reportChange(index, 'removed');
    if (!isGraceful) return;
    this.leaving.add(index);
    this.runStep(index, () => core.drain());
  }

  async checkHandover(index: number, signal: AbortSignal): Promise<void> {
    const { core } = this.nodes.at(index);
    if (this.leaving.has(index) && core.countRemainingMessages() > 0)
      await this.time.until(() => core.drainReport !== undefined, 2 * core.settings.drainTimeout, signal);
    checkDrainReport(core.drainReport);
  }

  async crash(index: number): Promise<void> {
    this.shutDown(index);
  }

  stop(index: number): void {
    const { logDisks } = this;
    if (logDisks !== undefined && this.state(index) === 'up') this.runStep(index, () => logDisks.close(index));
    this.shutDown(index);
  }

  shutDown(index: number): void {
    this.halt(index, ['up', 'paused'], 'down');
    this.reportChange(index, 'crashed');
  }

  checkCanKeepState(index: number): void {
    if (this.instance(index).external !== undefined) throw cannotKeepStateError(this.names[index] as string);
  }

  async restart(index: number, requested: RestartMemory): Promise<void> {
    // A node whose storage has failed or is closed must recover its state from the disk. A member that has left its
    // cluster needs a new epoch to return.
    const { drainReport, membership } = this.node(index);
    const hasLeft = drainReport !== undefined && membership !== undefined;
    const memory = this.logDisks?.hasEnded(index) === true || hasLeft ? 'lost' : requested;
    if (memory === 'kept') this.checkCanKeepState(index);
    const node = this.nodes.change(index, ['down'], 'up');
    node.control = undefined;
    if (memory === 'kept') {
      node.core.cancelDrain();
      node.core.restartCatchUp(this.now);
      this.resumeWithMemory(index, 'restarted');
    } else {
      node.reset(this.now);
      this.note(`up ${index} lost`);
      runToCompletion(this.create(index));
      this.reportChange(index, 'restarted-without-state');
      // Report the rumors that were restored from disk.
      if (this.logDisks?.of(index) !== undefined) this.reportAccepted(index);
    }
    this.stdioNodes?.finishStart();
  }

  async pause(index: number): Promise<void> {
    this.nodes.change(index, ['up'], 'paused');
    this.note(`down ${index}`);
    this.reportChange(index, 'paused');
  }

  async resume(index: number): Promise<void> {
    const { deferred } = this.nodes.change(index, ['paused'], 'up');
    this.resumeWithMemory(index, 'resumed');
    for (const datagram of deferred?.datagrams ?? []) this.arrive(datagram);
  }

  /** Resumes a node whose state is intact, and delivers the disk completions and link changes that were deferred. */
  private resumeWithMemory(index: number, change: NodeStateChange): void {
    const node = this.nodes.at(index);
    const { completions, changes } = node.deferred ?? new DeferredInputs();
    node.deferred = undefined;
    this.note(`up ${index} kept`);
    for (const completion of completions) this.schedule(index, 0, completion);
    this.wake(index);
    for (const each of changes) this.changeNode(index, each);
    this.reportChange(index, change);
  }

  private halt(index: number, from: readonly NodeState[], to: NodeState): void {
    const node = this.nodes.change(index, from, to);
    if (node.deferred !== undefined) node.deferred.datagrams = [];
    this.note(`down ${index}`);
    node.control?.markClosed();
    this.stdioNodes?.onDown(index);
    this.chosenLinks?.update(index, []);
  }

  private reportChange(index: number, change: NodeStateChange): void {
    this.note(`${change} ${index}`);
    this.observers.onNodeChange(this.now, index, change);
    this.time.scheduleSlice();
  }

  /** Creates and starts a new instance of a node. */
  private *create(index: number): Incremental<void> {
    const node = this.nodes.at(index);
    const { scenarioNode, instance } = node;
    const settings = resolveInstanceSettings(node.settings, this.options.mode, instance);
    const { name } = scenarioNode;
    const strategy = resolveNodeStrategy(scenarioNode, this.options);
    const isMonitored =
      this.options.shouldCountPackets !== false && this.options.nodes.length <= MAX_NODES_WITH_COUNTERS;
    const membership = resolveNodeMembership(scenarioNode, this.options);
    const { clockOffsetOf } = this.options;
    const options: NodeOptions = {
      name,
      settings,
      strategy,
      mode: this.options.mode,
      membership,
      detectsStalls: isMonitored,
      simple: strategy.isSimple === true,
      address: `virtual:${index}`,
      now: this.now,
      toWall: clockOffsetOf && this.time.offsetWallClock(clockOffsetOf, index),
      random: deriveNodeRandom(this.seeds, name, instance),
      secureRandom: 'seeded',
      peers: createPeerList(index, this.links, this.nodes.peers),
      isSelf: this.isCurrent,
      outbox: this,
      auditor: this.options.auditor,
      fileHost: this.openFileDisk,
      capabilitiesOf: strategy.isCustom === true ? this.capabilitiesOf : undefined,
      connections: strategy.isCustom === true || membership !== undefined ? this.connectionsOf(index) : undefined,
    };
    this.current = index;
    if (isMonitored) node.counters ??= new PacketCounters();
    this.invariants?.allowHops(settings.hopLimit);
    node.program = this.stdioNodes?.create(index, options);
    node.core = (node.program as Node | undefined) ?? this.createCore(index, options);
    // Files survive a restart only on a node with a disk. A node creates its file service on first use, so read `files`
    // now. Otherwise, the restarted node would not serve its stored files to its peers.
    if (this.logDisks?.of(index) === undefined) node.fileDisk = undefined;
    else if (node.fileDisk !== undefined) void node.core.files;
    if (!options.simple && (settings.maxLogEntries < LIMITS.logEntries || settings.maxLogBytes < LIMITS.logBytes))
      node.core.log.evicted = [];
    while (node.program?.advanceTo(this.now).start() === false) yield { unit: 'nodes', count: index };
    this.flush(node);
    this.logDisks?.flush(index);
  }

  private createCore(index: number, options: NodeOptions): Node {
    if (this.logDisks !== undefined) return this.logDisks.start(index, options);
    const isSmall = this.options.nodes.length <= MAX_NODES_WITH_SEGMENTS;
    return new Node(isSmall ? { ...options, segments: new MemorySegments() } : options);
  }

  /**
   * Builds an external program for a node that is being added. Throws UNSUPPORTED if the network was created without
   * external programs. Such a network can deliver datagrams with zero delay, which stdio nodes cannot handle.
   */
  private async prepareProgram(program: ExternalProgram): Promise<void> {
    const { prepareProgram } = this.options;
    if (prepareProgram !== undefined) return prepareProgram(program);
    const reason =
      'cannot add an external node to this emulated network; the network must be created with at least one external node';
    throw new PeersterError('UNSUPPORTED', reason);
  }

  /**
   * Creates a node's file store on first use. All nodes share this function, so a node that uses no files allocates
   * nothing.
   */
  private readonly openFileDisk = (name: string): MemoryDisk => {
    const index = this.find(name) as number;
    const node = this.nodes.at(index);
    const disk = new MemoryDisk((completion) => {
      if (node.fileDisk === disk) this.schedule(index, 0, ({ files }) => completion(files));
    });
    if (node.fileDisk !== undefined) disk.restore(node.fileDisk);
    node.fileDisk = disk;
    return disk;
  };

  /**
   * Returns `Connections` that create a link for each neighbor that the node's strategy chooses. With membership, a node
   * may address any node, but an attempt alone creates no link, and a link that was cut stays cut.
   */
  private connectionsOf(index: number): Connections {
    if (this.options.membership !== undefined)
      return createConnections(this, index, { link: (other) => this.peer(other) });
    return createConnections(this, index, {
      link: (other) => {
        if (this.state(other) === 'removed') return undefined;
        if (!this.areLinked(index, other)) this.addLink(index, other);
        return this.peer(other);
      },
      // Remove the link but keep delivering datagrams on it, so that the node's final messages still reach the peer.
      unlink: (other) => this.removeIfUnknown(index, other, false),
    });
  }

  /**
   * Returns whether a peer is the node that is currently executing. All nodes share this function as their check for
   * their own address, which works because only the executing node can call it.
   */
  private readonly isCurrent = ({ port }: Peer): boolean => port === this.current;

  /**
   * Looks up a peer's capabilities in the network configuration. This lets custom strategies skip the initial
   * capability exchange, whose round trips would distort measurements.
   */
  private readonly capabilitiesOf = ({ port }: Peer): number | undefined => {
    if (this.programOf(port) !== undefined) return undefined;
    const { scenarioNode, settings } = this.nodes.at(port);
    return settings.extensions ? (resolveNodeStrategy(scenarioNode, this.options).capabilities ?? 0) : 0;
  };

  get counts(): NetworkCounts {
    const { nodes, links } = this;
    return { nodes: nodes.names.length - nodes.count('removed'), up: nodes.count('up'), links: links.count };
  }

  async publish(index: number, text: string, isScheduled = false, request?: MessageRequest): Promise<number> {
    const wait = <T>(begin: () => T): T => (isScheduled ? this.time.asScheduledWait(begin) : begin());
    this.nodes.check(index, ['up']);
    const external = this.instance(index).external;
    if (external !== undefined) return wait(() => external.publish(text));
    if (!this.node(index).isSettled) await wait(() => this.control(index)?.ready());
    const append = (node: Node): number =>
      (request && this.control(index)?.storage?.withRequest(request, () => node.publish(text, request))) ??
      node.publish(text, request);
    const publish = (): number => this.act(index, (node) => summarize(node.log.at(append(node))).id);
    // Create a control only if the call must wait, because most nodes of a large network never need one.
    const { hasFullBacklog, isWaitingForDisk, isMissingEarlierEpochs } = this.node(index);
    const control = hasFullBacklog || isWaitingForDisk || isMissingEarlierEpochs ? this.control(index) : undefined;
    const id = control === undefined ? publish() : await wait(() => withBackpressure(control, publish));
    if (this.logDisks !== undefined) await wait(() => this.control(index)?.storage?.saved());
    return id;
  }

  publishFile(): never {
    throw new PeersterError(
      'UNSUPPORTED',
      'publishing files requires nodes that implement the EPFL course protocol of 2021 or later; remove "files" from the workload',
    );
  }

  /**
   * Runs a command as one step of a node. Throws INVALID_STATE if the node is not up, and propagates errors from the
   * command.
   */
  act<T>(index: number, command: (node: Node) => T): T {
    const { core } = this.nodes.check(index, ['up']);
    const { length } = core.neighbors;
    try {
      return this.runStep(index, command);
    } finally {
      if (core.neighbors.length !== length && this.chosenLinks === undefined) this.syncLinksWithPeers(index);
      this.time.scheduleSlice();
    }
  }

  vector(index: number): readonly Want[] {
    return this.instance(index).external?.inferredState.vector() ?? this.node(index).vector();
  }

  nextId(index: number, origin: string): number {
    return this.instance(index).external?.inferredState.nextId(origin) ?? this.node(index).nextId(origin);
  }

  /**
   * Returns the node's `NodeControl`, or undefined for an external node. If the node is down or removed, the control is
   * closed but can still read the last state.
   */
  control(index: number): EmulatedNodeControl | undefined {
    if (this.instance(index).external !== undefined) return undefined;
    const node = this.nodes.at(index);
    if (node.control !== undefined) return node.control;
    node.counters ??= new PacketCounters();
    node.sentRequests ??= new Map();
    node.control = new EmulatedNodeControl(index, this.infoOf(index), node.counters, node.sentRequests, this);
    if (node.state === 'down' || node.state === 'removed') node.control.markClosed();
    return node.control;
  }

  private infoOf(index: number): NodeInfo {
    const { instance, startedAt: since } = this.nodes.at(index);
    const { seed, logDisks } = this;
    return {
      name: this.names[index] as string,
      get incarnation(): string {
        return logDisks?.incarnationOf(index) ?? `${seed}-${index}-${instance}`;
      },
      gossipAddress: `virtual:${index}`,
      uiAddress: '',
      startTime: this.time.toWall(since),
      isEncrypted: this.options.encrypted,
    };
  }

  fileDisk(index: number): MemoryDisk | undefined {
    return this.nodes.at(index).fileDisk;
  }

  instance(index: number): Instance {
    const external = this.stdioNodes?.at(index);
    if (external !== undefined) return { external, failure: external.failure };
    return { core: this.node(index), isSavingLog: this.logDisks?.of(index)?.isSavingEntries === true };
  }

  /** The version vectors of emulated nodes are always current. */
  async refreshVectors(): Promise<void> {}

  printed(index: number): ReturnType<Engine['printed']> {
    const instance = this.stdioNodes?.at(index);
    return instance === undefined ? undefined : Promise.resolve(instance.printed);
  }

  uiAddress(): undefined {
    return undefined;
  }

  gossipAddress(index: number): string {
    return this.instance(index).external?.gossipAddress ?? `virtual:${index}`;
  }

  nodeOf(peer: Peer): number | undefined {
    return this.nodes.peers[peer.port] === peer ? peer.port : this.stdioNodes?.nodeOf(peer);
  }

  /** Returns the peer for a node's name or gossip address. Throws INVALID_ADDRESS for any other address. */
  resolve(address: string): Peer {
    const index = this.find(address) ?? this.addresses.nodeOf(address) ?? /^virtual:(\d+)$/.exec(address)?.[1];
    const peer = this.nodes.peers[Number(index)];
    if (peer === undefined) throw unknownAddressError(address);
    return peer;
  }

  programOf(index: number): ExternalProgram | undefined {
    return programForNode(this.nodes.at(index).scenarioNode, this.options.programs);
  }

  observe(observer: NetworkObserver): () => void {
    return this.observers.add(observer);
  }

  observeDatagrams(observer: DatagramObserver): void {
    this.datagramObservers.push(observer);
  }

  /**
   * Creates the traffic observers before the first datagram is sent. Returns the packet observers, which are used only
   * in networks with external programs.
   */
  private observeTraffic(): readonly PacketObserver[] {
    const nodes: ObservedNodeInfo = {
      nameOf: (node) => this.names[node] ?? '',
      settingsOf: (node) => this.nodes.at(node).settings,
      isSimple: (node) => resolveNodeStrategy(this.nodes.at(node).scenarioNode, this.options).isSimple === true,
      toWall: (at) => this.time.toWall(at),
      addressOf: (node) => this.addresses.of(node),
    };
    const { packetObservers = [], datagramObservers = [] } = this.options.createObservers?.(nodes) ?? {};
    this.datagramObservers.push(...datagramObservers);
    return packetObservers;
  }

  async close(): Promise<void> {
    this.time.stop(new PeersterError('CLOSED', 'the network is closed'));
    this.nodes.endControls();
    this.stdioNodes?.close();
    await this.options.closePrograms?.();
  }
}
