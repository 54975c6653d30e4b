// The sender for a Peerster neighbor. Read sender.ts first, and keep "The sender" in docs/reference/glossary.md at hand.
//
// A single rumor should cost one datagram and its usual acknowledgment. A long transfer, however, needs congestion
// control, and should come from only one of the neighbors that have the rumors. A rumor therefore takes one of two
// paths. Its bytes count toward one counter at a time, and the window limits the sum of both counters.
//
//   Path      Used for                           Counted in                 Freed by
//   at once   a few new or missing rumors        `flightBytes`              a Status, a tree entry or `ackTimeout`
//   stream    the other rumors, which are queued `congestion.bytesInFlight` a report
//
// A checkpoint moves the bytes of the first path to the second, so that its report covers them too. Private messages,
// file blocks and other numbered packets share the second counter.
//
// In this shortened trace, A has Ann's rumors 1..20 of 1 kB each, B has none, and rumor 3 is lost once:
//
//   B -> A  Status: empty               The missing range is too large to send at once, so A queues it (`repair`).
//   A -> B  checkpoint: I have 1..20    A asks for a grant (`flush`).
//   B -> A  report: next ID 1, granted  B chooses A as its supplier for Ann (../stream-receiver.ts).
//   A -> B  rumors 1..10                A sends what the window allows (`fillWindow`).
//   A -> B  checkpoint: 1..10 arrived?
//   B -> A  report: 3 is missing        The other rumors leave the window (`onReport`), and A sends 11..20.
//   A -> B  checkpoint: 3 arrived?      A asks again, because the last checkpoint may have overtaken rumor 3.
//   B -> A  report: 3 is missing
//   A -> B  rumor 3, checkpoint
//   B -> A  report: next ID 21
//
// A sender is active while it has a `Traffic` object. It becomes active when it queues something or needs a checkpoint
// (`activate`), and inactive when it has been idle or has had no report for a while (`deactivate`). The sender for an
// unvalidated address stays inactive, and the next Status from that address shows what it is still missing.
//
// Read `trySend`, `repair`, `flush` and `onReport` first. Then continue with the parts of `Traffic`, in their order.

import { INITIAL_WINDOW_BYTES } from '../../peers/congestion.js';
import { type Neighbor, NeighborFlag } from '../../peers/neighbor.js';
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
import { Checkpoints } from './checkpoints.js';
import { isRecordReport, PacketSequence, queueKindOf } from './packet-sequence.js';
import { RumorSequence } from './rumor-sequence.js';
import { SendWindow } from './send-window.js';
import { type MissingRangeFilter, type ProgressQuery, rumorSize, Sender } from './sender.js';

/** Interval at which a rumor that is being read from disk is requested again, in milliseconds. */
const DISK_RETRY_MS = 2;
/** Time without traffic after which the sender releases its queues and its window, as a multiple of `ackTimeout`. */
const IDLE_TIMEOUT_FACTOR = 5;
/** Bound on the number of a sender's first checkpoint, which keeps the numbers short on the wire. */
const MAX_FIRST_CHECKPOINT = 2 ** 20;
/** Maximum number of bytes in flight for which a Status alone justifies a retransmission. */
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

/** The kinds of traffic that take turns in the window. `bestEffort` is for private messages that are never resent. */
const TURNS = ['rumors', 'private', 'routeAck', 'searchReply', 'dataRequest', 'dataReply', 'bestEffort'] as const;

/** The state of an active sender. Most senders of a large network never need it. */
interface Traffic {
  /** Decides when the sender may send. */
  readonly window: SendWindow;
  /** Matches reports to checkpoints. */
  readonly checkpoints: Checkpoints;
  /** The stream. */
  readonly rumors: RumorSequence;
  /** The numbered packets. */
  readonly packets: PacketSequence;
  /** A progress query that waits until it is answerable. */
  query: ProgressQuery | undefined;
  /** Index of the entry of `TURNS` that goes next. */
  turn: number;
  /** Whether the last flush may have left traffic waiting for the window. */
  isBlocked: boolean;
  /** Time of the last report, or of the last new traffic while no checkpoint was unanswered. */
  activeAt: number;
}

