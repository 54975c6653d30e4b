// The verdict on a network file that has no `end`. `Network.verdict` in network.proto describes it for users.

import { toDuration } from '../../../clients/typescript/src/durations.js';
import type { Verdict } from '../../gen/peerster/v1alpha/network.js';
import type { ScenarioRunner } from '../runner/scenario-runner.js';
import { latestEndTimeMs } from '../scenario/scenario.js';
import { toResultMessage } from './network-messages.js';

/**
 * Waits until `peerster network run` would end a network file that has no `end`, and returns the result of that moment.
 * Neither advances nor stops the clock. Rejects if the network closes first.
 *
 * @param start Network time at which the warm-up ends, in milliseconds.
 */
export async function awaitVerdict(network: ScenarioRunner, start: number, closing: AbortSignal): Promise<Verdict> {
  const { time } = network.engine;
  const timeoutMs = start + latestEndTimeMs(network.scenario) - time.now;
  // The workload starts at the end of the warm-up, so the schedule looks complete until then.
  let hasStarted = false;
  time.at(start, () => (hasStarted = true), 'as command');
  await time.until(() => hasStarted && network.isComplete, timeoutMs, closing, true);
  const endTime = toDuration(time.now);
  return { time: endTime, result: toResultMessage((await network.evaluate()).result) };
}
