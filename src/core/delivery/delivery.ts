// The reliable-delivery layer beneath all dissemination strategies (G5 to G17 in docs/reference/protocol.md).
//
// A strategy decides which peers get a new rumor. This layer does the rest: it sends rumors within each peer's window
// and retransmits them (sender.ts), acknowledges received rumors (acknowledgments.ts), and repairs the gaps that a
// Status reveals. Comparing a Status with the local version vector (vector-comparison.ts) yields the rumors that the
// Status acknowledges, the rumors to push because the peer is missing them, and the rumors to pull because this node is
// missing them.
//
// Invariant: a node replies to a Status with another Status only if the reply makes progress.

import { INITIAL_WINDOW_BYTES } from '../peers/congestion.js';
import { type Neighbor, NeighborFlag } from '../peers/neighbor.js';
import type { Session, Transfer } from '../peers/session.js';
import type { Peer } from '../protocol/context.js';
import type { DropReason } from '../protocol/events.js';
import { Capability, type Checkpoint, type Rumor, type Status, type Want } from '../protocol/packet.js';
import type { RumorRun } from '../protocol/rumor-run.js';
import type { Origin } from '../rumors/origin.js';
import { MAX_STATUS_ENTRIES } from '../rumors/version-vector.js';
import { Acknowledgments } from './acknowledgments.js';
import type { NodeComponents } from './components.js';
import { DeclinedOrigins } from './declined-origins.js';
import { type DeliveryListener, Sender } from './sender.js';
import { fullStatusFor, type Gap, offerHistory, offerOldest, probeUnvalidatedPeer } from './statuses.js';
import { StreamReceiver } from './stream-receiver.js';
import { MAX_FULLY_COMPARED_ORIGINS, UnlistedOrigins, VectorComparison } from './vector-comparison.js';

/** Lets a dissemination strategy override the default repair actions for a Status. */
export interface StatusPolicy {
  /**
   * Returns whether the strategy delivers the rumors of `origin` to the peer in another way. If so, the missing rumors
   * are not sent in reply to the Status.
   */
  isServed(origin: Origin, peer: Peer): boolean;
  /**
   * Called if the peer has rumors that this node is missing. `ahead` contains this node's next IDs for those origins.
   * Returns true to suppress the default request.
   */
  onAhead(ahead: readonly Want[], peer: Peer): boolean;
}

/** Reliable delivery of rumors between one node and its neighbors. */
export class Delivery {
  private readonly sender: Sender;
  private readonly acknowledgments: Acknowledgments;
  /** Created once the node has more than `MAX_FULLY_COMPARED_ORIGINS` origins. */
  private unlisted: UnlistedOrigins | undefined;
  private streamReceiver: StreamReceiver | undefined;
  declined: DeclinedOrigins | undefined;

  constructor(
    private readonly parts: NodeComponents,
    listener: DeliveryListener,
  ) {
    this.sender = new Sender(parts, listener);
    this.acknowledgments = new Acknowledgments(parts, this.sender);
  }

  /** Number of times that a rumor was resent to a peer that had not acknowledged it yet. */
  get retransmissionCount(): number {
    return this.sender.retransmissionCount;
  }

  /**
   * Whether this node is under load, which means that it is accepting new rumors at a high rate. Most rumors that a
   * neighbor is missing are then still in transit.
   */
  get isLoaded(): boolean {
    return this.sender.isLoaded;
  }

  /** Counts published or received rumors toward the node's load. */
  onAccepted(count: number): void {
    this.sender.load.record(this.parts.context.now, count);
  }

  /**
   * Sends a run to a peer, and queues the part that does not fit in the send window. Rumors that the peer is known to
   * have already are sent at no more than `redundantRate`.
   *
   * @param isNew False if the rumor is being forwarded again after a coin flip. The rumor then has a lower priority,
   *   and it counts as redundant if it came from this peer or if the peer has sent gossip since it arrived.
   * @returns Whether any of the rumors was sent now.
   */
  offer(run: RumorRun, to: Peer, isNew = true): boolean {
    return this.sender.offer(run, to, isNew, this.streamReceiver?.wasStreamed(run[0]) === true);
  }

  /** Offers a rumor to the first `MAX_OFFERED_PEERS` peers, so that it is replicated quickly. */
  offerToAll(rumor: Rumor, except?: Peer): void {
    const { peers } = this.parts;
    for (let at = 0; at < Math.min(peers.count, MAX_OFFERED_PEERS); at++)
      if (peers.at(at) !== except) this.offer([rumor], peers.at(at));
  }

