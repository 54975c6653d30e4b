import { BINARY_UNITS } from '../../../../core/units.js';
import type { NodePatterns } from '../../node-patterns.js';

/** A duration with its unit: `20 ms`, `1.5 s`. */
export function writeDuration(ms: number): string | 0 {
  if (ms === 0) return 0;
  return ms < 1_000 ? `${ms} ms` : `${ms / 1_000} s`;
}

/** As `20-50 ms`; one duration where both ends are the same. */
export function writeDurationRange({ min, max }: { readonly min: number; readonly max: number }): string | 0 {
  return min === max ? writeDuration(min) : `${min}-${max} ms`;
}

/** As `10-20`; one number where both ends are the same. */
export function writeRange({ min, max }: { readonly min: number; readonly max: number }): string | number {
  return min === max ? min : `${min}-${max}`;
}

/** Bytes with the largest unit of which they are a whole number; undefined: any number. */
export function writeSize(bytes: number): string | number | undefined {
  if (bytes === Number.POSITIVE_INFINITY) return undefined;
  const [unit, size] = Object.entries(BINARY_UNITS).findLast(([, each]) => bytes > 0 && bytes % each === 0) ?? [];
  return size === undefined ? bytes : `${bytes / size} ${unit}`;
}

/** As `5%`; a number where that would not be read as the same. */
export function writeShare(share: number): string | number {
  const percent = Number((share * 100).toPrecision(12));
  return percent / 100 === share && /^[\d.]+$/.test(String(percent)) ? `${percent}%` : share;
}

/** One entry of a list stands without the list. */
export function writeList<T>(items: readonly T[]): T | readonly T[] {
  return items.length === 1 ? (items[0] as T) : items;
}

/** Nodes by their names or patterns; undefined: all. */
export function writeNodes(nodes: NodePatterns): unknown {
  return unless<unknown>('*', writeList(nodes));
}

/** The value, unless it is the one that a file need not mention. */
export function unless<T>(usual: T, value: T): T | undefined {
  return value === usual ? undefined : value;
}

/** `write(value)` where there is a value. */
export function ifGiven<T, U>(value: T | undefined, write: (value: T) => U): U | undefined {
  return value === undefined ? undefined : write(value);
}
