// Formatters for the values in a network file. Each formatter produces text that the matching schema parses back to the
// same value.

import { SETTING_DEFINITIONS, type SettingName, type SettingValue } from '../../core/protocol/settings.js';
import { BINARY_UNITS } from '../../text/units.js';
import type { NodePatterns } from './node-patterns.js';

/** Formats a duration with its unit, for example `20 ms` or `1.5 s`. Zero is written without a unit. */
export function writeDuration(ms: number): string | 0 {
  if (ms === 0) return 0;
  return ms < 1_000 ? `${ms} ms` : `${ms / 1_000} s`;
}

/** Formats a range of durations such as `20-50 ms`, or a single duration if both ends are equal. */
export function writeDurationRange({ min, max }: { readonly min: number; readonly max: number }): string | 0 {
  return min === max ? writeDuration(min) : `${min}-${max} ms`;
}

/** Formats a range such as `10-20`, or a single number if both ends are equal. */
export function writeRange({ min, max }: { readonly min: number; readonly max: number }): string | number {
  return min === max ? min : `${min}-${max}`;
}

/** Formats a size with the largest binary unit that divides it evenly. Returns undefined for an unlimited size. */
export function writeSize(bytes: number): string | number | undefined {
  if (bytes === Number.POSITIVE_INFINITY) return undefined;
  const [unit, size] = Object.entries(BINARY_UNITS).findLast(([, each]) => bytes > 0 && bytes % each === 0) ?? [];
  return size === undefined ? bytes : `${bytes / size} ${unit}`;
}

/**
 * Formats a fraction as a percentage such as `5%`, or as a number if the percentage would not parse back to the same
 * value.
 */
export function writeFraction(fraction: number): string | number {
  const percent = Number((fraction * 100).toPrecision(12));
  return Number(`${percent}e-2`) === fraction ? `${percent}%` : fraction;
}

/** Returns the only item of a one-item list, or otherwise the list itself. */
export function writeList<T>(items: readonly T[]): T | readonly T[] {
  return items.length === 1 ? (items[0] as T) : items;
}

/** Formats node names and patterns. Returns undefined if they select all nodes. */
export function writeNodes(nodes: NodePatterns): unknown {
  return omitDefault<unknown>('*', writeList(nodes));
}

/** Returns the value, or undefined if it equals the default and can be omitted. */
export function omitDefault<T>(defaultValue: T, value: T): T | undefined {
  return value === defaultValue ? undefined : value;
}

/** Returns `write(value)`, or undefined if the value is undefined. */
export function mapDefined<T, U>(value: T | undefined, write: (value: T) => U): U | undefined {
  return value === undefined ? undefined : write(value);
}

/** Formats a setting as `NAME=VALUE`, in the syntax of `--set` and without spaces. */
export function formatSetting(name: SettingName, value: SettingValue): string {
  return `${name}=${value}${SETTING_DEFINITIONS[name].type === 'duration' && value !== 0 ? 'ms' : ''}`;
}
