// A network file as the flags of a command change it: the text is read, `--set` changes single values at their places, files that it names are read beside it,
// and `--node`, `--attach`, `--strategy` and `--compare` replace what it says. All commands that take a network file read it here.
import { existsSync, readFileSync, realpathSync, statSync } from 'node:fs';
import { basename, dirname, extname, relative, resolve } from 'node:path';
import { checkStrategyName, isStrategyName } from '../../core/dissemination/built-in-strategies.js';
import { PeersterError } from '../../core/protocol/errors.js';
import { SETTING_NAMES, settings } from '../../core/protocol/settings.js';
import type { StrategyRuns } from '../../testbed/report/comparison.js';
import { type AttachedNode, mapCredentials } from '../../testbed/scenario/attached-node.js';
import { hasBuiltInNodes, nodeCountProblem } from '../../testbed/scenario/checks/scenario.js';
import { decodeText } from '../../testbed/scenario/decode-text.js';
import { formatOptions, formatShellWord } from '../../testbed/scenario/programs/commands.js';
import { defaultEngineFor } from '../../testbed/scenario/programs/external-program.js';
import type { Scenario } from '../../testbed/scenario/scenario.js';
import type { EngineKind } from '../../testbed/scenario/scenario-node.js';
import {
  checkSettingsApply,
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
import {
  type FileOverride,
  findPath,
  formatOverride,
  parseAssignment,
  parseNetworkFileWithOverrides,
} from '../../testbed/scenario/yaml/overrides.js';
import { parseNodeList } from '../../testbed/scenario/yaml/parts/network.js';
import { parseSetting } from '../../testbed/scenario/yaml/shape/setting-value.js';
import { YamlFileError } from '../../testbed/scenario/yaml/yaml-file.js';
import { findStrategy } from '../../testbed/strategies/find-strategy.js';
import { type Io, readInput, UsageError, withUsageErrors } from '../io.js';
import { formatProgramFlags, type ProgramFlags, programChoicesFromFlags } from './options.js';

/** The scenario of a network file as the options change it, but for its dissemination strategies: these are chosen by `variantsOf`. Throws UsageError. */
export async function readChangedScenario(source: NetworkFileText, flags: ScenarioFlags, io: Io): Promise<Scenario> {
  const changes = (flags.set ?? []).map(parseChange);
  const choosesStrategy = (flags.strategy ?? flags.compare) !== undefined;
  if (choosesStrategy && changes.some(({ name }) => /^strategy\b/.test(name)))
    throw new UsageError(
      "--set strategy cannot be combined with --strategy or --compare; append parameters to the module path instead, for example './my-strategy.ts?fanOut=2'",
    );
  const isStrategyReplaced = choosesStrategy || flags.attach !== undefined || formatProgramFlags(flags) !== ''; // beside programs nodes monger
  return applyFlags(await parseScenario(source, changes, io, isStrategyReplaced), flags);
}

/** The scenario of a network file with changed values. Every problem is a line on standard error; throws UsageError then. */
export async function parseScenario(
  { file, text, sources }: NetworkFileText,
  changes: readonly FileOverride[],
  io: Io,
  isStrategyReplaced = false,
): Promise<Scenario> {
  const [label, directory] = [labelOf(file), dirname(file)];
  try {
    const scenario = parseNetworkFileWithOverrides(
      text,
      label,
      changes,
      (path) => readReferencedFile(directory, path, sources),
      isStrategyReplaced,
    );
    await readStrategies(strategiesOf(scenario), directory, sources);
    const name = scenario.name === '' ? basename(label, extname(label)) : scenario.name;
    return { ...mapPaths(scenario, (path) => resolve(directory, path)), name };
  } catch (error) {
    throw error instanceof YamlFileError ? reportProblems(error, text, changes, io) : error;
  }
}

/** The scenario with other paths of the modules and directories that it names. */
export function mapPaths(scenario: Scenario, toPath: (path: string) => string): Scenario {
  const { programs, attached, pcap } = scenario;
  return {
    ...mapStrategies(scenario, (strategy) => mapStrategyPath(strategy, toPath)),
    pcap: pcap === undefined ? undefined : toPath(pcap),
    programs: programs.map(({ nodes, program }) => {
      const { directory } = program;
      return { nodes, program: { ...program, directory: directory === undefined ? undefined : toPath(directory) } };
    }),
    attached: mapCredentials(attached, toPath),
  };
}

/** Prints the problems of a file, unless a change is to blame. Returns the UsageError to be thrown. */
function reportProblems(
  { message, file, problems }: YamlFileError,
  text: string,
  changes: readonly FileOverride[],
  io: Io,
): UsageError {
  const lines = text.split('\n').length;
  const ofChanges = problems.flatMap(({ line, message: problem }) => {
    const change = changes[line - lines - 1];
    return change === undefined ? [] : [`${formatOverride(change)}: ${problem}`];
  });
  if (ofChanges.length > 0) return new UsageError(ofChanges.join('; '));
  io.err(`${message}\n`);
  const subject = changes.length === 0 ? file : `${file} with ${changes.map(formatOverride).join(', ')}`;
  return new UsageError(
    `${subject} has ${problems.length === 1 ? '1 error' : `${problems.length} errors`}; see docs/reference/network-file.md for the file format`,
  );
}

/** A file that was read, by the path that the user or another file gives. */
export type ReadFile = readonly [path: string, bytes: Uint8Array];

/** A network file that was read. */
export interface NetworkFileText {
  /** `-`: standard input. */
  readonly file: string;
  readonly text: string;
  /** This file, then all others that were read for it. */
  readonly sources: ReadFile[];
}

/** Reads a network file, or standard input. Throws UsageError. */
export async function readNetworkText(file: string, io: Io): Promise<NetworkFileText> {
  try {
    const bytes = file === '-' ? await readInput(io, 'a network file') : readFileSync(file);
    return { file, text: decodeText(bytes), sources: [[file, bytes]] };
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    if (code === 'ENOENT') throw new UsageError(`cannot read ${file}: no such file`);
    throw new UsageError(
      code === 'EISDIR' ? `${file} is a directory, not a network file` : `cannot read ${labelOf(file)}: ${message}`,
    );
  }
}

/** The text of a file that a network file names. Throws an Error of a few words, which follow that name. */
function readReferencedFile(directory: string, path: string, sources: ReadFile[]): string {
  try {
    return decodeText(readSource(directory, path, sources));
  } catch (error) {
    throw new Error((error as NodeJS.ErrnoException).code === 'ENOENT' ? 'no such file' : (error as Error).message, {
      cause: error,
    });
  }
}

/** What a network file is called in messages. */
export function labelOf(file: string): string {
  return file === '-' ? 'standard input' : file;
}

/** Reads a file, which is one of the sources then. A sweep reads the same ones for each combination. */
function readSource(directory: string, path: string, sources: ReadFile[]): Uint8Array {
  const bytes = readFileSync(resolve(directory, path));
  if (!sources.some(([known, before]) => known === path && bytes.equals(before))) sources.push([path, bytes]);
  return bytes;
}

/** With --node or --directory nodes are external programs, whose interface decides on the engine. */
function applyFlags(scenario: Scenario, flags: ScenarioFlags): Scenario {
  const programs = programChoicesFromFlags(flags, scenario.programs);
  const attached = readAttachedNodes(flags, programs);
  if (flags.attach !== undefined) return { ...scenario, engine: 'attached', attached };
  return programs.length === 0 ? scenario : { ...scenario, engine: defaultEngineFor(programs), programs };
}

/** What --set changes: settings, and the rest. */
interface ChangedValues {
  readonly settings: Readonly<Record<string, number>>;
  readonly changes: readonly FileOverride[];
}

/** Reads the values of --set. Throws UsageError. */
function parseChangedValues(texts: readonly string[] = []): ChangedValues {
  const settings: Record<string, number> = {};
  const changes: FileOverride[] = [];
  for (const { name, value } of texts.map(parseChange)) {
    const path = findPath(name).join('.');
    const setting = SETTING_NAMES.find((each) => path === `settings.${each}`);
    if (setting === undefined) changes.push({ name, value });
    else settings[setting] = withUsageErrors(() => parseSetting(setting, value));
  }
  return { settings, changes };
}

function parseChange(text: string): FileOverride {
  const { name, values } = withUsageErrors(() => parseAssignment(text));
  const [value, ...more] = values as [string, ...string[]];
  if (more.length > 0)
    throw new UsageError(
      `invalid --set value "${text}": expected a single value; use "peerster network sweep --vary" to try several`,
    );
  return { name, value };
}

/** Reads the values of --set where there is no network file, but only settings. Throws UsageError. */
export function parseChangedSettings(texts: readonly string[]): ChangedValues['settings'] {
  const { settings, changes } = parseChangedValues(texts);
  const [other] = changes;
  if (other !== undefined)
    throw new UsageError(
      `unknown setting "${other.name}" in --set ${formatOverride(other)}; see docs/reference/settings.md for the list of settings`,
    );
  return settings;
}

/** Reads the modules of those dissemination strategies that have one, and their local imports, each by its path from `directory`. */
async function readStrategies(strategies: readonly string[], directory: string, sources: ReadFile[]): Promise<void> {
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

/** A scenario with the dissemination strategy by which it is played. */
export type Variant = Pick<StrategyRuns, 'title' | 'scenario'>;

/** The options that choose dissemination strategies. */
type StrategyFlags = Pick<ScenarioFlags, 'compare' | 'strategy' | 'set'>;

export type Variants = readonly [Variant, ...Variant[]];

/**
 * The scenario once for each strategy of --compare, or once by the strategy of --strategy or of the file. Nodes with a strategy of their own keep it. Throws
 * UsageError, also for a strategy that cannot be loaded.
 */
export async function variantsOf(
  scenario: Scenario,
  flags: StrategyFlags,
  { sources }: NetworkFileText,
): Promise<Variants> {
  const titles = chosenStrategies(flags, scenario).map((title) => withUsageErrors(() => checkStrategyName(title)));
  await readStrategies(titles, '.', sources);
  const [first = { title: strategyOf(scenario), scenario }, ...others] = titles.map((title) => ({
    title,
    scenario: {
      ...scenario,
      strategy: isStrategyName(title) ? title : withParametersOf(strategyOf(scenario), mapStrategyPath(title, resolve)),
    },
  }));
  const variants: Variants = [first, ...others];
  if (new Set(variants.map((variant) => variant.scenario.strategy)).size < variants.length)
    throw new UsageError('--compare lists the same strategy more than once');
  for (const variant of variants) await checkVariant(variant.scenario);
  if (!variants.some((variant) => strategiesOf(variant.scenario).some(isStrategyName)))
    withUsageErrors(() => checkSettingsApply(parseChangedValues(flags.set).settings, relative('.', first.title)));
  return variants;
}

/** An option that names the module of the file keeps the parameters of the file, but for those that follow its own path. */
function withParametersOf(ofFile: string, chosen: string): string {
  const [known, { path, parameters }] = [parseStrategyReference(ofFile), parseStrategyReference(chosen)];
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

/** Throws UsageError for a strategy that cannot be loaded, and for settings that there are not, or that do nothing. */
export async function checkVariant(scenario: Scenario): Promise<void> {
  try {
    for (const strategy of strategiesOf(scenario)) await findStrategy(strategy);
    settings(scenario.settings);
    checkSettingsWithoutStrategy(scenario);
  } catch (error) {
    throw error instanceof PeersterError ? new UsageError(error.message) : error;
  }
}

/** The options that change the scenario of a network file. */
interface ScenarioFlags extends ProgramFlags {
  readonly engine?: EngineKind | undefined;
  /** A list of nodes that run already. */
  readonly attach?: string;
  /** In place of the file's: the name of a dissemination strategy, or the path of a module. */
  readonly strategy?: string | undefined;
  /** Several of them, by each of which everything is played. */
  readonly compare?: readonly string[] | undefined;
  /** Changes of the file, as they are typed. */
  readonly set?: readonly string[] | undefined;
  /** External programs run in a sandbox. */
  readonly sandbox?: boolean;
}

/** The same options as text for a command, each after a blank. */
export function formatScenarioFlags(flags: ScenarioFlags): string {
  const { engine, attach, compare, strategy, set, sandbox } = flags;
  return (
    formatOptions({ engine, attach, compare: compare?.join(), strategy, set }) +
    formatProgramFlags(flags) +
    formatOptions({ sandbox })
  );
}

/** The name of a network as a part of the name of a file. */
export function toFileName(name: string): string {
  return name.replaceAll(/[^\w.-]+/g, '_');
}

/** The options of `peerster network run`. */
export interface RunFlags extends ScenarioFlags {
  readonly seed?: number | undefined;
  readonly runs: number;
  readonly repeat?: number;
  readonly pcap?: string;
  /** The file of a log with vector clocks. */
  readonly shiviz?: string;
  readonly json?: string;
  readonly junit?: string;
  readonly deliveries?: string;
  readonly customMetrics?: string;
  readonly html?: string;
  readonly digest?: boolean;
  readonly invariants?: boolean;
}

/** The same with engine, seed and repetitions resolved. */
export interface ResolvedRunFlags extends RunFlags {
  readonly engine: EngineKind;
  /** Of the first run. */
  readonly seed: number;
  readonly sameSeed: boolean;
}

/** Resolves the options that the network file may have, too. Throws UsageError for options that exclude one another, and for more nodes than the engine holds. */
export function resolveFlags(flags: RunFlags, scenario: Scenario): ResolvedRunFlags {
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

/** The command that plays the same runs. */
export function formatCommand(file: string, flags: ResolvedRunFlags): string {
  const { seed, runs, sameSeed } = flags;
  const repetitions = formatOptions({ seed, [sameSeed ? 'repeat' : 'runs']: runs });
  return `peerster network run ${formatShellWord(file)}${repetitions}${formatScenarioFlags(flags)}`;
}

/** The command that plays a single run, or all with its seed: what differs between them shows only then. */
export function formatRunCommand(
  file: string,
  seed: number,
  flags: ScenarioFlags & Pick<RunFlags, 'invariants' | 'repeat'>,
): string {
  const { invariants, repeat } = flags;
  return `peerster network run ${formatShellWord(file)} --seed ${seed}${formatScenarioFlags(flags)}${formatOptions({ invariants, repeat })}`;
}

/** The nodes of a list, with absolute paths. Throws UsageError. */
export function readNodeList(file: string): readonly AttachedNode[] {
  try {
    return mapCredentials(parseNodeList(readFileSync(file, 'utf8')), (path) => resolve(dirname(file), path));
  } catch (error) {
    if (error instanceof YamlFileError) throw new UsageError(`${file}: ${error.message}`);
    const { code, message } = error as NodeJS.ErrnoException;
    throw new UsageError(code === 'ENOENT' ? `cannot read ${file}: no such file` : `cannot read ${file}: ${message}`);
  }
}

/** The nodes of `--attach`, where it is given. Throws UsageError, also where other nodes are to be started beside them. */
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
