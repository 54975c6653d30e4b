// Reads one segment file of the on-disk log.
//
// A segment file starts with a header that contains a magic string and a random salt. Groups of records follow (see
// records.ts). The first group contains the start record and the snapshot.

import { ProtobufReader } from '../../../wire/protobuf.js';
import type { LogDisk } from './log-disk.js';
import { readNow } from './read-cache.js';
import {
  findRecordEnd,
  GROUP_HEADER_BYTES,
  RECORD_FRAME_BYTES,
  RecordKind,
  readSegmentStart,
  readUint32,
  recordKindAt,
  recoverChecksumSeed,
  type SegmentStart,
  writeUint32,
} from './records.js';
import { ignoreError, openIfPresent, readAndClose } from './scan-file.js';

/** The first line of every segment file, which includes the format version. */
const MAGIC = 'peerster log 02\n';
/**
 * Size of the file header: the magic string and three copies of the salt. The copies prevent one flipped bit from
 * invalidating every checksum in the file.
 */
export const FILE_HEADER_BYTES = MAGIC.length + 3 * 4;
/** Number of bytes at the start of a segment file that are guaranteed to contain the start record. */
const HEAD_BYTES = 4_096;
/** Size of a disk sector, the unit that a disk writes or loses atomically. */
const SECTOR_BYTES = 512;

export function segmentName(number: number): string {
  return `${String(number).padStart(8, '0')}.segment`;
}

export function indexName(number: number): string {
  return segmentName(number).replace('.segment', '.index');
}

export function repairName(number: number): string {
  return segmentName(number).replace('.segment', '.repair');
}

/** Returns the numbers of the segments that have a file of one kind, in ascending order. */
export function listSegments(disk: LogDisk, nameOf = segmentName): number[] {
  const names = disk.list().filter((name) => name === nameOf(Number.parseInt(name, 10)));
  return names.map((name) => Number.parseInt(name, 10)).sort((a, b) => a - b);
}

export function writeFileHeader(target: Uint8Array, salt: number): void {
  new TextEncoder().encodeInto(MAGIC, target);
  for (let at = MAGIC.length; at < FILE_HEADER_BYTES; at += 4) writeUint32(target, at, salt);
}

interface LoadOptions {
  readonly maxBytes?: number;
  /** The salt of the checksums. By default, it is read from the file. */
  readonly salt?: number | undefined;
  /** Memory to load the file into, if it is large enough. */
  readonly buffer?: Uint8Array;
}

/**
 * A cursor over the records of a segment file that has been loaded into memory. `kind` and `body` describe the record
 * that was read last.
 */
export class Segment {
  at = FILE_HEADER_BYTES;
  /** File offset of the record that was read last. */
  recordAt = 0;
  kind = 0;
  /** File offset below which all data is known to have been synced. */
  syncedEnd = 0;
  /** File offset at which the current group ends, according to its header. */
  private groupEnd = FILE_HEADER_BYTES;
  readonly body = new ProtobufReader();
  readonly salt: number;

  private constructor(
    readonly number: number,
    /** The current `LogFile.identity` of the segment file. */
    readonly identity: string,
    /** Size of the file, in bytes. `bytes` may contain only a prefix of the file. */
    readonly size: number,
    readonly bytes: Uint8Array,
    salt: number | undefined,
  ) {
    this.salt = salt ?? (hasMagic(bytes) ? readSalt(bytes) : findSalt(bytes));
  }

  /** Loads up to `maxBytes` of a segment file. A missing file is empty, and unreadable blocks contain zeros. */
  static load(
    disk: LogDisk,
    number: number,
    { maxBytes = Number.POSITIVE_INFINITY, salt, buffer }: LoadOptions = {},
  ): Segment {
    const file = openIfPresent(disk, segmentName(number));
    const { identity = '', size = 0 } = file ?? {};
    return new Segment(number, identity, size, readNow(readAndClose(file, 0, maxBytes, ignoreError, buffer)), salt);
  }

  /** Loads just enough of a segment file to call `readStart`. */
  static loadHead(disk: LogDisk, number: number): Segment {
    return Segment.load(disk, number, { maxBytes: HEAD_BYTES });
  }

  /** Loads enough of a segment file to read a snapshot with this number of records, unless it is damaged. */
  static loadSnapshot(disk: LogDisk, number: number, records: number): Segment | undefined {
    for (let maxBytes = HEAD_BYTES; ; maxBytes *= 8) {
      const segment = Segment.load(disk, number, { maxBytes });
      let count = 0;
      for (segment.readStart(); count < records && segment.next();) count++;
      if (count === records && segment.readStart() !== undefined) return segment;
      if (maxBytes >= segment.size) return undefined;
    }
  }

