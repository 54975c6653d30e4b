// An in-memory `LogDisk` that models the page cache, so that tests can simulate process crashes, power failures and
// torn writes.

import type { DiskCallback, LogDisk, LogFile } from '../../../../src/node/storage/log/log-disk.js';
import { VirtualIndexFiles } from '../../../../src/testbed/engines/emulated/virtual-index-files.js';

interface Write {
  readonly at: number;
  readonly bytes: Uint8Array;
}

interface StoredFile {
  readonly identity: string;
  /** The file contents that processes see, including unsynced writes. */
  bytes: Uint8Array;
  /** The file contents that are guaranteed to survive a power failure. */
  synced: Uint8Array;
  /** Writes that the next sync will make durable. A failed sync discards them, as on Linux. */
  unsynced: Write[];
  /** Whether the file has been committed. Uncommitted files are deleted at the next start. */
  isCommitted: boolean;
  /** Whether the directory has been synced since the file was committed. */
  isListed: boolean;
}

let copies = 0;

/** An in-memory disk that queues operations until the test calls `run` or `step`. */
export class TestLogDisk implements LogDisk {
  bootId = 'boot-1';
  emulatedReads: LogDisk['emulatedReads'] = 'instant';
  readonly indexes = new VirtualIndexFiles((act) => this.enqueue(act));
  /** Number of file syncs performed so far. */
  syncs = 0;
  /** Free space on the disk, in bytes. */
  freeBytes = Number.POSITIVE_INFINITY;
  failsToSync = false;
  private reservedBytes = 0;
  readonly files = new Map<string, StoredFile>();
  /** Files that were deleted since the last directory sync. Any subset of them can reappear after a power failure. */
  private readonly removed = new Map<string, StoredFile>();
  private readonly pending: (() => void)[] = [];

  reserve(bytes: number, onDone: () => void): void {
    const added = Math.min(bytes - this.reservedBytes, this.freeBytes);
    this.reservedBytes += added;
    this.freeBytes -= added;
    onDone();
  }

  list(): readonly string[] {
    return [...this.files].filter(([, { isCommitted: isKept }]) => isKept).map(([name]) => name);
  }

  open(name: string): LogFile {
    if (!this.files.has(name)) throw new Error(`${name} does not exist`);
    return new TestLogFile(this, this.files.get(name) as StoredFile);
  }

  create(name: string): LogFile {
    this.files.set(name, {
      identity: `${name} ${copies}`,
      bytes: new Uint8Array(0),
      synced: new Uint8Array(0),
      unsynced: [],
      isCommitted: false,
      isListed: false,
    });
    return this.open(name);
  }

  remove(name: string, onDone: DiskCallback): void {
    this.enqueue(() => {
      const file = this.files.get(name);
      this.files.delete(name);
      this.freeBytes += file?.bytes.length ?? 0;
      if (file !== undefined) this.removed.set(name, file);
      this.enqueue(() => this.syncDirectory(onDone));
    });
  }

  commit(name: string, onDone: DiskCallback): void {
    const file = this.files.get(name) as StoredFile;
    this.enqueue(() => {
      file.isCommitted = true;
      this.enqueue(() => this.syncDirectory(onDone));
    });
  }

  private syncDirectory(onDone: DiskCallback): void {
    for (const file of this.files.values()) file.isListed = file.isCommitted;
    this.removed.clear();
    onDone(null);
  }

  enqueue(act: () => void): void {
    this.pending.push(act);
  }

  /** Runs all queued operations, including operations that are queued in the meantime. */
  run(): void {
    while (this.step());
  }

  /** Runs the next queued operation. Returns false if the queue is empty. */
  step(): boolean {
    const act = this.pending.shift();
    act?.();
    return act !== undefined;
  }

  /** Returns the disk as the next process would see it if the current process were killed now. */
  afterKill(): TestLogDisk {
    const disk = this.clone((file) => ({ ...file, unsynced: [...file.unsynced] }));
    for (const [name, file] of this.removed) disk.removed.set(name, file);
    return disk;
  }

  /** Returns the disk after a worst-case power failure, in which all unsynced data is lost. */
  afterPowerLoss(): TestLogDisk {
    const disk = this.clone((file) => (file.isListed ? { ...file, bytes: file.synced, unsynced: [] } : undefined));
    disk.bootId += ', again';
    return disk;
  }

