// A parser for flags in the style of Go's flag package, which accepts one or two dashes before every name.
//
// `peerster node` and `peerster client` use this parser because they must accept the same command lines as the Go
// programs of the EPFL course (CS-438). Flags that are not on the command line are read from environment variables.

import type { Command as Parser } from 'commander';
import { suggestSpelling } from '../core/protocol/spelling.js';
import { type Command, checkPathValue, type Io, UsageError } from './io.js';

/**
 * Converts a command and option name to an environment variable name. For example, `peerster network up nodes` becomes
 * `PEERSTER_NETWORK_UP_NODES`.
 */
export function toEnvVarName(words: string): string {
  return words.toUpperCase().replaceAll(/[ -]/g, '_');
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

/** The definition of a Go-style flag. */
export interface Flag {
  /** The documented name, in kebab-case. */
  readonly name: string;
  /** The spelling that the EPFL course's programs use, if it differs from the name. */
  readonly alias?: string;
  /**
   * Placeholder for the value in the help, for example `PORT`. A flag without a placeholder is boolean, and is written
   * alone or with =true or =false.
   */
  readonly placeholder?: string;
  readonly defaultValue?: string;
  /** Name of the environment variable. By default, it is derived from the name. */
  readonly variable?: string;
  readonly description: string;
}

/** Flags grouped by their heading in the help text, in display order. */
export type FlagGroups = Readonly<Record<string, readonly Flag[]>>;

/** The parsed values of Go-style flags, including values from environment variables. */
export interface FlagValues {
  /** Returns the last value of a flag, or its default if the flag is unset. Boolean values are 'true' or 'false'. */
  get(name: string): string | undefined;
  isEnabled(name: string): boolean;
  /** Returns all values of a repeatable flag, in order. */
  getAll(name: string): readonly string[];
  /**
   * Reports whether the flag was set on the command line rather than through an environment variable. The distinction
   * matters because several nodes may share one environment.
   */
  isOnCommandLine(name: string): boolean;
}

function isBooleanFlag({ placeholder }: Flag): boolean {
  return placeholder === undefined;
}

/** Thrown by `parseFlags` when it finds `-h`, `-help` or `--help` in place of a flag. */
export class HelpRequestedError extends Error {}

/** Placeholders of the flags whose values are paths. */
const PATH_PLACEHOLDERS = new Set(['FILE', 'DIR']);

const TRUE_VALUES = new Set(['1', 't', 'T', 'true', 'TRUE', 'True']);
const FALSE_VALUES = new Set(['0', 'f', 'F', 'false', 'FALSE', 'False']);

/**
 * Parses flags of the form `-x=v`, `-x v`, `--x=v` and `--x v`. Flags that are not in `argv` are read from `env`.
 *
 * Unlike Go's parser, this function rejects positional arguments, because a forgotten dash would otherwise cause all
 * later flags to be ignored.
 *
 * @throws UsageError if a flag is unknown, or if its value is missing or invalid.
 * @throws HelpRequestedError if the arguments ask for help.
 */
export function parseFlags(
  flags: readonly Flag[],
  argv: readonly string[],
  env: Readonly<Record<string, string | undefined>>,
): FlagValues {
  const values = new Map<string, readonly string[]>();
  for (let i = 0; i < argv.length; ) i += readFlag(flags, argv, i, values);
  const commandLineFlags = new Set(values.keys());
  for (const flag of flags) if (!values.has(flag.name)) values.set(flag.name, readEnvironment(flag, env));
  return {
    get: (name) => values.get(name)?.at(-1) ?? flags.find((flag) => flag.name === name)?.defaultValue,
    isEnabled: (name) => values.get(name)?.at(-1) === 'true',
    getAll: (name) => values.get(name) ?? [],
    isOnCommandLine: (name) => commandLineFlags.has(name),
  };
}

function readEnvironment(flag: Flag, env: Readonly<Record<string, string | undefined>>): readonly string[] {
  const variable = envVarForFlag(flag);
  const value = readEnvVar(env, variable);
  return value === undefined ? [] : [checkValue(flag, value, variable)];
}

/** Returns the name of the environment variable for a flag, for example `PEERSTER_LOG_LEVEL` for `log-level`. */
export function envVarForFlag({ name, variable }: Flag): string {
  return variable ?? toEnvVarName(`peerster ${name}`);
}

/** Returns the documented spelling of a flag name, which has two dashes unless the name is a single letter. */
function withDashes(name: string): string {
  return name.length === 1 ? `-${name}` : `--${name}`;
}

/** Parses the flag at `argv[i]`, records its value and returns the number of arguments consumed. */
function readFlag(
  flags: readonly Flag[],
  argv: readonly string[],
  i: number,
  values: Map<string, readonly string[]>,
): number {
  const match = /^--?([^-=][^=]*)(?:=(.*))?$/s.exec(argv[i] as string);
  if (match === null) throw new UsageError(`unexpected argument "${argv[i]}": flags must have the form --name=value`);
  const [, name, attached] = match as unknown as [string, string, string | undefined];
  const flag = flags.find((candidate) => candidate.name === name || candidate.alias === name);
  if (flag === undefined && (name === 'h' || name === 'help')) throw new HelpRequestedError();
  if (flag === undefined) throw new UsageError(describeUnknownFlag(flags, name, argv[i] as string));
  const label = withDashes(flag.name);
  const value = attached ?? (isBooleanFlag(flag) ? 'true' : argv[i + 1]);
  if (value === undefined) throw new UsageError(`${label} requires a value: use ${label}=${flag.placeholder}`);
  if (PATH_PLACEHOLDERS.has(flag.placeholder ?? '')) checkPathValue(label, value);
  values.set(flag.name, [...(values.get(flag.name) ?? []), checkValue(flag, value, label)]);
  return attached === undefined && !isBooleanFlag(flag) ? 2 : 1;
}

function checkValue(flag: Flag, value: string, label: string): string {
  if (!isBooleanFlag(flag)) return value;
  const isOn = parseBoolean(value);
  if (isOn !== undefined) return String(isOn);
  throw new UsageError(`invalid ${label} value "${value}": must be true or false`);
}

/** Parses a boolean as Go's strconv.ParseBool does. Returns undefined if the text is not a boolean. */
export function parseBoolean(text: string): boolean | undefined {
  if (TRUE_VALUES.has(text)) return true;
  return FALSE_VALUES.has(text) ? false : undefined;
}

function describeUnknownFlag(flags: readonly Flag[], name: string, argument: string): string {
  const spellings = flags.flatMap((flag) => [flag.name, flag.alias ?? []].flat());
  const closest = suggestSpelling(name, spellings);
  const flag =
    closest === undefined ? undefined : flags.find((each) => each.name === closest || each.alias === closest);
  const advice = flag === undefined ? 'use --help for a list of flags' : `did you mean ${withDashes(flag.name)}?`;
  return `unknown flag ${argument.split('=')[0]}; ${advice}`;
}

/**
 * Formats each flag as a line with its syntax and, optionally, its environment variable, followed by its description.
 */
export function formatFlags(flags: readonly Flag[], showsVariables: boolean): string {
  return flags.map((flag) => formatFlag(flag, showsVariables)).join('');
}

function formatFlag(flag: Flag, showsVariables: boolean): string {
  const spellings = [withDashes(flag.name), flag.alias === undefined ? [] : `-${flag.alias}`]
    .flat()
    .map((name) => `${name}${isBooleanFlag(flag) ? '' : `=${flag.placeholder}`}`);
  const fallback = flag.defaultValue === undefined ? '' : ` (default: ${flag.defaultValue})`;
  return `  ${spellings.join(', ')}${showsVariables ? `  [${envVarForFlag(flag)}]` : ''}\n${wrapDescription(`${flag.description}${fallback}`)}`;
}

const HELP_WIDTH = 80;
const DESCRIPTION_INDENT = '      ';

/** Indents a flag description and wraps it at HELP_WIDTH columns. Words that exceed the width are not split. */
function wrapDescription(description: string): string {
  const lines: string[] = [];
  for (const word of description.split(' ')) {
    const line = lines.at(-1);
    if (line !== undefined && line.length + 1 + word.length <= HELP_WIDTH) lines[lines.length - 1] = `${line} ${word}`;
    else lines.push(`${DESCRIPTION_INDENT}${word}`);
  }
  return `${lines.join('\n')}\n`;
}

function formatFlagGroups(groups: FlagGroups, showsVariables: boolean): string {
  const syntax = `Flags can be written as '--name=value' or '--name value', and boolean flags as
--name, --name=true or --name=false. Every flag also works with one dash, as in
the EPFL course. If the course uses a different name, it is listed second.
${showsVariables ? 'The environment variable for each flag is shown in brackets.\n' : ''}`;
  const sections = Object.entries(groups).map(
    ([heading, flags]) => `${heading}:\n${formatFlags(flags, showsVariables)}`,
  );
  return [syntax, ...sections].join('\n');
}

/**
 * Parses a non-negative integer between `min` and `max`, inclusive.
 *
 * @param label Name of the flag, for the error message.
 * @throws UsageError if the text is not such an integer.
 */
export function parseInteger(label: string, text: string, min: number, max: number): number {
  const value = Number(text);
  if (!/^\d+$/.test(text) || value < min || value > max) {
    throw new UsageError(`invalid ${label} value "${text}": must be an integer between ${min} and ${max}`);
  }
  return value;
}

interface GoCommandOptions {
  /** Help text that precedes the list of flags. */
  readonly usage: string;
  readonly flagGroups: FlagGroups;
  /** Help text that follows the list of flags. */
  readonly notes: string;
  /** Whether the help lists each flag's environment variable. This is useful for commands that run as services. */
  readonly showsVariables: boolean;
  readonly run: (values: FlagValues, io: Io) => Promise<number>;
}

/** Creates a command that parses Go-style flags and prints its help on request. */
export function commandWithGoFlags(options: GoCommandOptions): Command {
  const { usage, flagGroups, notes, showsVariables, run } = options;
  const flags = Object.values(flagGroups).flat();
  const command = async (argv: readonly string[], io: Io): Promise<number> => {
    try {
      return await run(parseFlags(flags, argv, io.env), io);
    } catch (error) {
      if (!(error instanceof HelpRequestedError)) throw error;
      io.out(`${usage}\n${formatFlagGroups(flagGroups, showsVariables)}\n${notes}`);
      return 0;
    }
  };
  return Object.assign(command, { parser: () => toCompletionParser(flags) });
}

/** Describes the flags as a commander parser. The result is used only for shell completion. */
async function toCompletionParser(flags: readonly Flag[]): Promise<Parser> {
  const { Command: Parser, Option } = await import('commander');
  const parser = new Parser().helpOption(false);
  for (const { name, alias, placeholder, description } of flags) {
    const option = new Option(
      `--${name}${placeholder === undefined ? '' : ` <${placeholder.toLowerCase()}>`}`,
      description,
    );
    parser.addOption(Object.assign(option, { long: withDashes(name), short: alias && `-${alias}` }));
  }
  return parser;
}
