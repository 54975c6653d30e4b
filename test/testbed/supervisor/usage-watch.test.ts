import fs, { type StatsFs, writeFileSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { watchUsage } from '../../../src/testbed/supervisor/usage-watch.js';
import { newDirectory } from '../../support/test-directory.js';

/** Makes every file system report this usage until the test ends. */
function setUsedMebibytes(blocks: number): void {
  const stats = { bsize: 2 ** 20, blocks, bfree: 0, files: 0, ffree: 0 } as StatsFs;
  const statfs = vi.spyOn(fs, 'statfsSync').mockReturnValue(stats);
  syncBuiltinESMExports();
  onTestFinished(() => {
    statfs.mockRestore();
    syncBuiltinESMExports();
  });
}

describe('watchUsage', () => {
  test('enforces the disk limit after another program has freed space on the file system', () => {
    const directory = newDirectory();
    setUsedMebibytes(5_000);
    const findExcess = watchUsage(process.pid, { argv: [], directory, limits: { disk: 1_000 } });
    setUsedMebibytes(1_000);
    expect(findExcess()).toBeUndefined();
    writeFileSync(join(directory, 'large'), 'x'.repeat(2_000));
    setUsedMebibytes(1_020);
    expect(findExcess()).toBe('exceeded the disk usage limit of 1000 bytes');
  });
});
