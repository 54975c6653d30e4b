// Options shared by several `peerster network` subcommands. This module is loaded for every `--help` and every shell
// completion, so it must not import the code that runs networks.
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { InvalidArgumentError, Option, type Command as Parser } from 'commander';
import { isStrategyName } from '../../core/dissemination/built-in-strategies.js';
import { checkStrategyName } from '../../node/option-checks.js';
import {
  formatOptions,
  quoteShellWord,
  splitShellWords,
  withDefaultCourseCommands,
} from '../../testbed/scenario/programs/commands.js';
import {
  DEFAULT_PROGRAM,
  type ExternalProgram,
  PROGRAM_INTERFACES,
  type ProgramAssignment,
  type ProgramInterface,
} from '../../testbed/scenario/programs/external-program.js';
import { findProgramProblems } from '../../testbed/scenario/programs/program-check.js';
import { mapStrategyPath } from '../../testbed/scenario/strategy-reference.js';
import { describeTopologies } from '../../testbed/scenario/topology/registry.js';
import { BUILD_HELP, isPath, resolveProgramFiles } from '../external-programs.js';
import { UsageError, withUsageErrors } from '../io.js';
import { collectValues, integerParser, parseDelayRange, parseFraction } from '../parser/commander-command.js';

/**
 * Help heading for the options that belong to no specific group. Commander lists `--help` under whichever heading was
 * set last.
 */
export const GENERAL_OPTIONS = 'Options:';

/** Help heading for the options that configure external nodes. */
export const EXTERNAL_NODE_OPTIONS = 'External node options:';

/** Default ports of a node and a network server. The client commands use these ports if --address is not set. */
export const DEFAULT_PORTS = { uiPort: 10_000, apiPort: 10_100 };

/** The help section that lists the available topologies. */
export const TOPOLOGIES_HELP = ['Topologies:', ...describeTopologies().map((line) => `  ${line}`)].join('\n');

export function topologyOption(defaultTopology: string): Option {
  return new Option(
    '--topology <topology>',
    'network topology, for example line, star or regular:4; "peerster help network up" lists all topologies',
  ).default(defaultTopology);
}

/**
 * Creates the --delay option.
 *
 * @param range Example range for the help.
 * @param defaultText The default value, as the help describes it.
 */
export function delayOption(range: string, defaultText = range): Option {
  return new Option(
    '--delay <ms>',
    `link delay in milliseconds, either fixed or a random range, for example 50 or ${range} (default: ${defaultText})`,
  ).argParser(parseDelayRange);
}

export function lossOption(): Option {
  return new Option('--loss <fraction>', 'packet loss rate on each link, for example 0.2 or 20%')
    .default(0)
    .argParser(parseFraction);
}

export function seedOption(): Option {
  return new Option('--seed <number>', 'random seed (default: chosen at random)').argParser(
    integerParser(0, Number.MAX_SAFE_INTEGER),
  );
}

/** Creates the --seed option for commands that run a network file with consecutive seeds. */
export function firstSeedOption(): Option {
  return new Option(
    '--seed <number>',
    'random seed of the first run, incremented for each further run (default: from the network file, or 1)',
  ).argParser(integerParser(0, Number.MAX_SAFE_INTEGER));
}

export const STRATEGY_HELP = 'dissemination strategy: tree, mongering, simple, or the path to a custom strategy module';

/** Creates the --strategy option, appending `helpSuffix` to its description. */
export function strategyOption(helpSuffix = ''): Option {
  return new Option('--strategy <strategy>', STRATEGY_HELP + helpSuffix).argParser(parseStrategy);
}

/** Validates a strategy. Returns a built-in name unchanged, and makes the path of a custom strategy absolute. */
function parseStrategy(text: string): string {
  const strategy = withUsageErrors(() => checkStrategyName(text));
  return isStrategyName(strategy) ? strategy : mapStrategyPath(strategy, resolve);
}

/** The options that select the course mode, membership or encryption for a network without a network file. */
export interface ClusterFlags {
  readonly course?: boolean;
  readonly join?: readonly string[];
  readonly membership?: boolean;
  readonly encrypted?: boolean;
}

/** Creates the options of `ClusterFlags`. */
export function clusterOptions(): Option[] {
  return [
    new Option(
      '--join <seeds>',
      'start a self-organizing cluster whose nodes join through these nodes, for example n1 or n1,n2 (repeatable)',
    )
      .argParser((text, previous: string[] | undefined) => [
        ...(previous ?? []),
        ...text.split(',').map((name) => name.trim()),
      ])
      .conflicts('topology'),
    new Option('--membership', 'keep member lists and detect failures over the links of the topology'),
    new Option('--encrypted', 'encrypt all datagrams with a cluster key'),
    new Option(
      '--course',
      "use the EPFL course's packets and mongering; implied by external nodes and by the simple strategy",
    ).conflicts(['join', 'membership', 'encrypted', 'cluster']),
  ];
}

export function overrideOption(): Option {
  return new Option(
    '--set <name=value>',
    'override a setting, link property or network file key, for example coin=0.8, loss=5% or topology=ring (repeatable)',
  ).argParser(collectValues);
}

/** Returns the --attach option, whose meaning differs between commands. */
export function attachOption(description: string): Option {
  return new Option('--attach <file>', description);
}

/** The options that configure external nodes. */
export interface ProgramFlags {
  readonly node?: string | undefined;
  readonly client?: string | undefined;
  readonly build?: string | undefined;
  readonly directory?: string | undefined;
  readonly inPlace?: boolean;
  readonly readyPattern?: string;
  readonly interface?: ProgramInterface | undefined;
}

