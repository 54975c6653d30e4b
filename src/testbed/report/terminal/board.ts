// Draws who holds which rumor, as rows of a terminal: first as lines of text with styles, which know nothing of escape codes.
import { formatSeconds } from '../../checker/format.js';
import { alignLeft, displayWidth, truncate } from './width.js';

/** A rumor and the nodes that hold it. Times are ms since the board began. */
export interface RumorRow {
  readonly origin: string;
  readonly id: number;
  readonly text: string;
  readonly firstAt: number;
  /** For each node, when it was first seen to hold the rumor; undefined: not yet. */
  readonly heldAt: (number | undefined)[];
  /** Nodes that hold it. */
  reach: number;
  /** When the last node got it; undefined: not yet. */
  fullAt: number | undefined;
}

/** The rumors that each node of a network is known to hold. */
export class Board {
  private readonly byRumor = new Map<string, RumorRow>();
  private readonly held: number[];

  constructor(readonly names: readonly string[]) {
    this.held = names.map(() => 0);
  }

  /** In the order of first appearance. */
  get rows(): readonly RumorRow[] {
    return [...this.byRumor.values()];
  }

  /** The number of rumors that a node holds. */
  countOf(node: number): number {
    return this.held[node] ?? 0;
  }

  /** Notes that a node holds a rumor. Returns its row; undefined if that was known. */
  note(node: number, rumor: { origin: string; id: number; text: string }, at: number): RumorRow | undefined {
    const row = this.row(rumor, at);
    if (row.heldAt[node] !== undefined) return undefined;
    row.heldAt[node] = at;
    row.reach++;
    if (row.reach === this.names.length) row.fullAt = at;
    this.held[node] = this.countOf(node) + 1;
    return row;
  }

  private row(rumor: { origin: string; id: number; text: string }, at: number): RumorRow {
    const key = `${rumor.id} ${rumor.origin}`;
    const known = this.byRumor.get(key);
    if (known !== undefined) return known;
    const { origin, id, text } = rumor;
    const row = { origin, id, text, firstAt: at, heldAt: this.names.map(() => undefined), reach: 0, fullAt: undefined };
    this.byRumor.set(key, row);
    return row;
  }
}

/** The texts around a board. */
export interface BoardCaptions {
  readonly title: string;
  /** What is happening, in one sentence. */
  readonly explanation: string;
  /** While the network is cut: the side (any number) of each node. */
  readonly sides: readonly number[] | undefined;
  readonly footer: readonly string[];
}

export interface ScreenSize {
  readonly columns: number;
  readonly rows: number;
}

/** Draws a board at `now` (ms since it began), newest rumor last. The oldest rumors are left out if there is no room. */
export function drawBoard(board: Board, captions: BoardCaptions, now: number, size: ScreenSize): Frame {
  const columns = layOutColumns(board.names, size.columns);
  const above = [
    titleLine(captions.title, now, size.columns),
    ...explanationLines(captions.explanation, size.columns),
    [],
  ];
  const footer = captions.footer.map((text): Line => [span(text, 'plain')]);
  const below: Line[] = [countsLine(board, captions.sides, columns), ...(footer.length === 0 ? [] : [[], ...footer])];
  const room = Math.max(1, size.rows - above.length - 1 - below.length);
  const rumors = board.rows.slice(-room).map((row) => rumorLine(row, board, captions, now, columns));
  const lines = [...above, namesLine(board, captions.sides, columns), ...rumors, ...below];
  return lines.slice(0, size.rows).map((line) => clip(line, size.columns));
}

function titleLine(title: string, now: number, columns: number): Line {
  const clock = `${Math.floor(now / 1_000)} s`;
  return [span(` ${fit(title, columns - clock.length - 3)} `, 'title'), span(clock, 'dim')];
}

/** Always two lines, so that the table below stays where it is. */
function explanationLines(text: string, columns: number): Line[] {
  const lines = wrap(text, columns - 2);
  return [0, 1].map((i): Line => [span(` ${lines[i] ?? ''}`, 'explain')]);
}

function rumorLine(row: RumorRow, board: Board, captions: BoardCaptions, now: number, columns: Columns): Line {
  const total = board.names.length;
  const label = span(
    ` ${fit(`${row.origin}:${row.id} ${row.text}`, columns.label)} `,
    row.fullAt === undefined ? 'plain' : 'dim',
  );
  const reach = span(` ${`${row.reach}/${total}`.padStart(7)}`, row.fullAt === undefined ? 'partial' : 'full');
  const full = span(row.fullAt === undefined ? '' : formatSeconds(row.fullAt - row.firstAt, 2).padStart(9), 'full');
  return [label, ...cells(row, board, captions.sides, now, columns), reach, full];
}

/** The widths of the columns. */
interface Columns {
  /** Characters of a rumor's name and text. */
  readonly label: number;
  /** Characters per node; 0: one bar for all nodes, which are too many. */
  readonly perNode: number;
  /** Characters of all nodes together. */
  readonly nodes: number;
}

/** Margins and the columns `reached` and `latency`. */
const REST = 20;
const LEAST_LABEL = 16;
/** Keeps the marks near their texts on a wide screen. */
const MOST_LABEL = 48;
/** Ms for which a rumor that has just come is shown bright. */
const FRESH = 700;

