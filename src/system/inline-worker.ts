import { Worker } from 'node:worker_threads';

/**
 * A worker thread that runs the source text of a function or class, so that the thread does not have to load the
 * program bundle. The function or class receives `require` and must not refer to anything else in its module.
 */
export class InlineWorker extends Worker {
  constructor(
    entry: ((require: NodeJS.Require) => void) | (new (require: NodeJS.Require) => unknown),
    workerData: unknown,
  ) {
    // `new` works for both classes and plain functions.
    super(`new (${entry.toString()})(require)`, { eval: true, workerData });
  }
}
