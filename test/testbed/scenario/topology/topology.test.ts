// Tests the topology generators and graph measurements.

import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { Random } from '../../../../src/core/protocol/random.js';
import { mean } from '../../../../src/testbed/recording/statistics.js';
import {
  CompleteGraph,
  distances,
  type Edge,
  type Links,
  neighbors,
  type Topology,
  toTopology,
} from '../../../../src/testbed/scenario/topology/links.js';
import { bisect, measureGraph } from '../../../../src/testbed/scenario/topology/measures.js';
import { describeTopologies, makeLinks, makeTopology } from '../../../../src/testbed/scenario/topology/registry.js';
import { areConnected, linksBetween, toLinks } from '../../../support/graphs.js';

const make = (spec: string, nodes: number, seed = 1) => makeTopology(spec, nodes, new Random(seed));
const eccentricity = (links: Links, from: number) => Math.max(...distances(links, from));
const specs = [
  'line',
  'ring',
  'star',
  'tree',
  'tree:3',
  'grid',
  'grid:3',
  'complete',
  'regular:2',
  'regular:3',
  'regular:4',
  'torus:2',
  'erdos',
  'small-world:4',
  'preferential:2',
  'erdos:p=0.9',
  'small-world:links=2,rewired=0.5',
  'small-world:rewired=0',
  'clusters:2',
  'clusters:count=3,bridges=2,links=2',
];
const degrees = (topology: Topology) => neighbors(topology).map((list) => list.length);

/** Returns the subgraph that is induced by the nodes that satisfy a predicate. */
function subgraph(topology: Topology, isIncluded: (node: number) => boolean): Topology {
  const nodes = Array.from({ length: topology.nodes }, (_, node) => node).filter(isIncluded);
  const edges = topology.edges
    .filter((pair) => pair.every(isIncluded))
    .map(([a, b]): Edge => [nodes.indexOf(a), nodes.indexOf(b)]);
  return { nodes: nodes.length, edges };
}

