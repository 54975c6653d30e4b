// The numbers by which the runs of a sweep are compared: medians with an interval of 95 %, as exact as the runs allow.
import type { Outcome } from '../../checker/result.js';
import { mean, percentile } from '../../recording/statistics.js';
import { formatValue } from '../format.js';
import { type PassRate, passRateOf, type SummaryNumber } from '../results.js';

/** A number by which the runs of a sweep are compared: a column of its tables, and a picture. The less the better. */
interface SweepMeasure {
  /** Of a time it ends in `_ms`. */
  readonly column: string;
  /** For people, without the unit. */
  readonly title: string;
  readonly number: SummaryNumber;
}

/** In the order of the columns. */
export const SWEEP_MEASURES = [
  { column: 'time_to_50_ms', title: 'time to 50% coverage', number: 'timeTo50' },
  { column: 'time_to_95_ms', title: 'time to 95% coverage', number: 'timeTo95' },
  { column: 'time_to_100_ms', title: 'time to 100% coverage', number: 'timeTo100' },
  { column: 'mean_delay_ms', title: 'mean delivery latency', number: 'meanDelay' },
  {
    column: 'last_delivery_ms',
    title: 'time to the last delivery (even if coverage is incomplete)',
    number: 'lastDelivery',
  },
  { column: 'residue', title: 'residue (fraction of deliveries missing at the end)', number: 'residue' },
  { column: 'rumors_per_delivery', title: 'rumors sent per delivery', number: 'rumorsPerDelivery' },
  { column: 'packets_per_delivery', title: 'packets sent per delivery', number: 'packetsPerDelivery' },
  {
    column: 'bytes_with_headers_per_delivery',
    title: 'bytes sent per delivery, with headers',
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
  { column: 'max_packets_per_node', title: 'packets sent by the busiest node', number: 'maxPacketsPerNode' },
] as const satisfies readonly SweepMeasure[];

type MeasureColumn = (typeof SWEEP_MEASURES)[number]['column'];

type ByColumn<Value> = Readonly<Record<MeasureColumn, Value> & Record<string, Value>>;
type MeasureNames = Omit<SweepMeasure, 'number'>;

/** What the dissemination strategy has recorded in any run, by the columns that only such runs have. */
export function recordedMeasures(combinations: readonly SweepCombination[]): readonly MeasureNames[] {
  const columns = new Set(combinations.flatMap(({ runs }) => runs.flatMap(({ metrics }) => Object.keys(metrics))));
  for (const { column } of SWEEP_MEASURES) columns.delete(column);
  return [...columns].map((column) => ({ column, title: column.replace(/_(mean|variance)$/, ': $1 across nodes') }));
}

/** A measure as people see it: in a picture, and in a column of a table. */
export interface ShownMeasure extends MeasureNames {
  /** Behind a value, with a space before it where it needs one. */
  readonly unit: string;
  readonly estimateOf: (combination: CombinationMedians) => Estimate;
}

const PASS_RATE: ShownMeasure = {
  column: 'pass_rate',
  title: 'pass rate',
  unit: ' %',
  estimateOf: ({ rate }) => estimateShare(rate),
};

/** The share of runs that passed is among them only where one did not, the residue where there is any, and what is of deliveries where there are some. */
export function shownMeasures({ combinations, recorded }: SweepMedians): readonly ShownMeasure[] {
  const hasResidue = combinations.some(({ medians: { residue } }) => residue.value > 0);
  const hasDeliveries =
    recorded.length === 0 || combinations.some(({ medians }) => medians.time_to_50_ms.value < Number.POSITIVE_INFINITY);
  const measures = SWEEP_MEASURES.filter(({ column }) => hasDeliveries && (column !== 'residue' || hasResidue));
  const medians = [...recorded, ...measures].map((measure) => ({
    ...measure,
    unit: measure.column.endsWith('_ms') ? ' ms' : '',
    estimateOf: ({ medians: all }: CombinationMedians) => all[measure.column] as Estimate,
  }));
  return combinations.every(({ rate, runs }) => rate.passed === runs) ? medians : [PASS_RATE, ...medians];
}

/** In percent. */
function estimateShare({ fraction, low, high }: PassRate): Estimate {
  if (fraction === undefined) return { value: Number.NaN, interval: undefined };
  return { value: 100 * fraction, interval: { low: 100 * low, high: 100 * high } };
}

/** As `410 to 430`, without the unit; empty where there are too few runs for an interval. */
export function formatInterval({ interval }: Estimate): string {
  return interval === undefined
    ? ''
    : [...new Set([formatValue(interval.low), formatValue(interval.high)])].join(' to ');
}

/** The measure by which a sweep decides whether it has runs enough. */
const MAIN_MEASURE: MeasureColumn = 'time_to_100_ms';

/** Runs before which no combination ends. */
export const LEAST_RUNS = 32;

/** Times that it is decided while the runs double. Each time is another chance for an interval that is narrow by luck. */
const DECISIONS = 2;

/**
 * Whether a combination has runs enough: the interval of the main measure's median reaches to both sides by no more than a share of the median. `runs`: all
 * of them so far, in the order of their seeds.
 */
export function isPreciseEnough(runs: readonly SweepRun[], share: number): boolean {
  if (runs.length < LEAST_RUNS || runs.length % (2 ** Math.floor(Math.log2(runs.length)) / DECISIONS) !== 0)
    return false;
  const { value, interval } = estimateMedian(runs.map(({ metrics }) => metrics[MAIN_MEASURE]));
  // Also where all of them are Infinity: never is an answer, too.
  return (
    interval !== undefined && (interval.low === interval.high || (interval.high - interval.low) / 2 <= share * value)
  );
}

/** A value that was estimated from runs, with its 95 % confidence interval; undefined: there are too few runs for one. */
export interface Estimate {
  readonly value: number;
  readonly interval: { readonly low: number; readonly high: number } | undefined;
}

/** A median, with the mean of the same runs. */
export interface EstimatedMedian extends Estimate {
  readonly mean: number;
}

/** The probability that the true value lies below an interval, and the same above it. */
const TAIL = 0.025;

/**
 * The median with an interval between two of the values, which holds for every distribution: each value lies below the true median as often as
 * a coin shows heads. Six values are the fewest that have one. Infinity is a value as any other.
 */
export function estimateMedian(values: readonly number[]): EstimatedMedian {
  const ascending = Float64Array.from(values).sort();
  const beyond = countBeyond(ascending.length);
  const interval =
    beyond === 0
      ? undefined
      : { low: ascending[beyond - 1] as number, high: ascending[ascending.length - beyond] as number };
  return { value: percentile(ascending, 0.5), mean: mean(values), interval };
}

/** The largest k for which fewer than k values lie below the true median with a probability of at most `TAIL`. */
function countBeyond(values: number): number {
  let logarithm = -values * Math.LN2; // of a probability that may be too small for a number
  let below = Math.exp(logarithm);
  let count = 0;
  while (below <= TAIL) {
    count++;
    logarithm += Math.log((values - count + 1) / count);
    below += Math.exp(logarithm);
  }
  return count;
}

/** What the runs of one combination have in common. */
export interface CombinationMedians {
  readonly values: SweepCombination['values'];
  readonly runs: number;
  readonly rate: PassRate;
  readonly medians: ByColumn<EstimatedMedian>;
}

/** A sweep with its medians, from which its tables and pictures are made. */
export interface SweepMedians extends Omit<SweepResults, 'combinations'> {
  readonly combinations: readonly CombinationMedians[];
  readonly recorded: readonly MeasureNames[];
}

/** Combinations without a run are left out. */
export function mediansOf({ combinations, ...sweep }: SweepResults): SweepMedians {
  const played = combinations.filter(({ runs }) => runs.length > 0);
  const recorded = recordedMeasures(played);
  return {
    ...sweep,
    combinations: played.map((each) => combinationMedians(each, [...SWEEP_MEASURES, ...recorded])),
    recorded,
  };
}

function combinationMedians({ values, runs }: SweepCombination, columns: readonly MeasureNames[]): CombinationMedians {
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
  /** As the user names it, for example `loss`. */
  readonly name: string;
  /** Of the tables: with the unit at its end where values have one. */
  readonly column: string;
  /** As the user writes them, in that order. */
  readonly values: readonly string[];
  /** The same values as cells of the tables: in the unit of the column, without it. */
  readonly cells: readonly string[];
}

/** A run of a sweep. */
export interface SweepRun {
  readonly seed: number;
  readonly outcome: Outcome;
  /** The broken assertions, and what failed besides: a line each. */
  readonly failures: readonly string[];
  /** Infinity: not reached. */
  readonly metrics: ByColumn<number>;
}

/** One value of each parameter, with the runs that were played with them. */
export interface SweepCombination {
  /** In the order of the parameters, as the user writes them. */
  readonly values: readonly string[];
  /** In the order of their seeds. */
  readonly runs: readonly SweepRun[];
}

/** Everything that a sweep has measured. */
export interface SweepResults {
  /** Of the network. */
  readonly title: string;
  /** Version and command, with which the runs can be repeated. */
  readonly provenance: string;
  readonly parameters: readonly SweepParameter[];
  readonly combinations: readonly SweepCombination[];
}
