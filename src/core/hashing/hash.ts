/** Size of a SHA-256 hash, in bytes. */
export const HASH_BYTES = 32;

/** Character codes of the hex digits 0 to f. */
const DIGITS = Array.from('0123456789abcdef', (digit) => digit.charCodeAt(0));
/** Scratch buffer for the character codes of the hash that `toHex` is converting. */
const codes = new Array<number>(2 * HASH_BYTES).fill(0);

/** Returns the bytes in lowercase hex. Maps use this form of a hash as their key. */
export function toHex(hash: Uint8Array): string {
  if (hash.length !== HASH_BYTES) return Array.from(hash, (byte) => byte.toString(16).padStart(2, '0')).join('');
  for (let index = 0; index < HASH_BYTES; index++) {
    const byte = hash[index] as number;
    codes[2 * index] = DIGITS[byte >>> 4] as number;
    codes[2 * index + 1] = DIGITS[byte & 15] as number;
  }
  // Build the string in one call. Concatenating digit pairs is twice as slow and produces a slower map key.
  return String.fromCharCode(...codes);
}

export function bytesEqual(a: Uint8Array, b: Uint8Array): boolean {
  if (a.length !== b.length) return false;
  for (let index = 0; index < a.length; index++) if (a[index] !== b[index]) return false;
  return true;
}

/** Parses a SHA-256 hash. Returns undefined unless `text` consists of exactly 64 hex digits. */
export function fromHex(text: string): Uint8Array | undefined {
  if (!/^[0-9a-fA-F]{64}$/.test(text)) return undefined;
  return Uint8Array.from({ length: HASH_BYTES }, (_, index) =>
    Number.parseInt(text.slice(2 * index, 2 * index + 2), 16),
  );
}
