// Status handling that all dissemination strategies share (G5 to G17 in docs/reference/protocol.md).
//
// `Replicator` acknowledges incoming rumors and compares each incoming Status with the local version vector. The
// comparison (`VectorComparison`) yields the rumors that the Status acknowledges, the rumors to send because the peer
// is missing them, and the rumors to request because this node is missing them. `UnlistedOrigins` limits the CPU time
// that small Statuses can consume.
//
// Invariant: a node replies to a Status with another Status only if the reply makes progress.

import { appendItem, EMPTY } from '../collections.js';
import type { Peer } from '../protocol/context.js';
import { LIMITS } from '../protocol/limits.js';
import { Capability, type Rumor, type Status, type StatusScope, type Want, want } from '../protocol/packet.js';
import { utf8Length } from '../protocol/utf8.js';
import type { Origin } from '../rumors/origin.js';
import { indexOfOriginAfter, MAX_STATUS_ENTRIES } from '../rumors/version-vector.js';
import { Acknowledgments } from './acknowledgments.js';
import { endOfSendableRange, fullStatusFor, type NodeComponents, probeUnvalidatedPeer } from './dissemination.js';
import { type PeerSession, PeerSessions, type SessionStrategy } from './session.js';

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

/** Base class for dissemination strategies. It acknowledges rumors and repairs the gaps that Statuses reveal. */
export abstract class Replicator implements SessionStrategy {
  readonly sessions: PeerSessions;
  private readonly acknowledgments: Acknowledgments;
  /**
   * Limits the CPU time spent on comparing version vectors. Created once the node has more than
   * `MAX_FULLY_COMPARED_ORIGINS` origins.
   */
  private unlisted: UnlistedOrigins | undefined = undefined;

  constructor(protected readonly parts: NodeComponents) {
    this.sessions = new PeerSessions(parts, this);
    this.acknowledgments = new Acknowledgments(parts, this.sessions);
  }

  get retransmissionCount(): number {
    return this.sessions.retransmissionCount;
  }

  /** Called when the acknowledgment of a rumor that was sent to peer `after` times out. */
  abstract flipCoin(rumor: Rumor, after: Peer): void;

  /**
   * Schedules the acknowledgment of a rumor. Under load, also records that the sender has this rumor and all earlier
   * rumors of its origin.
   */
  onReceived(rumor: Rumor, from: Peer, isNew: boolean): void {
    this.acknowledgments.add(from, rumor, isNew);
    if (this.sessions.isLoaded) this.sessions.recordPeerHas(rumor, from);
    else if (isNew) this.sessions.onDelivered(from);
  }

  /**
   * Sends a rumor to all validated peers immediately. This is needed when a message replaces a route rumor with the
   * same ID. Version vectors contain only IDs, so they cannot show which peers are missing the message.
   */
  protected sendToAll(rumor: Rumor, except: Peer): void {
    const { validated } = this.parts.peers;
    for (let at = 0; at < validated.length; at++) {
      const peer = validated.at(at) as Peer;
      if (peer !== except) this.sessions.sendImmediately(rumor, peer);
    }
  }

  /** Offers a rumor to the first `MAX_OFFERED_PEERS` peers, so that it is replicated quickly. */
  offerToAll(rumor: Rumor, except?: Peer): void {
    for (let at = 0; at < Math.min(this.parts.peers.count, MAX_OFFERED_PEERS); at++) {
      const peer = this.parts.peers.at(at);
      if (peer !== except) this.sessions.offer(rumor, peer, true);
    }
  }

  onPeerRemoved(peer: Peer): void {
    this.acknowledgments.removePeer(peer);
    this.sessions.remove(peer);
  }

  endIteration(): void {
    this.acknowledgments.endIteration();
  }

  prune(): void {
    this.sessions.prune();
  }

  /** Returns a configured peer that has stopped responding, if any. */
  findSilentPeer(): Peer | undefined {
    return this.sessions.findSilentPeer();
  }

