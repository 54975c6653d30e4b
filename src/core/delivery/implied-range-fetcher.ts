// Fetches the route rumors that a signed rumor skipped (K14 in docs/reference/protocol.md).
//
// A node that verifies signatures accepts a signed rumor without the route rumors before it, but a peer that does not
// verify signatures needs every ID. The node cannot simply generate a long run of route rumors, because one forged
// packet can claim billions of them. Instead, it asks its neighbors for the route rumors and forwards those that
// arrive. The neighbors of an honest origin have them, whereas an attacker has to send one rumor per ID.
//
// Invariant: each request follows either a received route rumor or a Status from a peer that is missing the range.

import { Capability, type Rumor, want } from '../protocol/packet.js';
import type { Peer } from '../protocol/peer.js';
import type { Timer } from '../protocol/timers.js';
import type { IdRange } from '../rumors/log.js';
import type { Origin } from '../rumors/origin.js';
import type { NodeComponents } from './components.js';

/** Shrinks each `Origin.impliedRange` that a peer is waiting for. Created on first use. */
export class ImpliedRangeFetcher implements Timer {
  /** For each origin, the number of requests since the last progress, and the earliest time of the next request. */
  private readonly retries = new Map<Origin, { readonly attempts: number; readonly retryAt: number }>();
  /** The origins whose range has shrunk since the timer last fired, and the peer that supplied the rumors. */
  private readonly suppliers = new Map<Origin, Peer>();

  constructor(private readonly parts: NodeComponents) {}

  /** Requests the rumors of an origin's implied range, unless a recent request has had no result. */
  fetch(origin: Origin): void {
    const { context, peers } = this.parts;
    const { attempts = 0, retryAt = 0 } = this.retries.get(origin) ?? {};
    if (context.now < retryAt) return;
    // The next hop is closer to the origin, but it may have failed or may not have the rumors either.
    const peer = (attempts % 2 === 0 ? origin.nextHop : undefined) ?? peers.pick(undefined);
    if (peer !== undefined) this.request(origin, peer, attempts);
  }

  /** Handles a rumor whose ID this node has already accepted or skipped. */
  onKnown({ origin: name, id }: Rumor, from: Peer): void {
    const { context, rumors } = this.parts;
    const origin = rumors.find(name);
    if (origin?.impliedRange === undefined || id !== firstRequestedId(origin, origin.impliedRange)) return;
    const { to } = origin.impliedRange;
    origin.impliedRange = id + 1 < to ? { from: id + 1, to } : undefined;
    this.suppliers.set(origin, from);
    context.timers.armBy(this, context.now + NEXT_REQUEST_DELAY_MS);
  }

  fire(): void {
    for (const [origin, peer] of this.suppliers) {
      this.parts.rumors.persistImpliedRange(origin);
      this.retries.delete(origin);
      this.request(origin, peer, 0);
    }
    this.suppliers.clear();
  }

  removeOrigin(origin: Origin): void {
    this.retries.delete(origin);
    this.suppliers.delete(origin);
  }

  private request(origin: Origin, peer: Peer, attempts: number): void {
    const { context, peers, vector } = this.parts;
    if (origin.impliedRange === undefined) return;
    const retryAt = context.now + Math.min(MAX_RETRY_DELAY_MS, MIN_RETRY_DELAY_MS * 2 ** attempts);
    this.retries.set(origin, { attempts: attempts + 1, retryAt });
    // Other peers would mistake the request for a complete version vector.
    if (peers.hasCapability(peer, Capability.bundles))
      context.outbox.send(vector.withEntry(want(origin.name, firstRequestedId(origin, origin.impliedRange))), peer);
  }
}

/**
 * Returns the first ID of the range to request. ID 1 is never requested, because a peer would conclude that this node
 * does not know the origin's key yet, and would send only signed rumors (K10).
 */
function firstRequestedId({ firstRetainedId }: Origin, { from, to }: IdRange): number {
  return Math.min(to, Math.max(2, from, firstRetainedId));
}

/**
 * Delay between receiving requested rumors and requesting more, in milliseconds. The request must follow the
 * acknowledgment, which reports that no rumor is missing and therefore ends the transfer.
 */
const NEXT_REQUEST_DELAY_MS = 10;
/** Bounds of the exponential backoff between requests that have no result, in milliseconds. */
const MIN_RETRY_DELAY_MS = 250;
const MAX_RETRY_DELAY_MS = 60_000;
