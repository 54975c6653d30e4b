// Finds the links that a member with too many neighbors can close without splitting the cluster (J12 in
// docs/reference/extensions.md).
//
// A link is redundant if another path connects its ends. Two members that shed links at the same time could each rely
// on the other's link, so the path must avoid every overfull member with a higher epoch. The member with the lowest
// epoch then relies only on links that stay, and by induction every closed link has a replacement.

import type { Settings } from '../protocol/settings.js';
import type { LinkState } from './link-state.js';

/**
 * Returns the number of links that a neighbor must keep. With two links, the neighbor survives the loss of one while it
 * looks for a replacement, so it has no reason to insist on a link to a full member.
 */
export function minDegreeAfterShedding({ minNeighbors, maxNeighbors }: Settings): number {
  return Math.min(2, minNeighbors, maxNeighbors - 1);
}

/**
 * Returns the epoch of the best-connected neighbor whose link is redundant, or undefined if there is none.
 *
 * @param neighbors The epochs of all neighbors with healthy links.
 * @param candidates The epochs of the neighbors whose links may be closed.
 */
export function findRedundantLink(
  table: Pick<LinkState, 'self' | 'recordOf'>,
  settings: Settings,
  neighbors: readonly string[],
  candidates: readonly string[],
): string | undefined {
  const own = table.self.epoch;
  const neighborsOf = (epoch: string): readonly string[] => table.recordOf(epoch)?.neighbors ?? [];
  const isUsable = (from: string, to: string): boolean => {
    const record = table.recordOf(to);
    if (record === undefined || record.departure !== undefined || !record.neighbors.includes(from)) return false;
    return to < own || record.neighbors.length <= settings.maxNeighbors;
  };
  const hasDetour = (target: string): boolean => {
    const reached = new Set([target]);
    for (const epoch of reached) {
      if (epoch !== target && neighbors.includes(epoch) && isUsable(own, epoch)) return true;
      for (const next of neighborsOf(epoch)) if (next !== own && isUsable(epoch, next)) reached.add(next);
    }
    return false;
  };
  return candidates
    .filter((epoch) => neighborsOf(epoch).length > minDegreeAfterShedding(settings) && isUsable(own, epoch))
    .sort((a, b) => neighborsOf(b).length - neighborsOf(a).length)
    .find(hasDetour);
}
