import { describe, expect, test } from 'vitest';
import { listUnappliedChecks, MIN_RUNS_FOR_ALL_CHECKS, sumChecks } from './check-counts.mjs';
import type { RunResult } from './simulations.js';

const OTHER_SIMULATION: RunResult = { violations: [] };

function createRuns(length: number, checks: Record<string, number>): readonly RunResult[] {
  return Array.from({ length }, () => ({ violations: [], checks }));
}

describe('the counts of the checks of the swarm', () => {
  test('adds up the applications and the runs of each check', () => {
    const results = [OTHER_SIMULATION, ...createRuns(2, { gap: 3, stop: 0 }), ...createRuns(1, { gap: 0, stop: 1 })];
    expect(sumChecks(results)).toEqual([
      { name: 'gap', times: 6, runs: 2 },
      { name: 'stop', times: 1, runs: 1 },
    ]);
  });

  test('reports a check that has never applied only after 1,000 runs of the swarm', () => {
    const results = [OTHER_SIMULATION, ...createRuns(MIN_RUNS_FOR_ALL_CHECKS - 1, { gap: 0, stop: 0 })];
    expect(listUnappliedChecks(results)).toEqual([]);
    expect(listUnappliedChecks([...results, ...createRuns(1, { gap: 1, stop: 0 })])).toEqual(['stop']);
  });
});
