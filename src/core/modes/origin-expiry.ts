// Expiry of origins in a cluster. See "Epochs and expiry" in docs/reference/protocol.md.
//
// An origin is stale if its newest rumor is older than the `originExpiry` setting. A stale origin is left out of the
// version vector, so that nodes that retain its messages agree with nodes that do not. It is removed once none of its
// messages is retained.
//
// An old rumor of an unknown origin is refused. The origin may nevertheless be active, so the sender responds with its
// newest rumor (see `Delivery.onDeclined`). If that rumor is recent, the old rumors are accepted after all.
//
// Invariant: no stored time comes from this node's wall clock. Publication times are kept as the publishers stated
// them and are compared with the clock on each use, so a correction of the clock also corrects refusals and staleness.

import { setBounded } from '../collections.js';
import type { NodeComponents } from '../delivery/components.js';
import { LIMITS } from '../protocol/limits.js';
import { type Want, want } from '../protocol/packet.js';
import type { Timer } from '../protocol/timers.js';
import type { Origin } from '../rumors/origin.js';
import { MAX_STATUS_ENTRIES } from '../rumors/version-vector.js';

/** Number of checks for stale origins per `originExpiry`. */
const CHECKS_PER_EXPIRY = 8;
/** Maximum interval between checks for stale origins, in milliseconds. */
const MAX_CHECK_INTERVAL_MS = 60_000;
/** Minimum change of the wall clock relative to the monotonic clock that counts as a step, in milliseconds. */
const MIN_CLOCK_STEP_MS = 1_000;
/** Interval between the first requests for refused origins after a step of the clock, in milliseconds. */
const REQUEST_INTERVAL_MS = 1_000;
/** Number of such requests. Afterward, the node repeats the request only with each regular check. */
const QUICK_REQUESTS = 10;
const MAX_ASKED_PEERS = 64;

/** The newest rumor of an origin. */
interface Publication {
  /** Publication time in Unix milliseconds, or undefined if no rumor has stated a time. */
  publishedAt: number | undefined;
  /** Monotonic time at which this node learned of the rumor. The rumor is at least that old, whatever time it states. */
  learnedAt: number;
}

/** The refused rumors of an unknown origin. */
interface Refusal {
  /** The ID after the highest refused ID. */
  readonly end: number;
  /** The latest publication time among the rumors, in Unix milliseconds. */
  readonly publishedAt: number;
}

/** Tracks when each origin last published, and removes the origins that have expired. */
export class OriginExpiry implements Timer {
  private readonly newest = new Map<Origin, Publication>();
  /** The unknown origins whose rumors were refused. `active` marks an origin that has since shown a recent rumor. */
  private readonly refused = new Map<string, Refusal | 'active'>();
  /** Wall-clock time minus monotonic time at the last step of the clock, in milliseconds. */
  private clockOffset: number;
  /** Whether the clock has been stepped since the last check for stale origins. */
  private hasClockStepped = false;
  private quickRequestsLeft = 0;

  /** @param announce Publishes a route rumor, which shows the other nodes that this node's origin is active. */
  constructor(
    private readonly parts: NodeComponents,
    private readonly announce: () => void,
  ) {
    this.clockOffset = parts.wallTime - parts.context.now;
    parts.context.timers.arm(this, parts.context.now);
  }

  /** Returns the publication time of an origin's newest rumor, or an estimate if no rumor has stated a time. */
  publishedAt(origin: Origin): number | undefined {
    const newest = this.newest.get(origin);
    if (newest === undefined) return undefined;
    return newest.publishedAt ?? Math.max(0, Math.round(newest.learnedAt + this.clockOffset));
  }

  /** Records the publication time of an origin's newest rumor. */
  record(origin: Origin, publishedAt: number | undefined): void {
    if (publishedAt === undefined) return;
    const { context, wallTime } = this.parts;
    if (publishedAt > wallTime + LIMITS.clockSkewMs) context.outbox.onLimit?.('clockSkewMs');
    const newest = this.newest.get(origin);
    if (newest === undefined) this.newest.set(origin, { publishedAt, learnedAt: context.now });
    else {
      // A time in the future must not outlast the correction of the publisher's clock.
      const earlier = newest.publishedAt ?? 0;
      newest.publishedAt = earlier > wallTime ? publishedAt : Math.max(earlier, publishedAt);
      newest.learnedAt = context.now;
    }
    if (!this.isOld(publishedAt)) origin.isStale = false;
  }