/** Sends to one Peerster neighbor under congestion control. */
export class PeersterSender extends Sender implements Timer {
  private traffic: Traffic | undefined;
  /** The event-loop iteration in which the last rumor was sent. The rumors of one iteration share datagrams. */
  private chargedIteration = -1;
  /** Starts from the clock, so that a late report for a closed sender is unlikely to match a new checkpoint. */
  private nextCheckpointNumber = 1 + (Math.floor(this.parts.context.now) % MAX_FIRST_CHECKPOINT);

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

  // Timeouts, in milliseconds.

  get probeTimeout(): number {
    const { minRetransmitTimeout, initialRetransmitTimeout } = this.parts.settings;
    return Math.max(minRetransmitTimeout, this.rtt?.probeTimeout ?? initialRetransmitTimeout);
  }

  /** The `ackTimeout` setting, or the measured probe timeout if that is longer. */
  override get ackTimeout(): number {
    const { rtt } = this;
    return Math.max(super.ackTimeout, rtt !== undefined && rtt.hasSample ? rtt.probeTimeout : 0);
  }

  /**
   * Time without a report or progress after which the sender discards queued data. It is long even on a fast path,
   * because the path may have become much slower since it was last measured.
   */
  get stallTimeout(): number {
    return Math.max(MAX_RESPONSE_DELAY_MS, IDLE_TIMEOUT_FACTOR * this.ackTimeout);
  }

  // Activation.

  /** Schedules a flush, and returns the state to which the caller adds its traffic. */
  private activate(): Traffic {
    const traffic = (this.traffic ??= this.createTraffic());
    // If new traffic always counted, a steady publisher would never give up on a neighbor that has stopped answering.
    if (!traffic.checkpoints.isAwaitingReport) traffic.activeAt = this.parts.context.now;
    this.host.wake(this);
    return traffic;
  }

  private createTraffic(): Traffic {
    const { parts } = this;
    const rtt = (this.neighbor.rtt ??= new RoundTripTime(parts.settings.initialRetransmitTimeout));
    const window = new SendWindow(parts.context, rtt, this);
    const rumors = new RumorSequence(parts, this, window);
    const packets = new PacketSequence(parts, this.peer, window, this.host.pool);
    const checkpoints = new Checkpoints(parts, this, window, rumors, packets);
    return { window, checkpoints, rumors, packets, query: undefined, turn: 0, isBlocked: false, activeAt: 0 };
  }

  /** Returns the time at which an idle sender releases its queues, or a waiting sender gives up on its neighbor. */
  private findDeactivationTime({ activeAt, checkpoints, window, isBlocked }: Traffic): number {
    const isWaiting = checkpoints.isAwaitingReport || window.congestion.bytesInFlight > 0 || isBlocked;
    return activeAt + (isWaiting ? this.stallTimeout : IDLE_TIMEOUT_FACTOR * this.parts.settings.ackTimeout);
  }

  override close(): void {
    super.close();
    if (this.traffic !== undefined) this.deactivate(this.traffic);
    // A sender closes after each sparse message. Without its estimate, a tree neighbor would wait for the initial timeout
    // after every loss.
    if (this.rtt !== undefined && this.ackDelay === 0) this.forgetEstimate();
  }

  /** Discards the queues and the window. The neighbor's next Status reveals which rumors it is still missing. */
  private deactivate({ packets, window }: Traffic): void {
    this.parts.context.timers.disarm(this);
    this.traffic = undefined;
    packets.close();
    // The path may change before the sender is active again, so the next sample replaces the estimate.
    window.rtt.restart();
    // If the neighbor was paused for 20 s during the last sample, the next lost rumor would count as in transit for
    // even longer. An inactive sender takes no samples that could correct the estimate.
    if (window.rtt.probeTimeout > this.parts.settings.ackTimeout) this.forgetEstimate();
  }

  /** Discards the round-trip estimate, unless the keepalives of a member link keep it current. */
  private forgetEstimate(): void {
    const neighbor = this.parts.peers.find(this.peer);
    if (neighbor?.rtt !== undefined && !neighbor.is(NeighborFlag.memberLink)) neighbor.rtt = undefined;
  }

  override removeOrigin(origin: Origin): void {
    super.removeOrigin(origin);
    if (this.traffic === undefined) return;
    this.traffic.rumors.removeOrigin(origin);
    // The origin's bytes have left the window, so other origins may continue.
    this.host.wake(this);
  }

