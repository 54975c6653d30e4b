// The timers of one node. The core has no clock, so the host asks for the earliest deadline and fires the expired
// timers. A node has few armed timers, which are kept in a sorted, intrusive linked list.

/**
 * A component that can be scheduled. Each component is its own linked list node, so arming a timer allocates no memory.
 */
export interface Timer {
  /**
   * Expiration time in monotonic milliseconds, valid only while `isArmed` is true. Initialize this field to 0, because
   * Infinity would make V8 allocate a heap number in every node.
   */
  deadline: number;
  /** Whether the timer is scheduled. Initialize this field to false. Only `Timers` changes it. */
  isArmed: boolean;
  /** The node's next armed timer. Only `Timers` changes this field. */
  next: Timer | undefined;
  /** Called when the deadline has passed. The timer is disarmed before the call. */
  fire(now: number): void;
}

/**
 * The armed timers of one node, ordered by deadline. Timers with equal deadlines fire in the order in which they were
 * armed.
 */
export class Timers {
  private first: Timer | undefined = undefined;
  /**
   * Cached deadline of the first timer. The host reads the value in every event-loop iteration, and reading it from
   * timers of many different classes would be slow.
   */
  private earliest = 0;

  /** Schedules `timer` for `deadline`, replacing any previous deadline. A deadline of Infinity disarms the timer. */
  arm(timer: Timer, deadline: number): void {
    this.disarm(timer);
    if (deadline === Number.POSITIVE_INFINITY) return;
    timer.deadline = deadline;
    timer.isArmed = true;
    let before: Timer | undefined;
    let after = this.first;
    for (; after !== undefined && after.deadline <= deadline; after = after.next) before = after;
    timer.next = after;
    if (before === undefined) this.setFirst(timer);
    else before.next = timer;
  }

  disarm(timer: Timer): void {
    if (!timer.isArmed) return;
    timer.isArmed = false;
    if (this.first === timer) this.setFirst(timer.next);
    else {
      let before = this.first;
      while (before !== undefined && before.next !== timer) before = before.next;
      if (before !== undefined) before.next = timer.next;
    }
    timer.next = undefined;
  }

  /** Returns the earliest deadline, or Infinity if no timer is armed. */
  next(): number {
    return this.first === undefined ? Number.POSITIVE_INFINITY : this.earliest;
  }

  /** Returns the deadline of the earliest timer that satisfies `predicate`, or Infinity if there is none. */
  deadlineOf(predicate: (timer: Timer) => boolean): number {
    let timer = this.first;
    while (timer !== undefined && !predicate(timer)) timer = timer.next;
    return timer?.deadline ?? Number.POSITIVE_INFINITY;
  }

  /** Fires all expired timers in order, including timers that the callbacks arm for `now` or earlier. */
  fire(now: number): void {
    for (let due = this.first; due !== undefined && this.earliest <= now; due = this.first) {
      this.setFirst(due.next);
      due.next = undefined;
      due.isArmed = false;
      due.fire(now);
    }
  }

  private setFirst(timer: Timer | undefined): void {
    this.first = timer;
    if (timer !== undefined) this.earliest = timer.deadline;
  }
}
