// Text measurement and label placement. There is no browser to measure text, so widths are estimates.
import { coordinate, escapeMarkup } from '../format.js';

/** A candidate position for a label, in pixels. `x` is the position of the text anchor, and `y` is the baseline. */
interface LabelPlace {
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
const NARROW = 7.6;
/** Estimated width of a Chinese, Japanese or Korean character. */
const WIDE = 12.5;
const ASCENT = 10;
const DESCENT = 3;

/** Estimates the width of a label in the chart font, in pixels. */
export function estimateTextWidth(label: string): number {
  return Array.from(label).reduce((sum, character) => sum + (character >= '\u2e80' ? WIDE : NARROW), 0);
}

/** Places labels greedily so that they do not overlap each other or extend beyond the chart. */
export class LabelPlacer {
  private readonly taken: Box[] = [];

  /** @param area Bounds of the chart, in pixels. */
  constructor(private readonly area: Box) {}

  /** Returns an SVG text element at the first free position, or an empty string if no position is free. */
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

/** Returns the candidate label positions above, below, to the right and to the left of a dot. */
export function placesAround(x: number, y: number): LabelPlace[] {
  return [
    { x, y: y - 9, anchor: 'middle' },
    { x, y: y + 18, anchor: 'middle' },
    { x: x + 9, y: y + 4, anchor: 'start' },
    { x: x - 9, y: y + 4, anchor: 'end' },
  ];
}

function boxOf(label: string, { x, y, anchor }: LabelPlace): Box {
  const width = estimateTextWidth(label);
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
