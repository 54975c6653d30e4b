// DNS resolution of peer addresses, and discovery of the node's own addresses.
//
// `HostnameResolver` periodically resolves the names of silent peers again, so that a node can follow a peer whose IP
// address changes, for example after a container restart. `OwnAddresses` prevents a node from adding itself as a peer.

import { lookup } from 'node:dns/promises';
import { setTimeout } from 'node:timers/promises';
import { formatAddress } from '../../../core/protocol/address.js';
import type { DiagnosticReporter } from '../../logging/logger.js';
import { type Address, canonicalHost, invalidAddress, isUnspecified, parseAddress } from './address.js';
import type { UdpPeer } from './address-book.js';
import { listInterfaces } from './interfaces.js';

/**
 * Timeout for a DNS lookup at startup. Slow lookups are retried later, so that a node can start while its DNS server is
 * down.
 */
const RESOLVE_TIMEOUT_MS = 1_000;

/**
 * Resolves an address to a numeric host that a socket bound to `bound` can reach.
 *
 * @throws INVALID_ADDRESS if the name does not resolve or the address families do not match.
 */
export async function resolveHost(address: Address, bound: Address): Promise<string> {
  if (address.family !== 0) return checkFamily(address, bound);
  // A socket that is bound to `::` can also reach IPv4 hosts through IPv4-mapped addresses.
  const family = bound.family === 4 ? 4 : isUnspecified(bound.host) ? 0 : 6;
  try {
    return (await lookup(address.host, { family })).address;
  } catch (error) {
    const reason = (error as { code?: string }).code ?? String(error);
    throw invalidAddress(formatAddress(address), `cannot resolve host ${address.host} (${reason})`);
  }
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

/**
 * Resolves an address like `resolveHost`, but logs a warning and returns undefined if the DNS lookup fails or times
 * out. The caller should retry later. An unreachable numeric address still throws.
 */
export async function tryResolveHost(
  address: Address,
  bound: Address,
  report: DiagnosticReporter,
): Promise<string | undefined> {
  if (address.family !== 0) return resolveHost(address, bound);
  const timeout = setTimeout(RESOLVE_TIMEOUT_MS, undefined, { ref: false }).then(() =>
    Promise.reject(new Error('timed out waiting for the DNS lookup')),
  );
  try {
    return await Promise.race([resolveHost(address, bound), timeout]);
  } catch (error) {
    report('warn', `${(error as Error).message}; retrying`, { address: formatAddress(address) });
    return undefined;
  }
}

function checkFamily(address: Address, bound: Address): string {
  const mapped = address.host.startsWith('::ffff:');
  const reachable =
    bound.family === 4
      ? address.family === 4 || mapped
      : (address.family === 6 && !mapped) || isUnspecified(bound.host);
  if (reachable) return address.host;
  const kind = bound.family === 4 ? 'IPv4' : 'IPv6';
  throw invalidAddress(formatAddress(address), `this node gossips over ${kind} only (${formatAddress(bound)})`);
}

/** Interval between checks for silent peers. */
const CHECK_INTERVAL_MS = 5_000;
/** Time without a datagram from a peer after which the peer's host name is resolved again. */
const SILENCE_TIMEOUT_MS = 10_000;

interface HostnameResolverOptions {
  readonly resolve: (address: Address) => Promise<UdpPeer>;
  /**
   * Returns the monotonic time of the last datagram from a peer, undefined if there was none, or `'gone'` if the peer
   * is no longer configured.
   */
  readonly heardAt: (peer: UdpPeer) => number | undefined | 'gone';
  /** Called when a host name resolves for the first time or resolves to a different address. */
  readonly onMoved: (from: UdpPeer | undefined, to: UdpPeer) => void;
  readonly report: DiagnosticReporter;
}

interface TrackedHostname {
  readonly address: Address;
  peer: UdpPeer | undefined;
  suspect: boolean;
}

/** Tracks the peers that were configured by host name, and resolves a name again while its peer is silent. */
export class HostnameResolver {
  private readonly entries = new Map<string, TrackedHostname>();
  private timer: NodeJS.Timeout | undefined;

  constructor(private readonly options: HostnameResolverOptions) {}

  /**
   * Starts tracking a host name. `peer` is the current result of resolving the name, or undefined if the lookup failed.
   */
  add(address: Address, peer: UdpPeer | undefined): void {
    this.entries.set(formatAddress(address), { address, peer, suspect: false });
    this.timer ??= setInterval(() => void this.check(), CHECK_INTERVAL_MS).unref();
  }

  *peers(): Iterable<UdpPeer> {
    for (const { peer } of this.entries.values()) if (peer !== undefined) yield peer;
  }

  /**
   * Returns the `host:port` that the user wrote for a peer, or undefined if the peer was not configured by host name.
   */
  nameOf(peer: UdpPeer): string | undefined {
    for (const [name, entry] of this.entries) if (entry.peer === peer) return name;
    return undefined;
  }

  /** Marks a peer after a failed send, so that the next check resolves its host name again. */
  suspect(peer: UdpPeer): void {
    for (const entry of this.entries.values()) if (entry.peer === peer) entry.suspect = true;
  }

  /** Resolves the host names of silent peers again. */
  async check(): Promise<void> {
    await Promise.all([...this.entries].map(([name, entry]) => this.checkOne(name, entry)));
  }

  stop(): void {
    clearInterval(this.timer);
    this.entries.clear();
  }

  private async checkOne(name: string, entry: TrackedHostname): Promise<void> {
    if (entry.peer !== undefined) {
      const heardAt = this.options.heardAt(entry.peer);
      if (heardAt === 'gone') return void this.entries.delete(name);
      if (!entry.suspect && heardAt !== undefined && performance.now() - heardAt < SILENCE_TIMEOUT_MS) return;
    }
    entry.suspect = false;
    const resolved = await this.options.resolve(entry.address).catch(() => undefined);
    if (resolved === undefined || resolved === entry.peer || this.entries.get(name) !== entry) return;
    const before = entry.peer;
    entry.peer = resolved;
    this.options.report('info', `${name} now resolves to ${formatAddress(resolved)}`);
    this.options.onMoved(before, resolved);
  }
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

  constructor(
    private readonly bound: Address,
    private readonly advertised: Address,
  ) {}

  has(host: string, port: number): boolean {
    if (port === this.advertised.port && host === this.advertised.host) return true;
    if (port !== this.bound.port) return false;
    return isUnspecified(this.bound.host) ? this.isLocal(host) : host === canonicalHost(this.bound.host);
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
  const host = await resolveHost(address, { host: '::', port: 0, family: 6 });
  return { host, port: address.port, family: host.includes(':') ? 6 : 4 };
}

/** Returns the address to advertise to other nodes, which defaults to the bound address. Throws INVALID_ADDRESS. */
export async function resolveAdvertisedAddress(bound: Address, configured: Address | undefined): Promise<Address> {
  const family = bound.family === 6 ? 6 : 4;
  if (configured === undefined)
    return { ...bound, host: isUnspecified(bound.host) ? routableHost(family) : bound.host };
  const host = await resolveHost(configured, { host: '::', port: 0, family: 6 });
  return { host, port: configured.port === 0 ? bound.port : configured.port, family };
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

function localHosts(): ReadonlySet<string> {
  const hosts = new Set<string>();
  for (const [name, list] of Object.entries(listInterfaces())) {
    for (const { address } of list ?? []) hosts.add(address.startsWith('fe80:') ? `${address}%${name}` : address);
  }
  return hosts;
}
