// The origins that a node knows, and the tombstones of those that it has removed.

import { append } from '../collections.js';
import type { Context, Peer } from '../protocol/context.js';
import { nodeNameOf } from '../protocol/epoch.js';
import type { DropReason } from '../protocol/events.js';
import { invariant } from '../protocol/invariant.js';
import type { MemoryLimits } from '../protocol/memory-limits.js';
import type { HistoryRange, MessageRumor, Rumor } from '../protocol/packet.js';
import { isValidName } from '../protocol/validation.js';
import type { LoggedGap, MessageLog, RestoredMessages, RestoredOrigin, RestoredState } from './log.js';
import { Origin } from './origin.js';
import { discoveredPoolSize, type Introducers, OriginQuota } from './origin-quota.js';
import { Tombstones } from './tombstones.js';

/** Finds, adds, removes and restores origins. */
export abstract class OriginTable {
  abstract readonly log: MessageLog;
  /** The origins in order of first appearance. Callers must not modify or retain the array, which may be replaced. */
  origins: Origin[] = [];
  /** The slots of removed origins, which new origins reuse. */
  private freeSlots: number[] | undefined;
  /**
   * Index of the origins by name. Created only when needed, because most nodes in a large emulation have one origin.
   */
  private byName: Map<string, Origin> | undefined;
  /** A counter that increases whenever the version vector changes. */
  version = 0;
  private sortedCache: readonly Origin[] | undefined;
  /** Number of origins that were first learned from a discovered peer. */
  countByDiscoveredPeers = 0;
  /** Created when the origin table is half full, because the per-peer quotas have no effect before that. */
  private quota: OriginQuota | undefined;
  private tombstones: Tombstones | undefined;

  constructor(
    protected readonly context: Context,
    protected readonly peers: Introducers & { streamTimeoutOf(peer: Peer): number },
    readonly limits: MemoryLimits,
    protected readonly listener: OriginListener,
    protected readonly policy: OriginPolicy,
  ) {}

  find(name: string): Origin | undefined {
    if (this.byName !== undefined) return this.byName.get(name);
    for (const origin of this.origins) if (origin.name === name) return origin;
    return undefined;
  }

  /** Returns the origin under which the named node has published most recently. */
  findLatest(name: string): Origin | undefined {
    return this.policy.findLatest(name);
  }

  /** The origins sorted by name, in UTF-16 code unit order. */
  get sorted(): readonly Origin[] {
    const { origins, sortedCache = [] } = this;
    if (sortedCache.length === origins.length) return sortedCache;
    return (this.sortedCache = merge(sortedCache, origins.slice(sortedCache.length).sort(byName)));
  }

  /**
   * Decides whether a rumor of an unknown origin may be processed. Returns undefined if it may, and the
   * reason to drop it otherwise. A rumor that continues a removed origin adds that origin again.
   */
  screen(rumor: Rumor, from: Peer): DropReason | undefined {
    if (this.find(rumor.origin) !== undefined) return undefined;
    const nextId = this.tombstones?.find(rumor.origin)?.nextId;
    if (nextId !== undefined && rumor.id < nextId) return 'duplicate';
    return nextId === undefined || this.getOrAddOrigin(rumor.origin, from) !== undefined ? undefined : 'origins-full';
  }

  /** Returns the ID of the next rumor that this node would accept from an origin, even if the origin was removed. */
  nextIdOf(name: string): number {
    return this.find(name)?.nextId ?? this.tombstones?.find(name)?.nextId ?? 1;
  }

  /** Returns whether the rumors of an unknown origin below `nextId` were all accepted earlier. */
  declines(name: string, nextId: number): boolean {
    return nextId <= (this.tombstones?.find(name)?.nextId ?? 1);
  }

  /** Returns the empty history of a removed origin that is silent, or undefined for any other origin. */
  describeTombstone(name: string): HistoryRange | undefined {
    const { nextId = 1, publishedAt } = this.tombstones?.find(name) ?? {};
    if (nextId === 1 || publishedAt === undefined || !this.policy.isOld?.(publishedAt)) return undefined;
    return { origin: name, firstId: nextId, nextId, publishedAt };
  }

