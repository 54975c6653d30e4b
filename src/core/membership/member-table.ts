// Membership by link state, after OSPF (RFC 2328) and DNCP (RFC 7787). See section V of docs/reference/protocol.md.
//
// Each member publishes one record, which describes only the member itself and lists its links. A link counts if the
// records at both ends list it. A member is alive while a path of such links leads to it. No node declares another
// node dead, so a node with a faulty network cannot evict healthy members.
//
// Flooding: a new record is queued for every other neighbor and sent reliably (record-sender.ts). The table sends, and
// searches the graph, at most once per `BATCH_INTERVAL_MS`. Only the records of live members and departures are
// forwarded, so the record of a dead member never reaches a node that has forgotten it.
//
// Repair: keepalives carry a hash of the live records. On a new link, and if the hashes keep differing, a node sends a
// summary with one hash per range of epochs. The neighbor responds with its records in the ranges that differ.
//
// States of a name (member-list.ts):
//
//   (unlisted) -> alive    an epoch of the name is live
//   alive -> failed        the epoch has been unreachable for `failureDelay`; its record is now stale
//   failed -> alive        the epoch is live again, or another epoch of the name is live
//   alive, failed -> left  the epoch's record announces a departure
//   failed, left -> (unlisted)  after `memberExpiry`
//
// When a partition heals, the stale records of the other side connect before their replacements arrive, and can lead to
// members that have died meanwhile. A stale record therefore becomes live only after it has been reachable for
// `failureDelay`. A newer record needs no such delay.
//
// Name conflicts: if two epochs of a name stay live for one detection time, both publish their uptimes, which do not
// depend on wall clocks. The earlier starter keeps publishing new records, and the later starter leaves when it
// receives one. A member's published uptime never decreases, so at most one of the two leaves. Reachability alone proves
// nothing: the previous epoch of a restarted node stays reachable for longer if one of its neighbors crashes too.
//
// Forced leave: on request, a node publishes the departure of a member that is not alive. If the member is running after
// all, it replaces that record like any other record that it did not publish.
//
// Invariant: `unsettled` contains every entry whose state may change without a further packet or link change.

import { epochOf } from '../protocol/epoch.js';
import { invariant } from '../protocol/invariant.js';
import { LIMITS } from '../protocol/limits.js';
import { type MemberRecord, type MemberUpdate, type Tags } from '../protocol/member.js';
import type { Connections, Peer } from '../protocol/peer.js';
import type { Timer } from '../protocol/timers.js';
import type { LinkedMember, LinkState, LinkStateListener, MembershipContext } from './link-state.js';
import { LocalHealth } from './local-health.js';
import { MemberList, type StateChange, stateAfter } from './member-list.js';
import { RecordSender } from './record-sender.js';
import { type MemberEntry, RecordStore } from './record-store.js';
import { compareRecords, infoOf, isUpdated, startedLater } from './records.js';

/** Minimum interval between batches, in milliseconds. A change after a quiet period is sent at once. */
const BATCH_INTERVAL_MS = 50;
/** Maximum time that a leaving node waits for acknowledgments, in milliseconds. */
const LEAVE_TIMEOUT_MS = 500;
/** Time for which an unreachable record that is not listed is kept, in milliseconds. It may yet become connected. */
const UNLISTED_EXPIRY_MS = 60_000;
/** Minimum interval between scans for expired records, in milliseconds. */
const EXPIRY_INTERVAL_MS = 250;
/**
 * Amount by which a sequence number may exceed the Unix time in milliseconds. A fixed maximum would let one forged
 * record silence a member forever. This maximum grows, so the member can always publish a higher number.
 */
const SEQUENCE_MARGIN = 2 ** 32;
/**
 * Number of detection times for which a joiner retries if no member with a link to the name's owner has refused it. A
 * crashed owner stays reachable for up to one more `linkTimeout` for each member on the path that crashes too.
 */
const SECONDHAND_DETECTION_TIMES = 3;
/**
 * A forced departure has the next multiple of this number as its sequence number. It thus also replaces the member's
 * last records, which may have reached only some nodes.
 */
