// Tests that all spellings of an address yield the same peer.

import { networkInterfaces } from 'node:os';
import { expect, test } from 'vitest';
import { parseAddress } from '../../../src/node/udp/addresses/address.js';
import { AddressBook } from '../../../src/node/udp/addresses/address-book.js';

/** The interfaces of this machine that have a link-local address. */
const links = Object.entries(networkInterfaces()).flatMap(([name, addresses = []]) => {
  const index = addresses.find(({ scopeid = 0 }) => scopeid > 0)?.scopeid;
  return index === undefined ? [] : [{ name, index }];
});

test.runIf(links.length > 0 && process.platform !== 'win32')('parseAddress names the zone as a socket does', () => {
  for (const { name, index } of links)
    expect(parseAddress(`[fe80::1%${index}]:5000`, 'peer').host).toBe(`fe80::1%${name}`);
  const onlyZone = links.length === 1 ? `%${links[0]?.name}` : '';
  expect(parseAddress('[FE80:0::1]:5000', 'peer').host).toBe(`fe80::1${onlyZone}`);
});

test.each([
  ['[fe80::1%eth1]:5000', 'fe80::1%eth1'],
  ['[fd00::1%eth0]:5000', 'fd00::1'],
  ['[::1%lo]:5000', '::1'],
  ['[::ffff:a00:1]:05000', '10.0.0.1'],
])('the address %s is the peer whose datagrams arrive from %s', (text, source) => {
  const book = new AddressBook({ family: 6, isSelf: () => false, pinned: () => [] });
  const { host, port } = parseAddress(text, 'peer');
  expect(host).toBe(source);
  expect(book.intern(host, port)).toBe(book.intern(source, 5_000));
});

test('parseAddress ignores the case of a host name', () => {
  expect(parseAddress('Seed.Example:5000', 'peer')).toEqual(parseAddress('seed.example:5000', 'peer'));
});
