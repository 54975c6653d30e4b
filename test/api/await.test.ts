// Tests the AwaitRumors method.

import { Status } from 'nice-grpc';
import { expect, test, vi } from 'vitest';
import type { StorageControl } from '../../src/node/control/node-control.js';
import { FakeControl } from './fake-control.js';
import { callError, type NodeClient, startTestServer } from './test-server.js';

const NOW = { seconds: 0n, nanos: 0 };

test('AwaitRumors returns immediately if the node already has the rumors', async () => {
  const { client, control } = await startTestServer();
  for (let i = 0; i < 3; i++) control.accept('bob', 'x');
  expect(await client.awaitRumors({ versionVector: [{ origin: 'bob', lastId: 1 }] })).toEqual({
    versionVector: [{ origin: 'bob', lastId: 3 }],
  });
  expect(await client.awaitRumors({})).toEqual({ versionVector: [] });
});

test('AwaitRumors returns only after the node has every rumor in the requested version vector', async () => {
  const { client, control } = await startTestServer();
  let returned = false;
  const call = client.awaitRumors({
    versionVector: [
      { origin: 'bob', lastId: 2 },
      { origin: 'cid', lastId: 1 },
    ],
  });
  void call.then(() => (returned = true));
  await expect.poll(() => control.listeners).toBe(1);
  for (const origin of ['bob', 'cid']) control.accept(origin, 'x');
  control.notifyChange();
  await client.getNode({});
  expect(returned).toBe(false);
  control.accept('bob', 'x');
  control.notifyChange();
  expect((await call).versionVector).toHaveLength(2);
  expect(control.listeners).toBe(0);
});

test.each<[string, (client: NodeClient) => Promise<unknown>]>([
  ['AwaitRumors', (client) => client.awaitRumors({ versionVector: [{ origin: 'bob', lastId: 1 }] })],
  ['SendMessage', (client) => client.sendMessage({ text: 'x' })],
])('%s responds only after the node has persisted its messages', async (_, call) => {
  let save = (): void => {};
  const saved = new Promise<void>((resolve) => (save = resolve));
  const storage = {
    directory: 'data',
    sync: 'always',
    responses: () => [],
    saved: () => saved,
  } as Partial<StorageControl>;
  const { client, control } = await startTestServer(
    Object.assign(new FakeControl(), { storage: storage as StorageControl }),
  );
  control.accept('bob', 'x');
  const savedEnd = vi.spyOn(control.log, 'end', 'get').mockReturnValue(0);
  let isAnswered = false;
  const answer = call(client).then(() => (isAnswered = true));
  for (let attempt = 0; attempt < 3; attempt++) await client.getNode({});
  expect(isAnswered).toBe(false);
  savedEnd.mockRestore();
  control.notifyChange();
  save();
  expect(await answer).toBe(true);
});

test('AwaitRumors reports the missing origins and IDs when it times out', async () => {
  const { client, control } = await startTestServer();
  control.accept('bob', 'x');
  control.accept('dan', 'x');
  const versionVector = [
    { origin: 'bob', lastId: 4 },
    { origin: 'dan', lastId: 1 },
    { origin: 'cid', lastId: 1 },
  ];
  const { code, reason, message, metadata } = await callError(client.awaitRumors({ versionVector, timeout: NOW }));
  expect({ code, reason }).toEqual({ code: Status.DEADLINE_EXCEEDED, reason: 'TIMED_OUT' });
  expect(message).toBe('timed out waiting for rumors: IDs 2 to 4 from bob, ID 1 from cid');
  expect(JSON.parse(metadata['missing'] as string)).toEqual([
    { origin: 'bob', firstId: 2, lastId: 4 },
    { origin: 'cid', firstId: 1, lastId: 1 },
  ]);
  expect(metadata['missingOriginCount']).toBe('2');
});

test('AwaitRumors truncates its timeout error when thousands of origins are missing', async () => {
  const { client } = await startTestServer();
  const versionVector = Array.from({ length: 5_000 }, (_, i) => ({ origin: `${'語'.repeat(80)}${i}`, lastId: 1 }));
  const { message, metadata } = await callError(client.awaitRumors({ versionVector, timeout: NOW }));
  expect(metadata['missingOriginCount']).toBe('5000');
  expect(message).toMatch(/^timed out waiting for rumors: ID 1 from .*and rumors from 4999 more origins$/s);
});

test.each([
  ['an entry without an origin', { versionVector: [{ origin: '', lastId: 1 }] }],
  ['a last_id of 0', { versionVector: [{ origin: 'bob', lastId: 0 }] }],
  ['an origin name that is too long', { versionVector: [{ origin: 'b'.repeat(256), lastId: 0 }] }],
  ['a negative timeout', { timeout: { seconds: -1n, nanos: 0 } }],
  ['a timeout with out-of-range nanos', { timeout: { seconds: 0n, nanos: 2_000_000_000 } }],
])('AwaitRumors rejects %s', async (_what, request) => {
  const { client } = await startTestServer();
  expect(await callError(client.awaitRumors(request))).toMatchObject({
    code: Status.INVALID_ARGUMENT,
    reason: 'INVALID_REQUEST',
  });
});

test('AwaitRumors does not time out early when given the maximum Duration', async () => {
  const { client, control } = await startTestServer();
  const call = client.awaitRumors({
    versionVector: [{ origin: 'bob', lastId: 1 }],
    timeout: { seconds: 315_576_000_000n, nanos: 0 },
  });
  await expect.poll(() => control.listeners).toBe(1);
  control.accept('bob', 'x');
  control.notifyChange();
  expect((await call).versionVector).toEqual([{ origin: 'bob', lastId: 1 }]);
});

test('AwaitRumors removes its listener when the call is canceled', async () => {
  const { client, control } = await startTestServer();
  const caller = new AbortController();
  const call = client.awaitRumors({ versionVector: [{ origin: 'bob', lastId: 1 }] }, { signal: caller.signal });
  await expect.poll(() => control.listeners).toBe(1);
  caller.abort();
  await expect(call).rejects.toMatchObject({ name: 'AbortError' });
  await expect.poll(() => control.listeners).toBe(0);
});

test('the list of missing rumors in a timeout error is valid JSON for any length of the names', async () => {
  const { client } = await startTestServer();
  for (let length = 2; length <= 20; length++) {
    const versionVector = Array.from({ length: 40 }, (_, i) => ({ origin: `${i}`.padStart(length, 'n'), lastId: 1 }));
    const { metadata } = await callError(client.awaitRumors({ versionVector, timeout: NOW }));
    expect(JSON.parse(metadata['missing'] as string).length).toBeGreaterThan(10);
  }
});
