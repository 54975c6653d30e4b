// A network of nodes that run already. Each plays the links that lead away from it; what every node is to see is kept here and sent again whenever
// it changes, and a run begins only once every neighbor has answered.
import { randomUUID } from 'node:crypto';
import { hostname, userInfo } from 'node:os';
import { setTimeout } from 'node:timers/promises';
import { fromTimestamp } from '../../../../clients/typescript/src/durations.js';
import { toMilliseconds } from '../../../api/messages/durations.js';
import type { RouteCredentials } from '../../../api/node-route.js';
import { formatAddress } from '../../../core/protocol/address.js';
import type { Peer } from '../../../core/protocol/context.js';
import { invalidSetting, PeersterError } from '../../../core/protocol/errors.js';
import type {
  SentDatagram,
  UpdateAttachmentResponse,
  AttachedLinks as View,
} from '../../../gen/peerster/v1alpha/attachment.js';
import { parseAddress } from '../../../node/udp/addresses/address.js';
import type { AttachedNode } from '../../scenario/attached-node.js';
import type { SocketAddress } from '../../scenario/courses/course.js';
import { checkAttachedFault, type LinkFault } from '../../scenario/faults/fault.js';
import { faultsOfLink } from '../../scenario/links/described-links.js';
import { DROP } from '../../scenario/links/link-rule.js';
import { toFaultMessage } from '../fault-messages.js';
import type { EngineOptions } from '../options.js';
import { RemoteInstance } from '../processes/remote-node.js';
import { closeOnFailure, type NodeInit, type NodeInstance } from '../sockets/node-instance.js';
import { type LinksContext, RealNetwork, type SocketLinks } from '../sockets/real-network.js';
import { NodeAttachment } from './node-attachment.js';

/** Nodes that run already, anywhere. They take part in the run, play the faults on their own links, and are given back as they were. */
export class AttachedNetwork extends RealNetwork<AttachedLinks> {
  readonly kind = 'attached';
  private readonly run = randomUUID();
  private readonly queue: AttachmentQueue;
  private readonly failures = new Map<number, Error>();
  /** What reports the end of the present instance of each node. */
  private readonly onEnds = new Map<number, () => void>();

  private constructor(
    options: EngineOptions,
    private readonly places: ReadonlyMap<string, AttachedNode>,
  ) {
    super(
      options,
      (context) =>
        new AttachedLinks(context, options.playedLinks as NonNullable<EngineOptions['playedLinks']>, (name) =>
          placeIn(places, name),
        ),
    );
    this.queue = new AttachmentQueue(options.nodes.map(({ name }) => placeIn(places, name)));
  }

  /**
   * Throws INVALID_SETTING for a node that is in no list or has another name, UNSUPPORTED for one of another version, and INVALID_STATE for one that
   * cannot be had or does not reach its neighbors. The nodes are as they were then.
   */
  static async open(options: EngineOptions): Promise<AttachedNetwork> {
    const places = new Map((options.attached ?? []).map((place) => [place.name, place]));
    for (const { name } of options.nodes) placeIn(places, name);
    const network = new AttachedNetwork(options, places);
    await network.start();
    await closeOnFailure(network, options.setUp?.signal, () => network.socketLinks.awaitNeighbors());
    return network;
  }

  get clockError(): number {
    return this.socketLinks.clockError;
  }

  checkFault(fault: LinkFault): void {
    checkAttachedFault(fault);
  }

  credentialsOf(node: number): RouteCredentials | undefined {
    return this.socketLinks.find(node)?.credentials;
  }

  override failureOf(node: number): string | undefined {
    return this.failures.get(node)?.message;
  }

  override async remove(node: number): Promise<void> {
    await super.remove(node);
    await this.socketLinks.release(node);
  }

  protected async startNode(init: NodeInit): Promise<NodeInstance> {
    const place = placeIn(this.places, init.name);
    this.onEnds.set(init.node, init.onEnd);
    const known = await this.findAttachment(init.node);
    await known?.setState('up', 'lost');
    const attachment = known ?? (await this.attachNode(init, place));
    return new AttachedInstance(place, attachment, init);
  }

