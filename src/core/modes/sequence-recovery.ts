// ID recovery in the course mode (I5 and I7 in docs/reference/protocol.md).
//
// A node that restarts without its log would number its rumors from 1 again. Its peers still have *earlier rumors*,
// which the node published before the restart, and would drop the new ones as duplicates. The node therefore waits
// until its peers have returned the earlier rumors. It cannot wait forever, because the peers may be down. If it then
// assigns an ID that turns out to be in use (a *conflict*), it republishes the message under a higher ID.
//
// Both cases, from test/core/modes/restart.test.ts. The node had published x, y and z:
//
//   The peer answers in time                      The peer answers late
//   node                     peer                 node                     peer
//    |<--- Status: next 4 ----|                    | the wait times out     |
//    |<--- rumors 1 to 3 -----|                    |---- rumor 1 "mine" --->|  dropped
//    |<--- Status: next 4 ----|                    |<--- Status: next 4 ----|
//    | the wait ends          |                    |<--- rumors 1 to 3 -----|
//    |---- rumor 4 "new" ---->|                    |---- rumor 4 "mine" --->|
//
// The state consists of two flags, and either can be set first:
//
//   isSettled     The startup wait has ended, so the node may assign IDs. Set by a Status that shows no missing earlier
//                 rumors (`onStatus`), or by the timer (`fire`). Set from the start without peers or a timeout.
//                 Without peers, the wait takes place when the first peer is added (`onFirstPeer`).
//   isConfirmed   The node will not republish anymore, so a forged rumor in its name cannot duplicate its messages.
//                 Set by a trusted peer's Status that rules out a conflict (`mayConfirm`), or by `republish`.
//
// An unconfirmed node stops tracking new IDs once the peers have had enough time to report (`isFinal`, `onIssued`).
//
// The timer first ends the startup wait, and later starts the republishing. Both are postponed while the node makes
// progress toward the next ID that a trusted peer has reported, because a long history can take minutes to return.
// A Status never advances the node's next ID, so a false Status cannot exhaust the IDs.
//
// Recovery fails, and the node can assign an ID twice, in these cases:
// - No peer responds within `idRecoveryTimeout`, or within 5 s if the node's log may be incomplete. A second restart
//   during the recovery can cause that, and so can a peer without extensions that first returns other origins' rumors.
// - The node publishes a message before it has any peer.
// - The first response does not cover the node's latest rumors, because the peer is missing them or the response is stale.
// - For 5 s, none of those rumors arrives and no configured peer offers them.
// If all neighbors have lost their state too, and the other nodes have discarded the node's early rumors, a node that
// publishes at least once per `historyTimeout` can reuse every earlier ID.
//
// Read `onStatus` and `fire` first, then `republish`.

import type { NodeComponents } from '../delivery/components.js';
import { historyRequest, sendHistory } from '../delivery/statuses.js';
import type { IdRecovery } from '../mode.js';
import type { Content } from '../protocol/content.js';
import { LIMITS } from '../protocol/limits.js';
import {
  Capability,
  status as createStatus,
  type HistoryRange,
  LISTED_ORIGINS,
  type Status,
  type StatusScope,
  want,
} from '../protocol/packet.js';
import type { Peer } from '../protocol/peer.js';
import type { Timer } from '../protocol/timers.js';
import type { RestoredState } from '../rumors/log.js';
import type { Origin } from '../rumors/origin.js';
import { UnconfirmedMessages } from './unconfirmed-messages.js';

export interface Publisher {
  /** Publishes messages under this node's next IDs. */
  publish(contents: readonly Content[]): void;
  /** Called when the node may start assigning IDs. */
  onSettled(): void;
}

/** Determines the first unused rumor ID of a node that may have restarted. Times are monotonic milliseconds. */
export class SequenceRecovery implements IdRecovery, Timer {
  isSettled: boolean;
  private isConfirmed = false;

  // What is known about the earlier rumors.

  /** The next unused ID that the data directory has recorded outside the log. */
  private readonly restoredNextId: number;
  /** The highest next ID that any peer or the data directory has claimed. Below it, no Status ends the startup wait. */
  private claimedNextId: number;
  /** The highest next ID according to a trusted peer or the data directory. Below it, the timer waits for progress. */
  private trustedNextId: number;
  /** Time until which reports can raise `trustedNextId`. The first report from a trusted peer sets it. */
  private reportsUntil: number | undefined;
  /** This node's next ID when it last made progress toward `trustedNextId`, and the time of that progress. */
  private progress: { readonly nextId: number; readonly at: number };

