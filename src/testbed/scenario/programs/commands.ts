// The commands that build, start and call programs: words as in a shell, with placeholders that are filled for each node and each call.
import { invalidSetting, PeersterError } from '../../../core/protocol/errors.js';
import { suggestSpelling } from '../../../core/protocol/spelling.js';
import type { ProgramForm } from '../courses/course.js';
import { COURSE_2018 } from '../courses/peerster.js';
import type { ExternalProgram } from './external-program.js';

/** Blanks, a quoted piece, a character after a backslash, a plain piece. */
const PIECE = /(\s+)|'([^']*)'|"((?:[^"\\]|\\.)*)"|\\(.)|([^\s'"\\]+)/gsy;

/** A text as words, with the quotes and backslashes of a shell and nothing else of it. Throws INVALID_SETTING where a quote has no end. */
export function splitShellWords(text: string): readonly string[] {
  const words: string[] = [];
  let word: string | undefined;
  let at = 0;
  for (const match of text.matchAll(PIECE)) {
    const [all, blank, single, double, escaped, plain] = match;
    at += all.length;
    if (blank === undefined)
      word = (word ?? '') + (single ?? double?.replace(/\\(.)/gs, '$1') ?? escaped ?? plain ?? '');
    else if (word !== undefined) {
      words.push(word);
      word = undefined;
    }
  }
  if (at < text.length) throw invalidSetting(`unterminated quote: ${text.slice(at)}`);
  return word === undefined ? words : [...words, word];
}

/** A word of a command to be typed: in quotes where a shell needs them. */
export function formatShellWord(word: string): string {
  return /^[\w./:,@%+=-]+$/.test(word) ? word : quoteShellWord(word);
}

/** A word of a command in quotes, whether or not it needs them. */
export function quoteShellWord(word: string): string {
  return `'${word.replaceAll("'", String.raw`'\''`)}'`;
}

/** Options as text for a command, each after a blank: those that are given, a switch without a value, and one with several values as often. */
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

/** What placeholders are replaced with, by name; undefined: the words with that placeholder are left out. */
type PlaceholderValues = Readonly<Record<string, string | undefined>>;

const PLACEHOLDER = /\{(\w+)\}/g;

/** A command line with placeholders: `./Peerster -name={name} -peers={peers}`. */
export class CommandTemplate {
  private constructor(private readonly words: readonly string[]) {}

  /** `text`: words as in a shell, or the words themselves. `placeholders`: those that it may have. Throws INVALID_SETTING. */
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

  /** The same with more words at its end. */
  append(...words: readonly string[]): CommandTemplate {
    return new CommandTemplate([...this.words, ...words]);
  }

  /** The words that start a node. */
  forNode({ name, gossip, peers, ui, seed, isSimple, routeRumorInterval, antiEntropy }: NodeFacts): readonly string[] {
    return this.expand({
      ...{ name, gossip, ui: String(ui), seed: String(seed) },
      peers: peers.length === 0 ? undefined : peers.join(','),
      rtimer: String(Math.ceil(routeRumorInterval / 1_000)),
      antientropy: String(Math.ceil(antiEntropy / 1_000)),
      simple: isSimple ? '-simple' : undefined,
    });
  }

