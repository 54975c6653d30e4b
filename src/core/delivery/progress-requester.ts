// Sends progress queries when the ordinary packets of the neighbors do not show what `ProgressTracker` needs.
// progress-reporter.ts answers them at the other end.
//
// Callers tend to wait when the neighbors are already slow, so asking must not add much load. One query per neighbor
// therefore asks for everything that any caller lacks. It is repeated with exponential backoff if it is lost or brings
// no progress (X26 in docs/reference/extensions.md). A query lists:
// - the origins that have a backlog, for which the neighbor states what it has received.
// - the ranges of messages for which `min_replicas` calls wait, which the neighbor confirms once it has saved them.
// A course node does not understand queries. It is sent a rumor instead, which it acknowledges with a Status.
//
// A neighbor is "prompted" if there is something new to ask. Its next query then skips the backoff, and waits only
// until the outstanding query is answered or due for repetition. While no caller waits, only prompted neighbors are
// asked. peers/progress.ts has this state for each neighbor.
//
// Read `endIteration` and `query` first.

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

/** Minimum time after which a query is repeated, in milliseconds. It allows for a write to the neighbor's disk. */
const MIN_QUERY_TIMEOUT_MS = 100;

/** Maximum number of ranges in a repeated query. It then fits in one datagram, which suits a lossy or slow path. */
const MAX_REPEATED_RANGES = 48;

/** A drain may give up on a silent neighbor after about `ackTimeout`, so this many queries should fit in that time. */
const DRAIN_QUERIES_PER_ACK_TIMEOUT = 5;

/** The members of `ProgressTracker` that the requester uses. */
interface Tracker {
  version: number;
  readonly hasWaitingCallers: boolean;
  readonly isDraining: boolean;
  readonly statusWaitCount: number;
  readonly replicas: ReplicaTracker | undefined;
  listOriginsWithBacklog(): readonly Origin[];
  receivedBy(neighbor: Neighbor, origin: Origin): ReceivedRange;
}

/** Decides when to query each neighbor, and sends the queries. */
export class ProgressRequester implements Timer {
  /** Earliest time at which a query to some neighbor may be due, in monotonic milliseconds. */
  private dueAt = Number.POSITIVE_INFINITY;

  constructor(
    private readonly parts: NodeComponents,
    private readonly node: { readonly delivery: Delivery },
    private readonly tracker: Tracker,
  ) {}

  /** Prompts all validated neighbors, because a caller has started to wait. */
  promptAll(): void {
    const { context, peers } = this.parts;
    for (const peer of peers.validated) progressOf(peers.open(peer) as Neighbor).isPrompted = true;
    this.wakeBy(context.now);
  }

  /** Makes sure that the node wakes up for a neighbor's next query. Call it after changing the neighbor's record. */
  schedule({ progress }: Neighbor): void {
    if (this.tracker.hasWaitingCallers || progress?.isPrompted) this.wakeBy(progress?.queryAt ?? 0);
  }

  private wakeBy(time: number): void {
    const { now, timers } = this.parts.context;
    if (time >= this.dueAt) return;
    this.dueAt = time;
    // The timer is a fallback. If `time` has come, `endIteration` normally sends the query first and disarms the timer.
    timers.arm(this, Math.max(time, now + 1));
  }

  /** Does nothing. The timer only wakes the node, which then calls `endIteration`. */
  fire(): void {}

  /** Sends the queries that are due. All calls and packets of one iteration thus share one query per neighbor. */
  endIteration(): void {
    const { context, peers, settings } = this.parts;
    if (context.now < this.dueAt) return;
    this.dueAt = Number.POSITIVE_INFINITY;
    context.timers.disarm(this);
    let withBacklog: readonly Origin[] | undefined;
    for (const peer of Array.from(peers.validated)) {
      const neighbor = this.tracker.hasWaitingCallers ? peers.open(peer) : peers.find(peer);
      if (neighbor === undefined || !(this.tracker.hasWaitingCallers || neighbor.progress?.isPrompted)) continue;
      if (progressOf(neighbor).queryAt <= context.now)
        this.query(neighbor, (withBacklog ??= this.tracker.listOriginsWithBacklog()));
      this.schedule(neighbor);
    }
    if (!this.tracker.hasWaitingCallers) return;
    // No packet announces that a neighbor has become unreachable, so the callers must also check again periodically.
    this.tracker.version++;
    this.wakeBy(context.now + settings.ackTimeout);
  }

