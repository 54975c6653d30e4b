// Representations of undirected graphs whose nodes are numbered from 0.
//
// `Links` is a compact, read-only interface for graphs of any size. `Topology` is a plain edge list for small
// graphs.

import { type Incremental, runToCompletion } from './incremental.js';

/** A compact undirected graph that provides indexed access to the neighbors of each node. */
export interface Links {
  readonly nodes: number;
  degree(node: number): number;
  /** Returns the neighbor at index `at`, which ranges from 0 to `degree(node)` − 1. */
  neighbor(node: number, at: number): number;
  /** Returns the index of `neighbor` among the neighbors of `node`, or −1 if the nodes are not linked. */
  indexOf(node: number, neighbor: number): number;
}

/** Number of link endpoints to process between yields, which takes 1 to 2 ms. */
export const LINK_ENDPOINTS_PER_YIELD = 2 ** 16;
/** Number of nodes to process between yields. */
const NODES_PER_STEP = 2 ** 12;

/**
 * A graph in compressed sparse row format: one array with the neighbors of all nodes, and the offset at which each
 * node's neighbors start.
 */
export class Adjacency implements Links {
  /** @param offsets Start index in `neighbors` for each node, followed by the total length of `neighbors`. */
  constructor(
    private readonly offsets: Uint32Array,
    private readonly neighbors: Uint32Array,
  ) {}

  /** Builds a graph from a flat array that contains the two endpoints of each link. */
  static *buildIncrementally(nodes: number, ends: ArrayLike<number>): Incremental<Adjacency> {
    const begins = new Uint32Array(nodes + 1);
    for (let at = 0; at < ends.length; at++) begins[(ends[at] as number) + 1]!++;
    for (let node = 0; node < nodes; node++) begins[node + 1]! += begins[node] as number;
    const next = begins.slice(0, nodes);
    const neighbors = new Uint32Array(ends.length);
    for (let at = 0; at < ends.length; at += 2) {
      if (at % LINK_ENDPOINTS_PER_YIELD === 0) yield { unit: 'links', count: at / 2 };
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

/** A graph in which every node is linked to every other node. It uses constant memory. */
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

/** Returns the shortest-path distance in hops from one node to every node. Unreachable nodes have distance −1. */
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
    if (read % NODES_PER_STEP === 0) yield { unit: 'links', count: read };
    for (let at = 0; at < degree; at++) {
      const next = links.neighbor(node, at);
      if (hops[next] !== -1) continue;
      hops[next] = (hops[node] as number) + 1;
      queue[written++] = next;
    }
  }
  return hops;
}

/** Reports whether the graph is connected. */
export function* isConnectedIncrementally(links: Links): Incremental<boolean> {
  return links instanceof CompleteGraph || (yield* distancesIncrementally(links, 0)).every((hops) => hops >= 0);
}

/** Converts a compact graph into an edge list. Use this only for small graphs. */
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

/** An undirected link between two nodes, with the lower node index first. */
export type Edge = readonly [number, number];

/** A graph represented as an edge list. Nodes are numbered from 0 to `nodes` − 1. */
export interface Topology {
  readonly nodes: number;
  /** The edges, without self-loops or duplicates. */
  readonly edges: readonly Edge[];
}

/** Returns the edge between two nodes, with the endpoints in ascending order. */
export function edge(a: number, b: number): Edge {
  return a < b ? [a, b] : [b, a];
}

/** Returns the adjacency list of each node, with neighbors in edge order. */
export function neighbors(topology: Topology): number[][] {
  const lists: number[][] = Array.from({ length: topology.nodes }, () => []);
  for (const [a, b] of topology.edges) {
    lists[a]?.push(b);
    lists[b]?.push(a);
  }
  return lists;
}

/** The delay and bandwidth of an individual link. */
export interface LinkProperties {
  /** One-way delay, in milliseconds. */
  readonly delay?: number;
  readonly bytesPerSecond?: number;
}

/** A link that has its own delay or bandwidth. */
export interface LinkWithProperties extends LinkProperties {
  readonly ends: readonly [string, string];
}
