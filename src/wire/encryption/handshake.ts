// Creates and verifies the three datagrams of a handshake, and derives the keys of a session. The layout is in
// format.ts, and encryption-layer.ts decides when to send each datagram.
//
// Anyone can replay a hello, so the responder keeps no session state. As in DTLS 1.3 (RFC 9147, section 5.1), the reply
// carries a cookie that the confirmation must return. The cookie is a MAC of both nonces, the initiator's address and
// the time, under a secret that never leaves the process. It is therefore useless from another address, at another
// member, after a restart and after a short time.
//
// A replayed hello yields a valid cookie, so the cookie does not show that the sender has the cluster key. Like a hello,
// a confirmation therefore ends with a MAC under the hello key.
//
// Invariants:
//
// - The responder verifies that MAC before it does any other work for a hello or a confirmation.
// - A cookie creates at most one session. A second session would have the same keys and reuse its counters.

import { concatenate } from '../../core/collections.js';
import { toHex } from '../../core/hashing/hash.js';
import { formatAddress } from '../../core/protocol/address.js';
import { VERSION_NOTICE_TYPE } from '../../core/protocol/cluster.js';
import type { Peer } from '../../core/protocol/context.js';
import type { DropReason } from '../../core/protocol/events.js';
import { LIMITS, type LimitName } from '../../core/protocol/limits.js';
import { CLUSTER_MARKER } from '../cluster-header.js';
import { type CipherSuite, CLUSTER_KEY_BYTES, TAG_BYTES } from './cipher-suite.js';
import {
  ADDRESS_DIGEST_BYTES,
  CONFIRMATION_HEADER_BYTES,
  COOKIE_BYTES,
  EncryptedFormat,
  FRESH_BYTES,
  HELLO_BODY_BYTES,
  NONCE_BYTES,
  PREFIX_BYTES,
  PROCESS_ID_BYTES,
  readUint32,
} from './format.js';
import { HelloLimiter } from './hello-limiter.js';
import { type ClusterKey, EncryptedSession } from './session.js';

/** A cookie is valid in the period in which it was issued and in the next period. In milliseconds. */
const COOKIE_PERIOD_MS = 10_000;

/** A hello that this node has created. */
export interface Hello {
  readonly key: ClusterKey;
  readonly nonce: Uint8Array;
  readonly datagram: Uint8Array;
}

/** An authentic reply to a hello. */
export interface HelloReply {
  readonly nonce: Uint8Array;
  readonly cookie: Uint8Array;
  /** Whether the responder received the hello from this node's own address, and not through a NAT or a relay. */
  readonly isDirect: boolean;
}

/** The cryptography of both roles in a handshake. Addresses are `host:port` strings. */
export class Handshaker {
  private readonly processId: Uint8Array;
  private readonly cookieSecret: Uint8Array;
  /** The sessions that were accepted recently, by ID, with the time by which each cookie has expired. Oldest first. */
  private readonly usedCookies = new Map<number, number>();
  private readonly hellos = new HelloLimiter();

  constructor(
    private readonly crypto: CipherSuite,
    private readonly cluster: string,
    private readonly ownAddress: string,
    private readonly onLimit: (name: LimitName) => void,
  ) {
    this.processId = crypto.randomBytes(PROCESS_ID_BYTES);
    this.cookieSecret = crypto.randomBytes(CLUSTER_KEY_BYTES);
  }

  importKey(secret: Uint8Array): ClusterKey {
    return { secret: Uint8Array.from(secret), helloKey: this.deriveKey(secret, new Uint8Array(0), 'hello') };
  }

  createHello(key: ClusterKey): Hello {
    const nonce = this.createNonce();
    const padding = new Uint8Array(HELLO_BODY_BYTES - NONCE_BYTES - TAG_BYTES);
    const body = concatenate([this.createHeader(EncryptedFormat.hello), nonce, padding]);
    return { key, nonce, datagram: concatenate([body, this.crypto.mac(key.helloKey, body)]) };
  }

