// In-memory storage for the shared and downloaded files of an emulated node. The disks that store message logs are in
// log-disks.ts.

import { concatenate } from '../../../core/collections.js';
import type { LocalFile } from '../../../core/files/catalog.js';
import type { AssemblyRequest, FileHost } from '../../../core/files/file-host.js';
import type { FileSharing, SharedFile } from '../../../core/files/files.js';
import { HashTree } from '../../../core/files/hash-tree.js';
import { CHUNK_BYTES } from '../../../core/hashing/blocks.js';
import { fromHex, toHex } from '../../../core/hashing/hash.js';
import { sha256 } from '../../../core/hashing/sha256.js';
import { PeersterError } from '../../../core/protocol/errors.js';
import { FileReferences, visitBlocks } from '../../../node/storage/blobs/file-references.js';
import { HashTreeBuilder } from '../../../node/storage/blobs/hash-tree-builder.js';

/** Schedules an action on the node's file subsystem as a later step of the node. */
type Defer = (input: (files: FileSharing) => void) => void;

/** Number of consecutive blocks that one disk read loads. */
const BLOCKS_PER_READ = 64;

interface StoredBlock {
  readonly bytes: Uint8Array;
  /** Position of the block on the disk, in insertion order. */
  readonly slot: number;
  /** Number of references from complete files. See `FileReferences`. */
  references: number;
}

/**
 * An in-memory file store for an emulated node. To mimic a real disk, only blocks in the most recently read group are
 * returned synchronously. Other reads complete through the event queue.
 */
export class MemoryDisk implements FileHost {
  readonly hasCapacity = true;
  /** Contents of the downloaded files, by file name. */
  readonly results = new Map<string, Uint8Array>();
  private blocks = new Map<string, StoredBlock>();
  private files = new Map<string, readonly LocalFile[]>();
  /** IDs of the downloads that are being assembled. */
  private readonly assembling = new Set<number>();
  /** Index of the most recently read group of blocks. */
  private lastRead = -1;
  /** Created by the first collection, because most emulated nodes never delete a file. */
  private usage: { readonly files: FileReferences; readonly unreferenced: Set<string> } | undefined;

  constructor(
    private readonly defer: Defer,
    readonly sha256: (bytes: Uint8Array) => Uint8Array = defaultSha256,
  ) {}

  get restoredFiles(): readonly LocalFile[] {
    return [...this.files.values()].flat();
  }

  /** Takes over the files and blocks that the node stored before it restarted. */
  restore(previous: MemoryDisk): void {
    this.blocks = previous.blocks;
    this.files = previous.files;
    this.usage = previous.usage;
  }

  recordFiles(name: string, files: readonly LocalFile[]): void {
    const previous = this.files.get(name) ?? [];
    if (files.length === 0) for (const each of [this.files, this.results]) each.delete(name);
    else this.files.set(name, files);
    this.usage?.files.record(name, files);
    if (previous.some((old) => files.every(({ metahash }) => metahash !== old.metahash)))
      this.defer((sharing) => this.collectGarbage(sharing));
  }

  /** Frees the blocks that no file or download uses. */
  collectGarbage({ running }: FileSharing): void {
    this.usage ??= { files: new FileReferences(this.restoredFiles), unreferenced: new Set(this.blocks.keys()) };
    const { files, unreferenced } = this.usage;
    const addReferences = (hash: string, count: number): void => {
      if (((this.blocks.get(hash) as StoredBlock).references += count) > 0) unreferenced.delete(hash);
      else unreferenced.add(hash);
    };
    this.walk(files.update({ addReferences }));
    const used = new Set<string>();
    for (const root of files.listUncounted(Array.from(running, ({ spec }) => spec.metahash)))
      this.walk(visitBlocks(root, (hash) => used.add(hash)));
    for (const hash of unreferenced)
      if (!used.has(hash)) for (const each of [unreferenced, this.blocks]) each.delete(hash);
  }

  private walk(walk: Generator<string, void, Uint8Array | undefined>): void {
    for (let step = walk.next(); step.done !== true;) step = walk.next(this.blocks.get(step.value)?.bytes);
  }

  lengthOf(hash: string): number {
    return this.blocks.get(hash)?.bytes.length ?? -1;
  }

  read(id: number, hash: string): Uint8Array | undefined {
    const block = this.blocks.get(hash);
    const group = Math.floor((block?.slot ?? -1) / BLOCKS_PER_READ);
    if (block !== undefined && group === this.lastRead) return block.bytes;
    this.defer((files) => {
      this.lastRead = group;
      files.onRead(id, block?.bytes);
    });
    return undefined;
  }

  put(hash: string, bytes: Uint8Array): void {
    if (this.blocks.has(hash)) return;
    this.blocks.set(hash, { bytes: new Uint8Array(bytes), slot: this.blocks.size, references: 0 });
    this.usage?.unreferenced.add(hash);
  }

  addChunks(): void {
    // Nothing to do, because `assemble` builds the whole file at once.
  }

  abandon(id: number): void {
    this.assembling.delete(id);
  }

  assemble({ id, metahash, name }: AssemblyRequest): void {
    this.assembling.add(id);
    this.defer((files) => {
      if (!this.assembling.delete(id)) return;
      const bytes = this.bytesOf(metahash);
      if (bytes !== undefined) this.results.set(name, bytes);
      files.onAssembled(
        id,
        bytes?.length ?? new PeersterError('DISK_FAILED', `cannot assemble ${name}: some chunks are missing`),
      );
    });
  }

  /** Splits a shared file into blocks and stores them. Throws INVALID_FILE if the file is empty. */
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

  /** Returns the contents of a file, or undefined if a block of its hash tree is missing or invalid. */
  bytesOf(metahash: string): Uint8Array | undefined {
    const hashTree = new HashTree(fromHex(metahash) as Uint8Array);
    const chunks: Uint8Array[] = [];
    for (let wanted = hashTree.nextBlock(); wanted !== undefined; wanted = hashTree.nextBlock()) {
      const block = this.blocks.get(wanted.key)?.bytes;
      if (block === undefined || hashTree.addBlock(block) !== undefined) return undefined;
      for (const part of hashTree.parts.splice(0))
        for (let at = 0; at < part.count; at++)
          chunks.push(this.blocks.get(toHex(part.hash(at)))?.bytes ?? EMPTY_BYTES);
    }
    return concatenate(chunks);
  }
}

const defaultSha256 = sha256;
const EMPTY_BYTES = new Uint8Array(0);
