// Random graph generators. Each generator is deterministic for a given seed, produces a connected graph, and scales to
// large networks.
import type { Random } from '../../../core/protocol/random.js';
import { PairTable } from '../links/pair-table.js';
import { ln } from '../links/quantiles.js';
import type { BuildProgress, Incremental } from './incremental.js';
import { Adjacency, CompleteGraph, isConnectedIncrementally, LINK_ENDPOINTS_PER_YIELD, type Links } from './links.js';

/**
 * Maximum number of attempts to generate a connected graph. If all attempts fail, the parameters are considered too
 * sparse.
 */
const MAX_ATTEMPTS = 100;

/** Number of nodes to link between yields. */
const NODES_PER_STEP = 2 ** 12;

/**
 * Generates a G(n, M) random graph with nodes × mean / 2 links (Erdős and Rényi 1959). Returns undefined if no attempt
 * produces a connected graph, which is likely if the mean degree is below ln(nodes).
 */
export function* erdosRenyi(nodes: number, mean: number, random: Random): Incremental<Links | undefined> {
  const wanted = Math.round((nodes * mean) / 2);
  return yield* firstConnected(nodes, function* (builder) {
    while (builder.ends.length < 2 * wanted)
      if (builder.add(random.below(nodes), random.below(nodes)) && builder.shouldYield) yield builder.progress;
  });
}

/** Generates graphs with `fill` until one is connected. Returns undefined after `MAX_ATTEMPTS` failures. */
function* firstConnected(
  nodes: number,
  fill: (builder: LinksBuilder) => Incremental<void>,
): Incremental<Links | undefined> {
  for (let draws = 0; draws < MAX_ATTEMPTS; draws++) {
    const builder = new LinksBuilder(nodes);
    yield* fill(builder);
    const links = yield* builder.build();
    if (yield* isConnectedIncrementally(links)) return links;
  }
  return undefined;
}

/**
 * Generates a small-world graph (Watts and Strogatz 1998): a ring in which each node is linked to its `degree` nearest
 * nodes, and each link is rewired with probability `rewired`. Returns undefined if no attempt produces a connected
 * graph.
 */
export function* wattsStrogatz(
  nodes: number,
  degree: number,
  rewired: number,
  random: Random,
): Incremental<Links | undefined> {
  return yield* firstConnected(nodes, function* (builder) {
    for (let step = 1; step <= degree / 2; step++) {
      for (let node = 0; node < nodes; node++) {
        if (random.chance(rewired) || !builder.add(node, (node + step) % nodes)) addRandomLink(builder, node, random);
        if (builder.shouldYield) yield builder.progress;
      }
    }
  });
}

/** Links a node to a random non-neighbor, unless the node is already linked to all other nodes. */
function addRandomLink(builder: LinksBuilder, node: number, random: Random): void {
  if (builder.degree(node) < builder.nodes - 1) while (!builder.add(node, random.below(builder.nodes)));
}

/**
 * Generates a preferential attachment graph (Barabási and Albert 1999). Each new node links to `links` existing nodes,
 * chosen with probability proportional to their degree.
 */
export function* barabasiAlbert(nodes: number, links: number, random: Random): Incremental<Links> {
  const builder = new LinksBuilder(nodes);
  for (let a = 0; a <= links; a++)
    for (let b = 0; b < a; b++) if (builder.add(a, b) && builder.shouldYield) yield builder.progress;
  for (let node = links + 1; node < nodes; node++) {
    const older = builder.ends.length;
    for (let added = 0; added < links;) if (builder.add(node, builder.ends[random.below(older)] as number)) added++;
    if (node % Math.ceil(NODES_PER_STEP / links) === 0) yield builder.progress;
  }
  return yield* builder.build();
}

