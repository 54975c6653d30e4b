// `peerster conform`: checks a node implementation against the requirements in docs/reference/protocol.md and reports
// the violations.
//
// This file handles the options, the build and the output. The checks themselves are in src/coursework/conformance.

import { statSync } from 'node:fs';
import { resolve } from 'node:path';
import { InvalidArgumentError } from 'commander';
import { selectRequirements } from '../../coursework/conformance/checks/all.js';
import {
  type CourseProfile,
  createHarnessOptions,
  getCourseProfile,
  type HarnessOptions,
} from '../../coursework/conformance/harness/harness.js';
import {
  conformanceToJson,
  conformanceToJunit,
  formatConformanceReport,
  getConformanceVerdict,
} from '../../coursework/conformance/report.js';
import { GUIDE_CHAPTERS, type Requirement } from '../../coursework/conformance/requirement.js';
import {
  type ConformanceOptions,
  type ConformanceResult,
  runConformance,
} from '../../coursework/conformance/run-conformance.js';
import { roundToMilliseconds } from '../../testbed/network-file/schema/units.js';
import { plainText } from '../../testbed/report/terminal/board.js';
import { paint } from '../../testbed/report/terminal/display.js';
import { withBuiltPrograms } from '../../testbed/runner/open-network.js';
import {
  formatOptions,
  formatShellWord,
  quoteShellWord,
  splitShellWords,
  withDefaultCourseCommands,
} from '../../testbed/scenario/programs/commands.js';
import type { CourseYear } from '../../testbed/scenario/programs/courses/years.js';
import {
  courseOfProgram,
  DEFAULT_PROGRAM,
  type ExternalProgram,
  type ProgramAssignment,
  type ProgramInterface,
  UNSUPPORTED_COURSE_MESSAGE,
} from '../../testbed/scenario/programs/external-program.js';
import { allowsColor, ExitError, INVALID_STATUS, type Io, UsageError, withUsageErrors, writeOutput } from '../io.js';
import { ProgressLine } from '../output/format-values.js';
import { commanderCommand } from '../parser/commander-command.js';
import { Argument, Option } from '../parser/declarations.js';
import { ShortHelpParser } from '../parser/short-help.js';
import { integerParser } from '../parser/values.js';
import {
  applyAndPrintRecipes,
  BUILD_HELP,
  checkSandboxAvailable,
  parseCommandWords,
  readIsolationPayload,
  rerunIsolated,
  resolveAutoBuild,
  resolveProgramFiles,
} from '../programs/external-programs.js';
import { interfaceOption } from '../programs/interface-option.js';

const COMMON_OPTIONS = ['--directory', '--build', '--client', '--profile', '--only', '--interface', '--verbose'];

const EXAMPLES = `
The node can be written in any language. Its command can contain the placeholders
{ui} (a port), {gossip} (an address), {name} and {peers}. If it has no placeholders,
the course's flags are appended: -UIPort={ui} -gossipAddr={gossip} -name={name}
-peers={peers}. The node is started many times with different peers. Some checks
append -simple or -rtimer=1, or fill in {simple} and {rtimer} if present.

Examples:
  peerster conform -- peerster node
  peerster conform --directory . --only G5
  peerster conform --interface stdio -- python3 node.py
  peerster conform --client ./client/client -- ./Peerster
  peerster conform --profile 2019 --only G,A -- ./Peerster -rtimer=10 \\
      -UIPort={ui} -gossipAddr={gossip} -name={name} -peers={peers}
  peerster conform --junit results.xml -- \\
      python3 -m gossiper --port {gossip} --name {name} --peers {peers}

Exit status: 0 success; 1 a requirement failed, the node or its client crashed, stayed
silent or refused a command, or nothing could be tested; 2 usage error; 3 a required
check ran but could not be decided, for example on an overloaded machine.

See docs/guides/conformance.md for details of the checks.`;

const DEFAULT_PROFILE: CourseProfile = { ack: 1_000, antiEntropy: 1_000 };
const DEFAULT_ATTEMPTS = 3;

const INTERFACE_HELP =
  'node interface: sockets or stdio; with stdio, checks run in virtual time unless they require sockets (default: sockets)';

