// `peerster network shrink FILE`: reduces a failing run to a minimal reproduction and writes it as a new network file.
// This file handles the options and the output. The search itself is the testbed's `shrink` function.

import { closeSync, existsSync, openSync, realpathSync, rmSync } from 'node:fs';
import { dirname, relative, resolve } from 'node:path';
import { formatSeconds } from '../../../testbed/checker/format.js';
import { formatNetworkFile } from '../../../testbed/network-file/write/network-file.js';
import { type Counterexample, renderCounterexample } from '../../../testbed/runner/shrink/counterexample.js';
import type { ShrinkSearch } from '../../../testbed/runner/shrink/search.js';
import { type FailurePoint, type ShrinkResult, shrink, sizeOf } from '../../../testbed/runner/shrink/shrink.js';
import type { Task } from '../../../testbed/runner/workers/worker-process.js';
import { formatShellWord } from '../../../testbed/scenario/programs/commands.js';
import type { Scenario } from '../../../testbed/scenario/scenario.js';
import { ErrorWithHint } from '../../../text/error-with-hint.js';
import { escapeUnprintable } from '../../../text/escape.js';
import { formatCount } from '../../../text/format.js';
import { type Io, UsageError, writeOutput } from '../../io.js';
import { parseDurationMs } from '../../parser/values.js';
import { applyAndPrintRecipes } from '../../programs/external-programs.js';
import type { ProgramFlags } from '../../programs/options.js';
import { loadScenario, mapScenarioPaths, readNetworkText } from '../read-network-file.js';
import { formatScenarioFlags, type RunFlags, toFileName } from '../run-flags.js';
import { loadVariants } from '../scenario-variants.js';
import { withWorkerPool } from '../with-worker-pool.js';

/**
 * Searches for the smallest network that fails in the same way as `file`, and writes it to a new network file. If no
 * smaller network is found, a file is written only if --output is set.
 *
 * @throws Error if the run does not fail.
 */
export async function shrinkNetworkFile(file: string, flags: ShrinkFlags, io: Io): Promise<void> {
  const timeoutMs = parseDurationMs(flags.timeout ?? '1min', '--timeout');
  const scenario = await readScenario(file, flags, io);
  const to = flags.output ?? requireUnusedPath(`${toFileName(scenario.name)}-minimal.yaml`);
  checkOutputPath(to, file);
  const seed = flags.seed ?? scenario.seed ?? 1;
  const result = await search({ scenario, seed, timeoutMs, invariants: flags.invariants === true }, io);
  if (result === undefined) {
    const command = `peerster network run ${formatShellWord(file)} --runs 100${formatScenarioFlags(flags)}`;
    throw new Error(
      `nothing to shrink: ${scenario.name} passes with seed ${seed} on the emulated engine; to find a failing seed, run: ${command}`,
    );
  }
  const format = (found: Scenario, comments?: readonly string[]): string =>
    // Omit the name so that the network is named after the new file.
    formatNetworkFile({ ...relativizePaths(dirname(to), found), name: '' }, comments);
  const isNew = flags.output !== undefined || format(result.smallest.scenario) !== format(scenario);
  if (isNew) write(to, format(result.smallest.scenario, formatComments(result, to, flags)), io);
  if (to !== '-') io.out(formatResult(result, isNew ? to : undefined, flags));
  if (flags.diagram !== undefined) writeDiagram(flags.diagram, result, io);
}

/** Reads the scenario to shrink. Throws UsageError if it has external nodes that run in real time. */
async function readScenario(file: string, flags: ShrinkFlags, io: Io): Promise<Scenario> {
  const source = await readNetworkText(file, io);
  const scenario = await loadScenario(source, { ...flags, engine: 'emulated' }, io);
  if (scenario.programs.some(({ program }) => program.interface !== 'stdio'))
    throw new UsageError(
      `cannot shrink ${file}: its external nodes run in real time and are not deterministic; shrinking requires "interface: stdio" (see docs/reference/stdio-protocol.md)`,
    );
  const [variant] = await loadVariants(scenario, flags, source);
  return { ...variant.scenario, programs: applyAndPrintRecipes(variant.scenario.programs, io) };
}

/**
 * Returns `file`, or throws UsageError if the file already exists. This check keeps the default output path from
 * overwriting a user's file.
 */
function requireUnusedPath(file: string): string {
  if (existsSync(file))
    throw new UsageError(`${file} already exists; delete it or choose a different path with --output`);
  return file;
}

/**
 * Throws UsageError if the output file is not writable or is the input file. The check precedes the search, which can
 * take a long time.
 */
function checkOutputPath(to: string, source: string): void {
  if (to === '-') return;
  const isThere = existsSync(to);
  if (isThere && source !== '-' && realpathSync(to) === realpathSync(source))
    throw new UsageError(`refusing to overwrite the input file ${to}; choose a different path with --output`);
  try {
    closeSync(openSync(to, 'a'));
    if (!isThere) rmSync(to);
  } catch (error) {
    throw new UsageError(`cannot write ${to}: ${(error as Error).message}`, { cause: error });
  }
}

/** Writes the reduced network file. If the write fails, the error includes the text so that the result is not lost. */
function write(to: string, text: string, io: Io): void {
  try {
    writeOutput(to, text, io);
  } catch (error) {
    throw new ErrorWithHint(`${(error as Error).message}; the reduced network file is printed below:`, text);
  }
}

interface ShrinkRequest {
  readonly scenario: Scenario;
  readonly seed: number;
  readonly timeoutMs: number;
  readonly invariants: boolean;
}

