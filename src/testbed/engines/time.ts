/**
 * The clock of a network, in virtual or real time. All times are network times: milliseconds since the network started.
 */
export interface Time {
  readonly isVirtual: boolean;
  /** Whether events at the current virtual time have yet to be processed. Undefined in real time. */
  readonly isDue?: boolean;
  /** Current network time, in milliseconds. */
  readonly now: number;
  /** Converts a network time to milliseconds since the Unix epoch. Virtual time starts at a fixed date. */
  toWall(at: number): number;
  /**
   * Waits until the condition is true or `timeoutMs` of network time has passed. Virtual time advances during the wait,
   * at its speed or as fast as possible. In real time, the condition is checked after every observer notification.
   *
   * @param isPassive If true, the wait only observes virtual time, which must advance for another reason.
   * @returns Whether the condition became true.
   */
  until(condition: () => boolean, timeoutMs: number, signal?: AbortSignal, isPassive?: boolean): Promise<boolean>;
  /**
   * Prevents waits from advancing virtual time until the returned function is called. An event loop holds the clock
   * while a handler waits, because other handlers run in the meantime. Undefined in real time.
   */
  hold?(): () => void;
  /** Overrides `hold` until the returned function is called. Undefined in real time. */
  drive?(): () => void;
  /**
   * Speed of the clock, in network milliseconds per real millisecond. At speed 0, time advances as fast as possible
   * while a call is waiting, and is paused otherwise. The speed of real time is always 1.
   */
  readonly speed: number;
  /**
   * Sets the speed of virtual time. Throws INVALID_SETTING if the speed is out of range, and UNSUPPORTED in real time.
   */
  setSpeed(speed: number): void;
  /**
   * Calls `act` once, at time `at` or as soon as possible afterward. Actions run in the order of their times, and
   * actions with the same time run in the order in which they were scheduled.
   *
   * @param exactly In virtual time, keeps microsecond precision instead of rounding up to a whole millisecond. The
   *   value selects whether `act` runs before the commands at that time, or as a command after all other due work.
   * @returns A function that cancels the call.
   */
  at(at: number, act: () => void, exactly?: 'before commands' | 'as command'): () => void;
  /**
   * Number of times that the simulator has run at the current virtual time without advancing the clock. A round
   * processes the events that commands and scheduled actions caused, or the initial events at time 0.
   */
  readonly rounds: number;
  /**
   * Whether the simulator stopped before processing all events at the current time. This happens if a large network has
   * more simultaneous events than fit in one slice.
   */
  readonly isInterrupted?: boolean;
  /**
   * Called from an action scheduled with `at`. Defers the remaining actions until all events at the current time have
   * been processed.
   */
  settle(): void;
}
