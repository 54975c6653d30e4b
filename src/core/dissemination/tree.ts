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
import type { Dissemination, Parts } from './dissemination.js';
import { Mongering, type MongeringPeers } from './mongering.js';
import type { StatusPolicy } from './replicator.js';
import { Branch } from './tree-branch.js';
import { ACK_DELAY, MissingRumors, type RumorHolder, type Subject, TreeUpdates } from './tree-updates.js';

/**
 * One tree per origin (after Plumtree: Leitão et al. 2007, "Epidemic broadcast trees"): one neighbor, the parent, sends a node the rumors of an
 * origin as soon as they come. The others send entries, late and many at a time, that show which rumors they hold. protocol.md, "Trees".
 *
 * For each origin (`Branch`) a neighbor has said that it wants the rumors from this node, or that it gets them elsewhere, or nothing yet. Only the
 * first rumors of an origin depend on chance (`FirstRumors`). What neighbors hold and the parent has not brought is asked for (`MissingRumors`).
 * Peers that do not know trees get rumors by mongering, which also keeps the sessions with all: what is in flight, lost, or queued.
 *
 * Invariant: a node has asked its parent for new rumors, or asks for those that it lacks. So a tree may be wrong, but is not broken for long.
 */
export class Tree implements Dissemination, StatusPolicy {
  private readonly mongeredPeers: MongeredPeers;
  /** To peers that do not know trees. It keeps the sessions with all. */
  private readonly mongering: Mongering;
  private readonly updates: TreeUpdates;
  private readonly missing: MissingRumors;
  /** Neighbors that get from others what this node does not have from them. For the rest it may be the only way. */
  private readonly servedElsewhere = new Set<Peer>();
  private readonly firstRumors: FirstRumors;
  private readonly losses = new LossEstimate();
  /** By the index of the origin. */
  private readonly branches: (Branch | undefined)[] = [];
  /** Over all branches. */
  private wishCount = 0;
  /** New rumors of this turn. They go on at its end: the entries that came with them show how far away their origins are. */
  private readonly arrived: { readonly rumor: Rumor; readonly branch: Branch; readonly from: Peer }[] = [];
  private readonly random: Random;

