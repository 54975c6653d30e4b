// Stores the keys of deleted entries as log metadata, so that a resume token whose reader has missed nothing stays valid
// across a restart. If a crash loses an update, the deleted entries count as matches for every reader.

import { DeletedKeys } from '../../../core/rumors/log-selection.js';
import type { SegmentSummary } from './catalog.js';
import type { LogStore } from './log-store.js';

const METADATA_KEY = 'log/deleted';
/** Maximum number of stored keys, which every segment repeats in its snapshot. */
const MAX_STORED_KEYS = 512;

type StoredKeys = [start: number, unknownEnd: number, ends: [key: number, end: number][]];

/** Returns what is known about the entries before `start`, the oldest position of the log. */
export function loadDeletedKeys(store: LogStore, start: number): DeletedKeys {
  const [storedStart, unknownEnd, ends] = JSON.parse(store.metadata.get(METADATA_KEY) ?? '[0,0,[]]') as StoredKeys;
  return storedStart === start ? new DeletedKeys(unknownEnd, new Map(ends)) : new DeletedKeys(start);
}

/** Adds the keys of a segment that retention has deleted. */
export function recordDeletedKeys(
  store: LogStore,
  deleted: DeletedKeys,
  { keys, position, end }: SegmentSummary,
): void {
  if (keys === undefined || position === end) return;
  for (let at = 0; at < keys.length; at += 2)
    deleted.ends.set(keys[at] as number, position + (keys[at + 1] as number) + 1);
  const ends = [...deleted.ends].sort(([, a], [, b]) => b - a);
  const unknownEnd = Math.max(deleted.unknownEnd, ends[MAX_STORED_KEYS]?.[1] ?? 0);
  store.setMetadata(
    METADATA_KEY,
    JSON.stringify([end, unknownEnd, ends.slice(0, MAX_STORED_KEYS)] satisfies StoredKeys),
  );
}
