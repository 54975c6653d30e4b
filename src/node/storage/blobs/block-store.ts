// Content-addressed storage for the blocks of shared files: chunks, metafiles and hash tree blocks.
//
// All blocks are stored in one append-only file of fixed-size slots (see volume.ts). Slots are grouped into pages,
// which are the unit of caching. A new block goes into a page in memory and is written to the file shortly afterward.
//
// Invariant: the slots below `savedSlots` are in the file, and the page of every other used slot is in memory.

import { CHUNK_BYTES } from '../../../core/files/blocks.js';
import { isDiskFullError, PeersterError } from '../../../core/protocol/errors.js';
import { OpenFile, writeFullySync } from './open-file.js';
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
 * Callbacks from the store to its node. They run in a microtask, so an exception in a callback crashes the process
 * instead of rejecting an unrelated write.
 */
interface StoreCallbacks {
  /** Called when the store can accept blocks again after applying backpressure. */
  onDrain(): void;
  /** Called when reading or writing the store's file fails. */
  onFailure(error: Error): void;
}

const CLOSED_ERROR = new Error('the node is closing');

interface Page {
  readonly bytes: Buffer;
  /** Pending read of this page. Undefined if the page is already loaded or is dirty. */
  loading?: Promise<void> | undefined;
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

  constructor(
    private readonly callbacks: StoreCallbacks,
    private readonly volume: Volume,
  ) {
    this.file = new OpenFile(volume.fd);
    this.slots = volume.slots;
    this.savedSlots = volume.slots;
  }

  /** Whether the store can accept more blocks. False while too many pages are waiting to be written. */
  get hasCapacity(): boolean {
    return this.unsavedPages < MAX_UNSAVED_PAGES;
  }

  /** Resolves when the store can accept more blocks. Rejects with DISK_FAILED. */
  async waitForCapacity(): Promise<void> {
    while (!this.hasCapacity) await this.saveSlots((this.firstUnsavedPage + 1) * SLOTS_PER_PAGE);
  }

  /**
   * Writes all blocks that have been added so far, so that they survive a process crash if the node has a data
   * directory.
   *
   * @throws DISK_FAILED. The blocks stay in memory, and the write is retried later.
   */
  async save(): Promise<void> {
    clearTimeout(this.saveTimer);
    this.saveTimer = undefined;
    await this.saveSlots(this.slots);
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
  async sync(): Promise<void> {
    await this.save();
    const { journal } = this.volume;
    if (journal !== undefined) await Promise.all([this.file.sync(), journal.sync()]).catch(throwUnwritable);
  }

  /**
   * Returns the locations of the given blocks, merging blocks in adjacent slots into one extent. Returns undefined if a
   * block is missing. Without packet loss, blocks arrive in order and usually form a single extent.
   */
  findExtents(hashes: Iterable<string>): readonly Extent[] | undefined {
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
    return this.volume.blocks.get(hash)?.bytes ?? -1;
  }

  /** Adds a block to the store, unless a block with the same hash is already stored. */
  put(hash: string, bytes: Uint8Array): void {
    const { blocks, journal } = this.volume;
    if (blocks.get(hash) !== undefined) return;
    const slot = this.slots++;
    blocks.set(hash, { slot, bytes: bytes.length });
    const page = this.pages.get(pageOf(slot)) ?? this.addPage(pageOf(slot));
    page.bytes.set(bytes, (slot % SLOTS_PER_PAGE) * CHUNK_BYTES);
    // Write errors are reported through `onFailure`.
    if (this.slots % SLOTS_PER_PAGE === 0) this.saveSlots(this.slots).catch(() => {});
    if (journal === undefined) return;
    journal.append(slot, bytes.length, hash);
    this.saveAfter(SAVE_DELAY_MS);
  }

  /**
   * Returns the block if it is in memory. Otherwise, returns undefined and later calls `onRead` with the block, or with
   * undefined if the block is missing or unreadable.
   */
  read(hash: string, onRead: (bytes: Uint8Array | undefined) => void): Uint8Array | undefined {
    const block = this.volume.blocks.get(hash);
    const bytes = block && this.peek(block);
    if (bytes !== undefined) return bytes;
    if (block === undefined || this.isClosed) setImmediate(onRead, undefined);
    else void this.load(pageOf(block.slot)).then(() => onRead(this.peek(block)));
    return undefined;
  }

  /**
   * Fills `target` with the data that starts at byte `from` of a slot and continues through the following slots. This
   * method is meant for bulk reads and does not add pages to the cache.
   *
   * @throws DISK_FAILED
   */
  async copy(slot: number, from: number, target: Buffer): Promise<void> {
    for (let done = 0; done < target.length; ) {
      const at = slot * CHUNK_BYTES + from + done;
      const part = target.subarray(done, done + PAGE_BYTES - (at % PAGE_BYTES));
      const page = this.pages.get(Math.floor(at / PAGE_BYTES));
      if (this.isClosed) throwUnreadable(CLOSED_ERROR);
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

  /** Writes all slots below `end` to the file. Rejects with DISK_FAILED. */
  private async saveSlots(end: number): Promise<void> {
    while (this.savedSlots < end && !this.isClosed)
      await (this.writing ??= this.writePage().finally(() => (this.writing = undefined)));
    if (this.isClosed) throwUnwritable(CLOSED_ERROR);
  }

  /** Writes the unsaved slots of the first dirty page. Rejects with DISK_FAILED. */
  private async writePage(): Promise<void> {
    const from = this.savedSlots;
    const end = this.endOfWrite(from);
    await this.file.write(this.unsavedBytes(from), from * CHUNK_BYTES).catch((error: Error) => {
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

  /** Loads a page into memory. The promise also resolves if the read fails, in which case the page is not cached. */
  private async load(number: number): Promise<void> {
    const cached = this.pages.get(number);
    if (cached !== undefined) return cached.loading;
    const page = this.addPage(number);
    page.loading = this.file.read(page.bytes, number * PAGE_BYTES).catch((error: Error) => {
      this.pages.delete(number);
      this.fail(error);
    });
    await page.loading;
    page.loading = undefined;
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
  throw new PeersterError('DISK_FAILED', `cannot write to the chunk store: ${error.message}${advice}`);
}

function throwUnreadable(error: Error): never {
  throw new PeersterError('DISK_FAILED', `cannot read from the chunk store: ${error.message}`);
}
