// Recovers a node's next rumor ID after a restart (I5 in docs/reference/protocol.md). Peers may still have rumors from
// an earlier incarnation of the node, and new IDs must continue above those rumors.
//
// Recovery has three phases:
// 1. Waiting. The node assigns no IDs until it has caught up with a peer's Status or the wait times out.
// 2. Settled. The node assigns IDs, but they are unconfirmed. If an ID turns out to be in use, the node republishes the
//    message under a new ID.
// 3. Confirmed. All IDs are final, so a forged rumor cannot make the node republish its messages.
//
// Returning the earlier rumors takes longer the more there are. The node therefore neither settles nor republishes
// while it makes progress toward the ID that a trusted peer has reported. If the rumors stop arriving, the node
// asks that peer for them, because they may be queued behind the rumors of other origins.
//
// A peer's Status can only prolong the wait. The next ID advances only for rumors that actually arrive, so a false
// Status cannot exhaust the ID space.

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
  type MessageRumor,
  type Status,
  type StatusScope,
  want,
} from '../protocol/packet.js';
import type { Peer } from '../protocol/peer.js';
import type { Timer } from '../protocol/timers.js';
import type { RestoredState } from '../rumors/log.js';

export interface Publisher {
  /** Publishes messages under this node's next IDs. */
  publish(contents: readonly Content[]): void;
  /** Called when the node may start assigning IDs. */
  onSettled(): void;
}

/** Determines the first unused rumor ID of a node that may have restarted. */
export class SequenceRecovery implements IdRecovery, Timer {
  isSettled: boolean;
  /** Time from which the maximum wait is measured, in monotonic milliseconds. */
  private startedAt: number;
  private hasAwaitedHistory = false;
  /** The messages with unconfirmed IDs that have been collected for republishing, for example before a gap. */
  private displaced: MessageRumor[] | undefined;
  /** The next unused ID that was recorded outside the log (`RestoredState.nextOwnId`). */
  private readonly restoredNextId: number;
  /** The highest next ID for this node's name that a peer's Status or the data directory has reported. */
  private claimedNextId: number;
  /**
   * The ID below which all IDs are known to be in use, according to the data directory or a trusted peer. Only reports
   * until `reportsUntil` count, so that a running node with the same name cannot prolong the recovery forever.
   */
  private usedEnd: number;
  /** In monotonic milliseconds. Undefined until a trusted peer's Status has covered this node's name. */
  private reportsUntil: number | undefined;
  /** This node's next ID when it last made progress toward `usedEnd`, and that time in monotonic milliseconds. */
  private progress: { readonly nextId: number; readonly at: number };
  /** The trusted peer that last reported earlier rumors, and the time at which this node last asked for them. */
  private reporter: Peer | undefined;
  private requestedAt = Number.NEGATIVE_INFINITY;
  /** Time until which the node waits for a streaming peer to report this node's IDs. Undefined until the node asks. */
  private offerDueAt: number | undefined;
  /**
   * The first ID that this node assigned while it was still unknown which IDs it had used before restarting, or 0 if
   * there is none. Any ID from this value through `unconfirmedTo` may therefore be a duplicate.
   */
  private unconfirmedFrom = 0;
  private unconfirmedTo = 0;
  /**
   * Time until which peers may still report IDs that this node used before restarting, in monotonic milliseconds.
   * Undefined until the first Status arrives.
   */
  private unconfirmedUntil: number | undefined;
  private isConfirmed = false;
  /**
   * IDs that this node assigned after restarting, but under which peers already have a different message. The new
   * messages must be republished under fresh IDs.
   */
  private conflictingIds: Set<number> | 'all' | undefined;
  /**
   * IDs of rumors that this node published before it restarted, and that peers returned after it had begun to publish
   * again. When ID conflicts force the node to republish its new messages, these old rumors are skipped.
   */
  private earlierIds: Set<number> | undefined;
  /** Latest time at which conflicting messages are republished, in monotonic milliseconds. */
  private reissueDeadline: number | undefined;

  /**
   * The node waits longer if the restored log ends below `nextOwnId` or may have lost data, because peers may still
   * have the missing messages.
   *
   * @param mustWait Whether the node has peers and must therefore wait for a Status.
   */
  constructor(
    private readonly parts: NodeComponents,
    private readonly publisher: Publisher,
    mustWait: boolean,
    { nextOwnId = 1, mayHaveLostData = false }: Partial<RestoredState> = {},
  ) {
    const { context, rumors, settings } = parts;
    this.isSettled = !mustWait || settings.idRecoveryTimeout === 0;
    this.startedAt = context.now;
    this.restoredNextId = nextOwnId;
    this.claimedNextId = this.usedEnd = nextOwnId;
    this.progress = { nextId: this.nextId, at: context.now };
    const timeout = settings.idRecoveryTimeout * (this.isBehind || mayHaveLostData ? MAX_TIMEOUT_FACTOR : 1);
    if (this.isSettled) rumors.skipOwnIds(nextOwnId);
    else context.timers.arm(this, context.now + timeout);
  }

