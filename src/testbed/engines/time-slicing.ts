// Cooperative time slicing. Long computations, such as building a large emulated network, run in short slices so that
// the event loop stays responsive.
import type { BuildProgress, Incremental } from '../scenario/topology/incremental.js';

/** Duration of one slice of work, in milliseconds. */
const SLICE_MS = 20;

export interface TimeSlicingOptions {
  /** Cancels the work when aborted. */
  readonly signal?: AbortSignal | undefined;
  /** Called with the progress after each slice except the last. */
  readonly onProgress?: ((progress: BuildProgress) => void) | undefined;
  readonly loop?: EventLoop;
}

/**
 * Runs incremental work in slices, yielding to the event loop between slices. Rejects if the work throws or the signal
 * aborts.
 */
export async function runInTimeSlices<Result>(
  work: Incremental<Result>,
  { signal, onProgress, loop = EVENT_LOOP }: TimeSlicingOptions = {},
): Promise<Result> {
  for (;;) {
    signal?.throwIfAborted();
    const step = runSlice(work, loop);
    if (step.done === true) return step.value;
    onProgress?.(step.value);
    await new Promise<void>((resolve) => loop.soon(resolve));
  }
}

/**
 * Returns a function to await between the steps of a long asynchronous loop. The function yields to the event loop once
 * per slice, and rejects if the signal has aborted.
 */
export function createPacer({ signal, loop = EVENT_LOOP }: TimeSlicingOptions): () => Promise<void> {
  let deadline = loop.now() + SLICE_MS;
  return async () => {
    if (loop.now() < deadline) return;
    await new Promise<void>((resolve) => loop.soon(resolve));
    signal?.throwIfAborted();
    deadline = loop.now() + SLICE_MS;
  };
}

function runSlice<Result>(work: Incremental<Result>, loop: EventLoop): IteratorResult<BuildProgress, Result> {
  const deadline = loop.now() + SLICE_MS;
  for (;;) {
    const step = work.next();
    if (step.done === true || loop.now() >= deadline) return step;
  }
}

/**
 * An abstraction of the event loop in Node.js and in browsers. Scheduling affects when virtual time advances, but never
 * the outcome of a run.
 */
export interface EventLoop {
  /** Returns the monotonic clock's time, in milliseconds. */
  now(): number;
  /** Calls `act` after the callbacks that are currently ready. */
  soon(act: () => void): void;
  /** Calls `act` after all pending microtasks. In Node.js, `act` runs before any further I/O. */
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