/** The `peerster conform` command. */
export const conformCommand = commanderCommand((io: Io) =>
  new ShortHelpParser('peerster conform', COMMON_OPTIONS)
    .description(
      'Check a node against the numbered requirements in docs/reference/protocol.md. Scripted peers exchange datagrams with the node and verify what it sends and prints. Each requirement is reported as passed, failed (with the expected and actual datagrams) or not tested. ' +
        'Requirements that are not part of the course produce warnings, which do not affect the exit status.',
    )
    .addArgument(
      new Argument(
        '[command...]',
        'command that starts the node, given after -- (default: detected from the files in --directory)',
      ).mayContainDashes('command'),
    )
    .option(
      '--client <command>',
      "command that runs the node's client (default: peerster client, which only works with peerster node)",
    )
    .addOption(
      new Option('--directory <dir>', 'program directory; each node and its client run in a separate copy of it')
        .path()
        .overridable(),
    )
    .option('--build <command>', BUILD_HELP)
    .addOption(
      new Option(
        '--sandbox',
        'run the node and client in a sandbox, with access only to the loopback interface and a copy of the program directory (Linux only)',
      ).protective(),
    )
    .addOption(
      new Option(
        '--profile <profile>',
        'timeouts that the node uses, given as a course year (2018 or 2019) or in seconds (for example 10 or ack=1,anti-entropy=10)',
      )
        .default(DEFAULT_PROFILE, '1')
        .argParser(parseProfile),
    )
    .option(
      '--only <names>',
      'check only these requirements, specification sections or guide chapters, for example G5,M,rumors',
      parseRequirements,
    )
    .addOption(
      new Option('--attempts <number>', 'number of failed attempts before a requirement is reported as failed')
        .argParser(integerParser(1, 20))
        .default(DEFAULT_ATTEMPTS)
        .overridable(),
    )
    .addOption(
      new Option('--jobs <number>', 'number of checks to run in parallel')
        .argParser(integerParser(1, 64))
        .default(6)
        .overridable(),
    )
    .addOption(interfaceOption(INTERFACE_HELP, 'sockets', 'stdio'))
    .option('--strict', 'treat warnings as failures')
    .option('--verbose', 'list every requirement and show the evidence for every failure')
    .option('--json', 'print the results as JSON instead of text')
    .addOption(new Option('--junit <file>', 'write the results as JUnit XML').path())
    .addHelpText('after', EXAMPLES)
    .action((command: string[], flags: ConformFlags) => conform(command, { ...flags, command }, io)),
);

/**
 * Runs the conformance checks, building the program first if --directory or --sandbox is set.
 *
 * @throws UsageError if the node command or the directory is invalid.
 * @throws Error if the node fails or violates a requirement, or if nothing could be tested.
 * @throws ExitError if a mandatory requirement is undecided.
 */
async function conform(command: readonly string[], flags: ConformFlags, io: Io): Promise<void> {
  const { directory, sandbox = false } = flags;
  if (directory !== undefined && statSync(directory, { throwIfNoEntry: false })?.isDirectory() !== true)
    throw new UsageError(`invalid --directory value "${directory}": no such directory`);
  if (directory === undefined && flags.build !== undefined) throw new UsageError('--build requires --directory');
  const program = createProgram(command, flags);
  if (directory !== undefined || sandbox) return buildAndCheck(program, flags, io);
  if (command.length === 0)
    throw new UsageError(
      'missing node command; pass it after --, as in "peerster conform -- ./Peerster", or use --directory',
    );
  return check(command, { ...program, directory }, flags, io);
}

async function check(command: readonly string[], program: ExternalProgram, flags: ConformFlags, io: Io): Promise<void> {
  const findFiles = () => (program.directory === undefined ? resolveProgramFiles(program) : program);
  const harnessOptions = withUsageErrors(
    () => createHarnessOptions(findFiles(), flags.profile, io.stopSignal()),
    'INVALID_SETTING',
  );
  io.preserveExitStatus();
  const results = await runChecks(harnessOptions, flags, io);
  const format = process.stdout.isTTY && allowsColor(io) ? paint : plainText;
  if (flags.json) io.out(conformanceToJson(command, results));
  else
    for (const line of formatConformanceReport(results, flags.verbose === true, (only) =>
      formatRetestCommand(only, flags),
    ))
      io.out(`${format(line)}\n`);
  if (flags.junit !== undefined) writeOutput(flags.junit, conformanceToJunit(command, results), io);
  const { outcome, message } = getConformanceVerdict(results);
  if (outcome === 'PASS') return;
  if (outcome === 'FAIL') throw new Error(message);
  io.err(`peerster conform: ${message}\n`);
  throw new ExitError(INVALID_STATUS);
}

/** Formats the command line that repeats this run with another value for --only. */
function formatRetestCommand(only: string, flags: ConformFlags): string {
  const { command, directory, build, client, sandbox, strict, interface: connection } = flags;
  const { year, ack, antiEntropy } = flags.profile;
  const profile =
    flags.profile === DEFAULT_PROFILE ? undefined : (year ?? `ack=${ack / 1_000},anti-entropy=${antiEntropy / 1_000}`);
  const attempts = flags.attempts === DEFAULT_ATTEMPTS ? undefined : flags.attempts;
  const options = formatOptions({
    only,
    profile,
    attempts,
    strict,
    directory,
    build,
    client,
    sandbox,
    interface: connection,
  });
  return `peerster conform${options}${command.length === 0 ? '' : ` -- ${command.map(formatShellWord).join(' ')}`}`;
}

