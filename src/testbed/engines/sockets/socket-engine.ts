// The base class of the engines whose nodes use real UDP sockets and real time: `local`, `processes` and `attached`.
//
// `SocketEngine` implements the node lifecycle, and `SocketPeers` the link commands. Subclasses start the node
// instances, and a `SocketLinks` implementation (by default the UDP proxy) carries the datagrams and applies the faults.
// Commands that involve the same node run in submission order. Closing the engine releases all nodes and temporary files.
//
// The engine does not poll its nodes. It requests version vectors after they are read, and peer lists after they change.

import { formatAddress } from '../../../core/protocol/address.js';
import type { Peer } from '../../../core/protocol/context.js';
import { PeersterError } from '../../../core/protocol/errors.js';
import type { EventKind } from '../../../core/protocol/events.js';
import type { Want } from '../../../core/protocol/packet.js';
import type { NodeControl } from '../../../node/control/node-control.js';
import { parseAddress } from '../../../system/address.js';
import { isFullyConnected, isSelfOrganizing, type NetworkMembership } from '../../scenario/membership.js';
import { validateTestbedNodeName } from '../../scenario/node-name.js';
import { courseOfNetwork } from '../../scenario/programs/external-program.js';
import type { EngineKind, NodeState, RestartMemory, ScenarioNode } from '../../scenario/scenario-node.js';
import { toTopology } from '../../scenario/topology/links.js';
import { cannotKeepStateError, type Engine, type Instance, type Neighbors, type NetworkCounts } from '../engine.js';
import { TrafficInference } from '../foreign-nodes/traffic-inference.js';
import {
  type NetworkObserver,
  NetworkObservers,
  type NodeStateChange,
  type ObservedNodeInfo,
} from '../network-observer.js';
import {
  checkClusterNode,
  type EngineOptions,
  resolveNodeConfig,
  resolveNodeSettings,
  resolveNodeStrategy,
} from '../options.js';
import { NodeDirectories } from './node-directories.js';
import {
  closeOnFailure,
  NodeCommandQueue,
  type NodeInit,
  type NodeInstance,
  NodeSlot,
  waitForAll,
} from './node-instance.js';
import { SwitchProxy } from './proxy/switch-proxy.js';
import { UdpProxy } from './proxy/udp-proxy.js';
import { RealTime } from './real-time.js';
import { type LinksContext, pollSockets, type SocketLinks } from './socket-links.js';
import { SocketPeers } from './socket-peers.js';

/**
 * Delay between a read of a version vector and the refresh that it causes, in milliseconds. The delay limits the request
 * rate during a wait.
 */
const VECTOR_REFRESH_DELAY_MS = 200;

/**
 * An engine whose nodes use real sockets. Datagrams pass through links that apply the faults, by default a `UdpProxy`.
 * Subclasses decide where the nodes run.
 */
export abstract class SocketEngine<Links extends SocketLinks = SocketLinks> implements Engine {
  abstract readonly kind: EngineKind;
  readonly seed: number;
  readonly time: RealTime;
  readonly membership: NetworkMembership | undefined;
  /** Decodes the traffic on the links, if it has observers, and infers the state of external nodes. */
  readonly traffic: TrafficInference;
  protected readonly socketLinks: Links;
  protected readonly directories: NodeDirectories;
  readonly names: string[] = [];
  readonly stoppedOnRequest = new Set<number>();
  /** Node indexes by name. Indexes and names are never reused. */
  private readonly indexes = new Map<string, number>();
  readonly peerLinks: SocketPeers;
  private readonly slots: NodeSlot[] = [];
  private readonly observers = new NetworkObservers(() => this.subscribeAll());
  private subscribedKinds: ReadonlySet<EventKind> = new Set();
  private readonly commands = new NodeCommandQueue();
  /** Resolves when all running nodes have confirmed the current event subscription. */
  private subscribed: Promise<unknown> = Promise.resolve();
  private mayHaveRouteRumors = false;
  private isRefreshScheduled = false;
  private closing: Promise<void> | undefined;

