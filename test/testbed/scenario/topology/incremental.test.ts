// Tests the helpers that run a long computation in time slices.

import { expect, test } from 'vitest';
import { type EventLoop, runInTimeSlices } from '../../../../src/testbed/engines/time-slicing.js';
import { type Incremental, runToCompletion } from '../../../../src/testbed/scenario/topology/incremental.js';

/**
 * A fake event loop whose clock advances only when a task advances it. It counts how often the task yields to the loop.
 */
class Loop implements EventLoop {
  ms = 0;
  yields = 0;
  now(): number {
    return this.ms;
  }
  soon(act: () => void): void {
    this.yields++;
    queueMicrotask(act);
  }
  afterPromises(): void {}
  later(): void {}
}

/** Returns a task with the given number of steps, each of which advances the clock by `ms`. */
function* work(steps: number, ms: number, loop: Loop): Incremental<string> {
  for (let count = 1; count <= steps; count++) {
    loop.ms += ms;
    yield { unit: 'nodes', count };
  }
  return 'done';
}

test('runInTimeSlices yields to the event loop and reports progress every 20 ms', async () => {
  const loop = new Loop();
  const reported: number[] = [];
  expect(await runInTimeSlices(work(10, 10, loop), { loop, onProgress: ({ count }) => reported.push(count) })).toBe(
    'done',
  );
  expect(reported).toEqual([2, 4, 6, 8, 10]);
  expect(loop.yields).toBe(5);
});

test('runInTimeSlices stops an aborted task and rejects with the abort reason', async () => {
  const loop = new Loop();
  const controller = new AbortController();
  let last = 0;
  const onStep = ({ count }: { count: number }) => {
    last = count;
    if (count === 4) controller.abort(new Error('enough'));
  };
  await expect(
    runInTimeSlices(work(10, 10, loop), { loop, signal: controller.signal, onProgress: onStep }),
  ).rejects.toThrow('enough');
  expect(last).toBe(4);
});

test('runInTimeSlices and runToCompletion propagate errors that the task throws', async () => {
  function* failing(): Incremental<void> {
    yield { unit: 'links', count: 0 };
    throw new Error('no such graph');
  }
  await expect(runInTimeSlices(failing())).rejects.toThrow('no such graph');
  expect(() => runToCompletion(failing())).toThrow('no such graph');
});

test('runToCompletion runs all steps of a task synchronously', () => {
  expect(runToCompletion(work(1_000, 1, new Loop()))).toBe('done');
});
