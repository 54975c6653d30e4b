// The cache of a log's pages and indexes, and the queue of the loads that fill it.
//
// The cache evicts the least recently used items. An item that a reader has waited for is reserved until its first use,
// and loads pause while such items fill half of the cache. Every reader therefore makes progress, however many wait.

import { isTemporaryError } from '../../../system/disk-full.js';
import type { StorageClock } from '../storage-clock.js';
import type { ReadableFile } from './log-disk.js';

/** Node.js has four threads for file operations, and writes must not wait for reads. */
const MAX_CONCURRENT_LOADS = 2;
/** Number of items that are kept even if they exceed a small cache. A reader needs an index and a few pages. */
const MIN_ITEMS = 8;
/** Time after which the reservation for a reader that has not returned ends. */
const RESERVATION_MS = 250;
const RETRY_DELAY_MS = 100;
/** Duration of a load after which the log counts as unreadable. It is long because peers may then skip messages. */
export const READ_STALL_MS = 30_000;
/** Number of attempts after which an error that is not a shortage of resources counts as permanent. */
export const MAX_ATTEMPTS = 3;

/** A computation that yields whenever it needs `target` to be filled with the bytes at offset `at` of a file. */
export type Reading<T> = Generator<
  { readonly file: ReadableFile; readonly at: number; readonly target: Uint8Array },
  T
>;

/** Runs a computation with blocking reads. */
export function readNow<T>(reading: Reading<T>): T {
  let step = reading.next();
  while (step.done !== true) {
    try {
      step.value.file.read(step.value.at, step.value.target);
    } catch (error) {
      step = reading.throw(error);
      continue;
    }
    step = reading.next();
  }
  return step.value;
}

interface ItemSource<T> {
  load(): Reading<T>;
  sizeOf(value: T): number;
  /** Called if the load has failed permanently. The item stays empty, and is not loaded again. */
  onError(error: Error): void;
  onDropped(): void;
}

/** A page or an index that is cached or is being loaded. */
export class CacheItem<T = unknown> {
  value: T | undefined;
  state: 'idle' | 'loading' | 'settled' | 'dropped' = 'idle';
  bytes = 0;
  failures = 0;
  /** Whether a reader needs the item now. False for read-ahead. */
  isAwaited = false;
  /** Called once when the item has been loaded or dropped. */
  readonly waiters = new Set<() => void>();

  constructor(readonly source: ItemSource<T>) {}
}

export class ReadCache {
  /** Total size of the cached items, in bytes. */
  bytes = 0;
  /** The cached items, least recently used first. */
  private readonly items = new Set<CacheItem>();
  /** The time at which each reservation ends. */
  private readonly reserved = new Map<CacheItem, number>();
  private readonly queues = { client: new Set<CacheItem>(), peer: new Set<CacheItem>() };
  /** The last two items that were used. A sequential reader alternates between an index and a page. */
  private recent: readonly (CacheItem | undefined)[] = [];
  private isTurnOfPeers = false;
  /** For each running load, the function that cancels its stall timer. */
  private readonly loads = new Map<CacheItem, () => void>();
  private readonly stalled = new Set<CacheItem>();
  private cancelRetry: (() => void) | undefined;
  private isClosed = false;

  constructor(
    readonly capacity: number,
    private readonly clock: Pick<StorageClock, 'now' | 'after'>,
    private readonly onStall?: (isStalled: boolean) => void,
  ) {}

  /** Whether a load has been running for `READ_STALL_MS`. */
  get isStalled(): boolean {
    return this.stalled.size > 0;
  }

  /** Returns the value of an item if it is loaded, and marks the item as used. */
  use<T>(item: CacheItem<T>): T | undefined {
    if (item.value === undefined || this.recent.includes(item)) return item.value;
    this.recent = [item, this.recent[0]];
    if (this.items.delete(item)) this.items.add(item);
    if (this.reserved.delete(item)) this.startLoads();
    return item.value;
  }

  /** Queues the load of an item, unless it has started. */
  request(item: CacheItem, reader: 'client' | 'peer', isAwaited = true): void {
    item.isAwaited ||= isAwaited;
    if (item.state !== 'idle' || this.queues[reader].has(item)) return;
    this.queues[reader].add(item);
    this.startLoads();
  }

