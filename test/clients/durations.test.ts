import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { fromDuration, toDuration } from '../../clients/typescript/src/durations.js';

describe('toDuration', () => {
  test.each([
    ['splits milliseconds into seconds and nanoseconds', 1_500.25, 1n, 500_250_000],
    ['carries nanoseconds that round up to a full second', 1_999.999_999_9, 2n, 0],
    ['clamps infinity to the longest valid Duration', Number.POSITIVE_INFINITY, 315_576_000_000n, 0],
  ])('%s', (_, ms, seconds, nanos) => {
    expect(toDuration(ms)).toEqual({ seconds, nanos });
  });
});

describe('fromDuration', () => {
  test('fromDuration converts whole milliseconds back without rounding errors', async () => {
    await fc.assert(fc.property(fc.integer({ min: 0, max: 2 ** 45 }), (ms) => fromDuration(toDuration(ms)) === ms));
  });

  test('fromDuration returns 0 for an unset Duration', () => {
    expect(fromDuration(undefined)).toBe(0);
  });
});
