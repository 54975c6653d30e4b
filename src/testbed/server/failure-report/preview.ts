// Shortens payloads and log lines for the trace, and makes them printable.

import { fingerprint, fingerprintBytes } from '../../../core/hashing/fingerprint.js';
import { toHex } from '../../../text/escape.js';
import { formatCount } from '../../../text/format.js';

/** Maximum number of characters or bytes that the trace retains of a payload or a line. */
const MAX_PREVIEW_LENGTH = 300;
/** The header that the Python client's `_udp.py` adds to a datagram: two ports, and optionally the destination address. */
const UDP_HEADER = /^udp([0-9a-f]{4})([0-9a-f]{4})(?:~|([0-9a-f.:]{0,39}) )/;
const MAX_UDP_HEADER_BYTES = 51;
const UNPRINTABLE = /[^ -~…]/g;

export type Payload = string | Uint8Array;

/** The part of a payload that the trace retains. */
export interface Preview {
  /** The beginning and the end of the payload. For a binary payload, each character stands for one byte. */
  readonly text: string;
  /** The size of a binary payload. Undefined for a text. */
  readonly byteCount: number | undefined;
  /** For a datagram of an asyncio application, the source and the destination, for example `49152→53`. */
  readonly ports?: string;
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
  return { text: parts.map(toCharacters).join('…'), byteCount: payload.length, hash };
}

/** Like `createPreview`, but separates the header of an asyncio application's datagram from its payload. */
export function createBestEffortPreview(payload: Payload, hash = hashPayload(payload)): Preview {
  const start = typeof payload === 'string' ? payload : toCharacters(payload.subarray(0, MAX_UDP_HEADER_BYTES));
  const [header, source = '', destination = '', host = '127.0.0.1'] = UDP_HEADER.exec(start) ?? [];
  if (header === undefined) return createPreview(payload, hash);
  const target = `${host.includes(':') ? `[${host}]` : host}${host && ':'}${Number.parseInt(destination, 16)}`;
  const data = payload.length === header.length ? new Uint8Array() : payload.slice(header.length);
  return { ...createPreview(data, hash), ports: `${Number.parseInt(source, 16)}→${target}` };
}

function toCharacters(bytes: Uint8Array): string {
  return Reflect.apply(String.fromCharCode, undefined, bytes) as string;
}

/** Returns the ports of a datagram and the payload. `maxLength` limits only the payload's content. */
export function formatPreview({ text, byteCount, ports }: Preview, maxLength = Number.POSITIVE_INFINITY): string {
  const prefix = ports === undefined ? '' : `port ${ports} `;
  if (byteCount === undefined) return prefix + shorten(text, maxLength);
  return `${prefix}[${formatCount(byteCount, 'byte')}: ${shorten(formatBytes(text, maxLength), maxLength)}]`;
}

/** Returns only what identifies a payload in little space: a text, or the printable runs of a binary payload. */
export function summarizePreview(preview: Preview): string {
  const { text, byteCount, ports } = preview;
  const words = byteCount === undefined ? text : listWords(preview).join(' ');
  if (byteCount !== undefined && ports === undefined && (words === '' || isMostlyText(text)))
    return formatPreview(preview);
  const size = byteCount === undefined ? '' : `[${byteCount} B] `;
  return `${ports === undefined ? '' : `:${ports.replace(/.*[→:]/, '')} `}${size}${words}`.trimEnd();
}

/** Returns the sequences of letters in a binary payload that are unlikely to occur by chance. */
export function listWords({ text }: Preview): string[] {
  return text.match(/[A-Za-z_][a-z_]{3,}|[A-Z_]{4,}/g) ?? [];
}

/**
 * Shows bytes as a quoted string if they consist mostly of ASCII text, and otherwise in hexadecimal with their printable
 * runs in quotes. If space is short, the hexadecimal digits are shortened, and then left out.
 */
function formatBytes(text: string, maxLength: number): string {
  if (isMostlyText(text)) return `"${text.replace(UNPRINTABLE, (byte) => `\\x${toHex(byte, 2)}`)}"`;
  const parts = text
    .split(/([ -~]{4,})/)
    .map((part, index) => (index % 2 === 1 ? JSON.stringify(part) : toDigits(part)));
  const runs = parts.filter((_, index) => index % 2 === 1);
  const shortened = parts.map((part, index) => (index % 2 === 1 ? part : part.replace(/(?<=^.{6}).+/, '…')));
  const forms = (runs.length === 0 ? [parts] : [parts, shortened, runs]).map((form) => form.filter(Boolean).join(' '));
  return forms.find((form) => form.length <= maxLength) ?? (forms.at(-1) as string);
}

function toDigits(bytes: string): string {
  return bytes.replace(/[^…]/g, (byte) => toHex(byte, 2));
}

/** Escaping a byte takes four characters, so up to a third of the bytes may be unprintable. */
function isMostlyText(text: string): boolean {
  return 3 * (text.match(UNPRINTABLE)?.length ?? 0) <= text.length;
}

/** Replaces the middle of a long text with an ellipsis. */
export function shorten(text: string, maxLength = MAX_PREVIEW_LENGTH): string {
  if (text.length <= maxLength) return text;
  const head = text.slice(0, Math.floor(maxLength / 2)).replace(/[\ud800-\udbff]$/, '');
  const tail = text.slice(1 - Math.ceil(maxLength / 2)).replace(/^[\udc00-\udfff]/, '');
  // Joining copies the characters, whereas a concatenation of slices would keep the whole text in memory.
  return [head, tail].join('…');
}
