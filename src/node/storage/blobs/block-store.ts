// Content-addressed storage for the blocks of shared files: chunks, metafiles and hash tree blocks.
//
// All blocks are stored in one file of fixed-size slots (see volume.ts). Slots are grouped into pages,
// which are the unit of caching. A new block goes into a page in memory and is written to the file shortly afterward.
//
// New blocks are appended. `collectGarbage` removes the blocks that have no references and that its caller does not
// mark. Once enough slots are free, it compacts the file by moving the last blocks into them. A block is synced in its
// new slot before the journal refers to that slot, and the file is truncated last, so a crash at any point loses no
// block that is in use.
//
// Invariant: the slots below `savedSlots` are in the file, and the page of every other used slot is in memory.
//
// A compaction or `close` can start at any `await`. Only code inside `withStableSlots` may keep a slot number across an
// `await`. Other code must look up the block again.

import { tmpdir } from 'node:os';
import { lowerBound } from '../../../core/collections.js';
import { CHUNK_BYTES } from '../../../core/hashing/blocks.js';
import { PeersterError } from '../../../core/protocol/errors.js';
import { describeDiskError, isDiskFullError } from '../../../system/disk-full.js';
import { OpenFile, writeFullySync } from '../../../system/open-file.js';
import { type Extent, PAGE_BYTES, SLOTS_PER_PAGE, type Volume } from './volume.js';

/** Maximum delay before a new block is written to the data directory. */
const SAVE_DELAY_MS = 250;
/** Delay before a failed write is retried, in case disk space has been freed. */
const RETRY_DELAY_MS = 1_000;
/** Number of clean pages that are cached for readers. */
const MAX_CACHED_PAGES = 4;
/** Number of dirty pages at which the store applies backpressure. */
const MAX_UNSAVED_PAGES = 12;
/**
 * Fraction and number (64 MiB) of freed slots, either of which starts a compaction. A compaction rewrites the whole
 * index and the whole journal, so deleting a small file from a large store must not start one each time.
 */
const COMPACTION_THRESHOLD = { fraction: 1 / 128, slots: 8_192 };

/**
 * Callbacks from the store to its node. They run in a microtask, so an exception in a callback crashes the process
 * instead of rejecting an unrelated write.
 */
interface StoreCallbacks {
  /** Called when the store can accept blocks again after applying backpressure. */
  onDrain(): void;
  /** Called when reading or writing the store's file fails. */
  onFailure(error: Error): void;
}

const ERASED_SLOT = Buffer.alloc(CHUNK_BYTES);

interface Page {
  readonly bytes: Buffer;
  /** Pending read of this page, which resolves to false if it fails. Undefined if the page is loaded or is dirty. */
  loading?: Promise<boolean> | undefined;
}

/**
 * Stores one node's blocks by hash, with a small page cache in front of the file.
 *
 * Page buffers are reused, so the bytes that `read` returns are valid only during the current event-loop iteration.
 * Blocks that cannot be written stay in memory until a retry succeeds.
 */
export class BlockStore {
  /** Pages in memory by page number, ordered from least to most recently used. Includes all dirty pages. */
  private readonly pages = new Map<number, Page>();
  /** Buffers of evicted pages, which are available for reuse. */
  private readonly freeBuffers: Buffer[] = [];
  private readonly file: OpenFile;
  /** Number of block slots in use. At startup, this number corresponds to a whole number of pages. */
  private slots: number;
  /** Number of slots that have been written to the file, counted from the first slot. */
  private savedSlots: number;
  /**
   * The write in progress. Writes are serialized because the operating system allows only one writer per file at a time
   * anyway.
   */
  private writing: Promise<void> | undefined;
  private lastReadPage = -1;
  private saveTimer: NodeJS.Timeout | undefined;
  private isClosed = false;
  /** One byte per slot, which is 1 if the block is in use. Defined only during the mark phase of a collection. */
  private marks: Uint8Array | undefined;
  /** Number of blocks that have been removed since the last compaction. */
  private removedCount = 0;
  /** Resolves when the compaction in progress ends. Until then, reads wait and new blocks stay in `postponed`. */
  private compaction: Promise<void> | undefined;
  private readonly postponed = new Map<string, Uint8Array>();
  /** The operations that depend on the current slots. A compaction waits for them. */
  private readonly operations = new Set<Promise<unknown>>();

  constructor(
    private readonly callbacks: StoreCallbacks,
    private readonly volume: Volume,
  ) {
    this.file = new OpenFile(volume.fd);
    this.slots = volume.slots;
    this.savedSlots = volume.slots;
  }

