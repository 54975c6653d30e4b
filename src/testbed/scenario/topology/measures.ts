import { Random } from '../../../core/protocol/random.js';
import { CompleteGraph, distances, type Links, neighbors, type Topology } from './links.js';

/** A number, and whether it is that of the graph or comes from a sample of its nodes. */
export interface Measure {
  readonly value: number;
  readonly isExact: boolean;
}

/** The static measures of a graph. */
export interface GraphMeasures {
  readonly nodes: number;
  readonly links: number;
  readonly degree: {
    readonly min: number;
    readonly mean: number;
    readonly max: number;
    /** How many nodes have so many links; by degree, none left out that occurs. */
    readonly distribution: readonly (readonly [degree: number, nodes: number])[];
  };
  /** Parts without a link between them, and the nodes of the largest. */
  readonly components: number;
  readonly largestComponent: number;
  /** Hops between the two nodes that are farthest from each other, of those that reach each other. Not exact: at least so many. */
  readonly diameter: Measure;
  /** The least eccentricity of a node: hops to the node farthest from it. Not exact: at most so many. */
  readonly radius: Measure;
  /** The mean hops from a node to another that it reaches. Not exact: of some nodes. */
  readonly meanDistance: Measure;
  /** The mean over nodes of the share of pairs of neighbors that are linked (Watts and Strogatz 1998). Not exact: of some nodes. */
  readonly clustering: Measure;
}

const MOST_STEPS = 2 ** 25;
/** Of the choice of nodes for a sample: the same graph has the same measures. */
const SEED = 1;

