// Expiry of origins in a cluster. See "Epochs and expiry" in docs/reference/protocol.md.
//
// An origin is stale if its newest rumor is older than the `originExpiry` setting. A stale origin is left out of the
// version vector, so that nodes that retain its messages agree with nodes that do not. It is removed once none of its
// messages is retained.
//
// An old rumor of an unknown origin is refused. The origin may nevertheless be active, so the sender responds with its
// newest rumor (see `Delivery.onDeclined`). If that rumor is recent, the old rumors are accepted after all.

import { setBounded } from '../collections.js';
import type { NodeComponents } from '../delivery/components.js';
import { LIMITS } from '../protocol/limits.js';
import type { Timer } from '../protocol/timers.js';
import type { Origin } from '../rumors/origin.js';

/** Number of checks for stale origins per `originExpiry`. */
const CHECKS_PER_EXPIRY = 8;
/** Maximum interval between checks for stale origins, in milliseconds. */
const MAX_CHECK_INTERVAL_MS = 60_000;
/** The value in `OriginExpiry.refused` for an origin that has turned out to be active. */
const ACTIVE = 0;

/** Tracks when each origin last published, and removes the origins that have expired. */
export class OriginExpiry implements Timer {
  /** Publication time of each origin's newest rumor, in Unix milliseconds. */
  private readonly times = new Map<Origin, number>();
  /** For each unknown origin whose rumors were refused, the ID after the highest refused ID, or `ACTIVE`. */
  private readonly refused = new Map<string, number>();

  constructor(private readonly parts: NodeComponents) {
    parts.context.timers.arm(this, parts.context.now);
  }

  publishedAt(origin: Origin): number | undefined {
    return this.times.get(origin);
  }

  /** Records a publication time. A time in the future counts as now, so that it cannot postpone the expiry. */
  record(origin: Origin, publishedAt: number | undefined): void {
    if (publishedAt === undefined) return;
    const { wallTime } = this.parts;
    if (publishedAt > wallTime + LIMITS.clockSkewMs) this.parts.context.outbox.onLimit?.('clockSkewMs');
    this.times.set(origin, Math.max(this.times.get(origin) ?? 0, Math.min(publishedAt, wallTime)));
    if (!this.isOld(publishedAt)) origin.isStale = false;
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
    const refusedEnd = this.refused.get(name);
    if (refusedEnd === ACTIVE) return false;
    const isOld = publishedAt !== undefined && this.isOld(publishedAt);
    if (isOld) setBounded(this.refused, name, Math.max(refusedEnd ?? 0, nextId), this.parts.rumors.limits.origins);
    else if (refusedEnd !== undefined && (publishedAt !== undefined || nextId > refusedEnd))
      this.refused.set(name, ACTIVE);
    return isOld;
  }

  /** Returns the ID below which all rumors of an unknown origin are known to be too old, or 0. */
  refusedEnd(name: string): number {
    return this.refused.get(name) ?? 0;
  }

  onAdded({ name }: Origin): void {
    this.refused.delete(name);
  }

  onRemoved(origin: Origin): void {
    this.times.delete(origin);
  }

  fire(now: number): void {
    const { context, rumors, settings } = this.parts;
    context.timers.arm(
      this,
      now + Math.min(MAX_CHECK_INTERVAL_MS, Math.ceil(settings.originExpiry / CHECKS_PER_EXPIRY)),
    );
    const expired: string[] = [];
    for (const origin of rumors.origins) {
      // If no rumor has stated a time, the age counts from the first check.
      const publishedAt = this.times.get(origin) ?? this.parts.wallTime;
      this.times.set(origin, publishedAt);
      const isStale = this.isOld(publishedAt);
      if (isStale !== origin.isStale) rumors.version++;
      origin.isStale = isStale;
      if (isStale && origin.name !== context.origin && !origin.hasMessages) expired.push(origin.name);
    }
    rumors.remove(expired);
  }
}
