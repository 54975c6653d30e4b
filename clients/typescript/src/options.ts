// Options that `Node` and `Network` have in common, and checks of the values that a caller supplies.

import { inspect } from 'node:util';
import { isUint8Array } from 'node:util/types';
import type { Duration } from '../../../src/gen/google/protobuf/duration.js';
import { toDuration } from './durations.js';
import { ArgumentTypeError, invalidRequestError } from './errors.js';

const MAX_INT32 = 2 ** 31 - 1;
export const MAX_RUMOR_ID = 2 ** 32 - 1;
/** With the `u` flag, a complete surrogate pair is one code point and does not match. */
export const LONE_SURROGATE = /\p{Surrogate}/u;

/** Options that every call accepts. */
export interface CallOptions {
  /**
   * Cancels the call, which then rejects with the signal's reason. If the signal comes from `AbortSignal.timeout`, a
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
  throw invalidRequestError(`invalid ${option} ${inspect(ms)}: must be a non-negative number of milliseconds`);
}

/** Converts the `timeout` option of a call. */
export function toTimeout(ms: number): Duration {
  return toDuration(requireTimeout('timeout', ms));
}

/** Like {@link requireTimeout}, but also rejects `Infinity`. */
export function requireDuration(option: string, ms: number): number {
  if (Number.isFinite(ms) && ms >= 0) return ms;
  throw invalidRequestError(`invalid ${option} ${inspect(ms)}: must be a finite, non-negative number of milliseconds`);
}

/** Converts a finite duration, such as the delay of a link. */
export function toFiniteDuration(option: string, ms: number): Duration {
  return toDuration(requireDuration(option, ms));
}

/** Throws `INVALID_REQUEST` for a value of another type, which the encoder would turn into a number. */
export function requireNumber(option: string, value: number): number {
  if (typeof value === 'number') return value;
  throw invalidRequestError(`invalid ${option} ${inspect(value)}: must be a number`);
}

/** Returns an integer that a protobuf field can hold. Throws `INVALID_REQUEST` for other values. */
export function requireInteger(option: string, value: number | bigint, max = MAX_INT32): number {
  if ((typeof value === 'bigint' || Number.isInteger(value)) && value >= 0 && value <= max) return Number(value);
  throw invalidRequestError(`invalid ${option} ${inspect(value)}: must be an integer between 0 and ${max}`);
}

/** Converts a non-negative safe integer for a 64-bit field. Throws `INVALID_REQUEST` for other values. */
export function toUint64(option: string, value: number | bigint): bigint {
  return BigInt(requireInteger(option, value, Number.MAX_SAFE_INTEGER));
}

/**
 * Throws `INVALID_REQUEST` if a string anywhere in `value` has a lone surrogate, which UTF-8 would replace with U+FFFD.
 *
 * @param name - The name of `value` in the error message.
 */
export function requireWellFormed(value: unknown, name = ''): void {
  const path = findLoneSurrogate(value);
  if (path === undefined) return;
  const field = `${name}${path}`.replace(/^\./, '');
  throw invalidRequestError(`invalid ${field}: contains a lone surrogate, which UTF-8 cannot encode`);
}

/** Returns the path of the first key or string with a lone surrogate, for example `.texts[2]`. */
function findLoneSurrogate(value: unknown): string | undefined {
  if (typeof value === 'string') return LONE_SURROGATE.test(value) ? '' : undefined;
  if (typeof value !== 'object' || value === null || ArrayBuffer.isView(value)) return undefined;
  for (const [key, each] of Array.isArray(value) ? value.entries() : Object.entries(value)) {
    const path = findLoneSurrogate(key) ?? findLoneSurrogate(each);
    if (path !== undefined) return `${typeof key === 'number' ? `[${key}]` : `.${key}`}${path}`;
  }
  return undefined;
}

/** Shortens a text for a report, and replaces lone surrogates, which a request cannot contain. */
export function toReportText(text: string, maxLength: number): string {
  return Buffer.from(text.slice(0, maxLength)).toString();
}

/** Throws `TypeError` for a payload that would be converted to a text such as "[object Object]". */
export function requirePayload(name: string, payload: unknown): void {
  if (typeof payload === 'string' || isUint8Array(payload)) return;
  throw new ArgumentTypeError(
    `${name} must be a string or a Uint8Array, but got ${Object.prototype.toString.call(payload)}`,
  );
}

/** Returns a copy of an array. Throws `TypeError` for other values, because a string would be split into characters. */
export function requireArray<Item>(option: string, items: readonly Item[]): Item[] {
  if (Array.isArray(items)) return [...items];
  throw new ArgumentTypeError(`${option} must be an array, but got ${JSON.stringify(items)}`);
}

/** Returns a name. Throws `TypeError` for other values, which the encoder would convert to a string. */
export function requireName(name: string): string {
  if (typeof name === 'string') return name;
  throw new ArgumentTypeError(`a node name must be a string, but got ${JSON.stringify(name)}`);
}

/** Returns the tags. Throws `TypeError` for an array or a string, whose indexes would become the keys. */
export function requireTags(tags: Readonly<Record<string, string>> = {}): Readonly<Record<string, string>> {
  if (typeof tags === 'object' && !(Symbol.iterator in tags)) return tags;
  throw new ArgumentTypeError("tags must be a plain object such as { role: 'worker' }");
}
