// CRC-32 for the records of the log. Emulated disks also run in browsers, so this file cannot import `node:zlib`.

import CRC32 from 'crc-32';

/** Computes the same checksum as `zlib.crc32` in plain JavaScript. */
export function portableCrc32(bytes: Uint8Array, seed: number): number {
  return CRC32.buf(bytes, seed) >>> 0;
}

/** Computes a CRC-32, with zlib if it is available. The seed must be an unsigned 32-bit integer. */
export const crc32: typeof portableCrc32 = globalThis.process?.getBuiltinModule?.('node:zlib').crc32 ?? portableCrc32;
