// Mobility models: nodes that move in a plane and are linked while they are within radio range of each other.
//
// Nodes follow scripted paths or the random waypoint model. Before a run starts, `planMobility` samples all positions
// at fixed time steps and converts changes in connectivity into `link` and `unlink` timeline entries. The result is
// deterministic for a given seed. A contact trace has no positions, and already consists of such entries.

import { invalidRequest, invalidSetting, PeersterError } from '../../../core/protocol/errors.js';
import type { Random } from '../../../core/protocol/random.js';
import { formatCount, quoteInput } from '../../../text/format.js';
import { INPUT_LIMITS, isFarBeyondLimit } from '../../../text/input-limits.js';
import type { DefinedFieldValues, FieldDefinitions } from '../kinds.js';
import { matchesPatterns } from '../node-patterns.js';
import type { TimelineEntry } from '../timeline/timeline-entry.js';
import type { Incremental } from '../topology/incremental.js';
import { distance, endTimeOf, type Point, type Waypoints } from './geometry.js';
import { RangeTracker } from './range-tracker.js';

interface MobilityPlan {
  /** The paths of all moving nodes. */
  readonly paths: readonly MovementPath[];
  /** The initial links: the pairs of nodes that are within range of each other at time 0. */
  readonly links: readonly (readonly [string, string])[];
  /** The link changes after time 0, in time order. */
  readonly entries: readonly TimelineEntry[];
}

/**
 * Computes the paths of the moving nodes and the resulting links at fixed time steps. The result is deterministic for a
 * given state of `random`.
 *
 * @throws INVALID_SETTING if the range or the step is invalid.
 * @throws INVALID_REQUEST if a path is invalid or a size limit is exceeded.
 * @throws UNKNOWN_NODE if a path refers to an unknown node.
 */
export function* planMobility(mobility: Mobility, names: readonly string[], random: Random): Incremental<MobilityPlan> {
  const [first] = mobility.movements;
  if (first?.kind === 'contacts') return planContacts(first, mobility.until, names);
  checkSteps(mobility);
  const paths = yield* planPaths(mobility, names, random);
  checkPaths(mobility, paths, names);
  return { paths, ...(yield* planLinks(mobility, paths)) };
}

function planContacts({ nodes, entries }: ContactTrace, until: number, names: readonly string[]): MobilityPlan {
  const known = new Set(names);
  for (const node of nodes) if (!known.has(node)) throw unknownNodeError('the contact trace', node);
  const changes = entries.filter(({ at }) => at > 0 && at <= until);
  checkChangeCount(changes.length, 'reduce the duration');
  const links = entries.flatMap(({ at, action }) => (at === 0 && action.do === 'link' ? [action.ends] : []));
  return { paths: [], links, entries: changes };
}

function checkChangeCount(count: number, remedy: string): void {
  const { max } = INPUT_LIMITS.mobilityChanges;
  if (count > max) throw invalidRequest(`mobility generates more than ${max} link changes; ${remedy}`);
}

function unknownNodeError(source: string, node: string): PeersterError {
  const advice = 'add it to "nodes", or remove "nodes" to use the nodes that "mobility" names';
  return new PeersterError('UNKNOWN_NODE', `${source} refers to unknown node ${quoteInput(node)}; ${advice}`);
}

/** Returns the nodes that a movement names. Random movement only selects among the nodes of the network. */
export function namedNodesOf(movement: Movement): readonly string[] {
  if (movement.kind === 'scripted') return movement.paths.map(({ node }) => node);
  return movement.kind === 'contacts' ? movement.nodes : [];
}

/** Returns the time of the first position or contact of a trace. Other movements start at 0. */
export function firstTimeOf(movement: Movement): number {
  if (movement.kind === 'contacts') return movement.entries[0]?.at ?? 0;
  if (movement.kind !== 'scripted' || movement.trace === undefined) return 0;
  return movement.paths.reduce((first, { waypoints }) => Math.min(first, waypoints[0] as number), Infinity);
}

/** Returns the time after which paths and traces change no link. */
export function lastTimeOf({ movements, step }: Pick<Mobility, 'movements' | 'step'>): number {
  const [first] = movements;
  if (first?.kind === 'contacts') return first.entries.at(-1)?.at ?? 0;
  return lastStepOf(
    movements.flatMap((each) => (each.kind === 'scripted' ? each.paths : [])),
    Math.max(1, step),
  );
}

