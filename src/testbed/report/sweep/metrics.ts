// The metrics and statistics of a sweep. The runs of each parameter combination are summarized by their median and a
// distribution-free 95% confidence interval. This file also contains the stopping rule for sweeps that run until a
// target precision is reached.
import type { Outcome } from '../../checker/result.js';
import { distribution } from '../../recording/statistics.js';
import { formatValue } from '../format.js';
import { type PassRate, passRateOf, type SummaryMetric } from '../results.js';

/** A metric that a sweep reports as a table column and a chart. */
interface SweepMetric {
  /** CSV column name. The names of durations end in `_ms`. */
  readonly column: string;
  /** Human-readable name, without the unit. */
  readonly title: string;
  readonly number: SummaryMetric;
}

/** The built-in sweep metrics, in column order. */
export const SWEEP_METRICS = [
  { column: 'time_to_50_ms', title: 'time to 50% coverage', number: 'timeTo50' },
  { column: 'time_to_95_ms', title: 'time to 95% coverage', number: 'timeTo95' },
  { column: 'time_to_100_ms', title: 'time to 100% coverage', number: 'timeTo100' },
  { column: 'mean_delay_ms', title: 'mean delay', number: 'meanDelay' },
  { column: 'last_delivery_ms', title: 'last delivery time', number: 'lastDelivery' },
  { column: 'delivery_ratio', title: 'delivery ratio', number: 'deliveryRatio' },
  { column: 'residue', title: 'residue', number: 'residue' },
  { column: 'rumors_per_delivery', title: 'rumors per delivery', number: 'rumorsPerDelivery' },
  { column: 'packets_per_delivery', title: 'packets per delivery', number: 'packetsPerDelivery' },
  {
    column: 'bytes_with_headers_per_delivery',
    title: 'bytes per delivery, with headers',
    number: 'bytesWithHeadersPerDelivery',
  },
  {
    column: 'strategy_packets_per_delivery',
    title: 'strategy packets per delivery',
    number: 'strategyPacketsPerDelivery',
  },
  {
    column: 'strategy_bytes_with_headers_per_delivery',
    title: 'strategy bytes per delivery, with headers',
    number: 'strategyBytesWithHeadersPerDelivery',
  },
  { column: 'max_packets_per_node', title: 'max packets per node', number: 'maxPacketsPerNode' },
] as const satisfies readonly SweepMetric[];

type MetricColumn = (typeof SWEEP_METRICS)[number]['column'];

type ByColumn<Value> = Readonly<Record<MetricColumn, Value> & Record<string, Value>>;
type MetricNames = Omit<SweepMetric, 'number'>;

/** The titles of the columns that only networks with membership have. */
export const MEMBERSHIP_COLUMNS = {
  detection_time_ms: 'detection time',
  detections: 'detections',
  false_failures: 'false failures',
  bytes_per_second_per_node: 'bytes/s per node',
} as const;

/** The metrics that only runs with stable pairs have. */
export const STABLE_METRICS: readonly SweepMetric[] = [
  { column: 'stable_median_ms', title: 'stable median', number: 'stableMedian' },
  { column: 'stable_delivered', title: 'stable delivered', number: 'stableDelivered' },
];

const FRACTION_COLUMNS = ['delivery_ratio', 'residue', 'stable_delivered'];

/** The titles of the built-in columns that only some runs have. */
export const OPTIONAL_COLUMNS: Readonly<Record<string, string>> = {
  ...MEMBERSHIP_COLUMNS,
  ...Object.fromEntries(STABLE_METRICS.map(({ column, title }) => [column, title])),
};

/** Returns the columns that only some runs have: the optional built-in metrics and the strategy's custom metrics. */
export function customMetricColumns(combinations: readonly SweepCombination[]): readonly MetricNames[] {
  const columns = new Set(combinations.flatMap(({ runs }) => runs.flatMap(({ metrics }) => Object.keys(metrics))));
  for (const { column } of SWEEP_METRICS) columns.delete(column);
  return [...columns].map((column) => ({
    column,
    title: OPTIONAL_COLUMNS[column] ?? column.replace(/_(mean|variance)$/, ': $1 across nodes'),
  }));
}

/** A metric that is displayed in a sweep's charts and tables. */
export interface DisplayedMetric extends MetricNames {
  /** Suffix of formatted values, including any leading space. */
  readonly unit: string;
  readonly estimateOf: (combination: CombinationMedians) => Estimate;
}

