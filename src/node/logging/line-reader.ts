// Reads lines that a node of the course has printed, ours or another one's: the counterpart of line-formatter.ts, for what no datagram shows.

interface LinePattern {
  readonly start: string;
  readonly rest: RegExp;
  readonly build: (groups: readonly (string | undefined)[]) => ParsedLine | undefined;
}

// Every form is read in time that grows with the line and no faster: no two of its parts can take the same run of blanks.
const ADDRESS = String.raw`(\[[^\s\]]+\]:\d+|[^\s,:]*:\d+)`;

/** How each kind of line begins, and what stands in it. */
const PATTERNS: readonly LinePattern[] = [
  linePattern('PEERS', String.raw`:?((?:[ ,]+${ADDRESS})*)[ ,]*$`, ([list = '']) => ({
    kind: 'peers',
    peers: list.match(EACH_ADDRESS) ?? [],
  })),
  linePattern('FLIPPED COIN sending rumor to', ` +${ADDRESS}`, ([to = '']) => ({ kind: 'coin', to })),
  linePattern('IN SYNC WITH', ` +${ADDRESS}`, ([peer = '']) => ({ kind: 'in-sync', with: peer })),
  linePattern('DSDV', ` (.*) ${ADDRESS} *$`, ([origin = '', nextHop = '']) => ({
    kind: 'route',
    origin: origin.trim(),
    nextHop,
  })),
  linePattern('DOWNLOADING metafile of', ' (.*) from +(.*)$', ([file = '', from = '']) => downloading(file, 0, from)),
  linePattern('DOWNLOADING', String.raw` (.*) chunk +(\d+) +from +(.*)$`, ([file = '', chunk, from = '']) =>
    downloading(file, Number(chunk), from),
  ),
  linePattern('RECONSTRUCTED file', ' (.*)$', ([file = '']) => ({ kind: 'reconstructed', file: file.trim() })),
  linePattern(
    'FOUND match',
    String.raw` (.*) metafile=([0-9a-fA-F]{64}) +chunks=([\d,]*)`,
    ([where = '', metahash = '', chunks = '']) => foundOf(where, metahash, chunks),
  ),
  linePattern('SEARCH FINISHED', ' *$', () => ({ kind: 'search-finished' })),
];

/** How the other lines begin. Their texts may look like a line. */
const OTHERS = [
  'CLIENT MESSAGE',
  'SIMPLE MESSAGE origin',
  'RUMOR origin',
  'PRIVATE origin',
  'STATUS from',
  'MONGERING with',
];

const EACH_ADDRESS = new RegExp(ADDRESS, 'g');

/** A form may begin after whatever a logger puts before it, but not within a word. */
const STARTS = new RegExp(
  `(?<![A-Za-z0-9_])(?:${[...OTHERS, ...PATTERNS.map(({ start }) => start)].join('|')})(?![A-Za-z0-9_])`,
  'g',
);

/** Beginnings that are tried in one line; more are none of a logger's. */
const MOST_TRIED = 4;

/** Colors of a terminal. */
const COLORS = /\u001B\[[0-9;]*[A-Za-z]/g;

/** A line without what a logger puts around it; one of no known form as it is. */
export function bareLine(line: string): string {
  return readLine(line).bare;
}

/** The meaning of a line, whatever a logger puts around it; undefined for one that says nothing of these. */
export function parseLine(line: string): ParsedLine | undefined {
  return readLine(line).parsed;
}

/** The line begins where it has a form. Before that a logger may have put words that look like a beginning, as the name of a module. */
function readLine(line: string): { readonly bare: string; readonly parsed?: ParsedLine } {
  const plain = (line.includes('\u001B') ? line.replace(COLORS, '') : line).replace(/\r$/, '');
  let first: string | undefined;
  let tried = 0;
  for (const { 0: start, index } of plain.matchAll(STARTS)) {
    if (tried++ === MOST_TRIED) break;
    const bare = unquote(plain, index);
    if (OTHERS.includes(start)) return { bare };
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

/** Loggers that write `msg="…"` or JSON put the line into quotes. */
function unquote(line: string, from: number): string {
  const rest = line.slice(from);
  if (line[from - 1] !== '"') return rest;
  const inner = /^(?:[^"\\]|\\.)*/.exec(rest)?.[0] ?? rest;
  return inner.replace(/\\(["\\])/g, '$1');
}

function downloading(file: string, chunk: number, from: string): ParsedLine {
  return { kind: 'downloading', file: file.trim(), chunk, from: from.trim() };
}

/** Some years' nodes print the budget behind the name. */
function foundOf(where: string, metahash: string, chunks: string): ParsedLine | undefined {
  const at = where.lastIndexOf(' at ');
  if (at < 0) return undefined;
  const node = where.slice(at + 4).replace(/ budget=\d+$/, '');
  return {
    kind: 'found',
    fileName: where.slice(0, at).trim(),
    node: node.trim(),
    metahash: metahash.toLowerCase(),
    chunks: (chunks.match(/\d+/g) ?? []).map(Number),
  };
}

function linePattern(start: string, rest: string, build: LinePattern['build']): LinePattern {
  return { start, rest: new RegExp(`^${rest}`, 's'), build };
}

/** A parsed printed line. Addresses are as printed. */
export type ParsedLine =
  | { readonly kind: 'peers'; readonly peers: readonly string[] }
  /** Heads: tails are not printed. */
  | { readonly kind: 'coin'; readonly to: string }
  | { readonly kind: 'in-sync'; readonly with: string }
  | { readonly kind: 'route'; readonly origin: string; readonly nextHop: string }
  /** Chunks count from 1; 0 is the metafile. */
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
