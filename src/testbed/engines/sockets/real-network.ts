// Networks whose nodes have real sockets, be they in this process or in others: nodes are started, crashed and brought back, links are played by a
// proxy, and everything ends with the network.
import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { formatAddress } from '../../../core/protocol/address.js';
import type { Peer } from '../../../core/protocol/context.js';
import { PeersterError } from '../../../core/protocol/errors.js';
import { validateTestbedNodeName } from '../../../core/protocol/node-name.js';
import type { Want } from '../../../core/protocol/packet.js';
import type { NodeControl } from '../../../node/control/node-control.js';
import { makeTemporaryDirectory, toDirectoryName } from '../../../node/storage/partial-files.js';
import { parseAddress } from '../../../node/udp/addresses/address.js';
import type { SocketAddress } from '../../scenario/courses/course.js';
import { courseOfAll } from '../../scenario/programs/external-program.js';
import type { EngineKind, NodeState, RestartMemory, ScenarioNode } from '../../scenario/scenario-node.js';
import { toTopology } from '../../scenario/topology/links.js';
import { type Engine, lostMemory, type Neighbors } from '../engine.js';
import type { ExternalNode } from '../external-node.js';
import { TrafficInference } from '../inference/traffic-inference.js';
import { type NetworkObserver, NetworkObservers, type NodeChange, type ObservedNodes } from '../network-observer.js';
import { type EngineOptions, resolveNode, settingsOf, strategyOfNode } from '../options.js';
import {
  closeOnFailure,
  NodeCommandQueue,
  type NodeInit,
  type NodeInstance,
  NodeSlot,
  waitForAll,
} from './node-instance.js';
import { UdpProxy, type UdpProxyOptions } from './proxy/udp-proxy.js';
import { RealTime } from './real-time.js';

/** The links between real nodes: what carries their datagrams and applies the faults. What is left out is needed by no node, or no datagram comes here. */
export type SocketLinks = Pick<UdpProxy, 'unlink' | 'addressOf' | 'attach' | 'nodeAddress' | 'nodeOf' | 'close'> &
  Partial<Pick<UdpProxy, 'observe' | 'greet' | 'strayPortOf'>> & {
    /** As that of `UdpProxy`: done at once where it returns no promise. */
    link(a: number, b: number): Promise<void> | void;
    /** Resolves once every node plays the faults in force. Undefined where that is always so. */
    readonly settled?: () => Promise<unknown>;
  };

/** What the links of a network are made for. */
export interface LinksContext extends UdpProxyOptions {
  readonly networkObservers: NetworkObservers;
  readonly time: RealTime;
  /** Of the nodes, by number. */
  readonly names: readonly string[];
}

/**
 * A network of nodes on real sockets. Their datagrams go over links that apply the faults, by default those of a proxy. Subclasses decide where the
 * nodes run.
 */
export abstract class RealNetwork<Links extends SocketLinks = SocketLinks> implements Engine {
  abstract readonly kind: EngineKind;
  readonly seed: number;
  readonly time: RealTime;
  /** The packets on the links, which are decoded only if they are observed. */
  readonly traffic: TrafficInference;
  protected readonly socketLinks: Links;
  protected readonly directories: NodeDirectories;
  readonly names: string[] = [];
  /** By name. Numbers and names are never used again. */
  private readonly numbers = new Map<string, number>();
  private readonly slots: NodeSlot[] = [];
  private readonly observers = new NetworkObservers(() => this.subscribeAll());
  private subscribedKinds: ReturnType<NetworkObservers['wantedKinds']> = new Set();
  private readonly commands = new NodeCommandQueue();
  /** Resolves once the nodes report the wanted events. */
  private subscribed: Promise<unknown> = Promise.resolve();
  private mayHaveRouteRumors = false;
  private closing: Promise<void> | undefined;

