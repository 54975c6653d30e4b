// Entry point of the node's bundle, which contains only `peerster node`. See docs/design/start-up.md.
import type { Io } from '../io.js';
import { runCommand } from '../run-command.js';
import { nodeCommand } from './command.js';

/**
 * Runs a command line that starts with `node`, and returns the exit status.
 *
 * @param argv The arguments after the program name.
 */
export function main(argv: readonly string[], io: Io): Promise<number> {
  return runCommand('node', async () => nodeCommand, argv.slice(1), io);
}
