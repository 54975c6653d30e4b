import { describe, expect, test } from 'vitest';
import { toHex } from '../../src/core/hashing/hash.js';
import { sha256 } from '../../src/core/hashing/sha256.js';
import { type Rumor, rumor } from '../../src/core/protocol/packet.js';
import { verifyEd25519 } from '../../src/node/ed25519.js';
import { decode, encode } from '../../src/wire/codec.js';
import {
  nextHashBytes,
  RumorSignatures,
  readRumorSignature,
  signatureBytes,
  signedBytes,
  writeLinkedRumor,
  writeSignedRumor,
} from '../../src/wire/rumor-signatures.js';
import { fromHex } from './support/hex.js';
import { extensionVectors } from './support/vectors.js';

/** A rumor of docs/extension-vectors.json. */
function vector(name: string): Rumor & { readonly raw: Uint8Array } {
  const packet = decode(fromHex(extensionVectors.find((each) => each.name === name)?.hex ?? ''), 'course');
  if (typeof packet === 'string' || packet.kind !== 'rumor' || packet.raw === undefined)
    throw new Error(`${name} is no signed rumor`);
  return { ...packet, raw: packet.raw };
}

describe('the signed rumors of docs/extension-vectors.json', () => {
  const [first, next] = [vector('extension.rumor.signed'), vector('extension.rumor.signed.next')];

  test.each([first, next])('are genuine, and are passed on byte for byte: $id', (signed) => {
    const { key } = readRumorSignature(signed) ?? { key: new Uint8Array(0) };
    expect(verifyEd25519(signedBytes(signed.raw), signatureBytes(signed.raw), key)).toBe(true);
    expect(decode(encode(signed, 'course'), 'course')).toEqual(signed);
  });

  test('are a chain, over the id of a route rumor', () => {
    expect(readRumorSignature(next)).toMatchObject({ runId: 300, previousId: 1, previousHash: sha256(first.raw) });
  });

  test('announce the next text, which needs no signature', () => {
    const announced = vector('extension.rumor.announced');
    expect(nextHashBytes(next.raw)).toEqual(sha256(announced.raw));
    expect(readRumorSignature(announced)).toBeUndefined();
    expect(nextHashBytes(announced.raw)).toEqual(new Uint8Array(32));
    expect(nextHashBytes(first.raw)).toBeUndefined();
    expect(toHex(writeLinkedRumor(rumor('A', 4, 'and more')))).toBe(toHex(announced.raw));
  });

  test('are written as they are', () => {
    const signature = readRumorSignature(first);
    if (signature === undefined) throw new Error('it has no signature');
    const written = writeSignedRumor(rumor(first.origin, first.id, first.text), signature, () =>
      signatureBytes(first.raw),
    );
    expect(toHex(written)).toBe(toHex(first.raw));
  });

  test('have room for what a series completes', () => {
    const signature = readRumorSignature(next);
    if (signature === undefined) throw new Error('it has no signature');
    const written = writeSignedRumor(rumor(next.origin, next.id, next.text), signature, undefined);
    nextHashBytes(written)?.set(nextHashBytes(next.raw) as Uint8Array);
    signatureBytes(written).set(signatureBytes(next.raw));
    expect(toHex(written)).toBe(toHex(next.raw));
  });
});

test('a rumor with anything behind its signature counts as not signed', () => {
  const { raw, ...signed } = vector('extension.rumor.signed');
  expect(readRumorSignature({ ...signed, raw: Uint8Array.from([...raw, 0xf8, 1, 1]) })).toBeUndefined();
  expect(readRumorSignature({ ...signed, raw: raw.subarray(0, -1) })).toBeUndefined();
});

test('a text that looks like a signature is none', () => {
  const text = `\u00aa\u0001@${'x'.repeat(64)}`;
  const datagram = encode(rumor('A', 1, text), 'course');
  const plain = decode(datagram, 'course') as Rumor;
  expect(readRumorSignature({ ...plain, raw: datagram.subarray(3) })).toBeUndefined();
});

const KEY = new Uint8Array(32).fill(7);

test.each([
  ['without the hash of the text before', { previousId: 1, previousHash: new Uint8Array(0), key: KEY }],
  ['that follows itself', { previousId: 2, previousHash: KEY, key: KEY }],
])('a signature %s is none', (_, signature) => {
  const raw = writeSignedRumor(rumor('A', 2, 'x'), { runId: 1, ...signature }, () => new Uint8Array(64));
  expect(readRumorSignature({ id: 2, raw })).toBeUndefined();
});

test('each text of a series names the hash of the next as it leaves, and the signature of the first covers that', () => {
  const sign = (bytes: Uint8Array): Uint8Array => Uint8Array.from([...sha256(bytes), ...KEY]);
  const signatures = new RumorSignatures({
    key: KEY,
    sign,
    verify: (bytes, signature) => toHex(sign(bytes)) === toHex(signature),
    sha256,
  });
  const first = { runId: 1, previousId: 0, previousHash: new Uint8Array(0), key: KEY };
  const series = [1, 2, 3].map((id) => signatures.prepare(rumor('A', id, 'x'), id === 1 ? first : undefined));
  signatures.completeSeries(series);
  expect(series.slice(0, 2).map((each) => signatures.nextHash(each))).toEqual(
    series.slice(1).map((each) => signatures.hash(each)),
  );
  expect(signatures.isValid(series[0] as Rumor, first)).toBe(true);
});
