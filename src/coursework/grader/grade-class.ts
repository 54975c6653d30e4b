// Computes grades from stored results. This module runs no programs, so changing the points does not require a rerun.
//
// A grade has one part for each network, which is scored by its runs, and up to two parts for requirements: those with
// individually assigned points, and those that share the conformance points. A violated requirement costs its points
// only once, however many networks and checks reveal it. Anything that could not be tested because of the grading
// machine counts as passed and is flagged for review.
import { dirname } from 'node:path';
import { formatPercent } from '../../core/format.js';
import { formatSeconds } from '../../testbed/checker/format.js';
import { type EvidenceItem, listEvidence, type Violation } from '../../testbed/checker/result.js';
import type { ScenarioRun } from '../../testbed/report/results.js';
import { findFailedAssertions } from '../../testbed/report/results.js';
import type { ScenarioRunner } from '../../testbed/runner/scenario-runner.js';
import { COURSES_BY_YEAR } from '../../testbed/scenario/courses/years.js';
import { formatOptions, formatShellWord } from '../../testbed/scenario/programs/commands.js';
import type { Scenario } from '../../testbed/scenario/scenario.js';
import { TRAFFIC_REQUIREMENTS, type TrafficRequirement } from '../../testbed/scenario/traffic-requirements.js';
import { splitFailureMessage } from '../../testbed/supervisor/process-handle.js';
import { REQUIREMENTS, UNCHECKED_REQUIREMENTS } from '../conformance/checks/all.js';
import { type ConformanceReport, selectRelevantEntries, sortByGuideOrder } from '../conformance/report.js';
import type { Requirement } from '../conformance/requirement.js';
import {
  type GradingConfig,
  type GradingScenario,
  getCommandOverrides,
  getRequirementStatement,
  getSelectedRequirements,
  pointsByRequirement,
} from './grading-file.js';

/**
 * Computes the grade of each submission, sorted by name.
 *
 * A requirement that most of the class fails costs no points unless the grading file lists it explicitly, because the
 * assignment may not have included that requirement.
 */
export function gradeClass(grading: GradingConfig, results: readonly SubmissionResult[]): ClassGrades {
  const names = new Intl.Collator('en', { numeric: true });
  const sorted = results.toSorted((one, other) => names.compare(one.submission, other.submission));
  const gradeAll = (waived: ReadonlySet<Requirement>) =>
    sorted.map((result) => ({ ...computeGrade(grading, result, waived), remarks: getRemarks(result, results) }));
  const strict = { grading, grades: gradeAll(new Set()) };
  const waived = new Set(
    summarizeFailedRequirements(strict).flatMap(({ requirement, isWaived }) => (isWaived ? requirement : [])),
  );
  return waived.size === 0 ? strict : { grading, grades: gradeAll(waived) };
}

/**
 * Returns a remark if a Moodle participant submitted several programs. Moodle accepts one grade per participant, so the
 * instructor must choose.
 */
function getRemarks(
  { participant, submission }: SubmissionResult,
  results: readonly SubmissionResult[],
): readonly string[] {
  const { length } = results.filter((each) => participant !== undefined && each.participant === participant);
  return length < 2
    ? []
    : [`${dirname(submission)} submitted ${length} programs; choose one and enter its grade manually`];
}

/**
 * Computes the grade of one submission.
 *
 * @param waived Requirements that earn their full points regardless of the outcome.
 */
