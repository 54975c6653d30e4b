// The format of a segment's index file (docs/design/storage.md).
//
// The file consists of chunks of rows. When the segment is sealed, a chunk with its summary and the length of that chunk
// follow. A chunk starts with a checksum and the length of its body. The checksum of rows is seeded with the segment's
// salt and the chunk's offset, so the index of another segment never passes as valid.
//
// A chunk with the `SegmentHead` as JSON precedes the rows.

import type { LoggedGap } from '../../../core/rumors/log.js';
import { ENTRY_KINDS, type LogEntryKind } from '../../../core/rumors/log-entry.js';
import { ProtobufReader, writeVarint } from '../../../wire/protobuf.js';
import { crc32 } from '../crc32.js';
import { SegmentSummary } from './catalog.js';
import type { LogDisk, ReadableFile } from './log-disk.js';
import { readUint32, type SegmentStart, writeUint32 } from './records.js';
import { SegmentIndex } from './segment-index.js';

const CHUNK_HEADER_BYTES = 8;
const TRAILER_BYTES = 4;
/** Upper bound on the size of a row without the characters of its origin. */
const MAX_ROW_BYTES = 37;
/** The bit of a row's label that is set if the row ends with a `routeCount`. */
const HAS_ROUTE_COUNT = 1 << 14;
/** Checksum seed of the head and the summary, which must be verifiable even if the segment's salt is damaged. */
const UNSALTED_SEED = 0x7375_6d6d;

/** The summary of a segment on a disk. */
export class StoredSegment extends SegmentSummary {
  /** The latest time at which an entry was accepted, in Unix milliseconds. */
  lastAt = 0;
  /** See `SegmentHead.metadata`. */
  metadata: SegmentHead['metadata'] = [];

  constructor(
    readonly number: number,
    readonly salt: number,
    readonly start: SegmentStart,
  ) {
    super(start.position);
  }
}

/** A copy of a segment's header, which recovery uses if the original is damaged. */
export interface SegmentHead extends Pick<StoredSegment, 'salt' | 'start'> {
  /** The metadata that identifies the log. */
  readonly metadata: readonly (readonly [key: string, value: string])[];
}

const IDENTITY_KEYS = ['name', 'cluster', 'incarnation', 'request-seed'];
const MAX_HEAD_BYTES = 8_192;

export function pickIdentity(metadata: ReadonlyMap<string, string>): SegmentHead['metadata'] {
  return IDENTITY_KEYS.filter((key) => metadata.has(key)).map((key) => [key, metadata.get(key) as string]);
}

function encodeHead({ salt, start, metadata }: SegmentHead): Uint8Array {
  const chunk = new TextEncoder().encode(' '.repeat(CHUNK_HEADER_BYTES) + JSON.stringify({ salt, start, metadata }));
  frameChunk(chunk, UNSALTED_SEED);
  return chunk;
}

/** How much of an index a file contains. */
export interface IndexProgress {
  readonly bytes: number;
  readonly rows: number;
  readonly origins: number;
}

export const EMPTY_INDEX_FILE: IndexProgress = { bytes: 0, rows: 0, origins: 0 };

