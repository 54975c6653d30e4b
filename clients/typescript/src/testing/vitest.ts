/**
 * `peerster/vitest`: Vitest fixtures that start nodes and networks.
 *
 * The printed replay and shrink commands repeat Vitest's `--config` option. On Windows, append the option yourself,
 * or the replay uses the default configuration.
 *
 * The tests of one process share a server, and Vitest uses one process per test file unless you pass `--no-isolate`. A
 * network from `beforeAll` has the same seed in all runs of `PEERSTER_TEST_RUNS`.
 *
 * @packageDocumentation
 */

import { test as baseTest, type TestAPI, type TestContext } from 'vitest';
import type { Network } from '../network.js';
import { ExitExpectations } from './exit-expectations.js';
import { ReplayCheck } from './replay-check.js';
import { type Started, type StartNetworkOptions, startNode } from './start.js';
import { TestScope } from './test-scope.js';
import { readTestSettings, warnOnce } from './test-settings.js';
import { formatReplayCommand, formatShrinkTestCommand, multiplyRuns, repetitionOf, runOf } from './vitest-runs.js';

const settings = readTestSettings();
const { runs } = settings;

/** Owns the networks that outlive a test. */
const suiteScope = new TestScope(0);
let runningTestCount = 0;
const expectations = new ExitExpectations();

/**
 * Starts a network for several tests, in `beforeAll` or in a file-scoped fixture. The network uses the same server, seed
 * and engine as the `startNetwork` fixture, but you must close it yourself. If one of its nodes exits unexpectedly, the
 * current test fails, or else `close` rejects.
 *
 * @example
 * ```ts
 * beforeAll(async () => {
 *   network = await startNetwork({ nodes: 20 });
 *   return () => network.close();
 * });
 * ```
 */
export async function startNetwork(options: StartNetworkOptions = {}): Promise<Started<Network>> {
  if (runs > 1)
    warnOnce('PEERSTER_TEST_RUNS does not vary the seed of a network that tests share; use the startNetwork fixture');
  expectations.beginSharedSetup();
  const network = await suiteScope.startNetwork(options);
  const close = network.close.bind(network);
  network.close = async () => {
    await close();
    // A hook or a test without the fixtures may have caused a failure that no test has reported.
    const failures = runningTestCount === 0 ? await suiteScope.takeFailures() : '';
    if (failures !== '') throw new Error(failures);
  };
  return network;
}

/** The fixtures that {@link test} provides. */
export interface PeersterFixtures {
  /**
   * Starts a standalone node that is stopped after the test. See `startNode` in `peerster/testing`.
   *
   * Each node is a real process, which takes about 0.2 seconds to start. Unless the test needs separate processes,
   * `startNetwork` with `engine: 'local'` is faster. It runs all nodes in one process, and simulates crashes.
   */
  readonly startNode: typeof startNode;
  /** Starts a network that is deleted after the test. See `startNetwork` in `peerster/testing`. */
  readonly startNetwork: typeof startNetwork;
}

/**
 * Vitest's `test`, extended with the fixtures `startNode` and `startNetwork`.
 *
 * The networks of a test process share one server. The variables PEERSTER_TEST_ENGINE and PEERSTER_TEST_SEED set their
 * engine and seed, and PEERSTER_TEST_RUNS runs each test that uses `startNetwork` with that many seeds.
 *
 * A test fails if one of its nodes exits unexpectedly (see `Node.expectExit`), or if an external node violates the
 * protocol.
 *
 * If a test fails, the fixtures append the output of `describeFailure` and a replay command to its error, and write
 * the trace of each network to a temporary directory. A network that the test has closed, for example with
 * `await using`, is freed immediately and has no diagnostics. The command sets PEERSTER_TEST_DIGEST, so that a replay
 * prints a notice if it differs from the original run.
 *
 * @example
 * ```ts
 * test('delivers a rumor around a ring', async ({ startNetwork }) => {
 *   const network = await startNetwork({ topology: 'ring', nodes: 5 });
 *   await network.node('n3').awaitMessage(await network.node('n1').send('hello'));
 * });
 * ```
 */
