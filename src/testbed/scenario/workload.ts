import type { Random } from '../../core/protocol/random.js';
import { EXPONENTIAL, quantileAt } from './links/quantiles.js';

/** When the messages of a sender are due. */
export type ArrivalProcess =
  /** One every so many ms. */
  | { readonly kind: 'constant'; readonly every: number }
  /** Independent of one another, so many ms apart on average. */
  | { readonly kind: 'poisson'; readonly every: number }
  /** So many at once, and again every so many ms. */
  | { readonly kind: 'burst'; readonly messages: number; readonly every: number };

/** Bytes of a text. */
interface SizeRange {
  readonly min: number;
  readonly max: number;
}

/** Messages that nodes publish at a rate. Times are ms since the end of the warm-up. */
export interface Workload {
  /** Names or patterns (`car*`) of nodes, each of which sends at this rate; or `any`: a random running node for each message. */
  readonly from: readonly string[] | 'any';
  readonly process: ArrivalProcess;
  readonly start: number;
  /** No message after this. */
  readonly end: number | undefined;
  /** Of each sender; of all together where they are drawn. */
  readonly messages: number | undefined;
  /** Of the texts; undefined where `text` is given. */
  readonly size: SizeRange | undefined;
  readonly text: string | undefined;
  /** Each text is the content of a file, which all others are to download. */
  readonly files?: boolean | undefined;
}

/** When one sender's messages are due, in whole ms, ascending; it ends where the workload does. */
export function* dueTimes({ process, start, end, messages }: Workload, random: Random): Generator<number> {
  const last = end ?? Number.POSITIVE_INFINITY;
  let due = start + (process.kind === 'poisson' ? gap(process, random) : 0);
  for (let sent = 0; sent < (messages ?? Number.POSITIVE_INFINITY) && due <= last; ) {
    const burstSize =
      process.kind === 'burst' ? Math.min(process.messages, (messages ?? Number.POSITIVE_INFINITY) - sent) : 1;
    for (let at = 0; at < burstSize; at++) yield Math.round(due);
    sent += burstSize;
    due += gap(process, random);
  }
}

function gap({ kind, every }: ArrivalProcess, random: Random): number {
  return kind === 'poisson' ? (every * quantileAt(EXPONENTIAL, random.next())) / 1_000 : every;
}

const LETTERS = 'abcdefghijklmnopqrstuvwxyz';

/** The text of the `number`-th message of a workload. Sizes are drawn uniformly, both ends included. */
export function createMessageText({ text, size }: Workload, index: number, random: Random): string {
  if (text !== undefined) return text.replaceAll('{n}', String(index));
  const { min, max } = size ?? { min: 32, max: 32 };
  const bytes = min + random.below(max - min + 1);
  const prefix = `${index} `.slice(0, bytes);
  return (prefix + LETTERS.repeat(Math.ceil(bytes / LETTERS.length) + 1).slice(index % LETTERS.length)).slice(0, bytes);
}
