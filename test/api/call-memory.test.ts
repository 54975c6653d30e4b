// Tests the memory budget that the calls of a server share.

import { once } from 'node:events';
import { type ClientHttp2Session, type ClientHttp2Stream, connect, constants } from 'node:http2';
import { gzipSync } from 'node:zlib';
import { Status } from 'nice-grpc';
import { expect, onTestFinished, test, vi } from 'vitest';
import { serveWeb } from '../../src/api/gateway/web-server.js';
import { LIMITS } from '../../src/core/protocol/limits.js';
import { WatchRumorsRequest } from '../../src/gen/peerster/v1/node.js';
import { callError, startTestServer } from './test-server.js';

const BUDGET_BYTES = 1_000_000;
const SERVICE = '/peerster.v1.NodeService';
const FROM_BEGINNING = WatchRumorsRequest.encode(WatchRumorsRequest.create({ fromBeginning: true })).finish();

function frame(message: Uint8Array, length = message.length): Buffer {
  const prefix = Buffer.alloc(5);
  prefix.writeUInt32BE(length, 1);
  return Buffer.concat([prefix, message]);
}

/** Starts a server with a small budget and a stopped clock, and connects a client that never reads a response. */
async function start() {
  const { client, control, server } = await startTestServer();
  const budget = Object.assign(server.memory.budget, { limitBytes: BUDGET_BYTES });
  for (let i = 0; i < 500; i++) control.accept('bob', 'x'.repeat(2_000));
  const sessions = [0, 1, 2].map(() => connect(`http://${server.address}`, { settings: { initialWindowSize: 0 } }));
  const session = sessions[0] as ClientHttp2Session;
  const now = vi.spyOn(performance, 'now').mockReturnValue(0);
  onTestFinished(async () => {
    now.mockRestore();
    await new Promise(setImmediate); // See `runAfterParsing`.
    for (const each of sessions) each.destroy();
  });
  const open = (method: string, on = session): ClientHttp2Stream =>
    on
      .request({
        ':method': 'POST',
        ':path': `${SERVICE}/${method}`,
        'content-type': 'application/grpc',
        'grpc-encoding': 'gzip',
      })
      .on('error', () => {});
  /** Opens calls one by one until the server refuses one, and returns the others. */
  const fill = async (method: string, request: Uint8Array, connections = 3): Promise<ClientHttp2Stream[]> => {
    for (const streams: ClientHttp2Stream[] = []; ;) {
      const stream = open(method, sessions[streams.length % connections]).end(frame(request));
      const [headers] = (await once(stream, 'response')) as [Record<string, string>];
      if (headers['grpc-status'] === String(Status.RESOURCE_EXHAUSTED)) return streams;
      streams.push(stream);
    }
  };
  return { client, control, server, budget, session, now, open, fill };
}

test('an open watch receives a full batch while no further stream is admitted', { tags: ['slow'] }, async () => {
  const { client, control, budget, fill } = await start();
  Object.assign(budget, { limitBytes: 4 * BUDGET_BYTES });
  const watch = client.watchRumors({})[Symbol.asyncIterator]();
  await watch.next();
  await fill('WatchRumors', WatchRumorsRequest.encode(WatchRumorsRequest.create({ filter: { origin: 'x' } })).finish());
  for (let i = 0; i < 100; i++) control.accept('bob', 'x'.repeat(2_000));
  expect((await watch.next()).value?.event?.$case).toBe('batch');
});

test('a stalled watch holds one batch, and releases it when the client disconnects', async () => {
  const { client, budget, session, open } = await start();
  await once(open('WatchRumors').end(frame(FROM_BEGINNING)), 'response');
  await client.listPeers({});
  expect(budget.usedBytes).toBeGreaterThan(LIMITS.batchBytes);
  expect(budget.usedBytes).toBeLessThan(4 * LIMITS.batchBytes);
  session.destroy();
  await expect.poll(() => budget.usedBytes).toBe(0);
});

