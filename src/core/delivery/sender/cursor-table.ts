// A sender has a limited number of cursors, and each restart of a node adds an origin that may need one. This file
// decides which origins may have a cursor.
//
// The neighbor cannot accept an epoch before the previous epoch of the same node (modes/epoch-order.ts). If later
// epochs occupied all cursors, they would wait for an epoch that cannot be sent. An epoch can therefore take over the
// cursor of a later epoch.
//
// If one epoch's rumor is lost, the neighbor defers the first rumor of each later epoch, and drops such rumors beyond
// `LIMITS.heldEpochs`. That limit therefore also applies to the cursors of one node.
//
// Epochs get their cursors oldest first, and an epoch never waits for a predecessor that is not queued. After sending
// an epoch, the sender also asks about the ended epochs that follow it, because Statuses reveal thousands of epochs
// only slowly and in random order.

import { nodeNameOf } from '../../protocol/epoch.js';
import { LIMITS } from '../../protocol/limits.js';
import type { Origin } from '../../rumors/origin.js';
import type { NodeComponents } from '../components.js';
import type { Cursor } from './cursor.js';

/** Number of cursors from which origins have to wait. Pushes and flights get a cursor regardless. */
const MAX_CURSORS = 1_024;

export class CursorTable {
  readonly byOrigin = new Map<Origin, Cursor>();
  /** The cursors of each node's epochs by node name, in the order of the log. */
  private readonly epochs = new Map<string, Cursor[]>();

  constructor(private readonly parts: NodeComponents) {}

  get isFull(): boolean {
    return this.byOrigin.size >= MAX_CURSORS;
  }

  add(cursor: Cursor): void {
    this.byOrigin.set(cursor.origin, cursor);
    const [name, start] = [nodeNameOf(cursor.origin.name), cursor.origin.positionFrom(1)];
    const epochs = this.epochs.get(name) ?? [];
    epochs.splice(epochs.findLastIndex((other) => other.origin.positionFrom(1) <= start) + 1, 0, cursor);
    this.epochs.set(name, epochs);
  }

  delete(cursor: Cursor): void {
    this.byOrigin.delete(cursor.origin);
    const name = nodeNameOf(cursor.origin.name);
    const epochs = this.epochs.get(name) as Cursor[];
    epochs.splice(epochs.indexOf(cursor), 1);
    if (epochs.length === 0) this.epochs.delete(name);
  }

  hasFreeCursor(origin: Origin): boolean {
    if (this.isFull) return false;
    const name = nodeNameOf(origin.name);
    // The latest epoch is exempt from the limit per node. A neighbor with a full origin table refuses the ended epochs,
    // whose cursors would then keep the node's new messages waiting until they stall.
    return (this.epochs.get(name)?.length ?? 0) < LIMITS.heldEpochs || origin === this.parts.mode.findLatest(name);
  }

  /**
   * Returns the cursor that `origin` may take over, which belongs to the newest possible later epoch of the same node.
   * A cursor without backfill is spared, unless it is backing off, for example because the neighbor defers its epoch.
   */
  findLaterCursor(origin: Origin): Cursor | undefined {
    const last = this.epochs
      .get(nodeNameOf(origin.name))
      ?.findLast(({ kind, isBackingOff }) => kind === 'backfill' || isBackingOff);
    return last !== undefined && last.origin.positionFrom(1) > origin.positionFrom(1) ? last : undefined;
  }
}
