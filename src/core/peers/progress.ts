// The record of what one neighbor has received and saved, like `tracker/progress.go` in etcd's raft. Replica counts,
// backpressure, retention and draining all read this record. delivery/progress-tracker.ts keeps it current.
//
// Invariant: at most one query to the neighbor is outstanding, however many callers wait. A query that is lost or whose
// answer shows no progress is repeated with exponential backoff.

import type { IdRange, MessageRange } from '../protocol/packet.js';
import type { Origin } from '../rumors/origin.js';

/** The IDs of one origin that a neighbor has received. */
export interface ReceivedRange extends IdRange {
  /** Whether the neighbor has stated the range explicitly. Otherwise, the range is inferred from its next ID. */
  readonly isExplicit: boolean;
  /** Whether the neighbor must state the range again before it counts, because it may have restarted since. */
  readonly isStale?: true;
}

/** A neighbor's statement that it has saved some messages. */
interface Confirmation {
  /** The name of a Peerster node, or the port of a course node. */
  readonly replica: string | number;
  readonly at: number;
}

/** What a neighbor has received and saved since its last start. Times are monotonic milliseconds. */
export class Progress {
  readonly received = new Map<Origin, ReceivedRange>();
  /** The latest confirmation of each range for which a caller waits. Created on first use to save memory. */
  saved: WeakMap<MessageRange, Confirmation> | undefined;
  /** The awaited ranges that the neighbor will never confirm. Created on first use to save memory. */
  discarded: WeakSet<MessageRange> | undefined;
  /** Whether the neighbor's last Status showed none of this node's IDs beyond those that this node has. */
  hasReported = false;
  /** Whether there is something new to ask, so that the next query waits only for the outstanding one. */
  isPrompted = false;
  /** Number of queries that have been sent, which is also the number of the latest query. */
  queryCount = 0;
  /** Number of the last query whose answer is stale, because it may come from the neighbor's previous process. */
  lastOutdatedQuery = 0;
  /** Number of queries since the neighbor's last packet that require a response. `Peers` maintains this count. */
  ignoredCount = 0;
  /** Number of the first transmission of the outstanding query, if any. */
  private outstanding: number | undefined;
  private repeatAt = 0;
  /** Number of queries since the last progress. */
  private attempts = 0;

  /** Earliest time for the next query. */
  get queryAt(): number {
    return this.isPrompted && this.outstanding === undefined ? 0 : this.repeatAt;
  }

  /** Whether a query is unanswered, so that the next query repeats it. */
  get isAwaited(): boolean {
    return this.outstanding !== undefined;
  }

  /** Records that a query is being sent, and schedules its repetition. */
  onQuery(now: number, timeout: number, maxTimeout: number): void {
    if (this.queryAt === 0) this.attempts = 0;
    this.isPrompted = false;
    this.queryCount++;
    this.outstanding ??= this.queryCount;
    this.repeatAt = now + Math.min(timeout * 2 ** this.attempts++, maxTimeout);
  }

  /** Records that there is nothing to ask, and when to check again. */
  rest(until: number): void {
    this.isPrompted = false;
    this.outstanding = undefined;
    this.attempts = 0;
    this.repeatAt = until;
  }

  /** Ends the outstanding query, unless the answer belongs to an earlier query. */
  onAnswer(number: number): void {
    if (number >= (this.outstanding ?? 0)) this.outstanding = undefined;
  }

  /** Marks the received ranges as stale, and abandons the outstanding query in favor of a new one. */
  invalidate(): void {
    for (const [origin, range] of this.received) this.received.set(origin, { ...range, isStale: true });
    this.lastOutdatedQuery = this.queryCount;
    this.outstanding = undefined;
    this.isPrompted = true;
  }

  /** Ends the backoff, because the neighbor has made progress. */
  resetBackoff(repeatAt: number): void {
    this.attempts = 0;
    if (this.outstanding === undefined) this.repeatAt = Math.min(this.repeatAt, repeatAt);
  }
}