  // The startup wait.

  /** Time that the node waits for a first response. */
  private readonly responseTimeout: number;
  /** The node's start, or the end of the extra time that `onHistoryMissing` has granted. See `fire`, `extendWait`. */
  private waitBaseAt: number;
  private hasAwaitedHistory = false;
  /** Whether `onFirstPeer` has started the wait. The end of such a wait must not cause another route rumor. */
  private isWaitLate = false;
  /** The trusted peer that last reported earlier rumors that this node is missing. */
  private reporter: Peer | undefined;
  private reporterQueriedAt = Number.NEGATIVE_INFINITY;
  /** Deadline for the offer that answers the query of `onCheckpoint`. Undefined until that query is sent. */
  private offerDueAt: number | undefined;

  // Conflicts.

  /** Exists from the first unconfirmed ID until the confirmation. */
  private unconfirmed: UnconfirmedMessages | undefined;
  /** Time by which all peers should have reported the earlier IDs. The first Status from any peer sets it. */
  private unconfirmedUntil: number | undefined;
  /** Time beyond which further conflicts do not postpone the republishing. */
  private republishBy: number | undefined;

  /** @param mustWait Whether the node has peers and must therefore wait for a Status. */
  constructor(
    private readonly parts: NodeComponents,
    private readonly publisher: Publisher,
    mustWait: boolean,
    { nextOwnId = 1, mayHaveLostData = false }: Partial<RestoredState> = {},
  ) {
    const { context, rumors, settings } = parts;
    this.isSettled = !mustWait || settings.idRecoveryTimeout === 0;
    this.waitBaseAt = context.now;
    this.restoredNextId = nextOwnId;
    this.claimedNextId = this.trustedNextId = nextOwnId;
    this.progress = { nextId: this.nextId, at: context.now };
    // If the log is incomplete, for example because it is an old backup, only the peers can return the rest.
    this.responseTimeout = this.isBehindClaim || mayHaveLostData ? this.longTimeout : settings.idRecoveryTimeout;
    if (this.isSettled) rumors.skipOwnIds(nextOwnId);
    else context.timers.arm(this, context.now + this.responseTimeout);
  }

  /** Whether recovery has finished, so that this object can be discarded. */
  get isDone(): boolean {
    return this.isSettled && this.isConfirmed;
  }

  /** Whether the node is confirmed, or the peers have had enough time to report the earlier IDs. */
  get isFinal(): boolean {
    return this.isConfirmed || (this.unconfirmedUntil !== undefined && this.parts.context.now > this.unconfirmedUntil);
  }

  /** Returns whether a trusted peer or the data directory has shown that an ID was used before this node started. */
  wasUsed(id: number): boolean {
    return id < this.trustedNextId;
  }

  /**
   * Starts the wait of a node that had no peer to wait for. A client's `restart` adds the peers only after the start, and
   * its next message would race with their responses.
   */
  onFirstPeer(): void {
    const { context, settings } = this.parts;
    // The peer may have added this node first. Its Status would have ended the wait unless it showed earlier rumors.
    const isAnswered = this.unconfirmedUntil !== undefined && !this.isBehindClaim;
    if (!this.isSettled || isAnswered || settings.idRecoveryTimeout === 0) return;
    this.isSettled = false;
    this.isWaitLate = true;
    this.waitBaseAt = context.now;
    context.timers.arm(this, context.now + this.responseTimeout);
  }

  // Learning from Statuses.

  /** Handles all or part of a peer's version vector, which may show the IDs that this node used before restarting. */
  onStatus(status: Status, from: Peer): void {
    const { name, now } = this.parts.context;
    this.unconfirmedUntil ??= now + this.longTimeout;
    let reportedNextId = 1;
    for (const { identifier, nextId } of status.want)
      if (identifier === name && nextId > reportedNextId) reportedNextId = nextId;
    if (reportedNextId > this.claimedNextId) this.claimedNextId = reportedNextId;
    // Any host can become a discovered peer. If its empty Status confirmed the IDs, the node would ignore the conflicts
    // that its configured peers reveal later.
    if (this.parts.peers.isTrusted(from)) {
      this.recordUsedIds(reportedNextId, status.scope);
      this.recordReporter(reportedNextId, from);
      if (this.mayConfirm(reportedNextId, status.scope, this.unconfirmedUntil)) this.confirm();
    }

    if (this.isSettled || this.isBehindClaim) return;
    // A `listed` Status may omit this node even if the peer has its rumors. A `range` Status does end the wait, even if
    // its range excludes this node. It cannot confirm the IDs, so `republish` can still repair a conflict.
    if (status.scope.kind === 'listed') return;
    this.settle();
  }

