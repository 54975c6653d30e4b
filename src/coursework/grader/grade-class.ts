// The grades of a class: one for each submission, and what many of them have in common. A network counts by its runs, a requirement by its checks.
import { dirname } from 'node:path';
import { formatPercent } from '../../core/format.js';
import { formatSeconds } from '../../testbed/checker/format.js';
import { type EvidenceItem, evidenceItems, type Violation } from '../../testbed/checker/result.js';
import type { ScenarioRun } from '../../testbed/report/results.js';
import type { Network } from '../../testbed/runner/network.js';
import { brokenAssertions } from '../../testbed/runner/run-all.js';
import { COURSES_BY_YEAR } from '../../testbed/scenario/courses/years.js';
import { formatOptions, formatShellWord } from '../../testbed/scenario/programs/commands.js';
import type { Scenario } from '../../testbed/scenario/scenario.js';
import { TRAFFIC_REQUIREMENTS, type TrafficRequirement } from '../../testbed/scenario/traffic-requirements.js';
import { splitFailure } from '../../testbed/supervisor/process-handle.js';
import { REQUIREMENTS, UNCHECKED_REQUIREMENTS } from '../conformance/checks/all.js';
import { type ConformanceReport, decidingEntries, inOrderOfGuide } from '../conformance/report.js';
import type { Requirement } from '../conformance/requirement.js';
import {
  checkedBy,
  commandsOf,
  type GradedNetwork,
  type Grading,
  pointsByRequirement,
  statementOf,
} from './grading-file.js';

/**
 * The grades of all submissions. Nothing is run: the same results with other points are graded anew at once. What most of them break costs nothing: perhaps
 * nobody has asked for it.
 */
export function gradeClass(grading: Grading, results: readonly SubmissionResult[]): ClassGrades {
  const names = new Intl.Collator('en', { numeric: true });
  const sorted = results.toSorted((one, other) => names.compare(one.submission, other.submission));
  const gradeAll = (free: ReadonlySet<Requirement>) =>
    sorted.map((result) => ({ ...gradeSubmission(grading, result, free), remarks: remarksOn(result, results) }));
  const strict = { grading, grades: gradeAll(new Set()) };
  const free = new Set(
    findClassBreaches(strict).flatMap(({ requirement, isSuspicious }) => (isSuspicious ? requirement : [])),
  );
  return free.size === 0 ? strict : { grading, grades: gradeAll(free) };
}

/** Moodle takes one grade for each participant, and of several programs only the teacher knows which one counts. */
function remarksOn(
  { participant, submission }: SubmissionResult,
  results: readonly SubmissionResult[],
): readonly string[] {
  const { length } = results.filter((each) => participant !== undefined && each.participant === participant);
  return length < 2
    ? []
    : [`${dirname(submission)} submitted ${length} programs; choose one and enter its grade manually`];
}

/** `free`: requirements that cost nothing. */
function gradeSubmission(
  given: Grading,
  result: SubmissionResult,
  free: ReadonlySet<Requirement>,
): Omit<Grade, 'remarks'> {
  const grading = { ...given, commands: commandsOf(given, result.submission) };
  const requirements = gradeRequirements(grading, result, free);
  const parts = scoreParts(grading, result, requirements);
  const flaws = programFlaws(grading, result);
  if (result.isGraderFailure === true) {
    const nothing = parts.map((part) => ({ ...part, earned: 0, why: 'the submission was not graded' }));
    return { result, parts: nothing, total: undefined, failures: [], requirements: [], doubts: [result.failure ?? ''] };
  }
  if (result.failure !== undefined) {
    const nothing = parts.map((part) => ({ ...part, earned: 0, why: 'the submission failed to build or start' }));
    return { result, parts: nothing, total: 0, failures: flaws, requirements, doubts: [] };
  }
  return {
    result,
    parts,
    total: totalOf(parts, grading),
    failures: [...flaws, ...requirementFlaws(grading, requirements), ...networkFlaws(grading, result)].toSorted(
      (one, other) => Number(one.cost === 0) - Number(other.cost === 0),
    ),
    requirements,
    doubts: doubtsOf(grading, result, requirements),
  };
}

function scoreParts(
  grading: Grading,
  result: SubmissionResult,
  requirements: readonly RequirementGrade[],
): readonly GradedPart[] {
  const { own, shared } = requirementWorths(grading, result);
  return [
    ...grading.networks.map((network) => scoreNetwork(network, result)),
    ...(own.size === 0 ? [] : [scoreRequirements('requirements', own, requirements)]),
    ...((grading.conformance?.points ?? 0) === 0 ? [] : [scoreRequirements('conform', shared, requirements)]),
  ];
}

