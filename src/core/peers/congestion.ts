// Congestion control for the traffic that a node sends to one neighbor: NewReno with pacing, as in section 7 of
// RFC 9002.
//
// The window doubles in each round trip during slow start, then grows by one datagram per round trip, and shrinks once
// per round trip in which data is lost. Delay never shrinks the congestion window or ends slow start, because most
// delay is not the sender's queue. A separate `QueueLimit` keeps the sender from filling a deep queue, in which it would
// see no losses.
//
// Times are monotonic milliseconds, and sizes are bytes.

import { MIN_WINDOW_BYTES, QueueLimit, type SendSnapshot } from './queue-limit.js';
import { GRANULARITY_MS, type RoundTripTime } from './round-trip-time.js';

/** The datagram size in which the window grows. */
const DATAGRAM_BYTES = 1_200;
/** Number of bytes that may be sent to a neighbor without any feedback (RFC 9002, section 7.2). */
export const INITIAL_WINDOW_BYTES = 10 * DATAGRAM_BYTES;
/** The window must fit in the neighbor's buffer for out-of-order rumors (`LIMITS.bufferedRumorBytes`). */
const MAX_WINDOW_BYTES = 4_194_304;
/** Losses do not shrink the window below this size if no queue has built up, because the link is then merely lossy. */
const LOSSY_WINDOW_BYTES = 32_768;
/** Factor by which the window shrinks after a loss in congestion avoidance (RFC 9438, section 4.6). */
const DECREASE_FACTOR = 0.7;
/** Largest burst that the pacer allows, unless the rate is so high that `GRANULARITY_MS` needs more. */
const MAX_BURST_BYTES = 49_152;
/** Longest time for which the pacer saves up for a burst, which must fit in the queue of a slow path. */
const MAX_BURST_MS = 25;

/** Decides how many bytes may be in flight to a neighbor, and how fast they may be sent. */
export class CongestionController {
  bytesInFlight = 0;
  private congestionWindow = INITIAL_WINDOW_BYTES;
  private slowStartThreshold = Number.POSITIVE_INFINITY;
  private readonly queueLimit: QueueLimit;
  /** Time of the last reduction. The fate of earlier data no longer affects the window. */
  private reducedAt = Number.NEGATIVE_INFINITY;
  /** Time at which the sender last had to wait. A window that limits nothing must not grow (RFC 9002, section 7.8). */
  private blockedAt = Number.NEGATIVE_INFINITY;
  /** Time at which the pacer allows the next send. */
  private pacedUntil = Number.NEGATIVE_INFINITY;
  /** Number of bytes sent since the pacer last advanced. */
  private batchBytes = 0;
  /** Size of the last packet. The next packet probably has the same size, which can be several datagrams. */
  private lastBytes = 0;

  constructor(private readonly rtt: RoundTripTime) {
    this.queueLimit = new QueueLimit(rtt.hasSample ? rtt.latest : 0);
  }

  /** Number of bytes that may be in flight. */
  get window(): number {
    return Math.min(this.congestionWindow, this.queueLimit.maxBytes);
  }

  /** Returns when more data may be sent, or Infinity if the window is full. `otherBytes` occupy the window too. */
  readyAt(otherBytes: number): number {
    const used = this.bytesInFlight + otherBytes;
    const fits = used + this.lastBytes <= this.congestionWindow && used < this.queueLimit.maxBytes;
    return fits || used === 0 ? this.pacedUntil : Number.POSITIVE_INFINITY;
  }

  /** Records that data is waiting because `readyAt` has not come. */
  onBlocked(now: number): void {
    this.blockedAt = now;
    if (this.queueLimit.maxBytes <= this.congestionWindow) this.queueLimit.onLimited(now);
  }

  onSent(bytes: number, now: number): void {
    this.bytesInFlight += bytes;
    this.batchBytes += bytes;
    this.lastBytes = bytes;
    // Advance the pacer only once per few datagrams of data. If it delayed each small rumor separately, the rumors
    // could not share a datagram.
    if (this.batchBytes < MIN_WINDOW_BYTES) return;
    const { rtt } = this;
    const window = Math.max(this.window, bytes);
    const gain = this.congestionWindow < this.slowStartThreshold ? 2 : 1.25;
    // If the neighbor pauses for seconds, the smoothed round-trip time stays far too high for many samples. Cap it by
    // the latest sample, so that the pace recovers as soon as the neighbor responds again.
    const bytesPerMs = (gain * window) / Math.min(rtt.smoothed, 2 * rtt.latest + GRANULARITY_MS);
    const burstBytes = Math.min(MAX_BURST_BYTES, Math.max(INITIAL_WINDOW_BYTES, window / 4));
    const credit = Math.max(Math.min((burstBytes - this.batchBytes) / bytesPerMs, MAX_BURST_MS), GRANULARITY_MS);
    this.pacedUntil = Math.max(this.pacedUntil, now - credit) + this.batchBytes / bytesPerMs;
    this.batchBytes = 0;
  }

  /** Returns the argument for `onSnapshotReported`. Call this method right after sending data and a checkpoint. */
  takeSnapshot(dataSentAt: number, now: number): SendSnapshot {
    return { sentAt: now, dataSentAt, bytes: this.bytesInFlight, window: this.window };
  }

  /** Updates the queue limit. Resumes slow start if the base delay has more than doubled (RFC 9000, section 9.4). */
  onSnapshotReported(snapshot: SendSnapshot, now: number): void {
    const previousBase = this.queueLimit.baseDelay;
    this.queueLimit.addSample(snapshot, now);
    if (this.queueLimit.baseDelay > 2 * previousBase) this.slowStartThreshold = Number.POSITIVE_INFINITY;
  }

  onAcknowledged(bytes: number, sentAt: number): void {
    const { congestionWindow: window } = this;
    this.bytesInFlight -= bytes;
    if (sentAt <= this.reducedAt || sentAt > this.blockedAt || window >= this.queueLimit.maxBytes) return;
    const increase = window < this.slowStartThreshold ? bytes : (DATAGRAM_BYTES * bytes) / window;
    this.congestionWindow = Math.min(MAX_WINDOW_BYTES, window + increase);
  }

  onLost(bytes: number, sentAt: number, now: number): void {
    this.rtt.lostAt = now;
    this.bytesInFlight -= bytes;
    if (sentAt <= this.reducedAt) return;
    const floor = this.queueLimit.hasQueue ? MIN_WINDOW_BYTES : LOSSY_WINDOW_BYTES;
    // A loss is noticed a round trip late. In slow start, the window has doubled in that time, so halve it to return to
    // the size at which the data was lost.
    const factor = this.congestionWindow < this.slowStartThreshold ? 0.5 : DECREASE_FACTOR;
    const reduced = Math.max(floor, factor * this.congestionWindow);
    this.slowStartThreshold = Math.min(this.slowStartThreshold, reduced);
    if (this.congestionWindow <= floor) return;
    this.congestionWindow = this.slowStartThreshold = reduced;
    this.reducedAt = now;
  }

  /** Starts over like a new sender after a long silence, because the path may have changed (RFC 9002, section 7.6). */
  onPersistentCongestion(now: number): void {
    this.congestionWindow = Math.min(this.congestionWindow, INITIAL_WINDOW_BYTES);
    this.slowStartThreshold = Number.POSITIVE_INFINITY;
    this.reducedAt = now;
  }

  /** Stops counting data as in flight, because its fate no longer matters. */
  onDiscarded(bytes: number): void {
    this.bytesInFlight -= bytes;
  }
}
