// Formats the measurements in the benchmarks and studies.

/**
 * Formats a measurement with two significant digits, because further digits change from one recording to the next.
 *
 * @param {number} value
 */
export function formatFigure(value) {
  return value.toLocaleString('en-US', { maximumSignificantDigits: 2 });
}

/**
 * Returns the number that `formatFigure` shows, for a chart beside a table.
 *
 * @param {number} value
 */
export function roundFigure(value) {
  return Number(formatFigure(value).replaceAll(',', ''));
}
