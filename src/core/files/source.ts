import { MAX_METAFILE_CHUNKS } from '../hashing/blocks.js';
import { MAX_RESPONSE_DELAY_MS, RoundTripTime } from '../peers/round-trip-time.js';
import type { Context } from '../protocol/context.js';
import { LIMITS } from '../protocol/limits.js';
import type { Settings } from '../protocol/settings.js';
import type { BlockRequest } from './block-request.js';
import type { FileProvider } from './download-context.js';

/** Minimum congestion window, in blocks. This is 128 KiB, which is small enough to fit in typical network buffers. */
const MIN_WINDOW_BLOCKS = 16;
/**
 * Fraction of the window that must be free before the window is refilled. Refilling in batches keeps the source from
 * waking up separately for each request.
 */
const REFILL_FRACTION = 0.25;
/**
 * Number of later requests that must be answered before an unanswered chunk request counts as lost. Requests for
 * metafiles and tree blocks are exempt. The source reads those blocks from another part of its disk, so they often
 * arrive late.
 */
const REORDER_THRESHOLD = 4;
/**
 * Number of blocks that must arrive without packet loss before a source may send several blocks in one reply. This is
 * the initial threshold, and each loss doubles it. A loss after more than `BATCH_RESET_FACTOR` times the threshold
 * resets it instead.
 */
const INITIAL_BATCH_THRESHOLD = 64;
const BATCH_RESET_FACTOR = 4;
/** Number of consecutive timeouts after which a source counts as unresponsive and its window shrinks to one block. */
const UNRESPONSIVE_AFTER_TIMEOUTS = 3;
/**
 * Multiple of the longest wait within which the reply to a retry counts as prompt. It is below the timeout's multiple of
 * 2, so that late replies can still reveal a path that has become slower.
 */
const PROMPT_FACTOR = 1.5;
const NO_REQUESTS: readonly BlockRequest[] = [];
/** Factor by which the window shrinks after a loss. It is above 0.5 because not every loss indicates congestion. */
const LOSS_WINDOW_FACTOR = 0.7;
/** Timeout of a block request until the round-trip time to the source has been measured. */
export const INITIAL_BLOCK_TIMEOUT_MS = 500;
/** Minimum timeout of a block request, which keeps jitter on fast routes from causing duplicate requests. */
export const MIN_BLOCK_TIMEOUT_MS = 30;
/** Limit of the backoff, so that a download resumes soon after an outage. Slower sources get their `replyTime`. */
export const MAX_BLOCK_TIMEOUT_MS = 5_000;

/** How likely a source is to deliver a block. */
export const Rank = {
  unresponsive: 0,
  /** The source lacked the block at the last search, but may have received it since. */
  possible: 1,
  expected: 2,
} as const;

/**
 * The congestion control state for one source of a download. The window grows as blocks arrive and shrinks on packet
 * loss. The retransmission timeout follows RFC 6298.
 */
export class Source {
  /** Unanswered requests, in the order in which they were sent. */
  readonly inflight: BlockRequest[] = [];
  /** Number of blocks that this download has received from the source. */
  blocksReceived = 0;
  /** Whether the node had a route to the source when the download last tried to send requests. */
  hasRoute = true;
  private window = MIN_WINDOW_BLOCKS;
  private repliesSinceLoss = 0;
  private batchThreshold = INITIAL_BATCH_THRESHOLD;
  private isFilling = true;
  private slowStartThreshold = Number.POSITIVE_INFINITY;
  /** The round-trip time of the whole route, or undefined before the first reply. */
  private rtt: RoundTripTime | undefined;
  private backOff = 1;
  /** Time since which the next reply has been awaited, or undefined if no request is outstanding. */
  private awaitedSince: number | undefined;
  /** The longest wait for a reply since the last round-trip sample. Repeated requests yield no samples. */
  private longestWait = 0;
  private consecutiveTimeouts = 0;
  private timedOutAt = Number.NEGATIVE_INFINITY;
  private windowReducedAt = Number.NEGATIVE_INFINITY;
  /** The chunk map of the last search result, or undefined if the source is expected to have the whole file. */
  private chunks: ReadonlySet<number> | undefined;

  constructor(
    readonly name: string,
    private readonly settings: Settings,
  ) {}

