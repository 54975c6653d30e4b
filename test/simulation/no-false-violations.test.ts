import { expect, test } from 'vitest';
import { replayHint, seeds } from '../support/seeds.js';
import { formatViolations } from '../testbed/checker/traffic/attach-checker.js';
import { runCheckedStorm } from '../testbed/checker/traffic/storm.js';

const SEEDS = seeds(4);

test(`TrafficChecker reports no violations by correct nodes under packet loss, bursts, partitions and restarts (${SEEDS.length} seeds)`, {
  tags: ['slow'],
}, () => {
  const checked = new Set<string>();
  for (const seed of SEEDS) {
    const { violations } = runCheckedStorm(seed);
    expect(formatViolations(violations.all), replayHint(seed)).toEqual([]);
    for (const [requirement, passed] of violations.checked) if (passed > 0) checked.add(requirement);
  }
  // Verify that the checks actually ran. A single seed does not necessarily exercise every requirement.
  const all = ['W2', 'G1', 'G2', 'G3', 'G5', 'G10', 'G13', 'G14', 'A1', 'I6', 'R6', 'M2', 'Q3'];
  expect([...checked]).toEqual(expect.arrayContaining(SEEDS.length > 3 ? all : ['W2']));
});
