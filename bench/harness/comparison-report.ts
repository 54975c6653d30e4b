// Formats the comparisons with NATS JetStream for README.md and docs/studies/benchmarks.md.

import * as Plot from '@observablehq/plot';
import { composeFigure } from '../../src/testbed/report/charts/figure.js';
import { lineStyle, renderChart } from '../../src/testbed/report/charts/plot.js';
import { color } from '../../src/testbed/report/charts/theme.js';
import { formatNumber } from '../../src/text/format.js';
import { SYSTEM_NAMES, SYSTEMS, type System } from '../measurements/comparison-driver.js';
import { FAILURE_METRICS, SCENARIOS } from '../measurements/failures.js';
import { METRICS, metricsOf, WORKLOADS } from '../measurements/jetstream.js';
import type { Distribution } from './distribution.js';
import type { Results } from './results.js';

export const FAILURE_CHART_TITLE = "Messages delivered when Peerster's relay or JetStream's leader is killed";
/** Time at which the killed server restarts. Equals `faultDuration` in bench/comparison/faults.go. */
const RESTART_SECONDS = 10;
const CHART_END_SECONDS = 13;

/** The rows of the README's table. Each ID lacks the name of the system. */
const README_ROWS = [
  { id: 'failures.relay.pause', label: 'Pause if the relay or leader is killed (ms)' },
  { id: 'failures.other.pause', label: 'Pause if another server is killed (ms)' },
  { id: 'failures.other.catch-up', label: 'Time for a killed server to restart and catch up (ms)' },
  { id: 'jetstream.base.rate', label: 'Messages per second, in memory, batches of 250' },
  { id: 'jetstream.base.first-rate', label: 'Messages per second, in memory, batches of 250, new process' },
  { id: 'jetstream.disk.rate', label: 'Messages per second, on disk, batches of 250' },
  { id: 'jetstream.sequential.rate', label: 'Messages per second, on disk, one call at a time' },
  { id: 'jetstream.disk.latency', label: 'Latency of one message, on disk (ms)' },
];
/** Matches the rows that have no winner, because the two values come with different guarantees. */
const INCOMPARABLE_ROWS = /^failures\.(freeze-local\.|freeze\.(pause|failed))/;
/** Matches the rows in which Peerster cannot win, because it waits for fewer acknowledgments than JetStream. */
const UNREPLICATED_ROWS = /^jetstream\.(?!(disk|sequential)\.)/;

export function formatReadmeTable(results: Results): string {
  const rows = README_ROWS.map(({ id, label }) => [label, ...formatPair(results, id)]);
  return formatMarkdownTable(['100-byte messages: median (range)', 'Peerster', 'JetStream'], rows);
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
export function formatThirdSystemTable(results: Results, system: System, heading: string): string {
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

function formatMetric({ label, unit }: (typeof METRICS)[number]): string {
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
function formatRow(results: Results, id: string): string {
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
    if (SYSTEM_NAMES[index] === 'peerster' && UNREPLICATED_ROWS.test(id)) return formatRange(row);
    const isBetter = isHigherBetter ? row.min > other.max : row.max < other.min;
    // Declare no winner between two single samples, because their difference may be noise.
    return isBetter && (row.min < row.max || other.min < other.max) && !INCOMPARABLE_ROWS.test(id)
      ? `**${formatRange(row)}**`
      : formatRange(row);
  });
}

function findRow(results: Results, id: string): Distribution | undefined {
  return results[id.slice(0, id.indexOf('.'))]?.rows[id];
}

function formatRange({ median, min, max }: Distribution): string {
  const format = (value: number) => formatNumber(Number(value.toPrecision(3)));
  return min === max ? format(median) : `${format(median)} (${format(min)} to ${format(max)})`;
}

function formatMarkdownTable(headings: readonly string[], rows: readonly string[][]): string {
  return [headings, headings.map(() => '---'), ...rows].map((cells) => `| ${cells.join(' | ')} |`).join('\n');
}
