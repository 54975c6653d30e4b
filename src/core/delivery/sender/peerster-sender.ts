// The sender for a Peerster neighbor. See "Terms" in docs/design/sender.md, and "Streams" in
// docs/reference/protocol.md. delivery/stream-receiver.ts is the other end.
//
// A few rumors are sent at once and acknowledged by a Status (see sender.ts). Other rumors wait in a `RumorSequence`,
// and numbered packets pass through a `PacketSequence`. `sendNext` decides which waiting data enters the `SendWindow`
// next.
//
// The sender follows queued or overdue data with checkpoints, which the neighbor answers immediately, as with POLL and
// STAT in SSCOP (ITU-T Q.2110). A report repeats the number of its checkpoint, so it yields an exact round-trip time. A
// lost checkpoint or report is repaired by another checkpoint.
//
// Nothing is queued for an unvalidated address, whose next Status reveals what it is still missing.
//
// Invariant: each byte in flight counts toward either `flightBytes` or the congestion controller's `bytesInFlight`.

import { INITIAL_WINDOW_BYTES } from '../../peers/congestion.js';
import { type Neighbor, NeighborFlag } from '../../peers/neighbor.js';
import type { SendSnapshot } from '../../peers/queue-limit.js';
import { MAX_RESPONSE_DELAY_MS, RoundTripTime } from '../../peers/round-trip-time.js';
import type { QueuedPacket } from '../../protocol/context.js';
import { invariant } from '../../protocol/invariant.js';
import { LIMITS, STANDARD_BUNDLE_BYTES } from '../../protocol/limits.js';
import {
  type BulkPacket,
  type Checkpoint,
  MAX_CHECKPOINT_ENTRIES,
  type Rumor,
  type Status,
  splitReply,
  type Want,
} from '../../protocol/packet.js';
import { lastOf, type RumorBatch } from '../../protocol/rumor-batch.js';
import type { Timer } from '../../protocol/timers.js';
import type { Origin } from '../../rumors/origin.js';
import { MAX_STATUS_ENTRIES } from '../../rumors/version-vector.js';
import { MAX_CHEAP_STATUS_BYTES, type MissingRange, sendableRange, TREE_UPDATE_INTERVAL_MS } from '../statuses.js';
import type { VectorComparison } from '../vector-comparison.js';
import { isRecordReport, PacketSequence, queueKindOf } from './packet-sequence.js';
import { type RumorListing, RumorSequence } from './rumor-sequence.js';
import { SendWindow } from './send-window.js';
import { type MissingRangeFilter, type ProgressQuery, rumorSize, Sender } from './sender.js';

/** Interval at which a rumor that is being read from disk is requested again, in milliseconds. */
const DISK_RETRY_MS = 2;
/** Time without traffic after which the sender releases its queues and its window, as a multiple of `ackTimeout`. */
const IDLE_TIMEOUT_FACTOR = 5;
/** Bound on the number of a sender's first checkpoint, which keeps the numbers short on the wire. */
const MAX_FIRST_CHECKPOINT = 2 ** 20;
/** Maximum number of bytes in flight for which a Status alone justifies a retransmission: four full datagrams. */
const MAX_BLINDLY_RESENT_BYTES = 4_800;
/** Number of bytes after which a flush yields to the event loop, so that keepalives are never far behind. */
const MAX_FLUSH_BYTES = 262_144;
/** Minimum part of the window that a datagram of rumors to a member takes, in bytes. */
const MIN_DATAGRAM_CHARGE_BYTES = 600;
/** Maximum number of bytes that a sequence number adds to a packet. */
const MAX_SEQUENCE_BYTES = 7;
/** Maximum number of missing ranges that are repaired in reply to one Status from an unvalidated peer. */
const MAX_UNVALIDATED_MISSING_RANGES = 64;
/**
 * How long an origin is included in acknowledgments after a new message from it arrives, in milliseconds. This applies
 * only if the version vector is too large to send in full.
 */
const RECENT_CHANGE_WINDOW_MS = 1_000;

/**
 * Number of probe timeouts without a backoff while member records are in flight. A late record causes a false failure
 * report.
 */
const QUICK_RECORD_PROBE_TIMEOUTS = 5;

/** Number of probe timeouts in a row after which the path counts as interrupted or changed. */
const SILENCE_PROBE_TIMEOUTS = 3;

