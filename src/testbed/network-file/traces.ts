// What the readers of traces share: tables with a time in each row, lines of words, and times. Also parses churn traces.

import { invalidRequest } from '../../core/protocol/errors.js';
import { quoteInput } from '../../text/format.js';
import { DURATION_UNITS } from '../../text/units.js';
import type { AddNote } from '../scenario/checks/problem.js';
import type { TimelineEntry } from '../scenario/timeline/timeline-entry.js';
import {
  atLine,
  checkHeader,
  dataLines,
  findColumn,
  isNumber,
  lineError,
  MAX_TITLE_ROWS,
  parseNumberField,
  parseRowBatches,
  rowError,
  skipTitle,
  splitWords,
  type TextLine,
  type TextRow,
  type TraceTimeOrigin,
  trimTable,
  withDecimalPoint,
} from './text-rows.js';
import { checkTraceFormat } from './unsupported-formats.js';

/** A line of a trace file with its parsed time, in milliseconds. */
type TimedLine = TextLine & { readonly at: number };

/**
 * Smallest time, in milliseconds, that is interpreted as a Unix timestamp instead of an offset from the start of the
 * run.
 */
const MIN_UNIX_TIME_MS = 1e11;

/** The names of each column in a header, in order of preference. */
const COLUMN_NAMES = {
  time: [/^time(?: ?stamp)?\b/, /^t\b/],
  node: [/^node(?: name| id)?$/, /^(?:name|host|peer)$/, /^id$/],
  state: [/^state$/, /^(?:status|event)$/],
  x: [/^x$/, /^x\b/],
  y: [/^y$/, /^y\b/],
  start: [/^(?:t |time )?(?:start|begin)\b/],
  end: [/^(?:t |time )?(?:end|stop)\b/],
  node1: [
    /^(?:(?:node|host|peer|id|device|user) ?(?:1|a|i)|a|i|u)(?: id)?$/,
    /^(?:source|src|from|node)(?: node| id)?$/,
  ],
  node2: [
    /^(?:(?:node|host|peer|id|device|user) ?(?:2|b|j)|b|j|v)(?: id)?$/,
    /^(?:target|dst|dest|destination|to|peer)(?: node| id)?$/,
  ],
} as const;

type Column = keyof typeof COLUMN_NAMES;

/** The time units that a header may spell out, in the singular. */
const UNIT_NAMES: ReadonlyMap<string, string> = new Map(
  Object.entries({ microsecond: 'us', millisecond: 'ms', sec: 's', second: 's', minute: 'min', hour: 'h', day: 'd' }),
);

/** The keys that a network file can set next to the path of a trace. */
export interface TraceOptions {
  /** The names of a table's columns, which replace its header. */
  readonly columns?: readonly string[] | undefined;
  /** Duration of a sighting in a contact table, in milliseconds. */
  readonly duration?: number | undefined;
}

/** One kind of table. */
interface TraceTable extends TraceOptions {
  /** The sets of columns that the table can have, in order of preference. The times come first in each set. */
  readonly forms: readonly (readonly Column[])[];
  /** What a row must have, for errors. */
  readonly content: string;
  /** Further advice for a file without a header whose rows have only numbers, and may therefore have another format. */
  readonly otherwise?: string;
}

/** How one file arranges a table. */
interface Layout {
  /** Returns the data rows of a batch, with their fields in the standard order. */
  readonly select: (rows: readonly TextRow[]) => readonly TextRow[];
  /** The milliseconds per unit of each time column. */
  readonly scales: readonly number[];
}

/**
 * Reads a table row by row. Either `table.columns` or a header such as `time_s node state` must name the columns and
 * the time unit.
 *
 * @param onRow Receives each row with its fields in the standard order, and its times in milliseconds.
 * @returns The time in the file at which the run starts, which the caller must subtract from all times.
 * @throws INVALID_REQUEST with the line number if the text is invalid.
 */
