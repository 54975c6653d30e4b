// Long work of an emulated network in slices, so that the event loop of its process gets turns in between.
import type { BuildProgress, Incremental } from '../scenario/topology/incremental.js';

/** ms of work between two turns of the event loop. */
const SLICE_MS = 20;

export interface SlicingOptions {
  /** Cancels the work. */
  readonly signal?: AbortSignal | undefined;
  /** Called after each slice. */
  readonly onProgress?: ((piece: BuildProgress) => void) | undefined;
  readonly loop?: EventLoop;
}

/** Runs long work in slices between turns of the event loop. Rejects with what it throws, or with the reason of the signal. */
export async function runInSlices<Result>(
  work: Incremental<Result>,
  { signal, onProgress, loop = EVENT_LOOP }: SlicingOptions = {},
): Promise<Result> {
  for (;;) {
    signal?.throwIfAborted();
    const step = runSlice(work, loop);
    if (step.done === true) return step.value;
    onProgress?.(step.value);
    await new Promise<void>((resolve) => loop.soon(resolve));
  }
}

function runSlice<Result>(work: Incremental<Result>, loop: EventLoop): IteratorResult<BuildProgress, Result> {
  const deadline = loop.now() + SLICE_MS;
  for (;;) {
    const step = work.next();
    if (step.done === true || loop.now() >= deadline) return step;
  }
}

/**
 * The event loop of this process. Long work runs in slices between its turns: that decides when virtual time passes, never what happens in
 * it. In a browser, timers serve.
 */
export interface EventLoop {
  /** Monotonic ms of the machine. */
  now(): number;
  /** Calls `act` after the callbacks that are ready now. */
  soon(act: () => void): void;
  /** Calls `act` once all promises that can go on have done so; in Node.js before any further request is read. */
  afterPromises(act: () => void): void;
  later(ms: number, act: () => void): void;
}

export const EVENT_LOOP: EventLoop = {
  now: () => performance.now(),
  soon: (act) => void (typeof setImmediate === 'function' ? setImmediate(act) : setTimeout(act)),
  afterPromises: (act) =>
    typeof process === 'object' ? queueMicrotask(() => process.nextTick(act)) : EVENT_LOOP.soon(act),
  later: (ms, act) => void setTimeout(act, ms),
};
