// The options that describe an external program, such as --node and --directory, and their validation.

import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { InvalidArgumentError } from 'commander';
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
import { UsageError, withUsageErrors } from '../io.js';
import { Option, type Parser } from '../parser/declarations.js';
import { BUILD_HELP, isPath, resolveProgramFiles } from './external-programs.js';

/**
 * Help heading for the options that belong to no specific group. Commander lists `--help` under whichever heading was
 * set last.
 */
export const GENERAL_OPTIONS = 'Options:';

/** Help heading for the options that configure external nodes. */
export const EXTERNAL_NODE_OPTIONS = 'External node options:';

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
    .addOption(
      new Option(
        '--directory <dir>',
        'directory of the external program; each node runs in its own copy, and the commands for course submissions are detected automatically (see docs/guides/external-nodes.md)',
      )
        .path()
        .overridable(),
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
  const problems = [
    ...findProgramProblems({ ...program, directory }).map(({ message }) => message),
    ...findDirectoryProblems(flags),
  ];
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
