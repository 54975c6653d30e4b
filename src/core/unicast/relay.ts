// The relay's role in route repair (read route-repair.ts first). A holder cannot see what happens to its packet beyond
// the first hop, so each relay does three things for a packet with an acknowledgment ID:
//
// - It records the ID with the previous and the next hop, so that the RouteAck can retrace the route (`onAck`).
// - It returns a negative RouteAck if it cannot forward the packet (`forwardWithAck`). The relay does not retry.
// - It sends queue reports, which are RouteAcks with the outcome `queued`, while the packet waits for a slow next hop
//   (`sendQueueReports`). The holder would otherwise time out and repair a route that works.

import { setBounded } from '../collections.js';
import type { Peer, QueuedPacket } from '../protocol/context.js';
import type { DropReason } from '../protocol/events.js';
import { LIMITS } from '../protocol/limits.js';
import {
  type PrivateMessage,
  type RouteAck,
  RouteOutcome,
  routeAck,
  sequenceOf,
  type UnicastPacket,
} from '../protocol/packet.js';
import type { Timer } from '../protocol/timers.js';
import { DuplicateFilter } from './duplicate-filter.js';
import { failureOf, type RepairContext } from './repair-context.js';
import { dropReasonOf, type Router } from './router.js';

/** Number of times per `ackTimeout` that a relay reports queued packets, so that a few reports may be lost. */
const QUEUE_REPORTS_PER_TIMEOUT = 4;

/** Maximum number of queue reports that a relay forwards for one packet. They cover a wait of several minutes. */
const MAX_FORWARDED_REPORTS = 2_048;

/** The neighbor from which this node received a packet, and the neighbor to which it forwarded the packet. */
interface Hops {
  readonly from: Peer;
  readonly to: Peer;
}

/** A forwarded packet whose final RouteAck has not returned yet. */
interface RelayedPacket extends Hops {
  /** Hop limit with which the packet arrived. A copy with a lower limit has traveled around a loop. */
  readonly hopLimit: number;
  /** Number of queue reports that the next hop has sent for the packet. */
  reportCount: number;
  /** The packet's key in `pending`. A best-effort message has none. */
  readonly pendingKey: string | undefined;
}

/** A forwarded packet that the sender for its next hop may not have delivered yet. */
interface PendingPacket extends Hops {
  readonly ackId: number;
  /** The packet's origin and destination, as one key. */
  readonly flow: string;
  readonly queued: QueuedPacket;
  /** Whether the packet has arrived since the last round of queue reports. A short wait needs no report. */
  isNew: boolean;
}

/** Forwards the unicast packets that this node does not hold. The methods that forward return the reason for a drop. */
export class Relay {
  /** Keyed by acknowledgment ID. */
  private readonly relayed = new Map<number, RelayedPacket>();
  /** The pending packets, oldest first. All attempts of one private message have the same key. */
  private readonly pending = new Map<string, PendingPacket>();
  private readonly reportTimer: Timer = { fire: (now) => this.sendQueueReports(now) };
  /** The private messages that were passed to nodes without route repair, which may be unable to detect duplicates. */
  private readonly passedOn = new DuplicateFilter();
  /** The hop limits with which the most recent best-effort messages have arrived, by ID and origin. */
  private readonly bestEffortHopLimits = new Map<string, number>();

  constructor(private readonly node: RepairContext) {}

  /** Forwards a packet whose holder expects an acknowledgment. */
  forwardWithAck(
    packet: UnicastPacket,
    ackId: number,
    path: number,
    from: Peer,
    nextHop: Peer | undefined,
  ): DropReason | undefined {
    const earlier = this.relayed.get(ackId);
    // The network has duplicated the packet. A copy that has looped can come from the same neighbor too, if that
    // neighbor has restarted and forgotten the ID, but its hop limit is lower.
    if (earlier?.from === from && packet.hopLimit >= earlier.hopLimit) return 'duplicate';
    // The first copy came from the direction of the holder. An acknowledgment to `from` could go into the loop.
    if (earlier !== undefined) return this.reject(ackId, RouteOutcome.loop, earlier.from);
    if (packet.hopLimit <= 0) return this.reject(ackId, RouteOutcome.hopLimit, from);
    if (!this.node.isUsable(nextHop)) return this.reject(ackId, RouteOutcome.noRoute, from);
    if (this.node.supportsRepair(nextHop)) return this.enqueue(packet, ackId, path, { from, to: nextHop });
    // The next hop will not acknowledge the packet, so this node does. If that acknowledgment is lost, the holder sends
    // the message again, and a course node would deliver it twice.
    this.node.sendAck(ackId, RouteOutcome.delivered, from);
    if (packet.kind === 'private' && this.passedOn.isDuplicate(packet)) return 'duplicate';
    return dropReasonOf(this.node.router.send(packet, nextHop));
  }

  /** Passes a packet to the sender for a next hop that supports route repair. */
  private enqueue(packet: UnicastPacket, ackId: number, path: number, hops: Hops): DropReason | undefined {
    const flow = `${packet.origin}\0${packet.destination}`;
    const key = `${(packet.kind === 'private' && packet.id) || ackId}\0${flow}`;
    // If the holder has timed out while its first copy is still queued here, a second copy would only lengthen the
    // queue. The holder accepts the acknowledgment of either copy.
    const earlier = this.pending.get(key);
    if (earlier?.queued.isPending && earlier.from === hops.from && earlier.to === hops.to) return 'duplicate';
    const queued = this.routerFor(hops.from).send(packet, hops.to, ackId, path);
    // Ask the holder to pause if the queue is full. For an unvalidated next hop, `busy` can stem from the amplification
    // limit instead, so it is no evidence of a working route.
    if (queued === 'busy' && this.node.parts.peers.isValidated(hops.to))
      this.node.sendAck(ackId, RouteOutcome.busy, hops.from);
    if (typeof queued === 'string') return queued;
    this.record(packet, ackId, hops, key);
    if (queued.isPending)
      setBounded(this.pending, key, { ...hops, ackId, flow, queued, isNew: true }, LIMITS.routePaths);
    this.scheduleQueueReports();
    return undefined;
  }