  /** Returns the first `count` results of `describeTombstone` for the names that follow `after`. */
  listTombstones(after: string, count: number): readonly HistoryRange[] {
    const ranges: HistoryRange[] = [];
    for (const name of this.tombstones?.namesAfter(after) ?? []) {
      const range = this.describeTombstone(name);
      if (range !== undefined) ranges.push(range);
      if (ranges.length === count) break;
    }
    return ranges;
  }

  /** Whether an origin that is absent from the version vector may be one that this node does not want. */
  get hasRemovedOrigins(): boolean {
    return this.tombstones !== undefined;
  }

  /** Returns whether the node has deleted a tombstone at or after a monotonic time. */
  hasDeletedTombstoneSince(time: number): boolean {
    return this.tombstones !== undefined && this.tombstones.trimmedAt >= time;
  }

  /** Returns whether to request an unknown origin from a peer whose next ID for that origin is `nextId`. */
  wantsOrigin(name: string, nextId: number, from: Peer): boolean {
    return (
      !this.declines(name, nextId) && isValidName(name) && this.policy.isValidOrigin(name) && this.hasOriginQuota(from)
    );
  }

  /** Returns the origin with this name, adding it if necessary. Returns undefined if `from` has exhausted its quota. */
  getOrAddOrigin(name: string, from: Peer): Origin | undefined {
    const existing = this.find(name);
    if (existing !== undefined || !this.hasOriginQuota(from)) return existing;
    const nextId = this.tombstones?.find(name)?.nextId;
    const origin = this.admit(name, from);
    if (nextId === undefined) return origin;
    origin.skipTo(nextId);
    this.version++;
    this.tombstones?.delete(name);
    this.log.durable?.persistOrigin?.({ name, nextId, nextHop: from });
    return origin;
  }

  /** Returns whether a peer may introduce another origin now. If not, `OriginQuota` soon frees some slots. */
  private hasOriginQuota(from: Peer): boolean {
    const { limits, origins, countByDiscoveredPeers } = this;
    const isTrusted = this.peers.isTrusted(from);
    const free = Math.min(
      limits.origins - origins.length,
      isTrusted ? limits.origins : discoveredPoolSize(limits.origins) - countByDiscoveredPeers,
    );
    if ((isTrusted ? origins.length : countByDiscoveredPeers) < free) return true;
    this.quota ??= new OriginQuota(this.context, this.peers, this, limits.origins);
    return this.quota.allows(from, free);
  }

  /** Returns an origin, adding it if necessary without checking the quota. */
  protected admit(name: string, from: Peer | undefined): Origin {
    const known = this.find(name);
    if (known !== undefined) return known;
    if (from !== undefined && !this.peers.isTrusted(from)) this.countByDiscoveredPeers++;
    this.quota?.charge(from);
    const origin = new Origin(name, from, this.freeSlots?.pop() ?? this.origins.length, this.log);
    this.origins = append(this.origins, origin);
    this.policy.onOriginAdded?.(origin);
    if (this.byName !== undefined) this.byName.set(name, origin);
    else if (this.origins.length > MAX_LINEAR_SEARCH_ORIGINS)
      this.byName = new Map(this.origins.map((each) => [each.name, each]));
    return origin;
  }

