// Adds up how often each check of the swarm has applied. A check whose preconditions never hold would pass forever.

/** @import { RunResult } from './simulations.js' */

/** Number of runs of the swarm in which every check must apply at least once. */
export const MIN_RUNS_FOR_ALL_CHECKS = 1_000;

/**
 * Returns, for each check, the number of times that it has applied and the number of runs in which it has applied.
 *
 * @param {readonly RunResult[]} results The results of all workers. The results of other simulations are ignored.
 */
export function sumChecks(results) {
  const runs = results.map(({ checks }) => checks).filter((checks) => checks !== undefined);
  return Object.keys(runs[0] ?? {}).map((name) => {
    const counts = runs.map((run) => run[name] ?? 0).filter((count) => count > 0);
    return { name, times: counts.reduce((sum, count) => sum + count, 0), runs: counts.length };
  });
}

/**
 * Returns the names of the checks that have never applied, or no names if there were too few runs to expect every check.
 *
 * @param {readonly RunResult[]} results The results of all workers.
 */
export function listUnappliedChecks(results) {
  if (results.filter(({ checks }) => checks !== undefined).length < MIN_RUNS_FOR_ALL_CHECKS) return [];
  return sumChecks(results).flatMap(({ name, times }) => (times === 0 ? name : []));
}
