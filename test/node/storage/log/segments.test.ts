// Tests log segments and the detection of possible data loss.

import { describe, expect, test } from 'vitest';
import { summarize } from '../../../../src/core/rumors/log-entry.js';
import type { LogStoreOptions } from '../../../../src/node/storage/log/log-store.js';
import { segmentName } from '../../../../src/node/storage/log/segment.js';
import { captureError } from '../../../support/capture-error.js';
import { message, type OpenedLog, openLog, range, saveEach, textsOf } from './test-log.js';
import { TestLogDisk } from './test-log-disk.js';

/**
 * Builds a log with about 20 messages per segment. The first segment also contains a metadata record and a rumor from
 * Bob.
 */
function segmentedLog(options: Partial<LogStoreOptions> = {}, count = 200): OpenedLog & { disk: TestLogDisk } {
  const disk = new TestLogDisk();
  const opened = openLog(disk, { retention: { bytes: 100_000 }, ...options });
  opened.store.setMetadata('name', 'Ann');
  opened.store.append(message(5, 'of long ago', 'Bob'));
  for (const id of range(1, count)) {
    opened.store.append(message(id, `${id} ${'x'.repeat(500)}`));
    opened.store.flush();
    disk.run();
  }
  return { disk, ...opened };
}

describe('log segments', () => {
  test('the log deletes the oldest segments beyond the size limit and preserves positions, next IDs and metadata', () => {
    const { disk, store } = segmentedLog({}, 1_000);
    const total = [...disk.files.values()].reduce((sum, { bytes }) => sum + bytes.length, 0);
    expect(total).toBeLessThanOrEqual(100_000 + 13_100);
    expect(total).toBeGreaterThanOrEqual(100_000);
    expect(total).toBe(store.bytes);
    const { store: again, read, contents } = openLog(disk.afterPowerLoss());
    const start = contents.segments[0]?.position ?? -1;
    expect([start + read.messages.length, again.end]).toEqual([1_001, 1_001]);
    expect(start).toBeGreaterThan(700);
    expect([...contents.firstIds]).toEqual([
      ['Bob', 6],
      ['Ann', read.messages.map(summarize)[0]?.id ?? 0],
    ]);
    expect(again.metadata.get('name')).toBe('Ann');
  });

  test('the log deletes expired segments even if a newer segment is always waiting for the disk', () => {
    const disk = new TestLogDisk();
    const { store } = openLog(disk, { retention: { bytes: 100_000 } });
    for (const id of range(1, 100)) {
      store.append(message(id, 'x'.repeat(7_000)));
      store.flush();
      while (store.savedEnd < id - 4 && disk.step());
    }
    expect(store.savedEnd).toBeLessThan(store.end);
    expect(disk.files.size).toBeLessThan(15);
  });

  test('the log deletes a segment when all of its messages exceed the age limit', () => {
    const disk = new TestLogDisk();
    let now = 0;
    const { store } = openLog(disk, { retention: { age: 80_000 }, now: () => now });
    for (const id of range(1, 1_000)) {
      now += 500;
      saveEach(disk, store, [id]);
    }
    const retained = openLog(disk).read.messages.length;
    expect(retained).toBeGreaterThanOrEqual(80_000 / 500);
    expect(retained).toBeLessThanOrEqual((1.2 * 80_000) / 500);
  });

  test('the log syncs a segment before committing the next segment, even in the sync mode "interval"', {
    tags: ['slow'],
  }, () => {
    const disk = new TestLogDisk();
    const { store } = openLog(disk, { sync: 'interval', retention: { bytes: 100_000 } });
    for (const id of range(1, 60)) {
      store.append(message(id, 'x'.repeat(500)));
      store.flush();
      do expect(openLog(disk.afterPowerLoss()).store.end).toBeLessThanOrEqual(id);
      while (disk.step());
      expect(store.savedEnd).toBe(id);
    }
    expect(disk.files.size).toBe(3);
  });

  test('the log recovers from a crash at any point while a new segment is being created', () => {
    const { disk } = segmentedLog({ retention: {} }, 3);
    // The age limit forces a new segment.
    const { store: last } = openLog(disk, { retention: { age: 8_000 }, now: () => 3_000 });
    last.append(message(4));
    last.flush();
    const found = new Set<string>();
    do
      for (const crashed of [
        disk.afterKill(),
        disk.afterPowerLoss(),
        disk.afterTornWrites(() => 0.4),
        disk.afterTornWrites(() => 0.9),
      ]) {
        const { store, read } = openLog(crashed);
        saveEach(crashed, store, [5]);
        const texts = openLog(crashed.afterPowerLoss()).read.texts.slice(4).join();
        found.add(`${read.texts.length} messages, then ${texts}, data loss: ${store.dataLossReason}`);
      }
    while (disk.step());
    expect([...found]).toEqual([
      '4 messages, then text 5, data loss: undefined',
      '5 messages, then text 4,text 5, data loss: undefined',
    ]);
  });

  test('the log has no missing segment if a power failure undoes segment deletions made by a killed process', () => {
    const { disk } = segmentedLog({}, 190);
    const [oldest] = [...disk.files.keys()].sort() as [string];
    const removeMany = (on: TestLogDisk): void => {
      const { store } = openLog(on, { retention: { bytes: 50_000 } });
      store.append(message(181));
      store.flush();
    };
    removeMany(disk);
    while (disk.files.has(oldest) && disk.step());
    const next = disk.afterKill();
    removeMany(next);
    do {
      let calls = 0;
      // Only the first deleted segment reappears.
      expect(openLog(next.afterTornWrites(() => (calls++ === 0 ? 0.4 : 0.6))).store.damage).toEqual([]);
    } while (next.step());
  });

  test('opening a log fails if its segment files are out of order', () => {
    const { disk } = segmentedLog({}, 90);
    disk.indexes.files.clear();
    disk.files.set(segmentName(2), disk.files.get(segmentName(3)) as never);
    expect(captureError(() => openLog(disk))).toMatchObject({
      code: 'DISK_FAILED',
      message: expect.stringContaining('two backups'),
    });
  });
});

