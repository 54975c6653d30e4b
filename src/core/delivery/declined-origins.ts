// A peer omits evicted and expired origins from its Statuses, which looks as if it were missing all of their rumors.
// `DeclinedOrigins` keeps a node from sending those rumors again after every Status.
//
// In the default mode, nodes with different retention can differ in thousands of origins for good. A peer that has
// removed origins therefore declines each of them once, up to an exact ID (T10 in docs/reference/extensions.md). The
// fingerprints for that peer leave those origins out, so the fingerprints of two idle neighbors match.

import type { Context, Peer } from '../protocol/context.js';
import { LIMITS } from '../protocol/limits.js';
import type { Timer } from '../protocol/timers.js';
import type { Origin } from '../rumors/origin.js';

/** Time after which the records of peers without a token are discarded, in milliseconds. They may have restarted. */
const RETENTION_MS = 3_600_000;

/** The origins that each peer has declined. The peer can still obtain their rumors by listing them in a Status. */
export class DeclinedOrigins implements Timer {
  /** For each peer and origin, the ID below which the peer wants no rumors, or 0 if the peer has not stated the ID. */
  private readonly byPeer = new Map<Peer, Map<string, number>>();
  private readonly tokens = new Map<Peer, number>();
  private count = 0;

  constructor(private readonly context: Context) {}

  has(peer: Peer, { name }: Origin): boolean {
    return this.byPeer.get(peer)?.has(name) === true;
  }

  /** Returns whether a peer has declined all rumors that this node has of an origin. */
  covers(peer: Peer, { name, nextId }: Origin): boolean {
    return (this.byPeer.get(peer)?.get(name) ?? 0) >= nextId;
  }

  /** Returns whether a peer has announced that it has removed origins. */
  hasToken(peer: Peer): boolean {
    return this.tokens.has(peer);
  }

  /** Records a peer's `Fingerprints.declineToken`, and discards what the peer declined before it restarted. */
  setToken(peer: Peer, token: number): void {
    if (token !== this.tokens.get(peer)) this.removePeer(peer);
    this.tokens.set(peer, token);
  }

  add(peer: Peer, { name }: Origin, nextId: number): void {
    if (this.count >= LIMITS.origins) for (const each of this.byPeer.keys()) this.removePeer(each);
    const nextIds = this.byPeer.get(peer) ?? new Map<string, number>();
    if (!nextIds.has(name)) this.count++;
    this.byPeer.set(peer, nextIds.set(name, Math.max(nextId, nextIds.get(name) ?? 0)));
    this.context.timers.armBy(this, this.context.now + RETENTION_MS);
  }

  delete(peer: Peer, { name }: Origin): void {
    if (this.byPeer.get(peer)?.delete(name)) this.count--;
  }

  removePeer(peer: Peer): void {
    this.count -= this.byPeer.get(peer)?.size ?? 0;
    this.byPeer.delete(peer);
    this.tokens.delete(peer);
  }

  fire(): void {
    for (const peer of this.byPeer.keys()) if (!this.hasToken(peer)) this.removePeer(peer);
  }
}
