// The swarm simulation of both modes. docs/development/long-running-checks.md explains how to run and debug it.

import { describe, expect, test } from 'vitest';
import { FEATURE_NAMES } from './cluster/features.js';
import { EVENT_KINDS } from './cluster/report.js';
import { SAMPLE } from './cluster/seeds.js';
import { formatFailure, runJobs } from './runner/pool.mjs';

/** A seed that draws encryption. */
const ENCRYPTED_SEED = 17;

function toJobs(seeds: readonly number[]): { simulation: string; seed: number }[] {
  return seeds.map((seed) => ({ simulation: 'swarm', seed }));
}

describe('a network with a random subset of all features and faults', { tags: ['slow'] }, () => {
  test('keeps its delivery guarantees, reports no healthy member as failed, and converges', async ({ signal }) => {
    const outcomes = await runJobs(toJobs(SAMPLE), { signal });
    const failures = outcomes.filter(({ violations }) => violations.length > 0).map(formatFailure);
    expect(failures.length, `${failures.join('\n')}\n\nnumber of failed seeds`).toBe(0);
    const exercised = new Set(outcomes.flatMap((outcome) => outcome.exercised ?? []));
    expect([...FEATURE_NAMES, ...EVENT_KINDS].filter((name) => !exercised.has(name))).toEqual([]);
  });

  test('repeats a run exactly, even after the process has run other seeds', async ({ signal }) => {
    const seeds = [ENCRYPTED_SEED, ...SAMPLE.slice(-2), ENCRYPTED_SEED];
    const outcomes = await runJobs(toJobs(seeds), { workers: 1, signal });
    expect(outcomes[0]?.exercised).toContain('encryption');
    expect(outcomes.at(-1)).toEqual(outcomes[0]);
  });
});
