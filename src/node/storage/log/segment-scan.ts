// Reads the records of one segment, and decides what its invalid bytes mean. See read-log.ts for the terms.
//
// In a sealed segment, the next segment states where the valid data ends, so invalid bytes before that offset are
// damage. In the newest segment, they can also be a write that a crash has interrupted. Suppose that the records of the
// messages 1..6 are intact, and that invalid bytes follow:
//
//   Evidence                                              Verdict              Result
//   The index has a row for message 7 at that offset.     Damage               7 keeps its position.
//   None, and the file ends in the middle of a group.     Interrupted write    The log ends after 6.
//   None, but the group is complete and could contain 7.  Possible data loss   The log ends after 6, with a reason.
//
// Read `SegmentScan.read` first. `findEndOfSavedDamage` lists all kinds of evidence, `skipDamage` handles damage, and
// `checkTrailingBytes` chooses between the other two verdicts.

import type { EntrySummary } from '../../../core/rumors/log-entry.js';
import { toIndexRow } from './catalog.js';
import type { StoredSegment } from './index-file.js';
import { completeRows, identifyRows, loadStoredRows } from './load-segment.js';
import type { LogDisk } from './log-disk.js';
import { isSameBoot, type LogState, mayHaveLostUnsyncedWrites, readSnapshot } from './log-state.js';
import { readNow } from './read-cache.js';
import { GROUP_HEADER_BYTES, RecordKind, type StoredEntry } from './records.js';
import { RepairFile } from './repair-file.js';
import { scanRecords } from './scan-file.js';
import { Segment, segmentName } from './segment.js';
import type { ChainedSegment } from './segment-chain.js';
import { gapInPlaceOf, type IndexRow, type SegmentIndex } from './segment-index.js';

/** Receives the contents of a log while the log is being read. */
export interface LogVisitor {
  /**
   * Called for each entry. A damaged entry reads as its copy from the repair file, or else as a gap. `record` is valid
   * only during the call. `position` is undefined for a route rumor.
   */
  onMessage(record: { read(): StoredEntry }, position: number | undefined): void;
  /** Called before the entries of a damaged range. `isRepaired` means that it has entries, and that all have copies. */
  onDamage?(range: DamagedRange, isRepaired: boolean): void;
}

/** Saved bytes of a segment that are unreadable or missing. */
export interface DamagedRange {
  /** Number of the segment. */
  readonly number: number;
  /** The file offsets of the first byte, and of the byte after the range. */
  readonly from: number;
  readonly to: number;
  /** The entries in the range, by position. */
  readonly rows: ReadonlyMap<number, IndexRow>;
}

/**
 * The reason for reading a log. A scan at `startup` builds summaries and collects the damage, and `now` is the
 * wall-clock time in Unix milliseconds. A `visit` passes the entries and the damage to a visitor instead.
 */
export type ScanPurpose =
  { readonly kind: 'startup'; readonly now: number } | { readonly kind: 'visit'; readonly visitor: LogVisitor };

/** Number of bytes of a segment after which a scan yields. */
const STEP_BYTES = 1_048_576;
/** Number of entries of a damaged range after which a scan yields. */
const STEP_DAMAGED_ENTRIES = 64;

export class SegmentScan {
  /** The damaged ranges so far. Empty during a visit. */
  readonly damage: DamagedRange[] = [];
  // The next three fields are results for the newest segment. See `LogContents`.
  syncedPosition: number;
  trailingBytes = 0;
  dataLossReason: string | undefined;
  /** Each origin's next ID at the start of the segment. */
  private readonly firstIds: ReadonlyMap<string, number>;
  /** Whether the snapshot is damaged, and no record has shown yet that the cursor is past the snapshot. */
  private isInDamagedSnapshot: boolean;
  private hasSkippedDamage = false;
  // The next three fields are loaded on first use, because only invalid bytes or the end of the log need them.
  private storedIndex: SegmentIndex | undefined;
  private allRows: readonly IndexRow[] | undefined;
  private repairs: RepairFile | undefined;