  /**
   * Processes a Status by sending and requesting missing rumors, except for the cases that `policy` handles. Returns
   * the rumors that the Status acknowledges.
   */
  protected handleStatus(status: Status, from: Peer, policy: StatusPolicy | undefined): readonly Rumor[] {
    return status.route ? this.acknowledgeRoute(status.route, from) : this.compare(status, from, policy);
  }

  /**
   * Processes the acknowledgment of a route rumor from a peer that uses the reference dialect. Such an acknowledgment
   * contains only the origin's name (D4 in docs/reference/protocol.md). Returns the acknowledged rumors.
   */
  private acknowledgeRoute(name: string, from: Peer): readonly Rumor[] {
    const acknowledged: Rumor[] = [];
    const session = this.sessions.getOrOpen(from);
    const origin = this.parts.rumors.find(name);
    const progress = origin === undefined ? undefined : session.find(origin);
    while (
      progress !== undefined &&
      progress.inFlightCount > 0 &&
      progress.origin.get(progress.firstInFlightId)?.text === ''
    )
      acknowledged.push(session.shiftInFlight(progress) as Rumor);
    return acknowledged;
  }

  private compare(status: Status, from: Peer, policy: StatusPolicy | undefined): readonly Rumor[] {
    const { peers, rumors, vector } = this.parts;
    const hasManyOrigins = rumors.origins.length > MAX_FULLY_COMPARED_ORIGINS && status.scope.kind !== 'listed';
    const unlisted = hasManyOrigins
      ? (this.unlisted ??= new UnlistedOrigins(this.parts)).choose(status.scope, from)
      : undefined;
    const existing = this.sessions.get(from);
    if (existing === undefined && unlisted === undefined && vector.isFullVector(status) && !peers.needsSync(from))
      return this.emitInSync(from);
    const comparison = new VectorComparison(this.parts, status, from, unlisted);
    if (comparison.withheld !== undefined) rumors.withheld ??= { origin: comparison.withheld.name, peer: from };
    const acknowledged = existing === undefined ? EMPTY : this.onHeard(existing, comparison);
    const needsSync = peers.needsSync(from);
    const hasReturned = needsSync && peers.hasReturned(from);
    if (needsSync) peers.markSynced(from);
    if (existing === undefined && comparison.isEqual)
      return comparison.isPartial ? acknowledged : this.emitInSync(from);
    const session = existing ?? this.sessions.getOrOpen(from);
    if (hasReturned || (needsSync && acknowledged.length === 0))
      session.onReturned(this.needsCatchUp(comparison, hasReturned));
    else session.onAnswered();
    this.addAllBehind(session, comparison, policy);
    this.reply(session, comparison, policy);
    return acknowledged;
  }

  /**
   * Returns whether a peer is so far behind that its missing rumors must be sent at a limited rate. This does not apply
   * to a new peer while the node is under load, because that peer is probably missing only the current burst of rumors.
   */
  private needsCatchUp({ behindCount }: VectorComparison, hasReturned: boolean): boolean {
    return behindCount > this.parts.settings.catchUpThreshold && (hasReturned || !this.sessions.isLoaded);
  }

  /** Updates the session from a Status and returns the rumors that the Status acknowledges. */
  private onHeard(session: PeerSession, comparison: VectorComparison): readonly Rumor[] {
    session.onHeard(this.parts.context.now);
    const { want } = comparison.status;
    // Iterate over the shorter list, so that a small Status does not cause a scan of thousands of origins.
    if (want.length < session.progress.size) return this.acknowledgeListed(session, comparison);
    let acknowledged: readonly Rumor[] = EMPTY;
    for (let progress = session.progress.first; progress !== undefined; progress = progress.next) {
      const nextId = comparison.nextIdOf(progress.origin);
      if (nextId !== undefined) acknowledged = this.sessions.acknowledge(session, progress, nextId, acknowledged);
    }
    return acknowledged;
  }

