import { sha256 } from '../../../../core/hashing/sha256.js';

/**
 * Returns a random 128-bit hex ID as a substitute for `randomUUID` from `node:crypto`. The browser's
 * `crypto.randomUUID` is unavailable on plain HTTP origins.
 */
export function randomUUID(): string {
  return Array.from(crypto.getRandomValues(new Uint8Array(16)), (byte) => byte.toString(16).padStart(2, '0')).join('');
}

/** Returns a random integer in [0, end). `end` must be at most 2 ** 48. */
export function randomInt(end: number): number {
  const [high = 0, low = 0] = crypto.getRandomValues(new Uint32Array(2));
  return ((high & 0xffff) * 2 ** 32 + low) % end;
}

/** Supports only the form `createHash('sha256').update(text).digest('base64url')`. */
export function createHash(): { update(text: string): { digest(): string } } {
  const toBase64Url = (bytes: Uint8Array): string =>
    btoa(String.fromCodePoint(...bytes))
      .replaceAll('+', '-')
      .replaceAll('/', '_')
      .replaceAll('=', '');
  return { update: (text) => ({ digest: () => toBase64Url(sha256(new TextEncoder().encode(text))) }) };
}
