// Simulated disks for the message logs of emulated nodes. The nodes run the same storage code as real nodes, from
// startup to shutdown. Opening and closing a log take no virtual time.
//
// A process crash keeps completed writes and may truncate writes in progress. A power failure may also lose or tear
// writes that were not synced. Depending on its `DiskBehavior`, a disk can be slow, fill up, fail to sync or flip bits.
// All randomness derives from the network's seed.

import { Node, type NodeOptions } from '../../../core/node.js';
import { formatAddress } from '../../../core/protocol/address.js';
import type { Peer } from '../../../core/protocol/context.js';
import { memoryLimits } from '../../../core/protocol/memory-limits.js';
import { Random } from '../../../core/protocol/random.js';
import { VIRTUAL_EPOCH_MS } from '../../../core/protocol/virtual-epoch.js';
import type { DiskCallback, LogDisk, LogFile, LogProgress } from '../../../node/storage/log/log-disk.js';
import type { NodeStorage } from '../../../node/storage/node-storage.js';
import { openNodeStorage } from '../../../node/storage/open-node-storage.js';
import type { StorageClock } from '../../../node/storage/storage-clock.js';
import type { NodeStorageOptions, StorageHost } from '../../../node/storage/storage-host.js';
import type { SyncMode } from '../../../node/sync-mode.js';
import type { DiskBehavior } from '../../scenario/disk-behavior.js';
import { roundToMicroseconds } from '../../scenario/links/link-rule.js';
import { VirtualIndexFiles } from './virtual-index-files.js';

interface LogDiskHost {
  readonly now: number;
  node(index: number): Node;
  peer(index: number): Peer;
  /**
   * Runs `act` as a step of the node after `ms` milliseconds. If the node is not up at that time, the step is deferred
   * until the node comes back with its state intact.
   */
  schedule(index: number, ms: number, act: () => void): void;
}

/** The disk of one node, and the storage flags with which the node starts. */
export interface NodeDisk extends DiskBehavior {
  /** Like `--retention-age`, in milliseconds. */
  readonly retentionAge?: number | undefined;
  readonly sync?: SyncMode;
}

/** The storage that one instance of a node has opened. */
interface OpenStorage {
  readonly storage: NodeStorage;
  /** Whether the disk has failed or the node has closed the storage. */
  hasEnded: boolean;
  /** The most recent log incarnation that has been persisted. */
  incarnation: string;
}

/**
 * Placeholder address under which an emulated node's storage sees every peer. The storage is told that this address was
 * passed at startup, so it does not save the address as a configured peer. Emulated nodes get their peers from the
 * network's links instead.
 */
const NEIGHBOR = 'neighbor';

/** The contents of the files on an emulated disk at one point in time, by file name. */
export type DiskBackup = ReadonlyMap<string, Uint8Array>;

/** Manages the log storage of all emulated nodes, on disks that outlive node restarts. */
export class LogDisks {
  private readonly disks = new Map<number, VirtualLogDisk>();
  private readonly open = new Map<number, OpenStorage>();
  /** Number of times that each node has started. Used to discard disk completions from before a restart. */
  private readonly starts = new Map<number, number>();

  constructor(
    private readonly behaviorOf: (index: number) => NodeDisk,
    private readonly seed: number,
    private readonly host: LogDiskHost,
  ) {}

  of(index: number): NodeStorage | undefined {
    return this.open.get(index)?.storage;
  }

  incarnationOf(index: number): string | undefined {
    return this.open.get(index)?.incarnation;
  }

  /** Returns whether a node's storage has failed or is closed. If so, the node cannot continue with its memory. */
  hasEnded(index: number): boolean {
    return this.open.get(index)?.hasEnded === true;
  }

