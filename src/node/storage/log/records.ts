// The records of a log on disk: messages and facts, each with its length and its checksum, so that an end that was cut off is found.
import type { LogEntry, LogEntryKind } from '../../../core/rumors/log.js';
import {
  closeField,
  openField,
  ProtobufReader,
  WireType,
  writeBytesField,
  writeTextField,
  writeUintField,
} from '../../../wire/protobuf.js';

/**
 * An accepted message as it is in the log on disk. One without a text is a route rumor: it has no position, and is recorded only where its id must not be
 * used again.
 */
export interface StoredMessage extends Omit<LogEntry, 'receivedFrom' | 'at'> {
  /** `ip:port` of the peer that delivered it first; undefined when it was published here. */
  readonly receivedFrom: string | undefined;
  /** When it was accepted: ms since 1970. */
  readonly at: number;
  /** `Rumor.raw`: the bytes as they came, where encoding the fields again would not give them back. */
  readonly raw: Uint8Array | undefined;
}

/**
 * Something that a node remembers beside its messages, under a key: a peer, a route, the answer to a request. Keys begin with their kind, as
 * `peer/127.0.0.1:5000`. The newest value counts; undefined removes it.
 */
export interface Fact {
  readonly key: string;
  readonly value: string | undefined;
}

// Bodies are protobuf messages, written and read as the packets are: docs/decisions/log-on-disk.md has their definition.

/** Where in the log a segment begins. */
export interface SegmentStart {
  /** Of its first message. */
  readonly position: number;
  /** The number of the segment that it continues; 0 where there is none. */
  readonly previous: number;
  /** Up to which byte that one counts. */
  readonly previousEnd: number;
  /** When it was begun: ms since 1970. */
  readonly at: number;
  /** `LogFile.identity`. */
  readonly identity: string;
  /** How many records follow that belong to its snapshot. */
  readonly snapshotRecords: number;
}

const KINDS: readonly LogEntryKind[] = ['rumor', 'simple', 'private'];

/** Where bodies are written, each until the next one. There is room for one that is too long: it is seen then. */
let scratch: Uint8Array | undefined;

function bodyOf(write: (target: Uint8Array) => number): Uint8Array {
  scratch ??= new Uint8Array(MAX_BODY_BYTES + FRAME_BYTES);
  return scratch.subarray(0, write(scratch));
}

export function messageBody(message: StoredMessage, facts: readonly Fact[]): Uint8Array {
  return bodyOf((target) => writeMessage(target, message, facts));
}

function writeMessage(target: Uint8Array, message: StoredMessage, facts: readonly Fact[]): number {
  const { kind, origin, id, text, raw, destination, receivedFrom } = message;
  let end = writeTextField(target, 0, 0x0a, origin);
  end = writeUintField(target, end, 0x10, id);
  end = writeTextField(target, end, 0x1a, text);
  if (kind !== 'rumor') end = writeUintField(target, end, 0x20, KINDS.indexOf(kind));
  if (destination !== undefined) end = writeTextField(target, end, 0x2a, destination);
  if (receivedFrom !== undefined) end = writeTextField(target, end, 0x32, receivedFrom);
  end = writeUintField(target, end, 0x38, message.at);
  if (raw !== undefined) end = writeBytesField(target, end, 0x42, raw);
  for (const { key, value } of facts) {
    const start = openField(target, end, 0x4a);
    end = closeField(target, start, writeFields(target, start, [key, value]));
  }
  return end;
}

function readMessage(reader: ProtobufReader): StoredMessage {
  let [origin, text] = ['', ''];
  let [id, kind, at] = [0, 0, 0];
  let destination: string | undefined;
  let receivedFrom: string | undefined;
  let raw: Uint8Array | undefined;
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
    else reader.skip(tag, 0);
  }
  return { kind: entryKindOf(kind), origin, id, text, destination, receivedFrom, at, raw };
}

function entryKindOf(number: number): LogEntryKind {
  return KINDS[number] ?? 'rumor';
}

