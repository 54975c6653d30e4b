// Test data for conformance checks: shared files and hand-encoded protobuf fields. The chunking and encoding here are
// independent of Peerster's own, so that a bug in Peerster cannot make another node fail a check.

import { bytesEqual } from '../../core/hashing/hash.js';
import { sha256 } from '../../core/hashing/sha256.js';
import { Random } from '../../core/protocol/random.js';

const CHUNK_SIZE_BYTES = 8_192;

/**
 * Time after which a node flips the coin for an unacknowledged rumor (G7), in milliseconds. A node may use it even if
 * the course year allows a longer timeout, and its coin flips must not be reported as too early.
 */
export const SHORTEST_ACK_TIMEOUT_MS = 1_000;

/**
 * A long, non-ASCII payload that exposes small buffers and encoding bugs. A datagram with this payload still fits in
 * 1,024 bytes, which is the most that some nodes of the EPFL course read.
 */
export const LONG_TEXT = `A long text:${' Grüße aus Zürich, 你好.'.repeat(30)}`;

/**
 * A file with its chunks and metafile (F1, F2). This class shares no code with Peerster's own chunking, so the two
 * implementations can be checked against each other.
 */
export class ChunkedFile {
  readonly chunks: readonly Uint8Array[];
  readonly hashes: readonly Uint8Array[];
  readonly metafile: Uint8Array;
  readonly metahash: Uint8Array;

  constructor(readonly bytes: Uint8Array) {
    this.chunks = Array.from({ length: Math.ceil(bytes.length / CHUNK_SIZE_BYTES) }, (_, i) =>
      bytes.subarray(i * CHUNK_SIZE_BYTES, (i + 1) * CHUNK_SIZE_BYTES),
    );
    this.hashes = this.chunks.map((chunk) => sha256(chunk));
    this.metafile = new Uint8Array(Buffer.concat(this.hashes));
    this.metahash = sha256(this.metafile);
  }

  /** Creates a file of `length` pseudorandom ASCII characters. The same length always produces the same contents. */
  static ofLength(length: number): ChunkedFile {
    const random = new Random(length);
    return new ChunkedFile(Uint8Array.from({ length }, () => random.below(128)));
  }

  get metahashHex(): string {
    return Buffer.from(this.metahash).toString('hex');
  }

  /** Returns the metafile or chunk with the given hash, or undefined if the hash matches neither. */
  block(hash: Uint8Array): Uint8Array | undefined {
    const at = this.hashes.findIndex((each) => bytesEqual(each, hash));
    return bytesEqual(this.metahash, hash) ? this.metafile : this.chunks[at];
  }
}

/** A file whose size is not a multiple of the 8,192-byte chunk size. */
export const UNALIGNED_FILE = ChunkedFile.ofLength(20_000);
/** A file whose size is an exact multiple of the 8,192-byte chunk size. */
export const ALIGNED_FILE = ChunkedFile.ofLength(16_384);
/** A file that is much shorter than one chunk. */
export const SHORT_FILE = ChunkedFile.ofLength(500);

/**
 * Files that are created in the node's working directory so that the client can share them. Maps relative paths to
 * contents.
 */
export const SHARED_FILES = Object.fromEntries(
  Object.entries({
    'odd.bin': UNALIGNED_FILE,
    'even.bin': ALIGNED_FILE,
    'short.bin': SHORT_FILE,
    'reading-list.txt': UNALIGNED_FILE,
  }).map(([name, { bytes }]) => [`_SharedFiles/${name}`, Buffer.from(bytes).toString('latin1')]),
);

// The following helpers encode protobuf fields by hand, to build datagrams that the codec would never produce. Lengths
// and varint values must be less than 128.

export function concatFields(...fields: readonly (readonly number[])[]): readonly number[] {
  return fields.flat();
}

export function varintField(field: number, value: number): readonly number[] {
  return [...fieldTag(field, 0), value];
}

export function stringField(field: number, value: string): readonly number[] {
  return bytesField(field, [...new TextEncoder().encode(value)]);
}

export function messageField(field: number, ...fields: readonly (readonly number[])[]): readonly number[] {
  return bytesField(field, concatFields(...fields));
}

function bytesField(field: number, bytes: readonly number[]): readonly number[] {
  return [...fieldTag(field, 2), bytes.length, ...bytes];
}

function fieldTag(field: number, wireType: number): readonly number[] {
  const value = (field << 3) | wireType;
  return value < 128 ? [value] : [(value & 0x7f) | 0x80, value >>> 7];
}