  /** Raises `trustedNextId` to the next ID that a trusted peer has reported for this node. */
  private recordUsedIds(reportedNextId: number, scope: StatusScope): void {
    const { now } = this.parts.context;
    // A partial Status without rumors of this node may not cover its name, so it does not count as a report.
    if (reportedNextId === 1 && scope.kind !== 'all') return;
    this.reportsUntil ??= now + this.longTimeout;
    // If another running node has the same name, the reported ID keeps rising, and this node would wait forever.
    if (now > this.reportsUntil) return;
    // A report that reveals no further IDs is not progress, and must not restart the timeout.
    if (reportedNextId <= Math.max(this.trustedNextId, this.nextId)) return;
    this.trustedNextId = reportedNextId;
    this.recordProgress(now);
  }

  /** Remembers a trusted peer that has missing earlier rumors, so that the timer can ask that peer for them. */
  private recordReporter(reportedNextId: number, from: Peer): void {
    const { context, settings } = this.parts;
    if (reportedNextId <= this.nextId) return;
    // The report came too late to raise `trustedNextId`, so the timer would not ask this peer. An earlier timer would
    // only end the wait early, for example during the extra time of `onHistoryMissing`.
    if (!this.wasUsed(this.nextId)) return;
    this.reporter = from;
    // The timer may be set to the long timeout, at which it would give up without ever having asked this peer.
    if (!this.isSettled) context.timers.armBy(this, context.now + settings.idRecoveryTimeout);
  }

  /** Returns whether a trusted peer's Status shows that the newly assigned IDs were unused. A partial one cannot. */
  private mayConfirm(reportedNextId: number, scope: StatusScope, unconfirmedUntil: number): boolean {
    if (scope.kind !== 'all') return false;
    // Another Status has shown earlier rumors that are still missing, and their arrival may reveal a conflict.
    if (this.wasUsed(this.nextId)) return false;
    // The peer has no rumors of this node, so there is no sign of a restart.
    if (reportedNextId === 1) return true;
    // The report came too late to raise `trustedNextId`, but the rumors that it announces may still reveal a conflict.
    if (reportedNextId > this.nextId) return false;
    // Suppose that A has the earlier rumor 1, and B has 1 and 2. After A's Status, this node assigns ID 2. It must stay
    // unconfirmed for a while, so that it republishes that message when B's rumor 2 arrives.
    return this.parts.context.now > unconfirmedUntil;
  }

  // Learning from checkpoints and offers.

  /**
   * Handles a checkpoint. A peer that is far ahead answers this node's Status with a stream of rumors instead of a
   * Status, and may send hundreds of other origins first. The startup wait would time out meanwhile, so the node asks
   * once for its own rumors, and waits for the offer that answers the query.
   */
  onCheckpoint(from: Peer): void {
    if (!this.parts.peers.isTrusted(from)) return;
    if (this.isSettled || this.hasTrustedReport || this.offerDueAt !== undefined) return;
    this.offerDueAt = this.parts.context.now + this.queryInterval;
    this.queryEarlierRumors(from);
  }

  /** Handles an offer. A trusted peer's range of this node's IDs counts like an entry of a Status. */
  onOffer(ranges: readonly HistoryRange[], from: Peer): void {
    const { name, now, outbox } = this.parts.context;
    const own = ranges.find(({ origin }) => origin === name);
    // A peer that has discarded rumors answers this node's Status with offers, and may offer other origins first.
    if (own === undefined) return this.onCheckpoint(from);
    if (!this.parts.peers.isTrusted(from)) return;
    // An offer ends at the first hole. A peer that has IDs 1..3 and 8..9 offers 1..3, and this node would take 4 for
    // its next ID. A poll makes the peer state its real next ID in a Status.
    const hasHoles = own.wantedId !== undefined;
    if (hasHoles && !this.hasTrustedReport) {
      const status = this.parts.vector.withEntries([want(name, this.nextId)]);
      return void outbox.send({ kind: 'poll', status }, from);
    }
    // The awaited offer matters even if it has no missing rumors, because it ends the wait that `onCheckpoint` began.
    if (this.isAwaitingOffer(now)) this.offerDueAt = now;
    else if (own.nextId <= this.nextId) return;
    // A congested link can delay the offered rumors for any amount of time. The node would reuse their IDs if it gave
    // up on a configured peer that is still responding.
    if (this.parts.peers.isConfigured(from)) this.recordProgress(now);
    this.onStatus(createStatus([want(name, own.nextId)], LISTED_ORIGINS), from);
  }

