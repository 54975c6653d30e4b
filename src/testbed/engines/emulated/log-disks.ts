// The disks of emulated nodes, which keep logs as real ones do: what is written is lost in a crash unless it was synced, and a disk may be slow,
// full or fail.
import type { Node } from '../../../core/node.js';
import { formatAddress } from '../../../core/protocol/address.js';
import type { Peer } from '../../../core/protocol/context.js';
import { memoryLimits } from '../../../core/protocol/memory-limits.js';
import { Random } from '../../../core/protocol/random.js';
import type { OpenedLog } from '../../../core/rumors/log.js';
import type { LogDisk, LogFile, OnDone } from '../../../node/storage/log/log-disk.js';
import type { NodeStorage } from '../../../node/storage/node-storage.js';
import { openNodeStorage } from '../../../node/storage/open-node-storage.js';
import type { StorageClock } from '../../../node/storage/storage-host.js';
import type { DiskBehavior } from '../../scenario/disk-behavior.js';

interface LogDiskHost {
  readonly now: number;
  node(index: number): Node;
  peer(index: number): Peer;
  /** Runs `act` as a turn of a node after so many ms, or once the node is up again with its memory. */
  schedule(index: number, ms: number, act: () => void): void;
}

/** One start of a node and what it has on its disk. */
interface OpenStorage {
  readonly storage: NodeStorage;
  hasFailed: boolean;
  /** The last one that is saved. */
  incarnation: string;
}

/** Stands for every neighbor: the links say who they are, and not the log. */
const NEIGHBOR = 'neighbor';

/** The logs of emulated nodes on disks that outlive them. */
export class LogDisks {
  private readonly disks = new Map<number, VirtualLogDisk>();
  private readonly open = new Map<number, OpenStorage>();
  /** Starts of each node: what a disk answers to an earlier one comes to nobody. */
  private readonly starts = new Map<number, number>();

  constructor(
    private readonly behavior: DiskBehavior,
    private readonly seed: number,
    private readonly host: LogDiskHost,
  ) {}

  of(index: number): NodeStorage | undefined {
    return this.open.get(index)?.storage;
  }

  incarnationOf(index: number): string | undefined {
    return this.open.get(index)?.incarnation;
  }

  /** Whether the disk has failed since the node's last start. The node must end then. */
  hasFailed(index: number): boolean {
    return this.open.get(index)?.hasFailed === true;
  }

  /** Opens what the last run of a node has left on its disk; `attach` follows once the node is made. */
  start(index: number, name: string): OpenedLog {
    const start = (this.starts.get(index) ?? 0) + 1;
    this.starts.set(index, start);
    const random = new Random(this.seed).fork(`log of ${name}, start ${start}`);
    const storage = openNodeStorage(this.recoverDisk(index, name), {
      name,
      defaultName: name,
      directory: formatAddress(this.host.peer(index)),
      sync: 'always',
      retention: {},
      messages: memoryLimits(undefined).logEntries,
      clock: this.clockOf(index),
      random: () => random.next(),
      newIncarnation: () => `${this.seed}-${index}-${start}-${random.next()}`,
      givenPeers: new Set([NEIGHBOR]),
      peerOf: (address) => this.host.peer(Number(address.slice(address.lastIndexOf(':') + 1))),
      onDoubt: () => {},
      onFull: () => {},
    });
    this.open.set(index, { storage, hasFailed: false, incarnation: storage.incarnation });
    const { log, restored } = storage.openLog();
    return { log, restored: { ...restored, peers: [] } };
  }

  attach(index: number): void {
    const open = this.open.get(index);
    if (open === undefined) return;
    open.storage.attach({
      step: (act) => act(this.host.node(index)), // everything that a storage does happens in a turn of its node
      nameOf: () => NEIGHBOR,
      requestFlush: () => {}, // each turn has ended with one; a further turn would let a reader change the run
      onSaved: () => void (open.incarnation = open.storage.incarnation),
      onFailure: () => void (open.hasFailed = true),
    });
    open.storage.flush();
  }

  flush(index: number): void {
    this.open.get(index)?.storage.flush();
  }

