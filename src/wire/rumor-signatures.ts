import { HASH_BYTES } from '../core/hashing/hash.js';
import { rumor as plainRumor, type Rumor } from '../core/protocol/packet.js';
import { NO_HASH, type RumorSignature, type Signatures } from '../core/rumors/signatures.js';
import { rumorSize, SIGNATURE_TAGS as TAGS, writeRumor } from './codec.js';
import { bytesFieldSize, ProtobufReader, uintFieldSize, writeBytesField, writeUintField } from './protobuf.js';

/** What a host can do with one private key, and with the public ones of others. */
export interface SignatureHost {
  /** The public key: 32 bytes. */
  readonly key: Uint8Array;
  /** 64 bytes. */
  sign(bytes: Uint8Array): Uint8Array;
  /** Whether the signature of these bytes was made with that key. */
  verify(bytes: Uint8Array, signature: Uint8Array, key: Uint8Array): boolean;
  /** 32 bytes. */
  sha256(bytes: Uint8Array): Uint8Array;
}

/** The signatures of rumors in their bytes on the wire (protocol.md, "Signed rumors"). */
export class RumorSignatures implements Signatures {
  constructor(private readonly host: SignatureHost) {}

  get key(): Uint8Array {
    return this.host.key;
  }

  sign(rumor: Rumor, signature: RumorSignature): Rumor {
    const raw = writeSignedRumor(rumor, signature, (bytes) => this.host.sign(bytes));
    return plainRumor(rumor.origin, rumor.id, rumor.text, raw);
  }

  prepare(rumor: Rumor, signature: RumorSignature | undefined): Rumor {
    const raw = signature === undefined ? writeLinkedRumor(rumor) : writeSignedRumor(rumor, signature, undefined);
    return plainRumor(rumor.origin, rumor.id, rumor.text, raw);
  }

  completeSeries(series: readonly Rumor[]): void {
    for (let at = series.length - 1; at > 0; at--)
      this.nextHash(series[at - 1] as Rumor)?.set(this.hash(series[at] as Rumor));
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
/** The field with the signature is the last one: a tag, a length and the signature. */
const SIGNATURE_FIELD_BYTES = 3 + SIGNATURE_BYTES;

/** The field with the hash of the next rumor stands before it, or is the last one where there is no signature. */
const NEXT_HASH_FIELD_BYTES = 3 + HASH_BYTES;
const NO_BYTES = new Uint8Array(SIGNATURE_BYTES);

const reader = new ProtobufReader();

/** What the signature covers: all bytes before its field. */
export function signedBytes(raw: Uint8Array): Uint8Array {
  return raw.subarray(0, raw.length - SIGNATURE_FIELD_BYTES);
}

export function signatureBytes(raw: Uint8Array): Uint8Array {
  return raw.subarray(raw.length - SIGNATURE_BYTES);
}

/** Where a rumor names the hash of the next one of its series; undefined where it does not. */
export function nextHashBytes(raw: Uint8Array): Uint8Array | undefined {
  const end = endsWithSignature(raw) ? raw.length - SIGNATURE_FIELD_BYTES : raw.length;
  const at = end - NEXT_HASH_FIELD_BYTES;
  const isThere = at > 0 && raw[at] === TAGS.nextHash && raw[at + 1] === 1 && raw[at + 2] === HASH_BYTES;
  return isThere ? raw.subarray(at + 3, end) : undefined;
}

/** Undefined for a rumor that is not signed, and for one with anything behind its signature: nobody would vouch for that. */
export function readRumorSignature({ id, raw }: Pick<Rumor, 'id' | 'raw'>): RumorSignature | undefined {
  if (raw === undefined || !endsWithSignature(raw)) return undefined;
  reader.open(raw, 0, raw.length - SIGNATURE_FIELD_BYTES);
  let [runId, previousId] = [0, id - 1];
  let previousHash: Uint8Array = NO_HASH;
  let key: Uint8Array = NO_HASH;
  while (reader.at < reader.end) {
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
  const at = raw.length - SIGNATURE_FIELD_BYTES;
  return (
    at > 0 &&
    raw[at] === TAGS.signature &&
    raw[at + 1] === 1 &&
    raw[at + 2] === SIGNATURE_BYTES &&
    isStartOfField(raw, at)
  );
}

/** Whether a field begins at `at`. Within a text there may be bytes that look like one. */
function isStartOfField(raw: Uint8Array, at: number): boolean {
  reader.open(raw, 0, at);
  while (reader.at < reader.end) reader.skip(reader.tag(), 0);
  return !reader.malformed;
}

/** The bytes of a rumor that the one before it in its series vouches for, with room for the hash of the next. */
export function writeLinkedRumor(rumor: Rumor): Uint8Array {
  const raw = new Uint8Array(rumorSize(rumor) + NEXT_HASH_FIELD_BYTES);
  writeBytesField(raw, writeRumor(rumor, raw, 0), TAGS.nextHash, NO_BYTES.subarray(0, HASH_BYTES));
  return raw;
}

/** The bytes of a signed rumor. `sign` makes the signature of what is before it; undefined: room is left for that, and for the hash of the next rumor. */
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
