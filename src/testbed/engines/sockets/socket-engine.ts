// The base class of the engines whose nodes use real UDP sockets and real time: `local`, `processes` and `attached`.
//
// `SocketEngine` implements the node lifecycle and the link commands. Subclasses start the node instances, and a
// `SocketLinks` implementation (by default the UDP proxy) carries the datagrams and applies the faults. Commands that
// involve the same node run in submission order. Closing the engine releases all nodes and temporary files.
//
// The engine does not poll its nodes. It requests version vectors after they are read, and peer lists after they change.

import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { formatAddress } from '../../../core/protocol/address.js';
import type { Peer } from '../../../core/protocol/context.js';
import { PeersterError } from '../../../core/protocol/errors.js';
import type { EventKind } from '../../../core/protocol/events.js';
import type { Member } from '../../../core/protocol/member.js';
import type { Want } from '../../../core/protocol/packet.js';
import type { UnconfirmedPrivateMessages } from '../../../core/unicast-services.js';
import { createClusterKeyFile } from '../../../node/cluster-key-file.js';
import type { NodeControl, PeerChange } from '../../../node/control/node-control.js';
import { resolveHosts } from '../../../node/udp/addresses/hosts.js';
import { parseAddress } from '../../../system/address.js';
import { makeTemporaryDirectory, toDirectoryName } from '../../../system/partial-files.js';
import {
  checkLinksCanChange,
  isFullyConnected,
  isSelfOrganizing,
  type NetworkMembership,
} from '../../scenario/membership.js';
import { validateTestbedNodeName } from '../../scenario/node-name.js';
import type { SocketAddress } from '../../scenario/programs/courses/course.js';
import { courseOfNetwork } from '../../scenario/programs/external-program.js';
import type { EngineKind, NodeState, RestartMemory, ScenarioNode } from '../../scenario/scenario-node.js';
import { toTopology } from '../../scenario/topology/links.js';
import { ChosenLinks } from '../chosen-links.js';
import {
  cannotKeepStateError,
  checkNewPeer,
  type Engine,
  type Neighbors,
  type PeerLinks,
  selfLinkError,
  unknownAddressError,
} from '../engine.js';
import type { ExternalNode } from '../foreign-nodes/external-node.js';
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
import {
  closeOnFailure,
  NodeCommandQueue,
  type NodeInit,
  type NodeInstance,
  NodeSlot,
  waitForAll,
} from './node-instance.js';
import { SwitchProxy } from './proxy/switch-proxy.js';
import { UdpProxy, type UdpProxyOptions } from './proxy/udp-proxy.js';
import { RealTime } from './real-time.js';

/**
 * Carries datagrams between nodes on real sockets and applies the faults. `AttachedLinks` omits the optional proxy
 * methods, because datagrams between attached nodes do not pass through this process.
 */
export type SocketLinks = Pick<UdpProxy, 'unlink' | 'addressOf' | 'attach' | 'nodeAddress' | 'nodeOf' | 'close'> &
  Partial<Pick<UdpProxy, 'observe' | 'greet' | 'strayPortOf'>> & {
    /** Opens a link between two nodes. Returns a promise only if the link is not usable immediately. */
    link(a: number, b: number): Promise<void> | void;
    /** Resolves when every node has applied the active faults. Absent if faults always take effect immediately. */
    readonly waitForFaults?: () => Promise<unknown>;
  };

/** The engine state that a `SocketLinks` implementation is created with. */
export interface LinksContext extends UdpProxyOptions {
  readonly networkObservers: NetworkObservers;
  readonly time: RealTime;
  /** Node names by index. */
  readonly names: readonly string[];
}

/**
 * Delay between a read of a version vector and the refresh that it causes, in milliseconds. The delay limits the request
 * rate during a wait.
 */
const VECTOR_REFRESH_DELAY_MS = 200;

