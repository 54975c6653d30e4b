// A neighbor may be missing rumors of thousands of origins, while the window has room for a few. `RumorQueue` decides
// which origin a `PeersterSender` sends next. The rumors stay in the log, so the queue has only ranges of IDs.
//
// Terms (the others are under "The sender" in docs/reference/glossary.md):
// - A *cursor* is one origin's state in the stream to this neighbor: the IDs to send, the lost IDs, and the *grant*,
//   which is the neighbor's temporary permission to send them.
// - A rumor is *old* if it was already in the log when the stream began, and *live* if it was appended later. The age
//   of the message does not matter.
// - *Backfill* is what the neighbor has missed, or what this node relays from another stream. It can be old or live.
// - A *flight* is an origin's rumors that the sender has sent at once, without queuing them. A cursor of the kind
//   `flight` has nothing queued. It exists so that a report can reveal the loss of those rumors.
// - A cursor that may send stands in a line, and has a *turn* when it is first. It *yields* by going to the end of the
//   line: after every turn in the background, and after a number of bytes in the foreground.
//
// New rumors go in the foreground, ahead of most backfill, which goes in the background (`CursorPriority` in
// cursor.ts). Old rumors are also sent in the order of the log, so that a neighbor with a small log ends up with the
// newest ones. The queue therefore has a *slice*, a range of log positions that begins at the oldest unsent rumor
// (log-order.ts). An old rumor is *due*, and may be sent, once the slice has reached it.
//
// A queued origin is in one of three states:
//
//   waiting  It has a range of IDs, but no cursor. `planBackfill` admits it when the slice comes near.
//   open     It has a cursor, which is done or waits for a grant, a report or the slice.
//   ready    Its cursor may send, and has a turn in `foreground` or `background`. The next rumor is thus found without
//            a scan of all cursors.
//
// The queue applies three policies, each from its own file: which origins may have a cursor (cursor-table.ts), how many
// rumors the cursors should have (admission.ts), and which part of the backfill is due (log-order.ts).
//
// Start with `add`, `updateTurn` and `planBackfill`. Code that changes a cursor's IDs or grant must then call
// `updateTurn`.

import { nodeNameOf } from '../../protocol/epoch.js';
import { invariant } from '../../protocol/invariant.js';
import { LIMITS } from '../../protocol/limits.js';
import { type IdRange } from '../../protocol/packet.js';
import { type Origin } from '../../rumors/origin.js';
import { type NodeComponents } from '../components.js';
import { Admission, type WaitingRange } from './admission.js';
import { Cursor, type SendCause } from './cursor.js';
import { CursorTable } from './cursor-table.js';
import { LogOrder, UNORDERED } from './log-order.js';

/** Maximum number of origins that wait for a cursor. Further origins are added after the neighbor's next Status. */
const MAX_WAITING_ORIGINS = 4_096;

/** The rumors that wait to be sent to one neighbor. */
export class RumorQueue {
  readonly cursors: ReadonlyMap<Origin, Cursor>;
  /** The ready cursors with the priority `foreground`, in the order of their turns. */
  readonly foreground = new Set<Cursor>();
  /** The ready cursors with the priority `background` or `logOrder`, in the order of their turns. */
  readonly background = new Set<Cursor>();
  readonly order: LogOrder;
  /** Lower bound of the cursors' `reportDueAt`. */
  reportDueAt = Number.POSITIVE_INFINITY;
  private readonly waiting = new Map<Origin, WaitingRange>();
  private readonly table: CursorTable;
  /** Whether the backfill, the waiting ranges or the free cursors may have changed since the last plan. */
  private isPlanStale = false;
  private backfillBytesSincePlan = 0;
  /** Whether a ready cursor has rumors before the slice, which must then move back to them. */
  private mustRewind = false;

  constructor(
    private readonly parts: NodeComponents,
    private readonly sender: { readonly ackTimeout: number },
    /** Frees the part of the window that an origin's cursor occupies, and then calls `remove`. */
    private readonly discardCursor: (origin: Origin) => void,
  ) {
    this.table = new CursorTable(parts);
    this.cursors = this.table.byOrigin;
    this.order = new LogOrder(parts.rumors);
  }

  // Adding and removing origins.

