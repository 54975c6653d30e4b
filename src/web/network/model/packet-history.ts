/** Datagrams that are kept: the newest so many. */
const CAPACITY = 131_072;
/** Numbers of each datagram: sender, receiver, time of sending, ms under way, color. */
export const PACKET_FIELDS = 5;
/** ms after which times are counted from a later epoch: a 32-bit float is exact to half a ms until then. */
const EPOCH_LENGTH = 4_194_304;

/** The colors of datagrams: by what they are for. */
export const PACKET_COLORS = ['rumor', 'status', 'private', 'file', 'search'] as const;
export type PacketColor = (typeof PACKET_COLORS)[number];

export interface Packet {
  readonly from: number;
  readonly to: number;
  /** ms of the network's time. */
  readonly at: number;
  /** ms under way. */
  readonly duration: number;
  readonly color: PacketColor;
  readonly isLost: boolean;
}

/** A range of places in the ring buffer. */
export interface Range {
  readonly first: number;
  readonly count: number;
}

/** The last datagrams of a network in the order in which they were sent, as numbers for the graphics card. Its size never changes. */
export class PacketHistory {
  readonly data = new Float32Array(CAPACITY * PACKET_FIELDS);
  /** ms of the network's time from which the times in `data` count. */
  epoch = 0;
  /** Datagrams ever added. */
  end = 0;
  /** What datagrams there have been. */
  readonly seen = new Set<PacketColor>();
  private longest = 0;

  get oldest(): number {
    return Math.max(0, this.end - CAPACITY);
  }

  add({ from, to, at, duration, color, isLost }: Packet): void {
    if (at - this.epoch > EPOCH_LENGTH) this.startEpoch(at - EPOCH_LENGTH / 2);
    this.longest = Math.max(this.longest, duration);
    this.seen.add(color);
    const look = PACKET_COLORS.indexOf(color) + (isLost ? PACKET_COLORS.length : 0);
    this.data.set([from, to, at - this.epoch, duration, look], (this.end++ % CAPACITY) * PACKET_FIELDS);
  }

  /** Where the datagrams are that were under way at a time, and some others. `shortest`: the least ms for which one is shown. */
  underWay(at: number, shortest: number): Range[] {
    const first = this.firstSince(at - Math.max(this.longest, shortest));
    return this.toRanges(first, this.firstSince(at));
  }

  /** Datagrams sent from one time to another, both included, as far as they are kept. */
  countBetween(from: number, until: number): number {
    return this.firstSince(until + 1) - this.firstSince(from);
  }

  /** The places of datagrams from number `first` up to `end`: two ranges where the ring begins anew between them. */
  toRanges(first: number, end: number): Range[] {
    const [start, count] = [first % CAPACITY, Math.max(0, end - first)];
    const before = Math.min(count, CAPACITY - start);
    return [
      { first: start, count: before },
      { first: 0, count: count - before },
    ].filter((range) => range.count > 0);
  }

  /** The number of the first datagram sent at a time or later. */
  private firstSince(at: number): number {
    let [low, high] = [this.oldest, this.end];
    while (low < high) {
      const middle = Math.floor((low + high) / 2);
      if (this.sentAt(middle) < at) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  private sentAt(number: number): number {
    return (this.data[(number % CAPACITY) * PACKET_FIELDS + 2] as number) + this.epoch;
  }

  private startEpoch(epoch: number): void {
    const shift = epoch - this.epoch;
    for (let place = 2; place < this.data.length; place += PACKET_FIELDS) (this.data[place] as number) -= shift;
    this.epoch = epoch;
  }
}
