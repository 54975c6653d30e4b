// The worker process of the grader. A worker runs one built submission in each network of its job, and then runs the
// conformance checks. The worker saves its observations after each step, so that partial results survive a timeout.

import { PeersterError } from '../../core/protocol/errors.js';
import type { ScenarioRun } from '../../testbed/report/results.js';
import { runScenarioRepeatedly } from '../../testbed/runner/run-all.js';
import type { ScenarioRunner } from '../../testbed/runner/scenario-runner.js';
import { defaultEngineFor } from '../../testbed/scenario/programs/external-program.js';
import { createHarnessOptions, getCourseProfile } from '../conformance/harness/harness.js';
import { type ConformanceReport, createConformanceReport } from '../conformance/report.js';
import { runConformance } from '../conformance/run-conformance.js';
import type { NetworkResult, NetworkRun } from './submission-result.js';
import {
  EMPTY_OBSERVATIONS,
  type GradingJob,
  readWorkerFile,
  type WorkerObservations,
  writeWorkerFile,
} from './worker-process.js';

/** Runs the job that is stored in a worker's directory, and writes the observations to the same directory. */
export async function runWorker(directory: string, signal: AbortSignal): Promise<void> {
  await runSubmission(readWorkerFile(directory, 'job'), signal, (observed) =>
    writeWorkerFile(directory, 'observed', observed),
  );
}

/**
 * Runs a built submission in each network, and then runs the conformance checks.
 *
 * @param onObserved Callback that receives all observations so far, at the start and after each step.
 */
async function runSubmission(
  job: GradingJob,
  signal: AbortSignal,
  onObserved: (observed: WorkerObservations) => void,
): Promise<void> {
  let observed = EMPTY_OBSERVATIONS;
  const add = (more: Partial<WorkerObservations>): void => onObserved((observed = { ...observed, ...more }));
  add({});
  for (const network of job.networks) {
    const { isTimedOut, ...result } = await runGradingScenario(network, signal);
    const networks = [...observed.networks, result];
    if (result.startFailure !== undefined && networks.every(({ runs }) => runs.length === 0))
      return add({ failure: result.startFailure, isTimedOut });
    add({ networks, ...(isTimedOut && { isTimedOut }) });
  }
  if (job.checks.length > 0) add({ conformance: await checkConformance(job, signal) });
}

async function runGradingScenario(
  { name, scenario, ...options }: GradingJob['networks'][number],
  signal: AbortSignal,
): Promise<NetworkResult & { readonly isTimedOut: boolean }> {
  const runs: NetworkRun[] = [];
  const onRunEnd = (network: ScenarioRunner, run: ScenarioRun): void => void runs.push(summarizeRun(network, run));
  try {
    await runScenarioRepeatedly(scenario, {
      engine: defaultEngineFor(scenario.programs),
      ...options,
      signal,
      onRunEnd,
    });
    return { name, runs, isTimedOut: runs.some(({ result }) => result.wasKilled) };
  } catch (error) {
    if (!(error instanceof PeersterError) || error.code !== 'PROGRAM_FAILED') throw error;
    return { name, runs, startFailure: error.message, isTimedOut: error.metadata['timedOut'] !== undefined };
  }
}

/**
 * Extracts the fields of a run that grading needs. Full reports would be too large, because a class has hundreds of
 * runs.
 */
function summarizeRun(
  { deliveredFraction }: ScenarioRunner,
  { seed, seconds, assertionResults, result, report }: ScenarioRun,
): NetworkRun {
  return { seed, seconds, assertionResults, result, deliveredFraction, deliveries: report.deliveries };
}

/** Number of attempts in which a requirement must be violated before it is reported as failed. */
const CONFORMANCE_ATTEMPTS = 3;
/** Number of conformance checks that run in parallel for one submission. */
const CONFORMANCE_JOBS = 6;

/** Runs the checks of `peerster conform` against a built submission. */
async function checkConformance(
  { program, checks, year }: GradingJob,
  signal: AbortSignal,
): Promise<ConformanceReport> {
  const harnessOptions = createHarnessOptions(program, getCourseProfile(year ?? 2018), signal);
  const results = await runConformance(harnessOptions, {
    only: new Set(checks),
    attempts: CONFORMANCE_ATTEMPTS,
    jobs: CONFORMANCE_JOBS,
  });
  return createConformanceReport([program.node], results);
}