  /**
   * Adds the IDs from `from` up to `to` to the rumors that are sent for an origin.
   *
   *   The origin              push                relay                           repair
   *   has a cursor            extends it          extends it                      extends it
   *   waits with old rumors   extends the range   extends the range               waits
   *   otherwise               opens a cursor      opens a free cursor, or waits   waits
   *
   * A push is a new rumor that could not be sent at once, and must not wait behind backfill for a free cursor. A relay
   * is a new rumor that this node has itself received in a stream, so the neighbor may get it elsewhere. A repair fills
   * a missing range.
   *
   * A range that waits replaces the origin's previous waiting range. If the neighbor is missing IDs below `from`, the
   * first report reveals them (see `askAboutMissing` in rumor-sequence.ts).
   */
  add(origin: Origin, from: number, to: number, cause: SendCause): void {
    const old = this.findOldRange(origin);
    if (old !== undefined && cause !== 'repair') this.waiting.set(origin, { ...old, to: Math.max(old.to, to) });
    else if (cause === 'push' || this.cursors.has(origin) || (cause === 'relay' && this.table.hasFreeCursor(origin))) {
      const cursor = this.openCursor(origin, from);
      cursor.extend(from, to, cause, this.parts.context.now, this.sender.ackTimeout);
      this.updateTurn(cursor);
    } else this.addWaiting(origin, { from, to }, MAX_WAITING_ORIGINS);
    this.admitIfOvertaking(origin);
  }

  /** Returns an origin's waiting range if the range begins with an old rumor. Live rumors have the position `UNORDERED`. */
  private findOldRange(origin: Origin): WaitingRange | undefined {
    const range = this.waiting.get(origin);
    return range?.position === UNORDERED ? undefined : range;
  }

  /**
   * Admits a waiting range that may "overtake" the old rumors of other origins. Suppose that Ann has three old rumors
   * late in the log, and publishes a fourth. The neighbor cannot deliver it before the three, so without overtaking,
   * the new message would wait until most of the log has been sent.
   */
  private admitIfOvertaking(origin: Origin): void {
    const range = this.findOldRange(origin);
    if (range === undefined || this.table.isFull) return;
    if (this.order.mayOvertake(origin, range.from, range.to)) this.openCursor(origin, range.from);
  }

  /**
   * Makes a range wait for a cursor, unless `maxWaiting` ranges are waiting. If no cursor is free, the range takes over
   * the cursor of a later epoch, which then waits instead.
   */
  private addWaiting(origin: Origin, { from, to }: IdRange, maxWaiting: number): void {
    // The recursive call below passes an empty range if the later cursor was done. That range could take the last free
    // cursor and be done without a report. Nothing would then cause the next plan, and other origins would keep
    // waiting.
    if (from >= to) return;
    const later = this.table.hasFreeCursor(origin) ? undefined : this.table.findLaterCursor(origin);
    if (later === undefined && this.waiting.size >= maxWaiting) return;
    this.waiting.set(origin, { from, to, position: this.order.positionOf(origin, from) });
    this.isPlanStale = true;
    if (later === undefined) return;
    this.discardCursor(later.origin);
    this.openCursor(origin, from);
    this.addWaiting(later.origin, { from: later.peerNextId, to: later.end }, maxWaiting);
  }

  /**
   * Adds the ended epochs that follow a missing epoch, because the neighbor cannot have accepted them either. Statuses
   * would reveal them too, but slowly and in the random order of their names. A wrong guess costs a request for a
   * grant.
   */
  private addLaterEpochs(origin: Origin): void {
    const { mode } = this.parts;
    const latest = mode.findLatest(nodeNameOf(origin.name));
    if (origin === latest) return;
    // These epochs may exceed `MAX_WAITING_ORIGINS`, because far later epochs from Statuses may have filled the list.
    for (const later of mode.listLaterEpochs?.(origin, LIMITS.heldEpochs) ?? [])
      if (later !== latest && !this.cursors.has(later) && !this.waiting.has(later))
        this.addWaiting(later, { from: 1, to: later.nextId }, MAX_WAITING_ORIGINS + LIMITS.heldEpochs);
  }

