// Crash recovery tests for the on-disk log, using truncation, bit flips, zeroed sectors and torn writes on an in-memory
// disk.

import { describe, expect, test } from 'vitest';
import { rumor } from '../../../../src/core/protocol/packet.js';
import { Random } from '../../../../src/core/protocol/random.js';
import { summarize } from '../../../../src/core/rumors/log-entry.js';
import { segmentName } from '../../../../src/node/storage/log/segment.js';
import { replayHint, seeds } from '../../../support/seeds.js';
import { message, openLog, type RecordingReader, range, saveEach, storedText, textsOf } from './test-log.js';
import { TestLogDisk } from './test-log-disk.js';

/**
 * Returns the log of a killed node with messages 1 to 9. The last three messages form one group, which starts at offset
 * `lastGroup`. The node was killed before it indexed that group.
 */
function killedLog(): { disk: TestLogDisk; lastGroup: number } {
  const disk = new TestLogDisk();
  const { store } = openLog(disk);
  saveEach(disk, store, range(1, 6));
  const lastGroup = disk.newest.bytes.length;
  for (const id of [7, 8, 9]) store.append(message(id));
  store.flush();
  disk.run();
  disk.indexes.files.get(1)?.pop();
  return { disk, lastGroup };
}

/** Returns the log from `killedLog` with one more message in a second segment. */
function logWithNewSegment(): TestLogDisk {
  const { disk } = killedLog();
  const { store } = openLog(disk, { retention: { age: 8_000 }, now: () => 3_000 });
  saveEach(disk, store, [10]);
  expect(disk.files.size).toBe(2);
  return disk;
}

/** Asserts that the log accepts new messages, and that they follow `texts` after a power failure. */
function expectAppendable(disk: TestLogDisk, texts: readonly string[]): void {
  const { store } = openLog(disk);
  saveEach(disk, store, [100, 101]);
  expect(openLog(disk.afterPowerLoss()).read.texts).toEqual([...texts, ...textsOf([100, 101])]);
}

