// Tests the statistics and reports of parameter sweeps, including the stopping rule.

import { describe, expect, test } from 'vitest';
import { Random } from '../../../src/core/protocol/random.js';
import { mediansCsv } from '../../../src/testbed/report/sweep/csv.js';
import {
  estimateMedian,
  isPreciseEnough,
  MIN_RUNS_PER_COMBINATION,
  mediansOf,
  SWEEP_METRICS,
  type SweepCombination,
  type SweepParameter,
  type SweepResults,
  type SweepRun,
} from '../../../src/testbed/report/sweep/metrics.js';
import { layOutCharts, sweepPage } from '../../../src/testbed/report/sweep/page.js';
import { toCsvCells } from '../../../src/testbed/runner/sweep/sweep-directory.js';
import { positionsOf } from './read-chart.js';

/** Returns a run in which every metric has the same value. */
function runOf(value: number, outcome: SweepRun['outcome'] = 'PASS'): SweepRun {
  return {
    seed: 1,
    outcome,
    failures: [],
    metrics: Object.fromEntries(SWEEP_METRICS.map(({ column }) => [column, value])) as SweepRun['metrics'],
  };
}

/**
 * Returns a sweep over all combinations of the parameters. Each combination has `runs` results, which `createRun`
 * generates.
 */
function sweepOf(
  parameters: Readonly<Record<string, readonly string[]>>,
  createRun: (values: readonly string[], run: number) => SweepRun,
  runs = 10,
): SweepResults {
  const named: readonly SweepParameter[] = Object.entries(parameters).map(([name, values]) => ({
    name,
    column: name,
    values,
    cells: toCsvCells(values).cells,
  }));
  const combinations = named.reduce<readonly (readonly string[])[]>(
    (before, { values }) => before.flatMap((each) => values.map((value) => [...each, value])),
    [[]],
  );
  const results: readonly SweepCombination[] = combinations.map((values) => ({
    values,
    runs: Array.from({ length: runs }, (_, run) => createRun(values, run)),
  }));
  return { title: 'a <sweep>', provenance: 'peerster 0.0.0', parameters: named, combinations: results };
}

const upTo = (count: number): readonly number[] => Array.from({ length: count }, (_, at) => at + 1);

/** Returns the probability of exactly `heads` heads in `flips` flips of a fair coin. */
function binomial(flips: number, heads: number): number {
  return upTo(heads).reduce((product, at) => (product * (flips - heads + at)) / at, 0.5 ** flips);
}

describe('estimateMedian', () => {
  test('estimateMedian returns the narrowest interval with at least 95% confidence', () => {
    for (let count = 6; count <= 60; count++) {
      const { interval } = estimateMedian(upTo(count));
      const missed = (beyond: number) => 2 * upTo(beyond).reduce((sum, heads) => sum + binomial(count, heads - 1), 0);
      expect(missed(interval?.low ?? 0)).toBeLessThanOrEqual(0.05);
      expect(missed((interval?.low ?? 0) + 1)).toBeGreaterThan(0.05);
    }
  });

  test('estimateMedian returns no confidence interval for fewer than six values', () => {
    expect(estimateMedian([3, 1, 2, 5, 4])).toEqual({ value: 3, mean: 3, interval: undefined });
  });

  test('estimateMedian treats runs that never reached the target coverage as the slowest runs', () => {
    const { value, interval } = estimateMedian([...upTo(20), ...new Array<number>(10).fill(Number.POSITIVE_INFINITY)]);
    expect([value, interval]).toEqual([15, { low: 10, high: Number.POSITIVE_INFINITY }]);
  });

  test('estimateMedian computes a confidence interval for 100,000 values without underflow', () => {
    const { interval } = estimateMedian(upTo(100_000));
    expect([interval?.low, interval?.high]).toEqual([49_690, 50_311]);
  });
});

/** Generates runs until the stopping rule is satisfied, up to a maximum of 1,000. */
function runUntilPrecise(draw: () => number, fraction: number): readonly SweepRun[] {
  const runs: SweepRun[] = [];
  while (runs.length < 1_000 && !isPreciseEnough(runs, fraction)) runs.push(runOf(draw()));
  return runs;
}

