/** The progress of building a network: how much is read, planned or made. */
export interface BuildProgress {
  readonly made: 'characters' | 'commands' | 'links' | 'nodes';
  readonly count: number;
}

/**
 * Long work in pieces of a few ms, between which the event loop may take a turn. The result does not depend on
 * when it does.
 */
export type Incremental<Result> = Generator<BuildProgress, Result, void>;

/** Does all of the work now, and returns its result. */
export function runToCompletion<Result>(work: Incremental<Result>): Result {
  for (;;) {
    const step = work.next();
    if (step.done === true) return step.value;
  }
}