function computeGrade(
  given: GradingConfig,
  result: SubmissionResult,
  waived: ReadonlySet<Requirement>,
): Omit<Grade, 'remarks'> {
  const grading = { ...given, commands: getCommandOverrides(given, result.submission) };
  const requirements = gradeRequirements(grading, result, waived);
  const parts = scoreParts(grading, result, requirements);
  const problems = getProgramFailures(grading, result);
  if (result.isGraderFailure === true) {
    const zeroed = parts.map((part) => ({ ...part, earned: 0, explanation: 'the submission was not graded' }));
    return {
      result,
      parts: zeroed,
      total: undefined,
      failures: [],
      requirements: [],
      reviewNotes: [result.failure ?? ''],
    };
  }
  if (result.failure !== undefined) {
    const zeroed = parts.map((part) => ({
      ...part,
      earned: 0,
      explanation: 'the submission failed to build or start',
    }));
    return { result, parts: zeroed, total: 0, failures: problems, requirements, reviewNotes: [] };
  }
  return {
    result,
    parts,
    total: computeTotal(parts, grading),
    failures: [
      ...problems,
      ...getRequirementFailures(grading, requirements),
      ...getNetworkFailures(grading, result),
    ].toSorted((one, other) => Number(one.cost === 0) - Number(other.cost === 0)),
    requirements,
    reviewNotes: getReviewNotes(grading, result, requirements),
  };
}

function scoreParts(
  grading: GradingConfig,
  result: SubmissionResult,
  requirements: readonly RequirementGrade[],
): readonly GradedPart[] {
  const { own, shared } = allocatePoints(grading, result);
  return [
    ...grading.networks.map((network) => scoreNetwork(network, result)),
    ...(own.size === 0 ? [] : [scoreRequirements('requirements', own, requirements)]),
    ...((grading.conformance?.points ?? 0) === 0 ? [] : [scoreRequirements('conform', shared, requirements)]),
  ];
}

function scoreRequirements(
  name: string,
  pointValues: ReadonlyMap<Requirement, number>,
  all: readonly RequirementGrade[],
): GradedPart {
  const requirements = all.filter(({ requirement }) => pointValues.has(requirement));
  const namesOf = (outcome: RequirementGrade['outcome']) =>
    requirements.flatMap((each) => (each.outcome === outcome ? each.requirement : [])).join(' ');
  const [failed, untested, blocked] = [namesOf('failed'), namesOf('untested'), namesOf('blocked')];
  const explanation = [
    `${requirements.filter(({ outcome }) => outcome === 'passed' || outcome === 'excused').length} of ${requirements.length} requirements passed`,
    ...(failed === '' ? [] : [`failed: ${failed}`]),
    ...(untested === '' ? [] : [`not tested: ${untested}`]),
    ...(blocked === '' ? [] : [`blocked by another failure: ${blocked}`]),
  ].join('; ');
  const sum = (amounts: readonly number[]) => amounts.reduce((total, each) => total + each, 0);
  return {
    name,
    points: sum(requirements.map(({ points }) => points)),
    earned: sum(requirements.map(({ earned }) => earned)),
    explanation,
  };
}

/** Sums the earned points, rounds half up to a multiple of `rounding`, and caps the total at `maxPoints`. */
function computeTotal(parts: readonly GradedPart[], { rounding, maxPoints }: GradingConfig): number {
  const earnedInAll = parts.reduce((sum, { earned }) => sum + earned, 0);
  const exact = Math.min(maxPoints, earnedInAll);
  const rounded = Math.floor(exact / rounding + 0.5 + 1e-9) * rounding;
  return Number(Math.min(maxPoints, rounded).toFixed(3));
}

function getReviewNotes(
  { networks }: GradingConfig,
  result: SubmissionResult,
  requirements: readonly RequirementGrade[],
): readonly string[] {
  const excused = requirements.filter(({ outcome }) => outcome === 'excused');
  const [first] = excused;
  return [
    ...networks.flatMap(({ name }) => getNetworkReviewNote(name, result) ?? []),
    ...(first === undefined
      ? []
      : [
          `${excused.map(({ requirement }) => requirement).join(' ')} could not be tested and ${excused.length === 1 ? 'counts' : 'count'} as passed: ${first.note}`,
        ]),
  ];
}

/** The grades of a class, sorted by submission name, and the configuration that produced them. */
export interface ClassGrades {
  readonly grading: GradingConfig;
  readonly grades: readonly Grade[];
}

