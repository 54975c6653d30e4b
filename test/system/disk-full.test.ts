import { constants } from 'node:os';
import { expect, test } from 'vitest';
import { describeDiskError, isDiskFullError, isTemporaryError } from '../../src/system/disk-full.js';

// Node.js uses the first code for asynchronous calls, and the second for synchronous calls.
test.each(['UNKNOWN', 'Unknown system error -122'])('an exhausted quota with the code "%s" is a full disk', (code) => {
  const error = Object.assign(new Error(`${code}, write`), { code, errno: -constants.errno.EDQUOT });
  expect([isDiskFullError(error), isTemporaryError(error)]).toEqual([true, true]);
  expect(describeDiskError(error)).toContain('quota exceeded');
});

test('another error that Node.js cannot name is not temporary', () => {
  const error = Object.assign(new Error('unknown error'), { code: 'UNKNOWN', errno: -constants.errno.ESTALE });
  expect([isTemporaryError(error), describeDiskError(error)]).toEqual([false, 'unknown error']);
});