describe('log recovery with a damaged tail', () => {
  test('log recovery restores every complete message without reporting data loss if the last write is truncated at any byte', {
    tags: ['slow'],
  }, () => {
    const { disk: intact, lastGroup } = killedLog();
    const found = new Set<string>();
    for (let end = lastGroup; end <= intact.newest.bytes.length; end++) {
      const disk = intact.afterKill();
      disk.newest.bytes = disk.newest.synced = disk.newest.bytes.slice(0, end);
      const { store, read } = openLog(disk);
      saveEach(disk, store, [100]);
      found.add(
        `${idsOf(read)}, then ${idsOf(openLog(disk.afterPowerLoss()).read)}, data loss: ${store.dataLossReason}`,
      );
    }
    const before = '1 2 3 4 5 6';
    expect([...found]).toEqual(
      ['', ' 7', ' 7 8', ' 7 8 9'].map((more) => `${before}${more}, then ${before}${more} 100, data loss: undefined`),
    );
  });

  test('log recovery treats zeroed sectors as damage if the index lists their messages, and otherwise as possible data loss', () => {
    const disk = new TestLogDisk();
    const { store } = openLog(disk);
    saveEach(disk, store, [1, 2]);
    const end = disk.newest.bytes.length;
    for (const id of range(3, 60)) store.append(message(id));
    store.flush();
    disk.run();
    disk.newest.bytes.fill(0, Math.ceil(end / 512) * 512);
    expect(tryToOpen(disk.afterKill())).toMatch(/^1 2 .* not 59 not 60$/);
    disk.indexes.files.clear();
    disk.bootId = 'boot-2';
    const { store: again, read } = openLog(disk);
    expect(read.texts).toEqual(textsOf(range(1, read.texts.length)));
    expect(again.dataLossReason).toMatch(/^the end of the log was damaged/);
    expectAppendable(disk, read.texts);
  });

  test('log recovery reports possible data loss and returns no corrupt message if any bit of the last write is flipped after a reboot', {
    tags: ['slow'],
  }, () => {
    const { disk: intact, lastGroup } = killedLog();
    intact.bootId = 'boot-2';
    const found = new Set<string>();
    for (let at = lastGroup; at < intact.newest.bytes.length; at++)
      for (let bit = 1; bit < 256; bit *= 2) {
        const { store, read } = openLog(flipBit(intact, at, bit));
        found.add(`${idsOf(read)}, data loss: ${store.dataLossReason?.replace(/\d+/, 'N')}`);
      }
    const dataLossReason = 'data loss: the end of the log was damaged and N bytes were lost';
    expect([...found]).toEqual([
      `1 2 3 4 5 6, ${dataLossReason}`,
      `1 2 3 4 5 6 7, ${dataLossReason}`,
      `1 2 3 4 5 6 7 8, ${dataLossReason}`,
    ]);
  });

  test('log recovery ignores an uncommitted segment file that follows a segment with a damaged tail', () => {
    const { disk, lastGroup } = killedLog();
    disk.bootId = 'boot-2';
    disk.newest.bytes[lastGroup + 30] = 0;
    const { dataLossReason } = openLog(disk.afterKill()).store;
    expect(dataLossReason).toContain(`${disk.newest.bytes.length - lastGroup - 12} bytes were lost`);
    disk.create(segmentName(2));
    expect(openLog(disk.afterKill()).store.dataLossReason).toBe(dataLossReason);
  });

  test("log recovery scans past a damaged record quickly even if later messages resemble the log's own headers", {
    tags: ['slow'],
  }, () => {
    const disk = new TestLogDisk();
    const { store } = openLog(disk, { sync: 'interval' });
    saveEach(disk, store, [1]);
    const end = disk.newest.bytes.length;
    for (let id = 2; id <= 300; id++) {
      store.append(message(id, '\u0001\u0001\u0003\u0005'.repeat(1_500)));
      store.flush();
      disk.run();
    }
    disk.bootId = 'boot-2';
    const { store: again, read } = openLog(flipBit(disk, end + 40, 1));
    expect(read.texts).toEqual(textsOf([1]));
    expect(again.dataLossReason).toMatch(/^the end of the log was damaged/);
  });

  test('the log keeps reporting possible data loss across crashes until the node saves a new log ID (incarnation)', () => {
    const { disk, lastGroup } = killedLog();
    disk.bootId = 'boot-2';
    const damaged = flipBit(disk, lastGroup + 20, 1);
    const { store } = openLog(damaged);
    store.setMetadata('incarnation', 'new');
    store.flush();
    const found: string[] = [];
    do {
      const { store: next } = openLog(damaged.afterPowerLoss());
      found.push(
        `${next.metadata.get('incarnation') ?? 'old'}, ${next.dataLossReason === undefined ? 'no data loss' : 'data loss'}`,
      );
    } while (damaged.step());
    expect(new Set(found)).toEqual(new Set(['old, data loss', 'new, no data loss']));
    expect(found.at(-1)).toBe('new, no data loss');
  });
});

/**
 * Whether to flip every bit, as `make verify CHECK=crash-recovery` does. By default, one bit of each byte is flipped.
 */
const ALL_BITS = process.env['PEERSTER_SEEDS'] !== undefined;

