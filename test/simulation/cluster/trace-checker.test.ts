import { describe, expect, test } from 'vitest';
import {
  type CheckedGap,
  type CheckedMessage,
  TraceChecker,
  type WatchEvent,
  type WatchTrace,
} from '../../support/trace-checker.js';

function message(epoch: string, id: number, text = `${epoch}${id}`): CheckedMessage {
  return { origin: 'alice', epoch, id, text };
}

function gap(epoch: string, firstId: number, lastId: number, details: Partial<CheckedGap> = {}): CheckedGap {
  return { origin: 'alice', epoch, firstId, lastId, offeredIds: [], ...details };
}

// Epoch b follows epoch a. ID 3 of epoch a is a route rumor.
const [A1, A2, A4, B1, B2] = [message('a', 1), message('a', 2), message('a', 4), message('b', 1), message('b', 2)];

type Case = readonly [name: string, events: readonly WatchEvent[], options?: Partial<WatchTrace>];

function check(events: readonly WatchEvent[], options: Partial<WatchTrace> = {}): readonly string[] {
  const checker = new TraceChecker();
  for (const each of [A1, A2, A4, B1, B2]) checker.onAcknowledged(each);
  checker.onEpochStarted(B1, A4);
  const trace = { name: 'bob', events, ...options };
  checker.checkTraces([trace]);
  checker.checkComplete(trace, checker.acknowledged);
  return [...checker.failures];
}

describe('TraceChecker', () => {
  test.for<Case>([
    ['every message in order', [A1, A2, A4, B1, B2]],
    ['gaps in place of messages', [gap('a', 1, 1), A2, gap('a', 3, 4), B1, B2]],
    ['a gap that covers an offered route rumor', [A1, A2, gap('a', 3, 3, { offeredIds: [3] }), A4, B1, B2]],
    ['an earlier epoch after a gap has hidden the link', [gap('b', 1, 1), B2, A1, A2, A4]],
    ['a watch that began after the log was trimmed', [A4, B1, B2], { isPartial: true }],
  ])('accepts %s', ([, events, options]) => {
    expect(check(events, options)).toEqual([]);
  });

  test.for<Case>([
    ['alice@a:2 identifies both "a2" and "other"', [A1, message('a', 2, 'other'), A4, B1, B2]],
    ['"a1" is both alice@a:1 and alice@c:1', [A1, A2, A4, B1, B2, message('c', 1, 'a1')]],
    ['bob received alice@a:2 twice or out of order', [A1, A2, A2, A4, B1, B2]],
    ['bob received alice@a:1 twice or out of order', [gap('a', 1, 1), A1, A2, A4, B1, B2]],
    ['bob received alice@b:1 twice or out of order', [A1, A2, A4, B1, gap('b', 1, 2)]],
    ['bob passed alice@a:1 without a gap', [A2, A4, B1, B2]],
    ['bob passed alice@a:2 without a gap', [A1, gap('a', 3, 4), B1, B2], { isPartial: true }],
    ['bob received alice@b:1 before alice@a:4 of the previous epoch', [A1, A2, B1, A4, B2]],
    ['bob received alice@a:4 after a later epoch', [B1, A4, B2], { isPartial: true }],
    ['bob has neither a message nor a gap for 1 IDs, starting with alice@b:2', [A1, A2, A4, B1]],
    ['bob skipped alice@a:1-4 although a neighbor offered ID 4', [gap('a', 1, 4, { offeredIds: [4] }), B1, B2]],
    ['bob reported the empty gap alice@b:3-2', [A1, A2, A4, B1, B2, gap('b', 3, 2)]],
  ])('reports: %s', ([failure, events, options]) => {
    expect(check(events, options)).toEqual([failure]);
  });

  test('reports an identity that two acknowledgments share, even if no watcher received either message', () => {
    const checker = new TraceChecker();
    checker.onAcknowledged(A1);
    checker.onAcknowledged(message('a', 1, 'other'));
    expect([...checker.failures]).toEqual(['alice@a:1 identifies both "a1" and "other"']);
  });
});