  /** Replaces the set of chunks that the source is known to have. */
  updateChunks(provider: FileProvider): void {
    this.chunks = new Set(provider.chunks);
  }

  /**
   * Returns the source's `Rank` for the chunk with this zero-based index, or for a metafile or tree block if `chunk` is
   * undefined. If `isTree` is true, the source's chunk map lists 2 MiB parts instead of chunks.
   */
  rankFor(chunk: number | undefined, isTree: boolean): number {
    if (this.isUnresponsive) return Rank.unresponsive;
    if (chunk === undefined || this.chunks === undefined) return Rank.expected;
    return this.chunks.has(1 + (isTree ? Math.floor(chunk / MAX_METAFILE_CHUNKS) : chunk))
      ? Rank.expected
      : Rank.possible;
  }

  get isUnresponsive(): boolean {
    return this.consecutiveTimeouts >= UNRESPONSIVE_AFTER_TIMEOUTS;
  }

  /**
   * Maximum number of blocks that the source may send in one datagram. Batching saves per-datagram overhead, but a
   * large datagram is fragmented and is lost if any fragment is lost. Batching is therefore enabled only while there is
   * no packet loss.
   */
  get blocksPerReply(): number {
    return this.repliesSinceLoss >= this.batchThreshold ? LIMITS.blocksPerReply : 1;
  }

  /**
   * Returns the number of blocks that may be requested now. With batched replies, the number is a multiple of the batch
   * size. Otherwise, the number is 0 until `REFILL_FRACTION` of the window is free.
   */
  usableWindow(): number {
    if (!this.hasRoute) return 0;
    const window = this.isUnresponsive ? 1 : Math.floor(this.window);
    const free = window - this.inflight.length;
    const { blocksPerReply } = this;
    if (blocksPerReply > 1) return free - (free % blocksPerReply);
    if (free >= window * REFILL_FRACTION) this.isFilling = true;
    else if (free <= 0) this.isFilling = false;
    return this.isFilling ? free : 0;
  }

  onSent(request: BlockRequest, now: number): void {
    request.onSent(this.name, now, this.timeout(2 ** Math.min(request.attemptsAt(this.name), 8)));
    this.inflight.push(request);
    this.awaitedSince ??= now;
  }

  /** Records that the source is responsive. */
  markResponsive(): void {
    this.consecutiveTimeouts = 0;
  }

  /**
   * Records the reply to a request. Returns the earlier requests that now count as lost because too many later replies
   * have overtaken them. The returned requests are no longer in flight.
   */
  onReply(request: BlockRequest, { now, timers: { resumedAt } }: Context): readonly BlockRequest[] {
    const index = this.inflight.indexOf(request);
    if (!this.isPromptRetry(request, now))
      this.longestWait = Math.max(this.longestWait, now - Math.max(this.awaitedSince ?? now, resumedAt));
    if (index >= 0) this.inflight.splice(index, 1);
    this.awaitedSince = this.inflight.length > 0 ? now : undefined;
    if (index < 0) return NO_REQUESTS;
    if (request.attempts === 1 && request.sentAt >= resumedAt) this.addRttSample(now - request.sentAt, now);
    // The later replies are queued behind this one, so their timeouts start again (RFC 6298, section 5.3).
    const dueAt = now + this.timeout(1);
    for (const later of this.inflight.slice(index)) later.dueAt = Math.max(later.dueAt, dueAt);
    this.repliesSinceLoss++;
    this.growWindow();
    if (index === 0) return NO_REQUESTS;
    const threshold = REORDER_THRESHOLD * this.blocksPerReply;
    // On a path with jitter, many later replies can overtake a reply that is still on time. No timer is involved, so
    // the margin needs no minimum.
    const sentBefore = this.rtt === undefined ? now : now - this.rtt.smoothed - 4 * this.rtt.variation;
    const lost = this.inflight
      .slice(0, index)
      .filter((each) => each.chunk !== undefined && ++each.overtaken >= threshold && each.sentAt <= sentBefore);
    if (lost.length > 0) this.onLoss(lost, now);
    return lost;
  }

