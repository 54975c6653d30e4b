// Decides which members of a cluster are alive, although each node is in contact with just a few neighbors. The method
// is link state, after OSPF (RFC 2328) and DNCP (RFC 7787). See section V of docs/reference/extensions.md.
//
// Each member floods one record, which describes the member itself and lists its member links ("links" in this
// directory). Every node builds a graph from the links that the records at both ends list, and searches it. No node
// declares another node dead, so a node with a faulty network cannot evict healthy members. In the chain A - B - C:
//
//   1. C crashes. The last records are A: [B], B: [A, C] and C: [B].
//   2. B's link to C times out (overlay.ts), and B publishes the record B: [A].
//   3. A receives that record. C's record still lists B, but one end is not enough, so C is unreachable.
//   4. After `failureDelay`, in which C could have opened another link, A reports that C has failed.
//
// Terms:
//
//   entry      The latest record of one epoch, with what this node has derived from it (record-store.ts).
//   reachable  A path in the graph leads from this node to the entry.
//   since      The time at which the entry became reachable or unreachable, or at which its stale record was replaced.
//   stale      The entry has been unreachable for `failureDelay`, so this node may have missed newer records. It stays
//              stale until a newer record arrives, or until it has been reachable for `failureDelay`.
//   live       Reachable and not stale.
//   departure  A record that announces that its member has left.
//   owner      The entry that the member list (member-list.ts) shows under a name. Other entries are "unlisted".
//   batch      One pass that searches the graph, updates the member list and sends the queued records.
//   stall      In this file, time in which this node did not run, as shown by a late timer (local-health.ts).
//
// States of a name in the member list:
//
//   (none) -> alive          an epoch of the name is live
//   alive -> failed          the owner has become stale
//   failed, left -> alive    the owner is live again, or another live epoch replaces it
//   alive, failed -> left    the owner's departure has arrived
//   failed, left -> (none)   after `memberExpiry`
//
// Flooding can miss a neighbor, for example one whose link is new. Keepalives therefore carry a hash of the live
// records. On a new link, and if the hashes keep differing, a node sends a summary with one hash per range of epochs.
// The neighbor responds with its live records in the ranges that differ.
//
// Read `receiveRecord`, `runBatch` and `settle` first. link-state.ts documents the methods that the overlay calls, and
// name-claim.ts handles another member that has this node's name.
//
// Invariant: `unsettled` contains every entry whose state may change without a further packet or link change, apart
// from its expiry.

import { epochOf } from '../protocol/epoch.js';
import { invariant } from '../protocol/invariant.js';
import { LIMITS } from '../protocol/limits.js';
import { type MemberRecord, type MemberUpdate, type Tags } from '../protocol/member.js';
import type { Connections, Peer } from '../protocol/peer.js';
import type { Timer } from '../protocol/timers.js';
import type { LinkedMember, LinkState, LinkStateListener, MembershipContext } from './link-state.js';
import { LocalHealth } from './local-health.js';
import { MemberList, type StateChange, stateAfter } from './member-list.js';
import { detectionTimeOf, NameClaim } from './name-claim.js';
import { RecordSender } from './record-sender.js';
import { type MemberEntry, RecordStore } from './record-store.js';
import { compareRecords, FORCED_SEQUENCE_STEP, infoOf, isForcedDeparture, isUpdated } from './records.js';

/** Minimum interval between batches, in milliseconds. A change after a quiet period is sent at once. */
const BATCH_INTERVAL_MS = 50;
/** Maximum time that a leaving node waits for acknowledgments, in milliseconds. */
const LEAVE_TIMEOUT_MS = 500;
/** Time for which an unreachable, unlisted entry is kept, in milliseconds. A later record may still connect it. */
const UNLISTED_EXPIRY_MS = 60_000;
/** Minimum interval between scans for expired records, in milliseconds. */
const EXPIRY_INTERVAL_MS = 250;
/**
 * Amount by which a sequence number may exceed the Unix time in milliseconds. With a fixed maximum, a member could
 * never replace a forged record that has the highest number. This maximum grows, so a higher number becomes available.
 */
