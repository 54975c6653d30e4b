// The simulator's event queue, a timing wheel (Varghese and Lauck 1987, "Hashed and hierarchical timing wheels").

import { TimeQueue } from '../time-queue.js';

/**
 * Number of one-millisecond slots, which must be a power of two. The wheel is long enough to cover typical link delays
 * and the usual anti-entropy period.
 */
const SLOT_COUNT = 2_048;

/**
 * An entry in a slot's circular linked list. The last entry points to the first, so a single reference gives access to
 * both ends.
 */
class Entry<T> {
  next: Entry<T> = this;

  constructor(readonly item: T) {}
}

/**
 * A priority queue with the same order as `TimeQueue`: by time, then by insertion. Most events are due soon and at a
 * whole millisecond. These events go into a ring with one slot per millisecond, which needs neither a heap nor a hash
 * table. All other events go into an overflow `TimeQueue`.
 *
 * Invariant: the ring contains only times in `[start, start + SLOT_COUNT)`, and `start` never decreases. If both
 * structures have items with the same time, the items in the overflow queue were therefore inserted first.
 */
export class TimingWheel<T> {
  size = 0;
  /** Time of the earliest item, or Infinity if the queue is empty. */
  next = Number.POSITIVE_INFINITY;
  /** The most recently inserted entry of each slot. */
  private readonly slots = new Array<Entry<T> | undefined>(SLOT_COUNT).fill(undefined);
  private readonly overflow = new TimeQueue<T>();
  private start = 0;

  put(time: number, item: T): void {
    this.size++;
    if (time < this.next) this.next = time;
    if (!Number.isInteger(time) || time < this.start || time >= this.start + SLOT_COUNT)
      return this.overflow.put(time, item);
    const last = this.slots[slotOf(time)];
    const entry = (this.slots[slotOf(time)] = new Entry(item));
    if (last === undefined) return;
    entry.next = last.next;
    last.next = entry;
  }

  /** Removes and returns the earliest item if it is due at `now`. */
  take(now: number): T | undefined {
    const time = this.next;
    if (time > now) return undefined;
    this.size--;
    if (time > this.start) this.start = Math.ceil(time);
    const item = this.overflow.next === time ? this.overflow.take(time) : this.takeFromStartSlot();
    this.next = this.findNext();
    return item;
  }

  private findNext(): number {
    const { next, size } = this.overflow;
    if (size === this.size) return next;
    let time = this.start;
    while (time < next && this.slots[slotOf(time)] === undefined) time++;
    return Math.min(time, next);
  }

  /** Removes and returns the first item in the wheel's current slot, which must not be empty. */
  private takeFromStartSlot(): T {
    const last = this.slots[slotOf(this.start)] as Entry<T>;
    const first = last.next;
    if (first === last) this.slots[slotOf(this.start)] = undefined;
    else last.next = first.next;
    return first.item;
  }
}

function slotOf(time: number): number {
  return time & (SLOT_COUNT - 1);
}
