// Encodes and decodes the records of the on-disk log. Each record consists of an 8-byte frame and a body. The frame
// contains the length and a CRC-32 checksum, so that torn writes and corruption can be detected.

import { toByteString } from '../../../core/protocol/content.js';
import type { ClusterFields } from '../../../core/protocol/packet.js';
import type { LogEntry, LogEntryKind } from '../../../core/rumors/log.js';
import { CLUSTER_FIELDS_TAG, readClusterFields, readTopic, writeClusterFields } from '../../../wire/cluster-fields.js';
import {
  beginLengthDelimitedField,
  endLengthDelimitedField,
  ProtobufReader,
  WireType,
  writeByteStringField,
  writeBytesField,
  writeTextField,
  writeUintField,
} from '../../../wire/protobuf.js';

/**
 * A message as stored in the on-disk log. A message with empty text is a route rumor. Route rumors have no position and
 * are stored only to prevent their IDs from being reused.
 */
export interface StoredMessage extends Omit<LogEntry, 'receivedFrom' | 'at'> {
  /** The `ip:port` of the peer that first delivered the message. Undefined if this node published the message. */
  readonly receivedFrom: string | undefined;
  /** Time at which the node accepted the message, in milliseconds since the Unix epoch. */
  readonly at: number;
  /** The original encoding of the rumor (`Rumor.raw`), if re-encoding the fields would produce different bytes. */
  readonly raw: Uint8Array | undefined;
}

/**
 * A key-value pair that the log stores in addition to messages, for example a peer, a route or the result of a request.
 * Keys can have a type prefix, as in `peer/127.0.0.1:5000`. The latest value wins, and an undefined value deletes the
 * key.
 */
export interface MetadataRecord {
  readonly key: string;
  readonly value: string | undefined;
}

// Record bodies are protobuf messages and use the same reader and writer as packets. The schema is in
// docs/design/storage.md.

/** The record that starts a segment and links it to the previous segment. */
export interface SegmentStart {
  /** Position of the first message in the segment. */
  readonly position: number;
  /** Number of the previous segment, or 0 if this is the first segment. */
  readonly previous: number;
  /** File offset at which the valid data of the previous segment ends. */
  readonly previousEnd: number;
  /** Time at which the segment was created, in milliseconds since the Unix epoch. */
  readonly at: number;
  /** The `LogFile.identity` of the segment file when the file was created. */
  readonly identity: string;
  /** Number of snapshot records that follow this record. */
  readonly snapshotRecords: number;
}

/** The two-byte tag of field 24, which replaces the text (field 3) in the record of a binary message. */
const DATA_TAG = 0xc2;

const KINDS: readonly LogEntryKind[] = ['rumor', 'simple', 'private', 'gap'];

/**
 * Shared buffer for encoding record bodies. Each body is valid only until the next body is encoded. The buffer is
 * slightly larger than the size limit so that oversized bodies can be detected.
 */
let scratch: Uint8Array | undefined;

function encodeBody(write: (target: Uint8Array) => number): Uint8Array {
  scratch ??= new Uint8Array(MAX_BODY_BYTES + RECORD_FRAME_BYTES);
  return scratch.subarray(0, write(scratch));
}

export function encodeMessage(message: StoredMessage, metadata: readonly MetadataRecord[]): Uint8Array {
  return encodeBody((target) => writeMessage(target, message, metadata));
}

function writeMessage(target: Uint8Array, message: StoredMessage, metadata: readonly MetadataRecord[]): number {
  const { kind, origin, id, text, raw, destination, receivedFrom } = message;
  let end = writeTextField(target, 0, 0x0a, origin);
  end = writeUintField(target, end, 0x10, id);
  end =
    message.cluster?.isBinary === true
      ? writeByteStringField(target, end, DATA_TAG, text)
      : writeTextField(target, end, 0x1a, text);
  if (kind !== 'rumor') end = writeUintField(target, end, 0x20, KINDS.indexOf(kind));
  if (destination !== undefined) end = writeTextField(target, end, 0x2a, destination);
  if (receivedFrom !== undefined) end = writeTextField(target, end, 0x32, receivedFrom);
  end = writeUintField(target, end, 0x38, message.at);
  if (raw !== undefined) end = writeBytesField(target, end, 0x42, raw);
  if (message.firstId !== undefined) end = writeUintField(target, end, 0x78, message.firstId);
  if (message.isRetry === true) end = writeUintField(target, end, 0xb8, 1);
  if (message.cluster !== undefined) end = writeClusterFields(target, end, message.cluster);
  for (const { key, value } of metadata) {
    const start = beginLengthDelimitedField(target, end, 0x4a);
    end = endLengthDelimitedField(target, start, writeFields(target, start, [key, value]));
  }
  return end;
}

