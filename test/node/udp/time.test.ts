// @module-tag real-time
import { setImmediate as nextTurn } from 'node:timers/promises';
import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { EmbeddedNode } from '../../../src/api/embedded-node.js';
import { SystemClock } from '../../../src/node/udp/system-clock.js';
import { FlushScheduler } from '../../../src/node/udp/udp-node.js';

describe('the turns of a node', () => {
  const flush = vi.fn<() => void>();
  const wake = vi.fn<() => void>();
  let turns: FlushScheduler;
  beforeEach(() => {
    flush.mockReset();
    wake.mockReset();
    turns = new FlushScheduler(flush, wake);
  });
  afterEach(() => {
    turns.stop();
    vi.useRealTimers();
  });

  test('flush once however often it was asked for', async () => {
    for (let i = 0; i < 10; i++) turns.requestFlush();
    expect(flush).not.toHaveBeenCalled();
    await nextTurn();
    expect(flush).toHaveBeenCalledTimes(1);
    turns.requestFlush();
    await nextTurn();
    expect(flush).toHaveBeenCalledTimes(2);
  });

  test('do not flush after they were stopped', async () => {
    turns.requestFlush();
    turns.stop();
    turns.requestFlush();
    await nextTurn();
    expect(flush).not.toHaveBeenCalled();
  });

  describe('with a clock of their own', () => {
    beforeEach(() => void vi.useFakeTimers());

    test('wake at the deadline and flush', () => {
      turns.wakeAt(performance.now() + 50);
      vi.advanceTimersByTime(49);
      expect(wake).not.toHaveBeenCalled();
      vi.advanceTimersByTime(2);
      expect(wake).toHaveBeenCalledTimes(1);
      expect(flush).toHaveBeenCalledTimes(1);
    });

    test('wake only after what has arrived by then was read', () => {
      const order: string[] = [];
      wake.mockImplementation(() => void order.push('woken'));
      turns.wakeAt(performance.now() + 50);
      setTimeout(() => order.push('a datagram'), 50); // as from the socket, later in the same turn
      vi.advanceTimersByTime(51);
      expect(order).toEqual(['a datagram', 'woken']);
    });

    test('wake earlier when told so, and keep an earlier timer when told a later deadline', () => {
      turns.wakeAt(performance.now() + 50);
      turns.wakeAt(performance.now() + 10);
      turns.wakeAt(performance.now() + 100);
      expect(vi.getTimerCount()).toBe(1);
      vi.advanceTimersByTime(11);
      expect(wake).toHaveBeenCalledTimes(1);
    });

    test('wait for nothing when there is no deadline', () => {
      turns.wakeAt(Number.POSITIVE_INFINITY);
      expect(vi.getTimerCount()).toBe(0);
    });

    test('wake at once for a deadline that has passed', () => {
      turns.wakeAt(performance.now() - 1_000);
      vi.advanceTimersByTime(2);
      expect(wake).toHaveBeenCalledTimes(1);
    });

    test('survive a deadline further away than one timer reaches', () => {
      turns.wakeAt(performance.now() + 2 ** 40);
      vi.advanceTimersByTime(1_000);
      expect(wake).not.toHaveBeenCalled();
    });
  });
});

const HOUR = 3_600_000;

afterEach(() => void vi.restoreAllMocks());

test('a time keeps the date that it had when the clock is set, forwards or back', () => {
  let [monotonic, shift] = [0, 1_000_000_000];
  const clock = new SystemClock(
    () => monotonic,
    () => monotonic + shift,
  );
  const dates = [0, HOUR, -2 * HOUR].map((step) => {
    monotonic += 1_000;
    shift += step;
    return [clock.now(), monotonic + shift] as const;
  });
  expect(dates.map(([at]) => clock.toWall(at))).toEqual(dates.map(([, wall]) => wall));
  expect(clock.fromWall(clock.toWall(3_500))).toBe(3_500);
});

test('a message that comes after the machine has slept has the time of the wall clock', async () => {
  await using node = await EmbeddedNode.open({ name: 'alice' });
  const before = await node.send('before');
  const wallClock = Date.now.bind(Date);
  vi.spyOn(Date, 'now').mockImplementation(() => wallClock() + HOUR);
  const after = await node.send('after');
  expect(after.time.getTime() - before.time.getTime()).toBeGreaterThanOrEqual(HOUR - 100);
  expect(node.messages().map(({ time }) => time)).toEqual([before.time, after.time]);
});

test('a wait may be longer than a timer of Node.js', () => {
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
