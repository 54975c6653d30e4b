// Status messages that explain the result of a command, for example which path messages take after a link is cut. Paths
// and partitions are computed by breadth-first search over the running nodes and working links.

import type { Fault } from '../../gen/web/peerster/v1alpha/network_pb.js';
import { listNames } from '../ui/text.js';
import { faultyLinks, parseLinkKey, type TopologySnapshot } from './model/changes.js';
import type { NetworkModel } from './model/network-model.js';

/** Describes the result of a command for the user. Called after the model reflects the command. */
export type ResultDescriber = (network: TopologyModel) => string;

/** Maximum number of intermediate nodes to list before the description of a path is abbreviated. */
const MAX_LISTED_HOPS = 3;

/** Result descriptions for the node lifecycle commands, keyed by command name. */
export const NODE_COMMAND_RESULTS = {
  crash: (names) => (network) => `${listNames(names)} crashed. ${describeConnectivity(network)}`,
  pause: (names) => (network) => {
    return `Paused ${listNames(names)}. Incoming packets are queued until you resume ${pluralize(names, 'it', 'them')}. ${describeConnectivity(network)}`;
  },
  resume: (names) => () => `Resumed ${listNames(names)}. Queued packets are now being processed.`,
  restart: (names) => () => `Restarted ${listNames(names)} with saved state. Neighbors will send any missed messages.`,
  forget: (names) => () => `Restarted ${listNames(names)} without state. Neighbors will resend all messages.`,
  remove: (names) => (network) => `Removed ${listNames(names)} permanently. ${describeConnectivity(network)}`,
} as const satisfies Readonly<Record<string, (names: readonly string[]) => ResultDescriber>>;

/**
 * Describes how two nodes can reach each other after their link is cut or removed.
 *
 * @param summary Opening sentence that states what happened to the link.
 */
export function describeDisconnect(a: string, b: string, summary: string): ResultDescriber {
  return (network) => {
    const path = findShortestPath(buildAdjacency(network), network.nodes.find(a) ?? -1, network.nodes.find(b) ?? -1);
    if (path === undefined) return `${summary} ${describeConnectivity(network)}`;
    return `${summary} Messages now travel via ${listNames(network.nodes.namesOf(path), MAX_LISTED_HOPS)}.`;
  };
}

export function describePartitionResult(sides: readonly (readonly string[])[]): ResultDescriber {
  const [first, second] = sides.map((names) => listNames(names, 3));
  return () =>
    `${first} can no longer reach ${second}. Messages cannot cross the partition. Both sides will catch up after you heal it.`;
}

export function describeHealResult(): string {
  return 'Healed. Reconnected nodes will exchange any missing messages.';
}

export function describeAddedNodes(names: readonly string[], neighbors: readonly string[]): string {
  const added = `Added ${listNames(names)}`;
  if (neighbors.length === 0)
    return `${added} with no neighbors. Add a link to connect ${pluralize(names, 'it', 'them')} to the network.`;
  return `${added}. ${listNames(neighbors)} will send the earlier messages.`;
}

export function describeJoiningNodes(names: readonly string[]): string {
  return `Added ${listNames(names)}. ${pluralize(names, 'It', 'They')} will join as soon as a seed is reachable.`;
}

/** Describes whether the running nodes are connected and, if not, how the network is partitioned. */
export function describeConnectivity(network: TopologyModel): string {
  const [largest, second, ...more] = findComponents(buildAdjacency(network));
  if (largest === undefined) return 'No nodes are up.';
  if (second === undefined)
    return largest.length === 1 ? 'Only one node is up.' : 'The remaining nodes are still connected.';
  const consequence = 'Messages cannot cross the partition until the nodes are reconnected.';
  if (more.length > 0) return `The network is split into ${more.length + 2} groups. ${consequence}`;
  return `There is no path from ${listNames(network.nodes.namesOf(second))} to the other nodes. ${consequence}`;
}

/** Reports whether every running node has a path to every other running node. */
export function isConnected(network: TopologyModel): boolean {
  return findComponents(buildAdjacency(network)).length === 1;
}

function pluralize(names: readonly string[], one: string, several: string): string {
  return names.length === 1 ? one : several;
}

/** The part of `NetworkModel` that describes the nodes, links and faults of a network. */
export type TopologyModel = Pick<NetworkModel, 'nodes' | 'changes' | 'faultsById'>;

/** Maps each running node to its running neighbors, excluding links that are cut. */
type Adjacency = ReadonlyMap<number, readonly number[]>;

function buildAdjacency(network: TopologyModel): Adjacency {
  const { states, links } = network.changes;
  const cut = findCutLinks(network);
  const adjacency = new Map<number, number[]>();
  states.forEach((state, node) => state === 'up' && adjacency.set(node, []));
  for (const link of links) {
    const [a, b] = parseLinkKey(link);
    const [ofA, ofB] = [adjacency.get(a), adjacency.get(b)];
    if (ofA === undefined || ofB === undefined || cut.has(link)) continue;
    ofA.push(b);
    ofB.push(a);
  }
  return adjacency;
}

/** Returns the connected components of the graph, largest first. */
function findComponents(adjacency: Adjacency): readonly (readonly number[])[] {
  const seen = new Set<number>();
  const components: number[][] = [];
  for (const node of adjacency.keys()) {
    if (seen.has(node)) continue;
    const component = [...findPredecessors(adjacency, node).keys()];
    for (const member of component) seen.add(member);
    components.push(component);
  }
  return components.toSorted((a, b) => b.length - a.length);
}

/** Returns the intermediate nodes on a shortest path between two nodes, or undefined if there is no path. */
function findShortestPath(adjacency: Adjacency, from: number, to: number): readonly number[] | undefined {
  const predecessors = findPredecessors(adjacency, from);
  if (!predecessors.has(to)) return undefined;
  const path: number[] = [];
  for (let node = predecessors.get(to) as number; node !== from && node !== to; node = predecessors.get(node) as number)
    path.unshift(node);
  return path;
}

/** Runs a breadth-first search and maps each reachable node to its predecessor on a shortest path. */
function findPredecessors(adjacency: Adjacency, from: number): ReadonlyMap<number, number> {
  const predecessors = new Map([[from, from]]);
  for (const node of predecessors.keys())
    for (const next of adjacency.get(node) ?? []) if (!predecessors.has(next)) predecessors.set(next, node);
  return predecessors;
}

/** Returns the links on which a fault drops all packets in at least one direction. */
export function findCutLinks(
  model: TopologyModel,
  { states, links, faults }: TopologySnapshot = model.changes,
): ReadonlySet<string> {
  const cuts = new Set([...faults].filter((id) => dropsAllPackets(model.faultsById.get(id))));
  return faultyLinks(model, { states, links, faults: cuts });
}

/** Reports whether a fault drops all packets. */
export function dropsAllPackets(fault: Pick<Fault, 'kind'> | undefined): boolean {
  return fault?.kind.case === 'linkFailure' || (fault?.kind.case === 'loss' && fault.kind.value >= 1);
}
