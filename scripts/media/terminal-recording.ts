// Records the terminal output of the live board and converts it to an animated SVG image.

import type { ScreenSize } from '../../src/testbed/report/terminal/board.js';
import { escapeMarkup } from '../../src/text/escape.js';
import { displayWidth } from '../../src/text/width.js';

/** A piece of text and its ANSI SGR parameters, for example `1;36`. Plain text has no parameters. */
interface Span {
  readonly text: string;
  readonly style: string;
}

/** The rows of a screen. */
type Frame = readonly (readonly Span[])[];

/** A frame and the time at which it was displayed, in milliseconds since the recording started. */
interface TimedFrame {
  readonly at: number;
  readonly frame: Frame;
}

const ESCAPE = '\u001b\\[';
/** The board redraws a row by moving to its first column, writing the text and erasing the rest of the row. */
const REDRAWN_ROW = new RegExp(`${ESCAPE}(\\d+);1H(.*?)${ESCAPE}K`, 'g');
const SGR_SEQUENCE = new RegExp(`${ESCAPE}([\\d;]+)m`);

/** Reconstructs frames from the output of `terminalScreen`. Other escape sequences are ignored. */
export class TerminalRecording {
  readonly frames: TimedFrame[] = [];
  private readonly rows: (readonly Span[])[] = [];
  /** Output after the last complete row. */
  private pending = '';

  /** The text that is currently on the screen. */
  get text(): string {
    return this.rows.map((row) => row.map(({ text }) => text).join('')).join('\n');
  }

  /** Adds the frame that results from `output`, which may end in the middle of a row. `at` is in milliseconds. */
  write(output: string, at: number): void {
    this.pending += output;
    let end = 0;
    for (const { 0: whole, 1: row, 2: line = '', index } of this.pending.matchAll(REDRAWN_ROW)) {
      while (this.rows.length < Number(row)) this.rows.push([]);
      this.rows[Number(row) - 1] = parseLine(line);
      end = index + whole.length;
    }
    this.pending = this.pending.slice(end);
    this.frames.push({ at, frame: [...this.rows] });
  }
}

function parseLine(line: string): Span[] {
  // After the split, SGR parameters alternate with the texts that they apply to. The parameter 0 resets the style.
  const parts = ['0', ...line.split(SGR_SEQUENCE)];
  const spans: Span[] = [];
  for (let at = 0; at < parts.length; at += 2) {
    const [style = '', text = ''] = parts.slice(at, at + 2);
    spans.push({ text, style: style === '0' ? '' : style });
  }
  return spans;
}

/** A text span that is visible at a fixed position between the times `from` and `until`, in milliseconds. */
interface TimedText {
  readonly row: number;
  readonly column: number;
  readonly text: string;
  readonly style: string;
  readonly from: number;
  readonly until: number;
}

/**
 * Converts frames to text spans with visibility intervals. A span that persists across frames is returned only once.
 */
export function framesToTimedSpans(frames: readonly TimedFrame[], end: number): TimedText[] {
  const open = new Map<string, TimedText>();
  const closed: TimedText[] = [];
  for (const { at, frame } of frames) {
    const present = new Map(
      placedTexts(frame).map((run) => [`${run.row} ${run.column} ${run.style} ${run.text}`, run]),
    );
    for (const [key, piece] of open) {
      if (present.has(key)) continue;
      open.delete(key);
      if (at > piece.from) closed.push({ ...piece, until: at });
    }
    for (const [key, run] of present) if (!open.has(key)) open.set(key, { ...run, from: at, until: end });
  }
  return [...closed, ...open.values()];
}

type PlacedText = Omit<TimedText, 'from' | 'until'>;

/** Returns the non-blank spans of a frame with their row and column. */
function placedTexts(frame: Frame): PlacedText[] {
  const found: PlacedText[] = [];
  for (const [row, line] of frame.entries()) {
    let column = 0;
    for (const { text, style } of line) {
      const visible = text.trim();
      if (visible !== '')
        found.push({ row, column: column + displayWidth(text.slice(0, text.indexOf(visible))), text: visible, style });
      column += displayWidth(text);
    }
  }
  return found;
}

/** Width of a terminal column. Each text element sets `textLength`, so that characters align in any font. */
const COLUMN_WIDTH_PX = 8.4;
const ROW_HEIGHT_PX = 18;
const FONT_SIZE_PX = 14;
const MARGIN_PX = 14;
/** Frame times are rounded down to a multiple of this interval, so that many changes share one CSS animation. */
const TIME_RESOLUTION_MS = 200;
/** Duration for which the last frame is shown before the animation restarts. */
const FINAL_FRAME_MS = 5_000;
/** Duration for which the last frame is shown when the image loads, because the first frame is an empty board. */
const PREVIEW_MS = 2_000;

