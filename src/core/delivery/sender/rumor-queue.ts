// Decides which origin a `PeersterSender` sends next. The rumors stay in the log, so the queue holds only ranges of
// IDs. See "Terms" in docs/design/sender.md.
//
// A cursor that may send is in `fresh` or `background`, so finding the next rumor takes constant time. All cursors are
// scanned only when a slice of the log is exhausted or must move back, when further origins may be admitted, or when a
// report is due.
//
// The neighbor cannot accept an epoch before the previous epoch of the same node (modes/epoch-order.ts). A node's epochs
// therefore get their cursors oldest first, and only as many at a time as the neighbor can defer after a loss. An epoch
// never waits for a predecessor that is not queued.
//
// Invariant: `refresh` is called after every change to a cursor's IDs or grant.

import { nodeNameOf } from '../../protocol/epoch.js';
import { invariant } from '../../protocol/invariant.js';
import { LIMITS } from '../../protocol/limits.js';
import { type IdRange } from '../../protocol/packet.js';
import { type Origin } from '../../rumors/origin.js';
import { type NodeComponents } from '../components.js';
import { Cursor, type SendCause } from './cursor.js';
import { LogOrder, MAX_SHORT_RANGE_IDS } from './log-order.js';
import { rumorSize } from './sender.js';

/** Maximum number of origins that wait for a cursor. Further origins are added after the neighbor's next Status. */
const MAX_WAITING_ORIGINS = 4_096;
/** Number of congestion windows that the unsent rumors of the cursors may fill before further origins have to wait. */
const ADMITTED_WINDOWS = 4;
const MAX_CURSORS = 1_024;
/** Number of missing rumors from which an origin's grant is worth requesting even if the window has no room. */
const MIN_LONG_BACKFILL_IDS = 32;
/** Size that is assumed for a rumor that is not in memory. */
const ASSUMED_RUMOR_BYTES = 200;

/** The rumors that wait to be sent to one neighbor. */
export class RumorQueue {
  readonly cursors = new Map<Origin, Cursor>();
  /** The cursors that may send new rumors or the backfill that precedes them, in the order of their turns. */
  readonly fresh = new Set<Cursor>();
  /** The cursors that may send but yield to `fresh`, mostly with rumors of the current slice of the log. */
  readonly background = new Set<Cursor>();
  /** Lower bound of the cursors' `reportDueAt`. */
  reportDueAt = Number.POSITIVE_INFINITY;
  /** The ranges that wait for a cursor (see `admitWaiting`), with the log positions at which they start. */
  private readonly waiting = new Map<Origin, IdRange & { readonly position: number }>();
  /** The cursors of each node's epochs by node name, in the order of the log. */
  private readonly epochs = new Map<string, Cursor[]>();
  private readonly order: LogOrder;
  /** Whether the backfill to send has changed since the last `plan`, and how much of it has been sent since. */
  private hasChanged = false;
  private sentBytes = 0;
  /** Whether a cursor may send rumors that are older than the current slice. */
  private mustRewind = false;

  constructor(
    private readonly parts: NodeComponents,
    private readonly sender: { readonly ackTimeout: number },
    /** Removes a cursor, whose rumors may still be in flight. */
    private readonly discard: (origin: Origin) => void,
  ) {
    this.order = new LogOrder(parts.rumors);
  }

  /** Number of cursors that may send. */
  get readyCount(): number {
    return this.fresh.size + this.background.size;
  }

  /** Adds the IDs from `from` up to `to` to the rumors that are sent for an origin. */
  add(origin: Origin, from: number, to: number, cause: SendCause): void {
    const waiting = this.waiting.get(origin);
    if (waiting !== undefined && waiting.position >= 0 && cause !== 'repair')
      this.waiting.set(origin, { ...waiting, to: Math.max(waiting.to, to) });
    else if (cause === 'push' || this.cursors.has(origin) || (cause === 'relay' && this.hasFreeCursor(origin)))
      this.extend(this.open(origin, from), from, to, cause);
    else this.addWaiting(origin, { from, to }, MAX_WAITING_ORIGINS);
    const range = this.waiting.get(origin);
    if (range === undefined || range.position < 0 || this.cursors.size >= MAX_CURSORS) return;
    if (this.order.mayOvertake(origin, range.from, range.to)) this.open(origin, from);
  }

