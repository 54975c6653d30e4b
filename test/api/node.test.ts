// Tests the basic NodeService methods for node information, peers and sending messages.

import { Status } from 'nice-grpc';
import { expect, test } from 'vitest';
import { IdempotencyCache } from '../../src/api/server/idempotency-cache.js';
import { SETTING_NAMES } from '../../src/core/protocol/settings.js';
import { entryAt } from '../support/messages.js';
import { FakeControl } from './fake-control.js';
import { callError, startTestServer } from './test-server.js';

test("GetNode returns the node's identity and counters", async () => {
  const { client, control } = await startTestServer();
  control.accept('bob', 'x');
  control.counters.countIn('rumor', 118);
  control.counters.countOut('status', 40);
  control.counters.countDrop('malformed');
  control.sendErrorCount = 2;
  const { node } = await client.getNode({});
  expect(node).toMatchObject({
    name: 'ann',
    incarnation: 'first-log',
    gossipAddress: '127.0.0.1:5000',
    uiAddress: '127.0.0.1:10000',
    version: '1.2.3',
    strategy: 'tree',
    startTime: { seconds: 1_700_000_000n, nanos: 250_000_000 },
    oldestOffset: 1n,
  });
  expect(node?.counters).toEqual({
    packets: [
      { kind: 'rumor', packetsIn: 1n, bytesIn: 118n, packetsOut: 0n, bytesOut: 0n },
      { kind: 'status', packetsIn: 0n, bytesIn: 0n, packetsOut: 1n, bytesOut: 40n },
    ],
    drops: [{ reason: 'malformed', count: 1n }],
    sendErrorCount: 2n,
    receiveBufferErrorCount: 3n,
  });
});

test('GetNode returns every setting with its unit', async () => {
  const { client } = await startTestServer();
  const { settings = [] } = (await client.getNode({})).node ?? {};
  expect(settings.map(({ name }) => name)).toEqual(SETTING_NAMES);
  expect(settings.find(({ name }) => name === 'coin')).toEqual({ name: 'coin', value: 0.5, unit: 'fraction' });
  expect(settings.every(({ unit }) => unit !== '')).toBe(true);
});

test('a peer can be added, listed and removed, and RemovePeer is idempotent', async () => {
  const { client } = await startTestServer();
  const peer = {
    address: '127.0.0.1:5001',
    configured: true,
    lastHeardTime: undefined,
    dialect: 0,
    name: '',
    reachability: 3,
    stopped: false,
  };
  expect(await client.addPeer({ address: '127.0.0.1:5001' })).toEqual({ peer });
  expect(await client.listPeers({})).toEqual({ peers: [peer], nextPageToken: '' });
  for (let time = 0; time < 2; time++) expect(await client.removePeer({ address: '127.0.0.1:5001' })).toEqual({});
  expect(await client.listPeers({})).toEqual({ peers: [], nextPageToken: '' });
});

test("AddPeer suggests a host name or --advertise for the node's own external address", async () => {
  const { client, control } = await startTestServer();
  Object.assign(control.info, { gossipAddress: '172.17.0.1:5000' });
  await expect(client.addPeer({ address: '172.17.0.1:5000' })).rejects.toThrow(/own address.* host name.* --advertise/);
});

test.each(['addPeer', 'removePeer'] as const)('%s rejects empty, malformed and very long addresses', async (method) => {
  const { client } = await startTestServer();
  for (const address of ['', 'nonsense', '語'.repeat(500_000)])
    expect(await callError(client[method]({ address }))).toMatchObject({
      code: Status.INVALID_ARGUMENT,
      reason: 'INVALID_ADDRESS',
    });
});

test('SendMessage returns the origin and the ID of the message', async () => {
  const { client, control } = await startTestServer();
  control.accept('bob', 'first');
  expect(await client.sendMessage({ text: 'hello' })).toMatchObject({ origin: 'ann', id: 1 });
  expect(await client.sendMessage({ text: 'again' })).toMatchObject({ id: 2 });
  expect(entryAt(control.log, 1).text).toBe('hello');
});

