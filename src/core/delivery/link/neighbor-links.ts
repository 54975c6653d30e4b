// The open links of one node. See "Terms" in docs/design/link.md.
//
// Links are short-lived, because most neighbors are idle. A link closes as soon as it records nothing useful (see
// `Link.isDisposable`). `prune` closes the other links after an idle timeout.

import { LoadMeter, Pacer } from '../../peers/meters.js';
import { type QueuedPacket, sendUnqueued } from '../../protocol/context.js';
import { invariant } from '../../protocol/invariant.js';
import type { BulkPacket } from '../../protocol/packet.js';
import { Capability } from '../../protocol/packet.js';
import { type Peer } from '../../protocol/peer.js';
import { type Timer } from '../../protocol/timers.js';
import { type NodeComponents } from '../components.js';
import { CourseLink } from './course-link.js';
import type { DeliveryListener, Link, LinkHost } from './link.js';
import type { SequencePool } from './packet-sequence.js';
import { PeersterLink } from './peerster-link.js';

/** Opens the right kind of link for each neighbor, and runs the timer and the rate limits that the links share. */
export class NeighborLinks implements LinkHost, Timer {
  retransmissionCount = 0;
  iteration = 0;
  readonly load = new LoadMeter();
  /** Undefined while no link is open. */
  private links: Map<Peer, Link> | undefined;
  private woken: Set<{ flush(): void }> | undefined;
  private sequencePool: SequencePool | undefined;
  private catchUpPacer: Pacer | undefined;
  private redundantPacer: Pacer | undefined;

  constructor(
    private readonly parts: NodeComponents,
    readonly listener: DeliveryListener,
  ) {}

  get isLoaded(): boolean {
    return this.load.isHigh(this.parts.context.now);
  }

  get size(): number {
    return this.links?.size ?? 0;
  }

  /** A snapshot of the open links, which can be iterated while links open and close. */
  get all(): readonly Link[] {
    return this.links === undefined ? [] : [...this.links.values()];
  }

  find(peer: Peer): Link | undefined {
    return this.links?.get(peer);
  }

  /** Returns the link that suits a peer's capabilities, or undefined if the peer has been removed. */
  open(peer: Peer): Link | undefined {
    const neighbor = this.parts.peers.open(peer);
    if (neighbor === undefined) return undefined;
    const kind = neighbor.supports(Capability.bundles) ? PeersterLink : CourseLink;
    const previous = this.find(peer);
    const link = previous instanceof kind ? previous : new kind(this.parts, this, peer);
    if (link !== previous) {
      (this.links ??= new Map()).set(peer, link);
      if (previous !== undefined) link.takeOver(previous);
    }
    link.usedAt = this.parts.context.now;
    return link;
  }

  /** See `PacketQueues.enqueue`. A route can outlive its next hop, which then has no link. */
  enqueue(packet: BulkPacket, to: Peer): QueuedPacket | undefined {
    const wasOpen = this.find(to) !== undefined;
    const link = this.open(to);
    const queued = link === undefined ? sendUnqueued(this.parts.context, packet, to) : link.enqueue(packet);
    if (!wasOpen && link?.isIdle) this.close(to);
    return queued;
  }

  get pool(): SequencePool {
    return (this.sequencePool ??= { random: this.parts.context.secureRandom('sequences'), queuedBytes: 0 });
  }

  /** Whether private messages are waiting for the window of any link. */
  get hasUnsentMessages(): boolean {
    return this.all.some((link) => link.hasUnsentMessages);
  }

  closeIfIdle(peer: Peer): void {
    if (this.find(peer)?.isDisposable) this.close(peer);
  }

  close(peer: Peer): void {
    this.find(peer)?.close();
    if (!this.links?.delete(peer) || this.links.size > 0) return;
    this.links = undefined;
    this.parts.context.timers.disarm(this);
  }

  /** Closes links that have been idle for a long time and prunes the others. */
  prune(): void {
    const { now } = this.parts.context;
    for (const link of this.all) {
      const limit = link.isSilent ? SILENT_IDLE_TIMEOUT_MS : IDLE_TIMEOUT_MS;
      if (link.usedAt < now - limit && link.isIdle) this.close(link.peer);
      else link.prune();
    }
  }

  wake(link: { flush(): void }): void {
    (this.woken ??= new Set()).add(link);
  }

  /** Flushes the links that were woken during this event-loop iteration. */
  flush(): void {
    if (this.woken !== undefined) for (const link of this.woken) link.flush();
    this.iteration++;
    this.woken = undefined;
  }

  armBy(time: number): void {
    this.parts.context.timers.armBy(this, time);
  }

  fire(now: number): void {
    for (const link of this.all) link.onTimer(now);
    let next = Number.POSITIVE_INFINITY;
    for (const link of this.all) if (!link.isIdle) next = Math.min(next, link.dueAt);
    this.armBy(Math.max(next, now + 1));
  }

  allowsRedundant(): boolean {
    const { now } = this.parts.context;
    this.redundantPacer ??= new Pacer(MAX_REDUNDANT_RUMORS_PER_SECOND, 250);
    if (!this.redundantPacer.isReady(now)) return false;
    this.redundantPacer.spend(now, 1);
    return true;
  }

  get catchUp(): Pacer {
    this.catchUpPacer ??= new Pacer(this.parts.settings.catchUpRate, 20);
    return this.catchUpPacer;
  }

  checkInvariants(): void {
    const timerAt = this.parts.context.timers.deadlineOf(this);
    let queuedBytes = 0;
    for (const link of this.links?.values() ?? []) {
      const { peer, flightBytes } = link;
      invariant(this.parts.peers.find(peer) !== undefined, 'a link leads to a neighbor', { peer });
      invariant(flightBytes === 0 || Number.isFinite(timerAt), 'a rumor in flight has a timeout', {
        peer,
        flightBytes,
      });
      link.checkInvariants();
      if (link instanceof PeersterLink) queuedBytes += link.queuedBytes;
    }
    const poolBytes = this.sequencePool?.queuedBytes ?? 0;
    invariant(poolBytes === queuedBytes, 'the pool counts exactly the queued packets', { poolBytes, queuedBytes });
  }
}

/** Idle time after which a link is closed, in milliseconds. */
const IDLE_TIMEOUT_MS = 5_000;

/**
 * Idle time after which the link to an unresponsive peer is closed, in milliseconds. While the link is open,
 * anti-entropy may send additional Statuses to the peer.
 */
const SILENT_IDLE_TIMEOUT_MS = 60_000;

/**
 * Maximum total rate of rumors to peers that are known to have them already. A quiet node thus behaves like classic
 * rumor mongering, and a node under load saves bandwidth.
 */
export const MAX_REDUNDANT_RUMORS_PER_SECOND = 10;