/** The kinds of traffic that take turns in the window. */
const TURNS = ['rumors', 'private', 'routeAck', 'searchReply', 'dataRequest', 'dataReply', 'bestEffort'] as const;

interface UnansweredCheckpoint {
  readonly number: number;
  readonly sentAt: number;
  readonly listing: RumorListing;
  readonly transmissionCount: number;
  readonly snapshot: SendSnapshot | undefined;
}

/** The state that a sender needs only while it has queued traffic. Most senders of a large network never do. */
interface Traffic {
  readonly window: SendWindow;
  readonly rumors: RumorSequence;
  readonly packets: PacketSequence;
  readonly unanswered: UnansweredCheckpoint[];
  /** A query that waits until the rumors that it asks about have been sent. */
  query: ProgressQuery | undefined;
  /** Index of the entry of `TURNS` that goes next. */
  turn: number;
  /** Whether the last flush may have left traffic waiting for the window. */
  isBlocked: boolean;
  /** Number of probe timeouts since the last report. */
  probeTimeoutCount: number;
  /** Time at which a report has ended a long silence, or Infinity once a later checkpoint has been answered. */
  silenceEndedAt: number;
  /** Time of the last report, or of the last new traffic while no checkpoint was unanswered. */
  activeAt: number;
}

/** Sends to one Peerster neighbor under congestion control. */
export class PeersterSender extends Sender implements Timer {
  private traffic: Traffic | undefined;
  /** The event-loop iteration of the last rumor. The rumors of one iteration share datagrams. */
  private chargedIteration = -1;
  /** Number of the next checkpoint. It differs between senders, so that a late report cannot match. */
  private nextNumber = 1 + (Math.floor(this.parts.context.now) % MAX_FIRST_CHECKPOINT);

  override get isIdle(): boolean {
    return super.isIdle && this.traffic === undefined;
  }

  private get neighbor(): Neighbor {
    return this.parts.peers.find(this.peer) as Neighbor;
  }

  private get rtt(): RoundTripTime | undefined {
    return this.parts.peers.find(this.peer)?.rtt;
  }

  private get isValidated(): boolean {
    return !this.parts.peers.isUnvalidated(this.peer);
  }

  /** Schedules a flush, and returns the state to which the caller adds its traffic. */
  private activate(): Traffic {
    const traffic = (this.traffic ??= this.createTraffic());
    if (traffic.unanswered.length === 0) traffic.activeAt = this.parts.context.now;
    this.host.wake(this);
    return traffic;
  }

  private createTraffic(): Traffic {
    const { parts } = this;
    const rtt = (this.neighbor.rtt ??= new RoundTripTime(parts.settings.initialRetransmitTimeout));
    const window = new SendWindow(parts.context, rtt, this);
    return {
      window,
      rumors: new RumorSequence(parts, this, window),
      packets: new PacketSequence(parts, this.peer, window, this.host.pool),
      unanswered: [],
      query: undefined,
      turn: 0,
      isBlocked: false,
      probeTimeoutCount: 0,
      silenceEndedAt: Number.POSITIVE_INFINITY,
      activeAt: 0,
    };
  }

  override close(): void {
    super.close();
    if (this.traffic !== undefined) this.deactivate(this.traffic);
    this.forgetEstimate();
  }

  /** Discards the queues and the window. The neighbor's next Status reveals which rumors it is still missing. */
  private deactivate({ packets, window }: Traffic): void {
    this.parts.context.timers.disarm(this);
    this.traffic = undefined;
    packets.close();
    // The path may change before the sender is used again. Only keepalives would correct an estimate that is too long.
    window.rtt.restart();
    if (window.rtt.probeTimeout > this.parts.settings.ackTimeout) this.forgetEstimate();
  }

  private forgetEstimate(): void {
    const neighbor = this.parts.peers.find(this.peer);
    if (neighbor?.rtt !== undefined && !neighbor.is(NeighborFlag.memberLink)) neighbor.rtt = undefined;
  }

  // The rumors to send.

  override trySend(batch: RumorBatch, origin: Origin, isNew: boolean, wasStreamed: boolean): boolean {
    const nextId = (this.nextIds[origin.slot] ??= batch[0].id);
    const end = lastOf(batch).id + 1;
    const queue = this.traffic?.rumors.queue;
    const mustQueue =
      (wasStreamed && this.isValidated) || (queue && (queue.hasUnsent(origin) || batch[0].id < queue.endOf(origin)));
    if (!mustQueue) return super.trySend(batch, origin, isNew, wasStreamed);
    if (isNew && end > nextId) this.activate().rumors.queue.add(origin, nextId, end, wasStreamed ? 'relay' : 'push');
    return false;
  }

