import type { Peer, PeerList } from '../protocol/context.js';

/**
 * The list of neighbors: configured ones first, learned ones after them.
 *
 * Invariant: a peer is in the list once; one's own address is never in it.
 */
export class PeerTable {
  /** An array of this node's own, or a view that was handed in and stores nothing, until the first change. */
  protected list: PeerList;
  protected configured: number;
  /** Places by peer, once there are many. */
  private indexes: Map<Peer, number> | undefined = undefined;
  /** The peer of the last `indexOf` or `at`, and its place: within one turn nearly all questions are about the same. */
  private lastSought: Peer | undefined = undefined;
  private lastIndex = -1;

  constructor(configured: PeerList, isSelf: (peer: Peer) => boolean) {
    this.list = isArray(configured) ? [...new Set(configured.filter((peer) => !isSelf(peer)))] : configured;
    this.configured = this.list.length;
  }

  /** Everybody, configured peers first; not to be changed by the caller. */
  get all(): PeerList {
    return this.list;
  }

  get count(): number {
    return this.list.length;
  }

  /** The peer at a place of `all`, from 0. It is remembered: the next questions are mostly about it. */
  at(index: number): Peer {
    this.lastIndex = index;
    return (this.lastSought = this.list.at(index) as Peer);
  }

  get configuredCount(): number {
    return this.configured;
  }

  /** Whether a user has named the peer; everybody counts as named where the user has named nobody. */
  isNamed(peer: Peer): boolean {
    return this.configured === 0 || this.isConfigured(peer);
  }

  has(peer: Peer): boolean {
    return this.indexOf(peer) >= 0;
  }

  isConfigured(peer: Peer): boolean {
    const index = this.indexOf(peer);
    return index >= 0 && index < this.configured;
  }

  /** The list stores nothing: it was handed in like that, and nobody has changed it. */
  protected get isView(): boolean {
    return !isArray(this.list);
  }

  protected indexOf(peer: Peer): number {
    if (peer === this.lastSought) return this.lastIndex;
    this.lastSought = peer;
    return (this.lastIndex = this.findIndex(peer));
  }

  private findIndex(peer: Peer): number {
    const { list } = this;
    if (list.length <= LINEAR_SEARCH_MAX || !isArray(list)) return list.indexOf(peer);
    this.indexes ??= new Map(list.map((each, index) => [each, index]));
    return this.indexes.get(peer) ?? -1;
  }

  /** Called before every change. */
  private writableList(): Peer[] {
    this.lastSought = undefined;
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
    this.list = shorter ?? this.writableList().filter((_, at) => at !== index); // another list: somebody may be walking through this one
    this.lastSought = undefined;
  }

  protected replaceAt(index: number, peer: Peer): void {
    const list = this.writableList();
    this.indexes?.delete(list[index] as Peer);
    this.indexes?.set(peer, index);
    list[index] = peer;
  }
}

/** Peers up to which looking through the list is quicker than a Map, and smaller. */
const LINEAR_SEARCH_MAX = 16;

function isArray(list: PeerList): list is readonly Peer[] {
  return Array.isArray(list);
}

/**
 * What a node knows of the peers that it has heard from, two numbers a row: of a large network this is the most that a node keeps, and
 * objects would take four times as much. Rows are the places in the list of peers, or are dealt out one by one where most of a long list
 * will never be heard. `index`: the place in the list, −1 for none.
 */
export class PeerStates {
  /** Per row: ms at which it was last heard, and the bits. */
  private readonly cells: number[];
  private readonly rowByPeer: Map<Peer, number> | undefined;

  /** `isSparse`: of so many peers few will be heard. */
  constructor(peers: number, isSparse: boolean) {
    this.cells = isSparse ? [] : new Array<number>(2 * peers).fill(0);
    this.rowByPeer = isSparse ? new Map() : undefined;
  }

  private rowOf(peer: Peer, index: number): number {
    return this.rowByPeer === undefined ? index : (this.rowByPeer.get(peer) ?? -1);
  }

  /** What is known of it; 0: it was not heard. */
  bits(peer: Peer, index: number): number {
    const row = this.rowOf(peer, index);
    return row < 0 ? 0 : (this.cells[2 * row + 1] as number);
  }

  /** Ms; of a peer that was heard. */
  heardAt(peer: Peer, index: number): number {
    return this.cells[2 * this.rowOf(peer, index)] as number;
  }

  set(peer: Peer, index: number, heardAt: number, bits: number): void {
    let row = this.rowOf(peer, index);
    if (row < 0) this.rowByPeer?.set(peer, (row = this.cells.length / 2));
    this.cells[2 * row] = heardAt;
    this.cells[2 * row + 1] = bits;
  }

  /** A peer comes into the list at a place; what is known of it goes with it. */
  insert(index: number, state: readonly number[]): void {
    if (this.rowByPeer === undefined) this.cells.splice(2 * index, 0, state[0] ?? 0, state[1] ?? 0);
  }

  /** A peer leaves the list. Returns what is known of it, for `insert`. */
  remove(peer: Peer, index: number): readonly number[] {
    if (this.rowByPeer === undefined) return this.cells.splice(2 * index, 2);
    this.rowByPeer.delete(peer);
    return [];
  }

  /** Another peer takes its place in the list. */
  clear(peer: Peer, index: number): void {
    if (this.rowByPeer === undefined) this.cells[2 * index + 1] = 0;
    else this.rowByPeer.delete(peer);
  }
}
