// Charts of values over time: delivery coverage, and the custom metrics that a strategy records.
import * as Plot from '@observablehq/plot';
import { formatNumber, formatPercent } from '../../../core/format.js';
import { valueAxis } from './axes.js';
import { renderChart } from './plot.js';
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

/** An event to mark with a vertical line. */
export interface ChartEvent {
  /** Time in milliseconds. */
  readonly at: number;
  readonly label: string;
}

const EVENT_ROW_HEIGHT_PX = 14;
/** Maximum width of an event label. Longer labels end in an ellipsis, and the tooltip shows the full text. */
const MAX_EVENT_LABEL_EM = 26;

/**
 * Renders the fraction of deliveries over time.
 *
 * @param lowerBound - Earliest time at which all deliveries could be complete, in milliseconds.
 */
export function coverageChart(curve: CoverageCurve, lowerBound: number, events: readonly ChartEvent[] = []): string {
  return renderCoverage('Delivery coverage over time', [curve], lowerBound, events);
}

/**
 * Renders several coverage curves that share the same sample times. The curve at index i has the color of
 * `seriesClass(i)`.
 */
export function coverageComparison(curves: readonly CoverageCurve[], lowerBound: number): string {
  return renderCoverage('Delivery coverage over time, by strategy', curves, lowerBound, []);
}

/** Renders a custom metric over the duration of a run. */
export function customMetricChart(name: string, curve: CoverageCurve): string {
  return renderChart(`${name} over time`, {
    x: { label: 's', domain: [0, curve.times.at(-1) || 1], tickFormat: (ms: number) => formatNumber(ms / 1_000) },
    y: valueAxis(name, curve.mean, [...(curve.low ?? []), ...(curve.high ?? [])]),
    marks: [bandMark(curve, 0), curveMark(curve, 0)],
  });
}

function renderCoverage(
  description: string,
  curves: readonly CoverageCurve[],
  lowerBound: number,
  events: readonly ChartEvent[],
): string {
  const end = curves[0]?.times.at(-1) || 1;
  const isVisible = ({ at }: ChartEvent): boolean => at >= 0 && at <= end;
  const bounds = [{ at: lowerBound, label: `lower bound ${formatNumber(lowerBound)} ms` }].filter(isVisible);
  const visibleEvents = events.filter(isVisible);
  const rule = { x: 'at', title: 'label', stroke: color('warm') };
  return renderChart(description, {
    x: { label: 'ms since publication', domain: [0, end] },
    y: { label: 'delivered', domain: [0, 1], ticks: 5, tickFormat: formatPercent },
    marks: [
      curves.map(bandMark),
      Plot.ruleX(bounds, { ...rule, strokeWidth: 1.5, strokeDasharray: '5 4' }),
      Plot.ruleX(visibleEvents, { ...rule, strokeOpacity: 0.6 }),
      curves.map(curveMark),
      bounds.map((bound) => eventLabel(bound, end, { frameAnchor: 'bottom', dy: -6 })),
      // Each event has its own row, so that the labels of simultaneous events do not overlap.
      visibleEvents.map((event, row) =>
        eventLabel(event, end, { frameAnchor: 'top', dy: 4 + row * EVENT_ROW_HEIGHT_PX }),
      ),
    ],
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

/** Places the label on the side of the event's line that has more room. */
function eventLabel(event: ChartEvent, end: number, position: Plot.TextOptions): Plot.Markish {
  return Plot.text([event], {
    ...position,
    ...(event.at <= end / 2 ? { textAnchor: 'start', dx: 5 } : { textAnchor: 'end', dx: -5 }),
    x: 'at',
    text: 'label',
    fontSize: 11,
    lineWidth: MAX_EVENT_LABEL_EM,
    textOverflow: 'ellipsis',
    fill: color('warm'),
    stroke: color('ground'),
  });
}
