// The endpoints of the UDP proxy. A `ProxyPort` represents one node to one of its neighbors, and a `ProxySocket` is the
// UDP socket behind one or more ports. See udp-proxy.ts for the overall design.

import { UdpPeer } from '../../../../node/udp/addresses/address-book.js';
import { type ReceivedDatagram, UdpSocket } from '../../../../node/udp/udp-socket.js';
import type { DatagramFormat, SocketAddress } from '../../../scenario/programs/courses/course.js';

/**
 * Maximum number of datagrams to buffer until the sender's address is known. The buffer is needed because a node starts
 * sending before it reports its address.
 */
const MAX_EARLY_DATAGRAMS = 16;

/**
 * A UDP socket owned by the proxy. Normally, each socket serves one `ProxyPort`. In protocols that identify nodes by
 * address, all ports that represent the same node share one socket.
 */
export class ProxySocket {
  readonly ports = new Set<ProxyPort>();
  private readonly socket = UdpSocket.open({ host: '127.0.0.1', port: 0, family: 4 }, () => {});
  readonly address: SocketAddress = this.socket.address;

  /**
   * @param senderOf Extracts the sender's address from a datagram. If undefined, the UDP source address identifies the
   *   sender.
   */
  constructor(private readonly senderOf: DatagramFormat['senderOf']) {
    this.socket.receive((bytes, host, port) => {
      const sender = senderOf === undefined ? { host, port } : senderOf(bytes);
      if (sender !== undefined) for (const each of this.ports) each.receive({ bytes, ...sender });
    });
  }

  send(bytes: Uint8Array, to: UdpPeer): void {
    this.socket.send(bytes, to);
  }

  /**
   * Removes a port and returns whether the socket was closed. A shared socket stays open so that the node keeps its
   * address.
   */
  remove(port: ProxyPort): boolean {
    this.ports.delete(port);
    if (this.senderOf === undefined) this.close();
    return this.senderOf === undefined;
  }

  close(): void {
    this.socket.close();
  }
}

/**
 * The proxy endpoint that represents `node` to its neighbor `seenBy`. Datagrams from `seenBy` to `node` enter here, and
 * datagrams from `node` to `seenBy` leave from here. This is the only address of `node` that `seenBy` sees.
 */
export class ProxyPort {
  /** The actual address of `seenBy`, or undefined while that node is not attached. */
  private target: UdpPeer | undefined;
  private early: ReceivedDatagram[] = [];
  /** Source port of the most recent datagram that did not come from `target`. */
  strayPort: number | undefined;

  /**
   * @param onDatagram Called with each datagram that `seenBy` sends to this port. The socket never reuses the buffer.
   */
  constructor(
    readonly node: number,
    readonly seenBy: number,
    readonly socket: ProxySocket,
    private readonly onDatagram: (bytes: Uint8Array, ingress: ProxyPort) => void,
  ) {
    socket.ports.add(this);
  }

  get address(): SocketAddress {
    return this.socket.address;
  }

  /** Sets the address of `seenBy` and forwards the buffered datagrams, or clears the address and discards them. */
  attach(address: SocketAddress | undefined): void {
    this.target = address && new UdpPeer(address.host, address.port, address.host);
    const { early } = this;
    this.early = [];
    if (address !== undefined) for (const datagram of early) this.receive(datagram);
  }

  /** Sends a datagram to `seenBy`. Returns false if that node's address is unknown. */
  send(bytes: Uint8Array): boolean {
    if (this.target === undefined) return false;
    this.socket.send(bytes, this.target);
    return true;
  }

  /** Closes the port. Returns whether its socket was closed too. */
  close(): boolean {
    this.attach(undefined);
    return this.socket.remove(this);
  }

  receive(datagram: ReceivedDatagram): void {
    const { bytes, host, port } = datagram;
    if (this.target === undefined && this.early.length < MAX_EARLY_DATAGRAMS) return void this.early.push(datagram);
    if (port === this.target?.port && host === this.target.host)
      this.onDatagram(bytes, this); // Only `seenBy` may use this link.
    else this.strayPort = port;
  }
}
