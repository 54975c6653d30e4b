// Repeats Vitest tests for PEERSTER_TEST_RUNS, and formats the command that replays one run.
//
// Each run is a separate test whose name ends in ` [run N]`. Vitest has no hook for multiplying tests, so a proxy of
// `test` registers the runs. Like Vitest, the proxy finds the fixtures that a function uses in its source text.

import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { relative } from 'node:path';
import { parseArgs } from 'node:util';
import { isMainThread } from 'node:worker_threads';
import type { TestContext } from 'vitest';
import type { TestSettings } from './test-settings.js';

type Task = TestContext['task'];
type Callable = (...args: unknown[]) => unknown;

const RUN_SUFFIX = / \[run (\d+)\]$/;
/** The directory in which the user runs Vitest, before any test can change it. */
const START_DIRECTORY = process.cwd();
/** Properties of `test` that register tests. */
const MODIFIERS = new Set<unknown>(['concurrent', 'sequential', 'only', 'fails']);
/** Methods of `test` whose result registers tests. */
const FACTORIES = new Set<unknown>(['for', 'skipIf', 'runIf', 'extend']);

/** Returns a variant of `test` that registers a test `runs` times if the test uses one of `fixtures`. */
export function multiplyRuns<Api>(test: Api, runs: number, fixtures: readonly string[] = ['startNetwork']): Api {
  if (runs === 1) return test;
  return new Proxy(test as Callable, {
    apply(register, _this, [name, ...rest]: unknown[]) {
      if (!usesAny(rest, fixtures)) return void register(name, ...rest);
      const title = typeof name === 'function' ? name.name : String(name);
      for (let run = 1; run <= runs; run++) register(`${title} [run ${run}]`, ...rest);
    },
    get(target, key) {
      const member = Reflect.get(target, key) as Callable;
      if (MODIFIERS.has(key)) return multiplyRuns(member, runs, fixtures);
      if (!FACTORIES.has(key)) return member;
      return (...args: unknown[]) =>
        multiplyRuns(member.apply(target, args), runs, key === 'extend' ? addDependents(fixtures, args) : fixtures);
    },
  }) as Api;
}

/** Returns `fixtures` and all fixtures in the arguments of `test.extend` that depend on them. */
function addDependents(fixtures: readonly string[], args: readonly unknown[]): readonly string[] {
  const [first, ...rest] = args;
  const definitions = Object.entries(typeof first === 'string' ? { [first]: rest } : (first as object));
  const found = definitions.find(([name, value]) => !fixtures.includes(name) && usesAny([value].flat(), fixtures));
  return found === undefined ? fixtures : addDependents([...fixtures, found[0]], args);
}

/** Returns whether a function among `values` has one of `fixtures` in its parameter list. */
function usesAny(values: readonly unknown[], fixtures: readonly string[]): boolean {
  const parameters = values.flatMap((value) =>
    typeof value === 'function' ? (/\([^)]*/.exec(String(value))?.[0].match(/[\w$]+/g) ?? []) : [],
  );
  return parameters.some((name) => fixtures.includes(name));
}

/** Returns the number of a run, starting at 1, or undefined if the test was not multiplied. */
export function runOf(task: Task): number | undefined {
  const match = RUN_SUFFIX.exec(task.name);
  return match === null ? undefined : Number(match[1]);
}

/** Returns the number of earlier runs of a test, including those from Vitest's `repeats` option. */
export function repetitionOf(task: Task): number {
  return ((runOf(task) ?? 1) - 1) * ((task.repeats ?? 0) + 1) + (task.result?.repeatCount ?? 0);
}