  /** Returns the reply to a hello, or the reason for dropping the hello. */
  answerHello(hello: Uint8Array, source: Peer, keys: readonly ClusterKey[], now: number): Uint8Array | DropReason {
    const key = keys.find((each) => this.hasValidMac(hello, each, []));
    if (key === undefined) return 'wrong-key';
    const theirs = hello.subarray(-HELLO_BODY_BYTES, NONCE_BYTES - HELLO_BODY_BYTES);
    // A node that answered its own reflected hello would open a session with itself at the reflector's address.
    if (isSameSecret(theirs.subarray(FRESH_BYTES), this.processId)) return 'own-address';
    if (!this.hellos.allows(toHex(theirs.subarray(0, FRESH_BYTES)), source, now)) return 'replayed';
    const from = formatAddress(source);
    const ours = this.createNonce();
    const body = concatenate([
      [CLUSTER_MARKER, EncryptedFormat.helloReply],
      ours,
      this.cookieFor(concatenate([ours, theirs]), from, now),
      this.digestOf(from, key, theirs),
    ]);
    return concatenate([body, this.crypto.mac(key.helloKey, concatenate([body, theirs]))]);
  }

  /**
   * Returns the version notice for a hello of another protocol version, or the reason for not replying. The notice
   * states the version that this node supports (N9).
   */
  refuseHello(hello: Uint8Array, source: Peer, keys: readonly ClusterKey[], now: number): Uint8Array | DropReason {
    const notice = this.createHeader(VERSION_NOTICE_TYPE);
    const nonceAt = notice.length;
    if (hello.length < nonceAt + NONCE_BYTES + TAG_BYTES) return 'malformed';
    const key = keys.find((each) => this.hasValidMac(hello, each, []));
    if (key === undefined) return 'wrong-key';
    const nonce = hello.subarray(nonceAt, nonceAt + NONCE_BYTES);
    if (!this.hellos.allows(toHex(nonce.subarray(0, FRESH_BYTES)), source, now)) return 'replayed';
    return concatenate([notice, this.crypto.mac(key.helloKey, concatenate([notice, nonce]))]);
  }

  /** Returns whether a version notice is an authentic reply to `hello`. */
  isAuthenticNotice(notice: Uint8Array, { key, nonce }: Hello): boolean {
    return (
      notice.length >= this.createHeader(VERSION_NOTICE_TYPE).length + TAG_BYTES && this.hasValidMac(notice, key, nonce)
    );
  }

  /** Returns the contents of a reply, or undefined if the datagram is not an authentic reply to `hello`. */
  readReply(reply: Uint8Array, { key, nonce }: Hello): HelloReply | undefined {
    if (!this.hasValidMac(reply, key, nonce)) return undefined;
    const cookieAt = PREFIX_BYTES + NONCE_BYTES;
    const digest = reply.subarray(cookieAt + COOKIE_BYTES, -TAG_BYTES);
    return {
      nonce: reply.subarray(PREFIX_BYTES, cookieAt),
      cookie: reply.subarray(cookieAt, cookieAt + COOKIE_BYTES),
      isDirect: isSameSecret(digest, this.digestOf(this.ownAddress, key, nonce)),
    };
  }

  /** Returns the initiator's session, and the header with which the session must seal its confirmations. */
  confirm(hello: Hello, reply: HelloReply, isRecovery: boolean, now: number): Confirmation {
    const session = this.createSession(hello.key, hello.nonce, reply.nonce, 'initiator', now);
    session.isRecovery = isRecovery;
    const prefix = [CLUSTER_MARKER, EncryptedFormat.confirmation];
    return { session, header: concatenate([prefix, reply.nonce, hello.nonce, reply.cookie, [Number(isRecovery)]]) };
  }

  /** Returns the next confirmation. Each has a new counter, so the responder can tell a retransmission from a replay. */
  sealConfirmation({ session, header }: Confirmation): Uint8Array {
    const body = session.seal(new Uint8Array(0), header);
    return concatenate([body, this.crypto.mac(session.parameters.key.helloKey, body)]);
  }

  /** Opens a confirmation for an existing session. Returns its empty plaintext, or the reason for dropping it. */
  openConfirmation(datagram: Uint8Array, session: EncryptedSession): Uint8Array | DropReason {
    return this.hasValidMac(datagram, session.parameters.key, []) ? openWithoutMac(datagram, session) : 'forged';
  }

