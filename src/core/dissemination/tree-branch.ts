// Per-origin state of the tree strategy (see tree.ts).
//
// `ParentChoice` selects the neighbors from which this node receives an origin's rumors. `Branch` adds the
// subscriptions of the neighbors to which this node forwards those rumors.

import type { Peer } from '../protocol/context.js';
import type { Origin } from '../rumors/origin.js';

/**
 * Selects the neighbors that send this node the rumors of one origin (X15).
 *
 * The parent is the neighbor that delivers rumors first. Extra parents are added on lossy links. The tree entries of
 * the other neighbors show when those neighbors would have delivered a rumor. A neighbor that would have been faster is
 * put on trial: it also sends the next rumor, and becomes the parent only if its copy arrives first. A false claim
 * therefore cannot disconnect a node from the tree.
 */
class ParentChoice {
  private parent: Peer | undefined = undefined;
  private extraParents: readonly Peer[] = NO_PEERS;
  /** Number of new rumors received from this origin. */
  private count = 0;
  private lastId = 0;
  /**
   * Earliest time at which any neighbor delivered, or could have delivered, the latest rumor, in milliseconds. That
   * neighbor is stored in `earliest`.
   */
  private earliestAt = 0;
  private earliest: Peer | undefined = undefined;
  /** Time at which the parent delivered, or could have delivered, the latest rumor, in milliseconds. NaN if unknown. */
  private parentAt = Number.NaN;
  private hasParentDelivered = false;
  /**
   * A neighbor that would have been faster than the parent. `lead` counts the rumors for which it was faster, and
   * `lastLeadId` is the ID of the last such rumor.
   */
  private rival: Peer | undefined = undefined;
  private lead = 0;
  private lastLeadId = 0;

  /** Returns the time since the latest rumor arrived or could have arrived, in milliseconds. */
  ageAt(now: number): number {
    return Math.min(MAX_AGE_MS, Math.max(0, Math.round(now - this.earliestAt)));
  }

  isChosen(peer: Peer): boolean {
    return peer === this.parent || this.isOnTrial(peer) || this.extraParents.includes(peer);
  }

  /**
   * Makes the peer the parent if there is no parent yet, and returns whether it did. The parent can be unset because
   * the first rumor came from a peer that does not support trees.
   */
  adopt(peer: Peer): boolean {
    if (this.parent !== undefined) return false;
    this.parent = peer;
    return true;
  }

  /** Records that this node has published a rumor. */
  onPublished(now: number): void {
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
    this.count++;
    this.lastId = id;
    this.earliestAt = now;
    this.earliest = from;
    this.parentAt = Number.NaN;
    this.hasParentDelivered = from === undefined;
    if (from !== undefined) this.onDelivered(id, from, now);
    return outcome;
  }

  /**
   * Records that a neighbor delivered a rumor, whether new or duplicate. Returns a neighbor whose trial starts now, if
   * any.
   */
  onDelivered(id: number, from: Peer, now: number): Peer | undefined {
    this.parent ??= from;
    if (id === this.lastId && id > this.lastLeadId && this.isOnTrial(from)) this.endTrial(from);
    if (id === this.lastId && from === this.parent) this.hasParentDelivered = true;
    return this.compare(id, from, now);
  }

  /**
   * Records the time at which a neighbor delivered, or could have delivered, a rumor. Returns a neighbor whose trial
   * starts now, if any.
   */
  compare(id: number, from: Peer, at: number): Peer | undefined {
    if (id !== this.lastId) return undefined;
    if (from === this.parent) this.parentAt = at;
    if (at < this.earliestAt) {
      this.earliestAt = at;
      this.earliest = from;
    }
    const { earliest } = this;
    if (earliest === undefined || earliest === this.parent || !(this.earliestAt + LEAD_MARGIN_MS < this.parentAt))
      return undefined;
    return this.recordLead(earliest, id) ? earliest : undefined;
  }

  /** Puts a neighbor on trial as the parent, so that it is asked to send all rumors after `id`. */
  startTrial(peer: Peer, id: number): void {
    if (peer === this.parent) return;
    this.rival = peer;
    this.lead = MIN_LEAD;
    this.lastLeadId = id;
  }

