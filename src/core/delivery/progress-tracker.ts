// Records which rumors each neighbor has, like `tracker/progress.go` in etcd's raft. Backpressure, retention and the
// handover before a stop all read this record. A report does not prove that a message is on the neighbor's disk, so
// `min_replicas` asks for receipts in addition (replica-tracker.ts).
//
// The tracker learns from the packets that neighbors send anyway: Statuses, acknowledgments and tree entries. It
// normally records only this node's own origins. While a `ProgressWatch` is open, it also polls the neighbors that are
// behind, and records every origin if the watch asks for that.
//
// The backlog is the set of stored messages that no reachable neighbor has. The fastest neighbor therefore determines
// the backlog of each origin, and a slow neighbor delays nothing.
//
// Invariants:
// 1. A neighbor counts as missing a rumor until it has reported otherwise, and its latest report applies. A neighbor
//    that restarts without its messages therefore increases the backlog again.
// 2. The next ID of a neighbor that has skipped rumors is no evidence. Only its history offers count (X31 in
//    docs/reference/protocol.md). Messages that all neighbors have skipped are not part of the backlog, because no
//    neighbor will ever accept them.

import type { Neighbor } from '../peers/neighbor.js';
import { nodeNameOf } from '../protocol/epoch.js';
import { LIMITS } from '../protocol/limits.js';
import { Capability, DECLINED_ID, type HistoryMessage, type IdRange, type Status } from '../protocol/packet.js';
import type { Peer } from '../protocol/peer.js';
import type { Timer } from '../protocol/timers.js';
import type { Origin } from '../rumors/origin.js';
import { MAX_STATUS_ENTRIES } from '../rumors/version-vector.js';
import type { NodeComponents } from './components.js';
import type { DeclinedOrigins } from './declined-origins.js';
import type { Delivery } from './delivery.js';
import { historyRequest, sendHistory } from './statuses.js';

/** The origins that a watch covers: those under which this node has published, or all origins. */
type ProgressScope = 'own' | 'all';

/** Returns whether the rumors that a neighbor has count as replicated. */
type PeerFilter = (peer: Peer) => boolean;

/** The IDs of one origin that a neighbor has received. */
interface Progress extends IdRange {
  /** Whether the neighbor has stated the range explicitly. Otherwise, the range is inferred from its next ID. */
  readonly isExplicit: boolean;
}

const NO_PROGRESS: Progress = { from: 1, to: 1, isExplicit: false };

/** A caller's wait for the backlog to shrink. */
export interface ProgressWatch {
  cancel(): void;
}

/** Tracks how far each neighbor has received each origin. Created on first use to save memory. */
export class ProgressTracker implements Timer {
  /**
   * Counter that tells waiting callers to check again. While a watch is open, it increases when a neighbor reports
   * progress, and after each poll because a neighbor may have become unreachable. Opening a watch increases it too.
   */
  version = 0;
  /** For each tracked origin, the progress of each neighbor. */
  private readonly progress = new Map<Origin, Map<Peer, Progress>>();
  /** The open watches, by scope. */
  private readonly watches = { own: new Set<ProgressWatch>(), all: new Set<ProgressWatch>() };
  /** The filter of an open watch, which selects the neighbors that count. */
  private counts: PeerFilter | undefined;
  /** The names of this node's current origin and of the earlier epochs that it has restored from its disk. */
  private readonly ownNames: Set<string>;

  constructor(
    private readonly parts: NodeComponents,
    private readonly node: { readonly delivery: Delivery; readonly declined: DeclinedOrigins | undefined },
  ) {
    const { context, rumors } = parts;
    const restored = rumors.origins.filter(
      ({ name, introducedBy }) => introducedBy === undefined && nodeNameOf(name) === context.name,
    );
    this.ownNames = new Set([context.origin, ...restored.map(({ name }) => name)]);
  }

  // Queries.

  /** Number of this node's stored messages that no reachable neighbor is known to have. */
  get backlogCount(): number {
    return this.originsIn('own').reduce((sum, own) => sum + own.countMessagesFrom(this.replicatedEnd(own)), 0);
  }

  /** Returns the first ID of an origin that no reachable neighbor has, and that a neighbor may still accept. */
  replicatedEnd(origin: Origin): number {
    const ranges = this.listCopies(origin);
    let end = ranges.some(({ from }) => from > 1) ? this.firstAcceptableId(origin) : 1;
    for (const { from, to } of ranges) if (from <= end) end = Math.max(end, to);
    return end;
  }

