// The catalog of a node's files. The catalog records which chunks of each file are stored, and is used to answer
// searches. The chunks themselves are in the host's block store (see file-host.ts).

import { MAX_METAFILE_CHUNKS } from '../hashing/blocks.js';
import { limitError, type PeersterError } from '../protocol/errors.js';
import { LIMITS } from '../protocol/limits.js';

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
  recordFiles(name: string, files: readonly LocalFile[]): void;
}

/**
 * A node's shared, downloading and downloaded files, in the order in which their names were added. A name normally has
 * one file. An unfinished download is listed after the file that it is going to replace, so that the node keeps both.
 */
export class FileCatalog {
  /** The files of each name, which have different metahashes. */
  private readonly byName = new Map<string, readonly LocalFile[]>();
  private readonly byMetahash = new Map<string, Set<LocalFile>>();
  private count = 0;

  /** @param isDownloading Returns whether a running download is fetching the file. */
  constructor(
    private readonly store: CatalogStore,
    private readonly isDownloading: (file: LocalFile) => boolean,
  ) {
    for (const file of store.restoredFiles) this.index(file.name, [...this.filesNamed(file.name), file]);
  }

  *all(): Iterable<LocalFile> {
    for (const files of this.byName.values()) yield* files;
  }

  get(name: string, metahash: string): LocalFile | undefined {
    return this.filesNamed(name).find((file) => file.metahash === metahash);
  }

  find(metahash: string): LocalFile | undefined {
    let partial: LocalFile | undefined;
    for (const file of this.byMetahash.get(metahash) ?? []) {
      if (file.isComplete) return file;
      partial = file;
    }
    return partial;
  }

  /** Returns the files that have this metahash, and also this name if it is set. */
  select(metahash: string, name: string | undefined): readonly LocalFile[] {
    if (name !== undefined) return this.filesNamed(name).filter((file) => file.metahash === metahash);
    return [...(this.byMetahash.get(metahash) ?? [])];
  }

  /** Adds the file of an unfinished download, and keeps other content under its name. Check `hasRoomFor` first. */
  add(file: LocalFile): LocalFile {
    const others = this.filesNamed(file.name).filter(({ metahash }) => metahash !== file.metahash);
    this.set(file.name, [...others, file]);
    return file;
  }

  /** Returns whether `add` would stay within the limit on the number of files. */
  hasRoomFor(name: string, metahash: string): boolean {
    return this.count < LIMITS.sharedFiles || this.get(name, metahash) !== undefined;
  }

  /**
   * Adds a complete file, which replaces the files with the same name unless they are being downloaded. Throws
   * TOO_MANY_FILES if the name is new and the catalog is full.
   */
  replace(file: LocalFile): LocalFile {
    if (!this.byName.has(file.name) && this.count >= LIMITS.sharedFiles) throw tooManyFilesError();
    const kept = this.filesNamed(file.name).filter(
      (other) => other.metahash !== file.metahash && this.isDownloading(other),
    );
    this.set(file.name, [file, ...kept]);
    return file;
  }

  remove(file: LocalFile): void {
    this.set(
      file.name,
      this.filesNamed(file.name).filter((other) => other !== file),
    );
  }

  private filesNamed(name: string): readonly LocalFile[] {
    return this.byName.get(name) ?? [];
  }

  private set(name: string, files: readonly LocalFile[]): void {
    this.index(name, files);
    this.store.recordFiles(name, files);
  }

  private index(name: string, files: readonly LocalFile[]): void {
    const { byMetahash } = this;
    for (const file of this.filesNamed(name)) {
      const copies = byMetahash.get(file.metahash) as Set<LocalFile>;
      copies.delete(file);
      if (copies.size === 0) byMetahash.delete(file.metahash);
    }
    for (const file of files) byMetahash.set(file.metahash, (byMetahash.get(file.metahash) ?? new Set()).add(file));
    this.count += files.length - this.filesNamed(name).length;
    if (files.length === 0) this.byName.delete(name);
    else this.byName.set(name, files);
  }
}

export function tooManyFilesError(): PeersterError {
  return limitError(
    'TOO_MANY_FILES',
    'sharedFiles',
    `too many files (limit: ${LIMITS.sharedFiles} per node); delete files that are no longer needed`,
  );
}
