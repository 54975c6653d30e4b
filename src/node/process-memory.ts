import { getHeapStatistics } from 'node:v8';

/**
 * Returns the memory available to this process, in bytes. This is the V8 heap limit or the container's limit, whichever
 * is lower.
 */
export function processMemory(): number {
  const constrained = process.constrainedMemory();
  const heap = getHeapStatistics().heap_size_limit;
  return constrained > 0 ? Math.min(heap, constrained) : heap;
}