  protected constructor(
    protected readonly options: EngineOptions,
    createLinks: (context: LinksContext) => Links = (context) =>
      (isFullyConnected(options) ? new SwitchProxy(context) : new UdpProxy(context)) as SocketLinks as Links,
  ) {
    const { names, observers: networkObservers } = this;
    this.seed = options.seed;
    this.membership = options.membership;
    this.directories = new NodeDirectories(options);
    const time = new RealTime(networkObservers);
    this.time = time;
    const format = courseOfNetwork(options.programs).datagrams;
    const links = createLinks({
      behavior: options.behavior,
      clock: () => time.now,
      networkObservers,
      time,
      names,
      format,
    });
    this.socketLinks = links;
    this.peerLinks = new SocketPeers(this, {
      socketLinks: links,
      observers: networkObservers,
      isSelfOrganizing: isSelfOrganizing(options),
      slotOf: (node) => this.slotOf(node),
      command: (nodes, act) => this.command(nodes, act),
      isClosing: () => this.closing !== undefined,
    });
    this.traffic = new TrafficInference(this, links, networkObservers);
    const { packetObservers = [], datagramObservers = [] } = options.createObservers?.(this.observedNodes()) ?? {};
    for (const observer of datagramObservers) links.observe?.(observer);
    for (const observer of packetObservers) this.traffic.observePackets(observer);
    options.onCreated?.(this);
  }

  /** Starts a node instance and resolves when the instance is up. */
  protected abstract startNode(init: NodeInit): Promise<NodeInstance>;

  /** Releases resources that all nodes share. Called concurrently with stopping the nodes. */
  protected async release(): Promise<void> {}

  /** Starts the initial nodes and links. Closes the engine if a node fails to start or the setup signal aborts. */
  protected start(): Promise<void> {
    return closeOnFailure(this, this.options.setUp?.signal, async () => {
      for (const scenarioNode of this.options.nodes) this.addSlot(scenarioNode);
      await waitForAll(toTopology(this.options.links).edges.map(([a, b]) => this.peerLinks.openLink(a, b)));
      // Start the seed nodes first, so that the other nodes' first attempt to join is not lost.
      const isSeedNode = (node: number): boolean =>
        this.membership?.seedNodes.includes(this.names[node] as string) === true;
      const nodes = [...this.slots.keys()];
      for (const group of [nodes.filter(isSeedNode), nodes.filter((node) => !isSeedNode(node))])
        await waitForAll(group.map((node) => this.startInstance(node)));
    });
  }

  find(name: string): number | undefined {
    return this.indexes.get(name);
  }

  state(node: number): NodeState {
    return this.slotOf(node).state;
  }

  checkNewNode(scenarioNode: ScenarioNode): void {
    checkClusterNode(scenarioNode, this.options);
  }

  async add(scenarioNode: ScenarioNode): Promise<number> {
    this.checkOpen();
    this.checkNewNode(scenarioNode);
    const node = this.addSlot(scenarioNode);
    this.options.linkFaults?.faults.addNode(scenarioNode.name);
    try {
      await this.commands.run([node], () => this.startInstance(node));
    } finally {
      // A node that fails to start keeps its index, so observers must learn that it is not running.
      this.reportChange(node, 'added');
      if (this.state(node) === 'removed') this.reportChange(node, 'removed');
    }
    return node;
  }

