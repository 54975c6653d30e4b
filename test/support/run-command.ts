import { main } from '../../src/cli/main.js';
import { FakeIo } from '../cli/fake-io.js';

export interface CommandResult {
  readonly status: number;
  readonly lines: readonly string[];
  readonly errorLines: readonly string[];
}

/**
 * Runs a `peerster` command inside the test process. This avoids process startup, which dominates the cost of client
 * commands.
 */
export async function runCommand(...argv: readonly string[]): Promise<CommandResult> {
  return runCommandWith({}, ...argv);
}

/** Runs a `peerster` command inside the test process with the given environment variables. */
export async function runCommandWith(
  env: Readonly<Record<string, string>>,
  ...argv: readonly string[]
): Promise<CommandResult> {
  const io = new FakeIo(env);
  const status = await main(argv, io);
  return { status, lines: toLines(io.stdout), errorLines: toLines(io.stderr) };
}

const toLines = (text: string): readonly string[] => text.split('\n').slice(0, -1);
