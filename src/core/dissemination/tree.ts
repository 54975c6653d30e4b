// The tree dissemination strategy, based on Plumtree (Leitão et al. 2007, "Epidemic broadcast trees"). See X12 to X17
// in docs/reference/protocol.md.
//
// Each origin has its own spanning tree. One neighbor, the parent, forwards the origin's rumors to this node as soon as
// they arrive (eager push). The other neighbors send delayed batches of tree entries that advertise which rumors they
// have (lazy push).
//
// For each origin (`Branch`), a neighbor has either subscribed, unsubscribed or not stated a preference yet. Neighbors
// without a preference receive rumors at random (`FirstRumors`), so only the first rumors of an origin depend on
// randomness. Rumors that a neighbor advertises but the parent does not deliver are requested after a timeout
// (`MissingRumors`). Peers that do not support trees are served by rumor mongering.
//
// Invariant: a node has either subscribed to a parent or requests the rumors that it is missing. A tree can be
// suboptimal, but it does not stay disconnected for long.

import type { Peers } from '../peers/peers.js';
import type { Peer } from '../protocol/context.js';
import {
  Capability,
  LISTED_ORIGINS,
  type Rumor,
  type Status,
  status,
  type TreeEntry,
  type TreeStatus,
  type Want,
  want,
} from '../protocol/packet.js';
import type { Random } from '../protocol/random.js';
import type { Origin } from '../rumors/origin.js';
import type { Dissemination, NodeComponents } from './dissemination.js';
import { Mongering, type MongeringPeers } from './mongering.js';
import type { StatusPolicy } from './replicator.js';
import { Branch } from './tree-branch.js';
import {
  type BranchOrOriginName,
  MissingRumors,
  type RumorHolder,
  TREE_ACK_DELAY_MS,
  TreeUpdates,
} from './tree-updates.js';

/** The tree dissemination strategy at one node. */
export class Tree implements Dissemination, StatusPolicy {
  private readonly mongeredPeers: MongeredPeers;
  /** Mongers rumors to peers that do not support trees. This object also owns the sessions with all peers. */
  private readonly mongering: Mongering;
  private readonly updates: TreeUpdates;
  private readonly missing: MissingRumors;
  /**
   * Neighbors that are known to receive some origin's rumors by another path. For any other neighbor, this node may be
   * the only link to the network.
   */
  private readonly servedElsewhere = new Set<Peer>();
  private readonly firstRumors: FirstRumors;
  private readonly losses = new LossEstimate();
  /** This node's parents and children in each origin's broadcast tree, indexed by `Origin.index`. */
  private readonly branches: (Branch | undefined)[] = [];
  /**
   * Number of (neighbor, origin) pairs for which this node has recorded whether the neighbor wants the origin's rumors.
   */
  private subscriptionCount = 0;
  /**
   * The new rumors that arrived in the current event-loop iteration. They are forwarded when the iteration ends,
   * because forwarding depends on the distance to the origin, which a later packet in the same iteration may report.
   */
  private readonly arrived: { readonly rumor: Rumor; readonly branch: Branch; readonly from: Peer }[] = [];
  private readonly random: Random;

  constructor(private readonly parts: NodeComponents) {
    const { context, peers, rumors, settings } = parts;
    this.mongeredPeers = new MongeredPeers(peers);
    this.mongering = new Mongering(parts, this.mongeredPeers);
    this.updates = new TreeUpdates(context, settings, (subject, peer) => this.describe(subject, peer));
    this.missing = new MissingRumors(context, rumors, (origin, holder) => this.request(origin, holder));
    this.random = context.random.fork('tree');
    this.firstRumors = new FirstRumors(this.random);
  }

  get retransmissionCount(): number {
    return this.mongering.retransmissionCount;
  }

  onPublished(rumor: Rumor): void {
    const branch = this.branchOf(rumor.origin);
    branch.onPublished(this.parts.context.now);
    this.mongering.sessions.onAccepted();
    this.spread(rumor, branch, undefined);
  }