  /** Recovers a node's disk, opens its log and creates the node. If the disk fails, the node stops in its next step. */
  start(index: number, options: NodeOptions): Node {
    this.starts.set(index, (this.starts.get(index) ?? 0) + 1);
    const disk = this.recoverDisk(index, options.name);
    const storage = openNodeStorage(disk, this.storageOptionsOf(index, options), (error) => {
      if (error !== undefined) this.after(index, 0, () => {});
    });
    disk.completeOperations();
    const open = { storage, hasEnded: false, incarnation: storage.incarnation };
    this.open.set(index, open);
    return storage.attach(
      this.storageHostOf(index, open),
      ({ log, restored }) => new Node({ ...options, storage: { log, restored: { ...restored, peers: [] } } }),
    );
  }

  /** Closes a node's storage for a clean shutdown. Call this method within a step of the node. */
  close(index: number): void {
    const open = this.open.get(index);
    if (open === undefined) return;
    open.storage.close(() => {});
    open.hasEnded = true;
    this.diskOf(index)?.completeOperations();
  }

  private storageOptionsOf(index: number, { name, mode, settings, toWall }: NodeOptions): NodeStorageOptions {
    const start = this.starts.get(index);
    const random = new Random(this.seed).fork(`log of ${name}, start ${start}`);
    const { sync = 'always', retentionSize, retentionAge } = this.behaviorOf(index);
    return {
      name,
      defaultName: name,
      mode,
      directory: formatAddress(this.host.peer(index)),
      sync,
      retention: { bytes: retentionSize, age: retentionAge },
      limits: memoryLimits(undefined, settings),
      clock: this.clockOf(index, toWall),
      random: () => random.next(),
      newIncarnation: () => `${this.seed}-${index}-${start}-${random.next()}`,
      startupPeers: new Set([NEIGHBOR]),
      peerOf: (address) => this.host.peer(Number(address.slice(address.lastIndexOf(':') + 1))),
      onPossibleDataLoss: () => {},
      onFull: () => {},
    };
  }

  private storageHostOf(index: number, open: OpenStorage): StorageHost {
    return {
      // Storage callbacks already run within a step of the node.
      step: (act) => open.hasEnded || act(this.host.node(index)),
      query: (read) => read(this.host.node(index)),
      nameOf: () => NEIGHBOR,
      // A flush never has to be requested, because the simulator flushes after every step. Scheduling an extra step
      // here would make the run depend on whether a client reads the log.
      requestFlush: () => {},
      onSaved: () => void (open.incarnation = open.storage.incarnation),
      onFailure: () => void (open.hasEnded = true),
    };
  }

  flush(index: number): void {
    if (!this.hasEnded(index)) this.of(index)?.flush();
  }

  /** Returns a node's disk, or undefined if the node has never opened a log. */
  diskOf(index: number): VirtualLogDisk | undefined {
    return this.disks.get(index);
  }

  private recoverDisk(index: number, name: string): VirtualLogDisk {
    const known = this.disks.get(index);
    known?.recover();
    if (known !== undefined) return known;
    const random = new Random(this.seed).fork(`disk of ${name}`);
    const disk = new VirtualLogDisk(this.behaviorOf(index), random, (ms, act) => void this.after(index, ms, act));
    this.disks.set(index, disk);
    return disk;
  }

  private clockOf(index: number, toWall = (at: number) => VIRTUAL_EPOCH_MS + at): StorageClock {
    return {
      toWall,
      fromWall: (wall) => roundToMicroseconds(wall - toWall(0)),
      now: () => this.host.now,
      after: (ms, act) => this.after(index, ms, act),
    };
  }

  /** Schedules `act` for the node's current instance. Returns a function that cancels the action. */
  private after(index: number, ms: number, act: () => void): () => void {
    const start = this.starts.get(index);
    let isPending = true;
    this.host.schedule(index, ms, () => {
      if (isPending && this.starts.get(index) === start) act();
    });
    return () => void (isPending = false);
  }
}

/** Calls `act` after `ms` virtual milliseconds, unless the node has restarted and lost its state by then. */
type After = (ms: number, act: () => void) => void;

interface PendingWrite {
  readonly file: VirtualFile;
  readonly at: number;
  readonly bytes: Uint8Array;
}

