// The memory budget that all networks of a server share. The budget has two defenses against running out of memory.
//
// Admission control refuses a request before it allocates anything, if its estimate (see memory-estimates.ts) does not
// fit next to the memory that is reserved or in use.
//
// Estimates cannot foresee everything that a running network does, so each network also calls `measure` after each
// slice of its work. The growth of the heap since the previous call is charged to that network. If the live heap
// exceeds the stop threshold, the network with the most recent growth is stopped. An idle network is never charged.

import { PeersterError } from '../../../core/protocol/errors.js';
import { LIMITS } from '../../../core/protocol/limits.js';
import type { LimitMonitor } from '../../../node/limit-monitor.js';
import { heapLimitBytes } from '../../../system/heap-size.js';
import { formatBytes } from '../../../text/format.js';
import { BINARY_UNITS } from '../../../text/units.js';
import { EVENT_LOOP, type EventLoop } from '../../engines/time-slicing.js';

/** Fraction of the heap that requests can reserve. The garbage collector and temporary objects need the rest. */
const BUDGET_FRACTION = LIMITS.serverMemoryPercent / 100;
/** Fraction of the heap at which a network is stopped. Above 80%, V8 may abort if garbage collection is slow. */
const STOP_FRACTION = 0.75;
/** Fraction of the heap above which growth is charged to networks. Charging costs a minor collection per slice. */
const CHARGE_FRACTION = 0.4;
/** Minimum growth between two forced full collections, as a fraction of the heap. */
const COLLECTION_FRACTION = 1 / 32;
/** Minimum allocation that is worth a minor collection. */
const MIN_CHARGED_BYTES = BINARY_UNITS.MiB;
/** Minimum interval between full collections for refused requests, as a multiple of the duration of a collection. */
const COLLECTION_INTERVAL_FACTOR = 10;

/** The heap of the process. */
export interface Heap {
  /** Maximum size of the long-lived objects, in bytes. */
  readonly limitBytes: number;
  /** Returns the size of all objects and buffers, including garbage, in bytes. */
  usedBytes(): number;
  /** Collects garbage. A minor collection covers only recent allocations and is much faster. */
  collect(type: 'minor' | 'major'): void;
}

/** The estimated memory for one part of a request. */
export interface MemoryEstimate {
  /** Noun phrase for error messages, for example `40,000 nodes`. */
  readonly what: string;
  readonly bytes: number;
}

/** The ways in which the budget is enforced. */
export type BudgetAction = 'refused' | 'stopped';

/** The memory budget of a server. */
export class MemoryBudget {
  readonly limitBytes: number;
  /** Numbers of refused requests and stopped networks. */
  readonly counts: Record<BudgetAction, number> = { refused: 0, stopped: 0 };
  reservedBytes = 0;
  /** Recent growth of each open account, in bytes. */
  private readonly growth = new Map<MemoryAccount, number>();
  private lastUsedBytes = 0;
  private growthSinceCollection = 0;
  private growthSinceDecay = 0;
  private nextCollectionAt = 0;

  /**
   * @param limits Monitor that logs refused requests at a limited rate, because a client can repeat a request.
   * @param onStopped Called with the error message whenever a network is stopped.
   */
  constructor(
    private readonly heap: Heap,
    private readonly limits?: LimitMonitor,
    private readonly onStopped: (message: string) => void = () => {},
  ) {
    this.limitBytes = Math.floor(heap.limitBytes * BUDGET_FRACTION);
  }

  /** Opens the account of a network. The caller must close the account. */
  open(network: string): MemoryAccount {
    const account = new MemoryAccount(this, network);
    this.growth.set(account, 0);
    return account;
  }

  /** Forgets an account whose network no longer exists. */
  onClosed(account: MemoryAccount): void {
    this.growth.delete(account);
    this.nextCollectionAt = 0;
  }

  /**
   * Returns the total of the estimates, in bytes. Throws MEMORY_BUDGET_EXCEEDED if the total does not fit.
   *
   * @param subject Noun phrase for whatever needs the memory, for example `network "lab"`.
   */
  check(subject: string, estimates: readonly MemoryEstimate[]): number {
    const bytes = estimates.reduce((sum, estimate) => sum + estimate.bytes, 0);
    if (bytes === 0) return 0;
    const maxUsed = this.limitBytes - bytes;
    const used = this.reservedBytes > maxUsed ? this.reservedBytes : this.liveBytes(maxUsed);
    if (used <= maxUsed) return bytes;
    const largest = estimates.reduce((a, b) => (b.bytes > a.bytes ? b : a));
    throw this.exceeded(
      'refused',
      `${subject} needs about ${formatBytes(bytes)} of memory, mostly for ${largest.what}, but only ${formatBytes(Math.max(0, this.limitBytes - used))} of the server's memory budget of ${formatBytes(this.limitBytes)} is free; request less, delete other networks`,
      used + bytes,
    );
  }

  /** Charges the growth of the heap to an account, and stops a network if the heap is nearly full. */
  measure(account: MemoryAccount): void {
    const { heap, growth } = this;
    const grown = this.takeGrowth();
    if (grown === 0) return;
    if (growth.has(account)) growth.set(account, (growth.get(account) as number) + grown);
    this.decay(grown);
    this.growthSinceCollection += grown;
    const threshold = heap.limitBytes * STOP_FRACTION;
    if (this.lastUsedBytes <= threshold || this.growthSinceCollection < heap.limitBytes * COLLECTION_FRACTION) return;
    this.growthSinceCollection = 0;
    if (this.collectAll() > threshold) this.stopFastestGrowing();
  }

