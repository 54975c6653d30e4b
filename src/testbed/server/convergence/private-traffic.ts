// The condition of convergence for private messages: none is in flight, and no node can still retransmit one. A
// restarted node has forgotten which messages it has received, so it would deliver a retransmission a second time.
//
// A sender retransmits until the next hop confirms a message, and the message's holder retries until the destination
// does (see route-repair.ts). A confirmation needs a working path in both directions, and is not awaited without one.
// A path may only seem to work, for example if it exceeds the hop limit. A node never stops searching for the destination
// of a parked message, so the wait for destinations ends after the node has had time for another search.

import { searchPauseAfter } from '../../../core/unicast/parked-messages.js';
import type { UnconfirmedPrivateMessages } from '../../../core/unicast-services.js';
import { hopsFrom, linkLoss } from '../../checker/missing-rumors.js';
import { isInTransit } from '../../checker/unicast-tracer.js';
import { isFullyConnected } from '../../scenario/membership.js';
import type { HostedNetwork } from '../hosted-network.js';

/**
 * Time after which new private messages count as steady traffic, in milliseconds. With steady traffic, such as an
 * application's heartbeats, some confirmation may always be outstanding.
 */
const STEADY_TRAFFIC_MS = 3_000;
/** Time for a search and the delivery, beyond the longest pause before that search, in milliseconds. */
const SEARCH_MS = 20_000;
/** Time for which a search for paths is reused, in milliseconds. The check may run after every event of a large network. */
const DISTANCES_LIFETIME_MS = 250;

/** Finds the private messages that have not settled. Use one instance for a whole wait. */
export class PrivateTraffic {
  /** Network time at which a confirmation was first found to be outstanding. */
  private waitingSince = Number.POSITIVE_INFINITY;
  private readonly distances = new Map<number, { readonly byNode: Int32Array; readonly foundAt: number }>();

  /** @param unconfirmedAt Returns the state of a node that is up, or undefined if the state is unknown. */
  constructor(
    private readonly hosted: HostedNetwork,
    private readonly unconfirmedAt: (node: number) => UnconfirmedPrivateMessages | undefined,
  ) {}

  /** The nodes that are up and may have unconfirmed messages. */
  get candidates(): readonly number[] {
    const { engine, tracer } = this.hosted;
    // On real sockets, the tracer cannot read encrypted packets, so it may not know the relays.
    const nodes = engine.time.isVirtual || tracer.senders.size === 0 ? tracer.senders : engine.names.keys();
    return [...nodes].filter((node) => engine.state(node) === 'up');
  }

  /** Describes one message that has not settled, or returns undefined if all have. */
  describePending(): string | undefined {
    const { engine, tracer } = this.hosted;
    const message = tracer.messages.findLast(({ copies }) => copies.some((hop) => isInTransit(hop, engine.time)));
    if (message !== undefined) return `a private message from ${message.origin} to ${message.destination} is in flight`;
    for (const node of this.candidates) {
      const awaited = this.findAwaitedNode(node);
      if (awaited === undefined) continue;
      this.waitingSince = Math.min(this.waitingSince, engine.time.now);
      return `${engine.names[node]} is waiting for ${engine.names[awaited]} to confirm a private message`;
    }
    return undefined;
  }

  /** Returns a node that owes `node` a confirmation and is able to deliver it. */
  private findAwaitedNode(node: number): number | undefined {
    const { engine, tracer } = this.hosted;
    const { nextHops = [], destinations = [] } = this.unconfirmedAt(node) ?? {};
    const isUp = (other: number): boolean => engine.state(other) === 'up';
    const isLinked = (other: number): boolean => isFullyConnected(engine) || engine.areLinked(node, other);
    const neighbor = (tracer.lastMessageAt > this.waitingSince + STEADY_TRAFFIC_MS ? [] : nextHops)
      .flatMap((peer) => engine.nodeOf(peer) ?? [])
      .find((other) => isUp(other) && isLinked(other) && this.worksBothWays(node, other));
    const recipients = destinations.flatMap((name) => engine.find(name) ?? []).filter(isUp);
    // No destination has been absent for longer than the network has run.
    const isOverdue = engine.time.now > this.waitingSince + searchPauseAfter(engine.time.now) + SEARCH_MS;
    if (neighbor !== undefined || recipients.length === 0 || isOverdue) return neighbor;
    return recipients.find((other) => this.distancesFrom(node)[other] !== -1 && !this.hasSteadyTraffic(node, other));
  }

  /**
   * Returns whether a node has sent a new message to a destination late in the wait. Earlier messages to that destination
   * are then no longer parked. Traffic between other nodes, and the first packet of an old message, show no such thing.
   */
  private hasSteadyTraffic(from: number, to: number): boolean {
    const { engine, tracer } = this.hosted;
    return tracer.messages.some(
      ({ origin, destination, calledAt = 0, hops }) =>
        calledAt > this.waitingSince + STEADY_TRAFFIC_MS &&
        hops.length > 0 &&
        origin === engine.names[from] &&
        destination === engine.names[to],
    );
  }

  /** Returns the number of hops from a node to each other node, or -1 if no path works in both directions. */
  private distancesFrom(node: number): Int32Array {
    const { engine } = this.hosted;
    const known = this.distances.get(node);
    if (known !== undefined && engine.time.now < known.foundAt + DISTANCES_LIFETIME_MS) return known.byNode;
    const { byNode } = hopsFrom(engine, [node], (from, to) => this.worksBothWays(from, to));
    this.distances.set(node, { byNode, foundAt: engine.time.now });
    return byNode;
  }

  private worksBothWays(a: number, b: number): boolean {
    const { faults } = this.hosted.network;
    return linkLoss(faults.affecting(a, b)).lossRate < 1 && linkLoss(faults.affecting(b, a)).lossRate < 1;
  }
}
