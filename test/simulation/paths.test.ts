// Simulates one transfer per seed on a random path, and checks that it is neither slow nor wasteful.

import { describe, expect, test } from 'vitest';
import { replayHint, seeds } from '../support/seeds.js';
import {
  drawScenario,
  limitsOf,
  type PathScenario,
  STUDIED_SCENARIOS,
  simulatePath,
  withConstantDelay,
} from './congestion/paths.js';

async function expectWithinLimits(scenario: PathScenario, hint = ''): Promise<void> {
  const { elapsedMs, sentBytes, falseReports } = await simulatePath(scenario);
  const { maxMs, maxBytes } = limitsOf(scenario, elapsedMs);
  expect(elapsedMs, `${hint}time in milliseconds`).toBeLessThanOrEqual(maxMs);
  expect(sentBytes, `${hint}bytes sent`).toBeLessThanOrEqual(maxBytes);
  expect(falseReports, `${hint}false reports of failed members or undelivered messages`).toBe(0);
  // With loss, two runs differ too much by chance to be compared.
  const control = scenario.path.loss === 0 ? withConstantDelay(scenario) : undefined;
  if (control === undefined) return;
  const ratio = elapsedMs / (await simulatePath(control)).elapsedMs;
  expect(ratio, `${hint}time divided by the time with a constant delay`).toBeLessThanOrEqual(3);
}

describe('a transfer on a path with limited bandwidth, delay, jitter and loss', () => {
  test.each(seeds(100))('stays within the limits on time and traffic (seed %i)', { tags: ['slow'] }, (seed) => {
    const scenario = drawScenario(seed);
    return expectWithinLimits(scenario, `${JSON.stringify(scenario)}\n${replayHint(seed)}\n`);
  });

  test.each(STUDIED_SCENARIOS)(
    'stays within the limits in the congestion study ($name, $scenario.kind)',
    { tags: ['slow'] },
    ({ scenario }) => expectWithinLimits(scenario),
  );
});
