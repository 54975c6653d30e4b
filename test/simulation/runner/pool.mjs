// Runs seeds of the simulations in worker processes. test/long/simulation.mjs and swarm.test.ts both use this pool,
// so a seed runs the same code in a long check, in a replay and in `make test-all`.
//
// A seed that throws, hangs or kills its worker becomes a failed run, and a new worker takes the next seed.
import { fork } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { availableParallelism, tmpdir } from 'node:os';
import { join } from 'node:path';
import { bundleWorker } from './bundle.mjs';

/** @import { Job, WorkerMessage } from './worker.js' */
/** @import { RunResult } from './simulations.js' */
/** @typedef {Job & RunResult & { mode: string }} Outcome The result of one run of a job. */

/** Real time after which a run counts as hung, in milliseconds. The slowest runs take a few seconds on an idle core. */
const DEFAULT_TIMEOUT_MS = 120_000;

/**
 * Runs jobs in parallel, and returns the outcomes in the order in which the runs have ended.
 *
 * @param {readonly Job[]} jobs
 * @param {object} [options]
 * @param {number} [options.workers] Number of worker processes. The default is the number of cores.
 * @param {number} [options.timeoutMs] Real time after which a run counts as hung.
 * @param {AbortSignal} [options.signal] Abandons the unfinished jobs.
 * @param {(outcomes: readonly Outcome[]) => void} [options.onJobEnded] Receives the outcomes of each job.
 * @param {(directory: string) => Promise<string>} [options.bundle] Creates the program that the workers run.
 * @returns {Promise<readonly Outcome[]>}
 */
export async function runJobs(jobs, options = {}) {
  const { workers = availableParallelism(), timeoutMs = DEFAULT_TIMEOUT_MS, bundle = bundleWorker } = options;
  const { signal, onJobEnded } = options;
  const directory = mkdtempSync(join(tmpdir(), 'peerster-simulation-'));
  try {
    const program = await bundle(directory);
    const queue = jobs.values();
    /** @type {Outcome[]} */
    const all = [];
    const work = async () => {
      const worker = new Worker(program, timeoutMs);
      signal?.addEventListener('abort', () => worker.stop());
      for (const job of queue) {
        const outcomes = signal?.aborted ? [] : await worker.run(job);
        if (signal?.aborted) break;
        all.push(...outcomes);
        onJobEnded?.(outcomes);
      }
      worker.stop();
    };
    await Promise.all(Array.from({ length: workers }, work));
    return all;
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

/**
 * Describes a failed run, with the command that replays it.
 *
 * @param {Outcome} outcome
 */
export function formatFailure({ simulation, seed, mode, violations }) {
  return [
    `FAIL  ${simulation}, seed ${seed}, ${mode} mode`,
    ...violations.map(({ property, problem }) => `  ${property}: ${problem}`),
    `  replay with: make verify CHECK=simulation ARGS="--only=${simulation} --seed=${seed}"`,
  ].join('\n');
}

/** A worker process, which starts with the first job and again after each failure. */
class Worker {
  /** @type {import('node:child_process').ChildProcess | undefined} */
  #child;
  #program;
  #timeoutMs;

  /**
   * @param {string} program
   * @param {number} timeoutMs
   */
  constructor(program, timeoutMs) {
    this.#program = program;
    this.#timeoutMs = timeoutMs;
  }

  /**
   * @param {Job} job
   * @returns {Promise<readonly Outcome[]>}
   */
  run(job) {
    const child = (this.#child ??= fork(this.#program, { execArgv: ['--enable-source-maps'] }));
    /** @type {Outcome[]} */
    const outcomes = [];
    let mode = 'default';
    return new Promise((resolve) => {
      const finish = () => {
        clearTimeout(timer);
        child.off('message', onMessage).off('close', onClose);
        resolve(outcomes);
      };
      /** @type {(property: string, problem: string) => void} */
      const fail = (property, problem) => {
        outcomes.push({ ...job, mode, violations: [{ property, problem }] });
        this.stop();
        finish();
      };
      /** @param {WorkerMessage} message */
      const onMessage = (message) => {
        timer.refresh();
        if (message.kind === 'started') mode = message.mode;
        else if (message.kind === 'finished') outcomes.push({ ...job, mode, ...message.result });
        else if (message.kind === 'threw') fail('exception', message.stack);
        else finish();
      };
      /** @type {(status: number | null, signal: string | null) => void} */
      const onClose = (status, signal) => fail('crash', `the worker exited with ${signal ?? `status ${status}`}`);
      const timer = setTimeout(() => fail('hang', `no result after ${this.#timeoutMs / 1_000} s`), this.#timeoutMs);
      child.on('message', onMessage).on('close', onClose);
      // Sending fails only if the worker has exited, which `onClose` reports.
      child.send(job, () => {});
    });
  }

  stop() {
    this.#child?.kill('SIGKILL');
    this.#child = undefined;
  }
}
