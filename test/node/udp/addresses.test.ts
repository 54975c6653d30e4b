// Tests address parsing, the address book and the detection of a node's own addresses.

import { networkInterfaces } from 'node:os';
import { assert, integer, ipV4, ipV6, oneof, property, string } from 'fast-check';
import { describe, expect, test } from 'vitest';
import { formatAddress } from '../../../src/core/protocol/address.js';
import type { PeersterError } from '../../../src/core/protocol/errors.js';
import { AddressBook, type UdpPeer } from '../../../src/node/udp/addresses/address-book.js';
import { OwnAddresses, routableHost } from '../../../src/node/udp/addresses/hosts.js';
import { canonicalHost, parseAddress, parsePeerList } from '../../../src/system/address.js';
import { captureError } from '../../support/capture-error.js';

describe('parseAddress', () => {
  test.each([
    ['127.0.0.1:5000', '127.0.0.1', 5000, 4],
    ['[::1]:5000', '::1', 5000, 6],
    ['[0:0::0:01]:65535', '::1', 65_535, 6],
    ['[FE80::1%eth0]:1', 'fe80::1%eth0', 1, 6],
    ['node-a.example:80', 'node-a.example', 80, 0],
    ['localhost:5000', 'localhost', 5000, 0],
    ['peer_1:5000', 'peer_1', 5000, 0],
    ['example.org.:5000', 'example.org.', 5000, 0],
  ])('parseAddress parses the address %s', (text, host, port, family) => {
    expect(parseAddress(text, 'peer')).toEqual({ host, port, family });
  });

  test.each([
    ['', 'must not be empty'],
    ['5000', 'missing host; use 127.0.0.1:5000'],
    ['127.0.0.1', 'missing port; use 127.0.0.1:5000'],
    ['127.0.0.1:', 'missing port'],
    [':5000', 'use 127.0.0.1:5000, or 0.0.0.0:5000'],
    ['127.0.0.1:0', 'port must not be 0'],
    ['127.0.0.1:65536', 'port must be at most 65535'],
    ['127.0.0.1:-1', 'is not a valid port number'],
    ['127.0.0.1:5e3', 'is not a valid port number'],
    ['127.0.0.1: 5000', 'whitespace'],
    ['127.0.0.1:5000\n', 'whitespace or control characters'],
    ['300.1.2.3:5000', 'not a valid IPv4 address'],
    ['1.2.3:5000', 'not a valid IPv4 address'],
    ['::1:5000', 'brackets'],
    ['[::1]', 'missing port; use [::1]:5000'],
    ['[::1:5000', 'expected an IPv6 address between'],
    ['[127.0.0.1]:5000', 'expected an IPv6 address between'],
    ['-a.example:5000', 'neither an IP address nor a host name'],
    ['a..b:5000', 'neither an IP address nor a host name'],
    ['http://a:5000', 'not a URL'],
    ['udp://a', 'not a URL'],
    ['a/b:5000', 'neither an IP address nor a host name'],
    ['0.0.0.0:5000', 'wildcard address'],
    ['[::]:5000', 'wildcard address'],
    ['224.0.0.1:5000', 'multicast or broadcast'],
    ['255.255.255.255:5000', 'multicast or broadcast'],
    ['[ff02::1]:5000', 'multicast or broadcast'],
  ])('parseAddress rejects the address %j with a helpful message', (text, words) => {
    const { code, message } = captureError(() => parseAddress(text, 'peer'));
    expect(code).toBe('INVALID_ADDRESS');
    expect(message).toContain(words);
    expect(message).not.toMatch(/\p{Cc}/u);
  });

  test('parseAddress accepts port 0 and wildcard hosts in a bind address', () => {
    expect(parseAddress('0.0.0.0:0', 'bind')).toEqual({ host: '0.0.0.0', port: 0, family: 4 });
    expect(parseAddress('[::]:0', 'bind')).toEqual({ host: '::', port: 0, family: 6 });
  });

  test('any IP address survives a round trip through formatAddress and parseAddress', async () => {
    await assert(
      property(oneof(ipV4(), ipV6()), integer({ min: 0, max: 65_535 }), (host, port) => {
        const once = parseAddress(formatAddress({ host, port }), 'bind');
        expect(parseAddress(formatAddress(once), 'bind')).toEqual(once);
      }),
    );
  });

  test('parseAddress either parses an arbitrary string or throws INVALID_ADDRESS', async () => {
    const outcome = (text: string): string => {
      try {
        return typeof parseAddress(text, 'peer').port;
      } catch (error) {
        return (error as PeersterError).code;
      }
    };
    await assert(property(string(), (text) => ['number', 'INVALID_ADDRESS'].includes(outcome(text))));
  });
});

describe('parsePeerList', () => {
  test('parsePeerList splits the list at commas and ignores empty items', () => {
    expect(parsePeerList('127.0.0.1:1, [::1]:2,,').map(formatAddress)).toEqual(['127.0.0.1:1', '[::1]:2']);
    expect(parsePeerList('')).toEqual([]);
  });
});

