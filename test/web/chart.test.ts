import { describe, expect, test } from 'vitest';
import { createScale, stepPath } from '../../src/web/ui/chart.js';

describe('createScale', () => {
  test('createScale maps values proportionally to a descending pixel range', () => {
    expect([0, 100, 200].map(createScale(200, 256, 14))).toEqual([256, 135, 14]);
  });

  test('a scale puts ticks at round values', () => {
    expect(createScale(1, 0, 100).ticks(5)).toEqual([0, 0.2, 0.4, 0.6, 0.8, 1]);
    expect(createScale(0.3, 0, 100).ticks(3)).toEqual([0, 0.1, 0.2, 0.3]);
    expect(createScale(1_234, 0, 100).ticks(5)).toEqual([0, 200, 400, 600, 800, 1_000, 1_200]);
  });

  test('createScale treats a maximum of 0 as 1', () => {
    expect(createScale(0, 0, 100).ticks(1)).toEqual([0, 1]);
  });
});

test('stepPath draws a horizontal line from each data point to the time of the next one', () => {
  expect(stepPath(createScale(10, 0, 100), createScale(1, 50, 0), [0, 4, 10], [0, 0.5, 1])).toBe('M0,50H40V25H100V0');
});
