// Which runs a sweep has: every combination of its parameters with the same seeds, in shards that machines can share. And its directory: a file for each shard,
// to which each run adds a line. Whoever was killed goes on after its last whole line, and results come from the lines alone.
import { createHash } from 'node:crypto';
import { existsSync, readdirSync, readFileSync, statfsSync } from 'node:fs';
import { basename, join } from 'node:path';
import { formatBytes } from '../../../core/format.js';
import { invalidRequest, PeersterError } from '../../../core/protocol/errors.js';
import { Random } from '../../../core/protocol/random.js';
import { SETTING_DEFINITIONS } from '../../../core/protocol/settings.js';
import { ensureDirectory } from '../../../node/storage/ensure-directory.js';
import { PUBLIC_MODE, removeAbandoned, replaceFile } from '../../../node/storage/partial-files.js';
import { type Provenance, provenanceInWords } from '../../report/provenance.js';
import { isPreciseEnough, type SweepParameter, type SweepResults, type SweepRun } from '../../report/sweep/measures.js';
import type { EngineKind } from '../../scenario/scenario-node.js';
import { type FileOverride, findPath, parseAssignment } from '../../scenario/yaml/overrides.js';
import { bytes, duration, fraction } from '../../scenario/yaml/shape/units.js';

/** All runs of a sweep: each combination of the parameters' values with the same seeds. */
interface SweepPlan {
  readonly parameters: readonly SweepParameter[];
  /** The first seed; each further run of a combination has the next one. */
  readonly seed: number;
  /** Of each combination; with `until` the most of them. */
  readonly runs: number;
  /** Half the width of the main measure's interval, as a share of its median, with which a combination ends. */
  readonly until?: number | undefined;
}

/** The place of a run in its sweep. */
export interface PlannedRun {
  /** Runs are numbered seed by seed, so that more runs only add numbers. */
  readonly number: number;
  /** A place in `combinationsOf`. */
  readonly combination: number;
  readonly seed: number;
}

/** A share of the runs of a sweep. */
export interface SweepShard {
  /** From 1. */
  readonly shard: number;
  readonly shards: number;
}

/** The values of each combination, in the order of the parameters. The last parameter changes fastest. */
export function combinationsOf(parameters: readonly SweepParameter[]): readonly (readonly string[])[] {
  return parameters.reduce<readonly (readonly string[])[]>(
    (before, { values }) => before.flatMap((combination) => values.map((value) => [...combination, value])),
    [[]],
  );
}

/** What the values of a combination change in the network file. */
export function changesOf(parameters: readonly SweepParameter[], values: readonly string[]): readonly FileOverride[] {
  return parameters.map(({ name }, at) => ({ name, value: values[at] as string }));
}

export function countCombinations(parameters: readonly SweepParameter[]): number {
  return parameters.reduce((count, { values }) => count * values.length, 1);
}

/** In the order of their numbers. */
export function runsOf({ parameters, seed, runs }: SweepPlan): readonly PlannedRun[] {
  const combinations = countCombinations(parameters);
  return Array.from({ length: combinations * runs }, (_, number) => ({
    number,
    combination: number % combinations,
    seed: seed + Math.floor(number / combinations),
  }));
}

/**
 * The shard of a run, from 1. Of each `shards` runs that follow one another every shard has one, chosen at random, so that all shards have runs of slow and of
 * quick combinations.
 */
export function shardOf(number: number, shards: number): number {
  const turn = new Random(Math.floor(number / shards)).below(shards);
  return ((number + turn) % shards) + 1;
}

/** The shard that plays a run. With `until` all runs of a combination are in one shard: only there it is known when they are enough. */
export function shardOfRun({ until }: SweepPlan, { number, combination }: PlannedRun, shards: number): number {
  return shardOf(until === undefined ? number : combination, shards);
}

/** The values of a parameter for a table, with the unit that they have in common. */
interface Cells {
  readonly unit: string | undefined;
  readonly cells: readonly string[];
}

