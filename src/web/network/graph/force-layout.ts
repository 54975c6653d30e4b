// Graph layout in two stages. PivotMDS (Brandes and Pich, "Eigensolver Methods for Progressive Multidimensional Scaling
// of Large Data", 2006) computes the initial positions, and a d3-force simulation refines them. The layout is
// deterministic and runs in a web worker (layout-worker.ts).

import {
  forceLink,
  forceManyBody,
  forceSimulation,
  forceX,
  forceY,
  type Simulation,
  type SimulationLinkDatum,
  type SimulationNodeDatum,
} from 'd3-force';
import { parseLinkKey, type TopologySnapshot } from '../model/changes.js';

/**
 * The d3-force `alpha` (temperature) at which the simulation restarts after the graph changes or a node is pinned. A
 * value of 1 corresponds to a layout from scratch.
 */
const REHEAT_ALPHA = { graph: 0.3, place: 0.1 };

/** The input of the layout algorithm. */
export interface LayoutGraph {
  /** Exclusive upper bound of the node indexes. */
  readonly size: number;
  /** Indexes of the nodes that have not been removed. */
  readonly nodes: Int32Array;
  /** Node indexes of the link endpoints, two entries per link. */
  readonly links: Int32Array;
}

interface PlacedNode extends SimulationNodeDatum {
  x: number;
  y: number;
}

/**
 * Force-directed graph layout in which links attract and nodes repel each other. A node that the user has dragged stays
 * pinned, and a removed node keeps its last position.
 */
export class ForceLayout {
  private readonly nodes: (PlacedNode | undefined)[] = [];
  private readonly simulation: Simulation<PlacedNode, SimulationLinkDatum<PlacedNode>>;
  private readonly linkForce = forceLink<PlacedNode, SimulationLinkDatum<PlacedNode>>().distance(LINK_LENGTH);

  constructor() {
    this.simulation = forceSimulation<PlacedNode>([])
      .alpha(0)
      .alphaDecay(0.04)
      .force('push', forceManyBody().strength(-160).distanceMax(1_500))
      .force('pull', this.linkForce)
      .force('x', forceX(0).strength(0.02))
      .force('y', forceY(0).strength(0.02))
      .stop();
  }

  get isSettled(): boolean {
    return this.simulation.alpha() < this.simulation.alphaMin();
  }

  /** Interleaved x and y coordinates of the nodes, in index order. */
  get positions(): Float32Array<ArrayBuffer> {
    return Float32Array.from(this.nodes.flatMap((node) => [node?.x ?? 0, node?.y ?? 0]));
  }

  set({ size, nodes, links }: LayoutGraph): void {
    this.nodes.length = size;
    const pairs = Array.from(
      { length: links.length / 2 },
      (_, link) => [links[2 * link], links[2 * link + 1]] as [number, number],
    );
    this.placeNew(nodes, findNeighbors(nodes, pairs));
    const placed = (node: number): PlacedNode => this.nodes[node] as PlacedNode;
    this.simulation.nodes(Array.from(nodes, placed));
    this.linkForce.links(pairs.map(([a, b]) => ({ source: placed(a), target: placed(b) })));
    this.reheat(REHEAT_ALPHA.graph);
  }

  /** Advances the simulation by one iteration. */
  tick(): void {
    this.simulation.tick();
  }

  /** Pins a node at the given position. */
  pin(node: number, x: number, y: number): void {
    Object.assign(this.nodes[node] as PlacedNode, { fx: x, fy: y, x, y });
    this.reheat(REHEAT_ALPHA.place);
  }

  private reheat(strength: number): void {
    this.simulation.alpha(Math.max(this.simulation.alpha(), strength));
  }

  /**
   * Assigns initial positions. The first graph is laid out with PivotMDS, and nodes added later start near their
   * neighbors.
   */
  private placeNew(nodes: Int32Array, neighbors: Neighbors): void {
    const isNew = this.nodes.every((node) => node === undefined);
    const positions = isNew
      ? pivotMds(neighbors)
      : neighbors.map((others) => this.positionNear(others.map((at) => nodes[at] as number)));
    for (const [at, [x, y]] of positions.entries())
      this.nodes[nodes[at] as number] ??= { x: x * LINK_LENGTH, y: y * LINK_LENGTH };
  }

  /** Returns a position near the centroid of the given nodes, in multiples of the link length. */
  private positionNear(others: readonly number[]): [number, number] {
    const placed = others.flatMap((node) => this.nodes[node] ?? []);
    const average = (read: (node: PlacedNode) => number): number =>
      placed.reduce((sum, node) => sum + read(node), 0) / (placed.length || 1);
    return [average(({ x }) => x) / LINK_LENGTH + 0.5, average(({ y }) => y) / LINK_LENGTH + 0.5];
  }
}

/** Builds adjacency lists in which each node is identified by its index in `nodes`. */
function findNeighbors(nodes: Int32Array, pairs: readonly (readonly [number, number])[]): Neighbors {
  const indexes = new Map(Array.from(nodes, (node, at) => [node, at]));
  const neighbors = Array.from(nodes, (): number[] => []);
  for (const [one, other] of pairs) {
    const [a, b] = [indexes.get(one) as number, indexes.get(other) as number];
    neighbors[a]?.push(b);
    neighbors[b]?.push(a);
  }
  return neighbors;
}

/** Converts a topology snapshot to the input of the layout algorithm. */
export function toLayoutGraph({ states, links }: TopologySnapshot): LayoutGraph {
  return {
    size: states.length,
    nodes: Int32Array.from(states.flatMap((state, node) => (state === 'removed' ? [] : node))),
    links: Int32Array.from([...links].flatMap(parseLinkKey)),
  };
}

