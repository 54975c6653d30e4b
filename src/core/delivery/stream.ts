// Sends many rumors to one Peerster neighbor under congestion control. See "Streams" in
// docs/reference/protocol.md. stream-receiver.ts is the other end.
//
// Most neighbors never need a stream: sender.ts sends rumors directly while they fit in the initial window. A stream
// keeps a `Cursor` for each origin that it sends, and records what it has sent as `Span`s of consecutive IDs.
//
// The stream follows its rumors with numbered checkpoints. A checkpoint lists spans, and the neighbor immediately
// reports which of those IDs it is missing, as with POLL and STAT in SSCOP (ITU-T Q.2110). Each report therefore yields
// an exact round-trip time and names the lost rumors, and only those are sent again. A lost checkpoint or report is
// repaired by another checkpoint.
//
// A report also grants or refuses each origin, because the neighbor takes an origin from one node at a time. See
// `StreamCause` for when a cursor waits for its first grant.
//
// Invariant: each unresolved span is in `unlisted` or in an unanswered checkpoint, and the congestion controller's
// `bytesInFlight` is the sum of their sizes.

import { CongestionController, RoundTripTime } from '../peers/congestion.js';
import { LIMITS } from '../protocol/limits.js';
import {
  type Checkpoint,
  type CheckpointEntry,
  type IdRange,
  MAX_CHECKPOINT_ENTRIES,
  MAX_CHECKPOINT_IDS,
  MAX_CHECKPOINT_RANGES,
  type Rumor,
} from '../protocol/packet.js';
import type { Peer } from '../protocol/peer.js';
import type { Timer } from '../protocol/timers.js';
import type { Origin } from '../rumors/origin.js';
import type { NodeComponents } from './components.js';
import { LogOrder } from './log-order.js';
import { offerHistory, sendableRange } from './statuses.js';

/** Maximum number of origins that wait for a cursor. Further origins are added after the neighbor's next Status. */
const MAX_WAITING_ORIGINS = 4_096;
/** Number of congestion windows that the unsent rumors of the cursors may fill before further origins have to wait. */
const ADMITTED_WINDOWS = 4;
const MAX_CURSORS = 1_024;
/** Number of missing rumors from which an origin's grant is worth requesting even if the window has no room. */
const MIN_LONG_HISTORY_IDS = 32;
/** Size that is assumed for a rumor that is not in memory. */
const ASSUMED_RUMOR_BYTES = 200;
/** Minimum number of bytes between two checkpoints. With a large window, there are four checkpoints per window. */
const MIN_CHECKPOINT_BYTES = 6_000;
/** Maximum number of IDs in one span, so that a checkpoint has room for several spans. */
const MAX_SPAN_IDS = MAX_CHECKPOINT_IDS / 4;
/** Minimum time after which a checkpoint follows rumors that do not fill the window, in milliseconds. */
const CHECKPOINT_DELAY_MS = 20;
/** Interval at which a rumor that is being read from disk is requested again, in milliseconds. */
const DISK_RETRY_MS = 2;
/** Number of times in a row that the neighbor's first missing rumor may be lost before the cursor pauses. */
const MAX_QUICK_RETRIES = 3;
/** First pause of a cursor that was refused or makes no progress, in milliseconds. It doubles up to `ackTimeout`. */
const MIN_PAUSE_MS = 25;
/** Time without any progress after which a cursor or a stream is abandoned, as a multiple of `ackTimeout`. */
const IDLE_TIMEOUT_FACTOR = 5;

/** The progress of sending one origin. Times are monotonic milliseconds. */
class Cursor {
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
  /** Number of times that the rumor `peerNextId` has been lost. */
  losses = 0;
  hasSent = false;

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

  get isDone(): boolean {
    return this.peerNextId >= this.end && this.spans.size === 0;
  }
}

/** Consecutive rumors whose fate is unknown. A span without bytes asks about rumors that this stream has not sent. */
interface Span {
  readonly cursor: Cursor;
  readonly from: number;
  to: number;
  bytes: number;
  sentAt: number;
  /** Whether a report has listed some of the rumors as missing, too early to prove a loss. */
  wasMissing?: boolean;
}

interface UnansweredCheckpoint {
  readonly number: number;
  readonly sentAt: number;
  readonly cursors: readonly Cursor[];
  readonly spans: readonly Span[];
}

