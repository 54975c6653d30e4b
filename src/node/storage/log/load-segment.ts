// Loads the index of a segment, or rebuilds it from the records, in steps that can run in the background.
//
// If a record and its row are both lost, the positions of the intact records still show how many entries are missing.
// The IDs that each origin skips across the damage then identify those entries.

import { ANY_TOPIC_KEY } from '../../../core/rumors/log-selection.js';
import { isTemporaryError } from '../../../system/disk-full.js';
import { toIndexRow } from './catalog.js';
import { decodeIndex, type StoredSegment } from './index-file.js';
import type { LogDisk } from './log-disk.js';
import type { Reading } from './read-cache.js';
import { readAndClose, scanRecords } from './scan-file.js';
import { FILE_HEADER_BYTES, segmentName } from './segment.js';
import { type IndexRow, SegmentIndex } from './segment-index.js';

/** Reads the index of a sealed segment. If the file is missing or damaged, rebuilds the index and calls `onRebuilt`. */
export function* loadIndex(
  disk: LogDisk,
  segment: StoredSegment,
  onRebuilt: (index: SegmentIndex) => void,
): Reading<SegmentIndex> {
  const stored = yield* loadStoredRows(disk, segment);
  if (stored.count === segment.count) return stored.seal();
  const rows = yield* completeRows(disk, segment, stored, segment.count);
  const firstIds = new Map(segment.extents.map(({ origin, firstId }) => [origin, firstId]));
  identifyRows(rows, firstIds, new Map(segment.extents.map(({ origin, lastId }) => [origin, lastId + 1])));
  const index = new SegmentIndex();
  for (const row of rows) index.add(row);
  onRebuilt(index.seal());
  return index;
}

/** Reads the intact rows at the start of an index file, if there are any. */
export function* loadStoredRows(
  disk: LogDisk,
  { number, salt }: Pick<StoredSegment, 'number' | 'salt'>,
): Reading<SegmentIndex> {
  try {
    const file = disk.indexes.open(number);
    return decodeIndex(yield* readAndClose(file, 0, file.size), salt);
  } catch (error) {
    if (isTemporaryError(error)) throw error;
    return new SegmentIndex();
  }
}

/**
 * Returns the stored rows, followed by those of the later records. A damaged record among the latter gets a row without
 * an origin, at the start of the damage.
 *
 * @param count Number of entries in the segment, if known.
 */
export function* completeRows(
  disk: LogDisk,
  { number, salt, position }: StoredSegment,
  stored: SegmentIndex,
  count: number | undefined,
): Reading<IndexRow[]> {
  const rows = Array.from({ length: stored.count }, (_, row): IndexRow => stored.at(row));
  let end = (rows.at(-1)?.offset ?? FILE_HEADER_BYTES) + (rows.at(-1)?.size ?? 0);
  let damagedAt: number | undefined;
  const padTo = (length: number): void => {
    while (rows.length < length) rows.push({ ...UNIDENTIFIED_ROW, offset: damagedAt ?? end });
    damagedAt = undefined;
  };
  yield* scanRecords(disk, { name: segmentName(number), salt, from: end }, (offset, size, message) => {
    if (offset > end) damagedAt = end;
    if (message !== undefined && message.position >= position + rows.length) {
      padTo(message.position - position);
      rows.push(toIndexRow(message, offset, size));
    }
    end = offset + size;
  });
  padTo(count ?? 0);
  return rows.slice(0, count);
}

const UNIDENTIFIED_ROW = { kind: 'gap', origin: '', id: 0, topicKey: ANY_TOPIC_KEY, size: 0, detail: 0 } as const;

/**
 * Assigns the IDs that are missing from the rows to the rows without an origin, in the order of each origin. If
 * there are too few rows, the highest IDs get them, because a range of route rumors precedes the message that recorded
 * it. The other IDs have no record, which makes them holes (see origin.ts).
 *
 * The order among the identified entries is preserved only within each origin. If several origins are affected, an
 * entry can also get the ID of a route rumor, and its message is then not repaired.
 *
 * @param firstIds Each origin's next ID before the segment.
 * @param endIds Each origin's next ID after the segment, as far as it is known.
 */
export function identifyRows(
  rows: IndexRow[],
  firstIds: ReadonlyMap<string, number>,
  endIds: ReadonlyMap<string, number>,
): void {
  const unidentified: number[] = [];
  const origins = new Map<string, { readonly nextId: number; readonly passed: number }>();
  const advance = (origin: string, endId: number, nextId: number): void => {
    const { nextId: id, passed } = origins.get(origin) ?? { nextId: firstIds.get(origin) ?? 1, passed: 0 };
    const free: number[] = [];
    for (let next = passed; free.length < endId - id && next < unidentified.length; next++) {
      const at = unidentified[next] as number;
      if (rows[at]?.origin === '') free.push(at);
    }
    for (const [rank, at] of free.entries())
      rows[at] = { ...(rows[at] as IndexRow), kind: 'rumor', origin, id: endId - free.length + rank };
    origins.set(origin, { nextId: Math.max(id, nextId), passed: unidentified.length });
  };
  for (const [at, { kind, origin, id, detail, routeCount = 0 }] of rows.entries())
    if (origin === '') unidentified.push(at);
    else if (id > 0) advance(origin, kind === 'gap' ? detail : id - routeCount, id + 1);
  for (const [origin, endId] of endIds) advance(origin, endId, endId);
}
