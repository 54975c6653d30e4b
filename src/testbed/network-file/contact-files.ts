// Reads contact traces: the CONN events of the ONE simulator, or a table of contacts or sightings.

import { invalidRequest } from '../../core/protocol/errors.js';
import { formatCount } from '../../text/format.js';
import type { AddNote } from '../scenario/checks/problem.js';
import type { ContactTrace } from '../scenario/mobility/plan-mobility.js';
import { formatNames } from '../scenario/node-patterns.js';
import { pairKey } from '../scenario/timeline/plan-timeline.js';
import type { TimelineEntry } from '../scenario/timeline/timeline-entry.js';
import { rowError, type TextLine, type TraceTimeOrigin } from './text-rows.js';
import {
  filledLines,
  forEachLine,
  readTraceTable,
  secondsToMs,
  type TraceOptions,
  unixStartOf,
  wordsOf,
} from './traces.js';

/** Duration of a table's row whose start equals its end, unless the network file sets `duration`. */
const DEFAULT_SIGHTING_MS = 1_000;

interface Pair {
  readonly ends: readonly [string, string];
  /** The open connections. Each row of a table is a connection, and so is each interface in CONN lines. */
  readonly open: Set<Connection>;
  isLinked: boolean;
}

/** The line number of a table's row, or the name of an interface. */
type Connection = number | string;

/** The start or the end of a contact. */
interface ContactEvent {
  readonly at: number;
  readonly pair: Pair;
  readonly connection: Connection;
  readonly isUp: boolean;
}

type AddEvent = (at: number, a: string, b: string, connection: Connection, isUp: boolean) => void;

/** Matches the ONE's events about messages, which share its event files and its EventLogReport with the contacts. */
const MESSAGE_EVENT = /^\s*[\d.E]+\s+(?:C|S|DE|A|DR|R)\s+\S+\s+\S/;

/**
 * Parses a contact trace, whose lines can have any order. Two nodes are linked while any of their contacts is open.
 *
 * @throws INVALID_REQUEST with the line number if the text is invalid.
 */
export function parseContactTrace(
  text: string,
  addNote: AddNote = () => {},
  clock: TraceTimeOrigin = {},
  options: TraceOptions = {},
): ContactTrace {
  const pairs = new Map<string, Pair>();
  const events: ContactEvent[] = [];
  let ownContacts = 0;
  const add: AddEvent = (at, a, b, connection, isUp) => {
    if (a === b) return void (ownContacts += Number(isUp));
    let pair = pairs.get(pairKey(a, b));
    if (pair === undefined) pairs.set(pairKey(a, b), (pair = { ends: [a, b], open: new Set(), isLinked: false }));
    events.push({ at, pair, connection, isUp });
  };
  const [{ text: first } = { text: '' }] = filledLines(text);
  const isOne = /^\s*\S+\s+CONN\b/.test(first) || (options.columns === undefined && MESSAGE_EVENT.test(first));
  if (isOne && (options.columns ?? options.duration) !== undefined)
    throw invalidRequest('"columns" and "duration" apply only to a table, but this file has CONN lines; remove them');
  const start = (isOne ? readOneEvents : readTable)(text, add, addNote, clock, options);
  if (events.length === 0) throw invalidRequest('the trace has no contacts between two different nodes');
  if (ownContacts > 0) addNote(`skipped ${formatCount(ownContacts, 'contact')} of a device with itself`);
  const nodes = [...new Set([...pairs.values()].flatMap(({ ends }) => ends))];
  return { kind: 'contacts', nodes, entries: toLinkChanges(events, start, addNote) };
}

/** Returns the contacts among the named nodes. Throws INVALID_REQUEST if there are none. */
export function selectContacts(trace: ContactTrace, names: readonly string[], addNote: AddNote): ContactTrace {
  const selected = new Set(names);
  const entries = trace.entries.filter(
    ({ action }) => 'ends' in action && action.ends.every((end) => selected.has(end)),
  );
  const omitted = trace.nodes.filter((node) => !selected.has(node));
  if (omitted.length > 0 && entries.length === 0)
    throw invalidRequest(`the trace has no contact between two of these nodes; it names ${formatNames(trace.nodes)}`);
  if (omitted.length > 0)
    addNote(`omitted ${formatCount(omitted.length, 'device')} that "nodes" does not list: ${formatNames(omitted)}`);
  return { ...trace, nodes: trace.nodes.filter((node) => selected.has(node)), entries };
}

