// Selects the parts of a result that a retry must run again, and merges the retry's observations into the result.

import { type ExternalProgram } from '../../testbed/scenario/programs/external-program.js';
import { type GradingConfig } from './grading-file.js';
import { isInvalidatedByOverload, type SubmissionResult } from './submission-result.js';
import type { GradingJob } from './worker-process.js';
import { type WorkerObservations } from './worker-process.js';

/** The parts of a result that are inconclusive because the machine was overloaded. */
interface InconclusiveParts {
  readonly networks: ReadonlySet<string>;
  readonly conformance: boolean;
}

export function findInconclusiveParts({ networks, conformance }: SubmissionResult): InconclusiveParts {
  const invalid = networks.filter(({ runs }) => runs.some(isInvalidatedByOverload));
  return {
    networks: new Set(invalid.map(({ name }) => name)),
    conformance: conformance?.requirements.some(({ reason }) => reason?.kind === 'machine-busy') === true,
  };
}

/**
 * Creates the worker's job for a built submission.
 *
 * @param before The previous result, if this is a retry. The job then includes only the inconclusive parts, unless the
 *   result needs a full rerun.
 */
export function createJob(
  { networks, checks, year }: GradingConfig,
  program: ExternalProgram,
  before: SubmissionResult | undefined,
): GradingJob {
  const missing = before === undefined || needsFullRerun(before) ? undefined : findInconclusiveParts(before);
  return {
    networks: networks
      .filter(({ name }) => missing?.networks.has(name) ?? true)
      .map(({ name, scenario, seed, runs }) => ({
        name,
        seed,
        runs,
        scenario: { ...scenario, programs: [{ nodes: ['*'], program }] },
      })),
    checks: missing?.conformance === false ? [] : checks,
    year,
    program,
  };
}

/** Returns whether a retry must repeat all networks and checks rather than only the inconclusive parts. */
export function needsFullRerun({ isTimedOut = false, isGraderFailure = false }: SubmissionResult): boolean {
  return isTimedOut || isGraderFailure;
}

/**
 * Merges the observations from a retry into the previous result. Parts that were not rerun keep their previous values.
 */
export function mergeObservations(
  before: SubmissionResult | undefined,
  observed: WorkerObservations,
): WorkerObservations {
  if (before === undefined || needsFullRerun(before) || observed.failure !== undefined) return observed;
  const networks = before.networks.map((old) => observed.networks.find(({ name }) => name === old.name) ?? old);
  return { ...observed, networks, conformance: observed.conformance ?? before.conformance };
}
