// The timer behind Plumtree's GRAFT message: it requests rumors that a neighbor has announced but the parent has not
// delivered. See ../tree.ts.

import type { Context, Peer } from '../../protocol/context.js';
import { invariant } from '../../protocol/invariant.js';
import type { Timer } from '../../protocol/timers.js';
import type { RumorStore } from '../../rumors/rumor-store.js';

/**
 * A neighbor that has all rumors of an origin below `nextId`, including some that this node is missing. `at` is the
 * time at which the neighbor could have delivered the last of those rumors, in milliseconds.
 */
export interface Announcer {
  readonly peer: Peer;
  readonly nextId: number;
  readonly at: number;
}

interface Missing {
  readonly origin: string;
  announcers: readonly Announcer[];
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
  private readonly byOrigin = new Map<string, Missing>();

  /** @param request Asks a neighbor to send its rumors of an origin. */
  constructor(
    private readonly context: Context,
    private readonly rumors: RumorStore,
    private readonly delivery: { isSupplied(origin: string): boolean },
    private readonly request: (origin: string, announcer: Announcer) => void,
  ) {}

  /**
   * Records that a neighbor has rumors that this node is missing. The rumors are requested unless they arrive within
   * `timeout` milliseconds of `announcer.at`.
   */
  add(origin: string, announcer: Announcer, timeout: number): void {
    const dueAt = Math.max(this.context.now, announcer.at + timeout);
    let missing = this.byOrigin.get(origin);
    if (missing === undefined) {
      if (this.byOrigin.size >= MAX_MISSING_ORIGINS) return this.request(origin, announcer);
      this.byOrigin.set(origin, (missing = { origin, announcers: [], asked: [], requests: 0, dueAt }));
    }
    const others = missing.announcers.filter(({ peer }) => peer !== announcer.peer);
    if (others.length < MAX_ANNOUNCERS) missing.announcers = [...others, announcer];
    if (missing.requests === 0 && dueAt < missing.dueAt) missing.dueAt = dueAt;
    this.context.timers.armBy(this, missing.dueAt);
  }

  /** Records that a rumor has arrived. Returns the neighbors that had advertised it as their latest rumor. */
  remove(origin: string, id: number): readonly Announcer[] {
    const missing = this.byOrigin.get(origin);
    if (missing === undefined) return [];
    const { announcers } = missing;
    missing.announcers = announcers.filter(({ nextId }) => nextId > id + 1);
    if (missing.announcers.length === 0) this.byOrigin.delete(origin);
    return announcers.filter(({ nextId }) => nextId === id + 1);
  }

  removeOrigin(origin: string): void {
    this.byOrigin.delete(origin);
  }

  removePeer(peer: Peer): void {
    for (const missing of this.byOrigin.values())
      missing.announcers = missing.announcers.filter((announcer) => announcer.peer !== peer);
  }

  fire(now: number): void {
    let next = Number.POSITIVE_INFINITY;
    for (const missing of this.byOrigin.values()) {
      if (missing.dueAt <= now) this.ask(missing, now);
      if (missing.announcers.length === 0 || missing.requests > MAX_RETRIES) this.byOrigin.delete(missing.origin);
      else next = Math.min(next, missing.dueAt);
    }
    this.context.timers.arm(this, next);
  }

  private ask(missing: Missing, now: number): void {
    const nextId = this.rumors.nextIdOf(missing.origin);
    missing.announcers = missing.announcers.filter((announcer) => announcer.nextId > nextId);
    const [first] = missing.announcers;
    if (first === undefined) return;
    missing.dueAt = now + RETRY_INTERVAL_MS;
    // A neighbor is already streaming this origin and is making progress, so the rumors are only waiting for their
    // turn. A request to another neighbor would deliver them twice.
    if (this.delivery.isSupplied(missing.origin)) return;
    const announcer = missing.announcers.find(({ peer }) => !missing.asked.includes(peer)) ?? first;
    const { peer } = announcer;
    missing.asked = missing.asked.includes(peer) ? [peer] : [...missing.asked, peer];
    missing.requests++;
    this.request(missing.origin, announcer);
  }

  checkInvariants(): void {
    const timerAt = this.context.timers.deadlineOf(this);
    for (const { origin, dueAt } of this.byOrigin.values())
      invariant(timerAt <= dueAt, 'a missing rumor is requested when it is due', { origin, dueAt, timerAt });
  }
}

/**
 * Maximum number of origins whose missing rumors are tracked. The limit protects against forged names. Rumors of
 * further origins are requested immediately, without retries.
 */
const MAX_MISSING_ORIGINS = 4_096;

/**
 * Maximum number of neighbors that are remembered as sources for one origin's missing rumors. This is far more than
 * will ever be asked.
 */
const MAX_ANNOUNCERS = 64;

/**
 * Maximum number of times that a request for an origin's missing rumors is retried. After that, anti-entropy must
 * repair the missing range.
 */
const MAX_RETRIES = 8;

/** Time to wait before requesting missing rumors from the next neighbor that has them, in milliseconds. */
const RETRY_INTERVAL_MS = 250;
