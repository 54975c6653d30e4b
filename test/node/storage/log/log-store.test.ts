// Tests LogStore, including disk failures and checksums.

import { crc32 as zlibCrc32 } from 'node:zlib';
import { describe, expect, test } from 'vitest';
import { rumor } from '../../../../src/core/protocol/packet.js';
import { summarize } from '../../../../src/core/rumors/log-entry.js';
import { crc32, portableCrc32 } from '../../../../src/node/storage/crc32.js';
import {
  findRecordEnd,
  GROUP_HEADER_BYTES,
  RecordKind,
  recoverChecksumSeed,
  type StoredEntry,
  writeFrame,
} from '../../../../src/node/storage/log/records.js';
import { seededBytes } from '../../../support/bytes.js';
import { unnumbered } from '../../../support/messages.js';
import { message, openLog, RecordingReader, range, readWholeLog, saveEach, textsOf } from './test-log.js';
import { TestLogDisk } from './test-log-disk.js';

const MESSAGES: readonly StoredEntry[] = [
  message(1),
  { ...message(2, 'grüezi 👋'), receivedFrom: undefined },
  message(3, ''),
  { ...message(0), kind: 'message', message: unnumbered('simple', 'Ann', 'to all') },
  { ...message(0), kind: 'message', message: unnumbered('private', 'Ann', 'only for you', 'Bob') },
  {
    ...message(4),
    kind: 'message',
    message: rumor('Ann', 4, 'hi', new Uint8Array([0x0a, 3, 65, 110, 110, 0x10, 4, 0x1a, 2, 104, 105, 0x82, 1, 1, 7])),
  },
  message(7, 'x'.repeat(8_192), 'Bob'),
];

