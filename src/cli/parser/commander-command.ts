// Adapts the commander library to the `Command` interface, and provides the options and value parsers that commands
// share.
//
// The adapter writes all output through `Io`, formats errors as one line, and reads options from environment variables.
// It also rewrites the syntax of Go's flag package, which the EPFL course (CS-438) uses, to the syntax of commander.

import type { Command as Parser } from 'commander';
import { CommanderError, Help, InvalidArgumentError, Option } from 'commander';
import { suggestSpelling } from '../../core/protocol/spelling.js';
import { escapeUnprintable } from '../../node/logging/line-formatter.js';
import { duration, fraction } from '../../testbed/network-file/schema/units.js';
import { isUiAddress } from '../connection/options.js';
import type { Command, Io } from '../io.js';
import { checkNotEmpty, checkPathValue, UsageError } from '../io.js';
import { fullHelpCommandLine, ShortHelpParser } from './short-help.js';

/**
 * An option that selects the server, network, node or credentials for a call. All commands share the option's
 * environment variable, so setting PEERSTER_ADDRESS once applies to every later command.
 */
export class ConnectionOption extends Option {}

/** The commands that typically run as deployed services. Their help lists the environment variable of every option. */
const DEPLOYED_COMMANDS = new Set(['peerster node', 'peerster network serve']);

/**
 * The commands that replace the course's Go programs. They accept empty values such as `-peers=`, as those programs do.
 * They also share their environment variables, so PEERSTER_UI_PORT configures both a node and its client.
 */
const COURSE_COMMANDS = new Set(['peerster node', 'peerster client']);

/** The commands to which scripts and launchers append options. As in Go's flag package, the last value wins. */
const LAST_VALUE_COMMANDS = new Set([...DEPLOYED_COMMANDS, ...COURSE_COMMANDS, 'peerster course start']);

/** Matches the options whose value is a quantity or a directory. Scripts append these options to override a value. */
const OVERRIDABLE_OPTIONS = /<(number|n|port|seconds|duration|ms|fraction|dir)>/;

/** The options whose variables apply despite --ignore-env. They let a user see more output from the nodes of a test. */
const ALWAYS_READ_OPTIONS = new Set(['--output', '--log-level']);

/**
 * The conflicts that commands check themselves, in addition to those that `Option.conflicts` declares. Each entry has
 * a command, an option, and the options that the option conflicts with. `<name>` stands for a positional argument,
 * and `--no-name` for `--name=false`. test/cli/arguments.test.ts finds missing pairs of options.
 */
const CHECKED_CONFLICTS: readonly (readonly [command: string, option: string, others: readonly string[]])[] = [
  ['decode', '--pcap', ['<hex>']],
  ['download', '--cancel', ['--as', '--from', '--output']],
  ['grade', '--grading', ['--profile', '--homework']],
  ['network create', '--attach', ['--engine']],
  ['network create', '<file>', ['--topology', '--nodes', '--join', '--membership', '--storage']],
  ['network fault', '--into', ['--out-of']],
  ['network fault', '--on', ['--into', '--out-of']],
  ['network render', '--port', ['--tls']],
  ['network run', '--attach', ['--engine', '--node', '--custom-metrics']],
  ['network run', '--compare', ['--strategy']],
  ['network run', '--node', ['--strategy', '--compare']],
  ['network run', '--repeat', ['--runs']],
  ['network run', '--sandbox', ['--in-place']],
  ['network shrink', '--node', ['--strategy']],
  ['network up', '--attach', ['--engine', '--node', '--ui-port']],
  ['node', '--course', ['--join', '--membership', '--cluster', '--cluster-key', '--tag']],
  ['node', '--no-course', ['--simple']],
  ['node', '--no-membership', ['--join', '--tag']],
  ['node', '--simple', ['--join', '--membership', '--cluster', '--cluster-key', '--tag', '--strategy']],
  ['send', '--file', ['<text>']],
];

/** The options with which servers set the address of their API. Commands that call a server take --address instead. */
const ADDRESS_SYNONYMS = /^--?(ui-?)?(port|addr|host)$/i;

