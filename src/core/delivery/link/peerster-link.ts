// The link to a Peerster neighbor. See docs/design/link.md, and "Streams" in docs/reference/protocol.md.
// delivery/stream-receiver.ts is the other end.
//
// A few rumors are sent at once and acknowledged by a Status (see link.ts). All others wait in a `RumorQueue`, from which
// `sendNext` takes them at the end of the event-loop iteration. Both share one congestion window. The queue, the
// congestion controller and the round-trip estimate are created on first use.
//
// The link follows queued or overdue rumors with numbered checkpoints. A checkpoint lists `Span`s of consecutive IDs, and
// the neighbor immediately reports which of them it is missing, as with POLL and STAT in SSCOP (ITU-T Q.2110). Each report
// therefore yields an exact round-trip time and names the lost rumors, and only those are sent again. A lost checkpoint
// or report is repaired by another checkpoint. A report also grants or refuses each origin (see `SendCause`).
//
// Nothing is queued for an unvalidated address, whose next Status reveals what it is still missing.
//
// Invariant: each unresolved span is in `unlisted` or in an unanswered checkpoint. Each byte in flight counts either
// toward `inFlightBytes` or, once it is in a span, toward the congestion controller's `bytesInFlight`.

import { CongestionController, INITIAL_WINDOW_BYTES, RoundTripTime } from '../../peers/congestion.js';
import { type Neighbor, NeighborFlag } from '../../peers/neighbor.js';
import type { QueuedPacket } from '../../protocol/context.js';
import type { BulkPacket } from '../../protocol/packet.js';
import {
  type Checkpoint,
  type CheckpointEntry,
  type IdRange,
  MAX_CHECKPOINT_ENTRIES,
  MAX_CHECKPOINT_IDS,
  MAX_CHECKPOINT_RANGES,
  type ProgressMessage,
  type Rumor,
  type Status,
  splitReply,
  type Want,
} from '../../protocol/packet.js';
import { lastOf, type RumorRun } from '../../protocol/rumor-run.js';
import { type Timer } from '../../protocol/timers.js';
import { type Origin } from '../../rumors/origin.js';
import { MAX_STATUS_ENTRIES } from '../../rumors/version-vector.js';
import { type Gap, MAX_CHEAP_STATUS_BYTES, offerHistory, sendableRange } from '../statuses.js';
import { type VectorComparison } from '../vector-comparison.js';
import { Cursor, mergeRanges, type Span } from './cursor.js';
import { type GapFilter, Link, rumorSize } from './link.js';
import { PacketSequence, type SequencePool } from './packet-sequence.js';
import { RumorQueue } from './rumor-queue.js';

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
/** Time without any progress after which a cursor or the queue is abandoned, as a multiple of `ackTimeout`. */
const IDLE_TIMEOUT_FACTOR = 5;
/** Bound on the number of a link's first checkpoint, which keeps the numbers short on the wire. */
const MAX_FIRST_CHECKPOINT = 2 ** 20;
/** Maximum number of bytes in flight for which a Status alone justifies a retransmission: four full datagrams. */
const MAX_BLINDLY_RESENT_BYTES = 4_800;
/** Number of bytes after which a flush yields to the event loop, so that keepalives are never far behind. */
const MAX_FLUSH_BYTES = 262_144;
/** Size of one origin's new rumors after which the next origin goes first. Short runs would fragment the neighbor's log. */
const MAX_RUN_BYTES = 65_536;
/** Number of bytes after which the priorities are evaluated again. */
const TURN_BYTES = 16_384;
/** Number of bytes of new rumors that may overtake each byte of waiting history. */
const FRESH_WEIGHT = 3;
/** Number of origins of one priority that may wait for the disk before a flush stops trying others. */
const MAX_LOADING_SENDERS = 16;
/** Maximum number of gaps that one Status of an unvalidated peer has repaired. */
const MAX_UNVALIDATED_GAPS = 64;
/**
 * How long an origin is included in acknowledgments after a new message from it arrives, in milliseconds. This applies
 * only if the version vector is too large to send in full.
 */
const RECENT_CHANGE_WINDOW_MS = 1_000;

/** Number of probes without a backoff while member records are in flight. A late record causes a false failure report. */
const QUICK_RECORD_PROBES = 5;

