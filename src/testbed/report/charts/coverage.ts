// Charts of values over time: delivery coverage, and the custom metrics that a strategy records.
import * as Plot from '@observablehq/plot';
import { formatElapsed, formatNumber, formatPercent } from '../../../text/format.js';
import { chooseTimeUnit } from '../format.js';
import { valueAxis } from './axes.js';
import { CARD_SIZE, renderChart } from './plot.js';
import { color, seriesStyle } from './theme.js';

/** A step function of time. All arrays have the same length, and each value holds until the next time. */
export interface CoverageCurve {
  /** Times in milliseconds. */
  readonly times: readonly number[];
  /** Coverage fractions from 0 to 1, or the values of a custom metric. */
  readonly mean: readonly number[];
  /** Lower and upper percentiles over several runs or nodes. */
  readonly low?: readonly number[];
  readonly high?: readonly number[];
}

/**
 * Renders the fraction of deliveries over time. The curves must share their sample times. The curve at index i has the
 * color of `seriesClass(i)`.
 *
 * @param lowerBound - Earliest time at which all deliveries could be complete, in milliseconds.
 * @param size - Overrides the default width and height.
 */
export function coverageChart(
  curves: readonly CoverageCurve[],
  lowerBound: number,
  size: Plot.PlotOptions = {},
): string {
  const end = curves[0]?.times.at(-1) || 1;
  const [unit, msPerUnit] = chooseTimeUnit(end);
  const bounds = lowerBound >= 0 && lowerBound <= end ? [lowerBound] : [];
  const bound = { x: bounds, title: () => `lower bound ${formatElapsed(lowerBound)}` };
  return renderChart(`Delivery coverage over time${curves.length > 1 ? ', by strategy' : ''}`, {
    ...size,
    x: { label: `${unit} since publication`, domain: [0, end / msPerUnit], transform: (ms: number) => ms / msPerUnit },
    y: { label: 'delivered', domain: [0, 1], ticks: 5, tickFormat: formatPercent },
    marks: [
      curves.map(bandMark),
      Plot.ruleX(bounds, { ...bound, stroke: color('source'), strokeWidth: 1.5, strokeDasharray: '5 4' }),
      curves.map(curveMark),
      Plot.text(bounds, {
        x: bounds,
        text: bound.title,
        frameAnchor: 'bottom',
        dy: -6,
        // Place the label on the side of the line that has more room.
        ...(lowerBound <= end / 2 ? { textAnchor: 'start', dx: 5 } : { textAnchor: 'end', dx: -5 }),
        fill: color('source'),
        stroke: color('ground'),
      }),
    ],
  });
}

/** Renders a custom metric over the duration of a run. */
export function customMetricChart(name: string, curve: CoverageCurve): string {
  const end = curve.times.at(-1) || 1;
  const [unit, msPerUnit] = end < 600_000 ? ['s', 1_000] : chooseTimeUnit(end);
  return renderChart(`${name} over time`, {
    ...CARD_SIZE,
    x: {
      label: unit,
      domain: [0, end / msPerUnit],
      transform: (ms: number) => ms / msPerUnit,
      tickFormat: formatNumber,
    },
    y: valueAxis(name, curve.mean, [...(curve.low ?? []), ...(curve.high ?? [])]),
    marks: [bandMark(curve, 0), curveMark(curve, 0)],
  });
}

function bandMark({ times, low, high }: CoverageCurve, index: number): Plot.Markish {
  if (low === undefined || high === undefined) return null;
  const fill = seriesStyle(index).color;
  return Plot.areaY(times, { x: times, y1: low, y2: high, curve: 'step-after', fill, fillOpacity: 0.18 });
}

function curveMark({ times, mean }: CoverageCurve, index: number): Plot.Markish {
  return Plot.line(times, { x: times, y: mean, curve: 'step-after', stroke: seriesStyle(index).color, strokeWidth: 2 });
}
