// The ordered list of a node's peers, and the records of the peers with which the node has exchanged packets.

import type { Peer, PeerList } from '../protocol/context.js';
import { invariant } from '../protocol/invariant.js';
import { Neighbor, NeighborFlag } from './neighbor.js';

/**
 * The list of a node's neighbors, with configured peers before discovered peers.
 *
 * A departed peer (see departures.ts) keeps its record but is not in the list. `all`, `count` and `at` therefore omit it,
 * and `has` and `known` include it.
 *
 * Invariant: the list contains no duplicates, no departed peer, and never the node's own address.
 */
export class PeerTable {
  /**
   * The peers. The list is either an array that this table owns or a read-only view that the host provides. A view is
   * never modified, so it is replaced when the peers first change.
   */
  protected list: PeerList;
  protected configured: number;
  /** Undefined until a peer departs. */
  private departed: Set<Peer> | undefined;
  /** Cached value of `known`, or undefined if it must be recomputed. */
  private knownPeers: PeerList | undefined;
  /** Maps each peer to its index. Built on demand when the list is longer than `MAX_LINEAR_SEARCH_SIZE`. */
  private indexes: Map<Peer, number> | undefined;
  /** The neighbor records. A short array is smaller than a Map, which replaces the array when it grows. */
  private records: Neighbor[] | Map<Peer, Neighbor> = [];

  constructor(configured: PeerList, isSelf: (peer: Peer) => boolean) {
    this.list = isArray(configured) ? [...new Set(configured.filter((peer) => !isSelf(peer)))] : configured;
    this.configured = this.list.length;
  }

  /** All peers that have not departed, with configured peers first. The caller must not modify the list. */
  get all(): PeerList {
    return this.list;
  }

  /** The peers of `all`, followed by the departed peers. The caller must not modify the list. */
  get known(): PeerList {
    const { departed, list } = this;
    return departed === undefined || departed.size === 0 ? list : (this.knownPeers ??= [...list, ...departed]);
  }

  get count(): number {
    return this.list.length;
  }

  /** Returns the peer at an index of `all`. */
  at(index: number): Peer {
    return this.list.at(index) as Peer;
  }

  /** Returns the record of a peer, or undefined if nothing has been exchanged with the peer. */
  find(peer: Peer): Neighbor | undefined {
    const { records } = this;
    if (!Array.isArray(records)) return records.get(peer);
    for (const neighbor of records) if (neighbor.peer === peer) return neighbor;
    return undefined;
  }

  /** Returns the record of a peer, creating it if necessary. Returns undefined if the peer is not known. */
  open(peer: Peer): Neighbor | undefined {
    return this.find(peer) ?? (this.has(peer) ? this.addRecord(peer) : undefined);
  }

  /** The records of all peers with which packets have been exchanged. */
  get neighbors(): Iterable<Neighbor> {
    return this.records.values();
  }

  get configuredCount(): number {
    return this.configured;
  }

  /** Returns whether the peer was chosen. If the node has no configured peers, every peer is trusted. */
  isTrusted(peer: Peer): boolean {
    return this.configured === 0 || this.isChosen(peer);
  }

  /** Returns whether the user or the membership protocol has chosen the peer, as opposed to the peer's own packets. */
  isChosen(peer: Peer): boolean {
    return this.isConfigured(peer) || this.hasMemberLink(peer);
  }

  hasMemberLink(peer: Peer): boolean {
    return this.find(peer)?.is(NeighborFlag.memberLink) === true;
  }

  has(peer: Peer): boolean {
    return this.indexOf(peer) >= 0 || this.isDeparted(peer);
  }

  isDeparted(peer: Peer): boolean {
    return this.departed?.has(peer) === true;
  }

  /** Moves a discovered peer out of the list, or back to its end. Does nothing if the peer is already in that state. */
  setDeparted(peer: Peer, isDeparted: boolean): void {
    if (isDeparted === this.isDeparted(peer)) return;
    if (isDeparted) {
      this.removeAt(this.indexOf(peer));
      (this.departed ??= new Set()).add(peer);
    } else {
      this.departed?.delete(peer);
      this.insertAt(this.list.length, peer);
    }
  }

  isConfigured(peer: Peer): boolean {
    const index = this.indexOf(peer);
    return index >= 0 && index < this.configured;
  }

  protected addRecord(peer: Peer): Neighbor {
    const neighbor = new Neighbor(peer);
    if (!Array.isArray(this.records)) this.records.set(peer, neighbor);
    else if (this.records.push(neighbor) > MAX_LINEAR_SEARCH_SIZE)
      this.records = new Map(this.records.map((each) => [each.peer, each]));
    return neighbor;
  }

  protected removeRecord(peer: Peer): void {
    if (Array.isArray(this.records)) this.records = this.records.filter((each) => each.peer !== peer);
    else this.records.delete(peer);
  }

  protected indexOf(peer: Peer): number {
    const { list } = this;
    if (list.length <= MAX_LINEAR_SEARCH_SIZE || !isArray(list)) return list.indexOf(peer);
    this.indexes ??= new Map(list.map((each, index) => [each, index]));
    return this.indexes.get(peer) ?? -1;
  }

  /** Returns the list as a mutable array. Call this method before modifying the list. */
  private writableList(): Peer[] {
    this.knownPeers = undefined;
    if (!isArray(this.list)) this.list = [...this.list];
    return this.list as Peer[];
  }

  protected insertAt(index: number, peer: Peer): void {
    if (index === this.list.length) this.indexes?.set(peer, index);
    else this.indexes = undefined;
    this.writableList().splice(index, 0, peer);
  }

  protected removeAt(index: number): void {
    this.indexes = this.knownPeers = undefined;
    const shorter = this.list.without?.(index);
    // Build a new list, because a caller may be iterating over the current one.
    this.list = shorter ?? this.writableList().filter((_, at) => at !== index);
  }

  protected replaceAt(index: number, peer: Peer): void {
    const list = this.writableList();
    this.indexes?.delete(list[index] as Peer);
    this.indexes?.set(peer, index);
    list[index] = peer;
  }

  checkInvariants(): void {
    for (let at = 0; at < this.count; at++) {
      const peer = this.at(at);
      invariant(this.indexOf(peer) === at, 'the peer list has no duplicates', { peer, at });
      invariant(!this.isDeparted(peer), 'the peer list has no departed peers', { peer });
    }
    for (const { peer } of this.neighbors) invariant(this.has(peer), 'only known peers have records', { peer });
  }
}

/** Maximum list length at which a linear search is faster than a Map lookup. */
const MAX_LINEAR_SEARCH_SIZE = 16;

function isArray(list: PeerList): list is readonly Peer[] {
  return Array.isArray(list);
}
