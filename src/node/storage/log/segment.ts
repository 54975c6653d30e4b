import { PeersterError } from '../../../core/protocol/errors.js';
import { ProtobufReader } from '../../../wire/protobuf.js';
import type { LogDisk } from './log-disk.js';
import {
  FRAME_BYTES,
  findRecordEnd,
  GROUP_BYTES,
  RecordKind,
  readStart,
  readUint32,
  type SegmentStart,
  seedOf,
  writeUint32,
} from './records.js';

/** The first line of each file, with the version of the format. */
const MAGIC = 'peerster log 01\n';
/** The magic line, and the salt three times: one flipped bit in it must not make all that follows unreadable. */
export const FILE_HEADER_BYTES = MAGIC.length + 3 * 4;
/** In which a segment's start certainly is. */
const HEAD_BYTES = 4_096;
/** What to do with a log that cannot be used as it is. */
export const WAYS_OUT =
  'restore a backup with "peerster log restore --replace", or salvage the readable records with "peerster log compact --skip-damaged"';
/** What a disk keeps or loses as a whole. */
const SECTOR_BYTES = 512;

export function segmentName(number: number): string {
  return `${String(number).padStart(8, '0')}.segment`;
}

/** The numbers of a log's segments, ascending. */
export function listSegments(disk: LogDisk): number[] {
  const names = disk.list().filter((name) => /^\d{8,}\.segment$/.test(name));
  return names.map((name) => Number.parseInt(name, 10)).sort((a, b) => a - b);
}

export function writeFileHeader(target: Uint8Array, salt: number): void {
  new TextEncoder().encodeInto(MAGIC, target);
  for (let at = MAGIC.length; at < FILE_HEADER_BYTES; at += 4) writeUint32(target, at, salt);
}

/** A file of the log in memory, read record by record: `kind` and `body` are of the last one. */
export class Segment {
  at = FILE_HEADER_BYTES;
  kind = 0;
  /** All before this byte was synced when more was written. */
  syncedEnd = 0;
  /** Where the last group ends if it was written whole. */
  private groupEnd = FILE_HEADER_BYTES;
  readonly body = new ProtobufReader();
  readonly salt: number;

  private constructor(
    readonly number: number,
    /** `LogFile.identity`. */
    readonly identity: string,
    /** Of the file; `bytes` may be its beginning only. */
    readonly size: number,
    readonly bytes: Uint8Array,
  ) {
    this.salt = hasMagic(bytes) ? readSalt(bytes) : findSalt(bytes);
  }

  /** Throws what the disk throws. */
  static load(disk: LogDisk, number: number, maxBytes = Number.POSITIVE_INFINITY): Segment {
    const file = disk.open(segmentName(number));
    try {
      const bytes = new Uint8Array(Math.min(file.size, maxBytes));
      file.read(0, bytes);
      return new Segment(number, file.identity, file.size, bytes);
    } finally {
      file.close();
    }
  }

  /** The beginning of one, for `readStart`. */
  static loadHead(disk: LogDisk, number: number): Segment {
    return Segment.load(disk, number, HEAD_BYTES);
  }

  /** The first record behind the one that begins its group; undefined where it is not there. */
  readStart(): SegmentStart | undefined {
    this.at = FILE_HEADER_BYTES;
    const isThere = hasMagic(this.bytes) && this.next() && this.next() && this.kind === RecordKind.start;
    return isThere ? readStart(this.body) : undefined;
  }

  /** Reads the next record. False at the end, and where the file is damaged: `at` stays there. */
  next(): boolean {
    const { at, bytes } = this;
    const end = findRecordEnd(bytes, at, this.salt + at);
    if (end < 0) return false;
    this.kind = bytes[at + 7] as number;
    this.body.open(bytes, at + FRAME_BYTES, end);
    this.at = end;
    if (this.kind === RecordKind.groupAfterSync) this.syncedEnd = at;
    if (this.kind >= RecordKind.groupAfterSync) this.groupEnd = at + readUint32(bytes, at + FRAME_BYTES);
    return true;
  }

  /** The first place behind `at` where a whole record is, of one kind if that is given; −1 where there is none. */
  findBehind(kind?: number): number {
    const { bytes, salt } = this;
    for (let at = this.at + 1; at < bytes.length; at++)
      if ((kind === undefined || kind === bytes[at + 7]) && findRecordEnd(bytes, at, salt + at) >= 0) return at;
    return -1;
  }

  /** Whether all records of the last group were read. */
  get isGroupWhole(): boolean {
    return this.at >= this.groupEnd;
  }

  /** Whether the file ends within a group: a write that was interrupted explains that no record is at `at`. */
  get isCutShort(): boolean {
    return this.bytes.length < Math.max(this.groupEnd, this.at + GROUP_BYTES);
  }

  /** Whether a sector behind `at` is empty: it was never written, or is lost. */
  get hasEmptySector(): boolean {
    const { at, bytes } = this;
    for (let sector = Math.ceil(at / SECTOR_BYTES) * SECTOR_BYTES; sector < bytes.length; sector += SECTOR_BYTES)
      if (bytes.subarray(sector, sector + SECTOR_BYTES).every((byte) => byte === 0)) return true;
    return false;
  }

  damageError(): PeersterError {
    return new PeersterError(
      'DISK_FAILED',
      `${segmentName(this.number)} is damaged at byte ${this.at}, within data that was already synced; ${WAYS_OUT}`,
    );
  }
}

function hasMagic(bytes: Uint8Array): boolean {
  return bytes.length >= FILE_HEADER_BYTES && new TextDecoder().decode(bytes.subarray(0, MAGIC.length)) === MAGIC;
}

/**
 * The salt of a file that has lost its beginning, as most of its bytes have it: the records that begin groups show it. A message may have bytes that look
 * like some, but those are within a group.
 */
function findSalt(bytes: Uint8Array): number {
  const bytesOf = new Map<number, number>();
  for (let at = 0; at + GROUP_BYTES <= bytes.length; at++) {
    const salt = saltOfGroup(bytes, at);
    if (salt === undefined) continue;
    const length = Math.max(GROUP_BYTES, readUint32(bytes, at + FRAME_BYTES));
    bytesOf.set(salt, (bytesOf.get(salt) ?? 0) + length);
    at += length - 1;
  }
  return [...bytesOf].reduce((most, each) => (each[1] > most[1] ? each : most), [0, 0])[0];
}

/** The salt with which a group begins at `at`; undefined where none does. */
function saltOfGroup(bytes: Uint8Array, at: number): number | undefined {
  const kind = bytes[at + 7];
  if (kind !== RecordKind.group && kind !== RecordKind.groupAfterSync) return undefined;
  const salt = (seedOf(bytes, at) - at) >>> 0;
  const first = findRecordEnd(bytes, at, salt + at);
  return first >= 0 && findRecordEnd(bytes, first, salt + first) >= 0 ? salt : undefined;
}

/** Each bit as at least two of the three copies have it. */
function readSalt(bytes: Uint8Array): number {
  const [a, b, c] = [0, 4, 8].map((offset) => readUint32(bytes, MAGIC.length + offset)) as [number, number, number];
  return ((a & b) | (b & c) | (a & c)) >>> 0;
}
