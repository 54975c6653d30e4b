import { NOTHING, withAnother } from '../collections.js';
import type { Context, Peer } from '../protocol/context.js';
import { LIMITS } from '../protocol/limits.js';
import { type TreeEntry, treeStatus } from '../protocol/packet.js';
import type { Settings } from '../protocol/settings.js';
import type { Timer } from '../protocol/timers.js';
import type { Rumors } from '../rumors/rumors.js';
import type { Branch } from './tree-branch.js';

/** The origin of an entry: its branch, or its name while it has none. */
export type Subject = Branch | string;

/** Makes the entry on an origin for one peer, as it is at that moment. */
type Describe = (subject: Subject, peer: Peer) => TreeEntry;

/** What one peer is to be sent. */
interface PeerUpdates {
  readonly peer: Peer;
  readonly queue: EntryQueue;
  /** Rumors of the peer that they acknowledge soon. */
  rumorCount: number;
  /** Ms; Infinity while nothing waits. */
  dueAt: number;
  /** When it last got entries: ms. */
  sentAt: number;
}

/** A queue of tree entries for neighbors. They leave many at a time: late, or with the next rumor for a neighbor. */
export class TreeUpdates implements Timer {
  deadline = 0;
  isArmed = false;
  next: Timer | undefined = undefined;
  private readonly byPeer = new Map<Peer, PeerUpdates>();
  /** Those that have a time: of ten thousand neighbors, few at a moment. */
  private readonly waiting = new Set<PeerUpdates>();
  /** Ms at which the first entries are due; Infinity for never. */
  private nextDueAt = Number.POSITIVE_INFINITY;
  /** Queues that were made so far. */
  private queueCount = 0;

  constructor(
    private readonly context: Context,
    private readonly settings: Settings,
    private readonly describe: Describe,
  ) {}

  /** Adds the entry on an origin. `isAwaited`: the peer has sent rumors of this origin, or is to send some. */
  add(peer: Peer, branch: Branch, isAwaited: boolean): void {
    const updates = this.updatesFor(peer);
    updates.queue.add(branch, isAwaited);
    this.hasten(updates, Math.max(this.context.now + ACK_DELAY, updates.sentAt + this.settings.treeUpdateInterval));
    if (updates.queue.length >= LIMITS.origins) this.hasten(updates, this.context.now); // a peer can have one origin canceled and added without end
  }

  /** What waits for the peer acknowledges one more of its rumors, and leaves soon: under load its window is full long before the next update. */
  acknowledgeSoon(peer: Peer): void {
    const updates = this.updatesFor(peer);
    const isHalfFull = ++updates.rumorCount * 4 >= this.settings.bundleWindow;
    this.hasten(updates, this.context.now + (isHalfFull ? 0 : ACK_DELAY));
  }

  /** Adds it, and all that waits for the peer leaves at the end of this turn. */
  addAtOnce(peer: Peer, subject: Subject): void {
    const updates = this.updatesFor(peer);
    updates.queue.add(subject, true);
    this.hasten(updates, this.context.now);
  }

  /** Rumors go to this peer in this turn: the entries for it go with them, unless it has got some a moment ago. With all rumors they would make these a third slower. */
  expedite(peer: Peer): void {
    const { now } = this.context;
    const updates = this.byPeer.get(peer);
    if (updates !== undefined && updates.queue.length > 0 && now - updates.sentAt >= LEAST_PAUSE)
      this.hasten(updates, now);
  }

  /** The peer holds as much as this node: it needs no entry, unless it waits for one. */
  cancel(peer: Peer, branch: Branch): void {
    this.byPeer.get(peer)?.queue.cancel(branch);
  }

  forget(peer: Peer): void {
    const updates = this.byPeer.get(peer);
    if (updates === undefined) return; // as of strangers, which come and go with every datagram
    this.waiting.delete(updates);
    this.byPeer.delete(peer);
  }

  endTurn(): void {
    const { now, timers } = this.context;
    if (this.nextDueAt <= now) this.sendDue(now);
    if (this.isArmed ? this.deadline !== this.nextDueAt : this.nextDueAt < Number.POSITIVE_INFINITY)
      timers.arm(this, this.nextDueAt);
  }

  /** The turn ends after this, and what is due leaves with it. */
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

  private hasten(updates: PeerUpdates, dueAt: number): void {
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
    for (let from = 0; from < entries.length; from += MOST_ENTRIES)
      this.context.outbox.send(treeStatus(entries.slice(from, from + MOST_ENTRIES)), peer);
  }
}

/** Ms for which what acknowledges rumors waits for more of it. */
export const ACK_DELAY = 40;

/** Ms between entries for one peer, where they could go with rumors. */
const LEAST_PAUSE = 100;

/** Entries of one packet; with the longest names they just fit a datagram. */
const MOST_ENTRIES = 240;

/** The states of an origin in a queue. */
const NOT_QUEUED = 0;
/** Its entry is left out where the peer turns out to hold as much. */
const OPTIONAL = 1;
/** The peer waits for its entry. */
const AWAITED = 2;

/** Queues whose states fit `Branch.entryStates`: V8 keeps an integer of 30 bits without an object. */
const QUEUES_IN_BITS = 15;

/**
 * The origins on which one neighbor is to get entries, each once, in the order in which they were added. The first queues that a node ever has keep their
 * states in the branches, which are at hand: a Map for each costs a text on sockets a few percent of its time (docs/decisions/large-networks.md).
 */