  protected queueRumors(origin: Origin, end: number, isNew: boolean): void {
    if (isNew && this.isValidated) this.activate().rumors.queue.add(origin, this.nextIdOf(origin), end, 'push');
  }

  /** Rumors that are sent at once are not paced, so they may use only the initial window. */
  protected get hasWindowSpace(): boolean {
    return (
      this.usedBytes < Math.min(INITIAL_WINDOW_BYTES, this.traffic?.window.congestion.window ?? INITIAL_WINDOW_BYTES)
    );
  }

  /** A member that is short of CPU time pays per datagram, so a window must not have room for a hundred tiny ones. */
  override charge(rumor: Rumor): number {
    const startsDatagram = this.chargedIteration !== this.host.iteration && this.neighbor.is(NeighborFlag.memberLink);
    this.chargedIteration = this.host.iteration;
    return Math.max(super.charge(rumor), startsDatagram ? MIN_DATAGRAM_CHARGE_BYTES : 0);
  }

  private get usedBytes(): number {
    return this.traffic?.window.usedBytes ?? this.flightBytes;
  }

  sendFrom(origin: Origin, firstId: number): void {
    this.nextIds[origin.slot] ??= firstId;
    if (this.isValidated) this.activate().rumors.request(origin, firstId);
    else this.fillMissingRange({ origin, from: firstId });
  }

  sendUngranted(origin: Origin, rumor: Rumor): void {
    const sentAt = this.flights.get(origin)?.sentAt(rumor.id) ?? Number.NEGATIVE_INFINITY;
    this.nextIds[origin.slot] ??= rumor.id;
    if (sentAt + this.probeTimeout <= this.parts.context.now) this.monger(origin, rumor);
    this.armTimer();
  }

  repair({ behind, status }: VectorComparison, filter: MissingRangeFilter | undefined): boolean {
    // A neighbor that has restarted without its data waits only briefly for its earlier rumors (I5, T19). They may
    // be held back because they seem to be in transit, or the window may be full. A checkpoint resolves both cases.
    const mayHaveRestarted = status.scope.kind === 'all' && status.want.length === 0;
    const mayAwaitIds = this.parts.mode.mayRecoverOwnRumors && mayHaveRestarted;
    // The buffered rumors from before the neighbor's restart must expire before the neighbor can reuse their IDs.
    if (mayAwaitIds && this.neighbor.stream !== undefined) this.neighbor.stream = undefined;
    const { isValidated } = this;
    const hasLostRumors = mayAwaitIds && isValidated && behind.some(({ origin }) => origin.nextHop === this.peer);
    if (hasLostRumors || (mayHaveRestarted && this.traffic?.unanswered[0])) this.solicitAck(this.parts.context.now);
    if (behind.length === 0) return false;
    const isLarge = isValidated && this.exceedsWindow(behind);
    const missingRanges = behind.filter(({ origin }) => !filter?.isServed(origin, this.peer, mayAwaitIds));
    for (const range of isValidated ? missingRanges : missingRanges.slice(0, MAX_UNVALIDATED_MISSING_RANGES)) {
      const { origin, from } = range;
      this.nextIds[origin.slot] = from;
      const mustQueue = isLarge || this.isRepairedByCursor(range) || this.isReceivingFromOthers(origin);
      if ((mustQueue || !this.fillMissingRange(range)) && isValidated)
        this.activate().rumors.queue.add(origin, from, origin.nextId, 'repair');
    }
    return missingRanges.length > 0;
  }

  /**
   * Returns whether a missing range must wait for a report. That is the case if its origin is queued, if its rumors
   * have timed out while a report is due, or if an earlier report contradicts the Status, which may have been
   * overtaken.
   */
  private isRepairedByCursor({ origin, from }: MissingRange): boolean {
    const queue = this.traffic?.rumors.queue;
    if (queue === undefined) return false;
    if (queue.endOf(origin) > 0) return true;
    const cursor = queue.cursors.get(origin);
    if (cursor === undefined) return false;
    return from < cursor.peerNextId || (!cursor.isDone && !this.flights.has(origin));
  }

