// Runs a command, and converts any error into a message and an exit status.
import { PeersterError } from '../core/protocol/errors.js';
import { escapeInvisibleCharacters } from '../core/protocol/names.js';
import { HANDOVER_FAILED_STATUS } from '../node/control/drain-report.js';
import { ErrorWithHint } from '../text/error-with-hint.js';
import { type Command, ExitError, type Io, UsageError } from './io.js';

/**
 * Loads and runs a command. Errors are printed to standard error instead of being thrown.
 *
 * @param argv The arguments after the command's name.
 * @returns The exit status.
 */
export async function runCommand(
  name: string,
  load: () => Promise<Command>,
  argv: readonly string[],
  io: Io,
): Promise<number> {
  try {
    const command = await load();
    return await command(argv, io);
  } catch (error) {
    return reportError(name, error, io);
  }
}

/** Prints an error to standard error and returns the exit status for it. */
function reportError(name: string, error: unknown, io: Io): number {
  if (error instanceof ExitError) return error.status;
  if (error instanceof UsageError) {
    io.err(`peerster ${name}: ${toOneLine(error.message)}\n`);
    return exitStatusOf(error);
  }
  const message = error instanceof Error ? error.message : String(error);
  const isInterrupted = error instanceof Error && error.name === 'AbortError';
  io.err(`peerster ${name}: ${isInterrupted ? 'interrupted' : toOneLine(message)}\n`);
  if (error instanceof ErrorWithHint && error.explanation !== '') io.err(`${error.explanation}\n`);
  if (!(error instanceof PeersterError) && io.env.PEERSTER_DEBUG !== undefined && error instanceof Error)
    io.err(`${error.stack}\n`);
  return exitStatusOf(error);
}

/** Returns the exit status of a command that has thrown `error`. */
export function exitStatusOf(error: unknown): number {
  if (error instanceof UsageError) return 2;
  return error instanceof PeersterError && error.code === 'HANDOVER_FAILED' ? HANDOVER_FAILED_STATUS : 1;
}

/** Joins the lines of an error message and escapes invisible characters, because messages can quote untrusted input. */
function toOneLine(message: string): string {
  return escapeInvisibleCharacters(message.trim().replaceAll('\n', ' '));
}
