// Tests the geometry and stability of the force-directed graph layout.

import { describe, expect, test } from 'vitest';
import { ForceLayout, type LayoutGraph } from '../../src/web/network/graph/force-layout.js';

type Position = readonly [x: number, y: number];
type Link = readonly [a: number, b: number];

const graph = (
  size: number,
  links: readonly Link[],
  nodes = Array.from({ length: size }, (_, node) => node),
): LayoutGraph => ({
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

function settle(layout: ForceLayout): Position[] {
  while (!layout.isSettled) layout.tick();
  const { positions } = layout;
  return Array.from({ length: positions.length / 2 }, (_, node) => [
    positions[2 * node] as number,
    positions[2 * node + 1] as number,
  ]);
}

function layOut(of: LayoutGraph): Position[] {
  const layout = new ForceLayout();
  layout.set(of);
  return settle(layout);
}

/** Returns a cross product whose sign indicates whether the path from a through b to c turns left or right. */
const crossProduct = ([ax, ay]: Position, [bx, by]: Position, [cx, cy]: Position): number =>
  (bx - ax) * (cy - ay) - (by - ay) * (cx - ax);

function countCrossings(positions: readonly Position[], links: readonly Link[]): number {
  const isCrossed = ([a, b]: Link, [c, d]: Link): boolean => {
    if (new Set([a, b, c, d]).size < 4) return false;
    const [p, q, r, s] = [a, b, c, d].map((node) => positions[node]) as [Position, Position, Position, Position];
    return crossProduct(p, q, r) * crossProduct(p, q, s) < 0 && crossProduct(r, s, p) * crossProduct(r, s, q) < 0;
  };
  return links.reduce(
    (count, link, at) => count + links.slice(at + 1).filter((other) => isCrossed(link, other)).length,
    0,
  );
}

describe('ForceLayout', () => {
  test('ForceLayout draws a grid without crossing links', { tags: ['slow'] }, () => {
    expect(countCrossings(layOut(graph(100, grid(10))), grid(10))).toBe(0);
  });

  test('ForceLayout draws a ring clockwise, with the first node at the top', () => {
    const positions = layOut(graph(20, ring(20)));
    expect(countCrossings(positions, ring(20))).toBe(0);
    const heights = positions.map(([, y]) => y);
    expect(heights.indexOf(Math.min(...heights))).toBe(0);
    expect(positions[5]?.[0]).toBeGreaterThan(positions[15]?.[0] as number);
  });

  test('ForceLayout is deterministic', () => {
    expect(layOut(graph(30, ring(30)))).toEqual(layOut(graph(30, ring(30))));
  });

  test('ForceLayout handles empty, single-node and disconnected graphs', () => {
    const nodes = [[], [0], [0, 1, 2, 3]];
    const all = nodes.map((numbers) => layOut(graph(numbers.length, numbers.length > 1 ? [[0, 1]] : [])));
    expect(all.map(({ length }) => length)).toEqual([0, 1, 4]);
    expect(all.flat(2).every(Number.isFinite)).toBe(true);
  });

  test('ForceLayout does not move pinned or removed nodes', () => {
    const layout = new ForceLayout();
    layout.set(graph(10, ring(10)));
    settle(layout);
    layout.pin(3, 500, 600);
    const last = settle(layout)[9];
    layout.set(graph(10, ring(9), [0, 1, 2, 3, 4, 5, 6, 7, 8]));
    const positions = settle(layout);
    expect([positions[3], positions[9]]).toEqual([[500, 600], last]);
  });

  test('ForceLayout places a new node next to its neighbors', () => {
    const layout = new ForceLayout();
    layout.set(graph(20, ring(20)));
    settle(layout);
    layout.set(graph(21, [...ring(20), [20, 4], [20, 5]]));
    const positions = settle(layout);
    const [x, y] = positions[20] as Position;
    const nearest = positions
      .slice(0, 20)
      .map((place, node) => ({ node, distance: Math.hypot(place[0] - x, place[1] - y) }));
    const two = nearest.toSorted((a, b) => a.distance - b.distance).slice(0, 2);
    expect(two.map(({ node }) => node).toSorted((a, b) => a - b)).toEqual([4, 5]);
  });
});
