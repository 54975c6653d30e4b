// A compact hash table that stores per-link state, keyed by an ordered pair of node indexes.

/**
 * Number of words in a slot: the two node indexes and the 1-based number of the pair. A pair number of 0 marks an empty
 * slot.
 */
const SLOT_WORDS = 3;
/** Hash multiplier for the first node index. It is odd, so distinct indexes have distinct products. */
const FROM_MULTIPLIER = 0x85ebca6b;
/** 2³² divided by the golden ratio, which spreads consecutive keys far apart (Knuth's multiplicative hashing). */
const GOLDEN = 0x9e3779b1;

/**
 * Stores a fixed number of numeric values for each ordered pair of nodes. A pair's values are created as zeros on first
 * access.
 *
 * The table is queried for every datagram, so it uses open addressing in one typed array. A `Map` per node would need
 * five memory accesses per lookup, and a single `Map` is limited to 2²⁴ entries.
 */
export class PairTable {
  /** The values of all pairs. The values of one pair start at the index that `offsetOf` returns. */
  readonly values: number[] = [];
  /** Number of pairs in the table. */
  size = 0;
  /** The 2^`bits` hash slots, of which at most three quarters are occupied. */
  private slots = new Int32Array(SLOT_WORDS << 4);
  private bits = 4;

  /** @param width Number of values per pair. */
  constructor(private readonly width: number) {}

  /** Returns the index in `values` of a pair's first value, adding the pair if necessary. */
  offsetOf(from: number, to: number): number {
    const at = this.find(from, to);
    return ((this.slots[at + 2] || this.add(at, from, to)) - 1) * this.width;
  }

  /** Returns the index of the slot that contains a pair, or of the empty slot in which the pair would be inserted. */
  private find(from: number, to: number): number {
    const { slots: cells } = this;
    let at = SLOT_WORDS * (Math.imul(Math.imul(from, FROM_MULTIPLIER) ^ to, GOLDEN) >>> (32 - this.bits));
    while (cells[at + 2] !== 0 && (cells[at] !== from || cells[at + 1] !== to))
      at = at + SLOT_WORDS < cells.length ? at + SLOT_WORDS : 0;
    return at;
  }

  /** Inserts a pair into an empty slot and returns the pair's 1-based number. */
  private add(at: number, from: number, to: number): number {
    this.fill(at, from, to, ++this.size);
    for (let i = 0; i < this.width; i++) this.values.push(0);
    if (this.size > 0.75 * 2 ** this.bits) this.grow();
    return this.size;
  }

  private grow(): void {
    const old = this.slots;
    this.slots = new Int32Array(2 * old.length);
    this.bits++;
    for (let at = 0; at < old.length; at += SLOT_WORDS) {
      const [from, to, number] = [old[at] as number, old[at + 1] as number, old[at + 2] as number];
      if (number !== 0) this.fill(this.find(from, to), from, to, number);
    }
  }

  private fill(at: number, from: number, to: number, number: number): void {
    this.slots[at] = from;
    this.slots[at + 1] = to;
    this.slots[at + 2] = number;
  }
}
