import type { Fault } from '../../gen/web/peerster/v1alpha/network_pb.js';
import { listNames } from './happenings.js';
import { faultyLinks, linkEnds } from './model/changes.js';
import type { NetworkModel } from './model/network-model.js';

/** What a command did and what comes of it, in sentences. To be asked for once the network has changed. */
export type Effect = (network: KnownNetwork) => string;

/** Nodes on the way between two that are named. */
const MOST_BETWEEN = 3;

/** Of commands to nodes, by what is done. */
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

/** `did`: why two nodes do not hear one another any more. */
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

/** Who does not reach whom. */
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

export type KnownNetwork = Pick<NetworkModel, 'nodes' | 'changes' | 'faultsById'>;

/** The nodes that are up, each with those that hear it: its neighbors on links that are not cut. */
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

/** Nodes that reach one another, by way of others if need be: the largest part first. */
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

/** The nodes between two on a shortest way; undefined: there is no way. */
function findWay(reach: Reach, from: number, to: number): readonly number[] | undefined {
  const before = findWays(reach, from);
  if (!before.has(to)) return undefined;
  const way: number[] = [];
  for (let node = before.get(to) as number; node !== from && node !== to; node = before.get(node) as number)
    way.unshift(node);
  return way;
}

/** All nodes that one reaches, each with the one before it on a shortest way. */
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

/** Whether a fault lets nothing through. */
export function isCut(fault: Pick<Fault, 'kind'> | undefined): boolean {
  return fault?.kind.case === 'linkFailure' || (fault?.kind.case === 'loss' && fault.kind.value >= 1);
}
