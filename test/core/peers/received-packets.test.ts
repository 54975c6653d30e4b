// Tests the receiving end of numbered packets (L15 in docs/reference/extensions.md).

import { describe, expect, test } from 'vitest';
import { ReceivedPackets, SEQUENCE_WINDOW } from '../../../src/core/peers/received-packets.js';

describe('ReceivedPackets', () => {
  test('accepts reordered numbers once, and lists the received parts of a range', () => {
    const received = new ReceivedPackets();
    expect([5, 9, 6, 9, 5, 10].filter((number) => received.add(number))).toEqual([5, 9, 6, 10]);
    expect(received.list({ from: 6, to: 10 })).toEqual([
      { from: 6, to: 7 },
      { from: 9, to: 10 },
    ]);
  });

  test('detects a duplicate of the oldest number in the window', () => {
    const received = new ReceivedPackets();
    expect([1, SEQUENCE_WINDOW, 1].map((number) => received.add(number))).toEqual([true, true, false]);
  });

  test.each([SEQUENCE_WINDOW, -SEQUENCE_WINDOW])('starts a new sequence after a jump of %i', (jump) => {
    const received = new ReceivedPackets();
    received.add(5_000);
    expect(received.add(5_000 + jump)).toBe(true);
    expect(received.list({ from: 1, to: 10_000 })).toEqual([{ from: 5_000 + jump, to: 5_001 + jump }]);
  });
});
