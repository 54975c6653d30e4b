import { fingerprint } from '../../core/hashing/fingerprint.js';

/** A name made of what plain data says: the same for equal data, wherever it stands. Fields may be in any order. */
export function stableName(data: unknown): string {
  return fingerprint(toSortedJson(data)).toString(36);
}

/** The same text for equal data: fields may be in any order. */
export function toSortedJson(data: unknown): string {
  return JSON.stringify(data, withSortedFields);
}

/** Different names for the parts of a list: that another part is missing changes none, unless it is an equal one. */
export function stableNames(parts: readonly unknown[]): string[] {
  const counts = new Map<string, number>();
  return parts.map((part) => {
    const name = stableName(part);
    const count = (counts.get(name) ?? 0) + 1;
    counts.set(name, count);
    return count === 1 ? name : `${name}-${count}`;
  });
}

function withSortedFields(_name: string, value: unknown): unknown {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return value;
  return Object.fromEntries(Object.entries(value).toSorted(([a], [b]) => (a < b ? -1 : 1)));
}
