// The first phase of a graceful stop: the node hands over the messages that no remaining neighbor has. See X29 and X30
// in docs/reference/protocol.md, and "Stop or replace a node" in docs/guides/run-a-cluster.md.
//
// A drain covers the messages of every origin that the node has when the drain starts, the messages that other draining
// nodes send later, and the private messages that await an acknowledgment. It ends when none of them remains, when no
// node is left that could take them, when the handover stalls, or after `drainTimeout`.
//
// Invariants:
// 1. Two nodes never rely on each other. A Peerster neighbor counts as remaining only after it has echoed this drain's
//    challenge without the `draining` bit. If that neighbor drains too, it has therefore started later.
// 2. A node whose drain has ended accepts no more messages, so that no other node relies on it.

import type { NodeComponents } from '../delivery/components.js';
import type { ProgressTracker, ProgressWatch } from '../delivery/progress-tracker.js';
import type { Membership } from '../membership/membership.js';
import { Capability, MIN_CHALLENGE, type Rumor, type StatusPacket, withoutIntroduction } from '../protocol/packet.js';
import type { Peer } from '../protocol/peer.js';
import type { Timer } from '../protocol/timers.js';
import type { Origin } from '../rumors/origin.js';
import type { RouteRepair } from '../unicast/route-repair.js';

/** The outcome of a graceful stop. */
export interface DrainReport {
  /** Number of messages that no remaining neighbor has confirmed, including private messages. */
  readonly remainingMessages: number;
  /** Number of the remaining messages that are on disk, from where a restarted node sends them again. */
  readonly messagesOnDisk: number;
  /**
   * Whether the stop has failed. That is the case if this node may have the only copy of a message that is not on disk
   * and that a neighbor could accept, and the node's cluster has other live members or was never reached.
   */
  readonly isFailure: boolean;
}

/** The parts of the node that a drain uses. */
export interface DrainHost {
  readonly progress: ProgressTracker;
  readonly membership: Membership | undefined;
  /** The node's router, or undefined if the node has never handled a unicast packet. */
  router(): RouteRepair | undefined;
}

/** One node's handover of its messages. Creating the object starts the drain. */
export class Drain implements Timer {
  /** The outcome, or undefined while the drain is in progress. */
  report: DrainReport | undefined;
  /** For each origin, the ID after the last rumor to hand over. */
  private readonly endIds: Map<Origin, number>;
  /** The neighbors that have echoed `challenge` while they were not draining. */
  private readonly confirmed = new Set<Peer>();
  private readonly challenge: number;
  private readonly watch: ProgressWatch;
  private readonly startedAt: number;
  private readonly undeliveredAtStart: number;
  /** The smallest number of remaining messages so far, plus the messages that have been added since. */
  private fewestRemaining = Number.POSITIVE_INFINITY;
  private progressAt: number;

  constructor(
    private readonly parts: NodeComponents,
    private readonly host: DrainHost,
  ) {
    const { context, rumors, vector } = parts;
    this.startedAt = this.progressAt = context.now;
    this.endIds = new Map(rumors.origins.map((origin) => [origin, origin.nextId]));
    this.challenge = MIN_CHALLENGE + context.secureRandom('drain').below(2 ** 31);
    this.undeliveredAtStart = host.router()?.undeliveredCount ?? 0;
    this.watch = host.progress.watch('all', (peer) => this.isRemaining(peer));
    vector.setStateBit(Capability.draining, true);
    host.membership?.setDraining(true);
    this.fire(context.now);
  }

  /** Returns the number of messages that have yet to be handed over. */
  countRemaining(): number {
    const rumors = this.sumOverOrigins((origin, endId) => this.countPending(origin, endId));
    return rumors + (this.host.router()?.heldMessageCount ?? 0);
  }

  /** Adds a rumor to the handover if its sender is draining, because the sender may be relying on this node. */
  onRumor(rumor: Rumor, from: Peer): void {
    const origin = this.parts.rumors.find(rumor.origin);
    if (origin === undefined || !this.isDraining(from)) return;
    const added = rumor.id + 1 - (this.endIds.get(origin) ?? 1);
    if (added <= 0) return;
    this.endIds.set(origin, rumor.id + 1);
    this.fewestRemaining += added;
  }

