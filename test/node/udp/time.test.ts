import { setImmediate as nextIteration } from 'node:timers/promises';
import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { EmbeddedNode } from '../../../src/api/embedded-node.js';
import { FlushScheduler } from '../../../src/node/udp/flush-scheduler.js';
import { SystemClock } from '../../../src/system/system-clock.js';
import { toArray } from '../../support/messages.js';

describe('FlushScheduler', () => {
  const flush = vi.fn<() => void>();
  const wake = vi.fn<() => void>();
  let scheduler: FlushScheduler;
  beforeEach(() => {
    flush.mockReset();
    wake.mockReset();
    scheduler = new FlushScheduler(flush, wake);
  });
  afterEach(() => {
    scheduler.stop();
    vi.useRealTimers();
  });

  test('FlushScheduler coalesces flush requests within one event-loop iteration', async () => {
    for (let i = 0; i < 10; i++) scheduler.requestFlush();
    expect(flush).not.toHaveBeenCalled();
    await nextIteration();
    expect(flush).toHaveBeenCalledTimes(1);
    scheduler.requestFlush();
    await nextIteration();
    expect(flush).toHaveBeenCalledTimes(2);
  });

  test('FlushScheduler does not flush after it is stopped', async () => {
    scheduler.requestFlush();
    scheduler.stop();
    scheduler.requestFlush();
    await nextIteration();
    expect(flush).not.toHaveBeenCalled();
  });

  describe('with fake timers', () => {
    beforeEach(() => void vi.useFakeTimers());

    test('FlushScheduler wakes the node and flushes at the deadline', () => {
      scheduler.wakeAt(performance.now() + 50);
      vi.advanceTimersByTime(49);
      expect(wake).not.toHaveBeenCalled();
      vi.advanceTimersByTime(2);
      expect(wake).toHaveBeenCalledTimes(1);
      expect(flush).toHaveBeenCalledTimes(1);
    });

    test('FlushScheduler wakes the node only after pending datagrams have been read', () => {
      const order: string[] = [];
      wake.mockImplementation(() => void order.push('woken'));
      scheduler.wakeAt(performance.now() + 50);
      // Simulate a datagram that is read later in the same event-loop iteration.
      setTimeout(() => order.push('a datagram'), 50);
      vi.advanceTimersByTime(51);
      expect(order).toEqual(['a datagram', 'woken']);
    });

    test('FlushScheduler keeps a single timer for the earliest requested deadline', () => {
      scheduler.wakeAt(performance.now() + 50);
      scheduler.wakeAt(performance.now() + 10);
      scheduler.wakeAt(performance.now() + 100);
      expect(vi.getTimerCount()).toBe(1);
      vi.advanceTimersByTime(11);
      expect(wake).toHaveBeenCalledTimes(1);
    });

    test('FlushScheduler sets no timer for an infinite deadline', () => {
      scheduler.wakeAt(Number.POSITIVE_INFINITY);
      expect(vi.getTimerCount()).toBe(0);
    });

    test('FlushScheduler wakes the node promptly if the deadline has already passed', () => {
      scheduler.wakeAt(performance.now() - 1_000);
      vi.advanceTimersByTime(2);
      expect(wake).toHaveBeenCalledTimes(1);
    });

    test('FlushScheduler does not wake the node early for a deadline beyond the maximum timer delay', () => {
      scheduler.wakeAt(performance.now() + 2 ** 40);
      vi.advanceTimersByTime(1_000);
      expect(wake).not.toHaveBeenCalled();
    });
  });
});

const HOUR_MS = 3_600_000;

afterEach(() => void vi.restoreAllMocks());

test('SystemClock does not change the timestamps of past events when the wall clock is set forward or back', () => {
  let [monotonic, shift] = [0, 1_000_000_000];
  const clock = new SystemClock(
    () => monotonic,
    () => monotonic + shift,
  );
  const dates = [0, HOUR_MS, -2 * HOUR_MS].map((step) => {
    monotonic += 1_000;
    shift += step;
    return [clock.now(), monotonic + shift] as const;
  });
  expect(dates.map(([at]) => clock.toWall(at))).toEqual(dates.map(([, wall]) => wall));
  expect(clock.fromWall(clock.toWall(3_500))).toBe(3_500);
});

test('a message sent after the machine wakes from sleep is timestamped with the current wall-clock time', async () => {
  await using node = await EmbeddedNode.open({ name: 'alice' });
  const before = await node.send('before');
  const wallClock = Date.now.bind(Date);
  vi.spyOn(Date, 'now').mockImplementation(() => wallClock() + HOUR_MS);
  const after = await node.send('after');
  expect(after.time.getTime() - before.time.getTime()).toBeGreaterThanOrEqual(HOUR_MS - 100);
  expect((await toArray(node.messages())).map(({ time }) => time)).toEqual([before.time, after.time]);
});

test('SystemClock.after supports delays beyond the maximum of a Node.js timer', () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const act = vi.fn<() => void>();
  const days = (count: number): number => count * 86_400_000;
  new SystemClock().after(days(60), act);
  vi.advanceTimersByTime(days(60) - 1);
  expect(act).not.toHaveBeenCalled();
  vi.advanceTimersByTime(1);
  expect(act).toHaveBeenCalledTimes(1);
});
