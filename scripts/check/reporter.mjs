// A Vitest reporter that prints progress and writes the outcome of each test as JSON to the file $PEERSTER_OUTCOMES.
import { writeFileSync } from 'node:fs';
import { relative } from 'node:path';
import { firstLine } from './outcomes.mjs';

const PROGRESS_INTERVAL_MS = 30_000;

export default class OutcomeReporter {
  #finishedTests = 0;
  #lastProgressAt = performance.now();

  /** Prints the original error of a test that passed on retry, which Vitest itself does not show. */
  onTestCaseResult(test) {
    if (!isFlaky(test)) return;
    const errors = (test.result().errors ?? []).map(({ stack, message, diff }) => `${stack ?? message}\n${diff ?? ''}`);
    console.log(`${nameOf(test)} passed on a retry. The first attempt failed with:\n${errors.join('\n')}`);
  }

  onTestModuleEnd({ project, children }) {
    this.#finishedTests += [...children.allTests()].length;
    if (performance.now() - this.#lastProgressAt < PROGRESS_INTERVAL_MS) return;
    this.#lastProgressAt = performance.now();
    console.log(`${project.name}: ${this.#finishedTests} tests finished`);
  }

  onTestRunEnd(modules, errors) {
    const outcomes = [...modules.flatMap(moduleOutcomes), ...errors.map(unhandledErrorOutcome)];
    const path = process.env.PEERSTER_OUTCOMES;
    if (path === undefined) throw new Error('PEERSTER_OUTCOMES must name the file that receives the outcomes');
    writeFileSync(path, JSON.stringify(outcomes));
  }
}

/** Returns the outcomes of the tests in a file. Errors outside a test, for example in a hook, are added as failures. */
function moduleOutcomes(module) {
  const failedSuites = [module, ...module.children.allSuites()].filter((suite) => suite.errors().length > 0);
  const failures = failedSuites.map((suite) => failure(nameOf(suite), suite.errors()[0]));
  return [...failures, ...[...module.children.allTests()].flatMap(testOutcomes)];
}

/**
 * Returns an array with the test's outcome. The array is empty if the test did not run because its suite failed.
 *
 * @returns {import('./outcomes.mjs').Outcome[]}
 */
function testOutcomes(test) {
  const { state, errors, note } = test.result();
  const name = nameOf(test);
  if (state === 'failed') return [failure(name, errors[0])];
  if (state === 'passed') {
    const seconds = (test.diagnostic()?.duration ?? 0) / 1000;
    return [{ name, status: 'passed', seconds, ...(isFlaky(test) && { isFlaky: true, note: summarize(errors[0]) }) }];
  }
  if (isInFailedSuite(test)) return [];
  return [{ name, status: 'skipped', skipReasons: note ? [note] : test.meta().skipReasons }];
}

/**
 * Returns whether a test passed only on retry. `test.fails` tests are excluded because Vitest retries them even though
 * their failure is expected.
 */
function isFlaky(test) {
  return test.diagnostic()?.flaky === true && !test.options.fails;
}

function isInFailedSuite({ parent }) {
  return parent !== undefined && (parent.errors().length > 0 || isInFailedSuite(parent));
}

/** Converts an unhandled error to a failure of the test file that was running when the error occurred. */
function unhandledErrorOutcome(error) {
  const path = error.VITEST_TEST_PATH;
  return failure(path === undefined ? 'unhandled error' : relative(process.cwd(), path), error);
}

/** @returns {import('./outcomes.mjs').Outcome} */
function failure(name, error) {
  return { name, status: 'failed', note: summarize(error) };
}

function summarize(error) {
  return firstLine(`${error.name}: ${error.message}`);
}

function nameOf(task) {
  return task.type === 'module' ? relative(process.cwd(), task.moduleId) : `${nameOf(task.module)} > ${task.fullName}`;
}
