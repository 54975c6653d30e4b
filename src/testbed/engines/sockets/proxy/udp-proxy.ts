// The UDP proxy through which the `local` and `processes` engines route all gossip traffic, so that they can inject
// faults and observe packets without the nodes' cooperation.
//
// Each link has two proxy ports, one per direction. A datagram from A to B enters at the port that represents B to A,
// and leaves from the port that represents A to B. Nodes therefore learn only proxy addresses and cannot bypass a
// failed link.
//
// In the protocol of the EPFL course since 2021, packets name nodes by address. In that case, one socket represents a
// node to all its neighbors, and the proxy rewrites the addresses inside the packets.

import type { Peer } from '../../../../core/protocol/context.js';
import type { LinkBehavior } from '../../../scenario/links/link-rule.js';
import type { DatagramFormat, SocketAddress } from '../../../scenario/programs/courses/course.js';
import { COURSE_2018 } from '../../../scenario/programs/courses/peerster.js';
import type { DatagramObserver, NetworkObservers } from '../../network-observer.js';
import { LinkEmulator } from './link-emulator.js';
import { ProxyPort, ProxySocket } from './proxy-ports.js';

export interface UdpProxyOptions {
  /** Decides the fate of each datagram when it reaches the proxy. */
  readonly behavior: LinkBehavior;
  /** Returns the current time in milliseconds, which is passed to `behavior` and to all observers. */
  readonly clock: () => number;
  /** Observers to notify of every sent datagram, including lost datagrams. */
  readonly networkObservers?: Pick<NetworkObservers, 'wantsPackets' | 'onPacket' | 'onPacketCut'>;
  /** The datagram format. The default is Peerster's own format. */
  readonly format?: DatagramFormat;
}

const HOST = '127.0.0.1';

/**
 * Forwards datagrams between nodes on real sockets and applies the link faults. Nodes know their neighbors only by
 * proxy ports, so no datagram can bypass the proxy.
 */
export class UdpProxy {
  /** The two ports of each link, keyed by the node that uses the port and then by the node that the port represents. */
  private readonly ports = new Map<number, Map<number, ProxyPort>>();
  private readonly nodeByPort = new Map<number, number>();
  /**
   * The socket that represents each node to all of its neighbors. Used only in protocols that identify nodes by
   * address.
   */
  private readonly sockets = new Map<number, ProxySocket>();
  /** The actual socket address of each attached node. */
  private readonly nodeAddresses = new Map<number, SocketAddress>();
  private readonly emulator: LinkEmulator<ProxyPort>;
  /** Copy-on-write list, because an observer may remove itself during a notification. */
  private observers: readonly DatagramObserver[] = [];
  private isClosed = false;
  private readonly format: DatagramFormat;

  constructor(private readonly options: UdpProxyOptions) {
    this.format = options.format ?? COURSE_2018.datagrams;
    this.emulator = new LinkEmulator({
      behavior: options.behavior,
      clock: options.clock,
      onSent: (now, ingress, bytes, delay) => this.onSent(now, ingress, bytes, delay),
      deliver: (ingress, arriving, sent, sentAt) => this.deliver(ingress, arriving, sent, sentAt),
    });
  }

  /** Opens a bidirectional link between two nodes. Throws INVALID_ADDRESS if no more sockets can be opened. */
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

  /** Closes the link between two nodes. Datagrams in flight are lost. */
  unlink(a: number, b: number): void {
    this.closePort(a, b);
    this.closePort(b, a);
  }

  /**
   * Returns the address at which `seenBy` reaches `node`. Returns undefined if the nodes are not linked, unless `node`
   * has a shared socket.
   */
  addressOf(node: number, seenBy: number): SocketAddress | undefined {
    return (this.portOf(node, seenBy)?.socket ?? this.sockets.get(node))?.address;
  }

  /**
   * Sets a node's actual address, or clears it when the node goes down. Traffic is forwarded only between nodes with
   * known addresses.
   */
  attach(node: number, address: SocketAddress | undefined): void {
    if (address === undefined) this.nodeAddresses.delete(node);
    else this.nodeAddresses.set(node, address);
    for (const port of this.neighborPorts(node)) port.attach(address);
  }

