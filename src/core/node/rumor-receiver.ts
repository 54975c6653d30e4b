// The receive path for rumors: store, learn the route and notify the dissemination strategy.
//
// Accepting a rumor can release later rumors from the reorder buffer.

import type { NodeComponents } from '../delivery/components.js';
import type { Dissemination } from '../dissemination/dissemination.js';
import type { Peer } from '../protocol/context.js';
import type { DropReason } from '../protocol/events.js';
import type { Rumor } from '../protocol/packet.js';
import { type MemberGraph, RoutingTable } from '../unicast/routing-table.js';

/** Processes the incoming rumors of one node and owns its routing table. Created on first use. */
export class RumorReceiver {
  readonly routes: RoutingTable;

  constructor(
    private readonly parts: NodeComponents,
    private readonly node: RumorReceiverHost,
  ) {
    this.routes = new RoutingTable(parts.context, parts.rumors, parts.peers, parts.settings, node);
  }

  /** Processes a rumor from a peer. Returns the reason if the rumor is dropped. */
  receive(rumor: Rumor, from: Peer): DropReason | void {
    const { mode, rumors, stalls } = this.parts;
    const reason = rumors.screen(rumor, from);
    if (reason === undefined) return mode.intercept(rumor, from) ? undefined : this.handle(rumor, from);
    this.node.strategy.delivery.acknowledge(rumor, from, false);
    if (reason === 'origins-full') stalls?.onDropped(rumor, reason);
    return reason;
  }

  /** Reports and acknowledges a rumor that the mode has intercepted. */
  ignore(rumor: Rumor, from: Peer): void {
    const { outbox } = this.parts.context;
    if (outbox.wants('rumor')) outbox.emit({ kind: 'rumor', rumor, from, isNew: false });
    this.node.strategy.onKnown(rumor, from);
  }

  /** Stores and disseminates a rumor that the mode has let pass. */
  handle(rumor: Rumor, from: Peer): void {
    const { context, mode, rumors, stalls } = this.parts;
    const result = rumors.receive(rumor, from);
    if (result === 'new' || result === 'replaced' || result === 'early') {
      if (context.outbox.wants('rumor')) context.outbox.emit({ kind: 'rumor', rumor, from, isNew: true });
      return result === 'early' ? this.disseminate(rumor, from) : this.accept(rumor, from, result === 'replaced');
    }
    this.ignore(rumor, from);
    if (result === 'collision') mode.onReceived(rumor, from, true);
    if (result === 'recovered') return this.node.strategy.delivery.offerToAll(rumor, from);
    if (result === 'known' || result === 'buffered') return;
    stalls?.onDropped(rumor, result);
    context.outbox.emit({ kind: 'dropped', reason: result, from, bytes: 0 });
  }

  private accept(rumor: Rumor, from: Peer, isReplacement: boolean): void {
    this.routes.learn(rumor, from);
    if (isReplacement) this.disseminateReplacement(rumor, from);
    else this.disseminate(rumor, from);
    this.parts.mode.onReceived(rumor, from, false);
    // A message that replaces a route rumor does not advance the origin's next ID.
    if (!isReplacement) this.releaseBuffered(rumor.origin);
  }

  /** Accepts the buffered rumors of an origin that are no longer waiting for an earlier rumor. */
  releaseBuffered(name: string): void {
    const { outbox } = this.parts.context;
    const isSpread = this.parts.rumors.spreadsOutOfOrder;
    for (let next = this.parts.rumors.release(name); next !== undefined; next = this.parts.rumors.release(name)) {
      if (!isSpread && outbox.wants('released')) outbox.emit({ kind: 'released', rumor: next.rumor, from: next.from });
      this.routes.learn(next.rumor, next.from);
      if (!isSpread) this.disseminate(next.rumor, next.from);
      this.parts.mode.onReceived(next.rumor, next.from, false);
    }
  }

  private disseminate(rumor: Rumor, from: Peer): void {
    const { strategy } = this.node;
    strategy.delivery.onAccepted();
    strategy.onNew(rumor, from);
  }

  private disseminateReplacement(rumor: Rumor, from: Peer): void {
    const { strategy } = this.node;
    strategy.delivery.onAccepted();
    if (strategy.onReplaced !== undefined) return strategy.onReplaced(rumor, from);
    strategy.delivery.acknowledge(rumor, from, true);
    strategy.delivery.sendToAll(rumor, from);
  }
}

/** The parts of `Broadcast` that `RumorReceiver` uses. */
interface RumorReceiverHost {
  readonly membership: MemberGraph | undefined;
  readonly strategy: Dissemination;
}
