// The receive path for rumors: store, learn the route and notify the dissemination strategy.
//
// Accepting a rumor can release later rumors from the reorder buffer. A rumor that has this node's name but was not
// published in this run comes from a previous run or from another node with the same name.
//
// Nodes of the reference dialect reuse the ID of a route rumor for their next message (D5 in
// docs/reference/protocol.md). Their route rumors therefore update the routing table but are not stored.

import type { NodeComponents } from '../delivery/components.js';
import type { Dissemination } from '../dissemination/dissemination.js';
import type { Context, Peer } from '../protocol/context.js';
import { joinOrigin, nodeNameOf } from '../protocol/epoch.js';
import type { GapReason } from '../protocol/events.js';
import type { PreviousEpoch, Rumor } from '../protocol/packet.js';
import type { Origin } from '../rumors/origin.js';
import type { ReceiveResult } from '../rumors/rumor-store.js';
import type { SequenceRecovery } from '../rumors/sequence-recovery.js';
import { type MemberGraph, RoutingTable } from '../unicast/routing-table.js';
import { EpochOrder } from './epoch-order.js';

/** Processes the incoming rumors of one node and owns its routing table. Created on first use. */
export class RumorReceiver {
  readonly routes: RoutingTable;
  /** Created when the first message arrives that names a previous epoch. */
  epochOrder: EpochOrder | undefined;
  private nameConflictDetector: NameConflictDetector | undefined;
  /**
   * The last route rumor from a peer whose dialect is unknown (see `isAmbiguous`). `ambiguousCount` is the number of
   * times that this rumor has arrived in a row.
   */
  private ambiguous: Rumor | undefined;
  private ambiguousCount = 0;

  constructor(
    private readonly parts: NodeComponents,
    private readonly node: RumorReceiverHost,
  ) {
    this.routes = new RoutingTable(parts.context, parts.rumors, parts.peers, parts.settings, node);
  }

  receive(received: Rumor, from: Peer): void {
    const reason = this.endsOwnEpoch(received) ? 'bad-epoch' : this.parts.rumors.screen(received, from);
    if (reason !== undefined) {
      this.node.strategy.delivery.acknowledge(received, from, false);
      if (reason === 'origins-full') this.parts.stalls?.onDropped(received, reason);
      return this.parts.context.outbox.emit({ kind: 'dropped', reason, from, bytes: 0 });
    }
    if (!this.hold(received, from)) this.handle(received, from);
  }

  /**
   * Returns whether a rumor claims that this node's current epoch has ended at an ID that the node has not used. If the
   * node forwarded such a forgery, its peers would skip the messages that it publishes later.
   */
  private endsOwnEpoch({ origin, cluster }: Rumor): boolean {
    if (cluster?.previous === undefined) return false;
    const { context, rumors } = this.parts;
    const { epoch, lastId } = cluster.previous;
    return joinOrigin(nodeNameOf(origin), epoch) === context.origin && lastId >= rumors.nextIdOf(context.origin);
  }

  /** Holds the first message of an epoch while the previous epoch is incomplete. Returns whether the rumor is held. */
  private hold(rumor: Rumor, from: Peer): boolean {
    if (rumor.cluster?.previous === undefined || this.parts.cluster === undefined) return false;
    this.epochOrder ??= new EpochOrder(this.parts, this);
    if (!this.epochOrder.hold(rumor, from)) return false;
    const { outbox } = this.parts.context;
    if (outbox.wants('rumor')) outbox.emit({ kind: 'rumor', rumor, from, isNew: false });
    this.node.strategy.onKnown(rumor, from);
    return true;
  }

  /** Skips the unavailable end of a previous epoch. Returns false if the origin table has no room for the epoch. */
  skip(name: string, { lastId, publishedAt }: PreviousEpoch, from: Peer): boolean {
    const origin = this.parts.rumors.getOrAddOrigin(name, from);
    if (origin === undefined) return false;
    // Without the time, the epoch would start to age again, and this node would offer it to joiners as recent.
    if (publishedAt > 0) this.parts.rumors.expiry?.record(origin, publishedAt);
    this.node.skipOrigin(origin, lastId + 1, 'unavailable', from);
    return true;
  }

