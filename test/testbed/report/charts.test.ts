// Tests the SVG charts, their axes and label placement.

import { describe, expect, test } from 'vitest';
import { barChart, histogramChart } from '../../../src/testbed/report/charts/bars.js';
import { coverageChart, customMetricChart } from '../../../src/testbed/report/charts/coverage.js';
import { composeFigure } from '../../../src/testbed/report/charts/figure.js';
import { LabelPlacer, labelPositionsAround } from '../../../src/testbed/report/charts/labels.js';
import { medianCharts } from '../../../src/testbed/report/charts/medians.js';
import { COLORS } from '../../../src/testbed/report/tokens.js';
import { formatNumber } from '../../../src/text/format.js';
import { assertWellFormed, positionsOf, textsOf } from './read-chart.js';

const AREA = { left: 0, right: 200, top: 0, bottom: 100 };

test('LabelPlacer uses the next free position if the first is occupied', () => {
  const placer = new LabelPlacer(AREA);
  expect(placer.place('n1', 'tick', labelPositionsAround(100, 50))).toContain('y="41"');
  expect(placer.place('n2', 'tick', labelPositionsAround(100, 50))).toContain('y="68"');
});

test('LabelPlacer omits a label that would overlap other labels or extend beyond the chart', () => {
  const placer = new LabelPlacer(AREA);
  const labels = ['n1', 'n2', 'n3', 'n4', 'n5'].map((name) =>
    placer.place(name, 'tick', labelPositionsAround(100, 50)),
  );
  expect(labels.filter((label) => label !== '')).toHaveLength(4);
  expect(placer.place('far away', 'tick', [{ x: 190, y: 90, anchor: 'start' }])).toBe('');
});

describe('coverageChart', () => {
  const curve = { times: [0, 1_000], mean: [0, 1] };

  test('coverageChart marks the lower bound only if it is on the time axis', () => {
    expect(textsOf(coverageChart([curve], 100), 'title')).toEqual(['lower bound 100 ms']);
    expect(textsOf(coverageChart([curve], 1_100), 'title')).toEqual([]);
  });

  test('coverageChart shows delays of hours in hours', () => {
    const chart = coverageChart([{ times: [0, 50 * 3_600_000], mean: [0, 1] }], 10 * 3_600_000);
    expect(textsOf(chart, 'text')).toEqual(
      expect.arrayContaining([expect.stringContaining('h since publication'), '40', 'lower bound 10 h 0 min']),
    );
  });
});

/** Renders one series of medians. Numeric parameter values produce a numeric axis. */
function renderMedians(parameter: readonly (number | string)[], values: readonly number[] = []): string {
  const labels = parameter.map(String);
  const numbers = parameter.every((value) => typeof value === 'number') ? parameter : undefined;
  const points = labels.map((label, index) => {
    const value = values[index] ?? 1;
    return { label, series: 0, value, interval: { low: value, high: value }, tooltip: label };
  });
  return medianCharts({ name: 'nodes', labels, numbers }, 'ms', [{ description: 'time', points }])[0] as string;
}

/**
 * Asserts the positions of the median points along an axis. Positions are given as fractions of the distance from the
 * first point to the last.
 */
function expectSpacing(chart: string, axis: 'x' | 'y', expected: readonly number[]): void {
  const pixels = positionsOf(chart, '.median > *').map((position) => position[axis]);
  const [first, last] = [pixels[0] as number, pixels.at(-1) as number];
  expect(pixels.map((pixel) => (pixel - first) / (last - first))).toEqual(expected.map((at) => expect.closeTo(at, 2)));
}

const tickLabels = (chart: string, axis: 'x' | 'y') => textsOf(chart, `[data-mark="${axis}-axis tick label"] text`);

describe('parameter axis', () => {
  test('the parameter axis is linear if the values are within one order of magnitude', () => {
    const chart = renderMedians([1, 2, 9]);
    expectSpacing(chart, 'x', [0, 0.125, 1]);
    expect(chart).not.toContain('log scale');
  });

  test('the parameter axis is logarithmic for the values 8, 16, 64 and 256, and labels each value', () => {
    const chart = renderMedians([8, 16, 64, 256]);
    expectSpacing(chart, 'x', [0, 0.2, 0.6, 1]);
    expect(tickLabels(chart, 'x')).toEqual(['8', '16', '64', '256']);
    expect(chart).toContain('nodes (log scale)');
  });

  test('the parameter axis is linear for evenly spaced values, even if they span an order of magnitude', () => {
    expectSpacing(renderMedians([1, 50, 100]), 'x', [0, 0.495, 1]);
  });

  test('the parameter axis shows zero even if the other values span several orders of magnitude', () => {
    const chart = renderMedians([0, 0.001, 0.01, 0.1]);
    expectSpacing(chart, 'x', [0, 0.207, 0.574, 1]);
    expect(tickLabels(chart, 'x')).toEqual(['0', '0.001', '0.01', '0.1']);
  });

  test('the parameter axis omits overlapping labels without moving the points', () => {
    const chart = renderMedians([100, 101, 500]);
    expectSpacing(chart, 'x', [0, 0.0025, 1]);
    expect(tickLabels(chart, 'x')).toEqual(['100', '500']);
  });

  test('a chart of medians connects the points in ascending order of a numeric parameter', () => {
    const [, path = ''] = /class="trend".*? d="([^"]*)"/.exec(renderMedians([3, 1, 2])) ?? [];
    const xs = Array.from(path.matchAll(/[ML]([\d.]+)/g), ([, x]) => Number(x));
    expect(xs).toHaveLength(3);
    expect(xs).toEqual(xs.toSorted((a, b) => a - b));
  });

  test('a chart of medians spaces non-numeric values equally, in the given order, and does not connect them', () => {
    const chart = renderMedians(['ring', 'line', 'torus']);
    expectSpacing(chart, 'x', [0, 0.5, 1]);
    expect(tickLabels(chart, 'x')).toEqual(['ring', 'line', 'torus']);
    expect(chart).not.toContain('class="trend"');
  });

  test('the parameter axis rotates crowded non-numeric labels instead of omitting them', () => {
    const names = Array.from({ length: 10 }, (_, degree) => `preferential:${degree}`);
    const chart = renderMedians(names);
    expect(tickLabels(chart, 'x')).toEqual(names);
    expect(chart).toContain('rotate(-35)');
  });
});