  private recoverDisk(index: number, name: string): VirtualLogDisk {
    const known = this.disks.get(index);
    known?.recover();
    if (known !== undefined) return known;
    const random = new Random(this.seed).fork(`disk of ${name}`);
    const disk = new VirtualLogDisk(this.behavior, random, (ms, act) => void this.after(index, ms, act));
    this.disks.set(index, disk);
    return disk;
  }

  private clockOf(index: number): StorageClock {
    return { toWall: same, fromWall: same, now: () => this.host.now, after: (ms, act) => this.after(index, ms, act) };
  }

  /** Returns the way to call it off. */
  private after(index: number, ms: number, act: () => void): () => void {
    const start = this.starts.get(index);
    let isWanted = true;
    this.host.schedule(index, ms, () => {
      if (isWanted && this.starts.get(index) === start) act();
    });
    return () => void (isWanted = false);
  }
}

/** Logs have virtual times. */
function same(at: number): number {
  return at;
}

/** Calls `act` after so many virtual ms, unless the node has crashed by then. */
type After = (ms: number, act: () => void) => void;

interface PendingWrite {
  readonly file: VirtualFile;
  readonly at: number;
  readonly bytes: Uint8Array;
}

/** Ms until somebody has made room on a full disk. */
const ROOM_AFTER = 10_000;

/** The disk for the log of an emulated node. It outlives the node, takes virtual time, and fails as its behavior says. */
export class VirtualLogDisk implements LogDisk {
  private readonly files = new Map<string, VirtualFile>();
  private readonly pending = new Set<PendingWrite>();
  private machineStarts = 0;
  private filesMade = 0;
  private room: number;
  private isRoomComing = false;

  constructor(
    private readonly behavior: DiskBehavior,
    private readonly random: Random,
    private readonly after: After,
  ) {
    this.room = behavior.capacity;
  }

  get bootId(): string {
    return `boot-${this.machineStarts}`;
  }

  list(): readonly string[] {
    return [...this.files].filter(([, { isKept }]) => isKept).map(([name]) => name);
  }

  open(name: string): LogFile {
    return this.files.get(name) as VirtualFile;
  }

  create(name: string): LogFile {
    this.files.set(name, new VirtualFile(this, `file-${++this.filesMade}`));
    return this.open(name);
  }

  remove(name: string, onDone: OnDone): void {
    this.files.delete(name);
    this.after(0, () => onDone(null));
  }

  keep(name: string, onDone: OnDone): void {
    const file = this.files.get(name) as VirtualFile;
    file.isKept = true;
    this.takeSyncTime(() => {
      file.isListed = true;
      onDone(null);
    });
  }

  write(file: VirtualFile, at: number, bytes: Uint8Array, onDone: OnDone): void {
    const write = { file, at, bytes };
    this.pending.add(write);
    this.after(0, () => {
      this.pending.delete(write);
      onDone(
        this.perform(write)
          ? null
          : Object.assign(new Error('ENOSPC: no space left on device, write'), { code: 'ENOSPC' }),
      );
    });
  }

  syncFile(file: VirtualFile, onDone: OnDone): void {
    const count = file.unsyncedCount;
    this.takeSyncTime(() => {
      if (this.behavior.syncErrors > 0 && this.random.chance(this.behavior.syncErrors)) {
        file.forgetUnsynced();
        return onDone(new Error('EIO: i/o error, fdatasync'));
      }
      file.keepOldest(count);
      onDone(null);
    });
  }

  /** What the next start of the node finds, which has crashed: alone or with its machine. */
  recover(): void {
    const { random, behavior } = this;
    for (const { file, at, bytes } of this.pending)
      this.perform({ file, at, bytes: bytes.subarray(0, random.below(bytes.length + 1)) });
    this.pending.clear();
    this.makeRoom();
    for (const [name, { isKept }] of this.files) if (!isKept) this.files.delete(name);
    if (behavior.powerLoss > 0 && random.chance(behavior.powerLoss)) this.losePower();
  }

