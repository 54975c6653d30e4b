// Reads a network file and applies the command-line options to it. Every command that accepts a network file uses this
// module.
//
// `--set` overrides individual values during parsing, and referenced files are resolved relative to the network file.
// `--node`, `--attach`, `--strategy` and `--compare` then replace parts of the scenario. Every file that is read is
// recorded in `sources`, so that reports can list their inputs.

import { existsSync, realpathSync, statSync } from 'node:fs';
import { basename, dirname, extname, relative, resolve } from 'node:path';
import { isStrategyName } from '../../core/dissemination/built-in-strategies.js';
import { PeersterError } from '../../core/protocol/errors.js';
import { SETTING_NAMES, type Settings, type SettingValue, settings } from '../../core/protocol/settings.js';
import { checkStrategyName } from '../../node/option-checks.js';
import { describeReadError, readDataFile, readTextFile } from '../../system/read-bounded.js';
import {
  type FileOverride,
  findOverrideKeyPath,
  formatOverride,
  parseAssignment,
  parseNetworkFileWithOverrides,
} from '../../testbed/network-file/overrides.js';
import { parseNodeList } from '../../testbed/network-file/parts/network.js';
import { parseSetting } from '../../testbed/network-file/schema/setting-value.js';
import { YamlFileError } from '../../testbed/network-file/yaml-file.js';
import type { StrategyRuns } from '../../testbed/report/comparison.js';
import type { Reproduction } from '../../testbed/report/html/page.js';
import { checkNodesFitInHeap } from '../../testbed/runner/check-heap.js';
import { largestHeapBytes } from '../../testbed/runner/workers/heap-sizing.js';
import { type AttachedNode, mapCredentialPaths } from '../../testbed/scenario/attached-node.js';
import {
  hasBuiltInNodes,
  nodeCountProblem,
  type ScenarioReplacements,
} from '../../testbed/scenario/checks/scenario.js';
import { formatOptions, formatShellWord } from '../../testbed/scenario/programs/commands.js';
import { defaultEngineFor } from '../../testbed/scenario/programs/external-program.js';
import type { Scenario } from '../../testbed/scenario/scenario.js';
import type { EngineKind } from '../../testbed/scenario/scenario-node.js';
import {
  checkSettingsAffectStrategy,
  checkSettingsWithoutStrategy,
  mapStrategies,
  strategiesOf,
  strategyOf,
} from '../../testbed/scenario/strategy.js';
import {
  formatStrategyReference,
  mapStrategyPath,
  parseStrategyReference,
} from '../../testbed/scenario/strategy-reference.js';
import { findStrategy } from '../../testbed/strategies/find-strategy.js';
import { decodeText } from '../../text/utf8.js';
import { readInput, unreadableInput } from '../input.js';
import { type Io, UsageError, withUsageErrors } from '../io.js';
import { resolveAutoBuild } from '../programs/external-programs.js';
import { formatProgramFlags, type ProgramFlags, resolveProgramAssignments } from '../programs/options.js';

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
 * Returns a copy of the scenario with `toPath` applied to the paths of its strategies, programs, credentials and
 * captures.
 */
