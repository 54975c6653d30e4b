// The UDP proxy of a network in which any node can send to any other node: a self-organizing cluster, or a network of
// Maelstrom nodes.
//
// Members pass addresses on to each other, so a node needs one address that is valid for all nodes, instead of one per
// link as in udp-proxy.ts. Each node therefore has one proxy socket. A datagram from A to B enters at B's socket, and
// leaves from A's socket. The proxy identifies the sender by the source port, and never modifies the datagram.

import type { Peer } from '../../../../core/protocol/context.js';
import { UdpPeer } from '../../../../node/udp/addresses/address-book.js';
import { UdpSocket } from '../../../../node/udp/udp-socket.js';
import type { SocketAddress } from '../../../scenario/programs/courses/course.js';
import type { DatagramObserver } from '../../network-observer.js';
import { LinkEmulator } from './link-emulator.js';
import { reportPacket, type UdpProxyOptions } from './udp-proxy.js';

const HOST = '127.0.0.1';

/** Maximum number of datagrams from unknown senders to keep. A node starts sending before it reports its address. */
const MAX_EARLY_DATAGRAMS = 256;

/** Forwards datagrams between any two nodes on real sockets, and applies the link faults. */
export class SwitchProxy {
  private readonly sockets = new Map<number, UdpSocket>();
  private readonly nodeByProxyPort = new Map<number, number>();
  /** The actual socket address of each attached node. */
  private readonly targets = new Map<number, UdpPeer>();
  /** Node indexes by the port of the node's own socket. An entry outlives the socket. */
  private readonly nodeBySourcePort = new Map<number, number>();
  private early: { readonly port: number; readonly to: number; readonly bytes: Uint8Array }[] = [];
  private readonly observers = new Set<DatagramObserver>();
  private readonly emulator: LinkEmulator<readonly [from: number, to: number]>;
  private isClosed = false;

  constructor(private readonly options: UdpProxyOptions) {
    this.emulator = new LinkEmulator({
      behavior: options.behavior,
      clock: options.clock,
      onSent: (now, [from, to], bytes, delay) => this.onSent(now, from, to, bytes, delay),
      deliver: ([from, to], arriving, sent) => this.deliver(from, to, arriving, sent),
    });
  }

  /** Does nothing, because datagrams need no link. */
  link(): void {}

  unlink(): void {}

  /** Returns the address at which all nodes reach a node. Throws INVALID_ADDRESS if no more sockets can be opened. */
  addressOf(node: number): SocketAddress | undefined {
    if (node < 0 || this.isClosed || this.sockets.has(node)) return this.sockets.get(node)?.address;
    const socket = UdpSocket.open({ host: HOST, port: 0, family: 4 }, () => {});
    socket.receive((bytes, host, port) => host === HOST && this.receive(port, node, bytes));
    this.sockets.set(node, socket);
    this.nodeByProxyPort.set(socket.address.port, node);
    return socket.address;
  }

  /** Sets a node's actual address and forwards what the node has sent so far, or clears the address. */
  attach(node: number, address: SocketAddress | undefined): void {
    if (address === undefined) {
      this.targets.delete(node);
      this.early = this.early.filter(({ port }) => this.nodeBySourcePort.get(port) !== node);
      return;
    }
    this.addressOf(node);
    this.targets.set(node, new UdpPeer(address.host, address.port, address.host));
    this.nodeBySourcePort.set(address.port, node);
    for (const { port, to, bytes } of this.early.splice(0)) this.receive(port, to, bytes);
  }

  nodeAddress(node: number): SocketAddress | undefined {
    return this.targets.get(node);
  }

  /** Returns the index of the node that a proxy address represents. */
  nodeOf(peer: Peer): number | undefined {
    return peer.host === HOST ? this.nodeByProxyPort.get(peer.port) : undefined;
  }

  /** Adds an observer of every datagram. Returns a function that removes the observer. */
  observe(observer: DatagramObserver): () => void {
    this.observers.add(observer);
    return () => void this.observers.delete(observer);
  }

  close(): void {
    this.isClosed = true;
    this.emulator.stop();
    this.targets.clear();
    for (const socket of this.sockets.values()) socket.close();
  }

  private receive(port: number, to: number, bytes: Uint8Array): void {
    const from = this.nodeBySourcePort.get(port) ?? -1;
    if (this.targets.get(from)?.port === port) this.emulator.send(from, to, bytes, [from, to]);
    else if (this.early.push({ port, to, bytes }) > MAX_EARLY_DATAGRAMS) this.early.shift();
  }

  private onSent(now: number, from: number, to: number, bytes: Uint8Array, delay: number): void {
    reportPacket(this.options, now, from, to, bytes, delay);
    for (const observer of this.observers) observer.sent?.(now, from, to, bytes);
  }

  private deliver(from: number, to: number, arriving: Uint8Array, sent: Uint8Array): void {
    const target = this.targets.get(to);
    if (target === undefined) return;
    this.sockets.get(from)?.send(arriving, target);
    for (const observer of this.observers)
      observer.arrived?.(this.options.clock(), from, to, arriving, sent, arriving !== sent);
  }
}
