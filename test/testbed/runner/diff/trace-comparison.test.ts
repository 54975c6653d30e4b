// Tests the comparison of the traces of two runs.

import { describe, expect, test } from 'vitest';
import { status } from '../../../../src/core/protocol/packet.js';
import {
  isEquivalentEntry,
  isSameEntry,
  type Side,
  TraceComparison,
  type TraceEntry,
} from '../../../../src/testbed/runner/diff/diff-runs.js';
import { encode } from '../../../../src/wire/codec.js';

/** Adds events to the traces of one run. For example, `ann 10 hello` is the event `hello` at node ann at 10 ms. */
function addEvents(comparison: TraceComparison, side: Side, ...events: readonly string[]): void {
  for (const [order, event] of events.entries()) {
    const [node, at, text] = event.split(' ') as [string, string, string];
    comparison.add(side, node, { at: Number(at), order, kind: 'event', text });
  }
}

/** Compares all remaining entries and returns a one-line summary of each difference. */
function summary(comparison: TraceComparison): readonly string[] {
  comparison.settle(Number.POSITIVE_INFINITY);
  const { differences } = comparison;
  const texts = (entries: readonly TraceEntry[]) =>
    entries.map((entry) => (entry.kind === 'event' ? entry.text : '')).join('+');
  return differences.map(
    ({ node, at, before, after: [a, b] }) => `${node} at ${at}: ${texts(before)}; ${texts(a)} or ${texts(b)}`,
  );
}

describe('TraceComparison', () => {
  test('TraceComparison reports the first trace entries that differ for a node, together with the matching entries that precede them', () => {
    const comparison = new TraceComparison(isSameEntry);
    addEvents(comparison, 0, 'ann 1 a', 'bob 2 b', 'ann 3 c', 'ann 4 d');
    addEvents(comparison, 1, 'ann 1 a', 'bob 2 b', 'ann 3 x', 'ann 5 y');
    expect(summary(comparison)).toEqual(['ann at 3: a; c+d or x+y']);
    expect(comparison.size).toBe(2);
  });

  test("TraceComparison reports the first run's version of entries that are equivalent but not identical", () => {
    const comparison = new TraceComparison((a, b) => a.at === b.at);
    addEvents(comparison, 0, 'ann 1 ofA', 'ann 3 c');
    addEvents(comparison, 1, 'ann 1 ofB', 'ann 4 d');
    expect(summary(comparison)).toEqual(['ann at 3: ofA; c or d']);
  });

  test('TraceComparison ignores the order in which different nodes act within a millisecond', () => {
    const comparison = new TraceComparison(isSameEntry);
    addEvents(comparison, 0, 'ann 1 a', 'bob 1 b');
    addEvents(comparison, 1, 'bob 1 b', 'ann 1 a');
    for (const side of [0, 1] as const) comparison.end(side, 1);
    expect(summary(comparison)).toEqual([]);
  });

  test('TraceComparison reports a missing entry only after both runs have advanced past its time', () => {
    const comparison = new TraceComparison(isSameEntry);
    addEvents(comparison, 0, 'ann 5 a');
    comparison.settle(5);
    expect(comparison.differences).toEqual([]);
    comparison.settle(6);
    expect(comparison.differences).toHaveLength(1);
    expect(summary(comparison)).toEqual(['ann at 5: ; a or ']);
  });

  test('TraceComparison matches entries in the same millisecond even if an extra entry shifts their position', () => {
    const comparison = new TraceComparison(isSameEntry);
    addEvents(comparison, 0, 'ann 1 a', 'ann 5 b', 'ann 5 c', 'ann 9 d');
    addEvents(comparison, 1, 'ann 1 a', 'ann 5 b', 'ann 5 answer', 'ann 5 c', 'ann 9 d');
    expect(summary(comparison)).toEqual(['ann at 5: a+b+c; d or answer+d']);
  });

  test('TraceComparison keeps the entries after a divergence even if many entries in the same millisecond match', () => {
    const comparison = new TraceComparison(isSameEntry);
    const common = Array.from({ length: 9 }, (_, at) => `ann 5 common${at}`);
    addEvents(comparison, 0, ...common, 'ann 9 later');
    addEvents(comparison, 1, 'ann 5 answer', ...common, 'ann 9 later');
    expect(summary(comparison)[0]).toMatch(/; later or answer\+later$/);
  });

  test('TraceComparison detects that two traces have the same entries in a different order', () => {
    const comparison = new TraceComparison(isSameEntry);
    addEvents(comparison, 0, 'ann 5 b', 'ann 5 c');
    addEvents(comparison, 1, 'ann 5 c', 'ann 5 b');
    expect(summary(comparison)).toEqual(['ann at 5: ; b+c or c+b']);
    expect(comparison.differences).toMatchObject([{ differsOnlyInOrder: true }]);
  });

  test('TraceComparison ignores entries after the end of the shorter run', () => {
    const comparison = new TraceComparison(isSameEntry);
    addEvents(comparison, 0, 'ann 1 a');
    addEvents(comparison, 1, 'ann 1 a', 'ann 6 b');
    comparison.end(0, 5);
    addEvents(comparison, 1, 'bob 7 c');
    comparison.end(1, 9);
    expect(summary(comparison)).toEqual([]);
  });

  test('TraceComparison reports an entry in the final millisecond that appears in only one run', () => {
    const comparison = new TraceComparison(isSameEntry);
    addEvents(comparison, 0, 'ann 5 a');
    for (const side of [0, 1] as const) comparison.end(side, 5);
    expect(summary(comparison)).toEqual(['ann at 5: ; a or ']);
  });

  test('TraceComparison sorts differences chronologically and limits the number of entries that it keeps', () => {
    const comparison = new TraceComparison(isSameEntry);
    const long = Array.from({ length: 1_000 }, (_, at) => `ann ${at} a`);
    addEvents(
      comparison,
      0,
      ...long,
      'bob 1000 b',
      'ann 1000 c',
      ...long.map((event) => event.replace('ann ', 'ann 1')),
    );
    addEvents(comparison, 1, ...long, 'bob 1000 x', 'ann 1000 y');
    comparison.settle(Number.POSITIVE_INFINITY);
    const [bob, ann] = comparison.differences;
    expect([bob?.node, ann?.node]).toEqual(['bob', 'ann']);
    expect([ann?.before.length, ann?.after[0].length]).toEqual([6, 6]);
  });
});

test('isEquivalentEntry ignores extension fields and the order of version vector entries', () => {
  const wants = [
    { identifier: 'ann', nextId: 2 },
    { identifier: 'bob', nextId: 3 },
  ];
  const entry = (packet: Parameters<typeof encode>[0]): TraceEntry => ({
    at: 1,
    order: 0,
    kind: 'sent',
    peer: 'eve',
    bytes: encode(packet, 'course'),
  });
  const [plain, extended, reversed] = [
    entry(status(wants)),
    entry({ ...status(wants), capabilities: 3 }),
    entry(status(wants.toReversed())),
  ];
  expect([
    isSameEntry(plain, extended),
    isEquivalentEntry(plain, extended),
    isEquivalentEntry(plain, reversed),
  ]).toEqual([false, true, true]);
  expect(isEquivalentEntry(plain, entry(status(wants.slice(1))))).toBe(false);
});
