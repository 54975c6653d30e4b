// A neighbor may be missing more rumors than the window has room for, some get lost on the way, and other nodes may be
// sending the same rumors. `RumorSequence` is the stream of a `PeersterSender`. It sends queued rumors as the window
// and the neighbor's grants allow, and resends the IDs that a report lists as missing. See "The sender" in
// docs/reference/glossary.md. In this exchange, the node has Ann's IDs 1..100, and the neighbor has sent an empty Status:
//
//   node      checkpoint  next_id 101             The cursor states its end, and asks for a grant.
//   neighbor  report      next_id 41              It grants Ann, and has received 1..40 from another node by now.
//   node      rumors      41..51                  They fill the window, and form a span.
//   node      checkpoint  next_id 101, 41..51     The listing records the span.
//   neighbor  report      next_id 42, missing 42  The rest of the span leaves the window, and the grant is renewed.
//
// The node resends ID 42 once a report proves that the checkpoint has not merely overtaken the rumor (`resolveSpan`).
//
// Cursors send in "turns" of about `TURN_BYTES`. Urgent cursors are in the "foreground", and bulk transfers are in the
// "background". Start with `sendTurn`, `takeListing` and `onReport`. Then read log-order.ts for the order of backfill,
// cursor.ts for the states of a cursor, and rumor-queue.ts for the choice of the next cursor.
//
// Invariant: each unresolved span is either in `unlisted` or in the `RumorListing` of an unanswered checkpoint.

import { INITIAL_WINDOW_BYTES } from '../../peers/congestion.js';
import { invariant } from '../../protocol/invariant.js';
import {
  type CheckpointEntry,
  type IdRange,
  MAX_CHECKPOINT_ENTRIES,
  MAX_CHECKPOINT_IDS,
  MAX_CHECKPOINT_RANGES,
  type Rumor,
} from '../../protocol/packet.js';
import type { Peer } from '../../protocol/peer.js';
import type { Origin } from '../../rumors/origin.js';
import type { NodeComponents } from '../components.js';
import { offerHistory, sendableRange } from '../statuses.js';
import { Cursor, mergeRanges, type Span } from './cursor.js';
import { RumorQueue } from './rumor-queue.js';
import { type SendWindow, TURN_BYTES } from './send-window.js';
import { type Flight, rumorSize } from './sender.js';

/** Maximum number of IDs in one span, so that a checkpoint has room for several spans. */
const MAX_SPAN_IDS = MAX_CHECKPOINT_IDS / 4;
/** Number of entries that are assumed to be in memory: `MAX_TAIL_ENTRIES` of the log, less the page that last left. */
const RECENT_LOG_ENTRIES = 1_024;
/**
 * Number of bytes after which a foreground cursor yields to the next one. Short rumor batches would fragment the
 * neighbor's log.
 */
const MAX_RUMOR_BATCH_BYTES = 65_536;
/** Number of bytes that the foreground may send for each byte of the background, if both have rumors. */
const FOREGROUND_WEIGHT = 3;
/** Number of origins of one priority that may wait for the disk before a flush stops trying others. */
const MAX_LOADING_ORIGINS = 16;

/** The rumors that one checkpoint asks about. Each entry belongs to the cursor with the same index. */
export interface RumorListing {
  readonly entries: readonly CheckpointEntry[];
  readonly cursors: readonly Cursor[];
  readonly spans: readonly Span[];
}

/** The rumors from `id` on that a history query or fetch has asked for. The first `bytes` of them need no grant. */
interface RumorRequest {
  readonly origin: Origin;
  id: number;
  bytes: number;
}

/** How a turn has ended. `loading` means that the next rumor is being read from disk. */
type TurnResult = 'served' | 'loading';

/** The parts of the sender that the sequence uses. */
interface RumorSender {
  readonly peer: Peer;
  readonly flights: ReadonlyMap<Origin, Flight>;
  /** Time without progress after which an origin is abandoned, in milliseconds. */
  readonly stallTimeout: number;
  /** See `PeersterSender.ackTimeout`. */
  readonly ackTimeout: number;
  /** Sends a rumor that has no grant, unless it is still in transit. */
  sendUngranted(origin: Origin, rumor: Rumor): void;
  /** Returns the number of bytes that a rumor takes in the window. */
  charge(rumor: Rumor): number;
  onRetransmitted(): void;
  /**
   * Called with the neighbor's next ID. If the rumors that this node has supplied have just all arrived, `last` is the
   * last of them, for which the strategy may continue mongering. A rumor that is not in memory is not read for this.
   */
  onReported(origin: Origin, nextId: number, last: Rumor | undefined): void;
}