  remove(node: number): Promise<void> {
    return this.command([node, ...this.neighbors(node)], async (slot) => {
      slot.checkState('up', 'paused', 'down');
      const isGraceful = slot.state === 'up' && this.membership !== undefined;
      slot.state = 'removed';
      this.peerLinks.chosenLinks?.update(node, []);
      // Notify the observers before the node leaves. Otherwise, another member could report the departure while the
      // observers still consider the node to be running.
      if (isGraceful) this.reportChange(node, 'removed');
      const left = isGraceful ? await Promise.allSettled([slot.instance?.leave?.()]) : [];
      if (isGraceful && this.instance(node).failure !== undefined) this.observers.onLateCrash(node);
      this.socketLinks.attach(node, undefined);
      const unlinked = await Promise.allSettled(
        [...slot.neighbors].map((other) => this.peerLinks.closeLink(node, other)),
      );
      await slot.instance?.end();
      // Free the disk space now, because a network with churn removes nodes for as long as it runs.
      await this.directories.removeDataOf(slot.scenarioNode.name);
      if (!isGraceful) this.reportChange(node, 'removed');
      // Report errors only after the node has been removed. Unlinking can fail if a neighbor is hung, and Windows cannot
      // stop a process gracefully.
      for (const each of [...left, ...unlinked]) if (each.status === 'rejected') throw each.reason;
    });
  }

  async checkHandover(node: number): Promise<void> {
    this.slotOf(node).instance?.checkHandover?.();
  }

  crash(node: number): Promise<void> {
    return this.command([node], async (slot) => {
      await this.peerLinks.refreshUnlisted(node);
      slot.checkState('up', 'paused');
      slot.state = 'down';
      this.socketLinks.attach(node, undefined);
      try {
        await slot.instance?.crash();
      } finally {
        // The call fails if an attached node has just ended, and that node is down too.
        this.reportChange(node, 'crashed');
      }
    });
  }

  checkCanKeepState(node: number): void {
    const { instance, scenarioNode } = this.slots[node] as NodeSlot;
    if (instance?.recover === undefined || instance.control?.closing.aborted === true)
      throw cannotKeepStateError(scenarioNode.name);
  }

  restart(node: number, memory: RestartMemory): Promise<void> {
    return this.command([node], async (slot) => {
      slot.checkState('down');
      if (memory === 'lost') return this.startInstance(node);
      await this.recover(node, slot);
      this.reportChange(node, 'restarted');
    });
  }

  pause(node: number): Promise<void> {
    return this.command([node], async (slot) => {
      await this.peerLinks.refreshUnlisted(node);
      // A paused node counts toward convergence, but cannot report its version vector.
      await slot.requireUp().remote?.refreshVector();
      const instance = slot.requireUp();
      slot.state = 'paused';
      try {
        await instance.pause();
      } catch (error) {
        if (slot.state === 'paused') slot.state = 'up'; // Windows cannot pause a process.
        throw error;
      }
      this.reportChange(node, 'paused');
    });
  }

  resume(node: number): Promise<void> {
    return this.command([node], async (slot) => {
      slot.checkState('paused');
      const instance = slot.instance as NodeInstance;
      await instance.resume();
      await slot.resume(instance);
      await instance.subscribe(this.kindsToSubscribe());
      this.reportChange(node, 'resumed');
    });
  }

  link(a: number, b: number): Promise<void> {
    return this.peerLinks.link(a, b);
  }

  unlink(a: number, b: number): Promise<void> {
    return this.peerLinks.unlink(a, b);
  }

  restorePeer(node: number, other: number): Promise<void> {
    return this.peerLinks.restorePeer(node, other);
  }

  areLinked(a: number, b: number): boolean {
    return this.slotOf(a).neighbors.has(b);
  }

  neighbors(node: number): Neighbors {
    return this.slotOf(node).neighbors;
  }

  get counts(): NetworkCounts {
    const slots = this.slots.filter(({ state }) => state !== 'removed');
    const linkEnds = slots.reduce((sum, { neighbors }) => sum + neighbors.size, 0);
    return { nodes: slots.length, up: slots.filter(({ state }) => state === 'up').length, links: linkEnds / 2 };
  }

  publish(node: number, text: string): Promise<number> {
    return this.publishInOrder(node, (instance) => instance.publish(text));
  }

