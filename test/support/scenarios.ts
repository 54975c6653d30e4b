import { onTestFinished } from 'vitest';
import type { CheckedReport } from '../../src/testbed/report/results.js';
import { openNetwork } from '../../src/testbed/runner/open-network.js';
import type { ScenarioRunner } from '../../src/testbed/runner/scenario-runner.js';

/** Runs a scenario to completion, closes its network and returns the report. */
export async function runScenarioOnce(...request: Parameters<typeof openNetwork>): Promise<CheckedReport> {
  const network = await openNetwork(...request);
  try {
    return await network.run();
  } finally {
    await network.close();
  }
}

/** Opens a scenario's network and closes it when the current test finishes. */
export async function openScenario(...request: Parameters<typeof openNetwork>): Promise<ScenarioRunner> {
  const network = await openNetwork(...request);
  onTestFinished(() => network.close());
  return network;
}
