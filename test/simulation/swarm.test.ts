// The swarm simulation of both modes. docs/development/long-running-checks.md explains how to run and debug it.

import { describe, expect, test } from 'vitest';
import { replayHint, seeds } from '../support/seeds.js';
import { FEATURE_NAMES, type Setup, setupOf } from './cluster/features.js';
import { EVENT_KINDS } from './cluster/report.js';
import { type SwarmResult, simulateSwarm } from './cluster/swarm.js';

/**
 * The seeds that run by default. Together, they must exercise every feature and every kind of event. Many of them have
 * found a bug, so each seed keeps the setup under which it is listed.
 */
const SAMPLE: Readonly<Record<Setup, readonly number[]>> = {
  defaults: [
    ...[100, 110, 120, 130, 140, 150].flatMap((first) => [first, first + 1, first + 2, first + 3]),
    8000281,
    9000573,
  ],
  'plain nodes with options': [104, 114, 124, 7000874, 28871024],
  cluster: [
    17, 20, 23, 24, 29, 31, 43, 54, 56, 63, 64, 66, 185, 358, 534, 885, 911, 928, 933, 1037, 1066, 20032, 20183, 20650,
    500559, 2000010, 3000215, 7000136, 9000247, 10000107, 104877427, 664438801,
  ],
  'course mode': [
    163, 244, 321, 472, 922, 1021, 1024, 1083, 3866, 16129, 500035, 10000548, 10000568, 28871278, 28871318, 222436678,
    222436689, 230830975, 664438567, 664438984,
  ],
};
const PINNED_SETUPS = new Map(
  Object.entries(SAMPLE).flatMap(([setup, list]) => list.map((seed) => [seed, setup as Setup])),
);
/** Further default seeds, which draw best-effort messages. The seeds of `SAMPLE` found their bugs without that load. */
const BEST_EFFORT_SEEDS = [4011, 4014, 4027, 4069];
const IS_SAMPLE = seeds(0).length === 0;
const SEEDS = IS_SAMPLE ? [...PINNED_SETUPS.keys(), ...BEST_EFFORT_SEEDS] : seeds(0);
/** A seed that draws encryption. */
const ENCRYPTED_SEED = 17;
/** Number of failed seeds whose timelines are printed. */
const MAX_TIMELINES = 3;

function simulate(seed: number): Promise<SwarmResult> {
  const pinned = PINNED_SETUPS.get(seed);
  return simulateSwarm(seed, pinned ?? setupOf(seed), pinned === undefined ? [] : ['best-effort messages']);
}

function formatCounterexample(seed: number, { features, report }: SwarmResult, hasTimeline: boolean): string {
  return [
    `seed ${seed} with ${[...features].join(', ')}`,
    ...Array.from(report.violations.values(), (violation) => `  ${violation}`),
    ...(hasTimeline ? report.timeline : []),
    `  ${replayHint(seed)}`,
  ].join('\n');
}

describe('a network with a random subset of all features and faults', () => {
  test('keeps its delivery guarantees, reports no healthy member as failed, and converges', {
    tags: ['slow'],
  }, async () => {
    const counterexamples: string[] = [];
    const exercised = new Set<string>();
    for (const seed of SEEDS) {
      const result = await simulate(seed).catch((cause: unknown) => {
        throw new Error(`seed ${seed} threw an error; ${replayHint(seed)}`, { cause });
      });
      for (const name of [...result.features, ...result.report.kinds]) exercised.add(name);
      if (result.report.violations.size > 0)
        counterexamples.push(formatCounterexample(seed, result, counterexamples.length < MAX_TIMELINES));
    }
    expect(counterexamples.length, `${counterexamples.join('\n\n')}\n\nnumber of failed seeds`).toBe(0);
    const required = IS_SAMPLE ? [...FEATURE_NAMES, ...EVENT_KINDS] : [];
    expect(required.filter((name) => !exercised.has(name))).toEqual([]);
  });

  test('sends the same encrypted datagrams for the same seed', { tags: ['slow'] }, async () => {
    const [first, second] = [await simulate(ENCRYPTED_SEED), await simulate(ENCRYPTED_SEED)];
    expect(first.features).toContain('encryption');
    expect([second.digest, second.report.timeline]).toEqual([first.digest, first.report.timeline]);
  });
});