  /** Returns an origin's cursor. A new cursor takes over the waiting range, or else is empty and starts at `nextId`. */
  openCursor(origin: Origin, nextId: number): Cursor {
    const existing = this.cursors.get(origin);
    if (existing !== undefined) return existing;
    const waiting = this.waiting.get(origin);
    this.waiting.delete(origin);
    // The neighbor's next ID may be 10 while this node's is 2. If the cursor ended at 10 and the neighbor then lost its
    // data, this node would claim to be the supplier of IDs 2..9, which it does not have.
    const { from, to } = waiting ?? { from: nextId, to: Math.min(nextId, origin.nextId) };
    // A cursor without a waiting range has nothing queued, which is the kind `flight`. `Cursor.extend` changes the kind
    // when it queues rumors.
    const cursor = new Cursor(origin, waiting === undefined ? 'flight' : 'backfill', from, to, this.parts.context.now);
    this.table.add(cursor);
    this.updateTurn(cursor);
    return cursor;
  }

  remove(origin: Origin): void {
    const cursor = this.cursors.get(origin);
    this.waiting.delete(origin);
    this.isPlanStale = true;
    if (cursor === undefined) return;
    this.endTurn(cursor);
    this.table.delete(cursor);
  }

  /** Returns whether rumors of an origin are waiting to be sent, so that later rumors must follow them. */
  hasUnsent(origin: Origin): boolean {
    return this.cursors.get(origin)?.hasUnsent ?? this.waiting.has(origin);
  }

  /** Returns the ID after the last rumor of an origin that the queue is responsible for, or 0 if there is none. */
  endOf(origin: Origin): number {
    const cursor = this.cursors.get(origin);
    if (cursor === undefined) return this.waiting.get(origin)?.to ?? 0;
    // The `end` of a `flight` cursor refers to rumors that were sent at once. They were never queued.
    return cursor.kind === 'flight' || cursor.isDone ? 0 : cursor.end;
  }

  // Turns. `RumorSequence.sendTurn` sends the rumors of the cursor that is first in line.

  get readyCount(): number {
    return this.foreground.size + this.background.size;
  }

  /** Gives a changed cursor a turn with its current priority if it may send, and otherwise ends its turn. */
  updateTurn(cursor: Cursor): void {
    cursor.updatePriority(this.order);
    this.isPlanStale ||= cursor.kind === 'backfill' || (cursor.isDone && this.waiting.size > 0);
    this.reportDueAt = Math.min(this.reportDueAt, cursor.reportDueAt);
    if (!this.maySend(cursor)) return this.endTurn(cursor);
    this.mustRewind ||= this.order.hasPassed(cursor.position);
    const isForeground = cursor.priority === 'foreground';
    (isForeground ? this.background : this.foreground).delete(cursor);
    (isForeground ? this.foreground : this.background).add(cursor);
  }

  /** Takes a cursor out of its line. If `updateTurn` follows, the cursor has yielded, because it returns at the end. */
  endTurn(cursor: Cursor): void {
    cursor.resetBytesSinceYield();
    this.foreground.delete(cursor);
    this.background.delete(cursor);
  }

  maySend(cursor: Cursor): boolean {
    const { now } = this.parts.context;
    return cursor.sendableId !== undefined && cursor.isGranted(now) && this.order.isDue(cursor.position);
  }

  onBackfillSent(cursor: Cursor, bytes: number): void {
    this.order.onSent(bytes);
    this.backfillBytesSincePlan += bytes;
    // The cursor's next rumor may lie beyond the slice.
    if (cursor.priority === 'logOrder') this.updateTurn(cursor);
    if (!cursor.hasUnsent) this.addLaterEpochs(cursor.origin);
  }

  /** Returns the cursors that need a report now. */
  listAskingCursors(): Cursor[] {
    const { now } = this.parts.context;
    if (now < this.reportDueAt) return [];
    const cursors = [...this.cursors.values()];
    this.reportDueAt = cursors.reduce((time, cursor) => Math.min(time, cursor.reportDueAt), Number.POSITIVE_INFINITY);
    return cursors.filter((cursor) => cursor.reportDueAt <= now);
  }

  // Planning.

