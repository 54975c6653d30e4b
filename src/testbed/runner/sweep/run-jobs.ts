// Executes the runs of a sweep, either in this process or in worker processes. A worker that dies is replaced before
// its next run.
import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { getMetric, summarizeCustomMetrics } from '../../report/results.js';
import { SWEEP_METRICS, type SweepRun } from '../../report/sweep/metrics.js';
import type { Scenario } from '../../scenario/scenario.js';
import type { EngineKind } from '../../scenario/scenario-node.js';
import { runScenarioRepeatedly } from '../run-all.js';
import type { PlannedRun } from './sweep-directory.js';

/** Executes sweep runs one at a time. */
export interface RunExecutor {
  readonly execute: (run: PlannedRun) => Promise<SweepRun>;
  /** Stops the executor immediately, even if a run is in progress. */
  readonly close: () => void;
}

/**
 * The runs for one parameter combination, which must be executed in order. Each run must finish before the next one is
 * requested from the iterator.
 */
export type SweepJob = Iterable<PlannedRun>;

interface RunJobsOptions {
  /** Called just before a run starts. If it returns false, the run is skipped. */
  readonly isNeeded: (run: PlannedRun) => boolean;
  readonly onRunEnd: (run: PlannedRun, finished: SweepRun) => void;
  /** Called when a run cannot be executed. The remaining runs continue. */
  readonly onError: (run: PlannedRun, error: Error) => void;
  readonly signal: AbortSignal;
}

/**
 * Distributes jobs among the executors. Returns early if the signal is aborted, and rethrows errors from `onRunEnd`.
 */
export async function runJobs(
  jobs: readonly SweepJob[],
  executors: readonly RunExecutor[],
  options: RunJobsOptions,
): Promise<void> {
  const { isNeeded, onRunEnd, onError } = options;
  const failure = new AbortController();
  const signal = AbortSignal.any([options.signal, failure.signal]);
  const waiting = jobs.values(); // All executors share this iterator.
  const drainJobs = async (executor: RunExecutor): Promise<void> => {
    for (const job of waiting)
      for (const run of job) {
        if (signal.aborted) return;
        if (!isNeeded(run)) continue;
        const finished = await executor.execute(run).catch((error: Error) => error);
        if (!(finished instanceof Error)) onRunEnd(run, finished);
        else if (!signal.aborted) onError(run, finished);
      }
  };
  await Promise.all(executors.map(drainJobs)).finally(() => failure.abort());
}

/** The message that asks a worker process to execute a run. */
export interface SweepRunRequest {
  readonly scenario: Scenario;
  readonly engine: EngineKind;
  readonly seed: number;
}

/** Executes one sweep run in this process. Propagates errors from `openNetwork` and `ScenarioRunner.run`. */
export async function executeSweepRun(
  { scenario, engine, seed }: SweepRunRequest,
  signal?: AbortSignal,
): Promise<SweepRun> {
  const { runs } = await runScenarioRepeatedly(scenario, {
    engine,
    seed,
    runs: 1,
    ...(signal !== undefined && { signal }),
  });
  const { report, assertionResults, result } = runs[0];
  const failed = assertionResults.filter(({ passed }) => !passed).map(({ assertion }) => assertion);
  const measures = SWEEP_METRICS.map(({ column, number }) => [column, getMetric(report, number)]);
  const recorded = Object.entries(summarizeCustomMetrics([{ report }])).flatMap(([name, over]) =>
    (['mean', 'variance'] as const).map((part) => [`${columnOf(name)}_${part}`, over?.[part]]),
  );
  return {
    seed,
    outcome: result.outcome,
    failures: [...result.failures, ...failed],
    metrics: Object.fromEntries([...measures, ...recorded]) as SweepRun['metrics'],
  };
}

/** A worker's response to a `SweepRunRequest`. */
type WorkerResponse = { readonly finished: SweepRun } | { readonly error: string };

