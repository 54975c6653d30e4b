// CRC-32 for the records of the log. Emulated disks also run in browsers, so this file cannot import `node:zlib`.

import CRC32 from 'crc-32';

/** Computes the same checksum as `zlib.crc32` in plain JavaScript. */
export function portableCrc32(bytes: Uint8Array, seed: number): number {
  return CRC32.buf(bytes, seed) >>> 0;
}

const nativeCrc32 = globalThis.process?.getBuiltinModule?.('node:zlib').crc32 ?? portableCrc32;

/** Length from which zlib's speed makes up for the fixed cost of a native call. */
const MIN_NATIVE_BYTES = 256;

/** Computes a CRC-32. The seed must be an unsigned 32-bit integer. */
export function crc32(bytes: Uint8Array, seed: number): number {
  return bytes.length < MIN_NATIVE_BYTES ? portableCrc32(bytes, seed) : nativeCrc32(bytes, seed);
}