/** Adds the course's spelling of an option, such as `-UIPort`, as a second name. */
export function withAlias(alias: string, option: Option): Option {
  option.short = alias; // The constructor of Option rejects a name with one dash and several letters.
  option.description += ` (alias: ${alias})`;
  return option;
}

/** The aliases that appear on each parser's command line. Commander does not record how an option was spelled. */
const usedAliases = new WeakMap<Parser, readonly string[]>();

/** Returns whether the parsed command line spells an option with `alias`, with one dash or two. */
export function isAliasUsed(parser: Parser, alias: string): boolean {
  return usedAliases.get(parser)?.includes(alias) === true;
}

/**
 * Creates a command from a commander parser and its subcommands. Actions report failure by throwing.
 *
 * Options can also be set with environment variables. A variable is read only if its command runs and the option is not
 * on the command line, so an invalid variable for another command causes no error.
 *
 * @param build Creates the parser. Called for each invocation.
 */
export function commanderCommand(build: (io: Io) => Parser): Command {
  const run = async (argv: readonly string[], io: Io): Promise<number> => {
    const parser = adaptParser(build(io), io);
    try {
      await parser.parseAsync([...argv], { from: 'user' });
      return 0;
    } catch (error) {
      if (error instanceof UsageError) error.message += formatVariableSources(parser, error.message);
      if (!(error instanceof CommanderError)) throw error;
      return error.exitCode === 0 ? 0 : 2;
    }
  };
  return Object.assign(run, { parser: build });
}

/** Returns a suffix for an error message that names the variable of each mentioned option that was set by a variable. */
function formatVariableSources(parser: Parser, message: string): string {
  const mentioned: readonly string[] = message.match(/--[\w-]+/g) ?? [];
  const sources = listCommandTree(parser).flatMap((command) =>
    command.options
      .filter((option) => command.getOptionValueSource(option.attributeName()) === 'env')
      .filter((option) => mentioned.includes(documentedName(option)))
      .map((option) => `${optionVariable(option, command)} sets ${option.long}`),
  );
  return sources.length === 0 ? '' : ` (${sources.join(', ')})`;
}

/** Creates the command that prints the full help of `command`, or of the subcommand that its arguments name. */
export function fullHelpCommand(command: Command): Command {
  const run = async (argv: readonly string[], io: Io): Promise<number> => {
    const parser = findSubcommand(adaptParser(command.parser(io), io), argv);
    if (parser instanceof ShortHelpParser) parser.outputFullHelp();
    else parser.outputHelp();
    return 0;
  };
  return Object.assign(run, { parser: command.parser });
}

/**
 * Returns the subcommand that the leading words name, or `parser` itself if the words are its arguments or options.
 *
 * @throws UsageError if the subcommand does not exist.
 */
function findSubcommand(parser: Parser, [word, ...rest]: readonly string[]): Parser {
  if (word === undefined || word.startsWith('-') || parser.commands.length === 0) return parser;
  const subcommand = parser.commands.find((each) => [each.name(), ...each.aliases()].includes(word));
  if (subcommand !== undefined) return findSubcommand(subcommand, rest);
  if (parser.registeredArguments.length > 0) return parser;
  throw new UsageError(`unknown command "${word}"; run "${fullHelpCommandLine(parser)}" for a list of commands`);
}

/** Applies the shared syntax, help layout and environment variables to a parser and its subcommands. */
export function adaptParser(parser: Parser, io: Io): Parser {
  for (const command of listCommandTree(parser)) configure(command, io);
  return parser.hook('preAction', (_, command) => {
    checkParentOptions(command);
    checkCommandLineValues(command);
    readEnvironment(command, io);
    checkConflicts(command);
    checkNetworkSelection(command);
  });
}

function listCommandTree(parser: Parser): Parser[] {
  return [parser, ...parser.commands.flatMap((command) => listCommandTree(command))];
}

