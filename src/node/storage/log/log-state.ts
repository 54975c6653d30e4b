// The state that a log's records add up to: the next position, the metadata, each origin's next ID and the keys of the
// received private messages. Each segment starts with a snapshot of this state, so that the state survives the deletion
// of older segments.

import type { EntrySummary } from '../../../core/rumors/log-entry.js';
import { DuplicateFilter } from '../../../core/unicast/duplicate-filter.js';
import type { LogDisk } from './log-disk.js';
import { readReceivedKeys } from './received-keys.js';
import {
  MessageRecord,
  type MetadataRecord,
  RecordKind,
  readMetadata,
  readNextId,
  type StoredEntry,
} from './records.js';
import { Segment } from './segment.js';
import type { ChainedSegment } from './segment-chain.js';

/**
 * Metadata key that records how the node last stopped. The value has one of these forms:
 *
 * - `closed` after a clean shutdown.
 * - The sync mode and the boot ID, for example `interval 4f1c…`, if the node is still running or has crashed.
 * - `doubt` and a reason, if an earlier release has compacted a log that may have been missing messages.
 */
export const SHUTDOWN_STATE_KEY = 'log/run';
export const CLEAN_SHUTDOWN_STATE = 'closed';

/** The value of a `nextId` record that removes its origin from the state of the log. */
export const FORGOTTEN_ID = 0;

/** The state of a log after some of its records. */
export class LogState {
  readonly metadata = new Map<string, string>();
  readonly received = new DuplicateFilter();
  /**
   * The data behind `nextIds`. The values are mutable objects because calling `Map.set` for every message would
   * account for 10% of the startup time.
   */
  private readonly ends = new Map<string, { nextId: number }>();
  private readonly record = new MessageRecord();

  constructor(
    /** The position that the next message will have. */
    public position = 0,
    nextIds: ReadonlyMap<string, number> = new Map(),
  ) {
    for (const [origin, nextId] of nextIds) this.setNextId(origin, nextId);
  }

  /** The ID that follows each origin's last rumor. */
  get nextIds(): ReadonlyMap<string, number> {
    return new Map(Array.from(this.ends, ([origin, { nextId }]) => [origin, nextId]));
  }

  nextIdOf(origin: string): number {
    return this.ends.get(origin)?.nextId ?? 1;
  }

  /** Advances the state past one record. Returns the record's position, or undefined for a route rumor. */
  add(
    { kind, origin, id, requestKey }: EntrySummary,
    entry?: Pick<StoredEntry, 'receivedFrom' | 'idExtension'>,
  ): number | undefined {
    if (kind === 'private' && requestKey !== undefined && entry?.receivedFrom)
      this.received.add(origin, requestKey, entry.idExtension);
    // Private and simple messages have the ID 0.
    if (id > 0) this.setNextId(origin, id + 1);
    return kind === 'route' ? undefined : this.position++;
  }

  readonly setMetadata = (record: MetadataRecord): void => {
    const { key, value } = record;
    if (readReceivedKeys(record, this.received)) return;
    if (value === undefined) this.metadata.delete(key);
    else this.metadata.set(key, value);
  };

  /** Applies the current record of a segment to the state. Returns a message record, which the next call reuses. */
  read({ kind, body }: Segment): MessageRecord | undefined {
    if (kind === RecordKind.metadata) this.setMetadata(readMetadata(body));
    else if (kind === RecordKind.nextId) this.setNextId(...readNextId(body));
    if (kind !== RecordKind.message) return undefined;
    // A message record embeds the metadata that must be saved atomically with it, such as the request ID of its send.
    this.record.open(body, this.setMetadata);
    this.add(this.record, this.record);
    return this.record;
  }

  /** Raises an origin's next ID, or removes the origin if `nextId` is `FORGOTTEN_ID`. */
  setNextId(origin: string, nextId: number): void {
    if (nextId === FORGOTTEN_ID) return void this.ends.delete(origin);
    const end = this.ends.get(origin);
    if (end === undefined) this.ends.set(origin, { nextId });
    else if (nextId > end.nextId) end.nextId = nextId;
  }
}

/** Returns the state at the start of a segment. Returns undefined if there is no segment or its snapshot is damaged. */
export function readSnapshot(disk: LogDisk, chained: ChainedSegment | undefined): LogState | undefined {
  if (chained?.head === undefined) return undefined;
  const { position, snapshotRecords } = chained.head.start;
  const segment = Segment.loadSnapshot(disk, chained.number, snapshotRecords);
  if (segment?.salt !== chained.head.salt) return undefined;
  const state = new LogState(position);
  for (let count = 0; count < snapshotRecords && segment.next(); count++) state.read(segment);
  return state;
}

/** Returns whether the node has not shut down cleanly, and the machine is known not to have rebooted since. */
export function isSameBoot({ metadata }: LogState, disk: LogDisk): boolean {
  const [, bootId = ''] = (metadata.get(SHUTDOWN_STATE_KEY) ?? '').split(' ');
  return bootId !== '' && bootId === disk.bootId;
}

/** Returns whether a reboot may have lost saved writes, which the sync mode `interval` reports before it syncs them. */
export function mayHaveLostUnsyncedWrites(state: LogState, disk: LogDisk): boolean {
  return state.metadata.get(SHUTDOWN_STATE_KEY)?.split(' ')[0] === 'interval' && !isSameBoot(state, disk);
}
