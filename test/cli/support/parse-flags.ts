import { CommanderError, type Command as Parser } from 'commander';
import { UsageError } from '../../../src/cli/io.js';
import { createNodeParser, type NodeArguments, parseNodeArguments } from '../../../src/cli/node/flags.js';
import { adaptParser } from '../../../src/cli/parser/commander-command.js';
import { FakeIo } from '../fake-io.js';

/**
 * Parses a command line and the environment without running the command.
 *
 * @throws UsageError with the message that the user would see.
 */
export function parseFlags(parser: Parser, argv: readonly string[], env: Record<string, string> = {}): Parser {
  const io = new FakeIo(env);
  try {
    return adaptParser(parser, io)
      .action(() => {})
      .parse(argv, { from: 'user' });
  } catch (error) {
    throw error instanceof CommanderError && error.exitCode !== 0 ? new UsageError(io.stderr) : error;
  }
}

/** Returns the options with which `peerster node` would start. */
export function parseNodeFlags(argv: readonly string[], env: Record<string, string> = {}): NodeArguments {
  return parseNodeArguments(parseFlags(createNodeParser(), argv, env));
}
