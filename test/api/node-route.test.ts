// Tests the lifetime of a route to a node in this process.

import { getEventListeners } from 'node:events';
import { setImmediate } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect, test } from 'vitest';
import { LocalNodeRoute } from '../../src/api/node-route.js';

test('closed routes remove their abort listeners although the garbage collector runs', async () => {
  setFlagsFromString('--expose-gc');
  const { signal } = new AbortController();
  const routes = Array.from({ length: 5 }, () => new LocalNodeRoute(signal, () => []));
  await setImmediate(); // The target of a new weak reference survives until the current task ends.
  (runInNewContext('gc') as () => void)();
  for (const route of routes) route.close();
  expect(getEventListeners(signal, 'abort')).toEqual([]);
});
