// Formats the comparisons with other systems for README.md and docs/studies/benchmarks.md.

import * as Plot from '@observablehq/plot';
import { formatFigure } from '../../scripts/lib/figure.mjs';
import { composeFigure } from '../../src/testbed/report/charts/figure.js';
import { lineStyle, renderChart } from '../../src/testbed/report/charts/plot.js';
import { color } from '../../src/testbed/report/charts/theme.js';
import { SYSTEM_NAMES, SYSTEMS, type System } from '../measurements/comparison-driver.js';
import { FAILURE_METRICS, failures, SCENARIOS } from '../measurements/failures.js';
import { METRICS, metricsOf, WORKLOADS } from '../measurements/jetstream.js';
import { NEW_CLUSTER_METRICS, NEW_CLUSTER_SYSTEMS, newCluster } from '../measurements/new-cluster.js';
import { WHOLE_TEST_METRICS, WHOLE_TEST_SETUPS, wholeTest } from '../measurements/whole-test.js';
import type { Distribution } from './distribution.js';
import type { Measurement } from './measurement.js';
import type { Results } from './results.js';

export const FAILURE_CHART_TITLE = "Messages delivered when Peerster's relay or JetStream's leader is killed";
/** Time at which the killed server restarts. Equals `faultDuration` in bench/comparison/faults.go. */
const RESTART_SECONDS = 10;
const CHART_END_SECONDS = 13;

/** Matches the rows that have no winner, because the two values come with different guarantees. */
const INCOMPARABLE_ROWS = /^failures\.(freeze-local\.|freeze\.(pause|longest-pause|failed))/;

/** Returns the figures of the README's section "Results". Throws if a figure is missing or comes from too few rounds. */
export function formatReadmeResults(results: Results): string {
  const mediansOf =
    ({ name, repetitions }: Measurement) =>
    (id: string): string => {
      const row = findRow(results, `${name}.${id}`);
      if (row === undefined || (results[name]?.rounds ?? 0) < repetitions)
        throw new Error(
          `README.md needs ${repetitions} recorded rounds of ${id}; run \`make bench ARGS=--only=${name}\``,
        );
      return formatFigure(row.median);
    };
  const failure = mediansOf(failures);
  const test = mediansOf(wholeTest);
  const cluster = mediansOf(newCluster);
  return `- **A crash pauses deliveries only briefly.** In a cluster of five servers, a subscriber receives nothing for ${failure('relay.pause.peerster')} ms after the server that relays its messages is killed, compared with ${failure('leader.pause.jetstream')} ms after JetStream's leader is killed. JetStream must elect a new leader because it puts all messages in one order, which Peerster does not do.
- **Emulated tests are fast.** A Go test that starts five nodes, delivers 100 messages and restarts one node takes ${test('total.warm-emulated')} ms in an emulator that has already run other tests, compared with ${test('total.nats')} ms for the same steps with five core NATS processes. As the first test, which must also start the emulator, it takes ${test('total.first-emulated')} ms.
- **Real processes are slow to test with.** With five Peerster processes instead of the emulator, that test takes ${test('total.peerster')} ms and ${test('memory.peerster')} MB of memory in total, compared with ${test('total.nats')} ms and ${test('memory.nats')} MB for core NATS.
- **Single calls are slow.** If a client publishes one message per call and waits for each response, five newly started nodes deliver ${cluster('rate.peerster')} messages per second, compared with ${cluster('rate.jetstream')} for JetStream.`;
}

export function formatWholeTestTable(results: Results): string {
  const rows = WHOLE_TEST_SETUPS.map(({ name: setup, label }) => [
    label,
    ...WHOLE_TEST_METRICS.map(({ name }) => formatRow(results, `whole-test.${name}.${setup}`)),
    setup === 'nats' ? '1' : formatRow(results, `whole-test.total.${setup}.nats-ratio`),
  ]);
  const headings = ['Lower is better', ...WHOLE_TEST_METRICS.map(formatMetric), 'Whole test ÷ core NATS'];
  return formatMarkdownTable(headings, rows);
}

/** Returns the table of the new cluster, with one row per system. */
export function formatNewClusterTable(results: Results): string {
  const rows = NEW_CLUSTER_SYSTEMS.map((system) => [
    formatHeading(system),
    ...NEW_CLUSTER_METRICS.map(({ name }) => formatRow(results, `new-cluster.${name}.${system}`)),
  ]);
  return formatMarkdownTable(['System', ...NEW_CLUSTER_METRICS.map(formatMetric)], rows);
}

function formatHeading(system: System): string {
  return SYSTEMS[system].label.replace(/^(?:the )?(.)/, (_, initial: string) => initial.toUpperCase());
}