/**
 * The reason why rumors are handed to a stream.
 *
 * - `push`: A new rumor does not fit in the direct window. It needs no grant unless the neighbor has refused its origin.
 * - `relay`: A new rumor has arrived in another stream. The neighbor may have the rumor already, or fetch it elsewhere.
 * - `repair`: The neighbor's Status shows a gap. The origin may have to wait for a free cursor.
 */
export type StreamCause = 'push' | 'relay' | 'repair';

export interface StreamListener {
  /** Called when the neighbor has received all streamed rumors of an origin. `rumor` is the last of them. */
  onCompleted(rumor: Rumor, peer: Peer): void;
  onRetransmitted(): void;
  /** Returns the size of a rumor without the headers, which it shares with the other rumors of its bundle. */
  sizeOf(rumor: Rumor): number;
}

/** The stream of rumors to one neighbor. `flush` does the sending, at the end of each event-loop iteration. */
export class Stream implements Timer {
  private readonly cursors = new Map<Origin, Cursor>();
  /** The ranges that wait for a cursor (see `admitWaiting`), with the log positions at which they start. */
  private readonly waiting = new Map<Origin, IdRange & { readonly position: number }>();
  private readonly order: LogOrder;
  /** The spans that the next checkpoint must list, and the size of the new ones among them. */
  private unlisted: Span[] = [];
  private unlistedBytes = 0;
  /** Time at which a checkpoint must follow the `unlisted` spans. */
  private checkpointAt = Number.POSITIVE_INFINITY;
  private unanswered: UnansweredCheckpoint[] = [];
  /** Number of probe timeouts since the last report. */
  private probeCount = 0;
  private usedAt: number;
  private readonly rtt: RoundTripTime;
  private readonly congestion: CongestionController;

  constructor(
    private readonly parts: NodeComponents,
    private readonly peer: Peer,
    private readonly listener: StreamListener,
    /** Number of the next checkpoint. It differs between streams, so that a late report cannot match. */
    private nextNumber: number,
  ) {
    this.usedAt = parts.context.now;
    this.order = new LogOrder(parts.rumors);
    this.rtt = new RoundTripTime(parts.settings.initialRetransmitTimeout);
    this.congestion = new CongestionController(this.rtt);
  }

  // The rumors to send.

  /** Adds the IDs from `from` up to `to` to the rumors that are sent for an origin. */
  add(origin: Origin, from: number, to: number, cause: StreamCause): void {
    const { context, settings } = this.parts;
    const { now } = context;
    if (this.unanswered.length === 0) this.usedAt = now;
    let cursor = this.cursors.get(origin);
    const waiting = this.waiting.get(origin);
    if (waiting !== undefined && waiting.position >= 0 && cause !== 'repair')
      return void this.waiting.set(origin, { ...waiting, to });
    if (cursor === undefined && cause === 'repair') {
      if (this.waiting.size < MAX_WAITING_ORIGINS)
        this.waiting.set(origin, { from, to, position: this.order.positionOf(origin, from) });
      return;
    }
    if (cursor === undefined) {
      this.waiting.delete(origin);
      this.cursors.set(origin, (cursor = new Cursor(origin, from, from, now)));
    }
    if (cursor.isDone) {
      // Only a Status can show that the neighbor has fewer rumors than it reported earlier.
      cursor.next = cursor.peerNextId = cause === 'repair' ? from : Math.max(from, cursor.peerNextId);
      cursor.progressAt = now;
      if (cause === 'push' && cursor.pauses === 0) cursor.grantedUntil = now + settings.ackTimeout;
    }
    cursor.end = Math.max(cursor.end, to);
  }

  /** Returns whether rumors of an origin are waiting to be sent, so that later rumors must follow them. */
  hasUnsent(origin: Origin): boolean {
    return this.cursors.get(origin)?.hasUnsent ?? this.waiting.has(origin);
  }

  /** Returns the ID after the last rumor of an origin that this stream is responsible for, or 0 if there is none. */
  endOf(origin: Origin): number {
    const cursor = this.cursors.get(origin);
    return cursor === undefined ? (this.waiting.get(origin)?.to ?? 0) : cursor.isDone ? 0 : cursor.end;
  }

