// Tests that all spellings of an address yield the same peer.

import { syncBuiltinESMExports } from 'node:module';
import os, { type NetworkInterfaceInfo } from 'node:os';
import { expect, onTestFinished, test, vi } from 'vitest';
import { AddressBook } from '../../../src/node/udp/addresses/address-book.js';
import { parseAddress } from '../../../src/system/address.js';

test('parseAddress names the zone as a socket does', () => {
  const link = (scopeid: number) => [{ scopeid } as NetworkInterfaceInfo];
  const interfaces = vi.spyOn(os, 'networkInterfaces').mockReturnValue({ lo: link(0), eth0: link(2), eth1: link(3) });
  syncBuiltinESMExports();
  onTestFinished(() => {
    interfaces.mockRestore();
    syncBuiltinESMExports();
  });
  expect(parseAddress('[fe80::1%3]:5000', 'peer').host).toBe('fe80::1%eth1');
  expect(parseAddress('[FE80:0::1]:5000', 'peer').host).toBe('fe80::1');
  interfaces.mockReturnValue({ lo: link(0), eth0: link(2) });
  expect(parseAddress('[FE80:0::1]:5000', 'peer').host).toBe('fe80::1%eth0');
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