  constructor(
    private readonly disk: LogDisk,
    private readonly purpose: ScanPurpose,
    private readonly chained: ChainedSegment,
    /** The contents of the file, with the cursor `at`. */
    readonly segment: Segment,
    /** An empty summary, to which a scan at startup adds the entries. */
    readonly summary: StoredSegment,
    /** The state at the start of the segment. The scan advances it. */
    private readonly state: LogState,
    snapshot: 'intact' | 'damaged',
  ) {
    this.firstIds = state.nextIds;
    this.syncedPosition = state.position;
    this.isInDamagedSnapshot = snapshot === 'damaged';
  }

  private get isNewest(): boolean {
    return this.chained.next === undefined;
  }

  /** Reads a sealed segment up to the file offset `end`, or the newest segment up to the end of the log. */
  *read(end: number): Generator<void> {
    const { segment, isNewest } = this;
    for (let pauseAt = STEP_BYTES; isNewest || segment.at < end;) {
      if (segment.next()) this.applyRecord();
      else {
        const to = isNewest ? this.findEndOfSavedDamage() : Math.min(end, findIntact(segment) ?? end);
        if (to === undefined) break;
        yield* this.skipDamage(to);
      }
      if (segment.at < pauseAt) continue;
      pauseAt = segment.at + STEP_BYTES;
      yield;
    }
    this.dateDamagedLastEntry();
    if (isNewest) this.checkTrailingBytes();
  }

  /** Processes the intact record that the cursor has just passed. */
  private applyRecord(): void {
    const { segment, summary, purpose } = this;
    const { position } = this.state;
    const record = this.state.read(segment);
    if (segment.kind === RecordKind.groupAfterSync) this.syncedPosition = position;
    if (record !== undefined || segment.kind === RecordKind.groupAfterSync) this.isInDamagedSnapshot = false;
    if (record === undefined) return;
    if (record.kind === 'route') {
      if (purpose.kind === 'visit') purpose.visitor.onMessage(record, undefined);
      return;
    }
    summary.lastAt = Math.max(summary.lastAt, record.time);
    if (purpose.kind === 'visit') return purpose.visitor.onMessage(record, position);
    if (record.kind === 'gap' && isPlaceholder(record.read()))
      throw new PlaceholderError(`${segmentName(segment.number)} has placeholders that have not been converted`);
    summary.add(record, toIndexRow(record, segment.recordAt, segment.at - segment.recordAt), record.receivedFrom);
  }

  // Finding the end of the log.

  /**
   * Called if the newest segment has no valid record at the cursor, which includes the end of the file. Returns the
   * offset at which to continue if there is evidence that saved bytes are damaged. Otherwise, the log ends here.
   */
  private findEndOfSavedDamage(): number | undefined {
    const { segment } = this;
    const intactAt = findIntact(segment);
    if (intactAt !== undefined && this.rulesOutTornWrite()) return intactAt;
    const indexedEnd = this.findIndexedEnd();
    if (indexedEnd > segment.at) return intactAt ?? indexedEnd;
    // An invalid snapshot is damage even if nothing intact follows (see `rulesOutTornWrite`). A file that ends before
    // the cursor still needs a range that is not empty.
    return this.isRestOfSnapshotLost() ? Math.max(segment.size, segment.at + 1) : undefined;
  }

  /**
   * Returns whether invalid bytes before an intact record were saved. That record alone is no evidence: if the messages
   * 7..9 form one write, a power failure can lose the sector with 7 and keep the sector with 8 and 9.
   */
  private rulesOutTornWrite(): boolean {
    return (
      // The snapshot was synced before the file got its name.
      this.isInDamagedSnapshot ||
      // Without a reboot, the page cache still has everything that the node wrote.
      isSameBoot(this.state, this.disk) ||
      // The header of a later group states that all earlier bytes were synced.
      this.segment.findNextRecord(RecordKind.groupAfterSync) >= 0
    );
  }

