// Tests LogStore and the replacement of a log by a backup on the real file system.

import fs, { cpSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { restoreBackup, writeBackup } from '../../../../src/node/storage/log/backup.js';
import { logDirectory, openLogDirectory } from '../../../../src/node/storage/log/directory-disk.js';
import type { LogStore } from '../../../../src/node/storage/log/log-store.js';
import { directoryForEachTest, newDirectory } from '../../../support/test-directory.js';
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

test('the progress marker stays a single file as it advances, and returns after it was deleted', async () => {
  const disk = openLogDirectory(directory);
  const markers = `${directory}/log.progress`;
  const record = async (end: number): Promise<string[]> => {
    await new Promise<void>((resolve) => disk.recordProgress({ end, nextOwnId: 1 }, resolve));
    return readdirSync(markers);
  };
  expect([await record(1), await record(2), await record(2)]).toEqual([['1.1'], ['2.1'], ['2.1']]);
  rmSync(markers, { recursive: true });
  expect([await record(3), await record(4)]).toEqual([['3.1'], ['4.1']]);
});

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

describe('replacing the log', () => {
  /** Returns a backup with the first of the log's two messages. */
  async function writeOlderBackup(): Promise<string> {
    const backup = newDirectory();
    await writeLog([1]);
    await writeBackup(directory, backup);
    await writeLog([2]);
    return backup;
  }

  function intercept(name: 'fsyncSync' | 'renameSync' | 'rmSync' | 'writeFileSync', onCall: () => void): void {
    const original = fs[name] as (...args: unknown[]) => void;
    const spy = vi.spyOn(fs, name).mockImplementation((...args: unknown[]) => {
      onCall();
      original(...args);
    });
    syncBuiltinESMExports();
    onTestFinished(() => {
      spy.mockRestore();
      syncBuiltinESMExports();
    });
  }

  test('restoreBackup keeps the old log and deletes the partial new log if a write fails', async () => {
    const backup = await writeOlderBackup();
    let writes = 0;
    intercept('writeFileSync', () => {
      if (++writes === 2) throw Object.assign(new Error('no room'), { code: 'ENOSPC' });
    });
    await expect(restoreBackup(backup, directory, true, -1)).rejects.toThrow('no room; free up disk space');
    expect(readdirSync(directory)).not.toContain('log.new');
    expect(openLog(openLogDirectory(directory)).read.texts).toEqual(textsOf([1, 2]));
  });

  test('restoreBackup deletes the old log only after the rename of the new log is synced', async () => {
    const backup = await writeOlderBackup();
    const calls: string[] = [];
    for (const name of ['fsyncSync', 'renameSync', 'rmSync'] as const) intercept(name, () => calls.push(name));
    await restoreBackup(backup, directory, true, -1);
    expect(calls.slice(-5)).toEqual(['fsyncSync', 'renameSync', 'renameSync', 'fsyncSync', 'rmSync']);
    expect(openLog(openLogDirectory(directory)).read.texts).toEqual(textsOf([1]));
  });

  test('openLogDirectory completes a restore that was interrupted between renames, and discards a restore interrupted earlier', async () => {
    await writeLog(range(1, 5));
    cpSync(logDirectory(directory), logDirectory(directory, 'written'), { recursive: true });
    renameSync(logDirectory(directory), logDirectory(directory, 'old'));
    expect(openLog(openLogDirectory(directory)).read.texts).toEqual(textsOf(range(1, 5)));
    cpSync(logDirectory(directory), logDirectory(directory, 'written'), { recursive: true });
    openLogDirectory(directory);
    expect(readdirSync(directory)).toEqual(['FORMAT_VERSION', 'log']);
  });
});