  publishFile(node: number, content: string): Promise<number> {
    return this.publishInOrder(node, (instance) => {
      if (instance.publishFile === undefined)
        throw new PeersterError(
          'UNSUPPORTED',
          `${this.names[node]} cannot publish files; only nodes that implement the EPFL course protocol of 2021 or later support this`,
        );
      return instance.publishFile(content);
    });
  }

  /**
   * Calls `publish` in order with the node's other commands, because a timeline does not wait for its actions to finish.
   * Later commands do not wait for the ID, so that a crash can interrupt a slow client program.
   */
  private async publishInOrder(node: number, publish: (instance: NodeInstance) => Promise<number>): Promise<number> {
    const { id } = await this.command([node], async (slot) => {
      const instance = slot.requireUp();
      await this.subscribed;
      await this.waitForFaults();
      const explain = (error: unknown): never => {
        if (instance.external !== undefined) throw error;
        // If a built-in node stops during the call, the error describes only a symptom, such as a lost connection.
        slot.checkState('up');
        // A stopping node refuses messages throughout its handover, which can outlast a run.
        if (slot.instance === instance && error instanceof PeersterError && error.code === 'CLOSED')
          this.stoppedOnRequest.add(node);
        throw error;
      };
      return { id: publish(instance).catch(explain) };
    });
    return id;
  }

  vector(node: number): readonly Want[] {
    return this.instanceToRead(node)?.vector() ?? [];
  }

  nextId(node: number, origin: string): number {
    return this.instanceToRead(node)?.nextId(origin) ?? 1;
  }

  async refreshVectors(): Promise<void> {
    const running = this.slots.filter(({ state }) => state === 'up');
    await Promise.all(running.map(async ({ instance }) => instance?.remote?.refreshVector()));
    this.time.wakeWaits();
  }

  /**
   * Returns the instance whose version vector is about to be read, and schedules a refresh if that vector is a copy. The
   * refresh wakes the waits, which read again, so refreshes continue exactly as long as a wait depends on the vectors.
   */
  private instanceToRead(node: number): NodeInstance | undefined {
    const { instance } = this.slotOf(node);
    if (instance?.remote === undefined || this.isRefreshScheduled || this.closing !== undefined) return instance;
    this.isRefreshScheduled = true;
    this.time.at(this.time.now + VECTOR_REFRESH_DELAY_MS, () => {
      this.isRefreshScheduled = false;
      void this.refreshVectors();
    });
    return instance;
  }

  instance(node: number): Instance {
    return this.slotOf(node).instance ?? {};
  }

  control(node: number): NodeControl | undefined {
    return this.slotOf(node).instance?.control;
  }

  uiAddress(node: number): string | undefined {
    return this.slotOf(node).instance?.uiAddress;
  }

  gossipAddress(node: number): string | undefined {
    return this.slotOf(node).instance?.gossipAddress;
  }

  printed(node: number): ReturnType<Engine['printed']> {
    const printed = this.slotOf(node).instance?.printed?.();
    return printed?.then((lines) => lines.map(({ wall, text }) => ({ at: this.time.fromWall(wall), text })));
  }

  nodeOf(peer: Peer): number | undefined {
    return this.socketLinks.nodeOf(peer);
  }

  observe(observer: NetworkObserver): () => void {
    return this.observers.add(observer);
  }

  async waitForFaults(): Promise<void> {
    await this.socketLinks.waitForFaults?.();
  }

  close(): Promise<void> {
    return (this.closing ??= this.endAll());
  }

  private async endAll(): Promise<void> {
    this.time.close();
    this.socketLinks.close();
    await Promise.allSettled([...this.slots.map(({ instance }) => instance?.end()), this.release()]);
    await this.directories.remove();
  }

  private command<T>(nodes: readonly number[], act: (slot: NodeSlot) => Promise<T>): Promise<T> {
    return this.commands.run(nodes, async () => {
      this.checkOpen();
      return act(this.slotOf(nodes[0] as number));
    });
  }

  private checkOpen(): void {
    if (this.closing !== undefined) throw new PeersterError('CLOSED', 'the network is closing');
  }