  // New rumors.

  override trySend(batch: RumorBatch, origin: Origin, isNew: boolean, wasStreamed: boolean): boolean {
    const nextId = (this.nextIds[origin.slot] ??= batch[0].id);
    const end = lastOf(batch).id + 1;
    // Rumors that arrived in a stream are part of a bulk transfer, which the neighbor may be getting from another node
    // too. They are queued so that the neighbor can refuse them.
    const needsGrant = wasStreamed && this.isValidated;
    if (!needsGrant && !this.belongsToStream(origin, batch[0].id))
      return super.trySend(batch, origin, isNew, wasStreamed);
    if (isNew && end > nextId) this.activate().rumors.queue.add(origin, nextId, end, wasStreamed ? 'relay' : 'push');
    return false;
  }

  /** Returns whether a rumor that was sent at once would overtake queued rumors of its origin, or duplicate one. */
  private belongsToStream(origin: Origin, id: number): boolean {
    const queue = this.traffic?.rumors.queue;
    return queue !== undefined && (queue.hasUnsent(origin) || id < queue.endOf(origin));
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

  /**
   * Charges a minimum for the first rumor of each iteration to a member. Small rumors that are published one by one
   * each take a datagram, and about 90 of them would fit in one window. A member that is short of CPU time pays per
   * datagram, so such a window would overload it.
   */
  override charge(rumor: Rumor): number {
    const startsDatagram = this.chargedIteration !== this.host.iteration && this.neighbor.is(NeighborFlag.memberLink);
    this.chargedIteration = this.host.iteration;
    return Math.max(super.charge(rumor), startsDatagram ? MIN_DATAGRAM_CHARGE_BYTES : 0);
  }

  private get usedBytes(): number {
    return this.traffic?.window.usedBytes ?? this.flightBytes;
  }

  // Requested rumors.

  sendFrom(origin: Origin, firstId: number): void {
    this.nextIds[origin.slot] ??= firstId;
    if (this.isValidated) this.activate().rumors.request(origin, firstId);
    else this.sendRangeAtOnce({ origin, from: firstId });
  }

  /** Sends a requested rumor without waiting for a grant, unless a copy is probably still in transit. */
  sendUngranted(origin: Origin, rumor: Rumor): void {
    const sentAt = this.flights.get(origin)?.sentAt(rumor.id) ?? Number.NEGATIVE_INFINITY;
    this.nextIds[origin.slot] ??= rumor.id;
    if (sentAt + this.probeTimeout <= this.parts.context.now) this.sendAndEmit(origin, rumor);
    this.armTimer();
  }

  // Missing ranges.

  repair(comparison: VectorComparison, filter: MissingRangeFilter | undefined): boolean {
    const { behind, status } = comparison;
    const isMissingOwnRumors = behind.some(({ origin }) => origin.name === this.neighbor.name);
    if (isEmptyVector(status) || isMissingOwnRumors) this.onPossibleDataLoss(behind);
    return behind.length > 0 && this.repairRanges(comparison, filter);
  }

  /** Sends or queues each missing range that `filter` leaves to this sender. Returns whether there was any. */
  private repairRanges({ behind, status }: VectorComparison, filter: MissingRangeFilter | undefined): boolean {
    const { isValidated } = this;
    // A grant takes one more round trip, but lets the neighbor choose one of the nodes that could send the rumors.
    const needsGrant = isValidated && this.exceedsInitialWindow(behind);
    const mayAwaitIds = this.parts.mode.mayRecoverOwnRumors && isEmptyVector(status);
    const ranges = behind.filter(({ origin }) => !filter?.onBehind(origin, this.peer, mayAwaitIds));
    for (const range of isValidated ? ranges : ranges.slice(0, MAX_UNVALIDATED_MISSING_RANGES)) {
      this.nextIds[range.origin.slot] = range.from;
      if (needsGrant || this.mustAwaitReport(range)) this.queueRange(range);
      else this.sendRangeAtOnce(range);
    }
    return ranges.length > 0;
  }

  /**
   * Returns whether missing ranges are too large to send at once, or are not all in memory. The bytes in flight are
   * allowed on top of the initial window, because the ranges normally include those rumors.
   */
  private exceedsInitialWindow(ranges: readonly MissingRange[]): boolean {
    let room = INITIAL_WINDOW_BYTES + this.flightBytes;
    for (const { origin, from } of ranges)
      for (let id = from; id < origin.nextId; id++) {
        const rumor = origin.get(id, 'cached');
        if (rumor === undefined || (room -= rumorSize(this.parts, rumor)) < 0) return true;
      }
    return false;
  }

  /** Returns whether even a small missing range is left to the stream, because the Status may not show a loss. */
  private mustAwaitReport({ origin, from }: MissingRange): boolean {
    const queue = this.traffic?.rumors.queue;
    // The stream is already sending this origin, so the missing rumors are probably queued or in transit.
    if (queue !== undefined && queue.endOf(origin) > 0) return true;
    const cursor = queue?.cursors.get(origin);
    // A report has confirmed rumors that the Status shows as missing. The report may have overtaken the Status.
    if (cursor !== undefined && from < cursor.peerNextId) return true;
    // A checkpoint asks about rumors whose flight has ended, for example by a timeout. The rumors may still be on a
    // slow path, but without their flight, `sendRangeAtOnce` would take them for unsent.
    if (cursor !== undefined && !cursor.isDone && !this.flights.has(origin)) return true;
    return this.isReceivingFromOthers(origin);
  }

  private queueRange({ origin, from }: MissingRange): void {
    if (this.isValidated) this.activate().rumors.queue.add(origin, from, origin.nextId, 'repair');
  }

  /** Sends the rumors of a missing range that are not in transit. Queues the range if a rumor cannot be sent now. */
  private sendRangeAtOnce(range: MissingRange): void {
    const { origin, from } = range;
    const lostBefore = this.parts.context.now - Math.min(this.ackTimeout, Math.max(this.minTimeout, this.probeTimeout));
    const flight = this.flights.get(origin);
    const { to } = sendableRange(this.parts, origin, from, this.peer);
    this.greet();
    for (let id = from; id < to; id++) {
      const sentAt = flight?.sentAt(id) ?? Number.NEGATIVE_INFINITY;
      if (sentAt > lostBefore) continue;
      // If many bytes are in flight, an overdue rumor may just be waiting in the queue of a slow path. More copies
      // would lengthen that queue and delay the keepalives, so a report must confirm the loss first.
      const isRetransmission = Number.isFinite(sentAt);
      const hasRoom = isRetransmission ? this.usedBytes <= MAX_BLINDLY_RESENT_BYTES : this.hasWindowSpace;
      const rumor = hasRoom ? origin.get(id) : undefined;
      const isSent = rumor !== undefined && this.sendAndEmit(origin, rumor);
      if (!isSent) return this.queueRange(range);
      this.armTimer();
    }
  }

  /**
   * Announces this node's capabilities once, in a Status without entries, so that the peer can batch its
   * acknowledgments. The few bytes that an unvalidated peer may receive are better spent on a rumor.
   */
  private greet(): void {
    if (this.neighbor.is(NeighborFlag.greeted) || !this.isValidated) return;
    this.neighbor.set(NeighborFlag.greeted, true);
    this.parts.context.outbox.send(this.parts.vector.withEntries([]), this.peer);
  }

  // Restarts of the neighbor.

  /**
   * Handles a version vector that is empty or, in the course mode, omits some of the neighbor's own rumors. The neighbor
   * B may have restarted without its data, or again before it had recovered its data. B then waits only briefly for the
   * rumors that it published before. If they come too late, B reuses their IDs in the course mode (I5), and publishes
   * its new epoch out of order in the default mode (T19).
   */
  private onPossibleDataLoss(behind: readonly MissingRange[]): void {
    const { context, mode } = this.parts;
    // Data that was sent while B was down may fill the window. Only a report frees the window, and after the backoff,
    // the next checkpoint can be a second away.
    if (this.traffic?.checkpoints.isAwaitingReport) this.solicitAck(context.now);
    if (!mode.mayRecoverOwnRumors) return;
    // `neighbor.stream` has the probe timeout from B's last checkpoint, which keeps out-of-order rumors from B in the
    // buffer for longer. If B's old rumor 2 stayed there, this node would accept it after B's new rumor 1.
    if (this.neighbor.stream !== undefined) this.neighbor.stream = undefined;
    // B is missing rumors that came through B, perhaps its own. The reply to this Status omits the rumors that the
    // strategy or the sender takes to be in transit. A checkpoint makes B request its own rumors
    // (`SequenceRecovery.onCheckpoint`), and `sendFrom` serves that request without consulting the strategy.
    if (this.isValidated && behind.some(({ origin }) => origin.nextHop === this.peer)) this.solicitAck(context.now);
  }

  override onPossibleRestart(checkpointAt: number): void {
    const hasDataInFlight = this.traffic?.checkpoints.isAwaitingReport || (this.flightBytes > 0 && this.isValidated);
    if (hasDataInFlight) this.solicitAck(checkpointAt);
  }

  // Numbered packets.

  /** Queues a packet, and sends it at once if nothing is waiting. */
  override enqueue(packet: BulkPacket): QueuedPacket | undefined {
    const bytes = this.parts.context.outbox.sizeOf(packet) + MAX_SEQUENCE_BYTES;
    // Nothing is queued for an unvalidated address, and a packet of nearly the maximum size has no room for a number.
    if (!this.isValidated || bytes > LIMITS.datagramBytes) return super.enqueue(packet);
    const { packets, window, isBlocked } = this.activate();
    // A reply with several file blocks saves CPU time, but it leaves in one burst and is not retransmitted. It is split
    // into single blocks unless it fits in the window and the path is likely to carry the burst.
    const allowsBurst = bytes <= INITIAL_WINDOW_BYTES || window.rtt.isShortAndLossless(this.parts.context.now);
    const mayStayWhole = allowsBurst && bytes <= window.congestion.window;
    if (packet.kind === 'dataReply' && packet.more.length > 0 && !mayStayWhole)
      return splitReply(packet).map((part) => this.enqueue(part))[0];
    const queued = packets.add(packet, bytes);
    if (!isBlocked) packets.sendTurn(queueKindOf(packet));
    // The caller reuses the memory of file blocks, so a packet that may still be sent needs its own copy.
    queued?.retain();
    return queued;
  }

  override get hasUnsentMessages(): boolean {
    return this.traffic?.packets.hasUnsent('private') === true;
  }

  override get hasUnconfirmedMessages(): boolean {
    return this.traffic?.packets.has('private') === true;
  }

  // Progress queries.

  /**
   * Postpones a query until the neighbor can confirm some of its messages (`isAnswerable`). If a query is already
   * waiting, the new query replaces it and is sent at once, because the neighbor may keep refusing the rumors.
   */
  query(query: ProgressQuery): void {
    if (this.traffic !== undefined && this.traffic.query === undefined) this.activate().query = query;
    else this.sendQuery(query);
  }

  private sendQuery({ number, origins, ranges }: ProgressQuery): void {
    const names = new Set([...ranges.map(({ origin }) => origin), ...origins.map(({ name }) => name)]);
    // `saved` lists the messages to confirm. `nextId`, `discarded` and `replica` have a meaning only in the answer.
    const questions = [...names].slice(0, MAX_CHECKPOINT_ENTRIES).map((origin) => ({
      origin,
      nextId: 0,
      saved: ranges.filter((range) => range.origin === origin),
      discarded: [],
    }));
    if (this.traffic !== undefined) this.traffic.query = undefined;
    const progress = { origins: questions, replica: '' };
    this.parts.context.outbox.send({ kind: 'checkpoint', number, entries: [], progress }, this.peer);
  }

  /**
   * Returns whether the query's first range, which is the oldest, has left the queue. The neighbor can then confirm at
   * least that range. Later queries ask again about the ranges that remain unconfirmed.
   */
  private isAnswerable({ ranges: [first] }: ProgressQuery, { queue }: RumorSequence): boolean {
    const origin = first && this.parts.rumors.find(first.origin);
    const cursor = origin && queue.cursors.get(origin);
    return first === undefined || cursor?.hasUnsent !== true || cursor.next > first.lastId;
  }

  // Flushing.

  /** Called by the timer that `flush` arms. */
  fire(): void {
    this.host.wake(this);
  }

  /** Sends what the window allows, and then a checkpoint if one is due. */
  flush(): void {
    const { now, timers } = this.parts.context;
    const { traffic } = this;
    if (traffic === undefined) return;
    const { window, checkpoints, rumors, query } = traffic;
    if (now >= this.findDeactivationTime(traffic)) return this.deactivate(traffic);
    traffic.packets.dropExpiredBestEffort();
    let sendAt = this.fillWindow(traffic);
    if (query !== undefined && this.isAnswerable(query, rumors)) this.sendQuery(query);
    if (now >= checkpoints.probeTimeoutAt) checkpoints.onProbeTimeout();
    if (checkpoints.isDue) this.sendCheckpoint();
    // Backfill goes out in the order of the log, so an origin can have to wait for others, unless its backfill delays a
    // new rumor (log-order.ts). If the checkpoint has moved a new rumor of Ann into the stream, Ann's lost backfill may
    // therefore be ready to go now. The window would otherwise stay unused until a timer or a report.
    if (rumors.queue.readyCount > 0 && !traffic.isBlocked && rumors.loading.size === 0)
      sendAt = this.fillWindow(traffic);
    const askAt = Math.min(window.checkpointAt, rumors.queue.reportDueAt, checkpoints.probeTimeoutAt);
    const dueAt = Math.min(this.findDeactivationTime(traffic), sendAt, askAt);
    // A flush that stopped at `MAX_FLUSH_BYTES` could continue now, but must let the event loop run first.
    timers.arm(this, Math.max(dueAt, Math.floor(now) + 1));
  }

  /** Sends until the window, the disk or `MAX_FLUSH_BYTES` stops the sender. Returns the time at which to continue. */
  private fillWindow(traffic: Traffic): number {
    const { now } = this.parts.context;
    const { window, rumors } = traffic;
    const limit = window.usedBytes + MAX_FLUSH_BYTES;
    // Rumors that were being read from disk during the last flush get another try.
    if (rumors.loading.size > 0) rumors.loading.clear();
    for (;;) {
      // Each turn can finish an origin, so the queue decides again which origins are ready.
      rumors.queue.planBackfill(window.congestion.window);
      if (!window.isOpen || window.usedBytes >= limit) break;
      const hasTakenTurn = this.trySendNext(traffic);
      if (!hasTakenTurn) break;
    }
    if (!window.isOpen) window.congestion.onBlocked(now);
    traffic.isBlocked = !window.isOpen || window.usedBytes >= limit;
    if (traffic.isBlocked) return window.readyAt;
    return rumors.loading.size > 0 ? now + DISK_RETRY_MS : Number.POSITIVE_INFINITY;
  }

  /** Gives one turn to the next kind of traffic that has something to send. Returns false if there is none. */
  private trySendNext(traffic: Traffic): boolean {
    const { packets, rumors } = traffic;
    if (packets.isIdle) return rumors.sendTurn();
    // Member records are urgent. An answer about history can tell the neighbor to skip to a later ID, so it precedes
    // the rumors that the neighbor can accept only after the skip.
    if (packets.sendTurn('members') || packets.sendTurn('history')) return true;
    return TURNS.some(() => {
      const kind = TURNS[traffic.turn] as (typeof TURNS)[number];
      traffic.turn = (traffic.turn + 1) % TURNS.length;
      return kind === 'rumors' ? rumors.sendTurn() : packets.sendTurn(kind);
    });
  }

  // Checkpoints and reports.

  /** Moves the rumors that were sent at once into the stream's count, and sends a checkpoint. */
  sendCheckpoint(): void {
    const { rumors, checkpoints } = this.traffic as Traffic;
    if (this.flightBytes > 0)
      for (const flight of this.flights.values()) rumors.adopt(flight, this.nextIdOf(flight.origin));
    this.flightBytes = 0;
    checkpoints.send(this.nextCheckpointNumber++);
  }

  /** A rumor that was sent at once is overdue after a probe timeout plus the time that its acknowledgment may wait. */
  protected solicitAckAt(sentAt: number): number {
    if (this.flightBytes === 0 || !this.isValidated) return Number.POSITIVE_INFINITY;
    const { ackDelay } = this;
    const isTreeNeighbor = ackDelay > 0;
    if (!this.asksAboutOverdueRumors(isTreeNeighbor)) return Number.POSITIVE_INFINITY;
    // A tree neighbor acknowledges with tree entries. While there is no load, it collects them until one interval after
    // its previous batch. If that batch is still in transit, its arrival postpones the result.
    const previousBatchAt = Math.min(this.neighbor.tree?.receivedAt ?? sentAt, sentAt);
    const batchDelay = isTreeNeighbor && !this.host.isLoaded ? previousBatchAt + TREE_UPDATE_INTERVAL_MS - sentAt : 0;
    // A checkpoint or a report restarts the wait. A rumor stays in its flight after a checkpoint has asked about it, so
    // its `sentAt` would otherwise make each later rumor overdue at once.
    const askedAt = this.traffic?.checkpoints.unanswered.at(-1)?.sentAt ?? this.traffic?.activeAt ?? sentAt;
    return Math.max(askedAt, sentAt) + this.probeTimeout + Math.max(ackDelay, batchDelay);
  }

  /** Returns whether an overdue acknowledgment is worth a checkpoint, which makes the sender active. */
  private asksAboutOverdueRumors(isTreeNeighbor: boolean): boolean {
    // A tree flips no coin after a timeout, so only anti-entropy would repair the loss of the neighbor's only copy.
    if (isTreeNeighbor && !this.isSilent) return true;
    // One lost datagram can hold up several rumors.
    if (this.isBusy) return true;
    // After a timeout, or with more than a datagram in flight, the path may be slower than `ackTimeout`. Each Status
    // would then cause further copies of rumors that are still in transit, until a report has measured the path.
    const mayBeSlow = this.hasEverTimedOut || this.flightBytes > STANDARD_BUNDLE_BYTES;
    if (mayBeSlow && !this.isSilent) return true;
    // Without membership, mongering leaves the loss of a few small rumors to its coin and to anti-entropy, as in the course.
    return this.neighbor.is(NeighborFlag.memberLink);
  }

  protected solicitAck(at: number): void {
    this.activate().window.requestCheckpoint(at);
  }

  override onReport(report: Checkpoint): void {
    const { traffic } = this;
    if (traffic === undefined) return;
    const { now } = this.parts.context;
    const { checkpoints, packets, window } = traffic;
    // The neighbor reports a packet of member records as soon as it arrives, without a checkpoint.
    if (isRecordReport(report)) packets.onRecordReport(report.packets ?? []);
    else {
      const checkpoint = checkpoints.findAnswered(report);
      if (checkpoint === undefined) return;
      this.isSilent = false;
      this.onHeard(now);
      checkpoints.resolve(checkpoint, report);
    }
    checkpoints.onPathConfirmed();
    traffic.activeAt = now;
    // The end of a member link clears `neighbor.rtt`, even if the peer stays configured and this sender stays active.
    // The timeouts read that field, so they would ignore the window's samples from then on.
    this.neighbor.rtt = window.rtt;
    this.host.wake(this);
  }

  /**
   * Applies the next ID that a report states for an origin, and passes the acknowledged rumors to the strategy.
   *
   * @param last The last queued rumor, if all queued rumors have just arrived. It stands for all of them, so that
   *   mongering flips one coin for the transfer.
   */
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
   * Sends the full version vector if possible, because it also serves as anti-entropy. A vector that is too large is
   * reduced to the acknowledged and the recently changed origins. Under load, the Status lists only the acknowledged
   * origins, because the peer would take the rumors of other origins that are still in transit for missing.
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
    const { window, checkpoints, rumors, packets, isBlocked } = this.traffic;
    invariant(this.isValidated, 'nothing is queued for an unvalidated address', { peer });
    packets.checkInvariants();
    rumors.checkInvariants(checkpoints.unanswered.map(({ listing }) => listing));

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
      checkpoints.isAwaitingReport || Number.isFinite(window.checkpointAt) || packets.recordsInFlight.length > 0;
    invariant(counted === 0 || expectsReport, 'a report will free the bytes in flight', { peer, counted });
  }
}

/** Returns whether a Status says that its sender has no rumors at all. */
function isEmptyVector({ scope, want }: Status): boolean {
  return scope.kind === 'all' && want.length === 0;
}
