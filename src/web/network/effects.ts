// Status messages that explain the result of a command, for example which path messages take after a link is cut. Paths
// and partitions are computed by breadth-first search over the running nodes and working links.

import type { Fault } from '../../gen/web/peerster/v1alpha/network_pb.js';
import { listNames } from './happenings.js';
import { faultyLinks, linkEnds } from './model/changes.js';
import type { NetworkModel } from './model/network-model.js';

/** Describes the result of a command for the user. Called after the model reflects the command. */
export type Effect = (network: KnownNetwork) => string;

/** Maximum number of intermediate nodes to list before the description of a path is abbreviated. */
const MOST_BETWEEN = 3;

/** Result descriptions for the node lifecycle commands, keyed by command name. */
export const NODE_EFFECTS = {
  crash: (names) => (network) => `${listNames(names)} crashed. ${describeParts(network)}`,
  pause: (names) => (network) => {
    return `Paused ${listNames(names)}. Incoming packets are queued until you resume ${choose(names, 'it', 'them')}. ${describeParts(network)}`;
  },
  resume: (names) => () => `Resumed ${listNames(names)}. Queued packets are now being processed.`,
  restart: (names) => () => `Restarted ${listNames(names)} with saved state. Neighbors will send any missed messages.`,
  forget: (names) => () => `Restarted ${listNames(names)} without state. Neighbors will resend all messages.`,
  remove: (names) => (network) => `Removed ${listNames(names)} permanently. ${describeParts(network)}`,
} as const satisfies Readonly<Record<string, (names: readonly string[]) => Effect>>;

/**
 * Describes how two nodes can reach each other after their link is cut or removed.
 *
 * @param summary Opening sentence that states what happened to the link.
 */
export function afterParting(a: string, b: string, did: string): Effect {
  return (network) => {
    const way = findWay(findReach(network), network.nodes.find(a) ?? -1, network.nodes.find(b) ?? -1);
    if (way === undefined) return `${did} ${describeParts(network)}`;
    return `${did} Messages now travel via ${listNames(network.nodes.namesOf(way), MOST_BETWEEN)}.`;
  };
}

export function afterPartition(sides: readonly (readonly string[])[]): Effect {
  const [first, second] = sides.map((names) => listNames(names, 3));
  return () =>
    `${first} can no longer reach ${second}. Messages stay on their own side until you heal the partition, and then both sides catch up.`;
}

export function afterHealing(): string {
  return 'Healed. Reconnected nodes will exchange any missing messages.';
}

export function afterAdding(names: readonly string[], neighbors: readonly string[]): string {
  const added = `Added ${listNames(names)}`;
  if (neighbors.length === 0)
    return `${added} with no neighbors. Add a link to connect ${choose(names, 'it', 'them')} to the network.`;
  return `${added}. ${listNames(neighbors)} will send the earlier messages.`;
}

/** Describes whether the running nodes are connected and, if not, how the network is partitioned. */
export function describeParts(network: KnownNetwork): string {
  const [largest, second, ...more] = findParts(findReach(network));
  if (largest === undefined) return 'No nodes are up.';
  if (second === undefined)
    return largest.length === 1 ? 'Only one node is up.' : 'The remaining nodes are still connected.';
  const stays = 'Messages cannot cross the partition until the nodes are reconnected.';
  if (more.length > 0) return `The network is split into ${more.length + 2} groups. ${stays}`;
  return `There is no path from ${listNames(network.nodes.namesOf(second))} to the other nodes. ${stays}`;
}

function choose(names: readonly string[], one: string, several: string): string {
  return names.length === 1 ? one : several;
}

/** The part of `NetworkModel` that describes the nodes, links and faults of a network. */
export type KnownNetwork = Pick<NetworkModel, 'nodes' | 'changes' | 'faultsById'>;

/** Maps each running node to its running neighbors, excluding links that are cut. */
type Reach = ReadonlyMap<number, readonly number[]>;

function findReach(network: KnownNetwork): Reach {
  const { states, links } = network.changes;
  const cut = cutLinks(network);
  const reach = new Map<number, number[]>();
  states.forEach((state, node) => state === 'up' && reach.set(node, []));
  for (const link of links) {
    const [a, b] = linkEnds(link);
    const [ofA, ofB] = [reach.get(a), reach.get(b)];
    if (ofA === undefined || ofB === undefined || cut.has(link)) continue;
    ofA.push(b);
    ofB.push(a);
  }
  return reach;
}

/** Returns the connected components of the graph, largest first. */
function findParts(reach: Reach): readonly (readonly number[])[] {
  const seen = new Set<number>();
  const parts: number[][] = [];
  for (const node of reach.keys()) {
    if (seen.has(node)) continue;
    const part = [...findWays(reach, node).keys()];
    for (const member of part) seen.add(member);
    parts.push(part);
  }
  return parts.toSorted((a, b) => b.length - a.length);
}

/** Returns the intermediate nodes on a shortest path between two nodes, or undefined if there is no path. */
function findWay(reach: Reach, from: number, to: number): readonly number[] | undefined {
  const before = findWays(reach, from);
  if (!before.has(to)) return undefined;
  const way: number[] = [];
  for (let node = before.get(to) as number; node !== from && node !== to; node = before.get(node) as number)
    way.unshift(node);
  return way;
}

/** Runs a breadth-first search and maps each reachable node to its predecessor on a shortest path. */
function findWays(reach: Reach, from: number): ReadonlyMap<number, number> {
  const before = new Map([[from, from]]);
  for (const node of before.keys())
    for (const next of reach.get(node) ?? []) if (!before.has(next)) before.set(next, node);
  return before;
}

function cutLinks({ nodes, changes, faultsById }: KnownNetwork): ReadonlySet<string> {
  const { states, links, faults } = changes;
  const cuts = new Set([...faults].filter((id) => isCut(faultsById.get(id))));
  return faultyLinks({ nodes, faultsById }, { states, links, faults: cuts });
}

/** Reports whether a fault drops all packets. */
export function isCut(fault: Pick<Fault, 'kind'> | undefined): boolean {
  return fault?.kind.case === 'linkFailure' || (fault?.kind.case === 'loss' && fault.kind.value >= 1);
}
