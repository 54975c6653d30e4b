// What the commands that start users' programs share: how these are found by their recipes, and shut in.

import { existsSync, statSync } from 'node:fs';
import { relative, resolve } from 'node:path';
import { applyRecipe } from '../testbed/external/build/build-program.js';
import { quoteShellWord, splitShellWords } from '../testbed/scenario/programs/commands.js';
import type { ExternalProgram, ProgramAssignment } from '../testbed/scenario/programs/external-program.js';
import { runIsolated, sandboxUnavailableReason } from '../testbed/supervisor/isolated-run.js';
import { ExitError, type Io, UsageError } from './io.js';

/** The variable by which a command knows that it is isolated already. Its value is what `isolate` was given. */
const VARIABLE = 'PEERSTER_ISOLATED';

/** What the command that isolated this one has handed on to it; undefined: this one is not isolated. */
export function readIsolated({ env }: Pick<Io, 'env'>): unknown {
  const text = env[VARIABLE];
  return text === undefined ? undefined : JSON.parse(text);
}

/** Throws UsageError where this system has no sandbox. */
export function checkSandboxAvailable(): void {
  const missing = sandboxUnavailableReason();
  if (missing !== undefined)
    throw new UsageError(`${missing}. Omit --sandbox to run the program with your own privileges`);
}

/** Runs the command of this process again where only loopback exists, and ends as it does. `handedOn`: for `readIsolated` there. */
export async function isolate(handedOn: unknown, io: Io, input?: Uint8Array): Promise<void> {
  const argv = [process.execPath, ...process.execArgv, ...process.argv.slice(1)];
  const env = { ...process.env, [VARIABLE]: JSON.stringify(handedOn) };
  const status = await runIsolated(argv, { env, input, signal: io.stopSignal() });
  if (status !== 0) throw new ExitError(status);
}

/** The programs with the commands of their recipes. What was found and done is written on standard error. Throws PROGRAM_FAILED. */
export function showRecipes(programs: readonly ProgramAssignment[], io: Pick<Io, 'err'>): readonly ProgramAssignment[] {
  return programs.map(({ nodes, program: given }) => {
    const { program, steps } = applyRecipe(given);
    const directory = relative('', given.directory ?? '') || '.';
    for (const step of steps) io.err(`${directory}: ${step}\n`);
    return { nodes, program };
  });
}

/** The words of a command that a shell has read. A single one is a whole command line in quotes, unless it is a file whose path has blanks. */
export function commandWords(words: readonly string[]): readonly string[] {
  const [first = ''] = words;
  return words.length === 1 && !existsSync(first) ? splitShellWords(first) : words;
}

/**
 * The words of a command with absolute paths for the files of the user's directory: the command runs in another one. The name of a program that
 * the system finds stays, also where a file here has the same name.
 */
export function resolveFiles(words: readonly string[]): readonly string[] {
  return words.map((word, i) => ((isPath(word) ? existsSync(word) : i > 0 && isFile(word)) ? resolve(word) : word));
}

/** A program that runs in other directories, with absolute paths for the files of the user's directory that its commands name. */
export function withAbsoluteFiles(program: ExternalProgram): ExternalProgram {
  const find = (command: string) => resolveFiles(splitShellWords(command)).map(quoteShellWord).join(' ');
  return {
    ...program,
    node: find(program.node),
    client: program.client === undefined ? undefined : find(program.client),
  };
}

/** Whether a word can only be a path. */
export function isPath(word: string): boolean {
  return word.includes('/');
}

/** A directory may have the name of a word that means something else, as `node`. */
function isFile(word: string): boolean {
  return existsSync(word) && statSync(word).isFile(); // statSync throws for a word that is too long for a name
}
