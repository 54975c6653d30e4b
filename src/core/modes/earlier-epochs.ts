// Fetches the earlier epochs of a node that has no record of them, before the node publishes its first message (T19 in
// docs/reference/extensions.md). That message can then name its predecessor, which keeps the epochs in order at every
// node.
//
// The node polls its peers for its own name as soon as it has peers, so the answers usually precede the first message. A
// peer's second answer is its *report*. The additional round trip gives a peer that has restarted at the same moment a
// chance to fetch the epochs itself. The first message waits until one peer has reported and the node has all epochs
// that any peer has listed. If no peer has listed an epoch, the peers that have not answered yet get a short grace
// period. Availability matters more than the order of the epochs, so the wait has time limits.

import type { NodeComponents } from '../delivery/components.js';
import { historyRequest, sendHistory } from '../delivery/statuses.js';
import { countWanted } from '../history/catch-up.js';
import { nodeNameOf } from '../protocol/epoch.js';
import { invariant } from '../protocol/invariant.js';
import { MAX_HISTORY_RANGES, type Rumor, type StatusContent, type Want, want } from '../protocol/packet.js';
import type { Peer } from '../protocol/peer.js';
import type { Timer } from '../protocol/timers.js';

/** Maximum number of epochs in an answer. Each epoch names its predecessor, so the last epochs imply the others. */
export const MAX_LISTED_EPOCHS = MAX_HISTORY_RANGES;

/** Time without progress after which the wait ends, as a multiple of `idRecoveryTimeout`. */
const IDLE_TIMEOUT_FACTOR = 5;
/** Maximum duration of the wait, as a multiple of `idRecoveryTimeout`. */
const MAX_WAIT_FACTOR = 25;
/** Interval between repeated polls, and length of the grace period, as a multiple of `idRecoveryTimeout`. */
const RETRY_FACTOR = 0.25;
/** Time without progress after which the epochs are requested again, as a multiple of `idRecoveryTimeout`. */
const REFETCH_FACTOR = 0.75;
/** Maximum number of peers that one round polls. Later rounds poll the other peers. */
const MAX_POLLED_PEERS = 8;

/** The part of `Broadcast` that `EarlierEpochs` uses. */
export interface EarlierEpochsHost {
  readonly membership: { readonly isJoining: boolean } | undefined;
}

/** The exchange with one peer. */
interface Inquiry {
  answerCount: number;
  /** Time of the last poll in monotonic milliseconds, or undefined if the peer has responded since. */
  polledAt: number | undefined;
  /** The epochs in the peer's last answer. */
  epochs: readonly Want[];
}

/** The search for a node's earlier epochs. It exists from the start of the node until the node's first message. */
export class EarlierEpochs implements Timer {
  /** Whether the first message has yet to arrive, is waiting, or may be published. */
  private state: 'idle' | 'waiting' | 'ended' = 'idle';
  private readonly inquiries = new Map<Peer, Inquiry>();
  /** Time of the first report in monotonic milliseconds, or undefined if no peer has reported. */
  private reportedAt: number | undefined;
  /** Time of the last request for the epochs in monotonic milliseconds, or undefined if there was none. */
  private requestedAt: number | undefined;
  /** Index of the first peer to poll in the next round. */
  private nextPeer = 0;
  /** In monotonic milliseconds. */
  private startedAt = 0;
  private progressedAt = 0;

  constructor(
    private readonly parts: NodeComponents,
    private readonly host: EarlierEpochsHost,
  ) {
    this.pollRound(parts.settings.startupStatusPeers);
  }

  /** Whether the first message would have to wait. */
  get isPending(): boolean {
    if (this.state === 'ended') return false;
    if (this.parts.peers.count === 0) return this.host.membership?.isJoining === true;
    if (this.reportedAt === undefined) return true;
    const inquiries = [...this.inquiries];
    if (inquiries.some(([, { epochs }]) => epochs.length > 0))
      return inquiries.some(([peer]) => this.listMissing(peer).length > 0);
    const isInGracePeriod = this.parts.context.now < this.reportedAt + this.timeoutOf(RETRY_FACTOR);
    return isInGracePeriod && inquiries.some(([, { answerCount }]) => answerCount === 0);
  }

  /** Starts the time limits and the retries, because a message is waiting. Later calls have no effect. */
  beginWait(): void {
    if (this.state !== 'idle' || !this.isPending) return;
    this.state = 'waiting';
    this.startedAt = this.progressedAt = this.parts.context.now;
    this.pollRound(MAX_POLLED_PEERS);
    this.parts.context.timers.arm(this, this.startedAt + this.timeoutOf(RETRY_FACTOR));
  }

  end(): void {
    this.state = 'ended';
    this.inquiries.clear();
    this.parts.context.timers.disarm(this);
  }