/** Time after which space is freed on a full disk, in milliseconds. */
const DISK_FULL_DURATION_MS = 10_000;

/**
 * A simulated disk for an emulated node's log. The disk survives node restarts. Its operations take virtual time and
 * can fail, as specified by its `DiskBehavior`.
 */
export class VirtualLogDisk implements LogDisk {
  progress: LogProgress | undefined;
  readonly indexes = new VirtualIndexFiles((act) => this.after(this.behavior.readLatency, act));
  private readonly files = new Map<string, VirtualFile>();
  private readonly pending = new Set<PendingWrite>();
  /** The completions of the operations in progress, oldest first. */
  private readonly operations = new Set<() => void>();
  private bootCount = 0;
  private createdFileCount = 0;
  private freeBytes: number;
  /** The size of the reserve, and the part of it that has been released. It does not count toward the capacity. */
  private reserved = { bytes: 0, releasedBytes: 0 };
  private isCleanupScheduled = false;

  constructor(
    private readonly behavior: DiskBehavior,
    private readonly random: Random,
    private readonly after: After,
  ) {
    this.freeBytes = behavior.capacity;
  }

  get emulatedReads(): 'instant' | 'delayed' {
    return this.behavior.readLatency === 0 ? 'instant' : 'delayed';
  }

  get bootId(): string {
    return `boot-${this.bootCount}`;
  }

  list(): readonly string[] {
    return [...this.files].filter(([, { isCommitted }]) => isCommitted).map(([name]) => name);
  }

  open(name: string): LogFile {
    return this.files.get(name) as VirtualFile;
  }

  create(name: string): LogFile {
    this.files.set(name, new VirtualFile(this, `file-${++this.createdFileCount}`));
    return this.open(name);
  }

  remove(name: string, onDone: DiskCallback): void {
    this.freeBytes += this.files.get(name)?.size ?? 0;
    this.files.delete(name);
    this.completeAfter(0, () => onDone(null));
  }

  reserve(bytes: number, onDone: () => void): void {
    const { reserved } = this;
    const releasedBytes = bytes === 0 ? reserved.bytes : Math.max(0, reserved.releasedBytes - this.freeBytes);
    this.freeBytes += releasedBytes - reserved.releasedBytes;
    this.reserved = { bytes: Math.max(bytes, reserved.bytes), releasedBytes };
    onDone();
  }

  recordProgress(progress: LogProgress, onDone: () => void): void {
    this.progress = progress;
    onDone();
  }

  /** Completes all writes, syncs and deletions now, including those that their callbacks start. */
  completeOperations(): void {
    for (const complete of this.operations) complete();
  }

  commit(name: string, onDone: DiskCallback): void {
    const file = this.files.get(name) as VirtualFile;
    file.isCommitted = true;
    this.afterSyncLatency(() => {
      file.isDirectorySynced = true;
      onDone(null);
    });
  }

  read(file: VirtualFile, at: number, target: Uint8Array, onDone: DiskCallback): void {
    this.after(this.behavior.readLatency, () => {
      file.read(at, target);
      onDone(null);
    });
  }

  write(file: VirtualFile, at: number, bytes: Uint8Array, onDone: DiskCallback): void {
    const write = { file, at, bytes };
    this.pending.add(write);
    this.completeAfter(0, () => {
      this.pending.delete(write);
      onDone(
        this.perform(write)
          ? null
          : Object.assign(new Error('ENOSPC: no space left on device, write'), { code: 'ENOSPC' }),
      );
    });
  }

  syncFile(file: VirtualFile, onDone: DiskCallback): void {
    const count = file.unsyncedCount;
    this.afterSyncLatency(() => {
      if (this.behavior.syncErrors > 0 && this.random.chance(this.behavior.syncErrors)) {
        file.discardUnsynced();
        return onDone(new Error('EIO: i/o error, fdatasync'));
      }
      file.syncOldest(count);
      onDone(null);
    });
  }