/** Generates a grid with `width` nodes per row that wraps around at the edges. */
export function* torus(nodes: number, width: number): Incremental<Links> {
  const builder = new LinksBuilder(nodes);
  for (let node = 0; node < nodes; node++) {
    const row = node - (node % width);
    builder.add(node, row + ((node + 1) % width));
    builder.add(node, (node + width) % nodes);
    if (node % NODES_PER_STEP === 0) yield builder.progress;
  }
  return yield* builder.build();
}

/**
 * Generates a G(n, p) random graph, in which each pair of nodes is linked independently (Gilbert 1959). Unlinked pairs
 * are skipped, so the running time is proportional to the number of links (Batagelj and Brandes 2005). Returns
 * undefined if no attempt produces a connected graph.
 */
export function* gnp(nodes: number, probability: number, random: Random): Incremental<Links | undefined> {
  if (probability >= 1) return new CompleteGraph(nodes);
  const logOfNone = ln(1 - Math.max(probability, Number.EPSILON)); // A smaller probability would give ln(1) = 0.
  return yield* firstConnected(nodes, function* (builder) {
    let other = -1;
    for (let node = 1; node < nodes;) {
      other += 1 + Math.floor(ln(1 - random.fraction()) / logOfNone);
      while (other >= node && node < nodes) other -= node++;
      if (node < nodes && builder.add(node, other) && builder.shouldYield) yield builder.progress;
    }
  });
}

interface ClustersOptions {
  /** Number of clusters. There must be at least 2 clusters, with at least 2 nodes each. */
  readonly count: number;
  /** Number of links from each cluster to the next cluster. */
  readonly bridges: number;
  /**
   * Number of links per node within a cluster, which must be even. A cluster that is too small for this degree is a
   * complete graph.
   */
  readonly links: number;
}

/**
 * Generates a ring of clusters. Each cluster is a connected random graph of consecutively numbered nodes, and cluster
 * sizes differ by at most one. Bridges link random nodes of each cluster to random nodes of the next cluster.
 */
export function* clusters(
  nodes: number,
  { count, bridges, links }: ClustersOptions,
  random: Random,
): Incremental<Links> {
  const builder = new LinksBuilder(nodes);
  const firstNode = (cluster: number): number => Math.floor((cluster * nodes) / count);
  for (let cluster = 0; cluster < count; cluster++) {
    const size = firstNode(cluster + 1) - firstNode(cluster);
    yield* addCluster(
      builder,
      firstNode(cluster),
      size > links + 1 ? yield* regular(size, links, random) : new CompleteGraph(size),
    );
    yield builder.progress;
  }
  // With only two clusters, the ring would bridge the same pair twice.
  for (let cluster = 0; cluster < (count === 2 ? 1 : count); cluster++) {
    const next = (cluster + 1) % count;
    const draw = (of: number): number => firstNode(of) + random.below(firstNode(of + 1) - firstNode(of));
    for (let built = 0, draws = 1; built < bridges; draws++) {
      if (builder.add(draw(cluster), draw(next))) built++;
      if (draws % LINK_ENDPOINTS_PER_YIELD === 0) yield builder.progress;
    }
  }
  return yield* builder.build();
}

function* addCluster(builder: LinksBuilder, firstNode: number, part: Links): Incremental<void> {
  for (let node = 0; node < part.nodes; node++) {
    for (let at = 0; at < part.degree(node); at++)
      if (builder.add(firstNode + node, firstNode + part.neighbor(node, at)) && builder.shouldYield)
        yield builder.progress;
  }
}

/**
 * Maximum number of random swaps to try when removing one self-loop or duplicate link. At the limit, graph generation
 * starts over. Only very small graphs reach this limit.
 */
const MAX_SWAP_ATTEMPTS = 10_000;

/**
 * Generates a connected random regular graph with the pairing model (Bollobás 1980), in time and memory proportional to
 * the number of links. Half-edges are paired at random, and then self-loops and duplicate links are removed by random
 * swaps. Requires 3 ≤ degree < nodes, and nodes × degree must be even.
 */
