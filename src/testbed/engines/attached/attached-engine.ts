// The `attached` engine, which runs a scenario on nodes that are already running, possibly on other machines.
//
// There is no proxy. Each node applies the faults to its own outbound links (see node/outbound-links.ts). The engine
// stores every node's view of the network (names, neighbors and faults) and resends the view whenever it changes. A run
// starts only after every node has received a reachability check from each of its neighbors.

import { randomUUID } from 'node:crypto';
import { hostname } from 'node:os';
import { setTimeout } from 'node:timers/promises';
import { fromTimestamp } from '../../../../clients/typescript/src/durations.js';
import { toMilliseconds } from '../../../api/messages/durations.js';
import { formatAddress } from '../../../core/protocol/address.js';
import type { Peer } from '../../../core/protocol/context.js';
import { invalidSetting, PeersterError } from '../../../core/protocol/errors.js';
import { toModeOptions } from '../../../core/protocol/node-mode.js';
import type {
  SentDatagram,
  UpdateAttachmentResponse,
  AttachedLinks as View,
} from '../../../gen/peerster/v1alpha/attachment.js';
import { parseAddress } from '../../../system/address.js';
import type { AttachedNode } from '../../scenario/attached-node.js';
import { checkAttachedFault, type LinkFault } from '../../scenario/faults/fault.js';
import { faultsOfLink } from '../../scenario/faults/per-link-behavior.js';
import { DROP } from '../../scenario/links/link-rule.js';
import type { SocketAddress } from '../../scenario/programs/courses/course.js';
import { cannotKeepStateError, type Instance } from '../engine.js';
import { toFaultMessage } from '../fault-messages.js';
import { toNumericSettings } from '../numeric-settings.js';
import { type EngineOptions, resolveNodeSettings } from '../options.js';
import { RemoteInstance } from '../processes/remote-instance.js';
import { closeOnFailure, type NodeInit, type NodeInstance } from '../sockets/node-instance.js';
import { SocketEngine } from '../sockets/socket-engine.js';
import { type LinksContext, type SocketLinks } from '../sockets/socket-links.js';
import { NodeAttachment } from './node-attachment.js';

/** An engine that borrows running nodes for the duration of a run and then restores their original configuration. */
export class AttachedEngine extends SocketEngine<AttachedLinks> {
  readonly kind = 'attached';
  private readonly runId = randomUUID();
  private readonly queue: AttachmentQueue;
  /** The nodes that have left the run, each with its failure, or with undefined if it has stopped on request. */
  private readonly losses = new Map<number, Error | undefined>();
  /** The `onEnd` callback of each node's current instance, by node index. */
  private readonly endCallbacks = new Map<number, () => void>();

  private constructor(
    options: EngineOptions,
    private readonly nodeList: ReadonlyMap<string, AttachedNode>,
  ) {
    super(
      options,
      (context) =>
        new AttachedLinks(context, options.linkFaults as NonNullable<EngineOptions['linkFaults']>, (name) =>
          findEntry(nodeList, name),
        ),
    );
    this.queue = new AttachmentQueue(options.nodes.map(({ name }) => findEntry(nodeList, name)));
  }

