// Tests the recording and sampling of custom metrics.

import { expect, test } from 'vitest';
import type { Time } from '../../../src/testbed/engines/time.js';
import { CustomMetricCollector } from '../../../src/testbed/recording/custom-metrics.js';

/** Creates a custom metrics collector with a clock that the test controls. */
function createCollector(): { readonly measures: CustomMetricCollector; readonly clock: { now: number } } {
  const [measures, clock] = [new CustomMetricCollector(), { now: 0 }];
  measures.restart(clock as Time);
  return { measures, clock };
}

test('a custom metric keeps its recorded value until the next value is recorded', () => {
  const { measures, clock } = createCollector();
  measures.record('n1', 'size', 4);
  clock.now = 10;
  measures.record('n1', 'size', 6);
  measures.record('n2', 'size', 8);
  clock.now = 12;
  const { values, curve } = measures.report()['size'] ?? { values: [], curve: [] };
  expect(values).toEqual([6, 8]);
  expect(curve.map(({ mean }) => mean)).toEqual([...new Array<number>(10).fill(4), 7, 7, 7]);
  expect(curve.at(-1)).toMatchObject({ ms: 12, variance: 2 });
});

test('the collector keeps between 41 and 201 metric samples, at intervals that are round numbers', () => {
  const { measures, clock } = createCollector();
  const counts = new Set<number>();
  for (; clock.now < 5_000; clock.now++) {
    measures.record('n1', 'size', clock.now);
    if (clock.now > 200) counts.add(measures.samples(0).length);
  }
  expect([Math.min(...counts), Math.max(...counts)]).toEqual([41, 201]);
  expect(measures.samples().map(({ ms }) => ms)).toEqual(Array.from({ length: 51 }, (_, at) => at * 100));
  expect(measures.samples()[3]?.values.get('n1')).toEqual({ size: 300 });
});

test('restarting the collector after the warm-up discards the samples and keeps the latest metric values', () => {
  const { measures, clock } = createCollector();
  measures.record('n1', 'size', 4);
  clock.now = 1_000;
  measures.restart(clock as Time);
  clock.now = 1_001;
  expect(measures.report()['size']?.curve).toEqual([0, 1].map((ms) => expect.objectContaining({ ms, mean: 4 })));
});

test('a crashed node has no custom metric values until it restarts with its state intact', () => {
  const { measures, clock } = createCollector();
  measures.record('n1', 'size', 4);
  measures.record('n2', 'size', 6);
  clock.now = 5;
  measures.onNodeChange('n1', 'crashed');
  clock.now = 6;
  expect(measures.report()['size']).toMatchObject({
    values: [6],
    curve: expect.arrayContaining([expect.objectContaining({ ms: 6, mean: 6 })]),
  });
  measures.onNodeChange('n1', 'restarted');
  expect(measures.report()['size']?.values).toEqual([6, 4]);
  for (const change of ['crashed', 'restarted-without-state'] as const) measures.onNodeChange('n1', change);
  expect(measures.report()['size']?.values).toEqual([6]);
});

test('the name of a property that every object inherits is not a valid metric name', () => {
  expect(() => createCollector().measures.record('n1', 'valueOf', 1)).toThrow('invalid name');
});

test('recording more than 32 distinct metric names throws an error', () => {
  const { measures } = createCollector();
  for (let at = 0; at < 32; at++) measures.record('n1', `x${at}`, 0);
  measures.record('n2', 'x31', 1);
  expect(() => measures.record('n1', 'x32', 0)).toThrow(
    'cannot record metric "x32": invalid name or more than 32 metrics',
  );
});