const SEQUENCE_MARGIN = 2 ** 32;

const NEVER = Number.POSITIVE_INFINITY;

/** When to check an entry again: at a time in milliseconds, in each batch that runs anyway, or after it has changed. */
type NextCheck = number | 'every-batch' | 'settled';

/** The records of all members, and the states that follow from them. */
export class MemberTable implements LinkState, Timer {
  listener: LinkStateListener | undefined;
  readonly members: MemberList;
  /** Whether the neighbors have acknowledged this node's departure, or have had enough time to do so. */
  hasLeft = false;
  private readonly store: RecordStore;
  private readonly health: LocalHealth;
  private readonly nameClaim: NameClaim;
  /** The queue of outgoing records for each link, with the oldest link first. */
  private readonly recordSenders = new Map<Peer, RecordSender>();
  /** The entries that the next batch passes to `settle`. */
  private readonly unsettled = new Set<MemberEntry>();
  /** The cached value of `reachable`. */
  private liveRecords: readonly MemberRecord[] | undefined;

  // Monotonic times, in milliseconds.
  private lastBatchAt = Number.NEGATIVE_INFINITY;
  private nextBatchAt = NEVER;
  private nextExpiryAt = NEVER;
  private leaveDeadline = NEVER;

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
    this.store = new RecordStore(own, context.now);
    this.members = new MemberList(context, this.store);
    this.health = new LocalHealth(context.settings.linkTimeout);
    this.nameClaim = new NameClaim(context, this.store.self, (uptime) => this.publish({ uptime }));
  }

  // Queries.

  get self(): MemberRecord {
    return this.store.self.record;
  }

  get isLeaving(): boolean {
    return this.self.departure !== undefined;
  }

  get hash(): number {
    return this.store.hash >>> 0;
  }

  /** The records of the other live members, nearest first. Unlike `isReachable`, the list leaves out stale entries. */
  get reachable(): readonly MemberRecord[] {
    this.liveRecords ??= this.store
      .listLive()
      .slice(1) // The nearest entry is this node.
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
    this.updateReachability();
    const entry = this.members.ownerOf(name);
    const vertex = entry && this.store.graph.firstHopTo(entry.vertex);
    if (vertex === undefined) return undefined;
    const { epoch } = this.store.at(vertex).record;
    for (const { neighbor } of this.recordSenders.values()) if (neighbor.epoch === epoch) return neighbor.peer;
    return undefined;
  }

  findRival(name: string, epoch: string, address: string): MemberRecord | undefined {
    const owner = this.members.ownerOf(name);
    if (owner === undefined || !owner.isLive) return undefined;
    // Two running nodes cannot have one address, so a joiner at the owner's address is the owner after a restart.
    return owner.record.epoch !== epoch && owner.record.address !== address ? owner.record : undefined;
  }

  // This node's own record.

  onLinkUp(neighbor: LinkedMember): void {
    const sender = new RecordSender(this.context, neighbor);
    this.recordSenders.set(neighbor.peer, sender);
    this.nameClaim.onAccepted();
    if (this.recordSenders.size > LIMITS.memberLinks) this.context.outbox.onLimit?.('memberLinks');
    this.publishLinks();
    this.queueMissedDepartures(sender);
  }

  onLinkDown({ peer }: LinkedMember): void {
    if (this.recordSenders.delete(peer)) this.publishLinks();
  }

  update(changes: Partial<Pick<MemberRecord, 'address' | 'choosesNeighbors' | 'tags'>>): void {
    const before = this.self;
    const after = { ...before, ...changes };
    const needsEvent = isUpdated(before, after);
    if (this.isLeaving || (!needsEvent && after.choosesNeighbors === before.choosesNeighbors)) return;
    this.publish(changes);
    if (needsEvent) this.members.onUpdated(this.store.self);
  }

  /** Publishes whether this node is about to leave. */
  setDraining(isDraining: boolean): void {
    if (!this.isLeaving) this.publish({ isDraining: isDraining || undefined });
  }

  private publishLinks(): void {
    // A departure must list no links. The batch lets `fire` finish the leave if it was waiting just for a lost link.
    if (this.isLeaving) return this.scheduleBatch();
    // The oldest links come first, so a node with too many links lists the same ones every time.
    const listed = [...this.recordSenders.values()].slice(0, LIMITS.memberLinks);
    this.publish({ neighbors: [...new Set(listed.map(({ neighbor }) => neighbor.epoch))].sort() });
  }

  private publish(changes: Partial<MemberRecord>): void {
    this.store.replace(this.store.self, { ...this.self, sequence: this.self.sequence + 1, ...changes });
    this.flood(this.store.self);
    this.scheduleBatch();
  }

  // The records of other members.

  /** Processes records or a summary. Packets from nodes without a link are ignored. */
  receive({ records, summary }: MemberUpdate, from: Peer): void {
    const sender = this.recordSenders.get(from);
    if (sender === undefined || this.hasLeft) return;
    for (const record of records) this.receiveRecord(record, sender);
    if (summary.length === 0) return;
    sender.receivedSummary = summary;
    this.scheduleBatch();
  }

  /** Processes one record. `sender` is the outgoing queue for the neighbor from which the record has come. */
  private receiveRecord(record: MemberRecord, sender: RecordSender): void {
    const known = this.store.find(record.epoch);
    if (known === undefined) return this.receiveNewRecord(record, undefined, sender);
    const order = compareRecords(record, known.record);
    if (order > 0) this.receiveNewRecord(record, known, sender);
    else if (order === 0) sender.queue.delete(known);
    else if (!known.isLive) {
      // The neighbor is behind on a member that is not live, for example because it has missed the member's departure.
      // Summaries cover just the live records, so they would not correct the neighbor.
      sender.queue.add(known);
      this.scheduleBatch();
    }
  }

  /** Processes the first record of an epoch, or a record that is newer than the record in `known`. */
  private receiveNewRecord(record: MemberRecord, known: MemberEntry | undefined, sender: RecordSender): void {
    const { outbox, wallTime } = this.context;
    if (!infoOf(record).isValid || record.sequence > wallTime + SEQUENCE_MARGIN)
      return outbox.emit({ kind: 'dropped', reason: 'malformed', from: sender.neighbor.peer, bytes: 0 });
    // Another node has forged a record of this node, or has forced it to leave. A higher sequence number refutes that.
    if (known === this.store.self) return this.publish({ sequence: record.sequence + 1 });
    const room = known === undefined ? this.makeRoom() : 'has-room';
    if (room === 'has-room') this.accept(record, known, sender);
  }

  /** Stores and floods a new record of another member. A forced departure that this node creates has no `sender`. */
  private accept(record: MemberRecord, known: MemberEntry | undefined, sender?: RecordSender): MemberEntry {
    const { now } = this.context;
    const entry = known ?? this.store.add(record, now);
    if (known === undefined) this.scheduleExpiry(now + UNLISTED_EXPIRY_MS);
    else this.replaceRecord(entry, record);
    sender?.queue.delete(entry);
    entry.source = sender?.neighbor.peer;
    if (record.departure !== undefined) this.listener?.onDeparture(record, known === undefined);
    // `isLive` is the result of the previous search, so a record is forwarded even if it disconnects its member. A
    // forged record without links thus reaches the member, which refutes it before `failureDelay` has passed. The
    // record of any other member waits until that member becomes live (`setLive`). A dead member's record thus does not
    // reach nodes that have forgotten the member.
    if (entry.isLive || record.departure !== undefined) this.flood(entry);
    this.liveRecords = undefined;
    this.unsettled.add(entry);
    this.scheduleBatch();
    if (this.nameClaim.isLostTo(entry)) this.yieldName(record.address);
    return entry;
  }

  private replaceRecord(entry: MemberEntry, record: MemberRecord): void {
    const before = entry.record;
    // A forged record can change an epoch's name. The entry would otherwise stay listed under both names.
    if (before.name !== record.name) this.members.forget(entry);
    this.store.replace(entry, record);
    if (record.departure === undefined && isUpdated(before, record)) this.members.onUpdated(entry);
    if (!entry.isStale) return;
    // Suppose that the failed member C has opened a link to B, and that C's new record arrives before B's. Without a
    // new `failureDelay`, C would be stale again in the next batch, and B's record would not revive it at once.
    entry.isStale = false;
    entry.since = Math.floor(this.context.now);
    entry.lostTime = 0;
  }

  /** Queues a record for all neighbors except the neighbor from which it has come. */
  private flood(entry: MemberEntry): void {
    for (const { neighbor, queue } of this.recordSenders.values()) if (neighbor.peer !== entry.source) queue.add(entry);
    entry.source = undefined;
  }

  // Repair of a neighbor's table.

  onNeighborHash(peer: Peer, hash: number): void {
    const sender = this.recordSenders.get(peer);
    if (sender === undefined) return;
    // If the `Sender` for this neighbor has given up on its packets, no `onReport` follows that would send the rest.
    sender.resume();
    const { now, settings } = this.context;
    // The hashes also differ while a record is on its way. A summary is therefore due only if the difference lasts
    // until a later keepalive, and this node has no records left to deliver.
    if (hash === this.hash || !sender.isIdle) sender.differsSince = undefined;
    else if (sender.differsSince === undefined) sender.differsSince = now;
    else if (now - sender.differsSince >= settings.keepaliveInterval / 2) {
      sender.differsSince = undefined;
      sender.isSummaryDue = true;
      this.scheduleBatch();
    }
  }

  /** Queues the live records in the ranges in which the neighbor's latest summary differs from this node's. */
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
   * Queues the departures that a new neighbor may have missed, which summaries do not cover. If C leaves while A is cut
   * off, A would otherwise keep C listed as failed, and keep dialing its address.
   */
  private queueMissedDepartures(sender: RecordSender): void {
    const known = this.store.find(sender.neighbor.epoch);
    const unreachableSince = known === undefined || known.isLive ? this.context.now : known.since;
    // The neighbor was cut off before it became unreachable in the graph, because its links first had to time out.
    // That can take longer than `linkTimeout` under load (links.ts), so V9 allows two detection times.
    const missedSince = unreachableSince - 2 * detectionTimeOf(this.context);
    for (const entry of this.store.unreachable) {
      if (entry.record.departure === undefined) continue;
      // A forced departure is sent for as long as it is listed. The neighbor may have been down at the time, and may
      // now dial the member's address from its data directory.
      const isForced = isForcedDeparture(entry.record) && this.members.listingOf(entry) !== undefined;
      if (isForced || entry.since >= missedSince) sender.queue.add(entry);
    }
  }

  /** Called when a neighbor has reported which packets it has received, which may make room for further records. */
  onReport(from: Peer): void {
    this.recordSenders.get(from)?.resume();
    this.finishLeavingIfDone();
  }

  // The timer.

  fire(now: number): void {
    // The overlay also calls `onTimer`, but its timer may fire after this batch has reported a failure too early.
    this.onTimer(this.nextBatchAt);
    if (now >= this.nextBatchAt) this.runBatch(now);
    if (now >= this.nextExpiryAt) this.removeExpired(now);
    this.finishLeavingIfDone();
    const next = Math.min(this.nextBatchAt, this.nextExpiryAt, this.leaveDeadline);
    this.context.timers.arm(this, this.hasLeft ? NEVER : next);
  }

  /**
   * Postpones the pending failure reports by the time for which a timer was late. The record that reconnects a member
   * may have been waiting in the receive queue during this node's stall.
   */
  onTimer(dueAt: number): void {
    const { now, settings } = this.context;
    const stallMs = this.health.measure(dueAt, now);
    if (stallMs < 1) return;
    // Without the limit, a node that stalls again and again would never report a crash.
    for (const entry of this.unsettled)
      if (entry.lostTime < settings.linkTimeout) entry.lostTime += Math.floor(Math.min(stallMs, now - entry.since));
  }

  private scheduleBatch(at = this.context.now): void {
    const due = Math.max(at, this.lastBatchAt + BATCH_INTERVAL_MS);
    if (due >= this.nextBatchAt || this.hasLeft) return;
    this.nextBatchAt = due;
    this.context.timers.armBy(this, due);
  }

  private runBatch(now: number): void {
    this.lastBatchAt = now;
    this.nextBatchAt = NEVER;
    this.updateReachability();
    for (const entry of this.unsettled) {
      if (this.isLeaving) break;
      const nextCheck = this.settle(entry, now);
      if (nextCheck === 'settled') this.unsettled.delete(entry);
      else if (nextCheck !== 'every-batch') this.scheduleBatch(nextCheck);
    }
    for (const sender of this.recordSenders.values()) {
      this.answerSummary(sender);
      sender.sendQueued();
      if (sender.isSummaryDue) sender.sendSummary(this.store.rangeHashes);
    }
  }

  // The states of members.

  private updateReachability(): void {
    // The record of a leaving node lists no links, so a search would find all other members unreachable.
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
    const awaitsFlooding = entry.source !== undefined; // `accept` sets `source`, and `flood` clears it.
    if (isLive && awaitsFlooding) this.flood(entry);
  }

  /** Applies the state change that is due for an entry, if any. */
  private settle(entry: MemberEntry, now: number): NextCheck {
    const { departure } = entry.record;
    if (departure === undefined)
      return this.store.isReachable(entry) ? this.settleReachable(entry, now) : this.settleUnreachable(entry, now);
    const state = this.members.stateOf(entry);
    if (state === 'alive' || state === 'failed') this.changeState(entry, departure);
    return 'settled';
  }

  private settleUnreachable(entry: MemberEntry, now: number): NextCheck {
    if (entry.isStale) return 'settled';
    // `lostTime` makes up for this node's own stalls since the member became unreachable (see `onTimer`). The margin is
    // its longest recent stall. It allows for other nodes on the same overloaded machine, whose records are late too.
    const failsAt = entry.since + this.context.settings.failureDelay + entry.lostTime + Math.floor(this.health.margin);
    if (now < failsAt) return failsAt;
    entry.isStale = true;
    if (this.members.stateOf(entry) === 'alive') this.changeState(entry, 'unreachable');
    return 'settled';
  }

  private settleReachable(entry: MemberEntry, now: number): NextCheck {
    // Suppose that A is cut off from B - C - D, and that D crashes meanwhile. When A links to B again, A's stale
    // records still show a path to D. The delay lets C's new record arrive before A would report D as alive.
    const revivesAt = entry.since + this.context.settings.failureDelay;
    if (entry.isStale && now < revivesAt) return revivesAt;
    entry.isStale = false;
    if (!entry.isLive) this.setLive(entry, true);
    const state = this.members.stateOf(entry);
    if (state === undefined) return this.settleUnlisted(entry, now);
    if (state !== 'alive') this.changeState(entry, 'recovered');
    return 'settled';
  }

  /** Makes a live, unlisted entry the owner of its name, unless the present owner is live too. */
  private settleUnlisted(entry: MemberEntry, now: number): NextCheck {
    const owner = this.members.ownerOf(entry.record.name);
    if (owner === this.store.self) return this.nameClaim.defend(entry, now);
    // The owner is usually the crashed epoch of a restarted member, and becomes unreachable when its links time out.
    if (owner?.isLive === true) return 'every-batch';
    // If the owner's departure has arrived for this same batch, it must be reported while the owner is still listed.
    if (owner?.record.departure !== undefined) this.settle(owner, now);
    this.changeState(entry, owner === undefined ? 'joined' : 'restarted');
    // The previous owner is unlisted now, so it expires sooner.
    if (owner !== undefined) this.scheduleExpiry(now + UNLISTED_EXPIRY_MS);
    return 'settled';
  }

  private changeState(entry: MemberEntry, reason: StateChange): void {
    const { now, settings } = this.context;
    const state = stateAfter(reason);
    this.members.change(entry, reason);
    if (state !== 'alive') this.scheduleExpiry(now + settings.memberExpiry);
    this.listener?.onMemberChanged(entry.record, state);
  }

  // Forgetting entries. An unreachable member that is still listed as alive is kept, so that its failure is reported.

  /** Does not arm the timer. The end of the next `fire` does that. */
  private scheduleExpiry(at: number): void {
    this.nextExpiryAt = Math.min(this.nextExpiryAt, at);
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

  /** If the table is full, evicts the entry that has been unreachable the longest. There may be no such entry. */
  private makeRoom(): 'has-room' | 'full' {
    if (this.store.size < LIMITS.memberRecords) return 'has-room';
    this.context.outbox.onLimit?.('memberRecords');
    for (const entry of this.store.unreachable) {
      if (this.members.stateOf(entry) === 'alive') continue;
      this.remove(entry);
      return 'has-room';
    }
    return 'full';
  }

  private remove(entry: MemberEntry): void {
    this.members.forget(entry);
    this.store.remove(entry);
    this.unsettled.delete(entry);
    for (const { queue } of this.recordSenders.values()) queue.delete(entry);
  }

  // Leaving.

  /** Publishes this node's departure. Does nothing if the node is already leaving. */
  leave(departure: NonNullable<MemberRecord['departure']> = 'left'): void {
    if (this.isLeaving) return;
    this.publish({ departure, neighbors: [] });
    this.leaveDeadline = this.context.now + LEAVE_TIMEOUT_MS;
    this.members.change(this.store.self, departure);
    this.listener?.onLeaving();
    this.finishLeavingIfDone();
  }

  private finishLeavingIfDone(): void {
    if (!this.isLeaving || this.hasLeft) return;
    const mayWait = this.context.now < this.leaveDeadline;
    if (mayWait && [...this.recordSenders.values()].some(({ isIdle }) => !isIdle)) return;
    this.hasLeft = true;
    this.context.timers.disarm(this);
    this.listener?.onLeft();
  }

  onNameRefused(address: string, isFirsthand: boolean): void {
    this.nameClaim.onRefused();
    if (this.nameClaim.isRefusalFinal(isFirsthand)) this.yieldName(address);
  }

  /** Leaves because another member keeps this node's name. `address` is that member's, or the refusing node's. */
  private yieldName(address: string): void {
    if (this.isLeaving) return;
    this.leave('name-conflict');
    this.context.outbox.emit({ kind: 'join-refused', reason: 'name-in-use', address });
  }

  /**
   * Publishes the departure of a member that is not alive, and whose record this node may have forgotten. If the member
   * is running after all, it refutes the departure (see `receiveNewRecord`).
   */
  forceLeave({ name, epoch, address }: Pick<MemberRecord, 'name' | 'epoch' | 'address'>): void {
    const known = this.store.find(epoch);
    // The user's request takes effect even if no entry can be evicted, and the table then exceeds its limit.
    if (known === undefined) this.makeRoom();
    // If the record has been forgotten, its other fields get placeholder values.
    const last = known?.record ?? { name, epoch, address, uptime: 0, sequence: 0, tags: {}, choosesNeighbors: true };
    const sequence = (Math.floor(last.sequence / FORCED_SEQUENCE_STEP) + 1) * FORCED_SEQUENCE_STEP;
    const entry = this.accept({ ...last, sequence, neighbors: [], isDraining: undefined, departure: 'left' }, known);
    this.settle(entry, this.context.now);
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
