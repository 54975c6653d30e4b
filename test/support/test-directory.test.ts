import { existsSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { makeTestDirectory } from './test-directory.js';

describe('makeTestDirectory', () => {
  const existsDuringTeardown: boolean[] = [];
  const recordExistence = (): void => void existsDuringTeardown.push(existsSync(path));
  let path = '';

  describe('in a suite with teardown hooks', () => {
    afterAll(recordExistence);
    beforeAll(() => recordExistence);
    path = makeTestDirectory().path;

    test('creates a directory for the suite', () => expect(existsSync(path)).toBe(true));
  });

  test('removes the directory only after the teardown hooks of its suite', () => {
    expect(existsDuringTeardown).toEqual([true, true]);
    expect(existsSync(path)).toBe(false);
  });
});
