// Tests the field `name_from_file` of CreateNetwork.

import { expect, test } from 'vitest';
import { startTestServer } from './test-server.js';

const RING = 'nodes: 3\ntopology: ring\n';
const fileRequest = (value: string) => ({ shape: { $case: 'networkFile', value }, nameFromFile: true }) as const;

test.each([
  [`name: lab # mine\n${RING}`, 'lab'],
  ['{ nodes: 3, topology: ring, "name": "a:b" }', 'a:b'],
  [`name: 007\n${RING}`, '007'],
  [RING, 'net1'],
])('the network of the file %j is named %s', async (file, name) => {
  const { networks } = await startTestServer();
  expect((await networks.createNetwork(fileRequest(file))).network?.name).toBe(name);
});

test('the name in the file counts only if the request asks for it and has no name', async () => {
  const { networks } = await startTestServer();
  const request = fileRequest(`name: lab\n${RING}`);
  expect((await networks.createNetwork({ ...request, name: 'mine' })).network?.name).toBe('mine');
  expect((await networks.createNetwork({ ...request, nameFromFile: false })).network?.name).toBe('net1');
});

test('an invalid name is reported with its position', async () => {
  const { networks } = await startTestServer();
  await expect(networks.createNetwork(fileRequest(`${RING}name: [a]`))).rejects.toThrow('file:3:7: ');
});
