// Rumor mongering, as specified by the EPFL course (CS-438). This is the "blind, coin" variant in section 1.4 of Demers
// et al. 1987, "Epidemic algorithms for replicated database maintenance". See "Gossip" in docs/reference/protocol.md.
//
// In the paper's terms, a node becomes infective when it learns a rumor, and sends the rumor to a random peer. When the
// peer acknowledges the rumor with a Status (its version vector) or the acknowledgment times out, the node flips a
// coin. On heads, the node sends the rumor to another peer. On tails, the node stops mongering the rumor, which the
// paper calls the "removed" state. The variant is blind because the coin does not depend on whether the peer already
// had the rumor. The `coin` setting is the probability of heads, which is 1 - 1/k in the paper.
//
// Mongering leaves some nodes without the rumor (the residue), which anti-entropy.ts repairs. `Delivery` takes care of
// acknowledgments, flow control and retransmission.
//
// Invariant: `flipCoin` is called at most once for each rumor in flight, when a Status acknowledges the rumor or the
// acknowledgment times out.

import type { NodeComponents } from '../delivery/components.js';
import { Delivery } from '../delivery/delivery.js';
import type { Peer } from '../protocol/context.js';
import type { Rumor, Status } from '../protocol/packet.js';
import type { Random } from '../protocol/random.js';
import { lastOf, type RumorBatch } from '../protocol/rumor-batch.js';
import type { Dissemination } from './dissemination.js';
import { EarlyStatuses } from './early-statuses.js';

interface MongeringOptions {
  /**
   * If true, a rumor whose acknowledgment times out is forwarded to another peer without a coin flip. The EPFL course
   * has required this behavior since 2021.
   */
  readonly isPersistent?: boolean;
  /** Restricts mongering to some peers. The tree strategy mongers to the peers that do not support trees. */
  readonly includes?: (peer: Peer) => boolean;
  /** The delivery layer of the strategy that uses mongering for some of its peers. */
  readonly delivery?: Delivery;
}

const DEFAULT_OPTIONS: MongeringOptions = {};

/** Maximum number of random draws to find one peer that is eligible or has not been chosen yet. */
const MAX_DRAWS = 16;

/** The rumor mongering dissemination strategy at one node. */
export class Mongering implements Dissemination {
  readonly delivery: Delivery;
  private coin: Random | undefined;
  private earlyStatuses: EarlyStatuses | undefined;

  constructor(
    private readonly parts: NodeComponents,
    private readonly options = DEFAULT_OPTIONS,
  ) {
    this.delivery = options.delivery ?? new Delivery(parts, this);
  }

  onPublished(batch: RumorBatch): void {
    for (const rumor of batch) this.spread(rumor, undefined);
  }

  onNew(batch: RumorBatch, from: Peer): void {
    this.delivery.acknowledge(lastOf(batch), from, true, batch.length);
    for (const rumor of batch) this.spread(rumor, from);
  }

  onKnown(rumor: Rumor, from: Peer): void {
    this.delivery.acknowledge(rumor, from, false);
  }

  /**
   * Flips a coin for each rumor that the Status acknowledges. `Delivery` also repairs the missing ranges that it
   * reveals.
   */
  onStatus(status: Status, from: Peer): void {
    for (const rumor of this.delivery.onStatus(status, from)) this.flipCoin(rumor, from);
  }

  onRouteRumorAck(origin: string, from: Peer): void {
    for (const rumor of this.delivery.onRouteRumorAck(origin, from)) this.flipCoin(rumor, from);
  }

  onAcknowledgedByReport(rumor: Rumor, peer: Peer): void {
    this.flipCoin(rumor, peer);
  }

  onTimeout(rumor: Rumor, peer: Peer): void {
    this.flipCoin(rumor, peer, this.options.isPersistent);
  }

  hasSentVectorSince(since: number): boolean {
    return this.earlyStatuses?.hasSentVectorSince(since) === true;
  }

  /** Starts mongering a new rumor by trying to send it to up to `fanOut` distinct random peers other than `except`. */
  spread(rumor: Rumor, except: Peer | undefined): void {
    const { fanOut } = this.parts.settings;
    const chosen: Peer[] = [];
    for (let draws = 0; draws < MAX_DRAWS * fanOut && chosen.length < fanOut; draws++) {
      const peer = this.pick(except);
      if (peer === undefined) return;
      if (chosen.includes(peer)) continue;
      chosen.push(peer);
      this.delivery.trySend([rumor], peer);
    }
  }

  /**
   * Decides whether to keep mongering a rumor after an exchange with the peer `after`. On heads, the node tries to send
   * the rumor to another random peer. On tails, or if the rumor cannot be sent, mongering stops.
   */
  flipCoin(rumor: Rumor, after: Peer, isAlwaysHeads = false): void {
    const { random, outbox } = this.parts.context;
    this.coin ??= random.fork('coin');
    const heads = isAlwaysHeads || this.coin.chance(this.parts.settings.coin);
    const to = heads ? this.pick(after) : undefined;
    const isSent = to !== undefined && this.delivery.trySend([rumor], to, false);
    if (!isSent) this.stop(rumor);
    if (outbox.wants('coin')) outbox.emit({ kind: 'coin', heads, rumor, to: isSent ? to : undefined });
  }

  /** Stops mongering a rumor, and starts anti-entropy early with a few neighbors that may have missed the rumor. */
  private stop(rumor: Rumor): void {
    const { antiEntropy, earlyStatusDelay } = this.parts.settings;
    if (antiEntropy === 0 || earlyStatusDelay === 0) return;
    this.earlyStatuses ??= new EarlyStatuses(this.parts, this.delivery, this.options.includes);
    this.earlyStatuses.add(rumor);
  }

  /** Returns a random eligible peer other than `except`, or undefined if none was found. */
  private pick(except: Peer | undefined): Peer | undefined {
    for (let draws = 0; draws < MAX_DRAWS; draws++) {
      const peer = this.parts.peers.pick(except);
      if (peer === undefined || this.options.includes?.(peer) !== false) return peer;
    }
    return undefined;
  }
}
