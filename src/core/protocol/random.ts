/**
 * A source of values that must be unpredictable or unique across restarts, such as challenges, epochs and packet IDs.
 * On a real host, the source is cryptographically secure and does not depend on the seed.
 */
export type SecureRandom = Pick<Random, 'next' | 'below'>;

/** Returns a uniformly distributed integer from 0 to 2⁵³−1. */
export function drawUint53(random: SecureRandom): number {
  return random.below(2 ** 21) * 2 ** 32 + random.next();
}

/**
 * A deterministic pseudorandom number generator (xoroshiro64**, Blackman and Vigna 2018). The state is only two words,
 * so every emulated node can have its own generator. The output is not cryptographically secure.
 */
export class Random {
  private a: number;
  private b: number;

  constructor(seed: number, stream = 0) {
    this.a = mix(seed | 0);
    this.b = mix(Math.trunc(seed / 4_294_967_296) ^ mix(stream ^ 0x9e3779b9));
    if ((this.a | this.b) === 0) this.b = 1;
  }

  /** Returns a uniformly distributed integer from 0 to 2³²−1. */
  next(): number {
    const a = this.a;
    let b = this.b;
    const product = Math.imul(a, 0x9e3779bb);
    const result = Math.imul((product << 5) | (product >>> 27), 5) >>> 0;
    b ^= a;
    this.a = ((a << 26) | (a >>> 6)) ^ b ^ (b << 9);
    this.b = (b << 13) | (b >>> 19);
    return result;
  }

  /** Returns a uniformly distributed integer from 0 to `n - 1`. `n` must be between 1 and 2³². */
  below(n: number): number {
    return Math.floor((this.next() / 4_294_967_296) * n);
  }

  /** Returns true with the given probability. */
  chance(probability: number): boolean {
    return this.next() < probability * 4_294_967_296;
  }

  /** Returns a uniformly distributed number in the interval [0, 1). */
  fraction(): number {
    return this.next() / 4_294_967_296;
  }

  /**
   * Derives an independent generator from the current state and `name`, without advancing this generator. Changing a
   * name changes the results of every seeded run that uses it.
   */
  fork(name: string): Random {
    let hash = 0x811c9dc5;
    for (let i = 0; i < name.length; i++) hash = Math.imul(hash ^ name.charCodeAt(i), 0x01000193);
    return new Random(this.a ^ hash, mix(this.b ^ Math.imul(hash, 0x85ebca6b)));
  }
}

/** Mixes the bits of a 32-bit word with the MurmurHash3 finalizer. */
function mix(word: number): number {
  let h = word;
  h = Math.imul(h ^ (h >>> 16), 0x85ebca6b);
  h = Math.imul(h ^ (h >>> 13), 0xc2b2ae35);
  return h ^ (h >>> 16);
}
