import { describe, expect, test } from 'vitest';
import { Digest } from '../../src/testbed/engines/digest.js';
import { replayHint, seeds } from '../support/seeds.js';
import { MODE_NAMES, type ModeName } from '../support/simulator.js';
import { runUnicastScenario } from '../testbed/engines/emulated/unicast-scenario.js';
import { restartAfterConvergence } from './convergence-scenario.js';
import { runDepartureScenario } from './departure-scenario.js';
import { runReachScenario } from './reach-scenario.js';

const SEEDS = seeds(3);
const REACH_SEEDS = seeds(5);

describe.each(MODE_NAMES)(
  'routing, private messages and searches under packet loss, duplication, reordering, partitions, pauses and restarts in the %s mode',
  (mode) => {
    test(`unicast packets never loop, arrive twice or exceed their budgets, and routing recovers after faults heal (${SEEDS.length} seeds)`, {
      tags: ['slow'],
    }, () => {
      const messages = { sent: 0, arrived: 0 };
      for (const seed of SEEDS) {
        const outcome = runUnicastScenario(seed, mode);
        expect.soft(outcome.failures, replayHint(seed)).toEqual([]);
        messages.sent += outcome.messages.sent;
        messages.arrived += outcome.messages.arrived;
      }
      // Some private messages are lost despite retransmission. The test is meaningful only if some arrive.
      expect(messages.arrived).toBeGreaterThanOrEqual(SEEDS.length > 2 ? messages.sent / 10 : 0);
    });

    test('a node that restarts after convergence receives no private message again', { tags: ['slow'] }, async () => {
      for (const seed of SEEDS) expect.soft(await restartAfterConvergence(seed, mode), replayHint(seed)).toEqual([]);
    });

    test('a unicast simulation gives identical results whether packets are passed as objects or encoded and decoded', {
      tags: ['slow'],
    }, () => {
      // The third default seed produces the fewest packets.
      const [first, , seed = first] = SEEDS as readonly [number, ...number[]];
      expect(digestOf(seed, mode, true), replayHint(seed)).toBe(digestOf(seed, mode, false));
    });
  },
);

test(`departed peers cost a hub one ping per period, and are found again if they return (${SEEDS.length} seeds)`, {
  tags: ['slow'],
}, () => {
  for (const seed of SEEDS) expect.soft(runDepartureScenario(seed), replayHint(seed)).toEqual([]);
});

test(`searches, private messages and downloads reach every node over slow, lossy and one-way links (${REACH_SEEDS.length} seeds)`, {
  tags: ['slow'],
}, () => {
  for (const seed of REACH_SEEDS) expect.soft(runReachScenario(seed), replayHint(seed)).toEqual([]);
});

function digestOf(seed: number, mode: ModeName, encoded: boolean): string {
  const digest = new Digest();
  runUnicastScenario(seed, mode, { digest, encoded });
  return digest.hex();
}
