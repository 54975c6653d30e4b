import { fingerprint } from '../../../core/hashing/fingerprint.js';
import type { Random } from '../../../core/protocol/random.js';
import { PairTable } from './pair-table.js';

/** A source of uniform random numbers for the rules of links: a generator, or numbers that belong to each datagram. */
export interface RandomSource {
  /** A 32-bit integer, 0 to 2³²−1. */
  next(): number;
  /** An integer, 0 to n−1. */
  below(n: number): number;
  /** True with the given probability. */
  chance(probability: number): boolean;
  /** An independent source. */
  fork(name: string): RandomSource;
}

/**
 * The random numbers of a fault: one for each datagram on each link, whatever else happens in the network. Until the next datagram it is the same:
 * a rule that needs two numbers for one forks.
 */
export class LinkRandom implements RandomSource {
  private readonly key0: number;
  private readonly key1: number;

  /** `random`: of this fault alone. */
  constructor(
    private readonly random: Random,
    private readonly datagram: CurrentDatagram,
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
 * A random 32-bit integer, with a sign, that depends on four words and nothing else: the second word of Threefry-2x32 with 13 rounds (Salmon et al. 2011,
 * "Parallel random numbers: as easy as 1, 2, 3"), the fewest with which it passes all of BigCrush. Neighboring counters and neighboring keys
 * give independent numbers. It has no multiplication, which 32-bit words in this language would make slow.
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

/** Odd: so each receiver makes another link of the same sender, and the way back is another link. */
const TO_MULTIPLIER = 0x9e3779b1;

/**
 * The datagram whose way over a link is being decided, as four words. They depend on the names of the link's ends and on the datagrams before it on this link
 * in this direction: other links, and nodes that join or are missing, do not change them.
 */
export class CurrentDatagram {
  /** The link and its direction. */
  link0 = 0;
  link1 = 0;
  /** Which datagram it is on the link since the network began, from 1. */
  number = 0;
  /** Which of its copies is asked about; 1: itself. */
  copy = 0;
  private readonly counts = new PairTable(1);
  /** Two words for each node, made of its name. */
  private readonly names: number[] = [];

  /** Nodes are numbered in the order in which they join. */
  addNode(name: string): void {
    const hash = fingerprint(name);
    this.names.push(hash | 0, (hash / 4_294_967_296) | 0);
  }

  /** The next datagram leaves. */
  begin(from: number, to: number): void {
    const { counts, names } = this;
    const at = counts.offsetOf(from, to);
    this.number = (counts.values[at]! += 1) | 0;
    this.copy = 0;
    this.link0 = ((names[2 * from] as number) + Math.imul(names[2 * to] as number, TO_MULTIPLIER)) | 0;
    this.link1 = ((names[2 * from + 1] as number) + Math.imul(names[2 * to + 1] as number, TO_MULTIPLIER)) | 0;
  }
}