  private acknowledgeListed(session: PeerSession, comparison: VectorComparison): readonly Rumor[] {
    let acknowledged: readonly Rumor[] = EMPTY;
    for (const { identifier } of comparison.status.want) {
      const progress = session.find(this.parts.rumors.find(identifier));
      if (progress === undefined) continue;
      const nextId = comparison.nextIdOf(progress.origin);
      if (nextId !== undefined) acknowledged = this.sessions.acknowledge(session, progress, nextId, acknowledged);
    }
    return acknowledged;
  }

  private addAllBehind(session: PeerSession, comparison: VectorComparison, policy: StatusPolicy | undefined): void {
    if (comparison.behind.length === 0) return;
    const isRestricted =
      this.sessions.count > MAX_UNRESTRICTED_SESSIONS || this.parts.peers.isUnvalidated(session.peer);
    const maxBehind = isRestricted ? MAX_BEHIND_ORIGINS_RESTRICTED : MAX_BEHIND_ORIGINS;
    const { listedCount, behind, unlistedFrom } = comparison;
    const unlisted = behind.length - unlistedFrom;
    const first = listedCount >= MIN_TRUNCATED_ENTRIES && unlisted > 0 ? this.parts.context.random.below(unlisted) : 0;
    for (let step = 0; step < behind.length && (step < unlistedFrom || session.behind.length < maxBehind); step++) {
      const gap = behind[step < unlistedFrom ? step : unlistedFrom + ((step - unlistedFrom + first) % unlisted)] as Gap;
      if (!policy?.isServed(gap.origin, session.peer)) this.addBehind(session, gap, maxBehind);
    }
  }

  /**
   * Adds an origin to the queue of origins whose rumors the peer is missing. If the queue is full, a random origin is
   * evicted.
   *
   * Only an origin that appears in the peer's Status can evict another. Such origins have priority because the peer
   * already tracks them, whereas it may have no room for new origins.
   */
  private addBehind(session: PeerSession, { origin, from }: Gap, maxBehind: number): void {
    const progress = session.progressOf(origin, 1);
    progress.nextId = from;
    if (!progress.isQueued && session.behind.length >= maxBehind)
      session.dropBehind(this.parts.context.random.below(session.behind.length));
    session.addBehind(progress, false);
  }

  private reply(session: PeerSession, comparison: VectorComparison, policy: StatusPolicy | undefined): void {
    if (session.behind.length > 0) {
      this.announceCapabilities(session.peer);
      this.sessions.sendMissing(session);
    }
    if (session.behind.length === 0) session.onUpToDate();
    if (comparison.ahead.length > 0) this.handleAhead(session, comparison, policy);
    else if (session.behind.length === 0 && !comparison.isPartial) this.emitInSync(session.peer);
    if (session.behind.length > 0 && session.inFlightCount === 0 && this.parts.peers.isUnvalidated(session.peer))
      this.defer(session);
  }

  /** Requests the rumors that the peer has and this node is missing, unless `policy` handles them. */
  private handleAhead(session: PeerSession, comparison: VectorComparison, policy: StatusPolicy | undefined): void {
    if (policy?.onAhead(comparison.ahead, session.peer)) return;
    // Normally, this node first sends the rumors that the peer is missing, and requests its own missing rumors when a
    // later Status lists them again. A peer that supports bundles acknowledges with partial Statuses, which may omit
    // those origins, so the request to such a peer cannot wait.
    const isDone = session.behind.length === 0 || session.state === 'catch-up';
    if (isDone || this.parts.peers.hasCapability(session.peer, Capability.bundles))
      this.requestMissing(session, comparison);
  }