/** Configures the output and help of a parser, and prevents commander from exiting the process. */
function configure(parser: Parser, io: Io): void {
  parser.exitOverride().configureOutput({
    writeOut: (text) => io.out(text),
    writeErr: (text) => io.err(text), // Commander writes the help here if a subcommand is missing.
    outputError: (text, write) => write(formatError(parser, text)),
  });
  parser.helpOption('-h, --help', 'show this help').helpCommand(false);
  if (parser.commands.length === 0) allowDashArguments(parser);
  allowOneOrTwoDashes(parser);
  if (!LAST_VALUE_COMMANDS.has(fullName(parser))) rejectSecondValues(parser);
  // Check paths during parsing. Otherwise, `--data --name x` would be reported as an unexpected argument "x".
  for (const option of parser.options.filter(({ flags }) => /<(file|dir)>/.test(flags)))
    parser.on(`option:${option.name()}`, (path: string) => checkPathValue(documentedName(option), path));
  const showsVariables = (title: string): boolean =>
    parser.options.some(
      (option) => (option.helpGroupHeading ?? 'Options:') === title && isVariableInHelp(option, parser),
    );
  const styleTitle = (title: string): string =>
    showsVariables(title) ? title.replace(/:$/, ' [and environment variables]:') : title;
  parser.configureHelp({
    styleTitle,
    optionDescription: (option) => formatOption(option, parser),
    // Almost every subcommand has options, and the marker would make the summaries wrap.
    subcommandTerm: (command) => new Help().subcommandTerm(command).replace(' [options]', ''),
  });
}

/**
 * Makes the parser reject a second value for an option whose help does not call it repeatable. A user who writes
 * `--to alice --to bob` means both values, but commander would keep only the last value.
 */
function rejectSecondValues(parser: Parser): void {
  for (const option of parser.options) {
    const isRepeatable = option.variadic || /repeatable|can be repeated/.test(option.description);
    if (isRepeatable || OVERRIDABLE_OPTIONS.test(option.flags)) continue;
    const values = new Set<unknown>();
    parser.on(`option:${option.name()}`, (value) => {
      if (values.add(value).size > 1)
        throw new UsageError(`${documentedName(option)} cannot be repeated; specify it only once`);
    });
  }
}

/** Throws UsageError if a subcommand is given an option of its parent, which commander would accept and discard. */
function checkParentOptions(command: Parser): void {
  const { parent } = command;
  const option = parent?.options.find((each) => parent.getOptionValueSource(each.attributeName()) === 'cli');
  if (option !== undefined) throw new UsageError(`${option.long} does not apply to "${fullName(command)}"`);
}

/**
 * Makes the parser accept every option with one or two dashes, and boolean options with `=true` or `=false`, as
 * Go's flag package does.
 */
function allowOneOrTwoDashes(parser: Parser): void {
  const parseOptions = parser.parseOptions.bind(parser);
  parser.parseOptions = (argv) => parseOptions(normalizeDashes(parser, argv));
}

/**
 * Rewrites the parser's options to their documented names. Option values and the words after `--` are left unchanged.
 * Each subcommand rewrites its own options, including the help option.
 */
function normalizeDashes(parser: Parser, argv: readonly string[]): string[] {
  const words = [...argv];
  const booleans = new Map<number, Option>();
  let isInSubcommand = false;
  for (let i = 0; i < words.length && words[i] !== '--'; i++) {
    const word = words[i] as string;
    const [name = '', value] = word.split(/=(.*)/s);
    const option = findOption(parser, name);
    if (option !== undefined) {
      if (name.replace(/^--/, '-') === option.short)
        usedAliases.set(parser, [...(usedAliases.get(parser) ?? []), option.short]);
      words[i] = `${documentedName(option)}${word.slice(name.length)}`;
      if (!option.required && !option.optional) booleans.set(i, option);
      else if (option.required && value === undefined) checkSeparateValue(option, words[++i] ?? '');
    } else if (!isInSubcommand && /^--?h(elp)?$/.test(word)) words[i] = '--help';
    // Commander would read an unknown option such as -about as the short option -a with the value "bout".
    else if (/^-[a-z][a-z-]+$/i.test(name) && findOption(parser, name.slice(0, 2)) !== undefined) words[i] = `-${word}`;
    else isInSubcommand ||= parser.commands.some((each) => [each.name(), ...each.aliases()].includes(word));
  }
  return resolveBooleanValues(parser, words, booleans);
}

