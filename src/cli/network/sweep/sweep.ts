// `peerster network sweep`: runs a network file for every combination of parameter values.
//
// Results are recorded in the output directory, and only the missing runs are executed, so a sweep can be resumed or
// split into shards. Emulated runs execute in parallel worker processes. When all runs are complete, or on
// `sweep merge`, the results are combined into tables and charts.

import { availableCpus } from '../../../system/cgroup.js';
import { checkFitsInHeap } from '../../../testbed/network-file/heap-limit.js';
import { formatOverride } from '../../../testbed/network-file/overrides.js';
import { formatValue } from '../../../testbed/report/format.js';
import type { Reproduction } from '../../../testbed/report/html/page.js';
import { provenanceOf } from '../../../testbed/report/provenance.js';
import { mediansCsv, runsCsv } from '../../../testbed/report/sweep/csv.js';
import {
  formatInterval,
  MIN_RUNS_PER_COMBINATION,
  mediansOf,
  OPTIONAL_COLUMNS,
  type SweepMedians,
  type SweepParameter,
  type SweepResults,
  selectDisplayedMetrics,
} from '../../../testbed/report/sweep/metrics.js';
import { executeInPool, RunErrors, runJobs, type SweepJob } from '../../../testbed/runner/sweep/run-jobs.js';
import {
  checkParameters,
  collectSweepResults,
  combinationsOf,
  countCombinations,
  type FinishedRuns,
  groupByCombination,
  neededRuns,
  type PlannedRun,
  parseParameter,
  ShardRecorder,
  SweepDirectory,
  type SweepProvenance,
  type SweepShard,
  shardOfRun,
  toFileOverrides,
  yieldRunsUntilPrecise,
} from '../../../testbed/runner/sweep/sweep-directory.js';
import { WorkerPool } from '../../../testbed/runner/workers/worker-pool.js';
import { formatOptions, formatShellWord } from '../../../testbed/scenario/programs/commands.js';
import type { Scenario } from '../../../testbed/scenario/scenario.js';
import type { EngineKind } from '../../../testbed/scenario/scenario-node.js';
import { collectScenarioNotes, describeAntiEntropy } from '../../../testbed/scenario/strategy.js';
import { ErrorWithHint } from '../../../text/error-with-hint.js';
import { formatCount, formatNumber } from '../../../text/format.js';
import { checkInputLimit, INPUT_LIMITS } from '../../../text/input-limits.js';
import { type Io, UsageError, withUsageErrors } from '../../io.js';
import { formatMinutes, ProgressLine } from '../../output/format-values.js';
import { formatColumns } from '../../output/table.js';
import { type NetworkFileText, parseScenario, readNetworkText } from '../read-network-file.js';
import { formatRunCommand, resolveRunFlags, toReproduction } from '../run-flags.js';
import { checkScenarioVariant, isIsolated, isolateStrategies, NO_ANTI_ENTROPY } from '../scenario-variants.js';

/**
 * The progress of one shard (a part of a parameter sweep that can be executed separately): the runs that are assigned
 * to the shard, and those among them that have no result yet.
 */
interface ShardRuns {
  readonly needed: readonly PlannedRun[];
  readonly missing: readonly PlannedRun[];
  /** Finished runs of all shards. New results are added as they arrive. */
  readonly finished: FinishedRuns;
}

/**
 * Executes the runs of a sweep, or of one shard, that are missing from the output directory. Writes the tables if the
 * whole sweep is then complete.
 *
 * @throws Error if the sweep is interrupted or a run cannot be executed.
 */
export async function sweep(file: string, flags: SweepFlags, io: Io): Promise<void> {
  const loaded = await readSweep(file, flags, io);
  const { shard, shards } = flags.shard ?? { shard: 1, shards: 1 };
  const directory = withUsageErrors(() => SweepDirectory.openOrCreate(flags.outputDir, loaded.sweep));
  const finished = withUsageErrors(() => directory.readRuns());
  const needed = neededRuns(loaded.sweep, finished).filter((run) => shardOfRun(loaded.sweep, run, shards) === shard);
  const missing = needed.filter(({ number }) => !finished.has(number));
  const subject = `${loaded.sweep.title}${shards > 1 ? `, shard ${shard} of ${shards}` : ''}`;
  const qualifier = loaded.sweep.until === undefined ? '' : 'up to ';
  io.err(
    `${subject}: ${qualifier}${formatCount(needed.length, 'run')}, ${formatNumber(missing.length)} remaining, ${loaded.sweep.antiEntropy}\n`,
  );
  if (missing.length > 0) {
    const recorder = withUsageErrors(() => new ShardRecorder(directory.pathOf({ shard, shards }), directory.header));
    await executeRuns({ needed, missing, finished }, recorder, loaded, flags, io);
  }
  const runs = directory.readRuns();
  const others = describeMissing(directory, runs);
  if (others === undefined) await writeTables(directory, runs, io);
  else io.out(`${subject}: complete; ${others.summary}\n`);
}

