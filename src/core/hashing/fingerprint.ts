/**
 * Returns a 53-bit non-cryptographic hash of a string (bryc's cyrb53, which combines two multiplicative hashes).
 *
 * Two random strings collide with a probability of about 1 in 10¹⁶, but an attacker can construct collisions. Use this
 * hash only if a collision gives an attacker no new power.
 *
 * @param highSeed Unsigned 32-bit seed for the high word.
 * @param lowSeed Unsigned 32-bit seed for the low word.
 */
export function fingerprint(text: string, highSeed = 0, lowSeed = 0): number {
  let high = 0xdeadbeef ^ highSeed;
  let low = 0x41c6ce57 ^ lowSeed;
  for (let index = 0; index < text.length; index++) {
    const unit = text.charCodeAt(index);
    high = Math.imul(high ^ unit, 2_654_435_761);
    low = Math.imul(low ^ unit, 1_597_334_677);
  }
  return finish(high, low);
}

/** Like `fingerprint`, but hashes bytes, four at a time. The result differs from that of any encoding as a string. */
export function fingerprintBytes(bytes: Uint8Array, highSeed = 0, lowSeed = 0): number {
  const { length } = bytes;
  let high = 0x41c6ce57 ^ highSeed;
  let low = Math.imul(0xdeadbeef ^ lowSeed, 1_597_334_677) ^ length;
  let at = 0;
  for (; at + 4 <= length; at += 4) {
    const word =
      (bytes[at] as number) |
      ((bytes[at + 1] as number) << 8) |
      ((bytes[at + 2] as number) << 16) |
      ((bytes[at + 3] as number) << 24);
    high = Math.imul(high ^ word, 2_654_435_761);
    low = Math.imul(low ^ word, 1_597_334_677);
    // A multiplication only carries changes upward, so changes in the top bits of two words could otherwise cancel out.
    high ^= high >>> 15;
    low ^= low >>> 13;
  }
  for (; at < length; at++) {
    high = Math.imul(high ^ (bytes[at] as number), 2_654_435_761);
    low = Math.imul(low ^ (bytes[at] as number), 1_597_334_677);
  }
  return finish(high, low);
}

function finish(highState: number, lowState: number): number {
  let high = highState;
  let low = lowState;
  high = Math.imul(high ^ (high >>> 16), 2_246_822_507) ^ Math.imul(low ^ (low >>> 13), 3_266_489_909);
  low = Math.imul(low ^ (low >>> 16), 2_246_822_507) ^ Math.imul(high ^ (high >>> 13), 3_266_489_909);
  return 4_294_967_296 * (high & 0x1f_ffff) + (low >>> 0);
}