  protected override release(): Promise<void> {
    return this.socketLinks.releaseAll();
  }

  /** Undefined for a node that takes no part yet, or was lost: its program may have been started again, and is taken anew. */
  private async findAttachment(node: number): Promise<NodeAttachment | undefined> {
    if (!this.failures.delete(node)) return this.socketLinks.find(node);
    await this.socketLinks.release(node);
    return undefined;
  }

  private async attachNode(init: NodeInit, place: AttachedNode): Promise<NodeAttachment> {
    const signal = this.options.setUp?.signal;
    const attachment = await this.queue.take(place, async () => {
      const taken = this.createAttachment(init, place);
      return detachOnFailure(taken, () => taken.attach(signal));
    });
    return detachOnFailure(attachment, async () => {
      await attachment.begin(signal);
      await this.socketLinks.add(init.node, attachment);
    });
  }

  /** Throws CallError for credentials that cannot be used. */
  private createAttachment({ node, settings, strategy }: NodeInit, place: AttachedNode): NodeAttachment {
    const { seed, storage } = this.options;
    const asked = {
      settings: { ...settings },
      strategy: strategy.name,
      storage: storage !== undefined,
      seed: BigInt(seed),
    };
    return new NodeAttachment({
      place,
      request: { runId: this.run, holder: holder(), ...asked },
      view: () => this.socketLinks.viewOf(node),
      onUpdated: (view, state) => this.socketLinks.learn(view, state),
      onLost: (error) => {
        this.failures.set(node, error);
        this.onEnds.get(node)?.();
      },
    });
  }
}

/** Runs `act`, and gives the node back if that fails. */
async function detachOnFailure(attachment: NodeAttachment, act: () => Promise<void>): Promise<NodeAttachment> {
  try {
    await act();
    return attachment;
  } catch (error) {
    await attachment.detach();
    throw error;
  }
}

/** Throws INVALID_SETTING. */
function placeIn(places: ReadonlyMap<string, AttachedNode>, name: string): AttachedNode {
  const place = places.get(name);
  if (place !== undefined) return place;
  throw invalidSetting(`node "${name}" is not in the list of attached nodes; add it with its addresses`);
}

/** Who runs this, for others who want the nodes. */
function holder(): string {
  return `${userInfo().username}@${hostname()} (process ${process.pid})`;
}

/** A node that runs already. It survives a crash where its memory is to be kept. */
class AttachedInstance extends RemoteInstance {
  constructor(
    { gossip, api }: AttachedNode,
    private readonly attachment: NodeAttachment,
    init: NodeInit,
  ) {
    super(gossip, api, attachment.connect(), init, () => attachment.clock.ms);
  }

  /** The node is shown its neighbors, and learns them by that. */
  override addPeer(): Promise<void> {
    return this.attachment.update();
  }

  override removePeer(): Promise<void> {
    return this.attachment.update();
  }

  pause(): Promise<void> {
    return this.attachment.setState('paused');
  }

  resume(): Promise<void> {
    return this.attachment.setState('up');
  }

  crash(): Promise<void> {
    return this.attachment.setState('down');
  }

  recover(): Promise<void> {
    return this.attachment.setState('up');
  }

  async end(): Promise<void> {
    this.disconnect();
  }
}

/** ms in which neighbors must have heard one another, and between two looks. */
const LINK_TIMEOUT = 10_000;
const LINK_INTERVAL = 50;

type PlayedLinks = NonNullable<EngineOptions['playedLinks']>;

/** The links of attached nodes. Each node plays those that lead away from it; this keeps what every node is to see. */
export class AttachedLinks implements SocketLinks {
  private readonly attachments = new Map<number, NodeAttachment>();
  private readonly neighbors = new Map<number, Set<number>>();
  /** The nodes by the addresses at which others reach them, ip:port. */
  private readonly nodeByAddress = new Map<string, number>();
  private readonly stopListening: () => void;
  private isClosed = false;

