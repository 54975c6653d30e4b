import { CommanderError, InvalidArgumentError, Option, type Command as Parser } from 'commander';
import type { Credentials } from '../../clients/typescript/src/credentials.js';
import { formatAddress } from '../core/protocol/address.js';
import { PeersterError } from '../core/protocol/errors.js';
import { DURATION_UNITS, parseQuantity } from '../core/units.js';
import { escapeUnprintable } from '../node/logging/line-formatter.js';
import { parseAddress } from '../node/udp/addresses/address.js';
import type { DelayRange } from '../testbed/scenario/faults/fault.js';
import type { ProgramInterface } from '../testbed/scenario/programs/external-program.js';
import { parseText } from '../testbed/scenario/yaml/shape/scalars.js';
import { duration, fraction, linkDelayRange } from '../testbed/scenario/yaml/shape/units.js';
import { parseSwitch, readVariable, variableName } from './go-flags.js';
import { type Command, checkTyped, checkTypedPath, type Io, UsageError } from './io.js';

/**
 * An option that says which server, network or node a command calls. It has one variable for all commands: who sets PEERSTER_ADDRESS once
 * means every command that follows.
 */
export class ConnectionOption extends Option {}

/** The command that deployments start. */
const DEPLOYED = 'peerster network serve';

/**
 * Makes a command of commander's parser and its subcommands; an action that fails throws. Every option has an environment variable. It is read only for the
 * command that runs, and only where the option is not given: another command's variable stops nothing.
 */
export function commanderCommand(build: (io: Io) => Parser): Command {
  const run = async (argv: readonly string[], io: Io): Promise<number> => {
    const parser = build(io);
    for (const command of withSubcommands(parser)) configure(command, io);
    parser.hook('preAction', (_, command) => {
      checkWords(command);
      readEnvironment(command, io);
    });
    try {
      await parser.parseAsync([...argv], { from: 'user' });
      return 0;
    } catch (error) {
      if (!(error instanceof CommanderError)) throw error;
      return error.exitCode === 0 ? 0 : 2;
    }
  };
  return Object.assign(run, { parser: build });
}

function withSubcommands(parser: Parser): Parser[] {
  return [parser, ...parser.commands.flatMap((command) => withSubcommands(command))];
}

/** Sets output and help of a parser, and keeps commander from ending the process. */
function configure(parser: Parser, io: Io): void {
  parser.exitOverride().configureOutput({
    writeOut: (text) => io.out(text),
    writeErr: (text) => io.err(text), // the help, where a subcommand is missing
    outputError: (text, write) => write(formatError(parser, text)),
  });
  parser.helpOption('-h, --help', 'show this help').helpCommand(false);
  takeNegativeValues(parser);
  const namesVariables = (title: string): boolean =>
    parser.options.some(
      (option) => (option.helpGroupHeading ?? 'Options:') === title && isVariableNamed(option, parser),
    );
  const styleTitle = (title: string): string =>
    namesVariables(title) ? title.replace(/:$/, ' [and environment variables]:') : title;
  parser.configureHelp({ styleTitle, optionDescription: (option) => formatOption(option, parser) });
}

/** No option begins with a digit: `-5%` is an argument, so that its command can say what it must be. Commander takes only `-5` for one. */
function takeNegativeValues(parser: Parser): void {
  const parseOptions = parser.parseOptions.bind(parser);
  parser.parseOptions = (argv) => {
    const { operands, unknown } = parseOptions(argv);
    const isValue = parser.commands.length === 0 && /^-[\d.]/.test(unknown[0] ?? '');
    return isValue
      ? { operands: [...operands, ...unknown.slice(0, 1)], unknown: unknown.slice(1) }
      : { operands, unknown };
  };
}

/** `PEERSTER_ADDRESS` for an option of the connection, `PEERSTER_NETWORK_UP_NODES` for any other. */
function optionVariable(option: Option, command: Parser): string {
  const name = (option.long as string).replace(/^--(no-)?/, '');
  return variableName(`${option instanceof ConnectionOption ? 'peerster' : fullName(command)} ${name}`);
}

/** Whether the help names the variable of an option: only those that are set once, for a deployment or for all commands. */
function isVariableNamed(option: Option, command: Parser): boolean {
  return hasVariable(option, command) && (option instanceof ConnectionOption || fullName(command) === DEPLOYED);
}