  /** Whether the store can accept more blocks. False during a compaction and while too many pages are unsaved. */
  get hasCapacity(): boolean {
    return this.compaction === undefined && this.unsavedPages < MAX_UNSAVED_PAGES;
  }

  /** Resolves when the store can accept more blocks. Rejects with DISK_FAILED. */
  async waitForCapacity(): Promise<void> {
    while (!this.hasCapacity)
      await this.withStableSlots(() => this.saveSlots((this.firstUnsavedPage + 1) * SLOTS_PER_PAGE));
  }

  /**
   * Writes all blocks that have been added so far, so that they survive a process crash if the node has a data
   * directory.
   *
   * @throws DISK_FAILED. The blocks stay in memory, and the write is retried later.
   */
  save(): Promise<void> {
    return this.withStableSlots(() => this.saveAll());
  }

  private async saveAll(): Promise<void> {
    clearTimeout(this.saveTimer);
    this.saveTimer = undefined;
    await this.saveSlots(this.slots);
    this.checkOpen();
    try {
      this.volume.journal?.save();
    } catch (error) {
      this.fail(error as Error);
      throwUnwritable(error as Error);
    }
  }

  /**
   * Writes all blocks and syncs them to disk, so that they survive a power failure. A temporary store is not synced.
   */
  sync(): Promise<void> {
    return this.withStableSlots(async () => {
      await this.saveAll();
      const { journal } = this.volume;
      this.checkOpen();
      if (journal !== undefined) await Promise.all([this.file.sync(), journal.sync()]).catch(throwUnwritable);
    });
  }

  /**
   * Concatenates blocks in `target`, and returns the part of `target` that they fill. Does not add pages to the cache.
   *
   * @throws DISK_FAILED if a block is missing or unreadable.
   */
  readBlocks(
    hashes: readonly string[],
    target: Buffer = Buffer.allocUnsafe(hashes.length * CHUNK_BYTES),
  ): Promise<Buffer> {
    return this.withStableSlots(async () => {
      let end = 0;
      for (const { slot, bytes } of this.findExtents(hashes) ?? throwMissing())
        await this.copy(slot, 0, target.subarray(end, (end += bytes)));
      return target.subarray(0, end);
    });
  }

  /** Changes the reference count of a block. Must not be called during a compaction. Throws DISK_FAILED. */
  addReferences(hash: string, count: number): void {
    const { blocks } = this.volume;
    blocks.addReferences((blocks.get(hash) ?? throwMissing()).slot, count);
  }

  clearReferences(): void {
    this.volume.blocks.clearReferences();
  }

  /**
   * Removes the blocks that are not in use, and shrinks the file if enough slots are free. Collections must not overlap.
   *
   * @param mark Must call `lengthOf` for every block that is in use and has no references. Blocks that other callers
   *   look up or add in the meantime are also kept, so downloads and uploads can continue.
   * @throws DISK_FAILED
   */
  async collectGarbage(mark: () => Promise<void>): Promise<void> {
    const marks = (this.marks = new Uint8Array(this.slots));
    try {
      await mark();
    } finally {
      // No `await` may separate this line from the sweep, because a block that is looked up in between would be lost.
      this.marks = undefined;
    }
    this.checkOpen();
    const { blocks } = this.volume;
    const removed = blocks.removeUnreferenced((slot) => marks[slot] === 0);
    this.removedCount += removed.length;
    // Slots are also free after a restart, but no compaction can release the padding of the last page.
    const freed = Math.max(this.removedCount, this.slots - blocks.size - (SLOTS_PER_PAGE - 1));
    if (freed === 0) return;
    const isDue = freed >= Math.min(COMPACTION_THRESHOLD.fraction * this.slots, COMPACTION_THRESHOLD.slots);
    // If erasing fails, the disk may be full, and then even a small compaction helps.
    if (!isDue && (await this.erase(removed))) return;
    this.checkOpen();
    const work = this.compact();
    this.compaction = work.catch(() => {}).then(() => this.endCompaction());
    await this.compaction;
    await work.catch((error: Error) => {
      this.checkOpen();
      return error instanceof PeersterError ? Promise.reject(error) : throwUnwritable(error);
    });
  }

