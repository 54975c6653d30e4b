// Rewrites the syntax of Go's flag package, which the EPFL course (CS-438) uses, to the syntax of commander.

import type { ParseOptionsResult } from 'commander';
import { UsageError } from '../io.js';
import type { Option, Parser } from './declarations.js';
import { checkSeparateValue } from './value-checks.js';

/** Makes the parser accept every option with one or two dashes, and boolean options with `=true` or `=false`. */
export function acceptGoSyntax(parser: Parser): void {
  const parseOptions = parser.parseOptions.bind(parser);
  parser.parseOptions = (argv) => {
    const words = normalizeDashes(parser, argv);
    const result =
      parser.commands.length === 0 ? parseAroundDashArguments(parser, words, parseOptions) : parseOptions(words);
    parser.unknownWord = result.unknown[0];
    return result;
  };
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
    const option = parser.findOption(name);
    if (option !== undefined) {
      if (name.replace(/^--/, '-') === option.short) parser.usedAliases.add(option.short);
      words[i] = `${option.documentedName}${word.slice(name.length)}`;
      if (!option.required && !option.optional) booleans.set(i, option);
      else if (option.required && value === undefined) checkSeparateValue(option, words[++i] ?? '');
    } else if (!isInSubcommand && /^--?h(elp)?$/.test(word)) words[i] = '--help';
    // Commander would read an unknown option such as -about as the short option -a with the value "bout".
    else if (/^-[a-z][a-z-]+$/i.test(name) && parser.findOption(name.slice(0, 2)) !== undefined) words[i] = `-${word}`;
    else isInSubcommand ||= parser.findSubcommand(word) !== undefined;
  }
  return resolveBooleanValues(parser, words, booleans);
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
      throw new UsageError(`invalid ${option.documentedName} value "${text}": must be true or false`);
    isOn.set(option, value);
  }
  return words.flatMap((word, i) => {
    const option = booleans.get(i);
    if (option === undefined) return word;
    if (isOn.get(option)) return option.documentedName;
    // Keep the default, but mark it as set on the command line so that it overrides the environment variable.
    parser.setOptionValueWithSource(option.attributeName(), parser.valueOfOption(option), 'cli');
    return [];
  });
}

/** Parses a boolean as Go's strconv.ParseBool does. Returns undefined if the text is not a boolean. */
export function parseBoolean(text: string): boolean | undefined {
  if (/^(1|t|T|true|TRUE|True)$/.test(text)) return true;
  return /^(0|f|F|false|FALSE|False)$/.test(text) ? false : undefined;
}

/**
 * Treats words such as `-5%` and `- buy milk` as arguments, and passes the words between them to `parseOptions`. No
 * option name starts with a digit or contains a space. Commander does this only for plain numbers such as `-5`.
 */
function parseAroundDashArguments(
  parser: Parser,
  words: string[],
  parseOptions: Parser['parseOptions'],
): ParseOptionsResult {
  for (let i = 0; i < words.length && words[i] !== '--'; i++) {
    const word = words[i] as string;
    if (parser.findOption(word)?.required === true) i++;
    else if (/^-([\d.]|[^=]*\s)/.test(word)) {
      const before = parseOptions(words.slice(0, i));
      const after = parseAroundDashArguments(parser, words.slice(i + 1), parseOptions);
      return {
        operands: [...before.operands, word, ...after.operands],
        unknown: [...before.unknown, ...after.unknown],
      };
    }
  }
  return parseOptions(words);
}
