// Command templates for starting external nodes and invoking their clients.
//
// A template is split into words with shell quoting rules but is not run by a shell. Placeholders such as `{name}` are
// substituted for each node and each client call.
import { invalidSetting, PeersterError } from '../../../core/protocol/errors.js';
import { suggestSpelling } from '../../../core/protocol/spelling.js';
import type { ProgramConventions } from './courses/course.js';
import { COURSE_2018 } from './courses/peerster.js';
import type { ExternalProgram } from './external-program.js';

/**
 * Matches one shell token: whitespace, a single-quoted string, a double-quoted string, an escaped character or unquoted
 * text.
 */
const SHELL_TOKEN = /(\s+)|'([^']*)'|"((?:[^"\\]|\\.)*)"|(\\.)|([^\s'"\\]+)/gsy;

/**
 * Splits a command line into words. Quotes and backslashes work as in a shell, but no other shell syntax is supported.
 *
 * @throws INVALID_SETTING if a quote is unterminated.
 */
export function splitShellWords(text: string): readonly string[] {
  // On Windows, a backslash separates directories unless it precedes a quote or a space. Browsers have no `process`.
  const isWindows = (globalThis as { process?: { platform?: string } }).process?.platform === 'win32';
  const escapePattern = isWindows ? /\\(['" ])/g : /\\(.)/gs;
  const quotedEscapePattern = isWindows ? escapePattern : /\\(["\\$`])|\\\n/g;
  const words: string[] = [];
  let word: string | undefined;
  let at = 0;
  for (const match of text.matchAll(SHELL_TOKEN)) {
    const [all, blank, single, double, escaped, plain] = match;
    at += all.length;
    if (escaped === '\\\n') continue; // The command continues on the next line.
    const unescaped = double?.replace(quotedEscapePattern, '$1') ?? escaped?.replace(escapePattern, '$1');
    if (blank === undefined) word = (word ?? '') + (single ?? unescaped ?? plain ?? '');
    else if (word !== undefined) {
      words.push(word);
      word = undefined;
    }
  }
  if (at < text.length) throw invalidSetting(`unterminated quote: ${text.slice(at)}`);
  return word === undefined ? words : [...words, word];
}

/** Formats a command-line argument, adding quotes only if a shell requires them. */
export function formatShellWord(word: string): string {
  return /^[\w./:,@%+=-]+$/.test(word) ? word : quoteShellWord(word);
}

/** Encloses a command-line argument in single quotes, escaping any single quotes inside it. */
export function quoteShellWord(word: string): string {
  return `'${word.replaceAll("'", String.raw`'\''`)}'`;
}

/**
 * Formats options as command-line flags, each preceded by a space. Undefined and false options are omitted, true
 * options have no value, and an array repeats the flag for each element.
 */
export function formatOptions(
  options: Readonly<Record<string, string | number | boolean | readonly string[] | undefined>>,
  format = formatShellWord,
): string {
  const words = Object.entries(options).flatMap(([name, value = []]) => {
    if (typeof value === 'boolean') return value ? `--${name}` : [];
    return [value].flat().map((each) => `--${name} ${format(String(each))}`);
  });
  return words.map((word) => ` ${word}`).join('');
}

/** Values by placeholder name. Words that contain a placeholder with an undefined value are omitted. */
type PlaceholderValues = Readonly<Record<string, string | undefined>>;

const PLACEHOLDER = /\{(\w+)\}/g;

/** A command line with placeholders, for example `./Peerster -name={name} -peers={peers}`. */
export class CommandTemplate {
  private constructor(private readonly words: readonly string[]) {}

  /**
   * Parses a command template.
   *
   * @param text A command line, or an array of words that are already split.
   * @param placeholders Names of the allowed placeholders.
   * @throws INVALID_SETTING if the command is empty, has an unterminated quote, or uses an unknown placeholder.
   */
  static parse(text: string | readonly string[], placeholders: readonly string[]): CommandTemplate {
    const words = typeof text === 'string' ? splitShellWords(text) : text;
    if (words.length === 0) throw invalidSetting('the command must not be empty');
    for (const word of words)
      for (const [, placeholder] of word.matchAll(PLACEHOLDER)) checkPlaceholder(placeholder as string, placeholders);
    return new CommandTemplate(words);
  }

  has(placeholder: string): boolean {
    return this.words.some((word) => word.includes(`{${placeholder}}`));
  }

  hasAny(placeholders: readonly string[]): boolean {
    return placeholders.some((placeholder) => this.has(placeholder));
  }

  /** Returns a copy of the template with additional words at the end. */
  append(...words: readonly string[]): CommandTemplate {
    return new CommandTemplate([...this.words, ...words]);
  }

  /** Returns the command and arguments that start the given node. */
  forNode({
    name,
    gossip,
    peers,
    ui,
    seed,
    isSimple,
    routeRumorInterval,
    antiEntropy,
  }: NodeLaunchOptions): readonly string[] {
    return this.expand({
      ...{ name, gossip, ui: String(ui), seed: String(seed) },
      peers: peers.length === 0 ? undefined : peers.join(','),
      rtimer: String(Math.ceil(routeRumorInterval / 1_000)),
      antientropy: String(Math.ceil(antiEntropy / 1_000)),
      simple: isSimple ? '-simple' : undefined,
    });
  }

  /**
   * Substitutes the placeholders and returns the words. A word is omitted if one of its placeholders has no value. If
   * that word consists only of the placeholder, the preceding flag is also omitted. `{simple}` is a flag of its own.
   */
  expand(values: PlaceholderValues): readonly string[] {
    const filled: string[] = [];
    for (const [at, word] of this.words.entries()) {
      const isEmpty = [...word.matchAll(PLACEHOLDER)].some(([, placeholder = '']) => values[placeholder] === undefined);
      if (!isEmpty)
        filled.push(word.replace(PLACEHOLDER, (_all, placeholder: string) => values[placeholder] as string));
      else if (/^\{(?!simple\})\w+\}$/.test(word) && /^--?[^={]+$/.test(this.words[at - 1] ?? '')) filled.pop();
    }
    return filled;
  }
}

function checkPlaceholder(placeholder: string, placeholders: readonly string[]): void {
  if (placeholders.includes(placeholder)) return;
  const near = suggestSpelling(placeholder, placeholders);
  const hint =
    near === undefined
      ? `valid placeholders: ${placeholders.map((each) => `{${each}}`).join(', ')}`
      : `did you mean {${near}}?`;
  throw invalidSetting(`unknown placeholder {${placeholder}} in command; ${hint}`);
}

/** The values that are substituted into a node command. Intervals are in milliseconds. */
interface NodeLaunchOptions {
  readonly name: string;
  /** Gossip address of the node, as ip:port. The entries of `peers` have the same format. */
  readonly gossip: string;
  readonly peers: readonly string[];
  readonly ui: number;
  readonly seed: number;
  readonly isSimple: boolean;
  readonly routeRumorInterval: number;
  readonly antiEntropy: number;
}

/** The placeholders of a node command, with their descriptions. */
const NODE_PLACEHOLDERS = {
  ui: 'Port on which the node listens for its client.',
  gossip: 'Gossip address of the node, as ip:port.',
  name: 'Name of the node.',
  peers: 'Comma-separated ip:port addresses of the neighbors. Omitted if the node has no neighbors.',
  rtimer: 'Interval between route rumors, in whole seconds, or 0 to disable them.',
  antientropy: 'Anti-entropy interval, in whole seconds, or 0 to disable anti-entropy.',
  simple: 'The -simple flag. Omitted unless the node runs in simple mode.',
  seed: 'Seed for the random number generator of the node.',
} as const;

/**
 * The placeholders of a client command, with their descriptions. Each call sets only the placeholders that it needs.
 */
export const CLIENT_PLACEHOLDERS = {
  ui: 'Port on which the node listens for its client.',
  name: 'Name of the node.',
  text: 'Text of the message.',
  dest: 'Destination of a private message, or the node to download a file from.',
  file: 'Name of the file.',
  request: 'Metahash of the file to download.',
  keywords: 'Comma-separated search keywords.',
  budget: 'Search budget.',
} as const;

export type ClientPlaceholder = keyof typeof CLIENT_PLACEHOLDERS;

/** The placeholder values for one invocation of a client. */
export type ClientCall = { readonly [placeholder in Exclude<ClientPlaceholder, 'ui' | 'name'>]?: string | undefined };

/**
 * Parses a node command. The standard course flags are appended if the command contains none of their placeholders.
 *
 * @throws INVALID_SETTING if the command is invalid.
 */
export function parseNodeTemplate(
  text: string | readonly string[],
  { nodeFlags }: ProgramConventions = COURSE_2018.programs,
): CommandTemplate {
  const command = CommandTemplate.parse(text, Object.keys(NODE_PLACEHOLDERS));
  return command.hasAny(Object.keys(nodeFlags))
    ? command
    : command.append(...Object.values(nodeFlags).flatMap((flag) => flag.split(' ')));
}

/**
 * Parses a client command. The standard course flags are appended if the command has no placeholder for the target node
 * or no placeholder for the request.
 *
 * @throws INVALID_SETTING if the command is invalid.
 */
export function parseClientTemplate(text: string | readonly string[]): CommandTemplate {
  const { ui, ...call } = COURSE_2018.programs.clientFlags;
  const command = CommandTemplate.parse(text, Object.keys(CLIENT_PLACEHOLDERS));
  const addressed = command.hasAny(['ui', 'name']) ? command : command.append(ui);
  return command.hasAny(Object.keys(call)) ? addressed : addressed.append(...Object.values(call));
}

/**
 * Parses a node command like `parseNodeTemplate` and checks that it has the placeholders needed to start several
 * distinct nodes.
 *
 * @throws INVALID_SETTING if the command is invalid or a required placeholder is missing.
 */
export function parseNodeCommand(text: string, form: ProgramConventions = COURSE_2018.programs): CommandTemplate {
  const template = withErrorPrefix('node', () => parseNodeTemplate(text, form));
  const missing = form.requiredPlaceholders.filter((placeholder) => !template.has(placeholder));
  if (missing.length === 0) return template;
  const names = missing.map((placeholder) => `{${placeholder}}`).join(', ');
  const flags = missing.map((placeholder) => form.nodeFlags[placeholder]).join(' ');
  throw invalidSetting(`the node command must contain ${names}; for example, add ${flags}`);
}

/** Flag that makes a program use the stdio interface instead of sockets. */
const STDIO_FLAG = '--stdio';

/**
 * Parses the command of a program that receives its configuration in messages. Words that contain placeholders are
 * omitted.
 *
 * @throws INVALID_SETTING if the command is invalid.
 */
export function parseMessagesCommand(text: string): readonly string[] {
  return withErrorPrefix('node', () => CommandTemplate.parse(text, Object.keys(NODE_PLACEHOLDERS))).expand({});
}

/**
 * Parses the command of a stdio node and appends `--stdio` if the flag is missing.
 *
 * @throws INVALID_SETTING if the command is invalid.
 */
export function parseStdioCommand(text: string): readonly string[] {
  const words = parseMessagesCommand(text);
  return words.includes(STDIO_FLAG) ? words : [...words, STDIO_FLAG];
}

/**
 * Parses a client command like `parseClientTemplate` and checks that it contains `{text}`.
 *
 * @throws INVALID_SETTING if the command is invalid or `{text}` is missing.
 */
export function parseClientCommand(text: string): CommandTemplate {
  const template = withErrorPrefix('client', () => parseClientTemplate(text));
  if (template.has('text')) return template;
  throw invalidSetting('the client command must contain {text}; for example, add -msg={text}');
}

function withErrorPrefix<T>(name: string, parse: () => T): T {
  try {
    return parse();
  } catch (error) {
    throw error instanceof PeersterError ? new PeersterError(error.code, `${name}: ${error.message}`) : error;
  }
}

type ProgramCommands = Pick<ExternalProgram, 'directory' | 'build' | 'client'> & {
  /** Command that starts a node, or undefined if none was specified. */
  readonly node: string | undefined;
};

/**
 * Fills in the standard course commands if a program specifies a directory and build commands but no node command. If
 * there are no build commands either, the node command stays empty so that a recipe can detect all commands.
 */
export function withDefaultCourseCommands({
  directory,
  build,
  node,
  client,
}: ProgramCommands): Pick<ExternalProgram, keyof ProgramCommands> {
  if (node !== undefined || directory === undefined || build.length === 0)
    return { directory, build, node: node ?? '', client };
  const { nodeFlags, clientFlags } = COURSE_2018.programs;
  return {
    directory,
    build,
    node: ['./Peerster', ...Object.values(nodeFlags)].join(' '),
    client: client ?? ['./client/client', ...Object.values(clientFlags)].join(' '),
  };
}
