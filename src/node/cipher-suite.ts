// The cryptographic primitives of encrypted clusters, implemented with node:crypto.

import {
  createCipheriv,
  createDecipheriv,
  createHmac,
  createSecretKey,
  hkdfSync,
  type KeyObject,
  randomBytes,
} from 'node:crypto';
import { type Aead, type CipherSuite, CLUSTER_KEY_BYTES, TAG_BYTES } from '../wire/encryption/cipher-suite.js';

/** AES-256-GCM, HKDF-SHA-256, HMAC-SHA-256 and the operating system's secure random numbers. */
export const NODE_CIPHER_SUITE: CipherSuite = {
  randomBytes: (length) => randomBytes(length),
  deriveKey: (secret, salt, info) => new Uint8Array(hkdfSync('sha256', secret, salt, info, CLUSTER_KEY_BYTES)),
  mac: (key, message) => createHmac('sha256', key).update(message).digest().subarray(0, TAG_BYTES),
  createAead: (key) => new AesGcm(createSecretKey(key)),
};

const GCM_OPTIONS = { authTagLength: TAG_BYTES };
/** All ciphers share this buffer, because node:crypto copies the nonce. */
const nonce = Buffer.alloc(12);

function nonceOf(counter: number): Uint8Array {
  nonce.writeUIntBE(counter, 6, 6);
  return nonce;
}

class AesGcm implements Aead {
  constructor(private readonly key: KeyObject) {}

  seal(counter: number, plaintext: Uint8Array, datagram: Uint8Array, headerBytes: number): void {
    const cipher = createCipheriv('aes-256-gcm', this.key, nonceOf(counter), GCM_OPTIONS);
    cipher.setAAD(datagram.subarray(0, headerBytes));
    datagram.set(cipher.update(plaintext), headerBytes);
    cipher.final();
    datagram.set(cipher.getAuthTag(), headerBytes + plaintext.length);
  }

  open(counter: number, datagram: Uint8Array, headerBytes: number): Uint8Array | undefined {
    const decipher = createDecipheriv('aes-256-gcm', this.key, nonceOf(counter), GCM_OPTIONS);
    decipher.setAAD(datagram.subarray(0, headerBytes));
    decipher.setAuthTag(datagram.subarray(-TAG_BYTES));
    const plaintext = decipher.update(datagram.subarray(headerBytes, -TAG_BYTES));
    try {
      decipher.final();
      return plaintext;
    } catch {
      // node:crypto reports a wrong tag only by throwing.
      return undefined;
    }
  }
}
