// Compact storage for a node's peers. `PeerTable` is the ordered peer list, and `PeerStates` stores the state of each
// peer. Both are optimized for memory use in emulated networks of a million nodes.

import type { Peer, PeerList } from '../protocol/context.js';

/**
 * The list of a node's neighbors, with configured peers before discovered peers.
 *
 * Invariant: the list contains no duplicates and never contains the node's own address.
 */
export class PeerTable {
  /**
   * The peers. The list is either an array that this table owns or a read-only view that the host provides. A view is
   * never modified, so it is replaced when the peers first change.
   */
  protected list: PeerList;
  protected configured: number;
  /** Maps each peer to its index. Built on demand when the list is longer than `MAX_LINEAR_SEARCH_SIZE`. */
  private indexes: Map<Peer, number> | undefined = undefined;
  /**
   * The peer from the most recent `indexOf` or `at` call, whose index is cached in `lastIndex`. Most lookups in one
   * event-loop iteration are for the same peer.
   */
  private lastPeer: Peer | undefined = undefined;
  private lastIndex = -1;

  constructor(configured: PeerList, isSelf: (peer: Peer) => boolean) {
    this.list = isArray(configured) ? [...new Set(configured.filter((peer) => !isSelf(peer)))] : configured;
    this.configured = this.list.length;
  }

  /** All peers, with configured peers first. The caller must not modify the list. */
  get all(): PeerList {
    return this.list;
  }

  get count(): number {
    return this.list.length;
  }

  /** Returns the peer at an index of `all`, and caches it for the lookups that usually follow. */
  at(index: number): Peer {
    this.lastIndex = index;
    return (this.lastPeer = this.list.at(index) as Peer);
  }

  get configuredCount(): number {
    return this.configured;
  }

  /** Returns whether the peer is configured. If the node has no configured peers, every peer is trusted. */
  isTrusted(peer: Peer): boolean {
    return this.configured === 0 || this.isConfigured(peer);
  }

  has(peer: Peer): boolean {
    return this.indexOf(peer) >= 0;
  }

  isConfigured(peer: Peer): boolean {
    const index = this.indexOf(peer);
    return index >= 0 && index < this.configured;
  }

  /**
   * Whether the peer list is a read-only object that the host provides, such as a view of the topology graph, rather
   * than an array.
   */
  protected get isView(): boolean {
    return !isArray(this.list);
  }

  protected indexOf(peer: Peer): number {
    if (peer === this.lastPeer) return this.lastIndex;
    this.lastPeer = peer;
    return (this.lastIndex = this.findIndex(peer));
  }

  private findIndex(peer: Peer): number {
    const { list } = this;
    if (list.length <= MAX_LINEAR_SEARCH_SIZE || !isArray(list)) return list.indexOf(peer);
    this.indexes ??= new Map(list.map((each, index) => [each, index]));
    return this.indexes.get(peer) ?? -1;
  }

  /** Returns the list as a mutable array and clears the lookup cache. Call this method before modifying the list. */
  private writableList(): Peer[] {
    this.lastPeer = undefined;
    if (this.isView) this.list = [...this.list];
    return this.list as Peer[];
  }

  protected insertAt(index: number, peer: Peer): void {
    if (index === this.list.length) this.indexes?.set(peer, index);
    else this.indexes = undefined;
    this.writableList().splice(index, 0, peer);
  }

  protected removeAt(index: number): void {
    this.indexes = undefined;
    const shorter = this.isView ? this.list.without?.(index) : undefined;
    // Build a new list, because a caller may be iterating over the current one.
    this.list = shorter ?? this.writableList().filter((_, at) => at !== index);
    this.lastPeer = undefined;
  }

  protected replaceAt(index: number, peer: Peer): void {
    const list = this.writableList();
    this.indexes?.delete(list[index] as Peer);
    this.indexes?.set(peer, index);
    list[index] = peer;
  }
}

/** Maximum list length at which a linear search is faster than a Map lookup. */
const MAX_LINEAR_SEARCH_SIZE = 16;

function isArray(list: PeerList): list is readonly Peer[] {
  return Array.isArray(list);
}

const EMPTY_ROW: readonly number[] = [0, 0, 0, 0];
const ROW_SIZE = 4;

/**
 * Stores the state of each peer as one row of numbers in a flat array.
 *
 * This is the largest per-node structure in a large network, and objects would use four times as much memory. In dense
 * mode, a peer's row is its index in the peer list. In sparse mode, rows are allocated on first contact. The `index`
 * parameters are indices into the peer list, or -1 for a peer that is not in the list.
 */
export class PeerStates {
  /**
   * Each row has the last receive time, the state flags, the state of acknowledgments and the Status rate. The third
   * number is `awaitedSince + 1` if it is positive, and `-respondedAt` otherwise.
   */
  private readonly cells: number[];
  private readonly rowByPeer: Map<Peer, number> | undefined;
  /** The name of the peer in each row. Created when the first name is learned. */
  private names: (string | undefined)[] | undefined = undefined;

