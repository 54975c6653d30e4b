import type { Context } from '../protocol/context.js';
import type { Status } from '../protocol/packet.js';
import type { Settings } from '../protocol/settings.js';
import type { Timer } from '../protocol/timers.js';
import type { Rumors } from './rumors.js';

interface Publisher {
  /** Publishes a text under the next own id. */
  publish(text: string): void;
  /** Own ids may be issued from now on. */
  onSettled(): void;
}

interface RecoveryStart {
  /** For a Status: there are peers. */
  readonly mustWait: boolean;
  /** `RestoredState.nextOwnId`. Peers may still have the texts that the log lacks below it: the node waits longer for them. */
  readonly nextOwnId: number;
  /** So it does where the log may lack its newest texts. */
  readonly isDoubtful: boolean;
}

/**
 * Finds the first free id of a node that has restarted (I5 in docs/protocol.md). Peers may hold rumors of an earlier incarnation, and new
 * ids go on above those. So the first own id waits for a Status, and a text whose id turns out to be taken is issued again under a new one.
 *
 * Claims of peers only make the node wait: ids are taken from rumors that came, so a false claim costs nothing. Ids issued after that time
 * are final: a forged rumor of this name cannot make a node issue all its texts again.
 */
export class SequenceRecovery implements Timer {
  deadline = 0;
  isArmed = false;
  next: Timer | undefined = undefined;
  isSettled: boolean;
  private readonly startedAt: number;
  /** `RecoveryStart.nextOwnId`. */
  private readonly restoredNextId: number;
  /** The highest next id of our name in a peer's Status, or in what the node's own disk shows. */
  private claimedNextId: number;
  /** The ids of this incarnation that may turn out to be taken: from the first to this one. 0: none is unconfirmed. */
  private unconfirmedFrom = 0;
  private unconfirmedTo = 0;
  /** Ms until which ids are unconfirmed; undefined before a Status came. */
  private unconfirmedUntil: number | undefined = undefined;
  private isConfirmed = false;
  /** Unconfirmed ids under which peers hold another text. */
  private conflictingIds: Set<number> | 'all' | undefined = undefined;
  /** Ids of earlier texts that have come since the first unconfirmed id: some stand between those of this incarnation, or took one of a route rumor. */
  private earlierIds: Set<number> | undefined = undefined;
  /** Ms until which the node waits for the rest of an earlier incarnation's rumors. */
  private reissueDeadline: number | undefined = undefined;

  constructor(
    private readonly context: Context & { readonly settings: Settings },
    private readonly rumors: Rumors,
    start: RecoveryStart,
    private readonly publisher: Publisher,
  ) {
    const { settings } = context;
    this.isSettled = !start.mustWait || settings.idRecoveryTimeout === 0;
    this.startedAt = context.now;
    this.restoredNextId = start.nextOwnId;
    this.claimedNextId = start.nextOwnId;
    if (this.isSettled) rumors.skipOwnIds(start.nextOwnId);
    else
      context.timers.arm(
        this,
        context.now + settings.idRecoveryTimeout * (this.isBehind || start.isDoubtful ? MAX_SETTLE_TIMES : 1),
      );
  }

  fire(): void {
    if (this.isSettled) this.reissue();
    else this.settle();
  }

  /** Nothing is left to find out: this object is no longer needed. */
  get isDone(): boolean {
    return this.isSettled && this.isConfirmed;
  }

  /** Whether the peers have had the time to show all ids that were used before. */
  get isFinal(): boolean {
    return this.isConfirmed || (this.unconfirmedUntil !== undefined && this.context.now > this.unconfirmedUntil);
  }

  onIssued(id: number): void {
    if (this.isFinal) return;
    if (this.unconfirmedFrom === 0) this.unconfirmedFrom = id;
    this.unconfirmedTo = id;
  }

