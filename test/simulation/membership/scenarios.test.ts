import { describe, expect, test } from 'vitest';
import { replayHint, seeds } from '../../support/seeds.js';
import { EmulatedCluster } from './emulated-cluster.js';
import { runScenario, type ScenarioName, type ScenarioSize } from './scenarios.js';

type Sample = [behavior: string, name: ScenarioName, isEncrypted: boolean, size: Partial<ScenarioSize>];

const SAMPLES: readonly Sample[] = [
  ['reports no failure under 30% packet loss', 'loss', false, { durationMs: 30_000 }],
  ['reports a node that cannot receive once', 'deaf', true, { durationMs: 20_000 }],
  ['reports a paused node once', 'pause', false, {}],
  ['reports only the crashed node while all nodes stall', 'overload', true, { nodes: 12, durationMs: 10_000 }],
  ['merges after a partition that outlasts memberExpiry', 'partition', true, { durationMs: 60_000 }],
  ['reconnects a member whose neighbors have all crashed', 'lost-neighbors', false, {}],
  ['refuses a joiner whose name is alive', 'duplicate-joiner', true, {}],
  ['removes the later of two members with one name after a partition', 'duplicate-partition', false, {}],
  ['lists exactly the running nodes after half have crashed', 'crash-300', true, { nodes: 30 }],
  ['sends at most 800 bytes per second and node while idle', 'idle-30', true, { nodes: 30, durationMs: 10_000 }],
];

describe('a self-organizing cluster', () => {
  test.each(SAMPLES)('%s', { tags: ['slow'] }, async (_behavior, name, isEncrypted, size) => {
    for (const seed of seeds(1)) {
      const { failures } = await runScenario(name, seed, isEncrypted, { nodes: 16, messages: 50, ...size });
      expect(failures, replayHint(seed)).toEqual([]);
    }
  });
});

test('a node that hardly runs does not keep a crashed neighbor alive', async () => {
  const cluster = new EmulatedCluster({ seed: 1, nodes: 3 });
  cluster.run(5_000);
  await cluster.network.crash(2);
  for (let round = 0; round < 8; round++) {
    await cluster.network.pause(1);
    cluster.run(1_000);
    await cluster.network.resume(1);
    cluster.run(10);
  }
  expect(cluster.failureReportsSince(0).flatMap(({ observer, name }) => (observer === 0 ? name : []))).toEqual(['n2']);
  await cluster.network.close();
});
