// The paths that messages can take in a topology, computed by breadth-first search over the running nodes and the links
// that no fault cuts.

import type { Fault } from '../../gen/web/peerster/v1alpha/network_pb.js';
import { labelComponents } from '../../testbed/scenario/topology/components.js';
import { faultyLinks, type NodeTable, parseLinkKey, type TopologySnapshot } from './model/changes.js';

/** Maps each running node, in ascending order, to its running neighbors, excluding links that are cut. */
export type Adjacency = ReadonlyMap<number, readonly number[]>;

export function buildAdjacency(nodes: NodeTable, topology: TopologySnapshot): Adjacency {
  const cut = findCutLinks(nodes, topology);
  const adjacency = new Map<number, number[]>();
  topology.states.forEach((state, node) => state === 'up' && adjacency.set(node, []));
  for (const link of topology.links) {
    const [a, b] = parseLinkKey(link);
    const [ofA, ofB] = [adjacency.get(a), adjacency.get(b)];
    if (ofA === undefined || ofB === undefined || cut.has(link)) continue;
    ofA.push(b);
    ofB.push(a);
  }
  return adjacency;
}

/** Returns the connected components of the graph. */
export function findComponents(adjacency: Adjacency): readonly (readonly number[])[] {
  const nodes = [...adjacency.keys()];
  const labels = labelComponents(
    (nodes.at(-1) ?? -1) + 1,
    (node, visit) => adjacency.get(node)?.forEach((neighbor) => visit(neighbor)),
    (node) => adjacency.has(node),
  );
  const components = new Map<number | undefined, number[]>(nodes.map((node) => [labels[node], []]));
  for (const node of nodes) components.get(labels[node])?.push(node);
  return [...components.values()];
}

/** Maps each node that is reachable from one of the sources to its distance from the nearest source, in hops. */
export function measureHops(adjacency: Adjacency, sources: readonly number[]): ReadonlyMap<number, number> {
  const hops = new Map(sources.map((node) => [node, 0]));
  for (const [node, count] of hops)
    for (const next of adjacency.get(node) ?? []) if (!hops.has(next)) hops.set(next, count + 1);
  return hops;
}

/** Returns the links on which a fault drops all packets in at least one direction. */
export function findCutLinks(nodes: NodeTable, { links, faults }: TopologySnapshot): ReadonlySet<string> {
  return faultyLinks(nodes, links, [...faults.values()].filter(dropsAllPackets));
}

/** Returns the faults that drop all packets on a link, including partitions that separate its ends. */
export function findCuts(nodes: NodeTable, { faults }: TopologySnapshot, link: string): readonly Fault[] {
  return [...faults.values()].filter((fault) => dropsAllPackets(fault) && faultyLinks(nodes, [link], [fault]).size > 0);
}

/** Reports whether a fault drops all packets. */
export function dropsAllPackets({ kind }: Pick<Fault, 'kind'>): boolean {
  return kind.case === 'linkFailure' || (kind.case === 'loss' && kind.value >= 1);
}