async function executeRuns(
  runs: ShardRuns,
  recorder: ShardRecorder,
  loaded: LoadedSweep,
  flags: SweepFlags,
  io: Io,
): Promise<void> {
  const { needed, missing, finished } = runs;
  const signal = io.stopSignal();
  const { scenarios } = loaded;
  const { engine } = loaded.sweep;
  const pool = new WorkerPool({
    scenarios,
    // Even small runs use workers, so that a crash loses only one run. Parallel runs on real sockets would distort each
    // other's timing.
    placement: engine === 'emulated' ? 'workers' : 'local',
    jobs: Math.min(missing.length, flags.jobs ?? availableCpus()),
    signal,
  });
  const display = new SweepProgress(io, missing.length);
  const errors = new RunErrors();
  for (const run of needed) if (finished.has(run.number)) errors.onCompleted(run);
  const jobs = createJobs(runs, loaded.sweep.until, (skipped) => display.skipRuns(skipped));
  try {
    await runJobs(jobs, {
      concurrency: pool.size,
      execute: ({ combination, seed }) =>
        executeInPool(pool, { scenario: scenarios[combination] ?? scenarios[0], engine, seed }),
      isNeeded: (run) => !recorder.has(run.number) && !finished.has(run.number) && !errors.isAbandoned(run),
      onRunEnd: (run, result) => {
        finished.set(run.number, result);
        recorder.add(run.number, result);
        display.onRunEnd();
        errors.onCompleted(run);
      },
      onError: (run, error) => errors.add(run, error),
      signal,
    });
  } finally {
    display.close();
    await pool.close();
    recorder.save();
  }
  if (signal.aborted)
    throw new Error(
      `interrupted after ${formatCount(display.done, 'run')}; the results are saved, so rerun the same command to resume`,
    );
  throwFirstError(errors, loaded.sweep, flags.outputDir);
}

/** Throws an error that describes the first run that could not be executed, if there is one. */
function throwFirstError({ first, count }: RunErrors, sweep: SweepProvenance, directory: string): void {
  if (first === undefined) return;
  const { error, run } = first;
  const command = formatSweepRun(sweep, combinationsOf(sweep.parameters)[run.combination] ?? [], run.seed);
  throw new ErrorWithHint(
    `${formatCount(count, 'run')} could not be executed: ${error.message}; to reproduce, run: ${command}`,
    `to generate tables from the completed runs, run: peerster network sweep merge ${formatShellWord(directory)}`,
  );
}

/**
 * Groups the runs into jobs. Normally, each run is a separate job. With --until, all runs of a parameter combination
 * form one job, because the earlier results determine whether another run is needed.
 *
 * @param onEnd With --until, called after each combination with the number of its runs that have no result.
 */
function createJobs(
  { needed, missing, finished }: ShardRuns,
  until: number | undefined,
  onEnd: (skipped: number) => void,
): SweepJob[] {
  if (until === undefined) return missing.map((run) => [run]);
  return groupByCombination(needed).map(function* (runs) {
    yield* yieldRunsUntilPrecise(runs, until, finished);
    onEnd(runs.filter(({ number }) => !finished.has(number)).length);
  });
}

/** Interval between progress lines if standard error is not a terminal, for example in a job scheduler's log. */
const LOG_INTERVAL_MS = 300_000;

/**
 * Shows the number of completed runs and the estimated time remaining, continuously on a terminal and every five
 * minutes otherwise.
 */
export class SweepProgress {
  done = 0;
  private readonly line: ProgressLine;
  private readonly startedAt = performance.now();
  private loggedAt = this.startedAt;

  constructor(
    private readonly io: Io,
    /** Number of runs that have not finished yet. */
    private remaining: number,
  ) {
    this.line = new ProgressLine(io);
  }