/**
 * Checks the word after an option that requires a value. If an unset shell variable has removed the value, commander
 * would use the next option in its place. Message texts may be any word, and `checkPathValue` checks paths.
 *
 * @throws UsageError if the word looks like an option.
 */
function checkSeparateValue(option: Option, word: string): void {
  if (/<(text|file|dir)>/.test(option.flags) || !/^--?[a-z][\w-]*(=|$)/i.test(word)) return;
  const name = documentedName(option);
  throw new UsageError(
    `invalid ${name} value "${word}": looks like an option; check for an unset shell variable, or use ${name}=${word}`,
  );
}

/**
 * Removes `=true` from boolean options, and removes the options whose last value is false, because commander accepts no
 * values for them.
 *
 * @param booleans The boolean options in `words`, by position.
 * @throws UsageError if a value is not a boolean.
 */
function resolveBooleanValues(parser: Parser, words: string[], booleans: ReadonlyMap<number, Option>): string[] {
  const isOn = new Map<Option, boolean>();
  for (const [i, option] of booleans) {
    const text = words[i]?.split(/=(.*)/s)[1] ?? 'true';
    const value = parseBoolean(text);
    if (value === undefined)
      throw new UsageError(`invalid ${documentedName(option)} value "${text}": must be true or false`);
    isOn.set(option, value);
  }
  return words.flatMap((word, i) => {
    const option = booleans.get(i);
    if (option === undefined) return word;
    if (isOn.get(option)) return documentedName(option);
    // Keep the default, but mark it as set on the command line so that it overrides the environment variable.
    const name = option.attributeName();
    parser.setOptionValueWithSource(name, parser.getOptionValue(name), 'cli');
    return [];
  });
}

/** Parses a boolean as Go's strconv.ParseBool does. Returns undefined if the text is not a boolean. */
function parseBoolean(text: string): boolean | undefined {
  if (/^(1|t|T|true|TRUE|True)$/.test(text)) return true;
  return /^(0|f|F|false|FALSE|False)$/.test(text) ? false : undefined;
}

/** Returns the long name of an option with its dashes, or the short name if the option has no long name. */
function documentedName({ long, short }: Option): string {
  return long ?? (short as string);
}

/** Returns the option that a word such as `--json` or `-json` names, by its long or short name. */
export function findOption({ options }: Parser, word: string): Option | undefined {
  if (!word.startsWith('-')) return undefined;
  const withoutDashes = (name: string | undefined) => name?.replace(/^--?/, '');
  return options.find(({ long, short }) => [long, short].map(withoutDashes).includes(withoutDashes(word)));
}

/**
 * Makes the parser treat words such as `-5%` and `- buy milk` as arguments. No option name starts with a digit or
 * contains a space. By default, commander does this only for plain numbers such as `-5`.
 */
function allowDashArguments(parser: Parser): void {
  const parseOptions = parser.parseOptions.bind(parser);
  parser.parseOptions = (argv) => {
    for (let i = 0; i < argv.length && argv[i] !== '--'; i++) {
      const word = argv[i] as string;
      if (findOption(parser, word)?.required === true) i++;
      else if (/^-([\d.]|[^=]*\s)/.test(word)) {
        const [before, after] = [parseOptions(argv.slice(0, i)), parser.parseOptions(argv.slice(i + 1))];
        return {
          operands: [...before.operands, word, ...after.operands],
          unknown: [...before.unknown, ...after.unknown],
        };
      }
    }
    return parseOptions(argv);
  };
}

/**
 * Returns the name of the environment variable for an option, for example `PEERSTER_ADDRESS` for a shared connection
 * option or `PEERSTER_NETWORK_UP_NODES` for a command-specific option.
 */
