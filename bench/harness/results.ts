// Summarizes the rounds of a measurement, stores the summaries, and compares them with the regression guards.

import { readFileSync, writeFileSync } from 'node:fs';
import { cpus } from 'node:os';
import { THRESHOLDS, type Threshold } from '../thresholds.js';
import { type Distribution, distribution } from './distribution.js';
import type { Measurement, Row, Series } from './measurement.js';
import type { Rounds } from './rounds.js';

const RESULTS_PATH = 'bench/results.json';

interface RowSummary extends Distribution {
  /** Set if the row depends on a job during which the kernel dropped datagrams on every attempt. */
  readonly isInvalid?: true;
}

interface Summary {
  /** The hardware, the Node.js version and the date. */
  readonly environment: string;
  /** Number of rounds. Absent if the number was not recorded. */
  readonly rounds?: number;
  /** Summaries by row ID. */
  readonly rows: Readonly<Record<string, RowSummary>>;
  readonly series?: Readonly<Record<string, Series>>;
}

/** Summaries by measurement name. They contain no labels or limits, so both can change without measuring again. */
export type Results = Record<string, Summary>;

export interface RowResult extends Omit<Row, 'value'>, Distribution {
  readonly threshold: Threshold | undefined;
  /** Whether the median meets the threshold. The verdict is `informational` if the row has no threshold. */
  readonly verdict: 'ok' | 'missed' | 'invalid' | 'informational';
}

export function loadResults(): Results {
  return JSON.parse(readFileSync(RESULTS_PATH, 'utf8')) as Results;
}

export function saveResults(results: Results): void {
  const round = (_key: string, value: unknown) => (typeof value === 'number' ? Number(value.toPrecision(4)) : value);
  // Put each point of a series on one line, as the formatter does.
  const json = JSON.stringify(results, round, 2).replaceAll(/\[\s+(\S+),\s+(\S+)\s+\]/g, '[$1, $2]');
  writeFileSync(RESULTS_PATH, `${json}\n`);
}

/** Describes the hardware, the Node.js version and the date of a measurement. */
export function describeEnvironment(): string {
  const date = new Date().toISOString().slice(0, 10);
  return `${cpus()[0]?.model.trim()}, ${cpus().length} cores, Node.js ${process.version}, ${date}`;
}

export function summarize(measurement: Measurement, { rounds, invalidJobs }: Rounds): Summary {
  const { rows, series } = measurement;
  const summarizeRow = (row: Row): RowSummary => ({
    ...distribution(rounds.flatMap((round) => row.value(round))),
    ...(jobsReadBy(row).some((job) => invalidJobs.has(job)) && { isInvalid: true }),
  });
  return {
    environment: describeEnvironment(),
    rounds: rounds.length,
    rows: Object.fromEntries(rows.map((row) => [row.id, summarizeRow(row)])),
    ...(series && { series: series(rounds) }),
  };
}

/** Returns the rows of the measurements with their values and verdicts. Omits rows that have not been measured. */
export function rowResultsOf(measurements: readonly Measurement[], results: Results): RowResult[] {
  return measurements.flatMap(({ name, rows }) =>
    rows.flatMap(({ id, description, unit }) => {
      const summary = results[name]?.rows[id];
      if (summary === undefined) return [];
      const threshold = THRESHOLDS[id];
      return { id, description, unit, ...summary, threshold, verdict: verdictOf(summary, threshold) };
    }),
  );
}

export function hasFailed({ verdict }: RowResult): boolean {
  return verdict === 'missed' || verdict === 'invalid';
}

function verdictOf({ median, isInvalid }: RowSummary, threshold: Threshold | undefined): RowResult['verdict'] {
  if (threshold === undefined) return 'informational';
  if (isInvalid) return 'invalid';
  return ('atLeast' in threshold ? median >= threshold.atLeast : median <= threshold.atMost) ? 'ok' : 'missed';
}

/** Reports whether a result misses its guard or comes close to it, so that one round cannot decide. */
export function isDoubtful({ verdict, median, threshold }: RowResult): boolean {
  const limit = threshold !== undefined && 'atMost' in threshold ? threshold.doubtfulAbove : undefined;
  return verdict === 'missed' || median > (limit ?? Number.POSITIVE_INFINITY);
}

/** Returns the names of the jobs that a row uses. Rows do not declare their jobs, so a proxy records the reads. */
export function jobsReadBy(row: Row): string[] {
  const read: string[] = [];
  const anyMetrics = new Proxy({}, { get: () => 1 });
  row.value(new Proxy({}, { get: (_, job: string) => (read.push(job), anyMetrics) }));
  return read;
}
