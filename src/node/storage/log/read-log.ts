// Reads the on-disk log at startup (crash recovery), and salvages the intact records of a damaged log.
//
// Recovery restores the messages, the metadata and the used rumor IDs without modifying the segments. It reads the
// summaries of the sealed segments and the records of the newest segment, and has three outcomes:
// - The log is complete, apart from an interrupted final write that was never reported as saved.
// - Saved messages may be missing, for example because the log is a restored backup. `dataLossReason` is then set.
// - Synced data is damaged or missing. Reading then throws DISK_FAILED.

import { PeersterError } from '../../../core/protocol/errors.js';
import type { EntrySummary } from '../../../core/rumors/log-entry.js';
import { toIndexRow } from './catalog.js';
import { encodeIndex, readSummary, StoredSegment } from './index-file.js';
import type { LogDisk } from './log-disk.js';
import {
  MessageRecord,
  type MetadataRecord,
  RecordKind,
  readMetadata,
  readNextId,
  type SegmentStart,
} from './records.js';
import { listSegments, RECOVERY_ADVICE, Segment, segmentName } from './segment.js';
import type { SegmentIndex } from './segment-index.js';

/** Receives the contents of a log while the log is being read. */
export interface LogReader extends MessageReader {
  /**
   * Called once, before the first message.
   *
   * @param position Position of the first message that follows.
   * @param nextIds The first ID of each origin's rumors that follow. Earlier rumors were accepted but are not read.
   */
  onStart(position: number, nextIds: ReadonlyMap<string, number>): void;
}

/** Summary of one segment file of the log. */
export interface SegmentInfo {
  readonly number: number;
  /** Position of the first message in the segment. */
  readonly position: number;
  /** Time at which the segment was created, in milliseconds since the Unix epoch. */
  readonly at: number;
  readonly bytes: number;
  /** File offset at which the valid data of the segment ends. */
  readonly end: number;
}

/** The result of reading a log from disk. */
export interface LogContents {
  readonly state: LogState;
  /** The segments of the log, oldest first. */
  readonly segments: readonly SegmentInfo[];
  /** The summary of each segment. Only `recoverLog` returns them. */
  readonly summaries: readonly StoredSegment[];
  /** Each origin's next ID at the start of the oldest segment. */
  readonly firstIds: ReadonlyMap<string, number>;
  /** The newest segment, positioned after its last valid record. Undefined if no log exists yet. */
  readonly last: Segment | undefined;
  /** Position below which messages are known to be on disk, and not only in the page cache. */
  readonly syncedPosition: number;
  /** Number of bytes at the end of the log that do not form valid records. */
  readonly trailingBytes: number;
  /** Reason why saved messages may be missing. Undefined if the log is known to be complete. */
  readonly dataLossReason: string | undefined;
}

/**
 * Metadata key that records how the last run ended. The value has one of these forms:
 *
 * - `closed` after a clean shutdown.
 * - The sync mode and the boot ID, if the run is still in progress or crashed.
 * - `doubt` and a reason, if messages are known to be missing.
 */
export const SHUTDOWN_STATE_KEY = 'log/run';
export const CLEAN_SHUTDOWN_STATE = 'closed';
export const DATA_LOSS_STATE_PREFIX = 'doubt ';

/**
 * Reads all records of a log without modifying it.
 *
 * @throws DISK_FAILED if saved data is damaged or missing.
 */
export function readLog(disk: LogDisk, reader: LogReader): LogContents {
  return runSteps(new LogRecovery(disk, reader).read());
}

/**
 * Reads what a node needs to continue a log, and rebuilds the index files that have no valid summary.
 *
 * @throws DISK_FAILED if saved data is damaged or missing.
 */
export function recoverLog(disk: LogDisk): LogContents {
  return runSteps(new LogRecovery(disk, undefined).read());
}

function runSteps(steps: Generator<void, LogContents>): LogContents {
  for (let step = steps.next(); ; step = steps.next()) if (step.done === true) return step.value;
}

/** A segment that was found by following the `previous` links back from the newest segment. */
interface ChainedSegment extends SegmentStart, SegmentInfo {
  readonly salt: number;
  /** Position at which the next segment starts. Undefined for the newest segment. */
  readonly endPosition?: number;
}

class LogRecovery {
  private state = new LogState();
  private readonly summaries: StoredSegment[] = [];
  private readonly strings = new Map<string, string>();
  private firstIds: ReadonlyMap<string, number> = new Map();
  private syncedPosition = 0;
  private trailingBytes = 0;
  private dataLossReason: string | undefined;

