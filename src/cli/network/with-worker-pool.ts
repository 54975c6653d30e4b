// Connects a worker pool to the signals and standard streams of a command.
import { availableCpus } from '../../system/cgroup.js';
import { WorkerPool } from '../../testbed/runner/workers/worker-pool.js';
import type { Scenario } from '../../testbed/scenario/scenario.js';
import type { EngineKind } from '../../testbed/scenario/scenario-node.js';
import type { Io } from '../io.js';
import { ProgressLine } from '../output/format-values.js';

/** Interval between progress lines if standard error is not a terminal. */
const LOG_INTERVAL_MS = { emulated: 10_000, realTime: 60_000 };

interface Job {
  readonly scenarios: readonly Scenario[];
  readonly engine: EngineKind;
  /** Number of tasks that could execute in parallel. Defaults to 1. */
  readonly tasks?: number;
}

/**
 * Reports whether runs can execute in worker processes. Parallel runs on real sockets would distort each other's
 * timing, and the runs of an external program share its build and its processes.
 */
export function canUseWorkers(engine: EngineKind, scenarios: readonly Scenario[]): boolean {
  return engine === 'emulated' && scenarios.every(({ programs }) => programs.length === 0);
}

/** Calls `use` with a pool for the job, and shows the progress of the pool's tasks on standard error. */
export async function withWorkerPool<T>(
  { scenarios, engine, tasks = 1 }: Job,
  io: Io,
  use: (pool: WorkerPool) => Promise<T>,
): Promise<T> {
  const line = new ProgressLine(io, engine === 'emulated' ? LOG_INTERVAL_MS.emulated : LOG_INTERVAL_MS.realTime);
  const pool = new WorkerPool({
    scenarios,
    placement: canUseWorkers(engine, scenarios) ? 'auto' : 'local',
    jobs: Math.min(tasks, availableCpus()),
    signal: io.stopSignal(),
    onProgress: (describe) => line.isDue() && line.show(describe()),
    onOutput: (text) => io.out(text),
  });
  try {
    return await use(pool);
  } finally {
    await pool.close();
    line.clear();
  }
}
