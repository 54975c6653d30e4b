// The digest with which a test checks its replay.

import { fingerprint } from '../../../core/hashing/fingerprint.js';

const DIGITS = 12;
const WORD = 2 ** 32;

/**
 * A running hash of what the applications of a network do and experience. Unlike the engine's `Digest`, it does not
 * cover packets, so it is cheap enough for every network. It is not cryptographic.
 */
export class RunDigest {
  private actions = 0;
  /** Deliveries have their own hash, because the moment at which a client reports them can depend on its log lines. */
  private deliveries = 0;

  /** Adds a send, a fault or a change at a network time in milliseconds. */
  add(at: number, description: string, payloadHash = 0): void {
    this.actions = mixEvent(this.actions, at, description, payloadHash);
  }

  addDelivery(at: number, description: string, payloadHash: number): void {
    this.deliveries = mixEvent(this.deliveries, at, description, payloadHash);
  }

  hex(): string {
    return mix(this.actions, '', this.deliveries).toString(16).padStart(DIGITS, '0').slice(-DIGITS);
  }
}

function mixEvent(state: number, at: number, description: string, payloadHash: number): number {
  return mix(mix(state, description, Math.round(at * 1_000)), '', payloadHash);
}

/** Combines a text and a non-negative integer with a 53-bit state. */
function mix(state: number, text: string, value: number): number {
  return fingerprint(text, (state / WORD) ^ (value / WORD), state ^ value);
}

/** Returns the notice for a replay whose digest differs from the digest of the original run. */
export function describeDivergence(digest: string, expected: string): string {
  return [
    `this replay differs from the original run (digest ${digest}, expected ${expected}). The usual causes are:`,
    '  - a change to the program, the test or the version of Peerster, which is expected after a fix',
    '  - iteration over a set or a map whose order varies between runs, also inside a library',
    '    (in Python, set PYTHONHASHSEED=0 for both the search and the replay)',
    '  - unseeded randomness or the wall clock, also inside a library, for example in an election timer',
    '  - threads, goroutines or timers that run outside the event loop',
  ].join('\n');
}