  /** Asks a neighbor for all evidence that the waiting callers lack. */
  private query(neighbor: Neighbor, withBacklog: readonly Origin[]): void {
    const { context, peers, settings } = this.parts;
    const { replicas, statusWaitCount, isDraining } = this.tracker;
    const { peer } = neighbor;
    const progress = progressOf(neighbor);
    const origins = pageOf(withBacklog, MAX_CHECKPOINT_ENTRIES, progress.queryCount);
    const ranges = selectRanges(replicas?.listUnconfirmed(progress) ?? [], progress);
    const needsOwnNextId = statusWaitCount > 0 && !progress.hasReported;
    // Until a Status shows its capabilities, the neighbor looks like a course node and is not asked to confirm ranges.
    const needsStatus = needsOwnNextId || (ranges.length > 0 && !peers.areCapabilitiesKnown(peer));
    const needsReport = origins.length + ranges.length > 0;
    // There is nothing to ask now, but confirmations expire. Check again when they are due for renewal.
    if (!needsStatus && !needsReport) return progress.rest(context.now + RENEWAL_AGE_MS);

    // An acknowledgment from a neighbor with gaps is no evidence, so each repeated query would follow another copy of
    // the same messages. If those copies filled a queue on the path, every query would be dropped behind them.
    const isRepetitionToNeighborWithGaps = progress.isAwaited && neighbor.supports(Capability.gaps);
    const maxTimeout = settings.ackTimeout / (isDraining ? DRAIN_QUERIES_PER_ACK_TIMEOUT : 1) + neighbor.lag;
    progress.onQuery(context.now, queryTimeoutOf(neighbor), maxTimeout);
    // Ignored queries make a neighbor unreachable. Otherwise, publishers could keep waiting for a neighbor that has
    // crashed and is sent nothing but queries.
    if (needsReport && answersQueries(neighbor)) peers.onQuerySent(neighbor, progress);
    if (needsStatus) this.requestStatus(neighbor);
    if (!isRepetitionToNeighborWithGaps) for (const range of ranges) this.sendLastRumor(range, neighbor);
    if (needsReport) this.node.delivery.senders.open(peer)?.query({ number: progress.queryCount, origins, ranges });
  }

  /**
   * Sends the last rumor of a range, which the strategy may not have forwarded to this neighbor. The reply shows which
   * earlier rumors are missing. A course node gets the rumor even if it has it, because its acknowledgment confirms
   * the range.
   */
  private sendLastRumor({ origin: name, lastId }: MessageRange, neighbor: Neighbor): void {
    const origin = this.parts.rumors.find(name);
    if (origin === undefined) return;
    if (answersQueries(neighbor) && lastId < this.tracker.receivedBy(neighbor, origin).to) return;
    const rumor = origin.get(lastId);
    if (rumor !== undefined) this.node.delivery.trySend([rumor], neighbor.peer);
  }

  /**
   * Asks for a Status, which reveals the neighbor's capabilities and the IDs that this node used before its restart. A
   * neighbor that is known to be a course node is not asked, because it does not support such requests.
   */
  private requestStatus(neighbor: Neighbor): void {
    const { context, peers, rumors, vector } = this.parts;
    const { peer } = neighbor;
    const own = vector.withEntries([want(context.origin, rumors.nextIdOf(context.origin))]);
    // A poll is a Status that a Peerster node answers at once. The neighbor may yet be a course node, which reads the
    // poll as an ordinary Status, so `challengeStatusFor` sends the full version vector instead of one entry.
    if (!peers.areCapabilitiesKnown(peer)) context.outbox.send(challengeStatusFor(this.parts, peer), peer);
    else if (answersQueries(neighbor)) context.outbox.send({ kind: 'poll', status: own }, peer);
  }

  checkInvariants(): void {
    const { dueAt } = this;
    const timerAt = this.parts.context.timers.deadlineOf(this);
    const hasTimerIfDue = Number.isFinite(timerAt) || !Number.isFinite(dueAt);
    invariant(hasTimerIfDue, 'a due progress query has a timer', { dueAt, timerAt });
  }
}

/** Returns a neighbor's progress record, creating it if necessary. */
export function progressOf(neighbor: Neighbor): Progress {
  return (neighbor.progress ??= new Progress());
}

/** Returns the time after which a query is first repeated, in milliseconds. */
export function queryTimeoutOf({ rtt }: Neighbor): number {
  return Math.max(MIN_QUERY_TIMEOUT_MS, rtt?.probeTimeout ?? 0);
}

/** Returns whether a neighbor is a Peerster node. The capability for bundles includes progress queries. */
export function answersQueries(neighbor: Neighbor): boolean {
  return neighbor.supports(Capability.bundles);
}

/**
 * Returns the ranges for a neighbor's next query. If they do not all fit, the oldest fill half of the query and the
 * others take turns. If all took turns, each neighbor could confirm different ranges. The confirmations would then
 * expire before enough neighbors had confirmed the same range, and no call would succeed.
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
