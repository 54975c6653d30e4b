// Tests the encoder with random packets, and checks the codec against the generated protobuf code and the test vectors.

import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { toHex } from '../../src/core/hashing/hash.js';
import {
  type Dialect,
  historyPacket,
  rumor,
  searchReply,
  searchResult,
  simple,
} from '../../src/core/protocol/packet.js';
import { decode, encode, encodedSize, type WirePacket } from '../../src/wire/codec.js';
import { type ExplainedField, explain } from '../../src/wire/explain.js';
import { GossipPacket } from '../gen/gossip.js';
import { anyPacket, dialect } from './support/arbitrary.js';
import { toGeneratedPacket } from './support/generated.js';
import { toGoValue } from './support/go-value.js';
import { fromHex } from './support/hex.js';
import { decodeVectors, dialectOf, encodeVectors, extensionVectors } from './support/vectors.js';

/** Asserts that `check` passes for random packets in both dialects. */
async function forAllPackets(check: (packet: WirePacket, form: Dialect) => void): Promise<void> {
  await fc.assert(
    fc.property(anyPacket, dialect, (packet, form) => {
      check(packet, form);
    }),
    { numRuns: 150 },
  );
}

describe('encode', () => {
  test('decode returns the original packet for every encoded packet', async () => {
    await forAllPackets((packet, form) => expect(decode(encode(packet, form), form)).toEqual(packet));
  });

  test('decode ignores field 4 of a list request, which builds before 1.0 send', () => {
    const list = (after: string) => historyPacket('list', [], 0x69, after);
    // Shortening `after` by two bytes makes room for the field.
    const hex = toHex(encode(list('abc'), 'course')).replace('1a03616263', '1a01612064');
    expect(decode(fromHex(hex), 'course')).toEqual(list('a'));
  });

  test('encodedSize equals the length of the encoded packet', async () => {
    await forAllPackets((packet, form) => expect(encodedSize(packet)).toBe(encode(packet, form).length));
  });

  test('encode produces the same bytes as the generated protobuf code', async () => {
    await forAllPackets((packet, form) => {
      // The Go codec writes an empty packed list, but the generated code omits it.
      fc.pre(
        packet.kind !== 'searchReply' ||
          [...packet.results, ...packet.trees].every((result) => result.chunkMap.length > 0),
      );
      const generated = GossipPacket.encode(toGeneratedPacket(packet, form)).finish();
      expect(toHex(encode(packet, form))).toBe(toHex(generated));
    });
  });

  test('encode writes fields in ascending order, because Go nodes ignore out-of-order fields', async () => {
    await forAllPackets((packet, form) => expectAscending(explain(encode(packet, form), form).fields));
  });

  test('encode does not overwrite the datagrams that it returned earlier', async () => {
    const seen: { readonly bytes: Uint8Array; readonly hex: string }[] = [];
    await forAllPackets((packet, form) => {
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

describe('encoding of the chunk lists in search results', () => {
  test('encode writes the chunk list of a search result even if the list is empty, as the Go codec does', () => {
    const reply = searchReply('', '', 0, [searchResult('f', new Uint8Array(0), [], 1)]);
    expect(toHex(encode(reply, 'course'))).toContain('1a002001');
  });
});

describe('encoding of malformed Unicode', () => {
  test.each(['\ud800', 'a\udc00b', '\ud83d\ud83d\ude00', `${'x'.repeat(40)}\ud800`, `\ud800${'é'.repeat(20_000)}`])(
    'encode replaces the unpaired surrogate in %j with U+FFFD, and encodedSize agrees',
    (text) => {
      const packet = rumor('A', 1, text);
      const bytes = encode(packet, 'course');
      expect(bytes.length).toBe(encodedSize(packet));
      expect(decode(bytes, 'course')).toMatchObject({
        content: { payload: new TextDecoder().decode(new TextEncoder().encode(text)) },
      });
    },
  );
});

describe('re-encoding of received packets', () => {
  test.each([
    ['after invalid UTF-8 was replaced', simple('A', '', '\ufffd'.repeat(65_490)), 196_483],
    [
      'after omitted search result fields were added',
      searchReply('', '', 0, Array(32_750).fill(searchResult('', new Uint8Array(0), [], 0))),
      327_510,
    ],
  ])('encode does not truncate a packet that exceeds the datagram limit %s', (_, packet, bytes) => {
    expect(encode(packet, 'course').length).toBe(bytes);
    expect(encodedSize(packet)).toBe(bytes);
    expect(decode(encode(packet, 'course'), 'course')).toBe('oversize');
  });
});

const packets = encodeVectors.filter((vector) => Object.keys(vector.value).length === 1);
const notPackets = encodeVectors.filter((vector) => Object.keys(vector.value).length !== 1);

describe('Go codec test vectors', () => {
  test('the file of Go codec test vectors contains the expected number of test cases', () => {
    expect([packets.length, notPackets.length, decodeVectors.length]).toEqual([20, 2, 7]);
  });

  test.each(packets)('the codec decodes and re-encodes the Go test vector $name byte for byte', (vector) => {
    const packet = decode(fromHex(vector.hex), dialectOf(vector));
    if (typeof packet === 'string') throw new Error(packet);
    expect(toGoValue(packet, dialectOf(vector))).toEqual(vector.value);
    expect(toHex(encode(packet, dialectOf(vector)))).toBe(vector.hex);
    expect(encodedSize(packet)).toBe(vector.hex.length / 2);
  });

  test.each(notPackets)(
    'decode rejects the Go test vector $name, which does not contain exactly one message',
    (vector) => {
      expect(decode(fromHex(vector.hex), dialectOf(vector))).toBe('bad-message-count');
    },
  );

  test.each(decodeVectors.filter((vector) => vector.go_codec.error === ''))(
    'decode returns the same value as the Go codec for the test vector $name',
    (vector) => {
      const packet = decode(fromHex(vector.hex), dialectOf(vector));
      if (typeof packet === 'string') throw new Error(packet);
      expect(toGoValue(packet, dialectOf(vector))).toEqual(vector.go_codec.value);
    },
  );

  test.each(decodeVectors.filter((vector) => vector.go_codec.error !== ''))(
    'decode rejects the test vector $name as malformed, as the Go codec does',
    (vector) => {
      expect(decode(fromHex(vector.hex), dialectOf(vector))).toBe('malformed');
    },
  );
});

describe('test vectors for protocol extensions', () => {
  test.each(extensionVectors)(
    'the codec decodes and re-encodes the protocol extension test vector $name byte for byte',
    ({ hex, value }) => {
      const packet = decode(fromHex(hex), 'course');
      if (typeof packet === 'string') throw new Error(packet);
      expect(toGeneratedPacket(packet, 'course')).toEqual(GossipPacket.fromJSON(value));
      expect(toHex(encode(packet, 'course'))).toBe(hex);
    },
  );
});
