/** Words of a cell: the two nodes, and the number of their pair, from 1. 0: the cell is free. */
const CELL = 3;
/** Odd, so that no two first nodes are the same after it. */
const FROM_MULTIPLIER = 0x85ebca6b;
/** 2³² over the golden ratio: neighboring numbers land far apart (Knuth, "multiplicative hashing"). */
const GOLDEN = 0x9e3779b1;

/**
 * Some numbers for each directed pair of nodes that was ever asked for, all 0 at first. It is asked for every datagram, and so is one hash table with
 * open addressing: a Map for each node takes five steps through memory, and one Map of all pairs would end at 2²⁴.
 */
export class PairTable {
  /** The numbers of all pairs; a pair's begin at its `offsetOf`. */
  readonly values: number[] = [];
  /** How many pairs there are. */
  size = 0;
  /** 2 to the power of `bits` of them, at most three quarters taken. */
  private cells = new Int32Array(CELL << 4);
  private bits = 4;

  /** `width`: how many numbers a pair has. */
  constructor(private readonly width: number) {}

  /** Where the numbers of a pair begin; they are there from now on. */
  offsetOf(from: number, to: number): number {
    const at = this.find(from, to);
    return ((this.cells[at + 2] || this.add(at, from, to)) - 1) * this.width;
  }

  /** Where the cell of a pair begins, or the free one that it would take. */
  private find(from: number, to: number): number {
    const { cells } = this;
    let at = CELL * (Math.imul(Math.imul(from, FROM_MULTIPLIER) ^ to, GOLDEN) >>> (32 - this.bits));
    while (cells[at + 2] !== 0 && (cells[at] !== from || cells[at + 1] !== to))
      at = at + CELL < cells.length ? at + CELL : 0;
    return at;
  }

  /** Returns the number of the new pair. */
  private add(at: number, from: number, to: number): number {
    this.fill(at, from, to, ++this.size);
    for (let i = 0; i < this.width; i++) this.values.push(0);
    if (this.size > 0.75 * 2 ** this.bits) this.grow();
    return this.size;
  }

  private grow(): void {
    const old = this.cells;
    this.cells = new Int32Array(2 * old.length);
    this.bits++;
    for (let at = 0; at < old.length; at += CELL) {
      const [from, to, number] = [old[at] as number, old[at + 1] as number, old[at + 2] as number];
      if (number !== 0) this.fill(this.find(from, to), from, to, number);
    }
  }

  private fill(at: number, from: number, to: number, number: number): void {
    this.cells[at] = from;
    this.cells[at + 1] = to;
    this.cells[at + 2] = number;
  }
}