describe('log recovery with a flipped bit or a zeroed sector at any offset', () => {
  /** Yields copies of a log, each with one flipped bit or one zeroed sector. */
  function* damaged(intact: TestLogDisk): Generator<TestLogDisk> {
    for (let at = 0; at < intact.newest.bytes.length; at++)
      for (const bit of ALL_BITS ? [0, 1, 2, 3, 4, 5, 6, 7] : [at % 8]) yield flipBit(intact, at, 1 << bit);
    for (let at = 0; at < intact.newest.bytes.length; at += 512) {
      const disk = intact.afterKill();
      disk.newest.bytes = disk.newest.bytes.slice().fill(0, at, at + 512);
      yield disk;
    }
  }

  test.each([
    ['was closed', true, 'boot-1'],
    ['was closed before a reboot', true, 'boot-2'],
    ['was left by a killed process', false, 'boot-1'],
    ['was left by a machine crash', false, 'boot-2'],
  ])(
    'log recovery keeps the position and the ID of every message in a damaged log that %s',
    { tags: ['slow'] },
    (_, isClosed, bootId) => {
      const intact = new TestLogDisk();
      const { store } = openLog(intact);
      saveEach(intact, store, range(1, 30));
      if (isClosed) store.close(() => {});
      intact.run();
      intact.bootId = bootId;
      const all = range(1, 30).join(' ');
      const silent = [...damaged(intact)].flatMap((disk, at) => {
        const found = tryToOpen(disk);
        return found.replaceAll('not ', '') === all ? [] : [`${at}: ${found}`];
      });
      expect(silent).toEqual([]);
    },
  );
});

describe('log recovery with a damaged header in the newest segment', () => {
  test.each([16, 512, 4_096])(
    'log recovery reads the intact messages without an index if %i bytes are zeroed',
    (bytes) => {
      const disk = new TestLogDisk();
      const { store } = openLog(disk);
      saveEach(disk, store, range(1, 100));
      disk.newest.bytes = disk.newest.bytes.slice().fill(0, 0, bytes);
      disk.indexes.files.clear();
      const isIntact = (id: number) => (store.catalog.newest?.index?.offsetAt(id - 1) as number) >= bytes;
      expect(tryToOpen(disk)).toBe(
        range(1, 100)
          .map((id) => (isIntact(id) ? id : `not ${id}`))
          .join(' '),
      );
    },
  );

  test('the log continues after a second segment with a truncated header', () => {
    const disk = logWithNewSegment();
    disk.newest.bytes = disk.newest.synced = disk.newest.bytes.slice(0, 40);
    expectAppendable(disk, [...textsOf(range(1, 9)), '']);
  });
});

describe('log recovery with damage before synced messages', () => {
  test.each([true, false])(
    'a flipped bit at any offset costs at most one message (with index: %s)',
    { tags: ['slow'] },
    (hasIndex) => {
      const { disk: intact, lastGroup } = killedLog();
      if (!hasIndex) intact.indexes.files.clear();
      const found = new Set<string>();
      for (let at = 0; at < lastGroup; at++) {
        const { store, read } = openLog(flipBit(intact, at, 1 << (at % 8)));
        found.add((hasIndex && store.dataLossReason) || idsOf(read));
      }
      const without = (lost: number) =>
        range(1, 9)
          .map((id) => (id === lost ? `not ${id}` : id))
          .join(' ');
      expect(found).toEqual(new Set(range(0, 6).map(without)));
    },
  );

  test("log recovery does not mistake a payload for log records unless the payload uses the segment's checksum salt", () => {
    const other = new TestLogDisk();
    saveEach(other, openLog(other, { random: () => 99 }).store, range(1, 40));
    const fake = other.newest.bytes;
    const placeOf = (payload: Uint8Array, random: () => number): { disk: TestLogDisk; at: number } => {
      const disk = new TestLogDisk();
      const { store } = openLog(disk, { random });
      saveEach(disk, store, [1]);
      store.append({
        ...message(2),
        kind: 'message',
        message: rumor(
          'Ann',
          2,
          'hi',
          new Uint8Array([0x0a, 3, 65, 110, 110, 0x10, 2, 0x1a, 2, 104, 105, 0x82, 1, 0xe8, 7, ...payload]),
        ),
      });
      store.flush();
      disk.run();
      return { disk, at: Buffer.from(disk.newest.bytes).indexOf(payload) };
    };
    const { at } = placeOf(new Uint8Array(1_000).fill(0xab), () => 1);
    const payload = fake.slice(at, at + 1_000); // Keep each forged record at the offset that it had in its own file.
    const tryWith = (salt: number) => tryToOpen(flipBit(placeOf(payload, () => salt).disk, at - 2, 1));
    expect(tryWith(1)).toBe('1 not 2');
    expect(tryWith(99)).toMatch(/ 10 11 /);
  });
});