  onNew(rumor: Rumor, from: Peer): void {
    const branch = this.branchOf(rumor.origin);
    this.mongering.sessions.onAccepted();
    const hasParentDelivered = branch.onNew(
      rumor.id,
      this.supportsTrees(from) ? from : undefined,
      this.parts.context.now,
    );
    if (hasParentDelivered !== undefined) this.losses.record(!hasParentDelivered);
    for (const { peer, at } of this.missing.remove(rumor.origin, rumor.id)) this.compare(branch, rumor.id, peer, at);
    this.acknowledge(rumor, branch, from, true);
    this.arrived.push({ rumor, branch, from });
  }

  onReplaced(rumor: Rumor, from: Peer): void {
    // The tree's control packets contain only IDs, so they cannot show whether a peer has this message or the route
    // rumor that it replaced. Send the message to all peers instead.
    this.mongering.onReplaced(rumor, from);
  }

  onKnown(rumor: Rumor, from: Peer): void {
    const branch = this.findBranch(rumor.origin);
    if (this.supportsTrees(from)) {
      const { now, name } = this.parts.context;
      if (branch !== undefined && rumor.origin !== name)
        this.announceTrial(branch, branch.onDelivered(rumor.id, from, now));
      this.recordHolder(rumor.origin, { peer: from, nextId: rumor.id, at: now }); // An out-of-order rumor reveals a gap.
    }
    this.acknowledge(rumor, branch, from, false);
  }

  offerToAll(rumor: Rumor): void {
    this.mongering.offerToAll(rumor);
  }

  onStatus(message: Status, from: Peer): void {
    this.mongering.onStatus(message, from, this.supportsTrees(from) ? this : undefined);
  }

  onTreeStatus({ entries }: TreeStatus, from: Peer): void {
    this.parts.peers.addCapability(from, Capability.trees);
    // Unvalidated peers cannot join trees.
    if (!this.supportsTrees(from)) return this.mongering.onStatus(statusOf(entries), from);
    for (const entry of entries) this.onEntry(entry, from);
    const session = this.mongering.sessions.get(from);
    const answered = entries.filter(
      ({ origin, isWanted }) => isWanted || session?.hasOutstanding(this.parts.rumors.find(origin)),
    );
    this.mongering.onStatus(statusOf(answered), from, new WantedOnly(answered));
  }

  onPeerRemoved(peer: Peer): void {
    this.mongering.onPeerRemoved(peer);
    this.updates.removePeer(peer);
    // Unvalidated peers have no tree state. Skip the scan of all branches, because spoofed addresses can cause a
    // removal with every datagram.
    if (this.parts.peers.isUnvalidated(peer)) return;
    this.servedElsewhere.delete(peer);
    this.missing.removePeer(peer);
    for (const branch of this.branches) {
      if (branch?.subscriptionOf(peer) !== undefined) this.subscriptionCount--;
      branch?.removePeer(peer);
    }
  }

  endIteration(): void {
    for (const { rumor, branch, from } of this.arrived) this.spread(rumor, branch, from);
    if (this.arrived.length > 0) this.arrived.length = 0;
    this.mongering.endIteration();
    this.updates.endIteration();
  }

  prune(): void {
    this.mongering.prune();
  }

  findSilentPeer(): Peer | undefined {
    return this.mongering.findSilentPeer();
  }

  /**
   * Returns true if the origin's latest rumor is so recent that it is probably still in transit to the peer (X17 in
   * docs/reference/protocol.md). The rumor is then not sent in reply to the peer's Status. The peer receives a tree
   * entry instead, so that it can request the rumor if necessary.
   */
  isServed({ index }: Origin, peer: Peer): boolean {
    const branch = this.branches[index];
    if (branch === undefined || branch.ageAt(this.parts.context.now) >= MAX_TRANSIT_TIME_MS) return false;
    this.updates.add(peer, branch, false);
    return true;
  }

  /** Delays the request for rumors that this node is missing, because they may still be in transit (X17). */
  onAhead(ahead: readonly Want[], peer: Peer): boolean {
    const { now } = this.parts.context;
    for (const { identifier, nextId } of ahead)
      this.missing.add(identifier, { peer, nextId: nextId + 1, at: now }, MAX_TRANSIT_TIME_MS);
    return true;
  }

