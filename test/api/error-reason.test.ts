import { type CallContext, Metadata } from 'nice-grpc-common';
import { expect, test } from 'vitest';
import { hasReason } from '../../src/api/error-reason.js';
import { emitWarning, toServerError } from '../../src/api/status.js';
import { PeersterError } from '../../src/core/protocol/errors.js';

test('hasReason reads the reason of a forwarded error, and ignores the reasons that its text quotes', () => {
  const call = { trailer: Metadata() } as CallContext;
  const cause = new PeersterError('TIMED_OUT', 'waiting for "NO_ROUTE"', {
    origin: 'NO_ROUTE',
    retryAfterSeconds: '1',
  });
  const error = toServerError(cause, call, emitWarning);
  expect([hasReason(error, 'TIMED_OUT', call), hasReason(error, 'NO_ROUTE', call)]).toEqual([true, false]);
});
