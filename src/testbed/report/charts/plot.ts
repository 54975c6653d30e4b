// A frame with two axes for SVG pictures, and the ticks on them.

import { formatNumber } from '../../../core/format.js';
import { coordinate, escapeMarkup } from '../format.js';

/** Pixels. */
export const WIDTH = 720;
export const HEIGHT = 300;
const EDGE = { left: 62, right: 18, top: 14, bottom: 44 };

/** Of a chart, in pixels. */
interface PlotSize {
  readonly width: number;
  readonly height: number;
}

/** Scales and drawn axes of a chart. */
export interface Plot {
  readonly x: Scale;
  readonly y: Scale;
  readonly axes: string;
}

interface Axis {
  readonly name: string;
  /** The largest value; 0 is taken for 1. The least one is 0 unless given. */
  readonly most: number;
  readonly least?: number;
  readonly format?: (value: number) => string;
  /** Marks stand at whole numbers only. */
  readonly isWhole?: boolean;
  /** Offset of the marks from their values: half a bar puts them in its middle. */
  readonly shift?: number;
}

/** An axis from 0 to 1 with marks of the user's. */
interface MarkedAxis {
  readonly name: string;
  readonly marks: readonly { readonly at: number; readonly label: string }[];
}

/** Where the axes of a chart are, in pixels. */
interface Frame extends PlotSize {
  /** The upper edge of what is written below the horizontal axis. */
  readonly foot: number;
}

export function createPlot(
  across: Axis | MarkedAxis,
  up: Axis,
  size: PlotSize = { width: WIDTH, height: HEIGHT },
): Plot {
  const rows = 'marks' in across && isCrowded(across, size) ? 2 : 1;
  const frame = { ...size, foot: size.height - EDGE.bottom - (rows - 1) * TICK_ROW };
  const x = createScale('marks' in across ? 1 : across.most, EDGE.left, size.width - EDGE.right);
  const y = createScale(up.most, frame.foot, EDGE.top, up.least);
  const ticks = 'marks' in across ? markTicks(x, across, frame) : roundTicks(x, across, frame);
  return { x, y, axes: baseLine(across.name, frame) + ticks + vertical(y, up, frame) };
}

function baseLine(name: string, { width, height, foot }: Frame): string {
  const caption = `<text class="axis" text-anchor="middle" x="${(EDGE.left + width - EDGE.right) / 2}" y="${height - 6}">${escapeMarkup(name)}</text>`;
  return `<path class="base" d="M${EDGE.left},${foot}H${width - EDGE.right}"/>${caption}`;
}

function roundTicks(x: Scale, { most, format = formatNumber, isWhole, shift = 0 }: Axis, { foot }: Frame): string {
  const inside = marks(x, 8, isWhole).filter((tick) => tick + shift <= (most || 1));
  return inside
    .map(
      (tick) =>
        `<text class="tick" text-anchor="middle" x="${coordinate(x(tick + shift))}" y="${foot + 16}">${format(tick)}</text>`,
    )
    .join('');
}

/** Pixels between two rows of labels. */
const TICK_ROW = 14;

/** Whether the labels need a second row. */
function isCrowded({ marks: all }: MarkedAxis, { width }: PlotSize): boolean {
  const room = (width - EDGE.left - EDGE.right) / all.length;
  return all.some(({ label }) => label.length * NARROW > room);
}

/** Each in the first row that has room. */
function markTicks(x: Scale, { marks: all }: MarkedAxis, { width, height, foot }: Frame): string {
  const placer = new LabelPlacer({ left: 0, right: width, top: 0, bottom: height });
  const rows = [foot + 16, foot + 16 + TICK_ROW];
  return all
    .map(({ at, label }) =>
      placer.place(
        label,
        'tick',
        rows.map((y) => ({ x: x(at), y, anchor: 'middle' as const })),
      ),
    )
    .join('');
}

function vertical(y: Scale, { name, format = formatNumber, isWhole }: Axis, { width, foot }: Frame): string {
  const lines = marks(y, 5, isWhole).map((tick) => {
    const line = `<path class="grid" d="M${EDGE.left},${coordinate(y(tick))}H${width - EDGE.right}"/>`;
    return `${line}<text class="tick" text-anchor="end" x="${EDGE.left - 7}" y="${coordinate(y(tick) + 4)}">${format(tick)}</text>`;
  });
  const middle = (EDGE.top + foot) / 2;
  const caption = `<text class="axis" text-anchor="middle" transform="rotate(-90 14 ${middle})" x="14" y="${middle}">${escapeMarkup(name)}</text>`;
  return lines.join('') + caption;
}

