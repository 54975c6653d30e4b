// Tests the cost of serving a peer from a restored log.

import { expect, test, vi } from 'vitest';
import { ALL_ORIGINS, status, want } from '../../../src/core/protocol/packet.js';
import { DiskSegments } from '../../../src/node/storage/log/disk-segments.js';
import { DEFAULT_CAPABILITIES, peer } from '../../core/node-harness.js';
import { TestLogDisk } from './log/test-log-disk.js';
import { StorageHarness } from './storage-harness.js';

test('a restarted node decodes each message only a few times while a peer catches up', () => {
  const count = 200;
  const disk = new TestLogDisk();
  const first = new StorageHarness(disk, { seed: 1 });
  first.node.publish(...Array.from({ length: count }, (_, index) => `message ${index}`));
  first.close();
  const { node } = new StorageHarness(disk, { seed: 2, settings: { antiEntropy: 1_000 } });
  const read = vi.spyOn(DiskSegments.prototype, 'read');
  let nextId = 1;
  node.wait(1_000).meet(peer(1));
  for (let round = 0; round < count && nextId <= count; round++)
    nextId += node
      .wait(10)
      .fetch(peer(1), status([want(first.node.node.origin, nextId)], ALL_ORIGINS, DEFAULT_CAPABILITIES)).length;
  const reads = read.mock.calls.length;
  read.mockRestore();
  expect(nextId).toBe(count + 1);
  expect(reads).toBeLessThan(5 * count);
});