const valuesOf = (runs: readonly SweepRun[]): readonly number[] => runs.map(({ metrics }) => metrics.time_to_100_ms);

test('a sweep stops once the confidence interval reaches the requested precision', () => {
  const random = new Random(1);
  const runs = runUntilPrecise(() => 100 + 100 * random.fraction(), 0.05);
  const { value, interval } = estimateMedian(valuesOf(runs));
  expect(runs.length).toBeLessThan(1_000);
  expect(((interval?.high ?? 0) - (interval?.low ?? 0)) / 2).toBeLessThanOrEqual(0.05 * value);
});

test('a sweep performs the minimum number of runs even if the first results are identical', () => {
  expect(runUntilPrecise(() => 100, 0.05)).toHaveLength(MIN_RUNS_PER_COMBINATION);
});

test('a sweep stops after the minimum number of runs if no run reaches the target coverage', () => {
  expect(runUntilPrecise(() => Number.POSITIVE_INFINITY, 0.05)).toHaveLength(MIN_RUNS_PER_COMBINATION);
});

test('a sweep does not stop while it is uncertain whether the typical run reaches the target coverage', () => {
  const runs = Array.from({ length: 32 }, (_, at) => runOf(at < 15 ? 100 : Number.POSITIVE_INFINITY));
  expect(isPreciseEnough(runs, 0.05)).toBe(false);
});

// Stopping as soon as the confidence interval is narrow makes it contain the true median less than 95% of the time.
// This test checks that the effect is small.
test.each([
  ['uniform', (fraction: number) => 100 + 100 * fraction, 150],
  ['long-tailed', (fraction: number) => 100 - 50 * Math.log(1 - fraction), 100 + 50 * Math.LN2],
])(
  'more than 90 of 100 confidence intervals contain the true median despite early stopping (%s times)',
  { tags: ['slow'] },
  (_, draw, median) => {
    const random = new Random(7);
    const sweeps = Array.from(
      { length: 100 },
      () => estimateMedian(valuesOf(runUntilPrecise(() => draw(random.fraction()), 0.05))).interval,
    );
    const right = sweeps.filter(
      (interval) => interval !== undefined && interval.low <= median && median <= interval.high,
    );
    expect(right.length).toBeGreaterThan(90);
  },
);

const PARAMETERS = { loss: ['0', '5%', '20%'], strategy: ['tree', 'mongering'], topology: ['ring', 'line'] };
const pageOf = (...sweep: Parameters<typeof sweepOf>): string => sweepPage(mediansOf(sweepOf(...sweep)));
const count = (text: string, part: RegExp): number => text.match(part)?.length ?? 0;

test('the sweep page maps three parameters to the x-axis, the chart lines and the chart panels', {
  tags: ['slow'],
}, () => {
  const page = pageOf(PARAMETERS, (_, run) => runOf(100 + run));
  const pictures = SWEEP_METRICS.length * 2;
  expect(count(page, /<figure>/g)).toBe(pictures);
  expect(count(page, /class="trend"/g)).toBe(pictures * 2);
  expect(positionsOf(page, '.whisker line').length).toBe(pictures * 2 * 3);
});

test.each([
  [59_000, 'ms'],
  [180_000, 'min'],
])('the sweep page plots a time of %d ms in %s', (time, unit) => {
  const page = pageOf({ loss: ['0', '5%'] }, ([loss]) => runOf(loss === '0' ? time : Number.POSITIVE_INFINITY));
  const [chart = ''] = /<figure>.*?<\/figure>/s.exec(page) ?? [];
  expect(chart).toContain(`>${unit}</text>`);
  expect(chart.includes(',000</text>')).toBe(unit === 'ms');
});

