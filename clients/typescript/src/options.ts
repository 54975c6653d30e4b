// Options that `Node` and `Network` have in common.

import { invalidRequestError } from './errors.js';

/** Options that every call accepts. */
export interface CallOptions {
  /**
   * Cancels the call, which then rejects with an `AbortError`. If the signal comes from `AbortSignal.timeout`, a
   * non-streaming call rejects with a DEADLINE_EXCEEDED `PeersterError` that states whether a retry is safe.
   */
  readonly signal?: AbortSignal;
}

/** Options for calls that wait for a condition. */
export interface WaitOptions extends CallOptions {
  /** Maximum wait, in milliseconds of network time. Default: 10,000 for a node, 60,000 for a network. */
  readonly timeout?: number;
}

/** Options for `Node.restart` and `Network.restart`. */
export interface RestartOptions extends CallOptions {
  /**
   * Whether the node keeps its in-memory state. Nodes that run as separate processes or external programs do not
   * support this option. Persistent storage survives in either case. Default: false.
   */
  readonly keepMemory?: boolean;
}

/** Throws `INVALID_REQUEST` for an option that would be ignored. JavaScript and Vitest do not check types. */
export function rejectUnknownOptions(options: object, known: readonly string[]): void {
  const unknown = Object.keys(options).find((key) => !known.includes(key));
  if (unknown !== undefined)
    throw invalidRequestError(`unknown option "${unknown}": must be one of ${known.join(', ')}`);
}

/** Returns a timeout in milliseconds, which may be `Infinity`. Throws `INVALID_REQUEST` if it is negative or NaN. */
export function requireTimeout(option: string, ms: number): number {
  if (typeof ms === 'number' && ms >= 0) return ms;
  throw invalidRequestError(`invalid ${option} ${String(ms)}: must be a non-negative number of milliseconds`);
}

/** Returns a copy of an array. Throws `TypeError` for other values, because a string would be split into characters. */
export function requireArray<Item>(option: string, items: readonly Item[]): Item[] {
  if (Array.isArray(items)) return [...items];
  throw new TypeError(`${option} must be an array, but got ${JSON.stringify(items)}`);
}

/** Returns the tags. Throws `TypeError` for an array or a string, whose indexes would become the keys. */
export function requireTags(tags: Readonly<Record<string, string>> = {}): Readonly<Record<string, string>> {
  if (typeof tags === 'object' && !(Symbol.iterator in tags)) return tags;
  throw new TypeError("tags must be a plain object such as { role: 'worker' }");
}
