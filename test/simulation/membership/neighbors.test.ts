import { describe, expect, test } from 'vitest';
import { replayHint, seeds } from '../../support/seeds.js';
import { type ClusterOptions, EmulatedCluster } from './emulated-cluster.js';

/** Runs a test on a new cluster, and then expects that all of its checks have held. */
function testCluster(
  behavior: string,
  options: Omit<ClusterOptions, 'seed'>,
  run: (cluster: EmulatedCluster) => void | Promise<void>,
): void {
  test.each([behavior])('%s', { tags: ['slow'] }, async () => {
    for (const seed of seeds(2)) {
      const cluster = new EmulatedCluster({ ...options, seed });
      await run(cluster);
      await cluster.network.close();
      expect(cluster.failures, replayHint(seed)).toEqual([]);
    }
  });
}

/** Blocks all datagrams between the nodes for which `isBlocked` is true. Returns the IDs of the faults. */
function block(cluster: EmulatedCluster, isBlocked: (lower: number, higher: number) => boolean) {
  return cluster.running.flatMap((lower) => {
    const others = cluster.running.filter((higher) => higher > lower && isBlocked(lower, higher));
    const groups = [[`n${lower}`], others.map((node) => `n${node}`)];
    return others.length === 0
      ? []
      : [cluster.faults.add({ on: { links: 'between', groups }, fault: { kind: 'linkFailure' } })];
  });
}

function checkDegrees(cluster: EmulatedCluster, min: number, max: number): void {
  for (const node of cluster.running) {
    const { length } = cluster.neighborsOf(node);
    cluster.check(length >= min && length <= max, `n${node} has ${length} neighbors`);
    cluster.check(cluster.network.node(node).neighbors.length === length, `n${node} has peers without links`);
  }
}

function checkNoFailure(cluster: EmulatedCluster): void {
  for (const { observer, name } of cluster.failureReportsSince(0))
    cluster.check(false, `n${observer} reported ${name}`);
}

describe('neighbor selection', () => {
  testCluster('gives every member between minNeighbors and maxNeighbors links', { nodes: 40 }, (cluster) => {
    cluster.checkConvergence(5_000, 'the start');
    checkDegrees(cluster, 4, 7);
    checkNoFailure(cluster);
  });

  testCluster(
    'keeps the joiners connected if the seed node crashes after one second',
    { nodes: 12 },
    async (cluster) => {
      cluster.run(1_000);
      await cluster.network.crash(0);
      cluster.runPublishing(100, 11, cluster.running);
      cluster.checkConvergence(4_900, 'the crash');
      for (const { name } of cluster.failureReportsSince(0)) cluster.check(name === 'n0', `${name} was reported`);
    },
  );

  testCluster(
    'lets a seed node exceed maxNeighbors only while it is the only link of others',
    { nodes: 16 },
    (cluster) => {
      const faults = block(cluster, (lower) => lower > 0);
      cluster.checkConvergence(10_000, 'the start');
      cluster.check(cluster.neighborsOf(0).length === 15, 'the seed node has dropped or refused a link');
      for (const id of faults) cluster.faults.remove(id);
      cluster.checkConvergence(15_000, 'the fault');
      checkDegrees(cluster, 4, 7);
      checkNoFailure(cluster);
    },
  );

  const tight = { minNeighbors: 3, maxNeighbors: 3 };
  testCluster('heals a partition between two sides that are full', { nodes: 8, settings: tight }, (cluster) => {
    cluster.run(5_000);
    const heal = cluster.partition([0, 1, 2, 3]);
    cluster.run(30_000);
    checkDegrees(cluster, 3, 3);
    heal();
    cluster.checkConvergence(10_000, 'the fault');
    checkDegrees(cluster, 2, 3);
  });

  const chain = [0, 1, 2, 3].map((node) => [node, node + 1] as const);
  testCluster('leaves a fixed topology unchanged', { nodes: 5, links: chain }, (cluster) => {
    cluster.checkConvergence(10_000, 'the start');
    const neighbors = cluster.running.map((node) => cluster.neighborsOf(node)).join(' ');
    cluster.check(neighbors === '1 0,2 1,3 2,4 3', `the neighbors are ${neighbors}`);
  });
});
