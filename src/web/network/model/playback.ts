// The playback clock, which determines the network time that the UI displays.
//
// In live mode, the displayed time trails the network slightly and adjusts its speed to absorb jitter in the server's
// reports. In replay mode, the displayed time is paused or advances at a chosen rate until it catches up with the
// network and returns to live mode. If the run has an end, live mode stays at that end.

import { signal } from '@preact/signals';

/**
 * Delay of live playback behind the network, in milliseconds of real time. The delay lets events arrive before they are
 * displayed.
 */
const LIVE_LAG_MS = 150;
/** Maximum additional lag before live playback jumps forward, in milliseconds of real time. */
const MAX_LAG_MS = 1_500;
/** Time constant with which live playback corrects drift, in milliseconds of real time. */
const DRIFT_CORRECTION_MS = 1_000;
/** Duration of the animation for one manual step of a paused network, in milliseconds of real time. */
const STEP_ANIMATION_MS = 1_500;

/** Available replay speeds, as ratios of network time to real time. */
export const REPLAY_RATES = [0.01, 0.02, 0.05, 0.1, 0.2, 0.5, 1, 2, 5, 10, 100] as const;
/** Target duration of a slow-motion replay, in milliseconds of real time. */
const REPLAY_DURATION_MS = 5_000;

/** Returns a replay speed that is slow enough for the user to follow `length` milliseconds of network activity. */
export function replayRateFor(length: number): number {
  return REPLAY_RATES.findLast((rate) => rate * REPLAY_DURATION_MS <= length) ?? REPLAY_RATES[0];
}

/** Controls the displayed time, which either follows the network live or replays the past at a chosen speed. */
export class Playback {
  /** Displayed network time, in milliseconds. */
  readonly displayedTime = signal(0);
  /** Whether the displayed time follows the network's current time. */
  readonly isLive = signal(true);
  readonly isPlaying = signal(true);
  /** Replay speed, as the ratio of network time to real time. Ignored in live mode. */
  readonly rate = signal(1);
  /** Network time at which the run ends, in milliseconds. Later times are never displayed. */
  limit = Number.POSITIVE_INFINITY;
  /** The replay speed that the user chose. `rate` returns to it when a replay at another speed is over. */
  private chosenRate = 1;
  private readonly clock = new NetworkClock();
  private oldest = Number.POSITIVE_INFINITY;
  private livePace = 1;
  /** Network time at the end of the latest manual step of a paused network. */
  private stepEnd = 0;

  /** Network time of the oldest event or clock report, in milliseconds. */
  get startTime(): number {
    return Math.min(this.oldest, this.endTime);
  }

  /** The latest network time that can be displayed, in milliseconds. */
  get endTime(): number {
    return Math.min(this.clock.now, this.limit);
  }

  /** Current playback speed, as the ratio of network time to real time. Pausing does not set this value to zero. */
  get pace(): number {
    return this.isLive.value ? this.livePace : this.rate.value;
  }

  /**
   * Handles a clock report from the server.
   *
   * @param now Current network time, in milliseconds.
   * @param speed Ratio of network time to real time, or 0 if the network is paused.
   */
  onTime(now: number, speed: number): void {
    this.clock.onReport(now, speed);
    if (this.oldest === Number.POSITIVE_INFINITY) this.goLive();
    this.oldest = Math.min(this.oldest, now);
  }

  /** Handles the timestamp of an event, which is a lower bound on the current network time. */
  onEvent(at: number): void {
    this.clock.onEvent(at);
    this.oldest = Math.min(this.oldest, at);
  }

  /** Advances playback by `elapsed` milliseconds of real time. Call this on every frame. */
  tick(elapsed: number): void {
    this.clock.tick(elapsed);
    if (this.isLive.value) this.follow(elapsed);
    else if (this.isPlaying.value) this.show(this.displayedTime.value + elapsed * this.rate.value);
  }

