import type * as FileSystem from 'node:fs';
import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { ensureDirectory } from '../../../src/node/storage/ensure-directory.js';
import { newDirectory } from '../../support/test-directory.js';

const other = vi.hoisted(() => ({ winsRace: false }));
vi.mock('node:fs', async (load) => {
  const fs = await load<typeof FileSystem>();
  const make = (path: string, options: object): unknown => {
    try {
      return fs.mkdirSync(path, options);
    } catch (error) {
      if (other.winsRace) fs.mkdirSync(dirname(path), { recursive: true });
      throw error;
    }
  };
  return { ...fs, mkdirSync: make };
});

test('ensureDirectory succeeds when another process creates the parent concurrently', () => {
  const path = join(newDirectory(), 'network', 'n1');
  other.winsRace = true; // Simulate another process that creates `network` right after the first mkdir fails.
  ensureDirectory(path);
  other.winsRace = false;
  expect(existsSync(path)).toBe(true);
});
