import { signal } from '@preact/signals';

/** Real ms by which the shown time follows the network's, so that events come before they are shown. */
const LAG = 150;
/** Real ms that a live picture may be behind before it jumps. */
const MOST_BEHIND = 1_500;
/** Real ms in which a live picture makes up for being early or late. */
const CORRECTION = 1_000;
/** Real ms in which a step is shown of a network whose time stands still otherwise. */
const STEP_LENGTH = 1_500;

/** Speeds of the past, in ms of the network's time per ms. */
export const RATES = [0.01, 0.02, 0.05, 0.1, 0.2, 0.5, 1, 2, 5, 10, 100] as const;
/** Real ms for which something is shown again that may have been too quick to be seen. */
const REPLAY_LENGTH = 5_000;

/** The speed at which so many ms of the network's time can be followed by eye. */
export function rateFor(length: number): number {
  return RATES.findLast((rate) => rate * REPLAY_LENGTH <= length) ?? RATES[0];
}

/**
 * The time that the page shows: that of the network, or one in the past to which the user went. It passes at the speed of the network, or at one of
 * the user's choice.
 */
export class Playback {
  /** ms of the network's time. */
  readonly shown = signal(0);
  /** Whether the shown time follows the network. */
  readonly isLive = signal(true);
  readonly isPlaying = signal(true);
  /** ms of the network's time per ms, in the past. */
  readonly rate = signal(1);
  private readonly clock = new NetworkClock();
  private oldest = Number.POSITIVE_INFINITY;
  private livePace = 1;
  /** The end of the last step of a network whose time stands still. */
  private stepEnd = 0;

  /** The time of the oldest event, or of the first report. */
  get begin(): number {
    return Math.min(this.oldest, this.end);
  }

  /** The newest time that can be shown. */
  get end(): number {
    return this.clock.now;
  }

  /** ms of the network's time that pass in the picture per ms, or would if it were not stopped. */
  get pace(): number {
    return this.isLive.value ? this.livePace : this.rate.value;
  }

  /** Takes the network's time as the server reports it. `speed`: network ms per ms; 0: it stands still between calls. */
  onTime(now: number, speed: number): void {
    this.clock.onReport(now, speed);
    if (this.oldest === Number.POSITIVE_INFINITY) this.goLive();
    this.oldest = Math.min(this.oldest, now);
  }

  /** Takes the time of an event: the network's time is not earlier. */
  onEvent(at: number): void {
    this.clock.onEvent(at);
    this.oldest = Math.min(this.oldest, at);
  }

  /** Lets real time pass: to be called for each frame. */
  pass(elapsed: number): void {
    this.clock.pass(elapsed);
    if (this.isLive.value) this.follow(elapsed);
    else if (this.isPlaying.value) this.show(this.shown.value + elapsed * this.rate.value);
  }

  /** Goes to a time in the past and stays there, or to the present. */
  seek(time: number): void {
    this.isPlaying.value = false;
    this.show(time);
  }

  /** Shows the past from a time on. */
  playFrom(time: number, rate: number): void {
    this.rate.value = rate;
    this.isPlaying.value = true;
    this.show(time);
  }

  /** Stops the picture, or lets it go on from the time that it shows. */
  toggle(): void {
    this.isPlaying.value = !this.isPlaying.value;
    if (!this.isPlaying.value) this.isLive.value = false;
  }

  goLive(): void {
    this.isPlaying.value = true;
    this.isLive.value = true;
    this.stepEnd = this.end;
    this.shown.value = Math.max(0, this.end - LAG * this.clock.speed);
  }

  private show(time: number): void {
    if (time >= this.end) return this.goLive();
    this.isLive.value = false;
    this.shown.value = Math.max(0, time);
  }

  private follow(elapsed: number): void {
    const { end, clock, shown } = this;
    const goal = end - LAG * clock.speed;
    if (clock.speed > 0 && goal - shown.value > MOST_BEHIND * clock.speed) shown.value = goal;
    this.livePace = clock.speed > 0 ? paceToward(goal - shown.value, clock.speed) : this.paceOfStep();
    shown.value = Math.max(shown.value, Math.min(end, shown.value + elapsed * this.livePace));
  }

  /** A step of 10 ms is shown slowly, one of an hour quickly. It stays the same until the next step. */
  private paceOfStep(): number {
    const { end, stepEnd, livePace } = this;
    this.stepEnd = end;
    return end > stepEnd ? (end - this.shown.value) / STEP_LENGTH : livePace;
  }
}

/** The speed of the network, a little more where the picture is late, less where it is early. `behind`: ms of the network's time. */
function paceToward(behind: number, speed: number): number {
  return speed * Math.max(0.1, 1 + behind / (speed * CORRECTION));
}

/** Real ms without a report after which the time is no longer taken to pass: the connection may be lost. */
const LONGEST_SILENCE = 2_000;

/** The present time of a network, which passes steadily between the server's reports of it. */
class NetworkClock {
  /** ms of the network's time per ms; 0: it stands still between calls. */
  speed = 0;
  private time = 0;
  /** Of the newest event: a report may have been made before it. */
  private newestEvent = 0;
  private silence = 0;

  /** ms of the network's time. */
  get now(): number {
    return Math.max(this.time, this.newestEvent);
  }

  onReport(now: number, speed: number): void {
    this.time = now;
    this.speed = speed;
    this.silence = 0;
  }

  onEvent(at: number): void {
    this.newestEvent = Math.max(this.newestEvent, at);
  }

  /** Lets real time pass. */
  pass(elapsed: number): void {
    const heard = Math.max(0, Math.min(elapsed, LONGEST_SILENCE - this.silence));
    this.silence += elapsed;
    this.time += heard * this.speed;
  }
}
