// Tests how the clock of the socket engines runs a burst of scheduled actions.

import { setImmediate } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { NetworkObservers } from '../../../../src/testbed/engines/network-observer.js';
import { RealTime } from '../../../../src/testbed/engines/sockets/real-time.js';

const BURST_SIZE = 2_000;

/** Starts a burst in which each action schedules the next action, as a workload does. */
function startBurst() {
  const time = new RealTime(new NetworkObservers());
  onTestFinished(() => time.close());
  const burst = { time, count: 0 };
  const act = (): void => {
    if (++burst.count < BURST_SIZE) time.at(0, act);
  };
  time.at(0, act);
  return burst;
}

test('a burst yields to the event loop, even if many other timers fire', async () => {
  const burst = startBurst();
  for (let other = 0; other < 100; other++) burst.time.at(0.5, () => {});
  while (burst.count < BURST_SIZE) {
    const before = burst.count;
    await setImmediate();
    expect(burst.count - before).toBeLessThanOrEqual(100);
  }
});

test('an action with a later time runs after the whole burst', async () => {
  const burst = startBurst();
  expect(await new Promise((resolve) => burst.time.at(0.5, () => resolve(burst.count)))).toBe(BURST_SIZE);
});

test('closing the clock interrupts a burst', async () => {
  const burst = startBurst();
  while (burst.count === 0) await setImmediate();
  burst.time.close();
  const { count } = burst;
  await setImmediate();
  expect(count).toBeLessThan(BURST_SIZE);
  expect(burst.count).toBe(count);
});
