// Reads a network file and applies the command-line options to it. Every command that accepts a network file uses this
// module.
//
// `--set` overrides individual values during parsing, and referenced files are resolved relative to the network file.
// `--node` and `--attach` then replace parts of the scenario. Every file that is read is recorded in `sources`, so that
// reports can list their inputs.

import { existsSync, statSync } from 'node:fs';
import { basename, dirname, extname, relative, resolve } from 'node:path';
import { isStrategyName } from '../../core/dissemination/built-in-strategies.js';
import { describeReadError, readDataFile } from '../../system/read-bounded.js';
import {
  type FileOverride,
  formatOverride,
  parseAssignment,
  parseNetworkFileWithOverrides,
} from '../../testbed/network-file/overrides.js';
import { YamlFileError } from '../../testbed/network-file/yaml-file.js';
import { checkNodesFitInHeap } from '../../testbed/runner/check-heap.js';
import { largestHeapBytes } from '../../testbed/runner/workers/heap-sizing.js';
import { mapCredentialPaths } from '../../testbed/scenario/attached-node.js';
import type { ScenarioReplacements } from '../../testbed/scenario/checks/scenario.js';
import type { Movement } from '../../testbed/scenario/mobility/plan-mobility.js';
import { defaultEngineFor } from '../../testbed/scenario/programs/external-program.js';
import type { Scenario } from '../../testbed/scenario/scenario.js';
import type { EngineKind } from '../../testbed/scenario/scenario-node.js';
import { mapStrategies, strategiesOf } from '../../testbed/scenario/strategy.js';
import { mapStrategyPath, parseStrategyReference } from '../../testbed/scenario/strategy-reference.js';
import { decodeText } from '../../text/utf8.js';
import { readInput, unreadableInput } from '../input.js';
import { type Io, UsageError, withUsageErrors } from '../io.js';
import { resolveAutoBuild } from '../programs/external-programs.js';
import { formatProgramFlags, resolveProgramAssignments } from '../programs/options.js';
import { readAttachedNodes } from './attached-nodes.js';
import type { ScenarioFlags } from './run-flags.js';

/**
 * Parses a network file and applies all options except --strategy and --compare, which `loadVariants` applies.
 *
 * @throws UsageError if the file or an option is invalid.
 */
export async function loadScenario(
  source: NetworkFileText,
  flags: ScenarioFlags & { readonly engine?: EngineKind | undefined },
  io: Io,
): Promise<Scenario> {
  const overrides = (flags.set ?? []).map(parseOverride);
  const choosesStrategy = (flags.strategy ?? flags.compare) !== undefined;
  if (choosesStrategy && overrides.some(({ name }) => /^strategy\b/.test(name)))
    throw new UsageError(
      "--set strategy cannot be combined with --strategy or --compare; append parameters to the module path instead, for example './my-strategy.ts?fanOut=2'",
    );
  // External programs also override the strategy, because built-in nodes use rumor mongering when they run with them.
  const isStrategyReplaced = choosesStrategy || flags.attach !== undefined || formatProgramFlags(flags) !== '';
  const isTopologyAdvisory = flags.interface === 'maelstrom';
  const toRun = ({ engine, programs }: Scenario) => ({
    engine: flags.attach === undefined ? (flags.engine ?? engine) : 'attached',
    programs: resolveProgramAssignments(flags, programs),
  });
  const replacements = { isStrategyReplaced, isTopologyAdvisory, toRun };
  return applyFlags(await parseScenario(source, overrides, io, replacements), flags);
}

/**
 * Parses a network file with the given overrides, and makes the paths in the scenario absolute.
 *
 * @throws UsageError if the file or an override is invalid. Problems in the file are first printed to standard error.
 */
export async function parseScenario(
  { file, text, sources }: NetworkFileText,
  overrides: readonly FileOverride[],
  io: Pick<Io, 'err'>,
  replacements: ScenarioReplacements = {},
): Promise<Scenario> {
  const [label, directory] = [networkFileDisplayName(file), dirname(file)];
  try {
    const scenario = parseNetworkFileWithOverrides(
      text,
      label,
      overrides,
      (path) => readReferencedFile(directory, path, sources),
      replacements,
      (parsed) => {
        // A file that is only checked has no engine here, because it may run on a larger machine.
        if (replacements.toRun?.(parsed).engine === 'emulated')
          checkNodesFitInHeap(parsed.nodes.length, largestHeapBytes());
      },
    );
    await readStrategies(strategiesOf(scenario), directory, sources);
    const name = scenario.name === '' ? basename(label, extname(label)) : scenario.name;
    return { ...mapScenarioPaths(scenario, (path) => resolve(directory, path)), name };
  } catch (error) {
    throw error instanceof YamlFileError ? reportProblems(error, text, overrides, io) : error;
  }
}

/**
 * Returns a copy of the scenario with `toPath` applied to the paths of its strategies, programs, mobility traces,
 * credentials and captures.
 */
