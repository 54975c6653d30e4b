// Helpers for commands that run external programs: detecting the build and start commands, resolving file names in
// those commands, and rerunning the current command in a sandbox.

import { existsSync, statSync } from 'node:fs';
import { relative, resolve, sep } from 'node:path';
import { applyRecipe } from '../../testbed/builds/build-program.js';
import { quoteShellWord, splitShellWords } from '../../testbed/scenario/programs/commands.js';
import type { ExternalProgram, ProgramAssignment } from '../../testbed/scenario/programs/external-program.js';
import { runIsolated, sandboxUnavailableReason } from '../../testbed/supervisor/isolated-run.js';
import { ExitError, type Io, UsageError } from '../io.js';

/**
 * Environment variable that marks a process as isolated. Its value is the JSON payload that was passed to
 * `rerunIsolated`.
 */
const ISOLATION_VARIABLE = 'PEERSTER_ISOLATED';

/**
 * Returns the payload that the parent process passed to `rerunIsolated`, or undefined if this process is not isolated.
 */
export function readIsolationPayload({ env }: Pick<Io, 'env'>): unknown {
  const text = env[ISOLATION_VARIABLE];
  return text === undefined ? undefined : JSON.parse(text);
}

/** Throws UsageError if this system cannot run programs in a sandbox. */
export function checkSandboxAvailable(): void {
  const missing = sandboxUnavailableReason();
  if (missing !== undefined)
    throw new UsageError(`${missing}. Omit --sandbox to run the program with your own privileges`);
}

/**
 * Runs the current command line again in a child process whose only network interface is loopback.
 *
 * @param payload JSON-serializable value that the child reads with `readIsolationPayload`.
 * @param input Standard input for the child. By default, the child inherits standard input.
 * @throws ExitError with the child's exit status if that status is nonzero.
 */
export async function rerunIsolated(payload: unknown, io: Io, input?: Uint8Array): Promise<void> {
  const argv = [process.execPath, ...process.execArgv, ...process.argv.slice(1)];
  const env = { ...process.env, [ISOLATION_VARIABLE]: JSON.stringify(payload) };
  const status = await runIsolated(argv, { env, input, signal: io.stopSignal() });
  if (status !== 0) throw new ExitError(status);
}

/**
 * Detects the build and start commands for each program, and prints the detection steps to standard error.
 *
 * @throws PeersterError with code PROGRAM_FAILED if the commands cannot be detected.
 */
export function applyAndPrintRecipes(
  programs: readonly ProgramAssignment[],
  io: Pick<Io, 'err'>,
): readonly ProgramAssignment[] {
  return programs.map(({ nodes, program: given }) => {
    const { program, steps } = applyRecipe(given);
    const directory = relative('', given.directory ?? '') || '.';
    for (const step of steps) io.err(`${directory}: ${step}\n`);
    return { nodes, program };
  });
}

export const BUILD_HELP =
  'shell command that builds the program before any node starts, or "auto" to detect how to build the given commands, as peerster grade does';

/** Replaces the build command `auto` with the commands that the grader would run for the same program. */
export async function resolveAutoBuild(programs: readonly ProgramAssignment[]): Promise<readonly ProgramAssignment[]> {
  const isAuto = ({ build }: ExternalProgram) => build.join() === 'auto';
  if (!programs.some(({ program }) => isAuto(program))) return programs;
  const { prepare } = await import('../../coursework/grader/grade-submission.js');
  return programs.map(({ nodes, program }) => ({
    nodes,
    program: isAuto(program) ? prepare({ ...program, build: [] }).program : program,
  }));
}

/**
 * Returns the words of a command that was passed as arguments. A single argument is split as a quoted command line,
 * unless it is the path of an existing file, which may contain spaces.
 */
export function parseCommandWords(words: readonly string[]): readonly string[] {
  const [first = ''] = words;
  return words.length === 1 && !existsSync(first) ? splitShellWords(first) : words;
}

/**
 * Converts any file names in a command to absolute paths, because the command will run in another directory. A bare
 * program name is left unchanged and is looked up on the PATH, even if a local file has the same name.
 */
function resolveFileArguments(words: readonly string[]): readonly string[] {
  return words.map((word, i) => ((isPath(word) ? existsSync(word) : i > 0 && isFile(word)) ? resolve(word) : word));
}

/**
 * Applies `resolveFileArguments` to the node and client commands of a program, so that they work from any directory.
 */
export function resolveProgramFiles(program: ExternalProgram): ExternalProgram {
  const find = (command: string) => resolveFileArguments(splitShellWords(command)).map(quoteShellWord).join(' ');
  return {
    ...program,
    node: find(program.node),
    client: program.client === undefined ? undefined : find(program.client),
  };
}

/** Reports whether a word is unambiguously a path. */
export function isPath(word: string): boolean {
  return word.includes('/') || word.includes(sep);
}

/**
 * Reports whether a word names a regular file. Directories are excluded because their names often coincide with
 * ordinary arguments, such as `node`.
 */
function isFile(word: string): boolean {
  // Check existence first because statSync throws if the word is too long for a file name.
  return existsSync(word) && statSync(word).isFile();
}
