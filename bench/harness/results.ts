// Summarizes the rounds of a measurement and compares each median with its threshold.

import { type Threshold, thresholdOf } from '../thresholds.js';
import { type Distribution, distribution } from './distribution.js';
import type { Measurement, Round, Row } from './measurement.js';
import type { Rounds } from './rounds.js';

export interface RowResult extends Distribution {
  readonly id: string;
  readonly about: string;
  readonly unit: string;
  /** The row's value in each round. */
  readonly values: readonly number[];
  readonly threshold: Threshold | undefined;
  /**
   * Whether the median meets the threshold. The verdict is `informational` if the row has no threshold. It is `invalid`
   * if the row depends on a job during which the kernel dropped datagrams on every attempt.
   */
  readonly verdict: 'ok' | 'missed' | 'invalid' | 'informational';
}

export function resultsOf({ rows }: Measurement, { rounds, invalidJobs }: Rounds): RowResult[] {
  return rows.map((row) => {
    const values = rounds.map((round) => row.value(round));
    const threshold = thresholdOf(row.id);
    const summary = distribution(values);
    const isInvalid = jobsReadBy(row, rounds[0] as Round).some((job) => invalidJobs.has(job));
    const verdict = isInvalid
      ? 'invalid'
      : threshold === undefined
        ? 'informational'
        : meetsThreshold(threshold, summary.median)
          ? 'ok'
          : 'missed';
    return { id: row.id, about: row.description, unit: row.unit, values, threshold, ...summary, verdict };
  });
}

export function meetsThreshold(
  { atLeast = Number.NEGATIVE_INFINITY, atMost = Number.POSITIVE_INFINITY }: Threshold,
  value: number,
): boolean {
  return value >= atLeast && value <= atMost;
}

/** Returns the names of the jobs that a row uses. Rows do not declare their jobs, so a proxy records the reads. */
function jobsReadBy(row: Row, round: Round): string[] {
  const read: string[] = [];
  row.value(new Proxy(round, { get: (target, job: string) => (read.push(job), target[job]) }));
  return read;
}