export const SHRINK_TASK: Task<ShrinkRequest, ShrinkResult | undefined> = {
  name: 'shrink',
  execute({ scenario, ...options }, { signal, onProgress }) {
    const startedAt = performance.now();
    const onTrial = ({ best, trialCount }: ShrinkSearch): void => {
      const seconds = Math.round((performance.now() - startedAt) / 1_000);
      onProgress(() => `${scenario.name}: reduced to ${formatSize(best)} after ${trialCount} runs (${seconds} s)`);
    };
    return shrink(scenario, { ...options, signal, onTrial });
  },
};

async function search(request: ShrinkRequest, io: Io): Promise<ShrinkResult | undefined> {
  const { scenario } = request;
  try {
    return await withWorkerPool({ scenarios: [scenario], engine: 'emulated' }, io, (pool) =>
      pool.execute(SHRINK_TASK, request),
    );
  } catch (error) {
    if (io.stopSignal().aborted)
      throw new Error(`${scenario.name}: interrupted before shrinking started`, { cause: error });
    throw error;
  }
}

/** Returns a copy of the scenario with its paths made relative to `directory`. */
function relativizePaths(directory: string, scenario: Scenario): Scenario {
  return mapScenarioPaths(scenario, (path) => {
    const relativePath = relative(resolve(directory), path);
    return relativePath.startsWith('.') ? relativePath : `./${relativePath}`;
  });
}

/** The options of `peerster network shrink`. */
export interface ShrinkFlags extends ProgramFlags, Pick<RunFlags, 'seed' | 'strategy' | 'set' | 'invariants'> {
  /** Time limit for the search, as a duration with a unit, for example 1min. */
  readonly timeout?: string;
  readonly output?: string;
  /** Path of the SVG diagram to write. */
  readonly diagram?: string;
}

/** Formats the command line that shrinks the run with the given seed. */
export function formatShrinkCommand(file: string, seed: number, flags: ShrinkFlags): string {
  return `peerster network shrink ${formatShellWord(file)} --seed ${seed}${formatScenarioFlags(flags)}${flags.invariants === true ? ' --invariants' : ''}`;
}

/** Formats the size of a scenario, for example `2 nodes, 1 link, 3 steps, 1 message`. */
function formatSize(scenario: Scenario): string {
  const { nodes, links, steps, messages } = sizeOf(scenario);
  return [
    formatCount(nodes, 'node'),
    formatCount(links, 'link'),
    formatCount(steps, 'step'),
    formatCount(messages, 'message'),
  ].join(', ');
}

/** Returns the comment lines for the top of the reduced network file. */
function formatComments(
  { original, smallest, failurePoint, counterexample }: ShrinkResult,
  file: string,
  flags: ShrinkFlags,
): readonly string[] {
  const { name, seed } = original.scenario;
  return [
    `Minimal reproduction of the failure in ${name} with seed ${seed}: ${formatSize(smallest.scenario)} (originally ${formatSize(original.scenario)}).`,
    `Failure: ${smallest.failure.description}`,
    ...(failurePoint === undefined ? [] : [`Failure became inevitable ${formatMoment(failurePoint)}`]),
    ...formatCounterexample(counterexample),
    ...(file === '-' ? [] : [`To reproduce, run: ${formatReproduceCommand(file, flags)}`]),
  ];
}

/**
 * Formats the result of the search as text.
 *
 * @param file Path of the reduced network file, or undefined if none was written.
 */
function formatResult(result: ShrinkResult, file: string | undefined, flags: ShrinkFlags): string {
  const { original, smallest, trialCount, isDone, failurePoint, counterexample } = result;
  return [
    `failure  ${smallest.failure.description}`,
    ...(failurePoint === undefined ? [] : [`cause    ${formatMoment(failurePoint)}`]),
    ...formatCounterexample(counterexample),
    `before   ${formatSize(original.scenario)}`,
    `after    ${formatSize(smallest.scenario)} (found in ${formatCount(trialCount, 'run')})`,
    ...(isDone ? [] : ['         the search stopped early; a longer --timeout may find a smaller network']),
    file === undefined
      ? 'output   no file written because no smaller network was found'
      : `output   ${file}; to reproduce, run: ${formatReproduceCommand(file, flags)}`,
    '',
  ].join('\n');
}

/**
 * Formats a counterexample with one line per step, followed by the violated requirement. The diagram shows the same
 * steps.
 */
function formatCounterexample(counterexample: Counterexample | undefined): readonly string[] {
  if (counterexample === undefined) return [];
  const steps = counterexample.steps.map(({ at, from, to, text, kind }) => {
    const actor = to === undefined ? from : `${from} -> ${to} `;
    return `${kind.padEnd(9)}${formatSeconds(at)}  ${actor} ${text}`;
  });
  return [...steps, `violates ${counterexample.requirement}`].map(escapeUnprintable);
}

/** Writes the diagram of the counterexample, or prints a note if there is no counterexample. */
function writeDiagram(file: string, { smallest, counterexample }: ShrinkResult, io: Io): void {
  if (counterexample === undefined)
    io.err(`${file} was not written because no incorrect response from an external node was found\n`);
  else writeOutput(file, renderCounterexample(counterexample, smallest.failure.description), io);
}

function formatReproduceCommand(file: string, { invariants }: ShrinkFlags): string {
  return `peerster network run ${formatShellWord(file)}${invariants === true ? ' --invariants' : ''}`;
}

/** Formats when and why the failure became inevitable, for example `at 3.2 s: REASON`. */
function formatMoment({ at, reason }: FailurePoint): string {
  return `at ${at / 1_000} s: ${reason}`;
}