/** The score of one submission, with the reasons for every deduction. */
export interface Grade {
  readonly result: SubmissionResult;
  /** Score of each graded part. Every grade in a class has the same parts in the same order. */
  readonly parts: readonly GradedPart[];
  /** Rounded total, or undefined if the submission could not be graded for a reason that is not the student's fault. */
  readonly total: number | undefined;
  /**
   * Problems found in the submission, starting with the most fundamental. Problems that cost no points are listed last.
   */
  readonly failures: readonly GradeFailure[];
  /** Grades of the requirements that carry points or that failed. */
  readonly requirements: readonly RequirementGrade[];
  /**
   * One-line notes on anything that could not be tested through no fault of the submission. Such items count as passed.
   */
  readonly reviewNotes: readonly string[];
  /** Other notes for the instructor. */
  readonly remarks: readonly string[];
}

/**
 * Returns the title of the first failure that costs points. Returns an empty string if there is no such failure or the
 * submission has no grade.
 */
export function getFirstFailureTitle({ failures: [problem], total }: Pick<Grade, 'failures' | 'total'>): string {
  return total === undefined || problem === undefined || problem.cost === 0 ? '' : problem.title;
}

/** Class-wide statistics for a requirement that at least one submission failed. */
export interface RequirementStats {
  readonly requirement: Requirement;
  readonly statement: string;
  readonly failedCount: number;
  /** Number of submissions that either passed or failed the requirement. */
  readonly testedCount: number;
  /**
   * Whether no points are deducted for this requirement. A requirement is waived if most of the class fails it and the
   * grading file does not list it, because it was probably not part of the assignment.
   */
  readonly isWaived: boolean;
}

/**
 * Minimum number of tested submissions for a class-wide failure to be significant. In a smaller sample, a majority may
 * fail by chance.
 */
const MIN_TESTED_SUBMISSIONS = 5;

/**
 * Returns statistics for each requirement that at least one submission failed, with the most frequent failures first.
 */
export function summarizeFailedRequirements({ grading, grades }: ClassGrades): readonly RequirementStats[] {
  const all = grades.flatMap(({ requirements }) => requirements);
  const failed = new Map(
    all.filter(({ outcome }) => outcome === 'failed').map(({ requirement, statement }) => [requirement, statement]),
  );
  const stats = [...failed].map(([requirement, statement]) => {
    const outcomes = all.filter((each) => each.requirement === requirement).map(({ outcome }) => outcome);
    const failedCount = outcomes.filter((outcome) => outcome === 'failed').length;
    const testedCount = failedCount + outcomes.filter((outcome) => outcome === 'passed').length;
    const isListed = grading.required.has(requirement) || requirement in grading.requirements;
    return {
      requirement,
      statement,
      failedCount,
      testedCount,
      isWaived: !isListed && testedCount >= MIN_TESTED_SUBMISSIONS && failedCount > testedCount / 2,
    };
  });
  return stats.toSorted((one, other) => other.failedCount - one.failedCount);
}

/**
 * Returns a notice that lists the waived requirements and explains how to enforce or exclude them in the grading file.
 * Returns undefined if no requirement was waived.
 */
export function formatWaiverNotice(stats: readonly RequirementStats[]): string | undefined {
  const names = stats.flatMap(({ requirement, isWaived }) => (isWaived ? requirement : []));
  if (names.length === 0) return undefined;
  return (
    `Most of the class failed ${names.join(', ')}, so no points were deducted. ` +
    `To deduct points, add "required: [${names.join(', ')}]" to the grading file. ` +
    `If this was not part of the assignment, add "requirements: { ${names.map((name) => `${name}: 0`).join(', ')} }".`
  );
}