  /**
   * Makes a range wait for a cursor, unless `maxWaiting` ranges are waiting. If no cursor is free, the range takes over
   * the cursor of a later epoch, which the neighbor cannot accept first.
   */
  private addWaiting(origin: Origin, { from, to }: IdRange, maxWaiting: number): void {
    // An empty range would occupy a cursor that no report ever frees for the other waiting origins.
    if (from >= to) return;
    const later = this.hasFreeCursor(origin) ? undefined : this.findLaterCursor(origin);
    if (later === undefined && this.waiting.size >= maxWaiting) return;
    this.waiting.set(origin, { from, to, position: this.order.positionOf(origin, from) });
    this.hasChanged = true;
    if (later === undefined) return;
    this.discard(later.origin);
    this.open(origin, from);
    this.addWaiting(later.origin, { from: later.peerNextId, to: later.end }, maxWaiting);
  }

  /** The latest epoch has no limit per node, because old epochs that the neighbor refuses must not delay new messages. */
  private hasFreeCursor(origin: Origin): boolean {
    if (this.cursors.size >= MAX_CURSORS) return false;
    const name = nodeNameOf(origin.name);
    return (this.epochs.get(name)?.length ?? 0) < LIMITS.heldEpochs || origin === this.parts.mode.findLatest(name);
  }

  /** Returns the cursor of the node's newest epoch that follows `origin`. Ignores cursors that send new rumors. */
  private findLaterCursor(origin: Origin): Cursor | undefined {
    const last = this.epochs
      .get(nodeNameOf(origin.name))
      ?.findLast(({ isBackfill, pauses }) => isBackfill || pauses > 0);
    return last !== undefined && last.origin.positionFrom(1) > origin.positionFrom(1) ? last : undefined;
  }

  /**
   * Adds the ended epochs that follow a missing epoch, because the neighbor cannot have accepted them either. Statuses
   * would reveal them too, but slowly and in the random order of their names. A wrong guess costs a request for a grant.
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

  private extend(cursor: Cursor, from: number, to: number, cause: SendCause): void {
    const { context } = this.parts;
    if (cursor.isDone) {
      // Only a Status can show that the neighbor has fewer rumors than it reported earlier. The Status may also have
      // been overtaken by that report, so the cursor asks again before it sends.
      if (cause === 'repair' && from < cursor.peerNextId) cursor.grantedUntil = Number.NEGATIVE_INFINITY;
      cursor.next = cursor.peerNextId = cause === 'repair' ? from : Math.max(from, cursor.peerNextId);
      cursor.progressAt = context.now;
      cursor.isBackfill = cause !== 'push';
    } else if (cause !== 'repair' && !cursor.hasUnsent) cursor.next = Math.max(cursor.next, from);
    if (cause === 'push' && cursor.pauses === 0 && !cursor.isBackfill)
      cursor.grantedUntil = Math.max(cursor.grantedUntil, context.now + this.sender.ackTimeout);
    cursor.isStream = true;
    cursor.end = Math.max(cursor.end, to);
    this.refresh(cursor);
  }

  /** Returns an origin's cursor. A new cursor takes over the waiting range, or else is empty and starts at `nextId`. */
  open(origin: Origin, nextId: number): Cursor {
    let cursor = this.cursors.get(origin);
    if (cursor !== undefined) return cursor;
    // The neighbor may be ahead, and the cursor must not list rumors that this node does not have.
    const { from = nextId, to = Math.min(nextId, origin.nextId) } = this.waiting.get(origin) ?? {};
    this.cursors.set(origin, (cursor = new Cursor(origin, from, to, this.parts.context.now)));
    cursor.isBackfill = cursor.isStream = this.waiting.delete(origin);
    const [name, start] = [nodeNameOf(origin.name), origin.positionFrom(1)];
    const epochs = this.epochs.get(name) ?? [];
    epochs.splice(epochs.findLastIndex((other) => other.origin.positionFrom(1) <= start) + 1, 0, cursor);
    this.epochs.set(name, epochs);
    this.refresh(cursor);
    return cursor;
  }

  /** Returns whether rumors of an origin are waiting to be sent, so that later rumors must follow them. */
  hasUnsent(origin: Origin): boolean {
    return this.cursors.get(origin)?.hasUnsent ?? this.waiting.has(origin);
  }

  /** Returns the ID after the last rumor of an origin that the queue is responsible for, or 0 if there is none. */
  endOf(origin: Origin): number {
    const cursor = this.cursors.get(origin);
    if (cursor === undefined) return this.waiting.get(origin)?.to ?? 0;
    return cursor.isStream && !cursor.isDone ? cursor.end : 0;
  }

