// Tests how the scaling benchmark derives growth from its measurements.

import { describe, expect, test } from 'vitest';
import { costPerItem, growthOf, MAX_GROWTH, sizesFor } from '../../bench/scaling/growth.js';

const runsOf = (size, cpuOf) => sizesFor(size).map((n) => ({ size: n, cpu: cpuOf(n), memory: 0 }));

describe('growthOf', () => {
  test.each([2, 1_000])('a linear cost grows tenfold from size %i, whatever its fixed cost', (size) => {
    const runs = runsOf(size, (n) => 3 + (2 * n) / size);
    expect(growthOf(runs, 'cpu')).toBeCloseTo(10);
    expect(costPerItem(runs, 'cpu')).toBeCloseTo(2 / size);
  });

  test('a startup cost does not hide a quadratic cost, although the total grows less than tenfold', () => {
    const runs = runsOf(1_000, (n) => 1 + 0.08 * (n / 1_000) ** 2);
    expect(runs[2].cpu / runs[1].cpu).toBeLessThan(10);
    expect(growthOf(runs, 'cpu')).toBeGreaterThan(MAX_GROWTH.linear);
  });

  test('a constant cost passes if noise makes the middle run the cheapest', () => {
    const runs = runsOf(100, (n) => ({ 10: 0.5, 100: 0.45, 1000: 0.65 })[n]);
    expect(growthOf(runs, 'cpu')).toBeLessThan(MAX_GROWTH.constant);
  });
});
