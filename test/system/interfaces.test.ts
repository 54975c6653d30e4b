import dns from 'node:dns/promises';
import { syncBuiltinESMExports } from 'node:module';
import os from 'node:os';
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { listLocalHosts } from '../../src/api/tls/certificate-authority.js';
import { openUdpNode } from '../../src/node/udp/open-udp-node.js';

// Test files share their modules, so `vi.mock` would miss the modules that an earlier file has loaded.
beforeEach(() => {
  vi.spyOn(os, 'networkInterfaces').mockImplementation(() => {
    throw new Error('uv_interface_addresses returned Unknown system error 97');
  });
  syncBuiltinESMExports();
});

afterEach(() => {
  vi.useRealTimers();
  vi.restoreAllMocks();
  syncBuiltinESMExports();
});

test('a node starts without the interface list and recommends --advertise', async () => {
  const lines: string[] = [];
  const node = await openUdpNode({ gossipAddress: '0.0.0.0:0', onDiagnostic: (_, line) => lines.push(line) });
  onTestFinished(() => node.close());
  expect(lines.join()).toContain('set --advertise');
  const port = node.info.gossipAddress.split(':')[1];
  expect((await node.resolve(`192.0.2.1:${port}`)).isSelf).toBe(false);
});

test('a node that has moved no longer treats its former address as its own', async () => {
  const moveTo = (address: string): void => {
    const eth0 = [{ address, family: 'IPv4' as const, internal: false, netmask: '', mac: '', cidr: null }];
    vi.mocked(os.networkInterfaces).mockReturnValue({ eth0 });
  };
  moveTo('192.0.2.1');
  const node = await openUdpNode({ gossipAddress: '0.0.0.0:0', onDiagnostic: () => {} });
  onTestFinished(() => node.close());
  const port = node.info.gossipAddress.split(':')[1];
  const findOwn = () =>
    Promise.all(['192.0.2.1', '192.0.2.2'].map(async (host) => (await node.resolve(`${host}:${port}`)).isSelf));
  expect(await findOwn()).toEqual([true, false]);
  moveTo('192.0.2.2');
  vi.spyOn(performance, 'now').mockReturnValue(performance.now() + 11_000); // The interface list is cached for 10 s.
  expect(await findOwn()).toEqual([false, true]);
});

test('a member treats only the current address of a host name in --advertise as its own', async () => {
  // Only `localhost` is looked up in this process, where the result can be replaced.
  const lookup = vi.spyOn(dns, 'lookup');
  const moveTo = (address: string): void => void lookup.mockResolvedValue([{ address, family: 4 }] as never);
  syncBuiltinESMExports();
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
  moveTo('192.0.2.1');
  const options = { gossipAddress: '127.0.0.1:0', advertise: 'localhost:7000', cluster: 'test' };
  const node = await openUdpNode({ ...options, onDiagnostic: () => {} });
  onTestFinished(() => node.close());
  const findOwn = () =>
    Promise.all(['192.0.2.1', '192.0.2.2'].map(async (host) => (await node.resolve(`${host}:7000`)).isSelf));
  expect(await findOwn()).toEqual([true, false]);
  moveTo('192.0.2.2');
  await vi.advanceTimersByTimeAsync(1_000); // The first check of the address repeats the lookup.
  expect(node.info.gossipAddress).toBe('192.0.2.2:7000');
  expect(await findOwn()).toEqual([false, true]);
});

test('a new certificate covers the loopback addresses if the interface list is unavailable', () => {
  expect(listLocalHosts()).toEqual(expect.arrayContaining(['localhost', '127.0.0.1', '::1']));
});

test('a node on an IPv4 socket advertises the IPv4 address of a host name that has both families', async () => {
  const both = [
    { address: '::1', family: 6 },
    { address: '127.0.0.1', family: 4 },
  ];
  const lookup = async (_: string, { family }: { family: number }) =>
    both.filter((each) => !family || each.family === family);
  vi.spyOn(dns, 'lookup').mockImplementation(lookup as never);
  syncBuiltinESMExports();
  const node = await openUdpNode({ gossipAddress: '127.0.0.1:0', advertise: 'localhost:0' });
  onTestFinished(() => node.close());
  expect(node.info.gossipAddress).toBe(node.boundAddress);
});
