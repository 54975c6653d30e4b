// Tests that the log has the same entries, positions and size before and after a restart, and when retention runs.

import { expect, test } from 'vitest';
import { createContent } from '../../../src/core/protocol/content.js';
import { joinOrigin } from '../../../src/core/protocol/epoch.js';
import { COURSE_MODE } from '../../../src/core/protocol/node-mode.js';
import { rumor } from '../../../src/core/protocol/packet.js';
import { VIRTUAL_EPOCH_MS } from '../../../src/core/protocol/virtual-epoch.js';
import { peer } from '../../core/node-harness.js';
import { unnumbered } from '../../support/messages.js';
import { TestLogDisk } from './log/test-log-disk.js';
import { StorageHarness } from './storage-harness.js';

function logOf({
  node: {
    node: { log },
  },
}: StorageHarness) {
  const entries = Array.from({ length: log.end - log.oldest }, (_, index) => log.at(log.oldest + index));
  return { oldest: log.oldest, end: log.end, bytes: log.bytes, entries };
}

test.each([
  { what: 'non-ASCII text', content: createContent('€👋'.repeat(200)) },
  { what: 'binary payloads', content: createContent(new Uint8Array(1_000).fill(0xff)) },
  { what: 'topics', content: createContent('x'.repeat(500), { topic: 't'.repeat(200) }) },
  { what: 'request IDs', content: createContent('x'.repeat(500)), requestId: 'é'.repeat(30) },
  { what: 'original encodings', content: createContent('x'.repeat(500)), raw: new Uint8Array(600).fill(1) },
])(
  'a full log retains the same messages with $what after a restart',
  { tags: ['slow'] },
  ({ content, requestId, raw }) => {
    const disk = new TestLogDisk();
    const options = { seed: 1, memory: 160_000 };
    const first = new StorageHarness(disk, options);
    const origin = joinOrigin('Bob', '1'.repeat(16));
    for (let id = 1; id <= 2_000 && first.node.node.log.oldest < 3; id++) {
      const cluster = {
        publishedAt: VIRTUAL_EPOCH_MS,
        requestId: requestId ? `${requestId}${id}` : '',
        requestIndex: 0,
        previous: undefined,
      };
      first.node.receive(peer(1), rumor(origin, id, content, raw, cluster));
      first.save();
    }
    first.close();
    const before = logOf(first);
    expect(before.oldest).toBeGreaterThanOrEqual(3);
    expect(logOf(new StorageHarness(disk, { ...options, seed: 2 }))).toEqual(before);
  },
);

test.each(['private', 'simple'] as const)('an empty %s message keeps its position after a restart', (kind) => {
  const disk = new TestLogDisk();
  const first = new StorageHarness(disk, { seed: 1 });
  for (const text of ['before', '', 'after'])
    first.node.node.log.append({
      kind: 'message',
      message: unnumbered(kind, 'Bob', text),
      receivedFrom: peer(1),
      at: 0,
    });
  first.close();
  const before = logOf(first);
  expect(before.end).toBe(3);
  expect(logOf(new StorageHarness(disk, { seed: 2 }))).toEqual(before);
});

test('a node that is refused the log of another mode neither deletes nor writes anything', () => {
  const disk = new TestLogDisk();
  const first = new StorageHarness(disk, { seed: 1 });
  for (let count = 0; count < 30; count++) publishLarge(first);
  first.close();
  const before = listFiles(disk);
  expect(() => new StorageHarness(disk, { seed: 2, mode: COURSE_MODE, retentionBytes: 10_000 })).toThrow('was created');
  disk.run();
  expect(listFiles(disk)).toEqual(before);
});

test('a log beyond its size limit reports that it is closed only after its last write', () => {
  for (let count = 60; count < 70; count++) {
    const disk = new TestLogDisk();
    const harness = new StorageHarness(disk, { seed: 1 });
    for (let saved = 0; saved < count; saved++) publishLarge(harness);
    harness.node.node.publish('x'.repeat(1_000));
    let filesWhenClosed: unknown;
    harness.storage.close(() => void (filesWhenClosed = listFiles(disk)));
    disk.run();
    expect(filesWhenClosed, `after ${count} messages`).toEqual(listFiles(disk));
  }
});

function publishLarge(harness: StorageHarness): void {
  harness.node.node.publish('x'.repeat(1_000));
  harness.save();
}

/** Returns the name and the size of each committed file. */
function listFiles(disk: TestLogDisk) {
  return disk.list().map((name) => [name, disk.files.get(name)?.bytes.length]);
}
