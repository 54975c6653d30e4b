import { UdpPeer } from '../../../../node/udp/addresses/address-book.js';
import { type ReceivedDatagram, UdpSocket } from '../../../../node/udp/udp-socket.js';
import type { DatagramFormat, SocketAddress } from '../../../scenario/courses/course.js';

/** Datagrams kept until the address of their sender is known: a node sends to its neighbors before it reports that it is up. */
const MOST_EARLY = 16;

/** A socket of the proxy, and the ports that have it: one, or those of all neighbors where a node has one address for everybody. */
export class ProxySocket {
  readonly ports = new Set<ProxyPort>();
  private readonly socket = UdpSocket.open({ host: '127.0.0.1', port: 0, family: 4 }, () => {});
  readonly address: SocketAddress = this.socket.address;

  /** `senderOf`: the address that a datagram names as its sender, if that counts and not the socket that it came from. */
  constructor(private readonly senderOf: DatagramFormat['senderOf']) {
    this.socket.receive((bytes, host, port) => {
      const sender = senderOf === undefined ? { host, port } : senderOf(bytes);
      if (sender !== undefined) for (const each of this.ports) each.receive({ bytes, ...sender });
    });
  }

  send(bytes: Uint8Array, to: UdpPeer): void {
    this.socket.send(bytes, to);
  }

  /** Takes a port away. Returns whether the socket is closed: one that others know keeps its address. */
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
 * Where a socket stands for node `node` toward node `seenBy`: what `seenBy` sends to `node` comes in here, and what `node` sends to `seenBy` goes out here. So
 * `seenBy` knows `node` by this address only.
 */
export class ProxyPort {
  /** The real address of `seenBy`; undefined until it is attached. */
  private target: UdpPeer | undefined;
  private early: ReceivedDatagram[] = [];
  /** Of the last datagram that was not from there. */
  strayPort: number | undefined;

  /** `onDatagram` gets every datagram that `seenBy` sends here. Each is a buffer of its own: the socket never uses it again. */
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

  attach(address: SocketAddress | undefined): void {
    this.target = address && new UdpPeer(address.host, address.port, address.host, false);
    if (address === undefined) return;
    const { early } = this;
    this.early = [];
    for (const datagram of early) this.receive(datagram);
  }

  /** Sends to `seenBy`. Returns false while its address is unknown. */
  send(bytes: Uint8Array): boolean {
    if (this.target === undefined) return false;
    this.socket.send(bytes, this.target);
    return true;
  }

  /** Returns whether its address is free again. */
  close(): boolean {
    this.attach(undefined);
    return this.socket.remove(this);
  }

  receive(datagram: ReceivedDatagram): void {
    const { bytes, host, port } = datagram;
    if (this.target === undefined && this.early.length < MOST_EARLY) return void this.early.push(datagram);
    if (port === this.target?.port && host === this.target.host)
      this.onDatagram(bytes, this); // nobody else uses this link
    else this.strayPort = port;
  }
}
