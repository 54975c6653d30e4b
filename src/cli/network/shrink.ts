import { closeSync, existsSync, openSync, realpathSync, rmSync } from 'node:fs';
import { dirname, relative, resolve } from 'node:path';
import { formatCount } from '../../core/format.js';
import { escapeUnprintable } from '../../node/logging/line-formatter.js';
import { formatSeconds } from '../../testbed/checker/format.js';
import type { ShrinkSearch } from '../../testbed/runner/shrink/search.js';
import type { LostMoment } from '../../testbed/runner/shrink/shrink.js';
import { type ShrinkResult, shrink, sizeOf } from '../../testbed/runner/shrink/shrink.js';
import { drawStory, type Story } from '../../testbed/runner/shrink/story.js';
import { formatShellWord } from '../../testbed/scenario/programs/commands.js';
import type { Scenario } from '../../testbed/scenario/scenario.js';
import { formatNetworkFile } from '../../testbed/scenario/yaml/write/network-file.js';
import { parseMs } from '../commander-command.js';
import { showRecipes } from '../external-programs.js';
import { ExplainedError, type Io, UsageError, writeOutput } from '../io.js';
import { ProgressLine } from '../output/format-values.js';
import type { ProgramFlags } from './options.js';
import type { RunFlags } from './read-network-file.js';
import {
  formatScenarioFlags,
  mapPaths,
  readChangedScenario,
  readNetworkText,
  toFileName,
  variantsOf,
} from './read-network-file.js';

/** Writes the smallest network file that fails in the same way, unless this one is it. Throws an Error of one line where the run does not fail. */
export async function shrinkFile(file: string, flags: ShrinkFlags, io: Io): Promise<void> {
  const within = parseMs(flags.timeout, '--timeout');
  const scenario = await readScenario(file, flags, io);
  const to = flags.output ?? freeFile(`${toFileName(scenario.name)}-minimal.yaml`);
  checkTarget(to, file);
  const seed = flags.seed ?? scenario.seed ?? 1;
  const result = await search(scenario, { seed, within, invariants: flags.invariants === true }, io);
  if (result === undefined) {
    const command = `peerster network run ${formatShellWord(file)} --runs 100${formatScenarioFlags(flags)}`;
    throw new Error(
      `nothing to shrink: ${scenario.name} passes with seed ${seed} on the emulated engine; to find a failing seed, run: ${command}`,
    );
  }
  const format = (found: Scenario, comments?: readonly string[]): string =>
    formatNetworkFile({ ...withPathsFrom(dirname(to), found), name: '' }, comments); // it is called as its file
  const isNew = flags.output !== undefined || format(result.smallest.scenario) !== format(scenario);
  if (isNew) write(to, format(result.smallest.scenario, formatComments(result, to, flags)), io);
  if (to !== '-') io.out(formatResult(result, isNew ? to : undefined, flags));
  if (flags.diagram !== undefined) writePicture(flags.diagram, result, io);
}

/** Throws UsageError for a scenario that cannot be shrunk. */
async function readScenario(file: string, flags: ShrinkFlags, io: Io): Promise<Scenario> {
  const source = await readNetworkText(file, io);
  const scenario = await readChangedScenario(source, flags, io);
  if (scenario.programs.some(({ program }) => program.interface !== 'stdio'))
    throw new UsageError(
      `cannot shrink ${file}: its external nodes run in real time and are not deterministic; shrinking requires "interface: stdio" (see docs/reference/stdio-protocol.md)`,
    );
  const [variant] = await variantsOf(scenario, flags, source);
  return { ...variant.scenario, programs: showRecipes(variant.scenario.programs, io) };
}

/** Throws UsageError where there is such a file: it may be somebody's. */
function freeFile(file: string): string {
  if (existsSync(file))
    throw new UsageError(`${file} already exists; delete it or choose a different path with --output`);
  return file;
}

