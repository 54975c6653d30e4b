// Reads contact traces: the CONN events of the ONE simulator, or a table with a start, an end and two nodes.

import { invalidRequest } from '../../core/protocol/errors.js';
import { formatCount } from '../../text/format.js';
import type { AddNote } from '../scenario/checks/problem.js';
import type { ContactTrace } from '../scenario/mobility/plan-mobility.js';
import { pairKey } from '../scenario/timeline/plan-timeline.js';
import type { TimelineEntry } from '../scenario/timeline/timeline-entry.js';
import { rowError, type TextLine, type TraceTimeOrigin } from './text-rows.js';
import { filledLines, forEachLine, readTraceTable, secondsToMs, unixStartOf, wordsOf } from './traces.js';

/** Two nodes, with the number of their open contacts. */
interface Pair {
  readonly ends: readonly [string, string];
  open: number;
  isLinked: boolean;
}

/** The start or the end of a contact. */
interface ContactEvent {
  readonly at: number;
  readonly pair: Pair;
  readonly isUp: boolean;
}

type AddEvent = (line: TextLine, at: number, a: string, b: string, isUp: boolean) => void;

/** Matches the ONE's events about messages, which can share a file with the contacts. */
const MESSAGE_EVENT = /^\s*[\d.]+\s+(?:(?:C|S|DE|A)\s+\S+|DR|R)\s+\S+\s+\S/;

/**
 * Parses a contact trace, whose lines can have any order. Two nodes are linked while any of their contacts is open.
 *
 * @throws INVALID_REQUEST with the line number if the text is invalid.
 */
export function parseContactTrace(
  text: string,
  addNote: AddNote = () => {},
  clock: TraceTimeOrigin = {},
): ContactTrace {
  const pairs = new Map<string, Pair>();
  const events: ContactEvent[] = [];
  const add: AddEvent = (line, at, a, b, isUp) => {
    if (a === b) throw rowError(line, `is a contact of ${a} with itself; check the order of the columns`);
    let pair = pairs.get(pairKey(a, b));
    if (pair === undefined) pairs.set(pairKey(a, b), (pair = { ends: [a, b], open: 0, isLinked: false }));
    events.push({ at, pair, isUp });
  };
  const [{ text: first } = { text: '' }] = filledLines(text);
  const read = /^\s*\S+\s+CONN\b/.test(first) || MESSAGE_EVENT.test(first) ? readOneEvents : readTable;
  const start = read(text, add, addNote, clock);
  if (events.length === 0) throw invalidRequest('the trace has no contacts');
  const nodes = [...new Set([...pairs.values()].flatMap(({ ends }) => ends))];
  return { kind: 'contacts', nodes, entries: toLinkChanges(events, start, addNote) };
}

/** Reads lines of the form `time CONN node node up|down [interface]`. Returns the time at which the run starts. */
function readOneEvents(text: string, add: AddEvent, addNote: AddNote, clock: TraceTimeOrigin): number {
  let earliest: (TextLine & { at: number }) | undefined;
  let ignored = 0;
  forEachLine(text, (line) => {
    if (MESSAGE_EVENT.test(line.text)) return void ignored++;
    const [time, kind, a = '', b = '', state = ''] = wordsOf(line.text);
    if (kind !== 'CONN' || !/^(?:up|down)$/i.test(state))
      throw rowError(line, 'must have a time, "CONN", two nodes and "up" or "down", for example "1.5 CONN 3 7 up"');
    const at = secondsToMs(time);
    if (earliest === undefined || at < earliest.at) earliest = { ...line, at };
    add(line, Math.round(at), a, b, state.toLowerCase() === 'up');
  });
  if (ignored > 0) addNote(`ignored ${formatCount(ignored, 'message event')}; use "workload" to publish messages`);
  return earliest === undefined ? 0 : Math.round(unixStartOf(earliest, addNote, clock));
}

function readTable(text: string, add: AddEvent, addNote: AddNote, clock: TraceTimeOrigin): number {
  const table = {
    columns: ['start', 'end', 'node1', 'node2'],
    content: 'a start, an end and two nodes, for example "1000 4000 n1 n2"',
  } as const;
  return readTraceTable(text, table, addNote, clock, (row, start, end) => {
    if (end < start) throw rowError(row, 'ends before it starts; check the order of the columns');
    const [, , a, b] = row.fields as [string, string, string, string];
    add(row, start, a, b, true);
    add(row, end, a, b, false);
  });
}

/** Returns the net change of each link at each time, so that a link stays up if one contact starts as another ends. */
function toLinkChanges(events: ContactEvent[], start: number, addNote: AddNote): TimelineEntry[] {
  const entries: TimelineEntry[] = [];
  const touched = new Set<Pair>();
  let [unmatched, instant] = [0, 0];
  events.sort((one, other) => one.at - other.at);
  for (const [index, { at, pair, isUp }] of events.entries()) {
    if (isUp || pair.open > 0) {
      pair.open += isUp ? 1 : -1;
      touched.add(pair);
    } else unmatched++;
    if (events[index + 1]?.at === at) continue;
    for (const each of touched) {
      const isLinked = each.open > 0;
      if (isLinked !== each.isLinked)
        entries.push({ at: at - start, action: { do: isLinked ? 'link' : 'unlink', ends: each.ends } });
      else if (!isLinked) instant++;
      each.isLinked = isLinked;
    }
    touched.clear();
  }
  if (unmatched > 0) addNote(`ignored ${formatCount(unmatched, '"down" event')} without an open contact`);
  if (instant > 0) addNote(`ignored ${formatCount(instant, 'contact')} without a duration`);
  return entries;
}
