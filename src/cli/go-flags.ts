import type { Command as Parser } from 'commander';
import { suggestSpelling } from '../core/protocol/spelling.js';
import { type Command, checkTypedPath, type Io, UsageError } from './io.js';

/** The variable of an option: `PEERSTER_NETWORK_UP_NODES` of `peerster network up nodes`, `PEERSTER_UIPORT` of `peerster UIPort`. */
export function variableName(words: string): string {
  return words.toUpperCase().replaceAll(/[ -]/g, '_');
}

/**
 * The value of a variable; undefined where it is empty or not meant for us: for a service called peerster-ui Kubernetes sets
 * PEERSTER_UI_PORT to tcp://10.0.0.7:10000 in every container beside it.
 */
export function readVariable(env: Io['env'], name: string): string | undefined {
  const text = env[name] ?? '';
  return text === '' || (name.endsWith('PORT') && /^(tcp|udp|sctp):\/\//.test(text)) ? undefined : text;
}

/** A flag in the manner of Go's flag package. */
export interface Flag {
  readonly name: string;
  /** Another spelling. */
  readonly alias?: string;
  /** The placeholder of the value in the help: `PORT`. Without it the flag is a switch, which stands alone or with =true or =false. */
  readonly value?: string;
  readonly fallback?: string;
  /** The environment variable, where it is not that of the name. */
  readonly variable?: string;
  readonly about: string;
}

/** Flags by help heading, in help order. */
export type FlagGroups = Readonly<Record<string, readonly Flag[]>>;

/** Values by flag name; a switch is 'true' or 'false'. A flag that was not given and has no fallback is absent. */
export interface FlagValues {
  text(name: string): string | undefined;
  isOn(name: string): boolean;
  list(name: string): readonly string[];
  /** Whether it stands in the arguments: the environment may be somebody else's choice. */
  isTyped(name: string): boolean;
}

function isSwitch({ value }: Flag): boolean {
  return value === undefined;
}

/** `-h`, `-help` or `--help` stood where a flag is expected. */
export class HelpRequested extends Error {}

/** Placeholders of files and directories. */
const PATHS = new Set(['FILE', 'DIR']);

const TRUE = new Set(['1', 't', 'T', 'true', 'TRUE', 'True']);
const FALSE = new Set(['0', 'f', 'F', 'false', 'FALSE', 'False']);

/**
 * Reads `-x=v`, `-x v`, `--x=v` and `--x v`; flags that are not given come from the environment. Throws UsageError, HelpRequested.
 * Unlike Go it refuses other arguments, because a forgotten dash would silently hide every flag after it.
 */
export function parseFlags(
  flags: readonly Flag[],
  argv: readonly string[],
  env: Readonly<Record<string, string | undefined>>,
): FlagValues {
  const given = new Map<string, readonly string[]>();
  for (let i = 0; i < argv.length; ) i += readFlag(flags, argv, i, given);
  const typed = new Set(given.keys());
  for (const flag of flags) if (!given.has(flag.name)) given.set(flag.name, readEnvironment(flag, env));
  return {
    text: (name) => given.get(name)?.at(-1) ?? flags.find((flag) => flag.name === name)?.fallback,
    isOn: (name) => given.get(name)?.at(-1) === 'true',
    list: (name) => given.get(name) ?? [],
    isTyped: (name) => typed.has(name),
  };
}

function readEnvironment(flag: Flag, env: Readonly<Record<string, string | undefined>>): readonly string[] {
  const variable = flagVariable(flag);
  const value = readVariable(env, variable);
  return value === undefined ? [] : [checkValue(flag, value, variable)];
}

/** `PEERSTER_UIPORT` for `UIPort`, `PEERSTER_LOG_LEVEL` for `log-level`. */
export function flagVariable({ name, variable }: Flag): string {
  return variable ?? variableName(`peerster ${name}`);
}

/** Reads the flag at `i` and returns how many arguments it took. */
function readFlag(
  flags: readonly Flag[],
  argv: readonly string[],
  i: number,
  given: Map<string, readonly string[]>,
): number {
  const match = /^--?([^-=][^=]*)(?:=(.*))?$/s.exec(argv[i] as string);
  if (match === null) throw new UsageError(`unexpected argument "${argv[i]}": flags must have the form -name=value`);
  const [, name, attached] = match as unknown as [string, string, string | undefined];
  const flag = flags.find((candidate) => candidate.name === name || candidate.alias === name);
  if (flag === undefined && (name === 'h' || name === 'help')) throw new HelpRequested();
  if (flag === undefined) throw new UsageError(describeUnknownFlag(flags, name));
  const value = attached ?? (isSwitch(flag) ? 'true' : argv[i + 1]);
  if (value === undefined) throw new UsageError(`-${name} requires a value: use -${name}=${flag.value}`);
  if (PATHS.has(flag.value ?? '')) checkTypedPath(`-${name}`, value);
  given.set(flag.name, [...(given.get(flag.name) ?? []), checkValue(flag, value, `-${name}`)]);
  return attached === undefined && !isSwitch(flag) ? 2 : 1;
}

function checkValue(flag: Flag, value: string, label: string): string {
  if (!isSwitch(flag)) return value;
  const isOn = parseSwitch(value);
  if (isOn !== undefined) return String(isOn);
  throw new UsageError(`invalid ${label} value "${value}": must be true or false`);
}

/** The boolean of a text by Go's rules; undefined for any other text. */
export function parseSwitch(text: string): boolean | undefined {
  if (TRUE.has(text)) return true;
  return FALSE.has(text) ? false : undefined;
}

function describeUnknownFlag(flags: readonly Flag[], name: string): string {
  const names = flags.map((flag) => flag.name);
  const near = suggestSpelling(name, names);
  return `unknown flag -${name}; ${near === undefined ? 'use -help for a list of flags' : `did you mean -${near}?`}`;
}

/** Formats each flag as a line with its syntax and, optionally, its environment variable, followed by its description. */
export function formatFlags(flags: readonly Flag[], namesVariables: boolean): string {
  return flags.map((flag) => formatFlag(flag, namesVariables)).join('');
}

function formatFlag(flag: Flag, namesVariables: boolean): string {
  const spellings = [flag.name, flag.alias ?? []]
    .flat()
    .map((name) => `-${name}${isSwitch(flag) ? '' : `=${flag.value}`}`);
  const fallback = flag.fallback === undefined ? '' : ` (default: ${flag.fallback})`;
  return `  ${spellings.join(', ')}${namesVariables ? `  [${flagVariable(flag)}]` : ''}\n${wrapDescription(`${flag.about}${fallback}`)}`;
}

const HELP_WIDTH = 80;
const DESCRIPTION_INDENT = '      ';

/** Indents a flag description and wraps it at HELP_WIDTH columns. Longer words are not split. */
function wrapDescription(description: string): string {
  const lines: string[] = [];
  for (const word of description.split(' ')) {
    const line = lines.at(-1);
    if (line !== undefined && line.length + 1 + word.length <= HELP_WIDTH) lines[lines.length - 1] = `${line} ${word}`;
    else lines.push(`${DESCRIPTION_INDENT}${word}`);
  }
  return `${lines.join('\n')}\n`;
}

function formatFlagGroups(groups: FlagGroups, namesVariables: boolean): string {
  const syntax = `Flags can be written as -name=value, -name value or --name=value. Boolean flags
can be written as -name, -name=true or -name=false.
${namesVariables ? 'The environment variable for each flag is shown in brackets.\n' : ''}`;
  const sections = Object.entries(groups).map(
    ([heading, flags]) => `${heading}:\n${formatFlags(flags, namesVariables)}`,
  );
  return [syntax, ...sections].join('\n');
}

/** A whole number within bounds. Throws UsageError. */
export function parseInteger(label: string, text: string, min: number, max: number): number {
  const value = Number(text);
  if (!/^\d+$/.test(text) || value < min || value > max) {
    throw new UsageError(`invalid ${label} value "${text}": must be an integer between ${min} and ${max}`);
  }
  return value;
}

interface GoCommandOptions {
  /** The help above the flags. */
  readonly usage: string;
  readonly flagGroups: FlagGroups;
  /** The help below them. */
  readonly notes: string;
  /** Whether deployments start it: its help names the environment variables. */
  readonly isDeployed: boolean;
  readonly run: (values: FlagValues, io: Io) => Promise<number>;
}

/** A command with Go-style flags and its help. */
export function goCommand({ usage, flagGroups, notes, isDeployed, run }: GoCommandOptions): Command {
  const flags = Object.values(flagGroups).flat();
  const command = async (argv: readonly string[], io: Io): Promise<number> => {
    try {
      return await run(parseFlags(flags, argv, io.env), io);
    } catch (error) {
      if (!(error instanceof HelpRequested)) throw error;
      io.out(`${usage}\n${formatFlagGroups(flagGroups, isDeployed)}\n${notes}`);
      return 0;
    }
  };
  return Object.assign(command, { parser: () => parserOf(flags) });
}

/** The flags as options of commander, with their single dashes. It parses none of them. */
async function parserOf(flags: readonly Flag[]): Promise<Parser> {
  const { Command: Parser, Option } = await import('commander');
  const parser = new Parser().helpOption(false);
  for (const { name, alias, value, about } of flags) {
    const option = new Option(`--${name}${value === undefined ? '' : ` <${value.toLowerCase()}>`}`, about);
    parser.addOption(Object.assign(option, { long: `-${name}`, short: alias && `-${alias}` }));
  }
  return parser;
}
