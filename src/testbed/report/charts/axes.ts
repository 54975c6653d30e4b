// Chooses between linear, logarithmic and ordinal axes.
//
// A log scale cannot show zero. If the values call for a log scale but include zero, the axis uses a symmetric log
// scale, which is linear near zero and logarithmic elsewhere.
import * as Plot from '@observablehq/plot';
import { estimateTextWidth } from './labels.js';

/** A value axis is logarithmic if the largest measurement is at least this many times the smallest positive one. */
const MIN_LOG_VALUE_RATIO = 100;
/**
 * A parameter axis can be logarithmic only if the largest value is at least this many times the smallest positive one.
 */
export const MIN_LOG_PARAMETER_RATIO = 10;
const MAX_LOG_TICKS = 6;
/** Maximum span of a log axis. Smaller values are drawn at zero, because the scale would overflow. */
const MAX_DECADES = 120;
/** Minimum space between two tick labels. */
const LABEL_GAP_PX = 4;

/** Plot scale options with an explicit numeric domain. */
export type NumericAxis = Plot.ScaleOptions & { readonly domain: readonly [min: number, max: number] };

/**
 * Returns the axis for measured values. The axis is logarithmic if the values span at least two orders of magnitude
 * and none is negative. Otherwise it is linear and includes zero. Values that are not finite are ignored.
 *
 * @param bounds - Ends of error bars or bands. They extend the axis but do not affect the choice of scale.
 * @param minLogRatio - Overrides the ratio of the largest to the smallest value at which the axis becomes logarithmic.
 */
export function valueAxis(
  label: string,
  values: readonly number[],
  bounds: readonly number[] = [],
  minLogRatio = MIN_LOG_VALUE_RATIO,
): NumericAxis {
  const all = [...values, ...bounds].filter(Number.isFinite);
  const [min, max] = [Math.min(0, ...all), Math.max(0, ...all)];
  if (min < 0 || positiveRatio(values) < minLogRatio)
    return { type: 'linear', label, domain: [min, max > min ? max : 1], ticks: 5 };

  const highest = Math.ceil(Math.log10(max));
  const lowest = Math.max(highest - MAX_DECADES, Math.floor(Math.log10(Math.min(...all.filter((each) => each > 0)))));
  const step = Math.ceil((highest - lowest) / MAX_LOG_TICKS);
  const ticks: number[] = [];
  for (let exponent = highest; exponent >= lowest; exponent -= step) ticks.unshift(powerOfTen(exponent));
  const axis = { label: logLabel(label), ticks };
  if (Math.log10(Math.min(...all)) >= lowest)
    return { ...axis, type: 'log', domain: [powerOfTen(lowest), powerOfTen(highest)] };
  // This constant puts zero about one tick interval below the smallest power of ten.
  const constant = powerOfTen(lowest - step);
  return { ...axis, type: 'symlog', constant, domain: [0, powerOfTen(highest)], ticks: [0, ...ticks] };
}

/**
 * Returns the axis for the values of a numeric parameter, with a tick at each value. The axis is logarithmic if the
 * values span at least one order of magnitude and a log scale separates them better. For example, 8, 16, 64, 256 is
 * logarithmic and 10, 20, ..., 200 is linear. Labels that would overlap are omitted.
 *
 * @param labels - Tick label of each value. There must be at least two values.
 * @param width - Distance between the smallest and the largest value, in pixels.
 * @returns The scale, and the options for `Plot.axisX`.
 */
export function parameterAxis(
  label: string,
  labels: ReadonlyMap<number, string>,
  width: number,
): { readonly scale: NumericAxis; readonly ticks: Plot.AxisXOptions } {
  const values = [...labels.keys()].sort((a, b) => a - b);
  const domain = [values[0] as number, values.at(-1) as number] as const;
  const linear: NumericAxis = { type: 'linear', label, domain };
  const log: NumericAxis = {
    ...(domain[0] === 0 ? { type: 'symlog', constant: (values[1] as number) / 2 } : { type: 'log' }),
    label: logLabel(label),
    domain,
  };
  const positionsOn = (axis: NumericAxis): number[] => {
    const scale = Plot.scale({ x: { ...axis, range: [0, width] } });
    return values.map((value) => scale.apply(value) as number);
  };
  const isLog =
    domain[0] >= 0 &&
    positiveRatio(values) >= MIN_LOG_PARAMETER_RATIO &&
    smallestGap(positionsOn(log)) > smallestGap(positionsOn(linear));
  const axis = isLog ? log : linear;

  const visibleLabels = new Map<number, string>();
  let occupiedUntil = Number.NEGATIVE_INFINITY;
  for (const [index, position] of positionsOn(axis).entries()) {
    const value = values[index] as number;
    const text = labels.get(value) as string;
    const halfWidth = estimateTextWidth(text) / 2;
    if (position - halfWidth < occupiedUntil) continue;
    visibleLabels.set(value, text);
    occupiedUntil = position + halfWidth + LABEL_GAP_PX;
  }
  // Set the labels with `text`. On a log scale, Plot would hide `tickFormat` labels for values such as 8.
  return { scale: axis, ticks: { ticks: values, text: (value: number) => visibleLabels.get(value) ?? '' } };
}

function logLabel(label: string): string {
  return label === '' ? 'log scale' : `${label} (log scale)`;
}

/** Returns the ratio of the largest to the smallest positive finite value, or 0 if there is no such value. */
function positiveRatio(values: readonly number[]): number {
  const positive = values.filter((value) => value > 0 && Number.isFinite(value));
  return Math.max(0, ...positive) / Math.min(...positive);
}

function smallestGap(ascending: readonly number[]): number {
  return Math.min(...ascending.slice(1).map((position, index) => position - (ascending[index] as number)));
}

/**
 * Returns 10 raised to `exponent`. The result is parsed from a string because `10 ** -5` evaluates to
 * 0.000009999999999999999.
 */
function powerOfTen(exponent: number): number {
  return Number(`1e${exponent}`);
}
