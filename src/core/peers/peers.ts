// Peer membership and per-peer protocol state (section P of docs/reference/protocol.md).
//
// A peer is either configured by the user or discovered from an incoming packet. Source addresses can be spoofed, so a
// discovered peer starts unvalidated and is subject to the amplification limit (see amplification-limiter.ts).
// Independently of that, a peer that is new or has returned from a long silence is flagged until its next Status has
// been compared.
//
// Invariants:
// - The list contains no duplicates and never contains the node's own address.
// - Configured peers are never evicted. The list has at most `LIMITS.discoveredPeers` discovered peers.
// - A discovered peer stays unvalidated until it acknowledges a rumor or answers a challenge, unless the host or the
//   settings exempt it.

import type { Context, Peer, PeerList } from '../protocol/context.js';
import { limitError } from '../protocol/errors.js';
import { LIMITS } from '../protocol/limits.js';
import { Capability, type Dialect, type Packet, type Status } from '../protocol/packet.js';
import type { Random } from '../protocol/random.js';
import type { Settings } from '../protocol/settings.js';
import { AmplificationLimiter } from './amplification-limiter.js';
import { PeerStates, PeerTable } from './peer-table.js';
import { addSample, estimateReachability, type Reachability, startRate } from './reachability.js';

/** A node's neighbors, with the last receive time, dialect, capabilities and validation state of each neighbor. */
export class Peers extends PeerTable {
  /** Per-peer state. Created when the first packet arrives or the first rumor is sent. */
  private states: PeerStates | undefined = undefined;
  private random: Random | undefined = undefined;
  /** Tracks the unvalidated peers. Created when the first peer needs validation. */
  private limiter: AmplificationLimiter | undefined = undefined;
  /** Cached value of `validated`, or undefined if it must be recomputed. */
  private validatedPeers: PeerList | undefined = undefined;
  /** Time until which a Status may be a reaction to a recent rumor, in whole milliseconds. */
  private busyUntil = 0;
  /** Maps a peer to the latest other peer that has stated the same name. Created when that first happens. */
  private moves: Map<Peer, Peer> | undefined = undefined;

  constructor(
    private readonly context: Context,
    private readonly settings: Settings,
    private readonly isSelf: (peer: Peer) => boolean,
    configured: PeerList,
    private readonly listener: RemovalListener,
    /** Returns a peer's capabilities if the host knows them. Such a peer needs no address validation. */
    private readonly capabilitiesOf: ((peer: Peer) => number | undefined) | undefined,
  ) {
    super(configured, isSelf);
  }

  /**
   * Restores the discovered peers of a previous run. They count as validated because they were validated in that run.
   */
  restore(discovered: readonly Peer[]): void {
    for (const peer of discovered)
      if (!this.has(peer) && !this.isSelf(peer)) this.insertWithState(this.list.length, peer, []);
  }

  /**
   * Records a valid packet from a peer, and adds the peer if it is new. `bytes` is the size of the datagram, or 0 for
   * all but the first packet of a datagram.
   */
  onPacket(peer: Peer, packet: Packet, bytes: number): void {
    this.updateEvidence(peer, packet);
    this.recordReceive(peer, packet.kind === 'rumor' || packet.kind === 'status' || packet.kind === 'tree');
    this.limiter?.onPacket(packet, bytes, peer);
  }

  /** Records that a rumor was sent to a peer, which must acknowledge it. */
  onRumorSent(peer: Peer): void {
    const { now } = this.context;
    this.busyUntil = Math.ceil(now) + RUMOR_ECHO_MS;
    const index = this.indexOf(peer);
    if (index >= 0 && this.states?.awaitedSince(peer, index) === undefined)
      this.openStates().setAwaitedSince(peer, index, now);
  }

  /** Updates the evidence of a peer's reachability with a packet, before its receive time is recorded. */
  private updateEvidence(peer: Peer, packet: Packet): void {
    const { states } = this;
    const { now } = this.context;
    if (packet.kind === 'rumor') this.busyUntil = Math.ceil(now) + RUMOR_ECHO_MS;
    const index = this.indexOf(peer);
    if (states === undefined || index < 0) return;
    const isAwaited = states.awaitedSince(peer, index) !== undefined;
    const silence = now - (this.lastHeard(peer, index) ?? now);
    // An outage says nothing about the peer's usual rate.
    if (silence > MIN_STATUS_GAP_MS && this.reachability(peer, index, now) === 'unreachable')
      states.setRate(peer, index, startRate(now));
    else if (packet.kind === 'status' && !isAwaited && this.isUnsolicited(packet, peer, silence))
      states.setRate(peer, index, addSample(states.rate(peer, index), now));
    if (isAwaited) states.setRespondedAt(peer, index, now);
  }

