// The plan and the on-disk state of a sweep.
//
// A sweep runs every combination of parameter values with the same seeds. The runs are numbered and divided into
// shards, which different machines can execute. The sweep directory contains provenance.json and one JSON Lines file
// per shard, with a header line and one line per finished run. Shard files are replaced atomically, so an interrupted
// sweep resumes from its last save. The results depend only on the saved runs.
import { existsSync, readdirSync, readFileSync, statfsSync } from 'node:fs';
import { basename, join } from 'node:path';
import { invalidRequest, PeersterError } from '../../../core/protocol/errors.js';
import { Random } from '../../../core/protocol/random.js';
import { SETTING_DEFINITIONS, settingUnit } from '../../../core/protocol/settings.js';
import { ensureDurableDirectory } from '../../../system/ensure-directory.js';
import { removeAbandonedFiles, replaceFile, WORLD_READABLE_MODE } from '../../../system/partial-files.js';
import { sha256Hex } from '../../../system/sha256.js';
import { formatBytes } from '../../../text/format.js';
import { type FileOverride, findOverrideKeyPath, parseAssignment } from '../../network-file/overrides.js';
import { bytes, duration, fraction, linkDelay } from '../../network-file/schema/units.js';
import { formatProvenance, type Provenance } from '../../report/provenance.js';
import { isPreciseEnough, type SweepParameter, type SweepResults, type SweepRun } from '../../report/sweep/metrics.js';
import type { EngineKind } from '../../scenario/scenario-node.js';

/** Defines the runs of a sweep: every combination of parameter values, each with the same seeds. */
interface SweepPlan {
  readonly parameters: readonly SweepParameter[];
  /** Seed of each combination's first run. Each subsequent run increments the seed. */
  readonly seed: number;
  /** Number of runs per combination. If `until` is set, this is the maximum. */
  readonly runs: number;
  /**
   * Target precision. A combination stops when the half-width of its confidence interval is at most this fraction of
   * the median (see `isPreciseEnough`).
   */
  readonly until?: number | undefined;
}

/** Identifies one run of a sweep. */
export interface PlannedRun {
  /** Sequence number of the run. Runs are ordered by seed first, so adding seeds does not renumber existing runs. */
  readonly number: number;
  /** Index into the result of `combinationsOf`. */
  readonly combination: number;
  readonly seed: number;
}

/** Identifies one of the shards into which a sweep is divided. */
export interface SweepShard {
  /** Shard number, starting at 1. */
  readonly shard: number;
  readonly shards: number;
}

/** Returns the Cartesian product of the parameter values. The last parameter varies fastest. */
export function combinationsOf(parameters: readonly SweepParameter[]): readonly (readonly string[])[] {
  return parameters.reduce<readonly (readonly string[])[]>(
    (before, { values }) => before.flatMap((combination) => values.map((value) => [...combination, value])),
    [[]],
  );
}

/** Returns the network file overrides for one combination of parameter values. */
export function toFileOverrides(
  parameters: readonly SweepParameter[],
  values: readonly string[],
): readonly FileOverride[] {
  return parameters.map(({ name }, at) => ({ name, value: values[at] as string }));
}

export function countCombinations(parameters: readonly SweepParameter[]): number {
  return parameters.reduce((count, { values }) => count * values.length, 1);
}

/** Returns all planned runs of a sweep, ordered by run number. */
export function listPlannedRuns({ parameters, seed, runs }: SweepPlan): readonly PlannedRun[] {
  const combinations = countCombinations(parameters);
  return Array.from({ length: combinations * runs }, (_, number) => ({
    number,
    combination: number % combinations,
    seed: seed + Math.floor(number / combinations),
  }));
}

/**
 * Returns the 1-based number of the shard that a run belongs to. Consecutive runs are assigned round-robin, with a
 * pseudorandom starting shard in each round, so that every shard gets a mix of slow and fast combinations.
 */
export function shardForRunNumber(number: number, shards: number): number {
  const offset = new Random(Math.floor(number / shards)).below(shards);
  return ((number + offset) % shards) + 1;
}

/**
 * Returns the shard that executes a run. If `until` is set, all runs of a combination belong to one shard, because the
 * stopping rule needs all of their results.
 */
export function shardOfRun({ until }: SweepPlan, { number, combination }: PlannedRun, shards: number): number {
  return shardForRunNumber(until === undefined ? number : combination, shards);
}