  /** @param isSparse Whether only a few of the peers are expected to send packets. */
  constructor(peers: number, isSparse: boolean) {
    this.cells = isSparse ? [] : new Array<number>(ROW_SIZE * peers).fill(0);
    this.rowByPeer = isSparse ? new Map() : undefined;
  }

  private rowOf(peer: Peer, index: number): number {
    return this.rowByPeer === undefined ? index : (this.rowByPeer.get(peer) ?? -1);
  }

  /** Returns the state flags of a peer, or 0 if no packet has been received from it. */
  bits(peer: Peer, index: number): number {
    const row = this.rowOf(peer, index);
    return row < 0 ? 0 : (this.cells[ROW_SIZE * row + 1] as number);
  }

  /** Returns the last receive time of a peer, in milliseconds. The peer's flags must be nonzero. */
  heardAt(peer: Peer, index: number): number {
    return this.cells[ROW_SIZE * this.rowOf(peer, index)] as number;
  }

  set(peer: Peer, index: number, heardAt: number, bits: number): void {
    const row = this.allocateRow(peer, index);
    this.cells[ROW_SIZE * row] = heardAt;
    this.cells[ROW_SIZE * row + 1] = bits;
  }

  name(peer: Peer, index: number): string | undefined {
    const row = this.rowOf(peer, index);
    return row < 0 ? undefined : this.names?.[row];
  }

  /** Sets the name of a peer. The peer's flags must be nonzero. */
  setName(peer: Peer, index: number, name: string | undefined): void {
    this.names ??= new Array<string | undefined>(this.cells.length / ROW_SIZE);
    this.names[this.rowOf(peer, index)] = name;
  }

  /** Returns the time of the first rumor that was sent to a peer since its last packet, if any. */
  awaitedSince(peer: Peer, index: number): number | undefined {
    const row = this.rowOf(peer, index);
    const cell = row < 0 ? 0 : (this.cells[ROW_SIZE * row + 2] as number);
    return cell <= 0 ? undefined : cell - 1;
  }

  setAwaitedSince(peer: Peer, index: number, time: number): void {
    this.cells[ROW_SIZE * this.allocateRow(peer, index) + 2] = time + 1;
  }

  /** Returns the time at which a peer last responded to a rumor, or 0. The peer must have a row and not be awaited. */
  respondedAt(peer: Peer, index: number): number {
    return 0 - (this.cells[ROW_SIZE * this.rowOf(peer, index) + 2] as number);
  }

  /** Records the response to a rumor, which clears `awaitedSince`. */
  setRespondedAt(peer: Peer, index: number, time: number): void {
    this.cells[ROW_SIZE * this.allocateRow(peer, index) + 2] = 0 - time;
  }

  /** Returns the rate of a peer's unsolicited Statuses, in the encoding of reachability.ts. */
  rate(peer: Peer, index: number): number {
    const row = this.rowOf(peer, index);
    return row < 0 ? 0 : (this.cells[ROW_SIZE * row + 3] as number);
  }

  setRate(peer: Peer, index: number, rate: number): void {
    this.cells[ROW_SIZE * this.allocateRow(peer, index) + 3] = rate;
  }

  private allocateRow(peer: Peer, index: number): number {
    const row = this.rowOf(peer, index);
    if (row >= 0) return row;
    this.rowByPeer?.set(peer, this.cells.length / ROW_SIZE);
    return this.cells.push(...EMPTY_ROW) / ROW_SIZE - 1;
  }

  /** Inserts a row for a peer that was added at `index`. `state` is the result of `remove`, or empty for a new peer. */
  insert(peer: Peer, index: number, state: readonly number[]): void {
    if (this.rowByPeer === undefined) {
      this.cells.splice(ROW_SIZE * index, 0, ...(state.length > 0 ? state : EMPTY_ROW));
      this.names?.splice(index, 0, undefined);
    } else if (state.length > 0) this.cells.splice(ROW_SIZE * this.allocateRow(peer, index), ROW_SIZE, ...state);
  }

  /** Removes a peer's row and returns its state, without the name, for use with `insert`. */
  remove(peer: Peer, index: number): readonly number[] {
    if (this.rowByPeer !== undefined) {
      const row = this.rowOf(peer, index);
      this.clear(peer, index);
      return row < 0 ? [] : this.cells.slice(ROW_SIZE * row, ROW_SIZE * (row + 1));
    }
    this.names?.splice(index, 1);
    return this.cells.splice(ROW_SIZE * index, ROW_SIZE);
  }

  /** Resets the state at `index` after a new peer has taken that position in the list. */
  clear(peer: Peer, index: number): void {
    if (this.name(peer, index) !== undefined) this.setName(peer, index, undefined);
    if (this.rowByPeer === undefined) this.cells.fill(0, ROW_SIZE * index, ROW_SIZE * (index + 1));
    else this.rowByPeer.delete(peer);
  }
}