  /** Stops sending an origin. */
  remove(origin: Origin): void {
    this.waiting.delete(origin);
    for (const span of this.cursors.get(origin)?.spans ?? []) {
      this.congestion.onDiscarded(span.bytes);
      span.cursor.spans.delete(span);
    }
    this.cursors.delete(origin);
  }

  // Sending.

  /** Does nothing. The timer only wakes the node, which then calls `flush`. */
  fire(): void {}

  /** Sends what the window allows. Returns false if the stream has been idle or unanswered for too long to keep. */
  flush(): boolean {
    const { now, timers } = this.parts.context;
    const abandonAt = this.usedAt + this.idleTimeout;
    if (now >= abandonAt) return false;
    let wakeAt = abandonAt;
    this.advanceOrder();
    do wakeAt = Math.min(wakeAt, this.sendDue());
    while (this.congestion.readyAt <= now && this.advanceOrder());
    if (now >= this.probeAt) this.probe();
    // Only a report can open a full window. While one is due, a further checkpoint would just fragment the window.
    const isStuck = this.congestion.readyAt === Number.POSITIVE_INFINITY && this.unanswered.length === 0;
    if (now >= Math.min(this.checkpointAt, this.askAt) || (isStuck && this.unlistedBytes > 0)) this.sendCheckpoint();
    timers.arm(this, Math.max(Math.min(wakeAt, this.checkpointAt, this.askAt, this.probeAt), Math.floor(now) + 1));
    return true;
  }

  private get idleTimeout(): number {
    return IDLE_TIMEOUT_FACTOR * Math.max(this.parts.settings.ackTimeout, this.rtt.smoothed);
  }

  /** Sends the rumors that the log order allows. Returns the time at which to continue. */
  private sendDue(): number {
    const { now } = this.parts.context;
    let wakeAt = Number.POSITIVE_INFINITY;
    this.admitWaiting();
    for (const cursor of [...this.cursors.values()]) {
      if (!cursor.hasUnsent || now >= cursor.grantedUntil) continue;
      wakeAt = Math.min(wakeAt, this.sendUnsent(cursor));
      if (this.congestion.readyAt <= now) continue;
      // The other origins go first next time.
      if (this.cursors.delete(cursor.origin)) this.cursors.set(cursor.origin, cursor);
      this.congestion.onBlocked(now);
      return Math.min(wakeAt, this.congestion.readyAt);
    }
    return wakeAt;
  }

  /**
   * Moves the log order to the oldest unsent rumor, and returns whether it has moved. A stream that is in the middle of
   * no origin also waits for the origins that another node is supplying, so that it does not get far ahead of that node.
   */
  private advanceOrder(): boolean {
    const { context, settings } = this.parts;
    const unsent = [...this.cursors.values()].filter((cursor) => cursor.hasUnsent && this.positionOf(cursor) >= 0);
    const isActive = ({ pauses, grantedUntil }: Cursor): boolean => pauses === 0 || context.now < grantedUntil;
    const isBusy = unsent.some((cursor) => cursor.hasSent && isActive(cursor));
    const positions = unsent
      .filter((cursor) => isActive(cursor) || (!isBusy && context.now - cursor.progressAt < 2 * settings.ackTimeout))
      .map((cursor) => (isActive(cursor) ? this.positionOf(cursor) : this.order.leadOver(this.positionOf(cursor))));
    if (this.cursors.size < MAX_CURSORS) for (const { position } of this.waiting.values()) positions.push(position);
    return this.order.advance(positions);
  }

  private positionOf({ origin, lost, next }: Cursor): number {
    return this.order.positionOf(origin, lost[0]?.from ?? next);
  }

