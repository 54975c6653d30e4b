// Tests the datagram breakdown that `peerster decode` prints, and checks that it agrees with the codec and the node.

import { readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { toHex } from '../../src/core/hashing/hash.js';
import { COURSE_MODE, clusterMode } from '../../src/core/protocol/node-mode.js';
import { privateMessage, rumor, searchRequest, status } from '../../src/core/protocol/packet.js';
import { Random } from '../../src/core/protocol/random.js';
import { GOSSIP_SCHEMA } from '../../src/gen/gossip-schema.js';
import { decode, encode } from '../../src/wire/codec.js';
import { withEnvelope } from '../../src/wire/envelope.js';
import { explain } from '../../src/wire/explain.js';
import { formatExplanation } from '../../src/wire/explain-text.js';
import { dropsOf, NodeHarness, peer } from '../core/node-harness.js';
import { field, fromHex } from './support/hex.js';
import { mutate } from './support/mutate.js';
import { datagrams } from './support/vectors.js';

const lines = (hex: string) => formatExplanation(explain(fromHex(hex), 'course'));
const verdict = (hex: string) => lines(hex).at(-1);

describe('explain', () => {
  test("formatExplanation lists each field's offset, number, name, wire type and value", () => {
    expect(lines('12070a014110011a00')).toEqual([
      '9 bytes',
      '     0  2 rumor                    bytes   RumorMessage',
      '     2    1 origin                 bytes   "A"',
      '     5    2 id                     varint  1',
      '     7    3 text                   bytes   ""',
      'dialect: cannot be determined from this datagram; decoded as course',
      'accepted: rumor',
    ]);
  });

  test('explain() returns the fields of a datagram as structured data', () => {
    const name = {
      offset: 2,
      bytes: 3,
      number: 1,
      name: 'origin',
      wireType: 'bytes',
      value: { text: 'A', utf8: true },
    };
    expect(explain(fromHex(field('12', '0a0141 1001')), 'course')).toEqual({
      bytes: 7,
      fields: [
        {
          offset: 0,
          bytes: 7,
          number: 2,
          name: 'rumor',
          wireType: 'bytes',
          value: {
            message: 'RumorMessage',
            fields: [name, { offset: 5, bytes: 2, number: 2, name: 'id', wireType: 'varint', value: { number: 1 } }],
          },
        },
      ],
      dialect: 'course',
      senderDialect: null,
      capabilities: 0,
      disposition: { dropped: false, kind: 'rumor' },
    });
  });

  test('formatExplanation labels skipped fields and extension fields', () => {
    const shown = lines(field('1a', '5801 5d01020304 800101 900101')).join('\n');
    expect(shown).toMatch(/11 unknown +varint +1 \(skipped\)/);
    expect(shown).toMatch(/11 unknown +fixed32 +01020304 \(skipped\)/);
    expect(shown).toMatch(/16 capabilities +varint +1 \(extension\)/);
    expect(shown).toMatch(/18 listed +varint +1 \(extension\)/);
  });

  test('formatExplanation shows integer lists, bytes, 64-bit integers and invalid UTF-8', () => {
    const shown = lines(field('42', field('22', '0a01ff 1202beef 1a020102 1803'))).join('\n');
    expect(shown).toContain('"\ufffd" (not UTF-8)');
    expect(shown).toContain('beef');
    expect(shown).toContain('[1, 2]');
    expect(shown).toContain('[3]');
    expect(lines('58ffffffffffffffffff01').join('\n')).toContain('18446744073709551615 (skipped)');
  });

  test("explain() names the fields of a private message according to the sender's wire format", () => {
    const bytes = encode(privateMessage('A', 0, 'hi', 'B', 9), 'reference');
    expect(formatExplanation(explain(bytes, 'reference')).join('\n')).toMatch(/3 destination +bytes +"B"/);
    expect(formatExplanation(explain(bytes, 'course')).join('\n')).toMatch(/3 text +bytes +"B"/);
  });
});

describe('dialect detection', () => {
  const dialect = (hex: string) => lines(hex).at(-2);
  test("explain() recognizes the reference implementation's wire format from field 2 of a Status packet, even if the field is empty", () => {
    expect(dialect('1a021200')).toBe('dialect: reference (the Status has field 2)');
    expect(dialect('1a00')).toBe('dialect: course (the Status has no field 2)');
    expect(dialect('1a03800101')).toBe('dialect: course, with extensions (capabilities 1)');
  });
});

describe('explanation of dropped datagrams', () => {
  test.each([
    ['', 'dropped: bad-message-count: the packet is empty'],
    ['1a001a00', 'dropped: bad-message-count: the packet contains 2 messages (status, status), expected exactly one'],
    ['5801', 'dropped: unknown-kind: the packet contains only unknown fields: 11'],
    ['0a', 'dropped: malformed: at byte 1: a length is truncated'],
    ['12030a0541', 'dropped: malformed: at byte 3: origin declares a length of 5 bytes, but only 1 remain'],
    ['120020', 'dropped: malformed: at byte 2: private has wire type varint, expected bytes'],
    ['0200', 'dropped: malformed: at byte 0: invalid field number 0'],
    ['5b', 'dropped: malformed: at byte 0: unsupported wire type 3'],
    ['5d0102', 'dropped: malformed: at byte 1: a fixed-width field requires 4 bytes, but only 2 remain'],
    ['1206108080808010', 'dropped: malformed: at byte 3: id is out of range: 4294967296 (maximum: 4294967295)'],
    ['58ffffffffffffffffffff01', 'dropped: malformed: at byte 1: a number is longer than the 10-byte varint limit'],
    ['d201022005', 'dropped: malformed: a field has an invalid length or value'],
    [
      '1a068a0100900101',
      'dropped: bad-status: a Status must not specify both a range and a list of origins, have more than one purpose, or have an unknown kind of history',
    ],
    ['12050a01411000', 'dropped: bad-id: rumor IDs must be between 1 and 4294967294'],
    [
      '12130a014110011a0178b20108080122040a001001',
      'dropped: bad-epoch: the rumor has an invalid request ID or previous epoch',
    ],
    [
      '1a07f2010412020a00',
      'dropped: bad-status: the history of the Status has too many ranges, or an invalid name or ID',
    ],
    [
      '120f0a014110011a00b2010508012a0174',
      'dropped: malformed: a rumor must not have empty data, both data and text, or a topic without a payload',
    ],
    ['12021001', 'dropped: bad-name: a name must be 1 to 255 bytes long'],
  ])('formatExplanation reports the drop reason for datagram "%s"', (hex, line) => expect(verdict(hex)).toBe(line));

  test('explain() does not parse the fields of an oversized datagram', () => {
    expect(explain(new Uint8Array(65_508), 'course')).toMatchObject({
      fields: [],
      disposition: { reason: 'oversize' },
    });
  });
});

describe('consistency of explain with the node and the codec', () => {
  test('explain() predicts the same reasons for dropping datagrams as a real node reports', () => {
    for (const packet of [
      rumor('A', 0, 'x'),
      rumor('', 1, 'x'),
      rumor('A', 1, 'x'),
      status([]),
      searchRequest('A', 2, []),
      privateMessage('A', 0, 'x', 'n', 3),
      privateMessage('', 0, 'x', 'n', 3),
    ]) {
      const node = new NodeHarness({ name: 'n' }).receive(peer(1), packet);
      const disposition = explain(encode(packet, 'course'), 'course').disposition;
      expect(disposition.dropped ? [disposition.reason] : []).toEqual(dropsOf(node));
    }
  });

  test('explain() reports an error offset for exactly the datagrams that decode rejects as malformed', () => {
    const random = new Random(7);
    const contradictions: string[] = [];
    for (let i = 0; i < 10_000; i++) {
      const original = datagrams[random.below(datagrams.length)] as Uint8Array;
      const bytes = mutate(withEnvelope(original, i < 5_000 ? COURSE_MODE : clusterMode('red')), random);
      const packet = decode(bytes, 'course');
      const disposition = explain(bytes, 'course').disposition;
      const hasOffset =
        disposition.dropped && disposition.reason === 'malformed' && disposition.message.startsWith('at byte ');
      if (hasOffset !== (packet === 'malformed')) contradictions.push(toHex(bytes));
    }
    expect(contradictions).toEqual([]);
  });
});

describe('GOSSIP_SCHEMA', () => {
  test('GOSSIP_SCHEMA has the same field names and numbers as gossip.proto', () => {
    const proto = readFileSync(new URL('../../proto/peerster/v1/gossip.proto', import.meta.url), 'utf8');
    const messages = [...proto.matchAll(/^message (\w+) \{\n(.*?)^\}/gms)].map(([, name, body]) => [
      name,
      numbersOf(body as string),
    ]);
    const table = Object.entries(GOSSIP_SCHEMA).map(([name, fields]) => [
      name,
      Object.fromEntries(Object.entries(fields).map(([n, [field]]) => [n, field])),
    ]);
    expect(Object.fromEntries(table)).toEqual(Object.fromEntries(messages));
  });
});

function numbersOf(body: string): Record<string, string> {
  return Object.fromEntries(
    [...body.matchAll(/^ {2}(?:optional |repeated )?\w+ (\w+) = (\d+);/gm)].map(([, name, number]) => [number, name]),
  );
}
