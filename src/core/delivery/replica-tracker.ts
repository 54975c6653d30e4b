// Counts the neighbors that have saved this node's messages, which implements `min_replicas` (X28 in
// docs/reference/extensions.md).
//
// A version vector cannot prove that a message is saved. The neighbor may not have written the message to disk, may
// have skipped it with a gap, or may have another message under the same ID. A Peerster neighbor therefore counts only
// after it has confirmed the message in a report (see progress-reporter.ts). Course nodes send no reports and have no
// disk, so their version vectors count instead.
//
// Invariant: only recent evidence counts. A confirmation expires after `CONFIRMATION_TTL_MS`, and is revoked as soon as
// the neighbor reports that it is missing the messages.

import type { Progress } from '../peers/progress.js';
import type { MessageRange, ProgressEntry, SavedRange } from '../protocol/packet.js';
import type { Peer } from '../protocol/peer.js';
import type { NodeComponents } from './components.js';
import { hasDiscarded } from './progress-reporter.js';

/** Maintains the confirmations in the neighbors' `Progress` records. */
export class ReplicaTracker {
  /** The messages for which callers are waiting. */
  readonly ranges = new Set<MessageRange>();

  constructor(private readonly parts: NodeComponents) {}

  /** Returns the number of distinct neighbors that have recently confirmed a range. */
  count(range: MessageRange): number {
    const { context, peers } = this.parts;
    const replicas = new Set<string | number>();
    for (const { progress } of peers.neighbors) {
      const confirmation = progress?.saved?.get(range);
      if (confirmation && context.now - confirmation.at <= CONFIRMATION_TTL_MS) replicas.add(confirmation.replica);
    }
    return replicas.size;
  }

  /** Returns whether this node can still send all messages of a range. */
  isRetained(range: MessageRange): boolean {
    const { rumors } = this.parts;
    return rumors.nextIdOf(range.origin) > range.lastId && !hasDiscarded(rumors, range.origin, range);
  }

  /** See `ReplicaRequest.isFutile`. */
  isFutile(range: MessageRange, wanted: number, startedAt: number): boolean {
    const { context, peers } = this.parts;
    let discardedCount = 0;
    for (const { progress } of peers.neighbors) if (progress?.discarded?.has(range)) discardedCount++;
    if (discardedCount > 0 && peers.known.length - discardedCount < wanted) return true;
    return context.now - startedAt >= MAX_DISCARDED_WAIT_MS && !this.isRetained(range);
  }

  /** Returns the ranges that a neighbor has not confirmed, or whose confirmation it should renew. */
  listUnconfirmed({ saved }: Progress): readonly MessageRange[] {
    const since = this.parts.context.now - RENEWAL_AGE_MS;
    return [...this.ranges].filter((range) => (saved?.get(range)?.at ?? since) <= since);
  }

  /** Revokes the ranges that a neighbor is missing, and prompts a query if it has just received a range. */
  onNextId(progress: Progress, origin: string, previousId: number, nextId: number): void {
    for (const range of this.ranges)
      if (range.origin !== origin) continue;
      else if (nextId <= range.lastId) progress.saved?.delete(range);
      else if (previousId <= range.lastId) progress.isPrompted = true;
  }

  /** Records the ranges that the node named `replica` has saved or discarded. Returns whether a caller is affected. */
  onReport(progress: Progress, { origin, saved, discarded }: ProgressEntry, replica: string): boolean {
    if (replica === this.parts.context.name) return false;
    const isAmong = (listed: readonly SavedRange[]) => {
      const keys = new Set(listed.map(keyOf));
      return (range: MessageRange): boolean => keys.size > 0 && range.origin === origin && keys.has(keyOf(range));
    };
    const refused = [...this.ranges].filter(isAmong(discarded)).filter((range) => !progress.discarded?.has(range));
    for (const range of refused) {
      (progress.discarded ??= new WeakSet()).add(range);
      progress.saved?.delete(range);
    }
    return this.confirm(progress, replica, isAmong(saved)) || refused.length > 0;
  }

  /**
   * Counts a course node whose version vector covers the messages, and returns whether there are any. A course node
   * does not state its name, but it listens on a single port, so addresses with the same port count once. IDs that this
   * node has not assigned yet come from before a restart, and show that the neighbor has other messages under this
   * node's IDs.
   */
  onCourseStatus(progress: Progress, nextId: number, { port }: Peer): boolean {
    if (!progress.hasReported) progress.saved = undefined;
    return progress.hasReported && this.confirm(progress, port, ({ lastId }) => lastId < nextId);
  }

  private confirm(progress: Progress, replica: string | number, isSaved: (range: MessageRange) => boolean): boolean {
    const confirmed = [...this.ranges].filter(isSaved);
    for (const range of confirmed) {
      progress.discarded?.delete(range);
      (progress.saved ??= new WeakMap()).set(range, { replica, at: this.parts.context.now });
    }
    return confirmed.length > 0;
  }
}

function keyOf({ firstId, lastId, digest }: SavedRange): string {
  return `${firstId} ${lastId} ${digest}`;
}

/**
 * Time for which a confirmation counts, in milliseconds. A neighbor that has not renewed its confirmation may have
 * crashed and lost the messages.
 */
const CONFIRMATION_TTL_MS = 1_000;

/**
 * Maximum wait for replicas of messages that this node has discarded, in milliseconds. The node cannot send them any
 * more, but a neighbor may still have them. The time allows for several lost queries.
 */
const MAX_DISCARDED_WAIT_MS = 10_000;

/**
 * Age at which a confirmation is renewed if its caller still waits, in milliseconds. It leaves time for packet loss.
 */
export const RENEWAL_AGE_MS = 300;
