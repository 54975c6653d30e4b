// Writes the index files of a log in the background, one operation at a time.
//
// An index covers only saved records and is never synced. Nothing waits for it, and a failed write is harmless, because
// an index can be rebuilt from its segment.

import { EMPTY_INDEX_FILE, encodeIndex, type StoredSegment } from './index-file.js';
import type { IndexFiles } from './log-disk.js';
import type { SegmentIndex } from './segment-index.js';

/** Minimum interval between small writes, each of which opens, writes and closes the file in the thread pool. */
const WRITE_INTERVAL_MS = 100;
/** Number of pending rows, about 64 kB, that are written without regard to the interval. */
const BATCH_ROWS = 8_192;

/** Schedules a callback, and returns a function that cancels it. */
export type StartTimer = (ms: number, act: () => void) => () => void;

export class IndexWriter {
  /** Called when the writer no longer needs the index of a sealed segment. */
  onFinished = (segment: StoredSegment): void => void (segment.index = undefined);
  /** The segments whose index files are incomplete, oldest first. `progress` describes the first. */
  private readonly unfinished: StoredSegment[] = [];
  private progress = EMPTY_INDEX_FILE;
  private readonly operations: ((onDone: () => void) => void)[] = [];
  private savedEnd = 0;
  private isBusy = false;
  private isClosed = false;
  private cancelPause: (() => void) | undefined;
  private onClosed: (() => void) | undefined;

  /** @param after If undefined, rows are written as soon as they are saved. */
  constructor(
    private readonly files: IndexFiles,
    private after: StartTimer | undefined,
  ) {}

  /** Starts the index file of the newest segment, replacing any earlier file. */
  begin(segment: StoredSegment): void {
    this.unfinished.push(segment);
  }

  /** Reports that the entries below a position are saved. */
  onSaved(end: number): void {
    this.savedEnd = end;
    this.proceed();
  }

  /** Replaces the file of a sealed segment with an index that has been rebuilt. */
  replace(segment: StoredSegment, index: SegmentIndex): void {
    this.operations.push((onDone) => this.files.write(segment.number, 0, encodeIndex(segment, index).bytes, onDone));
    this.proceed();
  }

  /** Deletes the file of the oldest segment. */
  remove(segment: StoredSegment, onRemoved: () => void): void {
    this.operations.push((onDone) => {
      if (this.unfinished[0] === segment) this.finishFirst();
      this.files.remove(segment.number, () => {
        onRemoved();
        onDone();
      });
    });
    this.proceed();
  }

  /** Writes the pending rows, and then calls `onClosed`. */
  close(onClosed: () => void): void {
    if (this.isClosed) return onClosed();
    this.cancelPause?.();
    this.after = this.cancelPause = undefined;
    this.onClosed = onClosed;
    this.proceed();
  }

  private proceed(): void {
    if (this.isBusy || this.isClosed) return;
    const operation = this.operations.shift() ?? (this.isWriteDue ? this.writeRows : undefined);
    if (operation === undefined) {
      this.isClosed = this.onClosed !== undefined;
      return this.onClosed?.();
    }
    this.isBusy = true;
    operation(() => {
      this.isBusy = false;
      this.proceed();
    });
  }

  private get isWriteDue(): boolean {
    const [segment] = this.unfinished;
    if (segment === undefined) return false;
    const pending = this.savedEnd - segment.position - this.progress.rows;
    return this.isComplete(segment) || pending >= (this.cancelPause === undefined ? 1 : BATCH_ROWS);
  }

  private isComplete({ keys, end }: StoredSegment): boolean {
    return keys !== undefined && end <= this.savedEnd;
  }

  private readonly writeRows = (onDone: () => void): void => {
    const segment = this.unfinished[0] as StoredSegment;
    const isLast = this.isComplete(segment);
    const endRow = Math.min(this.savedEnd, segment.end) - segment.position;
    const { bytes, progress } = encodeIndex(segment, segment.index as SegmentIndex, this.progress, endRow);
    this.cancelPause ??= this.after?.(WRITE_INTERVAL_MS, () => {
      this.cancelPause = undefined;
      this.proceed();
    });
    this.files.write(segment.number, this.progress.bytes, bytes, (error) => {
      if (isLast) this.finishFirst();
      else if (error === null) this.progress = progress;
      else this.savedEnd = 0; // Try again after the next save.
      onDone();
    });
  };

  private finishFirst(): void {
    this.progress = EMPTY_INDEX_FILE;
    this.onFinished(this.unfinished.shift() as StoredSegment);
  }
}