/** The kinds of traffic that take turns in the window. */
const TURNS = ['rumors', 'private', 'searchReply', 'dataRequest', 'dataReply'] as const;

interface UnansweredCheckpoint {
  readonly number: number;
  readonly sentAt: number;
  readonly cursors: readonly Cursor[];
  readonly spans: readonly Span[];
}

/** An explicit request for an origin's rumors from `id` on. The first `bytes` of them need no grant. */
interface RumorRequest {
  readonly origin: Origin;
  id: number;
  bytes: number;
}

/** Sends to one Peerster neighbor under congestion control. */
export class PeersterLink extends Link implements Timer {
  private rumorQueue: RumorQueue | undefined;
  private requests: Map<Origin, RumorRequest> | undefined;
  private packets: PacketSequence | undefined;
  /** Index of the entry of `TURNS` that goes next. */
  private turn = 0;
  /** Whether the last flush may have left traffic waiting for the window. */
  private isBacklogged = false;
  private controller: CongestionController | undefined;
  private estimate: RoundTripTime | undefined;
  /** Number of bytes by which history has fallen short of its share of the window. */
  private historyDeficit = 0;
  /** The spans that the next checkpoint must list, and the size of the new ones among them. */
  private unlisted: Span[] = [];
  private unlistedBytes = 0;
  /** Time at which a checkpoint must follow the `unlisted` spans. */
  private checkpointAt = Number.POSITIVE_INFINITY;
  private unanswered: UnansweredCheckpoint[] = [];
  /** Number of probe timeouts since the last report. */
  private probeCount = 0;
  /** Time of the last report, or of the last use of the queue while no checkpoint was unanswered. */
  private activeAt = 0;
  /** Number of the next checkpoint. It differs between links, so that a late report cannot match. */
  private nextNumber = 1 + (Math.floor(this.parts.context.now) % MAX_FIRST_CHECKPOINT);

  override get isIdle(): boolean {
    return super.isIdle && this.rumorQueue === undefined;
  }

  private get neighbor(): Neighbor {
    return this.parts.peers.find(this.peer) as Neighbor;
  }

  private get isValidated(): boolean {
    return !this.parts.peers.isUnvalidated(this.peer);
  }

  private get queue(): RumorQueue {
    return (this.rumorQueue ??= new RumorQueue(this.parts));
  }

  private get congestion(): CongestionController {
    return (this.controller ??= new CongestionController(this.rtt));
  }

  private get rtt(): RoundTripTime {
    return (this.estimate ??= this.neighbor.rtt ?? new RoundTripTime(this.parts.settings.initialRetransmitTimeout));
  }

  /** Schedules a flush, and returns the queue. */
  private activate(): RumorQueue {
    if (this.unanswered.length === 0) this.activeAt = this.parts.context.now;
    this.host.wake(this);
    return this.queue;
  }

  override close(): void {
    super.close();
    if (this.rumorQueue !== undefined) this.deactivate();
  }

  /** Discards the queue and the window. The neighbor's next Status reveals what it is still missing. */
  private deactivate(): void {
    this.parts.context.timers.disarm(this);
    this.packets?.close();
    this.packets = undefined;
    this.rumorQueue = this.requests = this.controller = undefined;
    this.unlisted = [];
    this.unanswered = [];
    this.unlistedBytes = this.probeCount = 0;
    this.checkpointAt = Number.POSITIVE_INFINITY;
    // The path may change before the link is used again.
    if (this.estimate !== undefined) this.estimate.min = Number.POSITIVE_INFINITY;
  }

  // The rumors to send.

  override offer(run: RumorRun, origin: Origin, isNew: boolean, wasStreamed: boolean): boolean {
    const nextId = (this.nextIds[origin.slot] ??= run[0].id);
    const end = lastOf(run).id + 1;
    const { rumorQueue: queue } = this;
    const mustQueue =
      (wasStreamed && this.isValidated) || (queue && (queue.hasUnsent(origin) || run[0].id < queue.endOf(origin)));
    if (!mustQueue) return super.offer(run, origin, isNew, wasStreamed);
    if (isNew && end > nextId) this.activate().add(origin, nextId, end, wasStreamed ? 'relay' : 'push');
    return false;
  }

