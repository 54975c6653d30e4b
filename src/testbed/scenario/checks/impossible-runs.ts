// Finds the parts of a valid scenario that cannot happen when the scenario runs from start to end.
//
// These checks depend on the engine and the programs, which a command may replace. They do not apply to a network that a
// harness controls, because the harness decides when that network ends.

import { deadlineOf, formatMs, formatTimeLimit, requiresEveryDelivery } from '../assertion.js';
import type { Churn } from '../churn/churn.js';
import { findDiskFault } from '../disk-behavior.js';
import { hasPercentages, matchesPatterns, type NodePatterns } from '../node-patterns.js';
import { programForNode } from '../programs/external-program.js';
import { addedNodes, latestEndTimeMs, type Scenario } from '../scenario.js';
import type { RestartMemory } from '../scenario-node.js';
import type { TimelineEntry } from '../timeline/timeline-entry.js';
import type { Workload } from '../workload.js';
import type { ScenarioProblem } from './problem.js';

/**
 * Reports schedules that outlast the timeout, messages that have no time to arrive, restarts that keep the memory of a
 * process, and unusable disk faults.
 *
 * @param planned The result of `planTimeline` for the scenario's timeline.
 */
export function findImpossibleParts(scenario: Scenario, planned: readonly TimelineEntry[]): ScenarioProblem[] {
  return [
    ...timeoutProblems(scenario, planned),
    ...lateMessageProblems(scenario),
    ...restartProblems(scenario, planned),
    ...diskProblems(scenario),
  ];
}

/**
 * Reports whether every message must have arrived when the run ends. Advice must not suggest "end" for such a scenario,
 * because correct nodes would fail if the run stopped in the middle of its schedule.
 */
export function mustDeliverByEnd(scenario: Scenario): boolean {
  return scenario.assertions.some((each) => requiresEveryDelivery(each, latestEndTimeMs(scenario)));
}

/** A timeline entry or a churn model that restarts nodes. */
interface Restart {
  readonly where: TimelineEntry | Churn;
  readonly nodes: NodePatterns;
  readonly memory: RestartMemory;
}

/** Lists the parts of a scenario that can restart a node. */
export function listRestarts({ timeline, churn }: Pick<Scenario, 'timeline' | 'churn'>): Restart[] {
  const canCrash = (model: Churn): boolean =>
    model.kind === 'faults' ? model.kinds.length === 0 || model.kinds.includes('crash') : model.kind !== 'joins';
  return [
    ...timeline.flatMap((where) => (where.action.do === 'restart' ? [{ ...where.action, where }] : [])),
    ...churn.filter(canCrash).map((where) => ({ ...where, where })),
  ];
}

/** Reports the parts that start before the timeout and end after it. `checkScenario` covers those that start later. */
function* timeoutProblems(scenario: Scenario, planned: readonly TimelineEntry[]): Generator<ScenarioProblem> {
  const { end, workload, timeline, churn, mobility } = scenario;
  if (end.kind !== 'converged') return;
  const { timeout } = end;
  function* check(where: object, name: string, from: number, until: number) {
    if (from >= timeout || until <= timeout) return;
    // The nodes get as much time after the schedule as the file allows for the whole run.
    const example = `timeout: ${formatTimeLimit(Math.ceil((until + timeout) / 1_000) * 1_000)}`;
    const alternative = mustDeliverByEnd(scenario) ? '' : ', or set "end" to stop early';
    const advice = `increase "timeout" (for example, ${example})${alternative}`;
    yield {
      where,
      message: `${name} lasts until ${formatMs(until)}, but the run times out at ${formatMs(timeout)}; ${advice}`,
    };
  }
  for (const each of workload) yield* check(each, 'the workload', each.start, knownEndOf(each));
  // A fault that is healed early has no planned expiry.
  const plannedTimes = new Set(planned.map(({ at }) => at));
  for (const entry of timeline) {
    const until = entry.at + (entry.action.do === 'fault' ? (entry.action.duration ?? 0) : 0);
    if (plannedTimes.has(until)) yield* check(entry, 'the fault', entry.at, until);
  }
  for (const each of churn) if (each.kind !== 'trace') yield* check(each, 'churn', each.from, each.until);
  if (mobility?.movements.some(({ kind }) => kind === 'randomWaypoint'))
    yield* check(mobility, 'movement', 0, mobility.until);
}