/** Adds the options for external nodes to a command, under their own heading in the help. */
export function addProgramOptions(parser: Parser): Parser {
  return parser
    .optionsGroup(EXTERNAL_NODE_OPTIONS)
    .option(
      '--node <command>',
      "command that starts an external node, for example './Peerster -UIPort={ui} -gossipAddr={gossip} -name={name} -peers={peers}'; if the command has no placeholders, the standard course flags are appended",
      parseNodeCommand,
    )
    .option(
      '--client <command>',
      'command that runs the client of the external node, for example ./client/client; placeholders work as in --node; unused for stdio nodes',
    )
    .option('--build <command>', BUILD_HELP)
    .option(
      '--directory <dir>',
      'directory of the external program; each node runs in its own copy, and the commands for course submissions are detected automatically (see docs/guides/external-nodes.md)',
    )
    .option('--in-place', 'run all nodes in the program directory instead of in separate copies')
    .option(
      '--ready-pattern <pattern>',
      'regular expression matching the line that a node prints when it is ready; unused for stdio nodes (default: wait until its ports are open)',
    )
    .addOption(
      new Option(
        '--interface <name>',
        'interface of the external nodes; stdio uses JSON Lines in virtual time, and http uses the EPFL course API introduced in 2021 (default: sockets)',
      ).choices(PROGRAM_INTERFACES),
    )
    .optionsGroup(GENERAL_OPTIONS);
}

/**
 * Returns the external program that the options describe, or undefined if neither --node nor --directory is set.
 *
 * @throws UsageError that lists every problem with the options.
 */
export function programFromFlags(flags: ProgramFlags): ExternalProgram | undefined {
  if (flags.node === undefined && flags.directory === undefined) return rejectUnusedFlags(flags);
  const program = applyFlags({ ...DEFAULT_PROGRAM, node: '' }, flags);
  const { directory = process.cwd() } = program;
  const problems = [...findProgramProblems({ ...program, directory }), ...findDirectoryProblems(flags)];
  if (problems.length > 0) throw new UsageError(problems.join('; '));
  return program.directory === undefined ? resolveProgramFiles(program) : program;
}

/** Matches the file name of a script that is passed to an interpreter, as in `python3 node.py`. */
const SCRIPT_PATTERN = /^[^-].*\.(?:py|[cm]?js|sh|rb|jar)$/;

/**
 * Validates the options if --directory is omitted, and returns the error messages. In that case, the program files must
 * exist relative to the current directory, and --build is not allowed.
 */
function findDirectoryProblems({ node = '', client = '', build, directory }: ProgramFlags): string[] {
  if (directory !== undefined) return [];
  const isMissing = (word: string, index: number): boolean =>
    (index === 0 ? isPath(word) : SCRIPT_PATTERN.test(word)) && !existsSync(word);
  const missing = withUsageErrors(() =>
    [node, client].flatMap((command) => splitShellWords(command).slice(0, 2).filter(isMissing)),
  );
  return [
    ...missing.map((file) => `file not found: ${file}; build it first, or specify its directory with --directory`),
    ...(build === undefined ? [] : ['--build requires --directory']),
  ];
}

/**
 * Returns the external programs of a scenario after applying the options.
 *
 * @param fromFile The programs in the network file. --node replaces these programs, whereas the other options only
 *   override individual fields.
 */
export function resolveProgramAssignments(
  flags: ProgramFlags,
  fromFile: readonly ProgramAssignment[] = [],
): readonly ProgramAssignment[] {
  if (fromFile.length > 0 && flags.node === undefined)
    return fromFile.map(({ nodes, program }) => ({ nodes, program: applyFlags(program, flags) }));
  const program = programFromFlags(flags);
  return program === undefined ? [] : [{ nodes: ['*'], program }];
}

function applyFlags(program: ExternalProgram, flags: ProgramFlags): ExternalProgram {
  const { directory, build, node = program.node, client, inPlace, readyPattern, interface: connection } = flags;
  const commands = withDefaultCourseCommands({
    directory: directory === undefined ? program.directory : resolve(directory),
    build: build === undefined ? program.build : [build],
    node: node === '' ? undefined : node,
    client: client ?? program.client,
  });
  return {
    ...program,
    ...commands,
    interface: connection ?? program.interface,
    isInPlace: inPlace ?? program.isInPlace,
    readyPattern: readyPattern ?? program.readyPattern,
  };
}

/** Formats the external node options for a command line, with a space before each option. */
export function formatProgramFlags({
  node,
  client,
  build,
  directory,
  inPlace,
  readyPattern,
  interface: connection,
}: ProgramFlags): string {
  const commands = formatOptions({ directory, build, node, client, 'ready-pattern': readyPattern }, quoteShellWord);
  return commands + formatOptions({ 'in-place': inPlace, interface: connection });
}

function rejectUnusedFlags({ client, build, inPlace, readyPattern, interface: connection }: ProgramFlags): undefined {
  const given = {
    '--client': client,
    '--build': build,
    '--in-place': inPlace,
    '--ready-pattern': readyPattern,
    '--interface': connection,
  };
  const [flag] = Object.entries(given).find(([, value]) => value !== undefined) ?? [];
  if (flag !== undefined)
    throw new UsageError(`${flag} applies only to external nodes and requires --node or --directory`);
  return undefined;
}

/** Parses the value of --node, which is easily confused with --nodes. */
function parseNodeCommand(text: string): string {
  if (!/^\d+$/.test(text)) return text;
  throw new InvalidArgumentError(
    'must be a command that starts a node; set the number of nodes with --nodes or in the network file',
  );
}