/** Exact where that takes at most `steps` along links, otherwise from as many nodes as these allow: by default about half a second. */
export function measure(links: Links, steps = MOST_STEPS): GraphMeasures {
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

/** The parts without a link between them. */
export function findComponents(links: Links): Pick<GraphMeasures, 'components' | 'largestComponent'> {
  if (links instanceof CompleteGraph) return { components: Math.min(1, links.nodes), largestComponent: links.nodes };
  const seen = new Uint8Array(links.nodes);
  const waiting: number[] = [];
  let count = 0;
  let largest = 0;
  for (let first = 0; first < links.nodes; first++) {
    if (seen[first] === 1) continue;
    count++;
    seen[first] = 1;
    waiting.push(first);
    let size = 0;
    for (let node = waiting.pop(); node !== undefined; node = waiting.pop()) {
      size++;
      for (let at = links.degree(node) - 1; at >= 0; at--) {
        const next = links.neighbor(node, at);
        if (seen[next] === 1) continue;
        seen[next] = 1;
        waiting.push(next);
      }
    }
    largest = Math.max(largest, size);
  }
  return { components: count, largestComponent: largest };
}

type HopMeasures = Pick<GraphMeasures, 'diameter' | 'radius' | 'meanDistance'>;

function completeHopMeasures(nodes: number): HopMeasures {
  const hop = { value: nodes > 1 ? 1 : 0, isExact: true };
  return { diameter: hop, radius: hop, meanDistance: hop };
}

/** From every node where there may be as many sources, otherwise from a sample. */
function measureHops(links: Links, mostSources: number, random: Random): HopMeasures {
  const isExact = links.nodes <= mostSources;
  const { diameter, radius, sum, pairs } = isExact ? searchFromAll(links) : searchFromSome(links, mostSources, random);
  const measured = (value: number): Measure => ({ value, isExact });
  return {
    diameter: measured(diameter),
    radius: measured(links.nodes === 0 ? 0 : radius),
    meanDistance: measured(pairs === 0 ? 0 : sum / pairs),
  };
}

function searchFromAll(links: Links): HopTally {
  const tally = new HopTally();
  for (let first = 0; first < links.nodes; first += WORD) tally.searchFromMany(links, numbersFrom(first, links.nodes));
  return tally;
}

/** By turns from the node farthest from the last source, and from a random one. */
function searchFromSome(links: Links, sources: number, random: Random): HopTally {
  const tally = new HopTally();
  for (let turn = 0, from = 0; turn < sources; turn++) {
    const farthest = tally.searchFromOne(links, from);
    from = turn % 2 === 0 ? farthest : random.below(links.nodes);
  }
  return tally;
}

/** Sources of one search: the bits of a word. */
const WORD = 32;

function numbersFrom(first: number, end: number): number[] {
  return Array.from({ length: Math.min(WORD, end - first) }, (_, at) => first + at);
}

/** What searches have found of the hops from their sources to the nodes that these reach. */
class HopTally {
  diameter = 0;
  radius = Number.POSITIVE_INFINITY;
  sum = 0;
  pairs = 0;

  /** Returns the node that is farthest from the source. */
  searchFromOne(links: Links, source: number): number {
    const hops = distances(links, source);
    let farthest = source;
    for (let node = 0; node < hops.length; node++) {
      if ((hops[node] as number) <= 0) continue;
      this.sum += hops[node] as number;
      this.pairs++;
      if ((hops[node] as number) > (hops[farthest] as number)) farthest = node;
    }
    this.diameter = Math.max(this.diameter, hops[farthest] as number);
    this.radius = Math.min(this.radius, hops[farthest] as number);
    return farthest;
  }

  /**
   * A breadth-first search from up to 32 sources at once, a bit for each (Then et al. 2014, "The more the merrier"): where their ways meet, a link
   * is walked once for all.
   */
  searchFromMany(links: Links, sources: readonly number[]): void {
    let level: Level = { nodes: [...sources], bits: new Int32Array(links.nodes) };
    for (const [bit, source] of sources.entries()) level.bits[source] = 1 << bit;
    const seen = level.bits.slice();
    let spare: Int32Array = new Int32Array(links.nodes);
    for (let hops = 1; ; hops++) {
      const next = stepFrom(links, level, seen, spare);
      if (this.count(next, hops) < sources.length) this.radius = Math.min(this.radius, hops - 1);
      if (next.nodes.length === 0) return;
      [level, spare] = [next, level.bits];
    }
  }

  /** Returns how many sources have reached a node with so many hops. */
  private count({ nodes, bits }: Level, hops: number): number {
    let [pairs, sources] = [0, 0];
    for (const node of nodes) {
      pairs += countBits(bits[node] as number);
      sources |= bits[node] as number;
    }
    this.pairs += pairs;
    this.sum += pairs * hops;
    if (pairs > 0) this.diameter = Math.max(this.diameter, hops);
    return countBits(sources);
  }
}

/** The nodes that sources have reached with the same number of hops, and by node which sources these are. */
interface Level {
  readonly nodes: number[];
  readonly bits: Int32Array;
}

/** The level after one, whose bits are zeros afterward. `seen`: by node, the sources that have reached it. `bits`: zeros, for the new level. */
function stepFrom(links: Links, level: Level, seen: Int32Array, bits: Int32Array): Level {
  const nodes: number[] = [];
  for (const node of level.nodes) {
    for (let at = links.degree(node) - 1; at >= 0; at--) {
      const other = links.neighbor(node, at);
      const fresh = (level.bits[node] as number) & ~(seen[other] as number);
      if (fresh === 0) continue;
      if (bits[other] === 0) nodes.push(other);
      bits[other]! |= fresh;
      seen[other]! |= fresh;
    }
    level.bits[node] = 0;
  }
  return { nodes, bits };
}

/** Of a word of 32 bits, those that are set (Warren, "Hacker's Delight", 5-1). */
function countBits(word: number): number {
  const pairs = (word - ((word >>> 1) & 0x55555555)) | 0;
  const nibbles = (pairs & 0x33333333) + ((pairs >>> 2) & 0x33333333);
  return Math.imul((nibbles + (nibbles >>> 4)) & 0x0f0f0f0f, 0x01010101) >>> 24;
}

/**
 * The mean over nodes of the share of pairs of neighbors that are linked; a node with fewer than two neighbors counts as 0 (Watts and
 * Strogatz 1998). Of nodes drawn at random where all of them would take more than `steps`.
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
    sum += shareLinked(links, sampled, neighbors);
    measured++;
  }
  return { value: measured === 0 ? 0 : sum / measured, isExact };
}

/** `neighbors`: zeros, one for each node, and zeros again afterward. */
function shareLinked(links: Links, node: number, neighbors: Uint8Array): number {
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
 * Two sides of a connected network of at least two nodes, as the side (0 or 1) of each node. Each side is connected in itself: they
 * grow in turn from the first and from the last node, so they are halves where the links allow it.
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