const PASS_RATE: DisplayedMetric = {
  column: 'pass_rate',
  title: 'pass rate',
  unit: '%',
  estimateOf: ({ rate }) => estimatePassRate(rate),
};

/**
 * Selects the metrics to display. The pass rate is shown only if some run did not pass, and the delivery ratio and the
 * residue only if some median residue is positive. The built-in metrics are hidden if there are custom metrics and no combination reached 50%
 * coverage.
 */
export function selectDisplayedMetrics({ combinations, recorded }: SweepMedians): readonly DisplayedMetric[] {
  const hasResidue = combinations.some(({ medians: { residue } }) => residue.value > 0);
  const hasDeliveries =
    recorded.every(({ column }) => STABLE_METRICS.some((each) => each.column === column)) ||
    combinations.some(({ medians }) => medians.time_to_50_ms.value < Number.POSITIVE_INFINITY);
  const measures = SWEEP_METRICS.filter(
    ({ column }) => hasDeliveries && (hasResidue || !FRACTION_COLUMNS.includes(column)),
  );
  const medians = [...recorded, ...measures].map((measure): DisplayedMetric => {
    if (FRACTION_COLUMNS.includes(measure.column))
      return { ...measure, unit: '%', estimateOf: (each) => toPercent(each.medians[measure.column] as Estimate) };
    const unit = measure.column.endsWith('_ms') ? ' ms' : '';
    return { ...measure, unit, estimateOf: (each) => each.medians[measure.column] as Estimate };
  });
  return combinations.every(({ rate, runs }) => rate.passed === runs) ? medians : [PASS_RATE, ...medians];
}

/** Converts a pass rate to an estimate in percent. */
function estimatePassRate({ fraction, low, high }: PassRate): Estimate {
  if (fraction === undefined) return { value: Number.NaN, interval: undefined };
  return toPercent({ value: fraction, interval: { low, high } });
}

function toPercent({ value, interval }: Estimate): Estimate {
  return { value: 100 * value, interval: interval && { low: 100 * interval.low, high: 100 * interval.high } };
}

/**
 * Formats a confidence interval, for example `410 to 430`. The unit is left out, unless a bound is long enough to be
 * shown in minutes. Empty if there is no interval.
 */
export function formatInterval({ interval }: Estimate, unit: string): string {
  if (interval === undefined) return '';
  const bounds = [...new Set([interval.low, interval.high].map((value) => formatValue(value, unit)))];
  const hasOtherUnit = bounds.some((bound) => /\d/.test(bound) && !bound.endsWith(unit));
  return bounds.map((bound) => (hasOtherUnit ? bound : bound.replace(unit, ''))).join(' to ');
}

/** The metric that decides when to stop. A parameter combination gets more runs until this metric is precise enough. */
const STOPPING_METRIC: MetricColumn = 'time_to_100_ms';

/** Minimum number of runs for each parameter combination, even if the result is precise enough sooner. */
export const MIN_RUNS_PER_COMBINATION = 32;

/**
 * Number of times that precision is checked while the run count doubles. The number is small because every check risks
 * stopping at a confidence interval that is narrow only by chance.
 */
const CHECKS_PER_DOUBLING = 2;

/**
 * Reports whether a combination has enough runs: the half-width of the confidence interval of the stopping metric is at
 * most `fraction` times its median.
 *
 * @param runs All finished runs of the combination, in seed order.
 */
export function isPreciseEnough(runs: readonly SweepRun[], fraction: number): boolean {
  if (
    runs.length < MIN_RUNS_PER_COMBINATION ||
    runs.length % (2 ** Math.floor(Math.log2(runs.length)) / CHECKS_PER_DOUBLING) !== 0
  )
    return false;
  const { value, interval } = estimateMedian(runs.map(({ metrics }) => metrics[STOPPING_METRIC]));
  // Equal bounds are always precise enough. This includes two infinite bounds, which mean that typical runs never reach
  // full coverage. An interval with only one infinite bound is never precise enough.
  if (interval === undefined) return false;
  const halfWidth = (interval.high - interval.low) / 2;
  return interval.low === interval.high || (Number.isFinite(halfWidth) && halfWidth <= fraction * value);
}

/** An estimate with its 95% confidence interval. The interval is undefined if there are too few runs. */
export interface Estimate {
  readonly value: number;
  readonly interval: { readonly low: number; readonly high: number } | undefined;
}