function optionVariable(option: Option, command: Parser): string {
  const name = option.name().replace(/^no-/, '');
  // PEERSTER_TLS and PEERSTER_TOKEN_FILE hold a client's credentials, so a node must not read them.
  const isCredential = name === 'tls' || name === 'token-file';
  const isShared = option instanceof ConnectionOption || (COURSE_COMMANDS.has(fullName(command)) && !isCredential);
  return `${isShared ? 'peerster' : fullName(command)} ${name}`.toUpperCase().replaceAll(/[ -]/g, '_');
}

/**
 * Returns the value of an environment variable, or undefined if it is unset, empty or a Kubernetes service link. For a
 * service named peerster-ui, Kubernetes sets PEERSTER_UI_PORT to a value such as tcp://10.0.0.7:10000 in every
 * container of the namespace.
 */
export function readEnvVar(env: Io['env'], name: string): string | undefined {
  const text = env[name] ?? '';
  return text === '' || (name.endsWith('PORT') && /^(tcp|udp|sctp):\/\//.test(text)) ? undefined : text;
}

/**
 * Reports whether the help should mention the option's environment variable. The help mentions variables only for
 * connection options and for options that are typically set in deployments.
 */
function isVariableInHelp(option: Option, command: Parser): boolean {
  return (
    hasVariable(option, command) && (option instanceof ConnectionOption || DEPLOYED_COMMANDS.has(fullName(command)))
  );
}

/**
 * Checks the option values, paths and network names on the command line for signs of an unset shell variable.
 *
 * @throws UsageError if a value is empty.
 */
function checkCommandLineValues(command: Parser): void {
  if (COURSE_COMMANDS.has(fullName(command))) return;
  for (const option of command.options) {
    const name = option.attributeName();
    if (command.getOptionValueSource(name) !== 'cli') continue;
    for (const value of [command.getOptionValue(name)].flat())
      if (typeof value === 'string') checkNotEmpty(documentedName(option), value);
  }
  for (const [i, argument] of command.registeredArguments.entries())
    if (/^(file|dir|network)$/.test(argument.name()) && [command.processedArgs[i]].flat().includes(''))
      checkNotEmpty(`<${argument.name()}>`, '');
}

/**
 * Reports whether an option can be set with an environment variable. PEERSTER_NETWORK selects an existing network, so
 * `network create` ignores it. --ignore-env must be known before any variable is read.
 */
function hasVariable(option: Option, command: Parser): boolean {
  if (option.long === '--ignore-env') return false;
  return option.long !== '--network' || fullName(command) !== 'peerster network create';
}

/**
 * Matches the variables that protect the user. They are kept despite a conflict, so that `checkConflicts` refuses the
 * command. Otherwise, `send --lines` would publish a message for PEERSTER_SEND_TO to all nodes, and `--in-place` would run
 * an untrusted program outside its sandbox. Neither can be undone.
 */
export const PROTECTIVE_VARIABLE = /_(SEND_TO|SANDBOX|CLUSTER_KEY|ENCRYPTED)$/;

/**
 * Sets options from their variables, unless the command line has the option or a conflicting argument. A conflict is
 * reported, because the user may rely on the variable.
 */
function readEnvironment(command: Parser, io: Io): void {
  const isOnCommandLine = (option: Option) => command.getOptionValueSource(option.attributeName()) === 'cli';
  const chosen = [
    ...command.options
      .filter(isOnCommandLine)
      .flatMap((option) => listChoices(option, command.getOptionValue(option.attributeName()))),
    ...command.registeredArguments
      .slice(0, command.args.length)
      .map((argument): Choice => ({ name: `<${argument.name()}>`, label: `the <${argument.name()}> argument` })),
  ];
  const isRead = ({ long = '' }: Option) => !command.getOptionValue('ignoreEnv') || ALWAYS_READ_OPTIONS.has(long);
  for (const option of command.options.filter((each) => hasVariable(each, command) && isRead(each))) {
    const variable = optionVariable(option, command);
    const text = readEnvVar(io.env, variable);
    if (text === undefined || isOnCommandLine(option)) continue;
    const choices = listChoices(option, option.required ? text : parseBoolean(text) !== false);
    const other = chosen.find((a) => choices.some((b) => excludes(command, a, b) || excludes(command, b, a)));
    if (other === undefined || PROTECTIVE_VARIABLE.test(variable))
      command.setOptionValueWithSource(option.attributeName(), parseValue(option, variable, text), 'env');
    else io.err(`${fullName(command)}: ignoring ${variable}, because it conflicts with ${other.label}\n`);
  }
}

/** A choice that an argument or a variable makes, independent of its spelling. */
interface Choice {
  /** Name in the notation of `CHECKED_CONFLICTS`. */
  readonly name: string;
  readonly value?: unknown;
  /** The user's spelling, for messages. */
  readonly label: string;
}

/** Returns the choices that an option makes. For example, `--set seed=7` makes the same choice as `--seed 7`. */
function listChoices(option: Option, value: unknown): Choice[] {
  const name = documentedName(option);
  if (!value) return option.required ? [] : [{ name: `--no-${option.name()}`, label: `${name}=false` }];
  if (!/<name=values?>/.test(option.flags)) return [{ name, value, label: name }];
  return [value as string | string[]]
    .flat()
    .map((text) => ({ name: `--${text.split(/[.=]/)[0]}`, value: text.split('=')[1], label: `${name} ${text}` }));
}

/** Reports whether two choices set the same value, or `choice` is declared to conflict with `other`. */
function excludes(command: Parser, choice: Choice, other: Choice): boolean {
  if (choice.name === other.name) return true;
  if (choice.name === '--attach' && other.value === 'attached') return false; // --attach implies --engine=attached.
  const option = findOption(command, choice.name) as (Option & { conflictsWith: string[] }) | undefined;
  return (
    option?.conflictsWith.includes(findOption(command, other.name)?.attributeName() ?? '') === true ||
    CHECKED_CONFLICTS.some(
      ([name, first, others]) =>
        fullName(command) === `peerster ${name}` && first === choice.name && others.includes(other.name),
    )
  );
}

/** Throws UsageError if options conflict. Commander's own check runs before the environment variables are read. */
function checkConflicts(command: Parser): void {
  const sourceOf = (option: Option) => command.getOptionValueSource(option.attributeName());
  const nameOf = (option: Option) => (sourceOf(option) === 'env' ? optionVariable(option, command) : option.long);
  const given = command.options.filter((each) => sourceOf(each) !== 'default' && command.opts()[each.attributeName()]);
  for (const option of given as (Option & { conflictsWith: string[] })[]) {
    const other = given.find((each) => option.conflictsWith.includes(each.attributeName()));
    if (other !== undefined) throw new UsageError(`${nameOf(option)} cannot be used with ${nameOf(other)}`);
  }
}

/** Returns the format that --json or --output selects, if any. Either flag overrides the variable of the other. */
export function selectOutputFormat(parser: Parser): string | undefined {
  const { json, output } = parser.opts<{ json?: boolean; output?: string }>();
  if (json && parser.getOptionValueSource('output') !== 'cli') return 'json';
  if (json && parser.getOptionValueSource('json') === 'cli')
    throw new UsageError('--json cannot be combined with --output');
  return output;
}

/** Throws UsageError for --network without --node, because the call would go to whichever node has the address. */
function checkNetworkSelection(command: Parser): void {
  const isNodeCall = findOption(command, '--node') instanceof ConnectionOption && command.name() !== 'peerster call';
  if (isNodeCall && command.getOptionValueSource('network') === 'cli' && command.getOptionValue('node') === undefined)
    throw new UsageError('--network requires --node, and the --address of a network server');
}

/**
 * Parses the value of an environment variable. Commander's own support is not used because it enables a boolean option
 * whenever the variable exists, even if the value is "false".
 */
function parseValue(option: Option, variable: string, text: string): unknown {
  if (option.variadic)
    return text.split(/[\s,]+/).flatMap((value) => (value === '' ? [] : parseArgument(option, variable, value)));
  const value = option.required ? parseArgument(option, variable, text) : parseBoolean(text);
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
  const details = [
    option.argChoices === undefined ? '' : `choices: ${option.argChoices.join(', ')}`,
    value === '' ? '' : `default: ${value}`,
  ].filter((detail) => detail !== '');
  const variable = isVariableInHelp(option, parser)
    ? ` [${optionVariable(option, parser)}${option.negate ? '=false' : ''}]`
    : '';
  return `${option.description}${details.length === 0 ? '' : ` (${details.join('; ')})`}${variable}`;
}

/** Formats a commander error as one line, and reports invalid values in the same form as the other commands. */
function formatError(parser: Parser, text: string): string {
  const line = text
    .trim()
    .replace(/^error: /, '')
    .replace(/^option '(?:-\w, )?(--[\w-]+)[^']*' argument '(.*?)' is invalid\. /s, 'invalid $1 value "$2": ')
    .replace(/^command-argument value '(.*?)' is invalid for argument '([^']*)'\. /s, 'invalid <$2> value "$1": ')
    .replace(/: Allowed choices are (.*)\.$/, ': must be one of $1')
    .replace(/^option '(?:-\w, )?(\S+) (.*)' argument missing$/, '$1 requires a value: use $1 $2')
    .replace(/^unknown option '([^=]*).*'(\n.*)?$/, (_, name: string, hint?: string) =>
      formatUnknownOption(parser, name, hint),
    )
    .replace(/^too many arguments.* Expected 0 arguments .*/, () => formatUnexpectedArgument(parser));
  return `${fullName(parser)}: ${escapeUnprintable(line.replaceAll('\n', ' '))}\n`;
}