  /** Pauses playback at the given time. Switches to live mode if the time is not in the past. */
  seek(time: number): void {
    this.isPlaying.value = false;
    this.show(time);
  }

  /** Starts replaying from the given time at the given speed. */
  playFrom(time: number, rate: number): void {
    this.rate.value = rate;
    this.isPlaying.value = true;
    this.show(time);
  }

  setRate(rate: number): void {
    this.rate.value = this.chosenRate = rate;
  }

  /** Pauses playback, or resumes playback from the displayed time. At the end of a run, plays the run again. */
  toggle(): void {
    if (this.displayedTime.value >= this.limit) return this.playFrom(this.startTime, this.rate.value);
    this.isPlaying.value = !this.isPlaying.value;
    if (!this.isPlaying.value) this.isLive.value = false;
  }

  goLive(): void {
    this.isPlaying.value = true;
    this.isLive.value = true;
    this.rate.value = this.chosenRate;
    this.stepEnd = this.endTime;
    this.displayedTime.value = Math.max(0, Math.min(this.limit, this.clock.now - LIVE_LAG_MS * this.clock.speed));
  }

  private show(time: number): void {
    if (time >= this.endTime) return this.goLive();
    this.isLive.value = false;
    this.displayedTime.value = Math.max(0, time);
  }

  private follow(elapsed: number): void {
    const { endTime, clock, displayedTime } = this;
    const target = Math.min(endTime, clock.now - LIVE_LAG_MS * clock.speed);
    if (clock.speed > 0 && target - displayedTime.value > MAX_LAG_MS * clock.speed) displayedTime.value = target;
    this.livePace = clock.speed > 0 ? paceToward(target - displayedTime.value, clock.speed) : this.paceOfStep();
    displayedTime.value = Math.max(
      displayedTime.value,
      Math.min(endTime, displayedTime.value + elapsed * this.livePace),
    );
  }

  /**
   * Returns the playback speed needed to animate the latest manual step in `STEP_ANIMATION_MS`, however long the step
   * is. The speed stays constant until the next step.
   */
  private paceOfStep(): number {
    const { endTime, stepEnd, livePace } = this;
    this.stepEnd = endTime;
    // The graph divides by the pace, so it must stay positive even if playback has already reached the end.
    const remaining = endTime - this.displayedTime.value;
    return endTime > stepEnd && remaining > 0 ? remaining / STEP_ANIMATION_MS : livePace;
  }
}

/**
 * Returns the network's speed, adjusted so that playback catches up if it is late and slows down if it is early.
 *
 * @param behind Amount by which playback is late, in milliseconds of network time.
 */
function paceToward(behind: number, speed: number): number {
  return speed * Math.max(0.1, 1 + behind / (speed * DRIFT_CORRECTION_MS));
}

/**
 * Maximum time to extrapolate the clock without a report, in milliseconds of real time. A longer silence may mean that
 * the connection is lost.
 */
const MAX_EXTRAPOLATION_MS = 2_000;

/** Estimates a network's current time by extrapolating from the server's latest report. */
class NetworkClock {
  /** Ratio of network time to real time, or 0 if the network is paused. */
  speed = 0;
  private time = 0;
  /** Timestamp of the newest event, which may be later than the latest report. */
  private newestEvent = 0;
  private sinceReport = 0;

  /** Estimated network time, in milliseconds. */
  get now(): number {
    return Math.max(this.time, this.newestEvent);
  }

  onReport(now: number, speed: number): void {
    this.time = now;
    this.speed = speed;
    this.sinceReport = 0;
  }

  onEvent(at: number): void {
    this.newestEvent = Math.max(this.newestEvent, at);
  }

  /** Advances the estimate by `elapsed` milliseconds of real time. */
  tick(elapsed: number): void {
    const extrapolated = Math.max(0, Math.min(elapsed, MAX_EXTRAPOLATION_MS - this.sinceReport));
    this.sinceReport += elapsed;
    this.time += extrapolated * this.speed;
  }
}
