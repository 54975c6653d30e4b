import type { Dissemination, Parts } from '../dissemination/dissemination.js';
import type { Context, Peer } from '../protocol/context.js';
import type { DropReason } from '../protocol/events.js';
import { type Rumor, rumor } from '../protocol/packet.js';
import type { Reception } from '../rumors/rumors.js';
import type { SequenceRecovery } from '../rumors/sequence-recovery.js';
import type { RumorSigner } from '../rumors/signatures.js';
import { SignedRumors } from '../rumors/signed-rumors.js';
import { RoutingTable } from '../unicast/routing-table.js';

/**
 * Handles rumors that come: stores them, learns routes from them and spreads them. Created when the first one comes.
 *
 * With `signatures`, a rumor waits for the end of the turn, when all that have come are checked together (`SignedRumors`). One that is accepted may release
 * others, which came too early. One under this node's own name that it has not issued is of an earlier run, or of a second node of that name.
 *
 * May surprise: nodes of the reference dialect use the id of a route rumor again for a text, so that such a rumor is noted and not stored.
 */
export class RumorReceiver {
  readonly routes: RoutingTable;
  private readonly signedRumors: SignedRumors | undefined;
  private nameConflictDetector: NameConflictDetector | undefined = undefined;
  /** The last route rumor of which it was not clear whether it has an id of its own, and how often it has come in a row. */
  private doubtful: Rumor | undefined = undefined;
  private doubtfulCount = 0;

  constructor(
    private readonly parts: Parts,
    private readonly node: ReceivingNode,
    private readonly signer: RumorSigner | undefined,
  ) {
    this.routes = new RoutingTable(parts.context, parts.rumors, parts.peers, parts.settings.returnRouteTimeout);
    this.signedRumors = signer && new SignedRumors(signer.options.signatures, signer.chains, parts.rumors, this);
  }

  receive(received: Rumor, from: Peer): void {
    const unchecked = this.signedRumors === undefined ? received : this.signedRumors.receive(received, from);
    if (unchecked !== undefined) this.handle(unchecked, from);
  }

  /** Checks the signed rumors that have come. */
  settle(): void {
    if (this.signedRumors?.hasArrivals !== true) return;
    this.signer?.endTurn();
    this.signedRumors.settle();
  }

  /** Drops a rumor that nothing vouches for. Its sender gets an answer: it may have come by the rumor honestly. */
  refuse(rumor: Rumor, from: Peer, reason: DropReason): void {
    const { outbox } = this.parts.context;
    this.node.strategy.onKnown(rumor, from);
    outbox.emit({ kind: 'dropped', reason, from, bytes: 0, rumor });
    if (rumor.origin === this.parts.context.name) this.refuseOwn(rumor, from, reason);
    if (reason === 'forked' && this.signer?.chains.markForked(rumor.origin) === true && outbox.wants('forked'))
      outbox.emit({ kind: 'forked', rumor, from });
  }

  /**
   * A node that begins to sign may have talked without signatures before, and have forgotten it. Others hold those texts still, and so the first own id
   * is above them (I5). The texts are not taken: anybody can invent them.
   */
  private refuseOwn(refused: Rumor, from: Peer, reason: DropReason): void {
    const { rumors } = this.parts;
    const { sequenceRecovery } = this.node;
    const isNext = refused.id === (rumors.find(refused.origin)?.nextId ?? 1);
    if (reason === 'unsigned' && isNext && sequenceRecovery?.isSettled === false) {
      rumors.receive(rumor(refused.origin, refused.id, ''), from);
      sequenceRecovery.onOwnRumorReceived(refused.id);
    }
    this.detectNameConflict(refused, from);
  }

  /** Handles a rumor that needs no signature, or has a valid one. */
  handle(rumor: Rumor, from: Peer): void {
    const reception = this.receptionOf(rumor, from);
    const { outbox } = this.parts.context;
    if (outbox.wants('rumor'))
      outbox.emit({ kind: 'rumor', rumor, from, isNew: isAccepted(reception) || reception === 'early' });
    if (isAccepted(reception)) return this.accept(rumor, from, reception === 'replaced');
    if (reception === 'early') return this.node.strategy.onNew(rumor, from);
    if (reception === 'announced') this.learnAnnounced(rumor, from);
    this.node.strategy.onKnown(rumor, from);
    if (reception === 'collision') this.checkOwnName(rumor, from, true);
    if (reception === 'recovered') return this.node.strategy.offerToAll(rumor, from);
    if (reception !== 'known' && reception !== 'buffered' && reception !== 'announced')
      outbox.emit({ kind: 'dropped', reason: reception, from, bytes: 0 });
  }

