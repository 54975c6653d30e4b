import { NOTHING, withAnother } from '../collections.js';
import type { Peer } from '../protocol/context.js';
import { LIMITS } from '../protocol/limits.js';
import { Capability, type Rumor, type Scope, type Status, type Want, want } from '../protocol/packet.js';
import { utf8Length } from '../protocol/utf8.js';
import type { Origin } from '../rumors/origin.js';
import { indexAfter, MAX_WANTS } from '../rumors/vector.js';
import { Acknowledgments } from './acknowledgments.js';
import { askStranger, endFor, type Parts, wholeVector } from './dissemination.js';
import { type PeerSession, PeerSessions, type SessionStrategy } from './session.js';

/** The part of a dissemination strategy that does by itself what else the answer to a Status does. */
export interface StatusPolicy {
  /** Whether the peer gets the rumors that it lacks of an origin without an answer to its Status. */
  isServed(origin: Origin, peer: Peer): boolean;
  /** The peer holds more than this node: `ahead` has this node's next ids. Returns whether the strategy asks for it. */
  onAhead(ahead: readonly Want[], peer: Peer): boolean;
}

/**
 * What every dissemination strategy does with peers, whichever rumors go to whom first: it acknowledges the rumors that come, and answers Statuses. A Status
 * shows what it acknowledges, what the peer lacks, which is sent, and what this node lacks, which is asked for.
 *
 * Invariant: a Status is answered by a Status only where that makes progress.
 */
export abstract class Replicator implements SessionStrategy {
  readonly sessions: PeerSessions;
  private readonly acknowledgments: Acknowledgments;
  /** Undefined until there are many origins. */
  private unlisted: UnlistedOrigins | undefined = undefined;

  constructor(protected readonly parts: Parts) {
    this.sessions = new PeerSessions(parts, this);
    this.acknowledgments = new Acknowledgments(parts, this.sessions);
  }

  /** See `Dissemination`. */
  get retransmissionCount(): number {
    return this.sessions.retransmissionCount;
  }

  /** A rumor was not acknowledged in time. */
  abstract flip(rumor: Rumor, after: Peer): void;

  /** Acknowledges a rumor. Under load, notes that the sender holds it and all before it of that origin. */
  onReceived(rumor: Rumor, from: Peer, isNew: boolean): void {
    this.acknowledgments.add(from, rumor, isNew);
    if (this.sessions.isLoaded) this.sessions.noteHeld(rumor, from);
    else if (isNew) this.sessions.onBrought(from);
  }

  /** For a text that replaced a route rumor: no vector shows which peers lack it. */
  protected sendToAll(rumor: Rumor, except: Peer): void {
    const { validated } = this.parts.peers;
    for (let at = 0; at < validated.length; at++) {
      const peer = validated.at(at) as Peer;
      if (peer !== except) this.sessions.sendAtOnce(rumor, peer);
    }
  }

  /** For a text that several are to hold soon. */
  offerToAll(rumor: Rumor, except?: Peer): void {
    for (let at = 0; at < Math.min(this.parts.peers.count, MAX_OFFERED_PEERS); at++) {
      const peer = this.parts.peers.at(at);
      if (peer !== except) this.sessions.offer(rumor, peer, true);
    }
  }

  onRemoved(peer: Peer): void {
    this.acknowledgments.forget(peer);
    this.sessions.remove(peer);
  }

  endTurn(): void {
    this.acknowledgments.endTurn();
  }

  tidy(): void {
    this.sessions.tidy();
  }

  /** A configured peer that does not answer. */
  missed(): Peer | undefined {
    return this.sessions.findMissed();
  }

  /** Sends what a Status shows to be missing, either way, but for what `policy` sees to. Returns the rumors that it acknowledges. */
  protected answer(status: Status, from: Peer, policy: StatusPolicy | undefined): readonly Rumor[] {
    return status.route ? this.acknowledgeRoute(status.route, from) : this.compare(status, from, policy);
  }

