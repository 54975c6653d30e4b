import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { isStrategyName } from '../../../../core/dissemination/built-in-strategies.js';
import { formatCount } from '../../../../core/format.js';
import { formatAddress } from '../../../../core/protocol/address.js';
import { type ErrorCode, PeersterError } from '../../../../core/protocol/errors.js';
import { Random } from '../../../../core/protocol/random.js';
import type { Settings } from '../../../../core/protocol/settings.js';
import { makeTemporaryDirectory } from '../../../../node/storage/partial-files.js';
import type { Address } from '../../../../node/udp/addresses/address.js';
import type { UdpPeer } from '../../../../node/udp/addresses/address-book.js';
import type { UdpNodeOptions } from '../../../../node/udp/open-udp-node.js';
import type { UdpNode } from '../../../../node/udp/udp-node.js';
import { type DatagramPath, UdpSocket } from '../../../../node/udp/udp-socket.js';
import type { NodeState, RestartMemory } from '../../../scenario/scenario-node.js';
import { parseStrategyReference } from '../../../scenario/strategy-reference.js';
import { forkForNode } from '../../options.js';
import { OwnLinks, type OwnView } from './own-links.js';

/** What a run asks of a node. */
interface AttachmentOptions {
  /** The id of the run. */
  readonly run: string;
  /** Who runs it, for others who want the node meanwhile. */
  readonly holder: string;
  /** The node leaves the run if nothing is heard of it for so many ms. */
  readonly lease: number;
  readonly settings: Settings;
  /** A name, or the path of a module on this machine. */
  readonly strategy: string;
  /** Whether it has a log on disk. */
  readonly hasStorage: boolean;
  /** Of the network. */
  readonly seed: number;
}

/** How a node was started. */
type OwnOptions = Pick<UdpNodeOptions, 'directories'> & { readonly peers: readonly string[] };

/** What ties a node to a run, from `attach` to `detach`, over all its instances there. */
export class RunAttachment {
  readonly links: OwnLinks;
  state: Exclude<NodeState, 'removed'> = 'up';
  /** How many instances of the node have begun. */
  instances = 0;
  /** Aborted when the run is over for this node. */
  readonly ending = new AbortController();
  /** The neighbors that the present node knows by this. */
  private peers: readonly UdpPeer[] = [];
  private readonly directory: string | undefined;
  private lease: NodeJS.Timeout | undefined;
  private expiresAt = 0;

  /** `onExpiry`: called when nothing has been heard of the run for the time of its lease. Throws INVALID_STATE. */
  constructor(
    readonly options: AttachmentOptions,
    private readonly name: string,
    send: (bytes: Uint8Array, to: UdpPeer) => void,
    private readonly onExpiry: () => void,
  ) {
    if (options.hasStorage || options.settings.signatures !== 0) this.directory = makeDirectory(name);
    this.links = new OwnLinks({ run: options.run, name, seed: options.seed, send });
    this.renew();
  }

  /** How the next instance differs from how the node was started. */
  changesOf({ directories }: OwnOptions) {
    const { settings, strategy, seed, hasStorage } = this.options;
    return {
      settings: { ...settings },
      strategy,
      seed: forkForNode(new Random(seed).fork('nodes'), this.name, this.instances).next(),
      peers: this.links.neighbors.map(({ peer }) => formatAddress(peer)),
      directories: { ...directories, data: hasStorage ? this.inDirectory('data') : undefined },
      signing: { key: settings.signatures === 0 ? undefined : this.inDirectory('sign-key.pem') },
    };
  }

