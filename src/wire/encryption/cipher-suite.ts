// The cryptographic primitives that a host injects into the encryption layer, which has no randomness of its own.

import { invalidSetting } from '../../core/protocol/errors.js';

/** Size of a cluster key and of every key that is derived from it, in bytes. */
export const CLUSTER_KEY_BYTES = 32;
/** Maximum number of cluster keys. A hello with an unknown key costs the receiver one check per key. */
export const MAX_CLUSTER_KEYS = 16;
/** Size of an authentication tag, in bytes. */
export const TAG_BYTES = 16;

/** The primitives for encrypted clusters. Real nodes use node:crypto, and the emulator uses a fast substitute. */
export interface CipherSuite {
  /** Returns unpredictable bytes. A real host must use a secure source, never the node's seeded generator. */
  randomBytes(length: number): Uint8Array;
  /** Derives a key of `CLUSTER_KEY_BYTES` bytes with HKDF-SHA-256 (RFC 5869). */
  deriveKey(secret: Uint8Array, salt: Uint8Array, info: Uint8Array): Uint8Array;
  /** Returns the first `TAG_BYTES` bytes of the HMAC-SHA-256 of `message`. */
  mac(key: Uint8Array, message: Uint8Array): Uint8Array;
  /** Returns the AES-256-GCM cipher for a key. */
  createAead(key: Uint8Array): Aead;
}

/** Authenticated encryption with one key. The nonce is `counter` as a 96-bit big-endian integer. */
export interface Aead {
  /**
   * Encrypts `plaintext` and writes the ciphertext and the tag to `datagram`, after its first `headerBytes` bytes.
   * The tag also covers those bytes. A counter must never be used twice.
   */
  seal(counter: number, plaintext: Uint8Array, datagram: Uint8Array, headerBytes: number): void;
  /** Returns the plaintext of a sealed datagram, or undefined if the datagram is not authentic. */
  open(counter: number, datagram: Uint8Array, headerBytes: number): Uint8Array | undefined;
}

/** The configuration of a node in an encrypted cluster. */
export interface EncryptionOptions {
  /** The cluster keys. The node encrypts with the first key and accepts all of them. */
  readonly keys: readonly Uint8Array[];
  readonly crypto: CipherSuite;
}

/** Throws INVALID_SETTING unless `keys` has 1 to `MAX_CLUSTER_KEYS` keys of the right size. */
export function validateClusterKeys(keys: readonly Uint8Array[]): void {
  if (keys.length === 0 || keys.length > MAX_CLUSTER_KEYS)
    throw invalidSetting(`invalid number of cluster keys (${keys.length}): must be between 1 and ${MAX_CLUSTER_KEYS}`);
  const index = keys.findIndex((key) => !(key instanceof Uint8Array) || key.length !== CLUSTER_KEY_BYTES);
  if (index >= 0) throw invalidSetting(`invalid cluster key ${index + 1}: must be exactly ${CLUSTER_KEY_BYTES} bytes`);
}
