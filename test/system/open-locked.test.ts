import { closeSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, describe, expect, test, vi } from 'vitest';
import { openAndLockFile } from '../../src/system/open-locked.js';
import { makeTestDirectory } from '../support/test-directory.js';

const directory = makeTestDirectory();
afterEach(() => vi.unstubAllEnvs());

describe('openAndLockFile', () => {
  test.for(['', '/nonexistent', undefined])('locks a file exclusively if the PATH is %j', async (path) => {
    vi.stubEnv('PATH', path);
    const file = join(directory.path, 'lock');
    const fd = await openAndLockFile(file);
    expect(fd).toBeTypeOf('number');
    expect(await openAndLockFile(file)).toBeUndefined();
    closeSync(fd as number);
  });
});
