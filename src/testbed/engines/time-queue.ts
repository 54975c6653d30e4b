/**
 * A priority queue ordered by time, with ties in insertion order. Most items share their time with other items, so each
 * time has a FIFO list and the binary heap contains only the distinct times.
 */
export class TimeQueue<T> {
  size = 0;
  /** Time of the earliest item, or Infinity if the queue is empty. */
  next = Number.POSITIVE_INFINITY;
  /** Binary min-heap of the distinct times. */
  private readonly times: number[] = [];
  private readonly lists = new Map<number, T[]>();
  /** Cached list for the earliest time. `position` is the index of the list's next item. */
  private first: T[] | undefined;
  private position = 0;

  put(time: number, item: T): void {
    this.size++;
    const list = this.lists.get(time);
    if (list !== undefined) {
      list.push(item);
      return;
    }
    this.lists.set(time, [item]);
    if (time < this.next) this.resetFirst();
    this.siftUp(time);
    this.next = this.times[0] as number;
  }

  /** Returns the earliest item without removing it. */
  peek(): T | undefined {
    this.first ??= this.lists.get(this.next);
    return this.first?.[this.position];
  }

  /** Removes and returns the earliest item if it is due at `now`. */
  take(now: number): T | undefined {
    if (this.next > now) return undefined;
    const item = this.peek() as T;
    this.size--;
    if (++this.position === (this.first as T[]).length) this.dropFirst();
    return item;
  }

  /** Yields the queued items in no particular order. */
  *values(): Iterable<T> {
    for (const list of this.lists.values()) yield* list === this.first ? list.slice(this.position) : list;
  }

  /** Discards the consumed part of the cached list, because an item with an earlier time has been inserted. */
  private resetFirst(): void {
    if (this.position > 0) this.lists.set(this.next, (this.first as T[]).slice(this.position));
    this.first = undefined;
    this.position = 0;
  }

  private dropFirst(): void {
    this.lists.delete(this.next);
    this.first = undefined;
    this.position = 0;
    const last = this.times.pop() as number;
    if (this.times.length > 0) this.siftDown(last);
    this.next = this.times[0] ?? Number.POSITIVE_INFINITY;
  }

  private siftUp(time: number): void {
    const { times } = this;
    let at = times.length;
    for (let parent = (at - 1) >> 1; at > 0 && time < (times[parent] as number); parent = (at - 1) >> 1) {
      times[at] = times[parent] as number;
      at = parent;
    }
    times[at] = time;
  }

  /** Replaces the root of the heap with `time` and restores the heap order. */
  private siftDown(time: number): void {
    const { times } = this;
    let at = 0;
    for (let child = 1; child < times.length; child = 2 * at + 1) {
      if (child + 1 < times.length && (times[child + 1] as number) < (times[child] as number)) child++;
      if ((times[child] as number) >= time) break;
      times[at] = times[child] as number;
      at = child;
    }
    times[at] = time;
  }
}
