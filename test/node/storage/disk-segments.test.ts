// Tests that a node with a data directory reads its older log entries from the disk.

import { deepStrictEqual } from 'node:assert';
import { describe, expect, test, vi } from 'vitest';
import { createContent } from '../../../src/core/protocol/content.js';
import { routeRumor, rumor } from '../../../src/core/protocol/packet.js';
import type { MessageLog } from '../../../src/core/rumors/log.js';
import { summarize } from '../../../src/core/rumors/log-entry.js';
import { MessageRecord, RECORD_FRAME_BYTES, writeFrame } from '../../../src/node/storage/log/records.js';
import { peer } from '../../core/node-harness.js';
import { variedEntry } from '../../support/varied-entries.js';
import { range } from './log/test-log.js';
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

/** Limits under which the log has many segments and is many times as large as its cache. */
const SMALL = { seed: 1, retentionBytes: 1_600_000, settings: { maxLogEntries: 16 } };

/** Returns a node that has restarted with 1,000 messages from Bob, on a disk that reads in the background. */
function restartWithMessages(change: (disk: TestLogDisk) => void = () => {}) {
  const first = new TestLogDisk();
  receive(new StorageHarness(first, SMALL), 1, 1_000);
  const disk = first.afterKill();
  disk.emulatedReads = 'delayed';
  change(disk);
  const ann = new StorageHarness(disk, { ...SMALL, seed: 2 });
  return { ann, disk, log: ann.node.node.log };
}

function receive(ann: StorageHarness, from: number, through: number, origin = 'Bob'): void {
  for (let id = from; id <= through; id++) {
    ann.node.receive(peer(1), rumor(origin, id, 'x'.repeat(1_000)));
    if (id % 50 === 0 || id === through) ann.save();
  }
}

/** Starts a reader, and returns the list to which it adds the IDs that it has read. */
function startReader(log: MessageLog, from: number, count: number): number[] {
  const ids: number[] = [];
  const proceed = (): void => {
    while (ids.length < count) {
      const entry = log.read(from + ids.length);
      if (entry === undefined) return void log.whenReadable(from + ids.length, proceed);
      ids.push(summarize(entry).id);
    }
  };
  proceed();
  return ids;
}

/** Counts the bytes that are read from segments from now on. */
function countReads(disk: TestLogDisk): { bytes: number } {
  const counter = { bytes: 0 };
  const open = disk.open.bind(disk);
  disk.open = (name) => {
    const file = open(name);
    const read = file.read.bind(file);
    file.read = (at, target) => {
      counter.bytes += target.length;
      read(at, target);
    };
    return file;
  };
  return counter;
}

