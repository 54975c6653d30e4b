import { Capability, type Status, want } from '../protocol/packet.js';
import type { Peer } from '../protocol/peer.js';
import type { Timer } from '../protocol/timers.js';
import { type Dissemination, type Parts, QUESTION, questionFor } from './dissemination.js';

/**
 * Which neighbors hold this node's own rumors, as their Statuses show. While somebody waits for copies, neighbors are offered what they lack, whatever the
 * dissemination strategy does, and asked what they hold: on trees they would say so late. Made when somebody first asks for copies: other nodes pay nothing for it.
 */
export class Replication implements Timer {
  deadline = 0;
  isArmed = false;
  next: Timer | undefined = undefined;
  /** Grows with every change of what neighbors are known to hold, and now and then while somebody waits. */
  version = 0;
  /** For each neighbor the first own id that it lacks, by its last Status. */
  private readonly nextIds = new Map<Peer, number>();
  /** Somebody waits until so many neighbors hold the own rumor of an id. */
  private readonly demands = new Set<{ readonly id: number; readonly holders: number }>();

  constructor(
    private readonly parts: Parts,
    private readonly node: { readonly strategy: Dissemination; nextId(origin: string): number },
  ) {}

  /** How many neighbors hold the own rumors up to an id; for 0, how many have said what they hold. */
  holdersOf(id: number): number {
    let holders = 0;
    for (const nextId of this.nextIds.values()) if (nextId > id) holders++;
    return holders;
  }

  /** Sees to it that so many neighbors get the own rumor of this id, or for 0 say what they hold. Returns the way to call it off. */
  demand(id: number, holders: number): () => void {
    const { now, timers } = this.parts.context;
    const demand = { id, holders };
    this.demands.add(demand);
    // Not in this turn: the question would leave before the rumor that it is about.
    if (!this.isArmed || this.deadline > now + 1) timers.arm(this, now + 1);
    return () => void this.demands.delete(demand);
  }

  /** A vector came. One with more own ids than there are speaks of an earlier run, whose rumors are still to come. */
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
    this.version++; // some wait for a time to pass, too
    this.parts.context.timers.arm(this, now + PAUSE);
  }

  /** Asks the neighbors that are not known to hold an id. Those of other programs acknowledge each rumor at once. */
  private ask(id: number): void {
    const { peers, vector, context } = this.parts;
    const question = { ...vector.alone(want(context.name, this.node.nextId(context.name))), challenge: QUESTION };
    for (let at = 0; at < peers.count; at++) {
      const peer = peers.at(at);
      const isUnmet = !peers.hasShownDialect(peer); // the answer shows whether it can be asked
      if ((this.nextIds.get(peer) ?? 0) <= id && (isUnmet || peers.can(peer, Capability.bundles)))
        context.outbox.send(isUnmet ? questionFor(this.parts, peer) : question, peer);
    }
  }
}

/** Ms until neighbors are asked again. */
const PAUSE = 100;