/** Returns a shell command that replays only this run. `seeds` are the seeds that the test did not specify. */
export function formatReplayCommand(
  task: Task,
  settings: TestSettings,
  seeds: ReadonlySet<number>,
  digests: readonly string[],
): string {
  const { engine, fixedSeed = '', baseSeed, runs } = settings;
  // PEERSTER_TEST_SEED would make different seeds equal. In that case, select the run from the original repetitions.
  const hasOneSeed = seeds.size === 1;
  const variables = hasOneSeed
    ? { PEERSTER_TEST_SEED: [...seeds][0], PEERSTER_TEST_RUNS: 1 }
    : { PEERSTER_TEST_SEED: fixedSeed, PEERSTER_DEFAULT_SEED: baseSeed, PEERSTER_TEST_RUNS: runs };
  const names = [hasOneSeed && runs > 1 ? task.name.replace(RUN_SUFFIX, '') : task.name];
  for (let { suite } = task; suite !== undefined; suite = suite.suite) names.unshift(suite.name);
  // For the option -t, Vitest joins the names with " > ".
  const pattern = `^${names.map((name) => name.replaceAll(/[\\^$.*+?()[\]{}|]/g, '\\$&')).join(' > ')}$`;
  const { PEERSTER_PROGRAM: program, PEERSTER_FAULTS: faults } = process.env;
  const environment = {
    ...(program && { PEERSTER_PROGRAM: program }),
    ...(engine && { PEERSTER_TEST_ENGINE: engine }),
    ...(faults && { PEERSTER_FAULTS: faults }),
    ...variables,
    ...(digests.some(Boolean) && { PEERSTER_TEST_DIGEST: digests.join() }),
  };
  return formatCommand(environment, [
    'npx',
    'vitest',
    'run',
    ...selectConfig(),
    ...selectFile(task.file),
    '-t',
    pattern,
  ]);
}

/** Appends a replay command to the server's `shrinkCommand`. In PowerShell, the replay consists of several statements. */
export function formatShrinkTestCommand(prefix: string, replayCommand: string): string {
  return `${prefix} ${process.platform === 'win32' ? quote(replayCommand) : replayCommand}`;
}

/** Formats a command and its environment variables for a POSIX shell or, on Windows, for PowerShell. */
export function formatCommand(environment: object, words: readonly string[]): string {
  const variables = Object.entries(environment);
  const command = words.map(quoteIfNeeded).join(' ');
  if (process.platform !== 'win32')
    return [...variables.map(([name, value]) => `${name}=${quoteIfNeeded(String(value))}`), command].join(' ');
  // PowerShell keeps the variables, which would fix the seed of later runs. PEERSTER_PROGRAM was already set.
  const resets = variables.flatMap(([name]) => (name === 'PEERSTER_PROGRAM' ? [] : `$env:${name}=$null`));
  return [...variables.map(([name, value]) => `$env:${name}=${quote(String(value))}`), command, ...resets].join('; ');
}

/**
 * Returns the `--config` option with which Vitest was started, if any. A worker does not receive the option, so it comes
 * from the command line of the main process.
 */
function selectConfig(): readonly string[] {
  const pid = isMainThread ? process.ppid : process.pid;
  try {
    const args =
      process.platform === 'linux'
        ? readFileSync(`/proc/${pid}/cmdline`, 'utf8').split('\0')
        : execFileSync('ps', ['-ww', '-o', 'args=', '-p', String(pid)], { encoding: 'utf8', stdio: 'pipe' }).split(
            /\s/,
          );
    const { config } = parseArgs({ args, options: { config: { type: 'string', short: 'c' } }, strict: false }).values;
    return typeof config === 'string' ? ['--config', config] : [];
  } catch {
    return []; // Windows has no `ps`.
  }
}

/** Returns the arguments that select a test file. The file's `name` is its path relative to the project's root. */
function selectFile({ filepath, name, projectName }: Task['file']): readonly string[] {
  if (projectName) return ['--project', projectName, name];
  const root = relative(START_DIRECTORY, filepath.slice(0, -name.length));
  return root === '' ? [name] : ['--root', root, name];
}

function quoteIfNeeded(word: string): string {
  return /^[\w./-]+$/.test(word) ? word : quote(word);
}

function quote(word: string): string {
  return `'${word.replaceAll("'", process.platform === 'win32' ? "''" : `'\\''`)}'`;
}
