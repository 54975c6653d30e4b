// A peer omits evicted and expired origins from its Statuses, which looks as if it were missing all of their rumors.
// `DeclinedOrigins` keeps a node from sending those rumors again after every Status.

import type { Context, Peer } from '../protocol/context.js';
import { LIMITS } from '../protocol/limits.js';
import type { Timer } from '../protocol/timers.js';
import type { Origin } from '../rumors/origin.js';

/** Time after which all records are discarded, in milliseconds. A peer may have lost its state in the meantime. */
const RETENTION_MS = 3_600_000;

/** The origins that each peer has declined. The peer can still obtain their rumors by listing them in a Status. */
export class DeclinedOrigins implements Timer {
  private readonly byPeer = new Map<Peer, Set<string>>();
  private count = 0;

  constructor(private readonly context: Context) {}

  has(peer: Peer, { name }: Origin): boolean {
    return this.byPeer.get(peer)?.has(name) === true;
  }

  add(peer: Peer, origin: Origin): void {
    if (this.has(peer, origin)) return;
    if (this.count >= LIMITS.origins) this.fire();
    this.count++;
    this.byPeer.set(peer, (this.byPeer.get(peer) ?? new Set<string>()).add(origin.name));
    this.context.timers.armBy(this, this.context.now + RETENTION_MS);
  }

  removePeer(peer: Peer): void {
    this.count -= this.byPeer.get(peer)?.size ?? 0;
    this.byPeer.delete(peer);
  }

  fire(): void {
    this.byPeer.clear();
    this.count = 0;
  }
}
