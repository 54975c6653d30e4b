// The interfaces through which engines ask how a link delays, drops, duplicates or corrupts a datagram.

/**
 * Decides what happens to each datagram at the moment it is sent. Engines call `extraCopies` first and then call the
 * other methods for the original and for each duplicate. Nodes are identified by index. Times are in milliseconds of
 * network time, with microsecond precision. The answers can change during a run as faults start and end.
 */
export interface LinkBehavior {
  /** Returns the number of duplicates of the next datagram to send in addition to the original. */
  extraCopies(from: number, to: number, now: number): number;
  /** Returns the transit time of one copy, in milliseconds, or `DROP` if the copy is lost. */
  transitTime(from: number, to: number, bytes: number, now: number): number;
  /**
   * Returns the function that corrupts the current copy, or undefined if the copy arrives intact. The caller must apply
   * the function immediately.
   */
  changeOf(from: number, to: number, now: number): DatagramCorruptor | undefined;
}

/**
 * Returns a corrupted copy of a datagram. The input must not be modified because it may be in flight on other links.
 */
export type DatagramCorruptor = (bytes: Uint8Array) => Uint8Array;

/**
 * Returns the delay in milliseconds that a rule adds to a datagram of `bytes` bytes sent at `now`, or `DROP` if the
 * datagram is lost. The delays of several rules on a link add up. Rules receive the time and their random numbers from
 * the caller, so they work with both real sockets and emulated links.
 */
export type LinkRule = (from: number, to: number, bytes: number, now: number) => number;

/** Rounds a delay in milliseconds to the nearest microsecond. A positive delay is never rounded to 0. */
export function roundToMicroseconds(ms: number): number {
  return Number.isInteger(ms) ? ms : Math.max(1, Math.round(1_000 * ms)) / 1_000;
}

/** Result of a link rule that lets a datagram through without delay. */
export const PASS = 0;
/** Result of a link rule that drops a datagram. */
export const DROP = Number.POSITIVE_INFINITY;
