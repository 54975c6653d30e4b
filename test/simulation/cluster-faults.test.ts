import { describe, expect, test } from 'vitest';
import { replayHint, seeds } from '../support/seeds.js';
import { COUNTED, type Counts, simulateCluster } from './cluster/cluster-simulation.js';

const SAMPLE_SIZE = 20;

describe('a cluster with tiny logs under churn, lost disks, restored backups, partitions and a small MTU', () => {
  test('every watcher receives each surviving message once and in order, or a gap that could not be avoided', async () => {
    const all: Counts[] = [];
    for (const seed of seeds(SAMPLE_SIZE)) {
      const { failures, counts } = await simulateCluster(seed);
      expect.soft(failures, replayHint(seed)).toEqual([]);
      all.push(counts);
    }
    const totals = COUNTED.map((name) => [all.reduce((sum, counts) => sum + counts[name], 0), name] as const);
    if (all.length > SAMPLE_SIZE)
      console.log(`${all.length} seeds: ${totals.map((each) => each.join(' ')).join(', ')}`);
    if (all.length < SAMPLE_SIZE) return;
    expect(totals.filter(([total]) => total === 0)).toEqual([]);
  });
});
