// The timers of the tree strategy (see tree.ts).
//
// `TreeUpdates` batches the tree entries for each neighbor, which correspond to Plumtree's lazy push. `MissingRumors`
// requests rumors that a neighbor has advertised but the parent has not delivered, which corresponds to Plumtree's
// graft.

import { appendItem, EMPTY } from '../collections.js';
import type { Context, Peer } from '../protocol/context.js';
import { LIMITS } from '../protocol/limits.js';
import { type TreeEntry, treeStatus } from '../protocol/packet.js';
import type { Settings } from '../protocol/settings.js';
import type { Timer } from '../protocol/timers.js';
import type { RumorStore } from '../rumors/rumor-store.js';
import type { Branch } from './tree-branch.js';

/**
 * The origin that a `TreeEntry` is about. This is the origin's tree state (`Branch`), or its name if there is no such
 * state yet.
 */
export type BranchOrOriginName = Branch | string;

/** Builds the current tree entry about an origin for one peer. */
type EntryBuilder = (subject: BranchOrOriginName, peer: Peer) => TreeEntry;

/** The tree entries that are waiting to be sent to one peer. */
interface PeerUpdates {
  readonly peer: Peer;
  readonly queue: EntryQueue;
  /** Number of the peer's rumors that the queued entries acknowledge. Counted only under load. */
  rumorCount: number;
  /** Time at which the entries must be sent, in milliseconds, or Infinity if nothing is scheduled. */
  dueAt: number;
  /** Time at which entries were last sent to the peer, in milliseconds. */
  sentAt: number;
}

/** Batches tree entries for each neighbor. A batch is sent after a delay or together with the next rumor. */
export class TreeUpdates implements Timer {
  deadline = 0;
  isArmed = false;
  next: Timer | undefined = undefined;
  private readonly byPeer = new Map<Peer, PeerUpdates>();
  /** The peers that have a scheduled send. This set stays small even if the node has thousands of neighbors. */
  private readonly waiting = new Set<PeerUpdates>();
  /** Earliest `dueAt` of any peer, in milliseconds, or Infinity if nothing is scheduled. */
  private nextDueAt = Number.POSITIVE_INFINITY;
  /** Number of entry queues created so far, which is also the index of the next queue. */
  private queueCount = 0;

  constructor(
    private readonly context: Context,
    private readonly settings: Settings,
    private readonly describe: EntryBuilder,
  ) {}

  /**
   * Queues a `TreeEntry` about an origin for a peer. Set `isAwaited` if the peer is waiting for the entry, for example
   * because it acknowledges a rumor. `cancel` does not remove such entries.
   */
  add(peer: Peer, branch: Branch, isAwaited: boolean): void {
    const updates = this.updatesFor(peer);
    updates.queue.add(branch, isAwaited);
    this.scheduleBy(
      updates,
      Math.max(this.context.now + TREE_ACK_DELAY_MS, updates.sentAt + this.settings.treeUpdateInterval),
    );
    // Send a long queue early. Canceled entries stay in the queue, so a peer could otherwise make it grow without
    // bound.
    if (updates.queue.length >= LIMITS.origins) this.scheduleBy(updates, this.context.now);
  }

  /**
   * Records that the queued entries acknowledge one more rumor, and schedules them to be sent early. Under load, the
   * peer's send window would otherwise fill up long before the next regular batch.
   */
  acknowledgeSoon(peer: Peer): void {
    const updates = this.updatesFor(peer);
    const isQuarterFull = ++updates.rumorCount * 4 >= this.settings.bundleWindow;
    this.scheduleBy(updates, this.context.now + (isQuarterFull ? 0 : TREE_ACK_DELAY_MS));
  }

  /** Queues a tree entry and sends the peer's whole queue at the end of this event-loop iteration. */
  addUrgent(peer: Peer, subject: BranchOrOriginName): void {
    const updates = this.updatesFor(peer);
    updates.queue.add(subject, true);
    this.scheduleBy(updates, this.context.now);
  }

