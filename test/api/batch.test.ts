// Tests BatchSendMessages on real and emulated nodes.

import { readdirSync, readFileSync, rmSync, truncateSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { toDuration } from '../../clients/typescript/src/durations.js';
import { LIMITS } from '../../src/core/protocol/limits.js';
import { NetworkEngine } from '../../src/gen/peerster/v1alpha/network.js';
import type { UdpNodeOptions } from '../../src/node/udp/open-udp-node.js';
import { FillingDisk } from '../node/storage/blobs/filling-disk.js';
import { newDirectory } from '../support/test-directory.js';
import { startTestNetwork } from '../testbed/server/test-server.js';
import { close, startUdpNode } from './embedded-node/test-nodes.js';
import { callError, type NodeClient, startTestServer } from './test-server.js';

const numbered = (count: number): string[] => Array.from({ length: count }, (_, index) => `message ${index}`);
const textsAt = async (client: NodeClient) =>
  (await client.listMessages({ pageSize: 1_000 })).messages.map(({ text }) => text);

async function start(options: Partial<UdpNodeOptions> = {}) {
  const node = await startUdpNode('Ann', { settings: { idRecoveryTimeout: 20 }, ...options });
  return { node, client: (await startTestServer(node)).client };
}

test('concurrent batches keep their order and get consecutive IDs', async () => {
  const { client } = await start();
  const batches = [numbered(50), ['a', 'b', 'c'], ['alone']];
  const responses = await Promise.all(batches.map((texts) => client.batchSendMessages({ texts })));
  const published = await textsAt(client);
  expect(responses.map(({ firstId, lastId }) => published.slice(firstId - 1, lastId))).toEqual(batches);
});

test.each([
  ['an empty text', ['a', 'b', ''], { reason: 'INVALID_TEXT', metadata: { index: '2' } }],
  ['a long text', ['a', 'é'.repeat(4_097)], { reason: 'TEXT_TOO_LONG', metadata: { index: '1', limit: '8192' } }],
  ['no messages', [], { reason: 'INVALID_REQUEST' }],
  ['too many messages', numbered(1_001), { reason: 'INVALID_REQUEST', metadata: { limit: '1000' } }],
])('a batch with %s publishes nothing', async (_what, texts, error) => {
  const { client } = await start();
  expect(await callError(client.batchSendMessages({ texts }))).toMatchObject(error);
  expect(await textsAt(client)).toEqual([]);
});

test('a batch that needs more IDs than are left publishes nothing', async () => {
  const { node, client } = await start();
  const core = node.query((core) => core);
  vi.spyOn(core, 'nextId').mockReturnValue(LIMITS.maxRumorId - 1);
  expect(await callError(client.batchSendMessages({ texts: numbered(3) }))).toMatchObject({
    reason: 'IDS_EXHAUSTED',
    metadata: { index: '2' },
  });
  await client.batchSendMessages({ texts: numbered(2) });
  expect(await textsAt(client)).toEqual(numbered(2));
});

test('a batch in simple mode has no IDs', async () => {
  const { client } = await start({ strategy: 'simple', settings: {} });
  expect(await client.batchSendMessages({ texts: numbered(3) })).toMatchObject({ firstId: 0, lastId: 0 });
  expect(await textsAt(client)).toEqual(numbered(3));
});

test('a batch is stored with one sync, and a retry after a restart publishes nothing', async () => {
  const directories = { data: newDirectory() };
  const first = await start({ directories });
  await first.client.sendMessage({ text: 'before' });
  const onSync = vi.spyOn(first.node.logDisk as { onSync(ms: number): void }, 'onSync');
  const request = { texts: numbered(100), requestId: 'r' };
  const response = await first.client.batchSendMessages(request);
  expect(onSync).toHaveBeenCalledTimes(1);
  expect(await first.client.batchSendMessages(request)).toEqual(response);
  await close(first.node);

  const { client } = await start({ directories });
  expect(await client.batchSendMessages(request)).toEqual(response);
  expect(await callError(client.batchSendMessages({ ...request, texts: [request.texts.join('')] }))).toMatchObject({
    reason: 'REQUEST_ID_REUSED',
  });
  expect(await textsAt(client)).toEqual(['before', ...request.texts]);
});

test('the retry of a batch that a crash cut short reports the first missing message', async () => {
  const directories = { data: newDirectory() };
  const first = await start({ directories });
  await first.client.sendMessage({ text: 'before' });
  const request = { texts: numbered(5), requestId: 'r' };
  await first.client.batchSendMessages(request);
  await close(first.node);
  for (const file of readdirSync(directories.data, { recursive: true, withFileTypes: true })) {
    const path = join(file.parentPath, file.name);
    const tornAt = file.isFile() ? readFileSync(path).indexOf('message 3') : -1;
    if (tornAt >= 0) truncateSync(path, tornAt);
    // An index lists only saved messages, so it would identify the truncation as damage instead of a crash.
    if (path.endsWith('.index')) rmSync(path);
  }

  const { client } = await start({ directories });
  expect(await callError(client.batchSendMessages(request))).toMatchObject({
    reason: 'WRITE_FAILED',
    metadata: { index: '3' },
  });
  expect(await textsAt(client)).toEqual(['before', ...numbered(3)]);
});

test('a batch that fills the disk is published once, and later batches are rejected', { tags: ['slow'] }, async () => {
  const { client } = await start({ directories: { data: newDirectory() } });
  await client.sendMessage({ text: 'before' });
  const disk = new FillingDisk(1);
  onTestFinished(() => disk.freeSpace());
  const request = { texts: numbered(3), requestId: 'r' };
  expect(await callError(client.batchSendMessages(request))).toMatchObject({ reason: 'WRITE_FAILED' });
  expect(await callError(client.batchSendMessages({ texts: ['a', 'b'] }))).toMatchObject({ reason: 'DISK_FAILED' });
  disk.freeSpace();
  await vi.waitFor(async () => expect(await client.batchSendMessages(request)).toMatchObject({ lastId: 4 }), 30_000);
  expect(await textsAt(client)).toEqual(['before', ...request.texts]);
});

test.each([
  ['tree', 'EMULATED'],
  ['mongering', 'EMULATED'],
  ['tree', 'LOCAL'],
] as const)(
  'min_replicas waits for the whole batch with the %s strategy on the %s engine',
  { tags: ['slow'] },
  async (strategy, engine) => {
    const { node } = await startTestNetwork('complete', 3, {
      strategy,
      engine: NetworkEngine[`NETWORK_ENGINE_${engine}`],
    });
    const request = { texts: numbered(200), minReplicas: 3, timeout: toDuration(10_000) };
    await node('n1').batchSendMessages(request);
    expect([await textsAt(node('n2')), await textsAt(node('n3'))]).toEqual([request.texts, request.texts]);
  },
);