  /**
   * Attaches to all nodes and waits until neighbors can reach each other. On failure, every node is detached again.
   *
   * @throws INVALID_SETTING if a node is missing from the node list or reports a different name.
   * @throws UNSUPPORTED if a node runs a different version.
   * @throws INVALID_STATE if a node is unavailable or cannot reach its neighbors.
   */
  static async open(options: EngineOptions): Promise<AttachedEngine> {
    const nodeList = new Map((options.attached ?? []).map((entry) => [entry.name, entry]));
    for (const { name } of options.nodes) findEntry(nodeList, name);
    const network = new AttachedEngine(options, nodeList);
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

  override instance(node: number): Instance {
    return { remote: super.instance(node).remote, failure: this.losses.get(node)?.message };
  }

  override checkCanKeepState(node: number): void {
    if (this.losses.has(node)) throw cannotKeepStateError(this.names[node] as string);
    super.checkCanKeepState(node);
  }

  async awaitPendingExits(): Promise<void> {
    await Promise.all(this.names.map(async (_, node) => this.socketLinks.find(node)?.awaitPendingLoss()));
  }

  override async remove(node: number): Promise<void> {
    await super.remove(node);
    await this.socketLinks.release(node);
  }

  protected async startNode(init: NodeInit): Promise<NodeInstance> {
    const entry = findEntry(this.nodeList, init.name);
    this.endCallbacks.set(init.node, init.onEnd);
    const known = await this.findAttachment(init.node);
    await known?.setState('up', 'lost');
    const attachment = known ?? (await this.attachNode(init, entry));
    return new AttachedInstance(entry, attachment, init);
  }

  protected override release(): Promise<void> {
    return this.socketLinks.releaseAll();
  }

  /**
   * Returns the node's attachment, or undefined if the node is not attached yet or the connection was lost. A lost
   * attachment is released so that the node, which may have been restarted, can be attached again.
   */
  private async findAttachment(node: number): Promise<NodeAttachment | undefined> {
    if (!this.losses.delete(node)) return this.socketLinks.find(node);
    await this.socketLinks.release(node);
    return undefined;
  }

  private async attachNode(init: NodeInit, entry: AttachedNode): Promise<NodeAttachment> {
    const signal = this.options.setUp?.signal;
    const attachment = await this.queue.take(entry, async () => {
      const created = this.createAttachment(init, entry);
      return detachOnFailure(created, () => created.attach(signal));
    });
    return detachOnFailure(attachment, async () => {
      await attachment.begin(signal);
      await this.socketLinks.add(init.node, attachment);
    });
  }

  /** Creates the attachment without contacting the node. Throws INVALID_CREDENTIALS if the credentials are unusable. */
  private createAttachment({ node, strategy, membership }: NodeInit, entry: AttachedNode): NodeAttachment {
    const { seed, storage } = this.options;
    const { course, cluster = '' } = toModeOptions(this.options.mode);
    const requested = {
      // Send the node's general settings instead of those of its first instance, because the attachment outlasts
      // restarts. With the first instance's settings, a restarted node would not wait for its earlier messages.
      settings: toNumericSettings(resolveNodeSettings(this.slotOf(node).scenarioNode, this.options.settings)),
      strategy: strategy.name,
      course,
      cluster,
      membership: membership !== undefined,
      tags: { ...membership?.tags },
      storage: storage !== undefined,
      seed: BigInt(seed),
    };
    return new NodeAttachment({
      entry,
      request: { runId: this.runId, holder: describeHolder(), ...requested },
      view: () => this.socketLinks.viewOf(node),
      onUpdated: (view, state) => this.socketLinks.recordAddresses(view, state),
      onLost: (error) => {
        this.losses.set(node, error);
        this.endCallbacks.get(node)?.();
        void this.slotOf(node).instance?.end(); // Fail the calls that are still waiting for the node.
      },
    });
  }
}

/** Runs `act`, and detaches the node if `act` fails. */
async function detachOnFailure(attachment: NodeAttachment, act: () => Promise<void>): Promise<NodeAttachment> {
  try {
    await act();
    return attachment;
  } catch (error) {
    await attachment.detach();
    throw error;
  }
}

/** Returns the node list entry with the given name. Throws INVALID_SETTING if there is no such entry. */
function findEntry(nodeList: ReadonlyMap<string, AttachedNode>, name: string): AttachedNode {
  const entry = nodeList.get(name);
  if (entry !== undefined) return entry;
  throw invalidSetting(`node "${name}" is not in the list of attached nodes; add it with its addresses`);
}

/**
 * Returns a description of the user and process that started this run. Other runs see the description when they try to
 * attach a node that this run is using.
 */
function describeHolder(): string {
  // `os.userInfo` throws for a user without an entry in the password database, which is common in containers.
  const user = process.env['USER'] ?? process.env['USERNAME'] ?? 'unknown';
  return `${user}@${hostname()} (process ${process.pid})`;
}

/**
 * An instance of an attached node. A simulated crash only closes the node's gossip socket, so the node can restart with
 * its state intact.
 */
class AttachedInstance extends RemoteInstance {
  constructor(
    { gossip, api }: AttachedNode,
    private readonly attachment: NodeAttachment,
    init: NodeInit,
  ) {
    super(gossip, api, attachment.credentials, init, () => attachment.clock.ms);
  }