  onRunEnd(): void {
    this.done++;
    this.remaining--;
    if (this.io.isInteractive) {
      if (this.line.isDue()) this.line.show(this.describe());
    } else if (performance.now() - this.loggedAt >= LOG_INTERVAL_MS) {
      this.loggedAt = performance.now();
      this.io.err(`${this.describe()}\n`);
    }
  }

  /** Removes runs that are no longer needed from the remaining count. */
  skipRuns(runs: number): void {
    this.remaining -= runs;
  }

  close(): void {
    this.line.clear();
  }

  private describe(): string {
    // A simple average is good enough because slow and fast combinations are interleaved.
    const seconds = ((performance.now() - this.startedAt) / 1_000 / this.done) * this.remaining;
    return `${formatNumber(this.done)} of ${formatNumber(this.done + this.remaining)} runs, about ${formatMinutes(seconds)} left`;
  }
}

/** Maximum number of incomplete shards for which a command is printed. */
const MAX_LISTED_SHARDS = 20;

/** A summary of the runs that a sweep is missing, and the commands that execute them. */
interface MissingRuns {
  readonly summary: string;
  readonly commands: readonly string[];
}

/** Describes the missing runs of a sweep. Returns undefined if the sweep is complete. */
function describeMissing({ sweep, shards, path }: SweepDirectory, finished: FinishedRuns): MissingRuns | undefined {
  const missing = neededRuns(sweep, finished).filter(({ number }) => !finished.has(number));
  if (missing.length === 0) return undefined;
  const incomplete = [...new Set(missing.map((run) => shardOfRun(sweep, run, shards)))].sort(
    (one, other) => one - other,
  );
  const names =
    shards === 1 ? '' : ` in shard${incomplete.length === 1 ? '' : 's'} ${incomplete.join(', ')} of ${shards}`;
  const command = `${sweep.command} --output-dir ${formatShellWord(path)}`;
  return {
    summary: `missing: ${sweep.until === undefined ? '' : 'up to '}${formatCount(missing.length, 'run')}${names}`,
    commands: incomplete
      .slice(0, MAX_LISTED_SHARDS)
      .map((shard) => (shards === 1 ? command : `${command} --shard ${shard}/${shards}`)),
  };
}

/**
 * Merges the results of all shards into one set of tables.
 *
 * @throws ErrorWithHint with the commands to run if runs are missing. The tables are still written for the finished
 *   runs.
 */
export async function merge(path: string, io: Io): Promise<void> {
  const directory = withUsageErrors(() => SweepDirectory.open(path));
  const runs = withUsageErrors(() => directory.readRuns());
  await writeTables(directory, runs, io);
  const missing = describeMissing(directory, runs);
  if (missing !== undefined) throw new ErrorWithHint(missing.summary, missing.commands.join('\n'));
}

/** Writes the CSV tables and the HTML charts to the sweep directory, and prints the medians. */
async function writeTables(directory: SweepDirectory, finished: FinishedRuns, io: Io): Promise<void> {
  const results = collectSweepResults(directory.sweep, finished);
  const medians = mediansOf(results);
  const path = directory.write('runs.csv', runsCsv(results));
  directory.write('medians.csv', mediansCsv(medians));
  io.out(formatMedians(medians));
  const runCount = results.combinations.reduce((sum, { runs }) => sum + runs.length, 0);
  const failures = findFailures(directory, results);
  const failed =
    failures === undefined
      ? ''
      : `, ${formatNumber(failures.count)} failed; ${failures.instruction}: ${failures.command}`;
  io.out(`${path}: ${formatCount(runCount, 'run')}${failed}\n`);
  // Imported on demand because the module loads Observable Plot.
  const { sweepPage } = await import('../../../testbed/report/sweep/page.js');
  io.out(`${directory.write('sweep.html', sweepPage(medians, failures))}: charts\n`);
}

/** Returns the number of failed runs and the command that reproduces the first failure, or undefined if none failed. */
function findFailures(
  { sweep }: SweepDirectory,
  { combinations }: SweepResults,
): (Reproduction & { readonly count: number }) | undefined {
  const failed = combinations.flatMap(({ values, runs }) =>
    runs.filter(({ outcome }) => outcome === 'FAIL').map(({ seed }) => ({ values, seed })),
  );
  const [first] = failed;
  if (first === undefined) return undefined;
  const command = formatSweepRun(sweep, first.values, first.seed);
  return { count: failed.length, ...toReproduction(sweep.files[0]?.path ?? '-', command) };
}