/** The image has an opaque background, so that it is readable on both light and dark pages. */
const BACKGROUND_COLOR = '#161b22';
/** CSS declarations by SGR parameters. */
const STYLE_RULES = new Map([
  ['', 'fill:#d1d7e0'],
  ['1', 'fill:#f0f3f6;font-weight:bold'],
  ['2', 'fill:#848d97'],
  ['32', 'fill:#3fb950'],
  ['33', 'fill:#f0b72f'],
  ['1;31', 'fill:#ff6a69;font-weight:bold'],
  ['1;35', 'fill:#cb9eff;font-weight:bold'],
  ['1;36', 'fill:#71b7ff;font-weight:bold'],
  ['1;92', 'fill:#9bff9b;font-weight:bold'],
]);

function classOf(style: string): string {
  if (!STYLE_RULES.has(style)) throw new Error(`no color for the SGR parameters "${style}"; add one to STYLE_RULES`);
  return `s${style.replace(';', '-')}`;
}

/**
 * Renders frames as a looping SVG animation in real time. The animation opens on the last frame, so that a preview
 * shows the result. Readers who prefer reduced motion see only the last frame.
 */
export function framesToSvg(frames: readonly TimedFrame[], size: ScreenSize, description: string): string {
  const quantized = frames.map(({ at, frame }) => ({
    at: Math.floor(at / TIME_RESOLUTION_MS) * TIME_RESOLUTION_MS,
    frame,
  }));
  const end = (quantized.at(-1)?.at ?? 0) + FINAL_FRAME_MS;
  const groups = groupByInterval(framesToTimedSpans(quantized, end)).map((members, index) =>
    textGroup(members, end, index),
  );
  const [width, height] = [size.columns * COLUMN_WIDTH_PX + 2 * MARGIN_PX, size.rows * ROW_HEIGHT_PX + 2 * MARGIN_PX];
  return `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${width} ${height}" width="${width}" height="${height}" role="img" aria-label="${escapeMarkup(description)}">
<style>${styles(end)}${groups.map(({ style }) => style).join('')}</style>
<rect width="100%" height="100%" rx="8" fill="${BACKGROUND_COLOR}"/>
${groups.map(({ markup }) => markup).join('\n')}
</svg>
`;
}

/** Spans that appear and disappear at the same times. */
type TextGroup = [TimedText, ...TimedText[]];

function groupByInterval(all: readonly TimedText[]): TextGroup[] {
  const groups = new Map<string, TextGroup>();
  for (const piece of all) {
    const key = `${piece.from} ${piece.until}`;
    const group = groups.get(key);
    if (group === undefined) groups.set(key, [piece]);
    else group.push(piece);
  }
  return [...groups.values()];
}

function styles(end: number): string {
  const looks = [...STYLE_RULES].map(([style, look]) => `.${classOf(style)}{${look}}`);
  return `text{font:${FONT_SIZE_PX}px ui-monospace,SFMono-Regular,Menlo,Consolas,"DejaVu Sans Mono",monospace;white-space:pre}
${looks.join('')}.h{opacity:0}g{animation:${end}ms step-end -${end - PREVIEW_MS}ms infinite}
@media (prefers-reduced-motion:reduce){g{animation:none!important}}
`;
}

/** Returns the markup and CSS animation for a group of spans. */
function textGroup(members: TextGroup, end: number, index: number): { style: string; markup: string } {
  const { from, until } = members[0];
  const texts = members.map(textElement).join('');
  if (from === 0 && until === end) return { style: '', markup: texts };
  const percent = (at: number) => `${((at / end) * 100).toFixed(3)}%`;
  const before = from === 0 ? '' : '0%{opacity:0}';
  const after = until === end ? '' : `${percent(until)}{opacity:0}`;
  const style = `@keyframes k${index}{${before}${percent(from)}{opacity:1}${after}}.k${index}{animation-name:k${index}}\n`;
  return { style, markup: `<g class="k${index}${until === end ? '' : ' h'}">${texts}</g>` };
}

function textElement({ row, column, text, style }: TimedText): string {
  const length = displayWidth(text) * COLUMN_WIDTH_PX;
  const [x, y] = [MARGIN_PX + column * COLUMN_WIDTH_PX, MARGIN_PX + row * ROW_HEIGHT_PX + FONT_SIZE_PX];
  return `<text x="${x.toFixed(1)}" y="${y}" textLength="${length.toFixed(1)}" class="${classOf(style)}">${escapeMarkup(text)}</text>`;
}
