/** Returns the arithmetic mean, or NaN for an empty list. */
export function mean(values: readonly number[]): number {
  return values.reduce((sum, value) => sum + value, 0) / values.length;
}

/**
 * Returns a percentile using the nearest-rank method, or NaN for an empty list.
 *
 * @param ascending The values, sorted in ascending order.
 * @param fraction The percentile as a fraction from 0 to 1.
 */
export function percentile(ascending: ArrayLike<number>, fraction: number): number {
  const at = Math.ceil(fraction * ascending.length) - 1;
  return ascending[Math.min(ascending.length - 1, Math.max(0, at))] ?? Number.NaN;
}

export interface Distribution {
  readonly mean: number;
  readonly variance: number;
  readonly min: number;
  readonly p10: number;
  readonly median: number;
  readonly p90: number;
  readonly p99: number;
  readonly max: number;
}

/**
 * Returns summary statistics, or undefined if there are no values. The variance is the sample variance, with n - 1 as
 * the divisor.
 */
export function distribution(values: Iterable<number>): Distribution | undefined {
  const ascending = Float64Array.from(values).sort();
  if (ascending.length === 0) return undefined;
  const average = ascending.reduce((sum, value) => sum + value, 0) / ascending.length;
  return {
    mean: average,
    variance: ascending.reduce((sum, value) => sum + (value - average) ** 2, 0) / Math.max(1, ascending.length - 1),
    min: percentile(ascending, 0),
    p10: percentile(ascending, 0.1),
    median: percentile(ascending, 0.5),
    p90: percentile(ascending, 0.9),
    p99: percentile(ascending, 0.99),
    max: percentile(ascending, 1),
  };
}