  /**
   * Handles an unvalidated peer to which the amplification limit allows no rumor to be sent yet. Clears the send queue
   * and sends small Statuses, because each reply from the peer raises the limit. A peer that supports extensions
   * receives an address challenge instead (see `Node.checkAddress`).
   */
  private defer(session: PeerSession): void {
    const { origin, nextId } = session.behind.reduce((a, b) => (b.origin.name.length < a.origin.name.length ? b : a));
    const missing = origin.get(nextId);
    session.clearBehind();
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
  private requestMissing(session: PeerSession, comparison: VectorComparison): void {
    const { now, outbox } = this.parts.context;
    const isProbeReply = comparison.isListedOnly && this.parts.rumors.version === 0;
    if (
      !isProbeReply &&
      session.requestedAt >= 0 &&
      now - session.requestedAt < this.parts.settings.minStatusReplyInterval
    )
      return;
    if (outbox.send(this.buildRequest(session.peer, comparison), session.peer)) session.requestedAt = now;
  }

  private buildRequest(peer: Peer, { ahead, status }: VectorComparison): Status {
    if (this.parts.peers.hasCapability(peer, Capability.bundles))
      return this.parts.vector.withEntries(ahead.slice(0, MAX_STATUS_ENTRIES));
    return fullStatusFor(
      this.parts,
      peer,
      status.want.flatMap(({ identifier }) => this.parts.rumors.find(identifier) ?? []),
    );
  }

  /**
   * Announces this node's capabilities once to a peer that supports bundles, so that the peer can batch its
   * acknowledgments. Unvalidated peers are skipped because very few bytes may be sent to them. Those bytes are better
   * spent on a rumor, whose acknowledgment validates the peer's address.
   */
  private announceCapabilities(peer: Peer): void {
    if (
      this.parts.peers.isUnvalidated(peer) ||
      !this.parts.peers.hasCapability(peer, Capability.bundles) ||
      !this.parts.peers.markGreeted(peer)
    )
      return;
    this.parts.context.outbox.send(this.parts.vector.withEntries([]), peer);
  }

  /** Emits an `in-sync` event and returns an empty list of acknowledged rumors. */
  private emitInSync(peer: Peer): readonly Rumor[] {
    const { outbox } = this.parts.context;
    if (outbox.wants('in-sync')) outbox.emit({ kind: 'in-sync', with: peer });
    return EMPTY;
  }
}

/**
 * Maximum number of origins for which every Status is compared with the entire version vector. With more origins,
 * `UnlistedOrigins` limits the work.
 */
const MAX_FULLY_COMPARED_ORIGINS = 1_024;
/**
 * Number of origins to sample when a peer sends Statuses too often for each one to be compared with the entire version
 * vector. The origins that appear in the Status are always compared too.
 */
const ORIGIN_SAMPLE_SIZE = 512;
/**
 * Interval at which each peer is allowed one comparison with the entire version vector, in milliseconds. See
 * `UnlistedOrigins`.
 */
const BUDGET_PERIOD_MS = 250;
/** Number of full version vector comparisons that all discovered peers together may trigger per `BUDGET_PERIOD_MS`. */
const DISCOVERED_BUDGET_FACTOR = 4;

/**
 * Origins that do not appear in a peer's Status but must still be checked, because the peer may be missing their
 * rumors.
 */
interface Unlisted {
  readonly origins: readonly Origin[];
  readonly isAll: boolean;
}

interface ComparisonBudget {
  /** Number of origins that may still be compared in the period that started at `renewedAt` (in milliseconds). */
  left: number;
  renewedAt: number;
  /** Index of the origin at which the next partial comparison starts. */
  next: number;
}

function originsIn(sorted: readonly Origin[], after: string, upTo: string | undefined): readonly Origin[] {
  return sorted.slice(
    indexOfOriginAfter(sorted, after),
    upTo === undefined ? sorted.length : indexOfOriginAfter(sorted, upTo),
  );
}

/**
 * Limits the work of comparing origins that a Status does not list.
 *
 * A Status of a few bytes can force a comparison with every known origin, and a peer can repeat that Status at a high
 * rate. Each peer therefore has a budget, and all discovered peers also share a common budget. If a budget is
 * exhausted, only a sample of the origins is compared, and the sample changes with each Status.
 */
class UnlistedOrigins {
  private readonly budgets = new Map<Peer, ComparisonBudget>();
  private readonly discoveredBudget: ComparisonBudget = { left: 0, renewedAt: Number.NEGATIVE_INFINITY, next: 0 };

