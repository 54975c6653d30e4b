// The disk interface that the log is written against. The interface uses callbacks instead of promises so that
// the emulator and the tests can substitute a deterministic disk that injects failures.

/** Completion callback for a disk operation. Receives the error, or null on success. */
export type DiskCallback = (error: Error | null) => void;

/**
 * The directory that contains a log's segment files, on a real or an emulated disk. Reads at startup are synchronous.
 * Later reads and all writes are asynchronous. Methods without a callback report errors by throwing.
 */
export interface LogDisk {
  /** Identifier that changes at each boot of the machine, when unsynced writes may have been lost. Empty if unknown. */
  readonly bootId: string;
  /** Set if the disk is in memory. With `instant`, the log reads synchronously, so its cache cannot affect a run. */
  readonly emulatedReads?: 'instant' | 'delayed' | undefined;
  readonly indexes: IndexFiles;
  /** Returns the names of the files. A new file is listed under its name only after it is committed. */
  list(): readonly string[];
  open(name: string): LogFile;
  /** Creates an empty file. The file is deleted at the next start unless it is committed. */
  create(name: string): LogFile;
  /**
   * Durably gives a new file its final name. Committing a file twice is harmless. The caller must sync the file first,
   * so that an unreadable header in a committed file always indicates corruption.
   */
  commit(name: string, onDone: DiskCallback): void;
  /**
   * Durably deletes a file, so that no crash after `onDone` can bring the file back. Deleting a missing file is not an
   * error.
   */
  remove(name: string, onDone: DiskCallback): void;
  /**
   * A lower bound on how far the log has advanced. The value is stored outside the segments, so it survives copying a
   * backup over them.
   */
  readonly progress?: LogProgress | undefined;
  /**
   * Records how far the saved log has advanced. Write errors are ignored, because the value is needed only to detect
   * that the log was overwritten with an old backup.
   */
  recordProgress?(progress: LogProgress, onDone: () => void): void;
  /**
   * Sets aside up to `bytes` of disk space in total, which writes cannot use. A size of 0 releases the space before the
   * call returns. Errors are ignored.
   */
  reserve?(bytes: number, onDone: () => void): void;
}

/** The index files of a log, by segment number. They are never synced, so a crash can leave any contents. */
export interface IndexFiles {
  /** Throws if the file does not exist. */
  open(number: number): ReadableFile;
  /** Appends `bytes` at offset `at`. A write at offset 0 creates or replaces the file. */
  write(number: number, at: number, bytes: Uint8Array, onDone: DiskCallback): void;
  /** Synchronously creates or replaces a file, at startup. Errors are ignored. */
  writeNow(number: number, bytes: Uint8Array): void;
  remove(number: number, onDone: DiskCallback): void;
}

export type ReadableFile = Pick<LogFile, 'size' | 'read' | 'readInBackground' | 'close'>;

/** A high-water mark of a log. */
export interface LogProgress {
  /** Position after the last message in the log. */
  readonly end: number;
  /** The first rumor ID that the node has not used yet. */
  readonly nextOwnId: number;
}

/** An append-only file. Written bytes are only ever overwritten with identical bytes. */
export interface LogFile {
  /** Identifier that differs between a file and its copies, which reveals that a log was restored from a backup. */
  readonly identity: string;
  /** Size of the file when it was opened, in bytes. */
  readonly size: number;
  /** Fills `target` with the bytes at offset `at`. */
  read(at: number, target: Uint8Array): void;
  /** Like `read`, but does not block the event loop. */
  readInBackground(at: number, target: Uint8Array, onDone: DiskCallback): void;
  /**
   * Writes `bytes` at offset `at`. The caller must not modify `bytes` before `onDone` is called. After an error, any
   * part of the data may be in the file.
   */
  write(at: number, bytes: Uint8Array, onDone: DiskCallback): void;
  /** Makes all completed writes durable, so that they survive a power failure. */
  sync(onDone: DiskCallback): void;
  /** Throws if another program has deleted, moved or replaced the file, or has truncated it below `minBytes`. */
  checkPresent?(minBytes: number): void;
  /** Closes the file after all pending operations have finished. */
  close(): void;
}
