// Turns a parser into a `Command`. `adaptParser` connects the other files of this directory to commander, and shows the
// order in which their rules apply.

import { CommanderError } from 'commander';
import { type Command, type Io, UsageError } from '../io.js';
import { checkConflicts, checkParentOptions, checkRequiredOptions } from './conflicts.js';
import type { Parser } from './declarations.js';
import { formatVariableSources, readEnvironment } from './environment.js';
import { acceptGoSyntax } from './go-syntax.js';
import { configureHelp, formatRules } from './help-layout.js';
import { fullHelpCommandLine, ShortHelpParser } from './short-help.js';
import { formatSyntaxError } from './syntax-errors.js';
import { checkEmptyValues, checkValuesWhileParsing } from './value-checks.js';

/**
 * Creates a command from a parser and its subcommands. Actions report failure by throwing.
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
      // Commander has printed the help, either on request or because a subcommand is missing.
      if (error instanceof CommanderError && ['commander.help', 'commander.helpDisplayed'].includes(error.code))
        return error.exitCode === 0 ? 0 : 2;
      if (error instanceof UsageError) error.message += formatVariableSources(listCommandTree(parser), error.message);
      const line = formatSyntaxError(parser, argv, error);
      if (line === undefined) throw error;
      io.err(line);
      return 2;
    }
  };
  return Object.assign(run, { parser: build });
}

/** Applies the shared syntax, the declared rules and the help layout to a parser and its subcommands. */
export function adaptParser(parser: Parser, io: Io): Parser {
  for (const command of listCommandTree(parser)) {
    command.exitOverride().configureOutput({
      writeOut: (text) => io.out(text),
      writeErr: (text) => io.err(text), // Commander writes the help here if a subcommand is missing.
      outputError: () => {}, // See `formatSyntaxError`.
    });
    configureHelp(command);
    acceptGoSyntax(command);
    checkValuesWhileParsing(command);
  }
  return parser.hook('preAction', (_, running) => {
    const command = running as Parser;
    checkParentOptions(command);
    checkEmptyValues(command);
    readEnvironment(command, io);
    checkConflicts(command);
    checkRequiredOptions(command);
    changeDefaults(command);
  });
}

/** Applies `Option.changesDefault`. */
function changeDefaults(command: Parser): void {
  for (const option of command.options) {
    const { changedDefault } = option.rules;
    if (changedDefault === undefined || command.valueOfOption(option) === undefined) continue;
    if (command.getOptionValueSource(changedDefault.option) === 'default')
      command.setOptionValueWithSource(changedDefault.option, changedDefault.value, 'default');
  }
}

function listCommandTree(parser: Parser): Parser[] {
  return [parser, ...parser.commands.flatMap((command) => listCommandTree(command))];
}

/** Creates the command that prints the full help of `command`, or of the subcommand that its arguments name. */
export function fullHelpCommand(command: Command): Command {
  const run = async (argv: readonly string[], io: Io): Promise<number> => {
    const parser = findHelpSubject(adaptParser(command.parser(io), io), argv);
    if (parser instanceof ShortHelpParser) parser.outputFullHelp();
    else parser.outputHelp();
    io.out(formatRules(parser));
    return 0;
  };
  return Object.assign(run, { parser: command.parser });
}

/**
 * Returns the subcommand that the leading words name, or `parser` itself if the words are its arguments or options.
 *
 * @throws UsageError if the subcommand does not exist.
 */
function findHelpSubject(parser: Parser, [word, ...rest]: readonly string[]): Parser {
  if (word === undefined || word.startsWith('-') || parser.commands.length === 0) return parser;
  const subcommand = parser.findSubcommand(word);
  if (subcommand !== undefined) return findHelpSubject(subcommand, rest);
  if (parser.registeredArguments.length > 0) return parser;
  throw new UsageError(`unknown command "${word}"; run "${fullHelpCommandLine(parser)}" for a list of commands`);
}
