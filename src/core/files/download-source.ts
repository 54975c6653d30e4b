// Congestion control for the requests of one download to one source. A download needs many requests in flight to be
// fast, but their replies must not overflow the queues on the route.
//
// The window is the number of block requests that may be in flight. As in TCP (RFC 5681), it grows by one with each
// block until the first loss (slow start) and by one per round trip afterward, up to the `downloadWindow` setting. A
// loss shrinks it by a factor.
//
// A request counts as lost when it times out (block-timeout.ts) or when enough later requests have been answered first.
// The methods that detect losses return the lost requests, which `RequestScheduler` then queues for a retry.
//
// Read `planRefill`, `onReply` and `takeOverdue` first. Times are monotonic milliseconds.

import type { Context } from '../protocol/context.js';
import { LIMITS } from '../protocol/limits.js';
import type { Settings } from '../protocol/settings.js';
import type { BlockRequest } from './block-request.js';
import { BlockTimeout, MAX_BLOCK_TIMEOUT_MS } from './block-timeout.js';
import type { FileProvider } from './download-context.js';

/** Initial and minimum window of a responsive source. This many blocks fit in typical network buffers. */
const MIN_WINDOW_BLOCKS = 16;
/** Factor by which the window shrinks after a loss. It is above 0.5 because not every loss indicates congestion. */
const LOSS_WINDOW_FACTOR = 0.7;
/**
 * Fraction of the window that must be free before the window is refilled. Otherwise, each reply would cause a packet
 * with a single request, and both processes would spend much of their time on waking up.
 */
const REFILL_FRACTION = 0.25;
/** Number of replies to later requests after which an unanswered chunk request counts as lost. */
const REORDER_THRESHOLD = 4;
/** Number of blocks without a loss after which batching starts, unless frequent losses have raised the threshold. */
const INITIAL_BATCH_THRESHOLD = 64;
/** Multiple of `batchThreshold` that must arrive between two losses for the losses to count as unrelated. */
const BATCH_RESET_FACTOR = 4;
/** Number of consecutive timeouts after which a source counts as unresponsive and its window shrinks to one block. */
const UNRESPONSIVE_AFTER_TIMEOUTS = 3;
const NO_REQUESTS: readonly BlockRequest[] = [];

/** How likely a source is to deliver a block. */
export const Rank = {
  unresponsive: 0,
  /** The source lacked the block at the last search, but may have received it since. */
  possible: 1,
  expected: 2,
} as const;

/** A node from which a download requests blocks. */
export class DownloadSource {
  /** Unanswered requests, in the order in which they were sent. */
  readonly inflight: BlockRequest[] = [];
  /** Number of blocks that this download has received from the source. */
  blocksReceived = 0;
  /** Whether the node had a route to the source when the download last tried to send requests. */
  hasRoute = true;
  readonly timeout = new BlockTimeout();
  /** The chunk map of the last search result, or undefined if the source is expected to have the whole file. */
  private chunkMap: ReadonlySet<number> | undefined;

  private window = MIN_WINDOW_BLOCKS;
  private slowStartThreshold = Number.POSITIVE_INFINITY;
  private windowReducedAt = Number.NEGATIVE_INFINITY;
  /** True from the time when `REFILL_FRACTION` of the window is free until the window is full again. */
  private isRefilling = true;

  private blocksSinceLoss = 0;
  /** Number of blocks that must arrive without a loss before the source may send several blocks in one reply. */
  private batchThreshold = INITIAL_BATCH_THRESHOLD;

  /** Start of the wait for the next reply, or undefined if none is awaited. A timeout does not restart the wait. */
  private awaitedSince: number | undefined;
  private consecutiveTimeouts = 0;
  private timedOutAt = Number.NEGATIVE_INFINITY;

  constructor(
    readonly name: string,
    private readonly settings: Settings,
  ) {}

  updateChunkMap(provider: FileProvider): void {
    this.chunkMap = new Set(provider.chunks);
  }