  /** Moves the slice, admits waiting origins and refills `background`. Returns quickly if none of this is needed. */
  planBackfill(windowBytes: number): void {
    // Origins are admitted before `background` has run out, so that their grants arrive in time.
    const mayAdmit = this.waiting.size > 0 && this.backfillBytesSincePlan >= windowBytes / 2;
    if (!this.isPlanStale || !(this.background.size === 0 || this.mustRewind || mayAdmit)) return;
    // If finished cursors filled the table, the waiting origins would never get a cursor.
    if (this.waiting.size > 0) for (const { isDone, origin } of this.cursors.values()) if (isDone) this.remove(origin);
    this.moveSlice();
    if (this.waiting.size > 0) this.admitWaiting(windowBytes);
    for (const cursor of this.cursors.values())
      if (cursor.priority !== 'foreground' && this.maySend(cursor)) this.background.add(cursor);
    this.isPlanStale = this.mustRewind = false;
    this.backfillBytesSincePlan = 0;
  }

  /** Moves the slice to the oldest rumor that it has to wait for. */
  private moveSlice(): void {
    const { now } = this.parts.context;
    const unsent = [...this.cursors.values()].filter((cursor) => cursor.hasUnsent && cursor.priority === 'logOrder');
    // Whether the neighbor is receiving old rumors from this sender, which makes this node the *supplier* of their origin.
    const isSupplying = unsent.some((cursor) => cursor.hasSent && !cursor.isPaused(now));
    const positions: number[] = [];
    for (const cursor of unsent) {
      if (!cursor.isPaused(now)) positions.push(cursor.position);
      // Suppose that the neighbor refuses Ann's old rumors because another node supplies them. If this sender went on
      // to Bob's recent rumors, Ann's would arrive last, and could evict Bob's from a small log. While Ann makes
      // progress, the slice therefore moves only a limited distance past her position (`leadOver`).
      //
      // That wait does not apply if this sender already supplies Bob's rumors. The neighbor accepts an origin from one
      // supplier at a time, so it would get nothing of Bob's until it had noticed that this sender had stalled.
      else if (!isSupplying && now - cursor.progressAt < 2 * this.sender.ackTimeout)
        positions.push(this.order.leadOver(cursor.position));
    }
    // Suppose that later epochs have all cursors that one publisher may have, and an earlier epoch waits for one. If
    // the slice waited for that epoch, the cursors would wait for the slice, and the stream would stop for good.
    for (const [origin, { position }] of this.waiting) if (this.table.hasFreeCursor(origin)) positions.push(position);
    this.order.advance(positions);
  }

  /** Opens cursors for the waiting ranges that have room: live rumors first, and then in the order of the log. */
  private admitWaiting(windowBytes: number): void {
    const admission = new Admission(this.parts, this.order, windowBytes, this.cursors.values());
    const candidates = [...this.waiting].filter(([, { position }]) => this.order.isDueSoon(position));
    for (const [origin, range] of candidates.sort(([, a], [, b]) => a.position - b.position))
      if (this.table.hasFreeCursor(origin) && admission.hasRoomFor(range))
        admission.onAdmitted(range, this.openCursor(origin, range.from));
  }

  // Invariants.

  checkInvariants(): void {
    let readyCount = 0;
    let blockedCount = this.waiting.size;
    let hasActiveCursor = false;
    for (const cursor of this.cursors.values()) {
      const { origin, next, end, reportDueAt } = cursor;
      const values = { origin: origin.name, next, end, reportDueAt };
      const isReady = this.foreground.has(cursor) || this.background.has(cursor);
      invariant(this.parts.rumors.find(origin.name) === origin, 'a cursor belongs to a stored origin', values);
      invariant(isReady || !this.maySend(cursor), 'a cursor that may send has a turn', values);
      invariant(this.reportDueAt <= reportDueAt, 'a cursor asks for a report when one is due', values);
      if (isReady) readyCount++;
      const awaitsReport = cursor.spans.size > 0 || !cursor.isGranted(this.parts.context.now);
      // A cursor keeps its turn if the slice moves back. Once the window opens, that turn leads to `planBackfill`.
      if (cursor.waitsForSlice(this.order) && !awaitsReport && !isReady) blockedCount++;
      else hasActiveCursor ||= !cursor.isDone;
    }
    const turnCount = this.readyCount;
    invariant(turnCount === readyCount, 'only open cursors have turns', { turnCount, readyCount });
    // Only the progress of another cursor admits a waiting origin or moves the slice of the log.
    const values = { blockedCount, waitingCount: this.waiting.size, cursorCount: this.cursors.size };
    invariant(blockedCount === 0 || hasActiveCursor, 'a queued origin waits only for an active cursor', values);
  }
}
