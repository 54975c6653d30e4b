import type { Context, Peer } from '../protocol/context.js';
import { type TreeEntry, treeStatus } from '../protocol/packet.js';
import type { Settings } from '../protocol/settings.js';
import type { Timer } from '../protocol/timers.js';
import type { Rumors } from '../rumors/rumors.js';

/** Makes the entry on an origin for one peer, as it is at that moment. */
type Describe = (origin: string, peer: Peer) => TreeEntry;

/** What one peer is to be sent. */
interface PeerUpdates {
  readonly peer: Peer;
  /** By origin: whether the peer waits for the entry. Others are left out where the peer turns out to hold as much. Undefined: nothing waits. */
  origins: Map<string, boolean> | undefined;
  /** Rumors of the peer that they acknowledge soon. */
  rumorCount: number;
  /** Ms; Infinity while nothing waits. */
  dueAt: number;
  /** When it last got entries: ms. */
  sentAt: number;
}

/** A queue of tree entries for neighbours. They leave many at a time: late, or with the next rumor for a neighbour. */
export class TreeUpdates implements Timer {
  deadline = 0;
  isArmed = false;
  next: Timer | undefined = undefined;
  private readonly byPeer = new Map<Peer, PeerUpdates>();
  /** Those that have a time: of ten thousand neighbours, few at a moment. */
  private readonly waiting = new Set<PeerUpdates>();
  /** Ms at which the first entries are due; Infinity for never. */
  private nextDueAt = Number.POSITIVE_INFINITY;

  constructor(
    private readonly context: Context,
    private readonly settings: Settings,
    private readonly describe: Describe,
  ) {}

  /** Adds the entry on an origin. `isAwaited`: the peer has sent rumors of this origin, or is to send some. */
  add(peer: Peer, origin: string, isAwaited: boolean): void {
    const updates = this.updatesFor(peer);
    this.put(updates, origin, isAwaited, Math.max(this.context.now + ACK_DELAY, updates.sentAt + this.settings.treeUpdates));
  }

  /** What waits for the peer acknowledges one more of its rumors, and leaves soon: under load its window is full long before the next update. */
  acknowledgeSoon(peer: Peer): void {
    const updates = this.updatesFor(peer);
    const isHalfFull = ++updates.rumorCount * 4 >= this.settings.bundleWindow;
    this.hasten(updates, this.context.now + (isHalfFull ? 0 : ACK_DELAY));
  }

  /** Adds it, and all that waits for the peer leaves at the end of this turn. */
  addAtOnce(peer: Peer, origin: string): void {
    this.put(this.updatesFor(peer), origin, true, this.context.now);
  }

  /** Rumors go to this peer in this turn: the entries for it go with them, unless it has got some a moment ago. With all rumors they would make these a third slower. */
  expedite(peer: Peer): void {
    const { now } = this.context;
    const updates = this.byPeer.get(peer);
    if (updates?.origins !== undefined && now - updates.sentAt >= LEAST_PAUSE) this.hasten(updates, now);
  }

  /** The peer holds as much as this node: it needs no entry, unless it waits for one. */
  cancel(peer: Peer, origin: string): void {
    const origins = this.byPeer.get(peer)?.origins;
    if (origins?.get(origin) === false) origins.delete(origin);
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
    if (this.isArmed ? this.deadline !== this.nextDueAt : this.nextDueAt < Number.POSITIVE_INFINITY) timers.arm(this, this.nextDueAt);
  }

  /** The turn ends after this, and what is due leaves with it. */
  fire(): void {}

  private updatesFor(peer: Peer): PeerUpdates {
    let updates = this.byPeer.get(peer);
    if (updates === undefined) {
      updates = { peer, origins: undefined, rumorCount: 0, dueAt: Number.POSITIVE_INFINITY, sentAt: 0 };
      this.byPeer.set(peer, updates);
    }
    return updates;
  }

  private put(updates: PeerUpdates, origin: string, isAwaited: boolean, dueAt: number): void {
    updates.origins ??= new Map();
    if (isAwaited || !updates.origins.has(origin)) updates.origins.set(origin, isAwaited);
    this.hasten(updates, dueAt);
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
    const { peer, origins } = updates;
    updates.origins = undefined;
    updates.rumorCount = 0;
    updates.dueAt = Number.POSITIVE_INFINITY;
    this.waiting.delete(updates);
    if (origins === undefined || origins.size === 0) return;
    updates.sentAt = this.context.now;
    let entries: TreeEntry[] = [];
    for (const origin of origins.keys()) {
      if (entries.push(this.describe(origin, peer)) < MOST_ENTRIES) continue;
      this.context.outbox.send(treeStatus(entries), peer);
      entries = [];
    }
    if (entries.length > 0) this.context.outbox.send(treeStatus(entries), peer);
  }
}

/** Ms for which what acknowledges rumors waits for more of it. */
export const ACK_DELAY = 40;

/** Ms between entries for one peer, where they could go with rumors. */
const LEAST_PAUSE = 100;

/** Entries of one packet; with the longest names they just fit a datagram. */
const MOST_ENTRIES = 240;

/** A neighbour that holds rumors which this node lacks: all below `nextId`. `at`: ms at which it would have brought the last of them. */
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

/** Rumors that neighbours hold and that have not come. After a short wait one of these neighbours is asked for them, then the next. */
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
    for (const missing of this.byOrigin.values()) missing.holders = missing.holders.filter((holder) => holder.peer !== peer);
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

/** Neighbours that are remembered for the rumors of one origin: many more than are asked. */
const MOST_HOLDERS = 64;

/** Requests for the rumors of one origin; then they are left to anti-entropy. */
const MOST_REQUESTS = 8;

/** Ms after which the next holder is asked. */
const RETRY = 250;
