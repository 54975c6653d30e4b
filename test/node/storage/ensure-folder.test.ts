import type * as FileSystem from 'node:fs';
import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { ensureFolder } from '../../../src/node/storage/ensure-folder.js';
import { newFolder } from '../../support/test-folder.js';

const other = vi.hoisted(() => ({ isQuicker: false }));
vi.mock('node:fs', async (load) => {
  const fs = await load<typeof FileSystem>();
  const make = (path: string, options: object): unknown => {
    try {
      return fs.mkdirSync(path, options);
    } catch (error) {
      if (other.isQuicker) fs.mkdirSync(dirname(path), { recursive: true });
      throw error;
    }
  };
  return { ...fs, mkdirSync: make };
});

test('several processes may make folders in the same new one', () => {
  const path = join(newFolder(), 'network', 'n1');
  other.isQuicker = true; // it makes `network` right after this process has missed it
  ensureFolder(path);
  other.isQuicker = false;
  expect(existsSync(path)).toBe(true);
});
