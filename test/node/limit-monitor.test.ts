import { expect, onTestFinished, test, vi } from 'vitest';
import { limitError, PeersterError } from '../../src/core/protocol/errors.js';
import { LimitMonitor } from '../../src/node/limit-monitor.js';

function createMonitor() {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const logged: unknown[] = [];
  return { logged, limits: new LimitMonitor((_level, _message, fields) => logged.push(fields)) };
}

test('LimitMonitor logs the first occurrence immediately and summarizes later occurrences once a minute', () => {
  const { logged, limits } = createMonitor();
  for (let i = 0; i < 100; i++) limits.record('origins');
  limits.record('searches');
  expect(logged.splice(0)).toEqual([
    { limit: 'origins', total: 1 },
    { limit: 'searches', total: 1 },
  ]);
  vi.advanceTimersByTime(600_000);
  expect(logged.splice(0)).toEqual([{ limit: 'origins', total: 100 }]);
  limits.record('origins', 5);
  expect(logged).toEqual([{ limit: 'origins', total: 105 }]);
});

test('LimitMonitor summarizes with the fields of the latest occurrence', () => {
  const { logged, limits } = createMonitor();
  limits.record('queuedOutputBytes', 1, { reason: 'slow reader' });
  limits.record('queuedOutputBytes', 1, { reason: 'full disk' });
  vi.advanceTimersByTime(60_000);
  expect(logged).toMatchObject([{ reason: 'slow reader' }, { reason: 'full disk' }]);
});

test('LimitMonitor logs a full log only once but counts every eviction', () => {
  const { logged, limits } = createMonitor();
  limits.record('logBytes');
  vi.advanceTimersByTime(600_000);
  limits.record('logBytes', 2);
  expect([logged.length, limits.countOf('logBytes')]).toEqual([1, 3]);
});

test('LimitMonitor records only the errors that a limit caused', () => {
  const { logged, limits } = createMonitor();
  limits.recordError(new PeersterError('NO_ROUTE', 'no route'));
  limits.recordError(limitError('TOO_MANY_SEARCHES', 'searches', 'too many searches'));
  expect(logged).toEqual([{ limit: 'searches', max: 64, total: 1 }]);
});