const FORCED_SEQUENCE_STEP = 2 ** 24;

const NEVER = Number.POSITIVE_INFINITY;

/** The records of all members, and the states that follow from them. */
export class MemberTable implements LinkState, Timer {
  listener: LinkStateListener | undefined;
  readonly members: MemberList;
  /** Whether the neighbors have acknowledged this node's departure, or have had enough time to do so. */
  hasLeft = false;
  private readonly store: RecordStore;
  private readonly health: LocalHealth;
  private readonly senders = new Map<Peer, RecordSender>();
  private readonly unsettled = new Set<MemberEntry>();
  /** The cached value of `reachable`. */
  private liveRecords: readonly MemberRecord[] | undefined;

  // Monotonic times, in milliseconds.
  private lastBatchAt = -NEVER;
  private nextBatchAt = NEVER;
  private nextExpiryAt = NEVER;
  private leaveDeadline = NEVER;
  private defendedAt = -NEVER;
  private uptimePublishedAt = -NEVER;
  private readonly startedAt: number;
  private firstRefusalAt: number | undefined;

  constructor(
    private readonly context: MembershipContext,
    readonly connections: Connections,
    tags: Tags,
  ) {
    const own: MemberRecord = {
      name: context.name,
      epoch: epochOf(context.origin),
      uptime: 0,
      sequence: 1,
      address: connections.address,
      tags,
      neighbors: [],
      choosesNeighbors: false,
      departure: undefined,
    };
    this.startedAt = context.now;
    this.store = new RecordStore(own, context.now);
    this.members = new MemberList(context, this.store);
    this.health = new LocalHealth(context.settings.linkTimeout);
  }

  get self(): MemberRecord {
    return this.store.self.record;
  }

  get hash(): number {
    return this.store.hash >>> 0;
  }

  get reachable(): readonly MemberRecord[] {
    this.liveRecords ??= this.store
      .listLive()
      .slice(1)
      .map(({ record }) => record);
    return this.liveRecords;
  }

  recordOf(epoch: string): MemberRecord | undefined {
    return this.store.find(epoch)?.record;
  }

  isReachable(epoch: string): boolean {
    const entry = this.store.find(epoch);
    return entry !== undefined && this.store.isReachable(entry);
  }

  /** Returns the neighbor on a shortest path to a member, or undefined if no path leads to the member. */
  nextHopTo(name: string): Peer | undefined {
    this.search();
    const entry = this.members.ownerOf(name);
    const vertex = entry && this.store.graph.firstHopTo(entry.vertex);
    if (vertex === undefined) return undefined;
    const { epoch } = this.store.at(vertex).record;
    for (const { neighbor } of this.senders.values()) if (neighbor.epoch === epoch) return neighbor.peer;
    return undefined;
  }

  onLinkUp(neighbor: LinkedMember): void {
    const sender = new RecordSender(this.context, neighbor);
    this.senders.set(neighbor.peer, sender);
    this.firstRefusalAt = undefined;
    if (this.senders.size > LIMITS.memberLinks) this.context.outbox.onLimit?.('memberLinks');
    this.publishLinks();
    this.queueMissedDepartures(sender);
  }

  onLinkDown({ peer }: LinkedMember): void {
    if (this.senders.delete(peer)) this.publishLinks();
  }

  onNeighborHash(peer: Peer, hash: number): void {
    const sender = this.senders.get(peer);
    if (sender === undefined) return;
    sender.resume(); // A link that has given up on its packets gets no further report.
    const { now, settings } = this.context;
    if (hash === this.hash || !sender.isIdle) sender.differsSince = undefined;
    else if (sender.differsSince === undefined) sender.differsSince = now;
    // A single difference usually means only that a record is on its way.
    else if (now - sender.differsSince >= settings.keepaliveInterval / 2) {
      sender.differsSince = undefined;
      sender.isSummaryDue = true;
      this.scheduleBatch();
    }
  }

