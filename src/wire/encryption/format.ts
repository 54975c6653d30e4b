// The layout of the datagrams in an encrypted cluster. See "Encryption" in docs/reference/extensions.md.
//
//   hello:         0x07 0x02 | name length | cluster name | initiator's nonce | padding | MAC
//   hello reply:   0x07 0x03 | responder's nonce | cookie | address digest | MAC
//   confirmation:  0x07 0x04 | responder's nonce | initiator's nonce | cookie | recovery flag | counter | tag | MAC
//   data:          0x07 0x05 | session ID | counter | encrypted GossipPacket | tag
//
// A nonce consists of 16 fresh random bytes and the 8 random bytes that identify the sender's process. Its first four
// bytes are the ID under which its sender stores the session.

import { TAG_BYTES } from './cipher-suite.js';

/** The format byte of each kind of datagram. */
export const EncryptedFormat = { hello: 2, helloReply: 3, confirmation: 4, data: 5 } as const;

/** Size of the marker and the format byte. */
export const PREFIX_BYTES = 2;
export const FRESH_BYTES = 16;
export const PROCESS_ID_BYTES = 8;
export const NONCE_BYTES = FRESH_BYTES + PROCESS_ID_BYTES;
export const COOKIE_BYTES = TAG_BYTES;
export const ADDRESS_DIGEST_BYTES = 8;
export const COUNTER_BYTES = 4;
const SESSION_ID_BYTES = 4;

const HELLO_REPLY_BYTES = PREFIX_BYTES + NONCE_BYTES + COOKIE_BYTES + ADDRESS_DIGEST_BYTES + TAG_BYTES;
/** Size of a hello without its cluster header. With the shortest header, a hello is as large as its reply. */
export const HELLO_BODY_BYTES = HELLO_REPLY_BYTES - 4;
export const CONFIRMATION_HEADER_BYTES = PREFIX_BYTES + 2 * NONCE_BYTES + COOKIE_BYTES + 1 + COUNTER_BYTES;
const CONFIRMATION_BYTES = CONFIRMATION_HEADER_BYTES + 2 * TAG_BYTES;
export const DATA_HEADER_BYTES = PREFIX_BYTES + SESSION_ID_BYTES + COUNTER_BYTES;
/** Number of bytes that encryption adds to a packet. An encrypted packet has no envelope. */
export const ENCRYPTION_OVERHEAD_BYTES = DATA_HEADER_BYTES + TAG_BYTES;

/** The kinds of datagram. An acknowledgment is a data datagram without a packet. */
export type EncryptedKind = keyof typeof EncryptedFormat | 'acknowledgment';

/** Returns whether a datagram that starts with the cluster marker has one of the formats without a cluster name. */
export function followsHello(datagram: Uint8Array): boolean {
  const format = datagram[1] ?? 0;
  return format > EncryptedFormat.hello && format <= EncryptedFormat.data;
}

/**
 * Returns the kind of a datagram that starts with the cluster marker, or undefined if the datagram has another format
 * or an impossible size.
 */
export function kindByFormat(datagram: Uint8Array): EncryptedKind | undefined {
  const { length } = datagram;
  switch (datagram[1] ?? 0) {
    case EncryptedFormat.hello:
      return length === PREFIX_BYTES + 1 + (datagram[PREFIX_BYTES] ?? 0) + HELLO_BODY_BYTES ? 'hello' : undefined;
    case EncryptedFormat.helloReply:
      return length === HELLO_REPLY_BYTES ? 'helloReply' : undefined;
    case EncryptedFormat.confirmation:
      return length === CONFIRMATION_BYTES ? 'confirmation' : undefined;
    case EncryptedFormat.data:
      if (length < ENCRYPTION_OVERHEAD_BYTES) return undefined;
      return length === ENCRYPTION_OVERHEAD_BYTES ? 'acknowledgment' : 'data';
    default:
      return undefined;
  }
}

/** Reads a session ID or a counter, which is an unsigned 32-bit big-endian integer. */
export function readUint32(bytes: Uint8Array, offset: number): number {
  let value = 0;
  for (let at = offset; at < offset + 4; at++) value = value * 256 + (bytes[at] as number);
  return value;
}

export function writeUint32(bytes: Uint8Array, offset: number, value: number): void {
  for (let at = 0; at < 4; at++) bytes[offset + at] = value >>> (24 - 8 * at);
}
