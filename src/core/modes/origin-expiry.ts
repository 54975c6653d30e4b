// Expiry of origins in the default mode. See "Epochs and expiry" in docs/reference/extensions.md.
//
// An origin is silent if its newest rumor is older than the `originExpiry` setting. A silent origin is replicated like
// any other origin while the node retains one of its messages, and is then replaced with a tombstone.
//
// Invariant: no stored time comes from this node's wall clock. Publication times are kept as the publishers stated
// them and are compared with the clock on each use, so a correction of the clock takes effect at the next check.

import type { NodeComponents } from '../delivery/components.js';
import { LIMITS } from '../protocol/limits.js';
import type { Timer } from '../protocol/timers.js';
import type { Origin } from '../rumors/origin.js';

/** Number of checks for silent origins per `originExpiry`. */
const CHECKS_PER_EXPIRY = 8;
/** Maximum interval between checks for silent origins, in milliseconds. */
const MAX_CHECK_INTERVAL_MS = 60_000;

/** The newest rumor of an origin. */
interface Publication {
  /** Publication time in Unix milliseconds, or undefined if no rumor has stated a time. */
  publishedAt: number | undefined;
  /** Monotonic time at which this node learned of the rumor. The rumor is at least that old, whatever time it states. */
  learnedAt: number;
}

/** Tracks when each origin last published, and removes the origins that have expired. */
export class OriginExpiry implements Timer {
  private readonly newest = new Map<Origin, Publication>();
  /** Lower bounds of the times in `newest`. Undefined if an origin may be silent, so that the next check must run. */
  private oldest: { publishedAt: number; learnedAt: number } | undefined;

  /** @param isRunning Returns whether an origin is the current epoch of this node or of a live member. */
  constructor(
    private readonly parts: NodeComponents,
    private readonly isRunning: (origin: string) => boolean,
  ) {
    parts.context.timers.arm(this, parts.context.now);
  }

  /** Returns the publication time of an origin's newest rumor, or an estimate if no rumor has stated a time. */
  publishedAt(origin: Origin): number | undefined {
    const newest = this.newest.get(origin);
    if (newest === undefined) return undefined;
    return (
      newest.publishedAt ?? Math.max(0, Math.round(newest.learnedAt + this.parts.wallTime - this.parts.context.now))
    );
  }

  /** Records the publication time of an origin's newest rumor. */
  record(origin: Origin, publishedAt: number | undefined): void {
    if (publishedAt === undefined) return;
    const { context, wallTime } = this.parts;
    if (publishedAt > wallTime + LIMITS.clockSkewMs) context.outbox.onLimit?.('clockSkewMs');
    const newest = this.newest.get(origin);
    if (newest === undefined) this.newest.set(origin, { publishedAt, learnedAt: context.now });
    else {
      // Normally the later time wins. But suppose that the publisher's clock was a year ahead and has been corrected.
      // The maximum would keep the wrong time for that year, so a stored time in the future is replaced.
      const earlier = newest.publishedAt ?? 0;
      newest.publishedAt = earlier > wallTime ? publishedAt : Math.max(earlier, publishedAt);
      newest.learnedAt = context.now;
    }
    origin.isSilent = this.isOld(publishedAt);
    if (origin.isSilent) this.oldest = undefined;
    else if (this.oldest !== undefined) this.oldest.publishedAt = Math.min(this.oldest.publishedAt, publishedAt);
  }

  /** Returns whether something that was published at this time, in Unix milliseconds, is older than the expiry age. */
  isOld(publishedAt: number): boolean {
    return this.parts.wallTime - publishedAt > this.parts.settings.originExpiry;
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
    const isExpired = ({ publishedAt, learnedAt }: Publication): boolean =>
      now - learnedAt > settings.originExpiry || (publishedAt !== undefined && this.isOld(publishedAt));
    if (this.oldest !== undefined && this.newest.size === rumors.origins.length && !isExpired(this.oldest)) return;
    const oldest = { publishedAt: Number.POSITIVE_INFINITY, learnedAt: now };
    const expired: string[] = [];
    for (const origin of rumors.origins) {
      // If no rumor has stated a time, the age counts from the first check.
      const newest = this.newest.get(origin) ?? { publishedAt: undefined, learnedAt: now };
      this.newest.set(origin, newest);
      oldest.publishedAt = Math.min(oldest.publishedAt, newest.publishedAt ?? Number.POSITIVE_INFINITY);
      oldest.learnedAt = Math.min(oldest.learnedAt, newest.learnedAt);
      origin.isSilent = isExpired(newest);
      if (origin.isSilent && !origin.hasMessages && !this.isRunning(origin.name)) expired.push(origin.name);
    }
    this.oldest = isExpired(oldest) ? undefined : oldest;
    rumors.remove(expired);
  }
}