/** A problem in a submission, as presented to the student. */
export interface GradeFailure {
  /** One-line summary of the problem. */
  readonly title: string;
  /** Additional lines, such as where the problem occurred or the last output of a failed program. */
  readonly details: readonly string[];
  /** Description of the expected behavior. Omitted if the title is sufficient. */
  readonly expected?: string;
  /** Datagrams and output lines that demonstrate the problem, in chronological order. */
  readonly evidence: readonly EvidenceItem[];
  /**
   * Points deducted. Undefined if the program failed to build, failed to start or crashed, because those deductions are
   * included in the scores of the affected parts.
   */
  readonly cost?: number;
  /** Shell command that reproduces the problem when it is run in the submission's directory. */
  readonly command: string;
}

/**
 * Returns the build failures, startup failures and crashes of a submission. A failure that recurs in several networks
 * is reported once.
 */
function getProgramFailures(grading: GradingConfig, result: SubmissionResult): readonly GradeFailure[] {
  const { failure, networks, conformance } = result;
  if (failure !== undefined) return [createProgramFailure(failure, '', conformCommand(grading))];
  const unstarted = networks.flatMap(({ name, reasons = [] }) =>
    reasons.map((reason) => createProgramFailure(reason, `in network ${name}`, networkCommand(grading, name, 1))),
  );
  const crashed = networks.flatMap(({ name, runs }) =>
    runs.flatMap(({ seed, result: { failures } }) =>
      failures.length === 0
        ? []
        : createProgramFailure(
            failures.join('\n'),
            `in network ${name} with seed ${seed}`,
            networkCommand(grading, name, seed),
          ),
    ),
  );
  const duringConformance = (conformance?.failures ?? []).map((reason) =>
    createProgramFailure(reason, 'during the conformance checks', conformCommand(grading)),
  );
  return deduplicateFailures([...unstarted, ...crashed, ...duringConformance]);
}

function createProgramFailure(reason: string, where: string, command: string): GradeFailure {
  const { title, lines } = splitFailureMessage(reason);
  return { title, details: [...(where === '' ? [] : [where]), ...lines], evidence: [], command };
}

/** Removes duplicate failures. The comparison ignores the first word of each title, which is usually a node name. */
function deduplicateFailures(problems: readonly GradeFailure[]): readonly GradeFailure[] {
  const kinds = problems.map(({ title }) => title.replace(/^\S+ /, ''));
  return problems.filter((_, at) => kinds.indexOf(kinds[at] as string) === at);
}

type Evidence = NonNullable<CheckedRequirement['evidence']>;

/** Maximum number of occurrences to list for one violated requirement. */
const MAX_LISTED_VIOLATIONS = 5;

/**
 * Returns one failure for each violated requirement, in the order of docs/guides/write-a-node, followed by the failures
 * for untested requirements.
 */
function getRequirementFailures(
  grading: GradingConfig,
  requirements: readonly RequirementGrade[],
): readonly GradeFailure[] {
  const failed = sortByGuideOrder(requirements.filter(({ outcome }) => outcome === 'failed'));
  const problems = failed.map(({ requirement, statement, points, earned, check, violations }): GradeFailure => {
    const [first] = violations;
    const occurrences = violations.map(
      ({ network, seed, violation: { node, description, at } }) =>
        `${network}, seed ${seed}: ${node} ${description} (${formatSeconds(at)})`,
    );
    const problem = {
      title: `${requirement} failed: ${statement}`,
      details: truncateOccurrences(occurrences),
      cost: points - earned,
    };
    if (check?.evidence !== undefined)
      return {
        ...problem,
        ...describeEvidence(requirement, check.evidence),
        command: conformCommand(grading, requirement),
      };
    const command =
      first === undefined ? conformCommand(grading, requirement) : networkCommand(grading, first.network, first.seed);
    return { ...problem, evidence: first === undefined ? [] : listEvidence(first.violation), command };
  });
  return [...problems, ...getUntestedFailures(grading, requirements)];
}

/**
 * Groups the untested requirements that lost points by reason, and returns one failure per reason with the group's
 * total cost.
 */
