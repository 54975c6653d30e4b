import { Worker } from 'node:worker_threads';

/**
 * A worker thread that runs the source text of a function or class, so that the thread does not have to load the
 * program bundle. The function or class receives `require` and must not refer to anything else in its module.
 */
export class InlineWorker extends Worker {
  /** Source text that the thread runs. The launcher uses it to map the thread's stack frames to the source files. */
  readonly source: string;

  constructor(
    entry: ((require: NodeJS.Require) => void) | (new (require: NodeJS.Require) => unknown),
    workerData: unknown,
  ) {
    const source = entry.toString();
    // `new` works for both classes and plain functions. cli/launch/stack-traces.ts relies on the source starting on
    // line 2.
    super(`new (\n${source}\n)(require)`, { eval: true, workerData });
    this.source = source;
  }
}
