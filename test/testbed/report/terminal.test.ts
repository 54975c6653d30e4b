// Tests the live terminal display, its delivery board and its SVG recording.

import * as fc from 'fast-check';
import stringWidth from 'string-width';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { framesToSvg, framesToTimedSpans, TerminalRecording } from '../../../scripts/media/terminal-recording.js';
import {
  type BoardCaptions,
  DeliveryBoard,
  drawBoard,
  type Frame,
  fitToWidth,
  type Line,
  plainText,
  type RumorRow,
  type Style,
  span,
  wrapToWidth,
} from '../../../src/testbed/report/terminal/board.js';
import {
  ENTER_ALTERNATE_SCREEN,
  LEAVE_ALTERNATE_SCREEN,
  liveDisplay,
  plainDisplay,
  repaint,
  terminalScreen,
} from '../../../src/testbed/report/terminal/display.js';

const styles: Style[] = ['plain', 'dim', 'success', 'cut'];
const spans = fc.record({ text: fc.constantFrom('a', 'bc', '●', ' ', '  d', 'e '), style: fc.constantFrom(...styles) });
const frames = fc.array(fc.array(fc.array(spans, { maxLength: 6 }), { maxLength: 5 }), { minLength: 1, maxLength: 8 });
const plain = (text: string): Line => [span(text)];

/** A minimal terminal emulator that supports only the escape sequences that the display writes. */
class Emulator {
  private rows: string[] = [];
  private row = 0;

