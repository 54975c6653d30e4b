import { describe, expect, test } from 'vitest';
import { findStrategy } from '../../src/testbed/strategies/find-strategy.js';
import { replayHint, seeds } from '../support/seeds.js';
import { storm } from '../testbed/engines/emulated/storm.js';

const SEEDS = seeds(2);

describe('networks under packet loss, duplication, reordering, partitions, churn and crashes', () => {
  test.each(['mongering', 'tree'])(
    'every rumor that survives the crashes reaches all running nodes once and in order, and the run is deterministic (%s)',
    { tags: ['slow'] },
    async (name) => {
      const strategy = await findStrategy(name);
      const digests = new Set<string>();
      for (const seed of SEEDS) {
        const { failures, digest } = await storm(seed, { strategy });
        expect(failures, replayHint(seed)).toEqual([]);
        expect((await storm(seed, { strategy })).digest, `two runs differ: ${replayHint(seed)}`).toBe(digest);
        digests.add(digest);
      }
      expect(digests.size).toBe(SEEDS.length);
    },
  );
});