/** Lays out the widest node columns that leave room for the label. */
function layOutColumns(names: readonly string[], width: number): Columns {
  const widest = Math.max(...names.map((name) => displayWidth(withoutControls(name))));
  const room = Math.max(1, width - REST - LEAST_LABEL);
  const perNode = [Math.max(3, widest), 1].find((each) => each * names.length <= room) ?? 0;
  const nodes = perNode === 0 ? room : perNode * names.length;
  return { perNode, nodes, label: Math.min(MOST_LABEL, Math.max(0, width - REST - nodes)) };
}

function namesLine(board: Board, sides: readonly number[] | undefined, columns: Columns): Line {
  const label = span(` ${fit('rumor', columns.label)} `, 'dim');
  const rest = span(`${'reached'.padStart(8)}${'latency'.padStart(9)}`, 'dim');
  if (columns.perNode <= 1) return [label, span(fit(`${board.names.length} nodes`, columns.nodes), 'dim'), rest];
  // Names without a gap between them alternate in style.
  const touch = board.names.filter((name) => displayWidth(withoutControls(name)) >= columns.perNode).length > 1;
  const names = board.names.flatMap((name, node) =>
    cell(name, touch && node % 2 === 1 ? 'dim' : 'bold', node, sides, columns),
  );
  return [label, ...names, rest];
}

function cells(
  row: RumorRow,
  board: Board,
  sides: readonly number[] | undefined,
  now: number,
  columns: Columns,
): Span[] {
  if (columns.perNode === 0) return bar(row, columns);
  return row.heldAt.flatMap((at, node) => {
    if (at === undefined) return cell('·', 'lack', node, sides, columns);
    if (board.names[node] === row.origin) return cell('◆', 'origin', node, sides, columns);
    return cell('●', now - at < FRESH ? 'fresh' : 'held', node, sides, columns);
  });
}

/** The number of rumors that each node holds. */
function countsLine(board: Board, sides: readonly number[] | undefined, columns: Columns): Line {
  const label = span(` ${fit('rumors per node', columns.label)} `, 'dim');
  const counts = board.names.map((_, node) => board.countOf(node));
  if (columns.perNode > 1)
    return [label, ...counts.flatMap((count, node) => cell(String(count), 'bold', node, sides, columns))];
  return [label, span(`${Math.min(...counts)} to ${Math.max(...counts)} rumors`, 'bold')];
}

/** The cell of a node: its mark and, where there is room, the cut to the next node. */
function cell(
  mark: string,
  style: Span['style'],
  node: number,
  sides: readonly number[] | undefined,
  columns: Columns,
): Span[] {
  const gap = columns.perNode - displayWidth(withoutControls(mark));
  if (gap <= 0) return [span(fit(mark, columns.perNode), style)];
  const next = sides?.[node + 1];
  const isCut = next !== undefined && sides?.[node] !== next;
  return [span(fit(mark, columns.perNode - 1), style), span(isCut ? '┃' : ' ', 'cut')];
}

function bar(row: RumorRow, columns: Columns): Span[] {
  const filled = Math.floor((row.reach / row.heldAt.length) * columns.nodes);
  return [span('█'.repeat(filled), 'held'), span('·'.repeat(columns.nodes - filled), 'lack')];
}

/** The style of a piece of text. Each screen has its own colors for it. */
export type Style =
  | 'plain'
  | 'dim'
  | 'bold'
  | 'title'
  | 'explain'
  | 'origin'
  | 'fresh'
  | 'held'
  | 'lack'
  | 'full'
  | 'partial'
  | 'cut';

interface Span {
  readonly text: string;
  readonly style: Style;
}

export type Line = readonly Span[];

/** Lines of styled text that fit the screen for which they were drawn. */
export type Frame = readonly Line[];

export function span(text: string, style: Style = 'plain'): Span {
  return { text, style };
}

/** A line without its styles. */
export function plainText(line: Line): string {
  return line.map(({ text }) => text).join('');
}

/** Truncates a line to `columns` terminal columns. */
function clip(line: Line, columns: number): Line {
  const kept: Span[] = [];
  let room = columns;
  for (const { text, style } of line) {
    if (room <= 0) break;
    kept.push({ text: truncate(text, room), style });
    room -= displayWidth(text);
  }
  return kept;
}

/** Characters that move the cursor or are invisible, except the zero-width joiner, which emoji sequences need. */
const CONTROL_CHARACTERS = /(?!\u200d)[\p{C}\p{Zl}\p{Zp}]/gu;

function withoutControls(text: string): string {
  return text.replace(CONTROL_CHARACTERS, '·');
}

/** Pads or truncates the text to exactly `columns` terminal columns. Truncated text ends with an ellipsis. */
export function fit(text: string, columns: number): string {
  if (columns <= 0) return '';
  const safe = withoutControls(text);
  return alignLeft(truncate(safe, columns) === safe ? safe : `${truncate(safe, columns - 1)}…`, columns);
}

/** Words of `text` in lines of at most `columns` terminal columns. */
export function wrap(text: string, columns: number): string[] {
  const lines: string[] = [];
  for (const word of text.split(' ')) {
    const last = lines.at(-1);
    if (last !== undefined && displayWidth(last) + 1 + displayWidth(word) <= columns)
      lines[lines.length - 1] = `${last} ${word}`;
    else lines.push(word);
  }
  return lines;
}
