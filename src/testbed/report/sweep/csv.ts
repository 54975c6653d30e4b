// The CSV files of a sweep: runs.csv and medians.csv.
import { formatCsv, formatCsvNumber } from '../exports.js';
import {
  type CombinationMedians,
  customMetricColumns,
  type EstimatedMedian,
  SWEEP_METRICS,
  type SweepCombination,
  type SweepMedians,
  type SweepParameter,
  type SweepResults,
  type SweepRun,
} from './metrics.js';

/** Formats runs.csv, which has one row per run, ordered by combination and then by seed. */
export function runsCsv({ parameters, combinations }: SweepResults): string {
  const columns = [...SWEEP_METRICS, ...customMetricColumns(combinations)].map(({ column }) => column);
  const headers = [...parameters.map(({ column }) => column), 'seed', 'outcome', 'failures', ...columns];
  const rows = combinations.flatMap((combination) => {
    const cells = parameterCells(parameters, combination);
    return combination.runs.map((run) => [...cells, ...runCells(run, columns)]);
  });
  return formatCsv([headers, ...rows]);
}

/**
 * Formats medians.csv, which has one row per combination. Each metric has a column for its median, `_low` and `_high`
 * columns for the confidence interval, and a `_mean` column.
 */
export function mediansCsv({ parameters, combinations, recorded }: SweepMedians): string {
  const columns = [...SWEEP_METRICS, ...recorded].map(({ column }) => column);
  const headers = [
    ...parameters.map(({ column }) => column),
    'runs',
    'passed',
    ...['pass_rate', 'pass_rate_low', 'pass_rate_high'],
    ...columns.flatMap((column) => [column, `${column}_low`, `${column}_high`, `${column}_mean`]),
  ];
  return formatCsv([
    headers,
    ...combinations.map((each) => [...parameterCells(parameters, each), ...medianCells(each, columns)]),
  ]);
}

function parameterCells(
  parameters: readonly SweepParameter[],
  { values }: Pick<SweepCombination, 'values'>,
): readonly string[] {
  return parameters.map(({ values: all, cells }, index) => cells[all.indexOf(values[index] as string)] as string);
}

function runCells({ seed, outcome, failures, metrics }: SweepRun, columns: readonly string[]): readonly string[] {
  return [
    String(seed),
    outcome,
    failures.join('; '),
    ...columns.map((column) => formatCsvNumber(metrics[column] ?? Number.NaN)),
  ];
}

function medianCells({ runs, rate, medians }: CombinationMedians, columns: readonly string[]): readonly string[] {
  const rates =
    rate.fraction === undefined ? [Number.NaN, Number.NaN, Number.NaN] : [rate.fraction, rate.low, rate.high];
  const estimates = columns.flatMap((column) => {
    const { value, mean, interval } = medians[column] as EstimatedMedian;
    return [value, interval?.low ?? Number.NaN, interval?.high ?? Number.NaN, mean];
  });
  return [String(runs), String(rate.passed), ...[...rates, ...estimates].map(formatCsvNumber)];
}
