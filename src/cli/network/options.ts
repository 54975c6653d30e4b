// Options that several commands of `peerster network` share. They are made for each `--help` and each completion, so nothing here loads what plays a network.
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { Option, type Command as Parser } from 'commander';
import { checkStrategyName, isStrategyName } from '../../core/dissemination/built-in-strategies.js';
import {
  formatOptions,
  quoteShellWord,
  splitShellWords,
  withCourseCommands,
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
import { addText, integerParser, parseDelayRange, parseFraction } from '../commander-command.js';
import { isPath, withAbsoluteFiles } from '../external-programs.js';
import { UsageError, withUsageErrors } from '../io.js';

/** The list of topologies for the help. */
export const TOPOLOGIES = ['Topologies:', ...describeTopologies().map((line) => `  ${line}`)].join('\n');

export function topologyOption(fallback: string): Option {
  return new Option('--topology <topology>', 'topology, see below').default(fallback);
}

/** `fallback`: the default as the help describes it. */
export function delayOption(range: string, fallback = range): Option {
  return new Option(
    '--delay <ms>',
    `delay of each datagram on a link: 50, or ${range} at random (default: ${fallback})`,
  ).argParser(parseDelayRange);
}

export const LOSS_OPTION = new Option('--loss <fraction>', 'share of the datagrams that a link loses: 0.2 or 20%')
  .default(0)
  .argParser(parseFraction);

export const SEED_OPTION = new Option(
  '--seed <number>',
  'seed of all random choices (default: a random one)',
).argParser(integerParser(0, Number.MAX_SAFE_INTEGER));

/** For commands that play a network file several times. */
export const FIRST_SEED_OPTION = new Option(
  '--seed <number>',
  "seed of all random choices (default: the file's, or 1); each further run takes the next",
).argParser(integerParser(0, Number.MAX_SAFE_INTEGER));

export const STRATEGY_HELP =
  'how nodes spread rumors: tree, mongering, simple, or a module with a strategy of your own';

/** `more`: what the help adds. */
export function strategyOption(more = ''): Option {
  return new Option('--strategy <strategy>', STRATEGY_HELP + more).argParser(parseStrategy);
}

/** The name of a strategy as it is, or where the module is. */
function parseStrategy(text: string): string {
  const strategy = withUsageErrors(() => checkStrategyName(text));
  return isStrategyName(strategy) ? strategy : mapStrategyPath(strategy, resolve);
}

export const CHANGE_OPTION = new Option(
  '--set <name=value>',
  'changes the file: a setting, what links do, or a key of the file, as coin=0.8, loss=5% or topology=ring; may be repeated',
).argParser(addText);

/** `more`: what the list does here. */
export function attachOption(more: string): Option {
  return new Option('--attach <file>', `list of nodes that run already, anywhere (docs/attached.md)${more}`);
}

/** The options for external nodes. */
export interface ProgramFlags {
  readonly node?: string | undefined;
  readonly client?: string | undefined;
  readonly build?: string | undefined;
  readonly directory?: string | undefined;
  readonly inPlace?: boolean;
  readonly readyPattern?: string;
  readonly interface?: ProgramInterface | undefined;
}

/** Adds these options to a command that starts networks. */
export function withProgramFlags(parser: Parser): Parser {
  return parser
    .option(
      '--node <command>',
      "command that starts an external node, as './Peerster -UIPort={ui} -gossipAddr={gossip} -name={name} -peers={peers}'; without {…} it gets the course's flags",
    )
    .option('--client <command>', 'command of its client, as ./client/client; likewise')
    .option('--build <command>', 'shell command that builds the program, run once before any node starts')
    .option(
      '--directory <dir>',
      'directory of the program; each node runs in a copy of it. Alone it is enough for what students hand in: docs/external-nodes.md',
    )
    .option('--in-place', 'run all nodes in the directory itself, not in copies')
    .option(
      '--ready-pattern <pattern>',
      'regular expression for the line that a ready node prints (default: a node is ready once its ports are open)',
    )
    .addOption(
      new Option(
        '--interface <name>',
        "how external nodes are connected: sockets, stdio (JSON Lines in virtual time), maelstrom, Maelstrom's protocol, or http, the course since 2021 (default: sockets)",
      ).choices(PROGRAM_INTERFACES),
    );
}

/** The external program of the flags; undefined where they name none. Throws UsageError, which names all that is missing. */
export function programFromFlags(flags: ProgramFlags): ExternalProgram | undefined {
  if (flags.node === undefined && flags.directory === undefined) return refuseStrayFlags(flags);
  const program = applyFlags({ ...DEFAULT_PROGRAM, node: '' }, flags);
  const { directory = process.cwd() } = program;
  const problems = [...findProgramProblems({ ...program, directory }), ...directoryProblems(flags)];
  if (problems.length > 0) throw new UsageError(problems.join('; '));
  return program.directory === undefined ? withAbsoluteFiles(program) : program;
}

/** What follows the program that reads it, as in `python3 node.py`. */
const SCRIPT = /^[^-].*\.(?:py|[cm]?js|sh|rb|jar)$/;

/** Without --directory files are those of the user's directory, and there is nothing to build. */
function directoryProblems({ node = '', client = '', build, directory }: ProgramFlags): string[] {
  if (directory !== undefined) return [];
  const isMissing = (word: string, place: number): boolean =>
    (place === 0 ? isPath(word) : SCRIPT.test(word)) && !existsSync(word);
  const missing = withUsageErrors(() =>
    [node, client].flatMap((command) => splitShellWords(command).slice(0, 2).filter(isMissing)),
  );
  return [
    ...missing.map((file) => `there is no file ${file}: build it, or give the directory that has it with --directory`),
    ...(build === undefined ? [] : ['--build needs --directory, the directory to build in']),
  ];
}

/** The same for a scenario. `fromFile`: the programs of its file; without --node the flags change only the rest of these. */
export function programChoicesFromFlags(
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
  const commands = withCourseCommands({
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

/** The options as text for a command that does the same, each after a blank. */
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

function refuseStrayFlags({ client, build, inPlace, readyPattern, interface: connection }: ProgramFlags): undefined {
  const given = {
    '--client': client,
    '--build': build,
    '--in-place': inPlace,
    '--ready-pattern': readyPattern,
    '--interface': connection,
  };
  const [flag] = Object.entries(given).find(([, value]) => value !== undefined) ?? [];
  if (flag !== undefined)
    throw new UsageError(`${flag} goes with --node, the command that starts external nodes, or with --directory`);
  return undefined;
}
