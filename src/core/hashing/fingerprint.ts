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
  high = Math.imul(high ^ (high >>> 16), 2_246_822_507) ^ Math.imul(low ^ (low >>> 13), 3_266_489_909);
  low = Math.imul(low ^ (low >>> 16), 2_246_822_507) ^ Math.imul(high ^ (high >>> 13), 3_266_489_909);
  return 4_294_967_296 * (high & 0x1f_ffff) + (low >>> 0);
}
