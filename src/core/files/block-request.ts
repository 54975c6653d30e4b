// A download's request for one block, from its creation until the block arrives. See request-scheduler.ts.

import type { FilePart } from './hash-tree.js';

/**
 * Identifies where a requested block belongs in a download: a chunk of `part`, or the next metafile or tree block if
 * `part` is undefined.
 */
export interface BlockTarget {
  readonly part: FilePart | undefined;
  /** Zero-based index of the chunk within the part. */
  readonly index: number;
}

/** Times are monotonic milliseconds. */
export class BlockRequest {
  /** The file positions that this block will fill. There can be several, because identical chunks share one block. */
  readonly targets: BlockTarget[] = [];
  /** Name of the source of the last attempt. A copy is not an attempt. */
  lastSource: string | undefined;
  /** Time of the last attempt. */
  sentAt = 0;
  /** Time at which the last attempt times out. */
  dueAt = Number.POSITIVE_INFINITY;
  attempts = 0;
  /** Number of later requests that have been answered since the last attempt. */
  overtakenCount = 0;
  /** Names of the sources that have received a copy of this request because the download had stalled. */
  copyRecipients: Set<string> | undefined;
  /** The name of the source for each turn. A turn is a series of consecutive attempts at one source. */
  private readonly triedSources: string[] = [];
  /** Number of attempts in the last turn. */
  private consecutiveAttempts = 0;

  constructor(
    readonly hash: Uint8Array,
    /** The hash in hex. */
    readonly key: string,
    readonly createdAt: number,
  ) {}

  /** Zero-based index of the chunk within the file, or undefined if the block is a metafile or tree block. */
  get chunk(): number | undefined {
    const { part, index } = this.targets[0] as BlockTarget;
    return part === undefined ? undefined : part.firstChunk + index;
  }

  /** Returns the index of the last turn of `source`, or -1 if the source has had no turn. A copy is not a turn. */
  lastTurnOf(source: string): number {
    return this.triedSources.lastIndexOf(source);
  }

  wasSentTo(source: string): boolean {
    return this.triedSources.includes(source) || this.copyRecipients?.has(source) === true;
  }

  /** Returns how many of the most recent consecutive attempts went to `source`. */
  consecutiveAttemptsAt(source: string): number {
    return this.triedSources.at(-1) === source ? this.consecutiveAttempts : 0;
  }

  onSent(source: string, now: number, timeout: number): void {
    this.consecutiveAttempts = this.consecutiveAttemptsAt(source) + 1;
    if (this.consecutiveAttempts === 1) this.triedSources.push(source);
    this.lastSource = source;
    this.sentAt = now;
    this.dueAt = now + timeout;
    this.attempts++;
    this.overtakenCount = 0;
  }
}
