import type { Peer } from '../../protocol/context.js';

/**
 * This node's position in the tree of one origin. The branch selects the neighbors that send this node the origin's
 * rumors (X15 in docs/reference/extensions.md).
 *
 * The parent is the neighbor that delivers rumors first. Extra parents are added on lossy links. The other neighbors
 * only advertise their rumors (see `TreeEntry`), which shows when they could have delivered each rumor.
 *
 * A neighbor that appears to be faster than the parent gets a trial period. It is asked to send the next rumor too, and
 * becomes the parent only if its copy really arrives first. A neighbor therefore cannot disconnect this node from the
 * tree by lying about its speed.
 *
 * A direct link to the publisher is preferred to a slightly faster relay. On a fast network, scheduling delays decide
 * which copy arrives first, and a relay adds work and a point of failure. A late or lost rumor suspends the preference.
 */
export class Branch {
  /** Number of hops from the origin to this node along the path of the first rumor, or 0 if unknown. */
  hops = 0;
  /** The neighbor that claims to be the origin, if any. */
  publisher: Peer | undefined;
  /** The value of `count` from which the publisher is preferred again. */
  private suspendedUntil = 0;
  private parent: Peer | undefined;
  private extraParents: readonly Peer[] = NO_PEERS;
  /** Number of new rumors of this origin. */
  private count = 0;
  private lastId = 0;
  /**
   * Earliest time at which any neighbor had the origin's latest rumor ready for this node, in milliseconds. The
   * neighbor may have sent the rumor or only advertised it. `earliest` is that neighbor.
   */
  private earliestAt = 0;
  private earliest: Peer | undefined;
  /** Time at which the parent delivered, or could have delivered, the latest rumor, in milliseconds, if known. */
  private parentAt: number | undefined;
  private hasParentDelivered = false;
  /**
   * A neighbor that appears to be faster than the parent. `lead` is the number of rumors that it could have delivered
   * first, and `lastLeadId` is the ID of the last such rumor.
   */
  private rival: Peer | undefined;
  private lead = 0;
  private lastLeadId = 0;

  /** Returns how long ago the origin's latest rumor first became available from any neighbor, in milliseconds. */
  ageAt(now: number): number {
    return Math.min(MAX_AGE_MS, Math.max(0, Math.round(now - this.earliestAt)));
  }

  /** Whether more than the origin's first few rumors have arrived. */
  get isWarmedUp(): boolean {
    return this.count > WARM_UP_RUMORS;
  }

  isParentOrOnTrial(peer: Peer): boolean {
    return peer === this.parent || this.isOnTrial(peer) || this.extraParents.includes(peer);
  }

  /**
   * Makes the peer the parent if there is no parent yet, and returns whether the parent changed. An origin has no
   * parent if its first rumor came from a peer that does not support trees.
   */
  adopt(peer: Peer): boolean {
    if (this.parent !== undefined) return false;
    this.parent = peer;
    return true;
  }

  /** Records that this node has published a rumor. */
  onPublished(now: number): void {
    this.count++;
    this.earliestAt = now;
  }

  /**
   * Records the first arrival of a rumor.
   *
   * @param from The sender, or undefined if the sender does not support trees and therefore cannot be a parent.
   * @returns Whether the parent delivered the previous rumor, or undefined for the origin's first rumors, which arrive
   *   by random paths.
   */
  onNew(id: number, from: Peer | undefined, now: number): boolean | undefined {
    const outcome = this.count >= RANDOM_PATH_RUMORS ? this.hasParentDelivered : undefined;
    if (outcome !== undefined && this.wasPublisherLate) this.suspendedUntil = this.count + SUSPENSION_RUMORS;
    this.count++;
    this.lastId = id;
    this.earliestAt = now;
    this.earliest = from;
    this.parentAt = undefined;
    this.hasParentDelivered = from === undefined;
    if (from !== undefined) this.onDelivered(id, from, now);
    return outcome;
  }

  /**
   * Records that a neighbor delivered a rumor, whether new or duplicate. Returns the neighbor to try out as the new
   * parent, if any.
   */
  onDelivered(id: number, from: Peer, now: number): Peer | undefined {
    this.parent ??= from;
    if (id === this.lastId && id > this.lastLeadId && this.isOnTrial(from)) this.endTrial(from, now);
    if (id === this.lastId && from === this.parent) this.hasParentDelivered = true;
    return this.compare(id, from, now);
  }

