// A stream sends many origins to one neighbor, and each origin has its own losses and its own grant. A `Cursor` is the
// state of one origin. See "The sender" in docs/reference/glossary.md, rumor-sequence.ts for an exchange, and log-order.ts for
// "old" and "live" rumors and the "slice".
//
// Only the methods of `Cursor` assign its fields, and `RumorSequence` adds and removes its spans. The state has three
// parts: the kind (`CursorKind`), the priority (`CursorPriority`) and the permission to send:
//
//   asking   The cursor has no grant, and asks for one if it has rumors to send. A push (see `SendCause`) or a report
//            can make it granted.
//   granted  The cursor may send until the grant expires. A report can renew the grant or pause the cursor.
//   paused   The neighbor has refused the origin, or a rumor keeps failing or cannot be read. The cursor asks again
//            after a backoff.
//
// A grant alone does not reset the backoff. From a pause until a report shows both a grant and progress, the cursor is
// "backing off", and an expired grant leaves it paused.

import { LIMITS } from '../../protocol/limits.js';
import { type CheckpointEntry, type IdRange } from '../../protocol/packet.js';
import { type Origin } from '../../rumors/origin.js';
import { type LogOrder, MAX_SHORT_RANGE_IDS, UNORDERED } from './log-order.js';
import { CHECKPOINT_DELAY_MS } from './send-window.js';

/** Maximum number of earlier rumors that the repair of an overdue rumor sends without becoming backfill. */
const MAX_UNGRANTED_IDS = 4;
/** Number of times in a row that the neighbor's first missing rumor is lost or deferred before the cursor pauses. */
const MAX_QUICK_RETRIES = 3;
/** Length of a cursor's first pause, in milliseconds. Further pauses double, up to the `ackTimeout` setting. */
const MIN_PAUSE_MS = 25;

/**
 * The reason why rumors are queued.
 *
 * - `push`: A new rumor cannot be sent at once. It needs no grant, unless its cursor has backfill or is backing off.
 * - `relay`: A new rumor has arrived in another stream. The neighbor may have the rumor already, or fetch it elsewhere.
 * - `repair`: The neighbor's Status or request shows a missing range.
 */
export type SendCause = 'push' | 'relay' | 'repair';

/**
 * What a cursor sends. A cursor that is done starts over with the kind of its next rumors. Until then, the kind only
 * moves down this list.
 *
 * - `flight`: Nothing is queued. The cursor repairs rumors that were sent at once, and does not ask to be the supplier.
 * - `new`: Rumors were pushed, or were queued for any cause behind an unfinished flight.
 * - `backfill`: A relay or a repair has started the cursor, or a report has revealed that earlier rumors are missing.
 */
type CursorKind = 'flight' | 'new' | 'backfill';

/**
 * When a cursor gets its turns.
 *
 * - `foreground`: First. The kind is `flight` or `new`, or the backfill has a few live rumors and no old rumors except
 *   those that overtake.
 * - `background`: After the foreground. The backfill has many live rumors, or is all sent.
 * - `logOrder`: Like `background`, but not before the slice (see log-order.ts) has reached the cursor's `position`.
 */
type CursorPriority = 'foreground' | 'background' | 'logOrder';

/** Consecutive rumors whose fate is unknown. */
export interface Span {
  readonly cursor: Cursor;
  readonly from: number;
  to: number;
  /** The span's part of the window. It is 0 if the span asks about rumors that are not in flight. */
  bytes: number;
  /** Time at which the last of the rumors was sent. */
  sentAt: number;
  /** Whether a report has listed the rumors as missing, too early to prove a loss. */
  wasMissing?: boolean;
}

/** Times are monotonic milliseconds. */
export class Cursor {
  /** The neighbor's next ID according to its last report, or the ID at which the cursor has started since. */
  peerNextId: number;
  /** The ranges to send again, in ascending order. */
  lost: IdRange[] = [];
  /** The spans that await a report. */
  readonly spans = new Set<Span>();
  /** Whether the cursor has sent a rumor since a report last found it done. */
  hasSent = false;
  /** Number of bytes sent since the cursor last yielded to the others. */
  bytesSinceYield = 0;

  priority: CursorPriority = 'foreground';
  /** Log position of the first unsent rumor if the priority is `logOrder`, and otherwise `UNORDERED`. */
  position = UNORDERED;
  /** The IDs of the old rumors that overtake other origins. */
  private overtaking: IdRange | undefined = undefined;

