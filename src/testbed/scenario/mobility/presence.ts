// Determines when the vehicles of floating car data are on the road. An absent vehicle keeps running, so that it keeps its
// messages, but it neither publishes nor counts as a receiver.

import { lowerBound } from '../../../core/collections.js';
import type { Waypoints } from './geometry.js';
import type { Mobility, MovementPath } from './plan-mobility.js';

/** Reports whether the node with an index is present at some time from `from` to `until`, inclusive. */
export type Presence = (node: number, from: number, until: number) => boolean;

/** Returns the paths of the nodes that can be absent. Such a path ends with an absence. */
export function vehiclesOf(mobility: Mobility | undefined): MovementPath[] {
  const paths = (mobility?.movements ?? []).flatMap((each) => (each.kind === 'scripted' ? each.paths : []));
  return paths.filter(({ waypoints }) => Number.isNaN(waypoints.at(-1)));
}

/** Returns the presence of the named nodes, in milliseconds since the end of the warm-up. Other nodes are always present. */
export function createPresence(mobility: Mobility | undefined, names: readonly string[]): Presence {
  const byName = new Map(vehiclesOf(mobility).map(({ node, waypoints }) => [node, listPeriods(waypoints)]));
  const byIndex = byName.size === 0 ? [] : names.map((name) => byName.get(name));
  // When the movement ends, each vehicle stays present or absent, as its links do.
  const clamp = (at: number): number => Math.max(0, Math.min(at, mobility?.until ?? 0));
  return (node, from, until) => {
    const periods = byIndex[node];
    if (periods === undefined) return true;
    const next = periods[lowerBound(0, periods.length, (index) => (periods[index] as Period).until < clamp(from))];
    return next !== undefined && next.since <= clamp(until);
  };
}

interface Period {
  readonly since: number;
  until: number;
}

function listPeriods(waypoints: Waypoints): Period[] {
  const periods: Period[] = [];
  let current: Period | undefined;
  for (let offset = 0; offset < waypoints.length; offset += 3) {
    const at = waypoints[offset] as number;
    if (Number.isNaN(waypoints[offset + 1])) current = undefined;
    else if (current === undefined) periods.push((current = { since: at, until: at }));
    else current.until = at;
  }
  return periods;
}
