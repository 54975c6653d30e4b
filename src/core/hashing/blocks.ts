// Formats of the blocks that make up a shared file. Every block has at most 8 KiB and is addressed by its SHA-256 hash.
//
// - A chunk contains file data.
// - A metafile lists the hashes of up to 256 chunks, which cover one part of the file (2 MiB).
// - A tree block lists the hashes of up to 255 metafiles or lower tree blocks. Tree blocks are a protocol extension
//   that arranges files larger than 2 MiB in a Merkle tree.

import { LIMITS } from '../protocol/limits.js';
import { HASH_BYTES } from './hash.js';

/** Size of every chunk except the last chunk of a file, in bytes. This is also the maximum size of any block. */
export const CHUNK_BYTES = 8_192;
/** Maximum number of chunk hashes in a metafile. */
export const MAX_METAFILE_CHUNKS = CHUNK_BYTES / HASH_BYTES;
/** Size of the largest file that a single metafile covers, in bytes. */
const METAFILE_COVERED_BYTES = MAX_METAFILE_CHUNKS * CHUNK_BYTES;

/**
 * Size of a tree block's header, in bytes. Because of the header, the length of a tree block is never a multiple of 32.
 * A node that mistakes the block for a metafile either rejects the block or requests hashes that do not exist
 * (docs/reference/protocol.md, F14).
 */
const HEADER_BYTES = 16;
/** Prefix of every tree block: the ASCII string "Peer", followed by the format version. */
const MAGIC = [0x50, 0x65, 0x65, 0x72, 1] as const;
/** Maximum number of hashes in a tree block. */
const MAX_TREE_CHILDREN = Math.floor((CHUNK_BYTES - HEADER_BYTES) / HASH_BYTES);

/**
 * A parsed metafile (level 0, which lists chunks) or tree block (level 1 or higher, which lists blocks one level down).
 */
export interface HashBlock {
  readonly level: number;
  /**
   * Number of file bytes that this block covers. Undefined for a root metafile, which does not record the file size.
   */
  readonly size: number | undefined;
  readonly count: number;
  hash(index: number): Uint8Array;
}

/** The level and size that a block must have according to its parent in the hash tree. */
export interface ExpectedBlock {
  readonly level: number;
  readonly size: number;
}

/** Returns the number of file bytes that a full block at `level` covers. */
export function fileBytesPerBlock(level: number): number {
  return METAFILE_COVERED_BYTES * MAX_TREE_CHILDREN ** level;
}

/** Returns the maximum number of hashes in a block at `level`. */
export function maxHashesPerBlock(level: number): number {
  return level === 0 ? MAX_METAFILE_CHUNKS : MAX_TREE_CHILDREN;
}

/** Returns the level and size that the child at `index` of a tree block must have. */
export function expectedChildBlock(block: HashBlock, index: number): ExpectedBlock {
  const level = block.level - 1;
  const size = Math.min(fileBytesPerBlock(level), (block.size as number) - index * fileBytesPerBlock(level));
  return { level, size };
}

/**
 * Parses and validates a metafile or tree block.
 *
 * @param expected The level and size that the parent block implies, or undefined for the root block.
 * @returns The block, or an error message if the block is invalid.
 */
export function readHashBlock(bytes: Uint8Array, expected: ExpectedBlock | undefined): HashBlock | string {
  const block = isTreeBlock(bytes) ? readTreeBlock(bytes, expected === undefined) : readMetafile(bytes, expected?.size);
  if (typeof block === 'string' || expected === undefined) return block;
  return block.level === expected.level && block.size === expected.size
    ? block
    : 'the level or size of a hash tree block does not match its parent block';
}

/** Encodes a tree block that covers `size` bytes of a file. `hashes` is the concatenation of the child hashes. */
export function writeTreeBlock(level: number, size: number, hashes: Uint8Array): Uint8Array {
  const bytes = new Uint8Array(HEADER_BYTES + hashes.length);
  bytes.set(MAGIC);
  bytes[MAGIC.length] = level;
  const view = new DataView(bytes.buffer);
  view.setUint32(8, Math.floor(size / 4_294_967_296));
  view.setUint32(12, size >>> 0);
  bytes.set(hashes, HEADER_BYTES);
  return bytes;
}

function isTreeBlock(bytes: Uint8Array): boolean {
  return bytes.length % HASH_BYTES === HEADER_BYTES && MAGIC.every((byte, index) => bytes[index] === byte);
}

function readMetafile(bytes: Uint8Array, size: number | undefined): HashBlock | string {
  const count = bytes.length / HASH_BYTES;
  if (count === 0) return 'the metafile is empty';
  if (!Number.isInteger(count) || bytes.length > CHUNK_BYTES)
    return `invalid metafile size of ${bytes.length} bytes: a metafile must contain 1 to 256 complete hashes`;
  if (size !== undefined && Math.ceil(size / CHUNK_BYTES) !== count)
    return 'a metafile in the hash tree lists the wrong number of chunks';
  return createHashBlock(0, size, bytes, 0);
}

function readTreeBlock(bytes: Uint8Array, isRoot: boolean): HashBlock | string {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  const level = bytes[MAGIC.length] as number;
  const size = view.getUint32(8) * 4_294_967_296 + view.getUint32(12);
  if (level < 1 || size > LIMITS.fileBytes)
    return `invalid hash tree block: level ${level}, size ${size} bytes (maximum file size: ${LIMITS.fileBytes} bytes)`;
  const count = (bytes.length - HEADER_BYTES) / HASH_BYTES;
  // The last block of a level may have a single child. A root with a single child would be unnecessary.
  const minCount = isRoot ? 2 : 1;
  if (count < minCount || count > MAX_TREE_CHILDREN || Math.ceil(size / fileBytesPerBlock(level - 1)) !== count)
    return 'the number of hashes in a hash tree block does not match its declared size';
  return createHashBlock(level, size, bytes, HEADER_BYTES);
}

function createHashBlock(level: number, size: number | undefined, bytes: Uint8Array, header: number): HashBlock {
  return {
    level,
    size,
    count: (bytes.length - header) / HASH_BYTES,
    hash: (index) => bytes.subarray(header + index * HASH_BYTES, header + (index + 1) * HASH_BYTES),
  };
}
