// Graphs that are drawn: each from a seed, connected, and in time and memory for a million nodes.
import type { Random } from '../../../core/protocol/random.js';
import { PairTable } from '../links/pair-table.js';
import { ln } from '../links/quantiles.js';
import type { BuildProgress, Incremental } from './incremental.js';
import { Adjacency, areConnectedIncrementally, CompleteGraph, ENDS_PER_STEP, type Links } from './links.js';

/** Graphs drawn until one is connected: beyond that the parameter is to blame. */
const MOST_DRAWS = 100;

/** Nodes that are linked in one step of the work. */
const NODES_PER_STEP = 2 ** 12;

/**
 * Erdős and Rényi 1959: nodes × mean / 2 links between random pairs. Undefined where none of many draws is connected: below a mean
 * of ln(nodes) links hardly any graph is.
 */
export function* erdosRenyi(nodes: number, mean: number, random: Random): Incremental<Links | undefined> {
  const wanted = Math.round((nodes * mean) / 2);
  return yield* firstConnected(nodes, function* (builder) {
    while (builder.ends.length < 2 * wanted)
      if (builder.add(random.below(nodes), random.below(nodes)) && builder.isPauseDue) yield builder.progress;
  });
}

/** Fills graphs until one is connected; undefined where none of many is. */
function* firstConnected(
  nodes: number,
  fill: (builder: LinksBuilder) => Incremental<void>,
): Incremental<Links | undefined> {
  for (let draws = 0; draws < MOST_DRAWS; draws++) {
    const builder = new LinksBuilder(nodes);
    yield* fill(builder);
    const links = yield* builder.build();
    if (yield* areConnectedIncrementally(links)) return links;
  }
  return undefined;
}

/**
 * Watts and Strogatz 1998: a ring in which each node is linked with its `degree` nearest, and the share `rewired` of the links is led
 * elsewhere. Undefined where none of many draws is connected.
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
        if (random.chance(rewired) || !builder.add(node, (node + step) % nodes)) addAnywhere(builder, node, random);
        if (builder.isPauseDue) yield builder.progress;
      }
    }
  });
}

/** Links a node with another one, unless it is linked with all. */
function addAnywhere(builder: LinksBuilder, node: number, random: Random): void {
  if (builder.degree(node) < builder.nodes - 1) while (!builder.add(node, random.below(builder.nodes)));
}

/** Barabási and Albert 1999: each new node is linked with `links` others, which it prefers by the links that they have. */
export function* barabasiAlbert(nodes: number, links: number, random: Random): Incremental<Links> {
  const builder = new LinksBuilder(nodes);
  for (let a = 0; a <= links; a++) for (let b = 0; b < a; b++) builder.add(a, b);
  for (let node = links + 1; node < nodes; node++) {
    const older = builder.ends.length;
    for (let added = 0; added < links; ) if (builder.add(node, builder.ends[random.below(older)] as number)) added++;
    if (node % NODES_PER_STEP === 0) yield builder.progress;
  }
  return yield* builder.build();
}

/** Rows of `width` nodes, each linked with its four neighbors; the edges meet. */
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
 * Gilbert 1959: each pair of nodes is linked with the same probability, independently. Pairs without a link are skipped over (Batagelj and
 * Brandes 2005), so that it takes time for the links only. Undefined where none of many draws is connected.
 */
export function* gnp(nodes: number, probability: number, random: Random): Incremental<Links | undefined> {
  if (probability >= 1) return new CompleteGraph(nodes);
  const logOfNone = ln(1 - probability);
  return yield* firstConnected(nodes, function* (builder) {
    let other = -1;
    for (let node = 1; node < nodes; ) {
      other += 1 + Math.floor(ln(1 - random.fraction()) / logOfNone);
      while (other >= node && node < nodes) other -= node++;
      if (node < nodes && builder.add(node, other) && builder.isPauseDue) yield builder.progress;
    }
  });
}

interface ClustersOptions {
  /** At least 2, of at least 2 nodes each. */
  readonly count: number;
  /** From each cluster to the next. */
  readonly bridges: number;
  /** Of each node within its cluster, even; in a smaller cluster all are linked with all. */
  readonly links: number;
}

/**
 * Clusters of equally many nodes, to within one, numbered one after another: each a connected random graph, with bridges between random
 * nodes to the next cluster, and from the last to the first.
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
    addCluster(
      builder,
      firstNode(cluster),
      size > links + 1 ? yield* regular(size, links, random) : new CompleteGraph(size),
    );
    yield builder.progress;
  }
  // Two clusters have one border, not two.
  for (let cluster = 0; cluster < (count === 2 ? 1 : count); cluster++) {
    const next = (cluster + 1) % count;
    const draw = (of: number): number => firstNode(of) + random.below(firstNode(of + 1) - firstNode(of));
    for (let built = 0; built < bridges; ) if (builder.add(draw(cluster), draw(next))) built++;
  }
  return yield* builder.build();
}

function addCluster(builder: LinksBuilder, firstNode: number, part: Links): void {
  for (let node = 0; node < part.nodes; node++) {
    for (let at = 0; at < part.degree(node); at++) builder.add(firstNode + node, firstNode + part.neighbor(node, at));
  }
}

/** Draws in vain for one pair after which a graph is begun anew: only tiny ones come to that. */
const MOST_TRIES = 10_000;

