// Displays the progress of a running network, either as a continuously redrawn board on a terminal or as plain log
// lines if the output is not a terminal.
import { formatSeconds } from '../../checker/format.js';
import {
  type BoardCaptions,
  type DeliveryBoard,
  drawBoard,
  type Frame,
  type Line,
  type RumorRow,
  type ScreenSize,
  type Style,
  withoutControls,
} from './board.js';

/** Displays the progress of the demo. No method blocks. */
export interface Display {
  /** Displays one sentence that describes the current phase. */
  explain(sentence: string): void;
  /** Reports that a node has received a rumor for the first time. */
  onDelivery(node: number, row: RumorRow): void;
  /** Sets each node's side of the partition. Undefined means that the network is not partitioned. */
  setPartition(sides: readonly number[] | undefined): void;
  /** Displays example commands for the nodes until the display is closed. */
  showCommands(lines: readonly string[]): void;
  /** Restores the terminal. */
  close(): void;
}

/** A destination for frames, such as a terminal. */
interface Screen {
  size(): ScreenSize;
  show(frame: Frame): void;
  close(): void;
}

const FRAME_INTERVAL_MS = 100;

/** Returns a display that redraws the board ten times per second. */
export function liveDisplay(board: DeliveryBoard, clock: () => number, screen: Screen, title: string): Display {
  let captions: BoardCaptions = { title, explanation: '', sides: undefined, footer: [] };
  const change = (changed: Partial<BoardCaptions>): void => void (captions = { ...captions, ...changed });
  const show = (): void => screen.show(drawBoard(board, captions, clock(), screen.size()));
  const timer = setInterval(show, FRAME_INTERVAL_MS);
  return {
    explain: (explanation) => change({ explanation }),
    onDelivery: () => {}, // There is nothing to do here, because the next frame reads the new delivery from the board.
    setPartition: (sides) => change({ sides }),
    showCommands: (footer) => change({ footer }),
    close: () => {
      clearInterval(timer);
      show();
      screen.close();
    },
  };
}

/** Returns a display that writes timestamped lines of text, for pipes, files and CI logs. */
export function plainDisplay({ names }: DeliveryBoard, clock: () => number, out: (text: string) => void): Display {
  let sides: readonly number[] | undefined;
  const line = (text: string): void => out(`${formatSeconds(clock(), 2).padStart(8)}  ${text}\n`);
  return {
    explain: (sentence) => line(`-- ${sentence}`),
    onDelivery: (node, row) => {
      const name = row.label;
      if (row.reachedCount === 1) line(`${name} "${withoutControls(row.text)}"`);
      const side = sides && names.flatMap((_, other) => (sides?.[other] === sides?.[node] ? [other] : []));
      if (row.completedAt !== undefined)
        line(`${name} reached all ${names.length} nodes in ${formatSeconds(row.completedAt - row.firstSeenAt, 2)}`);
      else if (side?.every((each) => row.receivedAt[each] !== undefined) === true)
        line(`${name} reached ${row.reachedCount} of ${names.length} nodes (every node on its side of the partition)`);
    },
    setPartition: (changed) => void (sides = changed),
    showCommands: (lines) => out(`\n${lines.join('\n')}\n`),
    close: () => {},
  };
}

/** The subset of `tty.WriteStream` that this module uses. The dimensions are undefined if they are unknown. */
interface Terminal {
  readonly columns?: number;
  readonly rows?: number;
  /** Number of bytes that the terminal has not accepted yet. */
  readonly writableLength?: number;
  write(text: string): unknown;
}

/** Returns a screen that draws on a terminal. When the screen is closed, the last frame remains in the scrollback. */
export function terminalScreen(terminal: Terminal): Screen {
  let shown: Frame = [];
  let shownSize = '';
  // Some terminals report a size of 0 during startup.
  const size = (): ScreenSize => ({ columns: terminal.columns || 80, rows: terminal.rows || 24 });
  terminal.write(ENTER_ALTERNATE_SCREEN);
  return {
    size,
    show: (frame) => {
      if ((terminal.writableLength ?? 0) > 0) return; // Skip frames while the terminal is halted or slow.
      const { columns, rows } = size();
      // Resizing reflows the terminal's contents, so clear the screen and redraw everything.
      const clear = shownSize === `${columns}x${rows}` ? '' : '\u001b[2J';
      const output = clear + repaint(clear === '' ? shown : [], frame);
      shownSize = `${columns}x${rows}`;
      shown = frame;
      if (output !== '') terminal.write(output);
    },
    close: () => void terminal.write(`${LEAVE_ALTERNATE_SCREEN}${shown.map((line) => `${paint(line)}\n`).join('')}`),
  };
}

const ESCAPE = '\u001b[';

/** ANSI SGR parameters of each style. Only standard colors are used, so that the terminal's theme applies. */
const SGR: Readonly<Record<Style, string>> = {
  plain: '',
  dim: '2',
  bold: '1',
  title: '1;36',
  explain: '33',
  origin: '1;35',
  fresh: '1;92',
  success: '32',
  muted: '2',
  full: '32',
  partial: '33',
  cut: '1;31',
};

/** Switches to the alternate screen, hides the cursor and disables line wrapping. */
export const ENTER_ALTERNATE_SCREEN = `${ESCAPE}?1049h${ESCAPE}?25l${ESCAPE}?7l${ESCAPE}2J`;
export const LEAVE_ALTERNATE_SCREEN = `${ESCAPE}?7h${ESCAPE}?25h${ESCAPE}?1049l`;

/** Returns the terminal output that changes `before` into `after`. Only changed lines are redrawn, to avoid flicker. */
export function repaint(before: Frame, after: Frame): string {
  let output = '';
  for (let row = 0; row < Math.max(before.length, after.length); row++) {
    const [old, line] = [paint(before[row] ?? []), paint(after[row] ?? [])];
    if (old !== line) output += `${ESCAPE}${row + 1};1H${line}${ESCAPE}K`;
  }
  return output;
}

/** Renders a line with ANSI color codes. */
export function paint(line: Line): string {
  return line
    .map(({ text, style }) => (SGR[style] === '' ? text : `${ESCAPE}${SGR[style]}m${text}${ESCAPE}0m`))
    .join('');
}