/** Durations are numbers of ms, sizes are numbers of bytes, and shares are from 0 to 1. Anything else is as it is written: `007` may be a name. `unit`: of bare numbers. */
export function cellsOf(written: readonly string[], unit?: string): Cells {
  const values = written.map((value) => value.replaceAll(/^["']|["']$/g, ''));
  const numbers = values.map((value) => (/^[-+]?[\d.]+(e[-+]?\d+)?$/i.test(value) ? Number(value) : undefined));
  const convert = (parse: (value: unknown) => number | undefined): readonly string[] | undefined => {
    const cells = values.map((value, at) => numbers[at] ?? parse(value));
    return cells.includes(undefined) ? undefined : cells.map(String);
  };
  const hasUnits = numbers.includes(undefined);
  if (!hasUnits && unit === undefined) return { unit, cells: values };
  const ms = hasUnits || unit === 'ms' ? convert((value) => duration.parse(value)) : undefined;
  if (ms !== undefined) return { unit: 'ms', cells: ms };
  const sizes = hasUnits || unit === 'bytes' ? convert((value) => bytes.parse(value)) : undefined;
  if (sizes !== undefined) return { unit: 'bytes', cells: sizes };
  return { unit: undefined, cells: convert((value) => fraction.parse(value)) ?? values };
}

/** What every run has of its own, or what only names a network: [name, what to do instead]. */
const NOT_VARIED: Readonly<Record<string, string>> = {
  seed: 'each run has its own seed; use --runs and --seed',
  engine: 'use --engine instead',
  name: 'this key does not affect the results',
  description: 'this key does not affect the results',
  pcap: 'sweeps do not write packet captures',
};

/** A parameter as `loss=0,5%`: its name and its values as in a network file. Throws INVALID_REQUEST. */
export function parseParameter(text: string): SweepParameter {
  const { name, values } = parseAssignment(text);
  const instead = NOT_VARIED[name];
  if (instead !== undefined) throw invalidRequest(`cannot vary ${name}: ${instead}`);
  const [part, setting] = findPath(name);
  const { unit, cells } = cellsOf(values, part === 'settings' ? unitOfSetting(setting) : undefined);
  const twice = values.find((_, at) => cells.indexOf(cells[at] as string) < at);
  if (twice !== undefined) throw invalidRequest(`duplicate value ${twice} for parameter ${name}; list each value once`);
  return { name, column: unit === undefined ? name : `${name}_${unit}`, values, cells };
}

/** Throws INVALID_REQUEST where two of them are the same place in the file. */
export function checkParameters(parameters: readonly SweepParameter[]): void {
  const places = parameters.map(({ name }) => findPath(name).join('.'));
  const twice = parameters.find((_, at) => places.indexOf(places[at] as string) < at);
  if (twice !== undefined)
    throw invalidRequest(`parameter ${twice.name} is specified twice; put all of its values in one list`);
}

function unitOfSetting(name = ''): string | undefined {
  return Object.hasOwn(SETTING_DEFINITIONS, name)
    ? SETTING_DEFINITIONS[name as keyof typeof SETTING_DEFINITIONS].unit
    : undefined;
}

const PROVENANCE = 'provenance.json';
const SHARD_NAME = /^shard-(\d+)-of-(\d+)\.jsonl$/;
/** Bytes that a run takes in the file of its shard, with some more for long lists of broken assertions. */
const RUN_BYTES = 600;

/** A directory with the finished runs of a sweep: a file for each shard, which is there as a whole or not at all. Several machines may share it. */
export class SweepDirectory {
  readonly header: ShardHeader;

  private constructor(
    readonly path: string,
    readonly sweep: SweepProvenance,
  ) {
    this.header = { sweep: fingerprintOfSweep(sweep), version: sweep.version };
  }

  /** The directory of a sweep that has begun. Throws INVALID_REQUEST where there is none. */
  static open(path: string): SweepDirectory {
    const sweep = readProvenance(path);
    if (sweep === undefined) throw invalidRequest(`${path} is not a sweep directory: ${PROVENANCE} is missing`);
    return new SweepDirectory(path, sweep);
  }

  /** Begins a sweep in a directory, or goes on with it: the directory's sweep has as many runs as the last command says. Throws INVALID_REQUEST for the directory of another sweep, and DISK_FAILED where nothing can be written. */
  static begin(path: string, sweep: SweepProvenance): SweepDirectory {
    const before = readProvenance(path);
    const difference =
      before && CONDITIONS.find(([, valueOf]) => JSON.stringify(valueOf(before)) !== JSON.stringify(valueOf(sweep)));
    if (difference !== undefined)
      throw invalidRequest(
        `${path} contains results from a sweep with a different ${difference[0]}; use another directory`,
      );
    const isNew = before?.runs !== sweep.runs || before.until !== sweep.until;
    const directory = new SweepDirectory(path, isNew ? sweep : before);
    directory.prepare(countCombinations(sweep.parameters) * sweep.runs * RUN_BYTES);
    if (isNew) directory.write(PROVENANCE, `${JSON.stringify(sweep, undefined, 2)}\n`);
    return directory;
  }

  /** The runs of all shards. Throws INVALID_REQUEST for a file that does not belong here. */
  readRuns(): FinishedRuns {
    const runs: FinishedRuns = new Map();
    for (const { name } of this.listShards()) readShard(join(this.shardDirectory, name), this.header, runs);
    return runs;
  }

  pathOf({ shard, shards }: SweepShard): string {
    return join(this.shardDirectory, `shard-${shard}-of-${shards}.jsonl`);
  }

  /** Into how many shards the sweep was divided, as the files show. */
  get shards(): number {
    return this.listShards().reduce((most, { shards }) => Math.max(most, shards), 1);
  }

  /** Writes a result beside the shards, and returns its path. Throws DISK_FAILED. */
  write(name: string, text: string): string {
    const path = join(this.path, name);
    writeResult(path, text);
    return path;
  }

  private get shardDirectory(): string {
    return join(this.path, 'shards');
  }

  /** In an order that does not depend on the file system. */
  private listShards(): readonly { readonly name: string; readonly shards: number }[] {
    const names = existsSync(this.shardDirectory) ? readdirSync(this.shardDirectory).sort() : [];
    return names
      .filter((name) => SHARD_NAME.test(name))
      .map((name) => ({ name, shards: Number(SHARD_NAME.exec(name)?.[2]) }));
  }

  /** Throws DISK_FAILED unless so many bytes can be written. */
  private prepare(bytes: number): void {
    try {
      ensureDirectory(this.shardDirectory);
    } catch (error) {
      throw new PeersterError('DISK_FAILED', `cannot write to ${this.path}: ${(error as Error).message}`);
    }
    removeAbandoned(this.shardDirectory);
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
  const file = join(path, PROVENANCE);
  if (!existsSync(file)) return undefined;
  try {
    const sweep = JSON.parse(readFileSync(file, 'utf8')) as SweepProvenance | null;
    if (!Array.isArray(sweep?.parameters)) throw new Error('not a sweep description');
    return sweep;
  } catch (error) {
    throw invalidRequest(
      `cannot read ${file}: ${(error as Error).message}; delete the file and rerun the sweep to recreate it`,
    );
  }
}

/** The runs that a sweep needs: with `until` fewer than planned. Where runs are missing, all later ones of their combination may be needed. */
export function neededRuns(plan: SweepPlan, finished: FinishedRuns): readonly PlannedRun[] {
  const { until } = plan;
  if (until === undefined) return runsOf(plan);
  return byCombination(runsOf(plan)).flatMap((runs) => [...runsUntil(runs, until, finished)]);
}

/**
 * The runs of a combination, in the order of their seeds, until those that are over are precise enough. Who plays them adds each to `finished` before
 * taking the next one, so that their number depends on the runs alone.
 */
export function* runsUntil(runs: readonly PlannedRun[], until: number, finished: FinishedRuns): Generator<PlannedRun> {
  const over: SweepRun[] = [];
  for (const [place, run] of runs.entries()) {
    if (over.length === place && isPreciseEnough(over, until)) return;
    yield run;
    const result = finished.get(run.number);
    if (result !== undefined) over.push(result);
  }
}

/** Runs in a list for each combination, in their order. */
export function byCombination(runs: readonly PlannedRun[]): readonly (readonly PlannedRun[])[] {
  const all = new Map<number, PlannedRun[]>();
  for (const run of runs) {
    const list = all.get(run.combination);
    if (list === undefined) all.set(run.combination, [run]);
    else list.push(run);
  }
  return [...all.values()];
}

/** Finished runs by their numbers. */
export type FinishedRuns = Map<number, SweepRun>;

/** The first line of a shard's file. */
interface ShardHeader {
  readonly sweep: string;
  readonly version: string;
}

/** Replaces the file of a shard: lines of JSON, of which the first says to which sweep it belongs. Throws DISK_FAILED. */
function writeShard(path: string, header: ShardHeader, runs: FinishedRuns): void {
  const lines = [...runs].sort(([one], [other]) => one - other).map(([number, run]) => ({ run: number, ...run }));
  writeResult(path, [header, ...lines].map((line) => `${JSON.stringify(line)}\n`).join(''));
}

/** Adds the runs of a shard's file, if it is there, to others. Throws INVALID_REQUEST for a damaged file, and for one of another sweep or version. */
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
      `cannot read ${path}: ${(error as Error).message}; delete the file and rerun the sweep to repeat its runs`,
    );
  }
}

/** JSON has no Infinity, which stands for what was never reached: it is written as null. */
function reviveRun(run: SweepRun): SweepRun {
  const measures = Object.entries(run.metrics).map(([column, value]) => [column, value ?? Number.POSITIVE_INFINITY]);
  return { ...run, metrics: Object.fromEntries(measures) as SweepRun['metrics'] };
}

/** Share of the time played so far that a process loses at most when it is killed. */
const MOST_LOST = 0.1;
/** Ms from one save to the next: many processes may share the disk. */
const [SHORTEST_INTERVAL, LONGEST_INTERVAL] = [250, 30_000];
/** Share of the time in which a slow disk is written to at most. */
const MOST_SAVING = 0.02;

/** The finished runs of one shard, which are saved now and then. Another process that plays the same shard at once adds to them. */
export class ShardRecorder {
  private readonly runs: FinishedRuns = new Map();
  private readonly startedAt = performance.now();
  private nextSave = 0;

  /** Throws what `save` throws: a directory that cannot be written is found before the first run. */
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

  /** Throws what readShard and writeShard throw. */
  save(): void {
    const began = performance.now();
    readShard(this.path, this.header, this.runs);
    writeShard(this.path, this.header, this.runs);
    const now = performance.now();
    const interval = Math.min(Math.max((now - this.startedAt) * MOST_LOST, SHORTEST_INTERVAL), LONGEST_INTERVAL);
    this.nextSave = now + Math.max(interval, (now - began) / MOST_SAVING);
  }
}

/** What a sweep was made from and by. Its command is for all shards, without its directory; `settings` are those of the first combination. */
export interface SweepProvenance extends SweepPlan, Provenance {
  /** Of the network. */
  readonly title: string;
  readonly engine: EngineKind;
}

/** What decides the result of a run, in words. Directories and commands do not, nor does the number of runs. */
const CONDITIONS: readonly (readonly [what: string, valueOf: (sweep: SweepProvenance) => unknown])[] = [
  ['Peerster version', ({ version }) => version],
  ['network file, graph, trace or strategy', ({ files }) => files.map(({ sha256 }) => sha256)],
  ['list of parameter values', ({ parameters }) => parameters.map(({ name, values }) => [name, values])],
  ['engine', ({ engine }) => engine],
  ['first seed', ({ seed }) => seed],
];

/** A hash that sweeps with the same runs have in common. */
function fingerprintOfSweep(sweep: SweepProvenance): string {
  const conditions = CONDITIONS.map(([, valueOf]) => valueOf(sweep));
  return createHash('sha256').update(JSON.stringify(conditions)).digest('hex').slice(0, 16);
}

/** The finished runs by their combinations. They depend on nothing but the runs: not on the shards, the order, or the machine. */
export function resultsOf(sweep: SweepProvenance, finished: FinishedRuns): SweepResults {
  const { title, parameters } = sweep;
  const combinations = combinationsOf(parameters).map((values) => ({ values, runs: [] as SweepRun[] }));
  for (const { number, combination } of neededRuns(sweep, finished)) {
    const run = finished.get(number);
    if (run !== undefined) combinations[combination]?.runs.push(run);
  }
  return { title, provenance: provenanceInWords(sweep), parameters, combinations };
}

/** Writes a file as a whole, or leaves the old one as it is. Throws DISK_FAILED with its name. */
function writeResult(path: string, text: string): void {
  try {
    replaceFile(path, text, PUBLIC_MODE);
  } catch (error) {
    throw new PeersterError('DISK_FAILED', `cannot write ${path}: ${(error as Error).message}`);
  }
}
