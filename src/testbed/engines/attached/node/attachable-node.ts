// The node's side of an attachment, enabled by `peerster node --allow-attach`.
//
// `AttachableNode` lives as long as the process and decides how the inner `UdpNode` is configured. The inner node is
// replaced when a run attaches, when the run requests a restart that loses state, and when the run detaches or its
// lease expires. `RunAttachment` holds the state of one run. At most one run is attached at a time.

import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { isStrategyName } from '../../../../core/dissemination/built-in-strategies.js';
import { formatAddress } from '../../../../core/protocol/address.js';
import { type ErrorCode, PeersterError } from '../../../../core/protocol/errors.js';
import { COURSE_MODE, PLAIN_MODE } from '../../../../core/protocol/node-mode.js';
import { Random } from '../../../../core/protocol/random.js';
import type { Settings } from '../../../../core/protocol/settings.js';
import type { UdpPeer } from '../../../../node/udp/addresses/address-book.js';
import type { UdpNodeOptions } from '../../../../node/udp/open-udp-node.js';
import type { UdpNode } from '../../../../node/udp/udp-node.js';
import { type DatagramTransport, UdpSocket } from '../../../../node/udp/udp-socket.js';
import type { Address } from '../../../../system/address.js';
import { makeTemporaryDirectory } from '../../../../system/partial-files.js';
import { formatCount } from '../../../../text/format.js';
import type { NodeState, RestartMemory } from '../../../scenario/scenario-node.js';
import { parseStrategyReference } from '../../../scenario/strategy-reference.js';
import { deriveNodeRandom, resolveInstanceSettings } from '../../options.js';
import { type AttachedNetworkView, OutboundLinks } from './outbound-links.js';

/** The configuration that a run requests from an attached node. */
interface AttachmentOptions {
  /** Unique ID of the run. */
  readonly run: string;
  /** Description of who started the run. Other runs see this string when they try to attach the node. */
  readonly holder: string;
  /** Duration of the lease, in milliseconds. The node detaches itself if the run makes no call for this long. */
  readonly leaseMs: number;
  /** Name of the node's cluster during the run, if any. */
  readonly cluster?: string | undefined;
  /** Whether the node is in the course mode during the run. */
  readonly course?: boolean | undefined;
  /** Whether the node runs membership over the links of the run. */
  readonly membership?: boolean;
  readonly tags?: Readonly<Record<string, string>>;
  readonly settings: Settings;
  /** Name of a built-in dissemination strategy, or the path of a strategy module on this machine. */
  readonly strategy: string;
  /** Whether the node persists its log during the run. */
  readonly hasStorage: boolean;
  /** The network's random seed. */
  readonly seed: number;
}

/** The options with which the node's process was started. */
type StartupOptions = Pick<UdpNodeOptions, 'directories'> & { readonly peers: readonly string[] };

/**
 * The node-side state of one run, from `attach` to `detach`. The state outlives restarts of the node within the run.
 */
export class RunAttachment {
  readonly links: OutboundLinks;
  state: Exclude<NodeState, 'removed'> = 'up';
  /** Number of times that the node has started in this run. */
  instances = 0;
  /** Aborted when the node leaves the run. */
  readonly ending = new AbortController();
  /** The error because of which the node has left the run. Undefined after Detach or a requested stop. */
  failure: PeersterError | undefined;
  /** The neighbors that this attachment has added as peers to the current instance. */
  private peers: readonly UdpPeer[] = [];
  private readonly directory: string | undefined;
  private lease: NodeJS.Timeout | undefined;
  private expiresAt = 0;

  /**
   * @param onExpiry Called when the lease expires.
   * @throws INVALID_STATE if the temporary directory for the log cannot be created.
   */
  constructor(
    readonly options: AttachmentOptions,
    readonly name: string,
    send: (bytes: Uint8Array, to: UdpPeer) => void,
    private readonly onExpiry: () => void,
  ) {
    if (options.hasStorage) this.directory = makeDirectory(name);
    this.links = new OutboundLinks({ run: options.run, name, seed: options.seed, send });
    this.renew();
  }

