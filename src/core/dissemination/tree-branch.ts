import type { Peer } from '../protocol/context.js';
import type { Origin } from '../rumors/origin.js';

/**
 * The neighbors that send a node the rumors of one origin: the parent, which brings them first, and extra parents where links lose much. The
 * entries of the others show when they would have brought a rumor. One that would have been quicker is tried: it sends the next rumor as well, and
 * becomes the parent only by being first. So no claim can cut a node off.
 */
class ParentChoice {
  private parent: Peer | undefined = undefined;
  private extraParents: readonly Peer[] = NOBODY;
  /** Rumors of this origin that came. */
  private count = 0;
  private lastId = 0;
  /** Ms at which the last one came first or would have come first, and by whom. */
  private earliestAt = 0;
  private earliest: Peer | undefined = undefined;
  /** Ms at which the parent brought it or would have brought it; NaN for not yet. */
  private parentAt = Number.NaN;
  private hasParentBrought = false;
  /** The neighbor that would have been quicker than the parent: for how many rumors in a row, and the id of the last of them. */
  private rival: Peer | undefined = undefined;
  private lead = 0;
  private lastLeadId = 0;

  /** Ms since the last rumor came, or could have. */
  ageAt(now: number): number {
    return Math.min(LONGEST_AGE, Math.max(0, Math.round(now - this.earliestAt)));
  }

  isChosen(peer: Peer): boolean {
    return peer === this.parent || this.isTried(peer) || this.extraParents.includes(peer);
  }

  /** Makes a neighbor the parent where there is none, and returns whether that was so. The first rumor may have come from a peer without trees. */
  adopt(peer: Peer): boolean {
    if (this.parent !== undefined) return false;
    this.parent = peer;
    return true;
  }

  /** This node's own rumor. */
  onOwn(now: number): void {
    this.earliestAt = now;
  }

  /**
   * A rumor came for the first time. Returns whether the parent had brought the one before it; undefined for the first rumors, which come by
   * chance. `from`: undefined for a neighbor that does not know trees, and so brings the next one only by chance.
   */
  onNew(id: number, from: Peer | undefined, now: number): boolean | undefined {
    const outcome = this.count >= CHANCE_RUMORS ? this.hasParentBrought : undefined;
    this.count++;
    this.lastId = id;
    this.earliestAt = now;
    this.earliest = from;
    this.parentAt = Number.NaN;
    this.hasParentBrought = from === undefined;
    if (from !== undefined) this.onBrought(id, from, now);
    return outcome;
  }

  /** A rumor came, for the first time or again. Returns as `compare`. */
  onBrought(id: number, from: Peer, now: number): Peer | undefined {
    this.parent ??= from;
    if (id === this.lastId && id > this.lastLeadId && this.isTried(from)) this.endTrial(from);
    if (id === this.lastId && from === this.parent) this.hasParentBrought = true;
    return this.compare(id, from, now);
  }

  /** A neighbor brought a rumor at this time, or would have brought it. Returns the neighbor to be tried from now on, if there is one. */
  compare(id: number, from: Peer, at: number): Peer | undefined {
    if (id !== this.lastId) return undefined;
    if (from === this.parent) this.parentAt = at;
    if (at < this.earliestAt) {
      this.earliestAt = at;
      this.earliest = from;
    }
    const { earliest } = this;
    if (earliest === undefined || earliest === this.parent || !(this.earliestAt + MARGIN < this.parentAt))
      return undefined;
    return this.noteLead(earliest, id) ? earliest : undefined;
  }

  /** Tries a neighbor: it is to send all rumors after `id`. */
  try(peer: Peer, id: number): void {
    if (peer === this.parent) return;
    this.rival = peer;
    this.lead = MIN_LEAD;
    this.lastLeadId = id;
  }

  /** Adds an extra parent, where there are fewer than `most`. Returns whether it was added. */
  addExtra(peer: Peer, most: number): boolean {
    if (this.extraParents.length > most) this.extraParents = this.extraParents.slice(0, most);
    if (this.extraParents.length === most || this.isChosen(peer)) return false;
    this.extraParents = [...this.extraParents, peer];
    return true;
  }

  forget(peer: Peer): void {
    this.extraParents = without(this.extraParents, peer);
    if (this.parent === peer) this.parent = undefined;
    if (this.earliest === peer) this.earliest = this.parent;
    if (this.rival === peer) this.rival = undefined;
  }

  private isTried(peer: Peer): boolean {
    return peer === this.rival && this.lead >= MIN_LEAD;
  }

  /** The neighbor on trial brought a rumor: it is the parent from now on if the parent had not. */
  private endTrial(peer: Peer): void {
    this.rival = undefined;
    if (this.hasParentBrought) return;
    this.parent = peer;
    this.extraParents = without(this.extraParents, peer);
  }

  /** Returns whether the neighbor has now been quicker often enough to be tried: a delay that varies must not change the tree each time. */
  private noteLead(peer: Peer, id: number): boolean {
    if (this.rival !== peer) this.lead = this.count > FIRST_RUMORS ? 0 : MIN_LEAD - 1;
    else if (this.lastLeadId === id) return false;
    this.rival = peer;
    this.lastLeadId = id;
    return ++this.lead === MIN_LEAD;
  }
}

/**
 * A node's place in the tree of one origin: which neighbors send it the rumors, and which it sends them to. It extends the choice of parents because each
 * rumor and entry needs both, and would wait for two objects (docs/decisions/large-networks.md).
 */
export class Branch extends ParentChoice {
  /** Links between the origin and this node, by the way that the first rumor took; 0: not known. */
  hops = 0;
  /** Kept by `EntryQueue`: two bits for each of the first neighbors. */
  entryStates = 0;
  /** The neighbors that have said what they want: first those that want the rumors from this node, then those that get them elsewhere. */
  private wishers: readonly Peer[] = NOBODY;
  private childCount = 0;

  constructor(readonly origin: Origin) {
    super();
  }

  /** Whether a neighbor wants the rumors from this node; undefined: it has not said. */
  wish(peer: Peer): boolean | undefined {
    const at = this.wishers.indexOf(peer);
    return at < 0 ? undefined : at < this.childCount;
  }

  setWish(peer: Peer, isWanted: boolean): void {
    this.forgetWish(peer);
    this.wishers = isWanted ? [peer].concat(this.wishers) : this.wishers.concat(peer);
    if (isWanted) this.childCount++;
  }

  override forget(peer: Peer): void {
    this.forgetWish(peer);
    super.forget(peer);
  }

  private forgetWish(peer: Peer): void {
    if (this.wish(peer) === true) this.childCount--;
    this.wishers = without(this.wishers, peer);
  }
}

function without(peers: readonly Peer[], peer: Peer): readonly Peer[] {
  return peers.includes(peer) ? peers.filter((each) => each !== peer) : peers;
}

const NOBODY: readonly Peer[] = [];

/** Ms, the most that an entry can have: 49 days. */
const LONGEST_AGE = 2 ** 32 - 1;

/** Ms by which another neighbor must be quicker. */
const MARGIN = 1;

/** Rumors of an origin that come by chance: who brings these shows nothing of losses. */
const CHANCE_RUMORS = 2;

/** Rumors of an origin during which a quicker neighbor is tried at once. */
const FIRST_RUMORS = 6;

/** Rumors in a row on which a neighbor must be quicker afterward. */
const MIN_LEAD = 3;