  remove(origin: Origin): void {
    const cursor = this.cursors.get(origin);
    this.waiting.delete(origin);
    this.hasChanged = true;
    if (cursor === undefined) return;
    this.suspend(cursor);
    this.cursors.delete(origin);
    const name = nodeNameOf(origin.name);
    const epochs = this.epochs.get(name) as Cursor[];
    epochs.splice(epochs.indexOf(cursor), 1);
    if (epochs.length === 0) this.epochs.delete(name);
  }

  /** Updates a cursor's position and its place in the queue. */
  refresh(cursor: Cursor): void {
    this.classify(cursor);
    this.hasChanged ||= cursor.isBackfill || (cursor.isDone && this.waiting.size > 0);
    this.reportDueAt = Math.min(this.reportDueAt, cursor.reportDueAt);
    if (!this.maySend(cursor)) return this.suspend(cursor);
    this.mustRewind ||= this.order.hasPassed(cursor.position);
    (cursor.isBackground ? this.fresh : this.background).delete(cursor);
    (cursor.isBackground ? this.background : this.fresh).add(cursor);
  }

  /** Decides whether a cursor waits for its position in the log, and whether it yields to new rumors. */
  private classify(cursor: Cursor): void {
    const { order } = this;
    const { origin, lost, next, end } = cursor;
    cursor.position = -1;
    cursor.isBackground = cursor.isBackfill;
    if (!cursor.isBackfill || !cursor.hasUnsent) return;
    const firstId = lost[0]?.from ?? next;
    const position = order.positionOf(origin, firstId);
    let firstNewId = firstId;
    if (position >= 0) {
      if (cursor.overtaking === undefined || firstId < cursor.overtaking.from) {
        if (!order.mayOvertake(origin, firstId, end)) {
          cursor.position = position;
          return;
        }
        cursor.overtaking = order.overtake(origin, firstId, end);
      }
      firstNewId = cursor.overtaking.to;
    }
    // A long range of new rumors is a bulk transfer, for example backfill that this node is still receiving itself.
    cursor.isBackground = end - firstNewId > MAX_SHORT_RANGE_IDS;
  }

  /** Takes away a cursor's turn. After the next `refresh`, the other cursors go first. */
  suspend(cursor: Cursor): void {
    cursor.rumorBatchBytes = 0;
    this.fresh.delete(cursor);
    this.background.delete(cursor);
  }

  maySend(cursor: Cursor): boolean {
    return (
      cursor.sendableId !== undefined &&
      this.parts.context.now < cursor.grantedUntil &&
      this.order.isDue(cursor.position)
    );
  }

  onBackfillSent(cursor: Cursor, bytes: number): void {
    this.order.onSent(bytes);
    this.sentBytes += bytes;
    if (cursor.position >= 0) this.refresh(cursor);
    if (!cursor.hasUnsent) this.addLaterEpochs(cursor.origin);
  }

  /** Returns the cursors that need a report now. */
  listAsking(): Cursor[] {
    const { now } = this.parts.context;
    if (now < this.reportDueAt) return [];
    const cursors = [...this.cursors.values()];
    this.reportDueAt = cursors.reduce((time, cursor) => Math.min(time, cursor.reportDueAt), Number.POSITIVE_INFINITY);
    return cursors.filter((cursor) => cursor.reportDueAt <= now);
  }

  /**
   * Refills `background` if it has run out, and admits waiting origins early enough for their grants to arrive in time.
   */
  plan(window: number): void {
    const mayAdmit = this.waiting.size > 0 && this.sentBytes >= window / 2;
    if (!this.hasChanged || !(this.background.size === 0 || this.mustRewind || mayAdmit)) return;
    // Finished cursors must not count toward the limit, or the order would never move on to the waiting origins.
    if (this.waiting.size > 0) for (const { isDone, origin } of this.cursors.values()) if (isDone) this.remove(origin);
    this.advanceOrder();
    this.admitWaiting(window);
    for (const cursor of this.cursors.values())
      if (cursor.isBackground && this.maySend(cursor)) this.background.add(cursor);
    this.hasChanged = this.mustRewind = false;
    this.sentBytes = 0;
  }

  /** Returns whether a cursor only waits for other origins, which is no reason to abandon it. */
  isAhead(cursor: Cursor): boolean {
    return cursor.pauses === 0 && !this.order.isDue(cursor.position);
  }

