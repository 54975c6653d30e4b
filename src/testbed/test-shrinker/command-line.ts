// The shell commands involved in shrinking a test. They are for a POSIX shell or, on Windows, for PowerShell, like the
// commands that the test fixtures print.

import { existsSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { formatShellWord } from '../scenario/programs/commands.js';
import { FAULTS_VARIABLE } from '../server/fault-selection.js';

export const IS_WINDOWS = process.platform === 'win32';

const ASSIGNMENT = new RegExp(String.raw`(?<=\b${FAULTS_VARIABLE}=)(?!\$null)['"]?[\w./:,+]*['"]?`);

function quoteIfNeeded(word: string): string {
  if (!IS_WINDOWS) return formatShellWord(word);
  return /^[\w./:\\-]+$/.test(word) ? word : `'${word.replaceAll("'", "''")}'`;
}

/**
 * Returns the text that a failure report puts in front of a replay command to shrink the test. A Python environment or a
 * project's node_modules is often not on the user's PATH, so the text then names this program by its path.
 */
export function formatShrinkPrefix(env: NodeJS.ProcessEnv, script = process.argv[1] ?? ''): string {
  const name = IS_WINDOWS ? 'peerster.exe' : 'peerster';
  // npx adds node_modules/.bin to the PATH of the test, but not to the PATH of the user's shell.
  const directories = (env['PATH'] ?? '').split(delimiter).filter((each) => !each.includes('node_modules'));
  const environment = /^(.*)[\\/]lib(?:64)?[\\/](?:python[^\\/]*[\\/])?site-packages[\\/]/i.exec(script)?.[1];
  const installed = environment && join(environment, IS_WINDOWS ? 'Scripts' : 'bin', name);
  const findProgram = (): string[] => {
    if (directories.some((each) => existsSync(join(each, name)))) return ['peerster'];
    return installed && existsSync(installed) ? [installed] : [process.execPath, script];
  };
  const program = findProgram().map(quoteIfNeeded).join(' ');
  return IS_WINDOWS ? `& ${program} network shrink '--'` : `${program} network shrink --`;
}

/** Restores a command that the user's shell has split into words. A single word is a whole command line. */
export function joinCommand(words: readonly string[]): string {
  if (words.length === 1) return words[0] as string;
  if (IS_WINDOWS) return `& ${words.map(quoteIfNeeded).join(' ')}`;
  const assignmentCount = words.findIndex((word) => !/^[A-Za-z_]\w*=/.test(word));
  // A shell recognizes an assignment only if the name is outside the quotes.
  const quoteValue = (word: string) => word.replace(/(?<==).+/s, formatShellWord);
  return words.map((word, at) => (at < assignmentCount ? quoteValue(word) : formatShellWord(word))).join(' ');
}

/** Returns the command with PEERSTER_FAULTS set. It replaces the selection of a command that was shrunk before. */
export function withSelection(command: string, selection: string): string {
  const value = IS_WINDOWS ? `'${selection}'` : selection;
  if (ASSIGNMENT.test(command)) return command.replace(ASSIGNMENT, value);
  if (IS_WINDOWS) return `$env:${FAULTS_VARIABLE}=${value}; ${command}; $env:${FAULTS_VARIABLE}=$null`;
  const isCompound = /[;&|(\n]/.test(command.replaceAll(/\\.|'[^']*'|"(?:\\.|[^"\\])*"/gs, ''));
  return isCompound ? `(export ${FAULTS_VARIABLE}=${value}; ${command})` : `${FAULTS_VARIABLE}=${value} ${command}`;
}
