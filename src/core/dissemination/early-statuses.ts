import type { NodeComponents } from '../delivery/components.js';
import type { Delivery } from '../delivery/delivery.js';
import { fullStatusFor, MAX_CHEAP_STATUS_BYTES } from '../delivery/statuses.js';
import type { Peer } from '../protocol/context.js';
import { Capability, type Rumor } from '../protocol/packet.js';
import type { Timer } from '../protocol/timers.js';

/**
 * Sends a Status to a few neighbors soon after mongering of a rumor stops, ahead of the next anti-entropy exchange (A4
 * in docs/reference/protocol.md).
 *
 * Mongering misses some neighbors, and the next anti-entropy exchange may be a second away. These early Statuses go to
 * neighbors that have sent no gossip since the rumor arrived. They are sent one at a time, so that a neighbor can be
 * skipped if it sends gossip in the meantime.
 */
export class EarlyStatuses implements Timer {
  /** Whether Statuses are scheduled. */
  private isActive = false;
  /** Last time at which the full version vector was sent, in milliseconds, or -1 if it never was. */
  private vectorSentAt = -1;
  /**
   * Arrival time of the newest rumor that these Statuses advertise, in milliseconds. Neighbors that have sent gossip
   * since then are skipped.
   */
  private since = -1;
  /** The peer that delivered the newest rumor. It already has that rumor, so it is not sent a Status. */
  private lastSender: Peer | undefined;
  /** The neighbors that have already been chosen to receive a Status since the newest rumor arrived. */
  private visited: Peer[] = [];
  /**
   * Time at which a Status was sent to the first neighbor in `visited`, in milliseconds, or -1 if none has been sent.
   */
  private startedAt = -1;
  /** Maximum delay between two Statuses, in milliseconds. */
  private maxDelay = 0;
  /** Position of the next neighbor to examine, modulo the number of peers. */
  private cursor = 0;
  /** Number of neighbors that remain to be examined. */
  private remaining = 0;
  /** Number of additional neighbors that may be sent a Status. */
  private budget = 0;

  /** @param includes Restricts the Statuses to some peers. */
  constructor(
    private readonly parts: NodeComponents,
    private readonly delivery: Delivery,
    private readonly includes: ((peer: Peer) => boolean) | undefined,
  ) {}

  hasSentVectorSince(since: number): boolean {
    return this.vectorSentAt >= Math.max(0, since);
  }

  /**
   * Schedules Statuses for a rumor that this node has stopped mongering. Up to `MAX_EARLY_STATUSES` more neighbors will
   * receive one.
   */
  add(rumor: Rumor): void {
    // Statuses are already scheduled and will be sent once the load subsides.
    if (this.isActive && this.delivery.isLoaded) return;
    const { context, peers, rumors, settings } = this.parts;
    const entry = rumors.recentEntry(rumor);
    if (entry === undefined) return;
    const { at, receivedFrom } = entry;
    if (!this.isActive) this.cursor = context.random.below(Math.max(1, peers.count));
    if (this.startedAt >= 0 && at > this.startedAt) {
      // The rumor arrived after the first Status was sent, so the visited neighbors may need another Status.
      this.visited = [];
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
    if (!this.isActive) this.wait();
    this.isActive = true;
  }

  fire(now: number): void {
    if (this.delivery.isLoaded) return this.postpone(now);
    const peer = this.budget > 0 ? this.nextPeer() : undefined;
    if (peer === undefined) return this.finish();
    this.budget--;
    this.remaining--;
    this.cursor++;
    this.visited.push(peer);
    if (this.send(peer) && this.startedAt < 0) this.startedAt = now;
    this.wait();
  }

  private finish(): void {
    this.isActive = false;
    this.since = this.startedAt = -1;
    this.visited = [];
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
        this.includes?.(peer) !== false &&
        !peers.isUnvalidated(peer) &&
        !this.delivery.isSilent(peer)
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
      if (isSent) this.vectorSentAt = context.now;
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
