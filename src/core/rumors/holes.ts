// The IDs within an origin's retained history whose rumors a node does not have. See "Damage" in docs/design/log.md.
// A hole is a range of such IDs below the origin's next ID, for example because of a gap or a damaged record.

import { lowerBound } from '../collections.js';
import type { IdRange } from '../protocol/packet.js';

/**
 * The reason why a node does not have a rumor. `HoleRepair` asks the peers for every kind but `skipped` and `unknown`.
 *
 * - `skipped`: The log has a gap for the ID, so the rumor must never be delivered.
 * - `unknown`: Nothing records what the ID was. The log has no position for a copy, and may have delivered the message.
 * - `damaged`: The record of the message is unreadable, and readers are waiting for a copy.
 * - `abandoned`: The record is unreadable and no peer has supplied a copy, so readers receive a gap.
 * - `lost`: This node has used the ID, but its log, for example an old backup, has no record of it.
 */
export type HoleKind = 'skipped' | 'unknown' | 'damaged' | 'abandoned' | 'lost';

export interface Hole extends IdRange {
  readonly kind: HoleKind;
}

/** The holes of one origin. */
export class Holes {
  /** Disjoint and in ascending order. Adjacent holes differ in kind. */
  readonly list: Hole[] = [];

  find(id: number): Hole | undefined {
    const hole = this.list[this.indexFrom(id)];
    return hole !== undefined && hole.from <= id ? hole : undefined;
  }

  overlaps({ from, to }: IdRange): boolean {
    return (this.list[this.indexFrom(from)]?.from ?? to) < to;
  }

  /** Returns the first ID at or after `id` that a peer could restore. */
  findRepairable(id = 0): number | undefined {
    const hole = this.list.find(({ kind, to }) => kind !== 'skipped' && kind !== 'unknown' && to > id);
    return hole && Math.max(id, hole.from);
  }

  /** Turns a range into a hole of the given kind, or closes the holes in the range if `kind` is undefined. */
  set({ from, to }: IdRange, kind: HoleKind | undefined): void {
    if (from >= to) return;
    const { list } = this;
    const start = this.indexFrom(from - 1);
    const end = lowerBound(start, list.length, (index) => (list[index] as Hole).from <= to);
    const [first, last] = start < end ? [list[start], list[end - 1]] : [];
    const low = first !== undefined && first.kind === kind ? Math.min(from, first.from) : from;
    const high = last !== undefined && last.kind === kind ? Math.max(to, last.to) : to;
    const parts = [
      first && { ...first, to: low },
      kind && { from: low, to: high, kind },
      last && { ...last, from: high },
    ];
    list.splice(start, end - start, ...parts.filter((part): part is Hole => part !== undefined && part.from < part.to));
  }

  /**
   * Returns the first unbroken part of `retained` that ends after `id`, or else the last part, which may be empty. The
   * search stops at lost IDs, because a peer that skipped them could not receive them once they are recovered.
   *
   * @param filled The kinds of holes that do not break a range, because the peer receives placeholders for them.
   */
  findRange(retained: IdRange, id: number, filled: readonly HoleKind[]): IdRange {
    let { from } = retained;
    for (const hole of this.list) {
      if (hole.to <= from || filled.includes(hole.kind)) continue;
      if (hole.from > Math.max(from, id) || (hole.kind === 'lost' && hole.to > id))
        return { from, to: Math.max(from, hole.from) };
      from = hole.to;
    }
    return { from, to: retained.to };
  }

  /** Returns the index of the first hole that ends after `id`. */
  private indexFrom(id: number): number {
    return lowerBound(0, this.list.length, (index) => (this.list[index] as Hole).to <= id);
  }
}
