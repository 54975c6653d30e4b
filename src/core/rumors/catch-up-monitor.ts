import type { MessageLog } from './log.js';

/** Change of an origin's lag that still counts as jitter, in milliseconds. */
const JITTER_MS = 500;

/**
 * Shows whether a node in a cluster is still working through older messages. A wait for one origin must not time out
 * meanwhile, because that origin's rumors may be queued behind the others. New traffic must not prolong a wait forever.
 *
 * The *lag* of a message is its monotonic arrival time minus its publication time. The value contains the unknown
 * offset between two clocks, so only its changes are meaningful. New messages have a steady lag. A backlog arrives
 * faster or slower than it was published, so its lag keeps moving out of the range that has been observed so far.
 */
export class CatchUpMonitor {
  private position: number;
  private readonly lags = new Map<string, { min: number; max: number }>();

  /** @param wallTime Current time, in Unix milliseconds. */
  constructor(
    private readonly log: MessageLog,
    private readonly wallTime: number,
  ) {
    this.position = log.next;
  }

  /** Returns whether the node has accepted older messages since the last call, or is waiting for its disk. */
  sample(): boolean {
    const { log } = this;
    let isCatchingUp = log.isWriteBufferFull;
    for (let position = Math.max(this.position, log.tailStart); position < log.next; position++) {
      const entry = log.at(position);
      if (entry.kind === 'gap' || entry.message.kind !== 'rumor') continue;
      const { origin, cluster } = entry.message;
      if (cluster !== undefined && this.isBacklog(origin, cluster.publishedAt, entry.at)) isCatchingUp = true;
    }
    this.position = log.next;
    return isCatchingUp;
  }

  private isBacklog(origin: string, publishedAt: number, arrivedAt: number): boolean {
    const lag = arrivedAt - publishedAt;
    const range = this.lags.get(origin);
    if (range === undefined) {
      this.lags.set(origin, { min: lag, max: lag });
      // One message shows no trend, so the wall clock serves as a hint, once per origin.
      return publishedAt < this.wallTime;
    }
    if (lag < range.min - JITTER_MS) range.min = lag;
    else if (lag > range.max + JITTER_MS) range.max = lag;
    else return false;
    return true;
  }
}
