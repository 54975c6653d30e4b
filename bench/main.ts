// Entry point of `make bench` and `make bench-check`. run.mjs bundles and starts this file.
//
// `make bench` runs the selected measurements, saves the results, and regenerates the benchmark page and the README's
// figures. It saves nothing if --only names single jobs or --reps lowers the number of rounds. `make bench-check` runs the
// duet and the jobs that have guards, writes nothing, and fails if a guard is missed.

import { parseArgs } from 'node:util';
import { createDuet } from './duet/duet.js';
import type { Measurement, Row } from './harness/measurement.js';
import { writePages } from './harness/report.js';
import {
  hasFailed,
  isDoubtful,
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
import { THRESHOLDS } from './thresholds.js';

/** Number of rounds that `make bench-check` adds for a doubtful result. */
const CONFIRMATION_ROUNDS = 4;

const { values } = parseArgs({
  options: {
    base: { type: 'string' },
    check: { type: 'boolean', default: false },
    only: { type: 'string' },
    reps: { type: 'string' },
    saved: { type: 'boolean', default: false },
  },
});
if (values.base !== undefined && !values.check) exitWithUsageError('--base applies only to `make bench-check`');
if (values.saved && values.check) exitWithUsageError('--saved applies only to `make bench`');
const duet = createDuet(values.base);
const available = values.check
  ? [duet, ...MEASUREMENTS].flatMap((measurement) => withRows(measurement, ({ id }) => id in THRESHOLDS))
  : MEASUREMENTS;
const names = values.only?.split(',');
for (const name of names ?? []) {
  const owner = available.find((each) => name.startsWith(`${each.name}.`));
  const choices = owner?.jobs.map((job) => `${owner.name}.${job.name}`) ?? available.map((each) => each.name);
  if (!choices.includes(name))
    exitWithUsageError(`invalid --only value "${name}": must be one of ${choices.join(', ')}`);
}
if (values.reps !== undefined && !/^[1-9]\d*$/.test(values.reps))
  exitWithUsageError(`invalid --reps value "${values.reps}": must be a positive integer`);
const rowIds = new Set([duet, ...MEASUREMENTS].flatMap(({ rows }) => rows.map(({ id }) => id)));
const unusedGuard = Object.keys(THRESHOLDS).find((id) => !rowIds.has(id));
if (unusedGuard !== undefined)
  exitWithUsageError(`bench/thresholds.ts: no measurement has the row "${unusedGuard}"; rename or remove its guard`);

const selected = available.flatMap(select);
const selectedNames = selected.flatMap(({ name, jobs }) => [name, ...jobs.map((job) => `${name}.${job.name}`)]);
const unusedJob = names?.find((name) => !selectedNames.includes(name));
if (unusedJob !== undefined)
  exitWithUsageError(
    `invalid --only value "${unusedJob}": add the job that it is compared with, or omit the job's name`,
  );
const runsInFull = (measurement: Measurement): boolean =>
  MEASUREMENTS.includes(measurement) && Number(values.reps ?? measurement.repetitions) >= measurement.repetitions;
const shouldSave = !values.check && selected.every(runsInFull);
// Drop the saved results of a deleted measurement, whose hardware and date the page would otherwise still list.
const results: Results = Object.fromEntries(
  Object.entries(values.check ? {} : loadResults()).filter(([name]) => MEASUREMENTS.some((each) => each.name === name)),
);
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
else if (!values.check) console.log('Saved no results, because the run omitted jobs or rounds.');

const failed = rowResultsOf(selected, results).filter(hasFailed);
if (failed.length > 0) console.log(`Failed guards:\n\n${formatTable(failed, 'id')}\n`);
if (failed.some(({ id }) => id.startsWith('duet.')))
  console.log('To accept a slowdown, change bench/duet/pinned-commit in a commit that gives the reason.');
if (incomplete.length > 0) console.log(`Could not run: ${incomplete.join(', ')}`);
process.exit(incomplete.length > 0 || (values.check && failed.length > 0) ? 1 : 0);

/** Returns the measurement if it is selected, or a copy with only the jobs that --only names as MEASUREMENT.JOB. */
function select(measurement: Measurement): Measurement[] {
  if (names?.includes(measurement.name) ?? !measurement.isOptIn) return [measurement];
  return withRows(measurement, (row) => jobsReadBy(row).every((job) => names?.includes(`${measurement.name}.${job}`)));
}

/** Returns a copy of a measurement with only some rows and the jobs that they need, or nothing if no row remains. */
function withRows(measurement: Measurement, isKept: (row: Row) => boolean): Measurement[] {
  const { series: _, ...withoutSeries } = measurement;
  const rows = measurement.rows.filter(isKept);
  const jobs = measurement.jobs.filter(({ name }) => rows.some((row) => jobsReadBy(row).includes(name)));
  return rows.length === 0 ? [] : [{ ...withoutSeries, jobs, rows }];
}

/** Runs a measurement and adds it to `results`. Saves immediately, so that an interrupted run keeps its results. */
async function measure(measurement: Measurement): Promise<void> {
  const unmetPrerequisite = measurement.checkPrerequisites?.(measurement.jobs);
  if (unmetPrerequisite !== undefined) throw new Error(unmetPrerequisite);
  const startedAt = performance.now();
  const repetitions = Number(values.reps ?? (values.check ? 1 : measurement.repetitions));
  const rounds = await runRounds(measurement, repetitions, console.error);
  const summary = summarize(measurement, rounds);
  results[measurement.name] = summary;
  const doubtfulIds = values.check
    ? rowResultsOf([measurement], results)
        .filter(isDoubtful)
        .map(({ id }) => id)
    : [];
  // A brief disturbance can decide one round, but a regression affects every round.
  for (const doubtful of withRows(measurement, ({ id }) => doubtfulIds.includes(id))) {
    console.error(`${measurement.name}: repeating ${doubtfulIds.join(', ')} to confirm the result`);
    const more = await runRounds(doubtful, CONFIRMATION_ROUNDS, console.error);
    Object.assign(summary.rows, summarize(doubtful, concatRounds(rounds, more)).rows);
  }
  console.error(`${measurement.name}: took ${Math.round((performance.now() - startedAt) / 1_000)} s`);
  if (shouldSave) saveResults(results);
}

function exitWithUsageError(message: string): never {
  console.error(message);
  process.exit(2);
}
