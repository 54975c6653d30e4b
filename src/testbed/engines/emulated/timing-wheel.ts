import { TimeQueue } from '../time-queue.js';

/** Whole ms ahead for which the wheel has a slot: more than links take, and than the usual period of anti-entropy. A power of two. */
const SLOTS = 2_048;

/** An item, and the one that was put after it for the same ms. After the last comes the first again: so one reference leads to both ends. */
class Entry<T> {
  after: Entry<T> = this;

  constructor(readonly item: T) {}
}

/**
 * The events of a simulator, in the order of a `TimeQueue`: by time, and at one time in the order of putting. Most happen soon and at a whole
 * ms. These stand in a ring with a slot for each ms (Varghese and Lauck 1987, "Hashed and hierarchical timing wheels"), which needs neither a heap nor a
 * hash table. All others stand in a `TimeQueue`.
 *
 * Must hold: the ring has only times from `start` to below `start + SLOTS`, and `start` never goes back. So what both have of one time was put into
 * the queue first.
 */
export class TimingWheel<T> {
  size = 0;
  /** Time of the first item; Infinity for none. */
  next = Number.POSITIVE_INFINITY;
  /** By slot, the item that was put last. */
  private readonly slots = new Array<Entry<T> | undefined>(SLOTS).fill(undefined);
  private readonly others = new TimeQueue<T>();
  private start = 0;

  put(time: number, item: T): void {
    this.size++;
    if (time < this.next) this.next = time;
    if (!Number.isInteger(time) || time < this.start || time >= this.start + SLOTS) return this.others.put(time, item);
    const last = this.slots[slotOf(time)];
    const entry = (this.slots[slotOf(time)] = new Entry(item));
    if (last === undefined) return;
    entry.after = last.after;
    last.after = entry;
  }

  /** Takes the first item if it is due by `now`. */
  take(now: number): T | undefined {
    const time = this.next;
    if (time > now) return undefined;
    this.size--;
    if (time > this.start) this.start = Math.ceil(time);
    const item = this.others.next === time ? this.others.take(time) : this.takeOfStart();
    this.next = this.findNext();
    return item;
  }

  private findNext(): number {
    const { next, size } = this.others;
    if (size === this.size) return next;
    let time = this.start;
    while (time < next && this.slots[slotOf(time)] === undefined) time++;
    return Math.min(time, next);
  }

  /** There must be an item. */
  private takeOfStart(): T {
    const last = this.slots[slotOf(this.start)] as Entry<T>;
    const first = last.after;
    if (first === last) this.slots[slotOf(this.start)] = undefined;
    else last.after = first.after;
    return first.item;
  }
}

function slotOf(time: number): number {
  return time & (SLOTS - 1);
}
