// Reads log entries by position from the segments of the on-disk log, both those from before a restart and those of
// this run. Only the file offset of each entry and a small cache of pages stay in memory.
//
// Reads are synchronous, because the core reads its log synchronously. They cover only the positions that the
// `MessageLog` retains, which the operating system has usually cached. archive.ts serves the evicted rumors.

import { lowerBound, setBounded } from '../../../core/collections.js';
import { PeersterError } from '../../../core/protocol/errors.js';
import type { Peer } from '../../../core/protocol/peer.js';
import type { EntryStore } from '../../../core/rumors/log.js';
import type { LogEntry } from '../../../core/rumors/log-entry.js';
import type { StorageClock } from '../storage-host.js';
import type { LogDisk, LogFile } from './log-disk.js';
import type { LogStore } from './log-store.js';
import type { SegmentInfo } from './read-log.js';
import { findRecordEnd, MAX_BODY_BYTES, MessageRecord, RECORD_FRAME_BYTES, withAcceptance } from './records.js';
import { readSalt, segmentName } from './segment.js';

/** A page consists of the records that start within one aligned range of this many bytes. */
const PAGE_BYTES = 32_768;
/** The last record of a page may extend beyond the page's range. */
const MAX_PAGE_BYTES = PAGE_BYTES + RECORD_FRAME_BYTES + MAX_BODY_BYTES;
const MAX_CACHED_PAGES = 128;

/** Consecutive entries in one segment. */
interface Span {
  readonly position: number;
  readonly salt: number;
  /** The file offset of each entry's record. */
  readonly offsets: number[];
  /** The whole segment, if it was read and verified at startup and is still in memory. */
  bytes: Uint8Array | undefined;
  /** The span's records without the rest of the segment, after retention has deleted the segment. */
  kept?: KeptRecords;
}

/** Records that were copied out of a segment, and the offset of each record in `bytes`. */
interface KeptRecords {
  readonly bytes: Uint8Array;
  readonly starts: Uint32Array;
}

/** An `EntryStore` that is backed by the segments of a log. */
export class StoredEntries implements EntryStore {
  /** The spans that contain retained entries, oldest first. */
  private readonly spans: Span[] = [];
  /** The cached pages by the position of their first entry. */
  private readonly pages = new Map<number, Uint8Array>();
  private readonly record = new MessageRecord();
  private source: DiskSource | undefined;
  /**
   * The segment that was read last. It stays open and is closed just before the next segment is opened, so that reads
   * succeed while the process has no free file descriptors.
   */
  private current: { readonly number: number; readonly file: LogFile } | undefined;
  private isClosed = false;

  constructor(
    private readonly peerOf: (address: string) => Peer,
    private readonly clock: Pick<StorageClock, 'fromWall'>,
  ) {}

  /** Adds an entry that was read at startup. Its segment stays in memory until `readFrom` is called. */
  restore(position: number, { bytes, at }: MessageRecord): void {
    if (this.spans.at(-1)?.bytes !== bytes) this.spans.push({ position, salt: readSalt(bytes), offsets: [], bytes });
    this.spans.at(-1)?.offsets.push(at - RECORD_FRAME_BYTES);
  }

  /** Frees the restored segments, and reads their entries and all later entries from the disk. */
  readFrom(source: DiskSource): void {
    this.source = source;
    const firstOnDisk = source.store.savedSegments[0]?.position ?? 0;
    for (const span of this.spans) if (span.position >= firstOnDisk) span.bytes = undefined;
    source.store.onAppended = (position, offset, salt) => {
      const last = this.spans.at(-1);
      if (last?.salt === salt && offset > (last.offsets.at(-1) as number)) last.offsets.push(offset);
      else this.spans.push({ position, salt, offsets: [offset], bytes: undefined });
    };
    source.store.onRemoving = (segment, endPosition) => this.keep(segment, endPosition);
    this.reserveDescriptor();
  }

  /** Closes the open segment. Later reads still work, but keep no file open. */
  close(): void {
    this.isClosed = true;
    this.closeSegment();
  }

  read(position: number): LogEntry {
    const { spans } = this;
    const span = spans[lowerBound(0, spans.length, (index) => (spans[index] as Span).position <= position) - 1];
    if (span === undefined || position >= span.position + span.offsets.length) throw this.fail('it was never written');
    const entry = this.seek(span, position - span.position).read();
    const receivedFrom = entry.receivedFrom === undefined ? undefined : this.peerOf(entry.receivedFrom);
    return withAcceptance(entry, receivedFrom, this.clock.fromWall(entry.at)) as LogEntry;
  }