  private onEntry(entry: TreeEntry, from: Peer): void {
    const { origin, nextId, age } = entry;
    const { context } = this.parts;
    const at = context.now - age;
    const localNextId = this.recordHolder(origin, { peer: from, nextId, at });
    if (localNextId === 1) return;
    const branch = this.branchOf(origin);
    this.recordSubscription(entry, branch, from);
    if (nextId >= localNextId) this.updates.cancel(from, branch);
    if (origin === context.name) return;
    if (branch.adopt(from)) this.updates.add(from, branch, true);
    if (nextId === localNextId) this.compare(branch, nextId - 1, from, at);
  }

  /**
   * Records whether a neighbor wants this node to forward an origin's rumors to it. Also records this node's distance
   * from the origin if it was unknown.
   */
  private recordSubscription({ isWanted, hops }: TreeEntry, branch: Branch, from: Peer): void {
    const known = branch.subscriptionOf(from);
    const hasCapacity =
      known !== undefined || this.subscriptionCount < MAX_SUBSCRIPTIONS || this.parts.peers.isConfigured(from);
    if (known === undefined && hasCapacity) this.subscriptionCount++;
    if (known !== isWanted && hasCapacity) branch.setSubscription(from, isWanted);
    // A neighbor that declines this origin's rumors normally has another link to the network. This node's parent is an
    // exception: it always declines them, because it is the one that sends them here.
    const isParent = branch.isChosen(from);
    if (!isWanted && !isParent) this.servedElsewhere.add(from);
    if (branch.hops > 0 || hops === 0) return;
    branch.hops = Math.min(hops, MAX_HOPS);
    this.firstRumors.addOrigin(branch.hops);
  }

  /**
   * Schedules a request if a neighbor has rumors of an origin that this node is missing. Returns this node's next ID
   * for the origin.
   */
  private recordHolder(origin: string, holder: RumorHolder): number {
    const { rumors, settings } = this.parts;
    const localNextId = rumors.find(origin)?.nextId ?? 1;
    const isMissing = holder.nextId > localNextId && (localNextId > 1 || rumors.hasOriginQuota(holder.peer));
    if (isMissing) this.missing.add(origin, holder, localNextId === 1 ? 0 : settings.treeGraftTimeout);
    return localNextId;
  }

  /**
   * Considers a neighbor as a new or additional parent in the origin's tree. `at` is the time at which the neighbor
   * could have delivered rumor `id`.
   */
  private compare(branch: Branch, id: number, peer: Peer, at: number): void {
    this.announceTrial(branch, branch.compare(id, peer, at));
    if (branch.addExtra(peer, this.extraParents)) this.updates.addUrgent(peer, branch);
  }

  /**
   * Number of additional neighbors that should send this node each origin's rumors, to make up for packet loss. The
   * number is 0 under load, because a late rumor is then probably waiting in a queue rather than lost.
   */
  private get extraParents(): number {
    return this.mongering.sessions.isLoaded ? 0 : this.losses.extraParents;
  }

  /**
   * Asks a neighbor to forward an origin's rumors, in order to try it out as the new parent. Also tells some other
   * neighbors that those rumors now reach this node earlier.
   */
  private announceTrial(branch: Branch, tried: Peer | undefined): void {
    if (tried === undefined) return;
    const { peers } = this.parts;
    for (let at = 0; at < Math.min(peers.count, MAX_ADVERTISED_PEERS); at++)
      if (this.supportsTrees(peers.at(at))) this.updates.add(peers.at(at), branch, true);
    this.updates.add(tried, branch, true);
  }

  private acknowledge(rumor: Rumor, branch: Branch | undefined, from: Peer, isNew: boolean): void {
    if (branch === undefined || !this.supportsTrees(from)) return this.mongering.onReceived(rumor, from, isNew);
    if (rumor.origin !== this.parts.context.name) branch.addExtra(from, this.extraParents);
    this.updates.add(from, branch, true);
    if (!this.mongering.sessions.isLoaded) return;
    // `spread` never sends to a peer that has declined this origin's rumors, so there is no need to track what such a
    // peer has.
    if (branch.subscriptionOf(from) !== false) this.mongering.sessions.recordPeerHas(rumor, from);
    this.updates.acknowledgeSoon(from);
  }