  /**
   * Opens cursors in log order until they have enough rumors to fill the window. Further cursors would only share the
   * same bandwidth, and each would have to renew its grant. Long origins that are due need no room, because several
   * neighbors would each read their whole log if they divided interleaved origins among them.
   */
  private admitWaiting(): void {
    if (this.waiting.size === 0) return;
    const { cursors, order } = this;
    let room = ADMITTED_WINDOWS * this.congestion.window;
    let laterBytes = 0;
    for (const cursor of cursors.values())
      if (cursor.isDone) cursors.delete(cursor.origin);
      else if (cursor.pauses === 0 && order.isDue(this.positionOf(cursor))) room -= this.estimateShare(cursor);
      else if (cursor.pauses === 0) laterBytes += this.estimateShare(cursor);
    const next = [...this.waiting].filter(([, { position }]) => order.isDueSoon(position));
    for (const [origin, { from, to, position }] of next.sort(([, a], [, b]) => a.position - b.position)) {
      const isDue = order.isDue(position);
      const hasRoom = room > (isDue ? 0 : laterBytes);
      if (cursors.size >= MAX_CURSORS || !(hasRoom || (isDue && to - from >= MIN_LONG_HISTORY_IDS))) continue;
      this.waiting.delete(origin);
      const cursor = new Cursor(origin, from, to, this.parts.context.now);
      cursors.set(origin, cursor);
      room -= this.estimateShare(cursor);
    }
  }

  /** Estimates a cursor's unsent bytes, up to one window, so that one long origin does not keep the others waiting. */
  private estimateShare({ origin, next, end }: Cursor): number {
    if (next >= end) return 0;
    const rumor = origin.get(next, 'cached');
    const rumorBytes = rumor === undefined ? ASSUMED_RUMOR_BYTES : this.listener.sizeOf(rumor);
    return Math.min(this.congestion.window, (end - next) * rumorBytes);
  }

  /** Sends lost rumors and then new ones. Returns the time at which to try again if a rumor is still on disk. */
  private sendUnsent(cursor: Cursor): number {
    const { now } = this.parts.context;
    const { origin } = cursor;
    const direct = this.parts.peers.find(this.peer)?.session?.transfers.get(origin);
    // The neighbor would drop rumors beyond its reorder window.
    const end = Math.min(cursor.end, cursor.peerNextId + LIMITS.reorderWindow);
    while (this.congestion.readyAt <= now && (cursor.lost.length > 0 || cursor.next < end)) {
      const [lost] = cursor.lost;
      const id = lost?.from ?? cursor.next;
      if (!this.order.isDue(this.positionOf(cursor))) {
        // Waiting for other origins is no reason to abandon the cursor.
        cursor.progressAt = now;
        break;
      }
      const rumor = origin.get(id);
      if (rumor === undefined && id >= origin.firstRetainedId && origin.holes?.find(id) === undefined)
        return now + DISK_RETRY_MS;
      if (rumor === undefined) {
        // The rumor has been deleted or damaged. The next report shows whether the neighbor still needs it.
        this.pause(cursor);
        break;
      }
      const isInFlight = lost === undefined && direct !== undefined && direct.sentAt(id) > Number.NEGATIVE_INFINITY;
      if (lost === undefined) cursor.next++;
      else if (id + 1 < lost.to) cursor.lost[0] = { from: id + 1, to: lost.to };
      else cursor.lost.shift();
      if (lost !== undefined) this.listener.onRetransmitted();
      if (!isInFlight) this.transmit(rumor);
      // A rumor that was sent directly occupies the same path, so it counts toward the window too.
      this.record(cursor, id, this.listener.sizeOf(rumor));
    }
    return Number.POSITIVE_INFINITY;
  }

  private transmit(rumor: Rumor): void {
    const { outbox } = this.parts.context;
    outbox.send(rumor, this.peer);
    if (outbox.wants('mongering')) outbox.emit({ kind: 'mongering', rumor, to: this.peer });
  }

  private record(cursor: Cursor, id: number, bytes: number): void {
    const sentAt = this.parts.context.now;
    const last = this.unlisted.at(-1);
    const isContinued = last?.cursor === cursor && last.to === id && last.bytes > 0;
    this.congestion.onSent(bytes, sentAt);
    this.order.onSent(bytes);
    cursor.hasSent = true;
    if (isContinued && id - last.from < MAX_SPAN_IDS && cursor.spans.has(last)) {
      last.to++;
      last.bytes += bytes;
      last.sentAt = sentAt;
    } else
      this.list(
        { cursor, from: id, to: id + 1, bytes, sentAt },
        sentAt + Math.max(CHECKPOINT_DELAY_MS, this.rtt.smoothed / 2),
      );
    this.unlistedBytes += bytes;
    if (this.unlistedBytes >= Math.max(MIN_CHECKPOINT_BYTES, this.congestion.window / 4)) this.sendCheckpoint();
  }

