// Workloads: the schedules and contents of the messages that nodes publish during a run.

import type { Random } from '../../core/protocol/random.js';
import { EXPONENTIAL_QUANTILES, quantileAt } from './links/quantiles.js';
import { matchesPatterns } from './node-patterns.js';

/** The timing of a sender's messages. Intervals are in milliseconds. */
export type ArrivalProcess =
  /** One message at a fixed interval. */
  | { readonly kind: 'constant'; readonly every: number }
  /** A Poisson process with mean interval `every`. */
  | { readonly kind: 'poisson'; readonly every: number }
  /** A burst of `messages` messages at a fixed interval. */
  | { readonly kind: 'burst'; readonly messages: number; readonly every: number };

/** An inclusive range of message sizes, in bytes. */
interface SizeRange {
  readonly min: number;
  readonly max: number;
}

/** A stream of messages that nodes publish. Times are in milliseconds since the end of the warm-up. */
export interface Workload {
  /**
   * Names or patterns of the senders, each of which publishes at the given rate. The value `any` picks a random running
   * node for each message.
   */
  readonly from: readonly string[] | 'any';
  readonly process: ArrivalProcess;
  readonly start: number;
  /** Time after which no more messages are published. */
  readonly end: number | undefined;
  /** Number of messages per sender, or the total number if `from` is `any`. */
  readonly messages: number | undefined;
  /** Size range of generated messages. Undefined if `text` is set or the default size is used. */
  readonly size: SizeRange | undefined;
  readonly text: string | undefined;
  /** Whether each message is shared as a file that all other nodes must download. */
  readonly files?: boolean | undefined;
}

/**
 * Yields the publication times of one sender's messages in ascending order, in whole milliseconds, until the workload
 * ends.
 */
export function* publicationTimes({ process, start, end, messages }: Workload, random: Random): Generator<number> {
  const last = end ?? Number.POSITIVE_INFINITY;
  let due = start + (process.kind === 'poisson' ? nextInterval(process, random) : 0);
  for (let sent = 0; sent < (messages ?? Number.POSITIVE_INFINITY) && due <= last;) {
    const burstSize =
      process.kind === 'burst' ? Math.min(process.messages, (messages ?? Number.POSITIVE_INFINITY) - sent) : 1;
    for (let at = 0; at < burstSize; at++) yield Math.round(due);
    sent += burstSize;
    due += nextInterval(process, random);
  }
}

/** Returns the number of senders that publish at the workload's rate. A workload from `any` has one such sender. */
export function countSenders({ from }: Workload, nodes: readonly { readonly name: string }[]): number {
  return from === 'any' ? 1 : nodes.filter(({ name }) => matchesPatterns(from, name)).length;
}

/**
 * Returns the number of messages that one sender publishes, or about that number for a Poisson process. An endless
 * workload counts with one burst, because its size depends on how long a client runs the network.
 */
export function estimateMessagesPerSender({ process, start, end, messages }: Workload): number {
  const burst = process.kind === 'burst' ? process.messages : 1;
  if (end === undefined) return messages ?? burst;
  const bursts = Math.max(0, 1 + Math.floor((end - start) / Math.max(process.every, 0.001)));
  return Math.min(messages ?? Number.POSITIVE_INFINITY, bursts * burst);
}

function nextInterval({ kind, every }: ArrivalProcess, random: Random): number {
  return kind === 'poisson' ? (every * quantileAt(EXPONENTIAL_QUANTILES, random.next())) / 1_000 : every;
}

const LETTERS = 'abcdefghijklmnopqrstuvwxyz';

/**
 * Returns the text of the message with the given index in a workload. Sizes are drawn uniformly from the inclusive size
 * range.
 */
export function createMessageText({ text, size }: Workload, index: number, random: Random): string {
  if (text !== undefined) return text.replaceAll('{n}', String(index));
  const { min, max } = size ?? { min: 32, max: 32 };
  const bytes = min + random.below(max - min + 1);
  const prefix = `${index} `.slice(0, bytes);
  return (prefix + LETTERS.repeat(Math.ceil(bytes / LETTERS.length) + 1).slice(index % LETTERS.length)).slice(0, bytes);
}