  private grantedUntil = Number.NEGATIVE_INFINITY;
  /** Earliest time at which to ask for a report, or Infinity while a checkpoint for this cursor is unanswered. */
  askAt: number;
  /** Number of pauses since the last report that showed both a grant and progress. */
  private pauses = 0;
  /** Number of times since the last pause that the rumor `peerNextId` has been reported as lost or as deferred. */
  private failures = 0;

  constructor(
    readonly origin: Origin,
    public kind: CursorKind,
    /** The first ID that has not been sent. Lower IDs are sent only if they are `lost`. */
    public next: number,
    /** The ID after the last rumor to send. */
    public end: number,
    /** Time of the last progress, from which a stall is measured. */
    public progressAt: number,
  ) {
    this.peerNextId = next;
    this.askAt = progressAt;
  }

  // The IDs to send.

  get hasUnsent(): boolean {
    return this.next < this.end || this.lost.length > 0;
  }

  /** Whether the neighbor has all rumors of the cursor, and no span awaits a report. */
  get isDone(): boolean {
    return this.peerNextId >= this.end && this.spans.size === 0;
  }

  /** The ID to send next, or undefined if there is none or the neighbor's reorder buffer would drop it. */
  get sendableId(): number | undefined {
    const end = Math.min(this.end, this.peerNextId + LIMITS.reorderWindow);
    return this.lost[0]?.from ?? (this.next < end ? this.next : undefined);
  }

  /** Queues the IDs below `to`. `from` is the neighbor's presumed next ID, or the ID that a request has reached. */
  extend(from: number, to: number, cause: SendCause, now: number, ackTimeout: number): void {
    if (this.isDone) {
      // Suppose that a report has shown the next ID 101, and then a Status shows 1. Either the neighbor has lost its
      // data, or the report has overtaken the Status. The cursor asks again instead of resending 100 rumors in vain.
      if (cause === 'repair' && from < this.peerNextId) this.grantedUntil = Number.NEGATIVE_INFINITY;
      this.next = this.peerNextId = cause === 'repair' ? from : Math.max(from, this.peerNextId);
      this.kind = cause === 'push' ? 'new' : 'backfill';
      this.progressAt = now;
    } else if (cause !== 'repair' && !this.hasUnsent) {
      // Suppose that the cursor has sent IDs 1..9, the neighbor has since acknowledged 1..19, and ID 20 is relayed. The
      // cursor skips 10..19. The `from` of a repair may come from a request, which proves nothing about earlier IDs.
      this.next = Math.max(this.next, from);
    }
    if (this.kind === 'flight') this.kind = 'new';
    this.end = Math.max(this.end, to);
    // The cursor grants itself a push, because asking the neighbor would delay a new message by a round trip.
    if (cause === 'push' && this.kind === 'new' && !this.isBackingOff)
      this.grantedUntil = Math.max(this.grantedUntil, now + ackTimeout);
  }

  /** Takes over the repair of a rumor that was sent at once. The caller must add a span for the rumor. */
  adopt(id: number, now: number): void {
    if (this.isDone) {
      this.kind = 'flight';
      this.progressAt = now;
    }
    // If queued IDs precede `id`, moving `next` past it would skip them.
    if (this.next >= this.end || this.next === id) this.next = Math.max(this.next, id + 1);
    this.end = Math.max(this.end, id + 1);
  }

  /** Moves past `sendableId`. */
  advance(): void {
    const [lost] = this.lost;
    if (lost === undefined) this.next++;
    else if (lost.from + 1 < lost.to) this.lost[0] = { from: lost.from + 1, to: lost.to };
    else this.lost.shift();
  }

  /** Records that the rumor `sendableId` has been sent. */
  onSent(bytes: number): void {
    this.advance();
    this.hasSent = true;
    this.bytesSinceYield += bytes;
  }

  resetBytesSinceYield(): void {
    this.bytesSinceYield = 0;
  }

  // The priority.

  /** Derives the priority and the position from the kind and the unsent IDs. */
  updatePriority(order: LogOrder): void {
    this.position = UNORDERED;
    this.priority = this.kind === 'backfill' ? 'background' : 'foreground';
    if (this.kind !== 'backfill' || !this.hasUnsent) return;
    const { origin, end } = this;
    const firstId = this.lost[0]?.from ?? this.next;
    const position = order.positionOf(origin, firstId);
    let firstLiveId = firstId;
    if (position !== UNORDERED) {
      // The cursor remembers the IDs that may overtake, so that each call does not charge them to the budget again.
      if (this.overtaking === undefined || firstId < this.overtaking.from) {
        if (!order.mayOvertake(origin, firstId, end)) {
          this.priority = 'logOrder';
          this.position = position;
          return;
        }
        this.overtaking = order.overtake(origin, firstId, end);
      }
      firstLiveId = this.overtaking.to;
    }
    // Many live rumors are a bulk transfer, which would delay the new rumors of other origins.
    if (end - firstLiveId <= MAX_SHORT_RANGE_IDS) this.priority = 'foreground';
  }

