import type { Peer } from '../../../../core/protocol/context.js';
import type { DatagramFormat, SocketAddress } from '../../../scenario/courses/course.js';
import { COURSE_2018 } from '../../../scenario/courses/peerster.js';
import type { LinkBehavior } from '../../../scenario/links/link-rule.js';
import type { DatagramObserver, NetworkObservers } from '../../network-observer.js';
import { LinkPlayer } from './link-player.js';
import { ProxyPort, ProxySocket } from './proxy-ports.js';

export interface UdpProxyOptions {
  /** Decides what happens to each datagram when it arrives here. */
  readonly behavior: LinkBehavior;
  /** ms, the `now` of `behavior` and of all observers. */
  readonly clock: () => number;
  /** Called for every datagram that a node puts on a link, lost or not. */
  readonly networkObservers?: Pick<NetworkObservers, 'wantsPackets' | 'onPacket'>;
  /** Of the datagrams; by default Peerster's. */
  readonly format?: DatagramFormat;
}

const HOST = '127.0.0.1';

/**
 * Links between real sockets that can be delayed, lossy or cut. Each node knows each of its neighbors only by a proxy port, one socket
 * per directed pair, so that no datagram can walk round a cut: the sources and addresses that it learns are proxy ports as well. A datagram
 * comes in at the proxy port of its receiver and goes out at the proxy port of its sender. Where packets name nodes by their addresses, a node has one port
 * for all others, and only it knows its own address.
 */
export class UdpProxy {
  /** Two for each link: by the node that sees it, then by the node that it stands for. */
  private readonly ports = new Map<number, Map<number, ProxyPort>>();
  private readonly nodeByPort = new Map<number, number>();
  /** By node, where each has one for all others. */
  private readonly sockets = new Map<number, ProxySocket>();
  /** The real addresses of the nodes. */
  private readonly nodeAddresses = new Map<number, SocketAddress>();
  private readonly player: LinkPlayer<ProxyPort>;
  /** Replaced, not changed, because one may take itself away while it is called. */
  private observers: readonly DatagramObserver[] = [];
  private isClosed = false;
  private readonly format: DatagramFormat;

  constructor(private readonly options: UdpProxyOptions) {
    this.format = options.format ?? COURSE_2018.datagrams;
    this.player = new LinkPlayer({
      behavior: options.behavior,
      clock: options.clock,
      onSent: (now, ingress, bytes, delay) => this.onSent(now, ingress, bytes, delay),
      deliver: (ingress, arriving, sent) => this.deliver(ingress, arriving, sent),
    });
  }

  /** Opens the link between two nodes, both ways. Throws INVALID_ADDRESS where there are no sockets left. */
  link(a: number, b: number): void {
    if (this.isClosed) return;
    try {
      this.open(a, b);
      this.open(b, a);
    } catch (error) {
      this.unlink(a, b);
      throw error;
    }
  }

  /** Closes it: what is still on its way is lost. */
  unlink(a: number, b: number): void {
    this.closePort(a, b);
    this.closePort(b, a);
  }

  /** The address by which node `seenBy` knows `node`; undefined where the two are not linked, and a node has another address for each neighbor. */
  addressOf(node: number, seenBy: number): SocketAddress | undefined {
    return (this.portOf(node, seenBy)?.socket ?? this.sockets.get(node))?.address;
  }

  /** Sets the real address of a node; undefined: it is gone. Without one, nothing from it or to it is forwarded. */
  attach(node: number, address: SocketAddress | undefined): void {
    if (address === undefined) this.nodeAddresses.delete(node);
    else this.nodeAddresses.set(node, address);
    for (const port of this.neighborPorts(node)) port.attach(address);
  }

  /** Sends a node a datagram without content, as an empty Status, from the neighbor that has this proxy port. */
  greet(node: number, from: Pick<SocketAddress, 'port'>): void {
    const neighbor = this.nodeByPort.get(from.port);
    if (neighbor !== undefined) this.portOf(neighbor, node)?.send(this.format.greeting);
  }

  /** The real address of a node; undefined while it is down. */
  nodeAddress(node: number): SocketAddress | undefined {
    return this.nodeAddresses.get(node);
  }

