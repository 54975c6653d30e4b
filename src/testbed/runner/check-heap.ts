import { getHeapStatistics } from 'node:v8';
import { invalidSetting } from '../../core/protocol/errors.js';

/** Bytes of an emulated node with one rumor: with less the process mostly collects garbage, and with as much it need not. Measured: docs/benchmarks.md. */
const LEAST_NODE_BYTES = 4_500;
const USUAL_NODE_BYTES = 8_000;

/** Throws INVALID_SETTING where so many emulated nodes would nearly fill the heap: such a run is slow, and may end after minutes. */
export function checkHeap(nodes: number, limit: number = getHeapStatistics().heap_size_limit): void {
  if (nodes * LEAST_NODE_BYTES <= limit) return;
  const megabytes = (bytes: number): number => Math.ceil(bytes / 2 ** 20);
  throw invalidSetting(
    `${nodes.toLocaleString('en-US')} nodes do not fit in the heap limit of ${megabytes(limit).toLocaleString('en-US')} MiB; use fewer nodes, or set NODE_OPTIONS=--max-old-space-size=${megabytes(nodes * USUAL_NODE_BYTES)} if this machine has enough memory`,
  );
}
