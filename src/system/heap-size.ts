// The heap limit on which all memory estimates are based. The playground replaces this module.

import { getHeapStatistics } from 'node:v8';

/** Part of `heapLimitBytes` that is set aside for V8's young generation, which cannot store long-lived objects. */
export const YOUNG_GENERATION_BYTES = 48 * 2 ** 20;

/** Returns the options that were passed to Node.js. Later options override earlier options. */
export function nodeOptions(): string {
  return [process.env['NODE_OPTIONS'], ...process.execArgv].join(' ').replaceAll('_', '-');
}

/**
 * Returns the heap limit of this process, in bytes.
 *
 * V8's own figure includes the young generation, whose size does not follow `--max-old-space-size` and depends on the
 * version of Node.js. With that option set to 48, Node.js 24 reports 240 MiB, but aborts at 48 MiB of long-lived objects.
 */
export function heapLimitBytes(): number {
  const oldSpaceMiB = Number([...nodeOptions().matchAll(/--max-old-space-size=(\d+)/g)].at(-1)?.[1]);
  const limit = getHeapStatistics().heap_size_limit;
  return oldSpaceMiB > 0 ? Math.min(limit, oldSpaceMiB * 2 ** 20 + YOUNG_GENERATION_BYTES) : limit;
}
