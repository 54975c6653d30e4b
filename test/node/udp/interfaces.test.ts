import { syncBuiltinESMExports } from 'node:module';
import os from 'node:os';
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { listLocalHosts } from '../../../src/api/tls/certificate-authority.js';
import { openUdpNode } from '../../../src/node/udp/open-udp-node.js';

// Test files share their modules, so `vi.mock` would miss the modules that an earlier file has loaded.
beforeEach(() => {
  vi.spyOn(os, 'networkInterfaces').mockImplementation(() => {
    throw new Error('uv_interface_addresses returned Unknown system error 97');
  });
  syncBuiltinESMExports();
});

afterEach(() => {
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

test('a new certificate covers the loopback addresses if the interface list is unavailable', () => {
  expect(listLocalHosts()).toEqual(expect.arrayContaining(['localhost', '127.0.0.1', '::1']));
});