  /**
   * Adds an extra parent if there are fewer than `limit`, and drops any beyond `limit`. Returns whether the peer was
   * added.
   */
  addExtra(peer: Peer, limit: number): boolean {
    if (this.extraParents.length > limit) this.extraParents = this.extraParents.slice(0, limit);
    if (this.extraParents.length === limit || this.isChosen(peer)) return false;
    this.extraParents = [...this.extraParents, peer];
    return true;
  }

  removePeer(peer: Peer): void {
    this.extraParents = without(this.extraParents, peer);
    if (this.parent === peer) this.parent = undefined;
    if (this.earliest === peer) this.earliest = this.parent;
    if (this.rival === peer) this.rival = undefined;
  }

  private isOnTrial(peer: Peer): boolean {
    return peer === this.rival && this.lead >= MIN_LEAD;
  }

  /**
   * Ends the trial of a neighbor that has delivered a rumor. The neighbor becomes the parent if its copy arrived before
   * the parent's.
   */
  private endTrial(peer: Peer): void {
    this.rival = undefined;
    if (this.hasParentDelivered) return;
    this.parent = peer;
    this.extraParents = without(this.extraParents, peer);
  }

  /**
   * Counts a rumor for which the neighbor was faster than the parent, and returns whether its trial should start.
   * Requiring several such rumors prevents jitter from constantly changing the tree.
   */
  private recordLead(peer: Peer, id: number): boolean {
    if (this.rival !== peer) this.lead = this.count > WARM_UP_RUMORS ? 0 : MIN_LEAD - 1;
    else if (this.lastLeadId === id) return false;
    this.rival = peer;
    this.lastLeadId = id;
    return ++this.lead === MIN_LEAD;
  }
}

/**
 * This node's position in the tree of one origin: its parents and its subscribed children.
 *
 * This class extends `ParentChoice` instead of containing one because every rumor and tree entry needs both, and a
 * second object would cost another cache miss (see docs/decisions/large-networks.md).
 */
export class Branch extends ParentChoice {
  /** Number of hops from the origin to this node along the path of the first rumor, or 0 if unknown. */
  hops = 0;
  /** Queue states that `EntryQueue` maintains, with two bits for each of the first `MAX_BITMAP_QUEUES` neighbors. */
  entryStates = 0;
  /**
   * The neighbors that have stated a preference. The first `childCount` neighbors want the origin's rumors from this
   * node, and the others receive them elsewhere.
   */
  private knownPeers: readonly Peer[] = NO_PEERS;
  private childCount = 0;

  constructor(readonly origin: Origin) {
    super();
  }

  /**
   * Returns whether a neighbor wants the origin's rumors from this node, or undefined if it has not stated a
   * preference.
   */
  subscriptionOf(peer: Peer): boolean | undefined {
    const at = this.knownPeers.indexOf(peer);
    return at < 0 ? undefined : at < this.childCount;
  }

  setSubscription(peer: Peer, isWanted: boolean): void {
    this.removeSubscription(peer);
    this.knownPeers = isWanted ? [peer].concat(this.knownPeers) : this.knownPeers.concat(peer);
    if (isWanted) this.childCount++;
  }

  override removePeer(peer: Peer): void {
    this.removeSubscription(peer);
    super.removePeer(peer);
  }

  private removeSubscription(peer: Peer): void {
    if (this.subscriptionOf(peer) === true) this.childCount--;
    this.knownPeers = without(this.knownPeers, peer);
  }
}

function without(peers: readonly Peer[], peer: Peer): readonly Peer[] {
  return peers.includes(peer) ? peers.filter((each) => each !== peer) : peers;
}

const NO_PEERS: readonly Peer[] = [];

/** Maximum age that a tree entry can encode, in milliseconds (about 49 days). */
const MAX_AGE_MS = 2 ** 32 - 1;

/** Margin by which a neighbor must beat the parent to count as faster, in milliseconds. */
const LEAD_MARGIN_MS = 1;

/** Number of initial rumors per origin that arrive by random paths and are excluded from the loss estimate. */
const RANDOM_PATH_RUMORS = 2;

/** Number of initial rumors per origin during which a faster neighbor is put on trial immediately. */
const WARM_UP_RUMORS = 6;

/** Number of rumors for which the same neighbor must be faster than the parent before its trial starts. */
const MIN_LEAD = 3;