  /**
   * Returns the locations of the given blocks, merging blocks in adjacent slots into one extent. Returns undefined if a
   * block is missing. Without packet loss, blocks arrive in order and usually form a single extent.
   */
  private findExtents(hashes: Iterable<string>): readonly Extent[] | undefined {
    const extents: { slot: number; bytes: number }[] = [];
    for (const hash of hashes) {
      const block = this.volume.blocks.get(hash);
      if (block === undefined) return undefined;
      const last = extents.at(-1);
      if (last !== undefined && last.bytes === (block.slot - last.slot) * CHUNK_BYTES) last.bytes += block.bytes;
      else extents.push({ ...block });
    }
    return extents;
  }

  /** Returns the size of a block in bytes, or -1 if the block is not stored. */
  lengthOf(hash: string): number {
    const block = this.volume.blocks.get(hash);
    if (block === undefined) return this.postponed.get(hash)?.length ?? -1;
    this.marks?.fill(1, block.slot, block.slot + 1);
    return block.bytes;
  }

  /** Adds a block to the store, unless a block with the same hash is already stored. */
  put(hash: string, bytes: Uint8Array): void {
    const { blocks, journal } = this.volume;
    if (this.lengthOf(hash) >= 0) return;
    if (this.compaction !== undefined) return void this.postponed.set(hash, new Uint8Array(bytes));
    const slot = this.slots++;
    blocks.set(hash, { slot, bytes: bytes.length });
    const page = this.pages.get(pageOf(slot)) ?? this.addPage(pageOf(slot));
    page.bytes.set(bytes, (slot % SLOTS_PER_PAGE) * CHUNK_BYTES);
    // Write errors are reported through `onFailure`.
    if (this.slots % SLOTS_PER_PAGE === 0) this.withStableSlots(() => this.saveSlots(this.slots)).catch(() => {});
    if (journal === undefined) return;
    journal.append(slot, bytes.length, hash);
    this.saveAfter(SAVE_DELAY_MS);
  }

  /**
   * Returns the block if it is in memory. Otherwise, returns undefined and later calls `onRead` with the block, or with
   * undefined if the block is missing or unreadable.
   */
  read(hash: string, onRead: (bytes: Uint8Array | undefined) => void): Uint8Array | undefined {
    // Start over after each wait, because the block may have moved, or another reader may have evicted its page.
    const retry = (): void => {
      const cached = this.read(hash, onRead);
      if (cached !== undefined) onRead(cached);
    };
    if (this.compaction !== undefined) {
      void this.compaction.then(retry);
      return undefined;
    }
    const block = this.volume.blocks.get(hash);
    const bytes = block && this.peek(block);
    if (bytes !== undefined) return bytes;
    if (block === undefined || this.isClosed) setImmediate(onRead, undefined);
    else void this.load(pageOf(block.slot)).then((isLoaded) => (isLoaded ? retry() : onRead(undefined)));
    return undefined;
  }

  /**
   * Fills `target` with the data that starts at byte `from` of a slot and continues through the following slots. This
   * method is meant for bulk reads and does not add pages to the cache.
   *
   * @throws DISK_FAILED
   */
  async copy(slot: number, from: number, target: Buffer): Promise<void> {
    for (let done = 0; done < target.length;) {
      const at = slot * CHUNK_BYTES + from + done;
      const part = target.subarray(done, done + PAGE_BYTES - (at % PAGE_BYTES));
      const page = this.pages.get(Math.floor(at / PAGE_BYTES));
      this.checkOpen();
      if (page !== undefined && page.loading === undefined) page.bytes.copy(part, 0, at % PAGE_BYTES);
      else await this.file.read(part, at).catch(throwUnreadable);
      done += part.length;
    }
  }

  /**
   * Synchronously writes any unsaved blocks of a persistent store, then closes the file. Resolves when all pending I/O
   * has finished.
   */
  close(): Promise<void> {
    const { journal, fd } = this.volume;
    this.isClosed = true;
    if (this.compaction !== undefined) return this.compaction.then(() => this.close());
    clearTimeout(this.saveTimer);
    try {
      for (let from = this.savedSlots; journal !== undefined && from < this.slots; from = this.endOfWrite(from))
        writeFullySync(fd, this.unsavedBytes(from), from * CHUNK_BYTES);
      journal?.save();
    } catch {
      // The store is closing, so the write error cannot be reported. The unsaved blocks will be downloaded again.
    }
    journal?.close();
    return this.file.close();
  }

  /** Runs an operation once no compaction is in progress, and delays new compactions until the operation ends. */
  private async withStableSlots<T>(start: () => Promise<T>): Promise<T> {
    while (this.compaction !== undefined) await this.compaction;
    const operation = start();
    this.operations.add(operation);
    try {
      return await operation;
    } finally {
      this.operations.delete(operation);
    }
  }