  /** Returns the options that override the startup options for the node's next instance. */
  getOverrides({ directories }: StartupOptions) {
    const { settings, strategy, seed, hasStorage, course, cluster, membership = false, tags = {} } = this.options;
    return {
      course,
      cluster,
      // Clear the node's own seed nodes and cluster key, because the run defines the links, and the run's other nodes
      // do not have that key.
      membership,
      join: [],
      tags,
      clusterKey: undefined,
      settings: { ...resolveInstanceSettings(settings, course === true ? COURSE_MODE : PLAIN_MODE, this.instances) },
      strategy,
      seed: deriveNodeRandom(new Random(seed).fork('nodes'), this.name, this.instances).next(),
      peers: this.links.neighbors.map(({ peer }) => formatAddress(peer)),
      directories: { ...directories, data: hasStorage ? this.inDirectory('data') : undefined },
    };
  }

  /** Throws INVALID_STATE if `run` is not the ID of the attached run. */
  check(run: string): void {
    if (run === this.options.run) return;
    const seconds = Math.max(1, Math.ceil((this.expiresAt - performance.now()) / 1_000));
    const advice = `stop the other run, or wait ${seconds} s for its lease to expire if it is no longer running`;
    throw nodeError(
      'INVALID_STATE',
      this.name,
      `is already attached to a run started by ${this.options.holder}; ${advice}`,
      {
        retryAfterSeconds: String(seconds),
      },
    );
  }

  renew(): void {
    const { leaseMs: lease } = this.options;
    clearTimeout(this.lease);
    this.lease = setTimeout(this.onExpiry, lease).unref();
    this.expiresAt = performance.now() + lease;
  }

  async begin(node: UdpNode): Promise<void> {
    this.instances++;
    this.state = 'up';
    this.peers = [];
    await this.updatePeers(node);
  }

  /** Applies a new view of the network to the links and the node's peers. Propagates errors from `ActiveFaults.add`. */
  async update(node: UdpNode, view: AttachedNetworkView): Promise<void> {
    this.links.update(view);
    await this.updatePeers(node);
  }

  /**
   * Adds new neighbors as peers and removes former neighbors. A neighbor that a client has removed from the peers is
   * not added again. A paused or down node is updated when it comes back up.
   */
  async updatePeers(node: UdpNode): Promise<void> {
    const addresses = this.links.neighbors.map(({ peer }) => formatAddress(peer));
    const neighbors = await Promise.all(addresses.map((address) => node.resolve(address)));
    if (this.state !== 'up' || node.closing.aborted) return;
    for (const peer of this.peers) if (!neighbors.includes(peer)) node.command((core) => core.removePeer(peer));
    for (const peer of neighbors) if (!this.peers.includes(peer)) node.command((core) => core.addPeer(peer));
    this.peers = neighbors;
  }

  end(): void {
    clearTimeout(this.lease);
    this.links.close();
    this.ending.abort();
  }

  /** Removes the run's log. The node's last instance in this run must have closed, or it could write files again. */
  removeFiles(): void {
    if (this.directory === undefined) return;
    try {
      rmSync(this.directory, { recursive: true, force: true, maxRetries: 5 });
    } catch {
      // The node must keep running. A later process removes the directory (see `makeTemporaryDirectory`).
    }
  }

  private inDirectory(entry: string): string {
    return join(this.directory as string, entry);
  }
}

/** Creates a temporary directory for a node's log during one run. Throws INVALID_STATE on failure. */
function makeDirectory(node: string): string {
  try {
    return makeTemporaryDirectory('run');
  } catch (error) {
    throw nodeError('INVALID_STATE', node, (error as Error).message);
  }
}

/**
 * Creates an error about a node. The node's name is prepended to the message and stored in the metadata under the key
 * `node`.
 */
function nodeError(
  code: ErrorCode,
  node: string,
  problem: string,
  metadata: PeersterError['metadata'] = {},
): PeersterError {
  return new PeersterError(code, `${node} ${problem}`, { ...metadata, node });
}

function detachedError(node: string, reason: string): PeersterError {
  return nodeError('INVALID_STATE', node, `is no longer attached to this run: ${reason}`);
}

/**
 * A node that testbed runs can attach to. The inner `UdpNode` is replaced whenever a run attaches, detaches, or
 * requests a restart that loses state. The caller opens each inner node with the options from `takeOptions` and then
 * passes the node to `begin`.
 */