async function runChecks(harnessOptions: HarnessOptions, flags: ConformFlags, io: Io): Promise<ConformanceResult> {
  const progress = new ProgressLine(io);
  const onProgress = (done: number, all: number) => progress.show(`${done} of ${all} checks`);
  try {
    return await runConformance(harnessOptions, { ...flags, onProgress });
  } finally {
    progress.clear();
  }
}

/**
 * Builds the program and runs the conformance checks on it. If no command is given, the build and start commands are
 * detected automatically. With --sandbox, the checks run in an isolated child process.
 *
 * @throws PeersterError with code PROGRAM_FAILED if the build fails.
 * @throws ExitError if the isolated process exits with a nonzero status.
 */
async function buildAndCheck(program: ExternalProgram, flags: ConformFlags, io: Io): Promise<void> {
  const checkInProcess = (built: ExternalProgram) => check(splitShellWords(built.node), built, flags, io);
  const isolated = readIsolationPayload(io) as ExternalProgram | undefined;
  if (isolated !== undefined) return checkInProcess(isolated);
  if (program.isSandboxed) checkSandboxAvailable();
  const programs = await resolveAutoBuild([{ nodes: ['*'], program }]);
  return withBuiltPrograms(applyAndPrintRecipes(programs, io), io.stopSignal(), async ([first]) => {
    const { program: built } = first as ProgramAssignment;
    if (!courseOfProgram(built).usesPeersterProtocol)
      throw new UsageError(`${UNSUPPORTED_COURSE_MESSAGE}; use "peerster network run" instead`);
    await (program.isSandboxed ? rerunIsolated(built, io) : checkInProcess(built));
  });
}

function createProgram(command: readonly string[], flags: ConformFlags): ExternalProgram {
  const { directory = '.', build, client, sandbox = false, interface: connection = 'sockets' } = flags;
  const node = command.length === 0 ? undefined : parseCommandWords(command).map(quoteShellWord).join(' ');
  return {
    ...DEFAULT_PROGRAM,
    interface: connection,
    ...withDefaultCourseCommands({
      directory: resolve(directory),
      build: build === undefined ? [] : [build],
      node,
      client,
    }),
    isSandboxed: sandbox,
  };
}

/** The options of `peerster conform`. */
interface ConformFlags extends Omit<ConformanceOptions, 'onProgress'> {
  /** The node command, as given on the command line. */
  readonly command: readonly string[];
  readonly build?: string;
  readonly client?: string;
  readonly profile: CourseProfile;
  readonly json?: boolean;
  readonly junit?: string;
  readonly directory?: string;
  readonly sandbox?: boolean;
  readonly interface?: ProgramInterface;
  readonly verbose?: boolean;
}

/**
 * Parses a comma-separated list of requirements, sections and guide chapters, such as `G5,M,rumors`, ignoring case.
 *
 * @throws InvalidArgumentError if a name is unknown.
 */
export function parseRequirements(text: string): ReadonlySet<Requirement> {
  const named = (part: string) => [part.toUpperCase(), part.toLowerCase()].flatMap(selectRequirements);
  const parts = text.split(',').map((part) => part.trim());
  const unknown = parts.find((part) => named(part).length === 0);
  if (unknown === undefined) return new Set(parts.flatMap(named));
  const chapters = GUIDE_CHAPTERS.map(({ name }) => name).join(', ');
  throw new InvalidArgumentError(
    `unknown requirement "${unknown}"; use a requirement from docs/reference/protocol.md (such as G5), a section (such as G) or a guide chapter (${chapters})`,
  );
}

/**
 * Parses a timing profile: a course year (`2019`), one value for both timers (`10`), or a list
 * (`ack=1,anti-entropy=10`). Values are in seconds, and an omitted timer defaults to 1 second.
 *
 * @throws InvalidArgumentError if the profile is invalid.
 */
export function parseProfile(text: string): CourseProfile {
  if (text === '2018' || text === '2019') return getCourseProfile(Number(text) as CourseYear);
  const isUnknownYear = /^20\d\d$/.test(text);
  const times = { ack: 1_000, 'anti-entropy': 1_000 };
  for (const part of /^\d/.test(text) ? [`ack=${text}`, `anti-entropy=${text}`] : text.split(',')) {
    const [, name, seconds] = /^ *(ack|anti-entropy)=(\d+(?:\.\d+)?) *$/.exec(part) ?? [];
    if (isUnknownYear || !(Number(seconds) > 0 && Number(seconds) <= 3_600))
      throw new InvalidArgumentError(
        'must be 2018, 2019, a number of seconds up to 3600, or a list such as ack=1,anti-entropy=10',
      );
    times[name as keyof typeof times] = roundToMilliseconds(1_000 * Number(seconds));
  }
  return { ack: times.ack, antiEntropy: times['anti-entropy'] };
}
