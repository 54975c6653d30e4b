// Reads the records of a file that may be damaged, truncated or missing, in steps that can run in the background.

import { isTemporaryError } from '../../../system/disk-full.js';
import type { LogDisk, LogFile, ReadableFile } from './log-disk.js';
import type { Reading } from './read-cache.js';
import {
  findRecordEnd,
  MAX_BODY_BYTES,
  MessageRecord,
  RECORD_FRAME_BYTES,
  RecordKind,
  recordKindAt,
} from './records.js';

/** Number of bytes in which one step of a scan looks for the starts of records. */
const SCAN_BYTES = 2 * MAX_BODY_BYTES;
/** Size of the smallest unit that a file system fails to read. */
const BLOCK_BYTES = 4_096;

/** Returns undefined if a file is missing or the disk cannot open it. Throws other errors, such as denied access. */
export function openIfPresent(disk: LogDisk, name: string): LogFile | undefined {
  try {
    return disk.open(name);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EIO' || !disk.list().includes(name)) return undefined;
    throw error;
  }
}

/**
 * Reads a range of a file and closes the file. The result is shorter if the file ends within the range.
 *
 * @param onError If set, is called instead of throwing a read error. Unreadable blocks then read as zeros.
 * @param buffer Receives the result if it is large enough.
 */
export function* readAndClose(
  file: ReadableFile | undefined,
  at: number,
  to: number,
  onError?: () => void,
  buffer?: Uint8Array,
): Reading<Uint8Array> {
  const length = Math.max(0, Math.min(to, file?.size ?? 0) - at);
  const target = buffer !== undefined && length <= buffer.length ? buffer.subarray(0, length) : new Uint8Array(length);
  try {
    if (file !== undefined && target.length > 0) yield* fill(file, at, target, onError);
    return target;
  } finally {
    file?.close();
  }
}

export function ignoreError(): void {}

function* fill(file: ReadableFile, at: number, target: Uint8Array, onError: (() => void) | undefined): Reading<void> {
  try {
    yield { file, at, target };
  } catch (error) {
    if (onError === undefined || isTemporaryError(error)) throw error;
    onError();
    const [first, end] = [Math.floor(at / BLOCK_BYTES), Math.ceil((at + target.length) / BLOCK_BYTES)];
    if (end - first <= 1) return void target.fill(0);
    const middle = ((first + end) >>> 1) * BLOCK_BYTES;
    yield* fill(file, at, target.subarray(0, middle - at), onError);
    yield* fill(file, middle, target.subarray(middle - at), onError);
  }
}

/**
 * Calls `visit` for each intact record from an offset on. `message` is set for a log entry, and `route` for a route rumor.
 * The next call reuses both.
 */
export function* scanRecords(
  disk: LogDisk,
  { name, salt, from }: { readonly name: string; readonly salt: number; readonly from: number },
  visit: (offset: number, size: number, message?: MessageRecord, route?: MessageRecord) => void,
): Reading<void> {
  const record = new MessageRecord();
  for (let offset = from; ;) {
    const to = offset + SCAN_BYTES + RECORD_FRAME_BYTES + MAX_BODY_BYTES;
    const bytes = yield* readAndClose(openIfPresent(disk, name), offset, to, ignoreError);
    let at = 0;
    while (at < Math.min(SCAN_BYTES, bytes.length)) {
      const end = findRecordEnd(bytes, at, salt + offset + at);
      if (end >= 0) {
        const isMessage = recordKindAt(bytes, at) === RecordKind.message;
        const decoded = isMessage ? record.seek(bytes, at + RECORD_FRAME_BYTES) : undefined;
        if (decoded?.kind === 'route') visit(offset + at, end - at, undefined, decoded);
        else visit(offset + at, end - at, decoded);
      }
      at = Math.max(end, at + 1);
    }
    if (bytes.length <= SCAN_BYTES) return;
    offset += at;
  }
}
