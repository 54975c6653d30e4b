import { type Incremental, runToCompletion } from './incremental.js';

/** A graph in its compact form: the neighbors of each node, by place. */
export interface Links {
  readonly nodes: number;
  degree(node: number): number;
  /** The neighbor at a place, 0 to `degree`−1. */
  neighbor(node: number, at: number): number;
  /** The place of a neighbor; −1 for a node that is none. */
  indexOf(node: number, neighbor: number): number;
}

/** Ends of links processed in one step of the work: a ms or two. */
export const ENDS_PER_STEP = 2 ** 16;
/** Nodes processed in one step. */
const NODES_PER_STEP = 2 ** 12;

/** Any graph: the neighbors of all nodes in one array, and where each node's begin. */
export class Adjacency implements Links {
  /** `offsets` has one more entry than there are nodes. */
  constructor(
    private readonly offsets: Uint32Array,
    private readonly neighbors: Uint32Array,
  ) {}

  /** Of links given as two ends each. */
  static *buildIncrementally(nodes: number, ends: ArrayLike<number>): Incremental<Adjacency> {
    const begins = new Uint32Array(nodes + 1);
    for (let at = 0; at < ends.length; at++) begins[(ends[at] as number) + 1]!++;
    for (let node = 0; node < nodes; node++) begins[node + 1]! += begins[node] as number;
    const next = begins.slice(0, nodes);
    const neighbors = new Uint32Array(ends.length);
    for (let at = 0; at < ends.length; at += 2) {
      if (at % ENDS_PER_STEP === 0) yield { made: 'links', count: at / 2 };
      const a = ends[at] as number;
      const b = ends[at + 1] as number;
      neighbors[next[a]!++] = b;
      neighbors[next[b]!++] = a;
    }
    return new Adjacency(begins, neighbors);
  }

  get nodes(): number {
    return this.offsets.length - 1;
  }

  degree(node: number): number {
    return (this.offsets[node + 1] as number) - (this.offsets[node] as number);
  }

  neighbor(node: number, at: number): number {
    return this.neighbors[(this.offsets[node] as number) + at] as number;
  }

  indexOf(node: number, neighbor: number): number {
    const begin = this.offsets[node] as number;
    const end = this.offsets[node + 1] as number;
    for (let at = begin; at < end; at++) if (this.neighbors[at] === neighbor) return at - begin;
    return -1;
  }
}

/** Every node with every other: nothing is stored. */
export class CompleteGraph implements Links {
  constructor(readonly nodes: number) {}

  degree(): number {
    return this.nodes - 1;
  }

  neighbor(node: number, at: number): number {
    return at < node ? at : at + 1;
  }

  indexOf(node: number, neighbor: number): number {
    if (neighbor === node) return -1;
    return neighbor < node ? neighbor : neighbor - 1;
  }
}

export function countLinks(links: Links): number {
  if (links instanceof CompleteGraph) return (links.nodes * (links.nodes - 1)) / 2;
  let ends = 0;
  for (let node = 0; node < links.nodes; node++) ends += links.degree(node);
  return ends / 2;
}

/** The hops from one node to each node over the shortest path; −1 for those that cannot be reached. */
export function distances(links: Links, from: number): Int32Array {
  return runToCompletion(distancesIncrementally(links, from));
}

function* distancesIncrementally(links: Links, from: number): Incremental<Int32Array> {
  const hops = new Int32Array(links.nodes).fill(-1);
  const queue = new Uint32Array(links.nodes);
  hops[from] = 0;
  queue[0] = from;
  for (let read = 0, written = 1; read < written; read++) {
    const node = queue[read] as number;
    const degree = links.degree(node);
    if (read % NODES_PER_STEP === 0) yield { made: 'links', count: read };
    for (let at = 0; at < degree; at++) {
      const next = links.neighbor(node, at);
      if (hops[next] !== -1) continue;
      hops[next] = (hops[node] as number) + 1;
      queue[written++] = next;
    }
  }
  return hops;
}

/** Whether every node can be reached from every other. */
export function* areConnectedIncrementally(links: Links): Incremental<boolean> {
  return links instanceof CompleteGraph || (yield* distancesIncrementally(links, 0)).every((hops) => hops >= 0);
}

/** The same graph as a list of links, for networks that are small enough. */
export function toTopology(links: Links): Topology {
  const edges: (readonly [number, number])[] = [];
  for (let node = 0; node < links.nodes; node++) {
    for (let at = 0; at < links.degree(node); at++) {
      const other = links.neighbor(node, at);
      if (node < other) edges.push([node, other]);
    }
  }
  return { nodes: links.nodes, edges };
}

export function* toLinksIncrementally({ nodes, edges }: Topology): Incremental<Links> {
  const ends = new Uint32Array(2 * edges.length);
  for (const [at, pair] of edges.entries()) ends.set(pair, 2 * at);
  return yield* Adjacency.buildIncrementally(nodes, ends);
}

/** An undirected link between two nodes, lower number first. */
export type Edge = readonly [number, number];

/** A graph as a list of edges. Nodes are numbers, 0 to `nodes`−1. */
export interface Topology {
  readonly nodes: number;
  /** Without loops or repeats. */
  readonly edges: readonly Edge[];
}

/** The edge between two nodes, whichever is named first. */
export function edge(a: number, b: number): Edge {
  return a < b ? [a, b] : [b, a];
}

/** For each node, the nodes that it is linked with, in the order of the edges. */
export function neighbors(topology: Topology): number[][] {
  const lists: number[][] = Array.from({ length: topology.nodes }, () => []);
  for (const [a, b] of topology.edges) {
    lists[a]?.push(b);
    lists[b]?.push(a);
  }
  return lists;
}