  /**
   * Records the time at which a neighbor delivered, or could have delivered, a rumor. Returns the neighbor to try out
   * as the new parent, if any.
   */
  compare(id: number, from: Peer, at: number): Peer | undefined {
    if (id !== this.lastId) return undefined;
    if (from === this.parent) this.parentAt = at;
    if (at < this.earliestAt) {
      this.earliestAt = at;
      this.earliest = from;
    }
    const { earliest, parentAt } = this;
    if (from !== this.parent && this.isTimelyPublisher(from, at)) return this.recordLead(from, id) ? from : undefined;
    if (earliest === undefined || earliest === this.parent || parentAt === undefined) return undefined;
    const margin = this.isPreferred(this.parent) ? MAX_PUBLISHER_LAG_MS : LEAD_MARGIN_MS;
    return this.earliestAt + margin < parentAt && this.recordLead(earliest, id) ? earliest : undefined;
  }

  /** Starts trying out a neighbor as the new parent. The neighbor will be asked to send all rumors after `id`. */
  startTrial(peer: Peer, id: number): void {
    if (peer === this.parent) return;
    this.rival = peer;
    this.lead = MIN_LEAD;
    this.lastLeadId = id;
  }

  /**
   * Adds a peer as an extra parent unless there are already `limit` extra parents, and removes any that exceed the
   * limit. Returns whether the peer was added.
   */
  addExtra(peer: Peer, limit: number): boolean {
    if (this.extraParents.length > limit) this.extraParents = this.extraParents.slice(0, limit);
    if (this.extraParents.length === limit || this.isParentOrOnTrial(peer)) return false;
    this.extraParents = [...this.extraParents, peer];
    return true;
  }

  removePeer(peer: Peer): void {
    this.extraParents = without(this.extraParents, peer);
    if (this.parent === peer) this.parent = undefined;
    if (this.earliest === peer) this.earliest = this.parent;
    if (this.rival === peer) this.rival = undefined;
    if (this.publisher === peer) this.publisher = undefined;
  }

  private isPreferred(peer: Peer | undefined): boolean {
    return peer === this.publisher && this.count >= this.suspendedUntil;
  }

  /** Returns whether a peer is the publisher, and its delivery at time `at` is early enough to replace a relay. */
  private isTimelyPublisher(peer: Peer, at: number): boolean {
    return this.isPreferred(peer) && at <= this.earliestAt + MAX_PUBLISHER_LAG_MS / 2;
  }

  /** Whether the publisher is the parent, and has delivered the latest rumor late or not at all. */
  private get wasPublisherLate(): boolean {
    if (this.parent !== this.publisher) return false;
    return !this.hasParentDelivered || (this.parentAt ?? 0) > this.earliestAt + MAX_PUBLISHER_LAG_MS;
  }

  private isOnTrial(peer: Peer): boolean {
    return peer === this.rival && this.lead >= MIN_LEAD;
  }

  /**
   * Evaluates a candidate parent after it has delivered a rumor. The candidate replaces the current parent if its copy
   * arrived first, or if it is the publisher and its copy arrived almost as early.
   */
  private endTrial(peer: Peer, now: number): void {
    this.rival = undefined;
    if (this.hasParentDelivered && !this.isTimelyPublisher(peer, now)) return;
    this.parent = peer;
    this.extraParents = without(this.extraParents, peer);
  }

  /**
   * Records that a neighbor was faster than the parent for one rumor, and returns whether to try it out as the new
   * parent. The neighbor must be faster several times, so that jitter does not constantly change the tree.
   */
  private recordLead(peer: Peer, id: number): boolean {
    if (this.rival !== peer) this.lead = this.isWarmedUp ? 0 : MIN_LEAD - 1;
    else if (this.lastLeadId === id) return false;
    this.rival = peer;
    this.lastLeadId = id;
    return ++this.lead === MIN_LEAD;
  }
}

function without(peers: readonly Peer[], peer: Peer): readonly Peer[] {
  return peers.includes(peer) ? peers.filter((each) => each !== peer) : peers;
}

const NO_PEERS: readonly Peer[] = [];

/** Maximum value of `TreeEntry.age`, in milliseconds (about 49 days). */
const MAX_AGE_MS = 2 ** 32 - 1;

/** Time by which a neighbor must beat the current parent in the broadcast tree to count as faster, in milliseconds. */
const LEAD_MARGIN_MS = 1;

/**
 * Time by which the publisher may trail the fastest relay and remain the parent, in milliseconds. To become the parent,
 * the publisher may trail by only half as much, so that the tree does not oscillate.
 */
const MAX_PUBLISHER_LAG_MS = 10;

/** Number of rumors for which the publisher is not preferred after it has been late. */
const SUSPENSION_RUMORS = 100;

/**
 * Number of rumors at the start of each origin that are excluded from the loss estimate. They arrive by random paths
 * because the tree has not formed yet.
 */
const RANDOM_PATH_RUMORS = 2;

/**
 * Number of an origin's first rumors during which the broadcast tree adapts quickly. In this phase, a neighbor only has
 * to be faster once to be tried out as the parent.
 */
const WARM_UP_RUMORS = 6;

/** Number of times that a neighbor must be faster than the parent before it is tried out as the new parent. */
const MIN_LEAD = 3;
