import { CHUNK_BYTES } from '../../../core/files/blocks.js';
import type { AssemblyRequest, FileHost } from '../../../core/files/file-host.js';
import type { FileSharing, SharedFile } from '../../../core/files/files.js';
import { HashTree, HashTreeBuilder } from '../../../core/files/hash-tree.js';
import { fromHex, toHex } from '../../../core/hashing/hash.js';
import { sha256 } from '../../../core/hashing/sha256.js';
import { PeersterError } from '../../../core/protocol/errors.js';

/** Runs an action on a node's files later, as one turn of the node. */
type Defer = (input: (files: FileSharing) => void) => void;

/** Blocks that a real disk reads together. */
const BLOCKS_PER_READ = 64;

interface StoredBlock {
  readonly bytes: Uint8Array;
  /** Number of blocks stored before it. */
  readonly slot: number;
}

/**
 * A disk in memory. Only blocks near the last one are read at once; others are answered over the event queue, as a real disk takes time.
 */
export class MemoryDisk implements FileHost {
  readonly hasCapacity = true;
  /** Downloaded files by name. */
  readonly results = new Map<string, Uint8Array>();
  private readonly blocks = new Map<string, StoredBlock>();
  /** The group of blocks that was read last. */
  private lastRead = -1;

  constructor(
    private readonly defer: Defer,
    readonly sha256: (bytes: Uint8Array) => Uint8Array = sha256OfCore,
  ) {}

  lengthOf(hash: string): number {
    return this.blocks.get(hash)?.bytes.length ?? -1;
  }

  read(id: number, hash: string): Uint8Array | undefined {
    const block = this.blocks.get(hash);
    const piece = Math.floor((block?.slot ?? -1) / BLOCKS_PER_READ);
    if (block !== undefined && piece === this.lastRead) return block.bytes;
    this.defer((files) => {
      this.lastRead = piece;
      files.onRead(id, block?.bytes);
    });
    return undefined;
  }

  put(hash: string, bytes: Uint8Array): void {
    if (!this.blocks.has(hash)) this.blocks.set(hash, { bytes: new Uint8Array(bytes), slot: this.blocks.size });
  }

  addChunks(): void {
    // Assembling takes no time here.
  }

  abandon(): void {
    // Nothing is written before the end.
  }

  assemble({ id, metahash, name }: AssemblyRequest): void {
    this.defer((files) => {
      const bytes = this.bytesOf(metahash);
      if (bytes !== undefined) this.results.set(name, bytes);
      files.onAssembled(
        id,
        bytes?.length ?? new PeersterError('DISK_FAILED', `cannot assemble ${name}: some chunks are missing`),
      );
    });
  }

  /** Stores the blocks of a file that is shared. Throws INVALID_FILE for an empty one. */
  index(name: string, bytes: Uint8Array): SharedFile {
    if (bytes.length === 0) throw new PeersterError('INVALID_FILE', `cannot share ${name}: the file is empty`);
    const indexer = new HashTreeBuilder(this.sha256, (hash, block) => this.put(toHex(hash), block));
    for (let at = 0; at < bytes.length; at += CHUNK_BYTES) {
      const chunk = bytes.subarray(at, at + CHUNK_BYTES);
      this.put(toHex(indexer.add(chunk)), chunk);
    }
    const { metahash, size, chunkCount } = indexer.finish();
    return { name, metahash: toHex(metahash), size, chunkCount };
  }

  /** The content of a file; undefined where a block is missing. */
  bytesOf(metahash: string): Uint8Array | undefined {
    const hashTree = new HashTree(fromHex(metahash) as Uint8Array);
    const chunks: Uint8Array[] = [];
    for (let wanted = hashTree.nextBlock(); wanted !== undefined; wanted = hashTree.nextBlock()) {
      const block = this.blocks.get(wanted.key)?.bytes;
      if (block === undefined || hashTree.addBlock(block) !== undefined) return undefined;
      for (const part of hashTree.parts.splice(0))
        for (let at = 0; at < part.count; at++) chunks.push(this.blocks.get(toHex(part.hash(at)))?.bytes ?? NOTHING);
    }
    return concatenate(chunks);
  }
}

const sha256OfCore = sha256;
const NOTHING = new Uint8Array(0);

export function concatenate(pieces: readonly Uint8Array[]): Uint8Array {
  const all = new Uint8Array(pieces.reduce((sum, { length }) => sum + length, 0));
  let at = 0;
  for (const piece of pieces) {
    all.set(piece, at);
    at += piece.length;
  }
  return all;
}