/** Delay before a failed request for a node's peers is repeated, in milliseconds. */
const PEER_RETRY_DELAY_MS = 1_000;

/**
 * An engine whose nodes use real sockets. Datagrams pass through links that apply the faults, by default a `UdpProxy`.
 * Subclasses decide where the nodes run.
 */
export abstract class SocketEngine<Links extends SocketLinks = SocketLinks> implements Engine, PeerLinks {
  abstract readonly kind: EngineKind;
  readonly seed: number;
  readonly time: RealTime;
  readonly membership: NetworkMembership | undefined;
  /** Maintains the links if the cluster is self-organizing. */
  private readonly chosenLinks: ChosenLinks | undefined;
  /** Decodes the traffic on the links, if it has observers, and infers the state of external nodes. */
  readonly traffic: TrafficInference;
  protected readonly socketLinks: Links;
  protected readonly directories: NodeDirectories;
  readonly names: string[] = [];
  /** Node indexes by name. Indexes and names are never reused. */
  private readonly indexes = new Map<string, number>();
  readonly peerLinks: PeerLinks = this;
  /**
   * Node indexes by every address (ip:port) that has led to the node: its gossip addresses and the addresses of its
   * links. An entry outlives its socket, because a client may still use the address.
   */
  private readonly nodeByAddress = new Map<string, number>();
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
    if (isSelfOrganizing(options)) this.chosenLinks = new ChosenLinks((a, b, isUp) => this.onChosenLink(a, b, isUp));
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
      await waitForAll(toTopology(this.options.links).edges.map(([a, b]) => this.openLink(a, b)));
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
      this.chosenLinks?.update(node, []);
      // Notify the observers before the node leaves. Otherwise, another member could report the departure while the
      // observers still consider the node to be running.
      if (isGraceful) this.reportChange(node, 'removed');
      const left = isGraceful ? await Promise.allSettled([slot.instance?.leave?.()]) : [];
      if (isGraceful && this.failureOf(node) !== undefined) this.observers.onLeaveFailed(node);
      this.socketLinks.attach(node, undefined);
      const unlinked = await Promise.allSettled([...slot.neighbors].map((other) => this.closeLink(node, other)));
      await slot.instance?.end();
      // Free the disk space now, because a network with churn removes nodes for as long as it runs.
      await this.directories.removeDataOf(slot.scenarioNode.name);
      if (!isGraceful) this.reportChange(node, 'removed');
      // Report errors only after the node has been removed. Unlinking can fail if a neighbor is hung, and Windows cannot
      // stop a process gracefully.
      for (const each of [...left, ...unlinked]) if (each.status === 'rejected') throw each.reason;
    });
  }

  crash(node: number): Promise<void> {
    return this.command([node], async (slot) => {
      await this.refreshUnlisted(node);
      slot.checkState('up', 'paused');
      slot.state = 'down';
      this.socketLinks.attach(node, undefined);
      await slot.instance?.crash();
      this.reportChange(node, 'crashed');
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
      await this.refreshUnlisted(node);
      // A paused node counts toward convergence, but cannot report its version vector.
      await slot.requireUp().refreshVector?.();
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
    return this.command([a, b], async () => {
      checkLinksCanChange(this);
      for (const node of [a, b]) this.slotOf(node).checkState('up', 'paused', 'down');
      if (a === b) throw selfLinkError(this.names[a] as string);
      if (this.areLinked(a, b)) throw this.linkError(a, b, 'are already linked');
      await this.openLink(a, b);
      const results = await Promise.allSettled([this.addPeer(a, b), this.addPeer(b, a)]);
      // The link exists even if a hung node failed to add the peer.
      this.observers.onLinkChange(this.time.now, a, b, true);
      for (const each of results) if (each.status === 'rejected') throw each.reason;
    });
  }

  unlink(a: number, b: number): Promise<void> {
    return this.command([a, b], () => {
      checkLinksCanChange(this);
      return this.closeLink(a, b);
    });
  }

  restorePeer(node: number, other: number): Promise<void> {
    return this.command([node, other], async () => {
      const { unlisted } = this.slotOf(node);
      await this.refreshUnlisted(node);
      if (!unlisted.has(other)) return;
      await this.addPeer(node, other);
      unlisted.delete(other);
    });
  }

  async changePeer(node: number, change: PeerChange, address: string): Promise<string> {
    const other = await this.findByAddress(address);
    if (other !== undefined && this.chosenLinks !== undefined)
      return this.command([node], () => this.changeUnlinkedPeer(node, change, other));
    if (other !== undefined)
      return this.command([node, other], () =>
        change === 'add' ? this.addLinkedPeer(node, other) : this.removeLinkedPeer(node, other),
      );
    // A node outside the network becomes a peer if it sends a packet to a node's gossip address.
    if ((await this.listPeers(node)).includes(address)) return address;
    throw unknownAddressError(address);
  }

  async toSeedAddress(node: number, address: string): Promise<string> {
    if (this.membership === undefined) return address; // The node reports that membership is disabled.
    const other = await this.findByAddress(address);
    if (other === undefined) throw unknownAddressError(address);
    if (other === node) return this.gossipAddress(node) ?? address;
    const seed = this.names[other] as string;
    if (this.chosenLinks === undefined && !this.areLinked(node, other))
      throw new PeersterError(
        'INVALID_ADDRESS',
        `${this.names[node]} has no link to ${seed}; link the two nodes first`,
      );
    // The members of the local engine address each other by name (see `createConnections`).
    return this.kind === 'local' ? seed : this.addressOf(other, node);
  }

  toGossipAddress(address: string): string {
    const node = this.nodeByAddress.get(address);
    return (node === undefined ? undefined : this.gossipAddress(node)) ?? address;
  }

  areLinked(a: number, b: number): boolean {
    return this.slotOf(a).neighbors.has(b);
  }

  neighbors(node: number): Neighbors {
    return this.slotOf(node).neighbors;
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
        // If a built-in node stops during the call, the error describes only a symptom, such as a lost connection.
        if (instance.external === undefined) slot.checkState('up');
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
    await Promise.all(running.map(async ({ instance }) => instance?.refreshVector?.()));
    this.time.wakeWaits();
  }

  /**
   * Returns the instance whose version vector is about to be read, and schedules a refresh if that vector is a copy. The
   * refresh wakes the waits, which read again, so refreshes continue exactly as long as a wait depends on the vectors.
   */
  private instanceToRead(node: number): NodeInstance | undefined {
    const { instance } = this.slotOf(node);
    if (instance?.refreshVector === undefined || this.isRefreshScheduled || this.closing !== undefined) return instance;
    this.isRefreshScheduled = true;
    this.time.at(this.time.now + VECTOR_REFRESH_DELAY_MS, () => {
      this.isRefreshScheduled = false;
      void this.refreshVectors();
    });
    return instance;
  }

  control(node: number): NodeControl | undefined {
    return this.slotOf(node).instance?.control;
  }

  uiAddress(node: number): string | undefined {
    return this.slotOf(node).instance?.uiAddress;
  }

  async fetchMembers(node: number, signal: AbortSignal): Promise<readonly Member[] | undefined> {
    return this.slotOf(node).instance?.fetchMembers?.(signal);
  }

  async fetchUnconfirmedMessages(node: number, signal: AbortSignal): Promise<UnconfirmedPrivateMessages | undefined> {
    return this.slotOf(node).instance?.fetchUnconfirmedMessages?.(signal);
  }

  externalNode(node: number): ExternalNode | undefined {
    return this.slotOf(node).instance?.external;
  }

  failureOf(node: number): string | undefined {
    return this.slotOf(node).instance?.failure;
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
      void this.refreshChosenLinks(node);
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
    this.nodeByAddress.set(instance.gossipAddress, node);
    if (this.chosenLinks !== undefined) this.nodeByAddress.set(this.addressOf(node, node), node);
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
      peers: [...slot.neighbors].map((other) => this.addressOf(other, node)),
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
      onPeerChange: this.chosenLinks && ((peer) => this.onPeerChange(node, peer)),
      traffic,
      mayHaveRouteRumors: () => this.mayHaveRouteRumors,
      onEnd: () => this.onEnd(node, slot, instance),
    };
  }

  /** Handles the exit of an instance. An exit that the engine did not cause is reported as a crash. */
  private onEnd(node: number, slot: NodeSlot, instance: number): void {
    const isExpected = slot.instanceCount !== instance + 1 || (slot.state !== 'up' && slot.state !== 'paused');
    if (isExpected || this.closing !== undefined) return;
    slot.state = 'down';
    this.socketLinks.attach(node, undefined);
    this.reportChange(node, 'crashed');
  }

  private reportChange(node: number, change: NodeStateChange): void {
    if (change === 'crashed') this.chosenLinks?.update(node, []);
    else void this.refreshChosenLinks(node);
    this.observers.onNodeChange(this.time.now, node, change);
  }

  private onPeerChange(node: number, peer: Peer | undefined): void {
    void this.refreshChosenLinks(node);
    // If a client adds a peer through a node's UIPort, that node reports no event. The peer then discovers the node and
    // reports an event, so refresh the links of both nodes.
    const other = peer && this.nodeOf(peer);
    if (other !== undefined) void this.refreshChosenLinks(other);
  }

  /** Updates the links of a self-organizing cluster from the current peers of a node, if the node is up. */
  private async refreshChosenLinks(node: number): Promise<void> {
    if (this.chosenLinks === undefined) return;
    await setImmediate(); // A node in this process may be in the middle of changing its peers.
    const slot = this.slotOf(node);
    const { instance } = slot;
    const isUp = (): boolean => this.closing === undefined && slot.instance === instance && slot.state === 'up';
    // A node that does not respond keeps its last known peers until a later attempt succeeds.
    const retry = () =>
      void this.time.at(this.time.now + PEER_RETRY_DELAY_MS, () => void this.refreshChosenLinks(node));
    const addresses = isUp() ? await instance?.listPeers?.().catch(() => (isUp() ? retry() : undefined)) : undefined;
    const peers = addresses?.flatMap((address) => this.nodeOf(parseAddress(address, 'peer')) ?? []);
    if (peers !== undefined && isUp()) this.chosenLinks.update(node, peers);
  }

  private onChosenLink(a: number, b: number, isUp: boolean): void {
    this.slotOf(a).neighbors[isUp ? 'add' : 'delete'](b);
    this.slotOf(b).neighbors[isUp ? 'add' : 'delete'](a);
    this.observers.onLinkChange(this.time.now, a, b, isUp);
  }

  /** Adds or removes a fixed peer in a self-organizing cluster, whose links follow the nodes' peers. */
  private async changeUnlinkedPeer(node: number, change: PeerChange, other: number): Promise<string> {
    const instance = this.slotOf(node).requireUp();
    if (change === 'add') checkNewPeer(this, node, other);
    const address = this.addressOf(other, node);
    await (change === 'add' ? instance.addPeer(address) : instance.removePeer(address));
    await this.refreshChosenLinks(node);
    return address;
  }

  /** Opens a link without adding the nodes to each other's peers. */
  private async openLink(a: number, b: number): Promise<void> {
    await this.socketLinks.link(a, b);
    this.joinSlots(a, b);
  }

  /**
   * Synchronously links `node` to `other` on behalf of a dissemination strategy. The link stays open after the nodes
   * disconnect.
   *
   * @returns The address at which `node` reaches `other`, or undefined if `other` was removed or no socket is
   *   available.
   */
  protected linkForStrategy(node: number, other: number): SocketAddress | undefined {
    // With membership, an attempt to reach a node must not create a link that the topology does not have.
    if (this.membership !== undefined) return this.socketLinks.addressOf(other, node);
    if (this.state(other) === 'removed') return undefined;
    if (!this.areLinked(node, other)) {
      try {
        void this.socketLinks.link(node, other);
      } catch {
        return undefined;
      }
      this.joinSlots(node, other);
      this.observers.onLinkChange(this.time.now, node, other, true);
    }
    return this.socketLinks.addressOf(other, node);
  }

  private joinSlots(a: number, b: number): void {
    for (const [node, other] of [
      [a, b],
      [b, a],
    ] as const) {
      this.slotOf(node).neighbors.add(other);
      // The address is missing if the engine closed while the link was being opened.
      const address = this.socketLinks.addressOf(other, node);
      if (address !== undefined) this.nodeByAddress.set(formatAddress(address), other);
    }
  }

  /** Returns the index of the node that a name or an address refers to, or undefined if there is no such node. */
  private async findByAddress(text: string): Promise<number | undefined> {
    const known = this.find(text) ?? this.nodeByAddress.get(text);
    if (known !== undefined) return known;
    try {
      const address = parseAddress(text, 'peer');
      const [host] = await resolveHosts(address, { host: '0.0.0.0', port: 0, family: 4 });
      const peer = { host, port: address.port };
      return this.nodeByAddress.get(formatAddress(peer)) ?? this.nodeOf(peer);
    } catch {
      return undefined;
    }
  }

  /** Makes `other` a peer of `node` and links them if necessary. `other` discovers `node` from its first packet. */
  private async addLinkedPeer(node: number, other: number): Promise<string> {
    const slot = this.slotOf(node);
    slot.checkState('up');
    checkNewPeer(this, node, other);
    if (!this.areLinked(node, other)) {
      await this.openLink(node, other);
      this.observers.onLinkChange(this.time.now, node, other, true);
      this.markUnlisted(other, node);
    }
    await this.addPeer(node, other);
    slot.unlisted.delete(other);
    return this.addressOf(other, node);
  }

  /** Removes `other` from the peers of `node`, and closes their link unless `other` still has `node` as a peer. */
  private async removeLinkedPeer(node: number, other: number): Promise<string> {
    const slot = this.slotOf(node);
    const instance = slot.requireUp();
    if (!this.areLinked(node, other)) return this.gossipAddress(other) ?? instance.gossipAddress;
    const address = this.addressOf(other, node);
    await instance.removePeer(address);
    this.markUnlisted(node, other);
    await this.refreshUnlisted(other);
    if (this.slotOf(other).unlisted.has(node)) await this.closeLink(node, other);
    return address;
  }

  private markUnlisted(node: number, other: number): void {
    this.slotOf(node).unlisted.add(other);
    this.observers.onPeerUnlisted(this.time.now, node, other);
  }

  /**
   * Updates `NodeSlot.unlisted` with the peers that a node has discovered since the last check. Call this method before
   * pausing or crashing the node, because it cannot be queried afterward. A hung node keeps its last known state.
   */
  private async refreshUnlisted(node: number): Promise<void> {
    const { unlisted, state } = this.slotOf(node);
    if (unlisted.size === 0 || state !== 'up') return;
    for (const address of await this.listPeers(node).catch(() => []))
      unlisted.delete(this.nodeOf(parseAddress(address, 'peer')) ?? -1);
  }

  private async listPeers(node: number): Promise<readonly string[]> {
    const instance = this.slotOf(node).requireUp();
    return instance.listPeers?.() ?? instance.external?.record.peers().map(({ peer }) => formatAddress(peer)) ?? [];
  }

  /** Closes a link, then removes each node from the other's peers. Throws INVALID_STATE if the nodes are not linked. */
  private async closeLink(a: number, b: number): Promise<void> {
    if (!this.areLinked(a, b)) throw this.linkError(a, b, 'are not linked');
    const [ofA, ofB] = [this.addressOf(a, b), this.addressOf(b, a)];
    const [slotA, slotB] = [this.slotOf(a), this.slotOf(b)];
    this.socketLinks.unlink(a, b);
    slotA.neighbors.delete(b);
    slotB.neighbors.delete(a);
    slotA.unlisted.delete(b);
    slotB.unlisted.delete(a);
    this.observers.onLinkChange(this.time.now, a, b, false);
    await Promise.all([
      slotA.runWhenUp((instance) => removeUnlinkedPeer(instance, ofB)),
      slotB.runWhenUp((instance) => removeUnlinkedPeer(instance, ofA)),
    ]);
  }

  private linkError(a: number, b: number, reason: string): PeersterError {
    return new PeersterError('INVALID_STATE', `${this.names[a]} and ${this.names[b]} ${reason}`);
  }

  private addPeer(node: number, peer: number): Promise<void> {
    const address = this.addressOf(peer, node);
    return this.slotOf(node).runWhenUp((instance) => instance.addPeer(address));
  }

  /** Returns the address at which `seenBy` reaches its neighbor `node`. */
  private addressOf(node: number, seenBy: number): string {
    return formatAddress(this.socketLinks.addressOf(node, seenBy) as SocketAddress);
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

/**
 * Removes the peer at a closed link's address. A datagram that is still in the node's socket buffer makes the node
 * rediscover the peer, so the removal is repeated after the node has read its socket.
 */
async function removeUnlinkedPeer(instance: NodeInstance, address: string): Promise<void> {
  await instance.removePeer(address);
  if (instance.external !== undefined) return;
  await pollSockets();
  await instance.removePeer(address);
}

/** Resolves after the event loop has polled its sockets, which it does at least once between two immediates. */
async function pollSockets(): Promise<void> {
  await setImmediate();
  await setImmediate();
}

/** Options for removing directories. Retries are needed because logs may still be writing. */
const REMOVE_OPTIONS = { recursive: true, force: true, maxRetries: 5 };

/**
 * Manages the data directories, cluster key and API token of a network's nodes. Only the current user can read the
 * temporary directory.
 */
class NodeDirectories {
  private root: string | undefined;

  constructor(private readonly options: Pick<EngineOptions, 'storage' | 'hasPrivateDirectory'>) {}

  /** A temporary directory that is created on first use and removed when the network closes. */
  get temporary(): string {
    return (this.root ??= makeTemporaryDirectory('nodes'));
  }

  /** Path of a file with a random cluster key, which is created on first use. */
  get clusterKey(): string {
    const file = join(this.temporary, '.cluster.key');
    createClusterKeyFile(file);
    return file;
  }

  /** The directories for shared files and downloads, if the network has its own. No data directory starts with a dot. */
  get files(): NodeInit['files'] {
    if (this.options.hasPrivateDirectory !== true) return undefined;
    const parent = join(this.temporary, '.files');
    return { shared: join(parent, '_SharedFiles'), downloads: join(parent, '_Downloads') };
  }

  /** Returns a node's data directory, or undefined if the network does not persist logs. */
  dataOf(name: string): string | undefined {
    return this.options.storage === undefined ? undefined : join(this.temporary, toDirectoryName(name));
  }

  /**
   * Generates a bearer token for the nodes' APIs and writes it to a private file. Returns the token and the file's
   * path.
   */
  createToken() {
    const [token, file] = [randomBytes(32).toString('hex'), join(this.temporary, '.token')];
    writeFileSync(file, token, { mode: 0o600 });
    return { token, file };
  }

  async removeDataOf(name: string): Promise<void> {
    const directory = this.dataOf(name);
    if (directory !== undefined) await rm(directory, REMOVE_OPTIONS);
  }

  async remove(): Promise<void> {
    if (this.root !== undefined) await rm(this.root, REMOVE_OPTIONS);
  }
}
