// The `local` engine, which runs all nodes in this process, each on its own UDP socket. File descriptors and memory
// limit the size of the network.

import { type GrpcServer, serveNode } from '../../../api/serve-node.js';
import type { Node } from '../../../core/node.js';
import { formatAddress } from '../../../core/protocol/address.js';
import { PeersterError } from '../../../core/protocol/errors.js';
import type { EventKind } from '../../../core/protocol/events.js';
import { toModeOptions } from '../../../core/protocol/node-mode.js';
import type { Want } from '../../../core/protocol/packet.js';
import { type LogEntry, summarize } from '../../../core/rumors/log-entry.js';
import { withBackpressure } from '../../../node/control/backpressure.js';
import { ChangeNotifier } from '../../../node/control/change-notifier.js';
import { checkDrainReport } from '../../../node/control/drain-report.js';
import { LogFollower, loadEntry } from '../../../node/log-reader.js';
import { openUdpNode } from '../../../node/udp/open-udp-node.js';
import type { UdpNode } from '../../../node/udp/udp-node.js';
import { UdpSocket } from '../../../node/udp/udp-socket.js';
import { parseAddress } from '../../../system/address.js';
import { processMemory } from '../../../system/process-memory.js';
import { VERSION } from '../../../version.js';
import { createConnections } from '../connections.js';
import type { EngineOptions } from '../options.js';
import { checkCapacity, readSystemLimits } from '../sockets/capacity.js';
import {
  type NodeInit,
  type NodeInstance,
  PEER_CHANGE_KINDS,
  startOnGossipPort,
  startOnUiPort,
} from '../sockets/node-instance.js';
import { SocketEngine } from '../sockets/socket-engine.js';

/**
 * Resources per node. The descriptors are the gossip socket, the UIPort and one API connection. An idle node was
 * measured at 90 KiB; the rest of the memory is headroom for traffic.
 */
const RESOURCES_PER_NODE = { descriptors: 3, memory: 256 * 2 ** 10 };

/** An engine that runs all nodes in this process, each with its own gossip socket and UIPort. */
export class LocalEngine extends SocketEngine {
  readonly kind = 'local';

  /**
   * Starts the network. On failure, closes all sockets and throws INVALID_ADDRESS, INVALID_NAME or INVALID_SETTING. The
   * last of these is also thrown if the network is too large for this machine.
   */
  static async open(options: EngineOptions): Promise<LocalEngine> {
    checkCapacity(options.links, RESOURCES_PER_NODE, readSystemLimits());
    const network = new LocalEngine(options);
    await network.start();
    return network;
  }

  protected async startNode(init: NodeInit): Promise<NodeInstance> {
    const { name, mode, membership, clusterKey, peers, strategy, settings, seed, data } = init;
    const uiPort = this.uiPortOf(init.node);
    const memory = processMemory() / Math.max(1, this.options.links.nodes);
    const node = await startOnGossipPort(init, (gossipAddress) =>
      openUdpNode({
        name,
        ...toModeOptions(mode),
        membership: membership !== undefined,
        // Pass the complete list to the seed nodes too, because a node acts as a seed node if it finds itself there.
        join: this.membership?.seedNodes,
        tags: membership?.tags,
        clusterKey,
        peers,
        settings,
        seed,
        memoryLimitBytes: memory,
        strategy,
        gossipAddress,
        directories: { data, ...init.files },
        forgetPeers: true,
        connections: createConnections(this, init.node, {
          link: (other) => this.peerLinks.linkForStrategy(init.node, other),
        }),
      }),
    );
    node.beforePeerChange = (change, address) => this.peerLinks.changePeer(init.node, change, address);
    return LocalInstance.start(node, uiPort, init);
  }

  private uiPortOf(node: number): number | undefined {
    const { uiPort = 0, hasPrivateNodes = false } = this.options;
    if (hasPrivateNodes) return undefined;
    if (uiPort === 0) return 0;
    if (uiPort + node > 65_535)
      throw new PeersterError('INVALID_ADDRESS', `not enough UIPorts starting at ${uiPort}: the highest port is 65535`);
    return uiPort + node;
  }
}

const HOST = '127.0.0.1';

/**
 * An instance of a node in this process. A simulated crash stops only the socket, timers and UIPort, so the node can
 * restart with its state intact.
 */
class LocalInstance implements NodeInstance {
  private readonly follower: LogFollower;
  private server: GrpcServer | undefined;
  /** Aborted when the node crashes. */
  private crashed = new AbortController();
  private unsubscribe: () => void = () => {};

  private constructor(
    readonly control: UdpNode,
    /** The UIPort to listen on: 0 for any free port, or undefined for no UIPort. */
    private readonly uiPort: number | undefined,
    private readonly init: NodeInit,
  ) {
    this.follower = control.query(({ log }) => new LogFollower(log, log.oldest, (entry) => this.reportEntry(entry)));
    control.onChange(() => this.reportAccepted());
    control.closing.addEventListener('abort', init.onEnd, { once: true });
    if (init.onPeerChange !== undefined)
      control.onEvent(PEER_CHANGE_KINDS, (event) => 'peer' in event && init.onPeerChange?.(event.peer));
    if (init.membership === undefined) return;
    for (const member of control.query((node) => node.membership?.list() ?? [])) init.onMember(member, member.reason);
    control.onEvent(
      new Set(['member']),
      (event) => event.kind === 'member' && init.onMember(event.member, event.reason),
    );
  }