  /**
   * Returns whether the rumors that a peer is missing need a grant. A grant takes one more round trip, but lets the
   * peer choose one of the neighbors that could send the rumors.
   */
  private exceedsWindow(missingRanges: readonly MissingRange[]): boolean {
    let room = INITIAL_WINDOW_BYTES + this.flightBytes;
    for (const { origin, from } of missingRanges)
      for (let id = from; id < origin.nextId; id++) {
        const rumor = origin.get(id, 'cached');
        if (rumor === undefined || (room -= rumorSize(this.parts, rumor)) < 0) return true;
      }
    return false;
  }

  /**
   * Sends the rumors of a small missing range at once, unless they are still in transit. Returns false if some have to
   * wait.
   */
  private fillMissingRange({ origin, from }: MissingRange): boolean {
    const lostBefore = this.parts.context.now - Math.min(this.ackTimeout, Math.max(this.minTimeout, this.probeTimeout));
    const flight = this.flights.get(origin);
    const { to } = sendableRange(this.parts, origin, from, this.peer);
    this.greet();
    for (let id = from; id < to; id++) {
      const sentAt = flight?.sentAt(id) ?? Number.NEGATIVE_INFINITY;
      if (sentAt > lostBefore) continue;
      // Many rumors may only be waiting in the queue of a slow path, where more copies would delay the keepalives.
      const hasRoom = Number.isFinite(sentAt) ? this.usedBytes <= MAX_BLINDLY_RESENT_BYTES : this.hasWindowSpace;
      const rumor = hasRoom ? origin.get(id) : undefined;
      if (rumor === undefined || !this.monger(origin, rumor)) return false;
      this.armTimer();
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
    if (this.traffic === undefined) return;
    this.traffic.rumors.removeOrigin(origin);
    this.host.wake(this);
  }

  // The other packets to send.

  /** Queues a packet, and sends it at once if nothing is waiting. */
  override enqueue(packet: BulkPacket): QueuedPacket | undefined {
    const bytes = this.parts.context.outbox.sizeOf(packet) + MAX_SEQUENCE_BYTES;
    if (!this.isValidated || bytes > LIMITS.datagramBytes) return super.enqueue(packet);
    const { packets, window, isBlocked } = this.activate();
    // Several blocks in one reply save CPU time, but they cannot be paced and are not retransmitted.
    const allowsBurst = bytes <= INITIAL_WINDOW_BYTES || window.rtt.isShortAndLossless(this.parts.context.now);
    const allowsBatch = allowsBurst && bytes <= window.congestion.window;
    if (packet.kind === 'dataReply' && packet.more.length > 0 && !allowsBatch)
      return splitReply(packet).map((part) => this.enqueue(part))[0];
    const queued = packets.add(packet, bytes);
    if (!isBlocked) packets.sendTurn(queueKindOf(packet));
    queued?.retain();
    return queued;
  }

  override get hasUnsentMessages(): boolean {
    return this.traffic?.packets.hasUnsent('private') === true;
  }

  override get hasUnconfirmedMessages(): boolean {
    return this.traffic?.packets.has('private') === true;
  }

  /**
   * Holds a query until the rumors that it asks about have been sent. If a query is already being held, the new query
   * replaces it and is sent at once, because the neighbor may keep refusing the rumors.
   */
  query(query: ProgressQuery): void {
    if (this.traffic !== undefined && this.traffic.query === undefined) this.activate().query = query;
    else this.sendQuery(query);
  }

  private sendQuery({ number, origins: behind, ranges }: ProgressQuery): void {
    const names = new Set([...ranges.map(({ origin }) => origin), ...behind.map(({ name }) => name)]);
    const origins = [...names].slice(0, MAX_CHECKPOINT_ENTRIES).map((origin) => ({
      origin,
      nextId: 0,
      saved: ranges.filter((range) => range.origin === origin),
      discarded: [],
    }));
    if (this.traffic !== undefined) this.traffic.query = undefined;
    const progress = { origins, replica: '' };
    this.parts.context.outbox.send({ kind: 'checkpoint', number, entries: [], progress }, this.peer);
  }

  /** Returns whether the first messages that a query asks about have left the queue. */
  private isAnswerable({ ranges: [first] }: ProgressQuery, { queue }: RumorSequence): boolean {
    const origin = first && this.parts.rumors.find(first.origin);
    const cursor = origin && queue.cursors.get(origin);
    return first === undefined || cursor?.hasUnsent !== true || cursor.next > first.lastId;
  }

  // Sending.

  fire(): void {
    this.host.wake(this);
  }

  /** Sends what the window allows, and then a checkpoint if one is due. */
  flush(): void {
    const { now, timers } = this.parts.context;
    const { traffic } = this;
    if (traffic === undefined) return;
    const { window, rumors, query } = traffic;
    if (now >= this.findReleaseTime(traffic)) return this.deactivate(traffic);
    traffic.packets.dropBestEffort();
    let sendAt = this.fillWindow(traffic);
    if (query !== undefined && this.isAnswerable(query, rumors)) this.sendQuery(query);
    if (now >= this.findProbeTimeoutAt(traffic)) this.onProbeTimeout(traffic);
    if (this.needsCheckpoint(traffic)) this.sendCheckpoint();
    // A checkpoint adds the rumors in flight to their cursors, whose backfill may then overtake other origins.
    if (rumors.queue.readyCount > 0 && !traffic.isBlocked && rumors.loading.size === 0)
      sendAt = this.fillWindow(traffic);
    const askAt = Math.min(window.checkpointAt, rumors.queue.reportDueAt, this.findProbeTimeoutAt(traffic));
    timers.arm(this, Math.max(Math.min(this.findReleaseTime(traffic), sendAt, askAt), Math.floor(now) + 1));
  }

  /**
   * Returns the time at which an idle sender releases its queues, or at which a busy sender gives up on its neighbor.
   */
  private findReleaseTime({ activeAt, unanswered, window, isBlocked }: Traffic): number {
    const isWaiting = unanswered.length > 0 || window.congestion.bytesInFlight > 0 || isBlocked;
    return activeAt + (isWaiting ? this.stallTimeout : IDLE_TIMEOUT_FACTOR * this.parts.settings.ackTimeout);
  }

  /** The path may have become much slower since it was last measured, so a sender never gives up quickly. */
  get stallTimeout(): number {
    return Math.max(MAX_RESPONSE_DELAY_MS, IDLE_TIMEOUT_FACTOR * this.ackTimeout);
  }

  /** The `ackTimeout` setting, or the measured probe timeout if that is longer. */
  override get ackTimeout(): number {
    const { rtt } = this;
    return Math.max(super.ackTimeout, rtt !== undefined && rtt.hasSample ? rtt.probeTimeout : 0);
  }

  /** Sends until the window, the disk or `MAX_FLUSH_BYTES` stops the sender. Returns the time at which to continue. */
  private fillWindow(traffic: Traffic): number {
    const { now } = this.parts.context;
    const { window, rumors } = traffic;
    const limit = window.usedBytes + MAX_FLUSH_BYTES;
    if (rumors.loading.size > 0) rumors.loading.clear();
    do rumors.queue.plan(window.congestion.window);
    while (window.isOpen && window.usedBytes < limit && this.sendNext(traffic));
    if (!window.isOpen) window.congestion.onBlocked(now);
    traffic.isBlocked = !window.isOpen || window.usedBytes >= limit;
    if (traffic.isBlocked) return window.readyAt;
    return rumors.loading.size > 0 ? now + DISK_RETRY_MS : Number.POSITIVE_INFINITY;
  }

  /** Gives one turn to the next kind of traffic that has something to send. Returns false if there is none. */
  private sendNext(traffic: Traffic): boolean {
    const { packets, rumors } = traffic;
    if (packets.isIdle) return rumors.sendTurn();
    // An answer about history must precede the rumors that it announces.
    if (packets.sendTurn('members') || packets.sendTurn('history')) return true;
    return TURNS.some(() => {
      const kind = TURNS[traffic.turn] as (typeof TURNS)[number];
      traffic.turn = (traffic.turn + 1) % TURNS.length;
      return kind === 'rumors' ? rumors.sendTurn() : packets.sendTurn(kind);
    });
  }

  // Checkpoints.

  private needsCheckpoint({ window, rumors, unanswered }: Traffic): boolean {
    if (this.parts.context.now >= window.checkpointAt || rumors.queue.listAsking().length > 0) return true;
    // Only a report can open a full window. While one is due, a further checkpoint would just fragment the window.
    const isStuck = window.readyAt === Number.POSITIVE_INFINITY && unanswered.length === 0;
    return isStuck && window.unlistedBytes + this.flightBytes > 0;
  }

  sendCheckpoint(): void {
    const { window, rumors, packets, unanswered } = this.traffic as Traffic;
    const { now, outbox } = this.parts.context;
    if (this.flightBytes > 0)
      for (const flight of this.flights.values()) rumors.adopt(flight, this.nextIdOf(flight.origin));
    this.flightBytes = 0;
    const snapshot = window.onCheckpoint();
    const number = this.nextNumber++;
    const listing = rumors.takeListing();
    const { unresolved, transmissionCount } = packets;
    unanswered.push({ number, sentAt: now, listing, transmissionCount, snapshot });
    const { entries } = listing;
    const probeTimeout = Math.ceil(this.probeTimeout);
    outbox.send(
      { kind: 'checkpoint', number, entries, probeTimeout, ...(unresolved && { packets: [unresolved] }) },
      this.peer,
    );
  }

  /** Time after which a checkpoint counts as unanswered, in milliseconds. */
  private get probeTimeout(): number {
    const { minRetransmitTimeout, initialRetransmitTimeout } = this.parts.settings;
    return Math.max(minRetransmitTimeout, this.rtt?.probeTimeout ?? initialRetransmitTimeout);
  }

  /**
   * Without membership, the loss of a few small rumors is left to the strategy and to anti-entropy, as in the course. A
   * path that may be slower than `ackTimeout` is measured first, because each Status would cause further copies.
   */
  protected solicitAckAt(sentAt: number): number {
    if (this.flightBytes === 0 || !this.isValidated) return Number.POSITIVE_INFINITY;
    const mayBeSlow = !this.isSilent && (this.hasEverTimedOut || this.flightBytes > STANDARD_BUNDLE_BYTES);
    if (!(this.isBusy || mayBeSlow || this.neighbor.is(NeighborFlag.memberLink))) return Number.POSITIVE_INFINITY;
    const ackDelay = this.host.listener.ackDelayOf?.(this.peer) ?? 0;
    // Without load, a tree entry also waits for the neighbor's next batch.
    const batchDelay = ackDelay > 0 && !this.host.isLoaded ? TREE_UPDATE_INTERVAL_MS : 0;
    const askedAt = this.traffic?.unanswered.at(-1)?.sentAt ?? this.traffic?.activeAt ?? sentAt;
    return Math.max(askedAt, sentAt) + this.probeTimeout + Math.max(ackDelay, batchDelay);
  }

  protected solicitAck(at: number): void {
    this.activate().window.requestCheckpoint(at);
  }

  private findProbeTimeoutAt({ packets, unanswered, probeTimeoutCount, silenceEndedAt }: Traffic): number {
    const records = packets.recordsInFlight[0];
    const last = unanswered.at(-1) ?? records;
    if (last?.sentAt === undefined) return Number.POSITIVE_INFINITY;
    const timeout = this.probeTimeout;
    // The estimate may have measured a pause of the neighbor, until a checkpoint from after the silence is answered.
    if (Number.isFinite(silenceEndedAt)) return last.sentAt + Math.min(timeout, this.parts.settings.ackTimeout);
    // A best-effort message cannot wait for a backoff, and only a report can open the window after an outage.
    if (packets.hasUnsent('bestEffort')) return last.sentAt + timeout;
    const doublings = Math.max(0, probeTimeoutCount - (records === undefined ? 0 : QUICK_RECORD_PROBE_TIMEOUTS));
    return last.sentAt + Math.min(timeout * 2 ** doublings, Math.max(timeout, this.ackTimeout));
  }

  /** Requests another checkpoint. If its report arrives first, the earlier checkpoints or their reports were lost. */
  private onProbeTimeout(traffic: Traffic): void {
    const { now } = this.parts.context;
    if (++traffic.probeTimeoutCount >= SILENCE_PROBE_TIMEOUTS) traffic.window.congestion.onPersistentCongestion(now);
    traffic.packets.repeatRecords();
    traffic.window.requestCheckpoint(now);
  }

  override onPossibleRestart(checkpointAt: number): void {
    if (this.traffic?.unanswered[0] || (this.flightBytes > 0 && this.isValidated)) this.solicitAck(checkpointAt);
  }

  // Reports.

  override onReport(report: Checkpoint): void {
    const { traffic } = this;
    if (traffic === undefined) return;
    if (isRecordReport(report)) traffic.packets.onRecordReport(report.packets ?? []);
    else if (!this.resolveCheckpoint(report, traffic)) return;
    if (traffic.probeTimeoutCount >= SILENCE_PROBE_TIMEOUTS) traffic.silenceEndedAt = this.parts.context.now;
    traffic.probeTimeoutCount = 0;
    traffic.activeAt = this.parts.context.now;
    // The neighbor's record loses its estimate if its member link ends.
    this.neighbor.rtt = traffic.window.rtt;
    this.host.wake(this);
  }

  /** Applies a report to the data that its checkpoint listed. Returns false if it matches no unanswered checkpoint. */
  private resolveCheckpoint(report: Checkpoint, traffic: Traffic): boolean {
    const { now, timers } = this.parts.context;
    const { window, rumors, packets, unanswered } = traffic;
    const index = unanswered.findIndex(({ number }) => number === report.number);
    const checkpoint = unanswered[index];
    // A report has one entry for each entry of its checkpoint, in the same order.
    if (checkpoint?.listing.entries.length !== report.entries.length) return false;
    // The samples from a silence may have measured a pause of the neighbor (RFC 9002, section 5.2).
    if (checkpoint.sentAt >= traffic.silenceEndedAt) {
      window.rtt.restart();
      traffic.silenceEndedAt = Number.POSITIVE_INFINITY;
    }
    if (checkpoint.sentAt >= timers.resumedAt) {
      window.rtt.addSample(now - checkpoint.sentAt);
      if (checkpoint.snapshot !== undefined) window.congestion.onSnapshotReported(checkpoint.snapshot, now);
    }
    this.isSilent = false;
    this.onHeard(now);
    for (const overtaken of unanswered.splice(0, index + 1).slice(0, -1)) rumors.onUnanswered(overtaken.listing);
    packets.onReport(report.packets ?? [], checkpoint.sentAt, checkpoint.transmissionCount);
    rumors.onReport(checkpoint.listing, report.entries, checkpoint.sentAt);
    return true;
  }

  /** Passes the acknowledged rumors of the flight to the strategy, and the last queued rumor once all have arrived. */
  onReported(origin: Origin, nextId: number, last: Rumor | undefined): void {
    const flight = this.flights.get(origin);
    const rumors = flight === undefined ? [] : this.takeInFlight(flight, flight.indexOf(nextId));
    this.recordHas(origin, nextId);
    if (last !== undefined && last.id !== rumors.at(-1)?.id) rumors.push(last);
    for (const rumor of rumors) this.host.listener.onAcknowledgedByReport?.(rumor, this.peer);
  }

  onRetransmitted(): void {
    this.host.retransmissionCount++;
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
   * anti-entropy. Under load, it lists only the origins of the acknowledged rumors, because the missing ranges of other
   * origins are mostly rumors that are still in transit. If the version vector is large, the origins of the
   * acknowledged rumors and the recently changed origins are listed.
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

  // Invariants.

  /** The sender's share of `SequencePool.queuedBytes`. */
  get queuedBytes(): number {
    return this.traffic?.packets.queuedBytes ?? 0;
  }

  override checkInvariants(): void {
    super.checkInvariants();
    if (this.traffic === undefined) return;
    const { peer } = this;
    const { window, rumors, packets, unanswered, isBlocked } = this.traffic;
    invariant(this.isValidated, 'nothing is queued for an unvalidated address', { peer });
    packets.checkInvariants();
    rumors.checkInvariants(unanswered.map(({ listing }) => listing));

    const counted = window.congestion.bytesInFlight;
    const actual = rumors.bytesInFlight + packets.bytesInFlight;
    invariant(counted === actual, 'the window counts exactly the bytes in flight', { peer, counted, actual });

    const timerAt = this.parts.context.timers.deadlineOf(this);
    const dueAt = Math.max(Math.min(window.checkpointAt, rumors.queue.reportDueAt), this.parts.context.now + 1);
    invariant(Number.isFinite(timerAt) && timerAt <= dueAt, 'a sender with traffic wakes up in time', {
      peer,
      timerAt,
      dueAt,
    });
    const ready = rumors.queue.readyCount;
    const isWaiting = isBlocked || rumors.loading.size > 0;
    invariant(ready === 0 || isWaiting, 'a ready cursor waits only for the window or the disk', { peer, ready });
    const expectsReport =
      unanswered.length > 0 || Number.isFinite(window.checkpointAt) || packets.recordsInFlight.length > 0;
    invariant(counted === 0 || expectsReport, 'a report will free the bytes in flight', { peer, counted });
  }
}
