// Stores the duplicate keys of the received private messages in the snapshot of each segment.
//
// Suppose that the acknowledgment of a message is lost, and that its sender is then cut off. Until the next copy arrives,
// retention may delete the message, and this node may restart. The node must still recognize that copy. Each record of
// a private message has its key, so the newest snapshot and the records after it restore the whole `DuplicateFilter`.

import { LIMITS } from '../../../core/protocol/limits.js';
import { type DuplicateFilter, ORIGIN_COST_IDS } from '../../../core/unicast/duplicate-filter.js';
import type { MetadataRecord } from './records.js';

/** Prefix of the metadata key, which continues with the origin. */
const PREFIX = 'received/';
const RADIX = 36;
/** Retention size that is required per stored key, in bytes. Large snapshots would make a small log outgrow its limit. */
const RETAINED_BYTES_PER_KEY = 256;
/** Number of keys that are stored regardless of the retention size. */
const MIN_STORED_KEYS = 1_024;

/** Returns the records for a snapshot. If not all keys fit, the busiest origins lose their oldest keys. */
export function encodeReceivedKeys(
  filter: DuplicateFilter,
  retentionBytes = Number.POSITIVE_INFINITY,
): MetadataRecord[] {
  const capacity = Math.max(MIN_STORED_KEYS, retentionBytes / RETAINED_BYTES_PER_KEY);
  const origins = [...filter.keysByOrigin].slice(-Math.floor(capacity / ORIGIN_COST_IDS));
  let maxKeys: number = LIMITS.privateMessageIds;
  while (origins.reduce((sum, [, { size }]) => sum + Math.min(size, maxKeys), 0) > capacity) maxKeys /= 2;
  return origins.map(([origin, keys]) => ({
    key: PREFIX + origin,
    value: [...keys]
      .slice(-maxKeys)
      .map((key) => key.toString(RADIX))
      .join(),
  }));
}

/** Adds the keys in a record to a filter. Returns false if the record is of another kind. */
export function readReceivedKeys({ key, value }: MetadataRecord, filter: DuplicateFilter): boolean {
  if (!key.startsWith(PREFIX)) return false;
  for (const text of value?.split(',') ?? []) filter.add(key.slice(PREFIX.length), Number.parseInt(text, RADIX));
  return true;
}