  /**
   * Sends a new rumor to the neighbors that have asked for its origin's rumors or are probably missing it. Some of the
   * other neighbors are only told that this node has the rumor.
   */
  private spread(rumor: Rumor, branch: Branch, from: Peer | undefined): void {
    const { count, validated } = this.parts.peers;
    const first = validated.length > MAX_ADVERTISED_PEERS ? this.random.below(validated.length) : 0;
    let advertised = 0;
    // Unvalidated peers cannot join trees, so they are served by mongering.
    let hasMongeredPeer = count > validated.length;
    this.mongeredPeers.hasUnknownPeers = false;
    for (let step = 0; step < validated.length; step++) {
      const peer = validated.at((first + step) % validated.length) as Peer;
      if (peer === from) continue;
      const isUnknown = this.isUnknown(peer);
      if (isUnknown) this.mongeredPeers.hasUnknownPeers = true;
      if (isUnknown && from === undefined) this.mongering.sessions.offer(rumor, peer, true);
      else if (!this.supportsTrees(peer)) hasMongeredPeer = true;
      else {
        const subscription = branch.subscriptionOf(peer);
        if (this.shouldPush(peer, branch, subscription, from === undefined))
          this.send(rumor, branch, subscription, peer);
        else if (advertised++ < MAX_ADVERTISED_PEERS || !this.servedElsewhere.has(peer))
          this.advertise(branch, subscription, peer);
      }
    }
    if (hasMongeredPeer) this.mongering.spread(rumor, from);
  }

  /**
   * Returns whether the peer's support for trees is still unknown. Such a peer may not have this node as a neighbor, in
   * which case it would never request a rumor.
   */
  private isUnknown(peer: Peer): boolean {
    return !this.parts.peers.isDialectKnown(peer) && this.mongering.canReceiveStatus(peer);
  }

  /**
   * Returns whether to send a rumor to a neighbor rather than only advertise it. This node's own rumors (`isOwn`) go to
   * every neighbor that has not declined them, because no other path can be faster.
   */
  private shouldPush(peer: Peer, branch: Branch, subscription: boolean | undefined, isOwn: boolean): boolean {
    if (subscription !== undefined) return subscription;
    if (isOwn) return true;
    const neighbors = Math.max(1, this.parts.peers.count - 1);
    return !branch.isChosen(peer) && this.firstRumors.shouldSend(branch.hops, neighbors, 1 + this.extraParents);
  }

  /**
   * Sends a rumor to a neighbor. If the neighbor has not yet said whether it wants the origin's rumors, it is also told
   * its distance from the origin.
   */
  private send(rumor: Rumor, branch: Branch, subscription: boolean | undefined, peer: Peer): void {
    this.mongering.sessions.offer(rumor, peer, true);
    if (subscription === undefined) this.updates.addUrgent(peer, branch);
    else this.updates.piggyback(peer);
  }

  /**
   * Tells a neighbor that this node has a new rumor, without sending the rumor. The notice is normally batched. It is
   * sent immediately if the neighbor has not yet said whether it wants the origin's rumors, because this node may be
   * its only source.
   */
  private advertise(branch: Branch, subscription: boolean | undefined, peer: Peer): void {
    if (subscription === undefined) this.updates.addUrgent(peer, branch);
    else this.updates.add(peer, branch, false);
  }

  private describe(subject: BranchOrOriginName, peer: Peer): TreeEntry {
    if (typeof subject === 'string') return this.describeRequested(subject, peer);
    const { origin } = subject;
    return {
      origin: origin.name,
      nextId: origin.nextId,
      age: subject.ageAt(this.parts.context.now),
      isWanted: subject.isChosen(peer),
      hops: this.hopsTo(peer, subject),
    };
  }

  /**
   * Builds the `TreeEntry` that requests the rumors of an origin that was unknown when the request was queued. The
   * origin's first rumor may have arrived in the meantime.
   */
  private describeRequested(origin: string, peer: Peer): TreeEntry {
    const branch = this.findBranch(origin);
    if (branch !== undefined) return this.describe(branch, peer);
    return { origin, nextId: this.parts.rumors.find(origin)?.nextId ?? 1, age: 0, isWanted: true, hops: 0 };
  }

  /**
   * Returns the number of hops from the origin to a neighbor through this node. A node other than the origin returns 0
   * if the distance is unknown or if the neighbor has already said whether it wants the origin's rumors.
   */
  private hopsTo(peer: Peer, branch: Branch): number {
    if (branch.origin.name === this.parts.context.name) return HOPS_FROM_ORIGIN;
    return branch.hops > 0 && branch.subscriptionOf(peer) === undefined ? branch.hops + 1 : 0;
  }

