// The links of an emulated network, stored as an immutable initial graph plus per-node changes. This representation
// scales to millions of links.
import { Adjacency, CompleteGraph, countLinks, type Links } from '../../scenario/topology/links.js';
import type { Neighbors } from '../engine.js';

/** A link that has been cut at least once. */
interface CutLink {
  cuts: number;
  isCut: boolean;
}

/** The changes to a node's links since the network started. */
interface LinkChanges {
  /** Initial neighbors that are no longer linked. */
  readonly removed: Set<number>;
  /** Current neighbors that were not in the initial graph. */
  readonly added: number[];
}

/** Multiplier used to pack two node indexes into one numeric key. It also limits the number of nodes. */
const MAX_NODES = 2 ** 26;

/**
 * The current links of an emulated network: the initial graph plus later changes. Unchanged links use no extra memory,
 * and a complete graph is never materialized.
 */
export class LinkTable {
  private readonly changed = new Map<number, LinkChanges>();
  private readonly cutLinks = new Map<number, CutLink>();
  private nodeCount: number;
  private linkCount: number | undefined;

  constructor(private readonly initial: Links) {
    this.nodeCount = initial.nodes;
  }

  get nodes(): number {
    return this.nodeCount;
  }

  get count(): number {
    return (this.linkCount ??= countLinks(this.initial));
  }

  /** Whether any link has ever been cut. */
  get hasCuts(): boolean {
    return this.cutLinks.size > 0;
  }

  /** Returns the initial graph if it still describes this node's links, and undefined otherwise. */
  unchanged(node: number): Links | undefined {
    return this.changed.has(node) || node >= this.initial.nodes ? undefined : this.initial;
  }

  degree(node: number): number {
    const changes = this.changed.get(node);
    return this.initialDegree(node) + (changes === undefined ? 0 : changes.added.length - changes.removed.size);
  }

  /** Returns a live view of a node's neighbors. Links must not change during iteration. */
  of(node: number): Neighbors {
    return { size: this.degree(node), [Symbol.iterator]: () => this.walk(node) };
  }

  has(a: number, b: number): boolean {
    const changes = this.changed.get(a);
    if (changes === undefined) return this.hadInitially(a, b);
    return changes.added.includes(b) || (!changes.removed.has(b) && this.hadInitially(a, b));
  }

  /** Adds a node without links. */
  addNode(): void {
    this.nodeCount++;
  }

  /** Adds a link. The two nodes must not be linked already. */
  add(a: number, b: number): void {
    this.linkCount = this.count + 1;
    const isRestored = this.hadInitially(a, b);
    for (const [node, other] of bothWays(a, b)) {
      if (isRestored) this.changesAt(node).removed.delete(other);
      else this.changesAt(node).added.push(other);
    }
    const link = this.cutLinks.get(keyOf(a, b));
    if (link !== undefined) link.isCut = false;
  }

  /**
   * Removes an existing link. If `isCut` is true, datagrams in flight are lost and no datagram passes until the nodes
   * are linked again.
   */
  remove(a: number, b: number, isCut = true): void {
    this.linkCount = this.count - 1;
    for (const [node, other] of bothWays(a, b)) {
      const { removed, added } = this.changesAt(node);
      const position = added.indexOf(other);
      if (position >= 0) added.splice(position, 1);
      else removed.add(other);
    }
    const link = this.cutLinks.get(keyOf(a, b));
    if (isCut) this.cutLinks.set(keyOf(a, b), { cuts: (link?.cuts ?? 0) + 1, isCut });
  }

  /**
   * Returns whether datagrams can pass between two nodes. Only a link that was cut blocks datagrams. If a link was
   * removed without being cut, the nodes can still reach each other.
   */
  carries(from: number, to: number): boolean {
    return this.cutLinks.size === 0 || this.cutLinks.get(keyOf(from, to))?.isCut !== true;
  }

  /** Returns the number of times that the link between two nodes has been cut. */
  cutsOf(a: number, b: number): number {
    return this.cutLinks.size === 0 ? 0 : (this.cutLinks.get(keyOf(a, b))?.cuts ?? 0);
  }

  private *walk(node: number): Iterator<number> {
    const changes = this.changed.get(node);
    for (let at = 0; at < this.initialDegree(node); at++) {
      const other = this.initial.neighbor(node, at);
      if (changes === undefined || !changes.removed.has(other)) yield other;
    }
    if (changes !== undefined) yield* changes.added;
  }

  private changesAt(node: number): LinkChanges {
    let changes = this.changed.get(node);
    if (changes === undefined) this.changed.set(node, (changes = { removed: new Set(), added: [] }));
    return changes;
  }

  private initialDegree(node: number): number {
    return node < this.initial.nodes ? this.initial.degree(node) : 0;
  }

  private hadInitially(a: number, b: number): boolean {
    const { initial } = this;
    if (a >= initial.nodes || b >= initial.nodes) return false;
    const [node, other] = initial.degree(a) <= initial.degree(b) ? [a, b] : [b, a];
    return findNeighborPosition(initial, node, other) >= 0;
  }
}

function bothWays(a: number, b: number): readonly (readonly [number, number])[] {
  return [
    [a, b],
    [b, a],
  ];
}

function findNeighborPosition(links: Links, node: number, neighbor: number): number {
  if (links instanceof CompleteGraph || links instanceof Adjacency) return links.indexOf(node, neighbor);
  for (let at = 0; at < links.degree(node); at++) if (links.neighbor(node, at) === neighbor) return at;
  return -1;
}

function keyOf(a: number, b: number): number {
  return a < b ? a * MAX_NODES + b : b * MAX_NODES + a;
}
