import { HASH_BYTES, toHex } from '../hashing/hash.js';
import {
  CHUNK_BYTES,
  coveredBytes,
  type ExpectedBlock,
  expectedChild,
  type HashBlock,
  maxChildren,
  readHashBlock,
  writeTreeBlock,
} from './blocks.js';

const MISSING = 0;
const REQUESTED = 1;
const PRESENT = 2;

/** The chunks that one metafile names. */
export class FilePart {
  private readonly states: Uint8Array;
  private missingCount: number;
  /** No chunk before it is missing. */
  private cursor = 0;
  private hex: readonly string[] | undefined = undefined;

  constructor(
    private readonly block: HashBlock,
    /** Number of its first chunk within the file, from 0. */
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

  /** Whether every chunk is had or asked for. */
  get isFullyRequested(): boolean {
    while (this.cursor < this.count && this.states[this.cursor] !== MISSING) this.cursor++;
    return this.cursor === this.count;
  }

  /** Bytes that a chunk must have; undefined where anything up to a whole one will do. */
  lengthOf(at: number): number | undefined {
    const { size } = this.block;
    return size === undefined ? undefined : Math.min(CHUNK_BYTES, size - at * CHUNK_BYTES);
  }

  hash(at: number): Uint8Array {
    return this.block.hash(at);
  }

  /** The chunks' hashes in hex: made once, and looked up several times. */
  get keys(): readonly string[] {
    this.hex ??= Array.from({ length: this.count }, (_, at) => toHex(this.hash(at)));
    return this.hex;
  }

  /** The first missing chunk (from 0, within the part) that `suits`, given its number within the file; -1 if there is none. */
  nextMissing(suits: (chunk: number) => boolean): number {
    if (this.isFullyRequested) return -1;
    for (let at = this.cursor; at < this.count; at++)
      if (this.states[at] === MISSING && suits(this.firstChunk + at)) return at;
    return -1;
  }

  markRequested(at: number): void {
    this.states[at] = REQUESTED;
  }

  /** It was asked for in vain. */
  markMissing(at: number): void {
    if (this.states[at] !== REQUESTED) return;
    this.states[at] = MISSING;
    this.cursor = Math.min(this.cursor, at);
  }

  /** Returns whether it was not had before. */
  markPresent(at: number): boolean {
    if (this.states[at] === PRESENT) return false;
    this.states[at] = PRESENT;
    this.missingCount--;
    return true;
  }
}

/** A block that the hash tree needs next. */
interface BlockRef {
  readonly hash: Uint8Array;
  readonly key: string;
  readonly expected: ExpectedBlock | undefined;
  /** Number of the first chunk below it, from 0. */
  readonly firstChunk: number;
}

/** A tree block on the way from the root to what is read next. */
interface Branch {
  readonly block: HashBlock;
  readonly firstChunk: number;
  nextChild: number;
}

/**
 * What a file consists of, read from its metafile or its tree of metafiles as far as it is needed: the way from the root and a few parts
 * are held, whatever the size of the file.
 */
export class HashTree {
  /** Metafiles of which chunks are missing. */
  readonly parts: FilePart[] = [];
  private readonly path: Branch[] = [];
  private root: HashBlock | undefined = undefined;
  private current: BlockRef | undefined;

  constructor(metahash: Uint8Array) {
    this.current = blockRef(metahash, undefined, 0);
  }

  /** Undefined until the block is there that the metahash names. */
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

  /** The block to add next; undefined once every one is there. */
  nextBlock(): BlockRef | undefined {
    this.current ??= this.advance();
    return this.current;
  }

  /** Takes in the block that `nextBlock` names. Returns what is wrong with it, if anything. */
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

  /** Lets go of a part that is complete. */
  removePart(part: FilePart): void {
    this.parts.splice(this.parts.indexOf(part), 1);
  }

  private advance(): BlockRef | undefined {
    for (let branch = this.path.at(-1); branch !== undefined; branch = this.path.at(-1)) {
      const { block, firstChunk, nextChild } = branch;
      if (nextChild < block.count) {
        branch.nextChild++;
        const chunksBefore = (nextChild * coveredBytes(block.level - 1)) / CHUNK_BYTES;
        return blockRef(block.hash(nextChild), expectedChild(block, nextChild), firstChunk + chunksBefore);
      }
      this.path.pop();
    }
    return undefined;
  }
}

function blockRef(hash: Uint8Array, expected: ExpectedBlock | undefined, firstChunk: number): BlockRef {
  return { hash, key: toHex(hash), expected, firstChunk };
}

/** The hashes that the next block of a level will name. */
interface Level {
  readonly hashes: Uint8Array;
  count: number;
  /** Bytes of the file that they stand for. */
  size: number;
}

/** What names a file. */
interface IndexedFile {
  readonly metahash: Uint8Array;
  readonly size: number;
  readonly chunkCount: number;
}

/**
 * Makes the metafile of a file from its chunks, and above 2 MiB the tree of metafiles. Holds one unfinished block of each level, whatever
 * the size of the file.
 */
export class Indexer {
  private readonly levels: Level[] = [];
  private size = 0;
  private chunkCount = 0;

  /** `keep` is given every metafile and tree block, with its hash. */
  constructor(
    private readonly sha256: (bytes: Uint8Array) => Uint8Array,
    private readonly keep: (hash: Uint8Array, block: Uint8Array) => void,
  ) {}

  /** The next chunk, in order. Returns its hash. */
  add(chunk: Uint8Array): Uint8Array {
    const hash = this.sha256(chunk);
    this.put(0, hash, chunk.length);
    this.size += chunk.length;
    this.chunkCount++;
    return hash;
  }

  /** After the last chunk; there must have been one. */
  finish(): IndexedFile {
    for (let level = 0; ; level++) {
      const isRoot = level === this.levels.length - 1;
      const metahash = this.close(level, isRoot);
      if (isRoot) return { metahash, size: this.size, chunkCount: this.chunkCount };
    }
  }

  private put(level: number, hash: Uint8Array, size: number): void {
    const open = (this.levels[level] ??= { hashes: new Uint8Array(CHUNK_BYTES), count: 0, size: 0 });
    if (open.count === maxChildren(level)) this.close(level, false); // only now: a full one may have been the last
    open.hashes.set(hash, open.count++ * HASH_BYTES);
    open.size += size;
  }

  /** Keeps the block, and names it one level up unless it is the one that names all. */
  private close(level: number, isRoot: boolean): Uint8Array {
    const open = this.levels[level] as Level;
    const hashes = open.hashes.slice(0, open.count * HASH_BYTES);
    const block = level === 0 ? hashes : writeTreeBlock(level, open.size, hashes);
    const hash = this.sha256(block);
    this.keep(hash, block);
    const { size } = open;
    open.count = open.size = 0;
    if (!isRoot) this.put(level + 1, hash, size);
    return hash;
  }
}