  constructor(private readonly parts: NodeComponents) {}

  /** Returns the origins to compare, or undefined if all origins should be compared in order of first appearance. */
  choose(scope: StatusScope, from: Peer): Unlisted | undefined {
    const { rumors, context } = this.parts;
    const range = scope.kind === 'range' ? originsIn(rumors.sorted, scope.after, scope.upTo) : undefined;
    const count = range?.length ?? rumors.origins.length;
    const budget = this.renew(this.budgetOf(from), 1);
    if (this.spend(count, budget, from)) return range && { origins: range, isAll: true };
    const first = range === undefined ? budget.next : context.random.below(count);
    if (range === undefined) budget.next = (first + ORIGIN_SAMPLE_SIZE) % count;
    const at = (index: number): Origin => (range ?? rumors.origins)[index % count] as Origin;
    return { origins: Array.from({ length: ORIGIN_SAMPLE_SIZE }, (_, step) => at(first + step)), isAll: false };
  }

  /** Deducts `count` comparisons from the applicable budgets if they allow it. Returns whether they did. */
  private spend(count: number, budget: ComparisonBudget, from: Peer): boolean {
    const { peers } = this.parts;
    const budgets = peers.isConfigured(from)
      ? [budget]
      : [budget, this.renew(this.discoveredBudget, DISCOVERED_BUDGET_FACTOR)];
    const isAllowed =
      count <= ORIGIN_SAMPLE_SIZE || (!peers.isUnvalidated(from) && budgets.every(({ left }) => count <= left));
    if (isAllowed) for (const each of budgets) each.left -= count;
    return isAllowed;
  }

  private budgetOf(peer: Peer): ComparisonBudget {
    let budget = this.budgets.get(peer);
    if (budget !== undefined) return budget;
    if (this.budgets.size >= LIMITS.discoveredPeers) this.budgets.clear();
    this.budgets.set(peer, (budget = { left: 0, renewedAt: Number.NEGATIVE_INFINITY, next: 0 }));
    return budget;
  }

