// Compares a handshake and its first datagrams with test vectors, which were computed independently of this code with
// Python's cryptography package. A change to the vectors requires a new protocol version (N8).

import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { toHex } from '../../src/core/hashing/hash.js';
import type { Peer } from '../../src/core/protocol/context.js';
import { clusterMode } from '../../src/core/protocol/node-mode.js';
import { status } from '../../src/core/protocol/packet.js';
import { DEFAULT_SETTINGS } from '../../src/core/protocol/settings.js';
import { Timers } from '../../src/core/protocol/timers.js';
import { NODE_CIPHER_SUITE } from '../../src/node/cipher-suite.js';
import { EncryptionLayer } from '../../src/wire/encryption/encryption-layer.js';

type Role = 'initiator' | 'responder';

/** All byte strings are hexadecimal. The time is 0 throughout. */
interface Vectors extends Record<Role, Record<'address' | 'processId' | 'cookieSecret' | 'freshBytes', string>> {
  readonly cluster: string;
  readonly clusterKey: string;
  readonly datagrams: readonly { sender: Role; plaintext?: string; datagram: string }[];
}

const VECTORS = JSON.parse(
  readFileSync(new URL('support/encryption-vectors.json', import.meta.url), 'utf8'),
) as Vectors;

const fromHex = (text: string): Uint8Array => Buffer.from(text, 'hex');

function createLayer(role: Role, transmit: (datagram: Uint8Array) => void): EncryptionLayer {
  const { address, ...secrets } = VECTORS[role];
  // The three random values have different lengths.
  const randomBytes = (length: number) =>
    Object.values(secrets)
      .map(fromHex)
      .find((bytes) => bytes.length === length)!;
  const outbox = { emit: (event: unknown) => expect.unreachable(JSON.stringify(event)) };
  const context = { now: 0, timers: new Timers(), settings: DEFAULT_SETTINGS, outbox };
  return new EncryptionLayer(context as unknown as ConstructorParameters<typeof EncryptionLayer>[0], {
    keys: [fromHex(VECTORS.clusterKey)],
    mode: clusterMode(VECTORS.cluster),
    address,
    crypto: { ...NODE_CIPHER_SUITE, randomBytes },
    transmit,
  });
}

test.for([
  ['initiator', 'responder'],
  ['responder', 'initiator'],
] as const)('the %s sends the recorded datagrams, and decrypts those of the %s', ([role, peerRole]) => {
  const [host, port] = VECTORS[peerRole].address.split(':');
  const peer = { host, port: Number(port) } as Peer;
  const sent: string[] = [];
  const layer = createLayer(role, (datagram) => sent.push(toHex(datagram)));
  const own = VECTORS.datagrams.filter(({ sender }) => sender === role);
  const sendPacket = () => layer.send(status([]), fromHex(own.at(-1)!.plaintext!), peer);

  if (role === 'initiator') sendPacket();
  for (const { datagram, plaintext = '' } of VECTORS.datagrams.filter(({ sender }) => sender === peerRole))
    expect(toHex(layer.receive(fromHex(datagram), peer)!)).toBe(plaintext);
  if (role === 'responder') sendPacket();
  expect(sent).toEqual(own.map(({ datagram }) => datagram));
});