  /** A peer's vector came. `isNamed`: the user named the peer, so its vector is trusted. */
  onStatus(status: Status, isNamed: boolean): void {
    const { name, now } = this.context;
    this.unconfirmedUntil ??= now + MAX_SETTLE_TIMES * this.context.settings.idRecoveryTimeout;
    let reportedNextId = 1;
    for (const { identifier, nextId } of status.want)
      if (identifier === name && nextId > reportedNextId) reportedNextId = nextId;
    if (reportedNextId > this.claimedNextId) this.claimedNextId = reportedNextId;
    const isComplete = reportedNextId === 1 || (now > this.unconfirmedUntil && reportedNextId <= this.nextId);
    if (isNamed && status.scope.kind === 'all' && isComplete) this.confirm();
    if (!this.isSettled && !this.isBehind && status.scope.kind !== 'listed') this.settle();
  }

  /** A rumor of our own name came and was new: it is from an earlier incarnation, which then had all ids below, or from a second node. */
  onOwnRumorReceived(id: number): void {
    if (!this.isSettled) return this.extendWait();
    if (this.unconfirmedFrom === 0) return;
    (this.earlierIds ??= new Set()).add(id);
    this.conflictingIds = 'all';
    this.reissueSoon();
  }

  /** Others hold another text under an id of ours. */
  onConflict(id: number): void {
    if (this.unconfirmedFrom === 0 || id < this.unconfirmedFrom || id > this.unconfirmedTo) return;
    this.conflictingIds ??= new Set();
    if (this.conflictingIds !== 'all') this.conflictingIds.add(id);
    this.reissueSoon();
  }

  /**
   * A trusted peer has never heard of our name: there was no earlier incarnation. One that has may still lack its last rumors, as others may have them: it
   * confirms only once there was time for these to come.
   */
  private confirm(): void {
    if (this.conflictingIds !== undefined) return;
    this.unconfirmedFrom = 0;
    this.isConfirmed = true;
  }

  private settle(): void {
    this.isSettled = true;
    this.rumors.skipOwnIds(this.restoredNextId);
    this.context.timers.disarm(this);
    this.publisher.onSettled();
  }

  private get isBehind(): boolean {
    return this.claimedNextId > this.nextId;
  }

  private get nextId(): number {
    return this.rumors.find(this.context.name)?.nextId ?? 1;
  }

  /** Waits longer for rumors of an earlier incarnation, up to a limit. */
  private extendWait(): void {
    const { idRecoveryTimeout } = this.context.settings;
    this.context.timers.arm(
      this,
      Math.min(this.context.now + idRecoveryTimeout, this.startedAt + MAX_SETTLE_TIMES * idRecoveryTimeout),
    );
  }

  /** Waits for further conflicts, up to a limit: a peer may claim rumors that it never sends. */
  private reissueSoon(): void {
    const { now, timers } = this.context;
    const { idRecoveryTimeout } = this.context.settings;
    if (idRecoveryTimeout === 0 && !this.isBehind) return this.reissue();
    this.reissueDeadline ??= now + MAX_SETTLE_TIMES * idRecoveryTimeout;
    timers.arm(this, Math.min(now + idRecoveryTimeout, this.reissueDeadline));
  }

  /** Happens once an incarnation, and the new ids are final: two nodes that share a name would answer each other for ever. */
  private reissue(): void {
    const { conflictingIds, unconfirmedFrom, unconfirmedTo, earlierIds } = this;
    if (conflictingIds === undefined) return;
    const issued = this.rumors.find(this.context.name)?.textsFrom(unconfirmedFrom) ?? [];
    const isTaken = (id: number): boolean => conflictingIds === 'all' || conflictingIds.has(id);
    const texts = issued.filter(({ id }) => id <= unconfirmedTo && isTaken(id) && earlierIds?.has(id) !== true);
    this.conflictingIds = undefined;
    this.confirm();
    for (const { text } of texts) this.publisher.publish(text);
  }
}

/** Settle times for which a node waits at most for earlier rumors, and for which ids are unconfirmed after a first Status. */
const MAX_SETTLE_TIMES = 25;
