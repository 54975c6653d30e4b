// Sends this node's best-effort messages (read route-repair.ts first). Such a message is sent once and has no holder,
// so the node would never notice that a route is broken, and would lose every later message too.
//
// Unless the destination is a member, one message per timeout therefore asks it for an acknowledgment. If this route
// check fails, the node starts a discovery for the benefit of later messages. A message without a next hop waits
// briefly (unrouted-queue.ts).

import type { Peer } from '../protocol/context.js';
import type { DropReason } from '../protocol/events.js';
import { LIMITS } from '../protocol/limits.js';
import { type PrivateMessage, RouteOutcome } from '../protocol/packet.js';
import type { Timer } from '../protocol/timers.js';
import { failureOf, type RepairContext } from './repair-context.js';
import type { RouteDiscoveries } from './route-discovery.js';
import { dropReasonOf } from './router.js';
import { UnroutedQueue } from './unrouted-queue.js';

/** A route check. Even an answered check lasts until its timer fires, which limits the rate of checks. */
interface RouteCheck extends Timer {
  readonly destination: string;
  readonly ackId: number;
  readonly sentAt: number;
  isAnswered: boolean;
}

export class BestEffortSource {
  /** The route checks by destination. */
  private readonly checks = new Map<string, RouteCheck>();
  private readonly unrouted: UnroutedQueue;

  constructor(
    private readonly node: RepairContext,
    private readonly discoveries: RouteDiscoveries,
  ) {
    this.unrouted = new UnroutedQueue(node.parts.context, (message) => this.trySend(message));
  }

  /** Sends a message, or lets it wait for a route. Returns the reason if the message was dropped without waiting. */
  send(message: PrivateMessage): DropReason | undefined {
    // If a route has appeared since the queue last polled, this message would overtake the waiting messages.
    if (this.unrouted.has(message.destination)) this.unrouted.fire(this.node.parts.context.now);
    const reason = this.trySend(message);
    if (reason !== 'no-route' || this.node.routes.hasFailedOrLeft(message.destination)) return reason;
    this.unrouted.add(message);
    return undefined;
  }

  private trySend(message: PrivateMessage): DropReason | undefined {
    const { routes, router } = this.node;
    const { destination } = message;
    const nextHop = routes.nextHop(destination);
    const isUsable = this.node.isUsable(nextHop);
    if (!isUsable && !routes.hasFailedOrLeft(destination)) this.discoveries.discover(destination, 'no-route', 'node');
    const isChecked = isUsable && this.node.supportsRepair(nextHop) && this.needsCheck(destination);
    const ackId = isChecked ? this.beginCheck(destination) : 0;
    const to = nextHop ?? this.findNeighbor(destination);
    return dropReasonOf(router.send(message, to, ackId, routes.pathTo(destination)));
  }

  /** Returns the validated neighbor that has announced `name`. It can be reached before a route is known. */
  private findNeighbor(name: string): Peer | undefined {
    const { peers } = this.node.parts;
    for (const peer of peers.validated) if (peers.find(peer)?.name === name) return peer;
    return undefined;
  }

  private needsCheck(destination: string): boolean {
    // Routes to members follow the overlay, which detects and replaces its broken links.
    if (this.node.routes.memberStateOf(destination) !== undefined) return false;
    if (this.checks.size >= LIMITS.returnRoutes) return false;
    return !this.checks.has(destination) && !this.discoveries.has(destination);
  }

  /** Begins a route check, and returns its acknowledgment ID. */
  private beginCheck(destination: string): number {
    const { now, timers } = this.node.parts.context;
    const fire = (): void => {
      this.checks.delete(destination);
      if (!check.isAnswered) this.discoveries.discover(destination, 'no-ack', 'node');
    };
    const check: RouteCheck = { destination, ackId: this.node.newId(), sentAt: now, isAnswered: false, fire };
    this.checks.set(destination, check);
    timers.arm(check, now + Math.ceil(this.node.ackTimeoutFor(destination)));
    return check.ackId;
  }

  /** Applies a RouteAck to the route check with its ID, if there is one. */
  onAck(ackId: number, outcome: number): void {
    for (const check of this.checks.values()) {
      if (check.ackId !== ackId || check.isAnswered) continue;
      check.isAnswered = true;
      if (outcome !== RouteOutcome.delivered) this.discoveries.discover(check.destination, failureOf(outcome), 'node');
      else this.node.recordRoundTrip(check.destination, this.node.parts.context.now - check.sentAt);
    }
  }
}
