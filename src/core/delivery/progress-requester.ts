// Sends the progress queries of a `ProgressTracker`.

import type { Neighbor } from '../peers/neighbor.js';
import { Progress, type ReceivedRange } from '../peers/progress.js';
import { invariant } from '../protocol/invariant.js';
import {
  Capability,
  MAX_CHECKPOINT_ENTRIES,
  MAX_CHECKPOINT_RANGES,
  type MessageRange,
  want,
} from '../protocol/packet.js';
import type { Timer } from '../protocol/timers.js';
import type { Origin } from '../rumors/origin.js';
import type { NodeComponents } from './components.js';
import type { Delivery } from './delivery.js';
import { RENEWAL_AGE_MS, type ReplicaTracker } from './replica-tracker.js';
import { challengeStatusFor } from './statuses.js';

/** The parts of `ProgressTracker` that determine whether and what to ask. */
interface QueryDemand {
  version: number;
  readonly isWatched: boolean;
  readonly isDraining: boolean;
  readonly statusWaitCount: number;
  readonly replicas: ReplicaTracker | undefined;
  listBehind(): readonly Origin[];
  receivedBy(neighbor: Neighbor, origin: Origin): ReceivedRange;
}

/** Decides when to query each neighbor, and sends the queries. */
export class ProgressRequester implements Timer {
  /** Time at which a query to some neighbor may be due. */
  private dueAt = Number.POSITIVE_INFINITY;

  constructor(
    private readonly parts: NodeComponents,
    private readonly node: { readonly delivery: Delivery },
    private readonly tracker: QueryDemand,
  ) {}

  promptAll(): void {
    const { context, peers } = this.parts;
    for (const peer of peers.validated) progressOf(peers.open(peer) as Neighbor).isPrompted = true;
    this.wakeBy(context.now);
  }

  schedule({ progress }: Neighbor): void {
    if (this.tracker.isWatched || progress?.isPrompted) this.wakeBy(progress?.queryAt ?? 0);
  }

  private wakeBy(time: number): void {
    const { now, timers } = this.parts.context;
    if (time >= this.dueAt) return;
    this.dueAt = time;
    timers.arm(this, Math.max(time, now + 1));
  }

  /** Does nothing. The timer only wakes the node, which then calls `endIteration`. */
  fire(): void {}

  /** Sends the queries that are due. */
  endIteration(): void {
    const { context, peers } = this.parts;
    if (context.now < this.dueAt) return;
    this.dueAt = Number.POSITIVE_INFINITY;
    context.timers.disarm(this);
    let behind: readonly Origin[] | undefined;
    for (const peer of Array.from(peers.validated)) {
      const neighbor = this.tracker.isWatched ? peers.open(peer) : peers.find(peer);
      if (neighbor === undefined || !(this.tracker.isWatched || neighbor.progress?.isPrompted)) continue;
      if (progressOf(neighbor).queryAt <= context.now) this.query(neighbor, (behind ??= this.tracker.listBehind()));
      this.schedule(neighbor);
    }
    if (!this.tracker.isWatched) return;
    this.tracker.version++;
    this.wakeBy(context.now + this.parts.settings.ackTimeout);
  }

