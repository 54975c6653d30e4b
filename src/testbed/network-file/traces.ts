// Parsers for churn traces (time, node, state) and position traces (time, node, x, y).

import { quoteInput } from '../../text/format.js';
import { DURATION_UNITS } from '../../text/units.js';
import type { AddNote } from '../scenario/checks/problem.js';
import type { MovementPath } from '../scenario/mobility/plan-mobility.js';
import type { TimelineEntry } from '../scenario/timeline/timeline-entry.js';
import {
  checkHeader,
  findColumn,
  isNumber,
  lineError,
  MAX_TITLE_ROWS,
  parseNumberField,
  parseRows,
  rowError,
  skipTitle,
  splitWords,
  type TextRow,
  type TraceTimeOrigin,
  trimTable,
  withDecimalPoint,
} from './text-rows.js';
import { checkTraceFormat } from './unsupported-formats.js';

/** A row of a trace file, with its fields in the standard order and its parsed time, in milliseconds. */
interface TraceRow extends TextRow {
  readonly at: number;
}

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
} as const;

type Column = keyof typeof COLUMN_NAMES;

/** The time units that a header may spell out, in the singular. */
const UNIT_NAMES: ReadonlyMap<string, string> = new Map(
  Object.entries({ microsecond: 'us', millisecond: 'ms', sec: 's', second: 's', minute: 'min', hour: 'h', day: 'd' }),
);

/**
 * Parses the rows of a trace. An optional header such as `time_s node state` names the columns and sets the time unit.
 * Without a unit, times are whole milliseconds and a note is added.
 *
 * @param columns The columns that follow the time in a file without a header.
 * @throws INVALID_REQUEST with the line number if the text is invalid.
 */
function parseTraceRows(
  text: string,
  columns: readonly Column[],
  addNote: AddNote = () => {},
  clock: TraceTimeOrigin = {},
): TraceRow[] {
  const standardHeader = ['time_s', ...columns].join(' ');
  checkTraceFormat(text, standardHeader);
  const { rows, unit } = readColumns(text, ['time', ...columns], addNote);
  const advice = `if the times are in seconds, add the header line "${standardHeader}"`;
  const timed = rows.map((row) => ({ ...row, at: readTime(row, unit, advice) }));
  const [earliest] = timed;
  if (
    earliest !== undefined &&
    unit === undefined &&
    earliest.at >= MIN_UNIX_TIME_MS / 100 &&
    earliest.at < MIN_UNIX_TIME_MS
  )
    throw lineError(earliest.line, `time ${earliest.at} looks like a Unix timestamp in seconds; ${advice}`);
  if (earliest !== undefined && unit === undefined && earliest.at >= MIN_UNIX_TIME_MS * 1_000)
    throw lineError(
      earliest.line,
      `time ${earliest.at} looks like a Unix timestamp in microseconds; add the header line "${['time_us', ...columns].join(' ')}"`,
    );
  if (timed.length > 0 && unit === undefined)
    addNote(`times (${timed[0]?.at} to ${timed.at(-1)?.at}) are interpreted as milliseconds; ${advice}`);
  return sinceStart(timed, addNote, clock);
}

/**
 * Converts Unix timestamps into offsets from the start of the first trace. Throws INVALID_REQUEST if this trace starts
 * before the first trace.
 */
function sinceStart(rows: TraceRow[], addNote: AddNote, clock: TraceTimeOrigin): TraceRow[] {
  const [first, ...others] = rows;
  const earliest = others.reduce((min, row) => (row.at < (min?.at ?? 0) ? row : min), first);
  if (earliest === undefined || earliest.at < MIN_UNIX_TIME_MS) return rows;
  const { at } = earliest;
  const start = (clock.start ??= at);
  if (at < start)
    throw rowError(
      earliest,
      `is ${start - at} ms before time 0, which is the start of the first trace; list this trace first`,
    );
  addNote(`times are Unix timestamps and are measured from the start of the first trace (${start} ms)`);
  return rows.map((row) => ({ ...row, at: row.at - start }));
}

