import fs, { cpSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { compactLog } from '../../../../src/node/storage/log/compact-log.js';
import { DirectoryDisk, logDirectory, openLogDirectory } from '../../../../src/node/storage/log/directory-disk.js';
import type { LogStore } from '../../../../src/node/storage/log/log-store.js';
import { directoryForEachTest } from '../../../support/test-directory.js';
import { message, openLog, range, textsOf } from './test-log.js';

let directory: string;
directoryForEachTest((path) => void (directory = path));

const saved = (store: LogStore) =>
  new Promise<void>((resolve, reject) => {
    store.whenSaved((error) => (error === undefined ? resolve() : reject(error)));
    store.flush();
  });
const close = (store: LogStore) => new Promise<unknown>((resolve) => store.close(resolve));

async function writeLog(ids: readonly number[]): Promise<void> {
  const { store } = openLog(openLogDirectory(directory));
  store.setFact('name', 'Ann');
  for (const id of ids) store.append(message(id));
  await saved(store);
  await close(store);
}

describe('a log in a directory', () => {
  test('is there for the next process, with positions that go on', async () => {
    await writeLog(range(1, 100));
    await writeLog(range(101, 200));
    const { store, read } = openLog(openLogDirectory(directory));
    expect(read.texts).toEqual(textsOf(range(1, 200)));
    expect([store.end, store.savedEnd, store.doubt]).toEqual([200, 200, undefined]);
    await close(store);
  });

  test('goes on after a node that was killed when it had saved its first texts', async () => {
    for (const id of [1, 2, 3]) {
      const { store, read } = openLog(openLogDirectory(directory));
      expect(read.texts).toEqual(textsOf(range(1, id - 1)));
      store.append(message(id));
      await saved(store);
    }
    expect(readdirSync(logDirectory(directory))).toEqual(['00000001.segment']);
  });

  test('reports each sync with its duration', async () => {
    const durations: number[] = [];
    const disk = openLogDirectory(directory);
    disk.onSync = (ms) => durations.push(ms);
    const { store } = openLog(disk);
    store.append(message(1));
    await saved(store);
    expect(durations).toEqual([expect.any(Number)]);
    await close(store);
  });

  test('is known as a copy, also where the original is gone', async () => {
    await writeLog([1]);
    const backup = `${logDirectory(directory)}.backup`;
    cpSync(logDirectory(directory), backup, { recursive: true, preserveTimestamps: true });
    rmSync(logDirectory(directory), { recursive: true });
    cpSync(backup, logDirectory(directory), { recursive: true, preserveTimestamps: true });
    expect(openLog(openLogDirectory(directory)).store.doubt).toMatch(/copy/);
  });
});

describe('a compaction', () => {
  const options = { retention: {}, now: Date.now, random: () => 5 };

  test('keeps positions, messages and facts, and is in no doubt', async () => {
    await writeLog(range(1, 50));
    const { store: writer } = openLog(openLogDirectory(directory));
    for (let i = 0; i < 1_000; i++) writer.setFact('peer/a', String(i));
    for (const id of range(51, 60)) writer.append(message(id, ''));
    await close(writer);
    const before = sizeOf();
    await compactLog(directory, options);
    expect(sizeOf()).toBeLessThan(before / 3);
    const { store, read } = openLog(openLogDirectory(directory));
    expect(read.texts.filter((text) => text !== '')).toEqual(textsOf(range(1, 50)));
    expect([store.end, store.nextIds.get('Ann'), store.facts.get('peer/a'), store.facts.get('name')]).toEqual([
      50,
      61,
      '999',
      'Ann',
    ]);
    expect(store.doubt).toBeUndefined();
    await close(store);
  });

  test('removes messages that are too old', async () => {
    await writeLog(range(1, 20));
    await compactLog(directory, { ...options, retention: { age: 60_000 } });
    const { store, read } = openLog(openLogDirectory(directory));
    expect([read.texts, read.start, store.end, store.nextIds.get('Ann')]).toEqual([[], 20, 20, 21]);
    await close(store);
  });

  test('removes the oldest messages until the log is no larger than it may be', async () => {
    const { store } = openLog(openLogDirectory(directory));
    for (const id of range(1, 2_000)) store.append(message(id, 'x'.repeat(1_000)));
    await close(store);
    await compactLog(directory, { ...options, retention: { bytes: 1_000_000 } });
    expect(sizeOf()).toBeLessThanOrEqual(1_000_000);
    expect(sizeOf()).toBeGreaterThan(700_000);
  });

  test('that fails leaves nothing of the new log, which may have filled the disk', async () => {
    await writeLog(range(1, 20));
    const random = () => {
      throw new Error('no room');
    };
    await expect(compactLog(directory, { ...options, random })).rejects.toThrow('no room');
    expect(readdirSync(directory).filter((name) => name.startsWith('log.n'))).toEqual([]);
  });

  test('removes the old log only when the new one has its name for good: a power cut may else leave neither', async () => {
    await writeLog([1]);
    const calls: string[] = [];
    for (const name of ['fsyncSync', 'renameSync', 'rmSync'] as const) {
      const original = fs[name] as (...args: unknown[]) => void;
      vi.spyOn(fs, name).mockImplementation((...args: unknown[]) => {
        calls.push(name);
        original(...args);
      });
    }
    syncBuiltinESMExports();
    onTestFinished(() => {
      vi.restoreAllMocks();
      syncBuiltinESMExports();
    });
    await compactLog(directory, options);
    expect(calls.slice(-5)).toEqual(['fsyncSync', 'renameSync', 'renameSync', 'fsyncSync', 'rmSync']);
  });

  test('that was interrupted between its last steps is finished, and one before them is forgotten', async () => {
    await writeLog(range(1, 5));
    cpSync(logDirectory(directory), logDirectory(directory, 'written'), { recursive: true });
    renameSync(logDirectory(directory), logDirectory(directory, 'old'));
    expect(openLog(openLogDirectory(directory)).read.texts).toEqual(textsOf(range(1, 5)));
    cpSync(logDirectory(directory), logDirectory(directory, 'written'), { recursive: true });
    openLogDirectory(directory);
    expect(readdirSync(directory)).toEqual(['log']);
  });

  function sizeOf(): number {
    const disk = new DirectoryDisk(logDirectory(directory), { isReadOnly: true });
    return disk.list().reduce((sum, name) => sum + disk.open(name).size, 0);
  }
});
