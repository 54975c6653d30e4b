// Tests the WatchRumors method: subscription, batching and resumption.

import * as fc from 'fast-check';
import { Status } from 'nice-grpc';
import { expect, test, vi } from 'vitest';
import { decodePosition } from '../../src/api/messages/resume-token.js';
import { LIMITS } from '../../src/core/protocol/limits.js';
import { MessageLog } from '../../src/core/rumors/log.js';
import { MessageKind, type Node } from '../../src/gen/peerster/v1/node.js';
import { FakeControl } from './fake-control.js';
import { callError, collect, messagesOf, startTestServer, stepReader } from './test-server.js';

const BEGINNING = { fromBeginning: true } as const;

test('the first WatchRumors response confirms the subscription and carries a resume token', async () => {
  const { client, control } = await startTestServer();
  control.accept('bob', 'before');
  const watch = stepReader(client.watchRumors({}));
  const { event, resumeToken } = await watch.next();
  expect(event).toMatchObject({ $case: 'subscribed', value: { logReset: false, virtualTime: false } });
  expect(decodePosition(resumeToken)).toBe(1);
});

test('a watcher that is up to date receives all ready messages in one response, each with its resume token', async () => {
  const { client, control } = await startTestServer();
  const watch = stepReader(client.watchRumors({}));
  await watch.next();
  for (const text of ['a', 'b', 'c']) control.accept('bob', text);
  control.notifyChange();
  const response = await watch.next();
  const messages = messagesOf(response);
  expect(messages.map(({ text }) => text)).toEqual(['a', 'b', 'c']);
  expect(messages.map(({ resumeToken }) => decodePosition(resumeToken))).toEqual([1, 2, 3]);
  expect(response.resumeToken).toBe((await client.getNode({})).node?.resumeToken);
});

test('watchers read each log entry once per filter, and receive only the messages of their own filter', async () => {
  const { client, control } = await startTestServer();
  const origins = ['', '', '', 'bob', 'bob', 'cid'];
  const watches = origins.map((origin) => stepReader(client.watchRumors({ filter: { origin } })));
  await Promise.all(watches.map((watch) => watch.next()));
  for (const origin of ['bob', 'cid', 'bob']) control.accept(origin, origin);
  const at = vi.spyOn(control.log, 'read');
  control.notifyChange();
  const responses = await Promise.all(watches.map((watch) => watch.next()));
  expect(responses.map((response) => messagesOf(response).map(({ offset }) => Number(offset)))).toEqual([
    [1, 2, 3],
    [1, 2, 3],
    [1, 2, 3],
    [1, 3],
    [1, 3],
    [2],
  ]);
  // Two of the three filters select the first entry.
  expect(at.mock.calls.filter(([position, mode]) => position === 0 && mode === undefined)).toHaveLength(2);
});

test('a watcher does not receive a shared response that lacks newer messages', async () => {
  const { client, control } = await startTestServer();
  const watches = [1, 2].map(() => stepReader(client.watchRumors({})));
  await Promise.all(watches.map((watch) => watch.next()));
  control.accept('bob', 'a');
  control.notifyChange();
  await Promise.all(watches.map((watch) => watch.next()));
  control.accept('bob', 'b');
  const late = stepReader(client.watchRumors(BEGINNING));
  await late.next();
  expect(messagesOf(await late.next()).map(({ text }) => text)).toEqual(['a', 'b']);
});

test('watchers that catch up from different positions reach a common position after one response', {
  tags: ['slow'],
}, async () => {
  const { client, control } = await startTestServer();
  for (let i = 0; i < 2 * LIMITS.batchMessages; i++) control.accept('bob', 'x');
  const { messages } = await client.listMessages({ pageSize: 3 });
  const positions = await Promise.all(
    messages.map(async ({ resumeToken }) => {
      const watch = stepReader(client.watchRumors({ resumeToken }));
      await watch.next();
      return decodePosition((await watch.next()).resumeToken);
    }),
  );
  expect(positions).toEqual(Array(3).fill(LIMITS.batchMessages));
});

test('responses are smaller while a process has many watchers, even if their filters differ', {
  tags: ['slow'],
}, async () => {
  const { client, control } = await startTestServer();
  for (let i = 0; i < 2 * LIMITS.batchMessages; i++) control.accept('bob', 'x');
  const readFirstBatch = async (): Promise<number> => {
    for await (const response of client.watchRumors(BEGINNING))
      if (messagesOf(response).length > 0) return messagesOf(response).length;
    return 0;
  };
  const others = Array.from({ length: 32 }, () => new AbortController());
  for (const [index, { signal }] of others.entries())
    await stepReader(client.watchRumors({ filter: { origin: `node${index}` } }, { signal })).next();
  expect(await readFirstBatch()).toBe(LIMITS.batchMessages / 4);
  for (const other of others) other.abort();
  await expect.poll(readFirstBatch).toBe(LIMITS.batchMessages);
});