  /** A reference node's acknowledgment of a route rumor: it holds the origin's name and no vector. */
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
      acknowledged.push(session.land(progress) as Rumor);
    return acknowledged;
  }

  private compare(status: Status, from: Peer, policy: StatusPolicy | undefined): readonly Rumor[] {
    const { peers, rumors, vector } = this.parts;
    const isMany = rumors.origins.length > MANY_ORIGINS && status.scope.kind !== 'listed';
    const unlisted = isMany
      ? (this.unlisted ??= new UnlistedOrigins(this.parts)).choose(status.scope, from)
      : undefined;
    const existing = this.sessions.get(from);
    if (existing === undefined && unlisted === undefined && vector.isWhole(status) && !peers.wasAway(from))
      return this.emitInSync(from);
    const comparison = new VectorComparison(this.parts, status, from, unlisted);
    if (comparison.withheld !== undefined) rumors.withheld ??= { origin: comparison.withheld.name, peer: from };
    const acknowledged = existing === undefined ? NOTHING : this.onHeard(existing, comparison);
    const wasAway = peers.wasAway(from);
    const wasMissing = wasAway && peers.wasMissing(from);
    if (wasAway) peers.isBack(from);
    if (existing === undefined && comparison.isEqual)
      return comparison.isPartial ? acknowledged : this.emitInSync(from);
    const session = existing ?? this.sessions.getOrOpen(from);
    if (wasMissing || (wasAway && acknowledged.length === 0))
      session.onReturned(this.lacksMuch(comparison, wasMissing));
    else session.onAnswered();
    this.addAllBehind(session, comparison, policy);
    this.reply(session, comparison, policy);
    return acknowledged;
  }

  /** Whether a peer has to catch up. A new one that is met in a burst has not: what it lacks is the burst itself. */
  private lacksMuch({ behindCount }: VectorComparison, wasMissing: boolean): boolean {
    return behindCount > this.parts.settings.catchUpThreshold && (wasMissing || !this.sessions.isLoaded);
  }

  /** Returns the rumors that are acknowledged. */
  private onHeard(session: PeerSession, comparison: VectorComparison): readonly Rumor[] {
    session.onHeard(this.parts.context.now);
    const { want } = comparison.status;
    // From the shorter side: a small Status must not cost a walk through thousands of origins.
    if (want.length < session.progress.size) return this.acknowledgeListed(session, comparison);
    let acknowledged: readonly Rumor[] = NOTHING;
    for (let progress = session.progress.first; progress !== undefined; progress = progress.next) {
      const nextId = comparison.nextIdOf(progress.origin);
      if (nextId !== undefined) acknowledged = this.sessions.acknowledge(session, progress, nextId, acknowledged);
    }
    return acknowledged;
  }

  private acknowledgeListed(session: PeerSession, comparison: VectorComparison): readonly Rumor[] {
    let acknowledged: readonly Rumor[] = NOTHING;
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
    const isCheap = this.sessions.count > MANY_SESSIONS || this.parts.peers.isStranger(session.peer);
    const maxBehind = isCheap ? MAX_BEHIND_OF_MANY : MAX_BEHIND;
    const { listedCount, behind, unlistedFrom } = comparison;
    const unlisted = behind.length - unlistedFrom;
    const first = listedCount >= LONG_LIST && unlisted > 0 ? this.parts.context.random.below(unlisted) : 0;
    for (let step = 0; step < behind.length && (step < unlistedFrom || session.behind.length < maxBehind); step++) {
      const lack = behind[
        step < unlistedFrom ? step : unlistedFrom + ((step - unlistedFrom + first) % unlisted)
      ] as Lack;
      if (!policy?.isServed(lack.origin, session.peer)) this.addBehind(session, lack, maxBehind);
    }
  }

  /** Where no place is left, an origin that the peer has listed takes that of any other: the peer may refuse those, as its table of origins is full. */
  private addBehind(session: PeerSession, { origin, from }: Lack, maxBehind: number): void {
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
    if (session.behind.length > 0 && session.inFlightCount === 0 && this.parts.peers.isStranger(session.peer))
      this.defer(session);
  }

  /** The peer holds rumors that this node lacks. */
  private handleAhead(session: PeerSession, comparison: VectorComparison, policy: StatusPolicy | undefined): void {
    if (policy?.onAhead(comparison.ahead, session.peer)) return;
    // A peer that reads bundles acknowledges by differences, which would not show again what it holds and we lack.
    const isDone = session.behind.length === 0 || session.state === 'catch-up';
    if (isDone || this.parts.peers.can(session.peer, Capability.bundles)) this.requestMissing(session, comparison);
  }

  /** A stranger may not get any of what it lacks yet. A peer that reads extensions is asked for its address instead. */
  private defer(session: PeerSession): void {
    const { origin, nextId } = session.behind.reduce((a, b) => (b.origin.name.length < a.origin.name.length ? b : a));
    const missing = origin.get(nextId);
    session.clearBehind();
    if (missing !== undefined && !this.parts.peers.can(session.peer, Capability.bundles))
      askStranger(this.parts, session.peer, missing, origin);
  }

  /**
   * Asks a peer for what we lack of its vector. Limited, because anybody can claim to hold more. But who holds nothing is a stranger there, and answers each
   * question of `askStranger`.
   */
  private requestMissing(session: PeerSession, comparison: VectorComparison): void {
    const { now, outbox } = this.parts.context;
    const isAsked = comparison.isOfListed && this.parts.rumors.version === 0;
    if (!isAsked && session.requestedAt >= 0 && now - session.requestedAt < this.parts.settings.minStatusReplyInterval)
      return;
    if (outbox.send(this.buildRequest(session.peer, comparison), session.peer)) session.requestedAt = now;
  }

  private buildRequest(peer: Peer, { ahead, status }: VectorComparison): Status {
    if (this.parts.peers.can(peer, Capability.bundles)) return this.parts.vector.only(ahead.slice(0, MAX_WANTS));
    return wholeVector(
      this.parts,
      peer,
      status.want.flatMap(({ identifier }) => this.parts.rumors.find(identifier) ?? []),
    );
  }

  /**
   * Announces once to a peer that reads bundles that this node does too, or it would acknowledge rumors one by one. A stranger gets a rumor
   * instead: by its acknowledgment it is a stranger no longer.
   */
  private announceCapabilities(peer: Peer): void {
    if (
      this.parts.peers.isStranger(peer) ||
      !this.parts.peers.can(peer, Capability.bundles) ||
      !this.parts.peers.greet(peer)
    )
      return;
    this.parts.context.outbox.send(this.parts.vector.only([]), peer);
  }

  /** Neither side lacks anything, and no rumor is acknowledged by that. */
  private emitInSync(peer: Peer): readonly Rumor[] {
    const { outbox } = this.parts.context;
    if (outbox.wants('in-sync')) outbox.emit({ kind: 'in-sync', with: peer });
    return NOTHING;
  }
}

