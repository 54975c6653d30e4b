// Helpers that create common faults for `Network.addFaults`. Build other faults with `network.Fault.fromPartial`.

import { DelayFault, Fault } from '../../../src/gen/peerster/v1alpha/network.js';
import { toDuration } from './durations.js';
import { type NodeSelector, selectNodes } from './selection.js';

/** Returns a copy of `fault` that heals automatically after `ms` milliseconds of network time. */
export function withDuration(ms: number, fault: Fault): Fault {
  return { ...fault, duration: toDuration(ms) };
}

/** Returns a fault that drops all packets between groups. Nodes that are in no group form one additional group. */
export function partition(...groups: readonly NodeSelector[]): Fault {
  const selections = groups.map((group) => selectNodes(group));
  // In a partition, a group of all nodes gets only the nodes that no other group selects.
  const hasRemainder = selections.some(({ all, names, count }) => !count && (all || names?.includes('*')));
  const selection = { groups: hasRemainder ? selections : [...selections, { all: true }] };
  return Fault.fromPartial({ selection, kind: { $case: 'linkFailure', value: {} } });
}

/** Returns a fault that drops each packet on every link with the given probability, from 0 to 1. */
export function loss(probability: number): Fault {
  return Fault.fromPartial({ kind: { $case: 'loss', value: probability } });
}

/** Returns a fault that delays each packet on every link by `ms` milliseconds. */
export function delay(ms: number): Fault {
  const value = DelayFault.fromPartial({ distribution: { $case: 'constant', value: toDuration(ms) } });
  return Fault.fromPartial({ kind: { $case: 'delay', value } });
}

/** Returns a fault that duplicates each packet on every link with the given probability, from 0 to 1. */
export function duplication(probability: number): Fault {
  return Fault.fromPartial({ kind: { $case: 'duplication', value: probability } });
}

/**
 * Returns a fault that drops the packets that exceed `bytes` on every link, like a path that drops IP fragments. The
 * size includes 28 bytes of IP and UDP headers.
 */
export function mtu(bytes: number): Fault {
  return Fault.fromPartial({ kind: { $case: 'mtu', value: BigInt(bytes) } });
}

/** Returns a fault that delays each packet that the given nodes send or receive by `ms` milliseconds. */
export function slow(ms: number, ...nodes: readonly NodeSelector[]): Fault {
  return Fault.fromPartial({
    selection: { senders: selectNodes(...nodes) },
    kind: { $case: 'slow', value: { delay: toDuration(ms) } },
  });
}