  onTimer(dueAt: number): void {
    const { now, settings } = this.context;
    const lost = this.health.measure(dueAt, now);
    if (lost < 1) return;
    // The limit ensures that a node that hardly runs still reports failures.
    for (const entry of this.unsettled)
      if (entry.lostTime < settings.linkTimeout) entry.lostTime += Math.floor(Math.min(lost, now - entry.since));
  }

  update(changes: Partial<Pick<MemberRecord, 'address' | 'choosesNeighbors' | 'tags'>>): void {
    const before = this.self;
    const after = { ...before, ...changes };
    const isVisible = isUpdated(before, after);
    if (this.isLeaving || (!isVisible && after.choosesNeighbors === before.choosesNeighbors)) return;
    this.publish(changes);
    if (isVisible) this.members.onUpdated(this.store.self);
  }

  findRival(name: string, epoch: string, address: string): MemberRecord | undefined {
    const owner = this.members.ownerOf(name);
    if (owner === undefined || !owner.isLive) return undefined;
    // Two running nodes cannot have one address, so a joiner at the owner's address is its successor.
    return owner.record.epoch !== epoch && owner.record.address !== address ? owner.record : undefined;
  }

  onNameRefused(address: string, isFirsthand: boolean): void {
    this.firstRefusalAt ??= this.context.now;
    const timeout = this.detectionTime * (isFirsthand ? 1 : SECONDHAND_DETECTION_TIMES);
    if (this.context.now - this.firstRefusalAt >= timeout) this.yieldName(address);
  }

  /** Publishes whether this node is about to leave. */
  setDraining(isDraining: boolean): void {
    if (!this.isLeaving) this.publish({ isDraining: isDraining || undefined });
  }

  /** Publishes this node's departure. Does nothing if the node is already leaving. */
  leave(departure: NonNullable<MemberRecord['departure']> = 'left'): void {
    if (this.isLeaving) return;
    this.publish({ departure, neighbors: [] });
    this.leaveDeadline = this.context.now + LEAVE_TIMEOUT_MS;
    this.members.change(this.store.self, departure);
    this.listener?.onLeaving();
    this.finishLeaving();
  }

  /** Publishes the departure of another member, whose record this node may have forgotten. */
  forceLeave({ name, epoch, address }: Pick<MemberRecord, 'name' | 'epoch' | 'address'>): void {
    const known = this.store.find(epoch);
    if (known === undefined) this.makeRoom();
    const last = known?.record ?? { name, epoch, address, uptime: 0, sequence: 0, tags: {}, choosesNeighbors: true };
    const sequence = (Math.floor(last.sequence / FORCED_SEQUENCE_STEP) + 1) * FORCED_SEQUENCE_STEP;
    const entry = this.accept({ ...last, sequence, neighbors: [], isDraining: undefined, departure: 'left' }, known);
    this.settle(entry, this.context.now);
  }

  /** Processes records or a summary. Packets from nodes without a link are ignored. */
  receive({ records, summary }: MemberUpdate, from: Peer): void {
    const sender = this.senders.get(from);
    if (sender === undefined || this.hasLeft) return;
    for (const record of records) this.receiveRecord(record, sender);
    if (summary.length === 0) return;
    sender.receivedSummary = summary;
    this.scheduleBatch();
  }

  /** Continues after a neighbor has reported which packets it has received. */
  onReport(from: Peer): void {
    this.senders.get(from)?.resume();
    this.finishLeaving();
  }

  fire(now: number): void {
    // The overlay also reports stalls, but its timer may fire after this one.
    this.onTimer(this.nextBatchAt);
    if (now >= this.nextBatchAt) this.runBatch(now);
    if (now >= this.nextExpiryAt) this.removeExpired(now);
    this.finishLeaving();
    this.arm();
  }

  get isLeaving(): boolean {
    return this.self.departure !== undefined;
  }

  private get detectionTime(): number {
    return this.context.settings.linkTimeout + this.context.settings.failureDelay;
  }

