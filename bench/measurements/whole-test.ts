// Measures how long a harness waits for a whole test, from the start of five servers until they have stopped.
// bench/comparison/whole_test.go runs the test.

import { distribution } from '../harness/distribution.js';
import { type Measurement, type Metrics, metricRow, type Row, readMetric } from '../harness/measurement.js';
import { buildPrograms, NODE_VERSION, runWholeTests } from './comparison-driver.js';

/** Number of tests that reuse the fixture's process after the first test. */
export const LATER_TESTS = 5;

/** The columns of the table. A job reports the metrics of each of its columns as `COLUMN.METRIC`. */
export const WHOLE_TEST_COLUMNS = [
  { name: 'peerster', job: 'peerster', label: 'Peerster, five processes' },
  { name: 'first-fixture', job: 'fixture', label: 'Peerster fixture, first test' },
  { name: 'later-fixture', job: 'fixture', label: 'Peerster fixture, later tests' },
  { name: 'jetstream', job: 'jetstream', label: 'JetStream' },
  { name: 'nats', job: 'nats', label: 'Core NATS' },
] as const;

export const WHOLE_TEST_METRICS = [
  { name: 'start', label: 'Start five nodes', unit: 'ms' },
  { name: 'messages', label: 'Deliver 100 messages', unit: 'ms' },
  { name: 'restart', label: 'Kill and restart a node', unit: 'ms' },
  { name: 'stop', label: 'Stop', unit: 'ms' },
  { name: 'total', label: 'Whole test', unit: 'ms' },
  { name: 'memory', label: 'Total memory', unit: 'MB' },
] as const;

function mediansOf(column: string, tests: readonly Metrics[]): Metrics {
  return Object.fromEntries(
    WHOLE_TEST_METRICS.map(({ name }) => [
      `${column}.${name}`,
      distribution(tests.map((test) => test[name] as number)).median,
    ]),
  );
}

async function runFixture(): Promise<Metrics> {
  const tests = runWholeTests({ system: 'peerster', fixture: true, 'test.count': 1 + LATER_TESTS });
  return { ...mediansOf('first-fixture', tests.slice(0, 1)), ...mediansOf('later-fixture', tests.slice(1)) };
}

function rowsOf({ name: column, job, label }: (typeof WHOLE_TEST_COLUMNS)[number]): Row[] {
  const rows = WHOLE_TEST_METRICS.map(({ name, label: step, unit }) =>
    metricRow(`whole-test.${name}.${column}`, `${step}: ${label}`, unit, [job, `${column}.${name}`]),
  );
  if (job !== 'peerster' && job !== 'fixture') return rows;
  return rows.concat({
    id: `whole-test.total.${column}.nats-ratio`,
    description: `Whole test: ${label} ÷ core NATS`,
    unit: '×',
    value: (round) => readMetric(round, job, `${column}.total`) / readMetric(round, 'nats', 'nats.total'),
  });
}

export const wholeTest: Measurement = {
  name: 'whole-test',
  description: 'A Go test that starts five nodes, delivers 100 messages, restarts a node and stops, beside NATS',
  repetitions: 7,
  nodeVersion: NODE_VERSION,
  checkPrerequisites: buildPrograms,
  jobs: [
    { name: 'fixture', run: runFixture },
    ...(['peerster', 'nats', 'jetstream'] as const).map((system) => ({
      name: system,
      run: async () => mediansOf(system, runWholeTests({ system })),
    })),
  ],
  rows: WHOLE_TEST_COLUMNS.flatMap(rowsOf),
};