  /**
   * Returns the disk after a power failure that preserves an arbitrary part of the unsynced writes and directory
   * changes.
   *
   * @param random Returns a number from 0 to 1 that decides how much of each write survives and which directory changes
   *   survive.
   * @param losesSectors Whether sectors in the middle of a write can also be lost.
   */
  afterTornWrites(random: () => number, losesSectors = false): TestLogDisk {
    const files = [...this.files, ...[...this.removed].filter(() => random() < 0.5)];
    const disk = this.clone((file) => {
      if (!file.isListed && random() < 0.5) return undefined;
      const bytes = file.unsynced.reduce((before, write) => tear(before, write, random, losesSectors), file.synced);
      return { ...file, bytes, synced: bytes, unsynced: [], isListed: true };
    }, files);
    disk.bootId += ', again';
    return disk;
  }

  /** Returns the disk after restoring it from a backup, which gives every file a new identity. */
  afterRestoring(): TestLogDisk {
    copies++;
    return this.clone((file) => ({ ...file, synced: file.bytes, unsynced: [], identity: `copy ${copies}` }));
  }

  /** The most recently created segment file. */
  get newest(): StoredFile {
    return this.files.get([...this.files.keys()].sort().at(-1) as string) as StoredFile;
  }

  private clone(
    change: (file: StoredFile) => StoredFile | undefined,
    files: Iterable<[string, StoredFile]> = this.files,
  ): TestLogDisk {
    const disk = new TestLogDisk();
    disk.bootId = this.bootId;
    disk.emulatedReads = this.emulatedReads;
    for (const [number, writes] of this.indexes.files) disk.indexes.files.set(number, [...writes]);
    disk.reservedBytes = this.reservedBytes;
    for (const [name, file] of files) {
      const changed = file.isCommitted ? change(file) : undefined;
      if (changed !== undefined) disk.files.set(name, changed);
    }
    return disk;
  }
}

/**
 * Applies a torn write, of which only a prefix survives. If `losesSectors` is true, some sectors of that prefix keep
 * their old contents.
 */
function tear(before: Uint8Array, { at, bytes }: Write, random: () => number, losesSectors: boolean): Uint8Array {
  const end = at + Math.round(bytes.length * random());
  const after = overwrite(before, { at, bytes: bytes.slice(0, end - at) });
  for (let sector = at - (at % 512); losesSectors && sector < end; sector += 512)
    if (random() < 0.3)
      for (let i = Math.max(at, sector); i < Math.min(end, sector + 512); i++) after[i] = before[i] ?? 0;
  return after;
}

/** Returns a copy of `bytes` with a write applied, growing the copy if necessary. */
function overwrite(bytes: Uint8Array, { at, bytes: written }: Write): Uint8Array {
  const result = new Uint8Array(Math.max(bytes.length, at + written.length));
  result.set(bytes);
  result.set(written, at);
  return result;
}

class TestLogFile implements LogFile {
  constructor(
    private readonly disk: TestLogDisk,
    private readonly file: StoredFile,
  ) {}

  get identity(): string {
    return this.file.identity;
  }

  get size(): number {
    return this.file.bytes.length;
  }

  read(at: number, target: Uint8Array): void {
    target.set(this.file.bytes.subarray(at, at + target.length));
  }

  readInBackground(at: number, target: Uint8Array, onDone: DiskCallback): void {
    this.disk.enqueue(() => {
      this.read(at, target);
      onDone(null);
    });
  }

  write(at: number, bytes: Uint8Array, onDone: DiskCallback): void {
    this.disk.enqueue(() => {
      const taken = bytes.slice(0, this.size - at + this.disk.freeBytes);
      this.disk.freeBytes -= Math.max(0, at + taken.length - this.size);
      this.file.bytes = overwrite(this.file.bytes, { at, bytes: taken });
      this.file.unsynced.push({ at, bytes: taken });
      onDone(
        taken.length === bytes.length
          ? null
          : Object.assign(new Error('ENOSPC: no space left on device, write'), { code: 'ENOSPC' }),
      );
    });
  }

  sync(onDone: DiskCallback): void {
    this.disk.enqueue(() => {
      this.disk.syncs++;
      const writes = this.file.unsynced.splice(0);
      if (this.disk.failsToSync) return onDone(new Error('EIO: i/o error, fdatasync'));
      this.file.synced = writes.reduce(overwrite, this.file.synced);
      onDone(null);
    });
  }

  close(): void {}
}
