// The origins that a node knows. `RumorStore` extends this table and accepts the rumors of these origins.
//
// Any peer can make up names, and every restart in the default mode creates a new origin. The table therefore limits
// the origins that a peer may add (origin-quota.ts), and origins are removed again when the table is full or when they
// expire (modes/origin-expiry.ts). Peers may still have the rumors of a removed origin, so a tombstone keeps its next
// ID. Otherwise, the node would fetch those rumors and deliver them a second time.
//
//   A name is  Its next ID is     It becomes
//   unknown    1                  stored, by `getOrAddOrigin`, by `restoreOrigins`, or when this node uses the name
//   stored     `Origin.nextId`    removed, by `remove`
//   removed    in the tombstone   stored, by `getOrAddOrigin`; or unknown, if there are too many tombstones
//
// A peer "introduces" an origin if its packet adds the origin to the table. An origin's "slot" is its index in the
// arrays in which other components keep per-origin state.
//
// Read `getOrAddOrigin` and `remove` first.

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

/** Maximum number of origins for which lookups use a linear search instead of a map. */
const MAX_LINEAR_SEARCH_ORIGINS = 4;

/**
 * Number of tombstones per slot of the table. Suppose that two nodes have full tables and no origin in common. Each
 * needs a tombstone for every origin of the other, or they would keep fetching and evicting each other's origins. One
 * tombstone per slot is therefore the minimum.
 */
const TOMBSTONES_PER_ORIGIN = 2;

/** Number of gaps that a node remembers after its log has evicted them. */
const MAX_REMEMBERED_GAPS = 4_096;

/** The components that keep their own state about origins. `Broadcast` handles these calls. */
export interface OriginListener {
  /** Called when an origin has a new hole that peers may be able to fill. */
  onRumorsMissing(origin: Origin): void;
  /** Called before an origin is removed. The listener must discard all state that is stored under the origin's slot. */
  onOriginRemoved(origin: Origin): void;
  /** Returns whether a message of this node that the log is about to evict must stay available to peers. */
  keepsOwnMessage(own: Origin, id: number): boolean;
}

/** What differs between the default mode and the course mode. `Mode` extends it. Times are Unix milliseconds. */
export interface OriginPolicy {
  /** Returns whether a valid name may be an origin in this mode. */
  isValidOrigin(name: string): boolean;
  /** Returns the origin under which the named node has published most recently. */
  findLatest(name: string): Origin | undefined;
  onOriginAdded?(origin: Origin): void;
  onOriginRemoved?(origin: Origin): void;
  /** Called with the last rumor of each accepted rumor batch, which becomes the newest rumor of its origin. */
  onAccepted?(origin: Origin, rumor: Rumor): void;
  /** Recognizes a message that a client has published twice. `add` returns whether the key was already recorded. */
  readonly retries?: { keyOf(message: MessageRumor): number; add(key: number, message: MessageRumor): boolean };
  /** Records the publication time of an origin's newest rumor without the rumor itself, for example after a restart. */
  recordPublication?(origin: Origin, publishedAt: number | undefined): void;
  /** Returns the time from which an origin's age is measured. The age determines whether the origin is silent. */
  publishedAtOf?(origin: Origin): number | undefined;
  /** Returns whether an origin that last published at this time is silent. */
  isOld?(publishedAt: number): boolean;
}

/** Finds, adds, removes and restores origins. It is a base class instead of a field to save an object per node. */
export abstract class OriginTable {
  abstract readonly log: MessageLog;
  /** The origins in order of first appearance. Callers must not modify or retain the array, which may be replaced. */
  origins: Origin[] = [];
  /** A counter that increases whenever the version vector changes. */
  version = 0;
  /** Number of stored origins that untrusted peers have introduced. `OriginQuota` recounts them before it evicts. */
  countByDiscoveredPeers = 0;
  /** The slots of removed origins, which new origins reuse. */
  private freeSlots: number[] | undefined;
  /** Index of the origins. Created only when needed, because most nodes in a large emulation have one origin. */
  private byName: Map<string, Origin> | undefined;
  /** The first origins of `origins`, sorted by name. It lacks those that were added since `sorted` was last read. */
  private sortedCache: readonly Origin[] | undefined;
  private quota: OriginQuota | undefined;
  private tombstones: Tombstones | undefined;
  /** The latest gaps, oldest first. Created with the first gap. */
  private gaps: LoggedGap[] | undefined;

