// The stream of a `PeersterSender`. See "Terms" in docs/design/sender.md.
//
// Rumors need no sequence numbers besides their IDs. Only the IDs that a report lists as missing are sent again. A
// report also grants or refuses each origin (see `SendCause`).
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
import { CHECKPOINT_DELAY_MS, type SendWindow, TURN_BYTES } from './send-window.js';
import { type Flight, rumorSize } from './sender.js';

/** Maximum number of IDs in one span, so that a checkpoint has room for several spans. */
const MAX_SPAN_IDS = MAX_CHECKPOINT_IDS / 4;
/** Maximum number of earlier rumors that the repair of an overdue rumor sends without a grant. */
const MAX_UNGRANTED_IDS = 4;
/** Number of entries at the end of the log that are assumed to be in memory. */
const RECENT_LOG_ENTRIES = 4_096;
/**
 * Number of times in a row that the neighbor's first missing rumor may be lost or deferred before the cursor pauses.
 */
const MAX_QUICK_RETRIES = 3;
/** First pause of a cursor that was refused or makes no progress, in milliseconds. It doubles up to `ackTimeout`. */
const MIN_PAUSE_MS = 25;
/**
 * Size of one origin's new rumors after which the next origin goes first. Short rumor batches would fragment the
 * neighbor's log.
 */
const MAX_RUMOR_BATCH_BYTES = 65_536;
/** Number of bytes of new rumors that may overtake each byte of waiting backfill. */
const FRESH_WEIGHT = 3;
/** Number of origins of one priority that may wait for the disk before a flush stops trying others. */
const MAX_LOADING_ORIGINS = 16;

/** The rumors that one checkpoint asks about. Each entry belongs to the cursor with the same index. */
export interface RumorListing {
  readonly entries: readonly CheckpointEntry[];
  readonly cursors: readonly Cursor[];
  readonly spans: readonly Span[];
}

/** An explicit request for an origin's rumors from `id` on. The first `bytes` of them need no grant. */
interface RumorRequest {
  readonly origin: Origin;
  id: number;
  bytes: number;
}

/** The parts of the sender that the sequence uses. */
interface RumorSender {
  readonly peer: Peer;
  readonly flights: ReadonlyMap<Origin, Flight>;
  /** Time without progress after which an origin is abandoned, in milliseconds. */
  readonly stallTimeout: number;
  readonly ackTimeout: number;
  /** Sends a rumor that has no grant, unless it is still in transit. */
  sendUngranted(origin: Origin, rumor: Rumor): void;
  charge(rumor: Rumor): number;
  onRetransmitted(): void;
  /** Called with the neighbor's next ID. `last` is the last queued rumor if all queued rumors have just arrived. */
  onReported(origin: Origin, nextId: number, last: Rumor | undefined): void;
}

/** Sends the queued rumors of one sender and repairs their losses. The sender decides when to call `sendTurn`. */
export class RumorSequence {
  readonly queue: RumorQueue;
  /** The cursors and requests whose next rumor is being read from disk. The sender clears the set before each flush. */
  readonly loading = new Set<Cursor | RumorRequest>();
  private readonly requests = new Map<Origin, RumorRequest>();
  /** Number of bytes by which backfill has fallen short of its share of the window. */
  private backfillDeficit = 0;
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
   * Gives one turn to the most urgent rumors: new rumors, then requested rumors, then backfill. Returns false if
   * nothing can be sent.
   */
  sendTurn(): boolean {
    const { queue, loading, window } = this;
    const fresh = findReady(queue.fresh, loading);
    const old = findReady(this.requests.values(), loading) ?? findReady(queue.background, loading);
    const next = this.backfillDeficit >= TURN_BYTES ? (old ?? fresh) : (fresh ?? old);
    if (next === undefined) return false;
    const before = window.usedBytes;
    if (!(next instanceof Cursor ? this.sendGranted(next) : this.sendRequested(next))) loading.add(next);
    const bytes = window.usedBytes - before;
    if (old !== undefined)
      this.backfillDeficit = Math.max(0, this.backfillDeficit + (next === old ? -bytes : bytes / FRESH_WEIGHT));
    return true;
  }