  private renew(budget: ComparisonBudget, times: number): ComparisonBudget {
    const { now } = this.parts.context;
    if (now >= budget.renewedAt + BUDGET_PERIOD_MS)
      Object.assign(budget, { left: times * this.parts.rumors.origins.length, renewedAt: now });
    return budget;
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

/** An origin on which a peer is behind, and the first ID that the peer is missing. */
interface Gap {
  readonly origin: Origin;
  readonly from: number;
}

/** The differences between a peer's version vector and this node's version vector. */
class VectorComparison {
  /** Number of origins that appear both in the peer's Status and in this node's origin table. */
  listedCount = 0;
  /** The origins for which the peer is missing rumors. Origins that appear in the peer's Status come first. */
  behind: readonly Gap[] = EMPTY;
  /** This node's version vector entries for the origins on which the peer is ahead. */
  ahead: readonly Want[] = EMPTY;
  /** Index in `behind` of the first origin that the Status does not list. */
  readonly unlistedFrom: number = 0;
  /** Total number of rumors that the peer is missing. */
  behindCount = 0;
  /**
   * An origin whose rumors cannot be sent to this peer, if any. One of its signed rumors skips many route rumor IDs.
   * The peer does not verify signatures, so it would first need all of those route rumors (K14 in
   * docs/reference/protocol.md).
   */
  withheld: Origin | undefined = undefined;
  /** Whether the Status is partial, so that it says nothing about the origins that it omits. */
  readonly isListedOnly: boolean;
  /** Whether only a sample of the origins that the Status omits was compared, to save CPU time. */
  readonly isPartial: boolean;
  private readonly stamp = ++comparisonCount;
  /**
   * Whether the Status contains this node's own version vector object. In emulated networks, nodes with equal vectors
   * usually share one object.
   */
  private readonly isSame: boolean;

  /** @param unlisted The origins to compare even though the Status does not list them, or undefined for all origins. */
  constructor(
    private readonly parts: NodeComponents,
    readonly status: Status,
    private readonly from: Peer,
    unlisted: Unlisted | undefined,
  ) {
    const { rumors, vector } = parts;
    this.isPartial = unlisted?.isAll === false;
    this.isListedOnly = status.scope.kind === 'listed';
    this.isSame = vector.isFullVector(status);
    if (this.isSame) return;
    for (let at = 0; at < status.want.length; at++) this.compareOrigin(status.want[at] as Want, at);
    this.unlistedFrom = this.behind.length;
    if (unlisted !== undefined) for (const origin of unlisted.origins) this.addUnlisted(origin);
    else if (!this.isListedOnly && this.listedCount < rumors.origins.length)
      for (const origin of rumors.origins) if (isWithin(status.scope, origin.name)) this.addUnlisted(origin);
  }

  /** Whether the comparison found no missing rumors on either side. */
  get isEqual(): boolean {
    return this.behind.length === 0 && this.ahead.length === 0;
  }

  /** Returns the peer's next ID for an origin, or undefined if the Status does not list the origin. */
  nextIdOf(origin: Origin): number | undefined {
    if (this.isSame) return origin.nextId;
    return origin.comparisonId === this.stamp ? origin.reportedNextId : undefined;
  }

  /**
   * Compares one entry of the Status with this node's version vector. `index` is the entry's position in the Status. It
   * speeds up the lookup, because most nodes list their origins in the same order.
   */
  private compareOrigin({ identifier: name, nextId }: Want, index: number): void {
    const { rumors } = this.parts;
    const hinted = rumors.origins[index];
    const origin = hinted?.name === name ? hinted : rumors.find(name);
    if (origin === undefined) {
      if (nextId > 1 && rumors.hasOriginQuota(this.from) && utf8Length(name) <= LIMITS.nameBytes)
        this.addAhead(want(name, 1));
      return;
    }
    if (origin.comparisonId === this.stamp) return;
    origin.comparisonId = this.stamp;
    origin.reportedNextId = nextId;
    this.listedCount++;
    if (nextId > origin.nextId) this.addAhead(origin.want);
    else if (nextId < origin.nextId) this.addBehind(origin, nextId);
  }

  private addAhead(own: Want): void {
    this.ahead = appendItem(this.ahead, own);
  }

  private addUnlisted(origin: Origin): void {
    if (origin.comparisonId !== this.stamp) this.addBehind(origin, 1);
  }

  private addBehind(origin: Origin, peerNextId: number): void {
    const from = Math.max(peerNextId, 1);
    const count = endOfSendableRange(this.parts, origin, from, this.from) - from;
    if (count <= 0 && origin.impliedRange !== undefined && from < origin.impliedRange.to) this.withheld = origin;
    if (count <= 0 || from < origin.firstRetainedId) return;
    this.behind = appendItem(this.behind, { origin, from });
    this.behindCount += origin.impliedRange === undefined ? count : 1;
  }
}

/**
 * Counter that gives each comparison a unique ID, which is used to mark the origins that it has visited. Only
 * uniqueness matters, so sharing the counter between nodes does not break determinism.
 */
let comparisonCount = 0;

function isWithin(scope: StatusScope, name: string): boolean {
  return scope.kind !== 'range' || (name > scope.after && (scope.upTo === undefined || name <= scope.upTo));
}