  /** Replaces origins with tombstones and frees their slots. Their messages stay in the log. */
  remove(removed: readonly string[]): void {
    const origins = removed.flatMap((name) => this.find(name) ?? []);
    if (origins.length === 0) return;
    const { durable } = this.log;
    for (const origin of origins) {
      this.listener.onOriginRemoved(origin);
      for (const hole of origin.holes?.list ?? []) durable?.segments.damage?.abandon(origin.name, hole);
      durable?.persistOrigin?.({ ...this.describe(origin), nextHop: undefined, routes: [], isRemoved: true });
    }
    const names = new Set(removed);
    this.origins = this.origins.filter(({ name }) => !names.has(name));
    this.sortedCache = this.sortedCache?.filter(({ name }) => !names.has(name));
    this.version++;
    for (const origin of origins) {
      const { name, nextId, slot, introducedBy } = origin;
      this.byName?.delete(name);
      this.discardBuffered(name);
      (this.freeSlots ??= []).push(slot);
      const publishedAt = this.policy.publishedAtOf?.(origin);
      this.openTombstones().add(name, { nextId, publishedAt, logEnd: origin.hasMessages ? this.log.next : 0 });
      this.policy.onOriginRemoved?.(origin);
      if (introducedBy !== undefined && !this.peers.isTrusted(introducedBy))
        this.countByDiscoveredPeers = Math.max(0, this.countByDiscoveredPeers - 1);
    }
    for (const name of this.openTombstones().trim(this.log.oldest, this.context.now)) durable?.forgetOrigin?.(name);
  }

  /**
   * Returns the state of each origin that must be persisted separately, because it could not be rebuilt from the log
   * after a restart. This applies if the origin's newest rumors are route rumors or have been evicted.
   */
  listOriginsBeyondLog(): readonly RestoredOrigin[] {
    return this.origins
      .filter(({ name, nextId }) => name !== this.context.origin && nextId > 1)
      .filter(({ nextId, nextMessageId, firstRetainedId }) => nextId > nextMessageId || nextId === firstRetainedId)
      .map((origin) => this.describe(origin));
  }

  private describe(origin: Origin): RestoredOrigin {
    const { name, nextId, nextHop } = origin;
    return { name, nextId, nextHop, routes: origin.listRoutes(), publishedAt: this.policy.publishedAtOf?.(origin) };
  }

  /** Saves route rumors that the node would not fetch again after a crash, because its log continues beyond them. */
  protected persistRoutes(origin: Origin): void {
    if (this.log.durable === undefined) return;
    // After a restart, the node must wait again for any lost IDs that follow the last route rumor.
    const nextId = Math.max(1, ...origin.listRoutes().map(({ to }) => to));
    this.log.durable.persistOrigin?.({ ...this.describe(origin), nextId });
  }

  private openTombstones(): Tombstones {
    return (this.tombstones ??= new Tombstones(TOMBSTONES_PER_ORIGIN * this.limits.origins));
  }

  /** Discards the out-of-order rumors of an origin that is being removed. */
  protected abstract discardBuffered(name: string): void;

  /** Restores the tombstones and then all other origins, each with the peer that introduced it if that is known. */
  protected restoreOrigins({ messages, gaps, origins }: RestoredState, firstIds: ReadonlyMap<string, number>): void {
    const nextHops = new Map<string, Peer | undefined>();
    for (const { name, nextId, nextHop, publishedAt, isRemoved } of origins) {
      if (isRemoved)
        this.openTombstones().add(name, {
          nextId,
          publishedAt,
          logEnd: messages.get(name)?.logEnd ?? 0,
        });
      if (nextHop !== undefined) nextHops.set(name, nextHop);
    }
    // The log may still contain entries of a removed origin, which must not bring that origin back.
    const isLive = (name: string): boolean => this.tombstones?.find(name) === undefined;
    for (const [name, firstId] of firstIds) {
      const from = messages.has(name) ? messages.get(name)?.firstSender : nextHops.get(name);
      if (isLive(name)) this.admit(name, from).continueAt(firstId, undefined);
    }
    for (const [name, restored] of messages) if (isLive(name)) this.restoreMessages(name, restored);
    for (const gap of gaps) if (isLive(gap.origin)) this.restoreGap(gap, nextHops.get(gap.origin));
    for (const { name, nextId, nextHop, routes = [], publishedAt } of origins) {
      if (!isLive(name)) continue;
      const origin = this.admit(name, nextHop);
      origin.continueAt(nextId, nextHop);
      for (const range of routes) origin.addRoutes(range);
      this.policy.recordPublication?.(origin, publishedAt);
    }
  }

