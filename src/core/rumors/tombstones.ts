// Tombstones of the origins that were evicted or have expired.
//
// Peers may still have the rumors of a removed origin. Its tombstone keeps the next ID, so that the node neither
// fetches nor delivers those rumors again. A later rumor brings the origin back at that ID.
//
// The number of tombstones is limited. In the default mode, a horizon replaces the oldest tombstones: an unknown
// origin's messages from before that time may have been delivered already, so the node refuses them.
//
// Invariant: a tombstone is kept at least as long as the log contains a message of its origin.

import { setBounded } from '../collections.js';
import { LIMITS } from '../protocol/limits.js';

interface Tombstone {
  readonly nextId: number;
  /** A log position that follows all messages of the origin. */
  readonly logEnd: number;
  /** Publication time of the origin's newest rumor, in Unix milliseconds. Unknown in the course mode. */
  readonly publishedAt: number | undefined;
}

/** The next IDs of removed origins, oldest first. */
export class Tombstones {
  /** The latest publication time among the ended origins whose tombstones were deleted, in Unix milliseconds. */
  horizon: number | undefined;
  /** The next IDs of the offers that were refused because of the horizon. The node does not wait for these rumors. */
  private readonly refused = new Map<string, number>();
  private readonly byName = new Map<string, Tombstone>();
  /** The sorted names. The cache may still contain the names of deleted tombstones. */
  private sortedNames: readonly string[] | undefined;

  /** @param capacity Maximum number of tombstones, not counting those of origins that have messages in the log. */
  constructor(private readonly capacity: number) {}

  find(name: string): Tombstone | undefined {
    return this.byName.get(name);
  }

  /** Yields the names that follow `after`, in UTF-16 code unit order. */
  *namesAfter(after: string): Generator<string> {
    this.sortedNames ??= [...this.byName.keys()].sort();
    for (const name of this.sortedNames) if (name > after && this.byName.has(name)) yield name;
  }

  nextIdOf(name: string): number | undefined {
    return this.byName.get(name)?.nextId;
  }

  /** Returns the ID below which the node does not want the rumors of an unknown origin. */
  declinedEnd(name: string): number {
    return this.nextIdOf(name) ?? this.refused.get(name) ?? 1;
  }

  refuse(name: string, nextId: number): void {
    setBounded(this.refused, name, nextId, this.capacity);
  }

  add(name: string, tombstone: Tombstone): void {
    this.byName.set(name, tombstone);
    this.sortedNames = undefined;
  }

  delete(name: string): void {
    this.byName.delete(name);
  }

  /**
   * Deletes the oldest tombstones beyond the limits and returns their names. The log starts at `oldestPosition`. Only
   * an origin that has ended raises the horizon, so a forged time cannot move the horizon to the present.
   */
  trim(oldestPosition: number, hasEnded: (name: string, publishedAt: number) => boolean): readonly string[] {
    const endedCapacity = Math.min(this.capacity, LIMITS.tombstones);
    if (this.byName.size <= endedCapacity) return [];
    const candidates = [...this.byName].filter(([, { logEnd }]) => logEnd <= oldestPosition);
    candidates.sort(([, a], [, b]) => (a.publishedAt ?? 0) - (b.publishedAt ?? 0));
    const names: string[] = [];
    for (const [name, { publishedAt }] of candidates) {
      const isEnded = publishedAt !== undefined && hasEnded(name, publishedAt);
      if (candidates.length - names.length <= (isEnded ? endedCapacity : this.capacity)) continue;
      if (isEnded) this.horizon = Math.max(this.horizon ?? 0, publishedAt);
      this.byName.delete(name);
      names.push(name);
    }
    return names;
  }
}
