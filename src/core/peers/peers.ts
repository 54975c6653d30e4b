import type { Context, Peer, PeerList } from '../protocol/context.js';
import { PeersterError } from '../protocol/errors.js';
import { LIMITS } from '../protocol/limits.js';
import type { Dialect, Packet, Status } from '../protocol/packet.js';
import type { Random } from '../protocol/random.js';
import type { Settings } from '../protocol/settings.js';
import { PeerStates, PeerTable } from './peer-table.js';
import { Strangers } from './strangers.js';

/**
 * The neighbors, and all that is known of each: when it was heard, its dialect, its capabilities.
 *
 * A peer is configured, if the user has named it, or learned from a datagram. Anybody can write any address into one, so a learned peer begins as a stranger
 * and gets little until it has acknowledged something. Beside that a peer is new or has returned from an absence until it is brought up to date.
 *
 * Invariant 1: a peer is in the list once; one's own address is never in it.
 * Invariant 2: configured peers stay until they are removed; learned ones are at most LIMITS.discoveredPeers.
 * Invariant 3: a learned peer is a stranger until it has acknowledged something.
 */
export class Peers extends PeerTable {
  /** None while nobody was heard. */
  private states: PeerStates | undefined = undefined;
  private random: Random | undefined = undefined;
  /** Made with the first learned peer. */
  private strangers: Strangers | undefined = undefined;
  /** See `validated`; undefined once that changes. */
  private validatedPeers: PeerList | undefined = undefined;

  constructor(
    private readonly context: Context,
    private readonly settings: Settings,
    private readonly isSelf: (peer: Peer) => boolean,
    configured: PeerList,
    private readonly listener: RemovalListener,
    /** A host that knows what a peer can do knows that it is at its address, too. */
    private readonly capabilitiesOf: ((peer: Peer) => number | undefined) | undefined,
  ) {
    super(configured, isSelf);
  }

  /** Takes back learned peers of an earlier run. They are no strangers: they had shown then that they are at their addresses. */
  restore(learned: readonly Peer[]): void {
    for (const peer of learned)
      if (!this.has(peer) && !this.isSelf(peer)) this.insertWithState(this.list.length, peer, []);
  }

  /** Notes that a valid packet of `peer` came, and learns the peer if it is new. `bytes`: see `Strangers.onHeard`. */
  hear(peer: Peer, packet: Packet, bytes: number): void {
    this.noteHeard(peer, packet.kind === 'rumor' || packet.kind === 'status' || packet.kind === 'tree');
    this.strangers?.onHeard(packet, bytes, peer);
  }

  /** Makes a neighbor of a peer of which this node was only told. To a stranger a greeting may go, and more once it has answered. Returns false for oneself. */
  meet(peer: Peer): boolean {
    if (this.isSelf(peer)) return false;
    if (!this.has(peer)) this.addHeard(peer);
    this.strangers?.allowGreeting(peer);
    return true;
  }

  /** Whether nothing shows yet that the peer is where its datagrams say that they come from. */
  isStranger(peer: Peer): boolean {
    return this.strangers !== undefined && this.strangers.has(peer);
  }

  /** All but the strangers, in the order of `all`. Kept, since whoever invents addresses makes strangers the most of all peers. */
  get validated(): PeerList {
    const { strangers, list } = this;
    if (strangers === undefined || strangers.count === 0) return list;
    return (this.validatedPeers ??= Array.from(list).filter((peer) => !strangers.has(peer)));
  }

  /** The peer is taken to be where its datagrams say that they come from. */
  trust(peer: Peer): void {
    if (this.strangers?.delete(peer)) this.validatedPeers = undefined;
  }

  /** Whether a packet can go to a peer once that has answered all that it was asked. */
  willPayFor(packet: Packet, peer: Peer): boolean {
    return this.strangers === undefined || this.strangers.willPayFor(packet, peer);
  }

  /** The first Status of a stranger, which can be answered in full now that another one has shown that it is there; undefined: there is none such. */
  unansweredBefore(status: Status, from: Peer): Status | undefined {
    return this.strangers?.openBy(status, from);
  }

  /** The number that a peer is to be asked to send back now; undefined for none. */
  challengeFor(peer: Peer): number | undefined {
    return this.strangers?.challengeFor(peer);
  }

  /** Bytes that the next datagram to a peer may have; Infinity for all but strangers. */
  roomFor(peer: Peer): number {
    return this.strangers === undefined ? Number.POSITIVE_INFINITY : this.strangers.roomFor(peer);
  }

  /** Charges a packet to a peer that is a stranger. Returns false where it must not go: what a stranger has sent may be answered after it had to make room for others. */
  charge(packet: Packet, to: Peer): boolean {
    return this.strangers === undefined || (this.has(to) && this.strangers.charge(packet, to));
  }

  /** Nothing was heard of it for a while (or ever) before the last packet, and nobody has brought it up to date since. */
  wasAway(peer: Peer): boolean {
    return (this.known(peer) & (NEW | RETURNED)) !== 0;
  }

