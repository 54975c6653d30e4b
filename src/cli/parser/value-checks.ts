// Refuses the values that a user is unlikely to mean: a second value, and the traces of an unset shell variable.

import { checkNotEmpty, checkPathValue, UsageError } from '../io.js';
import type { Option, Parser } from './declarations.js';

/**
 * Makes the parser check each value as it arrives. A later check would report `--data --name x` as an unexpected
 * argument "x".
 */
export function checkValuesWhileParsing(parser: Parser): void {
  for (const option of parser.options) {
    const values = new Set<string>();
    parser.on(`option:${option.name()}`, (value: string) => {
      // A user who writes `--to alice --to bob` means both values, but commander would keep only the last value.
      if (values.add(value).size > 1 && option.rules.repeat === 'refuse' && !parser.rules.lastValueWins)
        throw new UsageError(`${option.documentedName} cannot be repeated; specify it only once`);
      if (option.rules.value === 'path') checkPathValue(option.documentedName, value);
    });
  }
}

/**
 * Checks the word after an option that requires a value. If an unset shell variable has removed the value, commander
 * would use the next option in its place. Free text may be any word, and `checkPathValue` checks paths.
 *
 * @throws UsageError if the word looks like an option.
 */
export function checkSeparateValue({ rules, documentedName: name }: Option, word: string): void {
  if (rules.value !== undefined || !/^--?[a-z][\w-]*(=|$)/i.test(word)) return;
  throw new UsageError(
    `invalid ${name} value "${word}": looks like an option; check for an unset shell variable, or use ${name}=${word}`,
  );
}

/** Throws UsageError if an option on the command line has an empty value, or if an argument must not be empty and is. */
export function checkEmptyValues(command: Parser): void {
  if (command.rules.acceptsEmptyValues) return;
  const check = (subject: string, values: unknown): void => {
    if ([values].flat().includes('')) checkNotEmpty(subject, '');
  };
  for (const option of command.options)
    if (command.sourceOf(option) === 'cli') check(option.documentedName, command.valueOfOption(option));
  for (const [i, argument] of command.registeredArguments.entries())
    if (argument.rules.isNonEmpty) check(`<${argument.name()}>`, command.processedArgs[i]);
}
