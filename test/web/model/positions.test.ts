// Tests which positions a page retains.

import { expect, test } from 'vitest';
import { MAX_RETAINED_MOVES, PositionTrace } from '../../../src/web/network/model/positions.js';

test('PositionTrace has the true positions from `knownSince` on after it has discarded old moves', () => {
  const trace = new PositionTrace();
  trace.add(1, { at: 0, start: undefined, end: { x: 7, y: 7 }, duration: 0 });
  for (let at = 0; at < 2 * MAX_RETAINED_MOVES; at++)
    trace.add(0, { at, start: { x: at, y: 0 }, end: { x: at + 1, y: 0 }, duration: 1 });
  const { knownSince } = trace;
  expect(knownSince).toBeGreaterThan(MAX_RETAINED_MOVES);
  expect([0, 1].map((node) => trace.at(node, knownSince)?.x)).toEqual([knownSince, 7]);
});