  /**
   * Makes a node discover a neighbor by sending it a harmless packet, such as an empty Status, from that neighbor's
   * proxy port.
   */
  greet(node: number, from: Pick<SocketAddress, 'port'>): void {
    const neighbor = this.nodeByPort.get(from.port);
    if (neighbor !== undefined) this.portOf(neighbor, node)?.send(this.format.greeting);
  }

  /** Returns a node's actual address, or undefined while the node is down. */
  nodeAddress(node: number): SocketAddress | undefined {
    return this.nodeAddresses.get(node);
  }

  /**
   * Returns the source port of any datagram that reached the node's proxy ports from an unexpected address. Such a port
   * suggests that the node sends from a different socket than the one it listens on.
   */
  strayPortOf(node: number): number | undefined {
    return this.neighborPorts(node).find(({ strayPort }) => strayPort !== undefined)?.strayPort;
  }

  /** Returns the index of the node that a proxy address represents. */
  nodeOf(peer: Peer): number | undefined {
    return peer.host === HOST ? this.nodeByPort.get(peer.port) : undefined;
  }

  /** Adds an observer of every datagram. Returns a function that removes the observer. */
  observe(observer: DatagramObserver): () => void {
    this.observers = [...this.observers, observer];
    return () => void (this.observers = this.observers.filter((one) => one !== observer));
  }

  close(): void {
    this.isClosed = true;
    this.emulator.stop();
    for (const node of this.ports.keys()) for (const port of this.neighborPorts(node)) this.closePort(port.node, node);
    for (const socket of this.sockets.values()) socket.close();
  }

  private open(node: number, seenBy: number): void {
    const socket = this.socketOf(node);
    const port = new ProxyPort(node, seenBy, socket, (bytes, ingress) =>
      this.emulator.send(seenBy, node, this.hideSender(bytes, seenBy), ingress),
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

  /**
   * Replaces the sender's actual address inside a datagram with its proxy address. This happens at send time because
   * the sender may have a different address, or none, by delivery time.
   */
  private hideSender(bytes: Uint8Array, sender: number): Uint8Array {
    const known = this.sockets.get(sender);
    return known === undefined ? bytes : this.format.readdress(bytes, known.address, this.nodeAddresses.get(sender));
  }

  /** Rewrites the addresses inside a datagram to the addresses that the receiver uses. */
  private readdress(bytes: Uint8Array, { node, address }: ProxyPort, sender: SocketAddress): Uint8Array {
    const { format, nodeAddresses } = this;
    return format.senderOf === undefined
      ? format.readdress(bytes, sender)
      : format.readdress(bytes, nodeAddresses.get(node) ?? address, address);
  }

  private onSent(now: number, ingress: ProxyPort, bytes: Uint8Array, delay: number): void {
    const { seenBy: from, node: to } = ingress;
    reportPacket(this.options, now, from, to, bytes, delay);
    for (const observer of this.observers) observer.sent?.(now, from, to, bytes);
  }

  private deliver(ingress: ProxyPort, bytes: Uint8Array, sent: Uint8Array, sentAt: number | undefined): void {
    const egress = this.portOf(ingress.seenBy, ingress.node);
    // A link that was removed and recreated has new ports, so datagrams sent before the removal are dropped.
    const isLinked = this.portOf(ingress.node, ingress.seenBy) === ingress;
    if (!isLinked && sentAt !== undefined) this.options.networkObservers?.onPacketCut(sentAt);
    const arriving = egress === undefined ? bytes : this.readdress(bytes, ingress, egress.address);
    if (!isLinked || egress?.send(arriving) !== true || this.observers.length === 0) return;
    const now = this.options.clock();
    for (const observer of this.observers)
      observer.arrived?.(now, ingress.seenBy, ingress.node, arriving, sent, bytes !== sent);
  }
}

/** Reports a sent datagram to the network observers. `delay` is the transit time in milliseconds, or DROP. */
export function reportPacket(
  { networkObservers: observers, format = COURSE_2018.datagrams }: UdpProxyOptions,
  now: number,
  from: number,
  to: number,
  bytes: Uint8Array,
  delay: number,
): void {
  if (observers?.wantsPackets)
    observers.onPacket(now, from, to, format.kindOf(bytes), bytes.length, delay, format.messagesIn(bytes), bytes);
}