  /**
   * Asks another neighbor for the rumors that the parent failed to deliver, and tries out that neighbor as the new
   * parent.
   */
  private request(origin: string, { peer, nextId }: RumorHolder): void {
    const branch = this.findBranch(origin);
    branch?.startTrial(peer, nextId - 1);
    this.updates.addUrgent(peer, branch ?? origin);
  }

  private supportsTrees(peer: Peer): boolean {
    return !this.mongeredPeers.includes(peer);
  }

  private findBranch(name: string): Branch | undefined {
    const origin = this.parts.rumors.find(name);
    return origin && this.branches[origin.index];
  }

  /**
   * Returns this node's state for an origin's tree, creating it if necessary. The origin must be in the origin table.
   */
  private branchOf(name: string): Branch {
    const origin = this.parts.rumors.find(name) as Origin;
    return (this.branches[origin.index] ??= new Branch(origin));
  }
}

/**
 * The `StatusPolicy` for a peer's tree entries. The peer is sent missing rumors only for the origins that it has asked
 * this node to forward. Rumors that this node is missing are requested by `MissingRumors` instead.
 */
class WantedOnly implements StatusPolicy {
  /**
   * Names of the origins whose rumors the peer wants. Computed lazily, because the peer is usually not missing
   * anything.
   */
  private wanted: ReadonlySet<string> | undefined = undefined;

  constructor(private readonly entries: readonly TreeEntry[]) {}

  isServed({ name }: Origin): boolean {
    this.wanted ??= new Set(this.entries.filter(({ isWanted }) => isWanted).map(({ origin }) => origin));
    return !this.wanted.has(name);
  }

  onAhead(): boolean {
    return true;
  }
}

function statusOf(entries: readonly TreeEntry[]): Status {
  return status(
    entries.map(({ origin, nextId }) => want(origin, nextId)),
    LISTED_ORIGINS,
  );
}

/**
 * Maximum number of (neighbor, origin) pairs for which a node records whether the neighbor wants the origin's rumors.
 * Each pair takes 8 bytes. The limit is needed because every discovered peer can ask for every origin. Configured peers
 * are exempt.
 */
const MAX_SUBSCRIPTIONS = 2_097_152;

/**
 * Maximum expected time for a rumor to reach all nodes, in milliseconds. A rumor that is still missing after this time
 * is considered lost.
 */
const MAX_TRANSIT_TIME_MS = 500;

/** The value of `hops` in the tree entries that an origin sends about itself. */
const HOPS_FROM_ORIGIN = 1;

/** Upper bound for the hop count that a peer reports, because the value is untrusted. */
const MAX_HOPS = 64;

/**
 * Number of neighbors that are told about a new rumor even though they receive it from other nodes. Every node does the
 * same, so almost every node hears of the rumor at least once.
 */
const MAX_ADVERTISED_PEERS = 8;

/** The peers that the tree strategy serves by mongering: unvalidated peers and peers that do not support trees. */
class MongeredPeers implements MongeringPeers {
  /**
   * Whether some peers have not announced their capabilities yet. `Tree` updates this flag for each rumor that it
   * forwards.
   */
  hasUnknownPeers = false;

  constructor(private readonly peers: Peers) {}

  includes(peer: Peer): boolean {
    return !this.peers.hasCapability(peer, Capability.trees) || this.peers.isUnvalidated(peer);
  }

  ackDelayOf(peer: Peer): number {
    return this.includes(peer) ? 0 : TREE_ACK_DELAY_MS;
  }

  pick(except: Peer | undefined): Peer | undefined {
    for (let draws = 0; draws < MAX_DRAWS; draws++) {
      const peer = this.peers.pick(except);
      if (peer === undefined || this.includes(peer)) return peer;
    }
    return undefined;
  }
}

/** Maximum number of random draws when looking for a peer that is served by mongering. */
const MAX_DRAWS = 16;

/**
 * Decides which neighbors receive an origin's first rumors, before the origin's broadcast tree has formed (X14 in
 * docs/reference/protocol.md).
 *
 * A node that is close to the origin sends the rumor to most of its neighbors, because few nodes have it yet. The node
 * estimates what counts as close from its distances to all known origins.
 */