  /**
   * Piggybacks the queued entries on rumors that are sent to the peer in this event-loop iteration, unless entries were
   * sent recently. Attaching entries to every rumor would make dissemination about a third slower.
   */
  piggyback(peer: Peer): void {
    const { now } = this.context;
    const updates = this.byPeer.get(peer);
    if (updates !== undefined && updates.queue.length > 0 && now - updates.sentAt >= MIN_PIGGYBACK_INTERVAL_MS)
      this.scheduleBy(updates, now);
  }

  /**
   * Removes a queued entry because the peer is already up to date. An entry that the peer is waiting for is not
   * removed.
   */
  cancel(peer: Peer, branch: Branch): void {
    this.byPeer.get(peer)?.queue.cancel(branch);
  }

  removePeer(peer: Peer): void {
    const updates = this.byPeer.get(peer);
    // Return quickly, because spoofed addresses can cause an unvalidated peer to be removed with every datagram.
    if (updates === undefined) return;
    this.waiting.delete(updates);
    this.byPeer.delete(peer);
  }

  endIteration(): void {
    const { now, timers } = this.context;
    if (this.nextDueAt <= now) this.sendDue(now);
    if (this.isArmed ? this.deadline !== this.nextDueAt : this.nextDueAt < Number.POSITIVE_INFINITY)
      timers.arm(this, this.nextDueAt);
  }

  /** Does nothing. The timer only wakes the node, and `endIteration` then sends the entries that are due. */
  fire(): void {}

  private updatesFor(peer: Peer): PeerUpdates {
    let updates = this.byPeer.get(peer);
    if (updates === undefined) {
      updates = {
        peer,
        queue: new EntryQueue(this.queueCount++),
        rumorCount: 0,
        dueAt: Number.POSITIVE_INFINITY,
        sentAt: 0,
      };
      this.byPeer.set(peer, updates);
    }
    return updates;
  }

  private scheduleBy(updates: PeerUpdates, dueAt: number): void {
    if (updates.dueAt === Number.POSITIVE_INFINITY) this.waiting.add(updates);
    if (dueAt < updates.dueAt) updates.dueAt = dueAt;
    if (dueAt < this.nextDueAt) this.nextDueAt = dueAt;
  }

  private sendDue(now: number): void {
    this.nextDueAt = Number.POSITIVE_INFINITY;
    for (const updates of this.waiting) {
      if (updates.dueAt <= now) this.send(updates);
      else if (updates.dueAt < this.nextDueAt) this.nextDueAt = updates.dueAt;
    }
  }

  private send(updates: PeerUpdates): void {
    const { peer, queue } = updates;
    const entries = queue.take().map((subject) => this.describe(subject, peer));
    updates.rumorCount = 0;
    updates.dueAt = Number.POSITIVE_INFINITY;
    this.waiting.delete(updates);
    if (entries.length > 0) updates.sentAt = this.context.now;
    for (let from = 0; from < entries.length; from += MAX_ENTRIES_PER_PACKET)
      this.context.outbox.send(treeStatus(entries.slice(from, from + MAX_ENTRIES_PER_PACKET)), peer);
  }
}

/** How long a tree entry that acknowledges rumors is delayed to allow batching, in milliseconds. */
export const TREE_ACK_DELAY_MS = 40;

/**
 * Minimum time after a batch of tree entries before more entries may be sent along with a rumor to the same peer, in
 * milliseconds.
 */
const MIN_PIGGYBACK_INTERVAL_MS = 100;

/**
 * Maximum number of tree entries per packet, chosen so that the packet fits in a datagram even with the longest names.
 */
const MAX_ENTRIES_PER_PACKET = 240;

/** State of an origin in an `EntryQueue` if no tree entry about it is waiting to be sent. */
const NOT_QUEUED = 0;
/**
 * State of a queued tree entry that only advertises rumors. It is canceled if the peer turns out to have them already.
 */
const OPTIONAL = 1;
/**
 * State of a queued tree entry that must be sent because the peer is waiting for it, for example as an acknowledgment.
 */