test('a watcher that is catching up receives all messages in order, in batches', async () => {
  const { client, control } = await startTestServer();
  for (let i = 0; i < 3_000; i++) control.accept('bob', String(i));
  const watch = stepReader(client.watchRumors(BEGINNING));
  await watch.next();
  const response = await watch.next();
  const first = messagesOf(response);
  expect(first).toHaveLength(LIMITS.batchMessages);
  expect(decodePosition(response.resumeToken)).toBe(first.length);
  const all = [...first, ...(await collect(watch, 3_000 - first.length))];
  expect(all.map(({ text }) => text)).toEqual(Array.from({ length: 3_000 }, (_, i) => String(i)));
});

test('a watch that is interrupted and resumed neither loses nor repeats messages', { tags: ['slow'] }, async () => {
  const bursts = fc.array(
    fc.record({
      accepted: fc.oneof(fc.integer({ min: 1, max: 60 }), fc.constant(LIMITS.batchMessages + 1)),
      read: fc.integer({ min: 0, max: 3 }),
    }),
    {
      minLength: 1,
      maxLength: 8,
    },
  );
  const { client, control } = await startTestServer();
  await fc.assert(
    fc.property(bursts, async (steps) => {
      let { resumeToken = '' } = (await client.getNode({})).node ?? {};
      const seen: number[] = [];
      const first = control.log.end;
      const take = async (responses: number): Promise<void> => {
        for await (const response of client.watchRumors({ resumeToken })) {
          seen.push(...messagesOf(response).map(({ offset }) => Number(offset)));
          resumeToken = response.resumeToken;
          if (responses-- === 0 || decodePosition(resumeToken) === control.log.end) break;
        }
      };
      for (const { accepted, read } of steps) {
        for (let i = 0; i < accepted; i++) control.accept('bob', 'x');
        control.notifyChange();
        await take(read);
      }
      await take(Number.POSITIVE_INFINITY);
      expect(seen).toEqual(Array.from({ length: control.log.end - first }, (_, i) => first + i + 1));
    }),
    { numRuns: 10 },
  );
});

test('a filtered watch returns only matching messages, and its resume token skips the other messages', async () => {
  const { client, control } = await startTestServer();
  for (let i = 0; i < 500; i++) control.accept(i % 100 === 0 ? 'bob' : 'cid', String(i));
  const watch = stepReader(client.watchRumors({ ...BEGINNING, filter: { origin: 'bob' } }));
  expect((await collect(watch, 5)).map(({ text }) => text)).toEqual(['0', '100', '200', '300', '400']);
  control.accept('cid', 'no');
  control.accept('bob', 'yes');
  control.notifyChange();
  const response = await watch.next();
  expect(messagesOf(response).map(({ text }) => text)).toEqual(['yes']);
  expect(decodePosition(response.resumeToken)).toBe(502);
});

test('a watch whose filter matches nothing in a long log reports progress up to the end of the log', async () => {
  const { client, control } = await startTestServer();
  for (let i = 0; i < 30_000; i++) control.accept('cid', 'x');
  const progressInterval = { seconds: 0n, nanos: 100_000_000 };
  const watch = stepReader(client.watchRumors({ ...BEGINNING, filter: { origin: 'bob' }, progressInterval }));
  await watch.next();
  let response = await watch.next();
  while (decodePosition(response.resumeToken) !== 30_000) response = await watch.next();
  expect(response.event).toEqual({ $case: 'progress', value: { pendingMessage: '' } });
});

test('an idle watch sends periodic progress responses', async () => {
  const { client } = await startTestServer();
  const watch = stepReader(client.watchRumors({ progressInterval: { seconds: 0n, nanos: 100_000_000 } }));
  await watch.next();
  for (let i = 0; i < 2; i++)
    expect((await watch.next()).event).toEqual({ $case: 'progress', value: { pendingMessage: '' } });
});

/** Returns the resume token at the end of a log that contains the given messages. */
async function resumeTokenAt(texts: readonly string[], incarnation = 'first-log'): Promise<string> {
  const control = new FakeControl({ incarnation });
  for (const text of texts) control.accept('bob', text);
  return (await (await startTestServer(control)).client.getNode({})).node?.resumeToken ?? '';
}