export const test: TestAPI<PeersterFixtures> = multiplyRuns(
  baseTest.extend<PeersterFixtures & { peersterScope: TestScope }>({
    // Vitest parses the destructuring pattern to find each fixture's dependencies.
    peersterScope: [async ({ task }, use) => expectations.limitTo(task, () => provideScope(task, use)), { auto: true }],
    startNode: async ({ peersterScope }, use) => use((options) => peersterScope.track(() => startNode(options))),
    startNetwork: async ({ peersterScope, task }, use) => {
      if (runs > 1 && runOf(task) === undefined)
        warnOnce('PEERSTER_TEST_RUNS does not repeat tests that start networks in hooks; use test.extend instead');
      await use((options) => peersterScope.startNetwork(options));
    },
  }) as unknown as TestAPI<PeersterFixtures>,
  runs,
);

/** Provides a scope to a test. After the test, reports diagnostics if it failed and closes everything that it started. */
async function provideScope(task: TestContext['task'], use: (scope: TestScope) => Promise<void>): Promise<void> {
  const check = new ReplayCheck(settings.digests);
  for (const network of suiteScope.networks) check.add(network);
  const scope = new TestScope(repetitionOf(task), check);
  // A task keeps the errors of its earlier repetitions.
  const earlierErrorCount = task.result?.errors?.length ?? 0;
  suiteScope.skipOutput();
  runningTestCount++;
  await use(scope);
  runningTestCount--;
  const failures = [await suiteScope.takeFailures(), await scope.takeFailures()].filter(Boolean).join('\n');
  const ownError = task.result?.errors?.slice(earlierErrorCount).at(-1);
  if (ownError !== undefined && failures !== '') appendToError(ownError, failures);
  const error = ownError ?? failTask(task, failures);
  const hasPassed = error === undefined && task.result?.state === 'pass';
  const notice = error !== undefined || check.expected.length > 0 ? await check.finish(hasPassed) : '';
  // Some reporters hide the console output of a test that passes.
  if (notice !== '') process.stderr.write(`peerster: ${task.name}: ${notice}\n`);
  if (error !== undefined) {
    const testName = task.fails === true ? undefined : task.name; // An expected failure leaves no files behind.
    const testError = `${error.name ?? 'Error'}: ${error.message}`;
    for (const each of [suiteScope, scope])
      for (const text of await each.describe(testName, testError)) appendToError(error, text);
    const seeds = new Set([...suiteScope.seeds, ...scope.seeds]);
    const command = formatReplayCommand(task, settings, seeds, check.digests);
    appendToError(error, `to replay this run: ${command}`);
    if (check.caveat !== '') appendToError(error, check.caveat);
    if (check.shrinkPrefix !== '')
      appendToError(error, `to shrink this run: ${formatShrinkTestCommand(check.shrinkPrefix, command)}`);
  }
  await scope.close();
  // This process may learn of a recent exit only while it stops the node.
  if (error === undefined) failTask(task, await scope.takeFailures());
}

/**
 * Fails a test, even a skipped one, unless `failures` is empty. Returns the error that the test will report.
 *
 * A fixture must not throw instead. Vitest would then not tear down the other fixtures, and would throw the same
 * error again in every retry and repetition.
 */
function failTask(task: TestContext['task'], failures: string) {
  if (failures === '' || task.result === undefined) return undefined;
  const error = { name: 'Error', message: failures, stack: `Error: ${failures}` };
  Object.assign(task.result, { state: 'fail', pending: false, errors: [...(task.result.errors ?? []), error] });
  return error;
}

/**
 * Appends text to both the message and the stack. Terminal reporters print the message, and JSON reporters the stack.
 */
function appendToError(error: Pick<Error, 'message' | 'stack'>, text: string): void {
  const { message } = error;
  error.message = `${message}\n\n${text}`;
  if (error.stack !== undefined) error.stack = error.stack.replace(message, () => error.message);
}
