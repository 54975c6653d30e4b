// Collection helpers for the hot paths of the core. Each helper replaces a plain Map or array because benchmarks of
// large emulated networks showed a measurable gain (see docs/design/large-networks.md).

/**
 * Binary search over a sorted sequence. Returns the first index in `[low, high)` for which `isBelow` is false, or
 * `high` if there is no such index.
 */
export function lowerBound(low: number, high: number, isBelow: (index: number) => boolean): number {
  let [from, to] = [low, high];
  while (from < to) {
    const middle = (from + to) >>> 1;
    if (isBelow(middle)) from = middle + 1;
    else to = middle;
  }
  return from;
}

/** Shared empty array, which saves one allocation for each empty list. Add items with `appendItem`. */
export const EMPTY: readonly never[] = [];

/**
 * Appends an item to a list and returns the resulting list. A non-empty list is modified in place, so the caller must
 * own it. An empty list is replaced by a new one-element array, because the first `push` on an empty array makes V8
 * reserve 17 slots.
 */
export function appendItem<T>(list: readonly T[], item: T): T[] {
  if (list.length === 0) return [item];
  const own = list as T[];
  own.push(item);
  return own;
}

/** Sets a map entry, and evicts the oldest entry if the map then has more than `maxSize` entries. */
export function setBounded<K, V>(map: Map<K, V>, key: K, value: V, maxSize: number): void {
  map.set(key, value);
  if (map.size > maxSize) map.delete(map.keys().next().value as K);
}

/**
 * A value that can be stored in a `LinkedMap`. Initialize `previous` and `next` to undefined; the map maintains them.
 */
export interface LinkedMapEntry<K, V> {
  readonly key: K;
  previous: V | undefined;
  next: V | undefined;
}

/** Maximum size at which a linear search is faster than a Map lookup. */
const MAX_LINEAR_SEARCH_SIZE = 8;

/**
 * An insertion-ordered map that is implemented as an intrusive doubly linked list. While the map is small, adding and
 * deleting allocate nothing.
 *
 * Use this class for state that is created and destroyed with every rumor and usually has one entry. A Map would build
 * a hash table each time, which costs about 10% of the run time of a small emulated network.
 *
 * A deleted value retains its links. An iteration may therefore delete the current value, but no other value. A
 * reference to a deleted value prevents its former neighbors from being garbage collected.
 */
export class LinkedMap<K, V extends LinkedMapEntry<K, V>> implements Iterable<V> {
  first: V | undefined = undefined;
  size = 0;
  private last: V | undefined = undefined;
  /** Lookup index. Created when the size exceeds `MAX_LINEAR_SEARCH_SIZE` and dropped when the map becomes empty. */
  private byKey: Map<K, V> | undefined = undefined;

  get(key: K): V | undefined {
    if (this.byKey !== undefined) return this.byKey.get(key);
    let value = this.first;
    while (value !== undefined && value.key !== key) value = value.next;
    return value;
  }

  /** Appends a value and returns it. The value must be new, and its key must not be in the map. */
  add(value: V): V {
    value.previous = this.last;
    if (this.last === undefined) this.first = value;
    else this.last.next = value;
    this.last = value;
    this.byKey?.set(value.key, value);
    if (++this.size > MAX_LINEAR_SEARCH_SIZE) this.byKey ??= new Map(Array.from(this, (each) => [each.key, each]));
    return value;
  }

  /** Removes a value, which must currently be in the map. */
  delete({ key, previous, next }: V): void {
    if (previous === undefined) this.first = next;
    else previous.next = next;
    if (next === undefined) this.last = previous;
    else next.previous = previous;
    if (--this.size === 0) this.byKey = undefined;
    this.byKey?.delete(key);
  }

  *[Symbol.iterator](): Iterator<V> {
    for (let value = this.first; value !== undefined; value = value.next) yield value;
  }
}