class EntryQueue {
  /** What is canceled stays here. If it is added again, its last place counts. */
  private subjects: readonly Subject[] = NOTHING;
  /** Of names, and of branches where this queue has no bits. */
  private states: Map<Subject, number> | undefined = undefined;

  /** `index`: from 0; no other queue of the node has had it. */
  constructor(private readonly index: number) {}

  /** With what is canceled. */
  get length(): number {
    return this.subjects.length;
  }

  add(subject: Subject, isAwaited: boolean): void {
    if (typeof subject !== 'string' && this.states?.has(subject.origin.name)) return; // it was requested before it had a branch
    const state = this.stateOf(subject);
    if (state === NOT_QUEUED) this.subjects = withAnother(this.subjects, subject);
    if (state !== AWAITED) this.setState(subject, isAwaited ? AWAITED : OPTIONAL);
  }

  /** Takes a branch out, unless it is awaited. */
  cancel(branch: Branch): void {
    if (this.stateOf(branch) === OPTIONAL) this.setState(branch, NOT_QUEUED);
  }

  /** Empties the queue, and returns what was in it. */
  take(): Subject[] {
    const taken: Subject[] = [];
    for (let at = this.subjects.length - 1; at >= 0; at--) {
      const subject = this.subjects[at] as Subject;
      if (this.stateOf(subject) !== NOT_QUEUED) taken.push(subject);
      this.setState(subject, NOT_QUEUED);
    }
    this.subjects = NOTHING;
    this.states = undefined;
    return taken.reverse();
  }

  private stateOf(subject: Subject): number {
    return this.hasBitsIn(subject)
      ? (subject.entryStates >> (2 * this.index)) & 0b11
      : (this.states?.get(subject) ?? NOT_QUEUED);
  }

  private setState(subject: Subject, state: number): void {
    const shift = 2 * this.index;
    if (this.hasBitsIn(subject)) subject.entryStates = (subject.entryStates & ~(0b11 << shift)) | (state << shift);
    else (this.states ??= new Map()).set(subject, state);
  }

  private hasBitsIn(subject: Subject): subject is Branch {
    return this.index < QUEUES_IN_BITS && typeof subject !== 'string';
  }
}

/** A neighbor that holds rumors which this node lacks: all below `nextId`. `at`: ms at which it would have brought the last of them. */
export interface RumorHolder {
  readonly peer: Peer;
  readonly nextId: number;
  readonly at: number;
}

interface Missing {
  readonly origin: string;
  holders: readonly RumorHolder[];
  /** The holders that were asked in this round. Once all were asked, another round begins. */
  asked: readonly Peer[];
  requests: number;
  dueAt: number;
}

/** Rumors that neighbors hold and that have not come. After a short wait one of these neighbors is asked for them, then the next. */
export class MissingRumors implements Timer {
  deadline = 0;
  isArmed = false;
  next: Timer | undefined = undefined;
  private readonly byOrigin = new Map<string, Missing>();

  /** `request`: asks a holder for what it has of an origin. */
  constructor(
    private readonly context: Context,
    private readonly rumors: Rumors,
    private readonly request: (origin: string, holder: RumorHolder) => void,
  ) {}

  /** `patience`: ms beyond the holder's time for which the rumors may still come by themselves. */
  add(origin: string, holder: RumorHolder, patience: number): void {
    const dueAt = Math.max(this.context.now, holder.at + patience);
    let missing = this.byOrigin.get(origin);
    if (missing === undefined) {
      if (this.byOrigin.size >= MOST_ORIGINS) return this.request(origin, holder);
      this.byOrigin.set(origin, (missing = { origin, holders: [], asked: [], requests: 0, dueAt }));
    }
    const others = missing.holders.filter(({ peer }) => peer !== holder.peer);
    if (others.length < MOST_HOLDERS) missing.holders = [...others, holder];
    if (missing.requests === 0 && dueAt < missing.dueAt) missing.dueAt = dueAt;
    if (!this.isArmed || missing.dueAt < this.deadline) this.context.timers.arm(this, missing.dueAt);
  }

  /** The rumor has come. Returns the holders whose last rumor it is: they would have brought it, too. */
  remove(origin: string, id: number): readonly RumorHolder[] {
    const missing = this.byOrigin.get(origin);
    if (missing === undefined) return NO_HOLDERS;
    const { holders } = missing;
    missing.holders = holders.filter(({ nextId }) => nextId > id + 1);
    if (missing.holders.length === 0) this.byOrigin.delete(origin);
    return holders.filter(({ nextId }) => nextId === id + 1);
  }

  forget(peer: Peer): void {
    for (const missing of this.byOrigin.values())
      missing.holders = missing.holders.filter((holder) => holder.peer !== peer);
  }

  fire(now: number): void {
    let next = Number.POSITIVE_INFINITY;
    for (const missing of this.byOrigin.values()) {
      if (missing.dueAt <= now) this.ask(missing, now);
      if (missing.holders.length === 0 || missing.requests > MOST_REQUESTS) this.byOrigin.delete(missing.origin);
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
    missing.dueAt = now + RETRY;
    this.request(missing.origin, holder);
  }
}

const NO_HOLDERS: readonly RumorHolder[] = [];

/** Origins whose rumors may be waited for. Anybody can invent names: those of further origins are asked for at once, and only once. */
const MOST_ORIGINS = 4_096;

/** Neighbors that are remembered for the rumors of one origin: many more than are asked. */
const MOST_HOLDERS = 64;

/** Requests for the rumors of one origin; then they are left to anti-entropy. */
const MOST_REQUESTS = 8;

/** Ms after which the next holder is asked. */
const RETRY = 250;
