// Tests LogStore and log compaction on the real file system.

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
  store.setMetadata('name', 'Ann');
  for (const id of ids) store.append(message(id));
  await saved(store);
  await close(store);
}

describe('LogStore on a real directory', () => {
  test('LogStore restores its messages and continues numbering them after the log is reopened', async () => {
    await writeLog(range(1, 100));
    await writeLog(range(101, 200));
    const { store, read } = openLog(openLogDirectory(directory));
    expect(read.texts).toEqual(textsOf(range(1, 200)));
    expect([store.end, store.savedEnd, store.dataLossReason]).toEqual([200, 200, undefined]);
    await close(store);
  });

  test('LogStore keeps appending to the first segment file after the node is killed repeatedly', async () => {
    for (const id of [1, 2, 3]) {
      const { store, read } = openLog(openLogDirectory(directory));
      expect(read.texts).toEqual(textsOf(range(1, id - 1)));
      store.append(message(id));
      await saved(store);
      await new Promise<void>((resolve) => store.indexWriter.close(resolve));
    }
    expect(readdirSync(logDirectory(directory)).filter((name) => name.includes('.segment'))).toEqual([
      '00000001.segment',
    ]);
  });

  test('the log directory reports the duration of each sync', async () => {
    const durations: number[] = [];
    const disk = openLogDirectory(directory);
    disk.onSync = (ms) => durations.push(ms);
    const { store } = openLog(disk);
    store.append(message(1));
    await saved(store);
    expect(durations).toEqual([expect.any(Number)]);
    await close(store);
  });

  test('LogStore detects that its directory is a copy even if the original was deleted', async () => {
    await writeLog([1]);
    const backup = `${logDirectory(directory)}.backup`;
    cpSync(logDirectory(directory), backup, { recursive: true, preserveTimestamps: true });
    rmSync(logDirectory(directory), { recursive: true });
    cpSync(backup, logDirectory(directory), { recursive: true, preserveTimestamps: true });
    expect(openLog(openLogDirectory(directory)).store.dataLossReason).toMatch(/copy/);
  });
});

describe('compactLog', () => {
  const options = { retention: {}, now: Date.now, random: () => 5 };

  test('compactLog preserves positions, messages and metadata without reporting data loss', async () => {
    await writeLog(range(1, 50));
    const { store: writer } = openLog(openLogDirectory(directory));
    for (let i = 0; i < 1_000; i++) writer.setMetadata('peer/a', String(i));
    for (const id of range(51, 60)) writer.append(message(id, ''));
    await close(writer);
    const before = sizeOf();
    await compactLog(directory, options);
    expect(sizeOf()).toBeLessThan(before / 3);
    const { store, read } = openLog(openLogDirectory(directory));
    expect(read.texts.filter((text) => text !== '')).toEqual(textsOf(range(1, 50)));
    expect([store.end, store.nextIds.get('Ann'), store.metadata.get('peer/a'), store.metadata.get('name')]).toEqual([
      50,
      61,
      '999',
      'Ann',
    ]);
    expect(store.dataLossReason).toBeUndefined();
    await close(store);
  });

  test('compactLog does not bring back an origin that the log has forgotten', async () => {
    await writeLog([1]);
    const { store: writer } = openLog(openLogDirectory(directory));
    writer.forgetOrigin('Ann');
    await close(writer);
    await compactLog(directory, { ...options, retention: { age: 60_000 } });
    const { store } = openLog(openLogDirectory(directory));
    expect([store.nextIds.size, store.firstIds.size]).toEqual([0, 0]);
    await close(store);
  });

  test('compactLog keeps the route rumors before intact and damaged messages', async () => {
    const { store: writer } = openLog(openLogDirectory(directory));
    for (const id of [3, 6, 9]) writer.append({ ...message(id), routeCount: 2 });
    await close(writer);
    const path = `${logDirectory(directory)}/00000001.segment`;
    fs.writeFileSync(path, fs.readFileSync(path, 'latin1').replace('text 6', 'text ?'), 'latin1');
    await compactLog(directory, options);
    const { store, read } = openLog(openLogDirectory(directory));
    expect(read.texts).not.toContain('text 6');
    expect([2, 5, 8].map((id) => store.catalog.newest?.index?.findRunStart('Ann', id))).toEqual([1, 4, 7]);
    await close(store);
  });

  test('compactLog removes messages that exceed the age limit', async () => {
    await writeLog(range(1, 20));
    await compactLog(directory, { ...options, retention: { age: 60_000 } });
    const { store, read } = openLog(openLogDirectory(directory));
    expect([read.texts, read.start, store.end, store.nextIds.get('Ann')]).toEqual([[], 20, 20, 21]);
    await close(store);
  });

  test('compactLog removes the oldest messages that are beyond the size limit', { tags: ['slow'] }, async () => {
    const { store } = openLog(openLogDirectory(directory));
    for (const id of range(1, 2_000)) store.append(message(id, 'x'.repeat(1_000)));
    await close(store);
    await compactLog(directory, { ...options, retention: { bytes: 1_000_000 } });
    expect(sizeOf()).toBeLessThanOrEqual(1_000_000 + 130_000);
    expect(sizeOf()).toBeGreaterThanOrEqual(1_000_000);
  });

  test('compactLog deletes the partial new log when compaction fails', async () => {
    await writeLog(range(1, 20));
    const random = () => {
      throw new Error('no room');
    };
    await expect(compactLog(directory, { ...options, random })).rejects.toThrow('no room');
    expect(readdirSync(directory).filter((name) => name.startsWith('log.n'))).toEqual([]);
  });

  test('compactLog deletes the old log only after the rename of the new log is synced', async () => {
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

  test('openLogDirectory completes a compaction that was interrupted between renames, and discards a compaction interrupted earlier', async () => {
    await writeLog(range(1, 5));
    cpSync(logDirectory(directory), logDirectory(directory, 'written'), { recursive: true });
    renameSync(logDirectory(directory), logDirectory(directory, 'old'));
    expect(openLog(openLogDirectory(directory)).read.texts).toEqual(textsOf(range(1, 5)));
    cpSync(logDirectory(directory), logDirectory(directory, 'written'), { recursive: true });
    openLogDirectory(directory);
    expect(readdirSync(directory)).toEqual(['FORMAT_VERSION', 'log']);
  });

  function sizeOf(): number {
    const disk = new DirectoryDisk(logDirectory(directory));
    return disk.list().reduce((sum, name) => sum + disk.open(name).size, 0);
  }
});
