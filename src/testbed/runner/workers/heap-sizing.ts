// Chooses the V8 heap settings of worker processes. V8's defaults suit a browser tab: the heap is limited to 4 GiB on
// any machine, the young generation is small, and garbage can grow to three times the live data.

import { getHeapStatistics, setFlagsFromString } from 'node:v8';
import { heapLimitBytes, nodeOptions } from '../../../system/heap-size.js';
import { totalMemory } from '../../../system/process-memory.js';
import { BINARY_UNITS } from '../../../text/units.js';

const { MiB } = BINARY_UNITS;

/** Fraction of the memory for the workers' heaps. The rest is for buffers, the parent and the operating system. */
const HEAP_FRACTION = 0.85;
/** Semi-space size above which large runs get no faster. The young generation consists of two semi-spaces. */
const MAX_SEMI_SPACE_MIB = 128;
/** Garbage that may accumulate between two full collections, unless `MIN_GROWTH_PERCENT` allows more. */
const MAX_GARBAGE_BYTES = 384 * MiB;
/** Minimum heap growth between two full collections. With less, a huge run would spend its time collecting. */
const MIN_GROWTH_PERCENT = 15;

/** Returns the memory that all worker heaps share, based on the machine's memory or the container's limit. */
export function heapBudgetBytes(): number {
  return HEAP_FRACTION * totalMemory();
}

/** Returns the size of the largest heap that a run can get in this process or in a worker. */
export function largestHeapBytes(): number {
  return Math.max(heapLimitBytes(), hasExplicitHeapLimit() ? 0 : heapBudgetBytes());
}

/** Reports whether the user has chosen the heap limit. */
export function hasExplicitHeapLimit(options = nodeOptions()): boolean {
  return /--max-(old-space|heap)-size/.test(options);
}

/** Returns the Node.js flags for a heap of `bytes` bytes, omitting those that would override the user's options. */
export function heapFlags(bytes: number, options = nodeOptions()): string[] {
  const total = Math.floor(bytes / MiB);
  const semiSpace = Math.min(MAX_SEMI_SPACE_MIB, 2 ** Math.floor(Math.log2(total / 16)));
  return [
    ...(hasExplicitHeapLimit(options) ? [] : [`--max-old-space-size=${total - 2 * semiSpace}`]),
    ...(/--max-(semi-space|heap)-size/.test(options) ? [] : [`--max-semi-space-size=${semiSpace}`]),
  ];
}

/** Makes V8 collect garbage earlier as the heap grows, so that a huge run needs little more than its live data. */
export function limitHeapGrowth(): void {
  if (nodeOptions().includes('--heap-growing-percent')) return;
  setInterval(() => {
    const used = getHeapStatistics().used_heap_size;
    if (used < MAX_GARBAGE_BYTES / 2) return;
    const percent = Math.max(MIN_GROWTH_PERCENT, Math.round((100 * MAX_GARBAGE_BYTES) / used));
    // Unlike the size flags, V8 reads this flag after every full collection.
    setFlagsFromString(`--heap-growing-percent=${percent}`);
  }, 100).unref();
}
