// Sending backfill origin by origin would read each page of the log once per origin, and a neighbor with a small log
// would end up with old messages. Backfill therefore goes out in the order of the log, one "slice" at a time. A slice
// is a range of log positions that fits in the cache. Within a slice, each origin's rumors stay together, because rumor
// batches are cheaper to acknowledge and to store. See "Terms" in docs/design/sender.md.
//
//   log:  | passed | slice | waits for the slice | new messages, which never wait
//                start    end               liveStart
//
// A new message can be delivered only after the earlier rumors of its origin. If these rumors are few, they overtake
// the backfill of other origins. Each of them may cost a page read, so all origins of a sender share one budget.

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
  /** The end of the log when this object was created. Later messages count as new. */
  private readonly liveStart: number;
  /** Moving average of the size of the sent rumors, in bytes. */
  private rumorBytes = INITIAL_RUMOR_BYTES;
  /** Remaining budget for backfill that overtakes other origins, in rumors. */
  private overtakingBudget = OVERTAKING_BUDGET_IDS;

  constructor(private readonly rumors: RumorStore) {
    this.liveStart = rumors.log.next;
  }

  /** Returns the log position of an origin's rumor, or `UNORDERED` if the rumor is new. */
  positionOf(origin: Origin, id: number): number {
    const position = origin.positionFrom(id);
    return position < this.liveStart ? position : UNORDERED;
  }

  /**
   * Returns whether a range that starts in the backfill reaches a new message soon enough to overtake other origins.
   */
  mayOvertake(origin: Origin, from: number, to: number): boolean {
    // An origin may take only half of the budget, so that the rest remains for origins with less backfill.
    const maxIds = Math.max(MAX_SHORT_RANGE_IDS, Math.floor(this.overtakingBudget / 2));
    const position = origin.positionFrom(Math.min(to - 1, from + maxIds));
    return position >= this.liveStart && Number.isFinite(position);
  }

  /** Charges the backfill of a range to the budget, and returns its IDs. The caller must check `mayOvertake` first. */
  overtake(origin: Origin, from: number, to: number): IdRange {
    const firstLiveId = lowerBound(from, to, (id) => this.positionOf(origin, id) !== UNORDERED);
    this.overtakingBudget -= firstLiveId - from;
    return { from, to: firstLiveId };
  }

  /** Returns whether the slice has reached or passed a position, so that its rumor may be sent. */
  isDue(position: number): boolean {
    return position < this.end;
  }

  /** Returns whether the slice has moved past a position of the backfill. */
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
    const { logEntries, logBytes } = this.rumors.limits;
    const bytes = Math.min(MAX_SLICE_BYTES, logBytes * MAX_CACHE_FRACTION);
    return Math.min(logEntries * MAX_CACHE_FRACTION, bytes / this.rumorBytes);
  }
}

/** Maximum number of rumors that may overtake other origins even if the budget is exhausted. */
export const MAX_SHORT_RANGE_IDS = 32;
const OVERTAKING_BUDGET_IDS = 2_048;
const INITIAL_RUMOR_BYTES = 1_000;
const SAMPLE_WEIGHT = 1 / 16;
const MAX_SLICE_BYTES = 1_048_576;
/** Fraction of the cache that a slice may take. The rest serves retransmissions and other readers. */
const MAX_CACHE_FRACTION = 1 / 8;
/**
 * Fraction of the remaining backfill that a slice may take, so that the order is most exact for the newest messages.
 */
const MAX_REMAINDER_FRACTION = 1 / 16;
/**
 * Fraction of the remaining backfill that several nodes may send in parallel. The newest messages still arrive last.
 */
const MAX_LEAD_FRACTION = 1 / 2;
