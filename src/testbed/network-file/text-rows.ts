// Reads the delimited text of edge lists, matrices and traces.
//
// A file has one separator. `parseRows` splits the start of the file at each separator that occurs in it, and keeps the
// reading that the caller rates highest. If two different readings share that rating, the file is ambiguous.

import { CsvError, parse } from 'csv-parse/sync';
import { PeersterError } from '../../core/protocol/errors.js';
import { quoteInput } from '../../text/format.js';
import type { AddNote } from '../scenario/checks/problem.js';

/** One row of a delimited text file. */
export interface TextRow {
  /** Line number, starting at 1. */
  readonly line: number;
  readonly text: string;
  /** The field separator of the file. A space stands for any sequence of spaces and tabs. */
  readonly separator: string;
  readonly fields: readonly string[];
}

/**
 * The Unix time that corresponds to time 0 of a run. All traces of a network file share this value, and the first trace
 * with Unix timestamps sets it.
 */
export interface TraceTimeOrigin {
  /** Start time, in milliseconds since the Unix epoch. */
  start?: number;
}

export type TextLine = Pick<TextRow, 'line' | 'text'>;

const SEPARATORS = ['\t', ';', ',', '|', ' '];
/** Number of rows from which the separator is chosen. */
const SAMPLE_ROWS = 200;
/** Number of lines that `parseRowBatches` splits at a time. */
const BATCH_LINES = 2 * SAMPLE_ROWS;
/** Number of leading rows that are searched for a header. The rows above a header are a title. */
export const MAX_TITLE_ROWS = 20;

/**
 * Splits text into rows of fields. A double-quoted field can contain separators. Blank lines, horizontal rules, lines
 * that start with `#` or `%`, and trailing `#` comments are skipped. `trimTable` removes the rows that contain only
 * separators.
 *
 * @param rate Returns a higher number for a reading that looks more like the expected table.
 * @throws INVALID_REQUEST if the separator is ambiguous, or a line has invalid quotes or a comment in another syntax.
 */
export function parseRows(text: string, rate: (rows: readonly TextRow[]) => number): TextRow[] {
  return [...parseRowBatches(text, rate)].flat();
}

/** Yields the rows of `parseRows` a few hundred at a time, so that the caller need not keep them all in memory. */
export function* parseRowBatches(text: string, rate: (rows: readonly TextRow[]) => number): Generator<TextRow[]> {
  let separator: string | undefined;
  const checkDecimalMarks = createDecimalMarkCheck();
  // Names that look the same must be equal, whichever program composed their accents and spaces.
  for (const lines of inBatches(dataLines(text.normalize().replaceAll('\u00a0', ' ')))) {
    const rows = splitLines(lines, (separator ??= chooseSeparator(lines, rate)));
    for (const row of rows) checkForeignSyntax(row);
    checkDecimalMarks(rows);
    yield rows;
  }
}

/** Groups lines into batches that do not end within a quoted field. */
function* inBatches(lines: Iterable<TextLine>): Generator<TextLine[]> {
  let batch: TextLine[] = [];
  let quotes = 0;
  for (const line of lines) {
    if (line.text.includes('"')) quotes += line.text.split('"').length - 1;
    if (batch.push(line) < BATCH_LINES || quotes % 2 === 1) continue;
    yield batch;
    batch = [];
  }
  if (batch.length > 0) yield batch;
}

function chooseSeparator(lines: readonly TextLine[], rate: (rows: readonly TextRow[]) => number): string {
  const readings = SEPARATORS.flatMap((separator) => {
    const sample = trySample(lines, separator);
    return sample === undefined ? [] : [{ separator, sample, rating: rate(sample) }];
  }).sort((one, other) => other.rating - one.rating);
  const [best, ...others] = readings.filter(({ rating }) => rating === readings[0]?.rating);
  const unclear = best?.sample.find(({ fields }, at) =>
    others.some(({ sample }) => sample[at]?.fields.join('\n') !== fields.join('\n')),
  );
  // Tabs never occur within names, so they settle a tie.
  if (unclear !== undefined && best?.separator !== '\t')
    throw rowError(unclear, 'can be split in more than one way; put the names in double quotes, or add a header line');
  return best?.separator ?? ' ';
}

/** Yields the lines that are not blank or comments, without their trailing comments. */
export function* dataLines(text: string): Generator<TextLine> {
  const lineBreak = /\r\n?|\n|$/g;
  for (let start = 0, number = 1; start < text.length; start = lineBreak.lastIndex, number++) {
    const line = toLine(text.slice(start, (lineBreak.exec(text) as RegExpExecArray).index), number);
    if (line !== undefined) yield line;
  }
}