  /** Whether a peer has shown nothing of its vector after that time (ms). */
  mayLack(peer: Peer, since: number): boolean {
    const heardAt = (this.known(peer) & NO_GOSSIP) === 0 ? this.lastHeard(peer) : undefined;
    return heardAt === undefined || heardAt <= since;
  }

  /** It was silent for long before its last packet, although it was known: it has been away, and is not merely new. */
  wasMissing(peer: Peer): boolean {
    return (this.known(peer) & RETURNED) !== 0;
  }

  /** It is brought up to date. */
  isBack(peer: Peer): void {
    this.note(peer, this.known(peer) & ~(NEW | RETURNED));
  }

  /** Notes that a peer is shown a Status that tells our capabilities. Returns whether that is the first since its capabilities are known. */
  greet(peer: Peer): boolean {
    const known = this.known(peer);
    if (known === 0 || (known & GREETED) !== 0) return false;
    this.note(peer, known | GREETED);
    return true;
  }

  /** Reads from a Status what kind of node sent it, and whether it has received what it was sent. It was heard. */
  recognize(status: Status, from: Peer): void {
    if (this.strangers?.isAcknowledgedBy(status, from)) this.trust(from);
    const capabilities = this.settings.extensions === 0 ? 0 : status.capabilities & CAPABILITIES_MASK;
    const dialect = status.route === undefined ? COURSE : REFERENCE;
    this.note(
      from,
      (this.known(from) & (HEARD | NEW | RETURNED | GREETED | NO_GOSSIP)) |
        dialect |
        (capabilities << CAPABILITIES_SHIFT),
    );
  }

  /** A peer has sent what only nodes with a capability send: its first Status may come much later. */
  noteCapability(from: Peer, capability: number): void {
    if (this.settings.extensions !== 0) this.note(from, this.known(from) | (capability << CAPABILITIES_SHIFT));
  }

  /** Whether a peer has announced a capability. */
  can(peer: Peer, capability: number): boolean {
    return (this.capabilities(peer) & capability) !== 0;
  }

  /** What a peer has announced in its last Status; 0: nothing. */
  capabilities(peer: Peer): number {
    return this.known(peer) >>> CAPABILITIES_SHIFT;
  }

  dialect(peer: Peer): Dialect {
    return (this.known(peer) & REFERENCE) === 0 ? 'course' : 'reference';
  }

  /** Whether a Status of it has come. */
  hasShownDialect(peer: Peer): boolean {
    return (this.known(peer) & (COURSE | REFERENCE)) !== 0;
  }

  /** Makes a peer a configured one. One's own address is ignored: it is no peer. */
  add(peer: Peer): PeerInfo | undefined {
    if (this.isSelf(peer)) return undefined;
    const at = this.indexOf(peer);
    if (at < 0 || at >= this.configured) {
      if (this.configured >= LIMITS.configuredPeers)
        throw new PeersterError(
          'TOO_MANY_PEERS',
          `too many configured peers (limit: ${LIMITS.configuredPeers}); remove a peer first`,
        );
      this.trust(peer);
      const state = at < 0 ? [] : this.removeWithState(at, peer);
      this.insertWithState(this.configured++, peer, state);
    }
    return this.info(peer, true);
  }

  remove(peer: Peer): boolean {
    const at = this.indexOf(peer);
    if (at < 0) return false;
    this.removeWithState(at, peer);
    if (at < this.configured) this.configured--;
    this.onRemoved(peer);
    return true;
  }

  describe(): readonly PeerInfo[] {
    return Array.from(this.all, (peer, at) => this.info(peer, at < this.configured));
  }

  /**
   * A random peer other than `except`; undefined when there is none. Learned peers that have been silent for long are tried ever
   * more rarely: one silent for k times the limit is taken with probability 1/k.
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
      if (draws >= MAX_SILENT_DRAWS) return this.isStranger(peer) ? this.pickInsteadOf(peer, except) : peer;
    }
  }

  /** A peer that is no stranger, however many of these there are; the stranger itself where there is no other. */
  private pickInsteadOf(stranger: Peer, except: Peer | undefined): Peer {
    const { validated } = this;
    const at = (this.random as Random).below(Math.max(1, validated.length));
    return [validated.at(at), validated.at((at + 1) % validated.length)].find((peer) => peer !== except) ?? stranger;
  }

  /**
   * From how many of the list to pick. Anybody can invent addresses, and so learned peers in any number: where they are the most, every
   * other pick is among those that the user named.
   */
  private candidateCount(except: Peer | undefined): number {
    const { configured, list } = this;
    if (list.length <= Math.max(2 * configured, UNBIASED_UP_TO)) return list.length;
    const others = configured - (except !== undefined && this.isConfigured(except) ? 1 : 0);
    return others > 0 && (this.random as Random).chance(0.5) ? configured : list.length;
  }

  private isWorthTrying(learned: Peer): boolean {
    if (this.strangers?.isWorthTrying(learned) === false) return false;
    const silence = this.context.now - (this.lastHeard(learned) ?? Number.NEGATIVE_INFINITY);
    const limit = this.settings.peerIdlePeriods * (this.settings.antiEntropy || 1_000);
    return silence <= limit || (this.random as Random).chance(limit / silence);
  }

