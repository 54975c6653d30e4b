// Tests the memory budget that the calls of a server share.

import { once } from 'node:events';
import { type ClientHttp2Stream, connect, constants } from 'node:http2';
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
  const session = connect(`http://${server.address}`, { settings: { initialWindowSize: 0 } });
  const now = vi.spyOn(performance, 'now').mockReturnValue(0);
  onTestFinished(() => {
    now.mockRestore();
    session.destroy();
  });
  const open = (method: string): ClientHttp2Stream =>
    session
      .request({ ':method': 'POST', ':path': `${SERVICE}/${method}`, 'content-type': 'application/grpc' })
      .on('error', () => {});
  /** Opens calls one by one until the server refuses one, and returns the others. */
  const fill = async (method: string, request: Uint8Array): Promise<ClientHttp2Stream[]> => {
    for (const streams: ClientHttp2Stream[] = []; ; ) {
      const stream = open(method).end(frame(request));
      const [headers] = (await once(stream, 'response')) as [Record<string, string>];
      if (headers['grpc-status'] === String(Status.RESOURCE_EXHAUSTED)) return streams;
      streams.push(stream);
    }
  };
  return { client, server, budget, session, now, open, fill };
}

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