  /** Sends the node its current view of the network, from which the node derives its peers. */
  override async addPeer(address: string): Promise<void> {
    await this.attachment.update();
    await super.addPeer(address); // The view alone does not restore a peer that a client has removed.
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

  async crash(): Promise<void> {
    await this.attachment.setState('down');
    this.publishing.abort();
    this.publishing = new AbortController();
  }

  recover(): Promise<void> {
    return this.attachment.setState('up');
  }

  async end(): Promise<void> {
    this.disconnect();
  }
}

/** Maximum time for all neighbors to receive each other's reachability checks, in milliseconds. */
const LINK_TIMEOUT_MS = 10_000;
/** Interval between checks of whether neighbors have received each other's reachability checks, in milliseconds. */
const LINK_CHECK_INTERVAL_MS = 50;

type LinkFaults = NonNullable<EngineOptions['linkFaults']>;

/**
 * The links between attached nodes. This class maintains each node's view of the network; the nodes apply the faults.
 */
export class AttachedLinks implements SocketLinks {
  private readonly attachments = new Map<number, NodeAttachment>();
  private readonly neighbors = new Map<number, Set<number>>();
  /** Node indexes by the address (ip:port) at which neighbors reach the node. */
  private readonly nodeByAddress = new Map<string, number>();
  private readonly stopListening: () => void;
  private isClosed = false;