  release(position: number): void {
    const [first] = this.spans;
    if (first !== undefined && first.position + first.offsets.length <= position) this.spans.shift();
  }

  private seek({ position, salt, offsets, bytes, kept }: Span, index: number): MessageRecord {
    if (kept !== undefined) return this.record.seek(kept.bytes, (kept.starts[index] as number) + RECORD_FRAME_BYTES);
    const offset = offsets[index] as number;
    if (bytes !== undefined) return this.record.seek(bytes, offset + RECORD_FRAME_BYTES);
    const indexFrom = (from: number): number => lowerBound(0, offsets.length, (at) => (offsets[at] as number) < from);
    const pageStart = offset - (offset % PAGE_BYTES);
    const first = indexFrom(pageStart);
    const at = offset - (offsets[first] as number);
    let page = this.pages.get(position + first);
    // A cached page lacks the records that were saved after it had been read.
    if (page === undefined || findRecordEnd(page, at, salt + offset) < 0) {
      const segment = this.source?.store.savedSegments.findLast((each) => each.position <= position);
      if (segment === undefined) throw this.fail('its segment has been deleted');
      const nextPage = offsets[indexFrom(pageStart + PAGE_BYTES)] ?? segment.end;
      page = this.load(segment, offsets[first] as number, Math.min(segment.end, nextPage, pageStart + MAX_PAGE_BYTES));
      if (findRecordEnd(page, at, salt + offset) < 0)
        throw this.fail(`${segmentName(segment.number)} is damaged at byte ${offset}`);
      setBounded(this.pages, position + first, page, MAX_CACHED_PAGES);
    }
    return this.record.seek(page, at + RECORD_FRAME_BYTES);
  }

  /** Copies the entries that the log still retains out of a segment that is about to be deleted. */
  private keep(segment: SegmentInfo, endPosition: number): void {
    try {
      for (const span of this.spans)
        if (span.position < endPosition && span.bytes === undefined) span.kept ??= this.copyRecords(segment, span);
    } catch {
      // The failure has been reported, which stops the node.
    }
    // A deleted file would occupy disk space for as long as it is open.
    if (this.current?.number !== segment.number) return;
    this.closeSegment();
    this.reserveDescriptor(segment);
  }

  /** Opens the newest segment, unless it is about to be deleted. */
  private reserveDescriptor(deleted?: SegmentInfo): void {
    const newest = this.source?.store.savedSegments.at(-1);
    try {
      if (newest !== undefined && newest.number !== deleted?.number && !this.isClosed) this.openSegment(newest.number);
    } catch {
      // The next read tries again, and reports a failure.
    }
  }

  private openSegment(number: number): LogFile {
    if (this.current?.number === number) return this.current.file;
    this.closeSegment();
    this.current = { number, file: (this.source as DiskSource).disk.open(segmentName(number)) };
    return this.current.file;
  }

  private closeSegment(): void {
    const { current } = this;
    this.current = undefined;
    current?.file.close();
  }

  /** Route rumors and metadata are left out, because the log's limits do not count them and they can fill a segment. */
  private copyRecords(segment: SegmentInfo, { salt, offsets }: Span): KeptRecords {
    const bytes = this.load(segment, 0, segment.end);
    const starts = new Uint32Array(offsets.length);
    let size = 0;
    for (const [index, offset] of offsets.entries()) {
      const end = findRecordEnd(bytes, offset, salt + offset);
      if (end < 0) throw this.fail(`${segmentName(segment.number)} is damaged at byte ${offset}`);
      starts[index] = size;
      bytes.copyWithin(size, offset, end);
      size += end - offset;
    }
    return { bytes: bytes.slice(0, size), starts };
  }

  private load({ number }: SegmentInfo, from: number, to: number): Uint8Array {
    try {
      const bytes = new Uint8Array(to - from);
      this.openSegment(number).read(from, bytes);
      return bytes;
    } catch (error) {
      throw this.fail(`${segmentName(number)}: ${(error as Error).message}`);
    } finally {
      if (this.isClosed) this.closeSegment();
    }
  }

  private fail(reason: string): PeersterError {
    const error = new PeersterError(
      'DISK_FAILED',
      `cannot read a message from the log: ${reason}; check the disk and run "peerster log check"`,
    );
    this.source?.onFailure(error);
    return error;
  }
}

interface DiskSource {
  readonly disk: LogDisk;
  readonly store: LogStore;
  /** Called if an entry cannot be read. */
  onFailure(error: PeersterError): void;
}