  /** Returns the size of the objects that were allocated since the previous call and are still alive, in bytes. */
  private takeGrowth(): number {
    const { heap, lastUsedBytes: before } = this;
    const used = heap.usedBytes();
    if (used < before || used < heap.limitBytes * CHARGE_FRACTION) this.lastUsedBytes = used;
    if (used - this.lastUsedBytes < MIN_CHARGED_BYTES) return 0;
    heap.collect('minor');
    this.lastUsedBytes = heap.usedBytes();
    return Math.max(0, this.lastUsedBytes - before);
  }

  /** Halves all charges periodically, so that a network is not blamed for growth that ended long ago. */
  private decay(grown: number): void {
    this.growthSinceDecay += grown;
    if (this.growthSinceDecay < this.heap.limitBytes / 8) return;
    this.growthSinceDecay = 0;
    for (const [account, bytes] of this.growth) this.growth.set(account, bytes / 2);
  }

  /**
   * Returns the size of the heap, after collecting garbage if the size exceeds `maxBytes`. If a collection does not free
   * enough memory, the next one is delayed, so that refused requests cannot keep the server busy.
   */
  private liveBytes(maxBytes: number): number {
    const start = performance.now();
    const used = this.heap.usedBytes();
    if (used <= maxBytes || start < this.nextCollectionAt) return used;
    const live = this.collectAll();
    if (live > maxBytes) this.nextCollectionAt = start + COLLECTION_INTERVAL_FACTOR * (performance.now() - start);
    return live;
  }

  /** Runs a full collection and returns the size of the heap, in bytes. */
  private collectAll(): number {
    this.heap.collect('major');
    return (this.lastUsedBytes = this.heap.usedBytes());
  }

  private stopFastestGrowing(): void {
    const [account, bytes = 0] = [...this.growth].toSorted(([, a], [, b]) => b - a)[0] ?? [];
    // A stopped network keeps its charge until it has closed, so that no other network is blamed for its memory.
    if (account === undefined || bytes === 0 || account.stopped.aborted) return;
    account.stop(
      this.exceeded(
        'stopped',
        `network "${account.network}" was stopped because it kept growing after the server had used its memory budget of ${formatBytes(this.limitBytes)}; use fewer nodes, links, messages or files`,
        2 * this.limitBytes,
      ),
    );
  }

  private exceeded(action: BudgetAction, problem: string, neededBytes: number): PeersterError {
    const megabytes = 256 * Math.ceil(neededBytes / BUDGET_FRACTION / (256 * BINARY_UNITS.MiB));
    const message = `${problem}, or raise the budget by starting the server with NODE_OPTIONS=--max-old-space-size=${megabytes}`;
    this.counts[action]++;
    if (action === 'stopped') this.onStopped(message);
    else this.limits?.record('serverMemoryPercent', 1, { budgetBytes: this.limitBytes });
    return new PeersterError('MEMORY_BUDGET_EXCEEDED', message, { budgetBytes: String(this.limitBytes) });
  }
}

/** One network's use of the budget, from the start of its creation until it has closed. */
export class MemoryAccount {
  private readonly stopController = new AbortController();
  /** Signal that is aborted with MEMORY_BUDGET_EXCEEDED if the network must stop. */
  readonly stopped: AbortSignal = this.stopController.signal;
  private readonly reservations = new Set<{ readonly bytes: number }>();

  /** An event loop that measures the heap whenever the network ends a slice of work by scheduling the next slice. */
  readonly loop: EventLoop = {
    now: () => EVENT_LOOP.now(),
    soon: (act) => EVENT_LOOP.soon(this.afterMeasuring(act)),
    afterPromises: (act) => EVENT_LOOP.afterPromises(this.afterMeasuring(act)),
    later: (ms, act) => EVENT_LOOP.later(ms, this.afterMeasuring(act)),
  };

  constructor(
    private readonly budget: MemoryBudget,
    readonly network: string,
  ) {}

  /** Throws MEMORY_BUDGET_EXCEEDED unless the estimates fit in the budget. Returns their total, in bytes. */
  check(estimates: readonly MemoryEstimate[]): number {
    return this.budget.check(`network "${this.network}"`, estimates);
  }

  /**
   * Reserves memory until the account closes or the returned function is called. Throws MEMORY_BUDGET_EXCEEDED if the
   * estimates do not fit in the budget.
   */
  reserve(estimates: readonly MemoryEstimate[]): () => void {
    const reservation = { bytes: Math.ceil(this.check(estimates)) };
    this.reservations.add(reservation);
    this.budget.reservedBytes += reservation.bytes;
    return () => this.release(reservation);
  }

  /** Charges the growth of the heap to this network. Call this method right after doing work for the network. */
  measure(): void {
    this.budget.measure(this);
  }

  stop(reason: PeersterError): void {
    this.stopController.abort(reason);
  }

  close(): void {
    for (const reservation of this.reservations) this.release(reservation);
    this.budget.onClosed(this);
  }

  private release(reservation: { readonly bytes: number }): void {
    if (this.reservations.delete(reservation)) this.budget.reservedBytes -= reservation.bytes;
  }

  private afterMeasuring(act: () => void): () => void {
    this.measure();
    return act;
  }
}

/** Returns a budget that relies on estimates alone, for networks that share a heap with an unrelated program. */
export function createUnmeasuredBudget(): MemoryBudget {
  const limitBytes = heapLimitBytes();
  return new MemoryBudget({ limitBytes, usedBytes: () => 0, collect: () => {} });
}
