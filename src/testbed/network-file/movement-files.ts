// Reads the movement files of other tools, and Peerster's own table of positions, into paths. The format is detected
// from the content. The other tools write times in seconds. Heights are ignored.

import { invalidRequest } from '../../core/protocol/errors.js';
import type { AddNote } from '../scenario/checks/problem.js';
import { PathPosition } from '../scenario/mobility/geometry.js';
import type { PositionFormat, ScriptedMovement } from '../scenario/mobility/plan-mobility.js';
import { readFloatingCarCsv, readFloatingCarXml } from './floating-car-data.js';
import { atLine, isNumber, parseNumberField, rowError, type TraceTimeOrigin } from './text-rows.js';
import { Paths } from './trace-paths.js';
import {
  filledLines,
  forEachLine,
  readTraceTable,
  secondsToMs,
  type TraceOptions,
  toNumber,
  unixStartOf,
  wordsOf,
} from './traces.js';
import { FORMAT_DETECTION_LENGTH } from './unsupported-formats.js';

type Reader = (text: string, paths: Paths, addNote: AddNote, clock: TraceTimeOrigin, options: TraceOptions) => void;

const READERS: Readonly<Record<PositionFormat, Reader>> = {
  table: readTable,
  ONE: readOne,
  BonnMotion: readBonnMotion,
  'ns-2': readNs2,
  SUMO: readFloatingCarXml,
  'SUMO CSV': readFloatingCarCsv,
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
  options: TraceOptions = {},
): ScriptedMovement {
  const format = detectFormat(text, options);
  const paths = new Paths();
  READERS[format](text, paths, addNote, clock, options);
  if (paths.byNode.size === 0) throw invalidRequest('the trace has no positions');
  return {
    kind: 'scripted',
    paths: Array.from(paths.byNode, ([node, waypoints]) => ({ node, waypoints })),
    trace: format,
  };
}

/** Matches the header of SUMO's CSV, which names its columns in the second way with `--output.column-header plain`. */
const SUMO_HEADER = /\btimestep[_ ]time\b|^time;id;x;y;(?:z;)?angle;/i;

