// Ed25519 signatures (RFC 8032), implemented with node:crypto.

import { createPublicKey, generateKeyPairSync, type KeyObject, sign, verify } from 'node:crypto';
import type { SignatureHost } from '../wire/rumor-signatures.js';
import { sha256 } from './storage/blobs/sha256.js';

/** Signs with one node's private key and verifies the signatures of other nodes. */
export class Ed25519 implements SignatureHost {
  readonly key: Uint8Array;
  readonly sha256 = sha256;
  readonly verify = verifyEd25519;

  constructor(private readonly privateKey: KeyObject) {
    this.key = publicKeyOf(privateKey);
  }

  sign(bytes: Uint8Array): Uint8Array {
    return sign(null, bytes, this.privateKey);
  }
}

/** Cache of imported public keys. Importing a key takes about a third as long as verifying a signature. */
const publicKeys = new Map<string, KeyObject>();

/** Maximum size of the key cache. The limit is needed because an attacker can send any number of keys. */
const MAX_CACHED_KEYS = 4_096;

/** Returns whether `signature` is a valid signature of `bytes` under the public key `key`. */
export function verifyEd25519(bytes: Uint8Array, signature: Uint8Array, key: Uint8Array): boolean {
  return verify(null, bytes, importKey(key), signature);
}

function importKey(key: Uint8Array): KeyObject {
  const x = Buffer.from(key).toString('base64url');
  let cached = publicKeys.get(x);
  if (cached !== undefined) return cached;
  if (publicKeys.size >= MAX_CACHED_KEYS) publicKeys.clear();
  cached = createPublicKey({ key: { kty: 'OKP', crv: 'Ed25519', x }, format: 'jwk' });
  publicKeys.set(x, cached);
  return cached;
}

/** Generates a new Ed25519 private key. */
export function generateKey(): KeyObject {
  return generateKeyPairSync('ed25519').privateKey;
}

/** Returns the raw 32-byte public key that corresponds to a private key. */
export function publicKeyOf(privateKey: KeyObject): Uint8Array {
  const { x } = createPublicKey(privateKey).export({ format: 'jwk' });
  return new Uint8Array(Buffer.from(x as string, 'base64url'));
}