/**
 * A connected random graph in which every node has `degree` links (3 ≤ degree < nodes, nodes × degree even), in time and space that
 * grow with the links. Free ends are paired at random (the pairing model, Bollobás 1980); loops and repeats are then undone by
 * swaps with random pairs.
 */
function* pairedGraph(nodes: number, degree: number, random: Random): Incremental<Links> {
  if (degree > (nodes - 1) / 2)
    return yield* complementOf(yield* drawMates(nodes, nodes - 1 - degree, random), nodes, degree);
  for (;;) {
    const links = yield* fromMates(yield* drawMates(nodes, degree, random), nodes, degree);
    if (yield* areConnectedIncrementally(links)) return links;
  }
}

function progressAt(end: number): BuildProgress {
  return { made: 'links', count: end / 2 };
}

/** Each free end's mate. End number e is one of node ⌊e / degree⌋. */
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
    if (at % ENDS_PER_STEP === 0) yield progressAt(at);
    mates[order[at] as number] = order[at + 1] as number;
    mates[order[at + 1] as number] = order[at] as number;
  }
  return mates;
}

/** The numbers below `length` in random order (Fisher and Yates). */
function* shuffled(length: number, random: Random): Incremental<Uint32Array> {
  const order = new Uint32Array(length);
  for (let i = 0; i < length; i++) order[i] = i;
  for (let i = length - 1; i > 0; i--) {
    const j = random.below(i + 1);
    const other = order[j] as number;
    order[j] = order[i] as number;
    order[i] = other;
    if (i % ENDS_PER_STEP === 0) yield progressAt(0);
  }
  return order;
}

/** False if a pair could not be put right. */
function* repair(mates: Uint32Array, degree: number, random: Random): Incremental<boolean> {
  for (let end = 0; end < mates.length; end++) {
    if (end % ENDS_PER_STEP === 0) yield progressAt(end);
    for (let tries = 0; isBad(mates, degree, end); tries++) {
      if (tries === MOST_TRIES) return false;
      swapWith(mates, degree, end, random.below(mates.length));
    }
  }
  return true;
}

/** Its link leads back to its own node, or to where another of that node's links leads. */
function isBad(mates: Uint32Array, degree: number, end: number): boolean {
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

/** Two pairs exchange mates, if that makes two good links. */
function swapWith(mates: Uint32Array, degree: number, end: number, second: number): void {
  const mate = mates[end] as number;
  const secondMate = mates[second] as number;
  if (second === end || second === mate) return;
  pair(mates, end, second);
  pair(mates, mate, secondMate);
  if (!isBad(mates, degree, end) && !isBad(mates, degree, mate)) return;
  pair(mates, end, mate);
  pair(mates, second, secondMate);
}

function pair(mates: Uint32Array, a: number, b: number): void {
  mates[a] = b;
  mates[b] = a;
}

/** Each node has its neighbors in the order of one list of links, so that such a list gives the same graph again. */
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

/** So dense a graph is connected. */
function* complementOf(mates: Uint32Array, nodes: number, degree: number): Incremental<Links> {
  const missing = nodes - 1 - degree;
  const ends = new Uint32Array(nodes * degree);
  for (let node = 0, at = 0; node < nodes; node++) {
    const strangers = new Set<number>();
    for (let end = node * missing; end < (node + 1) * missing; end++)
      strangers.add(Math.floor((mates[end] as number) / missing));
    for (let other = node + 1; other < nodes; other++) {
      if (strangers.has(other)) continue;
      ends[at++] = node;
      ends[at++] = other;
    }
  }
  return yield* Adjacency.buildIncrementally(nodes, ends);
}

/** A connected random graph in which every node has `degree` links (2 ≤ degree < nodes, nodes × degree even). */
export function* regular(nodes: number, degree: number, random: Random): Incremental<Links> {
  // Random pairs of degree 2 fall into several rings; one ring in random order is the connected case.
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

/** Ends of links, two each, without loops or repeats. */
class LinksBuilder {
  readonly ends: number[] = [];
  /** Each link once, its lower end first. A Set ends at 2²⁴. */
  private readonly pairs = new PairTable(0);
  private readonly degrees: Uint32Array;

  constructor(readonly nodes: number) {
    this.degrees = new Uint32Array(nodes);
  }

  /** Returns whether the link is new and none of a node with itself. */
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

  /** Whether so many were added that others may have their turn. To be asked after each that is. */
  get isPauseDue(): boolean {
    return this.ends.length % ENDS_PER_STEP === 0;
  }

  get progress(): BuildProgress {
    return { made: 'links', count: this.ends.length / 2 };
  }

  build(): Incremental<Links> {
    return Adjacency.buildIncrementally(this.nodes, this.ends);
  }
}
