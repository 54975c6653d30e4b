// Shows a network as it runs: drawn again and again in a terminal, or as lines where the output is none.
import { formatSeconds } from '../../checker/format.js';
import {
  type Board,
  type BoardCaptions,
  drawBoard,
  type Frame,
  type Line,
  type RumorRow,
  type ScreenSize,
  type Style,
} from './board.js';

/** Shows the demo as it runs. Every call returns at once. */
export interface Display {
  /** Shows one sentence on what happens now. */
  explain(sentence: string): void;
  /** To be called when a node first holds a rumor. */
  held(node: number, row: RumorRow): void;
  /** The side of each node from now on; undefined: the network is whole. */
  cut(sides: readonly number[] | undefined): void;
  /** Shows commands for the nodes until the end. */
  commands(lines: readonly string[]): void;
  /** Restores the terminal. */
  close(): void;
}

/** Several displays as one. */
export function combineDisplays(first: Display, second: Display): Display {
  const each = [first, second];
  return {
    explain: (sentence) => each.forEach((display) => display.explain(sentence)),
    held: (node, row) => each.forEach((display) => display.held(node, row)),
    cut: (sides) => each.forEach((display) => display.cut(sides)),
    commands: (lines) => each.forEach((display) => display.commands(lines)),
    close: () => each.forEach((display) => display.close()),
  };
}

/** Shows frames. */
export interface Screen {
  size(): ScreenSize;
  /** `at`: ms since the beginning. */
  show(frame: Frame, at: number): void;
  close(): void;
}

/** ms between two frames. */
const FRAME_INTERVAL = 100;

/** Shows the demo as frames, ten a second. */
export function liveDisplay(board: Board, clock: () => number, screen: Screen, title: string): Display {
  let captions: BoardCaptions = { title, explanation: '', sides: undefined, footer: [] };
  const change = (changed: Partial<BoardCaptions>): void => void (captions = { ...captions, ...changed });
  const show = (): void => {
    const now = clock();
    screen.show(drawBoard(board, captions, now, screen.size()), now);
  };
  const timer = setInterval(show, FRAME_INTERVAL);
  return {
    explain: (explanation) => change({ explanation }),
    held: () => {}, // the board has it already
    cut: (sides) => change({ sides }),
    commands: (footer) => change({ footer }),
    close: () => {
      clearInterval(timer);
      show();
      screen.close();
    },
  };
}

/** Shows the demo as lines of text with their times: for pipes, files and CI. */
export function plainDisplay({ names }: Board, clock: () => number, out: (text: string) => void): Display {
  let sides: readonly number[] | undefined;
  const line = (text: string): void => out(`${formatSeconds(clock(), 2).padStart(8)}  ${text}\n`);
  return {
    explain: (sentence) => line(`-- ${sentence}`),
    held: (node, row) => {
      const name = `${row.origin}:${row.id}`;
      if (row.reach === 1) line(`${name} "${row.text}"`);
      const side = sides && names.flatMap((_, other) => (sides?.[other] === sides?.[node] ? [other] : []));
      if (row.fullAt !== undefined)
        line(`${name} reached all ${names.length} nodes in ${formatSeconds(row.fullAt - row.firstAt, 2)}`);
      else if (side?.every((each) => row.heldAt[each] !== undefined) === true)
        line(`${name} reached ${row.reach} of ${names.length} nodes (every node on its side of the partition)`);
    },
    cut: (changed) => void (sides = changed),
    commands: (lines) => out(`\n${lines.join('\n')}\n`),
    close: () => {},
  };
}

/** The part of a terminal's stream that is used here; sizes are undefined where they are not known. */
interface Terminal {
  readonly columns?: number;
  readonly rows?: number;
  write(text: string): unknown;
}

/** Shows frames on a terminal. At the end the last one stays in its scrollback. */
export function terminalScreen(terminal: Terminal): Screen {
  let shown: Frame = [];
  let shownSize = '';
  const size = (): ScreenSize => ({ columns: terminal.columns || 80, rows: terminal.rows || 24 }); // some terminals say 0 while they start
  terminal.write(ENTER);
  return {
    size,
    show: (frame) => {
      const { columns, rows } = size();
      // A change of size moves the terminal's content: draw everything again.
      const clear = shownSize === `${columns}x${rows}` ? '' : '\u001b[2J';
      const output = clear + repaint(clear === '' ? shown : [], frame);
      shownSize = `${columns}x${rows}`;
      shown = frame;
      if (output !== '') terminal.write(output);
    },
    close: () => void terminal.write(`${LEAVE}${shown.map((line) => `${paint(line)}\n`).join('')}`),
  };
}

const ESCAPE = '\u001b[';

/** SGR parameters: the terminal's own colors, so that its theme applies. */
const SGR: Readonly<Record<Style, string>> = {
  plain: '',
  dim: '2',
  bold: '1',
  title: '1;36',
  explain: '33',
  origin: '1;35',
  fresh: '1;92',
  held: '32',
  lack: '2',
  full: '32',
  partial: '33',
  cut: '1;31',
};

/** Switches to the alternate screen, without cursor and wrapping, and back. */
export const ENTER = `${ESCAPE}?1049h${ESCAPE}?25l${ESCAPE}?7l${ESCAPE}2J`;
export const LEAVE = `${ESCAPE}?7h${ESCAPE}?25h${ESCAPE}?1049l`;

/** The output that turns the frame `before` into `after`: only lines that differ, so that nothing flickers. */
export function repaint(before: Frame, after: Frame): string {
  let output = '';
  for (let row = 0; row < Math.max(before.length, after.length); row++) {
    const [old, line] = [paint(before[row] ?? []), paint(after[row] ?? [])];
    if (old !== line) output += `${ESCAPE}${row + 1};1H${line}${ESCAPE}K`;
  }
  return output;
}

/** One line with its colors. */
export function paint(line: Line): string {
  return line
    .map(({ text, style }) => (SGR[style] === '' ? text : `${ESCAPE}${SGR[style]}m${text}${ESCAPE}0m`))
    .join('');
}