function* pairedGraph(nodes: number, degree: number, random: Random): Incremental<Links> {
  if (degree > (nodes - 1) / 2)
    return yield* complementOf(yield* drawMates(nodes, nodes - 1 - degree, random), nodes, degree);
  for (;;) {
    const links = yield* fromMates(yield* drawMates(nodes, degree, random), nodes, degree);
    if (yield* isConnectedIncrementally(links)) return links;
  }
}

function progressAt(end: number): BuildProgress {
  return { unit: 'links', count: end / 2 };
}

/**
 * Returns the partner of each half-edge in a random pairing without self-loops or duplicate links. Half-edge e belongs
 * to node ⌊e / degree⌋.
 */
function* drawMates(nodes: number, degree: number, random: Random): Incremental<Uint32Array> {
  for (;;) {
    const mates = yield* pairUp(nodes * degree, random);
    if (yield* repair(mates, degree, random)) return mates;
  }
}

function* pairUp(ends: number, random: Random): Incremental<Uint32Array> {
  const order = yield* shuffled(ends, random);
  const mates = new Uint32Array(ends);
  for (let at = 0; at + 1 < ends; at += 2) {
    if (at % LINK_ENDPOINTS_PER_YIELD === 0) yield progressAt(at);
    mates[order[at] as number] = order[at + 1] as number;
    mates[order[at + 1] as number] = order[at] as number;
  }
  return mates;
}

/** Returns a random permutation of the integers from 0 to `length` − 1 (Fisher-Yates shuffle). */
function* shuffled(length: number, random: Random): Incremental<Uint32Array> {
  const order = new Uint32Array(length);
  for (let i = 0; i < length; i++) order[i] = i;
  for (let i = length - 1; i > 0; i--) {
    const j = random.below(i + 1);
    const other = order[j] as number;
    order[j] = order[i] as number;
    order[i] = other;
    if (i % LINK_ENDPOINTS_PER_YIELD === 0) yield progressAt(0);
  }
  return order;
}

/**
 * Removes self-loops and duplicate links from a pairing with random swaps. Returns false if a link cannot be repaired.
 */
function* repair(mates: Uint32Array, degree: number, random: Random): Incremental<boolean> {
  const endsPerYield = Math.ceil(LINK_ENDPOINTS_PER_YIELD / degree); // Checking one half-edge scans the whole node.
  for (let end = 0; end < mates.length; end++) {
    if (end % endsPerYield === 0) yield progressAt(end);
    for (let tries = 0; isLoopOrDuplicate(mates, degree, end); tries++) {
      if (tries === MAX_SWAP_ATTEMPTS) return false;
      swapWith(mates, degree, end, random.below(mates.length));
    }
  }
  return true;
}

/** Reports whether a half-edge is part of a self-loop or a duplicate link. */
function isLoopOrDuplicate(mates: Uint32Array, degree: number, end: number): boolean {
  const node = Math.floor(end / degree);
  const other = Math.floor((mates[end] as number) / degree);
  return node === other || linksBetween(mates, degree, node, other) > 1;
}

function linksBetween(mates: Uint32Array, degree: number, node: number, other: number): number {
  let links = 0;
  for (let end = node * degree; end < (node + 1) * degree; end++)
    if (Math.floor((mates[end] as number) / degree) === other) links++;
  return links;
}

/**
 * Rewires two links, A-B and C-D, into A-C and B-D. Does nothing if either new link would be a self-loop or a
 * duplicate. `end` and `second` are the half-edges at A and C.
 */
function swapWith(mates: Uint32Array, degree: number, end: number, second: number): void {
  const mate = mates[end] as number;
  const secondMate = mates[second] as number;
  if (second === end || second === mate) return;
  pair(mates, end, second);
  pair(mates, mate, secondMate);
  if (!isLoopOrDuplicate(mates, degree, end) && !isLoopOrDuplicate(mates, degree, mate)) return;
  pair(mates, end, mate);
  pair(mates, second, secondMate);
}