  protected defer(origin: Origin, end: number, isNew: boolean): void {
    if (isNew && this.isValidated) this.activate().add(origin, this.nextIdOf(origin), end, 'push');
  }

  /** Rumors that are sent at once are not paced, so they may use only the initial window. */
  protected get hasWindowSpace(): boolean {
    return this.usedBytes < Math.min(INITIAL_WINDOW_BYTES, this.controller?.window ?? INITIAL_WINDOW_BYTES);
  }

  private get usedBytes(): number {
    return this.inFlightBytes + (this.controller?.bytesInFlight ?? 0);
  }

  sendFrom(origin: Origin, firstId: number): void {
    this.nextIds[origin.slot] ??= firstId;
    if (!this.isValidated) return void this.fillGap({ origin, from: firstId });
    this.activate();
    (this.requests ??= new Map()).set(origin, { origin, id: firstId, bytes: INITIAL_WINDOW_BYTES });
  }

  repair({ behind }: VectorComparison, filter: GapFilter | undefined): boolean {
    if (behind.length === 0) return false;
    const { isValidated } = this;
    const isLarge = isValidated && this.exceedsWindow(behind);
    const gaps = behind.filter(({ origin }) => !filter?.isServed(origin, this.peer));
    for (const gap of isValidated ? gaps : gaps.slice(0, MAX_UNVALIDATED_GAPS)) {
      const { origin, from } = gap;
      this.nextIds[origin.slot] = from;
      const mustQueue = isLarge || this.rumorQueue?.endOf(origin) || this.isServedByOthers(origin);
      if ((mustQueue || !this.fillGap(gap)) && isValidated) this.activate().add(origin, from, origin.nextId, 'repair');
    }
    return gaps.length > 0;
  }

  /**
   * Returns whether the rumors that a peer is missing need a grant. A grant takes one more round trip, but lets the peer
   * choose one of the neighbors that could send the rumors.
   */
  private exceedsWindow(gaps: readonly Gap[]): boolean {
    let room = INITIAL_WINDOW_BYTES + this.inFlightBytes;
    for (const { origin, from } of gaps)
      for (let id = from; id < origin.nextId; id++) {
        const rumor = origin.get(id, 'cached');
        if (rumor === undefined || (room -= rumorSize(this.parts, rumor)) < 0) return true;
      }
    return false;
  }

  /** Sends the rumors of a small gap at once, unless they are still in transit. Returns false if some have to wait. */
  private fillGap({ origin, from }: Gap): boolean {
    const { context, settings } = this.parts;
    const lostBefore = context.now - Math.min(settings.ackTimeout, Math.max(this.minTimeout, this.probeTimeout));
    const flight = this.flights.get(origin);
    const { to } = sendableRange(this.parts, origin, from, this.peer);
    this.greet();
    for (let id = from; id < to; id++) {
      const sentAt = flight?.sentAt(id) ?? Number.NEGATIVE_INFINITY;
      if (sentAt > lostBefore) continue;
      // A large flight may only be waiting in the queue of a slow path, where more copies would delay the keepalives.
      const hasRoom = Number.isFinite(sentAt) ? this.usedBytes <= MAX_BLINDLY_RESENT_BYTES : this.hasWindowSpace;
      const rumor = hasRoom ? origin.get(id) : undefined;
      if (rumor === undefined || !this.monger(origin, rumor)) return false;
      this.schedule();
    }
    return true;
  }

  /**
   * Announces this node's capabilities once, so that the peer can batch its acknowledgments. The few bytes that an
   * unvalidated peer may receive are better spent on a rumor.
   */
  private greet(): void {
    if (this.neighbor.is(NeighborFlag.greeted) || !this.isValidated) return;
    this.neighbor.set(NeighborFlag.greeted, true);
    this.parts.context.outbox.send(this.parts.vector.withEntries([]), this.peer);
  }

  override removeOrigin(origin: Origin): void {
    super.removeOrigin(origin);
    this.requests?.delete(origin);
    if (this.rumorQueue !== undefined) this.removeCursor(origin);
  }

  private removeCursor(origin: Origin): void {
    const spans = this.queue.cursors.get(origin)?.spans;
    for (const { bytes } of spans ?? []) this.congestion.onDiscarded(bytes);
    spans?.clear();
    this.queue.remove(origin);
    this.host.wake(this);
  }

  // The other packets to send.

