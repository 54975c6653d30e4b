// Records which rumors each neighbor has, like `tracker/progress.go` in etcd's raft. Backpressure, retention and the
// handover before a stop all read this record. A report does not prove that a message is on the neighbor's disk, so
// `min_replicas` asks for receipts in addition (replica-tracker.ts).
//
// The tracker learns from the packets that neighbors send anyway: Statuses, acknowledgments and tree entries. It
// normally records only this node's own origin. While a `ProgressWatch` is open, it also polls the neighbors that are
// behind, and records every origin if the watch asks for that.
//
// The backlog is the set of stored messages that no reachable neighbor has. The fastest neighbor therefore determines
// the backlog of each origin, and a slow neighbor delays nothing.
//
// Invariant: a neighbor counts as missing a rumor until it has reported otherwise, and its latest report applies. A
// neighbor that restarts without its messages therefore increases the backlog again.

import type { Neighbor } from '../peers/neighbor.js';
import { Capability, DECLINED_ID, type Status } from '../protocol/packet.js';
import type { Peer } from '../protocol/peer.js';
import type { Timer } from '../protocol/timers.js';
import type { Origin } from '../rumors/origin.js';
import { MAX_STATUS_ENTRIES } from '../rumors/version-vector.js';
import type { NodeComponents } from './components.js';
import type { Delivery } from './delivery.js';

/** The origins that a query or a watch covers: this node's current origin, or all origins. */
export type ProgressScope = 'own' | 'all';

/** Returns whether the rumors that a neighbor has count as replicated. */
type PeerFilter = (peer: Peer) => boolean;

/** A caller's wait for the backlog to shrink. */
export interface ProgressWatch {
  cancel(): void;
}

/** Tracks how far each neighbor has received each origin. Created on first use to save memory. */
export class ProgressTracker implements Timer {
  /**
   * Counter that tells waiting callers to check again. While a watch is open, it increases when a neighbor reports
   * progress, and after each poll because a neighbor may have become unreachable.
   */
  version = 0;
  /** For each tracked origin, the next ID that each neighbor has reported. */
  private readonly nextIds = new Map<Origin, Map<Peer, number>>();
  /** The open watches, by scope. */
  private readonly watches = { own: new Set<ProgressWatch>(), all: new Set<ProgressWatch>() };
  /** The filter of an open watch, which selects the neighbors that count. */
  private counts: PeerFilter | undefined;

  constructor(
    private readonly parts: NodeComponents,
    private readonly node: { readonly delivery: Delivery },
  ) {}

  // Queries.

  /** Whether at least one neighbor is a linked member, or has a validated address and is responding. */
  get hasReachableNeighbor(): boolean {
    for (const neighbor of this.parts.peers.neighbors) if (this.isReachable(neighbor)) return true;
    return false;
  }

  /**
   * Returns the number of stored messages that no reachable neighbor is known to have. For the scope `all`, the result
   * is an overestimate until the neighbors have answered the first poll of a watch with that scope.
   */
  countBacklog(scope: ProgressScope): number {
    return this.originsIn(scope).reduce((sum, origin) => sum + origin.countMessagesFrom(this.replicatedEnd(origin)), 0);
  }

  /** Returns the first ID of an origin that no reachable neighbor has. */
  replicatedEnd(origin: Origin): number {
    // Version vectors omit a stale origin, and neighbors decline its rumors.
    if (origin.isStale) return origin.nextId;
    let end = 1;
    for (const [peer, nextId] of this.nextIds.get(origin) ?? [])
      if (nextId > end && this.isReachable(this.parts.peers.find(peer)) && this.counts?.(peer) !== false) end = nextId;
    return end;
  }

  /**
   * Returns whether a reachable neighbor can receive an origin's retained rumors. A course node cannot skip rumors, so it
   * never accepts another one once it is missing a rumor that this node has discarded.
   */
  hasRecipient(origin: Origin): boolean {
    for (const neighbor of this.parts.peers.neighbors) {
      if (!this.isReachable(neighbor)) continue;
      if (neighbor.supports(Capability.history)) return true;
      if ((this.nextIds.get(origin)?.get(neighbor.peer) ?? 1) >= origin.firstRetainedId) return true;
    }
    return false;
  }

  private isReachable(neighbor: Neighbor | undefined): boolean {
    const { peers, context } = this.parts;
    if (neighbor === undefined || peers.isUnvalidated(neighbor.peer)) return false;
    return peers.reachability(neighbor, context.now) === 'reachable';
  }

  private originsIn(scope: ProgressScope): readonly Origin[] {
    const { rumors, context } = this.parts;
    if (scope === 'all') return rumors.origins;
    const own = rumors.find(context.origin);
    return own === undefined ? [] : [own];
  }