export function readTraceTable(
  text: string,
  table: TraceTable,
  addNote: AddNote,
  clock: TraceTimeOrigin,
  onRow: (row: TextRow, at: number, end: number | undefined) => void,
): number {
  checkTraceFormat(text, (table.forms[0] ?? []).map(inSeconds).join(' '));
  const commented = readCommentedHeader(text, table);
  let layout: Layout | undefined;
  let earliest: TimedLine | undefined;
  for (const batch of parseRowBatches(text, (rows) => rateReading(rows, table, commented))) {
    if (layout === undefined && trimTable(batch).length === 0) continue;
    const { select, scales } = (layout ??= findLayout(batch, table, commented, addNote));
    for (const row of select(batch)) {
      const [at = 0, end] = scales.map((scale, column) => readTime(row, column, scale));
      if (row.fields.includes('')) throw rowError(row, `must have ${table.content}`);
      if (earliest === undefined || at < earliest.at) earliest = { ...row, at };
      onRow(row, at, end);
    }
  }
  return earliest === undefined ? 0 : unixStartOf(earliest, addNote, clock);
}

/**
 * Returns the start of the first trace if a trace has Unix timestamps, and 0 otherwise. Throws INVALID_REQUEST if this
 * trace starts before the first trace.
 */
export function unixStartOf(earliest: TimedLine, addNote: AddNote, clock: TraceTimeOrigin): number {
  const { at } = earliest;
  if (at < MIN_UNIX_TIME_MS) return 0;
  const start = (clock.start ??= at);
  if (at < start)
    throw rowError(
      earliest,
      `is ${start - at} ms before time 0, which is the start of the first trace; list this trace first`,
    );
  addNote(`times are Unix timestamps and are measured from the start of the first trace (${start} ms)`);
  return start;
}

const isTime = (column: Column): boolean => column === 'time' || column === 'start' || column === 'end';
const isFilled = (field: string): boolean => field !== '';
const inSeconds = (column: Column): string => (isTime(column) ? `${column}_s` : column);
const formatColumnsKey = (names: readonly string[]): string => `"columns: [${names.join(', ')}]"`;

type Names = readonly string[];

function findColumns(fields: Names, form: readonly Column[]): number[] {
  return form.map((column) => findColumn({ fields }, ...COLUMN_NAMES[column]));
}

/** Returns the first set of columns that the names include. */
function findForm(names: Names, { forms }: TraceTable): readonly Column[] | undefined {
  return forms.find((form) => !findColumns(names, form).includes(-1));
}

function findHeader(rows: readonly TextRow[], table: TraceTable): TextRow | undefined {
  return rows.slice(0, MAX_TITLE_ROWS).findLast(({ fields }) => findForm(fields, table) !== undefined);
}