  private publishLinks(): void {
    if (this.isLeaving) return this.scheduleBatch();
    // The oldest links come first, so a node with too many links lists the same ones every time.
    const epochs = [...this.senders.values()].slice(0, LIMITS.memberLinks).map(({ neighbor }) => neighbor.epoch);
    this.publish({ neighbors: [...new Set(epochs)].sort() });
  }

  private publish(changes: Partial<MemberRecord>): void {
    this.store.replace(this.store.self, { ...this.self, sequence: this.self.sequence + 1, ...changes });
    this.flood(this.store.self);
    this.scheduleBatch();
  }

  private flood(entry: MemberEntry): void {
    for (const sender of this.senders.values()) if (sender.neighbor.peer !== entry.source) sender.queue.add(entry);
    entry.source = undefined;
  }

  /** Queues the departures that a new neighbor may have missed while it was cut off. Summaries do not cover them. */
  private queueMissedDepartures(sender: RecordSender): void {
    const known = this.store.find(sender.neighbor.epoch);
    const cutOffAt = known === undefined || known.isLive ? this.context.now : known.since;
    for (const entry of this.store.unreachable) {
      const { departure, sequence } = entry.record;
      if (departure === undefined) continue;
      // A neighbor that has restarted may have stored the address of a member that was forced to leave meanwhile.
      const isForced = sequence % FORCED_SEQUENCE_STEP === 0 && this.members.listingOf(entry) !== undefined;
      if (isForced || entry.since >= cutOffAt - 2 * this.detectionTime) sender.queue.add(entry);
    }
  }

  private receiveRecord(record: MemberRecord, sender: RecordSender): void {
    const { outbox, wallTime } = this.context;
    const from = sender.neighbor.peer;
    const entry = this.store.find(record.epoch);
    const order = entry === undefined ? 1 : compareRecords(record, entry.record);
    if (entry !== undefined && order <= 0) {
      if (order === 0) sender.queue.delete(entry);
      // Flooding and repair would never correct the neighbor, because they skip records that are not live.
      else if (!entry.isLive) {
        sender.queue.add(entry);
        this.scheduleBatch();
      }
    } else if (!infoOf(record).isValid || record.sequence > wallTime + SEQUENCE_MARGIN)
      outbox.emit({ kind: 'dropped', reason: 'malformed', from, bytes: 0 });
    // This node did not publish the record. A higher sequence number replaces the forgery everywhere.
    else if (entry === this.store.self) this.publish({ sequence: record.sequence + 1 });
    else if (entry !== undefined || this.makeRoom()) this.accept(record, entry, sender);
  }

  /** Stores and floods a new record of another member. `sender` is unset if this node has created the record. */
  private accept(record: MemberRecord, known: MemberEntry | undefined, sender?: RecordSender): MemberEntry {
    const { now } = this.context;
    const entry = known ?? this.store.add(record, now);
    if (known === undefined) this.scheduleExpiry(now + UNLISTED_EXPIRY_MS);
    else {
      const before = entry.record;
      if (before.name !== record.name) this.members.forget(entry);
      this.store.replace(entry, record);
      sender?.queue.delete(entry);
      if (record.departure === undefined && isUpdated(before, record)) this.members.onUpdated(entry);
    }
    if (entry.isStale) {
      entry.since = Math.floor(now);
      entry.lostTime = 0;
    }
    entry.isStale = false;
    entry.source = sender?.neighbor.peer;
    if (record.departure !== undefined) this.listener?.onDeparture(record.epoch);
    // A record is forwarded even if it disconnects its member, so that the member can refute a forgery in time.
    if (entry.isLive || record.departure !== undefined) this.flood(entry);
    this.liveRecords = undefined;
    this.unsettled.add(entry);
    this.scheduleBatch();
    if (this.hasLostNameTo(entry)) this.yieldName(record.address);
    return entry;
  }

  /** Returns whether there is room for another record, after evicting an unreachable one if necessary. */
  private makeRoom(): boolean {
    if (this.store.size < LIMITS.memberRecords) return true;
    this.context.outbox.onLimit?.('memberRecords');
    for (const entry of this.store.unreachable) {
      if (this.members.stateOf(entry) === 'alive') continue;
      this.remove(entry);
      return true;
    }
    return false;
  }