/** The sender decides when to call `sendTurn`. */
export class RumorSequence {
  readonly queue: RumorQueue;
  /** The cursors and requests whose next rumor is being read from disk. The sender clears the set before each flush. */
  readonly loading = new Set<Cursor | RumorRequest>();
  private readonly requests = new Map<Origin, RumorRequest>();
  /** Number of bytes by which requests and the background have fallen short of their share of the window. */
  private backgroundDeficit = 0;
  /** The spans that the next checkpoint must list. */
  private unlisted: Span[] = [];

  constructor(
    private readonly parts: NodeComponents,
    private readonly sender: RumorSender,
    private readonly window: SendWindow,
  ) {
    this.queue = new RumorQueue(parts, sender, (origin) => this.removeCursor(origin));
  }

  /** Queues an origin's rumors from `id` on, whatever the neighbor's next ID is. */
  request(origin: Origin, id: number): void {
    this.requests.set(origin, { origin, id, bytes: INITIAL_WINDOW_BYTES });
  }

  removeOrigin(origin: Origin): void {
    this.requests.delete(origin);
    this.removeCursor(origin);
  }

  private removeCursor(origin: Origin): void {
    const spans = this.queue.cursors.get(origin)?.spans;
    for (const { bytes } of spans ?? []) this.window.congestion.onDiscarded(bytes);
    spans?.clear();
    this.queue.remove(origin);
  }

  // Sending.

  /**
   * Gives one turn to the foreground, or else to a request, or else to the background. Returns false if nothing can be
   * sent.
   */
  sendTurn(): boolean {
    const { queue, loading, window } = this;
    const foreground = findReady(queue.foreground, loading);
    const background = findReady(this.requests.values(), loading) ?? findReady(queue.background, loading);
    // Without the deficit, a steady flow of new rumors would starve the backfill.
    const next = this.backgroundDeficit >= TURN_BYTES ? (background ?? foreground) : (foreground ?? background);
    if (next === undefined) return false;
    const before = window.usedBytes;
    const result = next instanceof Cursor ? this.serveCursor(next) : this.serveRequest(next);
    if (result === 'loading') loading.add(next);
    const bytes = window.usedBytes - before;
    const change = next === background ? -bytes : bytes / FOREGROUND_WEIGHT;
    if (background !== undefined) this.backgroundDeficit = Math.max(0, this.backgroundDeficit + change);
    return true;
  }

  /** Sends a cursor's lost rumors and then its unsent ones, for one turn. */
  private serveCursor(cursor: Cursor): TurnResult {
    const { queue, window } = this;
    const { origin } = cursor;
    const flight = this.sender.flights.get(origin);
    const limit = window.usedBytes + TURN_BYTES;
    let isLoading = false;
    while (window.isOpen && window.usedBytes < limit && queue.maySend(cursor)) {
      const id = cursor.sendableId as number;
      const rumor = origin.get(id);
      isLoading = rumor === undefined && isStored(origin, id);
      if (isLoading) break;
      // If the rumor has been deleted or damaged, the next report shows whether the neighbor still needs it.
      if (rumor === undefined) cursor.pause(this.parts.context.now, this.parts.settings.ackTimeout);
      // A cursor starts at the neighbor's next ID, so its first rumors may have been sent at once and be in flight.
      else if (cursor.lost.length === 0 && Number.isFinite(flight?.sentAt(id))) cursor.advance();
      else this.transmit(cursor, rumor);
    }
    // A background cursor yields after each turn, but keeps its place while it waits for the disk.
    const mustYield = cursor.priority === 'foreground' ? cursor.bytesSinceYield >= MAX_RUMOR_BATCH_BYTES : !isLoading;
    if (mustYield) queue.endTurn(cursor);
    queue.updateTurn(cursor);
    return isLoading ? 'loading' : 'served';
  }