  /**
   * Returns whether a Status that follows `silence` milliseconds without packets was sent by the peer's anti-entropy
   * timer. In case of doubt the result is false, because too few samples only delay the detection of a failure.
   */
  private isUnsolicited({ scope, fingerprints }: Status, peer: Peer, silence: number): boolean {
    const { now } = this.context;
    if (scope.kind === 'listed' && fingerprints === undefined) return false;
    // With rumor mongering, any rumor can trigger a full Status. With trees, only a rumor that is sent to the peer can.
    if (!this.hasCapability(peer, Capability.trees)) return silence > MIN_STATUS_GAP_MS && now >= this.busyUntil;
    if (now - (this.states as PeerStates).respondedAt(peer, this.indexOf(peer)) < RUMOR_ECHO_MS) return false;
    return silence > MIN_STATUS_GAP_MS || (scope.kind !== 'range' && fingerprints === undefined);
  }

  private reachability(peer: Peer, index: number, now: number): Reachability {
    const { states } = this;
    if (states === undefined) return 'unknown';
    const evidence = {
      heardAt: this.lastHeard(peer, index),
      awaitedSince: states.awaitedSince(peer, index),
      rate: states.rate(peer, index),
    };
    return estimateReachability(evidence, now, this.count, this.settings);
  }

  /**
   * Adds a peer whose address was learned from another node. If the peer needs validation, one small datagram may be
   * sent to it. Returns false if the address is this node's own.
   */
  introduce(peer: Peer): boolean {
    if (this.isSelf(peer)) return false;
    if (!this.has(peer)) this.addHeard(peer);
    this.limiter?.allowGreeting(peer);
    return true;
  }

  /** Returns whether the peer has not yet proved that it receives packets at its address. */
  isUnvalidated(peer: Peer): boolean {
    return this.limiter !== undefined && this.limiter.has(peer);
  }

  /**
   * The validated peers, in the order of `all`. The list is cached because an attacker who spoofs addresses can make
   * unvalidated peers the majority.
   */
  get validated(): PeerList {
    const { limiter, list } = this;
    if (limiter === undefined || limiter.count === 0) return list;
    return (this.validatedPeers ??= Array.from(list).filter((peer) => !limiter.has(peer)));
  }

  /** Marks the peer's address as validated, which lifts the amplification limit. */
  markValidated(peer: Peer): void {
    if (this.limiter?.delete(peer)) this.validatedPeers = undefined;
  }

  /**
   * Returns whether the peer's amplification budget will be large enough for a packet after the peer has replied to all
   * outstanding Statuses.
   */
  willAfford(packet: Packet, peer: Peer): boolean {
    return this.limiter === undefined || this.limiter.willAfford(packet, peer);
  }

  /**
   * Checks whether `status` correctly answers an address challenge. If so, lifts the amplification limit and returns
   * the peer's first Status, whose reply was deferred. Otherwise returns undefined.
   */
  releaseDeferredStatus(status: Status, from: Peer): Status | undefined {
    return this.limiter?.releaseDeferredStatus(status, from);
  }

  /** Returns the address challenge to send to a peer now, or undefined if no challenge is due. */
  challengeFor(peer: Peer): number | undefined {
    return this.limiter?.challengeFor(peer);
  }

  /** Returns the maximum size of the next datagram to a peer, in bytes. The result is Infinity for a validated peer. */
  sendBudgetFor(peer: Peer): number {
    return this.limiter === undefined ? Number.POSITIVE_INFINITY : this.limiter.sendBudgetFor(peer);
  }

  /**
   * Charges a packet to the recipient's amplification budget and returns whether the packet may be sent. Packets to
   * unknown peers are blocked, because the recipient may be an unvalidated peer that has just been evicted.
   */
  charge(packet: Packet, to: Peer): boolean {
    return this.limiter === undefined || (this.has(to) && this.limiter.charge(packet, to));
  }