  /** Queues a packet of `bytes` bytes, and sends it at once if nothing is waiting. Returns undefined if there is no room. */
  enqueue(packet: BulkPacket, bytes: number, pool: SequencePool): QueuedPacket | undefined {
    this.activate();
    this.packets ??= new PacketSequence(this.parts, this.peer, this.rtt, this.congestion, pool);
    if (packet.kind === 'dataReply' && packet.more.length > 0 && bytes > this.congestion.window)
      return splitReply(packet).map((part) => this.enqueue(part, this.parts.context.outbox.sizeOf(part), pool))[0];
    const queued = this.packets.add(packet, bytes);
    if (!this.isBacklogged) this.sendPackets(packet.kind);
    queued?.retain();
    return queued;
  }

  /** Whether private messages are waiting for the window. */
  get hasUnsentMessages(): boolean {
    return this.packets?.hasUnsent('private') === true;
  }

  /** Gives one turn to the packets of a kind. Returns whether any were sent. */
  private sendPackets(kind: BulkPacket['kind']): boolean {
    const { now } = this.parts.context;
    let total = 0;
    while (this.readyAt <= now && total < TURN_BYTES) {
      const bytes = this.packets?.sendNext(kind) ?? 0;
      if (bytes === 0) break;
      total += bytes;
      if (kind === 'members') continue; // The neighbor reports records without a checkpoint.
      this.unlistedBytes += bytes;
      this.checkpointAt = Math.min(this.checkpointAt, now + Math.max(CHECKPOINT_DELAY_MS, this.rtt.smoothed / 2));
      if (this.unlistedBytes >= Math.max(MIN_CHECKPOINT_BYTES, this.congestion.window / 4)) this.sendCheckpoint();
    }
    return total > 0;
  }

  // Sending.

  fire(): void {
    this.host.wake(this);
  }

  /** Sends what the window allows, and then a checkpoint if one is due. */
  flush(): void {
    const { now, timers } = this.parts.context;
    const { rumorQueue: queue } = this;
    if (queue === undefined) return;
    const abandonAt = this.activeAt + this.idleTimeout;
    if (now >= abandonAt) return this.deactivate();
    const sendAt = this.sendQueued();
    if (now >= this.probeAt) this.probe();
    // Only a report can open a full window. While one is due, a further checkpoint would just fragment the window.
    const isStuck = this.readyAt === Number.POSITIVE_INFINITY && this.unanswered.length === 0;
    if (
      now >= this.checkpointAt ||
      (isStuck && this.unlistedBytes + this.inFlightBytes > 0) ||
      queue.listAsking().length > 0
    )
      this.sendCheckpoint();
    const wakeAt = Math.min(abandonAt, sendAt, this.checkpointAt, queue.reportDueAt, this.probeAt);
    timers.arm(this, Math.max(wakeAt, Math.floor(now) + 1));
  }

  private get idleTimeout(): number {
    return IDLE_TIMEOUT_FACTOR * Math.max(this.parts.settings.ackTimeout, this.rtt.smoothed);
  }

  /** Earliest time at which more may be sent, or Infinity while the window is full. */
  private get readyAt(): number {
    return this.congestion.readyAt(this.inFlightBytes);
  }

  /** Sends until the window, the disk or `MAX_FLUSH_BYTES` stops the link. Returns the time at which to continue. */
  private sendQueued(): number {
    const { now } = this.parts.context;
    const limit = this.usedBytes + MAX_FLUSH_BYTES;
    const loading = new Set<Cursor | RumorRequest>();
    do this.queue.plan(this.congestion.window);
    while (this.readyAt <= now && this.usedBytes < limit && this.sendNext(loading));
    if (this.readyAt > now) this.congestion.onBlocked(now);
    this.isBacklogged = this.readyAt > now || this.usedBytes >= limit;
    if (this.isBacklogged) return this.readyAt;
    return loading.size > 0 ? now + DISK_RETRY_MS : Number.POSITIVE_INFINITY;
  }

  /** Gives one turn to the next kind of traffic that has something to send. Returns false if there is none. */
  private sendNext(loading: Set<Cursor | RumorRequest>): boolean {
    if (this.packets?.isIdle !== false) return this.sendRumors(loading);
    // An answer about history must precede the rumors that it announces.
    if (this.sendPackets('members') || this.sendPackets('history')) return true;
    return TURNS.some(() => {
      const kind = TURNS[this.turn] as (typeof TURNS)[number];
      this.turn = (this.turn + 1) % TURNS.length;
      return kind === 'rumors' ? this.sendRumors(loading) : this.sendPackets(kind);
    });
  }