function* planPaths(
  mobility: Mobility,
  names: readonly string[],
  random: Random,
): Incremental<readonly MovementPath[]> {
  const paths: MovementPath[] = [];
  let waypoints = 0;
  for (const movement of mobility.movements) {
    for (const path of pathsOf(movement, names, mobility.until, random)) {
      paths.push(path);
      waypoints += path.waypoints.length / 3;
      if (waypoints > INPUT_LIMITS.waypoints.max) throw tooManyWaypointsError();
      yield { unit: 'commands', count: 0 };
    }
  }
  return paths;
}

/** Computes the initial links and the entries for nodes that move into or out of range of each other. */
function* planLinks(
  { until, step, range = 0 }: Mobility,
  paths: readonly MovementPath[],
): Incremental<Pick<MobilityPlan, 'links' | 'entries'>> {
  const tracker = new RangeTracker(
    paths.map(({ waypoints }) => waypoints),
    range,
  );
  const entries: TimelineEntry[] = [];
  const links: (readonly [string, string])[] = [];
  const end = Math.min(until, lastStepOf(paths, step));
  for (let at = 0; at <= end; at += step) {
    for (const { a, b, isLinked } of tracker.advanceTo(at)) {
      const ends = [(paths[a.index] as MovementPath).node, (paths[b.index] as MovementPath).node] as const;
      if (at === 0) links.push(ends);
      else entries.push({ at, action: { do: isLinked ? 'link' : 'unlink', ends } });
    }
    checkChangeCount(entries.length, 'increase "step" or reduce the duration');
    yield { unit: 'commands', count: entries.length };
  }
  return { links, entries };
}

/** Returns the time of the first step at which every node has reached its last waypoint. */
function lastStepOf(paths: readonly MovementPath[], step: number): number {
  return step * Math.ceil(paths.reduce((last, { waypoints }) => Math.max(last, endTimeOf(waypoints)), 0) / step);
}

function* pathsOf(movement: Movement, names: readonly string[], until: number, random: Random): Iterable<MovementPath> {
  if (movement.kind !== 'randomWaypoint') return yield* movement.kind === 'scripted' ? movement.paths : [];
  const movers = names.filter((name) => matchesPatterns(movement.nodes, name));
  if (movers.length === 0)
    throw invalidRequest(`mobility selects no nodes: no node matches ${movement.nodes.join(', ') || 'an empty list'}`);
  const expected = estimateWaypoints(movement, until);
  if (isFarBeyondLimit('nodeWaypoints', expected)) throw tooManyWaypointsError(movers[0]);
  if (isFarBeyondLimit('waypoints', expected * movers.length)) throw tooManyWaypointsError();
  for (const node of movers) yield planRandomWaypoint(movement, node, until, random.fork(node));
}

/** Returns a low estimate of the number of waypoints in one path. */
function estimateWaypoints({ width, height, speed, pause }: RandomWaypoint, until: number): number {
  // The root mean square of the distance between two random points is at least their mean distance.
  const legMs = 1 + (1_000 * Math.sqrt((width * width + height * height) / 6)) / speed.min;
  return (pause > 0 ? 2 : 1) * Math.floor(until / (legMs + pause));
}

/** Returns the error for the path of `node`, or for all paths together. */
export function tooManyWaypointsError(node?: string): Error {
  const excess =
    node === undefined
      ? `mobility generates more than ${INPUT_LIMITS.waypoints.max}`
      : `the path of ${node} has more than ${INPUT_LIMITS.nodeWaypoints.max}`;
  return invalidRequest(`${excess} waypoints; reduce the speed or the duration`);
}

/**
 * Generates a path with the random waypoint model (Johnson and Maltz 1996), starting at a random position. In the long
 * run, nodes concentrate near the center of the area. Throws INVALID_REQUEST if the path has too many waypoints.
 */
function planRandomWaypoint(movement: RandomWaypoint, node: string, until: number, random: Random): MovementPath {
  const { width, height, speed, pause } = movement;
  const place = (): Point => ({ x: width * random.fraction(), y: height * random.fraction() });
  let here = place();
  const waypoints = [0, here.x, here.y];
  for (let at = 0; at < until;) {
    if (waypoints.length / 3 > INPUT_LIMITS.nodeWaypoints.max) throw tooManyWaypointsError(node);
    if (pause > 0) waypoints.push((at += pause), here.x, here.y);
    const there = place();
    const perSecond = speed.min + (speed.max - speed.min) * random.fraction();
    at += Math.max(1, Math.ceil((1_000 * distance(here, there)) / perSecond));
    here = there;
    waypoints.push(at, here.x, here.y);
  }
  return { node, waypoints };
}

/** Throws INVALID_SETTING if the radio range is not positive or the time step is less than 1 ms. */
function checkSteps({ range = 0, step }: Mobility): void {
  if (range <= 0) throw invalidSetting(`invalid mobility range ${range}: must be greater than 0`);
  if (step < 1) throw invalidSetting(`invalid mobility step ${step} ms: must be at least 1 ms`);
}