  /**
   * Returns whether a peer still needs a version vector comparison because it is new or has returned after a long
   * silence.
   */
  needsSync(peer: Peer): boolean {
    return (this.flagsOf(peer) & (NEW | RETURNED)) !== 0;
  }

  /**
   * Returns whether the peer may be missing rumors that this node received at time `since`, in milliseconds. The result
   * is false only if the peer's last packet was a gossip packet that arrived after that time.
   */
  mayBeBehind(peer: Peer, since: number): boolean {
    const heardAt = (this.flagsOf(peer) & NO_GOSSIP) === 0 ? this.lastHeard(peer) : undefined;
    return heardAt === undefined || heardAt <= since;
  }

  /** Returns whether a peer has come back after a long silence and its version vector has not been compared since. */
  hasReturned(peer: Peer): boolean {
    return (this.flagsOf(peer) & RETURNED) !== 0;
  }

  /** Records that the peer's version vector has been compared with this node's, so that `needsSync` returns false. */
  markSynced(peer: Peer): void {
    this.setFlags(peer, this.flagsOf(peer) & ~(NEW | RETURNED));
  }

  /**
   * Records that this node is announcing its capabilities to a peer. Returns false if they have been announced before
   * or if the peer has never sent a packet.
   */
  markGreeted(peer: Peer): boolean {
    const known = this.flagsOf(peer);
    if (known === 0 || (known & GREETED) !== 0) return false;
    this.setFlags(peer, known | GREETED);
    return true;
  }

  /** Updates a peer's dialect, capabilities and validation state from its Status. Call `onPacket` first. */
  updateFromStatus(status: Status, from: Peer): void {
    if (this.limiter?.isAcknowledgedBy(status, from)) this.markValidated(from);
    const capabilities = this.settings.extensions === 0 ? 0 : status.capabilities & CAPABILITIES_MASK;
    const dialect = status.route === undefined ? COURSE : REFERENCE;
    this.setFlags(
      from,
      (this.flagsOf(from) & (HEARD | NEW | RETURNED | GREETED | NO_GOSSIP | WANTS_NAME)) |
        (status.wantsName === true ? WANTS_NAME : 0) |
        dialect |
        (capabilities << CAPABILITIES_SHIFT),
    );
    if ((capabilities & Capability.routes) === 0) this.setName(from, undefined);
    else if (status.name !== undefined && !this.isUnvalidated(from)) this.setName(from, status.name);
  }

  /** Returns the name that a peer has stated, or undefined if it has stated none. Names are not authenticated. */
  nameOf(peer: Peer): string | undefined {
    return this.states?.name(peer, this.indexOf(peer));
  }

  /**
   * Adds this node's name to a Status if the recipient has asked for it, or if this node has yet to learn the
   * recipient's name (X24). Names travel only in Statuses that are sent anyway, so the exchange costs no datagrams.
   */
  withName(status: Status, to: Peer): Status {
    const flags = this.flagsOf(to);
    if (((flags >>> CAPABILITIES_SHIFT) & Capability.routes) === 0) return status;
    const wantsName = this.nameOf(to) === undefined;
    if ((!wantsName && (flags & WANTS_NAME) === 0) || this.isUnvalidated(to)) return status;
    const named = { ...status, name: this.context.name, ...(wantsName && { wantsName }) };
    if (this.context.outbox.sizeOf(named) > LIMITS.datagramBytes) return status;
    this.setFlags(to, flags & ~WANTS_NAME);
    return named;
  }

  /**
   * Returns the address at which a neighbor is now reachable. If the neighbor's name has appeared at a second address,
   * this is whichever of the two addresses sent a packet last (R19).
   */
  currentAddress(peer: Peer): Peer {
    const moved = this.moves?.get(peer);
    if (moved === undefined) return peer;
    const name = this.nameOf(peer);
    if (name === undefined || name !== this.nameOf(moved)) return peer;
    return (this.lastHeard(moved) ?? -1) > (this.lastHeard(peer) ?? -1) ? moved : peer;
  }