/** Serves run requests from the parent process until the parent disconnects. */
export function runSweepWorker(): Promise<never> {
  process.on('SIGTERM', () => {}); // Job schedulers send SIGTERM to every process. Let the parent handle it.
  process.once('disconnect', () => process.exit());
  // Ignore send errors. They mean that the parent is gone, and the disconnect handler then exits.
  const answer = (text: WorkerResponse): unknown => process.send?.(text, undefined, {}, () => {});
  process.on('message', (request: SweepRunRequest) => {
    executeSweepRun(request).then(
      (finished) => answer({ finished }),
      (error: Error) => answer({ error: error.message }),
    );
  });
  return new Promise(() => {});
}

/**
 * Returns an executor that uses a child process. If the child dies, for example because it runs out of memory, the next
 * run starts a new child. Worker threads are not used because infinite loops in custom strategies are detected only on
 * the main thread.
 *
 * @param program Path of the bundled Peerster program.
 */
export function createProcessExecutor(program: string, requestOf: (run: PlannedRun) => SweepRunRequest): RunExecutor {
  let worker = startWorker(program);
  return {
    execute: async (run) => {
      if (worker.ended.signal.aborted) worker = startWorker(program);
      const answer = await sendRequest(worker, requestOf(run));
      if ('error' in answer) throw new Error(answer.error);
      return answer.finished;
    },
    close: () => void worker.child.kill('SIGKILL'),
  };
}

interface Worker {
  readonly child: ChildProcess;
  /** Aborted when the worker process exits or reports an error. */
  readonly ended: AbortController;
}

function startWorker(program: string): Worker {
  // Detach the worker so that Ctrl-C reaches only the parent, which saves the finished runs first.
  const child = fork(program, ['network', 'sweep-worker'], {
    detached: true,
    serialization: 'advanced',
    stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
  });
  const ended = new AbortController();
  for (const event of ['exit', 'error']) child.once(event, () => ended.abort());
  return { child, ended };
}

async function sendRequest({ child, ended }: Worker, request: SweepRunRequest): Promise<WorkerResponse> {
  const received = once(child, 'message', { signal: ended.signal });
  child.send(request, () => {}); // A send error means that the worker has exited, which is handled below.
  try {
    return ((await received) as [WorkerResponse])[0];
  } catch (error) {
    throw ended.signal.aborted ? new Error('the worker process exited', { cause: error }) : error;
  }
}

/**
 * A parameter combination is abandoned after this many errors if none of its runs has completed. The cause is usually a
 * bug in the strategy or insufficient memory.
 */
const MAX_ERRORS_PER_COMBINATION = 3;

/** Tracks the runs that threw an error or whose worker was killed, and decides when to abandon a combination. */
export class RunErrors {
  count = 0;
  first: { readonly run: PlannedRun; readonly error: Error } | undefined;
  /** Number of errors for each combination. */
  private readonly counts = new Map<number, number>();
  /** Combinations that have at least one completed run. */
  private readonly completed = new Set<number>();

  add(run: PlannedRun, error: Error): void {
    this.count++;
    this.first ??= { run, error };
    this.counts.set(run.combination, (this.counts.get(run.combination) ?? 0) + 1);
  }

  onCompleted({ combination }: PlannedRun): void {
    this.completed.add(combination);
  }

  isAbandoned({ combination }: PlannedRun): boolean {
    return (this.counts.get(combination) ?? 0) >= MAX_ERRORS_PER_COMBINATION && !this.completed.has(combination);
  }
}

/**
 * Returns the column prefix of a custom metric. A name that matches a built-in column gets the prefix `recorded_`,
 * because medians.csv already has columns such as `residue_mean`.
 */
function columnOf(name: string): string {
  return SWEEP_METRICS.some(({ column }) => column === name.replace(/^(recorded_)+/, '')) ? `recorded_${name}` : name;
}
