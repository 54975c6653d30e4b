// The receiving end of a sender's numbered packets (see delivery/sender/packet-sequence.ts): a sliding bitmap, as in
// RFC 4303, section 3.4.3. A number far outside the window means that the neighbor has started a new sequence.

import { type IdRange, MAX_CHECKPOINT_RANGES } from '../protocol/packet.js';

/** Maximum number of consecutive sequence numbers that one sender may have in use. */
export const SEQUENCE_WINDOW = 1_024;

/** The sequence numbers that have recently arrived from one neighbor. */
export class ReceivedPackets {
  private highest = 0;
  /** Bit n is set if the number `highest - n` has arrived. */
  private bits = 0n;

  /** Records a number. Returns false if it has arrived before. */
  add(sequence: number): boolean {
    const advance = sequence - this.highest;
    const isNewSequence = Math.abs(advance) >= SEQUENCE_WINDOW;
    if (isNewSequence || advance > 0) {
      this.bits = isNewSequence ? 0n : BigInt.asUintN(SEQUENCE_WINDOW, this.bits << BigInt(advance));
      this.highest = sequence;
    }
    const before = this.bits;
    this.bits |= 1n << BigInt(this.highest - sequence);
    return this.bits !== before;
  }

  /** Returns the received parts of a range in ascending order, as far as they fit in a report. */
  list({ from, to }: IdRange): IdRange[] {
    const digits = this.bits.toString(2);
    const lowest = this.highest - digits.length + 1;
    return Array.from(digits.matchAll(/1+/g), ({ index, 0: ones }) => ({
      from: Math.max(from, lowest + index),
      to: Math.min(to, lowest + index + ones.length),
    }))
      .filter((range) => range.from < range.to)
      .slice(0, MAX_CHECKPOINT_RANGES);
  }
}
