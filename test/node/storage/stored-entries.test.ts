// Tests that a node with a data directory reads its older log entries from the disk.

import { deepStrictEqual } from 'node:assert';
import { describe, expect, test, vi } from 'vitest';
import { createContent } from '../../../src/core/protocol/content.js';
import { routeRumor, rumor } from '../../../src/core/protocol/packet.js';
import { MessageRecord, RECORD_FRAME_BYTES, writeFrame } from '../../../src/node/storage/log/records.js';
import { variedEntry } from '../../support/varied-entries.js';
import { TestLogDisk } from './log/test-log-disk.js';
import { StorageHarness } from './storage-harness.js';

const COUNT = 2_000;

function fill(ann: StorageHarness, from: number, to: number): void {
  for (let position = from; position < to; position++) {
    ann.node.node.log.append(variedEntry(position));
    if (position % 50 === 0) ann.save();
  }
  ann.save();
}

function expectEntries({ node }: StorageHarness, count: number): void {
  for (let position = 0; position < count; position++)
    deepStrictEqual(node.node.log.at(position), variedEntry(position));
}

/** Returns the total size of the buffers that a value keeps alive. */
function bufferBytesOf(value: unknown): number {
  if (ArrayBuffer.isView(value)) return value.buffer.byteLength;
  if (typeof value !== 'object' || value === null) return 0;
  return Object.values(value).reduce((sum: number, each) => sum + bufferBytesOf(each), 0);
}

describe('StoredEntries', () => {
  test('reads the entries of several segments from before and after a restart', () => {
    const [disk, options] = [new TestLogDisk(), { seed: 1, retentionBytes: 1_000_000 }];
    const ann = new StorageHarness(disk, options);
    fill(ann, 0, COUNT);
    expectEntries(ann, COUNT);
    const restarted = new StorageHarness(disk.afterKill(), { ...options, seed: 2 });
    expectEntries(restarted, COUNT);
    fill(restarted, COUNT, 2 * COUNT);
    expectEntries(restarted, 2 * COUNT);
    expect(disk.files.size).toBeGreaterThan(2);
  });

  test('keeps the entries that the log retains after retention has deleted their segments', () => {
    const disk = new TestLogDisk();
    const ann = new StorageHarness(disk, { seed: 1 });
    fill(ann, 0, COUNT);
    expect(disk.files.has('00000001.segment')).toBe(false);
    expectEntries(ann, COUNT);
  });

  test('does not keep the route rumors of deleted segments in memory', () => {
    const disk = new TestLogDisk();
    const ann = new StorageHarness(disk, { seed: 1 });
    const { log } = ann.node.node;
    for (let position = 0, id = 1; position < 20; position++) {
      log.append(variedEntry(position));
      for (const end = id + 400; id < end; id++)
        log.persist({ kind: 'route', rumor: routeRumor('Ann', id), receivedFrom: undefined, at: 0 });
      ann.save();
    }
    expect(disk.files.has('00000010.segment')).toBe(false);
    expect(bufferBytesOf(Reflect.get(Reflect.get(log, 'store'), 'spans'))).toBeLessThan(5_000);
    expectEntries(ann, 20);
  });

  test('reads several segments while the process has no free file descriptors', () => {
    const disk = new TestLogDisk();
    const ann = new StorageHarness(disk, { seed: 1, retentionBytes: 1_000_000 });
    fill(ann, 0, COUNT);
    const copy = disk.afterKill();
    let freeCount = 1_000;
    const open = copy.open.bind(copy);
    vi.spyOn(copy, 'open').mockImplementation((name) => {
      if (freeCount === 0) throw Object.assign(new Error('too many open files'), { code: 'EMFILE' });
      freeCount--;
      const file = open(name);
      vi.spyOn(file, 'close').mockImplementation(() => void freeCount++);
      return file;
    });
    const restarted = new StorageHarness(copy, { seed: 2, retentionBytes: 1_000_000 });
    freeCount = 0;
    expectEntries(restarted, COUNT);
    expect([copy.files.size > 1, restarted.failures]).toEqual([true, []]);
  });

  test('keeps unsaved entries in memory', () => {
    const ann = new StorageHarness(new TestLogDisk(), { seed: 1 });
    for (let position = 0; position < COUNT; position++) ann.node.node.log.append(variedEntry(position));
    expectEntries(ann, COUNT);
  });

  test('stops the node instead of returning a damaged entry', () => {
    const disk = new TestLogDisk();
    const ann = new StorageHarness(disk, { seed: 1, retentionBytes: 100_000_000 });
    fill(ann, 0, COUNT);
    disk.newest.bytes.fill(1, 5_000, 5_001);
    expect(() => expectEntries(ann, COUNT)).toThrow(/00000001.segment is damaged at byte/);
    expect(ann.failures).toEqual(['DISK_FAILED']);
  });
});

test('MessageRecord reads a rumor that was stored as individual fields', () => {
  const body = [10, 1, 65, 16, 3, 56, 9, 0xc2, 1, 2, 7, 8, 0xb2, 1, 2, 8, 5];
  const bytes = Uint8Array.of(...new Uint8Array(RECORD_FRAME_BYTES), ...body);
  writeFrame(bytes, 0, bytes.length, 4, 0);
  const cluster = { publishedAt: 5, requestId: '', requestIndex: 0, previous: undefined };
  const message = rumor('A', 3, createContent(Uint8Array.of(7, 8)), undefined, cluster);
  expect(new MessageRecord().seek(bytes, RECORD_FRAME_BYTES).read()).toEqual({ kind: 'message', message, at: 9 });
});
