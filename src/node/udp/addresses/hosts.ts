// DNS resolution of addresses, and discovery of the node's own addresses. `OwnAddresses` prevents a node from adding
// itself as a peer.

import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { isIP } from 'node:net';
import { formatAddress } from '../../../core/protocol/address.js';
import { PeersterError } from '../../../core/protocol/errors.js';
import {
  type Address,
  canonicalHost,
  invalidAddress,
  isLoopback,
  isUnspecified,
  parseAddress,
} from '../../../system/address.js';
import { listInterfaces } from '../../../system/interfaces.js';
import { lookUpHost } from '../../../system/lookup.js';
import type { AddressBook, UdpPeer } from './address-book.js';

/** A non-empty list of numeric hosts. */
type Hosts = readonly [string, ...string[]];

/**
 * Resolves an address to all numeric hosts that a socket bound to `bound` can reach.
 *
 * IPv4 hosts come first, because nodes use IPv4 by default. Many systems list ::1 first for `localhost`. A node that
 * bound to or advertised that host would never meet a node on 127.0.0.1 that has `localhost` as its peer.
 *
 * @throws INVALID_ADDRESS if the name does not resolve or the address families do not match.
 */
export async function resolveHosts(address: Address, bound: Address, signal?: AbortSignal): Promise<Hosts> {
  if (address.family !== 0) return [checkFamily(address, bound)];
  // A socket that is bound to `::` can also reach IPv4 hosts through IPv4-mapped addresses.
  const family = bound.family === 4 ? 4 : isUnspecified(bound.host) ? 0 : 6;
  const result = await lookUpHost({ host: address.host, family }, signal);
  const [first, ...others] = new Set(result.hosts?.toSorted((a, b) => isIP(a) - isIP(b)));
  if (first !== undefined) return [first, ...others];
  const reason = result.hosts === undefined ? result.code : 'ENODATA';
  // If the DNS server is silent, a lookup of the other family would only double the wait.
  const isSilent = reason === 'ETIMEDOUT' || reason === 'EAI_AGAIN';
  const mismatch = isSilent ? undefined : await findFamilyMismatch(address, family, bound, signal);
  // The message does not call the address invalid, because DNS may only be unavailable.
  throw new PeersterError('INVALID_ADDRESS', mismatch ?? `cannot resolve host ${address.host} (${reason})`, {
    address: formatAddress(address),
  });
}

/** Returns an explanation if a host name that has no address of `family` has addresses of the other family. */
async function findFamilyMismatch({ host }: Address, family: 0 | 4 | 6, bound: Address, signal?: AbortSignal) {
  if (family === 0) return undefined;
  const other = family === 4 ? 6 : 4;
  const { hosts = [] } = await lookUpHost({ host, family: other }, signal);
  if (hosts.length === 0) return undefined;
  return `host ${host} has only IPv${other} addresses, but this node gossips over IPv${family} only (${formatAddress(bound)}); start the node with --gossip-addr=[::]:${bound.port} to use both`;
}

/**
 * Resolves an address to a non-empty list of peers, which may include this node. Wildcard and multicast addresses are
 * skipped, because DNS filters return them for blocked names.
 *
 * @throws INVALID_ADDRESS.
 */
export async function resolvePeers(
  address: Address,
  bound: Address,
  book: AddressBook,
  signal?: AbortSignal,
): Promise<readonly UdpPeer[]> {
  const { port } = address;
  const hosts = await resolveHosts(address, bound, signal);
  const usable = hosts.filter((host) => parseNumericAddress(formatAddress({ host, port }), bound) !== undefined);
  if (usable.length > 0) return usable.map((host) => book.intern(host, port));
  throw invalidAddress(formatAddress(address), `${address.host} resolves to ${hosts[0]}, which cannot identify a peer`);
}

/**
 * Parses an address that another node sent. Returns undefined if the address is invalid or unreachable from `bound`.
 * Host names are also rejected, so that remote nodes cannot trigger DNS lookups.
 */
export function parseNumericAddress(text: string, bound: Address): Pick<Address, 'host' | 'port'> | undefined {
  try {
    const address = parseAddress(text, 'peer');
    return address.family === 0 ? undefined : { host: checkFamily(address, bound), port: address.port };
  } catch {
    return undefined;
  }
}

/** Returns the host of a numeric address. Throws INVALID_ADDRESS if a socket bound to `bound` cannot reach it. */
export function checkFamily(address: Address, bound: Address): string {
  if (address.family === bound.family || (bound.family === 6 && isUnspecified(bound.host))) return address.host;
  const kind = bound.family === 4 ? 'IPv4' : 'IPv6';
  throw invalidAddress(formatAddress(address), `this node gossips over ${kind} only (${formatAddress(bound)})`);
}

/**
 * How long to cache the addresses of the network interfaces. Interfaces can change, and listing them takes about 0.1
 * ms.
 */
const REFRESH_INTERVAL_MS = 10_000;

/**
 * The set of addresses that belong to this node: the bound address, the advertised address and, if the socket is bound
 * to a wildcard address, the addresses of all interfaces.
 */
