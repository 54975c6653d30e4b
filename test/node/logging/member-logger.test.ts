import { expect, test } from 'vitest';
import { MemberLogger } from '../../../src/node/logging/member-logger.js';

test('the member logger summarizes a mass event and then logs individual members again', () => {
  const entries: unknown[][] = [];
  const logger = new MemberLogger((_, message, fields) => entries.push([message, fields]));
  for (let n = 0; n < 1_000; n++) logger.log({ name: `n${n}`, address: '' }, n < 900 ? 'joined' : 'unreachable');
  logger.flush();
  logger.log({ name: 'n1', address: '10.0.0.1:5000' }, 'left');
  logger.flush();
  expect(entries.slice(20)).toEqual([
    [expect.stringContaining('more members changed'), { joined: 880, unreachable: 100 }],
    ['member left', { member: 'n1', address: '10.0.0.1:5000' }],
  ]);
});
