// Reads the Merkle tree of a file. See hashing/blocks.ts for the block formats.
//
// `HashTree` walks the tree depth-first during a download and yields one `FilePart` per metafile. It does not keep
// the whole tree in memory.

import {
  CHUNK_BYTES,
  type ExpectedBlock,
  expectedChildBlock,
  fileBytesPerBlock,
  type HashBlock,
  readHashBlock,
} from '../hashing/blocks.js';
import { toHex } from '../hashing/hash.js';

const MISSING = 0;
const REQUESTED = 1;
const PRESENT = 2;

/** Tracks the download state (missing, requested or present) of each chunk that one metafile lists. */
export class FilePart {
  private readonly states: Uint8Array;
  private missingCount: number;
  /** Index at which the search for missing chunks starts. All earlier chunks are requested or present. */
  private cursor = 0;
  private hex: readonly string[] | undefined;

  constructor(
    private readonly block: HashBlock,
    /** Zero-based index of this part's first chunk within the file. */
    readonly firstChunk: number,
  ) {
    this.states = new Uint8Array(block.count);
    this.missingCount = block.count;
  }

  get count(): number {
    return this.block.count;
  }

  get isComplete(): boolean {
    return this.missingCount === 0;
  }

  /** Whether every chunk is either present or requested. */
  get isFullyRequested(): boolean {
    while (this.cursor < this.count && this.states[this.cursor] !== MISSING) this.cursor++;
    return this.cursor === this.count;
  }

  /** Returns the required length of a chunk in bytes, or undefined if the file size is unknown. */
  lengthOf(index: number): number | undefined {
    const { size } = this.block;
    return size === undefined ? undefined : Math.min(CHUNK_BYTES, size - index * CHUNK_BYTES);
  }

  hash(index: number): Uint8Array {
    return this.block.hash(index);
  }

  /** The chunk hashes in hex. The list is cached because each hash is looked up several times. */
  get keys(): readonly string[] {
    this.hex ??= Array.from({ length: this.count }, (_, index) => toHex(this.hash(index)));
    return this.hex;
  }

  /**
   * Returns the index within this part of the first missing chunk that passes `filter`, or -1 if there is none. The
   * filter receives the chunk's index within the file.
   */
  nextMissing(filter: (chunk: number) => boolean): number {
    if (this.isFullyRequested) return -1;
    for (let index = this.cursor; index < this.count; index++)
      if (this.states[index] === MISSING && filter(this.firstChunk + index)) return index;
    return -1;
  }

  markRequested(index: number): void {
    this.states[index] = REQUESTED;
  }

  /** Marks a chunk as present. Returns false if the chunk was already present. */
  markPresent(index: number): boolean {
    if (this.states[index] === PRESENT) return false;
    this.states[index] = PRESENT;
    this.missingCount--;
    return true;
  }
}

/** Identifies the metafile or tree block that must be loaded next. */
interface BlockRef {
  readonly hash: Uint8Array;
  readonly key: string;
  readonly expected: ExpectedBlock | undefined;
  /** Zero-based index of the first chunk that the block covers. */
  readonly firstChunk: number;
}

/** A tree block on the path from the root to the next block to load. */
interface Branch {
  readonly block: HashBlock;
  readonly firstChunk: number;
  nextChild: number;
}

/**
 * Traverses a file's hash tree incrementally. Only the path from the root and the incomplete parts stay in memory,
 * regardless of the file size.
 */
export class HashTree {
  /** The 2 MiB parts of the file whose metafiles have been loaded but whose chunks have not all arrived. */
  readonly parts: FilePart[] = [];
  private readonly path: Branch[] = [];
  private root: HashBlock | undefined;
  private current: BlockRef | undefined;

  constructor(metahash: Uint8Array) {
    this.current = blockRef(metahash, undefined, 0);
  }

  /** Number of chunks in the file. Undefined until the root block has been loaded. */
  get chunkCount(): number | undefined {
    if (this.root === undefined) return undefined;
    return this.root.size === undefined ? this.root.count : Math.ceil(this.root.size / CHUNK_BYTES);
  }

  get size(): number | undefined {
    return this.root?.size;
  }

  get isComplete(): boolean {
    return this.root !== undefined && this.parts.length === 0 && this.nextBlock() === undefined;
  }

  /** Returns the next block to pass to `addBlock`, or undefined if all hash blocks have been loaded. */
  nextBlock(): BlockRef | undefined {
    this.current ??= this.advance();
    return this.current;
  }

  /** Adds the block that `nextBlock` identified. Returns an error message if the block is invalid. */
  addBlock(bytes: Uint8Array): string | undefined {
    const { expected, firstChunk } = this.current as BlockRef;
    const block = readHashBlock(bytes, expected);
    if (typeof block === 'string') return block;
    this.current = undefined;
    this.root ??= block;
    if (block.level === 0) this.parts.push(new FilePart(block, firstChunk));
    else this.path.push({ block, firstChunk, nextChild: 0 });
    return undefined;
  }

  /** Removes a completed part to free its memory. */
  removePart(part: FilePart): void {
    this.parts.splice(this.parts.indexOf(part), 1);
  }

  private advance(): BlockRef | undefined {
    for (let branch = this.path.at(-1); branch !== undefined; branch = this.path.at(-1)) {
      const { block, firstChunk, nextChild } = branch;
      if (nextChild < block.count) {
        branch.nextChild++;
        const chunksBefore = (nextChild * fileBytesPerBlock(block.level - 1)) / CHUNK_BYTES;
        return blockRef(block.hash(nextChild), expectedChildBlock(block, nextChild), firstChunk + chunksBefore);
      }
      this.path.pop();
    }
    return undefined;
  }
}

function blockRef(hash: Uint8Array, expected: ExpectedBlock | undefined, firstChunk: number): BlockRef {
  return { hash, key: toHex(hash), expected, firstChunk };
}
