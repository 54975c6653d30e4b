// Describes a topology for the caption of the network view. The text depends only on the topology, so it is the same
// whichever client caused the faults, and whenever the page was opened.

import type { Fault } from '../../gen/web/peerster/v1alpha/network_pb.js';
import { formatCount } from '../../text/format.js';
import { asSentence, listNames, shortenName } from '../ui/text.js';
import {
  type Adjacency,
  buildAdjacency,
  dropsAllPackets,
  findComponents,
  measureHops,
  reverse,
} from './connectivity.js';
import { affects, type NodeLifecycleState, type NodeTable, type TopologySnapshot } from './model/changes.js';

/** Maximum number of intermediate nodes to list before the description of a path is abbreviated. */
const MAX_LISTED_HOPS = 3;

/**
 * Returns sentences about one link fault, the crashed and paused nodes, and the nodes that cannot reach each other. The
 * newest fault that cuts links takes precedence over other link faults. Returns no sentences for a healthy network.
 */
export function describeTopology(nodes: NodeTable, topology: TopologySnapshot): string[] {
  const nodesIn = (...wanted: NodeLifecycleState[]): number[] =>
    topology.states.flatMap((state, node) => (wanted.includes(state) ? node : []));
  const active = [...topology.faults.values()];
  const fault = active.findLast(dropsAllPackets) ?? active.at(-1);
  const adjacency = buildAdjacency(nodes, topology);
  const components = findComponents(adjacency);
  const partition = fault && describePartition(nodes, fault, nodesIn('up', 'paused', 'down'));
  const [down, paused] = [nodesIn('down'), nodesIn('paused')];
  const sentences: string[] = [];
  if (fault !== undefined)
    sentences.push(partition ?? describeCut(nodes, fault, adjacency) ?? asSentence(fault.description));
  if (active.length > 1)
    sentences.push(`${formatCount(active.length - 1, 'other fault')} ${active.length === 2 ? 'is' : 'are'} active.`);
  if (down.length > 0) sentences.push(`${listNodes(nodes, down)} crashed.`);
  if (paused.length > 0) sentences.push(`${listNodes(nodes, paused)} ${paused.length === 1 ? 'is' : 'are'} paused.`);
  if (components.length > (partition === undefined ? 1 : 2))
    sentences.push(describeComponents(nodes, components, adjacency));
  return sentences;
}

/** Describes a network that has at least two components. Of two components, it names one that cannot reach the other. */
export function describeComponents(
  nodes: NodeTable,
  components: readonly (readonly number[])[],
  adjacency: Adjacency,
): string {
  const closed = components.filter((component) => measureHops(adjacency, component).size === component.length);
  const oneWay = closed.length < components.length ? ', some of which are connected in only one direction' : '';
  if (components.length > 2) return `The network is split into ${components.length} groups${oneWay}.`;
  const [smaller = []] = closed
    .map((component) => nodes.sortByName(component))
    .sort((a, b) => a.length - b.length || nodes.compareNames(b[0] as number, a[0] as number));
  return `There is no path from ${listNodes(nodes, smaller)} to the other nodes.`;
}

/** Lists nodes for a sentence, in the order of their names. */
export function listNodes(nodes: NodeTable, listed: readonly number[]): string {
  return listNames(nodes.namesOf(nodes.sortByName(listed)).map(shortenName));
}

/** Names both sides of a fault that splits all nodes into two groups. Returns undefined for any other fault. */
function describePartition(nodes: NodeTable, fault: Fault, present: readonly number[]): string | undefined {
  if (!dropsAllPackets(fault) || !fault.selection?.groups.length) return undefined;
  const blocks = (from: number, to: number): boolean => affects(fault, nodes.nameOf(from), nodes.nameOf(to));
  const separatedFrom = (node: number): number[] =>
    present.filter((other) => blocks(node, other) && blocks(other, node));
  const [start = -1] = nodes.sortByName(present);
  const second = separatedFrom(start);
  if (second[0] === undefined) return undefined;
  const first = separatedFrom(second[0]);
  const hasThirdGroup = first.some((node) => blocks(node, start));
  if (hasThirdGroup || first.length + second.length < present.length) return undefined;
  return `The network is partitioned: ${listNodes(nodes, first)} cannot reach ${listNodes(nodes, second)}.`;
}

/** Describes a fault that cuts one link in both directions, and the detour. Returns undefined for any other fault. */
function describeCut(nodes: NodeTable, fault: Fault, adjacency: Adjacency): string | undefined {
  const { senders, receivers, oneWay } = fault.selection ?? {};
  const [a, b] = [senders, receivers].map((end) =>
    end?.names.length === 1 ? nodes.find(end.names[0] as string) : undefined,
  );
  if (!dropsAllPackets(fault) || oneWay === true || a === undefined || b === undefined) return undefined;
  const summary = `${listNames(nodes.namesOf([a, b]).map(shortenName))} cannot reach each other directly.`;
  const hops = measureHops(reverse(adjacency), [b]);
  const path: number[] = [];
  for (let node = a, left = (hops.get(a) ?? 0) - 1; left > 0; left--) {
    node = nodes.sortByName(adjacency.get(node)?.filter((next) => hops.get(next) === left) ?? [])[0] as number;
    path.push(node);
  }
  if (path.length === 0) return summary;
  return `${summary} Messages can travel via ${listNames(nodes.namesOf(path).map(shortenName), MAX_LISTED_HOPS)}.`;
}