/** Up to here all origins are compared that a Status does not list. */
const MANY_ORIGINS = 1_024;
/** Of more, those that are compared in any case. */
const SOME_ORIGINS = 512;
/** ms in which a peer may have as many compared as there are. */
const SHARE_PERIOD = 250;
/** How many times as many all learned peers together may have compared. */
const SHARES_OF_LEARNED = 4;

/** Origins that are compared though a Status does not list them. */
interface Unlisted {
  readonly origins: readonly Origin[];
  readonly isAll: boolean;
}

interface Share {
  /** How many may still be compared in this period, which began at `renewedAt`, ms. */
  left: number;
  renewedAt: number;
  /** Where the next ones begin where not all are compared. */
  next: number;
}

function originsIn(sorted: readonly Origin[], after: string, upTo: string | undefined): readonly Origin[] {
  return sorted.slice(indexAfter(sorted, after), upTo === undefined ? sorted.length : indexAfter(sorted, upTo));
}

/**
 * Which of many origins that a Status does not list are compared. It may have a few bytes and come again and again, so each peer has a share of this work, and
 * all learned ones together have one, too. Then only some are compared, and with each Status others.
 */
class UnlistedOrigins {
  private readonly shares = new Map<Peer, Share>();
  private readonly learned: Share = { left: 0, renewedAt: Number.NEGATIVE_INFINITY, next: 0 };

  constructor(private readonly parts: Parts) {}

  /** Undefined: all, those that were known first before the others. */
  choose(scope: Scope, from: Peer): Unlisted | undefined {
    const { rumors, context } = this.parts;
    const range = scope.kind === 'range' ? originsIn(rumors.sorted, scope.after, scope.upTo) : undefined;
    const count = range?.length ?? rumors.origins.length;
    const share = this.renew(this.shareOf(from), 1);
    if (this.spend(count, share, from)) return range && { origins: range, isAll: true };
    const first = range === undefined ? share.next : context.random.below(count);
    if (range === undefined) share.next = (first + SOME_ORIGINS) % count;
    const at = (index: number): Origin => (range ?? rumors.origins)[index % count] as Origin;
    return { origins: Array.from({ length: SOME_ORIGINS }, (_, step) => at(first + step)), isAll: false };
  }

  /** Whether the shares allow so many comparisons. */
  private spend(count: number, share: Share, from: Peer): boolean {
    const { peers } = this.parts;
    const shares = peers.isConfigured(from) ? [share] : [share, this.renew(this.learned, SHARES_OF_LEARNED)];
    const isAllowed = count <= SOME_ORIGINS || (!peers.isStranger(from) && shares.every(({ left }) => count <= left));
    if (isAllowed) for (const each of shares) each.left -= count;
    return isAllowed;
  }

  private shareOf(peer: Peer): Share {
    let share = this.shares.get(peer);
    if (share !== undefined) return share;
    if (this.shares.size >= LIMITS.discoveredPeers) this.shares.clear();
    this.shares.set(peer, (share = { left: 0, renewedAt: Number.NEGATIVE_INFINITY, next: 0 }));
    return share;
  }

  private renew(share: Share, times: number): Share {
    const { now } = this.parts.context;
    if (now >= share.renewedAt + SHARE_PERIOD)
      Object.assign(share, { left: times * this.parts.rumors.origins.length, renewedAt: now });
    return share;
  }
}

/** Origins on which a peer may be behind at a time; its next Status shows the rest. */
const MAX_BEHIND = 4_096;

