// Rumor mongering, as specified by the EPFL course (CS-438). This is the "blind, coin" variant in Demers et al. 1987,
// "Epidemic algorithms for replicated database maintenance". See "Gossip" in docs/reference/protocol.md.
//
// A node sends each new rumor to a random peer. When the peer acknowledges the rumor or the acknowledgment times out,
// the node flips a coin. On heads, the node sends the rumor to another peer. On tails, the node stops mongering the
// rumor and sends an early Status to a few neighbors that may have missed it (see `EarlyStatuses`). Anti-entropy
// repairs any remaining gaps. Delivery to a single peer is implemented in session.ts.
//
// Invariant: `flipCoin` is called once for each rumor in flight, when a Status acknowledges the rumor or the
// acknowledgment times out.

import { appendItem, EMPTY } from '../collections.js';
import type { Peer } from '../protocol/context.js';
import { Capability, type Rumor, type Status } from '../protocol/packet.js';
import type { Random } from '../protocol/random.js';
import type { Timer } from '../protocol/timers.js';
import type { LogEntry } from '../rumors/log.js';
import { type Dissemination, fullStatusFor, MAX_CHEAP_STATUS_BYTES, type NodeComponents } from './dissemination.js';
import { Replicator, type StatusPolicy } from './replicator.js';

/**
 * The rumor mongering dissemination strategy at one node. `Tree` also uses this class for peers that do not support
 * trees.
 *
 * This class extends `Replicator` instead of containing one to save an object per node. With separate objects, large
 * simulated networks run about 10% slower.
 */
export class Mongering extends Replicator implements Dissemination {
  private coin: Random | undefined = undefined;
  private earlyStatuses: EarlyStatuses | undefined = undefined;
  /**
   * Last time at which `EarlyStatuses` sent the full version vector to a neighbor, in milliseconds, or -1 if it never
   * has.
   */
  private vectorSentAt = -1;

  constructor(
    parts: NodeComponents,
    private readonly peerSubset?: MongeringPeers,
    /**
     * If true, a rumor whose acknowledgment times out is forwarded to another peer without a coin flip. The EPFL course
     * (CS-438) has required this behavior since 2021.
     */
    private readonly isPersistent = false,
  ) {
    super(parts);
  }

  onPublished(rumor: Rumor): void {
    this.sessions.onAccepted();
    this.spread(rumor, undefined);
  }

  onNew(rumor: Rumor, from: Peer): void {
    this.sessions.onAccepted();
    this.onReceived(rumor, from, true);
    this.spread(rumor, from);
  }

  onReplaced(rumor: Rumor, from: Peer): void {
    this.sessions.onAccepted();
    this.onReceived(rumor, from, true);
    this.sendToAll(rumor, from);
  }

  onKnown(rumor: Rumor, from: Peer): void {
    this.onReceived(rumor, from, false);
  }

  onStatus(status: Status, from: Peer, policy?: StatusPolicy): void {
    for (const rumor of this.handleStatus(status, from, policy)) this.flipCoin(rumor, from, true);
    this.sessions.closeIfIdle(from);
  }

  /** Starts mongering a new rumor by offering it to up to `fanOut` random peers other than `except`. */
  spread(rumor: Rumor, except: Peer | undefined): void {
    const first = this.pick(except);
    if (first === undefined) return;
    this.sessions.offer(rumor, first, true);
    if (this.parts.settings.fanOut > 1) this.spreadToMore(rumor, except, first);
  }

  /**
   * Offers the rumor to additional distinct peers until `fanOut` peers have been chosen. The number of random draws is
   * limited because the node may have fewer than `fanOut` eligible peers.
   */
  private spreadToMore(rumor: Rumor, except: Peer | undefined, first: Peer): void {
    const { fanOut } = this.parts.settings;
    const reached = new Set<Peer | undefined>([first]);
    for (let draws = 8 * fanOut; draws > 0 && reached.size < fanOut; draws--) {
      const to = this.pick(except);
      if (to === undefined || reached.has(to)) continue;
      reached.add(to);
      this.sessions.offer(rumor, to, true);
    }
  }

  private pick(except: Peer | undefined): Peer | undefined {
    return this.peerSubset === undefined ? this.parts.peers.pick(except) : this.peerSubset.pick(except);
  }