  /**
   * Returns the source's `Rank` for a block.
   *
   * @param entry The number that stands for the block in a chunk map, or undefined for a metafile or tree block.
   */
  rankFor(entry: number | undefined): number {
    if (this.isUnresponsive) return Rank.unresponsive;
    if (entry === undefined || this.chunkMap === undefined) return Rank.expected;
    return this.chunkMap.has(entry) ? Rank.expected : Rank.possible;
  }

  get isUnresponsive(): boolean {
    return this.consecutiveTimeouts >= UNRESPONSIVE_AFTER_TIMEOUTS;
  }

  markResponsive(): void {
    this.consecutiveTimeouts = 0;
  }

  /**
   * Maximum number of blocks that the source may send in one datagram. Batching saves per-datagram overhead, but a
   * large datagram is fragmented and is lost if any fragment is lost. Batching is therefore enabled only while there is
   * no packet loss.
   */
  get blocksPerReply(): number {
    return this.blocksSinceLoss >= this.batchThreshold ? LIMITS.blocksPerReply : 1;
  }

  /** Decides whether to refill the window, and returns the number of blocks to request now. */
  planRefill(): number {
    if (!this.hasRoute) return 0;
    const window = this.isUnresponsive ? 1 : Math.floor(this.window);
    const free = window - this.inflight.length;
    const { blocksPerReply } = this;
    // A multiple of the batch size lets the source fill each of its replies.
    if (blocksPerReply > 1) return free - (free % blocksPerReply);
    if (free >= window * REFILL_FRACTION) this.isRefilling = true;
    else if (free <= 0) this.isRefilling = false;
    return this.isRefilling ? free : 0;
  }

  onSent(request: BlockRequest, now: number): void {
    request.onSent(this.name, now, this.timeout.forRetry(request.consecutiveAttemptsAt(this.name)));
    this.inflight.push(request);
    this.awaitedSince ??= now;
  }

  /** Records the reply to a request. Removes and returns the earlier requests that now count as lost. */
  onReply(request: BlockRequest, { now, timers: { resumedAt } }: Context): readonly BlockRequest[] {
    // If this node's process was paused for 20 s, the reply has waited in the receive buffer. Measuring across the
    // pause would make the source look slow, and delay the retry after the next loss.
    this.timeout.addWait(request, now - Math.max(this.awaitedSince ?? now, resumedAt), now);
    const isMeasurable = request.attempts === 1 && request.sentAt >= resumedAt;
    const index = this.inflight.indexOf(request);
    if (index >= 0) this.inflight.splice(index, 1);
    this.awaitedSince = this.inflight.length > 0 ? now : undefined;
    // The request had already counted as lost, and was waiting for its retry.
    if (index < 0) return NO_REQUESTS;
    if (isMeasurable) this.addRttSample(now - request.sentAt, now);
    // On a slow path, the replies to later requests are queued behind this reply. Their timeouts start again, so that
    // they are not requested twice (RFC 6298, section 5.3).
    const dueAt = now + this.timeout.current;
    for (const later of this.inflight.slice(index)) later.dueAt = Math.max(later.dueAt, dueAt);
    this.blocksSinceLoss++;
    this.growWindow();
    return index === 0 ? NO_REQUESTS : this.takeOvertaken(this.inflight.slice(0, index), now);
  }

  private addRttSample(ms: number, now: number): void {
    const hasSeemedSlow = this.timeout.replyTime > MAX_BLOCK_TIMEOUT_MS;
    this.timeout.addRttSample(ms);
    // The first reply after an outage of 20 s makes the path look slow, so the next requests get very long timeouts. If
    // this sample shows a fast path, those timeouts are cut, or a lost request would wait for its retry just as long.
    const latestDueAt = now + Math.max(this.timeout.replyTime, MAX_BLOCK_TIMEOUT_MS);
    if (hasSeemedSlow) for (const request of this.inflight) request.dueAt = Math.min(request.dueAt, latestDueAt);
  }

