// Helpers that create common faults for `Network.addFaults`. Build other faults with `network.Fault.fromPartial`.

import { inspect } from 'node:util';
import { type DeepPartial, type DelayFault, Fault } from '../../../src/gen/peerster/v1alpha/network.js';
import { toDuration } from './durations.js';
import { invalidRequestError } from './errors.js';
import { rejectUnknownOptions, requireTimeout, toFiniteDuration, toUint64 } from './options.js';
import { type NodeArguments, type NodeSelector, requireNodes, splitArguments } from './selection.js';

/** Options for faults that affect links. */
export interface LinkFaultOptions {
  /** Restricts the fault to the links of these nodes. Default: all links. */
  readonly at?: NodeSelector;
  /** Restricts the fault to the links between two nodes or groups, in both directions. Excludes `at`. */
  readonly between?: readonly [NodeSelector, NodeSelector];
}

/** Options for a partition. */
export interface PartitionOptions {
  /** If true, only packets from an earlier group to a later group are dropped. Default: false. */
  readonly oneWay?: boolean;
}

/** Returns a copy of `fault` that heals automatically after `ms` milliseconds of network time. */
export function withDuration(ms: number, fault: Fault): Fault {
  return { ...fault, duration: toDuration(requireTimeout('duration', ms)) };
}

/** Returns a fault that drops all packets between groups. Nodes that are in no group form one additional group. */
export function partition(...args: NodeArguments<PartitionOptions>): Fault {
  const [groups, options] = splitArguments(args);
  rejectUnknownOptions(options, ['oneWay']);
  const { oneWay = false } = options;
  if (groups.length === 0)
    throw invalidRequestError("a partition requires at least one group, for example partition(['n1', 'n2'])");
  const selections = groups.map((group) => requireNodes(group));
  // In a partition, a group of all nodes gets only the nodes that no other group selects.
  const hasRemainder = selections.some(({ all, names, count }) => !count && (all || names?.includes('*')));
  const selection = { groups: hasRemainder ? selections : [...selections, { all: true }], oneWay };
  return Fault.fromPartial({ selection, kind: { $case: 'linkFailure', value: {} } });
}

/** Returns a fault that drops each packet with the given probability, from 0 to 1. */
export function loss(probability: number, options: LinkFaultOptions = {}): Fault {
  return linkFault({ $case: 'loss', value: probability }, options);
}

/**
 * Returns a fault that drops packets in bursts, using the Gilbert-Elliott model.
 *
 * @param goodToBad - Probability per packet that a link enters the bad state.
 * @param badToGood - Probability per packet that a link returns to the good state.
 * @param options - `lossWhenGood` (default: 0) and `lossWhenBad` (default: 1) are the loss probabilities in each state.
 */
export function burstLoss(
  goodToBad: number,
  badToGood: number,
  {
    lossWhenGood = 0,
    lossWhenBad,
    ...options
  }: LinkFaultOptions & { lossWhenGood?: number; lossWhenBad?: number } = {},
): Fault {
  return linkFault({ $case: 'burstLoss', value: { goodToBad, badToGood, lossWhenGood, lossWhenBad } }, options);
}

/**
 * Returns a fault that delays each packet by `ms` milliseconds.
 *
 * @param options - If `maxDelay` is set, the delay is uniformly distributed between `ms` and `maxDelay` milliseconds.
 *   If `jitter` is set instead, the delay is normally distributed with the mean `ms` and that standard deviation, and
 *   negative samples count as 0.
 */
export function delay(
  ms: number,
  { maxDelay, jitter, ...options }: LinkFaultOptions & { maxDelay?: number; jitter?: number } = {},
): Fault {
  if (maxDelay !== undefined && jitter !== undefined)
    throw invalidRequestError('the options maxDelay and jitter cannot be combined; pass only one');
  const base = toFiniteDuration('delay', ms);
  let distribution: DelayFault['distribution'] = { $case: 'constant', value: base };
  if (maxDelay !== undefined)
    distribution = { $case: 'uniform', value: { min: base, max: toFiniteDuration('maxDelay', maxDelay) } };
  if (jitter !== undefined)
    distribution = { $case: 'normal', value: { mean: base, jitter: toFiniteDuration('jitter', jitter) } };
  return linkFault({ $case: 'delay', value: { distribution } }, options);
}

/** Returns a fault that duplicates each packet with the given probability, from 0 to 1. */
export function duplication(probability: number, options: LinkFaultOptions = {}): Fault {
  return linkFault({ $case: 'duplication', value: probability }, options);
}

/** Returns a fault that flips one bit of each packet with the given probability, from 0 to 1. */
export function corruption(probability: number, options: LinkFaultOptions = {}): Fault {
  return linkFault({ $case: 'corruption', value: probability }, options);
}

/**
 * Returns a fault that limits the bandwidth of each link in each direction.
 *
 * @param options - Excess packets wait in a queue of `queueBytes` (default: 64 KiB), and are dropped if it is full.
 */
export function bandwidth(
  bytesPerSecond: number,
  { queueBytes, ...options }: LinkFaultOptions & { queueBytes?: number } = {},
): Fault {
  const value = {
    bytesPerSecond: toUint64('bytesPerSecond', bytesPerSecond),
    queueBytes: queueBytes === undefined ? undefined : toUint64('queueBytes', queueBytes),
  };
  return linkFault({ $case: 'bandwidth', value }, options);
}

/**
 * Returns a fault that drops the packets that exceed `bytes`, like a path that drops IP fragments. The size includes 28
 * bytes of IP and UDP headers.
 */
export function mtu(bytes: number, options: LinkFaultOptions = {}): Fault {
  return linkFault({ $case: 'mtu', value: toUint64('bytes', bytes) }, options);
}

/** Returns a fault that delays each packet that the given nodes send or receive by `ms` milliseconds. */
export function slow(nodes: NodeSelector, ms: number): Fault {
  return linkFault({ $case: 'slow', value: { delay: toFiniteDuration('delay', ms) } }, { at: nodes });
}

function linkFault(kind: DeepPartial<Fault>['kind'], options: LinkFaultOptions): Fault {
  rejectUnknownOptions(options, ['at', 'between']);
  return Fault.fromPartial({ kind, selection: selectLinks(options) });
}

function selectLinks({ at, between }: LinkFaultOptions): DeepPartial<Fault>['selection'] {
  if (between === undefined) return at === undefined ? undefined : { senders: requireNodes(at) };
  if (at !== undefined) throw invalidRequestError('the options at and between cannot be combined; pass only one');
  if (!Array.isArray(between) || between.length !== 2)
    throw invalidRequestError(
      `invalid between ${inspect(between)}: must be a pair of nodes or groups, for example ['n1', 'n2']`,
    );
  return { senders: requireNodes(between[0]), receivers: requireNodes(between[1]) };
}
