import { describe, expect, test } from 'vitest';
import { status } from '../../../../src/core/protocol/packet.js';
import {
  HistoryComparison,
  isSameEntry,
  isSameForProtocol,
  type NodeHistoryEntry,
  type Side,
} from '../../../../src/testbed/runner/diff/diff-runs.js';
import { encode } from '../../../../src/wire/codec.js';

/** Adds events to the histories of a run: `ann 10 hello` is one of ann after 10 ms. */
function play(comparison: HistoryComparison, side: Side, ...events: readonly string[]): void {
  for (const [order, event] of events.entries()) {
    const [node, at, text] = event.split(' ') as [string, string, string];
    comparison.add(side, node, { at: Number(at), order, kind: 'event', text });
  }
}

/** When nothing more comes. */
function summary(comparison: HistoryComparison): readonly string[] {
  comparison.settle(Number.POSITIVE_INFINITY);
  const { differences } = comparison;
  const texts = (entries: readonly NodeHistoryEntry[]) =>
    entries.map((entry) => (entry.kind === 'event' ? entry.text : '')).join('+');
  return differences.map(
    ({ node, at, before, after: [a, b] }) => `${node} at ${at}: ${texts(before)}; ${texts(a)} or ${texts(b)}`,
  );
}

describe('the histories of two runs', () => {
  test('differ where a node does another thing, after what both have in common', () => {
    const comparison = new HistoryComparison(isSameEntry);
    play(comparison, 0, 'ann 1 a', 'bob 2 b', 'ann 3 c', 'ann 4 d');
    play(comparison, 1, 'ann 1 a', 'bob 2 b', 'ann 3 x', 'ann 5 y');
    expect(summary(comparison)).toEqual(['ann at 3: a; c+d or x+y']);
    expect(comparison.size).toBe(2);
  });

  test('have in common what run A tells of it, where two dissemination strategies say the same in other bytes', () => {
    const comparison = new HistoryComparison((a, b) => a.at === b.at);
    play(comparison, 0, 'ann 1 ofA', 'ann 3 c');
    play(comparison, 1, 'ann 1 ofB', 'ann 4 d');
    expect(summary(comparison)).toEqual(['ann at 3: ofA; c or d']);
  });

  test('are the same in whatever order different nodes act within a ms', () => {
    const comparison = new HistoryComparison(isSameEntry);
    play(comparison, 0, 'ann 1 a', 'bob 1 b');
    play(comparison, 1, 'bob 1 b', 'ann 1 a');
    for (const side of [0, 1] as const) comparison.end(side, 1);
    expect(summary(comparison)).toEqual([]);
  });

  test('differ where one run has done nothing by the time that is over in both', () => {
    const comparison = new HistoryComparison(isSameEntry);
    play(comparison, 0, 'ann 5 a');
    comparison.settle(5);
    expect(comparison.differences).toEqual([]);
    comparison.settle(6);
    expect(comparison.differences).toHaveLength(1);
    expect(summary(comparison)).toEqual(['ann at 5: ; a or ']);
  });

  test('do not differ in what both have in the same ms, wherever it stands in it', () => {
    const comparison = new HistoryComparison(isSameEntry);
    play(comparison, 0, 'ann 1 a', 'ann 5 b', 'ann 5 c', 'ann 9 d');
    play(comparison, 1, 'ann 1 a', 'ann 5 b', 'ann 5 answer', 'ann 5 c', 'ann 9 d');
    expect(summary(comparison)).toEqual(['ann at 5: a+b+c; d or answer+d']);
  });

  test('have what follows after a ms in which much is common', () => {
    const comparison = new HistoryComparison(isSameEntry);
    const common = Array.from({ length: 9 }, (_, at) => `ann 5 common${at}`);
    play(comparison, 0, ...common, 'ann 9 later');
    play(comparison, 1, 'ann 5 answer', ...common, 'ann 9 later');
    expect(summary(comparison)[0]).toMatch(/; later or answer\+later$/);
  });

  test('differ in their order where there is nothing else', () => {
    const comparison = new HistoryComparison(isSameEntry);
    play(comparison, 0, 'ann 5 b', 'ann 5 c');
    play(comparison, 1, 'ann 5 c', 'ann 5 b');
    expect(summary(comparison)).toEqual(['ann at 5: ; b+c or c+b']);
    expect(comparison.differences).toMatchObject([{ isOrder: true }]);
  });

  test('are not compared after the end of the shorter run', () => {
    const comparison = new HistoryComparison(isSameEntry);
    play(comparison, 0, 'ann 1 a');
    play(comparison, 1, 'ann 1 a', 'ann 6 b');
    comparison.end(0, 5);
    play(comparison, 1, 'bob 7 c');
    comparison.end(1, 9);
    expect(summary(comparison)).toEqual([]);
  });

  test('differ at the end of both where only one has done the last thing', () => {
    const comparison = new HistoryComparison(isSameEntry);
    play(comparison, 0, 'ann 5 a');
    for (const side of [0, 1] as const) comparison.end(side, 5);
    expect(summary(comparison)).toEqual(['ann at 5: ; a or ']);
  });

  test('differ in the order of what happened, and keep little of a long run', () => {
    const comparison = new HistoryComparison(isSameEntry);
    const long = Array.from({ length: 1_000 }, (_, at) => `ann ${at} a`);
    play(comparison, 0, ...long, 'bob 1000 b', 'ann 1000 c', ...long.map((event) => event.replace('ann ', 'ann 1')));
    play(comparison, 1, ...long, 'bob 1000 x', 'ann 1000 y');
    comparison.settle(Number.POSITIVE_INFINITY);
    const [bob, ann] = comparison.differences;
    expect([bob?.node, ann?.node]).toEqual(['bob', 'ann']);
    expect([ann?.before.length, ann?.after[0].length]).toEqual([6, 6]);
  });
});

test('datagrams of two programs are the same where they differ in extensions only, and in the order of a vector', () => {
  const wants = [
    { identifier: 'ann', nextId: 2 },
    { identifier: 'bob', nextId: 3 },
  ];
  const entry = (packet: Parameters<typeof encode>[0]): NodeHistoryEntry => ({
    at: 1,
    order: 0,
    kind: 'sent',
    peer: 'eve',
    bytes: encode(packet, 'course'),
  });
  const [plain, extended, turned] = [
    entry(status(wants)),
    entry({ ...status(wants), capabilities: 3 }),
    entry(status(wants.toReversed())),
  ];
  expect([isSameEntry(plain, extended), isSameForProtocol(plain, extended), isSameForProtocol(plain, turned)]).toEqual([
    false,
    true,
    true,
  ]);
  expect(isSameForProtocol(plain, entry(status(wants.slice(1))))).toBe(false);
});
