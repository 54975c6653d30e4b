// Generator-based tasks, which let a server parse and build large networks without blocking its event loop.

/** Progress of building a network: the kind and the number of items that have been processed. */
export interface BuildProgress {
  readonly unit: 'characters' | 'commands' | 'links' | 'nodes';
  readonly count: number;
}

/**
 * A long-running task that yields every few milliseconds so that the event loop can run. The result does not depend on
 * how the steps are scheduled.
 */
export type Incremental<Result> = Generator<BuildProgress, Result, void>;

/** Runs an incremental task synchronously and returns its result. */
export function runToCompletion<Result>(work: Incremental<Result>): Result {
  for (;;) {
    const step = work.next();
    if (step.done === true) return step.value;
  }
}
