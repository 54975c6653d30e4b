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
import { formatNumber } from '../../../core/format.js';
import { coordinate, escapeMarkup, svgPicture } from '../format.js';
import { LabelPlacer, placesAround } from './labels.js';

/** The delivery of a rumor to a node. `from` is undefined for the node that published it. */
export interface Infection {
  readonly node: string;
  readonly from: string | undefined;
  /** Time since the rumor was published, in milliseconds. */
  readonly at: number;
}

/** Maximum number of nodes in a propagation tree. Larger trees are unreadable at this size. */
export const MOST_INFECTIONS = 3_000;
/** Width and height of a diagram. */
const SIDE = 720;
/** Node names are drawn only in diagrams with at most this many nodes. */
const NAMED = 60;

/** A tree node in polar coordinates: `x` is the angle from the top in radians, and `y` is the radius in pixels. */
type PlacedNode = HierarchyPointNode<Infection>;

/**
 * Lays out a propagation tree radially, with the origin at the center and one ring per hop.
 *
 * @throws Error if the deliveries do not form a tree.
 */
export function placeInfections(infections: readonly Infection[], radius: number): PlacedNode {
  const root = stratify<Infection>()
    .id(({ node }) => node)
    .parentId(({ from }) => from)([...infections]);
  return tree<Infection>()
    .size([2 * Math.PI, radius])
    .separation((a, b) => (a.parent === b.parent ? 1 : 2) / Math.max(1, a.depth))(root);
}

/** Renders the propagation tree of a rumor as SVG. Nodes that received the rumor later are paler. */
export function infectionTree(infections: readonly Infection[]): string {
  const radius = SIDE / 2 - 46;
  const placed = placeInfections(infections, radius);
  const last = infections.reduce((latest, { at: time }) => Math.max(latest, time), 1);
  const dots = placed.descendants().map((node) => toDot(node, last));
  return picture(
    'Propagation tree of the rumor',
    rings(placed.height, radius),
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
  readonly look: string;
  readonly words: string;
}

/** Renders dots and links on top of the `background` markup. `links` is SVG path data. */
function picture(about: string, ground: string, links: string, dots: readonly Dot[]): string {
  const placer = new LabelPlacer({ left: -SIDE / 2, right: SIDE / 2, top: -SIDE / 2, bottom: SIDE / 2 });
  const circles = dots.map(({ x, y, radius, look, words }) => {
    const place = `cx="${coordinate(x)}" cy="${coordinate(y)}" r="${radius}"`;
    return `<circle ${look} ${place}><title>${escapeMarkup(words)}</title></circle>`;
  });
  const names = dots.length > NAMED ? [] : dots.map(({ name, x, y }) => placer.place(name, 'tick', placesAround(x, y)));
  const content = `${ground}<path class="way" d="${links}"/>${circles.join('')}${names.join('')}`;
  return svgPicture(SIDE, SIDE, about, `<g transform="translate(${SIDE / 2} ${SIDE / 2})">${content}</g>`);
}

function rings(hops: number, radius: number): string {
  return Array.from(
    { length: hops },
    (_, hop) => `<circle class="ring" r="${coordinate((radius * (hop + 1)) / hops)}"/>`,
  ).join('');
}

/** Returns the SVG path data of each tree edge. An edge is a Bézier curve that meets both rings at right angles. */
export function linkPaths(links: readonly HierarchyPointLink<Infection>[]): string[] {
  return links.map(({ source, target }) => {
    const middle = (source.y + target.y) / 2;
    const bend = `${pointAt(source.x, middle)},${pointAt(target.x, middle)}`;
    return `M${pointAt(source.x, source.y)}C${bend},${pointAt(target.x, target.y)}`;
  });
}

function pointAt(angle: number, radius: number): string {
  return `${coordinate(radius * Math.sin(angle))},${coordinate(-radius * Math.cos(angle))}`;
}

function toDot({ data, depth, x: angle, y: distance }: PlacedNode, last: number): Dot {
  const words =
    data.from === undefined
      ? `${data.node}: origin`
      : `${data.node}: received from ${data.from} after ${formatNumber(data.at)} ms, hop ${depth}`;
  const look = `class="${depth === 0 ? 'source' : 'node'}" style="--age:${coordinate((1 - data.at / last) * 100)}%"`;
  const [x, y] = [distance * Math.sin(angle), -distance * Math.cos(angle)];
  return { name: data.node, x, y, radius: depth === 0 ? 6 : 3.5, look, words };
}

/** A node on the network map. */
export interface MapNode {
  readonly name: string;
  /**
   * Highest latency with which the node received a rumor, in milliseconds. Undefined if the node is missing a rumor or
   * no rumors were published.
   */
  readonly reached: number | undefined;
}

interface Placed extends SimulationNodeDatum, MapNode {}

/** Maximum number of nodes on a map. Larger maps are slow to lay out and unreadable. */
export const MOST_MAPPED = 400;
const STEPS = 300;
/** Space between the outermost nodes and the edge of the map. */
const EDGE = 30;

/** Renders a network as SVG with a deterministic force-directed layout. Nodes are colored by delivery latency. */
export function networkMap(nodes: readonly MapNode[], links: readonly (readonly [number, number])[]): string {
  const placed = layOut(nodes, links);
  const last = nodes.reduce((latest, { reached }) => Math.max(latest, reached ?? 0), 1);
  const place = (at: number): string => `${coordinate(placed[at]?.x ?? 0)},${coordinate(placed[at]?.y ?? 0)}`;
  const lines = links.map(([a, b]) => `M${place(a)}L${place(b)}`).join('');
  const dots = placed.map(({ name, reached, x = 0, y = 0 }): Dot => {
    const words = reached === undefined ? `${name}: not reached` : `${name}: reached after ${formatNumber(reached)} ms`;
    const look =
      reached === undefined
        ? 'class="missed"'
        : `class="node" style="--age:${coordinate((1 - reached / last) * 100)}%"`;
    return { name, x, y, radius: 5, look, words };
  });
  return picture('Network map with nodes colored by delivery time', '', lines, dots);
}

/** Runs the force simulation and scales the resulting positions to fit the diagram. */
function layOut(nodes: readonly MapNode[], links: readonly (readonly [number, number])[]): Placed[] {
  const placed: Placed[] = nodes.map((node) => ({ ...node }));
  const ties: SimulationLinkDatum<Placed>[] = links.map(([source, target]) => ({ source, target }));
  const simulation = forceSimulation(placed)
    .force('charge', forceManyBody().strength(-60))
    .force('links', forceLink(ties).distance(30));
  simulation.force('center', forceCenter(0, 0)).stop().tick(STEPS);
  const reach = placed.reduce((most, { x = 0, y = 0 }) => Math.max(most, Math.abs(x), Math.abs(y)), 1);
  const scale = (SIDE / 2 - EDGE) / reach;
  return placed.map((node) => ({ ...node, x: (node.x ?? 0) * scale, y: (node.y ?? 0) * scale }));
}
