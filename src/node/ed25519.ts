import { createPublicKey, generateKeyPairSync, type KeyObject, sign, verify } from 'node:crypto';
import type { SignatureHost } from '../wire/rumor-signatures.js';
import { sha256 } from './storage/blobs/sha256.js';

/** Ed25519 (RFC 8032) by this machine's library, with the private key of one node. */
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

/** Public keys as the library has them: making one takes a third as long as verifying a signature. Only a cache. */
const publicKeys = new Map<string, KeyObject>();

/** Anybody can invent keys. */
const MOST_KEYS = 4_096;

/** Whether the signature of these bytes was made with the private key that belongs to `key`. */
export function verifyEd25519(bytes: Uint8Array, signature: Uint8Array, key: Uint8Array): boolean {
  return verify(null, bytes, importKey(key), signature);
}

function importKey(key: Uint8Array): KeyObject {
  const x = Buffer.from(key).toString('base64url');
  let known = publicKeys.get(x);
  if (known !== undefined) return known;
  if (publicKeys.size >= MOST_KEYS) publicKeys.clear();
  known = createPublicKey({ key: { kty: 'OKP', crv: 'Ed25519', x }, format: 'jwk' });
  publicKeys.set(x, known);
  return known;
}

/** A new private key. */
export function generateKey(): KeyObject {
  return generateKeyPairSync('ed25519').privateKey;
}

/** The 32 bytes of the public key that belongs to a private one. */
export function publicKeyOf(privateKey: KeyObject): Uint8Array {
  const { x } = createPublicKey(privateKey).export({ format: 'jwk' });
  return new Uint8Array(Buffer.from(x as string, 'base64url'));
}