function getUntestedFailures(
  grading: GradingConfig,
  requirements: readonly RequirementGrade[],
): readonly GradeFailure[] {
  const untested = requirements.filter(({ outcome, points, earned }) => outcome !== 'failed' && earned < points);
  return [...new Set(untested.map(({ note }) => note))].map((explanation) => {
    const some = untested.filter(({ note }) => note === explanation);
    const names = some.map(({ requirement }) => requirement);
    const details = some.map(({ requirement, statement }) => `${requirement}: ${statement}`);
    const cost = some.reduce((sum, { points, earned }) => sum + points - earned, 0);
    return {
      title: `${explanation}; not tested: ${names.join(' ')}`,
      details,
      evidence: [],
      cost,
      command: conformCommand(grading, names.join()),
    };
  });
}

function truncateOccurrences(occurrences: readonly string[]): readonly string[] {
  const more = occurrences.length - MAX_LISTED_VIOLATIONS;
  return more <= 0 ? occurrences : [...occurrences.slice(0, MAX_LISTED_VIOLATIONS), `… and ${more} more`];
}

function describeEvidence(requirement: Requirement, evidence: Evidence): Pick<GradeFailure, 'expected' | 'evidence'> {
  const { expected, summary, actual, entries } = evidence;
  const last = entries.at(-1)?.at ?? 0;
  const shown = selectRelevantEntries(requirement, evidence);
  const left = entries.length - shown.length;
  const others =
    left === 0 ? [] : [{ at: 0, actor: '…', content: `${left} more (add --verbose to the command below to show all)` }];
  const observed = actual === '' ? [] : [{ at: last, actor: 'the node', content: actual }];
  return {
    expected: summary === undefined ? expected : `${expected}: ${summary}`,
    evidence: [...others, ...shown.map(describeEntry), ...observed],
  };
}

function describeEntry({ at, kind, peer = '', summary, text = '', hex }: Evidence['entries'][number]): EvidenceItem {
  if (kind === 'line' || kind === 'client')
    return { at, actor: kind === 'line' ? 'the node printed' : 'client command', content: text };
  const actor = kind === 'sent' ? `${peer} -> the node` : `the node -> ${peer}`;
  return { at, actor, content: summary ?? '', ...(hex === undefined ? {} : { bytes: hex }) };
}

/**
 * Returns one failure for each network with failed assertions. The first failed assertion is the title, and the others
 * are the details.
 */
function getNetworkFailures(grading: GradingConfig, result: SubmissionResult): readonly GradeFailure[] {
  return grading.networks.flatMap((network) => {
    const { name } = network;
    const { valid: runs } = getNetworkRuns(result, name);
    const failures = findFailedAssertions(runs).flatMap(({ assertion, failed }) =>
      failed.map(({ seed, measured }) => ({
        seed,
        text: `assertion "${assertion}" failed${runs.length === 1 ? '' : ` with seed ${seed}`}: ${measured}`,
      })),
    );
    const [first, ...others] = failures;
    if (first === undefined) return [];
    const { points, earned } = scoreNetwork(network, result);
    return {
      title: `network ${name}: ${first.text}`,
      details: others.map(({ text }) => text),
      evidence: [],
      cost: points - earned,
      command: networkCommand(grading, name, first.seed),
    };
  });
}

/**
 * Returns the command that reruns a network in the submission's directory. Students download the network file from
 * their report page.
 */
function networkCommand({ commands = {} }: GradingConfig, network: string, seed: number): string {
  return `peerster network run ${formatShellWord(`${network}.yaml`)}${formatOptions({ seed, directory: '.', ...commands })}`;
}

/**
 * Returns the command that rebuilds the submission and checks the given requirement, or all requirements if none is
 * given. `peerster conform` does not support the 2021 protocol, so for that profile the command runs the first network
 * instead.
 */
function conformCommand(grading: GradingConfig, requirement?: string): string {
  const { year, networks, commands: { build, node, client } = {} } = grading;
  if (!COURSES_BY_YEAR[year ?? 2018].usesPeersterProtocol && networks[0] !== undefined)
    return networkCommand(grading, networks[0].name, networks[0].seed);
  const flags = formatOptions({ only: requirement, profile: year, directory: '.', client });
  return `${build === undefined ? '' : `${build} && `}peerster conform${flags}${node === undefined ? '' : ` -- ${node}`}`;
}