/**
 * Formats the error for an unknown option, which may be a misspelling, or part of a message text or of another program's
 * command line.
 *
 * @param fallback Commander's suggestion, which is case-sensitive and ignores aliases and names with one dash.
 */
function formatUnknownOption(parser: Parser, name: string, fallback: string | undefined): string {
  if (ADDRESS_SYNONYMS.test(name) && findOption(parser, '--address') !== undefined)
    return `unknown option '${name}' (Did you mean --address?)`;
  const spellings = parser.options
    .flatMap(({ hidden, long, short }) => (hidden ? [] : [long, short]))
    .flatMap((spelling) => spelling?.replace(/^--?/, '') ?? []);
  const closest = findOption(parser, `-${suggestSpelling(name.replace(/^--?/, ''), spellings) ?? ''}`);
  const suggestion = closest === undefined ? fallback : ` (Did you mean ${documentedName(closest)}?)`;
  const error = `unknown option '${name}'${suggestion ?? ''}`;
  const argument = /-- <(\w+)/.exec(parser.usage())?.[1] ?? parser.registeredArguments[0]?.name() ?? '';
  if (fallback === undefined && /^(text|command)$/.test(argument))
    return `${error}; if it belongs to the ${argument}, put -- before the ${argument}`;
  return suggestion === undefined ? `${error}; run "${fullHelpCommandLine(parser)}" for a list of options` : error;
}

/** Formats the error for a command that takes no arguments, suggesting `--address` if the argument is an address. */
function formatUnexpectedArgument(parser: Parser): string {
  const argument = parser.args[0] ?? '';
  const isAddress = isUiAddress(argument) && parser.options.some((option) => option.long === '--address');
  const hint = isAddress ? `did you mean "--address ${argument}"?` : 'this command takes only options';
  return `too many arguments: unexpected "${argument}"; ${hint}`;
}

/** Returns the name of a command including its parents, for example `peerster network up`. */
function fullName(parser: Parser): string {
  return parser.parent === null ? parser.name() : `${fullName(parser.parent)} ${parser.name()}`;
}

/** Collects the values of a repeatable option into an array. */
export function collectValues(text: string, previous: readonly string[] = []): readonly string[] {
  return [...previous, text];
}
