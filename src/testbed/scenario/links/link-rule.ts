/**
 * What links do to datagrams, asked for each as it leaves: first `extraCopies`, then for it and each of these the rest. Nodes are numbers, times
 * ms of the network's time, exact to a µs. Faults come and go while the network runs.
 */
export interface LinkBehavior {
  /** How many more copies of the next datagram arrive. */
  extraCopies(from: number, to: number, now: number): number;
  /** The ms that a copy takes, or DROP. */
  transitTime(from: number, to: number, bytes: number, now: number): number;
  /** What becomes of the bytes of this copy; to be applied at once. Undefined: it arrives as it is. */
  changeOf(from: number, to: number, now: number): ByteChange | undefined;
}

/** Makes other bytes of those that were sent, which stay as they are: they may be in flight elsewhere. */
export type ByteChange = (bytes: Uint8Array) => Uint8Array;

/**
 * What happens to a datagram of `bytes` bytes that node `from` sends to node `to` at `now` (ms): the ms that this rule adds to its
 * way, or DROP. Rules add up, so a link's behavior is made of small ones, in any order. The same rules serve real sockets and
 * emulated links, so a rule gets its time and random numbers from outside.
 */
export type LinkRule = (from: number, to: number, bytes: number, now: number) => number;

/** A time of links, ms, to the nearest µs. What takes time at all takes one at least. */
export function exactMs(ms: number): number {
  return Number.isInteger(ms) ? ms : Math.max(1, Math.round(1_000 * ms)) / 1_000;
}

/** The datagram goes on unchanged. */
export const PASS = 0;
/** The datagram is lost. */
export const DROP = Number.POSITIVE_INFINITY;
