// Tests the work of the log that does not depend on traffic.

import { cpSync, existsSync, renameSync, rmSync, truncateSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test, vi } from 'vitest';
import { openLogDirectory } from '../../../../src/node/storage/log/directory-disk.js';
import type { LogStore } from '../../../../src/node/storage/log/log-store.js';
import type { DeletionReason, Retention } from '../../../../src/node/storage/log/retention.js';
import { listSegments, segmentName } from '../../../../src/node/storage/log/segment.js';
import { newDirectory } from '../../../support/test-directory.js';
import { message, openLog, range } from './test-log.js';
import { TestLogDisk } from './test-log-disk.js';

const AGE_LIMIT = { age: 80_000 };
const TODAY = 1.8e12;

/** A log that is maintained once per virtual second. */
class MaintainedLog {
  readonly store: LogStore;
  readonly reasons: DeletionReason[] = [];
  private uptime = 0;

  constructor(
    readonly disk: TestLogDisk,
    retention: Retention,
    /** The wall clock. */
    public now = 0,
  ) {
    this.store = openLog(disk, { retention, now: () => this.now, monotonic: () => this.uptime }).store;
    this.store.onDeleting = ({ reason }) => void this.reasons.push(reason);
    this.wait(1);
  }

  /** Appends messages of 8 kB and tries to save them. */
  append(count: number): void {
    const { store } = this;
    for (const id of range(store.end + 1, store.end + count))
      store.append({ ...message(id, 'x'.repeat(8_000)), at: this.now });
    store.flush();
    this.disk.run();
  }

  wait(seconds: number): void {
    for (const end = this.now + seconds * 1_000; this.now < end; this.now += 1_000) {
      this.store.maintain(() => {});
      this.disk.run();
      this.uptime += 1_000;
    }
  }
}

describe('retention', () => {
  test('deletes the last messages of an idle log, and then creates no more segments', () => {
    const log = new MaintainedLog(new TestLogDisk(), AGE_LIMIT);
    log.append(3);
    log.wait(79);
    expect(listSegments(log.disk)).toEqual([1, 2]);
    log.wait(15);
    expect(listSegments(log.disk)).toEqual([2]);
    log.wait(1_000);
    expect(listSegments(log.disk)).toEqual([2]);
  });

  test.each([0, 50_000, 500_000])('completes a burst that exceeds the %i free bytes of the disk', (freeBytes) => {
    const log = new MaintainedLog(new TestLogDisk(), AGE_LIMIT);
    log.append(3);
    log.disk.freeBytes = freeBytes;
    log.append(100);
    log.wait(70);
    expect(log.store.full).toBeDefined();
    log.wait(40);
    expect([log.store.full, log.store.savedEnd]).toEqual([undefined, 103]);
  });

  test.each([AGE_LIMIT, { bytes: 500_000 }])('frees a full disk after a restart with the new limit %o', (retention) => {
    const before = new MaintainedLog(new TestLogDisk(), {});
    before.disk.freeBytes = 1_000_000;
    before.append(130);
    const log = new MaintainedLog(Object.assign(before.disk.afterKill(), { freeBytes: 0 }), retention, 100_000);
    log.append(40);
    log.wait(90);
    expect(listSegments(log.disk)).not.toContain(1);
    expect([log.store.full, log.store.savedEnd]).toEqual([undefined, log.store.end]);
  });
});

describe('a size limit that is added later', () => {
  function restartWithLimit(): MaintainedLog {
    const before = new MaintainedLog(new TestLogDisk(), {});
    before.append(120);
    return new MaintainedLog(before.disk.afterKill(), { bytes: 800_000 });
  }

  test('keeps a large segment until the later segments reach the limit', () => {
    const log = restartWithLimit();
    log.append(95);
    log.wait(2);
    expect(log.reasons).toEqual([]);
    log.append(5);
    expect(log.reasons).toEqual(['size']);
  });

  test('deletes a large segment early if the disk is full', () => {
    const log = restartWithLimit();
    log.disk.freeBytes = 0;
    log.append(5);
    log.wait(3);
    expect([log.reasons, log.store.savedEnd]).toEqual([['full disk'], 125]);
  });
});

describe.each([40, -40])('an age limit with a clock that is %i days off', (days) => {
  const errorMs = days * 86_400_000;

  test.each(['keeps running', 'restarts'])('deletes messages on time if the clock is set and the node %s', (action) => {
    let log = new MaintainedLog(new TestLogDisk(), AGE_LIMIT, TODAY + errorMs);
    log.append(3);
    log.wait(5);
    log.now -= errorMs;
    log.wait(5);
    if (action === 'restarts') log = new MaintainedLog(log.disk.afterKill(), AGE_LIMIT, log.now + 29_000);
    else log.wait(30);
    log.wait(38);
    expect(listSegments(log.disk)).toContain(1);
    log.wait(5);
    expect(listSegments(log.disk)).not.toContain(1);
  });
});