export function formatFailureTable(results: Results): string {
  const rows = SCENARIOS.flatMap((scenario) =>
    FAILURE_METRICS.map(({ name, label, unit }, index) => [
      index === 0 ? scenario.label : '',
      unit === 'calls' ? label : `${label} (${unit})`,
      ...formatPair(results, `failures.${scenario.name}.${name}`),
    ]),
  );
  return formatMarkdownTable(['Fault', 'Metric', 'Peerster', 'JetStream'], rows);
}

/** Returns one table for each metric of the healthy cluster. Omits the workloads that do not measure the metric. */
export function formatWorkloadTables(results: Results): string {
  const tables = METRICS.map((metric) => {
    const rows = WORKLOADS.flatMap(({ name, label }) => {
      const id = `jetstream.${name}.${metric.name}`;
      const ratio = findRow(results, `${id}.ratio`);
      if (ratio === undefined) return [];
      // A server's memory can shrink during a burst, and a ratio is then meaningless.
      return [[label, ...formatPair(results, id), ratio.min > 0 ? formatRange(ratio) : '']];
    });
    return formatMarkdownTable([formatMetric(metric), 'Peerster', 'JetStream', 'Ratio'], rows);
  });
  return tables.join('\n\n');
}

/** Returns the table of the workload that `system` runs beside Peerster and JetStream. */
export function formatThirdSystemTable(results: Results, system: System): string {
  const heading = formatHeading(system);
  const rows = WORKLOADS.filter(({ thirdSystem }) => thirdSystem === system).flatMap((workload) =>
    metricsOf(workload)
      .filter((metric) => metric.name !== 'memory')
      .map((metric) => [
        formatMetric(metric),
        ...[...SYSTEM_NAMES, system, `${system}-ratio`].map((column) =>
          formatRow(results, `jetstream.${workload.name}.${metric.name}.${column}`),
        ),
      ]),
  );
  return formatMarkdownTable(
    ['In memory', 'Peerster', 'JetStream', heading, `Peerster ÷ ${heading.toLowerCase()}`],
    rows,
  );
}

function formatMetric({ label, unit }: { readonly label: string; readonly unit: string }): string {
  return unit === '/s' ? label : `${label} (${unit})`;
}

/** Returns an SVG document with the deliveries of both systems over time. */
export function drawFailureChart({ failures }: Results): string {
  const lines = SYSTEM_NAMES.map((system, index) => {
    const points = (failures?.series?.[system] ?? []).filter(([seconds]) => seconds <= CHART_END_SECONDS);
    const label = Plot.text(points.slice(-1), { text: () => SYSTEMS[system].label, textAnchor: 'start', dx: 6 });
    return [Plot.line(points, lineStyle(index)), label];
  });
  const events = [
    { x: 0, text: 'server killed' },
    { x: RESTART_SECONDS, text: 'server restarted' },
  ];
  const chart = renderChart(FAILURE_CHART_TITLE, {
    height: 260,
    marginRight: 80,
    x: { label: 'seconds since the failure' },
    y: { label: 'messages delivered', ticks: 5, nice: true },
    marks: [
      Plot.ruleX(events, { x: 'x', stroke: color('quiet') }),
      Plot.text(events, { x: 'x', text: 'text', frameAnchor: 'top', textAnchor: 'end', dx: -6, dy: 4 }),
      lines,
    ],
  });
  return composeFigure(FAILURE_CHART_TITLE, [chart]);
}

/** Formats the median and the range of a row. */
export function formatRow(results: Results, id: string): string {
  const row = findRow(results, id);
  return row === undefined ? 'not measured' : formatRange(row);
}

/** Returns the cells of Peerster and JetStream. The better cell is bold if the two ranges do not overlap. */
function formatPair(results: Results, id: string): string[] {
  const isHigherBetter = METRICS.some((metric) => metric.isHigherBetter && id.endsWith(`.${metric.name}`));
  const rows = SYSTEM_NAMES.map((system) => findRow(results, `${id}.${system}`));
  return rows.map((row, index) => {
    const other = rows[1 - index];
    if (row === undefined || other === undefined) return 'not measured';
    const isBetter = isHigherBetter ? row.min > other.max : row.max < other.min;
    // Declare no winner between two single samples, because their difference may be noise.
    return isBetter && (row.min < row.max || other.min < other.max) && !INCOMPARABLE_ROWS.test(id)
      ? `**${formatRange(row)}**`
      : formatRange(row);
  });
}

function findRow(results: Results, id: string): Distribution | undefined {
  return results[measurementOf(id)]?.rows[id];
}

function measurementOf(id: string): string {
  return id.slice(0, id.indexOf('.'));
}

function formatRange({ median, min, max }: Distribution): string {
  const [low, high] = [min, max].map(formatFigure);
  return low === high ? formatFigure(median) : `${formatFigure(median)} (${low} to ${high})`;
}

function formatMarkdownTable(headings: readonly string[], rows: readonly string[][]): string {
  return [headings, headings.map(() => '---'), ...rows].map((cells) => `| ${cells.join(' | ')} |`).join('\n');
}
