/** The nonstandard `performance.memory` property exists only in Chromium. */
declare const performance: Performance & { readonly memory?: { readonly jsHeapSizeLimit: number } };

/** Browser replacement for src/system/heap-size.ts. Assumes a 2 GiB heap if the limit is unknown. */
export function heapLimitBytes(): number {
  return performance.memory?.jsHeapSizeLimit ?? 2 ** 31;
}