  fire(now: number): void {
    const { idRecoveryTimeout } = this.parts.settings;
    if (this.nextId > this.progress.nextId) this.progress = { nextId: this.nextId, at: now };
    if (now < (this.offerDueAt ?? now)) return this.parts.context.timers.arm(this, now + idRecoveryTimeout);
    const givesUpAt = Math.max(this.progress.at + MAX_TIMEOUT_FACTOR * idRecoveryTimeout, this.startedAt);
    if (!this.wasUsed(this.nextId) || now >= givesUpAt) return this.isSettled ? this.reissue() : this.settle();
    this.parts.context.timers.arm(this, Math.min(now + idRecoveryTimeout, givesUpAt));
    const requestAt = Math.max(this.progress.at, this.requestedAt) + REQUEST_INTERVAL_FACTOR * idRecoveryTimeout;
    if (this.reporter === undefined || now < requestAt) return;
    this.requestedAt = now;
    this.request(this.reporter);
  }

  /** Asks a peer to send this node's missing rumors ahead of any other rumors. */
  private request(peer: Peer): void {
    if (this.parts.peers.hasCapability(peer, Capability.history))
      sendHistory(this.parts, 'query', [historyRequest(this.parts.context.name, this.nextId)], peer);
  }

  /** Returns whether an ID is known to have been used before this node started. */
  wasUsed(id: number): boolean {
    return id < this.usedEnd;
  }

  /** Whether recovery has finished, so that this object can be discarded. */
  get isDone(): boolean {
    return this.isSettled && this.isConfirmed;
  }

  /** Whether newly assigned IDs are final, because peers have had enough time to report all previously used IDs. */
  get isFinal(): boolean {
    return this.isConfirmed || (this.unconfirmedUntil !== undefined && this.parts.context.now > this.unconfirmedUntil);
  }

  onIssued(id: number): void {
    if (this.isConfirmed || (this.isFinal && !this.wasUsed(id))) return;
    if (this.unconfirmedFrom === 0) this.unconfirmedFrom = id;
    this.unconfirmedTo = id;
  }

  /**
   * Handles a peer's version vector, which shows the IDs that this node used before restarting. Only a trusted peer can
   * confirm that the newly assigned IDs were unused.
   */
  onStatus(status: Status, from: Peer): void {
    const { name, now } = this.parts.context;
    this.unconfirmedUntil ??= now + MAX_TIMEOUT_FACTOR * this.parts.settings.idRecoveryTimeout;
    let reportedNextId = 1;
    for (const { identifier, nextId } of status.want)
      if (identifier === name && nextId > reportedNextId) reportedNextId = nextId;
    if (reportedNextId > this.claimedNextId) this.claimedNextId = reportedNextId;
    if (this.parts.peers.isTrusted(from)) {
      this.recordUsedIds(reportedNextId, status.scope);
      this.recordReporter(reportedNextId, from);
      if (this.mayConfirm(reportedNextId, status.scope, this.unconfirmedUntil)) this.confirm();
    }

    if (this.isSettled) return;
    // The next ID is reportedly in use, so keep waiting for the earlier rumors.
    if (this.isBehind) return;
    // A list of selected origins may omit this node even if the peer has its rumors.
    if (status.scope.kind === 'listed') return;
    this.settle();
  }

  /** Raises `usedEnd` to the next ID that a trusted peer has reported for this node. */
  private recordUsedIds(reportedNextId: number, scope: StatusScope): void {
    const { now } = this.parts.context;
    // A partial Status without rumors of this node may not cover its name, so it does not start the reporting period.
    if (reportedNextId === 1 && scope.kind !== 'all') return;
    this.reportsUntil ??= now + MAX_TIMEOUT_FACTOR * this.parts.settings.idRecoveryTimeout;
    // Ignore late reports, because a running node with the same name could otherwise prolong the recovery forever.
    if (now > this.reportsUntil) return;
    // A report that reveals no further IDs must not restart the timeout.
    if (reportedNextId <= Math.max(this.usedEnd, this.nextId)) return;
    this.usedEnd = reportedNextId;
    this.progress = { nextId: this.nextId, at: now };
  }

