import { vi } from 'vitest';

/** Installs an in-memory `localStorage`. Call `vi.unstubAllGlobals` to remove it. */
export function stubStorage(entries: Readonly<Record<string, string>> = {}): void {
  const items = new Map(Object.entries(entries));
  vi.stubGlobal('localStorage', {
    getItem: (key: string) => items.get(key) ?? null,
    setItem: (key: string, value: string) => items.set(key, value),
  });
}