function marks(scale: Scale, count: number, isWhole = false): number[] {
  const ticks = scale.ticks(count);
  return isWhole ? ticks.filter(Number.isInteger) : ticks;
}

/** A linear map from values to pixels. */
export interface Scale {
  (value: number): number;
  /** About `count` round values from the least to the largest. */
  ticks(count: number): number[];
}

/** `most`: the largest value; one that is no larger than the least is taken for 1 more. It lies at pixel `end`, and the least at `begin`. */
export function createScale(most: number, begin: number, end: number, least = 0): Scale {
  const largest = most > least ? most : least + 1;
  const toPixel = (value: number): number => begin + ((end - begin) * (value - least)) / (largest - least);
  return Object.assign(toPixel, { ticks: (count: number) => roundValues(least, largest, count) });
}

/** Multiples of 1, 2 or 5 times a power of ten. */
function roundValues(least: number, most: number, count: number): number[] {
  const width = (most - least) / count;
  const power = Math.floor(Math.log10(width));
  const rest = width / 10 ** power;
  const factor = rest >= Math.sqrt(50) ? 10 : rest >= Math.sqrt(10) ? 5 : rest >= Math.SQRT2 ? 2 : 1;
  // Divided by a whole number where steps are fractions, which are not exact: 3 × 0.1 is not 0.3.
  const toValue = (step: number): number => (power < 0 ? (step * factor) / 10 ** -power : step * factor * 10 ** power);
  const first = Math.ceil(least / toValue(1) - 1e-9);
  return Array.from({ length: Math.floor(most / toValue(1) + 1e-9) - first + 1 }, (_, step) => toValue(first + step));
}

/** Where a text may stand: `x` is its beginning, middle or end, `y` its base line, in pixels. */
export interface LabelPlace {
  readonly x: number;
  readonly y: number;
  readonly anchor: 'start' | 'middle' | 'end';
}

interface Box {
  readonly left: number;
  readonly right: number;
  readonly top: number;
  readonly bottom: number;
}

/** Pixels of a character in the font of charts, whose fonts differ from reader to reader: those of a wide one. */
const NARROW = 7.6;
/** Of a Chinese, Japanese or Korean character. */
const WIDE = 12.5;
const ASCENT = 10;
const DESCENT = 3;

/** Places the labels of a chart so that none covers another one or leaves the chart. */
export class LabelPlacer {
  private readonly taken: Box[] = [];

  /** `area`: of the chart, in pixels. */
  constructor(private readonly area: Box) {}

  /** The label at the first of `places` that is free; empty where none is. */
  place(label: string, look: string, places: Iterable<LabelPlace>): string {
    for (const { x, y, anchor } of places) {
      const box = boxOf(label, { x, y, anchor });
      if (!contains(this.area, box) || this.taken.some((other) => touches(box, other))) continue;
      this.taken.push(box);
      return `<text class="${look}" text-anchor="${anchor}" x="${coordinate(x)}" y="${coordinate(y)}">${escapeMarkup(label)}</text>`;
    }
    return '';
  }
}

/** Above, below, right and left of a dot. */
export function placesAround(x: number, y: number): LabelPlace[] {
  return [
    { x, y: y - 9, anchor: 'middle' },
    { x, y: y + 18, anchor: 'middle' },
    { x: x + 9, y: y + 4, anchor: 'start' },
    { x: x - 9, y: y + 4, anchor: 'end' },
  ];
}

function boxOf(label: string, { x, y, anchor }: LabelPlace): Box {
  const width = Array.from(label).reduce((sum, character) => sum + (character >= '\u2e80' ? WIDE : NARROW), 0);
  const left = x - { start: 0, middle: width / 2, end: width }[anchor];
  return { left, right: left + width, top: y - ASCENT, bottom: y + DESCENT };
}

function contains(outer: Box, inner: Box): boolean {
  return (
    inner.left >= outer.left && inner.right <= outer.right && inner.top >= outer.top && inner.bottom <= outer.bottom
  );
}

function touches(a: Box, b: Box): boolean {
  return a.left < b.right && b.left < a.right && a.top < b.bottom && b.top < a.bottom;
}