function scoreRequirements(
  name: string,
  worths: ReadonlyMap<Requirement, number>,
  all: readonly RequirementGrade[],
): GradedPart {
  const requirements = all.filter(({ requirement }) => worths.has(requirement));
  const namesOf = (outcome: RequirementGrade['outcome']) =>
    requirements.flatMap((each) => (each.outcome === outcome ? each.requirement : [])).join(' ');
  const [broken, missed, hidden] = [namesOf('failed'), namesOf('missed'), namesOf('hidden')];
  const why = [
    `${requirements.filter(({ outcome }) => outcome === 'passed' || outcome === 'excused').length} of ${requirements.length} requirements passed`,
    ...(broken === '' ? [] : [`failed: ${broken}`]),
    ...(missed === '' ? [] : [`not tested: ${missed}`]),
    ...(hidden === '' ? [] : [`blocked by another failure: ${hidden}`]),
  ].join('; ');
  const sum = (amounts: readonly number[]) => amounts.reduce((total, each) => total + each, 0);
  return {
    name,
    points: sum(requirements.map(({ points }) => points)),
    earned: sum(requirements.map(({ earned }) => earned)),
    why,
  };
}

/** Half a step is rounded upward. */
function totalOf(parts: readonly GradedPart[], { rounding, maxPoints }: Grading): number {
  const earnedInAll = parts.reduce((sum, { earned }) => sum + earned, 0);
  const exact = Math.min(maxPoints, earnedInAll);
  const rounded = Math.floor(exact / rounding + 0.5 + 1e-9) * rounding;
  return Number(Math.min(maxPoints, rounded).toFixed(3));
}

function doubtsOf(
  { networks }: Grading,
  result: SubmissionResult,
  requirements: readonly RequirementGrade[],
): readonly string[] {
  const excused = requirements.filter(({ outcome }) => outcome === 'excused');
  const [first] = excused;
  return [
    ...networks.flatMap(({ name }) => networkDoubt(name, result) ?? []),
    ...(first === undefined
      ? []
      : [
          `${excused.map(({ requirement }) => requirement).join(' ')} could not be tested and ${excused.length === 1 ? 'counts' : 'count'} as passed: ${first.note}`,
        ]),
  ];
}

/** The grades of a class, by name. */
export interface ClassGrades {
  readonly grading: Grading;
  readonly grades: readonly Grade[];
}

/** The points of a submission, with the reasons. */
export interface Grade {
  readonly result: SubmissionResult;
  /** The same parts in the same order for the whole class. */
  readonly parts: readonly GradedPart[];
  /** Rounded; undefined: there is no grade, through no flaw of the submission. */
  readonly total: number | undefined;
  /** What others build upon comes first, what costs nothing last. */
  readonly failures: readonly GradeFailure[];
  /** Those that have points or are broken. */
  readonly requirements: readonly RequirementGrade[];
  /** What could not be judged through no flaw of the submission, a line each: it counts as kept. */
  readonly doubts: readonly string[];
  /** What else the teacher should know. */
  readonly remarks: readonly string[];
}

/** Why a submission has not all points, in a line: its first flaw that costs some. '' where it has all, or no grade yet. */
export function firstReason({ failures: [flaw], total }: Pick<Grade, 'failures' | 'total'>): string {
  return total === undefined || flaw === undefined || flaw.cost === 0 ? '' : flaw.title;
}

/** How many submissions of a class break a requirement. */
export interface ClassBreach {
  readonly requirement: Requirement;
  readonly statement: string;
  readonly breakers: number;
  /** Submissions of which it was seen whether they keep it. */
  readonly judged: number;
  /** So many break it that it may not have been asked for, and the grading file does not say that it was. */
  readonly isSuspicious: boolean;
}

/** In fewer submissions a majority is chance. */
const LEAST_JUDGED = 5;

