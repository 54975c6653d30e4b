// The wire format of signed rumors (protocol.md, "Signed rumors"). See src/core/rumors/signatures.ts for the scheme.
//
// The signature is the last field of a RumorMessage and covers all preceding bytes. The optional hash of the next rumor
// comes directly before the signature, or last if the rumor is unsigned. Both fields have a fixed size, so they can be
// filled in after the rumor has been encoded.

import { HASH_BYTES } from '../core/hashing/hash.js';
import { rumor as plainRumor, type Rumor } from '../core/protocol/packet.js';
import { EMPTY_HASH, type RumorSignature, type SignatureScheme } from '../core/rumors/signatures.js';
import { rumorSize, SIGNATURE_TAGS as TAGS, writeRumor } from './codec.js';
import { bytesFieldSize, ProtobufReader, uintFieldSize, writeBytesField, writeUintField } from './protobuf.js';

/** The cryptographic primitives that the host provides for signing and verifying rumors. */
export interface SignatureHost {
  /** This node's 32-byte public key. */
  readonly key: Uint8Array;
  /** Returns the 64-byte signature of `bytes`, made with this node's private key. */
  sign(bytes: Uint8Array): Uint8Array;
  /** Returns whether `signature` is a valid signature of `bytes` for the public key `key`. */
  verify(bytes: Uint8Array, signature: Uint8Array, key: Uint8Array): boolean;
  /** Returns the 32-byte SHA-256 hash of `bytes`. */
  sha256(bytes: Uint8Array): Uint8Array;
}

/** Implements `SignatureScheme` on the protobuf encoding of rumors, using the host's cryptographic primitives. */
export class ProtobufSignatureScheme implements SignatureScheme {
  constructor(private readonly host: SignatureHost) {}

  get key(): Uint8Array {
    return this.host.key;
  }

  sign(rumor: Rumor, signature: RumorSignature): Rumor {
    const raw = writeSignedRumor(rumor, signature, (bytes) => this.host.sign(bytes));
    return plainRumor(rumor.origin, rumor.id, rumor.text, raw, rumor.cluster);
  }

  prepare(rumor: Rumor, signature: RumorSignature | undefined): Rumor {
    const raw = signature === undefined ? writeHashChainedRumor(rumor) : writeSignedRumor(rumor, signature, undefined);
    return plainRumor(rumor.origin, rumor.id, rumor.text, raw, rumor.cluster);
  }

  completeSeries(series: readonly Rumor[]): void {
    for (let index = series.length - 1; index > 0; index--)
      this.nextHash(series[index - 1] as Rumor)?.set(this.hash(series[index] as Rumor));
    const first = series[0]?.raw;
    if (first !== undefined) signatureBytes(first).set(this.host.sign(signedBytes(first)));
  }

  nextHash({ raw }: Rumor): Uint8Array | undefined {
    return raw && nextHashBytes(raw);
  }

  read(rumor: Rumor): RumorSignature | undefined {
    return readRumorSignature(rumor);
  }

  isValid({ raw }: Rumor, { key }: RumorSignature): boolean {
    return raw !== undefined && this.host.verify(signedBytes(raw), signatureBytes(raw), key);
  }

  hash({ raw }: Rumor): Uint8Array {
    return this.host.sha256(raw as Uint8Array);
  }
}

const KEY_BYTES = 32;
const SIGNATURE_BYTES = 64;
/** Size of the signature field, in bytes, including its two-byte tag and one-byte length. */
const SIGNATURE_FIELD_BYTES = 3 + SIGNATURE_BYTES;

/** Size of the `next_hash` field, in bytes, including its two-byte tag and one-byte length. */
const NEXT_HASH_FIELD_BYTES = 3 + HASH_BYTES;
const NO_BYTES = new Uint8Array(SIGNATURE_BYTES);

const reader = new ProtobufReader();

/** Returns the bytes that the signature covers, which are all bytes before the signature field. */
export function signedBytes(raw: Uint8Array): Uint8Array {
  return raw.subarray(0, raw.length - SIGNATURE_FIELD_BYTES);
}

export function signatureBytes(raw: Uint8Array): Uint8Array {
  return raw.subarray(raw.length - SIGNATURE_BYTES);
}

