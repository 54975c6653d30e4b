// Tests the record of the rumors that are in flight.

import { expect, test } from 'vitest';
import { RumorTransits } from '../../../src/testbed/checker/rumor-transits.js';
import type { Time } from '../../../src/testbed/engines/time.js';

test('RumorTransits reports a packet in a foreign format until it arrives', () => {
  const time = { now: 0, isVirtual: true };
  const transits = new RumorTransits(time as Time);
  const json = new TextEncoder().encode('{"Header":{},"Msg":{"Type":"rumors"}}');
  transits.onPacket(0, 1, 2, 'rumors', json.length, 10, 1, json);
  expect(transits.findSenders(2, 'n1', 1)).toEqual([1]);
  time.now = 11;
  expect(transits.findSenders(2, 'n1', 1)).toEqual([]);
});