/** Throws UsageError for a file that cannot be written, and for the one that is to be shrunk: the search takes long, and nothing is to be lost. */
function checkTarget(to: string, source: string): void {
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

/** Writes what was found. If that fails all the same, the error has the text. */
function write(to: string, text: string, io: Io): void {
  try {
    writeOutput(to, text, io);
  } catch (error) {
    throw new ExplainedError(`${(error as Error).message}; the reduced network file is printed below:`, text);
  }
}

async function search(
  scenario: Scenario,
  options: { readonly seed: number; readonly within: number; readonly invariants: boolean },
  io: Io,
): Promise<ShrinkResult | undefined> {
  const progressLine = new ProgressLine(io);
  const startedAt = performance.now();
  const onPlayed = ({ best, played }: ShrinkSearch): void => {
    const seconds = Math.round((performance.now() - startedAt) / 1_000);
    if (progressLine.isDue())
      progressLine.show(`${scenario.name}: reduced to ${formatSize(best)} after ${played} runs (${seconds} s)`);
  };
  try {
    return await shrink(scenario, { ...options, signal: io.stopSignal(), onPlayed });
  } catch (error) {
    if (io.stopSignal().aborted)
      throw new Error(`${scenario.name}: interrupted before shrinking started`, { cause: error });
    throw error;
  } finally {
    progressLine.clear();
  }
}

/** The scenario with its paths as a file in a directory has them. */
function withPathsFrom(directory: string, scenario: Scenario): Scenario {
  return mapPaths(scenario, (path) => {
    const near = relative(resolve(directory), path);
    return near.startsWith('.') ? near : `./${near}`;
  });
}

/** The options of `peerster network shrink`. */
export interface ShrinkFlags extends ProgramFlags, Pick<RunFlags, 'seed' | 'strategy' | 'set' | 'invariants'> {
  /** A duration, as 1min. */
  readonly timeout: string;
  readonly output?: string;
  /** The file of an SVG. */
  readonly diagram?: string;
}

/** The command that shrinks a run of a network file. */
export function formatShrinkCommand(file: string, seed: number, flags: Omit<ShrinkFlags, 'timeout'>): string {
  return `peerster network shrink ${formatShellWord(file)} --seed ${seed}${formatScenarioFlags(flags)}${flags.invariants === true ? ' --invariants' : ''}`;
}

/** As `2 nodes, 1 link, 3 steps, 1 message`. */
function formatSize(scenario: Scenario): string {
  const { nodes, links, steps, messages } = sizeOf(scenario);
  return [
    formatCount(nodes, 'node'),
    formatCount(links, 'link'),
    formatCount(steps, 'step'),
    formatCount(messages, 'message'),
  ].join(', ');
}

/** The comments at the beginning of the new file. */
function formatComments(
  { original, smallest, moment, story }: ShrinkResult,
  file: string,
  flags: ShrinkFlags,
): readonly string[] {
  const { name, seed } = original.scenario;
  return [
    `Minimal reproduction of the failure in ${name} with seed ${seed}: ${formatSize(smallest.scenario)} (originally ${formatSize(original.scenario)}).`,
    `Failure: ${smallest.failure.description}`,
    ...(moment === undefined ? [] : [`Failure became inevitable ${formatMoment(moment)}`]),
    ...formatStory(story),
    ...(file === '-' ? [] : [`To reproduce, run: ${playCommand(file, flags)}`]),
  ];
}

/** What was found, as text. `file`: what was written, if anything. */
function formatResult(result: ShrinkResult, file: string | undefined, flags: ShrinkFlags): string {
  const { original, smallest, played, isDone, moment, story } = result;
  return [
    `failure  ${smallest.failure.description}`,
    ...(moment === undefined ? [] : [`cause    ${formatMoment(moment)}`]),
    ...formatStory(story),
    `before   ${formatSize(original.scenario)}`,
    `after    ${formatSize(smallest.scenario)} (found in ${formatCount(played, 'run')})`,
    ...(isDone ? [] : ['         the search stopped early; a longer --timeout may find a smaller network']),
    file === undefined
      ? 'output   no file written because no smaller network was found'
      : `output   ${file}; to reproduce, run: ${playCommand(file, flags)}`,
    '',
  ].join('\n');
}

/** Each datagram and answer on a line, and the requirement: the same as the picture has. */
function formatStory(story: Story | undefined): readonly string[] {
  if (story === undefined) return [];
  const steps = story.steps.map(({ at, from, to, text, kind }) => {
    const who = to === undefined ? from : `${from} -> ${to} `;
    return `${kind.padEnd(9)}${formatSeconds(at)}  ${who} ${text}`;
  });
  return [...steps, `violates ${story.requirement}`].map(escapeUnprintable);
}

/** Says so where there is no story to draw. */
function writePicture(file: string, { smallest, story }: ShrinkResult, io: Io): void {
  if (story === undefined)
    io.err(`${file} was not written because no incorrect response from an external node was found\n`);
  else writeOutput(file, drawStory(story, smallest.failure.description), io);
}

function playCommand(file: string, { invariants }: ShrinkFlags): string {
  return `peerster network run ${formatShellWord(file)}${invariants === true ? ' --invariants' : ''}`;
}

/** As `at 3.2 s: the cut began before n4 had told anybody`. */
function formatMoment({ at, reason }: LostMoment): string {
  return `at ${at / 1_000} s: ${reason}`;
}
