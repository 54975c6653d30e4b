// Charts of a sweep: medians with confidence intervals over the values of one parameter.
import * as Plot from '@observablehq/plot';
import { MIN_LOG_PARAMETER_RATIO, type NumericAxis, parameterAxis, valueAxis } from './axes.js';
import { estimateTextWidth } from './labels.js';
import { CARD_SIZE, CHART_LAYOUT, dotStyle, lineStyle, renderChart, X_AXIS_STYLE } from './plot.js';
import { color, seriesStyle } from './theme.js';

/** The parameter on the horizontal axis. */
export interface ChartParameter {
  readonly name: string;
  /** The values as the user wrote them, for example `5%`. */
  readonly labels: readonly string[];
  /** The numeric value of each label. Undefined if the parameter is not numeric. */
  readonly numbers: readonly number[] | undefined;
}

export interface MedianPoint {
  /** Label of the parameter value that this point belongs to. */
  readonly label: string;
  /** Index of the data series that this point belongs to, which determines its color and symbol. */
  readonly series: number;
  /** Infinity if at least half of the runs never reached the value. NaN if the value is unknown. */
  readonly value: number;
  readonly interval: { readonly low: number; readonly high: number } | undefined;
  readonly tooltip: string;
}

export interface MedianPanel {
  readonly description: string;
  readonly points: readonly MedianPoint[];
}

const SMALL_SIZE = { width: 360, height: 240 };
/** Horizontal offset between the points of different data series, so that their error bars do not overlap. */
const SERIES_OFFSET_PX = 6;
/** Space between the ends of a numeric axis and the outermost values. */
const AXIS_INSET_PX = 22;
const LABEL_ROTATION_DEGREES = 35;
/** Maximum length of a rotated axis label. Longer labels end in an ellipsis, and tooltips show the full text. */
const MAX_ROTATED_LABEL_EM = 11;

/** The cap of an error bar. Plot's tick marker would generate element IDs (see plot.ts). */
const CAP_SYMBOL = {
  draw(path: { moveTo(x: number, y: number): void; lineTo(x: number, y: number): void }): void {
    path.moveTo(-2.5, 0);
    path.lineTo(2.5, 0);
  },
};

/** Renders one chart per panel. All charts have the same axes, so that they can be compared. */
export function medianCharts(parameter: ChartParameter, unit: string, panels: readonly MedianPanel[]): string[] {
  const layout = { ...CHART_LAYOUT, ...(panels.length > 1 ? SMALL_SIZE : CARD_SIZE) };
  const all = panels.flatMap(({ points }) => points);
  const horizontal = horizontalAxis(parameter, layout);
  const y = valueAxis(
    unit,
    all.map(({ value }) => value),
    all.flatMap(({ interval }) => (interval === undefined ? [] : [interval.low, interval.high])),
    // If the x-axis is logarithmic, prefer a logarithmic y-axis too. Otherwise, linear growth would look exponential.
    horizontal.x?.type === 'log' ? MIN_LOG_PARAMETER_RATIO : undefined,
  );
  const seriesCount = Math.max(...all.map(({ series }) => series)) + 1;
  return panels.map(({ description, points }) => {
    const marks = Array.from({ length: seriesCount }, (_, index) => {
      const series = points.filter((point) => point.series === index);
      return seriesMarks(series, index, (index - (seriesCount - 1) / 2) * SERIES_OFFSET_PX, parameter, y);
    });
    return renderChart(description, { ...layout, ...horizontal, y, marks: [horizontal.marks, marks] });
  });
}

function horizontalAxis(
  { name, labels, numbers }: ChartParameter,
  layout: Readonly<Record<keyof typeof CHART_LAYOUT, number>>,
): Plot.PlotOptions {
  const width = layout.width - layout.marginLeft - layout.marginRight;
  if (numbers !== undefined) {
    const labelsByValue = new Map(numbers.map((value, index) => [value, labels[index] as string]));
    const { scale, ticks } = parameterAxis(name, labelsByValue, width - 2 * AXIS_INSET_PX);
    return { x: { ...scale, inset: AXIS_INSET_PX }, marks: [Plot.axisX({ ...X_AXIS_STYLE, ...ticks })] };
  }
  const x = { type: 'point', label: name, domain: labels } as const;
  const longest = Math.max(...labels.map(estimateTextWidth));
  if (longest <= width / labels.length) return { x };
  // Omitting a label would leave a category unidentified, so crowded labels are rotated instead.
  const length = Math.min(longest, MAX_ROTATED_LABEL_EM * 12);
  const extraHeight = Math.round(length * Math.sin((LABEL_ROTATION_DEGREES * Math.PI) / 180)) - 8;
  const axis = Plot.axisX({
    tickRotate: -LABEL_ROTATION_DEGREES,
    ...X_AXIS_STYLE,
    lineWidth: MAX_ROTATED_LABEL_EM,
    textOverflow: 'ellipsis',
  });
  return { x, height: layout.height + extraHeight, marginBottom: layout.marginBottom + extraHeight, marks: [axis] };
}

function seriesMarks(
  points: readonly MedianPoint[],
  index: number,
  dx: number,
  { labels, numbers }: ChartParameter,
  { domain: [, top] }: NumericAxis,
): Plot.Markish {
  const x = ({ label }: MedianPoint) => numbers?.[labels.indexOf(label)] ?? label;
  const stroke = seriesStyle(index).color;
  const intervals = points.flatMap((point) => {
    const { interval } = point;
    return interval === undefined
      ? []
      : { x: x(point), low: Math.min(interval.low, top), high: Math.min(interval.high, top) };
  });
  const errorBar = { x: 'x', dx, stroke, strokeWidth: 1.4 };
  const dot = { ...dotStyle(index), x, dx, title: 'tooltip' };
  const unreached = points.filter(({ value }) => value === Number.POSITIVE_INFINITY);
  return [
    // Only numeric values are connected. Plot leaves a gap at each value that is not finite.
    numbers && Plot.line(points, { ...lineStyle(index), x, y: 'value', dx, sort: x, className: 'trend' }),
    Plot.ruleX(intervals, { ...errorBar, y1: 'low', y2: 'high', className: 'whisker' }),
    ['low', 'high'].map((end) => Plot.dot(intervals, { ...errorBar, y: end, symbol: CAP_SYMBOL })),
    Plot.dot(points, { ...dot, y: 'value', className: 'median' }),
    Plot.dot(unreached, { ...dot, y: () => top, fill: color('ground'), stroke, strokeWidth: 1.5, className: 'never' }),
  ];
}