  /**
   * Flips a coin to decide whether to keep mongering a rumor. Called when the peer `after` has acknowledged the rumor
   * or has timed out. On heads, the rumor is offered to another random peer. On tails, or if the rumor cannot be sent,
   * mongering stops.
   */
  flipCoin(rumor: Rumor, after: Peer, isAcknowledged = false): void {
    if (this.peerSubset?.hasUnknownPeers === false && !this.peerSubset.includes(after)) return;
    this.coin ??= this.parts.context.random.fork('coin');
    const heads = (this.isPersistent && !isAcknowledged) || this.coin.chance(this.parts.settings.coin);
    const to = heads ? this.pick(after) : undefined;
    const isSent = to !== undefined && this.sessions.offer(rumor, to, false);
    if (!isSent) this.onEnded(rumor);
    const { outbox } = this.parts.context;
    if (outbox.wants('coin')) outbox.emit({ kind: 'coin', heads, rumor, to: isSent ? to : undefined });
  }

  ackDelayOf(peer: Peer): number {
    return this.peerSubset?.ackDelayOf(peer) ?? 0;
  }

  hasSentVectorSince(since: number): boolean {
    return this.vectorSentAt >= 0 && this.vectorSentAt >= since;
  }

  /**
   * Whether this node is under load, which means that it is accepting new rumors at a high rate. Most rumors that a
   * neighbor is missing are then still in transit.
   */
  get isLoaded(): boolean {
    return this.sessions.isLoaded;
  }

  canReceiveStatus(peer: Peer): boolean {
    return (
      this.peerSubset?.includes(peer) !== false &&
      !this.parts.peers.isUnvalidated(peer) &&
      this.sessions.get(peer)?.state !== 'silent'
    );
  }

  /**
   * Records that `EarlyStatuses` has just sent the full version vector, so that anti-entropy can skip its next
   * exchange.
   */
  onVectorSent(): void {
    this.vectorSentAt = this.parts.context.now;
  }

  /** Discards the `EarlyStatuses` timer once it has no more Statuses to send. */
  onRoundEnd(): void {
    this.earlyStatuses = undefined;
  }

  /**
   * Called when this node stops mongering a rumor. Schedules a Status to a few neighbors that may have missed the
   * rumor.
   */
  private onEnded(rumor: Rumor): void {
    const { antiEntropy, earlyStatusDelay } = this.parts.settings;
    if (antiEntropy === 0 || earlyStatusDelay === 0) return;
    // Statuses are already scheduled and will be sent once the load subsides.
    if (this.isLoaded && this.earlyStatuses !== undefined) return;
    const entry = this.parts.rumors.recentEntry(rumor);
    if (entry === undefined) return;
    this.earlyStatuses ??= new EarlyStatuses(this.parts, this);
    this.earlyStatuses.add(entry);
  }
}

/** Restricts mongering to a subset of a node's peers. */
export interface MongeringPeers {
  includes(peer: Peer): boolean;
  /**
   * Whether some peers have not announced their capabilities yet. The first acknowledgment from such a peer may show
   * that it does not belong to the subset. Mongering must then continue with the remaining peers.
   */
  readonly hasUnknownPeers: boolean;
  /** Returns a random peer of the subset other than `except`, or undefined if none was found. */
  pick(except: Peer | undefined): Peer | undefined;
  /** Returns how long a peer may delay its acknowledgments, in milliseconds. The peer need not belong to the subset. */
  ackDelayOf(peer: Peer): number;
}

/**
 * Sends a Status to a few neighbors soon after mongering of a rumor stops, ahead of the next anti-entropy exchange (A4
 * in docs/reference/protocol.md).
 *
 * Mongering misses some neighbors, and the next anti-entropy exchange may be a second away. These early Statuses go to
 * neighbors that have sent no gossip since the rumor arrived. They are sent one at a time, so that a neighbor can be
 * skipped if it sends gossip in the meantime.
 */
class EarlyStatuses implements Timer {
  deadline = 0;
  isArmed = false;
  next: Timer | undefined = undefined;
  /**
   * Arrival time of the newest rumor that these Statuses advertise, in milliseconds. Neighbors that have sent gossip
   * since then are skipped.
   */
  private since = -1;
  /** The peer that delivered the newest rumor. It already has that rumor, so it is not sent a Status. */
  private lastSender: Peer | undefined = undefined;
  /** The neighbors that have already been chosen to receive a Status since the newest rumor arrived. */
  private visited: readonly Peer[] = EMPTY;
  /**
   * Time at which a Status was sent to the first neighbor in `visited`, in milliseconds, or -1 if none has been sent.
   */
  private startedAt = -1;
  /** Maximum delay between two Statuses, in milliseconds. */
  private maxDelay = 0;
  /** Position of the next neighbor to examine, modulo the number of peers. */
  private cursor: number;
  /** Number of neighbors that remain to be examined. */
  private remaining = 0;
  /** Number of additional neighbors that may be sent a Status. */
  private budget = 0;

