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

/** One kind of table. */
interface TraceTable {
  /** The columns in the order of a file without a header. The times come first. */
  readonly columns: readonly Column[];
  /** What a row must have, for errors. */
  readonly content: string;
}

/** How one file arranges a table. */
interface Layout {
  /** Returns the data rows of a batch, with their fields in the standard order. */
  readonly select: (rows: readonly TextRow[]) => readonly TextRow[];
  /** The unit of each time column. Without a unit, times are whole milliseconds. */
  readonly units: readonly (string | undefined)[];
  /** Returns advice on how to declare that the times have a unit. */
  readonly adviseUnit: (unit: string) => string;
}

/**
 * Reads a table row by row. An optional header such as `time_s node state` names the columns and sets the time unit.
 *
 * @param onRow Receives each row with its fields in the standard order, and its first and last time in milliseconds.
 * @returns The time in the file at which the run starts, which the caller must subtract from all times.
 * @throws INVALID_REQUEST with the line number if the text is invalid.
 */
export function readTraceTable(
  text: string,
  { columns, content }: TraceTable,
  addNote: AddNote,
  clock: TraceTimeOrigin,
  onRow: (row: TextRow, at: number, end: number) => void,
): number {
  checkTraceFormat(text, nameColumns(columns, 's').join(' '));
  let layout: Layout | undefined;
  let earliest: TimedLine | undefined;
  let [latest, advice] = [0, ''];
  for (const batch of parseRowBatches(text, (rows) => rateReading(rows, columns))) {
    const { select, units, adviseUnit } = (layout ??= findLayout(text, batch, columns, addNote));
    advice ||= `if the times are in seconds, ${adviseUnit('s')}`;
    for (const row of select(batch)) {
      if (row.fields.length > columns.length) throw rowError(row, `has more columns than ${content}; ${advice}`);
      const at = readTime(row, 0, units[0], advice);
      if (row.fields.length < columns.length || row.fields.includes('')) throw rowError(row, `must have ${content}`);
      const end = units.length > 1 ? readTime(row, 1, units[1], advice) : at;
      if (earliest === undefined || at < earliest.at) earliest = { ...row, at };
      latest = Math.max(latest, end);
      onRow(row, at, end);
    }
  }
  if (layout === undefined || earliest === undefined) return 0;
  if (layout.units[0] === undefined) {
    const { line, at } = earliest;
    if (at >= MIN_UNIX_TIME_MS / 100 && at < MIN_UNIX_TIME_MS)
      throw lineError(line, `time ${at} looks like a Unix timestamp in seconds; ${advice}`);
    if (at >= MIN_UNIX_TIME_MS * 1_000)
      throw lineError(line, `time ${at} looks like a Unix timestamp in microseconds; ${layout.adviseUnit('us')}`);
    addNote(`times (${at} to ${latest}) are interpreted as milliseconds; ${advice}`);
  }
  return unixStartOf(earliest, addNote, clock);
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

function nameColumns(columns: readonly Column[], unit: string): string[] {
  return columns.map((column) => (isTime(column) ? `${column}_${unit}` : column));
}

function findColumns(row: TextRow, columns: readonly Column[]): number[] {
  return columns.map((column) => findColumn(row, ...COLUMN_NAMES[column]));
}

function findHeader(rows: readonly TextRow[], columns: readonly Column[]): number {
  return rows.slice(0, MAX_TITLE_ROWS).findLastIndex((row) => !findColumns(row, columns).includes(-1));
}

/** Prefers the reading in which the most rows have the expected number of fields and a numeric time. */
function rateReading(rows: readonly TextRow[], columns: readonly Column[]): number {
  const header = rows[findHeader(rows, columns)];
  const [width, time = 0] =
    header === undefined ? [columns.length] : [header.fields.length, findColumns(header, columns)[0]];
  const fits = (row: TextRow): boolean =>
    row.fields.length === width && isNumber(withDecimalPoint(row.fields[time] as string, row));
  return 4 * rows.filter(fits).length + 2 * Number(header !== undefined) + Number(rows[0]?.separator !== ' ');
}

/** Finds the header and the time units in the first rows of a file. */
function findLayout(text: string, first: readonly TextRow[], columns: readonly Column[], addNote: AddNote): Layout {
  const all = trimTable(first);
  const headerAt = findHeader(all, columns);
  if (headerAt < 0) return layoutWithoutHeader(text, first, columns);
  const early = all.slice(0, headerAt).find(({ fields }) => fields.length > 2 && isNumber(fields[0]));
  if (early !== undefined) throw rowError(early, 'precedes the header; keep one header, at the top');
  const { line } = skipTitle(all, headerAt, addNote)[0] as TextRow;
  const header = first.find((row) => row.line === line) as TextRow;
  const indexes = findColumns(header, columns);
  const ignored = header.fields.filter((name, at) => name !== '' && !indexes.includes(at));
  if (ignored.length > 0) addNote(`ignored columns: ${quoteInput(ignored.join(', '))}`);
  const times = columns.filter(isTime).map((_, at) => header.fields[indexes[at] as number] as string);
  const units = times.map(unitOf);
  const unknown = units.find((unit) => unit !== undefined && !DURATION_UNITS.factors.has(unit));
  if (unknown !== undefined)
    throw rowError(header, `has the unknown time unit ${quoteInput(unknown)}; valid units: ${DURATION_UNITS.names}`);
  return {
    select(batch) {
      const rows = batch.filter((row) => row.line > line && row.fields.some(isFilled));
      checkHeader(header, rows);
      return rows.map((row) => ({
        line: row.line,
        text: row.text,
        separator: row.separator,
        fields: indexes.map((at) => row.fields[at] ?? ''),
      }));
    },
    units: units.map((unit) => unit ?? units[0] ?? units[1]),
    adviseUnit: (unit) => `rename the column ${quoteInput(times[0] as string)} to "${columns[0]}_${unit}"`,
  };
}

function layoutWithoutHeader(text: string, first: readonly TextRow[], columns: readonly Column[]): Layout {
  const named = first
    .slice(0, MAX_TITLE_ROWS)
    .find((row) => findColumns(row, columns)[0] !== -1 && !row.fields.some(isNumber));
  if (named !== undefined)
    throw rowError(
      named,
      `lacks the column "${columns[findColumns(named, columns).indexOf(-1)]}"; a header needs the columns ${columns.join(', ')}`,
    );
  // NumPy writes the header as a comment.
  const [, commented = ''] = /^#\s*((?:time|start)[_ ]\(?\w+\)?)[\s,;]+(?:node|end)/i.exec(text) ?? [];
  const unit = unitOf(commented);
  const { separator = ' ', fields = [] } = first.find((row) => row.fields.some(isFilled)) ?? {};
  const width = trimTable(first).reduce((max, row) => Math.max(max, row.fields.length), columns.length);
  const others = Array.from({ length: width - columns.length }, (_, at) => `extra${at + 1}`);
  const indent = separator.repeat(Math.max(0, fields.findIndex(isFilled)));
  // Published contact tables often start with two numbered nodes, which look like times.
  const order = fields.filter(isFilled).every(isNumber) ? ', with the names in the order of your columns' : '';
  return {
    select: trimTable,
    units: columns.filter(isTime).map(() => (DURATION_UNITS.factors.has(unit ?? '') ? unit : undefined)),
    adviseUnit: (name) =>
      `add the header line "${indent}${[...nameColumns(columns, name), ...others].join(separator)}"${order}`,
  };
}

/** Returns the unit in the name of a time column, for example `s` for `time_s`, `start_s` and `Time in seconds`. */
function unitOf(name: string): string | undefined {
  const words = splitWords(name).toLowerCase();
  const unit = words.replace(/^(?:(?:time ?stamp|time|t|start|begin|end|stop|in)(?: |$))+/, '');
  return unit === '' || unit === words ? undefined : (UNIT_NAMES.get(unit.replace(/s$/, '')) ?? unit);
}

function readTime(row: TextRow, column: number, unit: string | undefined, advice: string): number {
  const time = parseNumberField(row, column, 'time');
  const msPerUnit = DURATION_UNITS.factors.get(unit ?? '');
  const ms = msPerUnit === undefined || msPerUnit === 1 ? time : Math.round(time * msPerUnit);
  if (time < 0) throw lineError(row.line, `invalid time ${time}: must not be negative`);
  if (!Number.isSafeInteger(ms))
    throw lineError(row.line, `invalid time ${time}: must be a non-negative whole number of milliseconds; ${advice}`);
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
  columns: ['time', 'node', 'state'],
  content: 'a time, a node and "up" or "down", for example "1000 n1 down"',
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
): TimelineEntry[] {
  const rows: (TextRow & TimedLine)[] = [];
  const start = readTraceTable(text, CHURN_TABLE, addNote, clock, (row, at) => rows.push({ ...row, at }));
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
