// Remembers which neighbors have offered rumors that this node is missing (H3 in docs/reference/extensions.md).
//
// An overloaded neighbor answers late and may lose its member link, so an offer has no timeout. It stands until the
// neighbor replaces it or is no longer alive. `History` also disregards the offer of a non-member that ignores its
// queries.

import type { NodeComponents } from '../delivery/components.js';
import type { Overlay } from '../membership/overlay.js';
import { LIMITS } from '../protocol/limits.js';
import type { HistoryRange } from '../protocol/packet.js';
import type { Peer } from '../protocol/peer.js';

/** Returns whether a peer's report of discarded history can make this node skip rumors. */
export function isCredible({ mode, peers }: NodeComponents, peer: Peer): boolean {
  return mode.isAuthorized(peer) && peers.isValidated(peer);
}

export interface Offer extends HistoryRange {
  readonly peer: Peer;
  /** The neighbor's epoch, if the neighbor is a member. */
  readonly epoch: string | undefined;
}

/**
 * The latest offer of each credible neighbor, for every origin with an open wait and for `LIMITS.historyWaits` other
 * origins, whose waits may open later.
 */
export class HistoryOffers {
  private readonly byOrigin = new Map<string, readonly Offer[]>();

  constructor(
    private readonly parts: NodeComponents,
    private readonly node: { readonly membership: { readonly overlay: Overlay } | undefined },
    /** The open waits by origin. */
    private readonly waits: ReadonlyMap<string, unknown>,
  ) {}

  record(range: HistoryRange, peer: Peer): void {
    const epoch = this.node.membership?.overlay.memberAt(peer)?.epoch;
    const others = this.list(range.origin).filter((offer) => offer.peer !== peer && !(epoch && offer.epoch === epoch));
    this.byOrigin.set(range.origin, [...others, { ...range, peer, epoch }]);
    if (this.byOrigin.size > this.waits.size + LIMITS.historyWaits) this.evict();
  }

  /** Returns the offers of live nodes that include or follow this node's next ID. */
  list(origin: string): readonly Offer[] {
    const nextId = this.parts.rumors.nextIdOf(origin);
    return this.byOrigin.get(origin)?.filter((offer) => offer.nextId > nextId && this.isAlive(offer)) ?? [];
  }

  /** Evicts the oldest origin that has no wait. A wait that lost its offers would skip rumors that are still available. */
  private evict(): void {
    for (const [origin, offers] of this.byOrigin) {
      this.byOrigin.delete(origin);
      if (!this.waits.has(origin)) return;
      // Move the origin to the end, so that the next eviction does not examine it again.
      this.byOrigin.set(origin, offers);
    }
  }

  private isAlive({ peer, epoch }: Offer): boolean {
    if (epoch === undefined) return this.parts.peers.isReachable(peer);
    const overlay = this.node.membership?.overlay;
    return (overlay?.neighborOf(epoch) ?? overlay?.findLinkCandidate(epoch)) !== undefined;
  }
}
