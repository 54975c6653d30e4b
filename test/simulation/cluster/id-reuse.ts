// The part of the oracle that applies only in the course mode, in which a node keeps one sequence of IDs across
// restarts.
//
// A node that has lost its state may assign an ID again. The guarantees exclude the messages with such an ID, and the
// node may republish the messages that it has published since its last start. All other messages are checked as
// strictly as with epochs.

import type { IdRange } from '../../../src/core/protocol/packet.js';
import type { Identity } from '../../support/trace-checker.js';

/** The IDs of one node. */
interface Sequence {
  /** The highest ID that the node has ever assigned. */
  lastId: number;
  /** The value of `lastId` when the node last lost its state. */
  lastForgottenId: number;
  readonly reusedIds: Set<number>;
  /** Whether the node has reused an ID since its last start. */
  mayRepublish: boolean;
}

export class IdReuse {
  /** The sequences by node name. Empty unless the nodes run in the course mode. */
  private readonly sequences = new Map<string, Sequence>();

  onStarted(name: string, hasLostState: boolean): void {
    const { lastId = 0, lastForgottenId = 0, reusedIds = new Set<number>() } = this.sequences.get(name) ?? {};
    this.sequences.set(name, {
      lastId,
      lastForgottenId: hasLostState ? lastId : lastForgottenId,
      reusedIds,
      mayRepublish: false,
    });
  }

  /** Records that a node has published a message or a route rumor. Returns whether it had forgotten using the ID. */
  onAssigned(name: string, id: number): boolean {
    const sequence = this.sequences.get(name) as Sequence;
    sequence.lastId = Math.max(sequence.lastId, id);
    if (id > sequence.lastForgottenId) return false;
    sequence.reusedIds.add(id);
    sequence.mayRepublish = true;
    return true;
  }

  /** Records the IDs for which a node sends placeholders. A placeholder is a route rumor that reuses a forgotten ID. */
  onPlaceholders(name: string, { from, to }: IdRange): void {
    const { lastForgottenId, reusedIds } = this.sequences.get(name) as Sequence;
    for (let id = from; id < to && id <= lastForgottenId; id++) reusedIds.add(id);
  }

  isReused({ origin, id }: Identity): boolean {
    return this.sequences.get(origin)?.reusedIds.has(id) === true;
  }

  mayRepublish(name: string): boolean {
    return this.sequences.get(name)?.mayRepublish === true;
  }
}