  /**
   * Overwrites free slots, which must be in ascending order, so that a restart does not find their blocks again. Returns
   * false if a write fails.
   */
  private async erase(slots: readonly number[]): Promise<boolean> {
    try {
      for (const slot of slots) {
        await this.saveSlots(slot + 1);
        await this.file.write(ERASED_SLOT, slot * CHUNK_BYTES);
      }
      return true;
    } catch {
      return false;
    }
  }

  /** Moves all blocks to the start of the file. */
  private async compact(): Promise<void> {
    const { blocks, journal } = this.volume;
    // Drop the entries of removed blocks first. They would come back to life when their slots are used again.
    blocks.remap((slot) => slot);
    const used = blocks.listUsedSlots();
    await Promise.allSettled([...this.operations, ...Array.from(this.pages.values(), ({ loading }) => loading)]);
    // If the last compaction replaced the journal but could not sync the directory, a power failure can bring back the
    // old journal. Finish that sync first, because the old journal may refer to slots that this compaction frees.
    await journal?.syncReplacement();
    // Release the end of the file first, because the remaining steps need some space on a full disk.
    const end = (used.at(-1) ?? -1) + 1;
    await this.saveSlots(end);
    await this.truncate(end);
    const targets = await this.moveBlocks(used);
    const newSlotOf = (slot: number): number => targets.get(slot) ?? slot;
    if (journal !== undefined) await this.file.sync();
    await journal?.replace(blocks, used.length, newSlotOf);
    if (targets.size > 0) blocks.remap(newSlotOf);
    await journal?.syncReplacement();
    if (targets.size > 0) await this.truncate(used.length);
    this.removedCount = 0;
  }

  /** Copies the blocks after the first `used.length` slots into the free slots. Returns the new slots by old slot. */
  private async moveBlocks(used: readonly number[]): Promise<ReadonlyMap<number, number>> {
    const firstMoved = lowerBound(0, used.length, (index) => (used[index] as number) < used.length);
    const free: number[] = [];
    for (let slot = 0, next = 0; slot < used.length; slot++) {
      if (used[next] === slot) next++;
      else free.push(slot);
    }
    const moved = used.slice(firstMoved);
    const buffer = Buffer.allocUnsafe(PAGE_BYTES);
    for (let at = 0, count = 1; at < moved.length; at += count) {
      const [from, to] = [moved[at] as number, free[at] as number];
      count = 1;
      while (count < SLOTS_PER_PAGE && moved[at + count] === from + count && free[at + count] === to + count) count++;
      this.checkOpen();
      const blocks = buffer.subarray(0, count * CHUNK_BYTES);
      await this.file.read(blocks, from * CHUNK_BYTES);
      await this.file.write(blocks, to * CHUNK_BYTES);
    }
    return new Map(moved.map((slot, at) => [slot, free[at] as number]));
  }

  /** Discards the slots from `end` on, and pads the file with zeros to a whole page. Earlier slots must be saved. */
  private async truncate(end: number): Promise<void> {
    this.pages.clear();
    this.slots = this.savedSlots = Math.ceil(end / SLOTS_PER_PAGE) * SLOTS_PER_PAGE;
    await this.file.truncate(end * CHUNK_BYTES);
    await this.file.truncate(this.slots * CHUNK_BYTES);
  }

  private endCompaction(): void {
    this.compaction = undefined;
    const postponed = [...this.postponed];
    this.postponed.clear();
    for (const [hash, bytes] of postponed) this.put(hash, bytes);
    if (this.hasCapacity) queueMicrotask(() => this.callbacks.onDrain());
  }

  /** Throws CLOSED if the store is closed. A stop that interrupts a call is not a failure of the disk. */
  checkOpen(): void {
    if (this.isClosed) throw new PeersterError('CLOSED', 'the node is closing');
  }

  private get firstUnsavedPage(): number {
    return pageOf(this.savedSlots);
  }

  private get unsavedPages(): number {
    return Math.ceil(this.slots / SLOTS_PER_PAGE) - this.firstUnsavedPage;
  }

  /** Schedules a save unless one is already scheduled. Errors are reported through `onFailure`. */
  private saveAfter(ms: number): void {
    if (!this.isClosed) this.saveTimer ??= setTimeout(() => void this.save().catch(() => {}), ms).unref();
  }

  private fail(error: Error): void {
    if (this.isClosed) return;
    this.saveAfter(RETRY_DELAY_MS);
    queueMicrotask(() => this.callbacks.onFailure(error));
  }