describe('LogStore', () => {
  test('LogStore keeps groups of different sizes apart although they reuse buffers', () => {
    const disk = new TestLogDisk();
    const { store } = openLog(disk);
    let end = 1;
    for (const [index, count] of [300, 1, 2, 600, 40, 1, 5, 900, 3].entries()) {
      for (const id of range(end, end + count - 1)) store.append(message(id));
      end += count;
      store.flush();
      // Every other group is filled while the previous write is still in flight.
      if (index % 2 === 1) disk.run();
    }
    disk.run();
    expect(openLog(disk.afterKill()).read.texts).toEqual(textsOf(range(1, end - 1)));
  });

  test('retention deletes a segment only after its index, which alone would look like a lost segment', () => {
    const disk = new TestLogDisk();
    const { indexes } = disk;
    const remove = indexes.remove.bind(indexes);
    const delayed: (() => void)[] = [];
    indexes.remove = (number, onDone) => void delayed.push(() => remove(number, onDone));
    const { store } = openLog(disk, { retention: { bytes: 10_000 } });
    for (const id of range(1, 100)) {
      store.append(message(id, 'x'.repeat(1_000)));
      store.flush();
      disk.run();
    }
    expect(delayed).toHaveLength(1);
    expect(disk.list()).toContain('00000001.segment');

    while (delayed.length > 0) delayed.shift()?.();
    disk.run();
    expect(disk.list()).not.toContain('00000001.segment');
  });

  test('LogStore restores every kind of message unchanged and at its original position', () => {
    const disk = new TestLogDisk();
    const { store } = openLog(disk);
    const positions = MESSAGES.map((each) => store.append(each));
    store.close(() => {});
    disk.run();
    const { read, store: again } = openLog(disk.afterKill());
    expect(read.messages).toEqual(MESSAGES);
    expect(read.positions).toEqual(positions);
    expect(positions).toEqual([0, 1, undefined, 2, 3, 4, 5]);
    expect([again.end, again.savedEnd, again.dataLossReason]).toEqual([6, 6, undefined]);
    expect([...again.nextIds]).toEqual([
      ['Ann', 5],
      ['Bob', 8],
    ]);
  });

  test('LogStore restores the latest value of each metadata key and omits deleted keys', () => {
    const disk = new TestLogDisk();
    const { store } = openLog(disk);
    store.setMetadata('peer/a', 'learned');
    store.setMetadata('peer/b', 'learned');
    store.append(message(1), [{ key: 'request/1', value: '7' }]);
    store.setMetadata('peer/a', 'configured');
    store.setMetadata('peer/b', undefined);
    store.flush();
    disk.run();
    const metadata = [...openLog(disk.afterPowerLoss()).store.metadata].filter(([key]) => !key.startsWith('log/'));
    expect(metadata).toEqual([
      ['peer/a', 'configured'],
      ['request/1', '7'],
    ]);
  });

  test('LogStore reports a message as saved only after its sync, and shares syncs among 64 concurrent writers', {
    tags: ['slow'],
  }, () => {
    const disk = new TestLogDisk();
    const { store } = openLog(disk);
    let [saved, syncsRead, onDisk] = [0, -1, new Set<string>()];
    const write = (writer: number, round: number): void => {
      const text = `${writer}/${round}`;
      store.append(message(1 + writer + 64 * round, text));
      store.whenSaved((error) => {
        expect(error).toBeUndefined();
        if (syncsRead !== disk.syncs) {
          const read = new RecordingReader();
          readWholeLog(disk.afterPowerLoss(), read);
          [syncsRead, onDisk] = [disk.syncs, new Set(read.texts)];
        }
        expect(onDisk).toContain(text);
        saved++;
        if (round < 19) write(writer, round + 1);
      });
    };
    for (let writer = 0; writer < 64; writer++) write(writer, 0);
    store.flush();
    disk.run();
    expect(saved).toBe(64 * 20);
    expect(disk.syncs).toBeLessThanOrEqual(21);
  });

  test('LogStore never advances savedEnd past the messages that survive a power failure', () => {
    const disk = new TestLogDisk();
    const { store } = openLog(disk);
    for (const id of range(1, 30)) {
      store.append(message(id));
      if (id % 3 === 0) store.flush();
      if (id % 2 === 0) disk.step();
      const read = new RecordingReader();
      readWholeLog(disk.afterPowerLoss(), read);
      expect(read.messages.length).toBeGreaterThanOrEqual(store.savedEnd);
    }
    disk.run();
    expect(store.savedEnd).toBe(30);
  });

  test('LogStore writes immediately in the sync mode "interval" but syncs only on request', () => {
    const disk = new TestLogDisk();
    const { store } = openLog(disk, { sync: 'interval' });
    saveEach(disk, store, [1]);
    const { syncs } = disk;
    saveEach(disk, store, range(2, 50));
    expect([disk.syncs, store.savedEnd]).toEqual([syncs, 50]);
    expect(openLog(disk.afterKill()).read.texts).toEqual(textsOf(range(1, 50)));
    store.sync();
    store.sync();
    disk.run();
    expect(disk.syncs).toBe(syncs + 1);
    expect(openLog(disk.afterPowerLoss()).read.texts).toEqual(textsOf(range(1, 50)));
  });

  test('LogStore rewrites its unsynced data when it restarts after a failed sync', () => {
    const disk = new TestLogDisk();
    const { store } = openLog(disk);
    saveEach(disk, store, [1]);
    disk.failsToSync = true;
    saveEach(disk, store, [2]);
    const next = disk.afterKill();
    // Message 2 is in the page cache but not on the disk.
    expect(openLog(disk.afterPowerLoss()).read.texts).toEqual(textsOf([1]));
    const { store: again, read } = openLog(next);
    expect([read.texts, again.savedEnd]).toEqual([textsOf([1, 2]), 1]);
    again.flush();
    next.run();
    expect([again.savedEnd, openLog(next.afterPowerLoss()).read.texts]).toEqual([2, textsOf([1, 2])]);
  });
});

