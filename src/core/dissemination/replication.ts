// Tracks how many neighbors have stored this node's own rumors, which implements `min_replicas`.
//
// The counts are derived from the neighbors' Statuses. While a caller waits for replicas, the tracker offers the rumor
// to the neighbors regardless of the dissemination strategy. The tracker also polls the neighbors, because the tree
// strategy delays its acknowledgments.

import { Capability, type Status, want } from '../protocol/packet.js';
import type { Peer } from '../protocol/peer.js';
import type { Timer } from '../protocol/timers.js';
import { type Dissemination, type Parts, QUESTION, questionFor } from './dissemination.js';

/** Counts the replicas of this node's own rumors. Created on first use, so that other nodes do not pay for it. */
export class Replication implements Timer {
  deadline = 0;
  isArmed = false;
  next: Timer | undefined = undefined;
  /** Counter that increases when a neighbor's reported state changes, and periodically while a request is pending. */
  version = 0;
  /**
   * For each neighbor, the first ID of this node's rumors that the neighbor is missing according to its last Status.
   */
  private readonly nextIds = new Map<Peer, number>();
  /** Pending requests. Each request waits until `replicas` neighbors have stored this node's rumor `id`. */
  private readonly demands = new Set<{ readonly id: number; readonly holders: number }>();

  constructor(
    private readonly parts: Parts,
    private readonly node: { readonly strategy: Dissemination; nextId(origin: string): number },
  ) {}

  /**
   * Returns the number of neighbors that have stored this node's rumors up to and including `id`. For ID 0, returns the
   * number of neighbors that have reported their state.
   */
  holdersOf(id: number): number {
    let holders = 0;
    for (const nextId of this.nextIds.values()) if (nextId > id) holders++;
    return holders;
  }

  /**
   * Offers this node's rumor `id` to the neighbors and polls them until `replicas` neighbors have stored it. For ID 0,
   * only polls the neighbors for their state.
   *
   * @returns A function that cancels the request.
   */
  demand(id: number, holders: number): () => void {
    const { now, timers } = this.parts.context;
    const demand = { id, holders };
    this.demands.add(demand);
    // Wait for the next event-loop iteration, or the poll would be sent before the rumor that it asks about.
    if (!this.isArmed || this.deadline > now + 1) timers.arm(this, now + 1);
    return () => void this.demands.delete(demand);
  }

  /**
   * Updates a neighbor's state from its Status. A next ID above this node's own refers to a previous run whose rumors
   * have not arrived yet, so that neighbor is not counted.
   */
  onStatus({ want: wants, scope }: Status, from: Peer): void {
    const { context, peers } = this.parts;
    const entry = wants.find(({ identifier }) => identifier === context.name);
    if ((entry === undefined && scope.kind !== 'all') || peers.isStranger(from)) return;
    const nextId = entry?.nextId ?? 1;
    if (nextId === this.nextIds.get(from)) return;
    if (nextId > this.node.nextId(context.name)) this.nextIds.delete(from);
    else this.nextIds.set(from, nextId);
    this.version++;
  }

  forget(peer: Peer): void {
    this.nextIds.delete(peer);
  }

  fire(now: number): void {
    const open = [...this.demands].filter(({ id, holders }) => this.holdersOf(id) < holders);
    if (open.length === 0) return;
    const own = this.parts.rumors.find(this.parts.context.name);
    for (const { id } of open) {
      const rumor = own?.get(id);
      if (rumor !== undefined) this.node.strategy.offerToAll(rumor);
    }
    this.ask(Math.max(...open.map(({ id }) => id)));
    this.version++; // Wake up the callers that are also waiting for a timeout.
    this.parts.context.timers.arm(this, now + PAUSE);
  }

  /**
   * Polls the neighbors that are not known to have the rumor `id`. Peers without bundle support are skipped because
   * they acknowledge each rumor immediately.
   */
  private ask(id: number): void {
    const { peers, vector, context } = this.parts;
    const question = { ...vector.withEntry(want(context.name, this.node.nextId(context.name))), challenge: QUESTION };
    for (let at = 0; at < peers.count; at++) {
      const peer = peers.at(at);
      const isUnmet = !peers.hasShownDialect(peer); // The reply reveals whether the peer supports polling.
      if ((this.nextIds.get(peer) ?? 0) <= id && (isUnmet || peers.can(peer, Capability.bundles)))
        context.outbox.send(isUnmet ? questionFor(this.parts, peer) : question, peer);
    }
  }
}

/** Interval between polls of the neighbors, in milliseconds. */
const PAUSE = 100;
