// Counter-based random numbers for link faults.
//
// Each random number is a pure function of the fault, the link's endpoints, the datagram's sequence number on that link
// and the copy number. Traffic on other links therefore never changes what happens to a datagram, which keeps a failure
// reproducible while the shrinker removes other parts of a scenario.

import { fingerprint } from '../../../core/hashing/fingerprint.js';
import type { Random } from '../../../core/protocol/random.js';
import { PairTable } from './pair-table.js';

/** A source of uniform random numbers for link rules: either a sequential generator or a `LinkRandom`. */
export interface RandomSource {
  /** Returns an unsigned 32-bit integer. */
  next(): number;
  /** Returns an integer from 0 to n − 1. */
  below(n: number): number;
  /** Returns true with the given probability. */
  chance(probability: number): boolean;
  /** Returns an independent source that is derived from this source and `name`. */
  fork(name: string): RandomSource;
}

/**
 * The source of random numbers for one fault. Each copy of each datagram on each link gets its own number, independent
 * of all other events. Repeated calls for the same copy return the same number, so a rule that needs two numbers must
 * call `fork`.
 */
export class LinkRandom implements RandomSource {
  private readonly key0: number;
  private readonly key1: number;

  /** @param random A generator that is used only by this fault. */
  constructor(
    private readonly random: Random,
    private readonly datagram: DatagramIdentity,
  ) {
    const keys = random.fork('links');
    this.key0 = keys.next() | 0;
    this.key1 = keys.next() | 0;
  }

  next(): number {
    const { link0, link1, number, copy } = this.datagram;
    return threefry((this.key0 + link0) | 0, (this.key1 + link1) | 0, number, copy) >>> 0;
  }

  below(n: number): number {
    return Math.floor((this.next() / 4_294_967_296) * n);
  }

  chance(probability: number): boolean {
    return this.next() < probability * 4_294_967_296;
  }

  fork(name: string): LinkRandom {
    return new LinkRandom(this.random.fork(name), this.datagram);
  }
}

/**
 * Returns a signed 32-bit pseudorandom integer that depends only on the four arguments.
 *
 * The result is the second word of Threefry-2x32 with 13 rounds, the fewest rounds that pass BigCrush (Salmon et al.
 * 2011, "Parallel random numbers: as easy as 1, 2, 3"). Adjacent counters and adjacent keys give independent results.
 * Threefry needs no multiplication, which is slow for 32-bit words in JavaScript.
 */
export function threefry(key0: number, key1: number, counter0: number, counter1: number): number {
  const key2 = key0 ^ key1 ^ 0x1bd11bda;
  let a = (counter0 + key0) | 0;
  let b = (counter1 + key1) | 0;
  b = rotate(b, 13) ^ (a = (a + b) | 0);
  b = rotate(b, 15) ^ (a = (a + b) | 0);
  b = rotate(b, 26) ^ (a = (a + b) | 0);
  b = rotate(b, 6) ^ (a = (a + b) | 0);
  a = (a + key1) | 0;
  b = (b + key2 + 1) | 0;
  b = rotate(b, 17) ^ (a = (a + b) | 0);
  b = rotate(b, 29) ^ (a = (a + b) | 0);
  b = rotate(b, 16) ^ (a = (a + b) | 0);
  b = rotate(b, 24) ^ (a = (a + b) | 0);
  a = (a + key2) | 0;
  b = (b + key0 + 2) | 0;
  b = rotate(b, 13) ^ (a = (a + b) | 0);
  b = rotate(b, 15) ^ (a = (a + b) | 0);
  b = rotate(b, 26) ^ (a = (a + b) | 0);
  b = rotate(b, 6) ^ (a = (a + b) | 0);
  a = (a + key0) | 0;
  b = (b + key1 + 3) | 0;
  return rotate(b, 17) ^ (a + b);
}

function rotate(word: number, bits: number): number {
  return (word << bits) | (word >>> (32 - bits));
}

/**
 * Multiplier for the receiver's hash. It is odd so that different receivers give different link keys, and it makes the
 * two directions of a link differ.
 */
const TO_MULTIPLIER = 0x9e3779b1;

/**
 * Identifies the datagram that is being processed with four 32-bit words. The words depend only on the names of the
 * link's endpoints and on the earlier datagrams in the same direction, so other links and nodes do not affect them.
 */
export class DatagramIdentity {
  /** First word of the hash that identifies the directed link. `link1` is the second word. */
  link0 = 0;
  link1 = 0;
  /** Sequence number of the datagram on its directed link, starting at 1. */
  number = 0;
  /** Number of the copy that is being processed. The original datagram is copy 1. */
  copy = 0;
  private readonly counts = new PairTable(1);
  /** The hash of each node's name, stored as two 32-bit words per node. */
  private readonly names: number[] = [];

  /** Registers a node. Nodes are numbered in registration order. */
  addNode(name: string): void {
    const hash = fingerprint(name);
    this.names.push(hash | 0, (hash / 4_294_967_296) | 0);
  }

  /** Advances to the next datagram on the given directed link. */
  begin(from: number, to: number): void {
    const { counts, names } = this;
    const at = counts.offsetOf(from, to);
    this.number = (counts.values[at]! += 1) | 0;
    this.copy = 0;
    this.link0 = ((names[2 * from] as number) + Math.imul(names[2 * to] as number, TO_MULTIPLIER)) | 0;
    this.link1 = ((names[2 * from + 1] as number) + Math.imul(names[2 * to + 1] as number, TO_MULTIPLIER)) | 0;
  }
}