  constructor(
    protected readonly context: Context,
    protected readonly peers: Introducers & { streamTimeoutOf(peer: Peer): number },
    readonly limits: MemoryLimits,
    protected readonly listener: OriginListener,
    protected readonly policy: OriginPolicy,
  ) {}

  // Finding origins.

  find(name: string): Origin | undefined {
    if (this.byName !== undefined) return this.byName.get(name);
    for (const origin of this.origins) if (origin.name === name) return origin;
    return undefined;
  }

  /** See `OriginPolicy.findLatest`. */
  findLatest(name: string): Origin | undefined {
    return this.policy.findLatest(name);
  }

  /** Returns the ID of the next rumor that this node would accept from an origin, even if the origin was removed. */
  nextIdOf(name: string): number {
    return this.find(name)?.nextId ?? this.tombstones?.find(name)?.nextId ?? 1;
  }

  /** The origins sorted by name, in UTF-16 code unit order. */
  get sorted(): readonly Origin[] {
    const { origins, sortedCache = [] } = this;
    if (sortedCache.length === origins.length) return sortedCache;
    const added = origins.slice(sortedCache.length).sort(compareNames);
    return (this.sortedCache = mergeByName(sortedCache, added));
  }

  // Adding origins.

  /**
   * Returns the origin with this name, adding it if necessary. A removed origin continues at the next ID of its
   * tombstone. Returns undefined if `from` may introduce no more origins for now.
   */
  getOrAddOrigin(name: string, from: Peer): Origin | undefined {
    const existing = this.find(name);
    if (existing !== undefined) return existing;
    if (!this.requestSlot(from)) return undefined;
    const tombstone = this.tombstones?.find(name);
    const origin = this.getOrAddWithoutQuota(name, from);
    if (tombstone === undefined) return origin;
    // The new `Origin` has none of the earlier rumors, so its history starts at the tombstone's next ID too.
    origin.skipTo(tombstone.nextId);
    this.version++;
    this.tombstones?.delete(name);
    // The disk still marks the origin as removed, so a restart would ignore the messages that the node accepts next.
    this.log.durable?.persistOrigin?.({ name, nextId: tombstone.nextId, nextHop: from });
    return origin;
  }

  /**
   * Returns the reason to drop a rumor because its origin was removed, or undefined if the rumor may be processed. A
   * rumor that is new according to the tombstone adds the origin again.
   */
  screen(rumor: Rumor, from: Peer): DropReason | undefined {
    if (this.find(rumor.origin) !== undefined) return undefined;
    const tombstone = this.tombstones?.find(rumor.origin);
    if (tombstone === undefined) return undefined;
    if (rumor.id < tombstone.nextId) return 'duplicate';
    return this.getOrAddOrigin(rumor.origin, from) === undefined ? 'origins-full' : undefined;
  }

  /**
   * Returns whether to request an origin that is not stored from a peer whose next ID for that origin is `nextId`. If
   * only a free slot is lacking, the call also schedules an eviction (see `requestSlot`).
   */
  wantsOrigin(name: string, nextId: number, from: Peer): boolean {
    if (this.declines(name, nextId) || !isValidName(name) || !this.policy.isValidOrigin(name)) return false;
    return this.requestSlot(from);
  }

  /**
   * Returns whether a peer may introduce another origin now. It reserves nothing. After a refusal, `OriginQuota` soon
   * resets the quotas and evicts origins if few slots are free, so that a later request can succeed.
   */
  private requestSlot(from: Peer): boolean {
    const { limits, origins, countByDiscoveredPeers } = this;
    const isTrusted = this.peers.isTrusted(from);
    // Trusted peers may fill the whole table, whereas the other peers share a part of it.
    const capacity = isTrusted ? limits.origins : discoveredPoolSize(limits.origins);
    const used = isTrusted ? origins.length : countByDiscoveredPeers;
    const free = Math.min(capacity - used, limits.origins - origins.length);
    // The quota refuses a peer that has recently introduced as many origins as there are free slots. While more slots
    // are free than used, no peer has that many origins in the table, so most nodes never allocate the quota.
    if (used < free) return true;
    this.quota ??= new OriginQuota(this.context, this.peers, this, limits.origins);
    return this.quota.allows(from, free);
  }

