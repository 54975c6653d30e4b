// Words the failures of a submission for its author, with their evidence. Nothing here changes the points.

import { formatSeconds } from '../../testbed/checker/format.js';
import { type EvidenceItem, listEvidence } from '../../testbed/checker/result.js';
import { findFailedAssertions } from '../../testbed/report/results.js';
import { getFailureKey, splitFailureMessage, summarizeFailure } from '../../testbed/supervisor/process-handle.js';
import { UNCHECKED_REQUIREMENTS } from '../conformance/checks/all.js';
import type { CheckEvidence, EvidenceEntry } from '../conformance/evidence.js';
import { getRetestSelection, selectRelevantEntries, sortByGuideOrder } from '../conformance/report.js';
import { type Requirement } from '../conformance/requirement.js';
import { type GradingConfig } from './grading-file.js';
import { formatPoints, scoreRun, sumScores } from './network-scores.js';
import { conformCommand, networkCommand, startCommand } from './reproduce-commands.js';
import { joinIds, type NetworkViolation, type RequirementGrade, sumCosts } from './requirement-grades.js';
import { getNetworkRuns, hasProgramFailure, type SubmissionResult } from './submission-result.js';

/** Formats the title of a failure together with its cost. */
export function formatFailureTitle({ title, cost }: GradeFailure): string {
  return `${title} (${formatCost(cost)})`;
}

/** Formats a deduction, for example `−2.5 points`. */
export function formatCost(cost: number): string {
  const amount = formatPoints(cost);
  return cost === 0 ? 'no points deducted' : `−${amount} ${amount === '1' ? 'point' : 'points'}`;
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
  /** Points deducted. Each lost point is attributed to exactly one problem. */
  readonly cost: number;
  /** Shell command that reproduces the problem when it is run in the submission's directory. */
  readonly command: string;
}

/**
 * Returns the startup failures and crashes of a submission. Each cause is reported once, with the cost of all runs that
 * it affected and of all checks that it prevented.
 */
export function getProgramFailures(
  grading: GradingConfig,
  result: SubmissionResult,
  requirements: readonly RequirementGrade[],
): readonly GradeFailure[] {
  const inNetworks = grading.networks.flatMap((network) => {
    const { startFailure, all, valid, pointsPerRun } = getNetworkRuns(result, network);
    const unstarted = startFailure === undefined ? [] : [{ message: startFailure, seed: network.seed + all, score: 0 }];
    const crashed = valid.filter(hasProgramFailure).map((run) => ({
      message: run.result.failures.join('\n'),
      seed: run.seed,
      score: scoreRun(run, network.scenario),
    }));
    return [...unstarted, ...crashed].map((run) => ({
      message: run.message,
      where: `network ${network.name} with seed ${run.seed}`,
      cost: pointsPerRun * (1 - run.score),
      command: networkCommand(grading, network, run.seed),
    }));
  });
  const inChecks = (result.conformance?.failures ?? []).map((message) => {
    const affected = requirements.filter((each) => findCause(each, result) === message);
    const only = joinIds(affected, ',') || undefined;
    const where = `the conformance checks${only === undefined ? '' : ` of ${joinIds(affected)}`}`;
    return { message, where, cost: sumCosts(affected), command: conformCommand(grading, only) };
  });
  const occurrences = [...inNetworks, ...inChecks];
  return occurrences.flatMap((first) => {
    const group = occurrences.filter(({ message }) => getFailureKey(message) === getFailureKey(first.message));
    if (first !== group[0]) return [];
    const places = truncateOccurrences(group.map(({ where, cost }) => `in ${where} (${formatCost(cost)})`));
    const violated = requirements
      .filter((each) => each.outcome === 'failed' && group.some(({ message }) => message === findCause(each, result)))
      .map(({ requirement, statement }) => `${requirement} failed: ${statement}`);
    return createProgramFailure(first.message, [...violated, ...places], sumCosts(group), first.command);
  });
}

export function createProgramFailure(
  message: string,
  places: readonly string[],
  cost: number,
  command: string,
): GradeFailure {
  const { title, lines } = splitFailureMessage(message);
  const details = places.length === 0 ? lines : [...places, '', title, ...lines];
  return { title: summarizeFailure(message), details, evidence: [], cost, command };
}

/** Returns the program failure that violated a requirement or prevented its check, or undefined if there is none. */
export function findCause(
  { outcome, note, check }: RequirementGrade,
  { conformance }: SubmissionResult,
): string | undefined {
  const actual = outcome === 'failed' ? check?.evidence?.actual : undefined;
  return conformance?.failures.find((message) =>
    actual
      ? message.includes(`: ${actual};`)
      : outcome === 'prevented' && getFailureKey(message) === getFailureKey(note),
  );
}

/** Maximum number of occurrences to list for one problem. */
const MAX_LISTED_OCCURRENCES = 5;

/**
 * Returns one failure for each violated requirement, in the order of docs/guides/write-a-node, followed by the failures
 * for prevented checks.
 */
