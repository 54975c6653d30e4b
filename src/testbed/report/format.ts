import { formatNumber, formatPercent } from '../../text/format.js';

/**
 * Formats a measured value. Infinity becomes "never", and NaN becomes "unknown".
 *
 * @param unit Suffix of finite values, including any leading space. If the unit is `%`, the value is a percentage.
 */
export function formatValue(value: number, unit = ''): string {
  if (Number.isNaN(value)) return 'unknown';
  if (!Number.isFinite(value)) return 'never';
  return unit === '%' ? formatPercent(value / 100) : `${formatNumber(value)}${unit}`;
}

const ESCAPES: Readonly<Record<string, string>> = { '&': '&amp;', '<': '&lt;', '>': '&gt;', '"': '&quot;' };

/** Escapes text for use in HTML, SVG or XML content and attributes. Removes characters that XML forbids. */
export function escapeMarkup(text: string): string {
  return text
    .replace(/[&<>"]/g, (character) => ESCAPES[character] as string)
    .replace(/[^\P{Cc}\t\n\r]|[\uFFFE\uFFFF]/gu, '');
}

/** Formats a pixel coordinate with at most one decimal place. */
export function formatCoordinate(value: number): string {
  return String(Math.round(value * 10) / 10);
}

export function wrapInSvg(width: number, height: number, description: string, content: string): string {
  return `<svg viewBox="0 0 ${width} ${height}" role="img" aria-label="${escapeMarkup(description)}">${content}</svg>`;
}