  /** Validates a new node and assigns its index. Throws INVALID_NAME, NAME_IN_USE or INVALID_SETTING. */
  private addSlot(scenarioNode: ScenarioNode): number {
    resolveNodeConfig(this.options, scenarioNode, 0);
    const name = validateTestbedNodeName(scenarioNode.name);
    if (this.indexes.has(name))
      throw new PeersterError(
        'NAME_IN_USE',
        `node name "${name}" has already been used in this network; choose another name`,
      );
    const node = this.names.push(name) - 1;
    this.slots.push(new NodeSlot(scenarioNode));
    this.indexes.set(name, node);
    return node;
  }

  /** Returns the slot of a node. Throws UNKNOWN_NODE if the index is out of range. */
  protected slotOf(node: number): NodeSlot {
    const slot = this.slots[node];
    if (slot === undefined)
      throw new PeersterError('UNKNOWN_NODE', `unknown node index ${node}; the network has ${this.slots.length} nodes`);
    return slot;
  }

  /** Starts a new instance of a node. If the node's first instance fails to start, the node is marked as removed. */
  private async startInstance(node: number): Promise<void> {
    const slot = this.slotOf(node);
    try {
      if (slot.instance !== undefined) {
        await slot.instance.end();
        // Discard the old instance's last datagrams. They come from the same port as those of the new instance.
        await pollSockets();
        this.socketLinks.attach(node, undefined);
      }
      // A restarting instance reports its restored log while it starts. Observers would discard those reports at the
      // restart, so they are held until afterward.
      let held: (() => void)[] | undefined = slot.instance && [];
      const hold =
        <Args extends unknown[]>(report: (...args: Args) => void) =>
        (...args: Args): void =>
          held === undefined ? report(...args) : void held.push(() => report(...args));
      const init = this.createInit(node, slot);
      const instance = await this.startNode({
        ...init,
        onAccepted: hold(init.onAccepted),
        onSkipped: hold(init.onSkipped),
        onMember: hold(init.onMember),
      });
      if (this.closing !== undefined) await instance.end();
      this.checkOpen();
      const isRestart = slot.instance !== undefined;
      slot.start(instance);
      // Observers discard the node's trace at a restart, so they must be notified before the first packet arrives.
      if (isRestart) this.reportChange(node, 'restarted-without-state');
      for (const report of held ?? []) report();
      held = undefined;
      await this.attach(node, instance);
      void this.peerLinks.refreshChosenLinks(node);
    } catch (error) {
      if (slot.instance === undefined) slot.state = 'removed';
      this.checkOpen(); // Closing the network stops the programs that are starting, which is not their failure.
      if (error instanceof PeersterError && error.code === 'PROGRAM_FAILED') this.observers.onStartFailed(node, error);
      throw error;
    }
  }

  private async recover(node: number, slot: NodeSlot): Promise<void> {
    const instance = slot.instance as NodeInstance;
    this.checkCanKeepState(node);
    await instance.recover?.();
    await this.attach(node, instance);
    await slot.resume(instance);
  }

  private async attach(node: number, instance: NodeInstance): Promise<void> {
    this.peerLinks.onAttached(node, instance.gossipAddress);
    await instance.subscribe(this.kindsToSubscribe()); // Otherwise, observers would miss the node's first datagrams.
    this.socketLinks.attach(node, parseAddress(instance.gossipAddress, 'peer'));
  }

