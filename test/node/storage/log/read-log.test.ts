// Tests the evidence by which crash recovery distinguishes damage from the end of the log.

import { describe, expect, test, vi } from 'vitest';
import { recoverLog } from '../../../../src/node/storage/log/read-log.js';
import { segmentName } from '../../../../src/node/storage/log/segment.js';
import { message, openLog } from './test-log.js';
import { TestLogDisk } from './test-log-disk.js';

/** Returns the disk of a killed node that has saved each list of IDs in one write, and the file size after each write. */
function writeLog(writes: number[][], sync: 'always' | 'interval' = 'always'): { disk: TestLogDisk; sizes: number[] } {
  const disk = new TestLogDisk();
  const { store } = openLog(disk, { sync });
  const sizes = writes.map((ids) => {
    for (const id of ids) store.append(message(id));
    store.flush();
    disk.run();
    return disk.newest.bytes.length;
  });
  return { disk: disk.afterKill(), sizes };
}

/** Returns a disk with the messages 1 and 2 in a sealed segment, and message 3 of another origin in the newest one. */
function writeTwoSegments(): TestLogDisk {
  const { disk } = writeLog([[1, 2]]);
  const { store } = openLog(disk, { retention: { age: 8_000 }, now: () => 3_000 });
  store.append(message(3, 'text 3', 'Bob'));
  store.flush();
  disk.run();
  return disk.afterKill();
}

function corrupt({ newest }: TestLogDisk, at: number): void {
  newest.bytes = newest.bytes.with(at, (newest.bytes[at] as number) ^ 1);
}

/** Returns the number of entries that crash recovery finds, and the positions in each damaged range. */
function recover(disk: TestLogDisk): { end: number; damaged: number[][] } {
  const { state, damage } = recoverLog(disk, 0);
  return { end: state.position, damaged: damage.map(({ rows }) => [...rows.keys()]) };
}

describe('crash recovery without an index', () => {
  test.each([
    { writes: [[1], [2, 3]], bootId: 'boot-1', end: 3 },
    { writes: [[1], [2, 3]], bootId: 'boot-2', end: 1 },
    { writes: [[1], [2], [3]], bootId: 'boot-2', end: 3 },
  ])('finds $end entries in $bootId if message 2 of the writes $writes is invalid', ({ writes, bootId, end }) => {
    const { disk, sizes } = writeLog(writes);
    disk.indexes.files.clear();
    disk.bootId = bootId;
    corrupt(disk, (sizes[0] as number) + 30);
    expect(recover(disk).end).toBe(end);
  });

  test('reads the messages after a damaged snapshot in the same write', () => {
    const { disk } = writeLog([[1, 2]]);
    disk.indexes.files.clear();
    corrupt(disk, 30);
    expect(recover(disk)).toEqual({ end: 2, damaged: [[]] });
  });

  test('reports a truncated snapshot once', () => {
    const { disk } = writeLog([[1]]);
    disk.indexes.files.clear();
    disk.newest.bytes = disk.newest.bytes.slice(0, 35);
    expect(recover(disk)).toEqual({ end: 0, damaged: [[]] });
  });

  test('reports no damaged range if only the file header of an empty segment is damaged', () => {
    const { disk } = writeLog([[]]);
    disk.indexes.files.clear();
    corrupt(disk, 0);
    expect(recover(disk)).toEqual({ end: 0, damaged: [] });
  });
});

describe('crash recovery with an index that lists message 2 after the end of the file', () => {
  function truncate(sync?: 'interval'): { disk: TestLogDisk; whole: Uint8Array } {
    const { disk, sizes } = writeLog([[1], [2]], sync);
    const whole = disk.newest.bytes;
    disk.newest.bytes = whole.slice(0, sizes[0]);
    return { disk, whole };
  }

  test.each([undefined, 'interval' as const])('treats the message as damaged (sync mode: %s)', (sync) => {
    expect(recover(truncate(sync).disk)).toEqual({ end: 2, damaged: [[1]] });
  });

  test('ignores the row in a copy of the log', () => {
    expect(recover(truncate().disk.afterRestoring())).toEqual({ end: 1, damaged: [] });
  });

  test('ignores the row if the file has grown since it was loaded', () => {
    const { disk, whole } = truncate();
    const open = disk.indexes.open.bind(disk.indexes);
    vi.spyOn(disk.indexes, 'open').mockImplementation((number) => {
      if (number === 1) disk.newest.bytes = whole;
      return open(number);
    });
    expect(recover(disk)).toEqual({ end: 1, damaged: [] });
  });

  test('ignores the row after a reboot in the sync mode "interval"', () => {
    const { disk } = truncate('interval');
    disk.bootId = 'boot-2';
    expect(recover(disk)).toEqual({ end: 1, damaged: [] });
  });

  test('treats a missing file as damage instead of a copy', () => {
    const { disk } = truncate();
    disk.files.clear();
    expect(recover(disk)).toEqual({ end: 2, damaged: [[0, 1]] });
    expect(recoverLog(disk, 0).dataLossReason).toBeUndefined();
  });
});

describe('crash recovery reads a sealed segment in spite of its summary', () => {
  test('if the file is truncated, and reports the damage', () => {
    const disk = writeTwoSegments();
    const file = disk.files.get(segmentName(1)) as typeof disk.newest;
    file.bytes = file.bytes.slice(0, -1);
    expect(recover(disk)).toEqual({ end: 3, damaged: [[1]] });
  });

  test('if the index was rebuilt from damaged records, and reports the damage again', () => {
    const disk = writeTwoSegments();
    const file = disk.files.get(segmentName(1)) as typeof disk.newest;
    file.bytes = file.bytes.with(file.bytes.length - 3, 0xff);
    disk.indexes.files.delete(1);
    for (let start = 0; start < 2; start++) expect(recover(disk)).toEqual({ end: 3, damaged: [[1]] });
  });

  test('if the next snapshot is damaged, and restores the next IDs', () => {
    const disk = writeTwoSegments();
    corrupt(disk, Buffer.from(disk.newest.bytes).indexOf('Ann'));
    expect(recoverLog(disk, 0).state.nextIdOf('Ann')).toBe(3);
  });
});

describe('crash recovery with damaged snapshots', () => {
  test.each([[[]], [[2]], [[3]], [[4]], [[2, 3]], [[3, 4]], [[2, 4]], [[2, 3, 4]]])(
    'keeps the next IDs and the metadata of the first of four segments if the segments %j are truncated',
    (truncated) => {
      let disk = new TestLogDisk();
      for (const [at, origin] of ['Ann', 'Bob', 'Cid', 'Dan'].entries()) {
        const { store } = openLog(disk, { retention: { age: 16_000 }, now: () => at * 3_000 });
        if (at === 0) store.setMetadata('key', 'value');
        store.append(message(1, 'text', origin));
        store.flush();
        disk.run();
        disk = disk.afterKill();
      }
      for (const [name, file] of disk.files)
        if (truncated.some((number) => segmentName(number) === name)) file.bytes = file.bytes.slice(0, 35);
      const { state, segments } = recoverLog(disk, 10_000);
      expect(segments).toHaveLength(4);
      expect([state.nextIds.get('Ann'), state.metadata.get('key')]).toEqual([2, 'value']);
    },
  );
});