/** The requirements that some submission breaks, most often broken first. */
export function findClassBreaches({ grading, grades }: ClassGrades): readonly ClassBreach[] {
  const all = grades.flatMap(({ requirements }) => requirements);
  const broken = new Map(
    all.filter(({ outcome }) => outcome === 'failed').map(({ requirement, statement }) => [requirement, statement]),
  );
  const breaches = [...broken].map(([requirement, statement]) => {
    const outcomes = all.filter((each) => each.requirement === requirement).map(({ outcome }) => outcome);
    const breakers = outcomes.filter((outcome) => outcome === 'failed').length;
    const judged = breakers + outcomes.filter((outcome) => outcome === 'passed').length;
    const isAnswered = grading.required.has(requirement) || requirement in grading.requirements;
    return {
      requirement,
      statement,
      breakers,
      judged,
      isSuspicious: !isAnswered && judged >= LEAST_JUDGED && breakers > judged / 2,
    };
  });
  return breaches.toSorted((one, other) => other.breakers - one.breakers);
}

/** The question about what most of a class break, with the lines of a grading file that answer it; undefined: there is none. */
export function askTeacher(breaches: readonly ClassBreach[]): string | undefined {
  const names = breaches.flatMap(({ requirement, isSuspicious }) => (isSuspicious ? requirement : []));
  if (names.length === 0) return undefined;
  return (
    `Most of the class failed ${names.join(', ')}, so no points were deducted. To deduct points, add ` +
    `"required: [${names.join(', ')}]" to the grading file. If this was not part of the assignment, add "requirements: { ${names.map((name) => `${name}: 0`).join(', ')} }".`
  );
}

/** Something that a submission does wrong, as its author reads it. */
export interface GradeFailure {
  /** In one line. */
  readonly title: string;
  /** Where and how often it showed, and the last lines of programs that failed. */
  readonly details: readonly string[];
  /** What should have come instead; undefined: the title says it. */
  readonly expected?: string;
  /** Datagrams and printed lines, in order of time. */
  readonly evidence: readonly EvidenceItem[];
  /** What it costs; undefined: points of networks, whose parts explain them. */
  readonly cost?: number;
  /** A line for the shell that shows the flaw again, in the directory of the submission. */
  readonly command: string;
}

/** Programs that did not build or start, or that ended by themselves. Of the same failure in several networks the first is shown. */
function programFlaws(grading: Grading, result: SubmissionResult): readonly GradeFailure[] {
  const { failure, networks, conformance } = result;
  if (failure !== undefined) return [flawOf(failure, '', conformCommand(grading))];
  const unstarted = networks.flatMap(({ name, reasons = [] }) =>
    reasons.map((reason) => flawOf(reason, `in network ${name}`, networkCommand(grading, name, 1))),
  );
  const ended = networks.flatMap(({ name, runs }) =>
    runs.flatMap(({ seed, result: { failures } }) =>
      failures.length === 0
        ? []
        : flawOf(failures.join('\n'), `in network ${name} with seed ${seed}`, networkCommand(grading, name, seed)),
    ),
  );
  const alone = (conformance?.failures ?? []).map((reason) =>
    flawOf(reason, 'during the conformance checks', conformCommand(grading)),
  );
  return withoutRepetitions([...unstarted, ...ended, ...alone]);
}

function flawOf(reason: string, where: string, command: string): GradeFailure {
  const { title, lines } = splitFailure(reason);
  return { title, details: [...(where === '' ? [] : [where]), ...lines], evidence: [], command };
}

/** Without those that say the same of another node or build. */
function withoutRepetitions(flaws: readonly GradeFailure[]): readonly GradeFailure[] {
  const kinds = flaws.map(({ title }) => title.replace(/^\S+ /, ''));
  return flaws.filter((_, at) => kinds.indexOf(kinds[at] as string) === at);
}

type Evidence = NonNullable<CheckedRequirement['evidence']>;

/** Nodes shown that break the same requirement, the first ones. */
const MOST_PLACES = 5;

/** The broken requirements, each once, however many networks show it, then what was not seen. What others build upon comes first, as in docs/guide. */
function requirementFlaws(grading: Grading, requirements: readonly RequirementGrade[]): readonly GradeFailure[] {
  const broken = inOrderOfGuide(requirements.filter(({ outcome }) => outcome === 'failed'));
  const flaws = broken.map(({ requirement, statement, points, earned, check, violations }): GradeFailure => {
    const [first] = violations;
    const places = violations.map(
      ({ network, seed, violation: { node, description, at } }) =>
        `${network}, seed ${seed}: ${node} ${description} (${formatSeconds(at)})`,
    );
    const flaw = {
      title: `${requirement} failed: ${statement}`,
      details: firstOf(places),
      cost: points - earned,
    };
    if (check?.evidence !== undefined)
      return {
        ...flaw,
        ...describeEvidence(requirement, check.evidence),
        command: conformCommand(grading, requirement),
      };
    const command =
      first === undefined ? conformCommand(grading, requirement) : networkCommand(grading, first.network, first.seed);
    return { ...flaw, evidence: first === undefined ? [] : evidenceItems(first.violation), command };
  });
  return [...flaws, ...unseenFlaws(grading, requirements)];
}