function readMessage(reader: ProtobufReader): StoredMessage {
  let [origin, text] = ['', ''];
  let [id, kind, at] = [0, 0, 0];
  let destination: string | undefined;
  let receivedFrom: string | undefined;
  let raw: Uint8Array | undefined;
  let firstId: number | undefined;
  let cluster: ClusterFields | undefined;
  let isRetry: boolean | undefined;
  let data: Uint8Array | undefined;
  while (reader.offset < reader.end) {
    const tag = reader.tag();
    if (tag === 0x0a) origin = reader.name();
    else if (tag === 0x10) id = reader.uint32();
    else if (tag === 0x1a) text = reader.text();
    else if (tag === 0x20) kind = reader.uint32();
    else if (tag === 0x2a) destination = reader.name();
    else if (tag === 0x32) receivedFrom = reader.name();
    else if (tag === 0x38) at = reader.uint53();
    else if (tag === 0x42) raw = reader.copy();
    else if (tag === 0x78) firstId = reader.uint32();
    else if (tag === 0xb8) isRetry = reader.uint32() !== 0;
    else if (tag === CLUSTER_FIELDS_TAG) cluster = readClusterFields(reader);
    else if (tag === DATA_TAG) data = reader.view();
    else reader.skip(tag, 0);
  }
  if (data !== undefined && cluster !== undefined) {
    text = toByteString(data);
    cluster = { ...cluster, isBinary: true };
  }
  return { kind: entryKindOf(kind), origin, id, firstId, text, destination, receivedFrom, at, raw, cluster, isRetry };
}

function entryKindOf(number: number): LogEntryKind {
  return KINDS[number] ?? 'rumor';
}

/** A field value in a record body that contains only numbers and strings. */
type FieldValue = number | string | undefined;

/** Encodes the values as consecutive protobuf fields, starting with field 1. Undefined values are omitted. */
function writeFields(target: Uint8Array, at: number, values: readonly FieldValue[]): number {
  let end = at;
  for (const [index, value] of values.entries()) {
    const tag = (index + 1) << 3;
    if (typeof value === 'number') end = writeUintField(target, end, tag | WireType.varint, value);
    else if (value !== undefined) end = writeTextField(target, end, tag | WireType.bytes, value);
  }
  return end;
}

function readFields(reader: ProtobufReader): FieldValue[] {
  const values: FieldValue[] = [];
  while (reader.offset < reader.end) {
    const tag = reader.tag();
    if ((tag & 7) === WireType.varint) values[(tag >>> 3) - 1] = reader.uint53();
    else if ((tag & 7) === WireType.bytes) values[(tag >>> 3) - 1] = reader.name();
    else reader.skip(tag, 0);
  }
  return values;
}

export function encodeMetadata({ key, value }: MetadataRecord): Uint8Array {
  return encodeBody((target) => writeFields(target, 0, [key, value]));
}

export function readMetadata(reader: ProtobufReader): MetadataRecord {
  const [key = '', value] = readFields(reader) as [string?, string?];
  return { key, value };
}

export function encodeNextId(origin: string, nextId: number): Uint8Array {
  return encodeBody((target) => writeFields(target, 0, [origin, nextId]));
}

export function readNextId(reader: ProtobufReader): readonly [origin: string, nextId: number] {
  const [origin = '', nextId = 1] = readFields(reader) as [string?, number?];
  return [origin, nextId];
}

export function encodeSegmentStart({
  position,
  previous,
  previousEnd,
  at,
  identity,
  snapshotRecords,
}: SegmentStart): Uint8Array {
  return encodeBody((target) =>
    writeFields(target, 0, [position, previous, previousEnd, at, identity, snapshotRecords]),
  );
}

export function readSegmentStart(reader: ProtobufReader): SegmentStart {
  const values = readFields(reader) as [number?, number?, number?, number?, string?, number?];
  const [position = 0, previous = 0, previousEnd = 0, at = 0, identity = '', snapshotRecords = 0] = values;
  return { position, previous, previousEnd, at, identity, snapshotRecords };
}

/** Decodes an embedded protobuf message with `read`. */
function readNested<T>(reader: ProtobufReader, read: (reader: ProtobufReader) => T): T {
  const outer = reader.enter();
  const value = read(reader);
  reader.leave(outer);
  return value;
}