function pair(mates: Uint32Array, a: number, b: number): void {
  mates[a] = b;
  mates[b] = a;
}

/**
 * Builds a graph from a pairing of half-edges. The neighbors of each node are in edge list order, so converting the
 * graph to an edge list and back preserves their order.
 */
function* fromMates(mates: Uint32Array, nodes: number, degree: number): Incremental<Links> {
  const ends = new Uint32Array(mates.length);
  let count = 0;
  for (let end = 0; end < mates.length; end++) {
    const mate = mates[end] as number;
    if (mate < end) continue;
    ends[count++] = Math.floor(end / degree);
    ends[count++] = Math.floor(mate / degree);
  }
  return yield* Adjacency.buildIncrementally(nodes, ends);
}

/**
 * Builds the complement of a sparse graph, which is given as a pairing of half-edges. The complement is dense enough
 * that it is always connected.
 */
function* complementOf(mates: Uint32Array, nodes: number, degree: number): Incremental<Links> {
  const missing = nodes - 1 - degree;
  const ends = new Uint32Array(nodes * degree);
  for (let node = 0, at = 0; node < nodes; node++) {
    yield progressAt(at);
    const nonNeighbors = new Set<number>();
    for (let end = node * missing; end < (node + 1) * missing; end++)
      nonNeighbors.add(Math.floor((mates[end] as number) / missing));
    for (let other = node + 1; other < nodes; other++) {
      if (nonNeighbors.has(other)) continue;
      ends[at++] = node;
      ends[at++] = other;
    }
  }
  return yield* Adjacency.buildIncrementally(nodes, ends);
}

/**
 * Generates a connected random graph in which every node has `degree` links. Requires 2 ≤ degree < nodes, and nodes ×
 * degree must be even.
 */
export function* regular(nodes: number, degree: number, random: Random): Incremental<Links> {
  // A random pairing of degree 2 usually forms several cycles. The only connected 2-regular graph is a single ring.
  return yield* degree === 2 ? shuffledRing(nodes, random) : pairedGraph(nodes, degree, random);
}

function* shuffledRing(nodes: number, random: Random): Incremental<Links> {
  const order = yield* shuffled(nodes, random);
  const ends = new Uint32Array(2 * nodes);
  for (let at = 0; at < nodes; at++) {
    ends[2 * at] = order[at] as number;
    ends[2 * at + 1] = order[(at + 1) % nodes] as number;
  }
  return yield* Adjacency.buildIncrementally(nodes, ends);
}

/** Collects the links of a graph and rejects self-loops and duplicates. */
class LinksBuilder {
  readonly ends: number[] = [];
  /**
   * The links added so far, with the lower endpoint first. A `Set` is not used because it is limited to 2²⁴ entries.
   */
  private readonly pairs = new PairTable(0);
  private readonly degrees: Uint32Array;

  constructor(readonly nodes: number) {
    this.degrees = new Uint32Array(nodes);
  }

  /** Adds a link and returns true, or returns false if the link is a self-loop or a duplicate. */
  add(a: number, b: number): boolean {
    if (a === b) return false;
    const before = this.pairs.size;
    if (a < b) this.pairs.offsetOf(a, b);
    else this.pairs.offsetOf(b, a);
    if (this.pairs.size === before) return false;
    this.ends.push(a, b);
    this.degrees[a]!++;
    this.degrees[b]!++;
    return true;
  }

  degree(node: number): number {
    return this.degrees[node] as number;
  }

  /** Whether enough links have been added that the caller should yield. Check this after each successful `add`. */
  get shouldYield(): boolean {
    return this.ends.length % LINK_ENDPOINTS_PER_YIELD === 0;
  }

  get progress(): BuildProgress {
    return { unit: 'links', count: this.ends.length / 2 };
  }

  build(): Incremental<Links> {
    return Adjacency.buildIncrementally(this.nodes, this.ends);
  }
}
