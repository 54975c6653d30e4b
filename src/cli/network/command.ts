// `peerster network`: the options and help of its subcommands. Each subcommand loads its implementation on demand, so
// that help and shell completion stay fast.

import type { Command, Io } from '../io.js';
import { UsageError } from '../io.js';
import { commanderCommand } from '../parser/commander-command.js';
import { Parser } from '../parser/declarations.js';
import { createCheckParser } from './check.js';
import { networkClientParsers } from './client/parsers.js';
import { renderParser } from './render/parser.js';
import { createRunParser } from './run/parser.js';
import { serveParser } from './serve/parser.js';
import { shrinkParser } from './shrink/parser.js';
import { createSweepParser } from './sweep/parser.js';
import { upParser } from './up/parser.js';
import { createWorkerParser } from './worker.js';

const NETWORK_EXAMPLES = `
Examples:
  peerster network up

Run "peerster help network COMMAND" for all options of a command.`;

const networkSubcommands = commanderCommand((io) => {
  const parser = new Parser('peerster network')
    .description(
      'Runs, tests and controls networks of gossip nodes. The management, inspection and fault injection commands require a server started by "up" or "serve".',
    )
    .addHelpText('after', NETWORK_EXAMPLES)
    .commandsGroup('Server commands:')
    .addCommand(upParser(io))
    .addCommand(serveParser(io))
    .commandsGroup('Network file commands:')
    .addCommand(createRunParser(io))
    .addCommand(createCheckParser(io))
    .addCommand(createSweepParser(io))
    .addCommand(shrinkParser(io))
    .addCommand(renderParser(io));
  for (const each of networkClientParsers(io)) parser.addCommand(each);
  return parser.addCommand(createWorkerParser(), { hidden: true });
});

/** Likely guesses for which a spelling suggestion would find nothing, or a command that changes the network. */
const SUGGESTED_COMMANDS: ReadonlyMap<string, string> = new Map([
  ['kill', 'crash'],
  ['start', 'up'],
  ['help', 'peerster help network'],
]);

/** The `peerster network` command. */
export const networkCommand: Command = Object.assign(
  async (argv: readonly string[], io: Io) => {
    if (argv.length === 0)
      throw new UsageError(
        'missing command; use "peerster network up" to start a network, "peerster network run" to run a network file, or --help to list all commands',
      );
    const suggestion = SUGGESTED_COMMANDS.get(argv[0] as string);
    if (suggestion !== undefined) throw new UsageError(`unknown command "${argv[0]}"; did you mean "${suggestion}"?`);
    return networkSubcommands(argv, io);
  },
  { parser: networkSubcommands.parser },
);