  constructor(
    private readonly disk: LogDisk,
    /** Receives all messages. If undefined, the segments are summarized instead. */
    private readonly reader: LogReader | undefined,
  ) {}

  *read(): Generator<void, LogContents> {
    const numbers = listSegments(this.disk);
    const last = this.loadLast(numbers);
    const chain = last === undefined ? [] : this.findChain(last, numbers);
    for (const link of chain) {
      const isFirst = link === chain[0];
      if (!isFirst && link.position !== this.state.position) throw wrongOrderError(link.number);
      if (link.number === last?.number) this.readSegment(link, last, true, isFirst);
      else if (this.reader !== undefined || !this.skipSegment(link, isFirst))
        this.readSegment(link, Segment.load(this.disk, link.number), false, isFirst);
      yield;
    }
    if (last === undefined) this.reader?.onStart(0, this.firstIds);
    else this.checkRun(last, chain.at(-1) as ChainedSegment);
    this.checkProgress();
    const { state, summaries, firstIds, syncedPosition, trailingBytes, dataLossReason } = this;
    return { state, segments: chain, summaries, firstIds, last, syncedPosition, trailingBytes, dataLossReason };
  }

  private loadLast(numbers: readonly number[]): Segment | undefined {
    const number = numbers.at(-1);
    if (number === undefined) return undefined;
    const segment = Segment.load(this.disk, number);
    return segment.readStart() === undefined ? throwDamaged(segment) : segment;
  }

  /** Follows the `previous` links back from the newest segment and returns all segments that it finds, oldest first. */
  private findChain(last: Segment, numbers: readonly number[]): ChainedSegment[] {
    let { number } = last;
    let start = last.readStart() as SegmentStart;
    const chain: ChainedSegment[] = [
      { ...start, number, salt: last.salt, bytes: last.bytes.length, end: last.bytes.length },
    ];
    while (start.previous !== 0 && (numbers[0] as number) <= start.previous) {
      const { previousEnd: end, position: endPosition } = start;
      // Segment numbers must decrease. Otherwise, a renamed segment file could cause an infinite loop.
      if (start.previous >= number) throw wrongOrderError(number);
      number = start.previous;
      if (!numbers.includes(number)) throw diskFailed(`${segmentName(number)} is missing`);
      const head = Segment.loadHead(this.disk, number);
      start = head.readStart() ?? throwDamaged(head);
      chain.unshift({ ...start, number, salt: head.salt, bytes: head.size, end, endPosition });
    }
    return chain;
  }

  /** Takes a sealed segment's summary from its index file. Returns false if the segment must be read instead. */
  private skipSegment(link: ChainedSegment, isFirst: boolean): boolean {
    const summary = readSummary(this.disk, link.number, this.strings);
    if (summary?.salt !== link.salt || summary.position !== link.position || link.bytes < link.end) return false;
    if (summary.end !== link.endPosition) return false;
    if (isFirst) this.readSnapshot(Segment.loadSnapshot(this.disk, link.number, link.snapshotRecords), link, true);
    this.summaries.push(summary);
    this.state = new LogState(summary.end);
    return true;
  }

  private readSegment(link: ChainedSegment, segment: Segment, isLast: boolean, isFirst: boolean): void {
    const summary = new StoredSegment(link.number, link.salt, segment.readStart() as SegmentStart);
    const reader = this.reader ?? summarizeInto(summary, segment);
    this.readSnapshot(segment, link, isFirst);
    while (segment.at < link.end && segment.next()) this.apply(segment, reader);
    if (isLast) this.checkTail(segment);
    else if (segment.at !== link.end) throw segment.damageError();
    if (this.reader !== undefined) return;
    this.summaries.push(summary);
    if (isLast) return;
    summary.seal();
    this.disk.indexes.writeNow(link.number, encodeIndex(summary, summary.index as SegmentIndex).bytes);
    summary.index = undefined;
  }

  /**
   * Reads the snapshot at the start of a segment. The snapshot replaces the metadata read so far, because values that
   * were set just before the segment was created are stored nowhere else.
   */
  private readSnapshot(segment: Segment, { position, snapshotRecords }: ChainedSegment, isFirst: boolean): void {
    const { state } = this;
    segment.readStart();
    state.position = position;
    state.metadata.clear();
    for (let i = 0; i < snapshotRecords; i++) {
      if (!segment.next()) throw segment.damageError();
      this.apply(segment, IGNORE_MESSAGES);
    }
    this.syncedPosition = position;
    if (!isFirst) return;
    this.firstIds = state.nextIds;
    this.reader?.onStart(position, this.firstIds);
  }

