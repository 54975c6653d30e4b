/** What of `node:crypto` the emulator uses. Not `crypto.randomUUID`, which pages from http://host lack. */
export function randomUUID(): string {
  return Array.from(crypto.getRandomValues(new Uint8Array(16)), (byte) => byte.toString(16).padStart(2, '0')).join('');
}

/** A random whole number from 0 to `end`, exclusive; at most 2 ** 48. */
export function randomInt(end: number): number {
  const [high = 0, low = 0] = crypto.getRandomValues(new Uint32Array(2));
  return ((high & 0xffff) * 2 ** 32 + low) % end;
}