  constructor(private readonly parts: Parts) {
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

  onOwn(rumor: Rumor): void {
    const branch = this.branchOf(rumor.origin);
    branch.onOwn(this.parts.context.now);
    this.mongering.sessions.onAccepted();
    this.spread(rumor, branch, undefined);
  }

  onNew(rumor: Rumor, from: Peer): void {
    const branch = this.branchOf(rumor.origin);
    this.mongering.sessions.onAccepted();
    const hasParentBrought = branch.onNew(rumor.id, this.knowsTrees(from) ? from : undefined, this.parts.context.now);
    if (hasParentBrought !== undefined) this.losses.note(!hasParentBrought);
    for (const { peer, at } of this.missing.remove(rumor.origin, rumor.id)) this.compare(branch, rumor.id, peer, at);
    this.acknowledge(rumor, branch, from, true);
    this.arrived.push({ rumor, branch, from });
  }

  onReplaced(rumor: Rumor, from: Peer): void {
    this.mongering.onReplaced(rumor, from); // no entry shows who lacks it
  }

  onKnown(rumor: Rumor, from: Peer): void {
    const branch = this.findBranch(rumor.origin);
    if (this.knowsTrees(from)) {
      const { now, name } = this.parts.context;
      if (branch !== undefined && rumor.origin !== name)
        this.announceTrial(branch, branch.onBrought(rumor.id, from, now));
      this.noteHolder(rumor.origin, { peer: from, nextId: rumor.id, at: now }); // one before its turn shows a gap
    }
    this.acknowledge(rumor, branch, from, false);
  }

  offerToAll(rumor: Rumor): void {
    this.mongering.offerToAll(rumor);
  }

  onStatus(message: Status, from: Peer): void {
    this.mongering.onStatus(message, from, this.knowsTrees(from) ? this : undefined);
  }

  onTreeStatus({ entries }: TreeStatus, from: Peer): void {
    this.parts.peers.noteCapability(from, Capability.trees);
    if (!this.knowsTrees(from)) return this.mongering.onStatus(statusOf(entries), from); // a stranger has no place in trees
    for (const entry of entries) this.onEntry(entry, from);
    const session = this.mongering.sessions.get(from);
    const answered = entries.filter(
      ({ origin, isWanted }) => isWanted || session?.isOwed(this.parts.rumors.find(origin)),
    );
    this.mongering.onStatus(statusOf(answered), from, new WantedOnly(answered));
  }

  onRemoved(peer: Peer): void {
    this.mongering.onRemoved(peer);
    this.updates.forget(peer);
    if (this.parts.peers.isStranger(peer)) return; // strangers come and go with every datagram, and have no place in trees
    this.servedElsewhere.delete(peer);
    this.missing.forget(peer);
    for (const branch of this.branches) {
      if (branch?.wish(peer) !== undefined) this.wishCount--;
      branch?.forget(peer);
    }
  }

  endTurn(): void {
    for (const { rumor, branch, from } of this.arrived) this.spread(rumor, branch, from);
    if (this.arrived.length > 0) this.arrived.length = 0;
    this.mongering.endTurn();
    this.updates.endTurn();
  }

  tidy(): void {
    this.mongering.tidy();
  }

  missed(): Peer | undefined {
    return this.mongering.missed();
  }

  /** After a Status of anti-entropy: what has just come here is on its way to the peer, too. If it is not, the peer will ask for it. */
  isServed({ index }: Origin, peer: Peer): boolean {
    const branch = this.branches[index];
    if (branch === undefined || branch.ageAt(this.parts.context.now) >= UNDER_WAY) return false;
    this.updates.add(peer, branch, false);
    return true;
  }

  /** The same for rumors that this node lacks: they may be on their way here. */
  onAhead(ahead: readonly Want[], peer: Peer): boolean {
    const { now } = this.parts.context;
    for (const { identifier, nextId } of ahead)
      this.missing.add(identifier, { peer, nextId: nextId + 1, at: now }, UNDER_WAY);
    return true;
  }

  private onEntry(entry: TreeEntry, from: Peer): void {
    const { origin, nextId, age } = entry;
    const { context } = this.parts;
    const at = context.now - age;
    const heldNextId = this.noteHolder(origin, { peer: from, nextId, at });
    if (heldNextId === 1) return;
    const branch = this.branchOf(origin);
    this.noteWish(entry, branch, from);
    if (nextId >= heldNextId) this.updates.cancel(from, branch);
    if (origin === context.name) return;
    if (branch.adopt(from)) this.updates.add(from, branch, true);
    if (nextId === heldNextId) this.compare(branch, nextId - 1, from, at);
  }

  /** Notes whether a neighbor wants the rumors of an origin from here, and how far away that origin is. */
  private noteWish({ isWanted, hops }: TreeEntry, branch: Branch, from: Peer): void {
    const known = branch.wish(from);
    const hasRoom = known !== undefined || this.wishCount < MOST_WISHES || this.parts.peers.isConfigured(from);
    if (known === undefined && hasRoom) this.wishCount++;
    if (known !== isWanted && hasRoom) branch.setWish(from, isWanted);
    const isFromBehind = branch.isChosen(from); // it brings them here, and so they show no other way from here to it
    if (!isWanted && !isFromBehind) this.servedElsewhere.add(from);
    if (branch.hops > 0 || hops === 0) return;
    branch.hops = Math.min(hops, MOST_HOPS);
    this.firstRumors.addOrigin(branch.hops);
  }

  /** Notes a neighbor that may hold more of an origin: it is asked for that if it does not come. Returns the next id of this node. */
  private noteHolder(origin: string, holder: RumorHolder): number {
    const { rumors, settings } = this.parts;
    const heldNextId = rumors.find(origin)?.nextId ?? 1;
    const isMissing = holder.nextId > heldNextId && (heldNextId > 1 || rumors.hasRoomFor(holder.peer));
    if (isMissing) this.missing.add(origin, holder, heldNextId === 1 ? 0 : settings.treeGraftTimeout);
    return heldNextId;
  }

  /** A neighbor would have brought a rumor at this time. */
  private compare(branch: Branch, id: number, peer: Peer, at: number): void {
    this.announceTrial(branch, branch.compare(id, peer, at));
    if (branch.addExtra(peer, this.extraParents)) this.updates.addAtOnce(peer, branch);
  }

  /** None under load: what the parent has not brought yet then waits for its turn, and is not lost. */
  private get extraParents(): number {
    return this.mongering.sessions.isLoaded ? 0 : this.losses.extraParents;
  }

  /** A neighbor that is tried as the parent gets an entry that says so, and some others one that shows that the rumors come earlier now. */
  private announceTrial(branch: Branch, tried: Peer | undefined): void {
    if (tried === undefined) return;
    const { peers } = this.parts;
    for (let at = 0; at < Math.min(peers.count, MOST_ADVERTISED); at++)
      if (this.knowsTrees(peers.at(at))) this.updates.add(peers.at(at), branch, true);
    this.updates.add(tried, branch, true);
  }

  private acknowledge(rumor: Rumor, branch: Branch | undefined, from: Peer, isNew: boolean): void {
    if (branch === undefined || !this.knowsTrees(from)) return this.mongering.onReceived(rumor, from, isNew);
    if (rumor.origin !== this.parts.context.name) branch.addExtra(from, this.extraParents);
    this.updates.add(from, branch, true);
    if (!this.mongering.sessions.isLoaded) return;
    // `spread` leaves out who gets the origin elsewhere, as a parent does: what that one holds need not be noted.
    if (branch.wish(from) !== false) this.mongering.sessions.noteHeld(rumor, from);
    this.updates.acknowledgeSoon(from);
  }

  /** Sends a new rumor to the neighbors that want it, or probably lack it. Some of the others get an entry that shows it. */
  private spread(rumor: Rumor, branch: Branch, from: Peer | undefined): void {
    const { count, validated } = this.parts.peers;
    const first = validated.length > MOST_ADVERTISED ? this.random.below(validated.length) : 0;
    let advertised = 0;
    let hasMongeredPeer = count > validated.length; // strangers have no place in trees
    this.mongeredPeers.hasUnmet = false;
    for (let step = 0; step < validated.length; step++) {
      const peer = validated.at((first + step) % validated.length) as Peer;
      if (peer === from) continue;
      const isUnmet = this.isUnmet(peer);
      if (isUnmet) this.mongeredPeers.hasUnmet = true;
      if (isUnmet && from === undefined) this.mongering.sessions.offer(rumor, peer, true);
      else if (!this.knowsTrees(peer)) hasMongeredPeer = true;
      else {
        const wish = branch.wish(peer);
        if (this.isSentTo(peer, branch, wish, from === undefined)) this.send(rumor, branch, wish, peer);
        else if (advertised++ < MOST_ADVERTISED || !this.servedElsewhere.has(peer)) this.advertise(branch, wish, peer);
      }
    }
    if (hasMongeredPeer) this.mongering.spread(rumor, from);
  }

  /** Whether nothing shows yet if the peer knows trees. It may not know this node, and so would never ask. */
  private isUnmet(peer: Peer): boolean {
    return !this.parts.peers.hasShownDialect(peer) && this.mongering.mayGetStatus(peer);
  }

  /** `isOwn`: the rumor comes from this node, and so nobody brings it earlier. */
  private isSentTo(peer: Peer, branch: Branch, wish: boolean | undefined, isOwn: boolean): boolean {
    if (wish !== undefined) return wish;
    if (isOwn) return true;
    const neighbors = Math.max(1, this.parts.peers.count - 1);
    return !branch.isChosen(peer) && this.firstRumors.isSent(branch.hops, neighbors, 1 + this.extraParents);
  }

  /** A neighbor that has not said what it wants learns how far away the origin is. */
  private send(rumor: Rumor, branch: Branch, wish: boolean | undefined, peer: Peer): void {
    this.mongering.sessions.offer(rumor, peer, true);
    if (wish === undefined) this.updates.addAtOnce(peer, branch);
    else this.updates.expedite(peer);
  }

  /** A neighbor that has not said what it wants may be waiting. */
  private advertise(branch: Branch, wish: boolean | undefined, peer: Peer): void {
    if (wish === undefined) this.updates.addAtOnce(peer, branch);
    else this.updates.add(peer, branch, false);
  }

  private describe(subject: Subject, peer: Peer): TreeEntry {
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

  /** Its first rumor may have come since the request was queued. */
  private describeRequested(origin: string, peer: Peer): TreeEntry {
    const branch = this.findBranch(origin);
    if (branch !== undefined) return this.describe(branch, peer);
    return { origin, nextId: this.parts.rumors.find(origin)?.nextId ?? 1, age: 0, isWanted: true, hops: 0 };
  }

  /** Links between the origin and a neighbor that gets its rumors from here; 0: not known, or the neighbor has said what it wants. */
  private hopsTo(peer: Peer, branch: Branch): number {
    if (branch.origin.name === this.parts.context.name) return FROM_ORIGIN;
    return branch.hops > 0 && branch.wish(peer) === undefined ? branch.hops + 1 : 0;
  }

  /** The parent has not brought what others hold. One of these is asked for it, and tried. */
  private request(origin: string, { peer, nextId }: RumorHolder): void {
    const branch = this.findBranch(origin);
    branch?.try(peer, nextId - 1);
    this.updates.addAtOnce(peer, branch ?? origin);
  }

  private knowsTrees(peer: Peer): boolean {
    return !this.mongeredPeers.includes(peer);
  }

  private findBranch(name: string): Branch | undefined {
    const origin = this.parts.rumors.find(name);
    return origin && this.branches[origin.index];
  }

  /** Of an origin of which something is held. */
  private branchOf(name: string): Branch {
    const origin = this.parts.rumors.find(name) as Origin;
    return (this.branches[origin.index] ??= new Branch(origin));
  }
}

/** How entries are answered: what is not wanted comes to the peer by another way, and what this node lacks is asked for in its time. */
class WantedOnly implements StatusPolicy {
  /** Made once the peer lacks something, which it mostly does not. */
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

/** Wishes that are remembered: any number of learned peers can have one on every origin. 8 bytes each. */
const MOST_WISHES = 2_097_152;

/** Ms for which a rumor may be on its way to all. */
const UNDER_WAY = 500;

/** The `hops` of an entry that an origin sends of itself. */
const FROM_ORIGIN = 1;

/** Anybody can claim a distance. */
const MOST_HOPS = 64;

/** Neighbors that get an entry on a rumor that others bring them. Each of these sends as many, so that hardly a node hears of it from nobody. */
const MOST_ADVERTISED = 8;

/** The neighbors that do not know trees, and strangers. A node on trees mongers to them. */
class MongeredPeers implements MongeringPeers {
  /** Set with each rumor that the node spreads. */
  hasUnmet = false;

  constructor(private readonly peers: Peers) {}

  includes(peer: Peer): boolean {
    return !this.peers.can(peer, Capability.trees) || this.peers.isStranger(peer);
  }

  ackDelayOf(peer: Peer): number {
    return this.includes(peer) ? 0 : ACK_DELAY;
  }

  pick(except: Peer | undefined): Peer | undefined {
    for (let draws = 0; draws < MOST_DRAWS; draws++) {
      const peer = this.peers.pick(except);
      if (peer === undefined || this.includes(peer)) return peer;
    }
    return undefined;
  }
}

const MOST_DRAWS = 16;

/**
 * Decides to which neighbors the first rumor of an origin goes: they have not said yet whether they want its rumors from this node. The distances of
 * the known origins show whether a rumor is still near its own, where few nodes hold it.
 */
class FirstRumors {
  /** Of known origins, by the number of links to them. */
  private readonly counts: number[] = [];
  private total = 0;

  constructor(private readonly random: Random) {}

  /** Notes how many links a new origin is away. */
  addOrigin(hops: number): void {
    this.counts[hops] = (this.counts[hops] ?? 0) + 1;
    this.total++;
  }

  /**
   * Whether the rumor goes to one of `neighbors`. `hops`: links that it has gone; 0 where that is not known, and then about one neighbor gets it.
   * `copies`: how many of them a node needs where links lose much.
   */
  isSent(hops: number, neighbors: number, copies: number): boolean {
    if (hops === 0) return this.random.chance(1 / neighbors);
    const share = (this.shareBeyond(hops) * copies - FEW) / (MANY - FEW);
    return this.random.chance(Math.min(1, share) * Math.min(1, MOST_SENT / neighbors));
  }

  /** The share of origins that are further away. About the same share of all nodes lacks a rumor that has come over so many links. */
  private shareBeyond(hops: number): number {
    let within = 0;
    for (let at = 1; at <= hops; at++) within += this.counts[at] ?? 0;
    return (this.total - within + GUESS_WEIGHT * GUESS) / (this.total + GUESS_WEIGHT);
  }
}

/** It goes to every neighbor while so large a share of all nodes lacks it, and to none once only a few do: these ask for it. */
const MANY = 0.32;
const FEW = 0.12;

/** Neighbors, on average, that get it where a node has many. */
const MOST_SENT = 4;

/** The share while no origin is known. Later it weighs as much as so many origins. */
const GUESS = 0.7;
const GUESS_WEIGHT = 2;

/** The share of the last rumors that parents did not bring, and how many parents a node needs therefore. */
class LossEstimate {
  private share = 0;
  private count = 0;

  note(isLost: boolean): void {
    this.count++;
    this.share += ((isLost ? 1 : 0) - this.share) / Math.min(MEMORY, this.count + FIRST_WEIGHT);
  }

  /** How many neighbors beside the parent are to bring each rumor, so that hardly one is late. */
  get extraParents(): number {
    let extra = 0;
    if (this.share >= NEGLIGIBLE)
      for (let late = this.share; late > LATE && extra < MOST_EXTRA; late *= this.share) extra++;
    return extra;
  }
}

/** The number of last rumors. */
const MEMORY = 32;
/** The first rumors weigh as if so many had come before them: a single loss is no rate. */
const FIRST_WEIGHT = 4;

/** A share that is left to be repaired. */
const NEGLIGIBLE = 0.03;

/** The share of rumors that all parents together may fail to bring. */
const LATE = 0.01;

/** Where half of the rumors are lost, more copies would lose more. */
const MOST_EXTRA = 3;
