import { expect, test } from 'vitest';
import { PeerSession } from '../../src/core/dissemination/session.js';
import type { Origin } from '../../src/core/rumors/origin.js';
import { peer } from './node-harness.js';

test('PeerSession reports the send time of a rumor whose origin had nothing in flight for a while', () => {
  const session = new PeerSession(peer(1));
  const origin = { get: () => undefined } as unknown as Origin;
  const progress = session.progressOf(origin, 1);
  const send = (id: number, now: number): void => {
    progress.markSent(id, now);
    session.onFirstSent(progress);
  };

  send(1, 100);
  session.shiftInFlight(progress);
  expect(session.findOldestSentAt()).toBe(Number.POSITIVE_INFINITY);

  send(2, 500);
  expect(session.findOldestSentAt()).toBe(500);
});