  /**
   * Moves the log order to the oldest unsent rumor. If the sender is not currently sending any origin, it also waits
   * for the origins that another node is supplying, so that it does not get far ahead of that node.
   */
  private advanceOrder(): void {
    const { context } = this.parts;
    const unsent = [...this.cursors.values()].filter((cursor) => cursor.hasUnsent && cursor.position >= 0);
    const isActive = ({ pauses, grantedUntil }: Cursor): boolean => pauses === 0 || context.now < grantedUntil;
    const isBusy = unsent.some((cursor) => cursor.hasSent && isActive(cursor));
    const positions = unsent
      .filter((cursor) => isActive(cursor) || (!isBusy && context.now - cursor.progressAt < 2 * this.sender.ackTimeout))
      .map((cursor) => (isActive(cursor) ? cursor.position : this.order.leadOver(cursor.position)));
    // An origin without a free cursor must not hold the order back, because it waits for other cursors to finish.
    for (const [origin, { position }] of this.waiting) if (this.hasFreeCursor(origin)) positions.push(position);
    this.order.advance(positions);
  }

  /**
   * Opens cursors in log order until they have enough rumors to fill the window. Further cursors would only share the
   * same bandwidth, and each would have to renew its grant. Ranges of new rumors have their own room, because long
   * origins can occupy the room of the backfill until the transfer ends.
   */
  private admitWaiting(window: number): void {
    if (this.waiting.size === 0) return;
    const { cursors, order } = this;
    let room = ADMITTED_WINDOWS * window;
    let freshRoom = room;
    let laterBytes = 0;
    for (const cursor of cursors.values()) {
      // A paused cursor may have to wait long for a grant, so it must not keep other origins out.
      if (cursor.pauses > 0) continue;
      const share = this.estimateShare(cursor, window);
      if (!cursor.isBackground) freshRoom -= share;
      else if (order.isDue(cursor.position)) room -= share;
      else laterBytes += share;
    }
    const next = [...this.waiting].filter(([, { position }]) => order.isDueSoon(position));
    for (const [origin, { from, to, position }] of next.sort(([, a], [, b]) => a.position - b.position)) {
      if (!this.hasFreeCursor(origin)) continue;
      const isDue = order.isDue(position);
      const isFresh = position < 0 && to - from <= MAX_SHORT_RANGE_IDS;
      // Cursors that are not due yet must not keep out a range that can be sent now.
      const reservedBytes = isDue ? 0 : laterBytes;
      const hasRoom = isFresh ? freshRoom > 0 : room > reservedBytes;
      // A long range that is due needs no room, because several neighbors would each read their whole log if they
      // divided interleaved origins among them.
      const needsRoom = !isDue || to - from < MIN_LONG_BACKFILL_IDS;
      if (needsRoom && !hasRoom) continue;
      const share = this.estimateShare(this.open(origin, from), window);
      if (isFresh) freshRoom -= share;
      else room -= share;
    }
  }

  /** Estimates a cursor's unsent bytes, up to one window, so that one long origin does not keep the others waiting. */
  private estimateShare({ origin, next, end }: Cursor, window: number): number {
    if (next >= end) return 0;
    const rumor = origin.get(next, 'cached');
    const rumorBytes = rumor === undefined ? ASSUMED_RUMOR_BYTES : rumorSize(this.parts, rumor);
    return Math.min(window, (end - next) * rumorBytes);
  }

  checkInvariants(): void {
    let readyCount = 0;
    let blockedCount = this.waiting.size;
    let hasActiveCursor = false;
    for (const cursor of this.cursors.values()) {
      const { origin, next, end, reportDueAt } = cursor;
      const values = { origin: origin.name, next, end, reportDueAt };
      const isReady = this.fresh.has(cursor) || this.background.has(cursor);
      invariant(this.parts.rumors.find(origin.name) === origin, 'a cursor belongs to a stored origin', values);
      invariant(isReady || !this.maySend(cursor), 'a cursor that may send has a turn', values);
      invariant(this.reportDueAt <= reportDueAt, 'a cursor asks for a report when one is due', values);
      if (isReady) readyCount++;
      const awaitsReport = cursor.spans.size > 0 || this.parts.context.now >= cursor.grantedUntil;
      // A cursor keeps its turn if the slice moves back. Once the window opens, that turn leads to the next `plan`.
      if (this.isAhead(cursor) && !awaitsReport && !isReady) blockedCount++;
      else hasActiveCursor ||= !cursor.isDone;
    }
    const turnCount = this.readyCount;
    invariant(turnCount === readyCount, 'only open cursors have turns', { turnCount, readyCount });
    // Only the progress of another cursor admits a waiting origin or moves the slice of the log.
    const values = { blockedCount, waitingCount: this.waiting.size, cursorCount: this.cursors.size };
    invariant(blockedCount === 0 || hasActiveCursor, 'a queued origin waits only for an active cursor', values);
  }
}