  /**
   * A reference node does not use up the id of its route rumor. Whoever kept it would count the id as had, and nobody could see that
   * the text under it never came; a course node would even refuse that text. So it stays with us. One with fields of its own is of no such node.
   */
  private receptionOf(rumor: Rumor, from: Peer): Reception | 'announced' {
    const isAnnounced =
      rumor.text === '' &&
      rumor.raw === undefined &&
      (this.parts.peers.dialect(from) === 'reference' || this.isDoubtful(rumor, from));
    return isAnnounced ? 'announced' : this.parts.rumors.receive(rumor, from);
  }

  /**
   * A stranger that has sent no Status yet may be a reference node. A course node sends its route rumor again at once, because the
   * acknowledgment lacks it; the fourth is taken, for those before may be copies that the network made. The first id is taken at once: course
   * nodes open with it.
   */
  private isDoubtful(rumor: Rumor, from: Peer): boolean {
    const { peers } = this.parts;
    if (rumor.id === 1 || !peers.isStranger(from) || peers.hasShownDialect(from)) return false;
    return this.countDoubtful(rumor) < TAKEN_REPETITION;
  }

  private countDoubtful(rumor: Rumor): number {
    const isRepeated = this.doubtful?.origin === rumor.origin && this.doubtful.id === rumor.id;
    this.doubtful = rumor;
    this.doubtfulCount = isRepeated ? this.doubtfulCount + 1 : 1;
    return this.doubtfulCount;
  }

  private learnAnnounced(rumor: Rumor, from: Peer): void {
    const origin = this.parts.rumors.meet(rumor.origin, from);
    if (origin !== undefined) this.routes.learnAnnounced(origin, rumor, from);
  }

  private accept(rumor: Rumor, from: Peer, isReplacement: boolean): void {
    const { strategy } = this.node;
    this.routes.learn(rumor, from);
    if (isReplacement) strategy.onReplaced(rumor, from);
    else strategy.onNew(rumor, from);
    this.checkOwnName(rumor, from, false);
    if (isReplacement) return; // nothing waits for it, and what waits has not been checked
    const { outbox } = this.parts.context;
    const isSpread = this.parts.rumors.areSpreadInAnyOrder;
    for (
      let next = this.parts.rumors.release(rumor.origin);
      next !== undefined;
      next = this.parts.rumors.release(rumor.origin)
    ) {
      if (!isSpread && outbox.wants('released')) outbox.emit({ kind: 'released', rumor: next.rumor, from: next.from });
      this.routes.learn(next.rumor, next.from);
      if (!isSpread) strategy.onNew(next.rumor, next.from);
      this.checkOwnName(next.rumor, next.from, false);
    }
  }

  /** A rumor of this node's name that it has not issued is of an earlier incarnation, or of a second node of that name. */
  private checkOwnName(rumor: Rumor, from: Peer, isCollision: boolean): void {
    const { sequenceRecovery } = this.node;
    if (rumor.origin !== this.parts.context.name) return;
    if (isCollision) this.parts.rumors.log.durable?.onConflict();
    if (isCollision) sequenceRecovery?.onConflict(rumor.id);
    else sequenceRecovery?.onOwnRumorReceived(rumor.id);
    this.detectNameConflict(rumor, from);
  }

  private detectNameConflict(rumor: Rumor, from: Peer): void {
    this.nameConflictDetector ??= new NameConflictDetector(this.parts.context);
    this.nameConflictDetector.onForeignRumor(rumor, from, this.node.metAt);
  }
}

interface ReceivingNode {
  readonly strategy: Dissemination;
  readonly sequenceRecovery: SequenceRecovery | undefined;
  /** Ms of the first Status of a peer; undefined: none came. */
  readonly metAt: number | undefined;
}

/** The repetition of a doubtful route rumor that is taken. */
const TAKEN_REPETITION = 4;

function isAccepted(reception: Reception | 'announced'): reception is 'new' | 'replaced' {
  return reception === 'new' || reception === 'replaced';
}

/**
 * Tells a second node of the same name from an earlier incarnation of this one. The rumors of an earlier incarnation come soon after the
 * first peer was met, and without a long pause; those of a living node go on.
 */
class NameConflictDetector {
  /** Ms at which a rumor of an earlier incarnation came last. */
  private earlierAt = 0;

  constructor(private readonly context: Context) {}

  /** A rumor of the node's own name came that it has not issued. `metAt`: ms of the first Status of a peer; undefined: none came. */
  onForeignRumor(rumor: Rumor, from: Peer, metAt: number | undefined): void {
    const { now, outbox } = this.context;
    const isEarlier =
      metAt === undefined || (now - metAt <= LONGEST_CATCH_UP && now - Math.max(metAt, this.earlierAt) <= LONG_PAUSE);
    if (isEarlier) this.earlierAt = now;
    else if (outbox.wants('name-conflict')) outbox.emit({ kind: 'name-conflict', rumor, from });
  }
}

/** Ms: twice the period of anti-entropy, by which what is lost comes again. */
const LONG_PAUSE = 2_000;

/** Ms: time for some ten thousand rumors, at the rate at which peers bring one another up to date. */
const LONGEST_CATCH_UP = 30_000;
