import type { Origin } from '../rumors/origin.js';

// What sessions measure: how much a node accepts, how fast it may send, and how long a peer takes to answer.

/** A counter of events in the last 100 to 200 ms. It counts in slices of time, so that recording is cheap. */
export class LoadMeter {
  private sliceStart = LONG_AGO;
  private count = 0;
  private previousCount = 0;

  record(now: number): void {
    this.advanceTo(now);
    this.count++;
  }

  isHigh(now: number): boolean {
    this.advanceTo(now);
    return this.count + this.previousCount >= HIGH_COUNT;
  }

  private advanceTo(now: number): void {
    if (now - this.sliceStart < SLICE_MS) return;
    this.previousCount = now - this.sliceStart < 2 * SLICE_MS ? this.count : 0;
    this.count = 0;
    this.sliceStart = now;
  }
}

/** Before any time that there is; a whole number, unlike −Infinity, needs no object of its own. */
const LONG_AGO = -1_000_000;

const SLICE_MS = 100;

/** Within one to two slices. */
const HIGH_COUNT = 64;

/** A rate limit in units a second, with at most `burst` ms of them at once. */
export class Pacer {
  private nextAt = Number.NEGATIVE_INFINITY;

  constructor(
    private readonly perSecond: number,
    private readonly burst: number,
  ) {}

  /** Ms at which something may be sent again. */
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
 * An estimate of the round trip from a rumor to its Status, in ms, as in TCP (RFC 6298). One rumor is timed at a time, and none across a
 * retransmission (Karn's rule): its Status may answer either copy, or have waited for the one that was lost. Retransmissions make
 * the wait longer until there is a sample, or a round trip longer than the wait would never be timed.
 */
export class RttEstimator {
  private smoothed = -1;
  private variation = 0;
  /** Added to the wait until the next sample, and until when no more is added: ms. */
  private backoff = 0;
  private backoffUntil = 0;
  /** Waits with a retransmission since the last sample. */
  private waitsWithoutSample = 0;
  private timedOrigin: Origin | undefined = undefined;
  private isStuck = false;
  private timedId = 0;
  private timedAt = 0;

  /** A Status came without progress: an earlier rumor is missing, and those in flight wait for it. */
  onStuck(): void {
    this.timedOrigin = undefined;
    this.isStuck = true;
  }

  onSent(origin: Origin, id: number, now: number, isFirst: boolean, maxBackoff: number): void {
    if (!isFirst) this.increaseBackoff(now, maxBackoff);
    else if (this.timedOrigin === undefined && !this.isStuck) {
      this.timedOrigin = origin;
      this.timedId = id;
      this.timedAt = now;
    }
  }

  /** The peer holds everything of this origin below `nextId`. After `longest` ms a rumor counts as lost, so that is no sample. */
  onAcknowledged(origin: Origin, nextId: number, now: number, longest: number): void {
    this.isStuck = false;
    if (this.timedOrigin !== origin || this.timedId >= nextId) return;
    this.timedOrigin = undefined;
    this.backoff = this.waitsWithoutSample = 0;
    if (now - this.timedAt <= longest) this.sample(now - this.timedAt);
  }

  /** Ms after which a rumor counts as lost. */
  timeout(min: number, initial: number): number {
    return this.smoothed < 0 ? initial + this.backoff : Math.max(min, this.smoothed + 4 * this.variation);
  }

  /**
   * Before the first sample each retransmission doubles the wait (those within one wait count once). Afterward losses do not slow
   * things down; but many of them without a sample mean that the round trip has become another one.
   */
  private increaseBackoff(now: number, max: number): void {
    this.timedOrigin = undefined;
    if (now < this.backoffUntil) return;
    this.waitsWithoutSample++;
    if (this.waitsWithoutSample > MAX_WAITS_WITHOUT_SAMPLE) this.smoothed = -1;
    if (this.smoothed < 0) this.backoff = Math.min(max / 4, this.backoff * 2 + 20);
    this.backoffUntil = now + this.timeout(20, 20);
  }

  /**
   * A sample may be too long (the rumor was lost and another peer brought it later) but never too short: so a shorter one counts
   * for much, and a longer one for little and for no more than twice what was expected.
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

/** Waits in a row without a sample after which the last ones are no longer trusted. */
const MAX_WAITS_WITHOUT_SAMPLE = 16;
