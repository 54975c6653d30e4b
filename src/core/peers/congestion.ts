// Congestion control for the traffic that a node sends to one neighbor: NewReno with pacing, as in RFC 9002.
//
// The window doubles in each round trip during slow start, then grows by one datagram per round trip, and shrinks once
// per round trip in which data is lost. There are two additions, which both use the queuing delay (the latest
// round-trip time minus the lowest):
//
// - Slow start pauses while a queue builds, as in HyStart++ (RFC 9406), so that it does not end in a burst of losses.
// - The window does not grow beyond a target delay, as in LEDBAT (RFC 6817). Keepalives and acknowledgments share the
//   bottleneck's queue, and must not wait there for seconds.
//
// Times are monotonic milliseconds, and sizes are bytes.

/** The datagram size in which the window grows. */
const DATAGRAM_BYTES = 1_200;
/** Number of bytes that may be sent to a neighbor without any feedback (RFC 9002, section 7.2). */
export const INITIAL_WINDOW_BYTES = 10 * DATAGRAM_BYTES;
const MIN_WINDOW_BYTES = 4 * DATAGRAM_BYTES;
/** The window must fit in the neighbor's buffer for out-of-order rumors (`LIMITS.bufferedRumorBytes`). */
const MAX_WINDOW_BYTES = 4_194_304;
/** Losses do not shrink the window below this size if no queue has built up, because the link is then merely lossy. */
const LOSSY_WINDOW_BYTES = 32_768;
/** Factor by which the window shrinks after a loss (RFC 9438, section 4.6). */
const DECREASE_FACTOR = 0.7;
const SLOW_START_DELAY_MS = 25;
const TARGET_DELAY_MS = 100;
/** Resolution of timers and round-trip times. */
const GRANULARITY_MS = 2;
/** Largest burst that the pacer allows, unless the rate is so high that `GRANULARITY_MS` needs more. */
const MAX_BURST_BYTES = 49_152;
/** Maximum round-trip time of a short path, including the neighbor's processing time. */
const SHORT_PATH_MS = 20;
/** Time after a loss at which a path counts as lossless again. */
const LOSSLESS_PERIOD_MS = 10_000;

/** Estimates the round-trip time to a neighbor (RFC 9002, section 5). */
export class RoundTripTime {
  latest: number;
  smoothed: number;
  variation: number;
  min = Number.POSITIVE_INFINITY;
  /** Whether a datagram has been seen to overtake an earlier one. */
  hasSeenReordering = false;
  /** Time at which a loss was last detected. */
  lostAt = Number.NEGATIVE_INFINITY;

  /** @param initialTimeout The probe timeout until the first sample. */
  constructor(initialTimeout: number) {
    this.latest = this.smoothed = initialTimeout / 3;
    this.variation = this.smoothed / 2;
  }

  addSample(ms: number): void {
    const isFirst = this.min === Number.POSITIVE_INFINITY;
    this.latest = ms;
    this.min = Math.min(this.min, ms);
    this.variation = isFirst ? ms / 2 : (3 * this.variation + Math.abs(this.smoothed - ms)) / 4;
    this.smoothed = isFirst ? ms : (7 * this.smoothed + ms) / 8;
  }

  /** Time after which a request counts as unanswered (RFC 9002, section 6.2.1). */
  get probeTimeout(): number {
    return this.smoothed + Math.max(4 * this.variation, GRANULARITY_MS);
  }

  /**
   * Time by which a datagram may overtake an earlier one without implying its loss (RFC 9002, section 6.1.2). The window
   * is wider on a path that reorders datagrams (RFC 8985, section 6.2).
   */
  get reorderingWindow(): number {
    return Math.max(this.smoothed / (this.hasSeenReordering ? 1 : 8), this.variation, GRANULARITY_MS);
  }

  /** Returns whether the path is short and has lost nothing recently, as is usual within a data center. */
  isShortAndLossless(now: number): boolean {
    return this.min <= SHORT_PATH_MS && this.isLossless(now);
  }

  isLossless(now: number): boolean {
    return now - this.lostAt >= LOSSLESS_PERIOD_MS;
  }

  get queuingDelay(): number {
    return this.latest - this.min;
  }
}

