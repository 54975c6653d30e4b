// The types that define a benchmark. A measurement consists of jobs and rows. Each round runs every job once, and each
// row derives one value from the metrics of a round.

/** The numeric results of one run of a job, by name. */
export type Metrics = Readonly<Record<string, number>>;

/** One workload of a measurement. The jobs of a round run sequentially. */
export interface Job {
  readonly name: string;
  /**
   * Set if the job's results remain valid when a UDP receive buffer overflows, because the job sends no datagrams or
   * because recovery from the loss is part of what it measures.
   */
  readonly toleratesDrops?: true;
  run(): Promise<Metrics>;
}

/** The metrics of one round, by job name. */
export type Round = Readonly<Record<string, Metrics>>;

/** A row of the report, which derives one value or several samples from each round. */
export interface Row {
  /** Identifies the row in the stored results and selects its threshold in thresholds.ts. */
  readonly id: string;
  readonly description: string;
  /** The unit to print after the value, or `×` for a ratio. */
  readonly unit: string;
  value(round: Round): number | readonly number[];
}

/** The points of one line in a chart. */
export type Series = readonly (readonly [x: number, y: number])[];

/** A group of jobs that are compared with each other and therefore run in the same rounds. */
export interface Measurement {
  readonly name: string;
  readonly description: string;
  readonly repetitions: number;
  /** Set if the measurement is slow and runs only when `--only` names it. */
  readonly isOptIn?: true;
  /** Returns the reason why the selected jobs cannot run on this machine, or undefined if they can run. */
  readonly checkPrerequisites?: (jobs: readonly Job[]) => string | undefined;
  readonly jobs: readonly Job[];
  readonly rows: readonly Row[];
  /** Returns the lines of the measurement's chart, by name. They are saved with the results. */
  readonly series?: (rounds: readonly Round[]) => Readonly<Record<string, Series>>;
}

/** Returns a job's metric from a round. Throws if the metric is missing, so that a typo does not become NaN. */
export function readMetric(round: Round, job: string, name: string): number {
  const value = round[job]?.[name];
  if (value === undefined) throw new Error(`job "${job}" did not report the metric "${name}"`);
  return value;
}

/** Returns a row that shows one metric of a job unchanged. */
export function metricRow(
  id: string,
  description: string,
  unit: string,
  [job, name]: readonly [job: string, name: string],
): Row {
  return { id, description, unit, value: (round) => readMetric(round, job, name) };
}

/** Returns a row that divides a job's metric by the same metric of a baseline job. */
export function ratioRow(
  id: string,
  description: string,
  name: string,
  [job, baseline]: readonly [job: string, baseline: string],
): Row {
  return {
    id,
    description,
    unit: '×',
    value: (round) => readMetric(round, job, name) / readMetric(round, baseline, name),
  };
}
