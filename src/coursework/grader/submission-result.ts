// What the grader has observed about one submission. These results are stored, and grades are computed from them.

import { type ScenarioRun } from '../../testbed/report/results.js';
import type { ScenarioRunner } from '../../testbed/runner/scenario-runner.js';
import { type ConformanceReport } from '../conformance/report.js';
import { type GradingScenario } from './grading-file.js';
import type { Author } from './platforms.js';

export function hasProgramFailure({ result }: NetworkRun): boolean {
  return result.failures.length > 0;
}

/**
 * Everything that the grader observed about one submission. The result is stored as JSON, so undefined fields may be
 * absent. It contains no points, which allows the instructor to change the weights without rerunning the submission.
 */
export interface SubmissionResult {
  /** Name of the student or group. The name is unique within a class. */
  readonly submission: string;
  /** The submission's author on a learning platform. The programs of one author share this object. */
  readonly author?: Author | undefined;
  /** Hash of all inputs that affect the result: the submission's files, the networks and the options. */
  readonly fingerprint: string;
  /** Human-readable descriptions of the build steps. */
  readonly steps: readonly string[];
  /**
   * Error message, including the last output lines, if the submission failed to build or start. In that case,
   * `networks` is empty and `conformance` is undefined.
   */
  readonly failure: string | undefined;
  /** Whether a step timed out, which an overloaded machine may have caused. */
  readonly isTimedOut?: boolean;
  /**
   * Whether the failure was caused by the grader or its machine rather than the submission, for example by a full disk
   * or a missing compiler.
   */
  readonly isGraderFailure?: boolean;
  /**
   * Whether an immediate retry would fail in the same way, for example because the configured commands refer to a
   * missing program.
   */
  readonly isPermanent?: boolean;
  /** Whether the instructor must provide build, node or client commands before the submission can be graded. */
  readonly needsCommands?: boolean;
  /** Directory within the submission that received the instructor's overlay. Undefined if there was no overlay. */
  readonly overlayRoot?: string;
  readonly networks: readonly NetworkResult[];
  /** Report of the conformance checks, or undefined if they were not run. */
  readonly conformance: ConformanceReport | undefined;
  /** Wall-clock time spent building and testing the submission, in seconds. */
  readonly seconds: number;
}

/** The results of running a submission in one network of the grading file. */
export interface NetworkResult {
  /** Name of the network in the grading file. */
  readonly name: string;
  /** Error that prevented a run, for example a node that failed to start. No further runs were attempted. */
  readonly startFailure?: string;
  readonly runs: readonly NetworkRun[];
}

export type NetworkRun = Pick<ScenarioRun, 'seed' | 'seconds' | 'assertionResults' | 'result'> &
  Pick<ScenarioRunner, 'deliveredFraction'> &
  Pick<ScenarioRun['report'], 'deliveries'>;

/**
 * Returns whether the machine's load may have changed the score of a run, in which case a retry may give a valid
 * result. A failed run that delivered nothing scores 0 regardless of its excused failures.
 */
export function isInvalidatedByOverload({ result, deliveries }: Pick<NetworkRun, 'result' | 'deliveries'>): boolean {
  if (result.hasExcusedFailures === true) return deliveries > 0;
  return result.outcome === 'INVALID' && (result.machine?.overloadReasons.length ?? 0) > 0;
}

/**
 * Returns a submission's runs in one network: the total number of runs (`all`), the runs that were not invalidated by
 * overload (`valid`), and the error that prevented the next run (`startFailure`). The valid runs and the prevented run
 * are each worth `pointsPerRun`. Inconclusive assertions and excused violations in the valid runs cost no points.
 */
export function getNetworkRuns({ networks }: SubmissionResult, network: GradingScenario) {
  const { runs = [], startFailure } = networks.find(({ name }) => name === network.name) ?? {};
  const valid = runs
    .filter((run) => !isInvalidatedByOverload(run))
    .map((run) => ({
      ...run,
      result: run.result.hasExcusedFailures === true ? { ...run.result, violations: [] } : run.result,
      assertionResults: run.assertionResults.map((each) => (each.isInconclusive ? { ...each, passed: true } : each)),
    }));
  const pointsPerRun = network.points / (valid.length + (startFailure === undefined ? 0 : 1));
  return { startFailure, all: runs.length, valid, pointsPerRun };
}