/** Reports the messages that must be delivered although they are published when the run ends. */
function* lateMessageProblems(scenario: Scenario): Generator<ScenarioProblem> {
  if (!mustDeliverByEnd(scenario)) return;
  const { end, workload, timeline, assertions } = scenario;
  const endMs = latestEndTimeMs(scenario);
  const ending = `the run ${end.kind === 'at' ? 'ends' : 'times out'} at ${formatTimeLimit(endMs)}`;
  const reason = 'but an assertion requires every message to be delivered';
  const extend = `increase "${end.kind === 'at' ? 'end' : 'timeout'}"`;
  const isTooLate = `this message is published when ${ending}, ${reason}; publish it earlier, or ${extend}`;
  const longestWithin = Math.max(...assertions.map((each) => deadlineOf(each)?.within ?? 0));
  for (const where of workload) {
    // A workload lasts until its `until` unless it runs out of messages, even if its last message is due slightly earlier.
    const lastMs = Math.min(where.end ?? Infinity, knownEndOf({ ...where, end: Infinity }));
    if (where.start === endMs) yield { where, keys: ['start', 'once'], message: isTooLate };
    // `timeoutProblems` covers a workload that outlasts the timeout.
    else if (lastMs >= endMs && (end.kind === 'at' || knownEndOf(where) <= endMs)) {
      const until = Math.floor(Math.min((where.start + endMs) / 2, endMs - longestWithin));
      // A longer run helps only a workload that stops by itself, and it keeps all of that workload's messages.
      const alternative = Number.isFinite(lastMs) ? `, or ${extend}` : '';
      const advice =
        until >= where.start
          ? `stop the workload earlier with "until" (for example, until: ${formatTimeLimit(until)})${alternative}`
          : `${extend}, and stop the workload earlier with "until"`;
      yield { where, keys: ['until', 'messages'], message: `the workload lasts until ${ending}, ${reason}; ${advice}` };
    }
  }
  for (const where of timeline)
    if (where.action.do === 'publish' && where.at === endMs) yield { where, keys: ['at'], message: isTooLate };
}

/** Returns the time until which a workload lasts, in milliseconds, or its start time if that depends on the seed. */
export function knownEndOf({ process, start, end = Infinity, messages = Infinity }: Workload): number {
  if (process.kind === 'poisson') return messages === Infinity ? end : start;
  const bursts = Math.ceil(messages / (process.kind === 'burst' ? process.messages : 1));
  return start + process.every * Math.min(bursts - 1, Math.floor((end - start) / process.every));
}

function* restartProblems(scenario: Scenario, planned: readonly TimelineEntry[]): Generator<ScenarioProblem> {
  const processes = [...scenario.nodes, ...addedNodes(scenario)]
    .filter((node) => scenario.engine === 'processes' || programForNode(node, scenario.programs) !== undefined)
    .map(({ name }) => name);
  const keepsMemory = ({ memory }: Restart): boolean => memory === 'kept';
  // The nodes that a pattern or a percentage selects depend on the earlier entries of the timeline.
  const resolved = listRestarts({ timeline: planned, churn: [] }).filter(keepsMemory);
  const restarted = new Set(resolved.flatMap(({ nodes }) => nodes));
  for (const { where, nodes } of listRestarts(scenario).filter(keepsMemory)) {
    const candidates = 'action' in where ? processes.filter((name) => restarted.has(name)) : processes;
    const name = candidates.find((each) => hasPercentages([nodes]) || matchesPatterns(nodes, each));
    if (name !== undefined)
      yield {
        where,
        message: `${name} runs as a process, so it cannot keep its memory across a restart; remove "memory: kept" from this entry`,
      };
  }
}

function* diskProblems(scenario: Scenario): Generator<ScenarioProblem> {
  const { storage, nodes, programs } = scenario;
  if (storage === undefined) return;
  if ([...nodes, ...addedNodes(scenario)].some((node) => programForNode(node, programs) === undefined)) return;
  const fault = findDiskFault(storage);
  if (fault !== undefined)
    yield {
      where: scenario,
      keys: ['storage'],
      message: `"${fault}" applies only to the disks of built-in nodes, but every node runs an external program; set "storage: true" or remove "storage"`,
    };
}
