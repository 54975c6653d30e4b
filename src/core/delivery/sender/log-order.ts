// Sending backfill origin by origin would read each page of the log once per origin, and a neighbor with a small log
// would end up with the oldest messages. Backfill therefore goes out in the order of the log, one "slice" at a time. A
// slice is a range of log positions that fits in the cache. Within a slice, an origin sends many rumors in a row,
// because rumor batches are cheaper to acknowledge and to store. See "The sender" in docs/reference/glossary.md.
//
// A rumor is "old" if it was in the log when the stream began, and "live" if it was appended later. Backfill can
// contain both, for example if this node relays a transfer that it is still receiving. Only old rumors are ordered:
//
//         |------------- old --------------------|
//   log:  | passed | slice | waits for the slice | live
//                start    end                liveStart
//
// A live rumor can be delivered only after the old rumors of its origin. If these rumors are few, they "overtake" the
// old rumors of other origins. Each of them may cost a page read, so all origins of a sender share one budget.

import { lowerBound } from '../../collections.js';
import type { IdRange } from '../../protocol/packet.js';
import type { Origin } from '../../rumors/origin.js';
import type { RumorStore } from '../../rumors/rumor-store.js';

/** Stands for the position of rumors that do not wait for the slice. It precedes all positions, so it is always due. */
export const UNORDERED = -1;

/** The slice of the log that is being sent to one neighbor. */
export class LogOrder {
  private start = 0;
  private end = 0;
  /** The end of the log when the stream began. */
  private readonly liveStart: number;
  /** Moving average of the size of the sent rumors, in bytes. */
  private rumorBytes = INITIAL_RUMOR_BYTES;
  /** Remaining number of old rumors that may overtake other origins. */
  private overtakingBudget = OVERTAKING_BUDGET_IDS;

  constructor(private readonly rumors: RumorStore) {
    this.liveStart = rumors.log.next;
  }

  /** Returns the log position of an origin's rumor, or `UNORDERED` if the rumor is not old. */
  positionOf(origin: Origin, id: number): number {
    const position = origin.positionFrom(id);
    return position < this.liveStart ? position : UNORDERED;
  }

  /** Returns whether a range that starts with old rumors reaches a live rumor soon enough to overtake others. */
  mayOvertake(origin: Origin, from: number, to: number): boolean {
    // An origin may take only half of the budget, so that the rest remains for origins with fewer old rumors.
    const maxIds = Math.max(MAX_SHORT_RANGE_IDS, Math.floor(this.overtakingBudget / 2));
    const position = origin.positionFrom(Math.min(to - 1, from + maxIds));
    return position >= this.liveStart && Number.isFinite(position);
  }

  /** Charges a range's old rumors to the budget, and returns their IDs. The caller must check `mayOvertake` first. */
  overtake(origin: Origin, from: number, to: number): IdRange {
    const firstLiveId = lowerBound(from, to, (id) => this.positionOf(origin, id) !== UNORDERED);
    this.overtakingBudget -= firstLiveId - from;
    return { from, to: firstLiveId };
  }

  /** Returns whether the slice has reached or passed a position, so that its rumor may be sent. */
  isDue(position: number): boolean {
    return position < this.end;
  }

  /** Returns whether the slice has moved past the position of an old rumor. */
  hasPassed(position: number): boolean {
    return position !== UNORDERED && position < this.start;
  }

  /** Returns whether a position is at most one slice away, so that the sender should prepare to send it. */
  isDueSoon(position: number): boolean {
    return position < this.end + this.maxLength;
  }

  /** Returns the position up to which the slice may move while another node supplies the rumor at `position`. */
  leadOver(position: number): number {
    return position + Math.floor((this.liveStart - position) * MAX_LEAD_FRACTION);
  }

  onSent(bytes: number): void {
    this.rumorBytes += (bytes - this.rumorBytes) * SAMPLE_WEIGHT;
  }

  /**
   * Moves the slice to the oldest unsent rumor, unless the slice contains that rumor.
   *
   * @param positions The position of each origin's first unsent rumor.
   */
  advance(positions: readonly number[]): void {
    const first = Math.min(...positions.filter((position) => position !== UNORDERED));
    if (first >= this.liveStart || (first >= this.start && first < this.end)) return;
    this.start = first;
    this.end = first + Math.ceil(Math.min(this.maxLength, (this.liveStart - first) * MAX_REMAINDER_FRACTION));
  }

  private get maxLength(): number {
    // These limits bound the messages in memory: the cache if the node has a data directory, and else the whole log.
    const { logEntries, logBytes } = this.rumors.limits;
    const bytes = Math.min(MAX_SLICE_BYTES, logBytes * MAX_CACHE_FRACTION);
    return Math.min(logEntries * MAX_CACHE_FRACTION, bytes / this.rumorBytes);
  }
}

/**
 * Maximum number of rumors that count as a few. So many old rumors of an origin may overtake even if the budget is
 * exhausted, and backfill with so many live rumors goes in the foreground (see `CursorPriority`).
 */
export const MAX_SHORT_RANGE_IDS = 32;
const OVERTAKING_BUDGET_IDS = 2_048;
const INITIAL_RUMOR_BYTES = 1_000;
const SAMPLE_WEIGHT = 1 / 16;
const MAX_SLICE_BYTES = 1_048_576;
/** Fraction of the cache that a slice may take. The rest serves retransmissions and other readers. */
const MAX_CACHE_FRACTION = 1 / 8;
/**
 * Fraction of the remaining old rumors that a slice may take, so that the order is most exact for the latest ones.
 */
const MAX_REMAINDER_FRACTION = 1 / 16;
/**
 * Fraction of the remaining old rumors that several nodes may send in parallel. The latest ones still arrive last.
 */
const MAX_LEAD_FRACTION = 1 / 2;