/** Skips a length-delimited field value and returns its length in bytes. */
function skipValue(reader: ProtobufReader): number {
  const outer = reader.enter();
  const bytes = reader.end - reader.offset;
  reader.leave(outer);
  return bytes;
}

/**
 * A lazily decoded message record. Startup needs only a few fields of each message, so the remaining fields are decoded
 * on demand. One instance is reused for all the messages that are read.
 */
export class MessageRecord {
  kind: LogEntryKind = 'rumor';
  origin = '';
  id = 0;
  topic: string | undefined = undefined;
  /** Size of the text or binary payload, in bytes. A size of 0 indicates a route rumor. */
  textBytes = 0;
  /** Size of the message's `raw` field, in bytes. */
  rawBytes = 0;
  /** The segment buffer that contains the record body at offset `at`. */
  bytes: Uint8Array = new Uint8Array(0);
  at = 0;

  /**
   * Points this object to the record body at the reader's position. Calls `onMetadata` for each metadata record that is
   * embedded in the message.
   */
  open(reader: ProtobufReader, onMetadata: (record: MetadataRecord) => void): void {
    this.bytes = reader.bytes;
    this.at = reader.offset;
    this.origin = '';
    this.topic = undefined;
    let kind = 0;
    this.id = this.textBytes = this.rawBytes = 0;
    while (reader.offset < reader.end) {
      const tag = reader.tag();
      if (tag === 0x0a) this.origin = reader.name();
      else if (tag === 0x10) this.id = reader.uint32();
      else if (tag === 0x1a || tag === DATA_TAG) this.textBytes = skipValue(reader);
      else if (tag === CLUSTER_FIELDS_TAG) this.topic = readTopic(reader);
      else if (tag === 0x20) kind = reader.uint32();
      else if (tag === 0x42) this.rawBytes = skipValue(reader);
      else if (tag === 0x4a) onMetadata(readNested(reader, readMetadata));
      else reader.skip(tag, 0);
    }
    this.kind = entryKindOf(kind);
  }

  /** Points this object to the record body at offset `at`. The record's checksum must already have been verified. */
  seek(bytes: Uint8Array, at: number): this {
    reader.open(bytes, at, bodyEnd(bytes, at));
    this.open(reader, ignoreMetadata);
    return this;
  }

  /** Combined size of the payload, the topic and `raw`, in bytes. */
  get size(): number {
    return this.textBytes + (this.topic?.length ?? 0) + this.rawBytes;
  }

  /** Decodes the complete message. */
  read(): StoredMessage {
    reader.open(this.bytes, this.at, bodyEnd(this.bytes, this.at));
    return readMessage(reader);
  }
}

const reader = new ProtobufReader();
const ignoreMetadata = (): void => {};

/**
 * Size of a record's frame: the checksum (4 bytes), the body length (3 bytes) and the kind (1 byte), all little-endian.
 *
 * The checksum covers the rest of the record and is seeded with the segment's salt plus the record's file offset. Stale
 * data from another file and messages that imitate a record therefore fail the check.
 */
export const RECORD_FRAME_BYTES = 8;
/**
 * Maximum size of a record body. Larger lengths are treated as corruption, which keeps the search for the next valid
 * record fast.
 */
export const MAX_BODY_BYTES = 262_144;

export const RecordKind = {
  /** Starts a segment and records the segment's place in the log. */
  start: 1,
  /** Stores an origin's next rumor ID in a snapshot. */
  nextId: 2,
  metadata: 3,
  message: 4,
  /**
   * Starts a group of records that was written after all earlier data had been synced. The body is the length of the
   * group.
   */
  groupAfterSync: 5,
  /**
   * Starts a group of records that was written while earlier data was still unsynced. The body is the length of the
   * group.
   */
  group: 6,
} as const;

const LAST_KIND = RecordKind.group;

/** Size of the header record that starts a group. */
export const GROUP_HEADER_BYTES = RECORD_FRAME_BYTES + 4;

/**
 * Writes the frame at offset `at` for the body that follows the frame and ends at `end`.
 *
 * @param seed The segment's salt plus the record's file offset.
 */
export function writeFrame(bytes: Uint8Array, at: number, end: number, kind: number, seed: number): void {
  writeUint32(bytes, at + 4, (end - at - RECORD_FRAME_BYTES) | (kind << 24));
  writeUint32(bytes, at, crc32(bytes, at + 4, end, seed));
}