/** Reads lines of the form `time CONN node node up|down [interface]`. Returns the time at which the run starts. */
function readOneEvents(text: string, add: AddEvent, addNote: AddNote, clock: TraceTimeOrigin): number {
  let earliest: (TextLine & { at: number }) | undefined;
  let ignored = 0;
  forEachLine(text, (line) => {
    if (MESSAGE_EVENT.test(line.text)) return void ignored++;
    const [time, kind, a = '', b = '', state = '', radio = ''] = wordsOf(line.text);
    if (kind !== 'CONN' || !/^(?:up|down)$/i.test(state))
      throw rowError(line, 'must have a time, "CONN", two nodes and "up" or "down", for example "1.5 CONN 3 7 up"');
    const at = secondsToMs(time);
    if (earliest === undefined || at < earliest.at) earliest = { ...line, at };
    add(Math.round(at), a, b, radio, state.toLowerCase() === 'up');
  });
  if (ignored > 0) addNote(`ignored ${formatCount(ignored, 'message event')}; use "workload" to publish messages`);
  return earliest === undefined ? 0 : Math.round(unixStartOf(earliest, addNote, clock));
}

const CONTACT_TABLE = {
  forms: [
    ['start', 'end', 'node1', 'node2'],
    ['time', 'node1', 'node2'],
  ],
  content: 'its times and two nodes',
} as const;

function readTable(
  text: string,
  add: AddEvent,
  addNote: AddNote,
  clock: TraceTimeOrigin,
  options: TraceOptions,
): number {
  const { duration } = options;
  let sightings = 0;
  const origin = readTraceTable(text, { ...CONTACT_TABLE, ...options }, addNote, clock, (row, start, end) => {
    if (end === undefined && duration === undefined)
      throw rowError(
        row,
        'is a sighting without an end; add its duration next to the path, for example "duration: 20 s"',
      );
    if (end !== undefined && end < start) throw rowError(row, 'ends before it starts; check the order of the columns');
    const isSighting = end === undefined || end === start;
    if (isSighting) sightings++;
    const [a, b] = row.fields.slice(-2) as [string, string];
    add(start, a, b, row.line, true);
    add(isSighting ? start + (duration ?? DEFAULT_SIGHTING_MS) : end, a, b, row.line, false);
  });
  if (sightings > 0 && duration === undefined)
    addNote(
      `assumed 1 s for ${formatCount(sightings, 'row')} whose start equals its end; set "duration" to change that`,
    );
  return origin;
}

/**
 * Returns the net change of each link at each time. An "up" and a "down" of one connection at one time cancel each other,
 * so the order of the lines does not matter. A link stays up if one contact starts as another ends.
 */
function toLinkChanges(events: ContactEvent[], start: number, addNote: AddNote): TimelineEntry[] {
  const entries: TimelineEntry[] = [];
  /** The "up" events minus the "down" events of each connection at the current time. */
  const balances = new Map<Pair, Map<Connection, number>>();
  const ignored = { up: 0, down: 0, instant: 0 };
  events.sort((one, other) => one.at - other.at);
  for (const [index, { at, pair, connection, isUp }] of events.entries()) {
    const ofPair = balances.get(pair) ?? new Map<Connection, number>();
    balances.set(pair, ofPair.set(connection, (ofPair.get(connection) ?? 0) + (isUp ? 1 : -1)));
    if (events[index + 1]?.at === at) continue;
    for (const [each, connections] of balances) {
      for (const [changed, balance] of connections) {
        const isOpen = each.open.has(changed);
        if (balance === 0) ignored.instant += Number(!isOpen);
        else if (isOpen === balance > 0) ignored[isOpen ? 'up' : 'down']++;
        else each.open[isOpen ? 'delete' : 'add'](changed);
      }
      const isLinked = each.open.size > 0;
      if (isLinked !== each.isLinked)
        entries.push({ at: at - start, action: { do: isLinked ? 'link' : 'unlink', ends: each.ends } });
      each.isLinked = isLinked;
    }
    balances.clear();
  }
  if (ignored.up > 0) addNote(`ignored ${formatCount(ignored.up, '"up" event')} during an open contact`);
  if (ignored.down > 0) addNote(`ignored ${formatCount(ignored.down, '"down" event')} without an open contact`);
  if (ignored.instant > 0) addNote(`ignored ${formatCount(ignored.instant, 'contact')} without a duration`);
  return entries;
}
