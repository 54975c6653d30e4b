// The live delivery board, a table that shows which nodes have received which rumors.
//
// `DeliveryBoard` stores the state, and `drawBoard` lays it out as a `Frame` of styled text. Frames contain no escape
// codes; display.ts renders them for a terminal.
import { OriginFormatter, originOf } from '../../../text/origin.js';
import { alignLeft, displayWidth, truncate } from '../../../text/width.js';
import { formatSeconds } from '../../checker/format.js';

interface BoardRumor {
  readonly origin: string;
  readonly epoch?: string | undefined;
  readonly id: number;
  readonly text: string;
}

/** The delivery state of one rumor. Times are in milliseconds since the board was started. */
export interface RumorRow {
  readonly origin: string;
  /** The message ID, for example `n1:3`. */
  readonly label: string;
  readonly text: string;
  readonly firstSeenAt: number;
  /** Time at which each node was first seen to have the rumor. Undefined for nodes that do not have it yet. */
  readonly receivedAt: (number | undefined)[];
  /** Number of nodes that have the rumor. */
  reachedCount: number;
  /** Time at which the last node received the rumor. Undefined until all nodes have it. */
  completedAt: number | undefined;
}

/** Tracks which rumors each node of a network is known to have. */
export class DeliveryBoard {
  private readonly byRumor = new Map<string, RumorRow>();
  private readonly origins = new OriginFormatter();
  private readonly rumorCounts: number[];

  constructor(readonly names: readonly string[]) {
    this.rumorCounts = names.map(() => 0);
  }

  /** One row per rumor, in the order in which the rumors were first seen. */
  get rows(): readonly RumorRow[] {
    return [...this.byRumor.values()];
  }

  /** Returns the number of rumors that a node has. */
  countOf(node: number): number {
    return this.rumorCounts[node] ?? 0;
  }

  /** Records that a node has a rumor. Returns the rumor's row, or undefined if the delivery was already recorded. */
  record(node: number, rumor: BoardRumor, at: number): RumorRow | undefined {
    const row = this.row(rumor, at);
    if (row.receivedAt[node] !== undefined) return undefined;
    row.receivedAt[node] = at;
    row.reachedCount++;
    if (row.reachedCount === this.names.length) row.completedAt = at;
    this.rumorCounts[node] = this.countOf(node) + 1;
    return row;
  }

  private row(rumor: BoardRumor, at: number): RumorRow {
    const origin = originOf(rumor);
    const key = `${rumor.id} ${origin}`;
    const known = this.byRumor.get(key);
    if (known !== undefined) return known;
    this.origins.add(origin);
    const row = {
      origin: rumor.origin,
      label: this.origins.label(origin, rumor.id),
      text: rumor.text,
      firstSeenAt: at,
      receivedAt: this.names.map(() => undefined),
      reachedCount: 0,
      completedAt: undefined,
    };
    this.byRumor.set(key, row);
    return row;
  }
}

/** The text that is displayed above and below the board. */
export interface BoardCaptions {
  readonly title: string;
  /** One sentence that describes the current phase. */
  readonly explanation: string;
  /**
   * For each node, a number that identifies which side of the partition it is on. Undefined if there is no partition.
   */
  readonly sides: readonly number[] | undefined;
  readonly footer: readonly string[];
}

export interface ScreenSize {
  readonly columns: number;
  readonly rows: number;
}

/**
 * Lays out the board with the newest rumor last. The oldest rumors are omitted if the screen is too small.
 *
 * @param now Time since the board was started, in milliseconds.
 */
export function drawBoard(board: DeliveryBoard, captions: BoardCaptions, now: number, size: ScreenSize): Frame {
  const columns = layOutColumns(board.names, size.columns);
  const above = [
    titleLine(captions.title, now, size.columns),
    ...explanationLines(captions.explanation, size.columns),
    [],
  ];
  const footer = captions.footer.map((text): Line => [span(text, 'plain')]);
  const below: Line[] = [countsLine(board, captions.sides, columns), ...(footer.length === 0 ? [] : [[], ...footer])];
  const available = Math.max(1, size.rows - above.length - 1 - below.length);
  const rumors = board.rows.slice(-available).map((row) => rumorLine(row, board, captions, now, columns));
  const lines = [...above, namesLine(board, captions.sides, columns), ...rumors, ...below];
  return lines.slice(0, size.rows).map((line) => clip(line, size.columns));
}

