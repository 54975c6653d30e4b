// Tombstones of the origins that were evicted or have expired.
//
// Peers may still have the rumors of a removed origin. Its tombstone keeps the next ID, so that the node neither
// fetches nor delivers those rumors again. A later rumor brings the origin back at that ID.
//
// Invariant: a tombstone is kept at least as long as the log contains a message of its origin.

interface Tombstone {
  readonly nextId: number;
  /** A log position that follows all messages of the origin. */
  readonly logEnd: number;
}

/** The next IDs of removed origins, oldest first. */
export class Tombstones {
  private readonly byName = new Map<string, Tombstone>();

  /** @param capacity Maximum number of tombstones, not counting those of origins that have messages in the log. */
  constructor(private readonly capacity: number) {}

  nextIdOf(name: string): number | undefined {
    return this.byName.get(name)?.nextId;
  }

  add(name: string, nextId: number, logEnd: number): void {
    this.byName.set(name, { nextId, logEnd });
  }

  delete(name: string): void {
    this.byName.delete(name);
  }

  /** Deletes the oldest tombstones beyond the capacity and returns their names. The log starts at `oldestPosition`. */
  trim(oldestPosition: number): readonly string[] {
    if (this.byName.size <= this.capacity) return [];
    const candidates: string[] = [];
    for (const [name, { logEnd }] of this.byName) if (logEnd <= oldestPosition) candidates.push(name);
    const names = candidates.slice(0, Math.max(0, candidates.length - this.capacity));
    for (const name of names) this.byName.delete(name);
    return names;
  }
}