/** Encodes the rows from `from` up to `endRow`, followed by the summary if they complete a sealed segment. */
export function encodeIndex(
  segment: StoredSegment,
  index: SegmentIndex,
  from = EMPTY_INDEX_FILE,
  endRow = index.count,
): { readonly bytes: Uint8Array; readonly progress: IndexProgress } {
  const encoder = new TextEncoder();
  const isLast = segment.keys !== undefined && endRow === index.count;
  const summary = encoder.encode(isLast ? JSON.stringify(toJson(segment)) : '');
  const names = index.origins.slice(from.origins).map((origin) => encoder.encode(origin));
  const rowBytes = names.reduce((sum, { length }) => sum + length, MAX_ROW_BYTES * (endRow - from.rows));
  const head = from.bytes === 0 ? encodeHead(segment) : [];
  const bytes = new Uint8Array(head.length + 2 * CHUNK_HEADER_BYTES + rowBytes + summary.length + TRAILER_BYTES);
  bytes.set(head);
  let [end, origins, recordEnd] = [head.length + CHUNK_HEADER_BYTES, from.origins, 0];
  for (let row = from.rows; row < endRow; row++) {
    const { kind, topicKey, slot, id, offset, size, detail, routeCount } = index.at(row);
    end = writeVarint(bytes, end, ENTRY_KINDS.indexOf(kind) | (topicKey << 2) | (routeCount ? HAS_ROUTE_COUNT : 0));
    end = writeVarint(bytes, end, slot);
    // The first row of each origin includes the origin's name.
    if (slot === origins) {
      const name = names[origins++ - from.origins] as Uint8Array;
      end = writeVarint(bytes, end, name.length) + name.length;
      bytes.set(name, end - name.length);
    }
    end = writeVarint(bytes, end, id);
    end = writeVarint(bytes, end, offset - recordEnd);
    end = writeVarint(bytes, end, size);
    end = writeVarint(bytes, end, detail);
    if (routeCount) end = writeVarint(bytes, end, routeCount);
    recordEnd = offset + size;
  }
  frameChunk(bytes.subarray(head.length, end), segment.salt + from.bytes + head.length);
  if (isLast) end += writeSummary(bytes.subarray(end), summary);
  return { bytes: bytes.subarray(0, end), progress: { bytes: from.bytes + end, rows: endRow, origins } };
}

/** Decodes the rows of an index file, up to the first chunk that is not valid. */
export function decodeIndex(bytes: Uint8Array, salt: number): SegmentIndex {
  const index = new SegmentIndex();
  const reader = new ProtobufReader();
  // Skip the chunk with the head.
  let at = CHUNK_HEADER_BYTES + readUint32(bytes, 4);
  for (;;) {
    const end = findChunkEnd(bytes, at, salt + at);
    if (end < 0) return index;
    reader.open(bytes, at + CHUNK_HEADER_BYTES, end);
    decodeRows(reader, end, index);
    at = end;
  }
}

/** Adds the rows of one chunk to an index. Each offset is stored relative to the end of the previous row's record. */
function decodeRows(reader: ProtobufReader, end: number, index: SegmentIndex): void {
  let recordEnd = 0;
  while (reader.offset < end) {
    const label = reader.uint32();
    const kind = ENTRY_KINDS[label & 3] as LogEntryKind;
    const origin = index.origins[reader.uint32()] ?? reader.name();
    const id = reader.uint32();
    const offset = recordEnd + reader.uint32();
    const size = reader.uint32();
    const detail = reader.uint53();
    const routeCount = label & HAS_ROUTE_COUNT ? reader.uint32() : undefined;
    index.add({ kind, origin, id, topicKey: (label & ~HAS_ROUTE_COUNT) >>> 2, offset, size, detail, routeCount });
    recordEnd = offset + size;
  }
}

/** Synchronously reads the start of an index file. Returns undefined if it is missing or damaged. */
export function readIndexHead(disk: LogDisk, number: number): SegmentHead | undefined {
  return withIndexFile(disk, number, (file) => {
    const bytes = new Uint8Array(Math.min(file.size, MAX_HEAD_BYTES));
    file.read(0, bytes);
    const end = findChunkEnd(bytes, 0, UNSALTED_SEED);
    return end < 0
      ? undefined
      : (JSON.parse(new TextDecoder().decode(bytes.subarray(CHUNK_HEADER_BYTES, end))) as SegmentHead);
  });
}

/**
 * Synchronously reads the summary that ends an index file. Returns undefined if it is missing or damaged.
 *
 * @param strings The names and addresses of earlier summaries, which this summary shares to save memory.
 */