  /** Processes a rumor that does not have to wait for a previous epoch. */
  handle(rumor: Rumor, from: Peer): void {
    const reception = this.receptionOf(rumor, from);
    const { outbox } = this.parts.context;
    if (outbox.wants('rumor'))
      outbox.emit({ kind: 'rumor', rumor, from, isNew: isAccepted(reception) || reception === 'early' });
    if (isAccepted(reception)) return this.accept(rumor, from, reception === 'replaced');
    if (reception === 'early') return this.disseminate(rumor, from);
    if (reception === 'announced') this.learnAnnounced(rumor, from);
    this.node.strategy.onKnown(rumor, from);
    if (reception === 'collision') this.checkOwnName(rumor, from, true);
    if (reception === 'recovered') return this.node.strategy.delivery.offerToAll(rumor, from);
    if (reception === 'known' || reception === 'buffered' || reception === 'announced') return;
    this.parts.stalls?.onDropped(rumor, reception);
    outbox.emit({ kind: 'dropped', reason: reception, from, bytes: 0 });
  }

  /**
   * Stores a rumor and returns the result. Returns `announced` instead for a route rumor whose sender may use the
   * reference dialect.
   *
   * Nodes of that dialect reuse a route rumor's ID for their next message. A node that stored the route rumor could not
   * detect that the message is missing, and a node of the course dialect would reject the message. Such route rumors
   * are therefore neither stored nor forwarded. A rumor with extension fields cannot come from a reference node.
   */
  private receptionOf(rumor: Rumor, from: Peer): ReceiveResult | 'announced' {
    const isAnnounced =
      rumor.kind === 'routeRumor' &&
      rumor.raw === undefined &&
      this.parts.cluster === undefined &&
      (this.parts.peers.dialect(from) === 'reference' || this.isAmbiguous(rumor, from));
    return isAnnounced ? 'announced' : this.parts.rumors.receive(rumor, from);
  }

  /**
   * Returns whether to ignore a route rumor for now because it may come from a reference node. This applies if the
   * sender is unvalidated and has not revealed its dialect in a Status yet.
   *
   * A course node resends an ignored route rumor immediately, because it is not acknowledged. The fourth copy is
   * therefore accepted. Fewer copies could be duplicates that the network created. ID 1 is always accepted, because
   * course nodes send that route rumor at startup.
   */
  private isAmbiguous(rumor: Rumor, from: Peer): boolean {
    const { peers } = this.parts;
    if (this.parts.cluster !== undefined) return false;
    if (rumor.id === 1 || !peers.isUnvalidated(from) || peers.isDialectKnown(from)) return false;
    return this.countAmbiguous(rumor) < AMBIGUOUS_ACCEPT_COUNT;
  }

  private countAmbiguous(rumor: Rumor): number {
    const isRepeated = this.ambiguous?.origin === rumor.origin && this.ambiguous.id === rumor.id;
    this.ambiguous = rumor;
    this.ambiguousCount = isRepeated ? this.ambiguousCount + 1 : 1;
    return this.ambiguousCount;
  }

  private learnAnnounced(rumor: Rumor, from: Peer): void {
    const origin = this.parts.rumors.getOrAddOrigin(rumor.origin, from);
    if (origin !== undefined) this.routes.learnAnnounced(origin, rumor, from);
  }

