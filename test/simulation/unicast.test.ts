import { describe, expect, test } from 'vitest';
import { Digest } from '../../src/testbed/engines/digest.js';
import { replayHint, seeds } from '../support/seeds.js';
import { runUnicastScenario } from '../testbed/engines/emulated/unicast-scenario.js';

const SEEDS = seeds(3);

describe('routing, private messages and searches under packet loss, duplication, reordering, partitions, pauses and restarts', () => {
  test(`unicast packets never loop, arrive twice or exceed their budgets, and routing recovers after faults heal (${SEEDS.length} seeds)`, {
    tags: ['slow'],
  }, () => {
    const messages = { sent: 0, arrived: 0 };
    for (const seed of SEEDS) {
      const outcome = runUnicastScenario(seed);
      expect.soft(outcome.failures, replayHint(seed)).toEqual([]);
      messages.sent += outcome.messages.sent;
      messages.arrived += outcome.messages.arrived;
    }
    // Some private messages are lost despite retransmission. The test is meaningful only if some arrive.
    expect(messages.arrived).toBeGreaterThanOrEqual(SEEDS.length > 2 ? messages.sent / 10 : 0);
  });

  test('a unicast simulation gives identical results whether packets are passed as objects or encoded and decoded', {
    tags: ['slow'],
  }, () => {
    // Of the default seeds, the third produces the fewest packets.
    const [first, , seed = first] = SEEDS as readonly [number, ...number[]];
    expect(digestOf(seed, true), replayHint(seed)).toBe(digestOf(seed, false));
  });
});

function digestOf(seed: number, encoded: boolean): string {
  const digest = new Digest();
  runUnicastScenario(seed, { digest, encoded });
  return digest.hex();
}
