// Reads the segments of a log on a disk, through one cache of pages and indexes (docs/design/log.md).

import { lowerBound } from '../../../core/collections.js';
import { PeersterError } from '../../../core/protocol/errors.js';
import { LIMITS } from '../../../core/protocol/limits.js';
import type { MemoryLimits } from '../../../core/protocol/memory-limits.js';
import type { LogEntry } from '../../../core/rumors/log-entry.js';
import type { DurableSegments, ReadMode } from '../../../core/rumors/log-segments.js';
import type { DeletedKeys } from '../../../core/rumors/log-selection.js';
import type { NodeStorageOptions } from '../storage-host.js';
import { loadDeletedKeys, recordDeletedKeys } from './deleted-keys.js';
import type { StoredSegment } from './index-file.js';
import { loadIndex, loadRange } from './load-segment.js';
import type { LogDisk } from './log-disk.js';
import type { LogStore } from './log-store.js';
import { CacheItem, ReadCache } from './read-cache.js';
import { findRecordEnd, MessageRecord, RECORD_FRAME_BYTES, type StoredEntry, withAcceptance } from './records.js';
import { segmentName } from './segment.js';
import type { SegmentIndex } from './segment-index.js';
import { SegmentReader } from './segment-reader.js';

const CACHE_BYTES = { min: 65_536, max: 33_554_432 };
/** Size of the cache for each entry that `maxLogEntries` allows, in bytes. */
const CACHE_BYTES_PER_ENTRY = 256;
/** A page has a sixteenth of the cache, up to this size. */
const MAX_PAGE_BYTES = 131_072;
const READ_AHEAD_PAGES = 3;

/** The saved records that start within one aligned range of a segment. A page can be read without the index. */
interface Page {
  readonly segment: StoredSegment;
  readonly position: number;
  /** The file offset of each record. */
  readonly offsets: Uint32Array;
  readonly item: CacheItem<Uint8Array>;
  hasBeenRead: boolean;
}

export class DiskSegments extends SegmentReader<StoredSegment> implements DurableSegments {
  onDeleted: DurableSegments['onDeleted'] = () => {};
  /** Called if an entry cannot be read. */
  onFailure: (error: PeersterError) => void = () => {};
  readonly deleted: DeletedKeys;
  readonly cache: ReadCache;
  /** The indexes and the pages that are cached or are being loaded. */
  private readonly indexes = new Map<StoredSegment, CacheItem<SegmentIndex>>();
  private readonly pages = new Map<StoredSegment, Set<Page>>();
  private lastPage: Page | undefined;
  private isStarting = false;
  private readonly record = new MessageRecord();

  constructor(
    private readonly disk: LogDisk,
    private readonly store: LogStore,
    private readonly options: Pick<NodeStorageOptions, 'clock' | 'peerOf' | 'limits'>,
  ) {
    super(store.catalog);
    this.cache = new ReadCache(cacheSizeFor(options.limits), options.clock);
    this.deleted = loadDeletedKeys(store, this.start);
    store.onRemoved = (segment) => this.onRemoved(segment);
    store.indexWriter.onFinished = (segment) => {
      if (this.catalog.segments.includes(segment))
        this.cache.put(this.indexItemOf(segment), segment.index as SegmentIndex);
      segment.index = undefined;
    };
  }

  get start(): number {
    return this.catalog.segments[0]?.position ?? this.end;
  }

  get end(): number {
    return this.store.end;
  }

  get size(): number {
    return this.catalog.segments.reduce((sum, { size }) => sum + size, 0);
  }

  /** Reads the last entry and the request keys of the last entries. The reads block, so call this only at startup. */
  readRecent(): { readonly tail: readonly LogEntry[]; readonly requestKeys: readonly number[] } {
    this.isStarting = true;
    const from = this.end - LIMITS.retryWindow;
    const requestKeys = this.catalog.segments
      .filter(({ end }) => end > from)
      .flatMap((segment) => this.indexOf(segment, 'cached')?.listRequestKeys(from - segment.position) ?? []);
    const last = this.start < this.end ? this.read(this.end - 1, 'cached') : undefined;
    this.isStarting = false;
    return { tail: last === undefined ? [] : [last], requestKeys };
  }