export class AttachableNode {
  private attachment: RunAttachment | undefined;
  /** The runs that have ended since the current `UdpNode` was opened, and whose files that node may still use. */
  private readonly endedRuns: RunAttachment[] = [];
  private node: UdpNode | undefined;
  private socket: UdpSocket | undefined;
  /** Whether the current `UdpNode` must be closed and replaced with a new instance. */
  private isOutdated = false;
  private replace: () => void = () => {};
  /** The most recent run that the node left because of an error. */
  private failedRun: RunAttachment | undefined;

  /**
   * Addresses (ip:port) of the peers that the node had configured before the run. They are saved here so that peers
   * added through the API are not lost when the inner node is replaced.
   */
  private originalPeers: readonly string[] = [];

  /** @param startupStrategy The strategy that the node was started with: a built-in name or the path of a module. */
  constructor(private readonly startupStrategy: string) {}

  /** Whether a run is attached. */
  get isAttached(): boolean {
    return this.attachment !== undefined;
  }

  /**
   * Returns the options for the next `UdpNode` instance: the startup options, with the overrides of the attached run if
   * there is one. Call this method immediately before opening the node, after the previous instance has closed.
   */
  takeOptions<Own extends StartupOptions>(own: Own) {
    this.removeEndedRuns();
    this.isOutdated = false;
    const changes = this.attachment?.getOverrides(own) ?? { peers: [...own.peers, ...this.originalPeers] };
    return { ...own, ...changes, wrapSocket: this.wrapSocket };
  }

  /** Wraps the socket so that datagrams pass through the run's links while a run is attached. */
  private readonly wrapSocket = (socket: UdpSocket): DatagramTransport => {
    this.socket = socket;
    return {
      send: (bytes, to) => (this.attachment?.links ?? socket).send(bytes, to),
      receive: (onDatagram) =>
        socket.receive((bytes, host, port) => {
          const datagram = this.attachment === undefined ? bytes : this.attachment.links.receive(bytes, host, port);
          if (datagram !== undefined) onDatagram(datagram, host, port);
        }),
    };
  };

  /** Registers a newly opened `UdpNode`. Resolves when that instance must be replaced. */
  async begin(node: UdpNode): Promise<void> {
    this.node = node;
    const replaced = new Promise<void>((resolve) => (this.replace = resolve));
    if (!this.isOutdated) await this.attachment?.begin(node);
    if (!this.isOutdated) await replaced;
  }

  /** Whether the attached run has paused or crashed the node. */
  get isSuspended(): boolean {
    return this.attachment !== undefined && this.attachment.state !== 'up';
  }

  /**
   * Attaches the node to a run. Throws INVALID_STATE if the node is attached to another run or would lose data, and
   * INVALID_SETTING if the node has not loaded the strategy.
   */
  attach(request: AttachmentOptions): void {
    if (this.attachment?.options.run === request.run) return;
    this.attachment?.check(request.run);
    this.checkNoVolatileData();
    const originalPeers = this.current.query((core) => core.listPeers().filter(({ configured }) => configured));
    const attachment = new RunAttachment(
      { ...request, strategy: this.resolveLocalStrategy(request.strategy) },
      this.current.info.name,
      (bytes, to) => this.socket?.send(bytes, to),
      () => this.fail(new Error('the lease expired')),
    );
    this.attachment = attachment;
    this.originalPeers = originalPeers.map(({ peer }) => formatAddress(peer as UdpPeer));
    this.requestRestart();
  }

  /** Renews the lease and returns the attachment. Throws INVALID_STATE if the node is not attached to this run. */
  requireAttachment(run: string): RunAttachment {
    if (this.attachment === undefined) throw this.notAttachedError(run);
    this.attachment.check(run);
    this.attachment.renew();
    return this.attachment;
  }

  /** Local address of the node's UDP socket. */
  get boundAddress(): Address {
    return (this.socket as UdpSocket).address;
  }

  /** The current `UdpNode` instance. Throws CLOSED while the node is restarting. */
  get current(): UdpNode {
    if (this.node !== undefined && !this.node.closing.aborted) return this.node;
    throw new PeersterError('CLOSED', 'the node is restarting; try again');
  }

