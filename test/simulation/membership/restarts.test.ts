// Simulates restarts, slow networks and other conditions under which a healthy member could be refused or reported.

import { describe, expect, test } from 'vitest';
import { replayHint, seeds } from '../../support/seeds.js';
import { EmulatedCluster } from './emulated-cluster.js';

describe('a member that restarts at a new address', () => {
  test('is accepted although a neighbor crashes just before it would notice the restart', async () => {
    for (const seed of seeds(4)) {
      const cluster = new EmulatedCluster({ seed, nodes: 5 });
      await cluster.network.crash(4);
      cluster.run(5_000);
      await cluster.network.crash(3);
      await cluster.restartAs(4, 'n3');
      // Each crashed node still lists the previous one, which therefore stays reachable.
      for (const node of [2, 1]) {
        cluster.run(1_400);
        await cluster.network.crash(node);
      }
      cluster.checkConvergence(10_000, 'the crashes');
      expect([[...cluster.refusedAt.keys()], cluster.failures], replayHint(seed)).toEqual([[], []]);
    }
  });

  test('is refused in the end if the running owner of its name is out of its reach', async () => {
    const links = [0, 1, 2].map((node) => [node, node + 1] as const);
    const cluster = new EmulatedCluster({ seed: 1, nodes: 4, links });
    await cluster.network.crash(3);
    cluster.run(5_000);
    await cluster.restartAs(3, 'n0');
    cluster.checkConvergence(15_000, 'the restart');
    expect([[...cluster.refusedAt.keys()], cluster.failures]).toEqual([[3], []]);
  });
});

describe('a cluster with a round-trip time of two seconds', () => {
  test.each([false, true])('forms without a failure report (encrypted: %s)', { tags: ['slow'] }, (isEncrypted) => {
    for (const seed of seeds(2)) {
      const cluster = new EmulatedCluster({ seed, nodes: 6, isEncrypted });
      cluster.faults.add({
        on: { links: 'all' },
        fault: { kind: 'delay', distribution: 'uniform', min: 950, max: 980 },
      });
      cluster.checkConvergence(40_000, 'the start');
      expect([cluster.failureReportsSince(0), cluster.failures], replayHint(seed)).toEqual([[], []]);
    }
  });
});