  /**
   * Reads the start record, which follows the first group header. Returns undefined if the record is missing or
   * damaged.
   */
  readStart(): SegmentStart | undefined {
    this.at = FILE_HEADER_BYTES;
    const isValid = hasMagic(this.bytes) && this.next() && this.next() && this.kind === RecordKind.start;
    return isValid ? readSegmentStart(this.body) : undefined;
  }

  /**
   * Advances to the next record. Returns false and leaves `at` unchanged at the end of the file or at a damaged record.
   */
  next(): boolean {
    const { at, bytes } = this;
    const end = findRecordEnd(bytes, at, this.salt + at);
    if (end < 0) return false;
    this.kind = recordKindAt(bytes, at);
    this.body.open(bytes, at + RECORD_FRAME_BYTES, end);
    this.recordAt = at;
    this.at = end;
    if (this.kind === RecordKind.groupAfterSync) this.syncedEnd = at;
    if (this.kind >= RecordKind.groupAfterSync) this.groupEnd = at + readUint32(bytes, at + RECORD_FRAME_BYTES);
    return true;
  }

  /**
   * Returns the offset of the first valid record after `at`, optionally restricted to one kind. Returns -1 if there is
   * none.
   */
  findNextRecord(kind?: number): number {
    const { bytes, salt } = this;
    for (let at = this.at + 1; at < bytes.length; at++)
      if ((kind === undefined || kind === recordKindAt(bytes, at)) && findRecordEnd(bytes, at, salt + at) >= 0)
        return at;
    return -1;
  }

  /** Whether all records of the current group have been read. */
  get isGroupComplete(): boolean {
    return this.at >= this.groupEnd;
  }

  /** Whether the file ends in the middle of a group, which indicates an interrupted write. */
  get isTruncated(): boolean {
    return this.bytes.length < Math.max(this.groupEnd, this.at + GROUP_HEADER_BYTES);
  }

  /** Whether a sector after `at` contains only zeros, which means that the sector was lost or never written. */
  get hasZeroedSector(): boolean {
    const { at, bytes } = this;
    for (let sector = Math.ceil(at / SECTOR_BYTES) * SECTOR_BYTES; sector < bytes.length; sector += SECTOR_BYTES)
      if (bytes.subarray(sector, sector + SECTOR_BYTES).every((byte) => byte === 0)) return true;
    return false;
  }

  /** Whether the damaged bytes from `at` up to `to` could contain a message. */
  mayHideMessage(to: number): boolean {
    const { at, bytes } = this;
    const isMetadata = recordKindAt(bytes, at) === RecordKind.metadata && !this.hasZeroedSector;
    return to - at > GROUP_HEADER_BYTES && !isMetadata;
  }
}

function hasMagic(bytes: Uint8Array): boolean {
  return bytes.length >= FILE_HEADER_BYTES && new TextDecoder().decode(bytes.subarray(0, MAGIC.length)) === MAGIC;
}

/**
 * Recovers the checksum salt of a file whose header is damaged. A candidate salt can be computed from each group
 * header, and the candidate that is valid for the most bytes is returned. The contents of each group are skipped,
 * because a message can imitate a group header.
 */
function findSalt(bytes: Uint8Array): number {
  const bytesOf = new Map<number, number>();
  for (let at = 0; at + GROUP_HEADER_BYTES <= bytes.length; at++) {
    const salt = saltOfGroup(bytes, at);
    if (salt === undefined) continue;
    const length = Math.max(GROUP_HEADER_BYTES, readUint32(bytes, at + RECORD_FRAME_BYTES));
    bytesOf.set(salt, (bytesOf.get(salt) ?? 0) + length);
    at += length - 1;
  }
  return [...bytesOf].reduce((best, each) => (each[1] > best[1] ? each : best), [0, 0])[0];
}

/**
 * Returns the checksum salt that makes the bytes at `at` a valid group of records, or undefined if no group starts
 * there.
 */
function saltOfGroup(bytes: Uint8Array, at: number): number | undefined {
  const kind = recordKindAt(bytes, at);
  if (kind !== RecordKind.group && kind !== RecordKind.groupAfterSync) return undefined;
  const salt = (recoverChecksumSeed(bytes, at) - at) >>> 0;
  const first = findRecordEnd(bytes, at, salt + at);
  return first >= 0 && findRecordEnd(bytes, first, salt + first) >= 0 ? salt : undefined;
}

/** Reads the salt from the file header by taking a bitwise majority vote of its three copies. */
function readSalt(bytes: Uint8Array): number {
  const [a, b, c] = [0, 4, 8].map((offset) => readUint32(bytes, MAGIC.length + offset)) as [number, number, number];
  return ((a & b) | (b & c) | (a & c)) >>> 0;
}