  /**
   * Pauses, crashes, resumes or restarts the node. Throws INVALID_STATE for an invalid transition, and INVALID_ADDRESS
   * if another process took the gossip port while the node was down.
   */
  async setState(run: string, state: RunAttachment['state'], memory: RestartMemory): Promise<void> {
    const attachment = this.requireAttachment(run);
    const node = this.current;
    if (attachment.state === state) return;
    if (state === 'paused' && attachment.state === 'down')
      throw nodeError('INVALID_STATE', node.info.name, 'is down; restart it first');
    if (attachment.state === 'down' && memory === 'lost') return this.requestRestart();
    if (state === 'down') node.detachSocket();
    else if (state === 'paused') node.pause();
    else if (attachment.state === 'paused') node.resume();
    else this.reopenSocket(node);
    attachment.state = state;
    await attachment.updatePeers(node);
  }

  /** Detaches the node from the given run. Does nothing if the node is not attached to that run. */
  detach(run: string): void {
    if (this.attachment?.options.run === run) this.leave();
  }

  /**
   * Detaches the node after a startup failure, a runtime failure or an expired lease. The run receives the error on its
   * stream of datagrams and on its next call.
   */
  fail(error: Error): void {
    if (this.attachment === undefined) return;
    this.failedRun = this.attachment;
    this.failedRun.failure = detachedError(this.failedRun.name, error.message);
    this.leave();
  }

  /** Ends the attachment, if any, and removes its files. Call this method after the last instance has closed. */
  close(): void {
    this.leave();
    this.removeEndedRuns();
  }

  private notAttachedError(run: string): PeersterError {
    const { failedRun } = this;
    if (failedRun?.options.run === run && failedRun.failure !== undefined) return failedRun.failure;
    return detachedError(this.current.info.name, 'the node was restarted');
  }

  private leave(): void {
    if (this.attachment === undefined) return;
    this.attachment.end();
    this.endedRuns.push(this.attachment);
    this.attachment = undefined;
    this.requestRestart();
  }

  private removeEndedRuns(): void {
    for (const run of this.endedRuns.splice(0)) run.removeFiles();
  }

  private requestRestart(): void {
    this.isOutdated = true;
    this.replace();
  }

  private reopenSocket(node: UdpNode): void {
    const { gossipAddress } = node.info;
    node.attachSocket(UdpSocket.open(this.boundAddress, () => {}));
    node.info.gossipAddress = gossipAddress; // Keep the advertised address, which may differ from the bound address.
  }

  /**
   * Throws INVALID_STATE if attaching would discard messages or files. A node with a data directory is safe to attach,
   * because it restores them from disk after the run.
   */
  private checkNoVolatileData(): void {
    const { info, storage } = this.current;
    if (storage !== undefined) return;
    const [messages, files] = this.current.query((core) => [
      core.log.end - core.log.oldest,
      [...core.files.localFiles].length,
    ]);
    if (messages === 0 && files === 0) return;
    const contents = messages > 0 ? formatCount(messages, 'message') : formatCount(files, 'file');
    const advice = 'restart the node to discard them, or start it with --data to keep them';
    throw nodeError(
      'INVALID_STATE',
      info.name,
      `has ${contents} in memory that would be lost by attaching to it; ${advice}`,
    );
  }

  /**
   * Maps the run's strategy to a local strategy. Custom modules are matched by file name because their paths differ
   * between machines.
   */
  private resolveLocalStrategy(strategy: string): string {
    if (isStrategyName(strategy)) return strategy;
    const [own, wanted] = [this.startupStrategy, strategy].map((each) => fileNameOf(parseStrategyReference(each).path));
    const [, parameters = ''] = /(\?.*)$/.exec(strategy) ?? [];
    if (own === wanted) return parseStrategyReference(this.startupStrategy).path + parameters;
    const { name } = this.current.info;
    throw nodeError(
      'INVALID_SETTING',
      name,
      `has not loaded the dissemination strategy ${wanted}; start it with --strategy=./${wanted}`,
    );
  }
}

function fileNameOf(path: string): string {
  return path.split(/[\\/]/).at(-1) as string;
}
