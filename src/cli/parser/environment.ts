// Sets options from environment variables. A variable is read only if its command runs and the option is not on the
// command line, so an invalid variable for another command causes no error.

import { type Io, UsageError } from '../io.js';
import { findOverridingArgument } from './conflicts.js';
import { InvalidValueError, type Option, type Parser } from './declarations.js';
import { parseBoolean } from './go-syntax.js';
import { optionVariable } from './variable-names.js';

/**
 * Sets options from their variables, unless the command line has the option or a conflicting argument. A conflict is
 * reported, because the user may rely on the variable.
 */
export function readEnvironment(command: Parser, io: Io): void {
  const disabling = command.options.find((each) => each.rules.disablesVariablesExcept && command.valueOfOption(each));
  for (const option of command.options) {
    const variable = optionVariable(option, command);
    if (variable === undefined || command.sourceOf(option) === 'cli') continue;
    if (disabling?.rules.disablesVariablesExcept?.includes(option.documentedName) === false) continue;
    const text = readEnvVar(io.env, variable);
    if (text === undefined) continue;
    const overriding = findOverridingArgument(command, option, option.required ? text : parseBoolean(text) !== false);
    if (overriding === undefined || option.rules.isProtective)
      command.setOptionValueWithSource(option.attributeName(), parseVariable(option, variable, text), 'env');
    else io.err(`${command.fullName}: ignoring ${variable}, because it conflicts with ${overriding}\n`);
  }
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
 * Parses the value of an environment variable. Commander's own support is not used because it enables a boolean option
 * whenever the variable exists, even if the value is "false".
 */
function parseVariable({ variadic, required, parseArg }: Option, variable: string, text: string): unknown {
  const parse = (value: string): unknown => {
    try {
      return parseArg === undefined ? value : parseArg(value, undefined);
    } catch (error) {
      if (!(error instanceof InvalidValueError)) throw error;
      throw new UsageError(`invalid ${variable} value "${value}": ${error.reason}`);
    }
  };
  if (variadic) return text.split(/[\s,]+/).flatMap((value) => (value === '' ? [] : parse(value)));
  const value = required ? parse(text) : parseBoolean(text);
  if (value === undefined) throw new UsageError(`invalid ${variable} value "${text}": must be true or false`);
  return value;
}

/** Returns a suffix for an error message that names the variable of each mentioned option that was set by a variable. */
export function formatVariableSources(commands: readonly Parser[], message: string): string {
  const mentioned: readonly string[] = message.match(/--[\w-]+/g) ?? [];
  const sources = commands.flatMap((command) =>
    command.options
      .filter((option) => command.sourceOf(option) === 'env' && mentioned.includes(option.documentedName))
      .map((option) => `${optionVariable(option, command)} sets ${option.long}`),
  );
  return sources.length === 0 ? '' : ` (${sources.join(', ')})`;
}