  /**
   * Sends a rumor to a peer, ignoring the send window. Returns false if the origin is unknown or the amplification
   * limit blocks the packet.
   */
  sendImmediately(rumor: Rumor, to: Peer): boolean {
    return this.sender.sendImmediately(rumor, to);
  }

  /**
   * Sends a rumor to all validated peers immediately. This is needed when a message replaces a route rumor with the
   * same ID. Version vectors contain only IDs, so they cannot show which peers are missing the message.
   */
  sendToAll(rumor: Rumor, except: Peer): void {
    for (const peer of this.parts.peers.validated) if (peer !== except) this.sendImmediately(rumor, peer);
  }

  /** Schedules the acknowledgment of a received rumor, or of a run of `count` rumors that ends with it. */
  acknowledge(rumor: Rumor, from: Peer, isNew: boolean, count = 1): void {
    const session = this.sender.open(from);
    if (session === undefined) return;
    this.acknowledgments.add(session, rumor, isNew, count);
    if (this.isLoaded) this.recordPeerHas(rumor, from);
    // A peer that has just delivered a new rumor may be asked for more without waiting (G15).
    else if (isNew) session.requestedAt = undefined;
  }

  /**
   * Records that the sender of a rumor also has all earlier rumors of that origin. Does nothing if the strategy
   * forwards rumors out of order.
   */
  recordPeerHas({ origin: name, id }: Rumor, peer: Peer): void {
    const origin = this.parts.rumors.find(name);
    if (origin === undefined || this.parts.rumors.spreadsOutOfOrder) return;
    const session = this.sender.open(peer);
    if (session !== undefined) session.nextIds[origin.slot] = Math.max(session.nextIdOf(origin), id + 1);
  }

  /** Returns whether a peer has failed to respond within `ackTimeout`. */
  isSilent(peer: Peer): boolean {
    return this.parts.peers.find(peer)?.session?.state === 'silent';
  }

  /** Returns a configured peer that has stopped responding, if any. */
  findSilentPeer(): Peer | undefined {
    return this.sender.sessions.find(({ state, peer }) => state === 'silent' && this.parts.peers.isConfigured(peer))
      ?.peer;
  }

  /** See `StreamReceiver.onCheckpoint`. */
  onCheckpoint(checkpoint: Checkpoint, from: Peer, isReady: (origin: string) => boolean): DropReason | void {
    return (this.streamReceiver ??= new StreamReceiver(this.parts)).onCheckpoint(checkpoint, from, isReady);
  }

  onCheckpointReport(report: Checkpoint, from: Peer): void {
    this.sender.streams?.get(from)?.onReport(report);
  }

  /** See `StreamReceiver.onWithdrawn`. */
  onWithdrawn(origin: string, from: Peer): void {
    this.streamReceiver?.onWithdrawn(origin, from);
  }

  /** See `StreamReceiver.isSupplied`. */
  isSupplied(origin: string): boolean {
    return this.streamReceiver?.isSupplied(origin) === true;
  }

  /**
   * Sends a window of an origin's rumors at once, as if the peer had asked for `firstId` in a Status. No stream is used,
   * because a stream starts at the peer's next ID.
   */
  sendFrom(name: string, firstId: number, to: Peer): void {
    const origin = this.parts.rumors.find(name);
    const session = origin && this.sender.open(to);
    if (origin === undefined || session === undefined) return;
    session.nextIds[origin.slot] = firstId;
    session.enqueue(origin, false);
    this.sender.sendMissing(session);
  }

  /** Sends the acknowledgments of the rumors that arrived during this event-loop iteration, and then the streams. */
  endIteration(): void {
    this.acknowledgments.endIteration();
    this.sender.flushStreams();
  }

  /** Discards state that has been idle for a long time. */
  prune(): void {
    this.sender.prune();
  }

  /** Discards the outstanding rumors and acknowledgments of a removed neighbor. */
  removeNeighbor({ peer, session }: Neighbor): void {
    this.declined?.removePeer(peer);
    this.sender.closeStream(peer);
    if (session === undefined) return;
    session.unacknowledged = [];
    this.sender.close(session);
  }