describe('value axis', () => {
  test('the value axis is linear and starts at zero if the values are within two orders of magnitude', () => {
    const chart = renderMedians([1, 2, 3], [10, 100, 910]);
    expectSpacing(chart, 'y', [0, 0.1, 1]);
    expect(tickLabels(chart, 'y')[0]).toBe('0');
  });

  test('the value axis is logarithmic if the values span two orders of magnitude', () => {
    const chart = renderMedians([1, 2, 3], [10, 100, 10_000]);
    expectSpacing(chart, 'y', [0, 1 / 3, 1]);
    expect(tickLabels(chart, 'y')).toEqual(['10', '100', '1,000', '10,000']);
    expect(chart).toContain('ms (log scale)');
  });

  test('a chart draws linear growth as a straight line even if the parameter axis is logarithmic', () => {
    expectSpacing(renderMedians([8, 16, 64, 256], [80, 160, 640, 2_560]), 'y', [0, 0.2, 0.6, 1]);
  });

  test('the value axis shows zero even if the other values span several orders of magnitude', () => {
    const chart = renderMedians([1, 2, 3], [0, 1e-5, 0.01]);
    expect(positionsOf(chart, '.median > *')).toHaveLength(3);
    expect(tickLabels(chart, 'y')).toEqual(['0', '1e-5', '0.0001', '0.001', '0.01']);
  });

  test('the value axis is linear if any value is negative', () => {
    expectSpacing(renderMedians([1, 2, 3], [-1_000, 1, 1_000]), 'y', [0, 0.5, 1]);
  });

  test('the value axis limits the number of ticks if the values span 30 orders of magnitude', () => {
    const chart = customMetricChart('variance', { times: [0, 1, 2], mean: [1, 1e-15, 1e-30] });
    expect(tickLabels(chart, 'y')).toEqual(['1e-30', '1e-25', '1e-20', '1e-15', '1e-10', '1e-5', '1']);
  });

  test('a metric that decays until it underflows still has an axis', () => {
    const chart = customMetricChart('error', { times: [0, 1, 2], mean: [1, Number.MIN_VALUE, 0] });
    expect(tickLabels(chart, 'y')).toEqual(['0', '1e-120', '1e-100', '1e-80', '1e-60', '1e-40', '1e-20', '1']);
  });
});

describe('histogramChart', () => {
  test('histogramChart counts each integer and puts ticks only on integers', () => {
    const chart = histogramChart('hops', 'hops', [1, 2, 2]);
    expect(textsOf(chart, 'title')).toEqual(['0: 0', '1: 1', '2: 2']);
    expect([tickLabels(chart, 'x'), tickLabels(chart, 'y')]).toEqual([
      ['0', '1', '2'],
      ['0', '1', '2'],
    ]);
  });

  test('histogramChart groups a wide range of values into at most 40 bins', () => {
    const bins = textsOf(histogramChart('load', 'datagrams', [0, 9, 10, 399]), 'title');
    expect([bins.length, bins[0], bins[1], bins.at(-1)]).toEqual([40, '0 to 9: 2', '10 to 19: 1', '390 to 399: 1']);
  });
});

describe('chart markup', () => {
  const renderAll = (text: string): string[] => [
    customMetricChart(text, { times: [0, 10], mean: [1, 1e-6], low: [0, 0], high: [1, 1] }),
    barChart(text, [{ name: text, value: 1 }]),
    histogramChart(text, text, [1, 2]),
    renderMedians([text, 'other']),
  ];

  test('charts have identical markup for identical data', () => {
    expect(renderAll('name')).toEqual(renderAll('name'));
  });

  test('charts escape markup and remove control characters in text and attributes', () => {
    const charts = renderAll('<b a="1">&lt;\u0001');
    for (const chart of charts) {
      assertWellFormed(chart);
      expect(chart).toContain('&lt;b a="1"&gt;&amp;lt;');
    }
    assertWellFormed(composeFigure('<b> & co', charts));
  });

  test('a chart without data has no invalid coordinates and causes no warnings from Observable Plot', () => {
    const empty = { times: [], mean: [] };
    const charts = [
      coverageChart([empty], 0),
      customMetricChart('x', empty),
      barChart('x', []),
      histogramChart('x', 'x', []),
    ];
    expect(charts.join('')).not.toMatch(/NaN|Infinity|undefined|warning/);
  });

  test('a standalone figure uses literal light and dark colors instead of CSS variables', () => {
    const figure = composeFigure('title', renderAll('name'));
    const [light, dark] = COLORS.accent;
    expect(figure).not.toContain('var(');
    expect(figure).toContain(` stroke="${light}"`);
    expect(figure).toContain(`[stroke="${light}"]{stroke:${dark}}`);
  });
});

test.each([
  [1_234.5, '1,235'],
  [0.012345, '0.0123'],
  [0.00000216, '2.16e-6'],
  [-0.00002, '-2e-5'],
  [0, '0'],
])('formatNumber formats %d as %s', (value, text) => {
  expect(formatNumber(value)).toBe(text);
});
