// Tests which messages under a node's own name show that its log was rolled back.

import { expect, test } from 'vitest';
import { joinOrigin } from '../../../src/core/protocol/epoch.js';
import { rumor } from '../../../src/core/protocol/packet.js';
import { peer } from '../../core/node-harness.js';
import { TestLogDisk } from './log/test-log-disk.js';
import { StorageHarness } from './storage-harness.js';

test.each([
  ['keeps', "a predecessor's message", 999],
  ['renews', 'a message that its log has lost', 1_001],
])('a restarted node %s its incarnation when it receives %s', (outcome, _message, publishedAt) => {
  const disk = new TestLogDisk();
  const { incarnation } = new StorageHarness(disk, { seed: 1, now: 1_000 }).storage;
  const ann = new StorageHarness(disk.afterKill(), { seed: 2, now: 2_000 });
  const fields = { publishedAt, requestId: '', requestIndex: 0, previous: undefined };
  ann.node.receive(peer(1), rumor(joinOrigin('Ann', '00000000000000aa'), 1, 'old', undefined, fields));
  ann.save();
  expect(ann.messages.size).toBe(1);
  expect(ann.storage.incarnation === incarnation ? 'keeps' : 'renews').toBe(outcome);
});