function titleLine(title: string, now: number, columns: number): Line {
  const clock = `${Math.floor(now / 1_000)} s`;
  return [span(` ${fitToWidth(title, columns - clock.length - 3)} `, 'title'), span(clock, 'dim')];
}

/** Wraps the explanation to exactly two lines, so that the table below it does not move. */
function explanationLines(text: string, columns: number): Line[] {
  const lines = wrapToWidth(text, columns - 2);
  return [0, 1].map((i): Line => [span(` ${lines[i] ?? ''}`, 'explain')]);
}

function rumorLine(row: RumorRow, board: DeliveryBoard, captions: BoardCaptions, now: number, columns: Columns): Line {
  const total = board.names.length;
  const label = span(
    ` ${fitToWidth(`${row.label} ${row.text}`, columns.label)} `,
    row.completedAt === undefined ? 'plain' : 'dim',
  );
  const reach = span(
    ` ${`${row.reachedCount}/${total}`.padStart(7)}`,
    row.completedAt === undefined ? 'partial' : 'full',
  );
  const full = span(
    row.completedAt === undefined ? '' : formatSeconds(row.completedAt - row.firstSeenAt, 2).padStart(9),
    'full',
  );
  return [label, ...cells(row, board, captions.sides, now, columns), reach, full];
}

/** Widths of the parts of a row, in terminal columns. */
interface Columns {
  /** Width of the rumor's ID and text. */
  readonly label: number;
  /** Width of each node's cell. If 0, there are too many nodes for cells, and a progress bar is drawn instead. */
  readonly perNode: number;
  /** Total width of all node cells, or of the progress bar. */
  readonly nodes: number;
}

/** Combined width of the margins and the `reached` and `latency` columns. */
const FIXED_COLUMNS = 20;
const MIN_LABEL_COLUMNS = 16;
/** Maximum width of a rumor's label. The limit keeps the delivery marks close to the rumor's text on a wide screen. */
const MAX_LABEL_COLUMNS = 48;
/** Duration for which a new delivery is highlighted. */
const HIGHLIGHT_MS = 700;

/** Chooses the widest node cells that still leave room for the label. */
function layOutColumns(names: readonly string[], width: number): Columns {
  const widest = Math.max(...names.map((name) => displayWidth(withoutControls(name))));
  const available = Math.max(1, width - FIXED_COLUMNS - MIN_LABEL_COLUMNS);
  const perNode = [Math.max(3, widest), 1].find((each) => each * names.length <= available) ?? 0;
  const nodes = perNode === 0 ? available : perNode * names.length;
  return { perNode, nodes, label: Math.min(MAX_LABEL_COLUMNS, Math.max(0, width - FIXED_COLUMNS - nodes)) };
}

function namesLine(board: DeliveryBoard, sides: readonly number[] | undefined, columns: Columns): Line {
  const label = span(` ${fitToWidth('rumor', columns.label)} `, 'dim');
  const rest = span(`${'reached'.padStart(8)}${'latency'.padStart(9)}`, 'dim');
  if (columns.perNode <= 1) return [label, span(fitToWidth(`${board.names.length} nodes`, columns.nodes), 'dim'), rest];
  // If names fill their cells and run together, alternate the styles to keep them distinguishable.
  const touch = board.names.filter((name) => displayWidth(withoutControls(name)) >= columns.perNode).length > 1;
  const names = board.names.flatMap((name, node) =>
    cell(name, touch && node % 2 === 1 ? 'dim' : 'bold', node, sides, columns),
  );
  return [label, ...names, rest];
}

