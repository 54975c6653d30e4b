// Backpressure. The backlog consists of this node's own messages that no reachable neighbor has (see
// progress-tracker.ts). Publishers wait while the backlog takes up `MAX_LOG_FRACTION` of the log's capacity.
//
// The backlog includes the earlier epochs that the node has restored from its disk. They no longer grow, so they are
// protected but do not make publishers wait.
//
// Invariant: while a neighbor that can receive the backlog is reachable, retention stops at the first message of the
// backlog. A log without a disk is then *pinned* above its limits. Publishers wait, and `blocks` bounds the growth.
//
// Without such a neighbor, publishing never waits and retention applies as usual. Waiting would stop a lone or
// partitioned node for as long as it stays alone. After a restart, `NodeStorage` first gives the neighbors time to answer.
//
// A draining node publishes nothing, so it keeps its backlog even without such a neighbor. The drain counts only stored
// messages, and would mistake an eviction for a handover.

import { nodeNameOf } from '../protocol/epoch.js';
import { LIMITS } from '../protocol/limits.js';
import { type CheckpointEntry, messageSize } from '../protocol/packet.js';
import type { Peer } from '../protocol/peer.js';
import { lastOf, type RumorRun } from '../protocol/rumor-run.js';
import { MessageIndex } from '../rumors/message-index.js';
import type { Origin } from '../rumors/origin.js';
import type { NodeComponents } from './components.js';
import type { ProgressTracker, ProgressWatch } from './progress-tracker.js';

/** The room in a pinned log that resolves a deadlock, in which neighbors refuse each other's backlogs. */
interface Reserve {
  /** The `MessageLog.usage` at which the reserve is exhausted. */
  readonly maxUsage: number;
  /** The neighbors that have refused this node's rumors. Only their own rumors may use the reserve. */
  readonly peers: WeakSet<Peer>;
}

/** Limits and protects the messages that only this node has. Created on first use to save memory. */
export class Backlog {
  /** Total size of the messages that this run has published, in bytes. */
  private publishedBytes = 0;
  /**
   * For the last ID of each recently published batch, the value of `publishedBytes` before the batch. The bytes
   * of a batch therefore count toward the backlog until a neighbor has the whole batch.
   */
  private readonly offsets = new MessageIndex();
  /** Open while the log is pinned. */
  private watch: ProgressWatch | undefined;
  /** The `ProgressTracker.version` at the last attempt to shrink a pinned log. */
  private trimmedVersion = 0;
  /** The `MessageLog.usage` that the last publication has caused, and at least 1. One request can exceed the limits. */
  private publishedUsage = 1;
  /** Created when a neighbor refuses the backlog of a log at `maxDirectUsage`, and cleared below that size. */
  private reserve: Reserve | undefined;

  constructor(
    private readonly parts: NodeComponents,
    private readonly progress: ProgressTracker,
  ) {}

  /** Whether publishers must wait. A request that starts below the limit is accepted in full, whatever its size. */
  get isFull(): boolean {
    const { own } = this;
    if (own === undefined) return false;
    if (this.isPinned) return true;
    return this.measureUsage(own) >= MAX_LOG_FRACTION && this.progress.hasRecipient(own);
  }

  /** The log position from which the disk must keep all entries, or Infinity if retention may delete any entry. */
  get firstPosition(): number {
    return this.findFirstPosition(this.progress.originsIn('own').filter((own) => this.isProtected(own)));
  }

  /** The log position of the first message of the backlog even if no neighbor can receive it now, or Infinity. */
  get firstUnsentPosition(): number {
    return this.findFirstPosition(this.progress.originsIn('own'));
  }

  onPublished(run: RumorRun): void {
    const { log, limits } = this.parts.rumors;
    // A backlog that includes older batches is full because of its number of messages.
    const firstId = Math.max(
      this.own?.firstRetainedId ?? 1,
      run[0].id - Math.ceil(limits.logEntries * MAX_LOG_FRACTION),
    );
    this.offsets.evictThrough(firstId - 1);
    this.offsets.add(lastOf(run).id, this.publishedBytes);
    for (const rumor of run) if (rumor.kind === 'rumor') this.publishedBytes += messageSize(rumor);
    // A partial release can admit a publisher while other entries keep the log above its limits. If those entries
    // raised the bounds, the log could triple with each publication.
    this.publishedUsage = log.usage > 1 ? Math.min(log.usage, 1 + this.measureUsage(this.own as Origin)) : 1;
  }

