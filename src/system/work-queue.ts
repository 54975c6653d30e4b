/** Time that the jobs of one queue may take per event-loop iteration, in milliseconds. */
const BUDGET_MS = 4;
/** Estimated rate at which callers encode and send the result of a job, in bytes per millisecond. */
const OUTPUT_BYTES_PER_MS = 262_144;

/** Runs short jobs in order of arrival, and lets the event loop continue whenever they have used up a time budget. */
export class WorkQueue {
  private spentMs = 0;
  /** Empty unless the budget is used up. */
  private readonly waiting: (() => void)[] = [];

  /** Runs a job, at once if the budget allows. The `bytes` of its result are charged for the work that follows it. */
  run<Result extends { readonly bytes: number }>(job: () => Result): Promise<Result> {
    return new Promise((resolve, reject) => {
      const start = (): void => {
        const startedAt = performance.now();
        try {
          const result = job();
          this.spentMs += result.bytes / OUTPUT_BYTES_PER_MS;
          resolve(result);
        } catch (error) {
          reject(error instanceof Error ? error : new Error(String(error)));
        }
        this.spentMs += performance.now() - startedAt;
        if (this.spentMs >= BUDGET_MS) setImmediate(() => this.resume());
      };
      if (this.spentMs < BUDGET_MS) start();
      else this.waiting.push(start);
    });
  }

  private resume(): void {
    this.spentMs = 0;
    while (this.spentMs < BUDGET_MS && this.waiting.length > 0) this.waiting.shift()?.();
  }
}
