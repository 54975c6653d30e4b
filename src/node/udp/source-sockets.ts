// Selects the source address of outgoing datagrams on a machine with several addresses.
//
// The kernel chooses the source address for a wildcard socket from the routing table. A reply can therefore come from
// an address that the peer did not contact, and a stateful firewall drops it. Node.js does not expose IP_PKTINFO, so
// the node binds one more socket to each local address, as NTP and DNS servers traditionally do. A datagram is sent
// through the socket on which its destination was last heard, or else from the advertised address.

import type { Socket } from 'node:dgram';
import { type Address, isLoopback } from '../../system/address.js';
import type { UdpPeer } from './addresses/address-book.js';
import { localHosts } from './addresses/hosts.js';

/** Maximum number of local addresses that get their own socket. */
const MAX_SOCKETS = 64;
/** Maximum number of remote addresses in each of the two generations of `lastSocket`. Addresses can be spoofed. */
const MAX_REMOTES = 8_192;

/** The sockets that share the port of a wildcard socket, one for each local address. */
export class SourceSockets {
  private readonly byHost = new Map<string, Socket>();
  /** The socket on which each remote address was last heard. */
  private lastSocket = new Map<string, Socket>();
  private olderLastSocket = new Map<string, Socket>();
  private readonly closed = new WeakSet<Socket>();

  /**
   * @param advertised The numeric host that the user chose to advertise, if any.
   * @param open Binds a socket to a local host. Returns undefined if that is not possible at the moment.
   */
  constructor(
    private readonly bound: Address,
    private readonly advertised: string | undefined,
    private readonly open: (host: string) => Socket | undefined,
  ) {}

  /** Opens and closes sockets to match the current addresses of the network interfaces. */
  update(): void {
    const hosts = this.listHosts();
    for (const host of this.byHost.keys()) if (!hosts.includes(host)) this.closeSocket(host);
    for (const host of hosts) {
      const socket = this.byHost.get(host) ?? this.open(host);
      if (socket !== undefined) this.byHost.set(host, socket);
    }
  }

  /** Records the socket on which a datagram from a remote address arrived. */
  onDatagram(socket: Socket, host: string, port: number): void {
    if (this.byHost.size === 0) return;
    this.lastSocket.set(`${port} ${host}`, socket);
    if (this.lastSocket.size < MAX_REMOTES) return;
    this.olderLastSocket = this.lastSocket;
    this.lastSocket = new Map();
  }

  /** Returns the socket for datagrams to a peer, or undefined if the kernel should choose the source address. */
  socketFor({ host, port, target }: UdpPeer): Socket | undefined {
    if (this.byHost.size === 0) return undefined;
    const key = `${port} ${target}`;
    const last = this.lastSocket.get(key) ?? this.olderLastSocket.get(key);
    if (last !== undefined && !this.closed.has(last)) return last;
    const { advertised } = this;
    return advertised !== undefined && scopeOf(advertised) === scopeOf(host) ? this.byHost.get(advertised) : undefined;
  }

  close(): void {
    for (const host of this.byHost.keys()) this.closeSocket(host);
  }

  private closeSocket(host: string): void {
    const socket = this.byHost.get(host) as Socket;
    this.byHost.delete(host);
    this.closed.add(socket);
    socket.close();
  }

  /** Returns the local hosts that are not the only choice for their destinations, starting with the advertised host. */
  private listHosts(): readonly string[] {
    const { advertised, bound } = this;
    const local = localHosts();
    // All of 127.0.0.0/8 is local, although the interface lists only one address.
    const first = advertised !== undefined && (local.has(advertised) || isLoopback(advertised)) ? [advertised] : [];
    const hosts = [...new Set([...first, ...local])].filter((host) => bound.family === 6 || !host.includes(':'));
    const counts = new Map<string, number>();
    for (const scope of hosts.map(scopeOf)) counts.set(scope, (counts.get(scope) ?? 0) + 1);
    return hosts.filter((host) => counts.get(scopeOf(host)) !== 1).slice(0, MAX_SOCKETS);
  }
}

/** Returns a key that is equal for hosts that have the same address family and are loopback, link-local or global. */
function scopeOf(host: string): string {
  const zone = host.split('%')[1];
  return `${host.includes(':') ? 6 : 4} ${isLoopback(host) ? 'loopback' : (zone ?? 'global')}`;
}
