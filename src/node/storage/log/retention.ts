// Decides when a log on a disk starts a new segment, and deletes its oldest segments.
//
// As in Kafka, a segment is deleted only if all of it is beyond a limit: its newest entry exceeds the age limit, or the
// later segments alone reach the size limit. On a full disk, it is enough that the whole log exceeds the size limit.
//
// If a segment has no summary and its last entry is damaged, the age of the segment counts from the start of the next
// segment, or from the restart if there is none. An age limit can therefore delete the segment late, but not early
// unless the clock has been set back.
//
// With an age limit, a segment grows to at most half the size of the saved segments before it, or to 128 KiB, so that
// its pending writes fit into the space that retention frees. An old segment is finished even without traffic, unless
// it is empty.

import type { Catalog } from './catalog.js';
import type { StoredSegment } from './index-file.js';
import type { LogDisk } from './log-disk.js';
import type { LogContents, SegmentInfo } from './read-log.js';
import { segmentName } from './segment.js';
import type { SegmentAges } from './segment-ages.js';

/**
 * Limits on how much of the log is kept on disk. Whole segments are deleted, oldest first. By default, nothing is
 * deleted.
 */
export interface Retention {
  /** Size of the log to keep, in bytes. The log exceeds it by up to one segment. */
  readonly bytes?: number | undefined;
  /** Minimum time to keep a message, in milliseconds. The message is deleted with its segment some time after that. */
  readonly age?: number | undefined;
}

export type DeletionReason = 'age' | 'size' | 'full disk';

/** The positions of the entries that retention is about to delete. `to` is exclusive. */
export interface Deletion {
  readonly from: number;
  readonly to: number;
  readonly reason: DeletionReason;
}

/** Returns whether retention ever deletes messages. */
export function hasLimit({ bytes = Number.POSITIVE_INFINITY, age = Number.POSITIVE_INFINITY }: Retention): boolean {
  return Number.isFinite(bytes) || Number.isFinite(age);
}

/** Size of a segment that the reserved disk space can always complete. */
export const SMALL_SEGMENT_BYTES = 131_072;
/** Default size at which a new segment is started. */
const DEFAULT_SEGMENT_BYTES = 33_554_432;
/**
 * Minimum ratio of a finished segment's size to the size of the snapshot at its start. This bounds the space that
 * snapshots take.
 */
const MIN_SEGMENT_TO_SNAPSHOT_RATIO = 8;
/** Number of segments into which a retention limit is divided, so that data is deleted in small increments. */
const MIN_RETAINED_SEGMENTS = 8;

/** The part of `LogStore` that retention uses. */
interface SegmentOwner {
  readonly catalog: Catalog<StoredSegment>;
  readonly ages: SegmentAges;
  readonly bytes: number;
  readonly unsavedBytes: number;
  readonly isOutOfSpace: boolean;
  getFirstKeptPosition(): number;
  onDeleting(deletion: Deletion): void;
  dropOldestSegment(onIndexRemoved: () => void): void;
}

/** Tracks the segments of a log, oldest first, and deletes the segments that exceed the retention limits. */
export class SegmentList {
  /** The newest segment that is on disk, and the file offset at which its saved records end. */
  lastSaved: Pick<SegmentInfo, 'number' | 'end'>;
  /** Total size of all segments except the newest. */
  finishedBytes: number;
  private readonly segments: SegmentInfo[];
  /**
   * Segment files to delete, oldest first. The order matters because recovery treats a gap between segments as
   * corruption.
   */
  private readonly removable: string[] = [];
  /**
   * Number of the newest `removable` segments whose index files still exist. Such a segment must wait, because a reader
   * takes an index without its segment for a sign that the segment was lost.
   */
  private indexedCount = 0;
  private isRemoving = false;
  /**
   * Whether the log directory has been synced since the node started. The sync makes any segment deletions from before
   * the restart durable.
   */
  private isDirectorySynced = false;
  private onClosed: (() => void) | undefined;
  /**
   * Size limit that lets an age limit free a full disk. A segment can be deleted only after all of its records are
   * written, so it must fit into the space of the segments before it, or into the reserved space.
   */
  private completableBytes = Number.POSITIVE_INFINITY;

  constructor(
    private readonly disk: LogDisk,
    private readonly retention: Retention,
    { segments, last }: LogContents,
  ) {
    this.lastSaved = { number: last?.number ?? 0, end: last?.at ?? 0 };
    this.segments = [...segments];
    this.finishedBytes = segments.slice(0, -1).reduce((sum, { bytes }) => sum + bytes, 0);
    this.updateCompletableBytes();
  }

  get nextNumber(): number {
    return (this.segments.at(-1)?.number ?? 0) + 1;
  }