  /** @param findNode Returns the node list entry for a node name. */
  constructor(
    private readonly context: LinksContext,
    private readonly linkFaults: LinkFaults,
    private readonly findNode: (name: string) => AttachedNode,
  ) {
    this.stopListening = linkFaults.faults.onChange(() => void this.waitForFaults());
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

  /** Does nothing, because attached nodes have the fixed addresses in the node list. */
  attach(): void {}

  nodeAddress(node: number): SocketAddress {
    return parseAddress(this.findNode(this.nameOf(node)).gossip, 'peer');
  }

  nodeOf(peer: Peer): number | undefined {
    return this.nodeByAddress.get(formatAddress(peer));
  }

  /**
   * Registers an attached node, so that it receives view updates and its datagrams are reported to observers. Throws
   * CLOSED if the network is closing.
   */
  async add(node: number, attachment: NodeAttachment): Promise<void> {
    if (this.isClosed) throw new PeersterError('CLOSED', 'the network is closing');
    this.attachments.set(node, attachment);
    await attachment.watchDatagrams((datagrams) => this.report(node, attachment, datagrams));
  }

  /** The attachment of a node, if it has been attached. */
  find(node: number): NodeAttachment | undefined {
    return this.attachments.get(node);
  }

  /** Detaches a node, which then returns to its original configuration. */
  async release(node: number): Promise<void> {
    const attachment = this.attachments.get(node);
    this.attachments.delete(node);
    await attachment?.detach();
  }

  async releaseAll(): Promise<void> {
    this.close();
    // Stop the traffic of all nodes before detaching any of them. Otherwise, a detached node could receive a late
    // packet from this run and treat it as traffic from its original network.
    await Promise.all([...this.attachments.values()].map((attachment) => attachment.silence()));
    await Promise.all([...this.attachments.keys()].map((node) => this.release(node)));
  }

  /** Sends the given nodes their current view of the network. */
  async update(...nodes: readonly number[]): Promise<void> {
    await Promise.all(nodes.map(async (node) => this.attachments.get(node)?.update()));
  }

  /** Maximum error when comparing timestamps of two nodes, in milliseconds: the sum of the two largest clock errors. */
  get clockError(): number {
    const [worst = 0, second = 0] = [...this.attachments.values()]
      .map(({ clock }) => clock.error)
      .toSorted((a, b) => b - a);
    return worst + second;
  }

  readonly waitForFaults = (): Promise<void> => this.update(...this.attachments.keys());

  /** Returns the node names, neighbors and faults to send to a node. */
  viewOf(node: number): View {
    const neighbors = this.neighborNames(node).map((name) => ({ name, address: this.findNode(name).gossip }));
    const { faults, described } = this.linkFaults;
    // The node seeds each fault's random generator with the fault's ID. Use `sequence` as the ID so that the fault
    // makes the same random choices as in the other engines.
    const active = faults.list().map((each) => toFaultMessage(each.sequence, each));
    const own = described.filter(({ ends }) => ends.includes(this.nameOf(node))).flatMap(faultsOfLink);
    return {
      names: [...this.context.names],
      neighbors,
      faults: [...active, ...own.map((each) => toFaultMessage(each.id, each))],
    };
  }

  /** Records the IP addresses that a node obtained by resolving its neighbors' addresses. */
  recordAddresses({ neighbors }: View, state: UpdateAttachmentResponse): void {
    for (const [at, { name }] of neighbors.entries()) {
      const address = state.neighbors[at]?.address;
      if (address !== undefined) this.nodeByAddress.set(address, this.context.names.indexOf(name));
    }
  }

  /**
   * Resolves when every node has received a reachability check from each of its neighbors. If a link does not work,
   * throws INVALID_STATE with a suggested fix.
   */
  async awaitNeighbors(): Promise<void> {
    const deadline = performance.now() + LINK_TIMEOUT_MS;
    for (;;) {
      await Promise.all([...this.attachments.values()].map((attachment) => attachment.refresh()));
      const isLastTry = performance.now() > deadline;
      if ([...this.attachments].every(([node, { state }]) => this.hasReachedAllNeighbors(node, state, isLastTry)))
        return;
      await setTimeout(LINK_CHECK_INTERVAL_MS);
    }
  }

  close(): void {
    this.isClosed = true;
    this.stopListening();
  }

  /**
   * Returns whether the node has received a reachability check from each neighbor. Throws INVALID_STATE if the wrong
   * node responded at a neighbor's address, or if this is the final check and a neighbor still has not responded.
   */
  private hasReachedAllNeighbors(node: number, state: NodeAttachment['state'], isLastTry: boolean): boolean {
    const { neighbors = [], unknownSenders = [] } = state ?? {};
    const names = this.neighborNames(node);
    const at = names.findIndex((name, entry) => neighbors[entry]?.reportedName !== name);
    const unreached = names[at];
    if (unreached === undefined) return true;
    const { address = 'unknown', reportedName = '' } = neighbors[at] ?? {};
    const [name, { gossip }] = [this.nameOf(node), this.findNode(unreached)];
    if (reportedName !== '')
      throw new PeersterError(
        'INVALID_STATE',
        `${name} expected node ${unreached} at ${gossip} but found ${reportedName}; correct "gossip" in the node list`,
      );
    if (!isLastTry) return false;
    const senders = unknownSenders.join(', ');
    const advice =
      senders === ''
        ? 'check that the UDP port is reachable; nodes on different machines need --gossip-addr=0.0.0.0:PORT'
        : `datagrams arrived from ${senders}; check whether one of these is the correct address`;
    throw new PeersterError(
      'INVALID_STATE',
      `${name} received no packets from ${unreached} at ${gossip} (${address}); ${advice}`,
    );
  }

  private neighborNames(node: number): readonly string[] {
    return [...this.neighborsOf(node)].map((other) => this.nameOf(other));
  }

  private neighborsOf(node: number): Set<number> {
    const known = this.neighbors.get(node);
    if (known !== undefined) return known;
    const created = new Set<number>();
    this.neighbors.set(node, created);
    return created;
  }

  private nameOf(node: number): string {
    return this.context.names[node] as string;
  }

  private report(node: number, { clock }: NodeAttachment, datagrams: readonly SentDatagram[]): void {
    const { networkObservers, time } = this.context;
    if (!networkObservers.wantsPackets) return;
    for (const { time: sent, receiverIndex, kind, sizeBytes, delay, rumorCount, unicastPacket } of datagrams) {
      const at = time.fromWall(fromTimestamp(sent) - clock.ms);
      networkObservers.onPacket(
        at,
        node,
        receiverIndex,
        kind,
        sizeBytes,
        delay === undefined ? DROP : toMilliseconds(delay, 'delay'),
        rumorCount,
        unicastPacket,
      );
    }
  }
}

/**
 * Orders the attachment of nodes so that concurrent runs cannot deadlock. The node with the lowest gossip address is
 * attached first and acts as a lock; the other nodes are then attached in parallel. If two runs compete for the same
 * nodes, one run gets them all while the other waits without holding any.
 */
export class AttachmentQueue {
  private readonly first: string | undefined;
  private readonly firstAcquired: Promise<unknown>;
  private resolve: (acquisition: Promise<unknown>) => void = () => {};

  constructor(nodes: readonly AttachedNode[]) {
    [this.first] = nodes.map(({ gossip }) => gossip).toSorted();
    this.firstAcquired = new Promise((resolve) => (this.resolve = resolve));
    this.firstAcquired.catch(() => {}); // Avoid an unhandled rejection if no other node awaits this promise.
  }

  /**
   * Runs the callback that attaches a node. The node with the lowest gossip address is attached immediately, and all
   * other nodes wait for it. Rejects if attaching either this node or that first node fails.
   */
  async take<T>({ gossip }: AttachedNode, take: () => Promise<T>): Promise<T> {
    // A network that was created without nodes has no first node.
    if (this.first !== undefined && gossip !== this.first) await this.firstAcquired;
    const acquisition = take();
    if (gossip === this.first) this.resolve(acquisition);
    return acquisition;
  }
}