  /**
   * Returns whether the cursor waits for the older rumors of other origins, which counts as progress. A cursor that is
   * backing off does not count, so that it stalls unless another node supplies its origin.
   */
  waitsForSlice(order: LogOrder): boolean {
    return !this.isBackingOff && !order.isDue(this.position);
  }

  // The permission to send.

  isGranted(now: number): boolean {
    return now < this.grantedUntil;
  }

  isPaused(now: number): boolean {
    return this.isBackingOff && !this.isGranted(now);
  }

  get isBackingOff(): boolean {
    return this.pauses > 0;
  }

  /** Applies the grant or refusal of a report. A grant lasts until `grantedUntil`. */
  updatePermission({ isRefused }: CheckpointEntry, now: number, grantedUntil: number, maxPauseMs: number): void {
    // Suppose that all rumors were sent at once and have arrived, but the report refuses the origin because the
    // neighbor's disk is busy. The cursor needed no grant, and a pause would make its next push wait for one.
    const neededGrant = this.kind === 'backfill' || this.hasSent || !this.isDone;
    if ((isRefused && neededGrant) || this.failures >= MAX_QUICK_RETRIES) this.pause(now, maxPauseMs);
    else if (!isRefused) this.grantedUntil = grantedUntil;
  }

  /** Stops sending until the neighbor grants the origin again, which the cursor asks for after a backoff. */
  pause(now: number, maxPauseMs: number): void {
    this.grantedUntil = Number.NEGATIVE_INFINITY;
    this.failures = 0;
    this.askAt = now + Math.min(maxPauseMs, MIN_PAUSE_MS * 2 ** this.pauses++);
  }

  // Checkpoints and reports.

  /** Time at which to ask for a report, because the cursor needs a grant or waits for rumors that are in no span. */
  get reportDueAt(): number {
    if (this.isDone) return Number.POSITIVE_INFINITY;
    if (this.sendableId !== undefined) return Math.max(this.askAt, this.grantedUntil);
    return this.spans.size === 0 ? this.askAt : Number.POSITIVE_INFINITY;
  }

  onListed(): void {
    this.askAt = Number.POSITIVE_INFINITY;
  }

  onUnanswered(now: number): void {
    this.askAt = Math.min(this.askAt, now);
  }

  onLost(ranges: readonly IdRange[]): void {
    this.lost = mergeRanges([...this.lost, ...ranges]);
  }

  /** Records that the neighbor's first missing rumor has been lost or deferred. */
  onFailure(): void {
    this.failures++;
  }

  /** Moves to the next ID of a report. This node cannot send the IDs from `sendableEnd` on. */
  onReport({ nextId, isRefused }: CheckpointEntry, sendableEnd: number, order: LogOrder, now: number): void {
    // Waiting for the slice counts as progress. A long transfer of other origins would otherwise look like a stall.
    if (nextId !== this.peerNextId || this.waitsForSlice(order)) this.progressAt = now;
    // Suppose that the cursor started at ID 100, and the neighbor reports the next ID 1. Other neighbors may have IDs
    // 1..99 too, so they are backfill. A flight repairs a few earlier rumors without claiming the role of supplier.
    if (nextId < this.peerNextId - (this.kind === 'flight' ? MAX_UNGRANTED_IDS : 0)) this.kind = 'backfill';
    if (nextId > this.peerNextId) this.failures = 0;
    if (nextId > this.peerNextId && !isRefused) this.pauses = 0;
    this.peerNextId = nextId;
    // A refusal of an idle cursor causes no pause. If `askAt` stayed Infinity, the cursor would never ask again.
    this.askAt = now + CHECKPOINT_DELAY_MS;
    this.next = Math.max(this.next, nextId);
    this.end = Math.min(this.end, sendableEnd);
    // Lost IDs from `sendableEnd` on stay queued, as far as this node has accepted them.
    this.lost = this.lost
      .map(({ from, to }) => ({ from: Math.max(from, nextId), to: Math.min(to, this.origin.nextId) }))
      .filter(({ from, to }) => from < to);
  }

  onDone(): void {
    this.hasSent = false;
  }
}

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