/** One for each reason why nothing shows whether requirements are kept, with all that it costs. */
function unseenFlaws(grading: Grading, requirements: readonly RequirementGrade[]): readonly GradeFailure[] {
  const unseen = requirements.filter(({ outcome, points, earned }) => outcome !== 'failed' && earned < points);
  return [...new Set(unseen.map(({ note }) => note))].map((why) => {
    const some = unseen.filter(({ note }) => note === why);
    const names = some.map(({ requirement }) => requirement);
    const details = some.map(({ requirement, statement }) => `${requirement}: ${statement}`);
    const cost = some.reduce((sum, { points, earned }) => sum + points - earned, 0);
    return {
      title: `${why}; not tested: ${names.join(' ')}`,
      details,
      evidence: [],
      cost,
      command: conformCommand(grading, names.join()),
    };
  });
}

function firstOf(places: readonly string[]): readonly string[] {
  const more = places.length - MOST_PLACES;
  return more <= 0 ? places : [...places.slice(0, MOST_PLACES), `… and ${more} more`];
}

function describeEvidence(requirement: Requirement, evidence: Evidence): Pick<GradeFailure, 'expected' | 'evidence'> {
  const { expected, summary, actual, entries } = evidence;
  const last = entries.at(-1)?.at ?? 0;
  const shown = decidingEntries(requirement, evidence);
  const left = entries.length - shown.length;
  const others =
    left === 0 ? [] : [{ at: 0, who: '…', says: `${left} more (add --verbose to the command below to show all)` }];
  const observed = actual === '' ? [] : [{ at: last, who: 'the node', says: actual }];
  return {
    expected: summary === undefined ? expected : `${expected}: ${summary}`,
    evidence: [...others, ...shown.map(describeEntry), ...observed],
  };
}

function describeEntry({ at, kind, peer = '', summary, text = '', hex }: Evidence['entries'][number]): EvidenceItem {
  if (kind === 'line' || kind === 'client')
    return { at, who: kind === 'line' ? 'the node printed' : 'client command', says: text };
  const who = kind === 'sent' ? `${peer} -> the node` : `the node -> ${peer}`;
  return { at, who, says: summary ?? '', ...(hex === undefined ? {} : { bytes: hex }) };
}