  /** Processes a Status after the peer's capabilities have been updated from it. */
  onStatus(received: StatusPacket, from: Peer): void {
    const packet = withoutIntroduction(received);
    if (this.isDraining(from)) this.confirmed.delete(from);
    else if (packet.kind === 'challengeResponse' && packet.response === this.challenge && this.parts.peers.has(from))
      this.confirmed.add(from);
  }

  /** Repeats the unanswered challenges with exponential backoff, and checks the timeouts. */
  fire(now: number): void {
    const { context, peers, settings, vector } = this.parts;
    const delay = Math.min(Math.max(now - this.startedAt, MIN_CHALLENGE_DELAY_MS), SILENT_PEER_TIMEOUT_MS);
    context.timers.arm(this, Math.min(now + delay, this.startedAt + settings.drainTimeout));
    // The challenge also announces the drain, so it is sent even if there is nothing to hand over.
    // A peer that has departed without announcing a stop may be reachable again.
    for (const peer of Array.from(peers.known))
      if (!this.isRemaining(peer) && !peers.isUnvalidated(peer) && !(peers.isDeparted(peer) && this.isDraining(peer)))
        context.outbox.send({ kind: 'challenge', challenge: this.challenge, status: vector.withEntries([]) }, peer);
    this.check();
  }

  /** Ends the drain if there is no reason to wait any longer. */
  check(): void {
    if (this.report !== undefined) return;
    const { context, peers, settings } = this.parts;
    const { now } = context;
    const remaining = this.countRemaining();
    if (remaining < this.fewestRemaining) [this.fewestRemaining, this.progressAt] = [remaining, now];
    // The limit outlasts the suspension of an origin (L9), and the time to replace neighbors that have crashed.
    const stallTimeout = Math.max(
      5 * (settings.ackTimeout + peers.longestLag),
      1.25 * (settings.linkTimeout + settings.failureDelay),
    );
    const isLate = now >= Math.min(this.startedAt + settings.drainTimeout, this.progressAt + stallTimeout);
    if (remaining === 0 || isLate || !this.mayFindRecipient()) this.end();
  }

  /** Ends the drain now, and starts to leave the cluster. Does nothing if the drain has already ended. */
  end(): void {
    if (this.report !== undefined) return;
    this.report = this.createReport();
    this.stopWaiting();
    this.announceEnd();
    this.host.membership?.leave();
  }

  /** Tells the peers that they need not send anything more (P10). Linked members learn of the stop from the overlay. */
  private announceEnd(): void {
    const { context, mode, peers, vector } = this.parts;
    if (!mode.detectsDepartures) return;
    vector.setStateBit(Capability.stopped, true);
    for (const peer of peers.all) if (!peers.isLinked(peer)) context.outbox.send(vector.withEntries([]), peer);
  }

  /** Abandons the drain and withdraws its announcement. A member that has started to leave cannot return. */
  cancel(): void {
    this.stopWaiting();
    this.parts.vector.setStateBit(Capability.draining | Capability.stopped, false);
    this.host.membership?.setDraining(false);
  }

  private stopWaiting(): void {
    this.watch.cancel();
    this.parts.context.timers.disarm(this);
  }

  private createReport(): DrainReport {
    const { progress } = this.host;
    const { log } = this.parts.rumors;
    const router = this.host.router();
    // Unless the disk is full, the node saves its pending writes before it exits.
    const unsavedIds = log.durable?.full === undefined ? undefined : log.findFirstUnsavedIds();
    const savedEnd = ({ name }: Origin, endId: number): number =>
      log.durable === undefined ? 1 : Math.min(endId, unsavedIds?.get(name) ?? endId);
    // The count includes the messages that all neighbors have skipped, although the drain does not wait for them.
    const countBelow = (origin: Origin, to: number): number => progress.countUnreplicated(origin, { from: 1, to });
    const endangeredRumors = this.sumOverOrigins((origin, endId) =>
      this.hasSilentSource(origin)
        ? 0
        : this.countPending(origin, endId) - this.countPending(origin, savedEnd(origin, endId)),
    );
    // A restarted node sends the rumors on its disk again, but not its private messages.
    const privateMessages = router ? router.heldMessageCount + router.undeliveredCount - this.undeliveredAtStart : 0;
    return {
      remainingMessages: this.sumOverOrigins(countBelow) + privateMessages,
      messagesOnDisk: this.sumOverOrigins((origin, endId) => countBelow(origin, savedEnd(origin, endId))),
      isFailure: endangeredRumors + privateMessages > 0 && this.doesClusterContinue(),
    };
  }

