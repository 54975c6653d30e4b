import { getHeapStatistics } from 'node:v8';
import { afterEach, expect, test, vi } from 'vitest';
import { heapLimitBytes, YOUNG_GENERATION_BYTES } from '../../src/system/heap-size.js';

afterEach(() => void vi.unstubAllEnvs());

test.each(['--max-old-space-size=64', '--max_old_space_size=64', '--max-old-space-size=32 --max-old-space-size=64'])(
  'heapLimitBytes adds a fixed young generation to %s',
  (options) => {
    vi.stubEnv('NODE_OPTIONS', options);
    expect(heapLimitBytes()).toBe(64 * 2 ** 20 + YOUNG_GENERATION_BYTES);
  },
);

test.each(['', '--max-old-space-size=0'])('heapLimitBytes returns the limit of V8 with the options "%s"', (options) => {
  vi.stubEnv('NODE_OPTIONS', options);
  expect(heapLimitBytes()).toBe(getHeapStatistics().heap_size_limit);
});
