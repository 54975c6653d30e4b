// Text measurement and label placement. There is no browser to measure text, so widths are estimates.

import { escapeMarkup } from '../../../text/escape.js';
import { formatCoordinate } from '../format.js';

/** A candidate position for a label, in pixels. `x` is the position of the text anchor, and `y` is the baseline. */
interface LabelPosition {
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

/** Estimated width of a character. Readers have different fonts, so the estimate assumes a wide font. */
const NARROW_CHARACTER_PX = 7.6;
/** Estimated width of a Chinese, Japanese or Korean character. */
const WIDE_CHARACTER_PX = 12.5;
const ASCENT_PX = 10;
const DESCENT_PX = 3;

/** Estimates the width of a label in the chart font, in pixels. */
export function estimateTextWidth(label: string): number {
  return Array.from(label).reduce(
    (sum, character) => sum + (character >= '\u2e80' ? WIDE_CHARACTER_PX : NARROW_CHARACTER_PX),
    0,
  );
}

/** Places labels greedily so that they do not overlap each other or extend beyond the chart. */
export class LabelPlacer {
  private readonly occupied: Box[] = [];

  /** @param area Bounds of the chart, in pixels. */
  constructor(private readonly area: Box) {}

  /** Returns an SVG text element at the first free position, or an empty string if no position is free. */
  place(label: string, className: string, positions: Iterable<LabelPosition>): string {
    for (const { x, y, anchor } of positions) {
      const box = boxOf(label, { x, y, anchor });
      if (!contains(this.area, box) || this.occupied.some((other) => overlaps(box, other))) continue;
      this.occupied.push(box);
      return `<text class="${className}" text-anchor="${anchor}" x="${formatCoordinate(x)}" y="${formatCoordinate(y)}">${escapeMarkup(label)}</text>`;
    }
    return '';
  }
}

/** Returns the candidate label positions above, below, to the right and to the left of a dot. */
export function labelPositionsAround(x: number, y: number): LabelPosition[] {
  return [
    { x, y: y - 9, anchor: 'middle' },
    { x, y: y + 18, anchor: 'middle' },
    { x: x + 9, y: y + 4, anchor: 'start' },
    { x: x - 9, y: y + 4, anchor: 'end' },
  ];
}

function boxOf(label: string, { x, y, anchor }: LabelPosition): Box {
  const width = estimateTextWidth(label);
  const left = x - { start: 0, middle: width / 2, end: width }[anchor];
  return { left, right: left + width, top: y - ASCENT_PX, bottom: y + DESCENT_PX };
}

function contains(outer: Box, inner: Box): boolean {
  return (
    inner.left >= outer.left && inner.right <= outer.right && inner.top >= outer.top && inner.bottom <= outer.bottom
  );
}

function overlaps(a: Box, b: Box): boolean {
  return a.left < b.right && b.left < a.right && a.top < b.bottom && b.top < a.bottom;
}