  /** Sends the next rumor of a request. Once the request's bytes are spent, queues the rest as a repair. */
  private serveRequest(request: RumorRequest): TurnResult {
    const { origin, id } = request;
    const { from, to } = sendableRange(this.parts, origin, id, this.sender.peer);
    const isAvailable = from <= id && id < to;
    if (!isAvailable || request.bytes <= 0) {
      this.requests.delete(origin);
      if (isAvailable) this.queue.add(origin, id, to, 'repair');
      return 'served';
    }
    const rumor = origin.get(id);
    if (rumor === undefined) return 'loading';
    this.sender.sendUngranted(origin, rumor);
    request.id++;
    request.bytes -= rumorSize(this.parts, rumor);
    return 'served';
  }

  private transmit(cursor: Cursor, rumor: Rumor): void {
    const { now, outbox } = this.parts.context;
    const { peer } = this.sender;
    const bytes = this.sender.charge(rumor);
    if (cursor.lost.length > 0) this.sender.onRetransmitted();
    cursor.onSent(bytes);
    outbox.send(rumor, peer);
    if (outbox.wants('mongering')) outbox.emit({ kind: 'mongering', rumor, to: peer });
    this.addToSpan(cursor, rumor.id, bytes, now);
    if (cursor.kind === 'backfill') this.queue.onBackfillSent(cursor, bytes);
    this.window.onSent(bytes);
  }

  /** Appends a sent rumor to the last unlisted span if possible, and otherwise starts a span. */
  private addToSpan(cursor: Cursor, id: number, bytes: number, sentAt: number): void {
    const last = this.unlisted.at(-1);
    // A report charges a span's bytes evenly to its IDs, so sent rumors must not join a span without bytes: its missing
    // IDs would count as congestion. Joining a span that `wasMissing` would postpone the proof of its loss.
    const isContinued = last?.cursor === cursor && last.to === id && last.bytes > 0 && !last.wasMissing;
    if (isContinued && id - last.from < MAX_SPAN_IDS && isUnresolved(last)) {
      last.to++;
      last.bytes += bytes;
      last.sentAt = Math.max(last.sentAt, sentAt);
    } else this.addSpan({ cursor, from: id, to: id + 1, bytes, sentAt });
  }

  private addSpan(span: Span): void {
    span.cursor.spans.add(span);
    this.unlisted.push(span);
  }

  // Checkpoints.

  /** Turns rumors that were sent at once into spans, so that the next report decides their fate. */
  adopt({ origin, inFlight }: Flight, peerNextId: number): void {
    const unlisted = inFlight.filter(({ bytes }) => bytes > 0);
    if (unlisted.length === 0) return;
    const cursor = this.queue.openCursor(origin, peerNextId);
    for (const sent of unlisted) {
      cursor.adopt(sent.rumor.id, this.parts.context.now);
      this.addToSpan(cursor, sent.rumor.id, sent.bytes, sent.sentAt);
      // The bytes move from the flight to the span, so that a Status and a report do not both free them. `usedBytes` is
      // the sum of `bytesInFlight` and the sender's `flightBytes`, which the caller resets.
      this.window.congestion.bytesInFlight += sent.bytes;
      sent.bytes = 0;
    }
    this.queue.updateTurn(cursor);
  }

  /** Takes as many spans and requests for grants as fit in one checkpoint. */
  takeListing(): RumorListing {
    const ranges = new Map<Cursor, IdRange[]>();
    const [spans, rest]: [Span[], Span[]] = [[], []];
    let ids = 0;
    for (const span of this.unlisted) {
      if (!isUnresolved(span)) continue;
      const hasRoom = ranges.size < MAX_CHECKPOINT_ENTRIES && spans.length < MAX_CHECKPOINT_RANGES;
      if (hasRoom) ids += span.to - span.from;
      if (hasRoom && ids <= MAX_CHECKPOINT_IDS) {
        spans.push(span);
        ranges.set(span.cursor, [...(ranges.get(span.cursor) ?? []), { from: span.from, to: span.to }]);
      } else rest.push(span);
    }
    for (const cursor of this.queue.listAskingCursors())
      if (!ranges.has(cursor) && ranges.size < MAX_CHECKPOINT_ENTRIES) ranges.set(cursor, []);
    this.unlisted = rest;
    if (rest.length > 0) this.window.requestCheckpoint(this.parts.context.now);
    const entries = Array.from(ranges, ([cursor, listed]): CheckpointEntry => {
      cursor.onListed();
      // A `nextId` of 0 claims no role as supplier. If asking about an overdue rumor made this node the supplier, the
      // neighbor would refuse other nodes that could repair the origin sooner.
      const nextId = cursor.kind === 'flight' ? 0 : cursor.end;
      return {
        origin: cursor.origin.name,
        nextId,
        ranges: listed,
        isRefused: false,
        ...(this.isOnDisk(cursor) && { isOnDisk: true }),
      };
    });
    return { entries, cursors: [...ranges.keys()], spans };
  }

