// Decides the outcome and the cost of each requirement, from the conformance checks and the networks' traffic.

import { type Violation } from '../../testbed/checker/result.js';
import { COURSES_BY_YEAR } from '../../testbed/scenario/programs/courses/years.js';
import { type TrafficRequirement } from '../../testbed/scenario/traffic-requirements.js';
import { REQUIREMENTS, UNCHECKED_REQUIREMENTS } from '../conformance/checks/all.js';
import { isProgramFault, type Requirement } from '../conformance/requirement.js';
import type { RequirementResult } from '../conformance/run-conformance.js';
import { findFeature } from './features.js';
import { type GradingConfig, type GradingScenario, getRequirementStatement } from './grading-file.js';
import { getNetworkRuns, type NetworkRun, type SubmissionResult } from './submission-result.js';

/** Returns the IDs of the requirements as one string. */
export function joinIds(requirements: readonly RequirementGrade[], separator = ' '): string {
  return requirements.map(({ requirement }) => requirement).join(separator);
}

export function sumCosts(items: readonly { readonly cost: number }[]): number {
  return items.reduce((sum, { cost }) => sum + cost, 0);
}

/** Returns whether the instructor can remove the cause of an untested requirement. The node's behavior is no such cause. */
export function needsReview({ reason }: RequirementResult): boolean {
  return reason?.kind === 'machine-busy' || reason?.kind === 'no-client' || reason?.kind === 'no-placeholder';
}

/**
 * The outcomes of a requirement, with their labels in reports. Only `failed` and `prevented` cost points.
 *
 * - `passed`: The node passed the requirement's checks. Without their result, the network runs showed no violation.
 * - `waived`: The grading file waives the requirement, which therefore counts as passed.
 * - `failed`: The node violated the requirement in a check, or in a network run if the checks have no result.
 * - `prevented`: The behavior was not observed because the node crashed, stayed silent or lacks the feature.
 * - `untested`: The behavior was not observed for another reason, for example because an unrelated violation hid it.
 */
export const OUTCOME_LABELS = {
  passed: 'passed',
  waived: 'waived',
  failed: 'failed',
  prevented: 'prevented by another failure',
  untested: 'not tested',
} as const;

/** The outcome and score of one requirement, based on both the conformance checks and the network runs. */
export interface RequirementGrade {
  readonly requirement: Requirement;
  /** Description of the required behavior. */
  readonly statement: string;
  readonly outcome: keyof typeof OUTCOME_LABELS;
  /** Reason why the requirement was not tested, or an empty string if it was tested. */
  readonly note: string;
  readonly points: number;
  /** Points deducted, which is either 0 or `points`. */
  readonly cost: number;
  /** Result from `peerster conform`, or undefined if the conformance run did not include this requirement. */
  readonly check: RequirementResult | undefined;
  /** Violations that were observed in network runs, in the order of the networks in the grading file. */
  readonly violations: readonly NetworkViolation[];
}

export interface NetworkViolation {
  readonly network: GradingScenario;
  readonly seed: number;
  readonly violation: Violation;
}

/**
 * Grades each requirement that carries points, was violated in a network, or is mandatory in the course and was
 * checked. The result is in the order of docs/reference/protocol.md.
 */
export function gradeRequirements(grading: GradingConfig, result: SubmissionResult): readonly RequirementGrade[] {
  const { requiredIds } = COURSES_BY_YEAR[grading.year ?? 2018];
  const seen = collectViolations(grading, result);
  const runs = grading.networks.flatMap((network) => getNetworkRuns(result, network).valid);
  const checks = result.conformance?.requirements ?? [];
  const failed = checks.flatMap(({ requirement, state }) =>
    state === 'failed' && !grading.waived.has(requirement) ? requirement : [],
  );
  return REQUIREMENTS.flatMap((requirement) => {
    const check = checks.find((each) => each.requirement === requirement);
    const violations = seen.filter(({ violation }) => violation.requirement === requirement);
    const points = grading.requirements.get(requirement) ?? 0;
    if (points === 0 && violations.length === 0 && !(check !== undefined && requiredIds.has(requirement))) return [];
    const observations = { requirement, check, violations };
    const [outcome, note = '']: Verdict = grading.waived.has(requirement)
      ? ['waived']
      : getVerdict(observations, runs, failed);
    const cost = outcome === 'failed' || outcome === 'prevented' ? points : 0;
    return { ...observations, statement: getRequirementStatement(requirement) ?? '', outcome, note, points, cost };
  });
}

function collectViolations({ networks }: GradingConfig, result: SubmissionResult): readonly NetworkViolation[] {
  return networks.flatMap((network) =>
    getNetworkRuns(result, network).valid.flatMap(({ seed, result: { violations } }) =>
      violations.map((violation) => ({ network, seed, violation })),
    ),
  );
}

type Verdict = readonly [outcome: RequirementGrade['outcome'], note?: string];

/** @param failed The requirements that failed their conformance checks and are not waived. */
function getVerdict(
  { requirement, check, violations }: Pick<RequirementGrade, 'requirement' | 'check' | 'violations'>,
  runs: readonly NetworkRun[],
  failed: readonly Requirement[],
): Verdict {
  // A passed conformance check outweighs a violation in a network, which an unrelated bug can cause. For example, a
  // node that hangs also stops acknowledging rumors, and would otherwise lose points twice.
  if (check?.state === 'passed') return ['passed'];
  if (violations.length > 0 || check?.state === 'failed' || check?.state === 'warning') return ['failed'];
  if (runs.some(({ result }) => (result.checkCounts[requirement as TrafficRequirement] ?? 0) > 0)) return ['passed'];
  // Only network runs cover these requirements.
  if (requirement in UNCHECKED_REQUIREMENTS)
    return runs.length > 0 && runs.every(({ deliveries }) => deliveries === 0)
      ? ['prevented', 'the nodes delivered no messages']
      : ['untested', 'no network run exercised this behavior'];
  if (check === undefined) return ['untested', 'the check did not run'];
  if (isProgramFault(check.reason)) return ['prevented', check.note];
  const feature = findFeature(requirement);
  const lacksFeature = feature !== undefined && failed.includes(feature) && !needsReview(check);
  return lacksFeature ? ['prevented', `the node does not meet ${feature}`] : ['untested', check.note];
}