const AWAITED = 2;

/**
 * Number of entry queues that can store their state in `Branch.entryStates`, at two bits each. The field is limited to
 * 30 bits because V8 may allocate larger integers on the heap.
 */
const MAX_BITMAP_QUEUES = 15;

/**
 * A queue of the origins about which one neighbor must be sent a tree entry. The queue preserves insertion order and
 * yields each origin only once.
 *
 * A node's first `MAX_BITMAP_QUEUES` queues store each origin's state in its `Branch`, which is usually in the CPU
 * cache already. Using a Map for every queue would make each message a few percent more expensive on real sockets (see
 * docs/design/large-networks.md).
 */
class EntryQueue {
  /** The queued origins, including canceled ones. If a canceled origin is added again, its last position applies. */
  private subjects: readonly BranchOrOriginName[] = EMPTY;
  /**
   * Queue state of the origins that cannot use `Branch.entryStates`, either because the origin has no branch yet or
   * because this queue is not among the first `MAX_BITMAP_QUEUES`.
   */
  private states: Map<BranchOrOriginName, number> | undefined = undefined;

  /** @param index Zero-based queue number, which is never reused within a node. */
  constructor(private readonly index: number) {}

  /** Length of the queue, including canceled entries. */
  get length(): number {
    return this.subjects.length;
  }

  add(subject: BranchOrOriginName, isAwaited: boolean): void {
    // Skip an origin that is already queued under its name. This happens if its rumors were requested before any had
    // arrived.
    if (typeof subject !== 'string' && this.states?.has(subject.origin.name)) return;
    const state = this.stateOf(subject);
    if (state === NOT_QUEUED) this.subjects = appendItem(this.subjects, subject);
    if (state !== AWAITED) this.setState(subject, isAwaited ? AWAITED : OPTIONAL);
  }

  /** Cancels the queued tree entry about an origin, unless the peer is waiting for that entry. */
  cancel(branch: Branch): void {
    if (this.stateOf(branch) === OPTIONAL) this.setState(branch, NOT_QUEUED);
  }

  /** Empties the queue and returns the origins that were not canceled. */
  take(): BranchOrOriginName[] {
    const taken: BranchOrOriginName[] = [];
    for (let at = this.subjects.length - 1; at >= 0; at--) {
      const subject = this.subjects[at] as BranchOrOriginName;
      if (this.stateOf(subject) !== NOT_QUEUED) taken.push(subject);
      this.setState(subject, NOT_QUEUED);
    }
    this.subjects = EMPTY;
    this.states = undefined;
    return taken.reverse();
  }

  private stateOf(subject: BranchOrOriginName): number {
    return this.hasBitsIn(subject)
      ? (subject.entryStates >> (2 * this.index)) & 0b11
      : (this.states?.get(subject) ?? NOT_QUEUED);
  }

  private setState(subject: BranchOrOriginName, state: number): void {
    const shift = 2 * this.index;
    if (this.hasBitsIn(subject)) subject.entryStates = (subject.entryStates & ~(0b11 << shift)) | (state << shift);
    else (this.states ??= new Map()).set(subject, state);
  }

  private hasBitsIn(subject: BranchOrOriginName): subject is Branch {
    return this.index < MAX_BITMAP_QUEUES && typeof subject !== 'string';
  }
}

/**
 * A neighbor that has all rumors of an origin below `nextId`, including some that this node is missing. `at` is the
 * time at which the neighbor could have delivered the last of those rumors, in milliseconds.
 */
export interface RumorHolder {
  readonly peer: Peer;
  readonly nextId: number;
  readonly at: number;
}

interface Missing {
  readonly origin: string;
  holders: readonly RumorHolder[];
  /**
   * The peers that have already been asked for the missing rumors. The list is reset once every candidate has been
   * asked.
   */
  asked: readonly Peer[];
  requests: number;
  dueAt: number;
}

/**
 * Tracks rumors that neighbors have advertised but that have not arrived. After a timeout, the rumors are requested
 * from one neighbor at a time (X16).
 */
