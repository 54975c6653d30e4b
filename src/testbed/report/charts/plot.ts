// Renders Observable Plot charts to SVG markup without a browser.
//
// Plot and linkedom are large. Commands must reach this module only through a dynamic import, and the web UI must not
// import it at all (test/testbed/report/chart-loading.test.ts checks both).
//
// The same data must produce the same bytes. Do not use Plot's `marker` and `clip` options: they generate element IDs
// from a process-wide counter, so the output would depend on the charts that were rendered earlier.
import * as Plot from '@observablehq/plot';
import { DOMParser } from 'linkedom';
import { formatNumber } from '../../../text/format.js';
import { color, seriesStyle } from './theme.js';

/** Default chart size and margins, in pixels. */
export const CHART_LAYOUT = {
  width: 720,
  height: 300,
  marginLeft: 72,
  marginRight: 20,
  marginTop: 14,
  marginBottom: 44,
} as const;

/** Size of a chart in a card of an HTML report, in pixels. */
export const CARD_SIZE = { width: 460, height: 230 } as const;

const AXIS_DEFAULTS = { labelAnchor: 'center', labelArrow: 'none' } as const;

/** Style of the horizontal axis, for charts that replace the default axis with `Plot.axisX`. */
export const X_AXIS_STYLE = { ...AXIS_DEFAULTS, tickSize: 4 } as const;
const Y_AXIS_STYLE = { ...AXIS_DEFAULTS, tickSize: 0, tickPadding: 7, labelOffset: CHART_LAYOUT.marginLeft - 8 };

/** Attributes that hold pixel coordinates. */
const GEOMETRY_ATTRIBUTE = /^(d|transform|c?[xy][12]?|width|height)$/;

/** The part of a linkedom element that this module uses. The DOM types are not available outside src/web. */
interface SvgElement {
  readonly attributes: Iterable<{ readonly name: string; readonly value: string }>;
  querySelectorAll(selector: string): Iterable<SvgElement>;
  setAttribute(name: string, value: string): void;
  removeAttribute(name: string): void;
  remove(): void;
  toString(): string;
}

/**
 * Renders a chart with a horizontal grid and a baseline.
 *
 * @param description - Text alternative of the chart.
 * @param options - Plot options, which override the defaults. Colors should come from theme.ts.
 * @returns An `<svg>` element for a page that includes `THEME_STYLE`, or for `composeFigure`.
 */
export function renderChart(description: string, options: Plot.PlotOptions): string {
  const chart: Plot.PlotOptions = {
    ...CHART_LAYOUT,
    ...options,
    x: { ...X_AXIS_STYLE, tickFormat: formatTick, ...options.x },
    y: { ...Y_AXIS_STYLE, tickFormat: formatTick, grid: true, ...options.y },
    marks: [options.x?.axis === null ? null : Plot.frame({ anchor: 'bottom', stroke: color('quiet') }), options.marks],
  };
  return renderSvg(chart, { role: 'img', 'aria-label': description });
}

/** Renders the marker symbol of a chart's data series for use in an HTML legend. */
export function renderSymbol(index: number): string {
  const dot = Plot.dot([0], { ...dotStyle(index), x: null, y: null });
  return renderSvg({ width: 14, height: 14, margin: 0, marks: [dot] }, { 'aria-hidden': 'true' });
}

/** Returns the `Plot.line` style options for the data series with the given index. */
export function lineStyle(index: number): Plot.MarkOptions {
  const style = seriesStyle(index);
  return { stroke: style.color, strokeDasharray: style.dash, strokeWidth: 1.8, strokeLinecap: 'butt' };
}

/** Returns the `Plot.dot` style options for the data series with the given index. */
export function dotStyle(index: number): Plot.DotOptions {
  const style = seriesStyle(index);
  return { symbol: style.symbol, r: 4.2, fill: style.color, stroke: color('ground'), strokeWidth: 0.8 };
}

/** Formats a tick label. Millions use exponent notation, because the full number would not fit in the margin. */
function formatTick(value: number | string): string {
  if (typeof value === 'string') return value;
  return Math.abs(value) < 1e6 ? formatNumber(value) : Number(value.toPrecision(3)).toExponential().replace('+', '');
}

function renderSvg(options: Plot.PlotOptions, attributes: Readonly<Record<string, string>>): string {
  // linkedom escapes "<" and "&" in attribute values only in XML documents.
  const document: unknown = new DOMParser().parseFromString('<svg/>', 'image/svg+xml');
  const svg = Plot.plot({ ...options, document: document as never, className: 'chart' }) as unknown as SvgElement;
  // Plot repeats a style sheet in every chart. The page or figure provides the styles instead.
  for (const style of svg.querySelectorAll('style')) style.remove();
  for (const element of svg.querySelectorAll('*')) normalizeAttributes(element);
  for (const [name, value] of Object.entries({ ...attributes, color: color('text'), 'font-size': '12' }))
    svg.setAttribute(name, value);
  // XML does not allow control characters, and linkedom does not remove them.
  return svg.toString().replace(/[^\P{Cc}\t\n\r]/gu, '');
}

function normalizeAttributes(element: SvgElement): void {
  for (const { name, value } of Array.from(element.attributes)) {
    if (name === 'aria-label') {
      // Plot labels each group of marks, but ARIA prohibits a label on an element that has no role.
      element.removeAttribute(name);
      element.setAttribute('data-mark', value);
    } else if (GEOMETRY_ATTRIBUTE.test(name)) {
      // Round coordinates to keep the markup small. Plot writes them with up to 17 digits.
      const rounded = value.replace(/\d+\.\d{2,}(e-\d+)?/g, (digits) => String(Math.round(Number(digits) * 10) / 10));
      if (rounded !== value) element.setAttribute(name, rounded);
    }
  }
}