  private restoreMessages(name: string, { lastId, firstSender, lastSender, publishedAt }: RestoredMessages): void {
    const origin = this.admit(name, firstSender);
    origin.restore(lastId, this.isOwnOrigin(name) ? undefined : lastSender);
    this.policy.recordPublication?.(origin, publishedAt);
  }

  /** Returns whether an origin is this node, in its current epoch or an earlier one. */
  private isOwnOrigin(name: string): boolean {
    return nodeNameOf(name) === this.context.name;
  }

  private restoreGap({ origin: name, firstId, lastId }: LoggedGap, from: Peer | undefined): void {
    const origin = this.admit(name, from);
    origin.continueAt(lastId + 1, undefined);
    // The node keeps serving the messages before a gap (H6). If there are none, the history starts after the gap.
    const hasEarlierMessages = origin.hasMessages && firstId > origin.firstRetainedId;
    if (hasEarlierMessages) origin.setHole({ from: firstId, to: lastId + 1 }, 'skipped');
    else origin.evictThrough(lastId);
  }

  checkInvariants(): void {
    const slotCount = this.origins.length + (this.freeSlots?.length ?? 0);
    for (const origin of this.origins) {
      const { name, slot } = origin;
      const isStoredOnce = this.find(name) === origin && this.tombstones?.find(name) === undefined;
      invariant(isStoredOnce, 'an origin is stored once, or else has a tombstone', { name });
      invariant(slot < slotCount && !this.freeSlots?.includes(slot), 'the slot of an origin is not free', {
        name,
        slot,
      });
      origin.checkInvariants();
    }
  }
}

export interface OriginListener {
  /** Called when an origin has a new hole that peers may be able to fill. */
  onRumorsMissing(origin: Origin): void;
  /** Called before an origin is removed. The listener must discard all state that is stored under the origin's slot. */
  onOriginRemoved(origin: Origin): void;
  /** Returns whether a message of this node that the log is about to evict must stay available to peers. */
  keepsOwnMessage(own: Origin, id: number): boolean;
}

/** The part of `Mode` that concerns stored origins. Times are Unix milliseconds. */
export interface OriginPolicy {
  /** Returns whether a valid name may be an origin in this mode. */
  isValidOrigin(name: string): boolean;
  /** Returns the origin under which the named node has published most recently. */
  findLatest(name: string): Origin | undefined;
  onOriginAdded?(origin: Origin): void;
  onOriginRemoved?(origin: Origin): void;
  /** Called with the last rumor of each accepted batch, which becomes the newest rumor of its origin. */
  onAccepted?(origin: Origin, rumor: Rumor): void;
  /** Recognizes the messages that repeat an earlier request. See `RetryFilter`. */
  readonly retries?: { keyOf(message: MessageRumor): number; add(key: number): boolean };
  /** Records the time of an origin's newest rumor, which was learned without the rumor. */
  recordPublication?(origin: Origin, publishedAt: number | undefined): void;
  /** Returns the time from which an origin ages. */
  publishedAtOf?(origin: Origin): number | undefined;
  /** Returns whether an origin that last published at this time is silent. */
  isOld?(publishedAt: number): boolean;
}

/** Maximum number of origins for which lookups use a linear search instead of a map. */
const MAX_LINEAR_SEARCH_ORIGINS = 4;

/**
 * Number of tombstones per slot of the origin table. Two full nodes with no origin in common need one tombstone per slot
 * to stop fetching each other's origins.
 */
const TOMBSTONES_PER_ORIGIN = 2;

function byName(a: Origin, b: Origin): number {
  return a.name < b.name ? -1 : 1;
}

/**
 * Merges two sorted lists. Few origins are added at a time, so merging is much cheaper than sorting all origins again.
 */
function merge(old: readonly Origin[], added: readonly Origin[]): readonly Origin[] {
  const merged: Origin[] = [];
  let next = 0;
  for (const origin of old) {
    while (next < added.length && byName(added[next] as Origin, origin) < 0) merged.push(added[next++] as Origin);
    merged.push(origin);
  }
  while (next < added.length) merged.push(added[next++] as Origin);
  return merged;
}