  private setName(peer: Peer, name: string | undefined): void {
    if (name === this.nameOf(peer) || this.flagsOf(peer) === 0) return;
    this.states?.setName(peer, this.indexOf(peer), name);
    // Anyone can state any name, so a node that verifies signatures does not let a name redirect its routes.
    if (name === undefined || this.settings.signatures === 1 || this.list.length > LIMITS.configuredPeers) return;
    for (let at = 0; at < this.list.length; at++) {
      const other = this.at(at);
      if (other !== peer && this.states?.name(other, at) === name) (this.moves ??= new Map()).set(other, peer);
    }
  }

  /** Records a capability that a peer has demonstrated by using it. The peer's first Status may arrive much later. */
  addCapability(from: Peer, capability: number): void {
    if (this.settings.extensions !== 0) this.setFlags(from, this.flagsOf(from) | (capability << CAPABILITIES_SHIFT));
  }

  /** Returns whether a peer has announced a capability. */
  hasCapability(peer: Peer, capability: number): boolean {
    return (this.capabilities(peer) & capability) !== 0;
  }

  /** Returns the capability bits that a peer has announced, or 0 if there are none. */
  capabilities(peer: Peer): number {
    return this.flagsOf(peer) >>> CAPABILITIES_SHIFT;
  }

  dialect(peer: Peer): Dialect {
    return (this.flagsOf(peer) & REFERENCE) === 0 ? 'course' : 'reference';
  }

  /** Returns whether a Status from the peer has revealed its dialect and capabilities. */
  isDialectKnown(peer: Peer): boolean {
    return (this.flagsOf(peer) & (COURSE | REFERENCE)) !== 0;
  }

  /**
   * Adds a configured peer, or promotes a discovered peer. Returns undefined for this node's own address.
   *
   * @throws PeersterError with code TOO_MANY_PEERS if the limit of configured peers has been reached.
   */
  add(peer: Peer): PeerInfo | undefined {
    if (this.isSelf(peer)) return undefined;
    const at = this.indexOf(peer);
    if (at < 0 || at >= this.configured) {
      if (this.configured >= LIMITS.configuredPeers)
        throw limitError(
          'TOO_MANY_PEERS',
          'configuredPeers',
          `too many configured peers (limit: ${LIMITS.configuredPeers}); remove a peer first`,
        );
      this.markValidated(peer);
      const name = this.nameOf(peer);
      const state = at < 0 ? [] : this.removeWithState(at, peer);
      this.insertWithState(this.configured++, peer, state);
      this.setName(peer, name);
    }
    return this.info(peer, true, this.context.now);
  }

  remove(peer: Peer): boolean {
    const at = this.indexOf(peer);
    if (at < 0) return false;
    this.removeWithState(at, peer);
    if (at < this.configured) this.configured--;
    this.onPeerRemoved(peer);
    return true;
  }

  describe(now: number): readonly PeerInfo[] {
    return Array.from(this.all, (peer, at) => this.info(peer, at < this.configured, now));
  }

  /**
   * Returns a random peer other than `except`, or undefined if there is none.
   *
   * Discovered peers are chosen less often the longer they are silent (P4). A peer that has been silent for k times the
   * idle limit is accepted with probability 1/k.
   */
  pick(except: Peer | undefined): Peer | undefined {
    const { list } = this;
    const others = list.length - (except !== undefined && this.has(except) ? 1 : 0);
    if (others === 0) return undefined;
    this.random ??= this.context.random.fork('peers');
    const candidates = this.candidateCount(except);
    for (let draws = 0; ; draws++) {
      const at = this.random.below(candidates);
      const peer = this.at(at);
      if (peer === except) continue;
      if (at < this.configured || this.isWorthTrying(peer)) return peer;
      if (draws >= MAX_SILENT_DRAWS) return this.isUnvalidated(peer) ? this.pickInsteadOf(peer, except) : peer;
    }
  }

  /** Returns a random validated peer other than `except`, or `unvalidated` if there is no such peer. */
  private pickInsteadOf(unvalidated: Peer, except: Peer | undefined): Peer {
    const { validated } = this;
    const at = (this.random as Random).below(Math.max(1, validated.length));
    return [validated.at(at), validated.at((at + 1) % validated.length)].find((peer) => peer !== except) ?? unvalidated;
  }