  /** Forgets which rumors of an origin were sent to a peer, because the peer could not accept them before a gap. */
  forgetSent(origin: Origin, peer: Peer): void {
    this.parts.peers.find(peer)?.session?.removeOrigin(origin);
    this.sender.streams?.get(peer)?.remove(origin);
  }

  /** Discards the rumors in flight and all other state of an origin, so that its slot can be reused. */
  removeOrigin(origin: Origin): void {
    for (const session of this.sender.sessions) session.removeOrigin(origin);
    for (const stream of this.sender.streams?.values() ?? []) stream.remove(origin);
  }

  /**
   * Processes a Status by sending and requesting missing rumors, except for the cases that `policy` handles. Returns
   * the rumors that the Status acknowledges.
   */
  onStatus(status: Status, from: Peer, policy?: StatusPolicy): readonly Rumor[] {
    const neighbor = this.parts.peers.find(from);
    if (neighbor === undefined) return [];
    const acknowledged = this.repair(status, neighbor, policy);
    if (neighbor.session !== undefined) this.sender.closeIfIdle(neighbor.session);
    return acknowledged;
  }

  /**
   * Processes the acknowledgment of a route rumor from a peer that uses the reference dialect. Such an acknowledgment
   * contains only the origin's name (D4 in docs/reference/protocol.md). Returns the acknowledged rumors.
   */
  onRouteRumorAck(name: string, from: Peer): readonly Rumor[] {
    const session = this.parts.peers.find(from)?.session;
    const origin = this.parts.rumors.find(name);
    const transfer = origin && session?.transfers.get(origin);
    if (session === undefined || transfer === undefined) return [];
    const firstMessage = transfer.inFlight.findIndex(({ rumor }) => rumor.kind === 'rumor');
    const acknowledged = session.takeInFlight(transfer, firstMessage < 0 ? undefined : firstMessage);
    this.sender.closeIfIdle(session);
    return acknowledged;
  }

  private repair(status: Status, neighbor: Neighbor, policy: StatusPolicy | undefined): readonly Rumor[] {
    const { peer } = neighbor;
    const needsSync = neighbor.is(NeighborFlag.new | NeighborFlag.returned);
    const hasReturned = neighbor.is(NeighborFlag.returned);
    this.parts.peers.markSynced(peer);
    // Most Statuses in a quiet network end here.
    if (neighbor.session === undefined && this.parts.vector.isFullVector(status)) return this.emitInSync(peer);
    const comparison = this.compare(status, peer);
    if (comparison.declined !== undefined) for (const origin of comparison.declined) this.onDeclined(origin, peer);
    if (comparison.offered !== undefined) offerOldest(this.parts, comparison.offered, peer);
    if (this.declined !== undefined && status.scope.kind !== 'listed')
      for (const origin of comparison.listed) this.declined.delete(peer, origin);
    if (comparison.discarded !== undefined) offerHistory(this.parts, comparison.discarded, peer);
    if (neighbor.session === undefined && comparison.isEqual) return comparison.isSampled ? [] : this.emitInSync(peer);
    const acknowledged = neighbor.session === undefined ? [] : this.takeAcknowledged(neighbor.session, comparison);
    const session = this.sender.open(peer) as Session;
    if (hasReturned || (needsSync && acknowledged.length === 0))
      session.onReturned(this.needsCatchUp(comparison, peer, hasReturned));
    else if (session.state === 'silent') session.state = 'replicate';
    const isStreaming = this.enqueueGaps(session, comparison, policy);
    this.reply(neighbor, session, comparison, isStreaming, policy);
    return acknowledged;
  }

  private compare(status: Status, from: Peer): VectorComparison {
    const isExpensive = this.parts.rumors.origins.length > MAX_FULLY_COMPARED_ORIGINS && status.scope.kind !== 'listed';
    const unlisted = isExpensive
      ? (this.unlisted ??= new UnlistedOrigins(this.parts)).choose(status.scope, from)
      : undefined;
    return new VectorComparison(this.parts, status, from, unlisted, this.declined);
  }

  /** Stops sending an origin that the peer has declined. `nextId` is the end of the declined IDs, if it is known. */
  onDeclined(origin: Origin, peer: Peer, nextId = 0): void {
    this.forgetSent(origin, peer);
    this.openDeclined(peer)?.add(peer, origin, nextId);
  }

  /** Returns the record of declined origins, or undefined if the peer may not change it. */
  openDeclined(peer: Peer): DeclinedOrigins | undefined {
    const { context, peers } = this.parts;
    return peers.has(peer) && !peers.isUnvalidated(peer) ? (this.declined ??= new DeclinedOrigins(context)) : undefined;
  }