  private remove(entry: MemberEntry): void {
    this.members.forget(entry);
    this.store.remove(entry);
    this.unsettled.delete(entry);
    for (const { queue } of this.senders.values()) queue.delete(entry);
  }

  private scheduleBatch(at = this.context.now): void {
    const due = Math.max(at, this.lastBatchAt + BATCH_INTERVAL_MS);
    if (due >= this.nextBatchAt || this.hasLeft) return;
    this.nextBatchAt = due;
    this.context.timers.armBy(this, due);
  }

  private scheduleExpiry(at: number): void {
    this.nextExpiryAt = Math.min(this.nextExpiryAt, at);
  }

  private arm(): void {
    const next = Math.min(this.nextBatchAt, this.nextExpiryAt, this.leaveDeadline);
    this.context.timers.arm(this, this.hasLeft ? NEVER : next);
  }

  /** Updates the states, and then sends what is due on each link. */
  private runBatch(now: number): void {
    this.lastBatchAt = now;
    this.nextBatchAt = NEVER;
    this.search();
    for (const entry of this.unsettled) {
      if (this.isLeaving) break;
      const recheckAt = this.settle(entry, now);
      if (recheckAt === undefined) this.unsettled.delete(entry);
      else this.scheduleBatch(recheckAt);
    }
    for (const sender of this.senders.values()) {
      this.answerSummary(sender);
      sender.sendQueued();
      if (sender.isSummaryDue) sender.sendSummary(this.store.rangeHashes);
    }
  }

  /** Brings reachability up to date. A leaving node has no links in the graph, and keeps its last view. */
  private search(): void {
    if (this.isLeaving) return;
    this.store.search(this.context.now, (entry) => {
      this.setLive(entry, this.store.isReachable(entry) && !entry.isStale);
      if (!entry.isLive) this.scheduleExpiry(entry.since + UNLISTED_EXPIRY_MS);
      this.unsettled.add(entry);
    });
  }

  private setLive(entry: MemberEntry, isLive: boolean): void {
    this.store.setLive(entry, isLive);
    this.liveRecords = undefined;
    if (isLive && entry.source !== undefined) this.flood(entry);
  }

  private answerSummary(sender: RecordSender): void {
    const { receivedSummary: theirs } = sender;
    const ours = this.store.rangeHashes;
    sender.receivedSummary = undefined;
    if (theirs === undefined || theirs.every((hash, range) => hash === ours[range])) return;
    for (const entry of this.store.listLive()) {
      const { range } = infoOf(entry.record);
      if (theirs[range] !== ours[range]) sender.queue.add(entry);
    }
  }

  /**
   * Applies the state change that is due for an entry, if any.
   *
   * @returns The time at which to check the entry again, Infinity to check it in every batch, or undefined if the entry
   *   is settled.
   */
  private settle(entry: MemberEntry, now: number): number | undefined {
    const { departure } = entry.record;
    const state = this.members.stateOf(entry);
    const dueAt = entry.since + this.context.settings.failureDelay;
    if (departure !== undefined) {
      if (state === 'alive' || state === 'failed') this.change(entry, departure);
      return undefined;
    }
    if (!this.store.isReachable(entry)) {
      if (entry.isStale) return undefined;
      const failsAt = dueAt + entry.lostTime + Math.floor(this.health.margin);
      if (now < failsAt) return failsAt;
      entry.isStale = true;
      if (state === 'alive') this.change(entry, 'unreachable');
      return undefined;
    }
    if (entry.isStale && now < dueAt) return dueAt;
    entry.isStale = false;
    if (!entry.isLive) this.setLive(entry, true);
    if (state === undefined) return this.claimName(entry, now);
    if (state !== 'alive') this.change(entry, 'recovered');
    return undefined;
  }

