// The real-time clock of UDP nodes, and workarounds for the limits of Node.js timers.

/** A node's clock, which is either the system clock or the virtual clock of an emulated network. */
export interface NodeClock {
  /** Whether the clock runs on virtual time, which advances only while a caller is waiting (see `beginWait`). */
  readonly isVirtual: boolean;
  /** Returns the monotonic time in milliseconds. `NodeControl.wallTime` converts the result to wall-clock time. */
  now(): number;
  /** Schedules a callback to run after `ms` milliseconds on this clock. Returns a function that cancels the timer. */
  after(ms: number, act: () => void): () => void;
  /**
   * Signals that a caller has started waiting on this node, which allows virtual time to advance. Returns a function to
   * call when the wait ends.
   */
  beginWait(): () => void;
  /** Stops virtual time at the current instant until waiting callers have resumed. Undefined in real time. */
  requestPause?(): void;
}

/** Maximum delay that a Node.js timer supports, which is about 24 days. */
export const MAX_TIMER_DELAY_MS = 2 ** 31 - 1;

/**
 * Returns a signal that is aborted after `ms` milliseconds.
 *
 * `AbortSignal.timeout` is not used because it rejects fractional and very long delays.
 */
export function timeoutSignal(ms: number): AbortSignal {
  const controller = new AbortController();
  const abort = (): void => controller.abort(new DOMException('the operation timed out', 'TimeoutError'));
  setTimeout(abort, Math.min(ms, MAX_TIMER_DELAY_MS)).unref();
  return controller.signal;
}

/**
 * Maximum drift between the wall clock and the monotonic clock that is ignored. It must exceed the time that it takes
 * to read both clocks.
 */
const DRIFT_TOLERANCE_MS = 100;
/**
 * Maximum number of clock offsets to remember. A clock is typically adjusted a few times a year, and a laptop sleeps a
 * few times a day.
 */
const MAX_OFFSETS = 1_024;

/** The offset between the monotonic clock and the wall clock, starting at a given time. */
interface ClockOffset {
  /** Monotonic time from which the offset applies, in milliseconds. */
  readonly since: number;
  /** Wall-clock time minus monotonic time, in milliseconds. */
  readonly ms: number;
}

/**
 * A clock that measures intervals in monotonic time and converts between monotonic and wall-clock time.
 *
 * The wall clock can be adjusted, and it keeps running while the machine sleeps. This class records each change of the
 * offset between the two clocks, so that past events keep their original timestamps.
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
    if (last !== undefined && Math.abs(ms - last.ms) <= DRIFT_TOLERANCE_MS) return now;
    this.offsets.push({ since: now, ms });
    if (this.offsets.length > MAX_OFFSETS) this.offsets.shift();
    return now;
  }

  /** Converts a monotonic time to milliseconds since the Unix epoch. */
  toWall(at: number): number {
    const last = this.offsets.at(-1) as ClockOffset;
    return at + (at >= last.since ? last : this.find(({ since }) => since <= at)).ms;
  }

  /**
   * Converts a wall-clock time to monotonic time. If the clock was set back and the time is ambiguous, returns the
   * later time.
   */
  fromWall(wall: number): number {
    return wall - this.find(({ since, ms }) => since + ms <= wall).ms;
  }

  readonly isVirtual = false;

  after(ms: number, act: () => void): () => void {
    let timer: NodeJS.Timeout;
    const wait = (left: number): void => {
      timer = setTimeout(
        () => (left > MAX_TIMER_DELAY_MS ? wait(left - MAX_TIMER_DELAY_MS) : act()),
        Math.min(left, MAX_TIMER_DELAY_MS),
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

/** The clock that all UDP nodes in this process share. */
export const SYSTEM_CLOCK = new SystemClock();
