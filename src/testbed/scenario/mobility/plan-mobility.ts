// Mobility models: nodes that move in a plane and are linked while they are within radio range of each other.
//
// Nodes follow scripted paths or the random waypoint model. Before a run starts, `planMobility` samples all positions
// at fixed time steps and converts changes in connectivity into `link` and `unlink` timeline entries. The result is
// deterministic for a given seed.

import { invalidRequest, invalidSetting, PeersterError } from '../../../core/protocol/errors.js';
import type { Random } from '../../../core/protocol/random.js';
import { quoteInput } from '../../../text/format.js';
import { INPUT_LIMITS, isFarBeyondLimit } from '../../../text/input-limits.js';
import type { DefinedFieldValues, FieldDefinitions } from '../kinds.js';
import { matchesPatterns } from '../node-patterns.js';
import type { TimelineEntry } from '../timeline/timeline-entry.js';
import type { Incremental } from '../topology/incremental.js';
import { distance, isWithin, PathPosition, RangeGrid, type Waypoint } from './geometry.js';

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
  checkSteps(mobility);
  const paths = yield* planPaths(mobility, names, random);
  checkPaths(mobility, paths, names);
  return { paths, ...(yield* planLinks(mobility, paths)) };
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
      waypoints += path.waypoints.length;
      if (waypoints > INPUT_LIMITS.waypoints.max) throw tooManyWaypointsError();
      yield { unit: 'commands', count: 0 };
    }
  }
  return paths;
}

/** Computes the initial links and the entries for nodes that move into or out of range of each other. */
function* planLinks(
  { until, step, range }: Mobility,
  paths: readonly MovementPath[],
): Incremental<Pick<MobilityPlan, 'links' | 'entries'>> {
  const positions = paths.map((path) => new PathPosition(path.waypoints));
  const entries: TimelineEntry[] = [];
  let contacts: readonly number[] = [];
  let links: readonly (readonly [string, string])[] = [];
  for (let at = 0; at <= until; at += step) {
    for (const position of positions) position.advanceTo(at);
    const previous = contacts;
    contacts = findContacts(positions, range);
    if (at === 0) links = contacts.map((pair) => namesOf(pair, paths));
    else for (const entry of linkChanges(previous, contacts, paths, at)) entries.push(entry);
    if (entries.length > INPUT_LIMITS.mobilityChanges.max)
      throw invalidRequest(
        `mobility generates more than ${INPUT_LIMITS.mobilityChanges.max} link changes; increase "step" or reduce the duration`,
      );
    yield { unit: 'commands', count: entries.length };
  }
  return { links, entries };
}

/**
 * Yields `link` and `unlink` entries for the difference between two lists of pair keys. Both lists must be sorted in
 * ascending order.
 */
function* linkChanges(
  previous: readonly number[],
  current: readonly number[],
  paths: readonly MovementPath[],
  at: number,
): Iterable<TimelineEntry> {
  for (let oldIndex = 0, newIndex = 0; oldIndex < previous.length || newIndex < current.length;) {
    const lost = previous[oldIndex] ?? Number.POSITIVE_INFINITY;
    const gained = current[newIndex] ?? Number.POSITIVE_INFINITY;
    if (lost <= gained) oldIndex++;
    if (gained <= lost) newIndex++;
    if (lost === gained) continue;
    const [a, b] = namesOf(Math.min(lost, gained), paths);
    yield { at, action: { do: lost < gained ? 'unlink' : 'link', ends: [a, b] } };
  }
}

function namesOf(pair: number, paths: readonly MovementPath[]): [string, string] {
  return [
    (paths[Math.floor(pair / paths.length)] as MovementPath).node,
    (paths[pair % paths.length] as MovementPath).node,
  ];
}