describe('DiskSegments', () => {
  test('reads the entries of several segments from before and after a restart', { tags: ['slow'] }, () => {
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

  test('reads little more than the newest segment at startup, and each byte once for a sequential reader', {
    tags: ['slow'],
  }, () => {
    let reads = { bytes: 0 };
    const { ann, disk, log } = restartWithMessages((copy) => void (reads = countReads(copy)));
    expect(reads.bytes).toBeLessThan(disk.newest.bytes.length + 40_000);
    reads.bytes = 0;
    const ids = startReader(log, 0, 1_000);
    disk.run();
    expect(ids).toEqual(range(1, 1_000));
    expect(reads.bytes / ann.storage.bytes).toBeCloseTo(1, 1);
  });

  test('keeps the page of each waiting reader until it returns, even if there are more readers than pages', () => {
    const { ann, disk, log } = restartWithMessages();
    const { cache } = ann.storage.segments;
    const woken: number[] = [];
    for (let position = 0; position < 990; position += 10) log.whenReadable(position, () => woken.push(position));
    for (let count = 0; count < 99; count++) {
      disk.run();
      const position = woken.shift() as number;
      expect(log.read(position)).toMatchObject({ message: { id: position + 1 } });
      expect(cache.bytes).toBeLessThanOrEqual(1.5 * cache.capacity);
    }
  });

  test.each<[string, (files: Map<number, Uint8Array[]>) => unknown]>([
    ['is missing', (files) => files.delete(1)],
    ['belongs to another segment', (files) => files.set(1, files.get(2) ?? [])],
    ['has damaged rows', (files) => files.get(1)?.[0]?.fill(7, -2)],
    ['has no summary', (files) => files.get(1)?.pop()],
  ])('rebuilds an index that %s', { tags: ['slow'] }, (_, damage) => {
    const { disk, log } = restartWithMessages(({ indexes }) => void damage(indexes.files));
    const ids = startReader(log, 0, 1_000);
    disk.run();
    expect(ids).toEqual(range(1, 1_000));
    expect(disk.indexes.files.get(1)).toHaveLength(1);
  });

  test('reads all entries although no index can be written', () => {
    const { ann, disk, log } = restartWithMessages(({ indexes }) => {
      indexes.files.clear();
      indexes.writeNow = () => {};
      indexes.write = (_number, _at, _bytes, onDone) => onDone(new Error('EIO'));
    });
    receive(ann, 1_001, 1_400);
    const ids = startReader(log, 0, 1_400);
    disk.run();
    expect([ids, ann.failures]).toEqual([range(1, 1_400), []]);
  });

  test('retries a read until the process has a free file descriptor', () => {
    const { ann, disk, log } = restartWithMessages();
    const open = vi.spyOn(disk, 'open').mockImplementation(() => {
      throw Object.assign(new Error('too many open files'), { code: 'EMFILE' });
    });
    const ids = startReader(log, 0, 10);
    for (let count = 0; count < 10; count++) ann.runTimers();
    open.mockRestore();
    ann.runTimers();
    expect([ids, ann.failures]).toEqual([range(1, 10), []]);
  });

  test('skips the segments that a filter rules out without reading them', () => {
    const { ann, disk, log } = restartWithMessages();
    receive(ann, 1, 1, 'Cat');
    const reads = countReads(disk);
    expect([log.seek(0, { origin: 'Cat' }), log.seek(0, { topic: 'rare' })]).toEqual([1_000, 1_001]);
    expect([log.seekBack(999, { origin: 'Cat' }), reads.bytes]).toEqual([-1, 0]);
  });

  test('lets a reader advance whose entry is in memory, even if the cache has evicted the index', () => {
    const { ann, disk, log } = restartWithMessages();
    startReader(log, 0, 1);
    disk.run();
    vi.spyOn(ann.storage.segments as unknown as { indexOf(): undefined }, 'indexOf').mockReturnValue(undefined);
    expect(log.seek(0, { origin: 'Bob' })).toBe(0);
  });

  test('finds a message that was logged in a later segment than higher IDs', () => {
    const disk = new TestLogDisk();
    const ann = new StorageHarness(disk, SMALL);
    ann.node.receive(peer(1), routeRumor('Bob', 1));
    receive(ann, 2, 500);
    receive(ann, 1, 1);
    for (const { segments } of [ann.storage, new StorageHarness(disk.afterKill(), SMALL).storage]) {
      expect([1, 2, 300, 500].map((id) => segments.locate('Bob', id, 'peer'))).toEqual([499, 0, 298, 498]);
      expect(segments.countFrom('Bob', 2)).toBe(499);
    }
  });

  test('stops serving deleted entries, and remembers across a restart which readers they concerned', () => {
    const disk = new TestLogDisk();
    const ann = new StorageHarness(disk, { seed: 1 });
    receive(ann, 1, 1, 'Cat');
    receive(ann, 1, 200);
    expect(disk.indexes.files.has(1)).toBe(false);
    for (const { log } of [ann.node.node, new StorageHarness(disk.afterKill(), { seed: 2 }).node.node]) {
      expect(() => log.read(100)).toThrow('no longer in the log');
      expect([0, 1].map((position) => log.mayHaveDeleted(position, { origin: 'Cat' }))).toEqual([true, false]);
    }
  });

  test('recognizes the retry of a request in a sealed segment after a restart', () => {
    const [disk, options] = [new TestLogDisk(), SMALL];
    const publish = ({ node, storage }: StorageHarness, requestId: string): string => {
      const { rumors, context } = node.node['parts'];
      const cluster = { publishedAt: context.now, requestId, requestIndex: 0, previous: undefined };
      rumors.issue([createContent('x'.repeat(5_000))], () => cluster);
      return rumors.log.at(storage.segments.end - 1).kind;
    };
    const ann = new StorageHarness(disk, options);
    for (const id of range(1, 100)) publish(ann, `request ${id}`);
    ann.close();
    const restarted = new StorageHarness(disk, { ...options, seed: 2 });
    expect(['request 1', 'request 100', 'new'].map((id) => publish(restarted, id))).toEqual([
      'retry',
      'retry',
      'message',
    ]);
  });

  test('keeps unsaved entries in memory', { tags: ['slow'] }, () => {
    const ann = new StorageHarness(new TestLogDisk(), { seed: 1 });
    for (let position = 0; position < COUNT; position++) ann.node.node.log.append(variedEntry(position));
    expectEntries(ann, COUNT);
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