  /** A port from which a node sends though it listens at another one: only the node itself knows where this comes in. */
  strayPortOf(node: number): number | undefined {
    return this.neighborPorts(node).find(({ strayPort }) => strayPort !== undefined)?.strayPort;
  }

  /** Which node a proxy port stands for. */
  nodeOf(peer: Peer): number | undefined {
    return peer.host === HOST ? this.nodeByPort.get(peer.port) : undefined;
  }

  /** Adds an observer of every datagram. Returns a function that removes it. */
  observe(observer: DatagramObserver): () => void {
    this.observers = [...this.observers, observer];
    return () => void (this.observers = this.observers.filter((one) => one !== observer));
  }

  close(): void {
    this.isClosed = true;
    this.player.stop();
    for (const node of this.ports.keys()) for (const port of this.neighborPorts(node)) this.closePort(port.node, node);
    for (const socket of this.sockets.values()) socket.close();
  }

  private open(node: number, seenBy: number): void {
    const socket = this.socketOf(node);
    const port = new ProxyPort(node, seenBy, socket, (bytes, ingress) =>
      this.player.send(seenBy, node, this.hideSender(bytes, seenBy), ingress),
    );
    port.attach(this.nodeAddresses.get(seenBy));
    this.ports.set(seenBy, (this.ports.get(seenBy) ?? new Map<number, ProxyPort>()).set(node, port));
    this.nodeByPort.set(port.address.port, node);
  }

  private closePort(node: number, seenBy: number): void {
    const port = this.portOf(node, seenBy);
    this.ports.get(seenBy)?.delete(node);
    if (port?.close()) this.nodeByPort.delete(port.address.port);
  }

  private portOf(node: number, seenBy: number): ProxyPort | undefined {
    return this.ports.get(seenBy)?.get(node);
  }

  private neighborPorts(node: number): readonly ProxyPort[] {
    return [...(this.ports.get(node)?.values() ?? [])];
  }

  private socketOf(node: number): ProxySocket {
    const { senderOf } = this.format;
    const socket = this.sockets.get(node) ?? new ProxySocket(senderOf);
    if (senderOf !== undefined) this.sockets.set(node, socket);
    return socket;
  }

  /** The datagram without its sender's own address, where it may name it. Replaced as it leaves: when it arrives, its sender may have another one, or none. */
  private hideSender(bytes: Uint8Array, sender: number): Uint8Array {
    const known = this.sockets.get(sender);
    return known === undefined ? bytes : this.format.readdress(bytes, known.address, this.nodeAddresses.get(sender));
  }

  /** The datagram with the addresses by which its receiver knows the two. */
  private readdress(bytes: Uint8Array, { node, address }: ProxyPort, sender: SocketAddress): Uint8Array {
    const { format, nodeAddresses } = this;
    return format.senderOf === undefined
      ? format.readdress(bytes, sender)
      : format.readdress(bytes, nodeAddresses.get(node) ?? address, address);
  }

  private onSent(now: number, ingress: ProxyPort, bytes: Uint8Array, delay: number): void {
    const { networkObservers } = this.options;
    const { seenBy: from, node: to } = ingress;
    const { format } = this;
    if (networkObservers?.wantsPackets)
      networkObservers.onPacket(now, from, to, format.kindOf(bytes), bytes.length, delay, format.rumorsIn(bytes));
    for (const observer of this.observers) observer.sent?.(now, from, to, bytes);
  }

  private deliver(ingress: ProxyPort, bytes: Uint8Array, sent: Uint8Array): void {
    const egress = this.portOf(ingress.seenBy, ingress.node);
    // A link that was cut and made again meanwhile has other proxy ports: what left before the cut is lost.
    const isLinked = this.portOf(ingress.node, ingress.seenBy) === ingress;
    const arriving = egress === undefined ? bytes : this.readdress(bytes, ingress, egress.address);
    if (!isLinked || egress?.send(arriving) !== true || this.observers.length === 0) return;
    const now = this.options.clock();
    for (const observer of this.observers)
      observer.arrived?.(now, ingress.seenBy, ingress.node, arriving, sent, bytes !== sent);
  }
}
