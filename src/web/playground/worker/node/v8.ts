/** Chromium only. */
declare const performance: Performance & { readonly memory?: { readonly jsHeapSizeLimit: number } };

/** What of `node:v8` the emulator uses. */
export function getHeapStatistics(): { readonly heap_size_limit: number } {
  return { heap_size_limit: performance.memory?.jsHeapSizeLimit ?? 2 ** 31 };
}
