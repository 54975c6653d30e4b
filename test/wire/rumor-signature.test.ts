// Tests the wire format of signed rumors against docs/extension-vectors.json and against malformed signature fields.

import { describe, expect, test } from 'vitest';
import { toHex } from '../../src/core/hashing/hash.js';
import { sha256 } from '../../src/core/hashing/sha256.js';
import { type Rumor, rumor } from '../../src/core/protocol/packet.js';
import { verifyEd25519 } from '../../src/node/ed25519.js';
import { decode, encode } from '../../src/wire/codec.js';
import {
  nextHashBytes,
  ProtobufSignatureScheme,
  readRumorSignature,
  signatureBytes,
  signedBytes,
  writeHashChainedRumor,
  writeSignedRumor,
} from '../../src/wire/rumor-signatures.js';
import { fromHex } from './support/hex.js';
import { extensionVectors } from './support/vectors.js';

/** Decodes the named rumor from docs/extension-vectors.json. */
function vector(name: string): Rumor & { readonly raw: Uint8Array } {
  const packet = decode(fromHex(extensionVectors.find((each) => each.name === name)?.hex ?? ''), 'course');
  if (typeof packet === 'string' || packet.kind !== 'rumor' || packet.raw === undefined)
    throw new Error(`${name} is not a signed rumor`);
  return { ...packet, raw: packet.raw };
}

describe('signed rumor test vectors', () => {
  const [first, next] = [vector('extension.rumor.signed'), vector('extension.rumor.signed.next')];

  test.each([first, next])(
    'the test vector for signed rumor $id has a valid Ed25519 signature and is unchanged by re-encoding',
    (signed) => {
      const { key } = readRumorSignature(signed) ?? { key: new Uint8Array(0) };
      expect(verifyEd25519(signedBytes(signed.raw), signatureBytes(signed.raw), key)).toBe(true);
      expect(decode(encode(signed, 'course'), 'course')).toEqual(signed);
    },
  );

  test('a signed rumor refers to the previous message even if a route rumor was published in between', () => {
    expect(readRumorSignature(next)).toMatchObject({ runId: 300, previousId: 1, previousHash: sha256(first.raw) });
  });

  test('a signed rumor contains the hash of the next message, so the next message need not be signed', () => {
    const announced = vector('extension.rumor.announced');
    expect(nextHashBytes(next.raw)).toEqual(sha256(announced.raw));
    expect(readRumorSignature(announced)).toBeUndefined();
    expect(nextHashBytes(announced.raw)).toEqual(new Uint8Array(32));
    expect(nextHashBytes(first.raw)).toBeUndefined();
    expect(toHex(writeHashChainedRumor(rumor('A', 4, 'and more')))).toBe(toHex(announced.raw));
  });

  test('writeSignedRumor reproduces the bytes of the test vector', () => {
    const signature = readRumorSignature(first);
    if (signature === undefined) throw new Error('the test vector has no signature');
    const written = writeSignedRumor(rumor(first.origin, first.id, first.text), signature, () =>
      signatureBytes(first.raw),
    );
    expect(toHex(written)).toBe(toHex(first.raw));
  });

  test("writeSignedRumor leaves placeholders for the signature and the next rumor's hash if no signer is given", () => {
    const signature = readRumorSignature(next);
    if (signature === undefined) throw new Error('the test vector has no signature');
    const written = writeSignedRumor(rumor(next.origin, next.id, next.text), signature, undefined);
    nextHashBytes(written)?.set(nextHashBytes(next.raw) as Uint8Array);
    signatureBytes(written).set(signatureBytes(next.raw));
    expect(toHex(written)).toBe(toHex(next.raw));
  });
});

test('readRumorSignature treats a rumor with trailing bytes or a truncated signature as unsigned', () => {
  const { raw, ...signed } = vector('extension.rumor.signed');
  expect(readRumorSignature({ ...signed, raw: Uint8Array.from([...raw, 0xf8, 1, 1]) })).toBeUndefined();
  expect(readRumorSignature({ ...signed, raw: raw.subarray(0, -1) })).toBeUndefined();
});

test('readRumorSignature ignores a payload that looks like a signature field', () => {
  const text = `\u00aa\u0001@${'x'.repeat(64)}`;
  const datagram = encode(rumor('A', 1, text), 'course');
  const plain = decode(datagram, 'course') as Rumor;
  expect(readRumorSignature({ ...plain, raw: datagram.subarray(3) })).toBeUndefined();
});

const KEY = new Uint8Array(32).fill(7);

test.each([
  ['that has a previous ID but no previous hash', { previousId: 1, previousHash: new Uint8Array(0), key: KEY }],
  ['whose previous ID equals the rumor ID', { previousId: 2, previousHash: KEY, key: KEY }],
])('readRumorSignature rejects a signature %s', (_, signature) => {
  const raw = writeSignedRumor(rumor('A', 2, 'x'), { runId: 1, ...signature }, () => new Uint8Array(64));
  expect(readRumorSignature({ id: 2, raw })).toBeUndefined();
});

test("completeSeries stores the next rumor's hash in each rumor and signs the first rumor", () => {
  const sign = (bytes: Uint8Array): Uint8Array => Uint8Array.from([...sha256(bytes), ...KEY]);
  const signatures = new ProtobufSignatureScheme({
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
