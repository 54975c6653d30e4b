// SVG diagrams of nodes and links: the propagation tree of a rumor (radial layout) and the map of a network
// (force-directed layout).
import {
  forceCenter,
  forceLink,
  forceManyBody,
  forceSimulation,
  type SimulationLinkDatum,
  type SimulationNodeDatum,
} from 'd3-force';
import { type HierarchyPointLink, type HierarchyPointNode, stratify, tree } from 'd3-hierarchy';
import { escapeMarkup } from '../../../text/escape.js';
import { formatElapsed } from '../../../text/format.js';
import { formatCoordinate, wrapInSvg } from '../format.js';
import { LabelPlacer, labelPositionsAround } from './labels.js';

/** The delivery of a rumor to a node. `from` is undefined for the node that published it. */
export interface Infection {
  readonly node: string;
  readonly from: string | undefined;
  /** Time since the rumor was published, in milliseconds. */
  readonly at: number;
}

/** Maximum number of nodes in a propagation tree. Larger trees are unreadable at this size. */
export const MAX_TREE_NODES = 3_000;
/** Width and height of a diagram. */
const SIZE_PX = 440;
/** Diagrams with more nodes than this have smaller dots and no node names. */
const MAX_LABELED_NODES = 60;

/** A tree node in polar coordinates: `x` is the angle from the top in radians, and `y` is the radius in pixels. */
type TreePoint = HierarchyPointNode<Infection>;

/**
 * Lays out a propagation tree radially, with the origin at the center and one ring per hop.
 *
 * @throws Error if the deliveries do not form a tree.
 */
function layOutInfectionTree(infections: readonly Infection[], radius: number): TreePoint {
  const root = stratify<Infection>()
    .id(({ node }) => node)
    .parentId(({ from }) => from)([...infections]);
  return tree<Infection>()
    .size([2 * Math.PI, radius])
    .separation((a, b) => (a.parent === b.parent ? 1 : 2) / Math.max(1, a.depth))(root);
}

/** Renders the propagation tree of a rumor as SVG. Nodes that received the rumor later are paler. */
export function renderInfectionTree(infections: readonly Infection[]): string {
  const radius = SIZE_PX / 2 - 30;
  const placed = layOutInfectionTree(infections, radius);
  const last = infections.reduce((latest, { at: time }) => Math.max(latest, time), 1);
  const dots = placed.descendants().map((node) => toDot(node, last));
  return renderDiagram(
    'Propagation tree of the rumor',
    renderRings(placed.height, radius),
    linkPaths(placed.links()).join(''),
    dots,
  );
}

/** A node in a diagram. Coordinates are in pixels, relative to the center. */
interface Dot {
  readonly name: string;
  readonly x: number;
  readonly y: number;
  readonly radius: number;
  /** SVG attributes that style the circle. */
  readonly attributes: string;
  readonly tooltip: string;
}

/** Renders dots and links on top of the `background` markup. `links` is SVG path data. */
function renderDiagram(description: string, background: string, links: string, dots: readonly Dot[]): string {
  const placer = new LabelPlacer({ left: -SIZE_PX / 2, right: SIZE_PX / 2, top: -SIZE_PX / 2, bottom: SIZE_PX / 2 });
  const scale = dots.length > MAX_LABELED_NODES ? 0.5 : 1;
  const circles = dots.map(({ x, y, radius, attributes: look, tooltip: words }) => {
    const place = `cx="${formatCoordinate(x)}" cy="${formatCoordinate(y)}" r="${radius * scale}"`;
    return `<circle ${look} ${place}><title>${escapeMarkup(words)}</title></circle>`;
  });
  const names =
    dots.length > MAX_LABELED_NODES
      ? []
      : dots.map(({ name, x, y }) => placer.place(name, 'tick', labelPositionsAround(x, y)));
  const content = `${background}<path class="link" d="${links}"/>${circles.join('')}${names.join('')}`;
  return wrapInSvg(
    SIZE_PX,
    SIZE_PX,
    description,
    `<g transform="translate(${SIZE_PX / 2} ${SIZE_PX / 2})">${content}</g>`,
  );
}

