import { CHUNK_BYTES } from '../../../core/files/blocks.js';
import { isDiskFullError, PeersterError } from '../../../core/protocol/errors.js';
import { OpenFile, writeFullySync } from './open-file.js';
import { type Extent, PAGE_BYTES, PAGE_SLOTS, type Volume } from './volume.js';

/** Ms that a block of a data directory may be in memory only. */
const SAVE_AFTER = 250;
/** Ms until what could not be written is tried again: there may be room on the disk by then. */
const RETRY_AFTER = 1_000;
/** Pages kept in memory for readers, and pages that may wait to be written. */
const CACHED_PAGES = 4;
const MAX_UNSAVED_PAGES = 12;

/** What a store reports to its node, by `queueMicrotask`: what fails there ends the process, and is no error of who waits for a write. */
interface StoreCallbacks {
  /** There is space again. */
  onRoom(): void;
  /** The file cannot be written or read. */
  onFailure(error: Error): void;
}

const CLOSED = new Error('the node is closing');

interface Page {
  readonly bytes: Buffer;
  /** Resolves when `bytes` hold what the file holds; undefined where they do, or where the file is to hold what they do. */
  loading?: Promise<void> | undefined;
}

/**
 * The blocks of one node, by their hashes: chunks, metafiles and tree blocks. Its file has a slot for each, written from its beginning on; each is in memory
 * first, is written soon after, and is read back from its slot.
 *
 * Memory is a few pages of slots, whatever the size of the file, and they are used again and again: what is read must be used in the same turn of the event
 * loop. What cannot be written stays in memory, and is written when somebody asks for it again.
 */
export class BlockStore {
  /** Those in memory, the one that was used last at the end. All that are not saved are among them. */
  private readonly pages = new Map<number, Page>();
  /** Memory of evicted pages. */
  private readonly freeBuffers: Buffer[] = [];
  private readonly file: OpenFile;
  /** Slots that are taken, and how many of them the file has, from the first on. Both begin with a number of whole pages. */
  private slots: number;
  private savedSlots: number;
  /** One write at a time, as the system lets only one writer into a file anyway. */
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

  /** False while too much waits to be written. */
  get hasRoom(): boolean {
    return this.unsavedPages < MAX_UNSAVED_PAGES;
  }

  /** Resolves once there is space. Rejects with DISK_FAILED. */
  async waitForRoom(): Promise<void> {
    while (!this.hasRoom) await this.saveSlots((this.firstUnsavedPage + 1) * PAGE_SLOTS);
  }

  /**
   * Resolves once all that was kept so far is in the files, so that a data directory has it whatever ends the node. Rejects with DISK_FAILED; it
   * is kept in memory then, and tried again.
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

  /** The same for a machine that loses its power. Nothing of a nameless store outlives its node. */
  async sync(): Promise<void> {
    await this.save();
    const { journal } = this.volume;
    if (journal !== undefined) await Promise.all([this.file.sync(), journal.sync()]).catch(throwUnwritable);
  }

  /** In which slots of the store these blocks are; undefined where one is not there. Without losses on the way nearly every part is one extent. */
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

  /** -1 where the block is not there. */
  lengthOf(hash: string): number {
    return this.volume.blocks.get(hash)?.bytes ?? -1;
  }

  keep(hash: string, bytes: Uint8Array): void {
    const { blocks, journal } = this.volume;
    if (blocks.get(hash) !== undefined) return;
    const slot = this.slots++;
    blocks.set(hash, { slot, bytes: bytes.length });
    const page = this.pages.get(pageOf(slot)) ?? this.addPage(pageOf(slot));
    page.bytes.set(bytes, (slot % PAGE_SLOTS) * CHUNK_BYTES);
    if (this.slots % PAGE_SLOTS === 0) this.saveSlots(this.slots).catch(() => {}); // it was reported
    if (journal === undefined) return;
    journal.append(slot, bytes.length, hash);
    this.saveAfter(SAVE_AFTER);
  }

  /** The block if it is in memory; else it is given to `onRead`, undefined if it is not there or cannot be read. */
  read(hash: string, onRead: (bytes: Uint8Array | undefined) => void): Uint8Array | undefined {
    const block = this.volume.blocks.get(hash);
    const bytes = block && this.peek(block);
    if (bytes !== undefined) return bytes;
    if (block === undefined || this.isClosed) setImmediate(onRead, undefined);
    else void this.load(pageOf(block.slot)).then(() => onRead(this.peek(block)));
    return undefined;
  }

