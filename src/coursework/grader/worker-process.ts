// Runs a grading job in a separate process (grading-worker.ts), so that a misbehaving submission cannot disrupt the
// grading of the others. The parent and the worker communicate through two files in the worker's directory.

import { readFileSync, statSync } from 'node:fs';
import { mkdtemp } from 'node:fs/promises';
import { join } from 'node:path';
import { deserialize, serialize } from 'node:v8';
import { replaceFile } from '../../system/partial-files.js';
import { type ExternalProgram } from '../../testbed/scenario/programs/external-program.js';
import { latestEndTimeMs } from '../../testbed/scenario/scenario.js';
import { isolatedCommand } from '../../testbed/supervisor/isolated-run.js';
import type { SupervisorClient } from '../../testbed/supervisor/process-handle.js';
import { removeDirectory } from '../../testbed/supervisor/supervisor.js';
import { createConformanceReport } from '../conformance/report.js';
import { type GradingConfig, type GradingScenario } from './grading-file.js';
import { type SubmissionResult } from './submission-result.js';

/** The networks and checks that a worker process runs for one submission. */
export interface GradingJob extends Pick<GradingConfig, 'checks' | 'year'> {
  /** Networks to run. In each scenario, all nodes run the built submission. */
  readonly networks: readonly Pick<GradingScenario, 'name' | 'scenario' | 'seed' | 'runs'>[];
  /** The built submission. */
  readonly program: ExternalProgram;
}

/** The results that a worker has collected for a submission so far. */
export type WorkerObservations = Pick<SubmissionResult, 'failure' | 'networks' | 'conformance' | 'isTimedOut'>;

export const EMPTY_OBSERVATIONS: WorkerObservations = { failure: undefined, networks: [], conformance: undefined };

const MAX_OBSERVED_BYTES = 16 * 2 ** 20;

/** The files in a worker's directory, by name: `job` is the input and `observed` is the output. */
interface WorkerFiles {
  readonly job: GradingJob;
  readonly observed: WorkerObservations;
}

/**
 * Atomically writes a file in a worker's directory. The file uses V8 serialization because JSON cannot represent values
 * such as Infinity.
 */
export function writeWorkerFile<Name extends keyof WorkerFiles>(
  directory: string,
  name: Name,
  data: WorkerFiles[Name],
): void {
  replaceFile(join(directory, name), serialize(data));
}

export function readWorkerFile<Name extends keyof WorkerFiles>(directory: string, name: Name): WorkerFiles[Name] {
  const path = join(directory, name);
  // The observations quote a node's output and packets, and every report repeats them. A node that prints very long
  // lines could make a report too large for a string, which would end the grading of the whole class.
  if (name === 'observed' && statSync(path).size > MAX_OBSERVED_BYTES)
    throw new Error('the evidence against the submission is too large; check its output and its packets');
  return deserialize(readFileSync(path)) as WorkerFiles[Name];
}

export interface WorkerOptions {
  /** Returns the command line that starts a worker process for the given directory. */
  readonly workerCommand: (directory: string) => readonly string[];
  /** Whether submissions run in a sandbox. */
  readonly isSandboxed: boolean;
  readonly supervisor: SupervisorClient;
  /** Temporary directory that is deleted when the supervisor exits. */
  readonly scratch: string;
  readonly signal: AbortSignal;
}

/**
 * Runs a job in a worker process with a time limit. In sandbox mode, the worker has its own network namespace. The
 * worker's directory is deleted afterward.
 *
 * @throws If the signal aborts the job or the worker itself fails.
 */
export async function runWorkerProcess(job: GradingJob, options: WorkerOptions): Promise<WorkerObservations> {
  const { workerCommand, isSandboxed, supervisor, scratch, signal } = options;
  const directory = await mkdtemp(join(scratch, 'worker-'));
  signal.throwIfAborted();
  writeWorkerFile(directory, 'job', job);
  const argv = workerCommand(directory);
  const worker = supervisor.launch({
    argv: isSandboxed ? isolatedCommand(argv) : argv,
    env: { ...process.env, TMPDIR: directory },
  });
  const stop = (): void => void worker.kill();
  signal.addEventListener('abort', stop, { once: true });
  try {
    const { status, reason, lines, timedOut } = await worker.exitWithin(getWorkerTimeout(job));
    signal.throwIfAborted();
    if (timedOut === true) return markTimedOut(readWorkerFile(directory, 'observed'), job, reason);
    if (status !== 0) throw new Error([reason, ...lines.map(({ text }) => text)].join('\n'));
    return readWorkerFile(directory, 'observed');
  } finally {
    signal.removeEventListener('abort', stop);
    await removeDirectory(directory);
  }
}

/**
 * Time allowed per run for starting the nodes and collecting the results, in addition to the scenario's duration, in
 * milliseconds.
 */
const RUN_OVERHEAD_MS = 120_000;

/** Time allowed for all conformance checks, in milliseconds. This is many times what an unresponsive node needs. */
const CONFORMANCE_TIMEOUT_MS = 3_600_000;

/**
 * Returns the time after which a worker is killed, in milliseconds. This is a last resort, because each step has its
 * own tighter timeout.
 */
function getWorkerTimeout({ networks, checks }: GradingJob): number {
  const durations = networks.map(
    ({ scenario, runs }) => runs * (scenario.warmUp + latestEndTimeMs(scenario) + RUN_OVERHEAD_MS),
  );
  return durations.reduce((sum, each) => sum + each, checks.length === 0 ? 0 : CONFORMANCE_TIMEOUT_MS);
}

/**
 * Completes the observations of a worker that timed out, by recording `reason` for each network or conformance run that
 * did not finish.
 */
function markTimedOut(
  observed: WorkerObservations,
  { networks, checks }: GradingJob,
  reason: string,
): WorkerObservations {
  const missing = networks
    .slice(observed.networks.length)
    .map(({ name }) => ({ name, startFailure: reason, runs: [] }));
  return {
    ...observed,
    networks: [...observed.networks, ...missing],
    conformance:
      checks.length === 0
        ? undefined
        : (observed.conformance ?? createConformanceReport([], { failures: [reason], requirements: [] })),
    isTimedOut: true,
  };
}
