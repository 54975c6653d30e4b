// Tests the text that the pages display for the server's errors.

import { Code, ConnectError } from '@connectrpc/connect';
import { expect, test } from 'vitest';
import { describeError } from '../../src/web/api/api.js';

const describeMessage = (message: string): string => describeError(new ConnectError(message, Code.FailedPrecondition));

test.for([
  ['n1 is down; use RestartNodes to restart it', 'n1 is down'],
  ['CrashNodes requires the write scope', 'this action requires the write scope'],
  [
    'resume_token belongs to a different network, or is too old. Omit the token, or set from_beginning instead',
    'resume token belongs to a different network, or is too old',
  ],
  ['2 messages remain; use min_replicas=2; check the peers', '2 messages remain; check the peers'],
] as const)('describeError omits the names of RPCs and fields from "%s"', ([message, expected]) => {
  expect(describeMessage(message)).toBe(expected);
});

test.for([
  'unknown network "my_net"; available networks: my_net2, myNet',
  'unknown node "a; request_id"; did you mean "AddPeer"?',
  'line 1: the unit is missing; rename time to time_ms. The file has a " in line 2.',
  '',
])('describeError keeps "%s" unchanged', (message) => {
  expect(describeMessage(message)).toBe(message);
});