export class MissingRumors implements Timer {
  deadline = 0;
  isArmed = false;
  next: Timer | undefined = undefined;
  private readonly byOrigin = new Map<string, Missing>();

  /** @param request Asks a neighbor to send its rumors of an origin. */
  constructor(
    private readonly context: Context,
    private readonly rumors: RumorStore,
    private readonly request: (origin: string, holder: RumorHolder) => void,
  ) {}

  /**
   * Records that a neighbor has rumors that this node is missing. The rumors are requested unless they arrive within
   * `timeout` milliseconds of `holder.at`.
   */
  add(origin: string, holder: RumorHolder, timeout: number): void {
    const dueAt = Math.max(this.context.now, holder.at + timeout);
    let missing = this.byOrigin.get(origin);
    if (missing === undefined) {
      if (this.byOrigin.size >= MAX_MISSING_ORIGINS) return this.request(origin, holder);
      this.byOrigin.set(origin, (missing = { origin, holders: [], asked: [], requests: 0, dueAt }));
    }
    const others = missing.holders.filter(({ peer }) => peer !== holder.peer);
    if (others.length < MAX_HOLDERS) missing.holders = [...others, holder];
    if (missing.requests === 0 && dueAt < missing.dueAt) missing.dueAt = dueAt;
    if (!this.isArmed || missing.dueAt < this.deadline) this.context.timers.arm(this, missing.dueAt);
  }

  /** Records that a rumor has arrived. Returns the neighbors that had advertised it as their latest rumor. */
  remove(origin: string, id: number): readonly RumorHolder[] {
    const missing = this.byOrigin.get(origin);
    if (missing === undefined) return NO_HOLDERS;
    const { holders } = missing;
    missing.holders = holders.filter(({ nextId }) => nextId > id + 1);
    if (missing.holders.length === 0) this.byOrigin.delete(origin);
    return holders.filter(({ nextId }) => nextId === id + 1);
  }

  removePeer(peer: Peer): void {
    for (const missing of this.byOrigin.values())
      missing.holders = missing.holders.filter((holder) => holder.peer !== peer);
  }

  fire(now: number): void {
    let next = Number.POSITIVE_INFINITY;
    for (const missing of this.byOrigin.values()) {
      if (missing.dueAt <= now) this.ask(missing, now);
      if (missing.holders.length === 0 || missing.requests > MAX_RETRIES) this.byOrigin.delete(missing.origin);
      else next = Math.min(next, missing.dueAt);
    }
    this.context.timers.arm(this, next);
  }

  private ask(missing: Missing, now: number): void {
    const nextId = this.rumors.find(missing.origin)?.nextId ?? 1;
    missing.holders = missing.holders.filter((holder) => holder.nextId > nextId);
    const [first] = missing.holders;
    if (first === undefined) return;
    const holder = missing.holders.find(({ peer }) => !missing.asked.includes(peer)) ?? first;
    const { peer } = holder;
    missing.asked = missing.asked.includes(peer) ? [peer] : [...missing.asked, peer];
    missing.requests++;
    missing.dueAt = now + RETRY_INTERVAL_MS;
    this.request(missing.origin, holder);
  }
}

const NO_HOLDERS: readonly RumorHolder[] = [];

/**
 * Maximum number of origins whose missing rumors are tracked. The limit protects against forged names. Rumors of
 * further origins are requested immediately, without retries.
 */
const MAX_MISSING_ORIGINS = 4_096;

/**
 * Maximum number of neighbors that are remembered as sources for one origin's missing rumors. This is far more than
 * will ever be asked.
 */
const MAX_HOLDERS = 64;

/**
 * Maximum number of times that a request for an origin's missing rumors is retried. After that, anti-entropy must
 * repair the gap.
 */
const MAX_RETRIES = 8;

/** Time to wait before requesting missing rumors from the next neighbor that has them, in milliseconds. */
const RETRY_INTERVAL_MS = 250;
