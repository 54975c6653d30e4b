// Retry logic for the real-time tests that run outside Vitest: the Go and Python client suites and the cluster checks.
// Vitest retries its own tests (see vitest.config.ts).
import { randomInt } from 'node:crypto';

/** @import { Outcome } from './outcomes.mjs' */

/**
 * Sets PEERSTER_DEFAULT_SEED to a random value unless it is already set, and prints it. Networks that are created
 * without an explicit seed use this value. Each test run therefore tries a new seed, while a retry uses the same seed
 * as the first attempt.
 */
export function initDefaultSeed() {
  process.env.PEERSTER_DEFAULT_SEED ||= String(randomInt(1, 2 ** 32));
  console.log(`Seed of this run: PEERSTER_DEFAULT_SEED=${process.env.PEERSTER_DEFAULT_SEED}`);
}

/**
 * Runs all tests, then retries the failed tests once. A test that passes on retry is marked as flaky and keeps the
 * error from its first attempt. New failures during the retry, such as a crash of the test runner, are appended to the
 * outcomes.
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
