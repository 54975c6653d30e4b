// Measures how long a harness waits for a whole test, from the start of five servers until they have stopped.
// bench/comparison/whole_test.go runs the test.

import { distribution } from '../harness/distribution.js';
import { type Measurement, type Metrics, metricRow, type Row, readMetric } from '../harness/measurement.js';
import { buildPrograms, runWholeTests, SYSTEMS, type System } from './comparison-driver.js';

/** Number of tests after which V8 has compiled most of the fixture's server. */
export const WARM_UP_TESTS = 8;
/** Number of tests that are measured after the warm-up. */
export const WARM_TESTS = 5;

/** The setups in the table. A job reports the metrics of each of its setups as `SETUP.METRIC`. */
export const WHOLE_TEST_SETUPS = [
  { name: 'peerster', job: 'peerster', label: 'Peerster, five processes' },
  { name: 'floor', job: 'floor', label: 'Node.js floor, five processes' },
  { name: 'jetstream', job: 'jetstream', label: 'JetStream, five processes' },
  { name: 'nats', job: 'nats', label: 'Core NATS, five processes' },
  { name: 'first-emulated', job: 'emulated', label: '`emulated` fixture, first test' },
  { name: 'warm-emulated', job: 'emulated', label: '`emulated` fixture, warm' },
  { name: 'first-local', job: 'local', label: '`local` fixture, first test' },
  { name: 'warm-local', job: 'local', label: '`local` fixture, warm' },
] as const;

export const WHOLE_TEST_METRICS = [
  { name: 'start', label: 'Start five nodes', unit: 'ms' },
  { name: 'messages', label: 'Deliver 100 messages', unit: 'ms' },
  { name: 'restart', label: 'Kill and restart a node', unit: 'ms' },
  { name: 'stop', label: 'Stop', unit: 'ms' },
  { name: 'total', label: 'Whole test', unit: 'ms' },
  { name: 'memory', label: 'Total memory', unit: 'MB' },
] as const;

function mediansOf(setup: string, tests: readonly Metrics[]): Metrics {
  return Object.fromEntries(
    WHOLE_TEST_METRICS.map(({ name }) => [
      `${setup}.${name}`,
      distribution(tests.map((test) => test[name] as number)).median,
    ]),
  );
}

async function runFixture(engine: string): Promise<Metrics> {
  const tests = runWholeTests({ system: 'peerster', engine, 'test.count': WARM_UP_TESTS + WARM_TESTS });
  return {
    ...mediansOf(`first-${engine}`, tests.slice(0, 1)),
    ...mediansOf(`warm-${engine}`, tests.slice(WARM_UP_TESTS)),
  };
}

function rowsOf({ name: setup, job, label }: (typeof WHOLE_TEST_SETUPS)[number]): Row[] {
  const rows = WHOLE_TEST_METRICS.map(({ name, label: step, unit }) =>
    metricRow(`whole-test.${name}.${setup}`, `${step}: ${label}`, unit, [job, `${setup}.${name}`]),
  );
  const ratioTo = (baseline: System): Row => ({
    id: `whole-test.total.${setup}.${baseline}-ratio`,
    description: `Whole test: ${label} ÷ ${SYSTEMS[baseline].label}`,
    unit: '×',
    value: (round) => readMetric(round, job, `${setup}.total`) / readMetric(round, baseline, `${baseline}.total`),
  });
  return rows.concat(job === 'nats' ? [] : ratioTo('nats'), job === 'peerster' ? ratioTo('floor') : []);
}

export const wholeTest: Measurement = {
  name: 'whole-test',
  description: 'A Go test that starts five nodes, delivers 100 messages, restarts a node and stops, beside NATS',
  // Identical tests differ by a factor of two. With this many rounds, two recordings of the ratios agree
  // within 15%.
  repetitions: 21,
  checkPrerequisites: buildPrograms,
  jobs: [
    ...['emulated', 'local'].map((engine) => ({ name: engine, run: () => runFixture(engine) })),
    ...(['peerster', 'floor', 'nats', 'jetstream'] as const).map((system) => ({
      name: system,
      run: async () => mediansOf(system, runWholeTests({ system })),
    })),
  ],
  rows: WHOLE_TEST_SETUPS.flatMap(rowsOf),
};