  /** Returns whether a message that the log is about to evict is part of the backlog. If so, retries the eviction later. */
  pins(own: Origin, id: number): boolean {
    const { progress } = this;
    if (id < progress.replicatedEnd(own) || !this.isProtected(own)) return false;
    this.watch ??= progress.watch('own');
    return true;
  }

  /** Shrinks a pinned log if the neighbors' progress has changed. */
  endIteration(): void {
    if (this.watch === undefined || this.trimmedVersion === this.progress.version) return;
    this.trimmedVersion = this.progress.version;
    const { log } = this.parts.rumors;
    log.trim();
    if (log.usage < this.maxDirectUsage) this.reserve = undefined;
    if (log.usage > 1) return;
    this.watch.cancel();
    this.watch = undefined;
  }

  /**
   * Opens the reserve to a neighbor that refuses this node's rumors while this node refuses all rumors too.
   *
   * A neighbor that keeps publishing can use up any fixed amount of room, but a pinned neighbor has a bounded backlog.
   * If one node has the larger limit in both entries and bytes, that node's reserve can store the other node's backlog.
   *
   * A later grant does not close the reserve. Otherwise, two nodes would keep opening and closing theirs in lockstep.
   */
  onCheckpointReport(entries: readonly CheckpointEntry[], from: Peer): void {
    const { context, rumors } = this.parts;
    const { usage } = rumors.log;
    if (usage < this.maxDirectUsage) return;
    if (!entries.some(({ origin, isRefused }) => isRefused && origin === context.origin)) return;
    // The reserve starts at the current size, because one datagram can take a small log far beyond its limits.
    this.reserve ??= { maxUsage: usage + this.publishedUsage, peers: new WeakSet() };
    this.reserve.peers.add(from);
  }

  /**
   * Returns whether a pinned log is too large to take an entry from a peer. The peer's own rumors have extra room,
   * because accepting them may release the peer's pinned log.
   */
  blocks(origin: string | undefined, from: Peer): boolean {
    if (this.watch === undefined) return false;
    const { context, peers, rumors } = this.parts;
    const name = peers.find(from)?.name;
    const isDirect = origin !== undefined && (name === undefined || name === nodeNameOf(origin));
    const directUsage = this.reserve?.peers.has(from) ? this.reserve.maxUsage : this.maxDirectUsage;
    const maxUsage = isDirect ? directUsage : this.publishedUsage * LIMITS.pinnedLog;
    if (rumors.log.usage < maxUsage || !this.isPinned) return false;
    context.outbox.onLimit?.('pinnedLog');
    return true;
  }

  /** The `MessageLog.usage` up to which a pinned log accepts the own rumors of every neighbor. */
  private get maxDirectUsage(): number {
    return this.publishedUsage * (LIMITS.pinnedLog + 1);
  }

  /** Returns the size of this run's backlog as a multiple of the log's limits. */
  private measureUsage(own: Origin): number {
    const { logEntries, logBytes } = this.parts.rumors.limits;
    const firstId = Math.max(this.progress.replicatedEnd(own), own.firstRetainedId);
    const bytes = this.publishedBytes - (this.offsets.findFrom(firstId) ?? this.publishedBytes);
    return Math.max(own.countMessagesFrom(firstId) / logEntries, bytes / logBytes);
  }

  private isProtected(own: Origin): boolean {
    return this.progress.isDraining || this.progress.hasRecipient(own);
  }

  private findFirstPosition(origins: readonly Origin[]): number {
    return Math.min(...origins.map((own) => own.positionFrom(this.progress.replicatedEnd(own))));
  }

  private get isPinned(): boolean {
    const { log } = this.parts.rumors;
    return log.usage > 1 && this.firstPosition <= log.oldest;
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
