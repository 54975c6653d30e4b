// Reads the movement files of other tools, and Peerster's own table of positions, into paths. The format is detected
// from the content. The other tools write times in seconds. Heights are ignored.

import { decodeXML } from 'entities/decode';
import { invalidRequest } from '../../core/protocol/errors.js';
import { quoteInput } from '../../text/format.js';
import { INPUT_LIMITS } from '../../text/input-limits.js';
import type { AddNote } from '../scenario/checks/problem.js';
import { distance, endTimeOf, PathPosition } from '../scenario/mobility/geometry.js';
import {
  type PositionFormat,
  type ScriptedMovement,
  tooManyWaypointsError,
} from '../scenario/mobility/plan-mobility.js';
import { atLine, isNumber, lineError, parseNumberField, rowError, type TraceTimeOrigin } from './text-rows.js';
import { filledLines, forEachLine, readTraceTable, secondsToMs, toNumber, unixStartOf, wordsOf } from './traces.js';

/** Collects the waypoints of all nodes, and enforces their order and their limits. */
class Paths {
  readonly byNode = new Map<string, number[]>();
  private count = 0;

  /** @param canJump Whether the previous waypoint of the node may have the same time. */
  add(node: string, at: number, x: number, y: number, canJump = false): void {
    let waypoints = this.byNode.get(node);
    if (waypoints === undefined) this.byNode.set(node, (waypoints = []));
    else if (canJump ? at < endTimeOf(waypoints) : at <= endTimeOf(waypoints))
      throw invalidRequest(
        `${node} has a position at ${at} ms after a position at ${endTimeOf(waypoints)} ms; sort the ${canJump ? 'positions' : 'lines'} of each node by time`,
      );
    if (waypoints.push(at, x, y) / 3 > INPUT_LIMITS.nodeWaypoints.max) throw tooManyWaypointsError(node);
    if (++this.count > INPUT_LIMITS.waypoints.max) throw tooManyWaypointsError();
  }

  /** Subtracts `start` from all times. */
  shift(start: number): void {
    for (const waypoints of start === 0 ? [] : this.byNode.values())
      for (let offset = 0; offset < waypoints.length; offset += 3) (waypoints[offset] as number) -= start;
  }
}

type Reader = (text: string, paths: Paths, addNote: AddNote, clock: TraceTimeOrigin) => void;

const READERS: Readonly<Record<PositionFormat, Reader>> = {
  table: readTable,
  ONE: readOne,
  BonnMotion: readBonnMotion,
  'ns-2': readNs2,
  SUMO: readFloatingCarData,
};

/**
 * Parses a position trace in any supported format into one path per node.
 *
 * @throws INVALID_REQUEST with the line number if the text is invalid.
 */
export function parsePositionTrace(
  text: string,
  addNote: AddNote = () => {},
  clock: TraceTimeOrigin = {},
): ScriptedMovement {
  const format = detectFormat(text);
  const paths = new Paths();
  READERS[format](text, paths, addNote, clock);
  if (paths.byNode.size === 0) throw invalidRequest('the trace has no positions');
  return {
    kind: 'scripted',
    paths: Array.from(paths.byNode, ([node, waypoints]) => ({ node, waypoints })),
    trace: format,
  };
}

