import { describe, expect, test } from 'vitest';
import { replayHint, seeds } from '../../support/seeds.js';
import { runScenario, type ScenarioName, type ScenarioSize } from './scenarios.js';

const SAMPLES: readonly (readonly [string, ScenarioName, Partial<ScenarioSize>])[] = [
  ['reports no failure under 30% packet loss', 'loss', { durationMs: 30_000 }],
  ['reports a node that cannot receive once', 'deaf', { durationMs: 20_000 }],
  ['reports a paused node once', 'pause', {}],
  ['merges after a partition that outlasts memberExpiry', 'partition', { durationMs: 60_000 }],
  ['reconnects a member whose neighbors have all crashed', 'lost-neighbors', {}],
  ['refuses a joiner whose name is alive', 'duplicate-joiner', {}],
  ['removes the later of two members with one name after a partition', 'duplicate-partition', {}],
  ['lists exactly the running nodes after half have crashed', 'crash-300', { nodes: 30 }],
  ['sends at most 800 bytes per second and node while idle', 'idle-30', { nodes: 30, durationMs: 10_000 }],
];

describe('a self-organizing cluster', () => {
  // Every other scenario runs with a cluster key.
  for (const [at, [behavior, name, size]] of SAMPLES.entries())
    test(behavior, async () => {
      for (const seed of seeds(1)) {
        const { failures } = await runScenario(name, seed, at % 2 === 0, { nodes: 16, messages: 50, ...size });
        expect(failures, replayHint(seed)).toEqual([]);
      }
    });
});
