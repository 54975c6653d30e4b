import type { NodeClock } from '../control/node-control.js';

/** Ms that one timer of Node.js can wait: about 24 days. */
export const LONGEST_TIMER = 2 ** 31 - 1;

/**
 * Aborted after some ms. That of `AbortSignal` takes only whole ones, and no more than a timer can wait; and in Node.js 20 it may be collected, and never
 * abort, where only `AbortSignal.any` has it.
 */
export function timeoutSignal(ms: number): AbortSignal {
  const controller = new AbortController();
  const abort = (): void => controller.abort(new DOMException('the operation timed out', 'TimeoutError'));
  setTimeout(abort, Math.min(ms, LONGEST_TIMER)).unref();
  return controller.signal;
}

/** Ms by which the two clocks may drift apart before it is noted: more than it takes to read both. */
const TOLERANCE = 100;
/** Differences that are remembered; a clock is set a few times a year, and a laptop sleeps a few times a day. */
const MOST_OFFSETS = 1_024;

/** The difference of the two clocks from a moment on. */
interface ClockOffset {
  /** Monotonic ms. */
  readonly since: number;
  /** Ms from the monotonic clock to the wall clock. */
  readonly ms: number;
}

/**
 * The clocks of a machine. Intervals follow the monotonic one. The wall clock, for people, is set now and then, and goes on while the machine
 * sleeps: each difference of the two is remembered, so that every moment keeps the date that it had.
 */
export class SystemClock implements NodeClock {
  private readonly offsets: ClockOffset[] = [];

  constructor(
    private readonly monotonic = (): number => performance.now(),
    private readonly wall = (): number => Date.now(),
  ) {
    this.now();
  }

  now(): number {
    const now = this.monotonic();
    const ms = this.wall() - now;
    const last = this.offsets.at(-1);
    if (last !== undefined && Math.abs(ms - last.ms) <= TOLERANCE) return now;
    this.offsets.push({ since: now, ms });
    if (this.offsets.length > MOST_OFFSETS) this.offsets.shift();
    return now;
  }

  /** Ms since 1970 at a monotonic time. */
  toWall(at: number): number {
    const last = this.offsets.at(-1) as ClockOffset;
    return at + (at >= last.since ? last : this.find(({ since }) => since <= at)).ms;
  }

  /** The monotonic time at a ms since 1970; the later one where the clock was set back. */
  fromWall(wall: number): number {
    return wall - this.find(({ since, ms }) => since + ms <= wall).ms;
  }

  readonly isVirtual = false;

  after(ms: number, act: () => void): () => void {
    let timer: NodeJS.Timeout;
    const wait = (left: number): void => {
      timer = setTimeout(
        () => (left > LONGEST_TIMER ? wait(left - LONGEST_TIMER) : act()),
        Math.min(left, LONGEST_TIMER),
      );
    };
    wait(ms);
    return () => clearTimeout(timer);
  }

  beginWait(): () => void {
    return () => {};
  }

  private find(applies: (offset: ClockOffset) => boolean): ClockOffset {
    return this.offsets.findLast(applies) ?? (this.offsets[0] as ClockOffset);
  }
}

/** The clocks of this machine. */
export const SYSTEM_CLOCK = new SystemClock();
