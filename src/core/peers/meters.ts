// Measurements for flow control: the node's load (`LoadMeter`), send rates (`Pacer`) and each peer's round-trip time
// (`RttEstimator`).

import type { Origin } from '../rumors/origin.js';

/** Counts the events of the last 100 to 200 ms. Events are counted in fixed time slices so that recording is cheap. */
export class LoadMeter {
  private sliceStart = -2 * SLICE_MS;
  private count = 0;
  private previousCount = 0;

  record(now: number, count: number): void {
    this.advanceTo(now);
    this.count += count;
  }

  isHigh(now: number): boolean {
    this.advanceTo(now);
    return this.count + this.previousCount >= HIGH_LOAD_THRESHOLD;
  }

  private advanceTo(now: number): void {
    if (now - this.sliceStart < SLICE_MS) return;
    this.previousCount = now - this.sliceStart < 2 * SLICE_MS ? this.count : 0;
    this.count = 0;
    this.sliceStart = now;
  }
}

const SLICE_MS = 100;

/** Number of events in the current and previous slices at which the load counts as high. */
const HIGH_LOAD_THRESHOLD = 64;

/** A rate limiter that allows `perSecond` units per second and accumulates at most `burst` milliseconds of credit. */
export class Pacer {
  private nextAt = Number.NEGATIVE_INFINITY;

  constructor(
    private readonly perSecond: number,
    private readonly burst: number,
  ) {}

  /** Earliest time at which the next send is allowed, in milliseconds. */
  get readyAt(): number {
    return this.nextAt;
  }

  isReady(now: number): boolean {
    return this.nextAt <= now;
  }

  spend(now: number, units: number): void {
    this.nextAt = Math.max(this.nextAt, now - this.burst) + (units * 1_000) / this.perSecond;
  }
}

/**
 * Estimates the round-trip time (RTT) from a rumor to its acknowledgment, in milliseconds. Based on RFC 6298.
 *
 * One rumor is timed at a time. A retransmission cancels the measurement (Karn's algorithm), because the Status may
 * acknowledge either copy or may have been delayed by the lost rumor. Until the first sample, retransmissions increase
 * the timeout. Otherwise an RTT above the initial timeout could never be measured.
 */
export class RttEstimator {
  private smoothed = -1;
  private variation = 0;
  /** Time that is added to the initial timeout until the next sample, in milliseconds. */
  private backoff = 0;
  /** Time until which further retransmissions do not increase the backoff, in milliseconds. */
  private backoffUntil = 0;
  /** Number of timeout periods in which a rumor was retransmitted since the last RTT sample. */
  private timeoutsWithoutSample = 0;
  private timedOrigin: Origin | undefined;
  private isStuck = false;
  private timedId = 0;
  private timedAt = 0;

  /**
   * Suspends the RTT measurement after a Status that shows no progress. The peer is missing an earlier rumor, so it
   * cannot acknowledge the rumors in flight yet.
   */
  onStuck(): void {
    this.timedOrigin = undefined;
    this.isStuck = true;
  }

  /** Cancels the measurement if it times a rumor of this origin, because no acknowledgment will complete it. */
  removeOrigin(origin: Origin): void {
    if (this.timedOrigin === origin) this.timedOrigin = undefined;
  }

  onSent(origin: Origin, id: number, now: number, isFirst: boolean, maxBackoff: number): void {
    if (!isFirst) this.increaseBackoff(now, maxBackoff);
    else if (this.timedOrigin === undefined && !this.isStuck) {
      this.timedOrigin = origin;
      this.timedId = id;
      this.timedAt = now;
    }
  }

  /**
   * Takes an RTT sample if the rumor that is being timed has been acknowledged, which means that it belongs to `origin`
   * and has an ID below `nextId`. A sample above `maxRtt` milliseconds is discarded because the rumor is considered
   * lost by then.
   */
  onAcknowledged(origin: Origin, nextId: number, now: number, maxRtt: number): void {
    this.isStuck = false;
    if (this.timedOrigin !== origin || this.timedId >= nextId) return;
    this.timedOrigin = undefined;
    this.backoff = this.timeoutsWithoutSample = 0;
    if (now - this.timedAt <= maxRtt) this.sample(now - this.timedAt);
  }

  /** Returns the retransmission timeout, in milliseconds. */
  timeout(min: number, initial: number): number {
    return this.smoothed < 0 ? initial + this.backoff : Math.max(min, this.smoothed + 4 * this.variation);
  }

  /**
   * Handles a retransmission. Before the first sample, the backoff doubles at most once per timeout period. After that,
   * losses do not increase the timeout. However, many consecutive timeouts without a sample indicate that the RTT has
   * changed, so the estimate is reset.
   *
   * Heavy loss also prevents samples for a while, so the backoff is small at first. But suppose that packets wait for
   * seconds in the queue of a slow peer. A small backoff would fill that queue with copies, and no sample would ever come.
   */
  private increaseBackoff(now: number, max: number): void {
    this.timedOrigin = undefined;
    if (now < this.backoffUntil) return;
    const hasRttChanged = ++this.timeoutsWithoutSample > MAX_TIMEOUTS_WITHOUT_SAMPLE;
    if (hasRttChanged) this.smoothed = -1;
    if (this.smoothed < 0) this.backoff = Math.min(hasRttChanged ? max : max / 4, this.backoff * 2 + 20);
    this.backoffUntil = now + this.timeout(20, 20);
  }

  /**
   * Adds an RTT sample. A sample can overestimate the RTT, for example if the rumor was lost and another peer delivered
   * it later, but it can never underestimate the RTT. Low samples therefore have more weight, and high samples are
   * capped at about twice the current estimate.
   */
  private sample(ms: number): void {
    if (this.smoothed < 0) {
      this.smoothed = ms;
      this.variation = ms / 2;
      return;
    }
    const measured = Math.min(ms, 2 * this.smoothed + 1);
    const weight = measured < this.smoothed ? 1 / 2 : 1 / 8;
    this.variation += (Math.abs(measured - this.smoothed) - this.variation) * weight;
    this.smoothed += (measured - this.smoothed) * weight;
  }
}

/** Maximum number of consecutive timeout periods without a sample before the RTT estimate is reset. */
const MAX_TIMEOUTS_WITHOUT_SAMPLE = 16;