  private accept(rumor: Rumor, from: Peer, isReplacement: boolean): void {
    this.routes.learn(rumor, from);
    if (isReplacement) this.disseminateReplacement(rumor, from);
    else this.disseminate(rumor, from);
    this.checkOwnName(rumor, from, false);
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
      this.checkOwnName(next.rumor, next.from, false);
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

  /**
   * Handles a rumor that has this node's name but was not published in this run. It comes from a previous run or from
   * another node with the same name.
   */
  private checkOwnName(rumor: Rumor, from: Peer, isCollision: boolean): void {
    const { sequenceRecovery } = this.node;
    if (this.parts.cluster !== undefined) return this.checkOwnNameInCluster(rumor, from);
    if (rumor.origin !== this.parts.context.origin) return;
    if (isCollision) this.parts.rumors.log.durable?.onConflict();
    if (isCollision) sequenceRecovery?.onConflict(rumor.id);
    else sequenceRecovery?.onOwnRumorReceived(rumor.id);
    this.detectNameConflict(rumor, from);
  }

  /** Reports a name conflict if another epoch of this node's name has published since this node started. */
  private checkOwnNameInCluster(rumor: Rumor, from: Peer): void {
    const { name, origin, outbox } = this.parts.context;
    if (nodeNameOf(rumor.origin) !== name) return;
    const isConcurrent = rumor.origin === origin || (rumor.cluster?.publishedAt ?? 0) > this.parts.wallStartTime;
    if (isConcurrent && outbox.wants('name-conflict')) outbox.emit({ kind: 'name-conflict', rumor, from });
  }

  private detectNameConflict(rumor: Rumor, from: Peer): void {
    this.nameConflictDetector ??= new NameConflictDetector(this.parts.context);
    this.nameConflictDetector.onForeignRumor(rumor, from, this.node.firstStatusAt);
  }
}

/** The parts of `Node` that `RumorReceiver` uses. */
interface RumorReceiverHost {
  readonly membership: MemberGraph | undefined;
  readonly strategy: Dissemination;
  readonly skipOrigin: (origin: Origin, nextId: number, reason: GapReason, from: Peer) => void;
  readonly sequenceRecovery: SequenceRecovery | undefined;
  /** Time at which the first Status arrived from any peer, in milliseconds, or undefined if none has arrived. */
  readonly firstStatusAt: number | undefined;
}

/** Number of times in a row that a route rumor must arrive before it is accepted from a peer of unknown dialect. */
const AMBIGUOUS_ACCEPT_COUNT = 4;

function isAccepted(reception: ReceiveResult | 'announced'): reception is 'new' | 'replaced' {
  return reception === 'new' || reception === 'replaced';
}

/**
 * Distinguishes another node with the same name from a previous run of this node (I8).
 *
 * Rumors from a previous run arrive soon after the first contact with a peer and without long gaps. Rumors from another
 * running node continue to arrive later.
 */
class NameConflictDetector {
  /** Time at which the last rumor from a previous run arrived, in milliseconds. */
  private lastRecoveredAt = 0;

  constructor(private readonly context: Context) {}

  /**
   * Handles a rumor that has this node's name but was not published in this run. Emits `name-conflict` if the rumor
   * arrives too late to come from a previous run.
   *
   * @param firstStatusAt Time of the first Status from any peer, in milliseconds, or undefined if none has arrived.
   */
  onForeignRumor(rumor: Rumor, from: Peer, firstStatusAt: number | undefined): void {
    const { now, outbox } = this.context;
    const isFromPreviousRun =
      firstStatusAt === undefined ||
      (now - firstStatusAt <= MAX_RECOVERY_TIME_MS &&
        now - Math.max(firstStatusAt, this.lastRecoveredAt) <= MAX_RECOVERY_GAP_MS);
    if (isFromPreviousRun) this.lastRecoveredAt = now;
    else if (outbox.wants('name-conflict')) outbox.emit({ kind: 'name-conflict', rumor, from });
  }
}

/**
 * Maximum gap between two received rumors that this node published before it restarted, in milliseconds. After a longer
 * gap, a rumor with this node's name indicates a name conflict. Two default anti-entropy periods are enough to repair
 * packet loss.
 */
const MAX_RECOVERY_GAP_MS = 2_000;

/**
 * Time that a restarted node allows for peers to return its earlier rumors, in milliseconds. After that, an unknown
 * rumor with this node's name indicates a name conflict. The time is enough for roughly ten thousand rumors at the
 * default `catchUpRate`.
 */
const MAX_RECOVERY_TIME_MS = 30_000;