/** Rest length of a link, in layout units. */
export const LINK_LENGTH = 60;

/** Adjacency lists, indexed by node. */
type Neighbors = readonly (readonly number[])[];

type Position = [x: number, y: number];

/** Maximum number of PivotMDS pivots. More pivots barely improve the layout. */
const MAX_PIVOTS = 30;
const POWER_ITERATIONS = 60;

/**
 * Computes positions from hop distances with PivotMDS (Brandes and Pich, 2006), scaled to an average link length of 1.
 * This untangles rings, grids and trees, which a force simulation alone rarely achieves.
 */
function pivotMds(neighbors: Neighbors): Position[] {
  const columns = doubleCenter(distancesToPivots(neighbors));
  const first = principalAxis(columns, []);
  const second = principalAxis(columns, [first]);
  const positions = neighbors.map(
    (_, node): Position => [project(columns, first, node), project(columns, second, node)],
  );
  const length = averageLength(positions, neighbors);
  return orientLayout(positions.map(([x, y]) => [x / length, y / length]));
}

/**
 * Rotates and mirrors a roughly circular layout so that the first node is at the top and the second node is to its
 * right. Wide layouts are returned unchanged.
 */
function orientLayout(positions: Position[]): Position[] {
  const [width, height] = [0, 1].map((axis) =>
    Math.max(...positions.map((position) => Math.abs(position[axis] as number))),
  ) as Position;
  const [[x, y] = [0, 0], second = [0, 0]] = positions;
  const distance = Math.hypot(x, y);
  if (height < 0.9 * width || distance === 0) return positions;
  const [cos, sin] = [-y / distance, -x / distance];
  const rotate = ([x, y]: Position): Position => [x * cos - y * sin, x * sin + y * cos];
  const side = rotate(second)[0] < 0 ? -1 : 1;
  return positions.map((position) => {
    const [x, y] = rotate(position);
    return [side * x, y];
  });
}

/**
 * Returns the hop distance from each pivot to every node. Each new pivot is the node farthest from all previous pivots.
 */
function distancesToPivots(neighbors: Neighbors): Float64Array[] {
  const nearest = new Float64Array(neighbors.length).fill(Number.POSITIVE_INFINITY);
  const columns: Float64Array[] = [];
  for (
    let pivot = 0;
    columns.length < Math.min(MAX_PIVOTS, neighbors.length);
    pivot = nearest.indexOf(Math.max(...nearest))
  ) {
    const distances = distancesFrom(pivot, neighbors);
    columns.push(distances);
    for (const [node, distance] of distances.entries()) nearest[node] = Math.min(nearest[node] as number, distance);
  }
  return columns;
}

/** Returns the hop distance from `start` to every node. Unreachable nodes get the largest distance plus 2. */
function distancesFrom(start: number, neighbors: Neighbors): Float64Array {
  const distances = new Float64Array(neighbors.length).fill(-1);
  distances[start] = 0;
  const queue = [start];
  for (const node of queue)
    for (const next of neighbors[node] as readonly number[])
      if (distances[next] === -1) {
        distances[next] = (distances[node] as number) + 1;
        queue.push(next);
      }
  const farthest = distances[queue.at(-1) as number] as number;
  return distances.map((distance) => (distance === -1 ? farthest + 2 : distance));
}

/** Squares the distances and double-centers the resulting matrix, as in classical multidimensional scaling. */
function doubleCenter(columns: readonly Float64Array[]): Float64Array[] {
  const squares = columns.map((column) => column.map((distance) => distance * distance));
  const pivotMeans = squares.map((column) => average(column));
  const nodeMeans = Float64Array.from(squares[0] ?? [], (_, node) =>
    average(squares.map((column) => column[node] as number)),
  );
  const all = average(pivotMeans);
  return squares.map((column, pivot) =>
    column.map((square, node) => -(square - (pivotMeans[pivot] as number) - (nodeMeans[node] as number) + all) / 2),
  );
}

/** Uses power iteration to find the axis of greatest variance that is orthogonal to the axes in `others`. */
function principalAxis(columns: readonly Float64Array[], others: readonly (readonly number[])[]): number[] {
  let axis = columns.map((_, pivot) => Math.sin(pivot + 1 + others.length));
  for (let iteration = 0; iteration < POWER_ITERATIONS; iteration++) {
    const projections = Float64Array.from(columns[0] ?? [], (_, node) => project(columns, axis, node));
    axis = columns.map((column) => column.reduce((sum, value, node) => sum + value * (projections[node] as number), 0));
    for (const other of others) {
      const shared = dot(axis, other);
      axis = axis.map((value, pivot) => value - shared * (other[pivot] as number));
    }
    const length = Math.sqrt(dot(axis, axis)) || 1;
    axis = axis.map((value) => value / length);
  }
  return axis;
}

function project(columns: readonly Float64Array[], axis: readonly number[], node: number): number {
  return columns.reduce((sum, column, pivot) => sum + (column[node] as number) * (axis[pivot] as number), 0);
}

function averageLength(positions: readonly Position[], neighbors: Neighbors): number {
  const lengths = neighbors.flatMap((others, node) =>
    others.map((other) => {
      const [[x, y], [otherX, otherY]] = [positions[node] as Position, positions[other] as Position];
      return Math.hypot(x - otherX, y - otherY);
    }),
  );
  return average(lengths) || 1;
}

function dot(a: readonly number[], b: readonly number[]): number {
  return a.reduce((sum, value, at) => sum + value * (b[at] as number), 0);
}

function average(values: ArrayLike<number>): number {
  let sum = 0;
  for (let at = 0; at < values.length; at++) sum += values[at] as number;
  return values.length === 0 ? 0 : sum / values.length;
}