  /** The widest scope of the open watches. */
  private get scope(): ProgressScope {
    return this.watches.all.size > 0 ? 'all' : 'own';
  }

  private get isWatched(): boolean {
    return this.watches.own.size + this.watches.all.size > 0;
  }

  // Reports from neighbors.

  /** Records that a peer has the rumors of an origin below `nextId`. Ignores origins that are not being tracked. */
  record(peer: Peer, name: string, nextId: number): void {
    const { context, peers, rumors } = this.parts;
    if (name !== context.origin && this.scope === 'own') return;
    const origin = rumors.find(name);
    if (origin === undefined || !peers.isValidated(peer)) return;
    let byPeer = this.nextIds.get(origin);
    if (byPeer === undefined) this.nextIds.set(origin, (byPeer = new Map()));
    // A report says nothing about rumors that this node accepts later, even if their IDs are lower.
    const end = Math.min(nextId, origin.nextId);
    const previous = byPeer.get(peer) ?? 1;
    // A course node has no disk, so it loses either all rumors or none. Any other decrease is a reordered Status.
    if (end < previous && end > 1 && !peers.hasCapability(peer, Capability.bundles)) return;
    if (this.isWatched && end > previous) this.version++;
    byPeer.set(peer, end);
  }

  /** Records the entries of a neighbor's version vector. */
  onStatus({ want: wants, scope }: Status, from: Peer): void {
    const omitted = scope.kind === 'all' ? new Set(this.originsIn(this.scope).map(({ name }) => name)) : undefined;
    for (const { identifier, nextId } of wants) {
      omitted?.delete(identifier);
      // A neighbor declines an origin that it has already evicted or considers expired, so nothing is left to send.
      const isDeclined = nextId === DECLINED_ID && scope.kind === 'listed';
      this.record(from, identifier, isDeclined ? Number.POSITIVE_INFINITY : nextId);
    }
    for (const name of omitted ?? []) this.record(from, name, 1);
  }

  /** Polls a neighbor about the backlog, if there is one, because fingerprints do not show which rumors it has. */
  onFingerprints(from: Peer): void {
    if (this.countBacklog('own') > 0) this.poll(this.originsIn('own'), from);
  }

  removePeer(peer: Peer): void {
    for (const byPeer of this.nextIds.values()) byPeer.delete(peer);
  }

  removeOrigin(origin: Origin): void {
    this.nextIds.delete(origin);
  }

  // Polling.

  /**
   * Polls the neighbors about the backlog until the watch is canceled. Each reply also makes this node send the rumors
   * that the neighbor is missing, regardless of the dissemination strategy.
   *
   * @param counts Excludes neighbors from all queries while the watch is open.
   */
  watch(scope: ProgressScope, counts?: PeerFilter): ProgressWatch {
    const { timers, now } = this.parts.context;
    const cancel = (): void => {
      this.watches[scope].delete(watch);
      if (this.counts === counts) this.counts = undefined;
    };
    const watch: ProgressWatch = { cancel };
    this.counts ??= counts;
    // Wait for the next event-loop iteration, or the poll would be sent before the rumors that it asks about.
    if (this.watches[scope].size === 0) timers.armBy(this, now + 1);
    this.watches[scope].add(watch);
    return watch;
  }

  fire(now: number): void {
    if (!this.isWatched) return;
    const { context, peers } = this.parts;
    context.timers.arm(this, now + POLL_INTERVAL_MS);
    const behind = this.originsIn(this.scope).filter((each) => each.countMessagesFrom(this.replicatedEnd(each)) > 0);
    const polled = behind.slice(0, MAX_POLLED_ORIGINS);
    if (polled.length > 0) for (const peer of Array.from(peers.validated)) this.poll(polled, peer);
    this.version++;
  }

  /** Asks a neighbor how far it has received some origins. A course node reports that only to acknowledge a rumor. */
  private poll(origins: readonly Origin[], peer: Peer): void {
    const { context, peers, vector } = this.parts;
    if (!peers.hasCapability(peer, Capability.bundles)) {
      const origin = origins[context.random.below(origins.length)] as Origin;
      const newest = origin.get(origin.nextId - 1);
      if (newest !== undefined) this.node.delivery.offer(newest, peer);
      return;
    }
    for (let at = 0; at < origins.length; at += MAX_STATUS_ENTRIES) {
      const status = vector.withEntries(origins.slice(at, at + MAX_STATUS_ENTRIES).map(({ want }) => want));
      context.outbox.send({ kind: 'poll', status }, peer);
    }
  }
}

/** Interval between polls of the neighbors, in milliseconds. */
export const POLL_INTERVAL_MS = 100;

/** Maximum number of origins in one round of polls. Further origins follow as the backlog of the first ones clears. */
const MAX_POLLED_ORIGINS = 4 * MAX_STATUS_ENTRIES;
