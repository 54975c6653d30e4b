// Compares the handwritten UDP codec with @grpc/proto-loader, which parses gossip.proto at run time and uses
// protobuf.js. That library shares no code with the codec or with ts-proto. See docs/design/core.md.

import { join } from 'node:path';
import { loadSync, type MessageTypeDefinition } from '@grpc/proto-loader';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { clusterMode } from '../../src/core/protocol/node-mode.js';
import type { Dialect } from '../../src/core/protocol/packet.js';
import { decode, encode, type WirePacket } from '../../src/wire/codec.js';
import { withEnvelope } from '../../src/wire/envelope.js';
import { ROOT } from '../architecture/sources.js';
import { replayHint, seeds } from '../support/seeds.js';
import { anyPacket, dialect } from './support/arbitrary.js';
import { toGeneratedPacket } from './support/generated.js';
import { fromHex } from './support/hex.js';
import { extensionVectors } from './support/vectors.js';

const PACKETS_PER_SEED = 300;

const definitions = loadSync(join(ROOT, 'proto/peerster/v1/gossip.proto'), { longs: String, arrays: true });
const GossipPacket = definitions['peerster.v1.GossipPacket'] as MessageTypeDefinition<unknown, unknown>;

/** Converts a ts-proto message to proto-loader's form: Buffers, 64-bit integers as strings, and no undefined fields. */
function toLoaderValue(value: unknown): unknown {
  if (typeof value === 'bigint') return String(value);
  if (value instanceof Uint8Array) return Buffer.from(value);
  if (Array.isArray(value)) return value.map(toLoaderValue);
  if (typeof value !== 'object' || value === null) return value;
  const fields = Object.entries(value).filter(([, field]) => field !== undefined);
  return Object.fromEntries(fields.map(([name, field]) => [name, toLoaderValue(field)]));
}

function expectLoaderToDecode(packet: WirePacket, form: Dialect): void {
  const decoded = GossipPacket.deserialize(Buffer.from(encode(packet, form)));
  expect(decoded).toEqual(toLoaderValue(toGeneratedPacket(packet, form)));
  const envelope = Buffer.from(withEnvelope(encode(packet, form), clusterMode('red')));
  expect(GossipPacket.deserialize(envelope)).toEqual({ cluster: 'red', packet: decoded });
}

function expectCodecToDecode(packet: WirePacket, form: Dialect): void {
  const value = toLoaderValue(toGeneratedPacket(packet, form));
  for (const datagram of [value, { cluster: 'red', packet: value }])
    expect(decode(new Uint8Array(GossipPacket.serialize(datagram)), form)).toEqual(packet);
}

/** Checks random packets in both dialects. A failure reports the seed, the shrunk packet and the replay command. */
async function checkRandomPackets(check: (packet: WirePacket, form: Dialect) => void): Promise<void> {
  for (const seed of seeds(3))
    await fc
      .assert(fc.property(anyPacket, dialect, check), { seed, numRuns: PACKETS_PER_SEED })
      .catch((error: Error) => {
        throw new Error(`${error.message}\n${replayHint(seed)}`, { cause: error.cause });
      });
}

describe('the UDP codec and @grpc/proto-loader', () => {
  test('proto-loader decodes every field that the codec encodes', { tags: ['slow'] }, async () => {
    await checkRandomPackets(expectLoaderToDecode);
  });

  test('the codec decodes every field that proto-loader encodes', { tags: ['slow'] }, async () => {
    await checkRandomPackets(expectCodecToDecode);
  });

  // The random packets contain no address validation fields.
  test.each(extensionVectors)(
    'the codec and proto-loader agree on the protocol extension test vector $name',
    (vector) => {
      const packet = decode(fromHex(vector.hex), 'course');
      if (typeof packet === 'string') throw new Error(`the codec dropped the vector: ${packet}`);
      expectLoaderToDecode(packet, 'course');
      expectCodecToDecode(packet, 'course');
    },
  );
});