  /**
   * Gives one turn to the most urgent rumors: new rumors, then requested rumors, then history. Returns false if nothing
   * can be sent. `loading` collects the senders whose next rumor is being read from disk.
   */
  private sendRumors(loading: Set<Cursor | RumorRequest>): boolean {
    const fresh = findReady(this.queue.fresh, loading);
    const old = findReady(this.requests?.values() ?? [], loading) ?? findReady(this.queue.history, loading);
    const next = this.historyDeficit >= TURN_BYTES ? (old ?? fresh) : (fresh ?? old);
    if (next === undefined) return false;
    const before = this.usedBytes;
    if (!(next instanceof Cursor ? this.sendTurn(next) : this.sendRequested(next))) loading.add(next);
    const bytes = this.usedBytes - before;
    if (old !== undefined)
      this.historyDeficit = Math.max(0, this.historyDeficit + (next === old ? -bytes : bytes / FRESH_WEIGHT));
    return true;
  }

  /** Sends a cursor's lost rumors and then its unsent ones. Returns false if a rumor is being read from disk. */
  private sendTurn(cursor: Cursor): boolean {
    const { now } = this.parts.context;
    const { queue } = this;
    const { origin } = cursor;
    const flight = this.flights.get(origin);
    const limit = this.usedBytes + TURN_BYTES;
    let isLoading = false;
    if (cursor.isHistory && !cursor.hasSent) this.confirmGrant(cursor);
    while (this.readyAt <= now && this.usedBytes < limit && queue.maySend(cursor)) {
      const id = cursor.sendableId as number;
      const rumor = origin.get(id);
      isLoading = rumor === undefined && isStored(origin, id);
      if (isLoading) break;
      // If the rumor has been deleted or damaged, the next report shows whether the neighbor still needs it.
      if (rumor === undefined) this.pause(cursor);
      else if (cursor.lost.length === 0 && Number.isFinite(flight?.sentAt(id))) cursor.advance();
      else this.transmit(cursor, rumor);
    }
    if (cursor.isHistory ? !isLoading : cursor.runBytes >= MAX_RUN_BYTES) queue.suspend(cursor);
    queue.refresh(cursor);
    return !isLoading;
  }

  /**
   * Asks once more before using an old grant for an origin that has waited for its turn. The neighbor has seen no progress
   * in that time, so it may have granted the origin to another node too.
   */
  private confirmGrant(cursor: Cursor): void {
    const { context, settings } = this.parts;
    const grantedAt = cursor.grantedUntil - settings.ackTimeout;
    if (cursor.isConfirmed || cursor.reportCount < 2 || context.now - grantedAt <= this.rtt.smoothed) return;
    cursor.isConfirmed = true;
    cursor.grantedUntil = cursor.askAt = context.now;
  }

  /** Sends the next rumor of a request, or queues the rest. Returns false if the rumor is being read from disk. */
  private sendRequested(request: RumorRequest): boolean {
    const { origin, id } = request;
    const { from, to } = sendableRange(this.parts, origin, id, this.peer);
    const isAvailable = from <= id && id < to;
    if (!isAvailable || request.bytes <= 0) {
      this.requests?.delete(origin);
      if (isAvailable) this.queue.add(origin, id, to, 'repair');
      return true;
    }
    const rumor = origin.get(id);
    if (rumor === undefined) return false;
    const sentAt = this.flights.get(origin)?.sentAt(id) ?? Number.NEGATIVE_INFINITY;
    this.nextIds[origin.slot] ??= id;
    if (sentAt + this.probeTimeout <= this.parts.context.now) this.monger(origin, rumor);
    this.schedule();
    request.id++;
    request.bytes -= rumorSize(this.parts, rumor);
    return true;
  }