  /**
   * Returns how many peers at the start of the list are candidates for the next random pick.
   *
   * An attacker can create any number of discovered peers by spoofing addresses. If the list is long and consists
   * mostly of discovered peers, half of the picks therefore consider only the configured peers, which come first.
   */
  private candidateCount(except: Peer | undefined): number {
    const { configured, list } = this;
    if (list.length <= Math.max(2 * configured, MAX_UNBIASED_PEERS)) return list.length;
    const others = configured - (except !== undefined && this.isConfigured(except) ? 1 : 0);
    return others > 0 && (this.random as Random).chance(0.5) ? configured : list.length;
  }

  private isWorthTrying(discovered: Peer): boolean {
    if (this.limiter?.isWorthTrying(discovered) === false) return false;
    const silence = this.context.now - (this.lastHeard(discovered) ?? Number.NEGATIVE_INFINITY);
    const limit = this.settings.peerIdlePeriods * (this.settings.antiEntropy || 1_000);
    return silence <= limit || (this.random as Random).chance(limit / silence);
  }

  /**
   * Time without a packet after which a peer is considered offline, in milliseconds. It is well above two anti-entropy
   * periods.
   */
  private get absenceThreshold(): number {
    return Math.max(2_500, 2.5 * this.settings.antiEntropy);
  }

  /**
   * Updates the peer's last receive time. `isGossip` is true for rumors, Statuses and tree entries, which trigger a
   * comparison of version vectors.
   */
  private recordReceive(peer: Peer, isGossip: boolean): void {
    const { states, context } = this;
    const index = this.indexOf(peer);
    const known = states?.bits(peer, index);
    if (states === undefined || !known) return this.addHeard(peer);
    const returned = context.now - states.heardAt(peer, index) > this.absenceThreshold ? RETURNED : 0;
    states.set(peer, index, context.now, (known & ~NO_GOSSIP) | (isGossip ? 0 : NO_GOSSIP) | returned);
  }

  private addHeard(peer: Peer): void {
    if (!this.has(peer)) this.discover(peer);
    const states = this.openStates();
    states.set(peer, this.indexOf(peer), this.context.now, HEARD | NEW);
    states.setRate(peer, this.indexOf(peer), startRate(this.context.now));
  }

  private openStates(): PeerStates {
    this.states ??= new PeerStates(this.list.length, this.isView && this.list.length > MAX_DENSE_PEERS);
    return this.states;
  }

  private discover(peer: Peer): void {
    const { outbox } = this.context;
    const isFull = this.list.length - this.configured >= LIMITS.discoveredPeers;
    const dropped = isFull ? this.evictLongestSilent(peer) : undefined;
    if (!isFull) this.insertWithState(this.list.length, peer, []);
    else outbox.onLimit?.('discoveredPeers');
    if (this.settings.amplificationLimit > 0 && this.capabilitiesOf?.(peer) === undefined) {
      this.limiter ??= new AmplificationLimiter(this.context, this.settings);
      this.limiter.add(peer);
    }
    if (dropped !== undefined) this.onPeerRemoved(dropped);
    if (outbox.wants('peer-discovered')) outbox.emit({ kind: 'peer-discovered', peer });
  }

  /**
   * Replaces the discovered peer that has been silent the longest with a new peer, and returns the evicted peer. The
   * new peer reuses its index. Shifting the list would be too slow, because spoofed addresses can cause an eviction
   * with every datagram.
   */
  private evictLongestSilent(peer: Peer): Peer {
    const { list } = this;
    let longestSilent = this.configured;
    let earliest = this.lastHeard(this.at(longestSilent), longestSilent) ?? 0;
    for (let at = longestSilent + 1; at < list.length; at++) {
      const heardAt = this.lastHeard(this.at(at), at) ?? 0;
      if (heardAt >= earliest) continue;
      longestSilent = at;
      earliest = heardAt;
    }
    const dropped = this.at(longestSilent);
    if (!this.isUnvalidated(dropped)) this.validatedPeers = undefined;
    this.replaceAt(longestSilent, peer);
    this.states?.clear(dropped, longestSilent);
    return dropped;
  }

  private onPeerRemoved(peer: Peer): void {
    this.listener.onPeerRemoved(peer);
    this.limiter?.delete(peer);
    this.moves?.delete(peer);
    if (this.context.outbox.wants('peer-removed')) this.context.outbox.emit({ kind: 'peer-removed', peer });
  }