function detectFormat(text: string): PositionFormat {
  const [one, two, three] = filledLines(text);
  if (one === undefined) return 'table';
  if (/^\s*</.test(one.text)) return 'SUMO';
  if (/^\s*(?:\$\w|set \S+ \[)/.test(one.text)) return 'ns-2';
  const [first, second, third] = [wordsOf(one.text), two && wordsOf(two.text), three && wordsOf(three.text)];
  if (!first.every(isNumber)) return 'table';
  if (BONN_MOTION_3D.test(text)) return 'BonnMotion';
  if (first.length === 8) return (second?.length ?? 0) <= 5 ? 'ONE' : 'table';
  if (first.length !== 6) return first.length % 3 === 0 || first.length > 8 ? 'BonnMotion' : 'table';
  // Six numbers are the ONE's three pairs of bounds, or two waypoints of BonnMotion.
  if (second === undefined && [0, 2, 4].every((at) => Number(first[at]) <= Number(first[at + 1])))
    throw rowError(
      one,
      "may be the header of the ONE's format, but no positions follow; if it is a BonnMotion node, repeat its last waypoint",
    );
  // A truncated BonnMotion line looks like a row of the ONE, so a row must have a name or be followed by another row.
  const isRow = second?.length === 4 || second?.length === 5;
  return isRow && (!isNumber(second[1]) || (third !== undefined && third.length <= 5)) ? 'ONE' : 'BonnMotion';
}

/** Reads a table in which each row has a time, a node, x and y. */
function readTable(text: string, paths: Paths, addNote: AddNote, clock: TraceTimeOrigin): void {
  const table = {
    columns: ['time', 'node', 'x', 'y'],
    content: 'a time, a node, x and y, for example "1000 n1 20 5"',
  } as const;
  const start = readTraceTable(text, table, addNote, clock, (row, at) => {
    const [x, y] = [parseNumberField(row, 2, 'x'), parseNumberField(row, 3, 'y')];
    atLine(row.line, () => paths.add(row.fields[1] as string, at, x, y));
  });
  paths.shift(start);
}

/**
 * Reads the input of the ONE simulator's ExternalMovement. The header is `minTime maxTime minX maxX minY maxY`, and each
 * other line is `time node x y`. As in the ONE, times count from `minTime`.
 */
function readOne(text: string, paths: Paths, addNote: AddNote, clock: TraceTimeOrigin): void {
  let start: number | undefined;
  forEachLine(text, (line) => {
    const words = wordsOf(line.text);
    const at = secondsToMs(words[0]);
    if (start === undefined) return void (start = unixStartOf({ ...line, at }, addNote, clock) || at);
    if (words.length !== 4 && words.length !== 5)
      throw rowError(line, 'must have a time, a node, x and y, as in a movement file of the ONE simulator');
    if (at < start) throw rowError(line, 'is earlier than the first time in the header');
    paths.add(words[1] as string, at - start, toNumber(words[2], 'x'), toNumber(words[3], 'y'), true);
  });
}

/** Matches the comment with which BonnMotion starts a file whose waypoints have a height. */
const BONN_MOTION_3D = /^\s*(?:#.*[\r\n]\s*)*?#3D\b/;

/** Reads BonnMotion's format, in which each line lists the waypoints of one node as `time x y`. Nodes count from 0. */
function readBonnMotion(text: string, paths: Paths, addNote: AddNote): void {
  const width = BONN_MOTION_3D.test(text) ? 4 : 3;
  const lengths = new Set<number>();
  let isLate = false;
  forEachLine(text, (line) => {
    const [node, words] = [String(paths.byNode.size), wordsOf(line.text)];
    if (words.length % width !== 0)
      throw rowError(line, `ends within a waypoint; in this BonnMotion file, each waypoint has ${width} numbers`);
    for (let at = 0; at < words.length; at += width)
      paths.add(node, secondsToMs(words[at]), toNumber(words[at + 1], 'x'), toNumber(words[at + 2], 'y'), true);
    lengths.add(words.length);
    isLate ||= Number(words[0]) > 0;
  });
  // BonnMotion starts every line at time 0, so this file could also be a table.
  if (isLate && lengths.size === 1)
    addNote(
      'read as a BonnMotion file with one node per line; if it is a table, add a header line that names its columns',
    );
}

const NS2_SCHEDULED = /^\$ns_?\s+at\s+(\S+)\s+["{](.*)["}]$/;
const NS2_MOVE = /^\\?\$\w+\(([^\s)]+)\)\s+(?:setdest\s+(\S+)\s+(\S+)\s+(\S+)|set\s+([XYZ])_\s+(\S+))$/;
/** Matches the hop counts that the `setdest` program adds, and the definitions of variables. */
const NS2_IGNORED = /^(?:\$god_\s+set-dist(?:\s+\d+){3}|set \S+ \[.*\])$/;

