// Browser utilities: a limit on streaming connections across tabs, values persisted in local storage, saving files,
// and throttled change notifications.

import { type ReadonlySignal, type Signal, signal } from '@preact/signals';

/**
 * Maximum number of long-lived streams across all tabs. Browsers allow six connections per server, and other calls need
 * the rest.
 */
const MAX_STREAMS = 3;

/** Releases a stream slot. */
export type ReleaseSlot = () => void;

/**
 * Reserves one of the slots for long-lived streams that all tabs share. The slot is freed when it is released or the
 * tab is closed.
 *
 * @returns A function that releases the slot, or undefined if all slots are in use.
 */
export async function acquireStreamSlot(): Promise<ReleaseSlot | undefined> {
  for (let slot = 0; slot < MAX_STREAMS; slot++) {
    const release = await tryLock(`peerster.stream.${slot}`);
    if (release !== undefined) return release;
  }
  return undefined;
}

/**
 * Tries to acquire a Web Lock without waiting. Always succeeds if the Web Locks API is unavailable, for example on
 * insecure origins.
 */
function tryLock(name: string): Promise<ReleaseSlot | undefined> {
  return new Promise((resolve) => {
    const hold = (lock: Lock | null): Promise<void> | undefined => {
      if (lock !== null) return new Promise((release) => resolve(release));
      resolve(undefined);
      return undefined;
    };
    const { locks } = navigator as Partial<Navigator>;
    if (locks === undefined) resolve(() => {});
    else locks.request(name, { ifAvailable: true }, hold).catch(() => resolve(() => {}));
  });
}

/**
 * Creates a signal whose value is persisted in storage, if available.
 *
 * @param read Validates the stored value, which is undefined if nothing is stored, and returns the initial value.
 */
export function storedSignal<T>(key: string, read: (stored: unknown) => T, area?: StorageArea): Signal<T> {
  const persisted = signal(read(readStored(key, area)));
  persisted.subscribe((value) => writeStored(key, value, area));
  return persisted;
}

/** Local storage is shared by all tabs. Session storage belongs to one tab, and survives a reload. */
type StorageArea = 'localStorage' | 'sessionStorage';

/**
 * Reads a JSON value from storage, or returns undefined if it is missing or unreadable. Callers must validate the
 * value.
 */
export function readStored(key: string, area: StorageArea = 'localStorage'): unknown {
  try {
    return JSON.parse(globalThis[area].getItem(key) ?? 'null') ?? undefined;
  } catch {
    return undefined;
  }
}

/** Writes a JSON value to storage. Does nothing if storage is unavailable. */
export function writeStored(key: string, value: unknown, area: StorageArea = 'localStorage'): void {
  try {
    globalThis[area].setItem(key, JSON.stringify(value));
  } catch {
    // Persistence is optional, so storage errors are ignored.
  }
}

/** Removes a value from local storage. Does nothing if storage is unavailable. */
export function removeStored(key: string): void {
  if (listStoredKeys(key).length > 0) localStorage.removeItem(key);
}

/** Returns the keys in local storage that start with `prefix`, or no keys if storage is unavailable. */
export function listStoredKeys(prefix: string): readonly string[] {
  try {
    return Object.keys(localStorage).filter((key) => key.startsWith(prefix));
  } catch {
    return [];
  }
}

/** Makes the browser save a blob, or the content at a URL, as a file. */
export function saveAs(name: string, source: Blob | string): void {
  const href = source instanceof Blob ? URL.createObjectURL(source) : source;
  Object.assign(document.createElement('a'), { href, download: name }).click();
  if (source instanceof Blob) URL.revokeObjectURL(href);
}

/** Minimum interval between change notifications, in milliseconds. Twenty updates per second appear continuous. */
const THROTTLE_INTERVAL_MS = 50;

/** A throttled change notification that limits how often subscribed components re-render. */
export class ChangeSignal {
  private readonly counter = signal(0);
  private isScheduled = false;

  /** A counter that is incremented after changes, at most once per throttle interval. */
  get version(): ReadonlySignal<number> {
    return this.counter;
  }

  notify(): void {
    if (this.isScheduled) return;
    this.isScheduled = true;
    setTimeout(() => {
      this.isScheduled = false;
      this.counter.value++;
    }, THROTTLE_INTERVAL_MS);
  }
}

/** Resolves after `ms` milliseconds. */
export function wait(ms: number): Promise<void> {
  return new Promise((resolve) => void setTimeout(resolve, ms));
}

/** Generates a request ID. `crypto.randomUUID` is missing on pages that are served without TLS. */
export function randomId(): string {
  return Array.from(crypto.getRandomValues(new Uint32Array(4)), (part) => part.toString(36)).join('-');
}

const owners = new Set<string>();

/** Records whether closing the tab would lose the work of `owner`. If so, the browser asks for confirmation first. */
export function guardClosing(owner: string, hasPendingWork: boolean): void {
  if (hasPendingWork) owners.add(owner);
  else owners.delete(owner);
  // oxlint-disable-next-line unicorn/prefer-add-event-listener -- there is one handler, and tests run without a window
  globalThis.onbeforeunload = owners.size === 0 ? null : (event) => event.preventDefault();
}
