import { describe, expect, test } from 'vitest';
import { formatNumber } from '../../../src/core/format.js';
import { coverageChart } from '../../../src/testbed/report/charts/coverage.js';
import { createScale, LabelPlacer, placesAround } from '../../../src/testbed/report/charts/plot.js';

const AREA = { left: 0, right: 200, top: 0, bottom: 100 };

test('a label whose place is taken stands at the next one that is free', () => {
  const placer = new LabelPlacer(AREA);
  expect(placer.place('n1', 'tick', placesAround(100, 50))).toContain('y="41"');
  expect(placer.place('n2', 'tick', placesAround(100, 50))).toContain('y="68"');
});

test('a label that would cover others everywhere, or leave the chart, is left out', () => {
  const placer = new LabelPlacer(AREA);
  const labels = ['n1', 'n2', 'n3', 'n4', 'n5'].map((name) => placer.place(name, 'tick', placesAround(100, 50)));
  expect(labels.filter((label) => label !== '')).toHaveLength(4);
  expect(placer.place('far away', 'tick', [{ x: 190, y: 90, anchor: 'start' }])).toBe('');
});

test('events of one moment have their labels in rows of their own', () => {
  const marks = Array.from({ length: 12 }, (_, node) => ({
    at: 500 + node,
    label: `link east${node} and west${node}`,
  }));
  const chart = coverageChart({ times: [0, 1_000], mean: [0, 1] }, 0, marks);
  const places = [...chart.matchAll(/text-anchor="(\w+)"[^>]* y="([\d.]+)">link/g)].map(
    ([, side, y]) => `${side} ${y}`,
  );
  expect(places).toHaveLength(12);
  expect(new Set(places).size).toBe(12);
});

describe('the scale of a chart', () => {
  test('values lie between its ends in proportion, also where pixels count downwards', () => {
    const scale = createScale(200, 256, 14);
    expect([0, 100, 200].map(scale)).toEqual([256, 135, 14]);
  });

  test('marks stand at round values', () => {
    expect(createScale(1, 0, 100).ticks(5)).toEqual([0, 0.2, 0.4, 0.6, 0.8, 1]);
    expect(createScale(0.3, 0, 100).ticks(3)).toEqual([0, 0.1, 0.2, 0.3]);
    expect(createScale(1_234, 0, 100).ticks(5)).toEqual([0, 200, 400, 600, 800, 1_000, 1_200]);
  });

  test('marks of values below 0 stand at round ones as well', () => {
    expect(createScale(2, 100, 0, -5).ticks(4)).toEqual([-4, -2, 0, 2]);
    expect(createScale(2, 70, 0, -5)(-5)).toBe(70);
  });

  test('a chart of nothing has a scale, too', () => {
    expect(createScale(0, 0, 100).ticks(1)).toEqual([0, 1]);
  });
});

test.each([
  [1_234.5, '1,235'],
  [0.012345, '0.0123'],
  [0.00000216, '2.16e-6'],
  [-0.00002, '-2e-5'],
  [0, '0'],
])('%d is shown as %s', (value, text) => {
  expect(formatNumber(value)).toBe(text);
});