  /** Like `getOrAddOrigin`, but cannot fail and ignores tombstones. `from` is undefined if no peer is responsible. */
  protected getOrAddWithoutQuota(name: string, from: Peer | undefined): Origin {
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

  // Removing origins.

  /** Replaces origins with tombstones and frees their slots. Their messages stay in the log. */
  remove(names: readonly string[]): void {
    const removed = names.flatMap((name) => this.find(name) ?? []);
    if (removed.length === 0) return;
    for (const origin of removed) {
      this.listener.onOriginRemoved(origin);
      this.persistRemoval(origin);
    }
    const removedNames = new Set(names);
    this.origins = this.origins.filter(({ name }) => !removedNames.has(name));
    this.sortedCache = this.sortedCache?.filter(({ name }) => !removedNames.has(name));
    this.version++;
    for (const origin of removed) this.replaceWithTombstone(origin);
    const forgotten = this.openTombstones().trim(this.log.oldest, this.context.now);
    for (const name of forgotten) this.log.durable?.forgetOrigin?.(name);
  }

  private persistRemoval(origin: Origin): void {
    const { durable } = this.log;
    // The node stops asking peers for the origin's damaged messages, so readers of the log must stop waiting for them.
    for (const hole of origin.holes?.list ?? []) durable?.segments.damage?.abandon(origin.name, hole);
    durable?.persistOrigin?.({ ...this.snapshotOf(origin), nextHop: undefined, routes: [], isRemoved: true });
  }

  private replaceWithTombstone(origin: Origin): void {
    const { name, nextId, slot, introducedBy } = origin;
    this.byName?.delete(name);
    this.discardBuffered(name);
    (this.freeSlots ??= []).push(slot);
    const publishedAt = this.policy.publishedAtOf?.(origin);
    // The tombstone is kept at least until the log starts at `logEnd`. Otherwise, the log could get a message twice.
    this.openTombstones().add(name, { nextId, publishedAt, logEnd: origin.hasMessages ? this.log.next : 0 });
    this.policy.onOriginRemoved?.(origin);
    // The origin was not counted if its introducer was trusted at the time, so the count could become negative.
    if (introducedBy !== undefined && !this.peers.isTrusted(introducedBy))
      this.countByDiscoveredPeers = Math.max(0, this.countByDiscoveredPeers - 1);
  }

  /** Discards the out-of-order rumors of an origin that is being removed. */
  protected abstract discardBuffered(name: string): void;

  private openTombstones(): Tombstones {
    return (this.tombstones ??= new Tombstones(TOMBSTONES_PER_ORIGIN * this.limits.origins));
  }

  // Reading tombstones.

  /** Whether an origin that is absent from the version vector may be one that this node has removed. */
  get hasRemovedOrigins(): boolean {
    return this.tombstones !== undefined;
  }

  /**
   * For an origin that is not stored, returns whether a peer at `nextId` has nothing that this node wants. The peer
   * then has no rumors of the origin, or only rumors that this node accepted or skipped before it removed the origin.
   */
  declines(name: string, nextId: number): boolean {
    return nextId <= (this.tombstones?.find(name)?.nextId ?? 1);
  }

  /**
   * Describes a removed, silent origin as an empty history that starts at its next ID. A peer learns from it which
   * rumors once existed. Returns undefined for any other origin, and for an origin that had no rumors.
   */
  describeTombstone(name: string): HistoryRange | undefined {
    const tombstone = this.tombstones?.find(name);
    if (tombstone === undefined || tombstone.nextId === 1) return undefined;
    const { nextId, publishedAt } = tombstone;
    const isSilent = publishedAt !== undefined && this.policy.isOld?.(publishedAt) === true;
    return isSilent ? { origin: name, firstId: nextId, nextId, publishedAt } : undefined;
  }

  /** Returns the first `count` results of `describeTombstone` for the names that follow `after` in sorted order. */
  listTombstones(after: string, count: number): readonly HistoryRange[] {
    const ranges: HistoryRange[] = [];
    for (const name of this.tombstones?.namesAfter(after) ?? []) {
      const range = this.describeTombstone(name);
      if (range !== undefined) ranges.push(range);
      if (ranges.length === count) break;
    }
    return ranges;
  }

  /** Returns whether the node has deleted a tombstone at or after a monotonic time. */
  hasDeletedTombstoneSince(time: number): boolean {
    return this.tombstones !== undefined && this.tombstones.trimmedAt >= time;
  }

  // Saving and restoring. The log restores most of an origin. The storage keeps the rest in a snapshot of the origin.

  /** Returns the snapshots that the storage saves periodically, for the origins that the log cannot restore. */
  listOriginsBeyondLog(): readonly RestoredOrigin[] {
    // This node's current origin needs none, because `RumorStore.accept` saves each of its rumors at once.
    return this.origins
      .filter((origin) => origin.name !== this.context.origin && isBeyondLog(origin))
      .map((origin) => this.snapshotOf(origin));
  }

  /**
   * Saves at once which IDs of an origin were route rumors. The log records them only with the next message. Without a
   * record, the IDs would become a hole if the node restarted with a higher next ID.
   */
  protected persistRoutes(origin: Origin): void {
    if (this.log.durable === undefined) return;
    // Suppose that this node has lost its IDs 3..7, and that a peer returns the route rumor 4. If the node saved its
    // next ID 8 and crashed, it would not notice at the next start that 5..7 are lost. It therefore saves 5.
    const nextId = Math.max(1, ...origin.listRoutes().map(({ to }) => to));
    this.log.durable.persistOrigin?.({ ...this.snapshotOf(origin), nextId });
  }

  private snapshotOf(origin: Origin): RestoredOrigin {
    const { name, nextId, nextHop } = origin;
    return { name, nextId, nextHop, routes: origin.listRoutes(), publishedAt: this.policy.publishedAtOf?.(origin) };
  }

  /**
   * Rebuilds the table after a restart. Several sources may describe one origin, and the highest next ID applies. The
   * first source that names an origin determines its introducer.
   *
   * The sources are not in ID order, so this function raises next IDs with `Origin.continueAt` and `Origin.restore`.
   * Unlike `Origin.skipTo`, they do not mark the IDs in between as skipped, because another source may cover those IDs.
   *
   * @param firstIds For each origin of which retention has deleted rumors, the ID after the last deleted rumor.
   */
  protected restoreOrigins(restored: RestoredState, firstIds: ReadonlyMap<string, number>): void {
    const { messages, gaps, origins: snapshots } = restored;
    this.gaps = gaps.length === 0 ? undefined : gaps.slice(-MAX_REMEMBERED_GAPS);
    const nextHops = new Map<string, Peer>();
    for (const { name, nextId, nextHop, publishedAt, isRemoved } of snapshots) {
      if (isRemoved) this.openTombstones().add(name, { nextId, publishedAt, logEnd: messages.get(name)?.logEnd ?? 0 });
      if (nextHop !== undefined) nextHops.set(name, nextHop);
    }
    // The log may still contain entries of a removed origin, which must not bring that origin back.
    const isKept = (name: string): boolean => this.tombstones?.find(name) === undefined;
    for (const [name, firstId] of firstIds) {
      // This is not `??`, because `firstSender` is undefined if this node published the messages. Such an origin must
      // stay without an introducer, by which `OriginQuota` and `ProgressTracker` recognize this node's earlier epochs.
      const introducer = messages.has(name) ? messages.get(name)?.firstSender : nextHops.get(name);
      if (isKept(name)) this.getOrAddWithoutQuota(name, introducer).continueAt(firstId, undefined);
    }
    for (const [name, summary] of messages) if (isKept(name)) this.restoreMessages(name, summary);
    for (const gap of gaps) if (isKept(gap.origin)) this.restoreGap(gap, nextHops.get(gap.origin));
    for (const snapshot of snapshots) if (isKept(snapshot.name)) this.restoreSnapshot(snapshot);
  }

  /** Returns whether a rumor is in one of the latest gaps. A damaged record is a gap only until a peer repairs it. */
  hasSkipped(name: string, id: number): boolean {
    const isInGap = this.gaps?.some(({ origin, firstId, lastId }) => origin === name && firstId <= id && id <= lastId);
    return isInGap === true && this.find(name)?.retains({ from: id, to: id + 1 }) !== true;
  }

  protected rememberGap(gap: LoggedGap): void {
    if ((this.gaps ??= []).push(gap) > MAX_REMEMBERED_GAPS) this.gaps.shift();
  }

  private restoreMessages(name: string, { lastId, firstSender, lastSender, publishedAt }: RestoredMessages): void {
    const origin = this.getOrAddWithoutQuota(name, firstSender);
    // The sender of the last message becomes the next hop to the origin. A peer may have returned this node's own
    // messages after an earlier restart, but the node must not have a route to itself.
    origin.restore(lastId, this.isOwnOrigin(name) ? undefined : lastSender);
    this.policy.recordPublication?.(origin, publishedAt);
  }

  /** Returns whether an origin is this node, in its current epoch or an earlier one. */
  private isOwnOrigin(name: string): boolean {
    return nodeNameOf(name) === this.context.name;
  }

  private restoreGap({ origin: name, firstId, lastId }: LoggedGap, introducer: Peer | undefined): void {
    const origin = this.getOrAddWithoutQuota(name, introducer);
    origin.continueAt(lastId + 1, undefined);
    // A node must keep serving the messages before a gap (H6 in docs/reference/extensions.md), so the gap becomes a
    // hole in its history. If there are no such messages, the history starts after the gap.
    const hasEarlierMessages = origin.hasMessages && firstId > origin.firstRetainedId;
    if (hasEarlierMessages) origin.setHole({ from: firstId, to: lastId + 1 }, 'skipped');
    else origin.evictThrough(lastId);
  }

  private restoreSnapshot({ name, nextId, nextHop, routes = [], publishedAt }: RestoredOrigin): void {
    const origin = this.getOrAddWithoutQuota(name, nextHop);
    origin.continueAt(nextId, nextHop);
    for (const range of routes) origin.addRoutes(range);
    this.policy.recordPublication?.(origin, publishedAt);
  }

  checkInvariants(): void {
    const slotCount = this.origins.length + (this.freeSlots?.length ?? 0);
    for (const origin of this.origins) {
      const { name, slot } = origin;
      const isStoredOnce = this.find(name) === origin && this.tombstones?.find(name) === undefined;
      invariant(isStoredOnce, 'an origin is stored once, or else has a tombstone', { name });
      const ownsSlot = slot < slotCount && !this.freeSlots?.includes(slot);
      invariant(ownsSlot, 'the slot of an origin is not free', { name, slot });
      origin.checkInvariants();
    }
  }
}

/** Returns whether an origin has rumors, but its newest rumor is not a message that the log still contains. */
function isBeyondLog({ nextId, nextMessageId, firstRetainedId }: Origin): boolean {
  return nextId > 1 && (nextId > nextMessageId || nextId === firstRetainedId);
}

function compareNames(a: Origin, b: Origin): number {
  return a.name < b.name ? -1 : 1;
}

/** Merges two sorted lists. Few origins are added at a time, so merging is much cheaper than sorting all again. */
function mergeByName(old: readonly Origin[], added: readonly Origin[]): readonly Origin[] {
  const merged: Origin[] = [];
  let next = 0;
  for (const origin of old) {
    while (next < added.length && compareNames(added[next] as Origin, origin) < 0) merged.push(added[next++] as Origin);
    merged.push(origin);
  }
  while (next < added.length) merged.push(added[next++] as Origin);
  return merged;
}