/** A field of the bodies that have only numbers and texts. */
type FieldValue = number | string | undefined;

/** Writes fields 1, 2 and so on; those that are undefined are left out. */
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

export function factBody({ key, value }: Fact): Uint8Array {
  return bodyOf((target) => writeFields(target, 0, [key, value]));
}

export function readFact(reader: ProtobufReader): Fact {
  const [key = '', value] = readFields(reader) as [string?, string?];
  return { key, value };
}

export function nextIdBody(origin: string, nextId: number): Uint8Array {
  return bodyOf((target) => writeFields(target, 0, [origin, nextId]));
}

export function readNextId(reader: ProtobufReader): readonly [origin: string, nextId: number] {
  const [origin = '', nextId = 1] = readFields(reader) as [string?, number?];
  return [origin, nextId];
}

export function startBody({
  position,
  previous,
  previousEnd,
  at,
  identity,
  snapshotRecords,
}: SegmentStart): Uint8Array {
  return bodyOf((target) => writeFields(target, 0, [position, previous, previousEnd, at, identity, snapshotRecords]));
}

export function readStart(reader: ProtobufReader): SegmentStart {
  const values = readFields(reader) as [number?, number?, number?, number?, string?, number?];
  const [position = 0, previous = 0, previousEnd = 0, at = 0, identity = '', snapshotRecords = 0] = values;
  return { position, previous, previousEnd, at, identity, snapshotRecords };
}

/** Reads a message inside another one. */
function readNested<T>(reader: ProtobufReader, read: (reader: ProtobufReader) => T): T {
  const outer = reader.enter();
  const value = read(reader);
  reader.leave(outer);
  return value;
}

/** Passes over a length-delimited value. Returns its bytes. */
function skipValue(reader: ProtobufReader): number {
  const outer = reader.enter();
  const bytes = reader.end - reader.offset;
  reader.leave(outer);
  return bytes;
}

/**
 * A message in the bytes of a segment. Of the many in a log, a start needs to know only whose they are; the rest is decoded when it is asked for. One
 * object serves for all messages that are read, each until the next one.
 */
export class MessageRecord {
  kind: LogEntryKind = 'rumor';
  origin = '';
  id = 0;
  /** Bytes of the text; 0: a route rumor. */
  textBytes = 0;
  /** Bytes of `raw`. */
  rawBytes = 0;
  /** Its body is in these bytes, from `at` on. */
  bytes: Uint8Array = new Uint8Array(0);
  at = 0;

  /** Takes the body that `reader` is at. `onFact` is called for each fact that was saved with the message. */
  open(reader: ProtobufReader, onFact: (fact: Fact) => void): void {
    this.bytes = reader.bytes;
    this.at = reader.offset;
    this.origin = '';
    let kind = 0;
    this.id = this.textBytes = this.rawBytes = 0;
    while (reader.offset < reader.end) {
      const tag = reader.tag();
      if (tag === 0x0a) this.origin = reader.name();
      else if (tag === 0x10) this.id = reader.uint32();
      else if (tag === 0x1a) this.textBytes = skipValue(reader);
      else if (tag === 0x20) kind = reader.uint32();
      else if (tag === 0x42) this.rawBytes = skipValue(reader);
      else if (tag === 0x4a) onFact(readNested(reader, readFact));
      else reader.skip(tag, 0);
    }
    this.kind = entryKindOf(kind);
  }

  /** Takes the body at `at` of a segment's bytes that were checked when they were read. */
  seek(bytes: Uint8Array, at: number): this {
    reader.open(bytes, at, bodyEnd(bytes, at));
    this.open(reader, ignoreFact);
    return this;
  }

  /** Decodes all of it. */
  read(): StoredMessage {
    reader.open(this.bytes, this.at, bodyEnd(this.bytes, this.at));
    return readMessage(reader);
  }
}

const reader = new ProtobufReader();
const ignoreFact = (): void => {};