  /** How long a silence makes a peer one that was away: clearly more than two periods of anti-entropy. */
  private get longSilence(): number {
    return Math.max(2_500, 2.5 * this.settings.antiEntropy);
  }

  /** `isGossip`: the packet is compared with what this node holds, or answered with it. */
  private noteHeard(peer: Peer, isGossip: boolean): void {
    const { states, context } = this;
    const index = this.indexOf(peer);
    const known = states?.bits(peer, index);
    if (states === undefined || !known) return this.addHeard(peer);
    const returned = context.now - states.heardAt(peer, index) > this.longSilence ? RETURNED : 0;
    states.set(peer, index, context.now, (known & ~NO_GOSSIP) | (isGossip ? 0 : NO_GOSSIP) | returned);
  }

  private addHeard(peer: Peer): void {
    if (!this.has(peer)) this.learn(peer);
    this.states ??= new PeerStates(this.list.length, this.isView && this.list.length > SPARSE_ABOVE);
    this.states.set(peer, this.indexOf(peer), this.context.now, HEARD | NEW);
  }

  private learn(peer: Peer): void {
    const { outbox } = this.context;
    const isFull = this.list.length - this.configured >= LIMITS.discoveredPeers;
    const dropped = isFull ? this.replaceLongestSilent(peer) : undefined;
    if (!isFull) this.insertWithState(this.list.length, peer, []);
    if (this.settings.amplificationLimit > 0 && this.capabilitiesOf?.(peer) === undefined) {
      this.strangers ??= new Strangers(this.context, this.settings);
      this.strangers.add(peer);
    }
    if (dropped !== undefined) this.onRemoved(dropped);
    if (outbox.wants('peer-discovered')) outbox.emit({ kind: 'peer-discovered', peer });
  }

  /** In its very place, because whoever invents addresses makes this happen with every datagram. Returns the peer that is dropped. */
  private replaceLongestSilent(peer: Peer): Peer {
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
    if (!this.isStranger(dropped)) this.validatedPeers = undefined;
    this.replaceAt(longestSilent, peer);
    this.states?.clear(dropped, longestSilent);
    return dropped;
  }

  private onRemoved(peer: Peer): void {
    this.listener.onRemoved(peer);
    this.strangers?.delete(peer);
    if (this.context.outbox.wants('peer-removed')) this.context.outbox.emit({ kind: 'peer-removed', peer });
  }

  /** Ms; undefined if it was never heard. */
  private lastHeard(peer: Peer, at = this.indexOf(peer)): number | undefined {
    return this.states === undefined || this.states.bits(peer, at) === 0 ? undefined : this.states.heardAt(peer, at);
  }

  /** What is known of a peer, as bits; 0 of one that was not heard. */
  private known(peer: Peer): number {
    return this.states === undefined ? 0 : this.states.bits(peer, this.indexOf(peer));
  }

  /** Notes what is known of a peer that was heard. */
  private note(peer: Peer, bits: number): void {
    const known = this.known(peer);
    if (known !== 0 && known !== bits) this.states?.set(peer, this.indexOf(peer), this.lastHeard(peer) as number, bits);
  }

  private insertWithState(at: number, peer: Peer, state: readonly number[]): void {
    this.validatedPeers = undefined;
    this.insertAt(at, peer);
    this.states?.insert(at, state);
  }

  private removeWithState(at: number, peer: Peer): readonly number[] {
    this.validatedPeers = undefined;
    this.removeAt(at);
    return this.states?.remove(peer, at) ?? [];
  }

  private info(peer: Peer, configured: boolean): PeerInfo {
    const dialect = this.hasShownDialect(peer) ? this.dialect(peer) : undefined;
    return { peer, configured, heardAt: this.lastHeard(peer), dialect, capabilities: this.capabilities(peer) };
  }
}

/** Who keeps state of peers, and drops it with them. */
interface RemovalListener {
  /** A peer has left the list. `isStranger` still holds of it. */
  onRemoved(peer: Peer): void;
}

export interface PeerInfo {
  readonly peer: Peer;
  readonly configured: boolean;
  /** Monotonic ms; undefined: never. */
  readonly heardAt: number | undefined;
  /** undefined until a Status of it was seen. */
  readonly dialect: Dialect | undefined;
  readonly capabilities: number;
}

/** Draws of silent peers in a row after which one is taken all the same. */
const MAX_SILENT_DRAWS = 16;

/** Peers up to which it does not matter who named them. */
const UNBIASED_UP_TO = 64;

/** Peers of a view from which on most will never be heard. */
const SPARSE_ABOVE = 64;

/** What is known of a peer beside when it was heard. Its capabilities are above these bits. */
const HEARD = 1;
const NEW = 2;
const RETURNED = 4;
/** It was shown this node's capabilities. */
const GREETED = 8;
const COURSE = 16;
const REFERENCE = 32;
/** The last packet was no gossip. */
const NO_GOSSIP = 64;
const CAPABILITIES_SHIFT = 8;
/** The capabilities that are kept; those above are of nobody that this node knows how to talk to. */
const CAPABILITIES_MASK = 0x7f_ffff;