describe('detection of possible data loss', () => {
  test('a copied log reports possible data loss until it is written to', () => {
    const disk = new TestLogDisk();
    const { store } = openLog(disk);
    saveEach(disk, store, [1, 2]);
    store.close(() => {});
    disk.run();
    const copy = disk.afterRestoring();
    const { store: restored, read } = openLog(copy);
    expect(read.texts).toEqual(textsOf([1, 2]));
    expect(restored.dataLossReason).toMatch(/copy/);
    restored.close(() => {});
    copy.run();
    expect(openLog(copy).store.dataLossReason).toMatch(/copy/);
    saveEach(copy, openLog(copy).store, [3]);
    expect(openLog(copy).store.dataLossReason).toBeUndefined();
    expect(openLog(copy).read.texts).toEqual(textsOf([1, 2, 3]));
  });

  test('a log in the sync mode "interval" reports possible data loss after a power failure, but not after a process crash', () => {
    const disk = new TestLogDisk();
    const { store } = openLog(disk, { sync: 'interval' });
    saveEach(disk, store, [1, 2, 3]);
    expect(openLog(disk.afterKill()).store.dataLossReason).toBeUndefined();
    expect(openLog(disk.afterPowerLoss()).store.dataLossReason).toMatch(/machine/);
    store.close(() => {});
    disk.run();
    expect(openLog(disk.afterPowerLoss()).store.dataLossReason).toBeUndefined();
  });

  test('the log reports no data loss after a power failure when every write was synced', () => {
    const disk = new TestLogDisk();
    saveEach(disk, openLog(disk).store, [1, 2, 3]);
    const { store, read } = openLog(disk.afterPowerLoss());
    expect([store.dataLossReason, read.texts]).toEqual([undefined, textsOf([1, 2, 3])]);
  });
});