/** The values of a parameter as CSV cells, with their common unit. */
interface Cells {
  readonly unit: string | undefined;
  readonly cells: readonly string[];
}

/**
 * Normalizes parameter values for CSV: durations become milliseconds, sizes become bytes, and percentages become
 * fractions. Other values are left as written, because a value such as `007` may be a name.
 *
 * @param path Key path of the parameter, which determines the unit of plain numbers and the precision of durations.
 */
export function toCsvCells(written: readonly string[], path: readonly string[] = []): Cells {
  const unit = path[0] === 'settings' ? unitOfSetting(path[1]) : undefined;
  // Round as the run does: link delays to microseconds, and other durations to milliseconds. A custom strategy parses
  // its own parameters, so they keep the finer precision too.
  const time = path.some((key) => ['delay', 'slow', 'parameters'].includes(key)) ? linkDelay : duration;
  const values = written.map((value) => value.replaceAll(/^["']|["']$/g, ''));
  const numbers = values.map((value) => (/^[-+]?[\d.]+(e[-+]?\d+)?$/i.test(value) ? Number(value) : undefined));
  const convert = (parse: (value: unknown) => number | undefined): readonly string[] | undefined => {
    const cells = values.map((value, at) => numbers[at] ?? parse(value));
    return cells.includes(undefined) ? undefined : cells.map(String);
  };
  const hasUnits = numbers.includes(undefined);
  if (!hasUnits && unit === undefined) return { unit, cells: values };
  const ms = hasUnits || unit === 'ms' ? convert((value) => time.parse(value)) : undefined;
  if (ms !== undefined) return { unit: 'ms', cells: ms };
  const sizes = hasUnits || unit === 'bytes' ? convert((value) => bytes.parse(value)) : undefined;
  if (sizes !== undefined) return { unit: 'bytes', cells: sizes };
  return { unit: undefined, cells: convert((value) => fraction.parse(value)) ?? values };
}

/** Network file keys that a sweep cannot vary, each with an explanation for the user. */
const FIXED_KEYS: Readonly<Record<string, string>> = {
  seed: 'each run has its own seed; use --runs and --seed',
  engine: 'use --engine instead',
  name: 'this key does not affect the results',
  description: 'this key does not affect the results',
  pcap: 'sweeps do not write packet captures',
};

/** Parses a parameter such as `loss=0,5%`, whose values use network file syntax. Throws INVALID_REQUEST if invalid. */
export function parseParameter(text: string): SweepParameter {
  const { name, values } = parseAssignment(text);
  const instead = FIXED_KEYS[name];
  if (instead !== undefined) throw invalidRequest(`cannot vary ${name}: ${instead}`);
  const { unit, cells } = toCsvCells(values, findOverrideKeyPath(name));
  const duplicate = values.find((_, at) => cells.indexOf(cells[at] as string) < at);
  if (duplicate !== undefined)
    throw invalidRequest(`duplicate value ${duplicate} for parameter ${name}; list each value once`);
  return { name, column: unit === undefined ? name : `${name}_${unit}`, values, cells };
}

/** Throws INVALID_REQUEST if two parameters refer to the same key of the network file. */
export function checkParameters(parameters: readonly SweepParameter[]): void {
  const paths = parameters.map(({ name }) => findOverrideKeyPath(name).join('.'));
  const duplicate = parameters.find((_, at) => paths.indexOf(paths[at] as string) < at);
  if (duplicate !== undefined)
    throw invalidRequest(`parameter ${duplicate.name} is specified twice; put all of its values in one list`);
}

function unitOfSetting(name = ''): string | undefined {
  return Object.hasOwn(SETTING_DEFINITIONS, name)
    ? settingUnit(SETTING_DEFINITIONS[name as keyof typeof SETTING_DEFINITIONS])
    : undefined;
}

const PROVENANCE_FILE = 'provenance.json';
const SHARD_FILE_PATTERN = /^shard-(\d+)-of-(\d+)\.jsonl$/;
/** Estimated size of a run in a shard file, with a margin for long lists of failed assertions. */
const ESTIMATED_RUN_BYTES = 600;

/**
 * The directory that stores a sweep's finished runs, in one atomically replaced file per shard. Several machines can
 * share the directory.
 */
export class SweepDirectory {
  readonly header: ShardHeader;

  private constructor(
    readonly path: string,
    readonly sweep: SweepProvenance,
  ) {
    this.header = { sweep: fingerprintOfSweep(sweep), version: sweep.version };
  }

  /** Opens the directory of an existing sweep. Throws INVALID_REQUEST if the path is not a sweep directory. */
  static open(path: string): SweepDirectory {
    const sweep = readProvenance(path);
    if (sweep === undefined) throw invalidRequest(`${path} is not a sweep directory: ${PROVENANCE_FILE} is missing`);
    return new SweepDirectory(path, sweep);
  }

  /**
   * Creates a sweep directory or resumes the sweep in an existing one. The given run count and target precision replace
   * the stored values.
   *
   * @throws PeersterError with the reason INVALID_REQUEST if the directory belongs to a different sweep, or DISK_FAILED
   *   if it is not writable.
   */
  static openOrCreate(path: string, sweep: SweepProvenance): SweepDirectory {
    const before = readProvenance(path);
    const difference =
      before && RESULT_INPUTS.find(([, valueOf]) => JSON.stringify(valueOf(before)) !== JSON.stringify(valueOf(sweep)));
    if (difference !== undefined)
      throw invalidRequest(
        `${path} contains results from a sweep with a different ${difference[0]}; use another directory`,
      );
    const isNew = before?.runs !== sweep.runs || before.until !== sweep.until;
    const directory = new SweepDirectory(path, isNew ? sweep : before);
    directory.prepare(countCombinations(sweep.parameters) * sweep.runs * ESTIMATED_RUN_BYTES);
    if (isNew) directory.write(PROVENANCE_FILE, `${JSON.stringify(sweep, undefined, 2)}\n`);
    return directory;
  }

  /** Reads the finished runs of all shards. Throws INVALID_REQUEST if a shard file is corrupt or from another sweep. */
  readRuns(): FinishedRuns {
    const runs: FinishedRuns = new Map();
    for (const { name } of this.listShards()) readShard(join(this.shardDirectory, name), this.header, runs);
    return runs;
  }

  pathOf({ shard, shards }: SweepShard): string {
    return join(this.shardDirectory, `shard-${shard}-of-${shards}.jsonl`);
  }

  /** Number of shards into which the sweep is divided, according to the names of the shard files. */
  get shards(): number {
    return this.listShards().reduce((max, { shards }) => Math.max(max, shards), 1);
  }

  /** Writes a file to the sweep directory and returns its path. Throws DISK_FAILED if the write fails. */
  write(name: string, text: string): string {
    const path = join(this.path, name);
    writeResult(path, text);
    return path;
  }

  private get shardDirectory(): string {
    return join(this.path, 'shards');
  }

  /** Lists the shard files, sorted by name so that the order does not depend on the file system. */
  private listShards(): readonly { readonly name: string; readonly shards: number }[] {
    const names = existsSync(this.shardDirectory) ? readdirSync(this.shardDirectory).sort() : [];
    return names
      .filter((name) => SHARD_FILE_PATTERN.test(name))
      .map((name) => ({ name, shards: Number(SHARD_FILE_PATTERN.exec(name)?.[2]) }));
  }

  /** Creates the shard directory and removes stale temporary files. Throws DISK_FAILED unless `bytes` are free. */
  private prepare(bytes: number): void {
    try {
      ensureDurableDirectory(this.shardDirectory);
    } catch (error) {
      throw new PeersterError('DISK_FAILED', `cannot write to ${this.path}: ${(error as Error).message}`);
    }
    removeAbandonedFiles(this.shardDirectory);
    const { bavail, bsize } = statfsSync(this.shardDirectory);
    const free = bavail * bsize;
    if (free < bytes)
      throw new PeersterError(
        'DISK_FAILED',
        `not enough disk space for ${this.path}: ${formatBytes(bytes)} required, ${formatBytes(free)} available`,
      );
  }
}

function readProvenance(path: string): SweepProvenance | undefined {
  const file = join(path, PROVENANCE_FILE);
  if (!existsSync(file)) return undefined;
  try {
    const sweep = JSON.parse(readFileSync(file, 'utf8')) as SweepProvenance | null;
    if (!Array.isArray(sweep?.parameters)) throw new Error('the file does not describe a sweep');
    return sweep;
  } catch (error) {
    throw invalidRequest(
      `cannot read ${file}: ${(error as Error).message}; delete the file and rerun the sweep to recreate it`,
    );
  }
}

/**
 * Returns the runs that a sweep needs. If `until` is set, a combination needs no more runs once its result is precise
 * enough. If one of its runs has not finished, precision cannot be judged past that run, so all later runs are
 * included.
 */
export function neededRuns(plan: SweepPlan, finished: FinishedRuns): readonly PlannedRun[] {
  const { until } = plan;
  if (until === undefined) return listPlannedRuns(plan);
  return groupByCombination(listPlannedRuns(plan)).flatMap((runs) => [...yieldRunsUntilPrecise(runs, until, finished)]);
}

/**
 * Yields the runs of one combination in seed order until the finished runs are precise enough. The caller must add each
 * result to `finished` before requesting the next run, so that the stopping point is deterministic.
 */
export function* yieldRunsUntilPrecise(
  runs: readonly PlannedRun[],
  until: number,
  finished: FinishedRuns,
): Generator<PlannedRun> {
  const completed: SweepRun[] = [];
  for (const [index, run] of runs.entries()) {
    if (completed.length === index && isPreciseEnough(completed, until)) return;
    yield run;
    const result = finished.get(run.number);
    if (result !== undefined) completed.push(result);
  }
}

/** Groups runs by combination, preserving their order. */
export function groupByCombination(runs: readonly PlannedRun[]): readonly (readonly PlannedRun[])[] {
  return [...Map.groupBy(runs, ({ combination }) => combination).values()];
}

/** Results of finished runs, keyed by run number. */
export type FinishedRuns = Map<number, SweepRun>;

/** The first line of a shard file. `sweep` is the fingerprint of the sweep. */
interface ShardHeader {
  readonly sweep: string;
  readonly version: string;
}

/** Atomically replaces a shard file with a header line and one JSON line per run. Throws DISK_FAILED on failure. */
function writeShard(path: string, header: ShardHeader, runs: FinishedRuns): void {
  const lines = [...runs].sort(([one], [other]) => one - other).map(([number, run]) => ({ run: number, ...run }));
  // JSON would write both NaN and Infinity as null, so unknown values are omitted.
  const omitUnknown = (_key: string, value: unknown): unknown => (Number.isNaN(value) ? undefined : value);
  writeResult(path, [header, ...lines].map((line) => `${JSON.stringify(line, omitUnknown)}\n`).join(''));
}

/**
 * Adds the runs from a shard file to `runs`, if the file exists. Throws INVALID_REQUEST if the file is corrupt or
 * belongs to a different sweep or version.
 */
function readShard(path: string, header: ShardHeader, runs: FinishedRuns): void {
  if (!existsSync(path)) return;
  const [{ sweep, version }, ...lines] = parseLines(path);
  const remedy = `remove ${basename(path)} from the directory`;
  if (version !== header.version)
    throw invalidRequest(
      `${path} was written by Peerster ${version}, but the sweep uses version ${header.version}; ${remedy}`,
    );
  if (sweep !== header.sweep) throw invalidRequest(`${path} is a shard of a different sweep; ${remedy}`);
  for (const { run, ...rest } of lines as (SweepRun & { readonly run: number })[])
    if (!runs.has(run)) runs.set(run, reviveRun(rest));
}

function parseLines(path: string): [ShardHeader, ...unknown[]] {
  try {
    const lines = readFileSync(path, 'utf8').trimEnd().split('\n');
    const [first, ...others] = lines.map((line) => JSON.parse(line) as unknown);
    if (typeof (first as ShardHeader | null)?.sweep !== 'string')
      throw new Error('the first line is not a shard header');
    return [first as ShardHeader, ...others];
  } catch (error) {
    throw invalidRequest(
      `cannot read ${path}: ${(error as Error).message}; delete the file and rerun the sweep to regenerate its results`,
    );
  }
}

/** Restores the Infinity values of a parsed run, which JSON encodes as null. */
function reviveRun(run: SweepRun): SweepRun {
  const measures = Object.entries(run.metrics).map(([column, value]) => [column, value ?? Number.POSITIVE_INFINITY]);
  return { ...run, metrics: Object.fromEntries(measures) as SweepRun['metrics'] };
}

/** The save interval as a fraction of the elapsed time. This limits the work that is lost if the process is killed. */
const SAVE_INTERVAL_FRACTION = 0.1;
/** Minimum and maximum time between saves. The minimum limits disk load, because many processes may share one disk. */
const [MIN_SAVE_INTERVAL_MS, MAX_SAVE_INTERVAL_MS] = [250, 30_000];
/** Maximum fraction of the time to spend on saving. On a slow disk, this limit overrides the maximum interval. */
const MAX_SAVE_TIME_FRACTION = 0.02;

/**
 * Collects the finished runs of one shard and saves them periodically. Each save merges in the runs that other
 * processes have written to the same shard file.
 */
export class ShardRecorder {
  private readonly runs: FinishedRuns = new Map();
  private readonly startedAt = performance.now();
  private nextSave = 0;

  /** Saves immediately, so that an unwritable directory is detected before the first run. */
  constructor(
    private readonly path: string,
    private readonly header: ShardHeader,
  ) {
    this.save();
  }

  has(number: number): boolean {
    return this.runs.has(number);
  }

  add(number: number, run: SweepRun): void {
    this.runs.set(number, run);
    if (performance.now() >= this.nextSave) this.save();
  }

  /**
   * Merges the runs into the shard file. Throws INVALID_REQUEST or DISK_FAILED if the file cannot be read or written.
   */
  save(): void {
    const began = performance.now();
    readShard(this.path, this.header, this.runs);
    writeShard(this.path, this.header, this.runs);
    const now = performance.now();
    const interval = Math.min(
      Math.max((now - this.startedAt) * SAVE_INTERVAL_FRACTION, MIN_SAVE_INTERVAL_MS),
      MAX_SAVE_INTERVAL_MS,
    );
    this.nextSave = now + Math.max(interval, (now - began) / MAX_SAVE_TIME_FRACTION);
  }
}

/**
 * The contents of provenance.json. `command` omits the shard and the output directory, and `settings` are those of the
 * first combination.
 */
export interface SweepProvenance extends SweepPlan, Provenance {
  /** Name of the network. */
  readonly title: string;
  readonly engine: EngineKind;
  /** The notes about the network file. Absent if there are none. */
  readonly notes?: readonly string[];
  /** The result of `describeAntiEntropy`. Absent in the directories of versions before 1.3.0. */
  readonly antiEntropy?: string;
  /** The --set values that the sweep has added to every run. A command that repeats one run needs them. */
  readonly impliedOverrides?: readonly string[];
}

/**
 * The inputs that determine run results, each with a label for error messages. Paths, the command line and the number
 * of runs do not affect the results.
 */
const RESULT_INPUTS: readonly (readonly [what: string, valueOf: (sweep: SweepProvenance) => unknown])[] = [
  ['Peerster version', ({ version }) => version],
  ['network file, graph, trace or strategy', ({ files }) => files.map(({ sha256 }) => sha256)],
  ['list of parameter values', ({ parameters }) => parameters.map(({ name, values }) => [name, values])],
  ['engine', ({ engine }) => engine],
  ['first seed', ({ seed }) => seed],
];

/** Returns a hash of the inputs that determine a sweep's results. Sweeps with the same hash can share their runs. */
function fingerprintOfSweep(sweep: SweepProvenance): string {
  const conditions = RESULT_INPUTS.map(([, valueOf]) => valueOf(sweep));
  return sha256Hex(JSON.stringify(conditions)).slice(0, 16);
}

/** Groups the finished runs by combination. The result does not depend on sharding, execution order or the machine. */
export function collectSweepResults(sweep: SweepProvenance, finished: FinishedRuns): SweepResults {
  const { title, antiEntropy, parameters, notes = [] } = sweep;
  const combinations = combinationsOf(parameters).map((values) => ({ values, runs: [] as SweepRun[] }));
  for (const { number, combination } of neededRuns(sweep, finished)) {
    const run = finished.get(number);
    if (run !== undefined) combinations[combination]?.runs.push(run);
  }
  return { title, antiEntropy, provenance: formatProvenance(sweep), notes, parameters, combinations };
}

/** Atomically replaces a file. If the write fails, leaves the old file intact and throws DISK_FAILED. */
function writeResult(path: string, text: string): void {
  try {
    replaceFile(path, text, WORLD_READABLE_MODE);
  } catch (error) {
    throw new PeersterError('DISK_FAILED', `cannot write ${path}: ${(error as Error).message}`);
  }
}