describe('LogStore on a failing disk', () => {
  test('LogStore reports a full disk to waiting callers, keeps the saved messages, and resumes when space is freed', {
    tags: ['slow'],
  }, () => {
    const found = new Set<string>();
    for (const room of range(0, 90)) {
      const disk = new TestLogDisk();
      const { store } = openLog(disk);
      saveEach(disk, store, range(1, 5));
      disk.freeBytes = room;
      const errors: unknown[] = [];
      for (const id of [6, 7]) {
        store.append(message(id));
        store.whenSaved((error) => errors.push(error?.message), false);
        store.flush();
        disk.run();
      }
      const next = disk.afterKill();
      const { store: again, read } = openLog(next);
      saveEach(next, again, [100]);
      const ids = openLog(next.afterPowerLoss()).read.messages.map((each) => summarize(each).id);
      found.add(
        `${errors.filter((error) => error !== undefined).length} refused, ${store.savedEnd} saved, ${read.messages.length} read, then ${ids.join(' ')}`,
      );
      expect(store.full?.message).toMatch(/the disk is full.*ENOSPC.*free up disk space$/);
      disk.freeBytes = Number.POSITIVE_INFINITY;
      store.flush(true);
      disk.run();
      expect([store.full, store.savedEnd, openLog(disk.afterPowerLoss()).read.texts]).toEqual([
        undefined,
        7,
        textsOf(range(1, 7)),
      ]);
    }
    expect([...found]).toEqual([
      '2 refused, 5 saved, 5 read, then 1 2 3 4 5 100',
      '1 refused, 6 saved, 6 read, then 1 2 3 4 5 6 100',
    ]);
  });

  test('LogStore does not accumulate segment files when the node restarts repeatedly on a full disk', () => {
    let disk = new TestLogDisk();
    saveEach(disk, openLog(disk).store, [1]);
    for (let start = 0; start < 10; start++) {
      disk.freeBytes = 30;
      saveEach(disk, openLog(disk).store, [2]);
      disk = disk.afterKill();
    }
    expect(disk.files.size).toBeLessThanOrEqual(3);
    expect(openLog(disk).read.texts).toEqual(textsOf([1]));
  });

  test('LogStore rejects all writes after a failed sync, even if the disk recovers', () => {
    const disk = new TestLogDisk();
    const { store } = openLog(disk);
    saveEach(disk, store, [1, 2]);
    disk.failsToSync = true;
    const errors: unknown[] = [];
    const save = (id: number): void => {
      store.append(message(id));
      store.whenSaved((error) => errors.push(error?.code));
      store.flush();
      disk.run();
    };
    save(3);
    disk.failsToSync = false;
    const { syncs } = disk;
    save(4);
    expect(errors).toEqual(['DISK_FAILED', 'DISK_FAILED']);
    expect([disk.syncs, store.savedEnd]).toEqual([syncs, 2]);
    expect(store.failure?.message).toMatch(/EIO.*restart the node/);
  });
});

test('crc32 matches zlib for any length, offset and seed', () => {
  const bytes = seededBytes(100);
  for (let at = 0; at < 9; at++)
    for (let end = at; end < bytes.length; end++)
      for (const seed of [0, 0xdead_beef])
        expect(portableCrc32(bytes.subarray(at, end), seed)).toBe(zlibCrc32(bytes.subarray(at, end), seed));
});

test.each([255, 256, 5_000])('both implementations of crc32 agree on %d bytes', (length) => {
  const bytes = seededBytes(length);
  const expected = zlibCrc32(bytes, 0xdead_beef);
  expect([crc32(bytes, 0xdead_beef), portableCrc32(bytes, 0xdead_beef)]).toEqual([expected, expected]);
});

test.each([0, 0xdead_beef, 2 ** 32 + 5])('a group header verifies with seed %d and reveals its low 32 bits', (seed) => {
  const bytes = seededBytes(GROUP_HEADER_BYTES);
  writeFrame(bytes, 0, bytes.length, RecordKind.group, seed);
  expect([findRecordEnd(bytes, 0, seed), recoverChecksumSeed(bytes, 0)]).toEqual([bytes.length, seed % 2 ** 32]);
});
