// The timers of one node. The core has no clock, so the host asks for the earliest deadline and fires the expired
// timers. All times are monotonic milliseconds.

/** A component that can be scheduled. A timer has at most one deadline at a time. */
export interface Timer {
  /** Called when the deadline has passed. The timer is disarmed before the call. */
  fire(now: number): void;
}

/**
 * Minimum time by which a timer must be late for the node to conclude that it was paused, in milliseconds. Shorter
 * delays are typical of overload, and should slow the node's senders down like any other delay.
 */
const MIN_PAUSE_MS = 1_000;

interface ArmedTimer {
  readonly timer: Timer;
  readonly deadline: number;
  next: ArmedTimer | undefined;
}

/**
 * The armed timers of one node. There are only a few, so they are kept in a list that is sorted by deadline. Timers
 * with equal deadlines fire in the order in which they were armed.
 */
export class Timers {
  /**
   * Time at which the node last resumed after a pause, for example of its process or its virtual machine. A reply to an
   * earlier request may have waited in the receive buffer, so its delay says nothing about the path.
   */
  resumedAt = Number.NEGATIVE_INFINITY;
  private first: ArmedTimer | undefined;
  /** Time of the last call of `fire`. A timer that was armed with a past deadline is late only from this time on. */
  private firedAt = 0;

  /** Schedules `timer` for `deadline`, replacing any previous deadline. A deadline of Infinity disarms the timer. */
  arm(timer: Timer, deadline: number): void {
    this.disarm(timer);
    if (deadline === Number.POSITIVE_INFINITY) return;
    let before: ArmedTimer | undefined;
    for (let each = this.first; each !== undefined && each.deadline <= deadline; each = each.next) before = each;
    if (before === undefined) this.first = { timer, deadline, next: this.first };
    else before.next = { timer, deadline, next: before.next };
  }

  /** Schedules `timer` for `deadline`, unless it is already due to fire by then. */
  armBy(timer: Timer, deadline: number): void {
    if (deadline < this.deadlineOf(timer)) this.arm(timer, deadline);
  }

  disarm(timer: Timer): void {
    if (this.first?.timer === timer) this.first = this.first.next;
    for (let each = this.first; each !== undefined; each = each.next)
      if (each.next?.timer === timer) each.next = each.next.next;
  }

  /** Returns the deadline of a timer, or Infinity if the timer is not armed. */
  deadlineOf(timer: Timer | undefined): number {
    for (let each = this.first; each !== undefined; each = each.next) if (each.timer === timer) return each.deadline;
    return Number.POSITIVE_INFINITY;
  }

  /** Returns the earliest deadline, or Infinity if no timer is armed. */
  next(): number {
    return this.first?.deadline ?? Number.POSITIVE_INFINITY;
  }

  /** Fires all expired timers in order, including timers that the callbacks arm for `now` or earlier. */
  fire(now: number): void {
    if (now - Math.max(this.next(), this.firedAt) >= MIN_PAUSE_MS) this.resumedAt = now;
    this.firedAt = now;
    for (let due = this.first; due !== undefined && due.deadline <= now; due = this.first) {
      this.first = due.next;
      due.timer.fire(now);
    }
  }
}

/**
 * Returns the pause before a request is repeated, given the time since its first attempt. The pauses grow
 * exponentially, by a quarter each, from `minMs` to `maxMs`.
 */
export function backOff(elapsedMs: number, minMs: number, maxMs: number): number {
  return Math.max(minMs, Math.min(maxMs, Math.ceil(elapsedMs / 4)));
}
