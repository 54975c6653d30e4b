// Colors and series styles of reports and charts. This module does not import Observable Plot, so it is cheap to load.
import { type COLORS, TOKENS_CSS } from '../tokens.js';

export type ColorName = keyof typeof COLORS;

/** Returns a CSS color that follows the reader's color scheme. */
export function color(name: ColorName): string {
  return `var(--${name})`;
}

/** Series differ in symbol and dash pattern as well as color, so that they can be told apart in grayscale. */
const SERIES_STYLES = [
  { color: color('accent'), symbol: 'circle', dash: 'none' },
  { color: color('packet-file'), symbol: 'triangle', dash: 'none' },
  { color: color('packet-private'), symbol: 'square', dash: '8 3' },
  { color: color('packet-search'), symbol: 'diamond2', dash: '2 3' },
  { color: color('warn'), symbol: 'wye', dash: '8 3 2 3' },
  { color: color('quiet'), symbol: 'cross', dash: '14 4' },
] as const;

/** Number of distinct styles for the data series in a chart. Styles are reused if a chart has more series. */
export const MAX_SERIES = SERIES_STYLES.length;

type SeriesStyle = (typeof SERIES_STYLES)[number];

export function seriesStyle(index: number): SeriesStyle {
  return SERIES_STYLES[index % MAX_SERIES] as SeriesStyle;
}

/** Returns the CSS class that sets `--series` to the color of a series, for HTML legends and bars in tables. */
export function seriesClass(index: number): string {
  return `series${index % MAX_SERIES}`;
}

/** CSS that defines the variables that `color` refers to and the classes that `seriesClass` returns. */
export const THEME_STYLE = `${TOKENS_CSS}
${SERIES_STYLES.map((style, index) => `.${seriesClass(index)}{--series:${style.color}}`).join('')}`;