  /** Returns the responder's session for the first confirmation that arrives, or the reason for dropping it. */
  accept(datagram: Uint8Array, from: string, keys: readonly ClusterKey[], now: number): EncryptedSession | DropReason {
    const key = keys.find((each) => this.hasValidMac(datagram, each, []));
    if (key === undefined) return 'forged';
    const cookieAt = PREFIX_BYTES + 2 * NONCE_BYTES;
    const nonces = datagram.subarray(PREFIX_BYTES, cookieAt);
    const cookie = datagram.subarray(cookieAt, cookieAt + COOKIE_BYTES);
    if (![now, now - COOKIE_PERIOD_MS].some((at) => isSameSecret(cookie, this.cookieFor(nonces, from, at))))
      return 'no-session';
    if (this.usedCookies.has(readUint32(nonces, 0))) return 'replayed';
    if (!this.useCookie(readUint32(nonces, 0), now)) return 'busy';
    const [ours, theirs] = [nonces.subarray(0, NONCE_BYTES), nonces.subarray(NONCE_BYTES)];
    const session = this.createSession(key, ours, theirs, 'responder', now);
    session.isRecovery = datagram[cookieAt + COOKIE_BYTES] === 1;
    return typeof openWithoutMac(datagram, session) === 'string' ? 'forged' : session;
  }

  /** Records that a cookie has been used. Returns false if there is no room, because no valid cookie may be evicted. */
  private useCookie(id: number, now: number): boolean {
    for (const [oldId, expiresAt] of this.usedCookies) {
      if (expiresAt > now) break;
      this.usedCookies.delete(oldId);
    }
    if (this.usedCookies.size >= LIMITS.recentHandshakes) {
      this.onLimit('recentHandshakes');
      return false;
    }
    this.usedCookies.set(id, now + 2 * COOKIE_PERIOD_MS);
    return true;
  }

  private createSession(
    key: ClusterKey,
    ours: Uint8Array,
    theirs: Uint8Array,
    role: 'initiator' | 'responder',
    now: number,
  ): EncryptedSession {
    const salt = role === 'initiator' ? concatenate([ours, theirs]) : concatenate([theirs, ours]);
    const peerRole = role === 'initiator' ? 'responder' : 'initiator';
    const parameters = {
      id: readUint32(ours, 0),
      key,
      peerProcess: toHex(theirs.subarray(FRESH_BYTES)),
      dataHeader: concatenate([[CLUSTER_MARKER, EncryptedFormat.data], theirs.subarray(0, 4)]),
      sender: this.crypto.createAead(this.deriveKey(key.secret, salt, role)),
      receiver: this.crypto.createAead(this.deriveKey(key.secret, salt, peerRole)),
    };
    return new EncryptedSession(parameters, now);
  }

  private deriveKey(secret: Uint8Array, salt: Uint8Array, purpose: string): Uint8Array {
    return this.crypto.deriveKey(secret, salt, encoder.encode(`peerster ${purpose} ${this.cluster}`));
  }

  private createHeader(format: number): Uint8Array {
    return concatenate([[CLUSTER_MARKER, format, this.cluster.length], encoder.encode(this.cluster)]);
  }

  private createNonce(): Uint8Array {
    return concatenate([this.crypto.randomBytes(FRESH_BYTES), this.processId]);
  }

  private cookieFor(nonces: Uint8Array, address: string, now: number): Uint8Array {
    const context = encoder.encode(`${Math.floor(now / COOKIE_PERIOD_MS)} ${address}`);
    return this.crypto.mac(this.cookieSecret, concatenate([nonces, context]));
  }

  /** The leading zero distinguishes the message from a datagram, which the same key authenticates. */
  private digestOf(address: string, { helloKey }: ClusterKey, nonce: Uint8Array): Uint8Array {
    const message = concatenate([[0], nonce, encoder.encode(address)]);
    return this.crypto.mac(helloKey, message).subarray(0, ADDRESS_DIGEST_BYTES);
  }

  /** Returns whether a datagram ends with the MAC of its other bytes followed by `suffix`. */
  private hasValidMac(datagram: Uint8Array, { helloKey }: ClusterKey, suffix: ArrayLike<number>): boolean {
    const expected = this.crypto.mac(helloKey, concatenate([datagram.subarray(0, -TAG_BYTES), suffix]));
    return isSameSecret(datagram.subarray(-TAG_BYTES), expected);
  }
}

/** A session that the responder has yet to acknowledge. */
export interface Confirmation {
  readonly session: EncryptedSession;
  readonly header: Uint8Array;
}

function openWithoutMac(confirmation: Uint8Array, session: EncryptedSession): Uint8Array | DropReason {
  return session.open(confirmation.subarray(0, -TAG_BYTES), CONFIRMATION_HEADER_BYTES);
}

const encoder = new TextEncoder();

/** Compares two byte strings in a time that does not depend on where they differ. */
function isSameSecret(a: Uint8Array, b: Uint8Array): boolean {
  let difference = a.length ^ b.length;
  for (let at = 0; at < a.length; at++) difference |= (a[at] as number) ^ (b[at] as number);
  return difference === 0;
}
