import type { MessageLog } from './log.js';

/**
 * Shows whether a node in a cluster is still working through older messages. A wait for one origin must not time out
 * meanwhile, because that origin's rumors may be queued behind the others. Only messages from before the wait count, so
 * new traffic cannot prolong a wait forever.
 */
export class CatchUpMonitor {
  private position: number;

  constructor(private readonly log: MessageLog) {
    this.position = log.next;
  }

  /**
   * Returns the earliest publication time of the messages that the node has accepted since the last call, in Unix
   * milliseconds, or Infinity if none has a time. Returns -Infinity while the node drops messages to wait for its disk.
   */
  sample(): number {
    const { log } = this;
    let earliest = log.isWriteBufferFull ? Number.NEGATIVE_INFINITY : Number.POSITIVE_INFINITY;
    for (let position = Math.max(this.position, log.oldestOfRun); position < log.next; position++) {
      const entry = log.at(position);
      if (entry.kind !== 'gap' && entry.message.kind === 'rumor')
        earliest = Math.min(earliest, entry.message.cluster?.publishedAt ?? earliest);
    }
    this.position = log.next;
    return earliest;
  }
}
