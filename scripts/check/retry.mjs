// Retries for real-time tests that Vitest does not run: the Go and Python client suites and the cluster checks.
// Vitest retries its own tests (see vitest.config.ts).
import { randomInt } from 'node:crypto';

/** @import { Outcome } from './outcomes.mjs' */

/**
 * Draws and prints the seed of all networks that this run creates without their own seed, unless it is already set.
 * Each run therefore explores a new seed, but a retry repeats the seed of the first attempt.
 */
export function drawRunSeed() {
  process.env.PEERSTER_DEFAULT_SEED ||= String(randomInt(1, 2 ** 32));
  console.log(`Seed of this run: PEERSTER_DEFAULT_SEED=${process.env.PEERSTER_DEFAULT_SEED}`);
}

/**
 * Runs tests, and runs the failed tests once more. A test that passes on the retry is marked as flaky and keeps the
 * error of its first attempt. A failure that only the retry reports, for example a crash of the runner, is added.
 *
 * @param {() => Promise<Outcome[]>} runAll
 * @param {(failed: Outcome[]) => Promise<Outcome[]>} runFailed Must use the same seeds as `runAll`.
 * @returns {Promise<Outcome[]>}
 */
export async function runWithRetry(runAll, runFailed = runAll) {
  const outcomes = await runAll();
  const failed = outcomes.filter(({ status }) => status === 'failed');
  if (failed.length === 0) return outcomes;
  console.log(`Retrying:\n${failed.map(({ name }) => `  ${name}`).join('\n')}`);
  const retried = await runFailed(failed);
  const passedOnRetry = ({ name }) => {
    const results = retried.filter((outcome) => outcome.name === name);
    return results.length > 0 && results.every(({ status }) => status === 'passed');
  };
  /** @type {Outcome[]} */
  const merged = outcomes.map((outcome) =>
    outcome.status === 'failed' && passedOnRetry(outcome) ? { ...outcome, status: 'passed', isFlaky: true } : outcome,
  );
  const names = new Set(outcomes.map(({ name }) => name));
  return [...merged, ...retried.filter(({ name, status }) => status === 'failed' && !names.has(name))];
}
