// Scores the runs of a network, and explains the score.

import type { Scenario } from '../../testbed/scenario/scenario.js';
import { summarizeFailure } from '../../testbed/supervisor/process-handle.js';
import { formatPercent } from '../../text/format.js';
import { type GradingScenario } from './grading-file.js';
import { getNetworkRuns, hasProgramFailure, type NetworkRun, type SubmissionResult } from './submission-result.js';

/** Advice for the instructor if the machine's load left a result undecided. */
export const OVERLOAD_ADVICE = 'run the same command again when the machine is idle';

/** The score for one part of a grade: a network or the requirements with points. */
export interface GradedPart {
  readonly name: string;
  readonly earned: number;
  readonly points: number;
  /** One-line explanation of the score. */
  readonly explanation: string;
}

/** Formats points with at most two decimal places. */
export function formatPoints(points: number): string {
  return String(Number(points.toFixed(2)));
}

/** Scores a submission in one network. All valid runs have equal weight, and a run that failed to start earns nothing. */
export function scoreNetwork(network: GradingScenario, result: SubmissionResult): GradedPart {
  const { name, points, scenario } = network;
  const { startFailure, valid, pointsPerRun } = getNetworkRuns(result, network);
  const score = sumScores(valid, scenario);
  if (startFailure !== undefined)
    return { name, points, earned: pointsPerRun * score, explanation: summarizeFailure(startFailure) };
  if (valid.length === 0)
    return { name, points, earned: points, explanation: getNetworkReviewNote(network, result) ?? '' };
  return { name, points, earned: points * (score / valid.length), explanation: explainRuns(valid, scenario) };
}

export function sumScores(runs: readonly NetworkRun[], scenario: Scenario): number {
  return runs.reduce((sum, run) => sum + scoreRun(run, scenario), 0);
}

/**
 * Returns a note for the instructor if some of a network's runs are missing, invalid or inconclusive. Otherwise,
 * returns undefined.
 */
export function getNetworkReviewNote(network: GradingScenario, result: SubmissionResult): string | undefined {
  const { name } = network;
  const { startFailure, all, valid } = getNetworkRuns(result, network);
  const invalid = all - valid.length;
  if (invalid > 0)
    return `network ${name} is undecided because the machine was overloaded in ${invalid} of ${all} runs; ${OVERLOAD_ADVICE}`;
  if (all === 0 && startFailure === undefined)
    return `network ${name} was not run; grade the submission again with --regrade`;
  const [problem] = valid.flatMap((run) => run.result.scheduleProblems ?? []);
  if (problem !== undefined) return `network ${name} is undecided because ${problem}`;
  // An inconclusive assertion needs review only if it could change the grade. A run that already scores 0 cannot score
  // less, so such runs are ignored.
  const unknown = valid
    .filter((run) => scoreRun(run, network.scenario) > 0)
    .flatMap(({ assertionResults }) => assertionResults)
    .find(({ isInconclusive }) => isInconclusive);
  return (
    unknown &&
    `assertion "${unknown.assertion}" could not be evaluated in network ${name} (${unknown.measured}); change the grading file or grade the submission manually`
  );
}

/**
 * Returns the score of a run, from 0 to 1.
 *
 * A run in which all assertions hold and no program crashes scores 1. Otherwise, the score is the fraction of messages
 * that were delivered, multiplied by the fraction of assertions that held. The product prevents a node that delivers
 * nothing from earning points for `inOrder`. A crash counts as one additional failed assertion.
 *
 * `noneLost` always counts as held, because the delivered fraction already accounts for lost messages. Otherwise, one
 * or two randomly lost messages would cost half of the points.
 */
export function scoreRun(run: NetworkRun, scenario: Scenario): number {
  const { assertionResults } = run;
  const crashes = hasProgramFailure(run) ? 1 : 0;
  if (crashes === 0 && assertionResults.every(({ passed }) => passed)) return 1;
  return (
    (1 - (getPenalizedAssertions(run, scenario).length + crashes) / (assertionResults.length + crashes)) *
    getDeliveredFraction(run)
  );
}

/** Returns the failed assertions of a run. `noneLost` is excluded because lost messages are penalized separately. */
function getPenalizedAssertions(
  { assertionResults }: NetworkRun,
  { assertions }: Scenario,
): NetworkRun['assertionResults'] {
  return assertionResults.filter(({ passed }, at) => !passed && assertions[at]?.kind !== 'noneLost');
}

/** Returns the fraction of messages that were delivered, or 0 if no message reached a node other than its origin. */
function getDeliveredFraction({ deliveries, deliveredFraction }: NetworkRun): number {
  return deliveries === 0 ? 0 : deliveredFraction;
}

function explainRuns(runs: readonly NetworkRun[], scenario: Scenario): string {
  const imperfect = runs.filter((run) => scoreRun(run, scenario) < 1);
  const all = runs.length === 1 ? '1 run' : `${runs.length} runs`;
  if (imperfect.length === 0) return `all assertions held in ${all}`;
  const [first] = imperfect as [NetworkRun];
  const delivered = getDeliveredFraction(first);
  const details = [
    `${formatPercent(delivered)} of messages were delivered${delivered > 0 && delivered < 1 ? ' (this can vary between runs)' : ''}`,
    ...getPenalizedAssertions(first, scenario).map(({ assertion }) => `assertion "${assertion}" failed`),
    ...(hasProgramFailure(first) ? [summarizeFailure(first.result.failures.join('\n'))] : []),
  ].join(', ');
  if (runs.length === 1) return details;
  return `all assertions held in ${runs.length - imperfect.length} of ${runs.length} runs; with seed ${first.seed}: ${details}`;
}
