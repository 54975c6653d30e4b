// The memory limit of a run's delivery record, which grows with the product of messages and nodes.
//
// The limit depends on the largest heap that the run can get, and not on the heap of the current process, because a
// worker pool repeats a run that has outgrown its worker's heap. The number of workers therefore changes no result.

import { heapLimitBytes } from '../../system/heap-size.js';
import { formatBytes, formatCount } from '../../text/format.js';

/** Fraction of the heap that the record may use. The nodes' own logs and the report need the rest. */
const RECORD_FRACTION = 1 / 3;

/** Approximate sizes, in bytes. */
const BYTES = {
  /** Fixed overhead of each message's record. */
  message: 300,
  /** The time, sender and hop count of a delivery. */
  pair: 24,
  /** A copy of a message that a node has lost in a restart, or has fetched again. */
  copy: 60,
};

let maxHeapBytes: number | undefined;

/** Returns the size of the largest heap that a run can get, in bytes. */
export function getMaxHeapBytes(): number {
  return maxHeapBytes ?? heapLimitBytes();
}

/** Sets the size of the largest heap that a run can get. The default is the heap limit of this process. */
export function setMaxHeapBytes(bytes: number | undefined): void {
  maxHeapBytes = bytes;
}

/** The memory limit of one record. */
export class RecordLimit {
  private readonly bytes = RECORD_FRACTION * getMaxHeapBytes();

  /** Returns a description of the limit and the remedy if a record of this size exceeds it, and otherwise undefined. */
  describeExcess(messages: number, nodes: number, copies = 0): string | undefined {
    if (messages * (BYTES.message + nodes * BYTES.pair) + copies * BYTES.copy <= this.bytes) return undefined;
    const restarts = copies === 0 ? '' : ' with their restarts';
    return `recording ${formatCount(messages, 'message')} on ${formatCount(nodes, 'node')}${restarts} exceeds the limit of ${formatBytes(this.bytes)}, a third of the heap; use fewer messages or nodes, or raise the heap limit with more memory or NODE_OPTIONS=--max-old-space-size=SIZE`;
  }
}