test('the sweep page loads no external resources and escapes names', () => {
  const page = pageOf({ strategy: ['tree', './<own>.ts'] }, (_, run) => runOf(run));
  expect(
    page
      .replace(/<script>.*<\/script>/s, '')
      .match(/(src|href)=(?!"#)|url\(|@import|<own>|<sweep>|NaN|Infinity|undefined/),
  ).toBeNull();
});

test('the sweep page draws a hollow marker for a parameter combination that never reaches the target coverage', () => {
  const page = pageOf({ loss: ['0', '50%', '90%'] }, ([loss], run) =>
    runOf(loss === '90%' ? Number.POSITIVE_INFINITY : 100 + run),
  );
  expect(count(page, /class="never"/g)).toBe(SWEEP_METRICS.length);
  expect(page).toContain('never');
  expect(page.match(/NaN|Infinity/)).toBeNull();
});

test('the sweep page draws markers at the top of the chart if no run reaches the target coverage', {
  tags: ['slow'],
}, () => {
  const heightsOf = (value: number) =>
    positionsOf(
      pageOf({ loss: ['0', '5%'] }, () => runOf(value)),
      '.median > *, .never > *',
    ).map(({ y }) => y);
  expect(heightsOf(100)).not.toEqual([]);
  expect(new Set(heightsOf(Number.POSITIVE_INFINITY))).toEqual(new Set(heightsOf(100)));
});

test('the sweep page shows the pass rate only if some runs failed', { tags: ['slow'] }, () => {
  const createRun = (outcome: 'PASS' | 'FAIL') =>
    pageOf({ loss: ['0', '5%'] }, (_, run) => runOf(run, run === 0 ? outcome : 'PASS'));
  expect(createRun('PASS')).not.toContain('Pass rate');
  expect(createRun('FAIL')).toContain('Pass rate');
  expect(createRun('FAIL')).toContain('2 runs failed');
});

test('medians.csv has one row per parameter combination, with the median, confidence interval and mean', () => {
  const [heads, first, ...others] = mediansCsv(mediansOf(sweepOf(PARAMETERS, (_, run) => runOf(run), 20)))
    .trim()
    .split('\n')
    .map((line) => line.split(','));
  const row = Object.fromEntries((heads ?? []).map((head, at) => [head, first?.[at]]));
  expect(others).toHaveLength(3 * 2 * 2 - 1);
  expect(row).toMatchObject({
    loss: '0',
    strategy: 'tree',
    topology: 'ring',
    runs: '20',
    passed: '20',
    pass_rate: '1',
  });
  expect([first, ...others].map((cells) => cells?.[0])).toEqual(
    ['0', '0.05', '0.2'].flatMap((loss) => new Array<string>(4).fill(loss)),
  );
  expect(['', '_low', '_high', '_mean'].map((end) => row[`time_to_100_ms${end}`])).toEqual(['9', '5', '14', '9.5']);
});

const parameters = (...all: readonly (readonly string[])[]) =>
  all.map((values, place) => ({ name: `p${place}`, column: `p${place}`, values, cells: toCsvCells(values).cells }));

test('layOutCharts puts the parameter with the most values on the x-axis and draws one line per value of the next parameter', () => {
  expect(layOutCharts(parameters(['a', 'b'], ['1', '2', '3'], ['x', 'y', 'z', 'w']))).toEqual({
    across: 2,
    lines: 1,
    panels: [0],
  });
});

test('layOutCharts prefers a numeric parameter for the x-axis in a tie', () => {
  expect(layOutCharts(parameters(['a', 'b'], ['5 ms', '10 ms']))).toEqual({ across: 1, lines: 0, panels: [] });
});

test('layOutCharts draws separate panels if a parameter has too many values to show as lines in one chart', () => {
  const many = Array.from({ length: 8 }, (_, at) => String(at));
  expect(layOutCharts(parameters(many, many, ['a', 'b']))).toEqual({ across: 0, lines: 2, panels: [1] });
});

test('layOutCharts returns undefined if no parameter varies', () => {
  expect(layOutCharts(parameters(['a']))).toBeUndefined();
});

test.each([
  [['0', '5%', '0.2'], 0.25],
  [['500 ms', '600 ms', '1 s'], 0.2],
  [['10', '100', '10000'], 1 / 3],
])('the sweep page places the parameter values %j on the axis according to their magnitude', (values, fraction) => {
  const page = pageOf({ value: values }, () => runOf(100));
  const [low, middle, high] = positionsOf(page, '.median > *').map(({ x }) => x) as [number, number, number];
  expect((middle - low) / (high - low)).toBeCloseTo(fraction);
});