/**
 * Table headings for the printed metrics, keyed by CSV column name. The remaining metrics appear only in medians.csv.
 */
const METRIC_HEADINGS: Readonly<Record<string, string>> = {
  pass_rate: 'passed',
  time_to_100_ms: 'time to 100%',
  residue: 'residue',
  packets_per_delivery: 'packets per delivery',
  ...OPTIONAL_COLUMNS,
};
const MAX_TABLE_ROWS = 40;

/** Formats the medians and their confidence intervals as a table with one row per combination. */
function formatMedians(sweep: SweepMedians): string {
  const { parameters, combinations } = sweep;
  const shown = { ...Object.fromEntries(sweep.recorded.map(({ column }) => [column, column])), ...METRIC_HEADINGS };
  const measures = selectDisplayedMetrics(sweep).filter(({ column }) => shown[column] !== undefined);
  const headings = [
    ...parameters.map(({ name }) => name),
    'runs',
    ...measures.map(({ column }) => shown[column] as string),
  ];
  const rows = combinations.slice(0, MAX_TABLE_ROWS).map((combination) => {
    const cells = measures.map(({ estimateOf, unit }) => {
      const estimate = estimateOf(combination);
      return Number.isNaN(estimate.value)
        ? 'none'
        : `${formatValue(estimate.value, unit)} (${formatInterval(estimate, unit) || 'too few runs'})`;
    });
    return [...combination.values, String(combination.runs), ...cells];
  });
  const rest = combinations.length - rows.length;
  const more = rest > 0 ? [`and ${rest} more combinations`] : [];
  return [
    ...formatColumns([headings, ...rows], parameters.length),
    ...more,
    'Values are medians with 95% confidence intervals.',
    '',
  ].join('\n');
}

/** Formats the command line that reproduces one run of a sweep, given its parameter values and seed. */
function formatSweepRun(
  { parameters, files, engine, impliedOverrides = [] }: SweepProvenance,
  values: readonly string[],
  seed: number,
): string {
  return formatRunCommand(files[0]?.path ?? '-', seed, {
    engine,
    set: [...impliedOverrides, ...toFileOverrides(parameters, values).map(formatOverride)],
  });
}

/** Default number of runs per combination. */
const DEFAULT_RUNS = 10;
/** Default maximum number of runs per combination if --until is set. */
const DEFAULT_MAX_RUNS_WITH_UNTIL = 1_000;

/** A validated sweep and its scenarios. */
export interface LoadedSweep {
  readonly sweep: SweepProvenance;
  /** The scenario of each combination, by combination index. */
  readonly scenarios: readonly [Scenario, ...Scenario[]];
}

/**
 * Reads a network file and builds the scenario for every combination. Throws UsageError if any combination is invalid.
 */
async function readSweep(file: string, flags: SweepFlags, io: Io): Promise<LoadedSweep> {
  const runs = chooseRuns(flags);
  const parameters = parseParameters(flags, runs);
  const source = await readNetworkText(file, io);
  const given = await readScenarios(source, parameters, flags, io);
  const scenarios = isolateStrategies(given) as LoadedSweep['scenarios'];
  const notes = collectScenarioNotes(...scenarios);
  for (const note of notes) io.err(`note: ${note}\n`);
  const { engine, seed } = resolveRunFlags({ ...flags, runs }, scenarios[0]);
  const sweep = {
    title: scenarios[0].name,
    ...provenanceOf(formatSweepCommand(file, { ...flags, runs }), scenarios[0], source.sources),
    parameters,
    engine,
    seed,
    runs,
    until: flags.until,
    antiEntropy: describeAntiEntropy(...scenarios),
    ...(isIsolated(given[0], scenarios[0]) && { impliedOverrides: [NO_ANTI_ENTROPY] }),
    ...(notes.length > 0 && { notes }),
  };
  return { sweep, scenarios };
}

