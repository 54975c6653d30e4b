// Builds the parser of a `peerster network` subcommand that calls a network server.

import { addCredentialOptions, addressOption } from '../../connection/options.js';
import type { Io } from '../../io.js';
import { type Argument, ConnectionOption, type Option, Parser } from '../../parser/declarations.js';
import { ShortHelpParser } from '../../parser/short-help.js';
import { GENERAL_OPTIONS } from '../../programs/options.js';
import { DEFAULT_PORTS } from '../options.js';
import type { NetworkClientFlags, NetworkCommandHandler } from './call-server.js';

/** The definition of a subcommand that calls a network server. */
interface CommandDefinition {
  readonly name: string;
  readonly summary: string;
  readonly args?: readonly Argument[];
  readonly options?: readonly Option[];
  /** The options that `--help` lists if the full help is too long (see `ShortHelpParser`). */
  readonly commonOptions?: readonly string[];
  /** Replaces the usual --network option, or omits it. */
  readonly network?: Option | false;
  readonly examples: readonly string[];
  readonly run: NetworkCommandHandler<never>;
}

export function networkNameOption(): Option {
  return new ConnectionOption(
    '--network <network>',
    'network name; required if the server has more than one network',
  ).completes('networks');
}

/** Returns the function that creates the parser of a subcommand. */
export function clientSubcommand(definition: CommandDefinition): (io: Io) => Parser {
  return (io) => toParser(definition, io);
}

function toParser(
  {
    name,
    summary,
    args = [],
    options = [],
    commonOptions,
    network = networkNameOption(),
    examples,
    run,
  }: CommandDefinition,
  io: Io,
): Parser {
  const parser = (commonOptions === undefined ? new Parser(name) : new ShortHelpParser(name, commonOptions))
    .summary(summary)
    .description(
      `${summary.charAt(0).toUpperCase()}${summary.slice(1)}. Requires a server started by "peerster network serve" or "peerster network up".`,
    )
    .addHelpText('after', `\nExamples:\n${examples.map((example) => `  peerster network ${example}`).join('\n')}`);
  for (const argument of args) parser.addArgument(argument);
  for (const option of options) parser.addOption(option);
  parser
    .option('--json', 'print the response as JSON')
    .optionsGroup('Connection options:')
    .addOption(addressOption('server address', DEFAULT_PORTS.apiPort));
  if (network !== false) parser.addOption(network);
  addCredentialOptions(parser).optionsGroup(GENERAL_OPTIONS);
  return parser.action(async (...given: unknown[]) => {
    const { callServer } = await import('./call-server.js');
    const typed = given.slice(0, args.length).flat() as (string | undefined)[];
    const words = typed.filter((word) => word !== undefined);
    await callServer(parser.opts<NetworkClientFlags>(), io, run as NetworkCommandHandler, words);
  });
}