  /** `placeOf`: where a node is, by its name. */
  constructor(
    private readonly context: LinksContext,
    private readonly played: PlayedLinks,
    private readonly placeOf: (name: string) => AttachedNode,
  ) {
    this.stopListening = played.faults.onChange(() => void this.settled());
  }

  async link(a: number, b: number): Promise<void> {
    this.neighborsOf(a).add(b);
    this.neighborsOf(b).add(a);
    await this.update(a, b);
  }

  unlink(a: number, b: number): void {
    this.neighborsOf(a).delete(b);
    this.neighborsOf(b).delete(a);
    void this.update(a, b);
  }

  addressOf(node: number, seenBy: number): SocketAddress | undefined {
    return this.neighborsOf(seenBy).has(node) ? this.nodeAddress(node) : undefined;
  }

  /** Nodes have their addresses from the list. */
  attach(): void {}

  nodeAddress(node: number): SocketAddress {
    return parseAddress(this.placeOf(this.nameOf(node)).gossip, 'peer');
  }

  nodeOf(peer: Peer): number | undefined {
    return this.nodeByAddress.get(formatAddress(peer));
  }

  /** From now on the node is shown the network, and its datagrams are reported. Throws CLOSED once all nodes were given back. */
  async add(node: number, attachment: NodeAttachment): Promise<void> {
    if (this.isClosed) throw new PeersterError('CLOSED', 'the network is closing');
    this.attachments.set(node, attachment);
    await attachment.watchDatagrams((datagrams) => this.report(node, attachment, datagrams));
  }

  /** The attachment of a node, if it has been attached. */
  find(node: number): NodeAttachment | undefined {
    return this.attachments.get(node);
  }

  /** Gives a node back as it was. */
  async release(node: number): Promise<void> {
    const attachment = this.attachments.get(node);
    this.attachments.delete(node);
    await attachment?.detach();
  }

  async releaseAll(): Promise<void> {
    this.close();
    // A node that is free again would take a late message of the run for one of its own network.
    await Promise.all([...this.attachments.values()].map((attachment) => attachment.silence()));
    await Promise.all([...this.attachments.keys()].map((node) => this.release(node)));
  }

  /** Shows these nodes the network as it is now. */
  async update(...nodes: readonly number[]): Promise<void> {
    await Promise.all(nodes.map(async (node) => this.attachments.get(node)?.update()));
  }

  /** Times of two nodes may differ by the errors of both their clocks, ms. */
  get clockError(): number {
    const [worst = 0, second = 0] = [...this.attachments.values()]
      .map(({ clock }) => clock.error)
      .toSorted((a, b) => b - a);
    return worst + second;
  }

  readonly settled = (): Promise<void> => this.update(...this.attachments.keys());

  /** The network as a node is to see it. */
  viewOf(node: number): View {
    const neighbors = this.neighborNames(node).map((name) => ({ name, address: this.placeOf(name).gossip }));
    const { faults, described } = this.played;
    // A fault without a sequence of its own draws by its id: so nodes draw what every other engine would.
    const inForce = faults.list().map((each) => toFaultMessage(each.sequence, each));
    const own = described.filter(({ ends }) => ends.includes(this.nameOf(node))).flatMap(faultsOfLink);
    return {
      names: [...this.context.names],
      neighbors,
      faults: [...inForce, ...own.map((each) => toFaultMessage(each.id, each))],
    };
  }

  /** Remembers at which addresses a node reaches its neighbors. */
  learn({ neighbors }: View, state: UpdateAttachmentResponse): void {
    for (const [at, { name }] of neighbors.entries()) {
      const address = state.neighbors[at]?.address;
      if (address !== undefined) this.nodeByAddress.set(address, this.context.names.indexOf(name));
    }
  }