  /** Returns the number of an origin's stored messages in a range of IDs that no reachable neighbor has. */
  countUnreplicated(origin: Origin, { from: firstId, to: endId }: IdRange): number {
    const countBetween = (from: number, to: number): number =>
      from < to ? origin.countMessagesFrom(from) - origin.countMessagesFrom(to) : 0;
    let [count, next] = [0, firstId];
    for (const { from, to } of this.listCopies(origin)) {
      count += countBetween(next, Math.min(from, endId));
      next = Math.max(next, to);
    }
    return count + countBetween(next, endId);
  }

  /** Returns whether a reachable neighbor can receive an origin's retained rumors. */
  hasRecipient(origin: Origin): boolean {
    for (const neighbor of this.parts.peers.neighbors) if (this.canReceive(neighbor, origin)) return true;
    return false;
  }

  /** Returns the ranges of an origin that the reachable neighbors have, ordered by their first ID. */
  private listCopies(origin: Origin): readonly IdRange[] {
    const ranges: IdRange[] = [];
    for (const peer of this.progress.get(origin)?.keys() ?? [])
      if (this.isReachable(this.parts.peers.find(peer)) && this.counts?.(peer) !== false)
        ranges.push(this.progressOf(peer, origin));
    return ranges.sort((a, b) => a.from - b.from);
  }

  /** Returns the lowest retained ID of an origin that a neighbor may still accept. Ignores draining neighbors. */
  private firstAcceptableId(origin: Origin): number {
    let firstId = origin.nextId;
    for (const neighbor of this.parts.peers.neighbors)
      if (this.canReceive(neighbor, origin) && !neighbor.supports(Capability.draining))
        firstId = Math.min(firstId, this.progressOf(neighbor.peer, origin).to);
    return Math.max(firstId, origin.firstRetainedId);
  }

  private progressOf(peer: Peer, origin: Origin): Progress {
    if (this.node.declined?.covers(peer, origin)) return { from: 1, to: origin.nextId, isExplicit: true };
    const progress = this.progress.get(origin)?.get(peer) ?? NO_PROGRESS;
    return progress.isExplicit || !this.parts.peers.hasCapability(peer, Capability.gaps) ? progress : NO_PROGRESS;
  }

  /** A course node cannot skip rumors, so it accepts no more once it is missing a rumor that this node has discarded. */
  private canReceive(neighbor: Neighbor, origin: Origin): boolean {
    if (!this.isReachable(neighbor)) return false;
    return neighbor.supports(Capability.history) || this.progressOf(neighbor.peer, origin).to >= origin.firstRetainedId;
  }

  private isReachable(neighbor: Neighbor | undefined): boolean {
    const { peers, context } = this.parts;
    if (neighbor === undefined || peers.isUnvalidated(neighbor.peer)) return false;
    return peers.reachability(neighbor, context.now) === 'reachable';
  }

  originsIn(scope: ProgressScope): readonly Origin[] {
    const { rumors } = this.parts;
    return scope === 'all' ? rumors.origins : [...this.ownNames].flatMap((name) => rumors.find(name) ?? []);
  }

  /** The widest scope of the open watches. */
  private get scope(): ProgressScope {
    return this.watches.all.size > 0 ? 'all' : 'own';
  }

  private get isWatched(): boolean {
    return this.watches.own.size + this.watches.all.size > 0;
  }

  // Reports from neighbors.

  /** Records a peer's next ID for an origin. Ignores origins that are not being tracked. */
  record(peer: Peer, name: string, nextId: number): void {
    if (this.recordNextId(peer, name, nextId)) this.queryHistory([name], peer);
  }

  /** Records the entries of a neighbor's version vector. */
  onStatus({ want: wants, scope }: Status, from: Peer): void {
    const omitted = scope.kind === 'all' ? new Set(this.originsIn(this.scope).map(({ name }) => name)) : undefined;
    const unproven: string[] = [];
    for (const { identifier, nextId } of wants) {
      omitted?.delete(identifier);
      // A neighbor declines an origin that it has already removed, so nothing is left to send.
      if (nextId === DECLINED_ID && scope.kind === 'listed')
        this.recordRange(from, identifier, 1, Number.POSITIVE_INFINITY);
      else if (this.recordNextId(from, identifier, nextId)) unproven.push(identifier);
    }
    for (const name of omitted ?? []) this.recordNextId(from, name, 1);
    this.queryHistory(unproven, from);
  }