export function getRequirementFailures(
  grading: GradingConfig,
  requirements: readonly RequirementGrade[],
): readonly GradeFailure[] {
  const violated = requirements.filter(
    ({ outcome, violations }) => outcome === 'failed' || (outcome === 'passed' && violations.length > 0),
  );
  const problems = sortByGuideOrder(violated).map(({ requirement, statement, outcome, cost, check, violations }) => {
    const occurrences = violations.map(
      ({ network, seed, violation: { node, description, at } }) =>
        `${network.name}, seed ${seed}: ${node} ${description} (${formatSeconds(at)})`,
    );
    const verdict = outcome === 'failed' ? 'failed' : 'passed its checks, but was violated in a network';
    const problem = {
      title: `${requirement} ${verdict}: ${statement}`,
      details: truncateOccurrences(occurrences),
      cost,
    };
    if (check?.evidence !== undefined)
      return {
        ...problem,
        ...describeEvidence(requirement, check.evidence),
        command: conformCommand(grading, getRetestSelection(check), check.state === 'warning'),
      };
    // A failed check always has evidence, so this requirement was violated in a network.
    const { network, seed, violation } = violations[0] as NetworkViolation;
    return { ...problem, evidence: listEvidence(violation), command: networkCommand(grading, network, seed) };
  });
  return [...problems, ...getPreventedFailures(grading, requirements)];
}

/** Returns one failure for each crash, silence or missing feature that prevented the checks of requirements with points. */
function getPreventedFailures(
  grading: GradingConfig,
  requirements: readonly RequirementGrade[],
): readonly GradeFailure[] {
  const prevented = requirements.filter(({ outcome, cost }) => outcome === 'prevented' && cost > 0);
  return [...Map.groupBy(prevented, ({ note }) => note)].map(([note, group]) => ({
    title: `${note}; this prevented the checks of ${joinIds(group)}`,
    details: group.map(({ requirement, statement }) => `${requirement}: ${statement}`),
    evidence: [],
    cost: sumCosts(group),
    command: group.every(({ requirement }) => requirement in UNCHECKED_REQUIREMENTS)
      ? startCommand(grading)
      : conformCommand(grading, joinIds(group, ',')),
  }));
}

function truncateOccurrences(occurrences: readonly string[]): readonly string[] {
  const more = occurrences.length - MAX_LISTED_OCCURRENCES;
  return more <= 0 ? occurrences : [...occurrences.slice(0, MAX_LISTED_OCCURRENCES), `… and ${more} more`];
}

function describeEvidence(
  requirement: Requirement,
  evidence: CheckEvidence,
): Pick<GradeFailure, 'expected' | 'evidence'> {
  const { expected, summary, actual, entries } = evidence;
  const last = entries.at(-1)?.at ?? 0;
  const shown = selectRelevantEntries(requirement, evidence);
  const left = entries.length - shown.length;
  const others =
    left === 0
      ? []
      : [{ at: 0, actor: '…', content: `${left} entries omitted (add --verbose to the command below to show all)` }];
  const observed = actual === '' ? [] : [{ at: last, actor: 'the node', content: actual }];
  return {
    expected: summary === undefined ? expected : `${expected}: ${summary}`,
    evidence: [...others, ...shown.map(describeEntry), ...observed],
  };
}

function describeEntry({ at, kind, peer = '', summary, text = '', hex }: EvidenceEntry): EvidenceItem {
  if (kind === 'line' || kind === 'client')
    return { at, actor: kind === 'line' ? 'the node printed' : 'client command', content: text };
  const actor = kind === 'sent' ? `${peer} -> the node` : `the node -> ${peer}`;
  return { at, actor, content: summary ?? '', ...(hex === undefined ? {} : { bytes: hex }) };
}

/**
 * Returns one failure for each network with failed assertions. The first failed assertion is the title, and the others
 * are the details. Runs in which a program failed are left to `getProgramFailures`.
 */
export function getNetworkFailures(grading: GradingConfig, result: SubmissionResult): readonly GradeFailure[] {
  return grading.networks.flatMap((network) => {
    const { valid, pointsPerRun } = getNetworkRuns(result, network);
    const runs = valid.filter((run) => !hasProgramFailure(run));
    const failures = findFailedAssertions(runs).flatMap(({ assertion, failed }) =>
      failed.map(({ seed, measured }) => ({
        seed,
        text: `assertion "${assertion}" failed${valid.length === 1 ? '' : ` with seed ${seed}`}: ${measured}`,
      })),
    );
    const [first, ...others] = failures;
    if (first === undefined) return [];
    const hints = (runs.find(({ seed }) => seed === first.seed)?.result.violations ?? []).map(
      ({ requirement, node, description }) => `possible cause (${requirement}): ${node} ${description}`,
    );
    return {
      title: `network ${network.name}: ${first.text}`,
      details: [...truncateOccurrences(hints), ...others.map(({ text }) => text)],
      evidence: [],
      cost: pointsPerRun * runs.length - pointsPerRun * sumScores(runs, network.scenario),
      command: networkCommand(grading, network, first.seed),
    };
  });
}
