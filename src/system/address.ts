// Parses and normalizes `host:port` addresses. This file performs no DNS lookups; see lookup.ts for those.

import { isIP, isIPv4, isIPv6, SocketAddress } from 'node:net';
import { PeersterError } from '../core/protocol/errors.js';
import { listInterfaces } from './interfaces.js';

/**
 * A parsed address. `host` has no brackets, and is canonical or in lowercase so that equal addresses have equal strings.
 * A `family` of 0 means that `host` is a host name.
 */
export interface Address {
  readonly host: string;
  readonly port: number;
  readonly family: 4 | 6 | 0;
}

/** The purpose of an address. Port 0 selects any free port in a `bind` address and is invalid in a `peer` address. */
type AddressUse = 'bind' | 'peer';

/**
 * Parses `host:port` or `[ipv6]:port`. Throws INVALID_ADDRESS with a suggested correction if the address is malformed.
 */
export function parseAddress(text: string, use: AddressUse): Address {
  const [host, portText] = split(text);
  const port = parsePort(portText, text, use);
  const family = familyOf(host, text);
  if (use === 'peer' && family !== 0) checkUnicast(host, text);
  if (family === 0) return { host: host.toLowerCase(), port, family };
  const canonical = canonicalHost(host);
  return { host: canonical, port, family: canonical.includes(':') ? 6 : 4 };
}

/** Parses the comma-separated addresses of the `--peers` flag. Surrounding whitespace and empty items are ignored. */
export function parsePeerList(text: string): readonly Address[] {
  const items = text.split(',').map((item) => item.trim());
  return items.filter((item) => item !== '').map((item) => parseAddress(item, 'peer'));
}

/**
 * Returns the canonical spelling of a numeric host. IPv6 addresses are compressed, IPv4-mapped addresses become plain
 * IPv4, and the zone is written as a socket reports it.
 */
export function canonicalHost(host: string): string {
  if (!host.includes(':')) return host;
  const short = compressIpv6(host);
  return short.startsWith('::ffff:') && isIPv4(short.slice(7)) ? short.slice(7) : short;
}

/** Returns whether the host is the wildcard address (`0.0.0.0` or `::`), which stands for all interfaces. */
export function isUnspecified(host: string): boolean {
  return host === '0.0.0.0' || host === '::';
}

/** Returns whether the host is a numeric loopback address. Returns false for host names. */
export function isLoopback(host: string): boolean {
  return (isIPv4(host) && host.startsWith('127.')) || host === '::1';
}

export function invalidAddress(text: string, reason: string): PeersterError {
  return new PeersterError('INVALID_ADDRESS', `invalid address "${excerpt(text)}": ${reason}`, { address: text });
}

function split(text: string): [host: string, port: string] {
  if (/[\s\p{Cc}]/u.test(text)) throw invalidAddress(text, 'must not contain whitespace or control characters');
  if (text.includes('://')) throw invalidAddress(text, 'must be host:port, not a URL');
  if (text.includes(',')) throw invalidAddress(text, 'must be a single address, not a list');
  if (text.startsWith('[')) return splitBracketed(text);
  const colon = text.lastIndexOf(':');
  if (colon < 0) throw invalidAddress(text, missingPart(text));
  const host = text.slice(0, colon);
  if (host.includes(':'))
    throw invalidAddress(
      text,
      `an IPv6 address must be in brackets, for example [${isIPv6(text) ? text : '::1'}]:5000`,
    );
  if (host === '')
    throw invalidAddress(text, `missing host; use 127.0.0.1${text}, or 0.0.0.0${text} for all interfaces`);
  return [host, text.slice(colon + 1)];
}

function splitBracketed(text: string): [host: string, port: string] {
  const end = text.indexOf(']');
  const host = text.slice(1, end);
  if (end < 0 || !isIPv6(host)) throw invalidAddress(text, 'expected an IPv6 address between the brackets');
  if (text[end + 1] !== ':') throw invalidAddress(text, `missing port; use [${host}]:5000, for example`);
  return [host, text.slice(end + 2)];
}

function missingPart(text: string): string {
  if (/^\d{1,5}$/.test(text)) return `missing host; use 127.0.0.1:${text}, for example`;
  return text === '' ? 'must not be empty; use host:port' : `missing port; use ${text}:5000, for example`;
}

function parsePort(digits: string, text: string, use: AddressUse): number {
  if (!/^\d{1,6}$/.test(digits))
    throw invalidAddress(text, digits === '' ? 'missing port' : `"${excerpt(digits)}" is not a valid port number`);
  const port = Number(digits);
  if (port > 65_535) throw invalidAddress(text, 'port must be at most 65535');
  if (port === 0 && use === 'peer') throw invalidAddress(text, "a peer's port must not be 0");
  return port;
}

function familyOf(host: string, text: string): 4 | 6 | 0 {
  const family = isIP(host);
  if (family === 4 || family === 6) return family;
  if (/^[\d.]+$/.test(host))
    throw invalidAddress(text, `${host} is not a valid IPv4 address (expected four numbers from 0 to 255)`);
  if (host.length > 253 || !host.split('.').every(isLabel))
    throw invalidAddress(text, `${excerpt(host)} is neither an IP address nor a host name`);
  return 0;
}

function isLabel(label: string, index: number, all: readonly string[]): boolean {
  if (label === '') return index > 0 && index === all.length - 1; // A fully qualified name may end with a dot.
  return label.length <= 63 && /^[\p{L}\p{N}_-]+$/u.test(label) && !label.startsWith('-') && !label.endsWith('-');
}

function checkUnicast(host: string, text: string): void {
  const plain = canonicalHost(host);
  if (isUnspecified(plain)) throw invalidAddress(text, `${host} is a wildcard address and cannot identify a peer`);
  const group = isIPv4(plain) ? Number(plain.split('.')[0]) >= 224 : /^ff[0-9a-f]{2}:/i.test(plain);
  if (group) throw invalidAddress(text, `${host} is a multicast or broadcast address and cannot identify a peer`);
}

function compressIpv6(host: string): string {
  const [bare, zone] = host.split('%', 2) as [string, string?];
  const short = new SocketAddress({ address: bare, family: 'ipv6' }).address;
  // The operating system ignores the zone of an address that is not link-local (fe80::/10).
  const name = /^fe[89ab][0-9a-f]:/.test(short) ? canonicalZone(zone) : undefined;
  return name === undefined ? short : `${short}%${name}`;
}

/** Returns the name of the interface that a zone index stands for. A missing zone stands for the only possible link. */
function canonicalZone(zone: string | undefined): string | undefined {
  // Sockets on Windows report the index instead of the name.
  if (process.platform === 'win32' || (zone !== undefined && !/^\d+$/.test(zone))) return zone;
  const matches = Object.entries(listInterfaces()).filter(([, addresses = []]) =>
    addresses.some(({ scopeid = 0 }) => scopeid > 0 && (zone === undefined || scopeid === Number(zone))),
  );
  return matches.length === 1 ? matches[0]?.[0] : zone;
}

function excerpt(text: string): string {
  return text.replace(/\p{Cc}/gu, '?').slice(0, 100);
}
