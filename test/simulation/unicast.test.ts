import { describe, expect, test } from 'vitest';
import { Digest } from '../../src/testbed/engines/digest.js';
import { replay, seeds } from '../support/seeds.js';
import { runUnicastScenario } from '../testbed/engines/emulated/unicast-scenario.js';

const SEEDS = seeds(6);

describe('routing, private messages and searches under loss, duplication, reordering, cuts, pauses and restarts', () => {
  test(`lead round no loop, deliver nothing twice, keep to their budgets, and are whole once the faults are healed, over ${SEEDS.length} seeds`, () => {
    const messages = { sent: 0, arrived: 0 };
    for (const seed of SEEDS) {
      const outcome = runUnicastScenario(seed);
      expect(outcome.failures, replay(seed)).toEqual([]);
      messages.sent += outcome.messages.sent;
      messages.arrived += outcome.messages.arrived;
    }
    // Nothing repeats a private message: some are lost, and if none arrived this would have shown nothing.
    expect(messages.arrived).toBeGreaterThanOrEqual(SEEDS.length > 5 ? messages.sent / 10 : 0);
  });

  test('go the same way again from the same seed, whether packets are handed over or encoded and decoded', () => {
    const [first, , seed = first] = SEEDS as readonly [number, ...number[]]; // the third one has the fewest packets
    expect(digestOf(seed, true), replay(seed)).toBe(digestOf(seed, false));
  });
});

function digestOf(seed: number, encoded: boolean): string {
  const digest = new Digest();
  runUnicastScenario(seed, { digest, encoded });
  return digest.hex();
}
