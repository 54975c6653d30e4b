// The swarm simulation of both modes. docs/development/long-running-checks.md explains how to run and debug it.

import { createContext, runInContext } from 'node:vm';
import { describe, expect, test } from 'vitest';
import { CAPACITY_VALUES } from './cluster/capacities.mjs';
import { FEATURE_NAMES } from './cluster/features.js';
import { EVENT_KINDS } from './cluster/report.js';
import { SAMPLE } from './cluster/seeds.js';
import { bundleSwarm } from './runner/bundle.mjs';
import { formatFailure, runJobs } from './runner/pool.mjs';

/** A short run with encryption, disks and small capacities. */
const REPEATED_SEED = 50315;
/** The runs that precede the repeated run in the same worker. */
const EARLIER_SEEDS = [51151, 119002394];
/** The sample takes minutes on a busy machine, which is too close to the timeout of other slow tests. */
const SAMPLE_TIMEOUT_MS = 900_000;

describe('a network with a random subset of all features and faults', { tags: ['slow'] }, () => {
  test('keeps its delivery guarantees, reports no healthy member as failed, and converges', {
    timeout: SAMPLE_TIMEOUT_MS,
  }, async ({ signal }) => {
    const outcomes = await runJobs(
      SAMPLE.map((seed) => ({ simulation: 'swarm', seed })),
      { signal },
    );
    const failures = outcomes.filter(({ violations }) => violations.length > 0).map(formatFailure);
    expect(failures.length, `${failures.join('\n')}\n\nnumber of failed seeds`).toBe(0);
    const exercised = new Set(outcomes.flatMap((outcome) => outcome.exercised ?? []));
    expect(
      [...FEATURE_NAMES, ...CAPACITY_VALUES.keys(), ...EVENT_KINDS].filter((name) => !exercised.has(name)),
    ).toEqual([]);
  });

  test('repeats a run exactly, both after other seeds and in a new context without Node.js APIs', async ({
    signal,
  }) => {
    const jobs = [...EARLIER_SEEDS, REPEATED_SEED].map((seed) => ({
      simulation: 'swarm',
      seed,
      computesDigest: true,
    }));
    const outcomes = await runJobs(jobs, { workers: 1, signal });
    expect(outcomes.at(-1)?.exercised).toEqual(expect.arrayContaining(['encryption', 'disks', 'small capacities']));
    expect(new Set(outcomes.map(({ digest }) => digest)).size).toBe(jobs.length);
    const bare = createContext({ TextEncoder, TextDecoder, AbortController, setTimeout });
    runInContext(await bundleSwarm(), bare);
    const repeated = await runInContext(`peerster.simulateSwarm(${REPEATED_SEED}, { computesDigest: true })`, bare);
    expect(repeated.digest).toBe(outcomes.at(-1)?.digest);
  });
});
