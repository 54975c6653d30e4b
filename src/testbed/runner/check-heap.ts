// Refuses runs that cannot fit in memory before they spend time on finding that out.

import { invalidSetting } from '../../core/protocol/errors.js';
import { heapLimitBytes } from '../../system/heap-size.js';
import { RecordLimit } from '../recording/record-limit.js';
import { latestEndTimeMs, type Scenario } from '../scenario/scenario.js';
import { countSenders, estimateMessagesPerSender } from '../scenario/workload.js';

/**
 * Minimum heap space that each emulated node needs in a run with a single rumor. With less space, the process spends
 * most of its time in garbage collection. See docs/studies/benchmarks.md for the measurements.
 */
export const MIN_NODE_BYTES = 4_400;

/**
 * Throws INVALID_SETTING if the emulated nodes would nearly fill the heap. Such a run would be slow and might run out
 * of memory only after several minutes.
 */
export function checkNodesFitInHeap(nodes: number, limit: number = heapLimitBytes()): void {
  if (nodes * MIN_NODE_BYTES <= limit) return;
  const megabytes = (bytes: number): number => Math.ceil(bytes / 2 ** 20);
  throw invalidSetting(
    `${nodes.toLocaleString('en-US')} nodes do not fit in the heap limit of ${megabytes(limit).toLocaleString('en-US')} MiB; use fewer nodes or a machine with more memory, and remove any --max-old-space-size option that lowers the limit`,
  );
}

/** Throws INVALID_SETTING if the record of the workloads' deliveries would exceed its memory limit. */
export function checkRecordFitsInHeap(scenario: Scenario): void {
  const { nodes, workload: workloads } = scenario;
  const messages = workloads.reduce((sum, workload) => {
    const end = Math.min(workload.end ?? Infinity, latestEndTimeMs(scenario));
    return sum + countSenders(workload, nodes) * estimateMessagesPerSender({ ...workload, end });
  }, 0);
  const excess = new RecordLimit().describeExcess(messages, nodes.length);
  if (excess !== undefined) throw invalidSetting(excess);
}
