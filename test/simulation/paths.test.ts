// Simulates one transfer per seed on a random path, and checks that it is neither slow nor wasteful.
// The swarm notices only whether messages arrive.

import { describe, expect, test } from 'vitest';
import { replayHint, seeds } from '../support/seeds.js';
import { checkPath, drawScenario, STUDIED_SCENARIOS } from './congestion/paths.js';

describe('a transfer on a path with limited bandwidth, delay, jitter and loss', () => {
  test.each(seeds(40))('stays within the limits on time and traffic (seed %i)', { tags: ['slow'] }, async (seed) => {
    const scenario = drawScenario(seed);
    expect(await checkPath(scenario), `${JSON.stringify(scenario)}\n${replayHint(seed)}`).toEqual([]);
  });

  test.each(STUDIED_SCENARIOS)(
    'stays within the limits in the congestion study ($name, $scenario.kind)',
    { tags: ['slow'] },
    async ({ scenario }) => expect(await checkPath(scenario)).toEqual([]),
  );
});
