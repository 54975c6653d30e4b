// Derives the help of a command from its declarations: choices, defaults, variables, repetition and conflicts.

import { Help } from 'commander';
import { ConnectionOption, Option, type Parser } from './declarations.js';
import { optionVariable } from './variable-names.js';

export function configureHelp(parser: Parser): void {
  const showsVariables = (title: string): boolean =>
    parser.options.some(
      (option) => (option.helpGroupHeading ?? 'Options:') === title && findListedVariable(option, parser) !== undefined,
    );
  parser.helpOption('-h, --help', 'show this help').helpCommand(false);
  parser.configureHelp({
    styleTitle: (title) => (showsVariables(title) ? title.replace(/:$/, ' [and environment variables]:') : title),
    optionDescription: (option) =>
      option instanceof Option && parser.options.includes(option) ? formatOption(option, parser) : option.description,
    // Almost every subcommand has options, and the marker would make the summaries wrap.
    subcommandTerm: (command) => new Help().subcommandTerm(command).replace(' [options]', ''),
  });
}

function formatOption(option: Option, parser: Parser): string {
  const value = option.negate ? '' : (option.defaultValueDescription ?? String(option.defaultValue ?? ''));
  const details = [
    option.rules.repeat === 'collect' && !option.variadic ? 'repeatable' : '',
    option.argChoices === undefined ? '' : `choices: ${option.argChoices.join(', ')}`,
    value === '' ? '' : `default: ${value}`,
  ].filter((detail) => detail !== '');
  const variable = findListedVariable(option, parser);
  const suffix = variable === undefined ? '' : ` [${variable}${option.negate ? '=false' : ''}]`;
  return `${option.description}${details.length === 0 ? '' : ` (${details.join('; ')})`}${suffix}`;
}

/** Returns the option's variable if the help mentions it, which it does for connection options and deployed commands. */
function findListedVariable(option: Option, parser: Parser): string | undefined {
  return option instanceof ConnectionOption || parser.rules.listsVariables ? optionVariable(option, parser) : undefined;
}

/** Formats the last paragraph of the full help, which states the conflicts and the overridable options, if any. */
export function formatRules(parser: Parser): string {
  const options = parser.options.filter(({ hidden }) => !hidden);
  const select = (isSelected: (option: Option) => boolean): string =>
    new Intl.ListFormat('en-GB', { type: 'disjunction' }).format(
      options.filter(isSelected).map(({ documentedName }) => documentedName),
    );
  const sentences = options.flatMap(({ documentedName, rules }) => {
    const others = select((other) => rules.conflicts.includes(other.documentedName));
    return others === '' ? [] : `${documentedName} cannot be used with ${others}.`;
  });
  const overridable = parser.rules.lastValueWins
    ? 'an option with a single value'
    : select(({ rules }) => rules.repeat === 'override');
  if (overridable !== '') sentences.push(`If ${overridable} is repeated, the last value wins.`);
  if (sentences.length === 0) return '';
  return `\n${parser.createHelp().boxWrap(sentences.join(' '), parser.configureOutput().getOutHelpWidth?.() ?? 80)}\n`;
}