  /** Loads an item with blocking reads. */
  loadNow(item: CacheItem): void {
    if (item.state === 'settled') return;
    try {
      this.put(item, readNow(item.source.load()));
    } catch (error) {
      this.fail(item, error as Error);
    }
  }

  put<T>(item: CacheItem<T>, value: T): void {
    this.dequeue(item, 'settled');
    item.value = value;
    item.bytes = item.source.sizeOf(value);
    this.bytes += item.bytes;
    this.items.add(item);
    this.recent = [];
    if (item.isAwaited) this.reserved.set(item, this.clock.now() + RESERVATION_MS);
    let candidates = this.items.size - MIN_ITEMS;
    for (const oldest of this.items) {
      if (this.bytes <= this.capacity || candidates-- <= 0) break;
      if (!this.reserved.has(oldest)) this.drop(oldest);
    }
    wakeAll(item.waiters);
  }

  /** Removes an item, abandons its load and wakes its readers. */
  drop(item: CacheItem): void {
    this.dequeue(item, 'dropped');
    if (this.items.delete(item)) this.bytes -= item.bytes;
    this.reserved.delete(item);
    item.value = undefined;
    item.source.onDropped();
    wakeAll(item.waiters);
  }

  close(): void {
    this.isClosed = true;
    this.cancelRetry?.();
    for (const cancel of this.loads.values()) cancel();
  }

  private dequeue(item: CacheItem, state: CacheItem['state']): void {
    item.state = state;
    this.queues.client.delete(item);
    this.queues.peer.delete(item);
  }

  private startLoads(): void {
    const { client, peer } = this.queues;
    while (this.loads.size < MAX_CONCURRENT_LOADS && client.size + peer.size > 0 && !this.isClosed) {
      if (this.countReservedBytes() > this.capacity / 2) return this.retryLater();
      this.isTurnOfPeers = client.size === 0 || (peer.size > 0 && !this.isTurnOfPeers);
      const item = (this.isTurnOfPeers ? peer : client).values().next().value as CacheItem;
      this.dequeue(item, 'loading');
      this.loads.set(
        item,
        this.clock.after(READ_STALL_MS, () => this.markStalled(item)),
      );
      this.resume(item, item.source.load(), null);
    }
  }

  private markStalled(item: CacheItem): void {
    if (this.stalled.add(item).size === 1) this.onStall?.(true);
  }

  private countReservedBytes(): number {
    const now = this.clock.now();
    let bytes = 0;
    for (const [item, until] of this.reserved)
      if (until <= now) this.reserved.delete(item);
      else bytes += item.bytes;
    return bytes;
  }

  private retryLater(): void {
    this.cancelRetry ??= this.clock.after(RETRY_DELAY_MS, () => {
      this.cancelRetry = undefined;
      this.startLoads();
    });
  }

  /** Runs a load until it needs the disk again. `error` is the result of the previous read. */
  private resume(item: CacheItem, reading: Reading<unknown>, error: Error | null): void {
    const isWanted = item.state === 'loading' && !this.isClosed;
    let step: ReturnType<typeof reading.next>;
    try {
      if (isWanted) step = error === null ? reading.next() : reading.throw(error);
      else step = reading.return(undefined);
    } catch (failure) {
      // The load keeps its slot during the pause, which slows down the other loads too.
      return void this.clock.after(RETRY_DELAY_MS, () => this.retry(item, failure as Error));
    }
    if (step.done !== true) {
      const { file, at, target } = step.value;
      return file.readInBackground(at, target, (result) => this.resume(item, reading, result));
    }
    if (isWanted) this.put(item, step.value);
    this.loads.get(item)?.();
    this.loads.delete(item);
    if (this.stalled.delete(item) && !this.isStalled) this.onStall?.(false);
    this.startLoads();
  }

  private retry(item: CacheItem, error: Error): void {
    const isPermanent = !isTemporaryError(error) && ++item.failures >= MAX_ATTEMPTS;
    if (isPermanent && item.state === 'loading' && !this.isClosed) this.fail(item, error);
    this.resume(item, item.source.load(), null);
  }

  private fail(item: CacheItem, error: Error): void {
    this.dequeue(item, 'settled');
    item.source.onError(error);
  }
}

/** Calls and removes each waiter. A waiter that registers again waits for the next call. */
export function wakeAll(waiters: Set<() => void>): void {
  for (const waiter of [...waiters]) if (waiters.delete(waiter)) waiter();
}
