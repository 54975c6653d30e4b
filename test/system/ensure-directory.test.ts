import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { dirname, join } from 'node:path';
import { afterEach, expect, test, vi } from 'vitest';
import { ensureDirectory } from '../../src/system/ensure-directory.js';
import { newDirectory } from '../support/test-directory.js';

afterEach(() => {
  vi.restoreAllMocks();
  syncBuiltinESMExports();
});

test('ensureDirectory succeeds when another process creates the parent concurrently', () => {
  const path = join(newDirectory(), 'network', 'n1');
  const { mkdirSync } = fs;
  // Simulate another process that creates `network` right after the first mkdir fails.
  const mkdir = vi.spyOn(fs, 'mkdirSync').mockImplementationOnce((...args) => {
    try {
      return mkdirSync(...args);
    } finally {
      mkdirSync(dirname(path));
    }
  });
  syncBuiltinESMExports();
  ensureDirectory(path);
  expect(mkdir.mock.results[0]?.type).toBe('throw');
  expect(fs.existsSync(path)).toBe(true);
});
