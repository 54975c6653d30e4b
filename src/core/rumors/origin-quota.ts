// Admission and eviction for an origin table that is at least half full (B2 in docs/reference/protocol.md).
//
// In each period, a peer may introduce as many origins as there are free slots left (the dynamic threshold of Choudhury
// and Hahne 1998, with α = 1). A peer that forges names therefore takes at most half of the free slots. Discovered
// peers share a smaller pool under the same rule.
//
// If an origin was refused during a period and few slots are free, a batch of origins is evicted when the period ends.
// Anti-entropy then delivers the refused origin. A flood costs one pass over the table per period, whatever its rate.
//
// A flood can still displace honest origins outside the oldest quarter, if it arrives through the same neighbor, or from
// many validated addresses at a node without configured peers. The node then loses their routes and stops serving their
// history, but still delivers their next messages. It repeats old messages only if the flood also displaces those
// messages and their tombstones.
//
// Invariants:
// 1. The node's own origin is never evicted. In the oldest quarter of each pool, only silent origins are evicted.
// 2. Discovered peers displace the origins of trusted peers only to obtain their first batch of slots.

import type { Context, Peer } from '../protocol/context.js';
import { nodeNameOf } from '../protocol/epoch.js';
import { LIMITS } from '../protocol/limits.js';
import type { Timer } from '../protocol/timers.js';
import type { Origin } from './origin.js';

/** Length of a period, in milliseconds. */
const PERIOD_MS = 2_000;
/** Fraction of a pool that is free after an eviction. */
const BATCH_FRACTION = 1 / 32;
/** Fraction of a pool that is never evicted, so that a flood cannot displace the origins that preceded it. */
const PROTECTED_FRACTION = 1 / 4;

/** Classifies the peers that introduce origins. */
export interface Introducers {
  /** Returns whether the peer is configured or has a member link. Without configured peers, all peers are trusted. */
  isTrusted(peer: Peer): boolean;
  has(peer: Peer): boolean;
  isUnvalidated(peer: Peer): boolean;
}

/** The parts of `RumorStore` that `OriginQuota` uses. */
interface QuotaTable {
  readonly origins: readonly Origin[];
  /** Number of origins that were first learned from a discovered peer. */
  countByDiscoveredPeers: number;
  remove(names: readonly string[]): void;
}

/** Returns how many origins discovered peers may introduce to a table of `capacity` origins. */
export function discoveredPoolSize(capacity: number): number {
  return Math.min(LIMITS.discoveredPeerOrigins, Math.ceil(capacity / 2));
}

/** Shares the free slots of the origin table among the peers, and evicts origins when the slots run out. */
export class OriginQuota implements Timer {
  /** Number of origins that each peer has introduced in this period. The first period includes all earlier origins. */
  private readonly counts = new Map<Peer | undefined, number>();
  private hasRefusedTrusted = false;
  private hasRefusedDiscovered = false;

  constructor(
    private readonly context: Context,
    private readonly peers: Introducers,
    private readonly table: QuotaTable,
    private readonly capacity: number,
  ) {
    for (const { introducedBy } of table.origins) this.charge(introducedBy);
  }

  /** Returns whether a peer may introduce an origin while `free` slots are available to it. */
  allows(from: Peer, free: number): boolean {
    if ((this.counts.get(from) ?? 0) < free) return true;
    const isTrusted = this.peers.isTrusted(from);
    if (isTrusted) this.hasRefusedTrusted = true;
    else this.hasRefusedDiscovered = true;
    this.context.outbox.onLimit?.(isTrusted ? 'origins' : 'discoveredPeerOrigins');
    this.startPeriod();
    return false;
  }

  /** Records that a peer has introduced an origin. */
  charge(from: Peer | undefined): void {
    this.counts.set(from, (this.counts.get(from) ?? 0) + 1);
    this.startPeriod();
  }

  fire(): void {
    const { table, capacity, hasRefusedTrusted, hasRefusedDiscovered } = this;
    this.counts.clear();
    this.hasRefusedTrusted = this.hasRefusedDiscovered = false;
    if (!hasRefusedTrusted && !hasRefusedDiscovered) return;
    // Recount the origins that untrusted peers have introduced. The running count may be stale, because configuring or
    // removing a peer changes whether it is trusted.
    const discovered = table.origins.filter(({ introducedBy }) => introducedBy && !this.peers.isTrusted(introducedBy));
    table.countByDiscoveredPeers = discovered.length;
    const poolSize = discoveredPoolSize(capacity);
    const batch = Math.ceil(poolSize * BATCH_FRACTION);
    if (hasRefusedDiscovered) {
      const free = Math.min(poolSize - discovered.length, capacity - table.origins.length);
      const hasShare = discovered.length >= batch;
      if (hasShare) this.evict(discovered, Math.min(poolSize, discovered.length), batch - free);
      else this.evict(table.origins, capacity, batch - free);
    }
    if (hasRefusedTrusted)
      this.evict(table.origins, capacity, Math.ceil(capacity * BATCH_FRACTION) - (capacity - table.origins.length));
  }

  private startPeriod(): void {
    this.context.timers.armBy(this, this.context.now + PERIOD_MS);
  }

  /**
   * Evicts `count` origins of a pool, starting with the silent ones. Each further victim is the oldest origin of the
   * peer that has the most origins left.
   */
  private evict(pool: readonly Origin[], poolSize: number, count: number): void {
    if (count <= 0) return;
    const silent = pool.filter(({ name, isSilent }) => isSilent && name !== this.context.origin);
    // Among the silent origins, those without an introducing peer go last. They include this node's earlier epochs, of
    // which it may have the only copy.
    silent.sort((a, b) => Number(a.introducedBy === undefined) - Number(b.introducedBy === undefined));
    const victims = silent.slice(0, count).map(({ name }) => name);
    const active = pool.slice(Math.floor(poolSize * PROTECTED_FRACTION)).filter(({ isSilent }) => !isSilent);
    const groups = this.groupByIntroducer(active).sort((a, b) => b.length - a.length);
    for (let level = groups[0]?.length ?? 0; level > 0 && victims.length < count; level--)
      for (const group of groups) {
        if (group.length < level || victims.length === count) break;
        victims.push(group[group.length - level] as string);
      }
    this.table.remove(victims);
  }

  /**
   * Groups the names of origins by the peer that introduced them. Unvalidated and former peers count as one peer,
   * because an attacker can spoof any number of addresses.
   */
  private groupByIntroducer(origins: readonly Origin[]): string[][] {
    const { peers, context } = this;
    const groups = new Map<Peer | undefined, string[]>();
    for (const { name, introducedBy: peer, hasMessages } of origins) {
      // This node may have the only copy of the messages that it published in an earlier epoch.
      if (name === context.origin || (peer === undefined && hasMessages && nodeNameOf(name) === context.name)) continue;
      const key = peer !== undefined && peers.has(peer) && !peers.isUnvalidated(peer) ? peer : undefined;
      const group = groups.get(key);
      if (group === undefined) groups.set(key, [name]);
      else group.push(name);
    }
    return [...groups.values()];
  }
}