  /**
   * Applies the effects of a crash before the node restarts: truncates pending writes, deletes temporary files, and
   * possibly simulates a power failure.
   */
  recover(): void {
    const { random, behavior } = this;
    for (const { file, at, bytes } of this.pending)
      this.perform({ file, at, bytes: bytes.subarray(0, random.below(bytes.length + 1)) });
    this.pending.clear();
    this.operations.clear();
    this.freeSpace();
    for (const [name, { isCommitted }] of this.files) if (!isCommitted) this.files.delete(name);
    if (behavior.powerLoss > 0 && random.chance(behavior.powerLoss)) this.losePower();
  }

  /** Copies the files on the disk. The node may be running. */
  backUp(): DiskBackup {
    return new Map(
      this.list().map((name) => {
        const file = this.open(name);
        const bytes = new Uint8Array(file.size);
        file.read(0, bytes);
        return [name, bytes];
      }),
    );
  }

  /** Replaces all files with those of a backup. Like real copies, the restored files have new identities. */
  replace(backup: DiskBackup): void {
    this.files.clear();
    this.indexes.files.clear();
    this.progress = undefined;
    this.pending.clear();
    for (const [name, bytes] of backup) {
      const file = this.create(name) as VirtualFile;
      file.apply(0, bytes);
      file.syncAll();
      file.isCommitted = true;
    }
  }

  /** Takes all free space, as another program could. The space returns some time after the first failed write. */
  fill(): void {
    this.freeBytes = 0;
  }

  /** Flips one bit of the synced byte at offset `at` of a file. */
  flipBit(name: string, at: number, bit: number): void {
    this.files.get(name)?.flipSyncedBit(at, bit);
  }

  /** Makes the disk's whole capacity available again. */
  freeSpace(): void {
    this.freeBytes = this.behavior.capacity;
    this.reserved.releasedBytes = 0;
    this.isCleanupScheduled = false;
  }

  private losePower(): void {
    const { random, behavior, files } = this;
    this.bootCount++;
    for (const [name, file] of files) {
      if (!file.isDirectorySynced && random.chance(0.5)) files.delete(name);
      else file.losePower(random);
    }
    const newest = [...files.keys()].sort().at(-1);
    if (newest !== undefined && behavior.bitFlips > 0 && random.chance(behavior.bitFlips))
      files.get(newest)?.flipBit(random);
  }

  /** Performs a write. Returns false if the disk is full, in which case only a prefix was written. */
  private perform({ file, at, bytes }: PendingWrite): boolean {
    const taken = bytes.subarray(0, this.freeBytes);
    this.freeBytes -= taken.length;
    if (taken.length > 0) file.apply(at, taken);
    if (taken.length === bytes.length) return true;
    if (!this.isCleanupScheduled) this.after(DISK_FULL_DURATION_MS, () => this.freeSpace());
    this.isCleanupScheduled = true;
    return false;
  }

  private afterSyncLatency(act: () => void): void {
    const { min, max } = this.behavior.syncLatency;
    this.completeAfter(min === max ? min : min + this.random.below(max - min + 1), act);
  }

  private completeAfter(ms: number, act: () => void): void {
    const complete = (): void => {
      if (this.operations.delete(complete)) act();
    };
    this.operations.add(complete);
    this.after(ms, complete);
  }
}

interface Write {
  readonly at: number;
  readonly bytes: Uint8Array;
}

/**
 * A file on a simulated disk. The file tracks both its visible contents and the contents that would survive a power
 * failure.
 */
class VirtualFile implements LogFile {
  /** Whether the file has been renamed to its final name. Temporary files are deleted when the node restarts. */
  isCommitted = false;
  /** Whether the directory entry has been synced. If not, a power failure may lose the whole file. */
  isDirectorySynced = false;
  private visible = new GrowableBuffer();
  private synced = new GrowableBuffer();
  /** Writes that have not been synced, oldest first. */
  private unsynced: Write[] = [];
  /** Offset of the most recent write. */
  private lastWrite = 0;
  /** Length of the write at offset 0, which contains the file's header, in bytes. */
  private headerBytes = 0;

