// Tracks how many neighbors have stored this node's own rumors, which implements `min_replicas`.
//
// The counts are derived from the neighbors' Statuses. While a caller waits for replicas, the tracker offers the rumor
// to the neighbors regardless of the dissemination strategy. The tracker also polls the neighbors, because the tree
// strategy delays its acknowledgments.

import { Capability, type Status, want } from '../protocol/packet.js';
import type { Peer } from '../protocol/peer.js';
import type { Timer } from '../protocol/timers.js';
import type { NodeComponents } from './components.js';
import type { Delivery } from './delivery.js';
import { challengeStatusFor, DEFAULT_ADDRESS_CHALLENGE } from './statuses.js';

/** Counts how many neighbors have stored this node's own rumors. Created on first use to save memory. */
export class ReplicaTracker implements Timer {
  /**
   * Counter that tells callers who are waiting for replicas to check again. It increases when a neighbor reports new
   * progress, and periodically while a request is pending.
   */
  version = 0;
  /**
   * For each neighbor, the first ID of this node's rumors that the neighbor is missing according to its last Status.
   */
  private readonly nextIds = new Map<Peer, number>();
  /** Pending requests. Each request waits until `replicas` neighbors have stored this node's rumor `id`. */
  private readonly requests = new Set<{ readonly id: number; readonly replicas: number }>();

  constructor(
    private readonly parts: NodeComponents,
    private readonly node: { readonly delivery: Delivery; nextId(origin: string): number },
  ) {}

  /**
   * Returns the number of neighbors that have stored this node's rumors up to and including `id`. For ID 0, returns the
   * number of neighbors that have reported their state.
   */
  countReplicas(id: number): number {
    let replicas = 0;
    for (const nextId of this.nextIds.values()) if (nextId > id) replicas++;
    return replicas;
  }

  /**
   * Offers this node's rumor `id` to the neighbors and polls them until `replicas` neighbors have stored it. For ID 0,
   * only polls the neighbors for their state.
   *
   * @returns A function that cancels the request.
   */
  requestReplicas(id: number, replicas: number): () => void {
    const { now, timers } = this.parts.context;
    const request = { id, replicas };
    this.requests.add(request);
    // Wait for the next event-loop iteration, or the poll would be sent before the rumor that it asks about.
    timers.armBy(this, now + 1);
    return () => void this.requests.delete(request);
  }

  /**
   * Records which of this node's rumors a neighbor has, according to its Status. If the neighbor reports IDs that this
   * node has not assigned yet, those rumors come from a previous run, and the neighbor is not counted as a replica.
   */
  onStatus({ want: wants, scope }: Status, from: Peer): void {
    const { context, peers } = this.parts;
    const entry = wants.find(({ identifier }) => identifier === context.origin);
    if ((entry === undefined && scope.kind !== 'all') || peers.isUnvalidated(from)) return;
    const nextId = entry?.nextId ?? 1;
    if (nextId === this.nextIds.get(from)) return;
    if (nextId > this.node.nextId(context.origin)) this.nextIds.delete(from);
    else this.nextIds.set(from, nextId);
    this.version++;
  }

  removePeer(peer: Peer): void {
    this.nextIds.delete(peer);
  }

  fire(now: number): void {
    const open = [...this.requests].filter(({ id, replicas }) => this.countReplicas(id) < replicas);
    if (open.length === 0) return;
    const own = this.parts.rumors.find(this.parts.context.origin);
    for (const { id } of open) {
      const rumor = own?.get(id);
      if (rumor !== undefined) this.node.delivery.offerToAll(rumor);
    }
    this.poll(Math.max(...open.map(({ id }) => id)));
    this.version++; // Wake the waiting callers so that they can check their timeouts.
    this.parts.context.timers.arm(this, now + POLL_INTERVAL_MS);
  }

  /**
   * Asks the neighbors that are not known to have the rumor `id` for their Status. Peers without protocol extensions
   * are skipped, because they acknowledge each rumor immediately.
   */
  private poll(id: number): void {
    const { peers, vector, context } = this.parts;
    const challenge = {
      ...vector.withEntry(want(context.origin, this.node.nextId(context.origin))),
      challenge: DEFAULT_ADDRESS_CHALLENGE,
    };
    for (let at = 0; at < peers.count; at++) {
      const peer = peers.at(at);
      const isUnknown = !peers.isDialectKnown(peer); // The reply reveals whether the peer supports polling.
      if ((this.nextIds.get(peer) ?? 0) <= id && (isUnknown || peers.hasCapability(peer, Capability.bundles)))
        context.outbox.send(isUnknown ? challengeStatusFor(this.parts, peer) : challenge, peer);
    }
  }
}

/** Interval between polls of the neighbors, in milliseconds. */
const POLL_INTERVAL_MS = 100;