export function mapScenarioPaths(scenario: Scenario, toPath: (path: string) => string): Scenario {
  const { programs, attached, pcap } = scenario;
  return {
    ...mapStrategies(scenario, (strategy) => mapStrategyPath(strategy, toPath)),
    pcap: pcap === undefined ? undefined : toPath(pcap),
    programs: programs.map(({ nodes, program }) => {
      const { directory } = program;
      return { nodes, program: { ...program, directory: directory === undefined ? undefined : toPath(directory) } };
    }),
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

/** The --set values, split into protocol settings and other network file overrides. */
interface ParsedOverrides {
  readonly settings: Partial<Settings>;
  readonly overrides: readonly FileOverride[];
}

/** Parses the --set values. Throws UsageError if any of them is invalid. */
function parseOverrides(texts: readonly string[] = []): ParsedOverrides {
  const settings: Record<string, SettingValue> = {};
  const overrides: FileOverride[] = [];
  for (const { name, value } of texts.map(parseOverride)) {
    const path = findOverrideKeyPath(name).join('.');
    const setting = SETTING_NAMES.find((each) => path === `settings.${each}`);
    if (setting === undefined) overrides.push({ name, value });
    else settings[setting] = withUsageErrors(() => parseSetting(setting, value));
  }
  return { settings, overrides };
}

function parseOverride(text: string): FileOverride {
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
async function readStrategies(strategies: readonly string[], directory: string, sources: InputFile[]): Promise<void> {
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

/** A scenario configured with one dissemination strategy, and the title that reports use for the strategy. */
export type ScenarioVariant = Pick<StrategyRuns, 'title' | 'scenario'>;

/** The options that select dissemination strategies. */
type StrategyFlags = Pick<ScenarioFlags, 'compare' | 'strategy' | 'set'>;

export type ScenarioVariants = readonly [ScenarioVariant, ...ScenarioVariant[]];

/**
 * Returns one variant of the scenario for each strategy in --compare, or a single variant with the strategy from
 * --strategy or the network file. Per-node strategy overrides are preserved.
 *
 * @throws UsageError if the options conflict or a strategy cannot be loaded.
 */
export async function loadVariants(
  scenario: Scenario,
  flags: StrategyFlags,
  { sources }: NetworkFileText,
): Promise<ScenarioVariants> {
  const titles = chosenStrategies(flags, scenario).map((title) => withUsageErrors(() => checkStrategyName(title)));
  await readStrategies(titles, '.', sources);
  const [first = { title: strategyOf(scenario), scenario }, ...others] = titles.map((title) => ({
    title,
    scenario: {
      ...scenario,
      strategy: isStrategyName(title)
        ? title
        : mergeStrategyParameters(strategyOf(scenario), mapStrategyPath(title, resolve)),
    },
  }));
  const variants: ScenarioVariants = [first, ...others];
  if (new Set(variants.map((variant) => variant.scenario.strategy)).size < variants.length)
    throw new UsageError('--compare lists the same strategy more than once');
  for (const variant of variants) await checkScenarioVariant(variant.scenario);
  if (!variants.some((variant) => strategiesOf(variant.scenario).some(isStrategyName)))
    withUsageErrors(() => checkSettingsAffectStrategy(parseOverrides(flags.set).settings, relative('.', first.title)));
  return variants;
}

/**
 * Returns the chosen strategy. If the network file uses the same module, the file's parameters are merged in, and the
 * parameters on the command line take precedence.
 */
function mergeStrategyParameters(fileStrategy: string, chosen: string): string {
  const [known, { path, parameters }] = [parseStrategyReference(fileStrategy), parseStrategyReference(chosen)];
  const isSame = [known.path, path].every(existsSync) && realpathSync(known.path) === realpathSync(path);
  return isSame ? formatStrategyReference(path, { ...known.parameters, ...parameters }) : chosen;
}

function chosenStrategies({ compare, strategy }: StrategyFlags, scenario: Scenario): readonly string[] {
  const chosen = compare ?? (strategy === undefined ? [] : [strategy]);
  const flag = compare === undefined ? '--strategy' : '--compare';
  if (compare !== undefined && strategy !== undefined)
    throw new UsageError('--strategy and --compare are mutually exclusive');
  if (chosen.length > 0 && !hasBuiltInNodes(scenario))
    throw new UsageError(
      `${flag} cannot be used when all nodes are external programs, because they implement their own dissemination`,
    );
  if (compare?.includes('simple') === true)
    throw new UsageError(
      '--compare does not support the simple strategy because its messages have no IDs to track; use tree, mongering or a custom strategy',
    );
  return chosen;
}

/** Throws UsageError if a strategy cannot be loaded, or if a setting is invalid or would have no effect. */
export async function checkScenarioVariant(scenario: Scenario): Promise<void> {
  try {
    for (const strategy of strategiesOf(scenario)) await findStrategy(strategy);
    settings(scenario.settings);
    checkSettingsWithoutStrategy(scenario);
  } catch (error) {
    throw error instanceof PeersterError ? new UsageError(error.message) : error;
  }
}

/** The options that modify the scenario in a network file. */
interface ScenarioFlags extends ProgramFlags {
  readonly engine?: EngineKind | undefined;
  /** Path of a file that lists running nodes to attach to. */
  readonly attach?: string;
  /** Name or module path of a dissemination strategy that replaces the strategy in the network file. */
  readonly strategy?: string | undefined;
  /** Dissemination strategies to compare. All runs are repeated for each strategy. */
  readonly compare?: readonly string[] | undefined;
  /** Unparsed --set overrides, each in the form NAME=VALUE. */
  readonly set?: readonly string[] | undefined;
  /** Whether to run external programs in a sandbox. */
  readonly sandbox?: boolean;
}

/** Formats the scenario options for a command line, with a space before each option. */
export function formatScenarioFlags(flags: ScenarioFlags): string {
  const { engine, attach, compare, strategy, set, sandbox } = flags;
  return (
    formatOptions({ engine, attach, compare: compare?.join(), strategy, set }) +
    formatProgramFlags(flags) +
    formatOptions({ sandbox })
  );
}

/** Converts a network name to a string that is safe to use in a file name. */
export function toFileName(name: string): string {
  return name.replaceAll(/[^\w.-]+/g, '_');
}

/** The options of `peerster network run`. */
export interface RunFlags extends ScenarioFlags {
  readonly seed?: number | undefined;
  readonly runs: number;
  readonly repeat?: number;
  readonly pcap?: string;
  readonly json?: boolean;
  readonly junit?: string;
  readonly deliveries?: string;
  readonly customMetrics?: string;
  readonly html?: string;
  readonly digest?: boolean;
  readonly invariants?: boolean;
}

/** The options of `peerster network run` after defaults from the network file and --repeat have been applied. */
export interface ResolvedRunFlags extends RunFlags {
  readonly engine: EngineKind;
  /** Seed of the first run. */
  readonly seed: number;
  readonly sameSeed: boolean;
}

/**
 * Fills in the engine and the seed from the network file, and converts --repeat to a number of runs.
 *
 * @throws UsageError if options conflict or the network has too many nodes for the engine.
 */
export function resolveRunFlags(flags: RunFlags, scenario: Scenario): ResolvedRunFlags {
  const { engine = scenario.engine, seed = scenario.seed ?? 1, runs, repeat } = flags;
  const sizeError = nodeCountProblem(engine, scenario.nodes.length);
  if (sizeError !== undefined) throw new UsageError(sizeError);
  if (flags.customMetrics !== undefined && engine !== 'emulated' && engine !== 'local')
    throw new UsageError(`--custom-metrics requires the emulated or local engine, not ${engine}`);
  const resolved = { ...flags, engine, seed };
  if (repeat === undefined) return { ...resolved, sameSeed: false };
  if (runs > 1)
    throw new UsageError(
      '--runs and --repeat are mutually exclusive: --runs uses a new seed for each run, and --repeat reuses one seed',
    );
  if (engine === 'emulated' && scenario.programs.length === 0)
    throw new UsageError(
      '--repeat has no effect because emulated runs are deterministic; use --runs, or set --engine to local or processes',
    );
  return { ...resolved, runs: repeat, sameSeed: true };
}

/** Formats the command line that reproduces all runs. */
export function formatCommand(file: string, flags: ResolvedRunFlags): string {
  const { seed, runs, sameSeed, invariants } = flags;
  const options = formatOptions({ seed, [sameSeed ? 'repeat' : 'runs']: runs, invariants });
  return `peerster network run ${formatShellWord(file)}${options}${formatScenarioFlags(flags)}`;
}

/**
 * Formats the command line that reproduces the run with the given seed. --repeat is preserved because a
 * nondeterministic failure may appear only in some repetitions.
 */
export function formatRunCommand(
  file: string,
  seed: number,
  flags: ScenarioFlags & Pick<RunFlags, 'invariants' | 'repeat'>,
): string {
  const { invariants, repeat } = flags;
  return `peerster network run ${formatShellWord(file)} --seed ${seed}${formatScenarioFlags(flags)}${formatOptions({ invariants, repeat })}`;
}

/** Adds an instruction to a command that reproduces a failure. `file` is `-` if the network file was standard input. */
export function toReproduction(file: string, command: string): Reproduction {
  const action = file === '-' ? 'pass the same standard input to' : 'run';
  return { instruction: `to reproduce the first failure, ${action}`, command };
}

/**
 * Reads a node list file and makes its credential paths absolute. Throws UsageError if the file is unreadable or
 * invalid.
 */
export function readNodeList(file: string): readonly AttachedNode[] {
  try {
    return mapCredentialPaths(parseNodeList(readTextFile(file, 'yamlFile')), (path) => resolve(dirname(file), path));
  } catch (error) {
    if (error instanceof YamlFileError) throw new UsageError(`${file}: ${error.message}`);
    throw unreadableInput(file, error);
  }
}

/**
 * Returns the nodes listed in the --attach file, or an empty list if the option is not set.
 *
 * @throws UsageError if the file is invalid, or if --attach is combined with another engine or with external programs.
 */
export function readAttachedNodes(
  { attach, engine = 'attached' }: Pick<ScenarioFlags, 'attach' | 'engine'>,
  programs: readonly unknown[] = [],
): readonly AttachedNode[] {
  if (attach === undefined) return [];
  if (engine !== 'attached')
    throw new UsageError(`--attach cannot be combined with --engine ${engine}, which starts its own nodes`);
  if (programs.length > 0)
    throw new UsageError('--attach uses nodes that are already running and cannot be combined with external programs');
  return readNodeList(attach);
}
