// Who is linked with whom in an emulated network, by tables of numbers that hold millions of links.
import { Adjacency, CompleteGraph, countLinks, type Links } from '../../scenario/topology/links.js';
import type { Neighbors } from '../engine.js';

/** A link that was cut at least once. */
interface CutLink {
  cuts: number;
  isCut: boolean;
}

/** The changes of a node's links since the network began. */
interface LinkChanges {
  /** Initial neighbors without a link now. */
  readonly removed: Set<number>;
  /** Neighbors linked since. */
  readonly added: number[];
}

/** Limit of nodes in the key of a pair. */
const MOST_NODES = 2 ** 26;

/**
 * The present links of a network: the initial ones, and the changes since. Links that never change cost nothing, and a complete graph is
 * never written out.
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

  /** The initial graph if it is still right for this node; undefined otherwise. */
  unchanged(node: number): Links | undefined {
    return this.changed.has(node) || node >= this.initial.nodes ? undefined : this.initial;
  }

  degree(node: number): number {
    const changes = this.changed.get(node);
    return this.initialDegree(node) + (changes === undefined ? 0 : changes.added.length - changes.removed.size);
  }

  /** The neighbors of a node. Links must not change while they are read. */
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

  /** The two nodes must not be linked. */
  add(a: number, b: number): void {
    this.linkCount = this.count + 1;
    const isBack = this.hadInitially(a, b);
    for (const [node, other] of bothWays(a, b)) {
      if (isBack) this.changesAt(node).removed.delete(other);
      else this.changesAt(node).added.push(other);
    }
    const link = this.cutLinks.get(keyOf(a, b));
    if (link !== undefined) link.isCut = false;
  }

  /** The two nodes must be linked. `isCut`: what is on its way is lost, and nothing passes until they are linked again. */
  remove(a: number, b: number, isCut = true): void {
    this.linkCount = this.count - 1;
    for (const [node, other] of bothWays(a, b)) {
      const { removed, added } = this.changesAt(node);
      const place = added.indexOf(other);
      if (place >= 0) added.splice(place, 1);
      else removed.add(other);
    }
    const link = this.cutLinks.get(keyOf(a, b));
    if (isCut) this.cutLinks.set(keyOf(a, b), { cuts: (link?.cuts ?? 0) + 1, isCut });
  }

  /** Whether the link between two nodes was not cut. Former neighbors may go on sending. */
  carries(from: number, to: number): boolean {
    return this.cutLinks.size === 0 || this.cutLinks.get(keyOf(from, to))?.isCut !== true;
  }

  /** How often the link between them has been cut. */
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
    return placeOf(initial, node, other) >= 0;
  }
}

function bothWays(a: number, b: number): readonly (readonly [number, number])[] {
  return [
    [a, b],
    [b, a],
  ];
}

function placeOf(links: Links, node: number, neighbor: number): number {
  if (links instanceof CompleteGraph || links instanceof Adjacency) return links.indexOf(node, neighbor);
  for (let at = 0; at < links.degree(node); at++) if (links.neighbor(node, at) === neighbor) return at;
  return -1;
}

function keyOf(a: number, b: number): number {
  return a < b ? a * MOST_NODES + b : b * MOST_NODES + a;
}