  constructor(
    private readonly disk: VirtualLogDisk,
    readonly identity: string,
  ) {}

  get size(): number {
    return this.visible.size;
  }

  read(at: number, target: Uint8Array): void {
    this.visible.read(at, target);
  }

  readInBackground(at: number, target: Uint8Array, onDone: DiskCallback): void {
    this.disk.read(this, at, target, onDone);
  }

  write(at: number, bytes: Uint8Array, onDone: DiskCallback): void {
    this.disk.write(this, at, bytes, onDone);
  }

  sync(onDone: DiskCallback): void {
    this.disk.syncFile(this, onDone);
  }

  close(): void {
    // Simulated files have no descriptor to release.
  }

  /** Applies a completed write, which is visible immediately but not yet durable. */
  apply(at: number, bytes: Uint8Array): void {
    this.visible.write(at, bytes);
    this.unsynced.push({ at, bytes: bytes.slice() });
    this.lastWrite = at;
    if (at === 0) this.headerBytes = bytes.length;
  }

  /** Number of writes that have not been synced. */
  get unsyncedCount(): number {
    return this.unsynced.length;
  }

  /** Makes the oldest `count` unsynced writes durable. */
  syncOldest(count: number): void {
    for (const { at, bytes } of this.unsynced.splice(0, count)) this.synced.write(at, bytes);
  }

  /** Makes the visible contents and the directory entry durable. */
  syncAll(): void {
    this.unsynced = [];
    this.synced = this.visible.copy();
    this.isDirectorySynced = true;
  }

  /** Discards the unsynced writes. After a failed sync, the kernel marks the pages as clean and never writes them. */
  discardUnsynced(): void {
    this.unsynced = [];
  }

  /** Simulates a power failure. Synced data survives, and each later write is lost, kept or truncated at random. */
  losePower(random: Random): void {
    for (const { at, bytes } of this.unsynced) {
      const survivingBytes = random.chance(0.4)
        ? 0
        : random.chance(0.5)
          ? bytes.length
          : random.below(bytes.length + 1);
      if (survivingBytes > 0) this.synced.write(at, bytes.subarray(0, survivingBytes));
    }
    this.unsynced = [];
    this.visible = this.synced.copy();
  }

  flipSyncedBit(at: number, bit: number): void {
    this.visible.flipBit(at, bit);
    this.synced.flipBit(at, bit);
  }

  /**
   * Flips a random bit in the most recently written data. The header is never corrupted, because the node could not
   * start again without manual repair.
   */
  flipBit(random: Random): void {
    const start = Math.max(this.headerBytes, Math.min(this.lastWrite, this.size - 1));
    if (start >= this.size) return;
    this.flipSyncedBit(start + random.below(this.size - start), random.below(8));
  }
}

/** A growable byte buffer. */
class GrowableBuffer {
  size = 0;
  private buffer = new Uint8Array(0);

  /** Writes `bytes` at offset `at`. Any gap after the previous end is filled with zeros. */
  write(at: number, bytes: Uint8Array): void {
    const end = at + bytes.length;
    if (end > this.buffer.length) {
      const larger = new Uint8Array(2 * end);
      larger.set(this.buffer.subarray(0, this.size));
      this.buffer = larger;
    }
    this.buffer.set(bytes, at);
    this.size = Math.max(this.size, end);
  }

  read(at: number, target: Uint8Array): void {
    target.set(this.buffer.subarray(at, at + target.length));
  }

  flipBit(at: number, bit: number): void {
    this.buffer[at] = (this.buffer[at] as number) ^ (1 << bit);
  }

  copy(): GrowableBuffer {
    const copy = new GrowableBuffer();
    copy.write(0, this.buffer.subarray(0, this.size));
    return copy;
  }
}
