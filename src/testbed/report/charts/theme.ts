// Colors and series styles of reports and charts. This module does not import Observable Plot, so it is cheap to load.

/**
 *
 * The value of each color in the light and dark color schemes. Light values must be unique, because figure.ts uses them
 * in the CSS selectors for dark mode.
 */
export const PALETTE = {
  ground: { light: '#fff', dark: '#14191f' },
  text: { light: '#1b2733', dark: '#e3e8ee' },
  quiet: { light: '#5b6875', dark: '#98a4b1' },
  line: { light: '#e3e8ee', dark: '#2c343d' },
  ink: { light: '#1667b0', dark: '#6cb0f0' },
  warm: { light: '#c2571a', dark: '#f0964f' },
  good: { light: '#1a7f37', dark: '#4cc36b' },
  bad: { light: '#c62828', dark: '#ff6b6b' },
  late: { light: '#d6e6f5', dark: '#25384a' },
  leaf: { light: '#2f8f4e', dark: '#63cf86' },
  plum: { light: '#8a4fbf', dark: '#c79bf2' },
  rose: { light: '#b0307a', dark: '#f07fae' },
  sand: { light: '#7a6a00', dark: '#cdbb4a' },
} as const;

export type ColorName = keyof typeof PALETTE;

/** Returns a CSS color that follows the reader's color scheme. */
export function color(name: ColorName): string {
  return `var(--${name})`;
}

/** Series differ in symbol and dash pattern as well as color, so that they can be told apart in grayscale. */
const SERIES_STYLES = [
  { color: color('ink'), symbol: 'circle', dash: 'none' },
  { color: color('leaf'), symbol: 'triangle', dash: 'none' },
  { color: color('plum'), symbol: 'square', dash: '8 3' },
  { color: color('rose'), symbol: 'diamond2', dash: '2 3' },
  { color: color('sand'), symbol: 'wye', dash: '8 3 2 3' },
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

function declareColors(scheme: 'light' | 'dark'): string {
  return Object.entries(PALETTE)
    .map(([name, values]) => `--${name}:${values[scheme]}`)
    .join(';');
}

/** CSS that defines the variables that `color` refers to and the classes that `seriesClass` returns. */
export const THEME_STYLE = `:root{color-scheme:light dark;${declareColors('light')}}
@media(prefers-color-scheme:dark){:root{${declareColors('dark')}}}
${SERIES_STYLES.map((style, index) => `.${seriesClass(index)}{--series:${style.color}}`).join('')}`;