/** Returns the data rows with the given columns in order, and the time unit if the header names one. */
function readColumns(
  text: string,
  columns: readonly Column[],
  addNote: AddNote,
): { readonly rows: readonly TextRow[]; readonly unit: string | undefined } {
  const findColumns = (row: TextRow): number[] => columns.map((column) => findColumn(row, ...COLUMN_NAMES[column]));
  const findHeader = (rows: readonly TextRow[]): number =>
    rows.slice(0, MAX_TITLE_ROWS).findLastIndex((row) => !findColumns(row).includes(-1));
  // Prefer the reading in which the most rows have the expected number of fields and a numeric time.
  const rateReading = (rows: readonly TextRow[]): number => {
    const header = rows[findHeader(rows)];
    const [width, time = 0] = header === undefined ? [columns.length] : [header.fields.length, findColumns(header)[0]];
    const fits = (row: TextRow): boolean =>
      row.fields.length === width && isNumber(withDecimalPoint(row.fields[time] as string, row));
    return 4 * rows.filter(fits).length + 2 * Number(header !== undefined) + Number(rows[0]?.separator !== ' ');
  };
  const all = trimTable(parseRows(text, rateReading));
  const headerAt = findHeader(all);
  const early = all.slice(0, Math.max(0, headerAt)).find(({ fields }) => fields.length > 2 && isNumber(fields[0]));
  if (early !== undefined) throw rowError(early, 'precedes the header; keep one header, at the top');
  if (headerAt < 0) {
    const named = all.slice(0, MAX_TITLE_ROWS).find((row) => findColumns(row)[0] !== -1 && !row.fields.some(isNumber));
    if (named !== undefined)
      throw rowError(
        named,
        `lacks the column "${columns[findColumns(named).indexOf(-1)]}"; a header needs the columns ${columns.join(', ')}`,
      );
    // NumPy writes the header as a comment.
    const [, commented = ''] = /^#\s*(time[_ ]\(?\w+\)?)[\s,;]+node\b/i.exec(text) ?? [];
    const unit = unitOf(commented);
    return { rows: all, unit: DURATION_UNITS.factors.has(unit ?? '') ? unit : undefined };
  }
  const [header, ...rows] = skipTitle(all, headerAt, addNote) as [TextRow, ...TextRow[]];
  checkHeader(header, rows);
  const indexes = findColumns(header);
  const ignored = header.fields.filter((name, at) => name !== '' && !indexes.includes(at));
  if (ignored.length > 0) addNote(`ignored columns: ${quoteInput(ignored.join(', '))}`);
  const unit = unitOf(header.fields[indexes[0] as number] as string);
  if (unit !== undefined && !DURATION_UNITS.factors.has(unit))
    throw rowError(header, `has the unknown time unit ${quoteInput(unit)}; valid units: ${DURATION_UNITS.names}`);
  return { rows: rows.map((row) => ({ ...row, fields: indexes.map((at) => row.fields[at] ?? '') })), unit };
}

/** Returns the unit in the name of a time column, for example `s` for `time_s` and for `Time in seconds`. */
function unitOf(name: string): string | undefined {
  const [, unit] = /^(?:time(?: ?stamp)?|t)(?: in)? (?!stamp$)(.+)/.exec(splitWords(name).toLowerCase()) ?? [];
  return unit && (UNIT_NAMES.get(unit.replace(/s$/, '')) ?? unit);
}

function readTime(row: TextRow, unit: string | undefined, advice: string): number {
  const time = parseNumberField(row, 0, 'time');
  const msPerUnit = DURATION_UNITS.factors.get(unit ?? '');
  const ms = msPerUnit === undefined || msPerUnit === 1 ? time : Math.round(time * msPerUnit);
  if (!Number.isSafeInteger(ms) || ms < 0)
    throw lineError(row.line, `invalid time ${time}: must be a non-negative whole number of milliseconds; ${advice}`);
  return ms;
}