  /** Remembers a trusted peer that `fire` can ask for this node's earlier rumors. */
  private recordReporter(reportedNextId: number, from: Peer): void {
    const { context, settings } = this.parts;
    // The peer has no rumor that this node is missing.
    if (reportedNextId <= this.nextId) return;
    // The node asks only for IDs below `usedEnd`, because later IDs may belong to another node with the same name.
    if (!this.wasUsed(this.nextId)) return;
    this.reporter = from;
    if (!this.isSettled) context.timers.armBy(this, context.now + settings.idRecoveryTimeout);
  }

  /** Returns whether a trusted peer's Status is sufficient evidence that the newly assigned IDs were unused. */
  private mayConfirm(reportedNextId: number, scope: StatusScope, unconfirmedUntil: number): boolean {
    // A partial Status may omit this node even if the peer has its rumors.
    if (scope.kind !== 'all') return false;
    // Earlier rumors are still missing, and their arrival may reveal a conflict.
    if (this.wasUsed(this.nextId)) return false;
    // The peer has no rumors of this node, so there is no sign of a restart.
    if (reportedNextId === 1) return true;
    // The peer has rumors under IDs that this node has yet to assign.
    if (reportedNextId > this.nextId) return false;
    // The peer may be missing the newest rumors from before the restart, so the other peers get time to report them.
    return this.parts.context.now > unconfirmedUntil;
  }

  /**
   * Handles a checkpoint from a trusted peer. A peer that streams sends no Status in reply to this node's Status, and it
   * may send other origins first, so the node asks once for its own rumors.
   */
  onCheckpoint(from: Peer): void {
    if (!this.parts.peers.isTrusted(from)) return;
    if (this.isSettled || this.reportsUntil !== undefined || this.offerDueAt !== undefined) return;
    this.offerDueAt = this.parts.context.now + REQUEST_INTERVAL_FACTOR * this.parts.settings.idRecoveryTimeout;
    this.request(from);
  }

  /**
   * Handles a trusted peer's offer, which states the peer's next ID for this node. A configured peer that offers earlier
   * rumors prolongs the wait, because a congested link can delay those rumors for any amount of time.
   */
  onOffer(ranges: readonly HistoryRange[], from: Peer): void {
    const { name, now } = this.parts.context;
    const own = ranges.find(({ origin }) => origin === name);
    if (own === undefined || !this.parts.peers.isTrusted(from)) return;
    if (own.wantedId !== undefined && this.reportsUntil === undefined) {
      // The peer's history has holes, so the offer may end before the last ID. A Status states that ID.
      const status = this.parts.vector.withEntries([want(name, this.nextId)]);
      return void this.parts.context.outbox.send({ kind: 'poll', status }, from);
    }
    const isAwaited = now < (this.offerDueAt ?? now);
    if (isAwaited) this.offerDueAt = now;
    else if (own.nextId <= this.nextId) return;
    if (this.parts.peers.isConfigured(from)) this.progress = { nextId: this.nextId, at: now };
    this.onStatus(createStatus([want(name, own.nextId)], LISTED_ORIGINS), from);
  }

  /**
   * Handles a received rumor that has this node's name and is new to this node. The rumor comes from before a restart
   * or from another node with the same name, so all lower IDs must already be in use.
   */
  onOwnRumorReceived(id: number): void {
    if (!this.isSettled) return this.extendWait();
    if (this.unconfirmedFrom === 0) return;
    (this.earlierIds ??= new Set()).add(id);
    this.conflictingIds = 'all';
    this.reissueSoon();
  }

  /**
   * Handles a peer's report that it has discarded some of this node's earlier rumors. The startup wait is prolonged
   * once, so that the node can skip those rumors and receive the later ones.
   */
  onHistoryMissing(): void {
    if (this.isSettled || this.hasAwaitedHistory) return;
    const { now, timers } = this.parts.context;
    this.hasAwaitedHistory = true;
    this.claimedNextId = Math.max(this.claimedNextId, this.nextId + 1);
    this.startedAt = now + 2 * this.parts.settings.historyTimeout;
    timers.arm(this, this.startedAt);
  }

  /** Handles a gap in this node's own rumors, whose IDs are therefore in use. Call this method before skipping. */
  onSkipping(): void {
    if (!this.isSettled) return this.extendWait();
    if (this.unconfirmedFrom === 0) return;
    this.collectIssued();
    this.conflictingIds = 'all';
    this.reissueSoon();
  }

