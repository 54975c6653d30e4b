import { escapeMarkup } from '../format.js';
import type { Frame, ScreenSize, Style } from './board.js';
import type { Screen } from './display.js';
import { displayWidth } from './width.js';

/** A frame and when it was shown, ms since the beginning. */
export interface TimedFrame {
  readonly at: number;
  readonly frame: Frame;
}

/** A screen that adds its frames to these. */
export function recordingScreen(size: ScreenSize, frames: TimedFrame[]): Screen {
  return { size: () => size, show: (frame, at) => void frames.push({ at, frame }), close: () => {} };
}

/** A run of text that stays where it is from `from` to `until` (ms). */
interface TimedText {
  readonly row: number;
  readonly column: number;
  readonly text: string;
  readonly style: Style;
  readonly from: number;
  readonly until: number;
}

/** Splits frames into texts that come and go: a text that does not change is there once. */
export function timedTexts(frames: readonly TimedFrame[], end: number): TimedText[] {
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

/** The visible spans of a frame, with their places. */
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

/** Pixels. Each text has its length as an attribute, so that characters fit their columns in any font. */
const COLUMN = 8.4;
const ROW = 18;
const FONT = 14;
const MARGIN = 14;
/** ms. Frames start on this raster, so that many changes share an animation; the last frame stays for a while. */
const RASTER = 200;
const LINGER = 5_000;

/** A background of its own, for light and dark pages. */
const GROUND = '#161b22';
const STYLE_RULES: Readonly<Record<Style, string>> = {
  plain: 'fill:#d1d7e0',
  dim: 'fill:#848d97',
  bold: 'fill:#f0f3f6;font-weight:bold',
  title: 'fill:#71b7ff;font-weight:bold',
  explain: 'fill:#f0b72f',
  origin: 'fill:#cb9eff;font-weight:bold',
  fresh: 'fill:#9bff9b;font-weight:bold',
  held: 'fill:#3fb950',
  lack: 'fill:#4d5561',
  full: 'fill:#3fb950',
  partial: 'fill:#f0b72f',
  cut: 'fill:#ff6a69;font-weight:bold',
};

/** An animated SVG that repeats the frames at their own pace. For readers who prefer reduced motion it shows the last frame. */
export function framesToSvg(frames: readonly TimedFrame[], size: ScreenSize, description: string): string {
  const raster = frames.map(({ at, frame }) => ({ at: Math.floor(at / RASTER) * RASTER, frame }));
  const end = (raster.at(-1)?.at ?? 0) + LINGER;
  const groups = byTime(timedTexts(raster, end)).map((members, index) => textGroup(members, end, index));
  const [width, height] = [size.columns * COLUMN + 2 * MARGIN, size.rows * ROW + 2 * MARGIN];
  return `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${width} ${height}" width="${width}" height="${height}" role="img" aria-label="${escapeMarkup(description)}">
<style>${styles(end)}${groups.map(({ style }) => style).join('')}</style>
<rect width="100%" height="100%" rx="8" fill="${GROUND}"/>
${groups.map(({ markup }) => markup).join('\n')}
</svg>
`;
}

function byTime(all: readonly TimedText[]): TimedText[][] {
  const groups = new Map<string, TimedText[]>();
  for (const piece of all) {
    const key = `${piece.from} ${piece.until}`;
    const group = groups.get(key);
    if (group === undefined) groups.set(key, [piece]);
    else group.push(piece);
  }
  return [...groups.values()];
}

function styles(end: number): string {
  const looks = Object.entries(STYLE_RULES).map(([style, look]) => `.${style}{${look}}`);
  return `text{font:${FONT}px ui-monospace,SFMono-Regular,Menlo,Consolas,"DejaVu Sans Mono",monospace;white-space:pre}
${looks.join('')}.h{opacity:0}g{animation:${end}ms step-end infinite}
@media (prefers-reduced-motion:reduce){g{animation:none!important}}
`;
}

/** The element and style of texts that come and go at the same times. */
function textGroup(members: readonly TimedText[], end: number, index: number): { style: string; markup: string } {
  const { from, until } = members[0] as TimedText;
  const texts = members.map(textElement).join('');
  if (from === 0 && until === end) return { style: '', markup: texts };
  const percent = (at: number) => `${((at / end) * 100).toFixed(3)}%`;
  const before = from === 0 ? '' : '0%{opacity:0}';
  const after = until === end ? '' : `${percent(until)}{opacity:0}`;
  const style = `@keyframes k${index}{${before}${percent(from)}{opacity:1}${after}}.k${index}{animation-name:k${index}}\n`;
  return { style, markup: `<g class="k${index}${until === end ? '' : ' h'}">${texts}</g>` };
}

function textElement({ row, column, text, style }: TimedText): string {
  const length = displayWidth(text) * COLUMN;
  const [x, y] = [MARGIN + column * COLUMN, MARGIN + row * ROW + FONT];
  return `<text x="${x.toFixed(1)}" y="${y}" textLength="${length.toFixed(1)}" class="${style}">${escapeMarkup(text)}</text>`;
}