  /**
   * Returns whether a repeated request has been answered in the usual time. The wait for such a reply was caused by a
   * loss and includes this node's own timeout, so counting the wait would double the timeout with each loss.
   */
  private isPromptRetry({ attempts, sentAt }: BlockRequest, now: number): boolean {
    const usualTime = Math.max(this.rtt === undefined ? 0 : this.measuredTimeout, PROMPT_FACTOR * this.longestWait);
    return attempts > 1 && now - sentAt < usualTime;
  }

  /** Removes and returns the in-flight requests that have timed out. */
  takeOverdue(now: number): readonly BlockRequest[] {
    const overdue = this.inflight.filter((request) => request.dueAt <= now);
    if (overdue.length === 0) return overdue;
    // The requests of one window time out one after another, and count as a single timeout.
    if (now - this.timedOutAt >= this.timeout(1)) {
      this.timedOutAt = now;
      this.consecutiveTimeouts++;
      this.backOff = Math.min(2 * this.backOff, 64);
    }
    this.onLoss(overdue, now);
    return overdue;
  }

  /** Marks the source as unresponsive, and removes and returns its in-flight requests. */
  giveUp(): readonly BlockRequest[] {
    this.consecutiveTimeouts = UNRESPONSIVE_AFTER_TIMEOUTS;
    this.awaitedSince = undefined;
    return this.inflight.splice(0);
  }

  /** Stops waiting for the reply to a request. */
  cancel(request: BlockRequest): void {
    this.drop(request);
    if (this.inflight.length === 0) this.awaitedSince = undefined;
  }

  private drop(request: BlockRequest): void {
    const index = this.inflight.indexOf(request);
    if (index >= 0) this.inflight.splice(index, 1);
  }

  private onLoss(lost: readonly BlockRequest[], now: number): void {
    for (const request of lost) this.drop(request);
    // Consecutive timeouts with no reply in between count as a single loss.
    if (this.repliesSinceLoss > 0)
      this.batchThreshold =
        this.repliesSinceLoss > BATCH_RESET_FACTOR * this.batchThreshold
          ? INITIAL_BATCH_THRESHOLD
          : 2 * this.batchThreshold;
    this.repliesSinceLoss = 0;
    if (now - this.windowReducedAt < Math.max(this.rtt?.smoothed ?? 0, 1)) return;
    this.windowReducedAt = now;
    this.window = Math.max(MIN_WINDOW_BLOCKS, this.window * LOSS_WINDOW_FACTOR);
    this.slowStartThreshold = this.window;
  }

  private growWindow(): void {
    const step = this.window < this.slowStartThreshold ? 1 : 1 / this.window;
    this.window = Math.min(Math.max(MIN_WINDOW_BLOCKS, this.settings.downloadWindow), this.window + step);
  }

  /**
   * Returns the retransmission timeout in milliseconds. Exponential backoff uses the larger of the source's backoff and
   * the per-request `factor`.
   */
  private timeout(factor: number): number {
    const backedOff = this.measuredTimeout * Math.max(this.backOff, factor);
    return Math.max(this.replyTime, Math.min(backedOff, MAX_BLOCK_TIMEOUT_MS));
  }

  /** The timeout without backoff, in milliseconds. */
  private get measuredTimeout(): number {
    return this.rtt === undefined ? INITIAL_BLOCK_TIMEOUT_MS : Math.max(MIN_BLOCK_TIMEOUT_MS, this.rtt.probeTimeout);
  }

  /** Time that a reply needs according to the earlier replies, in milliseconds. No timeout is shorter. */
  get replyTime(): number {
    return Math.min(Math.max(this.rtt?.probeTimeout ?? 0, 2 * this.longestWait), MAX_RESPONSE_DELAY_MS);
  }

  private addRttSample(ms: number, now: number): void {
    const hasWaitedLong = this.replyTime > MAX_BLOCK_TIMEOUT_MS;
    this.backOff = 1;
    this.longestWait = 0;
    (this.rtt ??= new RoundTripTime(INITIAL_BLOCK_TIMEOUT_MS)).addSample(ms);
    // The long wait may have been an outage instead of a slow path.
    if (hasWaitedLong)
      for (const request of this.inflight)
        request.dueAt = Math.min(request.dueAt, now + this.timeout(Number.POSITIVE_INFINITY));
  }
}