function cells(
  row: RumorRow,
  board: DeliveryBoard,
  sides: readonly number[] | undefined,
  now: number,
  columns: Columns,
): Span[] {
  if (columns.perNode === 0) return bar(row, columns);
  return row.receivedAt.flatMap((at, node) => {
    if (at === undefined) return cell('·', 'muted', node, sides, columns);
    if (board.names[node] === row.origin) return cell('◆', 'origin', node, sides, columns);
    return cell('●', now - at < HIGHLIGHT_MS ? 'fresh' : 'success', node, sides, columns);
  });
}

/** Returns the line that shows how many rumors each node has. */
function countsLine(board: DeliveryBoard, sides: readonly number[] | undefined, columns: Columns): Line {
  const label = span(` ${fitToWidth('rumors per node', columns.label)} `, 'dim');
  const counts = board.names.map((_, node) => board.countOf(node));
  if (columns.perNode > 1)
    return [label, ...counts.flatMap((count, node) => cell(String(count), 'bold', node, sides, columns))];
  return [label, span(`${Math.min(...counts)} to ${Math.max(...counts)} rumors`, 'bold')];
}

/**
 * Returns the table cell for one node. The cell contains the delivery mark, followed by a divider if the next node is
 * on the other side of a partition and there is room.
 */
function cell(
  mark: string,
  style: Span['style'],
  node: number,
  sides: readonly number[] | undefined,
  columns: Columns,
): Span[] {
  const gap = columns.perNode - displayWidth(withoutControls(mark));
  if (gap <= 0) return [span(fitToWidth(mark, columns.perNode), style)];
  const next = sides?.[node + 1];
  const isCut = next !== undefined && sides?.[node] !== next;
  return [span(fitToWidth(mark, columns.perNode - 1), style), span(isCut ? '┃' : ' ', 'cut')];
}

function bar(row: RumorRow, columns: Columns): Span[] {
  const filled = Math.floor((row.reachedCount / row.receivedAt.length) * columns.nodes);
  return [span('█'.repeat(filled), 'success'), span('·'.repeat(columns.nodes - filled), 'muted')];
}

/** The semantic style of a text span. Each renderer maps styles to its own colors. */
export type Style =
  | 'plain'
  | 'dim'
  | 'bold'
  | 'title'
  | 'explain'
  | 'origin'
  | 'fresh'
  | 'success'
  | 'muted'
  | 'full'
  | 'partial'
  | 'cut';

interface Span {
  readonly text: string;
  readonly style: Style;
}

export type Line = readonly Span[];

/** Lines of styled text, already clipped to the size of the screen. */
export type Frame = readonly Line[];

export function span(text: string, style: Style = 'plain'): Span {
  return { text, style };
}

/** Returns the text of a line without its styles. */
export function plainText(line: Line): string {
  return line.map(({ text }) => text).join('');
}

/** Truncates a line to `columns` terminal columns. */
function clip(line: Line, columns: number): Line {
  const clipped: Span[] = [];
  let available = columns;
  for (const { text, style } of line) {
    if (available <= 0) break;
    clipped.push({ text: truncate(text, available), style });
    available -= displayWidth(text);
  }
  return clipped;
}

/** Characters that move the cursor or are invisible, except the zero-width joiner, which emoji sequences need. */
const CONTROL_CHARACTERS = /(?!\u200d)[\p{C}\p{Zl}\p{Zp}]/gu;

export function withoutControls(text: string): string {
  return text.replace(CONTROL_CHARACTERS, '·');
}

/** Pads or truncates the text to exactly `columns` terminal columns. Truncated text ends with an ellipsis. */
export function fitToWidth(text: string, columns: number): string {
  if (columns <= 0) return '';
  const safe = withoutControls(text);
  return alignLeft(truncate(safe, columns) === safe ? safe : `${truncate(safe, columns - 1)}…`, columns);
}

/** Wraps text at spaces into lines of at most `columns` terminal columns. Longer words are not split. */
export function wrapToWidth(text: string, columns: number): string[] {
  const lines: string[] = [];
  for (const word of text.split(' ')) {
    const last = lines.at(-1);
    if (last !== undefined && displayWidth(last) + 1 + displayWidth(word) <= columns)
      lines[lines.length - 1] = `${last} ${word}`;
    else lines.push(word);
  }
  return lines;
}
