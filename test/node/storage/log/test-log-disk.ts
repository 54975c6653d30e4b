import type { LogDisk, LogFile, OnDone } from '../../../../src/node/storage/log/log-disk.js';

interface Write {
  readonly at: number;
  readonly bytes: Uint8Array;
}

interface StoredFile {
  readonly identity: string;
  /** As processes see it. */
  bytes: Uint8Array;
  /** What is certainly on the disk. */
  synced: Uint8Array;
  /** What the system will write at the next sync. A sync that fails forgets it, as Linux does. */
  unsynced: Write[];
  /** Whether it has its name: else it is gone at the next start. */
  isKept: boolean;
  /** Whether the directory has been synced since then. */
  isListed: boolean;
}

let copies = 0;

/** A disk in memory, which does what it was asked when `run` is called. */
export class TestLogDisk implements LogDisk {
  bootId = 'boot-1';
  /** Syncs of files. */
  syncs = 0;
  /** Bytes that still fit. */
  room = Number.POSITIVE_INFINITY;
  failsToSync = false;
  readonly files = new Map<string, StoredFile>();
  /** Whose removal the directory's next sync makes certain: any of them may come back after a power cut, in whichever order they went. */
  private readonly removed = new Map<string, StoredFile>();
  private readonly pending: (() => void)[] = [];

  list(): readonly string[] {
    return [...this.files].filter(([, { isKept }]) => isKept).map(([name]) => name);
  }

  open(name: string): LogFile {
    return new TestLogFile(this, this.files.get(name) as StoredFile);
  }

  create(name: string): LogFile {
    this.files.set(name, {
      identity: `${name} ${copies}`,
      bytes: new Uint8Array(0),
      synced: new Uint8Array(0),
      unsynced: [],
      isKept: false,
      isListed: false,
    });
    return this.open(name);
  }

  remove(name: string, onDone: OnDone): void {
    this.later(() => {
      const file = this.files.get(name);
      this.files.delete(name);
      if (file !== undefined) this.removed.set(name, file);
      this.later(() => this.syncDirectory(onDone));
    });
  }

  keep(name: string, onDone: OnDone): void {
    const file = this.files.get(name) as StoredFile;
    this.later(() => {
      file.isKept = true;
      this.later(() => this.syncDirectory(onDone));
    });
  }

  private syncDirectory(onDone: OnDone): void {
    for (const file of this.files.values()) file.isListed = file.isKept;
    this.removed.clear();
    onDone(null);
  }

  later(act: () => void): void {
    this.pending.push(act);
  }

  /** Does what it was asked, and what it is asked meanwhile. */
  run(): void {
    while (this.step());
  }

  /** Does one thing. False: there is nothing to do. */
  step(): boolean {
    const act = this.pending.shift();
    act?.();
    return act !== undefined;
  }

  /** What the next process finds where this one was killed. */
  afterKill(): TestLogDisk {
    const disk = this.clone((file) => ({ ...file, unsynced: [...file.unsynced] }));
    for (const [name, file] of this.removed) disk.removed.set(name, file);
    return disk;
  }

  /** What is left where the machine has stopped, at worst: nothing that was not synced. */
  afterPowerLoss(): TestLogDisk {
    const disk = this.clone((file) => (file.isListed ? { ...file, bytes: file.synced, unsynced: [] } : undefined));
    disk.bootId += ', again';
    return disk;
  }

  /**
   * What is left where the machine has stopped while the system was writing: a part of each write, as long as `share` returns (0 to 1), and of what was
   * done in the directory any part. `losesSectors`: others of the write may be there without it.
   */
  afterTornWrites(share: () => number, losesSectors = false): TestLogDisk {
    const files = [...this.files, ...[...this.removed].filter(() => share() < 0.5)];
    const disk = this.clone((file) => {
      if (!file.isListed && share() < 0.5) return undefined;
      const bytes = file.unsynced.reduce((before, write) => tear(before, write, share, losesSectors), file.synced);
      return { ...file, bytes, synced: bytes, unsynced: [], isListed: true };
    }, files);
    disk.bootId += ', again';
    return disk;
  }

  /** What a backup brings back. */
  afterRestoring(): TestLogDisk {
    copies++;
    return this.clone((file) => ({ ...file, synced: file.bytes, unsynced: [], identity: `copy ${copies}` }));
  }

  /** The newest file. */
  get newest(): StoredFile {
    return this.files.get([...this.files.keys()].sort().at(-1) as string) as StoredFile;
  }

  private clone(
    change: (file: StoredFile) => StoredFile | undefined,
    files: Iterable<[string, StoredFile]> = this.files,
  ): TestLogDisk {
    const disk = new TestLogDisk();
    disk.bootId = this.bootId;
    for (const [name, file] of files) {
      const changed = file.isKept ? change(file) : undefined;
      if (changed !== undefined) disk.files.set(name, changed);
    }
    return disk;
  }
}

/** What a file has where a write was cut short: `share` of it, and with `losesSectors` some sectors as they were before. */
function tear(before: Uint8Array, { at, bytes }: Write, share: () => number, losesSectors: boolean): Uint8Array {
  const end = at + Math.round(bytes.length * share());
  const after = overwrite(before, { at, bytes: bytes.slice(0, end - at) });
  for (let sector = at - (at % 512); losesSectors && sector < end; sector += 512)
    if (share() < 0.3)
      for (let i = Math.max(at, sector); i < Math.min(end, sector + 512); i++) after[i] = before[i] ?? 0;
  return after;
}

/** `bytes` with some of them written over, and longer if need be. */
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

  write(at: number, bytes: Uint8Array, onDone: OnDone): void {
    this.disk.later(() => {
      const taken = bytes.slice(0, this.disk.room);
      this.disk.room -= taken.length;
      this.file.bytes = overwrite(this.file.bytes, { at, bytes: taken });
      this.file.unsynced.push({ at, bytes: taken });
      onDone(
        taken.length === bytes.length
          ? null
          : Object.assign(new Error('ENOSPC: no space left on device, write'), { code: 'ENOSPC' }),
      );
    });
  }

  sync(onDone: OnDone): void {
    this.disk.later(() => {
      this.disk.syncs++;
      const writes = this.file.unsynced.splice(0);
      if (this.disk.failsToSync) return onDone(new Error('EIO: i/o error, fdatasync'));
      this.file.synced = writes.reduce(overwrite, this.file.synced);
      onDone(null);
    });
  }

  close(): void {}
}