  /**
   * Called when a peer has discarded the next earlier rumor, and `History` starts to look for it elsewhere. That search
   * can take longer than the startup wait. The wait is prolonged so that the node can skip the discarded rumors and
   * receive the later ones before it assigns an ID. That happens once, or a peer that keeps discarding the rumors of a
   * running node with the same name would prolong the wait forever.
   */
  onHistoryMissing(): void {
    if (this.isSettled || this.hasAwaitedHistory) return;
    const { now, timers } = this.parts.context;
    this.hasAwaitedHistory = true;
    // The next ID is in use, so a Status from a peer without earlier rumors must not end the wait.
    this.claimedNextId = Math.max(this.claimedNextId, this.nextId + 1);
    this.waitBaseAt = now + 2 * this.parts.settings.historyTimeout;
    timers.arm(this, this.waitBaseAt);
  }

  // Learning from rumors and gaps.

  /** Handles an accepted rumor with this node's name. It is an earlier rumor, unless another node has the same name. */
  onOwnRumorReceived(id: number): void {
    if (!this.isSettled) return this.extendWait();
    if (this.unconfirmed === undefined) return;
    this.unconfirmed.addEarlierRumor(id);
    this.scheduleRepublishing(this.unconfirmed);
  }

  /** Handles a gap in this node's own rumors, which shows that all lower IDs were in use. Call it before skipping. */
  onSkipping(): void {
    if (!this.isSettled) return this.extendWait();
    if (this.unconfirmed === undefined) return;
    // Once collecting has begun, `scheduleRepublishing` waits for the timer, and so for the gap. `republish` later
    // collects the messages that must be read from the disk first.
    this.unconfirmed.collect(this.ownOrigin);
    this.unconfirmed.markAllConflicting();
    this.scheduleRepublishing(this.unconfirmed);
  }

  /** Records that a peer has a different message under one of this node's IDs. */
  onConflict(id: number): void {
    if (!this.unconfirmed?.includes(id)) return;
    this.unconfirmed.addConflict(id);
    this.scheduleRepublishing(this.unconfirmed);
  }

  /** Records an ID that this node has just assigned to a message. */
  onIssued(id: number): void {
    if (this.isConfirmed) return;
    // After the time for reports, a new ID is not tracked unless it is known to be in use. That happens if a peer has
    // reported IDs up to 20 and then stalls, so that the node gives up and assigns ID 1.
    if (this.isFinal && !this.wasUsed(id)) return;
    (this.unconfirmed ??= new UnconfirmedMessages(id)).lastId = id;
  }

  // Waiting.

  /** Ends the startup wait or starts the republishing, unless earlier rumors are still expected. */
  fire(now: number): void {
    const { timers } = this.parts.context;
    const nextCheckAt = now + this.parts.settings.idRecoveryTimeout;
    if (this.nextId > this.progress.nextId) this.recordProgress(now);
    if (this.isAwaitingOffer(now)) return timers.arm(this, nextCheckAt);
    // A peer may report IDs and never send their rumors, so the node gives up after a long time without progress.
    const givesUpAt = Math.max(this.progress.at + this.longTimeout, this.waitBaseAt);
    if (this.wasUsed(this.nextId) && now < givesUpAt) {
      timers.arm(this, Math.min(nextCheckAt, givesUpAt));
      this.queryReporterIfStalled(now);
    } else if (this.isSettled) this.republish();
    else this.settle();
  }

  /** Asks for the earlier rumors if they have stopped arriving, because they may be queued behind other origins. */
  private queryReporterIfStalled(now: number): void {
    const queryAt = Math.max(this.progress.at, this.reporterQueriedAt) + this.queryInterval;
    if (this.reporter === undefined || now < queryAt) return;
    this.reporterQueriedAt = now;
    this.queryEarlierRumors(this.reporter);
  }

  /** Asks a peer for an offer, and to send the missing earlier rumors ahead of any other rumors. */
  private queryEarlierRumors(peer: Peer): void {
    if (this.parts.peers.hasCapability(peer, Capability.history))
      sendHistory(this.parts, 'query', [historyRequest(this.parts.context.name, this.nextId)], peer);
  }

