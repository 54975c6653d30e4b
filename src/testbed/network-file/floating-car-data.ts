// Reads SUMO's `--fcd-output`, as XML or as CSV. A vehicle or a person is absent in the time steps that do not list it.
// Times count from the first time step.

import { decodeXML } from 'entities/decode';
import { invalidRequest } from '../../core/protocol/errors.js';
import { formatElapsed, quoteInput } from '../../text/format.js';
import type { AddNote } from '../scenario/checks/problem.js';
import { endTimeOf } from '../scenario/mobility/geometry.js';
import {
  atLine,
  findColumn,
  lineError,
  parseNumberField,
  parseRowBatches,
  rowError,
  type TextRow,
  withDecimalPoint,
} from './text-rows.js';
import type { Paths } from './trace-paths.js';
import { secondsToMs, toNumber } from './traces.js';

/** Turns the time steps into paths, with a waypoint of NaN coordinates wherever an absence starts or ends. */
class TimeSteps {
  /** Time of the first step in the file, in milliseconds. The other times are relative to it. */
  private start: number | undefined;
  private now = 0;
  private previous = 0;

  constructor(private readonly paths: Paths) {}

  /** Starts a time step, unless it is the current step. */
  enter(time: string): void {
    const ms = parseSumoTime(time);
    const start = (this.start ??= ms);
    if (ms - start < this.now)
      throw invalidRequest(`the time step at ${ms} ms follows the time step at ${start + this.now} ms`);
    if (ms - start > this.now) [this.previous, this.now] = [this.now, ms - start];
  }

  add(node: string, x: number, y: number): void {
    const { paths, now } = this;
    if (this.start === undefined) throw invalidRequest('a position must be within a <timestep>');
    const waypoints = paths.byNode.get(node);
    const last = waypoints && endTimeOf(waypoints);
    if (last === now)
      throw invalidRequest(
        `${quoteInput(node)} is listed twice in one time step; give each vehicle and person its own ID`,
      );
    if (last === undefined && now > 0) paths.add(node, now, Number.NaN, Number.NaN);
    if (last !== undefined && last < this.previous) paths.add(node, last + 1, Number.NaN, Number.NaN, true);
    paths.add(node, now, x, y, true);
  }

  finish(addNote: AddNote): void {
    const { paths, start = 0 } = this;
    for (const [node, waypoints] of paths.byNode) paths.add(node, endTimeOf(waypoints) + 1, Number.NaN, Number.NaN);
    if (start > 0) addNote(`times are measured from the first time step, which is at ${formatElapsed(start)}`);
  }
}

/** Matches an XML comment, which may be unterminated, a tag with its name and its attributes, or the start of a broken tag. */
const XML_TAG = /<!--[^]*?(?:-->|$)|<(\/?[\w.:-]+)([\s/][^<>]*)?>|<(?=\w)/g;
/** Matches the geo option with any value but SUMO's spellings of false. The options are in a comment or in `<metadata>`. */
const GEO_OPTION = /<fcd-output\.geo\s+value\s*=\s*["'](?!(?:false|no|off|0|f|-)["'])/i;

/** Reads the XML form. The general XML parser is not used because it takes several times as long. */
export function readFloatingCarXml(text: string, paths: Paths, addNote: AddNote): void {
  if (!text.includes('<fcd-export')) throw lineError(1, "this XML file is not SUMO's floating car data (--fcd-output)");
  const [id, x, y, time] = [attribute('id'), attribute('x'), attribute('y'), attribute('time')];
  // Vehicles and persons can have the same IDs.
  const names = { vehicle: new Map<string, string>(), person: new Map<string, string>() };
  const steps = new TimeSteps(paths);
  let offset = 0;
  const addPosition = (kind: 'vehicle' | 'person', attributes: string): void => {
    const given = id(attributes);
    let node = names[kind].get(given);
    if (node === undefined) {
      const name = decodeXML(given);
      names[kind].set(given, (node = kind === 'person' ? `person_${name}` : name));
    }
    steps.add(node, toNumber(x(attributes), 'x'), toNumber(y(attributes), 'y'));
  };
  const readTags = (): void => {
    for (const { 0: whole, 1: tag, 2: attributes = '', index } of text.matchAll(XML_TAG)) {
      offset = index;
      if (tag === 'vehicle' || tag === 'person') addPosition(tag, attributes);
      else if (tag === 'timestep') steps.enter(time(attributes));
      else if (tag === '/fcd-export' || (tag === 'fcd-export' && attributes.endsWith('/'))) {
        if (!text.includes('<timestep', index)) return;
        throw invalidRequest('further time steps follow the end of the export; use one file per run of SUMO');
      } else if (whole === '<') throw invalidRequest('the tag is incomplete; check whether SUMO has finished');
      else if (GEO_OPTION.test(whole))
        throw invalidRequest('the positions are longitudes and latitudes; run SUMO without --fcd-output.geo');
    }
    offset = text.trimEnd().length;
    throw invalidRequest('the file ends before </fcd-export>; check whether SUMO has finished');
  };
  atLine(() => text.slice(0, offset).split(/\r\n?|\n/).length, readTags);
  steps.finish(addNote);
}

/**
 * Reads the CSV form, in which a row without an ID is an empty time step. SUMO writes vehicles and persons to the same
 * columns, whereas its converter xml2csv.py gives each kind its own.
 */
export function readFloatingCarCsv(text: string, paths: Paths, addNote: AddNote): void {
  const findTime = (row: TextRow): number => findColumn(row, /^(?:timestep )?time$/);
  const steps = new TimeSteps(paths);
  let [time, width] = [-1, 0];
  let kinds: number[][] = [];
  const readRow = (row: TextRow): void => {
    if (time < 0) {
      [time, width] = [findTime(row), row.fields.length];
      kinds = ['(?:vehicle )?', 'person ']
        .map((kind) => ['id', 'x', 'y'].map((name) => findColumn(row, new RegExp(`^${kind}${name}$`))))
        .filter((columns) => !columns.includes(-1));
      if (time >= 0 && kinds.length === 0)
        throw rowError(row, 'must have the columns vehicle_id, vehicle_x and vehicle_y');
      return;
    }
    if (row.fields.length !== width) throw rowError(row, `must have ${width} columns; check whether SUMO has finished`);
    steps.enter(withDecimalPoint(row.fields[time] as string, row));
    for (const [kind, [id = 0, x = 0, y = 0]] of kinds.entries())
      if (row.fields[id] !== '')
        steps.add(
          `${kind === 0 ? '' : 'person_'}${row.fields[id]}`,
          parseNumberField(row, x, 'x'),
          parseNumberField(row, y, 'y'),
        );
  };
  for (const batch of parseRowBatches(text, (rows) => Number(rows.some((row) => findTime(row) >= 0))))
    for (const row of batch) if (row.fields.some((field) => field !== '')) atLine(row.line, () => readRow(row));
  steps.finish(addNote);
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