describe('makeTopology', () => {
  test.each([
    ['line', 4, '0-1 1-2 2-3'],
    ['ring', 4, '0-1 1-2 2-3 0-3'],
    ['star', 4, '0-1 0-2 0-3'],
    ['tree:2', 6, '0-1 0-2 1-3 1-4 2-5'],
    ['grid:2', 5, '0-1 2-3 0-2 1-3 2-4'],
  ])('a %s topology with %i nodes has the links %s', (spec, nodes, links) => {
    expect(
      make(spec, nodes)
        .edges.map((pair) => pair.join('-'))
        .join(' '),
    ).toBe(links);
  });

  test('every generator produces a connected graph without self-loops or duplicate links', async () => {
    await fc.assert(
      fc.property(fc.constantFrom(...specs), fc.integer({ min: 5, max: 40 }), fc.nat(), (spec, half, seed) => {
        const topology = make(spec, half * 2, seed);
        expect(areConnected(toLinks(topology))).toBe(true);
        expect(new Set(topology.edges.map(String)).size).toBe(topology.edges.length);
        expect(topology.edges.every(([a, b]) => a >= 0 && a < b && b < topology.nodes)).toBe(true);
      }),
    );
  });

  test('every node of a regular graph has the requested degree, for any seed and any degree up to that of the complete graph', () => {
    for (let seed = 0; seed < 20; seed++) expect(new Set(degrees(make('regular:4', 50, seed)))).toEqual(new Set([4]));
    for (let degree = 2; degree < 10; degree++)
      expect(new Set(degrees(make(`regular:${degree}`, 10, degree)))).toEqual(new Set([degree]));
  });

  test('a random topology is deterministic for a seed and differs between seeds', () => {
    expect(make('regular:4', 30, 7)).toEqual(make('regular:4', 30, 7));
    expect(make('regular:4', 30, 7)).not.toEqual(make('regular:4', 30, 8));
  });

  test('a bare number in a topology specification sets the first parameter', () => {
    expect(make('regular:links=4', 30, 7)).toEqual(make('regular:4', 30, 7));
    expect(make('clusters:count=4', 40, 7)).toEqual(make('clusters:4', 40, 7));
  });

  test('the clusters topology links clusters in a ring with exactly the requested number of bridges', () => {
    const { edges } = make('clusters:count=4,bridges=3', 40);
    const cluster = (node: number) => Math.floor(node / 10);
    const borders = edges
      .map(([a, b]) => [cluster(a), cluster(b)].join('-'))
      .filter((border) => border[0] !== border[2]);
    expect(borders.toSorted().join(' ')).toBe('0-1 0-1 0-1 0-3 0-3 0-3 1-2 1-2 1-2 2-3 2-3 2-3');
    expect(edges).toHaveLength(4 * 20 + 12);
  });

  test('an Erdős-Rényi graph links the fraction of pairs that its probability specifies', () => {
    const links = [1, 2, 3, 4, 5].map((seed) => make('erdos:p=0.1', 300, seed).edges.length);
    // With 44,850 pairs, the expected number of links is 4,485 and the standard deviation is 64.
    for (const count of links) expect(Math.abs(count - 4_485)).toBeLessThan(5 * 64);
    expect(new Set(links).size).toBeGreaterThan(1);
    expect(make('erdos:p=1', 6).edges).toHaveLength(15);
  });

  test('a small-world graph rewires the requested fraction of links', () => {
    const elsewhere = (rewired: number) =>
      make(`small-world:rewired=${rewired}`, 1_000).edges.filter(([a, b]) => (b - a + 2) % 1_000 > 4).length / 2_000;
    expect(elsewhere(0)).toBe(0);
    expect(Math.abs(elsewhere(0.3) - 0.3)).toBeLessThan(0.05);
  });

  test('small-world rewiring terminates if a node is already linked to all other nodes', () => {
    for (let seed = 0; seed < 50; seed++)
      expect(areConnected(toLinks(make('small-world:links=2,rewired=1', 4, seed)))).toBe(true);
  });

  test.each([
    ['rnig', 10, /unknown topology "rnig"; valid topologies: line, ring/],
    ['ring', 2, /the ring topology requires at least 3 nodes, got 2/],
    ['line', 0, /the line topology requires at least 1 node, got 0/],
    ['ring', 3.5, /got 3.5/],
    ['ring:4', 10, /the ring topology has no parameters; use "ring" instead of "ring:4"/],
    ['tree:0', 10, /children per node must be a positive integer/],
    ['regular:x', 10, /links per node must be a positive integer/],
    ['regular:', 10, /links per node must be a positive integer/],
    ['regular:10', 10, /the maximum is regular:9/],
    ['regular:3', 9, /the node count or the degree must be even/],
    ['regular:1', 10, /use regular:2 or higher/],
    ['torus:3', 10, /invalid torus width 3: must be a divisor of the node count \(10\)/],
    ['erdos:10', 10, /the maximum is 9/],
    ['erdos:1', 100, /cannot generate a connected erdos:1 graph with 100 nodes; use more links per node/],
    ['small-world:3', 10, /must be even/],
    ['small-world:10', 10, /use fewer links/],
    ['preferential:10', 10, /the maximum is 9/],
    ['tree:sons=3', 10, /unknown parameter "sons" in topology "tree:sons=3"; valid parameters: children/],
    ['clusters:2,count=3', 10, /duplicate parameter "count"/],
    ['small-world:rewired=1.5', 10, /rewiring probability must be between 0 and 1/],
    ['small-world:links=0.5', 10, /links per node \(even\) must be a positive integer/],
    ['erdos:p=0', 10, /produces no links; p must be greater than 0/],
    ['erdos:p=0.5,links=3', 10, /"links" and "p" are mutually exclusive/],
    ['erdos:p=0.001', 100, /cannot generate a connected erdos:p=0.001 graph with 100 nodes/],
    ['erdos:p=0.00000000000000001', 10, /cannot generate a connected/],
    ['clusters:1', 10, /requires at least 2 clusters/],
    ['clusters:6', 10, /at least two nodes each; use at most 5 clusters/],
    ['clusters:count=5,bridges=5', 10, /can have at most 4 bridges, got 5/],
    ['clusters:links=3', 10, /must be even/],
    ['regular:3000', 100_000, /150,000,000 links, which exceeds the limit of 50,000,000/],
    ['erdos:p=0.1', 100_000, /500,000,000 links/],
    ['clusters:count=2,bridges=2000000000', 100_000, /4,000,200,000 links/],
  ])('makeTopology rejects %s with %s nodes and explains why', (spec, nodes, message) => {
    expect(() => make(spec, nodes)).toThrow(message);
  });

  test('bisect splits a ring, a line and a complete graph into equal halves', () => {
    for (const spec of ['ring', 'line', 'complete'])
      expect(bisect(make(spec, 10)), spec).toEqual([0, 0, 0, 0, 0, 1, 1, 1, 1, 1]);
    expect(bisect(make('line', 2))).toEqual([0, 1]);
  });

  test('bisect produces two connected parts for every topology', async () => {
    await fc.assert(
      fc.property(fc.constantFrom(...specs), fc.integer({ min: 3, max: 30 }), fc.nat(), (spec, half, seed) => {
        const topology = make(spec, half * 2, seed);
        const sides = bisect(topology);
        for (const side of [0, 1])
          expect(areConnected(toLinks(subgraph(topology, (node) => sides[node] === side))), `side ${side}`).toBe(true);
      }),
    );
  });

  test('describeTopologies returns one help line for each topology', () => {
    const lines = describeTopologies().filter((text) => !text.startsWith(' '));
    const kinds = new Set(specs.map((spec) => spec.split(':')[0]));
    expect(lines).toHaveLength(kinds.size);
    expect(new Set(lines.map((text) => text.split(/[ [:]/)[0]))).toEqual(kinds);
  });
});

const makeCompact = (spec: string, nodes: number, seed = 1) => makeLinks(spec, nodes, new Random(seed));
const nodesOf = (links: Links) => Array.from({ length: links.nodes }, (_, node) => node);
const degreesOf = (links: Links) => nodesOf(links).map((node) => links.degree(node));

describe('makeLinks', () => {
  test.each([
    'ring',
    'tree:3',
    'grid:5',
    'regular:4',
    'complete',
    'torus:5',
    'small-world:4',
    'preferential:3',
    'erdos:8',
  ])('a %s graph has the same links in the compact and edge list representations', (spec) => {
    const links = makeCompact(spec, 30);
    const listed = neighbors(makeTopology(spec, 30, new Random(1)));
    for (const node of nodesOf(links)) {
      const own = Array.from({ length: links.degree(node) }, (_, at) => links.neighbor(node, at));
      expect(own.toSorted((a, b) => a - b)).toEqual(listed[node]?.toSorted((a, b) => a - b));
    }
  });

  test('a regular graph with 10,000 nodes is connected, has no duplicate links, and depends on the seed', () => {
    const links = makeCompact('regular:8', 10_000);
    expect(new Set(degreesOf(links))).toEqual(new Set([8]));
    expect(areConnected(links)).toBe(true);
    const { edges } = toTopology(links);
    expect(edges).toHaveLength(40_000);
    expect(new Set(edges.map(([a, b]) => a * 10_000 + b)).size).toBe(40_000);
    expect(toTopology(makeCompact('regular:8', 10_000, 2)).edges).not.toEqual(edges);
  });

  test('makeLinks generates dense regular graphs', () => {
    for (const degree of [15, 17, 18, 19])
      expect(new Set(degreesOf(makeCompact(`regular:${degree}`, 20)))).toEqual(new Set([degree]));
  });

  test('every node of a torus has four neighbors', () => {
    expect(new Set(degreesOf(makeCompact('torus:6', 30)))).toEqual(new Set([4]));
    expect(eccentricity(makeCompact('torus:6', 30), 7)).toBe(3 + 2);
  });

  test('random graphs have the requested mean degree', () => {
    expect(mean(degreesOf(makeCompact('erdos:10', 1_000)))).toBe(10);
    expect(mean(degreesOf(makeCompact('small-world:6', 1_000)))).toBe(6);
    expect(mean(degreesOf(makeCompact('preferential:3', 1_000)))).toBeCloseTo(6, 1);
  });

  test('a preferential attachment graph has much larger hubs than an Erdős-Rényi graph', () => {
    const maxDegree = (spec: string) => degreesOf(makeCompact(spec, 2_000)).reduce((a, b) => Math.max(a, b));
    expect(maxDegree('preferential:4')).toBeGreaterThan(3 * maxDegree('erdos:16'));
  });

  test('a small-world graph has much shorter paths than a ring of the same size', () => {
    expect(eccentricity(makeCompact('small-world:4', 1_000), 0)).toBeLessThan(
      eccentricity(makeCompact('ring', 1_000), 0) / 10,
    );
  });

  test('a complete graph computes its neighbors without storing them, and distances are measured in hops', () => {
    const complete = makeCompact('complete', 1_000_000);
    expect(complete).toBeInstanceOf(CompleteGraph);
    expect([0, 5, 6].map((at) => complete.neighbor(5, at))).toEqual([0, 6, 7]);
    expect([...distances(makeCompact('line', 5), 1)]).toEqual([1, 0, 1, 2, 3]);
  });
});

const measuresOf = (spec: string, nodes: number, steps?: number) =>
  measureGraph(makeLinks(spec, nodes, new Random(1)), steps);
const exact = (value: number) => ({ value, isExact: true });

describe('measureGraph', () => {
  test.each([
    ['line', 5, 4, 2, 2],
    ['ring', 10, 5, 5, 25 / 9],
    ['star', 9, 2, 1, 16 / 9],
    ['complete', 9, 1, 1, 1],
    ['line', 1, 0, 0, 0],
    ['torus:4', 16, 4, 4, 32 / 15],
  ])(
    'measureGraph computes the exact diameter, radius and mean distance of a %s graph with %i nodes',
    (spec, nodes, diameter, radius, mean) => {
      const measured = measuresOf(spec, nodes);
      expect([measured.diameter, measured.radius, measured.meanDistance.isExact]).toEqual([
        exact(diameter),
        exact(radius),
        true,
      ]);
      expect(measured.meanDistance.value).toBeCloseTo(mean, 10);
    },
  );

  test('the distance metrics match a separate search from each node, even in disconnected graphs', {
    tags: ['slow'],
  }, async () => {
    const pairs = fc.array(fc.tuple(fc.nat(99), fc.nat(99)), { maxLength: 200, size: 'max' });
    await fc.assert(
      fc.property(fc.integer({ min: 1, max: 100 }), pairs, (nodes, ends) => {
        const links = toLinks({
          nodes,
          edges: ends.map(([a, b]): Edge => [a % nodes, b % nodes]).filter(([a, b]) => a !== b),
        });
        const all = Array.from({ length: nodes }, (_, from) => [...distances(links, from)]);
        const farthest = all.map((hops) => Math.max(...hops));
        const wanted = [Math.max(...farthest), Math.min(...farthest), mean(all.flat().filter((hops) => hops > 0)) || 0];
        const { diameter, radius, meanDistance } = measureGraph(links);
        expect([diameter, radius, meanDistance]).toEqual(wanted.map(exact));
      }),
    );
  });

  test('measureGraph reports the degree distribution and the number of links', () => {
    expect(measuresOf('star', 9).degree).toEqual({
      min: 1,
      mean: 16 / 9,
      max: 8,
      distribution: [
        [1, 8],
        [8, 1],
      ],
    });
    expect(measuresOf('complete', 1_000_000).links).toBe(499_999_500_000);
  });

  test('measureGraph counts connected components and ignores unreachable pairs in the distance metrics', () => {
    const parts = measureGraph(linksBetween(7, [0, 1, 1, 2, 3, 4, 5, 6]));
    expect([parts.components, parts.largestComponent, parts.diameter, parts.radius]).toEqual([
      3,
      3,
      exact(2),
      exact(1),
    ]);
    expect([measuresOf('ring', 100).components, measuresOf('ring', 100).largestComponent]).toEqual([1, 100]);
  });

  test('the clustering coefficient is 1 for a complete graph, 0.5 for a ring lattice of degree 4 and 0 for a tree', () => {
    expect([
      measuresOf('complete', 5).clustering,
      measuresOf('small-world:links=4,rewired=0', 100).clustering,
      measuresOf('tree', 50).clustering,
    ]).toEqual([exact(1), exact(0.5), exact(0)]);
  });

  test('measureGraph estimates the distance metrics, and marks them as inexact, if computing them exactly would take too many steps', () => {
    const huge = measuresOf('small-world:links=4,rewired=0.01', 3_000, 1_000_000);
    expect([huge.diameter.isExact, huge.radius.isExact, huge.meanDistance.isExact]).toEqual([false, false, false]);
    expect(huge.diameter.value).toBeGreaterThanOrEqual(huge.radius.value);
    const ring = measuresOf('ring', 2_000, 100_000);
    expect(ring.diameter).toEqual({ value: 1_000, isExact: false });
    expect(Math.abs(ring.meanDistance.value - 500)).toBeLessThan(1);
  });

  test('the estimate of the mean distance is not biased toward peripheral nodes', () => {
    // The mean distance in a square grid is two thirds of its width.
    const { value, isExact } = measuresOf('grid', 900, 1_000_000).meanDistance;
    expect([isExact, Math.round(value)]).toEqual([false, 20]);
  });

  test('measureGraph estimates the clustering coefficient from a sample if computing it exactly would take too many steps', () => {
    const huge = measuresOf('small-world:links=40,rewired=0', 1_000, 100_000).clustering;
    expect([huge.isExact, Math.abs(huge.value - (3 * 38) / (4 * 39)) < 1e-9]).toEqual([false, true]);
  });
});