function* pathsOf(movement: Movement, names: readonly string[], until: number, random: Random): Iterable<MovementPath> {
  if (movement.kind === 'scripted') return yield* movement.paths;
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
function tooManyWaypointsError(node?: string): Error {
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
  const place = (at: number): Waypoint => ({ at, x: width * random.fraction(), y: height * random.fraction() });
  let here = place(0);
  const waypoints = [here];
  while (here.at < until) {
    if (waypoints.length > INPUT_LIMITS.nodeWaypoints.max) throw tooManyWaypointsError(node);
    if (pause > 0) waypoints.push((here = { ...here, at: here.at + pause }));
    const there = place(0);
    const perSecond = speed.min + (speed.max - speed.min) * random.fraction();
    const duration = Math.max(1, Math.ceil((1_000 * distance(here, there)) / perSecond));
    waypoints.push((here = { ...there, at: here.at + duration }));
  }
  return { node, waypoints };
}

/**
 * Returns the pairs of nodes that are within range of each other, in ascending order. A pair a < b is encoded as a ×
 * (number of nodes) + b.
 */
function findContacts(positions: readonly PathPosition[], range: number): number[] {
  const grid = new RangeGrid(range);
  const found: number[] = [];
  for (const [b, position] of positions.entries()) {
    for (const a of grid.around(position))
      if (isWithin(positions[a] as PathPosition, position, range)) found.push(a * positions.length + b);
    if (found.length > INPUT_LIMITS.mobilityContacts.max)
      throw invalidRequest(
        `mobility links more than ${INPUT_LIMITS.mobilityContacts.max} pairs of nodes at once; reduce "range"`,
      );
    grid.set(b, position);
  }
  return found.toSorted((one, other) => one - other);
}

/** Throws INVALID_SETTING if the radio range is not positive or the time step is less than 1 ms. */
function checkSteps({ range, step }: Mobility): void {
  if (range <= 0) throw invalidSetting(`invalid mobility range ${range}: must be greater than 0`);
  if (step < 1) throw invalidSetting(`invalid mobility step ${step} ms: must be at least 1 ms`);
}

/**
 * Checks that each path belongs to a distinct, known node and has valid waypoints, and that the paths are not too
 * expensive to sample.
 */
function checkPaths({ step, until }: Mobility, paths: readonly MovementPath[], names: readonly string[]): void {
  if (paths.length * (until / step) > INPUT_LIMITS.mobilityPositions.max)
    throw invalidRequest(
      `too many positions to compute for ${paths.length} nodes in steps of ${step} ms; increase "step"`,
    );
  const known = new Set(names);
  const moving = new Set<string>();
  for (const { node, waypoints } of paths) {
    if (!known.has(node))
      throw new PeersterError('UNKNOWN_NODE', `a mobility path refers to unknown node ${quoteInput(node)}`);
    if (moving.has(node)) throw invalidRequest(`${node} has more than one path; keep only one`);
    moving.add(node);
    checkWaypoints(node, waypoints);
  }
}

function checkWaypoints(node: string, waypoints: readonly Waypoint[]): void {
  if (waypoints.length === 0) throw invalidRequest(`the path of ${node} is empty; add at least one waypoint`);
  let previous = -1;
  for (const { at } of waypoints) {
    if (at <= previous)
      throw invalidRequest(
        `${node} has a waypoint at ${at} ms after a waypoint at ${previous} ms; waypoint times must be strictly increasing`,
      );
    previous = at;
  }
}

/**
 * The path of a node, which moves between waypoints in a straight line at constant speed. The node is stationary before
 * the first waypoint and after the last waypoint.
 */
export interface MovementPath {
  readonly node: string;
  /** One or more waypoints, in time order. */
  readonly waypoints: readonly Waypoint[];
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

export type Movement = { readonly kind: 'scripted'; readonly paths: readonly MovementPath[] } | RandomWaypoint;

export const MOBILITY_FIELDS = {
  range: { unit: 'amount', description: 'Radio range. Two nodes are linked while they are at most this far apart.' },
  step: { unit: 'duration', description: 'Interval at which links are recomputed from node positions.', default: 100 },
  until: { unit: 'time', description: 'Time at which movement ends.' },
} as const satisfies FieldDefinitions;

/**
 * A mobility model in which nodes are linked while they are within radio range. Nodes that have no movement are not
 * affected.
 */
export type Mobility = DefinedFieldValues<typeof MOBILITY_FIELDS> & { readonly movements: readonly Movement[] };
