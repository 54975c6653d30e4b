import { lookup } from 'node:dns/promises';
import { networkInterfaces } from 'node:os';
import { setTimeout } from 'node:timers/promises';
import { formatAddress } from '../../../core/protocol/address.js';
import type { DiagnosticReporter } from '../../logging/logger.js';
import { type Address, canonicalHost, invalidAddress, isUnspecified, parseAddress } from './address.js';
import type { UdpPeer } from './address-book.js';

/** A name that has no answer after this long is left to be tried again, so that a node starts without its name server. */
const RESOLVE_MS = 1_000;

/**
 * The numeric host of an address, of a kind that a socket bound to `bound` can reach. Throws INVALID_ADDRESS if a name has none
 * or if the kinds do not match.
 */
export async function resolveHost(address: Address, bound: Address): Promise<string> {
  if (address.family !== 0) return checkFamily(address, bound);
  // A socket bound to :: sends to IPv4 as well, in the mapped form.
  const family = bound.family === 4 ? 4 : isUnspecified(bound.host) ? 0 : 6;
  try {
    return (await lookup(address.host, { family })).address;
  } catch (error) {
    const why = (error as { code?: string }).code ?? String(error);
    throw invalidAddress(formatAddress(address), `cannot resolve host ${address.host} (${why})`);
  }
}

/** The address that a text from another node names. Undefined for one that a socket bound to `bound` cannot reach, and for a name: strangers would make this node ask for it. */
export function parseNumericAddress(text: string, bound: Address): Pick<Address, 'host' | 'port'> | undefined {
  try {
    const address = parseAddress(text, 'peer');
    return address.family === 0 ? undefined : { host: checkFamily(address, bound), port: address.port };
  } catch {
    return undefined;
  }
}

/** A name without an answer, now or in time, is undefined: it is tried again later. Other faults throw. */
export async function tryResolveHost(
  address: Address,
  bound: Address,
  report: DiagnosticReporter,
): Promise<string | undefined> {
  if (address.family !== 0) return resolveHost(address, bound);
  const late = setTimeout(RESOLVE_MS, undefined, { ref: false }).then(() =>
    Promise.reject(new Error('timed out waiting for the DNS lookup')),
  );
  try {
    return await Promise.race([resolveHost(address, bound), late]);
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

/** The interval of checks, and the silence after which a name is resolved again. */
const CHECK_MS = 5_000;
const SILENCE_MS = 10_000;

interface HostnameResolverOptions {
  readonly resolve: (address: Address) => Promise<UdpPeer>;
  /** When a configured peer was last heard (monotonic ms, undefined: never); 'gone' if it is configured no longer. */
  readonly heardAt: (peer: UdpPeer) => number | undefined | 'gone';
  /** Called when a name resolves to another peer, or for the first time. */
  readonly onMoved: (from: UdpPeer | undefined, to: UdpPeer) => void;
  readonly report: DiagnosticReporter;
}

interface TrackedHostname {
  readonly address: Address;
  peer: UdpPeer | undefined;
  suspect: boolean;
}

/** The configured peers that were given by host name: each is resolved again while nothing is heard from it. */
export class HostnameResolver {
  private readonly entries = new Map<string, TrackedHostname>();
  private timer: NodeJS.Timeout | undefined;

  constructor(private readonly options: HostnameResolverOptions) {}

  /** Adds a name; `peer` is what it resolves to now, undefined if it could not be resolved. */
  add(address: Address, peer: UdpPeer | undefined): void {
    this.entries.set(formatAddress(address), { address, peer, suspect: false });
    this.timer ??= setInterval(() => void this.check(), CHECK_MS).unref();
  }

  *peers(): Iterable<UdpPeer> {
    for (const { peer } of this.entries.values()) if (peer !== undefined) yield peer;
  }

  /** `host:port` as the user has written it; undefined for a peer that was not given by name. */
  nameOf(peer: UdpPeer): string | undefined {
    for (const [name, entry] of this.entries) if (entry.peer === peer) return name;
    return undefined;
  }

  /** A datagram could not be sent to this peer. */
  suspect(peer: UdpPeer): void {
    for (const entry of this.entries.values()) if (entry.peer === peer) entry.suspect = true;
  }

  /** Resolves the names of silent peers again. */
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
      if (!entry.suspect && heardAt !== undefined && performance.now() - heardAt < SILENCE_MS) return;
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

/** Interfaces come and go; asking for them costs about 0.1 ms. */
const REFRESH_MS = 10_000;

/** The addresses of this node: the bound one, the advertised one, and those of all interfaces where it is bound to all. */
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
    if (host.startsWith('127.')) return true; // all of 127/8 leads here, though only one address of it is listed
    const now = performance.now();
    if (now - this.readAt > REFRESH_MS) {
      this.interfaces = localHosts();
      this.readAt = now;
    }
    return this.interfaces.has(host);
  }
}

/** The address to bind to, `host:port`. Throws INVALID_ADDRESS. */
export async function resolveBound(text: string): Promise<Address> {
  const address = parseAddress(text, 'bind');
  if (address.family !== 0) return address;
  const host = await resolveHost(address, { host: '::', port: 0, family: 6 });
  return { host, port: address.port, family: host.includes(':') ? 6 : 4 };
}

/** The address for other nodes: the bound one where none is configured. Throws INVALID_ADDRESS. */
export async function resolveAdvertised(bound: Address, configured: Address | undefined): Promise<Address> {
  const family = bound.family === 6 ? 6 : 4;
  if (configured === undefined)
    return { ...bound, host: isUnspecified(bound.host) ? routableHost(family) : bound.host };
  const host = await resolveHost(configured, { host: '::', port: 0, family: 6 });
  return { host, port: configured.port === 0 ? bound.port : configured.port, family };
}

/** The address for other nodes of a node that is bound to every interface: the first that is not internal, else loopback. */
export function routableHost(family: 4 | 6): string {
  const wanted = family === 4 ? 'IPv4' : 'IPv6';
  for (const list of Object.values(networkInterfaces())) {
    const routable = list?.find(
      (entry) => !entry.internal && entry.family === wanted && !entry.address.startsWith('fe80:'),
    );
    if (routable !== undefined) return routable.address;
  }
  return family === 4 ? '127.0.0.1' : '::1';
}

function localHosts(): ReadonlySet<string> {
  const hosts = new Set<string>();
  for (const [name, list] of Object.entries(networkInterfaces())) {
    for (const { address } of list ?? []) hosts.add(address.startsWith('fe80:') ? `${address}%${name}` : address);
  }
  return hosts;
}
