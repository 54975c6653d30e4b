// The cursors and spans of a `PeersterSender`. See "Terms" in docs/design/sender.md.

import { LIMITS } from '../../protocol/limits.js';
import { type IdRange } from '../../protocol/packet.js';
import { type Origin } from '../../rumors/origin.js';

/** The progress of sending one origin. Times are monotonic milliseconds. */
export class Cursor {
  /** The neighbor's next ID according to its last report, or its last Status before that. */
  peerNextId: number;
  /** The ranges to send again, in ascending order. */
  lost: IdRange[] = [];
  /** The unresolved spans. */
  readonly spans = new Set<Span>();
  /** Time until which the neighbor's grant is valid. */
  grantedUntil = Number.NEGATIVE_INFINITY;
  /** Earliest time at which to ask for a grant, or Infinity while a request is unanswered. */
  askAt: number;
  /** Number of pauses since the last grant that was followed by progress. */
  pauses = 0;
  /** Number of times that the rumor `peerNextId` has been reported as lost or as deferred. */
  failures = 0;
  hasSent = false;
  /**
   * Whether rumors were queued. If not, the cursor only repairs rumors that were sent at once, and asks for no grant.
   */
  isStream = false;
  /** Number of bytes sent since the cursor last yielded to the others. */
  rumorBatchBytes = 0;
  /** Whether the rumors are backfill, which needs a grant and normally follows the order of the log. */
  isBackfill = false;
  /** Whether the cursor yields to new rumors. Backfill does, unless it leads to a few new rumors of its own origin. */
  isBackground = false;
  /** The IDs of the backfill that may overtake other origins, because a new message of this origin follows them. */
  overtaking: IdRange | undefined = undefined;
  /** Log position of the first unsent rumor, or -1 if the rumor need not wait for its turn. */
  position = -1;

  constructor(
    readonly origin: Origin,
    /** The first ID that has never been sent. */
    public next: number,
    /** The ID after the last rumor to send. */
    public end: number,
    /** Time at which `peerNextId` last changed, or at which the cursor started. */
    public progressAt: number,
  ) {
    this.peerNextId = next;
    this.askAt = progressAt;
  }

  get hasUnsent(): boolean {
    return this.next < this.end || this.lost.length > 0;
  }

  /** The ID to send next, or undefined if there is none or the neighbor's reorder buffer would drop it. */
  get sendableId(): number | undefined {
    const end = Math.min(this.end, this.peerNextId + LIMITS.reorderWindow);
    return this.lost[0]?.from ?? (this.next < end ? this.next : undefined);
  }

  /** Moves past `sendableId`. */
  advance(): void {
    const [lost] = this.lost;
    if (lost === undefined) this.next++;
    else if (lost.from + 1 < lost.to) this.lost[0] = { from: lost.from + 1, to: lost.to };
    else this.lost.shift();
  }

  /** Time at which to ask for a report, because the cursor needs a grant or waits for rumors that are in no span. */
  get reportDueAt(): number {
    if (this.isDone) return Number.POSITIVE_INFINITY;
    if (this.sendableId !== undefined) return Math.max(this.askAt, this.grantedUntil);
    return this.spans.size === 0 ? this.askAt : Number.POSITIVE_INFINITY;
  }

  get isDone(): boolean {
    return this.peerNextId >= this.end && this.spans.size === 0;
  }
}

/** Consecutive rumors whose fate is unknown. A span without bytes asks about rumors that are not in flight. */
export interface Span {
  readonly cursor: Cursor;
  readonly from: number;
  to: number;
  bytes: number;
  sentAt: number;
  /** Whether a report has listed some of the rumors as missing, too early to prove a loss. */
  wasMissing?: boolean;
}

/**
 * The reason why rumors are queued.
 *
 * - `push`: A new rumor cannot be sent at once. It needs no grant unless the neighbor has refused its origin.
 * - `relay`: A new rumor has arrived in another stream. The neighbor may have the rumor already, or fetch it elsewhere.
 * - `repair`: The neighbor's Status shows a missing range.
 *
 * Except for `push`, the origin may have to wait for a free cursor.
 */
export type SendCause = 'push' | 'relay' | 'repair';

/**
 * Returns the union of ranges in ascending order. A report that repeats a range must not multiply the retransmissions.
 */
export function mergeRanges(ranges: IdRange[]): IdRange[] {
  const merged: { from: number; to: number }[] = [];
  for (const { from, to } of ranges.sort((a, b) => a.from - b.from)) {
    const last = merged.at(-1);
    if (last !== undefined && from <= last.to) last.to = Math.max(last.to, to);
    else merged.push({ from, to });
  }
  return merged;
}
