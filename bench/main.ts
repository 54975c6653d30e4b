// Entry point of `make bench` and `make bench-check`. run.mjs bundles and starts this file.
//
// Both commands run the selected measurements and print each result beside its guard. `make bench` also saves the
// results and regenerates the benchmark page and the README's table. `make bench-check` writes nothing and fails if a
// guard is missed. `make bench` also writes nothing if --only names single jobs, if --reps lowers the number of rounds,
// or if BENCH_BASELINE is set.

import { parseArgs } from 'node:util';
import type { Measurement } from './harness/measurement.js';
import { writePages } from './harness/report.js';
import {
  hasFailed,
  jobsReadBy,
  loadResults,
  type Results,
  rowResultsOf,
  saveResults,
  summarize,
} from './harness/results.js';
import { concatRounds, runRounds } from './harness/rounds.js';
import { formatTable } from './harness/table.js';
import { MEASUREMENTS } from './measurements/all.js';
import { BASELINE_PROGRAM } from './measurements/comparison-driver.js';
import { THRESHOLDS } from './thresholds.js';

const { values } = parseArgs({
  options: {
    check: { type: 'boolean', default: false },
    only: { type: 'string' },
    reps: { type: 'string' },
    saved: { type: 'boolean', default: false },
  },
});
const names = values.only?.split(',');
for (const name of names ?? []) {
  const owner = MEASUREMENTS.find((each) => name.startsWith(`${each.name}.`));
  const choices = owner?.jobs.map((job) => `${owner.name}.${job.name}`) ?? MEASUREMENTS.map((each) => each.name);
  if (!choices.includes(name))
    exitWithUsageError(`invalid --only value "${name}": must be one of ${choices.join(', ')}`);
}
if (values.reps !== undefined && !/^[1-9]\d*$/.test(values.reps))
  exitWithUsageError(`invalid --reps value "${values.reps}": must be a positive integer`);
const rowIds = new Set(MEASUREMENTS.flatMap(({ rows }) => rows.map(({ id }) => id)));
const unusedGuard = Object.keys(THRESHOLDS).find((id) => !rowIds.has(id));
if (unusedGuard !== undefined)
  exitWithUsageError(`bench/thresholds.ts: no measurement has the row "${unusedGuard}"; rename or remove its guard`);

const selected = MEASUREMENTS.flatMap(select);
const runsInFull = (measurement: Measurement): boolean =>
  MEASUREMENTS.includes(measurement) && Number(values.reps ?? measurement.repetitions) >= measurement.repetitions;
const shouldSave = !values.check && BASELINE_PROGRAM === undefined && selected.every(runsInFull);
const results: Results = values.check && !values.saved ? {} : loadResults();
/** Names of the measurements that could not run. */
const incomplete: string[] = [];
for (const measurement of selected) {
  try {
    if (!values.saved) await measure(measurement);
    const rows = rowResultsOf([measurement], results);
    if (rows.length === 0) throw new Error('no results are saved; run `make bench`');
    console.log(`\n${measurement.name}: ${measurement.description}.\n\n${formatTable(rows, 'id')}\n`);
  } catch (error) {
    console.error(`${measurement.name}: ${error instanceof Error ? error.message : String(error)}`);
    incomplete.push(measurement.name);
  }
}
// The saved results are rounded, and the pages must show exactly those values.
if (shouldSave) console.log(`Wrote ${writePages(loadResults()).join(' and ')}.`);
else if (!values.check)
  console.log('Saved no results, because the run omitted jobs or rounds, or used BENCH_BASELINE.');

const failed = rowResultsOf(selected, results).filter(hasFailed);
if (failed.length > 0) console.log(`Failed guards:\n\n${formatTable(failed, 'id')}\n`);
if (incomplete.length > 0) console.log(`Could not run: ${incomplete.join(', ')}`);
process.exit(incomplete.length > 0 || (values.check && failed.length > 0) ? 1 : 0);

/** Returns the measurement if it is selected, or a copy with only the jobs that --only names as MEASUREMENT.JOB. */
function select(measurement: Measurement): Measurement[] {
  if (names?.includes(measurement.name) ?? !measurement.isOptIn) return [measurement];
  const isSelected = (job: string) => names?.includes(`${measurement.name}.${job}`);
  const jobs = measurement.jobs.filter(({ name }) => isSelected(name));
  const rows = measurement.rows.filter((row) => jobsReadBy(row).every(isSelected));
  const { series: _, ...withoutSeries } = measurement;
  return jobs.length === 0 ? [] : [{ ...withoutSeries, jobs, rows }];
}

/** Runs a measurement and adds it to `results`. Saves immediately, so that an interrupted run keeps its results. */
async function measure(measurement: Measurement): Promise<void> {
  const unmetPrerequisite = measurement.checkPrerequisites?.();
  if (unmetPrerequisite !== undefined) throw new Error(unmetPrerequisite);
  const startedAt = performance.now();
  const repetitions = Number(values.reps ?? measurement.repetitions);
  const rounds = await runRounds(measurement, repetitions, console.error);
  results[measurement.name] = summarize(measurement, rounds);
  const missed = rowResultsOf([measurement], results).filter(({ verdict }) => verdict === 'missed');
  if (values.check && missed.length > 0) {
    // A brief slowdown of the machine can decide the median of a few rounds, but a regression affects every round.
    console.error(
      `${measurement.name}: missed ${missed.map(({ id }) => id).join(', ')}; running more rounds to confirm`,
    );
    const more = await runRounds(measurement, 2 * repetitions, console.error);
    results[measurement.name] = summarize(measurement, concatRounds(rounds, more));
  }
  console.error(`${measurement.name}: took ${Math.round((performance.now() - startedAt) / 1_000)} s`);
  if (shouldSave) saveResults(results);
}

function exitWithUsageError(message: string): never {
  console.error(message);
  process.exit(2);
}