  /** Registers a new segment, and records `previousBytes` as the final size of the preceding segment. */
  add(segment: Omit<SegmentInfo, 'bytes' | 'end'>, previousBytes: number): void {
    const previous = this.segments.pop();
    if (previous !== undefined) {
      this.segments.push({ ...previous, bytes: previousBytes, end: previousBytes });
      this.finishedBytes += previousBytes;
    }
    this.segments.push({ ...segment, bytes: 0, end: 0 });
  }

  /** Returns whether the newest segment has reached its size limit, or has messages and has reached its age limit. */
  isFull(bytes: number, snapshotBytes: number, endPosition: number, now: () => number): boolean {
    const { bytes: maxBytes = Number.POSITIVE_INFINITY, age } = this.retention;
    const limit = Math.max(
      // A segment should be much larger than its snapshot. But a larger segment retains more origins, which
      // enlarge the next snapshot and thus the next segment. A cap based on the retention size stops that growth.
      Math.min(MIN_SEGMENT_TO_SNAPSHOT_RATIO * snapshotBytes, Math.max(maxBytes / 4, 2 * snapshotBytes)),
      Math.min(DEFAULT_SEGMENT_BYTES, maxBytes / MIN_RETAINED_SEGMENTS, this.completableBytes),
    );
    if (bytes >= limit) return true;
    const { position, at } = this.segments.at(-1) as SegmentInfo;
    // Use the absolute difference. Otherwise, a wall clock that was set back would postpone the end of the segment.
    return age !== undefined && position < endPosition && Math.abs(now() - at) >= age / MIN_RETAINED_SEGMENTS;
  }

  /**
   * Deletes the segments that exceed the retention limits.
   *
   * @param now The monotonic time, in milliseconds.
   * @returns Whether the oldest segment remains only because the start of the next segment is not saved yet.
   */
  removeOld(now: number, store: SegmentOwner): boolean {
    store.ages.update(now);
    let isWaiting = false;
    for (let next = this.segments[1]; next !== undefined; next = this.segments[1]) {
      const reason = this.findReasonToDelete(now, store);
      if (reason === undefined) break;
      isWaiting = next.number > this.lastSaved.number;
      if (isWaiting) break;
      if (store.getFirstKeptPosition() < next.position) break;
      const oldest = this.segments.shift() as SegmentInfo;
      store.onDeleting({ from: oldest.position, to: next.position, reason });
      this.finishedBytes -= oldest.bytes;
      this.removable.push(segmentName(oldest.number));
      this.indexedCount++;
      store.dropOldestSegment(() => {
        this.indexedCount--;
        this.removeNext();
      });
    }
    this.updateCompletableBytes();
    this.removeNext();
    return isWaiting && !this.isRemoving && this.indexedCount === 0;
  }

  /** Returns the limit that the oldest segment exceeds, if any. */
  private findReasonToDelete(now: number, store: SegmentOwner): DeletionReason | undefined {
    const { bytes = Number.POSITIVE_INFINITY, age = Number.POSITIVE_INFINITY } = this.retention;
    if (store.ages.ageOf(store.catalog.segments[0] as StoredSegment, now) > age) return 'age';
    if (store.bytes <= bytes) return undefined;
    // The size limit deletes the oldest segment only if the saved records after it reach that limit. If unsaved records
    // counted, a crash after the deletion could leave less than the limit.
    if (store.bytes - store.unsavedBytes - (this.segments[0] as SegmentInfo).bytes >= bytes) return 'size';
    // A deletion in progress may free enough space.
    return store.isOutOfSpace && this.removable.length === 0 ? 'full disk' : undefined;
  }

  private updateCompletableBytes(): void {
    if (this.retention.age === undefined) return;
    const saved = this.segments.reduce(
      (sum, { number, bytes }) => sum + (number < this.lastSaved.number ? bytes : 0),
      0,
    );
    this.completableBytes = Math.max(SMALL_SEGMENT_BYTES, saved / 2);
  }

  /** Calls `onClosed` when pending deletions have finished or failed. Another process can then open the log safely. */
  close(onClosed: () => void): void {
    this.onClosed = onClosed;
    if (!this.isRemoving) onClosed();
  }

  /**
   * Deletes the next expired segment. A failed deletion is retried later.
   *
   * The directory is synced before the first deletion, because a killed process may have deleted older segments without
   * syncing. A power failure could bring such a segment back while a newer one stays deleted, and recovery would treat
   * the gap as corruption.
   */
  private removeNext(): void {
    const [name] = this.removable;
    if (name === undefined || this.isRemoving || this.removable.length === this.indexedCount) return;
    this.isRemoving = true;
    if (this.isDirectorySynced)
      this.disk.remove(name, (error) => this.onOperationDone(error, () => this.removable.shift()));
    else
      this.disk.commit(segmentName(this.lastSaved.number), (error) =>
        this.onOperationDone(error, () => (this.isDirectorySynced = true)),
      );
  }

  private onOperationDone(error: Error | null, act: () => void): void {
    this.isRemoving = false;
    if (error === null) {
      act();
      this.removeNext();
    }
    if (!this.isRemoving) this.onClosed?.();
  }
}
