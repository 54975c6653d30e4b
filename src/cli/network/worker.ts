// The hidden `peerster network worker` command, which executes simulations for a `WorkerPool` in its parent process.

import type { Task } from '../../testbed/runner/workers/worker-process.js';
import { UsageError } from '../io.js';
import { Parser } from '../parser/declarations.js';

/** Loaders by task name. */
const TASKS = {
  run: async () => (await import('./run/run-task.js')).RUN_TASK,
  sweep: async () => (await import('../../testbed/runner/sweep/run-jobs.js')).SWEEP_TASK,
  shrink: async () => (await import('./shrink/shrink-file.js')).SHRINK_TASK,
} satisfies Record<string, () => Promise<Task<never, unknown>>>;

export function createWorkerParser(): Parser {
  return new Parser('worker').action(async () => {
    if (process.send === undefined)
      throw new UsageError('worker is an internal command; use "peerster network run" instead');
    const { serveTasks } = await import('../../testbed/runner/workers/worker-process.js');
    await serveTasks((name) => TASKS[name as keyof typeof TASKS]());
  });
}
