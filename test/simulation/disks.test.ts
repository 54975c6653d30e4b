import { describe, expect, test } from 'vitest';
import { findStrategy } from '../../src/testbed/strategies/find-strategy.js';
import { replayHint, seeds } from '../support/seeds.js';
import { storm } from '../testbed/engines/emulated/storm.js';

/** Disk faults without data corruption: power failures, sync errors and limited capacity. */
const DISK_FAULTS = {
  readLatency: 0,
  syncLatency: { min: 1, max: 20 },
  powerLoss: 0.5,
  bitFlips: 0,
  retentionSize: Number.POSITIVE_INFINITY,
  syncErrors: 0.01,
  capacity: 2_000,
};
const DISK_FAULTS_WITH_BIT_FLIPS = { ...DISK_FAULTS, bitFlips: 0.5 };
/** Seeds with rare kinds of damage. */
const DAMAGE_SEEDS = [
  ['the only copy of a message', 664438587],
  ['a private message', 104876868],
  ['a message in a sealed segment', 104876880],
] as const;

async function stormWithDisks(seed: number): ReturnType<typeof storm> {
  const strategy = await findStrategy(seed % 2 === 0 ? 'tree' : 'mongering');
  return storm(seed, { strategy, disks: seed % 3 === 0 ? DISK_FAULTS_WITH_BIT_FLIPS : DISK_FAULTS });
}

describe('a ten-node network under random network and disk faults', () => {
  test('under random network and disk faults, nodes lose no acknowledged message and never reuse a rumor ID or log offset', {
    tags: ['slow'],
  }, async () => {
    for (const seed of seeds(3)) {
      const { failures } = await stormWithDisks(seed).catch((error: unknown) => ({ failures: [String(error)] }));
      expect.soft(failures, replayHint(seed)).toEqual([]);
    }
  });

  test.for(DAMAGE_SEEDS)(
    'nodes converge and violate no invariant if a bit flip damages %s',
    { tags: ['slow'] },
    async ([, seed]) => {
      expect((await stormWithDisks(seed)).failures).toEqual([]);
    },
  );

  test('a simulation with random disk faults produces the same digest for the same seed', {
    tags: ['slow'],
  }, async () => {
    for (const seed of seeds(1).slice(0, 1))
      expect((await stormWithDisks(seed)).digest, replayHint(seed)).toBe((await stormWithDisks(seed)).digest);
  });
});