  /**
   * Copies what stands from byte `from` of a slot on into `target`: the block, and those in the slots after it. For long reads: no page is kept in memory for
   * them. Throws DISK_FAILED.
   */
  async copy(slot: number, from: number, target: Buffer): Promise<void> {
    for (let done = 0; done < target.length; ) {
      const at = slot * CHUNK_BYTES + from + done;
      const part = target.subarray(done, done + PAGE_BYTES - (at % PAGE_BYTES));
      const page = this.pages.get(Math.floor(at / PAGE_BYTES));
      if (this.isClosed) throwUnreadable(CLOSED);
      if (page !== undefined && page.loading === undefined) page.bytes.copy(part, 0, at % PAGE_BYTES);
      else await this.file.read(part, at).catch(throwUnreadable);
      done += part.length;
    }
  }

  /** Writes at once what must outlive the node. Resolves when its files are closed, and no read or write is pending. */
  close(): Promise<void> {
    const { journal, fd } = this.volume;
    this.isClosed = true;
    clearTimeout(this.saveTimer);
    try {
      for (let from = this.savedSlots; journal !== undefined && from < this.slots; from = this.endOfWrite(from))
        writeFullySync(fd, this.unsavedBytes(from), from * CHUNK_BYTES);
      journal?.save();
    } catch {
      // Too late to report it: missing blocks are downloaded again.
    }
    journal?.close();
    return this.file.close();
  }

  private get firstUnsavedPage(): number {
    return pageOf(this.savedSlots);
  }

  private get unsavedPages(): number {
    return Math.ceil(this.slots / PAGE_SLOTS) - this.firstUnsavedPage;
  }

  /** What fails is reported to the node. */
  private saveAfter(ms: number): void {
    if (!this.isClosed) this.saveTimer ??= setTimeout(() => void this.save().catch(() => {}), ms).unref();
  }

  private fail(error: Error): void {
    if (this.isClosed) return;
    this.saveAfter(RETRY_AFTER);
    queueMicrotask(() => this.callbacks.onFailure(error));
  }

  /** Resolves once the file has all slots before this one. Rejects with DISK_FAILED. */
  private async saveSlots(end: number): Promise<void> {
    while (this.savedSlots < end && !this.isClosed)
      await (this.writing ??= this.writePage().finally(() => (this.writing = undefined)));
    if (this.isClosed) throwUnwritable(CLOSED);
  }

  /** Writes the first page that is not saved, or what there is of it. Rejects with DISK_FAILED. */
  private async writePage(): Promise<void> {
    const from = this.savedSlots;
    const end = this.endOfWrite(from);
    await this.file.write(this.unsavedBytes(from), from * CHUNK_BYTES).catch((error: Error) => {
      this.fail(error);
      throwUnwritable(error);
    });
    const { hasRoom } = this;
    this.savedSlots = end;
    this.evictPages();
    if (!hasRoom && this.hasRoom) queueMicrotask(() => this.callbacks.onRoom());
  }

  /** The slot after those that are written together with this one. */
  private endOfWrite(slot: number): number {
    return Math.min(this.slots, (pageOf(slot) + 1) * PAGE_SLOTS);
  }

  private unsavedBytes(slot: number): Buffer {
    const { bytes } = this.pages.get(pageOf(slot)) as Page;
    return bytes.subarray(
      (slot % PAGE_SLOTS) * CHUNK_BYTES,
      (this.endOfWrite(slot) - pageOf(slot) * PAGE_SLOTS) * CHUNK_BYTES,
    );
  }

  /** The block if it is in memory. Files are mostly read in order, and the disk takes longer than its reader: the next page is read ahead. */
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
    const from = (slot % PAGE_SLOTS) * CHUNK_BYTES;
    return page.bytes.subarray(from, from + bytes);
  }

  /** Resolves once a page is in memory, or cannot be read. */
  private async load(number: number): Promise<void> {
    const known = this.pages.get(number);
    if (known !== undefined) return known.loading;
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

  /** Gives up the pages that were used least of late, if there are too many. Their memory is reused only after this turn: its readers may still use it. */
  private evictPages(): void {
    for (const [number, { bytes, loading }] of this.pages) {
      if (this.pages.size <= CACHED_PAGES + this.unsavedPages) return;
      if (loading !== undefined || number >= this.firstUnsavedPage || number === this.lastReadPage) continue;
      this.pages.delete(number);
      setImmediate(() => this.freeBuffers.push(bytes));
    }
  }
}

/** The page that a slot is in. */
function pageOf(slot: number): number {
  return Math.floor(slot / PAGE_SLOTS);
}

function throwUnwritable(error: Error): never {
  const advice = isDiskFullError(error) ? '; free up disk space' : '';
  throw new PeersterError('DISK_FAILED', `cannot write to the chunk store: ${error.message}${advice}`);
}

function throwUnreadable(error: Error): never {
  throw new PeersterError('DISK_FAILED', `cannot read from the chunk store: ${error.message}`);
}