  private transmit(cursor: Cursor, rumor: Rumor): void {
    const { now, outbox } = this.parts.context;
    const bytes = rumorSize(this.parts, rumor);
    if (cursor.lost.length > 0) this.host.retransmissionCount++;
    cursor.advance();
    cursor.hasSent = true;
    cursor.runBytes += bytes;
    outbox.send(rumor, this.peer);
    if (outbox.wants('mongering')) outbox.emit({ kind: 'mongering', rumor, to: this.peer });
    this.congestion.onSent(bytes, now);
    this.record(cursor, rumor.id, bytes, now);
    if (cursor.isHistory) this.queue.onHistorySent(cursor, bytes);
    if (this.unlistedBytes >= Math.max(MIN_CHECKPOINT_BYTES, this.congestion.window / 4)) this.sendCheckpoint();
  }

  private record(cursor: Cursor, id: number, bytes: number, sentAt: number): void {
    const last = this.unlisted.at(-1);
    const isContinued = last?.cursor === cursor && last.to === id && last.bytes > 0;
    if (isContinued && id - last.from < MAX_SPAN_IDS && cursor.spans.has(last)) {
      last.to++;
      last.bytes += bytes;
      last.sentAt = Math.max(last.sentAt, sentAt);
    } else
      this.list(
        { cursor, from: id, to: id + 1, bytes, sentAt },
        sentAt + Math.max(CHECKPOINT_DELAY_MS, this.rtt.smoothed / 2),
      );
    this.unlistedBytes += bytes;
  }

  /** Includes a span in a checkpoint that is sent at `dueAt` or earlier. */
  private list(span: Span, dueAt: number): void {
    span.cursor.spans.add(span);
    this.unlisted.push(span);
    this.checkpointAt = Math.min(this.checkpointAt, dueAt);
  }

  // Checkpoints.

  /** Sends a checkpoint at the end of this event-loop iteration. */
  requestCheckpoint(): void {
    this.activate();
    this.checkpointAt = this.parts.context.now;
  }

  /** Asks what the neighbor has received and saved (X26), behind the queued rumors that the window allows. */
  sendQuery(number: number, progress: ProgressMessage): void {
    this.flush();
    this.parts.context.outbox.send({ kind: 'checkpoint', number, entries: [], progress }, this.peer);
  }

  /** Time after which a checkpoint counts as unanswered, in milliseconds. */
  get probeTimeout(): number {
    const { minRetransmitTimeout, initialRetransmitTimeout } = this.parts.settings;
    return Math.max(
      minRetransmitTimeout,
      (this.estimate ?? this.neighbor.rtt)?.probeTimeout ?? initialRetransmitTimeout,
    );
  }

  /** Outside a cluster, the loss of a few rumors is left to the strategy and to anti-entropy, as in the course. */
  protected recoverAt(sentAt: number): number {
    if (this.inFlightBytes === 0 || !(this.isBusy || this.neighbor.is(NeighborFlag.linked)) || !this.isValidated)
      return Number.POSITIVE_INFINITY;
    const ackDelay = this.host.listener.ackDelayOf?.(this.peer) ?? 0;
    // Without load, a tree entry also waits for the neighbor's next batch.
    const batchDelay = ackDelay > 0 && !this.host.isLoaded ? this.parts.settings.treeUpdateInterval : 0;
    const askedAt = this.unanswered.at(-1)?.sentAt ?? this.activeAt;
    return Math.max(askedAt, sentAt) + this.probeTimeout + Math.max(ackDelay, batchDelay);
  }

  protected recover(): void {
    this.requestCheckpoint();
  }

  /** Turns the rumors that were sent at once into spans, so that the next report decides their fate. */
  private listFlights(): void {
    for (const { origin, inFlight } of this.flights.values()) {
      const unlisted = inFlight.filter(({ bytes }) => bytes > 0);
      if (unlisted.length === 0) continue;
      const cursor = this.queue.open(origin, this.nextIdOf(origin));
      if (cursor.isDone) cursor.progressAt = this.parts.context.now;
      for (const sent of unlisted) {
        const { id } = sent.rumor;
        if (cursor.next >= cursor.end || cursor.next === id) cursor.next = Math.max(cursor.next, id + 1);
        cursor.end = Math.max(cursor.end, id + 1);
        this.record(cursor, id, sent.bytes, sent.sentAt);
        sent.bytes = 0;
      }
      this.queue.refresh(cursor);
    }
    this.congestion.bytesInFlight += this.inFlightBytes;
    this.inFlightBytes = 0;
  }