test.each([
  ['an earlier incarnation', () => resumeTokenAt(['old'], 'zeroth-log')],
  ['beyond the end of a restored log', () => resumeTokenAt(['new', 'and lost'])],
  ['a log that has since diverged', () => resumeTokenAt(['lost'])],
])('a resume token from %s restarts the watch at the beginning of the log and sets log_reset', async (_what, next) => {
  const { client, control } = await startTestServer();
  control.accept('bob', 'new');
  const watch = stepReader(client.watchRumors({ resumeToken: await next() }));
  expect((await watch.next()).event).toEqual({
    $case: 'subscribed',
    value: { logReset: true, virtualTime: false, versionVector: [] },
  });
  expect((await collect(watch, 1)).map(({ text }) => text)).toEqual(['new']);
});

test('WatchRumors fails with OUT_OF_RANGE and reports the oldest offset if the resume token has expired', async () => {
  const control = new FakeControl({ log: new MessageLog(10) });
  const { client } = await startTestServer(control);
  const { resumeToken } = (await client.getNode({})).node as Node;
  for (let i = 0; i < 40; i++) control.accept('bob', 'x');
  expect(await callError(stepReader(client.watchRumors({ resumeToken })).next())).toMatchObject({
    code: Status.OUT_OF_RANGE,
    reason: 'RESUME_TOKEN_EXPIRED',
    metadata: { oldestOffset: String(control.log.oldest + 1) },
  });
});

test('a watch fails with RESUME_TOKEN_EXPIRED if the log discards messages that the watcher has not yet received', async () => {
  const control = new FakeControl({ log: new MessageLog(2_000) });
  const { client } = await startTestServer(control);
  const watch = stepReader(client.watchRumors({}));
  await watch.next();
  await client.getNode({});
  for (let i = 0; i < 5_000; i++) control.accept('bob', 'x');
  control.notifyChange();
  expect(await callError(watch.rest())).toMatchObject({ code: Status.OUT_OF_RANGE, reason: 'RESUME_TOKEN_EXPIRED' });
});

test.each([
  ['a malformed resume_token', { resumeToken: '17' }, Status.INVALID_ARGUMENT, 'INVALID_REQUEST'],
  [
    'a progress_interval under 100 ms',
    { progressInterval: { seconds: 0n, nanos: 99_000_000 } },
    Status.INVALID_ARGUMENT,
    'INVALID_REQUEST',
  ],
  [
    'a negative progress_interval',
    { progressInterval: { seconds: -5n, nanos: 0 } },
    Status.INVALID_ARGUMENT,
    'INVALID_REQUEST',
  ],
  [
    'an unknown message kind',
    { filter: { kind: MessageKind.UNRECOGNIZED } },
    Status.INVALID_ARGUMENT,
    'INVALID_REQUEST',
  ],
])('WatchRumors rejects %s', async (_what, request, code, reason) => {
  const { client } = await startTestServer();
  expect(await callError(stepReader(client.watchRumors(request)).next())).toMatchObject({ code, reason });
});

test('the maximum progress_interval does not overflow the progress timer', async () => {
  const { client, control } = await startTestServer();
  const watch = stepReader(client.watchRumors({ progressInterval: { seconds: 315_576_000_000n, nanos: 0 } }));
  await watch.next();
  control.accept('bob', 'first thing to come');
  control.notifyChange();
  expect((await watch.next()).event?.$case).toBe('batch');
});

test('the server applies backpressure to a stalled watcher and later delivers every message', {
  tags: ['slow'],
}, async () => {
  const control = new FakeControl();
  let furthest = 0;
  const read = control.log.read.bind(control.log);
  control.log.read = (position) => read((furthest = Math.max(furthest, position)));
  const { client } = await startTestServer(control);
  const watch = stepReader(client.watchRumors({}));
  await watch.next();
  for (let i = 0; i < 5_000; i++) {
    control.accept('bob', 'x'.repeat(1_000));
    if (i % 250 === 0) {
      control.notifyChange();
      await client.listPeers({}); // Make a round trip, so that the stream can send as much as flow control allows.
    }
  }
  expect(furthest).toBeLessThan(2_500);
  const all = await collect(watch, 5_000);
  expect(all.every(({ offset }, index) => Number(offset) === index + 1)).toBe(true);
});

test('the server removes its listener after the last watcher disconnects', async () => {
  const { client, control } = await startTestServer();
  const callers = Array.from({ length: 3 }, () => new AbortController());
  const watches = callers.map(({ signal }) => stepReader(client.watchRumors({}, { signal })));
  await Promise.all(watches.map((watch) => watch.next()));
  expect(control.listeners).toBe(1 + callers.length); // One for the log, and one best-effort queue per watcher.
  for (const caller of callers) caller.abort();
  await Promise.allSettled(watches.map((watch) => watch.next()));
  await expect.poll(() => control.listeners).toBe(0);
});
