// The CSV files of a sweep: runs.csv and medians.csv.
import { formatCsv, formatCsvNumber } from '../exports.js';
import {
  type CombinationMedians,
  type EstimatedMedian,
  recordedMeasures,
  SWEEP_MEASURES,
  type SweepCombination,
  type SweepMedians,
  type SweepParameter,
  type SweepResults,
  type SweepRun,
} from './measures.js';

/** Formats runs.csv, which has one row per run, ordered by combination and then by seed. */
export function runsCsv({ parameters, combinations }: SweepResults): string {
  const columns = [...SWEEP_MEASURES, ...recordedMeasures(combinations)].map(({ column }) => column);
  const heads = [...parameters.map(({ column }) => column), 'seed', 'outcome', 'failures', ...columns];
  const rows = combinations.flatMap((combination) => {
    const cells = parameterCells(parameters, combination);
    return combination.runs.map((run) => [...cells, ...runCells(run, columns)]);
  });
  return formatCsv([heads, ...rows]);
}

/**
 * Formats medians.csv, which has one row per combination. Each metric has a column for its median, `_low` and `_high`
 * columns for the confidence interval, and a `_mean` column.
 */
export function mediansCsv({ parameters, combinations, recorded }: SweepMedians): string {
  const columns = [...SWEEP_MEASURES, ...recorded].map(({ column }) => column);
  const heads = [
    ...parameters.map(({ column }) => column),
    'runs',
    'passed',
    ...['pass_rate', 'pass_rate_low', 'pass_rate_high'],
    ...columns.flatMap((column) => [column, `${column}_low`, `${column}_high`, `${column}_mean`]),
  ];
  return formatCsv([
    heads,
    ...combinations.map((each) => [...parameterCells(parameters, each), ...medianCells(each, columns)]),
  ]);
}

function parameterCells(
  parameters: readonly SweepParameter[],
  { values }: Pick<SweepCombination, 'values'>,
): readonly string[] {
  return parameters.map(({ values: all, cells }, place) => cells[all.indexOf(values[place] as string)] as string);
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
  const shares =
    rate.fraction === undefined ? [Number.NaN, Number.NaN, Number.NaN] : [rate.fraction, rate.low, rate.high];
  const estimates = columns.flatMap((column) => {
    const { value, mean, interval } = medians[column] as EstimatedMedian;
    return [value, interval?.low ?? Number.NaN, interval?.high ?? Number.NaN, mean];
  });
  return [String(runs), String(rate.passed), ...[...shares, ...estimates].map(formatCsvNumber)];
}
