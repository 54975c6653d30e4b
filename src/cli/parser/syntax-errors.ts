// Words the errors in the syntax of a command line. Commander's errors are recognized by their code, and the details
// come from the state of the parser.

import { CommanderError } from 'commander';
import { suggestSpelling } from '../../core/protocol/spelling.js';
import { escapeUnprintable } from '../../text/escape.js';
import { InvalidValueError, type Option, type Parser } from './declarations.js';
import { fullHelpCommandLine } from './short-help.js';

/** Formats an error of `parser.parse(argv)` as one line. Returns undefined if the error is not about the syntax. */
export function formatSyntaxError(parser: Parser, argv: readonly string[], error: unknown): string | undefined {
  if (!(error instanceof CommanderError || error instanceof InvalidValueError)) return undefined;
  const command = findFailedCommand(parser);
  const message = error instanceof CommanderError ? describeError(command, argv, error) : error.message;
  return `${command.fullName}: ${escapeUnprintable(message.replaceAll('\n', ' '))}\n`;
}

/** Returns the last command that parsing has reached. */
function findFailedCommand(parser: Parser): Parser {
  const subcommand = parser.findSubcommand(parser.args[0]);
  return subcommand === undefined ? parser : findFailedCommand(subcommand);
}

function describeError(parser: Parser, argv: readonly string[], { code, message }: CommanderError): string {
  if (code === 'commander.unknownOption') return describeUnknownOption(parser, parser.unknownWord?.split('=')[0] ?? '');
  if (code === 'commander.excessArguments' && parser.registeredArguments.length === 0)
    return describeUnexpectedArgument(parser, parser.args[0] ?? '');
  if (code === 'commander.optionMissingArgument') {
    // Only the last word can lack a value, because an option takes any following word.
    const { documentedName: name, flags } = parser.findOption(argv.at(-1) ?? '') as Option;
    return `${name} requires a value: use ${flags.slice(flags.indexOf(name))}`;
  }
  return message.replace(/^error: /, '');
}

/** Describes an unknown option, which may be a misspelling, or part of a message text or of another command line. */
function describeUnknownOption(parser: Parser, name: string): string {
  const declared = findSuggestedOption(parser, name);
  const suggestion = declared ?? findSimilarOption(parser, name);
  const error = `unknown option '${name}'${suggestion === undefined ? '' : ` (Did you mean ${suggestion}?)`}`;
  const content = parser.registeredArguments[0]?.rules.dashedContent;
  // A word with one dash may belong to the argument even if it resembles an option.
  const isMisspelled = declared !== undefined || (suggestion !== undefined && name.startsWith('--'));
  if (content !== undefined && !isMisspelled)
    return `${error}; if it belongs to the ${content}, put -- before the ${content}`;
  return suggestion === undefined ? `${error}; run "${fullHelpCommandLine(parser)}" for a list of options` : error;
}

function describeUnexpectedArgument(parser: Parser, argument: string): string {
  const option = findSuggestedOption(parser, argument);
  const hint = option === undefined ? 'this command takes only options' : `did you mean "${option} ${argument}"?`;
  return `too many arguments: unexpected "${argument}"; ${hint}`;
}

function findSuggestedOption(parser: Parser, word: string): string | undefined {
  return parser.options.find(({ rules }) => rules.isSuggestedFor?.(word))?.documentedName;
}

/** Minimum length of a word that counts as an abbreviation of an option, such as `time` for --timeout. */
const MIN_ABBREVIATION_LENGTH = 3;

/** Returns the name of the option that an unknown name misspells or abbreviates. */
function findSimilarOption(parser: Parser, name: string): string | undefined {
  const word = name.replace(/^--?/, '');
  const spellings = parser
    .createHelp()
    .visibleOptions(parser)
    .flatMap(({ long, short }) => [long, short].flatMap((spelling) => spelling?.replace(/^--?/, '') ?? []));
  const closest =
    suggestSpelling(word, spellings) ??
    spellings.find((each) => word.length >= MIN_ABBREVIATION_LENGTH && each.startsWith(word));
  return closest && (parser.findOption(`-${closest}`)?.documentedName ?? '--help');
}
