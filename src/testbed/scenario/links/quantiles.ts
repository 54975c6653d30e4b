// Quantile tables and elementary functions for sampling random delays deterministically.
//
// JavaScript leaves the last digits of `Math.log` and `Math.exp` up to the implementation. This file uses only basic
// arithmetic and square roots, which give identical results on every platform, so a seed reproduces the same run
// everywhere.

/**
 * Base-2 logarithm of the size of a quantile table. The size is a power of two so that sampling needs only a bit shift.
 */
const TABLE_BITS = 12;
const TABLE_SIZE = 1 << TABLE_BITS;

/** Tabulates a quantile function, in thousandths, at the midpoints of `TABLE_SIZE` equal probability intervals. */
function createTable(quantile: (probability: number) => number): Int32Array {
  return Int32Array.from({ length: TABLE_SIZE }, (_, part) => Math.round(1_000 * quantile((part + 0.5) / TABLE_SIZE)));
}

/** Maps a uniform random 32-bit integer to a sample from a quantile table. The sample is in thousandths. */
export function quantileAt(quantiles: Int32Array, uniform: number): number {
  return quantiles[uniform >>> (32 - TABLE_BITS)] as number;
}

/** Coefficients of Acklam's approximation of the normal quantile function, highest power first. */
const CENTRAL_NUMERATOR = [
  -3.969683028665376e1, 2.209460984245205e2, -2.759285104469687e2, 1.38357751867269e2, -3.066479806614716e1,
  2.506628277459239,
];
const CENTRAL_DENOMINATOR = [
  -5.447609879822406e1, 1.615858368580409e2, -1.556989798598866e2, 6.680131188771972e1, -1.328068155288572e1, 1,
];
const TAIL_NUMERATOR = [
  -7.784894002430293e-3, -3.223964580411365e-1, -2.400758277161838, -2.549732539343734, 4.374664141464968,
  2.938163982698783,
];
const TAIL_DENOMINATOR = [7.784695709041462e-3, 3.224671290700398e-1, 2.445134137142996, 3.754408661907416, 1];

/** Quantile table of the exponential distribution with mean 1. */
export const EXPONENTIAL_QUANTILES = createTable((probability) => -ln(1 - probability));

/**
 * Quantile table of the standard normal distribution, computed with Acklam's rational approximation (relative error
 * 1.15e−9).
 */
export const NORMAL_QUANTILES = createTable((probability) => {
  if (probability > 0.5) return -lowerNormal(1 - probability);
  return lowerNormal(probability);
});

function lowerNormal(probability: number): number {
  if (probability < 0.02425) {
    const q = Math.sqrt(-2 * ln(probability));
    return horner(q, TAIL_NUMERATOR) / horner(q, TAIL_DENOMINATOR);
  }
  const q = probability - 0.5;
  return (q * horner(q * q, CENTRAL_NUMERATOR)) / horner(q * q, CENTRAL_DENOMINATOR);
}

function horner(x: number, coefficients: readonly number[]): number {
  return coefficients.reduce((sum, coefficient) => sum * x + coefficient, 0);
}

/**
 * Returns the natural logarithm of x, for 0 < x ≤ 1. Scales x by powers of two and then sums the series of the inverse
 * hyperbolic tangent.
 */
export function ln(x: number): number {
  let rest = x;
  let sum = 0;
  for (; rest < 0.75; rest *= 2) sum -= Math.LN2;
  const ratio = (rest - 1) / (rest + 1);
  let power = ratio;
  for (let n = 1; n < 40; n += 2) {
    sum += (2 * power) / n;
    power *= ratio * ratio;
  }
  return sum;
}

/** Returns e raised to the power x. Factors out a power of two and then sums the Taylor series of the remainder. */
export function exp(x: number): number {
  const twos = Math.round(x / Math.LN2);
  const rest = x - twos * Math.LN2;
  let sum = 1;
  let term = 1;
  for (let n = 1; n < 20; n++) {
    term *= rest / n;
    sum += term;
  }
  for (let n = 0; n < twos; n++) sum *= 2;
  for (let n = 0; n > twos; n--) sum /= 2;
  return sum;
}
