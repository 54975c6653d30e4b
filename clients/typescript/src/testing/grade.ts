import { resolve } from 'node:path';
import {
  type DeepPartial,
  type ExternalProgram,
  Outcome,
  RunResult as RunResultMessage,
} from '../../../../src/gen/peerster/v1alpha/network.js';
import { PeersterError } from '../errors.js';
import type { Network } from '../network.js';
import type { NetworkOptions } from '../network-options.js';
import { RunResult } from '../run-result.js';
import { startNetwork } from './start.js';

/** A function that exercises a network and returns the failures that it found, one line each. */
export type GradeFunction = (network: Network) => Promise<readonly string[]>;

/**
 * Returns the `program` option for the submission in a directory. The server detects the build and start commands from
 * the directory's files.
 */
export function submission(directory: string): DeepPartial<ExternalProgram> {
  return { directory: resolve(directory) };
}

/**
 * Starts a network, runs `check` on it, and grades the nodes by the returned failures and their protocol violations.
 *
 * A program that fails to build or start counts as a failure, as does an error for which
 * `PeersterError.isNodeFailure` is true. Any other error is rethrown. If the server cannot identify the node in the
 * submission, or if an overloaded machine can explain a build or start timeout, the outcome is INVALID.
 *
 * @example
 * ```ts
 * const result = await grade({ topology: 'ring', nodes: 10, program: submission('students/ann') }, async (network) => {
 *   const texts = await network.sendFromAll();
 *   await network.awaitConverged();
 *   return network.checkDelivery(texts);
 * });
 * process.exitCode = result.exitCode;
 * ```
 */
export async function grade(options: NetworkOptions, check: GradeFunction): Promise<RunResult> {
  try {
    await using network = await startNetwork(options);
    return await network.result({ failures: await runCheck(network, check) });
  } catch (error) {
    if (!(error instanceof PeersterError && error.reason === 'PROGRAM_FAILED')) throw error;
    const outcome = error.metadata['unclear'] === undefined ? Outcome.OUTCOME_FAIL : Outcome.OUTCOME_INVALID;
    return new RunResult(RunResultMessage.fromPartial({ outcome, reasons: [error.message] }));
  }
}

async function runCheck(network: Network, check: GradeFunction): Promise<readonly string[]> {
  try {
    return await check(network);
  } catch (error) {
    if (!(error instanceof PeersterError && error.isNodeFailure)) throw error;
    return [error.message];
  }
}
