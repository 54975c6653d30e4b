/** Runs asynchronous operations one at a time, in the order of their calls. A failure does not affect later operations. */
export class Turns {
  private last: Promise<unknown> = Promise.resolve();
  private pendingCount = 0;

  /** Whether no operation is running or waiting. */
  get isIdle(): boolean {
    return this.pendingCount === 0;
  }

  take<Result>(operation: () => Promise<Result>): Promise<Result> {
    this.pendingCount++;
    const result = this.last.then(operation);
    const finish = () => this.pendingCount--;
    this.last = result.then(finish, finish);
    return result;
  }
}