/** One for each network in which assertions were broken: the first of them, with what the network costs, and the others below it. */
function networkFlaws(grading: Grading, result: SubmissionResult): readonly GradeFailure[] {
  return grading.networks.flatMap((network) => {
    const { name } = network;
    const { deciding: runs } = playedIn(result, name);
    const broken = brokenAssertions(runs).flatMap(({ assertion, failed }) =>
      failed.map(({ seed, measured }) => ({
        seed,
        text: `assertion "${assertion}" failed${runs.length === 1 ? '' : ` with seed ${seed}`}: ${measured}`,
      })),
    );
    const [first, ...others] = broken;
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

/** Plays a network again, in the directory of the submission. Its file is saved from the student's page. */
function networkCommand({ commands = {} }: Grading, network: string, seed: number): string {
  return `peerster network run ${formatShellWord(`${network}.yaml`)}${formatOptions({ seed, directory: '.', ...commands })}`;
}

/** Builds the submission again in its directory, and checks one requirement; without one all of them. Nodes since 2021, which it does not know, play a network. */
function conformCommand(grading: Grading, requirement?: string): string {
  const { year, networks, commands: { build, node, client } = {} } = grading;
  if (!COURSES_BY_YEAR[year ?? 2018].usesPeersterProtocol && networks[0] !== undefined)
    return networkCommand(grading, networks[0].name, networks[0].seed);
  const flags = formatOptions({ only: requirement, profile: year, directory: '.', client });
  return `${build === undefined ? '' : `${build} && `}peerster conform${flags}${node === undefined ? '' : ` -- ${node}`}`;
}

/**
 * Everything that was observed of one submission, as plain data that JSON keeps. Points are no part of it: other weights need no new run. What is undefined
 * here may be missing in JSON.
 */
export interface SubmissionResult {
  /** The name of the student or the group. No two of a class have the same. */
  readonly submission: string;
  /** Its id in Moodle; undefined: it is not from there. */
  readonly participant?: string | undefined;
  /** A hash of all that decides the result: the submission's files, the networks and the options. */
  readonly fingerprint: string;
  /** What was done to build it, in plain words. */
  readonly steps: readonly string[];
  /** Why it did not build or start, with its last lines. Networks and conformance are empty then. */
  readonly failure: string | undefined;
  /** Its failure is that something took too long, which may be the machine's fault. */
  readonly isTimedOut?: boolean;
  /** Its failure is one of this machine or program, as a full disk or a missing compiler, and says nothing about the submission. */
  readonly isGraderFailure?: boolean;
  /** Another try would end in the same way: the teacher's commands name no program of it. */
  readonly isPermanent?: boolean;
  /** Only the commands are missing by which it is built, started or called. */
  readonly needsCommands?: boolean;
  readonly networks: readonly NetworkResult[];
  /** The JSON of `peerster conform`; undefined: it was not run. */
  readonly conformance: ConformanceReport | undefined;
  /** Real time from the copy of the directory to the last run. */
  readonly seconds: number;
}

/** The runs of one network of the grading file. */
export interface NetworkResult {
  /** As in the grading file. */
  readonly name: string;
  /** Why there are no runs, or no more: the nodes did not start. */
  readonly reasons?: readonly string[];
  readonly runs: readonly NetworkRun[];
}

export type NetworkRun = Pick<ScenarioRun, 'seed' | 'seconds' | 'assertionResults' | 'result'> &
  Pick<Network, 'deliveredFraction'> &
  Pick<ScenarioRun['report'], 'deliveries'>;

/** A network, or requirements that share points. */
interface GradedPart {
  readonly name: string;
  readonly earned: number;
  readonly points: number;
  /** In one line. */
  readonly why: string;
}

/** Points as they are shown: with two digits at most. */
export function formatPoints(points: number): string {
  return String(Number(points.toFixed(2)));
}

/** Whether the machine kept a run from being decided: another one may be. */
export function isUndecided({ result: { outcome, machine } }: Pick<NetworkRun, 'result'>): boolean {
  return outcome === 'INVALID' && (machine?.overloadReasons.length ?? 0) > 0;
}

/** What was played in a network. Runs on a machine that was not fit do not decide. An assertion counts as kept where nothing shows whether it was. `reasons`: why there are no more runs. */
function playedIn({ networks }: SubmissionResult, network: string) {
  const { runs = [], reasons = [] } = networks.find(({ name }) => name === network) ?? {};
  const deciding = runs
    .filter((run) => !isUndecided(run))
    .map((run) => ({
      ...run,
      assertionResults: run.assertionResults.map((each) => (each.isInconclusive ? { ...each, passed: true } : each)),
    }));
  return { reasons, all: runs.length, deciding };
}

/** The points of a submission in one network: each run has the same share of them, also one that did not start. Requirements that it breaks there cost theirs once, elsewhere. */
function scoreNetwork({ name, points, scenario }: GradedNetwork, result: SubmissionResult): GradedPart {
  const { reasons, deciding: runs } = playedIn(result, name);
  const count = runs.length + reasons.length;
  if (count === 0) return { name, points, earned: points, why: networkDoubt(name, result) ?? '' };
  const earned = (points * runs.reduce((sum, run) => sum + shareOf(run, scenario), 0)) / count;
  return {
    name,
    points,
    earned,
    why: reasons[0] === undefined ? explainRuns(runs, scenario) : splitFailure(reasons[0]).title,
  };
}

/** Why a network needs another look; undefined: it was judged as a whole. */
function networkDoubt(name: string, result: SubmissionResult): string | undefined {
  const { reasons, all, deciding } = playedIn(result, name);
  const invalid = all - deciding.length;
  if (reasons.length > 0) return undefined;
  if (all === 0) return `network ${name} was not run and counts as passed`;
  const unknown = deciding
    .flatMap(({ assertionResults }) => assertionResults)
    .find(({ isInconclusive }) => isInconclusive);
  if (invalid === 0)
    return unknown && `assertion "${unknown.assertion}" was inconclusive in network ${name} and counts as passed`;
  if (invalid === all)
    return `network ${name} counts as passed because the machine was too overloaded for a reliable result`;
  return `ignored ${invalid} of ${all} runs of network ${name} because the machine was overloaded`;
}

/**
 * What a run earns, 0 to 1. One that keeps everything earns all. Another one earns the share of texts that arrived, multiplied by the share of its assertions that it
 * kept: a network in which nothing arrives keeps `inOrder` without any merit. What is lost costs no more than that: `noneLost` counts as kept, or a text or two, which
 * chance may lose or not, would decide on half of the points. A program that ended by itself counts as one more assertion.
 */
function shareOf(run: NetworkRun, scenario: Scenario): number {
  const { assertionResults, result } = run;
  const crashes = result.failures.length > 0 ? 1 : 0;
  if (crashes === 0 && assertionResults.every(({ passed }) => passed)) return 1;
  return (1 - (wrongIn(run, scenario).length + crashes) / (assertionResults.length + crashes)) * arrivedIn(run);
}

/** The broken assertions that cost something besides what was lost. */
function wrongIn({ assertionResults }: NetworkRun, { assertions }: Scenario): NetworkRun['assertionResults'] {
  return assertionResults.filter(({ passed }, at) => !passed && assertions[at]?.kind !== 'noneLost');
}

/** What no other node has got has not arrived. */
function arrivedIn({ deliveries, deliveredFraction }: NetworkRun): number {
  return deliveries === 0 ? 0 : deliveredFraction;
}

function explainRuns(runs: readonly NetworkRun[], scenario: Scenario): string {
  const imperfect = runs.filter((run) => shareOf(run, scenario) < 1);
  const all = runs.length === 1 ? '1 run' : `${runs.length} runs`;
  if (imperfect.length === 0) return `all assertions held in ${all}`;
  const [first] = imperfect as [NetworkRun];
  const arrived = arrivedIn(first);
  const details = [
    `${formatPercent(arrived)} of messages were delivered${arrived > 0 && arrived < 1 ? ' (this can vary between runs)' : ''}`,
    ...wrongIn(first, scenario).map(({ assertion }) => `assertion "${assertion}" failed`),
    ...(first.result.failures.length > 0 ? ['a program failed'] : []),
  ].join(', ');
  if (runs.length === 1) return details;
  return `all assertions held in ${runs.length - imperfect.length} of ${runs.length} runs; with seed ${first.seed}: ${details}`;
}

/**
 * kept; broken; missed: the node did not come so far as to show it; hidden: a basic requirement is broken, without which nobody can talk with the node
 * about this one; excused: the machine was too busy to judge it, or the teacher's command cannot ask for it.
 */
type RequirementOutcome = 'passed' | 'failed' | 'missed' | 'hidden' | 'excused';

/** A requirement as all that was observed of a submission shows it. */
export interface RequirementGrade {
  readonly requirement: Requirement;
  /** What a node does that keeps it. */
  readonly statement: string;
  readonly outcome: RequirementOutcome;
  /** Why it was not judged; else ''. */
  readonly note: string;
  readonly points: number;
  /** Of these points. */
  readonly earned: number;
  /** The result of `peerster conform`; undefined: it did not look at it. */
  readonly check: CheckedRequirement | undefined;
  /** Where networks showed it to be broken, by their order. */
  readonly violations: readonly SeenViolation[];
}

type CheckedRequirement = ConformanceReport['requirements'][number];

interface SeenViolation {
  readonly network: string;
  readonly seed: number;
  readonly violation: Violation;
}

/** What requirements are worth: points of their own, or their share of what `conformance` has. Those are left out that are not graded, or that the client's command cannot ask for. */
function requirementWorths(grading: Grading, result: SubmissionResult) {
  const own = pointsByRequirement(grading);
  const { conformance: conform, networks, year } = grading;
  const wanted = checkedBy(conform);
  const decides = (requirement: Requirement) =>
    requirement in UNCHECKED_REQUIREMENTS
      ? networks.length > 0 && requirement in TRAFFIC_REQUIREMENTS
      : COURSES_BY_YEAR[year ?? 2018].requiredIds.has(requirement);
  const deciding = REQUIREMENTS.filter(
    (requirement) => wanted.has(requirement) && !own.has(requirement) && decides(requirement),
  );
  const unasked = result.conformance?.requirements.filter(({ reason }) => reason?.kind === 'no-placeholder') ?? [];
  const asked = deciding.filter((requirement) => !unasked.some((each) => each.requirement === requirement));
  const sharing = asked.length === 0 ? deciding : asked;
  const worth = (conform?.points ?? 0) / sharing.length;
  const worthy = new Map([...own].filter(([, points]) => points > 0));
  return {
    own: worthy,
    shared: new Map(conform === undefined ? [] : sharing.map((requirement) => [requirement, worth] as const)),
  };
}

/** Each requirement that has points or is broken, in the order of docs/protocol.md. */
function gradeRequirements(
  grading: Grading,
  result: SubmissionResult,
  free: ReadonlySet<Requirement>,
): readonly RequirementGrade[] {
  const { own, shared } = requirementWorths(grading, result);
  const seen = seenViolations(grading, result);
  const isPending =
    grading.conformance !== undefined && result.conformance === undefined && result.failure === undefined;
  const judged = REQUIREMENTS.flatMap((requirement) => {
    const check = result.conformance?.requirements.find((each) => each.requirement === requirement);
    const violations = seen.filter(({ violation }) => violation.requirement === requirement);
    const points = own.get(requirement) ?? shared.get(requirement);
    const found = outcomeOf({ requirement, check, violations, isOwn: (own.get(requirement) ?? 0) > 0 }, result);
    const outcome = isPending && found !== 'failed' ? 'excused' : found;
    if (points === undefined && outcome !== 'failed') return [];
    const note = outcome === 'passed' || outcome === 'failed' ? '' : (check?.note ?? NOT_PLAYED);
    return [
      { requirement, statement: statementOf(requirement) ?? '', outcome, note, points: points ?? 0, check, violations },
    ];
  });
  const shares = {
    passed: 1,
    excused: 1,
    failed: 0,
    missed: 0,
    hidden: hiddenShare(judged.filter(({ requirement, points }) => points > 0 && !free.has(requirement))),
  } as const;
  return judged.map((each) => ({
    ...each,
    earned: each.points * (free.has(each.requirement) ? 1 : shares[each.outcome]),
  }));
}

/**
 * What hidden requirements earn: of those that were judged, the kept ones less the broken ones. So a single basic mistake does not cost half of all points, and
 * a node that does nothing earns nothing.
 */
function hiddenShare(judged: readonly Pick<RequirementGrade, 'outcome'>[]): number {
  const count = (wanted: RequirementOutcome): number => judged.filter(({ outcome }) => outcome === wanted).length;
  const [kept, broken] = [count('passed'), count('failed')];
  return Math.max(0, kept - broken) / Math.max(1, kept + broken);
}

function seenViolations({ networks }: Grading, result: SubmissionResult): readonly SeenViolation[] {
  return networks.flatMap(({ name: network }) =>
    playedIn(result, network).deciding.flatMap(({ seed, result: { violations } }) =>
      violations.map((violation) => ({ network, seed, violation })),
    ),
  );
}

const NOT_PLAYED = 'no network run or check covered this requirement';

/** What was observed of one requirement. `isOwn`: the teacher gave it points, so that it is asked for even where the course does not. */
type Observed = Pick<RequirementGrade, 'requirement' | 'check' | 'violations'> & { readonly isOwn: boolean };

function outcomeOf({ requirement, check, violations, isOwn }: Observed, result: SubmissionResult): RequirementOutcome {
  if (violations.length > 0 || check?.state === 'failed' || (check?.state === 'warning' && isOwn)) return 'failed';
  if (check?.state === 'passed' || check?.state === 'warning' || wasKeptInTraffic(requirement, result)) return 'passed';
  if (check?.reason?.kind === 'machine-busy' || check?.reason?.kind === 'no-placeholder') return 'excused';
  if (check?.reason?.kind === 'blocked-by') return 'hidden';
  const wasLookedFor = check !== undefined && !(requirement in UNCHECKED_REQUIREMENTS);
  return !wasLookedFor && tookPart(result) ? 'passed' : 'missed';
}

function wasKeptInTraffic(requirement: Requirement, { networks }: SubmissionResult): boolean {
  return networks.some(({ runs }) =>
    runs.some((run) => (run.result.checkCounts[requirement as TrafficRequirement] ?? 0) > 0),
  );
}

/** Whether its nodes brought anything to one another: a node that does nothing breaks nothing. */
function tookPart({ networks }: SubmissionResult): boolean {
  return networks.some(({ runs }) => runs.some(({ deliveries }) => deliveries > 0));
}
