import { inspect } from 'node:util';
import { MessageKind } from '../../../../src/gen/peerster/v1/node.js';
import { NodeState, Outcome, RunResult as RunResultMessage } from '../../../../src/gen/peerster/v1alpha/network.js';
import { ArgumentTypeError, PeersterError } from '../errors.js';
import type { Network } from '../network.js';
import type { NetworkOptions } from '../network-options.js';
import type { Node } from '../node.js';
import { type CallOptions, toReportText } from '../options.js';
import { RunResult } from '../run-result.js';
import { startNetwork } from './start.js';
import { UncaughtErrorGuard } from './uncaught-errors.js';

/** Maximum characters of one failure and of all failures. A submission could otherwise exceed the request size. */
const MAX_FAILURE_LENGTH = 10_000;
const MAX_TOTAL_LENGTH = 500_000;

/** A function that exercises a network and returns the failures that it found, one line each. */
export type GradeFunction = (network: Network) => Promise<readonly string[]>;

/**
 * Starts a network, runs `check` on it, and grades the nodes by the returned failures and their protocol violations.
 * The network has the same defaults as in a test, so a test with the same options and seed replays the run.
 *
 * A program that fails to build or start counts as a failure. As in a test, so does an error from `check` or from an
 * application, including an uncaught exception, an unhandled rejection and `process.exit`. If the server cannot identify
 * the node in the submission, or if an overloaded machine can explain a build or start timeout, the outcome is INVALID.
 *
 * Applications run in the grader's process, so an endless loop, or an error after `grade` has returned, also stops the
 * grader.
 *
 * @throws {PeersterError} If a call in `check` fails, and `PeersterError.isNodeFailure` is false.
 * @throws {TypeError} If `check` passes an argument of the wrong type to the client, or does not return an array of strings.
 * @example
 * ```ts
 * const result = await grade({ topology: 'ring', nodes: 10, external: 'students/ann' }, async (network) => {
 *   const texts = await sendFromAll(network);
 *   await network.awaitConverged();
 *   return checkDelivery(network, texts);
 * });
 * process.exitCode = result.exitCode;
 * ```
 */
export async function grade(options: NetworkOptions, check: GradeFunction): Promise<RunResult> {
  try {
    // The guard outlives the network, because closing the network rejects the calls that nothing awaits.
    using guard = new UncaughtErrorGuard();
    await using network = await startNetwork(options);
    const failures = await guard.run(() => check(network)).catch(toFailures);
    // This is a mistake in the grader, so it must neither pass nor fail the submission.
    if (!Array.isArray(failures) || failures.some((each) => typeof each !== 'string'))
      throw new TypeError(
        `the check returned ${inspect(failures)}: it must return an array with a string for each failure that it finds`,
      );
    const maxLength = Math.min(MAX_FAILURE_LENGTH, Math.ceil(MAX_TOTAL_LENGTH / failures.length));
    return await network.result({ failures: failures.map((failure) => toReportText(failure, maxLength)) });
  } catch (error) {
    if (!(error instanceof PeersterError && error.reason === 'PROGRAM_FAILED')) throw error;
    const outcome = error.metadata['unclear'] === undefined ? Outcome.OUTCOME_FAIL : Outcome.OUTCOME_INVALID;
    return new RunResult(RunResultMessage.fromPartial({ outcome, reasons: [error.message] }));
  }
}

function toFailures(error: unknown): readonly string[] {
  if (error instanceof ArgumentTypeError || (error instanceof PeersterError && !error.isNodeFailure)) throw error;
  return [error instanceof PeersterError ? error.message : `the check failed: ${inspect(error)}`];
}

/**
 * Publishes the rumor `from NAME` at every running node.
 *
 * @returns The published texts, for {@link checkDelivery}.
 */
export async function sendFromAll(network: Network, options: CallOptions = {}): Promise<readonly string[]> {
  const nodes = await runningNodes(network, options);
  for (const node of nodes) await node.send(`from ${node.name}`, options);
  return nodes.map(({ name }) => `from ${name}`);
}

/**
 * Checks that the rumors of every running node are exactly `texts`, in any order. A node that is down because its
 * program exited by itself also fails the check.
 *
 * @returns One line for each node with missing rumors and one for each node with unexpected or duplicate rumors.
 */
export async function checkDelivery(
  network: Network,
  texts: readonly string[],
  options: CallOptions = {},
): Promise<readonly string[]> {
  const failures = (await network.nodeStatuses(options)).flatMap(({ failure }) => failure || []);
  for (const node of await runningNodes(network, options)) {
    const actual: string[] = [];
    for await (const { text, kind } of node.messages({ kind: MessageKind.MESSAGE_KIND_RUMOR }, options))
      if (kind === MessageKind.MESSAGE_KIND_RUMOR) actual.push(text);
    const [missing, unexpected] = [subtract(texts, actual), subtract(actual, texts)];
    if (missing.length > 0) failures.push(`${node.name} is missing: ${missing.join(', ')}`);
    if (unexpected.length > 0) failures.push(`${node.name} has unexpected messages: ${unexpected.join(', ')}`);
  }
  return failures;
}

async function runningNodes(network: Network, options: CallOptions): Promise<readonly Node[]> {
  const statuses = await network.nodeStatuses(options);
  return statuses.filter(({ state }) => state === NodeState.NODE_STATE_UP).map(({ name }) => network.node(name));
}

/** Returns the multiset difference `texts - others`, sorted. */
function subtract(texts: readonly string[], others: readonly string[]): readonly string[] {
  const counts = new Map<string, number>();
  for (const text of texts) counts.set(text, (counts.get(text) ?? 0) + 1);
  for (const other of others) counts.set(other, (counts.get(other) ?? 0) - 1);
  return [...counts].flatMap(([text, count]) => Array<string>(Math.max(0, count)).fill(text)).sort();
}
