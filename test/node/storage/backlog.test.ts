// Tests that retention on disk spares the messages that no neighbor has.

import { expect, test } from 'vitest';
import { status, type Want, want } from '../../../src/core/protocol/packet.js';
import { peer, vector } from '../../core/node-harness.js';
import { TestLogDisk } from './log/test-log-disk.js';
import { StorageHarness } from './storage-harness.js';

const LIMIT_AND_SEGMENT_BYTES = 60_000 + 9_000;

test.each([
  { where: 'in the log', settings: {} },
  { where: 'evicted from the log', settings: { maxLogEntries: 10 } },
])('retention keeps own messages that are $where until a reachable neighbor has them', ({ settings }) => {
  const harness = new StorageHarness(new TestLogDisk(), { seed: 1, settings });
  const publish = (): void => {
    harness.node.publish('x'.repeat(1_000));
    harness.save();
  };
  harness.node.meet(peer(1)).receive(peer(1), vector());
  for (let count = 0; count < 200; count++) publish();
  expect(harness.storage.bytes).toBeGreaterThan(200_000);
  harness.node.receive(peer(1), status([want(harness.node.node.origin, 201)]));
  publish();
  expect(harness.storage.bytes).toBeLessThanOrEqual(LIMIT_AND_SEGMENT_BYTES);
});

test('retention keeps the own messages of an earlier epoch until a reachable neighbor has them', () => {
  const disk = new TestLogDisk();
  const options = { settings: { maxLogEntries: 10 } };
  const earlier = new StorageHarness(disk, { ...options, seed: 1, epoch: 'a'.repeat(16) });
  earlier.node.publish('only copy');
  earlier.save();
  earlier.close();
  const harness = new StorageHarness(disk, { ...options, seed: 2, epoch: 'b'.repeat(16) });
  const { node } = harness.node.meet(peer(1));
  const publish = (count: number, ...replicated: readonly Want[]): void => {
    harness.node.publish('x'.repeat(1_000)).receive(peer(1), status([want(node.origin, count + 1), ...replicated]));
    harness.save();
  };
  for (let count = 1; count <= 100; count++) publish(count);
  expect(node.backlogCount).toBe(1);
  expect(harness.storage.bytes).toBeGreaterThan(100_000);
  publish(101, want(earlier.node.node.origin, 2));
  expect(node.backlogCount).toBe(0);
  expect(harness.storage.bytes).toBeLessThanOrEqual(LIMIT_AND_SEGMENT_BYTES);
});

test('retention spares unsent messages for 30 s after a restart, and then reports their deletion', () => {
  const disk = new TestLogDisk();
  const earlier = new StorageHarness(disk, { seed: 1, epoch: 'a'.repeat(16) });
  for (let count = 0; count < 40; count++) earlier.node.publish('x'.repeat(1_000));
  earlier.close();
  const harness = new StorageHarness(disk, { seed: 2, retentionBytes: 20_000 });
  harness.now = 29_999;
  harness.runTimers();
  expect([harness.messages.size, harness.deletions]).toEqual([40, []]);
  harness.now = 30_000;
  harness.runTimers();
  harness.runTimers();
  const count = 40 - harness.messages.size;
  expect(harness.deletions).toEqual([
    expect.stringMatching(
      `^warn: retention deleted ${count} messages at offsets 1 to ${count} .*no reachable neighbor`,
    ),
  ]);
});