function detectFormat(text: string, { columns }: TraceOptions): PositionFormat {
  const [one, two, three] = filledLines(text);
  if (one === undefined) return 'table';
  if (/^\s*</.test(one.text)) return 'SUMO';
  if (SUMO_HEADER.test(text.slice(0, FORMAT_DETECTION_LENGTH))) return 'SUMO CSV';
  if (columns !== undefined) return 'table';
  if (/^\s*(?:\$\w|set \S+ \[)/.test(one.text)) return 'ns-2';
  const [first, second, third] = [wordsOf(one.text), two && wordsOf(two.text), three && wordsOf(three.text)];
  if (!first.every(isNumber)) return 'table';
  if (BONN_MOTION_3D.test(text)) return 'BonnMotion';
  if (isTableOfNumbers(text, first.length)) return 'table';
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

/** Reports whether all lines have the same width, and do not all start at time 0 as the lines of BonnMotion do. */
function isTableOfNumbers(text: string, width: number): boolean {
  let isLate = false;
  for (const line of filledLines(text)) {
    const words = wordsOf(line.text);
    if (words.length !== width) return false;
    isLate ||= Number(words[0]) > 0;
  }
  return isLate;
}

/** Reads a table in which each row has a time, a node, x and y. */
function readTable(text: string, paths: Paths, addNote: AddNote, clock: TraceTimeOrigin, options: TraceOptions): void {
  const table = { forms: [['time', 'node', 'x', 'y']], content: 'a time, a node, x and y', ...options } as const;
  const otherwise = '; if it is a BonnMotion file, start each line at time 0';
  const start = readTraceTable(text, { ...table, otherwise }, addNote, clock, (row, at) => {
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
function readBonnMotion(text: string, paths: Paths): void {
  const width = BONN_MOTION_3D.test(text) ? 4 : 3;
  forEachLine(text, (line) => {
    const [node, words] = [String(paths.byNode.size), wordsOf(line.text)];
    if (words.length % width !== 0)
      throw rowError(line, `ends within a waypoint; in this BonnMotion file, each waypoint has ${width} numbers`);
    for (let at = 0; at < words.length; at += width)
      paths.add(node, secondsToMs(words[at]), toNumber(words[at + 1], 'x'), toNumber(words[at + 2], 'y'), true);
  });
}

const NS2_SCHEDULED = /^\$ns_?\s+at\s+(\S+)\s+["{](.*)["}]$/;
/** In BonnMotion's three-dimensional export, `setdest` has a height before the speed. */
const NS2_MOVE = /^\\?\$\w+\(([^\s)]+)\)\s+(?:setdest\s+(\S+)\s+(\S+)(?:\s+(\S+))?\s+(\S+)|set\s+([XYZ])_\s+(\S+))$/;
/** Matches the hop counts that the `setdest` program adds, and the definitions of variables. */
const NS2_IGNORED = /^(?:\$god_\s+set-dist(?:\s+\d+){3}|set \S+ \[.*\])$/;

/**
 * The commands of one node. A step is a time, x, y, z and a speed. A coordinate that the step does not change is NaN, and
 * a `set` has an infinite speed.
 */
interface Ns2Node {
  readonly line: number;
  readonly start: { X?: number; Y?: number; Z?: number };
  readonly steps: number[];
}

/** Reads the Tcl commands that move nodes in ns-2 and ns-3. `$node_(7)` is the node 7. */
function readNs2(text: string, paths: Paths): void {
  const nodes = new Map<string, Ns2Node>();
  forEachLine(text, (line) => {
    const whole = line.text.replace(/;\s*(?:#.*)?$/, '').trim();
    const [, time, command = whole] = NS2_SCHEDULED.exec(whole) ?? [];
    const [, name, x, y, z, speed, axis, value] = NS2_MOVE.exec(command.trim()) ?? [];
    if (name === undefined && NS2_IGNORED.test(command.trim())) return;
    if (name === undefined)
      throw rowError(line, `is not a complete ns-2 movement, for example $ns_ at 2.0 "$node_(1) setdest 90 20 5"`);
    let node = nodes.get(name);
    if (node === undefined) nodes.set(name, (node = { line: line.line, start: {}, steps: [] }));
    const at = secondsToMs(time ?? '0');
    if (axis === undefined) {
      if (toNumber(speed, 'speed') < 0) throw invalidRequest(`invalid speed ${speed}: must not be negative`);
      node.steps.push(
        at,
        toNumber(x, 'x'),
        toNumber(y, 'y'),
        z === undefined ? Number.NaN : toNumber(z, 'z'),
        Number(speed),
      );
      return;
    }
    const coordinate = toNumber(value, `${axis}_`);
    if (time === undefined) node.start[axis as keyof Ns2Node['start']] = coordinate;
    else node.steps.push(at, ...['X', 'Y', 'Z'].map((each) => (each === axis ? coordinate : Number.NaN)), Infinity);
  });
  for (const [name, node] of nodes) atLine(node.line, () => followNs2Steps(name, node, paths));
}

/** Executes the steps of a node in time order. Each step interrupts the journey that the previous step has started. */
function followNs2Steps(name: string, { start, steps }: Ns2Node, paths: Paths): void {
  if ((start.X === undefined) !== (start.Y === undefined))
    throw invalidRequest(`node ${name} has only one initial coordinate; set both X_ and Y_`);
  const timeOf = (offset: number | undefined): number => (offset === undefined ? Infinity : (steps[offset] as number));
  const order = Array.from({ length: steps.length / 5 }, (_, step) => 5 * step).sort((a, b) => timeOf(a) - timeOf(b));
  let { X: x = 0, Y: y = 0, Z: z = 0 } = start;
  let now = timeOf(order[0]) === Infinity ? 0 : timeOf(order[0]);
  paths.add(name, now, x, y);
  for (const [index, offset] of order.entries()) {
    const [at = 0, toX = 0, toY = 0, toZ = 0, speed = 0] = steps.slice(offset, offset + 5);
    if (speed === 0) continue;
    if (at > now) paths.add(name, at, x, y);
    const goal = { x: Number.isNaN(toX) ? x : toX, y: Number.isNaN(toY) ? y : toY };
    // The height does not affect the links, but the speed includes the climb.
    const [east, north, climb] = [goal.x - x, goal.y - y, Number.isNaN(toZ) ? 0 : toZ - z];
    const arrival = at + (1_000 * Math.sqrt(east * east + north * north + climb * climb)) / speed;
    const journey = new PathPosition([at, x, y, arrival, goal.x, goal.y]);
    journey.advanceTo((now = Math.min(arrival, timeOf(order[index + 1]))));
    ({ x, y } = journey);
    z += now === arrival ? climb : (climb * (now - at)) / (arrival - at);
    paths.add(name, now, x, y, true);
  }
}
