// A fast substitute for the cryptography of encrypted clusters. Browsers offer AES-GCM only asynchronously, and a
// secure random source would make runs differ.
//
// The substitute is not secure. It scrambles the payload and detects a wrong key and corruption, so handshakes,
// datagram sizes and drop reasons are the same as with the real cipher.

import { bytesEqual } from '../../../core/hashing/hash.js';
import { sha256 } from '../../../core/hashing/sha256.js';
import type { SecureRandom } from '../../../core/protocol/random.js';
import {
  type Aead,
  CLUSTER_KEY_BYTES,
  type EncryptionOptions,
  TAG_BYTES,
} from '../../../wire/encryption/cipher-suite.js';
import { readUint32, writeUint32 } from '../../../wire/encryption/format.js';
import { allocateDatagram } from '../../../wire/slab.js';

const KEYS = [new Uint8Array(CLUSTER_KEY_BYTES)];

/** Returns the encryption options of an emulated node. `random` must differ between the starts of a node. */
export function emulateEncryption(random: SecureRandom): EncryptionOptions {
  return {
    keys: KEYS,
    crypto: {
      randomBytes: (length) => Uint8Array.from({ length }, () => random.below(256)),
      deriveKey: (secret, salt, info) => sha256.create().update(secret).update(salt).update(info).digest(),
      mac: (key, message) => sha256.create().update(key).update(message).digest().subarray(0, TAG_BYTES),
      createAead: (key) => new Scrambler(readUint32(key, 0) | 0),
    },
  };
}

const expectedTag = new Uint8Array(TAG_BYTES);

/** An insecure stand-in for AES-GCM. It scrambles the payload and appends a keyed FNV-1a checksum. */
class Scrambler implements Aead {
  constructor(private readonly key: number) {}

  seal(counter: number, plaintext: Uint8Array, datagram: Uint8Array, headerBytes: number): void {
    this.scramble(counter, plaintext, 0, datagram, headerBytes, plaintext.length);
    this.writeTag(datagram, datagram, datagram.length - TAG_BYTES);
  }

  open(counter: number, datagram: Uint8Array, headerBytes: number): Uint8Array | undefined {
    this.writeTag(datagram, expectedTag, 0);
    if (!bytesEqual(expectedTag, datagram.subarray(-TAG_BYTES))) return undefined;
    const plaintext = allocateDatagram(datagram.length - headerBytes - TAG_BYTES);
    this.scramble(counter, datagram, headerBytes, plaintext, 0, plaintext.length);
    return plaintext;
  }

  private scramble(
    counter: number,
    source: Uint8Array,
    from: number,
    target: Uint8Array,
    to: number,
    length: number,
  ): void {
    let state = this.key ^ Math.imul(counter, 0x9e3779b1);
    for (let at = 0; at < length; at++) {
      state = (Math.imul(state, 1_664_525) + 1_013_904_223) | 0;
      target[to + at] = (source[from + at] as number) ^ (state >>> 24);
    }
  }

  private writeTag(datagram: Uint8Array, target: Uint8Array, offset: number): void {
    let hash = this.key;
    for (let at = 0; at < datagram.length - TAG_BYTES; at++)
      hash = Math.imul(hash ^ (datagram[at] as number), 0x01000193);
    for (let at = 0; at < TAG_BYTES; at += 4) writeUint32(target, offset + at, (hash = Math.imul(hash, 0x9e3779b1)));
  }
}
