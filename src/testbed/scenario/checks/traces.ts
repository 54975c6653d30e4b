// Finds the traces whose times or positions would give misleading figures.

import { formatElapsed } from '../../../text/format.js';
import { formatTimeLimit } from '../assertion.js';
import { endTimeOf, isWithin } from '../mobility/geometry.js';
import { firstTimeOf, type Movement } from '../mobility/plan-mobility.js';
import { createPresence, vehiclesOf } from '../mobility/presence.js';
import { formatNames, matchesPatterns } from '../node-patterns.js';
import { latestEndTimeMs, type Scenario } from '../scenario.js';
import type { Workload } from '../workload.js';
import { knownEndOf } from './impossible-runs.js';

/**
 * Longest wait for the first contact, or for the first command of ns-2, that counts as a part of the trace. These formats
 * do not state when they begin, and their nodes can be apart or at rest at first. After a longer wait, the times are
 * likely to be times of day.
 */
const MAX_QUIET_START_MS = 3_600_000;

/** Returns an error message if a workload ends before the traces begin, because every delay would include the wait. */
export function findEarlyWorkloadProblem(workload: Workload, scenario: Scenario): string | undefined {
  const { movements = [] } = scenario.mobility ?? {};
  const { process } = workload;
  const regular = process.kind === 'poisson' ? ({ ...process, kind: 'constant' } as const) : process;
  const end = Math.min(knownEndOf({ ...workload, process: regular }), latestEndTimeMs(scenario));
  const beginsLater = (each: Movement): boolean => {
    const canStartQuietly = each.kind === 'contacts' || (each.kind === 'scripted' && each.trace === 'ns-2');
    return firstTimeOf(each) > end + (canStartQuietly ? MAX_QUIET_START_MS : 0);
  };
  if (movements.length === 0 || !movements.every(beginsLater)) return undefined;
  const first = Math.ceil(Math.min(...movements.map(firstTimeOf)));
  return `the workload ends at ${formatElapsed(end)}, before the trace begins at ${formatElapsed(first)}; set "start: ${formatTimeLimit(first)}" in the workload, and add that time to any "until" and "end"`;
}

export function* noteDoubtfulPositions(scenario: Scenario): Generator<string> {
  yield* partialPaths(scenario);
  yield* absentSenders(scenario);
  const { movements = [], range = 0 } = scenario.mobility ?? {};
  for (const movement of movements) {
    if (movement.kind !== 'scripted' || movement.trace === undefined || movement.paths.length < 2) continue;
    const [min, max] = [
      { x: Infinity, y: Infinity },
      { x: -Infinity, y: -Infinity },
    ];
    for (const { waypoints } of movement.paths)
      for (let offset = 0; offset < waypoints.length; offset += 3) {
        const [x, y] = [waypoints[offset + 1] as number, waypoints[offset + 2] as number];
        if (Number.isNaN(x)) continue;
        [min.x, min.y, max.x, max.y] = [Math.min(min.x, x), Math.min(min.y, y), Math.max(max.x, x), Math.max(max.y, y)];
      }
    if (isWithin(min, max, range))
      yield `the range of ${range} covers all positions of the trace, so all nodes are always linked; if the positions are degrees of longitude and latitude, convert them to meters`;
  }
}

/** Yields a note if a workload names vehicles that are absent when it starts, or starts or ends without any vehicle. */
function* absentSenders(scenario: Scenario): Generator<string> {
  const { mobility, nodes, workload } = scenario;
  const names = vehiclesOf(mobility).map(({ node }) => node);
  const isPresent = createPresence(mobility, names);
  const absent = names.filter((name, node) =>
    workload.some(({ from, start }) => from !== 'any' && matchesPatterns(from, name) && !isPresent(node, start, start)),
  );
  if (absent.length > 0)
    yield `the trace does not list ${formatNames(absent)} when the workload starts; an absent vehicle skips its messages`;
  if (names.length < nodes.length) return;
  const emptyAt = workload
    .flatMap((each) => (each.from === 'any' ? [each.start, knownEndOf(each)] : []))
    .find((at) => at <= latestEndTimeMs(scenario) && !names.some((_, node) => isPresent(node, at, at)));
  if (emptyAt !== undefined)
    yield `the trace lists no vehicle at ${formatElapsed(emptyAt)}; the workload skips the messages that are due while no vehicle is present`;
}

/** Yields a note if nodes enter or leave a trace during the run, as cars do, because they keep running. */
function* partialPaths(scenario: Scenario): Generator<string> {
  const { movements = [], until = 0 } = scenario.mobility ?? {};
  for (const movement of movements) {
    // Only these formats should list each node throughout, even while the node is not moving.
    if (movement.kind !== 'scripted' || (movement.trace !== 'table' && movement.trace !== 'ONE')) continue;
    const spans = movement.paths.map(({ node, waypoints }) => ({
      node,
      from: waypoints[0] ?? 0,
      to: endTimeOf(waypoints),
    }));
    const end = Math.min(
      until,
      latestEndTimeMs(scenario),
      spans.reduce((latest, { to }) => Math.max(latest, to), 0),
    );
    const partial = spans.filter(({ from, to }) => from > 0 || to < end);
    const [first] = partial;
    if (first !== undefined)
      yield `the positions of ${partial.length} of ${spans.length} nodes cover only part of the trace (for example, ${first.node} from ${first.from} to ${first.to} ms); nodes stay in place and keep gossiping before their first and after their last position; use a churn trace to take them down at those times`;
  }
}