/**
 * Checks that each path belongs to a distinct, known node and has valid waypoints, and that the paths are not too
 * expensive to sample.
 */
function checkPaths(
  { step, until, movements }: Mobility,
  paths: readonly MovementPath[],
  names: readonly string[],
): void {
  const movingMs = paths.reduce(
    (sum, { waypoints }) => sum + Math.max(0, Math.min(until, endTimeOf(waypoints)) - (waypoints[0] ?? 0)),
    0,
  );
  if (Math.max(movingMs, Math.min(until, lastStepOf(paths, step))) / step > INPUT_LIMITS.mobilityPositions.max)
    throw invalidRequest(
      `too many positions to compute for ${formatCount(paths.length, 'node')} in steps of ${step} ms; increase "step"`,
    );
  const known = new Set(names);
  const moving = new Set<string>();
  for (const { node } of paths) {
    if (!known.has(node)) throw unknownNodeError('a mobility path', node);
    if (moving.has(node)) throw invalidRequest(`${node} has more than one path; keep only one`);
    moving.add(node);
  }
  for (const each of movements)
    if (each.kind === 'scripted' && each.trace === undefined) each.paths.forEach(checkWaypoints);
}

function checkWaypoints({ node, waypoints }: MovementPath): void {
  if (waypoints.length === 0) throw invalidRequest(`the path of ${node} is empty; add at least one waypoint`);
  let previous = -1;
  for (let offset = 0; offset < waypoints.length; offset += 3) {
    const at = waypoints[offset] as number;
    if (at <= previous)
      throw invalidRequest(
        `${node} has a waypoint at ${at} ms after a waypoint at ${previous} ms; waypoint times must be strictly increasing`,
      );
    previous = at;
  }
}

export interface MovementPath {
  readonly node: string;
  readonly waypoints: Waypoints;
}

/**
 * Fields of the random waypoint model. Each node repeatedly picks a random destination in the area, moves there at a
 * random speed and pauses.
 */
export const RANDOM_WAYPOINT_FIELDS = {
  nodes: { unit: 'nodes', description: 'Nodes that move.', default: ['*'] },
  width: { unit: 'amount', description: 'Width of the area.' },
  height: { unit: 'amount', description: 'Height of the area.' },
  speed: { unit: 'speeds', description: 'Speed or range of speeds, in distance units per second.' },
  pause: { unit: 'duration', description: 'Time that a node waits at each waypoint.', default: 0 },
} as const satisfies FieldDefinitions;

export type RandomWaypoint = { readonly kind: 'randomWaypoint' } & DefinedFieldValues<typeof RANDOM_WAYPOINT_FIELDS>;

/** Explicit paths, or the paths of a position trace. */
export interface ScriptedMovement {
  readonly kind: 'scripted';
  readonly paths: readonly MovementPath[];
  /** The format of the file, if the paths come from a trace. */
  readonly trace?: PositionFormat;
  readonly source?: TraceSource;
}

/** The path of a trace and the keys next to it, with which another network file can load the same trace. */
export interface TraceSource {
  readonly path: string;
  readonly columns?: readonly string[] | undefined;
  readonly duration?: number | undefined;
}

export type PositionFormat = 'table' | 'ONE' | 'BonnMotion' | 'ns-2' | 'SUMO' | 'SUMO CSV';

/** Links that a trace specifies directly. A contact trace is the only movement of its model. */
export interface ContactTrace {
  readonly kind: 'contacts';
  readonly nodes: readonly string[];
  /** The `link` and `unlink` entries, in time order. */
  readonly entries: readonly TimelineEntry[];
  readonly source?: TraceSource;
}

export type Movement = ScriptedMovement | RandomWaypoint | ContactTrace;

export const MOBILITY_FIELDS = {
  range: {
    unit: 'amount',
    description: 'Radio range. Two nodes are linked while they are at most this far apart.',
    isOptional: true,
  },
  step: { unit: 'duration', description: 'Interval at which links are recomputed from node positions.', default: 100 },
  until: {
    unit: 'time',
    description:
      'Time at which movement ends. The links then stay as they are. Default: `end`, or the last time of the paths and traces.',
    isOptional: true,
  },
} as const satisfies FieldDefinitions;

/**
 * A mobility model in which nodes are linked while they are within radio range. Nodes that have no movement are not
 * affected.
 */
export interface Mobility {
  /** Undefined for a contact trace. */
  readonly range?: number;
  readonly step: number;
  readonly until: number;
  readonly movements: readonly Movement[];
}