export function readSummary(
  disk: LogDisk,
  number: number,
  strings = new Map<string, string>(),
): StoredSegment | undefined {
  return withIndexFile(disk, number, (file) => {
    const length = readUint32(readLast(file, TRAILER_BYTES), 0);
    const chunk = readLast(file, length + TRAILER_BYTES);
    if (findChunkEnd(chunk, 0, UNSALTED_SEED) !== length) return undefined;
    const json = JSON.parse(new TextDecoder().decode(chunk.subarray(CHUNK_HEADER_BYTES, length))) as SummaryJson;
    return fromJson(number, json, strings);
  });
}

function withIndexFile<T>(disk: LogDisk, number: number, read: (file: ReadableFile) => T): T | undefined {
  let file: ReadableFile | undefined;
  try {
    return read((file = disk.indexes.open(number)));
  } catch {
    return undefined; // The caller falls back to the segment.
  } finally {
    file?.close();
  }
}

function readLast(file: ReadableFile, length: number): Uint8Array {
  const bytes = new Uint8Array(Math.min(length, file.size));
  file.read(file.size - bytes.length, bytes);
  return bytes;
}

function writeSummary(target: Uint8Array, summary: Uint8Array): number {
  const length = CHUNK_HEADER_BYTES + summary.length;
  target.set(summary, CHUNK_HEADER_BYTES);
  frameChunk(target.subarray(0, length), UNSALTED_SEED);
  writeUint32(target, length, length);
  return length + TRAILER_BYTES;
}

function frameChunk(chunk: Uint8Array, seed: number): void {
  writeUint32(chunk, 4, chunk.length - CHUNK_HEADER_BYTES);
  writeUint32(chunk, 0, crc32(chunk.subarray(4), seed >>> 0));
}

/** Returns the end offset of the chunk at `at`, or -1 if no valid chunk starts there. */
function findChunkEnd(bytes: Uint8Array, at: number, seed: number): number {
  const end = at + CHUNK_HEADER_BYTES + readUint32(bytes, at + 4);
  return end <= bytes.length && readUint32(bytes, at) === crc32(bytes.subarray(at + 4, end), seed >>> 0) ? end : -1;
}

interface SummaryJson extends Pick<StoredSegment, 'salt' | 'start' | 'end' | 'size' | 'lastAt'> {
  readonly gaps: LoggedGap[];
  readonly keys: readonly number[];
  readonly extents: readonly (readonly [
    origin: string,
    position: number,
    firstId: number,
    lastId: number,
    count: number,
    firstSender: string | null,
    lastSender: string | null,
    publishedAt: number | null,
    routeCount: number,
  ])[];
}

function toJson({ salt, start, end, size, lastAt, gaps, keys, extents }: StoredSegment): SummaryJson {
  const rows = extents.map(
    ({
      origin,
      position,
      firstId,
      lastId,
      count,
      firstSender = null,
      lastSender = null,
      publishedAt = null,
      routeCount,
    }) => [origin, position, firstId, lastId, count, firstSender, lastSender, publishedAt, routeCount] as const,
  );
  return { salt, start, end, size, lastAt, gaps, keys: [...(keys ?? [])], extents: rows };
}

function fromJson(number: number, json: SummaryJson, strings: Map<string, string>): StoredSegment {
  const share = (text: string): string => {
    if (!strings.has(text)) strings.set(text, text);
    return strings.get(text) as string;
  };
  const segment = new StoredSegment(number, json.salt, json.start);
  segment.index = undefined;
  segment.end = json.end;
  segment.size = json.size;
  segment.lastAt = json.lastAt;
  segment.gaps = json.gaps;
  segment.keys = Uint32Array.from(json.keys);
  segment.extents = json.extents.map(
    ([origin, position, firstId, lastId, count, first, last, publishedAt, routeCount]) => ({
      segment,
      origin: share(origin),
      position,
      firstId,
      lastId,
      count,
      routeCount,
      firstSender: first === null ? undefined : share(first),
      lastSender: last === null ? undefined : share(last),
      publishedAt: publishedAt ?? undefined,
    }),
  );
  return segment;
}
