// Backpressure. The backlog consists of this node's own messages that no reachable neighbor has (see
// progress-tracker.ts). Publishers wait while the backlog takes up `MAX_LOG_FRACTION` of the log's capacity.
//
// The backlog includes the earlier epochs that the node has restored from its disk. They no longer grow, so they are
// protected but do not make publishers wait.
//
// Invariant: while a neighbor that can receive the backlog is reachable, the node keeps the backlog. On a disk,
// retention stops at the first message of the backlog. A log in memory always evicts its oldest entry, and an evicted
// message of the backlog moves to its origin's list of unsent messages. The backlog therefore never makes the node
// refuse the messages of a peer.
//
// Without such a neighbor, publishing never waits and retention applies as usual. Waiting would stop a lone or
// partitioned node for as long as it stays alone. After a restart, `NodeStorage` first gives the neighbors time to answer.
//
// A draining node publishes nothing, so it keeps its backlog even without such a neighbor. The drain counts only stored
// messages, and would mistake an eviction for a handover.

import { invariant } from '../protocol/invariant.js';
import { messageSize } from '../protocol/packet.js';
import { lastOf, type RumorBatch } from '../protocol/rumor-batch.js';
import { MessageIndex } from '../rumors/message-index.js';
import type { Origin } from '../rumors/origin.js';
import type { NodeComponents } from './components.js';
import type { ProgressTracker, ProgressWatch } from './progress-tracker.js';

/** Limits and protects the messages that only this node has. Created on first use to save memory. */
export class Backlog {
  /** Number of times that a log in memory has discarded messages of the backlog. */
  discardCount = 0;
  /** Total size of the messages that this node has published since its start, in bytes. */
  private publishedBytes = 0;
  /**
   * For the last ID of each recently published batch, the value of `publishedBytes` before the batch. The bytes
   * of a batch therefore count toward the backlog until a neighbor has the whole batch.
   */
  private readonly offsets = new MessageIndex();
  /** Open while the node has unsent messages outside its log. */
  private watch: ProgressWatch | undefined;

  constructor(
    private readonly parts: NodeComponents,
    private readonly progress: ProgressTracker,
  ) {}

  /** Whether publishers must wait. A request that starts below the limit is accepted in full, whatever its size. */
  get isFull(): boolean {
    const { own } = this;
    return own !== undefined && this.measureUsage(own) >= MAX_LOG_FRACTION && this.progress.hasRecipient(own);
  }

  /** The log position from which the disk must keep all entries, or Infinity if retention may delete any entry. */
  get firstPosition(): number {
    return this.findFirstPosition(this.progress.originsIn('own').filter((own) => this.isProtected(own)));
  }

  /** The log position of the first message of the backlog even if no neighbor can receive it now, or Infinity. */
  get firstUnreplicatedPosition(): number {
    return this.findFirstPosition(this.progress.originsIn('own'));
  }

  onPublished(batch: RumorBatch): void {
    const { limits } = this.parts.rumors;
    this.progress.onPublished(batch[0].id);
    // `offsets` serves only to measure the backlog in bytes, so drop the batches that are no longer retained or are far
    // behind. A backlog that reaches back that far is already full by its number of messages.
    const firstId = Math.max(
      this.own?.firstRetainedId ?? 1,
      batch[0].id - Math.ceil(limits.logEntries * MAX_LOG_FRACTION),
    );
    this.offsets.evictThrough(firstId - 1);
    this.offsets.add(lastOf(batch).id, this.publishedBytes);
    for (const rumor of batch) if (rumor.kind === 'rumor') this.publishedBytes += messageSize(rumor);
  }

  /** Returns whether to keep a message that the log is about to evict. If so, `endIteration` releases it later. */
  keeps(own: Origin, id: number): boolean {
    const { progress } = this;
    if (id < progress.replicatedEnd(own)) return false;
    const isKept = this.keepsUnsent(own);
    if (isKept) this.watch ??= progress.watch('own');
    else this.discardCount++;
    return isKept;
  }

  /** Discards the unsent messages that a neighbor has received, or that no neighbor can receive. */
  endIteration(): void {
    if (this.watch === undefined) return;
    const own = this.own as Origin;
    own.releaseUnsent(this.progress.replicatedEnd(own));
    if (own.hasUnsent && this.keepsUnsent(own)) return;
    if (own.hasUnsent) this.discardCount++;
    own.releaseUnsent(own.nextId);
    this.watch.cancel();
    this.watch = undefined;
  }

  /** Returns the size of the backlog since the node's start as a multiple of the log's limits. */
  private measureUsage(own: Origin): number {
    const { logEntries, logBytes } = this.parts.rumors.limits;
    const firstId = Math.max(this.progress.replicatedEnd(own), own.firstRetainedId);
    const bytes = this.publishedBytes - (this.offsets.findFrom(firstId) ?? this.publishedBytes);
    return Math.max(own.countMessagesFrom(firstId) / logEntries, bytes / logBytes);
  }

  private isProtected(own: Origin): boolean {
    return this.progress.isDraining || this.progress.hasRecipient(own);
  }

  /**
   * Suppose that this node restarts and publishes, and that a former neighbor then fills the log before it has answered
   * the challenge of its address. That neighbor is about to become a recipient. Its address may also be spoofed, so it
   * makes no publisher wait, and the node keeps no more for it than would fit in the log.
   */
  private keepsUnsent(own: Origin): boolean {
    const { all, validated } = this.parts.peers;
    return this.isProtected(own) || (validated.length < all.length && this.measureUsage(own) < 1);
  }

  private findFirstPosition(origins: readonly Origin[]): number {
    return Math.min(...origins.map((own) => own.positionFrom(this.progress.replicatedEnd(own))));
  }

  private get own(): Origin | undefined {
    return this.parts.rumors.find(this.parts.context.origin);
  }

  checkInvariants(): void {
    const hasUnsent = this.own?.hasUnsent === true;
    const isWatched = this.watch !== undefined;
    invariant(hasUnsent === isWatched, 'a watch is open exactly while messages are unsent', { hasUnsent, isWatched });
  }
}

/**
 * Fraction of the log's capacity, in entries or in bytes, at which the backlog is full. The rest of the log lets slower
 * neighbors fall behind the fastest one without missing messages.
 */
const MAX_LOG_FRACTION = 1 / 4;
