// Tests how the copy of a remote node's version vector orders its requests to that node.

import { setImmediate } from 'node:timers/promises';
import { expect, test } from 'vitest';
import type { Connection } from '../../../../clients/typescript/src/connect.js';
import { PLAIN_MODE } from '../../../../src/core/protocol/node-mode.js';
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