  protected constructor(
    protected readonly options: EngineOptions,
    createLinks: (context: LinksContext) => Links = (context) => new UdpProxy(context) as SocketLinks as Links,
  ) {
    const { names, observers: networkObservers } = this;
    this.seed = options.seed;
    this.directories = new NodeDirectories(options);
    const time = new RealTime(networkObservers);
    this.time = time;
    const format = courseOfAll(options.programs).datagrams;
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

  /** Starts a node and resolves once it is up. */
  protected abstract startNode(init: NodeInit): Promise<NodeInstance>;

  /** Releases what belongs to no single node. Called while the nodes end. */
  protected async release(): Promise<void> {}

  /** Starts the nodes of the options. If one fails or the signal aborts, all are closed. */
  protected start(): Promise<void> {
    return closeOnFailure(this, this.options.setUp?.signal, async () => {
      for (const scenarioNode of this.options.nodes) this.addSlot(scenarioNode);
      await waitForAll(toTopology(this.options.links).edges.map(([a, b]) => this.openLink(a, b)));
      await waitForAll(this.slots.map((_, node) => this.startInstance(node)));
    });
  }

  find(name: string): number | undefined {
    return this.numbers.get(name);
  }

  state(node: number): NodeState {
    return this.slotOf(node).state;
  }

  async add(scenarioNode: ScenarioNode): Promise<number> {
    this.checkOpen();
    const node = this.addSlot(scenarioNode);
    await this.commands.run([node], () => this.startInstance(node));
    this.reportChange(node, 'added');
    return node;
  }

  remove(node: number): Promise<void> {
    return this.command([node, ...this.neighbors(node)], async (slot) => {
      slot.checkState('up', 'paused', 'down');
      slot.state = 'removed';
      this.socketLinks.attach(node, undefined);
      const unlinked = await Promise.allSettled([...slot.neighbors].map((other) => this.closeLink(node, other)));
      await slot.instance?.end();
      await this.directories.removeDataOf(slot.scenarioNode.name); // another node may have the name one day
      this.reportChange(node, 'removed');
      for (const each of unlinked) if (each.status === 'rejected') throw each.reason; // a neighbor that hangs
    });
  }

  crash(node: number): Promise<void> {
    return this.command([node], async (slot) => {
      slot.checkState('up', 'paused');
      slot.state = 'down';
      this.socketLinks.attach(node, undefined);
      await slot.instance?.crash();
      this.reportChange(node, 'crashed');
    });
  }

  restart(node: number, memory: RestartMemory): Promise<void> {
    return this.command([node], async (slot) => {
      slot.checkState('down');
      if (memory === 'kept') await this.recover(node, slot);
      else await this.startInstance(node);
      this.reportChange(node, memory === 'kept' ? 'restarted' : 'restarted-without-state');
    });
  }

  pause(node: number): Promise<void> {
    return this.command([node], async (slot) => {
      const instance = slot.requireUp();
      slot.state = 'paused';
      await instance.pause();
      this.reportChange(node, 'paused');
    });
  }

  resume(node: number): Promise<void> {
    return this.command([node], async (slot) => {
      slot.checkState('paused');
      const instance = slot.instance as NodeInstance;
      await instance.resume();
      await slot.resume(instance);
      await instance.subscribe(this.observers.wantedKinds());
      this.reportChange(node, 'resumed');
    });
  }

  link(a: number, b: number): Promise<void> {
    return this.command([a, b], async () => {
      for (const node of [a, b]) this.slotOf(node).checkState('up', 'paused', 'down');
      if (a === b || this.areLinked(a, b)) throw this.refusal(a, b, 'are already linked');
      await this.openLink(a, b);
      const told = await Promise.allSettled([this.addPeer(a, b), this.addPeer(b, a)]);
      this.observers.onLinkChange(this.time.now, a, b, true); // it is there, also where a node hangs and was not told
      for (const each of told) if (each.status === 'rejected') throw each.reason;
    });
  }

  unlink(a: number, b: number): Promise<void> {
    return this.command([a, b], () => this.closeLink(a, b));
  }

  areLinked(a: number, b: number): boolean {
    return this.slotOf(a).neighbors.has(b);
  }

  neighbors(node: number): Neighbors {
    return this.slotOf(node).neighbors;
  }

  async publish(node: number, text: string): Promise<number> {
    this.checkOpen();
    await this.subscribed;
    if (this.socketLinks.settled !== undefined) await this.settled(); // links in this process are as they should be at once
    return this.slotOf(node).requireUp().publish(text);
  }

  async publishFile(node: number, content: string): Promise<number> {
    const instance = this.slotOf(node).requireUp();
    if (instance.publishFile === undefined)
      throw new PeersterError(
        'UNSUPPORTED',
        `${this.names[node]} does not support publishing files; this requires a node for the EPFL course (2021 or later)`,
      );
    return instance.publishFile(content);
  }

  vector(node: number): readonly Want[] {
    return this.slotOf(node).instance?.vector() ?? [];
  }

  nextId(node: number, origin: string): number {
    return this.slotOf(node).instance?.nextId(origin) ?? 1;
  }

  control(node: number): NodeControl | undefined {
    return this.slotOf(node).instance?.control;
  }

  uiAddress(node: number): string | undefined {
    return this.slotOf(node).instance?.uiAddress;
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

  async settled(): Promise<void> {
    await this.socketLinks.settled?.();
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

  /** Gives a node its number. Throws INVALID_NAME, NAME_IN_USE, INVALID_SETTING. */
  private addSlot(scenarioNode: ScenarioNode): number {
    resolveNode(this.options, scenarioNode, 0);
    const name = validateTestbedNodeName(scenarioNode.name);
    if (this.numbers.has(name))
      throw new PeersterError(
        'NAME_IN_USE',
        `node name "${name}" has already been used in this network; choose another name`,
      );
    const node = this.names.push(name) - 1;
    this.slots.push(new NodeSlot(scenarioNode));
    this.numbers.set(name, node);
    return node;
  }

  /** Throws UNKNOWN_NODE. */
  private slotOf(node: number): NodeSlot {
    const slot = this.slots[node];
    if (slot === undefined)
      throw new PeersterError('UNKNOWN_NODE', `unknown node index ${node}; the network has ${this.slots.length} nodes`);
    return slot;
  }

  /** Starts a new instance of a node. If the first one fails, the node is gone. */
  private async startInstance(node: number): Promise<void> {
    const slot = this.slotOf(node);
    try {
      await slot.instance?.end();
      const instance = await this.startNode(this.initOf(node, slot));
      if (this.closing !== undefined) await instance.end();
      this.checkOpen();
      slot.start(instance);
      await this.attach(node, instance);
    } catch (error) {
      if (slot.instance === undefined) slot.state = 'removed';
      throw error;
    }
  }

  private async recover(node: number, slot: NodeSlot): Promise<void> {
    const instance = slot.instance as NodeInstance;
    if (instance.recover === undefined) throw lostMemory(slot.scenarioNode.name);
    await instance.recover();
    await this.attach(node, instance);
    await slot.resume(instance);
  }

  private attach(node: number, instance: NodeInstance): Promise<void> {
    this.socketLinks.attach(node, parseAddress(instance.gossipAddress, 'peer'));
    return instance.subscribe(this.observers.wantedKinds());
  }

  private initOf(node: number, slot: NodeSlot): NodeInit {
    const { observers, socketLinks, time, traffic } = this;
    const instance = slot.instanceCount++;
    const resolved = resolveNode(this.options, slot.scenarioNode, instance);
    if (resolved.settings.routeRumorInterval > 0) this.mayHaveRouteRumors = true;
    return {
      ...resolved,
      node,
      network: this,
      time,
      data: this.directories.dataOf(slot.scenarioNode.name),
      peers: [...slot.neighbors].map((other) => this.addressOf(other, node)),
      links: socketLinks,
      addressOf: (name) => {
        const address = socketLinks.addressOf(this.find(name) ?? -1, node);
        return address && formatAddress(address);
      },
      onAccepted: (origin, id, via, at) =>
        observers.onAccepted(at, node, origin, id, (via && socketLinks.nodeOf(via)) ?? -1),
      onEvent: (event) => observers.onEvent(time.now, node, event),
      traffic,
      mayHaveRouteRumors: () => this.mayHaveRouteRumors,
      onEnd: () => this.onEnd(node, slot, instance),
    };
  }

  /** A node has ended by itself, or was ended from outside. */
  private onEnd(node: number, slot: NodeSlot, instance: number): void {
    const isExpected = slot.instanceCount !== instance + 1 || (slot.state !== 'up' && slot.state !== 'paused');
    if (isExpected || this.closing !== undefined) return;
    slot.state = 'down';
    this.socketLinks.attach(node, undefined);
    this.reportChange(node, 'crashed');
  }

  private reportChange(node: number, change: NodeChange): void {
    this.observers.onNodeChange(this.time.now, node, change);
  }

  /** Opens a link. The nodes do not know it yet. */
  private async openLink(a: number, b: number): Promise<void> {
    await this.socketLinks.link(a, b);
    this.joinSlots(a, b);
  }

  /**
   * Links a node with another one, in a step of that node, and returns the address by which it knows it. Undefined: the other one is gone, or there are no sockets
   * left. The link stays when the two forget one another.
   */
  protected reach(node: number, other: number): SocketAddress | undefined {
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
    this.slotOf(a).neighbors.add(b);
    this.slotOf(b).neighbors.add(a);
  }

  /** Closes the link, then removes each node from the other's peers. Throws INVALID_STATE. */
  private async closeLink(a: number, b: number): Promise<void> {
    if (!this.areLinked(a, b)) throw this.refusal(a, b, 'are not linked');
    const [ofA, ofB] = [this.addressOf(a, b), this.addressOf(b, a)];
    const [slotA, slotB] = [this.slotOf(a), this.slotOf(b)];
    this.socketLinks.unlink(a, b);
    slotA.neighbors.delete(b);
    slotB.neighbors.delete(a);
    this.observers.onLinkChange(this.time.now, a, b, false);
    await Promise.all([
      slotA.runWhenUp((instance) => instance.removePeer(ofB)),
      slotB.runWhenUp((instance) => instance.removePeer(ofA)),
    ]);
  }

  private refusal(a: number, b: number, why: string): PeersterError {
    return new PeersterError('INVALID_STATE', `${this.names[a]} and ${this.names[b]} ${why}`);
  }

  private addPeer(node: number, peer: number): Promise<void> {
    const address = this.addressOf(peer, node);
    return this.slotOf(node).runWhenUp((instance) => instance.addPeer(address));
  }

  /** Of a neighbor, as the node `seenBy` knows it. */
  private addressOf(node: number, seenBy: number): string {
    return formatAddress(this.socketLinks.addressOf(node, seenBy) as SocketAddress);
  }

  /** Subscribes again to the events that observers want now. */
  private subscribeAll(): void {
    const kinds = this.observers.wantedKinds();
    if (kinds.size === this.subscribedKinds.size && [...kinds].every((kind) => this.subscribedKinds.has(kind))) return; // a new stream has a gap before it
    this.subscribedKinds = kinds;
    const running = this.slots.flatMap(({ state, instance }) =>
      state === 'up' && instance !== undefined ? [instance] : [],
    );
    this.subscribed = Promise.all(running.map((instance) => instance.subscribe(kinds)));
  }

  private observedNodes(): ObservedNodes {
    const { socketLinks, options, time } = this;
    return {
      nameOf: (node) => this.names[node] ?? '',
      settingsOf: (node) => settingsOf(this.slotOf(node).scenarioNode, options.settings),
      isSimple: (node) => strategyOfNode(this.slotOf(node).scenarioNode, options).isSimple === true,
      wall: (at) => time.wall(at),
      addressOf: (node) => socketLinks.nodeAddress(node),
    };
  }
}

/** Logs may still note how far they came. */
const REMOVAL = { recursive: true, force: true, maxRetries: 5 };

/** The data directories of a network's nodes, in which a restarted one finds its log, and their secrets, in a directory that only this user can read. */
class NodeDirectories {
  private root: string | undefined;

  constructor(private readonly options: Pick<EngineOptions, 'storage' | 'dataDirectory'>) {}

  /** Ends with the network. Made when it is first needed. */
  get temporary(): string {
    return (this.root ??= makeTemporaryDirectory('nodes'));
  }

  /** Undefined where nodes have no disk. */
  dataOf(name: string): string | undefined {
    return this.options.storage === undefined ? undefined : join(this.lasting, toDirectoryName(name));
  }

  /**
   * The file of a node's private key, which the node makes; undefined for one that does not sign. A node that starts again without its memory has the
   * same key as before. The name begins with a dot, as that of no node's directory does.
   */
  keyOf({ name, settings }: NodeInit): string | undefined {
    return settings.signatures === 0 ? undefined : join(this.lasting, `.${toDirectoryName(name)}.pem`);
  }

  /** A token for the APIs of the nodes, which nobody has but them and this process, and the file that they read it from. */
  createToken() {
    const [token, file] = [randomBytes(32).toString('hex'), join(this.temporary, '.token')];
    writeFileSync(file, token, { mode: 0o600 });
    return { token, file };
  }

  async removeDataOf(name: string): Promise<void> {
    const directory = this.dataOf(name);
    if (directory !== undefined) await rm(directory, REMOVAL);
  }

  async remove(): Promise<void> {
    if (this.root !== undefined) await rm(this.root, REMOVAL);
  }

  private get lasting(): string {
    return this.options.dataDirectory ?? this.temporary;
  }
}
