// Schedules and executes the runs of a sweep.
import { isStrategyName } from '../../../core/dissemination/built-in-strategies.js';
import { detectionTimeOf, getMetric, summarizeCustomMetrics } from '../../report/results.js';
import { type MEMBERSHIP_COLUMNS, STABLE_METRICS, SWEEP_METRICS, type SweepRun } from '../../report/sweep/metrics.js';
import type { Scenario } from '../../scenario/scenario.js';
import type { EngineKind } from '../../scenario/scenario-node.js';
import { strategiesOf } from '../../scenario/strategy.js';
import { runScenarioRepeatedly } from '../run-all.js';
import type { WorkerPool } from '../workers/worker-pool.js';
import { type Task, type TaskContext, WorkerExitError } from '../workers/worker-process.js';
import type { PlannedRun } from './sweep-directory.js';

/**
 * The runs for one parameter combination, which must be executed in order. Each run must finish before the next one is
 * requested from the iterator.
 */
export type SweepJob = Iterable<PlannedRun>;

interface RunJobsOptions {
  /** Number of jobs to work on at the same time. */
  readonly concurrency: number;
  readonly execute: (run: PlannedRun) => Promise<SweepRun>;
  /** Called just before a run starts. If it returns false, the run is skipped. */
  readonly isNeeded: (run: PlannedRun) => boolean;
  readonly onRunEnd: (run: PlannedRun, finished: SweepRun) => void;
  /** Called when a run cannot be executed. The remaining runs continue. */
  readonly onError: (run: PlannedRun, error: Error) => void;
  readonly signal: AbortSignal;
}

/**
 * Executes the jobs concurrently. Returns early if the signal is aborted, and rethrows errors from `onRunEnd`.
 */
export async function runJobs(jobs: readonly SweepJob[], options: RunJobsOptions): Promise<void> {
  const { concurrency, execute, isNeeded, onRunEnd, onError } = options;
  const failure = new AbortController();
  const signal = AbortSignal.any([options.signal, failure.signal]);
  const waiting = jobs.values(); // All calls to `drainJobs` share this iterator.
  const drainJobs = async (): Promise<void> => {
    for (const job of waiting)
      for (const run of job) {
        if (signal.aborted) return;
        if (!isNeeded(run)) continue;
        const finished = await execute(run).catch((error: Error) => error);
        if (!(finished instanceof Error)) onRunEnd(run, finished);
        else if (!signal.aborted) onError(run, finished);
      }
  };
  await Promise.all(Array.from({ length: concurrency }, drainJobs)).finally(() => failure.abort());
}

interface SweepRunRequest {
  readonly scenario: Scenario;
  readonly engine: EngineKind;
  readonly seed: number;
}

/**
 * Executes one sweep run in a pool. A custom strategy can end its worker, for example with an endless loop, which the
 * watchdog stops. That run has failed. If it counted as missing instead, the pass rate would leave it out.
 */
export async function executeInPool(pool: WorkerPool, request: SweepRunRequest): Promise<SweepRun> {
  try {
    return await pool.execute(SWEEP_TASK, request);
  } catch (error) {
    if (!(error instanceof WorkerExitError) || strategiesOf(request.scenario).every(isStrategyName)) throw error;
    const metrics = SWEEP_METRICS.map(({ column }) => [column, column.startsWith('time_to_') ? Infinity : Number.NaN]);
    const failures = [error.message];
    return {
      seed: request.seed,
      outcome: 'FAIL',
      failures,
      metrics: Object.fromEntries(metrics) as SweepRun['metrics'],
    };
  }
}

/** Executes one sweep run. Propagates errors from `openNetwork` and `ScenarioRunner.run`. */
export const SWEEP_TASK: Task<SweepRunRequest, SweepRun> = { name: 'sweep', execute: executeSweepRun };

async function executeSweepRun(
  { scenario, engine, seed }: SweepRunRequest,
  { signal }: TaskContext,
): Promise<SweepRun> {
  const { runs } = await runScenarioRepeatedly(scenario, { engine, seed, runs: 1, signal });
  const { report, assertionResults, result } = runs[0];
  const failed = assertionResults.filter(({ passed }) => !passed).map(({ assertion }) => assertion);
  const measures = SWEEP_METRICS.map(({ column, number }) => [column, getMetric(report, number)]);
  const recorded = Object.entries(summarizeCustomMetrics([{ report }])).flatMap(([name, over]) =>
    (['mean', 'variance'] as const).map((part) => [`${columnOf(name)}_${part}`, over?.[part]]),
  );
  const { membership } = report;
  const accuracy: Record<keyof typeof MEMBERSHIP_COLUMNS, number> | undefined = membership && {
    detection_time_ms: detectionTimeOf(membership),
    detections: membership.detections,
    false_failures: membership.falseFailures,
    bytes_per_second_per_node: report.load.bytesPerSecond,
  };
  const measured = Object.entries(accuracy ?? {}).filter(([, value]) => !Number.isNaN(value));
  const stable = report.stable?.pairs
    ? STABLE_METRICS.map(({ column, number }) => [column, getMetric(report, number)])
    : [];
  return {
    seed,
    outcome: result.outcome,
    failures: [...result.failures, ...failed, ...(result.scheduleProblems ?? [])],
    metrics: Object.fromEntries([...measures, ...measured, ...recorded, ...stable]) as SweepRun['metrics'],
  };
}

/**
 * A parameter combination is abandoned after this many errors if none of its runs has completed. The cause is usually
 * insufficient memory.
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
  return [...SWEEP_METRICS, ...STABLE_METRICS].some(({ column }) => column === name.replace(/^(recorded_)+/, ''))
    ? `recorded_${name}`
    : name;
}