/**
 * Parses a churn trace into timeline entries. Each line contains a time, a node and `up` or `down`, in time order.
 *
 * A node whose first line is `up` at a time after 0 is down from time 0. All other nodes are running until their first
 * line. Restarted nodes keep their in-memory state.
 *
 * @throws INVALID_REQUEST with the line number if the text is invalid.
 */
export function parseChurnTrace(text: string, addNote?: AddNote, clock?: TraceTimeOrigin): TimelineEntry[] {
  const states = new Map<string, TextRow>();
  const entries: TimelineEntry[] = [];
  let previous = 0;
  for (const row of parseTraceRows(text, ['node', 'state'], addNote, clock)) {
    if (row.at < previous)
      throw lineError(
        row.line,
        `time ${row.at} ms is earlier than the previous time, ${previous} ms; sort the lines by time`,
      );
    previous = row.at;
    entries.push(...toEntries(row, states));
  }
  return entries;
}

function toEntries(row: TraceRow, states: Map<string, TextRow>): TimelineEntry[] {
  const { at } = row;
  const [, name = ''] = row.fields;
  const state = row.fields[2]?.toLowerCase();
  if (row.fields.length !== 3 || name === '' || (state !== 'up' && state !== 'down')) {
    throw rowError(row, 'must have a time, a node and "up" or "down", for example "1000 n1 down"');
  }
  const last = states.get(name);
  if (last !== undefined && last.fields[2]?.toLowerCase() === state)
    throw lineError(row.line, `${name} is already ${state} (see line ${last.line})`);
  states.set(name, row);
  const nodes = [name];
  const crash = (ms: number): TimelineEntry => ({ at: ms, action: { do: 'crash', nodes } });
  if (state === 'down') return [crash(at)];
  const restart: TimelineEntry = { at, action: { do: 'restart', nodes, memory: 'kept' } };
  if (last !== undefined) return [restart];
  return at === 0 ? [] : [crash(0), restart];
}

/**
 * Parses a position trace into one path per node. Each line contains a time, a node, x and y. The lines of each node
 * must be in time order.
 *
 * @throws INVALID_REQUEST with the line number if the text is invalid.
 */
export function parsePositionTrace(text: string, addNote?: AddNote, clock?: TraceTimeOrigin): MovementPath[] {
  const paths = new Map<string, number[]>();
  for (const row of parseTraceRows(text, ['node', 'x', 'y'], addNote, clock)) {
    const [, node = ''] = row.fields;
    if (row.fields.length !== 4 || node === '')
      throw rowError(row, 'must have a time, a node, x and y, for example "1000 n1 20 5"');
    const waypoints = paths.get(node) ?? [];
    const last = waypoints.at(-3) ?? -1;
    if (row.at <= last)
      throw lineError(
        row.line,
        `${node} has a position at ${row.at} ms after a position at ${last} ms; sort the lines of each node by time`,
      );
    paths.set(node, waypoints);
    waypoints.push(row.at, parseNumberField(row, 2, 'x'), parseNumberField(row, 3, 'y'));
  }
  const all = [...paths].map(([node, waypoints]) => ({ node, waypoints }));
  notePartialPaths(all, addNote);
  return all;
}

/** Adds a note if nodes enter or leave the trace, as cars do in a traffic simulation, because they keep running. */
function notePartialPaths(paths: readonly MovementPath[], addNote?: AddNote): void {
  const spans = paths.map(({ node, waypoints }) => ({
    node,
    from: waypoints[0] ?? 0,
    to: waypoints.at(-3) ?? 0,
  }));
  const end = spans.reduce((latest, { to }) => Math.max(latest, to), 0);
  const partial = spans.filter(({ from, to }) => from > 0 || to < end);
  const [first] = partial;
  if (first === undefined) return;
  addNote?.(
    `the positions of ${partial.length} of ${paths.length} nodes cover only part of the trace (for example, ${first.node} from ${first.from} to ${first.to} ms); nodes stand still and keep gossiping before their first and after their last position; use a churn trace to take them down at those times`,
  );
}