  /** Includes a span in a checkpoint that is sent at `dueAt` or earlier. */
  private list(span: Span, dueAt: number): void {
    span.cursor.spans.add(span);
    this.unlisted.push(span);
    this.checkpointAt = Math.min(this.checkpointAt, dueAt);
  }

  // Checkpoints.

  /** Earliest time at which a cursor needs a report although it has no span, or Infinity. */
  private get askAt(): number {
    let earliest = Number.POSITIVE_INFINITY;
    for (const cursor of this.cursors.values()) earliest = Math.min(earliest, askTimeOf(cursor));
    return earliest;
  }

  private get probeAt(): number {
    const last = this.unanswered.at(-1);
    if (last === undefined) return Number.POSITIVE_INFINITY;
    const { minRetransmitTimeout, ackTimeout } = this.parts.settings;
    const timeout = Math.max(minRetransmitTimeout, this.rtt.probeTimeout);
    return last.sentAt + Math.min(timeout * 2 ** this.probeCount, Math.max(timeout, ackTimeout));
  }

  /** Sends an empty checkpoint. If its report arrives first, the earlier checkpoints or their reports were lost. */
  private probe(): void {
    if (++this.probeCount > 2) this.congestion.onPersistentCongestion();
    this.sendCheckpoint();
  }

  private sendCheckpoint(): void {
    const { now, outbox } = this.parts.context;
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
    for (const cursor of this.cursors.values())
      if (askTimeOf(cursor) <= now && !ranges.has(cursor) && ranges.size < MAX_CHECKPOINT_ENTRIES)
        ranges.set(cursor, []);
    this.unlisted = rest;
    this.unlistedBytes = 0;
    this.checkpointAt = rest.length > 0 ? now : Number.POSITIVE_INFINITY;
    const number = this.nextNumber++;
    const entries = Array.from(ranges, ([cursor, listed]): CheckpointEntry => {
      cursor.askAt = Number.POSITIVE_INFINITY;
      return { origin: cursor.origin.name, nextId: cursor.end, ranges: listed, isRefused: false };
    });
    this.unanswered.push({ number, sentAt: now, cursors: [...ranges.keys()], spans });
    outbox.send({ kind: 'checkpoint', number, entries }, this.peer);
  }

  // Reports.

  onReport({ number, entries }: Checkpoint): void {
    const { now } = this.parts.context;
    const index = this.unanswered.findIndex((each) => each.number === number);
    const checkpoint = this.unanswered[index];
    // A report has one entry for each entry of its checkpoint, in the same order.
    if (checkpoint?.cursors.length !== entries.length) return;
    const overtaken = this.unanswered.splice(0, index + 1).slice(0, -1);
    this.rtt.addSample(now - checkpoint.sentAt);
    this.probeCount = 0;
    this.usedAt = now;
    for (const { cursors, spans } of overtaken) {
      for (const cursor of cursors) cursor.askAt = Math.min(cursor.askAt, now);
      for (const span of spans) if (span.cursor.spans.has(span)) this.list(span, now);
    }
    const byCursor = new Map(checkpoint.cursors.map((cursor, at) => [cursor, entries[at] as CheckpointEntry]));
    for (const span of checkpoint.spans)
      if (span.cursor.spans.has(span))
        this.resolve(span, byCursor.get(span.cursor) as CheckpointEntry, checkpoint.sentAt);
    for (const [cursor, entry] of byCursor) if (this.cursors.get(cursor.origin) === cursor) this.update(cursor, entry);
  }

  /** Decides the fate of a span from the ranges that the neighbor was missing when the checkpoint arrived. */
  private resolve(span: Span, { nextId, ranges }: CheckpointEntry, askedAt: number): void {
    const { now } = this.parts.context;
    const { cursor, bytes, sentAt } = span;
    const missing = ranges
      .map(({ from, to }) => ({ from: Math.max(from, span.from), to: Math.min(to, span.to) }))
      .filter(({ from, to }) => from < to);
    // The checkpoint may have overtaken the rumors, so only a later checkpoint can prove a loss.
    const provableAt = sentAt + this.rtt.reorderingWindow;
    if (missing.length > 0 && askedAt < provableAt) {
      span.wasMissing = true;
      return this.list(span, Math.min(provableAt, now + CHECKPOINT_DELAY_MS));
    }
    if (missing.length === 0 && span.wasMissing) this.rtt.hasSeenReordering = true;
    cursor.spans.delete(span);
    if (missing.length > 0) cursor.lost = mergeRanges([...cursor.lost, ...missing]);
    if (bytes === 0) return;
    if (missing.length === 0) return this.congestion.onAcknowledged(bytes, sentAt, now);
    this.congestion.onLost(bytes, sentAt, now);
    if (missing[0]?.from === nextId) cursor.losses++;
  }

