// Combines charts into standalone SVG files, such as the figures in docs/media.
import * as Plot from '@observablehq/plot';
import { escapeMarkup } from '../../../text/escape.js';
import { COLORS } from '../tokens.js';
import { type ColorName, color } from './theme.js';

const TITLE_HEIGHT_PX = 30;
const LEGEND_ROW_HEIGHT_PX = 18;

/**
 * Arranges charts in a grid below a title.
 *
 * @param charts - Results of `renderChart`, all of the same size.
 * @returns An SVG document that follows the reader's color scheme.
 */
export function composeFigure(title: string, charts: readonly string[], columns = 1): string {
  const [, chartWidth, chartHeight] = (/viewBox="0 0 (\d+) (\d+)"/.exec(charts[0] ?? '') ?? []).map(Number);
  if (chartWidth === undefined || chartHeight === undefined) throw new Error(`figure "${title}" has no charts`);
  const width = columns * chartWidth;
  const height = TITLE_HEIGHT_PX + Math.ceil(charts.length / columns) * chartHeight + 6;
  const cells = charts.map((chart, index) => {
    const [left, top] = [(index % columns) * chartWidth, TITLE_HEIGHT_PX + Math.floor(index / columns) * chartHeight];
    return `<g transform="translate(${left} ${top})">${chart}</g>`;
  });
  const content = [
    `<rect width="${width}" height="${height}" rx="8" fill="${color('ground')}"/>`,
    `<text x="14" y="21" font-size="12" font-weight="600" fill="${color('text')}">${escapeMarkup(title)}</text>`,
    ...cells,
  ].join('\n');
  const size = `width="${width}" height="${height}" viewBox="0 0 ${width} ${height}"`;
  const root = `<svg xmlns="http://www.w3.org/2000/svg" ${size} font-family="system-ui, sans-serif" role="img"`;
  return `${root} aria-label="${escapeMarkup(title)}">\n${inlineColors(content)}\n</svg>\n`;
}

/** Replaces CSS variables, which many SVG viewers do not support, with light colors and dark mode overrides. */
function inlineColors(markup: string): string {
  const darkRules = new Set<string>();
  const inlined = markup.replace(
    / (fill|stroke|color)="var\(--([\w-]+)\)"/g,
    (_, property: string, name: ColorName) => {
      const [light, dark] = COLORS[name];
      darkRules.add(`[${property}="${light}"]{${property}:${dark}}`);
      return ` ${property}="${light}"`;
    },
  );
  return `<style>@media(prefers-color-scheme:dark){${[...darkRules].join('')}}</style>\n${inlined}`;
}

/** Returns a mark that draws a heading `offset` pixels above the top left corner of the plot area. */
export function headingMark(text: string, offset = 14): Plot.Markish {
  return Plot.text([text], { frameAnchor: 'top-left', lineAnchor: 'bottom', dy: -offset, facet: 'super' });
}

/** A legend entry shows a line, a dot or both. */
export interface LegendEntry {
  readonly label: string;
  readonly line?: Plot.MarkOptions;
  readonly dot?: Plot.DotOptions;
}

/**
 * Returns marks that draw a legend in the top right corner of the plot area. Plot's own legends are HTML, which an
 * SVG file cannot contain.
 *
 * @param width - Width of the legend, in pixels.
 */
export function legendMarks(entries: readonly LegendEntry[], width: number): Plot.Markish {
  return entries.map(({ label, line, dot }, row) => {
    const position = { frameAnchor: 'top-right', dy: 10 + row * LEGEND_ROW_HEIGHT_PX, facet: 'super' } as const;
    const sample = { ...position, dx: 10 - width };
    return [
      line &&
        Plot.vector([0], {
          ...line,
          ...sample,
          shape: 'spike',
          r: 0,
          length: 20,
          rotate: 90,
          anchor: 'middle',
          fill: 'none',
        }),
      dot && Plot.dot([0], { ...dot, ...sample }),
      Plot.text([label], { ...position, dx: 26 - width, textAnchor: 'start', lineAnchor: 'middle' }),
    ];
  });
}