  /** Lists a live entry, unless another live epoch has its name. Returns the same as `settle`. */
  private claimName(entry: MemberEntry, now: number): number | undefined {
    const owner = this.members.ownerOf(entry.record.name);
    if (owner === this.store.self) return this.defendName(entry, now);
    if (owner?.isLive === true) return NEVER;
    // Report the owner's departure first, if it arrived in the same batch.
    if (owner?.record.departure !== undefined) this.settle(owner, now);
    this.change(entry, owner === undefined ? 'joined' : 'restarted');
    if (owner !== undefined) this.scheduleExpiry(now + UNLISTED_EXPIRY_MS);
    return undefined;
  }

  /** Publishes the uptime for a rival epoch, and then proves that this node is running. Returns the same as `settle`. */
  private defendName(rival: MemberEntry, now: number): number {
    const hasPublishedUptime = this.uptimePublishedAt >= rival.since;
    if (hasPublishedUptime && startedLater(this.self, rival.record)) return NEVER;
    const interval = this.context.settings.keepaliveInterval / 4;
    const dueAt = Math.max(rival.since + this.detectionTime, this.defendedAt + interval);
    if (now < dueAt) return dueAt;
    this.defendedAt = now;
    if (!hasPublishedUptime) this.uptimePublishedAt = now;
    this.publish({ uptime: Math.ceil(this.uptimePublishedAt - this.startedAt) });
    return now + interval;
  }

  /** Returns whether an entry whose record has just changed has the better claim to this node's name. */
  private hasLostNameTo({ record, isLive, since }: MemberEntry): boolean {
    if (record.name !== this.self.name || record.departure !== undefined || !isLive) return false;
    return this.uptimePublishedAt >= since && startedLater(this.self, record);
  }

  private change(entry: MemberEntry, reason: StateChange): void {
    const { now, settings } = this.context;
    const state = stateAfter(reason);
    this.members.change(entry, reason);
    if (state !== 'alive') this.scheduleExpiry(now + settings.memberExpiry);
    this.listener?.onMemberChanged(entry.record, state);
  }

  private removeExpired(now: number): void {
    let next = NEVER;
    for (const entry of this.store.unreachable) {
      if (this.members.stateOf(entry) === 'alive') continue;
      const listing = this.members.listingOf(entry);
      const expiresAt =
        listing === undefined
          ? entry.since + UNLISTED_EXPIRY_MS
          : listing.changedAt + this.context.settings.memberExpiry;
      if (expiresAt <= now) this.remove(entry);
      else next = Math.min(next, expiresAt);
    }
    this.nextExpiryAt = Math.max(next, now + EXPIRY_INTERVAL_MS);
  }

  /** Leaves because the member at `address` keeps this node's name. */
  private yieldName(address: string): void {
    if (this.isLeaving) return;
    this.leave('name-conflict');
    this.context.outbox.emit({ kind: 'join-refused', reason: 'name-in-use', address });
  }

  private finishLeaving(): void {
    if (!this.isLeaving || this.hasLeft) return;
    if (this.context.now < this.leaveDeadline && ![...this.senders.values()].every(({ isIdle }) => isIdle)) return;
    this.hasLeft = true;
    this.context.timers.disarm(this);
    this.listener?.onLeft();
  }

  checkInvariants(): void {
    const { store } = this;
    store.checkInvariants();
    if (this.isLeaving) return; // A leaving node keeps its last view.
    const timerAt = this.context.timers.deadlineOf(this);
    const batchAt = this.nextBatchAt;
    invariant(timerAt <= batchAt, 'a batch of records is sent when it is due', { batchAt, timerAt });
    for (const entry of store.entries) {
      if (entry === store.self || entry.record.departure !== undefined || this.unsettled.has(entry)) continue;
      const state = this.members.stateOf(entry);
      const isReachable = store.isReachable(entry);
      const isSettled = isReachable ? entry.isLive : entry.isStale && state !== 'alive';
      const values = { name: entry.record.name, state, isReachable };
      invariant(isSettled, 'a member whose state may still change is unsettled', values);
    }
  }
}
