// Helpers for call contexts: reading the deadline of a call, and creating a context for an HTTP request.
import { type CallContext, Metadata } from 'nice-grpc-common';
import { SYSTEM_CLOCK } from '../system/system-clock.js';

/** Metadata key for the deadline of a call, in milliseconds since the Unix epoch. */
export const DEADLINE_METADATA_KEY = 'peerster-deadline';

/** How early a handler responds before the deadline: a fraction of the remaining time, clamped to a range. */
const DEADLINE_MARGIN = { fraction: 0.1, min: 10, max: 500 };

/** Returns the deadline of a call, in milliseconds since the Unix epoch, or Infinity if there is no deadline. */
export function getDeadline({ metadata }: CallContext): number {
  return Number(metadata.get(DEADLINE_METADATA_KEY) ?? Number.POSITIVE_INFINITY);
}

/**
 * Invokes `callback` shortly before the call's deadline, while a response can still reach the client. The timer uses
 * real time even if the node runs in virtual time.
 *
 * @returns A function that cancels the timer.
 */
export function scheduleBeforeDeadline(call: CallContext, callback: () => void): () => void {
  return SYSTEM_CLOCK.after(timeToRespond(call), callback);
}

/** Returns the time until the handler must respond, in milliseconds, or Infinity if there is no deadline. */
function timeToRespond(call: CallContext): number {
  const remaining = getDeadline(call) - Date.now();
  if (remaining === Number.POSITIVE_INFINITY) return remaining;
  return Math.max(
    0,
    remaining - Math.min(DEADLINE_MARGIN.max, Math.max(DEADLINE_MARGIN.min, remaining * DEADLINE_MARGIN.fraction)),
  );
}

/** The parts of an HTTP request that make up a call context. */
interface HttpCall {
  readonly headers: Iterable<readonly [name: string, value: string | readonly string[] | undefined]>;
  /** Signal that is aborted when the client disconnects. */
  readonly signal: AbortSignal;
  /** The client's timeout, in milliseconds. Undefined means no timeout. */
  readonly timeout?: number | undefined;
}

/** Matches the HTTP headers that become call metadata. Other headers concern only the connection or the browser. */
const API_HEADER = /^peerster-/;

/** Creates a gRPC call context for an HTTP request, so that handlers need not distinguish the two protocols. */
export function createCallContext({ headers, signal, timeout = Number.POSITIVE_INFINITY }: HttpCall): CallContext {
  const metadata = Metadata();
  for (const [name, value] of headers) if (API_HEADER.test(name)) metadata.set(name, toAscii(String(value)));
  metadata.set(DEADLINE_METADATA_KEY, String(Date.now() + timeout));
  return { metadata, peer: '', header: Metadata(), trailer: Metadata(), sendHeader: () => {}, signal };
}

/**
 * Percent-encodes a header value unless it is printable ASCII, which gRPC metadata requires. Node.js decodes headers as
 * Latin-1, so the bytes are first reinterpreted as UTF-8.
 */
function toAscii(value: string): string {
  if (/^[ -~]*$/.test(value)) return value;
  return encodeURIComponent(new TextDecoder().decode(Uint8Array.from(value, (each) => each.codePointAt(0) as number)));
}