  private growWindow(): void {
    const step = this.window < this.slowStartThreshold ? 1 : 1 / this.window;
    this.window = Math.min(Math.max(MIN_WINDOW_BLOCKS, this.settings.downloadWindow), this.window + step);
  }

  /** Records that a block has overtaken the `earlier` requests. Removes and returns those that now count as lost. */
  private takeOvertaken(earlier: readonly BlockRequest[], now: number): readonly BlockRequest[] {
    // `overtakenCount` counts blocks, and one reply can carry several.
    const threshold = REORDER_THRESHOLD * this.blocksPerReply;
    // On a path with jitter, many later replies can overtake a reply that is still on time. A lost request must
    // therefore also be older than the usual round trip.
    const { rtt } = this.timeout;
    const sentBefore = rtt === undefined ? now : now - rtt.smoothed - 4 * rtt.variation;
    const lost: BlockRequest[] = [];
    for (const request of earlier) {
      // The source reads metafiles and tree blocks from another part of its disk, so they often arrive after later
      // chunks.
      if (request.chunk === undefined) continue;
      request.overtakenCount++;
      if (request.overtakenCount >= threshold && request.sentAt <= sentBefore) lost.push(request);
    }
    if (lost.length > 0) this.onLoss(lost, now);
    return lost;
  }

  /** Removes and returns the in-flight requests that have timed out. */
  takeOverdue(now: number): readonly BlockRequest[] {
    const overdue = this.inflight.filter((request) => request.dueAt <= now);
    if (overdue.length === 0) return overdue;
    // The requests of one window time out one after another. They count as a single timeout, because one short outage
    // would otherwise make the source unresponsive.
    if (now - this.timedOutAt >= this.timeout.current) {
      this.timedOutAt = now;
      this.consecutiveTimeouts++;
      this.timeout.backOff();
    }
    this.onLoss(overdue, now);
    return overdue;
  }

  private onLoss(lost: readonly BlockRequest[], now: number): void {
    for (const request of lost) this.remove(request);
    this.suspendBatching();
    // The losses within one round trip have the same cause, so they shrink the window once.
    if (now - this.windowReducedAt < Math.max(this.timeout.rtt?.smoothed ?? 0, 1)) return;
    this.windowReducedAt = now;
    this.window = Math.max(MIN_WINDOW_BLOCKS, this.window * LOSS_WINDOW_FACTOR);
    this.slowStartThreshold = this.window;
  }

  /**
   * Returns to one block per reply. Frequent losses double the threshold, so that a lossy path rarely tries batches.
   */
  private suspendBatching(): void {
    // An outage causes many timeouts without a block in between. If each of them doubled the threshold, batching would
    // stay off long after the outage.
    if (this.blocksSinceLoss === 0) return;
    const isRareLoss = this.blocksSinceLoss > BATCH_RESET_FACTOR * this.batchThreshold;
    this.batchThreshold = isRareLoss ? INITIAL_BATCH_THRESHOLD : 2 * this.batchThreshold;
    this.blocksSinceLoss = 0;
  }

  /** Marks the source as unresponsive, and removes and returns its in-flight requests. */
  giveUp(): readonly BlockRequest[] {
    this.consecutiveTimeouts = UNRESPONSIVE_AFTER_TIMEOUTS;
    // Turn batching off. An unresponsive source has a window of one block, in which `planRefill` could not fit a batch,
    // so the source would get no more requests.
    this.blocksSinceLoss = 0;
    this.awaitedSince = undefined;
    return this.inflight.splice(0);
  }

  /** Stops waiting for the reply to a request, without counting the request as lost. */
  cancel(request: BlockRequest): void {
    this.remove(request);
    if (this.inflight.length === 0) this.awaitedSince = undefined;
  }

  private remove(request: BlockRequest): void {
    const index = this.inflight.indexOf(request);
    if (index >= 0) this.inflight.splice(index, 1);
  }
}