function renderRings(hops: number, radius: number): string {
  return Array.from(
    { length: hops },
    (_, hop) => `<circle class="ring" r="${formatCoordinate((radius * (hop + 1)) / hops)}"/>`,
  ).join('');
}

/** Returns the SVG path data of each tree edge. An edge is a Bézier curve that meets both rings at right angles. */
function linkPaths(links: readonly HierarchyPointLink<Infection>[]): string[] {
  return links.map(({ source, target }) => {
    const middle = (source.y + target.y) / 2;
    const bend = `${pointAt(source.x, middle)},${pointAt(target.x, middle)}`;
    return `M${pointAt(source.x, source.y)}C${bend},${pointAt(target.x, target.y)}`;
  });
}

function pointAt(angle: number, radius: number): string {
  return `${formatCoordinate(radius * Math.sin(angle))},${formatCoordinate(-radius * Math.cos(angle))}`;
}

function toDot({ data, depth, x: angle, y: distance }: TreePoint, last: number): Dot {
  const words =
    data.from === undefined
      ? `${data.node}: origin`
      : `${data.node}: received from ${data.from} after ${formatElapsed(data.at)}, hop ${depth}`;
  const look = `class="${depth === 0 ? 'source' : 'node'}" style="--age:${formatCoordinate((1 - data.at / last) * 100)}%"`;
  const [x, y] = [distance * Math.sin(angle), -distance * Math.cos(angle)];
  return { name: data.node, x, y, radius: depth === 0 ? 6 : 3.5, attributes: look, tooltip: words };
}

/** A node on the network map. */
export interface MapVertex {
  readonly name: string;
  /**
   * Highest latency with which the node received a rumor, in milliseconds. Undefined if the node is missing a rumor or
   * no rumors were published.
   */
  readonly reached: number | undefined;
}

interface PositionedVertex extends SimulationNodeDatum, MapVertex {}

/** Maximum number of nodes on a map. Larger maps are slow to lay out and unreadable. */
export const MAX_MAP_NODES = 400;
const LAYOUT_ITERATIONS = 300;
/** Space between the outermost nodes and the edge of the map. */
const MAP_MARGIN_PX = 30;

/** Renders a network as SVG with a deterministic force-directed layout. Nodes are colored by delivery latency. */
export function renderNetworkMap(nodes: readonly MapVertex[], links: readonly (readonly [number, number])[]): string {
  const placed = layOut(nodes, links);
  const last = nodes.reduce((latest, { reached }) => Math.max(latest, reached ?? 0), 1);
  const place = (at: number): string =>
    `${formatCoordinate(placed[at]?.x ?? 0)},${formatCoordinate(placed[at]?.y ?? 0)}`;
  const lines = links.map(([a, b]) => `M${place(a)}L${place(b)}`).join('');
  const dots = placed.map(({ name, reached, x = 0, y = 0 }): Dot => {
    const words = reached === undefined ? `${name}: not reached` : `${name}: reached after ${formatElapsed(reached)}`;
    const look =
      reached === undefined
        ? 'class="missed"'
        : `class="node" style="--age:${formatCoordinate((1 - reached / last) * 100)}%"`;
    return { name, x, y, radius: 5, attributes: look, tooltip: words };
  });
  return renderDiagram('Network map with nodes colored by delivery time', '', lines, dots);
}

/** Runs the force simulation and scales the resulting positions to fit the diagram. */
function layOut(nodes: readonly MapVertex[], links: readonly (readonly [number, number])[]): PositionedVertex[] {
  const placed: PositionedVertex[] = nodes.map((node) => ({ ...node }));
  const edges: SimulationLinkDatum<PositionedVertex>[] = links.map(([source, target]) => ({ source, target }));
  const simulation = forceSimulation(placed)
    .force('charge', forceManyBody().strength(-60))
    .force('links', forceLink(edges).distance(30));
  simulation.force('center', forceCenter(0, 0)).stop().tick(LAYOUT_ITERATIONS);
  const extent = placed.reduce((max, { x = 0, y = 0 }) => Math.max(max, Math.abs(x), Math.abs(y)), 1);
  const scale = (SIZE_PX / 2 - MAP_MARGIN_PX) / extent;
  return placed.map((node) => ({ ...node, x: (node.x ?? 0) * scale, y: (node.y ?? 0) * scale }));
}