  private apply(segment: Segment, reader: MessageReader): void {
    if (segment.kind === RecordKind.groupAfterSync) this.syncedPosition = this.state.position;
    else this.state.read(segment, reader);
  }

  /**
   * Determines whether invalid bytes at the end of the newest segment are an interrupted write, possible data loss or
   * corruption.
   *
   * The bytes are corrupt if a later group of records shows that they had been synced. Zeroed sectors also count as
   * corrupt, unless the machine has rebooted. After a reboot, the sectors may simply never have been written.
   */
  private checkTail(segment: Segment): void {
    if (segment.at >= segment.bytes.length) return;
    const bootId = this.state.metadata.get(SHUTDOWN_STATE_KEY)?.split(' ')[1] ?? '';
    const isLost = segment.hasZeroedSector && bootId !== '' && bootId === this.disk.bootId;
    if (segment.findNextRecord(RecordKind.groupAfterSync) >= 0 || (isLost && !segment.isTruncated))
      throw segment.damageError();
    this.trailingBytes = segment.bytes.length - segment.at;
    if (!segment.isTruncated)
      this.dataLossReason = `the end of the log was damaged and ${this.trailingBytes} bytes were lost`;
  }

  private checkRun(last: Segment, { identity }: ChainedSegment): void {
    const run = this.state.metadata.get(SHUTDOWN_STATE_KEY) ?? '';
    const [state, bootId] = run.split(' ');
    if (run.startsWith(DATA_LOSS_STATE_PREFIX)) this.dataLossReason ??= run.slice(DATA_LOSS_STATE_PREFIX.length);
    // Check the progress marker before the file identity, because the marker gives a more specific reason for data
    // loss.
    this.checkProgress();
    if (identity !== last.identity) this.dataLossReason ??= 'the log is a copy and may be out of date';
    if (state === 'interval' && (bootId === '' || bootId !== this.disk.bootId))
      this.dataLossReason ??= 'the machine shut down unexpectedly, so unsynced writes may have been lost';
  }

  /**
   * Detects that the log was overwritten with an old backup, by checking whether the log ends before the position in
   * the progress marker. Comparing file identities misses this case, because a file that is overwritten in place keeps
   * its inode.
   */
  private checkProgress(): void {
    const [end, known] = [this.state.position, this.disk.progress?.end ?? 0];
    if (end < known)
      this.dataLossReason ??= `the log ends at offset ${end} but previously reached offset ${known}, possibly because an old backup was copied over it`;
  }
}

const IGNORE_MESSAGES: MessageReader = { onMessage: () => {} };

/** Returns a reader that adds the current record of `segment` to a summary and its index. */
function summarizeInto(summary: StoredSegment, segment: Segment): MessageReader {
  return {
    onMessage(record, position): void {
      if (position === undefined) return;
      summary.add(record, toIndexRow(record, segment.recordAt, segment.at - segment.recordAt), record.receivedFrom);
      summary.lastAt = Math.max(summary.lastAt, record.time);
    },
  };
}

function throwDamaged(segment: Segment): never {
  throw segment.damageError();
}

function wrongOrderError(number: number): PeersterError {
  return diskFailed(
    `${segmentName(number)} does not follow the previous segment, possibly because files from two backups were mixed`,
  );
}

function diskFailed(message: string): PeersterError {
  return new PeersterError('DISK_FAILED', `${message}; ${RECOVERY_ADVICE}`);
}

/** Receives the messages of a log while the log is being read. */
interface MessageReader {
  /**
   * Called for each message. The `record` object is reused after the call, but its underlying bytes remain valid.
   * `position` is undefined for a route rumor.
   */
  onMessage(record: MessageRecord, position: number | undefined): void;
}

/** The value of a `nextId` record that removes its origin from the state of the log. */
export const FORGOTTEN_ID = 0;

/**
 * The accumulated state of a log at some point: the position, the metadata and each origin's next ID. Each segment
 * starts with a snapshot of this state, so that older segments can be deleted.
 */
export class LogState {
  readonly metadata = new Map<string, string>();
  /**
   * The ID after each origin's last rumor. The values are mutable objects because calling `Map.set` for every message
   * would account for 10% of the startup time.
   */
  private readonly ends = new Map<string, { nextId: number }>();
  private readonly record = new MessageRecord();

