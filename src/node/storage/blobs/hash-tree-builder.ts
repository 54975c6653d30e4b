// Builds the Merkle tree of a file that is being shared, without keeping the whole tree in memory. See
// src/core/hashing/blocks.ts for the block formats.

import { CHUNK_BYTES, maxHashesPerBlock, writeTreeBlock } from '../../../core/hashing/blocks.js';
import { HASH_BYTES } from '../../../core/hashing/hash.js';

/** The unfinished block at one level of a hash tree that is being built. */
interface Level {
  readonly hashes: Uint8Array;
  count: number;
  /** Number of file bytes that the hashes cover. */
  size: number;
}

/** The metahash, size and chunk count of a file whose hash tree has been built. */
interface IndexedFile {
  readonly metahash: Uint8Array;
  readonly size: number;
  readonly chunkCount: number;
}

/**
 * Builds a file's metafile from its chunks, or a tree of metafiles if the file is larger than 2 MiB. The builder keeps
 * only one unfinished block per level in memory.
 */
export class HashTreeBuilder {
  private readonly levels: Level[] = [];
  private size = 0;
  private chunkCount = 0;

  /** @param storeBlock Called with every finished metafile and tree block, and its hash. */
  constructor(
    private readonly sha256: (bytes: Uint8Array) => Uint8Array,
    private readonly storeBlock: (hash: Uint8Array, block: Uint8Array) => void,
  ) {}

  /** Adds the next chunk of the file and returns the chunk's hash. */
  add(chunk: Uint8Array): Uint8Array {
    const hash = this.sha256(chunk);
    this.put(0, hash, chunk.length);
    this.size += chunk.length;
    this.chunkCount++;
    return hash;
  }

  /** Finishes the tree and returns the metahash. At least one chunk must have been added. */
  finish(): IndexedFile {
    for (let level = 0; ; level++) {
      const isRoot = level === this.levels.length - 1;
      const metahash = this.close(level, isRoot);
      if (isRoot) return { metahash, size: this.size, chunkCount: this.chunkCount };
    }
  }

  private put(level: number, hash: Uint8Array, size: number): void {
    const open = (this.levels[level] ??= { hashes: new Uint8Array(CHUNK_BYTES), count: 0, size: 0 });
    // Close a full block only when another hash arrives, because until then the block may turn out to be the root.
    if (open.count === maxHashesPerBlock(level)) this.close(level, false);
    open.hashes.set(hash, open.count++ * HASH_BYTES);
    open.size += size;
  }

  /** Stores the unfinished block at `level` and, unless the block is the root, adds its hash to the level above. */
  private close(level: number, isRoot: boolean): Uint8Array {
    const open = this.levels[level] as Level;
    const hashes = open.hashes.slice(0, open.count * HASH_BYTES);
    const block = level === 0 ? hashes : writeTreeBlock(level, open.size, hashes);
    const hash = this.sha256(block);
    this.storeBlock(hash, block);
    const { size } = open;
    open.count = open.size = 0;
    if (!isRoot) this.put(level + 1, hash, size);
    return hash;
  }
}
