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
    const does = choose(names, 'does nothing until you resume it', 'do nothing until you resume them');
    return `${listNames(names)} ${does}; what is sent there waits. ${describeParts(network)}`;
  },
  resume: (names) => () =>
    `${listNames(names)} ${choose(names, 'goes on and reads', 'go on and read')} what has waited.`,
  restart: (names) => () =>
    `${listNames(names)} ${choose(names, 'is back with what it knew, and asks', 'are back with what they knew, and ask')} for what is new.`,
  forget: (names) => () =>
    `${listNames(names)} ${choose(names, 'is back and knows', 'are back and know')} nothing: the neighbors send everything again.`,
  remove: (names) => (network) =>
    `${listNames(names)} ${choose(names, 'is', 'are')} gone for good. ${describeParts(network)}`,
} as const satisfies Readonly<Record<string, (names: readonly string[]) => Effect>>;

/** `did`: why two nodes do not hear one another any more. */
export function afterParting(a: string, b: string, did: string): Effect {
  return (network) => {
    const way = findWay(findReach(network), network.nodes.find(a) ?? -1, network.nodes.find(b) ?? -1);
    if (way === undefined) return `${did} ${describeParts(network)}`;
    return `${did} Messages go another way, over ${listNames(network.nodes.namesOf(way), MOST_BETWEEN)}.`;
  };
}

export function afterPartition(sides: readonly (readonly string[])[]): Effect {
  const [first, second] = sides.map((names) => listNames(names, 3));
  return () =>
    `${first} do not hear ${second} any more. A message stays on its side until you heal the cut; then each side sends what the other lacks.`;
}

export function afterHealing(): string {
  return 'Healed. Nodes that hear one another again compare what they hold, and send what is missing.';
}

export function afterAdding(names: readonly string[], neighbors: readonly string[]): string {
  const is = `${listNames(names)} ${choose(names, 'is', 'are')} new`;
  if (neighbors.length === 0) return `${is}, without a neighbor yet: link ${choose(names, 'it', 'them')} with others.`;
  return `${is}. ${listNames(neighbors)} ${choose(neighbors, 'sends', 'send')} what was said before.`;
}

/** Who does not reach whom. */
export function describeParts(network: KnownNetwork): string {
  const [largest, second, ...more] = findParts(findReach(network));
  if (largest === undefined) return 'No node is up.';
  if (second === undefined)
    return largest.length === 1 ? 'Only one node is up.' : 'All others still reach one another.';
  const stays = 'a message stays in its part until there is a way again.';
  if (more.length > 0) return `The network is in ${more.length + 2} parts: ${stays}`;
  return `No way leads from ${listNames(network.nodes.namesOf(second))} to the others: ${stays}`;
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