  /** Schedules an immediate check for stale origins if the wall clock has been stepped. */
  checkClock(): void {
    const { context, wallTime } = this.parts;
    if (Math.abs(wallTime - context.now - this.clockOffset) < MIN_CLOCK_STEP_MS) return;
    this.clockOffset = wallTime - context.now;
    this.hasClockStepped = true;
    this.quickRequestsLeft = QUICK_REQUESTS;
    context.timers.armBy(this, context.now);
  }

  /** Returns whether something that was published at this time, in Unix milliseconds, is older than the expiry age. */
  isOld(publishedAt: number): boolean {
    return this.parts.wallTime - publishedAt > this.parts.settings.originExpiry;
  }

  /**
   * Returns whether to refuse an unknown origin because the rumor before `nextId` is too old, and remembers the
   * outcome. A rumor without a time is a route rumor, whose age does not matter.
   */
  refuses(name: string, nextId: number, publishedAt: number | undefined): boolean {
    const earlier = this.refused.get(name);
    if (earlier === 'active') return false;
    if (publishedAt === undefined || !this.isOld(publishedAt)) {
      if (earlier !== undefined && (publishedAt !== undefined || nextId > earlier.end))
        this.refused.set(name, 'active');
      return false;
    }
    const { context, rumors, wallTime } = this.parts;
    const refusal = {
      end: Math.max(earlier?.end ?? 0, nextId),
      publishedAt: Math.max(earlier?.publishedAt ?? 0, publishedAt),
    };
    setBounded(this.refused, name, refusal, rumors.limits.origins);
    context.outbox.onClockWarning?.({ kind: 'expired', origin: name, ageMs: wallTime - publishedAt });
    return true;
  }

  /** Returns the ID below which all rumors of an unknown origin are too old according to the current clock, or 0. */
  refusedEnd(name: string): number {
    const refusal = this.refused.get(name);
    return typeof refusal === 'object' && this.isOld(refusal.publishedAt) ? refusal.end : 0;
  }

  onAdded({ name }: Origin): void {
    this.refused.delete(name);
  }

  onRemoved(origin: Origin): void {
    this.newest.delete(origin);
  }

  fire(now: number): void {
    const { context, rumors, settings } = this.parts;
    context.timers.arm(
      this,
      now + Math.min(MAX_CHECK_INTERVAL_MS, Math.ceil(settings.originExpiry / CHECKS_PER_EXPIRY)),
    );
    if (this.hasClockStepped) this.announceIfBackdated(now);
    this.hasClockStepped = false;
    if (this.requestRefused() && this.quickRequestsLeft-- > 0) context.timers.armBy(this, now + REQUEST_INTERVAL_MS);
    const expired: string[] = [];
    for (const origin of rumors.origins) {
      // If no rumor has stated a time, the age counts from the first check.
      const newest = this.newest.get(origin) ?? { publishedAt: undefined, learnedAt: now };
      this.newest.set(origin, newest);
      const { publishedAt, learnedAt } = newest;
      const isStale = now - learnedAt > settings.originExpiry || (publishedAt !== undefined && this.isOld(publishedAt));
      if (isStale !== origin.isStale) rumors.version++;
      origin.isStale = isStale;
      if (isStale && origin.name !== context.origin && !origin.hasMessages) expired.push(origin.name);
    }
    rumors.remove(expired);
  }

  /**
   * Asks the neighbors for the refused origins that are no longer too old, and returns whether there are any. A
   * neighbor sends an origin that this node has declined only if this node lists it.
   */
  private requestRefused(): boolean {
    const { context, peers, rumors, vector } = this.parts;
    const wants: Want[] = [];
    for (const [name, refusal] of this.refused)
      if (refusal !== 'active' && !this.isOld(refusal.publishedAt)) wants.push(want(name, rumors.nextIdOf(name)));
    for (let first = 0; first < wants.length; first += MAX_STATUS_ENTRIES) {
      const request = vector.withEntries(wants.slice(first, first + MAX_STATUS_ENTRIES));
      for (let at = 0; at < Math.min(peers.count, MAX_ASKED_PEERS); at++) context.outbox.send(request, peers.at(at));
    }
    return wants.length > 0;
  }

  /**
   * Announces this node's origin if its newest rumor is recent, but was dated by a clock that was far behind. The other
   * nodes have refused the origin or would expire it early.
   */
  private announceIfBackdated(now: number): void {
    const { context, rumors, settings, wallTime } = this.parts;
    const own = rumors.find(context.origin);
    const newest = own && this.newest.get(own);
    if (newest?.publishedAt === undefined) return;
    const age = now - newest.learnedAt;
    const error = wallTime - newest.publishedAt - age;
    if (age <= settings.originExpiry && error > settings.originExpiry / CHECKS_PER_EXPIRY) this.announce();
  }
}
