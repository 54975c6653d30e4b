// The nonces of link packets (J1 in docs/reference/extensions.md).
//
// A stamp is this node's clock plus a secret offset that depends on the recipient's address. A packet that echoes a
// stamp therefore proves that its sender receives packets at that address, and shows how long ago it received one. Like
// a TCP SYN cookie, the proof needs no state, so spoofed hellos cannot fill a table.

import { sha256 } from '../hashing/sha256.js';
import type { Connections, Context, Peer } from '../protocol/context.js';
import { MIN_STAMP } from '../protocol/member-link-packet.js';

/** Resolution of stamps, in milliseconds. The short stamps of keepalives wrap around after almost six hours. */
export const STAMP_TICK_MS = 10;

/** Length of the secret from which the offsets are derived, in 32-bit words. */
const SECRET_WORDS = 4;

/** Creates and checks the stamps of one node. */
export class Stamps {
  private readonly secret: string;
  private readonly startedAt: number;

  constructor(
    private readonly context: Context,
    private readonly connections: Connections,
  ) {
    const random = context.secureRandom('stamps');
    this.secret = Array.from({ length: SECRET_WORDS }, () => random.next()).join(' ');
    this.startedAt = context.now;
  }

  /** The current time, in units of `STAMP_TICK_MS`. The stamp for a peer is this value plus the peer's offset. */
  get tick(): number {
    return Math.floor((this.context.now - this.startedAt) / STAMP_TICK_MS);
  }

  /** Returns the secret offset for a peer, which has 48 random bits. */
  offsetFor(peer: Peer): number {
    const input = Uint8Array.from(`${this.secret} ${this.connections.addressOf(peer)}`, (char) => char.charCodeAt(0));
    const digest = sha256(input).subarray(0, 6);
    return MIN_STAMP + digest.reduce((value, byte) => value * 256 + byte, 0);
  }

  /** Returns the age of an echoed stamp in milliseconds, or Infinity if this node cannot have sent the stamp. */
  ageOf(echo: number, offset: number): number {
    const sentAt = echo - offset;
    return sentAt < 0 || sentAt > this.tick ? Number.POSITIVE_INFINITY : (this.tick - sentAt) * STAMP_TICK_MS;
  }
}
