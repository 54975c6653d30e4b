// Computes graph metrics: degrees, connected components, diameter, radius, mean distance and clustering coefficient.
//
// The distance and clustering metrics are exact if they fit in a budget of link traversals. For larger graphs, they are
// estimated from a deterministic sample of nodes.

import { Random } from '../../../core/protocol/random.js';
import { labelComponents } from './components.js';
import { CompleteGraph, distances, type Links, neighbors, type Topology } from './links.js';

/** The value of a graph metric, and whether the value is exact or estimated from a sample of nodes. */
export interface Measure {
  readonly value: number;
  readonly isExact: boolean;
}

/** Structural metrics of a graph. */
export interface GraphMeasures {
  readonly nodes: number;
  readonly links: number;
  readonly degree: {
    readonly min: number;
    readonly mean: number;
    readonly max: number;
    /** Number of nodes with each degree that occurs in the graph, sorted by degree. */
    readonly distribution: readonly (readonly [degree: number, nodes: number])[];
  };
  /** Number of connected components. `largestComponent` is the number of nodes in the largest component. */
  readonly components: number;
  readonly largestComponent: number;
  /** Largest distance in hops between two connected nodes. If the value is estimated, it is a lower bound. */
  readonly diameter: Measure;
  /**
   * Smallest eccentricity of any node. A node's eccentricity is its distance to the farthest node that it can reach. If
   * the value is estimated, it is an upper bound.
   */
  readonly radius: Measure;
  /** Mean distance in hops between two connected nodes. */
  readonly meanDistance: Measure;
  /**
   * Mean local clustering coefficient: the fraction of a node's neighbor pairs that are linked (Watts and Strogatz
   * 1998).
   */
  readonly clustering: Measure;
}

const DEFAULT_MAX_STEPS = 2 ** 25;
/** Fixed seed for sampling nodes, so that the same graph always has the same metrics. */
const SEED = 1;

/**
 * Computes the metrics of a graph.
 *
 * @param steps Budget of link traversals. Metrics that would exceed the budget are estimated from a sample. The default
 *   takes about half a second.
 */
export function measureGraph(links: Links, steps = DEFAULT_MAX_STEPS): GraphMeasures {
  const { nodes } = links;
  const distribution = degreeDistribution(links);
  const ends = distribution.reduce((sum, [degree, count]) => sum + degree * count, 0);
  const random = new Random(SEED);
  return {
    nodes,
    links: ends / 2,
    degree: {
      min: distribution[0]?.[0] ?? 0,
      mean: ends / Math.max(1, nodes),
      max: distribution.at(-1)?.[0] ?? 0,
      distribution,
    },
    ...findComponents(links),
    ...(links instanceof CompleteGraph
      ? completeHopMeasures(nodes)
      : measureHops(links, Math.max(1, Math.floor(steps / (nodes + ends))), random)),
    clustering: clustering(links, steps, random),
  };
}

function degreeDistribution(links: Links): [degree: number, nodes: number][] {
  if (links instanceof CompleteGraph) return [[links.degree(), links.nodes]];
  const counts = new Map<number, number>();
  for (let node = 0; node < links.nodes; node++)
    counts.set(links.degree(node), (counts.get(links.degree(node)) ?? 0) + 1);
  return [...counts].toSorted(([a], [b]) => a - b);
}

/** Returns the number of connected components and the size of the largest component. */
export function findComponents(links: Links): Pick<GraphMeasures, 'components' | 'largestComponent'> {
  if (links instanceof CompleteGraph) return { components: Math.min(1, links.nodes), largestComponent: links.nodes };
  const labels = labelComponents(links.nodes, (node, visit) => {
    for (let at = links.degree(node) - 1; at >= 0; at--) visit(links.neighbor(node, at));
  });
  const sizes = new Int32Array(links.nodes);
  for (const label of labels) sizes[label] = (sizes[label] as number) + 1;
  return {
    components: sizes.filter((size) => size > 0).length,
    largestComponent: sizes.reduce((largest, size) => Math.max(largest, size), 0),
  };
}

type HopMeasures = Pick<GraphMeasures, 'diameter' | 'radius' | 'meanDistance'>;

function completeHopMeasures(nodes: number): HopMeasures {
  const hop = { value: nodes > 1 ? 1 : 0, isExact: true };
  return { diameter: hop, radius: hop, meanDistance: hop };
}

/**
 * Computes the distance metrics with a search from every node, or from a sample if there are more than `maxSources`
 * nodes.
 */