  /** Returns whether a cursor reads from disk. The neighbor prefers one supplier for all such origins. */
  private isOnDisk({ priority, position }: Cursor): boolean {
    const { log } = this.parts.rumors;
    return log.durable !== undefined && priority === 'logOrder' && position < log.next - RECENT_LOG_ENTRIES;
  }

  /** Asks again about the rumors of a checkpoint that was lost, or whose report was lost. */
  onUnanswered({ cursors, spans }: RumorListing): void {
    const { now } = this.parts.context;
    const unresolved = spans.filter(isUnresolved);
    for (const cursor of cursors) cursor.onUnanswered(now);
    this.queue.reportDueAt = now;
    this.unlisted.push(...unresolved);
    if (unresolved.length > 0) this.window.requestCheckpoint(now);
  }

  // Reports.

  /** Applies the report for a checkpoint that was sent at `askedAt`. */
  onReport({ cursors, spans }: RumorListing, entries: readonly CheckpointEntry[], askedAt: number): void {
    const byCursor = new Map(cursors.map((cursor, at) => [cursor, entries[at] as CheckpointEntry]));
    for (const span of spans)
      if (isUnresolved(span)) this.resolveSpan(span, byCursor.get(span.cursor) as CheckpointEntry, askedAt);
    // A cursor may have been removed or replaced since the checkpoint.
    for (const [cursor, entry] of byCursor)
      if (this.queue.cursors.get(cursor.origin) === cursor) this.updateCursor(cursor, entry);
  }

  /** Decides the fate of a span from the ranges that the neighbor was missing when the checkpoint arrived. */
  private resolveSpan(span: Span, { nextId, ranges }: CheckpointEntry, askedAt: number): void {
    const { now } = this.parts.context;
    const { congestion, rtt } = this.window;
    const { cursor, bytes, sentAt } = span;
    const missing = mergeRanges(
      ranges
        .map(({ from, to }) => ({ from: Math.max(from, span.from), to: Math.min(to, span.to) }))
        .filter(({ from, to }) => from < to),
    );
    // The rumors of a span are assumed to have the same size.
    const sizeOf = ({ from, to }: IdRange): number => Math.floor((bytes * (to - from)) / (span.to - span.from));
    const missingBytes = missing.reduce((sum, range) => sum + sizeOf(range), 0);
    cursor.spans.delete(span);
    if (bytes > missingBytes) congestion.onAcknowledged(bytes - missingBytes, sentAt);
    // If the neighbor wants a rumor but is not missing it, the rumor is deferred until the previous epoch has arrived.
    // If this did not count as a failure, the cursor would ask about the rumor once per round trip and never pause.
    if (span.from === nextId && missing[0]?.from !== nextId) cursor.onFailure();
    if (missing.length === 0) rtt.hasSeenReordering ||= span.wasMissing === true;
    else if (this.window.confirmLoss(sentAt, askedAt)) {
      cursor.onLost(missing);
      // A span without bytes was not in flight, so its missing rumors are no sign of congestion.
      if (bytes > 0) congestion.onLost(missingBytes, sentAt, now);
      if (bytes > 0 && missing[0]?.from === nextId) cursor.onFailure();
    } else {
      // The checkpoint may have overtaken the rumors, so `confirmLoss` has requested another one for them.
      for (const range of missing) this.addSpan({ ...span, ...range, bytes: sizeOf(range), wasMissing: true });
    }
  }

