import { CommanderError } from 'commander';
import { UsageError } from '../../../src/cli/io.js';
import { createNodeParser, type NodeArguments, parseNodeArguments } from '../../../src/cli/node/flags.js';
import { adaptParser } from '../../../src/cli/parser/commander-command.js';
import type { Parser } from '../../../src/cli/parser/declarations.js';
import { formatSyntaxError } from '../../../src/cli/parser/syntax-errors.js';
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
    const line =
      error instanceof CommanderError && error.exitCode === 0 ? undefined : formatSyntaxError(parser, argv, error);
    throw line === undefined ? error : new UsageError(line);
  }
}

/** Returns the options with which `peerster node` would start. */
export function parseNodeFlags(argv: readonly string[], env: Record<string, string> = {}): NodeArguments {
  return parseNodeArguments(parseFlags(createNodeParser(), argv, env));
}
