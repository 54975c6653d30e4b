// Bar charts and histograms.
import * as Plot from '@observablehq/plot';
import { formatNumber } from '../../../text/format.js';
import { renderChart } from './plot.js';
import { color } from './theme.js';

const BAR_ROW_HEIGHT_PX = 26;
const MAX_BINS = 40;

interface Bar {
  readonly name: string;
  readonly value: number;
}

/**
 * Renders a horizontal bar for each entry, in the given order, labeled with its name and value.
 *
 * @param options - Width and margins.
 */
export function barChart(description: string, bars: readonly Bar[], options: Plot.PlotOptions = {}): string {
  const position = { x: 'value', y: 'name' };
  return renderChart(description, {
    height: bars.length * BAR_ROW_HEIGHT_PX + 8,
    marginTop: 4,
    marginBottom: 4,
    marginLeft: 150,
    marginRight: 130,
    ...options,
    x: { axis: null, domain: [0, Math.max(0, ...bars.map(({ value }) => value)) || 1] },
    y: { type: 'band', label: null, grid: false, domain: bars.map(({ name }) => name), padding: 0.3 },
    marks: [
      Plot.barX(bars, { ...position, fill: color('accent'), rx: 2 }),
      Plot.text(bars, { ...position, text: ({ value }: Bar) => formatNumber(value), textAnchor: 'start', dx: 6 }),
    ],
  });
}

/**
 * Renders a histogram of non-negative integers with at most `MAX_BINS` bins of equal width.
 *
 * @param options - Size, vertical axis options and additional marks.
 */
export function histogramChart(
  description: string,
  label: string,
  values: readonly number[],
  options: Plot.PlotOptions = {},
): string {
  // The input can be very large, with one value per delivery. Count the values here, because Plot's bin transform would
  // allocate an array of indexes for each bin.
  const max = values.reduce((largest, value) => Math.max(largest, value), 0);
  const width = Math.ceil((max + 1) / MAX_BINS);
  const bins = Array.from({ length: Math.floor(max / width) + 1 }, (_, index) => ({ from: index * width, count: 0 }));
  type Bin = (typeof bins)[number];
  for (const value of values) (bins[Math.floor(value / width)] as Bin).count++;
  const maxCount = Math.max(1, ...bins.map(({ count }) => count));
  const end = bins.length * width;
  return renderChart(description, {
    ...options,
    // Limit the number of ticks to the number of integers on the axis, so that Plot does not add fractional ticks.
    x: { label, domain: [-0.5, end - 0.5], ticks: Math.min(8, end) },
    y: { label: 'count', domain: [0, maxCount], ticks: Math.min(5, maxCount), ...options.y },
    marks: [
      Plot.rectY(bins, {
        x1: ({ from }: Bin) => from - 0.5,
        x2: ({ from }: Bin) => from + width - 0.5,
        y: 'count',
        insetLeft: 1,
        insetRight: 1,
        fill: color('accent'),
        title: ({ from, count }: Bin) => `${width === 1 ? from : `${from} to ${from + width - 1}`}: ${count}`,
      }),
      options.marks,
    ],
  });
}
