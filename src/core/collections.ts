// The few collections that the core has beside plain maps and arrays. Each is here because a measurement pays for it (docs/decisions/large-networks.md).

/** Returns the first index from `low` on for which `isBelow` is false; `high` if there is none. For what is sorted (binary search). */
export function lowerBound(low: number, high: number, isBelow: (index: number) => boolean): number {
  let [from, to] = [low, high];
  while (from < to) {
    const middle = (from + to) >>> 1;
    if (isBelow(middle)) from = middle + 1;
    else to = middle;
  }
  return from;
}

/** The list of all who have nothing. An empty array would be an object for each, and its first `push` makes room for 17 items. */
export const NOTHING: readonly never[] = [];

/** Returns a list with one more item: a new one for an empty list, and else the same, which must be the caller's own. */
export function withAnother<T>(list: readonly T[], item: T): T[] {
  if (list.length === 0) return [item];
  const own = list as T[];
  own.push(item);
  return own;
}

/** A value of a `LinkedMap`. The links are set by the map; undefined before. */
export interface Linked<K, V> {
  readonly key: K;
  previous: V | undefined;
  next: V | undefined;
}

/** Values up to which looking through them is quicker than a Map. */
const FEW = 8;

/**
 * Values by their keys, in the order in which they were added, and linked through themselves: adding and deleting allocate nothing. For what
 * comes and goes with every rumor, mostly alone. A Map builds a hash table for that each time, a tenth of the time of a small emulated network.
 *
 * A value that was deleted keeps its links, so a walk from `first` may delete the value at which it stands, and no other. Whoever keeps such a value keeps
 * all that it leads to.
 */
export class LinkedMap<K, V extends Linked<K, V>> implements Iterable<V> {
  first: V | undefined = undefined;
  size = 0;
  private last: V | undefined = undefined;
  /** From when they are many until there is none. */
  private byKey: Map<K, V> | undefined = undefined;

  get(key: K): V | undefined {
    if (this.byKey !== undefined) return this.byKey.get(key);
    let value = this.first;
    while (value !== undefined && value.key !== key) value = value.next;
    return value;
  }

  /** Adds a new value whose key is not there, and returns it. */
  add(value: V): V {
    value.previous = this.last;
    if (this.last === undefined) this.first = value;
    else this.last.next = value;
    this.last = value;
    this.byKey?.set(value.key, value);
    if (++this.size > FEW) this.byKey ??= new Map(Array.from(this, (each) => [each.key, each]));
    return value;
  }

  /** The value must be there: not deleted before. */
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
