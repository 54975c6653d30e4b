// Stores the duplicate keys of the received private messages in the snapshot of each segment.
//
// Suppose that the acknowledgment of a message is lost, and that its sender is then cut off. Until the next copy arrives,
// retention may delete the message, and this node may restart. The node must still recognize that copy. Each record of
// a private message has its key, so the newest snapshot and the records after it restore the whole `DuplicateFilter`.

import { LIMITS } from '../../../core/protocol/limits.js';
import { utf8Length } from '../../../core/protocol/utf8.js';
import type { DuplicateFilter } from '../../../core/unicast/duplicate-filter.js';
import { type MetadataRecord, RECORD_FRAME_BYTES } from './records.js';

/** Prefix of the metadata key, which continues with the origin. */
const PREFIX = 'received/';
const RADIX = 36;
/** Maximum size of `KEY.EXTENSION,` in bytes. Earlier releases omit the extension, and stop parsing at the period. */
const KEY_BYTES = 24;
/** Maximum size of a record apart from its origin and its keys, in bytes. */
const RECORD_BYTES = RECORD_FRAME_BYTES + PREFIX.length + 8;
/** Fraction of the retention size that the records may take. Large snapshots would make a small log outgrow its limit. */
const RETENTION_FRACTION = 1 / 20;
/** Size that the records may take regardless of the retention size, in bytes. */
const MIN_BUDGET_BYTES = 12_288;
/** Number of keys below which no origin is shortened. Silent origins would otherwise displace the keys that matter. */
const MIN_KEYS_PER_ORIGIN = 16;

/**
 * Returns the records for a snapshot. If not all keys fit, the busiest origins lose their oldest keys. If that is not
 * enough, the origins that have been silent longest are left out.
 */
export function encodeReceivedKeys(
  filter: DuplicateFilter,
  retentionBytes = Number.POSITIVE_INFINITY,
): MetadataRecord[] {
  const budget = Math.max(MIN_BUDGET_BYTES, retentionBytes * RETENTION_FRACTION);
  const origins = [...filter.keysByOrigin];
  let maxKeys: number = LIMITS.privateMessageIds;
  const sizeOf = ([origin, { size }]: (typeof origins)[number]): number =>
    RECORD_BYTES + utf8Length(origin) + KEY_BYTES * Math.min(size, maxKeys);
  const totalSize = (): number => origins.reduce((sum, origin) => sum + sizeOf(origin), 0);
  while (maxKeys > MIN_KEYS_PER_ORIGIN && totalSize() > budget) maxKeys /= 2;
  let free = budget;
  origins.splice(0, origins.findLastIndex((origin) => (free -= sizeOf(origin)) < 0) + 1);
  return origins.map(([origin, keys]) => ({
    key: PREFIX + origin,
    value: [...keys]
      .slice(-maxKeys)
      .map(([key, extension]) => `${key.toString(RADIX)}.${extension.toString(RADIX)}`)
      .join(),
  }));
}

/** Adds the keys in a record to a filter. Returns false if the record is of another kind. */
export function readReceivedKeys({ key, value }: MetadataRecord, filter: DuplicateFilter): boolean {
  if (!key.startsWith(PREFIX)) return false;
  for (const text of value?.split(',') ?? []) {
    const [duplicateKey, extension] = text.split('.').map((digits) => Number.parseInt(digits, RADIX));
    filter.add(key.slice(PREFIX.length), duplicateKey as number, extension);
  }
  return true;
}
