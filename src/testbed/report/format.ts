import { escapeMarkup } from '../../text/escape.js';
import { formatElapsed, formatNumber, formatPercent } from '../../text/format.js';

/**
 * Formats a measured value. NaN becomes "unknown". An infinite time becomes "never". Any other infinite value, such as
 * the packets per delivery of a run without deliveries, becomes "n/a".
 *
 * @param unit Suffix of finite values, including any leading space. If the unit is `%`, the value is a percentage.
 */
export function formatValue(value: number, unit = ''): string {
  if (Number.isNaN(value)) return 'unknown';
  if (unit === ' ms') return Number.isFinite(value) ? formatElapsed(value) : 'never';
  if (!Number.isFinite(value)) return 'n/a';
  return unit === '%' ? formatPercent(value / 100) : `${formatNumber(value)}${unit}`;
}

/** Returns the unit of a time axis that ends at `maxMs`, and the milliseconds per unit. */
export function chooseTimeUnit(maxMs: number): readonly [unit: string, ms: number] {
  if (maxMs >= 3_600_000) return ['h', 3_600_000];
  return maxMs >= 60_000 ? ['min', 60_000] : ['ms', 1];
}

/** Formats a pixel coordinate with at most one decimal place. */
export function formatCoordinate(value: number): string {
  return String(Math.round(value * 10) / 10);
}

export function wrapInSvg(width: number, height: number, description: string, content: string): string {
  return `<svg viewBox="0 0 ${width} ${height}" role="img" aria-label="${escapeMarkup(description)}">${content}</svg>`;
}
