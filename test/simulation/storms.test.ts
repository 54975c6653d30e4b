import { describe, expect, test } from 'vitest';
import { findStrategy } from '../../src/testbed/strategies/find-strategy.js';
import { replayHint, seeds } from '../support/seeds.js';
import { sampleUnlessThorough } from '../support/thorough.js';
import { storm } from '../testbed/engines/emulated/storm.js';

const RUNS = [
  { name: 'mongering', isSigned: false, seeds: seeds(2) },
  { name: 'tree', isSigned: false, seeds: seeds(2) },
  { name: 'mongering', isSigned: true, seeds: seeds(1) },
  { name: 'tree', isSigned: true, seeds: seeds(1) },
] as const;

describe('networks under packet loss, duplication, reordering, partitions, churn and crashes', () => {
  test.each(sampleUnlessThorough(RUNS, ({ name, isSigned }) => isSigned === (name === 'tree')))(
    'every rumor that survives the crashes reaches all running nodes once and in order, and the run is deterministic ($name, signed: $isSigned)',
    async ({ isSigned, ...run }) => {
      const strategy = await findStrategy(run.name);
      const digests = new Set<string>();
      for (const seed of run.seeds) {
        const { failures, digest } = await storm(seed, { strategy, isSigned });
        expect(failures, replayHint(seed)).toEqual([]);
        expect((await storm(seed, { strategy, isSigned })).digest, `two runs differ: ${replayHint(seed)}`).toBe(digest);
        digests.add(digest);
      }
      expect(digests.size).toBe(run.seeds.length);
    },
  );
});