  whenReadable(position: number, callback: () => void): () => void {
    let awaited = this.requestMissing(position);
    if (awaited === undefined) return this.options.clock.after(0, callback);
    const check = (): void => {
      awaited = this.requestMissing(position);
      if (awaited === undefined) callback();
      else awaited.waiters.add(check);
    };
    awaited.waiters.add(check);
    return () => void awaited?.waiters.delete(check);
  }

  protected indexOf(segment: StoredSegment, mode: ReadMode): SegmentIndex | undefined {
    return segment.index ?? this.fetch(this.indexItemOf(segment), mode);
  }

  protected decode(position: number, mode: ReadMode): LogEntry | undefined {
    const page = this.pageAt(position, mode);
    const bytes = page && this.fetch(page.item, mode);
    if (page === undefined || bytes === undefined) return undefined;
    if (!page.hasBeenRead && startsLoads(mode) && !this.isBlocking(mode)) this.readAhead(page, mode);
    const offset = page.offsets[position - page.position] as number;
    const at = offset - (page.offsets[0] as number);
    if (findRecordEnd(bytes, at, page.segment.salt + offset) < 0) return this.onDamagedRecord(page.segment, offset);
    return this.toLogEntry(this.record.seek(bytes, at + RECORD_FRAME_BYTES).read());
  }

  private toLogEntry(entry: StoredEntry): LogEntry {
    const { peerOf, clock } = this.options;
    const receivedFrom = entry.receivedFrom === undefined ? undefined : peerOf(entry.receivedFrom);
    return withAcceptance(entry, receivedFrom, clock.fromWall(entry.at)) as LogEntry;
  }

  private onDamagedRecord(segment: StoredSegment, offset: number): undefined {
    this.onUnreadable(segment, new Error(`the record at byte ${offset} is damaged`));
  }

  private onUnreadable({ number }: StoredSegment, { message }: Error): void {
    const advice = 'check the disk and run "peerster log check"';
    this.onFailure(new PeersterError('DISK_FAILED', `cannot read ${segmentName(number)}: ${message}; ${advice}`));
  }

  // Loading.

  private isBlocking(mode: ReadMode): boolean {
    const { emulatedReads } = this.disk;
    return this.isStarting || emulatedReads === 'instant' || (emulatedReads === 'delayed' && mode === 'inspection');
  }

  private fetch<T>(item: CacheItem<T>, mode: ReadMode): T | undefined {
    if (item.value === undefined) this.load(item, mode);
    return this.cache.use(item);
  }

  private load(item: CacheItem, mode: ReadMode): void {
    if (this.isBlocking(mode)) this.cache.loadNow(item);
    else if (startsLoads(mode)) this.cache.request(item, mode);
  }

  /** Starts loading the next item that a client needs to read a position, and returns that item, if any. */
  private requestMissing(position: number): CacheItem | undefined {
    if (position < this.start || position >= this.store.readableEnd) return undefined;
    const item = this.pageAt(position, 'client')?.item ?? this.indexItemOf(this.catalog.segmentAt(position));
    this.load(item, 'client');
    return item.value === undefined ? item : undefined;
  }

  /** Requests the next pages if the previous page has been read, which indicates a sequential reader. */
  private readAhead(page: Page, mode: 'client' | 'peer'): void {
    page.hasBeenRead = true;
    if (this.findPage(page.position - 1)?.hasBeenRead !== true) return;
    let position = endOf(page);
    for (let count = 0; count < READ_AHEAD_PAGES && position < this.store.readableEnd; count++) {
      const segment = this.catalog.segmentAt(position);
      const index = this.indexOf(segment, 'cached');
      if (index === undefined) return this.cache.request(this.indexItemOf(segment), mode, false);
      const next = this.findPage(position) ?? this.addPage(segment, index, position);
      this.cache.request(next.item, mode, false);
      position = endOf(next);
    }
  }