  private makeRoom(): void {
    this.room = this.behavior.capacity;
    this.isRoomComing = false;
  }

  private losePower(): void {
    const { random, behavior, files } = this;
    this.machineStarts++;
    for (const [name, file] of files) {
      if (!file.isListed && random.chance(0.5)) files.delete(name);
      else file.losePower(random);
    }
    const newest = [...files.keys()].sort().at(-1);
    if (newest !== undefined && behavior.bitFlips > 0 && random.chance(behavior.bitFlips))
      files.get(newest)?.flipBit(random);
  }

  /** False where the disk is full: then only the beginning was written. */
  private perform({ file, at, bytes }: PendingWrite): boolean {
    const taken = bytes.subarray(0, this.room);
    this.room -= taken.length;
    if (taken.length > 0) file.apply(at, taken);
    if (taken.length === bytes.length) return true;
    if (!this.isRoomComing) this.after(ROOM_AFTER, () => this.makeRoom());
    this.isRoomComing = true;
    return false;
  }

  private takeSyncTime(act: () => void): void {
    const { min, max } = this.behavior.syncLatency;
    this.after(min === max ? min : min + this.random.below(max - min + 1), act);
  }
}

interface Write {
  readonly at: number;
  readonly bytes: Uint8Array;
}

/** A file of an emulated disk: as programs see it, and what would be left of it without power. */
class VirtualFile implements LogFile {
  /** Whether the file has its name: else it is gone at the next start. */
  isKept = false;
  /** Whether the directory was synced since then: else a crash of the machine may take the whole file. */
  isListed = false;
  private visible = new GrowingBytes();
  private synced = new GrowingBytes();
  /** In the order in which they were made. */
  private unsynced: Write[] = [];
  /** Where the last write began. */
  private lastWrite = 0;
  /** Bytes of the first write. */
  private beginning = 0;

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

  write(at: number, bytes: Uint8Array, onDone: OnDone): void {
    this.disk.write(this, at, bytes, onDone);
  }

  sync(onDone: OnDone): void {
    this.disk.syncFile(this, onDone);
  }

  close(): void {
    // Nothing is open on this disk.
  }

  /** What was written has come to the disk. */
  apply(at: number, bytes: Uint8Array): void {
    this.visible.write(at, bytes);
    this.unsynced.push({ at, bytes: bytes.slice() });
    this.lastWrite = at;
    if (at === 0) this.beginning = bytes.length;
  }

  /** So many writes were made before the sync began. */
  get unsyncedCount(): number {
    return this.unsynced.length;
  }

  /** Syncs the oldest writes. */
  keepOldest(count: number): void {
    for (const { at, bytes } of this.unsynced.splice(0, count)) this.synced.write(at, bytes);
  }

  /** After a failed sync the system takes them for synced, and never writes them. */
  forgetUnsynced(): void {
    this.unsynced = [];
  }

  /** What is left after the machine has crashed: everything synced, and of each later write nothing, all or its beginning. */
  losePower(random: Random): void {
    for (const { at, bytes } of this.unsynced) {
      const kept = random.chance(0.4) ? 0 : random.chance(0.5) ? bytes.length : random.below(bytes.length + 1);
      if (kept > 0) this.synced.write(at, bytes.subarray(0, kept));
    }
    this.unsynced = [];
    this.visible = this.synced.copy();
  }

  /** Flips a bit of what was written last, but for a file's beginning: without that a node does not start until its user has said what is to be done. */
  flipBit(random: Random): void {
    const start = Math.max(this.beginning, Math.min(this.lastWrite, this.size - 1));
    if (start >= this.size) return;
    const [at, bit] = [start + random.below(this.size - start), random.below(8)];
    this.visible.flipBit(at, bit);
    this.synced = this.visible.copy();
  }
}

/** Bytes that become more. */
class GrowingBytes {
  size = 0;
  private buffer = new Uint8Array(0);

  /** Between the old end and `at` there are zeros. */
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

  copy(): GrowingBytes {
    const copy = new GrowingBytes();
    copy.write(0, this.buffer.subarray(0, this.size));
    return copy;
  }
}