/** The commands of one node. A step is a time, x, y and a speed. A `set` has an infinite speed and one NaN coordinate. */
interface Ns2Node {
  readonly line: number;
  readonly start: { x?: number; y?: number };
  readonly steps: number[];
}

/** Reads the Tcl commands that move nodes in ns-2 and ns-3. `$node_(7)` is the node 7. */
function readNs2(text: string, paths: Paths): void {
  const nodes = new Map<string, Ns2Node>();
  forEachLine(text, (line) => {
    const whole = line.text.replace(/;\s*(?:#.*)?$/, '').trim();
    const [, time, command = whole] = NS2_SCHEDULED.exec(whole) ?? [];
    const [, name, x, y, speed, axis, value] = NS2_MOVE.exec(command.trim()) ?? [];
    if (name === undefined && NS2_IGNORED.test(command.trim())) return;
    if (name === undefined)
      throw rowError(line, `is not a complete ns-2 movement, for example $ns_ at 2.0 "$node_(1) setdest 90 20 5"`);
    let node = nodes.get(name);
    if (node === undefined) nodes.set(name, (node = { line: line.line, start: {}, steps: [] }));
    const at = secondsToMs(time ?? '0');
    if (axis === undefined) {
      if (toNumber(speed, 'speed') < 0) throw invalidRequest(`invalid speed ${speed}: must not be negative`);
      node.steps.push(at, toNumber(x, 'x'), toNumber(y, 'y'), Number(speed));
      return;
    }
    const coordinate = toNumber(value, `${axis}_`);
    if (axis === 'Z') return;
    if (time === undefined) node.start[axis === 'X' ? 'x' : 'y'] = coordinate;
    else node.steps.push(at, axis === 'X' ? coordinate : Number.NaN, axis === 'Y' ? coordinate : Number.NaN, Infinity);
  });
  for (const [name, node] of nodes) atLine(node.line, () => followNs2Steps(name, node, paths));
}

/** Executes the steps of a node in time order. Each step interrupts the journey that the previous step has started. */
function followNs2Steps(name: string, { start, steps }: Ns2Node, paths: Paths): void {
  if ((start.x === undefined) !== (start.y === undefined))
    throw invalidRequest(`node ${name} has only one initial coordinate; set both X_ and Y_`);
  const timeOf = (offset: number | undefined): number => (offset === undefined ? Infinity : (steps[offset] as number));
  const order = Array.from({ length: steps.length / 4 }, (_, step) => 4 * step).sort((a, b) => timeOf(a) - timeOf(b));
  let { x = 0, y = 0 } = start;
  let now = timeOf(order[0]) === Infinity ? 0 : timeOf(order[0]);
  paths.add(name, now, x, y);
  for (const [index, offset] of order.entries()) {
    const [at, toX, toY, speed] = steps.slice(offset, offset + 4) as [number, number, number, number];
    if (speed === 0) continue;
    if (at > now) paths.add(name, at, x, y);
    const goal = { x: Number.isNaN(toX) ? x : toX, y: Number.isNaN(toY) ? y : toY };
    const arrival = at + (1_000 * distance({ x, y }, goal)) / speed;
    const journey = new PathPosition([at, x, y, arrival, goal.x, goal.y]);
    journey.advanceTo((now = Math.min(arrival, timeOf(order[index + 1]))));
    ({ x, y } = journey);
    paths.add(name, now, x, y, true);
  }
}

/** Matches an XML comment, which may be unterminated, a tag with its name and its attributes, or the start of a broken tag. */
const XML_TAG = /<!--[^]*?(?:-->|$)|<(\/?[\w-]+)([\s/][^<>]*)?>|<(?=\w)/g;

/**
 * Reads SUMO's `--fcd-output`. A vehicle or a person is absent in the time steps that do not list it. The general XML
 * parser is not used because it takes several times as long.
 */
function readFloatingCarData(text: string, paths: Paths): void {
  if (!text.includes('<fcd-export')) throw lineError(1, "this XML file is not SUMO's floating car data (--fcd-output)");
  const [id, x, y, time] = [attribute('id'), attribute('x'), attribute('y'), attribute('time')];
  // Vehicles and persons can have the same IDs.
  const names = { vehicle: new Map<string, string>(), person: new Map<string, string>() };
  let [now, previous, offset] = [-1, -1, 0];
  const addPosition = (kind: 'vehicle' | 'person', attributes: string): void => {
    if (now < 0) throw invalidRequest(`a ${kind} must be within a <timestep>`);
    const given = id(attributes);
    let node = names[kind].get(given);
    if (node === undefined) {
      const name = decodeXML(given);
      names[kind].set(given, (node = kind === 'person' ? `person_${name}` : name));
    }
    const waypoints = paths.byNode.get(node);
    const last = waypoints && endTimeOf(waypoints);
    if (last === now) throw invalidRequest(`${quoteInput(node)} is listed twice in one time step`);
    if (last === undefined && now > 0) paths.add(node, now, Number.NaN, Number.NaN);
    if (last !== undefined && last < previous) paths.add(node, last + 1, Number.NaN, Number.NaN, true);
    paths.add(node, now, toNumber(x(attributes), 'x'), toNumber(y(attributes), 'y'), true);
  };
  const readTags = (): void => {
    for (const { 0: whole, 1: tag, 2: attributes = '', index } of text.matchAll(XML_TAG)) {
      offset = index;
      if (tag === 'vehicle' || tag === 'person') addPosition(tag, attributes);
      else if (tag === 'timestep') {
        [previous, now] = [now, parseSumoTime(time(attributes))];
        if (now < previous) throw invalidRequest(`the time step at ${now} ms follows the time step at ${previous} ms`);
      } else if (tag === '/fcd-export' || (tag === 'fcd-export' && attributes.endsWith('/'))) {
        if (!text.includes('<timestep', index)) return;
        throw invalidRequest('further time steps follow the end of the export; use one file per run of SUMO');
      } else if (whole === '<') throw invalidRequest('the tag is incomplete; check whether SUMO has finished');
      else if (tag === undefined && whole.includes('<fcd-output.geo value="true"'))
        throw invalidRequest('the positions are longitudes and latitudes; run SUMO without --fcd-output.geo');
    }
    offset = text.trimEnd().length;
    throw invalidRequest('the file ends before </fcd-export>; check whether SUMO has finished');
  };
  atLine(() => text.slice(0, offset).split(/\r\n?|\n/).length, readTags);
  for (const [node, waypoints] of paths.byNode) paths.add(node, endTimeOf(waypoints) + 1, Number.NaN, Number.NaN);
}

/** Returns a function that finds the value of a required XML attribute. */
function attribute(name: string): (attributes: string) => string {
  const pattern = new RegExp(`\\s${name}\\s*=\\s*(?:"([^"]*)"|'([^']*)')`);
  return (attributes) => {
    const match = pattern.exec(attributes);
    if (match === null) throw invalidRequest(`${quoteInput(attributes.trim())} lacks the attribute "${name}"`);
    return match[1] ?? (match[2] as string);
  };
}

/** Converts seconds, or the `[days:]hours:minutes:seconds` of `--human-readable-time`, to milliseconds. */
function parseSumoTime(time: string): number {
  const factors = [1, 60, 3_600, 86_400];
  return time
    .split(':')
    .reverse()
    .reduce((sum, part, at) => sum + secondsToMs(part) * (factors[at] ?? 0), 0);
}