/** Returns a writable view of a rumor's `next_hash` value, or undefined if the rumor has no such field. */
export function nextHashBytes(raw: Uint8Array): Uint8Array | undefined {
  const end = endsWithSignature(raw) ? raw.length - SIGNATURE_FIELD_BYTES : raw.length;
  const offset = end - NEXT_HASH_FIELD_BYTES;
  const isPresent =
    offset > 0 && raw[offset] === TAGS.nextHash && raw[offset + 1] === 1 && raw[offset + 2] === HASH_BYTES;
  return isPresent ? raw.subarray(offset + 3, end) : undefined;
}

/**
 * Parses a rumor's signature fields without verifying them. Returns undefined if the fields are missing or malformed,
 * or if any bytes follow the signature, because those bytes would not be authenticated.
 */
export function readRumorSignature({ id, raw }: Pick<Rumor, 'id' | 'raw'>): RumorSignature | undefined {
  if (raw === undefined || !endsWithSignature(raw)) return undefined;
  reader.open(raw, 0, raw.length - SIGNATURE_FIELD_BYTES);
  let [runId, previousId] = [0, id - 1];
  let previousHash: Uint8Array = EMPTY_HASH;
  let key: Uint8Array = EMPTY_HASH;
  while (reader.offset < reader.end) {
    const tag = reader.tag();
    if (tag === TAGS.runId) runId = reader.uint32();
    else if (tag === TAGS.previousId) previousId = reader.uint32();
    else if (tag === TAGS.previousHash) previousHash = reader.view();
    else if (tag === TAGS.key) key = reader.view();
    else reader.skip(tag, 0);
  }
  if (reader.malformed || previousId >= id || key.length !== KEY_BYTES) return undefined;
  return previousHash.length === (previousId === 0 ? 0 : HASH_BYTES)
    ? { runId, previousId, previousHash, key }
    : undefined;
}

function endsWithSignature(raw: Uint8Array): boolean {
  const offset = raw.length - SIGNATURE_FIELD_BYTES;
  return (
    offset > 0 &&
    raw[offset] === TAGS.signature &&
    raw[offset + 1] === 1 &&
    raw[offset + 2] === SIGNATURE_BYTES &&
    isStartOfField(raw, offset)
  );
}

/**
 * Returns whether a field starts at `offset`. The check is needed because a payload can contain bytes that look like a
 * field.
 */
function isStartOfField(raw: Uint8Array, offset: number): boolean {
  reader.open(raw, 0, offset);
  while (reader.offset < reader.end) reader.skip(reader.tag(), 0);
  return !reader.malformed;
}

/**
 * Encodes an unsigned rumor that is authenticated through a hash chain. The hash of the next rumor is left as a zeroed
 * placeholder.
 */
export function writeHashChainedRumor(rumor: Rumor): Uint8Array {
  const raw = new Uint8Array(rumorSize(rumor) + NEXT_HASH_FIELD_BYTES);
  writeBytesField(raw, writeRumor(rumor, raw, 0), TAGS.nextHash, NO_BYTES.subarray(0, HASH_BYTES));
  return raw;
}

/**
 * Encodes a signed rumor.
 *
 * @param sign Signs the bytes before the signature field. If undefined, the encoding contains zeroed placeholders for
 *   the signature and for the hash of the next rumor.
 */
export function writeSignedRumor(
  rumor: Rumor,
  signature: RumorSignature,
  sign: ((bytes: Uint8Array) => Uint8Array) | undefined,
): Uint8Array {
  const { runId, previousId, previousHash, key } = signature;
  const hasGap = previousId !== rumor.id - 1;
  const hashSize = previousHash.length === 0 ? 0 : 1 + bytesFieldSize(previousHash.length);
  const size =
    rumorSize(rumor) +
    1 +
    uintFieldSize(runId) +
    (hasGap ? 1 + uintFieldSize(previousId) : 0) +
    hashSize +
    1 +
    bytesFieldSize(KEY_BYTES);
  const raw = new Uint8Array(size + (sign === undefined ? NEXT_HASH_FIELD_BYTES : 0) + SIGNATURE_FIELD_BYTES);
  let end = writeRumor(rumor, raw, 0);
  end = writeUintField(raw, end, TAGS.runId, runId);
  if (hasGap) end = writeUintField(raw, end, TAGS.previousId, previousId);
  if (previousHash.length > 0) end = writeBytesField(raw, end, TAGS.previousHash, previousHash);
  end = writeBytesField(raw, end, TAGS.key, key);
  if (sign === undefined) end = writeBytesField(raw, end, TAGS.nextHash, NO_BYTES.subarray(0, HASH_BYTES));
  writeBytesField(raw, end, TAGS.signature, sign?.(raw.subarray(0, end)) ?? NO_BYTES);
  return raw;
}
