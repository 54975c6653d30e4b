// The paths that messages can take in a topology, computed by breadth-first search over the running nodes and the links
// that no fault cuts.

import type { Fault } from '../../gen/web/peerster/v1alpha/network_pb.js';
import { affects, faultyLinks, type NodeTable, parseLinkKey, type TopologySnapshot } from './model/changes.js';

/** Maps each running node, in ascending order, to the running neighbors that its packets can reach. */
export type Adjacency = ReadonlyMap<number, readonly number[]>;

export function buildAdjacency(nodes: NodeTable, topology: TopologySnapshot): Adjacency {
  const cuts = [...topology.faults.values()].filter(dropsAllPackets);
  const adjacency = new Map<number, number[]>();
  topology.states.forEach((state, node) => state === 'up' && adjacency.set(node, []));
  const connect = (from: number, to: number): void => {
    if (adjacency.has(to) && !cuts.some((cut) => affects(cut, nodes.nameOf(from), nodes.nameOf(to))))
      adjacency.get(from)?.push(to);
  };
  for (const link of topology.links) {
    const [a, b] = parseLinkKey(link);
    connect(a, b);
    connect(b, a);
  }
  return adjacency;
}

/** Maps each node to the neighbors whose packets can reach it. */
export function reverse(adjacency: Adjacency): Adjacency {
  const senders = new Map([...adjacency.keys()].map((node) => [node, [] as number[]]));
  for (const [from, receivers] of adjacency) for (const to of receivers) senders.get(to)?.push(from);
  return senders;
}

/** Returns the strongly connected components: the groups in which there is a path from every node to every other. */
export function findComponents(adjacency: Adjacency): readonly (readonly number[])[] {
  const senders = reverse(adjacency);
  const remaining = new Set(adjacency.keys());
  const components: number[][] = [];
  for (const node of remaining) {
    const reaching = measureHops(senders, [node]);
    const component = [...measureHops(adjacency, [node]).keys()].filter((other) => reaching.has(other));
    for (const member of component) remaining.delete(member);
    components.push(component);
  }
  return components;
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