  /**
   * Returns whether a peer is so far behind that its missing rumors must be sent at a limited rate. This does not apply
   * to a new peer while the node is under load, because that peer is probably missing only the current burst of rumors.
   */
  private needsCatchUp({ behindCount }: VectorComparison, peer: Peer, hasReturned: boolean): boolean {
    if (this.sender.canStream(peer)) return false;
    return behindCount > this.parts.settings.catchUpThreshold && (hasReturned || !this.isLoaded);
  }

  /** Updates the session from a Status and returns the rumors that the Status acknowledges. */
  private takeAcknowledged(session: Session, { listed, nextIds }: VectorComparison): readonly Rumor[] {
    session.onHeard(this.parts.context.now);
    const acknowledged: Rumor[] = [];
    for (const origin of listed) {
      if (session.nextIds[origin.slot] === undefined) continue;
      for (const rumor of this.sender.onAcknowledged(session, origin, nextIds[origin.slot] as number))
        acknowledged.push(rumor);
    }
    return acknowledged;
  }

  /**
   * Queues the origins whose rumors the peer is missing. Returns whether a stream is responsible for any of them.
   *
   * If the queue is full, an origin that appears in the peer's Status evicts a random origin. Listed origins have
   * priority because the peer already tracks them, whereas it may have no room for new origins.
   */
  private enqueueGaps(session: Session, comparison: VectorComparison, policy: StatusPolicy | undefined): boolean {
    const { listed, behind, unlistedFrom } = comparison;
    const { peers, context } = this.parts;
    const isRestricted = this.sender.sessionCount > MAX_UNRESTRICTED_SESSIONS || peers.isUnvalidated(session.peer);
    const capacity = isRestricted ? MAX_BEHIND_ORIGINS_RESTRICTED : MAX_BEHIND_ORIGINS;
    const needsStream = this.sender.canStream(session.peer) && this.exceedsWindow(session, behind);
    let isStreaming = false;
    const enqueue = ({ origin, from }: Gap): void => {
      if (policy?.isServed(origin, session.peer)) return;
      if (needsStream || this.sender.streams?.get(session.peer)?.endOf(origin)) {
        isStreaming = true;
        return this.sender.stream(session, origin, from, origin.nextId, 'repair');
      }
      if (session.queue.length >= capacity && !session.transfers.get(origin)?.isQueued)
        session.evict(context.random.below(session.queue.length));
      session.nextIds[origin.slot] = from;
      session.enqueue(origin, false);
    };
    for (let at = 0; at < unlistedFrom; at++) enqueue(behind[at] as Gap);
    const count = behind.length - unlistedFrom;
    const first = listed.length >= MIN_TRUNCATED_ENTRIES && count > 0 ? context.random.below(count) : 0;
    for (let step = 0; step < count && session.queue.length < capacity; step++)
      enqueue(behind[unlistedFrom + ((first + step) % count)] as Gap);
    return isStreaming;
  }

  /**
   * Returns whether the rumors that a peer is missing need a stream. A stream takes one more round trip, but lets the peer
   * choose one of the neighbors that could send the rumors.
   */
  private exceedsWindow(session: Session, gaps: readonly Gap[]): boolean {
    let room = INITIAL_WINDOW_BYTES + session.inFlightBytes;
    for (const { origin, from } of gaps)
      for (let id = from; id < origin.nextId; id++) {
        const rumor = origin.get(id, 'cached');
        if (rumor === undefined || (room -= this.sender.sizeOf(rumor)) < 0) return true;
      }
    return false;
  }

  /** Pushes the rumors that the peer is missing and pulls the rumors that this node is missing. */
  private reply(
    neighbor: Neighbor,
    session: Session,
    comparison: VectorComparison,
    isStreaming: boolean,
    policy?: StatusPolicy,
  ): void {
    const { peer } = neighbor;
    if (session.queue.length > 0) this.sendMissing(neighbor, session);
    const isUpToDate = session.queue.length === 0 && !isStreaming;
    if (isUpToDate) session.state = 'replicate';
    if (comparison.ahead.length === 0) {
      if (isUpToDate && !comparison.isSampled) this.emitInSync(peer);
    } else if (!policy?.onAhead(comparison.ahead, peer)) {
      // Normally, this node first sends the rumors that the peer is missing, and requests its own missing rumors when a
      // later Status lists them again. A peer that supports bundles acknowledges with partial Statuses, which may omit
      // those origins, so the request to such a peer cannot wait.
      if (isUpToDate || session.state === 'catch-up' || neighbor.supports(Capability.bundles))
        this.requestMissing(session, comparison);
    }
    if (!isUpToDate && session.inFlightCount === 0 && this.parts.peers.isUnvalidated(peer)) this.defer(session);
  }

