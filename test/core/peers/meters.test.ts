// Tests the retransmission timeout of the sender for course nodes.

import { expect, test } from 'vitest';
import { RttEstimator } from '../../../src/core/peers/meters.js';
import type { Origin } from '../../../src/core/rumors/origin.js';

const [MIN_MS, INITIAL_MS, MAX_MS] = [20, 250, 1_000];

test('RttEstimator backs off to the maximum only after many timeouts without a sample, and recovers with one sample', () => {
  const [rtt, origin] = [new RttEstimator(), {} as Origin];
  let now = 0;
  const retransmit = (times: number) => {
    for (let left = times; left > 0; left--) rtt.onSent(origin, 1, (now += MAX_MS), false, MAX_MS);
    return rtt.timeout(MIN_MS, INITIAL_MS);
  };
  expect(retransmit(16)).toBe(500);
  expect(retransmit(2)).toBeGreaterThanOrEqual(MAX_MS);
  rtt.onSent(origin, 2, now, true, MAX_MS);
  rtt.onAcknowledged(origin, 3, now + 10, MAX_MS);
  expect(rtt.timeout(MIN_MS, INITIAL_MS)).toBe(30);
});