function measureHops(links: Links, maxSources: number, random: Random): HopMeasures {
  const isExact = links.nodes <= maxSources;
  let [diameter, radius, sum, pairs] = [0, Number.POSITIVE_INFINITY, 0, 0];
  for (let round = 0, farthest = 0; round < Math.min(links.nodes, maxSources); round++) {
    // A sample alternates between random nodes and the nodes farthest from them, which tends to find the diameter.
    // The farthest nodes would inflate the mean distance, so they do not count toward it.
    const isPeripheral = !isExact && round % 2 === 1;
    const source = isPeripheral ? farthest : isExact ? round : random.below(links.nodes);
    const hops = distances(links, source);
    farthest = source;
    for (let node = 0; node < hops.length; node++) {
      if ((hops[node] as number) > (hops[farthest] as number)) farthest = node;
      if (isPeripheral || (hops[node] as number) <= 0) continue;
      sum += hops[node] as number;
      pairs++;
    }
    diameter = Math.max(diameter, hops[farthest] as number);
    radius = Math.min(radius, hops[farthest] as number);
  }
  const measured = (value: number): Measure => ({ value, isExact });
  return {
    diameter: measured(diameter),
    radius: measured(links.nodes === 0 ? 0 : radius),
    meanDistance: measured(pairs === 0 ? 0 : sum / pairs),
  };
}

/**
 * Computes the mean local clustering coefficient (Watts and Strogatz 1998). A node with fewer than two neighbors counts
 * as 0. Nodes are sampled at random if visiting all nodes would exceed `steps`.
 */
function clustering(links: Links, steps: number, random: Random): { value: number; isExact: boolean } {
  const { nodes } = links;
  if (links instanceof CompleteGraph) return { value: nodes > 2 ? 1 : 0, isExact: true };
  const neighbors = new Uint8Array(nodes);
  const isExact = stepsOfAll(links) <= steps;
  let [sum, measured, remaining] = [0, 0, steps];
  for (let node = 0; isExact ? node < nodes : remaining > 0; node++) {
    const sampled = isExact ? node : random.below(nodes);
    remaining -= 1 + stepsOf(links, sampled);
    sum += localClustering(links, sampled, neighbors);
    measured++;
  }
  return { value: measured === 0 ? 0 : sum / measured, isExact };
}

/**
 * Returns the fraction of a node's neighbor pairs that are linked. `neighbors` is a zeroed scratch array with one entry
 * per node, and is zeroed again on return.
 */
function localClustering(links: Links, node: number, neighbors: Uint8Array): number {
  const degree = links.degree(node);
  if (degree < 2) return 0;
  for (let at = 0; at < degree; at++) neighbors[links.neighbor(node, at)] = 1;
  let linked = 0;
  for (let at = 0; at < degree; at++) {
    const neighbor = links.neighbor(node, at);
    for (let next = links.degree(neighbor) - 1; next >= 0; next--)
      linked += neighbors[links.neighbor(neighbor, next)] as number;
  }
  for (let at = 0; at < degree; at++) neighbors[links.neighbor(node, at)] = 0;
  return linked / (degree * (degree - 1));
}

function stepsOfAll(links: Links): number {
  let steps = 0;
  for (let node = 0; node < links.nodes; node++) steps += stepsOf(links, node);
  return steps;
}

function stepsOf(links: Links, node: number): number {
  let steps = 0;
  for (let at = links.degree(node) - 1; at >= 0; at--) steps += links.degree(links.neighbor(node, at));
  return steps;
}

/**
 * Splits a connected graph of at least two nodes into two connected parts and returns the part (0 or 1) of each node.
 * The parts grow alternately from the first and the last node, so they have equal sizes if the topology allows it.
 */
export function bisect(topology: Topology): number[] {
  const links = neighbors(topology);
  const sides: (number | undefined)[] = links.map(() => undefined);
  const last = topology.nodes - 1;
  sides[0] = 0;
  sides[last] = 1;
  const borders = [new Set(links[0]), new Set(links[last])] as const;
  for (let side = 0, idle = 0; idle < 2; side = 1 - side) {
    const free = [...(borders[side] as Set<number>)].filter((node) => sides[node] === undefined);
    const next = side === 0 ? Math.min(...free) : Math.max(...free);
    idle = free.length === 0 ? idle + 1 : 0;
    if (free.length === 0) continue;
    sides[next] = side;
    for (const node of links[next] ?? []) borders[side]?.add(node);
  }
  return sides.map((side) => side ?? 0);
}
