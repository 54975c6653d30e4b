import { expect, onTestFinished, test, vi } from 'vitest';
import { MemberLogger } from '../../../src/node/logging/member-logger.js';

test('the member logger summarizes a mass event and then logs individual members again', () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const entries: unknown[][] = [];
  const logger = new MemberLogger((_, message, fields) => entries.push([message, fields]));
  for (let n = 0; n < 1_000; n++) logger.log({ name: `n${n}`, address: '' }, n < 900 ? 'joined' : 'unreachable');
  vi.advanceTimersByTime(9_999);
  expect(entries).toHaveLength(20);
  vi.advanceTimersByTime(1);
  logger.log({ name: 'n1', address: '10.0.0.1:5000' }, 'left');
  logger.flush();
  expect(entries.slice(20)).toEqual([
    [expect.stringContaining('more members changed'), { joined: 880, unreachable: 100 }],
    ['member left', { member: 'n1', address: '10.0.0.1:5000' }],
  ]);
});

test('the member logger logs repeated changes of one member, and summarizes the rest when it is flushed', () => {
  const entries: unknown[] = [];
  const logger = new MemberLogger((_, _message, fields) => entries.push(fields));
  for (let n = 0; n < 21; n++) logger.log({ name: 'n1', address: '' }, 'updated');
  logger.flush();
  expect(entries.slice(19)).toEqual([{ member: 'n1', address: '' }, { updated: 1 }]);
});
