// Tests UdpSocket and the receive buffer error counters.

import { existsSync } from 'node:fs';
import { describe, expect, onTestFinished, test } from 'vitest';
import { UdpPeer } from '../../../src/node/udp/addresses/address-book.js';
import {
  parseIpv4ReceiveBufferErrors,
  parseIpv6ReceiveBufferErrors,
  receiveBufferErrorCount,
  UdpSocket,
} from '../../../src/node/udp/udp-socket.js';
import { parseAddress } from '../../../src/system/address.js';
import { captureError } from '../../support/capture-error.js';
import { requires } from '../../support/requires.js';

function socketAt(address: string, report: (message: string) => void = () => {}): UdpSocket {
  const socket = UdpSocket.open(parseAddress(address, 'bind'), (_level, message) => report(message));
  onTestFinished(() => socket.close());
  return socket;
}

const peerOf = (socket: UdpSocket): UdpPeer =>
  new UdpPeer(socket.address.host, socket.address.port, socket.address.host);

describe('UdpSocket', () => {
  for (const [address, options] of [
    ['127.0.0.1:0', {}],
    ['[::1]:0', requires('ipv6')],
  ] as const)
    test(`UdpSocket reports the assigned port and receives datagrams when bound to ${address}`, options, async () => {
      const [from, to] = [socketAt(address), socketAt(address)];
      expect(to.address.port).toBeGreaterThan(0);
      const arrived = new Promise((resolve) => to.receive((bytes, host, port) => resolve([[...bytes], host, port])));
      from.send(new Uint8Array([1, 2, 3]), peerOf(to));
      expect(await arrived).toEqual([[1, 2, 3], from.address.host, from.address.port]);
      expect(from.sendErrorCount).toBe(0);
    });

  test('UdpSocket sends a datagram synchronously when the send queue is empty', async () => {
    const [from, to] = [socketAt('127.0.0.1:0'), socketAt('127.0.0.1:0')];
    const arrived = new Promise<Uint8Array>((resolve) => to.receive(resolve));
    const bytes = new Uint8Array([1]);
    from.send(bytes, peerOf(to));
    bytes[0] = 2;
    expect((await arrived)[0]).toBe(1);
  });

  test('UdpSocket reports a port that is in use with a clear error message', () => {
    const { address } = socketAt('127.0.0.1:0');
    const error = captureError(() => socketAt(`127.0.0.1:${address.port}`));
    expect(error.code).toBe('INVALID_ADDRESS');
    expect(error.metadata['system']).toBe('EADDRINUSE');
    expect(error.message).toBe(`cannot listen on 127.0.0.1:${address.port}: the port is in use by another program`);
  });

  test('UdpSocket rejects a bind address that is not assigned to this machine', () => {
    const error = captureError(() => socketAt('192.0.2.77:0'));
    expect(error.metadata['system']).toBe('EADDRNOTAVAIL');
    expect(error.message).toContain('the address is not assigned to this machine');
  });

  test(
    'a wildcard UdpSocket sends from the advertised address until the peer contacts another address',
    requires('linux'),
    async () => {
      const [node, peer] = [socketAt('0.0.0.0:0'), socketAt('127.0.0.1:0')];
      const { port } = node.address;
      node.selectSourceAddresses('127.0.0.2');
      const nextSource = () => new Promise((resolve) => peer.receive((_bytes, host) => resolve(host)));
      node.send(new Uint8Array(1), peerOf(peer));
      expect(await nextSource()).toBe('127.0.0.2');
      node.receive((bytes) => node.send(bytes, peerOf(peer)));
      for (const host of ['127.0.0.1', '127.0.0.2']) {
        peer.send(new Uint8Array(1), new UdpPeer(host, port, host));
        expect(await nextSource()).toBe(host);
      }
      expect(() => socketAt(`0.0.0.0:${port}`)).toThrow('the port is in use');
    },
  );

  test('UdpSocket counts a failed send and reports its destination', async () => {
    let onReport: (message: string) => void = () => {};
    const message = new Promise<string>((resolve) => (onReport = resolve));
    const socket = socketAt('127.0.0.1:0', (text) => onReport(text));
    socket.send(new Uint8Array(70_000), peerOf(socket));
    expect(await message).toMatch(/^cannot send to 127\.0\.0\.1:\d+: EMSGSIZE \(failed sends so far: 1\)$/);
    expect(socket.sendErrorCount).toBe(1);
  });

  test('UdpSocket suggests the --gossip-addr flag when a socket bound to loopback sends to a remote host', async () => {
    let onReport: (message: string) => void = () => {};
    const message = new Promise<string>((resolve) => (onReport = resolve));
    const socket = socketAt('127.0.0.1:0', (text) => onReport(text));
    socket.send(new Uint8Array(1), new UdpPeer('192.0.2.77', 5000, '192.0.2.77'));
    expect(await message).toBe(
      `cannot send to 192.0.2.77:5000: 127.0.0.1 is a loopback address; to reach peers on other machines, start the node with --gossip-addr=0.0.0.0:${socket.address.port} (failed sends so far: 1)`,
    );
  });

  test('UdpSocket drops and counts datagrams when too many sends are pending', async () => {
    const socket = socketAt('127.0.0.1:0');
    for (let i = 0; i < 20_000; i++) socket.send(new Uint8Array(1), peerOf(socket));
    expect(socket.sendErrorCount).toBe(20_000 - 16_384);
  });

  test('UdpSocket ignores a second close and any sends after closing', async () => {
    const socket = socketAt('127.0.0.1:0');
    socket.close();
    socket.close();
    socket.send(new Uint8Array(1), peerOf(socket));
    expect(socket.sendErrorCount).toBe(0);
  });
});

describe('receive buffer error counters', () => {
  test('the UDP RcvbufErrors counter is parsed from both /proc/net/snmp and /proc/net/snmp6', () => {
    const text =
      'Ip: Forwarding RcvbufErrors\nIp: 1 99\nUdp: InDatagrams NoPorts RcvbufErrors SndbufErrors\nUdp: 10 2 37 4\nUdpLite: RcvbufErrors\nUdpLite: 5\n';
    expect(parseIpv4ReceiveBufferErrors(text)).toBe(37);
    expect(parseIpv6ReceiveBufferErrors('Udp6InErrors   \t1\nUdp6RcvbufErrors                \t12\n')).toBe(12);
  });

  test('the count of receive buffer errors is 0 if the kernel does not list the RcvbufErrors counter', () => {
    expect(parseIpv4ReceiveBufferErrors('Udp: InDatagrams\nUdp: 10\n')).toBe(0);
    expect(parseIpv4ReceiveBufferErrors('')).toBe(0);
    expect(parseIpv6ReceiveBufferErrors('')).toBe(0);
  });

  test('receiveBufferErrorCount returns a value only if /proc/net/snmp exists', () => {
    expect(receiveBufferErrorCount() !== undefined).toBe(existsSync('/proc/net/snmp'));
  });
});