  /** Extends the startup wait after an earlier rumor has arrived or has been skipped, because more may follow. */
  private extendWait(): void {
    const { now, timers } = this.parts.context;
    // A peer that is ahead replies with rumors, and reports its next ID only later. Until then, a short pause does not
    // show that the last rumor has arrived.
    if (!this.hasTrustedReport) return timers.arm(this, now + this.longTimeout);
    // The limit keeps the rumors of a running node with the same name from extending the wait forever.
    timers.arm(this, Math.min(now + this.parts.settings.idRecoveryTimeout, this.waitBaseAt + this.longTimeout));
  }

  private recordProgress(now: number): void {
    this.progress = { nextId: this.nextId, at: now };
  }

  private settle(): void {
    this.isSettled = true;
    // The data directory shows that these IDs were used, even if no peer has returned their rumors.
    this.parts.rumors.skipOwnIds(this.restoredNextId);
    this.parts.context.timers.disarm(this);
    if (!this.isWaitLate) this.publisher.onSettled();
  }

  // Republishing.

  /** Sets the timer for `republish`. Each new conflict postpones it up to a limit, so that one round handles all. */
  private scheduleRepublishing(unconfirmed: UnconfirmedMessages): void {
    const { now, timers } = this.parts.context;
    const { idRecoveryTimeout } = this.parts.settings;
    // With a timeout of 0, the node republishes at once, unless its next ID is in use too. Suppose that it has used
    // ID 1, and `onSkipping` precedes a gap of IDs 2..4. The copy would get ID 2 now, but gets ID 5 from the timer,
    // which fires after the current packet. Collecting has also begun if `republish` is waiting for the disk.
    if (idRecoveryTimeout === 0 && !this.isBehindClaim && !unconfirmed.hasBegunCollecting) return this.republish();
    this.republishBy ??= now + this.longTimeout;
    timers.arm(this, Math.min(now + idRecoveryTimeout, this.republishBy));
  }

  /** Republishes the messages whose IDs were already in use, if there are any. */
  private republish(): void {
    const { unconfirmed } = this;
    const { now, timers } = this.parts.context;
    if (!unconfirmed?.hasConflicts) return;
    const result = unconfirmed.collect(this.ownOrigin);
    if (result === 'reading') return timers.arm(this, now + READ_RETRY_MS);
    // Confirming first makes the new IDs final. Two nodes with the same name would otherwise keep republishing in
    // response to each other.
    this.unconfirmed = undefined;
    this.confirm();
    // If a gap has used up the remaining IDs, `publish` would throw out of the timer.
    for (const { content } of unconfirmed.listConflicting())
      if (this.nextId <= LIMITS.maxRumorId) this.publisher.publish([content]);
  }

  /** Makes the assigned IDs final, unless a conflict is waiting for `republish`. */
  private confirm(): void {
    if (this.unconfirmed?.hasConflicts) return;
    this.unconfirmed = undefined;
    this.isConfirmed = true;
  }

  // Derived values.

  private get ownOrigin(): Origin | undefined {
    return this.parts.rumors.find(this.parts.context.name);
  }

  private get nextId(): number {
    return this.ownOrigin?.nextId ?? 1;
  }

  private get isBehindClaim(): boolean {
    return this.claimedNextId > this.nextId;
  }

  /** Whether a trusted peer has stated its next ID for this node. */
  private get hasTrustedReport(): boolean {
    return this.reportsUntil !== undefined;
  }

  private isAwaitingOffer(now: number): boolean {
    return this.offerDueAt !== undefined && now < this.offerDueAt;
  }

  private get longTimeout(): number {
    return MAX_TIMEOUT_FACTOR * this.parts.settings.idRecoveryTimeout;
  }

  private get queryInterval(): number {
    return QUERY_INTERVAL_FACTOR * this.parts.settings.idRecoveryTimeout;
  }
}

/**
 * The long timeout, as a multiple of `idRecoveryTimeout`. A node waits this long without progress for its earlier
 * rumors, and peers get as long to report the earlier IDs.
 */
const MAX_TIMEOUT_FACTOR = 25;

/** Time without progress after which the node asks for its earlier rumors, as a multiple of `idRecoveryTimeout`. */
const QUERY_INTERVAL_FACTOR = 5;

/** Delay before the node looks again for a message that is being read from the disk. */
const READ_RETRY_MS = 10;