/**
 * What frames a record: its checksum (4 bytes), the bytes of its body (3) and its kind (1), little-endian. The checksum covers all but itself, and
 * begins with the segment's salt and the record's place: bytes that were left from elsewhere are no record, nor is a text that looks like one.
 */
export const FRAME_BYTES = 8;
/** Of a body: more is read as damage, and the search behind a damaged place is quick. */
export const MAX_BODY_BYTES = 262_144;

export const RecordKind = {
  /** The first of a segment: where in the log that is. */
  start: 1,
  /** Of a snapshot: the next id of an origin. */
  nextId: 2,
  fact: 3,
  message: 4,
  /** Begins a group of records that were written together; its body is the group's length. Everything before it was synced by then. */
  groupAfterSync: 5,
  /** The same, where what stands before it was not synced yet. */
  group: 6,
} as const;

const LAST_KIND = RecordKind.group;

/** Of the record that begins a group. */
export const GROUP_BYTES = FRAME_BYTES + 4;

/** Frames the body that ends at `end` and begins `FRAME_BYTES` after `at`. `seed`: the segment's salt plus the record's place in the file. */
export function writeFrame(bytes: Uint8Array, at: number, end: number, kind: number, seed: number): void {
  writeUint32(bytes, at + 4, (end - at - FRAME_BYTES) | (kind << 24));
  writeUint32(bytes, at, crc32(bytes, at + 4, end, seed));
}

/** The end of the record at `at`; −1 where there is none, or not as it was written. */
export function findRecordEnd(bytes: Uint8Array, at: number, seed: number): number {
  if (at + FRAME_BYTES > bytes.length) return -1;
  const kind = bytes[at + 7] as number;
  const length = bodyBytes(bytes, at);
  const end = at + FRAME_BYTES + length;
  if (kind === 0 || kind > LAST_KIND || length > MAX_BODY_BYTES || end > bytes.length) return -1;
  if (kind >= RecordKind.groupAfterSync && end !== at + GROUP_BYTES) return -1; // the search for one passes over texts that look like frames
  return readUint32(bytes, at) === crc32(bytes, at + 4, end, seed) ? end : -1;
}

/** The end of the body that begins at `at`. */
function bodyEnd(bytes: Uint8Array, at: number): number {
  return at + bodyBytes(bytes, at - FRAME_BYTES);
}

/** Of the record at `at`. */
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

/** For each byte, and for each of the eight places that it may have in a group: what it changes in the checksum. */
const TABLES = makeTables();

/**
 * The CRC-32 of bytes `at` to `end`, as zlib has it, which finds every burst of up to 32 flipped bits. `seed`: the checksum so far. Eight bytes at
 * a time; Node has a function for it only from 20.15 on, and a call of it costs more than a short record does here.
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
      (TABLES[1792 | (crc & 0xff)] as number) ^
      (TABLES[1536 | ((crc >>> 8) & 0xff)] as number) ^
      (TABLES[1280 | ((crc >>> 16) & 0xff)] as number) ^
      (TABLES[1024 | (crc >>> 24)] as number) ^
      (TABLES[768 | (bytes[i + 4] as number)] as number) ^
      (TABLES[512 | (bytes[i + 5] as number)] as number) ^
      (TABLES[256 | (bytes[i + 6] as number)] as number) ^
      (TABLES[bytes[i + 7] as number] as number);
  }
  for (; i < end; i++) crc = (crc >>> 8) ^ (TABLES[(crc ^ (bytes[i] as number)) & 0xff] as number);
  return ~crc >>> 0;
}

/** The seed with which the record at `at` was framed, if it is one that begins a group: its checksum is calculated backward. */
export function seedOf(bytes: Uint8Array, at: number): number {
  let crc = ~readUint32(bytes, at);
  for (let i = at + GROUP_BYTES - 1; i >= at + 4; i--) {
    const index = TABLES.findIndex((entry) => entry >>> 24 === crc >>> 24); // the first 256 all differ in their highest byte
    crc = ((crc ^ (TABLES[index] as number)) << 8) | (index ^ (bytes[i] as number));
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