  /**
   * Returns the offset up to which the index proves that the file had saved records, or 0 if it proves nothing. The
   * node writes a row only after it has saved the record.
   */
  private findIndexedEnd(): number {
    const { segment, summary, disk } = this;
    const index = this.loadStoredIndex();
    const indexedEnd = endOfRecord(index.count > 0 ? index.at(index.count - 1) : undefined);
    // Rows beyond the end of the file mean that the file was truncated or deleted, unless the index is just newer.
    // Suppose that a backup copies the segment with the messages 1..6, and later the index with 1..9. The messages 7..9
    // are then not damaged. The same happens if a running node appends them after this scan has loaded the segment.
    const isIndexNewer =
      indexedEnd > segment.size &&
      segment.size > 0 &&
      (segment.identity !== summary.start.identity || Segment.loadHead(disk, segment.number).size !== segment.size);
    // In the sync mode `interval`, a power failure can keep the row of message 7 and lose its unsynced record. That is
    // the data loss which this mode permits, and not a fault of the disk.
    return isIndexNewer || mayHaveLostUnsyncedWrites(this.state, disk) ? 0 : indexedEnd;
  }

  /** Returns whether the cursor is stuck in a damaged snapshot whose damage has not been reported yet. */
  private isRestOfSnapshotLost(): boolean {
    const { segment } = this;
    // If only the file header is damaged, and no message follows the snapshot, the cursor has read every record.
    const hasReadAll = segment.at === segment.size && segment.isGroupComplete;
    // If the file is missing, the cursor is beyond its end. Without `hasSkippedDamage`, the scan would skip bytes
    // forever.
    return this.isInDamagedSnapshot && !this.hasSkippedDamage && !hasReadAll;
  }

  /** Classifies the bytes after the end of the log as an interrupted write, possible data loss or harmless damage. */
  private checkTrailingBytes(): void {
    const { segment } = this;
    const { at, number, size } = segment;
    this.trailingBytes = Math.max(0, size - at);
    if (this.trailingBytes === 0 || segment.isTruncated) return;
    // The write has its full length, so it may have been saved, and clients may have seen its messages.
    if (segment.mayHideMessage(size) || findIntact(segment) !== undefined)
      this.dataLossReason = `the end of the log was damaged and ${this.trailingBytes} bytes were lost`;
    else this.reportDamage({ number, from: at, to: size, rows: new Map() });
  }

  // Skipping damage.

  /**
   * Moves the cursor past damaged bytes to the offset `to`. The entries in those bytes keep their positions and IDs.
   */
  private *skipDamage(to: number): Generator<void> {
    const { segment, summary, purpose } = this;
    this.hasSkippedDamage = true;
    const allRows = this.loadAllRows();
    const rows = new Map<number, IndexRow>();
    for (let at = this.state.position - summary.position; (allRows[at]?.offset ?? to) < to; at++)
      rows.set(summary.position + at, allRows[at] as IndexRow);
    const range = { number: this.chained.number, from: segment.at, to, rows };
    // For a sealed segment, the next snapshot tells which IDs and positions are used. The newest segment has none.
    if (this.isNewest && this.mayHideUnknownEntries(range))
      this.dataLossReason ??= 'the end of the log is damaged, and its index does not list the affected messages';
    this.reportDamage(range);
    // The entries have lost their timestamps, but they are not older than the segment.
    summary.lastAt = Math.max(summary.lastAt, summary.start.at);
    for (const [position, row] of rows) {
      this.state.add(summarizeRow(row));
      const read = (): StoredEntry => this.loadRepairs().readNow(position) ?? gapInPlaceOf(row, summary.lastAt);
      if (purpose.kind === 'visit') purpose.visitor.onMessage({ read }, position);
      else summary.add(summarizeRow(row), row, undefined);
      if (position % STEP_DAMAGED_ENTRIES === 0) yield;
    }
    // `LogStore.resume` writes the bytes after `syncedEnd` again, in case their sync had failed. An unreadable block
    // was loaded as zeros, which must not replace its contents.
    segment.at = segment.syncedEnd = to;
  }

  /** Returns whether a range may contain an entry whose ID or position is unknown, and could thus be used again. */
  private mayHideUnknownEntries({ rows, to }: DamagedRange): boolean {
    if ([...rows.values()].some(isUnidentified)) return true;
    // Suppose that the damage covers message 7, which has the last row, and the header of the next group. The range is
    // long enough for a message, but its part after message 7 is not.
    const extendsBeyondRows = to > endOfRecord(this.loadAllRows().at(-1)) + GROUP_HEADER_BYTES;
    return extendsBeyondRows && this.segment.mayHideMessage(to);
  }

