// Parses the output lines that the EPFL course (CS-438) specifies, whether Peerster or another implementation printed
// them. This file is the inverse of line-formatter.ts, but parses only the lines whose information cannot be observed
// in the node's datagrams. The parser tolerates the prefixes, colors and quoting that logging libraries add.

interface LinePattern {
  readonly start: string;
  readonly rest: RegExp;
  readonly build: (groups: readonly (string | undefined)[]) => ParsedLine | undefined;
}

// Every pattern below matches in linear time, because no two parts of a pattern can match the same sequence of spaces.
// No address may match both alternatives of the address pattern, or matching a list would take exponential time.
const ADDRESS = String.raw`(\[[^\s\]]+\]:\d+|[^\s,:[]*:\d+)`;

/** The prefix and the field syntax of each kind of line that is parsed. */
const PATTERNS: readonly LinePattern[] = [
  linePattern('PEERS', String.raw`:?((?:[ ,]+${ADDRESS})*)[ ,]*$`, ([list = '']) => ({
    kind: 'peers',
    peers: list.match(ADDRESS_GLOBAL) ?? [],
  })),
  linePattern('FLIPPED COIN sending rumor to', ` +${ADDRESS}`, ([to = '']) => ({ kind: 'coin', to })),
  linePattern('IN SYNC WITH', ` +${ADDRESS}`, ([peer = '']) => ({ kind: 'in-sync', with: peer })),
  linePattern('DSDV', ` (.*) ${ADDRESS} *$`, ([origin = '', nextHop = '']) => ({
    kind: 'route',
    origin: origin.trim(),
    nextHop,
  })),
  linePattern('DOWNLOADING metafile of', ' (.*) from +(.*)$', ([file = '', from = '']) =>
    parseDownloading(file, 0, from),
  ),
  linePattern('DOWNLOADING', String.raw` (.*) chunk +(\d+) +from +(.*)$`, ([file = '', chunk, from = '']) =>
    parseDownloading(file, Number(chunk), from),
  ),
  linePattern('RECONSTRUCTED file', ' (.*)$', ([file = '']) => ({ kind: 'reconstructed', file: file.trim() })),
  linePattern(
    'FOUND match',
    String.raw` (.*) metafile=([0-9a-fA-F]{64}) +chunks=([\d,]*)`,
    ([fileAndNode = '', metahash = '', chunks = '']) => parseFound(fileAndNode, metahash, chunks),
  ),
  linePattern('SEARCH FINISHED', ' *$', () => ({ kind: 'search-finished' })),
];

/**
 * Prefixes of the lines that are recognized but not parsed. They must be recognized so that their message text is not
 * mistaken for another kind of line.
 */
const UNPARSED_PREFIXES = [
  'CLIENT MESSAGE',
  'SIMPLE MESSAGE origin',
  'RUMOR origin',
  'PRIVATE origin',
  'STATUS from',
  'MONGERING with',
];

const ADDRESS_GLOBAL = new RegExp(ADDRESS, 'g');

/** Matches a known line prefix at a word boundary. The prefix may follow text that a logging library added. */
const LINE_PREFIX = new RegExp(
  `(?<![A-Za-z0-9_])(?:${[...UNPARSED_PREFIXES, ...PATTERNS.map(({ start }) => start)].join('|')})(?![A-Za-z0-9_])`,
  'g',
);

/**
 * Maximum number of keyword matches, such as `DSDV`, to try when searching a line for the start of the protocol output.
 * A logging library rarely adds more such words than this.
 */
const MAX_PREFIX_MATCHES = 4;

/** Matches ANSI escape sequences, such as color codes. */
const ANSI_ESCAPES = /\u001B\[[0-9;]*[A-Za-z]/g;

/**
 * Strips the prefix, colors and quotes that a logging library added to a line. If the line has no known format, only
 * the colors and a trailing carriage return are removed.
 */
export function stripLoggerFormat(line: string): string {
  return readLine(line).bare;
}

/**
 * Parses an output line, ignoring text that a logging library added. Returns undefined if the line matches no pattern.
 */
export function parseLine(line: string): ParsedLine | undefined {
  return readLine(line).parsed;
}

/**
 * Finds the first position at which the line matches a known format. Earlier words can look like a line prefix, for
 * example if a logging library prints a module named `DSDV`.
 */
function readLine(line: string): { readonly bare: string; readonly parsed?: ParsedLine } {
  const plain = (line.includes('\u001B') ? line.replace(ANSI_ESCAPES, '') : line).replace(/\r$/, '');
  let first: string | undefined;
  let tried = 0;
  for (const { 0: start, index } of plain.matchAll(LINE_PREFIX)) {
    if (tried++ === MAX_PREFIX_MATCHES) break;
    const bare = unquote(plain, index);
    if (UNPARSED_PREFIXES.includes(start)) return { bare };
    const parsed = parseAs(start, bare.slice(start.length));
    if (parsed !== undefined) return { bare, parsed };
    first ??= bare;
  }
  return { bare: first ?? plain };
}

function parseAs(start: string, rest: string): ParsedLine | undefined {
  const { rest: shape, build } = PATTERNS.find((each) => each.start === start) as LinePattern;
  const match = shape.exec(rest);
  return match === null ? undefined : build(match.slice(1));
}

/** Returns the text from index `from` on, unquoted if a logging library wrapped it in `msg="…"` or a JSON string. */
function unquote(line: string, from: number): string {
  const rest = line.slice(from);
  if (line[from - 1] !== '"') return rest;
  const inner = /^(?:[^"\\]|\\.)*/.exec(rest)?.[0] ?? rest;
  return inner.replace(/\\(["\\])/g, '$1');
}

function parseDownloading(file: string, chunk: number, from: string): ParsedLine {
  return { kind: 'downloading', file: file.trim(), chunk, from: from.trim() };
}

/**
 * Parses the fields of a `FOUND match` line. In some years of the course, nodes print the search budget after the node
 * name.
 */
function parseFound(fileAndNode: string, metahash: string, chunks: string): ParsedLine | undefined {
  const at = fileAndNode.lastIndexOf(' at ');
  if (at < 0) return undefined;
  const node = fileAndNode.slice(at + 4).replace(/ budget=\d+$/, '');
  return {
    kind: 'found',
    fileName: fileAndNode.slice(0, at).trim(),
    node: node.trim(),
    metahash: metahash.toLowerCase(),
    chunks: (chunks.match(/\d+/g) ?? []).map(Number),
  };
}

function linePattern(start: string, rest: string, build: LinePattern['build']): LinePattern {
  return { start, rest: new RegExp(`^${rest}`, 's'), build };
}

/** The content of an output line. Addresses appear exactly as the node printed them. */
export type ParsedLine =
  | { readonly kind: 'peers'; readonly peers: readonly string[] }
  /** A coin flip that came up heads. Nodes print nothing for tails. */
  | { readonly kind: 'coin'; readonly to: string }
  | { readonly kind: 'in-sync'; readonly with: string }
  | { readonly kind: 'route'; readonly origin: string; readonly nextHop: string }
  /** A request for a chunk. Chunks are numbered from 1, and 0 denotes the metafile. */
  | { readonly kind: 'downloading'; readonly file: string; readonly chunk: number; readonly from: string }
  | { readonly kind: 'reconstructed'; readonly file: string }
  | {
      readonly kind: 'found';
      readonly fileName: string;
      readonly node: string;
      readonly metahash: string;
      readonly chunks: readonly number[];
    }
  | { readonly kind: 'search-finished' };