test.each([
  ['WatchRumors', FROM_BEGINNING],
  ['ListMessages', new Uint8Array()],
])(
  'unread %s calls leave room for small calls, and give way to large calls once they stall',
  async (method, request) => {
    const { client, budget, now, fill } = await start();
    const streams = await fill(method, request);
    expect(budget.usedBytes).toBeLessThan(BUDGET_BYTES);
    expect((await client.sendMessage({ text: 'small' })).id).toBe(1);
    expect(await callError(client.listMessages({}))).toMatchObject({
      code: Status.RESOURCE_EXHAUSTED,
      reason: 'MEMORY_BUDGET_EXCEEDED',
    });
    now.mockReturnValue(1_000);
    expect((await client.listMessages({})).messages).toHaveLength(100);
    await expect.poll(() => streams.map(({ rstCode }) => rstCode)).toContain(constants.NGHTTP2_ENHANCE_YOUR_CALM);
  },
);

test('the server refuses an incomplete request that exceeds the budget', async () => {
  const { open } = await start();
  const streams = [open('BatchSendMessages'), open('BatchSendMessages')];
  for (const stream of streams) stream.write(frame(new Uint8Array(300_000), 400_000));
  expect((await Promise.any(streams.map((stream) => once(stream, 'response'))))[0]).toMatchObject({
    'grpc-status': String(Status.RESOURCE_EXHAUSTED),
  });
});

test('the watches of one connection give way to other connections, even if they have not stalled', async () => {
  const { client, fill } = await start();
  await fill('WatchRumors', new Uint8Array(), 1);
  expect((await client.listMessages({ pageSize: 30 })).messages).toHaveLength(30);
});

test('a compressed request counts with its inflated size while its call is open', async () => {
  const { budget, open } = await start();
  open('SendMessage').write(frame(gzipSync(Buffer.alloc(100_000))).fill(1, 0, 1));
  await expect.poll(() => budget.usedBytes).toBeGreaterThan(200_000);
});

test('the server accepts a compressed request', async () => {
  const { client, open } = await start();
  await once(open('SendMessage').end(frame(gzipSync('\n\x02hi')).fill(1, 0, 1)), 'response');
  expect((await client.listMessages({ newestFirst: true, pageSize: 1 })).messages).toMatchObject([{ text: 'hi' }]);
});

test('a stream with an incomplete request gives way once it stalls', async () => {
  const { client, budget, now, open } = await start();
  open('ShareFile').write(frame(new Uint8Array(240_000), 400_000));
  await expect.poll(() => budget.usedBytes).toBeGreaterThan(480_000);
  now.mockReturnValue(1_000);
  expect((await client.listMessages({})).messages).toHaveLength(100);
});

test('a connection survives a burst of canceled calls', { tags: ['slow'] }, async () => {
  const { budget, open } = await start();
  budget.limitBytes = LIMITS.callBytes;
  const streams = Array.from({ length: 2_000 }, () => open('ListPeers'));
  await expect.poll(() => budget.accounts.size).toBe(streams.length);
  for (const stream of streams) stream.close(constants.NGHTTP2_CANCEL);
  await expect.poll(() => budget.accounts.size).toBe(0);
  await once(open('ListPeers').end(frame(new Uint8Array())), 'response');
});

test('HTTP calls share the budget with gRPC calls', async () => {
  const { server, fill } = await start();
  const web = await serveWeb(server, { page: '', port: 0 });
  onTestFinished(() => web.close());
  await fill('WatchRumors', FROM_BEGINNING);
  const post = async (method: string, request: object): Promise<number> =>
    (
      await fetch(`${web.url}${SERVICE}/${method}`, {
        method: 'POST',
        headers: { 'content-type': 'application/json' },
        body: JSON.stringify(request),
      })
    ).status;
  expect(await post('ListMessages', {})).toBe(429);
  expect(await post('BatchSendMessages', { texts: Array(20).fill('x'.repeat(1_000)) })).toBe(429);
  expect(await post('ListMessages', { pageSize: 1 })).toBe(200);
});

test('a client may send a megabyte without waiting for a round trip', async () => {
  const { session, open } = await start();
  await once(open('ListPeers').end(frame(new Uint8Array())), 'response');
  expect(session.remoteSettings.initialWindowSize).toBeGreaterThan(1_000_000);
  expect(session.state.remoteWindowSize).toBeGreaterThan(1_000_000);
  expect(session.remoteSettings.maxConcurrentStreams).toBe(LIMITS.callsPerConnection);
});
