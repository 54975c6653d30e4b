// Shortens payloads and log lines for the trace, and makes them printable.

import { fingerprint, fingerprintBytes } from '../../../core/hashing/fingerprint.js';
import { toHex } from '../../../text/escape.js';
import { formatCount } from '../../../text/format.js';

/** Maximum number of characters or bytes that the trace retains of a payload or a line. */
const MAX_PREVIEW_LENGTH = 300;

export type Payload = string | Uint8Array;

/** The part of a payload that the trace retains. */
export interface Preview {
  /** The beginning and the end of the payload. For a binary payload, each character stands for one byte. */
  readonly text: string;
  /** The size of a binary payload. Undefined for a text. */
  readonly byteCount: number | undefined;
  /** The hash of the whole payload. */
  readonly hash: number;
}

export function hashPayload(payload: Payload): number {
  return typeof payload === 'string' ? fingerprint(payload) : fingerprintBytes(payload);
}

export function createPreview(payload: Payload, hash = hashPayload(payload)): Preview {
  if (typeof payload === 'string') return { text: shorten(payload), byteCount: undefined, hash };
  const half = MAX_PREVIEW_LENGTH / 2;
  const parts = payload.length > 2 * half ? [payload.subarray(0, half), payload.subarray(1 - half)] : [payload];
  const text = parts.map((part) => Reflect.apply(String.fromCharCode, undefined, part) as string).join('…');
  return { text, byteCount: payload.length, hash };
}

/** Shows a binary payload as a quoted string if it consists mostly of ASCII text, and otherwise in hexadecimal. */
export function formatPreview({ text, byteCount }: Preview, maxLength = Number.POSITIVE_INFINITY): string {
  if (byteCount === undefined) return shorten(text, maxLength);
  const escaped = text.replace(/[^ -~…]/g, (byte) => `\\x${toHex(byte, 2)}`);
  const shown = escaped.length <= 2 * text.length ? `"${escaped}"` : text.replace(/[^…]/g, (byte) => toHex(byte, 2));
  return `[${formatCount(byteCount, 'byte')}: ${shorten(shown, maxLength)}]`;
}

/** Replaces the middle of a long text with an ellipsis. */
export function shorten(text: string, maxLength = MAX_PREVIEW_LENGTH): string {
  if (text.length <= maxLength) return text;
  const head = text.slice(0, Math.floor(maxLength / 2)).replace(/[\ud800-\udbff]$/, '');
  const tail = text.slice(1 - Math.ceil(maxLength / 2)).replace(/^[\udc00-\udfff]/, '');
  // Joining copies the characters, whereas a concatenation of slices would keep the whole text in memory.
  return [head, tail].join('…');
}