test.each([
  ['the newest segment', 0],
  ['a finished segment whose index is lost', 15],
])('an age limit keeps a damaged message at the end of %s for the full time', (_, seconds) => {
  const first = new MaintainedLog(new TestLogDisk(), AGE_LIMIT, TODAY);
  first.wait(70);
  first.append(1);
  const offset = first.disk.newest.bytes.length - 1_000;
  first.wait(seconds);
  const disk = first.disk.afterKill();
  const file = disk.files.get(segmentName(1)) as typeof disk.newest;
  file.bytes = file.synced = file.bytes.with(offset, 0);
  if (seconds > 0) disk.indexes.files.clear();
  const log = new MaintainedLog(disk, AGE_LIMIT, first.now);
  expect(log.store.damage.map(({ rows }) => [...rows.keys()])).toEqual([[0]]);
  log.wait(78 - seconds);
  expect(log.reasons).toEqual([]);
  log.wait(15);
  expect(log.reasons).toEqual(['age']);
});

test('an age limit deletes messages from the future, even if no process lasts as long as the limit', () => {
  let log = new MaintainedLog(new TestLogDisk(), AGE_LIMIT, 1e12);
  log.append(3);
  const areKept = [0, 30_000, 60_000, 90_000].map((now) => {
    log = new MaintainedLog(log.disk.afterKill(), AGE_LIMIT, now);
    log.wait(2);
    return listSegments(log.disk).includes(1);
  });
  expect(areKept).toEqual([true, true, true, false]);
});

describe.each(['EMFILE', 'ENFILE'])('a log that runs into %s', (code) => {
  const error = Object.assign(new Error(code), { code });

  test('continues its segment if it cannot create the next segment', () => {
    const log = new MaintainedLog(new TestLogDisk(), { bytes: 100_000 });
    vi.spyOn(log.disk, 'create').mockImplementation(() => {
      throw error;
    });
    log.append(5);
    expect([log.store.savedEnd, listSegments(log.disk)]).toEqual([5, [1]]);
  });

  test('retries if it cannot commit a segment', () => {
    const log = new MaintainedLog(new TestLogDisk(), { bytes: 100_000 });
    vi.spyOn(log.disk, 'commit').mockImplementationOnce((_, onDone) => onDone(error));
    log.append(5);
    expect(log.store.full?.message).toMatch(/no file descriptor/);
    log.wait(1);
    expect([log.store.full, log.store.savedEnd]).toEqual([undefined, 5]);
  });
});

const INTERFERENCES: Record<string, (data: string) => void> = {
  'its data directory is deleted': (data) => rmSync(data, { recursive: true }),
  'its data directory is replaced with a copy': (data) => {
    renameSync(data, `${data}.old`);
    cpSync(`${data}.old`, data, { recursive: true });
  },
  'its newest segment is truncated': (data) => truncateSync(join(data, 'log', segmentName(1))),
};

test.each(Object.entries(INTERFERENCES))('a log fails if %s', async (_, interfere) => {
  const data = join(newDirectory(), 'data');
  const { store } = openLog(openLogDirectory(data));
  await new Promise<void>((resolve) => store.maintain(resolve));
  expect(await new Promise((resolve) => store.whenSaved(resolve))).toBeUndefined();
  expect(existsSync(join(data, 'log.reserve'))).toBe(true);
  interfere(data);
  await new Promise<void>((resolve) => store.maintain(resolve));
  expect(store.failure?.message).toMatch(/00000001.segment was (deleted or moved|replaced)/);
  await new Promise((resolve) => store.close(resolve));
});

test('an age limit deletes messages on time after one start with a clock that was never set', () => {
  let log = new MaintainedLog(new TestLogDisk(), AGE_LIMIT, TODAY);
  log.append(3);
  const areKept = [0, TODAY + 30_000, TODAY + 90_000].map((now) => {
    log = new MaintainedLog(log.disk.afterKill(), AGE_LIMIT, now);
    log.wait(2);
    return listSegments(log.disk).includes(1);
  });
  expect(areKept).toEqual([true, true, false]);
});

test.each([
  ['an hour ahead', 0],
  ['an hour ahead and then a year ahead', 365 * 86_400_000],
])('an age limit keeps messages from a clock that was %s after a start with an unset clock', (_, stepMs) => {
  let log = new MaintainedLog(new TestLogDisk(), AGE_LIMIT, TODAY + 3_600_000);
  log.append(3);
  log.wait(1);
  log.now += stepMs;
  log.wait(1);
  log.append(3);
  const areKept = [0, TODAY + 30_000, TODAY + 60_000, TODAY + 120_000].map((now) => {
    log = new MaintainedLog(log.disk.afterKill(), AGE_LIMIT, now);
    log.wait(2);
    return listSegments(log.disk).includes(1);
  });
  expect(areKept).toEqual([true, true, true, false]);
});

test('an age limit keeps recent messages if the clock is set back before each of two restarts', () => {
  const HOUR_MS = 3_600_000;
  let log = new MaintainedLog(new TestLogDisk(), AGE_LIMIT, TODAY);
  log.append(1);
  log.wait(11);
  log.append(1);
  expect(listSegments(log.disk)).toEqual([1, 2]);
  // Without an age limit, the second segment grows after its correction has been stored.
  log = new MaintainedLog(log.disk.afterKill(), {}, TODAY - HOUR_MS);
  log.append(1);
  log = new MaintainedLog(log.disk.afterKill(), AGE_LIMIT, TODAY - 2 * HOUR_MS);
  log.wait(60);
  expect(listSegments(log.disk)).toContain(1);
  log.wait(30);
  expect(listSegments(log.disk)).not.toContain(1);
});