  fire(now: number): void {
    const interval = this.timeoutOf(RETRY_FACTOR);
    const deadline = Math.min(
      this.progressedAt + this.timeoutOf(IDLE_TIMEOUT_FACTOR),
      this.startedAt + this.timeoutOf(MAX_WAIT_FACTOR),
    );
    if (now >= deadline || !this.isPending) return this.end();
    if (now - this.progressedAt >= interval) this.pollRound(MAX_POLLED_PEERS);
    this.parts.context.timers.arm(this, Math.min(now + interval, deadline));
  }

  /** A new peer may have epochs that the other peers do not have, so the node waits for another report. */
  onPeerAdded(peer: Peer): void {
    if (this.state === 'ended') return;
    for (const each of this.inquiries.keys()) if (!this.parts.peers.has(each)) this.inquiries.delete(each);
    if (this.state === 'idle') this.reportedAt = undefined;
    this.recordProgress();
    this.poll(peer);
  }

  onStatus(packet: StatusContent, from: Peer): void {
    const inquiry = this.inquiries.get(from);
    if (inquiry === undefined) return;
    // A challenge instead of an answer shows that the peer has not validated this node's address, so its amplification
    // limit may have blocked the answer. This node has just responded to the challenge, so poll again at once.
    if (packet.kind === 'challenge' && inquiry.answerCount === 0) {
      this.recordProgress();
      inquiry.polledAt = undefined;
      return this.poll(from);
    }
    if (packet.kind !== 'pollReply') return;
    const { name, origin } = this.parts.context;
    const [first, second, ...listed] = packet.status.want;
    if (first?.identifier !== name || second?.identifier !== origin) return;
    inquiry.polledAt = undefined;
    inquiry.epochs = listed.slice(0, MAX_LISTED_EPOCHS).filter(({ identifier }) => nodeNameOf(identifier) === name);
    if (++inquiry.answerCount <= 2) this.recordProgress();
    if (inquiry.answerCount === 1) return this.poll(from);
    this.reportedAt ??= this.parts.context.now;
    // Each request makes the peer send a window of rumors, so only one peer gets a request.
    if (this.requestedAt === undefined) this.request('query', from);
    // The transfer has stalled, probably because a rumor was lost. The peer's new sender would retransmit the rumor
    // only after this node has given up waiting and published out of order. A fetch makes the peer send it again now.
    else if (this.parts.context.now - Math.max(this.requestedAt, this.progressedAt) >= this.timeoutOf(REFETCH_FACTOR))
      this.request('fetch', from);
  }

  /** The earlier epochs may be queued behind other backfill, so any rumor from before the start counts as progress. */
  onReceived({ origin, cluster }: Rumor): void {
    if (this.state !== 'waiting' || this.requestedAt === undefined) return;
    const { context, wallStartTime } = this.parts;
    if (nodeNameOf(origin) === context.name || (cluster?.publishedAt ?? 0) < wallStartTime) this.recordProgress();
  }

  private pollRound(maxPeers: number): void {
    const { validated } = this.parts.peers;
    for (let left = Math.min(maxPeers, validated.length); left > 0; left--)
      this.poll(validated.at(this.nextPeer++ % validated.length) as Peer);
  }

  /** Polls a peer unless a recent poll is unanswered. Answers to overlapping polls would count as two round trips. */
  private poll(peer: Peer): void {
    const { context, vector } = this.parts;
    const inquiry = this.inquiries.get(peer) ?? { answerCount: 0, polledAt: undefined, epochs: [] };
    if (inquiry.polledAt !== undefined && context.now < inquiry.polledAt + this.timeoutOf(RETRY_FACTOR)) return;
    inquiry.polledAt = context.now;
    this.inquiries.set(peer, inquiry);
    // The first entry asks for the epochs of this node's name. The reply repeats the second entry, so that this node
    // can ignore a late reply to a poll that it sent before its restart.
    const status = vector.withEntries([want(context.name, 1), want(context.origin, 1)]);
    context.outbox.send({ kind: 'poll', status }, peer);
  }

  /** Asks a peer to send the missing epochs ahead of the rest of its history. */
  private request(kind: 'query' | 'fetch', peer: Peer): void {
    const { context, rumors } = this.parts;
    const ranges = this.listMissing(peer).map(({ identifier }) =>
      historyRequest(identifier, rumors.nextIdOf(identifier)),
    );
    sendHistory(this.parts, kind, ranges, peer);
    if (ranges.length > 0) this.requestedAt = context.now;
  }

  private listMissing(peer: Peer): readonly Want[] {
    const { epochs = [] } = this.inquiries.get(peer) ?? {};
    return epochs.filter(({ identifier, nextId }) => countWanted(this.parts.rumors, identifier, nextId, peer) > 0);
  }

  recordProgress(): void {
    this.progressedAt = this.parts.context.now;
  }

  private timeoutOf(factor: number): number {
    return Math.ceil(factor * this.parts.settings.idRecoveryTimeout);
  }

  checkInvariants(): void {
    const { state } = this;
    const isArmed = Number.isFinite(this.parts.context.timers.deadlineOf(this));
    invariant(isArmed === (state === 'waiting'), 'the wait for earlier epochs has a timeout', { state, isArmed });
  }
}
