// The interface through which the message log reads its segments, which the host keeps on a disk or in memory
// (docs/design/log.md). No method waits for I/O.

import type { IdRange, MessageRumor } from '../protocol/packet.js';
import type { Peer } from '../protocol/peer.js';
import type { EntrySummary, LogEntry, LogEntryKind } from './log-entry.js';
import type { DeletedKeys, Selector } from './log-selection.js';

/**
 * What a read does if its data is not in memory.
 *
 * - `client`, `peer`: Starts a load. The two kinds of readers take turns.
 * - `cached`: Starts no load.
 * - `inspection`: Like `cached`, but an emulated disk returns the data in spite of its read latency.
 */
export type ReadMode = 'client' | 'peer' | 'cached' | 'inspection';

/** The result of a lookup for an ID that has no message in the log. */
export const NOT_LOGGED = -1;

/** The indexed entries of a log, including those that are still in its tail. */
export interface LogSegments {
  /** Whether a load has been pending for so long that peers must not wait for the entries before the tail. */
  readonly isUnreadable?: boolean;
  /** Returns undefined if the entry is not in memory. The position must be retained, and precede the tail. */
  read(position: number, mode: ReadMode): LogEntry | undefined;
  /** See `MessageLog.whenReadable`. */
  whenReadable(position: number, callback: () => void): () => void;
  /** Returns the nearest position that may match, which can be outside the log, or undefined until a load ends. */
  seek(position: number, selector: Selector, step: 1 | -1): number | undefined;
  /** Returns the position of a message, `NOT_LOGGED`, or undefined if the index is not in memory. */
  locate(origin: string, id: number, mode: ReadMode): number | undefined;
  /**
   * Returns the ID of the origin's next message after `id`, minus the message's `routeCount`. Returns Infinity if there
   * is no such message, or undefined if the index is not in memory.
   */
  findRangeStart(origin: string, id: number, mode: ReadMode): number | undefined;
  /** See `Origin.positionFrom`. */
  positionFrom(origin: string, id: number): number;
  /** See `Origin.countMessagesFrom`. */
  countFrom(origin: string, id: number): number;
}

/** Segments in memory. The log fills them, and evicts their entries one by one. */
export interface VolatileSegments extends LogSegments {
  index(entry: EntrySummary): void;
  /** Takes over consecutive entries that leave the tail. */
  store(position: number, entries: readonly LogEntry[]): void;
  describe(position: number): IndexedEntry;
  /** Frees the entries below `position`. */
  release(position: number): void;
}

/** Segments on a disk. The storage fills them from `DurableLog.append`, and deletes whole segments. */
export interface DurableSegments extends LogSegments {
  readonly start: number;
  readonly end: number;
  /** The sum of `EntrySummary.size` over all entries. */
  readonly size: number;
  readonly deleted: DeletedKeys;
  readonly damage?: RepairableRecords;
  /** The ID after each origin's last deleted rumor. Retention can advance these IDs and `start` at any time. */
  readonly firstIds: ReadonlyMap<string, number>;
}

/** The damaged records of a log, which the storage reports through `RumorStore.setDamaged`. */
export interface RepairableRecords {
  /** Puts a copy in the place of a damaged record. Returns false if no record needs it, or if it cannot be saved now. */
  restore(rumor: MessageRumor, from: Peer): boolean;
  /** Makes the damaged records in a range read as gaps until they are restored. */
  abandon(origin: string, range: IdRange): void;
}

/** The properties of an entry that an index has. */
export interface IndexedEntry extends Pick<EntrySummary, 'origin' | 'id' | 'size'> {
  readonly kind: LogEntryKind;
  readonly nodeKey: number;
  readonly topicKey: number;
}
