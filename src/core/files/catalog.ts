// The catalog of a node's files. The catalog records which chunks of each file are stored, and is used to answer
// searches. The chunks themselves are in the host's block store (see file-host.ts).

import { limitError } from '../protocol/errors.js';
import { LIMITS } from '../protocol/limits.js';
import { MAX_METAFILE_CHUNKS } from './blocks.js';

/** A file that this node stores completely or in part. */
export class LocalFile {
  /** One bit per chunk, set if the chunk is stored. Undefined once the file is complete. */
  private bitfield: Uint8Array | undefined;
  private presentCount: number;

  private constructor(
    readonly name: string,
    /** The file's metahash, as 64 hex digits. */
    readonly metahash: string,
    readonly chunkCount: number,
    /** File size in bytes. Undefined while downloading a file whose size is not recorded in a tree block. */
    public size: number | undefined,
    /** Whether the file is too large for a single metafile and therefore uses tree blocks. */
    readonly isTree: boolean,
    isComplete: boolean,
  ) {
    this.bitfield = isComplete ? undefined : new Uint8Array(Math.ceil(chunkCount / 8));
    this.presentCount = isComplete ? chunkCount : 0;
  }

  static complete(name: string, metahash: string, chunkCount: number, size: number): LocalFile {
    return new LocalFile(name, metahash, chunkCount, size, chunkCount > MAX_METAFILE_CHUNKS, true);
  }

  static partial(name: string, metahash: string, chunkCount: number, size: number | undefined): LocalFile {
    return new LocalFile(name, metahash, chunkCount, size, chunkCount > MAX_METAFILE_CHUNKS, false);
  }

  get storedChunkCount(): number {
    return this.presentCount;
  }

  get isComplete(): boolean {
    return this.bitfield === undefined;
  }

  /** Returns whether the chunk with this zero-based index is stored. */
  has(chunk: number): boolean {
    return this.bitfield === undefined || (((this.bitfield[chunk >>> 3] as number) >>> (chunk & 7)) & 1) === 1;
  }

  /** Marks the chunk with this zero-based index as stored. */
  addChunk(chunk: number): void {
    if (this.bitfield === undefined || this.has(chunk)) return;
    this.bitfield[chunk >>> 3] = (this.bitfield[chunk >>> 3] as number) | (1 << (chunk & 7));
    if (++this.presentCount === this.chunkCount) this.bitfield = undefined;
  }

  /**
   * The chunk map for search results, which lists the stored chunks by their one-based numbers. For a file larger than
   * 2 MiB, the map lists the complete 2 MiB parts instead.
   */
  get chunkMap(): readonly number[] {
    const map: number[] = [];
    for (let unit = 0; unit < this.fullMapLength; unit++) if (this.hasUnit(unit)) map.push(unit + 1);
    return map;
  }

  /** Number of entries in the chunk map of the complete file. */
  get fullMapLength(): number {
    return this.isTree ? Math.ceil(this.chunkCount / MAX_METAFILE_CHUNKS) : this.chunkCount;
  }

  private hasUnit(unit: number): boolean {
    if (!this.isTree) return this.has(unit);
    const end = Math.min((unit + 1) * MAX_METAFILE_CHUNKS, this.chunkCount);
    for (let chunk = unit * MAX_METAFILE_CHUNKS; chunk < end; chunk++) if (!this.has(chunk)) return false;
    return true;
  }
}

/** The persistent copy of a catalog. See `FileHost`. */
interface CatalogStore {
  readonly restoredFiles: readonly LocalFile[];
  recordFile(name: string, file: LocalFile | undefined): void;
}

/** A node's shared, downloading and downloaded files, in insertion order. File names are unique. */
export class FileCatalog {
  private readonly byName = new Map<string, LocalFile>();

  constructor(private readonly store?: CatalogStore) {
    for (const file of store?.restoredFiles ?? []) this.byName.set(file.name, file);
  }

  get all(): Iterable<LocalFile> {
    return this.byName.values();
  }

  find(metahash: string): LocalFile | undefined {
    let partial: LocalFile | undefined;
    for (const file of this.byName.values()) {
      if (file.metahash !== metahash) continue;
      if (file.isComplete) return file;
      partial = file;
    }
    return partial;
  }

  /** Adds a file, replacing any file with the same name. Throws TOO_MANY_FILES if the catalog is full. */
  put(file: LocalFile): LocalFile {
    if (!this.byName.has(file.name) && this.byName.size >= LIMITS.sharedFiles)
      throw limitError(
        'TOO_MANY_FILES',
        'sharedFiles',
        `too many files (limit: ${LIMITS.sharedFiles} per node); delete files that are no longer needed`,
      );
    this.byName.set(file.name, file);
    this.store?.recordFile(file.name, file);
    return file;
  }

  remove(name: string): void {
    this.byName.delete(name);
    this.store?.recordFile(name, undefined);
  }
}
