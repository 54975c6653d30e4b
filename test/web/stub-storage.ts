import { vi } from 'vitest';

/** Gives the page a storage as browsers have it. To be undone by `vi.unstubAllGlobals`. */
export function stubStorage(entries: Readonly<Record<string, string>> = {}): void {
  const items = new Map(Object.entries(entries));
  vi.stubGlobal('localStorage', {
    getItem: (key: string) => items.get(key) ?? null,
    setItem: (key: string, value: string) => items.set(key, value),
  });
}
