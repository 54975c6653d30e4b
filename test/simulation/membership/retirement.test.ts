// Simulates the retirement of failed members, by a forced leave and by the expiry of their addresses.

import { describe, expect, test } from 'vitest';
import type { Settings } from '../../../src/core/protocol/settings.js';
import { replayHint, seeds } from '../../support/seeds.js';
import { EmulatedCluster } from './emulated-cluster.js';

/** Returns a cluster of n1 to n6, whose seed node has left. Only lost addresses can heal its partitions. */
function openCluster(seed: number, settings: Partial<Settings> = {}): EmulatedCluster {
  const cluster = new EmulatedCluster({ seed, nodes: 7, settings });
  cluster.run(3_000);
  cluster.network.act(0, ({ membership }) => membership?.leave());
  cluster.run(2_000);
  cluster.refusedAt.set(0, cluster.now); // Excludes the seed node from `running`.
  cluster.partition([0]);
  return cluster;
}

const forceLeave = (cluster: EmulatedCluster, at: number, name: string) =>
  cluster.network.act(at, ({ membership }) => membership?.forceLeave(name));

const listNodesThatDial = (cluster: EmulatedCluster, name: string) =>
  cluster.running.filter((node) => cluster.membershipOf(node).overlay.selection.lost.find(name) !== undefined);

describe('a forced leave', () => {
  test.each([
    ['listed', 3_600_000, 'left'],
    ['forgotten', 1_000, undefined],
  ])('retires a %s member everywhere, including at members that are cut off', async (_, memberExpiry, state) => {
    const cluster = openCluster(1, { memberExpiry });
    await cluster.network.crash(6);
    cluster.run(10_000);
    expect(listNodesThatDial(cluster, 'n6')).toEqual([1, 2, 3, 4, 5]);
    const heal = cluster.partition([4, 5]);
    cluster.run(10_000);
    forceLeave(cluster, 1, 'n6');
    cluster.run(500);
    expect(listNodesThatDial(cluster, 'n6')).toEqual([4, 5]);
    heal();
    cluster.checkConvergence(10_000, 'the partition');
    expect([listNodesThatDial(cluster, 'n6'), cluster.failures]).toEqual([[], []]);
    for (const node of cluster.running) expect(cluster.membershipOf(node).find('n6')?.state).toBe(state);
  });

  test('reaches a member that restarts later with the stored address', async () => {
    const cluster = openCluster(1);
    const stored = cluster.membershipOf(5).listRejoinAddresses();
    for (const node of [5, 6]) await cluster.network.crash(node);
    cluster.run(10_000);
    forceLeave(cluster, 1, 'n6');
    cluster.run(90_000);
    await cluster.network.restart(5, 'lost');
    cluster.network.act(5, ({ membership }) => membership?.overlay.rejoin(stored));
    expect(listNodesThatDial(cluster, 'n6')).toEqual([5]);
    cluster.checkConvergence(5_000, 'the restart');
    expect([listNodesThatDial(cluster, 'n6'), cluster.failures]).toEqual([[], []]);
  });

  test.each([3_600_000, 1_000])(
    'does not keep out running members (memberExpiry %d)',
    { tags: ['slow'] },
    (memberExpiry) => {
      for (const seed of seeds(3)) {
        const cluster = openCluster(seed, { memberExpiry });
        const heal = cluster.partition([4, 5, 6]);
        cluster.runPublishing(10_000, 10, cluster.running);
        for (const name of ['n4', 'n5', 'n6']) forceLeave(cluster, 1, name);
        forceLeave(cluster, 4, 'n2');
        cluster.run(1_000);
        heal();
        cluster.checkConvergence(15_000, 'the partition');
        expect(cluster.failures, replayHint(seed)).toEqual([]);
      }
    },
  );
});

describe('a partition without a seed node', () => {
  test.each([
    ['heals before', 700_000, 6],
    ['remains after', 60_000, 3],
  ])('%s the lost addresses expire', { tags: ['slow'] }, (_, lostAddressExpiry, aliveCount) => {
    const cluster = openCluster(1, { lostAddressExpiry, memberExpiry: 10_000 });
    const heal = cluster.partition([4, 5, 6]);
    cluster.run(400_000);
    heal();
    cluster.run(35_000);
    for (const node of cluster.running) expect(cluster.membershipOf(node).count('alive')).toBe(aliveCount);
  });
});