  private get probeAt(): number {
    const records = this.packets?.recordsInFlight[0];
    const last = this.unanswered.at(-1) ?? records;
    if (last?.sentAt === undefined) return Number.POSITIVE_INFINITY;
    const { ackTimeout } = this.parts.settings;
    const timeout = this.probeTimeout;
    const doublings = Math.max(0, this.probeCount - (records === undefined ? 0 : QUICK_RECORD_PROBES));
    return last.sentAt + Math.min(timeout * 2 ** doublings, Math.max(timeout, ackTimeout));
  }

  /** Sends an empty checkpoint. If its report arrives first, the earlier checkpoints or their reports were lost. */
  private probe(): void {
    if (++this.probeCount > 2) this.congestion.onPersistentCongestion();
    this.packets?.repeatRecords();
    this.sendCheckpoint();
  }

  private sendCheckpoint(): void {
    const { now, outbox } = this.parts.context;
    if (this.inFlightBytes > 0) this.listFlights();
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
    this.unlistedBytes = 0;
    this.checkpointAt = rest.length > 0 ? now : Number.POSITIVE_INFINITY;
    const number = this.nextNumber++;
    const entries = Array.from(ranges, ([cursor, listed]): CheckpointEntry => {
      cursor.askAt = Number.POSITIVE_INFINITY;
      return { origin: cursor.origin.name, nextId: cursor.end, ranges: listed, isRefused: false };
    });
    this.unanswered.push({ number, sentAt: now, cursors: [...ranges.keys()], spans });
    const unresolved = this.packets?.unresolved;
    outbox.send({ kind: 'checkpoint', number, entries, ...(unresolved && { packets: [unresolved] }) }, this.peer);
  }

  // Reports.

  /** See `PacketSequence.onRecordReport`. */
  onRecordReport({ packets = [] }: Checkpoint): void {
    if (this.packets === undefined) return;
    this.packets.onRecordReport(packets);
    this.probeCount = 0;
    this.neighbor.rtt = this.rtt;
    this.activeAt = this.parts.context.now;
    this.host.wake(this);
  }

  onReport({ number, entries, packets = [] }: Checkpoint): void {
    const { now } = this.parts.context;
    const index = this.unanswered.findIndex((each) => each.number === number);
    const checkpoint = this.unanswered[index];
    // A report has one entry for each entry of its checkpoint, in the same order.
    if (checkpoint?.cursors.length !== entries.length) return;
    const overtaken = this.unanswered.splice(0, index + 1).slice(0, -1);
    this.rtt.addSample(now - checkpoint.sentAt);
    this.probeCount = 0;
    this.activeAt = now;
    this.isSilent = false;
    this.onHeard(now);
    this.host.wake(this);
    if (this.neighbor.is(NeighborFlag.linked)) this.neighbor.rtt = this.rtt;
    for (const { cursors, spans } of overtaken) {
      for (const cursor of cursors) cursor.askAt = Math.min(cursor.askAt, now);
      this.queue.reportDueAt = now;
      for (const span of spans) if (span.cursor.spans.has(span)) this.list(span, now);
    }
    const askAt = this.packets?.onReport(packets, checkpoint.sentAt);
    if (askAt !== undefined) this.checkpointAt = Math.min(this.checkpointAt, askAt, now + CHECKPOINT_DELAY_MS);
    const byCursor = new Map(checkpoint.cursors.map((cursor, at) => [cursor, entries[at] as CheckpointEntry]));
    for (const span of checkpoint.spans)
      if (span.cursor.spans.has(span))
        this.resolve(span, byCursor.get(span.cursor) as CheckpointEntry, checkpoint.sentAt);
    for (const [cursor, entry] of byCursor)
      if (this.queue.cursors.get(cursor.origin) === cursor) this.update(cursor, entry);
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
    if (nextId !== peerNextId || this.queue.isAhead(cursor)) cursor.progressAt = now;
    if (nextId < peerNextId) cursor.isHistory = true;
    if (nextId > peerNextId) cursor.losses = 0;
    if (nextId > peerNextId && !isRefused) cursor.pauses = 0;
    cursor.peerNextId = nextId;
    cursor.reportCount++;
    cursor.next = Math.max(cursor.next, nextId);
    const sendable = sendableRange(this.parts, origin, nextId, this.peer);
    cursor.end = Math.min(cursor.end, sendable.to);
    cursor.lost = cursor.lost
      .map(({ from, to }) => ({ from: Math.max(from, nextId), to: Math.min(to, origin.nextId) }))
      .filter(({ from, to }) => from < to);
    if (nextId < sendable.from) offerHistory(this.parts, [{ origin, from: nextId }], this.peer);
    if (nextId < sendable.from || (!cursor.isDone && now - cursor.progressAt > this.idleTimeout))
      return this.removeCursor(origin);
    // A cursor that has only asked about rumors in flight needed no grant, so a refusal must not delay the next burst.
    const neededGrant = cursor.isHistory || cursor.hasSent || !cursor.isDone;
    if ((isRefused && neededGrant) || cursor.losses >= MAX_QUICK_RETRIES) this.pause(cursor);
    else if (!isRefused) {
      cursor.grantedUntil = now + settings.ackTimeout;
      cursor.askAt = now + CHECKPOINT_DELAY_MS;
      if (nextId < cursor.next) this.askAboutHole(cursor);
    }
    this.queue.refresh(cursor);
    this.notifyAcknowledged(cursor, !isRefused && nextId > peerNextId);
  }

