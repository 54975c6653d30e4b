// Limits the replies that copies of one hello can cause (Z14 in docs/reference/extensions.md).
//
// Anyone can replay a hello from a spoofed address. A budget per source address would therefore let an outsider use up
// a member's budget, and a global budget would let it lock out all members. Only a holder of the cluster key can create
// a hello, so each authentic hello has its own budget, which is divided among its sources.
//
// Invariant: a hello that this node has not seen before is always answered.

import { setBounded } from '../../core/collections.js';
import type { Peer } from '../../core/protocol/context.js';
import { LIMITS } from '../../core/protocol/limits.js';

/** Age at which an initiator replaces its hello instead of retransmitting it, in milliseconds. */
export const HELLO_RENEWAL_MS = 5_000;
/** Time after its first arrival for which a hello is answered, in milliseconds. Later copies are replays. */
const HELLO_LIFETIME_MS = 30_000;
/** Minimum interval between replies to one hello from one source. Initiators retransmit at most every 100 ms. */
const MIN_REPLY_INTERVAL_MS = 50;
/** Maximum number of source addresses per hello. A NAT may change the address between retransmissions. */
const MAX_SOURCES = 16;
/** Maximum number of those addresses on one host, so that one host cannot displace the initiator. */
const MAX_PORTS_PER_HOST = 4;

interface Source {
  readonly host: string;
  readonly port: number;
  answeredAt: number;
}

/** The hellos that a node has answered recently. Times are monotonic milliseconds. */
export class HelloLimiter {
  private readonly byNonce = new Map<string, { readonly firstSeenAt: number; readonly sources: Source[] }>();

  /** Returns whether to answer an authentic hello, and records the reply if so. */
  allows(nonce: string, { host, port }: Peer, now: number): boolean {
    const hello = this.byNonce.get(nonce);
    if (hello === undefined) {
      const added = { firstSeenAt: now, sources: [{ host, port, answeredAt: now }] };
      setBounded(this.byNonce, nonce, added, LIMITS.recentHellos);
      return true;
    }
    if (now - hello.firstSeenAt > HELLO_LIFETIME_MS) return false;
    const onHost = hello.sources.filter((source) => source.host === host);
    const source = onHost.find((each) => each.port === port);
    if (source === undefined) {
      if (hello.sources.length >= MAX_SOURCES || onHost.length >= MAX_PORTS_PER_HOST) return false;
      hello.sources.push({ host, port, answeredAt: now });
      return true;
    }
    if (now - source.answeredAt < MIN_REPLY_INTERVAL_MS) return false;
    source.answeredAt = now;
    return true;
  }
}