  private reportDamage(range: DamagedRange): void {
    if (this.purpose.kind === 'startup') return void this.damage.push(range);
    const hasCopy = (position: number): boolean => this.loadRepairs().saved.has(position);
    this.purpose.visitor.onDamage?.(range, range.rows.size > 0 && [...range.rows.keys()].every(hasCopy));
  }

  /**
   * Gives a damaged last entry, which has lost its timestamp, the latest possible time. An idle node may have started
   * the segment weeks before the entry arrived, and an age limit would otherwise delete the entry that much too early.
   */
  private dateDamagedLastEntry(): void {
    const { summary, purpose } = this;
    if (purpose.kind === 'startup' && this.damage.some(({ rows }) => rows.has(summary.end - 1)))
      summary.lastAt = Math.max(summary.lastAt, this.chained.next?.head?.start.at ?? purpose.now);
  }

  /** Returns a row for each entry of the segment. Rows that the index file lacks are derived (see load-segment.ts). */
  private loadAllRows(): readonly IndexRow[] {
    if (this.allRows !== undefined) return this.allRows;
    const nextHead = this.chained.next?.head;
    const count = nextHead && nextHead.start.position - this.summary.position;
    const rows = readNow(completeRows(this.disk, this.summary, this.loadStoredIndex(), count));
    if (rows.some(isUnidentified)) identifyRows(rows, this.firstIds, this.findEndIds());
    return (this.allRows = rows);
  }

  /** Returns the ID after each origin's last entry up to the end of the segment, if the next snapshot is intact. */
  private findEndIds(): ReadonlyMap<string, number> {
    const { number, salt } = this.summary;
    const endIds = new Map(readSnapshot(this.disk, this.chained.next)?.nextIds);
    if (endIds.size === 0) return endIds;
    // The snapshot also counts route rumors. If the damaged message 5 is followed by the route rumors 6 and 7, the
    // snapshot has the next ID 8. The message would get the ID 7, and the node would ask its peers for the wrong rumor.
    const routes: { origin: string; id: number }[] = [];
    readNow(
      scanRecords(this.disk, { name: segmentName(number), salt, from: 0 }, (_offset, _size, _message, route) => {
        if (route !== undefined) routes.push({ origin: route.origin, id: route.id });
      }),
    );
    for (const { origin, id } of routes.reverse()) if (endIds.get(origin) === id + 1) endIds.set(origin, id);
    return endIds;
  }

  private loadStoredIndex(): SegmentIndex {
    return (this.storedIndex ??= readNow(loadStoredRows(this.disk, this.summary)));
  }

  private loadRepairs(): RepairFile {
    return (this.repairs ??= new RepairFile(this.disk, this.summary).scan());
  }
}

/** Returns the offset of the first intact record after the cursor, if any. */
function findIntact(segment: Segment): number | undefined {
  const at = segment.findNextRecord();
  return at < 0 ? undefined : at;
}

/** Returns the file offset after a row's record, or 0 if there is no row. */
function endOfRecord(row: IndexRow | undefined): number {
  return row === undefined ? 0 : row.offset + row.size;
}

/** Returns whether a row stands for a damaged record whose origin and ID are unknown. */
function isUnidentified({ origin }: IndexRow): boolean {
  return origin === '';
}

/** Thrown at startup if the log needs the conversion in ../placeholders.ts. */
export class PlaceholderError extends Error {}

/** A `damaged` gap with the ID 0 is no placeholder. It stands for a record that no peer has, such as a private message. */
export function isPlaceholder(entry: StoredEntry): boolean {
  return entry.kind === 'gap' && entry.gap.reason === 'damaged' && entry.gap.lastId > 0;
}

export function summarizeRow({ kind, origin, id, detail, size, routeCount }: IndexRow): EntrySummary {
  return { kind, origin, id, firstId: kind === 'gap' ? detail : id, topic: '', size, routeCount };
}
