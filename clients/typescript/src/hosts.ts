// Decides which machine an API address belongs to. The Python and Go clients use the same rules.

import { lookup } from 'node:dns/promises';
import { SocketAddress } from 'node:net';
import { networkInterfaces } from 'node:os';

const LOCAL_HOST = 'localhost';
const LOOPBACK_HOST = /^(|localhost\.|127\.[\d.]+|0\.0\.0\.0|::1?)$/;

/** Returns whether `host:port` or a gRPC target refers to the loopback interface. Resolves no names. */
export function isLoopbackTarget(target: string): boolean {
  return hostOf(target) === LOCAL_HOST;
}

/** Returns the suffix for an error about an unreachable server. Servers listen only on loopback by default. */
export function remoteAccessHint(target: string, server: 'node' | 'network server'): string {
  if (isLoopbackTarget(target)) return '';
  return `; to accept connections from other machines, the ${server} needs ${server === 'node' ? '--ui-addr' : '--host'}`;
}

/** Resolves two gRPC targets, and returns false if both are local, if they share an address, or if a lookup fails. */
export async function areDifferentMachines(firstTarget: string, secondTarget: string): Promise<boolean> {
  const [first, second] = [firstTarget, secondTarget].map(hostOf);
  if (first === undefined || second === undefined || first === second) return false;
  try {
    const [firstAddresses, secondAddresses] = await Promise.all([resolve(first), resolve(second)]);
    return !firstAddresses.some((address) => secondAddresses.includes(address));
  } catch {
    return false;
  }
}

/** Returns the host of a gRPC target, `LOCAL_HOST` for any spelling of loopback, or undefined for an unknown syntax. */
function hostOf(target: string): string | undefined {
  const host = /^(?:dns:\/*|ipv[46]:)?(\[[^\]]+\]|[^:/]*):\d+$/.exec(target.toLowerCase())?.[1]?.replace(/[[\]]/g, '');
  return host?.replace(LOOPBACK_HOST, LOCAL_HOST);
}

/** Returns the addresses of a host, with `LOCAL_HOST` in place of each address of this machine. */
async function resolve(host: string): Promise<readonly string[]> {
  const own = Object.values(networkInterfaces()).flatMap((list = []) => list.map(({ address }) => address));
  return (await lookup(host, { all: true }))
    .map(({ address, family }) => (family === 4 ? address : canonicalIpv6(address)))
    .map((address) => (LOOPBACK_HOST.test(address) || own.includes(address) ? LOCAL_HOST : address));
}

/** Returns the shortest spelling of an IPv6 address, or the IPv4 address that it maps. */
function canonicalIpv6(address: string): string {
  return new SocketAddress({ address, family: 'ipv6' }).address.replace(/^::ffff:/, '');
}