  /** Sends a cursor's lost rumors and then its unsent ones. Returns false if a rumor is being read from disk. */
  private sendGranted(cursor: Cursor): boolean {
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
      if (rumor === undefined) this.pause(cursor);
      else if (cursor.lost.length === 0 && Number.isFinite(flight?.sentAt(id))) cursor.advance();
      else this.transmit(cursor, rumor);
    }
    if (cursor.isBackground ? !isLoading : cursor.rumorBatchBytes >= MAX_RUMOR_BATCH_BYTES) queue.suspend(cursor);
    queue.refresh(cursor);
    return !isLoading;
  }

  /** Sends the next rumor of a request, or queues the rest. Returns false if the rumor is being read from disk. */
  private sendRequested(request: RumorRequest): boolean {
    const { origin, id } = request;
    const { from, to } = sendableRange(this.parts, origin, id, this.sender.peer);
    const isAvailable = from <= id && id < to;
    if (!isAvailable || request.bytes <= 0) {
      this.requests.delete(origin);
      if (isAvailable) this.queue.add(origin, id, to, 'repair');
      return true;
    }
    const rumor = origin.get(id);
    if (rumor === undefined) return false;
    this.sender.sendUngranted(origin, rumor);
    request.id++;
    request.bytes -= rumorSize(this.parts, rumor);
    return true;
  }

  private transmit(cursor: Cursor, rumor: Rumor): void {
    const { now, outbox } = this.parts.context;
    const { peer } = this.sender;
    const bytes = this.sender.charge(rumor);
    if (cursor.lost.length > 0) this.sender.onRetransmitted();
    cursor.advance();
    cursor.hasSent = true;
    cursor.rumorBatchBytes += bytes;
    outbox.send(rumor, peer);
    if (outbox.wants('mongering')) outbox.emit({ kind: 'mongering', rumor, to: peer });
    this.record(cursor, rumor.id, bytes, now);
    if (cursor.isBackfill) this.queue.onBackfillSent(cursor, bytes);
    this.window.onSent(bytes);
  }

  private record(cursor: Cursor, id: number, bytes: number, sentAt: number): void {
    const last = this.unlisted.at(-1);
    const isContinued = last?.cursor === cursor && last.to === id && last.bytes > 0 && !last.wasMissing;
    if (isContinued && id - last.from < MAX_SPAN_IDS && cursor.spans.has(last)) {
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
    const cursor = this.queue.open(origin, peerNextId);
    if (cursor.isDone) {
      cursor.progressAt = this.parts.context.now;
      cursor.isStream = cursor.isBackfill = false;
    }
    for (const sent of unlisted) {
      const { id } = sent.rumor;
      if (cursor.next >= cursor.end || cursor.next === id) cursor.next = Math.max(cursor.next, id + 1);
      cursor.end = Math.max(cursor.end, id + 1);
      this.record(cursor, id, sent.bytes, sent.sentAt);
      this.window.congestion.bytesInFlight += sent.bytes;
      sent.bytes = 0;
    }
    this.queue.refresh(cursor);
  }

  /** Takes as many spans and requests for grants as fit in one checkpoint. */
  takeListing(): RumorListing {
    const ranges = new Map<Cursor, IdRange[]>();
    const [spans, rest]: [Span[], Span[]] = [[], []];
    let ids = 0;
    for (const span of this.unlisted) {
      if (!span.cursor.spans.has(span)) continue;
      const hasRoom = ranges.size < MAX_CHECKPOINT_ENTRIES && spans.length < MAX_CHECKPOINT_RANGES;
      if (hasRoom && (ids += span.to - span.from) <= MAX_CHECKPOINT_IDS) {
        spans.push(span);
        ranges.set(span.cursor, [...(ranges.get(span.cursor) ?? []), { from: span.from, to: span.to }]);
      } else rest.push(span);
    }
    for (const cursor of this.queue.listAsking())
      if (!ranges.has(cursor) && ranges.size < MAX_CHECKPOINT_ENTRIES) ranges.set(cursor, []);
    this.unlisted = rest;
    if (rest.length > 0) this.window.requestCheckpoint(this.parts.context.now);
    const entries = Array.from(ranges, ([cursor, listed]): CheckpointEntry => {
      cursor.askAt = Number.POSITIVE_INFINITY;
      const nextId = cursor.isStream ? cursor.end : 0;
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

  private isOnDisk({ position }: Cursor): boolean {
    const { log } = this.parts.rumors;
    return log.durable !== undefined && position >= 0 && position < log.next - RECENT_LOG_ENTRIES;
  }

  /** Asks again about the rumors of a checkpoint that was lost, or whose report was lost. */
  onUnanswered({ cursors, spans }: RumorListing): void {
    const { now } = this.parts.context;
    const unresolved = spans.filter((span) => span.cursor.spans.has(span));
    for (const cursor of cursors) cursor.askAt = Math.min(cursor.askAt, now);
    this.queue.reportDueAt = now;
    this.unlisted.push(...unresolved);
    if (unresolved.length > 0) this.window.requestCheckpoint(now);
  }

  // Reports.

  /** Applies the report for a checkpoint that was sent at `askedAt`. */
  onReport({ cursors, spans }: RumorListing, entries: readonly CheckpointEntry[], askedAt: number): void {
    const byCursor = new Map(cursors.map((cursor, at) => [cursor, entries[at] as CheckpointEntry]));
    for (const span of spans)
      if (span.cursor.spans.has(span)) this.resolve(span, byCursor.get(span.cursor) as CheckpointEntry, askedAt);
    for (const [cursor, entry] of byCursor)
      if (this.queue.cursors.get(cursor.origin) === cursor) this.update(cursor, entry);
  }

  /** Decides the fate of a span from the ranges that the neighbor was missing when the checkpoint arrived. */
  private resolve(span: Span, { nextId, ranges }: CheckpointEntry, askedAt: number): void {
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
    // A neighbor that has received its next rumor has deferred that rumor until it has an earlier epoch.
    if (span.from === nextId && missing[0]?.from !== nextId) cursor.failures++;
    if (missing.length === 0) rtt.hasSeenReordering ||= span.wasMissing === true;
    else if (this.window.confirmLoss(sentAt, askedAt)) {
      cursor.lost = mergeRanges([...cursor.lost, ...missing]);
      if (bytes > 0) congestion.onLost(missingBytes, sentAt, now);
      if (bytes > 0 && missing[0]?.from === nextId) cursor.failures++;
    } else for (const range of missing) this.addSpan({ ...span, ...range, bytes: sizeOf(range), wasMissing: true });
  }

  /** Moves a cursor to the neighbor's next ID, and applies the grant or refusal. */
  private update(cursor: Cursor, { nextId, isRefused }: CheckpointEntry): void {
    const { now } = this.parts.context;
    const { origin, peerNextId } = cursor;
    if (nextId !== peerNextId || this.queue.isAhead(cursor)) cursor.progressAt = now;
    // The neighbor is missing more than the rumors that this sender has just sent.
    if (nextId < peerNextId - (cursor.isStream ? 0 : MAX_UNGRANTED_IDS)) cursor.isBackfill = cursor.isStream = true;
    if (nextId > peerNextId) cursor.failures = 0;
    if (nextId > peerNextId && !isRefused) cursor.pauses = 0;
    cursor.peerNextId = nextId;
    cursor.askAt = now + CHECKPOINT_DELAY_MS;
    cursor.next = Math.max(cursor.next, nextId);
    const sendable = sendableRange(this.parts, origin, nextId, this.sender.peer);
    cursor.end = Math.min(cursor.end, sendable.to);
    cursor.lost = cursor.lost
      .map(({ from, to }) => ({ from: Math.max(from, nextId), to: Math.min(to, origin.nextId) }))
      .filter(({ from, to }) => from < to);
    if (nextId < sendable.from) offerHistory(this.parts, [{ origin, from: nextId }], this.sender.peer);
    if (nextId < sendable.from || (!cursor.isDone && now - cursor.progressAt > this.sender.stallTimeout))
      return this.removeCursor(origin);
    // A cursor that has only asked about rumors in flight needed no grant, so a refusal must not delay the next burst.
    const neededGrant = cursor.isBackfill || cursor.hasSent || !cursor.isDone;
    if ((isRefused && neededGrant) || cursor.failures >= MAX_QUICK_RETRIES) this.pause(cursor);
    else if (!isRefused) {
      cursor.grantedUntil = now + this.sender.ackTimeout + this.parts.peers.lagOf(this.sender.peer);
      if (nextId < cursor.next) this.askAboutMissing(cursor);
    }
    this.queue.refresh(cursor);
    const hasFinished = !isRefused && nextId > peerNextId && cursor.isDone && cursor.hasSent;
    if (cursor.isDone) cursor.hasSent = false;
    this.sender.onReported(origin, nextId, hasFinished ? origin.get(cursor.end - 1, 'cached') : undefined);
  }

  /**
   * Asks about the neighbor's first missing rumors if nothing else accounts for them. Such rumors were not passed to
   * this sender, or the neighbor has dropped them from its buffer.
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

  /** Stops sending an origin until the neighbor has granted it again, which the cursor asks for after a backoff. */
  private pause(cursor: Cursor): void {
    const { context, settings } = this.parts;
    cursor.grantedUntil = Number.NEGATIVE_INFINITY;
    cursor.failures = 0;
    cursor.askAt = context.now + Math.min(settings.ackTimeout, MIN_PAUSE_MS * 2 ** cursor.pauses++);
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

function isStored(origin: Origin, id: number): boolean {
  return id >= origin.firstRetainedId && origin.holes?.find(id) === undefined;
}
