// Tests that retention on disk spares the messages that no neighbor has.

import { expect, test } from 'vitest';
import { peer, vector } from '../../core/node-harness.js';
import { TestLogDisk } from './log/test-log-disk.js';
import { StorageHarness } from './storage-harness.js';

test.each([
  { where: 'in the log', settings: {} },
  { where: 'evicted from the log', settings: { maxLogEntries: 10 } },
])('retention keeps own messages that are $where until a reachable neighbor has them', ({ settings }) => {
  const harness = new StorageHarness(new TestLogDisk(), { seed: 1, settings });
  const publish = (): void => {
    harness.node.publish('x'.repeat(1_000));
    harness.save();
  };
  harness.node.receive(peer(1), vector());
  for (let count = 0; count < 200; count++) publish();
  expect(harness.storage.bytes).toBeGreaterThan(200_000);
  harness.node.receive(peer(1), vector('Ann', 201));
  publish();
  expect(harness.storage.bytes).toBeLessThanOrEqual(60_000);
});
