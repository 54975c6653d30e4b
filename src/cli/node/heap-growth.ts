// Lets the heap of `peerster node` grow further between two full garbage collections. See
// docs/design/heap-growth.md.
//
// By default, V8 lets a small heap grow by only a few megabytes, so a burst of batches causes one full collection after
// another. V8's flags apply to the whole process, so the library must not use this module.

import { getHeapStatistics, setFlagsFromString } from 'node:v8';
import { totalMemory } from '../../system/process-memory.js';
import { BINARY_UNITS } from '../../text/units.js';

const { MiB } = BINARY_UNITS;

/**
 * The newest Node.js version on which the `collections` benchmark has checked the flag. The flag is internal to V8, and
 * a version without it would print an error.
 */
export const MAX_CHECKED_NODE_MAJOR = 26;

const MAX_GROWTH_PERCENT = 400;
/** Granularity of the growth. Less than one step is rounded down to 0, which selects V8's default behavior. */
const GROWTH_STEP_PERCENT = 50;
const MAX_GARBAGE_BYTES = 256 * MiB;
/** Smallest heap that has room for more garbage. V8 chooses this size in a container with 512 MiB. */
const MIN_HEAP_BYTES = 256 * MiB;
/** V8 flags with which the user controls the growth, asks for a small heap, or forbids changes to flags. */
const CONFLICTING_FLAG = /^--?(heap.growing.percent|optimize.for.size|lite.mode|freeze.flags.after.init)/;

interface Runtime {
  readonly nodeMajor: number;
  readonly execArgv: readonly string[];
  /** V8's heap limit, in bytes. */
  readonly heapLimit: number;
  /** The memory of the machine or the limit of the container, whichever is lower, in bytes. */
  readonly memory: number;
}

/** Returns the bytes of garbage that may accumulate between two full collections, or 0 to keep V8's default. */
export function garbageBudget({ nodeMajor, execArgv, heapLimit, memory }: Runtime): number {
  if (nodeMajor > MAX_CHECKED_NODE_MAJOR || execArgv.some((flag) => CONFLICTING_FLAG.test(flag))) return 0;
  const heap = Math.min(heapLimit, memory / 2);
  return heap < MIN_HEAP_BYTES ? 0 : Math.min(MAX_GARBAGE_BYTES, heap / 4);
}

/** Returns the value of `--heap-growing-percent` with which `liveBytes` of data grow by at most `budgetBytes`. */
export function growthPercent(liveBytes: number, budgetBytes: number): number {
  const steps = Math.floor((100 * budgetBytes) / liveBytes / GROWTH_STEP_PERCENT);
  return Math.min(MAX_GROWTH_PERCENT, steps * GROWTH_STEP_PERCENT);
}

/** Runs a callback after a collection has freed an object. A registry works only as long as it is reachable. */
const finalizers = new FinalizationRegistry<() => void>((callback) => callback());

/**
 * Adjusts the growth of the heap to the live data after each full collection, from the next collection on.
 *
 * V8 rejects code caches that were created with other flags, including the caches of Node's built-in modules. Call this
 * function only after the program's cache has been saved. The flag does not change before the next full collection, so
 * the modules that a node loads for its first calls normally still use their caches.
 */
export function adaptHeapGrowth(): void {
  const budget = garbageBudget({
    nodeMajor: Number.parseInt(process.versions.node, 10),
    execArgv: process.execArgv,
    heapLimit: getHeapStatistics().heap_size_limit,
    memory: totalMemory(),
  });
  if (budget === 0) return;
  const adapt = (): void => {
    // Binary payloads are outside the heap, but V8 applies the growth to them too.
    const { used_heap_size, external_memory } = getHeapStatistics();
    setFlagsFromString(`--heap-growing-percent=${growthPercent(used_heap_size + external_memory, budget)}`);
    finalizers.register({}, adapt);
  };
  finalizers.register({}, adapt);
}