class FirstRumors {
  /** Histogram of the known origins, indexed by their distance in hops. */
  private readonly counts: number[] = [];
  private total = 0;

  constructor(private readonly random: Random) {}

  /** Records the distance to a new origin, in hops. */
  addOrigin(hops: number): void {
    this.counts[hops] = (this.counts[hops] ?? 0) + 1;
    this.total++;
  }

  /**
   * Randomly decides whether to send the rumor to one neighbor.
   *
   * @param hops Number of hops that the rumor has traveled. If 0 (unknown), one neighbor receives the rumor on average.
   * @param neighbors Number of candidate neighbors.
   * @param copies Number of copies that each node needs, which is greater than 1 on lossy links.
   */
  shouldSend(hops: number, neighbors: number, copies: number): boolean {
    if (hops === 0) return this.random.chance(1 / neighbors);
    const fraction =
      (this.fractionBeyond(hops) * copies - LOW_MISSING_FRACTION) / (HIGH_MISSING_FRACTION - LOW_MISSING_FRACTION);
    return this.random.chance(Math.min(1, fraction) * Math.min(1, MAX_FIRST_RUMOR_FAN_OUT / neighbors));
  }

  /**
   * Returns the fraction of origins that are more than `hops` hops away. This approximates the fraction of nodes that
   * are still missing a rumor after that many hops.
   */
  private fractionBeyond(hops: number): number {
    let within = 0;
    for (let at = 1; at <= hops; at++) within += this.counts[at] ?? 0;
    return (this.total - within + PRIOR_WEIGHT * PRIOR_FRACTION) / (this.total + PRIOR_WEIGHT);
  }
}

/**
 * If at least this fraction of nodes is estimated to be missing a rumor, `FirstRumors` forwards the rumor with the
 * highest probability.
 */
const HIGH_MISSING_FRACTION = 0.32;
/**
 * If at most this fraction of nodes is estimated to be missing a rumor, `FirstRumors` does not forward the rumor. The
 * remaining nodes request it instead.
 */
const LOW_MISSING_FRACTION = 0.12;

/**
 * Maximum average number of neighbors to which a node forwards a rumor before the origin's broadcast tree has formed.
 */
const MAX_FIRST_RUMOR_FAN_OUT = 4;

/**
 * Initial estimate of the fraction of origins that are beyond a given distance. The estimate counts as much as
 * `PRIOR_WEIGHT` observed origins.
 */
const PRIOR_FRACTION = 0.7;
const PRIOR_WEIGHT = 2;

/**
 * Estimates the fraction of recent rumors that this node's parents in the broadcast trees failed to deliver. The
 * estimate determines how many additional neighbors are asked to send each rumor.
 */
class LossEstimate {
  private fraction = 0;
  private count = 0;

  record(isLost: boolean): void {
    this.count++;
    this.fraction +=
      ((isLost ? 1 : 0) - this.fraction) / Math.min(LOSS_WINDOW_RUMORS, this.count + INITIAL_LOSS_WEIGHT);
  }

  /**
   * Number of additional neighbors that must send each rumor so that at most `TARGET_LATE_RATE` of the rumors are lost
   * on all paths.
   */
  get extraParents(): number {
    let extra = 0;
    if (this.fraction >= NEGLIGIBLE_LOSS_RATE)
      for (let late = this.fraction; late > TARGET_LATE_RATE && extra < MAX_EXTRA_PARENTS; late *= this.fraction)
        extra++;
    return extra;
  }
}

/** Approximate number of recent rumors that the moving average of the loss rate covers. */
const LOSS_WINDOW_RUMORS = 32;
/**
 * The loss estimate starts as if this many rumors had arrived without loss, so that one early loss does not dominate
 * it.
 */
const INITIAL_LOSS_WEIGHT = 4;

/**
 * Loss rate below which a node does not ask additional neighbors to send each rumor. It simply requests the few lost
 * rumors.
 */
const NEGLIGIBLE_LOSS_RATE = 0.03;

/** Acceptable fraction of rumors that do not arrive through the broadcast tree and must be requested. */
const TARGET_LATE_RATE = 0.01;

/**
 * Maximum number of neighbors, besides the parent, that are asked to send each rumor. At loss rates of around 50%, more
 * copies would only increase the loss.
 */
const MAX_EXTRA_PARENTS = 3;