  /** The words. One whose placeholder has no value is left out; if it was nothing but that placeholder, so is the flag before it. */
  expand(values: PlaceholderValues): readonly string[] {
    const filled: string[] = [];
    for (const word of this.words) {
      const isEmpty = [...word.matchAll(PLACEHOLDER)].some(([, placeholder = '']) => values[placeholder] === undefined);
      if (!isEmpty)
        filled.push(word.replace(PLACEHOLDER, (_all, placeholder: string) => values[placeholder] as string));
      else if (/^\{\w+\}$/.test(word) && /^--?[^=]+$/.test(filled.at(-1) ?? '')) filled.pop();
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

/** What a node is started with. Times in ms. */
interface NodeFacts {
  readonly name: string;
  /** ip:port each, as `peers`. */
  readonly gossip: string;
  readonly peers: readonly string[];
  readonly ui: number;
  readonly seed: number;
  readonly isSimple: boolean;
  readonly routeRumorInterval: number;
  readonly antiEntropy: number;
}

/** The placeholders of the command that starts a node, and what replaces them. */
export const NODE_PLACEHOLDERS = {
  ui: 'Port on which the node listens for its client.',
  gossip: 'Gossip address of the node, as ip:port.',
  name: 'Name of the node.',
  peers: 'Comma-separated ip:port addresses of the neighbors. Omitted if the node has no neighbors.',
  rtimer: 'Interval between route rumors, in whole seconds, or 0 to disable them.',
  antientropy: 'Anti-entropy interval, in whole seconds, or 0 to disable anti-entropy.',
  simple: 'The -simple flag. Omitted unless the node runs in simple mode.',
  seed: 'Seed for the random number generator of the node.',
} as const;

/** Those of the command that calls its client. Only what a call is about is filled. */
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

/** What a call of a client is about. */
export type ClientCall = { readonly [placeholder in Exclude<ClientPlaceholder, 'ui' | 'name'>]?: string | undefined };

/** The command of a node; with the course's flags where it has no placeholder at all. Throws INVALID_SETTING. */
export function parseNodeWords(
  text: string | readonly string[],
  { nodeFlags }: ProgramForm = COURSE_2018.programs,
): CommandTemplate {
  const command = CommandTemplate.parse(text, Object.keys(NODE_PLACEHOLDERS));
  return command.hasAny(Object.keys(nodeFlags))
    ? command
    : command.append(...Object.values(nodeFlags).flatMap((flag) => flag.split(' ')));
}

/** The command of a client; with the course's flags where it does not say which node it calls, or what for. Throws INVALID_SETTING. */
export function parseClientWords(text: string | readonly string[]): CommandTemplate {
  const { ui, ...call } = COURSE_2018.programs.clientFlags;
  const command = CommandTemplate.parse(text, Object.keys(CLIENT_PLACEHOLDERS));
  const addressed = command.hasAny(['ui', 'name']) ? command : command.append(ui);
  return command.hasAny(Object.keys(call)) ? addressed : addressed.append(...Object.values(call));
}

/** As `parseNodeWords`, for nodes of a network. Throws INVALID_SETTING also for a command that cannot start several. */
export function parseNodeCommand(text: string, form: ProgramForm = COURSE_2018.programs): CommandTemplate {
  const template = named('node', () => parseNodeWords(text, form));
  const missing = form.needed.filter((placeholder) => !template.has(placeholder));
  if (missing.length === 0) return template;
  const names = missing.map((placeholder) => `{${placeholder}}`).join(', ');
  const flags = missing.map((placeholder) => form.nodeFlags[placeholder]).join(' ');
  throw invalidSetting(`the node command must contain ${names}; for example, add ${flags}`);
}

/** The flag by which a program that also runs on sockets knows that it is to answer events over stdio. */
const STDIO_FLAG = '--stdio';

/** The words that start a program which gets all facts by messages: those with placeholders are left out. Throws INVALID_SETTING. */
export function parseMessagesCommand(text: string): readonly string[] {
  return named('node', () => CommandTemplate.parse(text, Object.keys(NODE_PLACEHOLDERS))).expand({});
}

/** The words that start a program which answers over stdio. Throws INVALID_SETTING. */
export function parseStdioCommand(text: string): readonly string[] {
  const words = parseMessagesCommand(text);
  return words.includes(STDIO_FLAG) ? words : [...words, STDIO_FLAG];
}

/** As `parseClientWords`. Throws INVALID_SETTING also where it takes no text. */
export function parseClientCommand(text: string): CommandTemplate {
  const template = named('client', () => parseClientWords(text));
  if (template.has('text')) return template;
  throw invalidSetting('the client command must contain {text}; for example, add -msg={text}');
}

function named<T>(name: string, parse: () => T): T {
  try {
    return parse();
  } catch (error) {
    throw error instanceof PeersterError ? new PeersterError(error.code, `${name}: ${error.message}`) : error;
  }
}

type ProgramCommands = Pick<ExternalProgram, 'directory' | 'build' | 'client'> & {
  /** Undefined: no command that starts a node was given. */
  readonly node: string | undefined;
};

/** The program with the course's commands where it is only said how it is built. Without that, too, a recipe for its directory has them all. */
export function withCourseCommands({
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