/** Returns the end offset of the record at `at`, or -1 if no valid record starts there. */
export function findRecordEnd(bytes: Uint8Array, at: number, seed: number): number {
  if (at + RECORD_FRAME_BYTES > bytes.length) return -1;
  const kind = bytes[at + 7] as number;
  const length = bodyBytes(bytes, at);
  const end = at + RECORD_FRAME_BYTES + length;
  if (kind === 0 || kind > LAST_KIND || length > MAX_BODY_BYTES || end > bytes.length) return -1;
  // Reject a group header of the wrong length without computing its checksum. Otherwise, messages that imitate long
  // headers could slow down recovery.
  if (kind >= RecordKind.groupAfterSync && end !== at + GROUP_HEADER_BYTES) return -1;
  return readUint32(bytes, at) === crc32(bytes, at + 4, end, seed) ? end : -1;
}

/** Returns the end offset of the record body that starts at `at`. */
function bodyEnd(bytes: Uint8Array, at: number): number {
  return at + bodyBytes(bytes, at - RECORD_FRAME_BYTES);
}

/** Returns the body length of the record that starts at `at`. */
function bodyBytes(bytes: Uint8Array, at: number): number {
  return readUint32(bytes, at + 4) & 0xff_ffff;
}

export function writeUint32(bytes: Uint8Array, at: number, value: number): void {
  bytes[at] = value;
  bytes[at + 1] = value >>> 8;
  bytes[at + 2] = value >>> 16;
  bytes[at + 3] = value >>> 24;
}

export function readUint32(bytes: Uint8Array, at: number): number {
  const low = (bytes[at] as number) | ((bytes[at + 1] as number) << 8) | ((bytes[at + 2] as number) << 16);
  return (low | ((bytes[at + 3] as number) << 24)) >>> 0;
}

/** CRC-32 lookup tables for the slicing-by-8 algorithm: eight tables of 256 entries each. */
const CRC_TABLES = makeTables();

/**
 * Computes the zlib-compatible CRC-32 of the bytes from `at` to `end`. CRC-32 detects every burst error of up to 32
 * bits.
 *
 * `zlib.crc32` is not used because it requires Node.js 20.15, and its call overhead exceeds the cost of checksumming a
 * short record here.
 *
 * @param seed Initial checksum value.
 */
export function crc32(bytes: Uint8Array, at: number, end: number, seed = 0): number {
  let crc = ~seed;
  let i = at;
  for (const last = end - 7; i < last; i += 8) {
    crc ^=
      (bytes[i] as number) |
      ((bytes[i + 1] as number) << 8) |
      ((bytes[i + 2] as number) << 16) |
      ((bytes[i + 3] as number) << 24);
    crc =
      (CRC_TABLES[1792 | (crc & 0xff)] as number) ^
      (CRC_TABLES[1536 | ((crc >>> 8) & 0xff)] as number) ^
      (CRC_TABLES[1280 | ((crc >>> 16) & 0xff)] as number) ^
      (CRC_TABLES[1024 | (crc >>> 24)] as number) ^
      (CRC_TABLES[768 | (bytes[i + 4] as number)] as number) ^
      (CRC_TABLES[512 | (bytes[i + 5] as number)] as number) ^
      (CRC_TABLES[256 | (bytes[i + 6] as number)] as number) ^
      (CRC_TABLES[bytes[i + 7] as number] as number);
  }
  for (; i < end; i++) crc = (crc >>> 8) ^ (CRC_TABLES[(crc ^ (bytes[i] as number)) & 0xff] as number);
  return ~crc >>> 0;
}

/** Recovers the checksum seed of the group header at `at` by running the CRC computation backward. */
export function recoverChecksumSeed(bytes: Uint8Array, at: number): number {
  let crc = ~readUint32(bytes, at);
  for (let i = at + GROUP_HEADER_BYTES - 1; i >= at + 4; i--) {
    // The high byte identifies an entry of the first CRC table, because all 256 entries have different high bytes.
    const index = CRC_TABLES.findIndex((entry) => entry >>> 24 === crc >>> 24);
    crc = ((crc ^ (CRC_TABLES[index] as number)) << 8) | (index ^ (bytes[i] as number));
  }
  return ~crc >>> 0;
}

function makeTables(): Int32Array {
  const tables = new Int32Array(8 * 256);
  for (let byte = 0; byte < 256; byte++) {
    let crc = byte;
    for (let bit = 0; bit < 8; bit++) crc = (crc & 1) === 1 ? (crc >>> 1) ^ 0xedb8_8320 : crc >>> 1;
    tables[byte] = crc;
  }
  for (let i = 256; i < tables.length; i++) {
    const before = tables[i - 256] as number;
    tables[i] = (before >>> 8) ^ (tables[before & 0xff] as number);
  }
  return tables;
}