  write(text: string): void {
    const visible = text.replaceAll('\u001b', '¤');
    for (const [, move, erase, style, rest] of visible.matchAll(/¤\[(\d+);1H|¤\[(K|2J)|¤\[([\d;?]*[mhl])|([^¤]+)/g)) {
      if (move !== undefined) this.rows[(this.row = Number(move) - 1)] = '';
      else if (erase === '2J') this.rows = [];
      else if (style === undefined && rest !== undefined) this.rows[this.row] += rest;
    }
  }

  get shown(): string[] {
    return Array.from(this.rows, (row) => (row ?? '').trimEnd());
  }
}

const trimmed = (frame: Frame) => frame.map((line) => plainText(line).trimEnd());
const withoutEmptyEnd = (lines: readonly string[]) => lines.slice(0, lines.findLastIndex((line) => line !== '') + 1);

describe('terminal output', () => {
  test('the plain display prints a message with control characters on one line', () => {
    const board = new DeliveryBoard(['a', 'b']);
    const out = vi.fn<(text: string) => void>();
    const row = board.record(0, { origin: 'a', id: 1, text: 'one\ntwo\u001b[2J' }, 0) as RumorRow;
    plainDisplay(board, () => 0, out).onDelivery(0, row);
    expect(out.mock.calls).toEqual([['  0.00 s  a:1 "one·two·[2J"\n']]);
  });

  test('incremental repainting produces the same screen as a full redraw', async () => {
    await fc.assert(
      fc.property(frames, (sequence) => {
        const terminal = new Emulator();
        let before: Frame = [];
        for (const frame of sequence) {
          terminal.write(repaint(before, frame));
          before = frame;
          expect(withoutEmptyEnd(terminal.shown)).toEqual(withoutEmptyEnd(trimmed(frame)));
        }
      }),
    );
  });

  test('repaint writes nothing for unchanged lines', () => {
    expect(repaint([plain('a'), plain('b')], [plain('a'), plain('b')])).toBe('');
    expect(repaint([plain('a'), plain('b')], [plain('a'), plain('c')])).toBe('\u001b[2;1Hc\u001b[K');
  });

  test('terminalScreen enters the alternate screen, and prints the last frame after leaving it', () => {
    const written: string[] = [];
    const screen = terminalScreen({ columns: 80, rows: 24, write: (text) => written.push(text) });
    screen.show([plain('first')]);
    screen.show([plain('last')]);
    screen.close();
    expect(written[0]).toBe(ENTER_ALTERNATE_SCREEN);
    expect(written.at(-1)).toBe(`${LEAVE_ALTERNATE_SCREEN}last\n`);
  });

  test('terminalScreen redraws everything after the terminal is resized', () => {
    const written: string[] = [];
    const terminal = { columns: 80, rows: 24, write: (text: string) => written.push(text) };
    const screen = terminalScreen(terminal);
    screen.show([plain('same')]);
    terminal.columns = 100;
    screen.show([plain('same')]);
    expect(written.at(-1)).toBe('\u001b[2J\u001b[1;1Hsame\u001b[K');
  });
});

test('the live display draws ten frames per second and closes the screen when it is closed', () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const painted: string[] = [];
  const screen = { size: () => SIZE, show: () => void painted.push('frame'), close: () => void painted.push('closed') };
  const display = liveDisplay(new DeliveryBoard(names(2)), () => 0, screen, 'a test');
  vi.advanceTimersByTime(200);
  display.close();
  vi.advanceTimersByTime(1_000);
  expect(painted).toEqual(['frame', 'frame', 'frame', 'closed']);
});

describe('SVG recording', () => {
  test('TerminalRecording reconstructs every frame from terminal output that is split at any position', async () => {
    await fc.assert(
      fc.property(frames, fc.nat(), (sequence, split) => {
        const recording = new TerminalRecording();
        for (const [at, frame] of sequence.entries()) {
          const output = repaint(sequence[at - 1] ?? [], frame);
          const position = split % (output.length + 1);
          recording.write(output.slice(0, position), at);
          recording.write(output.slice(position), at);
          expect(recording.text.trimEnd()).toBe(frame.map(plainText).join('\n').trimEnd());
        }
      }),
    );
  });

  test('framesToTimedSpans returns text spans from which every terminal frame can be reconstructed', async () => {
    await fc.assert(
      fc.property(frames, (sequence) => {
        const found = framesToTimedSpans(
          sequence.map((frame, at) => ({ at, frame })),
          sequence.length,
        );
        for (const [at, frame] of sequence.entries()) {
          const rows = frame.map((line) => Array.from(plainText(line), () => ' '));
          for (const piece of found.filter(({ from, until }) => from <= at && at < until)) {
            Array.from(piece.text).forEach(
              (character, index) => ((rows[piece.row] as string[])[piece.column + index] = character),
            );
          }
          expect(rows.map((row) => row.join('').trimEnd())).toEqual(trimmed(frame));
        }
      }),
    );
  });

  test('framesToTimedSpans returns a text span only once if it stays the same across frames', () => {
    const sequence = Array.from({ length: 50 }, (_, at) => ({ at, frame: [plain('stays')] }));
    expect(framesToTimedSpans(sequence, 60)).toEqual([
      { row: 0, column: 0, text: 'stays', style: 'plain', from: 0, until: 60 },
    ]);
  });

  test('framesToSvg escapes text and shows the last frame if animation is disabled', () => {
    const recording = new TerminalRecording();
    recording.write(repaint([], [[span('<first> & "quoted"', 'cut')]]), 0);
    recording.write(repaint([], [plain('last')]), 1_000);
    const svg = framesToSvg(recording.frames, { columns: 80, rows: 24 }, 'a <film>');
    expect(svg).toMatch(/^<svg xmlns=.* aria-label="a &lt;film&gt;">/);
    expect(svg).toContain(
      'class="k0 h"><text x="14.0" y="28" textLength="151.2" class="s1-31">&lt;first&gt; &amp; &quot;quoted&quot;</text>',
    );
    expect(svg).toContain('class="k1"><text');
    expect(svg).toContain('@keyframes k1{0%{opacity:0}16.667%{opacity:1}}');
  });
});

const SIZE = { columns: 80, rows: 24 };
const SCENE: BoardCaptions = {
  title: 'Peerster: a test',
  explanation: 'Something happens.',
  sides: undefined,
  footer: [],
};
const names = (count: number) => Array.from({ length: count }, (_, node) => `n${node + 1}`);
const rumor = (origin: string, id: number, text = 'hello') => ({ origin, id, text });
const lines = (frame: Frame) => frame.map((line) => plainText(line).trimEnd());
const styleAt = (frame: Frame, row: number, mark: string) =>
  frame[row]?.find(({ text }) => text.startsWith(mark))?.style;

describe('DeliveryBoard', () => {
  test('DeliveryBoard adds a row for a rumor whose ID the node used before a restart', () => {
    const board = new DeliveryBoard(names(2));
    for (const digit of 'ab') board.record(0, { ...rumor('n1', 1), epoch: digit.repeat(16) }, 1);
    expect(board.rows.map(({ label }) => label)).toEqual(['n1:1', 'n1@bbbbbb:1']);
  });

  test('DeliveryBoard ignores a duplicate delivery of a rumor to the same node', () => {
    const board = new DeliveryBoard(names(2));
    board.record(0, rumor('n1', 1), 1);
    expect(board.record(0, rumor('n1', 1), 2)).toBeUndefined();
    expect([board.countOf(0), board.countOf(1), board.rows[0]?.receivedAt[0]]).toEqual([1, 0, 1]);
  });
});

describe('drawBoard', () => {
  test("drawBoard shows each rumor's recipients, delivery count and latency", () => {
    const board = new DeliveryBoard(names(4));
    for (const [node, at] of [
      [1, 0],
      [0, 120],
      [2, 130],
      [3, 1_240],
    ] as const)
      board.record(node, rumor('n2', 1, 'a'), at);
    for (const [node, at] of [
      [3, 2_000],
      [0, 2_100],
    ] as const)
      board.record(node, rumor('n4', 1, 'b'), at);
    expect(lines(drawBoard(board, SCENE, 3_400, { columns: 50, rows: 9 }))).toEqual([
      ' Peerster: a test                             3 s',
      ' Something happens.',
      '',
      '',
      ' rumor              n1 n2 n3 n4  reached  latency',
      ' n2:1 a             ●  ◆  ●  ●       4/4   1.24 s',
      ' n4:1 b             ●  ·  ·  ◆       2/4',
      ' rumors per node    2  1  1  2',
    ]);
  });

  test('drawBoard draws a divider between partitioned nodes in every row', () => {
    const board = new DeliveryBoard(names(4));
    board.record(0, rumor('n1', 1), 0);
    const frame = lines(drawBoard(board, { ...SCENE, sides: [0, 0, 1, 1] }, 10, SIZE));
    expect(frame[4]).toContain('n1 n2┃n3 n4');
    expect(frame[5]).toContain('◆  · ┃·  ·');
    expect(frame[6]).toContain('1  0 ┃0  0');
  });

  test('drawBoard keeps the delivery marks close to the rumor labels on a wide screen', () => {
    const columnOf = (columns: number) =>
      (lines(drawBoard(new DeliveryBoard(names(4)), SCENE, 0, { columns, rows: 24 }))[4] ?? '').indexOf('n1');
    expect(columnOf(120)).toBeGreaterThan(columnOf(60));
    expect(columnOf(200)).toBe(columnOf(120));
  });

  test('drawBoard alternates the text style of adjacent node names if there is no room for a space between them', () => {
    const line = drawBoard(new DeliveryBoard(names(12)), SCENE, 0, SIZE)[4] ?? [];
    const styleOf = (name: string) => line.find(({ text }) => text === name)?.style;
    expect(plainText(line)).toContain('n10n11n12');
    expect([styleOf('n10'), styleOf('n11'), styleOf('n12')]).toEqual(['dim', 'bold', 'dim']);
    const apart = drawBoard(new DeliveryBoard(names(10)), SCENE, 0, SIZE)[4] ?? [];
    expect(apart.find(({ text }) => text === 'n10')?.style).toBe('bold');
  });

  test('drawBoard highlights a new delivery only briefly', () => {
    const board = new DeliveryBoard(names(2));
    board.record(0, rumor('n1', 1), 0);
    board.record(1, rumor('n1', 1), 1_000);
    expect(styleAt(drawBoard(board, SCENE, 1_100, SIZE), 5, '●')).toBe('fresh');
    expect(styleAt(drawBoard(board, SCENE, 5_000, SIZE), 5, '●')).toBe('success');
  });

  test('drawBoard shows the newest rumors if there are more rumors than rows', () => {
    const board = new DeliveryBoard(names(3));
    for (let id = 1; id <= 40; id++) board.record(0, rumor('n1', id), id);
    const frame = lines(drawBoard(board, { ...SCENE, footer: ['the end'] }, 50, { columns: 80, rows: 12 }));
    expect(frame.filter((line) => line.includes('n1:')).map((line) => line.slice(1, 6))).toEqual([
      'n1:37',
      'n1:38',
      'n1:39',
      'n1:40',
    ]);
    expect(frame).toHaveLength(12);
    expect(frame.at(-1)).toBe('the end');
  });

  test.each([2, 10, 13, 60, 300])('drawBoard fits a board with %i nodes on screens of any size', (nodes) => {
    const board = new DeliveryBoard(names(nodes));
    for (let node = 0; node < nodes; node += 2) board.record(node, rumor('n1', 1, 'x'.repeat(500)), node);
    for (const [columns, rows] of [
      [80, 24],
      [40, 10],
      [200, 60],
      [20, 5],
      [1, 1],
    ] as const) {
      const frame = drawBoard(board, { ...SCENE, explanation: 'word '.repeat(100), footer: ['y'.repeat(300)] }, 1e6, {
        columns,
        rows,
      });
      expect(frame.length).toBeLessThanOrEqual(rows);
      expect(Math.max(...frame.map((line) => Array.from(plainText(line)).length))).toBeLessThanOrEqual(columns);
    }
  });

  test('drawBoard draws one progress bar per rumor if there are too many nodes to give each its own column', () => {
    const board = new DeliveryBoard(names(100));
    for (let node = 0; node < 50; node++) board.record(node, rumor('n1', 1), 0);
    const frame = lines(drawBoard(board, SCENE, 10, SIZE));
    expect(frame[5]).toMatch(/█{22}·{22}\s+50\/100$/);
    expect(frame[6]).toContain('0 to 1 rumors');
  });

  test('drawBoard replaces control characters in node names and message text', () => {
    const board = new DeliveryBoard(names(2));
    board.record(0, rumor('n\u001b[2J', 1, 'a\nb\tc\u0007d\u202e\u200be漢\u0301😀'), 0);
    const row = lines(drawBoard(board, SCENE, 10, SIZE))[5] ?? '';
    expect(row).toContain('n·[2J:1 a·b·c·d··e漢\u0301😀');
  });

  test('drawBoard aligns the delivery marks under node names that contain CJK characters or emoji', () => {
    const board = new DeliveryBoard(['東京', '😀', 'bob']);
    board.record(0, rumor('東京', 1, '你好，世界'), 0);
    const [header = '', row = ''] = lines(drawBoard(board, SCENE, 10, SIZE)).slice(4);
    const columnOf = (line: string, text: string): number => stringWidth(line.slice(0, line.indexOf(text)));
    expect(row).toContain('東京:1 你好，世界');
    expect(columnOf(row, '◆')).toBe(columnOf(header, '東京'));
    expect(columnOf(row, '·')).toBe(columnOf(header, '😀'));
    expect(columnOf(row, '1/3') + '1/3'.length).toBe(columnOf(header, 'reached') + 'reached'.length);
  });

  test('drawBoard keeps lines with wide characters within the screen', () => {
    const board = new DeliveryBoard(['東京', '大阪']);
    board.record(0, rumor('東京', 1, '😀'.repeat(50)), 0);
    const captions = { ...SCENE, title: '網'.repeat(50), footer: ['語'.repeat(50)] };
    for (const columns of [7, 40, 41])
      for (const line of lines(drawBoard(board, captions, 10, { columns, rows: 24 })))
        expect(stringWidth(line)).toBeLessThanOrEqual(columns);
  });
});

describe('fitToWidth and wrapToWidth', () => {
  test('fitToWidth pads short text and truncates long text with an ellipsis', () => {
    expect([fitToWidth('abc', 5), fitToWidth('abcdef', 5), fitToWidth('abc', 3), fitToWidth('abc', 0)]).toEqual([
      'abc  ',
      'abcd…',
      'abc',
      '',
    ]);
  });

  test('fitToWidth and wrapToWidth count CJK characters and emoji as two columns and never split them', () => {
    expect([
      fitToWidth('東京', 5),
      fitToWidth('東京都', 5),
      fitToWidth('東京都', 4),
      fitToWidth('👩‍🔬👩‍🔬👩‍🔬', 5),
      fitToWidth('e\u0301', 2),
    ]).toEqual(['東京 ', '東京…', '東… ', '👩‍🔬👩‍🔬…', 'e\u0301 ']);
    expect(wrapToWidth('東京 大阪 京都', 9)).toEqual(['東京 大阪', '京都']);
  });

  test('wrapToWidth breaks lines between words', () => {
    expect(wrapToWidth('one two three four', 9)).toEqual(['one two', 'three', 'four']);
  });
});