  /** Returns the peer's last receive time, in milliseconds, or undefined if it has never sent a packet. */
  lastHeard(peer: Peer, at = this.indexOf(peer)): number | undefined {
    return this.states === undefined || this.states.bits(peer, at) === 0 ? undefined : this.states.heardAt(peer, at);
  }

  /** Returns the peer's state flags, or 0 if it has never sent a packet. */
  private flagsOf(peer: Peer): number {
    return this.states === undefined ? 0 : this.states.bits(peer, this.indexOf(peer));
  }

  /** Sets the peer's state flags. Does nothing if the peer has never sent a packet. */
  private setFlags(peer: Peer, bits: number): void {
    const known = this.flagsOf(peer);
    if (known !== 0 && known !== bits) this.states?.set(peer, this.indexOf(peer), this.lastHeard(peer) as number, bits);
  }

  private insertWithState(at: number, peer: Peer, state: readonly number[]): void {
    this.validatedPeers = undefined;
    this.insertAt(at, peer);
    this.states?.insert(peer, at, state);
  }

  private removeWithState(at: number, peer: Peer): readonly number[] {
    this.validatedPeers = undefined;
    this.removeAt(at);
    return this.states?.remove(peer, at) ?? [];
  }

  private info(peer: Peer, configured: boolean, now: number): PeerInfo {
    const dialect = this.isDialectKnown(peer) ? this.dialect(peer) : undefined;
    return {
      peer,
      name: this.nameOf(peer),
      configured,
      reachability: this.reachability(peer, this.indexOf(peer), now),
      heardAt: this.lastHeard(peer),
      dialect,
      capabilities: this.capabilities(peer),
    };
  }
}

/** A component that stores per-peer state and must discard it when a peer is removed. */
interface RemovalListener {
  /** Called after a peer has left the list. During this call, `isUnvalidated` still returns the peer's last state. */
  onPeerRemoved(peer: Peer): void;
}

/** A snapshot of the state of one peer. */
export interface PeerInfo {
  readonly peer: Peer;
  /** The name that the peer has stated. Only Peerster nodes state their names. */
  readonly name?: string | undefined;
  readonly configured: boolean;
  readonly reachability: Reachability;
  /** Monotonic time of the last packet from the peer, in milliseconds, or undefined if there was none. */
  readonly heardAt: number | undefined;
  /** The peer's packet dialect, or undefined until the peer has sent a Status. */
  readonly dialect: Dialect | undefined;
  readonly capabilities: number;
}

/** Time after a rumor during which Statuses are not counted as anti-entropy, because rumors trigger Statuses. */
const RUMOR_ECHO_MS = 1_000;

/** Minimum silence before a Status that is counted as anti-entropy. The other Statuses of an exchange follow sooner. */
const MIN_STATUS_GAP_MS = 250;

/** Maximum number of times that `pick` rejects a silent peer and tries again before it accepts one anyway. */
const MAX_SILENT_DRAWS = 16;

/** Number of peers up to which `pick` treats configured and discovered peers equally. */
const MAX_UNBIASED_PEERS = 64;

/**
 * Maximum number of peers for which `PeerStates` preallocates a row for each peer, if the host provides the peer list
 * as a read-only view. In a larger view, most peers never send a packet, so rows are allocated on first contact.
 */
const MAX_DENSE_PEERS = 64;

/**
 * Flag that is set once a packet has been received from the peer. The peer's capabilities share the same integer, in
 * the bits above the flags.
 */
const HEARD = 1;
const NEW = 2;
const RETURNED = 4;
/** Flag that is set once this node has announced its capabilities to the peer. */
const GREETED = 8;
const COURSE = 16;
const REFERENCE = 32;
/** Flag that is set if the peer's last packet was not a rumor, Status or tree packet. */
const NO_GOSSIP = 64;
/** Flag that is set while the peer is waiting for this node's name. */
const WANTS_NAME = 128;
const CAPABILITIES_SHIFT = 8;
/** The capability bits that are stored. This implementation does not use the higher bits. */
const CAPABILITIES_MASK = 0x7f_ffff & ~Capability.query;