  /** Throws INVALID_STATE for another run. */
  check(run: string): void {
    if (run === this.options.run) return;
    const seconds = Math.max(1, Math.ceil((this.expiresAt - performance.now()) / 1_000));
    const advice = `stop that run, or wait ${seconds} s for its lease to expire (unless the lease is renewed)`;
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
    const { lease } = this.options;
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

  /** Throws what `ActiveFaults.add` throws. */
  async update(node: UdpNode, view: OwnView): Promise<void> {
    this.links.update(view);
    await this.updatePeers(node);
  }

  /** Makes the neighbors peers of the node, and former ones no more. One that stands still learns it when it goes on. */
  async updatePeers(node: UdpNode): Promise<void> {
    const addresses = this.links.neighbors.map(({ peer }) => formatAddress(peer));
    const neighbors = await Promise.all(addresses.map((address) => node.resolve(address)));
    if (this.state !== 'up' || node.closing.aborted) return;
    const known = node.query((core) => core.listPeers());
    for (const peer of this.peers) if (!neighbors.includes(peer)) node.command((core) => core.removePeer(peer));
    this.peers = neighbors;
    for (const peer of neighbors)
      if (!known.some((each) => each.peer === peer && each.configured)) node.command((core) => core.addPeer(peer));
  }

  async end(): Promise<void> {
    clearTimeout(this.lease);
    this.links.close();
    this.ending.abort();
    if (this.directory !== undefined) await rm(this.directory, { recursive: true, force: true, maxRetries: 5 }); // its log may still note how far it came
  }

  private inDirectory(entry: string): string {
    return join(this.directory as string, entry);
  }
}

/** A directory for the log and the keys of a node in one run. Throws INVALID_STATE. */
function makeDirectory(node: string): string {
  try {
    return makeTemporaryDirectory('run');
  } catch (error) {
    const { message } = error as Error;
    throw nodeError(
      'INVALID_STATE',
      node,
      `cannot create a temporary directory for the run's log and keys (check TMPDIR): ${message}`,
    );
  }
}

/** An error about a node, whose name begins the message and is its metadata key `node`. */
function nodeError(
  code: ErrorCode,
  node: string,
  what: string,
  metadata: PeersterError['metadata'] = {},
): PeersterError {
  return new PeersterError(code, `${node} ${what}`, { ...metadata, node });
}

/**
 * A node that others may take into their runs. Inside of it a node of its own begins anew whenever a run begins or ends, or takes the memory of the
 * node: whoever hosts this opens it with `takeOptions` and hands it to `begin`.
 */
export class AttachableNode {
  private attachment: RunAttachment | undefined;
  private node: UdpNode | undefined;
  private socket: UdpSocket | undefined;
  /** Whether the present node is not what it is to be. */
  private isOutdated = false;
  private replace: () => void = () => {};
  /** The last run that ended here before its runner has ended it, and why. */
  private failure: { readonly run: string; readonly reason: string } | undefined;

  /** The configured peers that the node had before the run, ip:port each: those that were added by command are remembered nowhere else. */
  private ownPeers: readonly string[] = [];

  /** `ownStrategy`: the strategy with which it was started, a name or the path of a module. */
  constructor(private readonly ownStrategy: string) {}

  /** Whether the next node is one of a run. */
  get isTaken(): boolean {
    return this.attachment !== undefined;
  }

  /** The options of the next node: as it was started, or as a run asks for it. To be asked just before it is opened. */
  takeOptions<Own extends OwnOptions>(own: Own) {
    this.isOutdated = false;
    const changes = this.attachment?.changesOf(own) ?? { peers: [...own.peers, ...this.ownPeers] };
    return { ...own, ...changes, wrapSocket: this.wrapSocket };
  }

