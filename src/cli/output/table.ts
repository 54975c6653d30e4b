// Text tables for the terminal. This code depends on string-width, which is slow to load. It is kept out of
// format-values.ts so that `peerster node` starts quickly.

import { escapeName, escapeUnprintable } from '../../text/escape.js';
import { alignLeft, alignRight, displayWidth } from '../../text/width.js';

/**
 * Formats a table with left-aligned columns, in one or more parts. Invisible and look-alike characters are escaped
 * because names come from untrusted nodes. In the TEXT column, only control characters are escaped.
 */
export class TableFormatter {
  /** Widths of the columns so far, or undefined before the first part. The last column is not padded and has no width. */
  private widths: number[] | undefined;

  constructor(private readonly headings: readonly string[]) {}

  /** Formats the next rows. The first part starts with the headings. Columns widen as needed, and never narrow. */
  format(rows: readonly (readonly string[])[]): string {
    const { headings } = this;
    const cells = (this.widths === undefined ? [headings, ...rows] : rows).map((row) =>
      row.map((cell, column) => (headings[column] === 'TEXT' ? escapeUnprintable : escapeName)(cell)),
    );
    const widths = headings
      .slice(0, -1)
      .map((_, column) => Math.max(this.widths?.[column] ?? 0, columnWidth(cells, column)));
    this.widths = widths;
    const pad = (cell: string, column: number) =>
      column < widths.length ? alignLeft(cell, widths[column] as number) : cell;
    return cells.map((row) => `${row.map(pad).join('  ').trimEnd()}\n`).join('');
  }
}

/** Formats a whole table. See `TableFormatter`. */
export function formatTable(headings: readonly string[], rows: readonly (readonly string[])[]): string {
  return new TableFormatter(headings).format(rows);
}

/**
 * Formats the lines of a numeric table. The first `labelColumns` columns are left-aligned and the rest are
 * right-aligned.
 */
export function formatColumns(rows: readonly (readonly string[])[], labelColumns = 1): string[] {
  const widths = (rows[0] as readonly string[]).map((_, column) => columnWidth(rows, column));
  return rows.map((row) =>
    row
      .map(
        (cell, column) =>
          (column === 0 ? '' : '   ') +
          (column < labelColumns
            ? alignLeft(cell, widths[column] as number)
            : alignRight(cell, widths[column] as number)),
      )
      .join('')
      .trimEnd(),
  );
}

/**
 * Returns the width of the widest cell in a column. Avoids spreading the rows into `Math.max`, which overflows the
 * stack at about 120,000 arguments.
 */
function columnWidth(rows: readonly (readonly string[])[], column: number): number {
  return rows.reduce((width, row) => Math.max(width, displayWidth(row[column] ?? '')), 0);
}
