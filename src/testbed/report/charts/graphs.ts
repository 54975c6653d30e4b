// Pictures of nodes and links: the tree along which a rumor spread, and the map of a network.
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
  /** ms since publication. */
  readonly at: number;
}

/** More cannot be distinguished in a chart of this size. */
export const MOST_INFECTIONS = 3_000;
/** Pixels. */
const SIDE = 720;
const NAMED = 60;

/** `x` is the angle from the top in radians, `y` the distance from the middle. */
type PlacedNode = HierarchyPointNode<Infection>;

/** Lays out the tree along which a rumor spread: its source in the middle, each hop on a ring around it. Throws where it is no tree. */
export function placeInfections(infections: readonly Infection[], radius: number): PlacedNode {
  const root = stratify<Infection>()
    .id(({ node }) => node)
    .parentId(({ from }) => from)([...infections]);
  return tree<Infection>()
    .size([2 * Math.PI, radius])
    .separation((a, b) => (a.parent === b.parent ? 1 : 2) / Math.max(1, a.depth))(root);
}

/** A chart of the tree along which a rumor spread: later deliveries are paler. */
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

/** A node in a picture, in pixels from its middle. */
interface Dot {
  readonly name: string;
  readonly x: number;
  readonly y: number;
  readonly radius: number;
  /** Attributes of SVG. */
  readonly look: string;
  /** Shown where the reader points. */
  readonly words: string;
}

/** `links`: as path data. Few nodes have their names beside them. */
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

/** For each delivery the path that draws it: it leaves one ring and comes to the next at right angles. */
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

export interface MapNode {
  readonly name: string;
  /** ms until it had everything; undefined: never. */
  readonly reached: number | undefined;
}

interface Placed extends SimulationNodeDatum, MapNode {}

/** Most nodes of a map: more take long to lay out and cannot be distinguished. */
export const MOST_MAPPED = 400;
const STEPS = 300;
/** Pixels. */
const EDGE = 30;

/** A map of the network, laid out by forces between its nodes, each colored by when it was reached. The same network gives the same map. */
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

/** Scaled to the size of the picture. */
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