/** Checks what is typed: the values of options, and arguments that are paths. Throws UsageError. */
function checkWords(command: Parser): void {
  for (const option of command.options) {
    const name = option.attributeName();
    if (command.getOptionValueSource(name) !== 'cli') continue;
    const check = /<(file|dir)>/.test(option.flags) ? checkTypedPath : checkTyped;
    for (const value of [command.getOptionValue(name)].flat())
      if (typeof value === 'string') check(option.long as string, value);
  }
  for (const [i, argument] of command.registeredArguments.entries())
    if (/^(file|dir)$/.test(argument.name()) && [command.processedArgs[i]].flat().includes(''))
      checkTyped(`<${argument.name()}>`, '');
}

/** A variable names the network that there is: not the one that is to be created. */
function hasVariable(option: Option, command: Parser): boolean {
  return option.long !== '--network' || fullName(command) !== 'peerster network create';
}

function readEnvironment(command: Parser, { env }: Io): void {
  for (const option of command.options.filter((each) => hasVariable(each, command))) {
    const variable = optionVariable(option, command);
    const text = readVariable(env, variable);
    const isGiven = command.getOptionValueSource(option.attributeName()) === 'cli';
    if (text !== undefined && !isGiven)
      command.setOptionValueWithSource(option.attributeName(), parseValue(option, variable, text), 'env');
  }
}

/** Not left to commander, for which a switch is on as soon as its variable exists, be it "false". */
function parseValue(option: Option, variable: string, text: string): unknown {
  if (option.variadic) return text.split(/[\s,]+/).filter((value) => value !== '');
  const value = option.required ? parseArgument(option, variable, text) : parseSwitch(text);
  if (value === undefined) throw new UsageError(`invalid ${variable} value "${text}": must be true or false`);
  return value;
}

function parseArgument({ parseArg }: Option, variable: string, text: string): unknown {
  try {
    return parseArg === undefined ? text : parseArg(text, undefined);
  } catch (error) {
    throw error instanceof InvalidArgumentError
      ? new UsageError(`invalid ${variable} value "${text}": ${error.message}`)
      : error;
  }
}

function formatOption(option: Option, parser: Parser): string {
  if (option.long === '--help') return option.description;
  const value = option.negate ? '' : (option.defaultValueDescription ?? String(option.defaultValue ?? ''));
  const facts = [
    option.argChoices === undefined ? '' : `choices: ${option.argChoices.join(', ')}`,
    value === '' ? '' : `default: ${value}`,
  ].filter((fact) => fact !== '');
  const variable = isVariableNamed(option, parser)
    ? ` [${optionVariable(option, parser)}${option.negate ? '=false' : ''}]`
    : '';
  return `${option.description}${facts.length === 0 ? '' : ` (${facts.join('; ')})`}${variable}`;
}

/** Formats a commander error as one line, and reports invalid values in the same form as the other commands. */
function formatError(parser: Parser, text: string): string {
  const line = text
    .trim()
    .replace(/^error: /, '')
    .replace(/^option '(?:-\w, )?(--[\w-]+)[^']*' argument '(.*?)' is invalid\. /s, 'invalid $1 value "$2": ')
    .replace(/^command-argument value '(.*?)' is invalid for argument '([^']*)'\. /s, 'invalid <$2> value "$1": ')
    .replace(/: Allowed choices are (.*)\.$/, ': must be one of $1');
  return `${fullName(parser)}: ${escapeUnprintable(line.replaceAll('\n', ' '))}\n`;
}

/** `peerster network up`. */
function fullName(parser: Parser): string {
  return parser.parent === null ? parser.name() : `${fullName(parser.parent)} ${parser.name()}`;
}

/** The options of a command with its credentials for a server. */
export interface CredentialFlags {
  readonly tls?: string | undefined;
  readonly tokenFile?: string | undefined;
}

export function addCredentialOptions(parser: Parser): Parser {
  return parser
    .addOption(
      new ConnectionOption(
        '--tls <dir>',
        'connect over TLS with the certificates in this directory (see docs/guides/secure-api.md)',
      ),
    )
    .addOption(new ConnectionOption('--token-file <file>', 'authenticate with the bearer token in this file'));
}

