// The entry point of the bundle that the workers of pool.mjs run. A worker runs one seed at a time.
//
// Errors are not caught. After an error, the worker may have unfinished calls that could disturb later seeds, so it
// reports the error and the pool replaces the worker.

import { setImmediate } from 'node:timers/promises';
import type { ModeName } from '../../support/simulator.js';
import { type RunResult, SIMULATIONS } from './simulations.js';

export interface Job {
  readonly simulation: string;
  readonly seed: number;
  /** Whether to print the timeline of each run to standard output. */
  readonly printsTimeline?: boolean;
  /** See `SwarmOptions.computesDigest`. */
  readonly computesDigest?: boolean;
}

/** For each job, a worker sends `started` and `finished` for each run, and then `idle`. */
export type WorkerMessage =
  | { readonly kind: 'started'; readonly mode: ModeName }
  | { readonly kind: 'finished'; readonly result: RunResult }
  | { readonly kind: 'threw'; readonly stack: string }
  | { readonly kind: 'idle' };

function send(message: WorkerMessage): Promise<unknown> {
  return new Promise((resolve) => process.send?.(message, resolve));
}

async function runJob({ simulation, seed, printsTimeline, computesDigest = false }: Job): Promise<void> {
  const listRuns = SIMULATIONS[simulation];
  if (listRuns === undefined) throw new Error(`unknown simulation "${simulation}"`);
  for (const { mode, simulate } of listRuns(seed)) {
    await send({ kind: 'started', mode });
    const result = await simulate({ print: printsTimeline ? console.log : () => {}, computesDigest });
    // Node.js reports an unhandled rejection only when the event loop continues. It belongs to this run.
    await setImmediate();
    await send({ kind: 'finished', result });
  }
  await send({ kind: 'idle' });
}

Error.stackTraceLimit = 20;
process.on('message', (job: Job) => void runJob(job));
process.on('uncaughtException', (error) => void send({ kind: 'threw', stack: error.stack ?? String(error) }));
// Ctrl-C also reaches the workers. The pool stops them, so that it does not take their exit for a crash.
process.on('SIGINT', () => {});