/** Decides how many bytes may be in flight to a neighbor, and how fast they may be sent. */
export class CongestionController {
  window = INITIAL_WINDOW_BYTES;
  bytesInFlight = 0;
  private slowStartThreshold = Number.POSITIVE_INFINITY;
  /** Time of the last reduction. The fate of earlier data no longer affects the window. */
  private reducedAt = Number.NEGATIVE_INFINITY;
  /** Time at which the sender last had to wait. A window that limits nothing must not grow (RFC 9002, section 7.8). */
  private blockedAt = Number.NEGATIVE_INFINITY;
  /** Time at which the pacer allows the next send. */
  private pacedUntil = Number.NEGATIVE_INFINITY;
  /** Number of bytes sent since the pacer last advanced. */
  private batchBytes = 0;

  constructor(private readonly rtt: RoundTripTime) {}

  /** Returns when more data may be sent, or Infinity if the window is full. `otherBytes` occupy the window too. */
  readyAt(otherBytes: number): number {
    return this.bytesInFlight + otherBytes < this.window ? this.pacedUntil : Number.POSITIVE_INFINITY;
  }

  /** Records that data is waiting because `readyAt` has not come. */
  onBlocked(now: number): void {
    this.blockedAt = now;
  }

  onSent(bytes: number, now: number): void {
    this.bytesInFlight += bytes;
    this.batchBytes += bytes;
    // Small rumors that were paced one by one would each need a datagram.
    if (this.batchBytes < MIN_WINDOW_BYTES) return;
    const gain = this.window < this.slowStartThreshold ? 2 : 1.25;
    // After a pause of the neighbor, the smoothed time stays far too high for many samples.
    const bytesPerMs = (gain * this.window) / Math.min(this.rtt.smoothed, 2 * this.rtt.latest + GRANULARITY_MS);
    const burstBytes = Math.min(MAX_BURST_BYTES, Math.max(INITIAL_WINDOW_BYTES, this.window / 2));
    // A burst that takes longer to drain would look like a standing queue and pause slow start.
    const credit = Math.max(Math.min(burstBytes / bytesPerMs, SLOW_START_DELAY_MS), GRANULARITY_MS);
    this.pacedUntil = Math.max(this.pacedUntil, now - credit) + this.batchBytes / bytesPerMs;
    this.batchBytes = 0;
  }

  onAcknowledged(bytes: number, sentAt: number, now: number): void {
    const { queuingDelay } = this.rtt;
    this.bytesInFlight -= bytes;
    if (queuingDelay > TARGET_DELAY_MS && this.window <= MIN_WINDOW_BYTES && sentAt > this.reducedAt)
      return this.onPathChanged();
    if (queuingDelay > 2 * TARGET_DELAY_MS) return this.reduce(sentAt, now, MIN_WINDOW_BYTES);
    if (sentAt <= this.reducedAt || sentAt > this.blockedAt || queuingDelay > TARGET_DELAY_MS) return;
    const isSlowStart = this.window < this.slowStartThreshold && queuingDelay <= SLOW_START_DELAY_MS;
    const increase = isSlowStart ? bytes : (DATAGRAM_BYTES * bytes) / this.window;
    this.window = Math.min(MAX_WINDOW_BYTES, this.window + increase);
  }

  onLost(bytes: number, sentAt: number, now: number): void {
    const { latest, smoothed, min } = this.rtt;
    const hasQueue = Math.max(latest, smoothed) - min > Math.max(GRANULARITY_MS, min / 4);
    this.rtt.lostAt = now;
    this.bytesInFlight -= bytes;
    this.reduce(sentAt, now, hasQueue ? MIN_WINDOW_BYTES : LOSSY_WINDOW_BYTES);
  }

  /** Starts over after a long silence, because the path may have changed (RFC 9002, section 7.6). */
  onPersistentCongestion(): void {
    this.window = Math.min(this.window, INITIAL_WINDOW_BYTES);
  }

  /** Removes data from the flight whose fate no longer matters. */
  onDiscarded(bytes: number): void {
    this.bytesInFlight -= bytes;
  }

  /**
   * Handles a delay that persists at the minimum window. This sender's queue cannot explain it, so the path has become
   * longer or carries other traffic. The old minimum would keep the window closed for the rest of the stream.
   */
  private onPathChanged(): void {
    this.rtt.min = this.rtt.latest;
    this.slowStartThreshold = Number.POSITIVE_INFINITY;
  }

  private reduce(sentAt: number, now: number, floor: number): void {
    if (sentAt <= this.reducedAt) return;
    this.slowStartThreshold = Math.max(floor, this.window * DECREASE_FACTOR);
    if (this.window <= floor) return;
    this.window = this.slowStartThreshold;
    this.reducedAt = now;
  }
}