/** The credentials that the options name; empty where they name none, so that the client does not read the environment again. Throws INVALID_CREDENTIALS for a file that cannot be read. */
export async function readCredentials({ tls = '', tokenFile = '' }: CredentialFlags): Promise<Credentials> {
  if (tokenFile === '') return { tls, token: '' };
  const { readToken } = await import('../../clients/typescript/src/credentials.js');
  return { tls, token: readToken(tokenFile) };
}

/** Collects the values of an option that may be repeated. */
export function addText(text: string, texts: readonly string[] = []): readonly string[] {
  return [...texts, text];
}

/** Reads a whole number within bounds. */
export function integerParser(min: number, max: number): (text: string) => number {
  return (text) => {
    const value = Number(text);
    if (/^\d+$/.test(text) && value >= min && value <= max) return value;
    throw new InvalidArgumentError(`must be an integer between ${min} and ${max}`);
  };
}

/** Reads a fraction or a percentage. */
export function parseFraction(text: string): number {
  const value = parseText(fraction, text);
  if (value === undefined) throw new InvalidArgumentError('must be a fraction between 0 and 1, for example 0.2 or 20%');
  return value;
}

/** Reads a delay or a range of delays, in ms where it has no unit. */
export function parseDelayRange(text: string): DelayRange {
  const range = linkDelayRange.parse(/\d$/.test(text) ? `${text} ms` : text);
  if (range === undefined)
    throw new InvalidArgumentError('must be a delay or an ascending range in milliseconds, for example 50 or 100-300');
  return range;
}

/** Parses a time limit of up to one day and returns it in seconds. A bare number is a number of seconds. */
export function parseTimeLimit(text: string): number {
  const ms = parseQuantity(text, DURATION_UNITS, 's');
  if (ms !== undefined && ms > 0 && ms <= 86_400_000) return ms / 1_000;
  throw new InvalidArgumentError('must be greater than 0 and at most one day, for example 30 (seconds) or 2min');
}

/** ms of a duration with its unit, as 500ms or 2s. Throws UsageError. */
export function parseMs(text: string, label: string): number {
  const ms = parseText(duration, text);
  if (ms === undefined) throw new UsageError(`invalid ${label} value "${text}": must be ${duration.title}`);
  return ms;
}

/** `--address` of a command that calls a node or a server of networks. */
export function addressOption(about: string, port: number): ConnectionOption {
  return new ConnectionOption('-a, --address <host:port>', `${about}; the host defaults to 127.0.0.1`)
    .default(`127.0.0.1:${port}`)
    .argParser(parseUiAddress);
}

/** The address of a UIPort: host:port, or a port of this machine. Throws commander's InvalidArgumentError. */
export function parseUiAddress(text: string): string {
  if (!/:|^\d+$/.test(text))
    throw new InvalidArgumentError(`must be HOST:PORT, for example ${text || '127.0.0.1'}:10000`);
  try {
    const address = parseAddress(text.replace(/^:?(?=\d+$)/, '127.0.0.1:'), 'bind');
    if (address.port > 0) return formatAddress(address);
  } catch (error) {
    if (error instanceof PeersterError) throw new InvalidArgumentError(error.message);
    throw error;
  }
  throw new InvalidArgumentError('the port must not be 0');
}

const ADVICE: ReadonlyMap<string, string> = new Map([
  [
    'stdio',
    '; omit this option for nodes built with gossipnode, which also support sockets, or use "peerster conform" for other stdio nodes (see docs/reference/stdio-protocol.md)',
  ],
  [
    'maelstrom',
    '; to run a Maelstrom node, use "peerster network run FILE --node COMMAND --interface maelstrom" (see docs/guides/maelstrom.md)',
  ],
  [
    'http',
    '; to grade HTTP nodes, use "peerster grade --profile 2021" without this option (see docs/guides/epfl-course-2021.md)',
  ],
]);

/** The option --interface for commands that judge nodes of some interfaces: it says what to do with the others. */
export function interfaceOption(about: string, ...known: readonly ProgramInterface[]): Option {
  return new Option('--interface <name>', about).argParser((name) => {
    if (known.some((each) => each === name)) return name;
    throw new InvalidArgumentError(`this command supports only ${known.join(' or ')}${ADVICE.get(name) ?? ''}`);
  });
}
