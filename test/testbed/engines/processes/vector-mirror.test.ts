// Tests how the copy of a remote node's version vector orders its requests to that node and wakes its waits.

import { getEventListeners } from 'node:events';
import { setImmediate } from 'node:timers/promises';
import { expect, test, vi } from 'vitest';
import type { Connection } from '../../../../clients/typescript/src/connect.js';
import { PLAIN_MODE } from '../../../../src/core/protocol/node-mode.js';
import { NodeMessage } from '../../../../src/gen/peerster/v1/node.js';
import { VectorMirror } from '../../../../src/testbed/engines/processes/remote-instance.js';
import type { NodeInit } from '../../../../src/testbed/engines/sockets/node-instance.js';

test('refreshes that start during a request share one later request, whose response they wait for', async () => {
  const responders: ((lastId: number) => void)[] = [];
  const getVersionVector = () =>
    new Promise((resolve) => responders.push((lastId) => resolve({ versionVector: [{ origin: 'n1', lastId }] })));
  const connection = { node: { getVersionVector } } as unknown as Connection;
  // The aborted signal keeps the mirror from following a log.
  const mirror = new VectorMirror(connection, AbortSignal.abort(), { mode: PLAIN_MODE } as NodeInit, () => 0);
  const readNextId = () => mirror.refresh().then(() => mirror.nextId('n1'));

  const first = readNextId();
  await setImmediate();
  const queued = [readNextId(), readNextId()];
  await setImmediate();
  expect(responders).toHaveLength(1);

  responders[0]?.(1);
  expect(await first).toBe(2);
  await setImmediate();
  responders[1]?.(2);
  expect(await Promise.all(queued)).toEqual([3, 3]);
  expect(responders).toHaveLength(2);
});

/** Creates a mirror without a connection. `read` passes a log entry to the mirror. */
function createMirror() {
  const ending = new AbortController();
  const init = { onAccepted: () => {}, time: { fromWall: () => 0 } } as unknown as NodeInit;
  const prototype = VectorMirror.prototype as unknown as { follow(): Promise<void>; read(entry: NodeMessage): void };
  const follow = vi.spyOn(prototype, 'follow').mockResolvedValue();
  const mirror = new VectorMirror({} as Connection, ending.signal, init, () => 0);
  follow.mockRestore();
  const read = async (origin: string, id: number): Promise<void> => {
    prototype.read.call(mirror, NodeMessage.fromPartial({ origin, id, text: 'hello' }));
    await setImmediate();
  };
  return { mirror, ending, read };
}

test('the waits of a burst need a linear number of checks and no abort listeners of their own', async () => {
  const messages = 200;
  const { mirror, ending, read } = createMirror();
  const nextId = vi.spyOn(mirror, 'nextId');
  const finished: number[] = [];
  // Responses can arrive in any order.
  for (let id = messages; id > 0; id--) void mirror.waitFor('n1', id + 1).then(() => finished.push(id));
  const listeners = getEventListeners(ending.signal, 'abort').length;

  for (let id = 1; id <= messages; id++) {
    await read('n1', id);
    expect(finished.splice(0)).toEqual([id]);
  }
  expect(nextId.mock.calls.length).toBeLessThanOrEqual(4 * messages);
  expect(listeners).toBeLessThanOrEqual(1);
});

test('a wait ignores other origins and ends when the mirror stops', async () => {
  const { mirror, ending, read } = createMirror();
  const onEnd = vi.fn<() => void>();
  const waiting = mirror.waitFor('n1', 2).then(onEnd);
  await read('n2', 1);
  expect(onEnd).not.toHaveBeenCalled();

  ending.abort();
  await waiting;
  await mirror.waitFor('n1', 3);
});