/**
 * Everything that the grader observed about one submission. The result is stored as JSON, so undefined fields may be
 * absent. It contains no points, which allows the instructor to change the weights without rerunning the submission.
 */
export interface SubmissionResult {
  /** Name of the student or group. The name is unique within a class. */
  readonly submission: string;
  /** Moodle participant ID, or undefined if the submission is not from a Moodle export. */
  readonly participant?: string | undefined;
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
  /** Errors that prevented a run, for example nodes that failed to start. No further runs were attempted. */
  readonly reasons?: readonly string[];
  readonly runs: readonly NetworkRun[];
}

export type NetworkRun = Pick<ScenarioRun, 'seed' | 'seconds' | 'assertionResults' | 'result'> &
  Pick<ScenarioRunner, 'deliveredFraction'> &
  Pick<ScenarioRun['report'], 'deliveries'>;

/** The score for one part of a grade: a network or a group of requirements. */
interface GradedPart {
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

/**
 * Returns whether a run is invalid because the machine was overloaded, in which case a retry may give a valid result.
 */
export function isInvalidatedByOverload({ result: { outcome, machine } }: Pick<NetworkRun, 'result'>): boolean {
  return outcome === 'INVALID' && (machine?.overloadReasons.length ?? 0) > 0;
}

/**
 * Returns a submission's runs in one network: the total number of runs (`all`), the runs that were not invalidated by
 * overload (`valid`), and the errors that prevented further runs (`reasons`). Inconclusive assertions in the valid runs
 * are marked as passed.
 */
function getNetworkRuns({ networks }: SubmissionResult, network: string) {
  const { runs = [], reasons = [] } = networks.find(({ name }) => name === network) ?? {};
  const valid = runs
    .filter((run) => !isInvalidatedByOverload(run))
    .map((run) => ({
      ...run,
      assertionResults: run.assertionResults.map((each) => (each.isInconclusive ? { ...each, passed: true } : each)),
    }));
  return { reasons, all: runs.length, valid };
}

/**
 * Scores a submission in one network. All valid runs have equal weight, and a run that failed to start earns nothing.
 * Requirement violations in these runs are scored separately.
 */
function scoreNetwork({ name, points, scenario }: GradingScenario, result: SubmissionResult): GradedPart {
  const { reasons, valid: runs } = getNetworkRuns(result, name);
  const count = runs.length + reasons.length;
  if (count === 0) return { name, points, earned: points, explanation: getNetworkReviewNote(name, result) ?? '' };
  const earned = (points * runs.reduce((sum, run) => sum + scoreRun(run, scenario), 0)) / count;
  return {
    name,
    points,
    earned,
    explanation: reasons[0] === undefined ? explainRuns(runs, scenario) : splitFailureMessage(reasons[0]).title,
  };
}

/**
 * Returns a note for the instructor if some of a network's runs are missing, invalid or inconclusive. Otherwise,
 * returns undefined.
 */
function getNetworkReviewNote(name: string, result: SubmissionResult): string | undefined {
  const { reasons, all, valid } = getNetworkRuns(result, name);
  const invalid = all - valid.length;
  if (reasons.length > 0) return undefined;
  if (all === 0) return `network ${name} was not run and counts as passed`;
  const unknown = valid
    .flatMap(({ assertionResults }) => assertionResults)
    .find(({ isInconclusive }) => isInconclusive);
  if (invalid === 0)
    return unknown && `assertion "${unknown.assertion}" was inconclusive in network ${name} and counts as passed`;
  if (invalid === all)
    return `network ${name} counts as passed because the machine was too overloaded for a reliable result`;
  return `ignored ${invalid} of ${all} runs of network ${name} because the machine was overloaded`;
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
function scoreRun(run: NetworkRun, scenario: Scenario): number {
  const { assertionResults, result } = run;
  const crashes = result.failures.length > 0 ? 1 : 0;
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
    ...(first.result.failures.length > 0 ? ['a program failed'] : []),
  ].join(', ');
  if (runs.length === 1) return details;
  return `all assertions held in ${runs.length - imperfect.length} of ${runs.length} runs; with seed ${first.seed}: ${details}`;
}

/**
 * Outcome of a requirement for grading.
 *
 * - `passed`: The node met the requirement.
 * - `failed`: The node violated the requirement.
 * - `untested`: The node did not get far enough to demonstrate the behavior. No points are awarded.
 * - `blocked`: A prerequisite failed, so the requirement could not be tested. Partial credit is awarded.
 * - `excused`: The machine was overloaded, or the configured client command cannot trigger the behavior. Full points
 *   are awarded.
 */
type RequirementOutcome = 'passed' | 'failed' | 'untested' | 'blocked' | 'excused';

/** The outcome and score of one requirement, based on both the conformance checks and the network runs. */
export interface RequirementGrade {
  readonly requirement: Requirement;
  /** Description of the required behavior. */
  readonly statement: string;
  readonly outcome: RequirementOutcome;
  /** Reason why the requirement was not tested, or an empty string if it was tested. */
  readonly note: string;
  readonly points: number;
  /** Points awarded, from 0 to `points`. */
  readonly earned: number;
  /** Result from `peerster conform`, or undefined if the conformance run did not include this requirement. */
  readonly check: CheckedRequirement | undefined;
  /** Violations that were observed in network runs, in the order of the networks in the grading file. */
  readonly violations: readonly NetworkViolation[];
}

type CheckedRequirement = ConformanceReport['requirements'][number];

interface NetworkViolation {
  readonly network: string;
  readonly seed: number;
  readonly violation: Violation;
}

/**
 * Returns the points that each requirement is worth. `own` contains the individually assigned points, and `shared`
 * contains the conformance points, split evenly. Requirements that cannot be tested with the configured client command
 * are left out of the split, unless that would leave no requirements.
 */
function allocatePoints(grading: GradingConfig, result: SubmissionResult) {
  const own = pointsByRequirement(grading);
  const { conformance: conform, networks, year } = grading;
  const wanted = getSelectedRequirements(conform);
  const isMandatory = (requirement: Requirement) =>
    requirement in UNCHECKED_REQUIREMENTS
      ? networks.length > 0 && requirement in TRAFFIC_REQUIREMENTS
      : COURSES_BY_YEAR[year ?? 2018].requiredIds.has(requirement);
  const mandatory = REQUIREMENTS.filter(
    (requirement) => wanted.has(requirement) && !own.has(requirement) && isMandatory(requirement),
  );
  const untriggerable =
    result.conformance?.requirements.filter(({ reason }) => reason?.kind === 'no-placeholder') ?? [];
  const triggerable = mandatory.filter(
    (requirement) => !untriggerable.some((each) => each.requirement === requirement),
  );
  const sharing = triggerable.length === 0 ? mandatory : triggerable;
  const worth = (conform?.points ?? 0) / sharing.length;
  const withPoints = new Map([...own].filter(([, points]) => points > 0));
  return {
    own: withPoints,
    shared: new Map(conform === undefined ? [] : sharing.map((requirement) => [requirement, worth] as const)),
  };
}

/** Grades each requirement that carries points or that failed, in the order of docs/reference/protocol.md. */
function gradeRequirements(
  grading: GradingConfig,
  result: SubmissionResult,
  waived: ReadonlySet<Requirement>,
): readonly RequirementGrade[] {
  const { own, shared } = allocatePoints(grading, result);
  const seen = collectViolations(grading, result);
  const isPending =
    grading.conformance !== undefined && result.conformance === undefined && result.failure === undefined;
  const outcomes = REQUIREMENTS.flatMap((requirement) => {
    const check = result.conformance?.requirements.find((each) => each.requirement === requirement);
    const violations = seen.filter(({ violation }) => violation.requirement === requirement);
    const points = own.get(requirement) ?? shared.get(requirement);
    const found = getOutcome({ requirement, check, violations, hasOwnPoints: (own.get(requirement) ?? 0) > 0 }, result);
    const outcome = isPending && found !== 'failed' ? 'excused' : found;
    if (points === undefined && outcome !== 'failed') return [];
    const note = outcome === 'passed' || outcome === 'failed' ? '' : (check?.note ?? NOT_COVERED_NOTE);
    return [
      {
        requirement,
        statement: getRequirementStatement(requirement) ?? '',
        outcome,
        note,
        points: points ?? 0,
        check,
        violations,
      },
    ];
  });
  const shares = {
    passed: 1,
    excused: 1,
    failed: 0,
    untested: 0,
    blocked: getBlockedCredit(outcomes.filter(({ requirement, points }) => points > 0 && !waived.has(requirement))),
  } as const;
  return outcomes.map((each) => ({
    ...each,
    earned: each.points * (waived.has(each.requirement) ? 1 : shares[each.outcome]),
  }));
}

/**
 * Returns the partial credit for a requirement that could not be tested because a prerequisite failed. The credit is
 * (passed - failed) / (passed + failed), but at least 0. With this formula, a single basic bug does not cost half of
 * the points, and a node that does nothing still earns nothing.
 */
function getBlockedCredit(outcomes: readonly Pick<RequirementGrade, 'outcome'>[]): number {
  const count = (wanted: RequirementOutcome): number => outcomes.filter(({ outcome }) => outcome === wanted).length;
  const [passed, failed] = [count('passed'), count('failed')];
  return Math.max(0, passed - failed) / Math.max(1, passed + failed);
}

function collectViolations({ networks }: GradingConfig, result: SubmissionResult): readonly NetworkViolation[] {
  return networks.flatMap(({ name: network }) =>
    getNetworkRuns(result, network).valid.flatMap(({ seed, result: { violations } }) =>
      violations.map((violation) => ({ network, seed, violation })),
    ),
  );
}

const NOT_COVERED_NOTE = 'no network run or check covered this requirement';

/**
 * The observations about one requirement. `hasOwnPoints` is true if the instructor assigned points to the requirement,
 * which makes it mandatory even if the EPFL course treats it as optional.
 */
type RequirementObservations = Pick<RequirementGrade, 'requirement' | 'check' | 'violations'> & {
  readonly hasOwnPoints: boolean;
};

function getOutcome(
  { requirement, check, violations, hasOwnPoints }: RequirementObservations,
  result: SubmissionResult,
): RequirementOutcome {
  if (violations.length > 0 || check?.state === 'failed' || (check?.state === 'warning' && hasOwnPoints))
    return 'failed';
  if (check?.state === 'passed' || check?.state === 'warning' || wasCheckedInTraffic(requirement, result))
    return 'passed';
  if (check?.reason?.kind === 'machine-busy' || check?.reason?.kind === 'no-placeholder') return 'excused';
  if (check?.reason?.kind === 'blocked-by') return 'blocked';
  const wasLookedFor = check !== undefined && !(requirement in UNCHECKED_REQUIREMENTS);
  return !wasLookedFor && deliveredAnyMessage(result) ? 'passed' : 'untested';
}

function wasCheckedInTraffic(requirement: Requirement, { networks }: SubmissionResult): boolean {
  return networks.some(({ runs }) =>
    runs.some((run) => (run.result.checkCounts[requirement as TrafficRequirement] ?? 0) > 0),
  );
}

/**
 * Returns whether the submission delivered at least one message. This check keeps a node that does nothing, and
 * therefore violates nothing, from passing every requirement.
 */
function deliveredAnyMessage({ networks }: SubmissionResult): boolean {
  return networks.some(({ runs }) => runs.some(({ deliveries }) => deliveries > 0));
}