  /**
   * Writes the used slots below `end` to the file. `end` may exceed the number of used slots. Rejects with DISK_FAILED.
   */
  private async saveSlots(end: number): Promise<void> {
    while (this.savedSlots < Math.min(end, this.slots) && !this.isClosed)
      await (this.writing ??= this.writePage().finally(() => (this.writing = undefined)));
    this.checkOpen();
  }

  /** Writes the unsaved slots of the first dirty page. Rejects with DISK_FAILED. */
  private async writePage(): Promise<void> {
    const from = this.savedSlots;
    const end = this.endOfWrite(from);
    await this.file.write(this.unsavedBytes(from), from * CHUNK_BYTES).catch((error: Error) => {
      // The file of a temporary volume has no name, so the user could not tell which disk is full.
      if (this.volume.journal === undefined) error.message += ` (in the temporary directory ${tmpdir()})`;
      this.fail(error);
      throwUnwritable(error);
    });
    const { hasCapacity: hadCapacity } = this;
    this.savedSlots = end;
    this.evictPages();
    if (!hadCapacity && this.hasCapacity) queueMicrotask(() => this.callbacks.onDrain());
  }

  /** Returns the exclusive end of a write that starts at `slot`. A write never crosses a page boundary. */
  private endOfWrite(slot: number): number {
    return Math.min(this.slots, (pageOf(slot) + 1) * SLOTS_PER_PAGE);
  }

  private unsavedBytes(slot: number): Buffer {
    const { bytes } = this.pages.get(pageOf(slot)) as Page;
    return bytes.subarray(
      (slot % SLOTS_PER_PAGE) * CHUNK_BYTES,
      (this.endOfWrite(slot) - pageOf(slot) * SLOTS_PER_PAGE) * CHUNK_BYTES,
    );
  }

  /**
   * Returns the block if its page is in memory. Also prefetches the next page, because files are usually read
   * sequentially and the disk is slower than the reader.
   */
  private peek({ slot, bytes }: Extent): Uint8Array | undefined {
    const number = pageOf(slot);
    const page = this.pages.get(number);
    if (page === undefined || page.loading !== undefined || this.isClosed) return undefined;
    if (number !== this.lastReadPage) {
      this.lastReadPage = number;
      this.pages.delete(number);
      this.pages.set(number, page);
      this.evictPages();
      if (number + 1 < pageOf(this.slots)) void this.load(number + 1);
    }
    const from = (slot % SLOTS_PER_PAGE) * CHUNK_BYTES;
    return page.bytes.subarray(from, from + bytes);
  }

  /** Loads a page into memory. Resolves to false if the read fails, in which case the page is not cached. */
  private load(number: number): Promise<boolean> {
    const cached = this.pages.get(number);
    if (cached !== undefined) return cached.loading ?? Promise.resolve(true);
    const page = this.addPage(number);
    page.loading = this.file.read(page.bytes, number * PAGE_BYTES).then(
      () => {
        page.loading = undefined;
        return true;
      },
      (error: Error) => {
        this.pages.delete(number);
        this.fail(error);
        return false;
      },
    );
    return page.loading;
  }

  private addPage(number: number): Page {
    const page = { bytes: this.freeBuffers.pop() ?? Buffer.alloc(PAGE_BYTES) };
    this.pages.set(number, page);
    return page;
  }

  /**
   * Evicts the least recently used clean pages if the cache is over its limit. Their buffers are not reused until the
   * end of the event-loop iteration, because readers may still refer to them.
   */
  private evictPages(): void {
    for (const [number, { bytes, loading }] of this.pages) {
      if (this.pages.size <= MAX_CACHED_PAGES + this.unsavedPages) return;
      if (loading !== undefined || number >= this.firstUnsavedPage || number === this.lastReadPage) continue;
      this.pages.delete(number);
      setImmediate(() => this.freeBuffers.push(bytes));
    }
  }
}

/** Returns the number of the page that contains a slot. */
function pageOf(slot: number): number {
  return Math.floor(slot / SLOTS_PER_PAGE);
}

function throwUnwritable(error: Error): never {
  const advice = isDiskFullError(error) ? '; free up disk space' : '';
  throw new PeersterError('DISK_FAILED', `cannot write to the chunk store: ${describeDiskError(error)}${advice}`);
}

function throwMissing(): never {
  throwUnreadable(new Error('a chunk is missing'));
}

function throwUnreadable(error: Error): never {
  throw new PeersterError('DISK_FAILED', `cannot read from the chunk store: ${error.message}`);
}
