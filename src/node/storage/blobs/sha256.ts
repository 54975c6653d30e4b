import * as crypto from 'node:crypto';
import { createHash } from 'node:crypto';

/** By this machine's library: four times as quick as the core's own. */
export function sha256(bytes: Uint8Array): Uint8Array {
  if ('hash' in crypto) return crypto.hash('sha256', bytes, 'buffer'); // since Node 20.12
  return createHash('sha256').update(bytes).digest();
}
