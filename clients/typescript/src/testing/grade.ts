import { resolve } from 'node:path';
import {
  type CreateNetworkRequest,
  type DeepPartial,
  type ExternalProgram,
  Outcome,
  RunResult,
} from '../../../../src/gen/peerster/v1alpha/network.js';
import { CallError } from '../errors.js';
import { GradeResult } from '../grade-result.js';
import type { Network } from '../network.js';
import { startNetwork } from './start.js';

/** Drives a network and returns the failures that it finds, a line each. */
export type Play = (network: Network) => Promise<readonly string[]>;

/** An external program by its directory: its files say how it is built and started. */
export function submission(directory: string): DeepPartial<ExternalProgram> {
  return { directory: resolve(directory) };
}

/**
 * Starts a network, runs the play on it, and returns the outcome by the play's failures and the nodes' traffic. An error that is the nodes'
 * fault (`CallError.blamesNodes`) counts as a failure, and so does a program that does not build or start. Any other error is thrown.
 */
export async function grade(request: DeepPartial<CreateNetworkRequest>, play: Play): Promise<GradeResult> {
  try {
    await using network = await startNetwork(request);
    return new GradeResult(await network.result({ failures: await found(network, play) }));
  } catch (error) {
    if (!(error instanceof CallError && error.reason === 'PROGRAM_FAILED')) throw error;
    return new GradeResult(RunResult.fromPartial({ outcome: Outcome.OUTCOME_FAIL, reasons: [error.details] }));
  }
}

async function found(network: Network, play: Play): Promise<readonly string[]> {
  try {
    return await play(network);
  } catch (error) {
    if (!(error instanceof CallError && error.blamesNodes)) throw error;
    return [error.details];
  }
}
