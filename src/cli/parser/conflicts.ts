// Enforces the declarations about combinations of options: `conflicts`, `excludes` and `requires`.

import { UsageError } from '../io.js';
import type { Option, Parser } from './declarations.js';
import { optionVariable } from './variable-names.js';

/** A choice that an option or its variable makes, independent of its spelling. */
interface Choice {
  /** Name in the notation of `Option.excludes`. */
  readonly name: string;
  readonly value?: unknown;
  /** The user's spelling, for messages. */
  readonly label: string;
}

/**
 * Finds the part of the command line that overrides the variable of an option, because it sets the same value or
 * conflicts with the option.
 *
 * @param value The variable's text, or its value if the option is a boolean.
 * @returns The overriding option or argument as a message names it, or undefined if the variable applies.
 */
export function findOverridingArgument(command: Parser, option: Option, value: string | boolean): string | undefined {
  const choices = listChoices(option, value);
  const overriding = command.options
    .filter((each) => command.sourceOf(each) === 'cli')
    .flatMap((each) => listChoices(each, command.valueOfOption(each)))
    .find((a) => choices.some((b) => a.name === b.name || excludes(command, a, b) || excludes(command, b, a)));
  if (overriding !== undefined) return overriding.label;
  const argument = command.registeredArguments
    .slice(0, command.args.length)
    .find(({ rules }) => choices.some(({ name }) => rules.excludes.includes(name)));
  return argument && `the <${argument.name()}> argument`;
}

/** Returns the choices that an option makes. For example, `--set seed=7` makes the same choice as `--seed 7`. */
function listChoices(option: Option, value: unknown): Choice[] {
  const name = option.documentedName;
  if (!value) return option.required ? [] : [{ name: `--no-${option.name()}`, label: `${name}=false` }];
  if (!option.rules.setsOptions) return [{ name, value, label: name }];
  return [value as string | string[]]
    .flat()
    .map((text) => ({ name: `--${text.split(/[.=]/)[0]}`, value: text.split('=')[1], label: `${name} ${text}` }));
}

/** Reports whether the option of `choice` is declared to conflict with `other`. */
function excludes(command: Parser, choice: Choice, other: Choice): boolean {
  const rules = command.findOption(choice.name)?.rules;
  if (rules === undefined || rules.compatibleWith === `${other.name}=${String(other.value)}`) return false;
  return rules.conflicts.includes(other.name) || rules.excludes.includes(other.name);
}

/** Throws UsageError if options conflict. Commander's own check would run before the variables are read. */
export function checkConflicts(command: Parser): void {
  const nameOf = (option: Option) =>
    command.sourceOf(option) === 'env' ? optionVariable(option, command) : option.documentedName;
  const given = command.options.filter((each) => command.sourceOf(each) !== 'default' && command.valueOfOption(each));
  for (const option of given) {
    const other = given.find((each) => option.rules.conflicts.includes(each.documentedName));
    if (other !== undefined) throw new UsageError(`${nameOf(option)} cannot be used with ${nameOf(other)}`);
  }
}

/** Throws UsageError if an option on the command line lacks the option that it requires. */
export function checkRequiredOptions(command: Parser): void {
  for (const option of command.options) {
    const { requires } = option.rules;
    if (requires === undefined || command.sourceOf(option) !== 'cli') continue;
    if (command.valueOfOption(command.findOption(requires.option) as Option) === undefined)
      throw new UsageError(requires.message);
  }
}

/** Throws UsageError if a subcommand is given an option of its parent, which commander would accept and discard. */
export function checkParentOptions({ parent, fullName }: Parser): void {
  const option = parent?.options.find((each) => parent.sourceOf(each) === 'cli');
  if (option !== undefined) throw new UsageError(`${option.long} does not apply to "${fullName}"`);
}