  /**
   * Sends queued rumors. A peer that supports bundles first receives this node's capabilities, once, so that it can
   * batch its acknowledgments. Unvalidated peers do not, because very few bytes may be sent to them. Those bytes are
   * better spent on a rumor, whose acknowledgment validates the peer's address.
   */
  private sendMissing(neighbor: Neighbor, session: Session): void {
    const { context, peers, vector } = this.parts;
    const { peer } = neighbor;
    if (neighbor.supports(Capability.bundles) && !neighbor.is(NeighborFlag.greeted) && !peers.isUnvalidated(peer)) {
      neighbor.set(NeighborFlag.greeted, true);
      context.outbox.send(vector.withEntries([]), peer);
    }
    this.sender.sendMissing(session);
  }

  /**
   * Handles an unvalidated peer to which the amplification limit allows no rumor to be sent yet. Clears the send queue
   * and sends small Statuses, because each reply from the peer raises the limit. A peer that supports extensions
   * receives an address challenge instead (see `challengeIfUnvalidated`).
   */
  private defer(session: Session): void {
    const shorter = (a: Transfer, b: Transfer): Transfer => (b.origin.name.length < a.origin.name.length ? b : a);
    const { origin } = session.queue.reduce(shorter);
    const missing = origin.get(session.nextIdOf(origin));
    session.clearQueue();
    if (missing !== undefined && !this.parts.peers.hasCapability(session.peer, Capability.bundles))
      probeUnvalidatedPeer(this.parts, session.peer, missing, origin);
  }

  /**
   * Asks a peer for the rumors that this node is missing. Requests are rate-limited because any sender can pretend to
   * have newer rumors.
   *
   * The limit does not apply if this node has no rumors yet and is replying to a partial Status. In that case, the peer
   * has not validated this node's address and needs a reply to every probe (see `probeUnvalidatedPeer`).
   */
  private requestMissing(session: Session, comparison: VectorComparison): void {
    const { context, rumors, settings } = this.parts;
    const { peer, requestedAt } = session;
    const isProbeReply = comparison.status.scope.kind === 'listed' && rumors.version === 0;
    if (!isProbeReply && requestedAt !== undefined && context.now - requestedAt < settings.minStatusReplyInterval)
      return;
    if (context.outbox.send(this.buildRequest(peer, comparison), peer)) session.requestedAt = context.now;
  }

  private buildRequest(peer: Peer, { ahead, listed }: VectorComparison): Status {
    return this.parts.peers.hasCapability(peer, Capability.bundles)
      ? this.parts.vector.withEntries(ahead.slice(0, MAX_STATUS_ENTRIES))
      : fullStatusFor(this.parts, peer, listed);
  }

  /** Emits an `in-sync` event and returns an empty list of acknowledged rumors. */
  private emitInSync(peer: Peer): readonly Rumor[] {
    const { outbox } = this.parts.context;
    if (outbox.wants('in-sync')) outbox.emit({ kind: 'in-sync', with: peer });
    return [];
  }
}

/**
 * Maximum number of origins in the send queue of a peer that is behind. Further origins are queued after the peer's
 * next Status.
 */
const MAX_BEHIND_ORIGINS = 4_096;

/**
 * Reduced size limit of the send queue, which applies to unvalidated peers and when the node has many sessions. Without
 * it, an attacker could exhaust memory by requesting all origins from many addresses.
 */
const MAX_BEHIND_ORIGINS_RESTRICTED = 64;
const MAX_UNRESTRICTED_SESSIONS = 128;

/**
 * Number of entries at which a Status may have been truncated to fit a datagram. Its sender may then already have some
 * of the omitted origins. This node therefore starts at a random origin when it sends their rumors.
 */
const MIN_TRUNCATED_ENTRIES = 128;

/** Maximum number of peers that `offerToAll` offers a rumor to. */
const MAX_OFFERED_PEERS = 64;
