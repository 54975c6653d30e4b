import { type ReadonlySignal, type Signal, signal } from '@preact/signals';

/** Connections that all pages of this server keep open together. A browser opens six to one server, and calls need some of them. */
const MOST_STREAMS = 3;

/** Gives a slot back. */
export type Release = () => void;

/**
 * Takes one of the few connections that pages may keep open; undefined: other tabs and windows have them all. A slot is free again when it is given
 * back, or when its page is closed.
 */
export async function takeStreamSlot(): Promise<Release | undefined> {
  for (let slot = 0; slot < MOST_STREAMS; slot++) {
    const release = await tryLock(`peerster.stream.${slot}`);
    if (release !== undefined) return release;
  }
  return undefined;
}

/** Pages of other machines without encryption, and of files, have no locks: they have to do without. */
function tryLock(name: string): Promise<Release | undefined> {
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

/** A signal whose value the browser keeps for the next visit, if it keeps anything. `read` checks what was kept; undefined: nothing was. */
export function storedSignal<T>(key: string, read: (kept: unknown) => T): Signal<T> {
  const stored = signal(read(readStored(key)));
  stored.subscribe((value) => writeStored(key, value));
  return stored;
}

/** What the browser has kept under a key since an earlier visit; undefined: nothing. It may be anything: others may have written it. */
export function readStored(key: string): unknown {
  try {
    return JSON.parse(localStorage.getItem(key) ?? 'null') ?? undefined;
  } catch {
    return undefined;
  }
}

/** Keeps a value for the next visit. Where the browser stores nothing, it lasts as long as the page. */
export function writeStored(key: string, value: unknown): void {
  try {
    localStorage.setItem(key, JSON.stringify(value));
  } catch {
    // The page works without.
  }
}

/** ms between two changes that are shown: some 20 a second look like all of them. */
const INTERVAL = 50;

/** Says that something has changed, for components that show it: however fast changes come, they draw only so often. */
export class ChangeSignal {
  private readonly counter = signal(0);
  private isDue = false;

  /** Grows with changes. */
  get version(): ReadonlySignal<number> {
    return this.counter;
  }

  touch(): void {
    if (this.isDue) return;
    this.isDue = true;
    setTimeout(() => {
      this.isDue = false;
      this.counter.value++;
    }, INTERVAL);
  }
}

/** Resolves after so many ms. */
export function wait(ms: number): Promise<void> {
  return new Promise((resolve) => void setTimeout(resolve, ms));
}