  private createInit(node: number, slot: NodeSlot): NodeInit {
    const { observers, socketLinks, time, traffic } = this;
    const instance = slot.instanceCount++;
    const resolved = resolveNodeConfig(this.options, slot.scenarioNode, instance);
    if (resolved.settings.routeRumorInterval > 0) this.mayHaveRouteRumors = true;
    return {
      ...resolved,
      node,
      network: this,
      time,
      previousAddress: slot.instance?.gossipAddress,
      previousUiAddress: slot.instance?.uiAddress,
      data: this.directories.dataOf(slot.scenarioNode.name),
      files: this.directories.files,
      clusterKey: this.options.encrypted === true ? this.directories.clusterKey : undefined,
      peers: [...slot.neighbors].map((other) => this.peerLinks.addressOf(other, node)),
      links: socketLinks,
      addressOf: (name) => {
        const address = socketLinks.addressOf(this.find(name) ?? -1, node);
        return address && formatAddress(address);
      },
      onAccepted: (origin, id, via, at, content) =>
        observers.onAccepted(at, node, origin, id, (via && socketLinks.nodeOf(via)) ?? -1, content),
      onSkipped: (origin, firstId, lastId) => observers.onSkipped(time.now, node, origin, firstId, lastId),
      onEvent: (event) => observers.onEvent(time.now, node, event),
      onMember: (member, reason) => observers.onEvent(time.now, node, { kind: 'member', member, reason }),
      onPeerChange: this.peerLinks.chosenLinks && ((peer) => this.peerLinks.onPeerChange(node, peer)),
      traffic,
      mayHaveRouteRumors: () => this.mayHaveRouteRumors,
      onEnd: () => this.onEnd(node, slot, instance),
    };
  }

  /** Handles the exit of an instance. Observers see an exit that the engine did not cause as the change `crashed`. */
  private onEnd(node: number, slot: NodeSlot, instance: number): void {
    if (slot.instanceCount !== instance + 1 || slot.state === 'removed' || this.closing !== undefined) return;
    // `crash` ends an instance that cannot recover. Other instances outlive the crash, and can still stop or fail.
    if (slot.state === 'down' && slot.instance?.recover === undefined) return;
    if (this.instance(node).failure === undefined) this.stoppedOnRequest.add(node);
    else {
      this.stoppedOnRequest.delete(node); // A node that is dying refuses messages too.
      if (slot.state === 'down') this.observers.onLateCrash(node);
    }
    if (slot.state === 'down') return;
    slot.state = 'down';
    // The datagrams that announce a stop may still be waiting in the proxy's sockets. If the proxy dropped them, the
    // neighbors would take the stop for a crash.
    if (this.stoppedOnRequest.has(node)) void pollSockets().then(() => this.socketLinks.attach(node, undefined));
    else this.socketLinks.attach(node, undefined);
    this.reportChange(node, 'crashed');
  }

  private reportChange(node: number, change: NodeStateChange): void {
    if (change === 'crashed') this.peerLinks.chosenLinks?.update(node, []);
    else void this.peerLinks.refreshChosenLinks(node);
    this.observers.onNodeChange(this.time.now, node, change);
  }

  /** Returns the event kinds that the observers want, except those that `NodeInit.onMember` reports. */
  private kindsToSubscribe(): ReadonlySet<EventKind> {
    return new Set([...this.observers.wantedKinds()].filter((kind) => kind !== 'member'));
  }

  /** Updates the event subscriptions of all running nodes to match the observers. */
  private subscribeAll(): void {
    const kinds = this.kindsToSubscribe();
    // Keep the existing streams if possible, because resubscribing can miss events.
    if (kinds.size === this.subscribedKinds.size && [...kinds].every((kind) => this.subscribedKinds.has(kind))) return;
    this.subscribedKinds = kinds;
    const running = this.slots.flatMap(({ state, instance }) =>
      state === 'up' && instance !== undefined ? [instance] : [],
    );
    this.subscribed = Promise.all(running.map((instance) => instance.subscribe(kinds)));
  }

  private observedNodes(): ObservedNodeInfo {
    const { socketLinks, options, time } = this;
    return {
      nameOf: (node) => this.names[node] ?? '',
      settingsOf: (node) => resolveNodeSettings(this.slotOf(node).scenarioNode, options.settings),
      isSimple: (node) => resolveNodeStrategy(this.slotOf(node).scenarioNode, options).isSimple === true,
      toWall: (at) => time.toWall(at),
      addressOf: (node) => socketLinks.nodeAddress(node),
    };
  }
}