/** The same where sessions are many, and for strangers: anybody can claim, from any number of addresses, to lack everything. */
const MAX_BEHIND_OF_MANY = 64;
const MANY_SESSIONS = 128;

/** Entries from which on a Status may have had no room for others. The peer may hold what it does not list, so the rest begins anywhere. */
const LONG_LIST = 128;

/** Peers that are offered a text whatever the dissemination strategy does. */
const MAX_OFFERED_PEERS = 64;

/** An origin of which a peer lacks something, with the first id that it lacks. */
interface Lack {
  readonly origin: Origin;
  readonly from: number;
}

/** The differences between a peer's vector and that of this node. */
class VectorComparison {
  /** How many of this node's origins the Status listed. */
  listedCount = 0;
  /** First those that the Status listed. */
  behind: readonly Lack[] = NOTHING;
  /** Entries of our vector for origins of which we lack something. */
  ahead: readonly Want[] = NOTHING;
  /** Where those in `behind` begin that the Status did not list. */
  readonly unlistedFrom: number = 0;
  /** How many rumors the peer lacks over all origins. */
  behindCount = 0;
  /** One of which the peer lacks something, and cannot be sent it: see `Origin.vouched`. */
  withheld: Origin | undefined = undefined;
  /** The Status speaks of the origins in it only. */
  readonly isOfListed: boolean;
  /** Of many origins only some were compared. */
  readonly isPartial: boolean;
  private readonly stamp = ++comparisonCount;
  /** The peer has sent the very vector of this node: in emulated networks it is one object wherever it is the same. */
  private readonly isSame: boolean;

  /** `unlisted`: which origins are compared though the Status does not list them; undefined: all. */
  constructor(
    private readonly parts: Parts,
    readonly status: Status,
    private readonly from: Peer,
    unlisted: Unlisted | undefined,
  ) {
    const { rumors, vector } = parts;
    this.isPartial = unlisted?.isAll === false;
    this.isOfListed = status.scope.kind === 'listed';
    this.isSame = vector.isWhole(status);
    if (this.isSame) return;
    for (let at = 0; at < status.want.length; at++) this.compareOrigin(status.want[at] as Want, at);
    this.unlistedFrom = this.behind.length;
    if (unlisted !== undefined) for (const origin of unlisted.origins) this.addUnlisted(origin);
    else if (!this.isOfListed && this.listedCount < rumors.origins.length)
      for (const origin of rumors.origins) if (isWithin(status.scope, origin.name)) this.addUnlisted(origin);
  }

  /** Neither side lacks anything. */
  get isEqual(): boolean {
    return this.behind.length === 0 && this.ahead.length === 0;
  }

  /** The peer's next id of one of this node's origins; undefined where the Status does not list it. */
  nextIdOf(origin: Origin): number | undefined {
    if (this.isSame) return origin.nextId;
    return origin.stamp === this.stamp ? origin.statedNextId : undefined;
  }

  /** `place`: of the entry in the Status. Most nodes have met the origins in the same order. */
  private compareOrigin({ identifier: name, nextId }: Want, place: number): void {
    const { rumors } = this.parts;
    const near = rumors.origins[place];
    const origin = near?.name === name ? near : rumors.find(name);
    if (origin === undefined) {
      if (nextId > 1 && rumors.hasRoomFor(this.from) && utf8Length(name) <= LIMITS.nameBytes)
        this.addAhead(want(name, 1));
      return;
    }
    if (origin.stamp === this.stamp) return;
    origin.stamp = this.stamp;
    origin.statedNextId = nextId;
    this.listedCount++;
    if (nextId > origin.nextId) this.addAhead(origin.want);
    else if (nextId < origin.nextId) this.addBehind(origin, nextId);
  }

  private addAhead(own: Want): void {
    this.ahead = withAnother(this.ahead, own);
  }

  private addUnlisted(origin: Origin): void {
    if (origin.stamp !== this.stamp) this.addBehind(origin, 1);
  }

  private addBehind(origin: Origin, lacked: number): void {
    const from = Math.max(lacked, 1);
    const count = endFor(this.parts, origin, from, this.from) - from;
    if (count <= 0 && origin.vouched !== undefined && from < origin.vouched.to) this.withheld = origin;
    if (count <= 0 || from < origin.keptFrom) return;
    this.behind = withAnother(this.behind, { origin, from });
    this.behindCount += origin.vouched === undefined ? count : 1;
  }
}

/** So each comparison has a number that no other one of this process has: the origins that it meets are marked by it. Nothing else depends on it. */
let comparisonCount = 0;

function isWithin(scope: Scope, name: string): boolean {
  return scope.kind !== 'range' || (name > scope.after && (scope.upTo === undefined || name <= scope.upTo));
}