  /** Moves a cursor to the neighbor's next ID, and then abandons the cursor or applies the grant or refusal. */
  private updateCursor(cursor: Cursor, entry: CheckpointEntry): void {
    const { parts, queue, sender } = this;
    const { now } = parts.context;
    const { origin, peerNextId: previousNextId } = cursor;
    const { nextId, isRefused } = entry;
    const sendable = sendableRange(parts, origin, nextId, sender.peer);
    cursor.onReport(entry, sendable.to, queue.order, now);
    // If this node cannot send the neighbor's next rumor, an offer states which rumors it can send instead.
    if (nextId < sendable.from) offerHistory(parts, [{ origin, from: nextId }], sender.peer);
    const isStalled = !cursor.isDone && now - cursor.progressAt > sender.stallTimeout;
    if (nextId < sendable.from || isStalled) return this.removeCursor(origin);

    // A grant should last until the next report. The lag is the latest round-trip time if that is long, or else 0.
    const grantedUntil = now + sender.ackTimeout + parts.peers.lagOf(sender.peer);
    cursor.updatePermission(entry, now, grantedUntil, parts.settings.ackTimeout);
    if (!isRefused && cursor.isGranted(now) && nextId < cursor.next) this.askAboutMissing(cursor);
    queue.updateTurn(cursor);

    const hasFinished = !isRefused && nextId > previousNextId && cursor.isDone && cursor.hasSent;
    if (cursor.isDone) cursor.onDone();
    sender.onReported(origin, nextId, hasFinished ? origin.get(cursor.end - 1, 'cached') : undefined);
  }

  /**
   * Asks about the neighbor's first missing rumors if they are neither in a span nor lost. Suppose that the cursor
   * started at ID 100, and the neighbor reports the next ID 1. The cursor resends only what a report lists as missing,
   * and a report covers only spans, so IDs 1..99 need a span. Rumors that the neighbor has dropped from its reorder
   * buffer need a new span too.
   */
  private askAboutMissing(cursor: Cursor): void {
    const { now } = this.parts.context;
    const from = cursor.peerNextId;
    let to = Math.min(cursor.next, cursor.end, from + MAX_SPAN_IDS);
    for (const known of [...cursor.spans, ...cursor.lost]) if (known.to > from) to = Math.min(to, known.from);
    if (from >= to) return;
    this.addSpan({ cursor, from, to, bytes: 0, sentAt: Number.NEGATIVE_INFINITY });
    this.window.requestCheckpoint(now);
  }

  // Invariants.

  get bytesInFlight(): number {
    let sum = 0;
    for (const { spans } of this.queue.cursors.values()) for (const { bytes } of spans) sum += bytes;
    return sum;
  }

  /** @param listings The listings of the unanswered checkpoints. */
  checkInvariants(listings: readonly RumorListing[]): void {
    const { peer } = this.sender;
    this.queue.checkInvariants();
    for (const cursor of this.queue.cursors.values()) {
      if (cursor.isDone) continue;
      const origin = cursor.origin.name;
      for (const span of cursor.spans) {
        const isListed =
          listings.some(({ spans }) => spans.includes(span)) ||
          (this.unlisted.includes(span) && Number.isFinite(this.window.checkpointAt));
        invariant(isListed, 'a checkpoint asks about each span', { peer, origin, from: span.from, to: span.to });
      }
      const isAsking = Number.isFinite(cursor.askAt) || listings.some(({ cursors }) => cursors.includes(cursor));
      invariant(isAsking, 'a cursor waits only for a report that it has asked for', { peer, origin });
    }
  }
}

/** Returns the first candidate not waiting for the disk. Gives up after a few, because the disk is then busy. */
function findReady<T>(candidates: Iterable<T>, loading: ReadonlySet<unknown>): T | undefined {
  let skipped = 0;
  for (const candidate of candidates) {
    if (!loading.has(candidate)) return candidate;
    if (++skipped >= MAX_LOADING_ORIGINS) break;
  }
  return undefined;
}

/** Returns false if a report has resolved the span, or if its cursor has been removed. */
function isUnresolved(span: Span): boolean {
  return span.cursor.spans.has(span);
}

function isStored(origin: Origin, id: number): boolean {
  return id >= origin.firstRetainedId && origin.holes?.find(id) === undefined;
}
