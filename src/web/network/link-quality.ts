// The effective packet loss and delay of links, which combine the network's baseline with its active faults. As in the
// engines, losses are independent and delays add up.

import { fromDuration } from '../../../clients/typescript/src/durations.js';
import type { DelayFault, Fault } from '../../gen/web/peerster/v1alpha/network_pb.js';
import { FAULT_KINDS } from '../../testbed/scenario/faults/fault.js';
import { affects } from './model/changes.js';

/** The names of the two ends of a link, or undefined to select all links. */
export type LinkScope = readonly [string, string] | undefined;

/** The packet loss and delay of a link. */
export interface LinkQuality {
  /** Probability that a packet is lost, from 0 to 1. */
  readonly loss: number;
  /** Mean delay of a packet, in milliseconds. */
  readonly delay: number;
}

/** Returns the combined packet loss and delay of faults that apply to the same link. */
export function combineFaults(faults: readonly Fault[]): LinkQuality {
  let [loss, delay] = [0, 0];
  for (const fault of faults) {
    loss += (1 - loss) * lossOf(fault);
    if (fault.kind.case === 'delay') delay += meanOf(fault.kind.value);
  }
  return { loss, delay };
}

/**
 * Describes the effective packet loss and delay of one link or of all links.
 *
 * @param faults The network's baseline and its active faults.
 */
export function describeQuality(faults: readonly Fault[], between: LinkScope): string {
  if (between === undefined) {
    const common = faults.filter(affectsAllLinks);
    const exceptions = common.length < faults.length ? ' Some links differ. Select a link to see its values.' : '';
    return `All links: ${summarize(common)}.${exceptions}`;
  }
  const [a, b] = between;
  const forward = summarize(faults.filter((fault) => affects(fault, a, b)));
  const backward = summarize(faults.filter((fault) => affects(fault, b, a)));
  return forward === backward
    ? `Between ${a} and ${b}: ${forward}.`
    : `From ${a} to ${b}: ${forward}. From ${b} to ${a}: ${backward}.`;
}

function affectsAllLinks({ selection }: Fault): boolean {
  return selection === undefined || (!selection.senders && !selection.receivers && selection.groups.length === 0);
}

/** Kinds of faults whose whole effect is a packet loss rate or a delay. */
const QUANTIFIED_KINDS = new Set<Fault['kind']['case']>(['loss', 'burstLoss', 'linkFailure', 'delay']);

function summarize(faults: readonly Fault[]): string {
  const { loss, delay } = combineFaults(faults);
  const isVariable = faults.some(({ kind }) => kind.case === 'delay' && kind.value.distribution.case !== 'constant');
  const others = faults.filter(({ kind }) => !QUANTIFIED_KINDS.has(kind.case)).map(({ description }) => description);
  const round = (value: number): number => Number(value.toPrecision(5));
  const values = `${round(100 * loss)}% packet loss and ${round(delay)} ms ${isVariable ? 'mean delay' : 'delay'}`;
  return [values, ...others].join(', plus ');
}

function lossOf({ kind }: Fault): number {
  if (kind.case === 'loss') return kind.value;
  if (kind.case !== 'burstLoss') return kind.case === 'linkFailure' ? 1 : 0;
  const { goodToBad = 0, badToGood = 0, lossWhenGood, lossWhenBad = 1 } = kind.value;
  return FAULT_KINDS.burstLoss.lossRate?.({ goodToBad, badToGood, lossWhenGood, lossWhenBad }) ?? 0;
}

/** Returns the nominal mean of a delay in milliseconds, which ignores that a normal distribution is clamped at 0. */
function meanOf({ distribution: { case: name, value } }: DelayFault): number {
  if (name === 'uniform') return (fromDuration(value.min) + fromDuration(value.max)) / 2;
  if (name === 'exponential') return fromDuration(value.min) + fromDuration(value.scale);
  return fromDuration(name === 'normal' ? value.mean : value);
}
