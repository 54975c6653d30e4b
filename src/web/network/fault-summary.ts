// Summarizes the active faults for the caption of the network view. The summary is derived from the state of the
// network, so it includes faults that other clients injected and faults that began before the page opened.

import type { Fault } from '../../gen/web/peerster/v1alpha/network_pb.js';
import { asSentence, listNames, shortenName } from '../ui/text.js';
import { dropsAllPackets } from './command-results.js';
import { affects, type NodeLifecycleState } from './model/changes.js';
import type { NetworkModel } from './model/network-model.js';

/**
 * Returns sentences that describe one link fault and the crashed and paused nodes at the displayed time. The newest
 * fault that cuts links takes precedence over other link faults.
 */
export function summarizeFaults({ displayedTopology: { states, faults }, faultsById, nodes }: NetworkModel): string[] {
  const namesIn = (...wanted: NodeLifecycleState[]): string[] =>
    states.flatMap((state, node) => (wanted.includes(state) ? nodes.nameOf(node) : []));
  const active = [...faults].flatMap((id) => faultsById.get(id) ?? []);
  const fault = active.findLast(dropsAllPackets) ?? active.at(-1);
  const [down, paused] = [namesIn('down'), namesIn('paused')];
  const sentences: string[] = [];
  if (fault !== undefined)
    sentences.push(describePartition(fault, namesIn('up', 'paused', 'down')) ?? asSentence(fault.description));
  if (down.length > 0) sentences.push(`${listNodes(down)} crashed.`);
  if (paused.length > 0) sentences.push(`${listNodes(paused)} ${paused.length === 1 ? 'is' : 'are'} paused.`);
  return sentences;
}

/** Names both sides of a fault that splits all nodes into two groups. Returns undefined for any other fault. */
function describePartition(fault: Fault, names: readonly string[]): string | undefined {
  if (!dropsAllPackets(fault) || !fault.selection?.groups.length) return undefined;
  const separatedFrom = (node: string): string[] =>
    names.filter((other) => affects(fault, node, other) && affects(fault, other, node));
  const second = separatedFrom(names[0] as string);
  if (second[0] === undefined) return undefined;
  const first = separatedFrom(second[0]);
  const hasThirdGroup = first.some((name) => affects(fault, name, names[0] as string));
  if (hasThirdGroup || first.length + second.length < names.length) return undefined;
  return `The network is partitioned: ${listNodes(first)} cannot reach ${listNodes(second)}.`;
}

function listNodes(names: readonly string[]): string {
  return listNames(names.map(shortenName));
}