  /** During a run datagrams go over its links. */
  private readonly wrapSocket = (socket: UdpSocket): DatagramPath => {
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

  /** A new node has been opened. Resolves when the next one is to take its place. */
  async begin(node: UdpNode): Promise<void> {
    this.node = node;
    const replaced = new Promise<void>((resolve) => (this.replace = resolve));
    if (!this.isOutdated) await this.attachment?.begin(node);
    if (!this.isOutdated) await replaced;
  }

  /** Whether a run lets the node stand still just now. */
  get standsStill(): boolean {
    return this.attachment !== undefined && this.attachment.state !== 'up';
  }

  /** Takes the node into a run. Throws INVALID_STATE, INVALID_SETTING. */
  attach(request: AttachmentOptions): void {
    if (this.attachment?.options.run === request.run) return;
    this.attachment?.check(request.run);
    this.checkHoldsNothing();
    const ownPeers = this.current.query((core) => core.listPeers().filter(({ configured }) => configured));
    const attachment = new RunAttachment(
      { ...request, strategy: this.strategyFor(request.strategy) },
      this.current.info.name,
      (bytes, to) => this.socket?.send(bytes, to),
      () => this.fail(new Error('the lease expired')),
    );
    this.attachment = attachment;
    this.ownPeers = ownPeers.map(({ peer }) => formatAddress(peer as UdpPeer));
    this.beginAnew();
  }

  /** What ties the node to this run, with a renewed lease. Throws INVALID_STATE where it takes no part in it. */
  attachmentTo(run: string): RunAttachment {
    if (this.attachment === undefined) throw this.notInRun(run);
    this.attachment.check(run);
    this.attachment.renew();
    return this.attachment;
  }

  /** Of its real socket. */
  get boundAddress(): Address {
    return (this.socket as UdpSocket).address;
  }

  /** Throws CLOSED while the node begins anew. */
  get current(): UdpNode {
    if (this.node !== undefined && !this.node.closing.aborted) return this.node;
    throw new PeersterError('CLOSED', 'the node is restarting; try again');
  }

  /** Throws INVALID_STATE, and INVALID_ADDRESS where its port is taken meanwhile. */
  async setState(run: string, state: RunAttachment['state'], memory: RestartMemory): Promise<void> {
    const attachment = this.attachmentTo(run);
    const node = this.current;
    if (attachment.state === state) return;
    if (state === 'paused' && attachment.state === 'down')
      throw nodeError('INVALID_STATE', node.info.name, 'is down; restart it first');
    if (attachment.state === 'down' && memory === 'lost') return this.beginAnew();
    const before = attachment.state;
    attachment.state = state;
    if (state === 'down') node.detachSocket();
    else if (state === 'paused') node.pause();
    else if (before === 'paused') node.resume();
    else this.reopenSocket(node);
    await attachment.updatePeers(node);
  }

  /** Ends the part of the node in this run, if it has one. */
  detach(run: string): void {
    if (this.attachment?.options.run === run) void this.leave();
  }

  /** The node of a run could not begin, or failed, or has lost its runner: the run is over for it. */
  fail(error: Error): void {
    if (this.attachment === undefined) return;
    this.failure = { run: this.attachment.options.run, reason: error.message };
    void this.leave();
  }

  /** Ends its part in a run without another beginning. */
  async close(): Promise<void> {
    const { attachment } = this;
    this.attachment = undefined;
    await attachment?.end();
  }

  private notInRun(run: string): PeersterError {
    const reason = this.failure?.run === run ? this.failure.reason : 'the node was restarted';
    return nodeError('INVALID_STATE', this.current.info.name, `is no longer attached to this run: ${reason}`);
  }

  private async leave(): Promise<void> {
    const ended = this.close();
    this.beginAnew();
    await ended;
  }

  private beginAnew(): void {
    this.isOutdated = true;
    this.replace();
  }

  private reopenSocket(node: UdpNode): void {
    const { gossipAddress } = node.info;
    node.attachSocket(UdpSocket.open(this.boundAddress, () => {}));
    node.info.gossipAddress = gossipAddress; // the advertised one
  }

  /** A node with a log on disk finds everything again after the run: messages and files. */
  private checkHoldsNothing(): void {
    const { info, storage } = this.current;
    if (storage !== undefined) return;
    const [messages, files] = this.current.query((core) => [
      core.log.end - core.log.oldest,
      [...core.files.localFiles].length,
    ]);
    if (messages === 0 && files === 0) return;
    const held = messages > 0 ? formatCount(messages, 'message') : formatCount(files, 'file');
    const advice = 'restart the node to discard them, or start it with -data to keep them';
    throw nodeError('INVALID_STATE', info.name, `has ${held} in memory that attaching would discard; ${advice}`);
  }

  /** Modules of users are on this machine, maybe elsewhere than on that of the run. */
  private strategyFor(strategy: string): string {
    if (isStrategyName(strategy)) return strategy;
    const [own, wanted] = [this.ownStrategy, strategy].map((each) => fileNameOf(parseStrategyReference(each).path));
    const [, parameters = ''] = /(\?.*)$/.exec(strategy) ?? [];
    if (own === wanted) return parseStrategyReference(this.ownStrategy).path + parameters;
    const { name } = this.current.info;
    throw nodeError(
      'INVALID_SETTING',
      name,
      `has not loaded the dissemination strategy ${wanted}; start it with -strategy=./${wanted}`,
    );
  }
}

function fileNameOf(path: string): string {
  return path.split(/[\\/]/).at(-1) as string;
}