  constructor(
    private readonly parts: NodeComponents,
    private readonly host: Mongering,
  ) {
    this.cursor = parts.context.random.below(Math.max(1, parts.peers.count));
  }

  /**
   * Schedules Statuses for a rumor that this node has stopped mongering. Up to `MAX_EARLY_STATUSES` more neighbors will
   * receive one.
   */
  add({ at, receivedFrom }: LogEntry): void {
    const { context, peers, settings } = this.parts;
    if (this.startedAt >= 0 && at > this.startedAt) {
      this.visited = EMPTY; // The earlier Statuses did not include this rumor.
      this.startedAt = -1;
    }
    if (at > this.since) {
      this.since = at;
      this.lastSender = receivedFrom;
    }
    this.remaining = Math.min(peers.count, MAX_SCANNED_PEERS);
    this.budget = MAX_EARLY_STATUSES;
    // Other nodes are still mongering the rumor and may reach the neighbor first. Allow them about as much time as this
    // node needed.
    this.maxDelay = Math.max(settings.earlyStatusDelay, Math.min(context.now - at, MAX_STATUS_DELAY_MS));
    if (!this.isArmed) this.wait();
  }

  fire(now: number): void {
    if (this.host.isLoaded) return this.postpone(now);
    const peer = this.budget > 0 ? this.nextPeer() : undefined;
    if (peer === undefined) return this.host.onRoundEnd();
    this.budget--;
    this.remaining--;
    this.cursor++;
    this.visited = appendItem(this.visited, peer);
    if (this.send(peer) && this.startedAt < 0) this.startedAt = now;
    this.wait();
  }

  /**
   * Postpones the Statuses while the node is under load, because most missing rumors are then still in transit. When
   * sending resumes, even the neighbors that sent gossip in the meantime are candidates.
   */
  private postpone(now: number): void {
    this.since = now + LOAD_CHECK_INTERVAL_MS;
    this.lastSender = undefined;
    this.parts.context.timers.arm(this, this.since);
  }

  private wait(): void {
    const { timers, now, random } = this.parts.context;
    timers.arm(this, now + Math.ceil(random.fraction() * this.maxDelay));
  }

  /** Returns the next neighbor that may be missing a recently mongered rumor, or undefined if none is left. */
  private nextPeer(): Peer | undefined {
    const { peers } = this.parts;
    for (; this.remaining > 0 && peers.count > 0; this.remaining--, this.cursor++) {
      const peer = peers.at(this.cursor % peers.count);
      if (
        peer !== this.lastSender &&
        peers.mayBeBehind(peer, this.since) &&
        !this.visited.includes(peer) &&
        this.host.canReceiveStatus(peer)
      )
        return peer;
    }
    return undefined;
  }

  /**
   * Sends the version vector to a peer and returns whether a Status was sent. If the vector is large, only its recently
   * changed entries are sent. A peer that does not support partial vectors then receives nothing and relies on
   * anti-entropy.
   */
  private send(peer: Peer): boolean {
    const { context, peers, rumors, vector } = this.parts;
    if (vector.fits(MAX_CHEAP_STATUS_BYTES)) {
      const isSent = context.outbox.send(fullStatusFor(this.parts, peer), peer);
      if (isSent) this.host.onVectorSent();
      return isSent;
    }
    if (!peers.hasCapability(peer, Capability.bundles)) return false;
    const recent = Array.from(rumors.recentOrigins(this.since), ({ want }) => want);
    return recent.length > 0 && context.outbox.send(vector.withEntries(recent), peer);
  }
}

/**
 * Maximum number of neighbors that are sent a Status when a node stops mongering a rumor. The Status lets a neighbor
 * notice that it missed the rumor without waiting for anti-entropy.
 */
const MAX_EARLY_STATUSES = 2;

/** Maximum number of neighbors that `EarlyStatuses` examines to find those that may have missed a rumor. */
const MAX_SCANNED_PEERS = 64;

/**
 * Cap on the delay between two Statuses from `EarlyStatuses`, in milliseconds. The delay grows with the time that
 * mongering took. A higher `earlyStatusDelay` setting overrides the cap.
 */
const MAX_STATUS_DELAY_MS = 100;

/** Interval at which `EarlyStatuses` checks whether the node is still under load, in milliseconds. */
const LOAD_CHECK_INTERVAL_MS = 100;
