// Round-trip estimation and the timeouts that follow from it (RFC 9002, sections 5 and 6). Times are milliseconds.

/** Resolution of timers and round-trip times. */
export const GRANULARITY_MS = 2;
/**
 * Time for which a sender waits for a response on an unmeasured path, like the idle timeout of QUIC. It
 * covers a round trip of 10 s, and an initial window and a file block at 9,600 bit/s.
 */
export const MAX_RESPONSE_DELAY_MS = 30_000;
/** The longest supported round-trip time. */
export const MAX_ROUND_TRIP_MS = 10_000;
/** Longest time by which a datagram can be overtaken: half of the longest supported round trip. */
const MAX_REORDERING_MS = MAX_ROUND_TRIP_MS / 2;
/** Maximum round-trip time of a short path, including the neighbor's processing time. */
const SHORT_PATH_MS = 20;
/** Time after a loss at which a path counts as lossless again. */
const LOSSLESS_PERIOD_MS = 10_000;

/** Estimates the round-trip time to a neighbor. */
export class RoundTripTime {
  latest: number;
  smoothed: number;
  variation: number;
  /** Whether the estimate is based on a measurement. */
  hasSample = false;
  /** The lowest sample since the last `restart`. */
  private min = Number.POSITIVE_INFINITY;
  /** Whether a datagram has been seen to overtake an earlier one. */
  hasSeenReordering = false;
  /** Time at which a loss was last detected. */
  lostAt = Number.NEGATIVE_INFINITY;

  /** @param initialTimeout The probe timeout until the first sample. */
  constructor(initialTimeout: number) {
    this.latest = this.smoothed = initialTimeout / 3;
    this.variation = this.smoothed / 2;
  }

  /** Adds a sample. A neighbor that responds ever more slowly must not extend the timeouts without bound. */
  addSample(elapsedMs: number): void {
    const ms = Math.min(elapsedMs, MAX_RESPONSE_DELAY_MS);
    const isFirst = this.min === Number.POSITIVE_INFINITY;
    this.hasSample = true;
    this.latest = ms;
    this.min = Math.min(this.min, ms);
    this.variation = isFirst ? ms / 2 : (3 * this.variation + Math.abs(this.smoothed - ms)) / 4;
    this.smoothed = isFirst ? ms : (7 * this.smoothed + ms) / 8;
  }

  /** Makes the next sample replace the estimate. */
  restart(): void {
    this.min = Number.POSITIVE_INFINITY;
    this.hasSeenReordering = false;
  }

  /** Time after which a request counts as unanswered (RFC 9002, section 6.2.1). */
  get probeTimeout(): number {
    return this.smoothed + Math.max(4 * this.variation, GRANULARITY_MS);
  }

  /**
   * Time by which a datagram may overtake an earlier one without implying its loss (RFC 9002, section 6.1.2). The window
   * is wider on a path that reorders datagrams (RFC 8985, section 6.2). Until reordering has been seen, a variation
   * above the lowest sample is attributed to a queue, which keeps the order.
   */
  get reorderingWindow(): number {
    const jitter = this.hasSeenReordering ? this.probeTimeout : 4 * Math.min(this.variation, this.min);
    return Math.min(Math.max(this.smoothed / 8, jitter, GRANULARITY_MS), MAX_REORDERING_MS);
  }

  /** Returns whether the path is short and has lost nothing recently, as is usual within a data center. */
  isShortAndLossless(now: number): boolean {
    return this.min <= SHORT_PATH_MS && this.isLossless(now);
  }

  isLossless(now: number): boolean {
    return now - this.lostAt >= LOSSLESS_PERIOD_MS;
  }
}
