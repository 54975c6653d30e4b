/** The nonstandard `performance.memory` property exists only in Chromium. */
declare const performance: Performance & { readonly memory?: { readonly jsHeapSizeLimit: number } };

/** Browser replacement for `getHeapStatistics` from `node:v8`. Assumes a 2 GiB heap if the limit is unknown. */
export function getHeapStatistics(): { readonly heap_size_limit: number } {
  return { heap_size_limit: performance.memory?.jsHeapSizeLimit ?? 2 ** 31 };
}
