// Scales and paths for the live charts of the web UI. Reports use Observable Plot, which is too large for the UI
// bundle.
import { formatCoordinate } from '../../testbed/report/format.js';

/** A linear mapping from values to pixels. */
export interface Scale {
  (value: number): number;
  /** Returns about `count` round values between 0 and the maximum. */
  ticks(count: number): number[];
}

/** Creates a scale that maps 0 to the pixel `start` and `max` to the pixel `end`. A `max` of 0 is treated as 1. */
export function createScale(max: number, start: number, end: number): Scale {
  const limit = max > 0 ? max : 1;
  const toPixel = (value: number): number => start + ((end - start) * value) / limit;
  return Object.assign(toPixel, { ticks: (count: number) => roundTicks(limit, count) });
}

/** Returns multiples of 1, 2 or 5 times a power of ten. */
function roundTicks(max: number, count: number): number[] {
  const power = Math.floor(Math.log10(max / count));
  const mantissa = max / count / 10 ** power;
  const factor = mantissa >= Math.sqrt(50) ? 10 : mantissa >= Math.sqrt(10) ? 5 : mantissa >= Math.SQRT2 ? 2 : 1;
  // Dividing by an integer avoids rounding errors: 3 / 10 is 0.3, but 3 * 0.1 is not.
  const toValue = (step: number): number => (power < 0 ? (step * factor) / 10 ** -power : step * factor * 10 ** power);
  return Array.from({ length: Math.floor(max / toValue(1) + 1e-9) + 1 }, (_, step) => toValue(step));
}

/** Returns the SVG path data of a step function in which each value holds until the next time. */
export function stepPath(x: Scale, y: Scale, times: readonly number[], values: readonly number[]): string {
  return times
    .map((time, index) => {
      const [left, top] = [formatCoordinate(x(time)), formatCoordinate(y(values[index] ?? 0))];
      return index === 0 ? `M${left},${top}` : `H${left}V${top}`;
    })
    .join('');
}
