// Backpressure. The backlog consists of this node's own messages that no reachable neighbor has (see
// progress-tracker.ts). Publishers wait while the backlog takes up `MAX_LOG_FRACTION` of the log's capacity.
//
// The backlog includes the earlier epochs that the node has restored from its disk. They no longer grow, so they are
// protected but do not make publishers wait.
//
// Invariant: while a neighbor that can receive the backlog is reachable, no message of the backlog leaves memory or
// disk. If the log evicts such a message, its `Origin` holds the message until a neighbor has it.
//
// Without such a neighbor, publishing never waits and retention applies as usual. Waiting would stop a lone or
// partitioned node for as long as it stays alone.

import { messageSize } from '../protocol/packet.js';
import { lastOf, type RumorRun } from '../protocol/rumor-run.js';
import type { PositionedMessage } from '../rumors/held-messages.js';
import { MessageIndex } from '../rumors/message-index.js';
import type { Origin } from '../rumors/origin.js';
import type { NodeComponents } from './components.js';
import type { ProgressTracker } from './progress-tracker.js';

/** Limits and protects the messages that only this node has. Created on first use to save memory. */
export class Backlog {
  /** Total size of the messages that this run has published, in bytes. */
  private publishedBytes = 0;
  /**
   * For the last ID of each published batch that is in memory, the value of `publishedBytes` before the batch. The bytes
   * of a batch therefore count toward the backlog until a neighbor has the whole batch.
   */
  private readonly offsets = new MessageIndex();

  constructor(
    private readonly parts: NodeComponents,
    private readonly progress: ProgressTracker,
  ) {}

  /** Whether publishers must wait. A request that starts below the limit is accepted in full, whatever its size. */
  get isFull(): boolean {
    const { own } = this;
    if (own === undefined) return false;
    const { logEntries, logBytes } = this.parts.rumors.limits;
    const firstId = this.progress.replicatedEnd(own);
    const bytes = this.publishedBytes - (this.offsets.findFrom(firstId) ?? this.publishedBytes);
    const fraction = Math.max(own.countMessagesFrom(firstId) / logEntries, bytes / logBytes);
    return fraction >= MAX_LOG_FRACTION && this.progress.hasRecipient(own);
  }

  /** The log position from which the disk must keep all entries, or Infinity if retention may delete any entry. */
  get firstPosition(): number {
    const { progress } = this;
    return progress
      .originsIn('own')
      .filter((own) => progress.hasRecipient(own))
      .reduce((first, own) => Math.min(first, own.positionFrom(progress.replicatedEnd(own))), Number.POSITIVE_INFINITY);
  }

  onPublished(run: RumorRun): void {
    this.offsets.add(lastOf(run).id, this.publishedBytes);
    for (const rumor of run) if (rumor.kind === 'rumor') this.publishedBytes += messageSize(rumor);
  }

  /** Holds a message that the log has evicted if it is part of the backlog, and releases those that no longer are. */
  onEvicted(own: Origin, evicted: PositionedMessage): void {
    const firstKeptId = this.progress.hasRecipient(own) ? this.progress.replicatedEnd(own) : own.nextId;
    own.holdFrom(firstKeptId, evicted);
    if (own === this.own) this.offsets.evictThrough(Math.min(evicted.message.id, firstKeptId - 1));
  }

  private get own(): Origin | undefined {
    return this.parts.rumors.find(this.parts.context.origin);
  }
}

/**
 * Fraction of the log's capacity, in entries or in bytes, at which the backlog is full. The rest of the log lets slower
 * neighbors fall behind the fastest one without missing messages.
 */
const MAX_LOG_FRACTION = 1 / 4;
