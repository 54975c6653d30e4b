import { describe, expect, test } from 'vitest';
import { findStrategy } from '../../src/testbed/strategies/find-strategy.js';
import { replay, seeds } from '../support/seeds.js';
import { storm } from '../testbed/engines/emulated/storm.js';

/** Machines lose power, syncs fail, and disks are full at times. */
const HONEST = { syncLatency: { min: 1, max: 20 }, powerLoss: 0.5, bitFlips: 0, syncErrors: 0.01, capacity: 2_000 };
const FLIPPING = { ...HONEST, bitFlips: 0.5 };

async function stormWithDisks(seed: number): ReturnType<typeof storm> {
  const strategy = await findStrategy(seed % 2 === 0 ? 'tree' : 'mongering');
  return storm(seed, { strategy, disks: seed % 3 === 0 ? FLIPPING : HONEST });
}

describe('ten nodes with their logs on disks that fail, under everything else that a storm has', () => {
  test('lose nothing that was answered, and give no id or position to two texts', async () => {
    for (const seed of seeds(3)) expect((await stormWithDisks(seed)).failures, replay(seed)).toEqual([]);
  });

  test('go the same way again', async () => {
    for (const seed of seeds(1).slice(0, 1))
      expect((await stormWithDisks(seed)).digest, replay(seed)).toBe((await stormWithDisks(seed)).digest);
  });
});
