// Traverses the stored part of a file's hash tree. Hosts use the traversal to find the chunks that survived a restart
// and the blocks that are still in use.

import {
  CHUNK_BYTES,
  type ExpectedBlock,
  expectedChildBlock,
  fileBytesPerBlock,
  type HashBlock,
  readHashBlock,
} from '../../../core/hashing/blocks.js';
import { toHex } from '../../../core/hashing/hash.js';

/** Synchronous access to a block store. */
export interface BlockSource {
  /** Returns the length of a block in bytes, or -1 if the block is not stored. */
  lengthOf(hash: string): number;
  blockOf(hash: string): Uint8Array | undefined;
}

/**
 * Calls `onChunk` with the hash and the zero-based index of each chunk that a stored metafile lists. Yields the hash of
 * each metafile and tree block, and expects the block in return, or undefined if the block is not stored.
 *
 * @returns The root block, or undefined if it is missing or invalid.
 */
export function* walkHashTree(
  hash: string,
  onChunk: (hash: string, chunk: number) => void,
  expected?: ExpectedBlock,
  firstChunk = 0,
): Generator<string, HashBlock | undefined, Uint8Array | undefined> {
  const bytes = yield hash;
  const block = bytes && readHashBlock(bytes, expected);
  if (block === undefined || typeof block === 'string') return undefined;
  for (let index = 0; index < block.count; index++) {
    const child = toHex(block.hash(index));
    if (block.level === 0) onChunk(child, firstChunk + index);
    else {
      const chunksBefore = (index * fileBytesPerBlock(block.level - 1)) / CHUNK_BYTES;
      yield* walkHashTree(child, onChunk, expectedChildBlock(block, index), firstChunk + chunksBefore);
    }
  }
  return block;
}

/** Calls `onChunk` with the index and the length of each stored chunk of a file. Returns the root block, if stored. */
export function walkStoredFile(
  metahash: string,
  source: BlockSource,
  onChunk: (chunk: number, length: number) => void,
): HashBlock | undefined {
  const walk = walkHashTree(metahash, (hash, chunk) => {
    const length = source.lengthOf(hash);
    if (length >= 0) onChunk(chunk, length);
  });
  let step = walk.next();
  while (step.done !== true) step = walk.next(source.blockOf(step.value));
  return step.value;
}