test.each([
  ['an empty message', { text: '' }, Status.INVALID_ARGUMENT, 'INVALID_TEXT'],
  ['a message over the size limit', { text: 'é'.repeat(4_097) }, Status.INVALID_ARGUMENT, 'TEXT_TOO_LONG'],
  [
    'a destination without a route',
    { text: 'x', destination: 'bob', timeout: { nanos: 50_000_000 } },
    Status.NOT_FOUND,
    'NO_ROUTE',
  ],
  [
    'a request ID over the length limit',
    { text: 'x', requestId: 'r'.repeat(129) },
    Status.INVALID_ARGUMENT,
    'INVALID_REQUEST',
  ],
])('SendMessage rejects %s and publishes nothing', async (_what, request, code, reason) => {
  const { client, control } = await startTestServer();
  expect(await callError(client.sendMessage(request))).toMatchObject({ code, reason });
  expect(control.log.end).toBe(0);
});

test('SendMessage waits until the node can assign rumor IDs', async () => {
  const { client, control } = await startTestServer(new FakeControl({ settled: false }));
  const answers = [client.sendMessage({ text: 'early' }), client.sendMessage({ text: 'with id', requestId: 'r' })];
  await client.getNode({});
  expect(control.log.end).toBe(0);
  control.settle();
  expect(new Set((await Promise.all(answers)).map(({ id }) => id))).toEqual(new Set([1, 2]));
});

test('a SendMessage retry with the same request ID returns the first response without publishing again', async () => {
  const { client, control } = await startTestServer();
  const first = await client.sendMessage({ text: 'once', requestId: 'r1' });
  expect(await client.sendMessage({ text: 'once', requestId: 'r1' })).toEqual(first);
  expect(control.log.end).toBe(1);
  expect(await client.sendMessage({ text: 'once', requestId: 'r2' })).toMatchObject({ id: 2 });
});

test('a retry of a pending SendMessage request succeeds even if the first call is canceled', async () => {
  const { client, control } = await startTestServer(new FakeControl({ settled: false }));
  const caller = new AbortController();
  const first = client.sendMessage({ text: 'once', requestId: 'r' }, { signal: caller.signal });
  const second = client.sendMessage({ text: 'once', requestId: 'r' });
  await client.getNode({});
  caller.abort();
  await expect(first).rejects.toMatchObject({ name: 'AbortError' });
  control.settle();
  expect(await second).toMatchObject({ id: 1 });
  expect(control.log.end).toBe(1);
});

test('SendMessage rejects a request ID that was used for a different message', async () => {
  const { client, control } = await startTestServer();
  await client.sendMessage({ text: 'one', requestId: 'r' });
  expect(await callError(client.sendMessage({ text: 'two', requestId: 'r' }))).toMatchObject({
    code: Status.INVALID_ARGUMENT,
    reason: 'REQUEST_ID_REUSED',
  });
  expect(control.log.end).toBe(1);
});

test('the request ID of a rejected request can be reused', async () => {
  const { client } = await startTestServer();
  await callError(client.sendMessage({ text: '', requestId: 'r' }));
  expect(await client.sendMessage({ text: 'right', requestId: 'r' })).toMatchObject({ id: 1 });
});

test('IdempotencyCache evicts the oldest request ID when it is full', async () => {
  const answers = new IdempotencyCache<number>({ capacity: 2 });
  const ask = (id: string, answer: number) => answers.getOrRun(id, 0, () => Promise.resolve(answer));
  expect([await ask('a', 1), await ask('b', 2), await ask('c', 3)]).toEqual([1, 2, 3]);
  expect([await ask('b', 9), await ask('c', 9), await ask('a', 9)]).toEqual([2, 3, 9]);
});
