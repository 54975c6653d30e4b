// Files and datagrams for checks, made without the core: else a fault of ours would judge others.

import { sha256 } from '../../core/hashing/sha256.js';
import { Random } from '../../core/protocol/random.js';

const CHUNK = 8_192;

/** Longer than many a buffer, and not in ASCII. Some nodes of the course read 1,024 bytes at most, and no datagram with it has so many. */
export const LONG_TEXT = `A long text:${' Grüße aus Zürich, 你好.'.repeat(30)}`;

/** A file with its chunks and metafile (F1, F2). It does not use the core, so that each checks the other. */
export class ChunkedFile {
  readonly chunks: readonly Uint8Array[];
  readonly hashes: readonly Uint8Array[];
  readonly metafile: Uint8Array;
  readonly metahash: Uint8Array;

  constructor(readonly bytes: Uint8Array) {
    this.chunks = Array.from({ length: Math.ceil(bytes.length / CHUNK) }, (_, i) =>
      bytes.subarray(i * CHUNK, (i + 1) * CHUNK),
    );
    this.hashes = this.chunks.map((chunk) => sha256(chunk));
    this.metafile = new Uint8Array(Buffer.concat(this.hashes));
    this.metahash = sha256(this.metafile);
  }

  /** A file of pseudo-random characters, the same for the same length. */
  static ofLength(length: number): ChunkedFile {
    const random = new Random(length);
    return new ChunkedFile(Uint8Array.from({ length }, () => random.below(128)));
  }

  get metahashHex(): string {
    return Buffer.from(this.metahash).toString('hex');
  }

  /** The metafile or the chunk of that hash. */
  block(hash: Uint8Array): Uint8Array | undefined {
    const at = this.hashes.findIndex((each) => areEqual(each, hash));
    return areEqual(this.metahash, hash) ? this.metafile : this.chunks[at];
  }
}

/** Not a multiple of 8,192 bytes, and one. */
export const ODD = ChunkedFile.ofLength(20_000);
export const EVEN = ChunkedFile.ofLength(16_384);

/** What the directory of a node on sockets has, by path, so that its client can share it. */
export const SHARED_FILES = Object.fromEntries(
  Object.entries({ 'odd.bin': ODD, 'even.bin': EVEN, 'reading-list.txt': ODD }).map(([name, { bytes }]) => [
    `_SharedFiles/${name}`,
    Buffer.from(bytes).toString('latin1'),
  ]),
);

export function areEqual(one: Uint8Array, other: Uint8Array): boolean {
  return Buffer.compare(one, other) === 0;
}

// Protobuf fields written by hand, for datagrams that no codec writes. Lengths and numbers are below 128.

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
