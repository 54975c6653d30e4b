// Loads the pages and the index of a segment, in steps that can run in the background.

import { isTemporaryError } from '../disk-full.js';
import { toIndexRow } from './catalog.js';
import { decodeIndex, type StoredSegment } from './index-file.js';
import type { LogDisk, ReadableFile } from './log-disk.js';
import type { Reading } from './read-cache.js';
import { findRecordEnd, MAX_BODY_BYTES, MessageRecord, RECORD_FRAME_BYTES, RecordKind } from './records.js';
import { FILE_HEADER_BYTES, segmentName } from './segment.js';
import { SegmentIndex } from './segment-index.js';

/** Size of each read of a scan, which has room for the largest record. */
const SCAN_BYTES = 2 * MAX_BODY_BYTES;

/** Reads a range of a segment. The result is shorter if the file ends within the range. */
export function* loadRange(disk: LogDisk, number: number, from: number, to: number): Reading<Uint8Array> {
  return yield* readAndClose(disk.open(segmentName(number)), from, to);
}

/** Reads the index of a sealed segment. If the file is missing or damaged, rebuilds the index and calls `onRebuilt`. */
export function* loadIndex(
  disk: LogDisk,
  segment: StoredSegment,
  onRebuilt: (index: SegmentIndex) => void,
): Reading<SegmentIndex> {
  try {
    const file = disk.indexes.open(segment.number);
    const stored = decodeIndex(yield* readAndClose(file, 0, file.size), segment.salt);
    if (stored.count === segment.count) return stored.seal();
  } catch (error) {
    if (isTemporaryError(error)) throw error;
  }
  const index = yield* rebuildIndex(disk, segment);
  onRebuilt(index);
  return index;
}

function* rebuildIndex(disk: LogDisk, { number, salt, count }: StoredSegment): Reading<SegmentIndex> {
  const [index, record] = [new SegmentIndex(), new MessageRecord()];
  for (let offset = FILE_HEADER_BYTES; index.count < count; ) {
    const bytes = yield* loadRange(disk, number, offset, offset + SCAN_BYTES);
    let at = 0;
    for (let end: number; index.count < count && (end = findRecordEnd(bytes, at, salt + offset + at)) >= 0; at = end)
      if (bytes[at + 7] === RecordKind.message && record.seek(bytes, at + RECORD_FRAME_BYTES).kind !== 'route')
        index.add(toIndexRow(record, offset + at, end - at));
    if (at === 0) throw new Error(`the index and the record at byte ${offset} are damaged`);
    offset += at;
  }
  return index.seal();
}

function* readAndClose(file: ReadableFile, at: number, to: number): Reading<Uint8Array> {
  try {
    const target = new Uint8Array(Math.max(0, Math.min(to, file.size) - at));
    yield { file, at, target };
    return target;
  } finally {
    file.close();
  }
}
