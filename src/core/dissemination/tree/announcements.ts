// The queues behind Plumtree's lazy push: tree entries are collected for each neighbor and sent in batches. See
// ../tree.ts.

import type { NodeComponents } from '../../delivery/components.js';
import { TREE_UPDATE_INTERVAL_MS } from '../../delivery/statuses.js';
import type { TreePeer } from '../../peers/neighbor.js';
import { type TreeEntry, treeStatus, want } from '../../protocol/packet.js';
import type { Timer } from '../../protocol/timers.js';

interface EntryBuilder {
  /** Builds the current tree entry about an origin for one neighbor. */
  describe(origin: string, treePeer: TreePeer): TreeEntry;
}

/** Batches tree entries for each neighbor. A batch is sent after a delay or together with the next rumor. */
export class Announcements implements Timer {
  /** The tree peers that have a scheduled batch. This list stays short even if the node has thousands of neighbors. */
  private waiting: TreePeer[] = [];
  /** Earliest `dueAt` of any tree peer, in milliseconds, or undefined if nothing is scheduled. */
  private nextDueAt: number | undefined;

  constructor(
    private readonly parts: NodeComponents,
    private readonly builder: EntryBuilder,
  ) {}

  /** Queues a tree entry that `cancel` does not remove, for example because the entry acknowledges a rumor. */
  addAwaited(treePeer: TreePeer, origin: string): void {
    (treePeer.batch ??= new Map()).set(origin, true);
    this.sendAfterDelay(treePeer);
  }

  /** Queues a tree entry that only announces an origin's rumors. */
  add(treePeer: TreePeer, origin: string): void {
    treePeer.batch ??= new Map();
    if (!treePeer.batch.has(origin)) treePeer.batch.set(origin, false);
    this.sendAfterDelay(treePeer);
  }

  private sendAfterDelay(treePeer: TreePeer): void {
    const { now } = this.parts.context;
    this.sendBy(treePeer, Math.max(now + TREE_ACK_DELAY_MS, treePeer.sentAt + TREE_UPDATE_INTERVAL_MS));
  }

  /** Queues a tree entry and sends the neighbor's whole batch at the end of this event-loop iteration. */
  addUrgent(treePeer: TreePeer, origin: string): void {
    (treePeer.batch ??= new Map()).set(origin, true);
    this.sendBy(treePeer, this.parts.context.now);
  }

  /** Schedules the batch early, because it acknowledges rumors that occupy the neighbor's send window. */
  acknowledgeSoon(treePeer: TreePeer): void {
    this.sendBy(treePeer, this.parts.context.now + TREE_ACK_DELAY_MS);
  }

  /**
   * Piggybacks the batch on rumors that are sent to the neighbor in this event-loop iteration, unless a batch was sent
   * recently. Attaching entries to every rumor would make dissemination about a third slower.
   */
  piggyback(treePeer: TreePeer): void {
    const { now } = this.parts.context;
    if (treePeer.batch !== undefined && now - treePeer.sentAt >= MIN_PIGGYBACK_INTERVAL_MS) this.sendBy(treePeer, now);
  }

  /** Removes a queued entry because the neighbor is up to date, unless the neighbor is waiting for the entry. */
  cancel({ batch }: TreePeer, origin: string): void {
    if (batch?.get(origin) === false) batch.delete(origin);
  }

  /** Sends the awaited entries now, as a Status. The wire layer would let later Statuses overtake a tree packet. */
  acknowledgeNow(): void {
    const { context, rumors, vector } = this.parts;
    for (const { batch = [], peer } of this.waiting) {
      const awaited = [...batch].filter(([, isAwaited]) => isAwaited).slice(0, MAX_ENTRIES_PER_PACKET);
      const wants = awaited.map(([origin]) => want(origin, rumors.nextIdOf(origin)));
      if (wants.length > 0) context.outbox.send(vector.withEntries(wants), peer);
    }
  }

  /** Sends the batches that are due and arms the timer for the others. */
  endIteration(): void {
    const { now, timers } = this.parts.context;
    if (this.nextDueAt === undefined) return;
    if (this.nextDueAt <= now) {
      const { waiting } = this;
      this.waiting = [];
      this.nextDueAt = undefined;
      for (const treePeer of waiting) {
        const dueAt = Math.max(treePeer.dueAt as number, treePeer.sentAt + this.parts.peers.lagOf(treePeer.peer));
        treePeer.dueAt = undefined;
        if (dueAt <= now) this.send(treePeer);
        else this.sendBy(treePeer, dueAt);
      }
    }
    const deadline = this.nextDueAt ?? Number.POSITIVE_INFINITY;
    if (deadline !== timers.deadlineOf(this)) timers.arm(this, deadline);
  }

  /** Does nothing. The timer only wakes the node, and `endIteration` then sends the batches that are due. */
  fire(): void {}

  private sendBy(treePeer: TreePeer, time: number): void {
    if (treePeer.dueAt === undefined) this.waiting.push(treePeer);
    treePeer.dueAt = Math.min(treePeer.dueAt ?? time, time);
    this.nextDueAt = Math.min(this.nextDueAt ?? time, time);
  }

  private send(treePeer: TreePeer): void {
    const { now, outbox } = this.parts.context;
    const { batch } = treePeer;
    treePeer.batch = undefined;
    if (batch === undefined || batch.size === 0) return;
    treePeer.sentAt = now;
    const entries: TreeEntry[] = [];
    for (const origin of batch.keys()) entries.push(this.builder.describe(origin, treePeer));
    for (let from = 0; from < entries.length; from += MAX_ENTRIES_PER_PACKET)
      outbox.send(treeStatus(entries.slice(from, from + MAX_ENTRIES_PER_PACKET)), treePeer.peer);
  }
}

/** How long a tree entry that acknowledges rumors is delayed to allow batching, in milliseconds. */
export const TREE_ACK_DELAY_MS = 40;

/**
 * Minimum time after a batch of tree entries before more entries may be sent along with a rumor to the same peer, in
 * milliseconds.
 */
const MIN_PIGGYBACK_INTERVAL_MS = 100;

/**
 * Maximum number of tree entries per packet, chosen so that the packet fits in a datagram even with the longest names.
 */
const MAX_ENTRIES_PER_PACKET = 240;