  private update(cursor: Cursor, { nextId, isRefused }: CheckpointEntry): void {
    const { context, settings } = this.parts;
    const { now } = context;
    const { origin, peerNextId } = cursor;
    if (nextId !== peerNextId) cursor.progressAt = now;
    if (nextId > peerNextId) cursor.losses = 0;
    if (nextId > peerNextId && !isRefused) cursor.pauses = 0;
    cursor.peerNextId = nextId;
    cursor.next = Math.max(cursor.next, nextId);
    const sendable = sendableRange(this.parts, origin, nextId, this.peer);
    cursor.end = Math.min(cursor.end, sendable.to);
    cursor.lost = cursor.lost
      .filter(({ to }) => to > nextId)
      .map(({ from, to }) => ({ from: Math.max(from, nextId), to }));
    if (nextId < sendable.from) offerHistory(this.parts, [{ origin, from: nextId }], this.peer);
    if (nextId < sendable.from || (!cursor.isDone && now - cursor.progressAt > this.idleTimeout))
      return this.remove(origin);
    if (isRefused || cursor.losses >= MAX_QUICK_RETRIES) return this.pause(cursor);
    cursor.grantedUntil = now + settings.ackTimeout;
    cursor.askAt = now + CHECKPOINT_DELAY_MS;
    if (nextId < cursor.next) this.askAboutHole(cursor);
    const last = cursor.isDone && nextId > peerNextId ? origin.get(cursor.end - 1, 'cached') : undefined;
    if (last !== undefined) this.listener.onCompleted(last, this.peer);
  }

  /**
   * Asks about the neighbor's first missing rumors if nothing else accounts for them. Such rumors were sent directly
   * and got lost, or the neighbor has dropped them from its buffer.
   */
  private askAboutHole(cursor: Cursor): void {
    const { now } = this.parts.context;
    const from = cursor.peerNextId;
    let to = Math.min(cursor.next, cursor.end, from + MAX_SPAN_IDS);
    for (const known of [...cursor.spans, ...cursor.lost]) if (known.to > from) to = Math.min(to, known.from);
    if (from < to) this.list({ cursor, from, to, bytes: 0, sentAt: Number.NEGATIVE_INFINITY }, now);
  }

  /** Stops sending an origin until the neighbor has granted it again, which the cursor asks for after a backoff. */
  private pause(cursor: Cursor): void {
    const { context, settings } = this.parts;
    cursor.grantedUntil = Number.NEGATIVE_INFINITY;
    cursor.losses = 0;
    cursor.askAt = context.now + Math.min(settings.ackTimeout, MIN_PAUSE_MS * 2 ** cursor.pauses++);
  }
}

/** Returns the union of ranges in ascending order. A report that repeats a range must not multiply the retransmissions. */
function mergeRanges(ranges: IdRange[]): IdRange[] {
  const merged: { from: number; to: number }[] = [];
  for (const { from, to } of ranges.sort((a, b) => a.from - b.from)) {
    const last = merged.at(-1);
    if (last !== undefined && from <= last.to) last.to = Math.max(last.to, to);
    else merged.push({ from, to });
  }
  return merged;
}

/** Returns when a cursor must ask for a report: if it needs a grant, or waits for rumors that no span accounts for. */
function askTimeOf(cursor: Cursor): number {
  if (cursor.isDone) return Number.POSITIVE_INFINITY;
  if (cursor.next < cursor.peerNextId + LIMITS.reorderWindow && cursor.hasUnsent)
    return Math.max(cursor.askAt, cursor.grantedUntil);
  return cursor.spans.size === 0 ? cursor.askAt : Number.POSITIVE_INFINITY;
}