/** An estimated median, together with the mean of the same runs. */
export interface EstimatedMedian extends Estimate {
  readonly mean: number;
}

/**
 * Maximum probability that the true value lies below a confidence interval. The same limit applies above the interval.
 */
const TAIL_PROBABILITY = 0.025;

/**
 * Estimates the median, with a 95% confidence interval based on order statistics. The interval is valid for any
 * distribution because the number of values below the true median is binomial with p = 0.5. An interval requires at
 * least six values. Values may be Infinity. Unknown values (NaN) are ignored.
 */
export function estimateMedian(values: readonly number[]): EstimatedMedian {
  const ascending = Float64Array.from(values.filter((value) => !Number.isNaN(value))).sort();
  const { median = Number.NaN, mean = Number.NaN } = distribution(ascending) ?? {};
  const beyond = lowerBoundRank(ascending.length);
  const interval =
    beyond === 0
      ? undefined
      : { low: ascending[beyond - 1] as number, high: ascending[ascending.length - beyond] as number };
  return { value: median, mean, interval };
}

/** Returns the largest k such that P(fewer than k values are below the true median) is at most `TAIL_PROBABILITY`. */
function lowerBoundRank(values: number): number {
  let logarithm = -values * Math.LN2; // Work with the logarithm because the binomial probability can underflow.
  let below = Math.exp(logarithm);
  let count = 0;
  while (below <= TAIL_PROBABILITY) {
    count++;
    logarithm += Math.log((values - count + 1) / count);
    below += Math.exp(logarithm);
  }
  return count;
}

/** Summary statistics of the runs of one parameter combination. */
export interface CombinationMedians {
  readonly values: SweepCombination['values'];
  readonly runs: number;
  readonly rate: PassRate;
  readonly medians: ByColumn<EstimatedMedian>;
}

/** The summarized results of a sweep, from which its tables and charts are generated. */
export interface SweepMedians extends Omit<SweepResults, 'combinations'> {
  readonly combinations: readonly CombinationMedians[];
  readonly recorded: readonly MetricNames[];
}

/** Computes the medians of each combination. Combinations without finished runs are omitted. */
export function mediansOf({ combinations, ...sweep }: SweepResults): SweepMedians {
  const withRuns = combinations.filter(({ runs }) => runs.length > 0);
  const recorded = customMetricColumns(withRuns);
  return {
    ...sweep,
    combinations: withRuns.map((each) => combinationMedians(each, [...SWEEP_METRICS, ...recorded])),
    recorded,
  };
}

function combinationMedians({ values, runs }: SweepCombination, columns: readonly MetricNames[]): CombinationMedians {
  const medians = columns.map(({ column }) => [
    column,
    estimateMedian(runs.flatMap(({ metrics }) => metrics[column] ?? [])),
  ]);
  return {
    values,
    runs: runs.length,
    rate: passRateOf(runs.map(({ outcome }) => outcome)),
    medians: Object.fromEntries(medians) as CombinationMedians['medians'],
  };
}

/** A parameter that a sweep varies. */
export interface SweepParameter {
  /** Name as the user wrote it, for example `loss`. */
  readonly name: string;
  /** CSV column name, with a unit suffix if the values have a unit. */
  readonly column: string;
  /** The values as the user wrote them, in the original order. */
  readonly values: readonly string[];
  /** The values as CSV cells, converted to the unit of the column. */
  readonly cells: readonly string[];
}

/** The result of one run of a sweep. */
export interface SweepRun {
  readonly seed: number;
  readonly outcome: Outcome;
  /** Descriptions of the failed assertions and of any other failures. */
  readonly failures: readonly string[];
  /** Metric values by column name. Infinity means that the run never reached the target. */
  readonly metrics: ByColumn<number>;
}

/** A combination of parameter values, with one value per parameter, and the runs that used it. */
export interface SweepCombination {
  /** Parameter values as the user wrote them, in parameter order. */
  readonly values: readonly string[];
  /** Finished runs, in seed order. */
  readonly runs: readonly SweepRun[];
}

/** The results of all finished runs of a sweep. */
export interface SweepResults {
  /** Name of the network. */
  readonly title: string;
  /** Whether anti-entropy ran, for example `anti-entropy off`. */
  readonly antiEntropy?: string | undefined;
  /** Version and command line with which the sweep can be reproduced. */
  readonly provenance: string;
  readonly notes?: readonly string[];
  readonly parameters: readonly SweepParameter[];
  readonly combinations: readonly SweepCombination[];
}