  private sumOverOrigins(count: (origin: Origin, endId: number) => number): number {
    let sum = 0;
    for (const [origin, endId] of this.endIds)
      if (this.parts.rumors.find(origin.name) === origin) sum += count(origin, endId); // Skip removed origins.
    return sum;
  }

  /** Returns the number of an origin's messages below `endId` that no remaining neighbor has, but one could accept. */
  private countPending(origin: Origin, endId: number): number {
    const { progress } = this.host;
    return progress.countUnreplicated(origin, { from: progress.replicatedEnd(origin), to: endId });
  }

  /**
   * Returns whether the neighbor that delivered an origin's newest rumor still counts as reachable, but has not
   * responded to the drain. That neighbor had the origin's messages, so they are unconfirmed rather than lost.
   */
  private hasSilentSource({ name, nextHop: source }: Origin): boolean {
    const { context, peers } = this.parts;
    if (source === undefined || name === context.origin || this.isRemaining(source)) return false;
    if (peers.hasCapability(source, Capability.draining | Capability.gaps)) return false;
    return peers.reachability(peers.find(source), context.now) === 'reachable';
  }

  /** Returns whether some node may still take the remaining messages. */
  private mayFindRecipient(): boolean {
    const { context, peers } = this.parts;
    const { membership } = this.host;
    if (membership?.isLeaving === true) return false;
    if (membership?.hasRemainingMembers === true) return true;
    if (membership?.isJoining === true && context.now < this.startedAt + JOIN_TIMEOUT_MS) return true;
    // A draining neighbor still accepts and forwards private messages.
    const hasPrivateMessages = (this.host.router()?.heldMessageCount ?? 0) > 0;
    return Array.from(peers.known).some(
      (peer) => this.isAwaited(peer) && (hasPrivateMessages || !this.isDraining(peer)),
    );
  }

  /** Returns whether a peer has responded recently or has not had enough time to respond. */
  private isAwaited(peer: Peer): boolean {
    const { context, peers, settings } = this.parts;
    const neighbor = peers.find(peer);
    const isResponsive = peers.reachability(neighbor, context.now) === 'reachable';
    const timeout = isResponsive ? settings.ackTimeout + 2 * peers.lagOf(peer) : SILENT_PEER_TIMEOUT_MS;
    return context.now < Math.max(this.startedAt, neighbor?.heardAt ?? 0) + timeout;
  }

  /** Returns whether the node's cluster has other live members that are not draining, or was never reached. */
  private doesClusterContinue(): boolean {
    const { mode, peers } = this.parts;
    const { membership } = this.host;
    if (membership !== undefined) return !membership.hasJoined || membership.hasRemainingMembers;
    if (mode.kind !== 'cluster') return false;
    const all = Array.from(peers.known);
    const reached = all.filter((peer) => peers.lastHeard(peer) !== undefined);
    if (reached.length === 0) return all.length > 0;
    return reached.some((peer) => this.isAwaited(peer) && !this.isDraining(peer));
  }

  private isRemaining(peer: Peer): boolean {
    return this.confirmed.has(peer) || !this.parts.peers.hasCapability(peer, Capability.bundles);
  }

  private isDraining(peer: Peer): boolean {
    return this.parts.peers.hasCapability(peer, Capability.draining);
  }
}

/** Time after which an unanswered challenge is first repeated, in milliseconds. */
const MIN_CHALLENGE_DELAY_MS = 50;

/** Time that a node that is still joining its cluster gets to finish, in milliseconds. It covers a second attempt. */
const JOIN_TIMEOUT_MS = 2_000;

/** Time that a peer gets to respond if it was already silent before the drain, in milliseconds. */
const SILENT_PEER_TIMEOUT_MS = 200;
