// Small helpers for arrays and maps.

/**
 * Binary search over a sorted sequence. Returns the first index in `[low, high)` for which `isBelow` is false, or
 * `high` if there is no such index.
 */
export function lowerBound(low: number, high: number, isBelow: (index: number) => boolean): number {
  let [from, to] = [low, high];
  while (from < to) {
    const middle = from + ((to - from) >>> 1);
    if (isBelow(middle)) from = middle + 1;
    else to = middle;
  }
  return from;
}

/**
 * Appends an item and returns the list to use from now on: `list = append(list, item)`.
 *
 * The first `push` on an empty array makes V8 reserve 17 slots. Most lists of a node in a large simulation never get a
 * second item, so this function starts with an array of one (see docs/design/simulation.md).
 */
export function append<T>(list: T[], item: T): T[] {
  if (list.length === 0) return [item];
  list.push(item);
  return list;
}

/** Sets a map entry, and evicts the oldest entry if the map then has more than `maxSize` entries. */
export function setBounded<K, V>(map: Map<K, V>, key: K, value: V, maxSize: number): void {
  map.set(key, value);
  if (map.size > maxSize) map.delete(map.keys().next().value as K);
}

/** Copies byte sequences into one new array. */
export function concatenate(parts: readonly ArrayLike<number>[]): Uint8Array {
  const whole = new Uint8Array(parts.reduce((sum, { length }) => sum + length, 0));
  let offset = 0;
  for (const part of parts) {
    whole.set(part, offset);
    offset += part.length;
  }
  return whole;
}