describe('canonicalHost', () => {
  test.each([
    ['::ffff:10.0.0.1', '10.0.0.1'],
    ['::ffff:a00:1', '10.0.0.1'],
    ['0:0:0:0:0:0:0:1', '::1'],
    ['10.0.0.1', '10.0.0.1'],
    ['fe80::1%eth0', 'fe80::1%eth0'],
  ])('canonicalHost normalizes the host %s to %s', (host, canonical) => {
    expect(canonicalHost(host)).toBe(canonical);
  });
});

function bookOf(family: 4 | 6, pinned: readonly UdpPeer[] = []): AddressBook {
  return new AddressBook({
    family,
    isSelf: (host, port) => host === '127.0.0.1' && port === 5000,
    pinned: () => pinned,
  });
}

/** Interns `count` distinct addresses, as a flood of spoofed datagrams would. */
function flood(book: AddressBook, count: number): void {
  for (let i = 0; i < count; i++)
    book.intern(`10.${(i >> 16) & 255}.${(i >> 8) & 255}.${i & 255}`, 1024 + (i % 50_000));
}

describe('AddressBook', () => {
  test('AddressBook returns the same peer object for the same address', () => {
    const book = bookOf(4);
    const peer = book.intern('127.0.0.1', 5001);
    expect(book.intern(['127', '0', '0', '1'].join('.'), 5001)).toBe(peer);
    expect(book.intern('127.0.0.1', 5002)).not.toBe(peer);
    expect(book.intern('127.0.0.2', 5001)).not.toBe(peer);
  });

  test('AddressBook returns the same peer for different spellings of an IPv6 address', () => {
    const book = bookOf(6);
    expect(book.intern('0:0:0:0:0:0:0:1', 5001)).toBe(book.intern('::1', 5001));
  });

  test("AddressBook treats an IPv4-mapped address as IPv4 and converts it to the socket's address family for sending", () => {
    const book = bookOf(6);
    const peer = book.intern('::ffff:127.0.0.1', 5001);
    expect(book.intern('127.0.0.1', 5001)).toBe(peer);
    expect(peer.host).toBe('127.0.0.1');
    expect(peer.target).toBe('::ffff:127.0.0.1');
    expect(bookOf(4).intern('127.0.0.1', 5001).target).toBe('127.0.0.1');
  });

  test("AddressBook sets isSelf for the node's own address", () => {
    expect(bookOf(4).intern('127.0.0.1', 5000).isSelf).toBe(true);
    expect(bookOf(4).intern('127.0.0.1', 5001).isSelf).toBe(false);
  });

  test('AddressBook stays within its size limit under a flood of spoofed addresses', () => {
    const book = bookOf(4);
    flood(book, 100_000);
    expect(book.size).toBeLessThanOrEqual(2 * 4_096);
  });

  test('AddressBook keeps pinned peers under a flood of spoofed addresses', () => {
    const pinned: UdpPeer[] = [];
    const book = bookOf(4, pinned);
    const peer = book.intern('127.0.0.1', 5001);
    pinned.push(peer);
    flood(book, 100_000);
    expect(book.intern('127.0.0.1', 5001)).toBe(peer);
  });

  test('AddressBook keeps a recently used peer while many new addresses arrive', () => {
    const book = bookOf(4);
    const peer = book.intern('127.0.0.1', 5001);
    const others: UdpPeer[] = [];
    for (let i = 0; i < 50_000; i++) {
      book.intern(`10.${i >> 8}.0.${i & 255}`, 1024 + i);
      if (i % 1_000 === 0) others.push(book.intern('127.0.0.1', 5001));
    }
    expect(others.every((other) => other === peer)).toBe(true);
  });
});

const at = (text: string) => parseAddress(text, 'bind');

describe('OwnAddresses', () => {
  test('OwnAddresses contains only the bound and advertised addresses if the socket is bound to a single address', () => {
    const own = new OwnAddresses(at('127.0.0.1:5000'), at('203.0.113.9:6000'));
    expect(own.has('127.0.0.1', 5000)).toBe(true);
    expect(own.has('203.0.113.9', 6000)).toBe(true);
    expect(own.has('203.0.113.9', 5000)).toBe(false);
    expect(own.has('127.0.0.1', 6000)).toBe(false);
    expect(own.has('127.0.0.2', 5000)).toBe(false);
  });

  test('OwnAddresses contains the address of every interface if the socket is bound to a wildcard address', () => {
    const own = new OwnAddresses(at('0.0.0.0:5000'), at('203.0.113.9:5000'));
    const local = Object.values(networkInterfaces()).flatMap((list) =>
      (list ?? []).filter((entry) => entry.family === 'IPv4'),
    );
    for (const { address } of local) expect(own.has(address, 5000)).toBe(true);
    for (const { address } of local) expect(own.has(address, 5001)).toBe(false);
    expect(own.has('127.9.9.9', 5000)).toBe(true);
    expect(own.has('198.51.100.1', 5000)).toBe(false);
  });

  test('routableHost returns the address of a local interface', () => {
    const all = Object.values(networkInterfaces()).flatMap((list) => (list ?? []).map((entry) => entry.address));
    expect(all).toContain(routableHost(4));
  });
});
