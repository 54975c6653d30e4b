/** Runs asynchronous operations one at a time, in the order of their calls. A failure does not affect later operations. */
export class Turns {
  private last: Promise<unknown> = Promise.resolve();

  take<Result>(operation: () => Promise<Result>): Promise<Result> {
    const result = this.last.then(operation);
    this.last = result.catch(() => {});
    return result;
  }
}