  forwardWithoutAck(packet: UnicastPacket, path: number, from: Peer, to: Peer | undefined): DropReason | undefined {
    return dropReasonOf(this.routerFor(from).send(packet, to, 0, path));
  }

  /** Forwards a best-effort message. If `ackId` is not 0, the message checks its route (best-effort-source.ts). */
  forwardBestEffort(
    message: PrivateMessage,
    ackId: number,
    path: number,
    from: Peer,
    nextHop: Peer | undefined,
  ): DropReason | undefined {
    // The hop limit alone would not end a loop safely, because the copies that the network adds would multiply with
    // every hop. A message is in a loop if it would go straight back, or has arrived before with a higher hop limit.
    const key = `${message.id}\0${message.origin}`;
    const isInLoop = nextHop === from || message.hopLimit < (this.bestEffortHopLimits.get(key) ?? 0);
    if (!isInLoop) setBounded(this.bestEffortHopLimits, key, message.hopLimit, LIMITS.routePaths);
    const reason = isInLoop ? 'loop' : dropReasonOf(this.routerFor(from).send(message, nextHop, ackId, path));
    if (ackId === 0) return reason;
    if (reason === 'loop') return this.reject(ackId, RouteOutcome.loop, from);
    if (reason === 'hop-limit') return this.reject(ackId, RouteOutcome.hopLimit, from);
    if (nextHop === undefined) return this.reject(ackId, RouteOutcome.noRoute, from);
    // Any outcome other than `delivered`, and silence too, starts a discovery. Neither congestion nor a next hop that
    // cannot acknowledge is a reason for that.
    if (reason === 'busy' || !this.node.supportsRepair(nextHop)) this.node.sendAck(ackId, RouteOutcome.delivered, from);
    else this.record(message, ackId, { from, to: nextHop });
    return reason;
  }

  /**
   * Passes an acknowledgment on toward the holder, if it comes from the neighbor to which the packet was forwarded.
   * Returns `loop` if the acknowledgment is a queue report that seems to circulate.
   */
  onAck(ack: RouteAck, from: Peer): DropReason | undefined {
    const { id, outcome, idExtension } = ack;
    const relayed = this.relayed.get(id);
    if (relayed?.to !== from) return undefined;
    if (outcome === RouteOutcome.delivered) this.pending.get(relayed.pendingKey ?? '')?.queued.onDelivered();
    if (outcome !== RouteOutcome.queued) this.relayed.delete(id);
    // A queue report leaves the record in place and has no hop limit. If a looping packet has returned to a node that
    // forgot its ID in a restart, the recorded hops form a cycle, in which the report would circulate forever.
    else if (++relayed.reportCount > MAX_FORWARDED_REPORTS) return 'loop';
    // An acknowledgment that arrives as a numbered packet stays one, so that each hop retransmits it if it is lost.
    if (sequenceOf(ack) === 0) this.node.sendAck(id, outcome, relayed.from, idExtension);
    else this.node.queues.enqueue(routeAck(id, outcome, idExtension), relayed.from);
    return undefined;
  }

  /** Reports the oldest pending packet of each flow. The holder applies the report to the packets behind it too. */
  private sendQueueReports(now: number): void {
    const reportedFlows = new Set<string>();
    for (const [key, pending] of this.pending) {
      const { ackId, from, to, flow, queued } = pending;
      if (!queued.isPending) this.pending.delete(key);
      else if (pending.isNew) pending.isNew = false;
      else if (!reportedFlows.has(flow) && this.relayed.has(ackId)) {
        // If the next hop has stopped responding, a report would keep the holder from looking for another route.
        if (now - queued.activeAt >= this.node.hopTimeoutFor(to)) continue;
        reportedFlows.add(flow);
        this.node.sendAck(ackId, RouteOutcome.queued, from);
      }
    }
    this.scheduleQueueReports();
  }

  private scheduleQueueReports(): void {
    if (this.pending.size === 0) return;
    const { context, settings } = this.node.parts;
    context.timers.armBy(this.reportTimer, context.now + Math.ceil(settings.ackTimeout / QUEUE_REPORTS_PER_TIMEOUT));
  }

  private record({ hopLimit }: UnicastPacket, ackId: number, hops: Hops, pendingKey?: string): void {
    setBounded(this.relayed, ackId, { ...hops, hopLimit, reportCount: 0, pendingKey }, LIMITS.routePaths);
  }

  /** Sends a negative acknowledgment, and returns the matching drop reason. */
  private reject(ackId: number, outcome: number, to: Peer): DropReason {
    this.node.sendAck(ackId, outcome, to);
    return failureOf(outcome);
  }

  /** The packets of an unvalidated peer may be spoofed, so they must not fill a queue or cause retransmissions. */
  private routerFor(from: Peer): Router {
    return this.node.parts.peers.isUnvalidated(from) ? this.node.unqueuedRouter : this.node.router;
  }
}
