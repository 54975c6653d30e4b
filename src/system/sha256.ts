import * as crypto from 'node:crypto';
import { createHash } from 'node:crypto';

/** SHA-256 from node:crypto, which is faster than the portable implementation in src/core/hashing. */
export function sha256(bytes: Uint8Array): Uint8Array {
  if ('hash' in crypto) return crypto.hash('sha256', bytes, 'buffer'); // crypto.hash requires Node.js 20.12 or later.
  return createHash('sha256').update(bytes).digest();
}

/** Returns the SHA-256 hash of bytes or of UTF-8 text, in lowercase hex. */
export function sha256Hex(data: string | Uint8Array): string {
  return createHash('sha256').update(data).digest('hex');
}
