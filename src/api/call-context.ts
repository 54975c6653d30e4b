// The context of a call as the methods have it, and how long its caller waits.
import { type CallContext, Metadata } from 'nice-grpc-common';
import { MAX_TIMER_DELAY_MS } from '../node/udp/system-clock.js';

/** Metadata with the deadline of a call, ms since 1970. */
export const DEADLINE_KEY = 'peerster-deadline';

/** Part of the time left, and its bounds in ms, by which an answer goes out before the caller gives up. */
const MARGIN = { part: 0.1, min: 10, max: 500 };

/** The deadline of the call, ms since 1970; Infinity without one. */
export function deadlineOf({ metadata }: CallContext): number {
  return Number(metadata.get(DEADLINE_KEY) ?? Number.POSITIVE_INFINITY);
}

/** Calls `act` when the handler must answer so that the caller still hears it. Real time, whatever the node's. Returns the way to call it off. */
export function beforeDeadline(call: CallContext, act: () => void): () => void {
  const timer = setTimeout(act, Math.min(timeToAnswer(call), MAX_TIMER_DELAY_MS));
  return () => clearTimeout(timer);
}

/** ms; Infinity without a deadline. */
function timeToAnswer(call: CallContext): number {
  const left = deadlineOf(call) - Date.now();
  if (left === Number.POSITIVE_INFINITY) return left;
  return Math.max(0, left - Math.min(MARGIN.max, Math.max(MARGIN.min, left * MARGIN.part)));
}

/** A call as HTTP brings it. */
interface HttpCall {
  readonly headers: Iterable<readonly [name: string, value: string | readonly string[] | undefined]>;
  /** Aborted when the caller is gone. */
  readonly signal: AbortSignal;
  /** ms that the caller waits; undefined: for ever. */
  readonly timeout?: number | undefined;
}

/** Headers that are for the API. The others are about the connection or the browser. */
const API_HEADER = /^peerster-/;

/** The context of a call as the methods know it. */
export function createCallContext({ headers, signal, timeout = Number.POSITIVE_INFINITY }: HttpCall): CallContext {
  const metadata = Metadata();
  for (const [name, value] of headers) if (API_HEADER.test(name)) metadata.set(name, toAscii(String(value)));
  metadata.set(DEADLINE_KEY, String(Date.now() + timeout));
  return { metadata, peer: '', header: Metadata(), trailer: Metadata(), sendHeader: () => {}, signal };
}

/** Metadata has no other characters: a name with an accent is percent-encoded. `value`: its bytes, as Node.js reads them. */
function toAscii(value: string): string {
  return /^[ -~]*$/.test(value) ? value : encodeURIComponent(Buffer.from(value, 'latin1').toString());
}

/** Headers are ASCII, so a name with other characters comes percent-encoded. What cannot be decoded stays as it is. */
export function decodePercent(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}
