// Networks whose nodes run in this process, each on a UDP socket of its own: as many as descriptors and memory allow.

import { type GrpcServer, serveNode } from '../../../api/serve-node.js';
import { PeersterError } from '../../../core/protocol/errors.js';
import type { EventKind } from '../../../core/protocol/events.js';
import type { Want } from '../../../core/protocol/packet.js';
import { processMemory } from '../../../node/process-memory.js';
import { parseAddress } from '../../../node/udp/addresses/address.js';
import { openUdpNode } from '../../../node/udp/open-udp-node.js';
import type { UdpNode } from '../../../node/udp/udp-node.js';
import { UdpSocket } from '../../../node/udp/udp-socket.js';
import { VERSION } from '../../../version.js';
import { connectionsIn } from '../connections.js';
import type { EngineOptions } from '../options.js';
import { checkCapacity, readSystemLimits } from '../sockets/capacity.js';
import type { NodeInit, NodeInstance } from '../sockets/node-instance.js';
import { RealNetwork } from '../sockets/real-network.js';

/** A gossip socket, a listening one, and a connection to that. Measured: 90 KiB a node; some traffic is room for more. */
const RESOURCES_PER_NODE = { descriptors: 3, memory: 256 * 2 ** 10 };

/** Many nodes in one process, each with a gossip socket and a UIPort of its own. */
export class LocalNetwork extends RealNetwork {
  readonly kind = 'local';

  /** Throws INVALID_ADDRESS, INVALID_NAME, or INVALID_SETTING (also for more than fits this machine); nothing is left open then. */
  static async open(options: EngineOptions): Promise<LocalNetwork> {
    checkCapacity(options.links, RESOURCES_PER_NODE, readSystemLimits());
    const network = new LocalNetwork(options);
    await network.start();
    return network;
  }

  protected async startNode(init: NodeInit): Promise<NodeInstance> {
    const { name, peers, strategy, settings, seed, data } = init;
    const uiPort = this.uiPortOf(init.node);
    const memory = processMemory() / Math.max(1, this.options.links.nodes);
    const signing = { key: this.directories.keyOf(init) };
    const node = await openUdpNode({
      name,
      peers,
      settings,
      seed,
      memoryLimitBytes: memory,
      signing,
      strategy,
      gossipAddress: '127.0.0.1:0',
      directories: { data },
      forgetPeers: true,
      connections: connectionsIn(this, init.node, { link: (other) => this.reach(init.node, other) }),
    });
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

/** A node in this process. It survives a crash where its memory is to be kept: only its socket, its timers and its UIPort are gone. */
class LocalInstance implements NodeInstance {
  /** Of its log, up to which it has reported what it accepted. */
  private position: number;
  private server: GrpcServer | undefined;
  /** Aborted when it crashes. */
  private crashed = new AbortController();
  private unsubscribe: () => void = () => {};

  private constructor(
    readonly control: UdpNode,
    /** Of the UIPort; 0: any free one; undefined: it has none. */
    private readonly uiPort: number | undefined,
    private readonly init: NodeInit,
  ) {
    this.position = control.query((node) => node.log.oldest);
    control.onChange(() => this.catchUp());
    control.closing.addEventListener('abort', init.onEnd, { once: true });
  }

  /** Throws INVALID_ADDRESS where the UIPort is in use; the node is closed then. */
  static async start(control: UdpNode, uiPort: number | undefined, init: NodeInit): Promise<LocalInstance> {
    const instance = new LocalInstance(control, uiPort, init);
    try {
      await instance.serve();
      instance.catchUp();
    } catch (error) {
      control.close();
      throw error;
    }
    return instance;
  }

  get gossipAddress(): string {
    return this.control.info.gossipAddress;
  }

  get uiAddress(): string {
    return this.control.info.uiAddress;
  }

  vector(): readonly Want[] {
    this.catchUp();
    return this.control.query((node) => node.vector());
  }

  nextId(origin: string): number {
    this.catchUp();
    return this.control.query((node) => node.nextId(origin));
  }

  async publish(text: string): Promise<number> {
    await this.control.ready(this.crashed.signal);
    const { id } = this.control.command((node) => node.publish(text)).entry;
    await this.control.storage?.saved();
    this.catchUp(); // so that a caller who waits for convergence on it finds it recorded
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

  async recover(): Promise<void> {
    const socket = reopenSocket(this.gossipAddress);
    this.crashed = new AbortController();
    this.control.attachSocket(socket);
    await this.serve();
  }

  async end(): Promise<void> {
    this.control.close();
    await this.server?.close();
    await this.control.closed; // the next instance may need its data directory
  }

  /** Reports all new entries of its log at once, so that a caller never reads a vector that is ahead of `onAccepted`. */
  private catchUp(): void {
    const log = this.control.query((node) => node.log);
    while (this.position < log.end) {
      const { kind, origin, id, receivedFrom: via, at } = log.at(Math.max(this.position, log.oldest));
      this.position = Math.max(this.position, log.oldest) + 1;
      if (kind !== 'private') this.init.onAccepted(origin, id, via, this.init.time.fromMonotonic(at));
    }
  }

  private async serve(): Promise<void> {
    if (this.uiPort === undefined) return;
    this.server = await serveNode(this.control, { host: HOST, port: this.uiPort, insecure: false, version: VERSION });
    this.control.info.uiAddress = this.server.address;
  }
}

/** Opens a socket at the former port, or at another one if that is taken. */
function reopenSocket(address: string): UdpSocket {
  const { host, port } = parseAddress(address, 'peer');
  const open = (at: number) => UdpSocket.open({ host, port: at, family: 4 }, () => {});
  try {
    return open(port);
  } catch {
    return open(0);
  }
}