  constructor(
    /** The position that the next message will have. */
    public position = 0,
    nextIds: ReadonlyMap<string, number> = new Map(),
  ) {
    for (const [origin, nextId] of nextIds) this.setNextId(origin, nextId);
  }

  /** The ID that follows each origin's last rumor. */
  get nextIds(): ReadonlyMap<string, number> {
    return new Map(Array.from(this.ends, ([origin, { nextId }]) => [origin, nextId]));
  }

  nextIdOf(origin: string): number {
    return this.ends.get(origin)?.nextId ?? 1;
  }

  /** Updates the state for a message. Returns the position of the message, or undefined for a route rumor. */
  add({ kind, origin, id }: EntrySummary): number | undefined {
    if (id > 0) this.setNextId(origin, id + 1);
    return kind === 'route' ? undefined : this.position++;
  }

  readonly setMetadata = ({ key, value }: MetadataRecord): void => {
    if (value === undefined) this.metadata.delete(key);
    else this.metadata.set(key, value);
  };

  /** Applies the current record of a segment to the state, and passes message records to `reader`. */
  read({ kind, body }: Segment, reader: MessageReader): void {
    if (kind === RecordKind.message) {
      const { record } = this;
      record.open(body, this.setMetadata);
      reader.onMessage(record, this.add(record));
    } else if (kind === RecordKind.metadata) this.setMetadata(readMetadata(body));
    else if (kind === RecordKind.nextId) this.setNextId(...readNextId(body));
  }

  /** Raises an origin's next ID, or removes the origin if `nextId` is `FORGOTTEN_ID`. */
  setNextId(origin: string, nextId: number): void {
    if (nextId === FORGOTTEN_ID) return void this.ends.delete(origin);
    const end = this.ends.get(origin);
    if (end === undefined) this.ends.set(origin, { nextId });
    else if (nextId > end.nextId) end.nextId = nextId;
  }
}

/**
 * Reads every intact record of a damaged log, even if segments are missing. Yields after each segment.
 *
 * @param onDamage Called for each damaged range that is skipped.
 * @returns The state at the end of the log.
 */
export function* salvageLog(
  disk: LogDisk,
  reader: LogReader,
  onDamage: (description: string) => void,
): Generator<void, LogState> {
  const state = new LogState();
  const numbers = listSegments(disk);
  const ends = findEnds(disk, numbers);
  reader.onStart(0, new Map());
  for (const number of numbers) {
    const segment = Segment.load(disk, number);
    const end = ends.get(number) ?? segment.bytes.length;
    for (const record of readIntactRecords(segment, end, onDamage))
      if (record.kind !== RecordKind.start) state.read(record, reader);
    yield;
  }
  return state;
}

/**
 * The `dataLossReason` that is recorded after damaged ranges have been removed from a log. The string is part of the
 * on-disk format, so it must not change.
 */
export const DAMAGE_SKIPPED_REASON = 'parts of the log were damaged and left out';

/**
 * Reads a whole log, yielding after each segment. If `onDamage` is set, damaged ranges are skipped. Otherwise, the
 * function throws DISK_FAILED if the log is damaged.
 */
export function* readOrSalvage(
  disk: LogDisk,
  reader: LogReader,
  onDamage: ((description: string) => void) | undefined,
): Generator<void, Pick<LogContents, 'state' | 'dataLossReason'>> {
  if (onDamage === undefined) return yield* new LogRecovery(disk, reader).read();
  return { state: yield* salvageLog(disk, reader, onDamage), dataLossReason: DAMAGE_SKIPPED_REASON };
}

/**
 * Returns the valid length of each segment, as recorded by the following segment. An earlier recovery discarded any
 * bytes beyond that length.
 */
function findEnds(disk: LogDisk, numbers: readonly number[]): ReadonlyMap<number, number> {
  const starts = numbers
    .map((number) => Segment.loadHead(disk, number).readStart())
    .filter((start) => start !== undefined);
  return new Map(starts.map(({ previous, previousEnd }) => [previous, previousEnd]));
}

/** Yields the segment once for each intact record, and reports the damaged ranges between records. */
function* readIntactRecords(
  segment: Segment,
  end: number,
  onDamage: (description: string) => void,
): Generator<Segment> {
  while (segment.at < end) {
    if (segment.next()) yield segment;
    else {
      const from = segment.at;
      const next = segment.findNextRecord();
      segment.at = next < 0 ? end : next;
      onDamage(`${segmentName(segment.number)}: skipped damaged bytes ${from} to ${segment.at}`);
    }
  }
}
