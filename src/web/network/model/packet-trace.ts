// A ring buffer of recent packets. The packets are stored as 32-bit floats so that the buffer can be uploaded directly
// to the GPU. Packets are added in order of send time, which allows binary search.

/** Maximum number of packets to retain. New packets overwrite the oldest. */
const CAPACITY = 131_072;
/** Number of floats per packet: sender, receiver, send time, transit time and color. */
export const FLOATS_PER_PACKET = 5;
/** Maximum offset from the epoch, in milliseconds. Up to this value, a 32-bit float is accurate to 0.5 ms. */
const MAX_EPOCH_OFFSET_MS = 4_194_304;

/** Packet categories, each of which is drawn in its own color. */
export const PACKET_COLORS = ['rumor', 'status', 'private', 'file', 'search'] as const;
export type PacketColor = (typeof PACKET_COLORS)[number];

export interface DisplayedPacket {
  readonly from: number;
  readonly to: number;
  /** Send time, in milliseconds of network time. */
  readonly at: number;
  /** Transit time, in milliseconds. */
  readonly duration: number;
  readonly color: PacketColor;
  readonly isLost: boolean;
}

/** A contiguous range of slots in the ring buffer. */
export interface BufferRange {
  readonly first: number;
  readonly count: number;
}

/** Fixed-size ring buffer of a network's most recent packets, ordered by send time. */
export class PacketTrace {
  readonly data = new Float32Array(CAPACITY * FLOATS_PER_PACKET);
  /** Reference time for the send times in `data`, in milliseconds of network time. */
  epoch = 0;
  /** Total number of packets added so far. */
  end = 0;
  /** The packet categories that have occurred so far. */
  readonly seenColors = new Set<PacketColor>();
  private maxDuration = 0;

  get oldest(): number {
    return Math.max(0, this.end - CAPACITY);
  }

  add({ from, to, at, duration, color, isLost }: DisplayedPacket): void {
    if (at - this.epoch > MAX_EPOCH_OFFSET_MS) this.startEpoch(at - MAX_EPOCH_OFFSET_MS / 2);
    this.maxDuration = Math.max(this.maxDuration, duration);
    this.seenColors.add(color);
    const colorCode = PACKET_COLORS.indexOf(color) + (isLost ? PACKET_COLORS.length : 0);
    this.data.set([from, to, at - this.epoch, duration, colorCode], (this.end++ % CAPACITY) * FLOATS_PER_PACKET);
  }

  /**
   * Returns buffer ranges that contain all packets in flight at time `at`, and possibly some that have already arrived.
   *
   * @param minDuration Minimum time for which a packet is displayed, in milliseconds of network time.
   */
  inFlight(at: number, minDuration: number): BufferRange[] {
    const first = this.firstSince(at - Math.max(this.maxDuration, minDuration));
    return this.toRanges(first, this.firstSince(at));
  }

  /** Converts the sequence numbers [first, end) to buffer ranges. Returns two ranges if the buffer wraps around. */
  toRanges(first: number, end: number): BufferRange[] {
    const [start, count] = [first % CAPACITY, Math.max(0, end - first)];
    const before = Math.min(count, CAPACITY - start);
    return [
      { first: start, count: before },
      { first: 0, count: count - before },
    ].filter((range) => range.count > 0);
  }

  /** Returns the sequence number of the first retained packet that was sent at or after the given time. */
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
    return (this.data[(number % CAPACITY) * FLOATS_PER_PACKET + 2] as number) + this.epoch;
  }

  private startEpoch(epoch: number): void {
    const shift = epoch - this.epoch;
    for (let index = 2; index < this.data.length; index += FLOATS_PER_PACKET) (this.data[index] as number) -= shift;
    this.epoch = epoch;
  }
}