function flipBit(disk: TestLogDisk, at: number, bit: number): TestLogDisk {
  const copy = disk.afterKill();
  copy.newest.bytes = copy.newest.bytes.slice();
  copy.newest.bytes[at] = (copy.newest.bytes[at] as number) ^ bit;
  copy.newest.synced = copy.newest.bytes;
  return copy;
}

/** Opens a log and returns its message IDs as a string, or the error if opening fails. */
function tryToOpen(disk: TestLogDisk): string {
  try {
    return idsOf(openLog(disk).read);
  } catch (error) {
    const { code, message: text } = error as { code: string; message: string };
    return `${code}: ${text}`;
  }
}

/** Formats the IDs of the messages that were read. A message with the wrong text appears as `not ID`. */
function idsOf({ messages }: RecordingReader): string {
  return messages
    .map((each) => {
      const { id } = summarize(each);
      return storedText(each) === storedText(message(id)) ? id : `not ${id}`;
    })
    .join(' ');
}

const SEEDS = seeds(25);
const CRASHES = 12;

/**
 * Repeatedly writes to a log and crashes at a random point. Returns a description of the first recovery error, or
 * undefined if there is none.
 */
function findRecoveryError(seed: number): string | undefined {
  const random = new Random(seed);
  const chance = (): number => random.next() / 2 ** 32;
  // If sectors can be lost, recovery cannot rule out data loss, so a false report of data loss is acceptable.
  const losesSectors = seed % 2 === 0;
  const history: string[] = [];
  let [saved, now, disk] = [0, 0, new TestLogDisk()];
  for (let crash = 0; crash < CRASHES; crash++) {
    const { store, read, contents } = openLog(disk, { retention: { age: 40_000 }, now: () => now });
    const start = contents.segments[0]?.position ?? 0;
    const expected = history.slice(start, start + read.texts.length);
    const metadata = store.metadata.get('last');
    if (read.texts.join() !== expected.join()) return `${crash}: ${read.texts.join()} instead of ${expected.join()}`;
    if (store.end < saved) return `${crash}: ${saved} messages were saved, but only ${store.end} were recovered`;
    if (store.end > 0 && metadata !== history[store.end - 1])
      return `${crash}: the last message is ${history[store.end - 1]}, but its metadata is ${metadata}`;
    if (store.dataLossReason !== undefined && !losesSectors) return `${crash}: ${store.dataLossReason}`;
    history.length = store.end;
    for (let steps = random.below(60); steps > 0; steps--) {
      if (chance() < 0.15) now += 6_000;
      if (chance() < 0.5) {
        const text = `${crash}/${steps}`;
        const end = history.push(text);
        store.append(message(end, text), [{ key: 'last', value: text }]);
        store.whenSaved(() => (saved = Math.max(saved, end)));
      }
      if (chance() < 0.5) store.flush();
      if (chance() < 0.7) disk.step();
    }
    disk = chance() < 0.5 ? disk.afterKill() : disk.afterTornWrites(chance, losesSectors);
  }
  return undefined;
}

test(`the log recovers every saved message and no forged message after ${CRASHES} successive crashes with torn writes, for ${SEEDS.length} seeds`, {
  tags: ['slow'],
}, () => {
  const failures: string[] = [];
  for (const seed of SEEDS) {
    const failure = findRecoveryError(seed);
    if (failure !== undefined) failures.push(`start ${failure}; ${replayHint(seed)}`);
  }
  expect(failures.slice(0, 5)).toEqual([]);
});
