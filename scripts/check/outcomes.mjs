// Defines the outcome of a check or test, and prints the summary at the end of a test run.

/**
 * @typedef {object} Outcome
 * @property {string} name
 * @property {'passed' | 'failed' | 'skipped'} status
 * @property {boolean} [isFlaky] True if the test failed and then passed on its retry.
 * @property {string} [note] First line of the error of a failed or flaky test.
 * @property {readonly string[]} [skipReasons] Why the test was skipped, for example one message per missing tool.
 * @property {number} [seconds] Duration, if known.
 */

const MAX_NOTE_LENGTH = 300;
const MAX_SLOW_TESTS = 10;

/** Returns the first nonblank line of a string. */
export function firstLine(text) {
  const line = (text ?? '').split('\n').find((one) => one.trim() !== '') ?? '';
  return line.trim().slice(0, MAX_NOTE_LENGTH);
}

/** Appends a failed outcome if the test runner exited with an error without reporting any failed test. */
export function addRunnerFailure(outcomes, { name, status, output = '' }) {
  const isExplained = status === 0 || outcomes.some((one) => one.status === 'failed');
  return isExplained
    ? outcomes
    : [...outcomes, { name, status: 'failed', note: firstLine(output) || `exited with status ${status}` }];
}

/** Formats the totals as `51 passed, 0 failed`, followed by the number of skipped tests if there are any. */
export function formatCounts(outcomes) {
  const count = (status) => outcomes.filter((one) => one.status === status).length;
  const skipped = count('skipped');
  return `${count('passed')} passed, ${count('failed')} failed${skipped > 0 ? `, ${skipped} skipped` : ''}`;
}

/**
 * Prints the summary of a run: the slowest tests, one line per skip reason, the flaky tests, the failed tests, and the
 * totals on the last line. Flaky tests count as passed. If CI is set, skipped tests count as failed.
 *
 * @param {readonly Outcome[]} outcomes
 * @returns {{ counts: string, status: number }} The last line and the exit status.
 */
export function printSummary(outcomes) {
  const skipped = outcomes.filter(({ status }) => status === 'skipped');
  const flaky = outcomes.filter(({ isFlaky }) => isFlaky);
  const failed = outcomes.filter(({ status }) => status === 'failed');
  const hasForbiddenSkips = Boolean(process.env.CI) && skipped.length > 0;
  const seed = process.env.PEERSTER_DEFAULT_SEED;

  printSlowest(outcomes);
  console.log();
  printSkipReasons(skipped);
  if (hasForbiddenSkips) console.log('Skipped tests count as failures because CI is set.');
  printTests('FLAKY', flaky);
  if (flaky.length > 0) console.log('Flaky tests failed once and passed on a retry. They count as passed.');
  printTests('FAIL ', failed);
  if (seed && flaky.length + failed.length > 0)
    console.log(`To rerun a test with the same seed, set PEERSTER_DEFAULT_SEED=${seed}.`);

  const counts = formatCounts(
    outcomes.map((one) => (hasForbiddenSkips && one.status === 'skipped' ? { ...one, status: 'failed' } : one)),
  );
  console.log(counts);
  return { counts, status: failed.length > 0 || hasForbiddenSkips ? 1 : 0 };
}

function printTests(label, outcomes) {
  for (const { name, note } of outcomes) console.log(`${label} ${name}${note ? `: ${note}` : ''}`);
}

/**
 * Prints the number of skipped tests for each reason. A test with several reasons is counted under each of them, and a
 * test without a reason is listed by name.
 */
function printSkipReasons(skipped) {
  const counts = new Map();
  for (const { name, skipReasons = [] } of skipped)
    for (const reason of skipReasons.length > 0 ? skipReasons : [name])
      counts.set(reason, (counts.get(reason) ?? 0) + 1);
  for (const [reason, count] of counts) console.log(`SKIP  ${count} ${count === 1 ? 'test' : 'tests'}: ${reason}`);
}

function printSlowest(outcomes) {
  const slowest = outcomes.filter(({ seconds }) => seconds > 1).toSorted((a, b) => b.seconds - a.seconds);
  if (slowest.length > 0) console.log('\nSlowest checks and tests:');
  for (const { name, seconds } of slowest.slice(0, MAX_SLOW_TESTS))
    console.log(`  ${seconds.toFixed(1).padStart(5)} s  ${name}`);
}