  private indexItemOf(segment: StoredSegment): CacheItem<SegmentIndex> {
    let item = this.indexes.get(segment);
    if (item !== undefined) return item;
    item = new CacheItem<SegmentIndex>({
      load: () => loadIndex(this.disk, segment, (index) => this.store.indexWriter.replace(segment, index)),
      sizeOf: ({ bytes }) => bytes,
      onError: (error) => this.onUnreadable(segment, error),
      onDropped: () => this.indexes.delete(segment),
    });
    this.indexes.set(segment, item);
    return item;
  }

  /** Returns the page of a position, which may not be loaded yet. Returns undefined if the index is needed first. */
  private pageAt(position: number, mode: ReadMode): Page | undefined {
    const known = this.findPage(position);
    if (known !== undefined || !(startsLoads(mode) || this.isBlocking(mode))) return known;
    const segment = this.catalog.segmentAt(position);
    const index = this.indexOf(segment, mode);
    return index && (this.findPage(position) ?? this.addPage(segment, index, position));
  }

  private findPage(position: number): Page | undefined {
    if (this.lastPage !== undefined && contains(this.lastPage, position)) return this.lastPage;
    for (const page of this.pages.get(this.catalog.segmentAt(position)) ?? [])
      if (contains(page, position)) return (this.lastPage = page);
    return undefined;
  }

  private addPage(segment: StoredSegment, index: SegmentIndex, position: number): Page {
    const pageBytes = Math.min(MAX_PAGE_BYTES, this.cache.capacity >>> 4);
    const rows = Math.min(segment.end, this.store.readableEnd) - segment.position;
    const { first, offsets, end } = layOutPage(index, position - segment.position, rows, pageBytes);
    const pages = this.pages.get(segment) ?? new Set();
    const item = new CacheItem<Uint8Array>({
      load: () => loadRange(this.disk, segment.number, offsets[0] as number, end),
      sizeOf: ({ length }) => length + offsets.byteLength + PAGE_OVERHEAD_BYTES,
      onError: (error) => this.onUnreadable(segment, error),
      onDropped: () => {
        pages.delete(page);
        this.lastPage = undefined;
      },
    });
    const page: Page = { segment, position: segment.position + first, offsets, item, hasBeenRead: false };
    this.pages.set(segment, pages.add(page));
    return page;
  }

  // Retention.

  private onRemoved(segment: StoredSegment): void {
    recordDeletedKeys(this.store, this.deleted, segment);
    const lastIds = new Map<string, number>();
    for (const { origin, lastId } of [...segment.extents, ...segment.gaps])
      lastIds.set(origin, Math.max(lastId, lastIds.get(origin) ?? 0));
    this.onDeleted(lastIds);
    for (const { item } of this.pages.get(segment) ?? []) this.cache.drop(item);
    this.cache.drop(this.indexItemOf(segment));
    this.pages.delete(segment);
  }
}

/** Approximate memory use of the objects that describe a page, in bytes. */
const PAGE_OVERHEAD_BYTES = 1_024;

/** Returns the first row, the record offsets and the end offset of the page that contains `row`. */
function layOutPage(
  index: SegmentIndex,
  row: number,
  rows: number,
  pageBytes: number,
): { first: number; offsets: Uint32Array; end: number } {
  const rowFrom = (offset: number): number => lowerBound(0, rows, (each) => index.offsetAt(each) < offset);
  const start = index.offsetAt(row) - (index.offsetAt(row) % pageBytes);
  const first = rowFrom(start);
  const offsets = new Uint32Array(rowFrom(start + pageBytes) - first).map((_, at) => index.offsetAt(first + at));
  const { offset, size } = index.at(first + offsets.length - 1);
  return { first, offsets, end: offset + size };
}

function cacheSizeFor({ logEntries, logBytes }: Pick<MemoryLimits, 'logEntries' | 'logBytes'>): number {
  return Math.max(CACHE_BYTES.min, Math.min(CACHE_BYTES.max, logBytes / 2, logEntries * CACHE_BYTES_PER_ENTRY));
}

function startsLoads(mode: ReadMode): mode is 'client' | 'peer' {
  return mode === 'client' || mode === 'peer';
}

function endOf({ position, offsets }: Page): number {
  return position + offsets.length;
}

function contains(page: Page, position: number): boolean {
  return position >= page.position && position < endOf(page);
}
