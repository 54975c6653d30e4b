import { onTestFinished } from 'vitest';
import type { CheckedReport } from '../../src/testbed/report/results.js';
import { openNetwork } from '../../src/testbed/runner/open-network.js';
import type { ScenarioRunner } from '../../src/testbed/runner/scenario-runner.js';

/** Plays a scenario to its end, and closes its network. */
export async function playOnce(...request: Parameters<typeof openNetwork>): Promise<CheckedReport> {
  const network = await openNetwork(...request);
  try {
    return await network.run();
  } finally {
    await network.close();
  }
}

/** Opens the network of a scenario, which ends with its test. */
export async function openScenario(...request: Parameters<typeof openNetwork>): Promise<ScenarioRunner> {
  const network = await openNetwork(...request);
  onTestFinished(() => network.close());
  return network;
}
