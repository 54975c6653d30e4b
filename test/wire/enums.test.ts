// Compares the enums of gossip.proto with the constants that the core and the codec use, which are written by hand.

import { describe, expect, test } from 'vitest';
import { HandshakeFlag, HandshakeType, KeepaliveType, keepalive } from '../../src/core/protocol/member-link-packet.js';
import { Capability, FloodState, RouteOutcome, routeAck } from '../../src/core/protocol/packet.js';
import { decode, encode } from '../../src/wire/codec.js';
import { HISTORY_KINDS } from '../../src/wire/history-message.js';
import { DEPARTURES } from '../../src/wire/member-message.js';
import * as generated from '../gen/gossip.js';

/** Returns the positive values of an enum in ascending order. Some constants have no name for 0. */
function valuesOf(constants: object): number[] {
  return Object.values(constants)
    .filter((value) => typeof value === 'number' && value > 0)
    .toSorted((a, b) => a - b);
}

describe('the enums of gossip.proto', () => {
  test.each([
    ['Capability', generated.Capability, { ...Capability, strategyMask: 0x7f_ff00 }],
    ['Departure', generated.Departure, [...DEPARTURES.keys()]],
    ['FloodState', generated.FloodState, FloodState],
    ['HandshakeFlag', generated.HandshakeFlag, HandshakeFlag],
    ['HandshakeType', generated.HandshakeType, HandshakeType],
    ['HistoryKind', generated.HistoryKind, [...HISTORY_KINDS.keys()]],
    ['KeepaliveType', generated.KeepaliveType, KeepaliveType],
    ['RouteOutcome', generated.RouteOutcome, RouteOutcome],
  ] as const)('the enum %s lists the values that nodes use', (_name, declared, constants) => {
    expect(valuesOf(declared)).toEqual(valuesOf(constants));
  });

  test('decode preserves an unknown enum value up to 2^32 - 1', () => {
    for (const packet of [routeAck(1, 2 ** 32 - 1), keepalive(1, 2, 3, 2 ** 32 - 1)])
      expect(decode(encode(packet, 'course'), 'course')).toEqual(packet);
  });
});
