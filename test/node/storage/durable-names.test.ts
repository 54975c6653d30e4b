// Tests that new files and directories survive a power failure. A name is durable only if the directory that contains
// it was synced after the name was created.

import fs, { closeSync, fstatSync, readdirSync, statSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { dirname, join } from 'node:path';
import { afterEach, describe, expect, test, vi } from 'vitest';
import { ensureCertificates } from '../../../src/api/tls/certificate-authority.js';
import { CertificateDirectory } from '../../../src/api/tls/certificate-directory.js';
import { main } from '../../../src/cli/main.js';
import { openDataDirectory } from '../../../src/node/storage/blobs/volume.js';
import { writeBackup } from '../../../src/node/storage/log/backup.js';
import { openLogDirectory } from '../../../src/node/storage/log/directory-disk.js';
import { createFile } from '../../../src/system/partial-files.js';
import { FakeIo } from '../../cli/fake-io.js';
import { newDirectory } from '../../support/test-directory.js';
import { message, openLog } from './log/test-log.js';

afterEach(() => {
  vi.restoreAllMocks();
  syncBuiltinESMExports();
});

function replaceSync(sync: (fd: number) => void): void {
  vi.spyOn(fs, 'fsyncSync').mockImplementation(sync);
  syncBuiltinESMExports();
}

/** Calls `create` with a path whose parents are missing, and returns the new names that are not durable. */
async function listUnsynced(create: (path: string) => unknown): Promise<string[]> {
  const root = newDirectory();
  const list = (): string[] => readdirSync(root, { recursive: true, encoding: 'utf8' });
  const inodeOf = (name: string): number => statSync(join(root, name)).ino;
  const durable = new Set<number>();
  replaceSync((fd) => {
    for (const name of list()) if (inodeOf(dirname(name)) === fstatSync(fd).ino) durable.add(inodeOf(name));
  });
  await create(join(root, 'a/b/c'));
  expect(list()).toContain('a/b/c');
  return list().filter((name) => !durable.has(inodeOf(name)));
}

async function makeDataDirectory(): Promise<string> {
  const directory = newDirectory();
  const { store } = openLog(openLogDirectory(directory));
  store.append(message(1));
  await new Promise((resolve) => store.close(resolve));
  createFile(join(directory, 'tls/ca.pem'), 'certificate');
  return directory;
}

describe('durable names', () => {
  test('a backup syncs its files and all directories that it creates', async () => {
    const directory = await makeDataDirectory();
    expect(await listUnsynced((path) => writeBackup(directory, path))).toEqual([]);
  });

  test('a restore syncs its files and all directories that it creates', { tags: ['slow'] }, async () => {
    const backup = join(newDirectory(), 'backup');
    await writeBackup(await makeDataDirectory(), backup);
    const restore = async (path: string) => expect(await main(['log', 'restore', backup, path], new FakeIo())).toBe(0);
    expect(await listUnsynced(restore)).toEqual([]);
  });

  test('a node syncs a new data directory and its parents', async () => {
    const open = async (path: string) => {
      const { fd, journal } = await openDataDirectory(path);
      openLogDirectory(path);
      journal?.close();
      closeSync(fd);
    };
    expect(await listUnsynced(open)).toEqual([]);
  });

  test('a server syncs its new certificates and their directories', { tags: ['slow'] }, async () => {
    expect(await listUnsynced((path) => ensureCertificates(new CertificateDirectory(path)))).toEqual([]);
  });

  test('createFile syncs the file and its new parents', async () => {
    expect(await listUnsynced((path) => createFile(path, 'key'))).toEqual([]);
  });

  test('a log and a backup are refused on a file system that cannot sync directories', async () => {
    const directory = await makeDataDirectory();
    replaceSync((fd) => {
      if (fstatSync(fd).isDirectory()) throw Object.assign(new Error('EINVAL'), { code: 'EINVAL' });
    });
    expect(() => openLogDirectory(newDirectory())).toThrow('EINVAL');
    await expect(writeBackup(directory, join(newDirectory(), 'backup'))).rejects.toThrow('EINVAL');
  });

  test('createFile reports a failed sync, unless the file system cannot sync directories', () => {
    const createWith = (code: string): boolean => {
      replaceSync((fd) => {
        if (fstatSync(fd).isDirectory()) throw Object.assign(new Error(code), { code });
      });
      return createFile(join(newDirectory(), 'a/key'), 'key');
    };
    expect(createWith('EINVAL')).toBe(true);
    expect(() => createWith('EIO')).toThrow('EIO');
  });
});
