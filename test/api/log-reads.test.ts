// Tests readers of a log that is slow, truncated or on a full disk.

import { setImmediate } from 'node:timers/promises';
import { Status } from 'nice-grpc';
import { expect, onTestFinished, test, vi } from 'vitest';
import { Node } from '../../clients/typescript/src/node.js';
import { PeersterError } from '../../src/core/protocol/errors.js';
import { type DurableLog, MessageLog } from '../../src/core/rumors/log.js';
import { MessageKind } from '../../src/gen/peerster/v1/node.js';
import { WorkQueue } from '../../src/system/work-queue.js';
import { toArray } from '../support/messages.js';
import { FakeControl } from './fake-control.js';
import { callError, collect, startTestServer, stepReader } from './test-server.js';

const FULL = new PeersterError('DISK_FAILED', 'the disk is full');

async function start(count: number, log = new MessageLog()) {
  const started = await startTestServer(new FakeControl({ log }));
  for (let id = 1; id <= count; id++) started.control.accept('bob', String(id));
  const node = Node.connect(started.server.address);
  onTestFinished(() => node.close());
  const setDisk = (state: Partial<DurableLog>): void => {
    log.durable = { segments: { start: 0 }, ...state } as DurableLog;
    started.control.notifyChange();
  };
  return { ...started, node, log, setDisk };
}

/** Makes a log behave like a disk with a cache of one entry. */
function slowDown(log: MessageLog): void {
  let loaded = -1;
  const read = log.read.bind(log);
  log.read = (position, mode) => (position === loaded || mode === 'inspection' ? read(position) : undefined);
  log.whenReadable = (position, callback) => {
    const load = globalThis.setImmediate(() => {
      loaded = position;
      callback();
    });
    return () => clearImmediate(load);
  };
}

test('listings and resumed watches wait for entries that must be loaded', async () => {
  const { client, log } = await start(4);
  slowDown(log);
  const { messages, resumeToken } = await client.listMessages({ pageSize: 2 });
  expect(messages.map(({ id }) => id)).toEqual([1, 2]);
  expect((await client.listMessages({ newestFirst: true })).messages.map(({ id }) => id)).toEqual([4, 3, 2, 1]);
  expect((await collect(stepReader(client.watchRumors({ resumeToken })), 2)).map(({ id }) => id)).toEqual([3, 4]);
});

test('a listing without a token starts again if retention overtakes it', async () => {
  const { client, control, log } = await start(4, new MessageLog(4));
  slowDown(log);
  const whenReadable = log.whenReadable.bind(log);
  log.whenReadable = (position, callback) => {
    if (position === 1) for (const text of ['5', '6']) control.accept('bob', text);
    return whenReadable(position, callback);
  };
  const { messages, truncated } = await client.listMessages({});
  expect([messages.map(({ id }) => id), truncated]).toEqual([[3, 4, 5, 6], true]);
});

test('a work queue runs jobs at once until its budget is used up, and then in order in later iterations', async () => {
  const queue = new WorkQueue();
  const started: number[] = [];
  for (const job of [1, 2, 3])
    void queue.run(() => {
      started.push(job);
      return { bytes: 10_000_000 };
    });
  expect(started).toEqual([1]);
  await setImmediate();
  expect(started).toEqual([1, 2]);
});

test('only readers that reach the beginning of a truncated log receive a notice', async () => {
  const { client, node, log } = await start(40, new MessageLog(10));
  const notice = { kind: MessageKind.MESSAGE_KIND_TRUNCATED };
  expect((await toArray(node.messages())).slice(0, 2)).toMatchObject([notice, { id: log.oldest + 1 }]);
  expect((await node.watch({ from: 'beginning' }).next()).value).toMatchObject(notice);
  expect((await client.listMessages({ newestFirst: true })).truncated).toBe(true);
  const { truncated, resumeToken } = await client.listMessages({ newestFirst: true, pageSize: 1 });
  expect(truncated).toBeUndefined();
  expect((await client.listMessages({ pageToken: resumeToken })).truncated).toBeUndefined();
});

test('deleted messages that a filter excludes neither expire a token nor truncate the log', async () => {
  const { client, control } = await start(1, new MessageLog(10));
  const { resumeToken } = await client.listMessages({});
  for (let i = 0; i < 40; i++) control.accept('bob', 'x');
  control.accept('cid', 'wanted', undefined, 'private');
  for (const filter of [{ kind: MessageKind.MESSAGE_KIND_PRIVATE }, { conversation: 'cid' }, { origin: 'cid' }]) {
    expect((await client.listMessages({ filter })).truncated).toBeUndefined();
    expect((await client.listMessages({ filter, pageToken: resumeToken })).messages).toHaveLength(1);
    expect(await collect(stepReader(client.watchRumors({ filter, resumeToken })), 1)).toHaveLength(1);
  }
});

test('on a full disk, readers receive the saved messages, and waiting for more fails with UNAVAILABLE', async () => {
  const { client, setDisk } = await start(3);
  setDisk({ persistedEnd: 2, full: FULL });
  const error = { code: Status.UNAVAILABLE, reason: 'DISK_FULL' };
  const watch = stepReader(client.watchRumors({ fromBeginning: true }));
  expect(await collect(watch, 2)).toHaveLength(2);
  expect(await callError(watch.next())).toMatchObject(error);
  const { messages, resumeToken: pageToken } = await client.listMessages({});
  expect(messages).toHaveLength(2);
  expect(await callError(client.listMessages({ pageToken, waitTimeout: { seconds: 60n } }))).toMatchObject(error);
});

test.each([
  ['a stalled disk', { isStalled: true }, false],
  ['a full disk if it sets ignore_full_disk', { full: FULL }, true],
])('a watch survives %s', async (_what, state, ignoreFullDisk) => {
  const { client, setDisk } = await start(2);
  setDisk({ persistedEnd: 1, ...state });
  const watch = stepReader(client.watchRumors({ ignoreFullDisk }));
  await watch.next();
  expect((await client.listMessages({})).messages).toHaveLength(1);
  setDisk({ persistedEnd: 2 });
  expect(await collect(watch, 1)).toMatchObject([{ id: 2 }]);
});

test('after a full disk, a client resumes on a new connection, which a load balancer can send elsewhere', async () => {
  const { node, server, setDisk } = await start(2);
  setDisk({ persistedEnd: 1 });
  const watch = await node.watch({ onDisconnected: () => setDisk({ persistedEnd: 2 }) });
  const onConnection = vi.spyOn(server.connections, 'add');
  setDisk({ persistedEnd: 1, full: FULL });
  expect((await watch.next()).value).toMatchObject({ id: 2 });
  expect(onConnection).toHaveBeenCalledOnce();
});
