// The open senders of one node. See "The sender" in docs/reference/glossary.md.
//
// Senders are short-lived, because most neighbors are idle. A sender closes as soon as it records nothing useful (see
// `Sender.isDisposable`). `prune` closes the other senders after an idle timeout.

import { LoadMeter, Pacer } from '../../peers/meters.js';
import { type QueuedPacket, sendUnqueued } from '../../protocol/context.js';
import { invariant } from '../../protocol/invariant.js';
import type { BulkPacket } from '../../protocol/packet.js';
import { Capability } from '../../protocol/packet.js';
import { type Peer } from '../../protocol/peer.js';
import { type Timer } from '../../protocol/timers.js';
import { type NodeComponents } from '../components.js';
import { CourseSender } from './course-sender.js';
import type { SequencePool } from './packet-sequence.js';
import { PeersterSender } from './peerster-sender.js';
import type { DeliveryListener, Sender, SenderHost } from './sender.js';

/** Opens the right kind of sender for each neighbor, and runs the timer and the rate limits that the senders share. */
export class NeighborSenders implements SenderHost, Timer {
  retransmissionCount = 0;
  iteration = 0;
  readonly load = new LoadMeter();
  /** Undefined while no sender is open. */
  private senders: Map<Peer, Sender> | undefined;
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
    return this.senders?.size ?? 0;
  }

  /** A snapshot of the open senders, which can be iterated while senders open and close. */
  get all(): readonly Sender[] {
    return this.senders === undefined ? [] : [...this.senders.values()];
  }

  find(peer: Peer): Sender | undefined {
    return this.senders?.get(peer);
  }

  /** Returns the sender that suits a peer's capabilities, or undefined if the peer has been removed. */
  open(peer: Peer): Sender | undefined {
    const neighbor = this.parts.peers.open(peer);
    if (neighbor === undefined) return undefined;
    const kind = neighbor.supports(Capability.bundles) ? PeersterSender : CourseSender;
    const previous = this.find(peer);
    const sender = previous instanceof kind ? previous : new kind(this.parts, this, peer);
    if (sender !== previous) {
      (this.senders ??= new Map()).set(peer, sender);
      if (previous !== undefined) sender.takeOver(previous);
    }
    sender.usedAt = this.parts.context.now;
    return sender;
  }

  /** See `PacketQueues.enqueue`. A route can outlive its next hop, which then has no sender. */
  enqueue(packet: BulkPacket, to: Peer): QueuedPacket | undefined {
    const wasOpen = this.find(to) !== undefined;
    const sender = this.open(to);
    const queued = sender === undefined ? sendUnqueued(this.parts.context, packet, to) : sender.enqueue(packet);
    if (!wasOpen && sender?.isIdle) this.close(to);
    return queued;
  }

  get pool(): SequencePool {
    return (this.sequencePool ??= { random: this.parts.context.secureRandom('sequences'), queuedBytes: 0 });
  }

  /** Whether private messages are waiting for the window of any sender. */
  get hasUnsentMessages(): boolean {
    return this.all.some((sender) => sender.hasUnsentMessages);
  }

  closeIfIdle(peer: Peer): void {
    if (this.find(peer)?.isDisposable) this.close(peer);
  }

  close(peer: Peer): void {
    this.find(peer)?.close();
    if (!this.senders?.delete(peer) || this.senders.size > 0) return;
    this.senders = undefined;
    this.parts.context.timers.disarm(this);
  }

  /** Closes senders that have been idle for a long time and prunes the others. */
  prune(): void {
    const { now } = this.parts.context;
    for (const sender of this.all) {
      const limit = sender.isSilent ? SILENT_IDLE_TIMEOUT_MS : IDLE_TIMEOUT_MS;
      if (sender.usedAt < now - limit && sender.isIdle) this.close(sender.peer);
      else sender.prune();
    }
  }

  wake(sender: { flush(): void }): void {
    (this.woken ??= new Set()).add(sender);
  }

  /** Flushes the senders that were woken during this event-loop iteration. */
  flush(): void {
    if (this.woken !== undefined) for (const sender of this.woken) sender.flush();
    this.iteration++;
    this.woken = undefined;
  }

  armBy(time: number): void {
    this.parts.context.timers.armBy(this, time);
  }

  fire(now: number): void {
    for (const sender of this.all) sender.onTimer(now);
    let next = Number.POSITIVE_INFINITY;
    for (const sender of this.all) if (!sender.isIdle) next = Math.min(next, sender.dueAt);
    this.armBy(Math.max(next, now + 1));
  }

  trySpendRedundantCopy(): boolean {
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
    for (const sender of this.senders?.values() ?? []) {
      const { peer, flightBytes } = sender;
      invariant(this.parts.peers.find(peer) !== undefined, 'a sender belongs to a neighbor', { peer });
      invariant(flightBytes === 0 || Number.isFinite(timerAt), 'a rumor in flight has a timeout', {
        peer,
        flightBytes,
      });
      sender.checkInvariants();
      if (sender instanceof PeersterSender) queuedBytes += sender.queuedBytes;
    }
    const poolBytes = this.sequencePool?.queuedBytes ?? 0;
    invariant(poolBytes === queuedBytes, 'the pool counts exactly the queued packets', { poolBytes, queuedBytes });
  }
}

/** Idle time after which a sender is closed, in milliseconds. */
const IDLE_TIMEOUT_MS = 5_000;

/**
 * Idle time after which the sender for an unresponsive peer is closed, in milliseconds. While the sender is open,
 * anti-entropy may send additional Statuses to the peer.
 */
const SILENT_IDLE_TIMEOUT_MS = 60_000;

/**
 * Maximum total rate of rumors to peers that are known to have them already. A quiet node thus behaves like classic
 * rumor mongering, and a node under load saves bandwidth.
 */
export const MAX_REDUNDANT_RUMORS_PER_SECOND = 10;
