// Formats benchmark results for the terminal and for docs/studies/benchmarks.md.

import { formatFigure } from '../../scripts/lib/figure.mjs';
import { formatNumber } from '../../src/text/format.js';
import type { RowResult } from './results.js';

/**
 * Formats the results as a Markdown table whose columns also line up in plain text.
 *
 * @param label The field that names each row. The ID is the row's key in thresholds.ts.
 */
export function formatTable(results: readonly RowResult[], label: 'id' | 'description'): string {
  // The terminal's table, which is labeled by ID, has three digits. With two, 3.04 would appear as 3 and miss the limit 3.
  const format = label === 'id' ? formatNumber : formatFigure;
  const rows = results.map((result) => [
    result[label],
    withUnit(result.median, result.unit, format),
    `${format(result.min)} to ${format(result.max)}`,
    formatThreshold(result),
    result.verdict === 'informational' ? '' : result.verdict,
  ]);
  return alignTable([['Metric', 'Median', 'Range', 'Guard', 'Status'], ...rows]);
}

/** Formats a header and rows of cells as a Markdown table. */
export function alignTable(rows: readonly string[][]): string {
  const widths = (rows[0] as string[]).map((_, column) =>
    Math.max(3, ...rows.map((row) => (row[column] as string).length)),
  );
  const line = (cells: readonly string[]): string =>
    `| ${cells.map((cell, column) => cell.padEnd(widths[column] as number)).join(' | ')} |`;
  const [head, ...body] = rows.map(line);
  return [head, line(widths.map((width) => '-'.repeat(width))), ...body].join('\n');
}

function formatThreshold({ threshold, unit }: RowResult): string {
  if (threshold === undefined) return '';
  return 'atLeast' in threshold
    ? `≥ ${withUnit(threshold.atLeast, unit, String)}`
    : `≤ ${withUnit(threshold.atMost, unit, String)}`;
}

function withUnit(value: number, unit: string, write: (value: number) => string): string {
  return unit === '×' ? `${write(value)}×` : `${write(value)}${unit.startsWith('/') ? '' : ' '}${unit}`;
}
