import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { toHex } from '../../src/core/hashing/hash.js';
import { type Dialect, type Packet, searchReply, searchResult, simple } from '../../src/core/protocol/packet.js';
import { GossipPacket } from '../../src/gen/peerster/v1/gossip.js';
import { type Bundle, decode, encode, encodedSize } from '../../src/wire/codec.js';
import { type ExplainedField, explain } from '../../src/wire/explain.js';
import { anyPacket, dialect } from './support/arbitrary.js';
import { generatedOf } from './support/generated.js';
import { goValueOf } from './support/go-value.js';
import { fromHex } from './support/hex.js';
import { decodeVectors, dialectOf, encodeVectors, extensionVectors } from './support/vectors.js';

/** Checks any packet in either dialect. */
function always(check: (packet: Packet | Bundle, form: Dialect) => void): void {
  fc.assert(
    fc.property(anyPacket, dialect, (packet, form) => {
      check(packet, form);
    }),
    { numRuns: 150 },
  );
}

describe('every packet', () => {
  test('is read back as it was written', () => {
    always((packet, form) => expect(decode(encode(packet, form), form)).toEqual(packet));
  });

  test('takes as many bytes as encodedSize says', () => {
    always((packet, form) => expect(encodedSize(packet)).toBe(encode(packet, form).length));
  });

  test('is written byte for byte as the generated code writes it', () => {
    always((packet, form) => {
      // The Go codec writes an empty packed list, the generated code does not.
      fc.pre(
        packet.kind !== 'searchReply' ||
          [...packet.results, ...packet.trees].every((result) => result.chunkMap.length > 0),
      );
      const generated = GossipPacket.encode(generatedOf(packet, form)).finish();
      expect(toHex(encode(packet, form))).toBe(toHex(generated));
    });
  });

  test('has its fields in ascending order: Go nodes read forwards only, and drop one that comes late', () => {
    always((packet, form) => expectAscending(explain(encode(packet, form), form).fields));
  });

  test('keeps its bytes when others are encoded after it', () => {
    const seen: { readonly bytes: Uint8Array; readonly hex: string }[] = [];
    always((packet, form) => {
      const bytes = encode(packet, form);
      seen.push({ bytes, hex: toHex(bytes) });
    });
    for (const { bytes, hex } of seen) expect(toHex(bytes)).toBe(hex);
  });
});

function expectAscending(fields: readonly ExplainedField[]): void {
  const numbers = fields.map(({ number }) => number);
  expect(numbers).toEqual(numbers.toSorted((a, b) => a - b));
  for (const { value } of fields) if ('message' in value) expectAscending(value.fields);
}

describe('a chunk map without chunks', () => {
  test('is written all the same, as the Go codec does', () => {
    const reply = searchReply('', '', 0, [searchResult('f', new Uint8Array(0), [], 1)]);
    expect(toHex(encode(reply, 'course'))).toContain('1a002001');
  });
});

describe('a text that is no well-formed Unicode', () => {
  test.each(['\ud800', 'a\udc00b', '\ud83d\ud83d\ude00', `${'x'.repeat(40)}\ud800`, `\ud800${'é'.repeat(20_000)}`])(
    '%j is written as U+FFFD in the size that was promised',
    (text) => {
      const packet = { kind: 'rumor', origin: 'A', id: 1, text, raw: undefined } as const;
      const bytes = encode(packet, 'course');
      expect(bytes.length).toBe(encodedSize(packet));
      expect(decode(bytes, 'course')).toMatchObject({ text: new TextDecoder().decode(new TextEncoder().encode(text)) });
    },
  );
});

describe('a packet that has grown beyond a datagram since it came', () => {
  test.each([
    ['with three bytes for each that was no UTF-8', simple('A', '', '\ufffd'.repeat(65_490)), 196_483],
    [
      'with the fields that its search results lacked',
      searchReply('', '', 0, Array(32_750).fill(searchResult('', new Uint8Array(0), [], 0))),
      327_510,
    ],
  ])('is written whole, %s', (_, packet, bytes) => {
    expect(encode(packet, 'course').length).toBe(bytes);
    expect(encodedSize(packet)).toBe(bytes);
    expect(decode(encode(packet, 'course'), 'course')).toBe('oversize');
  });
});

const packets = encodeVectors.filter((vector) => Object.keys(vector.value).length === 1);
const notPackets = encodeVectors.filter((vector) => Object.keys(vector.value).length !== 1);

describe('vectors of the Go codec', () => {
  test('are all there', () => {
    expect([packets.length, notPackets.length, decodeVectors.length]).toEqual([20, 2, 7]);
  });

  test.each(packets)('$name is read as what was written, and written byte for byte', (vector) => {
    const packet = decode(fromHex(vector.hex), dialectOf(vector));
    if (typeof packet === 'string') throw new Error(packet);
    expect(goValueOf(packet, dialectOf(vector))).toEqual(vector.value);
    expect(toHex(encode(packet, dialectOf(vector)))).toBe(vector.hex);
    expect(encodedSize(packet)).toBe(vector.hex.length / 2);
  });

  test.each(notPackets)('$name holds zero or two messages and is dropped', (vector) => {
    expect(decode(fromHex(vector.hex), dialectOf(vector))).toBe('bad-message-count');
  });

  test.each(decodeVectors.filter((vector) => vector.go_codec.error === ''))(
    '$name is read as the Go codec reads it',
    (vector) => {
      const packet = decode(fromHex(vector.hex), dialectOf(vector));
      if (typeof packet === 'string') throw new Error(packet);
      expect(goValueOf(packet, dialectOf(vector))).toEqual(vector.go_codec.value);
    },
  );

  test.each(decodeVectors.filter((vector) => vector.go_codec.error !== ''))(
    '$name is an error to the Go codec and dropped',
    (vector) => {
      expect(decode(fromHex(vector.hex), dialectOf(vector))).toBe('malformed');
    },
  );
});

describe('vectors of the extensions', () => {
  test.each(extensionVectors)('$name is read as what it is, and written byte for byte', ({ hex, value }) => {
    const packet = decode(fromHex(hex), 'course');
    if (typeof packet === 'string') throw new Error(packet);
    expect(generatedOf(packet, 'course')).toEqual(GossipPacket.fromJSON(value));
    expect(toHex(encode(packet, 'course'))).toBe(hex);
  });
});
