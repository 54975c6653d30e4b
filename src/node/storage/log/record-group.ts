// The buffer for one write to a segment of the on-disk log. `LogStore` decides when a group is written and synced.

import type { PeersterError } from '../../../core/protocol/errors.js';
import type { LogFile } from './log-disk.js';
import type { LogState } from './log-state.js';
import { encodeReceivedKeys } from './received-keys.js';
import {
  encodeMetadata,
  encodeNextId,
  encodeSegmentStart,
  GROUP_HEADER_BYTES,
  MAX_BODY_BYTES,
  RECORD_FRAME_BYTES,
  RecordKind,
  type SegmentStart,
  writeFrame,
  writeUint32,
} from './records.js';

export type SaveCallback = (error: PeersterError | undefined) => void;

export interface SaveWaiter {
  readonly onSaved: SaveCallback;
  readonly waitsIfFull: boolean;
}

/** A segment file that is open for writing. */
interface OpenSegment {
  readonly number: number;
  readonly file: LogFile;
  readonly salt: number;
}

const EMPTY = new Uint8Array(0);

const INITIAL_BUFFER_BYTES = 4_096;
/** Size up to which a later group reuses a buffer. It bounds the memory that an idle log keeps after a burst. */
const MAX_REUSED_BYTES = 1_048_576;

/** A batch of records that are written together and share one sync (group commit). */
export class RecordGroup {
  /** Callbacks to run when the group is saved. */
  readonly waiters: SaveWaiter[] = [];
  /** Position after the last message in the group. Set when the group stops accepting records. */
  endPosition = 0;
  private used: number;

  /**
   * @param at File offset at which the write starts.
   * @param prefix Bytes to write before the group: a file header, or an unsynced tail that must be rewritten.
   * @param bytes A buffer with room for the prefix and the header. It may contain the data of an earlier group.
   */
  constructor(
    readonly segment: OpenSegment,
    readonly at: number,
    private readonly prefix: Uint8Array = EMPTY,
    private bytes: Uint8Array = new Uint8Array(INITIAL_BUFFER_BYTES + 2 * prefix.length),
  ) {
    this.bytes.set(prefix);
    this.used = prefix.length + GROUP_HEADER_BYTES;
  }

  /** Number of bytes to write. A group without records writes only its prefix. */
  get size(): number {
    return this.used > this.prefix.length + GROUP_HEADER_BYTES ? this.used : this.prefix.length;
  }

  /** File offset at which the next group starts. */
  get end(): number {
    return this.at + this.size;
  }

  /** Adds a record and returns its file offset. */
  add(kind: number, body: Uint8Array): number {
    if (body.length > MAX_BODY_BYTES) throw new RangeError(`log record exceeds the limit of ${MAX_BODY_BYTES} bytes`);
    const [at, end] = [this.used, this.used + RECORD_FRAME_BYTES + body.length];
    if (end > this.bytes.length) this.grow(2 * end);
    this.bytes.set(body, at + RECORD_FRAME_BYTES);
    this.frame(at, end, kind);
    this.used = end;
    return this.at + at;
  }

  private grow(size: number): void {
    const old = this.bytes;
    this.bytes = new Uint8Array(size);
    this.bytes.set(old);
  }

  /**
   * Fills in the group's header record and returns the bytes to write.
   *
   * @param isSynced Whether all earlier data in the log is synced.
   */
  complete(isSynced: boolean): Uint8Array {
    const at = this.prefix.length;
    writeUint32(this.bytes, at + RECORD_FRAME_BYTES, this.used - at);
    this.frame(at, at + GROUP_HEADER_BYTES, isSynced && at === 0 ? RecordKind.groupAfterSync : RecordKind.group);
    return this.bytes.subarray(0, this.size);
  }

  /** Gives up the buffer of a saved group. Returns the buffer if a later group should reuse it. */
  release(): Uint8Array | undefined {
    const { bytes } = this;
    this.bytes = EMPTY;
    return bytes.length <= MAX_REUSED_BYTES ? bytes : undefined;
  }

  private frame(at: number, end: number, kind: number): void {
    writeFrame(this.bytes, at, end, kind, this.segment.salt + this.at + at);
  }
}

/** Adds the records that start a segment: the segment's place in the log, each origin's next ID and all metadata. */
export function writeSnapshot(
  group: RecordGroup,
  { position, nextIds, metadata, received }: LogState,
  startFields: Omit<SegmentStart, 'position' | 'snapshotRecords'>,
  retentionBytes?: number,
): SegmentStart {
  const keys = encodeReceivedKeys(received, retentionBytes);
  const start = { ...startFields, position, snapshotRecords: nextIds.size + metadata.size + keys.length };
  group.add(RecordKind.start, encodeSegmentStart(start));
  for (const [origin, nextId] of nextIds) group.add(RecordKind.nextId, encodeNextId(origin, nextId));
  for (const [key, value] of metadata) group.add(RecordKind.metadata, encodeMetadata({ key, value }));
  for (const record of keys) group.add(RecordKind.metadata, encodeMetadata(record));
  return start;
}