function toLine(raw: string, line: number): TextLine | undefined {
  // A spreadsheet's error value, such as #N/A or #REF!, is a cell and not a comment.
  if (/^ *$|^\s*(?:%|#(?!N\/A|[A-Z/0]+[!?](?:[\t,;]|$)))/.test(raw)) return undefined;
  // Markdown and the tables that programs print have a rule below the header, such as `|:--|--:|` or `------ ------`.
  if (/^[ |:+=-]+$/.test(raw) && /---|===|:-|-:/.test(raw)) return undefined;
  // A trailing comment starts with an unquoted `#` that is surrounded by whitespace.
  const text = raw.includes('#') ? raw.replace(/("[^"]*")|\s#(?:\s.*|$)/g, '$1') : raw;
  return { line, text };
}

/** Splits the first lines at a separator. Returns undefined if the separator does not fit them. */
function trySample(lines: readonly TextLine[], separator: string): readonly TextRow[] | undefined {
  const occurs = ({ text }: TextLine): boolean =>
    text.includes(separator) || (separator === ' ' && text.includes('\t'));
  if (!lines.slice(0, SAMPLE_ROWS).some(occurs)) return undefined;
  try {
    // The additional lines complete a last row whose quoted field contains line breaks.
    const sample = trimTable(splitLines(lines.slice(0, 2 * SAMPLE_ROWS), separator, SAMPLE_ROWS));
    const split = sample.filter(({ fields }) => fields.length > 1);
    return 2 * split.filter(hasLeftover).length < split.length ? sample : undefined;
  } catch {
    return undefined;
  }
}

function hasLeftover(row: TextRow): boolean {
  const quoted = quotedTextsOf(row);
  return row.fields.some((field) => isLeftover(field, quoted));
}

/** Reports whether an unquoted field contains the remains of another separator, as `a,` does in `a, b`. */
export function isLeftover(field: string, quoted: ReadonlySet<string>): boolean {
  return /^[,;|"]|[,;|]$|\t/.test(field) && !quoted.has(field);
}

/** Matches the text between each quote and its closing quote. Matches overlap, because a quote may be an inch mark. */
const QUOTED_TEXT = /(?<!")"(?=([^"]*(?:""[^"]*)*)")/g;
const NO_TEXTS: ReadonlySet<string> = new Set();

/** Returns the texts that a row has in double quotes. */
export function quotedTextsOf({ text }: TextRow): ReadonlySet<string> {
  if (!text.includes('"')) return NO_TEXTS;
  return new Set(Array.from(text.matchAll(QUOTED_TEXT), ([, inner = '']) => inner.replaceAll('""', '"')));
}

function splitLines(lines: readonly TextLine[], separator: string, maxRows = -1): TextRow[] {
  // The CSV parser is several times slower, and only quotes require it.
  if (maxRows < 0 && !lines.some(({ text }) => text.includes('"')))
    return lines.map(({ line, text }) => {
      const fields = separator === ' ' ? text.trim().split(/\s+/) : text.split(separator).map((field) => field.trim());
      return { line, text: text.trim(), separator, fields };
    });
  const collapseSpaces = (text: string): string => text.trim().replace(/("[^"]*")|\s+/g, (_, quoted) => quoted ?? ' ');
  const input = lines.map(({ text }) => (separator === ' ' ? collapseSpaces(text) : text)).join('\n');
  const rows: TextRow[] = [];
  let next = 0;
  const addRow = (fields: string[], { lines: count }: { lines: number }): undefined => {
    const { line, text } = lines[next] as TextLine;
    rows.push({ line, text: text.trim(), separator, fields: fields.map((field) => field.trim()) });
    next = count;
  };
  try {
    const options = { relax_column_count: true, relax_quotes: true, trim: separator !== ' ', to: maxRows };
    parse(input, { ...options, delimiter: separator, record_delimiter: '\n', on_record: addRow });
  } catch (error) {
    if (!(error instanceof CsvError)) throw error;
    throw rowError(lines[next] as TextLine, 'has an unterminated quote, or extra text after a closing quote');
  }
  return rows;
}

/** Throws INVALID_REQUEST if a row has a comment or quotes that would otherwise become part of its fields. */
function checkForeignSyntax(row: TextRow): void {
  const { text, fields } = row;
  if (!/['/\u2018\u201c]/.test(text)) return;
  if (/^\/[/*]|\s\/\/\s/.test(text) && !text.includes('"'))
    throw rowError(row, 'seems to contain a comment; start comments with "# "');
  const quoted = quotedTextsOf(row);
  const opening = fields.findIndex((field) => /^['\u2018\u201c]/.test(field) && !quoted.has(field));
  if (opening >= 0 && fields.slice(opening).some((field) => /['\u2019\u201d](?:[\s,;|]|$)/.test(field)))
    throw rowError(row, 'has unsupported quotes; use straight double quotes (")');
}

/**
 * Returns a check for the successive batches of a file. It throws INVALID_REQUEST if a file with decimal commas has a
 * value such as `1.200`, which may mean 1200.
 */
function createDecimalMarkCheck(): (rows: readonly TextRow[]) => void {
  let comma: TextRow | undefined;
  let point: TextRow | undefined;
  return (rows) => {
    const find = (mark: RegExp, pattern: RegExp): TextRow | undefined =>
      rows.find(({ text, fields }) => mark.test(text) && fields.some((field) => pattern.test(field)));
    comma ??= find(rows[0]?.separator === ',' ? /"/ : /,/, /^-?\d+,\d+$/);
    point ??= find(/\.\d{3}\b/, /^-?[1-9]\d{0,2}\.\d{3}$/);
    if (comma !== undefined && point !== undefined)
      throw rowError(
        point,
        'has a point in a number, but the file has decimal commas; remove the thousands separators',
      );
  };
}

/** Removes the empty rows, and the empty columns to the left and to the right of the table. */
export function trimTable(all: readonly TextRow[]): readonly TextRow[] {
  const isFilled = (field: string): boolean => field !== '';
  const rows = all.filter(({ fields }) => fields.some(isFilled));
  const start = rows.reduce((min, { fields }) => Math.min(min, fields.findIndex(isFilled)), Number.POSITIVE_INFINITY);
  const end = rows.reduce((max, { fields }) => Math.max(max, fields.findLastIndex(isFilled) + 1), 0);
  return rows.map((row) =>
    start > 0 || row.fields.length > end ? { ...row, fields: row.fields.slice(start, end) } : row,
  );
}

/** Returns the rows from the header at `index` onward, and adds a note if a title precedes the header. */
export function skipTitle(rows: readonly TextRow[], index: number, addNote: AddNote): readonly TextRow[] {
  if (index <= 0) return rows;
  addNote(`skipped the title above the header on line ${rows[index]?.line}`);
  return trimTable(rows.slice(index));
}

/**
 * Returns the index of the column whose name matches, or -1. Earlier patterns take precedence.
 *
 * @param patterns Patterns for the lowercase words of a name, for example `time s` for `Time (s)`.
 */
export function findColumn({ fields }: Pick<TextRow, 'fields'>, ...patterns: readonly RegExp[]): number {
  const names = fields.map((name) => splitWords(name).toLowerCase());
  return patterns.map((pattern) => names.findIndex((name) => pattern.test(name))).find((at) => at >= 0) ?? -1;
}

/** Throws INVALID_REQUEST if the header names a column twice or is repeated, or if a row is wider than the header. */
export function checkHeader(header: TextRow, rows: readonly TextRow[]): void {
  const names = header.fields.filter((name) => name !== '').map((name) => name.toLowerCase());
  if (new Set(names).size < names.length) throw rowError(header, 'names a column twice; give each column its own name');
  for (const row of rows) {
    if (row.text === header.text) throw rowError(row, 'repeats the header; remove this line');
    if (row.fields.slice(header.fields.length).some((value) => value !== ''))
      throw rowError(
        row,
        'has more columns than the header; name every column, and put values that contain the separator in double quotes',
      );
  }
}

/**
 * Splits a name into words and preserves case, because `Mb` and `MB` are different units. For example, `LinkSpeedRaw`
 * becomes `Link Speed Raw`. Both Unicode characters for micro become `u`.
 */
export function splitWords(name: string): string {
  const spaced = name.replaceAll(/[\u00b5\u03bc]/g, 'u').replaceAll(/([a-z\d])(?=[A-Z])/g, '$1 ');
  return spaced.replaceAll(/[^a-z\d]+/gi, ' ').trim();
}

/**
 * Replaces a decimal comma with a point. In a value such as `1,250`, the comma could also separate thousands. Such a
 * value is converted only in a file with semicolons, which spreadsheets write if the comma is their decimal mark.
 */
export function withDecimalPoint(field: string, { separator }: TextRow): string {
  if (!field.includes(',') || (separator !== ';' && /^-?[1-9]\d{0,2},\d{3}(?!\d)/.test(field))) return field;
  return field.replace(/^(-?\d+),(?=\d+(?:e[+-]?\d+)?[^\d,.]*$)/i, '$1.');
}

export function isNumber(text: string | undefined): boolean {
  return text !== undefined && text !== '' && Number.isFinite(Number(text));
}

/** Parses a field of a row as a finite number. Throws INVALID_REQUEST if the field is not a number. */
export function parseNumberField(row: TextRow, column: number, name: string): number {
  const field = row.fields[column] ?? '';
  const text = withDecimalPoint(field, row);
  const value = text === '' ? Number.NaN : Number(text);
  if (Number.isFinite(value)) return value;
  throw lineError(
    row.line,
    `invalid ${name} ${quoteInput(field)}: must be a number without a unit or a thousands separator, for example 1.5`,
  );
}

/** Calls `read`, and adds the line number to a PeersterError that has none. */
export function atLine(line: number | (() => number), read: () => void): void {
  try {
    read();
  } catch (error) {
    if (!(error instanceof PeersterError) || error.metadata['line'] !== undefined) throw error;
    throw lineError(typeof line === 'number' ? line : line(), error.message);
  }
}

/** Creates an INVALID_REQUEST error that quotes a row, followed by the problem. */
export function rowError({ line, text }: TextLine, problem: string): PeersterError {
  return lineError(line, `${quoteInput(text)} ${problem}`);
}

/**
 * Creates an INVALID_REQUEST error for a line of a file. The metadata contains the line number and the description
 * separately, for callers that format their own message.
 */
export function lineError(line: number, message: string): PeersterError {
  return new PeersterError('INVALID_REQUEST', `line ${line}: ${message}`, { line: String(line), description: message });
}