/** Parses and validates the scenario of each combination. */
async function readScenarios(
  source: NetworkFileText,
  parameters: readonly SweepParameter[],
  flags: SweepFlags,
  io: Io,
): Promise<LoadedSweep['scenarios']> {
  const combinations = combinationsOf(parameters);
  const scenarios: Scenario[] = [];
  let bytes = 0;
  const progress = new ProgressLine(io);
  const errors = {
    err(text: string): void {
      progress.clear();
      io.err(text);
    },
  };
  try {
    for (const values of combinations) {
      if (progress.isDue())
        progress.show(
          `validated ${formatNumber(scenarios.length)} of ${formatNumber(combinations.length)} combinations`,
        );
      const scenario = await parseScenario(source, toFileOverrides(parameters, values), errors, {
        toRun: ({ engine }) => ({ engine: flags.engine ?? engine }),
      });
      await checkSweepScenario(scenario, flags);
      scenarios.push(scenario);
      bytes += estimateScenario(scenario);
      withUsageErrors(() =>
        checkFitsInHeap(`a sweep with ${formatCount(scenarios.length, 'such combination')}`, bytes),
      );
    }
  } finally {
    progress.clear();
  }
  return scenarios as [Scenario, ...Scenario[]]; // There is always at least one combination.
}

/** Estimates the memory of a parsed scenario, in bytes. Each combination has its own copy of the nodes and links. */
function estimateScenario({ nodes, topology }: Scenario): number {
  return 2_000 + 80 * nodes.length + (typeof topology === 'string' ? 0 : 150 * topology.length);
}

function chooseRuns({ runs, until }: SweepFlags): number {
  if (until === undefined) return runs ?? DEFAULT_RUNS;
  if (runs !== undefined && runs < MIN_RUNS_PER_COMBINATION)
    throw new UsageError(
      `--until requires at least ${MIN_RUNS_PER_COMBINATION} runs per combination; increase or omit --runs`,
    );
  return runs ?? DEFAULT_MAX_RUNS_WITH_UNTIL;
}

/** Parses --vary and --set. A --set flag becomes a parameter with one value, so that the tables record it. */
function parseParameters({ vary = [], set = [] }: SweepFlags, runs: number): readonly SweepParameter[] {
  const parameters = withUsageErrors(() => [...vary, ...set].map(parseParameter));
  const varied = parameters.slice(vary.length).find(({ values }) => values.length > 1);
  if (varied !== undefined) throw new UsageError(`--set ${varied.name} has several values; use --vary instead`);
  withUsageErrors(() => checkParameters(parameters));
  const count = countCombinations(parameters) * runs;
  if (count > INPUT_LIMITS.sweepRuns.max)
    throw new UsageError(
      `the sweep has ${formatNumber(count)} runs, which exceeds the limit of ${formatNumber(INPUT_LIMITS.sweepRuns.max)}; use fewer values or lower --runs`,
    );
  withUsageErrors(() => checkInputLimit('sweepCombinations', count / runs, 'the grid'));
  return parameters;
}

async function checkSweepScenario(scenario: Scenario, flags: SweepFlags): Promise<void> {
  if (scenario.programs.length > 0)
    throw new UsageError('sweeps do not support external programs; use "peerster network run --runs" instead');
  const { engine } = resolveRunFlags({ ...flags, runs: 1 }, scenario);
  if (engine === 'attached')
    throw new UsageError('sweeps do not support attached nodes; use "peerster network run --runs" instead');
  if (engine !== 'emulated' && (flags.jobs ?? 1) > 1)
    throw new UsageError(
      `--jobs requires the emulated engine; parallel runs on the ${engine} engine would compete for CPU time`,
    );
  await checkScenarioVariant(scenario);
}

/** The options of `peerster network sweep`. */
export interface SweepFlags {
  /** Unparsed --vary values, each in the form NAME=VALUES. */
  readonly vary?: readonly string[];
  /** Unparsed --set values, each in the form NAME=VALUE. */
  readonly set?: readonly string[];
  readonly runs?: number;
  /** Target half-width of the confidence interval, as a fraction of the median. */
  readonly until?: number;
  readonly seed?: number;
  readonly outputDir: string;
  readonly shard?: SweepShard;
  readonly jobs?: number;
  readonly engine?: EngineKind;
}

/** Formats the command line that runs the whole sweep, without --shard and --output-dir. */
function formatSweepCommand(file: string, { vary, set, runs, until, seed, engine }: SweepFlags): string {
  const options = formatOptions({
    vary,
    set,
    runs,
    until: until === undefined ? undefined : `ci=${until}`,
    seed,
    engine,
  });
  return `peerster network sweep ${formatShellWord(file)}${options}`;
}
