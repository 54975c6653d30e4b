// Tests the geometry and stability of the force-directed graph layout.

import { describe, expect, test } from 'vitest';
import { ForceLayout, type Graph } from '../../src/web/network/graph/force-layout.js';

type Place = readonly [x: number, y: number];
type Link = readonly [a: number, b: number];

const graph = (
  size: number,
  links: readonly Link[],
  nodes = Array.from({ length: size }, (_, node) => node),
): Graph => ({
  size,
  nodes: Int32Array.from(nodes),
  links: Int32Array.from(links.flat()),
});

const ring = (size: number): Link[] => Array.from({ length: size }, (_, node) => [node, (node + 1) % size]);

function grid(side: number): Link[] {
  const cells = Array.from({ length: side * side }, (_, node) => node);
  return cells.flatMap((node): Link[] => [
    ...((node + 1) % side === 0 ? [] : [[node, node + 1] as const]),
    ...(node + side < side * side ? [[node, node + side] as const] : []),
  ]);
}

function rest(layout: ForceLayout): Place[] {
  while (!layout.isResting) layout.tick();
  const { places } = layout;
  return Array.from({ length: places.length / 2 }, (_, node) => [
    places[2 * node] as number,
    places[2 * node + 1] as number,
  ]);
}

function placesOf(of: Graph): Place[] {
  const layout = new ForceLayout();
  layout.set(of);
  return rest(layout);
}

/** Returns a cross product whose sign indicates whether the path from a through b to c turns left or right. */
const turn = ([ax, ay]: Place, [bx, by]: Place, [cx, cy]: Place): number =>
  (bx - ax) * (cy - ay) - (by - ay) * (cx - ax);

function countCrossings(places: readonly Place[], links: readonly Link[]): number {
  const isCrossed = ([a, b]: Link, [c, d]: Link): boolean => {
    if (new Set([a, b, c, d]).size < 4) return false;
    const [p, q, r, s] = [a, b, c, d].map((node) => places[node]) as [Place, Place, Place, Place];
    return turn(p, q, r) * turn(p, q, s) < 0 && turn(r, s, p) * turn(r, s, q) < 0;
  };
  return links.reduce(
    (count, link, at) => count + links.slice(at + 1).filter((other) => isCrossed(link, other)).length,
    0,
  );
}

describe('ForceLayout', () => {
  test('ForceLayout draws a grid without crossing links', () => {
    expect(countCrossings(placesOf(graph(100, grid(10))), grid(10))).toBe(0);
  });

  test('ForceLayout draws a ring clockwise, with the first node at the top', () => {
    const places = placesOf(graph(20, ring(20)));
    expect(countCrossings(places, ring(20))).toBe(0);
    const heights = places.map(([, y]) => y);
    expect(heights.indexOf(Math.min(...heights))).toBe(0);
    expect(places[5]?.[0]).toBeGreaterThan(places[15]?.[0] as number);
  });

  test('ForceLayout is deterministic', () => {
    expect(placesOf(graph(30, ring(30)))).toEqual(placesOf(graph(30, ring(30))));
  });

  test('ForceLayout handles empty, single-node and disconnected graphs', () => {
    const nodes = [[], [0], [0, 1, 2, 3]];
    const all = nodes.map((numbers) => placesOf(graph(numbers.length, numbers.length > 1 ? [[0, 1]] : [])));
    expect(all.map(({ length }) => length)).toEqual([0, 1, 4]);
    expect(all.flat(2).every(Number.isFinite)).toBe(true);
  });

  test('ForceLayout does not move pinned or removed nodes', () => {
    const layout = new ForceLayout();
    layout.set(graph(10, ring(10)));
    rest(layout);
    layout.place(3, 500, 600);
    const last = rest(layout)[9];
    layout.set(graph(10, ring(9), [0, 1, 2, 3, 4, 5, 6, 7, 8]));
    const places = rest(layout);
    expect([places[3], places[9]]).toEqual([[500, 600], last]);
  });

  test('ForceLayout places a new node next to its neighbors', () => {
    const layout = new ForceLayout();
    layout.set(graph(20, ring(20)));
    rest(layout);
    layout.set(graph(21, [...ring(20), [20, 4], [20, 5]]));
    const places = rest(layout);
    const [x, y] = places[20] as Place;
    const nearest = places.slice(0, 20).map((place, node) => ({ node, away: Math.hypot(place[0] - x, place[1] - y) }));
    const two = nearest.toSorted((a, b) => a.away - b.away).slice(0, 2);
    expect(two.map(({ node }) => node).toSorted((a, b) => a - b)).toEqual([4, 5]);
  });
});