  /** Records that a peer has a different message under one of this node's IDs. */
  onConflict(id: number): void {
    if (this.unconfirmedFrom === 0 || id < this.unconfirmedFrom || id > this.unconfirmedTo) return;
    this.conflictingIds ??= new Set();
    if (this.conflictingIds !== 'all') this.conflictingIds.add(id);
    this.reissueSoon();
  }

  /** Makes the newly assigned IDs final, unless an ID conflict is still unresolved. */
  private confirm(): void {
    if (this.conflictingIds !== undefined) return;
    this.unconfirmedFrom = 0;
    this.isConfirmed = true;
  }

  private settle(): void {
    this.isSettled = true;
    this.parts.rumors.skipOwnIds(this.restoredNextId);
    this.parts.context.timers.disarm(this);
    this.publisher.onSettled();
  }

  /** Adds the unconfirmed messages to `displaced`. Returns false if some of them must be read from the disk first. */
  private collectIssued(): boolean {
    const own = this.parts.rumors.find(this.parts.context.name);
    const displaced = (this.displaced ??= []);
    const from = Math.max(this.unconfirmedFrom, own?.firstRetainedId ?? 1, (displaced.at(-1)?.id ?? 0) + 1);
    for (let id = from; own !== undefined && id <= this.unconfirmedTo; id++) {
      const rumor = own.get(id);
      const hole = own.holes?.find(id);
      if (hole !== undefined) id = hole.to - 1;
      else if (rumor === undefined) return false;
      else if (rumor.kind === 'rumor') displaced.push(rumor);
    }
    return true;
  }

  private get isBehind(): boolean {
    return this.claimedNextId > this.nextId;
  }

  private get nextId(): number {
    return this.parts.rumors.find(this.parts.context.name)?.nextId ?? 1;
  }

  /**
   * Extends the startup wait because peers are still returning rumors that this node published before it restarted.
   * Once a trusted peer has reported an ID, rumors beyond that ID extend the wait only up to a limit.
   */
  private extendWait(): void {
    const { idRecoveryTimeout } = this.parts.settings;
    const { now, timers } = this.parts.context;
    const maxWait = MAX_TIMEOUT_FACTOR * idRecoveryTimeout;
    // A peer that is ahead replies with rumors. Until it reports its last ID, a short pause does not mark their end.
    if (this.reportsUntil === undefined) timers.arm(this, now + maxWait);
    else timers.arm(this, Math.min(now + idRecoveryTimeout, this.startedAt + maxWait));
  }

  /**
   * Schedules the republishing of messages whose IDs were already in use. Each new conflict postpones it, so that all
   * conflicts are handled together. Beyond a limit, only progress toward `usedEnd` postpones it further.
   */
  private reissueSoon(): void {
    const { now, timers } = this.parts.context;
    const { idRecoveryTimeout } = this.parts.settings;
    if (idRecoveryTimeout === 0 && !this.isBehind && this.displaced === undefined) return this.reissue();
    this.reissueDeadline ??= now + MAX_TIMEOUT_FACTOR * idRecoveryTimeout;
    timers.arm(this, Math.min(now + idRecoveryTimeout, this.reissueDeadline));
  }

  /**
   * Republishes the messages whose IDs were already in use. This happens at most once per start. Otherwise, two nodes
   * with the same name would keep republishing in response to each other.
   */
  private reissue(): void {
    const { conflictingIds, unconfirmedTo, earlierIds } = this;
    if (conflictingIds === undefined) return;
    if (!this.collectIssued()) return this.parts.context.timers.arm(this, this.parts.context.now + READ_RETRY_MS);
    const issued = this.displaced ?? [];
    const isTaken = (id: number): boolean => conflictingIds === 'all' || conflictingIds.has(id);
    const messages = issued.filter(({ id }) => id <= unconfirmedTo && isTaken(id) && earlierIds?.has(id) !== true);
    this.conflictingIds = this.displaced = undefined;
    this.confirm();
    // A gap may have used up the remaining IDs.
    for (const { content } of messages) if (this.nextId <= LIMITS.maxRumorId) this.publisher.publish([content]);
  }
}

/**
 * Maximum time that a restarted node waits without progress for peers to return its earlier rumors, as a multiple of
 * `idRecoveryTimeout`. Peers get the same amount of time to report ID conflicts.
 */
const MAX_TIMEOUT_FACTOR = 25;

/** Time without progress after which the node asks for its earlier rumors, as a multiple of `idRecoveryTimeout`. */
const REQUEST_INTERVAL_FACTOR = 5;

/** Delay before the node looks again for a message that is being read from the disk. */
const READ_RETRY_MS = 10;