export class OwnAddresses {
  private interfaces: ReadonlySet<string> = new Set();
  private readAt = Number.NEGATIVE_INFINITY;
  /** The canonical host of the socket, or undefined for a wildcard address. */
  private readonly boundHost: string | undefined;

  constructor(
    private readonly bound: Address,
    public advertised: Address,
  ) {
    this.boundHost = isUnspecified(bound.host) ? undefined : canonicalHost(bound.host);
  }

  /** Returns whether an address currently belongs to this node. The node calls this method for every datagram. */
  has(host: string, port: number): boolean {
    if (port === this.advertised.port && host === this.advertised.host) return true;
    if (port !== this.bound.port) return false;
    return this.boundHost === undefined ? this.isLocal(host) : host === this.boundHost;
  }

  private isLocal(host: string): boolean {
    // All of 127.0.0.0/8 is loopback, although the interface lists only one address.
    if (host.startsWith('127.')) return true;
    const now = performance.now();
    if (now - this.readAt > REFRESH_INTERVAL_MS) {
      this.interfaces = localHosts();
      this.readAt = now;
    }
    return this.interfaces.has(host);
  }
}

/** Parses and resolves the `host:port` address to bind to. Throws INVALID_ADDRESS. */
export async function resolveBindAddress(text: string): Promise<Address> {
  const address = parseAddress(text, 'bind');
  if (address.family !== 0) return address;
  const [host] = await resolveHosts(address, { host: '::', port: 0, family: 6 });
  return { host, port: address.port, family: host.includes(':') ? 6 : 4 };
}

/** Returns the address to advertise to other nodes, which defaults to the bound address. Throws INVALID_ADDRESS. */
export async function resolveAdvertisedAddress(bound: Address, configured: Address | undefined): Promise<Address> {
  const family = bound.family === 6 ? 6 : 4;
  if (configured === undefined)
    return { ...bound, host: isUnspecified(bound.host) ? routableHost(family) : bound.host };
  const [host] = configured.family === 0 ? await resolveHosts(configured, bound) : [configured.host];
  return { host, port: configured.port === 0 ? bound.port : configured.port, family };
}

/**
 * Returns the address to report to other nodes if the socket is bound to all interfaces. A machine can have
 * interfaces that other machines cannot reach, such as a container bridge, so the route to a seed node or peer decides.
 *
 * @param fallback The result of `resolveAdvertisedAddress`.
 */
export async function chooseRoutedAddress(fallback: Address, others: readonly UdpPeer[]): Promise<Address> {
  const routed = await findRoutedHost(others);
  // A socket that is bound to `::` also receives IPv4 datagrams, but members with IPv4 sockets cannot send IPv6.
  const prefersIpv4 = isLoopback(fallback.host) || others.some(({ host }) => !host.includes(':'));
  const host = routed ?? (prefersIpv4 ? routableHost(4) : fallback.host);
  return isLoopback(host) ? fallback : { host, port: fallback.port, family: host.includes(':') ? 6 : 4 };
}

/** Returns the source address of datagrams to the first remote peer that has a route. */
async function findRoutedHost(peers: readonly UdpPeer[]): Promise<string | undefined> {
  for (const peer of peers.filter(isRemote)) {
    const host = await findSourceHost(peer);
    // A link-local address needs a zone, which has no meaning on other machines.
    if (host !== undefined && !host.startsWith('fe80:')) return host;
  }
  return undefined;
}

/** Returns whether a peer may be on another machine. */
export function isRemote({ host, isSelf }: UdpPeer): boolean {
  return !isSelf && !isLoopback(host);
}

/** Returns the source address of datagrams to a peer, or undefined if there is no route. Sends no datagram. */
async function findSourceHost({ host, port }: UdpPeer): Promise<string | undefined> {
  const socket = createSocket(host.includes(':') ? 'udp6' : 'udp4');
  try {
    socket.connect(port, host);
    await once(socket, 'connect');
    return socket.address().address;
  } catch {
    return undefined;
  } finally {
    socket.close();
  }
}

/**
 * Returns the host to advertise if the socket is bound to all interfaces. This is the first external address of the
 * given family, or the loopback address if there is none.
 */
export function routableHost(family: 4 | 6): string {
  const wanted = family === 4 ? 'IPv4' : 'IPv6';
  for (const list of Object.values(listInterfaces())) {
    const routable = list?.find(
      (entry) => !entry.internal && entry.family === wanted && !entry.address.startsWith('fe80:'),
    );
    if (routable !== undefined) return routable.address;
  }
  return family === 4 ? '127.0.0.1' : '::1';
}

/** Returns the addresses of all network interfaces. */
export function localHosts(): ReadonlySet<string> {
  const hosts = new Set<string>();
  for (const [name, list] of Object.entries(listInterfaces())) {
    for (const { address } of list ?? []) hosts.add(address.startsWith('fe80:') ? `${address}%${name}` : address);
  }
  return hosts;
}