/** Returns the names in the first line if that line is a header in a comment, as NumPy writes it. */
function readCommentedHeader(text: string, table: TraceTable): Names | undefined {
  const line = /^#(.*)/.exec(text)?.[1]?.trim() ?? '';
  const names = line.split(/[,;\t]/.test(line) ? /[,;\t]/ : / +(?![ ([])/);
  return findForm(names, table) && names;
}

/** Prefers the reading in which the most rows have all columns and a numeric time. */
function rateReading(rows: readonly TextRow[], table: TraceTable, commented: Names | undefined): number {
  const header = findHeader(rows, table);
  const names = table.columns ?? header?.fields ?? commented ?? table.forms.at(-1) ?? [];
  const [time = 0] = findColumns(names, findForm(names, table) ?? []);
  const fits = (row: TextRow): boolean => row.fields.length >= names.length && hasNumber(row, time);
  return 4 * rows.filter(fits).length + 2 * Number(header !== undefined) + Number(rows[0]?.separator !== ' ');
}

function hasNumber(row: TextRow, column: number): boolean {
  return isNumber(withDecimalPoint(row.fields[column] ?? '', row));
}

/** Finds the columns and the first data row in the first rows of a file. */
function findLayout(
  first: readonly TextRow[],
  table: TraceTable,
  commented: Names | undefined,
  addNote: AddNote,
): Layout {
  const all = trimTable(first);
  const header = table.columns === undefined ? findHeader(all, table) : undefined;
  const names = table.columns ?? header?.fields ?? commented ?? throwMissingColumns(all, table);
  const form = findForm(names, table);
  if (form === undefined) throw invalidRequest(`"columns" ${describeMissingColumn(names, table)}`);
  const indexes = findColumns(names, form);
  const scales = readScales(names, form, indexes);
  const dataAt = header === undefined ? findFirstData(all, indexes[0] as number) : all.indexOf(header) + 1;
  const replaced = header === undefined ? all[dataAt - 1] : undefined;
  if (replaced !== undefined) {
    const named = findColumns(replaced.fields, form);
    if (!named.includes(-1) && named.indexOf(indexes[0] as number) > 0)
      throw rowError(replaced, 'has another order than "columns"; list the names in the order of this header');
    addNote(`skipped ${quoteInput(replaced.text)} as a header or a title`);
  }
  if (header !== undefined) {
    const early = all.slice(0, dataAt - 1).find(({ fields }) => fields.length > 2 && isNumber(fields[0]));
    if (early !== undefined) throw rowError(early, 'precedes the header; keep one header, at the top');
    skipTitle(all, dataAt - 1, addNote);
  }
  const ignored = names.filter((name, at) => name !== '' && name !== '_' && !indexes.includes(at));
  if (ignored.length > 0) addNote(`ignored columns: ${quoteInput(ignored.join(', '))}`);
  // `all` lacks the empty columns to the left of the table, but the batches have them.
  const top = (header ?? all[dataAt]) as TextRow;
  const untrimmed = first.find(({ line }) => line === top.line) as TextRow;
  const indent = untrimmed.fields.findIndex(isFilled) - top.fields.findIndex(isFilled);
  const width = Math.max(untrimmed.fields.length, indent + names.length);
  return {
    select(batch) {
      const rows = batch.filter((row) => row.line >= top.line + Number(top === header) && row.fields.some(isFilled));
      if (header !== undefined) checkHeader(untrimmed, rows);
      const wide = rows.find(({ fields }) => fields.findLastIndex(isFilled) >= width);
      if (wide !== undefined)
        throw rowError(wide, 'has more columns than the first row; put values with the separator in double quotes');
      return rows.map(({ line, text, separator, fields }) => ({
        line,
        text,
        separator,
        fields: indexes.map((at) => fields[indent + at] ?? ''),
      }));
    },
    scales,
  };
}

/** Skips a title and a header that `columns` replaces. A row that shares a value with a later row is data with a bad time. */
function findFirstData(rows: readonly TextRow[], timeColumn: number): number {
  const isData = (row: TextRow): boolean =>
    hasNumber(row, timeColumn) ||
    rows.some((other) => other !== row && row.fields.some((field, at) => field !== '' && other.fields[at] === field));
  return Math.max(0, rows.slice(0, MAX_TITLE_ROWS).findIndex(isData));
}

function throwMissingColumns(rows: readonly TextRow[], table: TraceTable): never {
  const keys = table.forms.map((form) => formatColumnsKey(form.map(inSeconds))).join(' or ');
  const advice = `add ${keys} next to the path, with the names in the order of your columns and with your unit of time`;
  const named = rows.slice(0, MAX_TITLE_ROWS).find(({ fields }) => fields.length > 2 && !fields.some(isNumber));
  const otherwise = (rows[0]?.fields.every(isNumber) && table.otherwise) || '';
  if (named === undefined) throw invalidRequest(`the table does not name its columns; ${advice}${otherwise}`);
  throw rowError(named, `${describeMissingColumn(named.fields, table)}; correct the header, or ${advice}`);
}

function describeMissingColumn(names: Names, { forms }: TraceTable): string {
  const missing = forms.map((form) => form.filter((column) => findColumns(names, [column])[0] === -1));
  const [column] = missing.reduce((fewest, each) => (each.length < fewest.length ? each : fewest));
  return `lacks the column "${column}"`;
}

/** Returns the milliseconds per unit of each time column. A start and an end need only one unit between them. */
function readScales(names: Names, form: readonly Column[], indexes: readonly number[]): number[] {
  const times = form.filter(isTime).map((_, at) => names[indexes[at] as number] as string);
  const units = times.map(unitOf);
  return units.map((own, at) => {
    const unit = own ?? units[0] ?? units[1];
    const scale = DURATION_UNITS.factors.get(unit ?? '');
    if (scale !== undefined) return scale;
    const stated = names.slice(0, Math.max(...indexes) + 1).map((_, index) => form[indexes.indexOf(index)]);
    const key = formatColumnsKey(stated.map((column) => (column === undefined ? '_' : inSeconds(column))));
    const problem = unit === undefined ? 'has no time unit' : `has the unknown time unit ${quoteInput(unit)}`;
    throw invalidRequest(
      `the column ${quoteInput(times[at] as string)} ${problem}; if the times are in seconds, rename it to "${form[at]}_s", or set ${key} next to the path; valid units: ${DURATION_UNITS.names}`,
    );
  });
}

/** Returns the unit in the name of a time column, for example `s` for `time_s`, `start_s` and `Time in seconds`. */
function unitOf(name: string): string | undefined {
  const words = splitWords(name).toLowerCase();
  const unit = words.replace(/^(?:(?:time ?stamp|time|t|start|begin|end|stop|in)(?: |$))+/, '');
  return unit === '' || unit === words ? undefined : (UNIT_NAMES.get(unit.replace(/s$/, '')) ?? unit);
}

function readTime(row: TextRow, column: number, scale: number): number {
  const time = parseNumberField(row, column, 'time');
  const ms = scale === 1 ? time : Math.round(time * scale);
  if (time < 0) throw lineError(row.line, `invalid time ${time}: must not be negative`);
  if (!Number.isSafeInteger(ms))
    throw lineError(row.line, `invalid time ${time}: must be a whole number of milliseconds; check the time unit`);
  return ms;
}

/** Yields the lines that are not blank or comments. Unlike in a table, a line of tabs is blank too. */
export function* filledLines(text: string): Generator<TextLine> {
  for (const line of dataLines(text)) if (line.text.trim() !== '') yield line;
}

/** Calls `read` with each line that is not blank or a comment. Errors get the line number. */
export function forEachLine(text: string, read: (line: TextLine) => void): void {
  for (const line of filledLines(text)) atLine(line.line, () => read(line));
}

export function wordsOf(text: string): string[] {
  return text.trim().split(/\s+/);
}

/** Parses a finite number. Throws INVALID_REQUEST with `name` otherwise. */
export function toNumber(word: string | undefined, name: string): number {
  const value = Number(word || Number.NaN);
  if (Number.isFinite(value)) return value;
  throw invalidRequest(`invalid ${name} ${quoteInput(word ?? '')}: must be a number`);
}

/** Converts seconds to milliseconds. Rounding to microseconds turns 1.1 s into exactly 1,100 ms. */
export function secondsToMs(word: string | undefined): number {
  const microseconds = Math.round(toNumber(word, 'time') * 1e6);
  if (microseconds >= 0 && Number.isSafeInteger(microseconds)) return microseconds / 1_000;
  throw invalidRequest(`invalid time ${word}: must be a non-negative number of seconds below 9 billion`);
}

const CHURN_TABLE = {
  forms: [['time', 'node', 'state']],
  content: 'a time, a node and "up" or "down"',
} as const;

/**
 * Parses a churn trace into timeline entries. Each line contains a time, a node and `up` or `down`, in time order.
 *
 * A node whose first line is `up` at a time after 0 is down from time 0. All other nodes are running until their first
 * line.
 *
 * @throws INVALID_REQUEST with the line number if the text is invalid.
 */
export function parseChurnTrace(
  text: string,
  addNote: AddNote = () => {},
  clock: TraceTimeOrigin = {},
  options: TraceOptions = {},
): TimelineEntry[] {
  const rows: (TextRow & TimedLine)[] = [];
  const start = readTraceTable(text, { ...CHURN_TABLE, ...options }, addNote, clock, (row, at) =>
    rows.push({ ...row, at }),
  );
  const states = new Map<string, TextRow>();
  const entries: TimelineEntry[] = [];
  let previous = 0;
  for (const row of rows) {
    if (row.at < previous)
      throw lineError(
        row.line,
        `time ${row.at} ms is earlier than the previous time, ${previous} ms; sort the lines by time`,
      );
    previous = row.at;
    entries.push(...toEntries(row, row.at - start, states));
  }
  return entries;
}

function toEntries(row: TextRow, at: number, states: Map<string, TextRow>): TimelineEntry[] {
  const [, name = ''] = row.fields;
  const state = row.fields[2]?.toLowerCase();
  if (state !== 'up' && state !== 'down') throw rowError(row, `must have ${CHURN_TABLE.content}`);
  const last = states.get(name);
  if (last !== undefined && last.fields[2]?.toLowerCase() === state)
    throw lineError(row.line, `${name} is already ${state} (see line ${last.line})`);
  states.set(name, row);
  const nodes = [name];
  const crash = (ms: number): TimelineEntry => ({ at: ms, action: { do: 'crash', nodes } });
  if (state === 'down') return [crash(at)];
  const restart: TimelineEntry = { at, action: { do: 'restart', nodes, memory: 'lost' } };
  if (last !== undefined) return [restart];
  return at === 0 ? [] : [crash(0), restart];
}