export function mapScenarioPaths(scenario: Scenario, toPath: (path: string) => string): Scenario {
  const { programs, attached, pcap, mobility } = scenario;
  const mapTrace = (each: Movement): Movement =>
    'source' in each ? { ...each, source: { ...each.source, path: toPath(each.source.path) } } : each;
  return {
    ...mapStrategies(scenario, (strategy) => mapStrategyPath(strategy, toPath)),
    pcap: pcap === undefined ? undefined : toPath(pcap),
    programs: programs.map(({ nodes, program }) => {
      const { directory } = program;
      return { nodes, program: { ...program, directory: directory === undefined ? undefined : toPath(directory) } };
    }),
    mobility: mobility && { ...mobility, movements: mobility.movements.map(mapTrace) },
    attached: mapCredentialPaths(attached, toPath),
  };
}

/**
 * Returns the UsageError for an invalid network file. If a --set override caused the failure, the error names that
 * override. Otherwise, the validation errors are printed to standard error.
 */
function reportProblems(
  { message, file, problems }: YamlFileError,
  text: string,
  overrides: readonly FileOverride[],
  io: Pick<Io, 'err'>,
): UsageError {
  const lines = text.split('\n').length;
  const overrideProblems = problems.flatMap(({ line, message: problem }) => {
    const override = overrides[line - lines - 1];
    return override === undefined ? [] : [`${formatOverride(override)}: ${problem}`];
  });
  if (overrideProblems.length > 0) return new UsageError(overrideProblems.join('; '));
  io.err(`${message}\n`);
  const subject = overrides.length === 0 ? file : `${file} with ${overrides.map(formatOverride).join(', ')}`;
  return new UsageError(
    `${subject} has ${problems.length === 1 ? '1 error' : `${problems.length} errors`}; see docs/reference/network-file.md for the file format`,
  );
}

/** An input file, with its path as written on the command line or in the network file. */
export type InputFile = readonly [path: string, bytes: Uint8Array];

/** The unparsed text of a network file, and the input files read so far. */
export interface NetworkFileText {
  /** Path of the network file, or `-` for standard input. */
  readonly file: string;
  readonly text: string;
  /** The network file, followed by the files that were read for it. */
  readonly sources: InputFile[];
}

/** Reads a network file, or standard input if `file` is `-`. Throws UsageError if the input cannot be read as text. */
export async function readNetworkText(file: string, io: Io): Promise<NetworkFileText> {
  if (file !== '-' && existsSync(file) && statSync(file).isDirectory())
    throw new UsageError(`${file} is a directory, not a network file`);
  const bytes = await readInput(file, io, 'a network file', 'yamlFile');
  try {
    return { file, text: decodeText(bytes), sources: [[file, bytes]] };
  } catch (error) {
    throw unreadableInput(file, error);
  }
}

/**
 * Reads a text file that a network file references. The error message omits the path because the parser prepends it.
 */
function readReferencedFile(directory: string, path: string, sources: InputFile[]): string {
  try {
    return decodeText(readSource(directory, path, sources));
  } catch (error) {
    throw new Error(describeReadError(error), { cause: error });
  }
}

/** Returns the display name of a network file, for use in messages. */
export function networkFileDisplayName(file: string): string {
  return file === '-' ? 'standard input' : file;
}

/**
 * Reads a file and adds it to `sources`, unless it is already there. A sweep reads the same files for every
 * combination.
 */
function readSource(directory: string, path: string, sources: InputFile[]): Uint8Array {
  const bytes = readDataFile(resolve(directory, path));
  if (!sources.some(([known, before]) => known === path && bytes.equals(before))) sources.push([path, bytes]);
  return bytes;
}

/**
 * Applies --attach and the external node options to a scenario. The default engine depends on which interface the
 * external programs use.
 */
async function applyFlags(scenario: Scenario, flags: ScenarioFlags): Promise<Scenario> {
  const programs = await resolveAutoBuild(resolveProgramAssignments(flags, scenario.programs));
  const attached = readAttachedNodes(flags, programs);
  if (flags.attach !== undefined) return { ...scenario, engine: 'attached', attached };
  return programs.length === 0 ? scenario : { ...scenario, engine: defaultEngineFor(programs), programs };
}

export function parseOverride(text: string): FileOverride {
  const { name, values } = withUsageErrors(() => parseAssignment(text));
  const [value, ...more] = values as [string, ...string[]];
  if (more.length > 0)
    throw new UsageError(
      `invalid --set value "${text}": expected a single value; use "peerster network sweep --vary" to try several`,
    );
  return { name, value };
}

/**
 * Adds the modules of the custom strategies and their local imports to `sources`, with paths relative to `directory`.
 */
export async function readStrategies(
  strategies: readonly string[],
  directory: string,
  sources: InputFile[],
): Promise<void> {
  const modules = new Set(
    strategies.filter((strategy) => !isStrategyName(strategy)).map((strategy) => parseStrategyReference(strategy).path),
  );
  for (const path of modules) {
    const module = resolve(directory, path);
    if (statSync(module, { throwIfNoEntry: false })?.isFile() !== true) continue;
    readSource(directory, path, sources);
    const { listSources } = await import('../../testbed/strategies/compile.js');
    for (const source of await listSources(module))
      if (source !== module) readSource(directory, relative(resolve(directory), source), sources);
  }
}