  /** Asks a neighbor for all evidence that the waiting callers lack. */
  private query(neighbor: Neighbor, behind: readonly Origin[]): void {
    const { context, peers, settings } = this.parts;
    const { peer } = neighbor;
    const progress = progressOf(neighbor);
    const origins = pageOf(behind, MAX_CHECKPOINT_ENTRIES, progress.queryCount);
    const ranges = selectRanges(this.tracker.replicas?.listUnconfirmed(progress) ?? [], progress);
    const needsStatus =
      (this.tracker.statusWaitCount > 0 && !progress.hasReported) ||
      (ranges.length > 0 && !peers.areCapabilitiesKnown(peer));
    const needsReport = origins.length + ranges.length > 0;
    if (!needsStatus && !needsReport) return progress.rest(context.now + RENEWAL_AGE_MS);
    // A drain may give up on a neighbor after a silence of about `ackTimeout`, so several attempts must fit in that time.
    const maxTimeout = settings.ackTimeout / (this.tracker.isDraining ? 5 : 1) + neighbor.lag;
    // Only a report shows what a neighbor with gaps has. Needless copies ahead of every query could fill the path's queue.
    const toResend = progress.isAwaited && neighbor.supports(Capability.gaps) ? [] : ranges;
    progress.onQuery(context.now, queryTimeoutOf(neighbor), maxTimeout);
    if (needsReport && answersQueries(neighbor)) peers.onQuerySent(neighbor, progress);
    if (needsStatus) this.requestStatus(neighbor);
    for (const { origin, lastId } of toResend) this.trySend(this.parts.rumors.find(origin), lastId, neighbor);
    if (needsReport) this.node.delivery.senders.open(peer)?.query({ number: progress.queryCount, origins, ranges });
  }

  /** Sends a rumor that a neighbor may be missing. A course node reports its state only to acknowledge a rumor. */
  private trySend(origin: Origin | undefined, id: number, neighbor: Neighbor): void {
    if (origin === undefined || (answersQueries(neighbor) && id < this.tracker.receivedBy(neighbor, origin).to)) return;
    const rumor = origin.get(id);
    if (rumor !== undefined) this.node.delivery.trySend([rumor], neighbor.peer);
  }

  /**
   * Asks for a Status, which reveals the neighbor's capabilities and the IDs that this node used before its restart.
   */
  private requestStatus(neighbor: Neighbor): void {
    const { context, peers, rumors, vector } = this.parts;
    const { peer } = neighbor;
    const own = vector.withEntries([want(context.origin, rumors.nextIdOf(context.origin))]);
    if (!peers.areCapabilitiesKnown(peer)) context.outbox.send(challengeStatusFor(this.parts, peer), peer);
    else if (answersQueries(neighbor)) context.outbox.send({ kind: 'poll', status: own }, peer);
  }

  checkInvariants(): void {
    const { context } = this.parts;
    const { dueAt } = this;
    const timerAt = context.timers.deadlineOf(this);
    invariant(Number.isFinite(timerAt) || !Number.isFinite(dueAt), 'a due progress query has a timer', {
      dueAt,
      timerAt,
    });
  }
}

export function progressOf(neighbor: Neighbor): Progress {
  return (neighbor.progress ??= new Progress());
}

export function queryTimeoutOf({ rtt }: Neighbor): number {
  return Math.max(MIN_QUERY_TIMEOUT_MS, rtt?.probeTimeout ?? 0);
}

export function answersQueries(neighbor: Neighbor): boolean {
  return neighbor.supports(Capability.bundles);
}

/**
 * Returns the ranges for a neighbor's next query. Half of the query always lists the oldest ranges, because a call
 * succeeds only if several neighbors confirm its range at about the same time.
 */
function selectRanges(ranges: readonly MessageRange[], { isAwaited, queryCount }: Progress): readonly MessageRange[] {
  const half = (isAwaited ? MAX_REPEATED_RANGES : MAX_CHECKPOINT_RANGES) / 2;
  return [...ranges.slice(0, half), ...pageOf(ranges.slice(half), half, queryCount)];
}

/** Returns at most `size` items. Successive turns cover the whole list, so that stuck items do not block the others. */
function pageOf<T>(items: readonly T[], size: number, turn: number): readonly T[] {
  if (items.length <= size) return items;
  const start = Math.min((turn % Math.ceil(items.length / size)) * size, items.length - size);
  return items.slice(start, start + size);
}

/** Maximum number of ranges in a repeated query. It then fits in one datagram, which suits a lossy or slow path. */
const MAX_REPEATED_RANGES = 48;

/** Minimum time after which a query is repeated, in milliseconds. It allows for a write to the neighbor's disk. */
const MIN_QUERY_TIMEOUT_MS = 100;