  /** Starts serving the node's API. If the UIPort is in use, closes the node and throws INVALID_ADDRESS. */
  static async start(control: UdpNode, uiPort: number | undefined, init: NodeInit): Promise<LocalInstance> {
    const instance = new LocalInstance(control, uiPort, init);
    try {
      await instance.serve();
      await instance.reportRestored();
    } catch (error) {
      control.close();
      throw error;
    }
    return instance;
  }

  get core(): Node {
    return this.control.query((node) => node);
  }

  get gossipAddress(): string {
    return this.control.info.gossipAddress;
  }

  get uiAddress(): string {
    return this.control.info.uiAddress;
  }

  get failure(): string | undefined {
    const { failure } = this.control;
    return failure && `${this.init.name} crashed: ${failure.message}`;
  }

  vector(): readonly Want[] {
    this.reportAccepted();
    return this.control.query((node) => node.vector());
  }

  nextId(origin: string): number {
    this.reportAccepted();
    return this.control.query((node) => node.nextId(origin));
  }

  async publish(text: string): Promise<number> {
    await this.control.ready(this.crashed.signal);
    const publish = (): number => this.control.command((node) => summarize(node.log.at(node.publish(text))).id);
    const id = await withBackpressure(this.control, publish, { signal: this.crashed.signal });
    await this.control.storage?.saved();
    this.reportAccepted(); // Report the message now, so that a subsequent convergence check includes it.
    return id;
  }

  async addPeer(address: string): Promise<void> {
    const peer = await this.control.resolve(address);
    this.control.command((node) => node.addPeer(peer));
  }

  async removePeer(address: string): Promise<void> {
    const peer = await this.control.resolve(address);
    this.control.command((node) => node.removePeer(peer));
  }

  async listPeers(): Promise<readonly string[]> {
    return this.control.query((node) => Array.from(node.neighbors, formatAddress));
  }

  async subscribe(kinds: ReadonlySet<EventKind>): Promise<void> {
    this.unsubscribe();
    this.unsubscribe = this.control.onEvent(kinds, this.init.onEvent);
  }

  async pause(): Promise<void> {
    this.control.pause();
  }

  async resume(): Promise<void> {
    this.control.resume();
  }

  async crash(): Promise<void> {
    this.control.detachSocket();
    this.crashed.abort(new PeersterError('CLOSED', `${this.init.name} has crashed`));
    await this.server?.close();
  }

  async leave(): Promise<void> {
    await this.control.leave();
  }

  checkHandover(): void {
    checkDrainReport(this.control.query(({ drainReport }) => drainReport));
  }

  async recover(): Promise<void> {
    const socket = reopenSocket(this.gossipAddress);
    this.crashed = new AbortController();
    this.control.query((node) => node.restartCatchUp(this.control.clock.now()));
    this.control.attachSocket(socket);
    await this.serve();
  }

  async end(): Promise<void> {
    this.control.closing.removeEventListener('abort', this.init.onEnd); // The engine would take this for a Shutdown call.
    this.control.close();
    await this.server?.close();
    await this.control.closed; // Wait until the data directory is released, because the next instance may need it.
  }

  /** Reports all new log entries, so that callers never see a version vector that is ahead of `onAccepted`. */
  private reportAccepted(): void {
    this.follower.advanceTo(this.control.query(({ log }) => log.end));
  }

  /** Reports the entries from before a restart, which must be loaded from the disk. */
  private async reportRestored(): Promise<void> {
    const { control, follower } = this;
    const source = {
      control,
      log: control.query(({ log }) => log),
      notifier: new ChangeNotifier(control, control.closing),
    };
    for (const { end } = source.log; follower.position < end; this.reportAccepted())
      await loadEntry(source, follower.position);
  }

  private reportEntry(entry: LogEntry): void {
    const { kind, origin, id, firstId } = summarize(entry);
    const content = entry.kind === 'message' ? entry.message.content : undefined;
    if (kind === 'gap') this.init.onSkipped(origin, firstId, id);
    else if (kind !== 'private')
      this.init.onAccepted(origin, id, entry.receivedFrom, this.init.time.fromMonotonic(entry.at), content);
  }

  private async serve(): Promise<void> {
    if (this.uiPort === undefined) return;
    const serve = (port: number) => serveNode(this.control, { host: HOST, port, insecure: false, version: VERSION });
    const previousAddress = this.server?.address ?? this.init.previousUiAddress;
    this.server = await (this.uiPort > 0 ? serve(this.uiPort) : startOnUiPort(previousAddress, serve));
    this.control.info.uiAddress = this.server.address;
  }
}

/** Opens a socket on the node's previous port, or on any free port if that port is in use. */
function reopenSocket(address: string): UdpSocket {
  const { host, port } = parseAddress(address, 'peer');
  const open = (at: number) => UdpSocket.open({ host, port: at, family: 4 }, () => {});
  try {
    return open(port);
  } catch {
    return open(0);
  }
}
