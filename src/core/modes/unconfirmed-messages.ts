// The messages that a starting node has published under IDs that it may have used before a restart. This file works out
// which of them must be republished, and sequence-recovery.ts decides when.

import type { MessageRumor } from '../protocol/packet.js';
import type { Origin } from '../rumors/origin.js';

/** The range of a node's unconfirmed IDs, and the conflicts that have been found in that range. */
export class UnconfirmedMessages {
  /** The last ID of the range, which grows while the node publishes. */
  lastId: number;
  /** The IDs whose messages must be republished. Undefined until the first conflict. */
  private conflictingIds: Set<number> | 'all' | undefined;
  /**
   * IDs of the earlier rumors that peers have returned since the range began. If the node publishes ID 1, receives its
   * earlier rumor 2 and publishes ID 3, rumor 2 lies within the range but must not be published a second time.
   */
  private earlierIds: Set<number> | undefined;
  /** The messages of the range that have been read so far, in the order of their IDs. */
  private collected: MessageRumor[] | undefined;

  constructor(private readonly firstId: number) {
    this.lastId = firstId;
  }

  includes(id: number): boolean {
    return id >= this.firstId && id <= this.lastId;
  }

  get hasConflicts(): boolean {
    return this.conflictingIds !== undefined;
  }

  /** Records that a peer has a different message under an ID of the range. */
  addConflict(id: number): void {
    this.conflictingIds ??= new Set();
    if (this.conflictingIds !== 'all') this.conflictingIds.add(id);
  }

  /** Records that the node has accepted an earlier rumor. IDs are consecutive, so all lower IDs were in use too. */
  addEarlierRumor(id: number): void {
    (this.earlierIds ??= new Set()).add(id);
    this.markAllConflicting();
  }

  markAllConflicting(): void {
    this.conflictingIds = 'all';
  }

  get hasBegunCollecting(): boolean {
    return this.collected !== undefined;
  }

  /**
   * Reads the retained messages of the range from the node's own origin, continuing after the previous call. The result
   * is `reading` if a message must be loaded from the disk first.
   */
  collect(own: Origin | undefined): 'complete' | 'reading' {
    const collected = (this.collected ??= []);
    if (own === undefined) return 'complete';
    const from = Math.max(this.firstId, own.firstRetainedId, (collected.at(-1)?.id ?? 0) + 1);
    for (let id = from; id <= this.lastId; id++) {
      const rumor = own.get(id);
      const hole = own.holes?.find(id);
      // If the node publishes ID 1, skips to ID 11 and publishes again, the range contains a hole. The IDs of the hole
      // would otherwise look like messages that are still being read, and the node would retry forever.
      if (hole !== undefined) id = hole.to - 1;
      else if (rumor === undefined) return 'reading';
      else if (rumor.kind === 'rumor') collected.push(rumor);
    }
    return 'complete';
  }

  /** Returns the collected messages that must be republished. */
  listConflicting(): readonly MessageRumor[] {
    const { collected = [], conflictingIds, earlierIds } = this;
    return collected.filter(({ id }) => (conflictingIds === 'all' || conflictingIds?.has(id)) && !earlierIds?.has(id));
  }
}
