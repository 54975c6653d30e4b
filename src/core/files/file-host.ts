// The interface between file sharing and the host's content-addressed block store. The core performs no I/O, so the
// host reports the results of slow operations later, through the callbacks of `FileSharing`.

import type { LocalFile } from './catalog.js';

/** A range of consecutive chunks in a file that is being downloaded. */
export interface ChunkRange {
  /** ID of the download. */
  readonly id: number;
  /** Byte offset of the first chunk in the file. */
  readonly offset: number;
  /** Hashes of the chunks, in hex. */
  readonly keys: readonly string[];
}

/** A request to assemble a downloaded file from its chunks. */
export interface AssemblyRequest {
  /** ID of the download, which the host passes back to `FileSharing.onAssembled`. */
  readonly id: number;
  readonly metahash: string;
  /** Name of the output file. The name contains no directories and is never "." or "..". */
  readonly name: string;
}

/**
 * The services that file sharing requires from the host: a hash function and a block store. A block is a chunk,
 * metafile or tree block of at most 8 KiB, and its key is its hash in hex.
 */
export interface FileHost {
  /** The files that the node had before it restarted, in the order in which they were added. */
  readonly restoredFiles: readonly LocalFile[];
  /**
   * Reports the files that now have a name, if any. The host persists the change atomically. If the name has lost a
   * file, the host later frees the blocks that no other file and no running download uses.
   */
  recordFiles(name: string, files: readonly LocalFile[]): void;
  /**
   * Prepares the store for a download, if the host creates the store on demand. Until then, the store is empty, and the
   * core calls only `lengthOf`. Throws DISK_FAILED.
   */
  open?(): void;
  /** Returns the 32-byte SHA-256 hash of `bytes`. */
  sha256(bytes: Uint8Array): Uint8Array;
  /** Returns the length of a stored block in bytes, or -1 if the block is not stored. */
  lengthOf(hash: string): number;
  /**
   * Reads a stored block. If the block is not available immediately, returns undefined and later passes the block to
   * `FileSharing.onRead` with the same `id`. The caller must not modify the bytes or retain them after the current
   * event-loop iteration.
   */
  read(id: number, hash: string): Uint8Array | undefined;
  /** Stores a copy of a block, because `bytes` may point into a datagram. The block counts as stored immediately. */
  put(hash: string, bytes: Uint8Array): void;
  /**
   * Whether the store accepts more blocks. If false, too many writes are pending, and the host calls
   * `FileSharing.onDrain` once they have drained.
   */
  readonly hasCapacity: boolean;
  /**
   * Reports that a range of chunks is stored, so that the host can write the output file while the download continues.
   * Every chunk is reported before `assemble` is called.
   */
  addChunks(range: ChunkRange): void;
  /**
   * Creates the output file of a complete download. The host reports the result to `FileSharing.onAssembled`. If the
   * host fails, an existing output file stays unchanged.
   */
  assemble(assembly: AssemblyRequest): void;
  /** Reports that a download has failed or was canceled, so that the host can discard the partial output. */
  abandon(id: number): void;
}

/** Receives the result of an asynchronous read from the block store. */
interface ReadListener {
  /** Called with the block, or with undefined if the read failed. */
  onRead(bytes: Uint8Array | undefined): void;
}

/** Tracks asynchronous reads from the block store and dispatches their results. */
export class PendingReads {
  private readonly waiting = new Map<number, ReadListener>();
  private lastId = 0;

  constructor(private readonly host: FileHost) {}

  get count(): number {
    return this.waiting.size;
  }

  /** Returns the block if it is available immediately. Otherwise, returns undefined and calls `listener` later. */
  read(key: string, listener: ReadListener): Uint8Array | undefined {
    const id = ++this.lastId;
    const bytes = this.host.read(id, key);
    if (bytes === undefined) this.waiting.set(id, listener);
    return bytes;
  }

  onRead(id: number, bytes: Uint8Array | undefined): void {
    const listener = this.waiting.get(id);
    this.waiting.delete(id);
    listener?.onRead(bytes);
  }
}