  /** Records the history offers of a neighbor that has skipped rumors. */
  onHistory({ kind, ranges }: HistoryMessage, from: Peer): void {
    if (kind !== 'offer' || !this.parts.peers.hasCapability(from, Capability.gaps)) return;
    for (const { origin, firstId, nextId } of ranges) this.recordRange(from, origin, firstId, nextId);
  }

  /** Returns whether the peer may have more of the backlog, but must prove that with a history offer. */
  private recordNextId(peer: Peer, name: string, nextId: number): boolean {
    const { peers } = this.parts;
    const origin = this.findTracked(name, peer);
    if (origin === undefined) return false;
    // A report says nothing about rumors that this node accepts later, even if their IDs are lower.
    const to = Math.min(nextId, origin.nextId);
    const previous = this.progressOf(peer, origin);
    if (peers.hasCapability(peer, Capability.gaps)) {
      if (to < previous.to) this.update(peer, origin, { ...previous, from: Math.min(previous.from, to), to });
      return to > previous.to && to > this.replicatedEnd(origin);
    }
    // A course node has no disk, so it loses either all rumors or none. Any other decrease is a reordered Status.
    const isReordered = to < previous.to && to > 1 && !peers.hasCapability(peer, Capability.bundles);
    if (!isReordered) this.update(peer, origin, { from: 1, to, isExplicit: false });
    return false;
  }

  private recordRange(peer: Peer, name: string, firstId: number, nextId: number): void {
    const origin = this.findTracked(name, peer);
    if (origin === undefined) return;
    const previous = this.progressOf(peer, origin);
    const to = Math.min(nextId, origin.nextId);
    // The peer has received the rumors of an adjoining earlier range, even if it has evicted them since.
    const from = Math.min(firstId, to, firstId <= previous.to ? previous.from : firstId);
    this.update(peer, origin, { from, to, isExplicit: true });
  }

  private findTracked(name: string, reporter: Peer): Origin | undefined {
    const { peers, rumors } = this.parts;
    const isTracked = this.ownNames.has(name) || this.scope === 'all';
    return isTracked && peers.isValidated(reporter) ? rumors.find(name) : undefined;
  }

  private update(peer: Peer, origin: Origin, progress: Progress): void {
    if (this.isWatched && progress.to > this.progressOf(peer, origin).to) this.version++;
    let byPeer = this.progress.get(origin);
    if (byPeer === undefined) this.progress.set(origin, (byPeer = new Map()));
    byPeer.set(peer, progress);
  }

  /** Asks a peer for its history offers. The query names the highest ID, so that the peer sends no rumors. */
  private queryHistory(names: readonly string[], peer: Peer): void {
    const requests = names.map((origin) => historyRequest(origin, LIMITS.maxRumorId));
    sendHistory(this.parts, 'query', requests, peer);
  }

  /** Polls a neighbor about the backlog, if there is one, because fingerprints do not show which rumors it has. */
  onFingerprints(from: Peer): void {
    const behind = this.listBehind('own');
    if (behind.length > 0) this.poll(behind, from);
  }

  removePeer(peer: Peer): void {
    for (const byPeer of this.progress.values()) byPeer.delete(peer);
  }

  removeOrigin(origin: Origin): void {
    this.progress.delete(origin);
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
    this.version++;
    return watch;
  }

  fire(now: number): void {
    if (!this.isWatched) return;
    const { context, peers } = this.parts;
    context.timers.arm(this, now + POLL_INTERVAL_MS);
    const polled = this.listBehind(this.scope);
    if (polled.length > 0) for (const peer of Array.from(peers.validated)) this.poll(polled, peer);
    this.version++;
  }

  /** Returns the origins for one round of polls, which have messages that no neighbor is known to have. */
  private listBehind(scope: ProgressScope): readonly Origin[] {
    const behind = this.originsIn(scope).filter((each) => each.countMessagesFrom(this.replicatedEnd(each)) > 0);
    return behind.slice(0, MAX_POLLED_ORIGINS);
  }

  /** Asks a neighbor how far it has received some origins. A course node reports that only to acknowledge a rumor. */
  private poll(origins: readonly Origin[], peer: Peer): void {
    const { context, peers, vector } = this.parts;
    if (!peers.hasCapability(peer, Capability.bundles)) {
      const origin = origins[context.random.below(origins.length)] as Origin;
      const newest = origin.get(origin.nextId - 1);
      if (newest !== undefined) this.node.delivery.offer([newest], peer);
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