  /** Passes the acknowledged rumors of the flight to the strategy, and the last queued rumor once all have arrived. */
  private notifyAcknowledged(cursor: Cursor, hasAdvanced: boolean): void {
    const { origin, peerNextId, end } = cursor;
    const flight = this.flights.get(origin);
    const rumors = flight === undefined ? [] : this.takeInFlight(flight, flight.indexOf(peerNextId));
    this.recordHas(origin, peerNextId);
    const last = hasAdvanced && cursor.isDone && cursor.hasSent ? origin.get(end - 1, 'cached') : undefined;
    if (last !== undefined && last.id !== rumors.at(-1)?.id) rumors.push(last);
    if (cursor.isDone) cursor.hasSent = false;
    for (const rumor of rumors) this.host.listener.onStreamed?.(rumor, this.peer);
  }

  /**
   * Asks about the neighbor's first missing rumors if nothing else accounts for them. Such rumors were not offered to
   * this link, or the neighbor has dropped them from its buffer.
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

  // Statuses for the peer.

  /** A request cannot wait, because the peer's partial Statuses may never list the origins again. */
  get requestsEagerly(): boolean {
    return true;
  }

  get expectsAckDelay(): boolean {
    return true;
  }

  buildRequest({ ahead }: VectorComparison): Status {
    return this.parts.vector.withEntries(ahead.slice(0, MAX_STATUS_ENTRIES));
  }

  /**
   * The acknowledgment normally contains the full version vector, which needs no extra datagram and also serves as
   * anti-entropy. Under load, it lists only the origins of the acknowledged rumors, because gaps in other origins are
   * mostly rumors that are still in transit. If the version vector is large, the origins of the acknowledged rumors and
   * the recently changed origins are listed.
   */
  sendAck(origins: Set<Origin>, unknown: readonly Want[]): void {
    const { context, rumors, vector } = this.parts;
    if (!this.host.isLoaded && unknown.length === 0) {
      if (vector.fits(MAX_CHEAP_STATUS_BYTES)) return void context.outbox.send(vector.all(), this.peer);
      for (const origin of rumors.recentOrigins(context.now - RECENT_CHANGE_WINDOW_MS)) origins.add(origin);
    }
    const wants = Array.from(origins, (origin) => origin.want).concat(unknown);
    for (let from = 0; from < wants.length; from += MAX_STATUS_ENTRIES)
      context.outbox.send(vector.withEntries(wants.slice(from, from + MAX_STATUS_ENTRIES)), this.peer);
  }
}

/** Returns the first sender that is not waiting for the disk. Gives up after a few, because the disk is then busy. */
function findReady<T>(senders: Iterable<T>, loading: ReadonlySet<unknown>): T | undefined {
  let skipped = 0;
  for (const sender of senders) {
    if (!loading.has(sender)) return sender;
    if (++skipped >= MAX_LOADING_SENDERS) break;
  }
  return undefined;
}

function isStored(origin: Origin, id: number): boolean {
  return id >= origin.firstRetainedId && origin.holes?.find(id) === undefined;
}