  /** Resolves once all neighbors have heard one another. Throws INVALID_STATE for the first that cannot, with what to correct. */
  async awaitNeighbors(): Promise<void> {
    const deadline = performance.now() + LINK_TIMEOUT;
    for (;;) {
      await Promise.all([...this.attachments.values()].map((attachment) => attachment.refresh()));
      const isLastTry = performance.now() > deadline;
      if ([...this.attachments].every(([node, { state }]) => this.hasHeardAll(node, state, isLastTry))) return;
      await setTimeout(LINK_INTERVAL);
    }
  }

  close(): void {
    this.isClosed = true;
    this.stopListening();
  }

  /** Throws INVALID_STATE where another node answers in a neighbor's place, and at the last try where none does. */
  private hasHeardAll(node: number, state: NodeAttachment['state'], isLastTry: boolean): boolean {
    const { neighbors = [], unknownSenders = [] } = state ?? {};
    const names = this.neighborNames(node);
    const at = names.findIndex((name, place) => neighbors[place]?.reportedName !== name);
    const wrong = names[at];
    if (wrong === undefined) return true;
    const { address = 'unknown', reportedName = '' } = neighbors[at] ?? {};
    const [name, { gossip }] = [this.nameOf(node), this.placeOf(wrong)];
    if (reportedName !== '')
      throw new PeersterError(
        'INVALID_STATE',
        `${name} found ${reportedName} at ${gossip} instead of ${wrong}; correct "gossip" in the node list`,
      );
    if (!isLastTry) return false;
    const senders = unknownSenders.join(', ');
    const advice =
      senders === ''
        ? 'check that the UDP port is reachable'
        : `datagrams arrived from ${senders}; check whether one of these is the correct address`;
    throw new PeersterError(
      'INVALID_STATE',
      `${name} received no packets from ${wrong} at ${gossip} (${address}); ${advice}`,
    );
  }

  private neighborNames(node: number): readonly string[] {
    return [...this.neighborsOf(node)].map((other) => this.nameOf(other));
  }

  private neighborsOf(node: number): Set<number> {
    const known = this.neighbors.get(node);
    if (known !== undefined) return known;
    const none = new Set<number>();
    this.neighbors.set(node, none);
    return none;
  }

  private nameOf(node: number): string {
    return this.context.names[node] as string;
  }

  private report(node: number, { clock }: NodeAttachment, datagrams: readonly SentDatagram[]): void {
    const { networkObservers, time } = this.context;
    if (!networkObservers.wantsPackets) return;
    for (const { time: sent, receiverIndex, kind, sizeBytes, delay, rumorCount } of datagrams) {
      const at = time.fromWall(fromTimestamp(sent) - clock.ms);
      networkObservers.onPacket(
        at,
        node,
        receiverIndex,
        kind,
        sizeBytes,
        delay === undefined ? DROP : toMilliseconds(delay, 'delay'),
        rumorCount,
      );
    }
  }
}

/**
 * The order in which a run takes its nodes: one of them first, which is the same for every run of these nodes, and then all others at once. So of two
 * runs that begin at the same moment one gets all nodes, and the other waits with none.
 */
export class AttachmentQueue {
  private readonly first: string | undefined;
  private readonly firstTaken: Promise<unknown>;
  private resolve: (taking: Promise<unknown>) => void = () => {};

  constructor(nodes: readonly AttachedNode[]) {
    [this.first] = nodes.map(({ gossip }) => gossip).toSorted();
    this.firstTaken = new Promise((resolve) => (this.resolve = resolve));
    this.firstTaken.catch(() => {}); // it may be the only one
  }

  /** Calls `take` when it is the turn of the node. Throws what it throws, or what it has thrown for the first one. */
  async take<T>({ gossip }: AttachedNode, take: () => Promise<T>): Promise<T> {
    if (gossip !== this.first) await this.firstTaken;
    const taking = take();
    if (gossip === this.first) this.resolve(taking);
    return taking;
  }
}
