import { createCipheriv, createHash } from 'node:crypto';

/** Returns `length` pseudorandom bytes that are determined by the seed. */
export function seededBytes(length: number, seed = 1): Uint8Array {
  const key = Buffer.alloc(16);
  key.writeUInt32BE(seed);
  return new Uint8Array(createCipheriv('aes-128-ctr', key, Buffer.alloc(16)).update(Buffer.alloc(length)));
}

/** Computes SHA-256 with Node.js's crypto module, independently of the implementation under test. */
export function nativeSha256(bytes: Uint8Array): Uint8Array {
  return createHash('sha256').update(bytes).digest();
}

/** Returns the hex-encoded metahash of a file of up to 2 MiB, computed as the EPFL course's programs compute it. */
export function courseMetahash(bytes: Uint8Array): string {
  const chunks = Array.from({ length: Math.ceil(bytes.length / 8_192) }, (_, at) =>
    bytes.subarray(at * 8_192, (at + 1) * 8_192),
  );
  return Buffer.from(nativeSha256(Buffer.concat(chunks.map(nativeSha256)))).toString('hex');
}

export function isEqual(a: Uint8Array | undefined, b: Uint8Array): boolean {
  return a !== undefined && Buffer.compare(a, b) === 0;
}
