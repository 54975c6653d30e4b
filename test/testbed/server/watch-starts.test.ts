import { describe, expect, test } from 'vitest';
import { VersionVectorEntry } from '../../../src/gen/peerster/v1/node.js';
import { MAX_ENTRY_COUNT, type WatchStart, WatchStarts } from '../../../src/testbed/server/node-calls/watch-starts.js';

function createStart(entryCount: number): WatchStart {
  return new Map([['n1', new Array<VersionVectorEntry>(entryCount).fill(VersionVectorEntry.fromPartial({}))]]);
}

describe('WatchStarts', () => {
  const half = createStart(MAX_ENTRY_COUNT / 2);

  test('discards only the least recently used start when it exceeds its limit', () => {
    const starts = new WatchStarts();
    const [first, second] = [starts.add('first', half), starts.add('second', half)];
    starts.get(first);
    const third = starts.add('third', createStart(1));
    expect([first, second, third].map((id) => starts.get(id).size)).toEqual([1, 0, 1]);
  });

  test('counts a start once if several watches have the same resume token', () => {
    const starts = new WatchStarts();
    const ids = ['first', 'second', 'second'].map((token) => starts.add(token, half));
    expect(ids.map((id) => starts.get(id).size)).toEqual([1, 1, 1]);
  });

  test('keeps the latest start even if that start alone exceeds the limit', () => {
    const starts = new WatchStarts();
    const ids = [starts.add('small', createStart(1)), starts.add('large', createStart(MAX_ENTRY_COUNT + 1))];
    expect(ids.map((id) => starts.get(id).size)).toEqual([0, 1]);
  });
});
